package apiserver

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the admission plugins that matter during failures (plugin/pkg/admission, v1.36): NamespaceLifecycle,
// ServiceAccount, TaintNodesByCondition, Priority, DefaultTolerationSeconds, PodTopologyLabels, DefaultStorageClass and
// StorageObjectInUseProtection. A few more are modeled separately. Leaves out: all others.

// admitCreate runs the admission plugins that mutate and validate a new object.
func (q *request) admitCreate(p *sim.Proc, obj api.Object) error {
	if q.definitionIsTerminating && q.server.release.AdmissionGuardsTerminatingCRD {
		return q.forbiddenError("create not allowed while custom resource definition is terminating")
	}
	if err := q.admitNamespace(p); err != nil {
		return err
	}
	switch o := obj.(type) {
	case *corev1.Pod:
		q.defaultResources(o)
		if err := q.admitServiceAccount(p, o); err != nil {
			return err
		}
		if err := q.checkMirrorPodCredentials(o); err != nil {
			return err
		}
		if err := q.checkRuntimeClassExists(p, o); err != nil {
			return err
		}
		if err := q.runOptionalAdmissionPlugins(p, o); err != nil {
			return err
		}
		if err := q.applyRuntimeClass(o); err != nil {
			return err
		}
		q.server.sharedState.applyPodEdits(o)
		if err := q.admitPriority(o); err != nil {
			return err
		}
		if q.pluginEnabled("DefaultTolerationSeconds") {
			q.server.addTolerations(o)
		}
		if o.Spec.NodeName != "" {
			o.Labels = q.withNodeTopologyLabels(o.Labels, o.Spec.NodeName)
		}
	case *corev1.Node:
		if q.server.release.TaintNodesByCondition && q.pluginEnabled("TaintNodesByCondition") {
			taintNotReady(o)
		}
	case *schedulingv1.PriorityClass:
		return q.checkSingleDefaultClass(o)
	case *certificatesv1.CertificateSigningRequest:
		q.setCSRRequester(o)
		return q.checkCSRSubject(o)
	case *corev1.PersistentVolumeClaim:
		if !api.HasStorageClass(o) && q.pluginEnabled("DefaultStorageClass") {
			o.Spec.StorageClassName = q.defaultStorageClass()
		}
		q.addProtectionFinalizer(o, api.PVCProtectionFinalizer)
	case *networkingv1.Ingress:
		q.defaultIngressClass(o)
	case *corev1.PersistentVolume:
		q.addProtectionFinalizer(o, api.PVProtectionFinalizer)
	case *corev1.Namespace:
		if o.Labels == nil {
			o.Labels = map[string]string{}
		}
		o.Labels[corev1.LabelMetadataName] = o.Name // as in SetDefaults_Namespace (pkg/apis/core/v1/defaults.go)
	}
	return nil
}

// addProtectionFinalizer adds the finalizer that keeps a PV or PVC until a controller finds it unused
// (storage/storageobjectinuseprotection/admission.go).
func (q *request) addProtectionFinalizer(obj api.Object, finalizer string) {
	if q.pluginEnabled("StorageObjectInUseProtection") && !slices.Contains(obj.GetFinalizers(), finalizer) {
		obj.SetFinalizers(append(obj.GetFinalizers(), finalizer))
	}
}

// admitUpdateAfterValidation runs the admission plugins that see an update only after it has passed validation.
func (q *request) admitUpdateAfterValidation(obj, old api.Object) error {
	switch o := obj.(type) {
	case *corev1.Namespace:
		return q.admitPodSecurityLabels(o, old.(*corev1.Namespace))
	case *corev1.PersistentVolumeClaim:
		if err := q.admitResize(o, old.(*corev1.PersistentVolumeClaim)); err != nil || old.GetDeletionTimestamp() != nil {
			return err
		}
		return q.enforceLimits(o)
	}
	return nil
}

// admitUpdate runs the admission plugins that see an update of old to obj before it is validated.
func (q *request) admitUpdate(p *sim.Proc, obj, old api.Object) error {
	switch o := obj.(type) {
	case *corev1.Service:
		return q.updateServiceAllocations(p, o, old.(*corev1.Service))
	case *schedulingv1.PriorityClass:
		return q.checkSingleDefaultClass(o)
	}
	pod, ok := obj.(*corev1.Pod)
	if !ok {
		return nil
	}
	was := old.(*corev1.Pod)
	if pod.Spec.Priority == nil {
		pod.Spec.Priority = was.Spec.Priority
	}
	if pod.Spec.PreemptionPolicy == nil {
		pod.Spec.PreemptionPolicy = was.Spec.PreemptionPolicy
	}
	if q.pluginEnabled("DefaultTolerationSeconds") {
		q.server.addTolerations(pod)
	}
	return nil
}

// admitResize allows a PVC to grow only if its StorageClass permits expansion
// (storage/persistentvolume/resize/admission.go).
func (q *request) admitResize(claim, old *corev1.PersistentVolumeClaim) error {
	classes := q.server.registryOf(api.StorageClasses).cache
	if claim.Spec.Resources.Requests.Storage().Cmp(*old.Spec.Resources.Requests.Storage()) <= 0 || classes == nil ||
		!q.pluginEnabled("PersistentVolumeClaimResize") {
		return nil
	}
	if old.Status.Phase != corev1.ClaimBound {
		return q.forbiddenError("Only bound persistent volume claims can be expanded")
	}
	if v := classes.getByName("", api.StorageClassOfClaim(claim)); v != nil {
		if allowed := classes.decodeObject(v).(*storagev1.StorageClass).AllowVolumeExpansion; allowed != nil && *allowed {
			return nil
		}
	}
	return q.forbiddenError("only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc " +
		"must support resize")
}

func (q *request) pluginEnabled(name string) bool {
	return !slices.Contains(q.server.options.disabledPlugins, name) && !q.server.kernel.Broken(name)
}

// admitDelete rejects the deletion of a protected system namespace (namespace/lifecycle/admission.go) or of a system PriorityClass
// (pkg/registry/scheduling/priorityclass/storage, v1.36).
func (q *request) admitDelete() error {
	isSystemClass := q.Resource == api.PriorityClasses && (q.Name == api.SystemNodeCritical || q.Name == api.SystemClusterCritical)
	if isSystemClass && !q.isPartOfCollection { // The real DeleteCollection bypasses this check, too.
		return q.forbiddenError("this is a system priority class and cannot be deleted")
	}
	if q.Resource == api.Namespaces && slices.Contains(immortalNamespaces, q.Name) {
		return apierrors.NewForbidden(q.Resource.GroupResource(), q.Name, fmt.Errorf("this namespace may not be deleted"))
	}
	return nil
}

var immortalNamespaces = []string{metav1.NamespaceDefault, metav1.NamespaceSystem, metav1.NamespacePublic}

// admitNamespace rejects a create in a namespace that is missing or terminating (namespace/lifecycle/admission.go).
func (q *request) admitNamespace(p *sim.Proc) error {
	if !q.Resource.Namespaced || q.Namespace == metav1.NamespaceDefault {
		return nil
	}
	ns, err := q.getNamespace(p)
	if err != nil {
		return err
	}
	if ns.Status.Phase != corev1.NamespaceTerminating && ns.DeletionTimestamp == nil {
		return nil
	}
	forbidden := apierrors.NewForbidden(q.Resource.GroupResource(), q.objectName(),
		fmt.Errorf("unable to create new content in namespace %s because it is being terminated", q.Namespace))
	forbidden.ErrStatus.Details.Causes = append(forbidden.ErrStatus.Details.Causes, metav1.StatusCause{
		Type: corev1.NamespaceTerminatingCause, Message: fmt.Sprintf("namespace %s is being terminated", q.Namespace),
		Field: "metadata.namespace"})
	return forbidden
}

// getNamespace returns the request's Namespace from the watch cache, or from etcd if it is not cached.
func (q *request) getNamespace(p *sim.Proc) (*corev1.Namespace, error) {
	g := q.server.registryOf(api.Namespaces)
	if g.cache != nil {
		if v := g.cache.getByName("", q.Namespace); v != nil {
			return g.cache.decodeObject(v).(*corev1.Namespace), nil
		}
	}
	live := *q
	live.etcdClient = g.client
	kv, err := live.readEtcdKey(p, api.Namespaces.AppendKey(nil, "", q.Namespace))
	if err != nil {
		return nil, err
	}
	if kv == nil {
		return nil, apierrors.NewNotFound(api.Namespaces.GroupResource(), q.Namespace)
	}
	return q.server.decode(api.Namespaces, kv).(*corev1.Namespace), nil
}

// admitServiceAccount defaults a pod's ServiceAccount, and gives the pod its image pull secrets and its token
// (serviceaccount/admission.go). It rejects a pod whose ServiceAccount does not exist.
func (q *request) admitServiceAccount(p *sim.Proc, pod *corev1.Pod) error {
	if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; mirror || !q.pluginEnabled("ServiceAccount") {
		return nil
	}
	if pod.Spec.ServiceAccountName == "" {
		pod.Spec.ServiceAccountName = "default"
	}
	pod.Spec.DeprecatedServiceAccount = pod.Spec.ServiceAccountName
	account, err := q.getServiceAccount(p, pod.Spec.ServiceAccountName)
	if err != nil {
		return err
	}
	if len(pod.Spec.ImagePullSecrets) == 0 {
		pod.Spec.ImagePullSecrets = slices.Clone(account.ImagePullSecrets)
	}
	if ptr.Deref(pod.Spec.AutomountServiceAccountToken, ptr.Deref(account.AutomountServiceAccountToken, true)) {
		q.mountServiceAccountToken(pod)
	}
	return nil
}

// getServiceAccount returns a ServiceAccount in the request's namespace. If the default ServiceAccount is missing, it returns an empty one,
// because upstream would wait for the controller to create it.
func (q *request) getServiceAccount(p *sim.Proc, name string) (*corev1.ServiceAccount, error) {
	if name == "default" {
		if account := q.server.getCached(api.ServiceAccounts, q.Namespace, name); account != nil {
			return account.(*corev1.ServiceAccount), nil
		}
		return &corev1.ServiceAccount{}, nil
	}
	account, err := q.findObject(p, api.ServiceAccounts, q.Namespace, name)
	switch {
	case err != nil:
		return nil, err
	case account == nil:
		return nil, q.forbiddenError("error looking up service account %s/%s: serviceaccount %[2]q not found", q.Namespace, name)
	}
	return account.(*corev1.ServiceAccount), nil
}

// mountServiceAccountToken mounts the token in each container that has nothing else at its path.
func (q *request) mountServiceAccountToken(pod *corev1.Pod) {
	const path = "/var/run/secrets/kubernetes.io/serviceaccount"
	name := "kube-api-access-" + api.RandomString(5, q.server.random)
	needed := false
	for _, containers := range [...][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			c := &containers[i]
			mounted := slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == path })
			if !mounted {
				needed = true
				c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: name, ReadOnly: true, MountPath: path})
			}
		}
	}
	if needed {
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: name,
			Projected: q.server.serviceAccountTokenProjection()})
	}
}

// serviceAccountTokenProjection returns the projected volume source for the ServiceAccount token, CA certificate and namespace
// (serviceaccount/admission.go TokenVolumeSource). All pods can share it, because it is already defaulted and nested
// pod fields are never modified in place.
func (s *Server) serviceAccountTokenProjection() *corev1.ProjectedVolumeSource {
	if s.cachedTokenProjection == nil {
		s.cachedTokenProjection = &corev1.ProjectedVolumeSource{
			DefaultMode: ptr.To(corev1.ProjectedVolumeSourceDefaultMode),
			Sources: []corev1.VolumeProjection{
				{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{
					ExpirationSeconds: ptr.To[int64](3607), Path: "token"}},
				{ConfigMap: &corev1.ConfigMapProjection{
					Name:  "kube-root-ca.crt",
					Items: []corev1.KeyToPath{{Key: "ca.crt", Path: "ca.crt"}}}},
				{DownwardAPI: &corev1.DownwardAPIProjection{Items: []corev1.DownwardAPIVolumeFile{{Path: "namespace",
					FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: "metadata.namespace"}}}}},
			}}
	}
	return s.cachedTokenProjection
}

// admitPriority resolves a pod's PriorityClass name to its priority and preemption policy (priority/admission.go).
func (q *request) admitPriority(pod *corev1.Pod) error {
	value, policy := int32(0), corev1.PreemptLowerPriority
	name := pod.Spec.PriorityClassName
	if q.server.release.RestrictsSystemPriority && q.Namespace != metav1.NamespaceSystem &&
		(name == api.SystemNodeCritical || name == api.SystemClusterCritical) {
		return q.forbiddenError("pods with %v priorityClass is not permitted in %v namespace", name, q.Namespace)
	}
	class, err := q.priorityClass(pod.Spec.PriorityClassName)
	if err != nil {
		return err
	}
	if class != nil {
		pod.Spec.PriorityClassName, value = class.Name, class.Value
		if class.PreemptionPolicy != nil {
			policy = *class.PreemptionPolicy
		}
	}
	if pod.Spec.Priority != nil && *pod.Spec.Priority != value {
		return q.forbiddenError("the integer value of priority (%d) must not be provided in pod spec; priority admission "+
			"controller computed %d from the given PriorityClass name", *pod.Spec.Priority, value)
	}
	pod.Spec.Priority = &value
	if !q.server.release.PreemptionPolicy {
		return nil
	}
	if own := pod.Spec.PreemptionPolicy; own != nil && *own != policy {
		return q.forbiddenError("the string value of PreemptionPolicy (%s) must not be provided in pod spec; priority "+
			"admission controller computed %s from the given PriorityClass name", *own, policy)
	}
	pod.Spec.PreemptionPolicy = &policy
	return nil
}

func (q *request) forbiddenError(why string, args ...any) error {
	return apierrors.NewForbidden(q.Resource.GroupResource(), q.objectName(), fmt.Errorf(why, args...))
}

// objectName returns the name to use for the request's object in admission errors. A generated name is not yet known,
// so its prefix is used (apiserver pkg/admission/errors.go extractResourceName).
func (q *request) objectName() string {
	if q.Name != "" { // checked first because a patch request has no Object
		return q.Name
	}
	return cmp.Or(q.Object.GetName(), q.Object.GetGenerateName(), "Unknown")
}

// checkSingleDefaultClass rejects a second PriorityClass with globalDefault set (priority/admission.go
// validatePriorityClass).
func (q *request) checkSingleDefaultClass(class *schedulingv1.PriorityClass) error {
	if !class.GlobalDefault {
		return nil
	}
	if other, _ := q.priorityClass(""); other != nil && (q.Verb == api.Create || other.Name != class.Name) {
		return apierrors.NewForbidden(q.Resource.GroupResource(), class.Name, fmt.Errorf(
			"PriorityClass %v is already marked as default. Only one default can exist", other.Name))
	}
	return nil
}

// priorityClass returns the named PriorityClass. For "" it returns the global default, or nil if there is none; if
// stale caches have admitted several defaults, the lowest wins.
func (q *request) priorityClass(name string) (*schedulingv1.PriorityClass, error) {
	var found *schedulingv1.PriorityClass
	if c := q.server.registryOf(api.PriorityClasses).cache; c != nil {
		for key := range c.orderedKeys().All() {
			class := c.decodeObject(c.get(key)).(*schedulingv1.PriorityClass)
			if name != "" && class.Name == name ||
				name == "" && class.GlobalDefault && (found == nil || class.Value < found.Value) {
				found = class
			}
			if found != nil && name != "" {
				break
			}
		}
	}
	if found == nil && name != "" {
		// the system classes are usable even before the post-start hook creates them
		for _, class := range systemPriorityClasses() {
			if class.Name == name {
				return class, nil
			}
		}
		return nil, apierrors.NewForbidden(q.Resource.GroupResource(), q.objectName(),
			fmt.Errorf("no PriorityClass with name %s was found", name))
	}
	return found, nil
}

// defaultStorageClass returns the name of the newest default StorageClass, or nil if there is none
// (storageclass/setdefault/admission.go).
func (q *request) defaultStorageClass() (name *string) {
	c := q.server.registryOf(api.StorageClasses).cache
	if c == nil {
		return nil
	}
	var newest *storagev1.StorageClass
	for key := range c.orderedKeys().All() {
		class := c.decodeObject(c.get(key)).(*storagev1.StorageClass)
		if api.IsDefaultClass(class) && (newest == nil ||
			newest.CreationTimestamp.Before(&class.CreationTimestamp)) {
			newest, name = class, &class.Name
		}
	}
	return name
}

// addTolerations adds the default time-limited tolerations for the not-ready and unreachable taints
// (defaulttolerationseconds/admission.go).
func (s *Server) addTolerations(pod *corev1.Pod) {
	if s.kernel.Broken("default tolerations") {
		return
	}
	seconds := map[string]int64{corev1.TaintNodeNotReady: s.options.notReadyTolerationSeconds,
		corev1.TaintNodeUnreachable: s.options.unreachableTolerationSeconds}
	for _, key := range [...]string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		tolerated := slices.ContainsFunc(pod.Spec.Tolerations, func(t corev1.Toleration) bool {
			return (t.Key == key || t.Key == "") && (t.Effect == corev1.TaintEffectNoExecute || t.Effect == "")
		})
		if !tolerated {
			pod.Spec.Tolerations = append(pod.Spec.Tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists,
				Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(seconds[key])})
		}
	}
}

// taintNotReady taints a new Node so that no pods are scheduled to it until it is Ready (nodetaint/admission.go).
func taintNotReady(node *corev1.Node) {
	tainted := slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return t.Key == corev1.TaintNodeNotReady && t.Effect == corev1.TaintEffectNoSchedule
	})
	if !tainted {
		node.Spec.Taints = append(node.Spec.Taints,
			corev1.Taint{Key: corev1.TaintNodeNotReady, Effect: corev1.TaintEffectNoSchedule})
	}
}

// withNodeTopologyLabels returns labels plus the zone and region labels of the pod's node, without modifying the input
// (podtopologylabels/admission.go).
func (q *request) withNodeTopologyLabels(labels map[string]string, node string) map[string]string {
	c := q.server.registryOf(api.Nodes).cache
	if !q.server.release.PodTopologyLabels || c == nil {
		return labels
	}
	v := c.getByName("", node)
	if v == nil {
		return labels
	}
	with, own := labels, false
	for _, key := range [...]string{corev1.LabelTopologyZone, corev1.LabelTopologyRegion} {
		value, ok := c.decodeObject(v).GetLabels()[key]
		if is, has := with[key]; !ok || has && is == value {
			continue
		}
		if !own {
			with, own = make(map[string]string, len(labels)+2), true
			maps.Copy(with, labels)
		}
		with[key] = value
	}
	return with
}

package api

import (
	"reflect"
	"slices"
	"strconv"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"ksim/sim/api/crd"
)

// specAndStatus returns the Spec and Status fields of obj. It returns the zero Value for a field that the type lacks.
func specAndStatus(obj Object) (spec, status reflect.Value) {
	r := resourceOfGoType(obj)
	if r == nil {
		return spec, status
	}
	if r.specIndex > 0 {
		spec = reflect.ValueOf(obj).Elem().Field(r.specIndex)
	}
	if r.statusIndex > 0 {
		status = reflect.ValueOf(obj).Elem().Field(r.statusIndex)
	}
	return spec, status
}

// PrepareForCreate applies the resource's create strategy (pkg/registry/*/strategy.go, v1.36): it clears the status and
// sets the generation to 1 for kinds that track it. obj must already have its name and UID.
func PrepareForCreate(obj Object) {
	if _, status := specAndStatus(obj); status.IsValid() && resourceOfGoType(obj) != Nodes {
		status.SetZero()
	}
	if TracksGeneration(obj) {
		obj.SetGeneration(1)
	}
	switch o := obj.(type) {
	case *corev1.Pod:
		preparePod(o)
	case *appsv1.DaemonSet:
		if templateGeneration(o) < 1 {
			setTemplateGeneration(o, 1)
		}
	case *batchv1.Job:
		generateSelector(o)
	case *corev1.Namespace:
		o.Status.Phase = corev1.NamespaceActive
		if !slices.Contains(o.Spec.Finalizers, corev1.FinalizerKubernetes) {
			o.Spec.Finalizers = append(o.Spec.Finalizers, corev1.FinalizerKubernetes)
		}
	case *corev1.Service:
		normalizeClusterIPs(o)
		setIPFamilies(o)
	case *corev1.PersistentVolume:
		o.Status.Phase = corev1.VolumePending
	case *corev1.PersistentVolumeClaim:
		o.Status.Phase = corev1.ClaimPending
		normalizeDataSources(&o.Spec, &corev1.PersistentVolumeClaimSpec{})
	case *corev1.ServiceAccount:
		keepOnlySecretNames(o)
	case *unstructured.Unstructured:
		if crd.IsDefinition(o) {
			delete(o.Object, "status")
			recordStoredVersion(o)
		}
	}
}

// TracksGeneration reports whether a spec change increments the generation of objects of this kind.
func TracksGeneration(obj Object) bool {
	switch o := obj.(type) {
	case *corev1.Pod, *appsv1.Deployment, *appsv1.ReplicaSet, *appsv1.StatefulSet, *appsv1.DaemonSet, *batchv1.Job,
		*policyv1.PodDisruptionBudget, *discoveryv1.EndpointSlice, *schedulingv1.PriorityClass, *batchv1.CronJob,
		*corev1.ReplicationController, *autoscalingv2.HorizontalPodAutoscaler, *networkingv1.Ingress,
		*networkingv1.NetworkPolicy, *networkingv1.IngressClass, *flowcontrolv1.FlowSchema,
		*flowcontrolv1.PriorityLevelConfiguration, *admissionv1.ValidatingWebhookConfiguration, *admissionv1.MutatingWebhookConfiguration:
		return true
	case *unstructured.Unstructured:
		return crd.IsDefinition(o)
	}
	return false
}

// preparePod initializes a new pod's status and merges the label keys of its affinity terms into their selectors
// (pkg/registry/core/pod/strategy.go).
func preparePod(p *corev1.Pod) {
	p.Status = corev1.PodStatus{Phase: corev1.PodPending, QOSClass: QOSOf(p)}
	if len(p.Spec.SchedulingGates) > 0 {
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse,
			Reason:  corev1.PodReasonSchedulingGated,
			Message: "Scheduling is blocked due to non-empty scheduling gates"}}
	}
	if a := p.Spec.Affinity; a != nil && a.PodAffinity != nil {
		mergeLabelKeys(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution,
			a.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution, p.Labels)
	}
	if a := p.Spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		mergeLabelKeys(a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution,
			a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution, p.Labels)
	}
}

// keepOnlySecretNames reduces a ServiceAccount's references to Secrets to their names (pkg/registry/core/serviceaccount/strategy.go).
func keepOnlySecretNames(account *corev1.ServiceAccount) {
	var secrets []corev1.ObjectReference
	for _, ref := range account.Secrets {
		secrets = append(secrets, corev1.ObjectReference{Name: ref.Name})
	}
	account.Secrets = secrets
}

// normalizeDataSources drops a claim's unsupported dataSource, unless the old claim already has a data source. It then makes dataSource and
// dataSourceRef mirror each other (pkg/api/persistentvolumeclaim/util.go, v1.34).
func normalizeDataSources(s, old *corev1.PersistentVolumeClaimSpec) {
	if old.DataSource == nil && old.DataSourceRef == nil {
		if source := s.DataSource; source != nil && s.DataSourceRef == nil {
			group := ptr.Deref(source.APIGroup, "")
			isClaim := group == "" && source.Kind == "PersistentVolumeClaim"
			isSnapshot := group == "snapshot.storage.k8s.io" && source.Kind == "VolumeSnapshot"
			if !isClaim && !isSnapshot {
				s.DataSource = nil
			}
		}
	}
	switch source, ref := s.DataSource, s.DataSourceRef; {
	// The claim was stored by a release without dataSourceRef. The field is immutable, so do not fill it in.
	case old.DataSource != nil && old.DataSourceRef == nil:
	case source != nil && ref == nil:
		s.DataSourceRef = &corev1.TypedObjectReference{APIGroup: source.APIGroup, Kind: source.Kind, Name: source.Name}
	case source == nil && ref != nil && old.DataSourceRef == nil:
		s.DataSource = &corev1.TypedLocalObjectReference{APIGroup: ref.APIGroup, Kind: ref.Kind, Name: ref.Name}
	}
}

// mergeLabelKeys writes matchLabelKeys and mismatchLabelKeys of affinity terms into their selectors.
func mergeLabelKeys(required []corev1.PodAffinityTerm, preferred []corev1.WeightedPodAffinityTerm,
	labels map[string]string) {
	merge := func(t *corev1.PodAffinityTerm) {
		addLabelKeys(t.LabelSelector, t.MatchLabelKeys, metav1.LabelSelectorOpIn, labels)
		addLabelKeys(t.LabelSelector, t.MismatchLabelKeys, metav1.LabelSelectorOpNotIn, labels)
	}
	for i := range required {
		merge(&required[i])
	}
	for i := range preferred {
		merge(&preferred[i].PodAffinityTerm)
	}
}

func addLabelKeys(s *metav1.LabelSelector, keys []string, op metav1.LabelSelectorOperator, labels map[string]string) {
	if s == nil {
		return
	}
	for _, key := range keys {
		if value, has := labels[key]; has {
			s.MatchExpressions = append(s.MatchExpressions,
				metav1.LabelSelectorRequirement{Key: key, Operator: op, Values: []string{value}})
		}
	}
}

// RemoveMergedLabelKeys removes from the selectors of a stored pod what the API server has added for matchLabelKeys and mismatchLabelKeys.
// A server rejects a new pod that still has those requirements.
func RemoveMergedLabelKeys(spec *corev1.PodSpec) {
	remove := func(s *metav1.LabelSelector, keys []string, op metav1.LabelSelectorOperator) {
		if s != nil && len(keys) > 0 {
			s.MatchExpressions = slices.DeleteFunc(s.MatchExpressions, func(r metav1.LabelSelectorRequirement) bool {
				return r.Operator == op && len(r.Values) == 1 && slices.Contains(keys, r.Key)
			})
		}
	}
	removeFromTerms := func(required []corev1.PodAffinityTerm, preferred []corev1.WeightedPodAffinityTerm) {
		terms := slices.Clone(required)
		for _, weighted := range preferred {
			terms = append(terms, weighted.PodAffinityTerm)
		}
		for _, term := range terms {
			remove(term.LabelSelector, term.MatchLabelKeys, metav1.LabelSelectorOpIn)
			remove(term.LabelSelector, term.MismatchLabelKeys, metav1.LabelSelectorOpNotIn)
		}
	}
	if a := spec.Affinity; a != nil && a.PodAffinity != nil {
		removeFromTerms(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution,
			a.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	if a := spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		removeFromTerms(a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution,
			a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	for _, c := range spec.TopologySpreadConstraints {
		remove(c.LabelSelector, c.MatchLabelKeys, metav1.LabelSelectorOpIn)
	}
}

// generateSelector adds unique labels to a Job's pod template and a selector that matches them
// (pkg/registry/batch/job/strategy.go).
func generateSelector(j *batchv1.Job) {
	if j.Spec.ManualSelector != nil && *j.Spec.ManualSelector {
		return
	}
	labels := j.Spec.Template.Labels
	if labels == nil {
		labels = make(map[string]string, 4)
		j.Spec.Template.Labels = labels
	}
	for _, l := range [...][2]string{{"job-name", j.Name}, {batchv1.JobNameLabel, j.Name},
		{"controller-uid", string(j.UID)}, {batchv1.ControllerUidLabel, string(j.UID)}} {
		if _, set := labels[l[0]]; !set {
			labels[l[0]] = l[1]
		}
	}
	if j.Spec.Selector == nil {
		j.Spec.Selector = &metav1.LabelSelector{}
	}
	if j.Spec.Selector.MatchLabels == nil {
		j.Spec.Selector.MatchLabels = map[string]string{}
	}
	if _, set := j.Spec.Selector.MatchLabels[batchv1.ControllerUidLabel]; !set {
		j.Spec.Selector.MatchLabels[batchv1.ControllerUidLabel] = string(j.UID)
	}
}

// useLegacyJobLabels rewrites the labels and selector added by generateSelector to the unprefixed form used before
// v1.27.
func useLegacyJobLabels(j *batchv1.Job) {
	if j.Spec.ManualSelector != nil && *j.Spec.ManualSelector {
		return
	}
	delete(j.Spec.Template.Labels, batchv1.JobNameLabel)
	delete(j.Spec.Template.Labels, batchv1.ControllerUidLabel)
	delete(j.Spec.Selector.MatchLabels, batchv1.ControllerUidLabel)
	if _, set := j.Spec.Selector.MatchLabels["controller-uid"]; !set {
		j.Spec.Selector.MatchLabels["controller-uid"] = string(j.UID)
	}
}

// templateGeneration returns a DaemonSet's template generation, which is stored in an annotation
// (pkg/apis/apps/v1/conversion.go).
func templateGeneration(d *appsv1.DaemonSet) int64 {
	n, err := strconv.ParseInt(d.Annotations[appsv1.DeprecatedTemplateGeneration], 10, 64)
	if err != nil {
		return 0
	}
	return n
}

func setTemplateGeneration(d *appsv1.DaemonSet, n int64) {
	text := strconv.FormatInt(n, 10)
	if d.Annotations[appsv1.DeprecatedTemplateGeneration] == text {
		return
	}
	annotations := make(map[string]string, len(d.Annotations)+1)
	for k, v := range d.Annotations { // any order: entries are copied into another map
		annotations[k] = v
	}
	annotations[appsv1.DeprecatedTemplateGeneration] = text
	d.Annotations = annotations
}

// PrepareForUpdate applies the resource's update strategy to obj, which replaces old (pkg/registry/*/strategy.go,
// v1.36). A status update cannot change the spec, other updates cannot change the status, and a spec change increments
// the generation. obj must already have old's generation.
func PrepareForUpdate(obj, old Object, subresource string) {
	spec, status := specAndStatus(obj)
	wasSpec, wasStatus := specAndStatus(old)
	switch {
	case subresource == "approval": // approving a CertificateSigningRequest changes its status conditions
		spec.Set(wasSpec)
		return
	case subresource == "status":
		if spec.IsValid() {
			spec.Set(wasSpec)
		}
		prepareStatusUpdate(obj, old)
		return
	case status.IsValid():
		status.Set(wasStatus)
	}
	switch o := obj.(type) {
	case *corev1.Pod:
		preparePodUpdate(o, old.(*corev1.Pod), subresource)
	case *appsv1.Deployment:
		if !equality.Semantic.DeepEqual(o.Annotations, old.GetAnnotations()) {
			// Annotations are copied to the ReplicaSets, so the controller must see that they changed.
			o.Generation++
			return
		}
	case *appsv1.DaemonSet:
		was := old.(*appsv1.DaemonSet)
		generation := templateGeneration(was)
		if !equality.Semantic.DeepEqual(o.Spec.Template, was.Spec.Template) {
			generation++
		}
		setTemplateGeneration(o, generation)
	case *certificatesv1.CertificateSigningRequest:
		spec.Set(wasSpec)
	case *corev1.Namespace:
		if subresource != "finalize" {
			o.Spec.Finalizers = old.(*corev1.Namespace).Spec.Finalizers
		}
	case *corev1.Service:
		prepareServiceUpdate(o, old.(*corev1.Service))
	case *corev1.PersistentVolumeClaim:
		normalizeDataSources(&o.Spec, &old.(*corev1.PersistentVolumeClaim).Spec)
	case *corev1.ServiceAccount:
		keepOnlySecretNames(o)
	case *admissionv1.ValidatingWebhookConfiguration:
		bumpGeneration(o, o.Webhooks, old.(*admissionv1.ValidatingWebhookConfiguration).Webhooks)
	case *admissionv1.MutatingWebhookConfiguration:
		bumpGeneration(o, o.Webhooks, old.(*admissionv1.MutatingWebhookConfiguration).Webhooks)
	case *storagev1.CSIDriver: // its generation starts at 0, so bumpGeneration would skip it
		if !equality.Semantic.DeepEqual(o.Spec, old.(*storagev1.CSIDriver).Spec) {
			o.Generation++
		}
	case *corev1.Secret:
		if o.Type == "" {
			o.Type = old.(*corev1.Secret).Type
		}
	case *discoveryv1.EndpointSlice:
		was := old.(*discoveryv1.EndpointSlice)
		same := o.AddressType == was.AddressType && equality.Semantic.DeepEqual(o.Endpoints, was.Endpoints) &&
			equality.Semantic.DeepEqual(o.Ports, was.Ports) && equality.Semantic.DeepEqual(o.Labels, was.Labels)
		if !same {
			o.Generation++
		}
	case *unstructured.Unstructured:
		if crd.IsDefinition(o) {
			was := old.(*unstructured.Unstructured)
			o.Object["status"] = runtime.DeepCopyJSONValue(was.Object["status"])
			recordStoredVersion(o)
			bumpGeneration(o, o.Object["spec"], was.Object["spec"])
		}
	}
	if spec.IsValid() && TracksGeneration(obj) {
		bumpGeneration(obj, spec.Addr().Interface(), wasSpec.Addr().Interface())
	}
}

// preparePodUpdate reverts the changes to a pod that are not allowed through the given subresource.
func preparePodUpdate(p, old *corev1.Pod, subresource string) {
	if subresource == "" {
		return
	}
	requested := p.Spec
	p.Spec = old.Spec
	metav1.ResetObjectMetaForStatus(p, old)
	switch subresource {
	case "ephemeralcontainers":
		p.Spec.EphemeralContainers = requested.EphemeralContainers
	case "resize":
		p.Spec.Containers = resizedContainers(old.Spec.Containers, requested.Containers)
		p.Spec.InitContainers = resizedContainers(old.Spec.InitContainers, requested.InitContainers)
		if old.Status.QOSClass != "" {
			p.Status.QOSClass = QOSOf(p) // recomputed so that validation can reject a changed QoS class
		}
	}
}

// resizedContainers returns a copy of the containers with the requested resources. If the container names differ, it returns requested
// unchanged, so that validation rejects the resize.
func resizedContainers(containers, requested []corev1.Container) []corev1.Container {
	if !slices.EqualFunc(containers, requested, func(a, b corev1.Container) bool { return a.Name == b.Name }) {
		return requested
	}
	containers = slices.Clone(containers)
	for i := range containers {
		containers[i].Resources = requested[i].Resources
		containers[i].ResizePolicy = requested[i].ResizePolicy
	}
	return containers
}

// bumpGeneration increments obj's generation if its spec has changed. Objects with generation 0, such as pods in older
// releases, do not track it.
func bumpGeneration(obj Object, spec, was any) {
	if obj.GetGeneration() > 0 && !equality.Semantic.DeepEqual(spec, was) {
		obj.SetGeneration(obj.GetGeneration() + 1)
	}
}

// prepareStatusUpdate restores the kind-specific fields that a status update must not change.
func prepareStatusUpdate(obj, old Object) {
	switch o := obj.(type) {
	case *corev1.Pod:
		was := old.(*corev1.Pod)
		o.DeletionTimestamp, o.OwnerReferences = nil, was.OwnerReferences
		if o.Status.QOSClass == "" {
			o.Status.QOSClass = was.Status.QOSClass
		}
	case *appsv1.Deployment:
		o.Labels = old.GetLabels()
	case *unstructured.Unstructured:
		if crd.IsDefinition(o) {
			o.Object["spec"] = runtime.DeepCopyJSONValue(old.(*unstructured.Unstructured).Object["spec"])
		}
	}
}

// recordStoredVersion adds a CRD's current storage version to its status.storedVersions.
func recordStoredVersion(o *unstructured.Unstructured) {
	d, _, err := crd.Parse(o)
	if err != nil {
		return // validation reports the malformed CRD later
	}
	if stored := d.StorageVersion(); stored != "" && !slices.Contains(d.Status.StoredVersions, stored) {
		versions := append(d.Status.StoredVersions, stored)
		// cannot fail: crd.Parse has just parsed the status
		_ = unstructured.SetNestedStringSlice(o.Object, versions, "status", "storedVersions")
	}
}

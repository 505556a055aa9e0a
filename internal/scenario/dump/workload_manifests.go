package dump

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	policyv1 "k8s.io/api/policy/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

// WorkloadManifests returns the dump's workloads as manifests for another cluster, with their Services, PDBs, claims and classes. It leaves
// out kube-system, which belongs to the cluster, and everything that ties an object to a machine or a volume. An object that ksim
// synthesized is also left out if isDefinedElsewhere reports that the user's own manifests define it. describesWorkload selects
// the annotations that move from pods and custom resources, which are left out, to their controllers.
func (d *Dump) WorkloadManifests(isDefinedElsewhere func(api.Object) bool, describesWorkload func(key string) bool) ([]byte, error) {
	var documents [][]byte
	operators := d.customOwners()
	storage := newStorageAdapter(d)
	objects := d.portableNamespaces()
	for _, obj := range d.objectStore.all {
		if obj.GetNamespace() == metav1.NamespaceSystem || obj.GetDeletionTimestamp() != nil || !isPortable(obj) {
			continue
		}
		if _, isInFiles := d.keysInFiles[storeKeyOf(obj)]; isInFiles || !isDefinedElsewhere(obj) {
			objects = append(objects, portableCopy(obj, storage))
		}
	}
	inherited := d.annotationsOfOmittedParts(describesWorkload)
	for _, obj := range slices.Concat(storage.addedClasses, objects) {
		name := objectName{api.ResourceOf(obj).GVK.Kind, obj.GetNamespace(), obj.GetName()}
		mergeAnnotations(obj, inherited[name])
		document, err := asManifest(obj, operators[name])
		if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
	return bytes.Join(documents, []byte("\n---\n")), nil
}

// portableNamespaces returns the Namespaces in the files. They keep only the labels that a pod affinity's namespaceSelector uses, because
// other labels may enable admission controls.
func (d *Dump) portableNamespaces() []api.Object {
	isSelected := map[string]bool{}
	for _, pod := range slices.Concat(objectsOfType[*corev1.Pod](d.objectStore), d.podsFromTemplates()) {
		for _, key := range selectedNamespaceLabels(pod) {
			isSelected[key] = true
		}
	}
	var namespaces []api.Object
	for _, namespace := range objectsOfType[*corev1.Namespace](d.objectStore) {
		labels := maps.Clone(namespace.Labels)
		maps.DeleteFunc(labels, func(key, _ string) bool { return !isSelected[key] })
		isBuiltIn := slices.Contains([]string{metav1.NamespaceDefault, metav1.NamespaceSystem, metav1.NamespacePublic, corev1.NamespaceNodeLease},
			namespace.Name)
		if len(labels) > 0 || !isBuiltIn && d.filesContain(api.Namespaces, "", namespace.Name) {
			namespaces = append(namespaces, &corev1.Namespace{Name: namespace.Name, Labels: labels})
		}
	}
	return namespaces
}

// PortablePodEdits returns what the real cluster adds to the pods of WorkloadManifests, such as sidecars and default requests. It leaves
// out extended resources and most added node selectors, which refer to the nodes of the real cluster.
func (d *Dump) PortablePodEdits() map[api.WorkloadKey]*api.PodEdits {
	isExtended := func(name corev1.ResourceName, _ resource.Quantity) bool { return strings.Contains(string(name), "/") }
	all := map[api.WorkloadKey]*api.PodEdits{}
	for workload, original := range d.restoredState.PodEdits { // any order: the loop only fills a map
		if workload.Namespace == metav1.NamespaceSystem {
			continue
		}
		edits := *original
		edits.NodeSelector = portableNodeSelector(edits.NodeSelector)
		edits.Resources = map[string]corev1.ResourceRequirements{}
		for container, added := range original.Resources { // any order: the loop only fills a map
			portable := added.DeepCopy()
			maps.DeleteFunc(portable.Requests, isExtended)
			maps.DeleteFunc(portable.Limits, isExtended)
			edits.Resources[container] = *portable
		}
		all[workload] = &edits
	}
	return all
}

// portableNodeSelector returns the part of a node selector that ties pods to a zone, and so decides which failures they survive.
func portableNodeSelector(selector map[string]string) map[string]string {
	selector = maps.Clone(selector)
	maps.DeleteFunc(selector, func(key, _ string) bool { return key != corev1.LabelTopologyZone })
	return selector
}

// WorkloadNotes says how the workloads of WorkloadManifests differ from the real ones, in one sentence each.
func (d *Dump) WorkloadNotes() []string {
	notes := &caveatSet{}
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		if isTerminated(pod) {
			continue
		}
		if OwningCustomResource(pod) != "" {
			notes.add("pods of custom resources (%s) are not replaced when they are lost, as no operator runs here", api.KeyOf(pod).String())
		}
		workload, hasWorkload := api.WorkloadOf(pod)
		if !hasWorkload || workload.Kind == "Job" {
			continue
		}
		if d.IsFailingOnReadyNode(pod) {
			notes.add("workloads whose pods fail in the dump (%s) are healthy here", workload.Key.String())
		}
		d.noteAddedNodeSelectors(pod, workload.Key.String(), notes)
	}
	for _, volume := range objectsOfType[*corev1.PersistentVolume](d.objectStore) {
		if claim := volume.Spec.ClaimRef; claim != nil && volume.Annotations[synthesizedAnnotation] != "" {
			notes.add("which nodes can use the volumes that are not in the files (%s) is a guess; add the output of kubectl get pvc,pv -A -o yaml",
				claim.Namespace+"/"+claim.Name)
		}
	}
	d.noteOmittedFileServers(notes)
	for _, deployment := range objectsOfType[*appsv1.Deployment](d.objectStore) {
		if deployment.Spec.Paused && deployment.Status.UpdatedReplicas < deployment.Status.Replicas {
			notes.add("paused Deployments (%s) run their newest template here, which not all of their pods in the dump have",
				api.KeyOf(deployment).String())
		}
	}
	for _, obj := range d.objectStore.all {
		if isPortable(obj) && failedCreateMessage(obj) != "" {
			notes.add("workloads whose new pods the real cluster refuses (%s) get all their pods here", api.KeyOf(obj).String())
		}
	}
	d.inferPodEdits(notes) // called here only for the caveats that it adds to notes
	d.noteStorageCaveats(notes)
	all := caveatList{all: slices.Concat(notes.unmodeled.all, d.unknownFields.unmodeled.all)}
	return slices.Concat(all.withoutNamespace(metav1.NamespaceSystem).sentences(), d.OmittedObjectNotes)
}

// noteAddedNodeSelectors adds a caveat for each node selector that a pod has but its template lacks. The caveat says whether
// portableNodeSelector keeps or drops the selector.
func (d *Dump) noteAddedNodeSelectors(pod *corev1.Pod, workload string, notes *caveatSet) {
	template := d.templateOf(pod)
	if template == nil {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(pod.Spec.NodeSelector)) {
		switch _, isInTemplate := template.Spec.NodeSelector[key]; {
		case isInTemplate:
		case key == corev1.LabelTopologyZone:
			notes.add("pods that admission has tied to a zone need a zone of that name: %s", workload+" ("+pod.Spec.NodeSelector[key]+")")
		default:
			notes.add("node selectors that admission has added to pods are left out: %s", workload+" ("+key+")")
		}
	}
}

// AdmissionControlKinds names the kinds of objects in the dump that can refuse a workload's new pods, such as "admission webhooks".
// WorkloadManifests leaves them out.
func (d *Dump) AdmissionControlKinds() []string {
	var kinds []string
	if d.hasWebhooks {
		kinds = append(kinds, "admission webhooks")
	}
	isOfWorkloads := func(quota *corev1.ResourceQuota) bool { return quota.Namespace != metav1.NamespaceSystem }
	if slices.ContainsFunc(objectsOfType[*corev1.ResourceQuota](d.objectStore), isOfWorkloads) {
		kinds = append(kinds, "ResourceQuotas")
	}
	isRestricted := func(pod *corev1.Pod) bool {
		return pod.Namespace != metav1.NamespaceSystem && d.enforcesPodSecurity(pod.Namespace)
	}
	if slices.ContainsFunc(d.podsFromTemplates(), isRestricted) {
		kinds = append(kinds, "Pod Security labels")
	}
	if slices.ContainsFunc(d.List(api.ValidatingAdmissionPolicies), mayApplyToWorkloads) {
		kinds = append(kinds, "admission policies")
	}
	return kinds
}

// objectName names a pod, or one of its owners.
type objectName struct{ kind, namespace, name string }

// customOwners maps each pod and controller whose topmost owner is a custom resource to an owner reference to that
// resource. These references let an operator's pods still count as one workload in the exported manifests.
func (d *Dump) customOwners() map[objectName][]metav1.OwnerReference {
	references := map[objectName][]metav1.OwnerReference{}
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		chain := d.OwnerChain(pod)
		if len(chain) == 0 {
			continue
		}
		top := chain[len(chain)-1]
		reference := metav1.OwnerReference{APIVersion: top.Group + "/v1", Kind: top.Kind, Name: top.Name,
			UID: types.UID(top.Kind + "-" + top.Name), Controller: new(true)}
		if top.Group == "" || !isCustomKind(reference) {
			continue
		}
		for _, owned := range append([]Owner{{Kind: "Pod", Name: pod.Name}}, chain...) {
			references[objectName{owned.Kind, pod.Namespace, owned.Name}] = []metav1.OwnerReference{reference}
		}
	}
	return references
}

// annotationsOfOmittedParts maps each pod and controller to the selected annotations that its custom resource has, or that its
// pods have without getting them from their template. Each key has all its distinct values.
func (d *Dump) annotationsOfOmittedParts(isSelected func(key string) bool) map[objectName]map[string][]string {
	ofCustomResource := map[objectName]map[string]string{}
	for _, obj := range d.CustomResources() {
		ofCustomResource[objectName{obj.GetKind(), obj.GetNamespace(), obj.GetName()}] = obj.GetAnnotations()
	}
	all := map[objectName]map[string][]string{}
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		chain := append([]Owner{{Kind: "Pod", Name: pod.Name}}, d.OwnerChain(pod)...)
		add := func(key, value string) {
			for _, owner := range chain {
				name := objectName{owner.Kind, pod.Namespace, owner.Name}
				if all[name] == nil {
					all[name] = map[string][]string{}
				}
				if !slices.Contains(all[name][key], value) {
					all[name][key] = append(all[name][key], value)
				}
			}
		}
		top := chain[len(chain)-1]
		for key, value := range ofCustomResource[objectName{top.Kind, pod.Namespace, top.Name}] { // any order: each key has its own list
			if isSelected(key) {
				add(key, value)
			}
		}
		for key, value := range pod.Annotations { // any order: each key has its own list
			if isSelected(key) && !isTerminated(pod) && metav1.GetControllerOfNoCopy(pod) != nil {
				if template := d.templateOf(pod); template == nil || template.Annotations[key] != value {
					add(key, value)
				}
			}
		}
	}
	return all
}

// mergeAnnotations adds annotations to an object. A second value of a key goes to the pod template if there is room, where it is checked
// against the first. Any other is appended with a comma, so that none is lost.
func mergeAnnotations(obj api.Object, added map[string][]string) {
	if len(added) == 0 {
		return
	}
	annotations := map[string]string{}
	maps.Copy(annotations, obj.GetAnnotations())
	template := api.PodTemplateOf(obj)
	_, isPod := obj.(*corev1.Pod)
	for key, values := range added { // any order: each key is set on its own
		for _, value := range values {
			switch own, has := annotations[key]; {
			case !has || own == value:
				annotations[key] = value
			case template != nil && !isPod && cmp.Or(template.Annotations[key], value) == value:
				metav1.SetMetaDataAnnotation(&template.ObjectMeta, key, value)
			default:
				annotations[key] += ", " + value
			}
		}
	}
	obj.SetAnnotations(annotations)
}

// isPortable reports whether WorkloadManifests exports an object: it is a workload or something that workloads use, such
// as a Service or PVC, and no built-in controller would recreate it.
func isPortable(obj api.Object) bool {
	builtInOwners := []string{"Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job", "Pod"}
	if owner := metav1.GetControllerOfNoCopy(obj); owner != nil && slices.Contains(builtInOwners, owner.Kind) {
		return false
	}
	switch o := obj.(type) {
	case *appsv1.Deployment, *appsv1.StatefulSet, *appsv1.DaemonSet, *appsv1.ReplicaSet, *corev1.ReplicationController,
		*policyv1.PodDisruptionBudget, *corev1.PersistentVolumeClaim, *storagev1.StorageClass, *nodev1.RuntimeClass:
		return true
	case *corev1.Pod:
		return !isTerminated(o)
	case *corev1.Service:
		return o.Namespace != metav1.NamespaceDefault || o.Name != "kubernetes"
	case *schedulingv1.PriorityClass:
		return !strings.HasPrefix(o.Name, "system-")
	}
	return false
}

// portableCopy returns a copy of an object without what its cluster has assigned to it, such as a node, a volume or an address.
func portableCopy(obj api.Object, storage *storageAdapter) api.Object {
	obj = obj.DeepCopyObject().(api.Object)
	switch o := obj.(type) {
	case *corev1.Pod:
		api.RemoveMergedLabelKeys(&o.Spec)
		o.Spec.NodeName = ""
		o.Spec.Priority = nil
		o.Spec.PreemptionPolicy = nil
		o.Spec.Overhead = nil
		o.Spec.EphemeralContainers = nil
	case *appsv1.Deployment:
		o.Spec.Paused = false // A paused Deployment would never create its first pods.
	case *appsv1.StatefulSet:
		for i := range o.Spec.VolumeClaimTemplates {
			ensureStorageRequest(&o.Spec.VolumeClaimTemplates[i].Spec)
		}
	case *corev1.Service:
		removeAssignedAddresses(&o.Spec)
	case *corev1.PersistentVolumeClaim:
		storage.adaptClaim(o)
	case *storagev1.StorageClass:
		storage.adaptClass(o)
	case *nodev1.RuntimeClass:
		if o.Scheduling != nil {
			o.Scheduling.NodeSelector = portableNodeSelector(o.Scheduling.NodeSelector)
		}
	}
	return obj
}

// removeAssignedAddresses removes the cluster IPs and node ports of a Service, which may be outside the ranges of another cluster.
func removeAssignedAddresses(spec *corev1.ServiceSpec) {
	if spec.ClusterIP != corev1.ClusterIPNone {
		spec.ClusterIP = ""
	}
	spec.ClusterIPs = nil
	spec.IPFamilies = nil
	spec.IPFamilyPolicy = nil
	spec.HealthCheckNodePort = 0
	for i := range spec.Ports {
		spec.Ports[i].NodePort = 0
	}
}

// asManifest encodes an object as JSON, without its status and the metadata that an API server assigns.
func asManifest(obj api.Object, owners []metav1.OwnerReference) ([]byte, error) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	if err != nil {
		return nil, err
	}
	delete(content, "status")
	delete(content, "metadata")
	manifest := unstructured.Unstructured{Object: content}
	manifest.SetGroupVersionKind(api.ResourceOf(obj).GVK)
	manifest.SetName(obj.GetName())
	manifest.SetNamespace(obj.GetNamespace())
	manifest.SetLabels(obj.GetLabels())
	manifest.SetOwnerReferences(owners)
	annotations := maps.Clone(obj.GetAnnotations())
	delete(annotations, corev1.LastAppliedConfigAnnotation)
	manifest.SetAnnotations(annotations)
	return json.Marshal(content)
}

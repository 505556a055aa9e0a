package dump

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// WorkloadManifests returns the workloads of the dump as manifests for another cluster, with their Services, PDBs, claims and
// classes. It leaves out kube-system, which belongs to the cluster, and all that ties an object to a machine or a volume.
func (d *Dump) WorkloadManifests() ([]byte, error) {
	var documents [][]byte
	operators := d.customOwners()
	for _, obj := range d.objectStore.all {
		if obj.GetNamespace() == metav1.NamespaceSystem || obj.GetDeletionTimestamp() != nil || !isPortable(obj) {
			continue
		}
		document, err := asManifest(obj, operators[objectName{api.ResourceOf(obj).GVK.Kind, obj.GetNamespace(), obj.GetName()}])
		if err != nil {
			return nil, err
		}
		documents = append(documents, document)
	}
	return bytes.Join(documents, []byte("\n---\n")), nil
}

// PortablePodEdits returns what the real cluster adds to the pods of WorkloadManifests, such as sidecars and default requests. It leaves
// out added node selectors and extended resources, which refer to the nodes of the real cluster.
func (d *Dump) PortablePodEdits() map[api.WorkloadKey]*api.PodEdits {
	isExtended := func(name corev1.ResourceName, _ resource.Quantity) bool { return strings.Contains(string(name), "/") }
	all := map[api.WorkloadKey]*api.PodEdits{}
	for workload, original := range d.restoredState.PodEdits { // any order: the loop only fills a map
		if workload.Namespace == metav1.NamespaceSystem {
			continue
		}
		edits := *original
		edits.NodeSelector = nil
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

// AdmissionControls names the kinds of objects in the dump that can refuse a workload's new pods, such as "admission webhooks".
// WorkloadManifests leaves them out.
func (d *Dump) AdmissionControls() []string {
	var kinds []string
	if d.hasWebhooks {
		kinds = append(kinds, "admission webhooks")
	}
	isOfWorkloads := func(quota *corev1.ResourceQuota) bool { return quota.Namespace != metav1.NamespaceSystem }
	if slices.ContainsFunc(objectsOfType[*corev1.ResourceQuota](d.objectStore), isOfWorkloads) {
		kinds = append(kinds, "ResourceQuotas")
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
			UID: types.UID(top.Kind + "-" + top.Name), Controller: ptr.To(true)}
		if top.Group == "" || !isCustomKind(reference) {
			continue
		}
		for _, owned := range append([]Owner{{Kind: "Pod", Name: pod.Name}}, chain...) {
			references[objectName{owned.Kind, pod.Namespace, owned.Name}] = []metav1.OwnerReference{reference}
		}
	}
	return references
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
		*policyv1.PodDisruptionBudget, *corev1.PersistentVolumeClaim, *storagev1.StorageClass:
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

// asManifest encodes an object as JSON, without its status and cluster-assigned fields such as the UID, node name or cluster IP.
func asManifest(obj api.Object, owners []metav1.OwnerReference) ([]byte, error) {
	if pod, isPod := obj.(*corev1.Pod); isPod {
		pod = pod.DeepCopy()
		api.RemoveMergedLabelKeys(&pod.Spec)
		obj = pod
	}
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
	remove := func(fields ...string) {
		for _, field := range fields {
			unstructured.RemoveNestedField(content, "spec", field)
		}
	}
	switch o := obj.(type) {
	case *corev1.Pod:
		remove("nodeName", "priority", "preemptionPolicy", "overhead", "ephemeralContainers")
	case *corev1.PersistentVolumeClaim:
		remove("volumeName", "selector", "dataSource", "dataSourceRef")
		annotations = nil // they say that the claim is bound, and where
	case *corev1.Service:
		remove("clusterIPs", "ipFamilies", "ipFamilyPolicy")
		if o.Spec.ClusterIP != corev1.ClusterIPNone {
			remove("clusterIP")
		}
	case *storagev1.StorageClass:
		delete(content, "allowedTopologies")
	}
	manifest.SetAnnotations(annotations)
	return json.Marshal(content)
}

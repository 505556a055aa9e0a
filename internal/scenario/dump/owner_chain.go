package dump

import (
	"cmp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// Owner is an object that manages a pod, directly or through other objects.
type Owner struct {
	Group string // the API group, such as apps or kafka.strimzi.io
	Kind  string
	Name  string
}

// ownedObject identifies an object whose owner is recorded.
type ownedObject struct {
	Owner
	namespace string
}

// recordOwners remembers the owner of each object, because owner references to objects that are not in the files are removed later.
func (d *Dump) recordOwners() {
	d.owners = map[ownedObject]Owner{}
	record := func(kind schema.GroupKind, obj api.Object) {
		namespace := cmp.Or(obj.GetNamespace(), corev1.NamespaceDefault)
		d.owners[ownedObject{Owner{kind.Group, kind.Kind, obj.GetName()}, namespace}] = managerOf(obj)
	}
	for _, obj := range d.objectStore.all {
		record(api.ResourceOf(obj).GVK.GroupKind(), obj)
	}
	for _, obj := range d.unknownObjects {
		record(obj.GroupVersionKind().GroupKind(), obj)
	}
}

// managerOf returns the controller of an object, or the zero Owner if it has none. Some operators, such as Strimzi, do
// not mark their references as controller, so a custom resource that is the only owner counts as well.
func managerOf(obj api.Object) Owner {
	ref := metav1.GetControllerOfNoCopy(obj)
	if all := obj.GetOwnerReferences(); ref == nil && len(all) == 1 && isCustomKind(all[0]) {
		ref = &all[0]
	}
	if ref == nil {
		return Owner{}
	}
	kind := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind)
	if kind.Group == "extensions" { // the group of Deployments, ReplicaSets and DaemonSets until v1.15
		kind.Group = appsv1.GroupName
	}
	return Owner{Group: kind.Group, Kind: ref.Kind, Name: ref.Name}
}

// isCustomKind reports whether a reference names a kind that is not built into Kubernetes.
func isCustomKind(ref metav1.OwnerReference) bool {
	kind := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind)
	return strings.Contains(kind.Group, ".") && api.ResourceByGVK(kind) == nil
}

// OwnerChain returns the owners of a pod, from its controller up to the object that nothing owns, such as StrimziPodSet and
// Kafka. It is empty for a standalone pod. The pod may also come from the running simulation, even if it was created there.
func (d *Dump) OwnerChain(pod *corev1.Pod) []Owner {
	owner := managerOf(pod)
	if owner == (Owner{}) {
		owner = d.owners[ownedObject{Owner{Kind: "Pod", Name: pod.Name}, pod.Namespace}]
	}
	var chain []Owner
	for owner != (Owner{}) && !slices.Contains(chain, owner) {
		chain = append(chain, owner)
		next, inFiles := d.owners[ownedObject{owner, pod.Namespace}]
		if !inFiles {
			next = ownerFromPodLabels(owner, pod.Labels)
		}
		owner = next
	}
	return chain
}

// ownerFromPodLabels returns the owner of an object that is not in the files, if the labels of its pod reveal it.
func ownerFromPodLabels(missing Owner, labels map[string]string) Owner {
	switch missing.Kind {
	case "ReplicaSet": // a ReplicaSet is named after its owner, plus the pod template hash
		if name, ok := strings.CutSuffix(missing.Name, "-"+labels[appsv1.DefaultDeploymentUniqueLabelKey]); ok {
			return Owner{Group: appsv1.GroupName, Kind: "Deployment", Name: name}
		}
		if name, ok := strings.CutSuffix(missing.Name, "-"+labels["rollouts-pod-template-hash"]); ok {
			return Owner{Group: "argoproj.io", Kind: "Rollout", Name: name}
		}
	case "StrimziPodSet", "KafkaNodePool":
		if kind, name := labels["strimzi.io/kind"], labels["strimzi.io/cluster"]; kind != "" && name != "" {
			return Owner{Group: "kafka.strimzi.io", Kind: kind, Name: name}
		}
	}
	return Owner{}
}

// TopOwner returns the kind and name of the last owner in a pod's OwnerChain. Both are empty for a standalone pod.
func (d *Dump) TopOwner(pod *corev1.Pod) (kind, name string) {
	chain := d.OwnerChain(pod)
	if len(chain) == 0 {
		return "", ""
	}
	top := chain[len(chain)-1]
	return top.Kind, top.Name
}

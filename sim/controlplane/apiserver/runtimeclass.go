package apiserver

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/api"
)

// Models the RuntimeClass admission plugin (plugin/pkg/admission/runtimeclass, v1.36): a new pod gets the overhead, the node
// selector and the tolerations of its class. Leaves out: the removal of tolerations that another one covers, and the refusal of a pod
// that has an overhead although its class has none.

// applyRuntimeClass adds the overhead and the scheduling rules of a pod's RuntimeClass. It rejects a pod that contradicts them.
func (q *request) applyRuntimeClass(pod *corev1.Pod) error {
	if pod.Spec.RuntimeClassName == nil || !q.server.release.RuntimeClassAdmission {
		return nil
	}
	classes := q.server.cachedObjects(api.RuntimeClasses)
	i := slices.IndexFunc(classes, func(class api.Object) bool { return class.GetName() == *pod.Spec.RuntimeClassName })
	if i < 0 {
		return nil // An uncached class is not an error: either checkRuntimeClassExists found it in etcd, or the pod is a mirror pod.
	}
	class := classes[i].(*nodev1.RuntimeClass)
	if class.Overhead != nil {
		if len(pod.Spec.Overhead) > 0 && !equality.Semantic.DeepEqual(class.Overhead.PodFixed, pod.Spec.Overhead) {
			return q.forbiddenError("pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead")
		}
		pod.Spec.Overhead = class.Overhead.PodFixed.DeepCopy()
	}
	if class.Scheduling == nil {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(class.Scheduling.NodeSelector)) {
		required := class.Scheduling.NodeSelector[key]
		if own, isSet := pod.Spec.NodeSelector[key]; isSet && own != required {
			return q.forbiddenError("conflict: runtimeClass.scheduling.nodeSelector[%s] = %s; pod.spec.nodeSelector[%[1]s] = %[3]s", key, required, own)
		}
	}
	pod.Spec.NodeSelector = labels.Merge(pod.Spec.NodeSelector, class.Scheduling.NodeSelector)
	pod.Spec.Tolerations = api.AddTolerations(slices.Clip(pod.Spec.Tolerations), class.Scheduling.Tolerations)
	return nil
}

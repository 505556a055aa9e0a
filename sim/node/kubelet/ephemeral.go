package kubelet

import (
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/node/containerd"
)

// Models ephemeral containers (pkg/kubelet/kuberuntime/kuberuntime_manager.go computePodActions, kubelet_pods.go convertStatusToAPIStatus,
// v1.36): each one starts once, even while the pod is still initializing, and does not affect the pod's phase or readiness. Leaves out:
// access to the target container's files through /proc.

// ephemeralContainer returns the pod's ephemeral container at index i.
func ephemeralContainer(pod *corev1.Pod, i int) *corev1.Container {
	return (*corev1.Container)(&pod.Spec.EphemeralContainers[i].EphemeralContainerCommon)
}

// unstartedEphemeralContainers returns the pod's ephemeral containers that have never run.
func unstartedEphemeralContainers(pod *corev1.Pod, status *containerd.PodStatus) (list []*corev1.Container) {
	for i := range pod.Spec.EphemeralContainers {
		spec := ephemeralContainer(pod, i)
		old := findContainerStatus(pod.Status.EphemeralContainerStatuses, spec.Name)
		if newestContainerInstance(status, spec.Name) == nil && (old == nil || old.ContainerID == "") {
			list = append(list, spec)
		}
	}
	return list
}

// ephemeralStatuses returns the statuses of the pod's ephemeral containers.
func (b *podStatusBuilder) ephemeralStatuses() []corev1.ContainerStatus {
	var specs []corev1.Container
	for i := range b.pod.Spec.EphemeralContainers {
		specs = append(specs, *ephemeralContainer(b.pod, i))
	}
	return b.containerStatuses(specs, b.oldStatus.EphemeralContainerStatuses, false)
}

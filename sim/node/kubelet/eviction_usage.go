package kubelet

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim/api"
	"ksim/sim/node/containerd"
)

// Models how the kubelet measures and ranks pods for eviction (pkg/kubelet/eviction/helpers.go, localStorageEviction in
// eviction_manager.go, v1.36) and for the OOM killer (pkg/kubelet/qos/policy.go). Leaves out: logs, and files below 4 MiB.

// evictionCandidate is an active pod with its usage of one resource, in bytes.
type evictionCandidate struct {
	worker         *podWorker
	usage, request int64
}

// rankForEviction returns the active pods in the order in which they are evicted: those that use more than they request
// first, then by priority, then by how much more they use (rankMemoryPressure, rankDiskPressureFunc).
func (m *evictionManager) rankForEviction(name corev1.ResourceName) (list []evictionCandidate) {
	for _, known := range m.kubelet.podManager.podsInArrivalOrder {
		if w := m.kubelet.workers.get(known.pod.UID); w != nil && w.pod != nil && !w.terminating {
			request := podResourceRequest(w.pod, name)
			list = append(list, evictionCandidate{w, m.podUsage(w.pod, name), request.Value()})
		}
	}
	slices.SortStableFunc(list, func(a, b evictionCandidate) int {
		switch exceeds := a.usage > a.request; {
		case exceeds == (b.usage > b.request):
			return cmp.Or(cmp.Compare(priorityOf(a.worker.pod), priorityOf(b.worker.pod)),
				cmp.Compare(b.usage-b.request, a.usage-a.request))
		case exceeds:
			return -1
		}
		return 1
	})
	return list
}

func (m *evictionManager) containerUsage(pod *corev1.Pod, container string, name corev1.ResourceName) int64 {
	runs := m.kubelet.runtime.PodContainers(pod.UID)
	newest := slices.IndexFunc(runs, func(c *containerd.Container) bool { return c.Name == container })
	switch {
	case newest < 0:
		return 0
	case name == corev1.ResourceMemory:
		return runs[newest].MemoryUsage()
	}
	return runs[newest].DiskUsage()
}

func (m *evictionManager) podUsage(pod *corev1.Pod, name corev1.ResourceName) (bytes int64) {
	for _, list := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range list {
			bytes += m.containerUsage(pod, list[i].Name, name)
		}
	}
	for i := range pod.Spec.Volumes {
		if v := &pod.Spec.Volumes[i]; v.EmptyDir != nil && name == corev1.ResourceEphemeralStorage {
			bytes += m.kubelet.machine.Disk().LargeFileBytes(volumeDir(pod, v))
		}
	}
	return bytes
}

// formatBytes formats an amount of memory or disk space as the kubelet's messages do.
func formatBytes(bytes int64) string {
	return resource.NewQuantity(bytes>>10<<10, resource.BinarySI).String()
}

// evictionMessage says why a pod is evicted, and which of its containers use more than they request.
func (m *evictionManager) evictionMessage(pod *corev1.Pod, t *evictionThreshold) string {
	message := fmt.Sprintf("The node was low on resource: %s. Threshold quantity: %s, available: %s. ", t.resource,
		formatBytes(t.bytes), formatBytes(m.available(t)))
	for i := range pod.Spec.Containers {
		c := &pod.Spec.Containers[i]
		if asked, usage := c.Resources.Requests[t.resource], m.containerUsage(pod, c.Name, t.resource); usage > asked.Value() {
			message += fmt.Sprintf("Container %s was using %s, request is %s, has larger consumption of %s. ", c.Name,
				formatBytes(usage), &asked, t.resource)
		}
	}
	return message
}

// exceededStorageLimit returns the message for a pod that has written more than one of its limits allows, or "".
func (m *evictionManager) exceededStorageLimit(pod *corev1.Pod) string {
	const name = corev1.ResourceEphemeralStorage
	for i := range pod.Spec.Volumes {
		v := &pod.Spec.Volumes[i]
		if v.EmptyDir == nil {
			continue
		}
		used := m.kubelet.machine.Disk().LargeFileBytes(volumeDir(pod, v))
		if used > 0 && v.EmptyDir.Medium == corev1.StorageMediumMemory {
			m.kubelet.process.ReportUnmodeled("files in an emptyDir with medium Memory take disk space instead of memory",
				"they count towards the memory of a real container and node, so the container could be OOMKilled")
		}
		if limit := v.EmptyDir.SizeLimit; limit != nil && limit.Sign() > 0 && used > limit.Value() {
			return fmt.Sprintf("Usage of EmptyDir volume %q exceeds the limit %q. ", v.Name, limit.String())
		}
	}
	var total resource.Quantity
	for i := range pod.Spec.Containers {
		total.Add(pod.Spec.Containers[i].Resources.Limits[name])
	}
	if total.Sign() > 0 && m.podUsage(pod, name) > total.Value() {
		return fmt.Sprintf("Pod ephemeral local storage usage exceeds the total limit of containers %s. ", &total)
	}
	for i := range pod.Spec.Containers {
		c := &pod.Spec.Containers[i]
		if limit := c.Resources.Limits[name]; limit.Sign() > 0 && m.containerUsage(pod, c.Name, name) > limit.Value() {
			return fmt.Sprintf("Container %s exceeded its local ephemeral storage limit %q. ", c.Name, limit.String())
		}
	}
	return ""
}

// removeEphemeralFiles frees the space that an evicted pod's containers and emptyDir volumes take.
func (m *evictionManager) removeEphemeralFiles(pod *corev1.Pod) {
	for _, c := range m.kubelet.runtime.PodContainers(pod.UID) {
		c.RemoveWritableLayer()
	}
	for i := range pod.Spec.Volumes {
		if v := &pod.Spec.Volumes[i]; v.EmptyDir != nil {
			m.kubelet.machine.Disk().Remove(volumeDir(pod, v))
		}
	}
}

// podQOSClass returns the class that the API server has given a pod, or else computes it.
func podQOSClass(pod *corev1.Pod) corev1.PodQOSClass {
	if pod.Status.QOSClass != "" {
		return pod.Status.QOSClass
	}
	return api.QOSOf(pod)
}

// oomScoreAdj returns a container's oom_score_adj (GetContainerOOMScoreAdjust).
func (kl *Kubelet) oomScoreAdj(pod *corev1.Pod, c *corev1.Container) int {
	const guaranteed, bestEffort = -997, 1000
	switch class := podQOSClass(pod); {
	case class == corev1.PodQOSGuaranteed, isCritical(pod) && pod.Spec.PriorityClassName == "system-node-critical":
		return guaranteed
	case class == corev1.PodQOSBestEffort:
		return bestEffort
	}
	request := c.Resources.Requests[corev1.ResourceMemory]
	capacity := kl.machine.MemoryCapacity()
	share := int(1000 * min(request.Value(), capacity) / capacity)
	return min(max(1000-share, 1000+guaranteed), bestEffort-1)
}

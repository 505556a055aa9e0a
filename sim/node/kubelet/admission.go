package kubelet

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim/api"
)

// Models the kubelet's pod admission (pkg/kubelet/lifecycle/predicate.go, v1.36): node pressure, operating system,
// resources, node affinity, host ports and NoExecute taints. Leaves out: the topology and device managers, and sysctls.

// rejection is the reason and message with which admission rejects a pod.
type refusal struct{ reason, message string }

// admit decides whether to admit a pod that is new to this kubelet. If rejected is nil, the pod may run once the
// returned shortages have been resolved by preemption.
func (kl *Kubelet) admit(pod *corev1.Pod) (refused *refusal, lacks []shortage) {
	if kl.shutdown.active && kl.options.Release.Minor < 22 {
		return &refusal{"Shutdown", "Node is in progress of shutting down, not admitting any new pods"}, nil
	}
	if kl.shutdown.active {
		return &refusal{"NodeShutdown", "Pod was rejected as the node is shutting down."}, nil
	}
	if !isCritical(pod) && kl.eviction.diskPressure() {
		return &refusal{evictedReason, "The node had condition: [DiskPressure]. "}, nil
	}
	if os := pod.Labels[corev1.LabelOSStable]; os != "" && os != string(kl.os()) && kl.options.Release.Minor >= 23 {
		return &refusal{"PodOSSelectorNodeLabelDoesNotMatch",
			"Failed to admit pod as the `kubernetes.io/os` label doesn't match node label"}, nil
	}
	if pod.Spec.OS != nil && pod.Spec.OS.Name != kl.os() {
		return &refusal{"PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS"}, nil
	}
	node := kl.node.cached()
	if node == nil {
		node = kl.node.initialNode()
	}
	others := activePods{kl: kl, but: pod}
	lacks = kl.lacks(pod, &others, node)
	if len(lacks) > 0 && !isCritical(pod) {
		return lacks[0].refusal(), nil
	}
	return kl.misplaced(pod, &others, node), lacks
}

// os returns the machine's operating system, as compared against a pod's OS requirements.
func (kl *Kubelet) os() corev1.OSName { return cmp.Or(kl.options.OS, corev1.Linux) }

// predicateFailed builds the rejection for a failed predicate. Up to v1.30 it omits the description, and up to v1.17 it
// uses the old scheduler predicate name (pkg/kubelet/lifecycle/predicate.go).
func (kl *Kubelet) predicateFailed(name, old, description string) *refusal {
	minor := kl.options.Release.Minor
	if minor <= 17 {
		name = old
	}
	message := "Predicate " + name + " failed"
	if minor >= 31 {
		message += ": " + description
	}
	return &refusal{name, message}
}

// checkPlacement checks a pod's node affinity, host ports and tolerations. It returns nil if the pod may run on the
// node, given enough resources.
func (kl *Kubelet) misplaced(pod *corev1.Pod, others *activePods, node *corev1.Node) *refusal {
	if !api.MatchesNode(&pod.Spec, node) {
		return kl.predicateFailed("NodeAffinity", "MatchNodeSelector", "node(s) didn't match Pod's node affinity/selector")
	}
	if portConflict(pod, others) {
		return kl.predicateFailed("NodePorts", "PodFitsHostPorts",
			"node(s) didn't have free ports for the requested pod ports")
	}
	if isStatic(pod) || kl.options.Release.Minor < 24 {
		return nil // taints are not checked
	}
	for i := range node.Spec.Taints {
		taint := &node.Spec.Taints[i]
		if taint.Effect == corev1.TaintEffectNoExecute && api.Tolerating(pod.Spec.Tolerations, taint) == nil {
			return kl.predicateFailed("TaintToleration", "", "node(s) had taints that the pod didn't tolerate")
		}
	}
	return nil
}

// activePods lazily lists the pods that use the node's resources (GetActivePods), excluding terminated pods and the pod
// being admitted.
type activePods struct {
	kl     *Kubelet
	but    *corev1.Pod
	listed bool
	pods   []*corev1.Pod
}

func (a *activePods) list() []*corev1.Pod {
	if a.listed {
		return a.pods
	}
	a.listed = true
	for _, known := range a.kl.known.order {
		pod := known.pod
		if pod.UID == a.but.UID || terminalPhase(pod.Status.Phase) {
			continue
		}
		if w := a.kl.workers.get(pod.UID); w == nil || w.terminated {
			continue
		}
		if s := a.kl.status.get(pod.UID); s != nil && terminalPhase(s.Phase) {
			continue
		}
		a.pods = append(a.pods, pod)
	}
	return a.pods
}

// findShortages returns the resources of which the pod requests more than is free (the scheduler's NodeResourcesFit
// plugin, with the kubelet's wording). Extended resources that the node lacks entirely are ignored
// (removeMissingExtendedResources).
func (kl *Kubelet) lacks(pod *corev1.Pod, others *activePods, node *corev1.Node) (list []shortage) {
	capacity := node.Status.Allocatable
	if capacity == nil {
		capacity = kl.node.capacity
	}
	limit := capacity.Pods().Value()
	if int64(len(kl.known.order)) >= limit && int64(len(others.list())+1) > limit { // the pod being admitted may already be among the known pods
		list = append(list, shortage{corev1.ResourcePods, 1, int64(len(others.list())), limit})
	}
	for _, name := range requested(pod) {
		limit, known := capacity[name]
		wanted, used := amount(pod, name), int64(0)
		if wanted == 0 || !known && strings.Contains(string(name), "/") {
			continue
		}
		for _, other := range others.list() {
			used += amount(other, name)
		}
		has := limit.Value()
		if name == corev1.ResourceCPU {
			has = limit.MilliValue()
		}
		if used+wanted > has {
			list = append(list, shortage{name, wanted, used, has})
		}
	}
	return list
}

// requestedResources returns the resource names to check for a pod: the standard ones first, then the others sorted by
// name.
func requested(pod *corev1.Pod) []corev1.ResourceName {
	common := []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage}
	names := common
	for _, list := range [][]corev1.Container{pod.Spec.Containers, pod.Spec.InitContainers} {
		for i := range list {
			for name := range list[i].Resources.Requests { // any order: the names are sorted below
				if !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
		}
	}
	slices.Sort(names[len(common):])
	return names
}

// podRequest returns a pod's effective request for a resource: the sum over its containers and sidecars, or its largest
// init container if that is more, plus the overhead.
func request(pod *corev1.Pod, name corev1.ResourceName) resource.Quantity {
	var sum resource.Quantity
	for i := range pod.Spec.Containers {
		sum.Add(pod.Spec.Containers[i].Resources.Requests[name])
	}
	var largest, sidecars resource.Quantity
	for i := range pod.Spec.InitContainers {
		c := &pod.Spec.InitContainers[i]
		asked := c.Resources.Requests[name]
		if isSidecar(c) {
			sum.Add(asked)
			sidecars.Add(asked)
			continue
		}
		asked = asked.DeepCopy()
		asked.Add(sidecars)
		if asked.Cmp(largest) > 0 {
			largest = asked
		}
	}
	if largest.Cmp(sum) > 0 {
		sum = largest
	}
	sum.Add(pod.Spec.Overhead[name])
	return sum
}

func portConflict(pod *corev1.Pod, others *activePods) bool {
	for _, wanted := range hostPorts(pod) {
		for _, other := range others.list() {
			for _, used := range hostPorts(other) {
				if used == wanted {
					return true
				}
			}
		}
	}
	return false
}

func hostPorts(pod *corev1.Pod) []string {
	var list []string
	for i := range pod.Spec.Containers {
		for _, port := range pod.Spec.Containers[i].Ports {
			if port.HostPort > 0 {
				protocol := port.Protocol
				if protocol == "" {
					protocol = corev1.ProtocolTCP
				}
				list = append(list, string(protocol)+"/"+strconv.Itoa(int(port.HostPort)))
			}
		}
	}
	return list
}

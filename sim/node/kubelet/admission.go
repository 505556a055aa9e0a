package kubelet

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim/api"
	"ksim/sim/controlplane/scheduler/framework"
)

// Models the kubelet's pod admission (pkg/kubelet/lifecycle/predicate.go, v1.36): node pressure, operating system,
// resources, node affinity, host ports and NoExecute taints. Leaves out: the topology and device managers, sysctls, that
// a restarted kubelet may also reject terminating pods, and that releases before v1.34 ignore the host ports of sidecars.

// admissionRejection is the reason and message with which admission rejects a pod.
type admissionRejection struct{ reason, message string }

// admit decides whether to admit a pod that is new to this kubelet. If rejected is nil, the pod may run once the
// returned shortages have been resolved by preemption.
func (kl *Kubelet) admit(pod *corev1.Pod) (rejected *admissionRejection, shortages []resourceShortage) {
	if kl.shutdown.active && kl.options.Release.LegacyShutdownReason {
		return &admissionRejection{"Shutdown", "Node is in progress of shutting down, not admitting any new pods"}, nil
	}
	if kl.shutdown.active {
		return &admissionRejection{"NodeShutdown", "Pod was rejected as the node is shutting down."}, nil
	}
	if rejected := kl.evictionManager.admit(pod); rejected != nil {
		return rejected, nil
	}
	if os := pod.Labels[corev1.LabelOSStable]; os != "" && os != string(kl.operatingSystem()) &&
		kl.options.Release.AdmissionChecksOSLabel {
		return &admissionRejection{"PodOSSelectorNodeLabelDoesNotMatch",
			"Failed to admit pod as the `kubernetes.io/os` label doesn't match node label"}, nil
	}
	if pod.Spec.OS != nil && pod.Spec.OS.Name != kl.operatingSystem() {
		return &admissionRejection{"PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS"}, nil
	}
	node := kl.nodeStatus.nodeFromCache()
	if node == nil {
		node = kl.nodeStatus.initialNode()
	}
	others := activePods{kubelet: kl, excludedPod: pod}
	shortages = kl.findResourceShortages(pod, &others, node)
	if len(shortages) > 0 && !isCritical(pod) {
		return shortages[0].rejection(), nil
	}
	return kl.checkSchedulingConstraints(pod, &others, node), shortages
}

// operatingSystem returns the machine's operating system, as compared against a pod's OS requirements.
func (kl *Kubelet) operatingSystem() corev1.OSName { return cmp.Or(kl.options.OS, corev1.Linux) }

// predicateRejection builds the rejection for a failed predicate. Up to v1.30 it omits the description, and up to v1.17 it
// uses the old scheduler predicate name (pkg/kubelet/lifecycle/predicate.go).
func (kl *Kubelet) predicateRejection(name, old, description string) *admissionRejection {
	if kl.options.Release.LegacyPredicateNames {
		name = old
	}
	message := "Predicate " + name + " failed"
	if kl.options.Release.DescribesFailedPredicate {
		message += ": " + description
	}
	return &admissionRejection{name, message}
}

// checkSchedulingConstraints checks a pod's node affinity, host ports and tolerations. It returns nil if the pod may run on the
// node, given enough resources.
func (kl *Kubelet) checkSchedulingConstraints(pod *corev1.Pod, others *activePods, node *corev1.Node) *admissionRejection {
	if !api.MatchesNode(&pod.Spec, node) {
		return kl.predicateRejection("NodeAffinity", "MatchNodeSelector", "node(s) didn't match Pod's node affinity/selector")
	}
	if hasPortConflict(pod, others) {
		return kl.predicateRejection("NodePorts", "PodFitsHostPorts",
			"node(s) didn't have free ports for the requested pod ports")
	}
	if isStaticPod(pod) || !kl.options.Release.AdmissionChecksTaints {
		return nil // taints are not checked
	}
	for i := range node.Spec.Taints {
		taint := &node.Spec.Taints[i]
		if taint.Effect == corev1.TaintEffectNoExecute && api.FindToleration(pod.Spec.Tolerations, taint) == nil {
			return kl.predicateRejection("TaintToleration", "", "node(s) had taints that the pod didn't tolerate")
		}
	}
	return nil
}

// activePods lazily lists the pods that use the node's resources (GetActivePods), excluding terminated pods and the pod
// being admitted.
type activePods struct {
	kubelet     *Kubelet
	excludedPod *corev1.Pod
	podsCached  bool
	pods        []*corev1.Pod
}

func (a *activePods) list() []*corev1.Pod {
	if a.podsCached {
		return a.pods
	}
	a.podsCached = true
	for _, known := range a.kubelet.podManager.podsInArrivalOrder {
		pod := known.pod
		if pod.UID == a.excludedPod.UID || isTerminalPhase(pod.Status.Phase) {
			continue
		}
		if w := a.kubelet.workers.get(pod.UID); w == nil || w.terminated {
			continue
		}
		if s := a.kubelet.statusManager.get(pod.UID); s != nil && isTerminalPhase(s.Phase) {
			continue
		}
		a.pods = append(a.pods, pod)
	}
	return a.pods
}

// findResourceShortages returns the resources of which the pod requests more than is free (the scheduler's NodeResourcesFit
// plugin, with the kubelet's wording). Extended resources that the node lacks entirely are ignored
// (removeMissingExtendedResources).
func (kl *Kubelet) findResourceShortages(pod *corev1.Pod, others *activePods, node *corev1.Node) (list []resourceShortage) {
	capacity := node.Status.Allocatable
	if capacity == nil {
		capacity = kl.nodeStatus.capacity
	}
	limit := capacity.Pods().Value()
	// the pod being admitted may already be among the known pods
	if int64(len(kl.podManager.podsInArrivalOrder)) >= limit && int64(len(others.list())+1) > limit {
		list = append(list, resourceShortage{corev1.ResourcePods, 1, int64(len(others.list())), limit})
	}
	for _, name := range requestedResources(pod) {
		limit, known := capacity[name]
		wanted, used := requestedAmount(pod, name), int64(0)
		if wanted == 0 || !known && strings.Contains(string(name), "/") {
			continue
		}
		for _, other := range others.list() {
			used += requestedAmount(other, name)
		}
		has := limit.Value()
		if name == corev1.ResourceCPU {
			has = limit.MilliValue()
		}
		if used+wanted > has {
			list = append(list, resourceShortage{name, wanted, used, has})
		}
	}
	return list
}

// requestedResources returns the resource names to check for a pod: the standard ones first, then the others sorted by
// name.
func requestedResources(pod *corev1.Pod) []corev1.ResourceName {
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

// podResourceRequest returns a pod's effective request for a resource: the sum over its containers and sidecars, or its largest
// init container if that is more, plus the overhead. A pod-level request replaces those of the containers.
func podResourceRequest(pod *corev1.Pod, name corev1.ResourceName) resource.Quantity {
	var sum resource.Quantity
	for i := range pod.Spec.Containers {
		sum.Add(pod.Spec.Containers[i].Resources.Requests[name])
	}
	var largest, sidecars resource.Quantity
	for i := range pod.Spec.InitContainers {
		c := &pod.Spec.InitContainers[i]
		asked := c.Resources.Requests[name]
		if api.IsSidecar(c) {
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
	if pod.Spec.Resources != nil {
		if podLevel, isSet := pod.Spec.Resources.Requests[name]; isSet {
			sum = podLevel.DeepCopy()
		}
	}
	sum.Add(pod.Spec.Overhead[name])
	return sum
}

// hasPortConflict applies the scheduler's rule for host ports, as upstream does.
func hasPortConflict(pod *corev1.Pod, others *activePods) bool {
	wanted := framework.HostPortsOf(pod)
	return len(wanted) > 0 && slices.ContainsFunc(others.list(), func(other *corev1.Pod) bool {
		return framework.PortsConflict(wanted, framework.HostPortsOf(other))
	})
}

package kubelet

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
)

// Models the kubelet's preemption for critical pods (pkg/kubelet/preemption/preemption.go, v1.36): a critical pod that
// lacks only resources is admitted once other pods have been killed. Leaves out: blocking the admission of all other
// pods in the meantime.

// resourceShortage describes a resource of which the node has too little for a pod (InsufficientResourceError).
type resourceShortage struct {
	name                      corev1.ResourceName
	requested, used, capacity int64
}

func (s *resourceShortage) rejection() *admissionRejection {
	return &admissionRejection{"OutOf" + string(s.name), fmt.Sprintf(
		"Node didn't have enough resource: %s, requested: %d, used: %d, capacity: %d",
		s.name, s.requested, s.used, s.capacity)}
}

// preemptAndAdmit kills other pods to free resources for a critical pod, and then admits it.
func (kl *Kubelet) preemptAndAdmit(pod *corev1.Pod, shortages []resourceShortage) {
	victims, missing := kl.selectVictims(pod, shortages)
	if missing != "" {
		kl.rejectPod(pod, &admissionRejection{"UnexpectedAdmissionError", "Unexpected error while attempting to recover from admission " +
			"failure: preemption: error finding a set of pods to preempt: no set of running pods found to reclaim resources: " +
			missing})
		return
	}
	kl.scope.Go("preemption", func(p *sim.Proc) {
		const message = "Preempted in order to admit critical pod"
		for _, w := range victims {
			kl.recordPodEvent(w.pod, corev1.EventTypeWarning, "Preempting", message, sim.Event{Level: traceLevelFor(w.pod)})
			kl.killPodNow(p, w, nil, kl.disruptionStatusOverride("Preempting", message,
				"Pod was preempted by Kubelet to accommodate a critical pod."))
		}
		if kl.podManager.get(pod.UID) != nil {
			kl.dispatchAdmittedPod(pod)
		}
	})
}

// selectVictims chooses as few pods as possible to preempt, preferring BestEffort over Burstable over Guaranteed pods.
// If even all candidates would not free enough, missing describes the remaining shortage.
func (kl *Kubelet) selectVictims(pod *corev1.Pod, shortages []resourceShortage) (victims []*podWorker, missing string) {
	needs := make([]admissionRequirement, len(shortages))
	for i, s := range shortages {
		needs[i] = admissionRequirement{s.name, s.requested - (s.capacity - s.used)}
	}
	classes := map[corev1.PodQOSClass][]*podWorker{}
	var all []*podWorker
	for _, known := range kl.podManager.podsInArrivalOrder {
		w := kl.workers.get(known.pod.UID)
		if w == nil || w.terminated || !preemptable(pod, known.pod) {
			continue
		}
		all = append(all, w)
		class := podQOSClass(known.pod)
		classes[class] = append(classes[class], w)
	}
	if left := requirementsAfterPreempting(needs, all); len(left) > 0 {
		missing = "["
		for _, n := range left {
			missing += fmt.Sprintf("(res: %s, q: %d), ", n.name, n.quantity)
		}
		return nil, missing + "]"
	}
	bestEffort := classes[corev1.PodQOSBestEffort]
	burstable := classes[corev1.PodQOSBurstable]
	guaranteed := classes[corev1.PodQOSGuaranteed]
	guaranteed = selectVictimsByDistance(guaranteed, requirementsAfterPreempting(requirementsAfterPreempting(needs, bestEffort), burstable))
	burstable = selectVictimsByDistance(burstable, requirementsAfterPreempting(requirementsAfterPreempting(needs, bestEffort), guaranteed))
	bestEffort = selectVictimsByDistance(bestEffort, requirementsAfterPreempting(requirementsAfterPreempting(needs, burstable), guaranteed))
	return slices.Concat(bestEffort, burstable, guaranteed), ""
}

// preemptable reports whether pod may be preempted in favor of preemptor (kubetypes.Preemptable).
func preemptable(preemptor, pod *corev1.Pod) bool {
	if isCritical(preemptor) && !isCritical(pod) {
		return true
	}
	return preemptor.Spec.Priority != nil && pod.Spec.Priority != nil && *preemptor.Spec.Priority > *pod.Spec.Priority
}

// admissionRequirement is the amount of a resource that must be freed, like the upstream type of the same name.
type admissionRequirement struct {
	name     corev1.ResourceName
	quantity int64
}

// requirementsAfterPreempting returns the requirements that remain after the given pods are removed.
func requirementsAfterPreempting(needs []admissionRequirement, pods []*podWorker) (left []admissionRequirement) {
	for _, n := range needs {
		for _, w := range pods {
			n.quantity -= requestedAmount(w.pod, n.name)
		}
		if n.quantity > 0 {
			left = append(left, n)
		}
	}
	return left
}

// selectVictimsByDistance picks pods until all requirements are met. Each step takes the pod that leaves the least to free,
// and the smaller pod in a tie (getPodsToPreemptByDistance).
func selectVictimsByDistance(pods []*podWorker, needs []admissionRequirement) (chosen []*podWorker) {
	pods = slices.Clone(pods)
	for len(needs) > 0 && len(pods) > 0 {
		best := 0
		for i := range pods {
			a, b := preemptionDistance(pods[i].pod, needs), preemptionDistance(pods[best].pod, needs)
			if a < b || a == b && hasSmallerResourceRequest(pods[i].pod, pods[best].pod) {
				best = i
			}
		}
		needs = requirementsAfterPreempting(needs, pods[best:best+1])
		chosen = append(chosen, pods[best])
		pods = slices.Delete(pods, best, best+1)
	}
	return chosen
}

// preemptionDistance returns the sum of the squared fractions of each requirement that would remain after removing pod. The
// fractions are in millionths.
func preemptionDistance(pod *corev1.Pod, needs []admissionRequirement) (sum int64) {
	for _, n := range needs {
		if left := n.quantity - requestedAmount(pod, n.name); left > 0 {
			part := left / max(n.quantity/1_000_000, 1)
			if n.quantity < 1_000_000 {
				part = left * 1_000_000 / n.quantity
			}
			sum += part * part
		}
	}
	return sum
}

func hasSmallerResourceRequest(a, b *corev1.Pod) bool {
	for _, name := range []corev1.ResourceName{corev1.ResourceMemory, corev1.ResourceCPU} {
		if x, y := requestedAmount(a, name), requestedAmount(b, name); x != y {
			return x < y
		}
	}
	return true
}

// requestedAmount returns a pod's request for a resource as an integer. CPU is in millicores, and each pod counts as 1
// toward the pods resource.
func requestedAmount(pod *corev1.Pod, name corev1.ResourceName) int64 {
	if name == corev1.ResourcePods {
		return 1
	}
	asked := podResourceRequest(pod, name)
	if name == corev1.ResourceCPU {
		return asked.MilliValue()
	}
	return asked.Value()
}

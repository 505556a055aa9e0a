package kubelet

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
)

// Models how the kubelet makes room for a critical pod (pkg/kubelet/preemption/preemption.go, v1.36): one that lacks
// nothing but resources is let in once others have ended. Leaves out: that all other pods wait for that.

// shortage is what a node lacks for a pod (InsufficientResourceError).
type shortage struct {
	name                      corev1.ResourceName
	requested, used, capacity int64
}

func (s *shortage) refusal() *refusal {
	return &refusal{"OutOf" + string(s.name), fmt.Sprintf(
		"Node didn't have enough resource: %s, requested: %d, used: %d, capacity: %d",
		s.name, s.requested, s.used, s.capacity)}
}

// makeRoom ends other pods for a critical one, then lets it in.
func (kl *Kubelet) makeRoom(pod *corev1.Pod, lacks []shortage) {
	victims, missing := kl.preempted(pod, lacks)
	if missing != "" {
		kl.reject(pod, &refusal{"UnexpectedAdmissionError", "Unexpected error while attempting to recover from admission " +
			"failure: preemption: error finding a set of pods to preempt: no set of running pods found to reclaim resources: " +
			missing})
		return
	}
	kl.scope.Go("preemption", func(p *sim.Proc) {
		const message = "Preempted in order to admit critical pod"
		for _, w := range victims {
			kl.record(w.pod, corev1.EventTypeWarning, "Preempting", message, sim.Event{Level: storyFor(w.pod)})
			kl.killNow(p, w, nil, kl.disrupted("Preempting", message,
				"Pod was preempted by Kubelet to accommodate a critical pod."))
		}
		if kl.known.get(pod.UID) != nil {
			kl.admitted(pod)
		}
	})
}

// preempted chooses whom to end: as few as possible, BestEffort pods before Burstable before Guaranteed ones; missing
// words what even all of them would not free.
func (kl *Kubelet) preempted(pod *corev1.Pod, lacks []shortage) (victims []*podWorker, missing string) {
	needs := make([]need, len(lacks))
	for i, s := range lacks {
		needs[i] = need{s.name, s.requested - (s.capacity - s.used)}
	}
	classes := map[corev1.PodQOSClass][]*podWorker{}
	var all []*podWorker
	for _, known := range kl.known.order {
		w := kl.workers.get(known.pod.UID)
		if w == nil || w.terminated || !preemptable(pod, known.pod) {
			continue
		}
		all = append(all, w)
		classes[qosOf(known.pod)] = append(classes[qosOf(known.pod)], w)
	}
	if left := subtract(needs, all); len(left) > 0 {
		missing = "["
		for _, n := range left {
			missing += fmt.Sprintf("(res: %s, q: %d), ", n.name, n.quantity)
		}
		return nil, missing + "]"
	}
	cheap := classes[corev1.PodQOSBestEffort]
	middle := classes[corev1.PodQOSBurstable]
	dear := classes[corev1.PodQOSGuaranteed]
	dear = closest(dear, subtract(subtract(needs, cheap), middle))
	middle = closest(middle, subtract(subtract(needs, cheap), dear))
	cheap = closest(cheap, subtract(subtract(needs, middle), dear))
	return slices.Concat(cheap, middle, dear), ""
}

// preemptable reports whether a pod may be ended for another (kubetypes.Preemptable).
func preemptable(by, pod *corev1.Pod) bool {
	if isCritical(by) && !isCritical(pod) {
		return true
	}
	return by.Spec.Priority != nil && pod.Spec.Priority != nil && *by.Spec.Priority > *pod.Spec.Priority
}

// need is how much of a resource has to be freed (admissionRequirement).
type need struct {
	name     corev1.ResourceName
	quantity int64
}

// subtract returns what is still needed once those pods are gone.
func subtract(needs []need, pods []*podWorker) (left []need) {
	for _, n := range needs {
		for _, w := range pods {
			n.quantity -= amount(w.pod, n.name)
		}
		if n.quantity > 0 {
			left = append(left, n)
		}
	}
	return left
}

// closest takes pods until nothing is needed, each time the one that leaves the least, of equals the smaller one
// (getPodsToPreemptByDistance).
func closest(pods []*podWorker, needs []need) (chosen []*podWorker) {
	pods = slices.Clone(pods)
	for len(needs) > 0 && len(pods) > 0 {
		best := 0
		for i := range pods {
			a, b := distance(pods[i].pod, needs), distance(pods[best].pod, needs)
			if a < b || a == b && smaller(pods[i].pod, pods[best].pod) {
				best = i
			}
		}
		needs = subtract(needs, pods[best:best+1])
		chosen = append(chosen, pods[best])
		pods = slices.Delete(pods, best, best+1)
	}
	return chosen
}

// distance is the sum of the squares of the parts that would still be needed, in millionths squared.
func distance(pod *corev1.Pod, needs []need) (sum int64) {
	for _, n := range needs {
		if left := n.quantity - amount(pod, n.name); left > 0 {
			part := left / max(n.quantity/1_000_000, 1)
			if n.quantity < 1_000_000 {
				part = left * 1_000_000 / n.quantity
			}
			sum += part * part
		}
	}
	return sum
}

func smaller(a, b *corev1.Pod) bool {
	for _, name := range []corev1.ResourceName{corev1.ResourceMemory, corev1.ResourceCPU} {
		if x, y := amount(a, name), amount(b, name); x != y {
			return x < y
		}
	}
	return true
}

// amount is what a pod asks for of a resource, CPU in thousandths; each pod is one of pods.
func amount(pod *corev1.Pod, name corev1.ResourceName) int64 {
	if name == corev1.ResourcePods {
		return 1
	}
	asked := request(pod, name)
	if name == corev1.ResourceCPU {
		return asked.MilliValue()
	}
	return asked.Value()
}

package controllers

import (
	"math/bits"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// podDeletionOrder sorts pods by preference for deletion during a scale-down (pkg/controller ActivePodsWithRanks).
type podDeletionOrder struct {
	now                time.Time
	relatedPodsPerNode map[string]int         // number of related pods on each node
	useLogarithmicAge  bool                   // compare ages on a base-2 logarithmic scale
	useDeletionCost    bool                   // honor the pod-deletion-cost annotation
	shouldDeleteLast   func(*corev1.Pod) bool // selects pods to delete last, overriding age and restarts; may be nil
}

// compare returns a negative number if a should be deleted before b.
func (o *podDeletionOrder) compare(a, b *corev1.Pod) int {
	if (a.Spec.NodeName == "") != (b.Spec.NodeName == "") {
		return lessToCmp(a.Spec.NodeName == "")
	}
	if x, y := phaseOrdinal(a), phaseOrdinal(b); x != y {
		return x - y
	}
	readyA, readyB := isPodReady(a), isPodReady(b)
	if readyA != readyB {
		return lessToCmp(!readyA)
	}
	if o.useDeletionCost {
		if x, y := deletionCost(a), deletionCost(b); x != y {
			return lessToCmp(x < y)
		}
	}
	if x, y := o.relatedPodsPerNode[a.Spec.NodeName], o.relatedPodsPerNode[b.Spec.NodeName]; x != y {
		return y - x
	}
	if o.shouldDeleteLast != nil && o.shouldDeleteLast(a) != o.shouldDeleteLast(b) {
		return lessToCmp(o.shouldDeleteLast(b))
	}
	if readyA && readyB {
		x, y := podCondition(a, corev1.PodReady).LastTransitionTime, podCondition(b, corev1.PodReady).LastTransitionTime
		if !x.Equal(&y) {
			return o.compareAge(x.Time, y.Time, a, b)
		}
	}
	if x, y := maxContainerRestarts(a), maxContainerRestarts(b); x != y {
		return int(y - x)
	}
	if !a.CreationTimestamp.Equal(&b.CreationTimestamp) {
		return o.compareAge(a.CreationTimestamp.Time, b.CreationTimestamp.Time, a, b)
	}
	return 0
}

// compareAge orders the pod with the later timestamp first. In logarithmic mode, ages within the same power of two are
// equal and the UID breaks the tie.
func (o *podDeletionOrder) compareAge(x, y time.Time, a, b *corev1.Pod) int {
	if !o.useLogarithmicAge || x.IsZero() || y.IsZero() {
		if x.IsZero() || y.IsZero() {
			return lessToCmp(x.IsZero())
		}
		return lessToCmp(x.After(y))
	}
	if diff := log2(o.now.Sub(x)) - log2(o.now.Sub(y)); diff != 0 {
		return diff
	}
	return lessToCmp(a.UID < b.UID)
}

// log2 returns the integer base-2 logarithm of age, or -1 if age is not positive.
func log2(age time.Duration) int {
	if age <= 0 {
		return -1
	}
	return bits.Len64(uint64(age)) - 1
}

// lessToCmp converts a less-than result to a comparison result: -1 if first is true, otherwise 1.
func lessToCmp(first bool) int {
	if first {
		return -1
	}
	return 1
}

func phaseOrdinal(pod *corev1.Pod) int {
	switch pod.Status.Phase {
	case corev1.PodPending:
		return 0
	case corev1.PodUnknown:
		return 1
	case corev1.PodRunning:
		return 2
	}
	return 0
}

func deletionCost(pod *corev1.Pod) int32 {
	cost, err := strconv.ParseInt(pod.Annotations[corev1.PodDeletionCost], 10, 32)
	if err != nil {
		return 0
	}
	return int32(cost)
}

func maxContainerRestarts(pod *corev1.Pod) (restarts int32) {
	for i := range pod.Status.ContainerStatuses {
		restarts = max(restarts, pod.Status.ContainerStatuses[i].RestartCount)
	}
	return restarts
}

package controllers

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models how controllers query pods (pkg/api/v1/pod/util.go, pkg/controller/controller_utils.go, v1.36).

// controllerOf returns the controller owner reference of obj without copying it, or nil if there is none.
func controllerOf(obj api.Object) *metav1.OwnerReference {
	return metav1.GetControllerOfNoCopy(obj)
}

func controllerUID(obj api.Object) string {
	if ref := controllerOf(obj); ref != nil {
		return string(ref.UID)
	}
	return ""
}

// ownerOf returns the cached controller of obj if it has the given kind. It returns nil if there is none or its UID
// does not match.
func ownerOf[T api.Object](owners *controlplane.Informer[T], kind string, obj api.Object) (none T) {
	ref := controllerOf(obj)
	if ref == nil || ref.Kind != kind {
		return none
	}
	if owner, ok := owners.GetByName(obj.GetNamespace(), ref.Name); ok && owner.GetUID() == ref.UID {
		return owner
	}
	return none
}

// ownerOrOrphanIndexKey is an index function. It returns the UID of obj's controller, or orphanIndexKey(namespace) if obj has none.
func ownerOrOrphanIndexKey[T api.Object](obj T) string {
	if ref := controllerOf(obj); ref != nil {
		return string(ref.UID)
	}
	return orphanIndexKey(obj.GetNamespace())
}

// mayHaveBecomeAdoptable reports whether an orphaned pod may have become adoptable because it is new, its labels changed,
// or it lost its controller.
func mayHaveBecomeAdoptable(old, orphan *corev1.Pod) bool {
	return old == nil || controllerOf(old) != nil || !api.SameLabels(old.Labels, orphan.Labels)
}

// orphanIndexKey returns the index value under which ownerOrOrphanIndexKey files the objects of a namespace that have no controller.
func orphanIndexKey(namespace string) string { return "orphans/" + namespace }

// isPodActive reports whether a pod counts as a replica, meaning that it has not terminated and is not being deleted.
func isPodActive(pod *corev1.Pod) bool {
	return pod.Status.Phase != corev1.PodSucceeded && pod.Status.Phase != corev1.PodFailed && pod.DeletionTimestamp == nil
}

func isPodTerminal(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// podCondition returns the pod's condition of the given type, or nil.
func podCondition(pod *corev1.Pod, kind corev1.PodConditionType) *corev1.PodCondition {
	for i := range pod.Status.Conditions {
		if pod.Status.Conditions[i].Type == kind {
			return &pod.Status.Conditions[i]
		}
	}
	return nil
}

func isPodReady(pod *corev1.Pod) bool {
	c := podCondition(pod, corev1.PodReady)
	return c != nil && c.Status == corev1.ConditionTrue
}

// isPodAvailable reports whether the pod has been ready for minReadySeconds.
func isPodAvailable(pod *corev1.Pod, minReadySeconds int32, now metav1.Time) bool {
	c := podCondition(pod, corev1.PodReady)
	if c == nil || c.Status != corev1.ConditionTrue {
		return false
	}
	if minReadySeconds == 0 {
		return true
	}
	since := c.LastTransitionTime
	return !since.IsZero() && !since.Add(time.Duration(minReadySeconds)*time.Second).After(now.Time)
}

// availabilityCheckDelay returns how long to wait before resyncing a workload whose pods were not all available at checkedAt. If isExact is
// set, it is the time until the next pod becomes available (FindMinNextPodAvailabilityCheck in pkg/controller, v1.36). Older releases wait
// a full minReadySeconds, so they can be late by almost that long.
func (m *manager) availabilityCheckDelay(pods []*corev1.Pod, minReadySeconds int32, checkedAt metav1.Time, isExact bool) time.Duration {
	minReady := time.Duration(minReadySeconds) * time.Second
	if !isExact {
		return minReady
	}
	var delays []time.Duration
	for _, pod := range pods {
		if !isPodReady(pod) {
			continue
		}
		if due := podCondition(pod, corev1.PodReady).LastTransitionTime.Add(minReady); due.After(checkedAt.Time) {
			delays = append(delays, max(due.Sub(m.wallClockNow()), 0))
		}
	}
	if len(delays) == 0 {
		return minReady
	}
	return slices.Min(delays)
}

// setPodCondition sets a condition on pod and reports whether anything changed. pod must not be shared with an
// informer.
func setPodCondition(pod *corev1.Pod, condition corev1.PodCondition) bool {
	old := podCondition(pod, condition.Type)
	if old == nil {
		pod.Status.Conditions = append(pod.Status.Conditions, condition)
		return true
	}
	if old.Status == condition.Status {
		condition.LastTransitionTime = old.LastTransitionTime
	}
	if old.Status == condition.Status && old.Reason == condition.Reason && old.Message == condition.Message &&
		old.LastProbeTime.Equal(&condition.LastProbeTime) {
		return false
	}
	*old = condition
	return true
}

// copyWithMutableConditions returns a shallow copy of pod whose status conditions can be modified.
func copyWithMutableConditions(pod *corev1.Pod) *corev1.Pod {
	copied := *pod
	copied.Status.Conditions = slices.Clone(pod.Status.Conditions)
	return &copied
}

// ownerReference returns a controller reference to owner.
func ownerReference(owner api.Object) *metav1.OwnerReference {
	return metav1.NewControllerRef(owner, api.ResourceOf(owner).GVK)
}

package controllers

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// replicaSetPodCounts holds the pod counts reported in a ReplicaSet's status.
type replicaSetPodCounts struct{ active, fullyLabeled, ready, available, terminating int }

// incrementalPodCounter maintains a ReplicaSet's pod counts incrementally. Upstream recounts all pods whenever one changes, which is
// quadratic in the number of pods.
type incrementalPodCounter struct {
	replicaSetPodCounts
	replicaSet            *appsv1.ReplicaSet // the ReplicaSet whose selector and template were used for counting
	selectorMismatchCount int                // active pods that no longer match the selector and must be released

	previousPodLabels map[string]string // labels of the previous pod; pods from one template share them
	// whether previousPodLabels match the selector, and whether they include all template labels
	matchesSelector, hasTemplateLabels bool
}

// add adds a pod to the counts (sign +1) or subtracts it (sign -1).
func (c *incrementalPodCounter) add(pod *corev1.Pod, sign int) {
	if pod.Namespace != c.replicaSet.Namespace {
		return
	}
	if c.previousPodLabels == nil || !api.SameLabels(c.previousPodLabels, pod.Labels) {
		c.previousPodLabels, c.matchesSelector = pod.Labels, selectorMatchesLabels(c.replicaSet.Spec.Selector, pod.Labels)
		c.hasTemplateLabels = api.HasLabels(pod.Labels, c.replicaSet.Spec.Template.Labels)
	}
	switch active := isPodActive(pod); {
	case !active && c.matchesSelector && pod.DeletionTimestamp != nil && !isPodTerminal(pod):
		c.terminating += sign
	case active && !c.matchesSelector:
		c.selectorMismatchCount += sign
	case active:
		c.active += sign
		if c.hasTemplateLabels {
			c.fullyLabeled += sign
		}
		if isPodReady(pod) {
			c.ready += sign
		}
	}
}

// updatePodCounter updates the counter of the pod's ReplicaSet, if it has one yet.
func (rsc *replicaSetController) updatePodCounter(pod *corev1.Pod, sign int) {
	if ref := controllerOf(pod); ref != nil {
		if t := rsc.podCounters[ref.UID]; t != nil {
			t.add(pod, sign)
		}
	}
}

// cachedPodCount returns the cached pod counts of rs and whether they can be used as is. They can if no pod must be
// adopted or released and minReadySeconds is 0.
func (rsc *replicaSetController) cachedPodCount(rs *appsv1.ReplicaSet) (replicaSetPodCounts, bool) {
	t := rsc.podCounters[rs.UID]
	// After a restore of etcd, the same generation can have another template.
	if t == nil || t.replicaSet.Generation != rs.Generation ||
		!api.SameLabels(t.replicaSet.Spec.Template.Labels, rs.Spec.Template.Labels) {
		t = &incrementalPodCounter{replicaSet: rs}
		for _, pod := range rsc.podsByOwner.Get(string(rs.UID)) {
			t.add(pod, 1)
		}
		rsc.podCounters[rs.UID] = t
	}
	count := t.replicaSetPodCounts
	count.available = count.ready
	adoptable := rs.DeletionTimestamp == nil && slices.ContainsFunc(rsc.podsByOwner.Get(orphanIndexKey(rs.Namespace)),
		func(pod *corev1.Pod) bool {
			return isPodActive(pod) && selectorMatchesLabels(rs.Spec.Selector, pod.Labels)
		})
	foreign := t.selectorMismatchCount > 0 && rs.DeletionTimestamp == nil
	return count, rs.Spec.MinReadySeconds == 0 && !adoptable && !foreign
}

// countPods counts the active pods of a ReplicaSet, and its terminating pods among owned.
func countPods(rs *appsv1.ReplicaSet, active, owned []*corev1.Pod) replicaSetPodCounts {
	t := incrementalPodCounter{replicaSet: rs}
	for _, pod := range active {
		t.add(pod, 1)
	}
	for _, pod := range owned {
		if !isPodActive(pod) && controllerUID(pod) == string(rs.UID) {
			t.add(pod, 1)
		}
	}
	return t.replicaSetPodCounts
}

// countAvailable returns how many of pods have been ready for minReadySeconds.
func countAvailable(pods []*corev1.Pod, minReadySeconds int32, now metav1.Time) int {
	n := 0
	for _, pod := range pods {
		if isPodAvailable(pod, minReadySeconds, now) {
			n++
		}
	}
	return n
}

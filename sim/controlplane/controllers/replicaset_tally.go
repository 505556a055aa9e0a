package controllers

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// podCount holds the pod counts reported in a ReplicaSet's status.
type podCount struct{ active, fullyLabeled, ready, available, terminating int }

// podTally maintains a ReplicaSet's pod counts incrementally. Upstream recounts all pods whenever one changes, which is
// quadratic in the number of pods.
type podTally struct {
	podCount
	rs         *appsv1.ReplicaSet // the ReplicaSet whose selector and template were used for counting
	mismatched int                // active pods that no longer match the selector and must be released

	lastLabels                 map[string]string // labels of the previous pod; pods from one template share them
	matches, hasTemplateLabels bool              // whether those labels match the selector, and include all template labels
}

// add adds a pod to the tally (sign +1) or subtracts it (sign -1).
func (t *podTally) add(pod *corev1.Pod, sign int) {
	if pod.Namespace != t.rs.Namespace {
		return
	}
	if t.lastLabels == nil || !api.SameLabels(t.lastLabels, pod.Labels) {
		t.lastLabels, t.matches = pod.Labels, selects(t.rs.Spec.Selector, pod.Labels)
		t.hasTemplateLabels = api.HasLabels(pod.Labels, t.rs.Spec.Template.Labels)
	}
	switch active := isActive(pod); {
	case !active && t.matches && pod.DeletionTimestamp != nil && !isTerminal(pod):
		t.terminating += sign
	case active && !t.matches:
		t.mismatched += sign
	case active:
		t.active += sign
		if t.hasTemplateLabels {
			t.fullyLabeled += sign
		}
		if isPodReady(pod) {
			t.ready += sign
		}
	}
}

// tallyPod updates the tally of the pod's ReplicaSet, if it has one yet.
func (rsc *replicaSetController) tallyPod(pod *corev1.Pod, sign int) {
	if ref := controllerOf(pod); ref != nil {
		if t := rsc.tallies[ref.UID]; t != nil {
			t.add(pod, sign)
		}
	}
}

// talliedCount returns the tallied pod counts of rs and whether they can be used as is. They can if no pod must be
// adopted or released and minReadySeconds is 0.
func (rsc *replicaSetController) talliedCount(rs *appsv1.ReplicaSet) (podCount, bool) {
	t := rsc.tallies[rs.UID]
	if t == nil || t.rs.Generation != rs.Generation {
		t = &podTally{rs: rs}
		for _, pod := range rsc.podsByOwner.Get(string(rs.UID)) {
			t.add(pod, 1)
		}
		rsc.tallies[rs.UID] = t
	}
	count := t.podCount
	count.available = count.ready
	adoptable := rs.DeletionTimestamp == nil && slices.ContainsFunc(rsc.podsByOwner.Get(orphansOf(rs.Namespace)),
		func(pod *corev1.Pod) bool { return isActive(pod) && selects(rs.Spec.Selector, pod.Labels) })
	foreign := t.mismatched > 0 && rs.DeletionTimestamp == nil
	return count, rs.Spec.MinReadySeconds == 0 && !adoptable && !foreign
}

// countPods counts the active pods of a ReplicaSet, and its terminating pods among owned.
func countPods(rs *appsv1.ReplicaSet, active, owned []*corev1.Pod) podCount {
	t := podTally{rs: rs}
	for _, pod := range active {
		t.add(pod, 1)
	}
	for _, pod := range owned {
		if !isActive(pod) && controllerUID(pod) == string(rs.UID) {
			t.add(pod, 1)
		}
	}
	return t.podCount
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

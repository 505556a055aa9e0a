package whatif

import corev1 "k8s.io/api/core/v1"

// A workload that lacks pods in the dump may regain them even if nothing is lost: a starting pod becomes ready, or a pod on a node that
// was already lost is replaced. This file keeps such pods from counting as the recovery from a disruption.

// noteDeletedPod records that a replacement is due, if the pod has been missing since the start of the run.
func (t *Tracker) noteDeletedPod(pod *corev1.Pod) {
	if !t.isMissingSinceStart[pod.UID] {
		return
	}
	delete(t.isMissingSinceStart, pod.UID)
	if w := t.byController[t.controllerOf(pod)]; w != nil {
		w.awaitedReplacements++
	}
}

// noteRegainedPod raises the number of pods that a workload is expected to have, if the pod has just become ready for the first time and
// would have done so without the disruption. A new pod replaces no particular old one, so the first ones count as the regained ones.
func (t *Tracker) noteRegainedPod(pod *corev1.Pod) {
	w := t.workloadByServingPod[pod.UID]
	if w == nil || w.podsToRegain == 0 || t.hasServed[pod.UID] {
		return
	}
	t.hasServed[pod.UID] = true
	switch {
	case t.isMissingSinceStart[pod.UID]:
		delete(t.isMissingSinceStart, pod.UID)
	case t.podsAtStart[pod.UID] == nil && w.awaitedReplacements > 0:
		w.awaitedReplacements--
	default:
		return
	}
	w.podsToRegain--
	w.expectedPods++
	if w.worstState == "" { // The disruption has had no effect yet, so the workload's figures start from its new size.
		w.wantedAtStart++
		w.minReadyPods++
	}
}

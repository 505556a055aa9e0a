package whatif

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
)

// maxDrainExtension is how much longer a run continues if its drain keeps making progress. A heuristic: enough for a full node whose pods
// are replaced one after another, in a minute each.
const maxDrainExtension = 2 * time.Hour

// followDrain continues a run beyond the time for which it was observed, for as long as the drain makes progress. kubectl would keep
// waiting, so a drain that is merely slow must not count as blocked.
//
// Each evicted pod gets the observation time to stop, counted from its own eviction. Those that need longer are added to
// r.StillTerminating, so that the verdict on a pod does not depend on how long other pods keep the drain going. The entries in r.Workloads
// are updated for the workloads that are evicted late, and for those that these evictions harm.
func (t *Tracker) followDrain(r *DisruptionResult) error {
	observedUntil := t.now
	observedFor := observedUntil - scenario.DumpScenarioFaultTime
	if len(t.run.UnfinishedSteps()) == 0 {
		return nil
	}
	if t.run.Now() < observedUntil { // The simulation has stopped early, because nothing can change any more.
		r.StillTerminating = t.stillTerminating(r.DrainedNode)
		return nil
	}
	var evictedLate []string
	for _, pod := range t.podsAwaitingEviction(r.DrainedNode) {
		evictedLate = appendMissing(evictedLate, t.workloadOf(pod))
	}
	// A drain that progresses can look stalled for a moment, for example until a replacement is scheduled. So look twice before giving up.
	hasProgressed, wasProgressing := false, true
	for len(t.run.UnfinishedSteps()) > 0 && !t.run.Ended() {
		isProgressing := t.isEvictionNear(r.DrainedNode)
		for _, pod := range t.podsLeftOn(r.DrainedNode) {
			switch {
			case pod.DeletionTimestamp == nil:
			case t.timeSinceEviction(pod) < observedFor:
				isProgressing = true
			default:
				r.StillTerminating = appendIfPodIsNew(r.StillTerminating, t.unfinishedEviction(pod))
			}
		}
		if !isProgressing && !wasProgressing || t.now >= observedUntil+maxDrainExtension {
			break
		}
		hasProgressed = hasProgressed || isProgressing
		wasProgressing = isProgressing
		if err := t.observeQuietPeriod(); err != nil {
			return err
		}
	}
	if !hasProgressed {
		return nil
	}
	// If the drain has ended, give the last replacements and their victims the same time to start that the first ones had.
	deadline := t.now + observedFor
	concerned := func() []string { return slices.Concat(evictedLate, t.workloadsPreemptedSince(observedUntil)) }
	for len(t.run.UnfinishedSteps()) == 0 && t.hasPodInTransition(concerned()) && t.now < deadline && !t.run.Ended() {
		if err := t.observeQuietPeriod(); err != nil {
			return err
		}
	}
	t.takeLaterFigures(r, concerned(), evictedLate)
	return nil
}

// podsAwaitingEviction returns the pods that were on a node, which is named as node/NAME, when its drain began, and that have not been
// evicted yet.
func (t *Tracker) podsAwaitingEviction(node string) []*corev1.Pod {
	return slices.DeleteFunc(t.podsLeftOn(node), func(pod *corev1.Pod) bool {
		return pod.DeletionTimestamp != nil || t.podsAtStart[pod.UID] == nil
	})
}

// isEvictionNear reports whether a drain is going to evict another pod from a node: nothing keeps that pod there, or its
// PodDisruptionBudget only waits for another pod to be replaced.
func (t *Tracker) isEvictionNear(node string) bool {
	return slices.ContainsFunc(t.podsAwaitingEviction(node), func(pod *corev1.Pod) bool {
		budgets := t.pdbsOf(pod)
		if len(budgets) != 1 {
			return len(budgets) == 0
		}
		return budgets[0].Status.DisruptionsAllowed > 0 || slices.ContainsFunc(t.podsSelectedBy(budgets[0]), t.isBeingReplaced)
	})
}

// isBeingReplaced reports whether a pod is ending, or is a replacement that can be expected to become ready.
func (t *Tracker) isBeingReplaced(pod *corev1.Pod) bool {
	isBeingSetUp := t.podsAtStart[pod.UID] == nil && pod.Spec.NodeName != "" && pod.Status.Phase == corev1.PodPending
	isWaitingForVictims := pod.Spec.NodeName == "" && pod.Status.NominatedNodeName != ""
	isEnding := pod.DeletionTimestamp != nil && len(pod.Finalizers) == 0
	return isBeingSetUp || isWaitingForVictims || isEnding || t.isStartingReplacement(pod)
}

// timeSinceEviction returns for how long a pod has been terminating. Its deletionTimestamp is the end of its grace period.
func (t *Tracker) timeSinceEviction(pod *corev1.Pod) time.Duration {
	gracePeriod := time.Duration(ptr.Deref(pod.DeletionGracePeriodSeconds, 0)) * time.Second
	return t.run.Kernel.WallClockTime(t.run.Kernel.Now()).Sub(pod.DeletionTimestamp.Time) + gracePeriod
}

func appendIfPodIsNew(list []UnfinishedEviction, e UnfinishedEviction) []UnfinishedEviction {
	if slices.ContainsFunc(list, func(other UnfinishedEviction) bool { return other.Pod == e.Pod }) {
		return list
	}
	return append(list, e)
}

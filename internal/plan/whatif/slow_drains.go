package whatif

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
)

// maxDrainExtension is how much longer a run continues if its drain keeps making progress. A heuristic: enough for a full node whose pods
// are replaced one after another, in a minute each.
const maxDrainExtension = 2 * time.Hour

// followDrain continues a run beyond the time for which it was observed, for as long as the drain makes progress. kubectl would keep
// waiting, so a drain that is merely slow must not count as blocked.
//
// If further pods are evicted in that time, the entries in r.Workloads are updated for the workloads that a PodDisruptionBudget has held
// back, and for those that the late evictions harm.
func (t *Tracker) followDrain(r *DisruptionResult) error {
	if !t.isDrainRunning() {
		return nil
	}
	if t.run.Now() < t.now { // The simulation has stopped early, because nothing can change any more.
		r.StillTerminating = t.stillTerminating(r.DrainedNode)
		return nil
	}
	observedFor := t.now - scenario.DumpScenarioFaultTime
	deadline := t.now + maxDrainExtension
	heldBack := t.workloadsHeldBack(r.DrainedNode)
	podsLeft := len(t.podsAwaitingEviction(r.DrainedNode))
	if err := t.awaitDrain(r, observedFor, deadline); err != nil {
		return err
	}
	if len(t.podsAwaitingEviction(r.DrainedNode)) == podsLeft {
		return nil
	}
	// Give the last replacements and their victims the same time to start that the first ones had.
	deadline = min(deadline, t.now+observedFor)
	for t.hasPodInTransition(slices.Concat(heldBack, t.lateVictims)) && t.now < deadline && !t.run.Ended() {
		if err := t.observeQuietPeriod(); err != nil {
			return err
		}
	}
	t.takeLaterFigures(r, slices.Concat(heldBack, t.lateVictims), heldBack)
	return nil
}

// isDrainRunning reports whether kubectl drain, which is the scenario's only step, has yet to exit.
func (t *Tracker) isDrainRunning() bool { return len(t.run.UnfinishedSteps()) > 0 }

// awaitDrain continues the run until the drain has ended or is stuck, but not beyond deadline, which is a scenario time.
//
// Each evicted pod gets timeToStop, counted from its own eviction. Those that need longer are added to r.StillTerminating, so that the
// verdict on a pod does not depend on how long other pods keep the drain going.
func (t *Tracker) awaitDrain(r *DisruptionResult, timeToStop, deadline time.Duration) error {
	// A drain that progresses can look stuck for a moment, for example until a replacement is scheduled. So look twice before giving up.
	wasProgressing := true
	for t.isDrainRunning() && !t.run.Ended() {
		isProgressing := t.isEvictionNear(r.DrainedNode)
		for _, pod := range t.podsLeftOn(r.DrainedNode) {
			switch {
			case pod.DeletionTimestamp == nil:
			case t.timeSinceEviction(pod) < timeToStop:
				isProgressing = true
			default:
				r.StillTerminating = appendIfPodIsNew(r.StillTerminating, t.unfinishedEviction(pod))
			}
		}
		isStuck := !isProgressing && !wasProgressing
		if isStuck || t.now >= deadline {
			break
		}
		wasProgressing = isProgressing
		if err := t.observeQuietPeriod(); err != nil {
			return err
		}
	}
	return nil
}

// workloadsHeldBack returns the workloads that a drain has not finished with: they have a pod that awaits its eviction from the node, or
// they lack a pod whose eviction a PodDisruptionBudget may have delayed.
func (t *Tracker) workloadsHeldBack(node string) []string {
	var names []string
	for _, pod := range t.podsAwaitingEviction(node) {
		names = appendMissing(names, t.workloadOf(pod))
	}
	for _, pod := range t.podsAtStart { // any order: names is used as a set
		if "node/"+pod.Spec.NodeName != node {
			continue
		}
		if w := t.byName[t.workloadOf(pod)]; w != nil && w.ownState() != "" && len(t.pdbsOf(pod)) > 0 {
			names = appendMissing(names, w.Name)
		}
	}
	return names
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
		switch {
		case len(budgets) == 0:
			return true
		case len(budgets) > 1: // Such a pod can never be evicted.
			return false
		}
		return budgets[0].Status.DisruptionsAllowed > 0 || slices.ContainsFunc(t.podsSelectedBy(budgets[0]), t.isBeingReplaced)
	})
}

// isBeingReplaced reports whether a pod is ending, or is a replacement that can be expected to become ready or to let the next one start.
func (t *Tracker) isBeingReplaced(pod *corev1.Pod) bool {
	switch {
	case pod.Spec.NodeName == "":
		return pod.Status.NominatedNodeName != ""
	case !t.machinePoweredOn[pod.Spec.NodeName]:
		return false
	case pod.DeletionTimestamp != nil:
		return len(pod.Finalizers) == 0
	case pod.Status.Phase == corev1.PodPending:
		return t.podsAtStart[pod.UID] == nil && runner.ContainerFailure(pod) == ""
	}
	return t.isStartingReplacement(pod) || t.isAwaitedByStatefulSet(pod)
}

// isAwaitedByStatefulSet reports whether a pod is a ready replacement whose StatefulSet lacks pods and is still waiting for minReadySeconds
// to pass before it creates the next one.
func (t *Tracker) isAwaitedByStatefulSet(pod *corev1.Pod) bool {
	if t.podsAtStart[pod.UID] != nil || !ownedBy(pod, "StatefulSet") || !isServing(pod) {
		return false
	}
	return slices.ContainsFunc(listObjects[*appsv1.StatefulSet](t.clusterState, api.StatefulSets), func(set *appsv1.StatefulSet) bool {
		status := set.Status
		return metav1.IsControlledBy(pod, set) && set.Spec.MinReadySeconds > 0 && status.AvailableReplicas < status.ReadyReplicas &&
			status.Replicas < ptr.Deref(set.Spec.Replicas, 1)
	})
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

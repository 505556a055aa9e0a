package whatif

import (
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/recovery"
	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// addLatePreemptions continues a loss beyond the time for which it was observed, while pods that may preempt others are still waiting for
// their eviction. In a large zone that takes much longer than the default observation. It then waits until the victims have recovered or
// found no room. The victims, and the workloads that need them, get their entries in r from the longer run if they have become worse.
// All other entries stay as they are, because the baseline does not cover that time.
func (t *Tracker) addLatePreemptions(r *DisruptionResult) error {
	for !t.controlPlane.apiLost && (t.mayPreemptLater() || t.hasPodInTransition(t.lateVictims)) && !t.isPastSettleDeadline() {
		if err := t.observeQuietPeriod(); err != nil {
			return err
		}
	}
	if t.lateVictims != nil {
		t.takeLaterFigures(r, t.lateVictims, nil)
	}
	return nil
}

// observeQuietPeriod continues a run that has been observed for its usual time by quietPeriod, and adds to t.lateVictims.
func (t *Tracker) observeQuietPeriod() error {
	since := t.now
	if err := t.observe(since+quietPeriod-scenario.DumpScenarioFaultTime, func() bool { return false }); err != nil {
		return err
	}
	for _, e := range t.run.Kernel.Trace().SignificantEvents() {
		if e.Reason != "Preempted" || e.T.Sub(t.run.Start) < since {
			continue
		}
		if w := t.workloadByPodTraceName[e.Object]; w != nil && t.mayBeReplacement(e.Related) {
			t.lateVictims = appendMissing(t.lateVictims, w.Name)
		}
	}
	return nil
}

// mayBeReplacement reports whether the pod with the given trace name belongs to a workload that has lost a pod since the disruption began.
// Other pods, such as those of a CronJob, would have been created without the disruption as well. It returns true if the pod no longer
// exists, so that no victim is overlooked.
func (t *Tracker) mayBeReplacement(traceName string) bool {
	pods := listObjects[*corev1.Pod](t.clusterState, api.Pods)
	i := slices.IndexFunc(pods, func(pod *corev1.Pod) bool { return api.TraceObjectName(pod) == traceName })
	if i < 0 {
		return true
	}
	workload := t.workloadOf(pods[i])
	isInPlace := map[types.UID]bool{}
	for _, pod := range pods {
		isInPlace[pod.UID] = pod.DeletionTimestamp == nil && t.machinePoweredOn[pod.Spec.NodeName]
	}
	for uid, pod := range t.podsAtStart { // any order: only whether there is such a pod matters
		if !isInPlace[uid] && !hasCompleted(pod) && t.workloadOf(pod) == workload {
			return true
		}
	}
	return false
}

// takeLaterFigures updates r.Workloads from a run that has continued since r was made. It considers only the workloads in concerned and
// those that need them. An entry is replaced if the workload has become worse, or is listed in alwaysUpdated.
func (t *Tracker) takeLaterFigures(r *DisruptionResult, concerned, alwaysUpdated []string) {
	longer := &DisruptionResult{Workloads: t.DegradedWorkloads()}
	concerned = longer.withDependents(concerned)
	for _, later := range longer.Workloads {
		later.ObservedFor = math.Ceil((t.now - scenario.DumpScenarioFaultTime).Seconds())
		i := slices.IndexFunc(r.Workloads, func(w DegradedWorkload) bool { return w.Name == later.Name })
		switch {
		case !slices.Contains(concerned, later.Name):
		case i < 0:
			r.Workloads = append(r.Workloads, later)
		case later.hasNewHarmSince(&r.Workloads[i]) || slices.Contains(alwaysUpdated, later.Name):
			r.Workloads[i] = later
		}
	}
	SortWorkloadsWorstFirst(r.Workloads)
}

// hasPodInTransition reports whether one of the workloads has a pod that is starting or ending on a surviving node, that the scheduler
// has not looked at yet, or for which its StatefulSet is waiting.
func (t *Tracker) hasPodInTransition(workloads []string) bool {
	return len(workloads) > 0 && slices.ContainsFunc(t.livePods(), func(pod *corev1.Pod) bool {
		isInTransition := t.machinePoweredOn[pod.Spec.NodeName] && !isServing(pod) || pod.Spec.NodeName == "" && t.awaitsPlacement(pod)
		return (isInTransition || t.isAwaitedByStatefulSet(pod)) && slices.Contains(workloads, t.workloadOf(pod))
	})
}

// mayPreemptLater reports whether some pod has yet to be placed that has a higher priority than one on a surviving node. Such a pod is
// waiting for its eviction from a lost node, for its first scheduling attempt, or for its victims to end.
func (t *Tracker) mayPreemptLater() bool {
	lowestRunning, highestWaiting := int32(math.MaxInt32), int32(math.MinInt32)
	for _, pod := range t.livePods() {
		switch {
		case t.machinePoweredOn[pod.Spec.NodeName]:
			lowestRunning = min(lowestRunning, fwk.PodPriority(pod))
		case t.awaitsPlacement(pod) && ptr.Deref(pod.Spec.PreemptionPolicy, "") != corev1.PreemptNever:
			highestWaiting = max(highestWaiting, fwk.PodPriority(pod))
		}
	}
	return highestWaiting > lowestRunning
}

// awaitsPlacement reports whether the scheduler is still going to look for a node for a pod, or for its replacement. The pod must not be on
// a surviving node.
func (t *Tracker) awaitsPlacement(pod *corev1.Pod) bool {
	switch {
	case isPerNodePod(pod) || pod.DeletionTimestamp != nil:
		return false
	case pod.Spec.NodeName == "":
		return pod.Status.NominatedNodeName != "" || len(pod.Status.Conditions) == 0 && usesDefaultScheduler(pod)
	}
	_, isAwaited := awaitedToleration(pod)
	return isAwaited && !t.isStandalone(pod) && !t.isPinnedReplacement(pod)
}

// preemptedSince returns the trace names of the pods that the scheduler has preempted since the given scenario time.
func (t *Tracker) preemptedSince(since time.Duration) map[string]bool {
	victims := map[string]bool{}
	for _, e := range t.run.Kernel.Trace().SignificantEvents() {
		if e.Reason == "Preempted" && e.T.Sub(t.run.Start) >= since {
			victims[e.Object] = true
		}
	}
	return victims
}

// hasNewHarmSince reports whether a workload has lost further pods or gone down again since an earlier result of the same run. An outage
// that merely continues does not count.
func (w *DegradedWorkload) hasNewHarmSince(earlier *DegradedWorkload) bool {
	return w.Lowest < earlier.Lowest || w.State.severity() > earlier.State.severity() ||
		earlier.Recovers && w.Below > earlier.Below || !earlier.StillDown && w.Down > earlier.Down
}

// isPastSettleDeadline reports whether the cluster has had enough time to replace all pods that it ever will. The deadline moves with each
// lost node that gets its NoExecute taint, so it follows whichever eviction rate is in effect.
func (t *Tracker) isPastSettleDeadline() bool {
	// A ReplicaSet whose pods were rejected backs off for up to this long.
	const maxReplicaSetBackoff = 1000 * time.Second
	kernel := t.run.Kernel
	sinceLastTaint := t.run.Now() - scenario.DumpScenarioFaultTime - recovery.DetectionDelay(t.run.Scenario.Spec)
	for _, node := range listObjects[*corev1.Node](t.clusterState, api.Nodes) {
		if taint := unreachableTaint(node, corev1.TaintEffectNoExecute); taint != nil && taint.TimeAdded != nil {
			sinceLastTaint = min(sinceLastTaint, kernel.WallClockTime(kernel.Now()).Sub(taint.TimeAdded.Time))
		}
	}
	// A heuristic: wait for at least twice the default toleration, as a safety margin.
	longestToleration := int64(2 * defaultTolerationSeconds)
	var longestStart time.Duration
	for _, pod := range t.podsAtStart { // any order: only the maximums are kept
		if seconds, isAwaited := awaitedToleration(pod); isAwaited {
			longestToleration = max(longestToleration, seconds)
		}
		longestStart = max(longestStart, recovery.LongestProbeDelay(&pod.Spec))
	}
	return sinceLastTaint >= time.Duration(longestToleration)*time.Second+maxReplicaSetBackoff+longestStart || t.run.Ended()
}

// ObservedLonger returns the workloads whose figures cover more than the time for which the disruption was to be observed, and the longest
// time that they cover. Both results are zero if there are no such workloads.
func (r *DisruptionResult) ObservedLonger() (workloads []string, observedFor time.Duration) {
	for _, w := range r.Workloads {
		if w.ObservedFor > 0 {
			workloads = append(workloads, w.Name)
			observedFor = max(observedFor, time.Duration(w.ObservedFor)*time.Second)
		}
	}
	return workloads, observedFor
}

package story

import (
	"slices"
	"time"

	"ksim/internal/report/printable"
	"ksim/internal/scenario/runner"
)

// DescribeEarlyEnd returns a warning if a run of the default length ended too early to show something that was due: a change of a node's
// conditions, an eviction, a scheduled shutdown, the start of a probe, or the end of a pause, a reboot or a long sleep in the background.
// It returns "" if nothing was pending, if the length was set explicitly, or if the run has a LargeFailure report, which has its own warning.
func (r *RunRecord) DescribeEarlyEnd() string {
	if r.IsSummary() {
		return r.summary.EarlyEnd
	}
	if r.Scenario == nil || r.Scenario.Duration != nil || r.Paused || r.StoppedByUser || r.Interruption != "" {
		return ""
	}
	index := newRunIndex(r)
	due := index.describePendingNodeChanges()
	if n := index.countPodsDueForEviction(); n > 0 {
		due = append(due, InflectForCount(n, "{n} {pod was|pods were} still due for eviction"))
	}
	if r.Result != nil && r.Result.LastFaultEnd > r.Duration {
		due = append(due, "a pause or reboot was set to last until "+FormatClock(r.Result.LastFaultEnd))
	}
	if r.Result != nil && r.Result.LastSleepEnd >= r.Duration+time.Second { // The report shows whole seconds.
		due = append(due, "a script was to sleep until "+FormatClock(r.Result.LastSleepEnd))
	}
	if r.Result != nil && len(r.Result.ScheduledShutdowns) > 0 {
		due = append(due, "a shutdown of "+NamesOrCount(r.Result.ScheduledShutdowns)+" was still scheduled")
	}
	for _, probe := range r.Scenario.Traffic {
		if r.Result != nil && r.Result.SetupError == nil && probe.StartAt > r.Duration {
			due = append(due, "the probe "+probe.Name+" was not to begin until "+FormatClock(probe.StartAt))
		}
	}
	if len(due) == 0 || DescribeLargeFailure(r) != nil {
		return ""
	}
	return "The run ended at " + FormatClock(r.Duration) + ", but " + joinTruncatedList(due, len(due)) +
		". To see what follows, run for longer with --set duration=DURATION."
}

// describePendingNodeChanges returns a clause for each kind of node whose conditions in the API lagged behind its machine at the end of
// the run.
func (r *runIndex) describePendingNodeChanges() []string {
	end := r.run.Start.Add(r.run.Duration)
	// Without an active controller manager, no node is marked NotReady. Usually the API is down as well.
	if r.run.Result == nil || r.At(LeaderChange, "kube-controller-manager", end).Leaderless() {
		return nil
	}
	var clauses []string
	if silent := r.run.Result.LaggingNodes.Silent; len(silent) > 0 {
		clauses = append(clauses, InflectForCount(len(silent), "%s had stopped sending heartbeats and {was|were} not marked NotReady yet",
			NamesOrCount(silent)))
	}
	booting := filter(r.NamesInState(NodeChange, NodeNotReady, NodeUnknown), func(node string) bool { return r.hasJustStarted(node, end) })
	if len(booting) > 0 {
		clauses = append(clauses, InflectForCount(len(booting), "%s had just been powered on and {was|were} not Ready yet",
			NamesOrCount(booting)))
	}
	if recovering := r.run.Result.LaggingNodes.PressureEnding; len(recovering) > 0 {
		clauses = append(clauses, NamesOrCount(recovering)+" still reported disk or memory pressure")
	}
	return clauses
}

// endWarning returns a warning if the run ended while a failure, large or small, was still unfolding. Otherwise it returns "".
func (r *RunRecord) endWarning() string {
	if l := DescribeLargeFailure(r); l != nil {
		return l.Unfinished
	}
	return r.DescribeEarlyEnd()
}

// firstWithEndWarning returns the first run that may have ended while a failure was still in progress, or nil.
func firstWithEndWarning(runs []*RunRecord) *RunRecord {
	for _, run := range runs {
		if run.endWarning() != "" {
			return run
		}
	}
	return nil
}

// Caveats returns the warnings to show with a run's metrics when the full report is not shown. They cover what was not ready at the start
// (such as missing pods), what was still in progress at the end, and what limits the recovery from a large failure.
func (r *RunRecord) Caveats() []string {
	return slices.Concat(r.caveatsAtStart(), r.CaveatsAfterStart())
}

// caveatsAtStart returns StartWarnings and lines about the workloads with unschedulable pods. It is for output that does not describe the
// initial state.
func (r *RunRecord) caveatsAtStart() []string {
	all := slices.Clone(r.StartWarnings)
	if r.Result != nil {
		for _, line := range runner.DescribeMissingPods(r.Result.Unschedulable) {
			all = append(all, printable.EscapeLine(line))
		}
	}
	return all
}

// CaveatsAfterStart returns the warnings to show with a run's metrics, except those about the initial state.
func (r *RunRecord) CaveatsAfterStart() []string {
	var all []string
	if warning := r.endWarning(); warning != "" {
		all = append(all, warning)
	}
	if l := DescribeLargeFailure(r); l != nil {
		all = append(all, r.rateLimitLines()...)
		all = append(all, l.Caveat)
	}
	return all
}

// countPodsDueForEviction counts the pods that were only waiting for a timer or for node-eviction-rate at the end of the run.
func (r *runIndex) countPodsDueForEviction() int {
	end := r.run.Start.Add(r.run.Duration)
	// Eviction timers live in the active controller manager's memory, so none run without a leader.
	if r.At(LeaderChange, "kube-controller-manager", end).Leaderless() {
		return 0
	}
	isTainted := map[string]bool{}
	for _, c := range r.run.TaintChanges {
		isTainted[c.Name] = c.State == NodeTainted
	}
	return len(filter(r.run.Pods, func(p *PodLifecycle) bool {
		switch state := r.At(NodeChange, p.Node, end).State; {
		case !p.Exists() || p.IsTerminating():
			return false
		case isTainted[p.Node]:
			return r.hasEvictionTimer(p, end, end)
		case state == NodeNotReady || state == NodeUnknown:
			return p.willBeEvictedIfNodeStays(state, end) && r.evictionBlocker(p, end) == "" && !r.isInUnhealthyZone(p.Node, end)
		}
		return false
	}))
}

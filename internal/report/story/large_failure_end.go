package story

import (
	"time"

	"ksim/internal/report/layout"
	"ksim/sim"
	"ksim/sim/controlplane"
)

// This file decides whether a run has ended before its large failure had played out.

// slowestProgress is the longest time for which a starting pod or a drain may show no change, and still count as making
// progress. A heuristic: longer than most pods take to become ready.
const slowestProgress = 2 * time.Minute

// longestTakeover is how long a standby controller manager may need to take over. A heuristic: twice the default Lease duration.
const longestTakeover = 30 * time.Second

// isUnfolding reports whether the counts would change if the run went on. hit holds the nodes that the failure has hit.
func (l *LargeFailure) isUnfolding(m *runIndex, hit map[string]bool) bool {
	end := m.run.Start.Add(m.run.Duration)
	// Without a controller manager, nothing notices a lost node or evicts a pod. A standby may be about to take over.
	leader := m.At(LeaderChange, "kube-controller-manager", end)
	hasController := !leader.Leaderless() || end.Sub(leader.Time) < longestTakeover
	evictionsHalted := false
	for _, limit := range l.RateLimits {
		if limit.Ongoing && !limit.haltsEvictions() {
			return true
		}
		evictionsHalted = evictionsHalted || limit.Ongoing
	}
	tainted := map[string]bool{}
	for _, c := range m.run.TaintChanges {
		tainted[c.Name] = c.State == NodeTainted
	}
	for node := range hit { // any order: the loop only looks for one such node
		power := m.At(PowerChange, node, end)
		state := m.At(NodeChange, node, end).State
		isUnnoticed := power.State == MachineDown && state == NodeReady && hasController
		isComingBack := power.State != MachineDown && state != NodeReady && power.Time > m.run.Start && end.Sub(power.Time) < slowestProgress
		if isUnnoticed || isComingBack {
			return true
		}
	}
	for _, p := range m.run.Pods {
		if min(p.MarkedForDeletionAt, p.RemovedAt) != neverHappenedTime || p.finishedAt != 0 {
			continue
		}
		switch state := m.At(NodeChange, p.Node, end).State; {
		case state == NodeUnknown || state == NodeNotReady:
			if hasController && p.isEvictedFrom(state) && (tainted[p.Node] || !evictionsHalted) {
				return true
			}
		case hit[p.Node] || m.predecessorByPod[p] != nil:
			if p.isStartingAt(end) {
				return true
			}
		}
	}
	return m.isDrainWaitingAt(end) && l.changedWithin(slowestProgress, m.run.Duration)
}

// changedWithin reports whether the counts changed in the given time before the end of the run.
func (l *LargeFailure) changedWithin(recent, end time.Duration) bool {
	return len(l.Rows) > 0 && end-time.Duration(l.Rows[len(l.Rows)-1].T) < recent
}

// haltsEvictions reports whether the limit lets no eviction begin for as long as the nodes are lost.
func (d *RateLimitDelay) haltsEvictions() bool {
	switch d.Kind {
	case controlplane.LimitSmallUnhealthyZone, controlplane.LimitAllNodesNotReady:
		return true
	case controlplane.LimitNodeEviction:
		return d.Flags["node-eviction-rate"] == "0"
	case controlplane.LimitSecondaryNodeEviction:
		return d.Flags["secondary-node-eviction-rate"] == "0"
	}
	return false
}

// isEvictedFrom reports whether the pod is evicted sooner or later if its node stays NodeUnknown or NodeNotReady.
func (p *PodLifecycle) isEvictedFrom(nodeState State) bool {
	if owner := objectKind(p.Owner); owner == "daemonset" || owner == "node" {
		return false
	}
	if nodeState == NodeNotReady {
		return p.NotReadyToleration < tolerateForever
	}
	return p.UnreachableToleration < tolerateForever
}

// isStartingAt reports whether the pod is not ready at the end of the run, but has room and has changed recently.
func (p *PodLifecycle) isStartingAt(end sim.Time) bool {
	last := p.lastStatus()
	return !last.Ready && !p.unschedulable() && end.Sub(last.Time) < slowestProgress
}

// isDrainWaitingAt reports whether a client was still retrying a refused eviction at the end of the run.
func (m *runIndex) isDrainWaitingAt(end sim.Time) bool {
	const retryInterval = 5 * time.Second // that of kubectl drain
	log := m.run.FullTrace
	if log == nil {
		return false
	}
	for id := sim.EventID(log.Len()); id > 0 && end.Sub(log.TimeOf(id)) <= 2*retryInterval; id-- {
		if log.Event(id).Reason == "EvictionRefused" {
			return true
		}
	}
	return false
}

func describeUnfinishedFailure(run *RunRecord) string {
	setting := "duration"
	if run.Scenario != nil && run.Scenario.HasParam("for") {
		setting = "for"
	}
	return "The failure was still unfolding when the run ended at " + FormatClock(run.Duration) + ", so the last counts are not " +
		"its final state. To see that, run for longer with --set" + layout.NBSP + setting + "=DURATION."
}

package runner

import (
	"time"

	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
	"ksim/sim/shell/hostctl"
)

// quietPollInterval is how often EndWhenQuiet looks at the cluster.
const quietPollInterval = time.Second

// EndWhenQuiet lets the current phase go on, with its expectations and traffic statistics, until the cluster has been quiet for the
// given period, but for no longer than limit. The cluster is quiet while no shutdown is scheduled, and none of these change: its pods,
// the power of its machines, its leaders, and the readiness of its API servers. The caller must then call Step until Ended returns true.
func (r *ScenarioRun) EndWhenQuiet(period, limit time.Duration) {
	quietSince := r.Now()
	r.EndAfter(limit)
	// The run now goes on past its planned end, where its scheduled actions were dropped, so schedule them again.
	r.scheduledActions = nil
	for _, t := range r.expectationTrackers {
		for _, action := range r.windowOpenCloseActions(t) {
			if action.at >= quietSince {
				r.scheduledActions = append(r.scheduledActions, action)
			}
		}
	}
	seen := r.activityCount()
	var poll func(now time.Duration)
	poll = func(now time.Duration) {
		if count := r.activityCount(); count != seen || len(r.machinesWithScheduledShutdown()) > 0 {
			seen = count
			quietSince = now
		}
		if now-quietSince >= period {
			r.EndAfter(0)
			return
		}
		r.scheduledActions = append(r.scheduledActions, scheduledAction{at: now + quietPollInterval, fire: poll})
		r.sortScheduledActions()
	}
	poll(quietSince)
}

// activityCount returns a number that grows with each change that keeps the cluster from being quiet.
func (r *ScenarioRun) activityCount() uint64 {
	changes := r.actualClusterState.ChangeCounters().ByCategory
	return changes[truth.CategoryPods] + changes[truth.CategoryMachinePower] + changes[truth.CategoryEtcdLeader] +
		changes[truth.CategoryComponentLeaders] + changes[truth.CategoryAPIReadiness]
}

func (r *ScenarioRun) machinesWithScheduledShutdown() []*hardware.Machine {
	var machines []*hardware.Machine
	for _, described := range r.Scenario.Spec.Machines() {
		if m := r.Cluster.Machine(described.Name); m != nil && hostctl.IsShutdownScheduled(m) {
			machines = append(machines, m)
		}
	}
	return machines
}

// CancelScheduledShutdowns cancels the pending shutdown commands on all machines, and raises a notice for each.
func (r *ScenarioRun) CancelScheduledShutdowns() {
	for _, m := range r.machinesWithScheduledShutdown() {
		hostctl.CancelShutdown(m)
		m.ReportUnmodeled("a scheduled shutdown is cancelled before the examination", "a real machine would go down later")
	}
}

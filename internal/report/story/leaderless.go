package story

import (
	"slices"

	"ksim/sim"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
)

// timeWithoutWorkingLeader returns how long etcd or a leader-elected component had no leader that could do its work. A leader that is
// paused or cut off still believes that it leads, but is of no more use than one that has crashed.
func (r *runIndex) timeWithoutWorkingLeader(component string) MetricValue {
	changes := r.run.WorkingEtcdLeaderChanges
	if component != "etcd" {
		changes = r.workingLeaderChanges(component)
	}
	var without MetricValue
	for _, p := range r.periodsOfChanges(changes) {
		without.IsLowerBound = p.Leaderless()
		if p.Leaderless() {
			without.Value += (p.To - p.From).Seconds()
		}
	}
	return without
}

// hasWorkingLeader reports whether a leader-elected component has a leader at time t, in the sense of workingLeaderChanges.
func (r *runIndex) hasWorkingLeader(component string, t sim.Time) bool {
	for _, c := range slices.Backward(r.workingLeaderChanges(component)) {
		if c.Time <= t {
			return !c.Leaderless()
		}
	}
	return false
}

// workingLeaderChanges returns the LeaderChanges of a leader-elected component, counting a leader as absent while it is
// paused, and during the failed Lease renewals that cost it its leadership.
func (r *runIndex) workingLeaderChanges(component string) []StateChange {
	believed := r.changesByProperty[changeSeriesKey{LeaderChange, component}]
	if len(believed) == 0 {
		return nil
	}
	// Collect the times at which the set of working leaders may change.
	var times []sim.Time
	for _, c := range believed {
		times = append(times, c.Time)
		for _, leader := range c.Leaders {
			for _, fault := range r.changesByProperty[changeSeriesKey{FaultChange, leader}] {
				times = append(times, max(fault.Time, believed[0].Time))
			}
		}
	}
	var resignations []*sim.Event
	for e := range elementPointers(r.run.Trace) {
		if e.Component == component && controlplane.IsEndOfLeadership(e) {
			resignations = append(resignations, e)
			times = append(times, e.T.Add(-e.Wait))
		}
	}
	slices.Sort(times)

	var changes []StateChange
	for _, t := range slices.Compact(times) {
		works := func(leader string) bool {
			cannotRenew := func(e *sim.Event) bool { return e.Machine == leader && t >= e.T.Add(-e.Wait) && t < e.T }
			return !r.At(FaultChange, leader, t).Faults.PausesProcess(component) && !slices.ContainsFunc(resignations, cannotRenew)
		}
		leaders := filter(r.At(LeaderChange, component, t).Leaders, works)
		changes = append(changes, StateChange{Time: t, Kind: LeaderChange, Name: component, Leaders: leaders})
	}
	return changes
}

// workingEtcdLeaders returns etcd's leader as a list of one, or nil if there is no leader that is connected to a quorum.
func workingEtcdLeaders(etcd truth.Etcd) []string {
	if slices.ContainsFunc(etcd.Members, func(m truth.EtcdMember) bool { return m.Name == etcd.Leader && m.Connected }) {
		return []string{etcd.Leader}
	}
	return nil
}

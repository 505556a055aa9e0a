package steps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario/condition"
	"ksim/sim"
	"ksim/sim/hardware"
)

// A member is one etcd server.
type member struct {
	endpoint    film.Endpoint
	raft        film.Series[film.RaftState]
	roleChanges film.Series[film.RaftState] // the samples of raft in which the role or the membership changes
}

func (m *member) name() string { return memberName(m.endpoint) }

// memberName returns the name of the etcd member at an endpoint.
func memberName(e film.Endpoint) string {
	_, name, _ := strings.Cut(e.Name(), ":")
	return cmp.Or(name, e.Machine())
}

func membersOf(recording *film.Recording) []*member {
	var members []*member
	for _, machine := range recording.Machines {
		for _, c := range machine.Components {
			if len(c.Raft) == 0 {
				continue
			}
			roles := slices.CompactFunc(slices.Clone(c.Raft), func(a, b film.Sample[film.RaftState]) bool {
				return a.Value.Role == b.Value.Role && a.Value.Outside == b.Value.Outside && a.Value.ClusterID == b.Value.ClusterID
			})
			members = append(members, &member{film.NewEndpoint(machine.Name, c.Name), c.Raft, roles})
		}
	}
	return members
}

func (n *narrator) memberNamed(name string) *member {
	for _, m := range n.members {
		if m.name() == name {
			return m
		}
	}
	return nil
}

// isVoter reports whether an etcd member counts for the quorum at time t. A learner does not, even while it is down. A member that was
// not restored along with the others, and so has another cluster ID, does count, because their member list still has its name.
func (n *narrator) isVoter(m *member, t float64) bool {
	state := m.roleChanges.At(t)
	leftOut := state.Role != "" && slices.ContainsFunc(n.members, func(other *member) bool {
		theirs := other.roleChanges.At(t)
		return !theirs.Outside && theirs.ClusterID != "" && theirs.ClusterID != state.ClusterID
	})
	if t < m.roleChanges[0].T || state.Outside && !leftOut {
		return false
	}
	role := ""
	for _, sample := range m.roleChanges {
		if sample.T <= t {
			role = cmp.Or(sample.Value.Role, role)
		}
	}
	return role != "learner"
}

func (n *narrator) isUp(m *member, t float64) bool {
	return n.isRunning(m.endpoint.Machine(), m.endpoint.Name(), t) && m.roleChanges.At(t).Role != ""
}

// etcdStatus is the true state of the etcd cluster.
type etcdStatus struct {
	voters          int     // members that count for the quorum
	runningVoters   int     // number of voting members that are running
	connectedVoters int     // the largest number of running voters that any one of them can reach, including itself
	leader          *member // the leader, if it can reach a quorum and has not been replaced
}

func (s etcdStatus) hasQuorum() bool { return s.connectedVoters >= story.QuorumSize(s.voters) }

// etcdHistory returns the status of etcd throughout the run.
func (n *narrator) etcdHistory() film.Series[etcdStatus] {
	var times []float64
	for _, m := range n.members {
		times = appendTimes(times, m.roleChanges)
		times = appendTimes(times, n.machines[m.endpoint.Machine()].Power)
		times = appendTimes(times, n.component(m.endpoint.Machine(), m.endpoint.Name()).States)
	}
	for _, cut := range n.recording.LinkCuts {
		times = append(times, cut.Begin, cut.End)
	}
	for _, c := range n.run.VoterChanges {
		times = append(times, max(n.seconds(c.Time), 0))
	}
	for _, c := range n.run.WorkingEtcdLeaderChanges {
		times = append(times, max(n.seconds(c.Time), 0))
	}
	history := sampleAt(times, n.etcdStatusAt)
	if len(history) > 0 {
		history[0].T = -1 // backdate the initial status, because etcd was already running before the scenario started
	}
	return history
}

func appendTimes[T any](times []float64, series film.Series[T]) []float64 {
	for _, sample := range series {
		times = append(times, sample.T)
	}
	return times
}

// sampleAt evaluates valueAt at each of the given times, and returns a series with a sample for each change of the value.
func sampleAt[T comparable](times []float64, valueAt func(float64) T) film.Series[T] {
	slices.Sort(times)
	var series film.Series[T]
	for _, t := range slices.Compact(times) {
		if value := valueAt(t); len(series) == 0 || value != last(series).Value {
			series = append(series, film.Sample[T]{T: t, Value: value})
		}
	}
	return series
}

// An interval is a time span of the run, in seconds since the scenario started.
type interval struct{ from, to float64 }

func (i interval) length() float64 { return i.to - i.from }

// intervalsWhere returns the intervals in which fits is true for the value of a series. If it is true for the last value, the last
// interval lasts until end.
func intervalsWhere[T any](series film.Series[T], end float64, fits func(T) bool) []interval {
	var all []interval
	inside := false
	for _, sample := range series {
		switch now := fits(sample.Value); {
		case now && !inside:
			all = append(all, interval{sample.T, end})
		case !now && inside:
			all[len(all)-1].to = sample.T
		}
		inside = fits(sample.Value)
	}
	return all
}

func (n *narrator) etcdStatusAt(t float64) etcdStatus {
	voters := filter(n.members, func(m *member) bool { return n.isVoter(m, t) })
	up := filter(voters, func(m *member) bool { return n.isUp(m, t) })
	status := etcdStatus{voters: max(len(voters), n.listedVoters(t)), runningVoters: len(up)}
	for _, m := range up {
		reached := filter(up, func(other *member) bool {
			return m.roleChanges.At(t).ClusterID == other.roleChanges.At(t).ClusterID && !n.isLinkCut(m.endpoint.Machine(), other.endpoint.Machine(), t)
		})
		status.connectedVoters = max(status.connectedVoters, len(reached))
		// A leader that was frozen or cut off keeps its role until it hears of the later term.
		isReplaced := slices.ContainsFunc(reached, func(other *member) bool {
			return other.raft.At(t).Term > m.raft.At(t).Term && other.roleChanges.At(t).Role != "candidate"
		})
		if m.roleChanges.At(t).Role == "leader" && !isReplaced && len(reached) >= story.QuorumSize(status.voters) {
			status.leader = m
		}
	}
	if status.leader != nil && n.isLeaderlessWithFirewall(t) {
		status.leader = nil
	}
	return status
}

// isLeaderlessWithFirewall reports whether etcd has no working leader at time t, while the machine of a member has a firewall fault. The
// recording's LinkCuts do not include firewalls.
func (n *narrator) isLeaderlessWithFirewall(t float64) bool {
	for _, c := range slices.Backward(n.run.WorkingEtcdLeaderChanges) {
		if n.seconds(c.Time) <= t {
			return c.Leaderless() && slices.ContainsFunc(n.members, func(m *member) bool {
				return n.states.At(story.FaultChange, m.endpoint.Machine(), c.Time).Faults.Has(hardware.FaultFirewall)
			})
		}
	}
	return false
}

// listedVoters returns the number of voters in etcd's member list at time t. Unlike n.members, it includes those that have never
// started.
func (n *narrator) listedVoters(t float64) int {
	for _, c := range slices.Backward(n.run.VoterChanges) {
		if n.seconds(c.Time) <= t {
			return c.Voters
		}
	}
	return 0
}

// voterEndpoints returns the endpoints of the members that count for the quorum.
func (n *narrator) voterEndpoints(t float64) []string {
	return distinct(filter(n.members, func(m *member) bool { return n.isVoter(m, t) }),
		func(m *member) string { return string(m.endpoint) })
}

// explainQuorum adds a step for each time that etcd has no quorum for more than a moment.
func (n *narrator) explainQuorum() {
	const shortest = 2.0 // seconds; shorter losses of quorum, such as during a member's restart, get no step
	for _, outage := range intervalsWhere(n.etcd, n.recording.Length, func(s etcdStatus) bool { return !s.hasQuorum() }) {
		if outage.length() < shortest || outage.from < 0 {
			continue
		}
		d := &stepDraft{id: "quorum-lost", lens: film.LensRaft, importance: importanceMajor, at: roundTime(outage.from + min(outage.length()/2, 1)),
			isReferencedBy: func(r condition.References) bool { return r.HasField("quorum") }, stateLastsUntil: outage.to}
		// Illustrate the lost quorum with the pre-vote requests that the remaining members keep sending.
		preVotes := n.groupBySendTime(n.sentBetween(outage.from, min(outage.to, n.nextChangeTime(outage.from)), ofKind(film.RaftPreVote)))
		if len(preVotes) > 0 {
			d.at = roundTime(n.sentAt(preVotes[0]) + minStepGapSimSeconds)
			d.hops = preVotes[:1]
			d.showsMessagesInFlight = true
		}
		d.leadInSeconds = d.at - outage.from
		d.focus = n.voterEndpoints(d.at)
		n.describeLostQuorum(d, n.etcd.At(d.at))
		n.add(d)
		n.markExplained(n.eventsBetween(outage.from-1, outage.to, "QuorumLost", "SteppedDown", "MemberStopped")...)
	}
}

func (n *narrator) describeLostQuorum(d *stepDraft, status etcdStatus) {
	quorum := spellOutNumber(story.QuorumSize(status.voters))
	switch {
	case status.runningVoters == 0:
		d.id = "etcd-down"
		d.sentence = n.describeEtcdDown(d.at)
		d.reason = "the cluster's state can be neither read nor changed"
		d.importance = importanceNotable
		if len(n.machinesRunning(film.APIServer, d.at)) == 0 {
			d.importance = importanceMinor
		}
	case status.connectedVoters < status.runningVoters && status.runningVoters >= story.QuorumSize(status.voters):
		d.sentence = fmt.Sprintf("no side has a quorum: at most %s of etcd's %s members can reach each other",
			spellOutNumber(status.connectedVoters), spellOutNumber(status.voters))
		if status.connectedVoters == 1 {
			d.sentence = "no side has a quorum: no member of etcd can reach another"
		}
		d.reason = "an election and a write both need " + quorum
	default:
		d.sentence = inflect(status.runningVoters, "etcd has no quorum: only {n} of its %s members {runs|run}", spellOutNumber(status.voters))
		d.reason = "an election and a write both need " + quorum
	}
}

// describeEtcdDown returns a sentence for a time at which no member of etcd is up.
func (n *narrator) describeEtcdDown(t float64) string {
	if n.isFrozenAnywhere(film.Etcd, t) {
		return "etcd does not answer"
	}
	return "etcd is not running"
}

// explainMembers adds steps for etcd members that are added or removed, step down, lose their leader, serve clients again, or stop.
func (n *narrator) explainMembers() {
	for _, m := range n.members {
		n.explainMembership(m)
	}
	for _, e := range n.events("SteppedDown") {
		if e.Setting == "" { // the member has heard from a newer leader, whose election has its own step
			n.markExplained(e)
			continue
		}
		n.addMemberStep(&stepDraft{id: "stepped-down", importance: importanceMajor, leadInSeconds: e.Wait.Seconds(),
			sentence: nameOf(e.Object) + " steps down as leader",
			reason:   fmt.Sprintf("it has not heard from a quorum for %s (%s)", formatDuration(e.Wait.Seconds()), e.Setting)}, e)
	}
	for _, events := range n.groupEvents(n.events("QuorumLost"), 3) {
		d := &stepDraft{id: "no-leader", importance: importanceNotable}
		names := objectNames(events)
		d.sentence = inflect(len(names), "%s {finds|find} no leader, and {accepts|accept} no writes", machineList(names))
		if leader := n.etcd.At(n.timeOf(last(events))).leader; leader != nil {
			d.reason = "the others still have a quorum, and " + leader.name() + " leads them"
		}
		n.addMemberStep(d, events...)
	}
	back := n.events("MemberReady", "QuorumRegained")
	for _, events := range groupIntoSteps(n, back, 3, func(e *sim.Event) (float64, string) { return n.timeOf(e), "" }) {
		names := objectNames(events)
		d := &stepDraft{id: "following", importance: importanceNotable, sentence: inflect(len(names), "etcd on %s serves clients", machineList(names))}
		if leader := n.etcd.At(n.timeOf(last(events))).leader; leader != nil && !slices.Contains(names, leader.name()) {
			d.sentence = inflect(len(names), "%s now {follows|follow} etcd's leader, %s", machineList(names), leader.name())
			d.reason = inflect(len(names), "the leader sends {it|them} the entries that {it lacks|they lack}")
		}
		d.explainsMechanism = true
		n.addMemberStep(d, events...)
	}
	for _, events := range n.groupEvents(n.events("MemberStopped"), 3) {
		n.addMemberStep(&stepDraft{id: "member-stopped", importance: importanceMinor,
			sentence: "etcd stops on " + machineList(objectNames(events))}, events...)
	}
}

// addMemberStep adds a draft step for events about etcd members. It appends the first member's name to the draft's ID.
func (n *narrator) addMemberStep(d *stepDraft, events ...*sim.Event) {
	d.id += "/" + nameOf(events[0].Object)
	d.lens = film.LensRaft
	d.at = n.timeOf(last(events))
	for _, name := range objectNames(events) {
		if m := n.memberNamed(name); m != nil {
			d.focus = append(d.focus, string(m.endpoint))
		}
	}
	n.add(d, events...)
}

// explainMembership adds a step for each time that a member begins or ceases to count for the quorum.
func (n *narrator) explainMembership(m *member) {
	const settled = 5.0 // seconds within which a removed member shuts down, or a new one starts
	votes := sampleAt(appendTimes([]float64{0}, m.roleChanges), func(t float64) bool { return n.isVoter(m, t) })
	for i, change := range votes {
		// Ignore brief changes: a new learner reports itself as a follower until it has heard from the leader.
		isBrief := func(i int) bool { return i > 0 && i+1 < len(votes) && votes[i+1].T-votes[i].T < maxEffectDelaySeconds }
		if i == 0 || isBrief(i) || isBrief(i-1) {
			continue
		}
		voters := n.etcd.At(change.T).voters
		if voters == 0 || n.isRestoreNear(change.T) {
			continue
		}
		d := &stepDraft{id: "member-removed/" + m.name(), lens: film.LensRaft, importance: importanceNotable, at: change.T,
			sentence: m.name() + " is no longer a member of etcd", focus: []string{string(m.endpoint)}}
		if change.Value {
			d.id = "member-added/" + m.name()
			d.sentence = m.name() + " becomes a voting member of etcd"
			// The member has counted toward the quorum since "etcdctl member add", and is only now starting.
			if n.listedVoters(change.T-settled) >= voters {
				d.sentence = m.name() + " starts as a voting member of etcd"
			}
		}
		d.reason = inflect(voters, "with {n} {member|members}, the quorum is %s", spellOutNumber(story.QuorumSize(voters)))
		n.add(d, filter(n.eventsBetween(change.T-settled, change.T+settled, "MembershipChanged", "MemberRemoved", "MemberReady"),
			func(e *sim.Event) bool { return nameOf(e.Object) == m.name() })...)
	}
}

// isRestoreNear reports whether a member changes its cluster ID at about time t. Membership is unclear while members are restored
// one after the other.
func (n *narrator) isRestoreNear(t float64) bool {
	return slices.ContainsFunc(n.members, func(m *member) bool {
		before, after := m.roleChanges.At(t-nodeGroupingSeconds).ClusterID, m.roleChanges.At(t+nodeGroupingSeconds).ClusterID
		return before != "" && after != "" && before != after
	})
}

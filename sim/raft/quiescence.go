package raft

import (
	"slices"
	"time"

	"ksim/sim"
)

// quiescence holds a member's tick timer and the state needed to suspend it. In an idle cluster every heartbeat is
// answered and ticks have no effect, so a leader with healthy followers tells all members to quiesce. They stop ticking
// until something changes (see hardware.Datacenter.Quiesce), and then resume as if they had never stopped. Reads and
// writes continue in the meantime.
type quiescence struct {
	server     *Server
	timer      sim.Timer
	lastTick   sim.Time // time of the most recent tick
	quiescedAt sim.Time // when ticking stopped, which for a follower is the time of its last heartbeat
	quiesced   bool
	resumedAt  sim.Time
}

// quiesceNotice tells a follower that the leader will skip its heartbeats from now on.
type quiesceNotice struct{}

const (
	// ticksBetweenQuiesceAttempts is the number of ticks between a leader's attempts to quiesce the cluster. The value is
	// arbitrary.
	ticksBetweenQuiesceAttempts = 16
	// minQuiesceElectionTimeout is the shortest election timeout at which followers cannot lose their leader by chance.
	// etcd recommends ten times the message latency (tuning guide, v3.6); this is ten times the highest latency at which
	// checkers may quiesce.
	minQuiesceElectionTimeout = 500 * time.Millisecond
)

// tryQuiesceAll quiesces all members if they are all connected. After an idle period, every follower has caught up.
func (r *quiescence) tryQuiesceAll() {
	s := r.server
	if s.config.ElectionTimeout < minQuiesceElectionTimeout || slices.ContainsFunc(s.peers.peers, func(x *peer) bool {
		// with clock drift, one of the two members must keep logging warnings
		return x.activeSince < 0 || s.peers.clockDrift(x).Abs() > time.Second
	}) {
		return
	}
	if r.tryQuiesce() {
		for _, x := range s.peers.peers {
			x.outboundConn.Send(&quiesceNotice{})
		}
	}
}

// tryQuiesce stops the tick timer unless something has changed recently. It reports whether it did.
func (r *quiescence) tryQuiesce() bool {
	if r.quiesced || !r.server.process.Machine().Datacenter().TryQuiesceChecker(r) {
		return false
	}
	r.quiesced, r.quiescedAt = true, r.server.kernel.Now()
	r.timer.Stop()
	return true
}

// Resume restarts ticking on the original schedule and accounts for the skipped ticks and heartbeats.
func (r *quiescence) Resume() {
	s := r.server
	now := r.server.kernel.Now()
	period := r.server.config.HeartbeatInterval
	r.quiesced, r.resumedAt = false, now
	skipped := now.Sub(r.lastTick) / period
	r.lastTick = r.lastTick.Add(skipped * period)
	s.lastTickAt = r.lastTick
	r.timer = s.scope.ScheduleRunnerAt(r.lastTick.Add(period), "raft tick", s)
	if s.isLeader() {
		s.electionTimer.skipLeaderTicks(int(skipped))
		if s.process.Observed() {
			s.reportTimers(false)
		}
		return
	}
	if heard := r.quiescedAt.Add(now.Sub(r.quiescedAt) / period * period); heard > s.lastLeaderContact {
		s.lastLeaderContact = heard
	}
	s.electionTimer.resetFollowerTicks(r.lastTick > s.lastLeaderContact)
	if s.process.Observed() {
		s.reportResumedElectionTimer()
	}
}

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
type rest struct {
	server  *Server
	timer   sim.Timer
	ticked  sim.Time // time of the most recent tick
	begun   sim.Time // when ticking stopped, which for a follower is the time of its last heartbeat
	resting bool
	ended   sim.Time
}

// quiesceNotice tells a follower that the leader will skip its heartbeats from now on.
type leaderRests struct{}

const (
	// quiesceCheckTicks is the number of ticks between a leader's attempts to quiesce the cluster. The value is
	// arbitrary.
	restEvery = 16
	// minQuiesceElectionTimeout is the shortest election timeout at which followers cannot lose their leader by chance.
	// etcd recommends ten times the message latency (tuning guide, v3.6); this is ten times the highest latency at which
	// checkers may quiesce.
	patient = 500 * time.Millisecond
)

// tryQuiesceAll quiesces all members if they are all connected. After an idle period, every follower has caught up.
func (r *rest) propose() {
	s := r.server
	if s.config.Election < patient || slices.ContainsFunc(s.peers.order, func(x *peer) bool {
		return x.since < 0 || s.peers.clockDrift(x).Abs() > time.Second // with clock drift, one of the two members must keep logging warnings
	}) {
		return
	}
	if r.begin() {
		for _, x := range s.peers.order {
			x.out.Send(&leaderRests{})
		}
	}
}

// tryQuiesce stops the tick timer unless something has changed recently. It reports whether it did.
func (r *rest) begin() bool {
	if r.resting || !r.server.process.Machine().Datacenter().Rest(r) {
		return false
	}
	r.resting, r.begun = true, r.server.kernel.Now()
	r.timer.Stop()
	return true
}

// Resume restarts ticking on the original schedule and accounts for the skipped ticks and heartbeats.
func (r *rest) Resume() {
	s, now, period := r.server, r.server.kernel.Now(), r.server.config.Heartbeat
	r.resting, r.ended = false, now
	skipped := now.Sub(r.ticked) / period
	r.ticked = r.ticked.Add(skipped * period)
	s.tickedAt = r.ticked
	r.timer = s.scope.AtRun(r.ticked.Add(period), "raft tick", s)
	if s.isLeader() {
		s.elections.leaderTicked(int(skipped))
		return
	}
	if heard := r.begun.Add(now.Sub(r.begun) / period * period); heard > s.heardAt {
		s.heardAt = heard
	}
	s.elections.followerTicked(r.ticked > s.heardAt)
}

package raft

import (
	"time"

	"ksim/sim"
)

// quiescence holds a member's tick timer and the state needed to suspend it. In an idle cluster every heartbeat is
// answered and ticks have no effect, so a leader with healthy followers tells all members to quiesce. They stop ticking
// until something changes (see sim/hardware/quiesce.go), and then resume as if they had never stopped. Reads and
// writes continue in the meantime. Members that the leader cannot reach do not prevent this: heartbeats to them would be
// lost, and the others keep dialing them.
type quiescence struct {
	server     *Server
	timer      sim.Timer // the next tick or, while quiesced, the next call of keepStreamsAlive
	lastTick   sim.Time  // time of the most recent tick
	quiescedAt sim.Time  // when ticking stopped, which for a follower is the time of its last heartbeat
	quiesced   bool
	resumedAt  sim.Time
}

// quiesceNotice tells a follower that the leader will skip its heartbeats from now on.
type quiesceNotice struct {
	// keepStreamsAlive is set if some member is unreachable from the leader. The other members must then keep logging warnings about
	// it, and keep sending it link heartbeats if they can reach it, because it does not get this notice.
	keepStreamsAlive bool
}

const (
	// ticksBetweenQuiesceAttempts is the number of ticks between a leader's attempts to quiesce the cluster. The value is
	// arbitrary.
	ticksBetweenQuiesceAttempts = 16
	// ticksBetweenKeepAlives is the number of ticks between two calls of peerTransport.keepAlive.
	ticksBetweenKeepAlives = 16
	// minQuiesceElectionTimeout is the shortest election timeout at which followers cannot lose their leader by chance.
	// etcd recommends ten times the message latency (tuning guide, v3.6); this is ten times the highest latency at which
	// checkers may quiesce.
	minQuiesceElectionTimeout = 500 * time.Millisecond
)

// tryQuiesceAll quiesces the leader and its followers, if they are a quorum and all other members are unreachable. After an
// idle period, every follower has caught up.
func (q *quiescence) tryQuiesceAll() {
	s := q.server
	if s.config.ElectionTimeout < minQuiesceElectionTimeout || !s.peers.quorumConnectedSince(s.kernel.Now()) {
		return
	}
	notice := &quiesceNotice{}
	for _, x := range s.peers.peers {
		switch {
		case s.peers.clockDrift(x).Abs() > time.Second: // do not quiesce: the leader or this peer must keep logging clock drift warnings
			return
		case x.isUnreachable():
			notice.keepStreamsAlive = true
		case x.activeSince < 0:
			return
		}
	}
	if !q.tryQuiesce(notice) {
		return
	}
	for _, x := range s.peers.peers {
		if x.activeSince >= 0 {
			x.outboundConn.Send(notice)
		}
	}
}

// isUnreachable reports whether no stream to or from the peer works, and the last dial has failed. The stream to a
// peer that has vanished stays open until TCP gives up.
func (p *peer) isUnreachable() bool {
	if p.outboundConn != nil && p.outboundConn.Healthy() {
		return false
	}
	return p.inboundConn == nil && p.dialError != nil && !p.handshakeFails
}

// tryQuiesce stops the tick timer unless something has changed recently. It reports whether it did.
func (q *quiescence) tryQuiesce(notice *quiesceNotice) bool {
	if q.quiesced || !q.server.process.Machine().Datacenter().TryQuiesceChecker(q) {
		return false
	}
	q.quiesced, q.quiescedAt = true, q.server.kernel.Now()
	q.timer.Stop()
	if notice.keepStreamsAlive {
		q.keepStreamsAlive()
	}
	return true
}

// keepStreamsAlive sends link heartbeats and times out idle streams, as ticks normally do. It repeats until the member resumes.
func (q *quiescence) keepStreamsAlive() {
	s := q.server
	q.timer = s.scope.After(ticksBetweenKeepAlives*s.config.HeartbeatInterval, "peer keepalive", q.keepStreamsAlive)
	s.peers.keepAlive()
}

// onStreamChanged wakes a quiesced cluster when a stream to a peer opens or breaks, because that peer may now need heartbeats.
func (q *quiescence) onStreamChanged() {
	if q.quiesced {
		q.server.process.WakePeriodicCheckers()
	}
}

// Resume restarts ticking on the original schedule and accounts for the skipped ticks and heartbeats.
func (q *quiescence) Resume() {
	s := q.server
	now := q.server.kernel.Now()
	period := q.server.config.HeartbeatInterval
	q.quiesced, q.resumedAt = false, now
	skipped := now.Sub(q.lastTick) / period
	q.lastTick = q.lastTick.Add(skipped * period)
	s.lastTickAt = q.lastTick
	q.timer.Stop()
	q.timer = s.scope.ScheduleRunnerAt(q.lastTick.Add(period), "raft tick", s)
	if s.isLeader() {
		s.electionTimer.skipLeaderTicks(int(skipped))
		if s.process.Observed() {
			s.reportTimers(false)
		}
		return
	}
	if lastHeardAt := q.quiescedAt.Add(now.Sub(q.quiescedAt) / period * period); lastHeardAt > s.lastLeaderContact {
		s.lastLeaderContact = lastHeardAt
	}
	s.electionTimer.resetFollowerTicks(q.lastTick > s.lastLeaderContact)
	if s.process.Observed() {
		s.reportResumedElectionTimer()
	}
}

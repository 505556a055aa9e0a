package raft

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft/logline"
)

// emitLeadershipChange emits trace events for changes of leadership. Missing heartbeats have no event of their own, so
// an election is attributed to whatever happened to the silent machine.
func (s *Server) emitLeadershipChange(wasRole etcdraft.StateType, wasLead uint64) {
	name := s.config.Name
	if s.lead != etcdraft.None {
		s.silentLeaderID = etcdraft.None
	}
	switch {
	case s.role == etcdraft.StateLeader && wasRole != etcdraft.StateLeader:
		s.term = s.raftNode.BasicStatus().GetTerm()
		id := s.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "BecameLeader", Object: "etcdmember/" + name,
			Message: fmt.Sprintf("%s was elected leader at term %d", name, s.term), Count: int64(s.term),
			Cause: s.leaderLostEvent})
		s.kernel.SetCause(id)
		s.emitQuorumRegained()
		s.leaderLostEvent = 0
	case wasRole == etcdraft.StateLeader && s.role != etcdraft.StateLeader:
		reason, text := "SteppedDown", name+" is no longer leader"
		event := sim.Event{Level: sim.LevelSignificant, Object: "etcdmember/" + s.config.Name}
		switch term := s.raftNode.BasicStatus().GetTerm(); {
		case s.lead != etcdraft.None || s.stopping:
		case term > s.term:
			text = fmt.Sprintf("%s stepped down: it was told of a higher term, %d", name, term)
		default:
			text = name + " stepped down: it did not hear from a majority of the members within an election timeout"
			event.Cause = s.stallCause(s.kernel.Now().Add(-s.config.ElectionTimeout))
			// A membership change up to two election timeouts ago may be the cause. A new member counts as active in the first quorum check, so
			// if it has not started, only the second check fails.
			if s.kernel.Now().Sub(s.confChangedAt) <= 2*s.config.ElectionTimeout {
				event.Cause = max(event.Cause, s.confChangeCause) // use the more recent cause
			}
			event.Setting, event.Wait = "election-timeout", s.config.ElectionTimeout
		}
		event.Reason, event.Message = reason, text
		s.emitLeaderLoss(event)
	case s.lead == etcdraft.None && wasLead != etcdraft.None:
		event := sim.Event{Level: sim.LevelDetail, Reason: "LostLeader", Object: "etcdmember/" + s.config.Name}
		if s.role == etcdraft.StatePreCandidate || s.role == etcdraft.StateCandidate {
			s.silentLeaderID = wasLead
			event.Cause = s.peerSilenceCause(wasLead, s.lastLeaderContact)
			event.Setting, event.Wait = "election-timeout", s.kernel.Now().Sub(s.lastLeaderContact)
			event.Message = fmt.Sprintf("%s has not heard from the leader for %s and starts an election", name,
				event.Wait.Round(100*time.Millisecond))
		}
		s.emitLeaderLoss(event)
	case s.lead != etcdraft.None && wasLead == etcdraft.None:
		s.emitQuorumRegained()
		s.leaderLostEvent = 0
	}
}

// emitLeaderLoss emits the event with which the member has lost its leader, and makes it the current cause.
func (s *Server) emitLeaderLoss(event sim.Event) {
	s.leaderLostEvent = s.scope.Emit(event)
	s.latestLeaderLostEvent = s.leaderLostEvent
	s.kernel.SetCause(s.leaderLostEvent)
}

// peerSilenceCause returns the trace event that may explain why a member has sent nothing since the given time: a cluster ID
// mismatch, or a fault of the member, of the network path, or of the disk that it syncs before sending.
func (s *Server) peerSilenceCause(id uint64, since sim.Time) sim.EventID {
	for _, x := range s.peers.peers {
		if m := s.peerMachine(x); x.id == id && m != nil {
			return cmp.Or(x.clusterIDMismatchEvent, s.process.NoResponseCause(m, s.process.Name, since),
				m.Disk().SlowdownCause(s.config.HeartbeatInterval, since),
				m.SlowLinkCause(s.process.Machine(), s.config.ElectionTimeout/2, since), // a round trip outlasts the election timeout
				s.peerFirewallCause(x, m, since))
		}
	}
	return 0
}

// peerFirewallCause returns the trace event that made a firewall block the peer on machine m since the given time, or 0. A rule that has
// left the established connection intact does not count.
func (s *Server) peerFirewallCause(x *peer, m *hardware.Machine, since sim.Time) sim.EventID {
	stayedConnected := x.inboundConn != nil && x.activeSince >= 0 && x.activeSince <= since
	if stayedConnected && x.inboundConn.ReachablePeer() != nil {
		return 0
	}
	_, port, _ := hardware.SplitAddress(x.urls[0]) // cannot fail: peerMachine has parsed the URL
	return s.process.Machine().FirewallCause(m, port, since)
}

// stallCause returns the trace event that may explain why the member has made no progress since the given time, or 0 if
// unknown. It checks in order whether the leader was unreachable, whether a majority was unreachable (returning the
// fault that broke the quorum), whether the member's own disk was slow, whether its last leader is still unreachable, and
// whether it has lost a leader since, and with it the proposals that it had forwarded.
func (s *Server) stallCause(since sim.Time) sim.EventID {
	if s.cluster == nil { // the member is still starting
		return 0
	}
	var lost []sim.EventID
	for _, m := range s.cluster.members {
		if m.IsLearner || m.ID == s.id {
			continue
		}
		if id := s.peerSilenceCause(m.ID, since); id != 0 {
			if m.ID == s.lead {
				return id
			}
			lost = append(lost, id)
		}
	}
	slices.Sort(lost)
	if spare := (s.cluster.voterCount() - 1) / 2; len(lost) > spare {
		return lost[spare]
	}
	if id := s.process.Machine().Disk().SlowdownCause(s.config.HeartbeatInterval, since); id != 0 {
		return id
	}
	if s.silentLeaderID != etcdraft.None { // Check the last leader too: the other members may still follow it while this one cannot reach it.
		return s.peerSilenceCause(s.silentLeaderID, since)
	}
	if lost := s.latestLeaderLostEvent; lost != 0 && s.kernel.Trace().TimeOf(lost) >= since {
		return lost
	}
	return 0
}

// emitAlarmEvent emits a trace event about the member that an alarm belongs to. A member that was removed is named by its ID.
func (s *Server) emitAlarmEvent(a AlarmMember, reason, what string) {
	name := logline.FormatID(a.MemberID)
	for _, m := range s.cluster.members {
		if m.ID == a.MemberID {
			name = cmp.Or(m.Name, name)
		}
	}
	s.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: reason, Object: "etcdmember/" + name,
		Message: fmt.Sprintf("the alarm %s of %s %s", a.Alarm, name, what), Name: a.Alarm.String()})
}

// traceNameOfMember returns a member's name for trace events. A member that has never started has no name yet. It gets its machine's name,
// or its ID if the machine is unknown or hosts another member.
func (s *Server) traceNameOfMember(m Member) string {
	if known := s.cluster.members.find(m.ID); known != nil {
		m = *known
	}
	machine := s.peerMachine(&peer{urls: m.PeerURLs})
	sharesMachine := slices.ContainsFunc(s.cluster.members, func(other *Member) bool {
		return other.ID != m.ID && s.peerMachine(&peer{urls: other.PeerURLs}) == machine
	})
	if m.Name == "" && machine != nil && !sharesMachine {
		return machine.Name
	}
	return cmp.Or(m.Name, logline.FormatID(m.ID))
}

// emitMembershipChange emits a trace event for a change of the member list. Only the member that got the request emits it.
func (s *Server) emitMembershipChange(name string, kind pb.ConfChangeType, isPromotion bool) {
	var what string
	switch {
	case kind == pb.ConfChangeUpdateNode:
		return
	case kind == pb.ConfChangeRemoveNode:
		what = "is removed from the member list"
	case isPromotion:
		what = "is promoted to a voting member"
	case kind == pb.ConfChangeAddLearnerNode:
		what = "is added as a learner"
	default:
		what = "is added as a voting member"
	}
	if voters := s.cluster.voterCount(); kind != pb.ConfChangeAddLearnerNode || isPromotion {
		what += fmt.Sprintf(": a quorum is now %d of %d", voters/2+1, voters)
	}
	s.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "MembershipChanged", Object: "etcdmember/" + name,
		Message: name + " " + what})
}

// peerMachine returns the machine that a peer's URL points to, nil if there is none.
func (s *Server) peerMachine(x *peer) *hardware.Machine {
	if len(x.urls) == 0 {
		return nil
	}
	host, _, err := hardware.SplitAddress(x.urls[0])
	if err != nil {
		return nil
	}
	return s.process.Machine().Datacenter().Machine(host)
}

func (s *Server) emitQuorumLost() {
	if s.quorumLost || len(s.cluster.members) < 2 {
		return
	}
	s.quorumLost = true
	cause := s.leaderLostEvent
	if cause == 0 { // The member has had no leader since its start.
		cause = s.stallCause(s.kernel.Now())
	}
	s.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "QuorumLost", Object: "etcdmember/" + s.config.Name,
		Cause: cause,
		Message: s.config.Name + " has had no leader for three election timeouts: " +
			"nothing can be written through it"})
}

func (s *Server) emitQuorumRegained() {
	if !s.quorumLost {
		return
	}
	s.quorumLost = false
	s.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "QuorumRegained", Object: "etcdmember/" + s.config.Name,
		Message: s.config.Name + " has a leader again", Cause: s.quorumRecoveryCause()})
}

// quorumRecoveryCause returns the trace event that brought the quorum back, or 0 if unknown. That is the repair of the member that
// reconnected last, which need not be the member whose failure broke the quorum.
func (s *Server) quorumRecoveryCause() sim.EventID {
	trace, machine := s.kernel.Trace(), s.process.Machine().Name
	lostAt := s.process.StartedAt()
	if s.leaderLostEvent != 0 {
		lostAt = trace.TimeOf(s.leaderLostEvent)
	}
	repair := trace.RecoveryEventOn(machine, s.leaderLostEvent)
	reconnectedAt := lostAt
	for _, x := range s.peers.peers {
		activeSince := x.activeSince
		if now := s.kernel.Now(); activeSince < 0 && s.peerSilenceCause(x.id, now) == 0 {
			activeSince = now // Count a reachable peer as active even without a stream, because etcd then sends votes as individual HTTP requests.
		}
		if activeSince <= reconnectedAt {
			continue
		}
		if id := trace.RecoveryEventOn(machine, s.peerSilenceCause(x.id, lostAt)); id != 0 {
			repair, reconnectedAt = id, activeSince
		}
	}
	return repair
}

package raft

import (
	"time"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim/hardware"
)

// This file contains what a hardware.Observer needs to understand etcd's messages and timers.

// WireMessage is the content of a message between two members, or between a client and a member. It is the zero value for
// handshakes and other messages that only maintain the connection.
type WireMessage struct {
	Raft *pb.Message // set for a message between members; the other fields are for clients

	CallID     uint64 // shared by a request and its responses on the same connection
	Request    any
	Canceled   bool // the client has given up the call
	IsResponse bool
	Response   any
	Err        error
	MoreFollow bool // the response is one message of a stream
}

// WireMessageOf returns the content of a payload that was sent with hardware.Conn.Send.
func WireMessageOf(payload any) WireMessage {
	switch m := payload.(type) {
	case *pb.Message:
		return WireMessage{Raft: m}
	case *peerHello:
		return WireMessageOf(m.request)
	case *messagePost:
		return WireMessage{Raft: m.message}
	case *snapshotPost:
		return WireMessage{Raft: m.message}
	case *clientRequest:
		return WireMessage{CallID: m.id, Request: m.request}
	case *clientCancel:
		return WireMessage{CallID: m.id, Canceled: true}
	case *serverResponse:
		return WireMessage{CallID: m.id, IsResponse: true, Response: m.response, Err: m.err, MoreFollow: m.moreFollow}
	}
	return WireMessage{}
}

// ProposalID returns the ID of the proposal that a log entry holds, or 0 for an empty entry or a change of membership.
func ProposalID(e *pb.Entry) uint64 {
	if e.GetType() != pb.EntryNormal || len(e.Data) == 0 {
		return 0
	}
	d := decoder{buf: e.Data}
	d.byte() // skip the byte that holds the kind of proposal
	return d.uint()
}

// ProposalNotification is passed to the observer (see hardware.Process.Note) when a member has made a Raft proposal, usually for the
// request that has just arrived.
type ProposalNotification struct{ ID uint64 }

// ApplyNotification is passed to the observer (see hardware.Process.Note) when a member is about to apply a committed proposal.
type ApplyNotification struct {
	ID       uint64
	Index    uint64
	Revision int64 // the revision that results if the proposal changes a key
}

// The names under which a member's timers are reported to observers. They match etcd's flags.
const (
	ElectionTimeoutSetting   = "election-timeout"
	HeartbeatIntervalSetting = "heartbeat-interval"
)

// IsPeriodicHeartbeat reports whether a message that the member is sending is a regular heartbeat, sent on a tick. A leader also sends
// heartbeats to confirm its leadership for linearizable reads. Those have a Context, but so does a regular heartbeat while a read is
// waiting, so the time of the last tick is checked as well.
func (s *Server) IsPeriodicHeartbeat(m *pb.Message) bool {
	return m.GetType() == pb.MsgHeartbeat && (len(m.Context) == 0 || s.lastTickAt == s.kernel.Now())
}

// reportTimers reports the leader's heartbeat timer, or the election timer of another voting member. Raft counts time in ticks, so a
// message from the leader moves the election deadline only once per tick. If heartbeat is true, a heartbeat has just arrived, and
// the timer is reported as reset even if its deadline has not moved.
func (s *Server) reportTimers(heartbeat bool) {
	q, p := &s.quiescence, s.process
	if q.quiesced || q.lastTick == 0 {
		return
	}
	period := s.config.HeartbeatInterval
	if s.isLeader() {
		p.ReportTimer(HeartbeatIntervalSetting, "", q.lastTick, q.lastTick.Add(period))
	} else {
		p.ReportTimerStopped(HeartbeatIntervalSetting, "")
	}
	if s.isLeader() || s.isLearner() {
		p.ReportTimerStopped(ElectionTimeoutSetting, "")
		return
	}
	ticks := s.electionTimer.ticksLeft()
	if s.tickPending {
		ticks--
	}
	deadline := q.lastTick.Add(time.Duration(ticks) * period)
	if *s.electionTimer.elapsed == 0 && (heartbeat || deadline != s.reportedElectionTimer.Deadline) {
		s.reportedElectionTimer.Start = s.kernel.Now()
	}
	s.reportedElectionTimer.Start = max(s.reportedElectionTimer.Start, s.startedAt)
	s.reportedElectionTimer.Deadline = deadline
	p.ReportTimer(ElectionTimeoutSetting, "", s.reportedElectionTimer.Start, deadline)
}

// reportResumedElectionTimer reports the election timer of a follower that has just accounted for its skipped heartbeats.
func (s *Server) reportResumedElectionTimer() {
	left := time.Duration(s.electionTimer.ticksLeft()) * s.config.HeartbeatInterval
	s.reportedElectionTimer = hardware.Countdown{Start: s.lastLeaderContact, Deadline: s.quiescence.lastTick.Add(left)}
	s.reportTimers(false)
}

// Schedule implements hardware.ScheduledChecker. It tells an observer what the member skips while it is quiesced: a leader's
// heartbeats, or the resets of the election timer that they would cause in a follower.
func (q *quiescence) Schedule() hardware.Schedule {
	s := q.server
	period := s.config.HeartbeatInterval
	schedule := hardware.Schedule{Process: s.process, Period: period}
	switch {
	case s.isLeader():
		schedule.Last = q.lastTick
		schedule.Timers = []hardware.TimerReset{{Setting: HeartbeatIntervalSetting, Length: period}}
		for _, x := range s.peers.peers {
			if x.isUnreachable() {
				continue
			}
			heartbeat := &pb.Message{Type: new(pb.MsgHeartbeat), To: new(x.id)}
			schedule.Exchanges = append(schedule.Exchanges, hardware.Exchange{Request: heartbeat})
		}
	case s.isLearner():
		return hardware.Schedule{}
	default:
		schedule.Last = s.reportedElectionTimer.Start
		length := s.reportedElectionTimer.Deadline.Sub(s.reportedElectionTimer.Start)
		schedule.Timers = []hardware.TimerReset{{Setting: ElectionTimeoutSetting, Length: length}}
	}
	schedule.Next = schedule.Last.Add(period)
	return schedule
}

// IsPreCandidate reports whether the member is in raft's pre-vote phase. Role returns "candidate" for such a member.
func (s *Server) IsPreCandidate() bool { return s.role == etcdraft.StatePreCandidate }

// LastIndex returns the index of the last entry in the member's log, even if it is still being written to disk.
func (s *Server) LastIndex() uint64 {
	if entries := s.currentReady.Entries; s.persistingReady && len(entries) > 0 {
		return entries[len(entries)-1].GetIndex()
	}
	return s.raftLog.lastIndex()
}

// Version returns the member's version of etcd, such as 3.6.4.
func (s *Server) Version() string { return s.config.Version }

package observer

import (
	"slices"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/internal/report/film"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// raftRequestKey groups the Raft requests that an etcd member receives by their sender and kind.
type raftRequestKey struct {
	from uint64
	kind film.MessageKind
}

// describeRaftMessage describes a message that a member sends to another.
func (o *Observer) describeRaftMessage(m *message, r *pb.Message, member *hardware.Process) {
	sender := o.process(member)
	m.Lens = film.LensRaft
	m.RaftTerm = r.GetTerm()
	m.Failed = r.GetReject()
	switch r.GetType() {
	case pb.MsgHeartbeat:
		o.describeHeartbeat(m, r, member)
	case pb.MsgHeartbeatResp:
		describeHeartbeatResponse(m, r, sender)
	case pb.MsgProp:
		m.Kind = film.RaftProposal
		m.Label = "forward the write"
		m.attachWrite(o.writes.inEntries(r.Entries))
	case pb.MsgApp:
		o.describeAppend(m, r)
	case pb.MsgAppResp:
		describeAppendResponse(m, r, sender)
	case pb.MsgPreVote:
		o.beginRaftExchange(m, r, film.RaftPreVote)
		m.Label = "would you vote for me?"
	case pb.MsgVote:
		o.beginRaftExchange(m, r, film.RaftVote)
		m.Label = "vote for me in term " + formatNumber(m.RaftTerm)
	case pb.MsgPreVoteResp, pb.MsgVoteResp:
		describeVoteResponse(m, r, sender)
	case pb.MsgSnap:
		m.Kind = film.RaftOther
		m.Index = r.GetSnapshot().GetMetadata().GetIndex()
		m.Label = "snapshot up to entry " + formatNumber(m.Index)
	case pb.MsgTimeoutNow:
		m.Kind = film.RaftOther
		m.Label = "take over now"
	case pb.MsgTransferLeader:
		m.Kind = film.RaftOther
		m.Label = "hand over leadership"
	case pb.MsgReadIndex:
		describeReadMessage(m, "what is committed?")
	case pb.MsgReadIndexResp:
		m.Index = r.GetIndex()
		describeReadMessage(m, "up to entry "+formatNumber(m.Index))
	default:
		m.Kind = film.RaftOther
		m.Label = r.GetType().String()
	}
}

func formatNumber(n uint64) string { return strconv.FormatUint(n, 10) }

// describeReadMessage describes a message that only serves a linearizable read.
func describeReadMessage(m *message, label string) {
	m.Kind = film.RaftOther
	m.Lens = backgroundLens
	m.Label = label
}

func (o *Observer) beginRaftExchange(m *message, r *pb.Message, kind film.MessageKind) {
	m.Kind = kind
	m.raftRequest = raftRequestKey{r.GetFrom(), kind}
	o.beginExchange(m)
}

// maxUnansweredRaftRequests limits how many unanswered Raft requests of one kind and sender are remembered for an etcd member. A heuristic:
// more than arrive during one fsync of the member's log.
const maxUnansweredRaftRequests = 256

func (p *processState) receiveRaftRequest(m *message) {
	if p.unansweredRaft == nil {
		p.unansweredRaft = map[raftRequestKey][]*message{}
	}
	waiting := p.unansweredRaft[m.raftRequest]
	if len(waiting) == maxUnansweredRaftRequests {
		waiting = waiting[1:]
	}
	p.unansweredRaft[m.raftRequest] = append(waiting, m)
}

// answerRaftRequests records m as the response to the latest unanswered request for which covers returns true. Earlier requests for
// which it returns true are forgotten, and get no response of their own.
func (p *processState) answerRaftRequests(m *message, key raftRequestKey, covers func(request *message) bool) {
	waiting := p.unansweredRaft[key]
	for _, request := range slices.Backward(waiting) {
		if covers(request) {
			m.markAsResponseTo(request)
			p.unansweredRaft[key] = slices.DeleteFunc(waiting, covers)
			return
		}
	}
}

func anyRequest(*message) bool { return true }

func (o *Observer) describeHeartbeat(m *message, r *pb.Message, member *hardware.Process) {
	if server, isRunning := member.ObservableState().(*raft.Server); isRunning && !server.IsPeriodicHeartbeat(r) {
		describeReadMessage(m, "am I still the leader?")
	} else {
		m.Kind = film.RaftHeartbeat
		m.Label = "heartbeat"
	}
	m.raftRequest = raftRequestKey{r.GetFrom(), film.RaftHeartbeat}
	o.beginExchange(m)
}

// describeHeartbeatResponse fills in m as the response to the oldest unanswered heartbeat of the same term. That is the right one,
// because a member answers every heartbeat, in order.
func describeHeartbeatResponse(m *message, r *pb.Message, sender *processState) {
	m.Kind = film.RaftHeartbeatResponse
	m.Label = "OK"
	key := raftRequestKey{r.GetTo(), film.RaftHeartbeat}
	waiting := sender.unansweredRaft[key]
	// A heartbeat of an earlier term may have been ignored.
	i := slices.IndexFunc(waiting, func(request *message) bool { return request.RaftTerm == m.RaftTerm })
	if i < 0 {
		return
	}
	m.markAsResponseTo(waiting[i])
	if waiting[i].Kind != film.RaftHeartbeat {
		describeReadMessage(m, "yes")
	}
	sender.unansweredRaft[key] = slices.Delete(waiting, 0, i+1)
}

func (o *Observer) describeAppend(m *message, r *pb.Message) {
	if len(r.Entries) == 0 {
		m.Kind = film.RaftCommit
		m.Index = r.GetCommit()
		m.Label = "entry " + formatNumber(m.Index) + " is committed"
		w, _ := o.writes.byIndex.get(m.Index)
		m.attachWrite(w)
		return
	}
	o.beginRaftExchange(m, r, film.RaftAppend)
	m.Index = r.Entries[len(r.Entries)-1].GetIndex()
	m.Label = "entry " + formatNumber(m.Index)
	if len(r.Entries) > 1 {
		m.Label = "entries " + formatNumber(r.Entries[0].GetIndex()) + " to " + formatNumber(m.Index)
	}
	o.writes.recordAppend(r.Entries)
	m.attachWrite(o.writes.inEntries(r.Entries))
}

func describeAppendResponse(m *message, r *pb.Message, sender *processState) {
	m.Kind = film.RaftAppendResponse
	m.Index = r.GetIndex()
	key := raftRequestKey{r.GetTo(), film.RaftAppend}
	if r.GetReject() {
		m.Label = "my log does not match"
		sender.answerRaftRequests(m, key, anyRequest)
		m.write = nil
		m.Object = ""
		return
	}
	m.Label = "I have entry " + formatNumber(m.Index)
	sender.answerRaftRequests(m, key, func(request *message) bool { return request.Index <= m.Index })
	m.attachWrite(m.write)
}

// describeRedundantAck describes a follower's response to a message that only advances the commit index. That response tells the leader
// nothing new.
func describeRedundantAck(m *message) {
	m.Kind = film.RaftOther
	m.Lens = backgroundLens
	m.Label = "OK"
}

func describeVoteResponse(m *message, r *pb.Message, sender *processState) {
	m.Kind = film.RaftVoteResponse
	asked := film.RaftVote
	if r.GetType() == pb.MsgPreVoteResp {
		m.Kind = film.RaftPreVoteResponse
		asked = film.RaftPreVote
	}
	m.Label = "yes"
	if r.GetReject() {
		m.Label = "no"
	}
	sender.answerRaftRequests(m, raftRequestKey{r.GetTo(), asked}, anyRequest)
}

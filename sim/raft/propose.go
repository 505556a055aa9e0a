package raft

import (
	"bytes"
	"encoding/binary"
	"sort"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim"
)

// proposalTracker tracks the proposals that the member is waiting for. It corresponds to etcd's wait.Wait with the
// timeouts of processInternalRaftRequestOnce.
type proposalTracker struct {
	server *Server
	// proposals in start order, which is also ID and deadline order; completed ones are removed lazily
	queue            []proposalSlot
	queueHeadIndex   int         // number of leading entries in queue that have been removed
	waitingForLeader []*proposal // proposals not yet passed to raft, because node.Propose blocks while there is no leader
	timer            sim.Timer
	lastID           uint64
	encodeBuffer     []byte // a buffer for encoding entries
}

type proposal struct {
	id         uint64
	startedAt  sim.Time
	data       []byte         // the encoded request; nil once it has been passed to raft
	confChange *pb.ConfChange // set instead of data for a configuration change
	responder  responder
}

// proposalSlot is a proposal's entry in the queue. It drops its reference to the proposal on completion.
type proposalSlot struct {
	id        uint64
	startedAt sim.Time
	proposal  *proposal // nil once the proposal has completed
}

// discardResponse is the responder for proposals whose result is not needed.
var discardResponse = responderFunc(func(any, error) {})

// nextID returns a request ID built from the member ID, a timestamp and a counter, like etcd's idutil.
func (p *proposalTracker) nextID() uint64 {
	if p.lastID == 0 {
		ms := uint64(p.server.process.Machine().Clock().Now().UnixMilli())
		p.lastID = p.server.id&0xffff<<48 | ms<<8&(1<<48-1)
	}
	p.lastID++
	return p.lastID
}

// propose submits a request to raft. The responder is called once with the response or an error.
func (s *Server) propose(request any, to responder) {
	if s.committed > s.applied+maxApplyGap {
		to.respond(nil, ErrTooManyRequests)
		return
	}
	id := s.proposals.nextID()
	data, size := s.proposals.encode(id, request)
	if size > s.config.MaxRequestBytes {
		to.respond(nil, ErrRequestTooLarge)
		return
	}
	if s.process.Observed() {
		s.process.Note(ProposalNotification{ID: id})
	}
	var x *proposal
	if call, ok := to.(*serverCall); ok {
		x = &call.proposal // a call makes at most one proposal, so use its embedded storage
	} else {
		x = new(proposal)
	}
	*x = proposal{id: id, data: data, responder: to}
	s.proposals.add(x)
}

// encode encodes a proposal into its own allocation. Entries must not share one, because a stored value points into its
// entry, and a single long-lived object would keep all of its neighbors alive.
func (p *proposalTracker) encode(id uint64, request any) (data []byte, size int) {
	p.encodeBuffer, size = encodeProposal(p.encodeBuffer[:0], id, request)
	return bytes.Clone(p.encodeBuffer), size
}

// proposeConfChange submits a membership change to raft.
func (s *Server) proposeConfChange(cc *pb.ConfChange, to responder) {
	id := s.proposals.nextID()
	cc.Id = new(id)
	s.proposals.add(&proposal{id: id, confChange: cc, responder: to})
}

func (p *proposalTracker) add(x *proposal) {
	s := p.server
	x.startedAt = s.kernel.Now()
	if n := len(p.queue); n == cap(p.queue) && 2*p.queueHeadIndex > n { // reuse the space of removed entries
		p.queue, p.queueHeadIndex = append(p.queue[:0], p.queue[p.queueHeadIndex:]...), 0
	}
	p.queue = append(p.queue, proposalSlot{x.id, x.startedAt, x})
	if !p.timer.Pending() {
		p.timer = s.scope.ScheduleRunnerAfter(s.config.requestTimeout(), "request time-out", p)
	}
	if s.lead == etcdraft.None {
		p.waitingForLeader = append(p.waitingForLeader, x)
		return
	}
	p.submit(x)
}

// submit passes a proposal to raft.
func (p *proposalTracker) submit(x *proposal) {
	s := p.server
	if !s.isLeader() && s.kernel.Broken("forwarding") {
		return
	}
	defer s.recoverRaftPanic()
	var err error
	if x.confChange != nil {
		err = s.raftNode.ProposeConfChange(x.confChange)
	} else {
		err = s.raftNode.Propose(x.data)
	}
	x.data, x.confChange = nil, nil
	if err != nil {
		p.finish(x.id, applyResult{nil, &Error{CodeUnknown, err.Error(), false}})
	}
	s.processPendingReadys()
}

// submitWaiting submits the proposals that were waiting for a leader.
func (p *proposalTracker) submitWaiting() {
	blocked := p.waitingForLeader
	p.waitingForLeader = nil
	if len(blocked) == 0 {
		return
	}
	p.server.scope.After(0, "leader known", func() {
		for i, x := range blocked {
			if p.server.lead == etcdraft.None {
				p.waitingForLeader = append(blocked[i:], p.waitingForLeader...)
				return
			}
			if p.isPending(x.id) {
				p.submit(x)
			}
		}
	})
}

// isPending reports whether a caller on this member is still waiting for the proposal.
func (p *proposalTracker) isPending(id uint64) bool {
	place := p.find(id)
	return place != nil && place.proposal != nil
}

// find returns a proposal's slot, or nil if it belongs to another member or has been removed. It relies on a member's
// IDs being increasing.
func (p *proposalTracker) find(id uint64) *proposalSlot {
	if id>>48 != p.lastID>>48 { // common case: the proposal belongs to another member
		return nil
	}
	order := p.queue[p.queueHeadIndex:]
	if n := len(order); n == 0 || id < order[0].id || id > order[n-1].id {
		return nil
	}
	i := sort.Search(len(order), func(i int) bool { return order[i].id >= id })
	if order[i].id != id {
		return nil
	}
	return &order[i]
}

// finish delivers the result to the proposal's responder, if it is still pending.
func (p *proposalTracker) finish(id uint64, o applyResult) {
	place := p.find(id)
	if place == nil || place.proposal == nil {
		return
	}
	to := place.proposal.responder
	place.proposal = nil
	to.respond(o.response, o.err)
}

// Run fails the proposals that have timed out.
func (p *proposalTracker) Run() {
	s := p.server
	for p.queueHeadIndex < len(p.queue) {
		if x := p.queue[p.queueHeadIndex].proposal; x != nil {
			left := s.config.requestTimeout() - s.kernel.Now().Sub(x.startedAt)
			if left > 0 {
				p.timer = s.scope.ScheduleRunnerAfter(left, "request time-out", p)
				return
			}
			err := s.timeoutError(x)
			s.kernel.SetCause(s.stallCause(x.startedAt))
			p.finish(x.id, applyResult{nil, err})
		}
		p.queueHeadIndex++
	}
}

// timeoutError returns the error for a proposal that was not applied in time (parseProposeCtxErr, v3.6).
func (s *Server) timeoutError(x *proposal) error {
	if x.data != nil || x.confChange != nil { // the proposal never got past node.Propose
		if !versionAtLeast(s.config.Version, 5, 10) {
			return errDeadlineWithoutCode
		}
		return ErrDeadline
	}
	if s.electedAt > 0 {
		lost := s.electedAt.Add(-2 * s.config.ElectionTimeout)
		if x.startedAt > lost && x.startedAt < s.electedAt {
			return ErrTimeoutLeaderFail
		}
	}
	switch {
	case s.lead == etcdraft.None:
	case s.isLeader():
		if !s.peers.quorumConnectedSince(x.startedAt) {
			return ErrTimeoutConnectionLost
		}
	default:
		if !s.peers.isActiveSince(s.lead, x.startedAt) {
			return ErrTimeoutConnectionLost
		}
	}
	return ErrTimeout
}

// linearizableReadLoop corresponds to etcd's linearizableReadLoop. It runs one ReadIndex round at a time, which serves all reads
// waiting for it.
type linearizableReadLoop struct {
	server              *Server
	nextRoundWaiters    []readWaiter // reads waiting for the next round
	currentRoundWaiters []readWaiter // reads waiting for the current round
	reusableWaiterSlice []readWaiter // an unused slice, kept for reuse
	roundRequestID      uint64       // request ID of the current round; 0 if there is none
	readIndex           uint64       // the index that must be applied before reading; 0 if not known yet
	started             sim.Time
	timer               sim.Timer
}

// readWaiter is notified once the member has applied everything that was committed when the read started, or with an
// error if that cannot be confirmed.
type readWaiter interface{ onReadReady(err error) }

type readWaiterFunc func(error)

func (fn readWaiterFunc) onReadReady(err error) { fn(err) }

// enqueue notifies waiter once the member has applied everything that is committed now.
func (r *linearizableReadLoop) enqueue(waiter readWaiter) {
	if r.server.kernel.Broken("linearizable read") {
		waiter.onReadReady(nil)
		return
	}
	r.nextRoundWaiters = append(r.nextRoundWaiters, waiter)
	if r.roundRequestID == 0 {
		r.startRound()
	}
}

func (r *linearizableReadLoop) startRound() {
	s := r.server
	r.currentRoundWaiters = r.nextRoundWaiters
	r.nextRoundWaiters = r.reusableWaiterSlice
	r.reusableWaiterSlice = nil
	r.roundRequestID = s.proposals.nextID()
	r.readIndex = 0
	r.started = s.kernel.Now()
	r.timer = s.scope.ScheduleRunnerAfter(readIndexRetry, "ReadIndex", r)
	r.sendReadIndex()
}

func (r *linearizableReadLoop) sendReadIndex() {
	s := r.server
	defer s.recoverRaftPanic()
	s.raftNode.ReadIndex(binary.BigEndian.AppendUint64(nil, r.roundRequestID))
	s.processPendingReadys()
}

// Run retries the ReadIndex request, or fails the round once the request timeout has expired.
func (r *linearizableReadLoop) Run() {
	s := r.server
	if r.roundRequestID == 0 || r.readIndex != 0 {
		return
	}
	waited := s.kernel.Now().Sub(r.started)
	left := s.config.requestTimeout() - waited
	if left <= 0 {
		s.log.warn("etcdserver/v3_server.go:1030", "timed out waiting for read index response (local node might have slow "+
			"network)", "timeout", s.config.requestTimeout())
		s.kernel.SetCause(s.stallCause(r.started))
		r.finishRound(ErrTimeout)
		return
	}
	s.log.warn("etcdserver/v3_server.go:1016", "waiting for ReadIndex response took too long, retrying", "sent-request-id",
		r.roundRequestID, "retry-timeout", readIndexRetry)
	r.timer = s.scope.ScheduleRunnerAfter(min(left, readIndexRetry), "ReadIndex", r)
	r.sendReadIndex()
}

// onReadState handles raft's response to a ReadIndex request.
func (r *linearizableReadLoop) onReadState(state etcdraft.ReadState) {
	if r.roundRequestID == 0 || len(state.RequestCtx) != 8 || binary.BigEndian.Uint64(state.RequestCtx) != r.roundRequestID || r.readIndex != 0 {
		return // the response belongs to an abandoned round
	}
	r.readIndex = max(state.Index, 1)
	r.timer.Stop()
	r.finishRoundIfApplied()
}

// finishRoundIfApplied finishes the current round if its read index has been applied.
func (r *linearizableReadLoop) finishRoundIfApplied() {
	if r.roundRequestID != 0 && r.readIndex != 0 && (r.server.applied >= r.readIndex || r.server.kernel.Broken("read after apply")) {
		r.finishRound(nil)
	}
}

func (r *linearizableReadLoop) leaderChanged() {
	if r.roundRequestID != 0 && r.readIndex == 0 {
		r.finishRound(ErrLeaderChanged)
	}
}

func (r *linearizableReadLoop) firstCommitInTerm() {
	if r.roundRequestID == 0 || r.readIndex != 0 {
		return
	}
	r.timer.Stop()
	r.timer = r.server.scope.ScheduleRunnerAfter(readIndexRetry, "ReadIndex", r)
	r.server.scope.After(0, "ReadIndex", func() {
		if r.roundRequestID != 0 && r.readIndex == 0 {
			r.sendReadIndex()
		}
	})
}

func (r *linearizableReadLoop) finishRound(err error) {
	waiting := r.currentRoundWaiters
	r.currentRoundWaiters = nil
	r.roundRequestID = 0
	r.readIndex = 0
	r.timer.Stop()
	for _, who := range waiting {
		who.onReadReady(err)
	}
	clear(waiting)
	r.reusableWaiterSlice = waiting[:0]
	if r.roundRequestID == 0 && len(r.nextRoundWaiters) > 0 {
		r.server.scope.After(0, "ReadIndex", func() {
			if r.roundRequestID == 0 && len(r.nextRoundWaiters) > 0 {
				r.startRound()
			}
		})
	}
}

// retryUntil calls try at the given interval until it returns true. If the deadline passes first, it calls gaveUp.
func (s *Server) retryUntil(deadline sim.Time, every time.Duration, try func() bool, gaveUp func()) {
	if try() {
		return
	}
	if s.kernel.Now().Add(every) > deadline {
		s.scope.At(deadline, "retry", gaveUp)
		return
	}
	s.scope.After(every, "retry", func() { s.retryUntil(deadline, every, try, gaveUp) })
}

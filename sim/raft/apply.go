package raft

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"ksim/sim"
	"ksim/sim/raft/logline"
)

// applyResult is the result of applying a proposal.
type applyResult struct {
	response any
	err      error
}

// apply applies committed entries in order. Entries are queued while the database is being committed or defragmented.
func (s *Server) apply(entries []*pb.Entry) {
	if s.backendBlocked {
		if len(s.unappliedEntries) == 0 {
			s.backend.blockedSince = s.kernel.Now()
		}
		s.unappliedEntries = append(s.unappliedEntries, entries...)
		s.process.NotifyObservableStateChanged() // Observers must see the new commit index now, because other members may apply these entries first.
		return
	}
	s.commitStoreIfDue()
	for _, e := range entries {
		if e.GetIndex() <= s.applied {
			continue
		}
		s.applyEntry(e)
		if !s.scope.Alive() {
			return
		}
		s.applied, s.appliedTerm = e.GetIndex(), e.GetTerm()
	}
	if len(entries) > 0 {
		s.backend.scheduleCommit(s)
		s.linearizableReads.finishRoundIfApplied()
		s.process.NotifyObservableStateChanged()
	}
}

func (s *Server) applyEntry(e *pb.Entry) {
	switch {
	case e.GetType() == pb.EntryConfChange:
		s.applyConfChange(e)
	case len(e.Data) == 0: // a new leader's first entry, or a configuration change that raft rejected
		s.linearizableReads.firstCommitInTerm()
		if s.isLeader() {
			s.lessor.promote(s.config.ElectionTimeout)
			s.monitorClusterVersion()
		}
	default:
		id, request := s.decodedEntries.decode(e.GetIndex(), e.Data)
		needResponse := s.proposals.isPending(id)
		if !needResponse && isReadOnlyRequest(request) || e.GetIndex() <= s.consistentIndex && !concernsMembership(request) {
			return
		}
		if s.process.Observed() {
			s.process.Note(ApplyNotification{ID: id, Index: e.GetIndex(), Revision: s.store.Revision() + 1})
		}
		result := s.applyUnlessCorrupt(request, needResponse)
		if result.err == ErrNoSpace {
			s.kernel.SetCause(s.alarmCause)
		}
		if result.err == ErrNoSpace && !s.hasAlarm(AlarmNoSpace) {
			s.log.warn("etcdserver/server.go:2023", "message exceeded backend quota; raising alarm", "quota-size-bytes",
				s.config.QuotaBytes, "quota-size", humanize.Bytes(uint64(s.config.QuotaBytes)), "error", ErrNoSpace.Error())
			s.raiseNoSpaceAlarm()
		}
		if needResponse {
			s.proposals.finish(id, result)
		}
	}
}

// concernsMembership reports whether a request changes a member's attributes or the cluster version. Such a request is applied even
// if its index is at or below Server.consistentIndex.
func concernsMembership(request any) bool {
	switch request.(type) {
	case *memberAttributes, *setClusterVersionProposal:
		return true
	}
	return false
}

// isReadOnlyRequest reports whether a request has no side effects, so it can be skipped if no client is waiting for it.
func isReadOnlyRequest(request any) bool {
	txn, ok := request.(*TxnRequest)
	return ok && isTxnReadOnly(txn)
}

// applyUnlessCorrupt applies a request, but rejects writes while the CORRUPT alarm is raised.
func (s *Server) applyUnlessCorrupt(request any, needResponse bool) applyResult {
	if s.hasAlarm(AlarmCorrupt) { // as in etcdserver/apply/corrupt.go
		switch request.(type) {
		case *PutRequest, *DeleteRangeRequest, *TxnRequest, *CompactionRequest, *LeaseGrantRequest, *LeaseRevokeRequest:
			return applyResult{nil, ErrCorrupt}
		}
	}
	return s.applyRequest(request, needResponse)
}

// applyRequest applies a request. It skips building the response if none is needed, as on every member but the one that
// proposed it.
func (s *Server) applyRequest(request any, needResponse bool) applyResult {
	switch r := request.(type) {
	case *PutRequest:
		return s.applyPut(r, needResponse)
	case *DeleteRangeRequest:
		txn := s.store.Write()
		response := deleteRange(txn, r)
		txn.End()
		response.Header = s.header()
		return applyResult{response, nil}
	case *TxnRequest:
		return s.applyTxn(r, needResponse)
	case *CompactionRequest:
		return s.applyCompaction(r)
	case *LeaseGrantRequest:
		return s.lessor.applyGrant(r)
	case *LeaseRevokeRequest:
		return s.lessor.applyRevoke(r)
	case *AlarmRequest:
		s.process.WakePeriodicCheckers()
		return s.applyAlarm(r)
	case *memberAttributes:
		if m := s.cluster.members.find(r.MemberID); m != nil {
			m.Name, m.ClientURLs = r.Name, r.ClientURLs
			s.cluster.changeCount++
		}
		return applyResult{}
	case *setClusterVersionProposal:
		s.applyClusterVersion(r.Version)
		return applyResult{}
	}
	sim.Assert(false, "an entry holds %T", request)
	return applyResult{}
}

// backendBatchInterval is how often the backend database is committed (storage/backend/backend.go defaultBatchInterval).
const backendBatchInterval = 100 * time.Millisecond

// commitStoreIfDue commits the store if a batch interval boundary has passed since the last call. The database size is
// updated only on commit.
func (s *Server) commitStoreIfDue() {
	if batch := int64(s.kernel.Now().Duration() / backendBatchInterval); batch != s.backendBatchNumber {
		s.backendBatchNumber = batch
		s.store.Commit()
	}
}

func (s *Server) overQuota(cost int64) bool {
	s.commitStoreIfDue()
	return s.store.Size()+cost >= s.config.QuotaBytes
}

// kvOverhead and leaseOverhead are the estimated sizes of a key and a lease beyond their own bytes, for quota checks
// (storage/quota.go).
const (
	kvOverhead    = 256
	leaseOverhead = 64
)

func putQuotaCost(r *PutRequest) int64 {
	return kvOverhead + int64(len(r.Key)+len(r.Value)) + r.UnstoredValueBytes
}

func (s *Server) applyPut(r *PutRequest, needResponse bool) applyResult {
	if s.hasAlarm(AlarmNoSpace) {
		return applyResult{nil, ErrNoSpace}
	}
	full := s.overQuota(putQuotaCost(r))
	if err := s.checkPut(r); err != nil {
		return applyResult{nil, err}
	}
	txn := s.store.Write()
	prev := executePut(txn, r)
	txn.End()
	if full {
		return applyResult{nil, ErrNoSpace} // an error result carries no response
	}
	if !needResponse {
		return applyResult{}
	}
	return applyResult{&PutResponse{s.header(), prev}, nil}
}

func (s *Server) applyTxn(r *TxnRequest, needResponse bool) applyResult {
	cost := txnQuotaCost(r)
	if cost > 0 && s.hasAlarm(AlarmNoSpace) {
		return applyResult{nil, ErrNoSpace}
	}
	full := cost > 0 && s.overQuota(cost)
	response, err := s.txn(r, needResponse)
	if err != nil {
		return applyResult{nil, err}
	}
	if full {
		return applyResult{response, ErrNoSpace}
	}
	return applyResult{response, nil}
}

func (s *Server) applyCompaction(r *CompactionRequest) applyResult {
	if err := s.store.Compact(r.Revision); err != nil {
		return applyResult{nil, toGRPCError(err)}
	}
	return applyResult{&CompactionResponse{s.header()}, nil}
}

func (s *Server) hasAlarm(kind AlarmType) bool {
	for _, a := range s.alarms {
		if a.Alarm == kind {
			return true
		}
	}
	return false
}

func (s *Server) applyAlarm(r *AlarmRequest) applyResult {
	response := &AlarmResponse{Header: s.header()}
	switch r.Action {
	case AlarmGet:
		for _, a := range s.alarms {
			if r.Alarm == AlarmNone || r.Alarm == a.Alarm {
				response.Alarms = append(response.Alarms, a)
			}
		}
	case AlarmActivate:
		a := AlarmMember{r.MemberID, r.Alarm}
		if r.Alarm == AlarmNone {
			break
		}
		response.Alarms = []AlarmMember{a}
		if slices.Contains(s.alarms, a) {
			break
		}
		s.alarms, s.alarmCause = append(s.alarms, a), s.kernel.Cause()
		s.store.MarkDirty()
		if s.log.minorVersion < 6 {
			s.log.warn("etcdserver/apply.go:721", "alarm raised", "alarm", a.Alarm.String(), "from", logline.FormatID(a.MemberID))
		}
		if s.isLeader() {
			s.emitAlarmEvent(a, "AlarmRaised", "is raised: puts fail on all members until it is disarmed")
		}
	case AlarmDeactivate:
		kept := s.alarms[:0:0]
		for _, a := range s.alarms {
			if a.Alarm == r.Alarm && (r.MemberID == 0 || r.MemberID == a.MemberID) {
				response.Alarms = append(response.Alarms, a)
			} else {
				kept = append(kept, a)
			}
		}
		s.alarms = kept
		if len(kept) == 0 {
			s.alarmCause = 0
		}
		s.store.MarkDirty()
		if s.isLeader() {
			for _, a := range response.Alarms {
				s.emitAlarmEvent(a, "AlarmDisarmed", "was disarmed")
			}
		}
	}
	return applyResult{response, nil}
}

// raiseNoSpaceAlarm proposes a NOSPACE alarm for this member.
func (s *Server) raiseNoSpaceAlarm() {
	s.propose(&AlarmRequest{Action: AlarmActivate, MemberID: s.id, Alarm: AlarmNoSpace}, discardResponse)
}

// confChangeContext is the member information carried in the context of a configuration change.
type confChangeContext struct {
	Member
	IsPromote bool `json:"isPromote"`
}

func encodeConfChangeContext(c confChangeContext) []byte {
	b, err := json.Marshal(c)
	sim.Assert(err == nil, "a member cannot be encoded: %v", err) // cannot fail: the value contains only strings and numbers
	return b
}

func (s *Server) applyConfChange(e *pb.Entry) {
	s.process.WakePeriodicCheckers()
	cc := &pb.ConfChange{}
	err := proto.Unmarshal(e.Data, cc)
	sim.Assert(err == nil, "configuration change %d: %v", e.GetIndex(), err)
	if err := s.validateConfChange(cc); err != nil {
		cc.NodeId = new(etcdraft.None) // makes the change a no-op
		callRaft(func() { s.confState = s.raftNode.ApplyConfChange(cc) })
		s.proposals.finish(cc.GetId(), applyResult{nil, err})
		return
	}
	callRaft(func() { s.confState = s.raftNode.ApplyConfChange(cc) })
	s.electionTimer.overrideTimeout()
	var about confChangeContext
	if len(cc.Context) > 0 {
		err := json.Unmarshal(cc.Context, &about)
		sim.Assert(err == nil, "configuration change %d: %v", e.GetIndex(), err)
	}
	s.changeMembership(cc, about)
	s.confChangeCause, s.confChangedAt = s.kernel.Cause(), s.kernel.Now()
	s.raftLog.confState = s.confState
	s.proposals.finish(cc.GetId(), applyResult{s.cluster.list(), nil})
	if cc.GetType() == pb.ConfChangeRemoveNode && cc.GetNodeId() == s.id {
		s.leaveCluster()
	}
}

// validateConfChange performs the final validation of a configuration change when it is applied, like etcd's
// ValidateConfigurationChange.
func (s *Server) validateConfChange(cc *pb.ConfChange) error {
	id := cc.GetNodeId()
	if s.cluster.removed[id] {
		return ErrMemberNotFound
	}
	var about confChangeContext
	_ = json.Unmarshal(cc.Context, &about) // decoding errors are caught in applyConfChange
	switch cc.GetType() {
	case pb.ConfChangeAddNode, pb.ConfChangeAddLearnerNode:
		if about.IsPromote {
			if m := s.cluster.members.find(id); m == nil {
				return ErrMemberNotFound
			} else if !m.IsLearner {
				return ErrMemberNotLearner
			}
			return nil
		}
		return s.cluster.checkAdd(&about.Member, s.config.MaxLearners)
	default:
		if s.cluster.members.find(id) == nil {
			return ErrMemberNotFound
		}
	}
	return s.cluster.checkPeerURLs(&about.Member) // a removal has no URLs
}

func (s *Server) changeMembership(cc *pb.ConfChange, about confChangeContext) {
	id := cc.GetNodeId()
	s.cluster.changeCount++
	switch cc.GetType() {
	case pb.ConfChangeAddNode, pb.ConfChangeAddLearnerNode:
		if about.IsPromote {
			s.cluster.members.find(id).IsLearner = false
			s.log.info("membership/cluster.go:550", "promote member", "cluster-id", logline.FormatID(s.cluster.id),
				"local-member-id", logline.FormatID(s.id), "promoted-member-id", logline.FormatID(id))
		} else {
			m := about.Member
			s.cluster.members.put(&m)
			s.log.info("membership/cluster.go:424", "added member", "cluster-id", logline.FormatID(s.cluster.id),
				"local-member-id", logline.FormatID(s.id), "added-peer-id", logline.FormatID(id), "added-peer-peer-urls", m.PeerURLs,
				"added-peer-is-learner", m.IsLearner)
		}
	case pb.ConfChangeRemoveNode:
		s.cluster.members.remove(id)
		s.cluster.removed[id] = true
		s.log.info("membership/cluster.go:460", "removed member", "cluster-id", logline.FormatID(s.cluster.id), "local-member-id",
			logline.FormatID(s.id), "removed-remote-peer-id", logline.FormatID(id))
	case pb.ConfChangeUpdateNode:
		if m := s.cluster.members.find(id); m != nil {
			m.PeerURLs = about.PeerURLs
		}
	}
	s.peers.update()
}

// leaveCluster makes a removed member exit after a short delay, which lets the other members learn of the removal
// (etcdserver/server.go: releaseDelayAfterSnapshot and "the member has been permanently removed from the cluster").
func (s *Server) leaveCluster() {
	s.scope.After(s.config.ElectionTimeout, "removed", s.exitAfterRemoval)
}

func (s *Server) exitAfterRemoval() {
	s.log.warn("etcdserver/server.go:860", "server error", "error",
		"the member has been permanently removed from the cluster")
	s.log.warn("etcdserver/server.go:861", "data-dir used by this member must be removed")
	for _, x := range s.peers.peers {
		s.logPeerStopped(x)
	}
	s.emitTraceEvent(sim.LevelSignificant, "MemberRemoved", s.config.Name+" was removed from the cluster and has shut down")
	if !s.rpcServer.memberPublished { // the member is stopping before it has finished starting
		s.log.info("etcdmain/main.go:44", "notifying init daemon")
		s.log.info("etcdmain/main.go:50", "successfully notified init daemon")
		s.fatal(listenerFailedMessage, errStopping)
		return
	}
	s.process.Exit(0, "the member has been permanently removed from the cluster")
}

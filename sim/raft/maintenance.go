package raft

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft/logline"
	"ksim/sim/raft/mvcc"
)

// serveMaintenance serves maintenance and cluster membership requests.
//
// Models etcd's maintenance and cluster services (server/etcdserver/api/v3rpc/maintenance.go and member.go, server.go,
// v3.6).
func (s *Server) serveMaintenance(call *serverCall, request any) {
	switch r := request.(type) {
	case *StatusRequest:
		call.respond(s.status(), nil)
	case *HashKVRequest:
		hash, at, err := s.store.HashKV(r.Revision)
		// before v3.5.10, etcd also refuses to hash the compaction revision itself (etcd-io/etcd#16048)
		if r.Revision > 0 && r.Revision == s.store.CompactRevision() && !versionAtLeast(s.config.Version, 5, 10) {
			err = mvcc.ErrCompacted
		}
		call.respond(&HashKVResponse{s.header(), hash, compactedRevision(s.store), at}, toGRPCError(err))
	case *HashRequest:
		call.respond(&HashResponse{s.header(), s.database().Hash()}, nil)
	case *DowngradeRequest:
		s.linearizableReads.enqueue(readWaiterFunc(func(err error) {
			version := strings.TrimSuffix(s.cluster.version, ".0")
			call.respond(&DowngradeResponse{s.header(), version}, cmp.Or(err, s.checkDowngrade(r)))
		}))
	case *AlarmRequest:
		s.propose(r, call) // even listing alarms goes through raft
	case *DefragmentRequest:
		s.defragment(call)
	case *SnapshotRequest:
		db := s.database()
		db.hasTrailingHash = true
		call.respond(&SnapshotResponse{s.header(), db, s.config.Version}, nil)
	case *MoveLeaderRequest:
		s.moveLeader(call, r)
	case *MemberListRequest:
		if r.Linearizable {
			s.linearizableReads.enqueue(readWaiterFunc(func(err error) {
				call.respond(&MemberListResponse{s.header(), s.cluster.list()}, err)
			}))
			return
		}
		call.respond(&MemberListResponse{s.header(), s.cluster.list()}, nil)
	case *MemberAddRequest:
		s.memberAdd(r, call.respond)
	case *MemberRemoveRequest:
		s.memberRemove(r, call.respond)
	case *MemberUpdateRequest:
		s.memberUpdate(r, call.respond)
	case *MemberPromoteRequest:
		s.memberPromote(r, call.respond)
	case *WatchProgressRequest:
		s.watches.requestProgress(call)
	case *HealthRequest:
		s.health(r.Path, func(h *HealthResponse) { call.respond(h, nil) })
	default:
		call.respond(nil, &Error{CodeUnimplemented, "unknown method", false})
	}
}

// checkDowngrade allows a downgrade only to the minor release before the cluster's (etcdserver/version/manager.go,
// v3.6). No downgrade is ever in progress, because enabling one is not modeled.
func (s *Server) checkDowngrade(r *DowngradeRequest) error {
	switch {
	case r.Action == DowngradeCancel && s.config.minorVersion() < 6:
		return etcdError(CodeFailedPrecondition, "no inflight downgrade job")
	case r.Action == DowngradeCancel:
		return nil // etcd only logs that no downgrade is in progress
	}
	var major, minor, patch, current int
	if n, _ := fmt.Sscanf(r.Version+".0", "%d.%d.%d", &major, &minor, &patch); n != 3 {
		return etcdError(CodeInvalidArgument, "wrong downgrade target version format")
	}
	if n, _ := fmt.Sscanf(s.cluster.version, "3.%d", &current); n != 1 {
		return etcdError(CodeFailedPrecondition, "cluster version not found during downgrade")
	}
	switch {
	case major != 3 || minor != current-1:
		return etcdError(CodeInvalidArgument, "invalid downgrade target version")
	case r.Action == DowngradeEnable:
		return sim.Refusalf("%w", &Error{CodeUnimplemented, "ksim does not model enabling a downgrade", false})
	}
	return nil
}

// compactedRevision returns the revision up to which a store is compacted, or -1 if it never was (mvcc.store.compactMainRev).
func compactedRevision(s *mvcc.Store) int64 {
	if at := s.CompactRevision(); at != 0 {
		return at
	}
	return -1
}

func (s *Server) status() *StatusResponse {
	s.commitStoreIfDue()
	r := &StatusResponse{Header: s.header(), Version: s.config.Version, StorageVersion: s.storageVersion(),
		DBSize: s.store.Size(), DBSizeInUse: s.store.SizeInUse(), DBSizeQuota: s.config.QuotaBytes, Leader: s.lead,
		RaftIndex: s.committed, RaftTerm: s.term, RaftAppliedIndex: s.applied, IsLearner: s.isLearner()}
	// A new database reports storage version 3.5 until the storage version monitor first runs (etcdserver/server.go).
	if s.joinedExistingCluster && s.kernel.Now().Sub(s.startedAt) < monitorVersionInterval && s.config.minorVersion() >= 6 {
		r.StorageVersion = "3.5.0"
	}
	if s.lead == etcdraft.None {
		r.Errors = append(r.Errors, "etcdserver: no leader")
	}
	for _, a := range s.alarms {
		r.Errors = append(r.Errors, "memberID:"+formatDecimal(a.MemberID)+" alarm:"+a.Alarm.String()+" ")
	}
	return r
}

// defragBandwidth is the rate at which defragmentation rewrites the data in use, in bytes per second. It is an
// estimate, not a measurement.
const defragBandwidth = 100 << 20

// defragment rewrites the database, blocking reads and applies on this member until it finishes.
func (s *Server) defragment(call *serverCall) {
	if s.backendBlocked {
		s.watches.blockedReads = append(s.watches.blockedReads, func() { s.defragment(call) })
		return
	}
	s.log.info("v3rpc/maintenance.go:117", "starting defragment")
	if err := CheckDefragSpace(s.process.Machine(), s.config.dbPath(), s.store.DefragmentedSize()); err != nil {
		s.log.warn("v3rpc/maintenance.go:121", "failed to defragment", "error", err.Error())
		if !versionAtLeast(s.config.Version, 5, 17) {
			s.process.ReportUnmodeled("etcd keeps running after a failed defragmentation",
				"before v3.5.17, a real member may crash at its next write")
		}
		call.respond(nil, &Error{CodeUnknown, err.Error(), false})
		return
	}
	s.process.WakePeriodicCheckers()
	s.backendBlocked = true
	took := 10*time.Millisecond + time.Duration(s.store.SizeInUse())*time.Second/defragBandwidth
	s.scope.After(took, "defragment", func() {
		s.store.Defragment()
		s.log.info("v3rpc/maintenance.go:125", "finished defragment")
		s.resumeAfterBackendUnblocked()
		call.respond(&DefragmentResponse{s.header()}, nil)
	})
}

// CheckDefragSpace returns etcd's error if the machine's disk has fewer than size bytes free. A defragmentation needs that space for
// the copy that it writes next to the database file (storage/backend/backend.go, v3.6).
func CheckDefragSpace(m *hardware.Machine, file string, size int64) error {
	m.Disk().MeasureSpace()
	if m.Disk().AvailableBytes() >= size {
		return nil
	}
	suffix := uint32(m.Clock().Now().UnixNano()) // imitates the random suffix of os.CreateTemp
	return fmt.Errorf("write %s.tmp.%d: %w", file, suffix, hardware.ErrNoSpace)
}

func (s *Server) moveLeader(call *serverCall, r *MoveLeaderRequest) {
	if !s.isLeader() {
		call.respond(nil, ErrNotLeader)
		return
	}
	if m := s.cluster.members.find(r.TargetID); m == nil || m.IsLearner {
		call.respond(nil, ErrBadLeaderTransferee)
		return
	}
	s.transferLeadership(r.TargetID, s.config.requestTimeout(), func(ok bool) {
		if !ok {
			call.respond(nil, ErrTimeoutLeaderTransfer)
			return
		}
		call.respond(&MoveLeaderResponse{s.header()}, nil)
	})
}

// ErrTimeoutLeaderTransfer is returned when a leadership transfer does not complete in time.
var ErrTimeoutLeaderTransfer = etcdError(CodeUnknown, "request timed out, leader transfer took too long")

// transferLeadership transfers leadership to another member and polls for completion every heartbeat interval.
func (s *Server) transferLeadership(to uint64, timeout time.Duration, done func(ok bool)) {
	s.log.info("etcdserver/server.go:1257", "leadership transfer starting", "local-member-id", logline.FormatID(s.id),
		"current-leader-member-id", logline.FormatID(s.lead), "transferee-member-id", logline.FormatID(to))
	began := s.kernel.Now()
	func() {
		defer s.recoverRaftPanic()
		s.raftNode.TransferLeader(to)
		s.processPendingReadys()
	}()
	if !s.scope.Alive() {
		return
	}
	s.retryUntil(s.kernel.Now().Add(timeout), s.config.HeartbeatInterval, func() bool {
		if s.lead != to {
			return false
		}
		s.log.info("etcdserver/server.go:1274", "leadership transfer finished", "local-member-id", logline.FormatID(s.id),
			"old-leader-member-id", logline.FormatID(s.id), "new-leader-member-id", logline.FormatID(to), "took", s.kernel.Now().Sub(began))
		done(true)
		return true
	}, func() { done(false) })
}

// longestConnectedPeer returns the voting peer that has been connected the longest, or 0 if there is none.
func (s *Server) longestConnectedPeer() (id uint64) {
	var since sim.Time
	for _, x := range s.peers.peers {
		m := s.cluster.members.find(x.id)
		if m == nil || m.IsLearner || x.activeSince < 0 {
			continue
		}
		if id == 0 || x.activeSince < since {
			id, since = x.id, x.activeSince
		}
	}
	return id
}

func (s *Server) memberAdd(r *MemberAddRequest, reply func(any, error)) {
	for _, u := range r.PeerURLs {
		if !strings.Contains(u, "://") {
			reply(nil, ErrMemberBadURLs)
			return
		}
	}
	if len(r.PeerURLs) == 0 {
		reply(nil, ErrMemberBadURLs)
		return
	}
	m := Member{ID: addedMemberID(r.PeerURLs, s.process.Machine().Clock().Now()), PeerURLs: r.PeerURLs,
		IsLearner: r.IsLearner}
	if s.config.StrictReconfig {
		if !m.IsLearner && !s.cluster.readyToAdd() {
			reply(nil, ErrMemberNotEnoughStarted)
			return
		}
		wanted, peers := s.cluster.voterCount(), "all"
		// Since v3.6.14, only a quorum of the enlarged cluster has to be connected. The new member counts as down.
		if wanted > 1 && versionAtLeast(s.config.Version, 6, 14) {
			wanted, peers = (wanted+1)/2+1, "majority"
		}
		if s.peers.countVotersConnectedSince(s.kernel.Now().Add(-healthInterval)) < wanted {
			s.rejectUnhealthyReconfig(reply, "add", peers, fmt.Sprintf("{ID:%x RaftAttributes:{PeerURLs:%v} "+
				"Attributes:{Name: ClientURLs:[]}}", m.ID, m.PeerURLs))
			return
		}
	}
	kind := pb.ConfChangeAddNode
	if m.IsLearner {
		kind = pb.ConfChangeAddLearnerNode
	}
	s.changeMembershipAndReply(reply, kind, confChangeContext{Member: m}, func(list []Member) any {
		return &MemberAddResponse{s.header(), m, list}
	})
}

// rejectUnhealthyReconfig rejects a request to add or remove a member because too few peers have been connected for long
// enough.
func (s *Server) rejectUnhealthyReconfig(reply func(any, error), verb, peers, member string) {
	s.log.warn("etcdserver/server.go:1433", "rejecting member "+verb+" request; local member has not been connected to "+
		peers+" peers, reconfigure breaks active quorum", "local-member-id", logline.FormatID(s.id), "requested-member-"+verb,
		member, "error", ErrUnhealthy.Error())
	reply(nil, ErrUnhealthy)
}

// changeMembershipAndReply proposes a membership change and replies once it is applied.
func (s *Server) changeMembershipAndReply(reply func(any, error), kind pb.ConfChangeType, about confChangeContext,
	answer func([]Member) any) {
	cc := &pb.ConfChange{Type: kind.Enum(), NodeId: new(about.ID)}
	if kind != pb.ConfChangeRemoveNode {
		cc.Context = encodeConfChangeContext(about)
	}
	name := s.traceNameOfMember(about.Member)
	s.proposeConfChange(cc, responderFunc(func(response any, err error) {
		if err != nil {
			reply(nil, err)
			return
		}
		s.emitMembershipChange(name, kind, about.IsPromote)
		reply(answer(response.([]Member)), nil)
	}))
}

func (s *Server) memberChangeResponse(list []Member) any {
	return &MemberChangeResponse{s.header(), list}
}

func (s *Server) memberRemove(r *MemberRemoveRequest, reply func(any, error)) {
	m := s.cluster.members.find(r.ID)
	if s.config.StrictReconfig && (m == nil || !m.IsLearner) {
		if !s.cluster.readyToRemove(r.ID) {
			reply(nil, ErrMemberNotEnoughStarted)
			return
		}
		x := s.peers.find(r.ID)
		down := r.ID != s.id && (x == nil || x.activeSince < 0)
		if !down {
			voters := s.cluster.voterCount()
			if s.peers.countVotersConnectedSince(s.kernel.Now().Add(-healthInterval))-1 < 1+(voters-1)/2 {
				s.rejectUnhealthyReconfig(reply, "remove", "all", logline.FormatID(r.ID))
				return
			}
		}
	}
	s.changeMembershipAndReply(reply, pb.ConfChangeRemoveNode, confChangeContext{ID: r.ID}, s.memberChangeResponse)
}

func (s *Server) memberUpdate(r *MemberUpdateRequest, reply func(any, error)) {
	m := s.cluster.members.find(r.ID)
	if m == nil {
		reply(nil, ErrMemberNotFound)
		return
	}
	updated := *m
	updated.PeerURLs = slices.Clone(r.PeerURLs)
	s.changeMembershipAndReply(reply, pb.ConfChangeUpdateNode, confChangeContext{Member: updated}, s.memberChangeResponse)
}

// learnerReadyPercent is the share of the leader's log that a learner needs before promotion (readyPercentThreshold).
const learnerReadyPercent = 90

// memberPromote promotes a learner to a voting member. Followers forward the request, since only the leader knows the
// learner's progress.
func (s *Server) memberPromote(r *MemberPromoteRequest, reply func(any, error)) {
	s.serveOnLeader(r, reply, func() bool {
		s.promoteOnLeader(r, reply)
		return true
	})
}

func (s *Server) promoteOnLeader(r *MemberPromoteRequest, reply func(any, error)) {
	m := s.cluster.members.find(r.ID)
	switch {
	case m == nil:
		reply(nil, ErrMemberNotFound)
		return
	case !m.IsLearner:
		reply(nil, ErrMemberNotLearner)
		return
	}
	if !s.learnerCaughtUp(r.ID) {
		reply(nil, ErrLearnerNotReady)
		return
	}
	if s.config.StrictReconfig && !s.cluster.readyToPromote(r.ID) {
		reply(nil, ErrMemberNotEnoughStarted)
		return
	}
	s.changeMembershipAndReply(reply, pb.ConfChangeAddNode, confChangeContext{Member: *m, IsPromote: true}, s.memberChangeResponse)
}

func (s *Server) learnerCaughtUp(id uint64) bool {
	progress := s.raftNode.Status().Progress
	learner, ok := progress[id]
	return ok && learner.Match*100 >= progress[s.id].Match*learnerReadyPercent
}

func formatDecimal(n uint64) string {
	var b [20]byte
	i := len(b)
	for {
		i--
		b[i] = byte('0' + n%10)
		n /= 10
		if n == 0 {
			return string(b[i:])
		}
	}
}

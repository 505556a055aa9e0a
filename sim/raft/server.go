package raft

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft/logline"
	"ksim/sim/raft/mvcc"
)

// Server is a running etcd member.
//
// Models etcd's EtcdServer and raftNode (server/etcdserver/server.go and raft.go, v3.6): the raft loop that persists,
// sends and applies entries. Leaves out: the v2 store, etcdctl downgrade and corruption checks. Applying takes no time, except
// while the database is being committed or defragmented.
type Server struct {
	process  *hardware.Process
	scope    *sim.Scope
	kernel   *sim.Kernel
	config   *Config
	hasLivez bool // the etcd version has /livez and /readyz
	log      *memberLogger
	id       uint64
	cluster  *membership

	raftNode      *etcdraft.RawNode
	electionTimer *electionTimer
	raftLog       *raftLog
	wal           *writeAheadLog
	dbFile        hardware.OpenFile
	peers         peerTransport

	// State of the raft loop.
	persistingReady  bool // a Ready is being persisted; further Readys and ticks must wait
	handlingReady    bool // a Ready is being handled right now
	tickPending      bool // a tick arrived while persisting (a real ticker's channel buffers one)
	lastTickAt       sim.Time
	quiescence       quiescence
	walSyncStartedAt sim.Time       // when the current or most recent WAL sync started
	currentReady     etcdraft.Ready // the Ready that is being handled or persisted
	onWALSyncedFunc  func()
	ackedIndexes     map[uint64]uint64 // last acknowledged index per follower; see updateMinAckedIndex
	role             etcdraft.StateType
	lead             uint64
	term             uint64
	committed        uint64
	tickCount        int
	stopping         bool
	versionMonitor   sim.Timer // the next call of monitorClusterVersion

	// State of the replicated state machine.
	decodedEntries     *entryCache
	store              *mvcc.Store
	backendBatchNumber int64  // number of the current batch interval; see commitStoreIfDue
	txnCompareResults  []bool // scratch buffer for evaluateTxnCompares
	applied            uint64
	appliedTerm        uint64 // term of the last applied entry
	// consistentIndex is the index up to which entries are skipped because the store is taken to contain them. It exceeds applied
	// only if the database is from a different history than the WAL, such as a file copied from elsewhere.
	consistentIndex  uint64
	confState        *pb.ConfState
	alarms           []AlarmMember
	alarmCause       sim.EventID // the trace event that caused the most recent alarm
	confChangeCause  sim.EventID // the trace event that caused the most recent change of membership
	confChangedAt    sim.Time
	unappliedEntries []*pb.Entry // committed entries waiting for the database to be unblocked
	backendBlocked   bool        // the database is being committed or defragmented
	backend          backendCommitter
	snapshotIndex    uint64    // applied index of the newest snapshot on disk
	savingSnapshot   bool      // a snapshot is being written
	incomingSnapshot *Database // the database received with a MsgSnap, kept until raft returns the snapshot in a Ready

	proposals             proposalTracker
	linearizableReads     linearizableReadLoop
	lessor                lessor
	watches               watchServer
	rpcServer             clientRPCServer
	electedAt             sim.Time    // when this member was last elected
	lastLeaderContact     sim.Time    // when the last message from the leader arrived
	electionDeadline      sim.Time    // when the member will campaign; for observers
	leaderLostEvent       sim.EventID // the trace event for losing the leader
	latestLeaderLostEvent sim.EventID // like leaderLostEvent, but kept when there is a new leader
	silentLeaderID        uint64      // the leader whose silence made the member campaign; 0 once it has a leader again
	quorumLost            bool
	startedAt             sim.Time
	startEvent            sim.EventID        // the trace event for the member's start
	joinedExistingCluster bool               // the member started without data and joined an existing cluster
	leaderChanges         int                // number of leader changes seen, for observers
	reportedElectionTimer hardware.Countdown // the election timer as last reported; kept only for an observer
}

// Run performs one raft tick and schedules the next.
func (s *Server) Run() {
	s.quiescence.lastTick = s.kernel.Now()
	s.quiescence.timer = s.scope.ScheduleRunnerAfter(s.config.HeartbeatInterval, "raft tick", s)
	if s.persistingReady {
		s.tickPending = true
		return
	}
	s.tick()
	if s.tickCount%ticksBetweenQuiesceAttempts == 0 && s.isLeader() {
		s.quiescence.tryQuiesceAll()
	}
}

func (s *Server) tick() {
	defer s.recoverRaftPanic()
	s.tickCount++
	if s.tickCount%ticksBetweenKeepAlives == 0 {
		s.peers.keepAlive()
	}
	now := s.kernel.Now()
	if now.Sub(s.lastTickAt) > 2*s.config.HeartbeatInterval && s.isLeader() {
		s.logLateHeartbeat(now.Sub(s.lastTickAt))
	}
	s.lastTickAt = now
	if s.isLeader() || s.leaderChanges == 0 || !s.kernel.Broken("election") {
		s.raftNode.Tick()
	}
	s.processPendingReadys()
	s.updateElectionDeadline()
	if s.process.Observed() {
		s.reportTimers(false)
	}
}

// step passes a message to raft.
func (s *Server) step(m *pb.Message) {
	defer s.recoverRaftPanic()
	if m.GetType() == pb.MsgAppResp && s.kernel.Broken("majority") {
		m.Index = new(s.updateMinAckedIndex(m))
	}
	// As in etcd, messages that raft rejects, such as those from unknown peers, are dropped.
	callRaft(func() { _ = s.raftNode.Step(m) })
	s.processPendingReadys()
	if s.process.Observed() {
		s.reportTimers(m.GetType() == pb.MsgHeartbeat)
	}
}

// updateMinAckedIndex records one follower's acknowledgment and returns the highest index that all followers have acknowledged. It
// is used only when a test has disabled the "majority" mechanism.
func (s *Server) updateMinAckedIndex(m *pb.Message) uint64 {
	if s.ackedIndexes == nil {
		s.ackedIndexes = map[uint64]uint64{}
	}
	s.ackedIndexes[m.GetFrom()] = m.GetIndex()
	least := m.GetIndex()
	for _, member := range s.cluster.members {
		if member.ID != s.id {
			least = min(least, s.ackedIndexes[member.ID])
		}
	}
	return least
}

// recoverRaftPanic terminates the member if the raft library has panicked. It must be deferred. Other panics are bugs in ksim and
// are passed on.
func (s *Server) recoverRaftPanic() {
	switch p := recover().(type) {
	case nil:
	case raftPanic:
		s.crash(p.text)
	case goPanic:
		s.exitWithPanic(p, string(p))
	default:
		panic(p)
	}
}

// callRaft runs fn, which must do nothing but call the raft library. The library rejects an invalid configuration by panicking
// without its logger, and callRaft turns such a panic into one that recoverRaftPanic handles. It is needed wherever a configuration
// enters the library: at startup, in a configuration change and in a snapshot message.
func callRaft(fn func()) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case raftPanic, interface{ RuntimeError() }:
			panic(p)
		default:
			panic(goPanic(fmt.Sprint("panic: ", p)))
		}
	}()
	fn()
}

// crash simulates a Go panic in etcd.
func (s *Server) crash(text string) {
	s.log.add("panic", "v3@v3.6.0/log.go", text)
	s.emitTraceEvent(sim.LevelSignificant, "MemberPanicked", s.config.Name+" panicked: "+text)
	s.process.Exit(2, "panic: "+text)
}

// processPendingReadys processes raft's pending Readys, unless the previous one is still being persisted.
func (s *Server) processPendingReadys() {
	s.electionTimer.overrideTimeout()
	for !s.persistingReady && !s.handlingReady && s.scope.Alive() && s.raftNode.HasReady() {
		s.currentReady = s.raftNode.Ready()
		more := !readyHasOnlyMessages(&s.currentReady)
		s.handleReady(&s.currentReady)
		if !more {
			return // common case; polling raft again would cost as much as handling the message
		}
	}
}

// readyHasOnlyMessages reports whether a Ready contains only messages, so handling it cannot produce another Ready.
func readyHasOnlyMessages(rd *etcdraft.Ready) bool {
	return rd.SoftState == nil && etcdraft.IsEmptyHardState(rd.HardState) && len(rd.ReadStates) == 0 &&
		len(rd.Entries) == 0 && etcdraft.IsEmptySnap(rd.Snapshot) && len(rd.CommittedEntries) == 0
}

// handleReady processes a Ready like etcd's raftNode. It applies committed entries and persists new state. A leader
// sends its messages before persisting, and other members afterward.
func (s *Server) handleReady(rd *etcdraft.Ready) {
	s.handlingReady = true
	if rd.SoftState != nil {
		s.onSoftState(rd.SoftState)
	}
	if !etcdraft.IsEmptyHardState(rd.HardState) && rd.HardState.GetTerm() != s.term {
		s.term = rd.HardState.GetTerm()
		s.process.NotifyObservableStateChanged()
	}
	if n := len(rd.ReadStates); n > 0 {
		s.linearizableReads.onReadState(rd.ReadStates[n-1])
	}
	restoring := !etcdraft.IsEmptySnap(rd.Snapshot)
	if n := len(rd.CommittedEntries); n > 0 {
		s.committed = max(s.committed, rd.CommittedEntries[n-1].GetIndex())
		if !restoring {
			s.apply(rd.CommittedEntries)
		}
	}
	if !s.scope.Alive() { // the member has applied its own removal
		return
	}
	if s.role == etcdraft.StateLeader {
		s.peers.send(rd.Messages)
		rd.Messages = nil
	}
	s.handlingReady = false
	if restoring {
		s.saveIncomingSnapshot(rd)
		return
	}
	mustSync, err := s.wal.save(rd)
	if err != nil {
		s.fatal("failed to save Raft hard state and entries", err)
		return
	}
	if len(rd.Entries) == 0 && s.kernel.Broken("durable vote") || s.kernel.Broken("durable log") {
		mustSync = false
	}
	if !mustSync || s.config.UnsafeNoFsync {
		s.handlePersistedReady(rd)
		return
	}
	s.persistingReady, s.walSyncStartedAt = true, s.kernel.Now()
	s.wal.sync(s)
}

// saveIncomingSnapshot persists a Ready with a snapshot. The WAL is written last, so that it never refers to a database that a
// power loss could still destroy.
func (s *Server) saveIncomingSnapshot(rd *etcdraft.Ready) {
	s.persistingReady, s.walSyncStartedAt = true, s.kernel.Now()
	disk, db := s.process.Machine().Disk(), s.incomingSnapshot
	if err := s.saveDatabase(db); err != nil {
		s.fatal("failed to save Raft snapshot", err)
		return
	}
	disk.Sync(s.config.dbPath(), s.scope, func(error) {
		writeSnapFile(disk, s.config, s.wal.metadata, db)
		err := s.wal.saveSnapshot(db, true)
		if err == nil {
			_, err = s.wal.save(rd)
		}
		if err != nil {
			s.fatal("failed to save Raft hard state and entries", err)
			return
		}
		s.wal.sync(s)
	})
}

// onWALSynced is called when the write-ahead log has been synced to disk.
func (s *Server) onWALSynced() {
	defer s.recoverRaftPanic()
	s.persistingReady = false
	if took := s.kernel.Now().Sub(s.walSyncStartedAt); took > slowFsyncThreshold {
		s.log.warn("wal/wal.go:845", "slow fdatasync", "took", took, "expected-duration", slowFsyncThreshold)
	}
	s.handlePersistedReady(&s.currentReady)
	s.electionTimer.overrideTimeout()
	if s.tickPending && !s.persistingReady {
		s.tickPending = false
		s.tick()
		return
	}
	s.processPendingReadys()
}

func (s *Server) handlePersistedReady(rd *etcdraft.Ready) {
	s.handlingReady = true
	if !etcdraft.IsEmptySnap(rd.Snapshot) {
		s.raftLog.resetToSnapshot(rd.Snapshot.Metadata)
		s.restore(rd.Snapshot.Metadata)
		if s.exitIfDowngraded() {
			return
		}
		s.apply(rd.CommittedEntries)
	}
	s.raftLog.append(rd.Entries)
	if s.role != etcdraft.StateLeader {
		s.peers.send(rd.Messages)
	}
	s.raftNode.Advance(etcdraft.Ready{}) // the library tracks the last Ready itself
	s.electionTimer.overrideTimeout()
	s.handlingReady = false
	s.maybeSnapshot()
}

// onSoftState handles a change of leader or role.
func (s *Server) onSoftState(now *etcdraft.SoftState) {
	s.process.WakePeriodicCheckers()
	was, lead := s.role, s.lead
	s.role, s.lead = now.RaftState, now.Lead
	if s.role != etcdraft.StateLeader && was == etcdraft.StateLeader {
		s.lessor.demote()
	}
	newLeader := now.Lead != etcdraft.None && now.Lead != lead
	s.logLeaderChange(lead)
	s.emitLeadershipChange(was, lead)
	if newLeader {
		s.leaderChanges++
		if s.role == etcdraft.StateLeader {
			s.electedAt = s.kernel.Now()
		}
		s.linearizableReads.leaderChanged()
		s.proposals.submitWaiting()
	}
	s.watches.onLeaderChange()
	s.process.NotifyObservableStateChanged()
}

// isLeader reports whether the member believes that it is the leader.
func (s *Server) isLeader() bool { return s.lead == s.id }

// header returns the header for a response.
func (s *Server) header() ResponseHeader {
	return ResponseHeader{ClusterID: s.cluster.id, MemberID: s.id, Revision: s.store.Revision(), RaftTerm: s.term}
}

// restore replaces the state machine with the database received in a snapshot.
func (s *Server) restore(at *pb.SnapshotMetadata) {
	db := s.incomingSnapshot
	sim.Assert(db != nil && db.index >= at.GetIndex(), "snapshot %d came without a database", at.GetIndex())
	s.incomingSnapshot = nil
	s.log.info("etcdserver/raft.go:276", "applied incoming Raft snapshot", "snapshot-index", at.GetIndex())
	s.store.Restore(db.store)
	s.restoreSnapshotMetadata(db, at)
	s.watches.sync()
	s.emitTraceEvent(sim.LevelSignificant, "SnapshotApplied", s.config.Name+" was too far behind and took a snapshot from the leader")
}

// restoreSnapshotMetadata adopts everything in a database except its keys: membership, alarms and indexes.
func (s *Server) restoreSnapshotMetadata(db *Database, at *pb.SnapshotMetadata) {
	s.cluster = db.membership.clone()
	s.alarms = append([]AlarmMember(nil), db.alarms...)
	s.applied, s.appliedTerm = at.GetIndex(), at.GetTerm()
	s.committed = max(s.committed, s.applied)
	s.confState = at.GetConfState()
	s.consistentIndex = db.consistentIndex
	s.snapshotIndex = s.applied
	s.peers.update()
	s.linearizableReads.finishRoundIfApplied()
}

// database returns a snapshot of the member's current state.
func (s *Server) database() *Database {
	return &Database{store: s.store.Snapshot(), membership: s.cluster.clone(),
		alarms: append([]AlarmMember(nil), s.alarms...),
		index:  s.applied, term: s.appliedTerm, confState: s.confState, version: s.config.Version, consistentIndex: s.consistentIndex}
}

// maybeSnapshot writes a snapshot every --snapshot-count entries and discards old log entries.
func (s *Server) maybeSnapshot() {
	if keep := s.config.CatchUpEntries; s.raftLog.firstIndex+keep+logCompactionBatch < s.applied {
		s.raftLog.compact(s.applied - keep)
	}
	if s.persistingReady || s.savingSnapshot || s.applied-s.snapshotIndex <= s.config.SnapshotCount || !s.scope.Alive() {
		return
	}
	s.savingSnapshot = true
	db := s.database()
	s.log.info("etcdserver/server.go:2215", "triggering snapshot", "local-member-id", logline.FormatID(s.id),
		"local-member-applied-index", s.applied, "local-member-snapshot-index", s.snapshotIndex,
		"local-member-snapshot-count", s.config.SnapshotCount, "snapshot-forced", false)
	disk := s.process.Machine().Disk()
	if err := s.saveDatabase(db); err != nil {
		s.fatal("failed to save snapshot", err)
		return
	}
	saved := func() {
		s.savingSnapshot, s.snapshotIndex = false, db.index
		writeSnapFile(disk, s.config, s.wal.metadata, db)
		if !s.persistingReady {
			s.wal.discardUpTo(db)
		}
		s.log.info("etcdserver/server.go:2260", "saved snapshot to disk", "snapshot-index", db.index)
	}
	disk.Sync(s.config.dbPath(), s.scope, func(error) { s.wal.log.Sync(s.scope, saved) })
}

// Messages that etcdmain logs before it exits.
const (
	discoveryFailedMessage = "discovery failed" // the member could not determine which cluster it belongs to
	listenerFailedMessage  = "listener failed"
)

var errStopping = errors.New("server is stopping")

// fatal logs a fatal error and exits with status 1, like zap's Fatal.
func (s *Server) fatal(what string, err error) {
	text := what + ": " + err.Error()
	fields := []any{"error", err.Error()}
	caller := map[string]string{discoveryFailedMessage: "etcdmain/etcd.go:183", listenerFailedMessage: "etcdmain/etcd.go:198"}[what]
	if caller != "" {
		from := "go.etcd.io/etcd/server/v3@v" + s.config.Version + "/"
		fields = append(fields, "stacktrace", "go.etcd.io/etcd/server/v3/etcdmain.startEtcdOrProxyV2\n\t"+from+caller+
			"\ngo.etcd.io/etcd/server/v3/etcdmain.Main\n\t"+from+"etcdmain/main.go:40\nmain.main\n\t"+from+"main.go:31")
	}
	if what == discoveryFailedMessage {
		s.log.info("embed/etcd.go:426", "closing etcd server", s.config.shutdownLogFields()...)
		s.log.info("embed/etcd.go:428", "closed etcd server", s.config.shutdownLogFields()...)
	}
	s.log.add("fatal", cmp.Or(caller, "etcdserver/raft.go:244"), what, fields...)
	failed := sim.Event{Level: sim.LevelSignificant, Reason: "MemberFailed", Object: "etcdmember/" + s.config.Name, Message: text}
	if file := (*fs.PathError)(nil); errors.As(err, &file) && errors.Is(err, hardware.ErrNotExist) {
		failed.Name = file.Path
	}
	if errors.Is(err, hardware.ErrNoSpace) { // the full disk is the cause, not the request that needed the write
		_, _, failed.Cause = s.process.Machine().Disk().FullSince()
	}
	s.kernel.SetCause(s.scope.Emit(failed))
	s.process.Exit(1, text)
}

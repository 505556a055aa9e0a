package raft

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft/logline"
	"ksim/sim/raft/mvcc"
)

// Main is the etcd program. It parses etcd's flags from argv, which excludes the program name, and runs a member until
// the process exits.
//
// Models etcd's startup (server/etcdmain, embed.StartEtcd, etcdserver/bootstrap.go, v3.6). Leaves out: discovery.
func Main(p *hardware.Process, argv []string) { MainWithLogSink(p, argv, nil) }

// MainWithLogSink is like Main but passes each log line to sink.
func MainWithLogSink(p *hardware.Process, argv []string, sink func(*logline.Line)) {
	log := &memberLogger{process: p, sink: sink}
	s := &Server{process: p, scope: p.Scope(), kernel: p.Kernel(), log: log, startedAt: p.Kernel().Now()}
	version, _ := cutVersion(argv)
	log.minorVersion, log.underSystemd = minorOf(version), sink == nil && !p.InContainer()
	config, err := loadConfig(argv, p, log)
	if err == nil {
		err = config.checkBindHosts(p.Machine())
	}
	if err != nil {
		s.exitForFlags(config, err)
		return
	}
	config.resolveHostPaths(p)
	s.config, s.hasLivez = config, hasLivez(config.Version)
	for _, name := range config.unmodeledFlags {
		p.ReportUnmodeled("etcd --"+name+" has no effect", "a real member would use this setting")
	}
	p.AddDependencyCauseFunc(s.stallCause)
	log.info("embed/etcd.go:323", "starting an etcd server", config.startupLogFields()...)
	if !s.loadTLSFiles() {
		return
	}
	p.Go("bootstrap", func(proc *sim.Proc) {
		if err := s.bootstrap(proc); err != nil {
			s.failStart(err)
		}
	})
}

// exitForFlags logs why the member's settings are invalid, and exits. config is nil if the command line could not be parsed.
func (s *Server) exitForFlags(config *Config, err error) {
	var conflict *envFlagConflictError
	switch {
	case config == nil:
		s.log.add("error", "", err.Error())
		s.process.Exit(2, err.Error())
		return
	case errors.As(err, &conflict):
		s.log.add("fatal", "flags/flag.go:86", envFlagConflictMessage, "environment-variable", conflict.variable)
	default:
		s.log.warn("etcdmain/etcd.go:66", "failed to verify flags", "error", err.Error())
	}
	if err == errNoAdvertiseClientURLs {
		s.log.warn("etcdmain/etcd.go:69", "advertise client URLs are not set", "error", err.Error())
	}
	s.process.Exit(1, err.Error())
}

// bootstrap determines the member's identity, opens its files and ports, and starts it.
func (s *Server) bootstrap(p *sim.Proc) error {
	if err := cmp.Or(s.checkListenURLs(), s.checkDirectories()); err != nil {
		return err
	}
	db, err := s.openDatabase()
	if err != nil {
		return err
	}
	s.wal, err = s.openWAL()
	if err != nil {
		return err
	}
	s.cluster = newMembership()
	s.raftLog = newRaftLog()
	s.store = mvcc.NewShared(sharedMVCCHistoryOf(s.kernel))
	if s.wal != nil {
		return s.restart(db)
	}
	initial, err := parseInitialCluster(s.config.InitialCluster)
	if err != nil {
		return fmt.Errorf("error setting up initial cluster: %w", err)
	}
	if err := s.verifyInitialCluster(s.process.Machine(), initial); err != nil {
		return err
	}
	known, clusterErr := s.initialCluster(p, initial)
	if clusterErr != nil {
		return clusterErr
	}
	s.id = known.byName(s.config.Name).ID
	s.cluster.id = known.id
	s.wal = &writeAheadLog{log: s.process.Machine().Disk().OpenLog(s.config.walPath()), metadata: &walMetadata{s.id, known.id}}
	if err := s.wal.log.Append(s.wal.metadata); err != nil {
		s.process.Machine().Disk().Remove(s.config.walDir())
		return fmt.Errorf("cannot access member directory: %w", err)
	}
	s.wal.log.Replace(s.wal.log.Records()) // etcd syncs a new WAL before renaming it into place
	if err := s.openDataFiles(db); err != nil {
		return err
	}
	if db != nil {
		s.restoreKeysAndAlarms(db)
	}
	s.peers.initialMembers, s.joinedExistingCluster = known.members, !s.config.NewCluster
	return s.start(walContent{}, s.config.NewCluster)
}

type sharedMVCCHistoryKey struct{}

// sharedMVCCHistoryOf returns the key versions that all members of a simulation share, since they are identical on every member.
func sharedMVCCHistoryOf(k *sim.Kernel) *mvcc.SharedHistory {
	return k.Singleton(sharedMVCCHistoryKey{}, func() any { return mvcc.NewSharedHistory() }).(*mvcc.SharedHistory)
}

// verifyInitialCluster validates the initial cluster flags, like etcd's VerifyBootstrap and VerifyJoinExisting
// (config/config.go). The advertised peer URLs are checked only for a new cluster; an existing one already knows them from "etcdctl member
// add".
func (s *Server) verifyInitialCluster(machine *hardware.Machine, initial map[string][]string) error {
	mine := initial[s.config.Name]
	if mine == nil {
		return fmt.Errorf("couldn't find local name %q in the initial cluster configuration", s.config.Name)
	}
	seen := map[string]bool{}
	for _, urls := range initial { // any order: every duplicate URL gives the same error
		for _, u := range urls {
			if seen[u] {
				return fmt.Errorf("initial cluster %s has duplicate url", s.config.InitialCluster)
			}
			seen[u] = true
		}
	}
	if s.config.NewCluster && !SameURLs(machine, mine, s.config.AdvertisePeerURLs) {
		return fmt.Errorf("--initial-cluster has %s=%s but missing from --initial-advertise-peer-urls=%s", s.config.Name,
			strings.Join(mine, ","), strings.Join(s.config.AdvertisePeerURLs, ","))
	}
	return nil
}

// initialCluster returns the membership for a member without data: the one that its flags describe, or that of the
// existing cluster.
func (s *Server) initialCluster(p *sim.Proc, initial map[string][]string) (*membership, error) {
	local := bootstrapMembership(initial, s.config.InitialClusterToken)
	if s.config.NewCluster {
		// The 1 s timeout is etcd's BootstrapTimeoutEffective.
		if remote := s.fetchCluster(p, initial, time.Second); remote != nil {
			me := local.byName(s.config.Name)
			if m := remote.members.find(me.ID); m != nil && len(m.ClientURLs) > 0 {
				return nil, fmt.Errorf("member %x has already been bootstrapped", me.ID)
			}
		}
		return local, nil
	}
	remote := s.fetchCluster(p, initial, 10*time.Second) // 10 s, as in etcd's GetClusterFromRemotePeers
	if remote == nil {
		return nil, fmt.Errorf("cannot fetch cluster info from peer urls: could not retrieve cluster information from " +
			"the given URLs")
	}
	known, err := s.assignMemberIDs(local, remote)
	if err != nil {
		return nil, fmt.Errorf("error validating peerURLs {ClusterID:%x Members:[%s] RemovedMemberIDs:[]}: %w", remote.id,
			describeMembers(remote), err)
	}
	if s.isOlderThan(remote) {
		return nil, errors.New("incompatible with current running cluster")
	}
	return known, nil
}

// fetchCluster requests the membership from each of the other members in turn. It returns nil if none responds.
func (s *Server) fetchCluster(p *sim.Proc, initial map[string][]string, timeout time.Duration) *membership {
	var urls []string
	for name, list := range initial { // any order: the result is sorted afterward
		if name != s.config.Name {
			urls = append(urls, list...)
		}
	}
	sort.Strings(urls)
	for _, url := range urls {
		answer := sim.NewFuture[any]()
		postToPeerURL(s.process, url, timeout, s.withPeerHello(url, &membersRequest{}), answer.Resolve)
		got, err := answer.Await(p, sim.NoTimeout)
		if a, ok := got.(*membersResponse); ok && err == nil {
			return a.cluster
		}
		if err != nil {
			s.log.warn("etcdserver/cluster_util.go:80", "failed to get cluster response", "address", url+"/members", "error",
				"Get \""+url+"/members\": "+err.Error())
		}
	}
	return nil
}

// restart starts a member from its existing data directory.
func (s *Server) restart(db *Database) error {
	s.log.info("etcdmain/etcd.go:107", "server has already been initialized", "data-dir", s.config.DataDir, "dir-type",
		"member")
	content, err := s.recoverState(db)
	if err != nil {
		return err
	}
	if err := s.openDataFiles(db); err != nil {
		return err
	}
	base := s.applied
	s.id, s.cluster.id = s.wal.metadata.member, s.wal.metadata.cluster
	s.raftLog.append(content.entries)
	if state := content.state; !etcdraft.IsEmptyHardState(state) {
		s.term = state.GetTerm()
		s.committed = min(max(state.GetCommit(), base), s.raftLog.lastIndex())
		s.raftLog.hardState = newHardState(s.term, state.GetVote(), s.committed)
	}
	if s.config.ForceNewCluster {
		s.forceNewCluster()
	} else {
		s.log.info("etcdserver/bootstrap.go:599", "restarting local member", "cluster-id", logline.FormatID(s.cluster.id),
			"local-member-id", logline.FormatID(s.id), "commit-index", s.committed)
	}
	return s.start(content, false)
}

// forceNewCluster discards uncommitted entries and removes all other members (bootstrapRaftFromWALStandalone). A member that
// is missing from its own log first adds itself with the default peer URL (CreateConfigChangeEnts in storage/util.go). If it was
// removed, that change is rejected when it is applied, and no voter remains.
func (s *Server) forceNewCluster() {
	state := s.raftLog.hardState
	if last := s.raftLog.lastIndex(); state.GetCommit() < last {
		s.log.info("etcdserver/bootstrap.go:702", "discarding uncommitted WAL entries", "entry-index", state.GetCommit()+1,
			"commit-index-from-wal", state.GetCommit(), "number-of-discarded-entries", last-state.GetCommit())
		s.raftLog.truncate(state.GetCommit() + 1)
	}
	members := map[uint64]bool{}
	for _, m := range s.cluster.members {
		members[m.ID] = true
	}
	for _, e := range s.raftLog.entries {
		cc := &pb.ConfChange{}
		if e.GetType() == pb.EntryConfChange && proto.Unmarshal(e.Data, cc) == nil {
			members[cc.GetNodeId()] = cc.GetType() != pb.ConfChangeRemoveNode
		}
	}
	ids := make([]uint64, 0, len(members))
	for id, member := range members { // any order: the result is sorted afterward
		if member && id != s.id {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	var added []*pb.Entry
	change := func(kind pb.ConfChangeType, id uint64, context []byte) {
		data, err := proto.Marshal(&pb.ConfChange{Type: kind.Enum(), NodeId: new(id), Context: context})
		sim.Assert(err == nil, "a configuration change cannot be encoded: %v", err)
		added = append(added, &pb.Entry{Type: pb.EntryConfChange.Enum(), Term: new(state.GetTerm()),
			Index: new(s.raftLog.lastIndex() + uint64(len(added)) + 1), Data: data})
	}
	if !members[s.id] {
		self := Member{ID: s.id, PeerURLs: []string{"http://localhost:2380"}}
		change(pb.ConfChangeAddNode, s.id, encodeConfChangeContext(confChangeContext{Member: self}))
	}
	for _, id := range ids {
		change(pb.ConfChangeRemoveNode, id, nil)
	}
	s.raftLog.append(added)
	s.committed = s.raftLog.lastIndex()
	s.raftLog.hardState = newHardState(state.GetTerm(), state.GetVote(), s.committed)
	all, _ := s.wal.read(s.wal.base.index()) // cannot fail: the log was just read
	s.wal.rewrite(append(all.entries[:s.applied-s.wal.base.index()], s.raftLog.entries...), s.raftLog.hardState)
	s.log.info("etcdserver/bootstrap.go:591", "forcing restart member", "cluster-id", logline.FormatID(s.cluster.id),
		"local-member-id", logline.FormatID(s.id), "commit-index", s.committed)
}

// start opens the ports and starts raft.
func (s *Server) start(content walContent, bootstrap bool) (err error) {
	if s.exitIfDowngraded() {
		return nil
	}
	lastVersionsOf(s.kernel)[s.process.Machine().Name] = s.config.Version
	s.peers.server = s
	s.proposals = proposalTracker{server: s}
	s.decodedEntries = entryCacheOf(s.kernel)
	s.onWALSyncedFunc = s.onWALSynced
	s.linearizableReads.server = s
	s.watches.server = s
	s.rpcServer.server = s
	s.lessor = lessor{server: s, expiry: map[int64]sim.Time{}}
	s.raftLog.snapshot = func() *pb.Snapshot { return &pb.Snapshot{Metadata: s.database().metadata()} }
	if err := s.listen(); err != nil {
		return err
	}
	defer s.recoverRaftPanic()
	config := &etcdraft.Config{ID: s.id, ElectionTick: s.config.electionTicks(), HeartbeatTick: 1,
		Storage: s.raftLog, Applied: s.applied, MaxSizePerMsg: maxSizePerMessage, MaxInflightMsgs: maxInflightMsgs,
		CheckQuorum: true, PreVote: s.config.PreVote, Logger: raftLogger{s.log}}
	callRaft(func() { s.raftNode, err = etcdraft.NewRawNode(config) })
	if err != nil {
		return err
	}
	s.electionTimer = newElectionTimer(s.raftNode, s.kernel, s.id)
	s.process.SetObservableState(s)
	s.process.OnSIGTERM(s.terminate)
	if bootstrap {
		peers := s.bootstrapPeers()
		callRaft(func() { err = s.raftNode.Bootstrap(peers) })
		if err != nil {
			return err
		}
	}
	s.startEvent = s.emitTraceEvent(sim.LevelDetail, "MemberStarted", "")
	s.peers.update()
	// Give each member a random tick phase. Otherwise members on machines that were powered on together would tick, and
	// campaign, at exactly the same instants forever.
	phase := s.scope.Rand("etcd/"+s.process.Machine().Name).Between(0, s.config.HeartbeatInterval)
	s.quiescence.server = s
	s.quiescence.timer = s.scope.ScheduleRunnerAfter(phase, "raft tick", s)
	s.processPendingReadys()
	if s.scope.Alive() {
		s.adjustTicks(0)
		s.publishMemberAttributes()
	}
	return nil
}

func (s *Server) bootstrapPeers() []etcdraft.Peer {
	var list []etcdraft.Peer
	for _, m := range s.peers.initialMembers {
		list = append(list, etcdraft.Peer{ID: m.ID, Context: encodeConfChangeContext(confChangeContext{Member: *m})})
	}
	return list
}

// eachListenAddress calls listen with the host and port of each TCP URL, and returns the first error.
func (s *Server) eachListenAddress(urls []string, listen func(host string, port int) error) error {
	for i, u := range urls {
		if strings.HasPrefix(u, "unix") {
			s.process.ReportUnmodeled("etcd does not listen on "+u, "a real member creates a Unix socket")
			continue
		}
		host, port, err := hardware.SplitAddress(u)
		if err == nil && !slices.Contains(urls[:i], u) {
			err = listen(host, port)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkListenURLs returns an error unless the member can open its ports, which etcd does before it touches any file.
func (s *Server) checkListenURLs() error {
	var listeners []*hardware.Listener
	all := slices.Concat(s.config.ListenPeerURLs, s.config.ListenClientURLs, s.config.ListenMetricsURLs)
	err := s.eachListenAddress(all, func(host string, port int) error {
		l, err := s.process.ListenOn(host, port, nil)
		if err == nil {
			listeners = append(listeners, l)
		}
		return err
	})
	for _, l := range listeners {
		l.Close()
	}
	return err
}

// listen opens the peer, client and metrics ports.
func (s *Server) listen() error {
	peers := func(host string, port int) error {
		_, err := s.process.ListenOn(host, port, s.peers.accept)
		return err
	}
	clients := func(host string, port int) error {
		l, err := s.process.ListenOn(host, port, s.rpcServer.accept)
		s.rpcServer.listeners = append(s.rpcServer.listeners, l)
		return err
	}
	metrics := func(host string, port int) error {
		m, err := s.process.ServeOn(host, port, s.serveMetricsPort)
		s.rpcServer.metricsServers = append(s.rpcServer.metricsServers, m)
		return err
	}
	return cmp.Or(s.eachListenAddress(s.config.ListenPeerURLs, peers), s.eachListenAddress(s.config.ListenClientURLs, clients),
		s.eachListenAddress(s.config.ListenMetricsURLs, metrics))
}

// adjustTicks brings the first election forward once peers are connected (EtcdServer.adjustTicks).
func (s *Server) adjustTicks(polls int) {
	members := max(len(s.cluster.members), len(s.peers.initialMembers))
	if members <= 1 {
		s.advanceTicks(s.config.electionTicks() - 1)
		return
	}
	if !s.config.InitialTickAdvance || polls >= int(connReadTimeout/adjustTicksInterval) {
		return
	}
	s.scope.After(adjustTicksInterval, "adjust ticks", func() {
		active := 0
		for _, x := range s.peers.peers {
			if x.activeSince >= 0 {
				active++
			}
		}
		if active > 1 { // as in etcd, only remote members are counted
			s.advanceTicks(s.config.electionTicks() - 2)
			return
		}
		s.adjustTicks(polls + 1)
	})
}

// adjustTicksInterval is how often adjustTicks polls for connected peers.
const adjustTicksInterval = 50 * time.Millisecond

func (s *Server) advanceTicks(n int) {
	defer s.recoverRaftPanic()
	for range n {
		s.raftNode.Tick()
	}
	s.processPendingReadys()
}

// publishRetryDelay is the delay after a publish attempt that was rejected immediately. The value is arbitrary.
const publishRetryDelay = 100 * time.Millisecond

// publishMemberAttributes publishes the member's attributes through raft. The member starts serving clients once that entry is applied.
func (s *Server) publishMemberAttributes() {
	attributes := &memberAttributes{s.id, s.config.Name, s.config.AdvertiseClientURLs}
	began := s.kernel.Now()
	s.propose(attributes, responderFunc(func(_ any, err error) {
		if err != nil {
			s.log.warn("etcdserver/server.go:1844", "failed to publish local member to cluster through raft",
				"local-member-id", logline.FormatID(s.id), "local-member-attributes", s.formatMemberAttributes(), "publish-timeout",
				s.config.requestTimeout(), "error", err.Error())
			// etcd retries immediately. Some rejections take no virtual time, such as one from a leader that is transferring
			// leadership, so without a delay the clock would never advance.
			var pause time.Duration
			if s.kernel.Now() == began {
				pause = publishRetryDelay
			}
			s.scope.After(pause, "publish", s.publishMemberAttributes)
			return
		}
		s.log.info("etcdserver/server.go:1834", "published local member to cluster through raft", "local-member-id",
			logline.FormatID(s.id), "local-member-attributes", s.formatMemberAttributes(), "cluster-id", logline.FormatID(s.cluster.id),
			"publish-timeout", s.config.requestTimeout())
		if s.rpcServer.memberPublished {
			return
		}
		s.reportIfDataDiffersFromPeers()
		s.log.info("embed/serve.go:139", "ready to serve client requests")
		s.rpcServer.open()
		// the cause is the election if the member waited for one, and otherwise its own start
		s.kernel.SetCause(max(s.kernel.Cause(), s.startEvent))
		s.emitTraceEvent(sim.LevelSignificant, "MemberReady", s.config.Name+" serves clients")
		s.process.NotifyObservableStateChanged()
	}))
}

// terminate handles SIGTERM like embed.Etcd.Close: it drains clients, transfers leadership and exits.
func (s *Server) terminate() {
	if s.stopping {
		return
	}
	s.stopping = true
	s.log.info("osutil/interrupt_unix.go:65", "received signal; shutting down", "signal", "terminated")
	s.log.info("embed/etcd.go:426", "closing etcd server", s.config.shutdownLogFields()...)
	s.emitTraceEvent(sim.LevelSignificant, "MemberStopping", s.config.Name+" was told to stop and is draining its clients")
	s.rpcServer.drain(func() {
		finish := func() {
			s.emitTraceEvent(sim.LevelSignificant, "MemberStopped", s.config.Name+" has stopped")
			s.log.info("embed/etcd.go:428", "closed etcd server", s.config.shutdownLogFields()...)
			s.saveOnStop()
			s.process.Exit(0, "terminated")
		}
		if !s.isLeader() || s.cluster.voterCount() <= 1 {
			finish()
			return
		}
		to := s.longestConnectedPeer()
		if to == 0 {
			finish()
			return
		}
		s.transferLeadership(to, s.config.requestTimeout(), func(bool) { finish() })
	})
}

// saveOnStop saves the member's current state to its database file, as closing the backend does.
func (s *Server) saveOnStop() {
	if err := s.saveDatabase(s.database()); err != nil {
		s.log.warn("storage/backend.go:80", "failed to save the database", "error", err.Error())
	}
}

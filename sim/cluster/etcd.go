package cluster

import (
	"net/url"
	"slices"
	"strconv"

	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// etcdMemberEntry is an entry in etcd's member list, together with the process that serves it.
type etcdMemberEntry struct {
	name, machine       string
	inMemberList, voter bool
	runningMember       *observedEtcdMember // nil if the member is not running
}

// etcdMemberEntries returns the entries that etcdctl member list would show, in machine order. Before etcd has first run, it
// returns the initial members. The next call reuses the returned slice.
func (w *groundTruth) etcdMemberEntries() []etcdMemberEntry {
	w.memberEntryBuffer = slices.Grow(w.memberEntryBuffer[:0], len(w.etcdMembers))[:len(w.etcdMembers)]
	clear(w.memberEntryBuffer)
	list := w.mostCurrentEtcdMember()
	if list == nil {
		for i := range w.etcdMembers {
			w.memberEntryBuffer[i] = etcdMemberEntry{name: w.etcdMembers[i].Name, machine: w.etcdMembers[i].Machine, inMemberList: true, voter: true}
		}
		return w.memberEntryBuffer
	}
	list.EachMember(func(entry *raft.Member) {
		slot := etcdMemberEntry{name: entry.Name, inMemberList: true, voter: !entry.IsLearner}
		if slot.name == "" { // a member that has never started has no name
			slot.name = w.machineOfEtcdMember(entry)
		}
		i := w.memberIndex(entry, list)
		if i < 0 || w.memberEntryBuffer[i].inMemberList { // The entry may already be in use if two unstarted members share a machine.
			w.memberEntryBuffer = append(w.memberEntryBuffer, slot)
			return
		}
		m := &w.etcdMembers[i]
		slot.machine = m.Machine
		if m.memberID == entry.ID && m.Up && m.clusterID == w.clusterID {
			slot.runningMember = m
		}
		w.memberEntryBuffer[i] = slot
	})
	w.memberEntryBuffer = slices.DeleteFunc(w.memberEntryBuffer, func(s etcdMemberEntry) bool { return !s.inMemberList })
	return w.memberEntryBuffer
}

// memberIndex returns the index in w.etcdMembers for an entry of etcd's member list, or -1. It matches by member ID, and
// otherwise picks a member on the peer URL's machine whose ID is not in the list.
func (w *groundTruth) memberIndex(entry *raft.Member, list etcdMemberView) int {
	if i := slices.IndexFunc(w.etcdMembers, func(m observedEtcdMember) bool { return m.memberID == entry.ID }); i >= 0 {
		return i
	}
	machine := w.machineOfEtcdMember(entry)
	return slices.IndexFunc(w.etcdMembers, func(m observedEtcdMember) bool { return m.Machine == machine && !hasEtcdMember(list, m.memberID) })
}

// hasEtcdMember reports whether the member list of view contains the given ID.
func hasEtcdMember(view etcdMemberView, id uint64) bool {
	found := false
	view.EachMember(func(m *raft.Member) { found = found || m.ID == id })
	return found
}

// machineOfEtcdMember returns the name of the machine that an etcd member's peer URL leads to, or else the URL's host.
func (w *groundTruth) machineOfEtcdMember(entry *raft.Member) string {
	for _, peer := range entry.PeerURLs {
		if u, err := url.Parse(peer); err == nil {
			if m := w.cluster.datacenter.Machine(u.Hostname()); m != nil {
				return m.Name
			}
			return u.Hostname()
		}
	}
	return ""
}

// mostCurrentEtcdMember returns the etcd member whose member list is trusted: the leader, or else the member with the
// highest applied index, even if it has exited. It returns nil if no member has ever run.
func (w *groundTruth) mostCurrentEtcdMember() etcdMemberView {
	if w.etcdLeaderIndex >= 0 {
		return w.etcdMembers[w.etcdLeaderIndex].publishedState
	}
	best := w.lastExitedMember
	if best != nil && best.ClusterID() != w.clusterID {
		best = nil
	}
	for i := range w.etcdMembers {
		m := &w.etcdMembers[i]
		if m.publishedState != nil && m.clusterID == w.clusterID && (best == nil || m.Applied > best.Applied()) {
			best = m.publishedState
		}
	}
	return best
}

// Etcd returns the actual state of the etcd cluster. The result is cached until the next change, because several
// observers read it after every commit.
func (w *groundTruth) Etcd() truth.Etcd {
	if changes := w.changeCounters.ByCategory[truth.CategoryEtcdState]; w.etcd.Members == nil || w.etcdCacheVersion != changes {
		w.etcdCacheVersion, w.etcd = changes, w.readEtcd()
	}
	return w.etcd
}

func (w *groundTruth) readEtcd() truth.Etcd {
	slots := w.etcdMemberEntries()
	quorumMember := w.voterConnectedToQuorum(slots)
	e := truth.Etcd{Members: w.etcd.Members[:0], Quorum: quorumMember != nil, LostWrites: w.lostWrites}
	for i := range slots {
		s := &slots[i]
		e.Members = append(e.Members, truth.EtcdMember{})
		m := &e.Members[i]
		if s.runningMember != nil {
			*m = s.runningMember.EtcdMember
			e.Term, e.ClusterID = max(e.Term, m.Term), w.clusterName
		}
		m.Name = s.name
		m.Machine = s.machine
		m.Connected = w.areConnected(s.runningMember, quorumMember)
		if s.voter {
			e.Voters++
		}
	}
	e.Leader = leaderName(&e)
	if w.newestEtcdStore != nil {
		e.Revision = w.newestEtcdStore.Revision()
	}
	if w.etcdDataLost {
		e.LostWrites += w.newestEtcdStore.CountWritesAfter(1) // an empty store has revision 1
	}
	return e
}

// leaderName returns the name of the leader of the newest term, or "". A member that is cut off from a quorum can keep
// raising its term without deposing the leader, so its terms do not count.
func leaderName(e *truth.Etcd) string {
	var term uint64
	for i := range e.Members {
		if m := &e.Members[i]; m.Connected || !e.Quorum || m.Role == "leader" {
			term = max(term, m.Term)
		}
	}
	for i := range e.Members {
		if m := &e.Members[i]; m.Role == "leader" && m.Term == term {
			return m.Name
		}
	}
	return ""
}

// voterConnectedToQuorum returns a voting member that has two-way connectivity with a quorum, or nil if there is none. If the leader
// is such a member, it returns the leader.
func (w *groundTruth) voterConnectedToQuorum(slots []etcdMemberEntry) *observedEtcdMember {
	voters := 0
	for i := range slots {
		if slots[i].voter {
			voters++
		}
	}
	reachesQuorum := func(member *observedEtcdMember) bool {
		reachable := 0
		for i := range slots {
			if slots[i].voter && w.areConnected(member, slots[i].runningMember) {
				reachable++
			}
		}
		return reachable > voters/2
	}
	if w.etcdLeaderIndex >= 0 && reachesQuorum(&w.etcdMembers[w.etcdLeaderIndex]) {
		return &w.etcdMembers[w.etcdLeaderIndex]
	}
	for i := range slots {
		if slots[i].voter && reachesQuorum(slots[i].runningMember) {
			return slots[i].runningMember
		}
	}
	return nil
}

// areConnected reports whether two etcd members are running and can reach each other. A member with a full disk does not count as
// running: its supervisor may have restarted it, but it exits before it has stored a vote or an entry.
func (w *groundTruth) areConnected(a, b *observedEtcdMember) bool {
	works := func(m *observedEtcdMember) bool {
		return m != nil && m.Up && !m.process.Stopped() && m.machine.Up() && !m.machine.Frozen() && !m.diskFull
	}
	if !works(a) || !works(b) {
		return false
	}
	// One direction is enough, because a member can both send and receive on connections that it opens.
	if a == b || a.publishedState.HasWorkingStream(b.memberID) || b.publishedState.HasWorkingStream(a.memberID) {
		return true
	}
	dc := w.cluster.datacenter
	canDial := func(from, to *observedEtcdMember) bool {
		return !from.publishedState.HandshakeFails(to.memberID) &&
			dc.FirewallVerdict(from.machine, to.machine, etcdPeerPort) == hardware.FirewallAccept
	}
	return dc.CanReach(a.machine, b.machine) && dc.CanReach(b.machine, a.machine) && (canDial(a, b) || canDial(b, a))
}

// etcdPeerPort is the port on which observers expect members to dial each other.
const etcdPeerPort = 2380

// markEtcdLeaderChanged signals an etcd change beyond an ordinary write, such as a new leader or membership.
func (w *groundTruth) markEtcdLeaderChanged() {
	w.changeCounters.Increment(truth.CategoryEtcdState)
	w.changeCounters.Increment(truth.CategoryEtcdLeader)
}

// selectEtcdCluster selects the etcd cluster to observe when the members belong to several. It prefers a cluster with a
// leader that the API servers use, then any with a leader, then the previous choice, then the first. See
// keepsCurrentEtcdCluster for the exceptions.
func (w *groundTruth) selectEtcdCluster() {
	best := 0
	chosen := w.clusterID
	used := w.clusterIDsInUse()
	w.etcdLeaderIndex = -1
	for i := range w.etcdMembers {
		m, score := &w.etcdMembers[i], 1
		switch {
		case !m.Up || m.clusterID == 0:
			continue
		case m.clusterID != w.clusterID && w.keepsCurrentEtcdCluster(m.clusterID):
			continue
		case m.Role == "leader" && len(used) > 0 && m.clusterID == used[0]:
			score = 4
		case m.Role == "leader":
			score = 3
		case m.clusterID == w.clusterID:
			score = 2
		}
		if score > best {
			best, chosen = score, m.clusterID
		}
	}
	for i := range w.etcdMembers {
		m := &w.etcdMembers[i]
		if m.Role == "leader" && m.clusterID == chosen && (w.etcdLeaderIndex < 0 || m.Term > w.etcdMembers[w.etcdLeaderIndex].Term) {
			w.etcdLeaderIndex = i
		}
	}
	if chosen != w.clusterID {
		w.clusterID = chosen
		w.clusterName = strconv.FormatUint(chosen, 16)
		w.seenRevision = 0
		w.markEtcdLeaderChanged()
	}
}

// clusterIDsInUse returns the etcd cluster IDs seen by the running API servers that have connected to one, in machine order.
func (w *groundTruth) clusterIDsInUse() []uint64 {
	var ids []uint64
	for _, h := range w.cluster.controlPlaneOrEtcdHosts {
		for _, p := range h.machine.Processes() {
			if v, ok := p.ObservableState().(apiServerView); ok && v.EtcdClusterID() != 0 {
				ids = append(ids, v.EtcdClusterID())
			}
		}
	}
	return ids
}

// keepsCurrentEtcdCluster reports whether to keep observing the current etcd cluster even if the other one has a leader. The current
// cluster must have a running member and be used by an API server. In addition, either no API server uses the other one, or the first
// API server uses the current one and it has a quorum, so that it is at most holding an election.
func (w *groundTruth) keepsCurrentEtcdCluster(other uint64) bool {
	isRunning := slices.ContainsFunc(w.etcdMembers, func(m observedEtcdMember) bool { return m.Up && m.clusterID == w.clusterID })
	used := w.clusterIDsInUse()
	if !isRunning || !slices.Contains(used, w.clusterID) {
		return false
	}
	return !slices.Contains(used, other) || used[0] == w.clusterID && w.voterConnectedToQuorum(w.etcdMemberEntries()) != nil
}

// canReadEtcd reports whether an API server is connected to a member that can serve a linearizable read in time. A pending
// leader election only delays the read, so it does not count as a failure.
func (w *groundTruth) canReadEtcd(server apiServerView) bool {
	leader := w.voterConnectedToQuorum(w.etcdMemberEntries())
	// A member does not respond while it waits for fsync.
	isSlow := func(m *observedEtcdMember) bool {
		return m.machine.Disk().MedianFsyncLatency() > server.EtcdCheckTimeout()
	}
	return slices.ContainsFunc(server.ReachableEtcdServers(), func(p *hardware.Process) bool {
		i := slices.IndexFunc(w.etcdMembers, func(m observedEtcdMember) bool { return m.process == p })
		if i < 0 { // p is not a member, but a proxy in front of etcd
			return leader != nil && !p.Stopped()
		}
		m := &w.etcdMembers[i]
		if m.clusterID != w.clusterID { // the quorum is tracked only for the observed cluster
			return !p.Stopped() && !isSlow(m) && m.Role != "candidate"
		}
		return m.Role != "learner" && w.areConnected(m, leader) && !isSlow(m)
	})
}

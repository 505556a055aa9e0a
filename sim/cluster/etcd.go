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
func (t *groundTruth) etcdMemberEntries() []etcdMemberEntry {
	t.memberEntryBuffer = slices.Grow(t.memberEntryBuffer[:0], len(t.etcdMembers))[:len(t.etcdMembers)]
	clear(t.memberEntryBuffer)
	list := t.mostCurrentEtcdMember()
	if list == nil {
		for i := range t.etcdMembers {
			t.memberEntryBuffer[i] = etcdMemberEntry{name: t.etcdMembers[i].Name, machine: t.etcdMembers[i].Machine, inMemberList: true, voter: true}
		}
		return t.memberEntryBuffer
	}
	list.EachMember(func(entry *raft.Member) {
		slot := etcdMemberEntry{name: entry.Name, inMemberList: true, voter: !entry.IsLearner}
		if slot.name == "" { // a member that has never started has no name
			slot.name = t.machineOfEtcdMember(entry)
		}
		i := t.memberIndex(entry, list)
		if i < 0 || t.memberEntryBuffer[i].inMemberList { // The entry may already be in use if two unstarted members share a machine.
			t.memberEntryBuffer = append(t.memberEntryBuffer, slot)
			return
		}
		m := &t.etcdMembers[i]
		slot.machine = m.Machine
		if m.memberID == entry.ID && m.Up && m.clusterID == t.clusterID {
			slot.runningMember = m
		}
		t.memberEntryBuffer[i] = slot
	})
	t.memberEntryBuffer = slices.DeleteFunc(t.memberEntryBuffer, func(s etcdMemberEntry) bool { return !s.inMemberList })
	return t.memberEntryBuffer
}

// memberIndex returns the index in t.etcdMembers for an entry of etcd's member list, or -1. It matches by member ID, and
// otherwise picks a member on the peer URL's machine whose ID is not in the list.
func (t *groundTruth) memberIndex(entry *raft.Member, list etcdMemberView) int {
	if i := slices.IndexFunc(t.etcdMembers, func(m observedEtcdMember) bool { return m.memberID == entry.ID }); i >= 0 {
		return i
	}
	machine := t.machineOfEtcdMember(entry)
	return slices.IndexFunc(t.etcdMembers, func(m observedEtcdMember) bool { return m.Machine == machine && !hasEtcdMember(list, m.memberID) })
}

// hasEtcdMember reports whether the member list of view contains the given ID.
func hasEtcdMember(view etcdMemberView, id uint64) bool {
	found := false
	view.EachMember(func(m *raft.Member) { found = found || m.ID == id })
	return found
}

// machineOfEtcdMember returns the name of the machine that an etcd member's peer URL leads to, or else the URL's host.
func (t *groundTruth) machineOfEtcdMember(entry *raft.Member) string {
	for _, peer := range entry.PeerURLs {
		if u, err := url.Parse(peer); err == nil {
			if m := t.cluster.datacenter.Machine(u.Hostname()); m != nil {
				return m.Name
			}
			return u.Hostname()
		}
	}
	return ""
}

// mostCurrentEtcdMember returns the etcd member whose member list is trusted: the leader, or else the member with the
// highest applied index, even if it has exited. It returns nil if no member has ever run.
func (t *groundTruth) mostCurrentEtcdMember() etcdMemberView {
	if t.etcdLeaderIndex >= 0 {
		return t.etcdMembers[t.etcdLeaderIndex].publishedState
	}
	best := t.lastExitedMember
	if best != nil && best.ClusterID() != t.clusterID {
		best = nil
	}
	for i := range t.etcdMembers {
		m := &t.etcdMembers[i]
		if m.publishedState != nil && m.clusterID == t.clusterID && (best == nil || m.Applied > best.Applied()) {
			best = m.publishedState
		}
	}
	return best
}

// Etcd returns the actual state of the etcd cluster. The result is cached until the next change, because several
// observers read it after every commit.
func (t *groundTruth) Etcd() truth.Etcd {
	if changes := t.changeCounters.ByCategory[truth.CategoryEtcdState]; t.etcd.Members == nil || t.etcdCacheVersion != changes {
		t.etcdCacheVersion, t.etcd = changes, t.readEtcd()
	}
	return t.etcd
}

func (t *groundTruth) readEtcd() truth.Etcd {
	slots := t.etcdMemberEntries()
	quorumMember := t.voterConnectedToQuorum(slots)
	e := truth.Etcd{Members: t.etcd.Members[:0], Quorum: quorumMember != nil, LostWrites: t.lostWrites}
	for i := range slots {
		s := &slots[i]
		e.Members = append(e.Members, truth.EtcdMember{})
		m := &e.Members[i]
		if s.runningMember != nil {
			*m = s.runningMember.EtcdMember
			e.Term, e.ClusterID = max(e.Term, m.Term), t.clusterName
		}
		m.Name = s.name
		m.Machine = s.machine
		m.IsLearner = !s.voter
		m.Connected = t.areConnected(s.runningMember, quorumMember)
		if s.voter {
			e.Voters++
		}
	}
	e.Leader = leaderName(&e)
	if t.newestEtcdStore != nil {
		e.Revision = t.newestEtcdStore.Revision()
	}
	if t.etcdDataLost {
		e.LostWrites += t.newestEtcdStore.CountWritesAfter(1) // an empty store has revision 1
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
func (t *groundTruth) voterConnectedToQuorum(slots []etcdMemberEntry) *observedEtcdMember {
	voters := 0
	for i := range slots {
		if slots[i].voter {
			voters++
		}
	}
	reachesQuorum := func(member *observedEtcdMember) bool {
		reachable := 0
		for i := range slots {
			if slots[i].voter && t.areConnected(member, slots[i].runningMember) {
				reachable++
			}
		}
		return reachable > voters/2
	}
	if t.etcdLeaderIndex >= 0 && reachesQuorum(&t.etcdMembers[t.etcdLeaderIndex]) {
		return &t.etcdMembers[t.etcdLeaderIndex]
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
func (t *groundTruth) areConnected(a, b *observedEtcdMember) bool {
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
	dc := t.cluster.datacenter
	canDial := func(from, to *observedEtcdMember) bool {
		return !from.publishedState.HandshakeFails(to.memberID) &&
			dc.FirewallVerdict(from.machine, to.machine, etcdPeerPort) == hardware.FirewallAccept
	}
	return dc.CanReach(a.machine, b.machine) && dc.CanReach(b.machine, a.machine) && (canDial(a, b) || canDial(b, a))
}

// etcdPeerPort is the port on which observers expect members to dial each other.
const etcdPeerPort = 2380

// markEtcdLeaderChanged signals an etcd change beyond an ordinary write, such as a new leader or membership.
func (t *groundTruth) markEtcdLeaderChanged() {
	t.changeCounters.Increment(truth.CategoryEtcdState)
	t.changeCounters.Increment(truth.CategoryEtcdLeader)
}

// selectEtcdCluster selects the etcd cluster to observe when the members belong to several. It prefers a cluster with a
// leader that the API servers use, then any with a leader, then the previous choice, then the first. See
// keepsCurrentEtcdCluster for the exceptions.
func (t *groundTruth) selectEtcdCluster() {
	best := 0
	chosen := t.clusterID
	used := t.clusterIDsInUse()
	t.etcdLeaderIndex = -1
	for i := range t.etcdMembers {
		m, score := &t.etcdMembers[i], 1
		switch {
		case !m.Up || m.clusterID == 0:
			continue
		case m.clusterID != t.clusterID && t.keepsCurrentEtcdCluster(m.clusterID):
			continue
		case m.Role == "leader" && len(used) > 0 && m.clusterID == used[0]:
			score = 4
		case m.Role == "leader":
			score = 3
		case m.clusterID == t.clusterID:
			score = 2
		}
		if score > best {
			best, chosen = score, m.clusterID
		}
	}
	for i := range t.etcdMembers {
		m := &t.etcdMembers[i]
		if m.Role == "leader" && m.clusterID == chosen && (t.etcdLeaderIndex < 0 || m.Term > t.etcdMembers[t.etcdLeaderIndex].Term) {
			t.etcdLeaderIndex = i
		}
	}
	if chosen != t.clusterID {
		t.clusterID = chosen
		t.clusterName = strconv.FormatUint(chosen, 16)
		t.seenRevision = 0
		t.markEtcdLeaderChanged()
	}
}

// clusterIDsInUse returns the etcd cluster IDs seen by the running API servers that have connected to one, in machine order.
func (t *groundTruth) clusterIDsInUse() []uint64 {
	var ids []uint64
	for _, h := range t.cluster.controlPlaneOrEtcdHosts {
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
func (t *groundTruth) keepsCurrentEtcdCluster(other uint64) bool {
	isRunning := slices.ContainsFunc(t.etcdMembers, func(m observedEtcdMember) bool { return m.Up && m.clusterID == t.clusterID })
	used := t.clusterIDsInUse()
	if !isRunning || !slices.Contains(used, t.clusterID) {
		return false
	}
	return !slices.Contains(used, other) || used[0] == t.clusterID && t.voterConnectedToQuorum(t.etcdMemberEntries()) != nil
}

// canReadEtcd reports whether an API server is connected to a member that can serve a linearizable read in time. A pending
// leader election only delays the read, so it does not count as a failure.
func (t *groundTruth) canReadEtcd(server apiServerView) bool {
	leader := t.voterConnectedToQuorum(t.etcdMemberEntries())
	// A member does not respond while it waits for fsync.
	isSlow := func(m *observedEtcdMember) bool {
		return m.machine.Disk().MedianFsyncLatency() > server.EtcdCheckTimeout()
	}
	return slices.ContainsFunc(server.ReachableEtcdServers(), func(p *hardware.Process) bool {
		i := slices.IndexFunc(t.etcdMembers, func(m observedEtcdMember) bool { return m.process == p })
		if i < 0 { // p is not a member, but a proxy in front of etcd
			return leader != nil && !p.Stopped()
		}
		m := &t.etcdMembers[i]
		if m.clusterID != t.clusterID { // the quorum is tracked only for the observed cluster
			return !p.Stopped() && !isSlow(m) && m.Role != "candidate"
		}
		return m.Role != "learner" && t.areConnected(m, leader) && !isSlow(m)
	})
}

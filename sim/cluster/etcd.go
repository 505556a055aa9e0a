package cluster

import (
	"net/url"
	"slices"
	"strconv"

	"ksim/sim/cluster/truth"
	"ksim/sim/raft"
)

// memberSlot is an entry in etcd's member list, together with the process that serves it.
type memberSlot struct {
	name, machine string
	listed, voter bool
	running       *observedMember // nil if the member is not running
}

// memberSlots returns the entries that etcdctl member list would show, in machine order. Before etcd has first run, it
// returns the initial members. The next call reuses the returned slice.
func (w *world) memberSlots() []memberSlot {
	w.slotBuf = slices.Grow(w.slotBuf[:0], len(w.members))[:len(w.members)]
	clear(w.slotBuf)
	list := w.authoritativeMember()
	if list == nil {
		for i := range w.members {
			w.slotBuf[i] = memberSlot{name: w.members[i].Name, machine: w.members[i].Machine, listed: true, voter: true}
		}
		return w.slotBuf
	}
	list.EachMember(func(entry *raft.Member) {
		slot := memberSlot{name: entry.Name, listed: true, voter: !entry.IsLearner}
		if slot.name == "" { // a member that has never started has no name
			slot.name = machineOf(entry)
		}
		i := w.memberIndex(entry, list)
		if i < 0 || w.slotBuf[i].listed { // the slot can be taken if two unstarted members share a machine
			w.slotBuf = append(w.slotBuf, slot)
			return
		}
		m := &w.members[i]
		slot.machine = m.Machine
		if m.memberID == entry.ID && m.Up && m.clusterID == w.clusterID {
			slot.running = m
		}
		w.slotBuf[i] = slot
	})
	w.slotBuf = slices.DeleteFunc(w.slotBuf, func(s memberSlot) bool { return !s.listed })
	return w.slotBuf
}

// memberIndex returns the index in w.members for an entry of etcd's member list, or -1. It matches by member ID, and
// otherwise picks a member on the peer URL's machine whose ID is not in the list.
func (w *world) memberIndex(entry *raft.Member, list memberView) int {
	if i := slices.IndexFunc(w.members, func(m observedMember) bool { return m.memberID == entry.ID }); i >= 0 {
		return i
	}
	machine := machineOf(entry)
	return slices.IndexFunc(w.members, func(m observedMember) bool { return m.Machine == machine && !listsMember(list, m.memberID) })
}

// listsMember reports whether the member list of view contains the given ID.
func listsMember(view memberView, id uint64) bool {
	found := false
	view.EachMember(func(m *raft.Member) { found = found || m.ID == id })
	return found
}

// machineOf returns the machine name in an etcd member's peer URL.
func machineOf(entry *raft.Member) string {
	for _, peer := range entry.PeerURLs {
		if u, err := url.Parse(peer); err == nil {
			return u.Hostname()
		}
	}
	return ""
}

// authoritativeMember returns the etcd member whose member list is trusted: the leader, or else the member with the
// highest applied index, even if it has exited. It returns nil if no member has ever run.
func (w *world) authoritativeMember() memberView {
	if w.leader >= 0 {
		return w.members[w.leader].view
	}
	best := w.lastExited
	if best != nil && best.ClusterID() != w.clusterID {
		best = nil
	}
	for i := range w.members {
		m := &w.members[i]
		if m.view != nil && m.clusterID == w.clusterID && (best == nil || m.Applied > best.Applied()) {
			best = m.view
		}
	}
	return best
}

// Etcd returns the actual state of the etcd cluster. The result is cached until the next change, because several
// observers read it after every commit.
func (w *world) Etcd() truth.Etcd {
	if changes := w.changes.ByInput[truth.EtcdState]; w.etcd.Members == nil || w.etcdVersion != changes {
		w.etcdVersion, w.etcd = changes, w.readEtcd()
	}
	return w.etcd
}

func (w *world) readEtcd() truth.Etcd {
	slots := w.memberSlots()
	center := w.quorumMember(slots)
	e := truth.Etcd{Members: w.etcd.Members[:0], Quorum: center != nil, LostWrites: w.lostRevisions}
	for i := range slots {
		s := &slots[i]
		e.Members = append(e.Members, truth.Member{})
		m := &e.Members[i]
		if s.running != nil {
			*m = s.running.Member
			e.Term, e.ClusterID = max(e.Term, m.Term), w.clusterName
		}
		m.Name = s.name
		m.Machine = s.machine
		m.Connected = w.areConnected(s.running, center)
	}
	for i := range e.Members {
		if m := &e.Members[i]; m.Role == "leader" && m.Term == e.Term {
			e.Leader = m.Name
		}
	}
	if w.newestStore != nil {
		e.Revision = w.newestStore.Revision()
	}
	if w.dataErased {
		e.LostWrites += e.Revision
	}
	return e
}

// quorumMember returns a voting member that has two-way connectivity with a quorum, or nil if there is none. The member
// need not be the current leader.
func (w *world) quorumMember(slots []memberSlot) *observedMember {
	voters := 0
	for i := range slots {
		if slots[i].voter {
			voters++
		}
	}
	for i := range slots {
		if !slots[i].voter {
			continue
		}
		reachable := 0
		for j := range slots {
			if slots[j].voter && w.areConnected(slots[i].running, slots[j].running) {
				reachable++
			}
		}
		if reachable > voters/2 {
			return slots[i].running
		}
	}
	return nil
}

// areConnected reports whether two etcd members are running and can reach each other.
func (w *world) areConnected(a, b *observedMember) bool {
	works := func(m *observedMember) bool {
		return m != nil && m.Up && !m.process.Stopped() && m.machine.Up() && !m.machine.Frozen()
	}
	dc := w.cluster.dc
	return works(a) && works(b) && dc.Reaches(a.machine, b.machine) && dc.Reaches(b.machine, a.machine)
}

// touchEtcdLeader signals an etcd change beyond an ordinary write, such as a new leader or membership.
func (w *world) touchEtcdLeader() {
	w.changes.Touch(truth.EtcdState)
	w.changes.Touch(truth.EtcdLeader)
}

// chooseCluster selects the etcd cluster to observe when the members belong to several. It prefers a cluster with a
// leader that the API servers use, then any with a leader, then the previous choice, then the first.
func (w *world) chooseCluster() {
	best := 0
	chosen := w.clusterID
	used := w.clusterIDInUse()
	w.leader = -1
	for i := range w.members {
		m, score := &w.members[i], 1
		switch {
		case !m.Up || m.clusterID == 0:
			continue
		case m.Role == "leader" && m.clusterID == used:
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
	for i := range w.members {
		m := &w.members[i]
		if m.Role == "leader" && m.clusterID == chosen && (w.leader < 0 || m.Term > w.members[w.leader].Term) {
			w.leader = i
		}
	}
	if chosen != w.clusterID {
		w.clusterID = chosen
		w.clusterName = strconv.FormatUint(chosen, 16)
		w.seenRevision = 0
		w.touchEtcdLeader()
	}
}

// clusterIDInUse returns the etcd cluster ID seen by the first running API server that has connected to one, or 0.
func (w *world) clusterIDInUse() uint64 {
	for _, h := range w.cluster.coreHosts {
		for _, p := range h.machine.Processes() {
			if v, ok := p.View().(apiServerView); ok && v.EtcdCluster() != 0 {
				return v.EtcdCluster()
			}
		}
	}
	return 0
}

// canReadEtcd reports whether a machine's API server can reach a member that can serve a linearizable read. A pending
// leader election only delays the read, so it does not count as a failure.
func (w *world) canReadEtcd(h *host) bool {
	leader := w.quorumMember(w.memberSlots())
	if leader == nil {
		return false
	}
	for i := range w.members {
		m := &w.members[i]
		if (!h.RunsEtcd || m.Machine == h.Name) && w.areConnected(m, leader) && w.cluster.dc.Reaches(h.machine, m.machine) {
			return true
		}
	}
	return false
}

package cluster

import (
	"net/url"
	"slices"
	"strconv"

	"ksim/sim/cluster/truth"
	"ksim/sim/raft"
)

// seat is an entry of etcd's member list, with what runs in its place.
type seat struct {
	name, machine string
	listed, voter bool
	running       *member // nil: nothing
}

// seats returns the members that etcdctl member list has, in the order of the machines. Before etcd has run for the
// first time they are those that the cluster is to begin with. The next call uses the same memory.
func (w *world) seats() []seat {
	w.seated = slices.Grow(w.seated[:0], len(w.members))[:len(w.members)]
	clear(w.seated)
	list := w.informed()
	if list == nil {
		for i := range w.members {
			w.seated[i] = seat{name: w.members[i].Name, machine: w.members[i].Machine, listed: true, voter: true}
		}
		return w.seated
	}
	list.EachMember(func(entry *raft.Member) {
		taken := seat{name: entry.Name, listed: true, voter: !entry.IsLearner}
		if taken.name == "" { // it has never started
			taken.name = machineOf(entry)
		}
		i := w.memberOf(entry, list)
		if i < 0 || w.seated[i].listed { // or two that never started are on one machine
			w.seated = append(w.seated, taken)
			return
		}
		m := &w.members[i]
		taken.machine = m.Machine
		if m.seat == entry.ID && m.Up && m.id == w.clusterID {
			taken.running = m
		}
		w.seated[i] = taken
	})
	w.seated = slices.DeleteFunc(w.seated, func(s seat) bool { return !s.listed })
	return w.seated
}

// memberOf returns which member an entry of the member list is about: the one that has had its ID, else one on the
// machine that its peer URL names and that the list does not know; -1 if there is none.
func (w *world) memberOf(entry *raft.Member, list memberView) int {
	if i := slices.IndexFunc(w.members, func(m member) bool { return m.seat == entry.ID }); i >= 0 {
		return i
	}
	machine := machineOf(entry)
	return slices.IndexFunc(w.members, func(m member) bool { return m.Machine == machine && !lists(list, m.seat) })
}

// lists reports whether a member has an ID in its list of members.
func lists(view memberView, id uint64) bool {
	found := false
	view.EachMember(func(m *raft.Member) { found = found || m.ID == id })
	return found
}

// machineOf returns the machine that a member's peer URL names.
func machineOf(entry *raft.Member) string {
	for _, peer := range entry.PeerURLs {
		if u, err := url.Parse(peer); err == nil {
			return u.Hostname()
		}
	}
	return ""
}

// informed returns the member whose list of members counts: the leader or, without one, who has applied most, even if
// it has ended. It returns nil if none has ever run.
func (w *world) informed() memberView {
	if w.leader >= 0 {
		return w.members[w.leader].view
	}
	best := w.last
	if best != nil && best.ClusterID() != w.clusterID {
		best = nil
	}
	for i := range w.members {
		m := &w.members[i]
		if m.view != nil && m.id == w.clusterID && (best == nil || m.Applied > best.Applied()) {
			best = m.view
		}
	}
	return best
}

// Etcd returns the truth of the etcd cluster. It is read once for each change: several observers ask after each commit.
func (w *world) Etcd() truth.Etcd {
	if changes := w.changes.Of[truth.EtcdState]; w.etcd.Members == nil || w.etcdRead != changes {
		w.etcdRead, w.etcd = changes, w.readEtcd()
	}
	return w.etcd
}

func (w *world) readEtcd() truth.Etcd {
	seats := w.seats()
	center := w.majority(seats)
	e := truth.Etcd{Members: w.etcd.Members[:0], Quorum: center != nil, Forgotten: w.forgotten}
	for i := range seats {
		s := &seats[i]
		e.Members = append(e.Members, truth.Member{})
		m := &e.Members[i]
		if s.running != nil {
			*m = s.running.Member
			e.Term, e.ClusterID = max(e.Term, m.Term), w.clusterName
		}
		m.Name = s.name
		m.Machine = s.machine
		m.Connected = w.hear(s.running, center)
	}
	for i := range e.Members {
		if m := &e.Members[i]; m.Role == "leader" && m.Term == e.Term {
			e.Leader = m.Name
		}
	}
	if w.newest != nil {
		e.Revision = w.newest.Revision()
	}
	if w.erased {
		e.Forgotten += e.Revision
	}
	return e
}

// majority returns a member that hears, and is heard by, enough others to lead them; nil if there is none. Whether it
// leads now does not matter.
func (w *world) majority(seats []seat) *member {
	voters := 0
	for i := range seats {
		if seats[i].voter {
			voters++
		}
	}
	for i := range seats {
		if !seats[i].voter {
			continue
		}
		heard := 0
		for j := range seats {
			if seats[j].voter && w.hear(seats[i].running, seats[j].running) {
				heard++
			}
		}
		if heard > voters/2 {
			return seats[i].running
		}
	}
	return nil
}

// hear reports whether two members work and reach each other.
func (w *world) hear(a, b *member) bool {
	works := func(m *member) bool {
		return m != nil && m.Up && !m.process.Stopped() && m.machine.Up() && !m.machine.Frozen()
	}
	dc := w.cluster.dc
	return works(a) && works(b) && dc.Reaches(a.machine, b.machine) && dc.Reaches(b.machine, a.machine)
}

// etcdMoved notes that etcd has more news than another write.
func (w *world) etcdMoved() {
	w.changes.Touch(truth.EtcdState)
	w.changes.Touch(truth.EtcdLeader)
}

// chooseCluster finds the etcd cluster that counts when members are of several: the one with a leader, of these the one
// that the API servers use, else the one that counted before, else the first.
func (w *world) chooseCluster() {
	best := 0
	chosen := w.clusterID
	used := w.usedCluster()
	w.leader = -1
	for i := range w.members {
		m, worth := &w.members[i], 1
		switch {
		case !m.Up || m.id == 0:
			continue
		case m.Role == "leader" && m.id == used:
			worth = 4
		case m.Role == "leader":
			worth = 3
		case m.id == w.clusterID:
			worth = 2
		}
		if worth > best {
			best, chosen = worth, m.id
		}
	}
	for i := range w.members {
		m := &w.members[i]
		if m.Role == "leader" && m.id == chosen && (w.leader < 0 || m.Term > w.members[w.leader].Term) {
			w.leader = i
		}
	}
	if chosen != w.clusterID {
		w.clusterID = chosen
		w.clusterName = strconv.FormatUint(chosen, 16)
		w.looked = 0
		w.etcdMoved()
	}
}

// usedCluster returns the ID of the etcd cluster that the first API server uses which runs and has found one; 0: none.
func (w *world) usedCluster() uint64 {
	for _, h := range w.cluster.core {
		for _, p := range h.machine.Processes() {
			if v, ok := p.View().(readyView); ok && v.EtcdCluster() != 0 {
				return v.EtcdCluster()
			}
		}
	}
	return 0
}

// etcdAnswers reports whether the API server of a machine reaches a member that can serve a linearizable read. Where a
// leader is still to be elected the answer is only late.
func (w *world) etcdAnswers(h *host) bool {
	leader := w.majority(w.seats())
	if leader == nil {
		return false
	}
	for i := range w.members {
		m := &w.members[i]
		if (!h.Member || m.Machine == h.Name) && w.hear(m, leader) && w.cluster.dc.Reaches(h.machine, m.machine) {
			return true
		}
	}
	return false
}

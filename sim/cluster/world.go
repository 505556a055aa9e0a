package cluster

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/raft"
	"ksim/sim/raft/mvcc"
)

// memberView is what an etcd process shows to observers.
type memberView interface {
	Role() string // leader | follower | candidate | learner
	Term() uint64
	Commit() uint64
	Applied() uint64
	Patience() time.Duration
	Stands() sim.Time
	Quota() int64
	Alarm() string
	ClusterID() uint64
	MemberID() uint64
	MembersChanged() int
	EachMember(do func(*raft.Member))
	Store() *mvcc.Store
}

// leaderView is what a leader-elected component shows to observers.
type leaderView interface{ IsLeader() bool }

// readyView is what an API server shows to observers.
type readyView interface {
	Ready() bool       // by its last checks of etcd
	Checked() sim.Time // when they began
	Started() bool
	EtcdCluster() uint64 // the ID of the one that it uses
	Expired() bool       // clients refuse its certificate
}

// electedComponents are those that compete for a lock.
var electedComponents = [...]string{"kube-controller-manager", "kube-scheduler"}

// world is the observer's view of the cluster. It looks at the processes' published views whenever one of them may have
// changed, and never touches anything.
type world struct {
	cluster  *Cluster
	changes  truth.Changes
	codec    *api.Codec
	machines uint64 // the data centre's changes that were looked at
	switched uint64 // those of power and of paused processes among them

	members []member
	last    memberView // of the member that was the last to end
	// The ID of the etcd cluster that counts, and its name: members restored from a snapshot make another one.
	clusterID   uint64
	leader      int // of that cluster, among the members; -1: none
	clusterName string
	etcd        truth.Etcd // as it was last read
	etcdRead    uint64     // after so many changes
	seated      []seat     // memory of seats
	listed      []truth.Machine
	ready       []truth.Ready
	leaders     [len(electedComponents)][]string
	locks       [len(electedComponents)]lockKey
	newest      *mvcc.Store // of the most advanced member; kept when all are down
	forgotten   int64       // revisions that went with older ones of these
	erased      bool        // no disk has the newest one any more
	looked      int64       // its revision
	places      []*place    // of resources in etcd, those lately touched first
	listings    uint64      // how many were made
}

// place is where a resource's objects lie in etcd, and what of the view shows them.
type place struct {
	resource *api.Resource
	prefix   []byte
	input    truth.Input
	list     *listing // nil: nobody has asked for it
}

// member is an etcd member as it was last seen.
type member struct {
	truth.Member
	store   *mvcc.Store
	machine *hardware.Machine
	process *hardware.Process
	view    memberView // of that process
	id      uint64     // of its cluster
	seat    uint64     // its ID in that cluster; kept while it is down
	changed int        // how often its list of members has
	erased  bool       // its disk was lost since it ran last
}

func newWorld(c *Cluster) *world {
	w := &world{cluster: c, codec: api.CodecOf(c.kernel), machines: ^uint64(0), leader: -1}
	for i, name := range electedComponents {
		w.locks[i] = lockKeyOf(name, c.spec.Flags[name])
	}
	for _, res := range api.Resources() {
		w.places = append(w.places, &place{resource: res, prefix: []byte(res.Prefix), input: truth.InputOf(res.Plural)})
	}
	c.dc.OnChange(c.kernel.Invariant("one raft leader a term", w.look))
	return w
}

// Changes counts what has changed, by input.
func (w *world) Changes() *truth.Changes { return &w.changes }

// look brings the view up to date after an event that has changed it, and checks what no run may break.
func (w *world) look() error {
	machines, changed := w.cluster.dc.Changes(), w.cluster.dc.Changed()
	for _, p := range changed {
		if h := w.cluster.byName[p.Machine().Name]; h != nil && p.Alive() {
			w.lookAtProcess(h, p)
		}
	}
	if w.machines != machines {
		w.machines = machines
		w.changes.Touch(truth.Machines)
		if switched := w.cluster.dc.Switched(); w.switched != switched {
			w.switched = switched
			w.changes.Touch(truth.Power)
			w.changes.Touch(truth.Faults)
		}
		w.lookAtAll()
	}
	w.followStore()
	return w.oneLeaderATerm()
}

// lookAtAll looks at every process that observers see something of, and at those that are gone.
func (w *world) lookAtAll() {
	for _, h := range w.cluster.core {
		running := map[string]*hardware.Process{}
		for _, p := range h.machine.Processes() {
			running[p.Name] = p
			w.lookAtProcess(h, p)
		}
		if h.Member && !slices.ContainsFunc(w.members, func(m member) bool { return m.machine == h.machine }) {
			w.noteMember(-1, &member{Member: truth.Member{Name: h.Name, Machine: h.Name}, machine: h.machine})
		}
		if h.Role != spec.RoleControlPlane {
			continue
		}
		if running["kube-apiserver"] == nil {
			w.noteReady(h, false)
			w.noteExpired(h, false)
		}
		for i, name := range electedComponents {
			if running[name] == nil {
				w.noteLeader(i, h.Name, false)
			}
		}
	}
	for i := range w.members {
		if m := &w.members[i]; m.process != nil && !m.process.Alive() {
			w.last = m.view
			ended := truth.Member{Name: m.Name, Machine: m.Machine}
			w.noteMember(i, &member{Member: ended, machine: m.machine, seat: m.seat})
		}
	}
}

// lookAtProcess looks at what a running process publishes.
func (w *world) lookAtProcess(h *host, p *hardware.Process) {
	switch v := p.View().(type) {
	case memberView:
		w.noteMember(w.memberAt(h, p, v.MemberID()), &member{Member: truth.Member{Name: h.Name, Machine: h.Name,
			Up: true, Role: v.Role(), Term: v.Term(), Commit: v.Commit(), Applied: v.Applied(),
			Patience: v.Patience(), Stands: v.Stands(), Size: v.Store().Size(), Quota: v.Quota(), Alarm: v.Alarm()},
			machine: h.machine, process: p, store: v.Store(), view: v, id: v.ClusterID(), seat: v.MemberID(),
			changed: v.MembersChanged()})
	case readyView:
		w.noteServer(h, p, v)
	case leaderView:
		for i, name := range electedComponents {
			if name == p.Name {
				w.noteLeader(i, h.Name, v.IsLeader())
			}
		}
	}
}

// memberAt returns which of the members on a machine a process is: the one that it was, the one with its ID, or one
// that has ended; -1 if it is another.
func (w *world) memberAt(h *host, p *hardware.Process, id uint64) int {
	found, best := -1, 0
	for i := range w.members {
		m, fits := &w.members[i], 0
		switch {
		case m.machine != h.machine:
		case m.process == p:
			return i
		case m.seat == id:
			fits = 2
		case m.process == nil:
			fits = 1
		}
		if fits > best {
			found, best = i, fits
		}
	}
	return found
}

// noteMember notes what a member is now; at -1 it is a new one.
func (w *world) noteMember(at int, now *member) {
	if at < 0 {
		w.members = append(w.members, *now)
		w.chooseCluster()
		w.etcdMoved()
		return
	}
	m := &w.members[at]
	moved := m.Up != now.Up || m.Role != now.Role || m.Term != now.Term || m.id != now.id
	if moved || m.changed != now.changed {
		w.etcdMoved()
	} else if m.Member != now.Member {
		w.changes.Touch(truth.EtcdState)
	}
	*m = *now
	if moved {
		w.chooseCluster()
		w.lookAtServers()
	}
}

// staleCheck is when an API server's last check of etcd says nothing any more. chosen: longer than a check of 2 s every
// second, as the kubelet's probes ask for, can be apart.
const staleCheck = 5 * time.Second

// noteServer notes whether an API server would answer /readyz with ok: by what its own last checks said or, where
// nobody has asked it for a while, by what a check would find.
func (w *world) noteServer(h *host, p *hardware.Process, v readyView) {
	if v.EtcdCluster() != w.clusterID {
		w.chooseCluster()
	}
	ready := v.Ready()
	if w.cluster.kernel.Now().Sub(v.Checked()) > staleCheck {
		ready = v.Started() && w.etcdAnswers(h)
	}
	w.noteReady(h, ready && !p.Stopped() && !h.machine.Frozen())
	w.noteExpired(h, v.Expired())
}

// noteExpired notes whether the certificate that clients of a machine's API server see has expired.
func (w *world) noteExpired(h *host, expired bool) {
	if h.expired != expired {
		h.expired = expired
		w.changes.Touch(truth.Faults)
	}
}

// lookAtServers looks at the API servers again because etcd's members have changed their parts.
func (w *world) lookAtServers() {
	for _, h := range w.cluster.core {
		for _, p := range h.machine.Processes() {
			if v, ok := p.View().(readyView); ok {
				w.noteServer(h, p, v)
			}
		}
	}
}

func (w *world) noteReady(h *host, ready bool) {
	now := truth.Ready{Machine: h.Name, Ready: ready}
	for i := range w.ready {
		if w.ready[i].Machine == h.Name {
			if w.ready[i] != now {
				w.ready = slices.Clone(w.ready)
				w.ready[i] = now
				w.changes.Touch(truth.APIReadyState)
			}
			return
		}
	}
	w.ready = append(w.ready, now)
	w.changes.Touch(truth.APIReadyState)
}

// noteLeader keeps the sorted list of machines whose instance of a component leads.
func (w *world) noteLeader(component int, machine string, leads bool) {
	list := w.leaders[component]
	at, there := slices.BinarySearch(list, machine)
	switch {
	case leads && !there:
		w.leaders[component] = slices.Insert(slices.Clone(list), at, machine)
	case !leads && there:
		w.leaders[component] = slices.Delete(slices.Clone(list), at, at+1)
	default:
		return
	}
	w.changes.Touch(truth.LeadersState)
}

// followStore finds the most advanced member's store, and touches the inputs of the keys that changed in it.
func (w *world) followStore() {
	store := w.newest
	for i := range w.members {
		m := &w.members[i]
		if m.store == nil || m.store == store || m.id != w.clusterID || w.strays(m) {
			continue
		}
		if store == nil || m.store.Revision() > store.Revision() || !w.running(store) {
			store = m.store
		}
	}
	if store == nil {
		return
	}
	if store != w.newest && w.newest != nil {
		switch {
		case w.looked == 0 || w.erased: // another cluster took the place of the one that counted, or an empty one
			w.forgotten, w.erased = w.forgotten+store.Lacks(w.newest), false
			w.etcdMoved()
			w.looked = 0
		case !store.Continues(w.newest, w.looked):
			w.looked = 0
		}
	}
	w.newest = store
	if store.Revision() == w.looked {
		return
	}
	complete := store.Since(w.looked, w.touch)
	if !complete || w.looked == 0 {
		for input := truth.Input(0); input <= truth.OtherObjects; input++ {
			w.changes.Touch(input)
		}
		for _, p := range w.places {
			p.list = nil
		}
	}
	w.looked = store.Revision()
}

// diskLost notes that what a machine's disk had is gone, and whether etcd's data were on any other.
func (w *world) diskLost(machine string) {
	left := false
	for i := range w.members {
		m := &w.members[i]
		m.erased = m.erased || m.Machine == machine
		left = left || m.id == w.clusterID && !m.erased
	}
	if !left && w.newest != nil {
		w.erased = true
		w.etcdMoved()
	}
}

// running reports whether a store belongs to a member of the cluster that is up.
func (w *world) running(store *mvcc.Store) bool {
	for i := range w.members {
		if m := &w.members[i]; m.store == store && m.id == w.clusterID && !w.strays(m) {
			return true
		}
	}
	return false
}

// strays reports whether a member has applied what its leader has not: one with the old data in a cluster that was
// restored under the same IDs.
func (w *world) strays(m *member) bool {
	return w.leader >= 0 && m.Applied > w.members[w.leader].Commit
}

// touch notes that a key has changed: in the list that it belongs to, and in the input that shows it.
func (w *world) touch(kv *mvcc.KeyValue) {
	for i, p := range w.places {
		if !bytes.HasPrefix(kv.Key, p.prefix) {
			continue
		}
		if i > 0 { // one place further ahead: leases and pods are touched more than all others together
			w.places[i-1], w.places[i] = p, w.places[i-1]
		}
		if p.list != nil && !p.list.note(kv) {
			p.list = nil
		}
		w.changes.Touch(p.input)
		return
	}
}

// place returns where a resource's objects lie.
func (w *world) place(res *api.Resource) *place {
	for _, p := range w.places {
		if p.resource == res {
			return p
		}
	}
	p := &place{resource: res, prefix: []byte(res.Prefix), input: truth.OtherObjects} // one that was added to the cluster
	w.places = append(w.places, p)
	return p
}

// oneLeaderATerm checks what raft promises to the members of one cluster. Several clusters may have the same ID, when
// each was made from the same data by a restore or by --force-new-cluster. Then their members do not list each
// other, or have one ID as well.
func (w *world) oneLeaderATerm() error {
	for i := range w.members {
		for j := range w.members[:i] {
			a, b := &w.members[i], &w.members[j]
			if a.Role == "leader" && b.Role == "leader" && a.Term == b.Term && a.id == b.id && a.seat != b.seat &&
				lists(a.view, b.seat) && lists(b.view, a.seat) {
				return fmt.Errorf("%s and %s both lead etcd in term %d", a.Name, b.Name, a.Term)
			}
		}
	}
	return nil
}

// Leaders returns the machines whose instance of a component believes that it leads.
func (w *world) Leaders(component string) []string {
	for i, name := range electedComponents {
		if name == component {
			return w.leaders[i]
		}
	}
	return nil
}

// Holder returns the machine named in a component's lock.
func (w *world) Holder(component string) string {
	for i, name := range electedComponents {
		if name == component {
			machine, _, _ := strings.Cut(w.locks[i].holder(w), "_")
			return machine
		}
	}
	return ""
}

// lockKey says where a component keeps its lock.
type lockKey struct {
	api.Key
	kinds []*api.Resource // the first that names a holder counts
}

// lockKeyOf returns where a component of the spec keeps its lock. Leases come before what older releases have: they all
// write the Lease, too, from the release on that has one.
func lockKeyOf(component string, flags []spec.Flag) lockKey {
	key := lockKey{Key: api.Key{Namespace: "kube-system", Name: component},
		kinds: []*api.Resource{api.Leases, api.Endpoints}}
	for _, f := range flags {
		switch f.Name {
		case "leader-elect-resource-name", "lock-object-name":
			key.Name = f.Value
		case "leader-elect-resource-namespace", "lock-object-namespace":
			key.Namespace = f.Value
		case "leader-elect-resource-lock":
			if strings.HasPrefix(f.Value, "configmaps") {
				key.kinds = []*api.Resource{api.ConfigMaps}
			}
		}
	}
	return key
}

// holder returns the identity in the lock.
func (k *lockKey) holder(w *world) string {
	for _, kind := range k.kinds {
		for _, object := range w.Objects(kind) {
			if object.GetNamespace() != k.Namespace || object.GetName() != k.Name {
				continue
			}
			if identity := controlplane.LockHolder(object); identity != "" {
				return identity
			}
		}
	}
	return ""
}

// APIReady tells of every API server whether it is ready.
func (w *world) APIReady() []truth.Ready { return w.ready }

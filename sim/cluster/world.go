package cluster

import (
	"bytes"
	"cmp"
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

// etcdMemberView is the state that an etcd process exposes to observers.
type etcdMemberView interface {
	Role() string // one of leader, follower, candidate or learner
	Term() uint64
	Commit() uint64
	Applied() uint64
	ElectionTimeout() time.Duration
	ElectionDeadline() sim.Time
	Quota() int64
	Alarm() string
	ClusterID() uint64
	MemberID() uint64
	MembersChanged() int
	PeerConnectionChanges() int
	HandshakeFails(memberID uint64) bool
	HasWorkingStream(memberID uint64) bool
	EachMember(do func(*raft.Member))
	Store() *mvcc.Store
}

// leaderView is the state that a leader-elected component exposes to observers.
type leaderView interface{ IsLeader() bool }

// apiServerView is the state that an API server exposes to observers.
type apiServerView interface {
	Ready() bool                 // the result of the server's latest etcd health checks
	LastEtcdCheckTime() sim.Time // when the latest etcd health checks ended
	EtcdCheckTimeout() time.Duration
	ReachableEtcdServers() []*hardware.Process
	Started() bool
	EtcdClusterID() uint64 // the ID of the etcd cluster that the server uses
	CertExpired() bool     // the serving certificate has expired, so clients reject it
	VerifyCertificates(*hardware.TLSClient) (serverErr, clientErr error)
}

// leaderElectedComponents lists the components that use leader election.
var leaderElectedComponents = [...]string{"kube-controller-manager", "kube-scheduler"}

// groundTruth implements truth.ActualClusterState, the observer's read-only view of the cluster. It rereads the state that processes
// publish whenever it may have changed.
type groundTruth struct {
	cluster             *Cluster
	changeCounters      truth.ChangeCounters
	codec               *api.Codec
	seenMachineChanges  uint64 // the datacenter's change count at the last refresh
	seenPowerChanges    uint64 // the count of power and pause changes at the last refresh
	requestRefresh      func() // makes refresh run after the current event
	connectivityChanged bool   // a fault, a power change or an etcd connection may have changed reachability since the last refresh
	recheckTimerSet     bool   // recheckAPIServersAfter has a timer pending

	etcdMembers      []observedEtcdMember
	lastExitedMember etcdMemberView // the view of the etcd member that exited most recently
	// clusterID and clusterName identify the observed etcd cluster. Members restored from a snapshot form a different
	// one.
	clusterID            uint64
	etcdLeaderIndex      int // index in etcdMembers of that cluster's leader, or -1
	clusterName          string
	etcd                 truth.Etcd        // cached result of Etcd
	etcdCacheVersion     uint64            // the CategoryEtcdState change count when etcd was cached
	memberEntryBuffer    []etcdMemberEntry // buffer reused by etcdMemberEntries
	machineBuf           []truth.Machine
	apiServerReadiness   []truth.APIServerReadiness
	adminKubeconfig      controlplane.KubeconfigCache
	leaders              [len(leaderElectedComponents)][]string
	leaderLocks          [len(leaderElectedComponents)]leaderLockKey
	newestEtcdStore      *mvcc.Store // store of the most up-to-date member; kept while all members are down
	lostWrites           int64       // number of writes lost when earlier stores were replaced
	superseded           supersededStore
	etcdReplacementEvent sim.EventID         // the trace event that last started etcd with wiped or restored data
	etcdDataLost         bool                // every disk that held newestEtcdStore has been lost
	seenRevision         int64               // the revision of newestEtcdStore at the last refresh
	keyspaces            []*resourceKeyspace // one entry per resource, most frequently changed first
	objectCacheCount     uint64              // number of object caches created so far
	// lastPublished holds what PublishedObjects returns while the API servers have not noticed that etcd's data was replaced.
	// It is nil at other times.
	lastPublished map[*api.Resource][]api.Object
}

// resourceKeyspace associates a resource with its etcd key prefix, its state category and its object cache.
type resourceKeyspace struct {
	resource      *api.Resource
	prefix        []byte
	stateCategory truth.StateCategory
	cache         *objectCache // nil until an observer requests the objects
}

// observedEtcdMember is the last observed state of an etcd member.
type observedEtcdMember struct {
	truth.EtcdMember
	store             *mvcc.Store
	machine           *hardware.Machine
	process           *hardware.Process
	publishedState    etcdMemberView // the state published by process
	clusterID         uint64         // the ID of the member's etcd cluster
	memberID          uint64         // the member's own ID; kept while it is down
	membershipChanges int            // how many times its member list has changed
	connectionChanges int            // how many times its connections to other members have changed
	diskLost          bool           // its disk has been lost since it last ran
	diskFull          bool
}

func newGroundTruth(c *Cluster) *groundTruth {
	w := &groundTruth{cluster: c, codec: api.CodecOf(c.kernel), seenMachineChanges: ^uint64(0), etcdLeaderIndex: -1}
	for i, name := range leaderElectedComponents {
		w.leaderLocks[i] = leaderLockKeyOf(name, c.spec.Flags[name])
	}
	for _, res := range api.Resources() {
		w.keyspaces = append(w.keyspaces, &resourceKeyspace{resource: res, prefix: []byte(res.EtcdPrefix), stateCategory: truth.CategoryOfResource(res.Plural)})
	}
	w.requestRefresh = c.kernel.RegisterInvariant("one raft leader a term", w.refresh)
	c.datacenter.OnChange(w.requestRefresh)
	return w
}

// ChangeCounters returns the change counters of all state categories.
func (t *groundTruth) ChangeCounters() *truth.ChangeCounters { return &t.changeCounters }

// refresh updates the view after an event has changed it, and checks the invariant of one raft leader per term.
func (t *groundTruth) refresh() error {
	machines := t.cluster.datacenter.ChangeCount()
	changed := t.cluster.datacenter.TakeChangedProcesses()
	for _, p := range changed {
		if h := t.cluster.hostsByName[p.Machine().Name]; h != nil && p.Alive() {
			t.refreshProcess(h, p)
		}
	}
	if t.seenMachineChanges != machines {
		t.seenMachineChanges = machines
		t.changeCounters.Increment(truth.CategoryMachines)
		if switched := t.cluster.datacenter.PowerAndPauseCount(); t.seenPowerChanges != switched {
			t.seenPowerChanges = switched
			t.changeCounters.Increment(truth.CategoryMachinePower)
			t.changeCounters.Increment(truth.CategoryMachineFaults)
			t.connectivityChanged = true
		}
		t.refreshAll()
	}
	if t.connectivityChanged {
		t.connectivityChanged = false
		t.changeCounters.Increment(truth.CategoryEtcdState)
		t.selectEtcdCluster()
		t.refreshAPIServers()
	}
	t.trackNewestEtcdStore()
	return t.checkOneLeaderPerTerm()
}

// onFault is called in the event that injects or heals a fault, which can change etcd's quorum and the API servers' readiness.
func (t *groundTruth) onFault() {
	t.changeCounters.Increment(truth.CategoryMachines)
	t.changeCounters.Increment(truth.CategoryMachineFaults)
	t.changeCounters.Increment(truth.CategoryEtcdState)
	t.connectivityChanged = true
	t.requestRefresh()
}

// refreshAll rereads all observable processes and records those that have exited.
func (t *groundTruth) refreshAll() {
	for _, h := range t.cluster.controlPlaneOrEtcdHosts {
		running := map[string]*hardware.Process{}
		for _, p := range h.machine.Processes() {
			running[p.Name] = p
			t.refreshProcess(h, p)
		}
		if h.HasRole(spec.RoleEtcd) && !slices.ContainsFunc(t.etcdMembers, func(m observedEtcdMember) bool { return m.machine == h.machine }) {
			t.updateMember(-1, &observedEtcdMember{Name: h.Name, Machine: h.Name, machine: h.machine})
		}
		if !h.HasRole(spec.RoleControlPlane) {
			continue
		}
		if running["kube-apiserver"] == nil {
			t.setAPIServerReady(h, false)
			t.setCertExpired(h, false)
		}
		for i, name := range leaderElectedComponents {
			if running[name] == nil {
				t.setLeader(i, h.Name, false)
			}
		}
	}
	for i := range t.etcdMembers {
		if m := &t.etcdMembers[i]; m.process != nil && !m.process.Alive() {
			t.lastExitedMember = m.publishedState
			ended := truth.EtcdMember{Name: m.Name, Machine: m.Machine}
			t.updateMember(i, &observedEtcdMember{EtcdMember: ended, machine: m.machine, memberID: m.memberID})
		}
	}
}

// refreshProcess reads the state that a running process publishes.
func (t *groundTruth) refreshProcess(h *host, p *hardware.Process) {
	switch v := p.ObservableState().(type) {
	case etcdMemberView:
		t.updateMember(t.memberIndexOfProcess(h, p, v.MemberID()), &observedEtcdMember{Name: h.Name, Machine: h.Name,
			Up: true, Role: v.Role(), Term: v.Term(), Commit: v.Commit(), Applied: v.Applied(),
			ElectionTimeout: v.ElectionTimeout(), ElectionDeadline: v.ElectionDeadline(), Size: v.Store().Size(), Quota: v.Quota(), Alarm: v.Alarm(),
			machine: h.machine, process: p, store: v.Store(), publishedState: v, clusterID: v.ClusterID(), memberID: v.MemberID(),
			membershipChanges: v.MembersChanged(), connectionChanges: v.PeerConnectionChanges(), diskFull: h.machine.Disk().Full()})
	case apiServerView:
		t.updateAPIServer(h, p, v)
	case leaderView:
		for i, name := range leaderElectedComponents {
			if name == p.Name {
				t.setLeader(i, h.Name, v.IsLeader())
			}
		}
	}
}

// memberIndexOfProcess returns the index in t.etcdMembers for an etcd process on a machine. It prefers the same process,
// then the same member ID, then an exited member, and returns -1 for a new member.
func (t *groundTruth) memberIndexOfProcess(h *host, p *hardware.Process, id uint64) int {
	found, best := -1, 0
	for i := range t.etcdMembers {
		m, score := &t.etcdMembers[i], 0
		switch {
		case m.machine != h.machine:
		case m.process == p:
			return i
		case m.memberID == id:
			score = 2
		case m.process == nil:
			score = 1
		}
		if score > best {
			found, best = i, score
		}
	}
	return found
}

// updateMember records the current state of the etcd member at the given index. Index -1 adds a new member.
func (t *groundTruth) updateMember(index int, current *observedEtcdMember) {
	if index < 0 {
		t.etcdMembers = append(t.etcdMembers, *current)
		t.selectEtcdCluster()
		t.markEtcdLeaderChanged()
		return
	}
	m := &t.etcdMembers[index]
	moved := m.Up != current.Up || m.Role != current.Role || m.Term != current.Term || m.clusterID != current.clusterID
	if moved || m.membershipChanges != current.membershipChanges {
		t.markEtcdLeaderChanged()
	} else if m.EtcdMember != current.EtcdMember {
		t.changeCounters.Increment(truth.CategoryEtcdState)
	}
	if m.connectionChanges != current.connectionChanges || m.membershipChanges != current.membershipChanges || m.diskFull != current.diskFull {
		t.connectivityChanged = true
	}
	*m = *current
	if moved {
		t.selectEtcdCluster()
		t.refreshAPIServers()
	}
}

// maxEtcdCheckAge is the age at which an API server's last etcd check is no longer trusted. A heuristic: longer than the
// gap between checks when the kubelet probes every second and both checks time out after 2s.
const maxEtcdCheckAge = 5 * time.Second

// updateAPIServer records whether an API server would answer /readyz with ok. It uses the server's own latest checks
// or, if those are stale, what a new check would find.
func (t *groundTruth) updateAPIServer(h *host, p *hardware.Process, v apiServerView) {
	if v.EtcdClusterID() != t.clusterID {
		t.selectEtcdCluster()
	}
	ready := v.Ready()
	predicted := v.Started() && t.canReadEtcd(v)
	if age := t.cluster.kernel.Now().Sub(v.LastEtcdCheckTime()); age > maxEtcdCheckAge {
		ready = predicted
	} else if ready != predicted {
		t.recheckAPIServersAfter(maxEtcdCheckAge - age + time.Millisecond)
	}
	t.setAPIServerReady(h, ready && !p.Stopped() && !h.machine.Frozen())
	t.setCertExpired(h, v.CertExpired())
}

// recheckAPIServersAfter reevaluates the API servers' readiness after d, when the last etcd check becomes stale. No other event
// marks that moment. It does nothing if a reevaluation is already scheduled, because that one schedules the next.
func (t *groundTruth) recheckAPIServersAfter(d time.Duration) {
	if t.recheckTimerSet {
		return
	}
	t.recheckTimerSet = true
	t.cluster.kernel.Root().After(d, "clock", func() {
		t.recheckTimerSet = false
		t.refreshAPIServers()
	})
}

// setCertExpired records whether the serving certificate of a machine's API server has expired.
func (t *groundTruth) setCertExpired(h *host, expired bool) {
	if h.certExpired != expired {
		h.certExpired = expired
		t.changeCounters.Increment(truth.CategoryMachineFaults)
	}
}

// refreshAPIServers reevaluates the readiness of all API servers after a change to etcd or the network.
func (t *groundTruth) refreshAPIServers() {
	for _, h := range t.cluster.controlPlaneOrEtcdHosts {
		for _, p := range h.machine.Processes() {
			if v, ok := p.ObservableState().(apiServerView); ok {
				t.updateAPIServer(h, p, v)
			}
		}
	}
}

func (t *groundTruth) setAPIServerReady(h *host, ready bool) {
	now := truth.APIServerReadiness{Machine: h.Name, Ready: ready}
	for i := range t.apiServerReadiness {
		if t.apiServerReadiness[i].Machine == h.Name {
			if t.apiServerReadiness[i] != now {
				t.apiServerReadiness = slices.Clone(t.apiServerReadiness)
				t.apiServerReadiness[i] = now
				t.changeCounters.Increment(truth.CategoryAPIReadiness)
			}
			return
		}
	}
	t.apiServerReadiness = append(t.apiServerReadiness, now)
	t.changeCounters.Increment(truth.CategoryAPIReadiness)
}

// setLeader updates the sorted list of machines on which a component believes that it is the leader.
func (t *groundTruth) setLeader(component int, machine string, leads bool) {
	list := t.leaders[component]
	at, found := slices.BinarySearch(list, machine)
	switch {
	case leads && !found:
		t.leaders[component] = slices.Insert(slices.Clone(list), at, machine)
	case !leads && found:
		t.leaders[component] = slices.Delete(slices.Clone(list), at, at+1)
	default:
		return
	}
	t.changeCounters.Increment(truth.CategoryComponentLeaders)
}

// trackNewestEtcdStore selects the store of the most up-to-date etcd member and marks the categories whose keys have changed in it.
func (t *groundTruth) trackNewestEtcdStore() {
	store := t.newestEtcdStore
	for i := range t.etcdMembers {
		m := &t.etcdMembers[i]
		if m.store == nil || m.store == store || m.clusterID != t.clusterID || t.hasMemberDiverged(m) {
			continue
		}
		if store == nil || m.store.Revision() > store.Revision() || !t.isRunningMemberStore(store) {
			store = m.store
		}
	}
	if store == nil {
		return
	}
	if store != t.newestEtcdStore && t.newestEtcdStore != nil {
		switch {
		case t.seenRevision == 0 || t.etcdDataLost: // a different or empty etcd cluster has replaced the observed one
			t.beforeStoreIsReplaced(store)
			t.lostWrites += store.CountMissingWrites(cmp.Or(t.superseded.store, t.newestEtcdStore))
			t.etcdDataLost = false
			t.superseded = supersededStore{}
			t.markEtcdLeaderChanged()
			t.seenRevision = 0
		case !store.SharesHistory(t.newestEtcdStore, t.seenRevision):
			t.beforeStoreIsReplaced(store)
			t.superseded.store = cmp.Or(t.superseded.store, t.newestEtcdStore)
			t.seenRevision = 0
		}
	}
	t.newestEtcdStore = store
	t.checkSupersededStore()
	if store.Revision() == t.seenRevision {
		return
	}
	complete := store.EachChangeSince(t.seenRevision, t.onKeyChanged)
	if !complete || t.seenRevision == 0 {
		for category := truth.StateCategory(0); category <= truth.CategoryOtherObjects; category++ {
			t.changeCounters.Increment(category)
		}
		for _, p := range t.keyspaces {
			p.cache = nil
		}
	}
	t.seenRevision = store.Revision()
}

// supersededStore is the store of a stopped etcd member, with writes that the running members of the same cluster lack. Either the
// running members are lagging, or the cluster has lost those writes but kept its ID, as after a restore with the same member names
// and URLs.
type supersededStore struct {
	store *mvcc.Store // nil if no store has been superseded
	// the term and the commit index of the current leader when it was first seen
	leaderTerm, leaderCommit uint64
}

// checkSupersededStore counts the writes of a superseded store as lost once no member can still apply them. This is certain when a leader
// has committed and applied an entry in its own term, because it has then applied all earlier entries.
func (t *groundTruth) checkSupersededStore() {
	old := &t.superseded
	if old.store == nil {
		return
	}
	if t.newestEtcdStore.SharesHistory(old.store, old.store.Revision()) {
		*old = supersededStore{}
		return
	}
	if t.etcdLeaderIndex < 0 {
		return
	}
	switch leader := &t.etcdMembers[t.etcdLeaderIndex]; {
	case leader.Term != old.leaderTerm:
		old.leaderTerm = leader.Term
		old.leaderCommit = leader.Commit
	case leader.Commit > old.leaderCommit && leader.Applied == leader.Commit:
		t.lostWrites += leader.store.CountMissingWrites(old.store)
		t.markEtcdLeaderChanged()
		*old = supersededStore{}
	}
}

// onDiskLost records the loss of a machine's disk, and whether it held the last copy of etcd's data.
func (t *groundTruth) onDiskLost(machine string) {
	left := false
	for i := range t.etcdMembers {
		m := &t.etcdMembers[i]
		m.diskLost = m.diskLost || m.Machine == machine
		left = left || m.clusterID == t.clusterID && !m.diskLost
	}
	if !left && t.newestEtcdStore != nil {
		t.etcdDataLost = true
		t.markEtcdLeaderChanged()
	}
}

// isRunningMemberStore reports whether a store belongs to a running member of the observed etcd cluster.
func (t *groundTruth) isRunningMemberStore(store *mvcc.Store) bool {
	for i := range t.etcdMembers {
		if m := &t.etcdMembers[i]; m.store == store && m.clusterID == t.clusterID && !t.hasMemberDiverged(m) {
			return true
		}
	}
	return false
}

// hasMemberDiverged reports whether a member has applied entries that its leader has not committed. This happens when a
// member keeps its old data while the cluster is restored with the same IDs.
func (t *groundTruth) hasMemberDiverged(m *observedEtcdMember) bool {
	return t.etcdLeaderIndex >= 0 && m.Applied > t.etcdMembers[t.etcdLeaderIndex].Commit
}

// onKeyChanged queues a changed etcd key in its resource's cache and marks the resource's category as changed.
func (t *groundTruth) onKeyChanged(kv *mvcc.KeyValue) {
	for i, p := range t.keyspaces {
		if !bytes.HasPrefix(kv.Key, p.prefix) {
			continue
		}
		if i > 0 { // move the entry toward the front: Leases and pods change more than everything else combined
			t.keyspaces[i-1], t.keyspaces[i] = p, t.keyspaces[i-1]
		}
		if p.cache != nil && !p.cache.enqueue(kv) {
			p.cache = nil
		}
		t.changeCounters.Increment(p.stateCategory)
		if p.resource == api.ConfigMaps && kv.Version != 1 {
			t.cluster.wakeDNSVolumeUpdates(string(kv.Key[len(p.prefix):]))
		}
		return
	}
}

// keyspaceOf returns the keyspace of a resource, creating it if necessary.
func (t *groundTruth) keyspaceOf(res *api.Resource) *resourceKeyspace {
	for _, p := range t.keyspaces {
		if p.resource == res {
			return p
		}
	}
	// The resource has no keyspace yet, so it is a custom resource.
	p := &resourceKeyspace{resource: res, prefix: []byte(res.EtcdPrefix), stateCategory: truth.CategoryOtherObjects}
	t.keyspaces = append(t.keyspaces, p)
	return p
}

// checkOneLeaderPerTerm checks raft's guarantee that a cluster has at most one leader per term. Separate clusters can
// share a cluster ID if they were created from the same data by a restore or --force-new-cluster. Their members then
// either do not list each other or have the same member ID, and are not compared.
func (t *groundTruth) checkOneLeaderPerTerm() error {
	for i := range t.etcdMembers {
		for j := range t.etcdMembers[:i] {
			a, b := &t.etcdMembers[i], &t.etcdMembers[j]
			if a.Role == "leader" && b.Role == "leader" && a.Term == b.Term && a.clusterID == b.clusterID && a.memberID != b.memberID &&
				hasEtcdMember(a.publishedState, b.memberID) && hasEtcdMember(b.publishedState, a.memberID) {
				return fmt.Errorf("%s and %s both lead etcd in term %d", a.Name, b.Name, a.Term)
			}
		}
	}
	return nil
}

// ActingLeaders returns the machines on which a component believes that it is the leader.
func (t *groundTruth) ActingLeaders(component string) []string {
	for i, name := range leaderElectedComponents {
		if name == component {
			return t.leaders[i]
		}
	}
	return nil
}

// LeaseHolder returns the machine named in a component's leader election lock.
func (t *groundTruth) LeaseHolder(component string) string {
	for i, name := range leaderElectedComponents {
		if name == component {
			machine, _, _ := strings.Cut(t.leaderLocks[i].holder(t), "_")
			return machine
		}
	}
	return ""
}

// leaderLockKey identifies the object that a component uses as its leader election lock.
type leaderLockKey struct {
	api.Key
	lockResources []*api.Resource // candidate lock resources; the first that names a holder wins
}

// leaderLockKeyOf returns the location of a component's lock, given its flags. Leases are tried before Endpoints, because
// every release that supports a Lease lock also writes it.
func leaderLockKeyOf(component string, flags []spec.Flag) leaderLockKey {
	key := leaderLockKey{Namespace: "kube-system", Name: component,
		lockResources: []*api.Resource{api.Leases, api.Endpoints}}
	for _, f := range flags {
		switch f.Name {
		case "leader-elect-resource-name", "lock-object-name":
			key.Name = f.Value
		case "leader-elect-resource-namespace", "lock-object-namespace":
			key.Namespace = f.Value
		case "leader-elect-resource-lock":
			if strings.HasPrefix(f.Value, "configmaps") {
				key.lockResources = []*api.Resource{api.ConfigMaps}
			}
		}
	}
	return key
}

// holder returns the holder identity in the lock, or "".
func (k *leaderLockKey) holder(w *groundTruth) string {
	for _, kind := range k.lockResources {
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

// APIReady returns the readiness of every API server.
func (t *groundTruth) APIReady() []truth.APIServerReadiness { return t.apiServerReadiness }

package apiserver

import (
	"bytes"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/managed"
)

// SharedState holds the state shared by all API servers of a cluster. Most of it only saves work (decoded objects) or
// supports the trace (pending writes). The exception is managedFields ownership, which is real state that is kept here
// instead of in etcd.
type SharedState struct {
	kernel                     *sim.Kernel
	codec                      *api.Codec
	managedFieldsSizeEstimator *managed.SizeEstimator
	fieldOwners                *managed.OwnershipTracker         // field ownership, which a real cluster stores in etcd
	reservedUIDs               map[types.UID]bool                // UIDs that new objects must not get; see ReserveUIDs
	podEdits                   map[api.WorkloadKey]*api.PodEdits // changes to each workload's new pods; see EditNewPods
	recentObjectChanges        sharedChangeCache
	// writes sent to etcd whose outcome is not yet known, by key, oldest first
	pendingWrites    map[string]*pendingWrite
	newEtcdClient    func(*Server) etcdClient
	refusedEvictions map[types.UID]sim.EventID // the trace event of each pod's first refused eviction

	failingWebhooks map[string]sim.EventID // the trace event of each failing webhook, by configuration UID and webhook name
	// "not simulated" warnings that are deferred until a call to the webhook succeeds, by configuration UID.
	webhookNotices      map[types.UID]string
	changedDefaultRoles map[string]bool // the names of the default roles whose rules or binding a user has changed
	// adminsHadRoleBinding is true once kubeadm has created the ClusterRoleBinding for admin.conf. In a cluster that was installed in
	// another way, the administrator needs none.
	adminsHadRoleBinding bool

	firstServiceRange string // the range that a real cluster would have in its default ServiceCIDR; empty if it would have none

	servingPeriods  []*servingPeriod // every server that has served requests, oldest first
	tokenKeyChanged bool             // the servers' token verification keys have differed at some point
	// OnTokenKeyChange, if set, is called whenever a server starts serving after the keys that verify service account tokens have changed.
	OnTokenKeyChange func()
	// OnEtcdUpdate, if set, is called whenever a server receives a list or watch events from etcd, either for the resource's watch cache or,
	// if it has none, for a client.
	OnEtcdUpdate func(*api.Resource)

	pendingWriteFreeList sim.FreeList[pendingWrite]
	freeBuffers          [][]byte // free list of buffers for encoding values
}

// reportEtcdUpdate calls SharedState.OnEtcdUpdate.
func (s *Server) reportEtcdUpdate(r *api.Resource) {
	if report := s.sharedState.OnEtcdUpdate; report != nil {
		report(r)
	}
}

// pendingWrite is a write in flight to etcd, together with the request that the trace will attribute it to.
type pendingWrite struct {
	etcdKeyWrite
	request *request
	next    *pendingWrite // the next pending write to the same key
	txn     writeTxn
	sentAt  sim.Time
}

// NewSharedState returns the state shared by a cluster's API servers.
func NewSharedState(k *sim.Kernel) *SharedState {
	return &SharedState{kernel: k, codec: api.CodecOf(k), managedFieldsSizeEstimator: managed.NewSizeEstimator(), fieldOwners: managed.NewOwnershipTracker(),
		pendingWrites: map[string]*pendingWrite{}, newEtcdClient: connectEtcd,
		refusedEvictions: map[types.UID]sim.EventID{}, failingWebhooks: map[string]sim.EventID{}, webhookNotices: map[types.UID]string{},
		changedDefaultRoles: map[string]bool{}}
}

// getBuffer returns a recycled buffer for encoding a value, or nil if there is none.
func (ss *SharedState) getBuffer() []byte {
	n := len(ss.freeBuffers)
	if n == 0 {
		return nil
	}
	room := ss.freeBuffers[n-1]
	ss.freeBuffers = ss.freeBuffers[:n-1]
	return room
}

// maxFreeBuffers and maxReusedBufferSize bound the buffer free list. A heuristic: few writes are in flight at once, and few
// values are larger.
const maxFreeBuffers, maxReusedBufferSize = 1 << 6, 8 << 10

// putBuffer recycles a buffer that is no longer referenced.
func (ss *SharedState) putBuffer(value []byte) {
	if len(ss.freeBuffers) < maxFreeBuffers && cap(value) <= maxReusedBufferSize {
		ss.freeBuffers = append(ss.freeBuffers, value)
	}
}

// ReserveUIDs prevents new objects from getting the given UIDs. A cluster restored from a copy needs this, because if
// ksim created the copied objects, the same seed would generate their UIDs again.
func (ss *SharedState) ReserveUIDs(uids map[types.UID]bool) { ss.reservedUIDs = uids }

// EditNewPods makes the API servers change each new pod of the given workloads, as a mutating admission webhook would. The caller
// must not modify edits afterwards.
func (ss *SharedState) EditNewPods(edits map[api.WorkloadKey]*api.PodEdits) { ss.podEdits = edits }

// applyPodEdits applies the edits registered with EditNewPods to a new pod.
func (ss *SharedState) applyPodEdits(pod *corev1.Pod) {
	if len(ss.podEdits) == 0 {
		return
	}
	if workload, ok := api.WorkloadOf(pod); ok && ss.podEdits[workload] != nil {
		pod.Spec = *pod.Spec.DeepCopy() // the spec may share memory with the pod template
		ss.podEdits[workload].ApplyTo(pod)
	}
}

// addPendingWrite registers a write before it is sent. Whichever server first learns the write's revision, from the response
// or from its watch, records the write in the trace. Otherwise a watch event that overtakes the response would have no
// cause, and a write whose response is lost would never get one.
func (ss *SharedState) addPendingWrite(in *pendingWrite) {
	in.sentAt = ss.kernel.Now()
	last := ss.pendingWrites[in.keyString]
	if last == nil {
		ss.pendingWrites[in.keyString] = in
		return
	}
	for last.next != nil {
		last = last.next
	}
	last.next = in
}

// removePendingWrite unregisters a write whose outcome is known.
func (ss *SharedState) removePendingWrite(in *pendingWrite) {
	first := ss.pendingWrites[in.keyString]
	if first != nil {
		ss.removePendingWritesIf(in.keyString, first, func(other *pendingWrite) bool { return other == in })
	}
}

// dropUnansweredWrites discards old writes that never got a response. Each one keeps the server that sent it from being
// garbage collected.
func (ss *SharedState) dropUnansweredWrites() {
	// a heuristic: a write that commits even later merely lacks its cause in the trace
	const old = time.Hour
	for key, first := range ss.pendingWrites { // any order: each key's list is filtered independently
		ss.removePendingWritesIf(key, first, func(in *pendingWrite) bool { return ss.kernel.Now().Sub(in.sentAt) > old })
	}
}

// removePendingWritesIf removes the matching pending writes from a key's list.
func (ss *SharedState) removePendingWritesIf(key string, first *pendingWrite, shouldRemove func(*pendingWrite) bool) {
	kept := first
	for at := &kept; *at != nil; {
		if shouldRemove(*at) {
			*at = (*at).next
		} else {
			at = &(*at).next
		}
	}
	switch {
	case kept == nil:
		delete(ss.pendingWrites, key)
	case kept != first:
		ss.pendingWrites[key] = kept
	}
}

// recordWrite records in the trace that a write produced a revision, unless that is already recorded, and returns the trace event. It
// ignores a recorded event that is older than the write, because revisions are reused after an etcd restore.
func (ss *SharedState) recordWrite(in *pendingWrite, revision int64) sim.EventID {
	ss.removePendingWrite(in)
	if id := ss.kernel.Trace().EventOfRevision(revision); id != 0 && ss.kernel.Trace().TimeOf(id) >= in.sentAt {
		return id
	}
	id := ss.kernel.Root().Emit(in.request.traceEvent(&in.etcdKeyWrite))
	ss.kernel.Trace().RecordEtcdWrite(revision, id)
	return id
}

// attributeKeyChange is called for each key change that a watch delivers, with the key's old and new revision. It returns
// the trace event of the write, or 0 if no API server made it, and the object's identity if a write to the key is pending.
func (ss *SharedState) attributeKeyChange(key string, value []byte, from, to int64) (id sim.EventID, known *objectIdentity) {
	id = ss.kernel.Trace().EventOfRevision(to)
	first := ss.pendingWrites[key]
	if first == nil {
		return id, nil
	}
	for in := first; in != nil && id == 0; in = in.next {
		if in.expectedModRevision == from && (in.value == nil) == (value == nil) && bytes.Equal(in.value, value) {
			id = ss.kernel.Root().Emit(in.request.traceEvent(&in.etcdKeyWrite))
			ss.kernel.Trace().RecordEtcdWrite(to, id)
		}
	}
	// Writes conditioned on an older revision of the key can no longer succeed.
	ss.removePendingWritesIf(first.keyString, first, func(in *pendingWrite) bool { return in.expectedModRevision < to })
	return id, first.objectIdentity
}

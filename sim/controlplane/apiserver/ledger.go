package apiserver

import (
	"bytes"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/managed"
)

// Shared holds the state shared by all API servers of a cluster. Most of it only saves work (decoded objects) or
// supports the trace (pending writes). The exception is managedFields ownership, which is real state that is kept here
// instead of in etcd.
type Shared struct {
	kernel           *sim.Kernel
	codec            *api.Codec
	managedSizes     *managed.SizeEstimator
	owners           *managed.Owners    // field ownership, which a real cluster stores in etcd
	reservedUIDs     map[types.UID]bool // set by ReserveUIDs
	recentRevisions  revisionCache
	pendingWrites    map[string]*pendingWrite // writes sent to etcd whose outcome is not yet known, by key, oldest first
	connect          func(*Server) etcdClient
	refusedEvictions map[types.UID]sim.EventID // the trace event of each pod's first refused eviction

	failingWebhooks map[string]sim.EventID // the trace event of each failing webhook, by configuration UID and webhook name

	writeFreeList sim.FreeList[pendingWrite]
	buffers       [][]byte // free list of buffers for encoding values
}

// pendingWrite is a write in flight to etcd, together with the request that the trace will attribute it to.
type pendingWrite struct {
	keyWrite
	request *request
	next    *pendingWrite // the next pending write to the same key
	txn     writeTxn
	sent    sim.Time
}

// NewShared returns the state shared by a cluster's API servers.
func NewShared(k *sim.Kernel) *Shared {
	return &Shared{kernel: k, codec: api.CodecOf(k), managedSizes: managed.NewSizeEstimator(), owners: managed.NewOwners(),
		pendingWrites: map[string]*pendingWrite{}, connect: connectEtcd,
		refusedEvictions: map[types.UID]sim.EventID{}, failingWebhooks: map[string]sim.EventID{}}
}

// getBuffer returns a recycled buffer for encoding a value, or nil if there is none.
func (f *Shared) getBuffer() []byte {
	n := len(f.buffers)
	if n == 0 {
		return nil
	}
	room := f.buffers[n-1]
	f.buffers = f.buffers[:n-1]
	return room
}

// maxFreeBuffers and maxBufferSize bound the buffer free list. A heuristic: few writes are in flight at once, and few
// values are larger.
const maxFreeBuffers, maxBufferSize = 1 << 6, 8 << 10

// putBuffer recycles a buffer that is no longer referenced.
func (f *Shared) putBuffer(value []byte) {
	if len(f.buffers) < maxFreeBuffers && cap(value) <= maxBufferSize {
		f.buffers = append(f.buffers, value)
	}
}

// ReserveUIDs prevents new objects from getting the given UIDs. A cluster restored from a copy needs this, because if
// ksim created the copied objects, the same seed would generate their UIDs again.
func (f *Shared) ReserveUIDs(uids map[types.UID]bool) { f.reservedUIDs = uids }

// addPending registers a write before it is sent. Whichever server first learns the write's revision, from the response
// or from its watch, records the write in the trace. Otherwise a watch event that overtakes the response would have no
// cause, and a write whose response is lost would never get one.
func (f *Shared) addPending(in *pendingWrite) {
	in.sent = f.kernel.Now()
	last := f.pendingWrites[in.name]
	if last == nil {
		f.pendingWrites[in.name] = in
		return
	}
	for last.next != nil {
		last = last.next
	}
	last.next = in
}

// removePending unregisters a write whose outcome is known.
func (f *Shared) removePending(in *pendingWrite) {
	first := f.pendingWrites[in.name]
	if first != nil {
		f.removeIf(in.name, first, func(other *pendingWrite) bool { return other == in })
	}
}

// dropStaleWrites discards old writes that never got a response. Each one keeps the server that sent it from being
// garbage collected.
func (f *Shared) dropStaleWrites() {
	// a heuristic: a write that commits even later merely lacks its cause in the trace
	const old = time.Hour
	for key, first := range f.pendingWrites { // any order: each key's list is filtered independently
		f.removeIf(key, first, func(in *pendingWrite) bool { return f.kernel.Now().Sub(in.sent) > old })
	}
}

// removeIf removes the matching pending writes from a key's list.
func (f *Shared) removeIf(key string, first *pendingWrite, shouldRemove func(*pendingWrite) bool) {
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
		delete(f.pendingWrites, key)
	case kept != first:
		f.pendingWrites[key] = kept
	}
}

// recordWrite records in the trace that a write produced a revision, unless that is already recorded, and returns the
// trace event. An event older than the write belongs to the same revision before an etcd restore.
func (f *Shared) recordWrite(in *pendingWrite, revision int64) sim.EventID {
	f.removePending(in)
	if id := f.kernel.Trace().WriteOf(revision); id != 0 && f.kernel.Trace().TimeOf(id) >= in.sent {
		return id
	}
	id := f.kernel.Root().Emit(in.request.traceEvent(&in.keyWrite))
	f.kernel.Trace().RecordWrite(revision, id)
	return id
}

// observeChange is called for each key change that a watch delivers, with the key's old and new revision. It returns
// the trace event of the write, or 0 if no API server made it, and the object's names if a pending write has them.
func (f *Shared) observeChange(key string, value []byte, from, to int64) (id sim.EventID, known *objectNames) {
	id = f.kernel.Trace().WriteOf(to)
	first := f.pendingWrites[key]
	if first == nil {
		return id, nil
	}
	for in := first; in != nil && id == 0; in = in.next {
		if in.revision == from && (in.value == nil) == (value == nil) && bytes.Equal(in.value, value) {
			id = f.kernel.Root().Emit(in.request.traceEvent(&in.keyWrite))
			f.kernel.Trace().RecordWrite(to, id)
		}
	}
	// Writes conditioned on an older revision of the key can no longer succeed.
	f.removeIf(first.name, first, func(in *pendingWrite) bool { return in.revision < to })
	return id, first.names
}

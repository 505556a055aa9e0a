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
type Family struct {
	kernel       *sim.Kernel
	codec        *api.Codec
	managed      *managed.Sizes
	owners       *managed.Owners    // field ownership, which a real cluster stores in etcd
	reservedUIDs map[types.UID]bool // set by ReserveUIDs
	recents      recents
	intents      map[string]*intent // writes sent to etcd whose outcome is not yet known, by key, oldest first
	connect      func(*Server) etcdClient
	refused      map[types.UID]sim.EventID // the trace event of each pod's first refused eviction

	failingWebhooks map[string]sim.EventID // the trace event of each failing webhook, by configuration UID and webhook name

	spare  sim.Spares[intent]
	values [][]byte // free list of buffers for encoding values
}

// pendingWrite is a write in flight to etcd, together with the request that the trace will attribute it to.
type intent struct {
	write
	by   *request
	next *intent // the next pending write to the same key
	txn  writeTxn
	sent sim.Time
}

// NewShared returns the state shared by a cluster's API servers.
func NewFamily(k *sim.Kernel) *Family {
	return &Family{kernel: k, codec: api.CodecOf(k), managed: managed.NewSizes(), owners: managed.NewOwners(),
		intents: map[string]*intent{}, connect: connectEtcd,
		refused: map[types.UID]sim.EventID{}, failingWebhooks: map[string]sim.EventID{}}
}

// getBuffer returns a recycled buffer for encoding a value, or nil if there is none.
func (f *Family) room() []byte {
	n := len(f.values)
	if n == 0 {
		return nil
	}
	room := f.values[n-1]
	f.values = f.values[:n-1]
	return room
}

// maxFreeBuffers and maxBufferSize bound the buffer free list. A heuristic: few writes are in flight at once, and few
// values are larger.
const maxRooms, maxRoom = 1 << 6, 8 << 10

// putBuffer recycles a buffer that is no longer referenced.
func (f *Family) freed(value []byte) {
	if len(f.values) < maxRooms && cap(value) <= maxRoom {
		f.values = append(f.values, value)
	}
}

// ReserveUIDs prevents new objects from getting the given UIDs. A cluster restored from a copy needs this, because if
// ksim created the copied objects, the same seed would generate their UIDs again.
func (f *Family) ReserveUIDs(uids map[types.UID]bool) { f.reservedUIDs = uids }

// addPending registers a write before it is sent. Whichever server first learns the write's revision, from the response
// or from its watch, records the write in the trace. Otherwise a watch event that overtakes the response would have no
// cause, and a write whose response is lost would never get one.
func (f *Family) begin(in *intent) {
	in.sent = f.kernel.Now()
	last := f.intents[in.name]
	if last == nil {
		f.intents[in.name] = in
		return
	}
	for last.next != nil {
		last = last.next
	}
	last.next = in
}

// removePending unregisters a write whose outcome is known.
func (f *Family) end(in *intent) {
	first := f.intents[in.name]
	if first != nil {
		f.drop(in.name, first, func(other *intent) bool { return other == in })
	}
}

// dropStaleWrites discards old writes that never got a response. Each one keeps the server that sent it from being
// garbage collected.
func (f *Family) forgetLost() {
	const old = time.Hour               // a heuristic: a write that commits even later merely lacks its cause in the trace
	for key, first := range f.intents { // any order: each key's list is filtered independently
		f.drop(key, first, func(in *intent) bool { return f.kernel.Now().Sub(in.sent) > old })
	}
}

// removeIf removes the matching pending writes from a key's list.
func (f *Family) drop(key string, first *intent, gone func(*intent) bool) {
	kept := first
	for at := &kept; *at != nil; {
		if gone(*at) {
			*at = (*at).next
		} else {
			at = &(*at).next
		}
	}
	switch {
	case kept == nil:
		delete(f.intents, key)
	case kept != first:
		f.intents[key] = kept
	}
}

// recordWrite records in the trace that a write produced a revision, unless that is already recorded, and returns the
// trace event. An event older than the write belongs to the same revision before an etcd restore.
func (f *Family) wrote(in *intent, revision int64) sim.EventID {
	f.end(in)
	if id := f.kernel.Trace().WriteOf(revision); id != 0 && f.kernel.Trace().TimeOf(id) >= in.sent {
		return id
	}
	id := f.kernel.Root().Emit(in.by.traceEvent(&in.write))
	f.kernel.Trace().Wrote(revision, id)
	return id
}

// observeChange is called for each key change that a watch delivers, with the key's old and new revision. It returns
// the trace event of the write, or 0 if no API server made it, and the object's names if a pending write has them.
func (f *Family) saw(key string, value []byte, from, to int64) (id sim.EventID, known *names) {
	id = f.kernel.Trace().WriteOf(to)
	first := f.intents[key]
	if first == nil {
		return id, nil
	}
	for in := first; in != nil && id == 0; in = in.next {
		if in.revision == from && (in.value == nil) == (value == nil) && bytes.Equal(in.value, value) {
			id = f.kernel.Root().Emit(in.by.traceEvent(&in.write))
			f.kernel.Trace().Wrote(to, id)
		}
	}
	// Writes conditioned on an older revision of the key can no longer succeed.
	f.drop(first.name, first, func(in *intent) bool { return in.revision < to })
	return id, first.names
}

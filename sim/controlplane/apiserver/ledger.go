package apiserver

import (
	"bytes"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/managed"
)

// Family is what the API servers of one cluster share. Most of it only saves work (decoded objects) or serves the trace
// (who is about to write what). The managed fields of objects are real state: they are kept here instead of in etcd.
type Family struct {
	kernel       *sim.Kernel
	codec        *api.Codec
	managed      *managed.Sizes
	owners       *managed.Owners    // stands for a part of what is stored
	reservedUIDs map[types.UID]bool // see ReserveUIDs
	recents      recents
	intents      map[string]*intent // by key: writes sent to etcd and not yet known to have happened, in order
	connect      func(*Server) etcdClient
	refused      map[types.UID]sim.EventID // pods whose eviction was refused, and the event that told of it first

	failingWebhooks map[string]sim.EventID // likewise, by the UID of the configuration and the name of the webhook

	spare  sim.Spares[intent]
	values [][]byte // room for values that are to be written
}

// intent is a write on its way to etcd, and the request that the trace will tell it of.
type intent struct {
	write
	by   *request
	next *intent // of the same key
	txn  writeTxn
	sent sim.Time
}

// NewFamily makes what the API servers of a cluster share.
func NewFamily(k *sim.Kernel) *Family {
	return &Family{kernel: k, codec: api.CodecOf(k), managed: managed.NewSizes(), owners: managed.NewOwners(),
		intents: map[string]*intent{}, connect: connectEtcd,
		refused: map[types.UID]sim.EventID{}, failingWebhooks: map[string]sim.EventID{}}
}

// room returns memory for a value that is to be written.
func (f *Family) room() []byte {
	n := len(f.values)
	if n == 0 {
		return nil
	}
	room := f.values[n-1]
	f.values = f.values[:n-1]
	return room
}

// chosen: few writes are under way at a time, and few values are larger.
const maxRooms, maxRoom = 1 << 6, 8 << 10

// freed takes back the memory of a value that nobody knows any more.
func (f *Family) freed(value []byte) {
	if len(f.values) < maxRooms && cap(value) <= maxRoom {
		f.values = append(f.values, value)
	}
}

// ReserveUIDs keeps new objects from getting these UIDs. A cluster that is restored from a copy needs that: if ksim made
// the copied objects, the same seed would repeat their UIDs.
func (f *Family) ReserveUIDs(uids map[types.UID]bool) { f.reservedUIDs = uids }

// begin notes a write before it is sent. Whoever learns of its revision first, this server by the answer or another one
// by its watch, tells the trace: otherwise who acts on a watch event could have no cause, because events may overtake
// the answer to the writer, and a write whose answer was lost would have none for ever.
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

// end forgets a write that is known to have happened or not to have happened.
func (f *Family) end(in *intent) {
	first := f.intents[in.name]
	if first != nil {
		f.drop(in.name, first, func(other *intent) bool { return other == in })
	}
}

// forgetLost drops old writes that never had an answer. Each keeps the server that has sent it in memory.
func (f *Family) forgetLost() {
	const old = time.Hour               // chosen: a write that is committed later only lacks its cause in the trace
	for key, first := range f.intents { // any order: each key by itself
		f.drop(key, first, func(in *intent) bool { return f.kernel.Now().Sub(in.sent) > old })
	}
}

// drop takes intents out of the list of a key.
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

// wrote tells the trace that a write made that revision, unless that is known; it returns the trace event.
// An event that is older than the write made the same revision before etcd was restored.
func (f *Family) wrote(in *intent, revision int64) sim.EventID {
	f.end(in)
	if id := f.kernel.Trace().WriteOf(revision); id != 0 && f.kernel.Trace().TimeOf(id) >= in.sent {
		return id
	}
	id := f.kernel.Root().Emit(in.by.traceEvent(&in.write))
	f.kernel.Trace().Wrote(revision, id)
	return id
}

// saw is told of every change of a key that a watch brings, from which revision to which; it returns the trace event of
// the write that made it, 0 if no API server did. known is what the object is found by, if a writer has said it.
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
	// What was meant for an older version of the key cannot happen any more.
	f.drop(first.name, first, func(in *intent) bool { return in.revision < to })
	return id, first.names
}

package apiserver

import (
	"bytes"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/managed"
)

// family is what the API servers of one simulation share: nothing that one could learn from another, only what saves
// the simulator work (decoded objects) and what the trace needs (who is about to write what).
type family struct {
	kernel  *sim.Kernel
	codec   *api.Codec
	managed *managed.Sizes
	owners  *managed.Owners // stands for a part of what is stored
	recents recents
	intents map[string]*intent // by key: writes sent to etcd and not yet known to have happened, in order
	connect func(*Server) etcdClient
	refused map[types.UID]sim.EventID // pods whose eviction was refused, and the event that told of it first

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

// newFamily makes what the API servers of a simulation share.
func newFamily(k *sim.Kernel) *family {
	return &family{kernel: k, codec: api.CodecOf(k), managed: managed.NewSizes(), owners: managed.NewOwners(),
		intents: map[string]*intent{}, connect: connectEtcd,
		refused: map[types.UID]sim.EventID{}, failingWebhooks: map[string]sim.EventID{}}
}

// room returns memory for a value that is to be written.
func (f *family) room() []byte {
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
func (f *family) freed(value []byte) {
	if len(f.values) < maxRooms && cap(value) <= maxRoom {
		f.values = append(f.values, value)
	}
}

type familyKey struct{}

// familyOf returns what the API servers of a simulation share.
func familyOf(k *sim.Kernel) *family {
	return k.Memo(familyKey{}, func() any { return newFamily(k) }).(*family)
}

// begin notes a write before it is sent. Whoever learns of its revision first, this server by the answer or another one
// by its watch, tells the trace: otherwise who acts on a watch event could have no cause, because events may overtake
// the answer to the writer, and a write whose answer was lost would have none for ever.
func (f *family) begin(in *intent) {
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
func (f *family) end(in *intent) {
	first := f.intents[in.name]
	if first != nil {
		f.drop(in.name, first, func(other *intent) bool { return other == in })
	}
}

// forgetLost drops old writes that never had an answer. Each keeps the server that has sent it in memory.
func (f *family) forgetLost() {
	const old = time.Hour               // chosen: a write that is committed later only lacks its cause in the trace
	for key, first := range f.intents { // any order: each key by itself
		f.drop(key, first, func(in *intent) bool { return f.kernel.Now().Sub(in.sent) > old })
	}
}

// drop takes intents out of the list of a key.
func (f *family) drop(key string, first *intent, gone func(*intent) bool) {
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
func (f *family) wrote(in *intent, revision int64) sim.EventID {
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
func (f *family) saw(key string, value []byte, from, to int64) (id sim.EventID, known *names) {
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

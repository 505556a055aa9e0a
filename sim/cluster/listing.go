package cluster

import (
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/raft/mvcc"
)

// objectCache holds the decoded objects of one resource, sorted by etcd key, and the changes not yet applied to them.
// An observer that polls ten thousand pods every second pays only for the few that changed.
type listing struct {
	stored  []*mvcc.KeyValue // the etcd entries that objects were decoded from
	objects []api.Object
	changed []*mvcc.KeyValue // pending changes; Version 0 marks a deletion
	events  bool             // the cached resource is Events

	followed bool           // an observer has called since, so applied changes are logged
	first    uint64         // position of the first entry in changeLog
	told     []truth.Change // the most recently applied changes
}

// maxPendingChanges is the backlog at which a cache is dropped, provided the backlog also exceeds the number of
// objects. A heuristic: by then nobody is reading the cache.
const manyChanges = 1 << 10

// enqueue queues a change until the next read. It returns false if rebuilding the cache would be cheaper. Events are
// numerous and rarely read, so their cache is dropped sooner.
func (l *listing) note(kv *mvcc.KeyValue) bool {
	l.changed = append(l.changed, kv)
	return len(l.changed) <= manyChanges || !l.events && len(l.changed) <= len(l.objects)
}

// update applies the pending changes in place, so a previously returned list is valid only until the next event. decode
// also receives the previous entry and object, if any.
func (l *listing) update(decode func(kv, was *mvcc.KeyValue, before api.Object) api.Object) {
	if len(l.changed) == 0 {
		return
	}
	slices.SortStableFunc(l.changed, byKey)
	var stored []*mvcc.KeyValue // entries with new keys, parallel to objects
	var objects []api.Object
	gone := false
	for i, kv := range l.changed {
		if i+1 < len(l.changed) && l.changed[i+1].Name() == kv.Name() {
			continue // only the last change to a key matters
		}
		at, there := slices.BinarySearchFunc(l.stored, kv, byKey)
		var object api.Object
		switch {
		case kv.Version == 0:
		case there:
			object = decode(kv, l.stored[at], l.objects[at])
		default:
			object = decode(kv, nil, nil)
		}
		switch {
		case there:
			l.tell(l.objects[at], object)
			l.stored[at], l.objects[at] = kv, object
			gone = gone || object == nil
		case object != nil:
			l.tell(nil, object)
			stored, objects = append(stored, kv), append(objects, object)
		}
	}
	clear(l.changed)
	l.changed = l.changed[:0]
	if gone {
		l.compact()
	}
	l.merge(stored, objects)
}

func byKey(a, b *mvcc.KeyValue) int { return strings.Compare(a.Name(), b.Name()) }

// maxChangeLog limits the length of an objectCache's change log. A heuristic: followers read it after every event, and
// few events change this many objects.
const maxTold = 1 << 12

func (l *listing) tell(was, is api.Object) {
	if !l.followed {
		return
	}
	if len(l.told) == maxTold {
		n := copy(l.told, l.told[maxTold/2:])
		clear(l.told[n:])
		l.told, l.first = l.told[:n], l.first+maxTold/2
	}
	l.told = append(l.told, truth.Change{Was: was, Is: is})
}

// since returns the changes applied after position, and the current position. known is false if the log does not cover
// position.
func (l *listing) since(position uint64) (changes []truth.Change, now uint64, known bool) {
	now = l.first + uint64(len(l.told))
	if !l.followed || position < l.first || position > now {
		l.followed = true
		return nil, now, false
	}
	return l.told[position-l.first:], now, true
}

// compact removes the slots of deleted objects.
func (l *listing) compact() {
	n := 0
	for i, object := range l.objects {
		if object != nil {
			l.stored[n], l.objects[n] = l.stored[i], object
			n++
		}
	}
	clear(l.stored[n:])
	clear(l.objects[n:])
	l.stored, l.objects = l.stored[:n], l.objects[:n]
}

// merge inserts sorted entries with new keys. It works backward so that each existing object moves only once.
func (l *listing) merge(stored []*mvcc.KeyValue, objects []api.Object) {
	end := len(l.objects)
	l.stored, l.objects = append(l.stored, stored...), append(l.objects, objects...)
	for i := len(stored) - 1; i >= 0; i-- {
		at, _ := slices.BinarySearchFunc(l.stored[:end], stored[i], byKey)
		copy(l.stored[at+i+1:], l.stored[at:end])
		copy(l.objects[at+i+1:], l.objects[at:end])
		l.stored[at+i], l.objects[at+i] = stored[i], objects[i]
		end = at
	}
}

// Objects returns the objects of a resource from the store of the most up-to-date etcd member.
func (w *world) Objects(res *api.Resource) []api.Object { return w.listing(res).objects }

// Since returns the changes to Objects since the given position; see truth.World.
func (w *world) Since(res *api.Resource, position uint64) (changes []truth.Change, now uint64, known bool) {
	return w.listing(res).since(position)
}

// cacheOf returns the up-to-date object cache of a resource.
func (w *world) listing(res *api.Resource) *listing {
	decode := func(kv, was *mvcc.KeyValue, object api.Object) api.Object {
		before := api.Stored{Object: object}
		if object != nil {
			before.Value = was.Value
		}
		object, err := w.codec.DecodeAfter(res, kv.Value, kv.ModRevision, before)
		if err != nil {
			return nil
		}
		return object
	}
	place := w.place(res)
	list := place.list
	if list == nil {
		w.listings++
		list = &listing{events: res == api.Events, first: w.listings << 32} // gives each cache a disjoint range of positions
		place.list = list
		if w.newest != nil {
			w.newest.Each(res.Prefix, func(kv *mvcc.KeyValue) bool {
				list.changed = append(list.changed, kv)
				return true
			})
		}
	}
	list.update(decode)
	return list
}

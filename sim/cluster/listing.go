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
type objectCache struct {
	stored   []*mvcc.KeyValue // the etcd entries that objects were decoded from
	objects  []api.Object
	pending  []*mvcc.KeyValue // pending changes; Version 0 marks a deletion
	isEvents bool             // the cached resource is Events

	followed  bool           // an observer has called since, so applied changes are logged
	logStart  uint64         // position of the first entry in changeLog
	changeLog []truth.Change // the most recently applied changes
}

// maxPendingChanges is the backlog at which a cache is dropped, provided the backlog also exceeds the number of
// objects. A heuristic: by then nobody is reading the cache.
const maxPendingChanges = 1 << 10

// enqueue queues a change until the next read. It returns false if rebuilding the cache would be cheaper. Events are
// numerous and rarely read, so their cache is dropped sooner.
func (l *objectCache) enqueue(kv *mvcc.KeyValue) bool {
	l.pending = append(l.pending, kv)
	return len(l.pending) <= maxPendingChanges || !l.isEvents && len(l.pending) <= len(l.objects)
}

// update applies the pending changes in place, so a previously returned list is valid only until the next event. decode
// also receives the previous entry and object, if any.
func (l *objectCache) update(decode func(kv, was *mvcc.KeyValue, before api.Object) api.Object) {
	if len(l.pending) == 0 {
		return
	}
	slices.SortStableFunc(l.pending, byKey)
	var stored []*mvcc.KeyValue // entries with new keys, parallel to objects
	var objects []api.Object
	gone := false
	for i, kv := range l.pending {
		if i+1 < len(l.pending) && l.pending[i+1].Name() == kv.Name() {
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
			l.logChange(l.objects[at], object)
			l.stored[at], l.objects[at] = kv, object
			gone = gone || object == nil
		case object != nil:
			l.logChange(nil, object)
			stored, objects = append(stored, kv), append(objects, object)
		}
	}
	clear(l.pending)
	l.pending = l.pending[:0]
	if gone {
		l.compact()
	}
	l.merge(stored, objects)
}

func byKey(a, b *mvcc.KeyValue) int { return strings.Compare(a.Name(), b.Name()) }

// maxChangeLog limits the length of an objectCache's change log. A heuristic: followers read it after every event, and
// few events change this many objects.
const maxChangeLog = 1 << 12

func (l *objectCache) logChange(was, is api.Object) {
	if !l.followed {
		return
	}
	if len(l.changeLog) == maxChangeLog {
		n := copy(l.changeLog, l.changeLog[maxChangeLog/2:])
		clear(l.changeLog[n:])
		l.changeLog, l.logStart = l.changeLog[:n], l.logStart+maxChangeLog/2
	}
	l.changeLog = append(l.changeLog, truth.Change{Old: was, New: is})
}

// since returns the changes applied after position, and the current position. known is false if the log does not cover
// position.
func (l *objectCache) since(position uint64) (changes []truth.Change, now uint64, known bool) {
	now = l.logStart + uint64(len(l.changeLog))
	if !l.followed || position < l.logStart || position > now {
		l.followed = true
		return nil, now, false
	}
	return l.changeLog[position-l.logStart:], now, true
}

// compact removes the slots of deleted objects.
func (l *objectCache) compact() {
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
func (l *objectCache) merge(stored []*mvcc.KeyValue, objects []api.Object) {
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
func (w *world) Objects(res *api.Resource) []api.Object { return w.cacheOf(res).objects }

// Since returns the changes to Objects since the given position; see truth.World.
func (w *world) Since(res *api.Resource, position uint64) (changes []truth.Change, now uint64, known bool) {
	return w.cacheOf(res).since(position)
}

// cacheOf returns the up-to-date object cache of a resource.
func (w *world) cacheOf(res *api.Resource) *objectCache {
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
	place := w.keyspaceOf(res)
	list := place.cache
	if list == nil {
		w.cacheCount++
		// gives each cache a disjoint range of positions
		list = &objectCache{isEvents: res == api.Events, logStart: w.cacheCount << 32}
		place.cache = list
		if w.newestStore != nil {
			w.newestStore.Each(res.Prefix, func(kv *mvcc.KeyValue) bool {
				list.pending = append(list.pending, kv)
				return true
			})
		}
	}
	list.update(decode)
	return list
}

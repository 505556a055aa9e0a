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
	etcdEntries        []*mvcc.KeyValue // the etcd entries that objects were decoded from
	objects            []api.Object
	pendingChanges     []*mvcc.KeyValue // pending changes; Version 0 marks a deletion
	cachesEventObjects bool             // the cached resource is Events

	changeLogEnabled bool                 // an observer has called since, so applied changes are logged
	logStart         uint64               // position of the first entry in changeLog
	changeLog        []truth.ObjectChange // the most recently applied changes
}

// maxPendingChanges is the backlog at which a cache is dropped, provided the backlog also exceeds the number of
// objects. A heuristic: by then nobody is reading the cache.
const maxPendingChanges = 1 << 10

// enqueue queues a change until the next read. It returns false if rebuilding the cache would be cheaper. Events are
// numerous and rarely read, so their cache is dropped sooner.
func (l *objectCache) enqueue(kv *mvcc.KeyValue) bool {
	l.pendingChanges = append(l.pendingChanges, kv)
	return len(l.pendingChanges) <= maxPendingChanges || !l.cachesEventObjects && len(l.pendingChanges) <= len(l.objects)
}

// update applies the pending changes in place, so a previously returned list is valid only until the next event. decode
// also receives the previous entry and object, if any.
func (l *objectCache) update(decode func(kv, was *mvcc.KeyValue, before api.Object) api.Object) {
	if len(l.pendingChanges) == 0 {
		return
	}
	slices.SortStableFunc(l.pendingChanges, compareByEtcdKey)
	var stored []*mvcc.KeyValue // entries with new keys, parallel to objects
	var objects []api.Object
	gone := false
	for i, kv := range l.pendingChanges {
		if i+1 < len(l.pendingChanges) && l.pendingChanges[i+1].Name() == kv.Name() {
			continue // only the last change to a key matters
		}
		at, there := slices.BinarySearchFunc(l.etcdEntries, kv, compareByEtcdKey)
		var object api.Object
		switch {
		case kv.Version == 0:
		case there:
			object = decode(kv, l.etcdEntries[at], l.objects[at])
		default:
			object = decode(kv, nil, nil)
		}
		switch {
		case there:
			l.logChange(l.objects[at], object)
			l.etcdEntries[at], l.objects[at] = kv, object
			gone = gone || object == nil
		case object != nil:
			l.logChange(nil, object)
			stored, objects = append(stored, kv), append(objects, object)
		}
	}
	clear(l.pendingChanges)
	l.pendingChanges = l.pendingChanges[:0]
	if gone {
		l.compact()
	}
	l.merge(stored, objects)
}

func compareByEtcdKey(a, b *mvcc.KeyValue) int { return strings.Compare(a.Name(), b.Name()) }

// maxChangeLog limits the length of an objectCache's change log. A heuristic: followers read it after every event, and
// few events change this many objects.
const maxChangeLog = 1 << 12

func (l *objectCache) logChange(was, is api.Object) {
	if !l.changeLogEnabled {
		return
	}
	if len(l.changeLog) == maxChangeLog {
		n := copy(l.changeLog, l.changeLog[maxChangeLog/2:])
		clear(l.changeLog[n:])
		l.changeLog, l.logStart = l.changeLog[:n], l.logStart+maxChangeLog/2
	}
	l.changeLog = append(l.changeLog, truth.ObjectChange{Old: was, New: is})
}

// changesSince returns the changes applied after position, and the current position. known is false if the log does not cover
// position.
func (l *objectCache) changesSince(position uint64) (changes []truth.ObjectChange, now uint64, known bool) {
	now = l.logStart + uint64(len(l.changeLog))
	if !l.changeLogEnabled || position < l.logStart || position > now {
		l.changeLogEnabled = true
		return nil, now, false
	}
	return l.changeLog[position-l.logStart:], now, true
}

// compact removes the slots of deleted objects.
func (l *objectCache) compact() {
	n := 0
	for i, object := range l.objects {
		if object != nil {
			l.etcdEntries[n], l.objects[n] = l.etcdEntries[i], object
			n++
		}
	}
	clear(l.etcdEntries[n:])
	clear(l.objects[n:])
	l.etcdEntries, l.objects = l.etcdEntries[:n], l.objects[:n]
}

// merge inserts sorted entries with new keys. It works backward so that each existing object moves only once.
func (l *objectCache) merge(stored []*mvcc.KeyValue, objects []api.Object) {
	end := len(l.objects)
	l.etcdEntries, l.objects = append(l.etcdEntries, stored...), append(l.objects, objects...)
	for i := len(stored) - 1; i >= 0; i-- {
		at, _ := slices.BinarySearchFunc(l.etcdEntries[:end], stored[i], compareByEtcdKey)
		copy(l.etcdEntries[at+i+1:], l.etcdEntries[at:end])
		copy(l.objects[at+i+1:], l.objects[at:end])
		l.etcdEntries[at+i], l.objects[at+i] = stored[i], objects[i]
		end = at
	}
}

// Objects returns the objects of a resource from the store of the most up-to-date etcd member.
func (w *groundTruth) Objects(res *api.Resource) []api.Object { return w.cacheOf(res).objects }

// ObjectChangesSince returns the changes to Objects since the given position; see truth.ActualClusterState.
func (w *groundTruth) ObjectChangesSince(res *api.Resource, position uint64) (changes []truth.ObjectChange, now uint64, known bool) {
	return w.cacheOf(res).changesSince(position)
}

// cacheOf returns the up-to-date object cache of a resource.
func (w *groundTruth) cacheOf(res *api.Resource) *objectCache {
	decode := func(kv, was *mvcc.KeyValue, object api.Object) api.Object {
		before := api.StoredObject{Object: object}
		if object != nil {
			before.Value = was.Value
		}
		object, err := w.codec.DecodeIncremental(res, kv.Value, kv.ModRevision, before)
		if err != nil {
			return nil
		}
		return object
	}
	place := w.keyspaceOf(res)
	list := place.cache
	if list == nil {
		w.objectCacheCount++
		// gives each cache a disjoint range of positions
		list = &objectCache{cachesEventObjects: res == api.Events, logStart: w.objectCacheCount << 32}
		place.cache = list
		if w.newestEtcdStore != nil {
			w.newestEtcdStore.Each(res.EtcdPrefix, func(kv *mvcc.KeyValue) bool {
				list.pendingChanges = append(list.pendingChanges, kv)
				return true
			})
		}
	}
	list.update(decode)
	return list
}

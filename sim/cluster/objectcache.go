package cluster

import (
	"maps"
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/raft/mvcc"
)

// objectCache holds the decoded objects of one resource, sorted by etcd key, and the changes not yet applied to them. Only changed
// objects are decoded again, so polling ten thousand pods every second is cheap. Sorting is deferred until the full list is read.
type objectCache struct {
	etcdEntries        []*mvcc.KeyValue        // the etcd entries that objects were decoded from
	objects            []api.Object            // nil where an object has been deleted since the last call of sorted
	hasNilObjects      bool                    // objects may contain nil
	unmergedObjects    map[string]cachedObject // objects whose keys are not in etcdEntries yet
	pendingChanges     []*mvcc.KeyValue        // pending changes; Version 0 marks a deletion
	cachesEventObjects bool                    // the cached resource is Events

	changeLogEnabled bool                 // changesSince has been called, so applied changes are logged
	logStart         uint64               // position of the first entry in changeLog
	changeLog        []truth.ObjectChange // the most recently applied changes
}

// cachedObject is an object and the etcd entry that it was decoded from.
type cachedObject struct {
	entry  *mvcc.KeyValue
	object api.Object
}

// maxPendingChanges is the backlog at which a cache is dropped, provided the backlog also exceeds the number of
// objects. A heuristic: by then nobody is reading the cache.
const maxPendingChanges = 1 << 10

// enqueue queues a change until the next read. It returns false if rebuilding the cache would be cheaper. Events are
// numerous and rarely read, so their cache is dropped sooner.
func (l *objectCache) enqueue(kv *mvcc.KeyValue) bool {
	l.pendingChanges = append(l.pendingChanges, kv)
	return len(l.pendingChanges) <= maxPendingChanges || !l.cachesEventObjects && len(l.pendingChanges) <= len(l.objects)+len(l.unmergedObjects)
}

// update applies the pending changes in place, so a previously returned list is valid only until the next event. decode
// also receives the previous entry and object, if any.
func (l *objectCache) update(decode func(kv, was *mvcc.KeyValue, before api.Object) api.Object) {
	if len(l.pendingChanges) == 0 {
		return
	}
	slices.SortStableFunc(l.pendingChanges, compareByEtcdKey)
	for i, kv := range l.pendingChanges {
		if i+1 < len(l.pendingChanges) && l.pendingChanges[i+1].Name() == kv.Name() {
			continue // only the last change to a key matters
		}
		at, found := slices.BinarySearchFunc(l.etcdEntries, kv, compareByEtcdKey)
		old := l.unmergedObjects[kv.Name()]
		if found && l.objects[at] != nil {
			old = cachedObject{l.etcdEntries[at], l.objects[at]}
		}
		var object api.Object
		if kv.Version != 0 {
			object = decode(kv, old.entry, old.object)
		}
		if old.object != nil || object != nil {
			l.logChange(old.object, object)
		}
		switch {
		case found:
			l.etcdEntries[at], l.objects[at] = kv, object
			l.hasNilObjects = l.hasNilObjects || object == nil
		case object != nil:
			l.unmergedObjects[kv.Name()] = cachedObject{kv, object}
		default:
			delete(l.unmergedObjects, kv.Name())
		}
	}
	clear(l.pendingChanges)
	l.pendingChanges = l.pendingChanges[:0]
}

// sortedObjects returns all objects, sorted by etcd key.
func (l *objectCache) sortedObjects() []api.Object {
	if l.hasNilObjects {
		l.compact()
		l.hasNilObjects = false
	}
	if len(l.unmergedObjects) > 0 {
		l.merge(slices.SortedFunc(maps.Values(l.unmergedObjects), func(a, b cachedObject) int { return compareByEtcdKey(a.entry, b.entry) }))
		l.unmergedObjects = map[string]cachedObject{} // a cleared map would keep its size, and be slow to iterate
	}
	return l.objects
}

func compareByEtcdKey(a, b *mvcc.KeyValue) int { return strings.Compare(a.Name(), b.Name()) }

// maxChangeLog limits the length of an objectCache's change log. A heuristic: observers read it after every event, and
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
func (l *objectCache) merge(added []cachedObject) {
	end := len(l.objects)
	l.etcdEntries = append(l.etcdEntries, make([]*mvcc.KeyValue, len(added))...)
	l.objects = append(l.objects, make([]api.Object, len(added))...)
	for i := len(added) - 1; i >= 0; i-- {
		at, _ := slices.BinarySearchFunc(l.etcdEntries[:end], added[i].entry, compareByEtcdKey)
		copy(l.etcdEntries[at+i+1:], l.etcdEntries[at:end])
		copy(l.objects[at+i+1:], l.objects[at:end])
		l.etcdEntries[at+i], l.objects[at+i] = added[i].entry, added[i].object
		end = at
	}
}

// Objects returns the objects of a resource from the store of the most up-to-date etcd member.
func (w *groundTruth) Objects(res *api.Resource) []api.Object { return w.cacheOf(res).sortedObjects() }

// ObjectChangesSince returns the changes to Objects since the given position; see truth.ActualClusterState.
func (w *groundTruth) ObjectChangesSince(res *api.Resource, position uint64) (changes []truth.ObjectChange, now uint64, known bool) {
	return w.cacheOf(res).changesSince(position)
}

// storedRevision returns the revision at which an object was last written to the most up-to-date etcd member, or 0 if it is not there.
func (w *groundTruth) storedRevision(res *api.Resource, key api.Key) int64 {
	if w.newestEtcdStore == nil {
		return 0
	}
	if kv := w.newestEtcdStore.Get([]byte(res.Key(key.Namespace, key.Name))); kv != nil {
		return kv.ModRevision
	}
	return 0
}

// cacheOf returns the up-to-date object cache of a resource.
func (w *groundTruth) cacheOf(res *api.Resource) *objectCache {
	decode := func(kv, was *mvcc.KeyValue, object api.Object) api.Object {
		if res.Definition != nil {
			// Bypass the codec for custom resources: it shares decoded objects with the API servers, which may use another version of the CRD.
			custom, err := api.Decode(res, kv.Value, kv.ModRevision)
			if err != nil {
				return nil
			}
			return custom
		}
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
		// logStart gives each cache its own range of change log positions, so that positions from a dropped cache are never valid.
		list = &objectCache{cachesEventObjects: res == api.Events, logStart: w.objectCacheCount << 32,
			unmergedObjects: map[string]cachedObject{}}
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

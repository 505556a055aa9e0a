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
func (c *objectCache) enqueue(kv *mvcc.KeyValue) bool {
	c.pendingChanges = append(c.pendingChanges, kv)
	return len(c.pendingChanges) <= maxPendingChanges || !c.cachesEventObjects && len(c.pendingChanges) <= len(c.objects)+len(c.unmergedObjects)
}

// update applies the pending changes in place, so a previously returned list is valid only until the next event. decode
// also receives the previous entry and object, if any.
func (c *objectCache) update(decode func(kv, was *mvcc.KeyValue, before api.Object) api.Object) {
	if len(c.pendingChanges) == 0 {
		return
	}
	slices.SortStableFunc(c.pendingChanges, compareByEtcdKey)
	for i, kv := range c.pendingChanges {
		if i+1 < len(c.pendingChanges) && c.pendingChanges[i+1].Name() == kv.Name() {
			continue // only the last change to a key matters
		}
		at, found := slices.BinarySearchFunc(c.etcdEntries, kv, compareByEtcdKey)
		old := c.unmergedObjects[kv.Name()]
		if found && c.objects[at] != nil {
			old = cachedObject{c.etcdEntries[at], c.objects[at]}
		}
		var object api.Object
		if kv.Version != 0 {
			object = decode(kv, old.entry, old.object)
		}
		if old.object != nil || object != nil {
			c.logChange(old.object, object)
		}
		switch {
		case found:
			c.etcdEntries[at], c.objects[at] = kv, object
			c.hasNilObjects = c.hasNilObjects || object == nil
		case object != nil:
			c.unmergedObjects[kv.Name()] = cachedObject{kv, object}
		default:
			delete(c.unmergedObjects, kv.Name())
		}
	}
	clear(c.pendingChanges)
	c.pendingChanges = c.pendingChanges[:0]
}

// sortedObjects returns all objects, sorted by etcd key.
func (c *objectCache) sortedObjects() []api.Object {
	if c.hasNilObjects {
		c.compact()
		c.hasNilObjects = false
	}
	if len(c.unmergedObjects) > 0 {
		c.merge(slices.SortedFunc(maps.Values(c.unmergedObjects), func(a, b cachedObject) int { return compareByEtcdKey(a.entry, b.entry) }))
		c.unmergedObjects = map[string]cachedObject{} // a cleared map would keep its size, and be slow to iterate
	}
	return c.objects
}

func compareByEtcdKey(a, b *mvcc.KeyValue) int { return strings.Compare(a.Name(), b.Name()) }

// maxChangeLog limits the length of an objectCache's change log. A heuristic: observers read it after every event, and
// few events change this many objects.
const maxChangeLog = 1 << 12

func (c *objectCache) logChange(was, is api.Object) {
	if !c.changeLogEnabled {
		return
	}
	if len(c.changeLog) == maxChangeLog {
		n := copy(c.changeLog, c.changeLog[maxChangeLog/2:])
		clear(c.changeLog[n:])
		c.changeLog, c.logStart = c.changeLog[:n], c.logStart+maxChangeLog/2
	}
	c.changeLog = append(c.changeLog, truth.ObjectChange{Old: was, New: is})
}

// changesSince returns the changes applied after position, and the current position. known is false if the log does not cover
// position.
func (c *objectCache) changesSince(position uint64) (changes []truth.ObjectChange, now uint64, known bool) {
	now = c.logStart + uint64(len(c.changeLog))
	if !c.changeLogEnabled || position < c.logStart || position > now {
		c.changeLogEnabled = true
		return nil, now, false
	}
	return c.changeLog[position-c.logStart:], now, true
}

// compact removes the slots of deleted objects.
func (c *objectCache) compact() {
	n := 0
	for i, object := range c.objects {
		if object != nil {
			c.etcdEntries[n], c.objects[n] = c.etcdEntries[i], object
			n++
		}
	}
	clear(c.etcdEntries[n:])
	clear(c.objects[n:])
	c.etcdEntries, c.objects = c.etcdEntries[:n], c.objects[:n]
}

// merge inserts sorted entries with new keys. It works backward so that each existing object moves only once.
func (c *objectCache) merge(added []cachedObject) {
	end := len(c.objects)
	c.etcdEntries = append(c.etcdEntries, make([]*mvcc.KeyValue, len(added))...)
	c.objects = append(c.objects, make([]api.Object, len(added))...)
	for i, a := range slices.Backward(added) {
		at, _ := slices.BinarySearchFunc(c.etcdEntries[:end], a.entry, compareByEtcdKey)
		copy(c.etcdEntries[at+i+1:], c.etcdEntries[at:end])
		copy(c.objects[at+i+1:], c.objects[at:end])
		c.etcdEntries[at+i], c.objects[at+i] = a.entry, a.object
		end = at
	}
}

// Objects returns the objects of a resource from the store of the most up-to-date etcd member.
func (t *groundTruth) Objects(res *api.Resource) []api.Object { return t.cacheOf(res).sortedObjects() }

// ObjectChangesSince returns the changes to Objects since the given position; see truth.ActualClusterState.
func (t *groundTruth) ObjectChangesSince(res *api.Resource, position uint64) (changes []truth.ObjectChange, now uint64, known bool) {
	return t.cacheOf(res).changesSince(position)
}

// storedRevision returns the revision at which an object was last written to the most up-to-date etcd member, or 0 if it is not there.
func (t *groundTruth) storedRevision(res *api.Resource, key api.Key) int64 {
	if t.newestEtcdStore == nil {
		return 0
	}
	if kv := t.newestEtcdStore.Get([]byte(res.Key(key.Namespace, key.Name))); kv != nil {
		return kv.ModRevision
	}
	return 0
}

// cacheOf returns the up-to-date object cache of a resource.
func (t *groundTruth) cacheOf(res *api.Resource) *objectCache {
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
		object, err := t.codec.DecodeIncremental(res, kv.Value, kv.ModRevision, before)
		if err != nil {
			return nil
		}
		return object
	}
	place := t.keyspaceOf(res)
	list := place.cache
	if list == nil {
		t.objectCacheCount++
		// logStart gives each cache its own range of change log positions, so that positions from a dropped cache are never valid.
		list = &objectCache{cachesEventObjects: res == api.Events, logStart: t.objectCacheCount << 32,
			unmergedObjects: map[string]cachedObject{}}
		place.cache = list
		if t.newestEtcdStore != nil {
			t.newestEtcdStore.Each(res.EtcdPrefix, func(kv *mvcc.KeyValue) bool {
				list.pendingChanges = append(list.pendingChanges, kv)
				return true
			})
		}
	}
	list.update(decode)
	return list
}

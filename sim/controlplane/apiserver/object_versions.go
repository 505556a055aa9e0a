package apiserver

import (
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/raft"
)

// All API servers of a cluster receive the same changes from etcd and would compute the same results. Their watch
// caches therefore share object versions and the watch events built from them.

// objectVersion is one stored state of an object. It is decoded on first use.
type objectVersion struct {
	keyValue *raft.KeyValue
	object   api.Object
	identity *objectIdentity // nil for Events
	refCount int32           // number of watch caches in which this is the object's current version
}

// objectIdentity holds the identifiers of an object and is shared by its versions. For Events, which are the most numerous
// objects and rarely watched, it is computed on demand.
type objectIdentity struct {
	namespace, name string
	traceName       string // the object's name in trace events
	node            string // a pod's spec.nodeName
}

func objectIdentityFromKey(r *api.Resource, key string) *objectIdentity {
	namespace, name := splitKey(r, key)
	n := &objectIdentity{traceName: api.TraceNameForResource(r, namespace, name)}
	at := len(n.traceName) - len(name) // namespace and name are substrings of the trace name, which saves allocations
	n.name = n.traceName[at:]
	if namespace != "" {
		n.namespace = n.traceName[at-1-len(namespace) : at-1]
	}
	return n
}

// asStoredObject returns the version as a base for incrementally decoding the next one. It is empty if v has not been decoded.
func (v *objectVersion) asStoredObject() api.StoredObject {
	if v == nil || v.object == nil {
		return api.StoredObject{}
	}
	return api.StoredObject{Value: v.keyValue.Value, Object: v.object}
}

// cacheEvent is one change in a watch cache's history window. It is kept small because there are very many.
type cacheEvent struct {
	current  *objectVersion // nil for a deletion
	previous *objectVersion // nil for a creation
	revision int64
	at       sim.Time
	cause    sim.EventID
}

// objectIdentityFor returns the identity of the changed object, which belongs to resource r.
func (ev *cacheEvent) objectIdentityFor(r *api.Resource) *objectIdentity {
	if ev.current != nil {
		return ev.current.objectIdentityFor(r)
	}
	return ev.previous.objectIdentityFor(r)
}

func (v *objectVersion) objectIdentityFor(r *api.Resource) *objectIdentity {
	if v.identity != nil {
		return v.identity
	}
	return objectIdentityFromKey(r, v.keyValue.Name())
}

// cachedObjectChange holds the versions and watch events that a cache built for one revision.
type cachedObjectChange struct {
	current, previous *objectVersion
	revision          int64
	cause             sim.EventID
	watchEvents       [3]*api.WatchEvent // the Added, Modified and Deleted watch events, in that order
}

// sharedChangeCache shares the entries of recent revisions between watch caches. It is indexed by revision modulo its
// length.
type sharedChangeCache []cachedObjectChange

// minChangeCacheSize and maxChangeCacheSize bound the length of a sharedChangeCache. A heuristic: API servers see a change
// within milliseconds of each other, and etcd commits a few thousand per second.
const minChangeCacheSize, maxChangeCacheSize = 1 << 6, 1 << 9

func (c *sharedChangeCache) entryFor(revision int64) *cachedObjectChange {
	for revision >= int64(len(*c)) && len(*c) < maxChangeCacheSize {
		old := *c
		*c = make(sharedChangeCache, max(2*len(old), minChangeCacheSize))
		for i := range old {
			if r := old[i].revision; r != 0 {
				(*c)[r&int64(len(*c)-1)] = old[i]
			}
		}
	}
	return &(*c)[revision&int64(len(*c)-1)]
}

// objectVersionFor returns the shared objectVersion for kv. known is the object's identity, or nil if it must be computed.
func (c *sharedChangeCache) objectVersionFor(r *api.Resource, kv *raft.KeyValue, known *objectIdentity) *objectVersion {
	entry := c.entryFor(kv.ModRevision)
	if v := entry.current; v != nil && v.keyValue == kv {
		return v
	}
	v := &objectVersion{keyValue: kv}
	switch {
	case r == api.Events:
	case known == nil:
		v.identity = objectIdentityFromKey(r, kv.Name())
	default:
		v.identity = known
	}
	if kv.ModRevision >= entry.revision { // an older revision comes from a list and is not worth caching
		*entry = cachedObjectChange{current: v, revision: kv.ModRevision}
	}
	return v
}

// watchEventSlot returns the location of the shared watch event for a change. It is already filled in if another server has
// built the event.
func (c *sharedChangeCache) watchEventSlot(ev *cacheEvent, slot int) **api.WatchEvent {
	entry := c.entryFor(ev.revision)
	if entry.revision > ev.revision {
		return new(*api.WatchEvent)
	}
	if entry.revision == ev.revision && entry.current == ev.current && entry.watchEvents == [3]*api.WatchEvent{} {
		entry.previous, entry.cause = ev.previous, ev.cause
	}
	if entry.revision != ev.revision || entry.current != ev.current || entry.previous != ev.previous ||
		entry.cause != ev.cause {
		*entry = cachedObjectChange{current: ev.current, previous: ev.previous, revision: ev.revision, cause: ev.cause}
	}
	return &entry.watchEvents[slot]
}

// cacheEntry holds the current version of one key in a watch cache.
type cacheEntry struct{ current *objectVersion }

// newEntry allocates an entry for a new key.
func (c *watchCache) newEntry() *cacheEntry {
	if len(c.freeEntries) == 0 {
		c.freeEntries = make([]cacheEntry, min(max(len(c.objects), 1), 1<<8))
	}
	e := &c.freeEntries[0]
	c.freeEntries = c.freeEntries[1:]
	return e
}

// setCurrentVersion makes v the current version of the entry.
func (e *cacheEntry) setCurrentVersion(v *objectVersion) {
	e.releaseCurrentVersion()
	e.current = v
	if v != nil {
		v.refCount++
	}
}

// releaseCurrentVersion drops the entry's reference to its version. Once no cache holds it as current, the decoded object is freed,
// since only a watch resuming from an older revision would need it again.
func (e *cacheEntry) releaseCurrentVersion() {
	if v := e.current; v != nil {
		v.refCount--
		if v.refCount == 0 {
			v.object = nil
		}
	}
}

// get returns the current version of a key, or nil.
func (c *watchCache) get(key string) *objectVersion {
	if e := c.objects[key]; e != nil {
		return e.current
	}
	return nil
}

// getByName is like get, but takes a namespace and name and avoids allocating the key.
func (c *watchCache) getByName(namespace, name string) *objectVersion {
	var room [128]byte
	if e := c.objects[string(c.resource.AppendKey(room[:0], namespace, name))]; e != nil {
		return e.current
	}
	return nil
}

// decodeObject returns the decoded object of a version, decoding it on first use.
func (c *watchCache) decodeObject(v *objectVersion) api.Object {
	return c.decodeReusingPrevious(v, nil)
}

// decodeReusingPrevious is like decodeObject, but shares unchanged fields with the previous version.
func (c *watchCache) decodeReusingPrevious(v, previous *objectVersion) api.Object {
	if v.object == nil {
		v.object = c.server.decodeReusingPrevious(c.resource, v.keyValue.Value, v.keyValue.ModRevision, previous.asStoredObject())
	}
	return v.object
}

// indexByNode updates the index of pods by node, so that a kubelet's list and watch never touch other nodes' pods.
func (c *watchCache) indexByNode(e *cacheEntry, previous, current *objectVersion) {
	if c.podsByNode == nil {
		return
	}
	if current != nil {
		c.recordPodNodeName(current, previous)
	}
	was, is := nodeNameOfPod(previous), nodeNameOfPod(current)
	c.markNodeChanged(was)
	if is != was {
		c.markNodeChanged(is)
	}
	if was == is && (previous == nil) == (current == nil) {
		return
	}
	if was != "" {
		delete(c.podsByNode[was], previous.keyValue.Name())
		if len(c.podsByNode[was]) == 0 {
			delete(c.podsByNode, was)
		}
	}
	if is == "" {
		return
	}
	on := c.podsByNode[is]
	if on == nil {
		on = map[string]*cacheEntry{}
		c.podsByNode[is] = on
	}
	on[current.keyValue.Name()] = e
}

// recordPodNodeName records a pod version's node in v.identity, which must not be nil.
func (c *watchCache) recordPodNodeName(v, previous *objectVersion) {
	pod, ok := c.decodeReusingPrevious(v, previous).(*corev1.Pod)
	if ok && pod.Spec.NodeName != v.identity.node {
		named := *v.identity
		named.node = pod.Spec.NodeName
		v.identity = &named
	}
}

// markNodeChanged records that the cache's latest change affects a pod on the given node.
func (c *watchCache) markNodeChanged(node string) {
	if node != "" {
		c.lastRevisionByNode[node] = c.revision
	}
}

// nodeNameOfPod returns the node that a pod version is bound to, or "".
func nodeNameOfPod(v *objectVersion) string {
	if v == nil || v.identity == nil {
		return ""
	}
	return v.identity.node
}

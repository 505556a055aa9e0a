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
	kv       *raft.KeyValue
	object   api.Object
	names    *objectNames // nil for Events
	refCount int32        // number of watch caches in which this is the object's current version
}

// objectNames holds the identifiers of an object and is shared by its versions. For Events, which are the most numerous
// objects and rarely watched, it is computed on demand.
type objectNames struct {
	namespace, name string
	traceName       string // the object's name in trace events
	node            string // a pod's spec.nodeName
}

func namesOf(r *api.Resource, key string) *objectNames {
	namespace, name := splitKey(r, key)
	n := &objectNames{traceName: api.ResourceEventName(r, namespace, name)}
	at := len(n.traceName) - len(name) // namespace and name are substrings of the trace name, which saves allocations
	n.name = n.traceName[at:]
	if namespace != "" {
		n.namespace = n.traceName[at-1-len(namespace) : at-1]
	}
	return n
}

// stored returns the version as a base for incrementally decoding the next one. It is empty if v has not been decoded.
func (v *objectVersion) stored() api.Stored {
	if v == nil || v.object == nil {
		return api.Stored{}
	}
	return api.Stored{Value: v.kv.Value, Object: v.object}
}

// cacheEvent is one change in a watch cache's history window. It is kept small because there are very many.
type cacheEvent struct {
	current  *objectVersion // nil for a deletion
	previous *objectVersion // nil for a creation
	revision int64
	at       sim.Time
	cause    sim.EventID
}

// namesIn returns the names of the changed object, which belongs to resource r.
func (ev *cacheEvent) namesIn(r *api.Resource) *objectNames {
	if ev.current != nil {
		return ev.current.namesIn(r)
	}
	return ev.previous.namesIn(r)
}

func (v *objectVersion) namesIn(r *api.Resource) *objectNames {
	if v.names != nil {
		return v.names
	}
	return namesOf(r, v.kv.Name())
}

// revisionEntry holds the versions and watch events that a cache built for one revision.
type revisionEntry struct {
	current, previous *objectVersion
	revision          int64
	cause             sim.EventID
	messages          [3]*api.WatchEvent // the Added, Modified and Deleted watch events, in that order
}

// revisionCache shares the entries of recent revisions between watch caches. It is indexed by revision modulo its
// length.
type revisionCache []revisionEntry

// minRevisionCache and maxRevisionCache bound the length of a revisionCache. A heuristic: API servers see a change
// within milliseconds of each other, and etcd commits a few thousand per second.
const minRevisionCache, maxRevisionCache = 1 << 6, 1 << 9

func (m *revisionCache) slot(revision int64) *revisionEntry {
	for revision >= int64(len(*m)) && len(*m) < maxRevisionCache {
		old := *m
		*m = make(revisionCache, max(2*len(old), minRevisionCache))
		for i := range old {
			if r := old[i].revision; r != 0 {
				(*m)[r&int64(len(*m)-1)] = old[i]
			}
		}
	}
	return &(*m)[revision&int64(len(*m)-1)]
}

// version returns the shared objectVersion for kv. known holds the object's names, or is nil if they must be computed.
func (m *revisionCache) version(r *api.Resource, kv *raft.KeyValue, known *objectNames) *objectVersion {
	made := m.slot(kv.ModRevision)
	if v := made.current; v != nil && v.kv == kv {
		return v
	}
	v := &objectVersion{kv: kv}
	switch {
	case r == api.Events:
	case known == nil:
		v.names = namesOf(r, kv.Name())
	default:
		v.names = known
	}
	if kv.ModRevision >= made.revision { // an older revision comes from a list and is not worth caching
		*made = revisionEntry{current: v, revision: kv.ModRevision}
	}
	return v
}

// eventSlot returns the location of the shared watch event for a change. It is already filled in if another server has
// built the event.
func (m *revisionCache) eventSlot(ev *cacheEvent, slot int) **api.WatchEvent {
	made := m.slot(ev.revision)
	if made.revision > ev.revision {
		return new(*api.WatchEvent)
	}
	if made.revision == ev.revision && made.current == ev.current && made.messages == [3]*api.WatchEvent{} {
		made.previous, made.cause = ev.previous, ev.cause
	}
	if made.revision != ev.revision || made.current != ev.current || made.previous != ev.previous ||
		made.cause != ev.cause {
		*made = revisionEntry{current: ev.current, previous: ev.previous, revision: ev.revision, cause: ev.cause}
	}
	return &made.messages[slot]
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

// set makes v the current version of the entry.
func (e *cacheEntry) set(v *objectVersion) {
	e.release()
	e.current = v
	if v != nil {
		v.refCount++
	}
}

// release drops the entry's reference to its version. Once no cache holds it as current, the decoded object is freed,
// since only a watch resuming from an older revision would need it again.
func (e *cacheEntry) release() {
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

// find is like get, but takes a namespace and name and avoids allocating the key.
func (c *watchCache) find(namespace, name string) *objectVersion {
	var room [128]byte
	if e := c.objects[string(c.resource.AppendKey(room[:0], namespace, name))]; e != nil {
		return e.current
	}
	return nil
}

// object returns the decoded object of a version, decoding it on first use.
func (c *watchCache) object(v *objectVersion) api.Object { return c.objectAfter(v, nil) }

// objectAfter is like object, but shares unchanged fields with the previous version.
func (c *watchCache) objectAfter(v, previous *objectVersion) api.Object {
	if v.object == nil {
		v.object = c.server.decodeAfter(c.resource, v.kv.Value, v.kv.ModRevision, previous.stored())
	}
	return v.object
}

// indexByNode updates the index of pods by node, so that a kubelet's list and watch never touch other nodes' pods.
func (c *watchCache) indexByNode(e *cacheEntry, previous, current *objectVersion) {
	if c.byNode == nil {
		return
	}
	if current != nil {
		c.setNodeName(current, previous)
	}
	was, is := nodeOf(previous), nodeOf(current)
	c.markNodeChanged(was)
	if is != was {
		c.markNodeChanged(is)
	}
	if was == is && (previous == nil) == (current == nil) {
		return
	}
	if was != "" {
		delete(c.byNode[was], previous.kv.Name())
		if len(c.byNode[was]) == 0 {
			delete(c.byNode, was)
		}
	}
	if is == "" {
		return
	}
	on := c.byNode[is]
	if on == nil {
		on = map[string]*cacheEntry{}
		c.byNode[is] = on
	}
	on[current.kv.Name()] = e
}

// setNodeName records a pod version's node in its names, which must not be nil.
func (c *watchCache) setNodeName(v, previous *objectVersion) {
	pod, ok := c.objectAfter(v, previous).(*corev1.Pod)
	if ok && pod.Spec.NodeName != v.names.node {
		named := *v.names
		named.node = pod.Spec.NodeName
		v.names = &named
	}
}

// markNodeChanged records that the cache's latest change affects a pod on the given node.
func (c *watchCache) markNodeChanged(node string) {
	if node != "" {
		c.nodeRevisions[node] = c.revision
	}
}

// nodeOf returns the node that a pod version is bound to, or "".
func nodeOf(v *objectVersion) string {
	if v == nil || v.names == nil {
		return ""
	}
	return v.names.node
}

package mvcc

import (
	"bytes"
	"slices"
	"sort"

	"github.com/tidwall/btree/v2"
)

// keyChange records that kv replaced prev, which is nil for a new key. If kv.Version is 0, the key was deleted.
type keyChange struct {
	kv   *KeyValue
	prev *KeyValue
}

func (c *keyChange) revision() int64 { return c.kv.ModRevision }
func (c *keyChange) isDelete() bool  { return c.kv.Version == 0 }

// event returns the watch event for the change, with the previous version of the key if withPrev is set.
func (c *keyChange) event(withPrev bool) Event {
	e := Event{Kv: c.kv}
	if c.isDelete() {
		e.Type = EventDelete
	}
	if withPrev {
		e.PrevKv = c.prev
	}
	return e
}

// keyIndexTree maps each existing key to its latest version.
type keyIndexTree = btree.Map[string, *KeyValue]

// history holds the content of a store: the latest version of every key, and all changes since the last compaction.
type history struct {
	latestVersions *keyIndexTree
	changes        []keyChange // in revision order; append-only, so that snapshots can share the slice
	shared         *SharedHistory
	// compactRevision is the revision of the last compaction. The changes of that revision remain, but the versions that they
	// replaced are no longer in the file.
	compactRevision int64
}

func newHistory(shared *SharedHistory) *history {
	return &history{latestVersions: btree.NewMap[string, *KeyValue](), shared: shared}
}

// clone returns an independent copy of the history. It takes constant time, because the tree and the list of changes are copied on write.
func (h *history) clone() *history {
	return &history{latestVersions: h.latestVersions.Clone(), changes: slices.Clip(h.changes), shared: h.shared, compactRevision: h.compactRevision}
}

// add appends the change from prev to kv, and returns the stored version, which is equal to kv.
func (h *history) add(kv KeyValue, prev *KeyValue) *KeyValue {
	stored := h.shared.intern(&kv, prev)
	h.changes = append(h.changes, keyChange{stored, prev})
	if stored.Version == 0 {
		h.latestVersions.Delete(stored.Name())
	} else {
		h.latestVersions.Set(stored.Name(), stored)
	}
	return stored
}

// get returns the latest version of a key, or nil if the key does not exist.
func (h *history) get(key string) *KeyValue {
	return h.latestVersions.Get(key)
}

// changesFrom returns the changes of the given revision and all later ones. The caller must not modify them.
func (h *history) changesFrom(revision int64) []keyChange {
	first := sort.Search(len(h.changes), func(i int) bool { return h.changes[i].revision() >= revision })
	return h.changes[first:]
}

// each calls fn for each change of the given revision and all later ones, in order.
func (h *history) each(revision int64, fn func(*keyChange)) {
	changes := h.changesFrom(revision)
	for i := range changes {
		fn(&changes[i])
	}
}

// storesPrev reports whether the file still holds a version that c replaced.
func (h *history) storesPrev(c *keyChange) bool {
	return c.prev != nil && c.revision() > h.compactRevision
}

// compact drops the changes before a revision. It returns the bytes that this frees in the database, and the number of
// changes that it affects.
func (h *history) compact(revision int64) (freed int64, affected int) {
	for i := range len(h.changes) - len(h.changesFrom(revision+1)) {
		c := &h.changes[i]
		if h.storesPrev(c) {
			freed += leafBytesPerVersion(leafElementSize(c.prev))
		}
		if c.isDelete() && c.revision() < revision {
			freed += leafBytesPerVersion(leafElementSize(c.kv))
		}
		if c.revision() < revision || c.prev != nil {
			affected++
		}
	}
	h.changes, h.compactRevision = slices.Clone(h.changesFrom(revision)), revision
	return freed, affected
}

// SharedHistory deduplicates the versions and watch events of all stores in one simulation. Members apply the same log at
// nearly the same time, so each can reuse what the fastest one has allocated. No information passes between stores: a
// store only gets back a value that is equal to the one it computed itself.
type SharedHistory struct {
	recent [maxLagForSharing]recentChange // indexed by revision modulo maxLagForSharing
}

// recentChange is the last change that a store made at some revision, with its cached watch events.
type recentChange struct {
	change            keyChange
	eventsWithoutPrev []Event
	eventsWithPrev    []Event
}

// maxLagForSharing is how far a member may lag and still share versions. A heuristic: large clusters write a few hundred
// revisions per second, and healthy members are less than a second apart.
const maxLagForSharing = 256

// NewSharedHistory returns an empty SharedHistory for the members of one simulation.
func NewSharedHistory() *SharedHistory { return &SharedHistory{} }

// intern returns a version equal to kv: the one that another store has recently created, or else a new one.
func (h *SharedHistory) intern(kv, prev *KeyValue) *KeyValue {
	recent := &h.recent[kv.ModRevision%maxLagForSharing]
	if sameVersion(recent.change.kv, kv) {
		return recent.change.kv
	}
	stored := new(*kv)
	if kv.Version == 1 { // Copy a new key: all later versions share it, so it would otherwise keep the first request's buffer alive.
		stored.Key = bytes.Clone(kv.Key)
	}
	*recent = recentChange{change: keyChange{stored, prev}}
	return stored
}

// events returns the watch events for a transaction with the single change c. All watchers share the slice.
func (h *SharedHistory) events(c *keyChange, withPrev bool) []Event {
	recent := &h.recent[c.revision()%maxLagForSharing]
	if recent.change != *c {
		*recent = recentChange{change: *c}
	}
	events := &recent.eventsWithoutPrev
	if withPrev {
		events = &recent.eventsWithPrev
	}
	if *events == nil {
		*events = []Event{c.event(withPrev)}
	}
	return *events
}

// sameVersion reports whether a and b are both non-nil and equal.
func sameVersion(a, b *KeyValue) bool {
	return a != nil && b != nil && a.ModRevision == b.ModRevision && a.CreateRevision == b.CreateRevision &&
		a.Version == b.Version && a.Lease == b.Lease && a.unstoredValueBytes == b.unstoredValueBytes && bytes.Equal(a.Key, b.Key) &&
		bytes.Equal(a.Value, b.Value)
}

package api

import (
	"cmp"
	"hash/fnv"
	"iter"
	"strconv"
	"strings"

	"github.com/tidwall/btree/v2"
)

// Snapshot is an immutable set of objects of one resource, with an index. Snapshots that derive from each other share most of
// their memory, so any number of clients can keep the version that they saw last.
type Snapshot struct {
	entries  *btree.Table[*snapshotEntry]
	index    IndexFunc
	checksum uint64
}

// IndexFunc returns the values under which Snapshot.Find finds an object. They must not be empty.
type IndexFunc func(Object) []string

// snapshotEntry lists an object under one index value. Each object is also listed under "".
type snapshotEntry struct {
	indexValue string
	key        Key
	object     Object
}

func (e *snapshotEntry) compare(b *snapshotEntry) int {
	if e.indexValue != b.indexValue {
		return strings.Compare(e.indexValue, b.indexValue)
	}
	return cmp.Or(strings.Compare(e.key.Namespace, b.key.Namespace), strings.Compare(e.key.Name, b.key.Name))
}

// NewSnapshot returns a snapshot of the given objects. index may be nil.
func NewSnapshot(index IndexFunc, objects []Object) *Snapshot {
	if index == nil {
		index = func(Object) []string { return nil }
	}
	s := &Snapshot{index: index, entries: btree.NewTableOptions(btree.TableOptions[*snapshotEntry]{Compare: (*snapshotEntry).compare})}
	for _, object := range objects {
		s.set(object)
	}
	return s
}

// With returns a snapshot in which object is added, or replaces the object of the same key.
func (s *Snapshot) With(object Object) *Snapshot {
	next := s.clone()
	next.set(object)
	return next
}

// Without returns a snapshot that lacks the object with the given key.
func (s *Snapshot) Without(key Key) *Snapshot {
	next := s.clone()
	if old, existed := next.entries.Delete(&snapshotEntry{key: key}); existed {
		next.unindex(old)
	}
	return next
}

func (s *Snapshot) clone() *Snapshot {
	return &Snapshot{entries: s.entries.Clone(), index: s.index, checksum: s.checksum}
}

func (s *Snapshot) set(object Object) {
	key := KeyOf(object)
	if old, existed := s.entries.Set(&snapshotEntry{key: key, object: object}); existed {
		s.unindex(old)
	}
	s.checksum += VersionChecksum(key, EtcdRevisionOf(object))
	for _, value := range s.index(object) {
		s.entries.Set(&snapshotEntry{indexValue: value, key: key, object: object})
	}
}

// unindex removes an object from the checksum and the index.
func (s *Snapshot) unindex(old *snapshotEntry) {
	s.checksum -= VersionChecksum(old.key, EtcdRevisionOf(old.object))
	for _, value := range s.index(old.object) {
		s.entries.Delete(&snapshotEntry{indexValue: value, key: old.key})
	}
}

// Get returns the object with the given key, or nil.
func (s *Snapshot) Get(key Key) Object {
	if e, ok := s.entries.Lookup(&snapshotEntry{key: key}); ok {
		return e.object
	}
	return nil
}

// All returns all objects, sorted by namespace and name.
func (s *Snapshot) All() iter.Seq[Object] { return s.Find("") }

// Find returns the objects that are indexed under value, sorted by namespace and name.
func (s *Snapshot) Find(value string) iter.Seq[Object] {
	return func(yield func(Object) bool) {
		for e := range s.entries.Ascend(&snapshotEntry{indexValue: value}) {
			if e.indexValue != value || !yield(e.object) {
				return
			}
		}
	}
}

// Checksum returns the sum of the VersionChecksum of all objects. Snapshots with the same checksum have the same contents.
func (s *Snapshot) Checksum() uint64 { return s.checksum }

// VersionChecksum returns a hash that identifies one version of an object.
func VersionChecksum(key Key, revision int64) uint64 {
	h := fnv.New64a()
	// Hash the revision first. FNV mixes its last input bytes poorly, so sums of these hashes would otherwise collide.
	_, _ = h.Write([]byte(strconv.FormatInt(revision, 10) + "/" + key.Namespace + "/" + key.Name)) // a hash never fails
	return h.Sum64()
}

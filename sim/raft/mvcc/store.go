package mvcc

import (
	"errors"
	"hash/crc32"
	"math/bits"
	"unsafe"
)

// ErrCompacted is returned for a revision that was compacted.
var ErrCompacted = errors.New("mvcc: required revision has been compacted")

// ErrFutureRev is returned for a revision that does not exist yet.
var ErrFutureRev = errors.New("mvcc: required revision is a future revision")

// Store is one member's key-value store. A tree holds the latest version of every key. A history holds the changes
// since the last compaction, and is used to reconstruct older revisions and to feed watches.
//
// etcd keeps all versions in one index instead. Separating them keeps the tree small, makes snapshots cheap (the tree
// is copy-on-write and the history is append-only), and reduces compaction to truncating the history.
type Store struct {
	history    *history    // the changes at or after the compaction revision
	txnChanges []keyChange // the changes of the transaction in progress
	// result of the last Get, cleared on any change; a transaction usually compares a key and then puts it
	lastGetResult   *KeyValue
	revision        int64
	compactRevision int64          // revision of the most recent compaction; 0 if there was none
	bumps           []revisionBump // the revision jumps made by restores, kept only to count lost writes; real etcd does not record them
	size            sizeTracker
	leases          leases
	watchHub        watchHub
	txnInProgress   bool
	txn             Txn // the transaction in progress
}

// New returns an empty store. As in etcd, its revision is 1.
func New() *Store { return NewShared(NewSharedHistory()) }

// NewShared is like New, for a member that shares its history memory with other members.
func NewShared(versions *SharedHistory) *Store {
	s := &Store{revision: 1, history: newHistory(versions), size: sizeTracker{file: newFileModel()}}
	s.leases.byID = map[int64]*Lease{}
	s.watchHub.store = s
	s.watchHub.singleKeyGroups = map[string]*watcherGroup{}
	return s
}

// Revision returns the newest revision.
func (s *Store) Revision() int64 { return s.revision }

// CompactRevision returns the revision of the most recent compaction, or 0 if there was none.
func (s *Store) CompactRevision() int64 { return s.compactRevision }

// Len returns the number of keys.
func (s *Store) Len() int {
	return s.history.latestVersions.Len()
}

// Get returns the latest version of a key, or nil if there is none.
func (s *Store) Get(key []byte) *KeyValue {
	if s.lastGetResult == nil || s.lastGetResult.Name() != unsafeString(key) {
		s.lastGetResult = s.history.get(unsafeString(key))
	}
	return s.lastGetResult
}

// Each calls fn for the newest version of each key with the prefix, in order, until fn returns false.
func (s *Store) Each(prefix string, fn func(*KeyValue) bool) {
	s.history.rangeAt(keyRange{prefix, prefixEnd(prefix)}, 0).each(fn)
}

// RangeOptions selects the revision and limits the result of a range read.
type RangeOptions struct {
	Revision  int64 // 0 means the latest revision
	Limit     int   // 0 means no limit
	CountOnly bool
}

// Range returns the keys in [key, end) in order. An empty end selects only key, and "\x00" selects all keys from key
// onward. count is the total number in the range, regardless of the limit. It returns ErrCompacted or ErrFutureRev if
// the revision is not available.
func (s *Store) Range(key, end []byte, o RangeOptions) (kvs []*KeyValue, count int64, err error) {
	current := s.revision
	if s.txnInProgress { // a transaction sees its own writes
		current++
	}
	switch {
	case o.Revision > current:
		return nil, 0, ErrFutureRev
	case o.Revision <= 0 || o.Revision == current:
		o.Revision = 0
	case o.Revision < s.compactRevision:
		return nil, 0, ErrCompacted
	}
	if o.Revision == 0 && len(end) == 0 {
		kv := s.history.get(unsafeString(key))
		switch {
		case kv == nil:
			return nil, 0, nil
		case o.CountOnly:
			return nil, 1, nil
		}
		return []*KeyValue{kv}, 1, nil
	}
	within := keyRange{unsafeString(key), toKeyRangeEnd(end)}
	if len(end) == 0 {
		within.end = within.start + "\x00"
	}
	all := s.history.rangeAt(within, o.Revision)
	count = int64(all.count())
	if o.CountOnly || count == 0 {
		return nil, count, nil
	}
	want := int(count)
	if o.Limit > 0 {
		want = min(want, o.Limit)
	}
	kvs = make([]*KeyValue, 0, want)
	all.each(func(kv *KeyValue) bool {
		kvs = append(kvs, kv)
		return len(kvs) < want
	})
	return kvs, count, nil
}

// Compact discards the versions that were overwritten or deleted before revision. It returns ErrCompacted or
// ErrFutureRev if the revision is out of range.
func (s *Store) Compact(revision int64) error {
	if revision <= s.compactRevision {
		return ErrCompacted
	}
	if revision > s.revision {
		return ErrFutureRev
	}
	s.compactRevision = revision
	s.Commit()
	freed, gone := s.history.compact(revision)
	s.size.file.compact(s.size.versionBytes-freed, s.size.versionBytes, gone)
	s.size.versionBytes -= freed
	return nil
}

// HashKV returns a hash of the versions up to a revision (0 means the latest) that have not been compacted, and the revision used.
// Members with the same history and the same last compaction have the same hash. It returns ErrCompacted or ErrFutureRev if the
// revision is not available.
func (s *Store) HashKV(revision int64) (hash uint32, at int64, err error) {
	if revision == 0 {
		revision = s.revision
	}
	if hash, err = s.HashKeys(revision); err != nil {
		return 0, 0, err
	}
	s.history.each(s.compactRevision+1, func(c *keyChange) {
		if c.revision() > revision {
			return
		}
		if c.prev != nil && c.prev.ModRevision > s.compactRevision {
			hash = hashVersion(hash, c.prev)
		}
		if c.isDelete() {
			hash = hashVersion(hash, c.kv)
		}
	})
	return hash, revision, nil
}

// HashKeys is like HashKV, but covers only the keys that exist at the revision, and not their earlier versions.
func (s *Store) HashKeys(revision int64) (uint32, error) {
	kvs, _, err := s.Range([]byte{0}, []byte{0}, RangeOptions{Revision: revision})
	if err != nil {
		return 0, err
	}
	hash := crc32.Checksum([]byte("key"), crc32.MakeTable(crc32.Castagnoli)) // etcd hashes the bucket name first (storage/mvcc/hash.go)
	for _, kv := range kvs {
		hash = hashVersion(hash, kv)
	}
	return hash, nil
}

// hashVersion adds a version of a key to a hash.
func hashVersion(hash uint32, kv *KeyValue) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	hash = crc32.Update(hash, table, kv.Key)
	hash = crc32.Update(hash, table, kv.Value)
	for _, n := range [...]int64{kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease} {
		hash = bits.RotateLeft32(hash, 7) ^ uint32(n) ^ uint32(n>>32)
	}
	return hash
}

// keyRange is the key range [start, end). An empty end means that the range is unbounded.
type keyRange struct{ start, end string }

func (r keyRange) contains(key string) bool { return key >= r.start && (r.end == "" || key < r.end) }

// toKeyRangeEnd converts a request's range end to that of a keyRange. etcd uses "\x00" for an unbounded range.
func toKeyRangeEnd(end []byte) string {
	if len(end) == 1 && end[0] == 0 {
		return ""
	}
	return unsafeString(end)
}

// prefixEnd returns the end of the keyRange that contains all keys with the given prefix.
func prefixEnd(prefix string) string {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return prefix[:i] + string([]byte{prefix[i] + 1})
		}
	}
	return ""
}

// unsafeString returns b as a string without copying. This is safe because bytes in the store never change. Copying
// instead takes about 10% more time and 8% more peak memory when 500 nodes lose a zone.
func unsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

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

// Store is one member's store. The newest version of every key is in a tree; what happened since the last
// compaction is in a history, from which older revisions are reconstructed and watches are fed.
//
// etcd keeps all versions in one index instead. Keeping them apart makes the tree small, snapshots cheap (the tree is
// copied on write, the history only grows) and compaction a cut.
type Store struct {
	history   *history  // of revisions >= compacted
	pending   []change  // of the transaction that is under way
	looked    *KeyValue // what was looked up last, if nothing was changed since: a transaction compares what it then puts
	revision  int64
	compacted int64 // the newest compaction, 0: none
	size      sizes
	leases    leases
	hub       hub
	writing   bool
	txn       Txn // the one that is under way
}

// New makes an empty store. Its revision is 1, as etcd's is.
func New() *Store { return NewSharing(NewVersions()) }

// NewSharing is New for one of several members that share their versions.
func NewSharing(versions *Versions) *Store {
	s := &Store{revision: 1, history: newHistory(versions), size: sizes{file: newFile()}}
	s.leases.byID = map[int64]*Lease{}
	s.hub.store = s
	s.hub.exact = map[string]*group{}
	return s
}

// Revision returns the newest revision.
func (s *Store) Revision() int64 { return s.revision }

// CompactRevision returns the revision of the newest compaction, 0 if there was none.
func (s *Store) CompactRevision() int64 { return s.compacted }

// Len returns how many keys there are.
func (s *Store) Len() int {
	return s.history.latest.Len()
}

// Get returns the newest version of a key, nil if there is none.
func (s *Store) Get(key []byte) *KeyValue {
	if s.looked == nil || s.looked.Name() != view(key) {
		s.looked = s.history.get(view(key))
	}
	return s.looked
}

// Each calls fn for the newest version of each key with the prefix, in order, until fn returns false.
func (s *Store) Each(prefix string, fn func(*KeyValue) bool) {
	s.history.rangeAt(span{prefix, prefixEnd(prefix)}, 0).each(fn)
}

// RangeOptions say how much of a range is wanted.
type RangeOptions struct {
	Revision  int64 // 0: the newest
	Limit     int   // 0: all
	CountOnly bool
}

// Range returns the keys in [key, end) in order: the one key if end is empty, all from key on if end is "\x00".
// count is the number in the whole range, whatever the limit. Errors: ErrCompacted, ErrFutureRev.
func (s *Store) Range(key, end []byte, o RangeOptions) (kvs []*KeyValue, count int64, err error) {
	current := s.revision
	if s.writing { // a transaction sees what it has written
		current++
	}
	switch {
	case o.Revision > current:
		return nil, 0, ErrFutureRev
	case o.Revision <= 0 || o.Revision == current:
		o.Revision = 0
	case o.Revision < s.compacted:
		return nil, 0, ErrCompacted
	}
	if o.Revision == 0 && len(end) == 0 {
		kv := s.history.get(view(key))
		switch {
		case kv == nil:
			return nil, 0, nil
		case o.CountOnly:
			return nil, 1, nil
		}
		return []*KeyValue{kv}, 1, nil
	}
	within := span{view(key), endOf(end)}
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

// Compact forgets what was overwritten or deleted before revision. Errors: ErrCompacted, ErrFutureRev.
func (s *Store) Compact(revision int64) error {
	if revision <= s.compacted {
		return ErrCompacted
	}
	if revision > s.revision {
		return ErrFutureRev
	}
	s.compacted = revision
	s.Commit()
	freed, gone := s.history.compact(revision)
	s.size.file.compact(s.size.held-freed, s.size.held, gone)
	s.size.held -= freed
	return nil
}

// HashKV returns a hash over all keys at a revision (0: the newest), and that revision. Members with the same
// history have the same hash. Errors: ErrCompacted, ErrFutureRev.
func (s *Store) HashKV(revision int64) (hash uint32, at int64, err error) {
	if revision == 0 {
		revision = s.revision
	}
	kvs, _, err := s.Range([]byte{0}, []byte{0}, RangeOptions{Revision: revision})
	if err != nil {
		return 0, 0, err
	}
	table := crc32.MakeTable(crc32.Castagnoli)
	hash = crc32.Checksum([]byte("key"), table) // the bucket's name comes first (storage/mvcc/hash.go)
	for _, kv := range kvs {
		hash = crc32.Update(hash, table, kv.Key)
		hash = crc32.Update(hash, table, kv.Value)
		for _, n := range [...]int64{kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease} {
			hash = bits.RotateLeft32(hash, 7) ^ uint32(n) ^ uint32(n>>32)
		}
	}
	return hash, revision, nil
}

// span is the keys from start up to, not including, end; end "" means without end.
type span struct{ start, end string }

func (r span) contains(key string) bool { return key >= r.start && (r.end == "" || key < r.end) }

// endOf turns the end of a request into that of a span: etcd writes "\x00" for "without end".
func endOf(end []byte) string {
	if len(end) == 1 && end[0] == 0 {
		return ""
	}
	return view(end)
}

// prefixEnd returns the end of the span of all keys with that prefix.
func prefixEnd(prefix string) string {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return prefix[:i] + string([]byte{prefix[i] + 1})
		}
	}
	return ""
}

// view returns the bytes as a string without copying them: bytes in the store never change.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

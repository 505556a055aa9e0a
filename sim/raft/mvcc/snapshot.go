package mvcc

import (
	"cmp"
	"slices"
)

// Snapshot is an immutable copy of a store at one point in time. It is very cheap to take.
type Snapshot struct {
	history         *history
	revision        int64
	compactRevision int64
	bumps           []revisionBump
	size            sizeTracker
	leases          []Lease // the leases without their keys, which are recovered from the key versions
}

// Snapshot commits the store and returns its current state.
func (s *Store) Snapshot() *Snapshot {
	s.Commit()
	snap := &Snapshot{history: s.history.clone(), revision: s.revision, compactRevision: s.compactRevision, bumps: s.bumps, size: s.size.clone()}
	for _, l := range s.Leases() {
		snap.leases = append(snap.leases, Lease{ID: l.ID, TTL: l.TTL})
	}
	return snap
}

// Size returns the size of the snapshot's file in bytes.
func (p *Snapshot) Size() int64 { return p.size.file.totalPages * filePageSize }

// Revision returns the snapshot's revision.
func (p *Snapshot) Revision() int64 { return p.revision }

// Len returns the number of keys in the snapshot.
func (p *Snapshot) Len() int { return p.history.latestVersions.Len() }

// KeyVersionCount returns the number of key versions in the snapshot, which is what etcdutl reports as total keys.
func (p *Snapshot) KeyVersionCount() int {
	n := p.history.latestVersions.Len()
	p.history.each(0, func(c *keyChange) {
		if p.history.storesPrev(c) {
			n++
		}
		if c.isDelete() {
			n++
		}
	})
	return n
}

// CompactRevision returns the revision of the most recent compaction, or 0 if there was none.
func (p *Snapshot) CompactRevision() int64 { return p.compactRevision }

// Leases returns the snapshot's leases, sorted by ID. The caller must not modify the slice.
func (p *Snapshot) Leases() []Lease { return p.leases }

// Each calls fn for each key version that has not been compacted, in revision order. A deletion has Version 0.
func (p *Snapshot) Each(fn func(*KeyValue)) {
	s := p.NewStore()
	if p.compactRevision > 0 {
		// cannot fail: the compaction revision is always readable
		old, _, _ := s.Range([]byte{0}, []byte{0}, RangeOptions{Revision: p.compactRevision})
		old = slices.DeleteFunc(old, func(kv *KeyValue) bool { return kv.ModRevision == p.compactRevision })
		slices.SortStableFunc(old, func(a, b *KeyValue) int { return cmp.Compare(a.ModRevision, b.ModRevision) })
		for _, kv := range old {
			fn(kv)
		}
	}
	s.history.each(p.compactRevision, func(c *keyChange) { fn(c.kv) })
}

// NewStore returns a new store with the content of the snapshot.
func (p *Snapshot) NewStore() *Store {
	s := NewShared(p.history.shared)
	s.load(p)
	return s
}

// Restore replaces the store's content with the snapshot's. Watchers are kept and receive the events they missed on the
// next SyncWatchers.
func (s *Store) Restore(p *Snapshot) {
	s.load(p)
	s.watchHub.markAllUnsynced()
}

func (s *Store) load(p *Snapshot) {
	s.history = p.history.clone()
	s.revision = p.revision
	s.compactRevision = p.compactRevision
	s.bumps = p.bumps
	s.size = p.size.clone()
	s.lastGetResult = nil
	s.leases.byID = map[int64]*Lease{}
	for _, l := range p.leases {
		s.Grant(l.ID, l.TTL)
	}
	if len(p.leases) > 0 {
		s.Each("", func(kv *KeyValue) bool {
			if kv.Lease != 0 {
				s.leases.attach(kv.Lease, kv.Name())
			}
			return true
		})
	}
}

// WithBumpedRevision returns a copy of the snapshot with its revision increased by the given amount, and optionally with all
// earlier revisions marked as compacted, like etcdutl snapshot restore --bump-revision --mark-compacted.
func (p *Snapshot) WithBumpedRevision(by int64, markCompacted bool) *Snapshot {
	bumped := *p
	bumped.history = p.history.clone()
	bumped.revision += by
	bumped.bumps = append(slices.Clone(p.bumps), revisionBump{from: p.revision, to: bumped.revision})
	if markCompacted {
		bumped.compactRevision = bumped.revision
		bumped.history.changes = nil
	}
	return &bumped
}

// SizeInUse returns the number of bytes of the snapshot's file that are in use.
func (p *Snapshot) SizeInUse() int64 { return p.size.file.pagesInUse() * filePageSize }

// Defragmented returns a copy of the snapshot whose file has no unused space.
func (p *Snapshot) Defragmented() *Snapshot {
	smaller := *p
	smaller.history = p.history.clone()
	smaller.size.file = smaller.history.defragmentedFile()
	return &smaller
}

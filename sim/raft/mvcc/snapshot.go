package mvcc

import (
	"cmp"
	"slices"
)

// Snapshot is a store at one moment. It never changes, and costs next to nothing to take.
type Snapshot struct {
	history   *history
	revision  int64
	compacted int64
	size      sizes
	leases    []Lease // without keys: those are found by their versions
}

// Snapshot returns the store as it is now.
func (s *Store) Snapshot() *Snapshot {
	s.Commit()
	snap := &Snapshot{s.history.clone(), s.revision, s.compacted, s.size.clone(), nil}
	for _, l := range s.Leases() {
		snap.leases = append(snap.leases, Lease{ID: l.ID, TTL: l.TTL})
	}
	return snap
}

// Size returns the size of the snapshot's file in bytes.
func (p *Snapshot) Size() int64 { return p.size.file.end * filePage }

// Revision returns the snapshot's revision.
func (p *Snapshot) Revision() int64 { return p.revision }

// Len returns how many keys the snapshot holds.
func (p *Snapshot) Len() int { return p.history.latest.Len() }

// Versions returns how many versions of keys the snapshot holds: what etcdutl counts as keys.
func (p *Snapshot) Versions() int {
	n := p.history.latest.Len()
	p.history.each(0, func(c *change) {
		if c.prev != nil {
			n++
		}
		if c.deletes() {
			n++
		}
	})
	return n
}

// CompactRevision returns the revision of the newest compaction, 0 if there was none.
func (p *Snapshot) CompactRevision() int64 { return p.compacted }

// Leases returns the snapshot's leases by ID. The list must not be changed.
func (p *Snapshot) Leases() []Lease { return p.leases }

// Each calls fn for each version of a key that compaction has left, in the order of their revisions. A deletion has
// Version 0.
func (p *Snapshot) Each(fn func(*KeyValue)) {
	s := p.Store()
	if p.compacted > 0 {
		old, _, _ := s.Range([]byte{0}, []byte{0}, RangeOptions{Revision: p.compacted}) // cannot fail at that revision
		old = slices.DeleteFunc(old, func(kv *KeyValue) bool { return kv.ModRevision == p.compacted })
		slices.SortStableFunc(old, func(a, b *KeyValue) int { return cmp.Compare(a.ModRevision, b.ModRevision) })
		for _, kv := range old {
			fn(kv)
		}
	}
	s.history.each(p.compacted, func(c *change) { fn(c.kv) })
}

// Store returns a new store with the content of the snapshot.
func (p *Snapshot) Store() *Store {
	s := NewSharing(p.history.shared)
	s.load(p)
	return s
}

// Restore replaces the content of the store by that of the snapshot. Watchers stay: they get what they have missed
// by the next Sync.
func (s *Store) Restore(p *Snapshot) {
	s.load(p)
	s.hub.desync()
}

func (s *Store) load(p *Snapshot) {
	s.history = p.history.clone()
	s.revision, s.compacted, s.size = p.revision, p.compacted, p.size.clone()
	s.looked = nil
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

// Bumped returns the snapshot with its revision raised by that much, everything before marked as compacted if so
// asked: etcdutl snapshot restore --bump-revision --mark-compacted.
func (p *Snapshot) Bumped(by int64, markCompacted bool) *Snapshot {
	bumped := *p
	bumped.history = p.history.clone()
	bumped.revision += by
	if markCompacted {
		bumped.compacted = bumped.revision
		bumped.history.changes = nil
	}
	return &bumped
}

// SizeInUse returns how much of the snapshot's file is in use.
func (p *Snapshot) SizeInUse() int64 { return p.size.file.inUse() * filePage }

// Defragmented returns the snapshot in a file without unused parts.
func (p *Snapshot) Defragmented() *Snapshot {
	smaller := *p
	smaller.history = p.history.clone()
	smaller.size.file = smaller.history.written()
	return &smaller
}

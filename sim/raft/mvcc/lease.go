package mvcc

import "sort"

// Lease is a time-to-live that keys can be attached to. The store knows only the granted TTL; the leader decides when a
// lease expires.
type Lease struct {
	ID         int64
	TTL        int64  // the granted TTL, in seconds
	everHadKey bool   // a key has been attached at some point
	lowestKey  string // the lowest key ever attached
	highestKey string // the highest key ever attached
}

// LeaseKeys returns the keys attached to a lease, sorted. It scans the range between the lowest and highest key ever
// attached instead of keeping a list, because Kubernetes attaches tens of thousands of Events to leases and needs the
// keys only on expiry.
func (s *Store) LeaseKeys(l *Lease) (keys []string) {
	if !l.everHadKey {
		return nil
	}
	if l.lowestKey == l.highestKey {
		if kv := s.history.get(l.lowestKey); kv != nil && kv.Lease == l.ID {
			keys = append(keys, l.lowestKey)
		}
		return keys
	}
	s.history.rangeAt(keyRange{l.lowestKey, l.highestKey + "\x00"}, 0).each(func(kv *KeyValue) bool {
		if kv.Lease == l.ID {
			keys = append(keys, kv.Name())
		}
		return true
	})
	return keys
}

type leases struct{ byID map[int64]*Lease }

// Lease returns the lease with the given ID, or nil if there is none.
func (s *Store) Lease(id int64) *Lease { return s.leases.byID[id] }

// Leases returns all leases, sorted by ID.
func (s *Store) Leases() []*Lease {
	all := make([]*Lease, 0, len(s.leases.byID))
	for _, l := range s.leases.byID { // any order: the result is sorted afterward
		all = append(all, l)
	}
	sort.Slice(all, func(i, j int) bool { return all[i].ID < all[j].ID })
	return all
}

// Grant creates a lease. The ID must not be in use.
func (s *Store) Grant(id, ttl int64) *Lease {
	l := &Lease{ID: id, TTL: ttl}
	s.leases.byID[id] = l
	return l
}

// Revoke removes a lease and deletes its keys in one transaction. It reports whether the lease existed.
func (s *Store) Revoke(id int64) bool {
	l := s.leases.byID[id]
	if l == nil {
		return false
	}
	txn := s.Write()
	for _, key := range s.LeaseKeys(l) {
		txn.DeleteRange([]byte(key), nil)
	}
	txn.End()
	delete(s.leases.byID, id)
	return true
}

// attach records that a key was attached to a lease.
func (l *leases) attach(id int64, key string) {
	lease := l.byID[id]
	switch {
	case lease == nil:
	case !lease.everHadKey:
		lease.everHadKey = true
		lease.lowestKey = key
		lease.highestKey = key
	default:
		lease.lowestKey, lease.highestKey = min(lease.lowestKey, key), max(lease.highestKey, key)
	}
}

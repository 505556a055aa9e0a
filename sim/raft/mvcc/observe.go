package mvcc

// Since calls fn for each change after a revision, in order, for observers; complete is false when some of them are
// compacted. A deleted key has Version 0.
func (s *Store) Since(revision int64, fn func(*KeyValue)) (complete bool) {
	s.history.each(revision+1, func(c *change) { fn(c.kv) })
	return revision >= s.compacted
}

// Continues reports whether the store has lived through what another had until a revision, by what was changed then:
// false after a restore of other data, even if that had come further.
func (s *Store) Continues(other *Store, revision int64) bool {
	return s.revision >= revision && (revision <= 1 || sameVersion(s.changedAt(revision), other.changedAt(revision)))
}

// Lacks returns how many of another store's revisions this one has not lived through: those after the last that both
// have in common.
func (s *Store) Lacks(other *Store) int64 {
	common := min(s.revision, other.revision)
	for common > 1 && !s.Continues(other, common) {
		common--
	}
	return other.revision - common
}

// changedAt returns the first version of a revision; nil if that is compacted, or was reached without a change.
func (s *Store) changedAt(revision int64) *KeyValue {
	if changes := s.history.changesFrom(revision); len(changes) > 0 && changes[0].revision() == revision {
		return changes[0].kv
	}
	return nil
}

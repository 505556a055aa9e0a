package mvcc

// EachChangeSince calls fn, in order, for each change after the given revision; complete is false if some of them were
// compacted. A deletion has Version 0. It is for observers.
func (s *Store) EachChangeSince(revision int64, fn func(*KeyValue)) (complete bool) {
	s.history.each(revision+1, func(c *keyChange) { fn(c.kv) })
	return revision >= s.compactRevision
}

// SharesHistory reports whether the store has the same history as other up to the given revision, judging by the change
// made at that revision. It is false after a restore of different data, even if that data has a higher revision.
func (s *Store) SharesHistory(other *Store, revision int64) bool {
	switch {
	case s.revision < revision:
		return false
	case revision <= 1:
		return true
	case s.wasBumpedTo(revision) && other.wasBumpedTo(revision): // both were bumped to this revision; no change is left to compare
		return true
	}
	return sameVersion(s.firstVersionWrittenAt(revision), other.firstVersionWrittenAt(revision))
}

// wasBumpedTo reports whether the store's history begins at a revision without a change, as after a restore with
// --bump-revision and --mark-compacted.
func (s *Store) wasBumpedTo(revision int64) bool {
	return s.compactRevision == revision && s.firstVersionWrittenAt(revision) == nil
}

// revisionBump is a jump of the revision without any write, made by etcdutl snapshot restore --bump-revision.
type revisionBump struct{ from, to int64 }

// CountWritesAfter returns the number of writes after the given revision. Revisions that a restore has skipped do not count.
func (s *Store) CountWritesAfter(revision int64) int64 {
	writes := s.revision - revision
	for _, bump := range s.bumps {
		writes -= max(0, bump.to-max(bump.from, revision))
	}
	return writes
}

// CountMissingWrites returns how many of other's writes this store does not have, counted from their last common revision.
func (s *Store) CountMissingWrites(other *Store) int64 {
	common := min(s.revision, other.revision)
	for common > 1 && !s.SharesHistory(other, common) {
		common = s.knownRevisionBefore(common)
	}
	if common <= 1 {
		common = s.estimateCompactedCommonRevision(other)
	}
	return other.CountWritesAfter(common)
}

// estimateCompactedCommonRevision estimates the last common revision of two stores if one of them has compacted it, as after a restore of
// an old snapshot or with --mark-compacted. A heuristic: if the stores share a version of any key, s is assumed to be an earlier state of
// other, and the result is the highest ModRevision in s up to the compaction. Otherwise the result is 1.
func (s *Store) estimateCompactedCommonRevision(other *Store) int64 {
	end := min(max(s.compactRevision, other.compactRevision), other.revision)
	newest := int64(1)
	versions := map[string]*KeyValue{}
	s.Each("", func(kv *KeyValue) bool {
		if kv.ModRevision <= end {
			versions[kv.Name()] = kv
			newest = max(newest, kv.ModRevision)
		}
		return true
	})
	related := false
	other.Each("", func(kv *KeyValue) bool {
		related = related || sameVersion(versions[kv.Name()], kv)
		return !related
	})
	if !related {
		return 1
	}
	return newest
}

// knownRevisionBefore returns the highest revision below the given one for which SharesHistory can be true. Trying each revision would be
// too slow, because a restore with --bump-revision may have skipped billions.
func (s *Store) knownRevisionBefore(revision int64) int64 {
	known := int64(1)
	if s.compactRevision < revision {
		known = max(known, s.compactRevision)
	}
	if earlier := len(s.history.changes) - len(s.history.changesFrom(revision)); earlier > 0 {
		known = max(known, s.history.changes[earlier-1].revision())
	}
	return known
}

// firstVersionWrittenAt returns the first version written at a revision, or nil if the revision was compacted or has no change.
func (s *Store) firstVersionWrittenAt(revision int64) *KeyValue {
	if changes := s.history.changesFrom(revision); len(changes) > 0 && changes[0].revision() == revision {
		return changes[0].kv
	}
	return nil
}

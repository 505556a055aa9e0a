package mvcc

import (
	"cmp"
	"slices"
)

// intervalIndex finds the watcher groups whose key range contains a key. It splits the key space at every range boundary and
// lists the groups for each segment; etcd uses a red-black interval tree instead (pkg/adt). New ranges are rare, so the
// segments are rebuilt lazily.
type intervalIndex struct {
	groups           []*watcherGroup
	groupsByRange    map[keyRange]*watcherGroup
	boundaries       []string
	segments         [][]*watcherGroup // the groups covering the keys between each boundary and the next, sorted by start key
	stale            bool
	lastFoundSegment int // the segment found most recently; writes to one resource tend to be consecutive
}

// getOrCreateGroup returns the group for a key range, creating it at the given store revision if needed.
func (t *intervalIndex) getOrCreateGroup(s keyRange, revision int64) *watcherGroup {
	g := t.groupsByRange[s]
	if g == nil {
		if t.groupsByRange == nil {
			t.groupsByRange = map[keyRange]*watcherGroup{}
		}
		g = &watcherGroup{keyRange: s, lastChangeRevision: revision}
		t.groupsByRange[s] = g
		t.groups = append(t.groups, g)
		t.stale = true
	}
	return g
}

// groupsContaining returns the groups whose key range contains key, sorted by start key.
func (t *intervalIndex) groupsContaining(key string) []*watcherGroup {
	if t.stale {
		t.build()
	}
	if i := t.lastFoundSegment; i+1 < len(t.boundaries) && t.boundaries[i] <= key && key < t.boundaries[i+1] {
		return t.segments[i]
	}
	i, exact := slices.BinarySearch(t.boundaries, key)
	if !exact {
		i--
	}
	if i < 0 {
		return nil
	}
	t.lastFoundSegment = i
	return t.segments[i]
}

func (t *intervalIndex) build() {
	t.stale = false
	slices.SortFunc(t.groups, func(a, b *watcherGroup) int {
		return cmp.Or(cmp.Compare(a.keyRange.start, b.keyRange.start), cmp.Compare(a.keyRange.end, b.keyRange.end))
	})
	t.boundaries = t.boundaries[:0]
	for _, g := range t.groups {
		t.boundaries = append(t.boundaries, g.keyRange.start)
		if g.keyRange.end != "" {
			t.boundaries = append(t.boundaries, g.keyRange.end)
		}
	}
	slices.Sort(t.boundaries)
	t.boundaries = slices.Compact(t.boundaries)
	t.segments = make([][]*watcherGroup, len(t.boundaries))
	for _, g := range t.groups {
		i, _ := slices.BinarySearch(t.boundaries, g.keyRange.start)
		for ; i < len(t.boundaries) && g.keyRange.contains(t.boundaries[i]); i++ {
			t.segments[i] = append(t.segments[i], g)
		}
	}
}

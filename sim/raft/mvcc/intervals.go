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
func (ii *intervalIndex) getOrCreateGroup(s keyRange, revision int64) *watcherGroup {
	g := ii.groupsByRange[s]
	if g == nil {
		if ii.groupsByRange == nil {
			ii.groupsByRange = map[keyRange]*watcherGroup{}
		}
		g = &watcherGroup{keyRange: s, lastChangeRevision: revision}
		ii.groupsByRange[s] = g
		ii.groups = append(ii.groups, g)
		ii.stale = true
	}
	return g
}

// groupsContaining returns the groups whose key range contains key, sorted by start key.
func (ii *intervalIndex) groupsContaining(key string) []*watcherGroup {
	if ii.stale {
		ii.build()
	}
	if i := ii.lastFoundSegment; i+1 < len(ii.boundaries) && ii.boundaries[i] <= key && key < ii.boundaries[i+1] {
		return ii.segments[i]
	}
	i, exact := slices.BinarySearch(ii.boundaries, key)
	if !exact {
		i--
	}
	if i < 0 {
		return nil
	}
	ii.lastFoundSegment = i
	return ii.segments[i]
}

func (ii *intervalIndex) build() {
	ii.stale = false
	slices.SortFunc(ii.groups, func(a, b *watcherGroup) int {
		return cmp.Or(cmp.Compare(a.keyRange.start, b.keyRange.start), cmp.Compare(a.keyRange.end, b.keyRange.end))
	})
	ii.boundaries = ii.boundaries[:0]
	for _, g := range ii.groups {
		ii.boundaries = append(ii.boundaries, g.keyRange.start)
		if g.keyRange.end != "" {
			ii.boundaries = append(ii.boundaries, g.keyRange.end)
		}
	}
	slices.Sort(ii.boundaries)
	ii.boundaries = slices.Compact(ii.boundaries)
	ii.segments = make([][]*watcherGroup, len(ii.boundaries))
	for _, g := range ii.groups {
		i, _ := slices.BinarySearch(ii.boundaries, g.keyRange.start)
		for ; i < len(ii.boundaries) && g.keyRange.contains(ii.boundaries[i]); i++ {
			ii.segments[i] = append(ii.segments[i], g)
		}
	}
}

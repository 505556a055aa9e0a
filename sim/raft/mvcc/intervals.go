package mvcc

import (
	"cmp"
	"slices"
)

// intervalIndex finds the watcher groups whose span contains a key. It splits the key space at every span boundary and
// lists the groups for each segment; etcd uses a red-black interval tree instead (pkg/adt). New spans are rare, so the
// segments are rebuilt lazily.
type intervalIndex struct {
	groups     []*watcherGroup
	bySpan     map[span]*watcherGroup
	boundaries []string
	segments   [][]*watcherGroup // the groups covering the keys between each boundary and the next, sorted by start key
	stale      bool
	last       int // the segment found most recently; writes to one resource tend to be consecutive
}

// group returns the group for a span, creating it at the given store revision if needed.
func (t *intervalIndex) group(s span, revision int64) *watcherGroup {
	g := t.bySpan[s]
	if g == nil {
		if t.bySpan == nil {
			t.bySpan = map[span]*watcherGroup{}
		}
		g = &watcherGroup{span: s, lastChangeRevision: revision}
		t.bySpan[s] = g
		t.groups = append(t.groups, g)
		t.stale = true
	}
	return g
}

// stab returns the groups whose span contains key, sorted by start key.
func (t *intervalIndex) stab(key string) []*watcherGroup {
	if t.stale {
		t.build()
	}
	if i := t.last; i+1 < len(t.boundaries) && t.boundaries[i] <= key && key < t.boundaries[i+1] {
		return t.segments[i]
	}
	i, exact := slices.BinarySearch(t.boundaries, key)
	if !exact {
		i--
	}
	if i < 0 {
		return nil
	}
	t.last = i
	return t.segments[i]
}

func (t *intervalIndex) build() {
	t.stale = false
	slices.SortFunc(t.groups, func(a, b *watcherGroup) int {
		return cmp.Or(cmp.Compare(a.span.start, b.span.start), cmp.Compare(a.span.end, b.span.end))
	})
	t.boundaries = t.boundaries[:0]
	for _, g := range t.groups {
		t.boundaries = append(t.boundaries, g.span.start)
		if g.span.end != "" {
			t.boundaries = append(t.boundaries, g.span.end)
		}
	}
	slices.Sort(t.boundaries)
	t.boundaries = slices.Compact(t.boundaries)
	t.segments = make([][]*watcherGroup, len(t.boundaries))
	for _, g := range t.groups {
		i, _ := slices.BinarySearch(t.boundaries, g.span.start)
		for ; i < len(t.boundaries) && g.span.contains(t.boundaries[i]); i++ {
			t.segments[i] = append(t.segments[i], g)
		}
	}
}

package mvcc

import (
	"cmp"
	"slices"
)

// intervalIndex finds the watcher groups whose span contains a key. It splits the key space at every span boundary and
// lists the groups for each segment; etcd uses a red-black interval tree instead (pkg/adt). New spans are rare, so the
// segments are rebuilt lazily.
type intervals struct {
	groups []*group
	bySpan map[span]*group
	cuts   []string
	pieces [][]*group // the groups covering the keys between each boundary and the next, sorted by start key
	stale  bool
	last   int // the segment found most recently; writes to one resource tend to be consecutive
}

// group returns the group for a span, creating it at the given store revision if needed.
func (t *intervals) group(s span, revision int64) *group {
	g := t.bySpan[s]
	if g == nil {
		if t.bySpan == nil {
			t.bySpan = map[span]*group{}
		}
		g = &group{span: s, newest: revision}
		t.bySpan[s] = g
		t.groups = append(t.groups, g)
		t.stale = true
	}
	return g
}

// stab returns the groups whose span contains key, sorted by start key.
func (t *intervals) stab(key string) []*group {
	if t.stale {
		t.build()
	}
	if i := t.last; i+1 < len(t.cuts) && t.cuts[i] <= key && key < t.cuts[i+1] {
		return t.pieces[i]
	}
	i, exact := slices.BinarySearch(t.cuts, key)
	if !exact {
		i--
	}
	if i < 0 {
		return nil
	}
	t.last = i
	return t.pieces[i]
}

func (t *intervals) build() {
	t.stale = false
	slices.SortFunc(t.groups, func(a, b *group) int {
		return cmp.Or(cmp.Compare(a.span.start, b.span.start), cmp.Compare(a.span.end, b.span.end))
	})
	t.cuts = t.cuts[:0]
	for _, g := range t.groups {
		t.cuts = append(t.cuts, g.span.start)
		if g.span.end != "" {
			t.cuts = append(t.cuts, g.span.end)
		}
	}
	slices.Sort(t.cuts)
	t.cuts = slices.Compact(t.cuts)
	t.pieces = make([][]*group, len(t.cuts))
	for _, g := range t.groups {
		i, _ := slices.BinarySearch(t.cuts, g.span.start)
		for ; i < len(t.cuts) && g.span.contains(t.cuts[i]); i++ {
			t.pieces[i] = append(t.pieces[i], g)
		}
	}
}

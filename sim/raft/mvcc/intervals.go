package mvcc

import (
	"cmp"
	"slices"
)

// intervals finds the groups whose span contains a key. The keys are cut wherever a span starts or ends, and for each
// piece it is known who wants it; etcd has a red-black interval tree for this (pkg/adt). New spans are rare, so the
// cuts are made when next asked.
type intervals struct {
	groups []*group
	bySpan map[span]*group
	cuts   []string
	pieces [][]*group // between a cut and the next, in the order of their starts
	stale  bool
	last   int // the piece that was found last: writes of one resource come in a row
}

// group returns the group of a span, making it if needed, at that revision of the store.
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

// stab returns the groups whose span contains key, in the order of their starts.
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

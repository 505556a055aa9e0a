package mvcc

import (
	"slices"
	"sort"
)

// rangeView is a key range as it was at some revision: the latest versions, with all later changes undone.
type rangeView struct {
	keyRange
	latestVersions       *keyIndexTree
	changedSinceRevision map[string]pastKeyState // the keys in the range that have changed since the revision
}

// pastKeyState is the earlier state of a key that has changed since.
type pastKeyState struct {
	kv        *KeyValue // nil if the key did not exist
	existsNow bool
}

// rangeAt returns a view of a key range at a revision. Revision 0 means the latest.
func (h *history) rangeAt(keys keyRange, revision int64) rangeView {
	v := rangeView{keyRange: keys, latestVersions: h.latestVersions}
	if revision > 0 {
		v.changedSinceRevision = map[string]pastKeyState{}
		h.each(revision+1, v.undoLaterChange)
	}
	return v
}

// undoLaterChange removes a later change from the view. It must be called for all later changes, oldest first.
func (v rangeView) undoLaterChange(c *keyChange) {
	key := c.kv.Name()
	if !v.contains(key) {
		return
	}
	past, seen := v.changedSinceRevision[key]
	if !seen {
		past.kv = c.prev
	}
	past.existsNow = !c.isDelete()
	v.changedSinceRevision[key] = past
}

// count returns the number of keys in the view, without visiting those that have not changed.
func (v rangeView) count() int {
	n := v.latestVersions.Len()
	if v.end != "" {
		n = v.countKeysBefore(v.end)
	}
	n = max(n-v.countKeysBefore(v.start), 0)
	for _, past := range v.changedSinceRevision { // any order: only a sum is computed
		switch {
		case past.kv != nil && !past.existsNow:
			n++
		case past.kv == nil && past.existsNow:
			n--
		}
	}
	return n
}

// countKeysBefore returns how many existing keys sort before key.
func (v rangeView) countKeysBefore(key string) int {
	return sort.Search(v.latestVersions.Len(), func(i int) bool {
		k, _ := v.latestVersions.GetAt(i)
		return k >= key
	})
}

// each calls fn for each key of the view in order, until fn returns false.
func (v rangeView) each(fn func(*KeyValue) bool) {
	var deleted []string                            // keys of the view that no longer exist
	for key, past := range v.changedSinceRevision { // any order: the keys are sorted below
		if past.kv != nil && !past.existsNow {
			deleted = append(deleted, key)
		}
	}
	slices.Sort(deleted)
	more := true
	visitDeletedBefore := func(key string) {
		for ; more && len(deleted) > 0 && (key == "" || deleted[0] < key); deleted = deleted[1:] {
			more = fn(v.changedSinceRevision[deleted[0]].kv)
		}
	}
	for key, kv := range v.latestVersions.Ascend(v.start) {
		if !more || v.end != "" && key >= v.end {
			break
		}
		visitDeletedBefore(key)
		if past, changed := v.changedSinceRevision[key]; changed {
			kv = past.kv
		}
		if more && kv != nil {
			more = fn(kv)
		}
	}
	visitDeletedBefore("")
}

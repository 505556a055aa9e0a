package controlplane

import (
	"cmp"
	"slices"

	"ksim/sim/api"
	"ksim/sim/controlplane/labelindex"
)

// LabelIndex looks up the objects of a Store by namespace and labels, such as the pods of a Service.
type LabelIndex[T api.Object] struct {
	store       *Store[T]
	byNamespace *Index[T]
	byLabelKey  map[string]*Index[T] // one index per label key, created on first use
}

// AddLabelIndex adds a LabelIndex to a store of namespaced objects.
func (s *Store[T]) AddLabelIndex() *LabelIndex[T] {
	return &LabelIndex[T]{store: s, byLabelKey: map[string]*Index[T]{},
		byNamespace: s.AddIndex(func(object T) string { return object.GetNamespace() })}
}

// Get returns the objects of a namespace that have all the required labels, in a new slice. Their order does not depend on
// required.
func (index *LabelIndex[T]) Get(namespace string, required map[string]string) []T {
	smallest := index.byNamespace.buckets[namespace]
	if smallest == nil {
		return nil
	}
	for key, value := range required { // any order: every bucket holds all matches, and they are sorted below
		if value == "" { // an Index leaves out empty values
			continue
		}
		bucket := index.indexOf(key).buckets[value]
		if bucket == nil {
			return nil
		}
		if len(bucket.entries) < len(smallest.entries) {
			smallest = bucket
		}
	}
	var matches []*storeEntry[T]
	for _, e := range smallest.entries {
		if e.object.GetNamespace() == namespace && api.HasLabels(e.object.GetLabels(), required) {
			matches = append(matches, e)
		}
	}
	at := index.byNamespace.positionInStore
	slices.SortFunc(matches, func(a, b *storeEntry[T]) int {
		return cmp.Compare(a.indexPositions[at].position, b.indexPositions[at].position)
	})
	return objectsOf(matches)
}

// indexOf returns the index of a label key, which it adds on first use.
func (index *LabelIndex[T]) indexOf(key string) *Index[T] {
	if index.byLabelKey[key] == nil {
		index.byLabelKey[key] = index.store.AddIndex(func(object T) string { return object.GetLabels()[key] })
	}
	return index.byLabelKey[key]
}

// SelectorIndex looks up the objects of a Store by what their label selectors match, such as the Services of a pod.
type SelectorIndex[T api.Object] struct {
	store     *Store[T]
	selectors labelindex.Selectors[api.Object]
}

// AddSelectorIndex adds a SelectorIndex to the store. requiredBy returns labels that an object's selector requires, or false if the
// selector matches nothing.
func (s *Store[T]) AddSelectorIndex(requiredBy func(T) (required map[string]string, selects bool)) *SelectorIndex[T] {
	index := &SelectorIndex[T]{store: s}
	update := func(object T, sign int) {
		required, selects := requiredBy(object)
		switch {
		case !selects:
		case sign > 0:
			index.selectors.Add(object, object.GetNamespace(), required)
		default:
			index.selectors.Remove(object, object.GetNamespace(), required)
		}
	}
	s.AddDeltaCallback(update)
	return index
}

// Candidates returns the objects of a namespace whose selectors may match any of the label sets, each once and in the order of
// the store. The caller must still match each selector.
func (index *SelectorIndex[T]) Candidates(namespace string, labelSets ...map[string]string) []T {
	var found []*storeEntry[T]
	for _, set := range labelSets {
		for object := range index.selectors.Candidates(namespace, set) {
			found = append(found, index.store.byKey[api.KeyOf(object)])
		}
	}
	slices.SortFunc(found, func(a, b *storeEntry[T]) int { return cmp.Compare(a.position, b.position) })
	return objectsOf(slices.Compact(found))
}

// Package labelindex finds the label selectors that may match an object without trying each one. Real controllers try all
// selectors of a namespace, at a cost that is quadratic in the size of the cluster. The index models nothing, and changes no
// result.
//
// Start reading at Selectors.
package labelindex

import (
	"iter"
	"slices"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
)

// Label is a label of objects in one namespace.
type Label struct{ Namespace, Key, Value string }

// Selectors indexes values that have a label selector, such as Services. Each is filed under one of the labels that its
// selector requires. The zero value is an empty index.
type Selectors[V comparable] struct {
	byLabel map[Label][]V // a selector that requires no label is filed under the empty key
}

// Add adds a value whose selector matches only objects of the namespace that have all the required labels. A value that is
// added twice must have the same selector both times, and must be removed twice.
func (s *Selectors[V]) Add(value V, namespace string, required map[string]string) {
	if s.byLabel == nil {
		s.byLabel = map[Label][]V{}
	}
	// Index the value under the required label that has the fewest entries, which is likely the most selective.
	best := Label{Namespace: namespace}
	for key, wanted := range required { // any order: ties are broken by key
		label := Label{namespace, key, wanted}
		n, fewest := len(s.byLabel[label]), len(s.byLabel[best])
		if best.Key == "" || n < fewest || n == fewest && key < best.Key {
			best = label
		}
	}
	s.byLabel[best] = append(s.byLabel[best], value)
}

// Remove undoes a call of Add with the same arguments.
func (s *Selectors[V]) Remove(value V, namespace string, required map[string]string) {
	if len(required) == 0 {
		s.removeFrom(Label{Namespace: namespace}, value)
		return
	}
	for key, wanted := range required { // any order: a value that was added twice is still found under its other label
		if s.removeFrom(Label{namespace, key, wanted}, value) {
			return
		}
	}
}

// removeFrom removes one occurrence of value from a label's list, and reports whether there was one.
func (s *Selectors[V]) removeFrom(label Label, value V) bool {
	values := s.byLabel[label]
	i := slices.Index(values, value)
	switch {
	case i < 0:
		return false
	case len(values) == 1:
		delete(s.byLabel, label)
	default:
		s.byLabel[label] = slices.Delete(values, i, i+1)
	}
	return true
}

// Empty reports whether the index has no values.
func (s *Selectors[V]) Empty() bool { return len(s.byLabel) == 0 }

// Candidates yields every value whose selector may match an object with the given namespace and labels. The caller must still
// match each selector. The order differs from run to run.
func (s *Selectors[V]) Candidates(namespace string, objectLabels map[string]string) iter.Seq[V] {
	return func(yield func(V) bool) {
		if len(s.byLabel) == 0 {
			return
		}
		for _, value := range s.byLabel[Label{Namespace: namespace}] {
			if !yield(value) {
				return
			}
		}
		for key, has := range objectLabels { // any order: callers sort or only count
			for _, value := range s.byLabel[Label{namespace, key, has}] {
				if !yield(value) {
					return
				}
			}
		}
	}
}

// RequiredLabels returns the labels that every object must have to match the selector.
func RequiredLabels(selector labels.Selector) map[string]string {
	requirements, _ := selector.Requirements() // a selector that matches nothing has no requirements
	required := map[string]string{}
	for _, r := range requirements {
		switch r.Operator() {
		case selection.Equals, selection.DoubleEquals, selection.In:
			if values := r.ValuesUnsorted(); len(values) == 1 {
				required[r.Key()] = values[0]
			}
		}
	}
	return required
}

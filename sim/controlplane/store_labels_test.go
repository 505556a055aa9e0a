package controlplane

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"

	"ksim/sim/api"
)

// After any sequence of changes, the indexes find what a scan of the store finds, in the same order.
func TestLabelAndSelectorIndexesAgreeWithAScan(t *testing.T) {
	labels := rapid.MapOf(rapid.SampledFrom([]string{"a", "b", "c"}), rapid.SampledFrom([]string{"", "x", "y"}))
	namespaces := rapid.SampledFrom([]string{"one", "two"})
	rapid.Check(t, func(t *rapid.T) {
		store := newStore[*corev1.Service]()
		byNamespace := store.AddIndex(func(s *corev1.Service) string { return s.Namespace })
		byLabel := store.AddLabelIndex()
		bySelector := store.AddSelectorIndex(func(s *corev1.Service) (map[string]string, bool) { return s.Spec.Selector, true })
		for range 40 {
			key := Key{Namespace: namespaces.Draw(t, "namespace"), Name: fmt.Sprint(rapid.IntRange(1, 5).Draw(t, "name"))}
			old, exists := store.Get(key)
			switch action := rapid.IntRange(0, 4).Draw(t, "action"); {
			case action == 0:
				store.remove(key)
			case action == 1 && exists: // as in a relist
				store.set(old)
			default:
				store.set(&corev1.Service{Spec: corev1.ServiceSpec{Selector: labels.Draw(t, "selector")},
					Namespace: key.Namespace, Name: key.Name, Labels: labels.Draw(t, "labels")})
			}
			asked := labels.Draw(t, "asked")
			want := slices.DeleteFunc(byNamespace.Get(key.Namespace), func(s *corev1.Service) bool { return !api.HasLabels(s.Labels, asked) })
			require.True(t, slices.Equal(want, byLabel.Get(key.Namespace, asked)), "objects with the labels")

			misses := func(s *corev1.Service) bool {
				return s.Namespace != key.Namespace || !api.HasLabels(asked, s.Spec.Selector)
			}
			found := slices.DeleteFunc(bySelector.Candidates(key.Namespace, asked, asked), misses)
			require.True(t, slices.Equal(slices.DeleteFunc(store.List(), misses), found), "selectors that match the labels")
		}
	})
}

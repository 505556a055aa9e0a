package controllers

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"ksim/sim/api"
)

func TestPDBPodCountsMatchAFullRecount(t *testing.T) {
	names := rapid.SampledFrom([]string{"a", "b"})
	selectors := rapid.SampledFrom([]*metav1.LabelSelector{nil, {}, {MatchLabels: map[string]string{"a": "a"}},
		{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "b", Operator: metav1.LabelSelectorOpDoesNotExist}}}})
	rapid.Check(t, func(t *rapid.T) {
		pods := make([]*corev1.Pod, 6)
		podsOf := func(budget *policyv1.PodDisruptionBudget) []*corev1.Pod {
			return slices.DeleteFunc(slices.Clone(pods), func(pod *corev1.Pod) bool {
				return pod == nil || pod.Namespace != budget.Namespace || !api.SelectorMatches(budget.Spec.Selector, pod.Labels)
			})
		}
		counters := newPDBPodCounters(podsOf, isPodReady)
		budget := &policyv1.PodDisruptionBudget{Namespace: "a", Name: "web"}
		for range 60 {
			switch rapid.IntRange(0, 12).Draw(t, "change of the PDB") {
			case 0:
				budget.Spec.Selector = selectors.Draw(t, "selector")
			case 5:
				counters.forget(api.KeyOf(budget))
			}
			pod := &corev1.Pod{Namespace: names.Draw(t, "namespace"),
				Labels: rapid.MapOf(names, names).Draw(t, "labels")}
			pod.OwnerReferences = []metav1.OwnerReference{{Name: names.Draw(t, "owner"), Controller: new(rapid.Bool().Draw(t, "controls"))}}
			if rapid.Bool().Draw(t, "ready") {
				setPodCondition(pod, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
			}
			i := rapid.IntRange(0, len(pods)-1).Draw(t, "replaced pod")
			counters.update(pod, 1)
			if pods[i] != nil {
				counters.update(pods[i], -1)
			}
			pods[i] = pod
			requireCountsOf(t, podsOf(budget), counters.countsFor(budget))
		}
		counters.forget(api.KeyOf(budget))
		require.True(t, counters.bySelector.Empty())
	})
}

func requireCountsOf(t *rapid.T, pods []*corev1.Pod, counts *pdbPodCounts) {
	var healthy, withoutController int
	var want, got []string
	for _, pod := range pods {
		if isPodReady(pod) {
			healthy++
		}
		if ref := controllerOf(pod); ref == nil {
			withoutController++
		} else if !slices.Contains(want, ref.Name) {
			want = append(want, ref.Name)
		}
	}
	examples, allControlled := counts.onePodPerController()
	for _, pod := range examples {
		got = append(got, controllerOf(pod).Name)
	}
	require.Len(t, pods, counts.selected)
	require.Equal(t, healthy, counts.healthy)
	require.Equal(t, withoutController == 0, allControlled)
	require.ElementsMatch(t, want, got)
}

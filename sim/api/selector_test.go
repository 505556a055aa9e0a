package api

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

func TestSelectorShortcutsAgreeWithTheLibrary(t *testing.T) {
	selectors := []*metav1.LabelSelector{nil}
	for _, text := range []string{"", "a=1", "a=", "a=1,b=2", "a in (1)", "a in (1,2)", "a notin (1)", "a=1,!b", "b", "a=1,a in (2)"} {
		selector, err := metav1.ParseToLabelSelector(text)
		require.NoError(t, err)
		selectors = append(selectors, selector)
	}
	for _, selector := range selectors {
		parsed, err := metav1.LabelSelectorAsSelector(selector)
		require.NoError(t, err)
		for _, set := range []labels.Set{nil, {"a": ""}, {"a": "1"}, {"a": "2"}, {"b": "2"}, {"a": "1", "b": "2"}} {
			assert.Equal(t, parsed.Matches(set), SelectorMatches(selector, set), "%v on %v", parsed, set)
			if parsed.Matches(set) {
				assert.True(t, HasLabels(set, RequiredLabels(selector)), "%v on %v", parsed, set)
			}
		}
	}
}

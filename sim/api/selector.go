package api

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// SelectorMatches reports whether the label selector of a stored object matches a set of labels. An empty selector matches every set. A nil
// selector, or one with an invalid expression, matches none.
//
// Parsing a selector validates it with regular expressions, which is too slow for loops over pods. So SelectorMatches compares matchLabels
// directly, and parses only if there are also expressions.
func SelectorMatches(selector *metav1.LabelSelector, set map[string]string) bool {
	if selector == nil || !HasLabels(set, selector.MatchLabels) {
		return false
	}
	if len(selector.MatchExpressions) == 0 {
		return true
	}
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && parsed.Matches(labels.Set(set))
}

// IsEmptySelector reports whether a label selector is nil or has no requirement.
func IsEmptySelector(selector *metav1.LabelSelector) bool {
	return selector == nil || len(selector.MatchLabels)+len(selector.MatchExpressions) == 0
}

// RequiredLabels returns the labels that a set must have to match a selector, for use in an index: its matchLabels, and its In expressions
// with a single value. selector may be nil. The caller must not change the result.
func RequiredLabels(selector *metav1.LabelSelector) map[string]string {
	if selector == nil {
		return nil
	}
	required := selector.MatchLabels
	for _, e := range selector.MatchExpressions {
		if e.Operator == metav1.LabelSelectorOpIn && len(e.Values) == 1 {
			required = labels.Merge(required, labels.Set{e.Key: e.Values[0]})
		}
	}
	return required
}

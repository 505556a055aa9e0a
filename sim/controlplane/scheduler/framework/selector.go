package framework

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"ksim/sim/api"
)

// Models taint and node affinity matching (component-helpers scheduling/corev1 helpers.go and
// nodeaffinity/nodeaffinity.go, v0.36). Leaves out: comparison operators in tolerations (alpha).

// FindUntoleratedTaint returns the first NoSchedule or NoExecute taint that tolerations do not tolerate, and whether
// there is one.
func FindUntoleratedTaint(taints []corev1.Taint, tolerations []corev1.Toleration) (*corev1.Taint, bool) {
	for i := range taints {
		taint := &taints[i]
		if taint.Effect != corev1.TaintEffectNoSchedule && taint.Effect != corev1.TaintEffectNoExecute {
			continue
		}
		if api.FindToleration(tolerations, taint) == nil {
			return taint, true
		}
	}
	return nil, false
}

// RequiredNodeAffinity is a pod's parsed nodeSelector and required node affinity. A nil value matches every node.
type RequiredNodeAffinity struct {
	labels      map[string]string
	terms       []nodeSelectorTerm // if hasAffinity is set and terms is empty, no node matches
	hasAffinity bool               // the pod has a required node affinity
}

type nodeSelectorTerm struct {
	labels  labels.Selector
	fields  fields.Selector
	invalid bool
}

// NewRequiredNodeAffinity parses a pod's nodeSelector and required node affinity. It returns nil if the pod has
// neither.
func NewRequiredNodeAffinity(spec *corev1.PodSpec) *RequiredNodeAffinity {
	required := requiredNodeAffinityOf(spec)
	if len(spec.NodeSelector) == 0 && required == nil {
		return nil
	}
	a := &RequiredNodeAffinity{labels: spec.NodeSelector}
	if required != nil {
		a.hasAffinity = true
		for i := range required.NodeSelectorTerms {
			if t, ok := parseNodeSelectorTerm(&required.NodeSelectorTerms[i]); ok {
				a.terms = append(a.terms, t)
			}
		}
	}
	return a
}

// CanAccessVolume reports whether node satisfies the volume's node affinity (component-helpers storage/volume
// CheckNodeAffinity, v0.36).
func CanAccessVolume(node *corev1.Node, volume *corev1.PersistentVolume) bool {
	if volume.Spec.NodeAffinity == nil || volume.Spec.NodeAffinity.Required == nil {
		return true
	}
	return NewRequiredNodeAffinity(&corev1.PodSpec{Affinity: &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: volume.Spec.NodeAffinity.Required}}}).Match(node)
}

func requiredNodeAffinityOf(spec *corev1.PodSpec) *corev1.NodeSelector {
	if spec.Affinity == nil || spec.Affinity.NodeAffinity == nil {
		return nil
	}
	return spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
}

// Match reports whether node matches the nodeSelector and at least one affinity term. An invalid term matches nothing.
func (a *RequiredNodeAffinity) Match(node *corev1.Node) bool {
	if a == nil {
		return true
	}
	for key, value := range a.labels { // any order: every label must match
		if got, ok := node.Labels[key]; !ok || got != value {
			return false
		}
	}
	if !a.hasAffinity {
		return true
	}
	for i := range a.terms {
		if a.terms[i].match(node) {
			return true
		}
	}
	return false
}

// parseNodeSelectorTerm parses one node selector term. ok is false for an empty term, which matches nothing.
func parseNodeSelectorTerm(term *corev1.NodeSelectorTerm) (t nodeSelectorTerm, ok bool) {
	if len(term.MatchExpressions) == 0 && len(term.MatchFields) == 0 {
		return t, false
	}
	if len(term.MatchExpressions) > 0 {
		t.labels = labels.NewSelector()
		for _, e := range term.MatchExpressions {
			requirement, err := labels.NewRequirement(e.Key, selectionOperator(e.Operator), e.Values)
			if err != nil {
				t.invalid = true
				return t, true
			}
			t.labels = t.labels.Add(*requirement)
		}
	}
	var selectors []fields.Selector
	for _, e := range term.MatchFields {
		switch {
		case len(e.Values) != 1:
			t.invalid = true
		case e.Operator == corev1.NodeSelectorOpIn:
			selectors = append(selectors, fields.OneTermEqualSelector(e.Key, e.Values[0]))
		case e.Operator == corev1.NodeSelectorOpNotIn:
			selectors = append(selectors, fields.OneTermNotEqualSelector(e.Key, e.Values[0]))
		default:
			t.invalid = true
		}
	}
	if len(selectors) > 0 {
		t.fields = fields.AndSelectors(selectors...)
	}
	return t, true
}

func selectionOperator(op corev1.NodeSelectorOperator) selection.Operator {
	switch op {
	case corev1.NodeSelectorOpIn:
		return selection.In
	case corev1.NodeSelectorOpNotIn:
		return selection.NotIn
	case corev1.NodeSelectorOpExists:
		return selection.Exists
	case corev1.NodeSelectorOpDoesNotExist:
		return selection.DoesNotExist
	case corev1.NodeSelectorOpGt:
		return selection.GreaterThan
	case corev1.NodeSelectorOpLt:
		return selection.LessThan
	}
	return ""
}

func (t *nodeSelectorTerm) match(node *corev1.Node) bool {
	if t.invalid || t.labels != nil && !t.labels.Matches(labels.Set(node.Labels)) {
		return false
	}
	return t.fields == nil || t.fields.Matches(fields.Set{metav1.ObjectNameField: node.Name})
}

// RequiredNodeNames returns the nodes named by the required affinity terms. ok is true if every term names nodes, in
// which case no other node can match. An empty list with ok means that the terms conflict (nodeaffinity plugin
// PreFilter).
func RequiredNodeNames(spec *corev1.PodSpec) (names []string, ok bool) {
	required := requiredNodeAffinityOf(spec)
	if required == nil || len(required.NodeSelectorTerms) == 0 {
		return nil, false
	}
	seen := map[string]bool{}
	for i := range required.NodeSelectorTerms {
		var term []string
		named := false
		for _, e := range required.NodeSelectorTerms[i].MatchFields {
			if e.Key != metav1.ObjectNameField || e.Operator != corev1.NodeSelectorOpIn {
				continue
			}
			if !named {
				term, named = e.Values, true
			} else {
				term = intersection(term, e.Values)
			}
		}
		if !named {
			return nil, false
		}
		for _, name := range term {
			if !seen[name] {
				seen[name] = true
				names = append(names, name)
			}
		}
	}
	return names, true
}

func intersection(a, b []string) []string {
	var both []string
	for _, x := range a {
		for _, y := range b {
			if x == y {
				both = append(both, x)
			}
		}
	}
	return both
}

// PreferredSchedulingTerms is a pod's parsed preferred node affinity.
type PreferredSchedulingTerms []preferredNodeAffinityTerm

type preferredNodeAffinityTerm struct {
	nodeSelectorTerm
	weight int64
}

// NewPreferredSchedulingTerms parses a pod's preferred node affinity. It returns nil if there is none.
func NewPreferredSchedulingTerms(spec *corev1.PodSpec) PreferredSchedulingTerms {
	if spec.Affinity == nil || spec.Affinity.NodeAffinity == nil {
		return nil
	}
	var terms PreferredSchedulingTerms
	for i := range spec.Affinity.NodeAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
		p := &spec.Affinity.NodeAffinity.PreferredDuringSchedulingIgnoredDuringExecution[i]
		if t, ok := parseNodeSelectorTerm(&p.Preference); ok && p.Weight != 0 {
			terms = append(terms, preferredNodeAffinityTerm{t, int64(p.Weight)})
		}
	}
	return terms
}

// Score returns the total weight of the terms that node matches.
func (terms PreferredSchedulingTerms) Score(node *corev1.Node) int64 {
	var score int64
	for i := range terms {
		if terms[i].match(node) {
			score += terms[i].weight
		}
	}
	return score
}

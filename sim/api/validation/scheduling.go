package validation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

func (f *validator) validateTolerations(list []corev1.Toleration, at *field.Path) {
	for i, t := range list {
		if (t.Key == corev1.TaintNodeNotReady || t.Key == corev1.TaintNodeUnreachable) && t.Value == "" &&
			t.Operator == corev1.TolerationOpExists && t.Effect == corev1.TaintEffectNoExecute {
			continue // fast path: admission adds these two tolerations to nearly every pod
		}
		fieldPath := at.Index(i)
		if t.Key != "" {
			f.validateLabelName(fieldPath.Child("key"), t.Key)
		} else if t.Operator != corev1.TolerationOpExists {
			f.addInvalid(fieldPath.Child("operator"), t.Operator,
				"operator must be Exists when `key` is empty, which means \"match all values and all keys\"")
		}
		if t.TolerationSeconds != nil && t.Effect != corev1.TaintEffectNoExecute {
			f.addInvalid(fieldPath.Child("effect"), t.Effect, "effect must be 'NoExecute' when `tolerationSeconds` is set")
		}
		switch t.Operator {
		case corev1.TolerationOpEqual, "":
			if messages := validation.IsValidLabelValue(t.Value); len(messages) > 0 {
				f.addInvalid(fieldPath.Child("operator"), t.Value, strings.Join(messages, ";"))
			}
		case corev1.TolerationOpExists:
			if t.Value != "" {
				f.addInvalid(fieldPath.Child("operator"), t.Value, "value must be empty when `operator` is 'Exists'")
			}
		default:
			f.add(field.NotSupported(fieldPath.Child("operator"), t.Operator,
				[]corev1.TolerationOperator{corev1.TolerationOpEqual, corev1.TolerationOpExists}))
		}
		if t.Effect != "" {
			f.validateTaintEffect(t.Effect, fieldPath.Child("effect"))
		}
	}
}

func (f *validator) validateTaintEffect(effect corev1.TaintEffect, at *field.Path) {
	validateEnum(f, at, effect, corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute)
}

// validateTaints validates a Node's taints. Like upstream, it reports errors under metadata.taints.
func (f *validator) validateTaints(taints []corev1.Taint) {
	seen := map[string]bool{}
	for i, t := range taints {
		fieldPath := field.NewPath("metadata").Child("taints").Index(i)
		f.validateLabelName(fieldPath.Child("key"), t.Key)
		if messages := validation.IsValidLabelValue(t.Value); len(messages) > 0 {
			f.addInvalid(fieldPath.Child("value"), t.Value, strings.Join(messages, ";"))
		}
		f.validateTaintEffect(t.Effect, fieldPath.Child("effect"))
		key := string(t.Effect) + " " + t.Key
		if seen[key] {
			duplicate := field.Duplicate(fieldPath, t)
			duplicate.Detail = "taints must be unique by key and effect pair"
			f.add(duplicate)
		}
		seen[key] = true
	}
}

func (f *validator) validateAffinity(a *corev1.Affinity, at *field.Path) {
	if a == nil {
		return
	}
	if n := a.NodeAffinity; n != nil {
		fieldPath := at.Child("nodeAffinity")
		if r := n.RequiredDuringSchedulingIgnoredDuringExecution; r != nil {
			f.validateNodeSelector(r, fieldPath.Child("requiredDuringSchedulingIgnoredDuringExecution"))
		}
		for i := range n.PreferredDuringSchedulingIgnoredDuringExecution {
			p := &n.PreferredDuringSchedulingIgnoredDuringExecution[i]
			term := fieldPath.Child("preferredDuringSchedulingIgnoredDuringExecution").Index(i)
			f.validateWeight(p.Weight, term.Child("weight"))
			f.validateNodeSelectorTerm(&p.Preference, term.Child("preference"))
		}
	}
	if p := a.PodAffinity; p != nil {
		f.validatePodAffinityTerms(p.RequiredDuringSchedulingIgnoredDuringExecution,
			p.PreferredDuringSchedulingIgnoredDuringExecution, at.Child("podAffinity"))
	}
	if p := a.PodAntiAffinity; p != nil {
		f.validatePodAffinityTerms(p.RequiredDuringSchedulingIgnoredDuringExecution,
			p.PreferredDuringSchedulingIgnoredDuringExecution, at.Child("podAntiAffinity"))
	}
}

func (f *validator) validateWeight(weight int32, at *field.Path) {
	if weight <= 0 || weight > 100 {
		f.addInvalid(at, weight, "must be in the range 1-100")
	}
}

func (f *validator) validateNodeSelector(s *corev1.NodeSelector, at *field.Path) {
	terms := at.Child("nodeSelectorTerms")
	if len(s.NodeSelectorTerms) == 0 {
		f.addRequired(terms, "must have at least one node selector term")
	}
	for i := range s.NodeSelectorTerms {
		f.validateNodeSelectorTerm(&s.NodeSelectorTerms[i], terms.Index(i))
		if f.isAtLeastMinor(nodeSelectorValuesMinor) {
			f.validateRequiredLabelValues(s.NodeSelectorTerms[i].MatchExpressions, terms.Index(i).Child("matchExpressions"))
		}
	}
}

// validateRequiredLabelValues checks the values of a required node affinity. Those of a preferred one may be any text.
func (f *validator) validateRequiredLabelValues(expressions []corev1.NodeSelectorRequirement, at *field.Path) {
	for i, expression := range expressions {
		for j, value := range expression.Values {
			f.addInvalid(at.Index(i).Child("values").Index(j), value, validation.IsValidLabelValue(value)...)
		}
	}
}

// validateLabelKeys validates the matchLabelKeys or mismatchLabelKeys field under parent. Both require a label selector.
func (f *validator) validateLabelKeys(keys []string, selector *metav1.LabelSelector, parent *field.Path, name string) {
	if len(keys) > 0 && selector == nil {
		f.addForbidden(parent.Child(name), "must not be specified when labelSelector is not set")
		return
	}
	for i, key := range keys {
		f.validateLabelName(parent.Child(name).Index(i), key)
	}
}

// validateKeysAreNotSelected rejects the matchLabelKeys that a selector also uses. If isMerged is true, the API server adds each key to
// the selector of a pod, so only a second use is an error (ValidateMatchLabelKeysAndMismatchLabelKeys).
func (f *validator) validateKeysAreNotSelected(keys []string, selector *metav1.LabelSelector, isMerged bool, at *field.Path) {
	if selector == nil {
		return
	}
	for i, key := range keys {
		uses := 0
		if _, has := selector.MatchLabels[key]; has {
			uses++
		}
		for _, requirement := range selector.MatchExpressions {
			if requirement.Key == key {
				uses++
			}
		}
		if uses > 1 || uses == 1 && !isMerged {
			f.addInvalid(at.Index(i), key, "exists in both matchLabelKeys and labelSelector")
		}
	}
}

func (f *validator) validateNodeSelectorTerm(t *corev1.NodeSelectorTerm, at *field.Path) {
	for i, r := range t.MatchExpressions {
		fieldPath := at.Child("matchExpressions").Index(i)
		switch r.Operator {
		case corev1.NodeSelectorOpIn, corev1.NodeSelectorOpNotIn:
			if len(r.Values) == 0 {
				f.addRequired(fieldPath.Child("values"), "must be specified when `operator` is 'In' or 'NotIn'")
			}
		case corev1.NodeSelectorOpExists, corev1.NodeSelectorOpDoesNotExist:
			if len(r.Values) > 0 {
				f.addForbidden(fieldPath.Child("values"), "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
			}
		case corev1.NodeSelectorOpGt, corev1.NodeSelectorOpLt:
			if len(r.Values) != 1 {
				f.addRequired(fieldPath.Child("values"), "must be specified single value when `operator` is 'Lt' or 'Gt'")
			}
		default:
			f.addInvalid(fieldPath.Child("operator"), r.Operator, "not a valid selector operator")
		}
		f.validateLabelName(fieldPath.Child("key"), r.Key)
	}
	for i, r := range t.MatchFields {
		fieldPath := at.Child("matchFields").Index(i)
		if r.Operator != corev1.NodeSelectorOpIn && r.Operator != corev1.NodeSelectorOpNotIn {
			f.addInvalid(fieldPath.Child("operator"), r.Operator, "not a valid selector operator")
		} else if len(r.Values) != 1 {
			f.addRequired(fieldPath.Child("values"), "must be only one value when `operator` is 'In' or 'NotIn' for node field selector")
		}
		if r.Key != metav1.ObjectNameField {
			f.addInvalid(fieldPath.Child("key"), r.Key, "not a valid field selector key")
			continue
		}
		for j, name := range r.Values {
			f.validateDNSSubdomain(fieldPath.Child("values").Index(j), name)
		}
	}
}

func (f *validator) validatePodAffinityTerms(required []corev1.PodAffinityTerm, preferred []corev1.WeightedPodAffinityTerm,
	at *field.Path) {
	for i := range required {
		f.validatePodAffinityTerm(&required[i], at.Child("requiredDuringSchedulingIgnoredDuringExecution").Index(i))
	}
	for i := range preferred {
		fieldPath := at.Child("preferredDuringSchedulingIgnoredDuringExecution").Index(i)
		f.validateWeight(preferred[i].Weight, fieldPath.Child("weight"))
		f.validatePodAffinityTerm(&preferred[i].PodAffinityTerm, fieldPath.Child("podAffinityTerm"))
	}
}

func (f *validator) validatePodAffinityTerm(t *corev1.PodAffinityTerm, at *field.Path) {
	f.validateSelector(t.LabelSelector, at.Child("labelSelector"))
	f.validateSelector(t.NamespaceSelector, at.Child("namespaceSelector"))
	for _, name := range t.Namespaces {
		f.validateDNSLabel(at.Child("namespace"), name)
	}
	f.validateLabelKeys(t.MatchLabelKeys, t.LabelSelector, at, "matchLabelKeys")
	f.validateLabelKeys(t.MismatchLabelKeys, t.LabelSelector, at, "mismatchLabelKeys")
	f.validateKeysAreNotSelected(t.MatchLabelKeys, t.LabelSelector, true, at)
	for i, key := range t.MatchLabelKeys {
		if slices.Contains(t.MismatchLabelKeys, key) {
			f.addInvalid(at.Child("matchLabelKeys").Index(i), key, "exists in both matchLabelKeys and mismatchLabelKeys")
		}
	}
	if t.TopologyKey == "" {
		f.addRequired(at.Child("topologyKey"), "can not be empty")
	}
	f.validateLabelName(at.Child("topologyKey"), t.TopologyKey)
}

func (f *validator) validateSelector(s *metav1.LabelSelector, at *field.Path) {
	errs := metavalidation.ValidateLabelSelector(s, metavalidation.LabelSelectorValidationOptions{}, at)
	if len(errs) > 1 {
		sortByKey(errs, s.MatchLabels, at.Child("matchLabels"), metavalidation.ValidateLabels)
	}
	f.add(errs...)
}

func (f *validator) validateTopologySpread(list []corev1.TopologySpreadConstraint, at *field.Path) {
	for i, c := range list {
		fieldPath := at.Index(i)
		if c.MaxSkew <= 0 {
			f.addInvalid(fieldPath.Child("maxSkew"), int64(c.MaxSkew), "must be greater than 0")
		}
		if c.TopologyKey == "" {
			f.addRequired(fieldPath.Child("topologyKey"), "can not be empty")
		}
		if c.WhenUnsatisfiable != corev1.DoNotSchedule && c.WhenUnsatisfiable != corev1.ScheduleAnyway {
			f.add(field.NotSupported(fieldPath.Child("whenUnsatisfiable"), c.WhenUnsatisfiable,
				[]corev1.UnsatisfiableConstraintAction{corev1.DoNotSchedule, corev1.ScheduleAnyway}))
		}
		for _, later := range list[i+1:] {
			if later.TopologyKey == c.TopologyKey && later.WhenUnsatisfiable == c.WhenUnsatisfiable {
				f.add(field.Duplicate(fieldPath.Child("{topologyKey, whenUnsatisfiable}"),
					fmt.Sprintf("{%v, %v}", c.TopologyKey, c.WhenUnsatisfiable)))
				break
			}
		}
		if d := c.MinDomains; d != nil {
			if *d <= 0 {
				f.addInvalid(fieldPath.Child("minDomains"), int64(*d), "must be greater than 0")
			}
			if c.WhenUnsatisfiable != corev1.DoNotSchedule {
				f.addInvalid(fieldPath.Child("minDomains"), d, fmt.Sprintf("can only use minDomains if whenUnsatisfiable=%s, not %s",
					corev1.DoNotSchedule, c.WhenUnsatisfiable))
			}
		}
		validateOptionalEnum(f, fieldPath.Child("nodeAffinityPolicy"), c.NodeAffinityPolicy,
			corev1.NodeInclusionPolicyHonor, corev1.NodeInclusionPolicyIgnore)
		validateOptionalEnum(f, fieldPath.Child("nodeTaintsPolicy"), c.NodeTaintsPolicy,
			corev1.NodeInclusionPolicyHonor, corev1.NodeInclusionPolicyIgnore)
		f.validateLabelKeys(c.MatchLabelKeys, c.LabelSelector, fieldPath, "matchLabelKeys")
		if f.minor == AnyRelease || f.isAtLeastMinor(SpreadKeysMergedMinor) {
			f.validateKeysAreNotSelected(c.MatchLabelKeys, c.LabelSelector, true, fieldPath)
		} else {
			f.validateKeysAreNotSelected(c.MatchLabelKeys, c.LabelSelector, false, fieldPath.Child("matchLabelKeys"))
		}
		f.validateSelector(c.LabelSelector, fieldPath.Child("labelSelector"))
	}
}

// highestUserPriority is the maximum value of a user-defined PriorityClass (pkg/apis/scheduling/types.go).
const highestUserPriority = 1_000_000_000

func (f *validator) validatePriorityClass(c *schedulingv1.PriorityClass) {
	if strings.HasPrefix(c.Name, "system-") {
		known := map[string]int32{"system-cluster-critical": 2 * highestUserPriority,
			"system-node-critical": 2*highestUserPriority + 1000}
		if value, ok := known[c.Name]; !ok || c.Value != value || c.GlobalDefault {
			f.addForbidden(field.NewPath("metadata").Child("name"), "priority class names with 'system-' prefix are reserved for "+
				"system use only. error: "+systemPriorityClassError(c, value, ok))
		}
	} else if c.Value > highestUserPriority {
		f.addForbidden(field.NewPath("value"),
			"maximum allowed value of a user defined priority is "+strconv.Itoa(highestUserPriority))
	}
	validateOptionalEnum(f, field.NewPath("preemptionPolicy"), c.PreemptionPolicy, corev1.PreemptLowerPriority, corev1.PreemptNever)
}

func systemPriorityClassError(c *schedulingv1.PriorityClass, value int32, known bool) string {
	switch {
	case !known:
		return fmt.Sprintf("%v is not a known system priority class", c.Name)
	case c.Value != value:
		return fmt.Sprintf("value of %v PriorityClass must be %v", c.Name, value)
	}
	return fmt.Sprintf("globalDefault of %v PriorityClass must be %v", c.Name, false)
}

func (f *validator) validatePriorityClassUpdate(c, old *schedulingv1.PriorityClass) {
	if c.Value != old.Value {
		f.addForbidden(field.NewPath("value"), "may not be changed in an update.")
	}
	f.validateImmutable(field.NewPath("preemptionPolicy"), c.PreemptionPolicy, old.PreemptionPolicy)
}

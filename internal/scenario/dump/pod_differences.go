package dump

import (
	"cmp"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// uncopiedSetting is a part of a pod that decides where it can run or how long it takes to start or stop, and that api.PodEdits does not
// carry over to new pods.
type uncopiedSetting struct {
	what    string                         // completes "some pods have ... than their template"
	valueIn func(spec *corev1.PodSpec) any // returns the setting of a pod or a template, or its default
}

var uncopiedSettings = []uncopiedSetting{
	{"another node affinity", func(spec *corev1.PodSpec) any { return ptr.Deref(affinityOf(spec).NodeAffinity, corev1.NodeAffinity{}) }},
	{"other pod affinities", func(spec *corev1.PodSpec) any { return podAffinityOf(spec) }},
	{"other pod anti-affinities", func(spec *corev1.PodSpec) any { return podAntiAffinityOf(spec) }},
	{"other spread constraints", func(spec *corev1.PodSpec) any { return spreadConstraintsOf(spec) }},
	{"other host ports", func(spec *corev1.PodSpec) any { return hostPortsOf(spec) }},
	{"other readiness gates", func(spec *corev1.PodSpec) any { return readinessGatesOf(spec) }},
	{"another RuntimeClass", func(spec *corev1.PodSpec) any { return ptr.Deref(spec.RuntimeClassName, "") }},
	{"another scheduler", func(spec *corev1.PodSpec) any { return cmp.Or(spec.SchedulerName, corev1.DefaultSchedulerName) }},
	{"another terminationGracePeriodSeconds", func(spec *corev1.PodSpec) any {
		return ptr.Deref(spec.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds)
	}},
}

// noteUncopiedSettings adds a caveat for each of uncopiedSettings that a workload's pod has, but not from its template. A setting that only
// the template has does not count, because the pods in a handwritten dump are often abbreviated.
func noteUncopiedSettings(template, pod *corev1.PodSpec, workload string, notes *caveatSet) {
	for _, setting := range uncopiedSettings {
		value := setting.valueIn(pod)
		isSet := !equality.Semantic.DeepEqual(value, setting.valueIn(&corev1.PodSpec{}))
		if isSet && !equality.Semantic.DeepEqual(value, setting.valueIn(template)) {
			notes.add("some pods have "+setting.what+" than their template (%s); their replacements follow the template", workload)
		}
	}
}

// hostPortsOf returns the ports of its node that a pod occupies.
func hostPortsOf(spec *corev1.PodSpec) []int32 {
	var ports []int32
	for _, container := range spec.Containers {
		for _, port := range container.Ports {
			if spec.HostNetwork {
				ports = append(ports, port.ContainerPort)
			} else if port.HostPort != 0 {
				ports = append(ports, port.HostPort)
			}
		}
	}
	return ports
}

// readinessGatesOf returns a pod's readiness gates, except the one with which ksim keeps a failing pod unready.
func readinessGatesOf(spec *corev1.PodSpec) []corev1.PodReadinessGate {
	return slices.DeleteFunc(slices.Clone(spec.ReadinessGates), func(gate corev1.PodReadinessGate) bool {
		return gate.ConditionType == failingReadinessGate
	})
}

// affinityOf returns a deep copy of a pod's affinity.
func affinityOf(spec *corev1.PodSpec) corev1.Affinity {
	return ptr.Deref(spec.Affinity.DeepCopy(), corev1.Affinity{})
}

// podAffinityOf returns a pod's affinity to other pods as it was before the API server applied matchLabelKeys and mismatchLabelKeys.
func podAffinityOf(spec *corev1.PodSpec) corev1.PodAffinity {
	a := ptr.Deref(affinityOf(spec).PodAffinity, corev1.PodAffinity{})
	removeDerivedExpressions(a.RequiredDuringSchedulingIgnoredDuringExecution, a.PreferredDuringSchedulingIgnoredDuringExecution)
	return a
}

// podAntiAffinityOf is like podAffinityOf, for anti-affinity.
func podAntiAffinityOf(spec *corev1.PodSpec) corev1.PodAntiAffinity {
	a := ptr.Deref(affinityOf(spec).PodAntiAffinity, corev1.PodAntiAffinity{})
	removeDerivedExpressions(a.RequiredDuringSchedulingIgnoredDuringExecution, a.PreferredDuringSchedulingIgnoredDuringExecution)
	return a
}

// spreadConstraintsOf is like podAffinityOf, for topology spread constraints.
func spreadConstraintsOf(spec *corev1.PodSpec) []corev1.TopologySpreadConstraint {
	var constraints []corev1.TopologySpreadConstraint
	for i := range spec.TopologySpreadConstraints {
		constraint := spec.TopologySpreadConstraints[i].DeepCopy()
		removeExpressions(constraint.LabelSelector, constraint.MatchLabelKeys)
		constraints = append(constraints, *constraint)
	}
	return constraints
}

// removeDerivedExpressions removes from the selectors of affinity terms what an API server adds for matchLabelKeys and mismatchLabelKeys.
func removeDerivedExpressions(required []corev1.PodAffinityTerm, preferred []corev1.WeightedPodAffinityTerm) {
	terms := slices.Clone(required)
	for _, weighted := range preferred {
		terms = append(terms, weighted.PodAffinityTerm)
	}
	for _, term := range terms {
		removeExpressions(term.LabelSelector, slices.Concat(term.MatchLabelKeys, term.MismatchLabelKeys))
	}
}

// removeExpressions removes the expressions about the given label keys from a selector, which may be nil.
func removeExpressions(selector *metav1.LabelSelector, keys []string) {
	if selector != nil {
		selector.MatchExpressions = slices.DeleteFunc(selector.MatchExpressions, func(e metav1.LabelSelectorRequirement) bool {
			return slices.Contains(keys, e.Key)
		})
	}
}

// generatedPodLabels are the labels that a controller or the API server gives a pod in addition to those of its template.
var generatedPodLabels = []string{
	appsv1.ControllerRevisionHashLabelKey, appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel, batchv1.JobCompletionIndexAnnotation,
	corev1.LabelTopologyZone, corev1.LabelTopologyRegion,
}

// noteBudgetsOfAddedLabels adds a caveat for each of a namespace's PDBs that treats a pod differently from its replacement, because the
// pod has other labels than its template. A dump does not show whether a webhook or an operator would give them to the replacement, too.
func noteBudgetsOfAddedLabels(budgets []*policyv1.PodDisruptionBudget, template *corev1.PodTemplateSpec, pod *corev1.Pod, notes *caveatSet) {
	ofReplacement := labels.Merge(template.Labels, nil)
	for _, key := range generatedPodLabels {
		if value, isSet := pod.Labels[key]; isSet {
			ofReplacement[key] = value
		}
	}
	if maps.Equal(ofReplacement, pod.Labels) {
		return
	}
	for _, budget := range budgets {
		selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
		if err == nil && selector.Matches(labels.Set(pod.Labels)) != selector.Matches(ofReplacement) {
			notes.add("some PDBs (%s) select by labels in which pods differ from their template. New pods get only the template's labels, "+
				"so a real drain can end differently if a webhook or an operator sets the others", api.KeyOf(budget).String())
		}
	}
}

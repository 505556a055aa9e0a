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
	what    string                         // completes "some pods have ... that their template does not specify"
	valueIn func(spec *corev1.PodSpec) any // returns the setting of a pod or a template, or its default
}

var uncopiedSettings = []uncopiedSetting{
	{"a node affinity", func(spec *corev1.PodSpec) any { return ptr.Deref(affinityOf(spec).NodeAffinity, corev1.NodeAffinity{}) }},
	{"pod affinities", func(spec *corev1.PodSpec) any { return podAffinityOf(spec) }},
	{"pod anti-affinities", func(spec *corev1.PodSpec) any { return podAntiAffinityOf(spec) }},
	{"spread constraints", func(spec *corev1.PodSpec) any { return spreadConstraintsOf(spec) }},
	{"host ports", func(spec *corev1.PodSpec) any { return hostPortsOf(spec) }},
	{"readiness gates", func(spec *corev1.PodSpec) any { return readinessGatesOf(spec) }},
	{"a RuntimeClass", func(spec *corev1.PodSpec) any { return ptr.Deref(spec.RuntimeClassName, "") }},
	{"a scheduler", func(spec *corev1.PodSpec) any { return cmp.Or(spec.SchedulerName, corev1.DefaultSchedulerName) }},
	{"a terminationGracePeriodSeconds", func(spec *corev1.PodSpec) any {
		return ptr.Deref(spec.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds)
	}},
}

// noteUncopiedSettings adds a caveat for each of uncopiedSettings that a workload's pod has, but not from its template. A setting that only
// the template has does not count, because the pods in a handwritten dump are often abbreviated.
func noteUncopiedSettings(template, pod *corev1.PodSpec, workload string, notes *caveatSet) {
	isInjected := func(c corev1.Container) bool { return api.FindContainer(template, c.Name) == nil }
	withoutInjected := *pod // Replacements get the injected containers, with their ports.
	withoutInjected.InitContainers = slices.DeleteFunc(slices.Clone(pod.InitContainers), isInjected)
	withoutInjected.Containers = slices.DeleteFunc(slices.Clone(pod.Containers), isInjected)
	for _, setting := range uncopiedSettings {
		value := setting.valueIn(&withoutInjected)
		isSet := !equality.Semantic.DeepEqual(value, setting.valueIn(&corev1.PodSpec{}))
		if isSet && !equality.Semantic.DeepEqual(value, setting.valueIn(template)) {
			notes.add("some pods have "+setting.what+" that their template does not specify (%s); their replacements follow the template", workload)
		}
	}
}

// hostPortsOf returns the ports of its node that a pod occupies.
func hostPortsOf(spec *corev1.PodSpec) []int32 {
	var ports []int32
	for _, container := range slices.Concat(spec.InitContainers, spec.Containers) {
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

// notePDBsOfChangedLabels adds a caveat for each of a namespace's PDBs that treats a pod differently from its replacement, because the
// pod has other labels than its template. A dump does not show whether a webhook or an operator would give them to the replacement, too.
func notePDBsOfChangedLabels(budgets []*policyv1.PodDisruptionBudget, template *corev1.PodTemplateSpec, pod *corev1.Pod, notes *caveatSet) {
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
			notes.add("some PDBs (%s) select pods by labels that do not come from their template. Replacements lack these labels, "+
				"although a webhook or an operator may set them in the real cluster", api.KeyOf(budget).String())
		}
	}
}

package whatif

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// UntriedPlacementsCaveat is what reports say near their verdict if Baseline.HasUntriedPlacements is true.
const UntriedPlacementsCaveat = "The scheduling rules may allow a worse placement; see the assumptions."

// podArrivalOrderCaveat is reported if scheduling rules tie new pods to those of another workload.
const podArrivalOrderCaveat = "pod affinity, anti-affinity, spread constraints or host ports tie some workloads to others, and ksim " +
	"tries only some of the orders in which their pods can arrive, so an even worse placement may exist"

// untriedPlacementCaveats returns sentences for the report about the worse placements that the manifests allow, but that ksim does not try.
func (v *inventory) untriedPlacementCaveats() []string {
	var pods []*fwk.PodInfo // one pod from each workload in the manifests
	var skewedByRollouts []string
	for _, c := range v.candidates {
		own := c.pods()
		if len(own) == 0 || isPerNodePod(own[0]) || !slices.ContainsFunc(c.Parts, v.isInManifests) {
			continue
		}
		pod := fwk.NewPodInfo(own[0], &fwk.Features{}, nil)
		pods = append(pods, pod)
		if canRolloutSkewSpread(c, pod) {
			skewedByRollouts = append(skewedByRollouts, v.displayName(c.Name))
		}
	}
	var sentences []string
	if v.hasRulesBetween(pods) {
		sentences = append(sentences, podArrivalOrderCaveat)
	}
	if len(skewedByRollouts) > 0 {
		sentences = append(sentences, fmt.Sprintf("rolling updates keep the spread of %s; a real one often does not, because a constraint "+
			"also counts the old pods unless it has matchLabelKeys: [pod-template-hash]", strings.Join(skewedByRollouts, ", ")))
	}
	return sentences
}

// canRolloutSkewSpread reports whether a rolling update can leave a Deployment's pods unevenly spread, because its DoNotSchedule topology
// spread constraint counts old and new pods together. pod is one of the workload's pods.
func canRolloutSkewSpread(workload *workloadCandidate, pod *fwk.PodInfo) bool {
	d, isDeployment := workload.parts[0].object.(*appsv1.Deployment)
	if !isDeployment || d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
		return false
	}
	return slices.ContainsFunc(d.Spec.Template.Spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool {
		hasEffect := c.WhenUnsatisfiable == corev1.DoNotSchedule && workload.Replicas > int(c.MaxSkew) && constraintSelects(c, pod.Pod)
		isKeptApart := slices.ContainsFunc(pod.RequiredAntiAffinity, func(term fwk.AffinityTerm) bool {
			return term.TopologyKey == c.TopologyKey && term.Matches(pod.Pod, nil)
		})
		return hasEffect && !isKeptApart && len(c.MatchLabelKeys) == 0
	})
}

func constraintSelects(c corev1.TopologySpreadConstraint, pod *corev1.Pod) bool {
	selector, err := metav1.LabelSelectorAsSelector(c.LabelSelector)
	return err == nil && selector.Matches(labels.Set(pod.Labels))
}

// hasRulesBetween reports whether the placement of one of the pods depends on another one through more than its resource requests.
func (v *inventory) hasRulesBetween(pods []*fwk.PodInfo) bool {
	namespaceLabels := map[string]map[string]string{}
	for _, namespace := range v.clusterState.Objects(api.Namespaces) {
		namespaceLabels[namespace.GetName()] = namespace.GetLabels()
	}
	for _, pod := range pods {
		for _, other := range pods {
			if other != pod && hasRuleAbout(pod, other, namespaceLabels[other.Pod.Namespace]) {
				return true
			}
		}
	}
	return false
}

// hasRuleAbout reports whether an affinity or anti-affinity term or a spread constraint of a pod selects another pod, or both have the
// same host port. namespaceLabels are the labels of the other pod's namespace.
func hasRuleAbout(pod, other *fwk.PodInfo, namespaceLabels map[string]string) bool {
	terms := slices.Concat(pod.RequiredAffinity, pod.RequiredAntiAffinity)
	for _, term := range slices.Concat(pod.PreferredAffinity, pod.PreferredAntiAffinity) {
		terms = append(terms, term.AffinityTerm)
	}
	countsOther := func(c corev1.TopologySpreadConstraint) bool {
		return other.Pod.Namespace == pod.Pod.Namespace && constraintSelects(c, other.Pod)
	}
	return slices.ContainsFunc(terms, func(term fwk.AffinityTerm) bool { return term.Matches(other.Pod, namespaceLabels) }) ||
		slices.ContainsFunc(pod.Pod.Spec.TopologySpreadConstraints, countsOther) ||
		slices.ContainsFunc(pod.HostPorts, func(port fwk.HostPort) bool { return slices.Contains(other.HostPorts, port) })
}

package cache

import (
	"iter"
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// For inter-pod affinity, upstream compares each new pod with every existing one. This file finds the same matches in label indexes, so
// that unrelated workloads do not add to the cost of scheduling a pod.

// podAffinityRule is an affinity rule and the pod that has it.
type podAffinityRule struct {
	fwk.AffinityRule
	pod *podState
}

// indexedNamespaces returns the namespaces under which a rule is indexed.
func indexedNamespaces(rule fwk.AffinityRule) []string {
	if rule.HasNamespaceSelector() {
		return []string{metav1.NamespaceAll}
	}
	return rule.Namespaces
}

func (c *Cache) addAffinityRules(pod *podState) {
	for _, rule := range pod.info.AffinityRules() {
		for _, namespace := range indexedNamespaces(rule) {
			c.affinityRules.Add(podAffinityRule{rule, pod}, namespace, rule.RequiredLabels)
		}
	}
}

func (c *Cache) removeAffinityRules(pod *podState) {
	for _, rule := range pod.info.AffinityRules() {
		for _, namespace := range indexedNamespaces(rule) {
			c.affinityRules.Remove(podAffinityRule{rule, pod}, namespace, rule.RequiredLabels)
		}
	}
}

// HasAffinityRules implements fwk.Handle.
func (c *Cache) HasAffinityRules() bool { return !c.affinityRules.Empty() }

// AffinityRulesMatching implements fwk.Handle.
func (c *Cache) AffinityRulesMatching(pod *corev1.Pod, namespaceLabels map[string]string) iter.Seq2[fwk.AffinityRule, *fwk.NodeInfo] {
	return func(yield func(fwk.AffinityRule, *fwk.NodeInfo) bool) {
		for _, namespace := range []string{pod.Namespace, metav1.NamespaceAll} {
			for rule := range c.affinityRules.Candidates(namespace, pod.Labels) {
				if rule.pod.hidden || !rule.Matches(pod, namespaceLabels) {
					continue
				}
				if node := c.Node(rule.pod.node); node != nil && !yield(rule.AffinityRule, node) {
					return
				}
			}
		}
	}
}

// PodsMatching implements fwk.Handle.
func (c *Cache) PodsMatching(term *fwk.AffinityTerm) iter.Seq2[*fwk.PodInfo, *fwk.NodeInfo] {
	return func(yield func(*fwk.PodInfo, *fwk.NodeInfo) bool) {
		for state := range c.candidatesForTerm(term) {
			if state.hidden || !term.Matches(state.info.Pod, nil) {
				continue
			}
			if node := c.Node(state.node); node != nil && !yield(state.info, node) {
				return
			}
		}
	}
}

// candidatesForTerm yields a superset of the pods that a term selects, each once.
func (c *Cache) candidatesForTerm(term *fwk.AffinityTerm) iter.Seq[*podState] {
	if term.HasNamespaceSelector() || len(term.Namespaces) != 1 {
		return maps.Values(c.pods) // any order: the pods are only counted
	}
	return c.podCounters.candidatePods(c, term.Namespaces[0], term.RequiredLabels)
}

package controllers

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/controlplane/labelindex"
)

// pdbPodCounters counts the pods of each PDB. Upstream recounts all of them whenever one changes. Updating the counts
// incrementally gives the same result at a lower cost.
type pdbPodCounters struct {
	podsOf     func(*policyv1.PodDisruptionBudget) []*corev1.Pod
	isHealthy  func(*corev1.Pod) bool
	byPDB      map[api.Key]*pdbPodCounts
	bySelector labelindex.Selectors[*pdbPodCounts]
}

// pdbPodCounts summarizes the pods that one PDB selects.
type pdbPodCounts struct {
	selector          *metav1.LabelSelector
	selected, healthy int
	withoutController int
	byController      map[metav1.OwnerReference]controlledPods // the keys set only Kind, Name and UID, so they compare by value
}

// controlledPods summarizes the pods of one controller as a count and an example.
type controlledPods struct {
	count   int
	example *corev1.Pod // one of the controller's pods; it may have been deleted since
}

func newPDBPodCounters(podsOf func(*policyv1.PodDisruptionBudget) []*corev1.Pod, isHealthy func(*corev1.Pod) bool) *pdbPodCounters {
	return &pdbPodCounters{podsOf: podsOf, isHealthy: isHealthy, byPDB: map[api.Key]*pdbPodCounts{}}
}

// countsFor returns the counts of a PDB. It lists the pods only if the PDB or its selector is new.
func (cs *pdbPodCounters) countsFor(budget *policyv1.PodDisruptionBudget) *pdbPodCounts {
	key := api.KeyOf(budget)
	if counts := cs.byPDB[key]; counts != nil && reflect.DeepEqual(counts.selector, budget.Spec.Selector) {
		return counts
	}
	cs.forget(key)
	counts := &pdbPodCounts{selector: budget.Spec.Selector, byController: map[metav1.OwnerReference]controlledPods{}}
	for _, pod := range cs.podsOf(budget) {
		counts.add(pod, cs.isHealthy(pod), 1)
	}
	cs.byPDB[key] = counts
	cs.bySelector.Add(counts, key.Namespace, api.RequiredLabels(counts.selector))
	return counts
}

// forget stops counting the pods of a PDB.
func (cs *pdbPodCounters) forget(key api.Key) {
	if counts := cs.byPDB[key]; counts != nil {
		cs.bySelector.Remove(counts, key.Namespace, api.RequiredLabels(counts.selector))
		delete(cs.byPDB, key)
	}
}

// update adds a pod to the counts of all PDBs that select it (sign is 1), or removes it (sign is -1).
func (cs *pdbPodCounters) update(pod *corev1.Pod, sign int) {
	for counts := range cs.bySelector.Candidates(pod.Namespace, pod.Labels) {
		if api.SelectorMatches(counts.selector, pod.Labels) {
			counts.add(pod, cs.isHealthy(pod), sign)
		}
	}
}

func (c *pdbPodCounts) add(pod *corev1.Pod, healthy bool, sign int) {
	c.selected += sign
	if healthy {
		c.healthy += sign
	}
	ref := controllerOf(pod)
	if ref == nil {
		c.withoutController += sign
		return
	}
	key := metav1.OwnerReference{Kind: ref.Kind, Name: ref.Name, UID: ref.UID}
	if count := c.byController[key].count + sign; count > 0 {
		c.byController[key] = controlledPods{count: count, example: pod}
	} else {
		delete(c.byController, key)
	}
}

// onePodPerController returns a present or former pod of each controller, and reports whether all pods have a controller.
func (c *pdbPodCounts) onePodPerController() (pods []*corev1.Pod, allControlled bool) {
	for _, group := range c.byController { // any order: sorted below
		pods = append(pods, group.example)
	}
	sortByName(pods)
	return pods, c.withoutController == 0
}

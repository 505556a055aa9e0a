package whatif

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// unreplacedPods returns the pods that served a workload at the start and have been deleted since, each with the reason why its
// controller lacks a replacement. It omits those in listed, and those that have been recreated under the same name. A ReplicaSet's new
// pod replaces no particular old one, so the result may have more pods than are missing.
func (t *Tracker) unreplacedPods(w *workloadStats, listed []MissingPod) []MissingPod {
	current := map[api.Key]*corev1.Pod{}
	for _, pod := range listObjects[*corev1.Pod](t.clusterState, api.Pods) {
		if t.byController[t.controllerOf(pod)] == w {
			current[api.KeyOf(pod)] = pod
		}
	}
	var unreplaced []MissingPod
	for _, old := range t.podsAtStart { // any order: the result is sorted below
		if !isServing(old) || t.byController[t.controllerOf(old)] != w {
			continue
		}
		key := api.KeyOf(old)
		isDeleted := current[key] == nil || current[key].DeletionTimestamp != nil
		isListed := slices.ContainsFunc(listed, func(m MissingPod) bool { return m.Pod == key.String() })
		if isDeleted && !isListed {
			unreplaced = append(unreplaced, MissingPod{key.String(), t.whyNoReplacementExists(old, current)})
		}
	}
	slices.SortFunc(unreplaced, func(a, b MissingPod) int { return strings.Compare(a.Pod, b.Pod) })
	return unreplaced
}

// whyNoReplacementExists explains why no pod has been created in place of a deleted one. current holds the pods of its workload.
func (t *Tracker) whyNoReplacementExists(old *corev1.Pod, current map[api.Key]*corev1.Pod) string {
	switch {
	case t.isStandalone(old):
		return whyNotReplaced(t.workloadOf(old))
	case t.controlPlane.apiLost:
		return t.controlPlane.whyDown() + ", so nothing can be replaced"
	case ownedBy(old, "StatefulSet") && current[api.KeyOf(old)] != nil:
		return "it is still Terminating, and a StatefulSet replaces a pod only when it has gone"
	}
	if awaited := t.unreadyPredecessor(old, current); awaited != "" {
		return "its StatefulSet waits for " + awaited + " to become ready first (podManagementPolicy: OrderedReady)"
	}
	for _, rejected := range listRejectedPods(t.clusterState) {
		if rejected.controllerName == t.controllerOf(old) {
			return "the API server refuses its replacement: " + rejected.why
		}
	}
	return "its controller has not created a replacement"
}

// unreadyPredecessor returns the name of the first pod with a lower ordinal for which the StatefulSet of a deleted pod waits, or "" if
// there is none.
func (t *Tracker) unreadyPredecessor(old *corev1.Pod, current map[api.Key]*corev1.Pod) string {
	for _, set := range listObjects[*appsv1.StatefulSet](t.clusterState, api.StatefulSets) {
		if !metav1.IsControlledBy(old, set) || set.Spec.PodManagementPolicy == appsv1.ParallelPodManagement {
			continue
		}
		first := 0
		if set.Spec.Ordinals != nil {
			first = int(set.Spec.Ordinals.Start)
		}
		for ordinal := first; ; ordinal++ {
			name := set.Name + "-" + strconv.Itoa(ordinal)
			if name == old.Name {
				return ""
			}
			if pod := current[api.Key{Namespace: set.Namespace, Name: name}]; pod == nil || !isServing(pod) {
				return name
			}
		}
	}
	return ""
}

package dump

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/sim/api"
	"ksim/sim/controlplane/controllers"
)

// keepOperatorBudgetsWorking lets PodDisruptionBudgets count the pods of custom resources as they do in the real cluster.
// There, maxUnavailable and percentages refer to the replica count in the custom resource's scale subresource. Without
// that subresource, such a PDB allows no disruption, and its status says so.
func (d *Dump) keepOperatorBudgetsWorking(notes *caveatSet) {
	podsByOwner := map[string]int32{}
	operated := d.operatorPods()
	for _, pod := range operated {
		podsByOwner[OwningCustomResource(pod)]++
	}
	for _, pod := range operated { // Annotate even pods that no PDB selects, because a manifest may add a PDB later.
		setControllerScale(pod, podsByOwner[OwningCustomResource(pod)])
	}
	for _, budget := range objectsOfType[*policyv1.PodDisruptionBudget](d.objectStore) {
		pods := selectedBy(budget, operated)
		if len(pods) == 0 {
			continue
		}
		name := api.KeyOf(budget).String()
		notes.add("PDBs over pods of custom resources (%s) may block the drain of a node with several of these pods, or a second "+
			"drain, where the real operator would replace them one by one", name)
		if !NeedsReplicaCount(budget) {
			continue
		}
		if cannotCountPods(budget) {
			for _, pod := range pods {
				delete(pod.Annotations, controllers.ControllerScaleAnnotation)
			}
			continue
		}
		if budget.Status.ExpectedPods == 0 {
			notes.assume("PDBs without a status (%s) take the replica count of a custom resource to be the number of its pods", name)
		}
		for _, pod := range pods {
			scale := podsByOwner[OwningCustomResource(pod)]
			if int(scale) == len(pods) { // the PDB selects only this owner's pods, so ExpectedPods includes its missing ones
				scale = max(scale, budget.Status.ExpectedPods)
			}
			setControllerScale(pod, scale)
		}
	}
}

// NeedsScaleOfCustomResource reports whether a PDB works only if the custom resource that owns its pods has a scale subresource.
func (d *Dump) NeedsScaleOfCustomResource(budget *policyv1.PodDisruptionBudget) bool {
	return NeedsReplicaCount(budget) && len(selectedBy(budget, d.operatorPods())) > 0
}

// NeedsReplicaCount reports whether a PDB depends on its workload's replica count, because it uses maxUnavailable or a percentage.
func NeedsReplicaCount(budget *policyv1.PodDisruptionBudget) bool {
	return budget.Spec.MinAvailable == nil || budget.Spec.MinAvailable.Type != intstr.Int
}

// operatorPods returns the pods that belong directly to a custom resource.
func (d *Dump) operatorPods() []*corev1.Pod {
	return slices.DeleteFunc(objectsOfType[*corev1.Pod](d.objectStore), func(pod *corev1.Pod) bool { return OwningCustomResource(pod) == "" })
}

// selectedBy returns those of the pods that a PDB selects.
func selectedBy(budget *policyv1.PodDisruptionBudget, pods []*corev1.Pod) []*corev1.Pod {
	selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
	return slices.DeleteFunc(slices.Clone(pods), func(pod *corev1.Pod) bool {
		return err != nil || pod.Namespace != budget.Namespace || !selector.Matches(labels.Set(pod.Labels))
	})
}

// setControllerScale annotates a pod with the replica count of its custom resource, for the simulated disruption controller to read.
func setControllerScale(pod *corev1.Pod, scale int32) {
	pod.Annotations[controllers.ControllerScaleAnnotation] = fmt.Sprintf("%s=%d", OwningCustomResource(pod), scale)
}

// cannotCountPods reports whether a PDB's status shows that the real controller found no replica count.
func cannotCountPods(budget *policyv1.PodDisruptionBudget) bool {
	allowed := meta.FindStatusCondition(budget.Status.Conditions, policyv1.DisruptionAllowedCondition)
	return allowed != nil && allowed.Reason == policyv1.SyncFailedReason ||
		budget.Status.ObservedGeneration > 0 && budget.Status.ExpectedPods == 0
}

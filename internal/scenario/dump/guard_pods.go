package dump

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// guardPodLabel is the label that ksim adds to OpenShift's guard pods, so that a drain can leave them out.
const guardPodLabel = "ksim.dev/openshift-guard"

// IsOpenShiftGuard reports whether a pod is a guard pod. OpenShift runs one next to each static pod of its control plane, because a
// PodDisruptionBudget cannot protect static pods (openshift/library-go, pkg/operator/staticpod/controller/guard).
func IsOpenShiftGuard(pod *corev1.Pod) bool {
	return strings.HasPrefix(pod.Namespace, "openshift-") && pod.Labels["app"] == "guard" &&
		strings.HasSuffix(pod.Name, "-guard-"+pod.Spec.NodeName)
}

func (d *Dump) labelGuardPods() {
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		if IsOpenShiftGuard(pod) {
			pod.Labels[guardPodLabel] = "true"
		}
	}
}

// FlagToKeepGuardPods returns a flag, with a leading space, that makes kubectl drain leave OpenShift's guard pods alone. A series of drains
// needs it: no operator recreates these pods in the simulation, so their PodDisruptionBudgets would block the second drain. The result is
// "" if there are no guard pods.
func (d *Dump) FlagToKeepGuardPods() string {
	if !slices.ContainsFunc(objectsOfType[*corev1.Pod](d.objectStore), IsOpenShiftGuard) {
		return ""
	}
	return " --pod-selector='!" + guardPodLabel + "'"
}

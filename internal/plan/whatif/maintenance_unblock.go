package whatif

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// controllerNamed returns the controller of a workload, named as KIND/NAMESPACE/NAME, or nil if countReplicas does not list it.
func controllerNamed(state truth.ActualClusterState, workload string) api.Object {
	for _, count := range countReplicas(state) {
		if count.name() == workload {
			return count.controller
		}
	}
	return nil
}

// podsKeptDuringRestart returns how many of a Deployment's replicas stay available during kubectl rollout restart. A rollout is not an
// eviction, so no PodDisruptionBudget restrains it. Both results are 0 unless the controller is a Deployment that would do a rolling update.
func podsKeptDuringRestart(controller api.Object) (kept, replicas int) {
	d, isDeployment := controller.(*appsv1.Deployment)
	if !isDeployment || d.Spec.Paused || d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
		return 0, 0
	}
	limits := ptr.Deref(d.Spec.Strategy.RollingUpdate, appsv1.RollingUpdateDeployment{})
	defaultLimit := intstr.FromString("25%")
	replicas = int(ptr.Deref(d.Spec.Replicas, 1))
	surge, surgeErr := intstr.GetScaledValueFromIntOrPercent(intstr.ValueOrDefault(limits.MaxSurge, defaultLimit), replicas, true)
	unavailable, err := intstr.GetScaledValueFromIntOrPercent(intstr.ValueOrDefault(limits.MaxUnavailable, defaultLimit), replicas, false)
	if surgeErr != nil || err != nil {
		return 0, 0
	}
	if surge == 0 { // The rollout can make progress only by stopping a pod.
		unavailable = max(unavailable, 1)
	}
	return max(replicas-unavailable, 0), replicas
}

// sharesSingleNodeClaim reports whether all pods of a controller mount the same PersistentVolumeClaim, and only one node at a time can use
// its volume. An additional pod then either cannot start, or writes to the same files on the same node.
func sharesSingleNodeClaim(state truth.ActualClusterState, controller api.Object) bool {
	for _, claim := range listObjects[*corev1.PersistentVolumeClaim](state, api.PersistentVolumeClaims) {
		isMounted := slices.ContainsFunc(api.PodTemplateOf(controller).Spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == claim.Name
		})
		if claim.Namespace == controller.GetNamespace() && isMounted && isSingleNodeClaim(state, claim) {
			return true
		}
	}
	return false
}

func isSingleNodeClaim(state truth.ActualClusterState, claim *corev1.PersistentVolumeClaim) bool {
	modes := claim.Spec.AccessModes
	if slices.Contains(modes, corev1.ReadWriteOncePod) {
		return true
	}
	if slices.Contains(modes, corev1.ReadWriteMany) || slices.Contains(modes, corev1.ReadOnlyMany) {
		return false
	}
	return !slices.ContainsFunc(listObjects[*corev1.PersistentVolume](state, api.PersistentVolumes), func(v *corev1.PersistentVolume) bool {
		return v.Name == claim.Spec.VolumeName && isNetworkFileSystem(state, v)
	})
}

// isNetworkFileSystem reports whether nodes mount a volume over the network without attaching it. Nothing enforces ReadWriteOnce for
// such a volume.
func isNetworkFileSystem(state truth.ActualClusterState, volume *corev1.PersistentVolume) bool {
	if volume.Spec.HostPath != nil || volume.Spec.Local != nil {
		return false
	}
	for _, driver := range listObjects[*storagev1.CSIDriver](state, api.CSIDrivers) {
		// CSI drivers for local disks also skip the attach step. Their volumes are recognized by their node affinity.
		if driver.Name == api.CSIDriverName(volume) && volume.Spec.NodeAffinity == nil {
			return !api.VolumeNeedsAttach(volume, driver)
		}
	}
	return !api.VolumeNeedsAttach(volume, nil)
}

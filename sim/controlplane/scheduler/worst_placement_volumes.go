package scheduler

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// isCrowdedOutByVolumes reports whether a pod is kept off the failing nodes only by its volumes, possibly because of another
// controller's pod. That pod may have taken the last static volume on those nodes, or been crowded out and tied a shared claim to a
// surviving node. Hiding it with Cache.RunWithPodsHidden undoes neither.
func (s *Scheduler) isCrowdedOutByVolumes(w *WorstPlacement, p *trackedPod) bool {
	isRival := func(claim *corev1.PersistentVolumeClaim, other *trackedPod) bool {
		if other.controller == p.controller {
			return false
		}
		return slices.ContainsFunc(s.claimsUsedBy(other.info.Pod), func(theirs *corev1.PersistentVolumeClaim) bool {
			if api.KeyOf(theirs) == api.KeyOf(claim) {
				return w.IsCrowdedOut(other.info.Pod)
			}
			return claim.Spec.VolumeName == "" && w.failingNodes[other.node] && api.StorageClassOfClaim(theirs) == api.StorageClassOfClaim(claim)
		})
	}
	for _, claim := range s.claimsUsedBy(p.info.Pod) {
		if slices.ContainsFunc(w.trackedPods, func(other *trackedPod) bool { return isRival(claim, other) }) {
			withoutVolumes := *p.info.Pod
			withoutVolumes.Spec.Volumes = nil
			return s.bestNodesIgnoringOthers(fwk.NewPodInfo(&withoutVolumes, s.features, nil), p.controller).first(w.isFailingNode) != nil
		}
	}
	return false
}

// claimsUsedBy returns the pod's claims that are in the informer's cache.
func (s *Scheduler) claimsUsedBy(pod *corev1.Pod) []*corev1.PersistentVolumeClaim {
	var claims []*corev1.PersistentVolumeClaim
	for i := range pod.Spec.Volumes {
		name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i])
		if claim, known := s.informers.claims.GetByName(pod.Namespace, name); known {
			claims = append(claims, claim)
		}
	}
	return claims
}

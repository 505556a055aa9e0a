package controllers

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the claims of a StatefulSet's pods (pkg/controller/statefulset/stateful_pod_control.go and
// stateful_set_utils.go, v1.36): each ordinal has its own claims, which outlive its pods.
// persistentVolumeClaimRetentionPolicy can make the StatefulSet or the pod their owner, so that the garbage collector
// deletes them. Leaves out: the ConflictingController Event.

// statefulClaimName returns the name of the claim that a volume claim template produces for the named pod.
func statefulClaimName(template *corev1.PersistentVolumeClaim, pod string) string {
	return template.Name + "-" + pod
}

// createClaims creates the pod's missing claims. It goes on after a failure, and returns all errors.
func (s *statefulSetSync) createClaims(p *sim.Proc, pod *corev1.Pod) error {
	cause := s.kernel.Cause()
	var errs []error
	for i := range s.set.Spec.VolumeClaimTemplates {
		template := &s.set.Spec.VolumeClaimTemplates[i]
		name := statefulClaimName(template, pod.Name)
		claim, exists := s.claims.GetByName(s.set.Namespace, name)
		if exists {
			if claim.DeletionTimestamp != nil {
				errs = append(errs, fmt.Errorf("pvc %s is being deleted", name))
			}
			continue
		}
		newClaim := template.DeepCopy()
		newClaim.Namespace, newClaim.Name = s.set.Namespace, name
		newClaim.Labels = cloneStringMap(newClaim.Labels)
		newClaim.OwnerReferences = s.claimOwners(newClaim, pod) // upstream adds the owner in a second write
		if s.set.Spec.Selector != nil {
			for key, value := range s.set.Spec.Selector.MatchLabels { // any order: entries are copied into another map
				newClaim.Labels[key] = value
			}
		}
		p.SetCause(cause)
		_, err := api.CreateObject(p, s.client, newClaim)
		switch {
		case err == nil:
			s.podControl.recordEvent(s.set, corev1.EventTypeNormal, "SuccessfulCreate", fmt.Sprintf(
				"%s Claim %s Pod %s in StatefulSet %s success", s.eventVerb("Create"), name, pod.Name, s.set.Name), nil)
		case !api.IsAlreadyExists(err):
			s.podControl.recordEvent(s.set, corev1.EventTypeWarning, "FailedCreate", fmt.Sprintf(
				"%s Claim %s for Pod %s in StatefulSet %s failed error: %s", s.eventVerb("Create"), name, pod.Name, s.set.Name, err), nil)
			errs = append(errs, fmt.Errorf("failed to create PVC %s: %w", name, err))
		}
	}
	p.SetCause(cause)
	return utilerrors.NewAggregate(errs)
}

// retentionPolicy returns whether the set's claims are deleted when the set is scaled down, and when it is deleted.
func (s *statefulSetSync) retentionPolicy() (deleteWhenScaled, deleteWhenDeleted bool) {
	policy := s.set.Spec.PersistentVolumeClaimRetentionPolicy
	if policy == nil || !s.release.StatefulSetPVCPolicy {
		return false, false
	}
	const deletes = appsv1.DeletePersistentVolumeClaimRetentionPolicyType
	return policy.WhenScaled == deletes, policy.WhenDeleted == deletes
}

// claimsOf returns the existing claims of the named pod.
func (s *statefulSetSync) claimsOf(pod string) []*corev1.PersistentVolumeClaim {
	var claims []*corev1.PersistentVolumeClaim
	for i := range s.set.Spec.VolumeClaimTemplates {
		if claim, exists := s.claims.GetByName(s.set.Namespace, statefulClaimName(&s.set.Spec.VolumeClaimTemplates[i], pod)); exists {
			claims = append(claims, claim)
		}
	}
	return claims
}

// checkClaimsAreCurrent returns an error if a pod that is about to be created has a claim that belongs to an earlier pod of the same name.
// The garbage collector is going to delete that claim (PodClaimIsStale).
func (s *statefulSetSync) checkClaimsAreCurrent(pod string) error {
	if deleteWhenScaled, _ := s.retentionPolicy(); !deleteWhenScaled {
		return nil
	}
	for _, claim := range s.claimsOf(pod) {
		if slices.ContainsFunc(claim.OwnerReferences, func(r metav1.OwnerReference) bool { return r.Kind == "Pod" && r.Name == pod }) {
			return fmt.Errorf("pvc %s belongs to an earlier pod %s", claim.Name, pod)
		}
	}
	return nil
}

// retentionPolicyOwner returns the owner that the retention policy gives to the claims of a pod, or nil if it gives none.
func (s *statefulSetSync) retentionPolicyOwner(pod *corev1.Pod) *metav1.OwnerReference {
	_, n := splitOrdinal(pod.Name)
	surplus := n < s.startOrdinal() || n >= s.startOrdinal()+int(replicasOf(s.set.Spec.Replicas))
	switch deleteWhenScaled, deleteWhenDeleted := s.retentionPolicy(); {
	case surplus && deleteWhenScaled:
		return metav1.NewControllerRef(pod, api.Pods.GVK)
	case deleteWhenDeleted:
		return ownerReference(s.set)
	}
	return nil
}

// claimOwners returns the owner references that a claim of the pod should have (isClaimOwnerUpToDate and
// updateClaimOwnerRefForSetAndPod). Only the references to the set and the pod change. A claim that has another controller gets neither,
// and one that belongs to an earlier set or pod of the same name is left to the garbage collector.
func (s *statefulSetSync) claimOwners(claim *corev1.PersistentVolumeClaim, pod *corev1.Pod) []metav1.OwnerReference {
	var owners []metav1.OwnerReference
	hasOtherController := false
	for _, owner := range claim.OwnerReferences {
		switch {
		case owner.UID == s.set.UID || owner.UID == pod.UID:
		case owner.Kind == "StatefulSet" && owner.Name == s.set.Name, owner.Kind == "Pod" && owner.Name == pod.Name:
			return claim.OwnerReferences
		default:
			owners = append(owners, owner)
			hasOtherController = hasOtherController || ptr.Deref(owner.Controller, false)
		}
	}
	if owner := s.retentionPolicyOwner(pod); owner != nil && !hasOtherController {
		owners = append(owners, *owner)
	}
	return owners
}

// updateClaimOwners updates the owner references of the pod's claims to match the retention policy.
func (s *statefulSetSync) updateClaimOwners(p *sim.Proc, pod *corev1.Pod) error {
	if s.set.Spec.PersistentVolumeClaimRetentionPolicy == nil || !s.release.StatefulSetPVCPolicy {
		return nil
	}
	for _, claim := range s.claimsOf(pod.Name) {
		owners := s.claimOwners(claim, pod)
		isMissing := func(wanted metav1.OwnerReference) bool {
			return !slices.ContainsFunc(claim.OwnerReferences, func(r metav1.OwnerReference) bool { return r.UID == wanted.UID })
		}
		if len(owners) == len(claim.OwnerReferences) && !slices.ContainsFunc(owners, isMissing) {
			continue
		}
		copied := claim.DeepCopy()
		copied.OwnerReferences = owners
		if _, err := api.UpdateObject(p, s.client, copied); err != nil && !api.IsNotFound(err) {
			return err
		}
	}
	return nil
}

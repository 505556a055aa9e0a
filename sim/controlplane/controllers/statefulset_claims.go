package controllers

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the claims of a StatefulSet's pods (pkg/controller/statefulset/stateful_pod_control.go and
// stateful_set_utils.go, v1.36): each ordinal has its own claims, which outlive its pods.
// persistentVolumeClaimRetentionPolicy can make the StatefulSet or the pod their owner, so that the garbage collector
// deletes them.

// statefulClaimName returns the name of the claim that a volume claim template produces for the named pod.
func statefulClaimName(template *corev1.PersistentVolumeClaim, pod string) string {
	return template.Name + "-" + pod
}

// createClaims creates the pod's missing claims.
func (s *statefulSetSync) createClaims(p *sim.Proc, pod *corev1.Pod) error {
	cause := s.kernel.Cause()
	for i := range s.set.Spec.VolumeClaimTemplates {
		template := &s.set.Spec.VolumeClaimTemplates[i]
		name := statefulClaimName(template, pod.Name)
		claim, exists := s.claims.GetByName(s.set.Namespace, name)
		if exists {
			if claim.DeletionTimestamp != nil {
				return fmt.Errorf("pvc %s is being deleted", name)
			}
			continue
		}
		newClaim := template.DeepCopy()
		newClaim.ObjectMeta = metav1.ObjectMeta{Namespace: s.set.Namespace, Name: name, Annotations: newClaim.Annotations,
			Labels: cloneStringMap(newClaim.Labels), OwnerReferences: s.claimOwners(pod)}
		if s.set.Spec.Selector != nil {
			for key, value := range s.set.Spec.Selector.MatchLabels { // any order: entries are copied into another map
				newClaim.Labels[key] = value
			}
		}
		p.SetCause(cause)
		if _, err := api.CreateObject(p, s.client, newClaim); err != nil && !api.IsAlreadyExists(err) {
			s.podControl.recordEvent(s.set, corev1.EventTypeWarning, "FailedCreate", fmt.Sprintf(
				"create Claim %s for Pod %s in StatefulSet %s failed error: %s", name, pod.Name, s.set.Name, err), nil)
			return err
		}
		s.podControl.recordEvent(s.set, corev1.EventTypeNormal, "SuccessfulCreate", fmt.Sprintf(
			"create Claim %s Pod %s in StatefulSet %s success", name, pod.Name, s.set.Name), nil)
	}
	p.SetCause(cause)
	return nil
}

// claimOwners returns the owner references that the pod's claims should have (updateClaimOwnerRefForSetAndPod).
func (s *statefulSetSync) claimOwners(pod *corev1.Pod) []metav1.OwnerReference {
	policy := s.set.Spec.PersistentVolumeClaimRetentionPolicy
	if policy == nil || !s.release.StatefulSetPVCPolicy {
		return nil
	}
	_, n := splitOrdinal(pod.Name)
	surplus := n < s.startOrdinal() || n >= s.startOrdinal()+int(replicasOf(s.set.Spec.Replicas))
	switch {
	case surplus && policy.WhenScaled == appsv1.DeletePersistentVolumeClaimRetentionPolicyType:
		kind := schema.GroupVersionKind{Version: "v1", Kind: "Pod"}
		return []metav1.OwnerReference{*metav1.NewControllerRef(pod, kind)}
	case policy.WhenDeleted == appsv1.DeletePersistentVolumeClaimRetentionPolicyType:
		return []metav1.OwnerReference{*ownerReference(s.set)}
	}
	return nil
}

// updateClaimOwners updates the owner references of the pod's claims to match the retention policy.
func (s *statefulSetSync) updateClaimOwners(p *sim.Proc, pod *corev1.Pod) error {
	if s.set.Spec.PersistentVolumeClaimRetentionPolicy == nil || !s.release.StatefulSetPVCPolicy {
		return nil
	}
	owners := s.claimOwners(pod)
	for i := range s.set.Spec.VolumeClaimTemplates {
		claim, exists := s.claims.GetByName(s.set.Namespace, statefulClaimName(&s.set.Spec.VolumeClaimTemplates[i], pod.Name))
		if !exists || slices.EqualFunc(claim.OwnerReferences, owners, func(a, b metav1.OwnerReference) bool {
			return a.UID == b.UID
		}) {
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

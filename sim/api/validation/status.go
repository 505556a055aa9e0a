package validation

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// validateStatusUpdate validates an update of the status subresource.
func (f *validator) validateStatusUpdate(obj, old runtime.Object) {
	at := field.NewPath("status")
	switch o := obj.(type) {
	case *corev1.Pod:
		was := old.(*corev1.Pod)
		if o.Spec.NodeName != was.Spec.NodeName {
			f.addForbidden(at.Child("nodeName"), "may not be changed directly")
		}
	case *appsv1.Deployment:
		s := &o.Status
		f.validateNonNegative(at.Child("replicas"), int64(s.Replicas))
		f.validateReplicaCount(at.Child("updatedReplicas"), s.UpdatedReplicas, s.Replicas)
		f.validateReplicaCount(at.Child("readyReplicas"), s.ReadyReplicas, s.Replicas)
		f.validateReplicaCount(at.Child("availableReplicas"), s.AvailableReplicas, s.Replicas)
		f.validateAvailableReplicas(s.AvailableReplicas, s.ReadyReplicas)
		f.validateCollisionCount(s.CollisionCount, old.(*appsv1.Deployment).Status.CollisionCount)
	case *appsv1.ReplicaSet:
		s := &o.Status
		f.validateNonNegative(at.Child("replicas"), int64(s.Replicas))
		f.validateReplicaCount(at.Child("fullyLabeledReplicas"), s.FullyLabeledReplicas, s.Replicas)
		f.validateReplicaCount(at.Child("readyReplicas"), s.ReadyReplicas, s.Replicas)
		f.validateReplicaCount(at.Child("availableReplicas"), s.AvailableReplicas, s.Replicas)
		f.validateAvailableReplicas(s.AvailableReplicas, s.ReadyReplicas)
	case *appsv1.StatefulSet:
		s := &o.Status
		f.validateNonNegative(at.Child("replicas"), int64(s.Replicas))
		f.validateReplicaCount(at.Child("readyReplicas"), s.ReadyReplicas, s.Replicas)
		f.validateReplicaCount(at.Child("currentReplicas"), s.CurrentReplicas, s.Replicas)
		f.validateReplicaCount(at.Child("updatedReplicas"), s.UpdatedReplicas, s.Replicas)
		f.validateReplicaCount(at.Child("availableReplicas"), s.AvailableReplicas, s.Replicas)
		f.validateAvailableReplicas(s.AvailableReplicas, s.ReadyReplicas)
		f.validateCollisionCount(s.CollisionCount, old.(*appsv1.StatefulSet).Status.CollisionCount)
	case *appsv1.DaemonSet:
		f.validateCollisionCount(o.Status.CollisionCount, old.(*appsv1.DaemonSet).Status.CollisionCount)
	}
}

func (f *validator) validateReplicaCount(at *field.Path, count, replicas int32) {
	f.validateNonNegative(at, int64(count))
	if count > replicas {
		f.addInvalid(at, count, "cannot be greater than status.replicas")
	}
}

func (f *validator) validateAvailableReplicas(available, ready int32) {
	if available > ready {
		f.addInvalid(field.NewPath("status").Child("availableReplicas"), available, "cannot be greater than readyReplicas")
	}
}

func (f *validator) validateCollisionCount(count, old *int32) {
	if old != nil && (count == nil || *count < *old) {
		var value int32
		if count != nil {
			value = *count
		}
		f.addInvalid(field.NewPath("status").Child("collisionCount"), value, "cannot be decremented")
	}
}

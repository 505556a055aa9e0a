package apiserver

import (
	"fmt"
	"maps"

	autoscalingv1 "k8s.io/api/autoscaling/v1"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim"
	"ksim/sim/api"
	apivalidation "ksim/sim/api/validation"
)

// bindPod assigns a pod to a node (pkg/registry/core/pod/storage/storage.go BindingREST, v1.36).
func (q *request) bindPod(p *sim.Proc) (*api.Response, error) {
	binding, ok := q.Object.(*corev1.Binding)
	if !ok {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("not a Binding object: %T", q.Object))
	}
	if binding.Name != q.Name {
		return nil, apierrors.NewBadRequest("name in URL does not match name in Binding object")
	}
	if errs, _ := apivalidation.ValidateCreate(binding, q.server.release.Minor); len(errs) > 0 {
		return nil, unclassifiedError(errs.ToAggregate())
	}
	refuse := func(format string, args ...any) (updateAction, error) {
		return updateAction{}, apierrors.NewConflict(schema.GroupResource{Resource: "pods/binding"}, q.Name,
			fmt.Errorf(format, args...))
	}
	_, err := q.guaranteedUpdate(p, "Updated", func(existing api.Object) (updateAction, error) {
		old := existing.(*corev1.Pod)
		switch {
		case binding.UID != "" && binding.UID != old.UID:
			return updateAction{}, q.conflictError(uidMismatchMessage(binding.UID, old.UID))
		case q.server.release.BindingChecksVersion && binding.ResourceVersion != "" && binding.ResourceVersion != old.ResourceVersion:
			return updateAction{}, q.conflictError(versionMismatchMessage(binding.ResourceVersion, old.ResourceVersion))
		case old.DeletionTimestamp != nil:
			return refuse("pod %s is being deleted, cannot be assigned to a host", old.Name)
		case old.Spec.NodeName != "":
			return refuse("pod %v is already assigned to node %q", old.Name, old.Spec.NodeName)
		case len(old.Spec.SchedulingGates) > 0:
			return refuse("pod %v has non-empty .spec.schedulingGates", old.Name)
		}
		next := *old // a shallow copy: nested fields are shared and must be replaced, not modified
		pod := &next
		pod.Spec.NodeName = binding.Target.Name
		if q.server.release.BindingClearsNomination {
			pod.Status.NominatedNodeName = ""
		}
		if len(binding.Annotations) > 0 {
			annotations := maps.Clone(binding.Annotations)
			for key, value := range pod.Annotations { // any order: each annotation is merged independently
				if _, set := annotations[key]; !set {
					annotations[key] = value
				}
			}
			pod.Annotations = annotations
		}
		pod.Labels = q.withNodeTopologyLabels(pod.Labels, pod.Spec.NodeName)
		pod.Status.Conditions = append(make([]corev1.PodCondition, 0, len(pod.Status.Conditions)+1), pod.Status.Conditions...)
		setPodCondition(pod, corev1.PodCondition{Type: corev1.PodScheduled, Status: corev1.ConditionTrue}, q.server.now())
		return updateAction{object: pod}, nil
	})
	if err != nil {
		return nil, err
	}
	return &api.Response{Status: 201}, nil
}

// setPodCondition mirrors podutil.UpdatePodCondition (pkg/api/v1/pod/util.go). The transition time changes only when
// the status does.
func setPodCondition(pod *corev1.Pod, c corev1.PodCondition, now metav1.Time) {
	c.LastTransitionTime = now
	for i := range pod.Status.Conditions {
		if old := &pod.Status.Conditions[i]; old.Type == c.Type {
			if old.Status == c.Status {
				c.LastTransitionTime = old.LastTransitionTime
			}
			*old = c
			return
		}
	}
	pod.Status.Conditions = append(pod.Status.Conditions, c)
}

// scaleOf returns the Scale of a workload (pkg/registry/apps/*/storage/storage.go ScaleREST).
func (q *request) scaleOf(obj api.Object) (*autoscalingv1.Scale, error) {
	scale := &autoscalingv1.Scale{
		APIVersion: "autoscaling/v1", Kind: "Scale",
		Name: obj.GetName(), Namespace: obj.GetNamespace(), UID: obj.GetUID(),
		ResourceVersion: obj.GetResourceVersion(), CreationTimestamp: obj.GetCreationTimestamp(),
	}
	if u, custom := obj.(*unstructured.Unstructured); custom {
		return scale, q.fillCustomResourceScale(u, scale)
	}
	wanted, is, selector := workloadScaleFields(obj)
	if wanted == nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("%T has no scale", obj))
	}
	if *wanted != nil {
		scale.Spec.Replicas = **wanted
	}
	scale.Status.Replicas = is
	if selector != nil {
		s, err := metav1.LabelSelectorAsSelector(selector)
		if err != nil {
			return nil, apierrors.NewInternalError(err)
		}
		scale.Status.Selector = s.String()
	}
	return scale, nil
}

// fillCustomResourceScale fills in the Scale of a custom resource (apiextensions-apiserver pkg/registry/customresource/etcd.go). A
// missing replicas field is an error for reads but not for writes.
func (q *request) fillCustomResourceScale(u *unstructured.Unstructured, scale *autoscalingv1.Scale) error {
	paths := q.Resource.Version.Subresources.Scale
	wanted, found, err := unstructured.NestedInt64(u.Object, paths.SpecReplicasPath.Fields()...)
	if err != nil {
		return asStatus(err)
	}
	if !found && !q.isMutating {
		return apierrors.NewInternalError(fmt.Errorf("the spec replicas field %q does not exist", paths.SpecReplicasPath))
	}
	// 0 until the status has been written
	is, _, _ := unstructured.NestedInt64(u.Object, paths.StatusReplicasPath.Fields()...)
	scale.Spec.Replicas, scale.Status.Replicas = int32(wanted), int32(is)
	// the label selector path is optional
	scale.Status.Selector, _, _ = unstructured.NestedString(u.Object, paths.LabelSelectorPath.Fields()...)
	return nil
}

func workloadScaleFields(obj api.Object) (wanted **int32, is int32, selector *metav1.LabelSelector) {
	switch o := obj.(type) {
	case *appsv1.Deployment:
		return &o.Spec.Replicas, o.Status.Replicas, o.Spec.Selector
	case *appsv1.ReplicaSet:
		return &o.Spec.Replicas, o.Status.Replicas, o.Spec.Selector
	case *appsv1.StatefulSet:
		return &o.Spec.Replicas, o.Status.Replicas, o.Spec.Selector
	case *corev1.ReplicationController:
		return &o.Spec.Replicas, o.Status.Replicas, metav1.SetAsLabelSelector(o.Spec.Selector)
	}
	return nil, 0, nil
}

// updateScale sets a workload's replica count through the scale subresource.
func (q *request) updateScale(p *sim.Proc) (*api.Response, error) {
	if _, ok := q.Object.(*autoscalingv1.Scale); !ok && q.Verb == api.Update {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("expected input object type to be Scale, but %T", q.Object))
	}
	var o *fieldOwnership
	stored, err := q.guaranteedUpdate(p, "Updated", func(existing api.Object) (updateAction, error) {
		scale, err := q.scaleOf(existing)
		if err != nil {
			return updateAction{}, err
		}
		o = q.trackFieldOwnership(existing)
		wanted, err := q.desiredObjectWithManagedFields(o, existing, scale)
		if err != nil {
			return updateAction{}, err
		}
		if v := wanted.GetResourceVersion(); v != "" && v != existing.GetResourceVersion() {
			return updateAction{}, q.conflictError(optimisticLockMessage)
		}
		if uid := wanted.GetUID(); q.Verb == api.Update && uid != "" && uid != existing.GetUID() {
			return updateAction{}, q.conflictError(uidMismatchMessage(uid, existing.GetUID()))
		}
		next := existing.DeepCopyObject().(api.Object)
		replicas := wanted.(*autoscalingv1.Scale).Spec.Replicas
		if replicas < 0 {
			return updateAction{}, api.NewInvalidError(api.ScaleSubresource(), q.Name,
				validation.ValidateNonnegativeField(int64(replicas), field.NewPath("spec", "replicas")))
		}
		if u, custom := next.(*unstructured.Unstructured); !custom {
			place, _, _ := workloadScaleFields(next)
			*place = &replicas
		} else if err := unstructured.SetNestedField(u.Object, int64(replicas), q.Resource.ReplicasPath()...); err != nil {
			return updateAction{}, asStatus(err)
		}
		err = api.BeforeUpdate(q.Resource, next, existing, "")
		o.setManagedFields(next)
		return updateAction{object: next}, err
	})
	if err != nil {
		return nil, err
	}
	q.recordFieldOwnership(o, stored)
	answer, err := q.scaleOf(stored)
	return &api.Response{Object: answer, Status: 200}, err
}

package apiserver

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim"
	"ksim/sim/api"
)

// Models object deletion (apiserver pkg/registry/generic/registry/store.go Delete, pkg/registry/rest/delete.go, v0.36;
// for pods pkg/registry/core/pod/strategy.go, v1.36): grace periods, finalizers and propagation policies. Dependents
// are deleted separately by the garbage collector. As in a real cluster, a graceful deletion with a zero grace period
// takes two writes: one sets the deletionTimestamp and one removes the object.

// apiTimestampPrecision is the precision of API timestamps.
const apiTimestampPrecision = time.Second

func missingResourceVersionError() field.ErrorList {
	return field.ErrorList{field.Invalid(field.NewPath("metadata", "resourceVersion"), 0,
		"must be specified for an update")}
}

func (q *request) deleteObject(p *sim.Proc) (*api.Response, error) {
	if err := q.admitDelete(); err != nil {
		return nil, err
	}
	if err := q.restrictNodeRemoval(p); err != nil {
		return nil, err
	}
	if q.Resource == api.Namespaces {
		return q.deleteNamespace(p)
	}
	obj, err := q.deleteOrMarkTerminating(p)
	if err != nil {
		return nil, err
	}
	q.afterDelete(obj)
	q.noteChangeToDefaultRole()
	return &api.Response{Object: obj, Status: 200}, nil
}

// deleteOrMarkTerminating marks the object for deletion, or deletes it if no grace period or finalizer holds it.
func (q *request) deleteOrMarkTerminating(p *sim.Proc) (api.Object, error) {
	marked := false // this request marked the object with a zero grace period, so a second write must remove it
	obj, err := q.guaranteedUpdate(p, "MarkedForDeletion", func(existing api.Object) (updateAction, error) {
		if err := q.checkPreconditions(existing); err != nil {
			return updateAction{}, err
		}
		c, zero, err := q.planDeletion(existing)
		marked = zero
		return c, err
	})
	if err != nil || !marked || q.DryRun {
		return obj, err
	}
	version := obj.GetResourceVersion()
	final, err := q.guaranteedUpdate(p, "Deleted", func(existing api.Object) (updateAction, error) {
		if q.Preconditions != nil && q.Preconditions.ResourceVersion != nil && existing.GetResourceVersion() != version {
			return updateAction{}, q.conflictError(optimisticLockMessage)
		}
		return updateAction{object: existing, remove: true}, nil
	})
	if apierrors.IsNotFound(err) { // another client deleted the object first, which counts as success
		return obj, nil
	}
	return final, err
}

// planDeletion returns the change that a delete request makes to an object. removeNext is true if the object is marked
// with a zero grace period and must be removed by a second write.
func (q *request) planDeletion(existing api.Object) (c updateAction, removeNext bool, err error) {
	if existing.GetDeletionTimestamp() != nil {
		return q.planDeletionOfTerminating(existing)
	}
	finalizers, changed := q.finalizersFor(existing)
	hasFinalizers := len(finalizers) > 0
	pod, graceful := existing.(*corev1.Pod)
	if !graceful && !hasFinalizers {
		return updateAction{remove: true}, false, nil
	}
	next := api.ShallowCopy(existing)
	if changed {
		next.SetFinalizers(finalizers)
	}
	var grace int64
	if graceful && !q.server.kernel.Broken("grace period") {
		grace = podGracePeriod(pod, q.GracePeriodSeconds)
	}
	markDeleted(next, q.server.now(), grace)
	return updateAction{object: next}, graceful && grace == 0 && !hasFinalizers, nil
}

// planDeletionOfTerminating handles a delete of an object that is already terminating. The request can shorten the grace period, but not
// extend it. Its propagation policy replaces the earlier one, unless a grace period is running and the request does not shorten it.
func (q *request) planDeletionOfTerminating(existing api.Object) (c updateAction, removeNext bool, err error) {
	finalizers, changed := q.finalizersFor(existing)
	hasFinalizers := len(finalizers) > 0
	next := api.ShallowCopy(existing)
	if changed {
		next.SetFinalizers(finalizers)
	}
	old := existing.GetDeletionGracePeriodSeconds()
	_, graceful := existing.(*corev1.Pod)
	switch {
	case !graceful || old == nil || *old == 0:
		if changed && hasFinalizers {
			return updateAction{object: next}, false, nil
		}
		return updateAction{keepExisting: hasFinalizers, remove: !hasFinalizers}, false, nil
	case q.GracePeriodSeconds == nil || *q.GracePeriodSeconds >= *old:
		return updateAction{keepExisting: true}, false, nil
	}
	grace := *q.GracePeriodSeconds
	if grace < 0 {
		grace = min(1, *old) // a negative grace period counts as one second
	}
	at := metav1.NewTime(existing.GetDeletionTimestamp().Add(time.Duration(grace-*old) * time.Second))
	// the shorter grace period has already expired; do not set a deletionTimestamp in the past
	if at.Time.Before(q.server.process.Machine().Clock().Now()) {
		at, grace = q.server.now(), min(grace, 1)
	}
	next.SetDeletionTimestamp(&at)
	next.SetDeletionGracePeriodSeconds(&grace)
	return updateAction{object: next}, grace == 0 && !hasFinalizers, nil
}

// podGracePeriod returns the effective grace period in seconds: the requested one, or else the pod's own. It is 0 for
// an unscheduled or terminal pod, which no kubelet needs to stop.
func podGracePeriod(pod *corev1.Pod, wanted *int64) int64 {
	var grace int64
	switch {
	case wanted != nil:
		grace = *wanted
	case pod.Spec.TerminationGracePeriodSeconds != nil:
		grace = *pod.Spec.TerminationGracePeriodSeconds
	}
	if pod.Spec.NodeName == "" || pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded {
		grace = 0
	}
	if grace < 0 {
		grace = 1
	}
	return grace
}

func markDeleted(obj api.Object, now metav1.Time, grace int64) {
	at := metav1.NewTime(now.Add(time.Duration(grace) * time.Second))
	obj.SetDeletionTimestamp(&at)
	obj.SetDeletionGracePeriodSeconds(&grace)
	if obj.GetGeneration() > 0 {
		obj.SetGeneration(obj.GetGeneration() + 1)
	}
}

// finalizersFor returns the object's finalizers after applying the request's propagation policy, and whether they
// changed (store.go deletionFinalizersForGarbageCollection).
func (q *request) finalizersFor(obj api.Object) (finalizers []string, changed bool) {
	old := obj.GetFinalizers()
	if !q.server.options.enableGC || q.Resource == api.Events {
		return old, false
	}
	orphan := slices.Contains(old, metav1.FinalizerOrphanDependents)
	foreground := slices.Contains(old, metav1.FinalizerDeleteDependents)
	if q.PropagationPolicy != nil {
		orphan = *q.PropagationPolicy == metav1.DeletePropagationOrphan
		foreground = *q.PropagationPolicy == metav1.DeletePropagationForeground
	} else if !foreground && orphansDependentsByDefault(q.Resource) {
		orphan = true
	}
	for _, f := range old {
		if f != metav1.FinalizerOrphanDependents && f != metav1.FinalizerDeleteDependents {
			finalizers = append(finalizers, f)
		}
	}
	if orphan {
		finalizers = append(finalizers, metav1.FinalizerOrphanDependents)
	}
	if foreground {
		finalizers = append(finalizers, metav1.FinalizerDeleteDependents)
	}
	return finalizers, !slices.Equal(finalizers, old)
}

// orphansDependentsByDefault reports whether a deletion without a propagation policy leaves the dependents behind
// (DefaultGarbageCollectionPolicy in pkg/registry/batch/job and pkg/registry/core/replicationcontroller, v1.36).
func orphansDependentsByDefault(r *api.Resource) bool {
	return r == api.Jobs || r == api.ReplicationControllers
}

// deleteCollection lists the matching objects and deletes them one at a time. With a limit, it deletes only that page.
func (q *request) deleteCollection(p *sim.Proc) (*api.Response, error) {
	list := *q
	list.Request = &api.Request{Verb: api.List, Resource: q.Resource, Namespace: q.Namespace,
		LabelSelector: q.LabelSelector, FieldSelector: q.FieldSelector, Limit: q.Limit, Continue: q.Continue,
		ResourceVersion: q.ResourceVersion, ResourceVersionMatch: q.ResourceVersionMatch, User: q.User, UserAgent: q.UserAgent}
	found, err := list.list(p)
	if err != nil {
		return nil, err
	}
	for _, item := range found.Items {
		one := *q
		r := *q.Request
		one.Request = &r
		one.isPartOfCollection = true
		r.Verb = api.Delete
		r.Namespace = item.GetNamespace()
		r.Name = item.GetName()
		err := one.callWebhooks(p)
		if err == nil {
			_, err = one.deleteObject(p)
		}
		if err != nil && !apierrors.IsNotFound(err) {
			q.failureCause = one.failureCause
			return nil, err
		}
	}
	return found, nil
}

// deleteNamespace marks a Namespace as Terminating. The namespace controller then empties and finalizes it
// (pkg/registry/core/namespace/storage/storage.go Delete).
func (q *request) deleteNamespace(p *sim.Proc) (*api.Response, error) {
	obj, err := q.guaranteedUpdate(p, "MarkedForDeletion", func(existing api.Object) (updateAction, error) {
		if err := q.checkPreconditions(existing); err != nil {
			return updateAction{}, err
		}
		ns := existing.(*corev1.Namespace)
		finalizers, changed := q.finalizersFor(existing)
		if ns.DeletionTimestamp != nil {
			if len(ns.Spec.Finalizers) == 0 && len(finalizers) == 0 {
				return updateAction{remove: true}, nil
			}
			return updateAction{keepExisting: true}, nil
		}
		next := ns.DeepCopy()
		now := q.server.now()
		next.DeletionTimestamp = &now
		next.Status.Phase = corev1.NamespaceTerminating
		if changed {
			next.Finalizers = finalizers
		}
		return updateAction{object: next}, nil
	})
	if err != nil {
		return nil, err
	}
	return &api.Response{Object: obj, Status: 200}, nil
}

// finalizeNamespace updates a Namespace's spec.finalizers, and deletes a terminating Namespace once none remain.
func (q *request) finalizeNamespace(p *sim.Proc) (*api.Response, error) {
	body, ok := q.Object.(*corev1.Namespace)
	if !ok || q.Resource != api.Namespaces {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("not a Namespace object: %T", q.Object))
	}
	obj, err := q.guaranteedUpdate(p, "Updated", func(existing api.Object) (updateAction, error) {
		if v := body.ResourceVersion; v != "" && v != existing.GetResourceVersion() {
			return updateAction{}, q.conflictError(optimisticLockMessage)
		}
		next := existing.(*corev1.Namespace).DeepCopy()
		next.Spec.Finalizers = body.Spec.Finalizers
		if errs := api.ValidateUpdate(next, existing, "finalize"); len(errs) > 0 {
			return updateAction{}, api.NewInvalidError(q.Resource, q.Name, errs)
		}
		return updateAction{object: next, remove: shouldDeleteDuringUpdate(existing, next)}, nil
	})
	if err != nil {
		return nil, err
	}
	return &api.Response{Object: obj, Status: 200}, nil
}

func asNamespace(obj api.Object) (*corev1.Namespace, bool) {
	ns, ok := obj.(*corev1.Namespace)
	return ns, ok
}

package apiserver

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/route"
)

// Models the eviction subresource (pkg/registry/core/pod/storage/eviction.go, v1.36): a pod deletion that a
// PodDisruptionBudget can reject.

const (
	// maxEvictionAttempts and evictionRetryDelay mirror upstream's EvictionsRetry backoff.
	maxEvictionAttempts = 20
	evictionRetryDelay  = 500 * time.Millisecond
	// maxDisruptedPods is the maximum number of evictions that the disruption controller has not yet confirmed
	// (upstream's MaxDisruptedPodSize).
	maxDisruptedPods       = 2000
	evictionRefusedMessage = "Cannot evict pod as it would violate the pod's disruption budget."
	// evictionRetryAfterSeconds is the Retry-After value of transient eviction errors.
	evictionRetryAfterSeconds = 10
)

func (q *request) evict(p *sim.Proc) (*api.Response, error) {
	eviction, ok := q.Object.(*policyv1.Eviction)
	if !ok {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("not a Eviction object: %T", q.Object))
	}
	if eviction.Name != q.Name {
		return nil, apierrors.NewBadRequest("name in URL does not match name in Eviction object")
	}
	if err := q.restrictNodeRemoval(p); err != nil {
		return nil, err
	}
	options := metav1.DeleteOptions{}
	if eviction.DeleteOptions != nil {
		options = *eviction.DeleteOptions
	}
	if err := route.InvalidOptions("DeleteOptions", metavalidation.ValidateDeleteOptions(&options)); err != nil {
		return nil, err
	}
	q.DryRun = q.DryRun || len(options.DryRun) > 0 // kubectl drain sets dry run in the body (upstream's propagateDryRun)
	e := &evictionRequest{request: q, options: options}
	if err := e.run(p); err != nil {
		return nil, err
	}
	return &api.Response{Status: 201}, nil
}

// evictionRequest is the state of one eviction in progress.
type evictionRequest struct {
	*request
	options metav1.DeleteOptions
	pod     *corev1.Pod
}

func (e *evictionRequest) run(p *sim.Proc) error {
	for try := 0; ; try++ {
		if err := e.readPod(p); err != nil {
			return err
		}
		if !e.canIgnorePDB() {
			break
		}
		terminal := e.pod.Status.Phase != corev1.PodPending || e.pod.DeletionTimestamp != nil
		err := e.delete(p, !terminal)
		if !apierrors.IsConflict(err) || e.options.Preconditions != nil && e.options.Preconditions.ResourceVersion != nil ||
			try == maxEvictionAttempts-1 {
			return err
		}
		p.Sleep(evictionRetryDelay)
	}
	pdb, err := e.findPDB(p)
	if err != nil {
		return err
	}
	guarded := false // if set, the delete requires that the pod is unchanged since it was read
	if pdb != nil {
		guarded = e.canEvictUnhealthy(pdb)
		if !guarded {
			if err := e.decrementAllowedDisruptions(p, pdb); err != nil {
				return err
			}
		}
	}
	err = e.delete(p, guarded)
	if guarded && apierrors.IsConflict(err) {
		return pdbNotSyncedError(pdb.Name)
	}
	return err
}

func (e *evictionRequest) readPod(p *sim.Proc) error {
	r := *e.Request
	r.Verb = api.Get
	r.Subresource = ""
	r.ResourceVersion = ""
	get := *e.request
	get.Request = &r
	obj, err := get.getObject(p)
	if err != nil {
		return err
	}
	e.pod = obj.(*corev1.Pod)
	return nil
}

// canIgnorePDB reports whether evicting the pod cannot reduce availability, so that its PDB need not be checked.
func (e *evictionRequest) canIgnorePDB() bool {
	release := e.server.release
	switch e.pod.Status.Phase {
	case corev1.PodSucceeded, corev1.PodFailed:
		return release.EvictionIgnoresTerminal
	case corev1.PodPending:
		return release.EvictionIgnoresPending
	}
	return release.EvictionIgnoresPending && e.pod.DeletionTimestamp != nil
}

// findPDB returns the PDB that selects the pod, or nil if there is none. It returns an error if several do.
func (e *evictionRequest) findPDB(p *sim.Proc) (*policyv1.PodDisruptionBudget, error) {
	list := e.server.newRequest(&api.Request{Verb: api.List, Resource: api.PodDisruptionBudgets, Namespace: e.Namespace,
		User: loopbackUser, UserAgent: e.UserAgent})
	list.deadline = e.deadline
	list.traceCause = e.traceCause
	list.isMutating = true
	found, err := list.list(p)
	if err != nil {
		return nil, err
	}
	var budget *policyv1.PodDisruptionBudget
	for _, item := range found.Items {
		pdb := item.(*policyv1.PodDisruptionBudget)
		if !api.SelectorMatches(pdb.Spec.Selector, e.pod.Labels) ||
			api.IsEmptySelector(pdb.Spec.Selector) && !e.server.release.EvictionHonorsEmptySelector ||
			e.server.kernel.Broken("disruption budget") {
			continue
		}
		if budget != nil {
			return nil, &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: 500,
				Message: "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support."}}
		}
		budget = pdb
	}
	return budget, nil
}

// canEvictUnhealthy reports whether the pod is unready and can be evicted without using up a disruption.
func (e *evictionRequest) canEvictUnhealthy(pdb *policyv1.PodDisruptionBudget) bool {
	for i := range e.pod.Status.Conditions {
		if c := &e.pod.Status.Conditions[i]; c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
			return false
		}
	}
	if !e.server.release.EvictionIgnoresUnready {
		return false
	}
	policy := pdb.Spec.UnhealthyPodEvictionPolicy
	if policy != nil && *policy == policyv1.AlwaysAllow && e.server.release.UnhealthyPodEvictionPolicy {
		return true
	}
	return pdb.Status.CurrentHealthy >= pdb.Status.DesiredHealthy && pdb.Status.DesiredHealthy > 0
}

// decrementAllowedDisruptions consumes one of the PDB's allowed disruptions, or returns an error if none is available.
func (e *evictionRequest) decrementAllowedDisruptions(p *sim.Proc, pdb *policyv1.PodDisruptionBudget) error {
	q := e.server.newRequest(&api.Request{Verb: api.Update, Resource: api.PodDisruptionBudgets, Subresource: "status",
		Namespace: pdb.Namespace, Name: pdb.Name, User: loopbackUser})
	q.deadline, q.traceCause = e.deadline, e.traceCause
	// This guaranteed update replaces upstream's conflict retry loop, which rereads the PDB each time.
	_, err := q.guaranteedUpdate(p, "Updated", func(existing api.Object) (updateAction, error) {
		old := existing.(*policyv1.PodDisruptionBudget)
		if err := e.checkPDB(old); err != nil {
			return updateAction{}, err
		}
		next := old.DeepCopy()
		next.Status.DisruptionsAllowed--
		if next.Status.DisruptionsAllowed == 0 {
			e.server.updateDisruptionAllowed(next)
		}
		if next.Status.DisruptedPods == nil {
			next.Status.DisruptedPods = map[string]metav1.Time{}
		}
		next.Status.DisruptedPods[e.Name] = e.server.now()
		return updateAction{object: next, keepExisting: e.DryRun}, nil
	})
	if apierrors.IsTooManyRequests(err) {
		e.emitRefusal(pdb)
	}
	return err
}

// emitRefusal records a refused eviction in the trace. Clients retry repeatedly, so only a pod's first refusal has LevelSignificant.
func (e *evictionRequest) emitRefusal(pdb *policyv1.PodDisruptionBudget) {
	event := sim.Event{Level: sim.LevelSignificant, Reason: "EvictionRefused", Machine: e.Machine, Component: e.requesterComponentName(),
		Object: api.TraceObjectName(e.pod), Related: api.TraceObjectName(pdb), Cause: e.traceCause,
		Count: int64(pdb.Status.CurrentHealthy), Total: int64(pdb.Status.DesiredHealthy)}
	reported := e.server.sharedState.refusedEvictions
	if reported[e.pod.UID] != 0 {
		event.Level, event.Since = sim.LevelDetail, reported[e.pod.UID]
	}
	id := e.server.scope.Emit(event)
	if reported[e.pod.UID] == 0 {
		reported[e.pod.UID] = id
	}
}

// checkPDB returns the error for a PDB that currently allows no disruption, or nil.
func (e *evictionRequest) checkPDB(pdb *policyv1.PodDisruptionBudget) error {
	group := schema.GroupResource{Group: "policy", Resource: "poddisruptionbudget"}
	status := &pdb.Status
	switch {
	case status.ObservedGeneration < pdb.Generation:
		return pdbNotSyncedError(pdb.Name)
	case status.DisruptionsAllowed < 0:
		return apierrors.NewForbidden(group, pdb.Name, fmt.Errorf("pdb disruptions allowed is negative"))
	case len(status.DisruptedPods) > maxDisruptedPods:
		return apierrors.NewForbidden(group, pdb.Name,
			fmt.Errorf("DisruptedPods map too big - too many evictions not confirmed by PDB controller"))
	case status.DisruptionsAllowed > 0:
		return nil
	}
	why := fmt.Sprintf("The disruption budget %s does not allow evicting pods currently", pdb.Name)
	c := meta.FindStatusCondition(status.Conditions, policyv1.DisruptionAllowedCondition)
	hasMessage := e.server.release.EvictionReportsCondition && c != nil && c.Status == metav1.ConditionFalse && c.Message != ""
	switch {
	case hasMessage && c.Reason == policyv1.SyncFailedReason:
		why += " because it failed sync: " + c.Message
	case status.CurrentHealthy <= status.DesiredHealthy, !e.server.release.EvictionReportsCondition:
		why = fmt.Sprintf("The disruption budget %s needs %d healthy pods and has %d currently", pdb.Name,
			status.DesiredHealthy, status.CurrentHealthy)
	case hasMessage:
		why += fmt.Sprintf(" (%s): %s", c.Reason, c.Message)
	}
	err := apierrors.NewTooManyRequests(evictionRefusedMessage, 0)
	err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: why}}
	return err
}

// pdbNotSyncedError returns the transient 429 error used when the disruption controller has not yet processed the PDB or
// the pod has changed.
func pdbNotSyncedError(budget string) error {
	err := apierrors.NewTooManyRequests(evictionRefusedMessage, evictionRetryAfterSeconds)
	err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause,
		Message: fmt.Sprintf("The disruption budget %s is still being processed by the server.", budget)}}
	return err
}

// updateDisruptionAllowed sets the DisruptionAllowed condition of an exhausted PDB, like
// UpdateDisruptionAllowedCondition in component-helpers apps/poddisruptionbudget/helpers.go.
func (s *Server) updateDisruptionAllowed(pdb *policyv1.PodDisruptionBudget) {
	c := metav1.Condition{Type: policyv1.DisruptionAllowedCondition, Status: metav1.ConditionFalse,
		Reason: policyv1.InsufficientPodsReason, ObservedGeneration: pdb.Status.ObservedGeneration,
		LastTransitionTime: s.now()}
	for i := range pdb.Status.Conditions {
		if old := &pdb.Status.Conditions[i]; old.Type == c.Type {
			if old.Status == c.Status {
				c.LastTransitionTime = old.LastTransitionTime
			}
			*old = c
			return
		}
	}
	pdb.Status.Conditions = append(pdb.Status.Conditions, c)
}

// delete sets the pod's DisruptionTarget condition and deletes it. If guarded is set, it fails if the pod has changed
// since it was read.
func (e *evictionRequest) delete(p *sim.Proc, guarded bool) error {
	del := *e.request
	r := *e.Request
	del.Request = &r
	r.Verb = api.Delete
	route.SetDeleteOptions(&r, &e.options)
	if guarded && (r.Preconditions == nil || r.Preconditions.ResourceVersion == nil) {
		pre := metav1.Preconditions{ResourceVersion: &e.pod.ResourceVersion}
		if r.Preconditions != nil {
			pre.UID = r.Preconditions.UID
		}
		r.Preconditions = &pre
	}
	if e.server.release.SetsDisruptionTargetCondition && !e.DryRun {
		marked, err := del.guaranteedUpdate(p, "Updated", func(existing api.Object) (updateAction, error) {
			if err := del.checkPreconditions(existing); err != nil {
				return updateAction{}, err
			}
			pod := existing.(*corev1.Pod).DeepCopy()
			setPodCondition(pod, corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue,
				Reason: "EvictionByEvictionAPI", Message: "Eviction API: evicting"}, e.server.now())
			return updateAction{object: pod}, nil
		})
		if err != nil {
			return err
		}
		if r.Preconditions != nil && r.Preconditions.ResourceVersion != nil {
			version := marked.GetResourceVersion()
			r.Preconditions = &metav1.Preconditions{UID: r.Preconditions.UID, ResourceVersion: &version}
		}
	}
	_, err := del.deleteOrMarkTerminating(p)
	return err
}

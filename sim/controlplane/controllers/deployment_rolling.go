package controllers

import (
	"fmt"
	"math"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the rollout strategies and progress tracking of Deployments (pkg/controller/deployment rolling.go, recreate.go
// and progress.go, v1.36).

// Reasons of Deployment conditions (util/deployment_util.go).
const (
	reasonProgressDeadlineExceeded = "ProgressDeadlineExceeded"
	reasonPaused                   = "DeploymentPaused"
	reasonResumed                  = "DeploymentResumed"
	reasonAvailable                = "NewReplicaSetAvailable"
)

// rolloutRolling replaces old pods with new ones within the limits of maxSurge and maxUnavailable.
func (r *rollout) rolloutRolling(p *sim.Proc) error {
	if err := r.splitReplicaSets(p, true); err != nil {
		return err
	}
	changed, err := r.reconcileNewReplicaSet(p)
	if err != nil {
		return err
	}
	if !changed {
		if changed, err = r.reconcileOldReplicaSets(p); err != nil {
			return err
		}
	}
	if !changed && r.isComplete(&r.deployment.Status) {
		if err := r.cleanup(p); err != nil {
			return err
		}
	}
	return r.syncRolloutStatus(p)
}

func (r *rollout) reconcileNewReplicaSet(p *sim.Proc) (bool, error) {
	size := *r.newReplicaSet.Spec.Replicas
	switch {
	case size == r.replicas():
		return false, nil
	case size > r.replicas():
		return r.scaleReplicaSet(p, r.newReplicaSet, r.replicas(), false)
	}
	return r.scaleReplicaSet(p, r.newReplicaSet, r.newReplicaSetTargetSize(r.oldReplicaSets, size), false)
}

// reconcileOldReplicaSets scales down the old ReplicaSets. Unhealthy replicas are removed first, because that does not reduce
// availability.
func (r *rollout) reconcileOldReplicaSets(p *sim.Proc) (bool, error) {
	old := activeReplicaSets(r.oldReplicaSets)
	if len(old) == 0 {
		return false, nil
	}
	_, maxUnavailable := r.resolveFenceposts()
	minAvailable := r.replicas() - maxUnavailable
	newUnavailable := *r.newReplicaSet.Spec.Replicas - r.newReplicaSet.Status.AvailableReplicas
	budget := sumSpecReplicas(r.allReplicaSets()) - minAvailable - newUnavailable
	if budget <= 0 {
		return false, nil
	}
	cleaned := int32(0)
	for _, rs := range old {
		n := min(budget-cleaned, *rs.Spec.Replicas-rs.Status.AvailableReplicas)
		switch {
		case budget <= cleaned || n == 0:
			continue
		case n < 0: // the status still counts pods that are being deleted; wait until it is up to date
			return false, nil
		}
		if _, err := r.scaleReplicaSet(p, rs, *rs.Spec.Replicas-n, false); err != nil {
			return false, nil // as upstream, leave the retry to the next sync
		}
		cleaned += n
	}
	down := int32(0)
	spare := availableReplicas(r.allReplicaSets()) - minAvailable
	for _, rs := range activeReplicaSets(r.oldReplicaSets) {
		if down >= spare {
			break
		}
		n := min(*rs.Spec.Replicas, spare-down)
		if _, err := r.scaleReplicaSet(p, rs, *rs.Spec.Replicas-n, false); err != nil {
			return false, nil // as upstream, leave the retry to the next sync
		}
		down += n
	}
	return cleaned+down > 0, nil
}

// rolloutRecreate terminates all old pods before it creates new ones.
func (r *rollout) rolloutRecreate(p *sim.Proc) error {
	if err := r.splitReplicaSets(p, false); err != nil {
		return err
	}
	scaledDown := false
	for _, rs := range activeReplicaSets(r.oldReplicaSets) {
		done, err := r.scaleReplicaSet(p, rs, 0, false)
		if err != nil {
			return err
		}
		scaledDown = scaledDown || done
	}
	if scaledDown || r.oldPodsRunning() {
		return r.syncRolloutStatus(p)
	}
	if r.newReplicaSet == nil {
		if err := r.splitReplicaSets(p, true); err != nil {
			return err
		}
	}
	if _, err := r.scaleReplicaSet(p, r.newReplicaSet, r.replicas(), false); err != nil {
		return err
	}
	if r.isComplete(&r.deployment.Status) {
		if err := r.cleanup(p); err != nil {
			return err
		}
	}
	return r.syncRolloutStatus(p)
}

// oldPodsRunning reports whether any pod of an old ReplicaSet may still be running, including pods that are stuck on a
// dead node.
func (r *rollout) oldPodsRunning() bool {
	for _, rs := range r.oldReplicaSets {
		if rs.Status.Replicas > 0 {
			return true
		}
		for _, pod := range r.podsByOwner.Get(string(rs.UID)) {
			if !isPodTerminal(pod) {
				return true
			}
		}
	}
	return false
}

func (r *rollout) isComplete(status *appsv1.DeploymentStatus) bool {
	n := r.replicas()
	return status.UpdatedReplicas == n && status.Replicas == n && status.AvailableReplicas == n &&
		status.ObservedGeneration >= r.deployment.Generation
}

func (r *rollout) hasProgressDeadline() bool {
	return r.deployment.Spec.ProgressDeadlineSeconds != nil && *r.deployment.Spec.ProgressDeadlineSeconds != math.MaxInt32
}

func deploymentCondition(status *appsv1.DeploymentStatus,
	kind appsv1.DeploymentConditionType) *appsv1.DeploymentCondition {
	for i := range status.Conditions {
		if status.Conditions[i].Type == kind {
			return &status.Conditions[i]
		}
	}
	return nil
}

func removeCondition(status *appsv1.DeploymentStatus, kind appsv1.DeploymentConditionType) {
	status.Conditions = slices.DeleteFunc(slices.Clone(status.Conditions),
		func(c appsv1.DeploymentCondition) bool { return c.Type == kind })
}

// setCondition sets a Deployment condition, unless one with the same status and reason already exists.
func (r *rollout) setCondition(status *appsv1.DeploymentStatus, kind appsv1.DeploymentConditionType,
	value corev1.ConditionStatus, reason, message string) {
	c := appsv1.DeploymentCondition{Type: kind, Status: value, Reason: reason, Message: message, LastUpdateTime: r.now(),
		LastTransitionTime: r.now()}
	if old := deploymentCondition(status, kind); old != nil {
		if old.Status == value && old.Reason == reason {
			return
		}
		if old.Status == value {
			c.LastTransitionTime = old.LastTransitionTime
		}
	}
	removeCondition(status, kind)
	status.Conditions = append(status.Conditions, c)
}

// calculateStatus computes the Deployment's status from its ReplicaSets.
func (r *rollout) calculateStatus() *appsv1.DeploymentStatus {
	all := r.allReplicaSets()
	status := &appsv1.DeploymentStatus{ObservedGeneration: r.deployment.Generation, AvailableReplicas: availableReplicas(all),
		CollisionCount: r.deployment.Status.CollisionCount, Conditions: slices.Clone(r.deployment.Status.Conditions)}
	status.UnavailableReplicas = max(sumSpecReplicas(all)-status.AvailableReplicas, 0)
	terminating, known := int32(0), true
	for _, rs := range all {
		status.Replicas += rs.Status.Replicas
		status.ReadyReplicas += rs.Status.ReadyReplicas
		if rs.Status.TerminatingReplicas == nil {
			known = false
		} else {
			terminating += *rs.Status.TerminatingReplicas
		}
	}
	if r.newReplicaSet != nil {
		status.UpdatedReplicas = r.newReplicaSet.Status.Replicas
	}
	if r.release.TerminatingReplicas && known {
		status.TerminatingReplicas = &terminating
	}
	if _, maxUnavailable := r.resolveFenceposts(); status.AvailableReplicas >= r.replicas()-maxUnavailable {
		r.setCondition(status, appsv1.DeploymentAvailable, corev1.ConditionTrue, "MinimumReplicasAvailable",
			"Deployment has minimum availability.")
	} else {
		r.setCondition(status, appsv1.DeploymentAvailable, corev1.ConditionFalse, "MinimumReplicasUnavailable",
			"Deployment does not have minimum availability.")
	}
	return status
}

// syncRolloutStatus updates the Deployment's status with the rollout's progress. If nothing changed, it requeues the
// Deployment for its progress deadline.
func (r *rollout) syncRolloutStatus(p *sim.Proc) error {
	status := r.calculateStatus()
	if !r.hasProgressDeadline() {
		removeCondition(status, appsv1.DeploymentProgressing)
	}
	c := deploymentCondition(&r.deployment.Status, appsv1.DeploymentProgressing)
	finished := status.Replicas == status.UpdatedReplicas && c != nil && c.Reason == reasonAvailable
	if r.hasProgressDeadline() && !finished {
		r.setProgress(status, c)
	}
	if f := r.replicaFailure(); f != nil {
		r.setCondition(status, appsv1.DeploymentReplicaFailure, f.Status, f.Reason, f.Message)
	} else {
		removeCondition(status, appsv1.DeploymentReplicaFailure)
	}
	if equalDeploymentStatus(&r.deployment.Status, status) {
		r.requeueStuck(status)
		return nil
	}
	timesOut := !hasExceededDeadline(&r.deployment.Status) && hasExceededDeadline(status)
	r.deployment.Status = *status
	err := r.saveStatus(p)
	if err == nil && timesOut { // Emit only a trace event, because Kubernetes records no Event when the progress deadline is exceeded.
		r.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: reasonProgressDeadlineExceeded,
			Object: api.TraceObjectName(r.deployment), Setting: "progressDeadlineSeconds", Wait: r.progressDeadline()})
	}
	return err
}

func hasExceededDeadline(status *appsv1.DeploymentStatus) bool {
	c := deploymentCondition(status, appsv1.DeploymentProgressing)
	return c != nil && c.Reason == reasonProgressDeadlineExceeded
}

// replicaFailure returns the first ReplicaFailure condition of the Deployment's ReplicaSets, checking the new one
// first, or nil if there is none.
func (r *rollout) replicaFailure() *appsv1.ReplicaSetCondition {
	all := r.allReplicaSets()
	if r.newReplicaSet != nil {
		all = append([]*appsv1.ReplicaSet{r.newReplicaSet}, r.oldReplicaSets...)
	}
	for _, rs := range all {
		for i := range rs.Status.Conditions {
			if c := &rs.Status.Conditions[i]; c.Type == appsv1.ReplicaSetReplicaFailure {
				return c
			}
		}
	}
	return nil
}

func equalDeploymentStatus(a, b *appsv1.DeploymentStatus) bool {
	return a.ObservedGeneration == b.ObservedGeneration && a.Replicas == b.Replicas &&
		a.UpdatedReplicas == b.UpdatedReplicas && a.ReadyReplicas == b.ReadyReplicas &&
		a.AvailableReplicas == b.AvailableReplicas && a.UnavailableReplicas == b.UnavailableReplicas &&
		ptr.Equal(a.TerminatingReplicas, b.TerminatingReplicas) &&
		ptr.Equal(a.CollisionCount, b.CollisionCount) && slices.Equal(a.Conditions, b.Conditions)
}

func (r *rollout) setProgress(status *appsv1.DeploymentStatus, current *appsv1.DeploymentCondition) {
	subject := fmt.Sprintf("Deployment %q", r.deployment.Name)
	if r.newReplicaSet != nil {
		subject = fmt.Sprintf("ReplicaSet %q", r.newReplicaSet.Name)
	}
	switch {
	case r.isComplete(status):
		r.setCondition(status, appsv1.DeploymentProgressing, corev1.ConditionTrue, reasonAvailable,
			subject+" has successfully progressed.")
	case r.isProgressing(status):
		c := appsv1.DeploymentCondition{Type: appsv1.DeploymentProgressing, Status: corev1.ConditionTrue,
			Reason:  "ReplicaSetUpdated",
			Message: subject + " is progressing.", LastUpdateTime: r.now(), LastTransitionTime: r.now()}
		if current != nil && current.Status == corev1.ConditionTrue {
			c.LastTransitionTime = current.LastTransitionTime
		}
		removeCondition(status, appsv1.DeploymentProgressing)
		status.Conditions = append(status.Conditions, c)
	case r.timedOut(status):
		r.setCondition(status, appsv1.DeploymentProgressing, corev1.ConditionFalse, reasonProgressDeadlineExceeded,
			subject+" has timed out progressing.")
	}
}

func (r *rollout) isProgressing(status *appsv1.DeploymentStatus) bool {
	before := &r.deployment.Status
	return status.UpdatedReplicas > before.UpdatedReplicas ||
		status.Replicas-status.UpdatedReplicas < before.Replicas-before.UpdatedReplicas ||
		status.ReadyReplicas > before.ReadyReplicas || status.AvailableReplicas > before.AvailableReplicas
}

func (r *rollout) timedOut(status *appsv1.DeploymentStatus) bool {
	c := deploymentCondition(status, appsv1.DeploymentProgressing)
	if c == nil || c.Reason == reasonAvailable {
		return false
	}
	return c.Reason == reasonProgressDeadlineExceeded || c.LastUpdateTime.Add(r.progressDeadline()).Before(r.process.Machine().Clock().Now())
}

func (r *rollout) progressDeadline() time.Duration {
	return time.Duration(*r.deployment.Spec.ProgressDeadlineSeconds) * time.Second
}

func (r *rollout) requeueStuck(status *appsv1.DeploymentStatus) {
	c := deploymentCondition(&r.deployment.Status, appsv1.DeploymentProgressing)
	if !r.hasProgressDeadline() || c == nil || r.isComplete(status) || c.Reason == reasonProgressDeadlineExceeded {
		return
	}
	left := c.LastUpdateTime.Add(r.progressDeadline()).Sub(r.process.Machine().Clock().Now())
	if left < time.Second {
		r.queue.AddRateLimited(api.KeyOf(r.deployment))
		return
	}
	r.requeueAfter(left + time.Second)
}

// writeStatus writes the Deployment's status if it has changed.
func (r *rollout) writeStatus(p *sim.Proc, status *appsv1.DeploymentStatus) error {
	if equalDeploymentStatus(&r.deployment.Status, status) {
		return nil
	}
	r.deployment.Status = *status
	return r.saveStatus(p)
}

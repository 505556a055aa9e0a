package controllers

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models the Deployment controller's management of ReplicaSets (pkg/controller/deployment/sync.go and
// util/deployment_util.go, v1.36): revisions, creating the new ReplicaSet, scaling and cleanup.

// Annotations that the Deployment controller sets (util/deployment_util.go).
const (
	revisionAnnotation        = "deployment.kubernetes.io/revision"
	revisionHistoryAnnotation = "deployment.kubernetes.io/revision-history"
	desiredReplicasAnnotation = "deployment.kubernetes.io/desired-replicas"
	maxReplicasAnnotation     = "deployment.kubernetes.io/max-replicas"
)

// annotationsToSkip lists the Deployment annotations that are not copied to its ReplicaSets, as in
// util/deployment_util.go.
var annotationsToSkip = [...]string{corev1.LastAppliedConfigAnnotation, revisionAnnotation, revisionHistoryAnnotation,
	desiredReplicasAnnotation, maxReplicasAnnotation, "deprecated.deployment.rollback.to"}

func intOrPercent(text string) intstr.IntOrString { return intstr.Parse(text) }

// resolveIntOrPercent resolves an integer or a percentage of total, rounding up or down. It returns 0 if value is nil or
// invalid.
func resolveIntOrPercent(value *intstr.IntOrString, total int32, roundUp bool) int32 {
	if value == nil {
		return 0
	}
	if value.Type == intstr.Int {
		return value.IntVal
	}
	percent, err := strconv.ParseInt(strings.TrimSuffix(value.StrVal, "%"), 10, 32)
	if err != nil {
		return 0
	}
	product := percent * int64(total)
	if roundUp {
		product += 99
	}
	return int32(product / 100)
}

func intAnnotation(rs *appsv1.ReplicaSet, key string) (int32, bool) {
	n, err := strconv.ParseInt(rs.Annotations[key], 10, 32)
	return int32(n), err == nil && n >= 0
}

func revisionOf(obj api.Object) int64 {
	n, err := strconv.ParseInt(obj.GetAnnotations()[revisionAnnotation], 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// splitReplicaSets splits the ReplicaSets into the new one and the old ones and updates the revision. If create is true, it
// creates a missing new ReplicaSet. Once the new ReplicaSet is up to date, further calls in the same sync do nothing.
func (r *rollout) splitReplicaSets(p *sim.Proc, create bool) error {
	if r.annotationsUpToDate {
		return nil
	}
	r.newReplicaSet, r.oldReplicaSets = nil, nil
	for _, rs := range r.ownedReplicaSets {
		if r.newReplicaSet == nil && r.hasTemplate(rs) {
			r.newReplicaSet = rs // choose the oldest; in rare cases several match
		} else {
			r.oldReplicaSets = append(r.oldReplicaSets, rs)
		}
	}
	revision := int64(0)
	for _, rs := range r.oldReplicaSets {
		revision = max(revision, revisionOf(rs))
	}
	revision++
	switch {
	case r.newReplicaSet != nil:
		return r.syncNewReplicaSetRevision(p, revision)
	case create:
		return r.createNewReplicaSet(p, revision)
	}
	return nil
}

// syncNewReplicaSetRevision updates the new ReplicaSet's annotations and the Deployment's revision.
func (r *rollout) syncNewReplicaSetRevision(p *sim.Proc, revision int64) error {
	rs := r.scratchCopyOf(r.newReplicaSet)
	changed := r.annotateReplicaSet(rs, revision, true)
	if changed || rs.Spec.MinReadySeconds != r.deployment.Spec.MinReadySeconds {
		rs = copyWithMutableAnnotations(rs)
		rs.Spec.MinReadySeconds = r.deployment.Spec.MinReadySeconds
		updated, err := api.UpdateObject(p, r.client, rs)
		if err == nil {
			r.updateLocalReplicaSet(updated)
		}
		return err
	}
	r.annotationsUpToDate = true
	changed = r.setRevision(rs.Annotations[revisionAnnotation])
	if r.hasProgressDeadline() && deploymentCondition(&r.deployment.Status, appsv1.DeploymentProgressing) == nil {
		r.setCondition(&r.deployment.Status, appsv1.DeploymentProgressing, corev1.ConditionTrue, "FoundNewReplicaSet",
			fmt.Sprintf("Found new replica set %q", rs.Name))
		changed = true
	}
	if changed {
		return r.saveStatus(p)
	}
	return nil
}

// scratchCopyOf is like copyWithMutableAnnotations but returns a reused scratch copy, for checking whether a write is needed. The
// copy is valid only until the next call or until the process blocks.
func (dc *deploymentController) scratchCopyOf(rs *appsv1.ReplicaSet) *appsv1.ReplicaSet {
	annotations := dc.scratchReplicaSet.Annotations
	if annotations == nil {
		annotations = map[string]string{}
	}
	clear(annotations)
	maps.Copy(annotations, rs.Annotations)
	dc.scratchReplicaSet = *rs
	dc.scratchReplicaSet.Annotations = annotations
	return &dc.scratchReplicaSet
}

// copyWithMutableAnnotations returns a shallow copy of rs whose annotations and top-level spec fields can be modified.
func copyWithMutableAnnotations(rs *appsv1.ReplicaSet) *appsv1.ReplicaSet {
	copied := *rs
	copied.Annotations = maps.Clone(rs.Annotations)
	return &copied
}

// updateLocalReplicaSet replaces the rollout's copy of a ReplicaSet with its updated version for the rest of the sync.
func (r *rollout) updateLocalReplicaSet(updated *appsv1.ReplicaSet) {
	for _, list := range [][]*appsv1.ReplicaSet{r.ownedReplicaSets, r.oldReplicaSets} {
		for i := range list {
			if list[i].UID == updated.UID {
				list[i] = updated
			}
		}
	}
	if r.newReplicaSet != nil && r.newReplicaSet.UID == updated.UID {
		r.newReplicaSet = updated
	}
}

func (r *rollout) setRevision(revision string) bool {
	if r.deployment.Annotations[revisionAnnotation] == revision {
		return false
	}
	annotations := maps.Clone(r.deployment.Annotations) // the map is shared with the informer's cache
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[revisionAnnotation] = revision
	r.deployment.Annotations = annotations
	return true
}

// annotateReplicaSet copies the Deployment's annotations to a ReplicaSet and sets its revision. It reports whether anything
// changed.
func (r *rollout) annotateReplicaSet(rs *appsv1.ReplicaSet, revision int64, exists bool) (changed bool) {
	if rs.Annotations == nil {
		rs.Annotations = map[string]string{}
	}
	for key, value := range r.deployment.Annotations { // any order: entries are copied into another map
		if old, has := rs.Annotations[key]; !slices.Contains(annotationsToSkip[:], key) && (!has || old != value) {
			rs.Annotations[key] = value
			changed = true
		}
	}
	old, existed := rs.Annotations[revisionAnnotation]
	if before, err := strconv.ParseInt(old, 10, 64); err != nil && old != "" {
		return changed
	} else if before < revision {
		rs.Annotations[revisionAnnotation] = strconv.FormatInt(revision, 10)
		changed = true
		if existed {
			history := rs.Annotations[revisionHistoryAnnotation]
			if history != "" {
				history += ","
			}
			rs.Annotations[revisionHistoryAnnotation] = history + old
		}
	}
	if !exists {
		changed = r.annotateReplicas(rs) || changed
	}
	return changed
}

// annotateReplicas sets the desired-replicas and max-replicas annotations of rs and reports whether they changed.
func (r *rollout) annotateReplicas(rs *appsv1.ReplicaSet) (changed bool) {
	surge, _ := r.resolveFenceposts()
	if rs.Annotations == nil {
		rs.Annotations = map[string]string{}
	}
	for key, value := range map[string]int32{ // any order: each annotation is set independently
		desiredReplicasAnnotation: r.replicas(), maxReplicasAnnotation: r.replicas() + surge} {
		if text := strconv.Itoa(int(value)); rs.Annotations[key] != text {
			rs.Annotations[key], changed = text, true
		}
	}
	return changed
}

// createNewReplicaSet creates the ReplicaSet for the Deployment's current template.
func (r *rollout) createNewReplicaSet(p *sim.Proc, revision int64) error {
	hash := api.ComputeHash(&r.deployment.Spec.Template, r.deployment.Status.CollisionCount)
	template := *r.deployment.Spec.Template.DeepCopy()
	template.Labels = withTemplateHashLabel(template.Labels, hash)
	selector := r.deployment.Spec.Selector.DeepCopy()
	selector.MatchLabels = withTemplateHashLabel(selector.MatchLabels, hash)
	rs := &appsv1.ReplicaSet{
		Namespace: r.deployment.Namespace, Name: r.deployment.Name + "-" + hash,
		OwnerReferences: []metav1.OwnerReference{*ownerReference(r.deployment)}, Labels: template.Labels,
		Spec: appsv1.ReplicaSetSpec{MinReadySeconds: r.deployment.Spec.MinReadySeconds, Selector: selector, Template: template},
	}
	count := r.newReplicaSetTargetSize(r.oldReplicaSets, 0)
	rs.Spec.Replicas = &count
	r.annotateReplicaSet(rs, revision, false)
	created, err := api.CreateObject(p, r.client, rs)
	switch {
	case api.IsAlreadyExists(err):
		return r.handleNameCollision(p, rs.Name, err)
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		return err
	case err != nil:
		message := fmt.Sprintf("Failed to create new replica set %q: %v", rs.Name, err)
		if r.hasProgressDeadline() {
			r.setCondition(&r.deployment.Status, appsv1.DeploymentProgressing, corev1.ConditionFalse, "ReplicaSetCreateError", message)
			_ = r.saveStatus(p) // best effort: the creation error is the one to return
		}
		r.events.Record(controlplane.Event{Resource: api.Deployments, Object: r.deployment, Type: corev1.EventTypeWarning,
			Reason: "ReplicaSetCreateError", Message: message})
		return err
	}
	r.newReplicaSet = created
	r.ownedReplicaSets = append(r.ownedReplicaSets, created)
	if count > 0 {
		r.setTraceCause(created)
		r.recordScaling(created, 0, count)
	}
	changed := r.setRevision(strconv.FormatInt(revision, 10))
	if r.hasProgressDeadline() {
		r.setCondition(&r.deployment.Status, appsv1.DeploymentProgressing, corev1.ConditionTrue, "NewReplicaSetCreated",
			fmt.Sprintf("Created new replica set %q", created.Name))
		changed = true
	}
	if changed {
		return r.saveStatus(p)
	}
	return nil
}

// handleNameCollision handles an AlreadyExists error for the new ReplicaSet. Either the Deployment's own ReplicaSet was
// not yet in the cache, or the template hash collided.
func (r *rollout) handleNameCollision(p *sim.Proc, name string, failure error) error {
	rs, ok := r.replicaSets.GetByName(r.deployment.Namespace, name)
	if !ok {
		return failure
	}
	if controllerUID(rs) == string(r.deployment.UID) && r.hasTemplate(rs) {
		r.newReplicaSet = rs
		return nil
	}
	count := int32(1)
	if r.deployment.Status.CollisionCount != nil {
		count += *r.deployment.Status.CollisionCount
	}
	r.deployment.Status.CollisionCount = &count
	_ = r.saveStatus(p) // best effort: the next sync retries
	return failure
}

func withTemplateHashLabel(set map[string]string, hash string) map[string]string {
	with := maps.Clone(set)
	if with == nil {
		with = map[string]string{}
	}
	with[appsv1.DefaultDeploymentUniqueLabelKey] = hash
	return with
}

// newReplicaSetTargetSize returns how many replicas the new ReplicaSet may have, given its current size and the old ReplicaSets.
func (r *rollout) newReplicaSetTargetSize(old []*appsv1.ReplicaSet, current int32) int32 {
	if r.deployment.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
		return r.replicas()
	}
	surge, _ := r.resolveFenceposts()
	room := r.replicas() + surge - sumSpecReplicas(old) - current
	if room <= 0 {
		return current
	}
	return current + min(room, r.replicas()-current)
}

// scaleReplicaSet scales a ReplicaSet to size and reports whether its size changed.
func (r *rollout) scaleReplicaSet(p *sim.Proc, rs *appsv1.ReplicaSet, size int32, force bool) (bool, error) {
	from := replicasOf(rs.Spec.Replicas)
	if !force && from == size {
		return false, nil
	}
	copied := r.scratchCopyOf(rs)
	if annotated := r.annotateReplicas(copied); from == size && !annotated {
		return false, nil
	}
	copied = copyWithMutableAnnotations(copied)
	copied.Spec.Replicas = &size
	cause := r.kernel.Cause()
	updated, err := api.UpdateObject(p, r.client, copied)
	if err != nil {
		return false, err
	}
	r.updateLocalReplicaSet(updated)
	if from != size {
		r.setTraceCause(updated)
		r.recordScaling(updated, from, size)
	}
	r.kernel.SetCause(cause)
	return from != size, nil
}

// scale adjusts the ReplicaSets to the Deployment's replica count, proportionally if several are active.
func (r *rollout) scale(p *sim.Proc) error {
	if one := r.activeOrLatest(); one != nil {
		_, err := r.scaleReplicaSet(p, one, r.replicas(), false)
		return err
	}
	if r.isSaturated() {
		for _, rs := range activeReplicaSets(r.oldReplicaSets) {
			if _, err := r.scaleReplicaSet(p, rs, 0, false); err != nil {
				return err
			}
		}
		return nil
	}
	if r.deployment.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
		return nil
	}
	sets := activeReplicaSets(r.allReplicaSets())
	allowed := int32(0)
	if r.replicas() > 0 {
		surge, _ := r.resolveFenceposts()
		allowed = r.replicas() + surge
	}
	sizes := r.proportionalSizes(sets, allowed-sumSpecReplicas(sets))
	for i, rs := range sets {
		if _, err := r.scaleReplicaSet(p, rs, sizes[i], true); err != nil {
			return err
		}
	}
	return nil
}

// proportionalSizes distributes toAdd replicas (or removes them, if negative) over sets and returns the new sizes. It
// sorts sets largest first and gives any rounding remainder to the first.
func (r *rollout) proportionalSizes(sets []*appsv1.ReplicaSet, toAdd int32) []int32 {
	slices.SortStableFunc(sets, func(a, b *appsv1.ReplicaSet) int {
		if x, y := *a.Spec.Replicas, *b.Spec.Replicas; x != y {
			return int(y - x)
		}
		if toAdd > 0 {
			return compareReplicaSetAge(b, a)
		}
		return compareReplicaSetAge(a, b)
	})
	sizes := make([]int32, len(sets))
	added := int32(0)
	for i, rs := range sets {
		share := int32(0)
		if toAdd != 0 && added != toAdd {
			share = r.proportionalShare(rs)
			if toAdd > 0 {
				share = min(share, toAdd-added)
			} else {
				share = max(share, toAdd-added)
			}
		}
		sizes[i] = *rs.Spec.Replicas + share
		added += share
	}
	if len(sizes) > 0 && toAdd != 0 {
		sizes[0] = max(sizes[0]+toAdd-added, 0)
	}
	return sizes
}

// proportionalShare returns how many replicas rs gains if all ReplicaSets are scaled by the same factor.
func (r *rollout) proportionalShare(rs *appsv1.ReplicaSet) int32 {
	size := *rs.Spec.Replicas
	if r.replicas() == 0 {
		return -size
	}
	surge, _ := r.resolveFenceposts()
	before, ok := intAnnotation(rs, maxReplicasAnnotation)
	if !ok || before == 0 {
		before = r.deployment.Status.Replicas
		if before == 0 {
			return 0
		}
	}
	wanted := int64(size) * int64(r.replicas()+surge)
	return int32((2*wanted+int64(before))/(2*int64(before))) - size // round half up
}

// activeOrLatest returns the only active ReplicaSet, or the latest one if none is active. It returns nil if several are
// active.
func (r *rollout) activeOrLatest() *appsv1.ReplicaSet {
	switch sets := activeReplicaSets(r.allReplicaSets()); len(sets) {
	case 0:
		if r.newReplicaSet != nil || len(r.oldReplicaSets) == 0 {
			return r.newReplicaSet
		}
		return r.oldReplicaSets[len(r.oldReplicaSets)-1]
	case 1:
		return sets[0]
	}
	return nil
}

// isSaturated reports whether the new ReplicaSet has all the desired replicas and all of them are available.
func (r *rollout) isSaturated() bool {
	if r.newReplicaSet == nil {
		return false
	}
	desired, ok := intAnnotation(r.newReplicaSet, desiredReplicasAnnotation)
	return ok && *r.newReplicaSet.Spec.Replicas == r.replicas() && desired == r.replicas() &&
		r.newReplicaSet.Status.AvailableReplicas == r.replicas()
}

// cleanup deletes old ReplicaSets beyond the history limit.
func (r *rollout) cleanup(p *sim.Proc) error {
	limit := int32(10) // the default revisionHistoryLimit (pkg/apis/apps/v1/defaults.go)
	if r.deployment.Spec.RevisionHistoryLimit != nil {
		limit = *r.deployment.Spec.RevisionHistoryLimit
	}
	old := slices.DeleteFunc(slices.Clone(r.oldReplicaSets), func(rs *appsv1.ReplicaSet) bool { return rs.DeletionTimestamp != nil })
	excess := len(old) - int(limit)
	slices.SortStableFunc(old, func(a, b *appsv1.ReplicaSet) int { return int(revisionOf(a) - revisionOf(b)) })
	for i := range excess {
		rs := old[i]
		if rs.Status.Replicas != 0 || *rs.Spec.Replicas != 0 || rs.Generation > rs.Status.ObservedGeneration {
			continue
		}
		err := api.DeleteObject[*appsv1.ReplicaSet](p, r.client, api.KeyOf(rs), api.DeleteOptions{})
		if err != nil && !api.IsNotFound(err) {
			return err
		}
	}
	return nil
}

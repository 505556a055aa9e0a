package controllers

import (
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's Deployment controller (pkg/controller/deployment, v1.36): rolling updates, Recreate,
// pausing, proportional scaling, revisions, the history limit and the progress deadline. Leaves out: rollbackTo of
// extensions/v1beta1.

// deploymentMaxRetries is how many times a failed sync is retried before the Deployment is dropped from the queue
// (pkg/controller/deployment maxRetries).
const deploymentMaxRetries = 15

// deploymentController rolls out Deployments by creating and scaling ReplicaSets. It never modifies pods.
type deploymentController struct {
	*manager
	deployments           *controlplane.Informer[*appsv1.Deployment]
	events                *controlplane.EventRecorder
	queue                 *controlplane.WorkQueue[api.Key]
	podTemplateMatchCache map[types.UID]cachedPodTemplateMatch // cached template comparisons, by ReplicaSet UID
	scratchReplicaSet     appsv1.ReplicaSet                    // scratch ReplicaSet reused by scratchCopyOf
	freeDeploymentCopies  sim.FreeList[appsv1.Deployment]
}

// cachedPodTemplateMatch caches whether a ReplicaSet has its Deployment's pod template. The comparison is expensive and its
// result rarely changes.
type cachedPodTemplateMatch struct {
	deploymentTemplate, replicaSetTemplate *corev1.PodTemplateSpec // the templates that were compared
	equal                                  bool
}

func newDeploymentController(m *manager) *deploymentController {
	dc := &deploymentController{manager: m, deployments: informerFor[*appsv1.Deployment](m, api.Deployments),
		events:                m.recorder("deployment-controller"),
		queue:                 controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits()),
		podTemplateMatchCache: map[types.UID]cachedPodTemplateMatch{}}
	dc.deployments.AddHandler(controlplane.InformerHandler[*appsv1.Deployment]{
		OnAdd:    func(d *appsv1.Deployment) { dc.queue.Add(api.KeyOf(d)) },
		OnUpdate: func(_, d *appsv1.Deployment) { dc.queue.Add(api.KeyOf(d)) },
		OnDelete: func(d *appsv1.Deployment, _ bool) { dc.queue.Add(api.KeyOf(d)) },
		// A relist also requeues a Deployment that was dropped from the queue after its last retry.
		OnUnchanged: func(d *appsv1.Deployment) { dc.queue.Add(api.KeyOf(d)) },
	})
	m.replicaSets.AddHandler(controlplane.InformerHandler[*appsv1.ReplicaSet]{
		OnAdd:    dc.replicaSetChanged,
		OnUpdate: dc.updateReplicaSet,
		OnDelete: func(rs *appsv1.ReplicaSet, _ bool) {
			delete(dc.podTemplateMatchCache, rs.UID)
			dc.enqueueOwner(rs)
		},
	})
	m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{OnDelete: func(pod *corev1.Pod, _ bool) { dc.podDeleted(pod) }})
	return dc
}

func (dc *deploymentController) run() {
	dc.whenSynced("deployment", func(*sim.Proc) {
		dc.queue.RunRetrying("deployment", int(dc.options.ConcurrentDeploymentSyncs), deploymentMaxRetries, dc.sync)
	}, dc.deployments, dc.replicaSets, dc.pods)
}

func (dc *deploymentController) replicaSetChanged(rs *appsv1.ReplicaSet) {
	if controllerOf(rs) != nil {
		dc.enqueueOwner(rs)
		return
	}
	for i := range dc.deployments.Len() { // queue every Deployment that might adopt the orphan
		if d := dc.deployments.At(i); d.Namespace == rs.Namespace && selectorMatchesLabels(d.Spec.Selector, rs.Labels) {
			dc.queue.Add(api.KeyOf(d))
		}
	}
}

func (dc *deploymentController) updateReplicaSet(old, rs *appsv1.ReplicaSet) {
	if controllerUID(old) != controllerUID(rs) {
		dc.enqueueOwner(old)
	}
	if controllerOf(rs) != nil || !api.SameLabels(old.Labels, rs.Labels) || controllerOf(old) != nil {
		dc.replicaSetChanged(rs)
	}
}

func (dc *deploymentController) enqueueOwner(rs *appsv1.ReplicaSet) {
	if d := dc.ownerOf(rs); d != nil {
		dc.queue.Add(api.KeyOf(d))
	}
}

func (dc *deploymentController) ownerOf(rs *appsv1.ReplicaSet) *appsv1.Deployment {
	return ownerOf(dc.deployments, "Deployment", rs)
}

// podDeleted queues a Recreate Deployment once the last of its pods is gone.
func (dc *deploymentController) podDeleted(pod *corev1.Pod) {
	ref := controllerOf(pod)
	if ref == nil || ref.Kind != "ReplicaSet" {
		return
	}
	rs, ok := dc.replicaSets.GetByName(pod.Namespace, ref.Name)
	if !ok || rs.UID != ref.UID {
		return
	}
	d := dc.ownerOf(rs)
	if d == nil || d.Spec.Strategy.Type != appsv1.RecreateDeploymentStrategyType {
		return
	}
	for _, rs := range dc.rsByOwner.Get(string(d.UID)) {
		if dc.podsByOwner.Len(string(rs.UID)) > 0 {
			return
		}
	}
	dc.queue.Add(api.KeyOf(d))
}

func (dc *deploymentController) sync(p *sim.Proc, key api.Key) error {
	cached, ok := dc.deployments.Get(key)
	if !ok {
		return nil
	}
	d := dc.shallowCopy(cached)
	defer dc.freeDeploymentCopies.Put(d) // safe to recycle, because every write uses its own copy
	if selector := d.Spec.Selector; selector == nil || len(selector.MatchLabels)+len(selector.MatchExpressions) == 0 {
		dc.events.Record(controlplane.Event{Resource: api.Deployments, Object: d, Type: corev1.EventTypeWarning,
			Reason:  "SelectingAll",
			Message: "This deployment is selecting all pods. A non-empty selector is required."})
		return nil
	}
	sets, err := dc.replicaSetsOf(p, d)
	if err != nil {
		return err
	}
	r := &rollout{deploymentController: dc, deployment: d, template: &cached.Spec.Template, ownedReplicaSets: sets}
	if d.DeletionTimestamp != nil {
		if err := r.splitReplicaSets(p, false); err != nil {
			return err
		}
		return r.writeStatus(p, r.calculateStatus())
	}
	if err := r.checkPaused(p); err != nil {
		return err
	}
	if d.Spec.Paused {
		return r.syncScale(p)
	}
	if scaling, err := r.isScalingEvent(p); err != nil {
		return err
	} else if scaling {
		return r.syncScale(p)
	}
	if d.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
		return r.rolloutRecreate(p)
	}
	return r.rolloutRolling(p)
}

// replicaSetsOf returns the Deployment's ReplicaSets, oldest first. It adopts matching orphans and releases ReplicaSets
// that no longer match.
func (dc *deploymentController) replicaSetsOf(p *sim.Proc, d *appsv1.Deployment) ([]*appsv1.ReplicaSet, error) {
	sets := dc.rsByOwner.Get(string(d.UID))
	for _, rs := range dc.rsByOwner.Get(orphanIndexKey(d.Namespace)) {
		if selectorMatchesLabels(d.Spec.Selector, rs.Labels) {
			sets = append(sets, rs)
		}
	}
	c := controllerRefManager[*appsv1.ReplicaSet]{manager: dc.manager, owner: d,
		matchesSelector: func(rs *appsv1.ReplicaSet) bool { return selectorMatchesLabels(d.Spec.Selector, rs.Labels) }}
	owned, err := c.adoptAndRelease(p, sets)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(owned, compareReplicaSetAge)
	return owned, nil
}

// compareReplicaSetAge sorts ReplicaSets by age, oldest first, then by name.
func compareReplicaSetAge(a, b *appsv1.ReplicaSet) int {
	if a.CreationTimestamp.Equal(&b.CreationTimestamp) {
		return lessToCmp(a.Name < b.Name)
	}
	return lessToCmp(a.CreationTimestamp.Before(&b.CreationTimestamp))
}

// hasTemplate reports whether rs has the Deployment's pod template, ignoring the pod-template-hash label.
func (r *rollout) hasTemplate(rs *appsv1.ReplicaSet) bool {
	withoutHash := func(template corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
		template.Labels = maps.Clone(template.Labels)
		delete(template.Labels, appsv1.DefaultDeploymentUniqueLabelKey)
		return &template
	}
	c := r.podTemplateMatchCache[rs.UID]
	if !isTemplateUnchanged(c.deploymentTemplate, r.template) || !isTemplateUnchanged(c.replicaSetTemplate, &rs.Spec.Template) {
		c.equal = equality.Semantic.DeepEqual(withoutHash(rs.Spec.Template), withoutHash(*r.template))
	}
	c.deploymentTemplate, c.replicaSetTemplate = r.template, &rs.Spec.Template
	r.podTemplateMatchCache[rs.UID] = c
	return c.equal
}

// rollout holds the state of one sync of a Deployment.
type rollout struct {
	*deploymentController
	// shallow copy: only the status and top-level metadata may be modified; the rest is shared with the informer cache
	deployment       *appsv1.Deployment
	template         *corev1.PodTemplateSpec // the template in the informer cache; unlike deployment, it outlives the sync
	ownedReplicaSets []*appsv1.ReplicaSet    // the Deployment's ReplicaSets, oldest first
	newReplicaSet    *appsv1.ReplicaSet      // the ReplicaSet with the current template, or nil if it does not exist yet
	oldReplicaSets   []*appsv1.ReplicaSet

	annotationsUpToDate bool // the new ReplicaSet's annotations and the Deployment's revision are up to date
}

// allReplicaSets returns the old ReplicaSets followed by the new one.
func (r *rollout) allReplicaSets() []*appsv1.ReplicaSet {
	if r.newReplicaSet == nil {
		return r.oldReplicaSets
	}
	return append(slices.Clone(r.oldReplicaSets), r.newReplicaSet)
}

// activeReplicaSets returns the ReplicaSets whose spec.replicas is greater than zero.
func activeReplicaSets(sets []*appsv1.ReplicaSet) []*appsv1.ReplicaSet {
	var found []*appsv1.ReplicaSet
	for _, rs := range sets {
		if replicasOf(rs.Spec.Replicas) > 0 {
			found = append(found, rs)
		}
	}
	return found
}

func sumSpecReplicas(sets []*appsv1.ReplicaSet) (n int32) {
	for _, rs := range sets {
		n += replicasOf(rs.Spec.Replicas)
	}
	return n
}

func availableReplicas(sets []*appsv1.ReplicaSet) (n int32) {
	for _, rs := range sets {
		n += rs.Status.AvailableReplicas
	}
	return n
}

func (r *rollout) replicas() int32 { return replicasOf(r.deployment.Spec.Replicas) }

// resolveFenceposts returns the Deployment's maxSurge and maxUnavailable as absolute numbers.
func (r *rollout) resolveFenceposts() (surge, unavailable int32) {
	update := r.deployment.Spec.Strategy.RollingUpdate
	if r.deployment.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
		return 0, 0
	}
	quarter := intOrPercent("25%") // the default of both limits (pkg/apis/apps/v1/defaults.go)
	maxSurge, maxUnavailable := &quarter, &quarter
	if update != nil {
		if update.MaxSurge != nil {
			maxSurge = update.MaxSurge
		}
		if update.MaxUnavailable != nil {
			maxUnavailable = update.MaxUnavailable
		}
	}
	surge, unavailable = resolveIntOrPercent(maxSurge, r.replicas(), true), resolveIntOrPercent(maxUnavailable, r.replicas(), false)
	if surge == 0 && unavailable == 0 {
		unavailable = 1
	}
	return surge, min(unavailable, r.replicas())
}

// checkPaused updates the Progressing condition when the Deployment is paused or resumed.
func (r *rollout) checkPaused(p *sim.Proc) error {
	if !r.hasProgressDeadline() {
		return nil
	}
	c := deploymentCondition(&r.deployment.Status, appsv1.DeploymentProgressing)
	if c != nil && c.Reason == reasonProgressDeadlineExceeded {
		return nil
	}
	noted := c != nil && c.Reason == reasonPaused
	switch {
	case r.deployment.Spec.Paused && !noted:
		r.setCondition(&r.deployment.Status, appsv1.DeploymentProgressing, corev1.ConditionUnknown, reasonPaused,
			"Deployment is paused")
	case !r.deployment.Spec.Paused && noted:
		r.setCondition(&r.deployment.Status, appsv1.DeploymentProgressing, corev1.ConditionUnknown, reasonResumed,
			"Deployment is resumed")
	default:
		return nil
	}
	return r.saveStatus(p)
}

// shallowCopy returns a shallow copy of d with a deep copy of its status, which is all that the controller or a status
// update modifies.
func (dc *deploymentController) shallowCopy(d *appsv1.Deployment) *appsv1.Deployment {
	copied := dc.freeDeploymentCopies.Get()
	*copied = *d
	d.Status.DeepCopyInto(&copied.Status)
	return copied
}

// saveStatus writes the Deployment's status and adopts the resource version of the response. It also saves the
// annotations, because a status update of a Deployment applies its metadata (pkg/registry/apps/deployment).
func (r *rollout) saveStatus(p *sim.Proc) error {
	written := r.shallowCopy(r.deployment)
	updated, err := api.UpdateStatus(p, r.client, written)
	if err == nil {
		r.freeDeploymentCopies.Put(written)
		r.deployment.ResourceVersion = updated.ResourceVersion
	}
	return err
}

// isScalingEvent reports whether the Deployment's spec.replicas has changed since its ReplicaSets were last scaled.
func (r *rollout) isScalingEvent(p *sim.Proc) (bool, error) {
	if err := r.splitReplicaSets(p, false); err != nil {
		return false, err
	}
	for _, rs := range activeReplicaSets(r.allReplicaSets()) {
		if desired, ok := intAnnotation(rs, desiredReplicasAnnotation); ok && desired != r.replicas() {
			return true, nil
		}
	}
	return false, nil
}

// syncScale scales a Deployment without advancing its rollout. It is used when the Deployment is paused or has been
// scaled.
func (r *rollout) syncScale(p *sim.Proc) error {
	if err := r.splitReplicaSets(p, false); err != nil {
		return err
	}
	if err := r.scale(p); err != nil {
		return err
	}
	if r.deployment.Spec.Paused {
		if err := r.cleanup(p); err != nil {
			return err
		}
	}
	return r.writeStatus(p, r.calculateStatus())
}

// recordScaling records a ScalingReplicaSet Event.
func (r *rollout) recordScaling(rs *appsv1.ReplicaSet, from, to int32) {
	direction := "down"
	if from < to {
		direction = "up"
	}
	message := fmt.Sprintf("Scaled %s replica set %s from %d to %d", direction, rs.Name, from, to)
	if !r.release.ScalingEventOldCountFirst {
		message = fmt.Sprintf("Scaled %s replica set %s to %d", direction, rs.Name, to)
		if r.release.ScalingEventHasOldCount && rs.Generation > 1 { // a new ReplicaSet has no previous size
			message += fmt.Sprintf(" from %d", from)
		}
	}
	r.events.Record(controlplane.Event{Resource: api.Deployments, Object: r.deployment, Reason: "ScalingReplicaSet",
		Message: message,
		TraceEvent: sim.Event{Level: sim.LevelSignificant, Related: api.TraceNameForResource(api.ReplicaSets, rs.Namespace, rs.Name),
			Details: sim.Details{Count: int64(to), Total: int64(from)}}})
}

// requeueAfter queues the Deployment after the given delay, to check its progress deadline.
func (r *rollout) requeueAfter(after time.Duration) { r.queue.AddAfter(api.KeyOf(r.deployment), after) }

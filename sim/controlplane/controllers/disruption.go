package controllers

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's disruption controller (pkg/controller/disruption, v1.36): the status of
// PodDisruptionBudgets, and resetting stale DisruptionTarget conditions. Leaves out: scale subresources of custom
// resources.

const (
	// evictedPodDeletionTimeout is how long the controller waits to see a pod's deletion after the API server allowed its
	// eviction (pkg/controller/disruption DeletionTimeout).
	evictedPodDeletionTimeout = 2 * time.Minute
	// stalePodDisruptionTimeout is how long a pod that is not being deleted keeps its DisruptionTarget condition before
	// it is set to False (pkg/controller/disruption).
	stalePodDisruptionTimeout = 2 * time.Minute
)

// disruptionController maintains the status of PodDisruptionBudgets.
type disruptionController struct {
	*manager
	pdbs                   *controlplane.Informer[*policyv1.PodDisruptionBudget]
	statefulSets           *controlplane.Informer[*appsv1.StatefulSet]
	deployments            *controlplane.Informer[*appsv1.Deployment]
	replicationControllers *controlplane.Informer[*corev1.ReplicationController]
	pdbsBySelector         *controlplane.SelectorIndex[*policyv1.PodDisruptionBudget]
	podsByLabel            *controlplane.LabelIndex[*corev1.Pod]
	podCounts              *pdbPodCounters
	queue                  *controlplane.WorkQueue[api.Key]
	stalePodQueue          *controlplane.WorkQueue[api.Key] // pods whose DisruptionTarget condition may become stale
	events                 *controlplane.EventRecorder
}

func newDisruptionController(m *manager) *disruptionController {
	dc := &disruptionController{manager: m, pdbs: informerFor[*policyv1.PodDisruptionBudget](m,
		api.PodDisruptionBudgets),
		statefulSets: informerFor[*appsv1.StatefulSet](m, api.StatefulSets), deployments: informerFor[*appsv1.Deployment](m,
			api.Deployments),
		replicationControllers: informerFor[*corev1.ReplicationController](m, api.ReplicationControllers),
		podsByLabel:            m.pods.AddLabelIndex(),
		queue:                  controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits()),
		stalePodQueue:          controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits()),
		events:                 m.recorder("controllermanager")}
	dc.podCounts = newPDBPodCounters(dc.podsOf, dc.isHealthy)
	m.pods.AddDeltaCallback(dc.podCounts.update)
	dc.pdbsBySelector = dc.pdbs.AddSelectorIndex(func(b *policyv1.PodDisruptionBudget) (map[string]string, bool) {
		return api.RequiredLabels(b.Spec.Selector), b.Spec.Selector != nil
	})
	dc.pdbs.AddHandler(controlplane.InformerHandler[*policyv1.PodDisruptionBudget]{
		OnAdd:    func(b *policyv1.PodDisruptionBudget) { dc.queue.Add(api.KeyOf(b)) },
		OnUpdate: func(_, b *policyv1.PodDisruptionBudget) { dc.queue.Add(api.KeyOf(b)) },
		OnDelete: func(b *policyv1.PodDisruptionBudget, _ bool) { dc.podCounts.forget(api.KeyOf(b)) },
	})
	m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{
		OnAdd: func(pod *corev1.Pod) {
			dc.podChanged(pod)
			dc.enqueueStaleCheck(pod)
		},
		OnUpdate: func(old, pod *corev1.Pod) {
			if isPodReady(old) != isPodReady(pod) || (old.DeletionTimestamp == nil) != (pod.DeletionTimestamp == nil) ||
				old.Status.Phase != pod.Status.Phase || !api.SameLabels(old.Labels, pod.Labels) ||
				controllerUID(old) != controllerUID(pod) {
				dc.podChanged(pod)
			}
			dc.enqueueStaleCheck(pod)
		},
		OnDelete: func(pod *corev1.Pod, _ bool) { dc.podChanged(pod) },
	})
	return dc
}

func (dc *disruptionController) run() {
	dc.whenSynced("disruption", func(*sim.Proc) {
		dc.queue.RunRetrying("disruption", 1, 0, dc.sync)
		dc.stalePodQueue.RunRetrying("disruption-stale", 1, 0, dc.syncStaleDisruptionCondition)
	}, dc.pods, dc.pdbs, dc.replicaSets, dc.statefulSets, dc.deployments, dc.replicationControllers)
}

// podChanged queues the PDB that selects pod. As upstream, if several match, only the first is queued and the others
// are not updated.
func (dc *disruptionController) podChanged(pod *corev1.Pod) {
	var first *policyv1.PodDisruptionBudget
	for _, b := range dc.pdbsBySelector.Candidates(pod.Namespace, pod.Labels) {
		if !api.SelectorMatches(b.Spec.Selector, pod.Labels) {
			continue
		}
		if first == nil {
			first = b
			dc.queue.AddAfter(api.KeyOf(b), controlplane.SettlingOf(dc.kernel).BatchPeriod())
			continue
		}
		dc.recordEvent(pod, corev1.EventTypeWarning, "MultiplePodDisruptionBudgets", fmt.Sprintf(
			"Pod %q/%q matches multiple PodDisruptionBudgets.  Chose %q arbitrarily.", pod.Namespace, pod.Name, first.Name))
		return
	}
}

func (dc *disruptionController) recordEvent(obj api.Object, kind, reason, message string) {
	dc.events.Record(controlplane.Event{Resource: api.ResourceOf(obj), Object: obj, Type: kind, Reason: reason,
		Message: message, TraceEvent: sim.Event{Level: sim.LevelDetail}})
}

func (dc *disruptionController) sync(p *sim.Proc, key api.Key) error {
	budget, ok := dc.pdbs.Get(key)
	if !ok {
		return nil
	}
	err := dc.trySync(p, budget)
	if err == nil || api.IsConflict(err) {
		return err
	}
	// If the expected number of pods is unknown, allow no disruptions (failSafe).
	copied := budget.DeepCopy()
	copied.Status.DisruptionsAllowed = 0
	setDisruptionAllowed(copied, metav1.Condition{Status: metav1.ConditionFalse, Reason: policyv1.SyncFailedReason,
		Message: err.Error(), ObservedGeneration: copied.Status.ObservedGeneration, LastTransitionTime: dc.now()})
	_, err = api.UpdateStatus(p, dc.client, copied)
	return err
}

// podsOf returns the pods that a PDB selects.
func (dc *disruptionController) podsOf(budget *policyv1.PodDisruptionBudget) []*corev1.Pod {
	candidates := dc.podsByLabel.Get(budget.Namespace, api.RequiredLabels(budget.Spec.Selector))
	return slices.DeleteFunc(candidates, func(pod *corev1.Pod) bool { return !api.SelectorMatches(budget.Spec.Selector, pod.Labels) })
}

// isHealthy reports whether a pod is ready and not terminating.
func (dc *disruptionController) isHealthy(pod *corev1.Pod) bool {
	leaves := pod.DeletionTimestamp != nil && !dc.kernel.Broken("terminating is not healthy")
	return !leaves && isPodReady(pod)
}

func (dc *disruptionController) trySync(p *sim.Proc, budget *policyv1.PodDisruptionBudget) error {
	counts := dc.podCounts.countsFor(budget)
	if counts.selected == 0 {
		dc.recordEvent(budget, corev1.EventTypeNormal, "NoPods", "No matching pods found")
	}
	expected, desired, unmanaged, err := dc.expectedPods(budget, counts)
	if err != nil {
		dc.recordEvent(budget, corev1.EventTypeWarning, "CalculateExpectedPodCountFailed",
			fmt.Sprintf("Failed to calculate the number of expected pods: %v", err))
		return err
	}
	if unmanaged > 0 {
		dc.recordEvent(budget, corev1.EventTypeWarning, "UnmanagedPods", fmt.Sprintf("Pods selected by this "+
			"PodDisruptionBudget (selector: %v) were found to be unmanaged. As a result, the status of the PDB cannot be "+
			"calculated correctly, which may result in undefined behavior. To account for these pods please set "+
			"\".spec.minAvailable\" field of the PDB to an integer value.", budget.Spec.Selector))
	}
	disrupted, recheck := dc.disruptedPods(budget)
	current := int32(counts.healthy)
	for name := range disrupted { // any order: the pods are only counted
		if pod, ok := dc.pods.GetByName(budget.Namespace, name); ok && dc.isHealthy(pod) {
			current--
		}
	}
	if err := dc.updateStatus(p, budget, policyv1.PodDisruptionBudgetStatus{CurrentHealthy: current,
		DesiredHealthy: desired, ExpectedPods: expected, DisruptedPods: disrupted}); err != nil {
		return err
	}
	if recheck > 0 && !dc.kernel.Broken("end of a failed eviction") {
		dc.queue.AddAfter(api.KeyOf(budget), recheck)
	}
	return nil
}

// updateStatus computes disruptionsAllowed and writes the PDB's status if it has changed.
func (dc *disruptionController) updateStatus(p *sim.Proc, budget *policyv1.PodDisruptionBudget,
	status policyv1.PodDisruptionBudgetStatus) error {
	status.DisruptionsAllowed = max(status.CurrentHealthy-status.DesiredHealthy, 0)
	if status.ExpectedPods <= 0 {
		status.DisruptionsAllowed = 0
	}
	status.ObservedGeneration = budget.Generation
	old := &budget.Status
	if old.CurrentHealthy == status.CurrentHealthy && old.DesiredHealthy == status.DesiredHealthy &&
		old.ExpectedPods == status.ExpectedPods && old.DisruptionsAllowed == status.DisruptionsAllowed &&
		old.ObservedGeneration == status.ObservedGeneration &&
		maps.EqualFunc(old.DisruptedPods, status.DisruptedPods, func(a, b metav1.Time) bool { return a.Equal(&b) }) &&
		pdbConditionsUpToDate(old) {
		return nil
	}
	copied := budget.DeepCopy()
	status.Conditions = copied.Status.Conditions
	copied.Status = status
	dc.setAllowedCondition(copied)
	_, err := api.UpdateStatus(p, dc.client, copied)
	return err
}

// pdbConditionsUpToDate reports whether the DisruptionAllowed condition is consistent with the rest of the status
// (component-helpers apps/poddisruptionbudget ConditionsAreUpToDate).
func pdbConditionsUpToDate(status *policyv1.PodDisruptionBudgetStatus) bool {
	c := meta.FindStatusCondition(status.Conditions, policyv1.DisruptionAllowedCondition)
	if c == nil || c.ObservedGeneration != status.ObservedGeneration {
		return false
	}
	if status.DisruptionsAllowed > 0 {
		return c.Status == metav1.ConditionTrue && c.Reason == policyv1.SufficientPodsReason
	}
	return c.Status == metav1.ConditionFalse && c.Reason == policyv1.InsufficientPodsReason
}

// expectedPods returns the expected number of pods for a PDB, how many of them must be healthy, and how many have no
// controller.
func (dc *disruptionController) expectedPods(budget *policyv1.PodDisruptionBudget,
	counts *pdbPodCounts) (expected, desired int32, unmanaged int, err error) {
	spec := &budget.Spec
	switch {
	case spec.MaxUnavailable != nil:
		expected, unmanaged, err = dc.expectedScale(budget, counts)
		return expected, max(expected-resolveIntOrPercent(spec.MaxUnavailable, expected, true), 0), unmanaged, err
	case spec.MinAvailable == nil:
		return 0, 0, 0, nil
	case spec.MinAvailable.Type == intstr.Int:
		return int32(counts.selected), spec.MinAvailable.IntVal, 0, nil
	}
	expected, unmanaged, err = dc.expectedScale(budget, counts)
	return expected, resolveIntOrPercent(spec.MinAvailable, expected, true), unmanaged, err
}

// expectedScale sums the desired replicas of the pods' controllers. For a ReplicaSet that belongs to a Deployment, the
// Deployment's count is used.
func (dc *disruptionController) expectedScale(budget *policyv1.PodDisruptionBudget,
	counts *pdbPodCounts) (total int32, unmanaged int, err error) {
	if pods, allControlled := counts.onePodPerController(); allControlled {
		if total, _, err := dc.sumScales(pods); err == nil {
			return total, 0, nil
		}
	}
	// Fall back to visiting every pod, to count those without a controller and to name the first affected pod in an error.
	return dc.sumScales(dc.podsOf(budget))
}

// sumScales computes expectedScale from a list of pods.
func (dc *disruptionController) sumScales(pods []*corev1.Pod) (total int32, unmanaged int, err error) {
	scales := map[string]int32{} // desired replicas, by UID of the scalable owner
	visited := map[string]bool{} // UIDs of the pod controllers already visited
	for _, pod := range pods {
		ref := controllerOf(pod)
		if owner, scale, ok := annotatedScale(pod); ok && ref == nil {
			scales[owner] = scale
			continue
		}
		if owner := pod.Annotations[UnscalableControllerAnnotation]; owner != "" && ref == nil {
			return 0, unmanaged, fmt.Errorf("%s does not implement the scale subresource", owner)
		}
		if ref == nil {
			unmanaged++
			if !dc.release.PDBsAllowUnmanagedPods {
				return 0, unmanaged, fmt.Errorf("found no controller ref for pod %q", pod.Name)
			}
			continue
		}
		if visited[string(ref.UID)] {
			continue
		}
		visited[string(ref.UID)] = true
		uid, scale, err := dc.scaleOf(pod, ref)
		if err != nil {
			return 0, unmanaged, err
		}
		scales[uid] = scale
	}
	for _, scale := range scales { // any order: the values are only summed
		total += scale
	}
	return total, unmanaged, nil
}

// ControllerScaleAnnotation is set on a pod from a cluster dump that is controlled by a custom resource in the real cluster, but not in the
// simulation. It stands in for that resource's scale subresource. Its value is OWNER=REPLICAS.
const ControllerScaleAnnotation = "dump.ksim.dev/controller-scale"

// UnscalableControllerAnnotation is set on a finished pod from a cluster dump. It stands in for a controller without a scale subresource,
// such as a Job, that owns the pod in the real cluster, but not in the simulation. Its value is KIND/NAME.
const UnscalableControllerAnnotation = "dump.ksim.dev/unscalable-controller"

// annotatedScale parses a pod's ControllerScaleAnnotation, and reports whether it has a valid one.
func annotatedScale(pod *corev1.Pod) (owner string, scale int32, ok bool) {
	owner, number, found := strings.Cut(pod.Annotations[ControllerScaleAnnotation], "=")
	if !found {
		return "", 0, false
	}
	replicas, err := strconv.ParseInt(number, 10, 32)
	return owner, int32(replicas), err == nil
}

// scaleOf returns the UID and desired replica count of the workload that controls pod.
func (dc *disruptionController) scaleOf(pod *corev1.Pod, ref *metav1.OwnerReference) (string, int32, error) {
	none := fmt.Errorf("found no controllers for pod %q", pod.Name)
	switch ref.Kind {
	case "ReplicaSet":
		rs, ok := dc.replicaSets.GetByName(pod.Namespace, ref.Name)
		if !ok || rs.UID != ref.UID {
			return "", 0, none
		}
		owner := controllerOf(rs)
		if owner == nil || owner.Kind != "Deployment" {
			return string(rs.UID), replicasOf(rs.Spec.Replicas), nil
		}
		if d, ok := dc.deployments.GetByName(pod.Namespace, owner.Name); ok && d.UID == owner.UID {
			return string(d.UID), replicasOf(d.Spec.Replicas), nil
		}
		// the Deployment is gone, so use the ReplicaSet's scale subresource
		return string(rs.UID), replicasOf(rs.Spec.Replicas), nil
	case "StatefulSet":
		if set, ok := dc.statefulSets.GetByName(pod.Namespace, ref.Name); ok && set.UID == ref.UID {
			return string(set.UID), replicasOf(set.Spec.Replicas), nil
		}
		return "", 0, none
	case "ReplicationController":
		if rc, ok := dc.replicationControllers.GetByName(pod.Namespace, ref.Name); ok && rc.UID == ref.UID {
			return string(rc.UID), replicasOf(rc.Spec.Replicas), nil
		}
		return "", 0, none
	}
	if r := api.ResourceByGVK(schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind)); r != nil && dc.release.PDBsUseScaleSubresource {
		return "", 0, fmt.Errorf("%s does not implement the scale subresource", r.GroupResource())
	}
	return "", 0, none
}

// disruptedPods returns the evictions that are still in progress, and the time until the first of them times out.
func (dc *disruptionController) disruptedPods(budget *policyv1.PodDisruptionBudget) (map[string]metav1.Time, time.Duration) {
	if len(budget.Status.DisruptedPods) == 0 {
		return nil, 0
	}
	now := dc.process.Machine().Clock().Now()
	left := map[string]metav1.Time{}
	recheck := time.Duration(0)
	for _, name := range slices.Sorted(maps.Keys(budget.Status.DisruptedPods)) {
		pod, exists := dc.pods.GetByName(budget.Namespace, name)
		if !exists || pod.DeletionTimestamp != nil || !api.SelectorMatches(budget.Spec.Selector, pod.Labels) {
			continue
		}
		at := budget.Status.DisruptedPods[name]
		until := at.Add(evictedPodDeletionTimeout).Sub(now)
		if until < 0 {
			dc.recordEvent(pod, corev1.EventTypeWarning, "NotDeleted", fmt.Sprintf(
				"Pod was expected by PDB %s/%s to be deleted but it wasn't", budget.Namespace, budget.Namespace))
			continue
		}
		left[pod.Name] = at
		if recheck == 0 || until < recheck {
			recheck = max(until, 1)
		}
	}
	return left, recheck
}

// setAllowedCondition sets the DisruptionAllowed condition from status.disruptionsAllowed (component-helpers
// apps/poddisruptionbudget).
func (dc *disruptionController) setAllowedCondition(budget *policyv1.PodDisruptionBudget) {
	c := metav1.Condition{Status: metav1.ConditionFalse, Reason: policyv1.InsufficientPodsReason,
		ObservedGeneration: budget.Status.ObservedGeneration, LastTransitionTime: dc.now()}
	if budget.Status.DisruptionsAllowed > 0 {
		c.Status, c.Reason = metav1.ConditionTrue, policyv1.SufficientPodsReason
	}
	setDisruptionAllowed(budget, c)
}

// setDisruptionAllowed stores c as the PDB's DisruptionAllowed condition. The transition time changes only if the
// status does.
func setDisruptionAllowed(budget *policyv1.PodDisruptionBudget, c metav1.Condition) {
	c.Type = policyv1.DisruptionAllowedCondition
	for _, old := range budget.Status.Conditions {
		if old.Type == c.Type && old.Status == c.Status {
			c.LastTransitionTime = old.LastTransitionTime
		}
	}
	budget.Status.Conditions = append(slices.DeleteFunc(slices.Clone(budget.Status.Conditions),
		func(old metav1.Condition) bool { return old.Type == c.Type }), c)
}

// enqueueStaleCheck queues a pod with a DisruptionTarget condition for the time when the condition becomes stale.
func (dc *disruptionController) enqueueStaleCheck(pod *corev1.Pod) {
	if wait, marked := dc.timeUntilConditionStale(pod); marked {
		dc.stalePodQueue.AddAfter(api.KeyOf(pod), wait)
	}
}

// timeUntilConditionStale returns the time until the pod's DisruptionTarget condition becomes stale. marked is false if the pod has
// no such condition to reset.
func (dc *disruptionController) timeUntilConditionStale(pod *corev1.Pod) (wait time.Duration, marked bool) {
	if pod.DeletionTimestamp != nil || isPodTerminal(pod) || !dc.release.SetsDisruptionTargetCondition {
		return 0, false
	}
	c := podCondition(pod, corev1.DisruptionTarget)
	if c == nil || c.Status != corev1.ConditionTrue || c.Reason == corev1.PodReasonTerminationByKubelet {
		return 0, false
	}
	return max(c.LastTransitionTime.Add(stalePodDisruptionTimeout).Sub(dc.process.Machine().Clock().Now()), 0), true
}

// syncStaleDisruptionCondition sets DisruptionTarget to False on a pod that was marked for disruption but never deleted.
func (dc *disruptionController) syncStaleDisruptionCondition(p *sim.Proc, key api.Key) error {
	pod, ok := dc.pods.Get(key)
	if !ok {
		return nil
	}
	wait, marked := dc.timeUntilConditionStale(pod)
	if wait > 0 {
		dc.stalePodQueue.AddAfter(key, wait)
	}
	if wait > 0 || !marked {
		return nil
	}
	copied := copyWithMutableConditions(pod)
	setPodCondition(copied, corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionFalse,
		LastTransitionTime: dc.now()})
	_, err := api.UpdateStatus(p, dc.client, copied)
	return err
}

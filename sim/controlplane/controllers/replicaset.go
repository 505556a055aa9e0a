package controllers

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's ReplicaSet controller (pkg/controller/replicaset, v1.36): adoption, expectations,
// slow start, the order in which pods are deleted, and status.

const (
	// burstReplicas limits the pod creations or deletions per sync (pkg/controller/replicaset BurstReplicas).
	burstReplicas = 500
	// statusUpdateRetries is how many times a failed status update is retried, as in pkg/controller/replicaset.
	statusUpdateRetries = 1
)

// replicaSetController maintains the desired number of pods for each ReplicaSet.
type replicaSetController struct {
	*replicaManager
	podCounters        map[types.UID]*incrementalPodCounter
	replicaSetFreeList sim.FreeList[appsv1.ReplicaSet] // recycled copies from completed status updates
}

func newReplicaSetController(m *manager) *replicaSetController {
	rsc := &replicaSetController{replicaManager: newReplicaManager(m, "replicaset-controller"),
		podCounters: map[types.UID]*incrementalPodCounter{}}
	rsc.resolveOwnerRef = func(namespace string, ref *metav1.OwnerReference) (replicaOwner, bool) {
		if ref == nil || ref.Kind != "ReplicaSet" {
			return replicaOwner{}, false
		}
		rs, ok := rsc.replicaSets.GetByName(namespace, ref.Name)
		if !ok || rs.UID != ref.UID {
			return replicaOwner{}, false
		}
		return replicaOwner{api.KeyOf(rs), rs.Spec.MinReadySeconds}, true
	}
	rsc.enqueueOwnersForOrphan = func(pod *corev1.Pod) {
		for i := range rsc.replicaSets.Len() {
			rs := rsc.replicaSets.At(i)
			if rs.Namespace == pod.Namespace && selectorMatchesLabels(rs.Spec.Selector, pod.Labels) {
				rsc.queue.Add(api.KeyOf(rs))
			}
		}
	}
	m.pods.AddDeltaCallback(rsc.updatePodCounter)
	m.replicaSets.AddHandler(controlplane.InformerHandler[*appsv1.ReplicaSet]{
		OnAdd:    func(rs *appsv1.ReplicaSet) { rsc.queue.Add(api.KeyOf(rs)) },
		OnUpdate: func(old, rs *appsv1.ReplicaSet) { rsc.ownerUpdated(old, rs) },
		OnDelete: func(rs *appsv1.ReplicaSet, _ bool) {
			rsc.expectations.Delete(api.KeyOf(rs))
			delete(rsc.podCounters, rs.UID)
			rsc.queue.Add(api.KeyOf(rs))
		},
	})
	rsc.watchPods()
	return rsc
}

func (rsc *replicaSetController) run() {
	rsc.whenSynced("replicaset", func(*sim.Proc) {
		rsc.queue.RunRetrying("replicaset", int(rsc.options.ConcurrentReplicaSetSyncs), 0, rsc.sync)
	}, rsc.pods, rsc.replicaSets)
}

// selectorMatchesLabels reports whether selector matches the label set. An invalid or empty selector matches nothing.
func selectorMatchesLabels(selector *metav1.LabelSelector, set map[string]string) bool {
	return !api.IsEmptySelector(selector) && api.SelectorMatches(selector, set)
}

func (rsc *replicaSetController) sync(p *sim.Proc, key api.Key) error {
	rs, ok := rsc.replicaSets.Get(key)
	if !ok {
		rsc.expectations.Delete(key)
		return nil
	}
	satisfied := rsc.expectations.Satisfied(key) && rs.DeletionTimestamp == nil &&
		!(rs.Status.Replicas > 0 && rsc.kernel.Broken("replacement"))
	count, settled := rsc.cachedPodCount(rs)
	var manageErr error
	var active []*corev1.Pod // nil if the cached counts suffice, which they never do with minReadySeconds
	missing := int(replicasOf(rs.Spec.Replicas)) - count.active
	switch {
	case settled && missing > 0 && satisfied: // fast path: scaling up needs only the count, not the pods
		manageErr = rsc.createReplicas(p, missing, rs, &rs.Spec.Template)
	case !settled || satisfied && missing < 0:
		owned := rsc.ownedOrAdoptablePods(rs)
		c := controllerRefManager[*corev1.Pod]{manager: rsc.manager, owner: rs,
			matchesSelector: func(pod *corev1.Pod) bool { return selectorMatchesLabels(rs.Spec.Selector, pod.Labels) }}
		var err error
		active, err = c.adoptAndRelease(p, filterActivePods(owned))
		if err != nil {
			return err
		}
		count = countPods(rs, active, owned)
		missing = int(replicasOf(rs.Spec.Replicas)) - len(active)
		if satisfied && missing > 0 {
			manageErr = rsc.createReplicas(p, missing, rs, &rs.Spec.Template)
		} else if satisfied && missing < 0 {
			manageErr = rsc.deleteReplicas(p, rsc.podsToDelete(active, rsc.relatedPods(rs), -missing), rs)
		}
		// Recompute availability, because it depends on the time, which has advanced.
		count.available = countAvailable(active, rs.Spec.MinReadySeconds, rsc.now())
	}
	checkedAt := rsc.now()
	status := rsc.calculateStatus(rs, count, manageErr)
	if err := rsc.updateStatus(p, rs, status); err != nil {
		return err
	}
	if manageErr != nil {
		return manageErr
	}
	if rs.Spec.MinReadySeconds > 0 && status.ReadyReplicas != status.AvailableReplicas {
		rsc.queue.AddAfter(key, rsc.availabilityCheckDelay(active, rs.Spec.MinReadySeconds, checkedAt, rsc.release.ReplicaSetResyncsAtMinReady))
	}
	return nil
}

func filterActivePods(pods []*corev1.Pod) []*corev1.Pod {
	active := make([]*corev1.Pod, 0, len(pods))
	for _, pod := range pods {
		if isPodActive(pod) {
			active = append(active, pod)
		}
	}
	return active
}

// relatedPods returns the pods of all ReplicaSets that have the same owner as rs.
func (rsc *replicaSetController) relatedPods(rs *appsv1.ReplicaSet) []*corev1.Pod {
	related := []*appsv1.ReplicaSet{rs}
	if uid := controllerUID(rs); uid != "" {
		related = rsc.rsByOwner.Get(uid)
	}
	var pods []*corev1.Pod
	for _, other := range related {
		pods = append(pods, rsc.podsByOwner.Get(string(other.UID))...)
	}
	return pods
}

func (rsc *replicaSetController) calculateStatus(rs *appsv1.ReplicaSet, count replicaSetPodCounts,
	manageErr error) appsv1.ReplicaSetStatus {
	status := *rs.Status.DeepCopy()
	status.Replicas, status.FullyLabeledReplicas = int32(count.active), int32(count.fullyLabeled)
	status.ReadyReplicas, status.AvailableReplicas = int32(count.ready), int32(count.available)
	terminating := int32(count.terminating)
	if rsc.release.TerminatingReplicas {
		status.TerminatingReplicas = &terminating
	}
	failed := slices.ContainsFunc(status.Conditions, isReplicaFailure)
	if manageErr != nil && !failed {
		reason := "FailedCreate"
		if count.active > int(replicasOf(rs.Spec.Replicas)) {
			reason = "FailedDelete"
		}
		status.Conditions = append(status.Conditions, appsv1.ReplicaSetCondition{Type: appsv1.ReplicaSetReplicaFailure,
			Status: corev1.ConditionTrue, LastTransitionTime: rsc.now(), Reason: reason, Message: manageErr.Error()})
	} else if manageErr == nil && failed {
		status.Conditions = slices.DeleteFunc(status.Conditions, isReplicaFailure)
	}
	return status
}

func isReplicaFailure(c appsv1.ReplicaSetCondition) bool {
	return c.Type == appsv1.ReplicaSetReplicaFailure
}

// updateStatus writes the ReplicaSet's status if it has changed.
func (rsc *replicaSetController) updateStatus(p *sim.Proc, rs *appsv1.ReplicaSet,
	status appsv1.ReplicaSetStatus) error {
	old := &rs.Status
	if old.Replicas == status.Replicas && old.FullyLabeledReplicas == status.FullyLabeledReplicas &&
		old.ReadyReplicas == status.ReadyReplicas && old.AvailableReplicas == status.AvailableReplicas &&
		ptr.Equal(old.TerminatingReplicas, status.TerminatingReplicas) && rs.Generation == old.ObservedGeneration &&
		len(old.Conditions) == len(status.Conditions) {
		return nil
	}
	status.ObservedGeneration = rs.Generation
	for try := 0; ; try++ {
		copied := rsc.replicaSetFreeList.Get()
		*copied = *rs // a shallow copy suffices, because only the status is written
		copied.Status = status
		_, err := api.UpdateStatus(p, rsc.client, copied)
		if err == nil {
			rsc.replicaSetFreeList.Put(copied)
		}
		if err == nil || try >= statusUpdateRetries {
			return err
		}
		if rs, err = api.GetObject[*appsv1.ReplicaSet](p, rsc.client, rs.Namespace, rs.Name); err != nil {
			return err
		}
	}
}

// replicasOf returns *n, or the default of 1 if n is nil.
func replicasOf(n *int32) int32 {
	if n == nil {
		return 1
	}
	return *n
}

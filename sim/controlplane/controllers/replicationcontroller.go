package controllers

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's ReplicationController controller (pkg/controller/replication, v1.36): the ReplicaSet
// controller applied to the older kind.

// replicationController maintains the desired number of pods for each ReplicationController.
type replicationController struct {
	*replicaManager
	controllers *controlplane.Informer[*corev1.ReplicationController]
}

func newReplicationController(m *manager) *replicationController {
	rm := &replicationController{replicaManager: newReplicaManager(m, "replication-controller"),
		controllers: informerFor[*corev1.ReplicationController](m, api.ReplicationControllers)}
	rm.resolveOwnerRef = func(namespace string, ref *metav1.OwnerReference) (replicaOwner, bool) {
		if ref == nil || ref.Kind != "ReplicationController" {
			return replicaOwner{}, false
		}
		rc, ok := rm.controllers.GetByName(namespace, ref.Name)
		if !ok || rc.UID != ref.UID {
			return replicaOwner{}, false
		}
		return replicaOwner{api.KeyOf(rc), rc.Spec.MinReadySeconds}, true
	}
	rm.enqueueOwnersForOrphan = func(pod *corev1.Pod) {
		for i := range rm.controllers.Len() {
			if rc := rm.controllers.At(i); rc.Namespace == pod.Namespace && rcSelectsPod(rc, pod) {
				rm.queue.Add(api.KeyOf(rc))
			}
		}
	}
	rm.controllers.AddHandler(controlplane.InformerHandler[*corev1.ReplicationController]{
		OnAdd:    func(rc *corev1.ReplicationController) { rm.queue.Add(api.KeyOf(rc)) },
		OnUpdate: func(old, rc *corev1.ReplicationController) { rm.ownerUpdated(old, rc) },
		OnDelete: func(rc *corev1.ReplicationController, _ bool) { rm.queue.Add(api.KeyOf(rc)) },
	})
	rm.watchPods()
	return rm
}

func rcSelectsPod(rc *corev1.ReplicationController, pod *corev1.Pod) bool {
	return len(rc.Spec.Selector) > 0 && api.HasLabels(pod.Labels, rc.Spec.Selector)
}

func (rm *replicationController) run() {
	rm.whenSynced("replicationmanager", func(*sim.Proc) {
		rm.queue.RunRetrying("replicationmanager", int(rm.options.ConcurrentRCSyncs), 0, rm.sync)
	}, rm.pods, rm.controllers)
}

func (rm *replicationController) sync(p *sim.Proc, key api.Key) error {
	rc, ok := rm.controllers.Get(key)
	if !ok {
		rm.expectations.Delete(key)
		return nil
	}
	satisfied := rm.expectations.Satisfied(key)
	owned, err := rm.claimPods(p, rc, func(pod *corev1.Pod) bool { return rcSelectsPod(rc, pod) })
	if err != nil {
		return err
	}
	active := filterActivePods(owned)
	var manageErr error
	if satisfied && rc.DeletionTimestamp == nil {
		missing := int(replicasOf(rc.Spec.Replicas)) - len(active)
		if missing > 0 {
			manageErr = rm.createReplicas(p, missing, rc, rc.Spec.Template)
		} else if missing < 0 {
			manageErr = rm.deleteReplicas(p, rm.podsToDelete(slices.Clone(active), active, -missing), rc)
		}
	}
	checkedAt := rm.now()
	status := rm.calculateStatus(rc, active, manageErr)
	if err := rm.updateStatus(p, rc, status); err != nil {
		return err
	}
	if rc.Spec.MinReadySeconds > 0 && status.ReadyReplicas != status.AvailableReplicas {
		rm.queue.AddAfter(key, rm.availabilityCheckDelay(active, rc.Spec.MinReadySeconds, checkedAt, rm.release.ReplicaSetResyncsAtMinReady))
	}
	return manageErr
}

// calculateStatus computes the ReplicationController's status from its active pods.
func (rm *replicationController) calculateStatus(rc *corev1.ReplicationController, active []*corev1.Pod,
	manageErr error) corev1.ReplicationControllerStatus {
	status := *rc.Status.DeepCopy()
	status.Replicas = int32(len(active))
	status.FullyLabeledReplicas = 0
	status.ReadyReplicas = 0
	status.AvailableReplicas = int32(countAvailable(active, rc.Spec.MinReadySeconds, rm.now()))
	for _, pod := range active {
		if api.HasLabels(pod.Labels, rc.Spec.Template.Labels) {
			status.FullyLabeledReplicas++
		}
		if isPodReady(pod) {
			status.ReadyReplicas++
		}
	}
	isFailure := func(c corev1.ReplicationControllerCondition) bool {
		return c.Type == corev1.ReplicationControllerReplicaFailure
	}
	failed := slices.ContainsFunc(status.Conditions, isFailure)
	if manageErr == nil {
		status.Conditions = slices.DeleteFunc(status.Conditions, isFailure)
	} else if !failed {
		reason := "FailedCreate"
		if len(active) > int(replicasOf(rc.Spec.Replicas)) {
			reason = "FailedDelete"
		}
		status.Conditions = append(status.Conditions, corev1.ReplicationControllerCondition{
			Type: corev1.ReplicationControllerReplicaFailure, Status: corev1.ConditionTrue, LastTransitionTime: rm.now(),
			Reason: reason, Message: manageErr.Error()})
	}
	return status
}

// updateStatus writes the ReplicationController's status if it has changed.
func (rm *replicationController) updateStatus(p *sim.Proc, rc *corev1.ReplicationController,
	status corev1.ReplicationControllerStatus) error {
	old := &rc.Status
	if old.Replicas == status.Replicas && old.FullyLabeledReplicas == status.FullyLabeledReplicas &&
		old.ReadyReplicas == status.ReadyReplicas && old.AvailableReplicas == status.AvailableReplicas &&
		rc.Generation == old.ObservedGeneration && len(old.Conditions) == len(status.Conditions) {
		return nil
	}
	copied := *rc // a shallow copy suffices, because only the status is written
	copied.Status = status
	copied.Status.ObservedGeneration = rc.Generation
	_, err := api.UpdateStatus(p, rm.client, &copied)
	return err
}

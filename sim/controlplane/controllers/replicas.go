package controllers

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models the logic shared by ReplicaSets and ReplicationControllers (pkg/controller/replicaset/replica_set.go, v1.36):
// finding the owner of a changed pod, creating missing pods and deleting surplus ones.

// replicaManager maintains the desired number of pods for the owners of one kind.
type replicaManager struct {
	*manager
	podControl   *podControl
	queue        *controlplane.WorkQueue[api.Key]
	expectations *controlplane.Expectations
	// resolveOwnerRef returns the owner that ref refers to, or false if it is of another kind or no longer exists.
	resolveOwnerRef func(namespace string, ref *metav1.OwnerReference) (replicaOwner, bool)
	// enqueueOwnersForOrphan queues the owners that might adopt an orphaned pod.
	enqueueOwnersForOrphan func(orphan *corev1.Pod)
}

type replicaOwner struct {
	key             api.Key
	minReadySeconds int32
}

func newReplicaManager(m *manager, component string) *replicaManager {
	return &replicaManager{manager: m, podControl: newPodControl(m, component),
		queue:        controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits()),
		expectations: controlplane.NewExpectations(m.kernel)}
}

// ownerUpdated queues an updated owner. If the owner was recreated with the same name, its expectations are reset.
func (r *replicaManager) ownerUpdated(old, owner api.Object) {
	if old.GetUID() != owner.GetUID() {
		r.expectations.Delete(api.KeyOf(old))
	}
	r.queue.Add(api.KeyOf(owner))
}

func (r *replicaManager) watchPods() {
	r.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{
		OnAdd: r.addPod, OnUpdate: r.updatePod,
		OnDelete: func(pod *corev1.Pod, _ bool) { r.deletePod(pod) },
	})
}

func (r *replicaManager) addPod(pod *corev1.Pod) {
	if pod.DeletionTimestamp != nil {
		r.deletePod(pod) // after a controller restart, a pod may already be terminating when it is first seen
		return
	}
	if ref := controllerOf(pod); ref != nil {
		if owner, ok := r.resolveOwnerRef(pod.Namespace, ref); ok {
			r.expectations.CreationObserved(owner.key)
			r.queue.AddAfter(owner.key, controlplane.SettlingOf(r.kernel).BatchPeriod())
		}
		return
	}
	r.enqueueMatching(pod)
}

func (r *replicaManager) updatePod(old, pod *corev1.Pod) {
	relabelled := !api.SameLabels(old.Labels, pod.Labels)
	if pod.DeletionTimestamp != nil {
		r.deletePod(pod)
		if relabelled {
			r.deletePod(old)
		}
		return
	}
	ref, before := controllerOf(pod), controllerOf(old)
	moved := controllerUID(pod) != controllerUID(old)
	if moved && before != nil {
		if owner, ok := r.resolveOwnerRef(old.Namespace, before); ok {
			r.queue.Add(owner.key)
		}
	}
	if ref != nil {
		owner, ok := r.resolveOwnerRef(pod.Namespace, ref)
		if !ok {
			return
		}
		r.queue.AddAfter(owner.key, controlplane.SettlingOf(r.kernel).BatchPeriod())
		if !isPodReady(old) && isPodReady(pod) && owner.minReadySeconds > 0 {
			r.queue.AddAfter(owner.key, time.Duration(owner.minReadySeconds)*time.Second)
		}
		return
	}
	if relabelled || moved {
		r.enqueueMatching(pod)
	}
}

func (r *replicaManager) deletePod(pod *corev1.Pod) {
	if owner, ok := r.resolveOwnerRef(pod.Namespace, controllerOf(pod)); ok {
		r.expectations.DeletionObserved(owner.key, api.KeyOf(pod))
		r.queue.Add(owner.key)
	}
}

func (r *replicaManager) enqueueMatching(pod *corev1.Pod) {
	if len(pod.Labels) > 0 {
		r.enqueueOwnersForOrphan(pod)
	}
}

// createReplicas creates the missing pods (the scale-up half of upstream's manageReplicas).
func (r *replicaManager) createReplicas(p *sim.Proc, missing int, owner api.Object,
	template *corev1.PodTemplateSpec) error {
	key := api.KeyOf(owner)
	cause := r.kernel.Cause()
	ref := ownerReference(owner)
	count := min(missing, burstReplicas)
	r.expectations.ExpectCreations(key, count)
	created, err := controlplane.SlowStartBatch(p, count, func(p *sim.Proc, _ int) error {
		p.SetCause(cause)
		err := r.podControl.create(p, r.podControl.podFromTemplate(template, owner, ref), owner)
		if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
			return nil
		}
		return err
	})
	for range count - created {
		r.expectations.CreationObserved(key)
	}
	return err
}

// deleteReplicas deletes surplus pods (the scale-down half of upstream's manageReplicas).
func (r *replicaManager) deleteReplicas(p *sim.Proc, victims []*corev1.Pod, owner api.Object) error {
	key, cause := api.KeyOf(owner), r.kernel.Cause()
	keys := make([]api.Key, len(victims))
	for i, pod := range victims {
		keys[i] = api.KeyOf(pod)
	}
	r.expectations.ExpectDeletions(key, keys)
	_, err := controlplane.RunInParallel(p, len(victims), func(p *sim.Proc, i int) error {
		p.SetCause(cause)
		err := r.podControl.delete(p, victims[i], owner)
		if err != nil {
			r.expectations.DeletionObserved(key, keys[i])
		}
		if api.IsNotFound(err) {
			return nil
		}
		return err
	})
	return err
}

// podsToDelete returns up to excess of the active pods, in order of preference for deletion. It prefers pods on nodes
// that have many of the related pods.
func (r *replicaManager) podsToDelete(active, related []*corev1.Pod, excess int) []*corev1.Pod {
	count := min(excess, burstReplicas)
	if count >= len(active) {
		return active
	}
	onNode := map[string]int{}
	for _, pod := range related {
		if isPodActive(pod) && r.release.ScaleDownRanksByNode {
			onNode[pod.Spec.NodeName]++
		}
	}
	leavesOnePod := len(active)-count == 1 && len(related) <= len(active)
	if leavesOnePod && r.options.shouldDeleteLast != nil && slices.ContainsFunc(active, r.options.shouldDeleteLast) {
		clear(onNode) // Ignore how many pods each node has, so that a pod selected by deleteLast survives, as it could under another random placement.
	}
	order := podDeletionOrder{now: r.wallClockNow(), relatedPodsPerNode: onNode, useLogarithmicAge: r.release.LogarithmicScaleDown,
		useDeletionCost: r.release.PodDeletionCost, shouldDeleteLast: r.options.shouldDeleteLast}
	slices.SortStableFunc(active, order.compare)
	return active[:count]
}

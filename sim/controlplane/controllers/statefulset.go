package controllers

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/validation"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's StatefulSet controller (pkg/controller/statefulset, v1.36): stable identities,
// ordered and parallel pod management, adoption, RollingUpdate with partition and maxUnavailable, OnDelete, start
// ordinals, and claims and their retention.

// statefulSetController manages the pods and claims of StatefulSets.
type statefulSetController struct {
	*manager
	sets       *controlplane.Informer[*appsv1.StatefulSet]
	claims     *controlplane.Informer[*corev1.PersistentVolumeClaim]
	podControl *podControl
	history    *revisionHistory
	queue      *controlplane.WorkQueue[api.Key]
}

func newStatefulSetController(m *manager) *statefulSetController {
	ssc := &statefulSetController{manager: m, claims: informerFor[*corev1.PersistentVolumeClaim](m,
		api.PersistentVolumeClaims), sets: informerFor[*appsv1.StatefulSet](m, api.StatefulSets),
		podControl: newPodControl(m, "statefulset-controller"), history: newRevisionHistory(m),
		queue: controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits())}
	ssc.sets.AddHandler(controlplane.InformerHandler[*appsv1.StatefulSet]{
		OnAdd:    func(set *appsv1.StatefulSet) { ssc.queue.Add(api.KeyOf(set)) },
		OnUpdate: func(_, set *appsv1.StatefulSet) { ssc.queue.Add(api.KeyOf(set)) },
		OnDelete: func(set *appsv1.StatefulSet, _ bool) { ssc.queue.Add(api.KeyOf(set)) },
	})
	m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{
		OnAdd:    func(pod *corev1.Pod) { ssc.podChanged(nil, pod) },
		OnUpdate: ssc.podChanged,
		OnDelete: func(pod *corev1.Pod, _ bool) { ssc.podChanged(pod, pod) },
	})
	return ssc
}

func (ssc *statefulSetController) run() {
	ssc.whenSynced("statefulset", func(*sim.Proc) {
		ssc.queue.RunRetrying("statefulset", int(ssc.options.ConcurrentStatefulSetSyncs), 0, ssc.sync)
	}, ssc.sets, ssc.pods, ssc.claims, ssc.history.revisions)
}

func (ssc *statefulSetController) ownerOf(pod *corev1.Pod) *appsv1.StatefulSet {
	return ownerOf(ssc.sets, "StatefulSet", pod)
}

// podChanged queues the StatefulSets affected by a new, updated or deleted pod. old is nil for a new pod.
func (ssc *statefulSetController) podChanged(old, pod *corev1.Pod) {
	if old != nil && controllerUID(old) != controllerUID(pod) {
		if set := ssc.ownerOf(old); set != nil {
			ssc.queue.Add(api.KeyOf(set))
		}
	}
	if controllerOf(pod) != nil {
		set := ssc.ownerOf(pod)
		if set == nil {
			return
		}
		ssc.queue.Add(api.KeyOf(set))
		if old != nil && !isPodReady(old) && isPodReady(pod) && set.Spec.MinReadySeconds > 0 {
			ssc.queue.AddAfter(api.KeyOf(set), time.Duration(set.Spec.MinReadySeconds+1)*time.Second)
		}
		return
	}
	if old != pod && mayHaveBecomeAdoptable(old, pod) {
		for i := range ssc.sets.Len() { // queue every StatefulSet that might adopt the orphan
			if set := ssc.sets.At(i); set.Namespace == pod.Namespace && selectorMatchesLabels(set.Spec.Selector, pod.Labels) {
				ssc.queue.Add(api.KeyOf(set))
			}
		}
	}
}

func (ssc *statefulSetController) sync(p *sim.Proc, key api.Key) error {
	set, ok := ssc.sets.Get(key)
	if !ok {
		return nil
	}
	all, current, update, err := ssc.history.statefulSetRevisions(p, set)
	if err != nil {
		return err
	}
	s := &statefulSetSync{statefulSetController: ssc, set: set, updateRevision: update, currentRevision: current}
	s.pods, err = ssc.claimPods(p, set, func(pod *corev1.Pod) bool {
		name, _ := splitOrdinal(pod.Name)
		return selectorMatchesLabels(set.Spec.Selector, pod.Labels) && name == set.Name
	})
	if err != nil {
		return err
	}
	checkedAt := ssc.now()
	if err = s.run(p); err != nil {
		return err
	}
	inUse := func(r *appsv1.ControllerRevision) bool {
		return r.Name == update.Name || r.Name == current.Name || slices.ContainsFunc(s.pods,
			func(pod *corev1.Pod) bool { return pod.Labels[appsv1.StatefulSetRevisionLabel] == r.Name })
	}
	old := slices.DeleteFunc(all, inUse)
	if err = ssc.history.truncate(p, old, set.Spec.RevisionHistoryLimit, inUse); err != nil {
		return err
	}
	awaited := s.ready
	// Older releases compare the available count with spec.replicas, so they do not requeue for a pod that is to be scaled down.
	if !ssc.release.StatefulSetHealthUsesMinReady {
		awaited = replicasOf(set.Spec.Replicas)
	}
	if set.Spec.MinReadySeconds > 0 && awaited != s.available {
		ssc.queue.AddAfter(key, ssc.availabilityCheckDelay(s.pods, set.Spec.MinReadySeconds, checkedAt, ssc.release.StatefulSetResyncsAtMinReady))
	}
	return nil
}

// statefulSetSync holds the state of one sync of a StatefulSet.
type statefulSetSync struct {
	*statefulSetController
	set                             *appsv1.StatefulSet
	currentRevision, updateRevision *appsv1.ControllerRevision
	// pods indexed by ordinal minus the start ordinal; nil where a pod is missing
	replicas             []*corev1.Pod
	condemned            []*corev1.Pod // pods outside the desired ordinal range, highest ordinal first
	pods                 []*corev1.Pod
	podsDeletedForUpdate int32 // number of pods deleted for the rolling update
	ready, available     int32
}

// run takes the next steps toward the StatefulSet's desired state and writes its status.
func (s *statefulSetSync) run(p *sim.Proc) error {
	s.splitReplicasAndCondemned()
	if s.set.DeletionTimestamp != nil {
		return s.updateStatus(p, s.pods)
	}
	err := s.reconcilePods(p)
	statusErr := s.updateStatus(p, append(s.replicas, s.condemned...))
	if err != nil {
		return err
	}
	return statusErr
}

// splitReplicasAndCondemned splits the pods into replicas, whose ordinals are in the desired range, and condemned pods.
func (s *statefulSetSync) splitReplicasAndCondemned() {
	// Cap the count, because an object restored from an etcd snapshot has not been validated.
	s.replicas = make([]*corev1.Pod, min(replicasOf(s.set.Spec.Replicas), validation.MaxPodsPerWorkload))
	for _, pod := range s.pods {
		_, n := splitOrdinal(pod.Name)
		switch i := n - s.startOrdinal(); {
		case i >= 0 && i < len(s.replicas):
			s.replicas[i] = pod
		case n >= 0:
			s.condemned = append(s.condemned, pod)
		}
	}
	slices.SortFunc(s.condemned, func(a, b *corev1.Pod) int {
		_, x := splitOrdinal(a.Name)
		_, y := splitOrdinal(b.Name)
		return y - x
	})
}

// startOrdinal returns the ordinal of the first replica.
func (s *statefulSetSync) startOrdinal() int {
	if s.set.Spec.Ordinals == nil || !s.release.StatefulSetStartOrdinal {
		return 0
	}
	return int(s.set.Spec.Ordinals.Start)
}

// updateStatus computes the StatefulSet's status from pods and writes it if it has changed. It skips nil pods.
func (s *statefulSetSync) updateStatus(p *sim.Proc, pods []*corev1.Pod) error {
	status := appsv1.StatefulSetStatus{ObservedGeneration: s.set.Generation, CurrentRevision: s.currentRevision.Name,
		UpdateRevision: s.updateRevision.Name, CollisionCount: new(int32), Conditions: s.set.Status.Conditions}
	if s.set.Status.CollisionCount != nil {
		*status.CollisionCount = *s.set.Status.CollisionCount
	}
	for _, pod := range pods {
		if pod == nil {
			continue
		}
		status.Replicas++
		if isRunningAndReady(pod) {
			status.ReadyReplicas++
			if isPodAvailable(pod, s.set.Spec.MinReadySeconds, s.now()) {
				status.AvailableReplicas++
			}
		}
		if pod.DeletionTimestamp == nil {
			if pod.Labels[appsv1.StatefulSetRevisionLabel] == s.currentRevision.Name {
				status.CurrentReplicas++
			}
			if pod.Labels[appsv1.StatefulSetRevisionLabel] == s.updateRevision.Name {
				status.UpdatedReplicas++
			}
		}
	}
	s.ready, s.available = status.ReadyReplicas, status.AvailableReplicas
	status.CurrentReplicas -= s.podsDeletedForUpdate
	s.completeUpdate(&status)
	old := &s.set.Status
	if old.ObservedGeneration >= status.ObservedGeneration && old.Replicas == status.Replicas &&
		old.ReadyReplicas == status.ReadyReplicas && old.AvailableReplicas == status.AvailableReplicas &&
		old.CurrentReplicas == status.CurrentReplicas && old.UpdatedReplicas == status.UpdatedReplicas &&
		old.CurrentRevision == status.CurrentRevision && old.UpdateRevision == status.UpdateRevision {
		return nil
	}
	copied := s.set.DeepCopy()
	copied.Status = status
	_, err := api.UpdateStatus(p, s.client, copied)
	return err
}

// completeUpdate makes the update revision the current one once all replicas are updated and ready.
func (s *statefulSetSync) completeUpdate(status *appsv1.StatefulSetStatus) {
	wanted := replicasOf(s.set.Spec.Replicas)
	// Older releases compare with status.replicas instead of spec.replicas. This changed together with the replacement of Succeeded pods, in
	// kubernetes PR 121389 (stateful_set_utils.go).
	if !s.release.StatefulSetReplacesSucceeded {
		wanted = status.Replicas
	}
	if (s.set.Spec.UpdateStrategy.Type == appsv1.RollingUpdateStatefulSetStrategyType || s.release.StatefulSetCompletesOnDelete) &&
		status.UpdatedReplicas == wanted && status.ReadyReplicas == wanted && status.Replicas == wanted {
		status.CurrentReplicas, status.CurrentRevision = status.UpdatedReplicas, status.UpdateRevision
	}
}

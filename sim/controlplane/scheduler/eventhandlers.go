package scheduler

import (
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"ksim/sim/api"
	"ksim/sim/controlplane"
	fwk "ksim/sim/controlplane/scheduler/framework"
	"ksim/sim/controlplane/scheduler/plugins"
	"ksim/sim/controlplane/scheduler/queue"
)

// Models kube-scheduler's event handlers (pkg/scheduler/eventhandlers.go, v1.36). Leaves out: CSI drivers, devices, pod
// groups.

func (s *Scheduler) addEventHandlers() {
	inf := &s.informers
	inf.nodes.AddHandler(controlplane.InformerHandler[*corev1.Node]{OnAdd: s.addNodeToCache, OnUpdate: s.updateNodeInCache,
		OnDelete: func(node *corev1.Node, _ bool) { s.deleteNodeFromCache(node) }})
	inf.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{OnAdd: s.addPod, OnUpdate: s.updatePod,
		OnDelete: func(pod *corev1.Pod, final bool) {
			s.deletePod(pod)
			if !final && s.cache.IsAssumed(pod.UID) { // the binding may have succeeded while the watch was down
				s.releaseAssumedPod(pod)
			}
		}})
	inf.claims.AddHandler(controlplane.InformerHandler[*corev1.PersistentVolumeClaim]{
		OnAdd: func(claim *corev1.PersistentVolumeClaim) {
			s.requeueOnChange(fwk.ClusterChange{Event: newClusterEvent(fwk.PersistentVolumeClaim, fwk.Add), NewPVC: claim})
		},
		OnUpdate: func(_, claim *corev1.PersistentVolumeClaim) {
			s.requeueOnChange(fwk.ClusterChange{Event: newClusterEvent(fwk.PersistentVolumeClaim, fwk.Update), NewPVC: claim})
		}})
	inf.storageClasses.AddHandler(controlplane.InformerHandler[*storagev1.StorageClass]{
		OnAdd: func(*storagev1.StorageClass) {
			s.requeueOnChange(fwk.ClusterChange{Event: newClusterEvent(fwk.StorageClass, fwk.Add)})
		}})
	inf.volumes.AddHandler(controlplane.InformerHandler[*corev1.PersistentVolume]{
		OnAdd: func(*corev1.PersistentVolume) {
			s.requeueOnChange(fwk.ClusterChange{Event: newClusterEvent(fwk.PersistentVolume, fwk.Add)})
		},
		OnUpdate: func(_, _ *corev1.PersistentVolume) {
			s.requeueOnChange(fwk.ClusterChange{Event: newClusterEvent(fwk.PersistentVolume, fwk.Update)})
		}})
	if !s.features.RequeueOnlyOnPluginEvents { // Service changes mattered to the ServiceAffinity predicate
		changed := func() { s.requeueOnChange(fwk.ClusterChange{Event: newClusterEvent(fwk.Service, fwk.Update)}) }
		inf.services.AddHandler(controlplane.InformerHandler[*corev1.Service]{OnAdd: func(*corev1.Service) { changed() },
			OnUpdate: func(_, _ *corev1.Service) { changed() }, OnDelete: func(*corev1.Service, bool) { changed() }})
	}
}

func newClusterEvent(resource fwk.EventResource, action fwk.ActionType) fwk.ClusterEvent {
	return fwk.ClusterEvent{Resource: resource, Action: action}
}

func (s *Scheduler) requeueOnChange(change fwk.ClusterChange) {
	if !s.queue.CanIgnoreClusterEvents() {
		s.queue.MoveAllToActiveOrBackoffQueue(change, nil)
	}
}

func (s *Scheduler) addNodeToCache(node *corev1.Node) {
	s.cache.AddNode(node)
	if !s.queue.CanIgnoreClusterEvents() {
		s.queue.MoveAllToActiveOrBackoffQueue(fwk.ClusterChange{Event: newClusterEvent(fwk.Node, fwk.Add), NewNode: node},
			s.preCheckForNode(node.Name))
	}
}

func (s *Scheduler) updateNodeInCache(old, node *corev1.Node) {
	s.cache.AddNode(node)
	if s.queue.CanIgnoreClusterEvents() {
		return
	}
	if !s.features.BackoffEnabled { // up to v1.13, any node update requeues pods, even a heartbeat
		s.requeueOnChange(fwk.ClusterChange{Event: newClusterEvent(fwk.Node, fwk.Update), OldNode: old, NewNode: node})
		return
	}
	for _, happened := range fwk.NodeSchedulingPropertiesChange(old, node) {
		s.queue.MoveAllToActiveOrBackoffQueue(fwk.ClusterChange{Event: happened, OldNode: old, NewNode: node},
			s.preCheckForNode(node.Name))
	}
}

func (s *Scheduler) deleteNodeFromCache(node *corev1.Node) {
	if s.features.RequeueOnNodeDelete {
		s.requeueOnChange(fwk.ClusterChange{Event: newClusterEvent(fwk.Node, fwk.Delete), OldNode: node})
	}
	s.cache.RemoveNode(node)
}

// preCheckForNode returns a check that limits a node event to the pods that could run on the node. It returns nil in
// releases that use queueing hints instead.
func (s *Scheduler) preCheckForNode(name string) queue.PreEnqueueCheck {
	if s.features.QueueingHints || !s.features.RequeueOnlyOnPluginEvents {
		return nil
	}
	node := s.cache.Node(name)
	return func(pod *fwk.PodInfo) bool {
		if node == nil || !plugins.AdmissionCheck(pod, node) {
			return false
		}
		_, repelled := node.UntoleratedTaint(pod.Pod.Spec.Tolerations)
		return !repelled
	}
}

func isAssigned(pod *corev1.Pod) bool { return pod.Spec.NodeName != "" }

// isResponsibleFor reports whether pod is meant for this scheduler.
func isResponsibleFor(pod *corev1.Pod) bool {
	return pod.Spec.SchedulerName == defaultSchedulerName || pod.Spec.SchedulerName == ""
}

func (s *Scheduler) addPod(pod *corev1.Pod) {
	switch {
	case isAssigned(pod):
		s.addAssignedPodToCache(pod)
	case isResponsibleFor(pod):
		s.queue.Add(s.cache.PodInfo(pod))
	}
}

func (s *Scheduler) updatePod(old, pod *corev1.Pod) {
	switch {
	case old.UID != pod.UID, isAssigned(old) && old.Spec.NodeName != pod.Spec.NodeName:
		s.replacePod(old, pod)
	case isAssigned(old):
		s.updateAssignedPodInCache(old, pod)
	case isAssigned(pod): // the pod was just bound, so it is new to the cache
		s.addAssignedPodToCache(pod)
		s.queue.Delete(pod.UID)
	case isResponsibleFor(old):
		s.updatePodInSchedulingQueue(old, pod)
	}
}

// replacePod handles an update that only a relist can report: the pod was recreated with the same name, or a restore of etcd
// has undone its binding. If the pod is now on another node, the scheduler considers its cache corrupted and exits, except that v1.19 to
// v1.23 recognize a recreated pod by its UID. Since v1.35, it also exits if the pod no longer has a node.
func (s *Scheduler) replacePod(old, pod *corev1.Pod) {
	knownAsRecreated := s.features.ComparesPodUIDs && old.UID != pod.UID
	if isAssigned(old) && old.Spec.NodeName != pod.Spec.NodeName &&
		(s.features.ExitsOnUnassignedPod || isAssigned(pod) && !knownAsRecreated) {
		status := s.features.CorruptCacheExitStatus
		s.options.Exit(status, "Pod updated on a different node than previously added to. Scheduler cache is corrupted and "+
			"can badly affect scheduling decisions")
		return
	}
	s.deletePod(old)
	s.addPod(pod)
}

func (s *Scheduler) deletePod(pod *corev1.Pod) {
	delete(s.lastFailureMessage, pod.UID)
	switch {
	case isAssigned(pod):
		s.cache.RemovePod(pod.UID)
		s.requeueOnChange(assignedPodDeleteChange(pod))
	case isResponsibleFor(pod):
		s.queue.Delete(pod.UID)
		if s.cache.IsAssumed(pod.UID) {
			s.forgetDeletedPod(pod)
		} else if pod.Status.NominatedNodeName != "" && s.features.RequeueOnNominationLoss {
			// The space reserved by the nomination is free for other pods again.
			s.queue.MoveAllToActiveOrBackoffQueue(assignedPodDeleteChange(pod), hasPriorityAtMost(pod))
		}
	}
}

func assignedPodDeleteChange(pod *corev1.Pod) fwk.ClusterChange {
	return fwk.ClusterChange{Event: newClusterEvent(fwk.AssignedPod, fwk.Delete), OldPod: pod}
}

func hasPriorityAtMost(other *corev1.Pod) queue.PreEnqueueCheck {
	return func(pod *fwk.PodInfo) bool { return fwk.PodPriority(pod.Pod) <= fwk.PodPriority(other) }
}

// forgetDeletedPod removes an assumed pod from the cache if it is deleted while its binding is in flight. Up to v1.34, the pod is removed
// only when the binding fails, or when a relist finds it gone.
func (s *Scheduler) forgetDeletedPod(pod *corev1.Pod) {
	if s.features.ForgetDeletedAssumedPods {
		s.releaseAssumedPod(pod)
	}
}

// releaseAssumedPod removes an assumed pod from the cache, and requeues the pods that may now fit on its node.
func (s *Scheduler) releaseAssumedPod(pod *corev1.Pod) {
	freed := pod.DeepCopy()
	freed.Spec.NodeName = s.cache.AssumedNodeOfPod(pod.UID)
	s.cache.ForgetPod(pod.UID)
	s.requeueOnChange(assignedPodDeleteChange(freed))
}

func (s *Scheduler) addAssignedPodToCache(pod *corev1.Pod) {
	delete(s.lastFailureMessage, pod.UID)
	s.cache.AddPod(pod)
	s.notifyAssignedPodChange(fwk.ClusterChange{Event: newClusterEvent(fwk.AssignedPod, fwk.Add), NewPod: pod})
}

func (s *Scheduler) notifyAssignedPodChange(change fwk.ClusterChange) {
	if s.queue.CanIgnoreClusterEvents() {
		return
	}
	if s.features.QueueingHints {
		s.queue.MoveAllToActiveOrBackoffQueue(change, nil)
		return
	}
	var labels map[string]string
	if namespace, ok := s.informers.namespaces.GetByName("", change.NewPod.Namespace); ok {
		labels = namespace.Labels
	}
	s.queue.AssignedPodAdded(change, labels)
}

func (s *Scheduler) updateAssignedPodInCache(old, pod *corev1.Pod) {
	s.cache.UpdatePod(pod)
	if s.queue.CanIgnoreClusterEvents() {
		return
	}
	for _, happened := range fwk.PodSchedulingPropertiesChange(old, pod) {
		s.notifyAssignedPodChange(fwk.ClusterChange{Event: happened, OldPod: old, NewPod: pod})
	}
}

func (s *Scheduler) updatePodInSchedulingQueue(old, pod *corev1.Pod) {
	if old.ResourceVersion == pod.ResourceVersion {
		return
	}
	if s.cache.IsAssumed(pod.UID) {
		if pod.DeletionTimestamp != nil && old.DeletionTimestamp == nil {
			s.forgetDeletedPod(pod)
		}
		return
	}
	s.queue.Update(old, s.cache.PodInfo(pod))
	was := old.Status.NominatedNodeName
	if was != "" && was != pod.Status.NominatedNodeName && s.features.RequeueOnNominationLoss {
		s.queue.MoveAllToActiveOrBackoffQueue(assignedPodDeleteChange(old), hasPriorityAtMost(old))
	}
}

// latestPodFromInformer returns the current version of pod from the informer's cache.
func (s *Scheduler) latestPodFromInformer(pod *corev1.Pod) (*corev1.Pod, bool) {
	return s.informers.pods.Get(api.KeyOf(pod))
}

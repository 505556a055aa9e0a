package controllers

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models how the node lifecycle controller handles individual pods (pkg/controller/nodelifecycle podUpdated and
// processPod, v1.36; DeletePods of pkg/controller/util/node, v1.12, v1.20): pods bound to a node that is already lost
// are marked not ready. In releases without taint-based eviction, or with --enable-taint-manager=false, a lost node's
// pods are deleted after --pod-eviction-timeout.

// podUpdated queues a pod that has just been bound to a node that is not Ready.
func (nc *nodeLifecycleController) podUpdated(old, pod *corev1.Pod) {
	if pod.Spec.NodeName != "" && (old == nil || old.Spec.NodeName != pod.Spec.NodeName) {
		if h := nc.health[pod.Spec.NodeName]; h != nil && h.hasReadyCondition && h.ready.status != corev1.ConditionTrue {
			nc.podQueue.Add(api.KeyOf(pod))
		}
	}
}

func (nc *nodeLifecycleController) processPod(p *sim.Proc, key api.Key) error {
	pod, ok := nc.pods.Get(key)
	if !ok {
		return nil
	}
	h := nc.health[pod.Spec.NodeName]
	if h == nil {
		return nil
	}
	if _, exists := nc.nodes.GetByName("", h.name); !exists {
		return fmt.Errorf("failed to read node %s", h.name)
	}
	if !h.hasReadyCondition || h.ready.status == corev1.ConditionTrue {
		return nil
	}
	if nc.evictByTimeout && h.zone != nil && nc.podEvictionTimeoutElapsed(h, h.ready.status) {
		if !nc.evictPods(p, h, []*corev1.Pod{pod}) {
			return fmt.Errorf("unable to process pod %s eviction from node %s", key, h.name)
		}
	}
	if !nc.markPodsNotReady(p, []*corev1.Pod{pod}, h.name) {
		return fmt.Errorf("unable to mark pod %s NotReady", key)
	}
	return nil
}

// podEvictionTimeoutElapsed reports whether a node with the given Ready status has been unhealthy for longer than
// --pod-eviction-timeout.
func (nc *nodeLifecycleController) podEvictionTimeoutElapsed(h *nodeHealth, ready corev1.ConditionStatus) bool {
	return ready != corev1.ConditionTrue && nc.kernel.Now() > h.unhealthySince(ready).Add(nc.options.PodEvictionTimeout)
}

// unhealthySince returns the time from which --pod-eviction-timeout counts for a node with the given Ready status.
func (h *nodeHealth) unhealthySince(ready corev1.ConditionStatus) sim.Time {
	if ready == corev1.ConditionFalse {
		return h.readyTransitionTime
	}
	return h.probeTime // for Unknown, count from the last heartbeat
}

// processTimeoutEviction queues a node for eviction once --pod-eviction-timeout has passed, or cancels the eviction if
// the node is Ready again.
func (nc *nodeLifecycleController) processTimeoutEviction(p *sim.Proc, h *nodeHealth, ready corev1.ConditionStatus) {
	switch {
	case ready == corev1.ConditionTrue:
		nc.cancelPodEviction(h)
	case nc.podEvictionTimeoutElapsed(h, ready):
		nc.reportTimerStopped(PodEvictionTimeoutSetting, api.Nodes, api.Key{Name: h.name})
		nc.evictPods(p, h, nc.podsByNode.Get(h.name))
	default:
		nc.reportTimer(PodEvictionTimeoutSetting, api.Nodes, api.Key{Name: h.name}, h.unhealthySince(ready), nc.options.PodEvictionTimeout)
	}
}

func (nc *nodeLifecycleController) cancelPodEviction(h *nodeHealth) {
	nc.reportTimerStopped(PodEvictionTimeoutSetting, api.Nodes, api.Key{Name: h.name})
	h.zone.queue.remove(h.name)
	h.evictionCause, h.evicted = 0, false
}

// evictPods queues a node for eviction. If the node has already been evicted, the given pods are deleted immediately
// (nodeEvictionMap).
func (nc *nodeLifecycleController) evictPods(p *sim.Proc, h *nodeHealth, pods []*corev1.Pod) bool {
	if h.evicted && nc.release.HandlesLateBoundPods {
		return nc.deletePods(p, h, pods)
	}
	nc.kernel.SetCause(nc.missedHeartbeatCause(h))
	nc.enqueueForEviction(h)
	return true
}

// deletePods marks pods as NodeLost and deletes those that do not belong to a DaemonSet. It returns false if some could
// not be marked or deleted.
func (nc *nodeLifecycleController) deletePods(p *sim.Proc, h *nodeHealth, pods []*corev1.Pod) bool {
	if len(pods) > 0 {
		nc.recordNodeEvent(h.name, "DeletingAllPods", fmt.Sprintf("Node %s event: Deleting all Pods from Node %s.", h.name,
			h.name))
	}
	cause, all := nc.missedHeartbeatCause(h), true
	for _, pod := range pods {
		nc.kernel.SetCause(cause)
		if pod.Status.Reason != "NodeLost" {
			copied := copyWithMutableConditions(pod)
			copied.Status.Reason = "NodeLost"
			copied.Status.Message = fmt.Sprintf("Node %s which was running pod %s is unresponsive", h.name, pod.Name)
			if _, err := api.UpdateStatus(p, nc.client, copied); api.IsConflict(err) {
				all = false
				continue
			}
		}
		if pod.DeletionGracePeriodSeconds != nil || nc.isDaemonPod(pod) {
			continue
		}
		id := nc.events.Record(controlplane.Event{Resource: api.Pods, Object: pod, Reason: "NodeControllerEviction",
			Message: fmt.Sprintf("Marking for deletion Pod %s from Node %s", pod.Name, h.name),
			TraceEvent: sim.Event{Level: sim.LevelSignificant, Related: nodeTraceName(h.name), Since: h.lastHeartbeatEventID,
				Wait: nc.options.PodEvictionTimeout, Setting: "pod-eviction-timeout", Cause: cause}})
		nc.kernel.SetCause(id)
		if err := api.DeleteObject[*corev1.Pod](p, nc.client, api.KeyOf(pod), api.DeleteOptions{}); err != nil &&
			!api.IsNotFound(err) {
			return false
		}
	}
	return all
}

// isDaemonPod reports whether a DaemonSet selects the pod (DaemonSetLister.GetPodDaemonSets).
func (nc *nodeLifecycleController) isDaemonPod(pod *corev1.Pod) bool {
	for i := range nc.daemonSets.Len() {
		if ds := nc.daemonSets.At(i); ds.Namespace == pod.Namespace && selectorMatchesLabels(ds.Spec.Selector, pod.Labels) {
			return true
		}
	}
	return false
}

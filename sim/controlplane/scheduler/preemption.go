package scheduler

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// Models kube-scheduler's preemption executor (pkg/scheduler/framework/preemption/executor.go, v1.36; part of the
// scheduling cycle up to v1.32). Leaves out: pods that wait in Permit or PreBind, pod groups.

// pendingPreemption tracks the in-progress deletion of a pod's victims.
type pendingPreemption struct{ lastVictim *corev1.Pod }

// preempt deletes the victims asynchronously. Up to v1.32 it does so within the scheduling cycle and returns any error.
func (s *Scheduler) preempt(p *sim.Proc, pod *fwk.PodInfo, result *fwk.PostFilterResult) error {
	var victims []*corev1.Pod
	for _, victim := range result.Victims {
		if victim.DeletionTimestamp == nil || !s.features.SkipTerminatingVictims {
			victims = append(victims, victim)
		}
	}
	if !s.features.AsyncPreemption {
		_, err := controlplane.RunInParallel(p, len(victims), func(p *sim.Proc, i int) error {
			return s.preemptPod(p, pod.Pod, victims[i], result.NominatedNodeName)
		})
		if err == nil {
			s.clearLowerNominations(p, pod.Pod, result.NominatedNodeName)
		}
		return err
	}
	if len(victims) == 0 {
		return nil
	}
	s.preemptionsByPod[pod.Pod.UID] = &pendingPreemption{}
	s.scope.Go("preemption", func(p *sim.Proc) { s.prepareCandidateAsync(p, pod.Pod, victims, result.NominatedNodeName) })
	return nil
}

// prepareCandidateAsync deletes the victims, saving one for last. The pod becomes eligible for scheduling only with
// that last deletion, so that the deletion event requeues it.
func (s *Scheduler) prepareCandidateAsync(p *sim.Proc, pod *corev1.Pod, victims []*corev1.Pod, node string) {
	s.clearLowerNominations(p, pod, node)
	last := len(victims) - 1
	_, err := controlplane.RunInParallel(p, last, func(p *sim.Proc, i int) error {
		return s.preemptPod(p, pod, victims[i], node)
	})
	if err == nil {
		s.preemptionsByPod[pod.UID].lastVictim = victims[last]
		err = s.preemptPod(p, pod, victims[last], node)
	}
	delete(s.preemptionsByPod, pod.UID)
	if err != nil {
		s.queue.Activate(pod.UID)
	}
}

// isRunningPreemption reports whether the pod still has victims that are waiting to be deleted.
func (s *Scheduler) isRunningPreemption(pod *corev1.Pod) bool {
	underway := s.preemptionsByPod[pod.UID]
	if underway == nil {
		return false
	}
	if underway.lastVictim == nil {
		return true
	}
	victim, known := s.latestPodFromInformer(underway.lastVictim)
	return known && victim.DeletionTimestamp == nil
}

// preemptPod deletes one victim with its normal grace period. It is not an error if the victim is already gone.
func (s *Scheduler) preemptPod(p *sim.Proc, pod, victim *corev1.Pod, node string) error {
	if s.features.SetDisruptionTargetCondition {
		c := podConditionPatch{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue,
			Reason:  corev1.PodReasonPreemptionByScheduler,
			Message: defaultSchedulerName + ": preempting to accommodate a higher priority pod"}
		if s.features.ConditionNamesPreemptor {
			c.Reason = "PreemptionByKubeScheduler"
			c.Message = fmt.Sprintf("Kube-scheduler: preempting to accommodate a higher priority pod: %s/%s",
				pod.Namespace, pod.Name)
		}
		if s.setConditionTimes(victim, &c) {
			var patch podStatusPatch
			patch.Status.Conditions = []podConditionPatch{c}
			if err := s.patchStatus(p, victim, &patch); err != nil {
				return ignoreNotFound(err)
			}
		}
	}
	_, err := s.client.Do(p, &api.Request{Verb: api.Delete, Resource: api.Pods, Namespace: victim.Namespace,
		Name: victim.Name})
	if err != nil {
		return ignoreNotFound(err)
	}
	s.recorder.Record(podEvent{pod: victim, eventType: corev1.EventTypeNormal, reason: "Preempted", action: "Preempting",
		relatedPod: pod, note: s.preemptedMessage(pod, node), traceEvent: sim.Event{Level: sim.LevelSignificant, Related: api.TraceObjectName(pod),
			Message: fmt.Sprintf("Preempted by %s/%s (priority %d) on node %s", pod.Namespace, pod.Name,
				fwk.PodPriority(pod), node)}})
	return nil
}

func ignoreNotFound(err error) error {
	if api.IsNotFound(err) {
		return nil
	}
	return err
}

// preemptedMessage returns the message of the Preempted Event, as worded in this release.
func (s *Scheduler) preemptedMessage(pod *corev1.Pod, node string) string {
	switch s.features.PreemptedEvent {
	case api.PreemptedByPodUID:
		return fmt.Sprintf("Preempted by pod %s on node %s", pod.UID, node)
	case api.PreemptedByAPod:
		return fmt.Sprintf("Preempted by a pod on node %s", node)
	case api.BareByPodName:
		return fmt.Sprintf("by %s/%s on node %s", pod.Namespace, pod.Name, node)
	}
	return fmt.Sprintf("Preempted by %s/%s on node %s", pod.Namespace, pod.Name, node)
}

// clearLowerNominations clears the nominations of lower-priority pods for node, because they may no longer fit.
func (s *Scheduler) clearLowerNominations(p *sim.Proc, pod *corev1.Pod, node string) {
	for _, other := range append([]*fwk.PodInfo(nil), s.queue.NominatedPodsForNode(node)...) {
		if fwk.PodPriority(other.Pod) >= fwk.PodPriority(pod) || other.Pod.Status.NominatedNodeName == "" {
			continue
		}
		var patch podStatusPatch
		patch.Status.NominatedNodeName = new(string)
		_ = s.patchStatus(p, other.Pod, &patch) // upstream only logs this error; the pod keeps a stale nomination
	}
}

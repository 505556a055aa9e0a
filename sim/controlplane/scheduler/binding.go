package scheduler

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane/scheduler/queue"
)

// bind asynchronously binds the pod to node. It corresponds to the binding cycle with the DefaultBinder plugin
// (pkg/scheduler/framework/plugins/defaultbinder, v1.36).
func (s *Scheduler) bind(info *queue.QueuedPodInfo, node string) {
	pod := info.Pod
	cause := s.kernel.Cause()
	b := s.freeBindRequests.Get()
	b.object.ObjectMeta = metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID}
	b.object.Target = corev1.ObjectReference{Kind: "Node", Name: node}
	b.request = api.Request{Verb: api.Create, Resource: api.Pods, Subresource: "binding", Namespace: pod.Namespace,
		Name: pod.Name, Object: &b.object}
	s.client.Start(&b.request, func(_ *api.Response, err error) {
		if err != nil {
			s.handleBindingCycleError(info, node, s.bindingFailure(err))
			return
		}
		s.freeBindRequests.Put(b)
		s.kernel.SetCause(cause)
		s.recorder.Record(podEvent{pod: pod, eventType: corev1.EventTypeNormal, reason: "Scheduled", action: "Binding",
			note: "Successfully assigned " + pod.Namespace + "/" + pod.Name + " to " + node,
			traceEvent: sim.Event{Level: sim.LevelSignificant, Related: "node/" + node, Since: info.RetryDelayStartEvent, Wait: info.RetryDelay,
				Setting: info.RetryDelayConfigName}})
	})
}

// bindRequest holds a Binding and its request in a single allocation, which is reused after a successful response.
type bindRequest struct {
	object  corev1.Binding
	request api.Request
}

// handleBindingCycleError removes the assumed pod from node in the scheduler's cache, and requeues the pod.
func (s *Scheduler) handleBindingCycleError(info *queue.QueuedPodInfo, node string, f schedulingFailure) {
	s.cache.ForgetPod(info.Pod.UID)
	if s.features.RequeueOnBindingFailure {
		freed := info.Pod.DeepCopy()
		freed.Spec.NodeName = node
		s.requeueOnChange(assignedPodDeleteChange(freed))
	}
	f.nominatedNode = s.nominationAfterError()
	s.scope.Go("binding failure", func(p *sim.Proc) { s.handleSchedulingFailure(p, info, f) })
}

// bindingFailure converts the error of a Binding request to a schedulingFailure, worded as in the scheduler's release.
func (s *Scheduler) bindingFailure(err error) schedulingFailure {
	f := schedulingFailure{reason: corev1.PodReasonSchedulerError, message: fmt.Sprintf("running Bind plugin %q: %s", "DefaultBinder", err)}
	switch s.features.BindingError {
	case api.BindingRejectedWithReason:
		f.reason, f.message = "BindingRejected", "Binding rejected: "+err.Error()
	case api.BindingRejected:
		f.message = "Binding rejected: " + err.Error()
	case api.BindingRejectedByPlugin:
		f.message = "binding rejected: " + f.message
	}
	return f
}

// schedulingFailure describes why a pod could not be scheduled and how to update its status.
type schedulingFailure struct {
	reason                   string   // reason of the PodScheduled condition
	message                  string   // message of the condition and the Event
	messageWithoutPreemption string   // the message without the preemption part
	rejectingPlugins         []string // plugins that rejected the pod; empty after an error
	nominatedNode            *string  // new nominated node; "" clears the nomination and nil leaves it unchanged
}

// nominationAfterError returns schedulingFailure.nominatedNode for a failure in which preemption did not run: a pointer to "" in releases
// that clear the nomination, and otherwise nil.
func (s *Scheduler) nominationAfterError() *string {
	if s.features.ClearNominationOnFailure {
		return new(string)
	}
	return nil
}

// noteLengthLimit is the maximum length of an Event's message (pkg/apis/core/validation NoteLengthLimit).
const noteLengthLimit = 1024

// handleSchedulingFailure requeues the pod, records a FailedScheduling Event and waits for the pod's status update. The
// failure is reported even if the pod has been bound in the meantime.
func (s *Scheduler) handleSchedulingFailure(p *sim.Proc, info *queue.QueuedPodInfo, f schedulingFailure) {
	pod, known := s.latestPodFromInformer(info.Pod)
	switch {
	case known && pod.UID != info.Pod.UID: // another pod has taken the name
		s.queue.Done(info.Pod.UID)
		return
	case !known || isAssigned(pod):
		s.queue.Done(info.Pod.UID)
		s.kernel.SetCause(s.recordFailedScheduling(info.Pod, info, &f))
		delete(s.lastFailureMessage, info.Pod.UID)
		s.updatePodStatus(p, info.Pod, f)
		return
	}
	info.PodInfo = s.cache.PodInfo(pod)
	info.UnschedulablePlugins = f.rejectingPlugins
	if info.FirstFailure != 0 && info.AttemptTraceCause != info.LastFailure {
		// Attribute this failure to the pod's first one. The cluster event that triggered the retry is not why the pod is Pending.
		s.kernel.SetCause(info.FirstFailure)
	}
	info.LastFailure = s.recordFailedScheduling(pod, info, &f)
	info.FirstFailure = cmp.Or(info.FirstFailure, info.LastFailure)
	s.kernel.SetCause(info.LastFailure)
	nominated := pod.Status.NominatedNodeName
	if f.nominatedNode != nil {
		nominated = *f.nominatedNode
	}
	s.queue.AddNominatedPod(info.PodInfo, nominated)
	if s.features.GetPodBeforeRequeue {
		s.scope.Go("retry", func(p *sim.Proc) { s.refetchAndRequeuePod(p, info) })
	} else {
		s.queue.AddUnschedulableIfNotPresent(info)
	}
	s.updatePodStatus(p, pod, f)
}

const (
	initialPodRefetchBackoff = 100 * time.Millisecond // initialGetBackoff in pkg/scheduler/factory.go, v1.18
	maxPodRefetchBackoff     = time.Minute            // maximalGetBackoff in the same file
)

// refetchAndRequeuePod requeues the pod once the API server confirms that it still exists and is unscheduled
// (pkg/scheduler/factory.go MakeDefaultErrorFunc, v1.18). It retries indefinitely.
func (s *Scheduler) refetchAndRequeuePod(p *sim.Proc, info *queue.QueuedPodInfo) {
	for wait := initialPodRefetchBackoff; ; {
		answer, err := s.client.Do(p, &api.Request{Verb: api.Get, Resource: api.Pods, Namespace: info.Pod.Namespace,
			Name: info.Pod.Name})
		switch {
		case err == nil:
			pod, ok := answer.Object.(*corev1.Pod)
			if ok && pod.UID == info.Pod.UID && !isAssigned(pod) {
				s.queue.AddUnschedulableIfNotPresent(info)
			} else {
				s.queue.Done(info.Pod.UID)
			}
			return
		case api.IsNotFound(err):
			s.queue.Done(info.Pod.UID)
			return
		}
		wait = min(2*wait, maxPodRefetchBackoff)
		p.Sleep(wait)
	}
}

// recordFailedScheduling records a FailedScheduling Event. Its trace event has LevelSignificant only if the pod's message has
// changed.
func (s *Scheduler) recordFailedScheduling(pod *corev1.Pod, info *queue.QueuedPodInfo, f *schedulingFailure) sim.EventID {
	level, message := sim.LevelDetail, f.message
	if s.lastFailureMessage[pod.UID] != message && !hasScheduledMessage(pod, message) {
		level = sim.LevelSignificant
	}
	s.lastFailureMessage[pod.UID] = message
	note := message
	if len(note) > noteLengthLimit {
		note = note[:noteLengthLimit-len(" ...")] + " ..."
	}
	return s.recorder.Record(podEvent{pod: pod, eventType: corev1.EventTypeWarning, reason: "FailedScheduling",
		action: "Scheduling", note: note,
		traceEvent: sim.Event{Level: level, Since: info.RetryDelayStartEvent, Wait: info.RetryDelay, Setting: info.RetryDelayConfigName,
			Details: sim.Details{Name: f.messageWithoutPreemption}}})
}

// hasScheduledMessage reports whether the pod's PodScheduled condition already has message, set by this scheduler or a
// previous one.
func hasScheduledMessage(pod *corev1.Pod, message string) bool {
	for i := range pod.Status.Conditions {
		if c := &pod.Status.Conditions[i]; c.Type == corev1.PodScheduled {
			return c.Message == message
		}
	}
	return false
}

// podStatusPatch is the part of a pod's status that the scheduler writes.
type podStatusPatch struct {
	Status struct {
		Conditions        []podConditionPatch `json:"conditions,omitempty"`
		NominatedNodeName *string             `json:"nominatedNodeName,omitempty"`
	} `json:"status"`
}

type podConditionPatch struct {
	Type               corev1.PodConditionType `json:"type"`
	Status             corev1.ConditionStatus  `json:"status"`
	Reason             string                  `json:"reason,omitempty"`
	Message            string                  `json:"message,omitempty"`
	LastProbeTime      *metav1.Time            `json:"lastProbeTime"`
	LastTransitionTime metav1.Time             `json:"lastTransitionTime"`
	ObservedGeneration int64                   `json:"observedGeneration,omitempty"`
}

// updatePodStatus patches the PodScheduled condition and the nominated node if either has changed.
func (s *Scheduler) updatePodStatus(p *sim.Proc, pod *corev1.Pod, f schedulingFailure) {
	var patch podStatusPatch
	c := podConditionPatch{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: f.reason, Message: f.message}
	if s.setConditionTimes(pod, &c) {
		patch.Status.Conditions = []podConditionPatch{c}
	}
	if f.nominatedNode != nil && *f.nominatedNode != pod.Status.NominatedNodeName {
		patch.Status.NominatedNodeName = f.nominatedNode
	}
	if patch.Status.Conditions != nil || patch.Status.NominatedNodeName != nil {
		_ = s.patchStatus(p, pod, &patch) // upstream only logs this error; the next attempt patches the status again
	}
}

// setConditionTimes fills in the times of c as podutil.UpdatePodCondition does. It returns false if the pod already has the
// condition.
func (s *Scheduler) setConditionTimes(pod *corev1.Pod, c *podConditionPatch) bool {
	c.LastTransitionTime = metav1.NewTime(s.now().Truncate(time.Second))
	if s.release.PodObservedGeneration {
		c.ObservedGeneration = pod.Generation
	}
	for i := range pod.Status.Conditions {
		old := &pod.Status.Conditions[i]
		if old.Type != c.Type {
			continue
		}
		if old.Status == c.Status {
			c.LastTransitionTime = old.LastTransitionTime
		}
		return old.Status != c.Status || old.Reason != c.Reason || old.Message != c.Message
	}
	return true
}

func (s *Scheduler) patchStatus(p *sim.Proc, pod *corev1.Pod, patch *podStatusPatch) error {
	body, err := json.Marshal(patch)
	sim.Assert(err == nil, "cannot encode a status patch: %v", err)
	_, err = s.client.Do(p, &api.Request{Verb: api.Patch, Resource: api.Pods, Subresource: "status",
		Namespace: pod.Namespace, Name: pod.Name, PatchType: types.StrategicMergePatchType, Patch: body})
	return err
}

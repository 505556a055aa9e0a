package controllers

import (
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models the tracking of a Job's pods (trackJobStatusAndRemoveFinalizers, the conditions, pod_failure_policy.go and
// backoff_utils.go in pkg/controller/job, v1.36): a terminated pod is first listed as uncounted in the Job's status,
// then loses its finalizer, and finally moves from that list to the counters.

// updateStatusCounts sets the active, ready and terminating counts in the Job's status and reports whether they
// changed.
func (s *jobSync) updateStatusCounts() bool {
	status := &s.job.Status
	before := *status
	status.Active = s.active
	status.Ready = nil
	status.Terminating = nil
	if s.release.JobReadyPods {
		status.Ready = &s.ready
	}
	if s.release.JobReplacementPolicy {
		status.Terminating = &s.terminating
	}
	return before.Active != status.Active || !ptr.Equal(before.Ready, status.Ready) ||
		!ptr.Equal(before.Terminating, status.Terminating)
}

// trackStatus counts terminated pods, removes their finalizers, and finishes the Job once all are counted.
func (s *jobSync) trackStatus(p *sim.Proc, changed bool) error {
	held := map[types.UID]bool{} // UIDs of pods that still have the tracking finalizer
	for _, pod := range s.pods {
		if s.hasTrackingFinalizer(pod) {
			held[pod.UID] = true
		}
	}
	if s.moveUncountedToCounters(held) {
		changed = true
	}
	release, more, full := s.addUncountedPods()
	if isIndexedJob(s.job) && s.updateStatusIndexes() {
		changed = true
	}
	if s.addInterimCondition() || more {
		changed = true
	}
	if changed {
		if err := s.saveStatus(p); err != nil {
			return fmt.Errorf("tracking status: adding uncounted pods to status: %w", err)
		}
		s.failures[s.key], changed = s.backoff, false
	}
	if err := s.removeFinalizers(p, release, held); err != nil {
		return err
	}
	if s.moveUncountedToCounters(held) {
		changed = true
	}
	done := !full && s.setFinishedCondition()
	if !done && !changed {
		return nil
	}
	if err := s.saveStatus(p); err != nil {
		return fmt.Errorf("tracking status: removing uncounted pods from status: %w", err)
	}
	if done {
		s.recordFinished()
	}
	return nil
}

// moveUncountedToCounters moves pods without a finalizer from status.uncountedTerminatedPods to the succeeded and failed counters.
func (s *jobSync) moveUncountedToCounters(held map[types.UID]bool) (moved bool) {
	u := s.job.Status.UncountedTerminatedPods
	for _, l := range []struct {
		uids  *[]types.UID
		count *int32
	}{{&u.Succeeded, &s.job.Status.Succeeded}, {&u.Failed, &s.job.Status.Failed}} {
		before := len(*l.uids)
		*l.uids = slices.DeleteFunc(slices.Clone(*l.uids), func(uid types.UID) bool { return !held[uid] })
		*l.count += int32(before - len(*l.uids))
		moved = moved || len(*l.uids) != before
	}
	return moved
}

// addUncountedPods adds terminated pods to status.uncountedTerminatedPods and returns the pods whose finalizer can be
// removed. full reports whether the list has reached its limit.
func (s *jobSync) addUncountedPods() (release []*corev1.Pod, changed, full bool) {
	u := s.job.Status.UncountedTerminatedPods
	success := s.finishedCondition != nil && (s.finishedCondition.Type == batchv1.JobSuccessCriteriaMet)
	for _, pod := range s.pods {
		failed := s.isFailed(pod)
		if !s.hasTrackingFinalizer(pod) || s.job.DeletionTimestamp == nil && s.finishedCondition == nil &&
			pod.Status.Phase != corev1.PodSucceeded && (!failed || s.keepsFinalizerUntilReplaced(pod)) {
			continue
		}
		release = append(release, pod)
		switch {
		case !countsTowardJobStatus(s.job, pod):
		// a successful pod of an Indexed Job is tracked by its index
		case isIndexedJob(s.job) && pod.Status.Phase == corev1.PodSucceeded:
			changed = changed || !s.prevSucceededIndexes.has(completionIndex(s.job, pod))
		case pod.Status.Phase == corev1.PodSucceeded && !slices.Contains(u.Failed, pod.UID):
			if !slices.Contains(u.Succeeded, pod.UID) {
				u.Succeeded, changed = append(u.Succeeded, pod.UID), true
			}
		case (failed || s.finishedCondition != nil && !success) && !slices.Contains(u.Failed, pod.UID):
			if s.matchFailurePolicy(pod).countsAsFailure {
				u.Failed, changed = append(u.Failed, pod.UID), true
			}
		}
		if len(u.Succeeded)+len(u.Failed) >= maxUncountedPods {
			return release, changed, true
		}
	}
	return release, changed, false
}

// keepsFinalizerUntilReplaced reports whether a failed pod must keep its finalizer until its index has a new pod.
func (s *jobSync) keepsFinalizerUntilReplaced(pod *corev1.Pod) bool {
	return s.awaitingReplacement != nil && s.awaitingReplacement[completionIndex(s.job, pod)] == pod
}

// addInterimCondition adds a FailureTarget or SuccessCriteriaMet condition, which records the Job's outcome before
// finalizers are removed. It reports whether the status changed.
func (s *jobSync) addInterimCondition() bool {
	if s.finishedCondition == nil {
		return false
	}
	switch c := s.finishedCondition; c.Type {
	case batchv1.JobFailureTarget:
		s.job.Status.Conditions = append(s.job.Status.Conditions, *c)
		s.finishedCondition = s.newCondition(batchv1.JobFailed, c.Reason, c.Message)
		// Trace the failure now, because pods stuck on a lost node can delay the Failed condition and its Event forever.
		if s.release.JobAwaitsPodTermination && s.terminating > 0 {
			s.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "JobFailing", Object: api.TraceObjectName(s.job),
				Message: "fails: " + c.Message + "; it is marked Failed when all its pods have stopped"})
		}
		return true
	case batchv1.JobSuccessCriteriaMet:
		announced := hasJobCondition(s.job, batchv1.JobSuccessCriteriaMet)
		if !announced {
			s.job.Status.Conditions = append(s.job.Status.Conditions, *c)
		}
		s.finishedCondition = s.newCondition(batchv1.JobComplete, c.Reason, c.Message)
		return !announced
	}
	return false
}

// setFinishedCondition sets the Job's terminal condition and reports whether it did. It waits while pods are uncounted or, in
// newer releases, still terminating.
func (s *jobSync) setFinishedCondition() bool {
	u := s.job.Status.UncountedTerminatedPods
	if s.finishedCondition == nil || len(u.Succeeded)+len(u.Failed) > 0 || s.release.JobAwaitsPodTermination && s.terminating > 0 {
		return false
	}
	s.setCondition(*s.finishedCondition)
	if s.finishedCondition.Type == batchv1.JobComplete {
		s.job.Status.CompletionTime = &s.finishedCondition.LastTransitionTime
	}
	return true
}

func (s *jobSync) recordFinished() {
	if s.finishedCondition.Type == batchv1.JobComplete {
		if s.job.Spec.Completions != nil && s.job.Status.Succeeded > *s.job.Spec.Completions {
			s.podControl.recordEvent(s.job, corev1.EventTypeWarning, "TooManySucceededPods",
				"Too many succeeded pods running after completion count reached", nil)
		}
		s.podControl.recordEvent(s.job, corev1.EventTypeNormal, "Completed", "Job completed", nil)
		return
	}
	s.podControl.recordEvent(s.job, corev1.EventTypeWarning, s.finishedCondition.Reason, s.finishedCondition.Message, nil)
}

// saveStatus writes the Job's status and continues with the object from the response.
func (s *jobSync) saveStatus(p *sim.Proc) error {
	updated, err := api.UpdateStatus(p, s.client, s.job.DeepCopy())
	if err != nil {
		return err
	}
	s.job = updated.DeepCopy()
	if s.job.Status.UncountedTerminatedPods == nil {
		s.job.Status.UncountedTerminatedPods = &batchv1.UncountedTerminatedPods{}
	}
	return nil
}

// removeFinalizers removes the tracking finalizer from pods and deletes their UIDs from held.
func (s *jobSync) removeFinalizers(p *sim.Proc, pods []*corev1.Pod, held map[types.UID]bool) error {
	cause := s.kernel.Cause()
	removing := s.finalizerExpectations[s.key]
	if removing == nil && len(pods) > 0 {
		removing = map[string]bool{}
		s.finalizerExpectations[s.key] = removing
	}
	for _, pod := range pods {
		removing[string(pod.UID)] = true
	}
	_, err := controlplane.RunInParallel(p, len(pods), func(p *sim.Proc, i int) error {
		p.SetCause(cause)
		err := s.removeFinalizer(p, pods[i])
		if err != nil {
			delete(removing, string(pods[i].UID))
			return err
		}
		delete(held, pods[i].UID)
		return nil
	})
	if err != nil {
		if s.moveUncountedToCounters(held) {
			_ = s.saveStatus(p) // best effort: the earlier error is the one to return
		}
		return fmt.Errorf("tracking status: %w", err)
	}
	return nil
}

func (s *jobSync) newCondition(kind batchv1.JobConditionType, reason, message string) *batchv1.JobCondition {
	now := s.now()
	return &batchv1.JobCondition{Type: kind, Status: corev1.ConditionTrue, Reason: reason, Message: message,
		LastProbeTime: now, LastTransitionTime: now}
}

func (s *jobSync) failureCondition(reason, message string) *batchv1.JobCondition {
	kind := batchv1.JobFailed
	if s.release.JobAwaitsPodTermination {
		kind = batchv1.JobFailureTarget
	}
	return s.newCondition(kind, reason, message)
}

func (s *jobSync) successCondition() *batchv1.JobCondition {
	// Before v1.31, the Complete condition has no reason. The reason was introduced with success policies.
	if !s.release.JobAwaitsPodTermination {
		return s.newCondition(batchv1.JobComplete, "", "")
	}
	return s.newCondition(batchv1.JobSuccessCriteriaMet, batchv1.JobReasonCompletionsReached,
		"Reached expected number of succeeded pods")
}

// failurePolicy returns the Job's pod failure policy, or nil if it has none or the release does not support it.
func (s *jobSync) failurePolicy() *batchv1.PodFailurePolicy {
	if !s.release.JobFailurePolicy {
		return nil
	}
	return s.job.Spec.PodFailurePolicy
}

// podFailurePolicyResult is the result of matching a failed pod against a Job's pod failure policy.
type podFailurePolicyResult struct {
	failJobMessage  string // message with which the Job fails, or "" if it does not fail
	failsIndex      bool
	countsAsFailure bool
}

// matchFailurePolicy applies the first rule of the pod failure policy that matches a failed pod.
func (s *jobSync) matchFailurePolicy(pod *corev1.Pod) podFailurePolicyResult {
	policy := s.failurePolicy()
	if policy == nil {
		return podFailurePolicyResult{countsAsFailure: true}
	}
	for i := range policy.Rules {
		rule := &policy.Rules[i]
		var what string
		if rule.OnExitCodes != nil {
			c := matchExitCodes(pod, rule.OnExitCodes)
			if c == nil {
				continue
			}
			what = fmt.Sprintf("Container %s for pod %s/%s failed with exit code %d", c.Name, pod.Namespace, pod.Name,
				c.State.Terminated.ExitCode)
		} else {
			c := matchPodConditions(pod, rule.OnPodConditions)
			if c == nil {
				continue
			}
			what = fmt.Sprintf("Pod %s/%s has condition %s", pod.Namespace, pod.Name, c.Type)
		}
		switch rule.Action {
		case batchv1.PodFailurePolicyActionIgnore:
			return podFailurePolicyResult{}
		case batchv1.PodFailurePolicyActionFailJob:
			return podFailurePolicyResult{failJobMessage: fmt.Sprintf("%s matching %s rule at index %d", what, rule.Action, i), countsAsFailure: true}
		case batchv1.PodFailurePolicyActionFailIndex:
			return podFailurePolicyResult{failsIndex: s.hasBackoffLimitPerIndex(), countsAsFailure: true}
		case batchv1.PodFailurePolicyActionCount:
			return podFailurePolicyResult{countsAsFailure: true}
		}
	}
	return podFailurePolicyResult{countsAsFailure: true}
}

func matchExitCodes(pod *corev1.Pod, want *batchv1.PodFailurePolicyOnExitCodesRequirement) *corev1.ContainerStatus {
	for _, list := range [][]corev1.ContainerStatus{pod.Status.ContainerStatuses, pod.Status.InitContainerStatuses} {
		for i := range list {
			t := list[i].State.Terminated
			if t == nil || t.ExitCode == 0 || want.ContainerName != nil && *want.ContainerName != list[i].Name {
				continue
			}
			if slices.Contains(want.Values, t.ExitCode) == (want.Operator == batchv1.PodFailurePolicyOnExitCodesOpIn) {
				return &list[i]
			}
		}
	}
	return nil
}

func matchPodConditions(pod *corev1.Pod, want []batchv1.PodFailurePolicyOnPodConditionsPattern) *corev1.PodCondition {
	for i := range pod.Status.Conditions {
		c := &pod.Status.Conditions[i]
		if slices.ContainsFunc(want, func(w batchv1.PodFailurePolicyOnPodConditionsPattern) bool {
			return w.Type == c.Type && w.Status == c.Status
		}) {
			return c
		}
	}
	return nil
}

// withFinishedPods returns f updated for newly succeeded and failed pods. A success resets the failures that came before it.
func (f jobFailures) withFinishedPods(succeeded, failed []*corev1.Pod) jobFailures {
	lastSuccess := time.Time{}
	for _, pod := range succeeded {
		if at := podFinishTime(pod); at.After(lastSuccess) {
			lastSuccess = at
		}
	}
	if len(succeeded) > 0 {
		f = jobFailures{}
	}
	for _, pod := range failed {
		at := podFinishTime(pod)
		if len(succeeded) > 0 && !at.After(lastSuccess) {
			continue
		}
		f.count++
		if at.After(f.lastFailureAt) || f.count == 1 {
			f.lastFailureAt = at
		}
	}
	return f
}

// remainingBackoff returns the backoff left before the next pod may be created. The backoff is 10s from the last failure and
// doubles with each failure.
func (f jobFailures) remainingBackoff(release *api.Release, now time.Time) time.Duration {
	if f.count == 0 {
		return 0
	}
	delay := jobBackoffMax
	if !release.JobAPIBackoff {
		delay = legacyJobBackoffMax
	}
	if f.count <= 10 {
		delay = min(jobBackoff<<(f.count-1), delay)
	}
	return max(f.lastFailureAt.Add(delay).Sub(now), 0)
}

// podFinishTime returns when a pod finished. That is when its last container or sidecar terminated, if all have. Otherwise it
// falls back to when the pod became unready, was deleted or was created, in that order.
func podFinishTime(pod *corev1.Pod) time.Time {
	last, all := time.Time{}, true
	statuses := slices.Clip(pod.Status.ContainerStatuses)
	for _, status := range pod.Status.InitContainerStatuses {
		if slices.ContainsFunc(pod.Spec.InitContainers, func(c corev1.Container) bool { return c.Name == status.Name && api.IsSidecar(&c) }) {
			statuses = append(statuses, status)
		}
	}
	for i := range statuses {
		t := statuses[i].State.Terminated
		if t == nil || t.FinishedAt.IsZero() {
			all = false
			break
		}
		if t.FinishedAt.After(last) {
			last = t.FinishedAt.Time
		}
	}
	if all && !last.IsZero() {
		return last
	}
	if c := podCondition(pod, corev1.PodReady); c != nil && c.Status == corev1.ConditionFalse &&
		!c.LastTransitionTime.IsZero() {
		return c.LastTransitionTime.Time
	}
	if pod.DeletionTimestamp != nil {
		grace := int64(0)
		if pod.DeletionGracePeriodSeconds != nil {
			grace = *pod.DeletionGracePeriodSeconds
		}
		return pod.DeletionTimestamp.Add(-time.Duration(grace) * time.Second)
	}
	return pod.CreationTimestamp.Time
}

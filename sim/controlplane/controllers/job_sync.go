package controllers

import (
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models the sync of a Job (syncJob and manageJob in pkg/controller/job/job_controller.go, v1.36).

// jobSync holds the state of one sync of a Job.
type jobSync struct {
	*jobController
	key                        api.Key
	job                        *batchv1.Job // a private copy of the Job
	pods, activePods           []*corev1.Pod
	active, ready, terminating int32
	succeeded, failed          int32
	expectationsSatisfied      bool // all earlier pod creations and deletions have been observed
	finishedCondition          *batchv1.JobCondition
	backoff                    jobFailures
	indexedJobSync
}

func (jm *jobController) sync(p *sim.Proc, key api.Key) error {
	cached, ok := jm.jobs.Get(key)
	if !ok {
		jm.expectations.Delete(key)
		delete(jm.finalizerExpectations, key)
	}
	if !ok || jobFinished(cached) || jm.isManagedExternally(cached) {
		delete(jm.failures, key)
		return nil
	}
	s := &jobSync{jobController: jm, key: key, job: cached.DeepCopy(), expectationsSatisfied: jm.expectations.Satisfied(key)}
	if s.job.Status.UncountedTerminatedPods == nil {
		s.job.Status.UncountedTerminatedPods = &batchv1.UncountedTerminatedPods{}
	}
	if err := s.loadPods(p); err != nil {
		return err
	}
	if s.job.Status.StartTime == nil && !jobSuspended(s.job) {
		now := jm.now()
		s.job.Status.StartTime = &now
	}
	s.finishedCondition = s.checkFinished()
	if isIndexedJob(s.job) {
		s.evaluateCompletionIndexes()
	}
	suspension, manageErr := false, error(nil)
	if s.finishedCondition != nil {
		manageErr = s.deleteActive(p)
	} else {
		managed := s.expectationsSatisfied && s.job.DeletionTimestamp == nil
		if managed {
			manageErr = s.createOrDeletePods(p)
		}
		if s.isComplete() {
			s.finishedCondition = s.successCondition()
		} else if managed {
			suspension = s.updateSuspendedCondition()
		}
	}
	changed := s.updateStatusCounts() || suspension
	if err := s.trackStatus(p, changed); err != nil {
		return err
	}
	return manageErr
}

// loadPods claims the Job's pods and counts them by state.
func (s *jobSync) loadPods(p *sim.Proc) error {
	c := controllerRefManager[*corev1.Pod]{manager: s.manager, owner: s.job, finalizer: batchv1.JobTrackingFinalizer,
		matchesSelector: func(pod *corev1.Pod) bool { return selectorMatchesLabels(s.job.Spec.Selector, pod.Labels) }}
	var err error
	if s.pods, err = c.adoptAndRelease(p, s.ownedOrAdoptablePods(s.job)); err != nil {
		return err
	}
	s.activePods = filterActivePods(s.pods)
	s.active = int32(len(s.activePods))
	for _, pod := range s.activePods {
		if isPodReady(pod) {
			s.ready++
		}
	}
	for _, pod := range s.pods {
		if pod.DeletionTimestamp != nil && !isPodTerminal(pod) {
			s.terminating++
		}
	}
	uncounted := s.job.Status.UncountedTerminatedPods
	succeeded := s.uncountedPods(func(pod *corev1.Pod) bool {
		return pod.Status.Phase == corev1.PodSucceeded && !slices.Contains(uncounted.Succeeded, pod.UID)
	})
	failed := s.uncountedPods(func(pod *corev1.Pod) bool {
		return s.isFailed(pod) && !slices.Contains(uncounted.Failed, pod.UID)
	})
	s.succeeded = s.job.Status.Succeeded + int32(len(succeeded)+len(uncounted.Succeeded))
	s.failed = s.job.Status.Failed + int32(len(uncounted.Failed))
	for _, pod := range failed {
		if s.matchFailurePolicy(pod).countsAsFailure {
			s.failed++
		}
	}
	s.backoff = s.failures[s.key].withFinishedPods(succeeded, failed)
	return nil
}

// uncountedPods returns the pods that satisfy match and have not been counted yet.
func (s *jobSync) uncountedPods(match func(*corev1.Pod) bool) []*corev1.Pod {
	var found []*corev1.Pod
	for _, pod := range s.pods {
		if s.hasTrackingFinalizer(pod) && countsTowardJobStatus(s.job, pod) && match(pod) {
			found = append(found, pod)
		}
	}
	return found
}

// hasTrackingFinalizer reports whether pod still has a tracking finalizer that is not already being removed.
func (s *jobSync) hasTrackingFinalizer(pod *corev1.Pod) bool {
	return hasJobFinalizer(pod) && !s.finalizerExpectations[s.key][string(pod.UID)]
}

// isFailed reports whether pod counts as failed. A terminating pod does, unless the Job replaces only failed pods.
func (s *jobSync) isFailed(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodFailed || !s.onlyReplacesFailedPods() && pod.DeletionTimestamp != nil &&
		pod.Status.Phase != corev1.PodSucceeded
}

// onlyReplacesFailedPods reports whether the Job waits for a terminating pod to fail before replacing it.
func (s *jobSync) onlyReplacesFailedPods() bool {
	policy := s.job.Spec.PodReplacementPolicy
	return s.release.JobReplacementPolicy && policy != nil && *policy == batchv1.Failed || s.failurePolicy() != nil
}

// checkFinished returns the condition with which the Job finishes, or nil if it keeps running.
func (s *jobSync) checkFinished() *batchv1.JobCondition {
	if hasJobCondition(s.job, batchv1.JobSuccessCriteriaMet) {
		return jobCondition(&s.job.Status, batchv1.JobSuccessCriteriaMet)
	}
	if c := jobCondition(&s.job.Status, batchv1.JobFailureTarget); c != nil && c.Status == corev1.ConditionTrue {
		return s.newCondition(batchv1.JobFailed, c.Reason, c.Message)
	}
	if s.failurePolicy() != nil {
		for _, pod := range s.pods {
			if f := s.matchFailurePolicy(pod); f.failJobMessage != "" && s.isFailed(pod) {
				return s.newCondition(batchv1.JobFailureTarget, "PodFailurePolicy", f.failJobMessage)
			}
		}
	}
	limit := int32(6) // the default backoffLimit (pkg/apis/batch/v1/defaults.go)
	if s.job.Spec.BackoffLimit != nil {
		limit = *s.job.Spec.BackoffLimit
	}
	deadline := s.job.Spec.ActiveDeadlineSeconds
	switch {
	case s.failed > limit || restartedTooOften(s.job, s.pods, limit):
		return s.failureCondition("BackoffLimitExceeded", "Job has reached the specified backoff limit")
	case deadline == nil || jobSuspended(s.job) || s.job.Status.StartTime == nil:
		return nil
	}
	left := s.job.Status.StartTime.Add(time.Duration(*deadline) * time.Second).Sub(s.wallClockNow())
	if left <= 0 {
		return s.failureCondition("DeadlineExceeded", "Job was active longer than specified deadline")
	}
	s.queue.AddAfter(s.key, left)
	return nil
}

// restartedTooOften reports whether the container restarts of a Job with restartPolicy OnFailure have reached limit.
func restartedTooOften(job *batchv1.Job, pods []*corev1.Pod, limit int32) bool {
	if job.Spec.Template.Spec.RestartPolicy != corev1.RestartPolicyOnFailure {
		return false
	}
	restarts := int32(0)
	for _, pod := range pods {
		if pod.Status.Phase != corev1.PodRunning && pod.Status.Phase != corev1.PodPending {
			continue
		}
		for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
			for i := range list {
				restarts += list[i].RestartCount
			}
		}
	}
	return restarts >= max(limit, 1)
}

// isComplete reports whether the Job has no active pods and enough successful ones.
func (s *jobSync) isComplete() bool {
	if s.active > 0 {
		return false
	}
	if s.job.Spec.Completions == nil {
		return s.succeeded > 0
	}
	return s.succeeded >= *s.job.Spec.Completions
}

// deleteActive deletes the active pods of a Job that is finishing.
func (s *jobSync) deleteActive(p *sim.Proc) error {
	cause, deletedReady := s.kernel.Cause(), int32(0)
	deleted, err := controlplane.RunInParallel(p, len(s.activePods), func(p *sim.Proc, i int) error {
		p.SetCause(cause)
		if isPodReady(s.activePods[i]) {
			deletedReady++
		}
		if err := s.podControl.delete(p, s.activePods[i], s.job); !api.IsNotFound(err) {
			return err
		}
		return nil
	})
	if deleted != len(s.activePods) || !s.expectationsSatisfied {
		s.finishedCondition = nil // do not finish yet, because some pods may still be uncounted
	}
	s.markTerminating(int32(deleted), deletedReady)
	return err
}

// markTerminating moves the given number of deleted pods from the active and ready counts to the terminating count.
func (s *jobSync) markTerminating(pods, ready int32) {
	s.active -= pods
	s.ready -= ready
	s.terminating += pods
}

// createOrDeletePods creates or deletes pods to reach the desired number of active pods.
func (s *jobSync) createOrDeletePods(p *sim.Proc) error {
	wanted := replicasOf(s.job.Spec.Parallelism)
	switch {
	case jobSuspended(s.job):
		return s.deletePods(p, s.activePods)
	case s.job.Spec.Completions != nil:
		wanted = max(min(wanted, *s.job.Spec.Completions-s.succeeded), 0)
	case s.succeeded > 0:
		wanted = s.active // a work queue Job gets no new pods after the first success
	}
	if victims := s.podsToRemove(int(s.active - wanted)); len(victims) > 0 {
		return s.deletePods(p, victims[:min(len(victims), burstReplicas)])
	}
	missing := int(wanted - s.active)
	if s.onlyReplacesFailedPods() {
		missing -= int(s.terminating)
	}
	if missing <= 0 {
		return nil
	}
	missing = min(missing, burstReplicas)
	wait, indexes := time.Duration(0), []int(nil)
	if !s.hasBackoffLimitPerIndex() {
		wait = s.backoff.remainingBackoff(s.release, s.wallClockNow())
	}
	if isIndexedJob(s.job) && wait == 0 {
		indexes, wait = s.nextIndexes(missing)
		missing = len(indexes)
	}
	if wait > 0 {
		s.queue.AddAfter(s.key, max(wait, jobBatchPeriod))
		// status.active keeps its value during the backoff, as in v1.36.3. Older releases set it to 0, a bug that ksim leaves out.
		return nil
	}
	return s.createPods(p, missing, indexes)
}

// podsToRemove returns the active pods to delete: all pods with a duplicate index, and more if needed to reach excess.
func (s *jobSync) podsToRemove(excess int) []*corev1.Pod {
	order := podDeletionOrder{now: s.wallClockNow(), relatedPodsPerNode: map[string]int{}}
	var victims []*corev1.Pod
	left := s.activePods
	if isIndexedJob(s.job) {
		victims, left = s.splitDuplicateIndexPods(&order)
	}
	if excess > len(victims) {
		left = slices.Clone(left)
		slices.SortStableFunc(left, order.compare)
		victims = append(victims, left[:min(excess-len(victims), len(left))]...)
	}
	return victims
}

// createPods creates count pods. For an Indexed Job, indexes holds the completion index of each.
func (s *jobSync) createPods(p *sim.Proc, count int, indexes []int) error {
	cause := s.kernel.Cause()
	s.expectations.ExpectCreations(s.key, count)
	created, err := controlplane.SlowStartBatch(p, count, func(p *sim.Proc, i int) error {
		p.SetCause(cause)
		pod := s.podControl.podFromTemplate(&s.job.Spec.Template, s.job, ownerReference(s.job))
		if indexes != nil {
			s.assignIndex(pod, indexes[i])
		}
		if s.release.JobFinalizers && !hasJobFinalizer(pod) {
			pod.Finalizers = append(pod.Finalizers, batchv1.JobTrackingFinalizer)
		}
		err := s.podControl.create(p, pod, s.job)
		if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
			return nil
		}
		return err
	})
	s.active += int32(created)
	for range count - created {
		s.expectations.CreationObserved(s.key)
	}
	return err
}

// deletePods deletes pods after removing their finalizers, so that they do not count as failures.
func (s *jobSync) deletePods(p *sim.Proc, pods []*corev1.Pod) error {
	if len(pods) == 0 {
		return nil
	}
	keys := make([]api.Key, len(pods))
	for i, pod := range pods {
		keys[i] = api.KeyOf(pod)
	}
	cause, ready := s.kernel.Cause(), int32(0)
	s.expectations.ExpectDeletions(s.key, keys)
	deleted, err := controlplane.RunInParallel(p, len(pods), func(p *sim.Proc, i int) error {
		p.SetCause(cause)
		err := s.removeFinalizer(p, pods[i])
		if err == nil {
			p.SetCause(cause)
			err = s.podControl.delete(p, pods[i], s.job)
		}
		if isPodReady(pods[i]) {
			ready++
		}
		if err != nil {
			s.expectations.DeletionObserved(s.key, keys[i])
		}
		if api.IsNotFound(err) {
			return nil
		}
		return err
	})
	s.markTerminating(int32(deleted), ready)
	return err
}

// updateSuspendedCondition updates the Job's Suspended condition and reports whether it changed.
func (s *jobSync) updateSuspendedCondition() bool {
	now := s.now()
	c := jobCondition(&s.job.Status, batchv1.JobSuspended)
	switch {
	case jobSuspended(s.job) && (c == nil || c.Status != corev1.ConditionTrue):
		s.setCondition(batchv1.JobCondition{Type: batchv1.JobSuspended, Status: corev1.ConditionTrue, Reason: "JobSuspended",
			Message: "Job suspended", LastProbeTime: now, LastTransitionTime: now})
		s.podControl.recordEvent(s.job, corev1.EventTypeNormal, "Suspended", "Job suspended", nil)
		if s.release.JobSuspendResetsStart {
			s.job.Status.StartTime = nil
		}
	case !jobSuspended(s.job) && c != nil && c.Status == corev1.ConditionTrue:
		s.setCondition(batchv1.JobCondition{Type: batchv1.JobSuspended, Status: corev1.ConditionFalse, Reason: "JobResumed",
			Message: "Job resumed", LastProbeTime: now, LastTransitionTime: now})
		s.podControl.recordEvent(s.job, corev1.EventTypeNormal, "Resumed", "Job resumed", nil)
		s.job.Status.StartTime = &now
	default:
		return false
	}
	return true
}

// setCondition sets a condition of the Job.
func (s *jobSync) setCondition(c batchv1.JobCondition) {
	if old := jobCondition(&s.job.Status, c.Type); old != nil {
		*old = c
		return
	}
	s.job.Status.Conditions = append(s.job.Status.Conditions, c)
}

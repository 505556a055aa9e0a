package controllers

import (
	"errors"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the Job controller of releases without finalizers (v1.20, v1.24 pkg/controller/job): only existing pods
// count, so a deleted pod is neither a failure nor a success. Backoff uses the work queue's rate limiter: a sync that
// finds a new pod failure returns an error.

var errFailedPodsDetected = errors.New("failed pod(s) detected")

// legacyBackoff returns the delay before syncing a Job after one of its pods has failed.
func (jm *jobController) legacyBackoff(key api.Key) time.Duration {
	n := jm.queue.NumRequeues(key)
	if n == 0 {
		return 0
	}
	return min(jobBackoff<<min(n-1, 10), legacyJobBackoffMax)
}

// deadlineChanged requeues a started Job for its new deadline if activeDeadlineSeconds has changed.
func (jm *jobController) deadlineChanged(old, job *batchv1.Job) {
	was, now := old.Spec.ActiveDeadlineSeconds, job.Spec.ActiveDeadlineSeconds
	if job.Status.StartTime != nil && now != nil && (was == nil || *was != *now) {
		jm.queue.AddAfter(api.KeyOf(job), job.Status.StartTime.Add(time.Duration(*now)*time.Second).Sub(jm.wallClockNow()))
	}
}

// syncLegacy is the queue worker for releases without Job finalizers. It resets the Job's backoff only if trySyncLegacy
// asks for that.
func (jm *jobController) syncLegacy(p *sim.Proc, key api.Key) {
	forget, err := jm.trySyncLegacy(p, key)
	switch {
	case err != nil:
		jm.queue.AddRateLimited(key)
	case forget:
		jm.queue.Forget(key)
	}
}

func (jm *jobController) trySyncLegacy(p *sim.Proc, key api.Key) (forget bool, err error) {
	cached, ok := jm.jobs.Get(key)
	if !ok {
		jm.expectations.Delete(key)
		return true, nil
	}
	if jobFinished(cached) {
		return true, nil
	}
	s := &jobSync{jobController: jm, key: key, job: cached.DeepCopy(), expectationsSatisfied: jm.expectations.Satisfied(key)}
	if err := s.loadPodsLegacy(p); err != nil {
		return false, err
	}
	if isIndexedJob(s.job) {
		s.evaluateCompletionIndexes()
	}
	status := &s.job.Status
	if status.StartTime == nil && !jobSuspended(s.job) {
		now := jm.now()
		status.StartTime = &now
		if deadline := s.job.Spec.ActiveDeadlineSeconds; deadline != nil && !jm.release.JobDeadlineRequeued {
			// This deadline check is lost if the Job is already queued for an earlier time.
			jm.queue.AddAfter(key, time.Duration(*deadline)*time.Second)
		}
	}
	newFailure, newSuccess := s.failed > status.Failed, s.succeeded > status.Succeeded
	condition := s.checkFailedLegacy(newFailure)
	suspension, manageErr := false, error(nil)
	if condition != nil {
		manageErr = s.deletePods(p, s.activePods)
		s.failed += int32(len(s.activePods))
		s.active, s.ready = 0, 0
	} else {
		managed := s.expectationsSatisfied && s.job.DeletionTimestamp == nil
		if managed {
			manageErr = s.createOrDeletePods(p)
		}
		if s.isComplete() {
			condition = s.newCondition(batchv1.JobComplete, "", "")
			status.CompletionTime = &condition.LastTransitionTime
		} else if managed {
			suspension = s.updateSuspendedCondition()
		}
	}
	changed := s.updateStatusCounts() || suspension
	if isIndexedJob(s.job) && s.updateStatusIndexes() {
		changed = true
	}
	if !changed && condition == nil && status.Succeeded == s.succeeded && status.Failed == s.failed {
		return newSuccess, manageErr
	}
	status.Succeeded, status.Failed = s.succeeded, s.failed
	if condition != nil {
		s.setCondition(*condition)
	}
	if _, err := api.UpdateStatus(p, s.client, s.job.DeepCopy()); err != nil {
		return newSuccess, err
	}
	s.finishedCondition = condition
	if condition != nil {
		s.recordFinished()
	}
	if newFailure && condition == nil {
		return newSuccess, errFailedPodsDetected // the error requeues the Job with backoff
	}
	return true, manageErr
}

// loadPodsLegacy claims the Job's pods and counts them by phase.
func (s *jobSync) loadPodsLegacy(p *sim.Proc) (err error) {
	s.pods, err = s.claimPods(p, s.job, func(pod *corev1.Pod) bool { return selectorMatchesLabels(s.job.Spec.Selector, pod.Labels) })
	if err != nil {
		return err
	}
	s.activePods = filterActivePods(s.pods)
	s.active = int32(len(s.activePods))
	for _, pod := range s.pods {
		switch {
		case pod.Status.Phase == corev1.PodSucceeded:
			s.succeeded++
		case pod.Status.Phase == corev1.PodFailed:
			s.failed++
		case slices.Contains(s.activePods, pod) && isPodReady(pod):
			s.ready++
		}
	}
	return nil
}

// checkFailedLegacy returns a Failed condition if the Job has exceeded its backoff limit or deadline, or nil.
func (s *jobSync) checkFailedLegacy(newFailure bool) *batchv1.JobCondition {
	limit := int32(6) // the default backoffLimit (pkg/apis/batch/v1/defaults.go)
	if s.job.Spec.BackoffLimit != nil {
		limit = *s.job.Spec.BackoffLimit
	}
	tooMany := newFailure && s.active != replicasOf(s.job.Spec.Parallelism) && s.failed > limit
	deadline := s.job.Spec.ActiveDeadlineSeconds
	switch {
	case tooMany || restartedTooOften(s.job, s.pods, limit):
		return s.newCondition(batchv1.JobFailed, "BackoffLimitExceeded", "Job has reached the specified backoff limit")
	case deadline == nil || s.job.Status.StartTime == nil || jobSuspended(s.job):
		return nil
	}
	left := s.job.Status.StartTime.Add(time.Duration(*deadline) * time.Second).Sub(s.wallClockNow())
	if left > 0 {
		if s.release.JobDeadlineRequeued {
			s.queue.AddAfter(s.key, left)
		}
		return nil
	}
	return s.newCondition(batchv1.JobFailed, "DeadlineExceeded", "Job was active longer than specified deadline")
}

package story

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/validation"
)

// findJobsLackingPods returns the Jobs whose controller still has to create pods, by their names in the trace.
func findJobsLackingPods(objects func(*api.Resource) []api.Object) map[string]bool {
	jobs := map[string]bool{}
	for _, object := range objects(api.Jobs) {
		if job := object.(*batchv1.Job); isJobLackingPods(job) {
			jobs[api.TraceObjectName(job)] = true
		}
	}
	return jobs
}

// isJobLackingPods reports whether a Job's status shows fewer pods than its controller wants to run (pkg/controller/job manageJob, v1.36).
func isJobLackingPods(job *batchv1.Job) bool {
	// A Job has a true condition only if it is suspended, has ended, or is about to end.
	isTrue := func(c batchv1.JobCondition) bool { return c.Status == corev1.ConditionTrue }
	if job.DeletionTimestamp != nil || slices.ContainsFunc(job.Status.Conditions, isTrue) {
		return false
	}
	wanted := ptr.Deref(job.Spec.Parallelism, 1)
	if job.Spec.Completions != nil {
		// Failed indexes are not retried. The API server has validated their list.
		failed, _ := validation.CountCompletionIndexes(ptr.Deref(job.Status.FailedIndexes, ""), int(*job.Spec.Completions))
		wanted = min(wanted, *job.Spec.Completions-job.Status.Succeeded-int32(failed))
	} else if job.Status.Succeeded > 0 { // A work queue Job gets no new pods after the first success.
		return false
	}
	present := job.Status.Active
	if job.Spec.PodFailurePolicy != nil || ptr.Deref(job.Spec.PodReplacementPolicy, "") == batchv1.Failed {
		present += ptr.Deref(job.Status.Terminating, 0) // Such a Job replaces a pod only when it has terminated.
	}
	return present < wanted
}

// isJobAwaitingReplacements reports whether a Job has lost a pod on one of the given nodes since the time began, and is waiting to create
// pods at the end of the run. A Job whose replacements have been refused, as by a quota, is not waiting.
func (r *runIndex) isJobAwaitingReplacements(nodes map[string]bool, began sim.Time) bool {
	if r.run.After == nil {
		return false
	}
	lastLossByOwner := map[string]sim.Time{}
	for _, p := range r.run.Pods {
		lostAt := min(p.becameInactiveAt(), p.RemovedAt)
		hadFinishedEarlier := p.finishedAt != 0 && p.finishedAt < began
		if !nodes[p.Node] || hadFinishedEarlier || lostAt < began || lostAt == neverHappenedTime {
			continue
		}
		if !p.Exists() { // A quota has room for a replacement only after the lost pod has been removed.
			lostAt = p.RemovedAt
		}
		lastLossByOwner[p.Owner] = max(lastLossByOwner[p.Owner], lostAt)
	}
	for job := range r.run.After.jobsLackingPods { // any order: the loop only checks whether any Job is waiting
		if lastLoss, hasLostPods := lastLossByOwner[job]; hasLostPods && !r.isPodCreationRefusedSince(job, lastLoss) {
			return true
		}
	}
	return false
}

// isPodCreationRefusedSince reports whether a workload's latest attempt to create a pod failed, and was made at or after the given time.
func (r *runIndex) isPodCreationRefusedSince(workload string, since sim.Time) bool {
	refused := lastEventUntil(r.eventsFor("FailedCreate", workload), neverHappenedTime)
	if refused == nil || refused.T < since {
		return false
	}
	created := lastEventUntil(r.eventsFor("SuccessfulCreate", workload), neverHappenedTime)
	return created == nil || created.T <= refused.T
}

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
	// Every condition of a Job that is true says that it is suspended, has ended, or is about to end.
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
	lastChanges := map[string]sim.Time{} // by Job: when one of its lost pods was last deleted or removed
	for _, p := range r.run.Pods {
		wasRunning := p.finishedAt == 0 || p.finishedAt >= began
		lostAt := min(p.MarkedForDeletionAt, p.RemovedAt)
		if p.TerminatedAt != 0 {
			lostAt = min(lostAt, p.TerminatedAt)
		}
		if r.run.After.jobsLackingPods[p.Owner] && nodes[p.Node] && wasRunning && began <= lostAt && lostAt != neverHappenedTime {
			lastChanges[p.Owner] = max(lastChanges[p.Owner], lostAt)
			if !p.Exists() { // The removal of a pod frees its share of a quota.
				lastChanges[p.Owner] = max(lastChanges[p.Owner], p.RemovedAt)
			}
		}
	}
	for job, lastChange := range lastChanges { // any order: the loop only checks whether any Job is waiting
		refused := lastEventUntil(r.eventsFor("FailedCreate", job), neverHappenedTime)
		created := lastEventUntil(r.eventsFor("SuccessfulCreate", job), neverHappenedTime)
		if refused == nil || refused.T < lastChange || created != nil && created.T > refused.T {
			return true
		}
	}
	return false
}

package controllers

import (
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's Job controller (pkg/controller/job, v1.36): parallelism, completions, suspension,
// backoff, replacement of lost pods, pod failure policies, deadlines, and tracking terminated pods with finalizers.
// Releases without those finalizers count the existing pods instead (v1.20, v1.24). Jobs that are managed by other
// controllers are left alone.

const (
	// Initial and maximum backoff after pod failures and API errors (pkg/controller/job DefaultJobPodFailureBackOff,
	// MaxJobPodFailureBackOff, DefaultJobApiBackOff, MaxJobApiBackOff).
	jobBackoff       = 10 * time.Second
	jobBackoffMax    = 10 * time.Minute
	jobAPIBackoff    = time.Second
	jobAPIBackoffMax = time.Minute
	// jobBatchPeriod is how long pod events are batched before a Job is synced (pkg/controller/job syncJobBatchPeriod).
	jobBatchPeriod = time.Second
	// legacyJobBackoffMax is the maximum backoff in releases that have one backoff for pod failures and API errors (v1.27
	// pkg/controller/job MaxJobBackOff).
	legacyJobBackoffMax = 6 * time.Minute
	// maxUncountedPods limits the size of status.uncountedTerminatedPods (pkg/controller/job MaxUncountedPods).
	maxUncountedPods = 500
)

// jobController runs the pods of Jobs to completion.
type jobController struct {
	*manager
	jobs       *controlplane.Informer[*batchv1.Job]
	podControl *podControl
	queue      *controlplane.WorkQueue[api.Key]
	// pods that have a tracking finalizer but no running Job to remove it
	orphanPodQueue *controlplane.WorkQueue[api.Key]
	expectations   *controlplane.Expectations
	// by Job: UIDs of pods whose finalizer removal has not yet been observed
	finalizerExpectations map[api.Key]map[string]bool
	failures              map[api.Key]jobFailures
}

// jobFailures records a Job's recent pod failures, from which its backoff is computed.
type jobFailures struct {
	count         int // number of failures since the last success
	lastFailureAt time.Time
}

func newJobController(m *manager) *jobController {
	limits := controlplane.RetryRateLimits{BaseDelay: jobAPIBackoff, MaxDelay: jobAPIBackoffMax}
	if !m.release.JobAPIBackoff {
		limits = controlplane.RetryRateLimits{BaseDelay: jobBackoff, MaxDelay: legacyJobBackoffMax}
	}
	jm := &jobController{manager: m, jobs: informerFor[*batchv1.Job](m, api.Jobs), podControl: newPodControl(m,
		"job-controller"), queue: controlplane.NewWorkQueue[api.Key](m.scope, limits),
		orphanPodQueue: controlplane.NewWorkQueue[api.Key](m.scope, limits),
		expectations:   controlplane.NewExpectations(m.kernel), finalizerExpectations: map[api.Key]map[string]bool{},
		failures: map[api.Key]jobFailures{}}
	jm.jobs.AddHandler(controlplane.InformerHandler[*batchv1.Job]{
		OnAdd: func(job *batchv1.Job) { jm.queue.Add(api.KeyOf(job)) },
		OnUpdate: func(old, job *batchv1.Job) {
			if !m.release.JobDeadlineRequeued {
				jm.deadlineChanged(old, job)
			}
			switch {
			case jobFinished(job):
				jm.enqueueFinalizerRemovals(job)
			case job.Generation == old.Generation:
				jm.enqueue(job)
			default:
				jm.queue.Add(api.KeyOf(job))
			}
		},
		OnDelete: func(job *batchv1.Job, _ bool) {
			jm.queue.Add(api.KeyOf(job))
			jm.enqueueFinalizerRemovals(job)
		},
	})
	m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{
		OnAdd:    jm.addPod,
		OnUpdate: jm.updatePod,
		OnDelete: func(pod *corev1.Pod, _ bool) { jm.deletePod(pod, true) },
	})
	return jm
}

func (jm *jobController) run() {
	jm.whenSynced("job", func(*sim.Proc) {
		workers := int(jm.options.ConcurrentJobSyncs)
		jm.orphanPodQueue.RunRetrying("job-orphan-pod", 1, 0, jm.syncOrphan)
		if jm.release.JobFinalizers {
			jm.queue.RunRetrying("job", workers, 0, jm.sync)
			return
		}
		jm.queue.Run("job", workers, jm.syncLegacy)
	}, jm.jobs, jm.pods)
}

// enqueue queues a Job after a change to its pods or status, with batching if the release supports it.
func (jm *jobController) enqueue(job *batchv1.Job) {
	if jm.release.JobFinalizers {
		jm.queue.AddAfter(api.KeyOf(job), jobBatchPeriod)
		return
	}
	jm.queue.Add(api.KeyOf(job))
}

func (jm *jobController) ownerOf(pod *corev1.Pod) *batchv1.Job {
	return ownerOf(jm.jobs, "Job", pod)
}

func (jm *jobController) addPod(pod *corev1.Pod) {
	if pod.DeletionTimestamp != nil {
		jm.deletePod(pod, false)
		return
	}
	if controllerOf(pod) == nil {
		jm.orphanChanged(nil, pod)
	} else if job := jm.ownerOf(pod); job != nil {
		jm.expectations.CreationObserved(api.KeyOf(job))
		jm.enqueue(job)
	}
}

func (jm *jobController) updatePod(old, pod *corev1.Pod) {
	if pod.DeletionTimestamp != nil {
		jm.deletePod(pod, false)
		return
	}
	if before := jm.ownerOf(old); before != nil && controllerUID(old) != controllerUID(pod) {
		jm.observeFinalizerRemoval(before, pod)
		jm.enqueue(before)
	}
	if controllerOf(pod) == nil {
		jm.orphanChanged(old, pod)
		return
	}
	job := jm.ownerOf(pod)
	if job == nil {
		return
	}
	jm.observeFinalizerRemoval(job, pod)
	if pod.Status.Phase == corev1.PodFailed && !jm.release.JobFinalizers {
		jm.queue.AddAfter(api.KeyOf(job), jm.legacyBackoff(api.KeyOf(job)))
		return
	}
	jm.enqueue(job)
}

// deletePod handles a pod that is being deleted or, if final is true, has been removed.
func (jm *jobController) deletePod(pod *corev1.Pod, final bool) {
	job := jm.ownerOf(pod)
	switch {
	case controllerOf(pod) == nil && !hasJobFinalizer(pod):
	case job == nil || jobFinished(job):
		if hasJobFinalizer(pod) {
			jm.orphanPodQueue.Add(api.KeyOf(pod))
		}
	default:
		jm.expectations.DeletionObserved(api.KeyOf(job), api.KeyOf(pod))
		if final {
			delete(jm.finalizerExpectations[api.KeyOf(job)], string(pod.UID))
		}
		jm.observeFinalizerRemoval(job, pod)
		jm.enqueue(job)
	}
}

// observeFinalizerRemoval clears the expected finalizer removal of pod if the finalizer is gone.
func (jm *jobController) observeFinalizerRemoval(job *batchv1.Job, pod *corev1.Pod) {
	if !hasJobFinalizer(pod) {
		delete(jm.finalizerExpectations[api.KeyOf(job)], string(pod.UID))
	}
}

// orphanChanged queues an orphaned pod that has a Job tracking finalizer, and the Jobs that might adopt it.
func (jm *jobController) orphanChanged(old, pod *corev1.Pod) {
	if hasJobFinalizer(pod) {
		jm.orphanPodQueue.Add(api.KeyOf(pod))
	}
	if !mayHaveBecomeAdoptable(old, pod) || len(pod.Labels) == 0 {
		return
	}
	for i := range jm.jobs.Len() {
		if job := jm.jobs.At(i); job.Namespace == pod.Namespace && selectorMatchesLabels(job.Spec.Selector, pod.Labels) {
			jm.enqueue(job)
		}
	}
}

// enqueueFinalizerRemovals queues the pods of a finished or deleted Job for removal of their tracking finalizer.
func (jm *jobController) enqueueFinalizerRemovals(job *batchv1.Job) {
	for _, pod := range jm.ownedOrAdoptablePods(job) {
		if hasJobFinalizer(pod) && selectorMatchesLabels(job.Spec.Selector, pod.Labels) {
			jm.orphanPodQueue.Add(api.KeyOf(pod))
		}
	}
}

// syncOrphan removes the tracking finalizer from a pod that is not owned by an unfinished Job.
func (jm *jobController) syncOrphan(p *sim.Proc, key api.Key) error {
	pod, ok := jm.pods.Get(key)
	if !ok {
		return nil
	}
	if ref := controllerOf(pod); ref != nil {
		if job := jm.ownerOf(pod); ref.Kind != "Job" || job != nil && (!jobFinished(job) || jm.isManagedExternally(job)) {
			return nil
		}
	}
	return jm.removeFinalizer(p, pod)
}

// isManagedExternally reports whether spec.managedBy names another controller (managedByExternalController).
func (jm *jobController) isManagedExternally(job *batchv1.Job) bool {
	manager := job.Spec.ManagedBy
	return jm.release.JobManagedBy && manager != nil && *manager != batchv1.JobControllerName
}

func hasJobFinalizer(pod *corev1.Pod) bool {
	return slices.Contains(pod.Finalizers, batchv1.JobTrackingFinalizer)
}

// removeFinalizer removes the Job tracking finalizer from pod. It retries on conflict, because upstream uses a patch,
// which cannot conflict.
func (jm *jobController) removeFinalizer(p *sim.Proc, pod *corev1.Pod) error {
	cause, uid := jm.kernel.Cause(), pod.UID
	for hasJobFinalizer(pod) {
		copied := pod.DeepCopy()
		copied.Finalizers = slices.DeleteFunc(copied.Finalizers, func(f string) bool {
			return f == batchv1.JobTrackingFinalizer
		})
		_, err := api.UpdateObject(p, jm.client, copied)
		if err == nil || api.IsNotFound(err) {
			return nil
		}
		if !api.IsConflict(err) {
			return err
		}
		pod, err = api.GetObject[*corev1.Pod](p, jm.client, pod.Namespace, pod.Name)
		if api.IsNotFound(err) || err == nil && pod.UID != uid {
			return nil
		}
		if err != nil {
			return err
		}
		jm.kernel.SetCause(cause)
	}
	return nil
}

func jobCondition(status *batchv1.JobStatus, kind batchv1.JobConditionType) *batchv1.JobCondition {
	for i := range status.Conditions {
		if status.Conditions[i].Type == kind {
			return &status.Conditions[i]
		}
	}
	return nil
}

func hasJobCondition(job *batchv1.Job, kind batchv1.JobConditionType) bool {
	c := jobCondition(&job.Status, kind)
	return c != nil && c.Status == corev1.ConditionTrue
}

func jobFinished(job *batchv1.Job) bool {
	return hasJobCondition(job, batchv1.JobComplete) || hasJobCondition(job, batchv1.JobFailed)
}

func jobSuspended(job *batchv1.Job) bool { return job.Spec.Suspend != nil && *job.Spec.Suspend }

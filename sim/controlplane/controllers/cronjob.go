package controllers

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/validation"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's CronJob controller (pkg/controller/cronjob, v1.36): one Job per scheduled time
// according to the local clock, concurrencyPolicy, startingDeadlineSeconds and history limits, as well as the older
// controller, which polls every 10s (v1.20). Leaves out: time zones other than UTC.

const (
	// nextScheduleDelta is added to requeue delays to allow for clock skew (pkg/controller/cronjob).
	nextScheduleDelta = 100 * time.Millisecond
	// legacyCronJobPollInterval is the poll interval of the old CronJob controller
	// (v1.20 pkg/controller/cronjob/cronjob_controller.go Run).
	legacyCronJobPollInterval = 10 * time.Second
	// maxMissedSchedules is the number of missed start times above which the controller warns
	// (pkg/controller/cronjob/utils.go mostRecentScheduleTime).
	maxMissedSchedules = 100
)

// cronJobController creates the Jobs of CronJobs on schedule.
type cronJobController struct {
	*manager
	cronJobs    *controlplane.Informer[*batchv1.CronJob]
	jobs        *controlplane.Informer[*batchv1.Job]
	jobsByOwner *controlplane.Index[*batchv1.Job] // Jobs by the namespace and name of their CronJob
	queue       *controlplane.WorkQueue[api.Key]
	events      *controlplane.EventRecorder
	startedAt   sim.Time
}

func newCronJobController(m *manager) *cronJobController {
	jm := &cronJobController{manager: m, cronJobs: informerFor[*batchv1.CronJob](m, api.CronJobs),
		jobs: informerFor[*batchv1.Job](m, api.Jobs), events: m.recorder("cronjob-controller"),
		queue: controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits())}
	owner := func(job *batchv1.Job) string {
		if ref := controllerOf(job); ref != nil && ref.Kind == "CronJob" {
			return job.Namespace + "/" + ref.Name
		}
		return ""
	}
	jm.jobsByOwner = jm.jobs.AddIndex(owner)
	queue := func(job *batchv1.Job) {
		if owner(job) != "" {
			ref := controllerOf(job)
			if cj, ok := jm.cronJobs.GetByName(job.Namespace, ref.Name); ok && cj.UID == ref.UID {
				jm.queue.Add(api.KeyOf(cj))
			}
		}
	}
	jm.jobs.AddHandler(controlplane.InformerHandler[*batchv1.Job]{OnAdd: queue,
		OnUpdate: func(_, job *batchv1.Job) { queue(job) },
		OnDelete: func(job *batchv1.Job, _ bool) { queue(job) }})
	jm.cronJobs.AddHandler(controlplane.InformerHandler[*batchv1.CronJob]{
		OnAdd:    func(cj *batchv1.CronJob) { jm.queue.Add(api.KeyOf(cj)) },
		OnUpdate: jm.updateCronJob,
		OnDelete: func(cj *batchv1.CronJob, _ bool) { jm.queue.Add(api.KeyOf(cj)) },
	})
	return jm
}

func (jm *cronJobController) run() {
	jm.whenSynced("cronjob", func(*sim.Proc) {
		jm.startedAt = jm.kernel.Now()
		if !jm.release.CronJobsUseWorkQueue {
			jm.process.Machine().Clock().OnJump(jm.scope, jm.syncAllAtNextPoll)
		}
		jm.queue.Run("cronjob", int(jm.options.ConcurrentCronJobSyncs), func(p *sim.Proc, key api.Key) {
			after, err := jm.sync(p, key)
			switch {
			case err != nil && !jm.release.CronJobsUseWorkQueue:
				jm.queue.AddAfter(key, jm.requeueDelay(time.Nanosecond)) // retry at the next poll
			case err != nil:
				jm.queue.AddRateLimited(key)
			case after > 0:
				jm.queue.Forget(key)
				jm.queue.AddAfter(key, jm.requeueDelay(after))
			}
		})
	}, jm.jobs, jm.cronJobs)
}

// syncAllAtNextPoll queues every CronJob for the old controller's next poll. Polls are otherwise skipped until a CronJob is due.
func (jm *cronJobController) syncAllAtNextPoll() {
	for i := range jm.cronJobs.Len() {
		jm.queue.AddAfter(api.KeyOf(jm.cronJobs.At(i)), jm.requeueDelay(time.Nanosecond))
	}
}

// requeueDelay returns the delay before syncing a CronJob that is due in d. Releases that poll round it up to the next
// poll.
func (jm *cronJobController) requeueDelay(d time.Duration) time.Duration {
	if jm.release.CronJobsUseWorkQueue {
		return d
	}
	since := jm.kernel.Now().Sub(jm.startedAt)
	return (since+d+legacyCronJobPollInterval-1)/legacyCronJobPollInterval*legacyCronJobPollInterval - since
}

// updateCronJob queues a changed CronJob. If its schedule changed, it is queued for the next scheduled time instead.
func (jm *cronJobController) updateCronJob(old, cj *batchv1.CronJob) {
	if old.Spec.Schedule == cj.Spec.Schedule {
		jm.queue.Add(api.KeyOf(cj))
	} else if schedule, err := validation.ParseCronSchedule(cj.Spec.Schedule); err == nil {
		jm.queue.AddAfter(api.KeyOf(cj), jm.requeueDelay(untilNextSchedule(cj, jm.wallClockNow(), schedule)))
	}
}

func (m *manager) wallClockNow() time.Time { return m.process.Machine().Clock().Now() }

// cronJobSync holds the state of one sync of a CronJob.
type cronJobSync struct {
	*cronJobController
	cronJob       *batchv1.CronJob // a private copy of the CronJob
	jobs          []*batchv1.Job
	cause         sim.EventID
	statusChanged bool // whether the status must be written
}

// sync reconciles a CronJob and returns the delay until its next sync, or 0 if it need not be requeued.
func (jm *cronJobController) sync(p *sim.Proc, key api.Key) (time.Duration, error) {
	cached, ok := jm.cronJobs.Get(key)
	if !ok {
		return 0, nil
	}
	s := &cronJobSync{cronJobController: jm, cronJob: cached.DeepCopy(), jobs: jm.jobsByOwner.Get(key.String()),
		cause: jm.kernel.Cause()}
	slices.SortFunc(s.jobs, compareJobStartTimes)
	s.cleanUp(p)
	after, err := s.run(p)
	if s.statusChanged {
		jm.kernel.SetCause(s.cause)
		if _, failed := api.UpdateStatus(p, jm.client, s.cronJob); failed != nil {
			return 0, failed
		}
	}
	return after, err
}

// compareJobStartTimes orders Jobs by start time, with unstarted Jobs last (byJobStartTime).
func compareJobStartTimes(a, b *batchv1.Job) int {
	x, y := a.Status.StartTime, b.Status.StartTime
	switch {
	case x == nil && y != nil:
		return 1
	case x != nil && y == nil:
		return -1
	case !x.Equal(y):
		return x.Compare(y.Time)
	}
	return cmp.Compare(a.Name, b.Name)
}

func (s *cronJobSync) recordEvent(kind, reason, message string, args ...any) {
	s.events.Record(controlplane.Event{Resource: api.CronJobs, Object: s.cronJob, Type: kind, Reason: reason,
		Message: fmt.Sprintf(message, args...), TraceEvent: sim.Event{Level: sim.LevelSignificant}})
}

// cleanUp deletes the oldest finished Jobs beyond the history limits.
func (s *cronJobSync) cleanUp(p *sim.Proc) {
	for _, history := range []struct {
		limit *int32
		of    batchv1.JobConditionType
	}{{s.cronJob.Spec.SuccessfulJobsHistoryLimit, batchv1.JobComplete}, {s.cronJob.Spec.FailedJobsHistoryLimit, batchv1.JobFailed}} {
		if history.limit == nil {
			continue
		}
		var finished []*batchv1.Job
		for _, job := range s.jobs {
			if hasJobCondition(job, history.of) {
				finished = append(finished, job)
			}
		}
		for _, job := range finished[:max(len(finished)-int(*history.limit), 0)] {
			s.deleteJob(p, job.Name, job.UID)
		}
	}
}

// deleteJob deletes a Job and its pods and reports whether it succeeded.
func (s *cronJobSync) deleteJob(p *sim.Proc, name string, uid types.UID) bool {
	background := metav1.DeletePropagationBackground
	p.SetCause(s.cause)
	err := api.DeleteObject[*batchv1.Job](p, s.client, api.Key{Namespace: s.cronJob.Namespace, Name: name},
		api.DeleteOptions{PropagationPolicy: &background})
	if err != nil {
		s.recordEvent(corev1.EventTypeWarning, "FailedDelete", "Deleted job: %v", err)
		return false
	}
	s.removeActive(uid)
	s.recordEvent(corev1.EventTypeNormal, "SuccessfulDelete", "Deleted job %v", name)
	return true
}

// removeActive removes a Job from the CronJob's status.active.
func (s *cronJobSync) removeActive(uid types.UID) {
	s.cronJob.Status.Active = slices.DeleteFunc(s.cronJob.Status.Active, func(ref corev1.ObjectReference) bool {
		return ref.UID == uid
	})
	s.statusChanged = true
}

func isActiveJob(cj *batchv1.CronJob, uid types.UID) bool {
	return slices.ContainsFunc(cj.Status.Active, func(ref corev1.ObjectReference) bool { return ref.UID == uid })
}

// reconcileActive updates the CronJob's status to match the Jobs that exist.
func (s *cronJobSync) reconcileActive(p *sim.Proc) error {
	present := map[types.UID]bool{}
	for _, job := range s.jobs {
		present[job.UID] = true
		active := isActiveJob(s.cronJob, job.UID)
		switch {
		case !jobFinished(job) && !active:
			fresh, err := api.GetObject[*batchv1.CronJob](p, s.client, s.cronJob.Namespace, s.cronJob.Name)
			if err != nil {
				return err
			}
			if isActiveJob(fresh, job.UID) {
				s.cronJob = fresh.DeepCopy()
				continue
			}
			s.recordEvent(corev1.EventTypeWarning, "UnexpectedJob", "Saw a job that the controller did not create or forgot: %s",
				job.Name)
		case jobFinished(job) && active:
			condition := batchv1.JobComplete
			if !hasJobCondition(job, condition) {
				condition = batchv1.JobFailed
			}
			s.removeActive(job.UID)
			s.setTraceCause(job)
			label := "status"
			if s.release.CronJobEventSaysCondition {
				label = "condition"
			}
			s.recordEvent(corev1.EventTypeNormal, "SawCompletedJob", "Saw completed job: %s, %s: %v", job.Name, label, condition)
		}
		last, done := s.cronJob.Status.LastSuccessfulTime, job.Status.CompletionTime
		if hasJobCondition(job, batchv1.JobComplete) && done != nil && (last == nil || done.After(last.Time)) {
			s.cronJob.Status.LastSuccessfulTime, s.statusChanged = done, true
		}
	}
	for _, ref := range slices.Clone(s.cronJob.Status.Active) {
		if present[ref.UID] {
			continue
		}
		_, err := api.GetObject[*batchv1.Job](p, s.client, ref.Namespace, ref.Name)
		if api.IsNotFound(err) {
			s.recordEvent(corev1.EventTypeNormal, "MissingJob", "Active job went missing: %v", ref.Name)
			s.removeActive(ref.UID)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// run creates a Job if one is due, and returns the delay until the next scheduled time.
func (s *cronJobSync) run(p *sim.Proc) (time.Duration, error) {
	if err := s.reconcileActive(p); err != nil {
		return 0, err
	}
	if s.cronJob.DeletionTimestamp != nil || s.cronJob.Spec.Suspend != nil && *s.cronJob.Spec.Suspend {
		return 0, nil
	}
	schedule, err := validation.ParseCronSchedule(s.cronJob.Spec.Schedule)
	if err != nil {
		s.recordEvent(corev1.EventTypeWarning, "UnparseableSchedule", "unparseable schedule: %q : %s", s.cronJob.Spec.Schedule, err)
		return 0, nil
	}
	now := s.wallClockNow()
	missed, err := findMissedSchedules(s.cronJob, now, schedule, true)
	if err != nil {
		s.recordEvent(corev1.EventTypeWarning, "InvalidSchedule", "invalid schedule: %s : %s", s.cronJob.Spec.Schedule, err)
		return 0, nil
	}
	next := untilNextSchedule(s.cronJob, now, schedule)
	at, deadline := missed.last, s.cronJob.Spec.StartingDeadlineSeconds
	if missed.count > maxMissedSchedules && !s.release.CronJobsUseWorkQueue { // the older controller gives up (syncOne, v1.20)
		s.recordEvent(corev1.EventTypeWarning, "FailedNeedsStart", "Cannot determine if job needs to be started: too many missed start "+
			"time (> 100). Set or decrease .spec.startingDeadlineSeconds or check clock skew")
		return next, nil
	}
	if missed.count > maxMissedSchedules && !at.IsZero() {
		s.recordEvent(corev1.EventTypeWarning, "TooManyMissedTimes", "too many missed start times. Set or decrease "+
			".spec.startingDeadlineSeconds or check clock skew")
	}
	switch {
	case at.IsZero():
		return next, nil
	case deadline != nil && at.Add(time.Duration(*deadline)*time.Second).Before(now):
		s.recordEvent(corev1.EventTypeWarning, "MissSchedule", "Missed scheduled time to start a job: %s",
			at.UTC().Format(time.RFC1123Z))
		return next, nil
	case s.cronJob.Status.LastScheduleTime.Equal(&metav1.Time{Time: at}) || slices.ContainsFunc(s.cronJob.Status.Active,
		func(ref corev1.ObjectReference) bool { return ref.Name == s.jobName(at) }):
		return next, nil
	case s.cronJob.Spec.ConcurrencyPolicy == batchv1.ForbidConcurrent && len(s.cronJob.Status.Active) > 0:
		if s.release.CronJobsUseWorkQueue { // the older controller only logs this
			s.recordEvent(corev1.EventTypeNormal, "JobAlreadyActive",
				"Not starting job because prior execution is running and concurrency policy is Forbid")
		}
		return next, nil
	case s.cronJob.Spec.ConcurrencyPolicy == batchv1.ReplaceConcurrent:
		for _, ref := range slices.Clone(s.cronJob.Status.Active) {
			if !s.deleteJob(p, ref.Name, ref.UID) {
				return 0, fmt.Errorf("could not replace job %s/%s", ref.Namespace, ref.Name)
			}
		}
	}
	if created, err := s.create(p, at); !created || err != nil {
		return 0, err
	}
	return untilNextSchedule(s.cronJob, now, schedule), nil
}

// jobName returns the name of the Job for a scheduled time. The name is deterministic, so that no scheduled time gets
// two Jobs.
func (s *cronJobSync) jobName(at time.Time) string {
	if !s.release.CronJobsUseWorkQueue {
		return fmt.Sprintf("%s-%d", s.cronJob.Name, at.Unix())
	}
	return fmt.Sprintf("%s-%d", s.cronJob.Name, at.Unix()/60)
}

// create creates the Job for a scheduled time. It returns false if the Job could not be created or is already accounted
// for.
func (s *cronJobSync) create(p *sim.Proc, at time.Time) (bool, error) {
	template := s.cronJob.Spec.JobTemplate.DeepCopy()
	job := &batchv1.Job{Namespace: s.cronJob.Namespace, Name: s.jobName(at),
		Labels: template.Labels, Annotations: cloneStringMap(template.Annotations),
		OwnerReferences: []metav1.OwnerReference{*ownerReference(s.cronJob)}, Spec: template.Spec}
	if s.release.CronJobAnnotatesScheduledTime {
		job.Annotations[batchv1.CronJobScheduledTimestampAnnotation] = at.Format(time.RFC3339)
	}
	name := job.Name
	p.SetCause(s.cause)
	created, err := api.CreateObject(p, s.client, job)
	switch {
	case api.IsAlreadyExists(err):
		created, err = api.GetObject[*batchv1.Job](p, s.client, s.cronJob.Namespace, name)
		if err != nil || controllerUID(created) != string(s.cronJob.UID) || isActiveJob(s.cronJob, created.UID) {
			return false, err
		}
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		return false, err
	case err != nil:
		s.recordEvent(corev1.EventTypeWarning, "FailedCreate", "Error creating job: %v", err)
		return false, err
	default:
		s.setTraceCause(created)
		s.recordEvent(corev1.EventTypeNormal, "SuccessfulCreate", "Created job %v", name)
	}
	s.cronJob.Status.Active = append(s.cronJob.Status.Active, corev1.ObjectReference{Kind: "Job", APIVersion: "batch/v1",
		Namespace: created.Namespace, Name: created.Name, UID: created.UID, ResourceVersion: created.ResourceVersion})
	s.cronJob.Status.LastScheduleTime, s.statusChanged = &metav1.Time{Time: at}, true
	return true, nil
}

package controllers

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/robfig/cron/v3"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's CronJob controller (pkg/controller/cronjob, v1.36): one Job per scheduled time
// according to the local clock, concurrencyPolicy, startingDeadlineSeconds and history limits, as well as the older
// controller, which polls every 10s (v1.20). Leaves out: time zones other than UTC.

const (
	// nextScheduleDelta is added to requeue delays to allow for clock skew (pkg/controller/cronjob).
	nextScheduleDelta = 100 * time.Millisecond
	// legacyCronPeriod is the poll interval of the old CronJob controller
	// (v1.20 pkg/controller/cronjob/cronjob_controller.go Run).
	legacyCronPeriod = 10 * time.Second
	// maxMissedSchedules is the number of missed start times above which the controller warns
	// (pkg/controller/cronjob/utils.go mostRecentScheduleTime).
	maxMissedSchedules = 100
)

// cronJobController creates the Jobs of CronJobs on schedule.
type cronJobController struct {
	*manager
	cronJobs *controlplane.Informer[*batchv1.CronJob]
	jobs     *controlplane.Informer[*batchv1.Job]
	byOwner  *controlplane.Index[*batchv1.Job] // Jobs by the namespace and name of their CronJob
	queue    *controlplane.WorkQueue[api.Key]
	events   *controlplane.Recorder
	started  sim.Time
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
	jm.byOwner = jm.jobs.Index(owner)
	queue := func(job *batchv1.Job) {
		if ref := controllerOf(job); owner(job) != "" {
			if cj, ok := jm.cronJobs.Named(job.Namespace, ref.Name); ok && cj.UID == ref.UID {
				jm.queue.Add(api.KeyOf(cj))
			}
		}
	}
	jm.jobs.Handle(controlplane.Handler[*batchv1.Job]{OnAdd: queue,
		OnUpdate: func(_, job *batchv1.Job) { queue(job) },
		OnDelete: func(job *batchv1.Job, _ bool) { queue(job) }})
	jm.cronJobs.Handle(controlplane.Handler[*batchv1.CronJob]{
		OnAdd:    func(cj *batchv1.CronJob) { jm.queue.Add(api.KeyOf(cj)) },
		OnUpdate: jm.updateCronJob,
		OnDelete: func(cj *batchv1.CronJob, _ bool) { jm.queue.Add(api.KeyOf(cj)) },
	})
	return jm
}

func (jm *cronJobController) run() {
	jm.whenSynced("cronjob", func(*sim.Proc) {
		jm.started = jm.kernel.Now()
		jm.queue.Run("cronjob", int(jm.options.ConcurrentCronJobSyncs), func(p *sim.Proc, key api.Key) {
			after, err := jm.sync(p, key)
			switch {
			case err != nil:
				jm.queue.AddRateLimited(key)
			case after > 0:
				jm.queue.Forget(key)
				jm.queue.AddAfter(key, jm.requeueDelay(after))
			}
		})
	}, jm.jobs, jm.cronJobs)
}

// requeueDelay returns the delay before syncing a CronJob that is due in d. Releases that poll round it up to the next
// poll.
func (jm *cronJobController) requeueDelay(d time.Duration) time.Duration {
	if jm.release.CronJobsQueued {
		return d
	}
	since := jm.kernel.Now().Sub(jm.started)
	return (since+d+legacyCronPeriod-1)/legacyCronPeriod*legacyCronPeriod - since
}

// updateCronJob queues a changed CronJob. If its schedule changed, it is queued for the next scheduled time instead.
func (jm *cronJobController) updateCronJob(old, cj *batchv1.CronJob) {
	if old.Spec.Schedule == cj.Spec.Schedule {
		jm.queue.Add(api.KeyOf(cj))
	} else if schedule, err := cron.ParseStandard(cj.Spec.Schedule); err == nil {
		jm.queue.AddAfter(api.KeyOf(cj), jm.requeueDelay(untilNextSchedule(cj, jm.wallNow(), schedule)))
	}
}

func (m *manager) wallNow() time.Time { return m.process.Machine().Clock().Now() }

// cronSync holds the state of one sync of a CronJob.
type cronSync struct {
	*cronJobController
	cj            *batchv1.CronJob // a private copy of the CronJob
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
	s := &cronSync{cronJobController: jm, cj: cached.DeepCopy(), jobs: jm.byOwner.Get(key.String()),
		cause: jm.kernel.Cause()}
	slices.SortFunc(s.jobs, compareStart)
	s.cleanUp(p)
	after, err := s.run(p)
	if s.statusChanged {
		jm.kernel.Because(s.cause)
		if _, failed := api.UpdateStatus(p, jm.client, s.cj); failed != nil {
			return 0, failed
		}
	}
	return after, err
}

// compareStart orders Jobs by start time, with unstarted Jobs last (byJobStartTime).
func compareStart(a, b *batchv1.Job) int {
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

func (s *cronSync) record(kind, reason, message string, args ...any) {
	s.events.Record(controlplane.Event{Resource: api.CronJobs, Object: s.cj, Type: kind, Reason: reason,
		Message: fmt.Sprintf(message, args...), Trace: sim.Event{Level: sim.Story}})
}

// cleanUp deletes the oldest finished Jobs beyond the history limits.
func (s *cronSync) cleanUp(p *sim.Proc) {
	for _, history := range []struct {
		limit *int32
		of    batchv1.JobConditionType
	}{{s.cj.Spec.SuccessfulJobsHistoryLimit, batchv1.JobComplete}, {s.cj.Spec.FailedJobsHistoryLimit, batchv1.JobFailed}} {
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
func (s *cronSync) deleteJob(p *sim.Proc, name string, uid types.UID) bool {
	background := metav1.DeletePropagationBackground
	p.Because(s.cause)
	err := api.DeleteObject[*batchv1.Job](p, s.client, api.Key{Namespace: s.cj.Namespace, Name: name},
		api.DeleteOptions{PropagationPolicy: &background})
	if err != nil {
		s.record(corev1.EventTypeWarning, "FailedDelete", "Deleted job: %v", err)
		return false
	}
	s.removeActive(uid)
	s.record(corev1.EventTypeNormal, "SuccessfulDelete", "Deleted job %v", name)
	return true
}

// removeActive removes a Job from the CronJob's status.active.
func (s *cronSync) removeActive(uid types.UID) {
	s.cj.Status.Active = slices.DeleteFunc(s.cj.Status.Active, func(ref corev1.ObjectReference) bool {
		return ref.UID == uid
	})
	s.statusChanged = true
}

func isActiveJob(cj *batchv1.CronJob, uid types.UID) bool {
	return slices.ContainsFunc(cj.Status.Active, func(ref corev1.ObjectReference) bool { return ref.UID == uid })
}

// reconcileActive updates the CronJob's status to match the Jobs that exist.
func (s *cronSync) reconcileActive(p *sim.Proc) error {
	there := map[types.UID]bool{}
	for _, job := range s.jobs {
		there[job.UID] = true
		active := isActiveJob(s.cj, job.UID)
		switch {
		case !jobFinished(job) && !active:
			fresh, err := api.GetObject[*batchv1.CronJob](p, s.client, s.cj.Namespace, s.cj.Name)
			if err != nil {
				return err
			}
			if isActiveJob(fresh, job.UID) {
				s.cj = fresh.DeepCopy()
				continue
			}
			s.record(corev1.EventTypeWarning, "UnexpectedJob", "Saw a job that the controller did not create or forgot: %s",
				job.Name)
		case jobFinished(job) && active:
			condition := batchv1.JobComplete
			if !hasJobCondition(job, condition) {
				condition = batchv1.JobFailed
			}
			s.removeActive(job.UID)
			s.setCause(job)
			s.record(corev1.EventTypeNormal, "SawCompletedJob", "Saw completed job: %s, condition: %v", job.Name, condition)
		}
		last, done := s.cj.Status.LastSuccessfulTime, job.Status.CompletionTime
		if hasJobCondition(job, batchv1.JobComplete) && done != nil && (last == nil || done.After(last.Time)) {
			s.cj.Status.LastSuccessfulTime, s.statusChanged = done, true
		}
	}
	for _, ref := range slices.Clone(s.cj.Status.Active) {
		if there[ref.UID] {
			continue
		}
		_, err := api.GetObject[*batchv1.Job](p, s.client, ref.Namespace, ref.Name)
		if api.IsNotFound(err) {
			s.record(corev1.EventTypeNormal, "MissingJob", "Active job went missing: %v", ref.Name)
			s.removeActive(ref.UID)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// run creates a Job if one is due, and returns the delay until the next scheduled time.
func (s *cronSync) run(p *sim.Proc) (time.Duration, error) {
	if err := s.reconcileActive(p); err != nil {
		return 0, err
	}
	if s.cj.DeletionTimestamp != nil || s.cj.Spec.Suspend != nil && *s.cj.Spec.Suspend {
		return 0, nil
	}
	schedule, err := cron.ParseStandard(s.cj.Spec.Schedule)
	if err != nil {
		s.record(corev1.EventTypeWarning, "UnparseableSchedule", "unparseable schedule: %q : %s", s.cj.Spec.Schedule, err)
		return 0, nil
	}
	now := s.wallNow()
	missed, err := missedTimes(s.cj, now, schedule, true)
	if err != nil {
		s.record(corev1.EventTypeWarning, "InvalidSchedule", "invalid schedule: %s : %s", s.cj.Spec.Schedule, err)
		return 0, nil
	}
	next := untilNextSchedule(s.cj, now, schedule)
	at, deadline := missed.last, s.cj.Spec.StartingDeadlineSeconds
	if missed.count > maxMissedSchedules && !at.IsZero() {
		s.record(corev1.EventTypeWarning, "TooManyMissedTimes", "too many missed start times. Set or decrease "+
			".spec.startingDeadlineSeconds or check clock skew")
	}
	switch {
	case at.IsZero():
		return next, nil
	case deadline != nil && at.Add(time.Duration(*deadline)*time.Second).Before(now):
		s.record(corev1.EventTypeWarning, "MissSchedule", "Missed scheduled time to start a job: %s",
			at.UTC().Format(time.RFC1123Z))
		return next, nil
	case s.cj.Status.LastScheduleTime.Equal(&metav1.Time{Time: at}) || slices.ContainsFunc(s.cj.Status.Active,
		func(ref corev1.ObjectReference) bool { return ref.Name == s.jobName(at) }):
		return next, nil
	case s.cj.Spec.ConcurrencyPolicy == batchv1.ForbidConcurrent && len(s.cj.Status.Active) > 0:
		s.record(corev1.EventTypeNormal, "JobAlreadyActive",
			"Not starting job because prior execution is running and concurrency policy is Forbid")
		return next, nil
	case s.cj.Spec.ConcurrencyPolicy == batchv1.ReplaceConcurrent:
		for _, ref := range slices.Clone(s.cj.Status.Active) {
			if !s.deleteJob(p, ref.Name, ref.UID) {
				return 0, fmt.Errorf("could not replace job %s/%s", ref.Namespace, ref.Name)
			}
		}
	}
	if created, err := s.create(p, at); !created || err != nil {
		return 0, err
	}
	return untilNextSchedule(s.cj, now, schedule), nil
}

// jobName returns the name of the Job for a scheduled time. The name is deterministic, so that no scheduled time gets
// two Jobs.
func (s *cronSync) jobName(at time.Time) string {
	if !s.release.CronJobsQueued {
		return fmt.Sprintf("%s-%d", s.cj.Name, at.Unix())
	}
	return fmt.Sprintf("%s-%d", s.cj.Name, at.Unix()/60)
}

// create creates the Job for a scheduled time. It returns false if the Job could not be created or is already accounted
// for.
func (s *cronSync) create(p *sim.Proc, at time.Time) (bool, error) {
	template := s.cj.Spec.JobTemplate.DeepCopy()
	job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: s.cj.Namespace, Name: s.jobName(at),
		Labels: template.Labels, Annotations: cloneStringMap(template.Annotations),
		OwnerReferences: []metav1.OwnerReference{*ownerReference(s.cj)}}, Spec: template.Spec}
	if s.release.CronJobScheduledTime {
		job.Annotations[batchv1.CronJobScheduledTimestampAnnotation] = at.Format(time.RFC3339)
	}
	name := job.Name
	p.Because(s.cause)
	made, err := api.CreateObject(p, s.client, job)
	switch {
	case api.IsAlreadyExists(err):
		made, err = api.GetObject[*batchv1.Job](p, s.client, s.cj.Namespace, name)
		if err != nil || controllerUID(made) != string(s.cj.UID) || isActiveJob(s.cj, made.UID) {
			return false, err
		}
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		return false, err
	case err != nil:
		s.record(corev1.EventTypeWarning, "FailedCreate", "Error creating job: %v", err)
		return false, err
	default:
		s.setCause(made)
		s.record(corev1.EventTypeNormal, "SuccessfulCreate", "Created job %v", name)
	}
	s.cj.Status.Active = append(s.cj.Status.Active, corev1.ObjectReference{Kind: "Job", APIVersion: "batch/v1",
		Namespace: made.Namespace, Name: made.Name, UID: made.UID, ResourceVersion: made.ResourceVersion})
	s.cj.Status.LastScheduleTime, s.statusChanged = &metav1.Time{Time: at}, true
	return true, nil
}

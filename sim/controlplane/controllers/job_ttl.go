package controllers

import (
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's TTL-after-finished controller (pkg/controller/ttlafterfinished, v1.36): finished
// Jobs are deleted after ttlSecondsAfterFinished.

// ttlAfterFinished is the controller that deletes finished Jobs once their TTL has expired.
type ttlAfterFinished struct {
	*manager
	jobs  *controlplane.Informer[*batchv1.Job]
	queue *controlplane.WorkQueue[api.Key]
}

func newTTLAfterFinished(m *manager) *ttlAfterFinished {
	tc := &ttlAfterFinished{manager: m, jobs: informerFor[*batchv1.Job](m, api.Jobs),
		queue: controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits())}
	enqueue := func(job *batchv1.Job) {
		if job.DeletionTimestamp == nil && job.Spec.TTLSecondsAfterFinished != nil && jobFinished(job) {
			tc.queue.Add(api.KeyOf(job))
		}
	}
	tc.jobs.AddHandler(controlplane.InformerHandler[*batchv1.Job]{OnAdd: enqueue,
		OnUpdate: func(_, job *batchv1.Job) { enqueue(job) }})
	return tc
}

func (tc *ttlAfterFinished) run() {
	tc.whenSynced("ttl-after-finished", func(*sim.Proc) {
		tc.queue.RunRetrying("ttl-after-finished", 5, 0, tc.sync)
	}, tc.jobs)
}

func (tc *ttlAfterFinished) sync(p *sim.Proc, key api.Key) error {
	job, ok := tc.jobs.Get(key)
	if !ok || tc.requeueIfNotExpired(job) {
		return nil
	}
	fresh, err := api.GetObject[*batchv1.Job](p, tc.client, key.Namespace, key.Name)
	if api.IsNotFound(err) {
		return nil
	}
	if err != nil || tc.requeueIfNotExpired(fresh) {
		return err
	}
	tc.setTraceCause(fresh)
	foreground := metav1.DeletePropagationForeground
	return api.DeleteObject[*batchv1.Job](p, tc.client, key, api.DeleteOptions{PropagationPolicy: &foreground,
		Preconditions: &metav1.Preconditions{UID: &fresh.UID}})
}

// requeueIfNotExpired reports whether the Job must be kept. If its TTL is running, the Job is requeued for the expiry.
func (tc *ttlAfterFinished) requeueIfNotExpired(job *batchv1.Job) bool {
	ttl := job.Spec.TTLSecondsAfterFinished
	if job.DeletionTimestamp != nil || ttl == nil || !jobFinished(job) {
		return true
	}
	c := jobCondition(&job.Status, batchv1.JobComplete)
	if !hasJobCondition(job, batchv1.JobComplete) {
		c = jobCondition(&job.Status, batchv1.JobFailed)
	}
	left := c.LastTransitionTime.Add(time.Duration(*ttl) * time.Second).Sub(tc.process.Machine().Clock().Now())
	if left > 0 {
		tc.queue.AddAfter(api.KeyOf(job), left)
	}
	return left > 0
}

package kubelet

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// statusPoster is the status manager's worker loop. It posts statuses one at a time, each with a get, an update and,
// for a terminated pod, a delete.
type posting struct {
	m       *statusManager
	running bool // the poster is running or scheduled to run
	status  *podStatus
	sent    podStatus // a snapshot of status from when posting began; it is written even if status has changed since
	tries   int
	gone    *corev1.Pod // the pod whose delete request is in flight

	// The verb of the last request, and its response.
	asked    api.Verb
	answer   *api.Response
	err      error
	answered func(*api.Response, error)
}

func (w *posting) init(m *statusManager) {
	w.m, w.running = m, true // prevents posting until start is called
	w.answered = func(answer *api.Response, err error) {
		w.answer, w.err = answer, err
		w.Run()
	}
}

func (w *posting) send(r *api.Request) {
	w.asked = r.Verb
	w.m.kl.client.Start(r, w.answered)
}

func (m *statusManager) start() {
	m.post.running = false
	m.post.wake()
}

// wake schedules the poster to process pending statuses, unless it is already running.
func (w *posting) wake() {
	if !w.running {
		w.running = true
		w.m.kl.scope.AfterRun(0, "status manager", w)
	}
}

// Run continues the poster's state machine after a response arrives or a status becomes pending.
func (w *posting) Run() {
	asked := w.asked
	answer := w.answer
	err := w.err
	w.asked = ""
	w.answer = nil
	w.err = nil
	switch asked {
	case api.Get:
		w.afterGet(answer, err)
	case api.Update:
		w.afterWrite(answer, err)
	case api.Delete:
		w.afterDelete(err)
	default:
		w.next()
	}
}

// next posts the remaining statuses of the current batch (syncBatch).
func (w *posting) next() {
	m := w.m
	for m.batch > 0 && len(m.pending) > 0 {
		m.batch--
		s := m.pending[0]
		m.drop(s)
		m.kl.kernel.Because(s.cause)
		if w.begin(s) {
			return // finish continues with the batch
		}
	}
	m.batch = 0
	m.full = false
	w.running = false
}

// begin starts posting one status (syncPod), and returns false if it sent no request. A status that was already posted
// may still need the full sync, because it differs from the API's or the following delete failed (needsUpdate).
func (w *posting) begin(s *podStatus) bool {
	target := s.uid
	if isStatic(s.pod) {
		mirror := w.m.kl.known.mirrorOf(s.pod)
		if mirror == nil {
			w.again(s)
			return false
		}
		target = mirror.UID
	}
	if s.postedTo == target && s.posted >= s.version {
		if !s.reconcile && !w.m.canBeDeleted(w.m.kl.known.get(s.uid), s) {
			return false
		}
		if !w.m.full {
			w.again(s)
			return false
		}
	}
	w.status = s
	w.sent = *s
	w.tries = 0
	w.get()
	return true
}

// requeue defers a status to the next full sync.
func (w *posting) again(s *podStatus) {
	if w.m.byUID[s.uid] == s {
		w.m.queue(s)
		w.m.later()
	}
}

// finish completes the current status and moves on to the next. If done is false, the current one is retried later.
func (w *posting) ended(done bool) {
	if !done {
		w.again(w.status)
	}
	w.status = nil
	w.sent = podStatus{}
	w.gone = nil
	w.next()
}

// get sends the request that reads the current pod.
func (w *posting) get() {
	pod := w.status.pod
	w.send(&api.Request{Verb: api.Get, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name})
}

// afterGet merges the status into the pod that was read, and writes the result if it differs.
func (w *posting) afterGet(answer *api.Response, err error) {
	if err != nil {
		if !api.IsNotFound(err) {
			pod := w.status.pod
			w.m.kl.logError("Failed to get status for pod", err, "podUID", string(pod.UID), "pod", pod.Namespace+"/"+pod.Name)
		}
		w.ended(api.IsNotFound(err))
		return
	}
	m := w.m
	s := &w.sent
	current := answer.Object.(*corev1.Pod)
	if m.resolved(current) != s.uid {
		delete(m.byUID, s.uid) // the pod was deleted and recreated
		w.ended(true)
		return
	}
	m.kl.kernel.Because(s.cause)
	merged := m.merged(s, current)
	if sameStatus(merged, &current.Status) && sameOthers(merged, &current.Status) {
		w.posted(current)
		return
	}
	pod := new(*current)
	pod.Status = *merged
	w.send(&api.Request{Verb: api.Update, Resource: api.Pods, Subresource: "status", Namespace: pod.Namespace,
		Name: pod.Name, Object: pod})
}

// afterWrite handles the update's response, and reads the pod again after a conflict.
func (w *posting) afterWrite(answer *api.Response, err error) {
	switch {
	case err == nil:
		w.posted(answer.Object.(*corev1.Pod))
	case api.IsConflict(err):
		w.tries++
		if w.tries < nodeStatusUpdateRetry {
			w.get()
			return
		}
		w.ended(false)
	default:
		w.ended(api.IsNotFound(err))
	}
}

// afterPosted records a successful post, and deletes the pod if it has finished terminating.
func (w *posting) posted(current *corev1.Pod) {
	s := w.status
	s.posted = w.sent.version
	s.postedTo = current.UID
	s.revision = current.ResourceVersion
	s.reconcile = false
	if !w.m.canBeDeleted(current, &w.sent) {
		w.ended(true)
		return
	}
	w.gone = current
	zero := int64(0)
	w.send(&api.Request{Verb: api.Delete, Resource: api.Pods, Namespace: current.Namespace,
		Name: current.Name, GracePeriodSeconds: &zero, Preconditions: &metav1.Preconditions{UID: &current.UID}})
}

func (w *posting) afterDelete(err error) {
	if err != nil {
		w.ended(api.IsNotFound(err))
		return
	}
	w.m.tellGone(w.gone)
	w.m.forget(w.status.uid)
	w.ended(true)
}

package kubelet

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// posting is the status manager's thread: it writes one status after the other, each with a read, a write and, where a
// pod has ended, its deletion.
type posting struct {
	m       *statusManager
	running bool // or about to run
	status  *podStatus
	sent    podStatus // status as it was when its turn came: this is written, whatever has changed since
	tries   int
	gone    *corev1.Pod // whose deletion is under way

	// What was asked for last, and the answer.
	asked    api.Verb
	answer   *api.Response
	err      error
	answered func(*api.Response, error)
}

func (w *posting) init(m *statusManager) {
	w.m, w.running = m, true // until start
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

// wake has the thread look at what is to be posted, unless it is at it.
func (w *posting) wake() {
	if !w.running {
		w.running = true
		w.m.kl.scope.AfterRun(0, "status manager", w)
	}
}

// Run is the thread's turn: an answer has come, or there is something to post.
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

// next posts what is left of the batch (syncBatch).
func (w *posting) next() {
	m := w.m
	for m.batch > 0 && len(m.pending) > 0 {
		m.batch--
		s := m.pending[0]
		m.drop(s)
		m.kl.kernel.Because(s.cause)
		if w.begin(s) {
			return // ended goes on
		}
	}
	m.batch = 0
	m.full = false
	w.running = false
}

// begin begins to write one status, if it is not written (syncPod); false: there is nothing to wait for. A status that
// is written may still need the full sync: it differs from the API's, or the delete after it has failed (needsUpdate).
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

// again leaves a status to the next full sync.
func (w *posting) again(s *podStatus) {
	if w.m.byUID[s.uid] == s {
		w.m.queue(s)
		w.m.later()
	}
}

// ended goes on with the next status; done false: this one is tried again later.
func (w *posting) ended(done bool) {
	if !done {
		w.again(w.status)
	}
	w.status = nil
	w.sent = podStatus{}
	w.gone = nil
	w.next()
}

// get reads the pod.
func (w *posting) get() {
	pod := w.status.pod
	w.send(&api.Request{Verb: api.Get, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name})
}

// afterGet merges the status into the pod as it was read, and writes it if that changes anything.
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
		delete(m.byUID, s.uid) // deleted and made again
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

// afterWrite reads again when somebody else wrote in between.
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

// posted deletes the pod when it has ended.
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

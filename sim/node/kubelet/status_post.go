package kubelet

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// statusPoster is the status manager's worker loop. It posts statuses one at a time, each with a get, an update and,
// for a terminated pod, a delete.
type statusPoster struct {
	manager         *statusManager
	running         bool // the poster is running or scheduled to run
	status          *podStatus
	statusBeingSent podStatus // a snapshot of status from when posting began; it is written even if status has changed since
	tries           int
	podBeingDeleted *corev1.Pod // the pod whose delete request is in flight

	// The verb of the last request, and its response.
	lastVerb   api.Verb
	response   *api.Response
	err        error
	onResponse func(*api.Response, error)
}

func (w *statusPoster) init(m *statusManager) {
	w.manager, w.running = m, true // prevents posting until start is called
	w.onResponse = func(answer *api.Response, err error) {
		w.response, w.err = answer, err
		w.Run()
	}
}

func (w *statusPoster) send(r *api.Request) {
	w.lastVerb = r.Verb
	w.manager.kubelet.client.Start(r, w.onResponse)
}

func (m *statusManager) start() {
	m.statusPoster.running = false
	m.statusPoster.wake()
}

// wake schedules the poster to process pending statuses, unless it is already running.
func (w *statusPoster) wake() {
	if !w.running {
		w.running = true
		w.manager.kubelet.scope.ScheduleRunnerAfter(0, "status manager", w)
	}
}

// Run continues the poster's state machine after a response arrives or a status becomes pending.
func (w *statusPoster) Run() {
	asked := w.lastVerb
	answer := w.response
	err := w.err
	w.lastVerb = ""
	w.response = nil
	w.err = nil
	switch asked {
	case api.Get:
		w.onGetResponse(answer, err)
	case api.Update:
		w.onUpdateResponse(answer, err)
	case api.Delete:
		w.onDeleteResponse(err)
	default:
		w.postRestOfBatch()
	}
}

// postRestOfBatch posts the remaining statuses of the current batch (syncBatch).
func (w *statusPoster) postRestOfBatch() {
	m := w.manager
	for m.batchRemaining > 0 && len(m.pending) > 0 {
		m.batchRemaining--
		s := m.pending[0]
		m.dequeue(s)
		m.kubelet.kernel.SetCause(s.lastChangeCause)
		if w.begin(s) {
			return // a request is in flight; w.finish resumes the batch
		}
	}
	m.batchRemaining = 0
	m.isFullSync = false
	w.running = false
}

// begin starts posting one status (syncPod), and returns false if it sent no request. A status that was already posted
// may still need the full sync, because it differs from the API's or the following delete failed (needsUpdate).
func (w *statusPoster) begin(s *podStatus) bool {
	if w.shouldDelayPost(s) {
		w.requeue(s)
		return false
	}
	target := s.uid
	if isStaticPod(s.pod) {
		mirror := w.manager.kubelet.podManager.mirrorOf(s.pod)
		if mirror == nil {
			w.requeue(s)
			return false
		}
		target = mirror.UID
	}
	if s.postedToUID == target && s.postedVersion >= s.version {
		if !s.needsReconcile && !w.manager.canBeDeleted(w.manager.kubelet.podManager.get(s.uid), s) {
			return false
		}
		if !w.manager.isFullSync {
			w.requeue(s)
			return false
		}
	}
	w.status = s
	w.statusBeingSent = *s
	w.tries = 0
	w.getPod()
	return true
}

// maxStatusHoldTime is the longest time for which shouldDelayPost delays a new pod's first status. A heuristic: two periods of a
// default readiness probe.
const maxStatusHoldTime = 20 * time.Second

// shouldDelayPost reports whether a pod's first status should wait until the pod is ready. This saves API writes during the fast
// start of a large cluster; see controlplane.Settling.
func (w *statusPoster) shouldDelayPost(s *podStatus) bool {
	kernel := w.manager.kubelet.kernel
	if s.postedVersion > 0 || !controlplane.SettlingOf(kernel).On || kernel.Now().Sub(s.firstSetAt) >= maxStatusHoldTime {
		return false
	}
	isReady := slices.ContainsFunc(s.status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	return !isReady && !isTerminalPhase(s.status.Phase) && !isStaticPod(s.pod) && s.pod.DeletionTimestamp == nil
}

// requeue defers a status to the next full sync.
func (w *statusPoster) requeue(s *podStatus) {
	if w.manager.byUID[s.uid] == s {
		w.manager.queue(s)
		w.manager.scheduleFullSync()
	}
}

// finish completes the current status and moves on to the next. If done is false, the current one is retried later.
func (w *statusPoster) finish(done bool) {
	if !done {
		w.requeue(w.status)
	}
	w.status = nil
	w.statusBeingSent = podStatus{}
	w.podBeingDeleted = nil
	w.postRestOfBatch()
}

// getPod sends the request that reads the current pod.
func (w *statusPoster) getPod() {
	pod := w.status.pod
	w.send(&api.Request{Verb: api.Get, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name})
}

// onGetResponse merges the status into the pod that was read, and writes the result if it differs.
func (w *statusPoster) onGetResponse(answer *api.Response, err error) {
	if err != nil {
		if !api.IsNotFound(err) {
			pod := w.status.pod
			w.manager.kubelet.logError("Failed to get status for pod", err, "podUID", string(pod.UID), "pod", pod.Namespace+"/"+pod.Name)
		}
		w.finish(api.IsNotFound(err))
		return
	}
	m := w.manager
	s := &w.statusBeingSent
	current := answer.Object.(*corev1.Pod)
	if m.translateUID(current) != s.uid {
		delete(m.byUID, s.uid) // the pod was deleted and recreated
		w.finish(true)
		return
	}
	m.kubelet.kernel.SetCause(s.lastChangeCause)
	merged := m.mergeStatus(s, current)
	if sameStatus(merged, &current.Status) && sameConditionCount(merged, &current.Status) {
		w.afterPosted(current)
		return
	}
	pod := new(*current)
	pod.Status = *merged
	w.send(&api.Request{Verb: api.Update, Resource: api.Pods, Subresource: "status", Namespace: pod.Namespace,
		Name: pod.Name, Object: pod})
}

// maxStatusConflicts limits the attempts to post one status. The real kubelet sends a patch, which cannot conflict.
const maxStatusConflicts = 5

// onUpdateResponse handles the update's response, and reads the pod again after a conflict.
func (w *statusPoster) onUpdateResponse(answer *api.Response, err error) {
	switch {
	case err == nil:
		w.afterPosted(answer.Object.(*corev1.Pod))
	case api.IsConflict(err):
		w.tries++
		if w.tries < maxStatusConflicts {
			w.getPod()
			return
		}
		w.finish(false)
	default:
		w.manager.kubelet.logError("Failed to update status for pod", err, "pod", w.status.pod.Namespace+"/"+w.status.pod.Name)
		w.finish(api.IsNotFound(err))
	}
}

// afterPosted records a successful post, and deletes the pod if it has finished terminating.
func (w *statusPoster) afterPosted(current *corev1.Pod) {
	s := w.status
	s.postedVersion = w.statusBeingSent.version
	s.postedToUID = current.UID
	s.postedResourceVersion = current.ResourceVersion
	s.needsReconcile = false
	if !w.manager.canBeDeleted(current, &w.statusBeingSent) {
		w.finish(true)
		return
	}
	w.podBeingDeleted = current
	zero := int64(0)
	w.send(&api.Request{Verb: api.Delete, Resource: api.Pods, Namespace: current.Namespace,
		Name: current.Name, GracePeriodSeconds: &zero, Preconditions: &metav1.Preconditions{UID: &current.UID}})
}

func (w *statusPoster) onDeleteResponse(err error) {
	if err != nil {
		w.finish(api.IsNotFound(err))
		return
	}
	w.manager.traceLateDeletion(w.podBeingDeleted)
	w.manager.forget(w.status.uid)
	w.finish(true)
}

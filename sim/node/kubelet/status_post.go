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

func (p *statusPoster) init(m *statusManager) {
	p.manager, p.running = m, true // prevents posting until start is called
	p.onResponse = func(answer *api.Response, err error) {
		p.response, p.err = answer, err
		p.Run()
	}
}

func (p *statusPoster) send(r *api.Request) {
	p.lastVerb = r.Verb
	p.manager.kubelet.client.Start(r, p.onResponse)
}

func (m *statusManager) start() {
	m.statusPoster.running = false
	m.statusPoster.wake()
}

// wake schedules the poster to process pending statuses, unless it is already running.
func (p *statusPoster) wake() {
	if !p.running {
		p.running = true
		p.manager.kubelet.scope.ScheduleRunnerAfter(0, "status manager", p)
	}
}

// Run continues the poster's state machine after a response arrives or a status becomes pending.
func (p *statusPoster) Run() {
	asked := p.lastVerb
	answer := p.response
	err := p.err
	p.lastVerb = ""
	p.response = nil
	p.err = nil
	switch asked {
	case api.Get:
		p.onGetResponse(answer, err)
	case api.Update:
		p.onUpdateResponse(answer, err)
	case api.Delete:
		p.onDeleteResponse(err)
	default:
		p.postRestOfBatch()
	}
}

// postRestOfBatch posts the remaining statuses of the current batch (syncBatch).
func (p *statusPoster) postRestOfBatch() {
	m := p.manager
	for m.batchRemaining > 0 && len(m.pending) > 0 {
		m.batchRemaining--
		s := m.pending[0]
		m.dequeue(s)
		m.kubelet.kernel.SetCause(s.lastChangeCause)
		if p.begin(s) {
			return // a request is in flight; p.finish resumes the batch
		}
	}
	m.batchRemaining = 0
	m.isFullSync = false
	p.running = false
}

// begin starts posting one status (syncPod), and returns false if it sent no request. A status that was already posted
// may still need the full sync, because it differs from the API's or the following delete failed (needsUpdate).
func (p *statusPoster) begin(s *podStatus) bool {
	if p.shouldDelayPost(s) {
		p.requeue(s)
		return false
	}
	target := s.uid
	if isStaticPod(s.pod) {
		mirror := p.manager.kubelet.podManager.mirrorOf(s.pod)
		if mirror == nil {
			p.requeue(s)
			return false
		}
		target = mirror.UID
	}
	if s.postedToUID == target && s.postedVersion >= s.version {
		if !s.needsReconcile && !p.manager.canBeDeleted(p.manager.kubelet.podManager.get(s.uid), s) {
			return false
		}
		if !p.manager.isFullSync {
			p.requeue(s)
			return false
		}
	}
	p.status = s
	p.statusBeingSent = *s
	p.tries = 0
	p.getPod()
	return true
}

// maxStatusHoldTime is the longest time for which shouldDelayPost delays a new pod's first status. A heuristic: two periods of a
// default readiness probe.
const maxStatusHoldTime = 20 * time.Second

// shouldDelayPost reports whether a pod's first status should wait until the pod is ready. This saves API writes during the fast
// start of a large cluster; see controlplane.Settling.
func (p *statusPoster) shouldDelayPost(s *podStatus) bool {
	kernel := p.manager.kubelet.kernel
	if s.postedVersion > 0 || !controlplane.SettlingOf(kernel).On || kernel.Now().Sub(s.firstSetAt) >= maxStatusHoldTime {
		return false
	}
	if s.pod.Spec.Subdomain != "" { // The pod has a DNS name, by which its peers may have to find it before it can become ready.
		return false
	}
	isReady := slices.ContainsFunc(s.status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	return !isReady && !isTerminalPhase(s.status.Phase) && !isStaticPod(s.pod) && s.pod.DeletionTimestamp == nil
}

// requeue defers a status to the next full sync.
func (p *statusPoster) requeue(s *podStatus) {
	if p.manager.byUID[s.uid] == s {
		p.manager.queue(s)
		p.manager.scheduleFullSync()
	}
}

// finish completes the current status and moves on to the next. If done is false, the current one is retried later.
func (p *statusPoster) finish(done bool) {
	if !done {
		p.requeue(p.status)
	}
	p.status = nil
	p.statusBeingSent = podStatus{}
	p.podBeingDeleted = nil
	p.postRestOfBatch()
}

// getPod sends the request that reads the current pod.
func (p *statusPoster) getPod() {
	pod := p.status.pod
	p.send(&api.Request{Verb: api.Get, Resource: api.Pods, Namespace: pod.Namespace, Name: pod.Name})
}

// onGetResponse merges the status into the pod that was read, and writes the result if it differs.
func (p *statusPoster) onGetResponse(answer *api.Response, err error) {
	if err != nil {
		if !api.IsNotFound(err) {
			pod := p.status.pod
			p.manager.kubelet.logError("Failed to get status for pod", err, "podUID", string(pod.UID), "pod", pod.Namespace+"/"+pod.Name)
		}
		p.finish(api.IsNotFound(err))
		return
	}
	m := p.manager
	s := &p.statusBeingSent
	current := answer.Object.(*corev1.Pod)
	if m.translateUID(current) != s.uid {
		delete(m.byUID, s.uid) // the pod was deleted and recreated
		p.finish(true)
		return
	}
	m.kubelet.kernel.SetCause(s.lastChangeCause)
	merged := m.mergeStatus(s, current)
	if sameStatus(&merged, &current.Status) && sameConditionCount(&merged, &current.Status) {
		p.afterPosted(current)
		return
	}
	pod := new(*current)
	pod.Status = merged
	p.send(&api.Request{Verb: api.Update, Resource: api.Pods, Subresource: "status", Namespace: pod.Namespace,
		Name: pod.Name, Object: pod})
}

// maxStatusConflicts limits the attempts to post one status. The real kubelet sends a patch, which cannot conflict.
const maxStatusConflicts = 5

// onUpdateResponse handles the update's response, and reads the pod again after a conflict.
func (p *statusPoster) onUpdateResponse(answer *api.Response, err error) {
	switch {
	case err == nil:
		p.afterPosted(answer.Object.(*corev1.Pod))
	case api.IsConflict(err):
		p.tries++
		if p.tries < maxStatusConflicts {
			p.getPod()
			return
		}
		p.finish(false)
	default:
		p.manager.kubelet.logError("Failed to update status for pod", err, "pod", p.status.pod.Namespace+"/"+p.status.pod.Name)
		p.finish(api.IsNotFound(err))
	}
}

// afterPosted records a successful post, and deletes the pod if it has finished terminating.
func (p *statusPoster) afterPosted(current *corev1.Pod) {
	s := p.status
	s.postedVersion = p.statusBeingSent.version
	s.postedToUID = current.UID
	s.postedResourceVersion = current.ResourceVersion
	s.needsReconcile = false
	if !p.manager.canBeDeleted(current, &p.statusBeingSent) {
		p.finish(true)
		return
	}
	p.podBeingDeleted = current
	zero := int64(0)
	p.send(&api.Request{Verb: api.Delete, Resource: api.Pods, Namespace: current.Namespace,
		Name: current.Name, GracePeriodSeconds: &zero, Preconditions: &metav1.Preconditions{UID: &current.UID}})
}

func (p *statusPoster) onDeleteResponse(err error) {
	if err != nil {
		p.finish(api.IsNotFound(err))
		return
	}
	p.manager.traceLateDeletion(p.podBeingDeleted)
	p.manager.forget(p.status.uid)
	p.finish(true)
}

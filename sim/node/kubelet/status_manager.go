package kubelet

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the kubelet's status manager (pkg/kubelet/status/status_manager.go, v1.36): it keeps the latest status of each
// pod and posts statuses one at a time as they change. It retries every 10 seconds after a failure, and posts again
// when the API server's copy differs. The real one sends patches; this one updates the pod that it has just read and
// retries on a conflict, with the same result.

// StatusSyncPeriod is how often a kubelet posts the pod statuses that are still due (pkg/kubelet/status/status_manager.go).
const StatusSyncPeriod = 10 * time.Second

// statusManager caches pod statuses and posts them to the API server.
type statusManager struct {
	kubelet        *Kubelet
	byUID          map[types.UID]*podStatus
	pending        []*podStatus // statuses waiting to be posted, in the order in which they changed
	batchRemaining int          // how many pending statuses to post now; the rest wait for the next change or tick
	isFullSync     bool         // the current batch belongs to the periodic full sync
	timer          sim.Timer
	statusPoster   statusPoster
}

// podStatus is the latest status of a pod, with its version (versionedPodStatus).
type podStatus struct {
	uid                    types.UID
	pod                    *corev1.Pod
	status                 *corev1.PodStatus
	version, postedVersion int
	firstSetAt             sim.Time
	postedToUID            types.UID // the UID of the API object that received the status; the mirror pod's for a static pod
	postedResourceVersion  string    // the API object's resourceVersion after the status was posted
	finished               bool
	queued                 bool
	needsReconcile         bool
	lastChangeCause        sim.EventID
}

// reuseEqualPodStatus saves memory by pointing to the status in the kubelet's copy of the API object, if the two are equal.
func (s *podStatus) reuseEqualPodStatus(pod *corev1.Pod) {
	api := &pod.Status
	if len(s.status.Conditions) == len(api.Conditions) && sameStatus(s.status, api) && sameTransitionTimes(s.status, api) {
		s.status = api
	}
}

// sameTransitionTimes compares the conditions' transition times, which sameStatus ignores.
func sameTransitionTimes(a, b *corev1.PodStatus) bool {
	for i := range a.Conditions {
		x, y := &a.Conditions[i], &b.Conditions[i]
		if x.Type != y.Type || !x.LastTransitionTime.Equal(&y.LastTransitionTime) {
			return false
		}
	}
	return true
}

func (m *statusManager) init(kl *Kubelet) {
	m.kubelet, m.byUID = kl, map[types.UID]*podStatus{}
	m.statusPoster.init(m)
}

// get returns the latest status of a pod, or nil if there is none. The caller must not modify it.
func (m *statusManager) get(uid types.UID) *corev1.PodStatus {
	if s := m.byUID[uid]; s != nil {
		return s.status
	}
	return nil
}

// set records a pod's status, and posts it if it differs from the previous one (SetPodStatus). It takes ownership of status.
func (m *statusManager) set(pod *corev1.Pod, status *corev1.PodStatus) { m.update(pod, status, false) }

func (m *statusManager) update(pod *corev1.Pod, status *corev1.PodStatus, finished bool) {
	s := m.byUID[pod.UID]
	old := &pod.Status
	if s != nil {
		old = s.status
	} else if mirror := m.kubelet.podManager.mirrorOf(pod); mirror != nil {
		old = &mirror.Status
	}
	m.setTimestamps(pod.UID, status, old)
	if s != nil && !finished && sameStatus(s.status, status) {
		s.pod = m.latestPod(pod)
		return
	}
	if s == nil {
		s = &podStatus{uid: pod.UID, firstSetAt: m.kubelet.kernel.Now()}
		m.byUID[pod.UID] = s
	}
	s.pod = m.latestPod(pod)
	s.status = status
	s.lastChangeCause = m.kubelet.kernel.Cause()
	s.version++
	s.finished = s.finished || finished
	m.queue(s)
	m.postPending()
	m.kubelet.probes.statusChanged(s.uid)
}

// latestPod returns the pod manager's current version of a pod. The caller may hold an older version, which should not be
// kept alive.
func (m *statusManager) latestPod(pod *corev1.Pod) *corev1.Pod {
	if now := m.kubelet.podManager.get(pod.UID); now != nil {
		return now
	}
	return pod
}

// refreshPod replaces the stored pod with a version that differs only in status.
func (m *statusManager) refreshPod(pod *corev1.Pod) {
	if s := m.byUID[pod.UID]; s != nil {
		s.pod = pod
	}
}

// setTimestamps sets the conditions' transition times and the pod's start time.
func (m *statusManager) setTimestamps(pod types.UID, status, old *corev1.PodStatus) {
	now := m.kubelet.now()
	for i := range status.Conditions {
		c := &status.Conditions[i]
		if !isKubeletCondition(c.Type) && c.Type != corev1.DisruptionTarget {
			continue
		}
		c.LastTransitionTime = now
		for j := range old.Conditions {
			if old.Conditions[j].Type == c.Type && old.Conditions[j].Status == c.Status {
				c.LastTransitionTime = old.Conditions[j].LastTransitionTime
			}
		}
		if take := m.kubelet.options.TakeOriginalReadyTime; take != nil && c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
			if original, found := take(pod); found {
				c.LastTransitionTime.Time = original
			}
		}
	}
	switch {
	case old.StartTime != nil && !old.StartTime.IsZero():
		status.StartTime = old.StartTime
	case status.StartTime == nil:
		status.StartTime = &metav1.Time{Time: now.Time}
	}
	status.ObservedGeneration = max(status.ObservedGeneration, old.ObservedGeneration)
}

// setReadyToStartContainers sets the PodReadyToStartContainers condition as soon as the sandbox exists.
func (m *statusManager) setReadyToStartContainers(pod *corev1.Pod) {
	s := m.byUID[pod.UID]
	if s == nil || !m.kubelet.options.Release.PodReadyToStartContainers {
		return
	}
	status := copyStatus(s.status)
	for i := range status.Conditions {
		if c := &status.Conditions[i]; c.Type == corev1.PodReadyToStartContainers {
			c.Status = corev1.ConditionTrue
		}
	}
	m.update(s.pod, status, false)
}

// setContainerReadiness updates a container's readiness as soon as its probe result changes (SetContainerReadiness).
func (m *statusManager) setContainerReadiness(pod *corev1.Pod, id string, ready bool) {
	m.updateContainerStatus(pod, id, func(c *corev1.ContainerStatus) { c.Ready = ready })
}

// setContainerStartup updates a container's Started field when its startup probe result changes (SetContainerStartup).
func (m *statusManager) setContainerStartup(pod *corev1.Pod, id string, started bool) {
	m.updateContainerStatus(pod, id, func(c *corev1.ContainerStatus) { c.Started = new(started) })
}

func (m *statusManager) updateContainerStatus(pod *corev1.Pod, id string, set func(*corev1.ContainerStatus)) {
	s := m.byUID[pod.UID]
	if s == nil {
		return
	}
	status := copyStatus(s.status)
	for _, list := range [][]corev1.ContainerStatus{status.ContainerStatuses, status.InitContainerStatuses} {
		for i := range list {
			if list[i].ContainerID == id {
				set(&list[i])
			}
		}
	}
	maker := podStatusBuilder{kubelet: m.kubelet, pod: pod, oldStatus: s.status}
	ready, code, message := maker.containersReady(status)
	for i := range status.Conditions {
		c := &status.Conditions[i]
		switch c.Type {
		case corev1.ContainersReady:
			setCondition(c, ready, code, message)
		case corev1.PodReady:
			podReady := ready
			podCode := code
			podMessage := message
			if ready {
				podReady, podCode, podMessage = maker.checkReadinessGates()
			}
			setCondition(c, podReady, podCode, podMessage)
		}
	}
	m.update(pod, status, false)
}

func setCondition(c *corev1.PodCondition, status bool, code, message string) {
	c.Status = corev1.ConditionFalse
	c.Reason = code
	c.Message = message
	if status {
		c.Status = corev1.ConditionTrue
	}
}

// terminate marks a pod as finished after its containers have exited and been cleaned up, which allows its object to be
// deleted (TerminatePod).
func (m *statusManager) terminate(pod *corev1.Pod) {
	old := m.get(pod.UID)
	if old == nil {
		old = &pod.Status
	}
	status := copyStatus(old)
	// In releases with KilledPodsKeepStatus, waiting containers also get ContainerStatusUnknown.
	unknown := m.kubelet.options.Release.KilledPodsKeepStatus && wasInitialized(pod)
	for i := range status.ContainerStatuses {
		c := &status.ContainerStatuses[i]
		if c.State.Terminated == nil && (unknown || pod.DeletionTimestamp != nil && c.State.Waiting == nil) {
			c.State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "ContainerStatusUnknown",
				Message: "The container could not be located when the pod was terminated", ExitCode: 137}}
			c.Ready = false
		}
	}
	if m.kubelet.options.Release.DeletedPodsAreTerminal && !isStaticPod(pod) && !isTerminalPhase(status.Phase) {
		status.Phase = corev1.PodFailed
	}
	m.update(pod, status, true)
}

// wasInitialized reports whether the pod's API status shows that its init containers have finished (hasPodInitialized).
func wasInitialized(pod *corev1.Pod) bool {
	hasStarted := func(c corev1.ContainerStatus) bool {
		return c.State.Waiting == nil || c.LastTerminationState.Terminated != nil
	}
	initial := pod.Status.InitContainerStatuses
	if len(pod.Spec.InitContainers) == 0 || slices.ContainsFunc(pod.Status.ContainerStatuses, hasStarted) {
		return true
	}
	if len(initial) == 0 {
		return false
	}
	last := &initial[len(initial)-1]
	return last.State.Terminated != nil && last.State.Terminated.ExitCode == 0 || last.Started != nil && *last.Started &&
		api.IsSidecar(&pod.Spec.InitContainers[len(initial)-1])
}

func (m *statusManager) forget(uid types.UID) {
	if s := m.byUID[uid]; s != nil {
		delete(m.byUID, uid)
		m.dequeue(s)
	}
}

func (m *statusManager) queue(s *podStatus) {
	if !s.queued {
		s.queued = true
		m.pending = append(m.pending, s)
	}
}

func (m *statusManager) dequeue(s *podStatus) {
	if !s.queued {
		return
	}
	s.queued = false
	if i := slices.Index(m.pending, s); i >= 0 {
		m.pending = slices.Delete(m.pending, i, i+1)
	}
}

// postPending starts posting all pending statuses now.
func (m *statusManager) postPending() {
	m.batchRemaining = len(m.pending)
	m.statusPoster.wake()
}

// scheduleFullSync schedules the next full sync, which runs on a 10-second ticker.
func (m *statusManager) scheduleFullSync() {
	if m.timer.Pending() {
		return
	}
	due := tickAtOrAfter(m.kubelet.syncLoopStartTime, m.kubelet.kernel.Now()+1, StatusSyncPeriod)
	m.timer = m.kubelet.scope.At(due, "status sync", func() {
		m.isFullSync = true
		m.postPending()
	})
}

// canBeDeleted reports whether the kubelet may now delete a pod's object: the pod is marked for deletion, and its
// containers have exited and been cleaned up. From v1.27 on, its phase must also be terminal (upstream's canBeDeleted).
func (m *statusManager) canBeDeleted(pod *corev1.Pod, s *podStatus) bool {
	return pod != nil && pod.DeletionTimestamp != nil && !isMirrorPod(pod) && s.finished &&
		(isTerminalPhase(pod.Status.Phase) || !m.kubelet.options.Release.DeletedPodsAreTerminal)
}

// onPodObserved compares a pod's status in the API with the kubelet's own. The next full sync reconciles any
// difference, and deletes the pod if it has finished terminating.
func (m *statusManager) onPodObserved(pod *corev1.Pod) {
	uid := pod.UID
	if isMirrorPod(pod) {
		static := m.kubelet.podManager.staticPods[podFullName(pod.Namespace, pod.Name)]
		if static == nil {
			return
		}
		uid = static.UID
	}
	s := m.byUID[uid]
	if s == nil {
		return
	}
	s.reuseEqualPodStatus(pod)
	if s.queued {
		return
	}
	differs := false
	if s.postedResourceVersion != pod.ResourceVersion {
		merged := m.mergeStatus(s, pod)
		differs = !sameStatus(&merged, &pod.Status)
	}
	if differs || m.canBeDeleted(pod, s) && m.statusPoster.status != s {
		s.needsReconcile = differs
		s.lastChangeCause = m.kubelet.kernel.Cause()
		m.queue(s)
		m.scheduleFullSync()
	}
}

// lateDeletionThreshold is the delay beyond which a deletion is reported as having waited for this kubelet. The value
// is a heuristic.
const lateDeletionThreshold = 30 * time.Second

// traceLateDeletion emits a trace event for a pod whose deletion waited for this kubelet well beyond its grace period.
func (m *statusManager) traceLateDeletion(pod *corev1.Pod) {
	late := m.kubelet.machine.Clock().Now().Sub(pod.DeletionTimestamp.Time)
	if late < lateDeletionThreshold {
		return
	}
	m.kubelet.scope.Emit(sim.Event{Level: traceLevelFor(pod), Reason: "PodGone", Object: podEventName(pod),
		Related: "node/" + m.kubelet.config.nodeName, Wait: late,
		Message: "the deleted pod is finally removed: only its kubelet could confirm that it ended"})
}

// translateUID returns the UID under which the kubelet tracks an API pod: the static pod's UID for a mirror pod, and
// the pod's own otherwise.
func (m *statusManager) translateUID(pod *corev1.Pod) types.UID {
	if isMirrorPod(pod) {
		if static := m.kubelet.podManager.staticPods[podFullName(pod.Namespace, pod.Name)]; static != nil {
			return static.UID
		}
	}
	return pod.UID
}

// mergeStatus returns the status to write over the pod's current one (mergePodStatus). Conditions of other owners are kept,
// and the phase becomes terminal only when no container can run anymore.
func (m *statusManager) mergeStatus(s *podStatus, current *corev1.Pod) corev1.PodStatus {
	merged := *s.status
	list := make([]corev1.PodCondition, 0, len(s.status.Conditions))
	for i := range current.Status.Conditions {
		if c := &current.Status.Conditions[i]; !isKubeletCondition(c.Type) {
			list = append(list, *c)
		}
	}
	for i := range s.status.Conditions {
		if c := &s.status.Conditions[i]; isKubeletCondition(c.Type) {
			list = append(list, *c)
		}
	}
	ends := !isTerminalPhase(current.Status.Phase) && isTerminalPhase(merged.Phase)
	runs := ends && m.kubelet.options.Release.TerminalAfterContainersStop && m.kubelet.workers.couldHaveRunningContainers(s.uid)
	if ends && !runs { // DisruptionTarget is posted only once the pod has actually stopped
		list = m.mergeDisruptionTarget(list, s.status, &current.Status)
	}
	merged.Conditions = list
	merged.ResourceClaimStatuses = current.Status.ResourceClaimStatuses
	merged.NominatedNodeName = current.Status.NominatedNodeName
	if runs {
		merged.Phase = current.Status.Phase
		merged.Reason = current.Status.Reason
		merged.Message = current.Status.Message
	}
	if isTerminalPhase(merged.Phase) {
		m.markNotReady(&merged)
	}
	return merged
}

// mergeDisruptionTarget adds the DisruptionTarget condition, which the kubelet shares with other components.
func (m *statusManager) mergeDisruptionTarget(list []corev1.PodCondition, ours, api *corev1.PodStatus) []corev1.PodCondition {
	have := findCondition(ours.Conditions, corev1.DisruptionTarget)
	if have == nil {
		return list
	}
	target := *have
	if old := findCondition(api.Conditions, target.Type); old == nil || old.Status != target.Status {
		target.LastTransitionTime = m.kubelet.now()
	}
	return replaceCondition(list, &target)
}

// markNotReady sets the Ready and ContainersReady conditions of a terminal pod to False.
func (m *statusManager) markNotReady(status *corev1.PodStatus) {
	code := "PodFailed"
	if status.Phase == corev1.PodSucceeded {
		code = "PodCompleted"
	}
	for i := range status.Conditions {
		c := &status.Conditions[i]
		if (c.Type == corev1.PodReady || c.Type == corev1.ContainersReady) && c.Status == corev1.ConditionTrue {
			c.Status = corev1.ConditionFalse
			c.Reason = code
			c.LastTransitionTime = m.kubelet.now()
		}
	}
}

// sameStatus compares the parts of two statuses that the kubelet owns (isPodStatusByKubeletEqual).
func sameStatus(a, b *corev1.PodStatus) bool {
	if a.Phase != b.Phase || a.Reason != b.Reason || a.Message != b.Message || a.PodIP != b.PodIP ||
		a.HostIP != b.HostIP ||
		a.ObservedGeneration != b.ObservedGeneration || a.QOSClass != b.QOSClass || !a.StartTime.Equal(b.StartTime) {
		return false
	}
	for i := range a.Conditions {
		if c := &a.Conditions[i]; isKubeletCondition(c.Type) && !sameCondition(c, b.Conditions) {
			return false
		}
	}
	return sameContainerStatuses(a.ContainerStatuses, b.ContainerStatuses) &&
		sameContainerStatuses(a.InitContainerStatuses, b.InitContainerStatuses) &&
		sameContainerStatuses(a.EphemeralContainerStatuses, b.EphemeralContainerStatuses)
}

func sameCondition(c *corev1.PodCondition, list []corev1.PodCondition) bool {
	for i := range list {
		if o := &list[i]; o.Type == c.Type {
			return o.Status == c.Status && o.Reason == c.Reason && o.Message == c.Message &&
				o.ObservedGeneration == c.ObservedGeneration
		}
	}
	return false
}

func sameContainerStatuses(a, b []corev1.ContainerStatus) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		x, y := &a[i], &b[i]
		if x.Name != y.Name || x.ContainerID != y.ContainerID || x.Ready != y.Ready || x.RestartCount != y.RestartCount ||
			(x.Started != nil && *x.Started) != (y.Started != nil && *y.Started) || !sameContainerState(&x.State, &y.State) ||
			!sameContainerState(&x.LastTerminationState, &y.LastTerminationState) {
			return false
		}
	}
	return true
}

// sameContainerState compares two container states. It checks pointer identity first, because successive statuses share
// unchanged parts.
func sameContainerState(a, b *corev1.ContainerState) bool {
	if a.Waiting != b.Waiting && (a.Waiting == nil || b.Waiting == nil || *a.Waiting != *b.Waiting) {
		return false
	}
	if a.Running != b.Running &&
		(a.Running == nil || b.Running == nil || !a.Running.StartedAt.Equal(&b.Running.StartedAt)) {
		return false
	}
	x, y := a.Terminated, b.Terminated
	return x == y || x != nil && y != nil && x.ExitCode == y.ExitCode && x.Signal == y.Signal && x.Reason == y.Reason &&
		x.Message == y.Message && x.ContainerID == y.ContainerID && x.StartedAt.Equal(&y.StartedAt) &&
		x.FinishedAt.Equal(&y.FinishedAt)
}

// sameConditionCount detects added or removed conditions, including those that the kubelet does not own.
func sameConditionCount(a, b *corev1.PodStatus) bool { return len(a.Conditions) == len(b.Conditions) }

package kubelet

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/node/containerd"
)

// Models the kubelet's prober (pkg/kubelet/prober/{worker,prober_manager}.go, v1.36): one worker for each probe of each
// container, with its ticks, thresholds and results. Ticks that cannot change anything are skipped: while a container's
// response is known in advance, while a healthy component is idle, and while a worker waits for a container status
// change. Leaves out: gRPC probes beyond checking the port, and the random initial delay that every container's first
// probe had up to v1.20.

type probeType uint8

const (
	probeLiveness probeType = iota
	probeReadiness
	probeStartup
)

func (t probeType) String() string { return [...]string{"Liveness", "Readiness", "Startup"}[t] }

type probeResult uint8

const (
	probeUnknown probeResult = iota
	probeSuccess
	probeFailure
)

// proberManager holds the probe workers and the current probe results of each container.
type proberManager struct {
	kubelet   *Kubelet
	byPod     map[types.UID][]*probeWorker
	results   [3]map[string]probeResult // the current results, indexed by probe type and container ID
	transport probeTransport

	userAgent string
}

// probeWorker runs one probe of one container.
type probeWorker struct {
	kubelet            *Kubelet
	uid                types.UID
	kind               probeType
	containerName      string // the container's name
	isInitContainer    bool   // the container is an init container
	spec               *corev1.Probe
	tickerStartTime    sim.Time // the time of one tick, from which all other ticks are derived
	containerID        string   // the ID of the container run being probed
	lastResult         probeResult
	consecutiveResults int // how many consecutive probes have returned lastResult
	lastExec           execProbeRun
	onHold             bool
	inInitialDelay     bool // the timer is set for the end of initialDelaySeconds
	stopped            bool
	probing            bool
	quiesced           bool
	cachedHostPort     string       // the cached host:port of a simulated component
	request            *api.Request // the HTTP request, reused for every probe
	timer              sim.Timer
}

func (m *proberManager) init(kl *Kubelet) {
	m.kubelet, m.byPod = kl, map[types.UID][]*probeWorker{}
	for i := range m.results {
		m.results[i] = map[string]probeResult{}
	}
	m.transport.init(kl)
	m.userAgent = "kube-probe/" + kl.options.Release.MinorVersion()[1:]
}

// add creates any missing probe workers for a pod (AddPod).
func (m *proberManager) add(w *podWorker, pod *corev1.Pod) {
	for i := range pod.Spec.Containers {
		m.addContainer(w, &pod.Spec.Containers[i], false)
	}
	for i := range pod.Spec.InitContainers {
		if api.IsSidecar(&pod.Spec.InitContainers[i]) {
			m.addContainer(w, &pod.Spec.InitContainers[i], true)
		}
	}
}

func (m *proberManager) addContainer(w *podWorker, c *corev1.Container, isInit bool) {
	specs := [...]*corev1.Probe{probeLiveness: c.LivenessProbe, probeReadiness: c.ReadinessProbe, probeStartup: c.StartupProbe}
	for kind, spec := range specs {
		kind := probeType(kind)
		if spec == nil || kind == probeStartup && !m.kubelet.options.Release.StartupProbes || m.worker(w.uid, c.Name, kind) != nil {
			continue
		}
		worker := &probeWorker{kubelet: m.kubelet, uid: w.uid, kind: kind, containerName: c.Name, isInitContainer: isInit, spec: spec}
		m.byPod[w.uid] = append(m.byPod[w.uid], worker)
		worker.tickerStartTime = m.kubelet.kernel.Now()
		if period := worker.period(); period > m.kubelet.kernel.Now().Sub(m.kubelet.startedAt) {
			worker.tickerStartTime = worker.tickerStartTime.Add(m.kubelet.randomAfterSkippedResyncs().Between(0, period))
		}
		worker.timer = m.kubelet.scope.ScheduleRunnerAt(worker.tickerStartTime, "probe", worker)
	}
}

func (m *proberManager) worker(uid types.UID, name string, kind probeType) *probeWorker {
	for _, w := range m.byPod[uid] {
		if w.containerName == name && w.kind == kind {
			return w
		}
	}
	return nil
}

// stopLivenessAndStartup stops the liveness and startup probes of a terminating pod.
func (m *proberManager) stopLivenessAndStartup(uid types.UID) {
	for _, w := range append([]*probeWorker(nil), m.byPod[uid]...) {
		if w.kind != probeReadiness {
			w.stop()
		}
	}
}

// remove stops all of a pod's probes.
func (m *proberManager) remove(uid types.UID) {
	for _, w := range append([]*probeWorker(nil), m.byPod[uid]...) {
		w.stop()
	}
}

func (w *probeWorker) stop() {
	w.stopped = true
	w.timer.Stop()
	m := &w.kubelet.probes
	if w.containerID != "" {
		delete(m.results[w.kind], w.containerID)
	}
	list := m.byPod[w.uid]
	for i, other := range list {
		if other == w {
			list = append(list[:i:i], list[i+1:]...)
			break
		}
	}
	m.byPod[w.uid] = list
	if len(list) == 0 {
		delete(m.byPod, w.uid)
	}
}

// hasFailed reports whether the current result of a container's probe is a failure. id is the container ID from the
// pod's status.
func (m *proberManager) hasFailed(id string, kind probeType) bool {
	return m.results[kind][id] == probeFailure
}

// sidecarStarted reports whether a sidecar has passed its startup probe, so that the next container may start.
func (m *proberManager) sidecarStarted(pod *corev1.Pod, spec *corev1.Container, c *containerd.Container) bool {
	if m.worker(pod.UID, spec.Name, probeStartup) == nil {
		return true
	}
	return m.results[probeStartup][c.IDInPodStatus] == probeSuccess
}

// setReadiness sets Started and Ready for all containers in a status (UpdatePodStatus). A readiness probe that has not
// succeeded yet is triggered immediately.
func (m *proberManager) setReadiness(pod *corev1.Pod, status *corev1.PodStatus) {
	for i := range status.ContainerStatuses {
		m.setContainerReadiness(pod, &status.ContainerStatuses[i])
	}
	for i := range status.InitContainerStatuses {
		s := &status.InitContainerStatuses[i]
		if api.IsSidecar(&pod.Spec.InitContainers[i]) {
			m.setContainerReadiness(pod, s)
			continue
		}
		started := s.State.Running != nil
		s.Started = new(started)
		s.Ready = s.State.Terminated != nil && s.State.Terminated.ExitCode == 0
	}
}

func (m *proberManager) setContainerReadiness(pod *corev1.Pod, s *corev1.ContainerStatus) {
	started := m.containerStarted(pod, s)
	s.Started = new(started)
	if s.State.Running == nil || !started && m.kubelet.options.Release.ReadinessWaitsForStartup {
		return
	}
	result, known := m.results[probeReadiness][s.ContainerID]
	if known && result == probeSuccess {
		s.Ready = true
		return
	}
	worker := m.worker(pod.UID, s.Name, probeReadiness)
	// Without a readiness probe, a failed dependency (needs= in the behavior annotation) makes the container not ready.
	if run := m.kubelet.containerByStatusID(pod.UID, s.ContainerID); worker == nil && run != nil && run.FailedDependency() != "" {
		s.Ready = false
		return
	}
	s.Ready = worker == nil
	if worker != nil {
		worker.trigger()
	}
	m.keepReadyAfterRestart(pod, s, known, worker != nil || hasReadinessProbe(pod, s.Name))
}

func hasReadinessProbe(pod *corev1.Pod, name string) bool {
	spec := containerSpec(pod, name)
	return spec != nil && spec.ReadinessProbe != nil
}

// keepReadyAfterRestart preserves the readiness that the API server shows for a container that predates this kubelet, until the
// container has been probed (setReadyStateOnKubeletRestart, from v1.35).
func (m *proberManager) keepReadyAfterRestart(pod *corev1.Pod, s *corev1.ContainerStatus, known, probed bool) {
	if !m.kubelet.options.Release.KeepsProbeResultsOnRestart || !m.startedBeforeKubelet(s) {
		return
	}
	if !known {
		s.Ready = true
	}
	if !probed {
		return
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
			return
		}
	}
	s.Ready = false
}

// 10s: upstream's kubeletRestartGracePeriod (pkg/kubelet/prober/prober_manager.go).
const kubeletRestartGracePeriod = 10 * time.Second

func (m *proberManager) startedBeforeKubelet(s *corev1.ContainerStatus) bool {
	began := m.kubelet.machine.Clock().Now().Add(-m.kubelet.kernel.Now().Sub(m.kubelet.startedAt))
	return s.State.Running != nil && s.State.Running.StartedAt.Time.Before(began.Add(-kubeletRestartGracePeriod))
}

func (m *proberManager) containerStarted(pod *corev1.Pod, s *corev1.ContainerStatus) bool {
	if s.State.Running == nil {
		return false
	}
	if result, ok := m.results[probeStartup][s.ContainerID]; ok {
		return result == probeSuccess
	}
	if m.kubelet.options.Release.KeepsProbeResultsOnRestart && s.Started != nil && *s.Started {
		return true
	}
	return m.worker(pod.UID, s.Name, probeStartup) == nil
}

// statusChanged wakes a pod's probe workers that are waiting for a container status change.
func (m *proberManager) statusChanged(uid types.UID) {
	for _, w := range m.byPod[uid] {
		if !w.timer.Pending() && !w.probing {
			w.schedule(m.kubelet.kernel.Now())
		}
	}
}

func (w *probeWorker) period() time.Duration {
	if w.spec.PeriodSeconds <= 0 {
		return 10 * time.Second // the API default (pkg/apis/core/v1/defaults.go)
	}
	return time.Duration(w.spec.PeriodSeconds) * time.Second
}

func (w *probeWorker) timeout() time.Duration {
	if w.spec.TimeoutSeconds <= 0 {
		return time.Second // the API default (pkg/apis/core/v1/defaults.go)
	}
	return time.Duration(w.spec.TimeoutSeconds) * time.Second
}

func thresholdOrDefault(n, otherwise int32) int {
	if n <= 0 {
		n = otherwise
	}
	return int(n)
}

// schedule runs the worker at its first tick after t.
func (w *probeWorker) schedule(t sim.Time) {
	if w.stopped {
		return
	}
	w.timer.Stop()
	w.timer = w.kubelet.scope.ScheduleRunnerAt(tickAtOrAfter(w.tickerStartTime, t.Add(time.Nanosecond), w.period()), "probe", w)
}

// trigger runs the probe immediately and restarts its ticker (manualTriggerCh).
func (w *probeWorker) trigger() {
	if w.stopped || w.probing || w.kubelet.kernel.Now() < w.tickerStartTime {
		return
	}
	w.tickerStartTime = w.kubelet.kernel.Now().Add(triggeredProbeDelay)
	w.timer.Stop()
	w.timer = w.kubelet.scope.ScheduleRunnerAt(w.tickerStartTime, "probe", w)
}

// triggeredProbeDelay is the delay before a triggered probe runs, because upstream runs it on a different goroutine than
// the status update. An estimate; not measured.
const triggeredProbeDelay = time.Millisecond

// Run handles one tick of the probe worker (doProbe).
func (w *probeWorker) Run() {
	kl, now := w.kubelet, w.kubelet.kernel.Now()
	if w.stopped {
		return
	}
	w.inInitialDelay = false
	status := kl.statusManager.get(w.uid)
	pod := w.pod()
	if status == nil || pod == nil {
		return // statusChanged wakes the worker later
	}
	if isTerminalPhase(status.Phase) {
		w.stop()
		return
	}
	s := findContainerStatus(status.ContainerStatuses, w.containerName)
	if s == nil {
		s = findContainerStatus(status.InitContainerStatuses, w.containerName)
	}
	if s == nil || s.ContainerID == "" {
		return
	}
	if w.containerID != s.ContainerID && w.switchToNewContainer(s) {
		w.timer.Stop() // delay the probe briefly, so that the changed status is posted first
		w.timer = kl.scope.ScheduleRunnerAt(now.Add(triggeredProbeDelay), "probe", w)
		return
	}
	if w.onHold {
		return
	}
	if s.State.Running == nil {
		w.setResult(probeFailure)
		if s.State.Terminated != nil && pod.Spec.RestartPolicy == corev1.RestartPolicyNever && !w.isInitContainer {
			w.stop()
		}
		return
	}
	if pod.DeletionTimestamp != nil && w.kind != probeReadiness {
		w.setResult(probeSuccess)
		w.stop()
		return
	}
	// Without an initial delay, a probe is still skipped if the clock has been set back to before the container's start.
	initial := time.Duration(w.spec.InitialDelaySeconds) * time.Second
	if ran := kl.machine.Clock().Now().Sub(s.State.Running.StartedAt.Time).Truncate(time.Second); ran < initial {
		w.inInitialDelay = true
		w.schedule(now.Add(max(initial-ran-time.Second, 0)))
		return
	}
	if started := s.Started != nil && *s.Started; started == (w.kind == probeStartup) {
		return
	}
	w.probe(pod, s)
}

func (w *probeWorker) pod() *corev1.Pod {
	if pw := w.kubelet.workers.get(w.uid); pw != nil {
		return pw.pod
	}
	return nil
}

// switchToNewContainer switches the worker to a new run of the container. A container that predates this kubelet loses its Ready or
// Started state until it has been probed; withdrawn is true in that case.
func (w *probeWorker) switchToNewContainer(s *corev1.ContainerStatus) (withdrawn bool) {
	m := &w.kubelet.probes
	if w.containerID != "" {
		delete(m.results[w.kind], w.containerID)
	}
	w.containerID, w.onHold = s.ContainerID, false
	if m.kubelet.options.Release.KeepsProbeResultsOnRestart && m.startedBeforeKubelet(s) {
		if w.isInitContainer && w.kind == probeStartup && s.Started != nil && *s.Started {
			m.results[w.kind][w.containerID] = probeSuccess // the containers after a sidecar depend on this result
		}
		return false
	}
	first := [...]probeResult{probeLiveness: probeSuccess, probeReadiness: probeFailure, probeStartup: probeUnknown}[w.kind]
	if w.kind == probeReadiness && s.Ready || w.kind == probeStartup && s.Started != nil && *s.Started {
		w.setResult(first)
		return true
	}
	m.results[w.kind][w.containerID] = first
	return false
}

// handleResult applies the success and failure thresholds to a probe's outcome, and updates the current result.
func (w *probeWorker) handleResult(pod *corev1.Pod, result probeResult, message string) {
	if w.stopped {
		return
	}
	if result == probeFailure {
		trace := sim.Event{Level: sim.LevelDetail, How: w.kind.String(), Name: w.containerName}
		if result != w.lastResult {
			trace.Level = traceLevelFor(pod)
		}
		w.kubelet.kernel.SetCause(w.kubelet.recordContainerEvent(containerRef{pod, w.containerName}, corev1.EventTypeWarning, "Unhealthy",
			w.kind.String()+" probe failed: "+message, trace))
	}
	if w.lastResult == result {
		w.consecutiveResults++
	} else {
		w.lastResult, w.consecutiveResults = result, 1
	}
	if result == probeFailure && w.consecutiveResults < thresholdOrDefault(w.spec.FailureThreshold, 3) ||
		result == probeSuccess && w.consecutiveResults < thresholdOrDefault(w.spec.SuccessThreshold, 1) && !w.kubelet.kernel.Broken("success threshold") {
		return
	}
	w.setResult(result)
	if w.kind == probeLiveness && result == probeFailure || w.kind == probeStartup {
		w.onHold, w.consecutiveResults = true, 0
	}
}

// setResult stores the probe's current result and notifies the sync loop if it changed.
func (w *probeWorker) setResult(result probeResult) {
	m := &w.kubelet.probes
	if old, ok := m.results[w.kind][w.containerID]; ok && old == result {
		return
	}
	m.results[w.kind][w.containerID] = result
	kl := w.kubelet
	pw := kl.workers.get(w.uid)
	pod := kl.podManager.get(w.uid)
	if pw == nil || pod == nil {
		return
	}
	switch {
	case w.kind == probeLiveness && result != probeFailure:
		return
	case w.kind == probeReadiness:
		kl.statusManager.setContainerReadiness(pod, w.containerID, result == probeSuccess)
	case w.kind == probeStartup:
		kl.statusManager.setContainerStartup(pod, w.containerID, result == probeSuccess)
		if !kl.options.Release.StartupProbeSyncsPod { // the next periodic sync picks up the result, within 60 to 90 seconds
			pw.needsSync = true
			pw.wake()
			return
		}
	}
	kl.workers.update(updatePodOptions{kind: syncPodPeriodic, pod: pod, mirror: kl.podManager.mirrorOf(pod)})
}

package kubelet

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/api/fields"
	"ksim/sim/node/containerd"
)

// Models how the kubelet computes a pod's status: generateAPIPodStatus, convertStatusToAPIStatus, getPhase and the pod
// conditions (pkg/kubelet/kubelet_pods.go, status/generate.go, v1.36). Leaves out: resource resizing and the state of
// volume mounts, which are only copied from the spec.

// generateStatus computes the status of a pod from its spec, its containers and its probes.
func (kl *Kubelet) generateStatus(w *podWorker, pod *corev1.Pod, status containerd.PodStatus,
	terminal bool) *corev1.PodStatus {
	old := kl.statusManager.get(pod.UID)
	if old == nil {
		old = &pod.Status
	}
	if kl.isStatusFinal(old) {
		return copyStatus(old)
	}
	s := &corev1.PodStatus{}
	s.QOSClass, s.StartTime = pod.Status.QOSClass, old.StartTime
	if s.QOSClass == "" {
		s.QOSClass = api.QOSOf(pod)
	}
	if !isStaticPod(pod) && kl.options.Release.PodObservedGeneration {
		s.ObservedGeneration = pod.Generation
	}
	c := podStatusBuilder{kubelet: kl, worker: w, pod: pod, runtimeStatus: &status, oldStatus: old, terminal: terminal}
	s.InitContainerStatuses = c.containerStatuses(pod.Spec.InitContainers, old.InitContainerStatuses, true)
	s.ContainerStatuses = c.containerStatuses(pod.Spec.Containers, old.ContainerStatuses, false)
	s.EphemeralContainerStatuses = c.ephemeralStatuses()
	s.Phase = c.phase(s)
	c.preserveTerminalPhase(s)
	if c.failIfPastDeadline(s) && !kl.options.Release.KilledPodsKeepStatus {
		return s // older releases post this status without conditions
	}
	if isTerminalPhase(pod.Status.Phase) {
		s.Phase = pod.Status.Phase // a pod never leaves a terminal phase that the API server has recorded
	}
	kl.probes.setReadiness(pod, s)
	c.setAddresses(s)
	s.Conditions = c.conditions(s)
	return s
}

// copyStatus returns a copy of a status whose conditions and container statuses may be modified.
func copyStatus(status *corev1.PodStatus) *corev1.PodStatus {
	s := *status
	s.Conditions = slices.Clone(status.Conditions)
	s.ContainerStatuses = slices.Clone(status.ContainerStatuses)
	s.InitContainerStatuses = slices.Clone(status.InitContainerStatuses)
	return &s
}

// podStatusBuilder holds the inputs for computing one pod status.
type podStatusBuilder struct {
	kubelet       *Kubelet
	worker        *podWorker
	pod           *corev1.Pod
	runtimeStatus *containerd.PodStatus
	oldStatus     *corev1.PodStatus
	terminal      bool
}

// preserveTerminalPhase keeps a terminal pod from becoming active again, and preserves the reason of an unchanged phase. Up to
// v1.21 only a terminal phase keeps its reason, so NodeLost is cleared when the node returns. From v1.27 on, a pod that
// the kubelet terminated gets its phase from its exit codes, and is Succeeded if they are 0.
func (b *podStatusBuilder) preserveTerminalPhase(s *corev1.PodStatus) {
	switch {
	case isTerminalPhase(s.Phase) && (b.kubelet.options.Release.ExitCodesDecidePhase || !isTerminalPhase(b.oldStatus.Phase)):
	case isTerminalPhase(b.oldStatus.Phase):
		s.Phase = b.oldStatus.Phase
	case isTerminalPhase(b.pod.Status.Phase):
		s.Phase = b.pod.Status.Phase
	}
	if s.Phase == b.oldStatus.Phase && (b.kubelet.options.Release.KeepsStatusReason || isTerminalPhase(s.Phase)) {
		s.Reason, s.Message = b.oldStatus.Reason, b.oldStatus.Message
		if s.Reason == "" {
			s.Reason = b.pod.Status.Reason
		}
		if s.Message == "" {
			s.Message = b.pod.Status.Message
		}
	}
}

func (b *podStatusBuilder) setAddresses(s *corev1.PodStatus) {
	ip := b.kubelet.hostIPs[0].IP
	s.HostIP = ip
	if fields.IsEnabled[corev1.PodStatus]("hostIPs", b.kubelet.options.Release.Minor) {
		s.HostIPs = b.kubelet.hostIPs
	}
	switch {
	case b.pod.Spec.HostNetwork:
		s.PodIP = ip
	case len(b.runtimeStatus.Sandboxes) > 0 && b.runtimeStatus.Sandboxes[0].Ready:
		s.PodIP = b.runtimeStatus.Sandboxes[0].IP
	default:
		s.PodIP = b.oldStatus.PodIP // a terminated pod keeps its last IP address
	}
	switch {
	case s.PodIP == "":
	case len(b.oldStatus.PodIPs) == 1 && b.oldStatus.PodIPs[0].IP == s.PodIP:
		s.PodIPs = b.oldStatus.PodIPs
	default:
		s.PodIPs = []corev1.PodIP{{IP: s.PodIP}}
	}
}

// containerStatuses returns the statuses of the init containers or of the regular ones, in the order of the spec.
func (b *podStatusBuilder) containerStatuses(specs []corev1.Container, old []corev1.ContainerStatus,
	isInit bool) (list []corev1.ContainerStatus) {
	for i := range specs {
		list = append(list, corev1.ContainerStatus{Name: specs[i].Name, Image: specs[i].Image})
		b.fillContainerStatus(&list[i], &specs[i], findContainerStatus(old, specs[i].Name), isInit)
	}
	return list
}

func findContainerStatus(list []corev1.ContainerStatus, name string) *corev1.ContainerStatus {
	for i := range list {
		if list[i].Name == name {
			return &list[i]
		}
	}
	return nil
}

// fillContainerStatus fills in one container's status. old is its previous status, or nil.
func (b *podStatusBuilder) fillContainerStatus(s *corev1.ContainerStatus, spec *corev1.Container, old *corev1.ContainerStatus,
	isInit bool) {
	var newest, before *containerd.Container
	for _, run := range b.runtimeStatus.Containers {
		if run.Name != spec.Name {
			continue
		}
		if newest == nil {
			newest = run
		} else {
			before = run
			break
		}
	}
	if newest == nil {
		b.fillMissingContainerStatus(s, old)
	} else {
		var state, last *corev1.ContainerState // the previous states, which are reused if unchanged
		if old != nil {
			state, last = &old.State, &old.LastTerminationState
		}
		s.ContainerID = newest.IDInPodStatus
		s.RestartCount = int32(newest.Attempt)
		s.ImageID = b.kubelet.runtime.ImageDigestReference(newest.Image)
		s.State = b.containerState(newest, state)
		if old != nil && old.ContainerID == s.ContainerID {
			s.Started = old.Started
		}
		if before != nil && before.State == containerd.ContainerExited {
			s.LastTerminationState = b.containerState(before, last)
		} else if old != nil && old.State.Terminated != nil && old.ContainerID != s.ContainerID {
			s.LastTerminationState = corev1.ContainerState{Terminated: old.State.Terminated}
		} else if old != nil {
			s.LastTerminationState = old.LastTerminationState
		}
	}
	if newest != nil {
		b.setRuntimeDetails(s, spec, old)
	}
	b.setWaitingReason(spec, newest, s, isInit)
}

// setRuntimeDetails sets the container's user and volume mounts (from v1.31) and its resources (from v1.33). These are
// the releases that enable the feature gates by default.
func (b *podStatusBuilder) setRuntimeDetails(s *corev1.ContainerStatus, spec *corev1.Container, old *corev1.ContainerStatus) {
	release := b.kubelet.options.Release
	if !release.ContainerStatusMounts {
		return
	}
	if old != nil && old.ContainerID == s.ContainerID && old.User != nil {
		s.User, s.VolumeMounts = old.User, old.VolumeMounts
		s.Resources, s.AllocatedResources = old.Resources, old.AllocatedResources
		return
	}
	if fields.IsEnabled[corev1.ContainerStatus]("user", release.Minor) {
		s.User = &corev1.ContainerUser{Linux: &corev1.LinuxContainerUser{SupplementalGroups: []int64{0}}}
	}
	for _, m := range spec.VolumeMounts {
		mount := corev1.VolumeMountStatus{Name: m.Name, MountPath: m.MountPath, ReadOnly: m.ReadOnly}
		if m.ReadOnly {
			disabled := corev1.RecursiveReadOnlyDisabled
			mount.RecursiveReadOnly = &disabled
		}
		s.VolumeMounts = append(s.VolumeMounts, mount)
	}
	if release.ContainerStatusResources && len(spec.Resources.Requests)+len(spec.Resources.Limits) > 0 {
		s.AllocatedResources = spec.Resources.Requests
		s.Resources = &corev1.ResourceRequirements{Requests: spec.Resources.Requests, Limits: spec.Resources.Limits}
	}
}

// fillMissingContainerStatus fills in the status of a container that the runtime has no record of.
func (b *podStatusBuilder) fillMissingContainerStatus(s, old *corev1.ContainerStatus) {
	code := "ContainerCreating"
	if len(b.pod.Spec.InitContainers) > 0 {
		code = "PodInitializing"
	}
	if old == nil {
		s.State = waitingContainerState(nil, code, "")
		return
	}
	s.State = waitingContainerState(&old.State, code, "")
	s.RestartCount, s.LastTerminationState = old.RestartCount, old.LastTerminationState
	switch {
	case old.State.Terminated != nil:
		s.State = old.State
		s.ContainerID = old.ContainerID
		s.ImageID = old.ImageID
	case old.State.Running != nil && old.LastTerminationState.Terminated == nil:
		// The container was running and has disappeared. It counts as terminated, so the pod does not return to Pending.
		s.LastTerminationState = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			Reason: "ContainerStatusUnknown", ExitCode: 137,
			Message: "The container could not be located when the pod was deleted.  The container used to be Running"}}
		if b.pod.DeletionTimestamp == nil {
			s.RestartCount++
		}
	}
}

// setWaitingReason shows the reason of the last failed start attempt in the status of a container that should be
// running.
func (b *podStatusBuilder) setWaitingReason(spec *corev1.Container, newest *containerd.Container,
	s *corev1.ContainerStatus, isInit bool) {
	if b.terminal || b.worker == nil || newest != nil && newest.State == containerd.ContainerRunning {
		return
	}
	if isInit && newest != nil && newest.State == containerd.ContainerExited && newest.ExitCode == 0 {
		return
	}
	why, ok := b.worker.waitingReasons[spec.Name]
	if !ok || !shouldRestart(b.pod, spec, newest) {
		return
	}
	if newest != nil && newest.State == containerd.ContainerExited {
		s.LastTerminationState = b.containerState(newest, &s.State)
	}
	s.State = waitingContainerState(nil, why.code, why.message)
}

// containerState converts a run to its API state. If was is not nil and describes the same state, its memory is reused.
func (b *podStatusBuilder) containerState(run *containerd.Container, was *corev1.ContainerState) corev1.ContainerState {
	if was == nil {
		was = &corev1.ContainerState{}
	}
	switch run.State {
	case containerd.ContainerRunning:
		began := truncateToSecond(run.StartedAt)
		if was.Running != nil && was.Running.StartedAt.Equal(&began) {
			return corev1.ContainerState{Running: was.Running}
		}
		return corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: began}}
	case containerd.ContainerExited:
		now := corev1.ContainerStateTerminated{ExitCode: int32(run.ExitCode), Reason: run.Reason, Message: run.Message,
			StartedAt: truncateToSecond(run.StartedAt), FinishedAt: truncateToSecond(run.FinishedAt), ContainerID: run.IDInPodStatus}
		if was.Terminated != nil && *was.Terminated == now {
			return corev1.ContainerState{Terminated: was.Terminated}
		}
		return corev1.ContainerState{Terminated: now.DeepCopy()}
	}
	return waitingContainerState(was, "ContainerCreating", "")
}

// waitingContainerState returns a Waiting container state. If was is not nil and describes the same state, its memory is reused.
func waitingContainerState(was *corev1.ContainerState, code, message string) corev1.ContainerState {
	if was != nil && was.Waiting != nil && was.Waiting.Reason == code && was.Waiting.Message == message {
		return corev1.ContainerState{Waiting: was.Waiting}
	}
	return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: code, Message: message}}
}

func truncateToSecond(t time.Time) metav1.Time { return metav1.NewTime(t.Truncate(time.Second)) }

// phase computes the pod's phase (getPhase).
func (b *podStatusBuilder) phase(s *corev1.PodStatus) corev1.PodPhase {
	pending, running, failed := b.initContainersPhase(s)
	if failed {
		return corev1.PodFailed
	}
	var waiting, stopped, final, succeeded int
	for i := range s.ContainerStatuses {
		state := &s.ContainerStatuses[i].State
		end := state.Terminated
		switch {
		case state.Running != nil:
			running = true
			continue
		case end != nil && end.ExitCode == 0:
			succeeded++
		case end == nil:
			end = s.ContainerStatuses[i].LastTerminationState.Terminated
		}
		switch {
		case end == nil:
			waiting++
		case !restartsAfterExit(b.pod, &b.pod.Spec.Containers[i], int(end.ExitCode)):
			final++
			fallthrough
		default:
			stopped++
		}
	}
	switch {
	case pending, waiting > 0:
		return corev1.PodPending
	case running:
		return corev1.PodRunning
	case b.terminal && !isStaticPod(b.pod) && b.kubelet.options.Release.DeletedPodsAreTerminal:
	case stopped != final:
		return corev1.PodRunning
	}
	if stopped == succeeded {
		return corev1.PodSucceeded
	}
	return corev1.PodFailed
}

// initContainersPhase reports how init containers and sidecars affect the pod's phase.
func (b *podStatusBuilder) initContainersPhase(s *corev1.PodStatus) (pending, running, failed bool) {
	started := false
	if len(b.pod.Spec.InitContainers) > 0 {
		started = b.anyContainerStarted()
	}
	for i := range b.pod.Spec.InitContainers {
		spec, status := &b.pod.Spec.InitContainers[i], &s.InitContainerStatuses[i]
		end := status.State.Terminated
		if end == nil && status.State.Waiting != nil {
			end = status.LastTerminationState.Terminated
		}
		switch {
		case api.IsSidecar(spec):
			up := status.State.Running != nil
			running = running || up
			pending = pending || !started && end == nil && !(up && status.Started != nil && *status.Started)
		case end == nil:
			pending = true
		default:
			failed = failed || end.ExitCode != 0 && !restartsAfterExit(b.pod, spec, int(end.ExitCode))
		}
	}
	return pending, running, failed
}

// kubeletConditionCount is the number of pod conditions that the kubelet owns.
const kubeletConditionCount = 5

// isKubeletCondition reports whether a pod condition is owned by the kubelet (kubetypes.PodConditionByKubelet).
func isKubeletCondition(kind corev1.PodConditionType) bool {
	switch kind {
	case corev1.PodReadyToStartContainers, corev1.PodInitialized, corev1.PodReady, corev1.ContainersReady,
		corev1.PodScheduled:
		return true
	}
	return false
}

// conditions returns the pod's conditions in the same order as the real kubelet.
func (b *podStatusBuilder) conditions(s *corev1.PodStatus) []corev1.PodCondition {
	list := make([]corev1.PodCondition, 0, max(len(b.oldStatus.Conditions), kubeletConditionCount))
	for i := range b.pod.Status.Conditions {
		if other := &b.pod.Status.Conditions[i]; !isKubeletCondition(other.Type) {
			list = append(list, *other)
		}
	}
	list = replaceCondition(list, findCondition(b.oldStatus.Conditions, corev1.DisruptionTarget))
	generation := s.ObservedGeneration
	if b.kubelet.options.Release.PodReadyToStartContainers {
		ready := len(b.runtimeStatus.Sandboxes) > 0 && b.runtimeStatus.Sandboxes[0].Ready
		list = append(list, newPodCondition(corev1.PodReadyToStartContainers, generation, ready, "", ""))
	}
	initialized, code, message := b.initializedCondition(s)
	list = append(list, newPodCondition(corev1.PodInitialized, generation, initialized, code, message))
	ready, code, message := b.containersReady(s)
	podReady := ready
	podCode := code
	podMessage := message
	if ready {
		podReady, podCode, podMessage = b.checkReadinessGates()
	}
	return append(list, newPodCondition(corev1.PodReady, generation, podReady, podCode, podMessage),
		newPodCondition(corev1.ContainersReady, generation, ready, code, message),
		newPodCondition(corev1.PodScheduled, generation, true, "", ""))
}

// findCondition returns the pod condition of the given type, or nil if there is none.
func findCondition(list []corev1.PodCondition, kind corev1.PodConditionType) *corev1.PodCondition {
	for i := range list {
		if list[i].Type == kind {
			return &list[i]
		}
	}
	return nil
}

// replaceCondition replaces the condition of the same type with c, or appends c. It does nothing if c is nil.
func replaceCondition(list []corev1.PodCondition, c *corev1.PodCondition) []corev1.PodCondition {
	if c == nil {
		return list
	}
	if have := findCondition(list, c.Type); have != nil {
		*have = *c
		return list
	}
	return append(list, *c)
}

func newPodCondition(kind corev1.PodConditionType, generation int64, is bool, code, message string) corev1.PodCondition {
	c := corev1.PodCondition{Type: kind, ObservedGeneration: generation}
	setCondition(&c, is, code, message)
	return c
}

func (b *podStatusBuilder) initializedCondition(s *corev1.PodStatus) (is bool, code, message string) {
	var missing []string
	for i := range s.InitContainerStatuses {
		status := &s.InitContainerStatuses[i]
		if api.IsSidecar(&b.pod.Spec.InitContainers[i]) {
			if status.Started == nil || !*status.Started {
				missing = append(missing, status.Name)
			}
		} else if !status.Ready {
			missing = append(missing, status.Name)
		}
	}
	switch {
	case s.Phase == corev1.PodSucceeded:
		return true, "PodCompleted", ""
	case len(missing) > 0 && !b.wasInitialized(s):
		return false, "ContainersNotInitialized",
			"containers with incomplete status: [" + strings.Join(missing, " ") + "]"
	}
	return true, "", ""
}

// wasInitialized reports whether a main container is running or has exited, which implies initialization. From v1.36 on
// (RestartAllContainersOnContainerExits), a pod that was once initialized stays initialized.
func (b *podStatusBuilder) wasInitialized(s *corev1.PodStatus) bool {
	for i := range s.ContainerStatuses {
		if state := &s.ContainerStatuses[i].State; state.Running != nil || state.Terminated != nil {
			return true
		}
	}
	return b.kubelet.options.Release.PodsStayInitialized && slices.ContainsFunc(b.oldStatus.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodInitialized && c.Status == corev1.ConditionTrue
	})
}

// anyContainerStarted reports whether a main container has run in the current sandbox, which implies that the pod was
// initialized.
func (b *podStatusBuilder) anyContainerStarted() bool {
	for i := range b.pod.Spec.Containers {
		run := newestContainerInstance(b.runtimeStatus, b.pod.Spec.Containers[i].Name)
		if run != nil && len(b.runtimeStatus.Sandboxes) > 0 && run.SandboxID == b.runtimeStatus.Sandboxes[0].ID {
			return true
		}
	}
	return false
}

func (b *podStatusBuilder) containersReady(s *corev1.PodStatus) (ready bool, code, message string) {
	switch s.Phase {
	case corev1.PodSucceeded:
		return false, "PodCompleted", ""
	case corev1.PodFailed:
		return false, "PodFailed", ""
	}
	var unready []string
	for i := range s.InitContainerStatuses {
		if api.IsSidecar(&b.pod.Spec.InitContainers[i]) && !s.InitContainerStatuses[i].Ready {
			unready = append(unready, s.InitContainerStatuses[i].Name)
		}
	}
	for i := range s.ContainerStatuses {
		if !s.ContainerStatuses[i].Ready {
			unready = append(unready, s.ContainerStatuses[i].Name)
		}
	}
	if len(unready) > 0 {
		return false, "ContainersNotReady",
			"containers with unready status: [" + strings.Join(unready, " ") + "]"
	}
	return true, "", ""
}

func (b *podStatusBuilder) checkReadinessGates() (ready bool, code, message string) {
	var missing []string
	for _, gate := range b.pod.Spec.ReadinessGates {
		switch have := findCondition(b.pod.Status.Conditions, gate.ConditionType); {
		case have == nil:
			missing = append(missing, fmt.Sprintf("corresponding condition of pod readiness gate %q does not exist.",
				gate.ConditionType))
		case have.Status != corev1.ConditionTrue:
			missing = append(missing, fmt.Sprintf("the status of pod readiness gate %q is not \"True\", but %s",
				gate.ConditionType, have.Status))
		}
	}
	if len(missing) > 0 {
		return false, "ReadinessGatesNotReady", strings.Join(missing, ", ")
	}
	return true, "", ""
}

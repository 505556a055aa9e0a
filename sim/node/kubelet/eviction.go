package kubelet

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim"
)

// Models the kubelet's eviction manager (pkg/kubelet/eviction/{eviction_manager,helpers}.go, v1.36) and killPodNow
// (pod_workers.go) for a disk that is full: DiskPressure, no new pods, and one pod after the other is ended, by what it
// asked for and by priority, until there is room. The looks every 10 s are computed. Leaves out: thresholds other than
// nodefs.available < 10 %, which is met when nothing is left, memory, PIDs, limits of local storage, and what removing
// images would free.

const (
	evictionPeriod     = 10 * time.Second // evictionMonitoringPeriod (pkg/kubelet/kubelet.go)
	pressureTransition = 5 * time.Minute  // evictionPressureTransitionPeriod (apis/config/v1beta1/defaults.go)
	podCleanupPoll     = 1250 * time.Millisecond
	podCleanupTimeout  = 30 * time.Second
	killPodTimeout     = 10 * time.Second // killPodNow's, at least
	evictedReason      = "Evicted"
)

// containerUsage is what a container that writes nothing uses of the disk. chosen.
const containerUsage = "24Ki"

// evictionManager watches the disk.
type evictionManager struct {
	kl       *Kubelet
	observed sim.Time    // when the disk was last seen to be full, 0: never
	cause    sim.EventID // why it is full, or has room again
	working  bool
}

// diskPressure reports whether the node has that condition.
func (m *evictionManager) diskPressure() bool {
	now := m.kl.kernel.Now()
	full, since, cause := m.kl.machine.Disk().FullSince()
	m.cause = cause
	if full {
		if tick := lastTick(m.kl.loop, now, evictionPeriod); tick >= since {
			m.observed = tick
			if !m.working {
				m.working = true
				m.kl.scope.Go("eviction manager", m.reclaim)
			}
		}
	}
	return m.observed != 0 && now.Sub(m.observed) < pressureTransition
}

// reclaim ends pods while the disk is full (synchronize, waitForPodsCleanup).
func (m *evictionManager) reclaim(p *sim.Proc) {
	for m.kl.machine.Disk().Full() {
		m.observed = p.Now()
		p.Because(m.cause)
		m.kl.recordNode(corev1.EventTypeWarning, "EvictionThresholdMet", "Attempting to reclaim ephemeral-storage",
			sim.Event{Level: sim.Detail})
		w := m.victim()
		if w == nil {
			p.Sleep(evictionPeriod)
			continue
		}
		m.evict(p, w)
		for began := p.Now(); !w.finished && p.Now().Sub(began) < podCleanupTimeout; {
			p.Sleep(podCleanupPoll)
		}
	}
	m.working = false
}

// victim is the pod that goes first (rankDiskPressureFunc): one that uses more than it asked for, then by priority.
func (m *evictionManager) victim() *podWorker {
	exceeds := func(pod *corev1.Pod) bool {
		asked, usage := request(pod, corev1.ResourceEphemeralStorage), resource.MustParse(containerUsage)
		return usage.Cmp(asked) > 0
	}
	var first *podWorker
	for _, known := range m.kl.known.order {
		w := m.kl.workers.get(known.pod.UID)
		if w == nil || w.terminating || isCritical(known.pod) {
			continue
		}
		if first == nil || exceeds(known.pod) && !exceeds(first.pod) ||
			exceeds(known.pod) == exceeds(first.pod) && priorityOf(known.pod) < priorityOf(first.pod) {
			first = w
		}
	}
	return first
}

func priorityOf(pod *corev1.Pod) int32 {
	if pod.Spec.Priority == nil {
		return 0
	}
	return *pod.Spec.Priority
}

func (m *evictionManager) evict(p *sim.Proc, w *podWorker) {
	capacity := m.kl.node.capacity[corev1.ResourceEphemeralStorage]
	message := fmt.Sprintf("The node was low on resource: ephemeral-storage. Threshold quantity: %s, available: 0. ",
		resource.NewQuantity(capacity.Value()/10, resource.BinarySI))
	for i := range w.pod.Spec.Containers {
		c := &w.pod.Spec.Containers[i]
		if asked, usage := c.Resources.Requests[corev1.ResourceEphemeralStorage],
			resource.MustParse(containerUsage); usage.Cmp(asked) > 0 {
			message += fmt.Sprintf("Container %s was using %s, request is %s, has larger consumption of ephemeral-storage. ",
				c.Name, containerUsage, asked.String())
		}
	}
	m.kl.record(w.pod, corev1.EventTypeWarning, evictedReason, message, sim.Event{Level: storyFor(w.pod)})
	one := int64(1)
	m.kl.killNow(p, w, &one, m.kl.disrupted(evictedReason, message, message))
}

// disrupted makes the status of a pod that the kubelet itself ends. Up to v1.21 nothing else is left of the status, so
// that kubectl lists the pod by the reason.
func (kl *Kubelet) disrupted(reason, message, why string) func(*corev1.PodStatus) {
	return func(status *corev1.PodStatus) {
		if !kl.options.Release.KilledPodsKeepStatus {
			*status = corev1.PodStatus{}
		}
		status.Phase = corev1.PodFailed
		status.Reason = reason
		status.Message = message
		if !kl.options.Release.DisruptionTargetPodState {
			return
		}
		status.Conditions = replaceCondition(status.Conditions, &corev1.PodCondition{Type: corev1.DisruptionTarget,
			Status: corev1.ConditionTrue, Reason: "TerminationByKubelet", Message: why})
	}
}

// isOver reports whether a pod's status stays as it is: up to v1.21 that of one that has ended does, from v1.17 on only
// once no container of it runs (podIsTerminated, podAndContainersAreTerminal).
func (kl *Kubelet) isOver(status *corev1.PodStatus) bool {
	runs := func(c corev1.ContainerStatus) bool { return c.State.Running != nil }
	return !kl.options.Release.KilledPodsKeepStatus && terminalPhase(status.Phase) &&
		(kl.options.Release.Minor < 17 || !slices.ContainsFunc(status.ContainerStatuses, runs))
}

// killNow ends a pod and waits until its containers have ended, or half as long again as they may take; grace nil: the
// pod's own (killPodNow).
func (kl *Kubelet) killNow(p *sim.Proc, w *podWorker, grace *int64, status func(*corev1.PodStatus)) {
	seconds := grace
	if seconds == nil {
		seconds = w.pod.Spec.TerminationGracePeriodSeconds
	}
	timeout := killPodTimeout
	if seconds != nil {
		timeout = max(timeout, time.Duration(*seconds)*time.Second*3/2)
	}
	kl.workers.update(updateOptions{kind: syncKill, pod: w.pod, override: grace, statusFn: status})
	for began := p.Now(); !w.terminated && p.Now().Sub(began) < timeout; {
		p.Sleep(min(100*time.Millisecond, timeout-p.Now().Sub(began)))
	}
}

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
// (pod_workers.go) for a full disk: the node reports DiskPressure, rejects new pods, and evicts pods one at a time,
// ranked by requests and priority, until space is available. The 10-second checks are scheduled only when they would
// find something. Leaves out: thresholds other than nodefs.available<10% (met here when the disk is completely full),
// memory and PID pressure, local storage limits, and space freed by removing images.

const (
	evictionPeriod           = 10 * time.Second // evictionMonitoringPeriod (pkg/kubelet/kubelet.go)
	pressureTransitionPeriod = 5 * time.Minute  // evictionPressureTransitionPeriod (apis/config/v1beta1/defaults.go)
	podCleanupPollInterval   = 1250 * time.Millisecond
	podCleanupTimeout        = 30 * time.Second
	killPodTimeout           = 10 * time.Second // the minimum timeout in killPodNow
	evictedReason            = "Evicted"
)

// idleContainerDiskUsage is the disk usage of a container that writes nothing. An estimate; not measured.
const idleContainerDiskUsage = "24Ki"

// evictionManager monitors the disk and evicts pods while it is full.
type evictionManager struct {
	kubelet         *Kubelet
	diskLastFullAt  sim.Time    // when the disk was last observed to be full; 0 if never
	diskChangeEvent sim.EventID // the event that filled the disk or freed space on it
	reclaiming      bool
}

// diskPressure reports whether the node has the DiskPressure condition, and starts evictions if the disk is full.
func (m *evictionManager) diskPressure() bool {
	now := m.kubelet.kernel.Now()
	full, since, cause := m.kubelet.machine.Disk().FullSince()
	m.diskChangeEvent = cause
	if full {
		if tick := tickAtOrBefore(m.kubelet.syncLoopStartTime, now, evictionPeriod); tick >= since {
			m.diskLastFullAt = tick
			if !m.reclaiming {
				m.reclaiming = true
				m.kubelet.scope.Go("eviction manager", m.reclaim)
			}
		}
	}
	return m.diskLastFullAt != 0 && now.Sub(m.diskLastFullAt) < pressureTransitionPeriod
}

// reclaim evicts pods for as long as the disk is full (synchronize, waitForPodsCleanup).
func (m *evictionManager) reclaim(p *sim.Proc) {
	for m.kubelet.machine.Disk().Full() {
		m.diskLastFullAt = p.Now()
		p.SetCause(m.diskChangeEvent)
		m.kubelet.recordNodeEvent(corev1.EventTypeWarning, "EvictionThresholdMet", "Attempting to reclaim ephemeral-storage",
			sim.Event{Level: sim.LevelDetail})
		w := m.nextPodToEvict()
		if w == nil {
			p.Sleep(evictionPeriod)
			continue
		}
		m.evict(p, w)
		for began := p.Now(); !w.finished && p.Now().Sub(began) < podCleanupTimeout; {
			p.Sleep(podCleanupPollInterval)
		}
	}
	m.reclaiming = false
}

// nextPodToEvict returns the next pod to evict (rankDiskPressureFunc): pods that exceed their requests come first, then those
// with the lowest priority.
func (m *evictionManager) nextPodToEvict() *podWorker {
	exceeds := func(pod *corev1.Pod) bool {
		asked, usage := podResourceRequest(pod, corev1.ResourceEphemeralStorage), resource.MustParse(idleContainerDiskUsage)
		return usage.Cmp(asked) > 0
	}
	var first *podWorker
	for _, known := range m.kubelet.podManager.podsInArrivalOrder {
		w := m.kubelet.workers.get(known.pod.UID)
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
	capacity := m.kubelet.node.capacity[corev1.ResourceEphemeralStorage]
	message := fmt.Sprintf("The node was low on resource: ephemeral-storage. Threshold quantity: %s, available: 0. ",
		resource.NewQuantity(capacity.Value()/10, resource.BinarySI))
	for i := range w.pod.Spec.Containers {
		c := &w.pod.Spec.Containers[i]
		if asked, usage := c.Resources.Requests[corev1.ResourceEphemeralStorage],
			resource.MustParse(idleContainerDiskUsage); usage.Cmp(asked) > 0 {
			message += fmt.Sprintf("Container %s was using %s, request is %s, has larger consumption of ephemeral-storage. ",
				c.Name, idleContainerDiskUsage, asked.String())
		}
	}
	m.kubelet.recordPodEvent(w.pod, corev1.EventTypeWarning, evictedReason, message, sim.Event{Level: traceLevelFor(w.pod)})
	one := int64(1)
	m.kubelet.killPodNow(p, w, &one, m.kubelet.disruptionStatusOverride(evictedReason, message, message))
}

// disruptionStatusOverride returns the status override for a pod that the kubelet itself terminates. Up to v1.21 the rest of
// the status is cleared, so kubectl lists the pod with the reason as its status.
func (kl *Kubelet) disruptionStatusOverride(reason, message, why string) func(*corev1.PodStatus) {
	return func(status *corev1.PodStatus) {
		if !kl.options.Release.KilledPodsKeepStatus {
			*status = corev1.PodStatus{}
		}
		status.Phase = corev1.PodFailed
		status.Reason = reason
		status.Message = message
		if !kl.options.Release.SetsDisruptionTargetCondition {
			return
		}
		status.Conditions = replaceCondition(status.Conditions, &corev1.PodCondition{Type: corev1.DisruptionTarget,
			Status: corev1.ConditionTrue, Reason: "TerminationByKubelet", Message: why})
	}
}

// isStatusFinal reports whether a pod's status is no longer updated. Up to v1.21, that is the case in a terminal phase;
// from v1.17 on, no container may be running either (podIsTerminated, podAndContainersAreTerminal).
func (kl *Kubelet) isStatusFinal(status *corev1.PodStatus) bool {
	runs := func(c corev1.ContainerStatus) bool { return c.State.Running != nil }
	return !kl.options.Release.KilledPodsKeepStatus && isTerminalPhase(status.Phase) &&
		(kl.options.Release.Minor < 17 || !slices.ContainsFunc(status.ContainerStatuses, runs))
}

// killPodNow kills a pod and waits for its containers to exit, for at most 1.5 times the grace period. If grace is nil,
// the pod's own grace period applies (killPodNow).
func (kl *Kubelet) killPodNow(p *sim.Proc, w *podWorker, grace *int64, status func(*corev1.PodStatus)) {
	seconds := grace
	if seconds == nil {
		seconds = w.pod.Spec.TerminationGracePeriodSeconds
	}
	timeout := killPodTimeout
	if seconds != nil {
		timeout = max(timeout, time.Duration(*seconds)*time.Second*3/2)
	}
	kl.workers.update(updatePodOptions{kind: syncPodKill, pod: w.pod, graceOverride: grace, statusFn: status})
	for began := p.Now(); !w.terminated && p.Now().Sub(began) < timeout; {
		p.Sleep(min(100*time.Millisecond, timeout-p.Now().Sub(began)))
	}
}

package kubelet

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models the kubelet's eviction manager (pkg/kubelet/eviction/eviction_manager.go, v1.36), killPodNow (pod_workers.go)
// and its OOM watcher: when memory or disk space is below a threshold, the node reports pressure, rejects new pods, and
// evicts pods one at a time. The 10-second checks run only while they could find something. Leaves out: inodes, PID
// pressure, and space freed by removing images.

const (
	evictionPeriod         = 10 * time.Second // evictionMonitoringPeriod (pkg/kubelet/kubelet.go)
	imageGCPeriod          = 5 * time.Minute  // ImageGCPeriod (pkg/kubelet/kubelet.go)
	podCleanupPollInterval = 1250 * time.Millisecond
	podCleanupTimeout      = 30 * time.Second
	killPodTimeout         = 10 * time.Second // the minimum timeout in killPodNow
	evictedReason          = "Evicted"
)

// evictionThreshold is an eviction threshold, such as memory.available<100Mi, and whether it is currently met.
type evictionThreshold struct {
	signal                          string
	resource                        corev1.ResourceName
	capacity, bytes, minimumReclaim int64
	soft                            bool
	gracePeriod                     time.Duration // how long a soft threshold must be met before pods are evicted

	met                   bool
	firstMetAt, lastMetAt sim.Time // lastMetAt is 0 if the threshold was never met
}

// nodePressure says which pressure conditions a node has.
type nodePressure struct{ memory, disk bool }

// evictionManager evicts pods while the machine is short of memory or disk space.
type evictionManager struct {
	kubelet              *Kubelet
	thresholds           []evictionThreshold
	thresholdChangeEvent sim.EventID // the trace event that last made a signal cross its threshold, in either direction
	monitoring           bool
	nextImageGC          sim.Time
	storageByPod         map[types.UID]podStorage // for tracing only; empty while the disk has no large files
}

// podStorage is a pod's usage of ephemeral storage, and the trace event that last increased it.
type podStorage struct {
	bytes           int64
	lastGrowthEvent sim.EventID
}

// maxSystemDiskUsage is an upper bound on the disk space that a machine's programs, logs and databases use.
const maxSystemDiskUsage = 4 << 30

func (m *evictionManager) start() {
	kl := m.kubelet
	m.thresholds = kl.config.resources.thresholds(kl.machine)
	// Disk usage excludes the installed software until MeasureSpace is called, which is slow. Call it only if that software could
	// push the available space below a threshold.
	if slices.ContainsFunc(m.thresholds, func(t evictionThreshold) bool {
		return t.resource != corev1.ResourceMemory && m.available(&t)-t.bytes < maxSystemDiskUsage
	}) {
		kl.machine.Disk().MeasureSpace()
	}
	kl.machine.LimitPodMemory(kl.config.resources.podMemoryLimit(kl.machine))
	kl.machine.WatchResources(kl.scope, m.onResourceChange)
	m.onResourceChange(nil)
}

func (m *evictionManager) onResourceChange(killed *hardware.OOMVictim) {
	kl := m.kubelet
	if killed != nil && (killed.LimitingCgroup == "" || !kl.options.Release.ParsesCgroupOOM) {
		message := fmt.Sprintf("System OOM encountered, victim process: %s, pid: %d", killed.Command, killed.PID)
		kl.scope.After(0, "oom watcher", func() {
			kl.recordNodeEvent(corev1.EventTypeWarning, "SystemOOM", message, sim.Event{Level: sim.LevelDetail})
		})
	}
	m.traceStorageGrowth()
	if m.monitoring {
		return
	}
	m.monitoring = kl.machine.Disk().HasLargeFiles() // a pod may be over its storage limit
	for i := range m.thresholds {
		m.monitoring = m.monitoring || m.available(&m.thresholds[i]) < m.thresholds[i].bytes
	}
	if m.monitoring {
		kl.scope.Go("eviction manager", m.monitor)
	}
}

// traceStorageGrowth updates m.storageByPod, so that an eviction is not attributed to a later write of another pod.
func (m *evictionManager) traceStorageGrowth() {
	disk := m.kubelet.machine.Disk()
	if !disk.HasLargeFiles() {
		m.storageByPod = nil
		return
	}
	current := map[types.UID]podStorage{}
	for _, candidate := range m.rankForEviction(corev1.ResourceEphemeralStorage) {
		uid := candidate.worker.pod.UID
		storage := m.storageByPod[uid]
		if candidate.usage > storage.bytes {
			storage.lastGrowthEvent = disk.LastSpaceChange()
		}
		storage.bytes = candidate.usage
		current[uid] = storage
	}
	m.storageByPod = current
}

// available returns the current value of a threshold's signal in bytes.
func (m *evictionManager) available(t *evictionThreshold) int64 {
	switch machine := m.kubelet.machine; t.signal {
	case signalMemory:
		return t.capacity - machine.MemoryUsed()
	case signalAllocatableMemory:
		return max(t.capacity-machine.PodMemoryUsed(), 0)
	default:
		return machine.Disk().AvailableBytes()
	}
}

// pressure returns the node's pressure conditions. Each stays set for evictionPressureTransitionPeriod after its threshold was last
// met.
func (m *evictionManager) pressure() (p nodePressure) {
	for i := range m.thresholds {
		t := &m.thresholds[i]
		if t.met || t.lastMetAt != 0 && m.kubelet.kernel.Now().Sub(t.lastMetAt) < m.kubelet.config.resources.pressureTransitionPeriod {
			p.memory = p.memory || t.resource == corev1.ResourceMemory
			p.disk = p.disk || t.resource != corev1.ResourceMemory
		}
	}
	return p
}

// IsPressureEnding reports whether the node has a pressure condition only because evictionPressureTransitionPeriod has not passed yet.
func (kl *Kubelet) IsPressureEnding() bool {
	isMet := func(t evictionThreshold) bool { return t.met }
	return kl.evictionManager.pressure() != nodePressure{} && !slices.ContainsFunc(kl.evictionManager.thresholds, isMet)
}

// admit rejects a pod because of the node's pressure conditions, or returns nil (managerImpl.Admit).
func (m *evictionManager) admit(pod *corev1.Pod) *admissionRejection {
	p := m.pressure()
	conditions := "DiskPressure"
	switch {
	case p == nodePressure{} || isCritical(pod):
		return nil
	case p.memory && p.disk:
		conditions = "MemoryPressure DiskPressure"
	case p.memory:
		taint := &corev1.Taint{Key: corev1.TaintNodeMemoryPressure, Effect: corev1.TaintEffectNoSchedule}
		if podQOSClass(pod) != corev1.PodQOSBestEffort || api.FindToleration(pod.Spec.Tolerations, taint) != nil {
			return nil
		}
		conditions = "MemoryPressure"
	}
	return &admissionRejection{evictedReason, "The node had condition: [" + conditions + "]. "}
}

// monitor checks the thresholds from the next tick on, until none is met.
func (m *evictionManager) monitor(p *sim.Proc) {
	p.Sleep(tickAtOrAfter(m.kubelet.syncLoopStartTime, p.Now(), evictionPeriod).Sub(p.Now()))
	for {
		met, due := m.observe()
		p.SetCause(m.thresholdChangeEvent)
		switch {
		case m.evictForStorageLimit(p), due != nil && m.reclaim(p, due):
		case met:
			p.Sleep(evictionPeriod)
		default:
			m.monitoring = false
			return
		}
	}
}

// observe updates the thresholds. It reports whether any is met, and returns the first for which pods must be evicted.
func (m *evictionManager) observe() (anyMet bool, due *evictionThreshold) {
	now, machine := m.kubelet.kernel.Now(), m.kubelet.machine
	for i := range m.thresholds {
		t := &m.thresholds[i]
		wanted := t.bytes
		if t.met && now.Sub(t.firstMetAt) >= t.gracePeriod {
			wanted += t.minimumReclaim
		}
		if met := m.available(t) < wanted; met != t.met {
			t.met, t.firstMetAt = met, now
			switch {
			case t.resource != corev1.ResourceMemory:
				m.thresholdChangeEvent = machine.Disk().LastSpaceChange()
			case met:
				m.thresholdChangeEvent = machine.MemoryUsageCause()
			default:
				m.thresholdChangeEvent = machine.MemoryReleaseCause()
			}
		}
		if !t.met {
			continue
		}
		anyMet, t.lastMetAt = true, now
		if due == nil && now.Sub(t.firstMetAt) >= t.gracePeriod {
			due = t
		}
	}
	return anyMet, due
}

// reclaim evicts the first pod in the ranking that is not critical, and reports whether there was one (synchronize).
func (m *evictionManager) reclaim(p *sim.Proc, t *evictionThreshold) bool {
	kl := m.kubelet
	kl.recordNodeEvent(corev1.EventTypeWarning, "EvictionThresholdMet", "Attempting to reclaim "+string(t.resource),
		sim.Event{Level: sim.LevelDetail})
	if t.resource == corev1.ResourceEphemeralStorage {
		m.reportFailedImageGC()
	}
	m.log("must evict pod(s) to reclaim", "resourceName", string(t.resource))
	for _, candidate := range m.rankForEviction(t.resource) {
		pod := candidate.worker.pod
		if isCritical(pod) {
			m.log("cannot evict a critical pod", "pod", pod.Namespace+"/"+pod.Name)
			continue
		}
		grace := int64(1)
		if own := pod.Spec.TerminationGracePeriodSeconds; t.soft && own != nil {
			grace = max(min(int64(kl.config.resources.maxPodGracePeriod), *own), 1)
		}
		m.evict(p, candidate.worker, grace, m.evictionMessage(pod, t))
		return true
	}
	kl.process.Log(infoLine(`"Eviction manager: unable to evict any pods from the node"`))
	return false
}

func (m *evictionManager) log(message, key, value string) {
	m.kubelet.process.Log(infoLine(fmt.Sprintf("%q %s=%q", "Eviction manager: "+message, key, value)))
}

// reportFailedImageGC records that removing images cannot bring the disk from 85% down to 80%, the defaults of
// imageGCHighThresholdPercent and imageGCLowThresholdPercent (pkg/kubelet/images/image_gc_manager.go, v1.34).
func (m *evictionManager) reportFailedImageGC() {
	kl, disk := m.kubelet, m.kubelet.machine.Disk()
	if now := kl.kernel.Now(); now >= m.nextImageGC && disk.AvailableBytes() <= disk.Capacity()/100*15 {
		m.nextImageGC = now.Add(imageGCPeriod)
		kl.recordNodeEvent(corev1.EventTypeWarning, "FreeDiskSpaceFailed", fmt.Sprintf("Failed to garbage collect required amount of "+
			"images. Attempted to free %d bytes, but only found 0 bytes eligible to free.", disk.Capacity()/5-disk.AvailableBytes()),
			sim.Event{Level: sim.LevelDetail})
	}
}

// evictForStorageLimit evicts a pod that has written more than its limits allow, and reports whether there was one.
func (m *evictionManager) evictForStorageLimit(p *sim.Proc) bool {
	if !m.kubelet.machine.Disk().HasLargeFiles() {
		return false
	}
	for _, candidate := range m.rankForEviction(corev1.ResourceEphemeralStorage) {
		if message := m.exceededStorageLimit(candidate.worker.pod); message != "" && !isCritical(candidate.worker.pod) {
			p.SetCause(cmp.Or(m.storageByPod[candidate.worker.pod.UID].lastGrowthEvent, m.kubelet.machine.Disk().LastSpaceChange()))
			m.evict(p, candidate.worker, 1, message)
			return true
		}
	}
	return false
}

func priorityOf(pod *corev1.Pod) int32 {
	if pod.Spec.Priority == nil {
		return 0
	}
	return *pod.Spec.Priority
}

// evict kills a pod within grace seconds and waits until it is cleaned up (evictPod, waitForPodsCleanup).
func (m *evictionManager) evict(p *sim.Proc, w *podWorker, grace int64, message string) {
	kl, pod := m.kubelet, w.pod
	kl.recordPodEvent(pod, corev1.EventTypeWarning, evictedReason, message, sim.Event{Level: traceLevelFor(pod)})
	kl.killPodNow(p, w, &grace, kl.disruptionStatusOverride(evictedReason, message, message))
	m.log("pod is evicted successfully", "pod", pod.Namespace+"/"+pod.Name)
	for began := p.Now(); !w.finished && p.Now().Sub(began) < podCleanupTimeout; {
		p.Sleep(podCleanupPollInterval)
	}
	m.removeEphemeralFiles(pod)
	if !w.terminating { // the worker has not acted on the request, so do not choose the pod again at once
		p.Sleep(evictionPeriod)
	}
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
		(!kl.options.Release.FinalStatusAwaitsContainers || !slices.ContainsFunc(status.ContainerStatuses, runs))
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

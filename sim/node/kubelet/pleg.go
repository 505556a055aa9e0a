package kubelet

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/node/containerd"
)

// Models the kubelet's generic PLEG and housekeeping (pkg/kubelet/pleg/generic.go, kubelet_pods.go HandlePodCleanups,
// v1.36): containers are relisted once per second, and each change becomes an event for the pod's worker. Only the
// relists that would find a change are scheduled. Leaves out: evented PLEG.

// relistQueue holds the pods that have changed since PLEG's last relist.
type relistQueue struct {
	pending []types.UID
	timer   sim.Timer
}

// runtimeChanged is called by the runtime when one of a pod's containers or sandboxes starts or exits.
func (kl *Kubelet) runtimeChanged(uid types.UID) {
	w := kl.workers.get(uid)
	if w != nil {
		w.runtimeChangeCount++
		w.needsSync = true
		w.wake()
	}
	r := &kl.plegRelistQueue
	if slices.Contains(r.pending, uid) {
		return
	}
	r.pending = append(r.pending, uid)
	if w != nil {
		w.runtimeChangeCause = kl.kernel.Cause()
	}
	if !r.timer.Pending() {
		due := tickAtOrAfter(kl.syncLoopStartTime, kl.kernel.Now().Add(time.Nanosecond), relistPeriod)
		r.timer = kl.scope.At(due, "PLEG", kl.relist)
	}
}

// relist is PLEG's periodic poll, which processes the pending changes.
func (kl *Kubelet) relist() {
	r := &kl.plegRelistQueue
	if up, _ := kl.runtime.Up(); !up {
		r.timer = kl.scope.After(relistPeriod, "PLEG", kl.relist)
		return
	}
	pending := r.pending
	r.pending = nil
	firstChange := kl.kernel.Cause()
	for _, uid := range pending {
		w := kl.workers.get(uid)
		if w == nil {
			kl.scheduleHousekeeping()
			continue
		}
		kl.kernel.SetCause(cmp.Or(w.runtimeChangeCause, firstChange)) // each pod in a relist has its own cause
		kl.dispatchPLEGEvents(w)
	}
}

// relistPod relists one pod immediately, as requested by a sync that changed something (RequestPodRelist).
func (kl *Kubelet) relistPod(w *podWorker) {
	w.relistedSinceSync = true
	kl.dispatchPLEGEvents(w)
	r := &kl.plegRelistQueue // remove the pod from the queue, because the next relist would find nothing new
	if i := slices.Index(r.pending, w.uid); i >= 0 && r.timer.Pending() {
		r.pending = slices.Delete(r.pending, i, i+1)
		if len(r.pending) == 0 {
			r.timer.Stop()
		}
	}
}

func (kl *Kubelet) dispatchPLEGEvents(w *podWorker) {
	if w.runtimeChangeCount == w.plegChangeCount {
		return
	}
	events := w.runtimeChangeCount - w.plegChangeCount
	w.plegChangeCount = w.runtimeChangeCount
	pod := w.desiredPod()
	if pod == nil {
		return
	}
	if exit := kl.lastContainerExitEvent(w.uid); exit != 0 {
		kl.kernel.SetCause(exit)
	}
	kl.workers.update(updatePodOptions{kind: syncPodPeriodic, pod: pod, mirror: kl.podManager.mirrorOf(pod)})
	if events > 1 {
		// Each PLEG event triggers its own sync. The second event finds the worker busy, so its sync waits for the relist that follows the
		// first sync.
		kl.scope.After(time.Millisecond, "PLEG", func() {
			if current := kl.podManager.get(w.uid); current != nil && kl.workers.get(w.uid) == w && !w.terminating {
				kl.workers.update(updatePodOptions{kind: syncPodPeriodic, pod: current, mirror: kl.podManager.mirrorOf(current)})
			}
		})
	}
}

// lastContainerExitEvent returns the exit event of a pod's newest container, or 0 if that container has not exited.
func (kl *Kubelet) lastContainerExitEvent(uid types.UID) sim.EventID {
	status, err := kl.runtime.PodStatus(uid)
	if err != nil || len(status.Containers) == 0 || status.Containers[0].State != containerd.ContainerExited {
		return 0
	}
	return status.Containers[0].ExitTraceEvent
}

// waitForNewerStatus waits until PLEG has relisted the pod since the worker's last sync, and returns the pod's runtime status
// (podCache.GetNewerThan).
func (kl *Kubelet) waitForNewerStatus(p *sim.Proc, w *podWorker) (containerd.PodStatus, error) {
	for !p.Canceled() {
		now := p.Now()
		up, since := kl.runtime.Up()
		kl.runtimeHealth.refresh()
		seen := tickAtOrBefore(kl.syncLoopStartTime, now, relistPeriod)
		relisted := w.relistedSinceSync || !w.synced && now >= kl.syncLoopStartTime || w.synced && seen > w.lastSync && seen >= since
		if up && relisted && now >= kl.runtimeHealth.syncLoopResumesAt {
			return kl.runtime.PodStatus(w.uid)
		}
		p.Sleep(tickAtOrAfter(kl.syncLoopStartTime, now.Add(time.Nanosecond), relistPeriod).Sub(now))
	}
	return containerd.PodStatus{}, sim.ErrCanceled
}

// scheduleHousekeeping schedules the next housekeeping tick, because there is something to clean up.
func (kl *Kubelet) scheduleHousekeeping() {
	if kl.housekeepingTimer.Pending() || !kl.running {
		return
	}
	due := tickAtOrAfter(kl.syncLoopStartTime, kl.kernel.Now().Add(time.Nanosecond), housekeepingPeriod)
	kl.housekeepingTimer = kl.scope.At(due, "housekeeping", kl.housekeeping)
}

// housekeeping cleans up orphaned workers, statuses, mirror pods and containers (HandlePodCleanups).
func (kl *Kubelet) housekeeping() {
	if !kl.sourcesReady() {
		return // housekeeping is scheduled again when a source becomes ready
	}
	again := false
	for _, w := range append([]*podWorker(nil), kl.workers.inCreationOrder...) {
		pod := w.desiredPod()
		orphan := pod == nil
		if !orphan && !w.restartRequested {
			continue
		}
		if kl.removeTerminatedWorker(w, orphan) {
			if orphan {
				kl.statusManager.forget(w.uid)
				kl.restartBackoff.forgetPod(w.uid)
			}
			if !orphan && w.restartRequested {
				kl.workers.update(updatePodOptions{kind: syncPodCreate, pod: pod, mirror: kl.podManager.mirrorOf(pod)})
			}
			continue
		}
		again = true
	}
	kl.deleteOrphanedMirrors()
	kl.killOrphanedPods()
	if again {
		kl.scheduleHousekeeping()
	}
}

// removeTerminatedWorker removes a finished worker and reports whether it did. An orphaned pod's worker that is still
// running is told to terminate, as in the upstream function of the same name.
func (kl *Kubelet) removeTerminatedWorker(w *podWorker, orphan bool) bool {
	if w.finished {
		kl.workers.forget(w)
		return true
	}
	if !orphan {
		return false
	}
	w.wake()
	switch {
	case !w.started && !w.observedInRuntime:
		kl.workers.forget(w)
		return true
	case !w.terminating:
		w.terminating = true
		w.gracePeriodSeconds = w.effectiveGrace(&updatePodOptions{pod: w.pod})
	}
	if w.pendingUpdate == nil && w.hasActiveUpdate && !w.working {
		again := w.activeUpdate
		again.graceOverride, again.cause = &w.gracePeriodSeconds, kl.kernel.Cause()
		w.pendingUpdate = &again
		w.ensureRunning()
	}
	return false
}

// killOrphanedPods kills the containers of pods that have no worker, with a one-second grace period. That includes running
// pods that a restarted kubelet has rejected, except in v1.22 to v1.26, where their containers keep running.
func (kl *Kubelet) killOrphanedPods() {
	keepsRejected := kl.options.Release.RejectedPodsKeepRunning
	pods, err := kl.runtime.Pods()
	if err != nil {
		kl.scope.After(housekeepingPeriod, "housekeeping", kl.scheduleHousekeeping)
		return
	}
	for i := range pods {
		pod := &pods[i]
		if kl.workers.get(pod.UID) != nil || keepsRejected && kl.podManager.get(pod.UID) != nil {
			continue
		}
		if !isRunningInRuntime(pod) {
			kl.scope.Go("garbage collection", func(p *sim.Proc) { kl.removePodFromRuntime(p, pod.UID) })
			continue
		}
		one := int64(1)
		kl.workers.update(updatePodOptions{kind: syncPodKill, orphanRuntimeStatus: pod, graceOverride: &one})
	}
}

func isRunningInRuntime(pod *containerd.PodStatus) bool {
	for _, s := range pod.Sandboxes {
		if s.Ready {
			return true
		}
	}
	for _, c := range pod.Containers {
		if c.State == containerd.ContainerRunning {
			return true
		}
	}
	return false
}

// deleteOrphanedMirrors deletes the mirror pods whose static pod no longer exists.
func (kl *Kubelet) deleteOrphanedMirrors() {
	for _, mirror := range kl.podManager.orphanedMirrors() {
		if kl.isPodNameTerminating(podFullName(mirror.Namespace, mirror.Name)) {
			kl.scheduleHousekeeping()
			continue
		}
		kl.deleteMirrorPodNow(mirror)
	}
}

func (kl *Kubelet) isPodNameTerminating(name string) bool {
	for _, w := range kl.workers.inCreationOrder {
		if w.fullName == name && w.terminating && !w.terminated {
			return true
		}
	}
	return false
}

func (kl *Kubelet) deleteMirrorPodNow(mirror *corev1.Pod) {
	kl.client.Start(deleteMirrorRequest(mirror), func(_ *api.Response, err error) {
		if err != nil && !api.IsNotFound(err) && !api.IsConflict(err) {
			kl.scheduleHousekeeping()
		}
	})
}

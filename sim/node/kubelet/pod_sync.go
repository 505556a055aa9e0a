package kubelet

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/node/containerd"
)

// Models the steps of a pod's lifecycle: Kubelet.SyncPod, SyncTerminatingPod, SyncTerminatingRuntimePod and
// SyncTerminatedPod (pkg/kubelet/kubelet.go, v1.36).

// syncPod reconciles a pod's containers with its spec. terminal reports that the pod has reached a terminal phase.
// relist reports that something changed, so PLEG should relist the pod immediately.
func (kl *Kubelet) syncPod(p *sim.Proc, w *podWorker, o *updatePodOptions, status containerd.PodStatus) (terminal,
	relist bool,
	err error) {
	pod := o.pod
	apiStatus := kl.generateStatus(w, pod, status, false)
	if isTerminalPhase(apiStatus.Phase) {
		kl.statusManager.set(pod, apiStatus)
		return true, false, nil
	}
	kl.statusManager.set(pod, apiStatus)
	w.scheduleDeadlineSync(pod)
	if !pod.Spec.HostNetwork {
		if problem := kl.runtimeHealth.networkError(); problem != "" {
			err := fmt.Errorf("%w: %s", errNetworkNotReady, problem)
			kl.recordPodEvent(pod, corev1.EventTypeWarning, "NetworkNotReady", err.Error(), sim.Event{Level: sim.LevelDetail})
			return false, false, err
		}
	}
	if w.static {
		w.syncStep = stepMirrorPod
		kl.reconcileMirrorPod(p, pod, o.mirror)
		if w.terminating {
			return false, false, nil
		}
	}
	w.syncStep = stepVolumes
	if err := kl.waitForMount(p, w, pod); err != nil || w.terminating {
		return false, false, err
	}
	w.adoptContainers(status)
	if !w.tokenTimer.Pending() && slices.ContainsFunc(status.Containers, (*containerd.Container).ImageUnpacked) {
		kl.refreshToken(w) // take over refreshing the token file that an earlier kubelet process wrote
	}
	w.refreshesVolumes = needsVolumeRefresh(pod, status)
	if w.refreshesVolumes {
		kl.refreshVolumeFiles(pod)
	}
	if !kl.options.Release.ProbesAddedBeforeSync {
		kl.probes.add(w, pod)
	}
	w.syncStep = stepContainers
	done, err := kl.syncContainers(p, w, pod, status)
	return false, done > 0, err
}

// syncTerminatingPod stops a pod's containers and records their final status.
func (kl *Kubelet) syncTerminatingPod(p *sim.Proc, w *podWorker, o *updatePodOptions, status containerd.PodStatus,
	statusFns []func(*corev1.PodStatus)) error {
	pod := o.pod
	apiStatus := kl.generateStatus(w, pod, status, false)
	for _, fn := range statusFns {
		fn(apiStatus)
	}
	kl.statusManager.set(pod, apiStatus)
	kl.probes.stopLivenessAndStartup(w.uid)
	if err := kl.killPod(p, pod, status, o.graceOverride); err != nil {
		kl.recordPodEvent(pod, corev1.EventTypeWarning, "FailedKillPod", "error killing pod: "+err.Error(),
			sim.Event{Level: sim.LevelDetail})
		return fmt.Errorf("error killing terminating pod: %w", err)
	}
	kl.probes.remove(w.uid)
	stopped, err := kl.runtime.PodStatus(w.uid)
	if err != nil {
		return fmt.Errorf("unable to read pod status prior to final pod termination: %w", err)
	}
	kl.statusManager.set(pod, kl.generateStatus(w, pod, stopped, true))
	return nil
}

// syncTerminatingRuntimePod stops an orphaned pod that only the runtime knows. The grace period is one second, or the
// pod's own up to v1.21.
func (kl *Kubelet) syncTerminatingRuntimePod(p *sim.Proc, orphan *containerd.PodStatus) error {
	grace := int64(1)
	status, err := kl.runtime.PodStatus(orphan.UID)
	if err != nil {
		return err
	}
	if len(status.Sandboxes) > 0 && kl.options.Release.OrphansKeepGracePeriod {
		if own := status.Sandboxes[0].GracePeriod; own != nil {
			grace = *own
		}
	}
	if err := kl.killPod(p, nil, status, &grace); err != nil {
		return err
	}
	kl.removePodFromRuntime(p, orphan.UID)
	return nil
}

// syncTerminatedPod cleans up a pod whose containers have exited.
func (kl *Kubelet) syncTerminatedPod(p *sim.Proc, w *podWorker, pod *corev1.Pod, status containerd.PodStatus) {
	kl.statusManager.set(pod, kl.generateStatus(w, pod, status, true))
	w.volumesMounted = false
	kl.removeVolumeFiles(pod)
	kl.releaseConfigMapsAndSecrets(pod)
	kl.statusManager.terminate(pod)
	if known := kl.podManager.get(w.uid); known == nil || known.DeletionTimestamp != nil {
		kl.removePodFromRuntime(p, w.uid)
	}
}

// removePodFromRuntime removes a terminated pod's containers and sandboxes from the runtime. The real container GC removes the
// sandboxes about 30 seconds later, but the difference is not observable.
func (kl *Kubelet) removePodFromRuntime(p *sim.Proc, uid types.UID) {
	status, err := kl.runtime.PodStatus(uid)
	if err != nil {
		return
	}
	for _, s := range append([]*containerd.Sandbox(nil), status.Sandboxes...) {
		if kl.runtime.RemovePodSandbox(p, s.ID) != nil {
			return
		}
	}
}

// backoffError reports that an operation is in backoff until the given time (kubecontainer.BackoffError).
type backoffError struct {
	until   sim.Time
	message string
}

func (e *backoffError) Error() string { return e.message }

// forgetPod deletes the backoff entries of a removed pod.
func (b *backoff) forgetPod(uid types.UID) {
	for key := range b.entries { // any order: every matching key is deleted
		if strings.HasSuffix(key, string(uid)) {
			delete(b.entries, key)
		}
	}
}

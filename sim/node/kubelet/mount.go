package kubelet

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Models how a pod waits for its volumes (pkg/kubelet/volumemanager, pkg/volume/util/nestedpendingoperations, v1.36): a failed
// mount is retried with a backoff of up to two minutes, which outlives the pod's syncs. Leaves out: a separate backoff for each
// volume, and the prompt reaction to a claim that is bound or attached late, which is polled with a backoff that restarts at each sync.

const (
	mountPollInterval = 300 * time.Millisecond        // podAttachAndMountRetryInterval (volumemanager/volume_manager.go)
	mountTimeout      = 2*time.Minute + 3*time.Second // podAttachAndMountTimeout
)

const mountTimeoutMessagePrefix = "Unable to attach or mount volumes: "

// IsMountTimeout reports whether an Event says that a pod's volumes were not mounted in time. Kubernetes gives it the same reason as
// the Event of a failed mount, so only the message tells them apart.
func IsMountTimeout(event *corev1.Event) bool {
	return event.Reason == "FailedMount" && strings.HasPrefix(event.Message, mountTimeoutMessagePrefix)
}

// mountOperation is the state of the attempts to mount a pod's volumes.
type mountOperation struct {
	nextAttemptAt sim.Time      // when the next attempt is due
	delay         time.Duration // the backoff after the next failure
	volume        string        // the volume at which the last attempt failed
	setUpFailed   bool          // the mount itself failed, as opposed to a claim that is not ready to be mounted
	inBackground  bool          // a sync has timed out, and retryMount makes the attempts
}

// volumePathError reports that the path of a PersistentVolume on the machine is unusable.
type volumePathError struct{ error }

// waitForMount waits for a pod's volumes, checking at the start and then every 300ms. If their sources exist, they are
// mounted by the second check (the volume manager's WaitForAttachAndMount).
func (kl *Kubelet) waitForMount(p *sim.Proc, w *podWorker, pod *corev1.Pod) error {
	if w.volumesMounted || len(pod.Spec.Volumes) == 0 {
		return nil
	}
	began := p.Now()
	if w.mount == nil || !w.mount.inBackground {
		w.mount = &mountOperation{nextAttemptAt: began, delay: api.VolumeRetryInitialDelay}
	}
	m := w.mount
	for {
		p.Sleep(mountPollInterval)
		if w.terminating {
			return nil
		}
		isDue := !m.inBackground && p.Now() >= m.nextAttemptAt
		if isDue {
			kl.tryMount(p, w, pod, m)
		}
		if w.volumesMounted {
			return nil
		}
		if (isDue || m.setUpFailed) && p.Now().Sub(began) > mountTimeout {
			break
		}
	}
	if m.setUpFailed && !m.inBackground {
		m.inBackground = true
		kl.scope.Go("mount", func(p *sim.Proc) { kl.retryMount(p, w, m) })
	}
	err := fmt.Errorf("unmounted volumes=[%s], unattached volumes=[], failed to process volumes=[]: context deadline exceeded", m.volume)
	kl.recordPodEvent(pod, corev1.EventTypeWarning, "FailedMount", mountTimeoutMessagePrefix+err.Error(), sim.Event{Level: sim.LevelDetail})
	return err
}

// retryMount retries a failed mount, whether or not a sync is waiting for it.
func (kl *Kubelet) retryMount(p *sim.Proc, w *podWorker, m *mountOperation) {
	for m.setUpFailed && !w.volumesMounted {
		p.Sleep(m.nextAttemptAt.Sub(p.Now()))
		if w.terminating {
			return
		}
		kl.tryMount(p, w, w.pod, m)
	}
	// Reset the state, so that pod syncs take over the retries if a claim is not ready yet.
	*m = mountOperation{nextAttemptAt: p.Now(), delay: api.VolumeRetryInitialDelay}
}

// tryMount makes one attempt to mount a pod's volumes.
func (kl *Kubelet) tryMount(p *sim.Proc, w *podWorker, pod *corev1.Pod, m *mountOperation) {
	volume, err := kl.checkVolumes(p, pod)
	if w.terminated { // the pod has ended during an attempt in the background
		kl.releaseConfigMapsAndSecrets(pod)
		return
	}
	if err == nil {
		volume, err = kl.writeConfigMapVolumes(pod)
	}
	if err == nil {
		w.volumesMounted, w.mount = true, nil
		return
	}
	if !errors.Is(err, errVolumeNotAttached) {
		kl.recordPodEvent(pod, corev1.EventTypeWarning, "FailedMount",
			fmt.Sprintf("MountVolume.SetUp failed for volume %q : %v", volume, err), sim.Event{Level: traceLevelFor(pod)})
	}
	isClaim := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		claim, _ := api.ClaimName(pod, &v)
		return v.Name == volume && claim != ""
	})
	m.volume = volume
	m.setUpFailed = !isClaim || errors.As(err, new(volumePathError))
	m.nextAttemptAt, m.delay = p.Now().Add(m.delay), min(2*m.delay, api.VolumeRetryMaxDelay)
}

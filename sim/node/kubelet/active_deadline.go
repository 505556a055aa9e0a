package kubelet

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
)

// Models the kubelet's activeDeadlineHandler (pkg/kubelet/active_deadline.go, v1.36): a pod fails once it has been on
// the node for activeDeadlineSeconds, regardless of its state.

// activeDeadline returns a pod's deadline, counted from the start time in its status. ok is false if it has none.
func activeDeadline(pod *corev1.Pod, status *corev1.PodStatus) (at time.Time, ok bool) {
	if pod.Spec.ActiveDeadlineSeconds == nil || status.StartTime == nil {
		return at, false
	}
	start := status.StartTime.Truncate(time.Second)
	return start.Add(time.Duration(*pod.Spec.ActiveDeadlineSeconds) * time.Second), true
}

// failIfPastDeadline marks the status as Failed if the pod has exceeded its active deadline, and reports whether it
// did. Up to v1.12, the rest of the status is cleared.
func (b *podStatusBuilder) failIfPastDeadline(s *corev1.PodStatus) bool {
	if at, ok := activeDeadline(b.pod, b.oldStatus); ok && !b.kubelet.machine.Clock().Now().Before(at) {
		const message = "Pod was active on the node longer than the specified deadline"
		b.kubelet.recordPodEvent(b.pod, corev1.EventTypeNormal, "DeadlineExceeded", message, sim.Event{Level: traceLevelFor(b.pod)})
		if b.kubelet.options.Release.DeadlineClearsStatus {
			*s = corev1.PodStatus{}
		}
		s.Phase = corev1.PodFailed
		s.Reason = "DeadlineExceeded"
		s.Message = message
		return true
	}
	return false
}

// scheduleDeadlineSync schedules a sync for the sync loop's first tick after the pod's active deadline.
func (w *podWorker) scheduleDeadlineSync(pod *corev1.Pod) {
	at, ok := activeDeadline(pod, w.kubelet.statusManager.get(w.uid))
	if !ok {
		return
	}
	kl := w.kubelet
	w.deadlineTimer.Stop()
	left := max(at.Sub(kl.machine.Clock().Now()), 0)
	w.deadlineTimer = kl.scope.At(tickAtOrAfter(kl.syncLoopStartTime, kl.kernel.Now().Add(left), syncTickerPeriod), "active deadline", func() {
		if pod := w.desiredPod(); pod != nil && !w.terminating {
			kl.workers.update(updatePodOptions{kind: syncPodPeriodic, pod: pod, mirror: kl.podManager.mirrorOf(pod)})
		}
	})
}

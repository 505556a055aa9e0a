package kubelet

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
)

// Models graceful node shutdown (pkg/kubelet/nodeshutdown, v1.36) when shutdownGracePeriod is set: the node becomes
// NotReady and its pods are terminated, critical pods last. Leaves out: shutdown ordered by pod priority.

// nodeShutdown terminates the pods during a clean shutdown of the machine.
type nodeShutdown struct {
	kubelet *Kubelet
	active  bool
}

func (s *nodeShutdown) init(kl *Kubelet) { s.kubelet = kl }

// ShutdownGracePeriod returns how long a clean shutdown of the machine is delayed to terminate pods. 0 means no delay.
func (kl *Kubelet) ShutdownGracePeriod() time.Duration { return kl.config.shutdownGrace }

// Shutdown terminates all pods because the machine is shutting down. It calls done when they have exited or the grace
// period has expired, or immediately if no grace period is configured.
func (kl *Kubelet) Shutdown(done func()) {
	s := &kl.shutdown
	if kl.config.shutdownGrace == 0 || !kl.options.Release.GracefulNodeShutdown || s.active || !kl.running {
		done()
		return
	}
	s.active = true
	kl.nodeStatus.update()
	kl.scope.Go("node shutdown", func(p *sim.Proc) {
		s.killPods(p, false, kl.config.shutdownGrace-kl.config.shutdownGraceCritical)
		s.killPods(p, true, kl.config.shutdownGraceCritical)
		done()
	})
}

// killPods concurrently terminates either the critical or the other pods, and waits for them for at most gracePeriod,
// like the upstream method of the same name.
func (s *nodeShutdown) killPods(p *sim.Proc, critical bool, gracePeriod time.Duration) {
	reason, message := "Terminated", "Pod was terminated in response to imminent node shutdown."
	if s.kubelet.options.Release.LegacyShutdownReason {
		reason, message = "Shutdown", "Node is shutting, evicting pods"
	}
	var waiting []*podWorker
	for _, pod := range s.kubelet.podManager.all() {
		w := s.kubelet.workers.get(pod.UID)
		if w == nil || w.terminated || (priorityOf(pod) >= systemCriticalPriority) != critical {
			continue
		}
		waiting = append(waiting, w)
		grace := int64(gracePeriod / time.Second)
		if own := pod.Spec.TerminationGracePeriodSeconds; own != nil {
			grace = min(grace, *own)
		}
		s.kubelet.scope.Go("node shutdown", func(p *sim.Proc) {
			s.kubelet.killPodNow(p, w, &grace, s.kubelet.disruptionStatusOverride(reason, message, message))
		})
	}
	deadline := p.Now().Add(gracePeriod)
	for _, w := range waiting {
		for !w.terminated && p.Now() < deadline {
			p.Sleep(min(100*time.Millisecond, deadline.Sub(p.Now())))
		}
	}
}

// systemCriticalPriority is the lowest priority of a critical pod (scheduling.SystemCriticalPriority).
const systemCriticalPriority = 2_000_000_000

// isCritical reports whether a pod is a static pod, a mirror pod or has system-critical priority
// (kubetypes.IsCriticalPod).
func isCritical(pod *corev1.Pod) bool {
	return isStaticPod(pod) || isMirrorPod(pod) || priorityOf(pod) >= systemCriticalPriority
}

package kubelet

// handleClockJump reschedules the timers that depend on the wall clock: initial probe delays and active deadlines. A real kubelet reads the
// clock on every tick of a probe and of its sync loop, whereas ksim computes in advance which tick will matter.
func (kl *Kubelet) handleClockJump() {
	for _, pod := range kl.podManager.all() {
		for _, probe := range kl.probes.byPod[pod.UID] {
			if probe.inInitialDelay {
				probe.schedule(kl.kernel.Now())
			}
		}
		if w := kl.workers.get(pod.UID); w != nil && !w.terminating && kl.statusManager.get(pod.UID) != nil {
			w.scheduleDeadlineSync(pod)
		}
	}
}

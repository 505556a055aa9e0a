package kubelet

import (
	"slices"
	"time"

	"ksim/sim"
)

// resyncQueue parks the workers whose periodic syncs, about once a minute, would find nothing to do, so that they need
// no kernel events. Each skipped sync would have drawn a random delay. These draws are replayed before anyone else uses
// the random stream, and when a parked worker gets work.
type resyncQueue struct {
	kubelet            *Kubelet
	random             *sim.RandomStream // the kubelet's random stream
	entries            []resyncEntry     // unordered; there are only a few dozen entries
	earliestDue        sim.Time          // no entry is due before this time
	lastSequenceNumber uint64
}

// resyncEntry is a worker's place in the resync queue. Ties are broken by insertion order, as in the kernel.
type resyncEntry struct {
	due            sim.Time
	sequenceNumber uint64
	worker         *podWorker
}

// randomAfterSkippedResyncs returns the kubelet's random stream, after replaying the draws of all skipped resyncs that are due.
func (kl *Kubelet) randomAfterSkippedResyncs() *sim.RandomStream {
	kl.podResyncQueue.replaySkippedResyncs(resyncEntry{due: kl.kernel.Now(), sequenceNumber: ^uint64(0)})
	return kl.random
}

// add parks a worker whose next sync is due at the given time. The worker must not already be in the queue.
func (r *resyncQueue) add(w *podWorker, due sim.Time) {
	r.lastSequenceNumber++
	if len(r.entries) == 0 || due < r.earliestDue {
		r.earliestDue = due
	}
	r.entries = append(r.entries, resyncEntry{due, r.lastSequenceNumber, w})
	w.inResyncQueue = true
}

// remove takes a worker out of the queue and returns when its next sync is due. The queue must already be caught up.
func (r *resyncQueue) remove(w *podWorker) sim.Time {
	i := slices.IndexFunc(r.entries, func(e resyncEntry) bool { return e.worker == w })
	due := r.entries[i].due
	r.entries[i] = r.entries[len(r.entries)-1]
	r.entries[len(r.entries)-1] = resyncEntry{}
	r.entries = r.entries[:len(r.entries)-1]
	w.inResyncQueue = false
	return due
}

// replaySkippedResyncs replays all skipped resyncs that are ordered before the given entry.
func (r *resyncQueue) replaySkippedResyncs(before resyncEntry) {
	for len(r.entries) > 0 && r.earliestDue <= before.due {
		first := &r.entries[0]
		for i := range r.entries {
			if e := &r.entries[i]; e.isDueBefore(first) {
				first = e
			}
		}
		if !first.isDueBefore(&before) {
			r.earliestDue = first.due
			return
		}
		r.lastSequenceNumber++
		first.due, first.sequenceNumber = first.worker.syncTickAfter(first.due, r.random.Jitter(r.kubelet.config.syncFrequency, 500)), r.lastSequenceNumber
	}
}

func (e *resyncEntry) isDueBefore(b *resyncEntry) bool {
	return e.due < b.due || e.due == b.due && e.sequenceNumber < b.sequenceNumber
}

// syncTickAfter returns the first sync loop tick at least d after t. For a pod that was removed from its source, it returns a housekeeping
// tick instead, because housekeeping handles such pods.
func (w *podWorker) syncTickAfter(t sim.Time, d time.Duration) sim.Time {
	period := syncTickerPeriod
	if w.desiredPod() == nil {
		period = housekeepingPeriod
	}
	return tickAtOrAfter(w.kubelet.syncLoopStartTime, t.Add(max(d, time.Nanosecond)), period)
}

// idle reports whether a sync would find nothing to do.
func (w *podWorker) idle() bool {
	return !w.needsSync && !w.static && w.synced && !w.terminating && w.pendingUpdate == nil && !w.refreshesVolumes
}

// enqueue schedules a sync for the first sync loop tick after delay d.
func (w *podWorker) enqueue(d time.Duration) {
	w.cancelQueuedSync()
	due := w.syncTickAfter(w.kubelet.kernel.Now(), d)
	if w.idle() && w.desiredPod() != nil {
		w.kubelet.podResyncQueue.add(w, due)
		return
	}
	w.timer = w.kubelet.scope.ScheduleRunnerAt(due, "pod sync", w)
}

// cancelQueuedSync removes the worker from the work queue.
func (w *podWorker) cancelQueuedSync() {
	w.wake()
	w.timer.Stop()
}

// wake moves a parked worker out of the resync queue, so that its next sync really runs.
func (w *podWorker) wake() {
	if !w.inResyncQueue {
		return
	}
	w.kubelet.randomAfterSkippedResyncs() // Resyncs that were skipped while the pods were idle must draw their jitter first.
	w.timer = w.kubelet.scope.ScheduleRunnerAt(w.kubelet.podResyncQueue.remove(w), "pod sync", w)
}

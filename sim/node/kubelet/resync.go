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
	kl      *Kubelet
	random  *sim.Stream   // the kubelet's random stream
	entries []resyncEntry // unordered; there are only a few dozen entries
	next    sim.Time      // no entry is due before this time
	serial  uint64
}

// resyncEntry is a worker's place in the resync queue. Ties are broken by insertion order, as in the kernel.
type resyncEntry struct {
	due    sim.Time
	serial uint64
	worker *podWorker
}

// rand returns the kubelet's random stream, after replaying the draws of all skipped resyncs that are due.
func (kl *Kubelet) rand() *sim.Stream {
	kl.resyncs.catchUp(resyncEntry{due: kl.kernel.Now(), serial: ^uint64(0)})
	return kl.random
}

// add parks a worker whose next sync is due at the given time. The worker must not already be in the queue.
func (r *resyncQueue) add(w *podWorker, due sim.Time) {
	r.serial++
	if len(r.entries) == 0 || due < r.next {
		r.next = due
	}
	r.entries = append(r.entries, resyncEntry{due, r.serial, w})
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

// catchUp replays all skipped resyncs that are ordered before the given entry.
func (r *resyncQueue) catchUp(before resyncEntry) {
	for len(r.entries) > 0 && r.next <= before.due {
		first := &r.entries[0]
		for i := range r.entries {
			if e := &r.entries[i]; e.before(first) {
				first = e
			}
		}
		if !first.before(&before) {
			r.next = first.due
			return
		}
		r.serial++
		first.due, first.serial = first.worker.tickAfter(first.due, r.random.Jitter(r.kl.config.syncFrequency, 500)), r.serial
	}
}

func (a *resyncEntry) before(b *resyncEntry) bool {
	return a.due < b.due || a.due == b.due && a.serial < b.serial
}

// tickAfter returns the first sync loop tick at least d after t. Pods that no source has any more are handled by
// housekeeping, so its ticks are used instead.
func (w *podWorker) tickAfter(t sim.Time, d time.Duration) sim.Time {
	period := syncTickerPeriod
	if w.desiredPod() == nil {
		period = housekeepingPeriod
	}
	return nextTick(w.kl.loopStart, t.Add(max(d, time.Nanosecond)), period)
}

// idle reports whether a sync would find nothing to do.
func (w *podWorker) idle() bool {
	return !w.dirty && !w.static && w.synced && !w.terminating && w.pending == nil && !w.refreshesVolumes
}

// enqueue schedules a sync for the first sync loop tick after delay d.
func (w *podWorker) enqueue(d time.Duration) {
	w.unqueue()
	due := w.tickAfter(w.kl.kernel.Now(), d)
	if w.idle() && w.desiredPod() != nil {
		w.kl.resyncs.add(w, due)
		return
	}
	w.timer = w.kl.scope.AtRun(due, "pod sync", w)
}

// unqueue removes the worker from the work queue.
func (w *podWorker) unqueue() {
	w.wake()
	w.timer.Stop()
}

// wake moves a parked worker out of the resync queue, so that its next sync really runs.
func (w *podWorker) wake() {
	if !w.inResyncQueue {
		return
	}
	w.kl.rand() // replay the skipped resyncs first
	w.timer = w.kl.scope.AtRun(w.kl.resyncs.remove(w), "pod sync", w)
}

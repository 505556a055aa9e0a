package memory

import (
	"math"
	"sync"
)

// Throttle limits how many runs proceed in parallel, so that they do not exhaust the memory together.
//
// Nobody knows in advance how much memory a run needs, so all runs start at once. When they have filled an eighth of the free
// memory, all but one pause. The memory that the remaining run frees when it ends shows how many runs fit in parallel. If later runs need
// more than that, the measurement is repeated.
//
// Each run calls Begin, then PauseIfNeeded periodically, and then End.
type Throttle struct {
	heap heapGauge

	lock                  sync.Mutex
	changed               sync.Cond
	activeRuns            int    // runs that have begun and are not paused
	pausedRuns            int    // runs that wait in PauseIfNeeded
	maxActiveRuns         int    // how many runs may proceed
	isMeasuringRun        bool   // true while a single run proceeds alone so that its memory use can be measured
	measureAboveHeapBytes uint64 // the live heap size in bytes above which all runs but one pause, to measure that run's memory use
}

// heapGauge is what a Throttle needs from a GCTuner.
type heapGauge interface {
	usage() (live, ceiling uint64)
	collectNow() (before, after uint64)
}

// NewThrottle returns a Throttle for one set of runs. It never pauses a run if the memory limit is unknown.
func (t *GCTuner) NewThrottle() *Throttle { return newThrottle(t) }

func newThrottle(heap heapGauge) *Throttle {
	t := &Throttle{heap: heap, maxActiveRuns: math.MaxInt}
	t.changed.L = &t.lock
	live, ceiling := heap.usage()
	t.measureAboveHeapBytes = live + (max(ceiling, live)-live)/8
	return t
}

// Begin waits until there is room for one more run. Paused runs go first, because they already hold memory.
func (t *Throttle) Begin() {
	t.lock.Lock()
	defer t.lock.Unlock()
	for t.activeRuns+t.pausedRuns >= t.maxActiveRuns {
		t.changed.Wait()
	}
	t.activeRuns++
}

// PauseIfNeeded waits while too many other runs proceed. One run always proceeds.
func (t *Throttle) PauseIfNeeded() {
	t.lock.Lock()
	defer t.lock.Unlock()
	if live, _ := t.heap.usage(); live > t.measureAboveHeapBytes {
		t.isMeasuringRun = true
		t.maxActiveRuns = 1
	}
	if t.activeRuns <= t.maxActiveRuns {
		return
	}
	t.activeRuns--
	t.pausedRuns++
	for t.activeRuns >= t.maxActiveRuns {
		t.changed.Wait()
	}
	t.pausedRuns--
	t.activeRuns++
}

// End reports that a run has ended. more says whether other runs still have work to do; if not, nothing is measured.
func (t *Throttle) End(more bool) {
	t.lock.Lock()
	defer t.lock.Unlock()
	defer t.changed.Broadcast()
	t.activeRuns--
	if !t.isMeasuringRun || t.activeRuns > 0 || !more {
		return
	}
	before, after := t.heap.collectNow()
	_, ceiling := t.heap.usage()
	perRun := max(before, after+1) - after
	free := max(ceiling, after) - after
	fitting := min(max(free*2/3/perRun, 1), math.MaxInt32) // A heuristic: a third is left for garbage and for larger runs.
	t.isMeasuringRun = false
	t.maxActiveRuns = int(fitting)
	t.measureAboveHeapBytes = after + max(min(fitting, uint64(t.pausedRuns)+1)*perRun, free/8)
}

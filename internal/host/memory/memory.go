// Package memory schedules Go's garbage collector to run as rarely as a memory budget allows.
//
// A simulation allocates steadily and retains little. With a fixed GOGC percentage, a small run is collected needlessly
// and a large one grows to twice its live heap. A concurrent collection also costs twice as much as one between two
// events, because the simulation then pays for write barriers and GC assists.
//
// The package never overrides a user's GOGC or GOMEMLIMIT. The collection threshold grows with the live heap, so a run
// that needs more than the budget slows down but is never terminated.
//
// The package does nothing until EnableGCTuning is called, which importing package tuned does. Code that runs
// simulations must call CollectIfNeeded periodically, from any goroutine.
//
// Start reading at GCTuner.
package memory

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

const (
	// DefaultHeapBudget is the heap size in bytes at which garbage is collected. Including the overhead of the runtime and the
	// program (partly used spans, tables and code, about 40%), a run with 500 nodes and 10,000 pods stays below 600 MiB.
	DefaultHeapBudget = 424 << 20
	// InteractiveHeapBudget is the heap budget for interactive sessions, which can last for hours and be rewound. Their small
	// live heap is collected in a few milliseconds, and reusing memory is cheaper than touching new pages.
	InteractiveHeapBudget = 128 << 20
	// minHeapGrowthPercent is how much the heap may always grow between collections, as a percentage of the live heap. It
	// bounds the GC cost for a heap that is near or over the budget.
	minHeapGrowthPercent = 40
	heapObjectsMetric    = "/memory/classes/heap/objects:bytes"
)

// gcTuningEnabled is set by EnableGCTuning, before main starts.
var gcTuningEnabled bool

// EnableGCTuning lets this package tune the process's garbage collector, unless the user has set GOGC or GOMEMLIMIT. It must be
// called during initialization.
func EnableGCTuning() {
	gcTuningEnabled = os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == ""
	if gcTuningEnabled {
		// Startup mostly builds long-lived tables, so collecting then is wasted work. NewGCTuner overrides this setting
		// later.
		debug.SetGCPercent(400)
	}
}

// GCTuner keeps the process's heap within a budget. The zero GCTuner leaves garbage collection to the runtime.
type GCTuner struct {
	lock   sync.Mutex
	budget uint64
	limit  uint64 // the heap size that triggers a collection; 0 means never
}

// NewGCTuner returns a GCTuner for a heap budget in bytes. The GCTuner does nothing unless EnableGCTuning was called.
func NewGCTuner(budget int) *GCTuner {
	k := &GCTuner{budget: uint64(budget)}
	if gcTuningEnabled {
		k.setLimit(4 << 20) // the runtime's minimum heap size
	}
	return k
}

// CollectIfNeeded runs the garbage collector if the heap has reached its limit. The check takes about a microsecond.
// Other callers do not wait while one caller collects.
func (k *GCTuner) CollectIfNeeded() { k.collect(1) }

// CollectAfterRun runs the garbage collector if the heap has reached half its limit, so that reports can reuse the
// memory of finished runs.
func (k *GCTuner) CollectAfterRun() { k.collect(2) }

// collect runs the garbage collector if the heap has reached limit/divisor.
func (k *GCTuner) collect(divisor uint64) {
	if !k.lock.TryLock() {
		return
	}
	defer k.lock.Unlock()
	if k.limit == 0 || heapSize() < k.limit/divisor {
		return
	}
	runtime.GC()
	k.setLimit(heapSize())
}

// setLimit sets the collection threshold for the given live heap size. The runtime's own trigger is set well above it,
// as a fallback in case CollectIfNeeded is not called. That trigger is a percentage of the future live heap, which may
// be much larger, so a memory limit is set as well.
func (k *GCTuner) setLimit(live uint64) {
	k.limit = heapLimit(k.budget, live)
	debug.SetMemoryLimit(int64(min(k.limit*2, math.MaxInt64)))
	debug.SetGCPercent(int(min(k.limit*3/2*100/max(live, 1), math.MaxInt32)))
}

func heapLimit(budget, live uint64) uint64 { return max(budget, live+live*minHeapGrowthPercent/100) }

func heapSize() uint64 {
	sample := [...]metrics.Sample{{Name: heapObjectsMetric}}
	metrics.Read(sample[:])
	return sample[0].Value.Uint64()
}

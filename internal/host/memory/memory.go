// Package memory schedules Go's garbage collector to run as rarely as a memory budget allows.
//
// A simulation allocates steadily and retains little. With a fixed GOGC percentage, a small run is collected needlessly
// and a large one grows to twice its live heap. A concurrent collection also costs twice as much as one between two
// events, because the simulation then pays for write barriers and GC assists.
//
// The package never overrides a user's GOGC or GOMEMLIMIT. The collection threshold grows with the live heap, up to the
// limit that SetLimit sets. The package never terminates a run: GCTuner.Exhausted tells the caller when to do so, and a
// Throttle keeps parallel runs from exhausting the memory together.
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
	"sync/atomic"
)

const (
	// DefaultHeapBudget is the heap size in bytes at which garbage is collected, as long as the live heap is
	// much smaller. The runtime and the program add about 40% (partly used spans, tables and code).
	DefaultHeapBudget = 424 << 20
	// InteractiveHeapBudget is the heap budget for interactive sessions, which can last for hours and be rewound. Their small
	// live heap is collected in a few milliseconds, and reusing memory is cheaper than touching new pages.
	InteractiveHeapBudget = 128 << 20
)

// How much the heap grows between two collections. Heuristics: see heapLimit.
const (
	// maxHeapGrowth keeps the largest supported cluster, whose live heap is about 5 GB, below 8 GB.
	maxHeapGrowth = 1536 << 20
	// minHeapGrowthPercent is the minimum heap growth between two collections, as a percentage of the live heap. With less room, a run would
	// do little but collect garbage.
	minHeapGrowthPercent = 10
	// heapSharePercent is the share of the process's limit that the heap and the stacks may fill. The rest is for partly
	// used spans, the program's code, and the report of a run that is stopped.
	heapSharePercent = 85
	// minFallbackMargin is how far the runtime's memory limit is above the collection threshold of a small heap.
	minFallbackMargin = 384 << 20
	// minRuntimeHeap is the smallest heap at which the runtime collects.
	minRuntimeHeap = 4 << 20
)

// processLimit is the memory limit set by SetLimit, in bytes.
var processLimit atomic.Int64

// SetLimit says how many bytes of memory this process may use; 0 means that this is unknown. It does not enforce the limit.
func SetLimit(bytes int64) { processLimit.Store(bytes) }

// Limit returns the memory limit set by SetLimit, in bytes.
func Limit() int64 { return processLimit.Load() }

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
	lock            sync.Mutex
	budget          uint64
	gcTriggerBytes  uint64 // the heap size that triggers a collection; 0 means never
	automaticCycles uint64 // how many collections the runtime had started by itself when limit was set

	liveHeapBytes atomic.Uint64 // the live heap in bytes after the last collection
	maxHeapBytes  atomic.Uint64 // the largest heap in bytes that fits into the process's limit
	exhausted     atomic.Bool
}

// newestTuner is the only GCTuner that reacts to the runtime's own collections, because the GC settings are process-wide.
var newestTuner atomic.Pointer[GCTuner]

// NewGCTuner returns a GCTuner for a heap budget in bytes. The GCTuner does nothing unless EnableGCTuning was called.
func NewGCTuner(budget int) *GCTuner {
	t := &GCTuner{budget: uint64(budget)}
	if gcTuningEnabled {
		t.setLimit(max(readMetric(liveHeapMetric), minRuntimeHeap))
		newestTuner.Store(t)
		t.followAutomaticCollections()
	}
	return t
}

// followAutomaticCollections adjusts the limit after each collection that the runtime starts by itself. Nobody calls
// CollectIfNeeded while a large file is parsed, and a limit below the live heap would make the runtime collect without pause.
func (t *GCTuner) followAutomaticCollections() {
	// The object is garbage at once, so its cleanup runs after the next collection.
	runtime.AddCleanup(new(*int), func(t *GCTuner) {
		if newestTuner.Load() != t {
			return
		}
		t.followAutomaticCollections()
		if !t.lock.TryLock() { // another goroutine is collecting, and will set the limit itself
			return
		}
		defer t.lock.Unlock()
		if readMetric(automaticCyclesMetric) != t.automaticCycles {
			t.setLimit(readMetric(liveHeapMetric))
		}
	}, t)
}

// Exhausted reports whether the live heap after the last collection was too close to the process's memory limit to continue.
func (t *GCTuner) Exhausted() bool { return t.exhausted.Load() }

// CollectIfNeeded runs the garbage collector if the heap has reached its limit. The check takes about a microsecond.
// Other callers do not wait while one caller collects.
func (t *GCTuner) CollectIfNeeded() { t.collect(1) }

// CollectAfterRun runs the garbage collector if the heap has reached half its limit, so that reports can reuse the
// memory of finished runs.
func (t *GCTuner) CollectAfterRun() { t.collect(2) }

// collect runs the garbage collector if the heap has reached limit/divisor.
func (t *GCTuner) collect(divisor uint64) {
	if !t.lock.TryLock() {
		return
	}
	defer t.lock.Unlock()
	// Concurrent collections overestimate the live heap. If one suggests that memory is exhausted, confirm that with a forced collection.
	unconfirmed := t.gcTriggerBytes > t.maxHeapBytes.Load() && !t.Exhausted()
	if t.gcTriggerBytes != 0 && (unconfirmed || heapSize() >= t.gcTriggerBytes/divisor) {
		t.collectLocked()
	}
}

// collectNow runs the garbage collector, and returns the size of the heap in bytes before and after.
func (t *GCTuner) collectNow() (before, after uint64) {
	t.lock.Lock()
	defer t.lock.Unlock()
	before = heapSize()
	t.collectLocked()
	return before, t.liveHeapBytes.Load()
}

func (t *GCTuner) collectLocked() {
	hugePages.extendBeforeCollection(heapSize(), t.maxHeapBytes.Load())
	runtime.GC()
	t.setLimit(heapSize())
	t.exhausted.Store(t.gcTriggerBytes > t.maxHeapBytes.Load())
}

// usage returns the live heap and the largest heap that fits, in bytes. Both are 0 if the GCTuner does nothing.
func (t *GCTuner) usage() (live, ceiling uint64) {
	return t.liveHeapBytes.Load(), t.maxHeapBytes.Load()
}

// setLimit sets the collection threshold for the given live heap size. The runtime's own trigger is set above it,
// as a fallback in case CollectIfNeeded is not called. That trigger is a percentage of the future live heap, which may
// be much larger, so a memory limit is set as well.
func (t *GCTuner) setLimit(live uint64) {
	overhead := readMetric(stacksMetric) + readMetric(metadataMetric) + readMetric(spanMetadataMetric)
	ceiling := uint64(math.MaxInt64)
	if limit := uint64(Limit()); limit > 0 {
		share := limit / 100 * heapSharePercent
		ceiling = share - min(overhead, share)
	}
	t.gcTriggerBytes = heapLimit(t.budget, live, ceiling)
	t.automaticCycles = readMetric(automaticCyclesMetric)
	t.liveHeapBytes.Store(live)
	t.maxHeapBytes.Store(ceiling)
	// The runtime's memory limit also counts the free slots in partly used spans. Allow for them, or the garbage collector could run
	// continuously.
	inSpans := live + readMetric(unusedMetric) + live*minHeapGrowthPercent/100
	runtimeLimit := max(t.gcTriggerBytes, inSpans) + overhead + fallbackMargin(t.gcTriggerBytes, ceiling)
	// A limit below the memory that the runtime holds already, most of which may be free, would make it collect again at once.
	held := readMetric(mappedMetric) - readMetric(releasedMetric)
	debug.SetMemoryLimit(int64(max(runtimeLimit, min(held+held/10, ceiling))))
	debug.SetGCPercent(int(min(t.gcTriggerBytes*3/2*100/max(live, 1), math.MaxInt32)))
}

// fallbackMargin returns how far above the collection threshold the runtime's memory limit is set. All sizes are in bytes.
//
// The runtime starts a concurrent collection well before its limit: as early as 70% of the way there from the live heap. If that is below
// the threshold, CollectIfNeeded waits for that collection and then runs a second one, so the margin must grow with the heap.
func fallbackMargin(threshold, ceiling uint64) uint64 {
	top := max(ceiling, threshold)
	room := top - threshold + top/10 // The process's limit is more than a tenth above the ceiling.
	return min(max(minFallbackMargin, threshold/2), room)
}

// heapLimit returns the heap size at which to collect next. It is above ceiling only if the memory is exhausted. All sizes
// are in bytes.
//
// A collection costs time in proportion to the live heap. The heap may double while that leaves half of the memory free,
// and otherwise grows by 40%. A large heap grows by maxHeapGrowth, or by a fifth if that is more.
func heapLimit(budget, live, ceiling uint64) uint64 {
	limit := max(min(2*live, ceiling/2), live+live*40/100)
	limit = min(limit, live+max(maxHeapGrowth, live/5))
	// A Throttle learns of the live heap only at a collection, so the first one must come long before the memory is full.
	limit = min(max(limit, min(budget, ceiling/4)), ceiling)
	return max(limit, live+live*minHeapGrowthPercent/100)
}

// Metric names from package runtime/metrics.
const (
	heapObjectsMetric     = "/memory/classes/heap/objects:bytes"
	stacksMetric          = "/memory/classes/heap/stacks:bytes"
	metadataMetric        = "/memory/classes/metadata/other:bytes"
	spanMetadataMetric    = "/memory/classes/metadata/mspan/inuse:bytes"
	unusedMetric          = "/memory/classes/heap/unused:bytes"
	releasedMetric        = "/memory/classes/heap/released:bytes"
	mappedMetric          = "/memory/classes/total:bytes"
	liveHeapMetric        = "/gc/heap/live:bytes"
	automaticCyclesMetric = "/gc/cycles/automatic:gc-cycles"
)

func heapSize() uint64 { return readMetric(heapObjectsMetric) }

func readMetric(name string) uint64 {
	sample := [...]metrics.Sample{{Name: name}}
	metrics.Read(sample[:])
	return sample[0].Value.Uint64()
}

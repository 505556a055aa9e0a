// Package memory decides when Go's garbage collector runs: as seldom as a budget of memory allows.
//
// A run allocates steadily and keeps little of it. Left to a fixed percentage (GOGC), a small run is collected for
// nothing and a large one grows to twice what is alive. And a collection beside the simulation costs twice what one
// between two events costs: the simulation then pays for barriers and has to help.
//
// What always holds: whoever has set GOGC or GOMEMLIMIT is left alone; what is alive decides, so a run that needs more
// than the budget is slower, never ended.
//
// It does nothing unless the program has called Enable, which importing package tuned does.
//
// It is driven by Look, which whoever runs simulations calls now and again, from any goroutine.
//
// Start reading at Keeper.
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
	// Budget is what the heap may grow to before it is collected, in bytes. With what the runtime and the program need
	// besides (spans half used, tables, code: some two fifths), 500 nodes with 10,000 pods stay below 600 MiB.
	Budget = 424 << 20
	// Small is the budget of somebody who sits before a run for hours and goes back in it. What little is alive then is
	// collected in a few milliseconds, and memory that serves again costs less than new memory.
	Small = 128 << 20
	// leastGrowth, in percent of what is alive, bounds the work of collecting a heap near the budget or beyond.
	leastGrowth = 40
	heapObjects = "/memory/classes/heap/objects:bytes"
)

// enabled is set by Enable, before main starts.
var enabled bool

// Enable lets this package tune the garbage collector of the process, unless the user has set GOGC or GOMEMLIMIT. It
// must be called during initialization.
func Enable() {
	enabled = os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == ""
	if enabled {
		// At start, a program builds tables that it keeps, so collecting then is wasted work. Keep decides later on.
		debug.SetGCPercent(400)
	}
}

// Keeper holds a process to the budget. The zero Keeper leaves everything to the runtime.
type Keeper struct {
	lock   sync.Mutex
	budget uint64
	limit  uint64 // collect when the heap is this large; 0: never
}

// Keep begins to hold the process to a budget in bytes. Without Enable, the Keeper does nothing.
func Keep(budget int) *Keeper {
	k := &Keeper{budget: uint64(budget)}
	if enabled {
		k.allow(4 << 20) // the least that the runtime takes for a heap
	}
	return k
}

// Look collects if it is time to. It costs about a microsecond; while one caller collects the others go on.
func (k *Keeper) Look() { k.collect(1) }

// Ended collects what ended runs leave behind, if it is much: their reports then need no new memory.
func (k *Keeper) Ended() { k.collect(2) }

// collect collects if the heap has reached that part of the limit.
func (k *Keeper) collect(part uint64) {
	if !k.lock.TryLock() {
		return
	}
	defer k.lock.Unlock()
	if k.limit == 0 || heap() < k.limit/part {
		return
	}
	runtime.GC()
	k.allow(heap())
}

// allow sets how large a heap of which so much is alive may become. The runtime itself collects only well beyond: when
// nobody looks. Its percentage is of what is alive then, which can be far more than now, so a limit stands beside it.
func (k *Keeper) allow(live uint64) {
	k.limit = limit(k.budget, live)
	debug.SetMemoryLimit(int64(min(k.limit*2, math.MaxInt64)))
	debug.SetGCPercent(int(min(k.limit*3/2*100/max(live, 1), math.MaxInt32)))
}

func limit(budget, live uint64) uint64 { return max(budget, live+live*leastGrowth/100) }

func heap() uint64 {
	sample := [...]metrics.Sample{{Name: heapObjects}}
	metrics.Read(sample[:])
	return sample[0].Value.Uint64()
}

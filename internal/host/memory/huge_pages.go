package memory

import (
	"math"
	"runtime/debug"
	"sync"
)

// hugePageRange is the part of the heap's address space that is backed by huge pages. It grows ahead of the heap, because the
// kernel chooses the size of a page when it is first touched.
type hugePageRange struct {
	lock   sync.Mutex
	size   uint64          // in bytes
	extend func(bytes int) // nil if the program does not use huge pages
}

// hugePages is the part of this process's heap that is backed by huge pages.
var hugePages hugePageRange

// UseHugePages records that the first size bytes of the heap are backed by huge pages. When the heap is about to outgrow that
// range, a GCTuner calls extend with the number of bytes to add to it. UseHugePages must be called during initialization.
func UseHugePages(size int, extend func(bytes int)) {
	hugePages.size, hugePages.extend = uint64(size), extend
}

// extendBeforeCollection grows the huge page range so that the heap can double before the next garbage collection. heap is the current heap
// size, and ceiling is the largest heap that the process's memory limit allows, both in bytes. The caller must then collect garbage, and
// restore the runtime's GC percentage and memory limit.
func (r *hugePageRange) extendBeforeCollection(heap, ceiling uint64) {
	r.lock.Lock()
	defer r.lock.Unlock()
	// The range uses no memory until it is touched, but it counts toward the limit that the kernel enforces.
	wanted := min(2*heap, ceiling/2, maxHugePageBytes)
	if r.extend == nil || wanted < r.size+minHugePageExtension || heap > wanted {
		return
	}
	// Disable the garbage collector, which an allocation this large would otherwise trigger.
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(math.MaxInt64)
	r.extend(int(wanted - r.size))
	r.size = wanted
}

// minHugePageExtension is the smallest step by which the address range with huge pages grows, in bytes. The runtime could put a much
// smaller block into a gap of the existing heap, which would not extend the range.
const minHugePageExtension = 256 << 20

// maxHugePageBytes limits how much of the heap is backed by huge pages. Such memory is returned to the kernel less readily, and simulating
// the largest supported cluster must take less than 8 GB.
const maxHugePageBytes = 4 << 30

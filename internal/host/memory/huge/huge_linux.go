package huge

import (
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"unsafe"
)

const (
	hugePageSize = 2 << 20
	madvHugePage = 14 // MADV_HUGEPAGE, madvise(2)
)

// alignmentPadding fills the heap up to the first huge page boundary. It is never touched, so it uses no physical
// memory.
var alignmentPadding strings.Builder

// Go does not expose the heap's address range, so init allocates a large block, marks it with madvise and frees it.
// Later allocations reuse that range.
func init() {
	percent, _ := syscall.Getenv("GOGC")
	limit, _ := syscall.Getenv("GOMEMLIMIT")
	// do not interfere if the user has configured the garbage collector
	if percent != "" || limit != "" || !hugePagesNeedMadvise() || hasLowMemoryLimit() {
		return
	}
	// Disable the garbage collector, which an allocation this large would otherwise trigger.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	start := allocateHugePageBlock(HugePageHeapBytes)
	runtime.GC()
	alignmentPadding.Grow(int(-start % hugePageSize))
	hugePagesInUse = true
}

// hugePagesInUse is set if init has asked for huge pages.
var hugePagesInUse bool

// Extend requests huge pages for the given number of bytes of future heap growth. It allocates a block of that size without touching it, so
// the caller must run the garbage collector next to free the block. It does nothing if the heap does not use huge pages.
func Extend(bytes int) {
	if hugePagesInUse {
		allocateHugePageBlock(bytes)
	}
}

// allocateHugePageBlock allocates a block of heap memory, marks it with MADV_HUGEPAGE, and returns its address. No reference is kept, so
// the next garbage collection frees the block for reuse.
func allocateHugePageBlock(bytes int) uintptr {
	var block strings.Builder // unlike make, a Builder does not zero previously used memory
	block.Grow(bytes)
	start := unsafe.StringData(block.String())
	// huge pages are only an optimization, so errors are ignored
	_ = syscall.Madvise(unsafe.Slice(start, bytes), madvHugePage)
	return uintptr(unsafe.Pointer(start))
}

// hasLowMemoryLimit reports whether RLIMIT_AS or RLIMIT_DATA may be too low to reserve the address range for huge pages. The reservation
// counts toward both limits even if it is never touched.
func hasLowMemoryLimit() bool {
	const low = 4 << 30 // A heuristic: Go itself reserves more than a gigabyte of address space.
	for _, resource := range []int{syscall.RLIMIT_AS, syscall.RLIMIT_DATA} {
		var limit syscall.Rlimit
		if syscall.Getrlimit(resource, &limit) == nil && limit.Cur < low {
			return true
		}
	}
	return false
}

// hugePagesNeedMadvise reports whether Linux gives huge pages only to programs that request them with madvise.
func hugePagesNeedMadvise() bool {
	file, err := syscall.Open("/sys/kernel/mm/transparent_hugepage/enabled", syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(file)
	var setting [64]byte
	n, err := syscall.Read(file, setting[:])
	return err == nil && strings.Contains(string(setting[:n]), "[madvise]")
}

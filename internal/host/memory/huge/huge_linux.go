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
	if percent != "" || limit != "" || !hugePagesNeedMadvise() {
		return
	}
	// Disable the garbage collector, which an allocation this large would otherwise trigger.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var piece strings.Builder // unlike make, a Builder does not zero previously used memory
	piece.Grow(HugePageHeapBytes)
	start := unsafe.StringData(piece.String())
	// huge pages are only an optimization, so errors are ignored
	_ = syscall.Madvise(unsafe.Slice(start, HugePageHeapBytes), madvHugePage)
	before := int(-uintptr(unsafe.Pointer(start)) % hugePageSize)
	piece.Reset()
	runtime.GC()
	alignmentPadding.Grow(before)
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

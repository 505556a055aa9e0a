package huge

import (
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"unsafe"
)

const (
	page   = 2 << 20
	advice = 14 // MADV_HUGEPAGE, madvise(2)
)

// gap fills the heap up to its first huge page. It is never touched, so it takes no memory.
var gap strings.Builder

// The heap has no handle to ask by. So a piece of it is taken, marked and given back; the heap goes on there.
func init() {
	percent, _ := syscall.Getenv("GOGC")
	limit, _ := syscall.Getenv("GOMEMLIMIT")
	if percent != "" || limit != "" || !waitsToBeAsked() { // a user who has set the collector is left alone
		return
	}
	// So large a piece would start a collection of its own.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var piece strings.Builder // which does not wipe its memory, as make does when some of it was used before
	piece.Grow(Size)
	start := unsafe.StringData(piece.String())
	_ = syscall.Madvise(unsafe.Slice(start, Size), advice) // if the kernel will not, nothing is lost
	before := int(-uintptr(unsafe.Pointer(start)) % page)
	piece.Reset()
	runtime.GC()
	gap.Grow(before)
}

// waitsToBeAsked reports whether Linux gives huge pages only to programs that ask for them.
func waitsToBeAsked() bool {
	file, err := syscall.Open("/sys/kernel/mm/transparent_hugepage/enabled", syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(file)
	var setting [64]byte
	n, err := syscall.Read(file, setting[:])
	return err == nil && strings.Contains(string(setting[:n]), "[madvise]")
}

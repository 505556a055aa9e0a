package rlimit

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// inheritedLimits holds the resource limits that this process started with, for example from ulimit or a batch system. A field is 0 if
// there is no limit. They are read before applyLimits can replace them.
var inheritedLimits = readInheritedLimits()

// readInheritedLimits returns the CPU time limit, and the memory that is still available under RLIMIT_AS and RLIMIT_DATA.
func readInheritedLimits() Limits {
	var limits Limits
	var limit unix.Rlimit
	// Use the hard limit: the soft limit only sends SIGXCPU, which Go ignores.
	if unix.Getrlimit(unix.RLIMIT_CPU, &limit) == nil && limit.Max <= math.MaxInt32 {
		limits.CPUTime = time.Duration(limit.Max) * time.Second
	}
	for _, resource := range []int{unix.RLIMIT_AS, unix.RLIMIT_DATA} {
		if unix.Getrlimit(resource, &limit) == nil && limit.Cur <= math.MaxInt64 {
			left := max(int64(limit.Cur)-bytesInUse(resource), minMemory)
			limits.Memory = stricterLimit(limits.Memory, left)
		}
	}
	return limits
}

// bytesInUse returns how much of RLIMIT_AS or RLIMIT_DATA this process uses, or 0 if that is unknown. Go reserves more than a gigabyte of
// address space at startup.
func bytesInUse(resource int) int64 {
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0
	}
	var total, data, unused int64 // in pages; see proc_pid_statm(5)
	if _, err := fmt.Sscan(string(text), &total, &unused, &unused, &unused, &unused, &data); err != nil {
		return 0
	}
	if resource == unix.RLIMIT_DATA {
		return data * int64(os.Getpagesize())
	}
	return total * int64(os.Getpagesize())
}

// These constants estimate the memory outside the Go heap. RLIMIT_DATA counts all of it, even the pages that are never used.
const (
	// staticDataBytes covers the program's static data and the runtime's tables, which were measured at up to 78 MiB on two cores.
	staticDataBytes = 80 << 20
	// threadStackBytes is the largest stack of a child's thread: see capThreadStacks.
	threadStackBytes = 8 << 20
	// spareThreads is how many threads a child may have besides those for its cores, for system calls and the runtime's monitor.
	spareThreads = 8
)

// nonHeapDataBytes estimates how many bytes this process maps outside the Go heap. They are added to RLIMIT_DATA, or the kernel
// could kill a run whose heap is within its limit.
func nonHeapDataBytes() int64 {
	// A heuristic: up to 8 threads were observed with a GOMAXPROCS of 2, and up to 74 with 64. Each core also adds to the runtime's tables.
	cores := runtime.GOMAXPROCS(0)
	threads := cores + cores/4 + spareThreads
	return staticDataBytes + int64(threads)*threadStackBytes
}

// capThreadStacks lowers the stack limit that children inherit to threadStackBytes. In a build with cgo, each thread reserves a stack
// of that limit's size (pthread_create(3)), so a large "ulimit -s" could use up a child's memory limit. Goroutines are not affected.
func capThreadStacks() {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_STACK, &limit) == nil && limit.Cur > threadStackBytes {
		limit.Cur = threadStackBytes
		_ = unix.Setrlimit(unix.RLIMIT_STACK, &limit) // Lowering a soft limit is always allowed.
	}
}

// overshootPercent is how far a child without a CPU limit may exceed its memory limit before the kernel ends it. Such a child stops by itself
// and prints a partial report, but it checks its memory only between events. The default limit leaves a tenth of the machine's memory
// free, and this takes half of that.
const overshootPercent = 5

// applyLimits asks the kernel to enforce the limits on this process. Memory that Go has reserved but not yet used
// counts toward the limit.
func applyLimits(limits Limits) {
	set := func(resource int, most int64) {
		// There is no fallback if the kernel rejects the limit, so the error is ignored.
		_ = unix.Setrlimit(resource, &unix.Rlimit{Cur: uint64(most), Max: uint64(most)})
	}
	data := limits.Memory + nonHeapDataBytes()
	if limits.CPUTime > 0 {
		set(unix.RLIMIT_CPU, int64(limits.CPUTime/time.Second))
	} else {
		data += limits.Memory / 100 * overshootPercent
	}
	set(unix.RLIMIT_DATA, data)
}

// killOnParentExit makes the kernel kill the child when this process exits for any reason.
func killOnParentExit(c *exec.Cmd) { c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

package rlimit

import (
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// applyLimits asks the kernel to enforce the limits on this process. Memory that Go has reserved but not yet used
// counts toward the limit.
func applyLimits(limits Limits) {
	set := func(resource int, most int64) {
		// There is no fallback if the kernel rejects the limit, so the error is ignored.
		_ = unix.Setrlimit(resource, &unix.Rlimit{Cur: uint64(most), Max: uint64(most)})
	}
	set(unix.RLIMIT_DATA, limits.Memory)
	if limits.CPUTime > 0 {
		set(unix.RLIMIT_CPU, int64(limits.CPUTime/time.Second))
	}
}

// killOnParentExit makes the kernel kill the child when this process exits for any reason.
func killOnParentExit(c *exec.Cmd) { c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

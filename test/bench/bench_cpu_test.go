//go:build unix

package bench_test

import (
	"syscall"
	"time"
)

// cpuTime returns the processor time that this process has used: unlike wall time it says the same on a busy machine.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

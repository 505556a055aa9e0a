//go:build unix

package bench_test

import (
	"syscall"
	"time"
)

// cpuTime returns the CPU time that this process has used. Unlike wall-clock time, it is not affected by other load on
// the machine.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

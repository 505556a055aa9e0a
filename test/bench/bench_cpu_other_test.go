//go:build !unix

package bench_test

import "time"

var processStart = time.Now()

// cpuTime returns the wall time since the start of the process, because this system has no getrusage.
func cpuTime() time.Duration { return time.Since(processStart) }

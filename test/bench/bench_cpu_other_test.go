//go:build !unix

package bench_test

import "time"

var processStart = time.Now()

// cpuTime returns the wall-clock time since the process started, because this platform has no getrusage.
func cpuTime() time.Duration { return time.Since(processStart) }

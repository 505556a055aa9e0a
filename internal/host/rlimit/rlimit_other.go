//go:build !linux

package rlimit

import (
	"os"
	"os/exec"
	"runtime/metrics"
	"time"
)

// inheritedLimits is empty, because the limits of ulimit are read only on Linux.
var inheritedLimits Limits

// applyLimits makes this process monitor itself and exit if it uses too much memory, runs for too long, or loses its
// parent.
func applyLimits(limits Limits) {
	if limits.CPUTime > 0 {
		time.AfterFunc(limits.CPUTime, func() { os.Exit(exitCodeTimeLimit) })
	}
	go func() {
		held := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
		for range time.Tick(50 * time.Millisecond) { // A heuristic: memory can grow by 100 MiB between two checks.
			metrics.Read(held)
			if held[0].Value.Uint64()-held[1].Value.Uint64() > uint64(limits.Memory) ||
				os.Getppid() == 1 {
				os.Exit(exitCodeMemoryLimit)
			}
		}
	}()
}

func killOnParentExit(*exec.Cmd) {}

// capThreadStacks does nothing, because unused stack space counts toward a child's memory limit only on Linux.
func capThreadStacks() {}

//go:build !linux

package fence

import (
	"os"
	"os/exec"
	"runtime/metrics"
	"time"
)

// confine has this process look at itself, and end when it has too much memory, has run for too long, or is an orphan.
func confine(limits Limits) {
	if limits.Time > 0 {
		time.AfterFunc(limits.Time, func() { os.Exit(exitTime) })
	}
	go func() {
		held := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
		for range time.Tick(50 * time.Millisecond) { // chosen: memory can grow by 100 MiB meanwhile
			metrics.Read(held)
			if held[0].Value.Uint64()-held[1].Value.Uint64() > uint64(limits.Memory) ||
				os.Getppid() == 1 {
				os.Exit(exitMemory)
			}
		}
	}()
}

func bind(*exec.Cmd) {}

// Installed returns 0: how much memory there is is not known.
func Installed() int64 { return 0 }

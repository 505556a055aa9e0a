package rlimit

import (
	"fmt"
	"math"
	"os"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/dustin/go-humanize"
)

// memoryEnvVar is the environment variable that overrides the default memory limit, which is derived from the machine's memory.
const memoryEnvVar = "KSIM_MEMORY"

// minMemory is the lowest value of KSIM_MEMORY, in bytes. A heuristic: the smallest cluster needs about this much.
const minMemory = 64 << 20

// UsableMemory returns how many bytes this process may use, or 0 if that is unknown or the user has turned limits off. That is
// nine tenths of the physical memory or of what a cgroup or ulimit allows, or else the value of KSIM_MEMORY. In a child, it is at
// most the child's limit. A child with a CPU limit gets exactly its own limit: with less memory it would collect more garbage, and a
// hand-in's grade could depend on the machine. An error means that KSIM_MEMORY or KSIM_FENCE is invalid.
func UsableMemory() (int64, error) {
	usable := stricterLimit(machineMemory(memlimit.FromSystem, memlimit.FromCgroup), inheritedLimits.Memory) / 10 * 9
	limits, limited := childLimits()
	if limited && limits.CPUTime > 0 {
		return limits.Memory, nil
	}
	if ShouldRunInProcess() && !limited {
		if value := os.Getenv(limitsEnvVar); value != "off" {
			return 0, fmt.Errorf("%s: %q, want off; to keep the limits, unset it", limitsEnvVar, value)
		}
		usable = 0
	}
	if text := os.Getenv(memoryEnvVar); text != "" {
		bytes, err := humanize.ParseBytes(text)
		// ParseBytes drops commas, so it would read 1,5GiB as 15 GiB.
		if err != nil || strings.Contains(text, ",") || bytes < minMemory || bytes > math.MaxInt64 {
			return 0, fmt.Errorf("%s: %q, want a size of at least %dMiB, such as 4GiB", memoryEnvVar, text, minMemory>>20)
		}
		usable = int64(bytes)
	}
	if limited {
		usable = stricterLimit(usable, limits.Memory)
	}
	return usable, nil
}

// stricterLimit returns the lower of two limits, where 0 means unlimited.
func stricterLimit[T ~int64](a, b T) T {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// machineMemory returns the lowest memory size in bytes that the sources report, or 0 if none does. It ignores sources that fail, such as
// cgroups on macOS.
func machineMemory(sources ...func() (uint64, error)) int64 {
	var lowest uint64
	for _, source := range sources {
		size, err := source()
		if err == nil && size <= math.MaxInt64 && (lowest == 0 || size < lowest) {
			lowest = size
		}
	}
	return int64(lowest)
}

package containerd

import (
	"cmp"
	"path"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api/quantity"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models the memory and disk space that a container takes from its machine, and its memory limit (cgroup v2 memory.max
// with memory.oom.group, so the whole container is killed). Leaves out: usage that changes with load, and images and logs.

const (
	// timeToOOM is how long a program takes to reach its memory limit, and how long stress takes to allocate its memory. An estimate;
	// not measured.
	timeToOOM = 300 * time.Millisecond
	// gradualGrowthTime is how long other programs take to exhaust a machine's memory. A heuristic: it is longer than the
	// period of the eviction manager, so that the kubelet acts before the kernel does, as it does with a leak.
	gradualGrowthTime = 15 * time.Second
	// minMemory is the memory usage of the smallest program, a shell. An estimate; not measured.
	minMemory = mebibyte / 2
	// minMemoryToStart is the lowest memory limit that Docker accepts, because the runtime needs that much to set up a container.
	minMemoryToStart = 6 * mebibyte
	// idleDiskUsage is the size of the writable layer of a container that writes nothing. An estimate; not measured.
	idleDiskUsage = 24 << 10
)

// StressLoad is what the program stress or stress-ng is asked to do.
type StressLoad struct {
	Cores   int64
	Memory  int64         // in bytes
	Timeout time.Duration // 0 means forever
}

// IsStressProgram reports whether a program or image is a variant of stress.
func IsStressProgram(name string) bool { return strings.HasPrefix(path.Base(name), "stress") }

// ParseStress reads the arguments of stress, stress-ng or vish/stress on a machine with the given bytes of memory.
func ParseStress(words []string, machineMemory int64) (load StressLoad) {
	var hogs int64
	each, hangs := int64(256*mebibyte), false
	inTotal := len(words) > 0 && path.Base(words[0]) == "stress-ng" // stress-ng divides --vm-bytes among its workers
	for i, word := range words {
		if !strings.HasPrefix(word, "-") {
			continue
		}
		flag, value, joined := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if !joined && i+1 < len(words) {
			value = words[i+1]
		}
		number, _ := strconv.ParseUint(strings.TrimSuffix(value, "%"), 10, 10) // 0 if the value is not a number
		switch flag {
		case "c", "cpu", "cpus":
			load.Cores = int64(number)
		case "m", "vm":
			hogs = int64(number)
		case "vm-bytes":
			each = parseStressSize(value)
			if strings.HasSuffix(value, "%") {
				each = machineMemory / 100 * int64(number)
			}
		case "vm-hang":
			hangs = true
		case "mem-total":
			load.Memory = parseStressSize(value)
		case "t", "timeout":
			if strings.Trim(value, "0123456789") == "" {
				value += "s"
			}
			load.Timeout, _ = time.ParseDuration(value) // an invalid duration means no timeout
		}
	}
	if !hangs {
		load.Cores += hogs
	}
	if inTotal {
		hogs = min(hogs, 1)
	}
	load.Memory += hogs * each
	return load
}

// parseStressSize parses a size argument of stress, such as 150M. Units are powers of 1024.
func parseStressSize(text string) int64 {
	text = strings.TrimRight(strings.ToUpper(text), "IB")
	if strings.ContainsAny(text, "KMGT") {
		text += "i"
	}
	amount, _ := quantity.Parse(text) // 0 if the text is not a quantity
	return max(min(amount.Value(), 1<<50), 0)
}

// Wait blocks for as long as the load lasts.
func (l StressLoad) Wait(p *sim.Proc) {
	timeout := sim.NoTimeout
	if l.Timeout > 0 {
		timeout = l.Timeout
	}
	_, _ = sim.NewFuture[bool]().Await(p, timeout) // the future is never resolved, so this only sleeps
}

// runStress runs stress as a command of a script or of kubectl exec.
func (c *Container) runStress(call *program.Call) int {
	load := ParseStress(call.Args, c.runtime.machine.MemoryCapacity())
	c.stressMemory += load.Memory
	c.claimMemory()
	defer func() {
		c.stressMemory -= load.Memory
		c.claimMemory()
	}()
	load.Wait(call.Proc)
	return 0
}

// claimMemory takes the memory that the container needs now from its machine. If that is more than the container's
// limit, it is killed soon after.
func (c *Container) claimMemory() {
	if c.State != ContainerRunning {
		return
	}
	m, needed := c.runtime.machine, c.resourceUsage().Memory
	c.claimedMemoryBytes = needed
	c.oomTimer.Stop()
	if limit := c.Limits.Memory().Value(); limit > 0 && needed > limit {
		c.claimedMemoryBytes = limit
		// The default usage of most images is a guess, so exceeding the limit by that alone does not cause an OOM kill.
		if c.process != nil || c.configuredUsage().Memory > limit || limit < minMemory {
			c.oomTimer = c.scope.After(timeToOOM, "ContainerDied", func() { m.KillAtMemoryLimit(c, limit) })
		} else if limit < minMemoryToStart {
			m.ReportUnmodeled("a server runs within a memory limit of less than 6Mi", "a real one is almost always OOM-killed as it starts")
		}
	}
	growth := gradualGrowthTime
	if c.stressMemory > 0 || c.runsStress() {
		growth = timeToOOM
	}
	m.ClaimPodMemory(c, c.claimedMemoryBytes, growth)
}

// MemoryUsage returns the container's working set in bytes.
func (c *Container) MemoryUsage() int64 {
	if c.State != ContainerRunning {
		return 0
	}
	return min(c.claimedMemoryBytes, c.runtime.machine.ResidentLimit())
}

// DiskUsage returns the size of the container's writable layer in bytes.
func (c *Container) DiskUsage() int64 {
	return idleDiskUsage + c.runtime.machine.Disk().LargeFileBytes(containerRootDir+c.ID)
}

// RemoveWritableLayer deletes the files that an exited container has written outside of its volumes.
func (c *Container) RemoveWritableLayer() { c.runtime.machine.Disk().Remove(containerRootDir + c.ID) }

// DescribeForOOMKiller implements hardware.MemoryUser. The cgroup is named as by the systemd cgroup driver.
func (c *Container) DescribeForOOMKiller() hardware.OOMVictim {
	cgroup, slice := "/kubepods.slice/", "kubepods-"
	if c.QOSClass != corev1.PodQOSGuaranteed {
		slice += strings.ToLower(string(c.QOSClass))
		cgroup += slice + ".slice/"
		slice += "-"
	}
	cgroup += slice + "pod" + strings.ReplaceAll(string(c.PodUID), "-", "_") + ".slice/cri-containerd-" + c.ID + ".scope"
	victim := hardware.OOMVictim{Command: c.ProgramName(), OOMScoreAdj: c.OOMScoreAdj, Cgroup: cgroup}
	switch p := cmp.Or(c.process, c.shellProcess); {
	case c.stressMemory > 0:
		victim.Command = "stress"
	case p != nil:
		victim.PID = p.PID
	case c.usesEntrypoint():
		victim.Command = imageName(c.Image)
	}
	return victim
}

// KillForLackOfMemory implements hardware.MemoryUser.
func (c *Container) KillForLackOfMemory() {
	c.runtime.recordExit(c, program.ExitKilled, "OOMKilled")
	if p := cmp.Or(c.process, c.shellProcess); p != nil {
		p.Signal(hardware.SIGKILL)
	}
}

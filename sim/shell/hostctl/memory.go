package hostctl

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/node/systemd"
)

// Models mkswap, swapon and swapoff (util-linux 2.39) for swap files, and the memory that stress and stress-ng use on a
// machine. Leaves out: swap partitions, labels and priorities, and load on the processors.

// exitSwapFailed is the exit status of a failed swapon.
const exitSwapFailed = 255

func mkswap(c *programCall) int {
	f := pflag.NewFlagSet("mkswap", pflag.ContinueOnError)
	f.BoolP("force", "f", false, "")
	if !parseFlags(c, f) {
		return 1
	}
	if f.NArg() != 1 {
		return c.Failf(1, "mkswap: error: Nowhere to set up swap on?\nTry 'mkswap --help' for more information.")
	}
	m, name := c.Env.Machine, f.Arg(0)
	file := c.Env.PathOnMachine(name)
	content, err := m.Disk().Read(file)
	switch {
	case err != nil:
		return c.Failf(1, "mkswap: cannot open %s: No such file or directory", name)
	case strings.HasPrefix(file, "/dev/"):
		return c.Refusef(1, "mkswap: swap partitions are not modelled by ksim; use a file")
	case m.IsSwapOn(file):
		return c.Failf(1, "mkswap: error: %s is mounted; will not make swapspace", name)
	case content.Size() < 10*hardware.BlockSize:
		return c.Failf(1, "mkswap: error: swap area needs to be at least 40 KiB")
	}
	if m.Disk().WriteSync(file, hardware.FormatSwap(content)) != nil {
		return c.Failf(1, "mkswap: %s: unable to write signature page: No space left on device", name)
	}
	usable := content.Size()/hardware.BlockSize*hardware.BlockSize - hardware.BlockSize
	size := formatShortSize(usable)
	c.Printf("Setting up swapspace version 1, size = %s %siB (%d bytes)\nno label, UUID=%s\n", size[:len(size)-1], size[len(size)-1:],
		usable, m.BootID())
	return 0
}

// formatShortSize formats a positive size as util-linux does, for example 8M or 1.5G.
func formatShortSize(bytes int64) string { return strings.Replace(humanSize(bytes>>10), ".0", "", 1) }

func swapon(c *programCall) int {
	f := pflag.NewFlagSet("swapon", pflag.ContinueOnError)
	all, summary := f.BoolP("all", "a", false, ""), f.BoolP("summary", "s", false, "")
	noHeadings := f.Bool("noheadings", false, "")
	f.Bool("show", false, "")
	f.BoolP("verbose", "v", false, "")
	if !parseFlags(c, f) {
		return 1
	}
	m, names := c.Env.Machine, f.Args()
	switch {
	case *all:
		names = append(names, systemd.FstabSwapFiles(m)...)
	case len(names) > 0 || len(m.Swaps()) == 0:
	case *summary:
		c.Printf("%s", m.ProcSwaps())
	default:
		rows := [][]string{{"NAME", "TYPE", "SIZE", "USED", "PRIO"}}
		if *noHeadings {
			rows = nil
		}
		for i, area := range m.Swaps() {
			rows = append(rows, []string{area.Path, "file", formatShortSize(area.Bytes), "0B", itoa(-2 - i)})
		}
		printColumns(c, rows)
	}
	status := 0
	for _, name := range names {
		switch err := m.SwapOn(c.Env.PathOnMachine(name)); {
		case err == nil, *all && errors.Is(err, hardware.ErrSwapBusy):
		case errors.Is(err, hardware.ErrNotExist):
			status = c.Failf(exitSwapFailed, "swapon: cannot open %s: No such file or directory", name)
		default:
			status = c.Failf(exitSwapFailed, "swapon: %s: %v", name, err)
		}
	}
	return status
}

// Exit statuses of swapoff(8).
const (
	exitSwapoffFailed = 4
	exitSwapoffUsage  = 16
)

func swapoff(c *programCall) int {
	f := pflag.NewFlagSet("swapoff", pflag.ContinueOnError)
	all := f.BoolP("all", "a", false, "")
	f.BoolP("verbose", "v", false, "")
	if !parseFlags(c, f) {
		return exitSwapoffUsage
	}
	if !*all && f.NArg() == 0 {
		return c.Failf(exitSwapoffUsage, "swapoff: bad usage\nTry 'swapoff --help' for more information.")
	}
	m, status := c.Env.Machine, 0
	for _, name := range f.Args() {
		file := c.Env.PathOnMachine(name)
		if !m.IsSwapOn(file) {
			status = c.Failf(exitSwapoffFailed, "swapoff: %s: swapoff failed: Invalid argument", name)
		}
		m.SwapOff(file)
	}
	if *all {
		for _, area := range m.Swaps() {
			m.SwapOff(area.Path)
		}
	}
	return status
}

// memoryHog is a process outside of any container that uses much memory.
type memoryHog struct {
	process     *hardware.Process
	oomScoreAdj int
}

// DescribeForOOMKiller implements hardware.MemoryUser.
func (h memoryHog) DescribeForOOMKiller() hardware.OOMVictim {
	return hardware.OOMVictim{Command: h.process.Name, PID: h.process.PID, OOMScoreAdj: h.oomScoreAdj,
		Cgroup: "/user.slice/user-0.slice/session-1.scope"}
}

// KillForLackOfMemory implements hardware.MemoryUser.
func (h memoryHog) KillForLackOfMemory() { h.process.Signal(hardware.SIGKILL) }

// stressAllocationTime is how long stress takes to touch its memory. An estimate; not measured.
const stressAllocationTime = time.Second

func stress(c *programCall) int {
	m, name := c.Env.Machine, c.Args[0]
	load := containerd.ParseStress(c.Args, m.MemoryCapacity())
	if load.Memory == 0 {
		m.ReportUnmodeled(name+" uses only memory, with --vm", "on a real machine, other load slows every program down")
	}
	return c.RunAsProcess(name, func(p *hardware.Process, proc *sim.Proc) int {
		hog := memoryHog{process: p}
		if name == "stress-ng" { // stress-ng makes its workers the OOM killer's first choice
			hog.oomScoreAdj = 1000
		}
		m.ClaimMemory(hog, load.Memory, stressAllocationTime)
		p.Scope().OnKill(func() { m.ClaimMemory(hog, 0, 0) })
		load.Wait(proc)
		c.Printf("%s: info: [%d] successful run completed in %ds\n", name, p.PID, load.Timeout/time.Second)
		return 0
	})
}

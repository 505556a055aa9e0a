package hostctl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// Models df, nproc, free, dmesg, hostnamectl and crontab -l (Ubuntu 24.04). A machine has the capacity that its Node
// reports. Leaves out: the page cache, inodes, cron, and kernel messages other than the boot banner, swap and OOM kills.

// MachineInfoPrograms returns the commands that report information about a machine, in the order in which help lists them.
func MachineInfoPrograms() []*program.Program {
	return []*program.Program{
		{Name: "ping", Usage: "ping [-c N] [-W SECONDS] [-w SECONDS] [-i SECONDS] [-q] HOST",
			Help: "test whether a machine or a pod answers", Run: ping},
		{Name: "df", Usage: "df [-h] [FILE...]", Help: "show how full the disk is", Run: df},
		{Name: "free", Usage: "free [-h] [-m] [-g]", Help: "show how much memory is used", Run: runFreeCommand},
		{Name: "nproc", Usage: "nproc", Help: "the number of processors", Run: nproc},
		{Name: "mkswap", Usage: "mkswap FILE", Help: "prepare a file for use as swap", Run: mkswap},
		{Name: "swapon", Usage: "swapon [--show] [-a] [FILE...]", Help: "switch swap on, or list it; -a reads /etc/fstab", Run: swapon},
		{Name: "swapoff", Usage: "swapoff [-a] [FILE...]", Help: "switch swap off until the next boot", Run: swapoff},
		{Name: "stress", Usage: "stress --vm N --vm-bytes SIZE [--timeout TIME]", Help: "use memory", Run: stress},
		{Name: "stress-ng", Usage: "stress-ng --vm N --vm-bytes SIZE|PERCENT [--timeout TIME]", Help: "use memory", Run: stress},
		{Name: "dmesg", Usage: "dmesg [-T]", Help: "the kernel's log: the boot, and kills for lack of memory",
			Run: dmesg},
		{Name: "hostnamectl", Usage: "hostnamectl", Help: "the machine's name and operating system", Run: hostnamectl},
		{Name: "crontab", Usage: "crontab -l", Help: "list the jobs of cron; there are none here", Run: crontab},
		{Name: "iptables-save", Usage: "iptables-save [-t nat|filter]", Help: "show the rules of iptables and kube-proxy",
			Run: iptablesSave},
	}
}

// parseFlags parses the command's flags. On failure it prints an error and returns false.
func parseFlags(c *programCall, f *pflag.FlagSet) bool {
	err := f.Parse(c.Args[1:])
	if err != nil {
		c.Refusef(1, "%s: %v (or not modelled by ksim)", c.Args[0], err)
	}
	return err == nil
}

// humanSize formats a size in KiB like df -h and free -h, for example 1.5G or 100G.
func humanSize(kib int64) string {
	units, tenths := "KMGT", kib*10
	for len(units) > 1 && tenths >= 10240 {
		tenths, units = (tenths+1023)/1024, units[1:]
	}
	switch {
	case kib == 0:
		return "0"
	case tenths < 100:
		return fmt.Sprintf("%d.%d%c", tenths/10, tenths%10, units[0])
	}
	return fmt.Sprintf("%d%c", (tenths+9)/10, units[0])
}

func df(c *programCall) int {
	f := pflag.NewFlagSet("df", pflag.ContinueOnError)
	human := f.BoolP("human-readable", "h", false, "")
	f.BoolP("kibibytes", "k", false, "")
	f.BoolP("portability", "P", false, "")
	f.BoolP("local", "l", false, "")
	if !parseFlags(c, f) {
		return 1
	}
	disk := c.Env.Machine.Disk()
	disk.MeasureSpace()
	size := max(disk.Capacity()>>10, 1)
	used := size - disk.AvailableBytes()>>10
	layout := "%-14s %10s %9s %9s %4s %s\n"
	title := []any{"1K-blocks", "Used", "Available"}
	number := func(n int64) string {
		return strconv.FormatInt(n, 10)
	}
	if *human {
		layout = "%-14s %5s %5s %5s %4s %s\n"
		title = []any{"Size", "Used", "Avail"}
		number = humanSize
	}
	names, status := f.Args(), 0
	if len(names) == 0 {
		names = []string{"/"}
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		missing := !disk.Exists(c.Env.PathOnMachine(name)) && !c.Env.IsDir(c.Env.PathOnMachine(name))
		if missing {
			status = c.Failf(1, "df: %s: No such file or directory", name)
		}
		return missing
	})
	for i := range names {
		if i == 0 {
			c.Printf(layout, "Filesystem", title[0], title[1], title[2], "Use%", "Mounted on")
		}
		c.Printf(layout, "/dev/sda1", number(size), number(used), number(size-used),
			fmt.Sprintf("%d%%", (used*100+size-1)/size), "/")
	}
	return status
}

func runFreeCommand(c *programCall) int {
	f := pflag.NewFlagSet("free", pflag.ContinueOnError)
	human := f.BoolP("human", "h", false, "")
	mebi := f.BoolP("mebi", "m", false, "")
	gibi := f.BoolP("gibi", "g", false, "")
	f.BoolP("kibi", "k", false, "")
	if !parseFlags(c, f) {
		return 1
	}
	total, used := c.Env.Machine.MemoryCapacity()>>10, c.Env.Machine.MemoryUsed()>>10
	number := func(kib int64) string {
		switch {
		case *human && kib == 0:
			return "0B"
		case *human:
			return humanSize(kib) + "i"
		case *gibi:
			kib >>= 20
		case *mebi:
			kib >>= 10
		}
		return strconv.FormatInt(kib, 10)
	}
	c.Printf("%20s%12s%12s%12s%12s%12s\n", "total", "used", "free", "shared", "buff/cache", "available")
	c.Printf("Mem:    %12s%12s%12s%12s%12[4]s%12[3]s\nSwap:   %12[5]s%12[4]s%12[5]s\n", number(total), number(used),
		number(total-used), number(0), number(c.Env.Machine.SwapBytes()>>10))
	return 0
}

func nproc(c *programCall) int {
	if len(c.Args) > 1 && c.Args[1] != "--all" {
		return c.Refusef(1, "nproc: %s is not modelled by ksim", c.Args[1])
	}
	capacity := admin.ClusterOf(c.Env).Capacity(c.Env.Machine.Name)
	c.Printf("%d\n", capacity.Cpu().Value())
	return 0
}

func dmesg(c *programCall) int {
	f := pflag.NewFlagSet("dmesg", pflag.ContinueOnError)
	clock := f.BoolP("ctime", "T", false, "")
	if !parseFlags(c, f) {
		return 1
	}
	m := c.Env.Machine
	addLine := func(at sim.Time, text string) {
		up := at.Sub(m.BootTime())
		stamp := fmt.Sprintf("%5d.%06d", up/time.Second, up%time.Second/time.Microsecond)
		if *clock {
			stamp = m.Clock().Now().Add(at.Sub(c.Proc.Now())).UTC().Format(time.ANSIC)
		}
		c.Printf("[%s] %s\n", stamp, text)
	}
	addLine(m.BootTime(), "Linux version "+hardware.KernelVersion)
	for _, l := range m.Logs(hardware.KernelLogName) {
		if l.SimTime >= m.BootTime() {
			addLine(l.SimTime, l.Line.String())
		}
	}
	return c.Failf(0, "ksim: the kernel's other messages are not modelled; see journalctl")
}

func hostnamectl(c *programCall) int {
	m := c.Env.Machine
	switch words := program.JoinArgs(c.Args[1:]); words {
	case "hostname", "--static":
		c.Printf("%s\n", m.Name)
		return 0
	case "", "status":
	default:
		return c.Refusef(1, "hostnamectl %s is not modelled by ksim: machines keep their names", words)
	}
	id, _ := m.Disk().ReadFile("/etc/machine-id") // a missing file results in an empty field
	release, _ := m.Disk().ReadFile("/etc/os-release")
	_, system, _ := strings.Cut(string(release), "PRETTY_NAME=")
	system, _, _ = strings.Cut(system, "\n")
	for _, line := range [][2]string{{"Static hostname", m.Name}, {"Machine ID", strings.TrimSpace(string(id))},
		{"Boot ID", strings.ReplaceAll(m.BootID(), "-", "")}, {"Operating System", strings.Trim(system, `"`)},
		{"Kernel", "Linux " + hardware.KernelVersion}, {"Architecture", "x86-64"}} {
		c.Printf("%16s: %s\n", line[0], line[1])
	}
	return 0
}

func crontab(c *programCall) int {
	if words := program.JoinArgs(c.Args[1:]); words == "-l" || words == "-r" {
		return c.Failf(1, "no crontab for root")
	}
	return c.Refusef(1, "crontab: cron is not modelled by ksim; use a CronJob, or a loop with sleep in the background")
}

package hostctl

import (
	"fmt"
	"strings"
	"time"

	"ksim/sim/hardware"
	"ksim/sim/node/systemd"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// Models uptime and ps (procps 4): information about a machine. Leaves out: load, resource usage and owners of
// processes, and containers that have no simulated process.

func processAndNetworkPrograms() []*program.Program {
	return []*program.Program{
		{Name: "uptime", Usage: "uptime [-s] [-p]", Help: "how long this machine has been running", Run: uptime},
		{Name: "ps", Usage: "ps aux | ps -ef", Help: "the processes of this machine", Run: ps},
		{Name: "ss", Usage: "ss [-t] [-l|-a] [-n] [-p] [state STATE] [sport|dport = :PORT] [src|dst ADDRESS]",
			Help: "list TCP connections, or the ports on which programs listen", Run: runSSCommand},
		{Name: "iptables", Usage: "iptables -A|-I|-D CHAIN RULE | -P CHAIN POLICY | -F | -S | -L [-n] [--line-numbers]",
			Help: "drop, reject or accept packets in INPUT and OUTPUT, until this machine reboots", Run: runIPTables},
		{Name: "nc", Usage: "nc -z [-v] [-w SECONDS] HOST PORT...", Help: "test whether a port accepts connections", Run: runNetcat},
		{Name: "ip", Usage: "ip [-br] address [add|del ADDRESS dev eth0] | link [set eth0 up|down] | route",
			Help: "show this machine's addresses, or change them until it reboots", Run: runIPCommand},
		{Name: "containerd", Usage: "containerd config default | --version", Help: "print the default configuration of containerd",
			Run: runContainerdCommand, NeedsFile: true},
		{Name: "kubelet", Usage: "kubelet --version", Help: "print the release of the installed kubelet",
			Run: runKubeletCommand, NeedsFile: true},
		{Name: "haproxy", Usage: "haproxy -c -f FILE", Help: "check a configuration of HAProxy", Run: runHAProxyCommand, NeedsFile: true},
		{Name: "nginx", Usage: "nginx -t [-c FILE]", Help: "check a configuration of nginx", Run: runNginxCommand, NeedsFile: true},
		{Name: "netplan", Usage: "netplan apply|generate", Help: "set the addresses that /etc/netplan names, as a boot does",
			Run: runNetplan},
	}
}

func uptime(c *programCall) int {
	m := c.Env.Machine
	up := c.Proc.Now().Sub(m.BootTime())
	now := m.Clock().Now().UTC()
	hours, minutes := int(up.Hours()), int(up.Minutes())%60
	length := fmt.Sprintf("%2d:%02d", hours%24, minutes)
	if hours%24 == 0 {
		length = fmt.Sprintf("%d min", minutes)
	}
	if days := hours / 24; days > 0 {
		length = pluralize(days, "day") + ", " + length
	}
	switch args := program.JoinArgs(c.Args[1:]); args {
	case "":
		c.Printf(" %s up %s,  1 user,  load average: 0.00, 0.00, 0.00\n", now.Format(time.TimeOnly), length)
	case "-s":
		c.Printf("%s\n", now.Add(-up).Format(time.DateTime))
	case "-p":
		var parts []string
		for _, part := range []string{pluralize(hours/24, "day"), pluralize(hours%24, "hour"), pluralize(minutes, "minute")} {
			if !strings.HasPrefix(part, "0") {
				parts = append(parts, part)
			}
		}
		if parts == nil {
			parts = []string{"0 minutes"}
		}
		c.Printf("up %s\n", strings.Join(parts, ", "))
	default:
		return c.Refusef(1, "uptime: %s is not modelled by ksim", args)
	}
	return 0
}

func pluralize(n int, what string) string {
	if n != 1 {
		what += "s"
	}
	return fmt.Sprintf("%d %s", n, what)
}

// argvOf returns the command line and start time of a process, taken from its systemd unit or container.
func argvOf(c *programCall, p *hardware.Process) (argv []string, since time.Time) {
	if init := admin.ClusterOf(c.Env).Systemd(c.Env.Machine.Name); init != nil {
		for _, unit := range init.Services() {
			if status, err := init.Status(unit); err == nil && status.Process == p && status.State == systemd.StateActive {
				return status.Argv, c.Env.Machine.Datacenter().Kernel().WallClockTime(status.Since)
			}
		}
	}
	if runtime := admin.ClusterOf(c.Env).Containerd(c.Env.Machine.Name); runtime != nil {
		for _, run := range runtime.AllContainers() {
			if run.Process() == p {
				return run.CommandLine(), run.StartedAt
			}
		}
	}
	if len(p.Args) > 0 {
		return p.Args, c.Env.Machine.Clock().Now()
	}
	return []string{p.Name}, c.Env.Machine.Clock().Now()
}

func ps(c *programCall) int {
	layout := "%-8s %7d  0.0  0.0      0     0 ?        Ss   %s   0:00 %s\n"
	switch strings.TrimLeft(program.JoinArgs(c.Args[1:]), "-") {
	case "aux", "auxw", "auxww":
		c.Printf("USER         PID %%CPU %%MEM    VSZ   RSS TTY      STAT START   TIME COMMAND\n")
	case "ef", "eaf":
		layout = "%-8s %7d       1  0 %s ?        00:00:00 %s\n"
		c.Printf("UID          PID    PPID  C STIME TTY          TIME CMD\n")
	default:
		return c.Refusef(1, "ps %s is not modelled by ksim; there are ps aux and ps -ef", program.JoinArgs(c.Args[1:]))
	}
	for _, p := range c.Env.Machine.Processes() {
		argv, since := argvOf(c, p)
		c.Printf(layout, "root", p.PID, since.UTC().Format("15:04"), strings.Join(argv, " "))
	}
	return 0
}

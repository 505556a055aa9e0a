package hostctl

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
)

// Models shutdown (systemd 255): powering off or rebooting, now or at a later time. Leaves out: the messages to other users,
// and refusing logins during the last five minutes.

// scheduledShutdownFile is where systemd-logind records a pending shutdown.
const scheduledShutdownFile = "/run/systemd/shutdown/scheduled"

// IsShutdownScheduled reports whether a machine is going to power off or reboot because of an earlier shutdown command.
func IsShutdownScheduled(m *hardware.Machine) bool {
	return m.Up() && m.Disk().Exists(scheduledShutdownFile)
}

// CancelShutdown cancels a machine's scheduled shutdown, if there is one.
func CancelShutdown(m *hardware.Machine) { m.Disk().Remove(scheduledShutdownFile) }

func shutdown(c *programCall) int {
	flags := pflag.NewFlagSet("shutdown", pflag.ContinueOnError)
	mode, action := "poweroff", "Shutdown"
	restart := flags.BoolP("reboot", "r", false, "")
	cancel := flags.BoolP("cancel", "c", false, "")
	flags.BoolP("poweroff", "P", false, "") // ignored: powering off is the default
	flags.BoolP("halt", "H", false, "")     // a halted machine looks like one that is off
	flags.BoolP("halt-or-poweroff", "h", false, "")
	flags.Bool("no-wall", false, "")
	if !c.ParseFlags(flags, c.Args[1:]) {
		return 1
	}
	m := c.Env.Machine
	if *cancel {
		CancelShutdown(m)
		return 0
	}
	if m.Name == spec.AdminMachineName {
		return refuseToStopAdminMachine(c)
	}
	when := "+1"
	if flags.NArg() > 0 {
		when = flags.Arg(0)
	}
	now := m.Clock().Now().UTC()
	delay, ok := parseShutdownTime(when, now)
	switch {
	case !ok:
		return c.Failf(1, "Failed to parse time specification: %s", when)
	case delay == 0 && *restart:
		return reboot(c)
	case delay == 0:
		return poweroff(c)
	case *restart:
		mode, action = "reboot", "Reboot"
	}
	schedule := fmt.Sprintf("USEC=%d\nMODE=%s\n", now.Add(delay).UnixMicro(), mode)
	if err := m.Disk().WriteFile(scheduledShutdownFile, []byte(schedule)); err != nil {
		return c.Failf(1, "Failed to schedule shutdown: %v", err)
	}
	faults := admin.ClusterOf(c.Env).Faults()
	m.Scope().After(delay, "shutdown", func() {
		if current, _ := m.Disk().ReadFile(scheduledShutdownFile); string(current) != schedule {
			return // the shutdown was canceled or rescheduled
		}
		m.Disk().Remove(scheduledShutdownFile)
		if *restart && !m.Stopping() {
			_ = faults.Reboot(m.Name, rebootDowntime) // cannot fail, because the machine is running
			return
		}
		m.Shutdown(func() {})
	})
	return c.Failf(0, "%s scheduled for %s, use 'shutdown -c' to cancel.", action, formatTimestamp(now.Add(delay)))
}

// refuseToStopAdminMachine fails a command that would power off or reboot the machine from which the cluster is operated and observed.
func refuseToStopAdminMachine(c *programCall) int {
	return c.Failf(1, "%s: %s is the administrator's workstation, which stays on; run the command on another machine with ssh",
		c.Args[0], spec.AdminMachineName)
}

// parseShutdownTime returns the delay that now, +MINUTES or HH:MM stands for.
func parseShutdownTime(text string, now time.Time) (delay time.Duration, ok bool) {
	if text == "now" {
		return 0, true
	}
	if at, err := time.Parse("15:04", text); err == nil {
		const day = 24 * time.Hour
		sinceMidnight := time.Duration(at.Hour())*time.Hour + time.Duration(at.Minute())*time.Minute
		return (now.Truncate(day).Add(sinceMidnight).Sub(now) + day) % day, true
	}
	minutes, err := strconv.ParseUint(strings.TrimPrefix(text, "+"), 10, 24)
	return time.Duration(minutes) * time.Minute, err == nil
}

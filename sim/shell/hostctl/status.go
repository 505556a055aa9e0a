package hostctl

import (
	"cmp"
	"path"
	"strings"
	"time"

	"ksim/sim/node/systemd"
)

// journalLinesInStatus is the number of journal lines that systemctl status shows.
const journalLinesInStatus = 10

func (c *systemdCommand) status() int {
	status, err := c.systemd.Status(c.unit)
	if err != nil {
		return c.Failf(exitNoSuchUnit, "Unit %s.service could not be found.", c.unit)
	}
	c.warnIfNeedsReload()
	active, sub := systemdStateNames(status)
	mark := map[systemd.State]string{systemd.StateActive: "●", systemd.StateFailed: "×", systemd.StateActivating: "●"}[status.State]
	if mark == "" {
		mark = "○"
	}
	result := ""
	isStarting := status.State == systemd.StateActivating && (status.Process != nil || status.IsInStartPost)
	if status.Exit.Code != 0 && !isStarting && status.State != systemd.StateActive && status.State != systemd.StateInactive {
		result = " (Result: " + systemd.ExitResultName(status.Exit.Code) + ")"
	}
	c.Printf("%s %s.service - %s\n", mark, c.unit, cmp.Or(status.Description, c.unit+".service"))
	if status.LoadErr != nil {
		c.Printf("     Loaded: %s (Reason: %v)\n", loadState(status), status.LoadErr)
	} else {
		c.Printf("     Loaded: loaded (%s; %s; preset: enabled)\n", status.Path, status.UnitFileState)
	}
	for i, file := range c.systemd.DropIns(c.unit) {
		if i == 0 {
			c.Printf("    Drop-In: %s\n", path.Dir(file))
		}
		c.Printf("             └─%s\n", path.Base(file))
	}
	c.Printf("     Active: %s (%s)%s", active, sub, result)
	if status.Since > 0 {
		since := c.Env.Machine.Datacenter().Kernel().WallClockTime(status.Since)
		c.Printf(" since %s; %s", formatTimestamp(since), formatAgo(c.Env.Machine.Clock().Now().Sub(since)))
	}
	c.Printf("\n")
	if status.PID > 0 {
		name, _, _ := strings.Cut(status.Argv[0][strings.LastIndex(status.Argv[0], "/")+1:], " ")
		if status.Process != nil {
			c.Printf("   Main PID: %d (%s)\n", status.PID, name)
			c.Printf("     CGroup: /system.slice/%s.service\n             └─%d %s\n", c.unit, status.PID,
				strings.Join(status.Argv, " "))
		} else {
			c.Printf("    Process: %d ExecStart=%s (%s)\n", status.PID, strings.Join(status.Argv, " "),
				systemd.ExitText(status.Exit.Code))
			c.Printf("   Main PID: %d (%s)\n", status.PID, systemd.ExitText(status.Exit.Code))
		}
	}
	if lines := c.journalEntries([]string{c.unit}); len(lines) > 0 {
		c.Printf("\n")
		for _, line := range lines[max(len(lines)-journalLinesInStatus, 0):] {
			c.Printf("%s\n", line.formatShort(c.Env.Machine.Name))
		}
	}
	if status.State != systemd.StateActive {
		return exitInactive
	}
	return 0
}

// formatAgo formats an elapsed time as systemd does, for example "5min 3s ago".
func formatAgo(d time.Duration) string {
	parts := []string{}
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "day"}, {time.Hour, "h"}, {time.Minute, "min"}, {time.Second, "s"}} {
		n := d / unit.length
		d -= n * unit.length
		if n > 0 && len(parts) < 2 {
			parts = append(parts, itoa(int(n))+unit.name)
		}
	}
	if len(parts) == 0 {
		return "now"
	}
	return strings.Join(parts, " ") + " ago"
}

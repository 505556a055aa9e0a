// Package logs builds the logs of a cluster's programs, as journalctl, crictl and kubectl show them.
//
// For etcd, HAProxy, keepalived and kube-vip, a log consists only of the lines that the program wrote. For other programs,
// more lines are derived from the trace. Log lines about heartbeats and Kubernetes Events are left out.
//
// Logs are built on demand. Start reading at ForComponent.
package logs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Line is one line of a process's log.
type Line struct {
	At time.Time // the timestamp on the machine's clock
	// SimTime orders the lines of ForComponent, whose timestamps go backward if the clock does.
	SimTime sim.Time
	PID     int // the writing process; 0 means whichever instance was running at the time
	Text    string
	// Partial is set if the line has no newline yet, so the next Line continues it.
	Partial bool
}

// ForComponent returns a component's log on a machine within [from, to]. It contains the component's own output and,
// except for etcd, HAProxy, keepalived and kube-vip, its trace events, API writes and fatal errors in klog format.
func ForComponent(m *hardware.Machine, component string, from, to sim.Time) []Line {
	var lines []Line
	outputs := m.Logs(component)
	for i := range outputs {
		if o := &outputs[i]; o.SimTime >= from && o.SimTime <= to {
			if text := o.Line.String(); text != "" {
				lines = append(lines, Line{At: o.WallTime, SimTime: o.SimTime, PID: o.PID, Text: text})
			}
		}
	}
	if slices.Contains([]string{"etcd", "haproxy", "keepalived", "kube-vip"}, component) && len(outputs) > 0 {
		return lines
	}
	k := m.Datacenter().Kernel()
	for _, e := range k.Trace().Events() {
		if e.T < from || e.T > to || e.Machine != m.Name || e.Component != component || e.Level == sim.LevelRoutine {
			continue
		}
		kind, name, _ := strings.Cut(e.Object, "/")
		if kind == "lease" || kind == "event" || hardware.IsConfigurationEvent(&e) {
			continue
		}
		message := e.Message
		switch {
		case message == "":
			message = e.Reason + " " + kind
		case message == api.StatusWriteMessage:
			message = e.Reason + " status of " + kind
		case e.Reason == "ContainerStarted": // its message is only the container's name
			message = "Started container " + message
		}
		lines = append(lines, Line{At: m.Clock().At(e.T), SimTime: e.T, Text: fmt.Sprintf("%q %s=%q", message, kind, name)})
	}
	ends := m.ProgramExitErrors(component)
	for i := range ends {
		if o := &ends[i]; o.SimTime >= from && o.SimTime <= to {
			lines = append(lines, Line{At: o.WallTime, SimTime: o.SimTime, PID: o.PID, Text: formatFatalError(o.Line.String())})
		}
	}
	slices.SortStableFunc(lines, func(a, b Line) int { return cmp.Compare(a.SimTime, b.SimTime) })
	return lines
}

// formatFatalError formats the reason why a component exited. Flag errors are printed as they are, and everything else
// as a klog error (component-base/cli/run.go, v1.23 to v1.36). HAProxy, nginx and containerd do not use klog.
func formatFatalError(why string) string {
	if strings.HasPrefix(why, "Error: ") || strings.HasPrefix(why, "[ALERT]") || strings.HasPrefix(why, "nginx: ") ||
		strings.HasPrefix(why, "containerd: ") {
		return why
	}
	return fmt.Sprintf("%q err=%q", "command failed", why)
}

// Package logs has what the programs of a cluster have written to their logs, as journalctl, crictl and kubectl show
// them.
//
// It takes the lines that a program has written itself, which is all for etcd, keepalived and kube-vip, and for the
// others makes more of the trace.
// Leaves out: what components log of heartbeats and of events of the API.
//
// It is driven by calls. Start reading at Of.
package logs

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Line is a line of a process's log.
type Line struct {
	At   time.Time
	PID  int // 0: of the one that ran then
	Text string
	// Partial is set if the line has not ended: the next one continues it.
	Partial bool
}

// Of returns what a component has logged on a machine within [from, to]: what it has written itself and, except for
// those three, the events that it has reported, its writes and why it gave up, in the form of klog.
func Of(m *hardware.Machine, component string, from, to sim.Time) []Line {
	var lines []Line
	outputs := m.Outputs(component)
	for i := range outputs {
		if o := &outputs[i]; o.T >= from && o.T <= to {
			if text := o.Line.String(); text != "" {
				lines = append(lines, Line{o.At, o.PID, text, false})
			}
		}
	}
	if slices.Contains([]string{"etcd", "keepalived", "kube-vip"}, component) && len(outputs) > 0 {
		return lines
	}
	k := m.Datacenter().Kernel()
	for _, e := range k.Trace().Events() {
		if e.T < from || e.T > to || e.Machine != m.Name || e.Component != component || e.Level == sim.Routine {
			continue
		}
		kind, name, _ := strings.Cut(e.Object, "/")
		if kind == "lease" || kind == "event" {
			continue
		}
		message := e.Message
		switch message {
		case "":
			message = e.Reason + " " + kind
		case "Its status.": // of a write
			message = e.Reason + " status of " + kind
		}
		lines = append(lines, Line{k.Wall(e.T), 0, fmt.Sprintf("%q %s=%q", message, kind, name), false})
	}
	ends := m.LastWords(component)
	for i := range ends {
		if o := &ends[i]; o.T >= from && o.T <= to {
			lines = append(lines, Line{k.Wall(o.T), o.PID, lastWords(o.Line.String()), false})
		}
	}
	slices.SortStableFunc(lines, func(a, b Line) int { return a.At.Compare(b.At) })
	return lines
}

// lastWords words why a component ended: what is wrong with its flags stands there plainly, all else as an error of
// klog (component-base/cli/run.go, v1.23 to v1.36). HAProxy and nginx have no klog.
func lastWords(why string) string {
	if strings.HasPrefix(why, "Error: ") || strings.HasPrefix(why, "[ALERT]") || strings.HasPrefix(why, "nginx: ") {
		return why
	}
	return fmt.Sprintf("%q err=%q", "command failed", why)
}

package runner

import (
	"slices"

	"ksim/internal/scenario"
	"ksim/sim"
)

// Notice reports that an input, such as a flag or a field, has no effect in ksim, so a real cluster may behave differently. It is a
// sim.Notice converted for use in a Result.
type Notice struct {
	T          Seconds `json:"t"`       // scenario time; 0 if the notice was raised during setup
	Machine    string  `json:"machine"` // "" if the notice concerns the whole cluster
	What       string  `json:"what"`
	RealEffect string  `json:"realEffect,omitempty"` // what a real cluster might do
	// Line is the last command that a drill's learner typed before the notice was raised. It is "" outside of drills, before the
	// first command, and during grading.
	Line string `json:"line,omitempty"`
}

// String returns the notice as one sentence without a final period, such as "on cp-1, kube-apiserver --audit-log-path
// has no effect; a real API server writes an audit log".
func (n Notice) String() string {
	text := n.What
	if n.Machine != "" {
		text = "on " + n.Machine + ", " + text
	}
	if n.RealEffect != "" {
		text += "; " + n.RealEffect
	}
	if n.Line != "" {
		text += " (last typed: " + scenario.FirstLine(n.Line) + ")"
	}
	return text
}

// Notices returns the run's notices so far, followed by the pending ones, with times that count from start. It never returns nil.
func (r *ScenarioRun) Notices(start sim.Time) []Notice {
	all := []Notice{}
	for _, n := range slices.Concat(r.Kernel.Notices(), r.Kernel.PendingNotices()) {
		all = append(all, NewNotice(n, start))
	}
	return all
}

// NewNotice converts a notice of the simulation, with a time that counts from start.
func NewNotice(n sim.Notice, start sim.Time) Notice {
	return Notice{T: Seconds(max(n.T.Sub(start), 0)), Machine: n.Machine, What: n.What, RealEffect: n.RealEffect}
}

// MergeNotices combines the notices of several runs, keeping only the first for each value of What. It never returns nil.
func MergeNotices(lists ...[]Notice) []Notice {
	all := []Notice{}
	seen := map[string]bool{}
	for _, n := range slices.Concat(lists...) {
		if !seen[n.What] {
			seen[n.What] = true
			all = append(all, n)
		}
	}
	return all
}

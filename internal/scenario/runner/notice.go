package runner

import (
	"slices"

	"ksim/internal/scenario"
	"ksim/sim"
)

// Notice says that an input has no effect in ksim, so that a real cluster may behave differently. It is the form of
// sim.Notice that results carry.
type Notice struct {
	T          Seconds `json:"t"`       // scenario time; 0 for an input that was met while the cluster was set up
	Machine    string  `json:"machine"` // "" if the notice concerns the whole cluster
	What       string  `json:"what"`
	RealEffect string  `json:"realEffect,omitempty"` // what a real cluster might do
	// Line is the line that the learner of a drill had typed last when the input was met; "" outside of drills, and for an input that
	// was met before the first line or during the examination.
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

// Notices returns the run's notices so far, oldest first, with times that count from start. It never returns nil.
func (r *ScenarioRun) Notices(start sim.Time) []Notice {
	all := []Notice{}
	for _, n := range r.Kernel.Notices() {
		all = append(all, NewNotice(n, start))
	}
	return all
}

// NewNotice converts a notice of the simulation, with a time that counts from start.
func NewNotice(n sim.Notice, start sim.Time) Notice {
	return Notice{T: Seconds(max(n.T.Sub(start), 0)), Machine: n.Machine, What: n.What, RealEffect: n.RealEffect}
}

// MergeNotices combines the notices of several runs. Of those about the same input it keeps the first. It never returns
// nil.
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

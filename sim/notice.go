package sim

import "slices"

// Notice says that ksim has met an input whose effect it does not model, so that the rest of the run may differ
// from a real cluster. Notices are not part of the trace, and simulated programs cannot see them.
type Notice struct {
	T       Time
	Machine string // where the input first occurred; "" if it concerns the whole cluster
	// What names the input and says that it is ignored, such as "kube-apiserver --audit-log-path has no effect". It
	// identifies the notice, so it should not name the machine.
	What string
	// RealEffect says what a real cluster might do, such as "a real API server writes an audit log there".
	RealEffect string
	// RefusalError is a substring of the error message if a command failed because of the input, and "" otherwise. An interactive session
	// looks for it in the output to tell whether the user has seen that error.
	RefusalError string
}

// String returns What and RealEffect as one sentence, without a final period.
func (n Notice) String() string {
	if n.RealEffect == "" {
		return n.What
	}
	return n.What + "; " + n.RealEffect
}

// ReportUnmodeled records a Notice at the current time, unless the run already has one with the same What.
func (k *Kernel) ReportUnmodeled(machine, what, realEffect string) {
	k.addNotice(Notice{T: k.now, Machine: machine, What: what, RealEffect: realEffect})
}

// ReportRefused is like ReportUnmodeled for a command that failed although it may work on a real cluster. See Notice for the arguments.
func (k *Kernel) ReportRefused(machine, what, refusalError string) {
	k.addNotice(Notice{T: k.now, Machine: machine, What: what, RefusalError: refusalError})
}

func (k *Kernel) addNotice(n Notice) {
	if k.reportedNotices[n.What] {
		return
	}
	if k.reportedNotices == nil {
		k.reportedNotices = map[string]bool{}
	}
	k.reportedNotices[n.What] = true
	k.notices = append(k.notices, n)
}

// Notices returns the notices so far, in the order in which they were recorded. The caller must not modify the slice.
func (k *Kernel) Notices() []Notice { return k.notices }

// pendingNotice is a notice that a later input may still make unnecessary.
type pendingNotice struct {
	Notice
	applies func() bool
}

// ReportUnmodeledIf is like ReportUnmodeled, but the notice stays pending until the caller calls decide. It is then recorded if applies
// returns true. applies must have no side effects.
func (k *Kernel) ReportUnmodeledIf(applies func() bool, machine, what, realEffect string) (decide func()) {
	n := &pendingNotice{Notice{T: k.now, Machine: machine, What: what, RealEffect: realEffect}, applies}
	k.pendingNotices = append(k.pendingNotices, n)
	return func() {
		k.pendingNotices = slices.DeleteFunc(k.pendingNotices, func(other *pendingNotice) bool { return other == n })
		if applies() {
			k.addNotice(n.Notice)
		}
	}
}

// PendingNotices returns the undecided notices that apply at the moment. They count if the run ends now.
func (k *Kernel) PendingNotices() []Notice {
	var all []Notice
	for _, n := range k.pendingNotices {
		isRepeated := k.reportedNotices[n.What] || slices.ContainsFunc(all, func(other Notice) bool { return other.What == n.What })
		if !isRepeated && n.applies() {
			all = append(all, n.Notice)
		}
	}
	return all
}

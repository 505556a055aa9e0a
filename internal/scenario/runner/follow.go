package runner

import (
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim/cluster/spec"
)

// rest has the steps of a scenario that had not run when the user typed the first command. They are left out, unless
// the user asks for them with Follow. Then each step is typed at its time as if the user had done it, so it is saved
// and replayed like any other command.
type rest struct {
	steps    []scenario.Step
	follows  bool
	previous *Typed        // the step before steps[0]; nil: there is none
	free     bool          // steps[0] does not wait until that has ended
	since    time.Duration // when steps[0] begins to wait, if there is no previous step
	holds    func() bool   // the condition that steps[0] waits for; nil: it does not wait for one yet
	until    time.Duration // when it stops waiting for the condition
}

// leave separates the user's commands from the steps of the scenario.
func (r *Run) leave() {
	q := r.steps
	if r.rest == nil {
		r.rest = &rest{steps: slices.Clone(r.Scenario.Steps[q.next:])}
		if n := len(q.list); n > 0 {
			r.rest.previous, r.rest.free = &Typed{run: r, step: q.list[n-1].number}, q.list[n-1].Background
		}
		q.drop()
	}
	q.detach()
}

// Follow runs the remaining steps of the scenario as well as the user's commands, each at its time. Steps whose time
// has passed begin at once. With false, they stop again.
func (r *Run) Follow(on bool) { r.rest.follows, r.rest.holds = on, nil }

// Follows reports whether the scenario's steps still run after the user has typed a command.
func (r *Run) Follows() bool { return r.rest != nil && r.rest.follows }

// LeftBehind returns the steps that will not run, because the user has typed a command.
func (r *Run) LeftBehind() []scenario.Step {
	if r.rest == nil || r.rest.follows {
		return nil
	}
	return r.rest.steps
}

// Coming returns the steps that are still to run, with the time of the first if it is known.
func (r *Run) Coming() []scenario.Step {
	if r.rest == nil {
		return r.Scenario.Steps[r.steps.next:]
	}
	if !r.rest.follows {
		return nil
	}
	steps := slices.Clone(r.rest.steps)
	if at, known := r.rest.next(r); known && steps[0].When == "" {
		steps[0].At = &at
	}
	return steps
}

// NextAt returns when something happens next, since the start; ok is false if nothing ever does.
func (r *Run) NextAt() (at time.Duration, ok bool) {
	next, more := r.Kernel.NextAt()
	at = next.Sub(r.Start)
	if len(r.boundaries) > 0 && (!more || r.boundaries[0].at < at) {
		at, more = r.boundaries[0].at, true
	}
	if step, known := r.rest.next(r); known && (!more || step < at) {
		return step, true
	}
	return at, more
}

// next returns when the first step begins, or when its condition is not waited for any more. known is false while the
// previous step is still running.
func (t *rest) next(r *Run) (at time.Duration, known bool) {
	if t == nil || !t.follows || len(t.steps) == 0 {
		return 0, false
	}
	if at = t.since; t.previous != nil {
		before := t.previous.begun()
		switch {
		case before == nil || !before.ended && !t.free:
			return 0, false
		case t.free:
			at = before.began
		default:
			at = before.result.Ended
		}
	}
	switch s := &t.steps[0]; {
	case s.At != nil:
		at = *s.At
	case s.When != "":
		if t.holds == nil {
			t.holds, _ = r.Ask(string(s.When)) // cannot fail: it was checked
			t.until = r.Now() + ptr.Deref(s.Timeout, scenario.DefaultWhenTimeout)
		}
		if at = t.until; t.holds() {
			at, t.holds = r.Now(), func() bool { return true } // even if it no longer holds when the step can be typed
		}
	default:
		at += ptr.Deref(s.After, 0)
	}
	return (max(at, r.Now()+1) + time.Millisecond - 1).Truncate(time.Millisecond), true
}

// follow types the next step if its time has come and nothing else happens at that time, so that it can be replayed.
func (r *Run) follow(next time.Duration, more bool) bool {
	at, known := r.rest.next(r)
	if !known || more && next <= at || len(r.boundaries) > 0 && r.boundaries[0].at <= at {
		return false
	}
	if end, ends := r.End(); ends && at > end {
		return false
	}
	t := r.rest
	s, holds := t.steps[0], t.holds
	r.floor, t.steps, t.holds = at, t.steps[1:], nil
	if holds != nil && !holds() {
		t.previous, t.since = nil, at
		return true
	}
	r.steps.detach()
	t.free, s.At, s.After, s.When, s.Timeout = s.Background, nil, nil, "", nil
	session := r.Session(spec.Admin)
	if machine, _ := session.At(); s.On == "" && machine != spec.Admin { // the user stays on their machine
		s.On, s.Background = spec.Admin, true
	}
	session.Live = nil // its output is not shown as that of the user's command
	t.previous = r.begins(s)
	return true
}

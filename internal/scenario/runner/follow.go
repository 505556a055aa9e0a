package runner

import (
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim/cluster/spec"
)

// remainingSteps holds the scenario steps that had not run when the user typed the first command. They are skipped
// unless the user enables them with SetStepsContinue. Each step is then entered at its time as if the user had typed
// it, so it is saved and replayed like any other command.
type rest struct {
	steps    []scenario.Step
	follows  bool
	previous *Typed        // the step that precedes steps[0], or nil if there is none
	free     bool          // true if steps[0] need not wait for the previous step to finish
	since    time.Duration // the time from which the delay of steps[0] counts, if there is no previous step
	holds    func() bool   // evaluates the "when" condition of steps[0]; nil until the wait for it has started
	until    time.Duration // the time at which the wait for the condition times out
}

// detachFromScenario sets the scenario's remaining steps aside so that the user can type commands.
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

// SetStepsContinue controls whether the scenario's remaining steps run alongside the user's commands. When enabled,
// steps whose time has passed start immediately.
func (r *Run) Follow(on bool) { r.rest.follows, r.rest.holds = on, nil }

// StepsContinue reports whether the scenario's remaining steps still run after the user has typed a command.
func (r *Run) Follows() bool { return r.rest != nil && r.rest.follows }

// SkippedSteps returns the scenario steps that will not run because the user has typed a command.
func (r *Run) LeftBehind() []scenario.Step {
	if r.rest == nil || r.rest.follows {
		return nil
	}
	return r.rest.steps
}

// UpcomingSteps returns the steps that have yet to run. The first one has its start time set, if that is known.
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

// NextAt returns the scenario time of the next event or step. ok is false if nothing is scheduled.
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

// nextStartTime returns when the first remaining step starts, or when the wait for its condition times out. known is
// false while the previous step is still running.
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
			t.holds, _ = r.Ask(string(s.When)) // cannot fail: the condition was validated during parsing
			t.until = r.Now() + ptr.Deref(s.Timeout, scenario.DefaultWhenTimeout)
		}
		if at = t.until; t.holds() {
			at, t.holds = r.Now(), func() bool { return true } // latch the result, since the condition may be false again when the step starts
		}
	default:
		at += ptr.Deref(s.After, 0)
	}
	return (max(at, r.Now()+1) + time.Millisecond - 1).Truncate(time.Millisecond), true
}

// startRemainingStep starts the next remaining step if it is due, and reports whether it consumed a step. It picks a
// time at which nothing else happens, so that the session can be replayed exactly.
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
	if machine, _ := session.At(); s.On == "" && machine != spec.Admin { // use a separate shell so that the user stays logged in to their machine
		s.On, s.Background = spec.Admin, true
	}
	session.Live = nil // keep the step's output out of the user's terminal
	t.previous = r.begins(s)
	return true
}

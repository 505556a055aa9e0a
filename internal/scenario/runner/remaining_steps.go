package runner

import (
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim/cluster/spec"
)

// remainingSteps holds the scenario steps that had not run when the user typed the first command. They are skipped
// unless the user enables them with SetRunRemainingSteps. Each step is then entered at its time as if the user had typed
// it, so it is saved and replayed like any other command.
type remainingSteps struct {
	steps                []scenario.Step
	enabled              bool
	previous             *InteractiveCommand // the step that precedes steps[0], or nil if there is none
	previousInBackground bool                // true if steps[0] need not wait for the previous step to finish
	delayStart           time.Duration       // the time from which the delay of steps[0] counts, if there is no previous step
	conditionHolds       func() bool         // evaluates the "when" condition of steps[0]; nil until the wait for it has started
	conditionDeadline    time.Duration       // the time at which the wait for the condition times out
	// machine is where the scenario's steps are logged in: admin, unless one of them was a bare ssh.
	machine string
}

// deferRemainingSteps sets the scenario's remaining steps aside so that the user can type commands.
func (r *ScenarioRun) deferRemainingSteps() {
	q := r.steps
	if r.deferredSteps == nil {
		r.deferredSteps = &remainingSteps{steps: slices.Clone(r.Scenario.Steps[q.next:]), machine: spec.AdminMachineName}
		if n := len(q.started); n > 0 {
			r.deferredSteps.previous, r.deferredSteps.previousInBackground = &InteractiveCommand{run: r, stepIndex: q.started[n-1].index},
				q.started[n-1].Background
		}
		q.dropRemaining()
	}
	q.moveStepToBackground()
	r.noteLoginOfSteps()
}

// SetRunRemainingSteps controls whether the scenario's remaining steps run alongside the user's commands. When enabled,
// steps whose time has passed start immediately.
func (r *ScenarioRun) SetRunRemainingSteps(on bool) {
	if r.deferredSteps == nil {
		r.deferRemainingSteps()
	}
	r.deferredSteps.enabled, r.deferredSteps.conditionHolds = on, nil
}

// RunsRemainingSteps reports whether the scenario's remaining steps still run after the user has typed a command.
func (r *ScenarioRun) RunsRemainingSteps() bool {
	return r.deferredSteps != nil && r.deferredSteps.enabled
}

// SkippedSteps returns the scenario steps that will not run because the user has typed a command.
func (r *ScenarioRun) SkippedSteps() []scenario.Step {
	if r.deferredSteps == nil || r.deferredSteps.enabled {
		return nil
	}
	return r.deferredSteps.steps
}

// UpcomingSteps returns the steps that have yet to run. The first one has its start time set, if that is known.
func (r *ScenarioRun) UpcomingSteps() []scenario.Step {
	if r.deferredSteps == nil {
		return r.Scenario.Steps[r.steps.next:]
	}
	if !r.deferredSteps.enabled {
		return nil
	}
	steps := slices.Clone(r.deferredSteps.steps)
	if at, known := r.deferredSteps.nextStartTime(r); known && steps[0].When == "" {
		steps[0].At = &at
	}
	return steps
}

// NextEventTime returns the scenario time of the next event or step. ok is false if nothing is scheduled.
func (r *ScenarioRun) NextEventTime() (at time.Duration, ok bool) {
	next, more := r.Kernel.NextEventTime()
	at = next.Sub(r.Start)
	if len(r.scheduledActions) > 0 && (!more || r.scheduledActions[0].at < at) {
		at, more = r.scheduledActions[0].at, true
	}
	if step, known := r.deferredSteps.nextStartTime(r); known && (!more || step < at) {
		return step, true
	}
	return at, more
}

// nextStartTime returns when the first remaining step starts, or when the wait for its condition times out. known is
// false while the previous step is still running.
func (rs *remainingSteps) nextStartTime(r *ScenarioRun) (at time.Duration, known bool) {
	if rs == nil || !rs.enabled || len(rs.steps) == 0 {
		return 0, false
	}
	at = rs.delayStart
	if rs.previous != nil {
		before := rs.previous.findStepRun()
		switch {
		case before == nil || !before.ended && !rs.previousInBackground:
			return 0, false
		case rs.previousInBackground:
			at = before.startedAt
		default:
			at = before.result.EndedAt
		}
	}
	switch s := &rs.steps[0]; {
	case s.At != nil:
		at = *s.At
	case s.When != "":
		if rs.conditionHolds == nil {
			rs.conditionHolds, _ = r.CompileCondition(string(s.When)) // cannot fail: the condition was validated during parsing
			rs.conditionDeadline = r.Now() + ptr.Deref(s.Timeout, scenario.DefaultStepConditionTimeout)
		}
		at = rs.conditionDeadline
		if rs.conditionHolds() {
			// latch the result, since the condition may be false again when the step starts
			at, rs.conditionHolds = r.Now(), func() bool { return true }
		}
	default:
		at += ptr.Deref(s.After, 0)
	}
	return (max(at, r.Now()+1) + time.Millisecond - 1).Truncate(time.Millisecond), true
}

// startRemainingStep starts the next remaining step if it is due, and reports whether it consumed a step. It picks a
// time at which nothing else happens, so that the session can be replayed exactly.
func (r *ScenarioRun) startRemainingStep(next time.Duration, more bool) bool {
	at, known := r.deferredSteps.nextStartTime(r)
	if !known || more && next <= at || len(r.scheduledActions) > 0 && r.scheduledActions[0].at <= at {
		return false
	}
	if end, ends := r.End(); ends && at > end {
		return false
	}
	t := r.deferredSteps
	s, holds := t.steps[0], t.conditionHolds
	r.timeAdvancedTo = at
	t.steps = t.steps[1:]
	t.conditionHolds = nil
	if holds != nil && !holds() {
		r.failRemainingStep(s, "it did not start: its condition did not hold within "+
			scenario.FormatDuration(ptr.Deref(s.Timeout, scenario.DefaultStepConditionTimeout)))
		t.previous, t.delayStart = nil, at
		return true
	}
	r.steps.moveStepToBackground()
	r.noteLoginOfSteps()
	t.previousInBackground = s.Background
	if !r.options.CheckRemainingSteps {
		s.Exit = scenario.ExpectedExit{Any: true}
	}
	s.At = nil
	s.After = nil
	s.When = ""
	s.Timeout = nil
	needsOwnShell := s.Machine == "" && !r.sharedShellIsOnMachineOfSteps(s.Name)
	r.reportLostDefinitions(s, needsOwnShell)
	r.reportLostContext(s, needsOwnShell)
	if needsOwnShell { // The user stays logged in to their machine.
		s.Machine, s.Background = spec.AdminMachineName, true
	}
	r.ShellSession(spec.AdminMachineName).LiveIO = nil // keep the step's output out of the user's terminal
	t.previous = r.startStepNow(s)
	if needsOwnShell && !t.previousInBackground {
		r.steps.displacedStepIndexes = append(r.steps.displacedStepIndexes, t.previous.stepIndex)
	}
	return true
}

// failRemainingStep records the failure of a scenario step that was deferred when the user typed a command, and never started. It does so
// only if Options.CheckRemainingSteps is set.
func (r *ScenarioRun) failRemainingStep(s scenario.Step, reason string) {
	const noIndex = -1 // The step is no longer in the scenario's list.
	if r.options.CheckRemainingSteps {
		r.steps.failStep(noIndex, s.Name, "%s", reason)
	}
}

// failUnfinishedRemainingSteps records a failure for each step that was to run alongside typed commands, but has not started or finished
// by the end of the run. It does so only if Options.CheckRemainingSteps is set.
func (r *ScenarioRun) failUnfinishedRemainingSteps() {
	t := r.deferredSteps
	if t == nil || !r.options.CheckRemainingSteps || r.wasStoppedEarly() {
		return
	}
	if run := t.stepMovedToBackground(); run != nil {
		r.steps.failStep(run.index, run.Name, "it was still running when the run ended")
	}
	for _, s := range r.UpcomingSteps() {
		r.failRemainingStep(s, "it had not started when the run ended")
	}
}

// stepMovedToBackground returns the running step that is in the background only because of a typed command, or nil. rs may be nil.
func (rs *remainingSteps) stepMovedToBackground() *stepRun {
	if rs == nil || rs.previous == nil || rs.previousInBackground {
		return nil
	}
	if run := rs.previous.findStepRun(); run != nil && run.Background && !run.ended {
		return run
	}
	return nil
}

package proof

import (
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// observation is what a run showed at the moment that a question is about.
type observation struct {
	hasMoment bool          // the question specifies such a moment
	offset    time.Duration // offset of the moment from the start of the question's step
	at        time.Duration // time of the moment since the scenario started
	reached   bool          // the run reached the moment
	holds     []bool        // whether each choice's condition held at the moment
	shownHeld bool          // the condition of the question's "shown" expectation held
}

// questionObserver evaluates each question's conditions at the moment that it is about. It does not affect the run.
type questionObserver struct {
	questions    []scenario.Question
	observations []observation
	holds        [][]func() bool
	shown        []func() bool
	pending      int // number of moments not yet reached
}

func newQuestionObserver(run *runner.ScenarioRun, s *scenario.Scenario) (*questionObserver, error) {
	a := &questionObserver{questions: s.Questions, observations: make([]observation, len(s.Questions)),
		holds: make([][]func() bool, len(s.Questions)), shown: make([]func() bool, len(s.Questions))}
	for i := range s.Questions {
		q := &s.Questions[i]
		if q.At == nil || q.Measured != "" {
			continue
		}
		a.observations[i] = observation{hasMoment: true, offset: *q.At}
		a.pending++
		for _, claim := range q.Holds {
			holds := func() bool { return false }
			if claim.Condition != "" {
				var err error
				if holds, err = run.CompileCondition(string(claim.Condition)); err != nil {
					return nil, err
				}
			}
			a.holds[i] = append(a.holds[i], holds)
		}
		if e := findExpectation(s, q.Shown); e != nil {
			condition, never := conditionOf(e)
			holds, err := run.CompileCondition(condition)
			if err != nil {
				return nil, err
			}
			a.shown[i] = func() bool { return holds() != never }
		}
	}
	return a, nil
}

// findExpectation returns the expectation with the given name, or nil.
func findExpectation(s *scenario.Scenario, name string) *scenario.Expectation {
	for i := range s.Expect {
		if s.Expect[i].Name == name {
			return &s.Expect[i]
		}
	}
	return nil
}

// conditionOf returns an expectation's condition. never is set if the condition must not hold.
func conditionOf(e *scenario.Expectation) (condition string, never bool) {
	for _, c := range []scenario.Condition{e.Eventually, e.Always, e.Finally, e.That} {
		if c != "" {
			return string(c), false
		}
	}
	return string(e.Never), true
}

// observeDue evaluates the questions whose moment comes before the next simulation event.
func (a *questionObserver) observeDue(run *runner.ScenarioRun) {
	if a.pending == 0 {
		return
	}
	next, more := run.NextAt()
	for i := range a.observations {
		if at, due := a.momentOf(run, i); due && (!more || at < next) {
			a.observe(i, at)
		}
	}
}

// observeAtEnd evaluates the questions about the very end of the run.
func (a *questionObserver) observeAtEnd(run *runner.ScenarioRun) {
	for i := range a.observations {
		if at, due := a.momentOf(run, i); due && at <= run.Now() {
			a.observe(i, at)
		}
	}
}

// momentOf returns when question i is to be evaluated. due is false if its step has not started or it was already
// evaluated.
func (a *questionObserver) momentOf(run *runner.ScenarioRun, i int) (at time.Duration, due bool) {
	if !a.observations[i].hasMoment || a.observations[i].reached {
		return 0, false
	}
	began, due := run.StepStartTime(a.questions[i].Before)
	if due {
		a.observations[i].at = began + a.observations[i].offset
	}
	return a.observations[i].at, due
}

func (a *questionObserver) observe(i int, at time.Duration) {
	answer := &a.observations[i]
	answer.reached, a.pending = true, a.pending-1
	for _, holds := range a.holds[i] {
		answer.holds = append(answer.holds, holds())
	}
	answer.shownHeld = a.shown[i] == nil || a.shown[i]()
}

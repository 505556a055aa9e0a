package proof

import (
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// observation is what a run showed at the moment that a question is about.
type answered struct {
	named bool          // the question specifies such a moment
	after time.Duration // offset of the moment from the start of the question's step
	at    time.Duration // time of the moment since the scenario started
	known bool          // the run reached the moment
	holds []bool        // whether each choice's condition held at the moment
	shown bool          // the condition of the question's "shown" expectation held
}

// questionObserver evaluates each question's conditions at the moment that it is about. It does not affect the run.
type asker struct {
	questions []scenario.Question
	answers   []answered
	holds     [][]func() bool
	shown     []func() bool
	open      int // number of moments not yet reached
}

func newAsker(run *runner.Run, s *scenario.Scenario) (*asker, error) {
	a := &asker{questions: s.Questions, answers: make([]answered, len(s.Questions)),
		holds: make([][]func() bool, len(s.Questions)), shown: make([]func() bool, len(s.Questions))}
	for i := range s.Questions {
		q := &s.Questions[i]
		if q.At == nil || q.Measured != "" {
			continue
		}
		a.answers[i] = answered{named: true, after: *q.At}
		a.open++
		for _, claim := range q.Holds {
			holds := func() bool { return false }
			if claim.Condition != "" {
				var err error
				if holds, err = run.Ask(string(claim.Condition)); err != nil {
					return nil, err
				}
			}
			a.holds[i] = append(a.holds[i], holds)
		}
		if e := expectation(s, q.Shown); e != nil {
			condition, never := state(e)
			holds, err := run.Ask(condition)
			if err != nil {
				return nil, err
			}
			a.shown[i] = func() bool { return holds() != never }
		}
	}
	return a, nil
}

// findExpectation returns the expectation with the given name, or nil.
func expectation(s *scenario.Scenario, name string) *scenario.Expectation {
	for i := range s.Expect {
		if s.Expect[i].Name == name {
			return &s.Expect[i]
		}
	}
	return nil
}

// conditionOf returns an expectation's condition. never is set if the condition must not hold.
func state(e *scenario.Expectation) (condition string, never bool) {
	for _, c := range []scenario.Condition{e.Eventually, e.Always, e.Finally, e.That} {
		if c != "" {
			return string(c), false
		}
	}
	return string(e.Never), true
}

// observeDue evaluates the questions whose moment comes before the next simulation event.
func (a *asker) look(run *runner.Run) {
	if a.open == 0 {
		return
	}
	next, more := run.NextAt()
	for i := range a.answers {
		if at, due := a.moment(run, i); due && (!more || at < next) {
			a.answer(i, at)
		}
	}
}

// observeAtEnd evaluates the questions about the very end of the run.
func (a *asker) end(run *runner.Run) {
	for i := range a.answers {
		if at, due := a.moment(run, i); due && at <= run.Now() {
			a.answer(i, at)
		}
	}
}

// momentOf returns when question i is to be evaluated. due is false if its step has not started or it was already
// evaluated.
func (a *asker) moment(run *runner.Run, i int) (at time.Duration, due bool) {
	if !a.answers[i].named || a.answers[i].known {
		return 0, false
	}
	began, due := run.Began(a.questions[i].Before)
	if due {
		a.answers[i].at = began + a.answers[i].after
	}
	return a.answers[i].at, due
}

func (a *asker) answer(i int, at time.Duration) {
	answer := &a.answers[i]
	answer.known, a.open = true, a.open-1
	for _, holds := range a.holds[i] {
		answer.holds = append(answer.holds, holds())
	}
	answer.shown = a.shown[i] == nil || a.shown[i]()
}

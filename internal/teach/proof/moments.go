package proof

import (
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// answered is what a run showed at the moment that a question is about.
type answered struct {
	named bool          // the question has such a moment
	after time.Duration // since its step begins
	at    time.Duration // since the start
	known bool          // the run came that far
	holds []bool        // for each choice that says what is true then
	shown bool          // the condition of the expectation that shows the answer held
}

// asker looks at the cluster whenever the moment of a question has come. It never changes anything.
type asker struct {
	questions []scenario.Question
	answers   []answered
	holds     [][]func() bool
	shown     []func() bool
	open      int // moments still to come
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

// expectation returns that of a name, nil if there is none.
func expectation(s *scenario.Scenario, name string) *scenario.Expectation {
	for i := range s.Expect {
		if s.Expect[i].Name == name {
			return &s.Expect[i]
		}
	}
	return nil
}

// state returns the condition of an expectation; never is set if it must not hold.
func state(e *scenario.Expectation) (condition string, never bool) {
	for _, c := range []scenario.Condition{e.Eventually, e.Always, e.Finally, e.That} {
		if c != "" {
			return string(c), false
		}
	}
	return string(e.Never), true
}

// look answers the questions whose moment is now: nothing more happens before it has passed.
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

// end answers the questions about the very end of the run.
func (a *asker) end(run *runner.Run) {
	for i := range a.answers {
		if at, due := a.moment(run, i); due && at <= run.Now() {
			a.answer(i, at)
		}
	}
}

// moment returns when a question is to be answered; due is false if its step has not begun, or it has been.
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

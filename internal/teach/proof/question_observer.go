package proof

import (
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// questionObservation is what a run showed at the moment that a question is about.
type questionObservation struct {
	hasQuestionTime       bool          // the question refers to a specific moment
	offsetFromStep        time.Duration // time from the start of the question's step to the moment it asks about
	at                    time.Duration // the moment that the question asks about, as time since the scenario started
	questionTimeReached   bool          // the run reached the moment that the question asks about
	choiceConditionsHeld  []bool        // whether each choice's condition held at the moment that the question asks about
	choiceConditionErrors []string      // why each choice's condition could not be evaluated then, or ""
	evidenceConditionHeld bool          // the condition of the question's "shown" expectation held
}

// questionObserver evaluates each question's conditions at the moment that it is about. It does not affect the run.
type questionObserver struct {
	questions          []scenario.Question
	observations       []questionObservation
	choiceConditions   [][]func() bool
	evidenceConditions []func() bool
	pendingCount       int // number of questions still waiting to be evaluated
}

func newQuestionObserver(run *runner.ScenarioRun, s *scenario.Scenario) (*questionObserver, error) {
	a := &questionObserver{questions: s.Questions, observations: make([]questionObservation, len(s.Questions)),
		choiceConditions: make([][]func() bool, len(s.Questions)), evidenceConditions: make([]func() bool, len(s.Questions))}
	for i := range s.Questions {
		q := &s.Questions[i]
		if q.At == nil || q.MeasuredExpectation != "" {
			continue
		}
		a.observations[i] = questionObservation{hasQuestionTime: true, offsetFromStep: *q.At}
		a.pendingCount++
		for _, claim := range q.ChoiceConditions {
			holds := func() bool { return false }
			if claim.Condition != "" {
				var err error
				if holds, err = run.CompileCondition(string(claim.Condition)); err != nil {
					return nil, err
				}
			}
			a.choiceConditions[i] = append(a.choiceConditions[i], holds)
		}
		if e := findExpectation(s, q.DemonstratingExpectation); e != nil {
			condition, never := expectationCondition(e)
			holds, err := run.CompileCondition(condition)
			if err != nil {
				return nil, err
			}
			a.evidenceConditions[i] = func() bool { return holds() != never }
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

// expectationCondition returns an expectation's condition. never is set if the condition must not hold.
func expectationCondition(e *scenario.Expectation) (condition string, never bool) {
	for _, c := range []scenario.Condition{e.Eventually, e.Always, e.Finally, e.HoldsAtTime} {
		if c != "" {
			return string(c), false
		}
	}
	return string(e.Never), true
}

// observeDue evaluates the questions whose moment comes before the next simulation event.
func (o *questionObserver) observeDue(run *runner.ScenarioRun) {
	if o.pendingCount == 0 {
		return
	}
	next, more := run.NextEventTime()
	for i := range o.observations {
		if at, due := o.evaluationTimeOf(run, i); due && (!more || at < next) {
			o.observe(run, i)
		}
	}
}

// observeAtEnd evaluates the questions about the very end of the run.
func (o *questionObserver) observeAtEnd(run *runner.ScenarioRun) {
	for i := range o.observations {
		if at, due := o.evaluationTimeOf(run, i); due && at <= run.Now() {
			o.observe(run, i)
		}
	}
}

// evaluationTimeOf returns when question i is to be evaluated. due is false if its step has not started or it was already
// evaluated.
func (o *questionObserver) evaluationTimeOf(run *runner.ScenarioRun, i int) (at time.Duration, due bool) {
	if !o.observations[i].hasQuestionTime || o.observations[i].questionTimeReached {
		return 0, false
	}
	began, due := run.StepStartTime(o.questions[i].BeforeStep)
	if due {
		o.observations[i].at = began + o.observations[i].offsetFromStep
	}
	return o.observations[i].at, due
}

func (o *questionObserver) observe(run *runner.ScenarioRun, i int) {
	answer := &o.observations[i]
	answer.questionTimeReached, o.pendingCount = true, o.pendingCount-1
	for n, holds := range o.choiceConditions[i] {
		answer.choiceConditionsHeld = append(answer.choiceConditionsHeld, holds())
		answer.choiceConditionErrors = append(answer.choiceConditionErrors, run.ConditionError(o.questions[i].ChoiceConditions[n].Condition))
	}
	answer.evidenceConditionHeld = o.evidenceConditions[i] == nil || o.evidenceConditions[i]()
}

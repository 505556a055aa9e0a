package scenario

import (
	"slices"
	"time"
)

// WithExaminer returns the scenario with a machine for the examiner.
func (s *Scenario) WithExaminer() *Scenario {
	inner, machines := *s, *s.Spec
	machines.Examiner, inner.Spec = true, &machines
	return &inner
}

// Sandbox returns the scenario's cluster with what runs on it, for somebody to type into: without expectations and, if
// nothing is to be played before (until is 0), without steps.
func (s *Scenario) Sandbox(until time.Duration) *Scenario {
	inner := *s
	inner.Duration, inner.Expect, inner.Questions, inner.Vary = nil, nil, nil, nil
	inner.Lesson, inner.OpenEnded = "", true
	if inner.Steps, inner.PromptAt = slices.Clone(s.Steps), until; until == 0 {
		inner.Steps = nil
	}
	return &inner
}

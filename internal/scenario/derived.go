package scenario

import (
	"slices"
	"time"
)

// InteractiveCopy returns a copy of the scenario for interactive use, without expectations, questions or a fixed duration.
// Steps run until the given time, when the prompt opens; if until is 0, they are dropped, as are the recorded requests of
// real clients.
func (s *Scenario) InteractiveCopy(until time.Duration) *Scenario {
	inner := *s
	inner.Duration = nil
	inner.Expect = nil
	inner.Questions = nil
	inner.Vary = nil
	inner.Lesson, inner.OpenEnded = "", true
	inner.Steps, inner.PromptAt = slices.Clone(s.Steps), until
	if until == 0 {
		inner.Steps = nil
		inner.ClientMessages = nil
	}
	return &inner
}

package scenario

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario/source"
	"ksim/sim/shell"
)

// Default values of scenario fields, as documented in docs/scenarios.md.
const (
	DefaultTimeAfterLastStep    = 2 * time.Minute
	DefaultStepConditionTimeout = 10 * time.Minute

	// DefaultDrillTimeLimit is the virtual time that a learner has to solve a drill, unless the scenario sets timeLimit.
	DefaultDrillTimeLimit = time.Hour
)

// MaxDuration is the longest virtual time that a run may last. A heuristic: simulating a month takes about half a
// minute.
const MaxDuration = 30 * 24 * time.Hour

// rejectExcessiveDuration rejects a duration above MaxDuration, which would take too long to simulate.
func (c *validator) rejectExcessiveDuration(key string, length *time.Duration) {
	if length != nil && *length > MaxDuration {
		c.errorf(length, "%s: %s, want at most %s (30 days)", key, FormatDuration(*length), FormatDuration(MaxDuration))
	}
}

// StepTimeLimit is how long a step may run in a scenario that sets no duration. A heuristic: longer than any command
// that terminates on its own, yet quick to simulate.
const StepTimeLimit = time.Hour

func (c *validator) machineNames() []string {
	var names []string
	for _, m := range c.machines {
		names = append(names, m.Name)
	}
	return names
}

func (c *validator) hasMachine(name string) bool {
	for _, m := range c.machines {
		if m.Name == name {
			return true
		}
	}
	return false
}

func (c *validator) checkSteps() {
	seen := map[string]bool{}
	var last time.Duration // the earliest possible start time of the most recent step
	c.runEndTime = ptr.Deref(c.Duration, 0)
	for i := range c.Steps {
		s := &c.Steps[i]
		if node := c.NodeOf(s); node != nil {
			s.Line = node.Line
		}
		c.checkUnique(seen, &s.Name, "step")
		c.checkStep(s, &last)
	}
	if c.Duration == nil && c.allStepsHaveFixedStart() {
		c.runEndTime = last + DefaultTimeAfterLastStep
	}
	c.checkProbesBeginBeforeEnd()
	c.warnLateProbesOfDrill(last)
	c.checkProbeRequestLimit(max(c.runEndTime, last))
	for i := range c.Notes {
		if n := &c.Notes[i]; c.runEndTime > 0 && n.At > c.runEndTime {
			c.errorf(&n.At, "at: %s is after the end (%s)", FormatDuration(n.At), FormatDuration(c.runEndTime))
		}
	}
	slices.SortStableFunc(c.Notes, func(a, b Note) int { return cmp.Compare(a.At, b.At) })
}

// checkStep validates a step that starts no earlier than *last, and advances *last to the step's earliest start time.
func (c *validator) checkStep(s *Step, last *time.Duration) {
	if s.Name == "" {
		s.Name = FirstLine(s.Run)
	}
	c.checkStepStart(s, last)
	c.rejectExcessiveDuration("at", s.At)
	c.rejectExcessiveDuration("after", s.After)
	c.rejectExcessiveDuration("timeout", s.Timeout)
	c.rejectExcessiveDuration("interrupt", s.InterruptAfter)
	if s.IsInterruptedWhileReading() && s.InterruptAfter == nil && !s.Background {
		c.warn(&s.Input, 0, "input: ends with Ctrl-C, but the step has no interrupt:, so a command that reads it waits forever")
	}
	c.checkMachineName(&s.Machine, "on")
	if c.isEmptyText(&s.Machine) {
		c.warn(&s.Machine, 0, "on: the value is empty, so it has no effect; name a machine, or leave it out")
	}
	if c.isEmptyText(&s.Output) {
		c.warn(&s.Output, 0, `output: an empty pattern matches any output; to require that there is none, write '\A\z'`)
	}
	if s.Output != "" {
		if _, err := regexp.Compile(s.Output); err != nil {
			c.errorf(&s.Output, "output: %v", err)
		}
	}
	if strings.TrimSpace(s.Run) == "" {
		if c.NodeOf(&s.Run) != nil && c.NodeOf(&s.Run).Kind == source.KindScalar {
			c.errorf(&s.Run, "run: nothing to run")
		}
		return
	}
	c.stepScripts = append(c.stepScripts, s.Run)
	if s.Exit.Status != 0 {
		return // the step is expected to fail, so errors in its commands are intentional
	}
	for _, issue := range shell.CheckScript(s.Run, c.Spec, c.stepScripts...) {
		if s.Exit.Any { // the step may fail, as in a saved session, but a typo is still worth a warning
			c.warn(&s.Run, issue.Offset, "%s", issue.Message)
			continue
		}
		c.Problems.AddAtOffset(c.NodeOf(&s.Run), issue.Offset, "%s", issue.Message)
	}
}

func (c *validator) checkStepStart(s *Step, last *time.Duration) {
	starts := 0
	for _, given := range []bool{s.At != nil, s.After != nil, s.When != ""} {
		if given {
			starts++
		}
	}
	if starts > 1 {
		c.errorf(s, "step %q has more than one of at, after, when; only one is allowed", s.Name)
	}
	c.checkCondition(&s.When)
	if s.Timeout != nil && s.When == "" {
		c.errorf(s.Timeout, "timeout: applies only to when, which this step does not have")
	}
	if s.At == nil {
		*last += ptr.Deref(s.After, 0)
		c.checkStepStartsBeforeEnd("after", s.After, *last)
		return
	}
	c.checkStepStartsBeforeEnd("at", s.At, *s.At)
	if *s.At < *last {
		c.errorf(s.At, "at: %s is before the step above it (%s); steps run in file order", FormatDuration(*s.At),
			FormatDuration(*last))
	}
	*last = max(*last, *s.At)
}

// checkStepStartsBeforeEnd rejects a step that starts after the end of the run, and warns about one that starts exactly at the
// end. given is the field in the file at which the problem is reported.
func (c *validator) checkStepStartsBeforeEnd(key string, given *time.Duration, begins time.Duration) {
	switch end := c.runEndTime; {
	case given == nil || end == 0 || begins < end:
	case begins > end:
		c.errorf(given, "%s: the step begins at %s, after the end (duration: %s)", key, FormatDuration(begins), FormatDuration(end))
	default:
		c.warn(given, 0, "%s: the step begins when the run ends (duration: %s), so nothing shows what it does", key,
			FormatDuration(end))
	}
}

// allStepsHaveFixedStart reports whether every step has a fixed start time.
func (s *Scenario) allStepsHaveFixedStart() bool {
	for _, step := range s.Steps {
		if step.At == nil {
			return false
		}
	}
	return true
}

// FirstLine returns the first line of text, ignoring leading whitespace.
func FirstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return line
}

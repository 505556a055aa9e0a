package proof

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// checkSteps returns one finding for each step that did not end as the file specifies.
func (c *Case) steps() []Fault {
	var faults []Fault
	seen := map[string]int{}
	for _, p := range c.Whole {
		for _, e := range p.Result.Expectations[len(p.Scenario.Expect)+len(unbounded(p.Scenario.Expect)):] {
			name, ofStep := strings.CutPrefix(e.Name, "step ")
			i := slices.IndexFunc(p.Scenario.Steps, func(s scenario.Step) bool { return s.Name == name })
			if !ofStep || i < 0 || e.Verdict != runner.Fail {
				continue
			}
			if seen[name]++; seen[name] == 1 {
				faults = append(faults, c.fault(fmt.Sprintf("steps[%d]", i), p.Seed, acceptExit(p, &p.Scenario.Steps[i]),
					"step %q: %s", name, e.Detail))
			}
		}
	}
	return faults
}

// suggestExitStatus says how to accept a step's exit status, or returns "" if the exit status is not the problem.
func acceptExit(p *Played, wanted *scenario.Step) string {
	for _, step := range p.Result.Steps {
		if step.Name == wanted.Name && step.Exit > 0 && !wanted.Exit.Any && step.Exit != wanted.Exit.Status {
			return fmt.Sprintf("if the step should show this, add exit: %d beside run:", step.Exit)
		}
	}
	return ""
}

// checkExpectation checks that expectation i holds in every run, and that it fails without the steps unless it is
// marked steady.
func (c *Case) expectation(i int) []Fault {
	e := &c.Scenario.Expect[i]
	path := fmt.Sprintf("expect[%d]", i)
	if failing := c.failing(i); len(failing) > 0 {
		detail, mend := failing[0].verdict(i).Detail, ""
		if from, to, known := c.spread(i); known {
			detail = fmt.Sprintf("it becomes true %s, wanted %s to %s", between(from, to), scenario.Clock(e.Between.From),
				scenario.Clock(e.Between.To))
			mend = fmt.Sprintf("if this is as it should be, between: [%s, %s] covers these seeds",
				from.Truncate(time.Second), (to + time.Second - 1).Truncate(time.Second))
		}
		return []Fault{c.fault(path, failing[0].Seed, mend, "%q fails %s: %s", e.Name, c.with(failing), detail)}
	}
	if len(c.Idle) == 0 || c.idleShows(i) {
		return nil
	}
	if e.Steady {
		return []Fault{c.fault(path+".steady", 0, "remove steady: true",
			"%q has steady: true, but fails without the steps: %s", e.Name, c.Idle[0].verdict(i).Detail)}
	}
	return []Fault{c.fault(path, 0, "expect something that only the steps cause (a recovery: eventually with "+
		"again: true), or add steady: true if the steps must not change it", "%q holds without the steps, too", e.Name)}
}

// becomeTrueRange returns the earliest and latest time, across runs, at which an "eventually" expectation with a window
// becomes true. known is false if it never does in some run.
func (c *Case) spread(i int) (from, to time.Duration, known bool) {
	e := &c.Scenario.Expect[i]
	if e.Eventually == "" || e.Between == nil {
		return 0, 0, false
	}
	for n, p := range c.Whole {
		at, ever := p.Becomes(i)
		if !ever {
			return 0, 0, false
		}
		if n == 0 {
			from, to = at, at
		}
		from, to = min(from, at), max(to, at)
	}
	return from, to, true
}

func between(from, to time.Duration) string {
	if scenario.Clock(from) == scenario.Clock(to) {
		return "at " + scenario.Clock(from)
	}
	return "between " + scenario.Clock(from) + " and " + scenario.Clock(to)
}

// describeSeeds says how many of the seeds the given runs represent.
func (c *Case) with(some []*Played) string {
	switch {
	case len(c.Whole) == 1:
		return fmt.Sprintf("with seed %d", some[0].Seed)
	case len(some) == len(c.Whole):
		return fmt.Sprintf("with all %d seeds", len(some))
	}
	return fmt.Sprintf("with %d of %d seeds", len(some), len(c.Whole))
}

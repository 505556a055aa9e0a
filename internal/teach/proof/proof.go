// Package proof finds out by playing whether a scenario teaches what it says.
//
// A Case collects plays of one scenario: with its steps, a seed each, and without them. Its Faults say which claims
// of the file the plays do not bear out, where they stand, and how to mend them.
//
// It leaves out what can be found without playing: package scenarios does that when it reads the file.
//
// It is plain functions; whoever drives it decides which plays run side by side. Start reading at Case.
package proof

import (
	"cmp"
	"slices"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
)

// Fault is something that a scenario claims and that its plays do not show. Its JSON is the interface of ksim check.
type Fault struct {
	source.Problem
	Fix  string `json:"fix,omitempty"`
	See  string `json:"see,omitempty"` // the command that shows it, for whoever knows the scenario's file
	Seed uint64 `json:"-"`             // of a play that shows it; 0: none does more than another
	Play string `json:"-"`             // the command that plays it: run or drill
}

// Played is a scenario as it went with one seed.
type Played struct {
	Seed     uint64
	Scenario *scenario.Scenario // with what the seed varies
	Result   *runner.Result

	asked   []answered // of each question
	drilled *drilled   // nil: it has no drill
}

// Case is a scenario and the plays that it is judged by.
type Case struct {
	Scenario *scenario.Scenario
	Whole    []*Played // in the order of their seeds
	Idle     []*Played // without steps

	tricked []*tricked
}

// Play plays a scenario with its steps, and then its drill. An error means that ksim has failed.
func Play(s *scenario.Scenario, seed uint64, progress func(time.Duration) bool) (*Played, error) {
	played, err := playSteps(s, seed, progress)
	if err == nil && played.Began() && drill.Is(s) {
		played.drilled, err = playDrill(played.Scenario, seed, progress)
	}
	return played, err
}

func playSteps(s *scenario.Scenario, seed uint64, progress func(time.Duration) bool) (*Played, error) {
	s, err := s.ForSeed(seed)
	if err != nil {
		return nil, err
	}
	timed := *s
	timed.Vary = nil // the seed has chosen
	timed.Expect = append(slices.Clone(s.Expect), unbounded(s.Expect)...)
	return play(&timed, s, seed, progress)
}

// unbounded returns each eventually that has a window once more without it: they tell when it really becomes true.
func unbounded(list []scenario.Expectation) []scenario.Expectation {
	var more []scenario.Expectation
	for _, e := range list {
		if e.Eventually != "" && e.Between != nil {
			e.Between = nil
			more = append(more, e)
		}
	}
	return more
}

// PlayIdle plays the same cluster with the same seed for as long, but without the steps.
func (p *Played) PlayIdle(progress func(time.Duration) bool) (*Played, error) {
	idle := *p.Scenario
	length := time.Duration(p.Result.Duration)
	idle.Vary, idle.Steps, idle.Questions, idle.Duration = nil, nil, nil, &length
	return play(&idle, &idle, p.Seed, progress)
}

func play(s, as *scenario.Scenario, seed uint64, progress func(time.Duration) bool) (*Played, error) {
	run, err := runner.NewRun(s, runner.Options{Seed: &seed, Quiet: true, Progress: progress})
	if err != nil {
		return nil, err
	}
	defer run.Kernel.Close()
	played := &Played{Seed: seed, Scenario: as}
	if err := run.Prepare(); err != nil {
		if played.Result = run.GiveUp(err); played.Result != nil {
			return played, nil
		}
		return nil, err
	}
	asker, err := newAsker(run, s)
	if err != nil {
		return nil, err
	}
	for !run.Ended() {
		asker.look(run)
		if err := run.Step(); err != nil {
			return nil, err
		}
	}
	asker.end(run)
	played.Result, played.asked = run.Finish(), asker.answers
	return played, nil
}

// Began reports whether the cluster became ready and took the manifests: if not, there are no verdicts.
func (p *Played) Began() bool { return p.Result.Duration > 0 }

// verdict returns how the expectation with that index went.
func (p *Played) verdict(i int) *runner.ExpectationResult { return &p.Result.Expectations[i] }

// Becomes returns when the eventually with that index became true, its window aside.
func (p *Played) Becomes(i int) (at time.Duration, ever bool) {
	if e := p.Scenario.Expect[i]; e.Between != nil {
		i = len(p.Scenario.Expect) + len(unbounded(p.Scenario.Expect[:i]))
	}
	v := p.verdict(i)
	return v.T, v.Becoming
}

// step returns the step of that name as it went, nil if it did not begin.
func (p *Played) step(name string) *runner.StepResult {
	i := slices.IndexFunc(p.Result.Steps, func(s runner.StepResult) bool { return s.Name == name })
	if i < 0 {
		return nil
	}
	return &p.Result.Steps[i]
}

// PlayIdle plays without steps until each expectation has gone as it should then, with every seed at most. It comes
// after the plays with steps.
func (c *Case) PlayIdle(progress func(time.Duration) bool) error {
	for _, p := range c.Whole {
		if !p.Began() || !c.undecided() {
			return nil
		}
		idle, err := p.PlayIdle(progress)
		if err != nil {
			return err
		}
		c.Idle = append(c.Idle, idle)
	}
	return nil
}

// undecided reports whether another play without steps may still show that an expectation is right.
func (c *Case) undecided() bool {
	for i := range c.Scenario.Expect {
		if len(c.failing(i)) == 0 && !c.idleShows(i) {
			return true
		}
	}
	return false
}

// idleShows reports whether a play without steps has gone as the expectation says: it fails, or holds if it is steady.
// One is enough, as chance may decide the others.
func (c *Case) idleShows(i int) bool {
	return slices.ContainsFunc(c.Idle, func(p *Played) bool {
		return p.Began() && (p.verdict(i).Verdict == runner.Pass) == c.Scenario.Expect[i].Steady
	})
}

// failing returns the plays in which an expectation did not hold.
func (c *Case) failing(i int) []*Played {
	var list []*Played
	for _, p := range c.Whole {
		if p.Began() && p.verdict(i).Verdict == runner.Fail {
			list = append(list, p)
		}
	}
	return list
}

// Faults returns what the plays do not bear out, in the order of the file.
func (c *Case) Faults() []Fault {
	for _, p := range c.Whole {
		if !p.Began() {
			e := p.verdict(0)
			return []Fault{c.fault("", p.Seed, "", "%q fails: %s", e.Name, e.Detail)}
		}
	}
	var faults []Fault
	changes := func(e scenario.Expectation) bool { return !e.Steady }
	switch {
	case drill.Is(c.Scenario) || slices.ContainsFunc(c.Scenario.Expect, changes):
	case len(c.Scenario.Expect) == 0:
		faults = append(faults, c.fault("", 0, "add an expectation that shows what the steps do",
			"there are no expectations, so nothing shows what the scenario does"))
	default:
		faults = append(faults, c.fault("expect", 0, "add an expectation that shows what the steps do",
			"all expectations are steady, so none shows what the steps do"))
	}
	faults = append(faults, c.steps()...)
	for i := range c.Scenario.Expect {
		faults = append(faults, c.expectation(i)...)
	}
	for i := range c.Scenario.Questions {
		faults = append(faults, c.question(i)...)
	}
	faults = append(faults, c.drill()...)
	faults = append(faults, c.tricks()...)
	slices.SortStableFunc(faults, func(a, b Fault) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	return faults
}

// fault makes a Fault of what stands at a path of the file.
func (c *Case) fault(path string, seed uint64, mend, format string, args ...any) Fault {
	return Fault{Problem: c.Scenario.Problem(path, format, args...), Fix: mend, Seed: seed, Play: "run"}
}

// Package proof verifies, by simulation, that a scenario teaches what it claims.
//
// A Case collects runs of one scenario: one per seed with its steps, and some without them. Its Findings list the
// claims that the runs do not support, with their positions in the file and how to fix them.
//
// Static checks are left to package scenario, which does them while parsing. The caller decides which runs execute in
// parallel. Start reading at Case.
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

// Finding is a claim of a scenario that its runs do not support. Its JSON form is the output format of ksim check.
type Fault struct {
	source.Problem
	Fix  string `json:"fix,omitempty"`
	See  string `json:"see,omitempty"` // a command that reproduces the finding; set by the caller, which knows the file name
	Seed uint64 `json:"-"`             // seed of a run that shows the finding; 0 if any seed does
	Play string `json:"-"`             // the subcommand that reproduces the finding: run or drill
}

// SeedRun is the result of running a scenario with one seed.
type Played struct {
	Seed     uint64
	Scenario *scenario.Scenario // the scenario with variants resolved for the seed
	Result   *runner.Result

	asked   []answered // one observation per question
	drilled *drilled   // nil if the scenario has no drill
}

// Case is a scenario together with the runs used to verify it.
type Case struct {
	Scenario *scenario.Scenario
	Whole    []*Played // runs with the steps, in seed order
	Idle     []*Played // control runs without the steps

	tricked []*tricked
}

// RunSeed runs a scenario with its steps, and then its drill. An error means that ksim itself failed.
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
	timed.Vary = nil // ForSeed has already resolved the variants
	timed.Expect = append(slices.Clone(s.Expect), unbounded(s.Expect)...)
	return play(&timed, s, seed, progress)
}

// withoutWindows returns a copy of each "eventually" expectation that has a time window, with the window removed. The
// copies show when the condition really becomes true.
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

// RunWithoutSteps runs the same cluster with the same seed and duration, but without the steps.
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

// Started reports whether the cluster became ready and accepted the manifests. If not, the run has no verdicts.
func (p *Played) Began() bool { return p.Result.Duration > 0 }

// verdict returns the result of expectation i.
func (p *Played) verdict(i int) *runner.ExpectationResult { return &p.Result.Expectations[i] }

// BecameTrueAt returns when the "eventually" expectation with index i became true, ignoring its window.
func (p *Played) Becomes(i int) (at time.Duration, ever bool) {
	if e := p.Scenario.Expect[i]; e.Between != nil {
		i = len(p.Scenario.Expect) + len(unbounded(p.Scenario.Expect[:i]))
	}
	v := p.verdict(i)
	return v.T, v.Becoming
}

// stepResult returns the result of the named step, or nil if the step did not start.
func (p *Played) step(name string) *runner.StepResult {
	i := slices.IndexFunc(p.Result.Steps, func(s runner.StepResult) bool { return s.Name == name })
	if i < 0 {
		return nil
	}
	return &p.Result.Steps[i]
}

// RunWithoutSteps adds control runs, at most one per seed, until each expectation has behaved as it should without the
// steps. Call it after the runs with steps.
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

// needsControlRun reports whether another run without steps could still validate some expectation.
func (c *Case) undecided() bool {
	for i := range c.Scenario.Expect {
		if len(c.failing(i)) == 0 && !c.idleShows(i) {
			return true
		}
	}
	return false
}

// controlConfirms reports whether some run without steps behaved as expectation i requires: it failed, or held if it is
// steady. One run is enough, because the others may differ by chance.
func (c *Case) idleShows(i int) bool {
	return slices.ContainsFunc(c.Idle, func(p *Played) bool {
		return p.Began() && (p.verdict(i).Verdict == runner.Pass) == c.Scenario.Expect[i].Steady
	})
}

// failingRuns returns the runs in which expectation i failed.
func (c *Case) failing(i int) []*Played {
	var list []*Played
	for _, p := range c.Whole {
		if p.Began() && p.verdict(i).Verdict == runner.Fail {
			list = append(list, p)
		}
	}
	return list
}

// Findings returns the claims that the runs do not support, in file order.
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

// newFinding returns a Finding for the element at the given path in the scenario file.
func (c *Case) fault(path string, seed uint64, mend, format string, args ...any) Fault {
	return Fault{Problem: c.Scenario.Problem(path, format, args...), Fix: mend, Seed: seed, Play: "run"}
}

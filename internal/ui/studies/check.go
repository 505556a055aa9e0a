package studies

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/proof"
	"ksim/internal/teach/shrink"
	"ksim/internal/ui/cli"
)

// Check holds the options of `ksim check`.
type Check struct {
	cli.Request
	Seeds  int
	Output cli.Choice
}

// checkResult is the output of `ksim check -o json` for one scenario.
type checkResult struct {
	Scenario     string          `json:"scenario"`
	File         string          `json:"file,omitempty"` // empty for a built-in scenario
	Seeds        int             `json:"seeds"`
	Verdict      string          `json:"verdict"`
	Expectations int             `json:"expectations"`
	Questions    int             `json:"questions"`
	Solutions    int             `json:"solutions"`
	Wrong        int             `json:"wrong"`
	Faults       []proof.Finding `json:"faults"`
	// Warnings do not fail the check.
	Warnings []source.Problem `json:"warnings"`
}

// Do runs the scenarios to test whether they teach what they claim, and reports where they do not.
func (o *Check) Do(s *cli.Streams, words []string) error {
	words, err := cli.ExpandExams(words)
	if err != nil {
		return err
	}
	for _, word := range words {
		if cli.HasObjects(word) {
			return fmt.Errorf("%s:1:1: this file has Kubernetes objects; want a scenario (ksim run tests objects)",
				word)
		}
	}
	work := cli.NewExecutor(s)
	o.AsWritten = true
	loaded, err := o.LoadWhole(s, words...)
	if err != nil {
		return err
	}
	cases := make([]proof.Case, len(loaded))
	for i := range loaded {
		in := &loaded[i]
		in.Warnings = slices.Concat([]source.Problem{}, in.Warnings, in.SpoofableGradeWarnings())
		cli.Warn(s.Err, in.Warnings)
		cases[i] = proof.Case{Scenario: in.Scenario, Runs: make([]*proof.SeedRun, o.Seeds)}
	}
	if err := runCases(work, cases); err != nil {
		return cli.InternalError(err)
	}
	var all []*checkResult
	for i := range cases {
		all = append(all, newCheckResult(&cases[i], &loaded[i]))
	}
	if o.Output == "json" {
		if err := cli.WriteDocuments(s.Out, "json", all); err != nil {
			return err
		}
	} else {
		if err := writeReport(layout.Page{Writer: s.Out, Width: math.MaxInt}, "check", all); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(all, func(c *checkResult) bool { return c.Verdict != runner.Pass }) {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return nil
}

// runCases runs all scenarios with all their seeds in parallel.
func runCases(work *cli.Executor, cases []proof.Case) error {
	seeds := len(cases[0].Runs)
	ended := make([]atomic.Int64, len(cases)) // number of finished runs with steps, per scenario
	return work.Each(seeds*len(cases), "runs", func(i int) (err error) {
		c, n := &cases[i/seeds], i%seeds
		seed := c.Scenario.DefaultSeed() + uint64(n)
		c.Runs[n], err = proof.RunSeed(c.Scenario, seed, work.OnProgress)
		// the last run of a scenario starts its control runs and tricks
		if ended[i/seeds].Add(1) == int64(seeds) && err == nil && !slices.Contains(c.Runs, nil) {
			if err = c.RunWithoutSteps(work.OnProgress); err == nil {
				err = c.RunTricks(work.OnProgress)
			}
		}
		if err != nil {
			return fmt.Errorf("%s with seed %d: %w", c.Scenario.Name, seed, err)
		}
		return nil
	})
}

func newCheckResult(c *proof.Case, in *cli.Input) *checkResult {
	r := &checkResult{Scenario: in.Name, File: in.File(), Seeds: len(c.Runs), Verdict: runner.Pass,
		Expectations: len(in.Expect), Questions: len(in.Questions), Solutions: len(in.Solutions),
		Wrong: len(in.Scenario.Wrong), Faults: []proof.Finding{}, Warnings: in.Warnings}
	for _, f := range c.Faults() {
		if f.Seed != 0 {
			f.See = fmt.Sprintf("ksim %s %s --seed %d", f.Subcommand, printable.ShellQuote(in.Word), f.Seed)
		}
		r.Verdict, r.Faults = runner.Fail, append(r.Faults, f)
	}
	return r
}

// Shrink holds the options of `ksim shrink`.
type Shrink struct {
	cli.Request
	Output cli.OutputFile // where to write the result; standard output by default
}

// Do looks for the smallest scenario that still fails in the same way, and writes it.
func (o *Shrink) Do(s *cli.Streams, words []string) error {
	work := cli.NewExecutor(s)
	o.AsWritten = true
	loaded, err := o.LoadWhole(s, words...)
	if err != nil {
		return err
	}
	in := loaded[0]
	if err := o.Output.Check(loaded); err != nil {
		return err
	}
	var tried atomic.Int64
	stop := s.Progress(func() string { return fmt.Sprintf("%s: %d changes tried", in.Name, tried.Load()) })
	var small *shrink.Result
	seed := in.Moment.Seed
	err = cli.Safely(func() (err error) {
		small, err = shrink.Minimize(in.Scenario, seed, func(n int) {
			tried.Store(int64(n))
			work.OnProgress(0)
		})
		return err
	})
	stop()
	if errors.Is(err, shrink.ErrPasses) {
		return fmt.Errorf("%s passes with seed %d; shrink wants a scenario that fails (ksim run "+
			"%s --runs 50 looks for a seed)", in.Word, seed, printable.ShellQuote(in.Word))
	}
	if err != nil {
		return cli.InternalError(err)
	}
	before, after := small.Before, small.After
	s.Note("%q still fails: %s", small.Fails, small.Detail)
	s.Note("left: %d of %s, %d of %s, %s of %s", after.Steps, story.CountNoun(before.Steps, "step"), after.Machines,
		story.CountNoun(before.Machines, "machine"), scenario.FormatClock(after.Length), scenario.FormatClock(before.Length))
	if o.Output.Path != "" {
		return o.Output.Write(small.Text)
	}
	_, err = cli.RawWriter(s.Out, s.OutTerm).Write(small.Text)
	return err
}

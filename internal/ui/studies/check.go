package studies

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/steps"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/proof"
	"ksim/internal/teach/shrink"
	"ksim/internal/ui/cli"
)

// CheckOptions holds the options of `ksim check`.
type CheckOptions struct {
	cli.LoadOptions
	Seeds  int
	Output cli.EnumFlagValue
}

// checkResult is the output of `ksim check -o json` for one scenario.
type checkResult struct {
	Scenario string `json:"scenario"`
	File     string `json:"file,omitempty"` // empty for a built-in scenario
	Seeds    int    `json:"seeds"`
	// VariantSeeds are the further seeds that were run, for the values under "vary" that the first ones do not select.
	VariantSeeds       []uint64        `json:"variantSeeds,omitempty"`
	Verdict            string          `json:"verdict"`
	Expectations       int             `json:"expectations"`
	Questions          int             `json:"questions"`
	SolutionCount      int             `json:"solutions"`
	WrongSolutionCount int             `json:"wrong"`
	Findings           []proof.Finding `json:"faults"`
	// Warnings do not fail the check.
	Warnings []source.Problem `json:"warnings"`
}

// Do runs the scenarios to test whether they teach what they claim, and reports where they do not.
func (o *CheckOptions) Do(s *cli.Streams, words []string) error {
	var all []*checkResult
	var others []string
	for _, word := range words {
		exam, err := cli.LoadExam(word, false)
		if err != nil {
			return err
		}
		if exam != nil {
			result, err := checkExam(s, exam)
			if err != nil {
				return err
			}
			all = append(all, result)
			for _, in := range exam.NamedDrills {
				others = append(others, in.Word)
			}
			continue
		}
		file, isCause := cli.ReadCause(word)
		if !isCause {
			others = append(others, word)
			continue
		}
		result, err := checkCause(cli.NewExecutor(s), file, o.Seeds)
		if err != nil {
			return err
		}
		all = append(all, result)
	}
	if len(others) == 0 {
		return o.writeResults(s, all)
	}
	words = others
	for _, word := range words {
		if cli.IsKubernetesObjectFile(word) {
			return fmt.Errorf("%s:1:1: this file has Kubernetes objects; want a scenario (ksim run tests objects)",
				word)
		}
	}
	work := cli.NewExecutor(s)
	o.KeepAllSections = true
	loaded, err := o.LoadIgnoringTime(s, words...)
	if err != nil {
		return err
	}
	cases := make([]proof.ScenarioVerifier, len(loaded))
	for i := range loaded {
		in := &loaded[i]
		in.Warnings = slices.Concat([]source.Problem{}, in.Warnings, in.SpoofableGradeWarnings())
		cli.Warn(s.Err, in.Warnings)
		cases[i] = proof.ScenarioVerifier{Scenario: in.Scenario}
	}
	if err := runScenarioVerifiers(work, cases, o.Seeds); err != nil {
		return cli.InternalError(err)
	}
	for i := range cases {
		result := newCheckResult(&cases[i], &loaded[i], o.Seeds)
		if err := result.checkStage(loaded[i].Scenario); err != nil {
			return cli.InternalError(err)
		}
		all = append(all, result)
	}
	return o.writeResults(s, all)
}

// writeResults prints the results, and returns an exit status if any check has failed.
func (o *CheckOptions) writeResults(s *cli.Streams, all []*checkResult) error {
	if o.Output == "json" {
		if err := cli.WriteDocuments(s.Out, "json", all); err != nil {
			return err
		}
	} else {
		if err := writeReport(layout.Page{Writer: s.Out, Width: math.MaxInt}, "check", all); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(all, func(c *checkResult) bool { return c.Verdict != runner.VerdictPass }) {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return nil
}

// seedsToCheck returns count consecutive seeds, followed by those that the scenario's other variants need.
func seedsToCheck(s *scenario.Scenario, count int) []uint64 {
	var seeds []uint64
	for n := range count {
		seeds = append(seeds, s.DefaultSeed()+uint64(n))
	}
	return append(seeds, s.SeedsForOtherVariants(seeds)...)
}

// runScenarioVerifiers runs all scenarios in parallel, each with at least count seeds.
func runScenarioVerifiers(work *cli.Executor, cases []proof.ScenarioVerifier, count int) error {
	type job struct {
		caseIndex, runIndex int
		seed                uint64
	}
	var jobs []job
	for i := range cases {
		seeds := seedsToCheck(cases[i].Scenario, count)
		cases[i].Runs = make([]*proof.SeedRun, len(seeds))
		for n, seed := range seeds {
			jobs = append(jobs, job{caseIndex: i, runIndex: n, seed: seed})
		}
	}
	ended := make([]atomic.Int64, len(cases)) // number of finished runs with steps, per scenario
	return work.ForEachParallel(len(jobs), "runs", func(i int) (err error) {
		c, seed := &cases[jobs[i].caseIndex], jobs[i].seed
		c.Runs[jobs[i].runIndex], err = proof.RunSeed(c.Scenario, seed, work.OnProgress)
		// the last run of a scenario starts its control runs and tricks
		if ended[jobs[i].caseIndex].Add(1) == int64(len(c.Runs)) && err == nil && !slices.Contains(c.Runs, nil) {
			if err = c.RunWithoutSteps(work.OnProgress); err == nil {
				err = c.TryCheats(work.OnProgress)
			}
		}
		if err != nil {
			return fmt.Errorf("%s with seed %d: %w", c.Scenario.Name, seed, err)
		}
		return nil
	})
}

func newCheckResult(c *proof.ScenarioVerifier, in *cli.ScenarioInput, seeds int) *checkResult {
	r := &checkResult{Scenario: in.Name, File: in.File(), Seeds: seeds, Verdict: runner.VerdictPass,
		Expectations: len(in.Expect), Questions: len(in.Questions), SolutionCount: len(in.Solutions),
		WrongSolutionCount: len(in.Scenario.WrongSolutions), Findings: []proof.Finding{}, Warnings: in.Warnings}
	for _, run := range c.Runs[seeds:] {
		r.VariantSeeds = append(r.VariantSeeds, run.Seed)
	}
	for _, f := range c.Findings() {
		if f.Seed != 0 {
			f.See = fmt.Sprintf("ksim %s %s --seed %d", f.Subcommand, printable.ShellQuote(in.Word), f.Seed)
		}
		r.Verdict, r.Findings = runner.VerdictFail, append(r.Findings, f)
	}
	return r
}

// checkStage adds a finding for each entry of the scenario's "stage" section that does not fit its run. Pages show the run
// with the scenario's own seed, so no other seed is tried.
func (r *checkResult) checkStage(s *scenario.Scenario) error {
	if len(s.Stage.Steps) == 0 {
		return nil
	}
	run, err := story.Simulate(s, s.DefaultSeed(), runner.Options{OmitEvents: true, Record: true})
	if err != nil {
		return err
	}
	var problems *source.Problems
	if errors.As(steps.Check(run), &problems) {
		r.Verdict = runner.VerdictFail
		for _, problem := range problems.List() {
			r.Findings = append(r.Findings, proof.Finding{Problem: problem})
		}
	}
	return nil
}

// ShrinkOptions holds the options of `ksim shrink`.
type ShrinkOptions struct {
	cli.LoadOptions
	Output cli.OutputFile // where to write the result; standard output by default
}

// Do looks for the smallest scenario that still fails in the same way, and writes it.
func (o *ShrinkOptions) Do(s *cli.Streams, words []string) error {
	work := cli.NewExecutor(s)
	o.KeepAllSections = true
	loaded, err := o.LoadIgnoringTime(s, words...)
	if err != nil {
		return err
	}
	in := loaded[0]
	if err := o.Output.Check(loaded); err != nil {
		return err
	}
	var tried atomic.Int64
	stop := s.ShowProgress(func() string { return fmt.Sprintf("%s: %d changes tried", in.Name, tried.Load()) })
	var small *shrink.Result
	seed := in.Moment.Seed
	err = cli.CallRecoveringPanic(func() (err error) {
		small, err = shrink.Minimize(in.Scenario, seed, func(n int) {
			tried.Store(int64(n))
			work.OnProgress(0)
		})
		return err
	})
	stop()
	if errors.Is(err, shrink.ErrScenarioPasses) {
		return fmt.Errorf("%s passes with seed %d; shrink needs a scenario that fails (ksim run "+
			"%s --runs 50 looks for a seed)", in.Word, seed, printable.ShellQuote(in.Word))
	}
	if err != nil {
		return cli.InternalError(err)
	}
	before, after := small.OriginalSize, small.MinimizedSize
	s.PrintNote("%q still fails: %s", small.FailingCheck, small.Detail)
	s.PrintNote("left: %d of %s, %d of %s, %s of %s", after.Steps, story.FormatCountWithNoun(before.Steps, "step"), after.Machines,
		story.FormatCountWithNoun(before.Machines, "machine"), scenario.FormatScenarioTime(after.Length), scenario.FormatScenarioTime(before.Length))
	if o.Output.Path != "" {
		return o.Output.Write(small.Text)
	}
	_, err = cli.RawWriter(s.Out, s.OutIsTerminal).Write(small.Text)
	return err
}

package studies

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"sync/atomic"

	"ksim/internal/load"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/steps"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/proof"
	"ksim/internal/teach/shrink"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// CheckOptions holds the options of `ksim check`.
type CheckOptions struct {
	cli.LoadOptions
	Seeds  int
	Batch  batch.Options
	Output cli.EnumFlagValue
}

// checkResult is the output of `ksim check -o json` for one scenario.
type checkResult struct {
	Scenario string `json:"scenario"`
	File     string `json:"file,omitempty"` // empty for a built-in scenario
	Seeds    int    `json:"seeds"`
	// VariantSeeds are the additional seeds that were run so that every value in the scenario's "vary" section is tested.
	VariantSeeds       []uint64        `json:"variantSeeds,omitempty"`
	Verdict            string          `json:"verdict"`
	Expectations       int             `json:"expectations"`
	Questions          int             `json:"questions"`
	SolutionCount      int             `json:"solutions"`
	WrongSolutionCount int             `json:"wrong"`
	Findings           []proof.Finding `json:"faults"`
	// Warnings and notices do not fail the check.
	Warnings  []source.Problem `json:"warnings"`
	Unmodeled []runner.Notice  `json:"unmodelled"` // inputs that ksim does not model, collected from the runs that include the scenario's steps
	// Interrupted means that some runs are missing. Seeds then counts those that finished, and the verdict is "fail" or "open".
	Interrupted bool `json:"interrupted,omitempty"`
}

// markInterrupted records that the check was stopped after the given number of seeds, so that it cannot pass.
func (r *checkResult) markInterrupted(seeds int) {
	r.Interrupted = true
	r.Seeds = seeds
	if r.Verdict == runner.VerdictPass {
		r.Verdict = runner.VerdictUndecided
	}
}

// Do runs the scenarios to test whether they teach what they claim, and reports where they do not.
func (o *CheckOptions) Do(s *cli.Streams, words []string) error {
	if o.Seeds > maxRuns {
		return fmt.Errorf("--seeds: %d, want at most %d", o.Seeds, maxRuns)
	}
	work := cli.NewExecutor(s)
	var examsAndCauses []func(*batch.Batch) (*checkResult, error)
	var files, scenarios []string
	hasCause := map[string]bool{}
	addCause := func(file scenario.Source, complaints []scenario.Source) {
		if hasCause[filepath.Clean(file.Name)] { // Several exams may share a folder.
			return
		}
		hasCause[filepath.Clean(file.Name)] = true
		examsAndCauses = append(examsAndCauses, func(b *batch.Batch) (*checkResult, error) { return checkCause(b, file, complaints, o.Seeds) })
	}
	for _, word := range words {
		exam, err := cli.LoadExam(word, false)
		if err != nil {
			return err
		}
		if exam != nil {
			files = append(files, word)
			examsAndCauses = append(examsAndCauses, func(b *batch.Batch) (*checkResult, error) { return checkExam(b, exam) })
			if exam.CauseFolder != "" {
				folder := filepath.Join(filepath.Dir(word), exam.CauseFolder)
				files = append(files, folder)
				causes, complaints := load.LibraryFilesIn(folder)
				for _, file := range causes {
					addCause(file, complaints)
				}
			}
			for _, in := range exam.NamedDrills {
				scenarios = append(scenarios, in.Word)
			}
		} else if file, isCause := cli.ReadRootCauseFile(word); isCause {
			files = append(files, word)
			complaints := load.ComplaintFilesForCause(file.Name)
			for _, complaint := range complaints {
				files = append(files, complaint.Name)
			}
			warnings, err := load.WarningsAboutComplaintsBeside(file.Name)
			if err != nil {
				return err
			}
			cli.Warn(s.Err, warnings)
			addCause(file, complaints)
		} else {
			scenarios = append(scenarios, word)
		}
	}
	loaded, err := o.loadScenarios(s, scenarios)
	if err != nil {
		return err
	}
	b, err := o.Batch.Start(work, func() []string {
		for i := range loaded {
			for _, seed := range seedsToCheck(loaded[i].Scenario, o.Seeds) {
				files = append(files, loaded[i].AllFiles(seed)...)
			}
		}
		return files
	})
	if err != nil {
		return err
	}
	defer b.PrintSummary()
	release := b.StopGracefully()
	defer release()
	var all []*checkResult
	for _, check := range examsAndCauses {
		result, err := check(b)
		if err != nil {
			return err
		}
		all = append(all, result)
	}
	results, err := checkScenarios(b, loaded, o.Seeds)
	release()
	all = append(all, results...)
	if b.StopReason() != nil {
		return b.ReportPartial(o.Output, partialCheckResult(s, all), cli.InternalError(err))
	}
	if err != nil {
		return cli.InternalError(err)
	}
	if b.IsShard() {
		return b.EndShard()
	}
	return o.writeResults(s, all)
}

// partialCheckResult returns the result of a command that was stopped.
func partialCheckResult(s *cli.Streams, all []*checkResult) cli.PartialResult {
	finished := 0
	for _, result := range all {
		if !result.Interrupted {
			finished++
		}
	}
	fillEmptyLists(all)
	return cli.PartialResult{
		Summary:         fmt.Sprintf("%d of %s finished.", finished, story.FormatCountWithNoun(len(all), "check")),
		FinishedResults: all,
		WriteText:       func(layout.Page) error { return writeCheckText(s, all) },
	}
}

// loadScenarios loads the scenarios to check, and prints their warnings.
func (o *CheckOptions) loadScenarios(s *cli.Streams, words []string) ([]cli.ScenarioInput, error) {
	for _, word := range words {
		if cli.IsKubernetesObjectFile(word) {
			return nil, fmt.Errorf("%s:1:1: this file has Kubernetes objects; want a scenario (ksim run tests objects)", word)
		}
	}
	o.KeepAllSections = true
	o.KeepFilesInMemory = o.Batch.StoresResults()
	loaded, err := o.LoadIgnoringTime(s, words...)
	if err != nil {
		return nil, err
	}
	for i := range loaded {
		in := &loaded[i]
		in.Warnings = slices.Concat(in.Warnings, in.SpoofableGradeWarnings())
		cli.Warn(s.Err, in.Warnings)
		s.NoteAssumptions(in.Scenario)
	}
	return loaded, nil
}

// checkScenarios checks each scenario with at least count seeds. With --shard, it checks only the scenarios assigned to
// this shard, and the results of the others are nil.
//
// A check compares the runs of a scenario with each other, so the result folder stores one result per scenario, not one per seed.
func checkScenarios(b *batch.Batch, loaded []cli.ScenarioInput, count int) ([]*checkResult, error) {
	var identities []batch.RunIdentity
	for i := range loaded {
		var digests []string
		for _, seed := range seedsToCheck(loaded[i].Scenario, count) {
			digests = append(digests, digestOfScenario(b, &loaded[i], seed))
		}
		name := fmt.Sprintf("%s --seeds %d", formatCommand([]string{"check", loaded[i].Word}), count)
		identities = append(identities, batch.RunIdentity{Name: name, InputDigest: batch.Digest(digests...)})
	}
	results := make([]*checkResult, len(loaded))
	var missing []int
	var err error
	if b.IsShard() {
		missing, err = batch.MissingShardRuns(b, identities)
	} else {
		results, missing, err = batch.Load[checkResult](b, identities)
	}
	if err != nil {
		return nil, err
	}
	cases := make([]proof.ScenarioVerifier, len(missing))
	for n, i := range missing {
		cases[n].Scenario = loaded[i].Scenario
	}
	err = runScenarioVerifiers(b, cases, count, func(n int) error {
		i := missing[n]
		results[i] = newCheckResult(&cases[n], &loaded[i], count, cases[n].Findings())
		if err := results[i].checkStageSection(loaded[i].Scenario); err != nil {
			return err
		}
		return b.Save(identities[i], results[i])
	})
	for n, i := range missing {
		if results[i] == nil && b.StopReason() != nil {
			c := &cases[n]
			c.Runs = batch.NonNilResults(c.Runs)
			results[i] = newCheckResult(c, &loaded[i], len(c.Runs), c.FindingsSoFar())
			results[i].markInterrupted(len(c.Runs))
		}
	}
	return results, err
}

// writeResults prints the results, and returns an exit status if any check has failed.
func (o *CheckOptions) writeResults(s *cli.Streams, all []*checkResult) error {
	if o.Output == "json" {
		fillEmptyLists(all)
		if err := cli.WriteDocuments(s.Out, "json", all); err != nil {
			return err
		}
	} else if err := writeCheckText(s, all); err != nil {
		return err
	}
	if slices.ContainsFunc(all, func(c *checkResult) bool { return c.Verdict != runner.VerdictPass }) {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return nil
}

// fillEmptyLists prepares results for JSON, which must have a list of notices even for exams and root causes.
func fillEmptyLists(all []*checkResult) {
	for _, result := range all {
		if result.Unmodeled == nil {
			result.Unmodeled = []runner.Notice{}
		}
	}
}

func writeCheckText(s *cli.Streams, all []*checkResult) error {
	for _, result := range all {
		s.PrintNotices(result.Scenario, result.Unmodeled)
	}
	return writeReport(layout.Page{Writer: s.Out, Width: math.MaxInt}, "check", all)
}

// withoutRepeatedAdvice returns a copy of the findings in which a Fix or See is empty if it repeats the last one shown.
func withoutRepeatedAdvice(findings []proof.Finding) []proof.Finding {
	var shown []proof.Finding
	var lastFix, lastSee string
	for _, f := range findings {
		if f.Fix == lastFix {
			f.Fix = ""
		}
		if f.See == lastSee {
			f.See = ""
		}
		lastFix = cmp.Or(f.Fix, lastFix)
		lastSee = cmp.Or(f.See, lastSee)
		shown = append(shown, f)
	}
	return shown
}

// seedsToCheck returns count consecutive seeds, followed by the seeds that select the remaining values of the scenario's "vary" section.
func seedsToCheck(s *scenario.Scenario, count int) []uint64 {
	var seeds []uint64
	for n := range count {
		seeds = append(seeds, s.DefaultSeed()+uint64(n))
	}
	return append(seeds, s.SeedsForOtherVariants(seeds)...)
}

// runScenarioVerifiers runs all scenarios in parallel, each with at least count seeds. It calls done with the index of each
// scenario whose runs have all ended.
func runScenarioVerifiers(work *batch.Batch, cases []proof.ScenarioVerifier, count int, done func(i int) error) error {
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
		if work.HasFailedToSave() { // Further runs would be wasted.
			return nil
		}
		c, seed := &cases[jobs[i].caseIndex], jobs[i].seed
		defer work.MarkRunning(c.Scenario.Name)()
		onProgress, stopTracking := work.TrackRun(cli.ExpectedEnd(c.Scenario))
		defer stopTracking()
		run, err := proof.RunSeed(c.Scenario, seed, onProgress)
		if err == nil && work.StopReason() == nil {
			c.Runs[jobs[i].runIndex] = run
		}
		// After a scenario's last run, repeat it without its steps as a control, and try to earn its drill's points by cheating.
		if ended[jobs[i].caseIndex].Add(1) == int64(len(c.Runs)) && err == nil && !slices.Contains(c.Runs, nil) {
			if err = c.RunWithoutSteps(work.OnProgress); err == nil {
				err = c.TryCheats(work.OnProgress)
			}
			if err == nil && work.StopReason() == nil {
				return done(jobs[i].caseIndex)
			}
		}
		if err != nil {
			return fmt.Errorf("%s with seed %d: %w", c.Scenario.Name, seed, err)
		}
		return nil
	})
}

func newCheckResult(c *proof.ScenarioVerifier, in *cli.ScenarioInput, seeds int, findings []proof.Finding) *checkResult {
	r := &checkResult{Scenario: in.Name, File: in.File(), Seeds: seeds, Verdict: runner.VerdictPass,
		Expectations: len(in.Expect), Questions: len(in.Questions), SolutionCount: len(in.Solutions),
		WrongSolutionCount: len(in.Scenario.WrongSolutions), Findings: []proof.Finding{}, Warnings: append([]source.Problem{}, in.Warnings...)}
	for _, run := range c.Runs {
		r.Unmodeled = runner.MergeNotices(r.Unmodeled, run.Result.Unmodeled)
	}
	for _, run := range c.Runs[seeds:] {
		r.VariantSeeds = append(r.VariantSeeds, run.Seed)
	}
	for _, f := range findings {
		if f.Seed != 0 {
			f.See = fmt.Sprintf("ksim %s %s --seed %d", f.Subcommand, printable.ShellQuote(in.Word), f.Seed)
			if f.Subcommand == "run" && in.IsChangedBuiltin() { // otherwise ksim run leaves out the expectations
				f.See += " --expect"
			}
		}
		r.Verdict, r.Findings = runner.VerdictFail, append(r.Findings, f)
	}
	return r
}

// checkStageSection adds a finding for each entry of the scenario's "stage" section that does not fit its run. Pages show the run
// with the scenario's own seed, so no other seed is tried.
func (r *checkResult) checkStageSection(s *scenario.Scenario) error {
	if len(s.Stage.Steps) == 0 {
		return nil
	}
	run, err := story.Simulate(s, s.DefaultSeed(), runner.Options{OmitEvents: true, RecordAnimation: true})
	if err != nil {
		return err
	}
	if problems, ok := errors.AsType[*source.Problems](steps.Check(run)); ok {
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
	if path := o.Output.Path; path == "json" || path == "yaml" { // In other commands, -o chooses a format.
		return fmt.Errorf("--output: %s is a format, but shrink always writes YAML; want a file, such as small.yaml or ./%[1]s", path)
	}
	if o.Output.Path == "-" {
		o.Output.Path = ""
	}
	work := cli.NewExecutor(s)
	o.KeepAllSections = true
	loaded, err := o.LoadIgnoringTime(s, words...)
	if err != nil {
		return err
	}
	in := loaded[0]
	if err := o.Output.CheckSafeToWrite(loaded); err != nil {
		return err
	}
	if in.IsFromKubernetesObjects() {
		return fmt.Errorf("%s holds Kubernetes objects; want a scenario, which can name the file under manifests", in.Word)
	}
	s.WarnAboutScenario(in.Scenario)
	var tried atomic.Int64
	stop := s.ShowProgress(func() string { return fmt.Sprintf("%s: %d changes tried", in.Name, tried.Load()) })
	var small *shrink.Result
	seed := in.ParsedArg.Seed
	release := work.StopGracefully()
	err = cli.CallRecoveringPanic(func() (err error) {
		small, err = shrink.Minimize(in.Scenario, seed, func(n int) bool {
			tried.Store(int64(n))
			return work.OnProgress(0)
		})
		return err
	})
	release()
	stop()
	if errors.Is(err, runner.ErrInterrupted) {
		if small == nil {
			s.PrintNote("%s: stopped before the failure was reproduced, so nothing is written", in.Word)
			return work.StopReason()
		}
		const mark = "PARTIAL RESULT: ksim shrink was stopped. This is the smallest failing scenario so far."
		s.PrintNote("%s", mark)
		small.Text = append([]byte("# "+mark+"\n"), small.Text...)
		err = nil
	}
	if errors.Is(err, shrink.ErrScenarioPasses) {
		return fmt.Errorf("%s passes with seed %d; shrink needs a scenario that fails (%s --runs 50 looks for a seed)",
			in.Word, seed, runCommandLineFor(&in, o.SetFlagValues))
	}
	if errors.Is(err, shrink.ErrCopiedCluster) {
		field := "cluster.dump"
		if in.Cluster.EtcdSnapshotFile != "" {
			field = "cluster.from"
		}
		return fmt.Errorf("%s: %s: a copy of a cluster cannot be shrunk; want a scenario with its own machines and manifests",
			in.Word, field)
	}
	if errors.Is(err, shrink.ErrNotSelfContained) {
		return fmt.Errorf("%s cannot be shrunk: %v", in.Word, err)
	}
	if err != nil {
		return cli.InternalError(err)
	}
	before, after := small.OriginalSize, small.MinimizedSize
	s.PrintNote("%q still fails: %s", small.FailingCheck, small.Detail)
	if small.Explanation != "" {
		s.PrintNote("%s", small.Explanation)
	}
	s.PrintNote("left: %d of %s, %d of %s, %s of %s", after.Steps, story.FormatCountWithNoun(before.Steps, "step"), after.Machines,
		story.FormatCountWithNoun(before.Machines, "machine"), scenario.FormatScenarioTime(after.Length), scenario.FormatScenarioTime(before.Length))
	s.PrintNotices(in.Name, small.Unmodeled)
	if o.Output.Path != "" {
		return cmp.Or(o.Output.Write(small.Text), work.StopReason())
	}
	_, err = cli.RawWriter(s.Out, s.OutIsTerminal).Write(small.Text)
	return cmp.Or(err, work.StopReason())
}

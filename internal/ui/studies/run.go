// Package studies implements the commands that run and compare many simulations: across seeds, settings, topologies and
// failures of the user's own cluster. It also implements ksim check, shrink, verify and why.
//
// Reporting a run is left to internal/report/story, and the measurements to the packages outage, whatif, proof and
// shrink.
//
// Results never depend on how many cores or machines executed the runs. Package batch keeps and distributes them.
//
// Start reading at RunOptions.Do.
package studies

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/report/layout"
	"ksim/internal/report/pages"
	"ksim/internal/report/printable"
	"ksim/internal/report/stage"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

//go:embed *.txt
var templateFS embed.FS // read-only

// writeReport writes a report from the named template.
func writeReport(page layout.Page, name string, data any) error {
	text, err := templateFS.ReadFile(name + ".txt")
	if err != nil {
		return err
	}
	return page.Render(string(text), templateFuncs, data)
}

// RunOptions holds the options of `ksim run`.
type RunOptions struct {
	cli.LoadOptions
	cli.StrictOption
	Runs          int
	Output, Color cli.EnumFlagValue
	Experiment    cli.EnumFlagValue
	Until         *time.Duration // nil means the end of the scenario
	HTML, SVG     cli.OutputFile
	JUnit         cli.OutputFile
	Verbose       bool
	Batch         batch.Options
}

// representativeRuns returns one run per scenario for display: the first that failed, or else the first.
func representativeRuns(groups [][]*story.RunRecord) (runs []*story.RunRecord) {
	for _, g := range groups {
		failed := slices.IndexFunc(g, func(r *story.RunRecord) bool { return !r.Passed })
		runs = append(runs, g[max(failed, 0)])
	}
	return runs
}

// maxRuns is the largest value of --runs. A heuristic: the report needs a summary of each run in memory.
const maxRuns = 100_000

// Do runs the scenarios, and reports what happened.
func (o *RunOptions) Do(s *cli.Streams, words []string) error {
	if ptr.Deref(o.Until, 1) == 0 {
		return errors.New("--until: 0, want 1ms or more")
	}
	if o.Runs > maxRuns {
		return fmt.Errorf("--runs: %d, want at most %d", o.Runs, maxRuns)
	}
	work := cli.NewExecutor(s)
	o.SkipValidation = true
	o.KeepFilesInMemory = o.Batch.StoresResults()
	if o.Experiment == "" && o.Batch.PrintsReport() {
		for _, file := range []cli.OutputFile{o.HTML, o.SVG, o.JUnit} {
			file.DiscardEarlierReport()
		}
	}
	stopProgress := s.ShowLoading(words)
	o.EndOfActions = o.Until
	loaded, err := o.LoadUpToTime(words...)
	stopProgress()
	if err != nil {
		return err
	}
	for i := range loaded {
		in := &loaded[i]
		if in.HasActions() && o.Runs > 1 { // The commands are replayed with one seed, which fixes the scenario's variant and its times.
			return fmt.Errorf("%s: --runs does not take do=; open the link with ksim play, save the session, and run that file", in.Word)
		}
		in.NoteWhatActionsReplace(s, o.Until)
		in.ReplaceTime(s, "--until", o.Until)
	}
	if o.Experiment != "" {
		return o.writeExperiment(s, work, loaded)
	}
	if err := o.checkFiles(loaded); err != nil {
		return err
	}
	if o.Verbose && o.Runs > 1 && o.Output == "text" && o.Batch.PrintsReport() {
		s.PrintNote("note: --verbose adds nothing to the text report of several runs; choose one run with --seed, or use -o json")
	}
	var all []cli.ScenarioInput
	for i := range loaded {
		in := loaded[i]
		cli.Warn(s.Err, in.Warnings)
		s.NoteAssumptions(in.Scenario)
		if highest := math.MaxUint64 - uint64(o.Runs-1); in.ParsedArg.Seed > highest {
			return fmt.Errorf("--runs: %d, but the seeds would overflow; want a first seed of at most %d", o.Runs, highest)
		}
		for range o.Runs {
			all = append(all, in)
			in.ParsedArg.Seed++
		}
	}
	b, err := o.Batch.Start(work, filesWithBaselinesOf(all, o.Runs))
	if err != nil {
		return err
	}
	defer b.PrintSummary()
	source := &scenarioRuns{Batch: b, options: o, stored: map[*story.RunRecord]*storedRun{}, firstFailures: map[int]int{}}
	if b.IsShard() {
		return source.simulateShardRuns(all)
	}
	began := time.Now()
	// Omit traces unless they are needed: text output does not use them, and hundreds in one document are not useful.
	quiet := o.Output == "text" || o.Runs > 1 && o.Output != "jsonl" && !o.Verbose
	defer work.StopGracefully()() // stays in effect while the report is written, which can take seconds
	runs, failed := source.runAll(progressLabel(loaded), all, runner.Options{AllEvents: o.Verbose, OmitEvents: quiet,
		RecordAnimation: o.needsRecording() && o.Runs == 1, KeepPartialResult: o.Runs == 1})
	wall := time.Since(began)
	if errors.Is(failed, work.StopReason()) {
		failed = nil
	}
	var groups [][]*story.RunRecord // one group per scenario, with a run for each seed; if no run finished, the group has one placeholder record
	var commands []string           // for each group, the command that repeats one of its runs
	var notStarted error
	for i, in := range loaded {
		commands = append(commands, runCommandLineFor(&in, o.SetFlagValues))
		group := source.runsToReport(runs[i*o.Runs:(i+1)*o.Runs], work.StopReason() != nil)
		if len(group) == 0 {
			if work.StopReason() != nil {
				s.PrintNote("%s: stopped before it had a result", in.Word)
			}
			why := "before there was a result"
			if work.StopReason() == nil && b.HasFailedToSave() {
				why = "because results could not be saved"
			}
			groups = append(groups, placeholderRuns(&in, why))
			continue
		}
		if err := in.CheckClusterStarted(group...); err != nil {
			notStarted = errors.Join(notStarted, err)
			groups = append(groups, placeholderRuns(&in, "because its cluster did not come up"))
			continue
		}
		if in.ParsedArg.HasTime { // --until is only an upper limit.
			in.WarnIfEndedBefore(s, in.ParsedArg.StartAt, group...)
		}
		if len(group) == o.Runs {
			failed = errors.Join(failed, compareWithBaseline(source, in, group))
		}
		if err := source.rerunShownRunIfNeeded(in, group); err != nil {
			return cmp.Or(work.StopReason(), cli.InternalError(err))
		}
		addFileWarnings(&in, group)
		groups = append(groups, group)
	}
	if !slices.ContainsFunc(representativeRuns(groups), (*story.RunRecord).HasResult) {
		return cmp.Or(cli.InternalError(failed), notStarted, work.StopReason())
	}
	source.isPartial = work.StopReason() != nil ||
		slices.ContainsFunc(representativeRuns(groups), func(r *story.RunRecord) bool { return r.Interruption != "" })
	if source.isPartial && (o.Output == "film" || o.SVG.Path != "") {
		s.PrintNote("note: no animation or film is written, because it could not show that the result is partial")
	}
	unsaved := o.writeFiles(groups, source.isPartial) // The report is printed even if a file cannot be written.
	if err := o.printReport(s, source, groups, commands, wall); err != nil {
		return err
	}
	if err := cmp.Or(unsaved, cli.InternalError(failed), notStarted, work.StopReason()); err != nil {
		return err
	}
	if slices.ContainsFunc(representativeRuns(groups), func(r *story.RunRecord) bool { return !r.Passed }) {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return o.CheckNotices(story.NoticesOf(slices.Concat(groups...)))
}

// addFileWarnings gives the runs of a user's own file the warnings about that file.
func addFileWarnings(in *cli.ScenarioInput, runs []*story.RunRecord) {
	if in.File() == "" {
		return
	}
	var warnings []string
	for _, warning := range in.WarningsBesidesNotices() {
		warnings = append(warnings, printable.EscapeLine(warning.String()))
	}
	for _, run := range runs {
		run.FileWarnings = warnings
	}
}

// progressLabel names the runs of the given scenarios in the progress line. It says if more runs may follow, because the time left does not
// include those.
func progressLabel(loaded []cli.ScenarioInput) string {
	label := loaded[0].Name
	if len(loaded) > 1 {
		label = "runs"
	}
	if slices.ContainsFunc(loaded, func(in cli.ScenarioInput) bool { return hasBaseline(&in) }) {
		label += " (a comparison may follow)"
	}
	return label
}

// placeholderRuns returns what the report shows for a scenario without a result. why follows the word "interrupted".
func placeholderRuns(in *cli.ScenarioInput, why string) []*story.RunRecord {
	return []*story.RunRecord{{Name: in.Name, Source: in.Source, File: in.File(), Seed: in.ParsedArg.Seed, Interruption: why}}
}

// runCommandLineFor returns the command that runs a scenario with the same settings and checks. settings holds the values of --set.
func runCommandLineFor(in *cli.ScenarioInput, settings []string) string {
	if in.IsFromKubernetesObjects() && len(in.Words) > 1 { // List all arguments, because in.Source has only the first.
		return formatRunCommand(in.Words, settings)
	}
	command := formatRunCommand([]string{in.Source}, nil)
	if in.IsChangedBuiltin() && in.ChecksExpectations() {
		command += " --expect"
	}
	return command
}

// needsRecording reports whether the output shows the messages and timers of a run.
func (o *RunOptions) needsRecording() bool {
	return o.Output == "film" || o.HTML.Path != "" || o.SVG.Path != ""
}

// hasBaseline reports whether the user has changed a scenario's settings, so that its runs are compared with runs of the original scenario.
// Those get the same duration, so there is nothing to compare if only that has changed.
func hasBaseline(in *cli.ScenarioInput) bool {
	return in.HasOverridesBesidesDuration() && !in.IsFromKubernetesObjects()
}

// compareWithBaseline attaches a comparison with the unchanged scenario to the runs of a scenario with changed
// settings. If the runs for that are stopped or fail, it marks the given runs as interrupted. An error means that ksim itself failed.
func compareWithBaseline(source *scenarioRuns, in cli.ScenarioInput, runs []*story.RunRecord) error {
	if !hasBaseline(&in) || runs[0].Duration == 0 {
		return nil
	}
	markInterrupted := func() {
		for _, run := range runs {
			run.Interruption = cmp.Or(run.Interruption, "before the comparison with the unchanged scenario")
		}
	}
	if source.StopReason() != nil {
		markInterrupted()
		return nil
	}
	baseline := story.Baseline{RunScenarios: func(all []*scenario.Scenario, seeds []uint64) ([]*story.RunRecord, error) {
		inputs := slices.Repeat([]cli.ScenarioInput{in}, len(all))
		for i := range inputs {
			inputs[i].Scenario, inputs[i].ParsedArg.Seed = all[i], seeds[i]
		}
		return source.runAll(in.Name+", runs to compare with", inputs, runner.Options{OmitEvents: true})
	}}
	diff, err := baseline.Compare(in.Scenario, runs)
	if source.StopReason() != nil {
		markInterrupted()
		return nil
	}
	if errors.Is(err, story.ErrInvalidBaseline) || errors.Is(err, story.ErrBaselineTooLarge) {
		source.PrintNote("note: no comparison, because %v", err)
		return nil
	}
	if err != nil {
		markInterrupted()
		return err
	}
	for _, run := range runs {
		run.Diff = diff
	}
	return nil
}

// checkFiles checks that the files of --html, --svg and --junit can be written.
func (o *RunOptions) checkFiles(loaded []cli.ScenarioInput) error {
	if o.Batch.Shard != "" { // A shard writes no report files, and may run on another machine.
		return nil
	}
	if o.SVG.Path != "" && len(loaded) > 1 {
		return fmt.Errorf("--svg: %d scenarios, want one: an animation shows one run", len(loaded))
	}
	files := []cli.OutputFile{o.HTML, o.SVG, o.JUnit}
	for i, file := range files {
		if err := cmp.Or(file.CheckSafeToWrite(loaded), file.CheckReplacesNoYAML(nil)); err != nil {
			return err
		}
		for _, earlier := range files[:i] {
			if file.IsSameAs(earlier) {
				return fmt.Errorf("--%s and --%s: both write %s", earlier.Flag, file.Flag, earlier.Path)
			}
		}
	}
	return nil
}

// writeAnimation writes the file of --svg.
func (o *RunOptions) writeAnimation(run *story.RunRecord) error {
	scene := pages.NewScene(run)
	if scene == nil {
		return errors.New("--svg: the run did not begin, so there is nothing to show")
	}
	var image bytes.Buffer
	if err := stage.WriteSVG(&image, scene, cmp.Or(run.Title, run.Name)); err != nil {
		return fmt.Errorf("--svg: %w", err)
	}
	return o.SVG.Write(image.Bytes())
}

// writeFiles writes the files of --html, --svg and --junit, each even if another one fails. isPartial is true if runs or their recordings
// are missing.
func (o *RunOptions) writeFiles(groups [][]*story.RunRecord, isPartial bool) error {
	err := writeReportFile(o.HTML, pages.HTML, representativeRuns(groups))
	if o.SVG.Path != "" && !isPartial {
		err = errors.Join(err, o.writeAnimation(representativeRuns(groups)[0]))
	}
	runs := slices.Concat(groups...)
	for _, run := range runs {
		run.IsStrict = o.Strict
	}
	return errors.Join(err, writeReportFile(o.JUnit, story.JUnit, runs))
}

// writeReportFile renders runs into a file. It does nothing if the file's flag is not given.
func writeReportFile(file cli.OutputFile, render func(io.Writer, []*story.RunRecord) error, runs []*story.RunRecord) error {
	if file.Path == "" {
		return nil
	}
	var report bytes.Buffer
	if err := render(&report, runs); err != nil {
		return cli.InternalError(err)
	}
	return file.Write(report.Bytes())
}

// printReport prints the report. Each group has the runs of one scenario.
func (o *RunOptions) printReport(s *cli.Streams, source *scenarioRuns, groups [][]*story.RunRecord, commands []string,
	wall time.Duration) error {
	if o.Output == "film" {
		if source.isPartial {
			return nil
		}
		if o.Runs > 1 {
			s.PrintNote("note: a film shows one of the runs: the first that failed, or else the first")
		}
		var films []*pages.FilmDocument
		for _, run := range representativeRuns(groups) {
			films = append(films, pages.NewFilmDocument(run))
		}
		// The output of -o film has only one run per scenario, but --strict fails on unmodelled inputs in any run, so print the notices of all
		// runs.
		for _, runs := range groups {
			s.PrintNotices(runs[0].Name, story.NoticesOf(runs))
		}
		return cli.WriteDocuments(s.Out, "json", films)
	}
	if o.Output != "text" {
		out := s.Out
		if o.Output == "yaml" { // bypass sanitizing: YAML would not decode an escape such as \u202e as JSON does
			out = cli.RawWriter(out, s.OutIsTerminal)
		}
		return cli.WriteDocuments(out, o.Output, o.outputDocuments(groups))
	}
	style := s.Style(o.Color)
	style.FullOutput = o.Verbose
	for i, g := range groups {
		if i > 0 {
			fmt.Fprintln(s.Out)
		}
		if len(groups) > 1 { // print the source, because two files may have scenarios with the same name
			fmt.Fprintf(s.Out, "==> %s <==\n", g[0].Source)
		}
		switch first := g[0]; {
		case !first.HasResult():
			fmt.Fprintln(s.Out, "interrupted", first.Interruption)
		case o.Runs > 1:
			story.WriteSeedStatistics(s.Out, g, commands[i], wall, style)
		case first.IsSummary():
			fmt.Fprint(s.Out, cmp.Or(source.storedStory(first), "interrupted before the timeline was ready\n"))
		default:
			writeStory(s.Out, first, style)
		}
	}
	return nil
}

// writeStory writes the text report of one run. With style.FullOutput, all events come first.
func writeStory(w io.Writer, run *story.RunRecord, style story.Style) {
	if style.FullOutput {
		story.WriteEvents(w, run, style)
		fmt.Fprintln(w)
	}
	story.WriteText(w, run, style)
}

// multiRunDocument is the machine-readable output for several runs of one scenario.
type multiRunDocument struct {
	File        string            `json:"file,omitempty"` // set only if several scenarios were requested
	Scenario    string            `json:"scenario"`
	Seed        uint64            `json:"seed"`
	Runs        int               `json:"runs"`
	Verdict     string            `json:"verdict"`
	Interrupted bool              `json:"interrupted,omitempty"` // runs are missing, or the comparison is
	Passed      int               `json:"passed"`
	Statistics  []story.Statistic `json:"figures"`
	Unmodeled   []runner.Notice   `json:"unmodelled"` // inputs that ksim does not model, collected from all runs
	Results     []runResult       `json:"results"`
	changedSettingsSection
}

// singleRunDocument is the machine-readable output for one run.
type singleRunDocument struct {
	File string `json:"file,omitempty"` // distinguishes scenarios with the same name in different files
	runResult
	Interrupted bool `json:"interrupted,omitempty"` // the run was stopped before its end, or the comparison is missing
	changedSettingsSection
}

// SplitOffEvents implements cli.DocumentWithEvents.
func (d singleRunDocument) SplitOffEvents() (rest any, events []runner.TraceEventJSON) {
	withoutEvents := *d.Result
	withoutEvents.Events = nil
	events = d.Events
	d.Result = &withoutEvents
	return d, events
}

// missingRunsDocument stands for the runs of a scenario that have no result, so that the output does not look complete.
type missingRunsDocument struct {
	File        string `json:"file,omitempty"`
	Scenario    string `json:"scenario"`
	Verdict     string `json:"verdict"`     // always runner.VerdictUndecided
	Interrupted bool   `json:"interrupted"` // always true
	MissingRuns int    `json:"missingRuns"`
	Reason      string `json:"reason,omitempty"` // why the scenario has no result at all
}

// runResult is what the machine-readable output says about each run.
type runResult struct {
	*runner.Result
	LargeFailure *story.LargeFailure `json:"largeFailure,omitempty"`
	EarlyEnd     string              `json:"earlyEnd,omitempty"`
}

func newRunResult(run *story.RunRecord) runResult {
	return runResult{run.ResultForOutput(), story.DescribeLargeFailure(run), run.DescribeEarlyEnd()}
}

// changedSettingsSection is the part of an output document that describes changed settings.
type changedSettingsSection struct {
	Description string              `json:"changed,omitempty"`
	Remarks     []string            `json:"remarks,omitempty"`
	Comparison  *story.BaselineDiff `json:"comparison,omitempty"`
}

// outputDocuments returns the machine-readable output. Several runs of a scenario form one document with statistics for every
// metric. With JSON lines, or one run per scenario, each run is its own document.
func (o *RunOptions) outputDocuments(groups [][]*story.RunRecord) (all []any) {
	for _, g := range groups {
		file := ""
		if len(groups) > 1 {
			file = g[0].File
		}
		missing := missingRunsDocument{File: file, Scenario: g[0].Name, Verdict: runner.VerdictUndecided, Interrupted: true, MissingRuns: o.Runs}
		if !g[0].HasResult() {
			missing.Reason = "interrupted " + g[0].Interruption
			all = append(all, missing)
			continue
		}
		changes := changedSettingsSection{Description: g[0].Changed, Remarks: g[0].Remarks, Comparison: g[0].Diff}
		if o.Runs == 1 || o.Output == "jsonl" {
			for _, run := range g {
				all = append(all, singleRunDocument{File: file, runResult: newRunResult(run), changedSettingsSection: changes,
					Interrupted: run.Interruption != "" && len(g) == o.Runs}) // Missing runs get a document of their own.
			}
			if len(g) < o.Runs {
				missing.MissingRuns -= len(g)
				all = append(all, missing)
			}
			continue
		}
		d := multiRunDocument{File: file, Scenario: g[0].Result.Scenario, Seed: g[0].Seed, Runs: len(g), Verdict: runner.VerdictPass,
			Statistics: story.StatisticsAcrossSeeds(g), Unmodeled: story.NoticesOf(g), changedSettingsSection: changes}
		if g[0].Interruption != "" {
			d.Interrupted = true
			d.Verdict = runner.VerdictUndecided
		}
		for _, run := range g {
			d.Results = append(d.Results, newRunResult(run))
			switch {
			case run.Unjudged:
				d.Verdict = runner.VerdictUndecided
			case run.Passed:
				d.Passed++
			default:
				d.Verdict = runner.VerdictFail
			}
		}
		all = append(all, d)
	}
	return all
}

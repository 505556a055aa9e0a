package studies

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/plan/experiment"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// writeExperiment writes a scenario as an experiment for a real cluster, with the timeline that its runs predict.
func (o *RunOptions) writeExperiment(s *cli.Streams, work *cli.Executor, loaded []cli.ScenarioInput) error {
	given := s.Command.Flags().Changed
	for _, flag := range []string{"output", "html", "svg", "junit", "verbose", "expect", "results", "shard", "kubernetes-job", "image", "claim"} {
		if given(flag) {
			return fmt.Errorf("--experiment writes its own document; it cannot be combined with --%s", flag)
		}
	}
	if len(loaded) > 1 {
		return fmt.Errorf("--experiment: want one scenario, but got %d", len(loaded))
	}
	in := loaded[0]
	s.WarnAboutScenario(in.Scenario)
	s.NoteAssumptions(in.Scenario)
	runs := make([]*experiment.RecordedRun, experiment.DefaultSeedCount)
	if given("runs") {
		if o.Runs < 2 {
			return fmt.Errorf("--runs: %d, but a tolerance needs at least 2 runs", o.Runs)
		}
		runs = make([]*experiment.RecordedRun, o.Runs)
	}
	record := func(i int) error {
		run, err := experiment.RecordScenarioRun(in.Scenario, runner.Options{Seed: new(in.ParsedArg.Seed + uint64(i)),
			StopAt: in.ParsedArg.StartAt, Progress: work.OnProgress})
		if err == nil {
			runs[i] = run
		}
		return err
	}
	write := func(runs []*experiment.RecordedRun) (string, error) {
		timeline, err := experiment.PredictTimeline(in.Source, runs)
		if err != nil {
			return "", fmt.Errorf("%s cannot be an experiment: %v", in.Word, err)
		}
		document, err := experiment.RenderBashScript(runs, timeline)
		if err != nil {
			return "", fmt.Errorf("%s cannot be written for --experiment %s:\n%v", in.Word, o.Experiment, err)
		}
		return document, nil
	}
	err := record(0)
	if errors.As(err, new(*runner.ClusterNotReadyError)) || errors.As(err, new(*runner.ManifestsRejectedError)) {
		return cli.StatusErrorf(cli.ExitFailed, "%s: %v", in.Word, err)
	}
	if err != nil {
		return cli.InternalError(err)
	}
	if _, err := write(runs[:1]); err != nil { // reject untranslatable scenarios before spending time on the other runs
		return err
	}
	if end := runs[0].Duration(); in.ParsedArg.HasTime && end < in.ParsedArg.StartAt {
		in.WarnAboutTimeAfterEnd(s, in.ParsedArg.StartAt, end)
	}
	release := work.StopGracefully()
	err = work.ForEachParallel(len(runs)-1, in.Name, func(i int) error { return record(i + 1) })
	release()
	if work.StopReason() != nil {
		return work.ReportPartial(o.Experiment, partialExperiment(in.Source, runs), cli.InternalError(err))
	}
	if err != nil {
		return cli.InternalError(err)
	}
	document, err := write(runs)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(cli.RawWriter(s.Out, s.OutIsTerminal), document); err != nil {
		return err
	}
	for _, failure := range experiment.StepFailures(runs) {
		s.PrintNote("%s", printable.EscapeLine(in.Name+": warning: "+failure))
	}
	var notices []runner.Notice
	for _, run := range runs {
		notices = runner.MergeNotices(notices, run.Notices())
	}
	s.PrintNotices(in.Name, notices)
	return o.CheckNotices(notices)
}

// partialExperiment returns the timeline predicted by the runs that finished before the command was stopped. Unfinished runs are nil;
// runs[0] is always finished.
func partialExperiment(source string, runs []*experiment.RecordedRun) cli.PartialResult {
	finished := batch.NonNilResults(runs)
	summary := fmt.Sprintf("%d of %d runs finished. Their times are shown without tolerances, which could be too narrow. "+
		"To accept fewer runs, use --runs.", len(finished), len(runs))
	return cli.PartialResult{Summary: summary, WriteText: func(page layout.Page) error {
		timeline, err := experiment.PredictTimeline(source, finished)
		if err != nil {
			return err
		}
		rows := [][]string{{"", "", "TIME", "AFTER"}}
		for _, step := range timeline.Steps {
			for _, e := range step.Expect {
				what := describeVerdictRow(experiment.ReportRow{Event: e.Event, Subject: e.Subject, Probe: e.Probe, Metric: e.Metric})
				if e.Optional {
					what += " (optional)"
				}
				expected := formatTenthsOfSecond((*runner.Seconds)(cmp.Or(e.ExpectedDelay, e.ExpectedValue)))
				rows = append(rows, []string{e.ID, what, cmp.Or(expected, "any"), cmp.Or(e.AfterEntryID, step.ID)})
			}
		}
		page.Table(rows)
		return nil
	}}
}

// VerifyOptions holds the options of `ksim verify`.
type VerifyOptions struct {
	Filename, Machine []string
	Start             string
	Until             *time.Duration
	Output            cli.EnumFlagValue
}

// Do compares the observations from a real cluster with the expected timeline.
func (o *VerifyOptions) Do(s *cli.Streams, words []string) error {
	read := func(file string) ([]byte, error) {
		if file == "-" {
			return files.ReadText(s.In, files.MaxFileSize)
		}
		data, err := files.Read(file, files.MaxFileSize)
		if err != nil {
			return nil, fmt.Errorf("%s: %s", file, files.ErrorTextWithoutPath(err))
		}
		return data, nil
	}
	inputs := slices.Concat(o.Filename, words[1:])
	if len(inputs) == 0 {
		return errors.New("ksim verify: want the observed events or probes, as in -f events.json probes.log")
	}
	hints := experiment.VerifyOptions{Until: o.Until, MachineAliases: map[string]string{}}
	for _, pair := range o.Machine {
		name, real, _ := strings.Cut(pair, "=")
		if name == "" || real == "" {
			return fmt.Errorf("--machine: %q, want NAME=NODE, such as worker-1=node-a", pair)
		}
		if other := hints.MachineAliases[real]; other != "" && other != name {
			return fmt.Errorf("--machine: %s is both %s and %s; want one machine for each node", real, other, name)
		}
		hints.MachineAliases[real] = name
	}
	if o.Start != "" {
		var err error
		hints.Start, err = experiment.ParseTime(o.Start)
		if err != nil {
			return fmt.Errorf("--start: %v", err)
		}
	}
	expected, err := read(words[0])
	if err != nil {
		return err
	}
	timeline, err := experiment.ReadTimeline(words[0], expected)
	if err != nil {
		return err
	}
	seen := experiment.NewObservation()
	for _, file := range inputs {
		data, err := read(file)
		if err != nil {
			return err
		}
		if err := seen.Read(file, data); err != nil {
			return err
		}
	}
	report, err := experiment.Verify(timeline, seen, hints)
	if err != nil {
		return err
	}
	if o.Output == "json" {
		if err := cli.WriteJSON(s.Out, report); err != nil {
			return err
		}
	} else {
		printVerdicts(layout.Page{Writer: s.Out, Width: s.Style("never").Width}, timeline, report)
	}
	if report.Verdict != runner.VerdictPass {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return nil
}

func printVerdicts(page layout.Page, t *experiment.Timeline, r *experiment.Report) {
	if r.FirstStepTime.IsZero() {
		page.Print("Time zero is not known: %s.", r.FirstStepTimeSource)
	} else {
		page.Print("Time zero is %s, from %s.", r.FirstStepTime.UTC().Format("2006-01-02T15:04:05.0Z"), r.FirstStepTimeSource)
	}
	for _, note := range r.Notes {
		page.Print("%s", note)
	}
	headings := map[string]string{"": "Must not happen, except as expected above"}
	for _, step := range t.Steps {
		headings[step.ID] = strings.TrimSuffix("After "+step.ID+": "+step.Command, ": ")
	}
	rows := [][]string{{"", "", "", "EXPECTED", "OBSERVED", "VERDICT"}}
	counts := map[string]int{}
	failed := 0
	for i, row := range r.Entries {
		if i == 0 || row.Step != r.Entries[i-1].Step {
			rows = append(rows, []string{headings[row.Step]})
		}
		rows = append(rows, []string{verdictSymbol(row), row.ID, describeVerdictRow(row), formatExpectedTime(row), formatTenthsOfSecond(row.Observed), row.Verdict})
		counts[row.Verdict]++
		if row.Failed {
			failed++
		}
	}
	for i, row := range r.UnexpectedEvents {
		if i == 0 {
			rows = append(rows, []string{"Not expected"})
		}
		when := formatTenthsOfSecond(row.Observed) + " after " + row.Step
		rows = append(rows, []string{verdictSymbol(row), "", describeVerdictRow(row), "", when, row.Verdict})
	}
	fmt.Fprintln(page)
	page.Table(rows)
	printVerdictReasons(page, "Likely reasons", r.Entries, func(row experiment.ReportRow) bool { return row.Failed })
	printVerdictReasons(page, "Not checked", r.Entries, func(r experiment.ReportRow) bool { return r.Verdict == experiment.VerdictNotChecked })
	page.Print("\n%s: %d as expected, %d not, %d not checked.", strings.ToUpper(r.Verdict), counts[experiment.VerdictAsExpected],
		failed, counts[experiment.VerdictNotChecked])
}

// printVerdictReasons lists each reason once, with the entries that it applies to.
func printVerdictReasons(page layout.Page, heading string, rows []experiment.ReportRow, wanted func(experiment.ReportRow) bool) {
	var reasons []string
	entries := map[string][]string{}
	for _, row := range rows {
		if row.Reason != "" && wanted(row) {
			name := cmp.Or(row.ID, row.Probe, row.Event)
			if entries[row.Reason] == nil {
				reasons = append(reasons, row.Reason)
			}
			if !slices.Contains(entries[row.Reason], name) {
				entries[row.Reason] = append(entries[row.Reason], name)
			}
		}
	}
	if reasons != nil {
		page.Print("\n%s", heading)
	}
	for _, reason := range reasons {
		page.Print("- %s: %s.", layout.JoinTruncatedList(entries[reason], 6), reason)
	}
}

func verdictSymbol(row experiment.ReportRow) string {
	switch {
	case row.Failed:
		return "✗"
	case row.Verdict == experiment.VerdictAsExpected:
		return "✓"
	}
	return "·"
}

func describeVerdictRow(row experiment.ReportRow) string {
	if row.Probe != "" {
		return "probe " + row.Probe + ": " + row.Metric
	}
	return strings.TrimSpace(row.Event + " " + layout.WithNonBreakingSpaces(strings.TrimPrefix(row.Subject, "workload/")))
}

func formatExpectedTime(row experiment.ReportRow) string {
	switch {
	case row.Step == "":
		return "never"
	case row.Expected == nil:
		return "any time"
	}
	text := formatTenthsOfSecond(row.Expected) + "±" + formatTenthsOfSecond(row.Tolerance)
	if row.AfterEntryID != "" {
		text = row.AfterEntryID + "+" + text
	}
	return text
}

func formatTenthsOfSecond(s *runner.Seconds) string {
	if s == nil {
		return ""
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", time.Duration(*s).Seconds()), ".0") + "s"
}

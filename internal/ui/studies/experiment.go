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
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/cli"
)

// writeExperiment writes a scenario as an experiment for a real cluster, with the timeline that its runs predict.
func (o *RunOptions) writeExperiment(s *cli.Streams, work *cli.Executor, loaded []cli.Input) error {
	given := s.Command.Flags().Changed
	for _, flag := range []string{"output", "html", "junit", "verbose"} {
		if given(flag) {
			return fmt.Errorf("--experiment writes its own document; it cannot be combined with --%s", flag)
		}
	}
	if len(loaded) > 1 {
		return fmt.Errorf("--experiment: want one scenario, but got %d", len(loaded))
	}
	in := loaded[0]
	cli.Warn(s.Err, in.Warnings)
	runs := make([]*experiment.Recording, experiment.DefaultSeeds)
	if given("runs") {
		if o.Runs < 2 {
			return fmt.Errorf("--runs: %d, but a tolerance needs at least 2 runs", o.Runs)
		}
		runs = make([]*experiment.Recording, o.Runs)
	}
	record := func(i int) (err error) {
		runs[i], err = experiment.Record(in.Scenario, runner.Options{Seed: new(in.Moment.Seed + uint64(i)),
			Until: *cmp.Or(o.Until, &in.Moment.At), Progress: work.OnProgress})
		return err
	}
	write := func(runs []*experiment.Recording) (string, error) {
		timeline, err := experiment.Predict(in.Source, runs)
		if err != nil {
			return "", fmt.Errorf("%s cannot be an experiment: %v", in.Word, err)
		}
		document, err := experiment.Write(runs, timeline)
		if err != nil {
			return "", fmt.Errorf("%s cannot be written for --experiment %s:\n%v", in.Word, o.Experiment, err)
		}
		return document, nil
	}
	err := record(0)
	if errors.As(err, new(*runner.StuckError)) || errors.As(err, new(*runner.RefusedError)) {
		return cli.StatusErrorf(cli.ExitFailed, "%s: %v", in.Word, err)
	}
	if err != nil {
		return cli.InternalError(err)
	}
	if _, err := write(runs[:1]); err != nil { // reject untranslatable scenarios before spending time on the other runs
		return err
	}
	if err := work.Each(len(runs)-1, in.Name, func(i int) error { return record(i + 1) }); err != nil {
		return cli.InternalError(err)
	}
	document, err := write(runs)
	if err != nil {
		return err
	}
	_, err = io.WriteString(cli.RawWriter(s.Out, s.OutTerm), document)
	return err
}

// Verify holds the options of `ksim verify`.
type Verify struct {
	Filename, Machine []string
	Start             string
	Until             *time.Duration
	Output            cli.Choice
}

// Do compares the observations from a real cluster with the expected timeline.
func (o *Verify) Do(s *cli.Streams, words []string) error {
	read := func(file string) ([]byte, error) {
		if file == "-" {
			return files.ReadText(s.In, files.MaxFileSize)
		}
		data, err := files.Read(file, files.MaxFileSize)
		if err != nil {
			return nil, fmt.Errorf("%s: %s", file, files.Reason(err))
		}
		return data, nil
	}
	inputs := slices.Concat(o.Filename, words[1:])
	if len(inputs) == 0 {
		return errors.New("ksim verify: want what was observed, as in -f events.json probes.log")
	}
	hints := experiment.VerifyOptions{Until: o.Until, Machines: map[string]string{}}
	for _, pair := range o.Machine {
		name, real, _ := strings.Cut(pair, "=")
		if name == "" || real == "" {
			return fmt.Errorf("--machine: %q, want NAME=NODE, as worker-1=node-a", pair)
		}
		hints.Machines[real] = name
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
	if report.Verdict != runner.Pass {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return nil
}

func printVerdicts(page layout.Page, t *experiment.Timeline, r *experiment.Report) {
	if r.TimeZero.IsZero() {
		page.Print("Time zero is not known: %s.", r.TimeZeroSource)
	} else {
		page.Print("Time zero is %s, from %s.", r.TimeZero.UTC().Format("2006-01-02T15:04:05.0Z"), r.TimeZeroSource)
	}
	for _, note := range r.Notes {
		page.Print("%s", note)
	}
	headings := map[string]string{"": "Must not happen, except as expected above"}
	for _, step := range t.Steps {
		headings[step.ID] = strings.TrimSuffix("After "+step.ID+": "+step.Run, ": ")
	}
	rows := [][]string{{"", "", "", "EXPECTED", "OBSERVED", "VERDICT"}}
	counts := map[string]int{}
	failed := 0
	for i, row := range r.Entries {
		if i == 0 || row.Step != r.Entries[i-1].Step {
			rows = append(rows, []string{headings[row.Step]})
		}
		rows = append(rows, []string{verdictSymbol(row), row.ID, describeRow(row), formatExpected(row), formatTenths(row.Observed), row.Verdict})
		counts[row.Verdict]++
		if row.Failed {
			failed++
		}
	}
	for i, row := range r.Unexpected {
		if i == 0 {
			rows = append(rows, []string{"Not expected"})
		}
		when := formatTenths(row.Observed) + " after " + row.Step
		rows = append(rows, []string{verdictSymbol(row), "", describeRow(row), "", when, row.Verdict})
	}
	fmt.Fprintln(page)
	page.Table(rows)
	printReasons(page, "Likely reasons", r.Entries, func(row experiment.Row) bool { return row.Failed })
	printReasons(page, "Not checked", r.Entries, func(r experiment.Row) bool { return r.Verdict == experiment.NotChecked })
	page.Print("\n%s: %d as expected, %d not, %d not checked.", strings.ToUpper(r.Verdict), counts[experiment.AsExpected],
		failed, counts[experiment.NotChecked])
}

// printReasons lists each reason once, with the entries that it applies to.
func printReasons(page layout.Page, heading string, rows []experiment.Row, wanted func(experiment.Row) bool) {
	var reasons []string
	entries := map[string][]string{}
	for _, row := range rows {
		if name := cmp.Or(row.ID, row.Probe, row.Event); row.Reason != "" && wanted(row) {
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
		page.Print("- %s: %s.", layout.JoinLimited(entries[reason], 6), reason)
	}
}

func verdictSymbol(row experiment.Row) string {
	switch {
	case row.Failed:
		return "✗"
	case row.Verdict == experiment.AsExpected:
		return "✓"
	}
	return "·"
}

func describeRow(row experiment.Row) string {
	if row.Probe != "" {
		return "probe " + row.Probe + ": " + row.Figure
	}
	return strings.TrimSpace(row.Event + " " + layout.NoBreak(strings.TrimPrefix(row.Of, "workload/")))
}

func formatExpected(row experiment.Row) string {
	switch {
	case row.Step == "":
		return "never"
	case row.Expected == nil:
		return "any time"
	}
	text := formatTenths(row.Expected) + "±" + formatTenths(row.Tolerance)
	if row.After != "" {
		text = row.After + "+" + text
	}
	return text
}

func formatTenths(s *runner.Seconds) string {
	if s == nil {
		return ""
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", time.Duration(*s).Seconds()), ".0") + "s"
}

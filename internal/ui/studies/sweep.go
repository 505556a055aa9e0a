package studies

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/live/session"
	"ksim/internal/load"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// SweepOptions holds the options of `ksim sweep`. Each entry of Set may list several values.
type SweepOptions struct {
	cli.LoadOptions
	Batch  batch.Options
	Output cli.EnumFlagValue
}

// maxSweepCombinations is the largest allowed number of value combinations. A heuristic: a larger table is unreadable.
const maxSweepCombinations = 100

// settingCombinations returns each combination of the values, as lists of name=value.
func settingCombinations(set []string) ([][]string, error) {
	all := [][]string{nil}
	listOf := map[string]string{}
	for _, text := range set {
		name, list, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--set: %q, want name=value,value", text)
		}
		if earlier, isSet := listOf[name]; isSet && earlier == list {
			continue
		} else if isSet {
			return nil, fmt.Errorf("--set: %s is set twice; give all its values at once, as in --set %[1]s=A,B", name)
		}
		listOf[name] = list
		values := []string{""}
		if list != "" {
			reader := csv.NewReader(strings.NewReader(list))
			reader.FieldsPerRecord = -1
			read, err := reader.ReadAll()
			if err != nil {
				return nil, fmt.Errorf("--set: %q: %v", text, err)
			}
			if len(read) != 1 {
				return nil, fmt.Errorf("--set: %q has a line break; separate the values with commas", text)
			}
			values = joinBracketed(read[0])
		}
		var next [][]string
		for _, before := range all {
			for i, value := range values {
				if !slices.Contains(values[:i], value) {
					next = append(next, append(slices.Clone(before), name+"="+value))
				}
			}
		}
		all = next
		if len(all) > maxSweepCombinations {
			return nil, fmt.Errorf("--set: more than %d combinations", maxSweepCombinations)
		}
	}
	return all, nil
}

// settingLabel returns the name of settings[index], where each setting has the form name=value. It leaves out everything up to the last
// dot, unless that is needed to tell the settings apart.
func settingLabel(settings []string, index int) string {
	names := func(setting string) (full, short string) {
		full, _, _ = strings.Cut(setting, "=")
		return full, full[strings.LastIndexByte(full, '.')+1:]
	}
	full, short := names(settings[index])
	for i, other := range settings {
		if _, otherShort := names(other); i != index && otherShort == short {
			return full
		}
	}
	return short
}

// joinBracketed joins the values that a comma inside brackets or braces has split, so that [a,b],[c] are two values. If a bracket
// is never closed, it joins nothing.
func joinBracketed(split []string) []string {
	var values []string
	depth := 0
	for _, part := range split {
		if depth > 0 {
			values[len(values)-1] += "," + part
		} else {
			values = append(values, part)
		}
		depth += strings.Count(part, "[") + strings.Count(part, "{") - strings.Count(part, "]") - strings.Count(part, "}")
		depth = max(depth, 0)
	}
	if depth > 0 {
		return split
	}
	return values
}

// Do runs the scenario with each combination of values, and compares the outcomes.
func (o *SweepOptions) Do(s *cli.Streams, words []string) error {
	all, err := settingCombinations(o.SetFlagValues)
	if err != nil {
		return err
	}
	if len(all) < 2 {
		return errors.New("--set: want several values of a setting, as in --set workers=2,4,6")
	}
	work := cli.NewExecutor(s)
	var inputs []cli.ScenarioInput
	var runs []string // the command that reproduces each run
	copies := load.NewCopyCache()
	for _, set := range all {
		one := cli.LoadOptions{SetFlagValues: set, Seed: o.Seed, KeepFilesInMemory: o.Batch.StoresResults(), ClusterCopyCache: copies}
		loaded, err := one.LoadIgnoringTime(s, words...)
		if err != nil {
			return err
		}
		inputs = append(inputs, loaded[0])
		run := formatRunCommand(append([]string{session.LinkWithoutTime(words[0])}, words[1:]...), set)
		if o.Seed != nil {
			run += fmt.Sprintf(" --seed %d", *o.Seed)
		}
		runs = append(runs, run)
	}
	cli.Warn(s.Err, distinctWarnings(inputs))
	noteAssumptionsOfSweep(s, inputs, all)
	b, err := o.Batch.Start(work, inputFileLister(inputs))
	if err != nil {
		return err
	}
	defer b.PrintSummary()
	var identities []batch.RunIdentity
	for i := range inputs {
		identities = append(identities, batch.RunIdentity{Name: "ksim sweep: " + runs[i],
			InputDigest: digestOfScenario(b, &inputs[i], inputs[i].ParsedArg.Seed)})
	}
	simulate := func(i int) (*sweepResult, error) {
		onProgress, done := work.TrackRun(cli.ExpectedEnd(inputs[i].Scenario))
		defer done()
		column, err := runSweepCombination(inputs[i].Scenario, inputs[i].ParsedArg.Seed, onProgress)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", runs[i], err)
		}
		return column, nil
	}
	if b.IsShard() {
		if err := batch.SimulateShardRuns(b, "runs", identities, simulate); err != nil {
			return cli.InternalError(err)
		}
		return b.EndShard()
	}
	release := b.StopGracefully()
	columns, err := batch.LoadOrSimulate(b, "runs", identities, simulate)
	release()
	for i, c := range columns {
		if c != nil {
			c.Settings, c.RunCommand = all[i], runs[i]
		}
	}
	if b.StopReason() != nil {
		return b.ReportPartial(o.Output, partialSweep(words[0], columns), cli.InternalError(err))
	}
	if err != nil {
		return cli.InternalError(err)
	}
	if o.Output != "json" {
		printSweep(layout.Page{Writer: s.Out, Width: s.Style("auto").Width}, words[0], columns)
	} else if err := cli.WriteJSON(s.Out, columns); err != nil {
		return err
	}
	var notStarted []error
	for _, c := range columns {
		if c.SetupError != "" {
			notStarted = append(notStarted, fmt.Errorf("%s cannot run with %s: %s", words[0], strings.Join(c.Settings, ", "), c.SetupError))
		}
	}
	return errors.Join(notStarted...)
}

// partialSweep returns the result of a sweep that was stopped. The columns that have not finished are nil.
func partialSweep(scenario string, columns []*sweepResult) cli.PartialResult {
	finished := batch.NonNilResults(columns)
	return cli.PartialResult{
		Summary:         fmt.Sprintf("%d of %d combinations of values finished.", len(finished), len(columns)),
		FinishedResults: finished,
		WriteText: func(page layout.Page) error {
			if len(finished) > 0 {
				printSweep(page, scenario, finished)
			}
			return nil
		},
	}
}

// noteAssumptionsOfSweep prints what was assumed about each input, and what else its settings have changed. It names the settings on which
// a note depends, and prints each line once.
func noteAssumptionsOfSweep(s *cli.Streams, inputs []cli.ScenarioInput, settings [][]string) {
	var notesByInput [][]string
	for i := range inputs {
		notesByInput = append(notesByInput, slices.Concat(cli.AssumptionNotes(inputs[i].Scenario), cli.SideEffectNotes(inputs[i].Scenario)))
	}
	isPrinted := map[string]bool{}
	for i, notes := range notesByInput {
		for _, note := range notes {
			line := note
			causes := sufficientSettings(settings, i, func(input int) bool { return slices.Contains(notesByInput[input], note) })
			if len(causes) > 0 {
				line = "with " + strings.Join(causes, ", ") + ": " + note
			}
			if !isPrinted[line] {
				isPrinted[line] = true
				s.PrintNote("%s", line)
			}
		}
	}
}

// sufficientSettings returns those settings of an input that suffice for a condition: it holds for every input that has all of them.
// settings holds the settings of each input, such as "workers=3".
func sufficientSettings(settings [][]string, input int, holds func(input int) bool) []string {
	suffice := func(some []string) bool {
		for i, all := range settings {
			lacksOne := slices.ContainsFunc(some, func(setting string) bool { return !slices.Contains(all, setting) })
			if !lacksOne && !holds(i) {
				return false
			}
		}
		return true
	}
	kept := settings[input]
	for _, setting := range settings[input] {
		if others := slices.DeleteFunc(slices.Clone(kept), func(s string) bool { return s == setting }); suffice(others) {
			kept = others
		}
	}
	return kept
}

// distinctWarnings returns the warnings of all inputs, each once.
func distinctWarnings(inputs []cli.ScenarioInput) []source.Problem {
	var all []source.Problem
	for i := range inputs {
		for _, warning := range inputs[i].Warnings {
			if !slices.ContainsFunc(all, func(known source.Problem) bool { return known.Message == warning.Message }) {
				all = append(all, warning)
			}
		}
	}
	return all
}

// sweepResult holds the results of a scenario for one combination of values.
type sweepResult struct {
	Settings            []string                    `json:"set"` // the settings, as name=value
	RunCommand          string                      `json:"run"`
	Metrics             []sweepMetric               `json:"figures"`
	GuidelineViolations []runner.GuidelineViolation `json:"guidance,omitempty"`
	// SetupError says why the run could not begin with these settings. There are no metrics then.
	SetupError string `json:"setupError,omitempty"`
	// Failures names each step that failed and each expectation that did not hold, with the evidence.
	Failures []string `json:"failures,omitempty"`
	// Warnings says what was not in place at the start of the run, what had not played out at its end, and which rate limits mattered.
	Warnings []string `json:"warnings,omitempty"`
	// ProbeGaps has a sentence for each probe whose figures are incomplete, because it could not send for some time.
	ProbeGaps []string `json:"probeGaps,omitempty"`
	// ComparisonCaveats has a sentence for each figure that would be misread next to those of other runs.
	ComparisonCaveats []string        `json:"misleading,omitempty"`
	Unmodeled         []runner.Notice `json:"unmodelled"`
}

type sweepMetric struct {
	story.RunMetric
	MeasuredWithoutFaults bool `json:"cost,omitempty"`        // the metric was measured while nothing fails
	IsExpectation         bool `json:"expectation,omitempty"` // the metric is the time at which an expectation of the scenario held
}

// sameRow reports whether two metrics belong in one row. An expectation may have the name of one of ksim's own metrics.
func (m sweepMetric) sameRow(other sweepMetric) bool {
	return m.Name == other.Name && m.IsExpectation == other.IsExpectation
}

// sweepRows returns a metric for each row of the table.
func sweepRows(columns []*sweepResult) []sweepMetric {
	var rows []sweepMetric
	for _, c := range columns {
		for _, m := range c.Metrics {
			if !slices.ContainsFunc(rows, m.sameRow) {
				rows = append(rows, m)
			}
		}
	}
	return rows
}

// title returns the text that tells the metric's row from all other rows.
func (m sweepMetric) title(rows []sweepMetric) string {
	if m.IsExpectation && slices.ContainsFunc(rows, func(other sweepMetric) bool { return other.Name == m.Name && !other.IsExpectation }) {
		return m.Name + " (expectation)"
	}
	return m.Name
}

// runSweepCombination runs a scenario with one combination of settings. It then runs the cluster without the scenario's
// steps, to measure what these settings cost in normal operation.
func runSweepCombination(s *scenario.Scenario, seed uint64, progress func(time.Duration) bool) (*sweepResult, error) {
	s, err := s.ForSeed(seed)
	if err != nil {
		return nil, err
	}
	// The expectations are checked unchanged. Each "eventually" expectation also gets a copy without a time window, to measure when its
	// condition becomes true.
	free := *s
	free.Vary, free.Expect = nil, slices.Clone(s.Expect)
	for _, e := range s.Expect {
		if e.Eventually != "" {
			free.Expect = append(free.Expect, e.AsMeasurement())
		}
	}
	o, err := story.Simulate(&free, seed, runner.Options{OmitEvents: true, Progress: progress})
	if err != nil {
		return nil, err
	}
	c := &sweepResult{GuidelineViolations: o.Guidance, Metrics: []sweepMetric{}, Unmodeled: runner.MergeNotices(o.Unmodeled)}
	if o.Result.SetupError != nil {
		c.SetupError = o.Result.SetupError.Error()
		return c, nil
	}
	for i, e := range o.Expectations {
		if i >= len(s.Expect) && i < len(free.Expect) {
			c.addMeasurement(&e)
		} else if e.Verdict == runner.VerdictFail {
			c.Failures = append(c.Failures, e.Name+": "+e.Evidence())
		}
	}
	for _, f := range slices.Concat(story.ErrorDurationMetrics(o), story.RunMetrics(o)) {
		c.Metrics = append(c.Metrics, sweepMetric{RunMetric: f})
	}
	c.Warnings = o.Caveats()
	c.ComparisonCaveats = story.ComparisonCaveats(o)
	for i := range o.Traffic {
		probe := &o.Traffic[i]
		if gaps := o.ProbeGaps(probe); len(gaps) > 0 {
			c.ProbeGaps = append(c.ProbeGaps, fmt.Sprintf("The figures of %s are incomplete. From %s it sent nothing, because %s %s.",
				probe.Name, story.FormatClock(gaps[0].From), probe.From, gaps[0].State))
		}
	}
	if err := c.measureFaultFreeOverhead(s, seed, progress); err != nil {
		return nil, err
	}
	return c, nil
}

// addMeasurement adds the time at which the condition of an "eventually" expectation became true.
func (r *sweepResult) addMeasurement(e *runner.ExpectationResult) {
	until := story.MetricValue{Value: e.T.Seconds()}
	if e.Verdict == runner.VerdictFail {
		until = story.NotReachedValue(e.Evidence())
	}
	if e.IsMeasurement || e.Verdict == runner.VerdictFail {
		r.Metrics = append(r.Metrics, sweepMetric{Name: e.Name, Unit: "time", MetricValue: until, IsExpectation: true})
	}
}

// These constants define two runs that measure what a cluster's settings cost in normal operation. One observes the cluster for
// faultFreeRunDuration without faults. The other isolates a healthy worker for 10, 20, 30, 40 and 50 seconds. A heuristic: these lengths
// span the usual grace periods, and heartbeats are ten seconds apart.
const (
	faultFreeRunDuration   = 5 * time.Minute
	networkIsolationScript = "for length in 10 20 30 40 50; do\n" +
		"fault isolate WORKER; sleep $length; fault heal WORKER; sleep $((180 - length))\ndone"
	workerIsolationRunDuration = 16 * time.Minute
)

const falseAlarmsRow = "false alarms (of 5)"

// measureFaultFreeOverhead measures what a cluster's settings cost while nothing fails.
func (r *sweepResult) measureFaultFreeOverhead(s *scenario.Scenario, seed uint64, progress func(time.Duration) bool) error {
	idle := *s
	idle.Vary = nil
	idle.Expect = nil
	idle.Traffic = nil
	idle.Steps = nil
	idle.ClientMessages = nil
	idle.Duration = new(faultFreeRunDuration)
	record, err := story.Simulate(&idle, seed, runner.Options{OmitEvents: true, Progress: progress})
	if err != nil {
		return err
	}
	if record.Duration == 0 { // the scenario's own run already reports why it cannot start
		return nil
	}
	add := func(name string, value float64) {
		cost := story.RunMetric{Name: name, Unit: "count", Value: value}
		r.Metrics = append(r.Metrics, sweepMetric{RunMetric: cost, MeasuredWithoutFaults: true})
	}
	count := func(run *story.RunRecord, counts func(story.StateChange) bool) (n float64) {
		for _, change := range run.Changes {
			if change.Time > run.Start && counts(change) {
				n++
			}
		}
		return n
	}
	add("etcd writes per minute", float64(record.After.Etcd.Revision-record.Before.Etcd.Revision)/faultFreeRunDuration.Minutes())
	newLeader := func(c story.StateChange) bool { return c.Kind == story.LeaderChange && !c.Leaderless() }
	add("leader changes in 5 minutes", count(record, newLeader))
	nodeLost := func(c story.StateChange) bool { return c.Kind == story.NodeChange && c.State != story.NodeReady }
	if n := count(record, nodeLost); n > 0 {
		r.ComparisonCaveats = append(r.ComparisonCaveats, story.InflectForCount(int(n),
			"Even without any fault, a node became NotReady {n} {time|times} in 5 minutes, so false alarms were not counted."))
		return nil
	}
	if len(s.Spec.Workers()) == 0 {
		return nil
	}
	idle.Duration = new(workerIsolationRunDuration)
	idle.Steps = []scenario.Step{{Name: "a worker is cut off", At: ptr.To(time.Minute),
		Run: strings.ReplaceAll(networkIsolationScript, "WORKER", s.Spec.Workers()[0].Name)}}
	record, err = story.Simulate(&idle, seed, runner.Options{OmitEvents: true, Progress: progress})
	if err != nil {
		return err
	}
	add(falseAlarmsRow, count(record, nodeLost))
	return nil
}

// printSweep writes a column for each combination of values, split into several tables if the columns do not fit.
func printSweep(page layout.Page, scenario string, columns []*sweepResult) {
	rows, widest := [][]string{}, 0
	row := func(title string, cell func(*sweepResult) string) {
		cells := []string{title}
		for _, c := range columns {
			cells = append(cells, cell(c))
			widest = max(widest, len(cell(c)))
		}
		rows = append(rows, cells)
	}
	for i, set := range columns[0].Settings {
		name, _, _ := strings.Cut(set, "=")
		row(settingLabel(columns[0].Settings, i), func(c *sweepResult) string { return c.Settings[i][len(name)+1:] })
	}
	if slices.ContainsFunc(columns, func(c *sweepResult) bool { return len(c.Failures) > 0 }) {
		rows = append(rows, []string{""})
		row("failed steps and expectations", (*sweepResult).formatFailureCount)
	}
	metrics := sweepRows(columns)
	for _, costs := range []bool{false, true} {
		rows = append(rows, []string{""})
		if costs {
			rows = append(rows, []string{"WHILE NOTHING FAILS"})
		}
		for _, m := range metrics {
			if m.MeasuredWithoutFaults == costs {
				row(m.title(metrics), func(c *sweepResult) string { return c.formatCell(m) })
			}
		}
	}
	rows = append(rows, guidelineViolationRows(columns)...)
	page.Print("%s: one run per value", scenario)
	const titles = 32
	fit := max((page.Width-titles)/(widest+2), 1)
	for from := 0; from < len(columns); from += fit {
		var part [][]string
		for _, r := range rows {
			if len(r) > 1 {
				r = append(r[:1:1], r[from+1:min(from+fit+1, len(r))]...)
			}
			part = append(part, r)
		}
		page.Print("")
		page.Table(part)
	}
	printGuidelineViolations(page, columns)
	if slices.ContainsFunc(rows, func(row []string) bool { return row[0] == falseAlarmsRow }) {
		page.Print("\nTo count false alarms, a worker's network is interrupted five times: for 10, 20, 30, 40 and 50 seconds. " +
			"Each time that a node becomes NotReady is one.")
	}
	printCaveats(page, columns)
	page.Print("\nTo see the first of the runs:\n  %s", layout.WithNonBreakingSpaces(columns[0].RunCommand))
}

func (r *sweepResult) formatFailureCount() string {
	if r.SetupError != "" {
		return "no run"
	}
	return strconv.Itoa(len(r.Failures))
}

// caveats returns the run's failures and warnings, and a sentence for each gap in its probes, each misleading figure and each
// input that is not modelled.
func (r *sweepResult) caveats() []string {
	var all []string
	for _, failure := range r.Failures {
		all = append(all, "✗ "+printable.EscapeLine(failure))
	}
	all = slices.Concat(all, r.Warnings, r.ProbeGaps, r.ComparisonCaveats)
	for _, n := range r.Unmodeled {
		// Omit the machine, which can differ between columns for the same unmodelled input.
		n.Machine = ""
		all = append(all, "Not modelled: "+printable.EscapeLine(n.String())+".")
	}
	return all
}

// printCaveats prints the caveats of all columns. It names the settings unless a caveat applies to all of them.
func printCaveats(page layout.Page, columns []*sweepResult) {
	for i, c := range columns {
		for _, caveat := range c.caveats() {
			if slices.ContainsFunc(columns, func(other *sweepResult) bool { return !slices.Contains(other.caveats(), caveat) }) {
				page.Print("\nWith %s: %s", strings.Join(c.Settings, ", "), caveat)
			} else if i == 0 {
				page.Print("\n%s", caveat)
			}
		}
	}
}

// firstGuidelineViolations returns the first violation of each published etcd recommendation, and the sweep result in which it was found.
func firstGuidelineViolations(columns []*sweepResult) (crossings []runner.GuidelineViolation, where []*sweepResult) {
	for _, c := range columns {
		for _, g := range c.GuidelineViolations {
			if !slices.ContainsFunc(crossings, func(known runner.GuidelineViolation) bool { return known.Topic == g.Topic }) {
				crossings, where = append(crossings, g), append(where, c)
			}
		}
	}
	return crossings, where
}

// guidelineViolationRows returns a table row for each published etcd recommendation that some combination of settings violates.
func guidelineViolationRows(columns []*sweepResult) (rows [][]string) {
	crossings, _ := firstGuidelineViolations(columns)
	for _, crossed := range crossings {
		if rows == nil {
			rows = [][]string{{""}, {"PUBLISHED GUIDANCE"}}
		}
		cells := []string{crossed.Topic}
		for _, c := range columns {
			cell := "met"
			if slices.ContainsFunc(c.GuidelineViolations, func(g runner.GuidelineViolation) bool { return g.Topic == crossed.Topic }) {
				cell = "not met"
			}
			cells = append(cells, cell)
		}
		rows = append(rows, cells)
	}
	return rows
}

// printGuidelineViolations explains each published etcd recommendation that is violated, using the first combination of settings that
// violates it.
func printGuidelineViolations(page layout.Page, columns []*sweepResult) {
	crossings, where := firstGuidelineViolations(columns)
	for i, g := range crossings {
		page.Print("\nWith %s: %s %s (%s)", strings.Join(where[i].Settings, ", "), g.Says, g.Beyond, g.Source)
	}
}

// formatCell formats the column's value for the metric of a row.
func (r *sweepResult) formatCell(row sweepMetric) string {
	i := slices.IndexFunc(r.Metrics, row.sameRow)
	switch {
	case r.SetupError != "":
		return "no run"
	case i < 0 && (row.MeasuredWithoutFaults || row.Unit == "time"):
		return "-"
	case i < 0:
		return story.MetricValue{}.Text(row.Unit)
	case r.Metrics[i].IsNotReached:
		return "not by the end"
	case r.Metrics[i].MissingReason != "":
		return "-"
	}
	return r.Metrics[i].Text(row.Unit)
}

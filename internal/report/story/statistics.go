package story

import (
	"cmp"
	"embed"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	template "github.com/DataDog/datadog-agent/pkg/template/text"

	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/scenario/runner"
)

// Statistic summarizes one measurement across several runs of a scenario. Times and durations are in seconds.
type Statistic struct {
	Name string `json:"name"`
	Unit string `json:"unit"`
	Runs int    `json:"runs"` // number of runs that have a value
	// TotalRuns is the number of runs that have the expectation, step or probe. It is less than the number of seeds if the name contains
	// a parameter that varies with the seed.
	TotalRuns     int     `json:"of"`
	Held          int     `json:"held"` // for an expectation, the number of runs in which it held
	UndecidedRuns int     `json:"open"` // for an expectation, the number of runs in which it was undecided
	Min           float64 `json:"min"`
	Median        float64 `json:"median"`
	Max           float64 `json:"max"`
	Mean          float64 `json:"mean"`
	// IsLowerBound is true if the measured interval, such as an outage, was still open at the end of at least one run.
	IsLowerBound bool `json:"atLeast,omitempty"`
	// Note says what the values leave out, as in "not by the end in 2 of 5 runs".
	Note string `json:"note,omitempty"`

	isTraffic   bool // the statistic summarizes the results of a probe
	isLatency   bool // the values are request latencies
	isRunMetric bool // the statistic summarizes a RunMetric
}

// sample is what one run contributes to a Statistic.
type sample struct {
	MetricValue        // has a MissingReason if the run has no value
	verdict     string // set only if the sample is for an expectation or a step
}

// statisticOf returns f with its counts and values computed from samples, which come from the runs that have the expectation, step,
// probe or metric.
func statisticOf(f Statistic, samples []sample) Statistic {
	f.TotalRuns = len(samples)
	var values []float64
	var reasons []string
	runsByReason := map[string]int{}
	for _, s := range samples {
		switch s.verdict {
		case runner.VerdictPass:
			f.Held++
		case runner.VerdictUndecided:
			f.UndecidedRuns++
		}
		if s.MissingReason == "" {
			values = append(values, s.Value)
			f.IsLowerBound = f.IsLowerBound || s.IsLowerBound
			continue
		}
		reason := s.MissingReason
		if s.outcome == outcomeDidNotHappen { // MissingReason is worded for a single run, so use a phrase that also fits several.
			reason = "did not happen"
		}
		if runsByReason[reason] == 0 {
			reasons = append(reasons, reason)
		}
		runsByReason[reason]++
	}
	if f.IsMeasurement() && len(reasons) > 0 {
		for i, reason := range reasons {
			reasons[i] = fmt.Sprintf("%s in %d of %d runs", reason, runsByReason[reason], f.TotalRuns)
		}
		f.Note = strings.Join(reasons, "; ")
		if len(values) > 0 {
			f.Note += "; the values are those of the other runs"
		}
	}
	return f.withValues(values)
}

// StatisticsAcrossSeeds computes statistics over runs of one scenario with different seeds: when each expectation was decided, when
// each step ran, and the results of each probe. If the expectations were not checked, it includes the metrics of the runs.
func StatisticsAcrossSeeds(runs []*RunRecord) []Statistic {
	if len(runs) == 0 {
		return nil
	}
	figures := slices.Concat(expectationStatistics(runs), stepStatistics(runs))
	if runs[0].Unjudged {
		figures = append(figures, runMetricStatistics(runs)...)
	}
	return append(figures, trafficStatistics(runs)...)
}

// expectationStatistics returns a statistic for each expectation of any run.
func expectationStatistics(runs []*RunRecord) []Statistic {
	var names []string
	samples := map[string][]sample{}
	// A run lists the start of its cluster among its expectations only if that has failed.
	var passedStarts []sample
	for _, run := range runs {
		if run.Duration > 0 {
			passedStarts = append(passedStarts, sample{outcomeDidNotHappen.metricValue(), runner.VerdictPass})
		}
	}
	for _, run := range runs {
		for _, e := range run.Expectations {
			if e.FailedStep != "" {
				continue
			}
			if samples[e.Name] == nil {
				names = append(names, e.Name)
				if run.Result != nil && run.Result.SetupError != nil {
					samples[e.Name] = slices.Clone(passedStarts)
				}
			}
			s := sample{MetricValue{Value: e.T.Seconds()}, e.Verdict}
			if !e.IsMeasurement || e.Verdict == runner.VerdictFail {
				s.MetricValue = outcomeDidNotHappen.metricValue()
			}
			samples[e.Name] = append(samples[e.Name], s)
		}
	}
	var figures []Statistic
	for _, name := range names {
		figure := statisticOf(Statistic{Name: name, Unit: "s"}, samples[name])
		if figure.Runs > 0 && figure.Held < figure.TotalRuns {
			figure.Note = "the times leave out " + FormatCountWithNoun(figure.TotalRuns-figure.Held, "run") + " in which it did not hold"
		}
		figures = append(figures, figure)
	}
	return figures
}

// stepStatistics returns a statistic for each step that started or failed in any run.
func stepStatistics(runs []*RunRecord) []Statistic {
	type stepKey struct {
		index int
		name  string
	}
	samples := map[stepKey][]sample{}
	for _, run := range runs {
		for _, step := range run.Steps {
			s := sample{MetricValue{Value: step.T.Seconds()}, runner.VerdictPass}
			if step.Failed != "" {
				s.verdict = runner.VerdictFail
			}
			key := stepKey{step.Index, step.Name}
			samples[key] = append(samples[key], s)
		}
		for _, e := range run.failuresOfUnstartedSteps() {
			key := stepKey{e.FailedStepIndex, e.FailedStep}
			samples[key] = append(samples[key], sample{outcomeNotStarted.metricValue(), runner.VerdictFail})
		}
	}
	var figures []Statistic
	for _, key := range slices.SortedFunc(maps.Keys(samples), func(a, b stepKey) int {
		return cmp.Or(a.index-b.index, cmp.Compare(a.name, b.name))
	}) {
		figures = append(figures, statisticOf(Statistic{Name: "step: " + key.name, Unit: "s"}, samples[key]))
	}
	return figures
}

// failuresOfUnstartedSteps returns the failures of the steps that never started, which are therefore not in Steps.
func (r *RunRecord) failuresOfUnstartedSteps() []runner.ExpectationResult {
	return filter(r.Expectations, func(e runner.ExpectationResult) bool {
		return e.FailedStep != "" && !slices.ContainsFunc(r.Steps, func(s runner.StepResult) bool { return s.Index == e.FailedStepIndex })
	})
}

// trafficStatistics returns the statistics of each probe of any run.
func trafficStatistics(runs []*RunRecord) []Statistic {
	var figures []Statistic
	samples := map[string][]sample{}
	notes := map[string]string{}
	for _, run := range runs {
		for probe := range elementPointers(run.Traffic) {
			add := func(f Statistic, value MetricValue) {
				f.Name = "traffic " + probe.Name + ": " + f.Name
				f.isTraffic = true
				if samples[f.Name] == nil {
					figures = append(figures, f)
				}
				samples[f.Name] = append(samples[f.Name], sample{value, runner.VerdictPass})
				notes[f.Name] = cmp.Or(notes[f.Name], f.Note)
			}
			add(Statistic{Name: "ok"}, MetricValue{Value: float64(probe.OK)})
			add(Statistic{Name: "failed"}, MetricValue{Value: float64(probe.Failed)})
			outage := Statistic{Name: "longest outage", Unit: "s"}
			observed := run.observedOutageMetric(probe)
			if observed.Value < probe.LongestOutage.Seconds() {
				outage.Note = "leaves out the time in which the probe's machine was off or paused"
			}
			add(outage, observed)
			for _, p := range percentiles(probe) {
				latency := MetricValue{Value: p.latency.Seconds()}
				if probe.OK == 0 {
					latency.MissingReason = "no request succeeded"
				}
				add(Statistic{Name: p.name, Unit: "s", isLatency: true}, latency)
			}
		}
	}
	for i, f := range figures {
		f.Note = notes[f.Name]
		figures[i] = statisticOf(f, samples[f.Name])
	}
	return figures
}

// Held returns the number of expectations that held.
func (r *RunRecord) Held() int {
	return len(filter(r.Expectations, func(e runner.ExpectationResult) bool { return e.Verdict == runner.VerdictPass }))
}

// withValues returns s with its statistics computed from values.
func (s Statistic) withValues(values []float64) Statistic {
	s.Runs = len(values)
	if s.Runs == 0 {
		return s
	}
	slices.Sort(values)
	s.Min, s.Max = values[0], values[s.Runs-1]
	s.Median = (values[(s.Runs-1)/2] + values[s.Runs/2]) / 2
	for _, v := range values {
		s.Mean += v / float64(s.Runs)
	}
	return s
}

//go:embed texts
var templateFS embed.FS // read-only

// TemplateFuncs exposes methods of runs and related types to templates as functions. Templates must not call methods
// directly, because that stops the linker from removing unused methods.
var TemplateFuncs = template.FuncMap{
	"amount": MetricValue.Text, "differs": (*MetricPair).Differs, "evidence": (*runner.ExpectationResult).Evidence,
	"enough": Quorum.MinSizeWithSameTolerance, "figure": Statistic.Text, "first": (*RunComparison).First, "held": (*RunRecord).Held,
	"seconds":  time.Duration.Seconds,
	"silences": (*RunRecord).ProbeGaps, "totals": (*RunRecord).TrafficSummary,
	"verdict": Statistic.Verdict, "word": (*RunRecord).Word, "took": FormatLatencies,
	"lines": (*BaselineDiff).Lines, "notice": formatNotice, "noticesOf": NoticesOf,
	"listed": (*RunRecord).listExpectations, "largeFailure": DescribeLargeFailure, "countsTable": (*LargeFailure).Table,
	"rateLimits": (*LargeFailure).RateLimitLines, "firstWithStartWarnings": firstWithStartWarnings,
	"firstWithEndWarning": firstWithEndWarning, "rateLimitsOfRun": (*RunRecord).rateLimitLines,
	"earlyEnd": (*RunRecord).DescribeEarlyEnd, "endWarning": (*RunRecord).endWarning, "caveatsAtStart": (*RunRecord).caveatsAtStart,
}

// render writes a report from the named template. Each tone is available as a template function.
func (s Style) render(w io.Writer, name string, data any) {
	words := template.FuncMap{"clock": FormatClock, "count": FormatCountWithNoun, "span": FormatDuration, "whole": layout.WithNonBreakingSpaces,
		"line": printable.EscapeLine, "list": joinTruncatedList,
		"draw":        func(t *Topology) string { return layout.WithNonBreakingSpaces(t.draw(s)) },
		"ownMachines": (*Topology).SelfManagedMachines, "latency": Latency.String,
		"outcome": describeSimulationSpeed, "leftOpen": describeOpenExpectations, "broken": (*RunRecord).firstFailedExpectation,
		"mark": func(verdict string) string {
			signs := map[string]string{runner.VerdictUndecided: s.Colorize(ToneDetail, "·"), runner.VerdictPass: s.Colorize(ToneRecovery, "✓")}
			return cmp.Or(signs[verdict], s.Colorize(ToneFailure, "✗"))
		},
		"lesson": func(text string) string {
			var lines strings.Builder
			WriteMarkdown(&lines, s, text)
			return layout.WithNonBreakingSpaces(lines.String())
		},
		"trim": strings.TrimSuffix,
		"failed": func(runs []*RunRecord) []*RunRecord {
			return filter(runs, func(r *RunRecord) bool { return !r.Passed })
		},
		"painted": func(l Line) string { return s.Colorize(l.Tone, l.Text) },
		"strongIf": func(emphasize bool, text string) string {
			if emphasize {
				return s.Colorize(ToneStrong, text)
			}
			return text
		},
	}
	tones := map[string]TextTone{"plain": TonePlain, "loss": ToneFailure, "repair": ToneRecovery, "explain": ToneDetail, "act": ToneAction,
		"strong": ToneStrong}
	maps.Copy(words, TemplateFuncs)
	for name, tone := range tones { // any order: each tone defines its own function
		words[name] = func(text string) string { return s.Colorize(tone, text) }
	}
	text, err := templateFS.ReadFile("texts/" + name + ".txt")
	if err == nil {
		err = layout.Page{Writer: w, Width: s.Width}.Render(string(text), words, data)
	}
	if err != nil {
		panic(err) // The templates are embedded, so an error is a bug in ksim.
	}
}

// WriteSeedStatistics writes a summary of several runs of a scenario and the variation between them. command is the command line
// that repeats one of the runs once --seed is appended.
func WriteSeedStatistics(w io.Writer, runs []*RunRecord, command string, wall time.Duration, style Style) {
	figures := StatisticsAcrossSeeds(runs)
	checks := filter(figures, func(f Statistic) bool { return !f.IsMeasurement() && !runs[0].Unjudged })
	byDuration := func(a, b *RunRecord) int { return cmp.Compare(a.Duration, b.Duration) }
	length := FormatDuration(slices.MinFunc(runs, byDuration).Duration)
	if longest := FormatDuration(slices.MaxFunc(runs, byDuration).Duration); longest != length {
		length += " to " + longest
	}
	stillOpen := ""
	if open := filter(checks, func(f Statistic) bool { return f.UndecidedRuns > 0 }); len(open) > 0 {
		stillOpen = formatOpenExpectations(len(open), len(expectationStatistics(runs)))
	}
	style.render(w, "spread", struct {
		Runs                       []*RunRecord
		Checks                     []Statistic // expectations and steps
		Measurements               []Statistic
		Wall                       time.Duration
		Command, Length, StillOpen string
	}{runs, checks, filter(figures, Statistic.IsMeasurement), wall, command, length, stillOpen})
}

// runMetricStatistics returns a statistic for each time, duration and count that shows a problem in any of the runs.
func runMetricStatistics(runs []*RunRecord) []Statistic {
	measured := metricsOf(runs)
	var figures []Statistic
	seen := map[string]bool{}
	for _, run := range runs {
		for _, metric := range RunMetrics(run) {
			if metric.Unit == unitLatency || metric.redundant || seen[metric.keyOrName()] {
				continue
			}
			seen[metric.keyOrName()] = true
			figure := Statistic{Name: metric.Name, Unit: "s", isRunMetric: true}
			if metric.Unit == unitCount {
				figure.Unit = ""
			}
			var samples []sample
			for _, amount := range metricValuesOf(measured, &metric) {
				samples = append(samples, sample{MetricValue: amount})
			}
			figures = append(figures, statisticOf(figure, samples))
		}
	}
	return figures
}

// IsMeasurement reports whether the statistic is a measurement, such as a probe result, rather than an expectation or a
// step.
func (s Statistic) IsMeasurement() bool {
	return s.isRunMetric || s.isTraffic
}

// Verdict returns VerdictFail if the expectation failed in any run, VerdictUndecided if it was undecided in any, and
// VerdictPass otherwise.
func (s Statistic) Verdict() string {
	switch {
	case s.Held+s.UndecidedRuns < s.TotalRuns:
		return runner.VerdictFail
	case s.UndecidedRuns > 0:
		return runner.VerdictUndecided
	}
	return runner.VerdictPass
}

// Text formats a value of the statistic for display.
func (s Statistic) Text(value float64) string {
	switch {
	case s.Runs == 0:
		return "-"
	case s.isLatency:
		return MetricValue{Value: value}.Text("latency")
	case s.Unit == "s" && s.IsLowerBound:
		return "≥" + formatClockTenths(time.Duration(value*float64(time.Second)))
	case s.Unit == "s":
		return formatClockTenths(time.Duration(value * float64(time.Second)))
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", value), ".0")
}

// WriteComparison writes the metrics of both runs, their first difference, and both timelines side by side.
func WriteComparison(w io.Writer, c *RunComparison, style Style) { style.render(w, "compare", c) }

// Text formats the value for display in the given unit.
func (v MetricValue) Text(unit string) string {
	d := time.Duration(v.Value * float64(time.Second))
	switch {
	case v.MissingReason != "":
		return v.MissingReason
	case unit == unitTimeSinceStart && d == 0:
		return "from the start"
	case unit == unitTimeSinceStart:
		return FormatClock(d)
	case unit == unitDuration && d == 0:
		return "none"
	case unit == unitLatency && d == 0: // no request succeeded
		return "-"
	case unit == unitLatency:
		return layout.WithNonBreakingSpaces(runner.FormatLatency(d))
	case unit == unitDuration && v.IsLowerBound:
		return "at least " + FormatDuration(d)
	case unit == unitDuration:
		return FormatDuration(d)
	}
	return formatThousands(int(v.Value))
}

// junitCase is a JUnit test case for an expectation or a failed step.
type junitCase struct {
	Name            string
	T               time.Duration
	Failure, Output string
	Error           string // why the run is incomplete
	Skipped         bool   // the expectation is undecided, or was not checked
}

// junitWarnings returns the warnings of a run's text report, which go into the system-err element of its test suite.
func junitWarnings(run *RunRecord) []string {
	all := slices.Concat(run.Warnings, run.FileWarnings)
	if run.HasResult() {
		all = append(all, run.Caveats()...)
	}
	for _, violation := range run.Guidance {
		all = append(all, violation.Says)
	}
	for _, notice := range run.Unmodeled {
		all = append(all, "not modelled: "+formatNotice(notice))
	}
	return all
}

// JUnit writes runs as JUnit XML: a suite per run, and a case per expectation and per failed step. Times are virtual.
// An undecided expectation is skipped. A run whose expectations were not checked has one skipped case that says so, and an interrupted run
// has a case with an error.
func JUnit(w io.Writer, runs []*RunRecord) error {
	cases := func(runs ...*RunRecord) (all []junitCase) {
		for _, run := range runs {
			for _, e := range run.Expectations {
				c := junitCase{Name: e.Name, T: e.T, Output: e.Evidence(), Skipped: e.Verdict == runner.VerdictUndecided}
				if e.FailedStep == "" {
					if e.Verdict == runner.VerdictFail {
						c.Failure = c.Output
					}
					all = append(all, c)
				}
			}
			if run.Unjudged {
				all = append(all, junitCase{Name: "expectations", T: run.Duration, Skipped: true,
					Output: "none was checked, because this run has other settings or commands than the scenario"})
			}
			for _, step := range run.Steps {
				if step.Failed != "" {
					all = append(all, junitCase{Name: "step: " + step.Name, T: step.T, Failure: step.Failed, Output: step.Stdout + step.Stderr})
				}
			}
			for _, e := range run.failuresOfUnstartedSteps() {
				all = append(all, junitCase{Name: "step: " + e.FailedStep, T: e.T, Failure: e.Detail})
			}
			if run.IsStrict && len(run.Unmodeled) > 0 {
				all = append(all, junitCase{Name: "all input is modelled (--strict)", T: run.Duration, Failure: run.Unmodeled[0].String()})
			}
			if run.Interruption != "" {
				all = append(all, junitCase{Name: "the result is complete", T: run.Duration, Error: "interrupted " + run.Interruption})
			}
		}
		return all
	}
	words := template.FuncMap{"cases": cases, "warnings": junitWarnings, "all": func() []junitCase { return cases(runs...) },
		"failures": func(all []junitCase) int { return len(filter(all, func(c junitCase) bool { return c.Failure != "" })) },
		"errors":   func(all []junitCase) int { return len(filter(all, func(c junitCase) bool { return c.Error != "" })) },
		"seconds":  func(d time.Duration) string { return fmt.Sprintf("%.3f", d.Seconds()) },
		"xml": func(text string) (string, error) {
			var escaped strings.Builder
			err := xml.EscapeText(&escaped, []byte(text))
			return escaped.String(), err
		}}
	return template.Must(template.New("junit.xml").Funcs(words).ParseFS(templateFS, "texts/junit.xml")).Execute(w, runs)
}

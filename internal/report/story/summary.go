package story

import (
	"errors"
	"slices"
	"time"

	"ksim/internal/scenario/runner"
)

// RunSummary holds the parts of a run that statistics, comparisons with a baseline, JUnit and JSON output need. Unlike a RunRecord, it
// can be encoded as JSON and decoded again.
type RunSummary struct {
	Name, Title, Source, File, Cluster string
	Seed                               uint64
	Duration                           time.Duration
	Passed, Unjudged                   bool
	Changed                            string
	Remarks, Warnings                  []string

	Result     *runner.Result // the run's result, in the form that JSON output uses
	SetupError string         // the text of Result.SetupError

	Steps         []stepSummary
	Expectations  []expectationSummary
	Traffic       []trafficSummary
	Guidance      []runner.GuidelineViolation
	StartWarnings []string
	EarlyEnd      string // the result of RunRecord.DescribeEarlyEnd
	Unmodeled     []runner.Notice
	LargeFailure  *LargeFailure // the large-failure report, in the form that JSON output uses
	// RateLimitLines are the sentences about LargeFailure.RateLimits, which cannot be rebuilt from their JSON form.
	RateLimitLines []string

	TraceLength     int             // the total number of events in the run
	Metrics         []metricSummary // the run's metrics, with the user-facing ones first
	ComparedMetrics []metricSummary // the metrics used to compare runs, including step results
}

// stepSummary holds the fields of a runner.StepResult that a RunSummary keeps.
type stepSummary struct {
	Name, Failed, Stdout, Stderr string
	T                            time.Duration
	Line, Index                  int
}

// expectationSummary holds the fields of a runner.ExpectationResult that a RunSummary keeps.
type expectationSummary struct {
	Name, Verdict, Detail, PassDetailSuffix string
	T                                       time.Duration
	IsMeasurement                           bool
	FailedStep                              string
	FailedStepIndex                         int
}

// trafficSummary holds the fields of a runner.TrafficResult that a RunSummary keeps.
type trafficSummary struct {
	Name                              string
	OK, Failed                        int
	LongestOutage, P50, P90, P99, Max time.Duration
	LongestOutageGoesOn               bool
	ObservedOutage                    MetricValue // the longest outage, excluding time when the probe's own machine was off, booting or paused
}

// metricSummary is a RunMetric together with copies of its unexported fields, which JSON encoding would drop.
type metricSummary struct {
	Metric                   RunMetric
	Outcome, OutcomeIfAbsent metricOutcome
	ComparisonKey            string
	WhyMisleading            string
	Redundant                bool
}

// Summarize returns the summary of a run that has ended.
func Summarize(run *RunRecord) *RunSummary {
	s := &RunSummary{Name: run.Name, Title: run.Title, Source: run.Source, File: run.File, Cluster: run.Cluster, Seed: run.Seed,
		Duration: run.Duration, Passed: run.Passed, Unjudged: run.Unjudged, Changed: run.Changed, Remarks: run.Remarks,
		Warnings: run.Warnings, Result: run.Result, StartWarnings: run.StartWarnings, EarlyEnd: run.DescribeEarlyEnd(),
		Guidance: run.Guidance, Unmodeled: run.Unmodeled, TraceLength: run.traceLength(),
		Metrics: summarizeMetrics(measureRun(run)), ComparedMetrics: summarizeMetrics(comparedMetrics(run))}
	s.LargeFailure = DescribeLargeFailure(run)
	if s.LargeFailure != nil {
		s.RateLimitLines = s.LargeFailure.RateLimitLines()
	}
	if run.Result.SetupError != nil {
		s.SetupError = run.Result.SetupError.Error()
	}
	for _, step := range run.Steps {
		s.Steps = append(s.Steps, stepSummary{Name: step.Name, Failed: step.Failed, Stdout: step.Stdout, Stderr: step.Stderr,
			T: step.T, Line: step.Line, Index: step.Index})
	}
	for _, e := range run.Expectations {
		s.Expectations = append(s.Expectations, expectationSummary{Name: e.Name, Verdict: e.Verdict, Detail: e.Detail,
			PassDetailSuffix: e.PassDetailSuffix, T: e.T, IsMeasurement: e.IsMeasurement, FailedStep: e.FailedStep,
			FailedStepIndex: e.FailedStepIndex})
	}
	for _, t := range run.Traffic {
		s.Traffic = append(s.Traffic, trafficSummary{Name: t.Name, OK: t.OK, Failed: t.Failed, LongestOutage: t.LongestOutage,
			P50: t.P50, P90: t.P90, P99: t.P99, Max: t.Max, LongestOutageGoesOn: t.LongestOutageGoesOn,
			ObservedOutage: run.observedOutageMetric(&t)})
	}
	return s
}

// rateLimitLines returns the sentences about the rate limits of a run's large failure. It also works for a record made from a summary.
func (r *RunRecord) rateLimitLines() []string {
	if r.IsSummary() {
		return r.summary.RateLimitLines
	}
	if l := DescribeLargeFailure(r); l != nil {
		return l.RateLimitLines()
	}
	return nil
}

// observedOutageMetric returns the longest time for which a probe could send requests but none succeeded. It also works for a record made
// from a RunSummary.
func (r *RunRecord) observedOutageMetric(t *runner.TrafficResult) MetricValue {
	if r.IsSummary() {
		return findFirst(r.summary.Traffic, func(s *trafficSummary) bool { return s.Name == t.Name }).ObservedOutage
	}
	longest, goesOn := r.longestObservedOutage(t)
	return MetricValue{Value: longest.Seconds(), IsLowerBound: goesOn}
}

// ResultForOutput returns a copy of the run's result. It sets LongestObservedOutage for each probe where that is shorter than
// LongestOutage.
func (r *RunRecord) ResultForOutput() *runner.Result {
	result := *r.Result
	result.Traffic = slices.Clone(result.Traffic)
	for i := range result.Traffic {
		observed := r.observedOutageMetric(&r.Traffic[i])
		if observed.Value < r.Traffic[i].LongestOutage.Seconds() {
			result.Traffic[i].LongestObservedOutage = new(runner.Seconds(observed.Value * float64(time.Second)))
		}
	}
	return &result
}

// Record returns a record without a trace. It is enough for WriteSeedStatistics, StatisticsAcrossSeeds, Baseline.Compare, JUnit and
// NoticesOf, but not for a timeline or a page.
func (s *RunSummary) Record() *RunRecord {
	run := &RunRecord{Name: s.Name, Title: s.Title, Source: s.Source, File: s.File, Cluster: s.Cluster, Seed: s.Seed,
		Duration: s.Duration, Passed: s.Passed, Unjudged: s.Unjudged, Changed: s.Changed, Remarks: s.Remarks, Warnings: s.Warnings,
		Result: s.Result, Guidance: s.Guidance, StartWarnings: s.StartWarnings, Unmodeled: s.Unmodeled, summary: s}
	if s.SetupError != "" {
		run.Result.SetupError = errors.New(s.SetupError)
	}
	for _, step := range s.Steps {
		run.Steps = append(run.Steps, runner.StepResult{Name: step.Name, Failed: step.Failed, Stdout: step.Stdout, Stderr: step.Stderr,
			T: step.T, Line: step.Line, Index: step.Index})
	}
	for _, e := range s.Expectations {
		run.Expectations = append(run.Expectations, runner.ExpectationResult{Name: e.Name, Verdict: e.Verdict, Detail: e.Detail,
			PassDetailSuffix: e.PassDetailSuffix, T: e.T, IsMeasurement: e.IsMeasurement, FailedStep: e.FailedStep,
			FailedStepIndex: e.FailedStepIndex})
	}
	for _, t := range s.Traffic {
		run.Traffic = append(run.Traffic, runner.TrafficResult{Name: t.Name, OK: t.OK, Failed: t.Failed, LongestOutage: t.LongestOutage,
			P50: t.P50, P90: t.P90, P99: t.P99, Max: t.Max, LongestOutageGoesOn: t.LongestOutageGoesOn})
	}
	return run
}

// IsSummary reports whether the record was rebuilt from a RunSummary, and so has no trace.
func (r *RunRecord) IsSummary() bool { return r.summary != nil }

// traceLength returns the total number of events in the run.
func (r *RunRecord) traceLength() int {
	if r.IsSummary() {
		return r.summary.TraceLength
	}
	return r.FullTrace.Len()
}

func summarizeMetrics(metrics []RunMetric) []metricSummary {
	var all []metricSummary
	for _, m := range metrics {
		all = append(all, metricSummary{Metric: m, Outcome: m.outcome, OutcomeIfAbsent: m.outcomeIfAbsent, ComparisonKey: m.comparisonKey,
			WhyMisleading: m.whyMisleading, Redundant: m.redundant})
	}
	return all
}

func restoreMetrics(summaries []metricSummary) []RunMetric {
	var all []RunMetric
	for _, s := range summaries {
		m := s.Metric
		m.outcome = s.Outcome
		m.outcomeIfAbsent = s.OutcomeIfAbsent
		m.comparisonKey = s.ComparisonKey
		m.whyMisleading = s.WhyMisleading
		m.redundant = s.Redundant
		all = append(all, m)
	}
	return all
}

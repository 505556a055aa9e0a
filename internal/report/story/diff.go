package story

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"ksim/internal/scenario"
)

// BaselineDiff describes the effect of changed settings: how a run's metrics differ from those of the unchanged scenario. It is
// the "comparison" key in the JSON output of ksim run.
type BaselineDiff struct {
	Seeds int `json:"seeds"` // how many runs of each scenario were compared
	// number of runs that the median values are taken from; 1 means the first run's values
	RunsPerMedian int                `json:"medians"`
	Differences   []MetricDifference `json:"differences"`

	identical bool // the settings already had the requested values
}

// MetricDifference is a metric that differs between the unchanged and the changed scenario.
type MetricDifference struct {
	Name   string      `json:"name"`
	Unit   string      `json:"unit"` // time, span, latency, count or result
	Before MetricValue `json:"before"`
	After  MetricValue `json:"now"`
	// ConsistentAcrossSeeds is set if the metric differs in the same direction with every seed. Otherwise the difference may be
	// random: changing a setting also shifts random timers and may elect different leaders.
	ConsistentAcrossSeeds bool `json:"confirmed"`
	// WorstOfRuns is the number of runs of each scenario if Before and After are their worst values, and 0 if they are medians. The worst
	// values are given if only they differ widely, as when a setting matters only in the runs in which the failed machine was a leader.
	WorstOfRuns int `json:"worstOf,omitempty"`

	baselineRunDuration, changedRunDuration time.Duration // the length of each run, in virtual time
}

// Baseline runs a scenario without the settings that the user has changed, so that the changed and unchanged runs can be compared.
type Baseline struct {
	// RunScenarios runs each scenario with the seed at the same index.
	RunScenarios func(all []*scenario.Scenario, seeds []uint64) ([]*RunRecord, error)
	// SkipExtraSeeds compares only as many runs as the caller passed, without the extra seeds that separate real effects
	// from random variation.
	SkipExtraSeeds bool
}

// Errors returned by Baseline.Compare when no baseline is available.
var (
	ErrInvalidBaseline  = errors.New("the scenario is not valid without --set")
	ErrBaselineTooLarge = fmt.Errorf("the unchanged cluster has more than %d workers; ksim sweep compares settings at "+
		"any size", maxBaselineWorkers)
)

const (
	// confirmationSeedCount is how many runs of each scenario are compared to separate a setting's effect from random
	// variation.
	confirmationSeedCount = 5
	// seedsForRareCases is how many runs a report recommends if only the worst runs differ. A heuristic: a case that occurs in one run of
	// five is then rarely missed.
	seedsForRareCases = 20
	// maxEventsForExtraSeeds is the largest run, in events, that is repeated with extra seeds. Larger runs take over a second.
	maxEventsForExtraSeeds = 100_000
	// maxBaselineWorkers is the largest cluster for which the unchanged scenario is also run. Larger ones can take
	// minutes and gigabytes.
	maxBaselineWorkers = 100
)

// UnchangedScenario returns the scenario that s is compared with, or nil if its settings change nothing. The error is
// ErrInvalidBaseline or ErrBaselineTooLarge.
func UnchangedScenario(s *scenario.Scenario) (*scenario.Scenario, error) {
	original, err := s.WithoutOverrides()
	switch {
	case err != nil:
		return nil, ErrInvalidBaseline
	case len(original.Spec.Workers()) > maxBaselineWorkers:
		return nil, ErrBaselineTooLarge
	case s.HasSameClusterAndParams(original):
		return nil, nil
	}
	return original, nil
}

// Compare returns how runs of a changed scenario, with consecutive seeds, differ from runs of the unchanged one. With
// several runs it compares medians. The error is ErrInvalidBaseline, ErrBaselineTooLarge, or an error from RunScenarios.
func (b Baseline) Compare(s *scenario.Scenario, changed []*RunRecord) (*BaselineDiff, error) {
	original, err := UnchangedScenario(s)
	if err != nil {
		return nil, err
	}
	if original == nil {
		return &BaselineDiff{Differences: []MetricDifference{}, identical: true}, nil
	}
	asked := len(changed)
	var seeds []uint64
	for i := range max(asked, confirmationSeedCount) {
		seeds = append(seeds, changed[0].Seed+uint64(i))
	}
	unchanged, err := b.RunScenarios(slices.Repeat([]*scenario.Scenario{original}, asked), seeds[:asked])
	if err != nil {
		return nil, err
	}
	diff := newDiff(unchanged, changed, asked)
	further := seeds[asked:]
	cheap := max(unchanged[0].traceLength(), changed[0].traceLength()) <= maxEventsForExtraSeeds
	if len(further) == 0 || b.SkipExtraSeeds || !cheap {
		return diff, nil
	}

	n := len(further)
	both := slices.Concat(slices.Repeat([]*scenario.Scenario{original}, n), slices.Repeat([]*scenario.Scenario{s}, n))
	more, err := b.RunScenarios(both, slices.Repeat(further, 2))
	if err != nil {
		return nil, err
	}
	return newDiff(slices.Concat(unchanged, more[:n]), slices.Concat(changed, more[n:]), asked), nil
}

// newDiff compares runs of the unchanged scenario with runs of the changed one. Both lists must have the same nonzero length. shown is
// how many runs, from the first on, the reported medians are taken from; the others only serve to confirm differences.
func newDiff(unchanged, changed []*RunRecord, shown int) *BaselineDiff {
	before, now := metricsOf(unchanged), metricsOf(changed)
	diff := &BaselineDiff{Seeds: len(changed), RunsPerMedian: shown, Differences: []MetricDifference{}}
	for _, figure := range comparableMetrics(before[0], now[0]) {
		was, is := metricValuesOf(before, &figure), metricValuesOf(now, &figure)
		if len(was) == 0 || len(is) == 0 {
			continue
		}
		d := MetricDifference{Name: figure.Name, Unit: figure.Unit,
			Before: medianOf(was[:min(shown, len(was))]), After: medianOf(is[:min(shown, len(is))]),
			baselineRunDuration: unchanged[0].Duration, changedRunDuration: changed[0].Duration}
		if d.isNoticeable() {
			d.ConsistentAcrossSeeds = len(was) > 1 && len(is) > 1 && rangesAreDisjoint(was, is)
			diff.Differences = append(diff.Differences, d)
		}
		if len(changed) > 1 && !d.ConsistentAcrossSeeds && !d.exceedsTimerJitter() {
			d.Before, d.After = worstOf(was), worstOf(is)
			d.WorstOfRuns = len(changed)
			if d.exceedsTimerJitter() {
				diff.Differences = append(diff.Differences, d)
			}
		}
	}
	return diff
}

// metricsOf returns the comparedMetrics of each run.
func metricsOf(runs []*RunRecord) [][]RunMetric {
	var all [][]RunMetric
	for _, run := range runs {
		all = append(all, comparedMetrics(run))
	}
	return all
}

// comparedMetrics returns the metrics of a run. Step results directly follow the probe metrics, because users notice those first.
func comparedMetrics(run *RunRecord) []RunMetric {
	if run.IsSummary() {
		return restoreMetrics(run.summary.ComparedMetrics)
	}
	figures := measureRun(run)
	if run.Duration > 0 {
		figures = slices.Insert(figures, len(trafficMetrics(run)),
			slices.Concat(stepMetrics(run), survivingWorkloadMetrics(run))...)
	}
	return figures
}

func findMetric(figures []RunMetric, id string) *RunMetric {
	return findFirst(figures, func(o *RunMetric) bool { return o.keyOrName() == id })
}

// comparableMetrics returns the metrics of either run, except those that are redundant in both or misleading in one.
func comparableMetrics(before, now []RunMetric) []RunMetric {
	all := slices.Clone(now)
	for _, figure := range before {
		if same := findMetric(all, figure.keyOrName()); same != nil {
			same.redundant = same.redundant && figure.redundant
			same.whyMisleading = cmp.Or(same.whyMisleading, figure.whyMisleading)
		} else {
			all = append(all, figure)
		}
	}
	return slices.DeleteFunc(all, func(o RunMetric) bool { return o.redundant || o.whyMisleading != "" })
}

// metricValuesOf returns the values of a metric in the runs that have it.
func metricValuesOf(runs [][]RunMetric, figure *RunMetric) []MetricValue {
	var amounts []MetricValue
	for _, figures := range runs {
		if found := findMetric(figures, figure.keyOrName()); found != nil {
			amount := found.MetricValue
			if amount.outcome == outcomeNotByRunEnd {
				amount = outcomeNotByRunEnd.metricValue() // Keep only the outcome, because the description of the final state varies between runs.
			}
			amounts = append(amounts, amount)
		} else if figure.outcomeIfAbsent != outcomeMeasured {
			amounts = append(amounts, figure.outcomeIfAbsent.metricValue())
		}
	}
	return amounts
}

// compareMetricValues orders metric values numerically. A workload that never lacked a pod comes before any time of recovery, and the
// other values without a number come last.
func compareMetricValues(a, b MetricValue) int {
	group := func(v MetricValue) int {
		if v.outcome == outcomeZeroDesiredPods || v.outcome == outcomeNoPodShortage {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(group(a), group(b)), cmp.Compare(a.outcome, b.outcome), cmp.Compare(a.Value, b.Value))
}

// worstOf returns the latest time or the longest duration among the values of several runs. It ignores runs in which the measured
// event, such as an eviction, did not happen, unless that is true of all runs.
func worstOf(amounts []MetricValue) MetricValue {
	happened := slices.DeleteFunc(slices.Clone(amounts), func(a MetricValue) bool { return a.outcome == outcomeDidNotHappen })
	if len(happened) == 0 {
		return amounts[0]
	}
	return slices.MaxFunc(happened, compareMetricValues)
}

func medianOf(amounts []MetricValue) MetricValue {
	return slices.SortedFunc(slices.Values(amounts), compareMetricValues)[len(amounts)/2]
}

// rangesAreDisjoint reports whether two samples do not overlap. For two samples of five from the same distribution, the chance
// of that is 1 in 126.
func rangesAreDisjoint(a, b []MetricValue) bool {
	below := func(low, high []MetricValue) bool {
		return compareMetricValues(slices.MaxFunc(low, compareMetricValues), slices.MinFunc(high, compareMetricValues)) < 0
	}
	return below(a, b) || below(b, a)
}

// isNoticeable reports whether the values are far enough apart to be worth reporting. The thresholds are heuristics.
func (d MetricDifference) isNoticeable() bool {
	if d.Before.outcome != outcomeMeasured || d.After.outcome != outcomeMeasured {
		return d.Before.outcome != d.After.outcome
	}
	distance := math.Abs(d.Before.Value - d.After.Value)
	larger := max(d.Before.Value, d.After.Value)
	switch d.Unit {
	case unitTimeSinceStart:
		return distance >= 2
	case unitDuration:
		return distance >= 0.5 && distance >= 0.03*larger
	case unitLatency:
		return distance >= 0.001 && distance >= 0.25*larger
	}
	return distance >= 1 && distance >= 0.03*larger
}

// timerJitterSeconds is how much the phases of a cluster's timers can change a result: heartbeats are sent every 10s, and nodes are checked
// every 5s.
const timerJitterSeconds = 20

// isLarge reports whether a noticeable difference is too large to be explained by the phases of timers.
func (d MetricDifference) isLarge() bool {
	if d.Before.outcome != outcomeMeasured || d.After.outcome != outcomeMeasured {
		return true
	}
	distance := math.Abs(d.Before.Value - d.After.Value)
	larger := max(d.Before.Value, d.After.Value)
	switch d.Unit {
	case unitTimeSinceStart:
		return distance > timerJitterSeconds
	case unitDuration:
		return distance > timerJitterSeconds || distance > 2 && distance > 0.25*larger
	case unitLatency:
		return distance > 0.5*larger
	}
	return distance > 0.25*larger
}

// exceedsTimerJitter reports whether the metric is a time or a duration whose values differ by more than timerJitterSeconds, or of which
// only one could be measured.
func (d MetricDifference) exceedsTimerJitter() bool {
	if d.Unit != unitTimeSinceStart && d.Unit != unitDuration {
		return false
	}
	return d.Before.outcome != d.After.outcome || math.Abs(d.Before.Value-d.After.Value) > timerJitterSeconds
}

// isStepRegression reports whether the difference is a step that succeeded before the change and no longer does.
func (d MetricDifference) isStepRegression() bool { return d.Before.outcome == outcomeStepSucceeded }

// Text formats the difference, as in "writes unavailable: 4 min 30 s before, 2 s now".
func (d MetricDifference) Text() string {
	side := func(a MetricValue, end time.Duration) string {
		switch {
		case a.outcome == outcomeDidNotHappen, a.outcome == outcomeNotByRunEnd:
			return "not by the end (" + FormatClock(end) + ")"
		case a.outcome == outcomeMeasured && d.Unit == unitTimeSinceStart && a.Value > 0:
			return "at " + a.Text(d.Unit)
		}
		return a.Text(d.Unit)
	}
	name := d.Name
	if d.WorstOfRuns > 0 {
		name += fmt.Sprintf(", in the worst of %d runs", d.WorstOfRuns)
	}
	return name + ": " + side(d.Before, d.baselineRunDuration) + " before, " + side(d.After, d.changedRunDuration) + " now"
}

// Lines returns a short human-readable summary of the comparison. Lines with ToneDetail are caveats.
func (d *BaselineDiff) Lines() []Line {
	if d.identical {
		return []Line{{TonePlain, "no differences: the scenario already uses these values"}}
	}
	const most, mostUnconfirmed = 10, 3
	var broken, lines, worst, unconfirmed []Line
	anyConfirmed := slices.ContainsFunc(d.Differences, func(d MetricDifference) bool { return d.ConsistentAcrossSeeds })
	for _, difference := range d.Differences {
		switch {
		case difference.isStepRegression() && d.Seeds > 1 && !difference.ConsistentAcrossSeeds:
			broken = append(broken, Line{TonePlain, difference.Text() + " (may be random)"})
		case difference.isStepRegression():
			broken = append(broken, Line{TonePlain, difference.Text()})
		case difference.ConsistentAcrossSeeds, d.Seeds == 1 && difference.isLarge():
			lines = append(lines, Line{TonePlain, difference.Text()})
		case difference.WorstOfRuns > 0:
			worst = append(worst, Line{ToneDetail, difference.Text() + " (may be random)"})
		case difference.isLarge(), !anyConfirmed:
			unconfirmed = append(unconfirmed, Line{ToneDetail, difference.Text() + " (may be random)"})
		}
	}
	omitted := 0
	if len(broken) > 0 { // List the steps that no longer succeed first: an outage may be shorter only because an upgrade never ran.
		caveat := Line{ToneFailure, "some steps had a different result, which may explain the following"}
		if len(lines)+len(unconfirmed) > 0 {
			omitted = max(len(broken)-most/2, 0)
			broken = append(broken[:len(broken)-omitted], caveat)
		}
		lines = append(broken, lines...)
	}
	if more := omitted + max(len(lines)-most, 0); more > 0 {
		lines = append(lines[:min(len(lines), most)], Line{ToneDetail, fmt.Sprintf("and %d more (see -o json)", more)})
	}
	switch {
	case len(lines) > 0:
	case len(worst) > 0:
		lines = append(lines, Line{TonePlain, "no clear difference, but some runs differ widely"})
	default:
		lines = append(lines, Line{TonePlain, "no clear difference in outages, recovery times or the success of commands"})
	}
	lines = append(lines, worst[:min(len(worst), mostUnconfirmed)]...)
	lines = append(lines, unconfirmed[:min(len(unconfirmed), mostUnconfirmed)]...)
	switch {
	case d.Seeds == 1:
		lines = append(lines, Line{ToneDetail, "based on one run each; ksim run --runs 5 rules out random variation"})
	case len(worst) > 0 && d.Seeds < seedsForRareCases:
		lines = append(lines, Line{ToneDetail, fmt.Sprintf("to see whether that is chance, compare more runs with --runs %d", seedsForRareCases)})
	case len(d.Differences) == 0:
	case d.RunsPerMedian > 1:
		lines = append(lines, Line{ToneDetail, fmt.Sprintf("medians of %d runs each", d.RunsPerMedian)})
	}
	return lines
}

package story

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ksim/internal/report/layout"
	"ksim/internal/scenario/runner"
)

// runsWithOutages returns one run per argument, in which the probe "writes" has an outage of that many seconds.
func runsWithOutages(seconds ...int) []*RunRecord {
	var runs []*RunRecord
	for _, s := range seconds {
		probe := runner.TrafficResult{Name: "writes", Failed: s, RequestInterval: time.Second,
			Outages: []runner.Outage{{LongestGap: time.Duration(s) * time.Second}}}
		runs = append(runs, &RunRecord{Duration: time.Hour, Before: &Snapshot{}, After: &Snapshot{},
			Traffic: []runner.TrafficResult{probe}})
	}
	return runs
}

func textOfDiff(before, now []*RunRecord, shown int) string {
	var lines []string
	for _, line := range newDiff(before, now, shown).Lines() {
		lines = append(lines, strings.ReplaceAll(line.Text, layout.NBSP, " "))
	}
	return strings.Join(lines, "\n")
}

func TestADifferenceIsConfirmedOnlyIfAllSeedsShowIt(t *testing.T) {
	before := runsWithOutages(20, 22, 18, 25, 21)
	assert.Equal(t, "writes unavailable: 20 s before, 15 s now",
		textOfDiff(before, runsWithOutages(15, 17, 14, 12, 16), 1))
	assert.Equal(t, "no clear difference in outages, recovery times or the success of commands\n"+
		"writes unavailable: 20 s before, 15 s now (may be random)",
		textOfDiff(before, runsWithOutages(15, 17, 19, 12, 16), 1))
	assert.Equal(t, "writes unavailable: 21 s before, 15 s now\nmedians of 5 runs each",
		textOfDiff(before, runsWithOutages(17, 15, 14, 12, 16), 5))
}

func TestADifferenceInAMinorityOfRunsIsReported(t *testing.T) {
	assert.Equal(t, "no clear difference, but some runs differ widely\n"+
		"writes unavailable, in the worst of 5 runs: 15 s before, 2 min now (may be random)\n"+
		"to see whether that is chance, compare more runs with --runs 20",
		textOfDiff(runsWithOutages(1, 1, 15, 1, 14), runsWithOutages(1, 1, 120, 1, 118), 1))
}

func TestAHarmlessRunIsNeitherTheWorstNorAboveTheMedian(t *testing.T) {
	late, unrecovered := MetricValue{Value: 885}, outcomeNotByRunEnd.metricValue()
	noShortage := outcomeNoPodShortage.metricValue()
	assert.Equal(t, late, medianOf([]MetricValue{noShortage, noShortage, late, unrecovered, unrecovered}))
	for _, outcome := range []metricOutcome{outcomeNoPodShortage, outcomeZeroDesiredPods, outcomeDidNotHappen} {
		harmless := outcome.metricValue()
		assert.Equal(t, late, worstOf([]MetricValue{harmless, late, {Value: 60}}))
		assert.Equal(t, unrecovered, worstOf([]MetricValue{harmless, unrecovered, late}))
		assert.Equal(t, harmless, worstOf([]MetricValue{harmless, harmless}))
	}
}

func TestAStepThatFailsWithSomeSeedsMayBeRandom(t *testing.T) {
	before, now := runsWithOutages(1, 1), runsWithOutages(1, 1)
	for _, run := range append(before, now[1]) {
		run.Steps = []runner.StepResult{{Command: "fault crash cp-2", T: time.Minute, EndedAt: time.Minute, Line: 7}}
	}
	assert.Equal(t, "step at 1:00 (fault crash cp-2): succeeded before, did not start now (may be random)", textOfDiff(before, now, 1))
}

func TestSingleRunComparisonHasCaveat(t *testing.T) {
	assert.Equal(t, "writes unavailable: 4 min 30 s before, 2 s now\n"+
		"based on one run each; ksim run --runs 5 rules out random variation",
		textOfDiff(runsWithOutages(270), runsWithOutages(2), 1))
}

func TestAStepThatNoLongerRunsIsNotOverlooked(t *testing.T) {
	before, now := runsWithOutages(1, 1), runsWithOutages(1, 1)
	for _, run := range before {
		run.Steps = []runner.StepResult{{Command: "fault crash cp-2", T: time.Minute, EndedAt: time.Minute, Line: 7}}
	}
	assert.Equal(t, "step at 1:00 (fault crash cp-2): succeeded before, did not start now", textOfDiff(before, now, 1))
}

func TestFailedStepIsListedBeforeOtherDifferences(t *testing.T) {
	before, now := runsWithOutages(60, 61), runsWithOutages(1, 2)
	step := runner.StepResult{Command: "etcdutl snapshot restore a.db\nsync", T: time.Minute, EndedAt: time.Minute, Line: 7}
	for i := range before {
		before[i].Steps = []runner.StepResult{step}
		now[i].Steps = []runner.StepResult{step}
		now[i].Steps[0].FailedCommands = []string{"etcdutl snapshot restore"}
	}
	assert.Equal(t, "step at 1:00 (etcdutl snapshot restore): succeeded before, partly failed now\n"+
		"some steps had a different result, which may explain the following\n"+
		"writes unavailable: 60 s before, 1 s now", textOfDiff(before, now, 1))
}

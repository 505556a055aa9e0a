package scenarios_test

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"ksim/internal/scenario/runner"
)

var updateAccuracyPage = flag.Bool("update", false, "with -run Accuracy, play all recordings and write docs/accuracy.md anew")

const (
	realMeasurementsFile = "testdata/measured.yaml"
	simulatedResultsFile = "testdata/simulated.tsv"
	accuracyPage         = "../../docs/accuracy.md"
	// accuracyPageRunCount is the number of runs, with seeds starting at 1, behind the accuracy page's figures for ksim.
	accuracyPageRunCount = 20
	// The uncertainty of the real measurements, in seconds and as a fraction of the measured time.
	measurementErrorSeconds, measurementErrorFraction = 0.1, 0.01
)

// realClusterMeasurements is the content of testdata/measured.yaml, whose header documents the fields.
type realClusterMeasurements struct {
	Setups     []measurementSetup
	Recordings []realClusterExperiment
	Alike      []struct{ Scenario, What string }
	Never      []string
}

type measurementSetup struct{ Name, Programs, How string }

type realClusterExperiment struct {
	Scenario, Title, Setup, Runs, Repeat, Note string
	Figures                                    []measuredMetric
}

type measuredMetric struct {
	What                                string
	Real                                []float64
	N                                   int
	Expect, Took, Outage, Failed, Since string
	Evicted                             bool
}

// valueRange is the minimum and maximum of a figure over several runs.
type valueRange struct{ low, high float64 }

func readRealMeasurements(t *testing.T) *realClusterMeasurements {
	t.Helper()
	text, err := os.ReadFile(realMeasurementsFile)
	require.NoError(t, err)
	m, decoder := &realClusterMeasurements{}, yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	require.NoError(t, decoder.Decode(m))
	return m
}

// valueInRun returns the figure's value in a run. The value may be missing if the run's expectations failed.
func (m *measuredMetric) valueInRun(t *testing.T, r *runner.Result) (value float64, found bool) {
	t.Helper()
	switch {
	case m.Took != "":
		step := m.findStepResult(t, r, m.Took)
		return (step.EndedAt - step.T).Seconds(), true
	case m.Outage != "" || m.Failed != "":
		for _, probe := range r.Traffic {
			if probe.Name == m.Outage {
				return probe.LongestOutage.Seconds(), true
			}
			if probe.Name == m.Failed {
				return float64(probe.Failed), true
			}
		}
	case m.Evicted:
		n := 0
		for _, e := range r.Events {
			if e.Reason == "TaintManagerEviction" && strings.HasPrefix(e.Message, "Marking for deletion") {
				n++
			}
		}
		return float64(n), true
	case m.Expect != "":
		if at, found := timeExpectationWasMet(r, m.Expect); found {
			return at - m.startTime(t, r), true
		}
	}
	require.NotEmpty(t, failedExpectations(r), "%s has no such figure: %s", r.Scenario, m.What)
	return 0, false
}

// startTime returns the time from which a figure is measured: that of a step or of an expectation.
func (m *measuredMetric) startTime(t *testing.T, r *runner.Result) float64 {
	if at, found := timeExpectationWasMet(r, m.Since); m.Since != "" && found {
		return at
	}
	return m.findStepResult(t, r, m.Since).T.Seconds()
}

func timeExpectationWasMet(r *runner.Result, name string) (float64, bool) {
	i := slices.IndexFunc(r.Expectations, func(e runner.ExpectationResult) bool {
		return e.IsMeasurement && strings.HasPrefix(e.Name, name)
	})
	if i < 0 {
		return 0, false
	}
	return r.Expectations[i].T.Seconds(), true
}

func (m *measuredMetric) findStepResult(t *testing.T, r *runner.Result, name string) *runner.StepResult {
	t.Helper()
	i := slices.IndexFunc(r.Steps, func(s runner.StepResult) bool { return strings.HasPrefix(s.Name, name) })
	require.GreaterOrEqual(t, i, 0, "%s has no step %q", r.Scenario, name)
	return &r.Steps[i]
}

// differsFromSimulation reports whether the real programs behaved differently from ksim: a single measurement, or more than half of
// the measured range, lies outside the simulated range.
func (m *measuredMetric) differsFromSimulation(k valueRange) bool {
	least, most := m.Real[0], m.Real[len(m.Real)-1]
	unsure := m.uncertainty()
	common := min(most, k.high+unsure) - max(least, k.low-unsure)
	return common < (most-least)/2
}

// uncertainty returns the possible error of the figure's measurement.
func (m *measuredMetric) uncertainty() float64 {
	if m.isCount() {
		return 0
	}
	return max(measurementErrorSeconds, measurementErrorFraction*m.Real[0])
}

// isCount reports whether the figure is a count rather than a duration.
func (m *measuredMetric) isCount() bool { return m.Evicted || m.Failed != "" }

// relativeDeviation returns the gap between the measured and simulated ranges, as a fraction of the measured value.
func (m *measuredMetric) relativeDeviation(k valueRange) float64 {
	least, most := m.Real[0], m.Real[len(m.Real)-1]
	return max(k.low-most, least-k.high, 0) / max(least, 1)
}

// excessSimulatedSpread returns how much wider the simulated range is than the measured range.
func (m *measuredMetric) excessSimulatedSpread(k valueRange) float64 {
	return k.high - k.low - (m.Real[len(m.Real)-1] - m.Real[0])
}

// TestAccuracyPageSaysWhatWasRecorded checks that docs/accuracy.md matches the measured and simulated values in
// testdata, and covers every recording.
func TestAccuracyPageSaysWhatWasRecorded(t *testing.T) {
	m := readRealMeasurements(t)
	files, err := filepath.Glob("testdata/truth/*.yaml")
	require.NoError(t, err)
	var simulated, listed []string
	for _, file := range files {
		simulated = append(simulated, strings.TrimSuffix(filepath.Base(file), ".yaml"))
	}
	for _, r := range m.Recordings {
		listed = append(listed, r.Scenario)
	}
	for _, r := range m.Alike {
		listed = append(listed, r.Scenario)
	}
	assert.ElementsMatch(t, simulated, listed, "each recording stands once in %s", realMeasurementsFile)
	if *updateAccuracyPage {
		simulateAllRecordings(t, m)
	}
	page := m.renderPage(t, readSimulatedRanges(t))
	if *updateAccuracyPage {
		require.NoError(t, os.WriteFile(accuracyPage, []byte(page), 0o644))
		return
	}
	text, err := os.ReadFile(accuracyPage)
	require.NoError(t, err)
	assert.True(t, page == string(text), "docs/accuracy.md is out of date: go test ./test/scenarios -run Accuracy -update")
}

// failedExpectationPrefix marks the lines in testdata/simulated.tsv that name an expectation that failed in some runs.
const failedExpectationPrefix = "not kept: "

// simulateAllRecordings runs every recording with many seeds and writes the ranges of its figures to testdata/simulated.tsv.
func simulateAllRecordings(t *testing.T, m *realClusterMeasurements) {
	t.Helper()
	lines := make([]string, len(m.Recordings))
	var wait sync.WaitGroup
	for i, recording := range m.Recordings {
		wait.Go(func() { lines[i] = simulateRecording(t, &recording) })
	}
	wait.Wait()
	require.NoError(t, os.WriteFile(simulatedResultsFile, []byte(strings.Join(lines, "")), 0o644))
}

// simulateRecording runs one recording with many seeds and returns its lines for testdata/simulated.tsv.
func simulateRecording(t *testing.T, recording *realClusterExperiment) string {
	t.Helper()
	figures, failed := map[string]valueRange{}, map[string]int{}
	for seed := range uint64(accuracyPageRunCount) {
		result := runWithSeed(t, "testdata/truth/"+recording.Scenario+".yaml", seed+1)
		for _, e := range result.Expectations {
			if e.Verdict != runner.VerdictPass {
				failed[e.Name]++
			}
		}
		for _, f := range recording.Figures {
			if value, found := f.valueInRun(t, result); found {
				so, known := figures[f.What]
				if !known {
					so = valueRange{value, value}
				}
				figures[f.What] = valueRange{min(so.low, value), max(so.high, value)}
			}
		}
	}
	text := ""
	for _, f := range recording.Figures {
		so := figures[f.What]
		text += fmt.Sprintf("%s\t%s\t%.2f\t%.2f\n", recording.Scenario, f.What, so.low, so.high)
	}
	for _, name := range slices.Sorted(maps.Keys(failed)) {
		text += fmt.Sprintf("%s\t%s%s\t%d\t%d\n", recording.Scenario, failedExpectationPrefix, name, failed[name], accuracyPageRunCount)
	}
	return text
}

// readSimulatedRanges returns the simulated range of each figure, keyed by scenario and figure name. For an expectation that
// failed in some runs, the range holds the number of failures and the number of runs.
func readSimulatedRanges(t *testing.T) map[string]valueRange {
	t.Helper()
	text, err := os.ReadFile(simulatedResultsFile)
	require.NoError(t, err)
	all := map[string]valueRange{}
	for line := range strings.Lines(string(text)) {
		cells := strings.Split(strings.TrimSpace(line), "\t")
		require.Len(t, cells, 4, line)
		least, errLeast := strconv.ParseFloat(cells[2], 64)
		most, errMost := strconv.ParseFloat(cells[3], 64)
		require.NoError(t, cmp.Or(errLeast, errMost), line)
		all[cells[0]+"\t"+cells[1]] = valueRange{least, most}
	}
	return all
}

// checkWithinDocumentedRanges checks that a run is consistent with docs/accuracy.md: no figure is outside the documented
// range by more than half its width. Random variation alone therefore does not require regenerating the page.
func checkWithinDocumentedRanges(t *testing.T, m *realClusterMeasurements, all map[string]valueRange, r *runner.Result) {
	t.Helper()
	for _, recording := range m.Recordings {
		if recording.Scenario != r.Scenario {
			continue
		}
		for _, f := range recording.Figures {
			was, found := all[r.Scenario+"\t"+f.What]
			require.True(t, found, "%s lacks %s", simulatedResultsFile, f.What)
			tolerance := max((was.high-was.low)/2, 3*measurementErrorSeconds)
			if f.isCount() {
				tolerance = max(tolerance, 3)
			}
			value, found := f.valueInRun(t, r)
			assert.True(t, found && value >= was.low-tolerance && value <= was.high+tolerance, "%s: %s is %.2f now, and %.2f to %.2f"+
				" on the page: go test ./test/scenarios -run Accuracy -update", r.Scenario, f.What, value, was.low, was.high)
		}
	}
}

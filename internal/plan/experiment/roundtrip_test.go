package experiment

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
)

var scenariosFlag = flag.String("scenarios", "", "with -run NoFalseVerificationFailures: the built-in scenarios to measure, with commas")

func builtinScenario(t *testing.T, name string, params ...scenario.Param) *scenario.Scenario {
	from, err := scenario.Builtin(name)
	require.NoError(t, err)
	s, err := scenario.Parse(from, params...)
	require.NoError(t, err)
	return s
}

func recordRuns(t *testing.T, s *scenario.Scenario, first, count int) (runs []*RecordedRun) {
	for seed := range count {
		r, err := RecordScenarioRun(s, runner.Options{Seed: new(uint64(first + seed))})
		require.NoError(t, err)
		runs = append(runs, r)
	}
	return runs
}

// predictedTimeline predicts a timeline from runs and round-trips it through its text form, as "ksim verify" would read
// it.
func predictedTimeline(t *testing.T, runs []*RecordedRun) *Timeline {
	predicted, err := PredictTimeline("test", runs)
	require.NoError(t, err)
	read, err := ReadTimeline("x.sh", []byte(predicted.renderAsComments()))
	require.NoError(t, err)
	return read
}

// roundTripObservationFiles serializes a run into the files that the experiment script would collect, and parses them into an
// Observation.
func roundTripObservationFiles(t *testing.T, r *RecordedRun, withLog bool) *Observation {
	events, err := json.Marshal(map[string]any{"kind": "List", "items": r.eventVersions})
	require.NoError(t, err)
	var log strings.Builder
	for _, id := range slices.Sorted(maps.Keys(r.stepRecords)) {
		fmt.Fprintln(&log, r.stepRecords[id].at.Format(time.RFC3339Nano), id, strings.Join(r.stepRecords[id].machines, " "))
	}
	for _, name := range slices.Sorted(maps.Keys(r.samplesByProbe)) {
		for _, s := range r.samplesByProbe[name] {
			outcome := "failed"
			if s.ok {
				outcome = "ok"
			}
			fmt.Fprintf(&log, "%d.%06d probe %s %s %.6f\n", s.sent.Unix(), s.sent.Nanosecond()/1000, name,
				outcome, s.latency.Seconds())
		}
	}
	o := NewObservation()
	require.NoError(t, o.Read("events.json", events))
	if withLog {
		require.NoError(t, o.Read("probes.log", []byte(log.String())))
	}
	return o
}

func failedReportRows(r *Report) (rows []string) {
	for _, row := range r.Entries {
		if row.Failed {
			rows = append(rows, oneLine(fmt.Sprint(row.Event, " ", row.Subject, " ", row.Probe, " ", row.Metric, " ", row.Verdict)))
		}
	}
	return rows
}

// crossValidationFailures verifies each run against the timeline predicted from all other runs, and returns the failed rows of
// every run that did not pass.
func crossValidationFailures(t *testing.T, runs []*RecordedRun, withLog bool) (alarms [][]string) {
	for i, r := range runs {
		report, err := Verify(predictedTimeline(t, slices.Delete(slices.Clone(runs), i, i+1)), roundTripObservationFiles(t, r, withLog), VerifyOptions{})
		require.NoError(t, err)
		if report.Verdict != runner.VerdictPass {
			alarms = append(alarms, failedReportRows(report))
		}
	}
	return alarms
}

// TestNoFalseVerificationFailures prints how often a timeline built from the default number of seeds rejects one additional simulated
// run.
func TestNoFalseVerificationFailures(t *testing.T) {
	if *scenariosFlag == "" {
		t.Skip("it takes about ten seconds for each of -scenarios")
	}
	for name := range strings.SplitSeq(*scenariosFlag, ",") {
		alarms := crossValidationFailures(t, recordRuns(t, builtinScenario(t, name), 1, DefaultSeedCount+1), true)
		fmt.Printf("%s: %d of %d %q\n", name, len(alarms), DefaultSeedCount+1, alarms)
	}
}

// TestRunMatchesTimelineUnlessSettingDiffers checks that a timeline built from a few seeds accepts runs with other
// seeds, rejects runs of a cluster with different settings, and names the setting that differs.
func TestRunMatchesTimelineUnlessSettingDiffers(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	const text = `
ksim: 1
name: small
duration: 2m
params: {grace: 50s, tolerated: 20}
cluster:
  controlPlanes: 1
  workers: 2
  flags: {kube-controller-manager: {node-monitor-grace-period: "${grace}"}}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 4
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: ${tolerated}}]
          containers: [{name: web, image: nginx}]
traffic: [{name: writes, api: write}]
steps: [{at: 10s, run: fault crash worker-1}]
`
	runs := recordRuns(t, mustParse(t, text), 1, 16)
	// Only the runs with the earliest and the latest NodeNotReady may fall outside the range of the other runs.
	assert.LessOrEqual(t, len(crossValidationFailures(t, runs, true)), 2)
	assert.Empty(t, crossValidationFailures(t, runs, false))
	for _, c := range []struct{ param, value, failed, reason string }{
		{"grace", "25s", "NodeNotReady node/worker-1 early", "node-monitor-grace-period is between"},
		{"tolerated", "30", "TaintManagerEviction workload/default/web late", "tolerationSeconds is about 3"},
		{"tolerated", "300", "TaintManagerEviction workload/default/web missing", "tolerationSeconds is longer"},
	} {
		other := recordRuns(t, mustParse(t, text, scenario.Param{Name: c.param, Value: c.value}), 100, 1)[0]
		report, err := Verify(predictedTimeline(t, runs), roundTripObservationFiles(t, other, true), VerifyOptions{})
		require.NoError(t, err)
		require.Equal(t, runner.VerdictFail, report.Verdict, c)
		assert.Equal(t, c.failed, failedReportRows(report)[0])
		first := slices.IndexFunc(report.Entries, func(r ReportRow) bool { return r.Failed })
		assert.Contains(t, report.Entries[first].Reason, c.reason)
	}
}

func mustParse(t *testing.T, text string, params ...scenario.Param) *scenario.Scenario {
	s, err := scenario.Parse(scenario.Source{Name: "test.yaml", Data: []byte(text)}, params...)
	require.NoError(t, err)
	return s
}

package experiment

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const handwrittenTimeline = `timeline: 1
settings: {node-monitor-grace-period: 50s}
machines: [worker-1, worker-2]
workloads: [default/agent]
steps:
  - id: fault 1
    expect:
      - {id: lost, event: NodeNotReady, of: node/worker-1, in: 47s, tolerance: 8s}
      - {id: evicted, event: TaintManagerEviction, of: workload/default/web, after: lost, in: 5m, tolerance: 1s}
      - {event: Scheduled, of: workload/default/web, after: evicted, in: 0s, tolerance: 1s, optional: true}
      - {probe: web, figure: longestOutage, is: 3s, tolerance: 1s}
never: [{event: TaintManagerEviction}, {event: NodeNotReady}]
`

var baseTime = time.Date(2026, 3, 14, 9, 0, 0, 0, time.UTC)

func timestampAt(second int) string {
	return baseTime.Add(time.Duration(second) * time.Second).Format(time.RFC3339)
}

// eventJSON returns a core/v1 Event as JSON. about identifies the involved object as kind/name.
func eventJSON(second int, reason, about string) string {
	kind, name, _ := strings.Cut(about, "/")
	return fmt.Sprintf(`{"kind": "Event", "metadata": {"name": "%s.%d", "namespace": "default"}, "reason": %q,
"eventTime": null, "involvedObject": {"kind": %q, "name": %q}, "firstTimestamp": %q, "lastTimestamp": %[6]q}`,
		name, second, reason, kind, name, timestampAt(second))
}

func mustVerify(t *testing.T, timeline string, hints VerifyOptions, files ...string) *Report {
	expected, err := ReadTimeline("x.yaml", []byte(timeline))
	require.NoError(t, err)
	seen := NewObservation()
	for _, file := range files {
		require.NoError(t, seen.Read("file", []byte(file)))
	}
	report, err := Verify(expected, seen, hints)
	require.NoError(t, err)
	return report
}

func summarizeVerdicts(r *Report) string {
	var all []string
	for _, row := range r.Entries {
		all = append(all, strings.NewReplacer(VerdictAsExpected, "ok", VerdictNotChecked, "-").Replace(row.Verdict))
	}
	return r.Verdict + ": " + strings.Join(all, ", ")
}

func TestVerdicts(t *testing.T) {
	log := timestampAt(0) + " fault 1\n"
	answers := func(seconds ...int) (text string) {
		for _, second := range seconds {
			text += timestampAt(second) + " probe web ok 0.01\n"
		}
		return log + text
	}
	node := func(second int, name string) string { return eventJSON(second, reasonNodeNotReady, "Node/"+name) }
	gone := func(second int, pod string) string { return eventJSON(second, reasonTaintEviction, "Pod/"+pod) }
	const web = "web-dd66dcbb7-xbsgn"
	lost, evicted := node(50, "worker-1"), gone(350, web)
	for name, c := range map[string]struct{ events, log, want string }{ // any order: each test case is independent
		"as expected":      {lost + evicted, answers(1, 4, 5), "pass: ok, ok, absent, ok, ok, ok"},
		"a long outage":    {lost + evicted, answers(1, 7), "fail: ok, ok, absent, too high, ok, ok"},
		"without a log":    {lost + evicted, "", "pass: -, ok, absent, -, ok, ok"},
		"nothing happens":  {`{"kind": "List", "items": []}`, "", "fail: missing, missing, absent, -, ok, ok"},
		"a shorter grace":  {node(36, "worker-1") + gone(336, web), log, "fail: early, ok, absent, -, ok, ok"},
		"a late eviction":  {lost + gone(352, web), "", "fail: -, late, absent, -, ok, ok"},
		"another node":     {node(50, "worker-2") + evicted, log, "fail: missing, -, absent, -, ok, happened"},
		"a real name":      {node(50, "ip-10-0-0-7") + evicted, log, "pass: ok, ok, absent, -, ok, ok"},
		"a daemon evicted": {lost + evicted + gone(350, "agent-vxb2f"), log, "fail: ok, ok, absent, -, happened, ok"},
		"other workloads":  {lost + evicted + gone(350, "web-api-vxb2f"), log, "pass: ok, ok, absent, -, ok, ok"},
		"an older failure": {node(-900, "worker-1") + lost + evicted, "", "pass: -, ok, absent, -, ok, ok"},
	} {
		files := []string{c.events}
		if c.log != "" {
			files = append(files, c.log)
		}
		assert.Equal(t, c.want, summarizeVerdicts(mustVerify(t, handwrittenTimeline, VerifyOptions{}, files...)), name)
	}
	assert.Equal(t, "pass: ok, -, absent, -, ok, ok",
		summarizeVerdicts(mustVerify(t, handwrittenTimeline, VerifyOptions{Start: baseTime, Until: new(2 * time.Minute)}, lost)))
	assert.Contains(t, mustVerify(t, handwrittenTimeline, VerifyOptions{}, log, node(36, "worker-1")).Entries[0].Reason,
		"node-monitor-grace-period is between 31.0s and 47.0s, not 50s")
}

func TestEmptyEventListCannotBeVerified(t *testing.T) {
	expected, err := ReadTimeline("x.yaml", []byte(handwrittenTimeline))
	require.NoError(t, err)
	seen := NewObservation()
	require.NoError(t, seen.Read("file", []byte(`{"kind": "List", "items": []}`)))
	_, err = Verify(expected, seen, VerifyOptions{Start: baseTime, Until: new(time.Second)})
	assert.ErrorContains(t, err, "nothing can be checked")
}

func TestTimeZeroAfterAllEventsAddsNote(t *testing.T) {
	lost := eventJSON(50, "NodeNotReady", "Node/worker-1")
	assert.Contains(t, fmt.Sprint(mustVerify(t, handwrittenTimeline, VerifyOptions{Start: baseTime.Add(2 * time.Hour)}, lost).Notes),
		"is 1h59m10s older than time zero")
	assert.Empty(t, mustVerify(t, handwrittenTimeline, VerifyOptions{Start: baseTime}, lost).Notes)
}

func TestAStartAfterALoggedStepIsRefused(t *testing.T) {
	expected, err := ReadTimeline("x.yaml", []byte("timeline: 1\nsteps:\n  - {id: fault 1}\n"+
		"  - {id: fault 2, at: 1m, expect: [{event: NodeNotReady, of: node/worker-1, in: 47s, tolerance: 8s}]}\n"))
	require.NoError(t, err)
	seen := NewObservation()
	require.NoError(t, seen.Read("log", []byte(timestampAt(0)+" fault 1\n"+timestampAt(60)+" fault 2\n")))
	_, err = Verify(expected, seen, VerifyOptions{Start: baseTime.Add(time.Hour)})
	assert.ErrorContains(t, err, `--start: log has the step "fault 2" at 2026-03-14T09:01:00Z, which is before time zero`)
}

func TestReadAcceptsAllEventFormats(t *testing.T) {
	lost := eventJSON(50, "NodeNotReady", "Node/worker-1")
	for _, text := range []string{
		lost, "[" + lost + "]", `{"kind": "List", "items": [` + lost + "]}",
		`{"type": "ADDED", "object": ` + lost + "}\n" + lost,
		"---\nkind: Event\nreason: NodeNotReady\ninvolvedObject: {kind: Node, name: worker-1}\nlastTimestamp: " +
			timestampAt(50) + "\n---\n",
		`{"apiVersion": "events.k8s.io/v1", "reason": "NodeNotReady", "regarding": {"kind": "Node", "name": "worker-1"},
		  "deprecatedFirstTimestamp": "` + timestampAt(-500) + `", "deprecatedLastTimestamp": "` + timestampAt(50) + `",
		  "deprecatedCount": 2}`,
		`{"reason": "NodeNotReady", "regarding": {"kind": "Node", "name": "worker-1"},
		  "eventTime": "2026-03-14T08:00:00.000001Z",
		  "series": {"count": 2, "lastObservedTime": "2026-03-14T09:00:50.000000Z"}}`,
	} {
		assert.Equal(t, toJSONSeconds(new(50*time.Second)), mustVerify(t, handwrittenTimeline, VerifyOptions{Start: baseTime}, text).Entries[0].Observed, text)
	}
	// An aggregated Event with count 3 has no timestamp for its second occurrence, so the first occurrence after the step
	// is unknown.
	merged := `{"reason": "NodeNotReady", "involvedObject": {"kind": "Node", "name": "worker-1"}, "count": 3,
	  "firstTimestamp": "` + timestampAt(-500) + `", "lastTimestamp": "` + timestampAt(200) + `"}`
	assert.Equal(t, VerdictNotChecked, mustVerify(t, handwrittenTimeline, VerifyOptions{Start: baseTime}, merged).Entries[0].Verdict)
}

func TestErrorsIncludeFilePosition(t *testing.T) {
	for _, c := range []struct{ from, to, said string }{
		{"event: NodeNotReady, of", "event: NodeNotRedy, of", `x.sh:10:29: event: unknown event "NodeNotRedy"`},
		{"after: lost", "after: gone", `x.sh:11:87: after: no other event has the id "gone"`},
		{", tolerance: 8s", "", "x.sh:10:11: a time and its tolerance must be given together"},
		{"of: node/worker-1", "of: worker-1", `of: "worker-1", want node/NAME`},
		{"optional:", "maybe:", "x.sh:12:"},
	} {
		var text strings.Builder
		for line := range strings.Lines(strings.Replace(handwrittenTimeline, c.from, c.to, 1)) {
			text.WriteString("# " + line)
		}
		_, err := ReadTimeline("x.sh", []byte("#!/bin/bash\n"+timelineStartMarker+"\n"+text.String()+timelineEndMarker+"\necho\n"))
		assert.ErrorContains(t, err, c.said)
	}
	for text, wantMessage := range map[string]string{ // any order: each test case is independent
		"":                                       "it is empty",
		"LAST SEEN  TYPE  REASON\n":              "it is text",
		`{"items": [{"kind": "Pod"}]}`:           "item 1: this Pod is not an Event",
		"1773478920 probe web fine 0.1\n":        "file:1:",
		"1773478920 step 1\nnoon step 2\n":       `file:2: "noon" is not a time`,
		eventJSON(1, "Killing", "Pod/a") + `{"k`: "document 2",
	} {
		assert.ErrorContains(t, NewObservation().Read("file", []byte(text)), wantMessage)
	}
}

func TestEntriesThatCannotFailAreRefusedOrNotChecked(t *testing.T) {
	const timeline = `timeline: 1
steps:
  - id: fault 1
    expect:
      - {event: NodeNotReady, of: node/worker-1}
      - {probe: web, figure: p50Rise, is: 0s, tolerance: 100ms}
never: [%s]
`
	_, err := ReadTimeline("x.yaml", fmt.Appendf(nil, timeline, "{event: LeaderElection, of: lease/my-operator}"))
	assert.ErrorContains(t, err, `"lease/my-operator" is not compared`)

	report := mustVerify(t, fmt.Sprintf(timeline, "{event: TaintManagerEviction}"), VerifyOptions{Start: baseTime},
		eventJSON(47, "NodeNotReady", "Node/worker-1"), timestampAt(1)+" probe web ok 0.4\n"+timestampAt(2)+" probe web ok 0.4\n")
	require.Len(t, report.Entries, 3)
	assert.Equal(t, VerdictAsExpected, report.Entries[0].Verdict)
	assert.Equal(t, VerdictNotChecked, report.Entries[1].Verdict, "there is no latency to compare with")
	assert.Equal(t, VerdictNotChecked, report.Entries[2].Verdict, "no workload could be evicted")
}

func TestAMachineThatTheUserNamesReplacesThatOfTheLog(t *testing.T) {
	const timeline = "timeline: 1\nsteps: [{id: fault 1, expect: [{event: NodeNotReady, of: node/worker-1}]}]\n"
	hints := VerifyOptions{Start: baseTime, MachineAliases: map[string]string{"node-a": "worker-1"}}
	report := mustVerify(t, timeline, hints, eventJSON(47, "NodeNotReady", "Node/node-b"), timestampAt(0)+" machine worker-1 node-b\n")
	assert.Equal(t, verdictMissing, report.Entries[0].Verdict)
	assert.Contains(t, report.Notes, "The log says that worker-1 is node-b, but --machine overrides that.")
	assert.ErrorContains(t, checkMachineAliases(map[string]string{"node-a": "worker-1", "node-b": "worker-1"}), "both node-a and node-b")
}

func TestAProbeLogThatEndsEarlyProvesOnlyALongOutage(t *testing.T) {
	const timeline = `timeline: 1
steps:
  - id: fault 1
    probed: 2m
    expect:
      - {probe: calm, figure: longestOutage, is: 1s, tolerance: 1s}
      - {probe: hit, figure: longestOutage, is: 110s, tolerance: 5s}
      - {probe: worse, figure: longestOutage, is: 1s, tolerance: 1s}
`
	const log = "100 fault 1\n101 probe calm ok 0.01\n170 probe hit failed 0.01\n110 probe worse failed 0.01\n"
	assert.Equal(t, "fail: -, -, too high", summarizeVerdicts(mustVerify(t, timeline, VerifyOptions{}, log)))
}

func TestANodeThatFailsAgainIsNotAsExpected(t *testing.T) {
	const entry = "{event: NodeNotReady, of: node/worker-1%s}"
	once := fmt.Sprintf(entry, "")
	events := eventJSON(50, reasonNodeNotReady, "Node/worker-1") + eventJSON(200, reasonNodeNotReady, "Node/worker-1")
	verify := func(entries string) *Report {
		timeline := "{timeline: 1, steps: [{id: fault 1, expect: [" + entries + "]}], never: [{event: NodeNotReady}]}"
		return mustVerify(t, timeline, VerifyOptions{Start: baseTime}, events, events)
	}
	report := verify(once)
	assert.Equal(t, "fail: ok, happened", summarizeVerdicts(report))
	require.Len(t, report.UnexpectedEvents, 1)
	assert.Equal(t, toJSONSeconds(new(200*time.Second)), report.UnexpectedEvents[0].Observed)
	assert.Equal(t, "pass: ok, ok", summarizeVerdicts(verify(fmt.Sprintf(entry, ", repeats: true"))))
	assert.Equal(t, "pass: ok, ok, ok", summarizeVerdicts(verify(once+", "+once)))
}

func TestALateStepMovesTheEndOfTheTimeline(t *testing.T) {
	const timeline = `timeline: 1
steps:
  - {id: fault 1, expect: [{event: NodeNotReady, of: node/worker-1, in: 47s, tolerance: 8s}]}
  - {id: fault 2, at: 7m, expect: [{event: NodeReady, of: node/worker-1, in: 5s, tolerance: 8s}]}
ends: 11m`
	firstStep := timestampAt(0) + " fault 1\n"
	log := firstStep + timestampAt(720) + " fault 2\n"
	lost := eventJSON(50, reasonNodeNotReady, "Node/worker-1")
	back := eventJSON(725, reasonNodeReady, "Node/worker-1")
	assert.Equal(t, "pass: ok, ok", summarizeVerdicts(mustVerify(t, timeline, VerifyOptions{}, log, lost+back)))
	assert.Equal(t, "fail: ok, missing", summarizeVerdicts(mustVerify(t, timeline, VerifyOptions{Until: new(20 * time.Minute)}, log, lost)))
	assert.Contains(t, fmt.Sprint(mustVerify(t, timeline, VerifyOptions{Until: new(time.Minute)}, log, lost).Notes), `"fault 2" on are not checked`)
	assert.Contains(t, fmt.Sprint(mustVerify(t, timeline, VerifyOptions{}, firstStep, lost).Notes), `No log has the step "fault 2"`)
}

func TestAForbiddenEventDoesNotPassUnchecked(t *testing.T) {
	other := eventJSON(50, reasonNodeNotReady, "Node/worker-2")
	assert.Equal(t, "fail: missing, missing, absent, -, -, -", summarizeVerdicts(mustVerify(t, handwrittenTimeline, VerifyOptions{}, other)))

	forbid := func(entry string) string {
		return strings.Replace(handwrittenTimeline, "{event: NodeNotReady}", entry, 1)
	}
	for _, c := range []struct{ entry, want string }{
		{"{event: NodeNotReady, of: node/wroker-2}", `no machine "wroker-2" (did you mean "worker-2"?)`},
		{"{event: Killing, of: workload/default/agnet}", `no workload "default/agnet"`},
		{"{event: Killing, of: node/worker-1}", "Killing happens to pods"},
		{"{event: NodeReady, of: workload/default/agent}", "NodeReady happens to nodes"},
		{"{event: LeaderElection, of: node/worker-1}", "nothing else has that event"},
	} {
		_, err := ReadTimeline("x.yaml", []byte(forbid(c.entry)))
		assert.ErrorContains(t, err, c.want)
	}

	started := VerifyOptions{Start: baseTime}
	assert.Regexp(t, ", -$", summarizeVerdicts(mustVerify(t, forbid("{event: NodeNotReady, of: target of fault 9}"), started, other)))
	counted := fmt.Sprintf(`{"reason": "NodeNotReady", "involvedObject": {"kind": "Node", "name": "worker-1"}, "count": 5,
"firstTimestamp": %q, "lastTimestamp": %q}`, timestampAt(50), timestampAt(2000))
	assert.Regexp(t, ", -$", summarizeVerdicts(mustVerify(t, handwrittenTimeline+"ends: 11m", started, counted)))

	_, err := Verify(&Timeline{}, NewObservation(), VerifyOptions{Until: new(time.Duration(0))})
	assert.ErrorContains(t, err, "--until: 0")
}

func TestAnAbortedExperimentIsComparedOnlyUpToItsEnd(t *testing.T) {
	log := timestampAt(0) + " fault 1\n" + timestampAt(60) + " aborted\n"
	expected, err := ReadTimeline("x.yaml", []byte(handwrittenTimeline))
	require.NoError(t, err)
	seen := NewObservation()
	require.NoError(t, seen.Read("log", []byte(log)))
	require.NoError(t, seen.Read("events", []byte(eventJSON(50, reasonNodeNotReady, "Node/worker-1"))))
	_, err = Verify(expected, seen, VerifyOptions{})
	assert.ErrorContains(t, err, "--until 1m")
	_, err = Verify(expected, seen, VerifyOptions{Until: new(time.Minute)})
	assert.NoError(t, err)
}

func TestAnOutageWhoseEndIsNotInTheLogIsNotChecked(t *testing.T) {
	const timeline = `timeline: 1
steps:
  - id: fault 1
    probed: 100s
    expect:
      - {probe: cut, figure: lastFailure, is: 55s, tolerance: 8s}
      - {probe: recovers, figure: lastFailure, is: 55s, tolerance: 8s}
      - {probe: down, figure: longestOutage, is: 100s, tolerance: 3s}
`
	const log = "100 fault 1\n152 probe cut failed 0.5\n152 probe recovers failed 0.5\n153 probe recovers ok 0.1\n199 probe down failed 0.5\n"
	assert.Equal(t, "pass: -, ok, ok", summarizeVerdicts(mustVerify(t, timeline, VerifyOptions{}, log)))
}

func TestEventsAreNotAttributedToTheWrongNode(t *testing.T) {
	const timeline = `timeline: 1
machines: [worker-1, worker-2]
steps:
  - id: fault 1
    expect: [{event: NodeNotReady, of: node/worker-1, in: 47s, tolerance: 8s}]
never: [{event: NodeNotReady, of: node/worker-2}, {event: NodeNotReady}]
ends: 10m
`
	lost := func(node string) string { return eventJSON(47, reasonNodeNotReady, "Node/"+node) }
	verdicts := func(realWorker1, events string) string {
		hints := VerifyOptions{Start: baseTime, MachineAliases: map[string]string{realWorker1: "worker-1"}}
		return summarizeVerdicts(mustVerify(t, timeline, hints, events))
	}
	assert.Equal(t, "pass: ok, ok, ok", verdicts("worker-2", lost("worker-2")))
	assert.Equal(t, "fail: missing, -, happened", verdicts("worker-2", lost("worker-1")))
	assert.Equal(t, "fail: ok, -, happened", verdicts("worker-2", lost("worker-1")+lost("worker-2")))
	assert.Equal(t, "fail: ok, -, happened", verdicts("node-a", lost("node-a")+lost("node-b")))

	notes := mustVerify(t, timeline, VerifyOptions{}, timestampAt(0)+" fault 1 node-a\n", lost("node-b")).Notes
	assert.Contains(t, fmt.Sprint(notes), "The log says that fault 1 hit node-a.")
	notes = mustVerify(t, timeline, VerifyOptions{}, timestampAt(0)+" fault 1 node-a\n", lost("node-b")+lost("node-a")).Notes
	assert.Contains(t, fmt.Sprint(notes), "node/worker-1 is taken to be node-a")
	notes = mustVerify(t, timeline, VerifyOptions{Start: baseTime.Add(-time.Hour)}, lost("worker-1")).Notes
	assert.Contains(t, fmt.Sprint(notes), "All events come after the end of the timeline")
}

// probeLog returns a log with one request per second, from the first time up to the second.
func probeLog(probe, outcome string, from, to int) string {
	var log strings.Builder
	for second := from; second < to; second++ {
		fmt.Fprintf(&log, "%d probe %s %s 0.01\n", second, probe, outcome)
	}
	return log.String()
}

func TestAGapInAProbeLogIsNeitherAnOutageNorHealth(t *testing.T) {
	const timeline = `timeline: 1
steps:
  - id: fault 1
    probed: 100s
    expect:
      - {probe: silent, figure: longestOutage, is: 40s, tolerance: 3s}
      - {probe: silent, figure: lastFailure, is: 0s, tolerance: 3s}
      - {probe: late, figure: longestOutage, is: 1s, tolerance: 1s}
      - {probe: complete, figure: longestOutage, is: 40s, tolerance: 3s}
      - {probe: worse, figure: longestOutage, is: 1s, tolerance: 1s}
`
	log := "100 fault 1\n" +
		probeLog("silent", "ok", 90, 101) + probeLog("silent", "ok", 140, 201) +
		probeLog("late", "ok", 130, 201) +
		probeLog("complete", "ok", 90, 101) + probeLog("complete", "failed", 101, 140) + probeLog("complete", "ok", 140, 201) +
		probeLog("worse", "failed", 100, 120) + probeLog("worse", "ok", 120, 130) + probeLog("worse", "ok", 170, 201)
	report := mustVerify(t, timeline, VerifyOptions{}, log)
	assert.Equal(t, "fail: -, -, -, ok, too high", summarizeVerdicts(report))
	assert.Equal(t, "the log of the probe has no requests for 40s", report.Entries[0].Reason)
}

func TestALoggedFaultThatTheTimelineLacksIsNoted(t *testing.T) {
	report := mustVerify(t, handwrittenTimeline, VerifyOptions{}, "100 fault 1\n200 fault 2\n"+probeLog("web", "ok", 90, 300))
	assert.Contains(t, report.Notes, `file has the step "fault 2", but the timeline does not. Check that both belong to the same experiment.`)
}

func TestAFailedWatchAmongTheEventsGivesANote(t *testing.T) {
	const status = `{"kind": "Status", "status": "Failure", "message": "client connection lost", "code": 500}`
	report := mustVerify(t, handwrittenTimeline, VerifyOptions{Start: baseTime}, status+eventJSON(50, reasonNodeNotReady, "Node/worker-1"))
	assert.Equal(t, VerdictAsExpected, report.Entries[0].Verdict)
	assert.Contains(t, fmt.Sprint(report.Notes), "client connection lost")
}

const timelineOfARestart = `timeline: 1
steps:
  - {id: fault 1, expect: [{event: NodeNotReady, of: node/worker-1, in: 47s, tolerance: 8s}]}
  - id: fault 2
    at: 7m
    expect:
      - {id: started, event: Starting, of: node/worker-1, optional: true}
      - {event: NodeReady, of: node/worker-1, after: started, in: 0s, tolerance: 1s}
`

func TestLogsOfSeveralRunsAreRefused(t *testing.T) {
	seen := NewObservation()
	oneRun := []byte(timestampAt(0) + " fault 1 a b\n" + timestampAt(400) + " fault 2 a\n" + timestampAt(600) + " fault 2 b\n")
	require.NoError(t, seen.Read("first.log", oneRun))
	require.NoError(t, seen.Read("copy.log", oneRun))
	assert.ErrorContains(t, seen.Read("second.log", []byte(timestampAt(3600)+" fault 1 c\n")), `already has the step "fault 1"`)

	timeline, err := ReadTimeline("x.yaml", []byte(timelineOfARestart))
	require.NoError(t, err)
	seen = NewObservation()
	require.NoError(t, seen.Read("log", []byte(timestampAt(0)+" fault 1\n"+timestampAt(-100)+" fault 2\n")))
	_, err = Verify(timeline, seen, VerifyOptions{})
	assert.ErrorContains(t, err, `which is before "fault 1"`)
}

func TestAnEventLongBeforeItsStepIsEarly(t *testing.T) {
	verdictsIfReadyAt := func(second int) string {
		events := eventJSON(50, reasonNodeNotReady, "Node/worker-1") + eventJSON(second, "NodeReady", "Node/worker-1")
		return summarizeVerdicts(mustVerify(t, timelineOfARestart, VerifyOptions{}, events, timestampAt(0)+" fault 1\n"+timestampAt(420)+" fault 2\n"))
	}
	assert.Equal(t, "fail: ok, absent, early", verdictsIfReadyAt(60))
	assert.Equal(t, "pass: ok, absent, -", verdictsIfReadyAt(415))
}

func TestAPercentileNeedsRequestsInItsWindow(t *testing.T) {
	const timeline = `timeline: 1
steps:
  - id: fault 1
    probed: 2m
    expect: [{event: NodeNotReady, of: node/a, in: 47s, tolerance: 8s}, {probe: web, figure: p90Rise, is: 0s, tolerance: 100ms}]
`
	for lastSecond, want := range map[int]string{-1: "pass: ok, -", 4: "pass: ok, -", 120: "pass: ok, ok"} { // any order: the cases are independent
		log := timestampAt(0) + " fault 1\n" + timestampAt(3600) + " probe web ok 0.01\n"
		for second := -20; second <= lastSecond; second++ {
			log += timestampAt(second) + " probe web ok 0.01\n"
		}
		assert.Equal(t, want, summarizeVerdicts(mustVerify(t, timeline, VerifyOptions{}, log, eventJSON(50, reasonNodeNotReady, "Node/a"))), lastSecond)
	}
}

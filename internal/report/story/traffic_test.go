package story

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// runWithTraffic returns a run whose probes saw several kinds of failure.
func runWithTraffic() *RunRecord {
	run := nodeFailureRun()
	s := time.Second
	run.Traffic = []runner.TrafficResult{
		{Name: "web", Service: "web", RequestInterval: 200 * time.Millisecond, OK: 7072, Failed: 128,
			LongestOutage: 800 * time.Millisecond, Outages: []runner.Outage{
				{From: 60 * s, To: 111 * s, Sent: 512, Failed: 128, LongestGap: 800 * time.Millisecond,
					Failures: []runner.RequestFailureGroup{{What: "no response within 10 s", Machine: "worker-1", Count: 128}}},
				{From: 412 * s, To: 413200 * time.Millisecond, Sent: 12, Failed: 7, LongestGap: 500 * time.Millisecond,
					Failures: []runner.RequestFailureGroup{{What: "no route to host", Machine: "worker-3", Count: 1},
						{What: "connection refused", Machine: "worker-2", Count: 3},
						{What: "connection refused", Machine: "worker-1", Count: 2},
						{What: "connection lost", Machine: "worker-1", Count: 1}}},
				{From: 500 * s, To: 500100 * time.Millisecond, Sent: 1, Failed: 1,
					Failures: []runner.RequestFailureGroup{{What: "connection refused (no endpoints)", Machine: "", Count: 1}}},
			}},
		{Name: "writes", APIRequestKind: "write", RequestInterval: time.Second, OK: 700, Failed: 1200, LongestOutage: 120 * s,
			Outages: []runner.Outage{
				{From: 200 * s, To: 320 * s, Sent: 1200, Failed: 1200, LongestGap: 120 * s,
					Failures: []runner.RequestFailureGroup{{What: "connection lost", Machine: "", Count: 1200}}},
				{From: 600 * s, To: 720 * s, Ongoing: true, Sent: 240, Failed: 200, LongestGap: 3 * s,
					Failures: []runner.RequestFailureGroup{{What: "HTTP 500", Machine: "", Count: 200}}},
			}},
		{Name: "reads", APIRequestKind: "read", RequestInterval: time.Second, OK: 1440, LateRequests: 120, LateThreshold: 200 * time.Millisecond},
	}
	return run
}

// When a run is viewed at an earlier time, only requests sent by then are counted.
func TestTruncatedRunCutsOutage(t *testing.T) {
	run := &RunRecord{Traffic: []runner.TrafficResult{{Name: "web", Outages: []runner.Outage{{From: 10 * time.Second,
		To: 14 * time.Second, Sent: 20,
		Failed: 8, PerSecond: []runner.RequestCounts{{Sent: 5, Failed: 5, Cause: 0}, {Sent: 5, Failed: 0, Cause: 0},
			{Sent: 5, Failed: 2, Cause: 0}, {Sent: 5, Failed: 1, Cause: 0}}}}}}}
	spell := run.TruncatedAt(11500 * time.Millisecond).Traffic[0].Outages[0]
	assert.Equal(t, []int{10, 5}, []int{spell.Sent, spell.Failed})
	assert.True(t, spell.Ongoing)
}

// Each outage is reported at its start and end, with the failure rate and reasons. A short outage gets a single entry.
func TestOutageReportMatchesGolden(t *testing.T) {
	var out bytes.Buffer
	WriteText(&out, runWithTraffic(), Style{Width: 100})
	assertGolden(t, "traffic.txt", out.Bytes())
}

// A request that was already in flight when a fault was injected is reported after the fault.
func TestFailuresAreReportedAfterTheirCause(t *testing.T) {
	run := &RunRecord{Trace: []sim.Event{{Seq: 1, T: sim.Time(12 * time.Second), Reason: "PowerOff"}},
		Traffic: []runner.TrafficResult{
			{Name: "web", Outages: []runner.Outage{{From: 10 * time.Second, To: 20 * time.Second, Sent: 20, Failed: 8,
				PerSecond: []runner.RequestCounts{{Sent: 5, Failed: 5, Cause: 1}}}}}}}
	assert.Equal(t, 12*time.Second, outageTimelineEntries(newRunIndex(run))[0].T)
}

func TestTotalsAreReported(t *testing.T) {
	run := runWithTraffic()
	assert.Contains(t, run.TrafficSummary(&run.Traffic[1]), "1,200 of 1,900 requests failed (63%), all between 3:20 and 12:00")
	var junit bytes.Buffer
	require.NoError(t, JUnit(&junit, []*RunRecord{run}))
	assert.Equal(t, 1, strings.Count(junit.String(), `<property name="traffic.writes.longestOutage" value="120.000">`))
}

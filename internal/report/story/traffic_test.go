package story

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/golden"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// testProbe builds the result of a probe whose requests succeed in a millisecond, unless a test says otherwise.
type testProbe struct {
	runner.TrafficResult
	end time.Duration
}

func newTestProbe(name string, interval, end time.Duration) *testProbe {
	p := &testProbe{Name: name, RequestInterval: interval, LateThreshold: time.Second, end: end}
	for at := time.Duration(0); at < end; at += interval {
		p.Requests = append(p.Requests, runner.Request{SentAt: at, EndedAt: at + time.Millisecond})
	}
	return p
}

// fail gives the requests from a time on the outcomes of a pattern, which is repeated up to the time to. A dot is a success,
// and a digit is one of the probe's FailureKinds, counted from 1.
func (p *testProbe) fail(from, to time.Duration, pattern string) {
	requests := p.RequestsBetween(from, to)
	for i := range requests {
		if outcome := pattern[i%len(pattern)]; outcome != '.' {
			requests[i].Failure = int(outcome - '0')
		}
	}
}

// addOutage declares an outage. It is ongoing if it lasts until the end.
func (p *testProbe) addOutage(from, to time.Duration) {
	outage := runner.Outage{From: from, To: to, Ongoing: to == p.end}
	for _, r := range p.RequestsOf(&outage) {
		outage.Sent++
		if r.Failed() {
			outage.Failed++
		}
	}
	p.Outages = append(p.Outages, outage)
}

func (p *testProbe) result() runner.TrafficResult {
	result := p.AsOf(p.end)
	result.Max = 0 // leaves the latencies out of reports
	return result
}

// run returns a run that has only this probe.
func (p *testProbe) run() *RunRecord {
	return &RunRecord{Duration: p.end, Traffic: []runner.TrafficResult{p.result()}}
}

// runWithTraffic returns a run whose probes saw several kinds of failure.
func runWithTraffic() *RunRecord {
	run := nodeFailureRun()
	const s = time.Second
	web := newTestProbe("web", 200*time.Millisecond, run.Duration)
	web.Service = "web"
	web.FailureKinds = []runner.RequestFailureGroup{
		{What: "no response within 10 s", Machine: "worker-1"},
		{What: "no route to host", Machine: "worker-3"},
		{What: "connection refused", Machine: "worker-2"},
		{What: "connection refused", Machine: "worker-1"},
		{What: "connection lost", Machine: "worker-1"},
		{What: "connection refused (no endpoints)"},
	}
	web.fail(60*s, 111*s, "1...")
	web.addOutage(60*s, 111*s)
	web.fail(412*s, 413200*time.Millisecond, "23..45")
	web.addOutage(412*s, 413200*time.Millisecond)
	web.fail(500*s, 500200*time.Millisecond, "6")
	web.addOutage(500*s, 500200*time.Millisecond)

	writes := newTestProbe("writes", 100*time.Millisecond, run.Duration)
	writes.APIRequestKind = "write"
	writes.FailureKinds = []runner.RequestFailureGroup{{What: "connection lost"}, {What: "HTTP 500"}}
	writes.fail(200*s, 320*s, "1")
	writes.addOutage(200*s, 320*s)
	writes.fail(600*s, 720*s, "22222.")
	writes.addOutage(600*s, 720*s)

	reads := newTestProbe("reads", s, run.Duration)
	reads.APIRequestKind = "read"
	reads.LateThreshold = 200 * time.Millisecond
	for request := range elementPointers(reads.RequestsBetween(0, 120*s)) {
		request.EndedAt += 300 * time.Millisecond
	}
	run.Traffic = []runner.TrafficResult{web.result(), writes.result(), reads.result()}
	return run
}

// timelineText returns the timeline of a run with one line for each line of an entry.
func timelineText(run *RunRecord) []string {
	var lines []string
	for _, entry := range BuildTimeline(run) {
		for _, line := range entry.Lines {
			lines = append(lines, FormatClock(entry.T)+" "+strings.ReplaceAll(line.Text, "\u00a0", " "))
		}
	}
	return lines
}

// probeWithTwoPhases returns a probe of which a third of the requests fail from 0:10, and all from 0:40 until 1:00.
func probeWithTwoPhases() *testProbe {
	p := newTestProbe("web", 200*time.Millisecond, 2*time.Minute)
	p.FailureKinds = []runner.RequestFailureGroup{{What: "connection refused"}, {What: "HTTP 500"}}
	p.fail(10*time.Second, 40*time.Second, "1..")
	p.fail(40*time.Second, time.Minute, "2")
	p.addOutage(10*time.Second, time.Minute)
	return p
}

func TestOutageIsReportedInPhases(t *testing.T) {
	assert.Equal(t, []string{
		"0:10 33% of requests fail until 0:40 (50 of 150)",
		"0:10 connection refused",
		"0:40 all 100 requests fail until 1:00",
		"0:40 HTTP 500",
		"1:00 all requests succeed again; at worst, none did for 20.2 s",
	}, timelineText(probeWithTwoPhases().run()))
}

func TestRequestStatusKeepsNowApartFromTheOutageSoFar(t *testing.T) {
	run := probeWithTwoPhases().run()
	status := run.RequestsAt(&run.Traffic[0], 50*time.Second)
	assert.Equal(t, AllRequestsFail, status.Now)
	assert.Equal(t, 40*time.Second, status.Phase.From)
	assert.Equal(t, []int{101, 201}, []int{status.Outage.Failed, status.Outage.Sent})

	assert.Equal(t, NoAnswerYet, run.RequestsAt(&run.Traffic[0], 0).Now)
	assert.Equal(t, RequestStatus{Now: RequestsSucceed}, run.RequestsAt(&run.Traffic[0], 5*time.Second))
	assert.Equal(t, SomeRequestsFail, run.RequestsAt(&run.Traffic[0], 39*time.Second).Now)
	assert.NotEqual(t, RequestsSucceed, run.RequestsAt(&run.Traffic[0], time.Minute).Now, "the answer is still on its way")
	assert.Equal(t, RequestStatus{Now: RequestsSucceed, HasFailed: true}, run.RequestsAt(&run.Traffic[0], 61*time.Second))
}

// When a run is viewed at an earlier time, nothing shows of the requests that are sent later: no count, error or gap.
func TestTruncatedRunDoesNotCountTheFuture(t *testing.T) {
	past := probeWithTwoPhases().run().TruncatedAt(11500 * time.Millisecond)
	outage := past.Traffic[0].Outages[0]
	assert.Equal(t, []int{8, 3}, []int{outage.Sent, outage.Failed})
	assert.True(t, outage.Ongoing)
	assert.Equal(t, []string{"0:10 38% of requests fail so far (3 of 8)", "0:10 connection refused"}, timelineText(past))
	assert.Equal(t, "so far, 3 of 58 requests failed (5%), all between 0:10 and 0:11; longest outage 0.4\u00a0s",
		past.TrafficSummary(&past.Traffic[0]))

	start := probeWithTwoPhases().run().TruncatedAt(0)
	assert.Equal(t, "so far, no request was answered", start.TrafficSummary(&start.Traffic[0]))
}

// When two in five requests fail, all five requests of one second occasionally fail by chance. Only a longer streak
// indicates a total outage.
func TestShortFailureStreakIsNotTotalOutage(t *testing.T) {
	const partial = "11...1....111..11...11...11...111..1...."
	for _, c := range []struct {
		outcomes string
		want     RequestState
	}{
		{partial + "11111", SomeRequestsFail},
		{partial + "1111111111", AllRequestsFail},
		{"1....11111", SomeRequestsFail}, // too few samples to estimate the failure rate
		{"1....1111111111", AllRequestsFail},
		{"11111", AllRequestsFail},
		{"111111111.", SomeRequestsFail},
	} {
		p := newTestProbe("web", 200*time.Millisecond, time.Duration(len(c.outcomes))*200*time.Millisecond)
		p.FailureKinds = []runner.RequestFailureGroup{{What: "connection refused"}}
		p.fail(0, p.end, c.outcomes)
		p.addOutage(0, p.end)
		run := p.run()
		assert.Equal(t, c.want, run.RequestsAt(&run.Traffic[0], p.end).Now, c.outcomes)
	}
}

func TestSteadyRandomFailuresAreRarelySplitIntoPhases(t *testing.T) {
	const seed = 1
	random := rand.New(rand.NewPCG(seed, seed))
	split := 0
	for range 100 {
		p := newTestProbe("web", 200*time.Millisecond, 2*time.Minute)
		p.FailureKinds = []runner.RequestFailureGroup{{What: "connection refused"}}
		for i := range p.Requests {
			if i == 0 || random.IntN(3) == 0 {
				p.Requests[i].Failure = 1
			}
		}
		p.addOutage(0, p.end)
		if len(OutagePhases(&p.TrafficResult, &p.Outages[0])) > 1 {
			split++
		}
	}
	assert.LessOrEqual(t, split, 5, "seed %d", seed)
}

// The last requests of an outage hang, and succeed when it ends. Until then they must count neither as successes nor
// against the failure rate, and the story and the summary must agree on how long nothing succeeded.
func TestDelayedRequestsAreAPhaseOfTheirOwn(t *testing.T) {
	p := newTestProbe("writes", time.Second, 2*time.Minute)
	p.FailureKinds = []runner.RequestFailureGroup{{What: "no response within 10 s"}}
	p.fail(30*time.Second, 80*time.Second, "1")
	for request := range elementPointers(p.RequestsBetween(80*time.Second, 90*time.Second)) {
		request.EndedAt = 90 * time.Second
	}
	p.addOutage(30*time.Second, 90*time.Second)
	run := p.run()
	assert.Equal(t, []string{
		"0:30 all 50 requests fail until 1:20",
		"0:30 no response within 10 s",
		"1:20 9 of 10 requests wait longer than 1 s for an answer until 1:30",
		"1:30 requests succeed again; none did for 61 s",
	}, timelineText(run))
	assert.Contains(t, run.TrafficSummary(&run.Traffic[0]), "longest outage 61\u00a0s")
	assert.Equal(t, RequestsDelayed, run.RequestsAt(&run.Traffic[0], 85*time.Second).Now)
}

// Each outage is reported at its start and end, with the failure rate and reasons. A short outage gets a single entry.
func TestOutageReportMatchesGolden(t *testing.T) {
	var out bytes.Buffer
	WriteText(&out, runWithTraffic(), Style{Width: 100})
	golden.Assert(t, "testdata/traffic.txt", out.String())
}

// A request that was already in flight when a fault was injected is reported after the fault, whether or not the trace
// knows that the fault is its cause.
func TestFailuresAreReportedAfterTheirCause(t *testing.T) {
	for _, c := range []struct {
		event sim.Event
		cause sim.EventID
	}{
		{sim.Event{Seq: 1, T: sim.Time(12 * time.Second), Reason: "PowerOff"}, 1},
		{sim.Event{Seq: 1, T: sim.Time(10002 * time.Millisecond), Reason: "MachineCrashed", Level: sim.LevelFault}, 0},
	} {
		p := probeWithTwoPhases()
		first := &p.RequestsBetween(10*time.Second, p.end)[0]
		first.EndedAt = 15 * time.Second
		first.Cause = c.cause
		run := p.run()
		run.Trace = []sim.Event{c.event}
		assert.Equal(t, c.event.T.Duration(), outageTimelineEntries(newRunIndex(run))[0].T)
	}
}

func TestTotalsAreReported(t *testing.T) {
	run := runWithTraffic()
	assert.Contains(t, run.TrafficSummary(&run.Traffic[1]), "2,200 of 7,200 requests failed (31%), all between 3:20 and 12:00")
	var junit bytes.Buffer
	require.NoError(t, JUnit(&junit, []*RunRecord{run}))
	assert.Equal(t, 1, strings.Count(junit.String(), `<property name="traffic.writes.longestOutage" value="120.100">`))
}

func TestOneLateRequestDoesNotDelayTheRestOfTheRun(t *testing.T) {
	const s = time.Second
	p := newTestProbe("writes", s, 120*s)
	p.FailureKinds = []runner.RequestFailureGroup{{What: "HTTP 500"}}
	p.fail(20*s, 71*s, "1.........")
	p.Requests[71].EndedAt = 73 * s
	p.addOutage(20*s, p.end)
	run := p.run()
	assert.Equal(t, RequestsSucceed, run.RequestsAt(&run.Traffic[0], p.end).Now)
	assert.Contains(t, run.TrafficSummary(&run.Traffic[0]), "all between 0:20 and 1:12")
}

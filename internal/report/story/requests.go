package story

import (
	"math"
	"slices"
	"time"

	"ksim/internal/scenario/runner"
)

// Statements about requests are of three kinds, which must not be mixed: what happens now (RequestStatus.Now and Phase),
// the outage so far (RequestStatus.Outage), and the forecast (ForecastEntry and Problem.EndsAt). Only a forecast may use
// requests that are sent after the time shown.

// RequestState says what happens to the requests of a probe.
type RequestState int

// The states of a probe's requests.
const (
	NoAnswerYet     RequestState = iota // no request has succeeded or failed so far
	NoRequestsSent                      // the probe's machine is off or paused
	RequestsSucceed                     // all requests are answered in time
	RequestsDelayed                     // no request fails, but some wait long for their answer
	SomeRequestsFail
	AllRequestsFail
)

// Failing reports whether some or all requests fail.
func (s RequestState) Failing() bool { return s == SomeRequestsFail || s == AllRequestsFail }

// OutagePhase is a part of an outage in which requests fail at a steady rate.
type OutagePhase struct {
	From, To time.Duration
	Ongoing  bool // the phase has not ended, and To is the end of the run
	State    RequestState
	// Sent counts the requests that were sent in the phase. Failed and Late count those among them that fail, and those
	// that wait for longer than the probe's LateThreshold.
	Sent, Failed, Late int
	Reasons            string // how and where the requests fail, as in "connection refused (worker-1..3)"
}

// FailureRate formats the share of the phase's requests that fail, as in "33%".
func (p *OutagePhase) FailureRate() string { return formatPercent(p.Failed, max(p.Sent, 1)) }

// RequestStatus is the state of a probe's requests at one time. It counts no request that is sent later.
type RequestStatus struct {
	Now RequestState
	// Phase is the current phase of the outage, and Outage is the whole outage so far. Both are nil outside of outages.
	Phase  *OutagePhase
	Outage *runner.Outage
	// HasFailed is set if any request has failed so far, also in an outage that is over.
	HasFailed bool
}

// RequestsAt returns the state of a probe's requests at a time since the start of the scenario.
func (r *RunRecord) RequestsAt(probe *runner.TrafficResult, at time.Duration) RequestStatus {
	at = min(at, r.Duration)
	if at < r.Duration {
		past := probe.AsOf(at)
		probe = &past
	}
	status := RequestStatus{Now: RequestsSucceed, HasFailed: probe.Failed > 0}
	switch last := len(probe.Outages) - 1; {
	case last >= 0 && probe.Outages[last].Ongoing:
		status.Outage = &probe.Outages[last]
		phases := OutagePhases(probe, status.Outage)
		status.Phase = &phases[len(phases)-1]
		status.Now = status.Phase.State
	case probe.OK == 0:
		status.Now = NoAnswerYet
	case slices.ContainsFunc(probe.Requests, func(q runner.Request) bool { return q.InFlightAt(at) && isLate(probe, &q, at) }):
		status.Now = RequestsDelayed
	}
	for _, gap := range r.ProbeGaps(probe) {
		if gap.From <= at && (at < gap.To || gap.To == r.Duration) {
			status.Now = NoRequestsSent
		}
	}
	return status
}

// isLate reports whether a request had waited for longer than its probe's LateThreshold by the given time.
func isLate(probe *runner.TrafficResult, request *runner.Request, at time.Duration) bool {
	if !request.InFlightAt(at) {
		at = request.EndedAt
	}
	return at-request.SentAt > probe.LateThreshold
}

// OutagePhases divides an outage where its failure rate changes. It returns at least one phase, and the first one has
// failures.
func OutagePhases(probe *runner.TrafficResult, outage *runner.Outage) []OutagePhase {
	return phasesOf(probe, outage, alignWithNewErrors(splitOutage(probe, outage)))
}

// phasesOf returns one phase for each of the consecutive parts of an outage's requests.
func phasesOf(probe *runner.TrafficResult, outage *runner.Outage, parts [][]runner.Request) []OutagePhase {
	var phases []OutagePhase
	for i, requests := range parts {
		phase := newOutagePhase(probe, outage, requests)
		if i > 0 {
			phase.From = requests[0].SentAt
			phases[i-1].To = phase.From
			phases[i-1].Ongoing = false
		}
		phases = append(phases, phase)
	}
	return phases
}

// newOutagePhase returns a phase with the counts and state of the given consecutive requests. Its From and To are set to those of the whole
// outage.
func newOutagePhase(probe *runner.TrafficResult, outage *runner.Outage, requests []runner.Request) OutagePhase {
	phase := OutagePhase{From: outage.From, To: outage.End(), Ongoing: outage.Ongoing, Sent: len(requests),
		Reasons: failureReasons(probe.GroupFailures(requests))}
	knownUntil := NeverTime
	if outage.Ongoing {
		knownUntil = outage.To
	}
	answered := false
	for request := range elementPointers(requests) {
		if request.Failed() {
			phase.Failed++
		} else if isLate(probe, request, knownUntil) {
			phase.Late++
		}
		answered = answered || request.AnsweredBy(knownUntil)
	}
	switch {
	case phase.Failed == phase.Sent:
		phase.State = AllRequestsFail
	case phase.Failed > 0:
		phase.State = SomeRequestsFail
	case phase.Late > 0 || !answered:
		phase.State = RequestsDelayed
	default:
		phase.State = RequestsSucceed
	}
	return phase
}

// splitOutage splits the requests of an outage into one slice per phase.
func splitOutage(probe *runner.TrafficResult, outage *runner.Outage) [][]runner.Request {
	requests := probe.RequestsOf(outage)
	if len(requests) == 0 || !outage.Ongoing && outage.To-outage.From < shortOutageThreshold {
		return [][]runner.Request{requests}
	}
	// The last streak of equal outcomes forms a phase without a statistical test in three cases: all requests have failed for a while,
	// requests have only been delayed for a while, or all failed until the failures stopped.
	const aWhile = 10 * time.Second // The minimum duration of a lasting streak. A heuristic: long enough for a viewer to notice.
	const severalRequests = 10
	start := startOfLastStreak(requests)
	before, streak := requests[:start], requests[start:]
	lasting := spanOf(streak) >= aWhile && len(streak) >= severalRequests
	last := newOutagePhase(probe, outage, streak)
	switch {
	case start == 0:
		return [][]runner.Request{requests}
	case lasting && last.State == RequestsDelayed && outage.Ongoing:
		// An outage with infrequent failures stays open long after responses have stopped being late, so split off the timely responses at its
		// end as a separate phase.
		end := len(streak)
		for end > 0 && !isLate(probe, &streak[end-1], outage.To) {
			end--
		}
		if prompt := streak[end:]; end > 0 && len(prompt) >= severalRequests && spanOf(prompt) >= aWhile {
			return append(splitAtRateChanges(before), streak[:end], prompt)
		}
		return append(splitAtRateChanges(before), streak)
	case lasting && (last.State == RequestsDelayed || last.State == AllRequestsFail && outage.Ongoing):
		return append(splitAtRateChanges(before), streak)
	case startOfLastStreak(before) == 0 && len(before) >= severalRequests:
		return [][]runner.Request{before, streak}
	}
	return splitAtRateChanges(requests)
}

// alignWithNewErrors moves the boundary between two phases of an outage forward to the first request with a new kind of error, if that is
// only a few requests later. When a partial outage gets worse, the requests just before the change may have failed by chance, and the new
// phase would seem to precede its cause.
func alignWithNewErrors(parts [][]runner.Request) [][]runner.Request {
	// A phase boundary moves by fewer than this many requests. A heuristic: at a failure rate of 50%, ten failures in a row have a chance of
	// 1 in 1,000.
	const byChance = 10
	for i := 1; i < len(parts); i++ {
		earlier := map[int]bool{}
		for _, request := range parts[i-1] {
			earlier[request.Failure] = true
		}
		const success = 0
		first := slices.IndexFunc(parts[i], func(request runner.Request) bool { return !earlier[request.Failure] })
		if earlier[success] && len(earlier) > 1 && first > 0 && first < byChance {
			parts[i-1] = slices.Concat(parts[i-1], parts[i][:first])
			parts[i] = parts[i][first:]
		}
	}
	return parts
}

// startOfLastStreak returns the index from which all requests have the same outcome as the last one.
func startOfLastStreak(requests []runner.Request) int {
	start := len(requests) - 1
	for start > 0 && requests[start-1].Failed() == requests[start].Failed() {
		start--
	}
	return start
}

// spanOf returns the time between the sending of the first and of the last request.
func spanOf(requests []runner.Request) time.Duration {
	return requests[len(requests)-1].SentAt - requests[0].SentAt
}

// splitAtRateChanges divides requests where their failure rate changes by more than chance explains. It uses binary
// segmentation: take the division that makes the outcomes most likely, and repeat that in each part. The candidates are
// every single cut, and the two cuts around each long streak of equal outcomes.
func splitAtRateChanges(requests []runner.Request) [][]runner.Request {
	n := len(requests)
	failedBefore := make([]int, n+1)
	for i := range requests {
		failedBefore[i+1] = failedBefore[i]
		if requests[i].Failed() {
			failedBefore[i+1]++
		}
	}
	likelihood := func(from, to int) float64 { return logLikelihood(failedBefore[to]-failedBefore[from], to-from) }

	// A split must improve the log-likelihood by log(n) plus this margin. A heuristic: only a few percent of outages with a steady failure
	// rate are then split by mistake.
	const margin = 3
	best := likelihood(0, n) + math.Log(float64(n)) + margin
	var cuts []int
	streakStart := 0
	for i := 1; i < n; i++ {
		if requests[i].Failed() == requests[i-1].Failed() {
			continue
		}
		if fit := likelihood(0, i) + likelihood(i, n); fit > best {
			best = fit
			cuts = []int{i}
		}
		if streakStart > 0 && spanOf(requests[streakStart:i]) >= shortOutageThreshold {
			if fit := likelihood(0, streakStart) + likelihood(i, n); fit > best+margin {
				best = fit - margin // Penalize the second split point: it must improve the fit by an additional margin.
				cuts = []int{streakStart, i}
			}
		}
		streakStart = i
	}
	if cuts == nil {
		return [][]runner.Request{requests}
	}
	var parts [][]runner.Request
	from := 0
	for _, to := range append(cuts, n) {
		parts = append(parts, splitAtRateChanges(requests[from:to])...)
		from = to
	}
	return parts
}

// logLikelihood returns the logarithm of the probability of a sequence of outcomes, at the failure rate that fits it best.
func logLikelihood(failed, sent int) float64 {
	if failed == 0 || failed == sent {
		return 0
	}
	rate := float64(failed) / float64(sent)
	return float64(failed)*math.Log(rate) + float64(sent-failed)*math.Log(1-rate)
}

package runner

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"ksim/sim"
)

// Request is one request of a probe, and its outcome.
type Request struct {
	SentAt  time.Duration
	EndedAt time.Duration // when the request was answered or failed; negative while it is in flight
	Cause   sim.EventID   // the trace event that caused the outcome
	Failure int           // 1-based index of the request's error in TrafficResult.FailureKinds; 0 if the request has not failed
	// CouldPickDeadEndpoint is set if the request was, or could have been, sent to an endpoint that is known to be unreachable.
	CouldPickDeadEndpoint bool
}

// Failed reports whether the request fails.
func (r *Request) Failed() bool { return r.Failure > 0 }

// StillInFlight reports whether the request was still in flight when the run stopped.
func (r *Request) StillInFlight() bool { return r.EndedAt < 0 }

// AnsweredBy reports whether the request has succeeded by the given time.
func (r *Request) AnsweredBy(at time.Duration) bool { return !r.Failed() && !r.InFlightAt(at) }

// InFlightAt reports whether the request, if it has been sent, is still waiting for its outcome at the given time.
func (r *Request) InFlightAt(at time.Duration) bool { return r.StillInFlight() || r.EndedAt > at }

// RequestsBetween returns the requests that were sent at or after from, and before to.
func (t *TrafficResult) RequestsBetween(from, to time.Duration) []Request {
	first := sort.Search(len(t.Requests), func(i int) bool { return t.Requests[i].SentAt >= from })
	end := sort.Search(len(t.Requests), func(i int) bool { return t.Requests[i].SentAt >= to })
	return t.Requests[first:max(first, end):max(first, end)]
}

// RequestsOf returns the requests of an outage whose outcome is known. Successes that follow an undecided request are
// left out: a success is known sooner than a timeout, so they would make the outage look milder than it is.
func (t *TrafficResult) RequestsOf(outage *Outage) []Request {
	end := outage.To
	if outage.Ongoing {
		end++ // include a request that is sent at this very moment
	}
	requests := t.RequestsBetween(outage.From, end)
	undecided := slices.IndexFunc(requests, func(r Request) bool { return r.StillInFlight() })
	if undecided < 0 {
		return requests
	}
	decided := slices.Clone(requests[:undecided])
	for _, r := range requests[undecided:] {
		if r.Failed() {
			decided = append(decided, r)
		}
	}
	return decided
}

// GroupFailures counts the failures among some of the probe's requests by their kind, in order of first occurrence.
func (t *TrafficResult) GroupFailures(requests []Request) []RequestFailureGroup {
	var groups []RequestFailureGroup
	indexByFailure := map[int]int{}
	for _, r := range requests {
		if !r.Failed() {
			continue
		}
		i, known := indexByFailure[r.Failure]
		if !known {
			i = len(groups)
			indexByFailure[r.Failure] = i
			groups = append(groups, t.FailureKinds[r.Failure-1])
		}
		groups[i].Count++
	}
	return groups
}

// AsOf returns the probe's result at an earlier time. A request that ends in a failure counts as failed from when it is
// sent, as it does in an Outage. It counts as successful only once its answer has arrived.
func (t *TrafficResult) AsOf(at time.Duration) TrafficResult {
	past := *t
	past.Requests = t.RequestsBetween(0, at+1)
	past.Outages = nil
	for _, outage := range t.Outages {
		if outage.From > at {
			break
		}
		if outage.End() > at {
			outage.To = at
			outage.Ongoing = true
			past.recountOutageRequests(&outage)
		}
		past.Outages = append(past.Outages, outage)
	}
	past.recomputeTotals(at)
	return past
}

// Shifted returns the probe's result with the given time added to all of its times.
func (t *TrafficResult) Shifted(by time.Duration) TrafficResult {
	shifted := *t
	if by == 0 {
		return shifted
	}
	shifted.StartAt += by
	shifted.Requests = slices.Clone(t.Requests)
	for i := range shifted.Requests {
		r := &shifted.Requests[i]
		r.SentAt += by
		if !r.StillInFlight() {
			r.EndedAt += by
		}
	}
	shifted.Outages = slices.Clone(t.Outages)
	for i := range shifted.Outages {
		outage := &shifted.Outages[i]
		outage.From += by
		outage.To += by
		outage.answeredAt += by
	}
	return shifted
}

// FollowedBy joins the probe's results from two consecutive phases of a run. Both must use the same time origin, and now is the
// current time in the second phase. An outage that spans the phase boundary lasts until requests succeed again.
func (t *TrafficResult) FollowedBy(next *TrafficResult, now time.Duration) TrafficResult {
	whole := *next
	whole.StartAt = t.StartAt
	// Requests in flight at the phase boundary count toward neither phase; see forNextPhase.
	earlier := slices.DeleteFunc(slices.Clone(t.Requests), func(r Request) bool { return r.StillInFlight() })
	whole.Requests = append(earlier, next.Requests...)
	whole.Outages = slices.Concat(t.Outages, next.Outages)
	if last := len(t.Outages) - 1; last >= 0 && t.Outages[last].Ongoing {
		open := &whole.Outages[last]
		recovery := firstRequestAfterOutage(whole.Requests, len(earlier))
		safe := whole.Requests[recovery:]
		isEndpointGone := len(safe) > 0 && whole.Requests[recovery-1].CouldPickDeadEndpoint &&
			showsRecoveryWithoutDeadEndpoint(len(safe), now-safe[0].SentAt)
		stillAtRisk := max(recovery-len(earlier), 0)
		switch {
		case len(next.Outages) > 0 && len(next.RequestsBetween(0, next.Outages[0].From))-stillAtRisk < minRecoveryStreak:
			open.To = next.Outages[0].To
			open.Ongoing = next.Outages[0].Ongoing
			whole.Outages = slices.Delete(whole.Outages, last+1, last+2)
		case isEndpointGone, len(safe) > 0 && next.OK*open.Failed >= finalRecoveryStreakFactor*open.Sent:
			open.To = safe[0].SentAt
			open.Ongoing = false
		default:
			open.To = now
		}
		whole.recountOutageRequests(open)
	}
	whole.recomputeTotals(now)
	return whole
}

// firstRequestAfterOutage finds the end of an outage that spans two phases. boundary is the index of the second phase's first request. It
// returns the index of the first request after the outage's failures that could not have gone to a dead endpoint, or len(requests) if there
// is none.
func firstRequestAfterOutage(requests []Request, boundary int) int {
	i := boundary
	for i < len(requests) && requests[i].CouldPickDeadEndpoint {
		i++
	}
	for !requests[i-1].Failed() && !requests[i-1].CouldPickDeadEndpoint {
		i--
	}
	return i
}

// recountOutageRequests derives the counts of an outage from the requests that were sent during it.
func (t *TrafficResult) recountOutageRequests(outage *Outage) {
	requests := t.RequestsOf(outage)
	outage.Sent = len(requests)
	outage.Failed = 0
	outage.Failures = t.GroupFailures(requests)
	outage.PerSecond = nil
	for _, r := range requests {
		if !r.Failed() {
			outage.addRequest(r.SentAt, 0)
			continue
		}
		outage.Failed++
		outage.addRequest(r.SentAt, 1)
		outage.PerSecond[len(outage.PerSecond)-1].Cause = r.Cause
	}
}

// recomputeTotals derives the probe's totals up to now from its requests.
func (t *TrafficResult) recomputeTotals(now time.Duration) {
	t.OK = 0
	t.Failed = 0
	t.LateRequests = 0
	t.Latencies = nil
	for _, r := range t.Requests {
		if r.Failed() {
			t.Failed++
		}
		if !r.AnsweredBy(now) {
			continue
		}
		t.OK++
		t.Latencies.Add(r.EndedAt - r.SentAt)
		if r.EndedAt-r.SentAt > t.LateThreshold {
			t.LateRequests++
		}
	}
	t.P50 = t.Latencies.Percentile(50)
	t.P90 = t.Latencies.Percentile(90)
	t.P99 = t.Latencies.Percentile(99)
	t.Max = t.Latencies.Percentile(100)

	answers := t.answerTimes(now)
	t.LongestOutage = t.longestGap(answers, 0, now)
	if n := len(t.Outages); n > 0 && t.Outages[n-1].Ongoing {
		t.LongestOutage = t.longestGap(append(answers, now), 0, now)
	}
	t.measureOutages(answers, now)
	t.ignoreNormalRequestGap()
}

// ignoreNormalRequestGap sets LongestOutage to 0 if no request failed and the longest gap between two answers is just the probe's
// pause between two requests.
func (t *TrafficResult) ignoreNormalRequestGap() {
	// A heuristic: the tolerance covers normal variation in latency, but not the gap left by a skipped request or a leader election.
	tolerance := min(max(t.RequestInterval/2, 100*time.Millisecond), defaultSlowThreshold)
	if t.Failed == 0 && len(t.Outages) == 0 && !t.LongestOutageGoesOn && t.LongestOutage < t.RequestInterval+tolerance {
		t.LongestOutage = 0
	}
}

// measureOutages sets LongestGap and answeredAt of each outage from the response times in answers. It measures gaps in the same way
// as LongestOutage, so that reports show consistent values.
func (t *TrafficResult) measureOutages(answers []time.Duration, now time.Duration) {
	for i := range t.Outages {
		outage := &t.Outages[i]
		if outage.Ongoing {
			outage.answeredAt = 0
			outage.LongestGap = min(t.longestGap(append(answers, now), outage.From, now), t.LongestOutage)
			continue
		}
		if after := t.RequestsBetween(outage.To, outage.To+1); len(after) > 0 && after[0].AnsweredBy(now) {
			outage.answeredAt = min(after[0].EndedAt, outage.To+defaultSlowThreshold)
		}
		outage.LongestGap = t.longestGap(answers, outage.From, outage.To)
	}
}

// answerTimes returns the sorted times up to now at which requests succeeded.
func (t *TrafficResult) answerTimes(now time.Duration) []time.Duration {
	var times []time.Duration
	for _, r := range t.Requests {
		if r.AnsweredBy(now) {
			times = append(times, r.EndedAt)
		}
	}
	slices.Sort(times)
	return times
}

// longestGap returns the longest gap between consecutive responses that overlaps the interval [from, to]. The probe's start counts as a
// response.
func (t *TrafficResult) longestGap(answers []time.Duration, from, to time.Duration) time.Duration {
	var longest time.Duration
	first, _ := slices.BinarySearch(answers, from)
	previous := t.StartAt
	if first > 0 {
		previous = answers[first-1]
	}
	for _, answer := range answers[first:] {
		if previous > to {
			break
		}
		longest = max(longest, answer-previous)
		previous = answer
	}
	return longest
}

// requestOf returns the entry for a request in the probe's history, and adds its error to the known kinds.
func (p *probeStats) requestOf(s *probeRequest) Request {
	request := Request{SentAt: s.sentAt, EndedAt: s.endedAt, Cause: s.cause, CouldPickDeadEndpoint: s.couldPickDeadEndpoint}
	if s.failure == "" {
		return request
	}
	kind := RequestFailureGroup{What: s.failure, Machine: s.targetMachine, ClientError: cmp.Or(s.clientError, s.failure)}
	if !slices.Contains(p.failureKinds, kind) {
		p.failureKinds = append(p.failureKinds, kind)
	}
	request.Failure = slices.Index(p.failureKinds, kind) + 1
	return request
}

// allRequests returns the requests that were sent so far, in the order of sending.
func (p *probeStats) allRequests() []Request {
	all := slices.Clip(p.history)
	for _, s := range p.pending {
		all = append(all, p.requestOf(s))
	}
	return all
}

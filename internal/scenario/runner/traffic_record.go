package runner

import (
	"cmp"
	"slices"
	"time"

	"ksim/internal/scenario"
	"ksim/sim"
	"ksim/sim/hardware"
)

// probeRequest is one request sent by a probe, and its outcome.
type probeRequest struct {
	number           int
	sentAt           time.Duration // the scenario time at which the request was sent
	endedAt          time.Duration // the scenario time at which the outcome was known, or requestStillInFlight
	failure          string        // why the request failed; empty if it succeeded
	clientError      string        // the error as the client saw it, without the simulator's explanation; empty if nothing was sent
	targetMachine    string        // the machine that the request was routed to; empty if unknown
	writeTargetIndex int           // index of the ConfigMap that a write request updates
	proxyRuleEvent   sim.EventID   // the trace event that created the Service rule by which the request was routed
	cause            sim.EventID   // the trace event that caused the outcome

	route              hardware.DialRoute
	hasStaleRule       bool        // whether the request failed because kube-proxy could not update its Service rule
	serviceChangeEvent sim.EventID // the trace event that had last changed the Service when the request was sent
	// couldPickDeadEndpoint is set if kube-proxy's Service rule still had an endpoint that is known to fail, so a success may be luck rather
	// than a recovery. For a failed request, it is set if the request went to such an endpoint.
	couldPickDeadEndpoint bool
}

const requestStillInFlight time.Duration = -1

// probeStats accumulates a probe's request outcomes and groups the failures into outages.
type probeStats struct {
	slowThreshold       time.Duration   // a successful request that takes longer than this does not count as a recovery
	recoveryStreak      int             // number of consecutive successful requests that ends an outage
	pending             []*probeRequest // requests in send order, starting with the oldest one still in flight
	totalSent           int
	sentInEarlierPhases int // number of requests sent in earlier phases of the run

	ok, failed                int
	okSinceLastFailure        int  // number of requests that have succeeded since the last failure
	lateCount                 int  // number of successful requests that were slower than the probe's late threshold
	lastRequestSucceeded      bool // whether the most recently sent of the completed requests succeeded
	latestCompletedSeq        int  // sequence number of the most recently sent of the completed requests
	missedSendSinceLastOK     bool // whether a request could not be sent since the last success
	lastOK                    time.Duration
	longestOutage             time.Duration
	missedSendInLongestOutage bool             // whether a request could not be sent during longestOutage
	latencies                 LatencyHistogram // latencies of the successful requests

	history      []Request             // the completed requests that have already been removed from pending
	failureKinds []RequestFailureGroup // the errors that requests have had, in all phases

	outages                []Outage
	inOutage               bool          // true while the last outage is ongoing
	successStreak          int           // number of consecutive successful requests since the last failure
	recoveredAt            time.Duration // the tentative end of the current outage; see processSuccess
	firstResponseAt        time.Duration // when the first response of the current streak arrived
	streakRequestsInOutage int           // number of successful requests since the last failure that still count as part of the outage
	// the Service rule that routed the last failed request; 0 once requests use another rule
	failedProxyRuleEvent sim.EventID
	hasDeadEndpoint      bool // kube-proxy's Service rule still had a dead endpoint when the latest successful request was sent
	hadDeadEndpoint      bool // the last failed request went to a dead endpoint, or hasDeadEndpoint has been true at some point since then
}

// newProbeStats returns empty statistics for a probe.
func newProbeStats(t *scenario.Traffic) probeStats {
	if t.MeasuresPodScheduling() {
		return probeStats{slowThreshold: t.EffectiveTimeout(), recoveryStreak: 3}
	}
	return probeStats{slowThreshold: defaultSlowThreshold, recoveryStreak: minRecoveryStreak}
}

// forNextPhase returns empty statistics for the next phase of the run. Requests that are in flight count toward neither
// phase.
func (p *probeStats) forNextPhase() probeStats {
	return probeStats{
		slowThreshold:        p.slowThreshold,
		recoveryStreak:       p.recoveryStreak,
		totalSent:            p.totalSent,
		sentInEarlierPhases:  p.totalSent,
		lastRequestSucceeded: p.lastRequestSucceeded,
		latestCompletedSeq:   p.latestCompletedSeq,
		failureKinds:         p.failureKinds,
	}
}

// recordSent records that a request was sent at the given time, and returns that request.
func (p *probeStats) recordSent(now time.Duration) *probeRequest {
	p.totalSent++
	s := &probeRequest{number: p.totalSent, sentAt: now, endedAt: requestStillInFlight}
	p.pending = append(p.pending, s)
	return s
}

// isHanging reports whether a request that was sent after the last success has been waiting for longer than a healthy one takes.
func (p *probeStats) isHanging(now time.Duration) bool { return p.oldestHangingRequest(now) != nil }

// oldestHangingRequest returns the first request that makes isHanging true, or nil.
func (p *probeStats) oldestHangingRequest(now time.Duration) *probeRequest {
	for _, s := range p.pending {
		if s.endedAt == requestStillInFlight && s.sentAt >= p.lastOK && now-s.sentAt > p.slowThreshold {
			return s
		}
	}
	return nil
}

// hasOngoingOutage reports whether a request has failed, hung or been missed since the last success.
func (p *probeStats) hasOngoingOutage(now time.Duration) bool {
	return p.missedSendSinceLastOK || !p.lastRequestSucceeded && p.failed > 0 || p.isHanging(now)
}

// hasNoResult reports whether no request has succeeded, failed or been missed in this phase of the run.
func (p *probeStats) hasNoResult() bool { return p.ok+p.failed == 0 && !p.missedSendSinceLastOK }

// longestOutageHasMissedSend reports whether a request could not be sent during the longest outage, which may be ongoing.
func (p *probeStats) longestOutageHasMissedSend(now time.Duration) bool {
	if now-p.lastOK > p.longestOutage {
		return p.missedSendSinceLastOK
	}
	return p.missedSendInLongestOutage
}

// recordMissedSend records that a request was due but could not be sent. Earlier successes then no longer show that the target is healthy.
func (p *probeStats) recordMissedSend() {
	p.missedSendSinceLastOK = true
	p.lastRequestSucceeded = false
	p.latestCompletedSeq = p.totalSent
	p.okSinceLastFailure = 0
}

// recordOutcome counts a completed request and returns the outages that started or ended as a result. Outages are
// derived in send order, so a request that is still in flight delays the processing of later ones.
func (p *probeStats) recordOutcome(s *probeRequest) (changed []*Outage) {
	if s.number > p.latestCompletedSeq {
		p.lastRequestSucceeded, p.latestCompletedSeq = s.failure == "", s.number
	}
	if s.failure == "" {
		if gap := s.endedAt - p.lastOK; gap > p.longestOutage && !p.isPromptFirstResponse(s) {
			p.longestOutage = gap
			p.missedSendInLongestOutage = p.missedSendSinceLastOK
		}
		p.ok++
		p.okSinceLastFailure++
		p.latencies.Add(s.endedAt - s.sentAt)
		p.lastOK = s.endedAt
		p.missedSendSinceLastOK = false
	} else {
		p.failed++
		p.okSinceLastFailure = 0
	}
	return p.processCompleted()
}

// isPromptFirstResponse reports whether the successful request s is the probe's first to complete, and did so within slowThreshold of the
// oldest pending request being sent. It is false if any request could not be sent.
func (p *probeStats) isPromptFirstResponse(s *probeRequest) bool {
	return p.hasNoResult() && s.endedAt-p.pending[0].sentAt <= p.slowThreshold
}

// dropInFlight discards the requests that are in flight when the probe's machine goes down.
func (p *probeStats) dropInFlight() (changed []*Outage) {
	p.pending = slices.DeleteFunc(p.pending, func(s *probeRequest) bool { return s.endedAt == requestStillInFlight })
	return p.processCompleted()
}

// processCompleted processes pending requests in send order, stopping at the first one that is still in flight.
func (p *probeStats) processCompleted() (changed []*Outage) {
	for len(p.pending) > 0 && p.pending[0].endedAt != requestStillInFlight {
		if outage := p.processRequest(p.pending[0]); outage != nil {
			changed = append(changed, outage)
		}
		p.history = append(p.history, p.requestOf(p.pending[0]))
		p.pending = p.pending[1:]
	}
	return changed
}

// An outage ends after this many consecutive successes and this much time. Heuristics: a 10% failure rate should count
// as one outage, not many. See also successStreakShowsRecovery.
const (
	minRecoveryStreak = 30
	minRecoveryTime   = 2 * time.Second
	// sufficientRecoveryTime is how long a success streak must last to end an outage if it has fewer than minRecoveryStreak requests. It is
	// for probes that send few requests.
	sufficientRecoveryTime = 2 * time.Minute
)

// successStreakShowsRecovery reports whether the current success streak is at least factor times the outage's mean gap between failures. No
// streak is long enough while kube-proxy's rule for the Service has a dead endpoint. Once that endpoint is removed, a short streak is
// enough.
func (p *probeStats) successStreakShowsRecovery(s *Outage, factor int) bool {
	if p.hasDeadEndpoint {
		return false
	}
	if p.hadDeadEndpoint && showsRecoveryWithoutDeadEndpoint(p.successStreak-p.streakRequestsInOutage, p.lastOK-p.recoveredAt) {
		return true
	}
	return p.successStreak*s.Failed >= factor*s.Sent
}

// showsRecoveryWithoutDeadEndpoint reports whether an outage caused by a dead endpoint is over, given the number of successful requests and
// the time since that endpoint was removed.
func showsRecoveryWithoutDeadEndpoint(successes int, during time.Duration) bool {
	// A probe that sends few requests counts as recovered after this long. A heuristic: removing the dead endpoint explains the recovery, so
	// little evidence is needed.
	const enoughForASlowProbe = 30 * time.Second
	return successes >= minRecoveryStreak || during >= enoughForASlowProbe
}

// processRequest handles the next request in send order, and returns the outage that it starts or ends, if any.
func (p *probeStats) processRequest(s *probeRequest) *Outage {
	if s.failure == "" {
		return p.processSuccess(s)
	}
	beginsOutage := !p.inOutage
	if beginsOutage {
		p.outages, p.inOutage = append(p.outages, Outage{From: s.sentAt, startCause: s.cause, beganWithStaleProxyRule: s.hasStaleRule}), true
	}
	outage := &p.outages[len(p.outages)-1]
	outage.Sent += p.successStreak + 1
	outage.Failed++
	outage.lastFailureCause, outage.lastFailureSentAt = s.cause, s.sentAt
	p.successStreak, p.failedProxyRuleEvent = 0, s.proxyRuleEvent
	p.hadDeadEndpoint = s.couldPickDeadEndpoint
	outage.addFailure(s)
	outage.addRequest(s.sentAt, 1)
	outage.PerSecond[len(outage.PerSecond)-1].Cause = s.cause
	if beginsOutage {
		return outage
	}
	return nil
}

// defaultSlowThreshold is the longest latency at which a request still counts as healthy. A heuristic: it equals TCP's
// initial retransmission timeout.
const defaultSlowThreshold = time.Second

// processSuccess handles a successful request and returns the outage if this request ends it. In a partial outage some
// requests succeed by chance, so recovery is dated to when requests use a different Service rule and the requests that
// the outage delayed have completed. A request sent after the first response does not count as delayed, however slow it
// is.
func (p *probeStats) processSuccess(s *probeRequest) *Outage {
	if !p.inOutage {
		return nil
	}
	outage := &p.outages[len(p.outages)-1]
	outage.addRequest(s.sentAt, 0)
	p.successStreak++
	if p.successStreak == 1 || p.hasDeadEndpoint || p.failedProxyRuleEvent != 0 && s.proxyRuleEvent != p.failedProxyRuleEvent {
		p.recoveredAt = s.sentAt
		p.firstResponseAt = s.endedAt
		outage.endCause, outage.endObservedAt = s.cause, s.endedAt
		p.streakRequestsInOutage = p.successStreak - 1
		if s.proxyRuleEvent != p.failedProxyRuleEvent {
			p.failedProxyRuleEvent = 0
		}
	}
	if s.sentAt < p.firstResponseAt && s.endedAt-s.sentAt > p.slowThreshold && s.endedAt > p.recoveredAt {
		p.recoveredAt = s.endedAt
		outage.endCause, outage.endObservedAt = s.cause, s.endedAt
	}
	p.firstResponseAt = min(p.firstResponseAt, s.endedAt)
	if s.sentAt < p.recoveredAt {
		p.streakRequestsInOutage = p.successStreak
	}
	p.hasDeadEndpoint = s.couldPickDeadEndpoint
	if p.hasDeadEndpoint {
		p.hadDeadEndpoint = true
	}
	healthyFor := s.sentAt - p.recoveredAt
	isLongEnough := p.successStreak >= p.recoveryStreak && healthyFor >= minRecoveryTime || healthyFor >= sufficientRecoveryTime
	if !isLongEnough || !p.successStreakShowsRecovery(outage, min(p.recoveryStreak, 10)) {
		return nil
	}
	outage.To = p.recoveredAt
	p.inOutage = false
	p.successStreak = 0
	outage.Sent += p.streakRequestsInOutage
	return outage
}

// addRequest counts a request in the bucket for the second in which it was sent.
func (o *Outage) addRequest(at time.Duration, failed uint16) {
	second := int((at - o.From) / time.Second)
	for len(o.PerSecond) <= second {
		o.PerSecond = append(o.PerSecond, RequestCounts{})
	}
	o.PerSecond[second].Sent++
	o.PerSecond[second].Failed += failed
}

// addFailure counts a failed request under its error and target machine.
func (o *Outage) addFailure(failed *probeRequest) {
	for i := range o.Failures {
		if f := &o.Failures[i]; f.What == failed.failure && f.Machine == failed.targetMachine {
			f.Count++
			return
		}
	}
	o.Failures = append(o.Failures, RequestFailureGroup{What: failed.failure, Machine: failed.targetMachine, Count: 1,
		ClientError: cmp.Or(failed.clientError, failed.failure)})
}

// finalRecoveryStreakFactor decides whether an outage is over when a run or a phase ends. The success streak must be this many times the
// mean gap between failures. During an outage, the odds of such a streak are about one in a thousand.
const finalRecoveryStreakFactor = 7

// finalOutages returns the outages as of the end of the run. The last one counts as over if the success streak is long
// enough, and no request has been in flight for long. p is not changed, so the run can continue.
func (p *probeStats) finalOutages(end time.Duration) []Outage {
	final := *p
	final.outages = slices.Clone(p.outages)
	if p.inOutage {
		last := &final.outages[len(final.outages)-1]
		last.Failures, last.PerSecond = slices.Clone(last.Failures), slices.Clone(last.PerSecond)
	}
	// Of the requests sent after one that is still in flight, only the failures count; see TrafficResult.RequestsOf.
	for _, s := range p.pending {
		if s.failure != "" {
			final.processRequest(s)
		}
	}
	return final.closeLastOutage(end)
}

// closeLastOutage sets the end of the current outage, if there is one, and returns all outages.
func (p *probeStats) closeLastOutage(end time.Duration) []Outage {
	if !p.inOutage {
		return p.outages
	}
	outage := &p.outages[len(p.outages)-1]
	hangs := len(p.pending) > 0 && end-p.pending[0].sentAt > p.slowThreshold
	outage.To = p.recoveredAt
	if p.successStreak == 0 || hangs || !p.successStreakShowsRecovery(outage, finalRecoveryStreakFactor) {
		outage.To, outage.Ongoing = end, true
		outage.Sent += p.successStreak
	} else {
		outage.Sent += p.streakRequestsInOutage
	}
	return p.outages
}

package story

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/layout"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/hardware"
)

// shortOutageThreshold is the limit below which an outage's start and end are reported in one timeline entry. A heuristic: nothing else
// of interest happens in so short a time.
const shortOutageThreshold = 3 * time.Second

// outageTimelineEntries returns timeline entries for each phase of an outage, and for its end.
func outageTimelineEntries(m *runIndex) []*TimelineEntry {
	var entries []*TimelineEntry
	for probe := range elementPointers(m.run.Traffic) {
		for _, silent := range m.run.ProbeGaps(probe) {
			text := "no requests are sent: they come from " + probe.From + ", which " + silent.State
			entries = append(entries, newTrafficEntry(probe, silent.From, Line{ToneFailure, text}))
		}
		for outage := range elementPointers(probe.Outages) {
			isTotal := slices.ContainsFunc(OutagePhases(probe, outage), func(p OutagePhase) bool { return p.State == AllRequestsFail })
			for _, entry := range m.describeOutage(probe, outage) {
				entry.outage = outage
				entry.isTotalOutage = isTotal
				entries = append(entries, entry)
			}
		}
	}
	return entries
}

func newTrafficEntry(probe *runner.TrafficResult, at time.Duration, lines ...Line) *TimelineEntry {
	return &TimelineEntry{T: at, Who: probe.Name, category: &trafficCategory, Lines: lines}
}

// describeOutage returns the timeline entries of one outage.
func (r *runIndex) describeOutage(probe *runner.TrafficResult, outage *runner.Outage) []*TimelineEntry {
	phases := OutagePhases(probe, outage)
	first := &phases[0]
	begins := r.firstFailureTime(probe, first)
	length := outage.To - outage.From
	switch {
	case outage.Failed == 1:
		return []*TimelineEntry{newTrafficEntry(probe, begins, Line{ToneFailure, "a request fails: " + first.Reasons})}
	case !outage.Ongoing && length < shortOutageThreshold:
		text := describeFailureRate(first, "fail within "+FormatDuration(length)) + ": " + first.Reasons
		return []*TimelineEntry{newTrafficEntry(probe, begins, Line{ToneFailure, text})}
	}
	phases = r.splitAtNewFaults(probe, outage, phases)
	first = &phases[0]
	var entries []*TimelineEntry
	for phase := range elementPointers(phases) {
		at := begins
		if phase != first {
			at = r.firstFailureTime(probe, phase)
		}
		// Skip a final phase of successful requests, because the recovery gets its own entry below.
		if phase.State != RequestsSucceed || phase.To < outage.End() || phase.Ongoing {
			entries = append(entries, newTrafficEntry(probe, at, r.describePhase(probe, phase)...))
		}
	}
	if outage.Ongoing {
		return entries
	}
	again := "requests succeed again; none did for "
	hasSuccesses := func(p OutagePhase) bool {
		return p.State == SomeRequestsFail || p.State == RequestsSucceed && p.To < outage.End()
	}
	if slices.ContainsFunc(phases, hasSuccesses) {
		again = "all requests succeed again; at worst, none did for "
	}
	again += FormatDuration(outage.LongestGap)
	silences := r.run.periodsWithoutRequests(probe)
	if slices.ContainsFunc(silences, func(p Period) bool { return p.From < outage.To && p.To > outage.From }) {
		if observed, _ := r.run.longestObservedGap(probe, silences, outage.From, outage.To); observed < outage.LongestGap {
			again += ", including time in which none were sent"
		}
	}
	return append(entries, newTrafficEntry(probe, outage.End(), Line{ToneRecovery, again}))
}

// Downtime returns for how long no request of a probe succeeded, in all of its outages together. Times in which the probe sent nothing do
// not count.
func (r *RunRecord) Downtime(probe *runner.TrafficResult) time.Duration {
	var total time.Duration
	silences := r.periodsWithoutRequests(probe)
	for outage := range elementPointers(probe.Outages) {
		longest := outage.LongestGap
		if len(silences) > 0 {
			observed, _ := r.longestObservedGap(probe, silences, outage.From, outage.To)
			longest = min(longest, observed)
		}
		// While some requests keep failing, one outage can contain several periods in which all of them do.
		complete := filter(OutagePhases(probe, outage), func(p OutagePhase) bool { return p.State == AllRequestsFail })
		if len(complete) < 2 {
			total += longest
			continue
		}
		var sum time.Duration
		for _, phase := range complete {
			sum += phase.To - phase.From
			for _, silence := range silences {
				sum -= max(min(phase.To, silence.To)-max(phase.From, silence.From), 0)
			}
		}
		total += max(longest, sum)
	}
	return total
}

// TimelinePhases returns the phases of an outage as the timeline reports them: like OutagePhases, but a later fault begins a new phase.
func (r *RunRecord) TimelinePhases(probe *runner.TrafficResult, outage *runner.Outage) []OutagePhase {
	return newRunIndex(r).splitAtNewFaults(probe, outage, OutagePhases(probe, outage))
}

// splitAtNewFaults splits the phases in which only some requests fail. If a fault is injected during such a phase, a new phase begins with
// the first request that is sent afterward and fails because of it. Otherwise, the timeline would show the failures of a later fault at the
// time of an earlier one.
func (r *runIndex) splitAtNewFaults(probe *runner.TrafficResult, outage *runner.Outage, phases []OutagePhase) []OutagePhase {
	if r.run.FullTrace == nil {
		return phases
	}
	var parts [][]runner.Request
	rest := probe.RequestsOf(outage)
	for _, phase := range phases {
		requests := rest[:phase.Sent]
		rest = rest[phase.Sent:]
		from := 0
		shownAt := r.firstFailureTime(probe, &phase)
		for i, request := range requests {
			if phase.State != SomeRequestsFail || !request.Failed() || request.SentAt-shownAt < shortOutageThreshold {
				continue
			}
			fault, known := RootCause(r.run.FullTrace, request.Cause)
			if !known || !fault.IsFault() {
				continue
			}
			if faultAt := r.sinceScenarioStart(fault.T); faultAt <= request.SentAt && faultAt-shownAt >= shortOutageThreshold {
				parts = append(parts, requests[from:i])
				from = i
				shownAt = request.SentAt
			}
		}
		parts = append(parts, requests[from:])
	}
	return phasesOf(probe, outage, parts)
}

// firstFailureTime returns the time at which the timeline shows a phase of an outage. That can be later than phase.From: the first failed
// request may already have been in flight when the fault occurred, and an effect must not be listed before its cause.
func (r *runIndex) firstFailureTime(probe *runner.TrafficResult, phase *OutagePhase) time.Duration {
	requests := probe.RequestsBetween(phase.From, phase.From+1)
	if len(requests) == 0 || !requests[0].Failed() {
		return phase.From
	}
	first := requests[0]
	at := first.SentAt
	if cause := r.run.EventByID(first.Cause); cause != nil {
		at = max(at, r.sinceScenarioStart(cause.T))
	}
	// The trace does not record the cause of every timeout, so the next fault is assumed to be the cause, unless the request had already
	// ended or was already late by then.
	stillHealthy := min(first.EndedAt, first.SentAt+probe.LateThreshold)
	fault := findFirst(r.run.Trace, func(e *sim.Event) bool { return e.IsFault() && r.sinceScenarioStart(e.T) >= first.SentAt })
	if fault != nil && r.sinceScenarioStart(fault.T) <= stillHealthy {
		at = max(at, r.sinceScenarioStart(fault.T))
	}
	return min(at, phase.To)
}

// describePhase says what happens to the requests of one phase of an outage, and for how long.
func (r *runIndex) describePhase(probe *runner.TrafficResult, phase *OutagePhase) []Line {
	when := "until " + FormatClock(phase.To)
	if phase.Ongoing && r.run.Paused {
		when = "so far"
	} else if phase.Ongoing {
		when = "from now on"
	}
	isAnswered := func(q runner.Request) bool { return q.AnsweredBy(r.run.Duration) }
	switch {
	case phase.Ongoing && phase.State == AllRequestsFail && slices.ContainsFunc(probe.RequestsBetween(phase.From, phase.To), isAnswered):
		// Do not claim that all requests fail: the phase does not count successes that come after a request that is still pending.
		return []Line{{ToneFailure, "some requests fail " + when + ", and others still wait for an answer"}, {ToneDetail, phase.Reasons}}
	case phase.State.Failing():
		return []Line{{ToneFailure, describeFailureRate(phase, "fail "+when)}, {ToneDetail, phase.Reasons}}
	case phase.State == RequestsSucceed:
		return []Line{{TonePlain, "no request fails " + when}}
	case phase.Late == 0: // The pending requests were only just sent, so there is nothing to report.
		return nil
	case phase.Sent == 1:
		return []Line{{ToneFailure, "a request waits longer than " + FormatDuration(probe.LateThreshold) + " for an answer"}}
	}
	text := InflectForCount(phase.Late, "%s of %s requests {waits|wait} longer than %s for an answer %s", formatThousands(phase.Late),
		formatThousands(phase.Sent), FormatDuration(probe.LateThreshold), when)
	return []Line{{ToneFailure, text}}
}

// describeFailureRate says how many requests of a phase fail, as in "33% of requests fail until 1:40 (62 of 188)".
func describeFailureRate(phase *OutagePhase, fail string) string {
	switch {
	case phase.Sent == 1:
		return "a request " + strings.Replace(fail, "fail", "fails", 1)
	case phase.State == AllRequestsFail && phase.Sent == 2:
		return "both requests " + fail
	case phase.State == AllRequestsFail:
		return fmt.Sprintf("all %s requests %s", formatThousands(phase.Sent), fail)
	}
	return fmt.Sprintf("%s of requests %s (%s of %s)", phase.FailureRate(), fail, formatThousands(phase.Failed), formatThousands(phase.Sent))
}

// formatPercent formats part/whole as a percentage.
func formatPercent(part, whole int) string {
	percent := (200*part + whole) / (2 * whole)
	if part < whole { // never round up to 100%, which would imply that no request succeeded
		percent = min(percent, 99)
	}
	if percent == 0 {
		return "less than 1%"
	}
	return fmt.Sprintf("%d%%", percent)
}

// failureReasons lists how and where requests failed, in order of first occurrence, as in "connection refused
// (worker-1..3)".
func failureReasons(failures []runner.RequestFailureGroup) string {
	var reasons namesByKey[string]
	for _, f := range failures {
		reasons.add(f.What, f.Machine)
	}
	var phrases []string
	for _, g := range reasons {
		phrases = append(phrases, g.key+parenthesized(JoinNames(g.names)))
	}
	const most = 3
	if len(phrases) > most {
		phrases = append(phrases[:most], fmt.Sprintf("and %d more", len(phrases)-most))
	}
	return strings.Join(phrases, "; ")
}

// percentile is a named latency percentile of a probe's successful requests.
type percentile struct {
	name    string
	latency time.Duration
}

func percentiles(t *runner.TrafficResult) []percentile {
	return []percentile{{"p50", t.P50}, {"p90", t.P90}, {"p99", t.P99}, {"max", t.Max}}
}

// FormatLatencies formats the latencies of a probe's successful requests, as in "p50 4.2 ms, p90 6 ms, p99 31 ms, max
// 1.2 s".
func FormatLatencies(t *runner.TrafficResult) string {
	if t.Max == 0 {
		return ""
	}
	var phrases []string
	for _, p := range percentiles(t) {
		phrases = append(phrases, layout.WithNonBreakingSpaces(p.name+" "+runner.FormatLatency(p.latency)))
	}
	return strings.Join(phrases, ", ")
}

// TrafficSummary summarizes the results of a probe.
func (r *RunRecord) TrafficSummary(t *runner.TrafficResult) string {
	text := r.describeRequestTotals(t)
	if t.LateRequests > 0 {
		text += fmt.Sprintf("; %s took longer than %s", formatThousands(t.LateRequests), FormatDuration(t.LateThreshold))
	}
	return text + r.describeUnansweredRequests(t) + r.describeProbeGaps(t)
}

// describeUnansweredRequests returns the part of a probe's summary about requests that have no outcome, or "" if they do not matter.
func (r *RunRecord) describeUnansweredRequests(t *runner.TrafficResult) string {
	waiting := filter(t.Requests, func(q runner.Request) bool { return !q.Failed() && q.InFlightAt(r.Duration) })
	if len(waiting) == 0 {
		return ""
	}
	lateAt := func(at time.Duration) []runner.Request {
		return filter(waiting, func(q runner.Request) bool { return isLate(t, &q, at) })
	}
	powerLoss := findFirst(r.ProbeGaps(t), func(gap *ProbeGap) bool {
		return gap.Cause == hardware.FaultPoweredOff && gap.From >= waiting[len(waiting)-1].SentAt
	})
	const stillWaiting = "; {n} more {was|were} still waiting for an answer "
	switch hanging := lateAt(r.Duration); {
	case powerLoss != nil && len(lateAt(powerLoss.From)) == 0:
		return ""
	case powerLoss != nil:
		return InflectForCount(len(waiting), stillWaiting) + "when " + t.From + " lost power"
	case r.Paused && len(hanging) > 0:
		return InflectForCount(len(hanging), "; {n} more {is|are} waiting for an answer")
	case !r.Paused && t.Failed == 0 && (len(hanging) > 0 || t.LongestOutageGoesOn):
		return InflectForCount(len(waiting), stillWaiting) + "at the end, since " + FormatClock(waiting[0].SentAt)
	case len(hanging) > 0 && !isInLastOutage(t, hanging[0].SentAt):
		return InflectForCount(len(hanging), stillWaiting) + "at the end, since " + FormatClock(hanging[0].SentAt)
	}
	return ""
}

// describeProbeGaps returns the part of a probe's summary about the periods in which it sent nothing.
func (r *RunRecord) describeProbeGaps(t *runner.TrafficResult) string {
	text := ""
	gaps, silences := r.ProbeGaps(t), r.periodsWithoutRequests(t)
	for i, gap := range gaps {
		bootEnd := silences[i].To
		if i+1 < len(gaps) {
			bootEnd = min(bootEnd, gaps[i+1].From)
		}
		if gap.Cause == hardware.FaultPoweredOff && bootEnd > gap.To {
			gap.State += " or is booting"
			gap.To = bootEnd
		}
		text += fmt.Sprintf("; none were sent from %s to %s: %s %s", FormatClock(gap.From), FormatClock(gap.To), t.From, gap.State)
	}
	return text
}

// isInLastOutage reports whether a time lies within the last outage of a probe.
func isInLastOutage(t *runner.TrafficResult, at time.Duration) bool {
	last := len(t.Outages) - 1
	return last >= 0 && t.Outages[last].From <= at && at <= t.Outages[last].To
}

// describeRequestTotals says how many of a probe's requests failed, and when.
func (r *RunRecord) describeRequestTotals(t *runner.TrafficResult) string {
	sent := t.OK + t.Failed
	soFar := ""
	if r.Paused {
		soFar = "so far, "
	}
	switch {
	case sent == 0 && !r.Paused && t.StartAt > r.Duration:
		return "no request was sent, because the probe begins at " + FormatClock(t.StartAt)
	case sent == 0:
		return soFar + "no request was answered"
	case t.Failed == 0:
		return soFar + "all " + formatThousands(sent) + " requests succeeded"
	}
	failed := "failed"
	if slices.ContainsFunc(t.Requests, func(q runner.Request) bool { return q.Failed() && q.InFlightAt(r.Duration) }) {
		failed = "failed or hang"
	}
	text := fmt.Sprintf("%s%s of %s requests %s (%s)", soFar, formatThousands(t.Failed), formatThousands(sent), failed,
		formatPercent(t.Failed, sent))
	if n := len(t.Outages); n > 0 {
		text += fmt.Sprintf(", all between %s and %s", FormatClock(t.Outages[0].From), FormatClock(endOfFailures(t, &t.Outages[n-1])))
	}
	longest, _ := r.longestObservedOutage(t)
	return text + "; longest outage " + FormatDuration(longest)
}

// longestObservedOutage returns the longest time for which a probe could send requests but none succeeded, and whether it lasted
// until the end of the run. Unlike LongestOutage, it excludes the time when the probe's machine was off, booting or paused.
func (r *RunRecord) longestObservedOutage(t *runner.TrafficResult) (longest time.Duration, goesOn bool) {
	silences := r.periodsWithoutRequests(t)
	if len(silences) == 0 {
		return t.LongestOutage, t.LongestOutageGoesOn
	}
	longest, goesOn = r.longestObservedGap(t, silences, t.StartAt, r.Duration)
	// The longest gap is just the normal pause between two requests, not an outage.
	if t.Failed == 0 && longest <= t.RequestInterval+t.LateThreshold {
		return 0, false
	}
	return min(longest, t.LongestOutage), goesOn
}

// periodsWithoutRequests returns the periods in which a probe sent nothing because its machine was off or paused. Unlike ProbeGaps, each
// lasts until the probe's next request, so it includes the boot. They do not overlap.
func (r *RunRecord) periodsWithoutRequests(t *runner.TrafficResult) []Period {
	var silences []Period
	var end time.Duration
	for _, gap := range r.ProbeGaps(t) {
		from := max(gap.From, end)
		until := r.Duration
		if next := findFirst(t.Requests, func(q *runner.Request) bool { return q.SentAt >= gap.To }); next != nil {
			until = next.SentAt
		}
		end = max(end, until)
		silences = append(silences, Period{From: from, To: end})
	}
	return silences
}

// longestObservedGap returns the longest gap between two successful responses, not counting the periods in which the probe sent nothing
// (silences). It considers only gaps that overlap the interval from start to end. goesOn is true if that gap was still open when the run
// ended.
func (r *RunRecord) longestObservedGap(t *runner.TrafficResult, silences []Period, start, end time.Duration) (
	longest time.Duration, goesOn bool) {
	bounds := []time.Duration{t.StartAt, r.Duration}
	for _, request := range t.Requests {
		if request.AnsweredBy(r.Duration) {
			bounds = append(bounds, request.EndedAt)
		}
	}
	slices.Sort(bounds)
	for i, to := range bounds[1:] {
		from := bounds[i]
		length := to - from
		for _, silence := range silences {
			length -= max(min(to, silence.To)-max(from, silence.From), 0)
		}
		if to >= start && from <= end && length > longest {
			longest, goesOn = length, to == r.Duration
		}
	}
	return longest, goesOn
}

// endOfFailures returns the end of an outage. If requests succeed again, but not yet for long enough to end the outage, it returns when
// they began to succeed. If failures are so rare that the last one was long before the end, it returns the end of that request.
func endOfFailures(probe *runner.TrafficResult, outage *runner.Outage) time.Duration {
	phases := OutagePhases(probe, outage)
	if last := phases[len(phases)-1]; last.Ongoing && last.State == RequestsSucceed {
		return last.From
	}
	// If the last failure was more than this long before the outage's end, it counts as the end. A heuristic: at least 60 requests at the
	// default interval.
	const long = time.Minute
	failed := filter(probe.RequestsOf(outage), func(q runner.Request) bool { return q.Failed() })
	if n := len(failed); n > 0 && outage.End()-failed[n-1].EndedAt > long {
		return failed[n-1].EndedAt
	}
	return outage.End()
}

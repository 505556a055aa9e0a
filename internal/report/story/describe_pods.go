package story

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/layout"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// newPodSummary holds what new pods must have in common to be described in one line.
type newPodSummary struct {
	hasPredecessor bool   // the pod replaces a lost one
	sameName       bool   // the pod has the name of its predecessor, as in a StatefulSet
	startup        string // the result of describePodStartup
}

// predicate describes the pods in the form that InflectForCount expects. predecessors names the pods they replace.
func (s newPodSummary) predicate(predecessors string) string {
	switch {
	case s.sameName:
		return "{is|are} recreated" + s.startup
	case s.hasPredecessor:
		return "{replaces|replace} " + predecessors + s.startup
	}
	return "{is|are} created" + s.startup
}

// describeReplacementPods reports the pods that a controller created: which pod each replaces, its node, and when it became
// ready. Pods with the same description share a line.
func describeReplacementPods(m *runIndex, s *TimelineEntry) []Line {
	var made namesByKey[newPodSummary]
	// use a map because a large cluster has thousands of groups
	replaced, known := map[newPodSummary][]string{}, map[newPodSummary]*namesWithSameKey[newPodSummary]{}
	for _, e := range s.events {
		p := m.pods[e.Related]
		if p == nil {
			continue
		}
		was := m.predecessorByPod[p]
		how := newPodSummary{hasPredecessor: was != nil, sameName: was != nil && was.Name == p.Name, startup: m.describePodStartup(p)}
		if known[how] == nil {
			known[how] = &namesWithSameKey[newPodSummary]{key: how}
			made = append(made, known[how])
		}
		known[how].recordEvent(objectBaseName(p.Name), e)
		if was != nil {
			replaced[how] = append(replaced[how], objectBaseName(was.Name))
		}
	}
	if made == nil {
		return describeEventMessages(m, s)
	}
	const most = 3
	var lines []Line
	for i, g := range made {
		if i == most && len(made) > most+1 {
			return append(lines, Line{ToneRecovery, m.summarizeNewPods(made[most:])})
		}
		n, others := len(g.names), joinTruncatedList(replaced[g.key], 2)
		if n > 2 { // two long lists of names would be unreadable
			others = FormatCountWithNoun(n, "other")
		}
		text := joinTruncatedList(g.names, 4) + " " + InflectForCount(n, g.key.predicate(others))
		tone, p := ToneRecovery, m.pods[g.firstEvent.Related] // the first pod is representative of its group
		if min(p.ScheduledAt, p.MarkedForDeletionAt, p.RemovedAt).Sub(p.CreatedAt) > podPendingThreshold {
			tone = ToneFailure
		}
		lines = append(lines, Line{tone, text})
	}
	return lines
}

// describeRollout reports how a Deployment scaled its ReplicaSets. Its pods have timeline entries of their own.
func describeRollout(m *runIndex, s *TimelineEntry) []Line {
	var sets namesByKey[string]
	for _, e := range s.events {
		sets.addWithEvent(objectBaseName(e.Related), "", e)
	}
	var changes []string
	for _, set := range sets {
		pods := FormatCountWithNoun(int(set.lastEvent.Count), "pod")
		changes = append(changes, fmt.Sprintf("%s scales from %d to %s", set.key, set.firstEvent.Total, pods))
	}
	text := "ReplicaSet " + strings.Join(changes, ", and ")
	if until := FormatClock(m.sinceScenarioStart(s.lastEventTime())); until != FormatClock(s.T) {
		text += ", until " + until
	}
	return []Line{{TonePlain, text}}
}

func describePodRemoval(_ *runIndex, s *TimelineEntry) []Line {
	var names []string
	for _, e := range s.events {
		names = append(names, objectBaseName(e.Related))
	}
	return []Line{{TonePlain, InflectForCount(len(names), "{1 pod|{n} pods} deleted by {its|their} controller: ") + joinTruncatedList(names, 4)}}
}

// podPendingThreshold is how long a pod may wait for a node before the timeline calls it Pending. A heuristic.
const podPendingThreshold = 5 * time.Second

// describePodStartup says where a new pod was scheduled and when it became ready, as in ", on worker-3; ready at 6:52". If
// the pod was Pending, its scheduling is reported later, when it happens.
func (m *runIndex) describePodStartup(p *PodLifecycle) string {
	const be = " and {is|are} "
	switch end, why := min(p.MarkedForDeletionAt, p.RemovedAt), m.initialSchedulingFailure(p); {
	case p.ScheduledAt > end && end.Sub(p.CreatedAt) < podPendingThreshold:
		return be + "deleted immediately"
	case p.ScheduledAt.Sub(p.CreatedAt) <= podPendingThreshold:
	case why != nil:
		return be + "Pending: " + eventSentence(why)
	case len(m.run.Changes) > 0 && m.At(LeaderChange, "kube-scheduler", p.CreatedAt.Add(podPendingThreshold)).Leaderless():
		return be + "Pending: no scheduler is active"
	default:
		return be + "Pending"
	}
	where := ", on " + p.Node
	switch {
	case p.ReadyAt == neverHappenedTime:
	case p.ReadyAt.Sub(p.CreatedAt) > time.Minute:
		where += "; not ready until " + FormatClock(m.sinceScenarioStart(p.ReadyAt))
	default:
		where += "; ready at " + FormatClock(m.sinceScenarioStart(p.ReadyAt))
	}
	return where
}

// summarizeNewPods summarizes the new pods that have no line of their own: their nodes, and when the last one became
// ready.
func (m *runIndex) summarizeNewPods(made namesByKey[newPodSummary]) string {
	var nodes []string
	pods, last := 0, sim.Time(0)
	for _, g := range made {
		p := m.pods[g.firstEvent.Related] // all pods of a group are on the same node
		pods += len(g.names)
		if p.Node != "" && !slices.Contains(nodes, p.Node) {
			nodes = append(nodes, p.Node)
		}
		if p.ReadyAt != neverHappenedTime {
			last = max(last, p.ReadyAt)
		}
	}
	text := "and " + FormatCountWithNoun(pods, "more pod")
	if len(nodes) > 0 {
		text += " on " + JoinNames(nodes)
	}
	if last > 0 {
		text += "; ready by " + FormatClock(m.sinceScenarioStart(last))
	}
	return text
}

// isStartupEvent reports whether an event is part of a new pod's normal startup, which describeReplacementPods summarizes.
// Failures are reported separately, unless the next scheduling attempt succeeds.
func (m *runIndex) isStartupEvent(e *sim.Event) bool {
	p := m.pods[e.Object]
	if p == nil || p.hasNoController() || p.CreatedAt <= m.run.Start {
		return false
	}
	switch e.Reason {
	case "Scheduled":
		return p.ScheduledAt.Sub(p.CreatedAt) <= podPendingThreshold
	case "FailedScheduling":
		return m.initialSchedulingFailure(p) == e || p.ScheduledAt != neverHappenedTime && p.ScheduledAt.Sub(e.T) <= podPendingThreshold
	case "Unhealthy": // Probe failures are expected during startup and after a container exit, which is reported anyway.
		return m.eventsFor("ContainerDied", e.Object) != nil ||
			p.ReadyAt != neverHappenedTime && p.ReadyAt > e.T && p.ReadyAt.Sub(p.CreatedAt) < time.Minute
	}
	return textToneForEvent(e) != ToneFailure && e.T.Sub(p.CreatedAt) < time.Minute
}

// shortOutageThreshold is the limit below which an outage's start and end are reported in one timeline entry. A heuristic: nothing else
// of interest happens in so short a time.
const shortOutageThreshold = 3 * time.Second

// outageTimelineEntries returns timeline entries for the start and end of each interval in which a probe's requests failed.
func outageTimelineEntries(m *runIndex) []*TimelineEntry {
	var scenes []*TimelineEntry
	for t := range elementPointers(m.run.Traffic) {
		add := func(at time.Duration, lines ...Line) {
			scenes = append(scenes, &TimelineEntry{T: at, Who: t.Name, category: &trafficCategory, Lines: lines})
		}
		for _, silent := range m.run.ProbeGaps(t) {
			add(silent.From, Line{ToneFailure, "no requests are sent: they come from " + t.From + ", which " + silent.State})
		}
		for s := range elementPointers(t.Outages) {
			length, begins := s.To-s.From, s.From
			// the first failed request may have been in flight before the cause
			if cause := m.run.eventByID(s.CauseAt(s.From)); cause != nil {
				begins = max(begins, min(m.sinceScenarioStart(cause.T), s.To))
			}
			why := FailureReasons(s)
			switch {
			case s.Failed == 1:
				add(begins, Line{ToneFailure, "a request fails: " + why})
			case s.Ongoing:
				add(begins, Line{ToneFailure, describeFailureRate(s, "fail from now on")}, Line{ToneDetail, why})
			case length < shortOutageThreshold:
				add(begins, Line{ToneFailure, describeFailureRate(s, "fail within "+FormatDuration(length)) + ": " + why})
			default:
				add(begins, Line{ToneFailure, describeFailureRate(s, "fail until "+FormatClock(s.To))}, Line{ToneDetail, why})
				again := "requests succeed again after " + FormatDuration(length)
				if s.Failed < s.Sent {
					again = "all requests succeed again; longest outage " + FormatDuration(s.LongestGap)
				}
				add(s.To, Line{ToneRecovery, again})
			}
		}
	}
	return scenes
}

// describeFailureRate says how many requests failed, as in "33 % of the requests fail until 1:40 (62 of 188)".
func describeFailureRate(s *runner.Outage, fail string) string {
	switch {
	case s.Failed == s.Sent && s.Sent == 2:
		return "both requests " + fail
	case s.Failed == s.Sent:
		return fmt.Sprintf("all %s requests %s", formatThousands(s.Sent), fail)
	}
	return fmt.Sprintf("%s of requests %s (%s of %s)", formatPercent(s.Failed, s.Sent), fail,
		formatThousands(s.Failed), formatThousands(s.Sent))
}

// FailureRate formats the share of requests that failed during an outage, as in "33 %".
func FailureRate(s *runner.Outage) string { return formatPercent(s.Failed, max(s.Sent, 1)) }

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

// FailureReasons lists how and where requests failed, in order of first occurrence, as in "connection refused
// (worker-1..3)".
func FailureReasons(s *runner.Outage) string {
	var reasons namesByKey[string]
	for _, f := range s.Failures {
		reasons.add(f.What, f.Machine)
	}
	var said []string
	for _, g := range reasons {
		said = append(said, g.key+parenthesized(JoinNames(g.names)))
	}
	const most = 3
	if len(said) > most {
		said = append(said[:most], fmt.Sprintf("and %d more", len(said)-most))
	}
	return strings.Join(said, "; ")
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
	var said []string
	for _, p := range percentiles(t) {
		said = append(said, layout.WithNonBreakingSpaces(p.name+" "+runner.FormatLatency(p.latency)))
	}
	return strings.Join(said, ", ")
}

// TrafficSummary summarizes the results of a probe.
func (r *RunRecord) TrafficSummary(t *runner.TrafficResult) string {
	sent := t.OK + t.Failed
	text := "all " + formatThousands(sent) + " requests succeeded"
	if t.Failed > 0 {
		text = fmt.Sprintf("%s of %s requests failed (%s)", formatThousands(t.Failed), formatThousands(sent), formatPercent(t.Failed, sent))
		if n := len(t.Outages); n > 0 {
			text += fmt.Sprintf(", all between %s and %s", FormatClock(t.Outages[0].From), FormatClock(t.Outages[n-1].To))
		}
		text += "; longest outage " + FormatDuration(t.LongestOutage)
	}
	if t.LateRequests > 0 {
		text += fmt.Sprintf("; %s took longer than %s", formatThousands(t.LateRequests), FormatDuration(t.LateThreshold))
	}
	for _, silent := range r.ProbeGaps(t) {
		text += fmt.Sprintf("; none were sent from %s to %s: %s %s", FormatClock(silent.From), FormatClock(silent.To), t.From,
			silent.State)
	}
	return text
}

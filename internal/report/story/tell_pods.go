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

// describeReplacement reports the pods that a controller created: which pod each replaces, its node, and when it became
// ready. Pods with the same description share a line.
func tellReplacement(m *memory, s *Scene) []Line {
	var made groups[string]
	replaced, known := map[string][]string{}, map[string]*group[string]{} // use a map because a large cluster has thousands of groups
	for _, e := range s.events {
		p := m.pods[e.Related]
		if p == nil {
			continue
		}
		how, was := "{is|are} created", m.replaces[p]
		if was != nil && was.Name == p.Name {
			how += " anew"
		} else if was != nil {
			how = "{takes|take} the place of OTHERS"
		}
		how += m.arrival(p)
		if known[how] == nil {
			known[how] = &group[string]{key: how}
			made = append(made, known[how])
		}
		if known[how].say(short(p.Name), e); was != nil {
			replaced[how] = append(replaced[how], short(was.Name))
		}
	}
	if made == nil {
		return tellMessages(m, s)
	}
	const most = 3
	var lines []Line
	for i, g := range made {
		if i == most && len(made) > most+1 {
			return append(lines, Line{Repair, m.summary(made[most:])})
		}
		n, others := len(g.names), list(replaced[g.key], 2)
		if n > 2 { // two long lists of names would be unreadable
			others = Count(n, "other")
		}
		text := list(g.names, 4) + " " + strings.Replace(Say(n, g.key), "OTHERS", others, 1)
		tone, p := Repair, m.pods[g.first.Related] // the first pod is representative of its group
		if min(p.Scheduled, p.Marked, p.Gone).Sub(p.Created) > soon {
			tone = Loss
		}
		lines = append(lines, Line{tone, text})
	}
	return lines
}

// describeRollout reports how a Deployment scaled its ReplicaSets. Its pods have scenes of their own.
func tellRollout(m *memory, s *Scene) []Line {
	var sets groups[string]
	for _, e := range s.events {
		sets.say(short(e.Related), "", e)
	}
	var changes []string
	for _, set := range sets {
		pods := Count(int(set.last.Count), "pod")
		changes = append(changes, fmt.Sprintf("%s goes from %d to %s", set.key, set.first.Of, pods))
	}
	text := "ReplicaSet " + strings.Join(changes, ", and ")
	if until := Clock(m.since(s.last())); until != Clock(s.T) {
		text += ", until " + until
	}
	return []Line{{Plain, text}}
}

func tellRemoval(_ *memory, s *Scene) []Line {
	var names []string
	for _, e := range s.events {
		names = append(names, short(e.Related))
	}
	return []Line{{Plain, Say(len(names), "{1 pod|{n} pods} deleted by {its|their} controller: ") + list(names, 4)}}
}

// pendingThreshold is how long a pod may wait for a node before the timeline calls it Pending. A heuristic.
const soon = 5 * time.Second

// describeArrival says where a new pod was scheduled and when it became ready, as in ", on worker-3; ready at 6:52". If
// the pod was Pending, its scheduling is reported later, when it happens.
func (m *memory) arrival(p *PodLife) string {
	const be = ", and {is|are} "
	switch end, why := min(p.Marked, p.Gone), m.unplaced(p); {
	case p.Scheduled > end && end.Sub(p.Created) < soon:
		return be + "deleted at once"
	case p.Scheduled.Sub(p.Created) <= soon:
	case why != nil:
		return be + "Pending: " + sentence(why)
	case len(m.run.Changes) > 0 && m.At(LeaderChange, "kube-scheduler", p.Created.Add(soon)).Leaderless():
		return be + "Pending: no scheduler is there to choose a node"
	default:
		return be + "Pending"
	}
	where := ", on " + p.Node
	switch {
	case p.Ready == never:
	case p.Ready.Sub(p.Created) > time.Minute:
		where += "; not ready until " + Clock(m.since(p.Ready))
	default:
		where += "; ready at " + Clock(m.since(p.Ready))
	}
	return where
}

// summarizeNewPods summarizes the new pods that have no line of their own: their nodes, and when the last one became
// ready.
func (m *memory) summary(made groups[string]) string {
	var nodes []string
	pods, last := 0, sim.Time(0)
	for _, g := range made {
		p := m.pods[g.first.Related] // all pods of a group are on the same node
		pods += len(g.names)
		if p.Node != "" && !slices.Contains(nodes, p.Node) {
			nodes = append(nodes, p.Node)
		}
		if p.Ready != never {
			last = max(last, p.Ready)
		}
	}
	text := "and " + Count(pods, "more pod") + strings.TrimSuffix(", on "+Names(nodes), ", on ")
	if last > 0 {
		text += "; ready by " + Clock(m.since(last))
	}
	return text
}

// isStartupEvent reports whether an event is part of a new pod's normal startup, which describeReplacement summarizes.
// Failures are reported separately, unless the next scheduling attempt succeeds.
func (m *memory) arriving(e *sim.Event) bool {
	p := m.pods[e.Object]
	if p == nil || p.bare() || p.Created <= m.run.Start {
		return false
	}
	switch e.Reason {
	case "Scheduled":
		return p.Scheduled.Sub(p.Created) <= soon
	case "FailedScheduling":
		return m.unplaced(p) == e || p.Scheduled != never && p.Scheduled.Sub(e.T) <= soon
	case "Unhealthy": // Probe failures are expected during startup and after a container exit, which is reported anyway.
		return m.said("ContainerDied", e.Object) != nil ||
			p.Ready != never && p.Ready > e.T && p.Ready.Sub(p.Created) < time.Minute
	}
	return toneOf(e) != Loss && e.T.Sub(p.Created) < time.Minute
}

// shortOutage is the limit below which an outage's start and end are reported in one scene. A heuristic: nothing else
// of interest happens in so short a time.
const shortSpell = 3 * time.Second

// outageScenes returns scenes for the start and end of each interval in which a probe's requests failed.
func spells(m *memory) []*Scene {
	var scenes []*Scene
	for t := range each(m.run.Traffic) {
		add := func(at time.Duration, lines ...Line) {
			scenes = append(scenes, &Scene{T: at, Who: t.Name, topic: &traffic, Lines: lines})
		}
		for _, silent := range m.run.Silences(t) {
			add(silent.From, Line{Loss, "no requests are sent: they come from " + t.From + ", which " + silent.State})
		}
		for s := range each(t.Spells) {
			length, begins := s.To-s.From, s.From
			if cause := m.run.event(s.Cause(s.From)); cause != nil { // the first failed request may have been in flight before the cause
				begins = max(begins, min(m.since(cause.T), s.To))
			}
			why := Reasons(s)
			switch {
			case s.Failed == 1:
				add(begins, Line{Loss, "a request fails: " + why})
			case s.Open:
				add(begins, Line{Loss, tally(s, "fail from here on")}, Line{Explain, why})
			case length < shortSpell:
				add(begins, Line{Loss, tally(s, "fail within "+Span(length)) + ": " + why})
			default:
				add(begins, Line{Loss, tally(s, "fail until "+Clock(s.To))}, Line{Explain, why})
				again := "requests succeed again, after " + Span(length)
				if s.Failed < s.Sent {
					again = "all requests succeed again; longest outage " + Span(s.Gap)
				}
				add(s.To, Line{Repair, again})
			}
		}
	}
	return scenes
}

// describeFailureRate says how many requests failed, as in "33 % of the requests fail until 1:40 (62 of 188)".
func tally(s *runner.Spell, fail string) string {
	switch {
	case s.Failed == s.Sent && s.Sent == 2:
		return "both requests " + fail
	case s.Failed == s.Sent:
		return fmt.Sprintf("all %s requests %s", thousands(s.Sent), fail)
	}
	return fmt.Sprintf("%s of the requests %s (%s of %s)", share(s.Failed, s.Sent), fail,
		thousands(s.Failed), thousands(s.Sent))
}

// FailureRate formats the share of requests that failed during an outage, as in "33 %".
func Share(s *runner.Spell) string { return share(s.Failed, max(s.Sent, 1)) }

// formatPercent formats part/whole as a percentage.
func share(part, whole int) string {
	percent := (200*part + whole) / (2 * whole)
	if part < whole { // never round up to 100%, which would imply that no request succeeded
		percent = min(percent, 99)
	}
	if percent == 0 {
		return "less than 1" + layout.NBSP + "%"
	}
	return fmt.Sprintf("%d"+layout.NBSP+"%%", percent)
}

// FailureReasons lists how and where requests failed, in order of first occurrence, as in "connection refused
// (worker-1..3)".
func Reasons(s *runner.Spell) string {
	var reasons groups[string]
	for _, f := range s.Failures {
		reasons.add(f.What, f.Machine)
	}
	var said []string
	for _, g := range reasons {
		said = append(said, g.key+strings.TrimSuffix(" ("+Names(g.names)+")", " ()"))
	}
	return list(said, 3)
}

// percentile is a named latency percentile of a probe's successful requests.
type percentile struct {
	name string
	took time.Duration
}

func percentiles(t *runner.TrafficResult) []percentile {
	return []percentile{{"p50", t.P50}, {"p90", t.P90}, {"p99", t.P99}, {"max", t.Max}}
}

// FormatLatencies formats the latencies of a probe's successful requests, as in "p50 4.2 ms, p90 6 ms, p99 31 ms, max
// 1.2 s".
func Took(t *runner.TrafficResult) string {
	if t.Max == 0 {
		return ""
	}
	var said []string
	for _, p := range percentiles(t) {
		said = append(said, layout.Whole(p.name+" "+runner.Latency(p.took)))
	}
	return strings.Join(said, ", ")
}

// TrafficSummary summarizes the results of a probe.
func (r *Run) Totals(t *runner.TrafficResult) string {
	sent := t.OK + t.Failed
	text := "all " + thousands(sent) + " requests succeeded"
	if t.Failed > 0 {
		text = fmt.Sprintf("%s of %s requests failed (%s)", thousands(t.Failed), thousands(sent), share(t.Failed, sent))
		if n := len(t.Spells); n > 0 {
			text += fmt.Sprintf(", all between %s and %s", Clock(t.Spells[0].From), Clock(t.Spells[n-1].To))
		}
		text += "; longest outage " + Span(t.LongestOutage)
	}
	if t.Late > 0 {
		text += fmt.Sprintf("; %s took longer than %s", thousands(t.Late), Span(t.LateAfter))
	}
	for _, silent := range r.Silences(t) {
		text += fmt.Sprintf("; none was sent from %s to %s: %s %s", Clock(silent.From), Clock(silent.To), t.From,
			silent.State)
	}
	return text
}

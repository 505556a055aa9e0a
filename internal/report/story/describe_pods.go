package story

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"ksim/sim"
)

// createdPodSummary holds what new pods must have in common to be described in one line.
type createdPodSummary struct {
	hasPredecessor        bool   // the pod replaces a lost one
	reusesPredecessorName bool   // the pod has the name of its predecessor, as in a StatefulSet
	startupDescription    string // the result of describePodStartup
}

// verbPhrase describes the pods in the form that InflectForCount expects. predecessors names the pods they replace.
func (s createdPodSummary) verbPhrase(predecessors string) string {
	switch {
	case s.reusesPredecessorName:
		return "{is|are} recreated" + s.startupDescription
	case s.hasPredecessor:
		return "{replaces|replace} " + predecessors + s.startupDescription
	}
	return "{is|are} created" + s.startupDescription
}

// describeReplacementPods reports the pods that a controller created: which pod each replaces, its node, and when it became
// ready. Pods with the same description share a line.
func describeReplacementPods(m *runIndex, s *TimelineEntry) []Line {
	var created namesByKey[createdPodSummary]
	// use a map because a large cluster has thousands of groups
	replaced := map[createdPodSummary][]string{}
	known := map[createdPodSummary]*namesWithSameKey[createdPodSummary]{}
	for _, e := range s.events {
		p := m.podAt(e.Related, e.T)
		if p == nil {
			continue
		}
		was := m.predecessorByPod[p]
		how := createdPodSummary{hasPredecessor: was != nil, reusesPredecessorName: was != nil && was.Name == p.Name,
			startupDescription: m.describePodStartup(p)}
		if known[how] == nil {
			known[how] = &namesWithSameKey[createdPodSummary]{key: how}
			created = append(created, known[how])
		}
		known[how].recordEvent(objectBaseName(p.Name), e)
		if was != nil {
			replaced[how] = append(replaced[how], objectBaseName(was.Name))
		}
	}
	if created == nil {
		return describeEventMessages(m, s)
	}
	const most = 3
	var lines []Line
	for i, g := range created {
		if i == most && len(created) > most+1 {
			return append(lines, Line{ToneRecovery, m.summarizeNewPods(created[most:])})
		}
		n := len(g.names)
		others := joinTruncatedList(replaced[g.key], 2)
		if n > 2 { // two long lists of names would be unreadable
			others = FormatCountWithNoun(n, "other")
		}
		text := joinTruncatedList(g.names, 4) + " " + InflectForCount(n, g.key.verbPhrase(others))
		tone, p := ToneRecovery, m.podAt(g.firstEvent.Related, g.firstEvent.T) // the first pod is representative of its group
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

// reversesScaling reports whether e scales a ReplicaSet in the opposite direction to an event of the entry. An entry gives only the first
// and the last size of each ReplicaSet, so it cannot show a change in both directions.
func reversesScaling(s *TimelineEntry, e *sim.Event) bool {
	return slices.ContainsFunc(s.events, func(o *sim.Event) bool {
		return o.Related == e.Related && (o.Count > o.Total) != (e.Count > e.Total)
	})
}

// describePodRemoval reports the pods that a controller deleted. It says when the last one was deleted, because a rolling update deletes
// them one after another. A StatefulSet reuses the names of its pods, so there can be more deletions than names.
func describePodRemoval(m *runIndex, s *TimelineEntry) []Line {
	var names []string
	seen := map[string]bool{} // by trace name, because an entry can cover several namespaces
	for _, e := range s.events {
		if !seen[e.Related] {
			seen[e.Related] = true
			names = append(names, objectBaseName(e.Related))
		}
	}
	n := len(names)
	list := joinTruncatedList(names, 4)
	last := FormatClock(m.sinceScenarioStart(s.lastEventTime()))
	if len(s.events) > n {
		return []Line{{TonePlain, InflectForCount(n, "%s {is|are} deleted by {its|their} controller (%d {times|times in total}, last at %s)",
			list, len(s.events), last)}}
	}
	text := InflectForCount(n, "{1 pod|{n} pods} deleted by {its|their} controller")
	if last != FormatClock(s.T) {
		text += ", the last at " + last
	}
	return []Line{{TonePlain, text + ": " + list}}
}

// podPendingThreshold is how long a pod may wait for a node before the timeline calls it Pending. A heuristic.
const podPendingThreshold = 5 * time.Second

// isScheduledLate reports whether the pod has been assigned to a node, but only after it was Pending.
func (p *PodLifecycle) isScheduledLate() bool {
	return p.ScheduledAt != neverHappenedTime && p.ScheduledAt.Sub(p.CreatedAt) > podPendingThreshold
}

// isSlowToBecomeReady reports whether the pod has become ready, but more than a minute after its creation.
func (p *PodLifecycle) isSlowToBecomeReady() bool {
	return p.ReadyAt != neverHappenedTime && p.ReadyAt.Sub(p.CreatedAt) > time.Minute
}

// minutesUntilReady returns how many whole minutes after its creation the pod became ready, or 0 if it never did.
func (p *PodLifecycle) minutesUntilReady() int {
	if p.ReadyAt == neverHappenedTime {
		return 0
	}
	return int(p.ReadyAt.Sub(p.CreatedAt) / time.Minute)
}

// describePodStartup says where a new pod was scheduled and when it became ready, as in ", on worker-3; ready at 6:52". If
// the pod was Pending, its scheduling is reported later, when it happens.
func (r *runIndex) describePodStartup(p *PodLifecycle) string {
	const be = " and {is|are} "
	switch end, why := min(p.MarkedForDeletionAt, p.RemovedAt), r.initialSchedulingFailure(p); {
	case p.ScheduledAt > end && end.Sub(p.CreatedAt) < podPendingThreshold:
		return be + "deleted immediately"
	case p.ScheduledAt.Sub(p.CreatedAt) <= podPendingThreshold:
	case why != nil:
		return be + "Pending: " + eventSentence(why)
	case len(r.run.Changes) > 0 && r.At(LeaderChange, "kube-scheduler", p.CreatedAt.Add(podPendingThreshold)).Leaderless():
		return be + "Pending: no scheduler is active"
	default:
		return be + "Pending"
	}
	where := ", on " + p.Node
	switch {
	case p.ReadyAt == neverHappenedTime && r.isRejectedByKubelet(p):
		where += ", whose kubelet rejects {it|them}"
	case p.ReadyAt == neverHappenedTime:
	case p.isSlowToBecomeReady():
		where += "; not ready until " + FormatClock(r.sinceScenarioStart(p.ReadyAt))
	default:
		where += "; ready at " + FormatClock(r.sinceScenarioStart(p.ReadyAt))
	}
	return where
}

// isRejectedByKubelet reports whether the kubelet of the pod's node refused to admit it.
func (r *runIndex) isRejectedByKubelet(p *PodLifecycle) bool {
	return slices.ContainsFunc(r.eventsByObject[p.Name], func(e *sim.Event) bool { return e.How == "Rejected" && r.podAt(p.Name, e.T) == p })
}

// summarizeNewPods summarizes the new pods that have no line of their own: their nodes, and when the last one became
// ready.
func (r *runIndex) summarizeNewPods(created namesByKey[createdPodSummary]) string {
	var nodes []string
	var pods, ready, rejected, deleted int
	var last sim.Time
	for _, g := range created {
		p := r.podAt(g.firstEvent.Related, g.firstEvent.T) // the first pod stands for its whole group
		pods += len(g.names)
		if p.Node != "" && !slices.Contains(nodes, p.Node) {
			nodes = append(nodes, p.Node)
		}
		if p.ReadyAt != neverHappenedTime {
			ready += len(g.names)
			last = max(last, p.ReadyAt)
		} else if r.isRejectedByKubelet(p) {
			rejected += len(g.names)
		} else if p.isDeletedBeforeReady() {
			deleted += len(g.names)
		}
	}
	text := "and " + FormatCountWithNoun(pods, "more pod")
	if len(nodes) > 0 {
		text += " on " + JoinNames(nodes)
	}
	if 0 < ready && ready < pods {
		text += fmt.Sprintf("; %d of them ready by %s", ready, FormatClock(r.sinceScenarioStart(last)))
	} else if last > 0 {
		text += "; ready by " + FormatClock(r.sinceScenarioStart(last))
	} else if rejected > 0 {
		text += fmt.Sprintf("; %d rejected", rejected)
	}
	if deleted > 0 {
		text += InflectForCount(deleted, "; {n} deleted before {it is|they are} ready")
	}
	return text
}

// isDeletedBeforeReady reports whether the pod was deleted while it had neither become ready nor finished.
func (p *PodLifecycle) isDeletedBeforeReady() bool {
	deletedAt := min(p.MarkedForDeletionAt, p.RemovedAt)
	hadFinished := p.finishedAt != 0 && p.finishedAt < deletedAt
	return deletedAt != neverHappenedTime && p.ReadyAt == neverHappenedTime && !hadFinished
}

// isStartupEvent reports whether an event is part of a new pod's normal startup, which describeReplacementPods summarizes.
// Failures are reported separately, unless the next scheduling attempt succeeds.
func (r *runIndex) isStartupEvent(e *sim.Event) bool {
	p := r.podAt(e.Object, e.T)
	if p == nil || p.hasNoController() || p.CreatedAt <= r.run.Start {
		return false
	}
	switch e.Reason {
	case "Scheduled":
		return p.ScheduledAt.Sub(p.CreatedAt) <= podPendingThreshold
	case "FailedScheduling":
		return r.initialSchedulingFailure(p) == e || p.ScheduledAt != neverHappenedTime && p.ScheduledAt.Sub(e.T) <= podPendingThreshold
	case "Unhealthy": // Probe failures are expected during startup and after a container exit, which is reported anyway.
		exits := r.eventsOfPod("ContainerDied", p)
		lastExit := lastEventUntil(exits, e.T)
		wasWorking := p.readyAt(e.T) && (lastExit == nil || p.nextReadyTime(lastExit.T) <= e.T)
		return exits != nil && !wasWorking ||
			p.ReadyAt != neverHappenedTime && p.ReadyAt > e.T && p.ReadyAt.Sub(p.CreatedAt) < time.Minute
	case "Started": // Started events reach the timeline only for restarts, which are not part of a normal startup.
		return false
	}
	return textToneForEvent(e) != ToneFailure && e.T.Sub(p.CreatedAt) < time.Minute && e.T <= p.ReadyAt
}

// isBriefMountFailure reports whether e is a failure to mount a volume that hardly delayed the start of its pod.
func (r *runIndex) isBriefMountFailure(e *sim.Event) bool {
	if e.Reason != "FailedMount" {
		return false
	}
	p := r.podAt(e.Object, e.T)
	return p != nil && p.leftPendingAt > e.T && p.leftPendingAt.Sub(p.ScheduledAt) <= podPendingThreshold
}

// isRetriedProvisioning reports whether e repeats a recent failure to provision a volume. The controller retries several times a minute.
func (r *runIndex) isRetriedProvisioning(e *sim.Event) bool {
	if e.Reason != "ProvisioningFailed" {
		return false
	}
	last := lastEventUntil(r.eventsFor(e.Reason, e.Object), e.T-1)
	return last != nil && last.T >= r.run.Start && last.Message == e.Message && e.T.Sub(last.T) < repeatedEventWindow
}

// readinessEvents returns a ReadinessLost event for each time that a readiness probe made a running pod not ready, and a ReadinessRegained
// event for each recovery. The trace records only probe failures, and a single failure need not change readiness.
func (r *runIndex) readinessEvents(p *PodLifecycle) []*sim.Event {
	if r.run.FullTrace == nil || r.eventsOfPod("Unhealthy", p) == nil {
		return nil
	}
	var events []*sim.Event
	for i, c := range p.StatusChanges {
		if i == 0 || c.Ready || !p.StatusChanges[i-1].Ready || c.Status != "Running" {
			continue
		}
		failure := r.readinessFailureJustBefore(p, c.Time)
		if failure == 0 {
			continue
		}
		lost := &sim.Event{T: c.Time, Reason: "ReadinessLost", Object: p.Name, Cause: failure}
		events = append(events, lost)
		if again := p.nextReadyTime(c.Time); again != neverHappenedTime {
			events = append(events, &sim.Event{T: again, Reason: "ReadinessRegained", Object: p.Name})
		} else if len(events) > 1 {
			// Use different wording for the final loss of readiness. Lines with the same text are merged, so the last line about the pod would
			// otherwise be "ready again".
			lost.How = "Again"
		}
	}
	return events
}

// readinessFailureJustBefore returns the failure of a pod's readiness probe that directly preceded the time t, or 0 if there is none.
func (r *runIndex) readinessFailureJustBefore(p *PodLifecycle, t sim.Time) sim.EventID {
	const near = time.Second // How far back to search for the probe failure. A heuristic: longer than the latency of an API write.
	log := r.run.FullTrace
	last := sort.Search(log.Len(), func(i int) bool { return log.TimeOf(sim.EventID(i+1)) > t })
	for id := sim.EventID(last); id > 0 && t.Sub(log.TimeOf(id)) < near; id-- {
		if e := log.Event(id); e.Object == p.Name && e.Reason == "Unhealthy" && e.How == "Readiness" {
			return id
		}
	}
	return 0
}

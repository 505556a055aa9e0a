package story

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/layout"
	"ksim/sim"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// describeNodeLost describes nodes becoming NotReady: when, which setting determined that, and what it means for their
// pods.
func describeNodeLost(m *runIndex, s *TimelineEntry) []Line {
	possessive := InflectForCount(len(s.subjects()), "{its|their}")
	var lines, taints []Line
	if e := s.findEvent("NodeNotReady"); e != nil {
		lines = append(lines, Line{ToneFailure, "NotReady: " + m.notReadyCause(s, e)})
		lines = append(lines, m.describeLastNode(s, e)...)
		lines = append(lines, m.describeZonesOfNodes(s)...)
		if e.How == "OlderHeartbeats" {
			lines = append(lines, Line{ToneDetail, "its clock was set back, so its heartbeats look older than before"})
		}
		if leads := m.leaderChangeDelayNote(e); leads != "" {
			lines = append(lines, Line{ToneDetail, leads})
		}
	}
	tainted := map[string]bool{}
	for _, e := range s.events {
		if e.Reason == "TaintAdded" && !tainted[e.Name] {
			tainted[e.Name] = true
			text := eventSentence(e)
			if s.isSummary {
				taints = append(taints, Line{TonePlain, text + m.describeEvictionDeadline(s, e, "after each taint")})
				taints = append(taints, m.describeOutdatedTaint(s, e)...)
				continue
			}
			if e.Setting != "" {
				text += m.describeTaintDelay(e)
			}
			taints = append(taints, Line{ToneDetail, text + m.describeEvictionDeadline(s, e, "")})
			taints = append(taints, m.describeLastNode(s, e)...)
			taints = append(taints, m.describeOutdatedTaint(s, e)...)
		}
	}
	if unready := m.countPodsMarkedNotReady(s); unready > 0 {
		text := possessive + InflectForCount(unready, " {pod is|{n} pods are} marked not ready")
		pods := m.podsOn(s.subjects(), s.events[0].T)
		if unready < len(pods) {
			text = InflectForCount(unready, "{n} of %s pods {is|are} marked not ready", possessive)
		}
		isTerminating := func(p *PodLifecycle) bool { return p.MarkedForDeletionAt < s.events[0].T }
		if !m.stalePodStatusReported && !slices.ContainsFunc(pods, isTerminating) {
			text += InflectForCount(unready, "; kubectl still shows {it|them} as Running")
		}
		m.stalePodStatusReported = true
		lines = append(lines, Line{ToneDetail, text})
		// The controller emits its event only after marking all pods of the node, which takes long if its requests are throttled.
		if first := m.sinceScenarioStart(m.firstPodMarkedNotReadyAt(s)); s.T-first >= minReportedNotReadyLead {
			lines = append(lines, Line{ToneDetail, "the first pod was marked at " + FormatClock(first)})
		}
	}
	return append(lines, taints...)
}

// describeZonesOfNodes returns a line with the number of nodes per zone, if the timeline entry summarizes nodes in several zones.
func (r *runIndex) describeZonesOfNodes(s *TimelineEntry) []Line {
	if !s.isSummary {
		return nil
	}
	counts := map[string]int{}
	for _, node := range s.subjects() {
		counts[r.run.nodeZones.at(node, s.lastEventTime())]++
	}
	if len(counts) < 2 {
		return nil
	}
	var parts []string
	for _, zone := range slices.Sorted(maps.Keys(counts)) { // any order: the keys are sorted
		where := "in " + zone
		if zone == controlplane.ZoneSubject("") {
			where = "without a zone"
		}
		parts = append(parts, fmt.Sprintf("%d %s", counts[zone], where))
	}
	return []Line{{ToneDetail, strings.Join(parts, ", ")}}
}

// describeOutdatedTaint returns a line of explanation if e, the entry's first TaintAdded event, came after evictions were suspended or
// after its node was Ready again.
func (r *runIndex) describeOutdatedTaint(s *TimelineEntry, e *sim.Event) []Line {
	if e.Name != corev1.TaintNodeUnreachable+":NoExecute" && e.Name != corev1.TaintNodeNotReady+":NoExecute" {
		return nil
	}
	taint := "the taint"
	if len(s.subjects()) > 1 {
		taint = "the first taint"
	}
	switch {
	case r.At(NodeChange, nodeNameOfEvent(r, e), e.T).State == NodeReady:
		return []Line{{ToneDetail, taint + " was already on its way when the node became Ready again"}}
	case r.areEvictionsSuspendedAt(e):
		return []Line{{ToneDetail, taint + " was already on its way when evictions were suspended"}}
	}
	return nil
}

// withActualNodeCount returns a ZoneStateChanged event, or a copy with a correction if nodes that it counts as NotReady have been Ready
// again for a while. The controller reports what it saw during a pass, which takes long if its requests are throttled.
func (r *runIndex) withActualNodeCount(e *sim.Event) *sim.Event {
	if r.run.Before == nil {
		return e
	}
	var nodes, ready int64
	for _, machine := range r.run.Before.Machines {
		state := r.At(NodeChange, machine.Name, e.T).State
		hasNode := state == NodeReady || state == NodeNotReady || state == NodeUnknown
		if !hasNode || r.run.nodeZones.at(machine.Name, e.T) != e.Name {
			continue
		}
		nodes++
		isReadyAt := func(t sim.Time) bool { return r.At(NodeChange, machine.Name, t).State == NodeReady }
		if isReadyAt(e.T.Add(time.Second)) && isReadyAt(e.T.Add(-time.Second)) {
			ready++
		}
	}
	// Make no correction if the controller's count is not too high, or if the node totals differ. A label can exclude a node from the
	// controller's count.
	if ready <= e.Total-e.Count || nodes != e.Total {
		return e
	}
	corrected := *e
	corrected.Message += fmt.Sprintf("; the controller's count is out of date: the number of NotReady nodes is now %d", nodes-ready)
	return &corrected
}

// countPodsMarkedNotReady returns how many pods an entry's events mark as not ready. A node that is lost repeatedly has its pods marked
// each time, so only its largest outage counts.
func (r *runIndex) countPodsMarkedNotReady(s *TimelineEntry) int {
	type outage struct {
		node  string
		began *sim.Event
	}
	podsByOutage := map[outage]int{}
	podsByNode := map[string]int{}
	for _, e := range s.events {
		if e.Reason == "PodsMarkedNotReady" {
			key := outage{e.Object, lastEventUntil(r.eventsFor("NodeNotReady", e.Object), e.T)}
			podsByOutage[key] += int(e.Count)
			podsByNode[e.Object] = max(podsByNode[e.Object], podsByOutage[key])
		}
	}
	total := 0
	for _, pods := range podsByNode { // any order: a sum
		total += pods
	}
	return total
}

// describeLastNode returns a line that says when an event like first happened to the last of an entry's nodes, if that was noticeably
// later.
func (r *runIndex) describeLastNode(s *TimelineEntry, first *sim.Event) []Line {
	alike := filter(s.events, func(e *sim.Event) bool { return e.Reason == first.Reason && e.Name == first.Name })
	last := alike[len(alike)-1]
	if s.isSummary || last.Object == first.Object || last.T.Sub(first.T) < minReportedEventDelay {
		return nil
	}
	return []Line{{ToneDetail, "the last, " + nodeNameOfEvent(r, last) + ", at " + FormatClock(r.sinceScenarioStart(last.T))}}
}

// describeTaintDelay says why a node waited for the taint that e added. The event names only the last limit that held the node back.
func (r *runIndex) describeTaintDelay(e *sim.Event) string {
	zone := r.run.nodeZones.at(nodeNameOfEvent(r, e), e.T)
	var suspended time.Duration
	rates := e.Setting
	for _, log := range r.run.DelayLogs {
		if log.Subject != zone {
			continue
		}
		waited := timeDelayed(log, e.T.Add(-e.Wait), e.T)
		switch log.Kind {
		case controlplane.LimitSmallUnhealthyZone, controlplane.LimitAllNodesNotReady, controlplane.LimitRateNotRestored:
			suspended += waited
		case controlplane.LimitNodeEviction, controlplane.LimitSecondaryNodeEviction:
			if rate := log.Flags[0].Name; rate != e.Setting && waited >= time.Second {
				rates = rate + ", then " + e.Setting
			}
		}
	}
	if suspended > e.Wait/2 {
		return fmt.Sprintf(" after a wait of %s, during which evictions were suspended for %s", FormatDuration(e.Wait), FormatDuration(suspended))
	}
	return fmt.Sprintf(" after being rate limited for %s (%s)", FormatDuration(e.Wait), rates)
}

// minReportedNotReadyLead is how much earlier than its timeline entry a pod must have been marked not ready for the report to
// say so. A heuristic: one pass of the node lifecycle controller.
const minReportedNotReadyLead = 5 * time.Second

// firstPodMarkedNotReadyAt returns the earliest time at which a pod of the entry's PodsMarkedNotReady events stopped being
// ready. The result is no later than the entry's last event.
func (r *runIndex) firstPodMarkedNotReadyAt(s *TimelineEntry) sim.Time {
	first := s.lastEventTime()
	for _, e := range s.events {
		if e.Reason != "PodsMarkedNotReady" {
			continue
		}
		node := nodeNameOfEvent(r, e)
		lost := r.At(NodeChange, node, e.T)
		if lost.State == NodeReady {
			continue
		}
		for _, i := range r.podsByNode[node] {
			changes := r.run.Pods[i].StatusChanges
			for n := 1; n < len(changes); n++ {
				if changes[n-1].Ready && !changes[n].Ready && changes[n].Time >= lost.Time {
					first = min(first, changes[n].Time)
				}
			}
		}
	}
	return first
}

// areEvictionsSuspendedAt reports whether the controller manager that emitted e had just stopped evictions: either all, because no node
// was Ready, or those in the small, unhealthy zone of the event's node.
func (r *runIndex) areEvictionsSuspendedAt(e *sim.Event) bool {
	zoneOfNode := r.run.nodeZones.at(nodeNameOfEvent(r, e), e.T)
	for _, log := range r.run.DelayLogs {
		isSuspended := log.Kind == controlplane.LimitSmallUnhealthyZone && log.Subject == zoneOfNode && timeDelayed(log, e.T, e.T+1) > 0
		if isSuspended && !r.replacesOtherTaint(e) {
			return true
		}
	}
	for _, zone := range slices.Backward(r.zoneEvents) {
		if zone.T <= e.T {
			return zone.Reason == "FullDisruption" && zone.Machine == e.Machine && e.T.Sub(zone.T) < time.Minute
		}
	}
	return false
}

// notReadyCause says why nodes are NotReady: what their kubelets reported, or how long heartbeats were missing.
func (r *runIndex) notReadyCause(s *TimelineEntry, lost *sim.Event) string {
	if lost.Setting == "" {
		return kubeletReadyReason(lost)
	}
	var silent []time.Duration
	for _, e := range s.events {
		if since := r.run.EventByID(e.Since); e.Reason == lost.Reason && since != nil {
			silent = append(silent, e.T.Sub(since.T))
		} else if e.Reason == lost.Reason {
			silent = append(silent, e.Wait)
		}
	}
	what := "heartbeat"
	if lost.How == "OlderHeartbeats" {
		what = "newer heartbeat"
	}
	return fmt.Sprintf("no %s for %s (%s"+layout.NBSP+"%s)", what, formatDurationRange(silent), lost.Setting, FormatDuration(lost.Wait))
}

// describeEvictionDeadline says when the pods on an entry's nodes will be evicted because of the taint that e, and the entry's other events
// like it, added. after is a phrase for when the wait starts, such as "after each taint"; if it is "", the wait starts at e.
func (r *runIndex) describeEvictionDeadline(s *TimelineEntry, e *sim.Event, after string) string {
	nodes := s.subjects()
	pods := r.podsOn(nodes, e.T)
	effects := r.effectsOfTaints(filter(s.events, func(o *sim.Event) bool { return o.Reason == e.Reason && o.Name == e.Name }))
	waits := effects.waits
	subject := InflectForCount(len(nodes), "{its|their} pods")
	switch {
	case effects.tolerantCount+effects.earlierTimerCount > 0:
		subject = fmt.Sprintf("%d of %s", len(waits), subject)
	case len(effects.nodes) < len(nodes): // The other nodes have only pods that always stay, as control plane nodes usually do.
		subject = "the pods on " + NamesOrCount(filter(nodes, func(node string) bool { return effects.nodes[node] }))
	}
	toleratesOnlyOneTaintForever := func(p *PodLifecycle) bool {
		return (p.NotReadyToleration(e.T) == tolerateForever) != (p.UnreachableToleration(e.T) == tolerateForever)
	}
	switch {
	case len(waits)+effects.earlierTimerCount == 0:
		return ""
	case e.How == howEvictionDisabled:
		return ": no pod is evicted, because the taint-eviction-controller is disabled"
	case r.replacesOtherTaint(e) && slices.ContainsFunc(pods, toleratesOnlyOneTaintForever):
		return ": eviction timers start or stop for pods that tolerate only one of the two taints forever, and the others keep running"
	case r.replacesOtherTaint(e):
		return ": eviction timers that are already running are not restarted"
	case after == "" && r.repeatsTaint(e):
		return ": the node already had it, so its eviction timers are not restarted"
	case waits == nil:
		return ": eviction timers that another taint has started are not restarted"
	case slices.Max(waits) == 0 && effects.tolerantCount+effects.earlierTimerCount > 0:
		return ": " + subject + InflectForCount(len(waits), " {is|are} evicted")
	case slices.Max(waits) == 0:
		return ": " + subject + " are evicted"
	case after != "" && effects.earlierTimerCount > 0:
		return fmt.Sprintf(": pods will be evicted %s %s unless their node is Ready by then, or another taint evicts them first",
			formatDurationRange(waits), after)
	case after != "":
		return fmt.Sprintf(": pods will be evicted %s %s unless their node is Ready by then", formatDurationRange(waits), after)
	case effects.shutdownCount == len(waits):
		return fmt.Sprintf(": the shutdown terminates %s; they will be deleted in %s unless the node is Ready by then", subject,
			formatDurationRange(waits))
	}
	return fmt.Sprintf(": %s will be evicted in %s unless the node is Ready by then", subject, formatDurationRange(waits))
}

// taintEffects says what a new NoExecute taint means for the pods on its node.
type taintEffects struct {
	waits             []time.Duration // the toleration of each pod whose eviction timer the taint starts
	nodes             map[string]bool // the nodes of those pods
	shutdownCount     int             // how many of those pods their kubelet terminates earlier, in a graceful node shutdown
	earlierTimerCount int             // pods whose timer another taint has already started
	tolerantCount     int             // pods that tolerate the taint forever, apart from DaemonSet pods and static pods
}

// effectsOfTaints counts how the taints that the TaintAdded events added affect the pods on their nodes. It counts only the first event
// about each node.
func (r *runIndex) effectsOfTaints(events []*sim.Event) taintEffects {
	effects := taintEffects{nodes: map[string]bool{}}
	seen := map[string]bool{}
	for _, e := range events {
		if !seen[e.Object] {
			seen[e.Object] = true
			r.addEffectsOfTaint(&effects, e)
		}
	}
	return effects
}

// addEffectsOfTaint adds the effects of one TaintAdded event. It skips pods that are already being deleted, or that finished before the
// node was lost.
func (r *runIndex) addEffectsOfTaint(effects *taintEffects, e *sim.Event) {
	node := nodeNameOfEvent(r, e)
	before := e.T.Add(-time.Second) // The controller can react to the new taint before its event is emitted.
	hadOtherTaint := r.isTaintedAt(node, before) && !r.replacesOtherTaint(e) && !r.repeatsTaint(e)
	for _, p := range r.podsOn([]string{node}, e.T) {
		wait := r.tolerationOfTaint(p, strings.TrimSuffix(e.Name, ":NoExecute"), e.T)
		lostAt, _ := r.notReadySince(p.Node, e.T)
		switch {
		case p.MarkedForDeletionAt <= e.T || r.isEvictionUnderWay(p, e.T) || p.finishedAt != 0 && p.finishedAt < lostAt:
		case hadOtherTaint && r.hasEvictionTimer(p, before, e.T):
			effects.earlierTimerCount++
		case wait < tolerateForever:
			effects.waits = append(effects.waits, wait)
			effects.nodes[p.Node] = true
			isShuttingDown := r.At(FaultChange, p.Node, lostAt).Faults.Has(hardware.FaultShuttingDown)
			if isShuttingDown && p.TerminatedAt >= lostAt && p.TerminatedAt.Sub(e.T) < wait {
				effects.shutdownCount++
			}
		case objectKind(p.Owner) != "daemonset" && objectKind(p.Owner) != "node":
			effects.tolerantCount++
		}
	}
}

// isEvictionUnderWay reports whether the controller had decided before the time t to evict a pod. If it is throttled, the deletion comes
// later.
func (r *runIndex) isEvictionUnderWay(p *PodLifecycle, t sim.Time) bool {
	return slices.ContainsFunc(r.eventsOfPod("TaintManagerEviction", p), func(e *sim.Event) bool { return e.T < t && e.How != howEvictionCanceled })
}

// replacesOtherTaint reports whether the TaintAdded event e swapped the not-ready taint for the unreachable taint, or the reverse.
func (r *runIndex) replacesOtherTaint(e *sim.Event) bool {
	return slices.ContainsFunc(r.eventsFor("TaintRemoved", e.Object), func(o *sim.Event) bool { return o.T == e.T && o.Name != e.Name })
}

// repeatsTaint reports whether the TaintAdded event e wrote a taint that the node still had. A slow pass of the node lifecycle controller
// does that, because it works on the Nodes as they were when it began.
func (r *runIndex) repeatsTaint(e *sim.Event) bool {
	node := nodeNameOfEvent(r, e)
	earlier := r.lostNodeTaintAt(node, e.T-1)
	if earlier == nil || earlier.Name != e.Name {
		return false
	}
	removedByUser := slices.ContainsFunc(r.run.TaintChanges, func(c StateChange) bool {
		return c.Name == node && c.State != NodeTainted && earlier.T < c.Time && c.Time <= e.T
	})
	return !removedByUser
}

// timeoutStartTime returns when a controller started timing the wait that ended with e: at the event since, or when the
// controller became leader if that was later.
func (r *runIndex) timeoutStartTime(e, since *sim.Event) sim.Time {
	if took := r.leaderSince(e); took > r.run.Start {
		return max(since.T, took)
	}
	return since.T
}

// leaderSince returns when the component that emitted e became the leader, even if the previous leader was still active then. It
// returns a time no later than the start of the scenario if the component has led all along or is not a leader.
func (r *runIndex) leaderSince(e *sim.Event) sim.Time {
	since := r.run.Start
	for _, change := range slices.Backward(r.changesByProperty[changeSeriesKey{LeaderChange, e.Component}]) {
		if change.Time > e.T {
			continue
		}
		if !slices.Contains(change.Leaders, e.Machine) {
			break
		}
		since = change.Time
	}
	return since
}

// leaderChangeDelayNote explains why a node became NotReady long after its grace period: a new controller manager restarts the
// timer when it takes over. It returns "" if that was not the case.
func (r *runIndex) leaderChangeDelayNote(e *sim.Event) string {
	since := r.run.EventByID(e.Since)
	if since == nil || r.timeoutStartTime(e, since) == since.T {
		return ""
	}
	return fmt.Sprintf("the controller manager on %s took over at %s and restarted the timer", e.Machine,
		FormatClock(r.sinceScenarioStart(r.leaderSince(e))))
}

// describeEviction reports which pods of a node were marked for deletion and why, which pods stay, and which will not
// be replaced.
func describeEviction(m *runIndex, s *TimelineEntry) []Line {
	var marked []string
	isMarked := map[podIdentity]bool{}
	var waits []time.Duration
	waiting := 0 // pods that the controller has decided to delete, but whose deletion is not written when the run ends
	var lastWritten sim.Time
	taints := map[string]string{} // the key of the taint, by node
	lastEvictionByNode := map[string]sim.Time{}
	for _, e := range s.events {
		lastEvictionByNode[nodeNameOfEvent(m, e)] = e.T
		name, p := m.ObjectLabel(e.Object), m.podAt(e.Object, e.T)
		// the pod was already marked for deletion much earlier
		again := p != nil && e.T.Sub(p.MarkedForDeletionAt) > evictionBatchWindow
		if e.How != howEvictionCanceled && !again && !isMarked[podIdentity{e.Object, p}] {
			isMarked[podIdentity{e.Object, p}] = true
			waits = append(waits, e.Wait)
			taints[nodeNameOfEvent(m, e)] = e.Name
			marked = append(marked, name)
			if p != nil {
				written := min(p.MarkedForDeletionAt, p.RemovedAt)
				if written == neverHappenedTime {
					waiting++
				}
				lastWritten = max(lastWritten, written)
			}
		}
	}
	n := len(marked)
	if n == 0 {
		return nil
	}
	const noticeableDelay = 2 * time.Second // A heuristic: the timeline shows whole seconds, so shorter delays are not worth mentioning.
	lines := []Line{{ToneFailure, fmt.Sprintf("%s marked for deletion: %s", FormatCountWithNoun(n, "pod"), joinTruncatedList(marked, 6))}}
	if lastWritten.Sub(s.lastEventTime()) > noticeableDelay {
		delay := "the controller's last request goes through only at " + FormatClock(m.sinceScenarioStart(lastWritten))
		if waiting > 0 {
			delay = InflectForCount(waiting, "the controller's request has not gone through yet for {n} {pod|pods}")
		}
		lines = []Line{
			{ToneFailure, fmt.Sprintf("%s to be deleted: %s", FormatCountWithNoun(n, "pod"), joinTruncatedList(marked, 6))},
			{ToneDetail, delay},
		}
	}
	byNode := s.events[0].Reason == "NodeControllerEviction" // up to v1.12, eviction does not use taints and tolerations
	if i := slices.IndexFunc(s.events, func(e *sim.Event) bool { return e.Setting != "" }); i >= 0 {
		lines = append(lines, m.describeEvictionWait(s.events[i], waits)...)
	}
	var fates namesByKey[string]
	for _, p := range m.podsOn(s.subjects(), s.events[0].T) {
		name, owner := m.ObjectLabel(p.Name), objectKind(p.Owner)
		// Compare with the evictions on the pod's own node, because those on the entry's other nodes can be minutes later.
		evictionTime := cmp.Or(lastEvictionByNode[p.Node], s.lastEventTime())
		batchEnd := evictionTime.Add(evictionBatchWindow)
		toleration := m.tolerationOfTaint(p, cmp.Or(taints[p.Node], corev1.TaintNodeUnreachable), evictionTime)
		forever := toleration == tolerateForever
		// An eviction event names only one of the node's taints, and the pod may tolerate another one for a limited time.
		if forever && m.isEvictedByTaint(p) && m.hasEvictionTimer(p, s.lastEventTime(), s.lastEventTime()) {
			forever = false
		}
		switch evicted := isMarked[podIdentity{p.Name, p}]; {
		case evicted && p.hasNoController():
			fates.add("{is not replaced: it has|are not replaced: they have} no controller", name)
		case evicted && owner == "statefulset" && p.RemovedAt.Sub(evictionTime) > podReplacementGracePeriod:
			fates.add("{is|are} not replaced yet: a StatefulSet waits until the old pod is gone", name)
		case evicted, min(p.MarkedForDeletionAt, p.RemovedAt) <= batchEnd:
		case owner == "daemonset" && byNode:
			fates.add("{stays|stay}: up to v1.12, DaemonSet pods are exempt", name)
		case owner == "daemonset" && forever:
			fates.add("{stays|stay}: DaemonSet pods tolerate the taint forever", name)
		case owner == "node":
			fates.add("its {static pod stays|{n} static pods stay}: they tolerate every NoExecute taint", "")
		case forever:
			fates.add("{stays: it tolerates|stay: they tolerate} the taint forever (no tolerationSeconds)", name)
		case toleration > slices.Max(waits):
			fates.add("{stays|stay} for now: longer tolerationSeconds", name)
		default:
			fates.add("{stays|stay} for now", name)
		}
	}
	for _, g := range fates {
		lines = append(lines, Line{ToneDetail, strings.TrimSpace(joinTruncatedList(g.names, 4) + " " + InflectForCount(g.count, g.key))})
	}
	return lines
}

// isEvictedByTaint reports whether a taint causes the pod's eviction at any time in the run.
func (r *runIndex) isEvictedByTaint(p *PodLifecycle) bool {
	return slices.ContainsFunc(r.eventsOfPod("TaintManagerEviction", p), func(e *sim.Event) bool { return e.How != howEvictionCanceled })
}

// describeEvictionWait says how long the controller manager waited before it evicted some pods; waits has an element for each pod. The
// node may have been lost for longer, because each new controller manager starts the timer anew.
func (r *runIndex) describeEvictionWait(e *sim.Event, waits []time.Duration) []Line {
	pods := len(waits)
	wait := formatDurationRange(waits) + " (" + e.Setting + ")"
	if e.Reason == "NodeControllerEviction" {
		return []Line{{ToneDetail, "the controller manager had seen no heartbeat for " + wait}}
	}
	if takeover := r.leaderChangeDelayNote(e); takeover != "" {
		return []Line{{ToneDetail, takeover}, {ToneDetail, InflectForCount(pods, "{it|they} then tolerated the taint for ") + wait}}
	}
	return []Line{{ToneDetail, InflectForCount(pods, "{it|they} tolerated the taint for ") + wait}}
}

// evictionBatchWindow is the longest time between the first and the last eviction on a node whose pods all have the same
// tolerationSeconds. An estimate; not measured.
const evictionBatchWindow = 2 * time.Second

// isRepeatedPressureReport reports whether e repeats a kubelet's last report of disk or memory pressure, or of its end. A kubelet that
// cannot write its node's status records the change again at each attempt.
func (r *runIndex) isRepeatedPressureReport(e *sim.Event) bool {
	var reasons []string
	switch e.Reason {
	case "NodeHasDiskPressure", "NodeHasNoDiskPressure":
		reasons = []string{"NodeHasDiskPressure", "NodeHasNoDiskPressure"}
	case "NodeHasInsufficientMemory", "NodeHasSufficientMemory":
		reasons = []string{"NodeHasInsufficientMemory", "NodeHasSufficientMemory"}
	default:
		return false
	}
	for _, earlier := range slices.Backward(r.eventsByObject[e.Object]) {
		if earlier.Seq < e.Seq && slices.Contains(reasons, earlier.Reason) {
			return earlier.Reason == e.Reason
		}
	}
	return false
}

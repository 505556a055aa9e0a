package story

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// This file explains why a pod is still on a lost node. The node first waits for its NoExecute taint, which rate limits can delay. The pod
// then waits for its toleration to expire, which no zone's limit affects.

// howEvictionDisabled is the value of a TaintAdded event's How field when the taint-eviction-controller is disabled.
const howEvictionDisabled = "EvictionDisabled"

// evictionBlocker says what suspends the eviction of a pod on a lost node, or makes it much slower than usual. It returns "" if nothing
// does.
func (r *runIndex) evictionBlocker(p *PodLifecycle, now sim.Time) string {
	manager := r.At(LeaderChange, "kube-controller-manager", now)
	if manager.Leaderless() || r.At(NodeChange, p.Node, now).State == NodeDeleted {
		return ""
	}
	if taint := r.lostNodeTaintAt(p.Node, now); taint != nil {
		// Eviction is known to be disabled only if the controller manager that added the taint still leads. A new leader may have different
		// flags.
		if taint.How == howEvictionDisabled && manager.Time <= taint.T {
			return "is not evicted: the taint-eviction-controller is disabled"
		}
		return ""
	}
	if last := lastEventUntil(r.zoneEvents, now); last != nil && last.Reason == "FullDisruption" {
		return "is not evicted: all nodes are NotReady, which stops all evictions"
	}
	switch limit := r.evictionLimitAt(p.Node, now); {
	case limit == nil:
		return ""
	case limit.Kind == controlplane.LimitRateNotRestored:
		return "is not evicted: Kubernetes does not resume suspended evictions at a rate of exactly 1"
	case limit.Kind == controlplane.LimitSmallUnhealthyZone:
		return "is not evicted: too many nodes in " + limit.Subject + " are NotReady (unhealthy-zone-threshold)"
	case limit.Kind == controlplane.LimitSecondaryNodeEviction && limit.haltsEvictions():
		return "is not evicted: too many nodes in " + limit.Subject + " are NotReady, and secondary-node-eviction-rate is 0"
	case limit.Kind == controlplane.LimitSecondaryNodeEviction:
		return "is not evicted yet: too many nodes in " + limit.Subject + " are NotReady, which slows evictions down (secondary-node-eviction-rate)"
	case limit.Kind == controlplane.LimitNodeEviction && limit.haltsEvictions():
		return "is not evicted: node-eviction-rate is " + limit.Flags["node-eviction-rate"].String() +
			", and its zone has used up its one eviction (possibly while a node joined)"
	}
	return ""
}

// lostNodeTaintAt returns the event that gave a node the not-ready or unreachable NoExecute taint which it has at time t, or nil.
func (r *runIndex) lostNodeTaintAt(node string, t sim.Time) *sim.Event {
	if !r.isTaintedAt(node, t) { // Check the recorded state first, because a user can remove the taint without a controller event.
		return nil
	}
	var added *sim.Event
	for _, e := range r.eventsByObject["node/"+node] {
		switch {
		case e.T > t || !strings.HasSuffix(e.Name, ":NoExecute"):
		case e.Reason == "TaintAdded":
			added = e
		case e.Reason == "TaintRemoved" && added != nil && e.Name == added.Name:
			added = nil
		}
	}
	return added
}

// isTaintedAt reports whether a node was in the state NodeTainted at a time.
func (r *runIndex) isTaintedAt(node string, t sim.Time) bool {
	for _, c := range slices.Backward(r.run.TaintChanges) {
		if c.Name == node && c.Time <= t {
			return c.State == NodeTainted
		}
	}
	return false
}

// isInUnhealthyZone reports whether the node's zone has reached unhealthy-zone-threshold at time t, but still has a Ready node.
func (r *runIndex) isInUnhealthyZone(node string, t sim.Time) bool {
	zone := r.run.nodeZones.at(node, t)
	last := lastEventUntil(filter(r.zoneEvents, func(e *sim.Event) bool { return e.Name == zone }), t)
	return last != nil && last.How == "PartialDisruption"
}

// describeNodeOfPod says what is wrong with a pod's node, and returns the event that explains it. what is "" if the node is Ready and its
// machine is running.
func (r *runIndex) describeNodeOfPod(p *PodLifecycle, now sim.Time) (what string, cause *sim.Event) {
	state := r.At(NodeChange, p.Node, now).State
	switch {
	case p.ScheduledAt > now:
		return "", nil
	case state == NodeDeleted:
		cause, _ = lastEventAbout(r.run, []string{"node/" + p.Node}, r.sinceScenarioStart(now))
		return "is on " + p.Node + ", whose Node has been deleted", cause
	case state == NodeReady && !r.isPoweredOn(p.Node, now):
		return "is on " + p.Node + ", which is off", r.powerLossEvent(p.Node, now)
	case state == NodeReady && r.At(FaultChange, p.Node, now).Faults.Has(hardware.FaultMachinePaused):
		_, cause = r.describeBlockedKubelet(p.Node, now)
		return "is on " + p.Node + ", which is paused", cause
	case state != NodeNotReady && state != NodeUnknown:
		return "", nil
	}
	what = "is on " + p.Node + ", which is NotReady"
	limit := r.evictionLimitAt(p.Node, now)
	switch blocker := r.evictionBlocker(p, now); {
	case !p.willBeEvictedIfNodeStays(state, now):
	case blocker != "":
		what = blocker
	case r.At(LeaderChange, "kube-controller-manager", now).Leaderless():
		what += "; no controller manager is active to evict it"
	case limit != nil && limit.Kind == controlplane.LimitNodeEviction && !r.isTaintedAt(p.Node, now):
		what += "; the lost nodes in " + limit.Subject + " are waiting in line for eviction (node-eviction-rate)"
	case r.isInUnhealthyZone(p.Node, now) && !r.isTaintedAt(p.Node, now):
		what += "; too many nodes in " + r.run.nodeZones.at(p.Node, now) +
			" are NotReady, which slows or stops evictions (unhealthy-zone-threshold)"
	}
	return what, lastEventUntil(r.eventsFor("NodeNotReady", "node/"+p.Node), now)
}

// describeExtraDelay says whether a leader change or a rate limit delayed a NodeNotReady or TaintAdded event, in addition to the wait for
// e.Setting. It returns "" if neither did.
func (r *runIndex) describeExtraDelay(e *sim.Event) string {
	// Rate limit delays shorter than this are not reported. A heuristic: two passes of the node lifecycle controller.
	const noticeable = 10 * time.Second
	since := r.run.EventByID(e.Since)
	if since == nil {
		return ""
	}
	var notes []string
	dueAt := since.T
	if e.Reason == "NodeNotReady" {
		dueAt = r.timeoutStartTime(e, since).Add(e.Wait)
		if takeover := r.leaderChangeDelayNote(e); takeover != "" {
			notes = append(notes, takeover)
		}
	}
	zone := r.run.nodeZones.at(nodeNameOfEvent(r, e), e.T)
	for _, log := range r.run.DelayLogs {
		applies := log.Subject == "node-lifecycle-controller" || log.Subject == zone && e.Reason == "TaintAdded"
		waited := timeDelayed(log, dueAt, e.T)
		switch {
		case !applies || waited < noticeable:
		case log.Kind == controlplane.LimitAllNodesNotReady, log.Kind == controlplane.LimitRateNotRestored:
			notes = append(notes, "evictions were suspended for "+FormatDuration(waited))
		case log.Flags[0].Name != e.Setting:
			notes = append(notes, fmt.Sprintf("%s held it up for %s", log.Flags[0].Name, FormatDuration(waited)))
		}
	}
	return strings.Join(notes, "; ")
}

// evictionTimer is the period in which the controller manager had scheduled a pod's eviction because of a NoExecute taint.
type evictionTimer struct {
	started sim.Time
	stopped sim.Time // when it was cancelled, or when another controller manager took over; neverHappenedTime if neither happened
}

// hasEvictionTimer reports whether the timer of a NoExecute taint has been started for a pod between time zero and startedBy, and has not
// been stopped by until, which must not be earlier.
func (r *runIndex) hasEvictionTimer(p *PodLifecycle, startedBy, until sim.Time) bool {
	if r.evictionTimers == nil { // This is done only if needed, because it reads the whole trace.
		r.evictionTimers = r.findEvictionTimers()
	}
	return slices.ContainsFunc(r.evictionTimers[p], func(t evictionTimer) bool { return t.started <= startedBy && t.stopped > until })
}

// findEvictionTimers returns the eviction timers of all pods, in the order in which they were started.
func (r *runIndex) findEvictionTimers() map[*PodLifecycle][]evictionTimer {
	timers := map[*PodLifecycle][]evictionTimer{}
	stop := func(p *PodLifecycle, at sim.Time) {
		for timer := range elementPointers(timers[p]) {
			timer.stopped = min(timer.stopped, at)
		}
	}
	for e := range r.allEventsSinceStart() {
		switch {
		case e.Reason == "EvictionScheduled":
			p := r.podAt(e.Object, e.T)
			timers[p] = append(timers[p], evictionTimer{started: e.T, stopped: neverHappenedTime})
		case e.Reason == "TaintManagerEviction" && e.How == howEvictionCanceled:
			stop(r.podAt(e.Object, e.T), e.T)
		case e.Reason == "LeaderElection" && e.Component == "kube-controller-manager" && !controlplane.IsEndOfLeadership(&e):
			for p := range timers { // any order: all timers are stopped, because they exist only in the old leader's memory
				stop(p, e.T)
			}
		}
	}
	return timers
}

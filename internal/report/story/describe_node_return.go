package story

import (
	"slices"
	"strings"
	"time"

	"ksim/sim"
)

// describeNodeReady reports that a node is Ready again, and that its former pods do not move back.
func describeNodeReady(m *runIndex, s *TimelineEntry) []Line {
	if s.findEvent("NodeReady") == nil {
		return describeEventMessages(m, s)
	}
	lines := []Line{{ToneRecovery, "Ready"}}
	if tainted := m.nodesThatStayTainted(s); len(tainted) > 0 {
		lines = append(lines, Line{ToneFailure, InflectForCount(len(tainted),
			"%s still {has|have} a NoExecute taint that Kubernetes does not remove by itself", NamesOrCount(tainted))})
	} else if s.findEvent("TaintRemoved") != nil {
		lines[0].Text = "Ready; taints removed"
	}
	nodes := len(s.subjects())
	pods := m.podsAfterOutages(s)
	if len(pods.orphans) > 0 {
		lines = append(lines, Line{TonePlain, InflectForCount(nodes, "{its kubelet stops|their kubelets stop} %s, already deleted from the API",
			joinTruncatedList(pods.orphans, 4))})
	}
	switch {
	case pods.anyReplacedElsewhere && !pods.anyArrived:
		lines = append(lines, Line{ToneDetail, "nothing moves back: the new pods stay where they are"})
	case pods.anyEvicted || pods.kept == 0:
	case nodes > 1:
		lines = append(lines, Line{ToneDetail, "none of their pods was evicted"})
	default:
		lines = append(lines, Line{ToneDetail, InflectForCount(pods.kept+pods.others, "{its pod was not|none of its {n} pods was} evicted")})
	}
	return lines
}

// podsAfterOutage says what has become of the pods of nodes that are Ready again.
type podsAfterOutage struct {
	anyEvicted           bool
	anyReplacedElsewhere bool     // an evicted pod has a replacement on another node
	anyArrived           bool     // a pod is assigned to a node soon after its return
	kept                 int      // running pods of applications that have stayed
	others               int      // other pods that have stayed, such as those of DaemonSets and Jobs
	orphans              []string // pods that were still running, although they had been deleted from the API
}

// podsAfterOutages examines the pods of the nodes that return in an entry. A summary can hold several returns of one node.
func (r *runIndex) podsAfterOutages(s *TimelineEntry) (pods podsAfterOutage) {
	returns := s.events[:1]
	if s.isSummary {
		returns = s.events
	}
	for _, e := range returns {
		node, at := nodeNameOfEvent(r, e), e.T
		pods.orphans = append(pods.orphans, r.orphanedPods(node, at)...)
		since := r.outOfServiceSince(node, at)
		untaintedAt := at // Eviction timers keep running until the controller has noticed the return.
		if removal := r.taintRemovalAfter(e); removal != nil {
			untaintedAt = removal.T
		}
		for _, i := range r.podsByNode[node] {
			p := r.run.Pods[i]
			isEvictedByKubelet := slices.ContainsFunc(r.eventsOfPod("Evicted", p), func(e *sim.Event) bool { return e.T <= at })
			isEvictedLate := p.MarkedForDeletionAt > at && p.RemovedAt > at && r.isEvictionUnderWay(p, untaintedAt)
			if isEvictedByKubelet || isEvictedLate {
				pods.anyEvicted = true
			}
			stays := p.ScheduledAt <= at && p.MarkedForDeletionAt > at && p.RemovedAt > at && (p.finishedAt == 0 || p.finishedAt > at)
			switch next := r.replacementByPod[p]; {
			case objectKind(p.Owner) == "daemonset" && p.MarkedForDeletionAt <= at && p.MarkedForDeletionAt >= since:
				pods.anyEvicted = true
			case objectKind(p.Owner) == "daemonset", objectKind(p.Owner) == "node":
				if stays {
					pods.others++
				}
			case p.ScheduledAt > at:
				if p.ScheduledAt.Sub(at) < time.Minute { // Pods that arrive later are unrelated to the node's return.
					pods.anyArrived = true
				}
			case p.MarkedForDeletionAt <= at && p.RemovedAt > since:
				pods.anyEvicted = true
				if next != nil && next.Node != node && next.ScheduledAt <= at {
					pods.anyReplacedElsewhere = true
				}
			case stays && p.leftPendingAt != 0 && p.leftPendingAt <= at && objectKind(p.Owner) != "job":
				pods.kept++
			case stays:
				pods.others++
			}
		}
	}
	return pods
}

// taintRemovalAfter returns the event that removed a node's not-ready or unreachable NoExecute taint because of the NodeReady event ready.
// It returns nil if no such taint was removed before the node was lost again.
func (r *runIndex) taintRemovalAfter(ready *sim.Event) *sim.Event {
	for _, e := range r.eventsByObject[ready.Object] {
		switch {
		case e.T < ready.T || e.Object != ready.Object:
		case e.Reason == "NodeNotReady":
			return nil
		case e.Reason == "TaintRemoved" && strings.HasSuffix(e.Name, ":NoExecute"):
			return e
		}
	}
	return nil
}

// nodesThatStayTainted returns the nodes of an entry that have another NoExecute taint, such as out-of-service, after the controller has
// removed not-ready or unreachable.
func (r *runIndex) nodesThatStayTainted(s *TimelineEntry) (nodes []string) {
	for _, e := range s.events {
		if e.Reason != "NodeReady" {
			continue
		}
		removal := r.taintRemovalAfter(e) // It is not among the entry's events if it came late, or if it is part of another summary.
		if removal == nil {
			continue
		}
		node := nodeNameOfEvent(r, e)
		after := removal.T.Add(time.Second) // The Node is recorded when the write arrives, which can be after the event.
		if r.isTaintedAt(node, after) && r.lostNodeTaintAt(node, after) == nil && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// outOfServiceSince returns the start of the node's outage that ended at the time back. That is when the node stopped being Ready or, if it
// was already cordoned then, as for a drain, when it was cordoned.
func (r *runIndex) outOfServiceSince(node string, back sim.Time) sim.Time {
	since := back
	for _, c := range slices.Backward(r.changesByProperty[changeSeriesKey{NodeChange, node}]) {
		if c.Time >= back {
			continue
		}
		if c.State == NodeReady {
			break
		}
		since = c.Time
	}
	if cordon := r.At(CordonChange, node, since); cordon.State == NodeCordoned {
		return cordon.Time
	}
	return since
}

// orphanedPods returns the pods that kept running on a node until it came back, although they had been deleted from the
// API.
func (r *runIndex) orphanedPods(node string, back sim.Time) []string {
	lost := r.At(NodeChange, node, back-1).Time
	var names []string
	for _, i := range r.podsByNode[node] {
		p := r.run.Pods[i]
		if objectKind(p.Owner) == "node" { // Static pods cannot be orphaned: they run from their manifests even if the mirror pod is deleted.
			continue
		}
		if !p.Running || p.RemovedAt <= lost || p.RemovedAt >= back || r.wasOff(node, p.ScheduledAt, back) {
			continue
		}
		// p.Running is what the kubelet last reported, and a Job's container may have finished since.
		if objectKind(p.Owner) != "job" || r.isKilledAround(p, back) {
			names = append(names, r.ObjectLabel(p.Name))
		}
	}
	return names
}

// isKilledAround reports whether a kubelet kills a container of the pod at about the time t. It returns true if the run has no full trace.
func (r *runIndex) isKilledAround(p *PodLifecycle, t sim.Time) bool {
	const near = 15 * time.Second // A heuristic: a kubelet that returns cleans up within a few of its housekeeping passes.
	isKill := func(e sim.Event) bool { return e.Object == p.Name && e.Reason == "Killing" }
	return r.run.FullTrace == nil || r.hasEventNear(t, near, isKill)
}

package steps

import (
	"fmt"
	"slices"
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/sim"
)

// nodeGroupingSeconds is how far apart, in seconds, changes to nodes may be and still share a step: one heartbeat interval (10 s) plus one
// node monitor period (5 s).
const nodeGroupingSeconds = 15.0

// explainNodes adds steps for nodes that fall silent, become NotReady, are tainted and return.
func (n *narrator) explainNodes() {
	lost := filter(n.events("NodeNotReady"), func(e *sim.Event) bool { return kindOf(e.Object) == "node" })
	for _, events := range n.groupEvents(lost, nodeGroupingSeconds) {
		n.addNodeNotReadyStep(events)
	}
	n.markExplained(n.events("PodsMarkedNotReady")...)
	for _, events := range n.groupEvents(n.events("TaintAdded"), nodeGroupingSeconds) {
		n.addEvictionWaitStep(events)
	}
	for _, events := range n.groupReadyEvents() {
		n.addReady(events)
	}
	for _, events := range n.groupEvents(n.events("NodeUnnoticed"), nodeGroupingSeconds) {
		nodes := objectNames(events)
		n.add(&stepDraft{id: "unnoticed/" + nodes[0], lens: film.LensHeartbeats, importance: n.importanceOfNodes(nodes, importanceNotable),
			at: n.timeOf(last(events)), leadInSeconds: 60, focus: nodes,
			sentence: inflect(len(nodes), "%s {is|are} still stored as Ready, although {it has|they have} no power", nodeList(nodes)),
			reason:   "no controller manager is active to notice the missing heartbeats"}, events...)
	}
	n.explainDeadConnections()
}

// importanceOfNodes returns the given importance if one of the nodes is a worker, and a lower one otherwise.
func (n *narrator) importanceOfNodes(nodes []string, ofWorkers importance) importance {
	for _, node := range nodes {
		if m := n.machines[node]; m != nil && slices.Contains(m.Roles, film.RoleWorker) {
			return ofWorkers
		}
	}
	return importanceMinor
}

func (n *narrator) addNodeNotReadyStep(events []*sim.Event) {
	nodes := objectNames(events)
	e := last(events)
	d := &stepDraft{id: "not-ready/" + nodes[0], lens: film.LensHeartbeats, importance: n.importanceOfNodes(nodes, importanceMajor),
		at: n.timeOf(e), focus: nodes}
	d.hops = []messageHop{n.requestFor(n.findWriteNear(e.Object, d.at, func(w *sim.Event) bool { return w.Component == e.Component }))}
	n.add(d, events...)
	if e.Setting == "" {
		d.sentence = inflect(len(nodes), "%s {reports that it is|report that they are} NotReady", nodeList(nodes))
		if e.Component == film.Kubelet {
			d.reason = "its kubelet says: " + e.Message
		}
		return
	}

	grace := e.Wait.Seconds()
	d.leadInSeconds = grace
	d.focus = append(d.focus, endpoints(film.ControllerManager, e.Machine)...)
	d.sentence = "the controller manager marks " + nodeList(nodes) + " NotReady"
	d.reason = fmt.Sprintf("it has seen no heartbeat for %s (%s)", formatDuration(grace), e.Setting)
	if e.How == "OlderHeartbeats" {
		d.reason = "the node's clock was set back, so its heartbeats look older than the last one"
		return
	}
	lastHeartbeat := n.event(events[0].Since)
	if lastHeartbeat == nil {
		return
	}
	silentSince := n.timeOf(lastHeartbeat)
	if since := n.activeSince(e.Machine, film.ControllerManager, d.at); since > max(silentSince, 0) {
		d.reason = fmt.Sprintf("it became active at %s, and then waited a full %s (%s)", formatClock(since), formatDuration(grace), e.Setting)
		silentSince = since
	}
	d.leadInSeconds = d.at - silentSince
	n.addMissedHeartbeatsStep(nodes, d.importance, max(silentSince, n.lastChangeTime(d.at)), n.timeOf(events[0]))
}

// lastChangeTime returns the start time of the last action before t that changes the cluster, or 0.
func (n *narrator) lastChangeTime(t float64) float64 {
	latest := 0.0
	for _, at := range n.changeTimes {
		if at < t {
			latest = at
		}
	}
	return latest
}

// activeSince returns the start of the period, containing t, in which a component is active. It returns 0 if there is none.
func (n *narrator) activeSince(machine, component string, t float64) float64 {
	if c := n.component(machine, component); c != nil {
		for _, i := range intervalsWhere(c.States, n.recording.Length, func(s film.ComponentState) bool { return s.Active }) {
			if i.from <= t && t <= i.to {
				return i.from
			}
		}
	}
	return 0
}

// addMissedHeartbeatsStep adds the step in which nodes send no heartbeats but are still Ready, because their grace period has not run out.
func (n *narrator) addMissedHeartbeatsStep(nodes []string, level importance, from, to float64) {
	const shortest = 10.0 // seconds; a shorter gap in heartbeats gets no step
	isUnlisted := func(node string) bool { return n.machines[node] != nil && n.nodeAt(node, (from+to)/2).Ready == "" }
	// Add no step for a short or unimportant gap in heartbeats, or if a Node is missing from the API, as after etcd has lost its data.
	if to-from < shortest || level == importanceMinor || slices.ContainsFunc(nodes, isUnlisted) {
		return
	}
	d := &stepDraft{id: "silent/" + nodes[0], lens: film.LensHeartbeats, explainsMechanism: true, importance: importanceNotable, focus: nodes,
		sentence: inflect(len(nodes), "no heartbeat arrives from %s, but {it still counts|they still count} as Ready", nodeList(nodes)),
		reason:   "the controller manager cannot tell a dead node from a slow one, so it waits"}
	n.addWaitStep(d, from, to)
}

// addEvictionWaitStep adds the step in which the pods of tainted nodes wait for their eviction. It adds none if no pod has to.
func (n *narrator) addEvictionWaitStep(events []*sim.Event) {
	n.markExplained(events...)
	nodes := objectNames(events)
	from := n.timeOf(last(events))
	if !strings.HasSuffix(events[0].Name, ":NoExecute") || events[0].How == "EvictionDisabled" {
		return
	}
	toleration := func(p *story.PodLifecycle) float64 {
		if strings.Contains(events[0].Name, "not-ready") {
			return p.NotReadyToleration(last(events).T).Seconds()
		}
		return p.UnreachableToleration(last(events).T).Seconds()
	}
	waiting := applicationPods(filter(n.podsOn(nodes, from), func(p *story.PodLifecycle) bool {
		return toleration(p) > 0 && toleration(p) < story.NeverTime.Seconds()
	}))
	if len(waiting) == 0 {
		return
	}
	var waits []float64
	for _, p := range waiting {
		waits = append(waits, toleration(p))
	}
	to := n.timeOf(events[0]) + slices.Min(waits)
	if ready := n.nextReadyTime(nodes[0], from); ready < to {
		to = ready
	}
	if to-from < 2 {
		return
	}
	tolerating := func(seconds float64) []*story.PodLifecycle {
		return filter(waiting, func(p *story.PodLifecycle) bool { return toleration(p) == seconds })
	}
	waits = slices.Compact(slices.Sorted(slices.Values(waits)))
	first := tolerating(waits[0])
	clauses := []string{inflect(len(first), "%s {tolerates|tolerate} that for %s", n.podList(first, ""), formatDuration(waits[0]))}
	for _, wait := range waits[1:] {
		clauses = append(clauses, n.podList(tolerating(wait), "")+" for "+formatDuration(wait))
	}
	d := &stepDraft{id: "tolerated/" + nodes[0], lens: film.LensHeartbeats, focus: append(podNamesToHighlight(waiting), nodes...),
		sentence: inflect(len(nodes), "%s {is|are} tainted, and ", nodeList(nodes)) + strings.Join(clauses, ", "),
		reason:   inflect(len(nodes), "tolerationSeconds gives the {node|nodes} this long to come back")}
	d.importance = importanceOfPods(waiting, importanceMajor)
	n.addWaitStep(d, from, to)
}

// nextReadyTime returns when a node next becomes Ready or loses its taints, or else the end of the run.
func (n *narrator) nextReadyTime(node string, t float64) float64 {
	if m := n.machines[node]; m != nil {
		for _, sample := range m.Node {
			if sample.T > t && (sample.Value.Ready == "True" || len(sample.Value.Taints) == 0) {
				return sample.T
			}
		}
	}
	return n.recording.Length
}

// groupReadyEvents groups the NodeReady events that share a step. Groups are split at each FullDisruptionEnded event, so that the nodes
// whose return ends the disruption are shown before that event's own step.
func (n *narrator) groupReadyEvents() [][]*sim.Event {
	disruptionEnds := n.events("FullDisruptionEnded")
	return groupIntoSteps(n, n.events("NodeReady"), nodeGroupingSeconds, func(e *sim.Event) (float64, string) {
		earlierEnds := filter(disruptionEnds, func(end *sim.Event) bool { return end.Seq < e.Seq })
		return n.timeOf(e), fmt.Sprint(e.How, "/", len(earlierEnds))
	})
}

func (n *narrator) addReady(events []*sim.Event) {
	const untainted = 10.0 // seconds within which the controller manager removes a recovered node's taints
	nodes := objectNames(events)
	d := &stepDraft{id: "ready/" + nodes[0], lens: film.LensHeartbeats, importance: n.importanceOfNodes(nodes, importanceMajor),
		at: n.timeOf(last(events)), focus: nodes,
		sentence: inflect(len(nodes), "%s {is|are} Ready", nodeList(nodes))}
	d.leadInSeconds = min(d.at-n.lastChangeTime(d.at), 60)
	d.hops = []messageHop{n.requestFor(n.findWriteNear(last(events).Object, d.at, func(w *sim.Event) bool { return w.Component == film.Kubelet }))}
	n.add(d, events...)
	n.markExplained(filter(n.eventsBetween(n.timeOf(events[0])-untainted, d.at+untainted, "TaintRemoved", "RegisteredNode"),
		func(e *sim.Event) bool { return slices.Contains(nodes, nameOf(e.Object)) })...)

	if n.machines[nodes[0]] == nil {
		return
	}
	if n.nodeAt(nodes[0], n.lastAbsence(nodes[0], d.at).from).Ready == "" {
		d.sentence = inflect(len(nodes), "%s {joins|join} the cluster, and {is|are} Ready", nodeList(nodes))
		d.reason = "a kubelet creates the Node object for its own machine"
		return
	}
	d.sentence += " again"
	var pods []*story.PodLifecycle
	isInTime := true
	for _, node := range nodes {
		away := n.lastAbsence(node, d.at)
		leftAt := n.run.Start.Add(toDuration(away.from))
		for _, p := range n.podsOn([]string{node}, away.from) {
			if !p.IsSystemPod() && kindOf(p.Owner) != "daemonset" {
				pods = append(pods, p)
				isInTime = isInTime && away.length() < p.UnreachableToleration(leftAt).Seconds()
			}
		}
	}
	switch {
	case len(pods) == 0:
	case slices.ContainsFunc(pods, func(p *story.PodLifecycle) bool { return n.seconds(p.MarkedForDeletionAt) < d.at }):
		d.reason = "pods that were evicted in the meantime do not come back"
	case slices.ContainsFunc(pods, func(p *story.PodLifecycle) bool { return p.TerminatedAt > 0 && n.seconds(p.TerminatedAt) < d.at }):
		d.reason = "pods that have ended in the meantime do not come back"
	case isInTime:
		d.reason = inflect(len(nodes), "{it is|they are} back in time, so no pod was evicted")
	default:
		d.reason = "no pod was evicted in the meantime"
	}
}

// lastAbsence returns the last interval that began before time t in which a node was not Ready.
func (n *narrator) lastAbsence(node string, t float64) (away interval) {
	m := n.machines[node]
	if m == nil {
		return away
	}
	for _, i := range intervalsWhere(m.Node, n.recording.Length, func(node film.Node) bool { return node.Ready != "True" }) {
		if i.from < t {
			away = i
		}
	}
	return away
}

// explainDeadConnections adds a step when kubelets stay connected to an API server whose machine is gone.
func (n *narrator) explainDeadConnections() {
	const shortest = 20.0 // seconds (two heartbeat intervals) that a dead connection must stay open to get a step
	hanging := filter(n.recording.Connections, func(c film.Connection) bool {
		return c.BrokenAt > 0 && c.ClosedAt-c.BrokenAt > shortest && c.Path[0].Name() == film.Kubelet && last(c.Path).Name() == film.APIServer &&
			n.isMachineOn(c.Path[0].Machine(), c.ClosedAt) && !n.isMachineOn(last(c.Path).Machine(), c.BrokenAt+maxEffectDelaySeconds) &&
			n.apiOutageReason(c.BrokenAt+shortest) == ""
	})
	if len(hanging) == 0 {
		return
	}
	c := hanging[0]
	node := c.Path[0].Machine()
	n.addWaitStep(&stepDraft{id: "dead-connection/" + node, lens: film.LensHeartbeats, explainsMechanism: true, importance: importanceNotable,
		focus:    []string{string(c.Path[0]), last(c.Path).Machine()},
		sentence: fmt.Sprintf("the kubelet on %s still talks to the dead API server on %s", node, last(c.Path).Machine()),
		reason:   "a machine without power resets no connection, so the kubelet gives up only after " + formatDuration(c.ClosedAt-c.BrokenAt)},
		c.BrokenAt, c.ClosedAt)
}

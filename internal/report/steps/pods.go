package steps

import (
	"cmp"
	"fmt"
	"slices"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario/condition"
	"ksim/sim"
)

// Thresholds for describing changes to pods, in seconds. They are heuristics.
const (
	podGroupingSeconds        = 4.0  // how far apart changes to pods may be and still share a step
	pendingThresholdSeconds   = 5.0  // a pod that waits longer for a node is called Pending
	lateStartThresholdSeconds = 60.0 // a pod that takes longer to become ready gets a separate step when it finally does
)

// applicationPods leaves out the cluster's own pods, unless there are no others.
func applicationPods(pods []*story.PodLifecycle) []*story.PodLifecycle {
	if own := filter(pods, func(p *story.PodLifecycle) bool { return !p.IsSystemPod() }); len(own) > 0 {
		return own
	}
	return pods
}

func podTraceName(p *film.Pod) string { return "pod/" + p.Namespace + "/" + p.Name }

// podNamesToHighlight returns the names of the first few pods, as Step.Focus lists them. The picture may draw the other pods as a group.
func podNamesToHighlight(pods []*story.PodLifecycle) []string {
	const most = 12
	return distinct(pods[:min(len(pods), most)], func(p *story.PodLifecycle) string { return p.Name })
}

func nodesOf(pods []*story.PodLifecycle) []string {
	return distinct(pods, func(p *story.PodLifecycle) string { return p.Node })
}

// podsOn returns the pods that are bound to some nodes at time t, and not marked for deletion.
func (n *narrator) podsOn(nodes []string, t float64) []*story.PodLifecycle {
	return filter(n.pods, func(p *story.PodLifecycle) bool {
		return slices.Contains(nodes, p.Node) && n.seconds(p.ScheduledAt) <= t && t < n.seconds(min(p.MarkedForDeletionAt, p.RemovedAt))
	})
}

// podOf returns the pod that an event is about, or nil. Of several pods with that name, it is the last one created by then.
func (n *narrator) podOf(e *sim.Event) *story.PodLifecycle {
	for _, p := range slices.Backward(n.podsByName[e.Object]) {
		if p.CreatedAt <= e.T {
			return p
		}
	}
	return nil
}

// podsOf returns the pods that events are about, each once.
func (n *narrator) podsOf(events []*sim.Event) []*story.PodLifecycle {
	var pods []*story.PodLifecycle
	for _, e := range events {
		if p := n.podOf(e); p != nil && !slices.Contains(pods, p) {
			pods = append(pods, p)
		}
	}
	return pods
}

// newPodStep returns a draft step about pods. Its ID is kind, a slash and the name of the first pod's workload.
func newPodStep(kind string, pods []*story.PodLifecycle, level importance, at float64) *stepDraft {
	return &stepDraft{id: kind + "/" + pods[0].TopLevelWorkload(), lens: film.LensWrite, importance: importanceOfPods(pods, level), at: at,
		focus: podNamesToHighlight(pods)}
}

// importanceOfPods returns the given importance for application pods, and minor if the first pod is one of the cluster's own.
func importanceOfPods(pods []*story.PodLifecycle, ofApplications importance) importance {
	if pods[0].IsSystemPod() {
		return importanceMinor
	}
	return ofApplications
}

// A podChange is one write to the API about a pod.
type podChange struct {
	pod   *story.PodLifecycle
	write *sim.Event
	at    float64
	how   string // how it happened, such as deletedByTaint or outcomePending; only changes with the same value share a step
	// detail is a fact that a step states for all of its pods, such as their toleration. Only changes with the same detail share a step.
	detail string
}

// groupChanges splits changes into groups that each get one step. The cluster's own pods are never grouped with other pods.
func (n *narrator) groupChanges(changes []podChange, window float64) [][]podChange {
	slices.SortStableFunc(changes, func(a, b podChange) int { return cmp.Compare(a.at, b.at) })
	return groupIntoSteps(n, changes, window, func(c podChange) (float64, string) { return c.at, fmt.Sprint(c.how, c.pod.IsSystemPod(), c.detail) })
}

func podsIn(changes []podChange) []*story.PodLifecycle {
	var pods []*story.PodLifecycle
	for _, c := range changes {
		pods = append(pods, c.pod)
	}
	return pods
}

// explainPods adds steps for pods that are deleted, created, scheduled and restarted.
func (n *narrator) explainPods() {
	n.explainDeletions()
	n.explainRefusedEvictions()
	n.explainCreations()
	n.explainLateStarts()
	n.explainRestarts()
	n.explainRemovals()
	n.markExplained(filter(n.events("TaintManagerEviction", "NodeControllerEviction", "ScalingReplicaSet", "Scheduled", "FailedScheduling",
		"SuccessfulCreate", "SuccessfulDelete", "DeletedWithNamespace"), func(e *sim.Event) bool { return kindOf(e.Object) != "cronjob" })...)
}

// The ways in which a pod comes to be deleted.
const (
	deletedByTaint      = "taint"
	deletedByEviction   = "eviction" // through the Eviction API, as by kubectl drain
	deletedByController = "controller"
	deletedOtherwise    = "other"
)

func (n *narrator) explainDeletions() {
	evictions := map[*story.PodLifecycle][]*sim.Event{}
	for _, e := range n.events("TaintManagerEviction", "NodeControllerEviction") {
		if p := n.podOf(e); p != nil && e.How != "Cancelled" {
			evictions[p] = append(evictions[p], e)
		}
	}
	var changes []podChange
	for _, p := range n.pods {
		c := podChange{pod: p, at: n.seconds(min(p.MarkedForDeletionAt, p.RemovedAt)), how: deletedOtherwise}
		c.write = n.findWriteNear(p.Name, c.at, func(e *sim.Event) bool { return e.Reason == "MarkedForDeletion" || e.Reason == "Deleted" })
		if c.write == nil || c.write.Component == film.Kubelet {
			continue
		}
		switch cause := n.event(c.write.Cause); {
		case slices.ContainsFunc(evictions[p], func(e *sim.Event) bool { return n.timeOf(e) < c.at+maxEffectDelaySeconds }):
			c.how = deletedByTaint
			c.detail = last(evictions[p]).Setting + formatDuration(last(evictions[p]).Wait.Seconds())
		case c.write.Name == "eviction":
			c.how = deletedByEviction
		case cause != nil && (cause.Reason == "DeletionByPodGC" || cause.Reason == "Preempted"):
			continue // pod garbage collection and preemption are explained in separate steps
		case c.write.Component == film.ControllerManager:
			c.how = deletedByController
		}
		changes = append(changes, c)
	}
	for _, all := range n.groupChanges(changes, podGroupingSeconds) {
		pods := podsIn(all)
		d := newPodStep("deleted", pods, importanceNotable, last(all).at)
		d.firstPodDeletionAt = all[0].at
		d.hops = []messageHop{n.requestFor(last(all).write)}
		switch all[0].how {
		case deletedByTaint:
			n.describeTaintEviction(d, pods, last(evictions[pods[0]]))
		case deletedByEviction:
			d.id = "evicted/" + pods[0].TopLevelWorkload()
			d.importance = importanceOfPods(pods, importanceMajor)
			d.sentence = inflect(len(pods), "%s {is|are} evicted from %s", n.podList(pods, ""), nodeList(nodesOf(pods)))
			d.reason = cmp.Or(n.describeUnreplacedPods(pods), "a pod is never moved: it is deleted, and its controller creates another")
		case deletedByController:
			d.sentence = "the controller manager deletes " + n.podList(pods, "")
			d.reason = n.whyControllerDeletes(all[0])
			if slices.ContainsFunc(all, func(c podChange) bool { return n.whyControllerDeletes(c) != d.reason }) {
				d.reason = ""
			}
		default:
			d.importance = importanceMinor // the step that shows the user's command already reports the deletion
			d.sentence = inflect(len(pods), "%s {is|are} deleted", n.podList(pods, ""))
		}
		n.add(d)
		n.addStuckStatefulPods(pods, d.at)
	}
}

// whyControllerDeletes returns the reason for which the controller manager deletes a pod, or "".
func (n *narrator) whyControllerDeletes(c podChange) string {
	for _, e := range n.eventsBetween(c.at-maxEffectDelaySeconds, c.at+maxEffectDelaySeconds, "DeletedWithNamespace") {
		if e.Object == c.pod.Name {
			return "the namespace " + nameOf(e.Related) + " is being deleted"
		}
	}
	for _, e := range slices.Backward(n.writes[c.pod.Owner]) {
		if e.Reason == "Deleted" && c.pod.CreatedAt <= e.T && n.timeOf(e) <= c.at {
			return "a pod whose owner is gone is deleted, too"
		}
	}
	for _, e := range n.eventsBetween(c.at-maxEffectDelaySeconds, c.at+maxEffectDelaySeconds, "ScalingReplicaSet") {
		if e.Related == c.pod.Owner && e.Count < e.Total {
			return "the Deployment has scaled a ReplicaSet down"
		}
	}
	return ""
}

// explainRefusedEvictions adds a step when a PodDisruptionBudget blocks a drain.
func (n *narrator) explainRefusedEvictions() {
	const nextTry = 10.0 // how many seconds to search for the API server's next refusal; kubectl drain retries every 5 s
	for _, events := range groupIntoSteps(n, n.events("EvictionRefused"), lateStartThresholdSeconds, n.timeAndWorkload) {
		e, pods := events[0], n.podsOf(events)
		if len(pods) == 0 {
			continue
		}
		// Delay the step slightly, so that it follows the eviction that used up the PodDisruptionBudget. That eviction may be stored just after
		// this refusal.
		d := newPodStep("eviction-refused", pods, importanceMajor, n.timeOf(e)+defaultHoldSimSeconds/4)
		d.sentence = fmt.Sprintf("the PodDisruptionBudget %s blocks the eviction of %s", n.states.ObjectLabel(e.Related),
			n.podList(pods, ""))
		d.reason = inflect(int(e.Total), "it requires {n} healthy {pod|pods}, and has none to spare")
		n.markExplained(events...)
		refusal := firstOf(n.sentBetween(d.at, d.at+nextTry, ofKind(film.APIResponse), aboutObject(e.Object),
			func(m *film.Message) bool { return m.Failed }))
		if len(refusal) > 0 && n.sentAt(refusal) < n.nextChangeTime(d.at) {
			n.addHops(d, refusal)
			d.focus = append(d.focus, n.endpointsOf(refusal)...)
			continue
		}
		n.add(d)
	}
}

// becomesReadySoon reports whether a pod that fails at time t is running and ready a few retries later.
func (n *narrator) becomesReadySoon(p *story.PodLifecycle, t float64) bool {
	const soon = 30.0 // how many seconds after t the pod must be ready; enough for a few retries
	return slices.ContainsFunc(n.recording.Pods, func(recorded film.Pod) bool {
		return podTraceName(&recorded) == p.Name && recorded.API.At(t+soon).Ready && recorded.Runs.At(t+soon).Containers > 0
	})
}

// describeUnreplacedPods returns a sentence about the evicted pods that will not be replaced because they have no controller,
// or "" if there are none.
func (n *narrator) describeUnreplacedPods(pods []*story.PodLifecycle) string {
	bare := filter(pods, func(p *story.PodLifecycle) bool { return p.Owner == "" })
	if len(bare) == 0 {
		return ""
	}
	return inflect(len(bare), "nothing will replace %s, because {it has|they have} no controller", n.podList(bare, ""))
}

func (n *narrator) describeTaintEviction(d *stepDraft, pods []*story.PodLifecycle, eviction *sim.Event) {
	nodes := nodesOf(pods)
	d.id = "evicted/" + pods[0].TopLevelWorkload()
	d.lens = film.LensHeartbeats
	d.leadInSeconds = eviction.Wait.Seconds()
	d.focus = append(d.focus, nodes...)
	d.importance = importanceOfPods(pods, importanceMajor)
	d.sentence = fmt.Sprintf("the controller manager evicts %s from %s", n.podList(pods, ""), nodeList(nodes))
	switch {
	case eviction.Reason == "NodeControllerEviction" && n.nodeAt(nodes[0], d.at).Ready == "Unknown":
		// Unlike a toleration, pod-eviction-timeout includes the time before the node became NotReady.
		d.sentence = fmt.Sprintf("after %s without a heartbeat, %s", formatDuration(eviction.Wait.Seconds()), d.sentence)
	case eviction.Setting != "":
		d.sentence = fmt.Sprintf("after %s, %s", formatDuration(eviction.Wait.Seconds()), d.sentence)
	}
	if n.seconds(pods[0].RemovedAt) > d.at+pendingThresholdSeconds && n.nodeAt(nodes[0], d.at).Ready == "Unknown" {
		d.reason = inflect(len(pods), "{it stays|they stay} Terminating, because only the kubelet can confirm that {it has|they have} ended")
	}
	d.reason = cmp.Or(n.describeUnreplacedPods(pods), d.reason)
}

// addStuckStatefulPods adds a step if a StatefulSet's pods stay Terminating for long after time t.
func (n *narrator) addStuckStatefulPods(deleted []*story.PodLifecycle, t float64) {
	stuck := filter(deleted, func(p *story.PodLifecycle) bool {
		return kindOf(p.Owner) == "statefulset" && min(n.seconds(p.RemovedAt), n.recording.Length) > t+lateStartThresholdSeconds
	})
	if len(stuck) == 0 {
		return
	}
	d := newPodStep("not-replaced", stuck, importanceMajor, 0)
	d.lens = film.LensHeartbeats
	d.isReferencedBy = func(r condition.References) bool {
		return r.HasObjectName(nameOf(stuck[0].Name)) || r.HasWorkload(stuck[0].Workload)
	}
	d.sentence = "nothing replaces " + n.podList(stuck, "")
	d.reason = "a StatefulSet never runs two pods with one name, and the old one might still be running"
	n.addWaitStep(d, t, n.seconds(stuck[0].RemovedAt))
}

// The possible outcomes of a new pod's start.
const (
	outcomeRunning  = "runs"
	outcomeNotReady = "not ready"
	outcomePending  = "pending"
)

func (n *narrator) explainCreations() {
	replaced := n.run.PredecessorsByPod()
	refusals := n.firstSchedulingFailures()
	var created, placed []podChange
	for _, p := range n.pods {
		c := podChange{pod: p, at: n.seconds(p.CreatedAt)}
		c.write = n.findWriteNear(p.Name, c.at, func(e *sim.Event) bool { return e.Reason == "Created" })
		if c.write == nil {
			continue // No creation was recorded: the pod existed at the start, or an etcd restore brought it back.
		}
		end := min(n.seconds(min(p.MarkedForDeletionAt, p.RemovedAt)), n.recording.Length)
		c.how = n.startOutcome(p)
		if min(n.seconds(p.ScheduledAt), end)-c.at > pendingThresholdSeconds {
			if n.seconds(p.ScheduledAt) < end {
				placed = append(placed, podChange{pod: p, write: c.write, at: n.seconds(p.ScheduledAt), how: c.how})
			}
			c.how = outcomePending
			c.detail = refusals[p]
		}
		if c.how == outcomeNotReady && end-c.at < pendingThresholdSeconds {
			// This is a surplus pod that is deleted right after its creation. Group it with the running pods, so that addPodsStartedStep counts it.
			c.how = outcomeRunning
		}
		created = append(created, c)
	}

	explainedOne := false
	for _, all := range n.groupChanges(created, podGroupingSeconds) {
		if all[0].how == outcomePending {
			n.addPodsPendingStep(all)
			continue
		}
		d := n.addPodsStartedStep(all)
		if old := replaced[all[0].pod]; old != nil && d.kind() == "running" {
			n.describeReplacement(d, all[0].pod, old)
		}
		if !explainedOne && d.importance > importanceMinor && d.lens == film.LensWrite && d.kind() != "too-many" {
			n.explainStart(all)
			explainedOne = true
		}
	}
	for _, all := range n.groupChanges(placed, podGroupingSeconds) {
		d := n.addPodsStartedStep(all)
		d.hops = d.hops[min(2, len(d.hops)):] // skip the messages that created the pods, which were sent long before
		d.reason = inflect(len(all), "{it was|they were} Pending for %s", n.describeTimePending(all))
	}
}

// firstSchedulingFailures returns the scheduler's message for each pod for which it found no node right after the pod's creation.
func (n *narrator) firstSchedulingFailures() map[*story.PodLifecycle]string {
	messages := map[*story.PodLifecycle]string{}
	for i := range n.run.Trace {
		e := &n.run.Trace[i]
		if e.Reason != "FailedScheduling" {
			continue
		}
		if p := n.podOf(e); p != nil && messages[p] == "" && n.timeOf(e)-n.seconds(p.CreatedAt) < pendingThresholdSeconds {
			messages[p] = e.Name
		}
	}
	return messages
}

// describeTimePending says for how long pods waited until they were scheduled: one duration, or a range if they differ noticeably.
func (n *narrator) describeTimePending(scheduled []podChange) string {
	var waits []float64
	for _, c := range scheduled {
		waits = append(waits, c.at-n.seconds(c.pod.CreatedAt))
	}
	if shortest, longest := slices.Min(waits), slices.Max(waits); longest-shortest > pendingThresholdSeconds {
		return formatDuration(shortest) + " to " + formatDuration(longest)
	}
	return formatDuration(waits[0])
}

// explainLateStarts adds steps for new pods that become ready long after they were scheduled.
func (n *narrator) explainLateStarts() {
	var changes []podChange
	for _, p := range n.pods {
		if ready := n.seconds(p.ReadyAt); p.CreatedAt > n.run.Start && ready <= n.recording.Length && n.startOutcome(p) == outcomeNotReady {
			changes = append(changes, podChange{pod: p, at: ready})
		}
	}
	for _, all := range n.groupChanges(changes, nodeGroupingSeconds) {
		pods := podsIn(all)
		d := newPodStep("finally-running", pods, importanceMajor, last(all).at)
		d.sentence = inflect(len(pods), "%s finally {runs|run} on %s", n.podList(pods, ""), nodeList(nodesOf(pods)))
		d.reason = "the start has taken " + formatDuration(d.at-n.seconds(pods[0].ScheduledAt))
		n.add(d)
	}
}

func (n *narrator) startOutcome(p *story.PodLifecycle) string {
	if ready := n.seconds(p.ReadyAt); ready <= n.recording.Length && ready-n.seconds(p.ScheduledAt) < lateStartThresholdSeconds {
		return outcomeRunning
	}
	return outcomeNotReady
}

// bindingOf returns the write by which the scheduler bound a pod to its node, or nil.
func (n *narrator) bindingOf(p *story.PodLifecycle) *sim.Event {
	return n.findWriteNear(p.Name, n.seconds(p.ScheduledAt), func(e *sim.Event) bool { return e.Name == "binding" })
}

// podStartupHops returns the five messages that take a new pod to its node: a watch event and an API request for its controller, the same for
// the scheduler, and the kubelet's watch event.
func (n *narrator) podStartupHops(c podChange) []messageHop {
	hops := n.hopsLeadingToWrite(c.write)
	binding := n.bindingOf(c.pod)
	if binding == nil {
		return append(hops, nil, nil, n.watchEventFor(c.write, c.pod.Node, film.Kubelet))
	}
	return append(hops, n.watchEventFor(c.write, binding.Machine, film.Scheduler), n.requestFor(binding),
		n.watchEventFor(binding, c.pod.Node, film.Kubelet))
}

// addPodsStartedStep adds the step in which new pods run, or at least have a node.
func (n *narrator) addPodsStartedStep(all []podChange) *stepDraft {
	pods := podsIn(all)
	ready := filter(pods, func(p *story.PodLifecycle) bool { return n.startOutcome(p) == outcomeRunning })
	d := newPodStep("running", pods, importanceMajor, last(all).at)
	d.hops = n.podStartupHops(all[0])
	for _, p := range ready {
		d.at = max(d.at, n.seconds(p.ReadyAt))
	}
	kept := filter(pods, func(p *story.PodLifecycle) bool { return n.seconds(min(p.MarkedForDeletionAt, p.RemovedAt)) > d.at })
	creators := distinct(all, func(c podChange) string { return string(film.NewEndpoint(c.write.Machine, c.write.Component)) })
	switch {
	case len(creators) > 1 && len(n.activeMachines(film.ControllerManager, all[0].at)) > 1:
		d.id = "too-many/" + pods[0].TopLevelWorkload()
		d.at = last(all).at
		d.hops = nil
		d.lens = film.LensLeases
		d.focus = append(d.focus, creators...)
		d.sentence = fmt.Sprintf("%s controller managers create %s between them", spellOutNumber(len(creators)), n.podList(pods, ""))
		d.reason = "all are active, and none knows what the others have just done"
		if len(creators) == 2 {
			d.reason = "both are active, and neither knows what the other has just done"
		}
	case len(kept) == 0 || len(ready) == 0:
		d.id = "created/" + pods[0].TopLevelWorkload()
		d.importance = min(d.importance, importanceNotable)
		d.sentence = inflect(len(pods), "%s {is|are} created", n.podList(pods, "new "))
		if len(kept) == len(pods) && n.seconds(last(pods).ScheduledAt) < d.at+pendingThresholdSeconds {
			d.at = max(d.at, n.seconds(last(pods).ScheduledAt))
			d.sentence = inflect(len(pods), "%s {is|are} assigned to %s", n.podList(pods, "new "), nodeList(nodesOf(pods)))
		}
	default:
		d.focus = podNamesToHighlight(kept)
		d.sentence = inflect(len(kept), "%s {runs|run} on %s", n.podList(kept, "new "), nodeList(nodesOf(kept)))
		d.reason = n.describeStart(kept[0])
		isFirst := !slices.ContainsFunc(n.drafts, func(d *stepDraft) bool { return d.kind() == "running" && d.importance > importanceMinor })
		if d.reason == "" && isFirst {
			d.reason = "the kubelet watches for pods that are bound to its node"
		}
	}
	n.add(d)
	return d
}

// describeStart says what is notable about the start of a pod that became ready, or returns "".
func (n *narrator) describeStart(p *story.PodLifecycle) string {
	scheduled := n.seconds(p.ScheduledAt)
	cordoned := filter(n.recording.Machines, func(m film.Machine) bool {
		return slices.Contains(m.Roles, film.RoleWorker) && m.Node.At(scheduled).Unschedulable
	})
	switch took := n.seconds(p.ReadyAt) - scheduled; {
	case n.startOutcome(p) == outcomeRunning && took > pendingThresholdSeconds:
		return "becoming ready has taken " + formatDuration(took)
	case len(cordoned) > 0 && kindOf(p.Owner) != "daemonset" && n.bindingOf(p) != nil && !n.nodeAt(p.Node, scheduled).Unschedulable:
		return inflect(len(cordoned), "the scheduler avoids %s, which {is|are} cordoned",
			nodeList(distinct(cordoned, func(m film.Machine) string { return m.Name })))
	}
	return ""
}

// describeReplacement rewords d, the step in which the new pod p runs, to say that p replaces the pod old.
func (n *narrator) describeReplacement(d *stepDraft, p, old *story.PodLifecycle) {
	d.id = "replaced/" + p.TopLevelWorkload()
	deleted := n.seconds(old.MarkedForDeletionAt)
	if deleted > d.at {
		return
	}
	if !slices.Contains(d.focus, old.Name) {
		d.focus = append(d.focus, old.Name)
	}
	if n.nodeAt(old.Node, deleted).Ready == "Unknown" {
		d.lens = film.LensHeartbeats
	}
	if took := n.seconds(p.ReadyAt) - n.seconds(p.ScheduledAt); took > pendingThresholdSeconds {
		return
	}
	switch kindOf(p.Owner) {
	case "replicaset":
		d.reason = "a ReplicaSet does not count deleted pods, and creates as many as are missing"
	case "job":
		d.reason = "a Job creates another pod for each attempt"
	case "statefulset":
		d.reason = "the old pod is gone from the API, so its name is free"
	}
}

// explainStart adds the steps in which a controller creates a pod and the scheduler binds it.
func (n *narrator) explainStart(all []podChange) {
	c := all[0]
	hops := n.podStartupHops(c)
	workload := c.pod.TopLevelWorkload()
	requested := c.at
	if len(hops[1]) > 0 {
		requested = n.sentAt(hops[1])
	}
	// A step about several deletions is placed at the last of them. If this pod replaces one of the earlier pods, the steps for its
	// creation and scheduling would come before their cause, so they are left out of lessons.
	precedesCause := slices.ContainsFunc(n.drafts, func(d *stepDraft) bool {
		return d.firstPodDeletionAt > 0 && d.firstPodDeletionAt <= c.at && requested < d.at
	})
	if c.write.Component == film.ControllerManager {
		n.addHops(&stepDraft{id: "create/" + workload, lens: film.LensWrite, explainsMechanism: true, importance: importanceMajor,
			excludedFromLesson: precedesCause,
			sentence:           inflect(len(all), "the controller manager sees that {a pod is|pods are} missing, and creates {one|them}"),
			reason:             "it watches the API, and what it does is only another write"}, hops[:2]...)
	}
	d := &stepDraft{id: "schedule/" + workload, lens: film.LensWrite, explainsMechanism: true, importance: importanceMajor,
		excludedFromLesson: precedesCause,
		sentence:           "the scheduler chooses " + c.pod.Node + " for the pod",
		reason:             "it starts nothing: it only writes the node's name into the pod"}
	if len(all) > 1 {
		d.sentence = "the scheduler chooses " + c.pod.Node + " for the first pod"
	}
	n.addHops(d, hops[:4]...)
}

func (n *narrator) addPodsPendingStep(all []podChange) {
	pods := podsIn(all)
	d := newPodStep("pending", pods, importanceMajor, last(all).at)
	d.hops = n.hopsLeadingToWrite(all[0].write)
	d.isReferencedBy = func(r condition.References) bool { return r.HasWorkload(pods[0].Workload) }
	d.stateLastsUntil = n.seconds(min(pods[0].ScheduledAt, pods[0].RemovedAt))
	d.sentence = inflect(len(pods), "%s {stays|stay} Pending", n.podList(pods, "new "))
	if len(n.activeMachines(film.Scheduler, d.at)) == 0 {
		d.reason = "no scheduler is active to choose a node"
	}
	if all[0].detail != "" {
		d.reason = "the scheduler reports: " + all[0].detail
	}
	n.add(d)
}

// exitStatusOf returns the exit status in a ContainerDied event, and 0 for any other event.
func exitStatusOf(e *sim.Event) int64 {
	if e.Reason != "ContainerDied" {
		return 0
	}
	return e.Count
}

// explainRestarts adds steps for containers that exit and are started again.
func (n *narrator) explainRestarts() {
	ofOwnPods := func(events []*sim.Event) [][]*sim.Event {
		events = filter(events, func(e *sim.Event) bool { return len(n.podsOf([]*sim.Event{e})) > 0 })
		return groupIntoSteps(n, events, podGroupingSeconds, func(e *sim.Event) (float64, string) {
			return n.timeOf(e), fmt.Sprint(e.How, n.podsOf([]*sim.Event{e})[0].IsSystemPod(), exitStatusOf(e))
		})
	}
	for _, events := range ofOwnPods(n.events("ContainerDied")) {
		e, pods := events[0], n.podsOf(events)
		if cause := n.event(e.Cause); cause != nil && cause.Reason == "ContainerKilled" {
			n.markExplained(events...) // the step for the injected fault already says that the container was killed
			continue
		}
		d := newPodStep("exited", pods, importanceNotable, n.timeOf(last(events)))
		d.sentence = inflect(len(pods), "the {container|containers} of %s {exits|exit} with status %d", n.podList(pods, ""), e.Count)
		if e.How != "" {
			d.reason = "the kubelet gives the reason " + e.How
		}
		n.add(d, events...)
	}
	for _, events := range ofOwnPods(n.events("Started")) {
		pods := n.podsOf(events)
		d := newPodStep("restarted", pods, importanceMajor, n.timeOf(last(events)))
		d.lens = ""
		d.focus = append(d.focus, endpoints(film.Kubelet, nodesOf(pods)...)...)
		d.sentence = inflect(len(nodesOf(pods)), "the {kubelet restarts|kubelets restart} ") +
			inflect(len(pods), "the {container|containers} of %s", n.podList(pods, ""))
		d.reason = inflect(len(pods), "{it is the same pod, with the same name and node|they are the same pods, with the same names and nodes}")
		if n.apiOutageReason(d.at) != "" {
			d.reason = "a kubelet knows its pods, and needs no control plane for that"
		}
		n.add(d, events...)
	}
}

// removalReasons explains the late removal of a pod from the API. The keys are the values of How in the PodRemoved events of package story.
var removalReasons = map[string]string{
	"Confirmed": "the kubelet has confirmed that {it does|they do} not run",
	"Stopped":   "{it|they} kept running until the kubelet learned of the deletion",
	"Forced":    "no kubelet has confirmed that, so {it|they} may still be running",
	"Erased":    "no kubelet has confirmed that, because the machine has no power",
}

// explainRemovals adds steps for pods that disappear long after they were marked for deletion.
func (n *narrator) explainRemovals() {
	for _, events := range n.groupEvents(n.events("PodRemoved"), podGroupingSeconds) {
		pods := applicationPods(n.podsOf(events))
		if len(pods) == 0 {
			continue
		}
		d := newPodStep("removed", pods, importanceNotable, n.timeOf(last(events)))
		d.lens = film.LensHeartbeats
		d.focus = nodesOf(pods)
		d.sentence = inflect(len(pods), "%s {disappears|disappear} from the API", n.podList(pods, ""))
		d.reason = inflect(len(pods), removalReasons[events[0].How])
		n.add(d, events...)
	}
}

package story

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// Line is one line of a timeline entry.
type Line struct {
	Tone TextTone
	Text string
}

// TimelineEntry is one timeline entry: related events about one subject at about the same time.
type TimelineEntry struct {
	T      time.Duration // time since the scenario started
	Who    string
	Act    bool               // the timeline entry is a scenario step or user command
	IsNote bool               // the timeline entry is a note by the scenario's author
	Step   *runner.StepResult // the step that the timeline entry shows, if Act is set
	Lines  []Line

	category       *eventCategory
	events         []*sim.Event   // the events shown in this timeline entry, in order
	outage         *runner.Outage // the outage that the entry is about, if any
	isTotalOutage  bool           // in some phase of outage, all requests fail
	mergedSubjects []string       // all subjects, if several timeline entries were merged into this one
	isSummary      bool           // the entry holds many events of one kind, which may be far apart
}

// subjects returns the subjects of the timeline entry.
func (t *TimelineEntry) subjects() []string {
	if t.mergedSubjects != nil {
		return t.mergedSubjects
	}
	return []string{t.Who}
}

// lastEventTime returns the time of the entry's last event.
func (t *TimelineEntry) lastEventTime() sim.Time { return t.events[len(t.events)-1].T }

// BuildTimeline groups a run's events into timeline entries in chronological order, and generates the text of each.
func BuildTimeline(run *RunRecord) []TimelineEntry {
	m := newRunIndex(run)
	done := stepTimelineEntries{byEvent: map[sim.EventID]*TimelineEntry{}, commandTimes: map[sim.EventID]time.Duration{}}
	for step := range elementPointers(run.Steps) {
		s := &TimelineEntry{T: step.T, Act: true, Step: step}
		if step.Failed != "" {
			s.Lines = []Line{{ToneFailure, step.Failed}}
		}
		done.entries, done.byEvent[step.Event] = append(done.entries, s), s
	}
	gathered := groupEventsIntoEntries(m, &done)
	scenes := slices.Concat(done.entries, gathered, outageTimelineEntries(m))
	for _, n := range run.Notes {
		scenes = append(scenes, &TimelineEntry{T: n.At, Who: "note", IsNote: true, category: &authorNoteCategory, Lines: []Line{{ToneStrong, n.Text}}})
	}
	sortTimelineEntries(run, scenes)
	scenes = mergeSimilarEntries(m, summarizeLargeEventGroups(m, scenes))
	requestErrors := sync.OnceValue(run.errorsOfClientRequests)
	for _, s := range scenes {
		if s.Act && len(s.events) > 0 && s.events[0].Reason == "ClientRequest" {
			s.Lines = append(s.Lines, describeClientRequests(s.events, requestErrors())...)
		} else if s.Act {
			s.Lines = append(s.Lines, describeAffectedMachines(s)...)
			if run.Unjudged {
				setHeadlineFromFault(s)
			}
		} else if s.isSummary {
			s.Lines = describeSimilarEvents(m, s)
		} else if s.category.describe != nil {
			s.Lines = s.category.describe(m, s)
		}
	}
	collapseSimilarEntries(m, scenes)
	var visible []TimelineEntry
	for _, s := range scenes {
		if s.Act || len(s.Lines) > 0 {
			visible = append(visible, *s)
		}
	}
	return slices.DeleteFunc(addGlossaryNotes(run, visible), func(s TimelineEntry) bool { return s.T < run.From })
}

// groupEventsIntoEntries groups related events into timeline entries. Events that belong to a step are attached to that step's timeline entry
// instead.
func groupEventsIntoEntries(m *runIndex, done *stepTimelineEntries) (scenes []*TimelineEntry) {
	events := append(slices.Collect(m.timelineEvents()), m.syntheticEvents()...)
	slices.SortStableFunc(events, func(a, b *sim.Event) int { return cmp.Compare(a.T, b.T) })
	open := map[string]*TimelineEntry{}      // latest timeline entry by category and subject
	byMessage := map[string]*TimelineEntry{} // timeline entry by message text, so that repeats join the same timeline entry
	var lastFaultStep *TimelineEntry
	for _, e := range events {
		if e.Reason == "Step" { // After each step, recurring events are reported again.
			clear(byMessage)
		}
		now := m.sinceScenarioStart(e.T)
		if done.attachEventToStep(e, now) {
			if e.IsFault() && done.lastUpdatedEntry != lastFaultStep {
				// The effects of injecting or healing a fault must not join an entry that is listed before that step. An upgrade's entry
				// can stay open, because it gives the time of each event.
				maps.DeleteFunc(open, func(_ string, s *TimelineEntry) bool { return s.category != &upgradeCategory })
				lastFaultStep = done.lastUpdatedEntry
			}
			continue
		}
		if m.isOmittedFromTimeline(e) {
			continue
		}
		t := eventCategoryOf(e)
		who, phrase := t.subjectOfEvent(m, e), ""
		of := fmt.Sprint(t.name, who, now < m.run.From)
		if t == &nodeLostCategory { // Close the node's open recovery entry, or a later recovery would be listed before this failure.
			delete(open, fmt.Sprint(nodeReadyCategory.name, who, now < m.run.From))
		}
		// these categories have recurring events, such as a crash-looping container or a flapping service
		if t == &defaultEventCategory || t == &podLifecycleCategory {
			phrase = of + repetitionKey(e)
		}
		s := byMessage[phrase]
		if s == nil || e.T.Sub(s.lastEventTime()) > repeatedEventWindow {
			s = open[of]
			if s == nil || e.T.Sub(s.lastEventTime()) > t.groupingWindow || phrase != "" && now-s.T > t.groupingWindow ||
				t == &rolloutCategory && reversesScaling(s, e) || t != &upgradeCategory && m.run.followsFromLaterStep(e, s) {
				s = &TimelineEntry{T: now, Who: who, category: t}
				open[of] = s
				scenes = append(scenes, s)
			}
			if phrase != "" {
				byMessage[phrase] = s
			}
		}
		s.events = append(s.events, e)
	}
	return scenes
}

// followsFromLaterStep reports whether e was caused by a step that began after the first event of the entry s. Adding e to s would list it
// before its cause.
func (r *RunRecord) followsFromLaterStep(e *sim.Event, s *TimelineEntry) bool {
	if r.FullTrace == nil {
		return false
	}
	for id := e.Cause; id > 0 && r.FullTrace.TimeOf(id) > s.events[0].T; {
		cause := r.FullTrace.Event(id)
		if cause.Reason == "Step" {
			return true
		}
		id = min(cause.Cause, id-1) // A cause must precede its effect; this guards against cycles.
	}
	return false
}

// repetitionKey returns a key that is equal for two events about one subject if the later one only repeats the earlier one.
func repetitionKey(e *sim.Event) string {
	sentence := timestampPattern.ReplaceAllString(eventSentence(e), "")
	if e.How == "Rejected" { // A rejected pod is replaced rather than retried, so the key omits the pod's name.
		return sentence
	}
	return e.Object + sentence
}

// timestampPattern matches the times in a program's message, which make each repetition of an error look new.
var timestampPattern = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`)

// repeatedEventWindow is the longest gap after which an event still counts as a repeat. The maximum backoff for containers and
// image pulls is five minutes.
const repeatedEventWindow = 330 * time.Second

// syntheticEvents derives events that the trace lacks from the recorded state: the effects of readiness probes, pods removed long after
// they were marked for deletion, API servers that their kubelet stopped, restarts of killed static pods, virtual IPs that two machines no
// longer share, stuck namespaces, and machine failures that went undetected because no controller manager was active.
func (r *runIndex) syntheticEvents() []*sim.Event {
	all := append(r.stuckNamespaceEvents(), r.staticPodRestarts()...)
	for _, p := range r.run.Pods {
		all = append(all, r.readinessEvents(p)...)
		if how := r.podRemovalPhraseKey(p); how != "" {
			all = append(all, &sim.Event{T: p.RemovedAt, Reason: "PodRemoved", Object: p.Name, Related: "node/" + p.Node,
				How: how, Name: describeFinalizers(p.longBlockingFinalizers())})
		}
	}
	// A power loss counts as undetected only if the node is still Ready this much later. A heuristic: longer than any usual
	// node-monitor-grace-period.
	const soon = 2 * time.Minute
	for _, c := range r.run.Changes {
		if stop := r.apiServerStopEvent(c); stop != nil {
			all = append(all, stop)
		}
		if end := r.endOfSharedVirtualIP(c); end != nil {
			all = append(all, end)
		}
		later := c.Time.Add(soon)
		if c.Kind != PowerChange || c.State != MachineDown || c.Time <= r.run.Start || r.sinceScenarioStart(later) > r.run.Duration {
			continue
		}
		power := r.At(PowerChange, c.Name, later)
		// Compare the times too, because a reboot can power the machine off and on in the same instant.
		staysOff := power.State == MachineDown && power.Time == c.Time
		leader := r.At(LeaderChange, "kube-controller-manager", later)
		if staysOff && r.At(NodeChange, c.Name, later).State == NodeReady && leader.Leaderless() {
			all = append(all, &sim.Event{T: max(c.Time.Add(time.Minute), leader.Time), Reason: "NodeUnnoticed", Object: "node/" + c.Name})
		}
	}
	return all
}

// endOfSharedVirtualIP returns an event if the change c means that a machine gave up a virtual IP that another machine had too. Otherwise
// it returns nil. The trace records such events below LevelSignificant, because most of them directly follow a takeover.
func (r *runIndex) endOfSharedVirtualIP(c StateChange) *sim.Event {
	log := r.run.FullTrace
	if c.Kind != VirtualIPChange || len(c.VirtualIPs) > 0 || c.Time <= r.run.Start || log == nil {
		return nil
	}
	earlier := c.Time.Add(-time.Second)
	holders := 0
	for key := range r.changesByProperty { // any order: the machines are only counted
		if key.kind == VirtualIPChange && len(r.At(key.kind, key.name, earlier).VirtualIPs) > 0 {
			holders++
		}
	}
	if holders < 2 {
		return nil
	}
	before := sort.Search(log.Len(), func(i int) bool { return log.TimeOf(sim.EventID(i+1)) >= earlier })
	for id := sim.EventID(before + 1); int(id) <= log.Len() && log.TimeOf(id) <= c.Time; id++ {
		if e := log.Event(id); e.Reason == "BecameBackup" && e.Machine == c.Name && e.Level < sim.LevelSignificant {
			return &e
		}
	}
	return nil
}

// staticPodRestarts returns an event for each restart of a static pod that a fault has killed. The trace records the starts of static pods
// below LevelSignificant, because most of them are part of a boot or a crash loop.
func (r *runIndex) staticPodRestarts() []*sim.Event {
	log := r.run.FullTrace
	if log == nil {
		return nil
	}
	var restarts []*sim.Event
	for exit := range r.timelineEvents() {
		if exit.Reason != "ContainerDied" {
			continue
		}
		cause := r.run.EventByID(exit.Cause)
		pod := r.podAt(exit.Object, exit.T)
		isKilledByFault := cause != nil && (cause.Reason == "ProcessKilled" || cause.Reason == "ContainerKilled")
		isStaticSystemPod := pod != nil && pod.isMirror && pod.IsSystemPod()
		if !isKilledByFault || !isStaticSystemPod {
			continue
		}
		deadline := min(exit.T.Add(repeatedEventWindow), r.run.Start.Add(r.run.Duration))
		for id := exit.Seq + 1; int(id) <= log.Len() && log.TimeOf(id) <= deadline; id++ {
			if e := log.Event(id); e.Reason == "ContainerStarted" && e.Object == exit.Object {
				restarts = append(restarts, &sim.Event{T: e.T, Reason: "StaticPodRestarted", Object: e.Object, Cause: e.Seq})
				break
			}
		}
	}
	return restarts
}

// maxStaticPodSyncDelay is an upper bound on how long a kubelet takes to act on a changed manifest. A heuristic.
const maxStaticPodSyncDelay = time.Minute

// apiServerStopEvent returns an event if the change c means that a kubelet stopped its API server and did not start another soon. Otherwise
// it returns nil. The removal of the mirror pod usually shows such a stop, but a kubelet that depends on this API server cannot remove it.
func (r *runIndex) apiServerStopEvent(c StateChange) *sim.Event {
	soon := c.Time.Add(maxStaticPodSyncDelay)
	log := r.run.FullTrace
	if c.Kind != APIServerChange || c.State != APIServerNotReady || c.Time <= r.run.Start || log == nil ||
		r.sinceScenarioStart(soon) > r.run.Duration || r.wasOff(c.Name, c.Time, soon) {
		return nil
	}
	pod := "pod/kube-system/kube-apiserver-" + c.Name
	if p := r.podAt(pod, c.Time); p == nil || p.RemovedAt < soon {
		return nil
	}
	var stop *sim.Event
	before := sort.Search(log.Len(), func(i int) bool { return log.TimeOf(sim.EventID(i+1)) >= c.Time.Add(-faultAttributionWindow) })
	for id := sim.EventID(before + 1); int(id) <= log.Len() && log.TimeOf(id) < soon; id++ {
		switch e := log.Event(id); {
		case stop == nil && e.T > c.Time:
			return nil
		case e.Object != pod:
		// Exclude kills after a failed probe: they are significant events, which the timeline already shows.
		case e.Reason == "Killing" && e.Level < sim.LevelSignificant:
			stop = &sim.Event{T: e.T, Reason: "APIServerStopped", Object: pod, Cause: e.Seq}
		case e.Reason == "ContainerStarted":
			return nil
		}
	}
	return stop
}

// podRemovalPhraseKey returns the phrases.yaml variant that describes how a pod was removed. It returns "" if the pod still
// exists, was removed promptly, or was lost with etcd's data.
func (r *runIndex) podRemovalPhraseKey(p *PodLifecycle) string {
	took := p.RemovedAt.Sub(p.MarkedForDeletionAt)
	switch {
	case p.RemovedAt == neverHappenedTime:
		return ""
	case objectKind(p.Owner) == "node" && r.outlivesMirrorPod(p):
		return ""
	case objectKind(p.Owner) == "node" && r.exitedLongBeforeRemoval(p):
		return "WithdrawnEarlier"
	case objectKind(p.Owner) == "node":
		return "Withdrawn"
	case p.isLostWithEtcdData:
		return ""
	case len(p.longBlockingFinalizers()) > 0:
		return "Finalized"
	case p.finishedBeforeDeletion(): // the API server removes a finished pod without waiting for the kubelet
		return ""
	case p.MarkedForDeletionAt == neverHappenedTime, took < time.Minute && r.At(NodeChange, p.Node, p.MarkedForDeletionAt).State != NodeUnknown,
		r.eventsOfPod("DeletionByPodGC", p) != nil: // the garbage collector's event is reported separately
		return ""
	case !r.isPoweredOn(p.Node, p.RemovedAt):
		return "Erased"
	case p.Running, p.finishedAt == 0 && r.isOnLostNode(p, p.RemovedAt) && !r.removedByKubelet(p):
		return "Forced"
	case r.eventsOfPod("PodGone", p) == nil && took >= time.Minute, r.terminationDelayedEvent(p, p.RemovedAt) != nil:
		return "Late"
	case p.ReadyAt != neverHappenedTime && !r.wasOff(p.Node, p.ScheduledAt, p.RemovedAt):
		return "Stopped"
	}
	return "Confirmed"
}

// outlivesMirrorPod reports whether a static pod still has its manifest after its mirror pod p was removed. That is the case if someone
// other than its kubelet removed p. It is also the case if a new mirror pod or a running container exists soon afterwards. Either one may
// be missing, because the API server may be unavailable, or the new container may fail to start.
func (r *runIndex) outlivesMirrorPod(p *PodLifecycle) bool {
	soon := p.RemovedAt.Add(maxStaticPodSyncDelay)
	if !r.removedByKubelet(p) || r.podAt(p.Name, soon) != p {
		return true
	}
	return r.lastContainerEvent(p, soon).Reason == "ContainerStarted"
}

// exitedLongBeforeRemoval reports whether a pod's last container had exited long before the pod object was removed, as happens when the
// kubelet cannot reach the API.
func (r *runIndex) exitedLongBeforeRemoval(p *PodLifecycle) bool {
	// The longest normal delay between a container's exit and its pod's removal. A heuristic: a kubelet needs a second or two to notice an
	// exit.
	const long = 10 * time.Second
	last := r.lastContainerEvent(p, p.RemovedAt)
	return last.Reason == "ContainerDied" && p.RemovedAt.Sub(last.T) > long
}

// lastContainerEvent returns the last start, kill or exit of a pod's containers before a time, or a zero event. The run must have a
// FullTrace.
func (r *runIndex) lastContainerEvent(p *PodLifecycle, before sim.Time) sim.Event {
	log := r.run.FullTrace
	last := sort.Search(log.Len(), func(i int) bool { return log.TimeOf(sim.EventID(i+1)) >= before })
	for id := sim.EventID(last); id > 0; id-- {
		if e := log.Event(id); e.Object == p.Name && slices.Contains([]string{"ContainerStarted", "Killing", "ContainerDied"}, e.Reason) {
			return e
		}
	}
	return sim.Event{}
}

// removedByKubelet reports whether the pod's own kubelet deleted the pod object.
func (r *runIndex) removedByKubelet(p *PodLifecycle) bool {
	const near = time.Second // How far around p.RemovedAt to search for the Deleted event. A heuristic: longer than the latency of an API write.
	return r.hasEventNear(p.RemovedAt, near, func(e sim.Event) bool {
		return e.Object == p.Name && e.Reason == "Deleted" && e.Component == "kubelet"
	})
}

// hasEventNear reports whether an event of any level matches, and happened within the given distance of the time t. It returns false if
// the run has no full trace.
func (r *runIndex) hasEventNear(t sim.Time, distance time.Duration, matches func(sim.Event) bool) bool {
	log := r.run.FullTrace
	if log == nil {
		return false
	}
	before := sort.Search(log.Len(), func(i int) bool { return log.TimeOf(sim.EventID(i+1)) >= t.Add(-distance) })
	for id := sim.EventID(before + 1); int(id) <= log.Len() && log.TimeOf(id) < t.Add(distance); id++ {
		if matches(log.Event(id)) {
			return true
		}
	}
	return false
}

// isOmittedFromTimeline reports whether an event is left out of the timeline, because it is unimportant or covered by others.
func (r *runIndex) isOmittedFromTimeline(e *sim.Event) bool {
	return e.Reason == "PodGone" && len(r.run.Pods) > 0 || // syntheticEvents reports pod removal in more detail
		e.Reason == "Started" && r.isCrashLooping(r.podAt(e.Object, e.T)) || // in a crash loop, every exit is followed by a start
		e.Reason == "LeaderElection" && e.How == "Released" && !r.isNotableLeaderChange(e) ||
		e.Reason == "MemberStopping" || // a MemberStopped event follows
		r.isRepeatedFailure(e) || r.isRepeatedRemoval(e) || r.isTransientExit(e) || r.isUpgradeRestart(e) ||
		r.isBriefMountFailure(e) || r.isRetriedProvisioning(e) || r.precedesMemberExit(e) || r.isRepeatedPressureReport(e) ||
		r.isDeletionOfEvictedPod(e) ||
		eventCategoryOf(e) == &podLifecycleCategory && r.isStartupEvent(e)
}

// isDeletionOfEvictedPod reports whether a DaemonSet deletes a pod that is evicted at the same time. Both controllers react to a NoExecute
// taint that the pod does not tolerate, and the timeline must not count the pod twice.
func (r *runIndex) isDeletionOfEvictedPod(e *sim.Event) bool {
	if e.Reason != "SuccessfulDelete" || objectKind(e.Object) != "daemonset" {
		return false
	}
	// A deletion and an eviction this close together count as simultaneous. A heuristic that allows for either controller being throttled.
	const near = 5 * time.Second
	return slices.ContainsFunc(r.eventsFor("TaintManagerEviction", e.Related), func(eviction *sim.Event) bool {
		return eviction.How != howEvictionCanceled && eviction.T.Sub(e.T).Abs() < near
	})
}

// isCrashLooping reports whether a pod's containers exit more than twice in the run, not counting those that a fault kills. p may be nil.
func (r *runIndex) isCrashLooping(p *PodLifecycle) bool {
	if p == nil {
		return false
	}
	exits := 0
	for _, e := range r.eventsOfPod("ContainerDied", p) {
		if cause := r.run.EventByID(e.Cause); cause == nil || !cause.IsFault() {
			exits++
		}
		if exits > 2 {
			return true
		}
	}
	return false
}

// isHealthCheckEvent reports whether an event belongs to a probe, or is a non-failure event of kubeadm's pre-upgrade
// health check Job. Probes report their own failures.
func (r *RunRecord) isHealthCheckEvent(e *sim.Event) bool {
	return isProbeObject(r.Scenario, e.Object) || isUpgradeHealthCheck(e.Object) && textToneForEvent(e) != ToneFailure
}

func isUpgradeHealthCheck(object string) bool {
	return objectNamespace(object) == "kube-system" && strings.HasPrefix(objectBaseName(object), "upgrade-health-check-")
}

// isProbeObject reports whether an object was created by one of a scenario's probes. s may be nil.
func isProbeObject(s *scenario.Scenario, object string) bool {
	if s == nil || objectNamespace(object) != "kube-system" {
		return false
	}
	return slices.ContainsFunc(s.Traffic, func(probe scenario.Traffic) bool {
		createsPods := probe.APIOperation == "repair" || probe.APIOperation == "schedule"
		return createsPods && strings.HasPrefix(objectBaseName(object)+"-", "probe-"+probe.Name+"-")
	})
}

// sortTimelineEntries sorts timeline entries by time. A step comes before its effects but after the condition that it waited for, even
// though that condition's event is emitted slightly later.
func sortTimelineEntries(run *RunRecord, scenes []*TimelineEntry) {
	// An entry up to this long after a step may be moved ahead of it. A heuristic: the delay between an API write and the event that reports
	// it.
	const moment = 100 * time.Millisecond
	slices.SortStableFunc(scenes, func(a, b *TimelineEntry) int {
		// Step times have only microsecond precision.
		return cmp.Or(cmp.Compare(a.T.Round(time.Microsecond), b.T.Round(time.Microsecond)), compareActionsFirst(a.Act, b.Act),
			cmp.Compare(a.T, b.T))
	})
	for i, step := range scenes {
		if !step.Act {
			continue
		}
		window := moment
		if run.beganAtFixedTime(step.Step) {
			window = 0
		}
		for j := i; j+1 < len(scenes) && scenes[j+1].T-step.T <= window && scenes[j+1].precedesStep(step); j++ {
			scenes[j], scenes[j+1] = scenes[j+1], step
		}
	}
}

// beganAtFixedTime reports whether a step began at the time that the scenario gives for it, and so did not wait for anything.
func (r *RunRecord) beganAtFixedTime(step *runner.StepResult) bool {
	return r.Scenario != nil && slices.ContainsFunc(r.Scenario.Steps, func(s scenario.Step) bool {
		return s.Line == step.Line && s.At != nil && *s.At == step.T
	})
}

// compareActionsFirst is a comparison function that orders steps and user commands before other entries.
func compareActionsFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// precedesStep reports whether the entry's first event was caused before the given step started.
func (t *TimelineEntry) precedesStep(step *TimelineEntry) bool {
	if len(t.events) == 0 || len(step.events) == 0 || t.Act {
		return false
	}
	first, began := t.events[0], step.events[0]
	// List a kubelet's node status after the step, because the step may be what let the kubelet reach the API server again.
	if isKubeletNodeStatus(first) && first.T > began.T {
		return false
	}
	return first.Cause < began.Seq
}

// stepTimelineEntries holds the timeline entries of steps, both in order and indexed by the event that started them.
type stepTimelineEntries struct {
	// entries has one entry per step, plus entries for faults that a script injects after a delay, as in a loop with sleep.
	entries          []*TimelineEntry
	byEvent          map[sim.EventID]*TimelineEntry
	commandTimes     map[sim.EventID]time.Duration // when each command began
	lastUpdatedEntry *TimelineEntry                // the timeline entry that most recently received an event
}

// attachEventToStep adds a command or fault event to the timeline entry of the step that caused it, and reports whether it consumed the
// event.
func (s *stepTimelineEntries) attachEventToStep(e *sim.Event, t time.Duration) bool {
	act := s.byEvent[e.Cause]
	switch {
	case e.Reason == "Command":
		s.commandTimes[e.Seq] = t
		// The remote command of ssh, or any other command that starts right after its parent, stays in the parent's timeline entry.
		parentBegan, hasParent := s.commandTimes[e.Cause]
		followsParent := hasParent && t-parentBegan < faultAttributionWindow
		if act != nil && t-act.T >= faultAttributionWindow && !followsParent {
			act = &TimelineEntry{T: t, Act: true, Step: &runner.StepResult{Command: e.Message, T: t, EndedAt: t}}
		}
		s.byEvent[e.Seq] = act
		return true
	case e.Reason == "ClientRequestFailed": // describeClientRequests shows it below the request
		return true
	case e.Reason == "ClientRequest" && s.byEvent[e.Since] != nil:
		act = s.byEvent[e.Since]
	case e.Reason == "ClientRequest":
		act = &TimelineEntry{T: t, Act: true, Step: &runner.StepResult{Command: e.Name, T: t, EndedAt: t}}
		s.byEvent[e.Seq] = act
	case e.Reason == "Step":
		act = s.byEvent[e.Seq]
	case e.Level != sim.LevelFault:
		return false
	// one command can cause a chain of fault events
	case act == nil && s.lastUpdatedEntry != nil && t-s.lastUpdatedEntry.T < faultAttributionWindow:
		act = s.lastUpdatedEntry
	}
	if act == nil {
		return false
	}
	if act != s.lastUpdatedEntry && !slices.Contains(s.entries, act) {
		s.entries = append(s.entries, act)
	}
	act.events, s.lastUpdatedEntry = append(act.events, e), act
	return true
}

// faultAttributionWindow is how soon after a command a fault must occur to be attributed to it. A heuristic: scripts that
// sleep do so for longer.
const faultAttributionWindow = time.Second

// describeAffectedMachines lists the machines that a command affected, if the command does not name them, as in "fault crash
// etcd/leader". Machines with the same fault share a line.
func describeAffectedMachines(act *TimelineEntry) []Line {
	words := strings.FieldsFunc(act.Step.Command, func(r rune) bool { return strings.ContainsRune(" ,;\n", r) })
	unnamed := func(e *sim.Event) bool { return isMachineFault(e) && !slices.Contains(words, objectBaseName(e.Object)) }
	if !slices.ContainsFunc(act.events, unnamed) {
		return nil
	}
	return describeInjectedFaults(act)
}

func isMachineFault(e *sim.Event) bool { return e.Message != "" && objectKind(e.Object) == "machine" }

// describeInjectedFaults describes the faults that a step injected into machines, as in "cp-2 and cp-3 lose power".
func describeInjectedFaults(act *TimelineEntry) []Line {
	var done namesByKey[string]
	for _, e := range filter(act.events, isMachineFault) {
		if p, _ := wordingForEvent(e); p.Fault != "" {
			done.add(p.Fault, objectBaseName(e.Object))
		} else {
			done.add(eventSentence(e), "") // The message names the machines itself.
		}
	}
	var lines []Line
	for i, g := range done {
		const most = similarEntryCollapseThreshold
		if i == most && len(done) > most+1 {
			return append(lines, Line{ToneAction, "and " + FormatCountWithNoun(len(done)-most, "more fault")})
		}
		what := InflectForCount(len(g.names), g.key)
		lines = append(lines, Line{ToneAction, strings.TrimSpace(JoinNames(g.names) + " " + what)})
	}
	return lines
}

// setHeadlineFromFault uses the injected fault as the headline of an unnamed step, if the step is a single command that
// injected one kind of fault.
func setHeadlineFromFault(act *TimelineEntry) {
	lines := describeInjectedFaults(act)
	if len(lines) != 1 || act.Step.Headline() != "" || strings.ContainsAny(act.Step.Command, ";\n") {
		return
	}
	named := *act.Step
	named.Name = lines[0].Text
	act.Step = &named
	act.Lines = slices.DeleteFunc(act.Lines, func(l Line) bool { return l == lines[0] })
}

// findEvent returns the entry's first event with the given reason, or nil.
func (t *TimelineEntry) findEvent(reason string) *sim.Event {
	for _, e := range t.events {
		if e.Reason == reason {
			return e
		}
	}
	return nil
}

// mergeSimilarEntries merges timeline entries that report the same thing about different nodes or probes at about the same time. Entries on
// opposite sides of RunRecord.From, where the displayed timeline begins, are never merged.
func mergeSimilarEntries(m *runIndex, scenes []*TimelineEntry) []*TimelineEntry {
	// Only entries less than this far apart are merged. A heuristic: one heartbeat interval plus one node monitor period.
	const near = 15 * time.Second
	first := map[string]*TimelineEntry{}
	return slices.DeleteFunc(scenes, func(s *TimelineEntry) bool {
		if s.Act {
			clear(first)
		}
		key := s.mergeKey(m)
		f := first[key]
		if key == "" || f == nil || s.T-f.T >= near || f.T < m.run.From && s.T >= m.run.From {
			first[key] = s
			return false
		}
		f.events = append(f.events, s.events...)
		if !slices.Contains(f.subjects(), s.Who) {
			f.mergedSubjects = append(f.subjects(), s.Who)
			subjects, _ := collapseNameRanges(f.mergedSubjects)
			f.Who = strings.Join(subjects, ", ")
		}
		if n := len(f.mergedSubjects); n >= similarEntryCollapseThreshold {
			f.Who = FormatCountWithNoun(n, f.category.subjectNoun)
		}
		return true
	})
}

// mergeKey returns the entry's content without its subject, or "" if the timeline entry cannot be merged with others.
func (t *TimelineEntry) mergeKey(m *runIndex) string {
	if t.isSummary {
		return ""
	}
	switch t.category {
	case &trafficCategory:
		return fmt.Sprint(FormatClock(t.T), t.Lines)
	case &nodeLostCategory, &podRemovedCategory:
		var texts []string
		for _, e := range t.events {
			texts = append(texts, fmt.Sprint(e.Reason, e.How, e.Name, e.Wait.Round(time.Second), m.outcomeOfEvent(e)))
			if isKubeletNodeStatus(e) {
				texts = append(texts, kubeletReadyReason(e))
			}
		}
		return fmt.Sprint(slices.Compact(texts))
	}
	return ""
}

package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"ksim/sim"
)

// This file keeps the timeline of a large cluster short, in two passes. First, many events of one kind are summarized in a single entry.
// Then, if many similar entries remain, only the first is shown, with a count of the others.

// eventKind holds what events must have in common to be summarized together.
type eventKind struct {
	category    *eventCategory
	reason, how string
	detail      string
}

func (r *runIndex) kindOfEvent(e *sim.Event) eventKind {
	k := eventKind{category: eventCategoryOf(e), reason: e.Reason, how: e.How, detail: r.outcomeOfEvent(e)}
	switch {
	case e.Reason == "TaintRemoved":
		k.detail = e.Name
	case e.Reason == "NodeNotReady":
		k.detail = kubeletReadyReason(e)
	case k.category == &evictionCategory:
		k.detail = fmt.Sprint(e.Name, e.Wait)
	// Distinguish by the kind of the created object, which is not always a pod: CronJobs create Jobs, and StatefulSets also create PVCs.
	case e.Reason == "SuccessfulCreate":
		k.detail = objectKind(e.Related)
	}
	return k
}

// outcomeOfEvent returns a key that tells apart events which have the same reason but must not be called similar: scaling up and scaling
// down, different taints, or containers with different exit statuses. It is "" for other events.
func (r *runIndex) outcomeOfEvent(e *sim.Event) string {
	switch e.Reason {
	case "TaintAdded": // A taint starts no eviction timers if it replaces another one, or if another one has started them.
		hasEarlierTimers := r.effectsOfTaints([]*sim.Event{e}).earlierTimerCount > 0
		return fmt.Sprint(e.Name, r.replacesOtherTaint(e), hasEarlierTimers)
	case "ScalingReplicaSet": // Total and Count are the replicas before and after.
		return fmt.Sprint(cmp.Compare(e.Count, e.Total))
	case "ContainerDied": // e.Count holds the container's exit status.
		return fmt.Sprint(e.Count)
	}
	return ""
}

// timelinePeriod identifies the time between two scenario steps. Events on different sides of a step are never summarized together.
type timelinePeriod struct {
	precedingSteps        int  // the number of scenario steps before the period
	isBeforeTimelineStart bool // the period precedes RunRecord.From
}

// similarEventGroup is a group of events that have the same eventKind and timelinePeriod. A large one is summarized.
type similarEventGroup struct {
	category *eventCategory
	events   []*sim.Event
}

// summarizeLargeEventGroups finds large groups of similar events, removes those events from their entries, and adds one summary entry for
// each burst of them. The entries must be sorted, and the result is sorted.
func summarizeLargeEventGroups(m *runIndex, entries []*TimelineEntry) []*TimelineEntry {
	type key struct {
		timelinePeriod
		eventKind
	}
	var stepTimes []time.Duration
	for _, s := range entries {
		if s.Act {
			stepTimes = append(stepTimes, s.T.Round(time.Microsecond))
		}
	}
	var crowds []*similarEventGroup
	byKey := map[key]*similarEventGroup{}
	for _, s := range entries {
		if s.Act || s.category == &etcdCategory || s.category.subjectNoun == "" && s.category != &defaultEventCategory {
			continue
		}
		for _, e := range s.events {
			at := m.sinceScenarioStart(e.T)
			steps, _ := slices.BinarySearch(stepTimes, at.Round(time.Microsecond)+1)
			k := key{timelinePeriod{steps, at < m.run.From}, m.kindOfEvent(e)}
			if byKey[k] == nil {
				byKey[k] = &similarEventGroup{category: s.category}
				crowds = append(crowds, byKey[k])
			}
			byKey[k].events = append(byKey[k].events, e)
		}
	}
	var summaries []*TimelineEntry
	moved := map[*sim.Event]bool{}
	for _, c := range crowds {
		if !c.isLarge(m) {
			continue
		}
		for _, wave := range c.splitAtLongPauses() {
			summaries = append(summaries, newSummaryEntry(m, c.category, wave))
		}
		for _, e := range c.events {
			moved[e] = true
		}
	}
	if summaries == nil {
		return entries
	}
	for _, s := range entries {
		if !s.Act && len(s.events) > 0 {
			s.events = slices.DeleteFunc(s.events, func(e *sim.Event) bool { return moved[e] })
			if len(s.events) == 0 {
				continue
			}
			s.T = m.sinceScenarioStart(s.events[0].T)
		}
		summaries = append(summaries, s)
	}
	sortTimelineEntries(m.run, summaries)
	return summaries
}

// isLarge reports whether the events are about many nodes or workloads, or about very many pods of a few.
func (g *similarEventGroup) isLarge(m *runIndex) bool {
	const manyObjects = 100 // A group of events about this many objects is large. A heuristic: more than the pods of a small cluster.
	subjects, objects := map[string]bool{}, map[string]bool{}
	for _, e := range g.events {
		subjects[g.category.subjectOfEvent(m, e)] = true
		objects[e.Object+" "+e.Related] = true
	}
	return len(subjects) >= similarEntryCollapseThreshold || len(objects) >= manyObjects
}

// splitAtLongPauses sorts the events by time and splits them at long gaps. If that gives more than three groups, it returns all events as
// one group.
func (g *similarEventGroup) splitAtLongPauses() [][]*sim.Event {
	// A gap longer than pause starts a new group, and most is the maximum number of groups. Both are heuristics. pause must exceed 100s, the
	// interval between node evictions at the default --secondary-node-eviction-rate.
	const pause, most = 2 * time.Minute, 3
	slices.SortStableFunc(g.events, func(a, b *sim.Event) int { return cmp.Compare(a.T, b.T) })
	var waves [][]*sim.Event
	first := 0
	for i, e := range g.events {
		if i+1 == len(g.events) || g.events[i+1].T.Sub(e.T) > pause {
			waves = append(waves, g.events[first:i+1:i+1])
			first = i + 1
		}
	}
	if len(waves) > most {
		return [][]*sim.Event{g.events}
	}
	return waves
}

func newSummaryEntry(m *runIndex, category *eventCategory, events []*sim.Event) *TimelineEntry {
	var subjects namesWithSameKey[string]
	for _, e := range events {
		subjects.recordEvent(m.countedSubject(category, category.subjectOfEvent(m, e)), nil)
	}
	s := &TimelineEntry{T: m.sinceScenarioStart(events[0].T), category: category, events: events, mergedSubjects: subjects.names,
		isSummary: true}
	noun := category.subjectNoun
	switch first := events[0]; {
	case noun != "":
	case first.Level == sim.LevelFault, first.Component == "systemd":
		noun = "machine"
	default:
		noun = cmp.Or(objectKind(first.Object), "object")
	}
	s.Who = JoinNames(subjects.names)
	if n := len(subjects.names); n > 2 {
		s.Who = FormatCountWithNoun(n, noun)
	}
	return s
}

// countedSubject returns the name under which a summary counts a subject. All Jobs of a CronJob count as one workload, the CronJob.
func (r *runIndex) countedSubject(category *eventCategory, subject string) string {
	if category.subjectNoun != "workload" {
		return subject
	}
	if r.cronJobByJob == nil {
		r.cronJobByJob = map[string]string{}
		for _, p := range r.run.Pods {
			if p.TopLevelWorkload() != p.Workload {
				r.cronJobByJob[r.workloadLabel(p.Owner)] = r.WorkloadLabel(p)
			}
		}
	}
	return cmp.Or(r.cronJobByJob[subject], subject)
}

// describeSimilarEvents describes an entry that holds many events of one kind.
func describeSimilarEvents(m *runIndex, s *TimelineEntry) []Line {
	first, last := s.events[0], s.lastEventTime()
	n := len(s.events)
	var lines []Line
	switch wording, _ := wordingForEvent(first); {
	case s.category == &podReplacementCategory && objectKind(first.Related) == "pod":
		return m.summarizeCreatedPods(s)
	case s.category == &evictionCategory:
		lines = describeEviction(m, s)
		for _, e := range s.events { // Use the time of the actual deletion, which can be long after the eviction event if the controller is throttled.
			if p := m.podAt(e.Object, e.T); p != nil && p.MarkedForDeletionAt != neverHappenedTime {
				last = max(last, p.MarkedForDeletionAt)
			}
		}
	case s.category == &nodeLostCategory, first.Reason == "NodeReady":
		lines = s.category.describe(m, s)
	case s.category == &workloadPodRemovalCategory:
		return describePodRemoval(m, s)
	case wording.Fault != "":
		lines = []Line{{textToneForEvent(first), InflectForCount(len(s.subjects()), wording.Fault)}}
	case first.Reason == "Scheduled":
		lines = []Line{{TonePlain, InflectForCount(n, "{n} {pod is assigned to a node|pods are assigned to nodes}")}}
	default:
		text := func(e *sim.Event) string {
			_, text := s.eventText(e)
			return text
		}
		firstText := text(first)
		if !slices.ContainsFunc(s.events, func(e *sim.Event) bool { return text(e) != firstText }) {
			return describeEventMessages(m, s)
		}
		if first.Reason == "EvictionRefused" {
			return m.summarizeRefusedEvictions(s)
		}
		example := &TimelineEntry{T: s.T, events: s.events[:1]}
		more := fmt.Sprintf("and %s (%s)%s", FormatCountWithNoun(n-1, "similar event"), first.Reason, m.lastTimeSuffix(s, last))
		return append(describeEventMessages(m, example), Line{ToneDetail, more})
	}
	if until := FormatClock(m.sinceScenarioStart(last)); len(lines) > 0 && until != FormatClock(s.T) {
		lines = slices.Insert(lines, 1, Line{ToneDetail, describeRepetitions(s) + "the last at " + until})
	}
	return lines
}

// describeRepetitions returns a phrase such as "up to 4 times per node, " for a summary in which nodes are lost, tainted or ready more than
// once. Otherwise it returns "".
func describeRepetitions(s *TimelineEntry) string {
	if !slices.Contains([]string{"NodeNotReady", "NodeReady", "TaintAdded"}, s.events[0].Reason) {
		return ""
	}
	timesByNode := map[string]int{}
	most := 0
	for _, e := range s.events {
		timesByNode[e.Object]++
		most = max(most, timesByNode[e.Object])
	}
	if most == 1 {
		return ""
	}
	return fmt.Sprintf("up to %d times per node, ", most)
}

// lastTimeSuffix returns a phrase such as ", the last at 5:10", or "" if that is the time of the entry.
func (r *runIndex) lastTimeSuffix(s *TimelineEntry, last sim.Time) string {
	if clock := FormatClock(r.sinceScenarioStart(last)); clock != FormatClock(s.T) {
		return ", the last at " + clock
	}
	return ""
}

// summarizeCreatedPods counts the pods that controllers created, by what became of them.
func (r *runIndex) summarizeCreatedPods(s *TimelineEntry) []Line {
	var replacements, ready, deleted, late, doomed int
	var lastReady sim.Time
	var longestWait time.Duration
	var unscheduled []*PodLifecycle
	for _, e := range s.events {
		p := r.podAt(e.Related, e.T)
		if p == nil {
			continue
		}
		if r.predecessorByPod[p] != nil {
			replacements++
		}
		if p.ReadyAt != neverHappenedTime {
			ready++
			lastReady = max(lastReady, p.ReadyAt)
		}
		if p.isDeletedBeforeReady() {
			deleted++
		}
		if p.ScheduledAt == neverHappenedTime {
			unscheduled = append(unscheduled, p)
			continue
		}
		if p.isScheduledLate() {
			late++
			longestWait = max(longestWait, p.ScheduledAt.Sub(p.CreatedAt))
		}
		halted := !r.isPoweredOn(p.Node, p.ScheduledAt) || slices.ContainsFunc(r.At(FaultChange, p.Node, p.ScheduledAt).Faults, haltsMachine)
		if halted && r.At(NodeChange, p.Node, p.ScheduledAt).State == NodeReady {
			doomed++
		}
	}
	n := len(s.events)
	text := InflectForCount(n, "{n} {pod is|pods are} created")
	if replacements == n {
		text = InflectForCount(n, "{n} replacement {pod is|pods are} created")
	} else if replacements > 0 {
		text += InflectForCount(replacements, " ({n} as {a replacement|replacements})")
	}
	lines := []Line{{ToneRecovery, text + r.lastTimeSuffix(s, s.lastEventTime())}}
	add := func(count int, tone TextTone, text, more string) {
		if count > 0 {
			lines = append(lines, Line{tone, InflectForCount(count, text) + more})
		}
	}
	add(doomed, ToneFailure, "{n} {is assigned to a node that is down but still shows|are assigned to nodes that are down but still show} as Ready", "")
	add(late, ToneFailure, "{n} {waits|wait} for a node, for up to ", FormatDuration(longestWait))
	for _, group := range r.groupBySchedulingFailure(unscheduled) {
		add(len(group.pods), ToneFailure, "{n} {has|have} not been assigned to a node", group.why)
	}
	add(deleted, ToneDetail, "{n} {is deleted before it is|are deleted before they are} ready", "")
	add(ready, ToneRecovery, "{n} {becomes|become} ready by ", FormatClock(r.sinceScenarioStart(lastReady)))
	return lines
}

// similarEntryCollapseThreshold is the number of similar timeline entries from which only the first is shown. A heuristic: a zone of a small
// cluster is still listed node by node.
const similarEntryCollapseThreshold = 10

// collapseSimilarEntries keeps only the first of many similar timeline entries between two steps, and adds a summary of the rest.
func collapseSimilarEntries(m *runIndex, entries []*TimelineEntry) {
	type key struct {
		timelinePeriod
		category *eventCategory
		tone     TextTone
	}
	steps, groups := 0, map[key][]*TimelineEntry{}
	for _, s := range entries {
		if s.Act {
			steps++
		} else if s.category.subjectNoun != "" && len(s.Lines) > 0 && !s.isSummary {
			k := key{timelinePeriod{steps, s.T < m.run.From}, s.category, s.Lines[0].Tone}
			groups[k] = append(groups[k], s)
		}
	}
	for _, group := range groups { // any order: no timeline entry is in two groups
		if len(group) < similarEntryCollapseThreshold {
			continue
		}
		parts := map[string][]*TimelineEntry{}
		hasSeveralSubjects := slices.ContainsFunc(group, func(s *TimelineEntry) bool { return s.Who != group[0].Who })
		for _, s := range group {
			kind := m.outcomeOfEntry(s)
			if hasSeveralSubjects {
				kind += textSetKey(s.events, func(e *sim.Event) string { return e.Reason + "/" + e.How + "/" + m.outcomeOfEvent(e) })
			} else if s.category == &nodeReadyCategory {
				kind = fmt.Sprint(s.Lines)
			}
			parts[kind] = append(parts[kind], s)
		}
		for _, all := range parts { // any order: no timeline entry is in two parts
			if len(all) == 1 {
				continue
			}
			all[0].Lines = append(all[0].Lines, Line{ToneDetail, m.summarizeCollapsedEntries(all)})
			all[0].Lines = append(all[0].Lines, m.describePendingPodsOfCollapsedEntries(all)...)
			for _, s := range all[1:] {
				s.Lines = nil
			}
		}
	}
}

// outcomeOfEntry returns a key that tells apart entries whose events are alike, but have different consequences. The entry that is shown
// states those consequences, so it must not stand for the others.
func (r *runIndex) outcomeOfEntry(s *TimelineEntry) string {
	switch s.category {
	case &nodeLostCategory:
		effects := r.effectsOfTaints(filter(s.events, func(e *sim.Event) bool { return e.Reason == "TaintAdded" }))
		return fmt.Sprint(slices.Compact(slices.Sorted(slices.Values(effects.waits))), effects.earlierTimerCount > 0)
	case &nodeReadyCategory:
		return fmt.Sprint(r.podsAfterOutages(s).anyEvicted, len(r.nodesThatStayTainted(s)) > 0)
	case &podReplacementCategory:
		isSlow := func(p *PodLifecycle) bool { return p.isSlowToBecomeReady() && !p.isScheduledLate() } // Pending pods get a line of their own.
		return fmt.Sprint(slices.ContainsFunc(r.podsCreatedIn([]*TimelineEntry{s}), isSlow))
	}
	return kindOfOutage(s)
}

// kindOfOutage returns a key that keeps outages from being collapsed if one is brief and the other is not, if only one is still going on,
// or if only one has a phase in which all requests fail. It returns "" for a brief outage, and for an entry that is not about an outage.
func kindOfOutage(s *TimelineEntry) string {
	switch {
	case s.outage == nil:
		return ""
	case s.outage.Ongoing:
		return fmt.Sprint("ongoing ", s.isTotalOutage)
	case s.outage.LongestGap >= shortOutageThreshold:
		return fmt.Sprint("lasting ", s.isTotalOutage)
	}
	return ""
}

// textSetKey returns a key that is equal for two lists of events if textOf gives the same set of texts for both.
func textSetKey(events []*sim.Event, textOf func(*sim.Event) string) string {
	var texts []string
	for _, e := range events {
		texts = append(texts, textOf(e))
	}
	slices.Sort(texts)
	return fmt.Sprintf("%q", slices.Compact(texts))
}

// contentKey returns a key that is equal for entries that say the same, apart from names and times.
func (r *runIndex) contentKey(s *TimelineEntry) string {
	if len(s.events) == 0 {
		return fmt.Sprint(s.Lines)
	}
	return textSetKey(s.events, func(e *sim.Event) string {
		switch s.category {
		case &nodeLostCategory:
			return fmt.Sprint(r.kindOfEvent(e).detail, e.Wait.Round(time.Second)) // Nodes wait for a rate limit for different times.
		case &nodeReadyCategory, &workloadPodRemovalCategory:
			return r.kindOfEvent(e).detail
		case &evictionCategory:
			if p := r.podAt(e.Object, e.T); p != nil { // Include the owner's kind, because it determines whether the pod is replaced.
				return r.kindOfEvent(e).detail + objectKind(p.Owner)
			}
		case &podReplacementCategory:
			if p := r.podAt(e.Related, e.T); p != nil {
				return fmt.Sprint(r.predecessorByPod[p] != nil, p.ScheduledAt != neverHappenedTime, p.isScheduledLate(), p.ReadyAt != neverHappenedTime,
					p.minutesUntilReady(), r.schedulingFailureKey(p))
			}
		case &rolloutCategory:
			return fmt.Sprint(e.Total, e.Count)
		}
		_, text := s.eventText(e)
		return text
	})
}

// podIdentity is a map key that stands for one pod.
type podIdentity struct {
	name      string
	lifecycle *PodLifecycle // tells apart the pods that a StatefulSet creates under one name; nil if the pod was not recorded
}

// summarizeCollapsedEntries says how many similar timeline entries followed the first one, and until when.
func (r *runIndex) summarizeCollapsedEntries(all []*TimelineEntry) string {
	subjects, pods := map[string]bool{}, map[podIdentity]bool{}
	var until, longestOutage time.Duration
	shown := 0 // the number of subjects of the first entry
	for i, s := range all {
		until = max(until, s.T)
		if s.outage != nil {
			longestOutage = max(longestOutage, s.outage.LongestGap)
		}
		for _, who := range s.subjects() {
			subjects[r.countedSubject(s.category, who)] = true
		}
		if i == 0 {
			shown = len(subjects)
		}
		for _, e := range s.events {
			until = max(until, r.sinceScenarioStart(e.T))
			for _, object := range []string{e.Object, e.Related} {
				if objectKind(object) == "pod" {
					pods[podIdentity{object, r.podAt(object, e.T)}] = true
					break // Count one pod per event. If an event names a second pod, that pod is only the cause, such as the preemptor.
				}
			}
		}
	}
	text := "and so on"
	if others := len(subjects) - shown; others > 0 {
		text = "and the same for "
		first := r.contentKey(all[0])
		if slices.ContainsFunc(all[1:], func(s *TimelineEntry) bool { return r.contentKey(s) != first }) {
			text = "and similar events for "
		}
		text += FormatCountWithNoun(others, "more "+all[0].category.subjectNoun)
	}
	text += " until " + FormatClock(until)
	if first := all[0].outage; first != nil && longestOutage >= shortOutageThreshold && longestOutage > first.LongestGap {
		text += "; at worst, no request succeeded for " + FormatDuration(longestOutage)
	}
	if n := len(pods); n > 0 {
		text += ", " + FormatCountWithNoun(n, "pod") + " in total"
	}
	if n := r.countNewPodsNeverReady(all); n > 0 {
		text += InflectForCount(n, ", of which {n} {has|have} not become ready")
	}
	if created := r.podsCreatedIn(all); slices.ContainsFunc(created, (*PodLifecycle).isSlowToBecomeReady) {
		var lastReady sim.Time
		for _, p := range created {
			if p.ReadyAt != neverHappenedTime {
				lastReady = max(lastReady, p.ReadyAt)
			}
		}
		text += "; the last to become ready does so at " + FormatClock(r.sinceScenarioStart(lastReady))
	}
	return text
}

// podsCreatedIn returns the pods that were created in the given entries.
func (r *runIndex) podsCreatedIn(entries []*TimelineEntry) (pods []*PodLifecycle) {
	seen := map[*PodLifecycle]bool{}
	for _, s := range entries {
		for _, e := range s.events {
			if p := r.podAt(e.Related, e.T); e.Reason == "SuccessfulCreate" && p != nil && !seen[p] {
				seen[p] = true
				pods = append(pods, p)
			}
		}
	}
	return pods
}

// countNewPodsNeverReady counts the pods that were created in the given entries, and have neither become ready nor succeeded in a Job.
func (r *runIndex) countNewPodsNeverReady(entries []*TimelineEntry) int {
	return len(filter(r.podsCreatedIn(entries), func(p *PodLifecycle) bool {
		succeeded := p.finishedAt != 0 && p.TerminatedAt == 0
		return p.ReadyAt == neverHappenedTime && !succeeded
	}))
}

// describePendingPodsOfCollapsedEntries returns lines about the new pods in the entries that had to wait for a node, one for each reason.
// It returns nil if there are none, or if the first entry, which is the only one shown, is about such pods alone and has their only reason.
func (r *runIndex) describePendingPodsOfCollapsedEntries(all []*TimelineEntry) []Line {
	end := r.run.Start.Add(r.run.Duration)
	waitOf := func(p *PodLifecycle) time.Duration {
		return min(p.ScheduledAt, p.MarkedForDeletionAt, p.RemovedAt, end).Sub(p.CreatedAt)
	}
	wasPending := func(p *PodLifecycle) bool { return waitOf(p) > podPendingThreshold }
	groups := r.groupBySchedulingFailure(filter(r.podsCreatedIn(all), wasPending))
	if shown := r.podsCreatedIn(all[:1]); len(groups) == 1 && len(filter(shown, wasPending)) == len(shown) {
		return nil
	}
	var lines []Line
	for _, group := range groups {
		var longest time.Duration
		for _, p := range group.pods {
			longest = max(longest, waitOf(p))
		}
		text := InflectForCount(len(group.pods), "{n} of the new pods {is|are} Pending")
		if len(filter(group.pods, (*PodLifecycle).isScheduledLate)) == len(group.pods) {
			text += " for up to " + FormatDuration(longest)
		}
		lines = append(lines, Line{ToneFailure, text + group.why})
	}
	return lines
}

// pendingPodGroup holds pods that had to wait for a node for the same reason.
type pendingPodGroup struct {
	pods []*PodLifecycle
	why  string // the end of a sentence, such as "; at first: 0/3 nodes are available: ..."; "" if no reason is known
}

// groupBySchedulingFailure groups pods by the reason why they first fitted no node, in the order of the pods. Pods without a known
// reason, and those with further reasons than the first three, form a last group.
func (r *runIndex) groupBySchedulingFailure(pods []*PodLifecycle) []pendingPodGroup {
	const mostReasons = 3
	var groups []pendingPodGroup
	var keys []string
	var rest pendingPodGroup
	for _, p := range pods {
		key := r.schedulingFailureKey(p)
		switch i := slices.Index(keys, key); {
		case i >= 0:
			groups[i].pods = append(groups[i].pods, p)
		case key != "" && len(keys) < mostReasons:
			keys = append(keys, key)
			groups = append(groups, pendingPodGroup{[]*PodLifecycle{p}, "; at first: " + eventSentence(r.initialSchedulingFailure(p))})
		default:
			rest.pods = append(rest.pods, p)
			if key != "" {
				rest.why = ", for other reasons"
			}
		}
	}
	if len(rest.pods) > 0 {
		groups = append(groups, rest)
	}
	return groups
}

// schedulingFailureKey returns a key that is equal for pods that the same filters of the scheduler kept off the nodes at first, whatever
// the numbers of nodes. It is "" if the pod did not have to wait, or if no attempt to schedule it was recorded.
func (r *runIndex) schedulingFailureKey(p *PodLifecycle) string {
	failure := r.initialSchedulingFailure(p)
	if failure == nil {
		return ""
	}
	// The scheduler sorts the reasons together with their numbers, so their order varies.
	words := strings.FieldsFunc(failure.Name, func(c rune) bool { return !unicode.IsLetter(c) })
	slices.Sort(words)
	return cmp.Or(strings.Join(words, " "), "error") // Name is empty after an error of the scheduler.
}

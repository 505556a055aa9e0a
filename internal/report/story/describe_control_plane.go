package story

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/controlplane"
)

// describeEtcd describes what happened to etcd members. It omits what a new leader implies (that it serves clients and
// that quorum is back), and brief leadership of a member that then stopped.
func describeEtcd(m *runIndex, s *TimelineEntry) []Line {
	plain := func(e *sim.Event) bool {
		return slices.ContainsFunc(s.events, func(o *sim.Event) bool {
			switch e.Reason {
			case "MemberReady":
				return o.Reason == "BecameLeader" && o.Object == e.Object
			case "QuorumRegained":
				return o.Reason == "BecameLeader"
			case "BecameLeader", "SteppedDown":
				return o.Reason == "MemberStopped" && o.Object == e.Object && o.T >= e.T
			}
			return false
		})
	}
	return describeEventMessages(m, &TimelineEntry{Who: s.Who, events: slices.DeleteFunc(slices.Clone(s.events), plain)})
}

// describeLoadBalancer describes which API servers a load balancer sends requests to.
func describeLoadBalancer(m *runIndex, s *TimelineEntry) []Line {
	last := s.events[len(s.events)-1]
	// Each node's proxy has its own health checks, and a node that is cut off sees other results than the rest.
	agrees := func(e *sim.Event) bool { return e.Count == last.Count && e.How == last.How }
	switch {
	case last.How == "FailsOpen":
		return m.withReportingProxies(filter(s.events, agrees), Line{ToneFailure, "no API server is healthy, so requests go to all of them"})
	case last.Count == 0 && last.How == "":
		return m.withReportingProxies(filter(s.events, agrees),
			Line{ToneFailure, "no API server passes its health check: no requests are forwarded"})
	}
	// One change that several proxies report is not a repetition.
	reporterOf := map[string]string{}
	distinct := *s
	distinct.events = filter(s.events, func(e *sim.Event) bool {
		change := e.Object + "/" + e.Reason + "/" + e.How
		reporterOf[change] = cmp.Or(reporterOf[change], e.Machine)
		return reporterOf[change] == e.Machine
	})
	return m.withReportingProxies(s.events, describeEventMessages(m, &distinct)...)
}

// withReportingProxies returns the lines, followed by one that names the nodes whose proxies reported the events. It adds nothing for a
// central load balancer, or if all proxies reported them.
func (r *runIndex) withReportingProxies(events []*sim.Event, lines ...Line) []Line {
	isCentral := events[0].Name == "" // Only the proxies on the nodes give their events a common name.
	if isCentral || r.run.Before == nil {
		return lines
	}
	var reporters []string
	proxies := 0
	for _, machine := range r.run.Before.Machines {
		if slices.ContainsFunc(events, func(e *sim.Event) bool { return e.Machine == machine.Name }) {
			reporters = append(reporters, machine.Name)
		}
		if slices.Contains(machine.Processes, events[0].Component) {
			proxies++
		}
	}
	if len(reporters) == 0 || len(reporters) == proxies {
		return lines
	}
	return append(lines, Line{ToneDetail, InflectForCount(len(reporters), "as seen by the {proxy|proxies} on ") + NamesOrCount(reporters)})
}

func describeUpgrade(m *runIndex, s *TimelineEntry) []Line {
	var parts []string
	for i, e := range s.events {
		part := displayName(e.Name)
		if i > 0 {
			part += " (" + FormatClock(m.sinceScenarioStart(e.T)) + ")"
		}
		parts = append(parts, part)
	}
	text := "kubeadm upgrades its " + parts[0]
	if len(parts) > 1 {
		text += ", then its " + joinTruncatedList(parts[1:], len(parts))
	}
	return []Line{{TonePlain, text}}
}

// occurredSoonAfter reports whether e occurred within the given time after an event with that reason and object on the same
// machine.
func (r *runIndex) occurredSoonAfter(e *sim.Event, within time.Duration, reason, object string) bool {
	return slices.ContainsFunc(r.eventsFor(reason, object), func(o *sim.Event) bool {
		return o.Machine == e.Machine && o.T <= e.T && e.T.Sub(o.T) < within
	})
}

// isUpgradeRestart reports whether an etcd member's event is part of a restart caused by a kubeadm upgrade.
func (r *runIndex) isUpgradeRestart(e *sim.Event) bool {
	// How long after the start of a member's upgrade its events count as part of it. A heuristic: by then, kubeadm has moved on to the next
	// component.
	const takes = time.Minute
	return objectKind(e.Object) == "etcdmember" && r.occurredSoonAfter(e, takes, "Upgrading", "pod/kube-system/etcd-"+objectBaseName(e.Object))
}

// isRepeatedFailure reports whether an etcd member failed to start for the same reason as on its previous attempt.
func (r *runIndex) isRepeatedFailure(e *sim.Event) bool {
	// The longest gap between consecutive start attempts. The kubelet waits up to 5 min (MaxContainerBackOff) between restarts.
	const pause = 6 * time.Minute
	return e.Reason == "MemberFailed" && slices.ContainsFunc(r.eventsFor(e.Reason, e.Object), func(o *sim.Event) bool {
		return o.Seq < e.Seq && o.Name == e.Name && e.T.Sub(o.T) < pause
	})
}

// isRepeatedRemoval reports whether e repeats an earlier MemberRemoved event. A removed etcd member emits one each time it is restarted.
func (r *runIndex) isRepeatedRemoval(e *sim.Event) bool {
	if e.Reason != "MemberRemoved" {
		return false
	}
	for _, o := range slices.Backward(r.eventsByObject[e.Object]) {
		if o.Seq < e.Seq && o.T >= r.run.Start && (o.Reason == "MemberRemoved" || o.Reason == "MemberReady") {
			return o.Reason == "MemberRemoved"
		}
	}
	return false
}

// precedesMemberExit reports whether e removes an etcd member that shuts down soon afterwards. The timeline then shows only the shutdown.
func (r *runIndex) precedesMemberExit(e *sim.Event) bool {
	const soon = 3 * time.Second // How soon after its removal the member must shut down. A heuristic: that normally takes one election timeout.
	return e.Reason == "MembershipChanged" && slices.ContainsFunc(r.eventsFor("MemberRemoved", e.Object), func(o *sim.Event) bool {
		return o.T >= e.T && o.T.Sub(e.T) < soon
	})
}

// isTransientExit reports whether an exit can be left out of the timeline because a control plane component exited once or twice and its
// supervisor restarted it. A heuristic: three exits indicate a lasting problem. A Killing event, as after a failed probe, does not count as
// an exit: it stays in the timeline because it explains the outage that follows.
func (r *runIndex) isTransientExit(e *sim.Event) bool {
	p := r.podAt(e.Object, e.T)
	isExit := e.Reason == "ContainerDied" || e.Reason == "ServiceExited"
	if !isExit || p != nil && objectKind(p.Owner) != "node" {
		return false
	}
	lostLock := func(e *sim.Event) bool { // losing leader election is reported separately
		// An exit this soon after a leader election event is attributed to it. A heuristic: the scheduler takes 5s to exit after it loses
		// leadership.
		const soon = 10 * time.Second
		return r.occurredSoonAfter(e, soon, "LeaderElection", "lease/kube-system/"+strings.TrimSuffix(objectBaseName(e.Object), "-"+e.Machine))
	}
	ended := func(o *sim.Event) bool { return o.Name == e.Name && o.T >= r.run.Start && !lostLock(o) }
	return lostLock(e) || len(filter(r.eventsFor(e.Reason, e.Object), ended)) < 3
}

// isNotableLeaderChange reports whether a leader election moved leadership to another machine, ended a long period without a leader, or
// followed the loss of the Lease. The timeline shows that loss, so the component would otherwise seem to stay stopped.
func (r *runIndex) isNotableLeaderChange(e *sim.Event) bool {
	if last := lastEventUntil(r.eventsFor("LeaderElection", e.Object), e.T-1); last != nil && controlplane.IsEndOfLeadership(last) {
		return true
	}
	const long = 30 * time.Second // How long a component must be leaderless for that to be notable. A heuristic: longer than a plain restart takes.
	var previous StateChange      // the latest change that had a leader
	since := r.run.Start
	for _, c := range r.changesByProperty[changeSeriesKey{LeaderChange, e.Component}] {
		if c.Time >= e.T {
			break
		}
		since = c.Time
		if !c.Leaderless() {
			previous = c
		}
	}
	return !previous.IsSoleLeader(objectBaseName(e.Related)) || e.T.Sub(since) > long
}

// withContextualWording returns e, unless its usual wording would be misleading in the cluster's state at that time. It then returns a copy
// that selects another variant in phrases.yaml, or has a longer message.
func (r *runIndex) withContextualWording(e *sim.Event) *sim.Event {
	if e.Reason == "ZoneStateChanged" {
		return r.withActualNodeCount(e)
	}
	if e.Reason != "LeaderElection" {
		return e
	}
	const longestRetryPeriod = 4400 * time.Millisecond // a leader election candidate retries after 2 s, plus up to 120% of jitter
	late := *e
	late.Setting = ""
	switch variant := eventWordingVariant(e); {
	case (variant == "Expired" || variant == "Own") && r.takeoverWaitedForEtcdAlarm(e, longestRetryPeriod):
		late.How = variant + "AfterAlarm"
	case variant == "Expired" && r.takeoverWaitedForAPI(e):
		late.How = "ExpiredInOutage"
	case variant == "Own" && r.followsAPIOutage(e, longestRetryPeriod):
		late.How = "OwnAfterOutage"
	default:
		return e
	}
	return &late
}

// hasNoReadyAPIServer reports whether the cluster has API servers, and none of them is ready at time t.
func (r *runIndex) hasNoReadyAPIServer(t sim.Time) bool {
	servers := r.NamesInState(APIServerChange, APIServerReady, APIServerNotReady)
	isReady := func(server string) bool { return r.At(APIServerChange, server, t).State == APIServerReady }
	return len(servers) > 0 && !slices.ContainsFunc(servers, isReady)
}

// followsAPIOutage reports whether an API server became ready within one retry period of the takeover e, after an outage that had begun at
// least one Lease duration before e. A server whose readiness only flaps does not count.
func (r *runIndex) followsAPIOutage(e *sim.Event, retryPeriod time.Duration) bool {
	for ago := retryPeriod; ago <= max(e.Wait, retryPeriod); ago += time.Second {
		if !r.hasNoReadyAPIServer(e.T.Add(-ago)) {
			return false
		}
	}
	return !r.hasNoReadyAPIServer(e.T.Add(retryPeriod))
}

// takeoverWaitedForAPI reports whether the takeover e was held up by an outage of the API rather than by the duration of the Lease: the Lease
// expired during an outage, and the API has been back for less than that duration.
func (r *runIndex) takeoverWaitedForAPI(e *sim.Event) bool {
	renewal := r.run.EventByID(e.Since)
	return renewal != nil && r.hasNoReadyAPIServer(renewal.T.Add(e.Wait)) && r.hasNoReadyAPIServer(e.T.Add(-e.Wait))
}

// takeoverWaitedForEtcdAlarm reports whether the takeover e was held up by an etcd alarm, which was disarmed after the Lease had expired
// and at most one retry period before e.
func (r *runIndex) takeoverWaitedForEtcdAlarm(e *sim.Event, retryPeriod time.Duration) bool {
	renewal := r.run.EventByID(e.Since)
	for o := range elementPointers(r.run.Trace) {
		if o.Reason == "AlarmDisarmed" && o.T <= e.T && e.T.Sub(o.T) <= retryPeriod && (renewal == nil || o.T.Sub(renewal.T) > e.Wait) {
			return true
		}
	}
	return false
}

// eventCategory defines how related events are grouped into timeline entries and described.
type eventCategory struct {
	name           string
	groupingWindow time.Duration // maximum gap between a subject's events within one timeline entry; a heuristic per category
	subjectOfEvent func(*runIndex, *sim.Event) string
	describe       func(*runIndex, *TimelineEntry) []Line
	subjectNoun    string // noun for counting subjects when many similar timeline entries are collapsed; "" disables collapsing
}

// eventCategoryOf returns the category of an event. Events with an unknown reason get a category that shows their own message.
func eventCategoryOf(e *sim.Event) *eventCategory {
	if e.Component == "kube-vip" {
		return &virtualIPCategory
	}
	if t := eventCategoriesByReason[e.Reason]; t != nil && (t != &workloadPodRemovalCategory || objectKind(e.Related) == "pod") {
		return t
	}
	switch objectKind(e.Object) {
	case "pod":
		return &podLifecycleCategory
	case "etcdmember":
		return &etcdCategory
	}
	return &defaultEventCategory
}

var eventCategoriesByReason = map[string]*eventCategory{
	"NodeNotReady": &nodeLostCategory, "PodsMarkedNotReady": &nodeLostCategory, "TaintAdded": &nodeLostCategory,
	"NodeReady": &nodeReadyCategory, "TaintRemoved": &nodeReadyCategory, "NodeUnnoticed": &undetectedFailureCategory, "PodRemoved": &podRemovedCategory,
	"TaintManagerEviction": &evictionCategory, "NodeControllerEviction": &evictionCategory,
	"SuccessfulCreate": &podReplacementCategory, "ScalingReplicaSet": &rolloutCategory, "SuccessfulDelete": &workloadPodRemovalCategory,
	"LeaderElection": &leaderElectionCategory, "ServerUp": &loadBalancerCategory, "ServerDown": &loadBalancerCategory, "Upgrading": &upgradeCategory,
	"MembershipChanged": &membershipCategory,
}

var (
	nodeLostCategory  = eventCategory{"node lost", 3 * time.Second, nodeNameOfEvent, describeNodeLost, "node"}
	nodeReadyCategory = eventCategory{"node back", 6 * time.Second, nodeNameOfEvent, describeNodeReady, "node"}
	evictionCategory  = eventCategory{"eviction", 2 * time.Second, nodeNameOfEvent, describeEviction, "node"}

	podReplacementCategory     = eventCategory{"replacement", 2 * time.Second, workloadNameOfEvent, describeReplacementPods, "workload"}
	rolloutCategory            = eventCategory{"rollout", 30 * time.Second, workloadNameOfEvent, describeRollout, "workload"}
	workloadPodRemovalCategory = eventCategory{"removal", 2 * time.Second, workloadNameOfEvent, describePodRemoval, "workload"}
	podLifecycleCategory       = eventCategory{"pod life", 5 * time.Second, workloadNameOfEvent, describeEventMessages, "workload"}
	podRemovedCategory         = eventCategory{"pod end", 5 * time.Second, nodeNameOfEvent, describeEventMessages, "node"}
	undetectedFailureCategory  = eventCategory{"unnoticed", 2 * time.Second, constantSubjectFunc("nodes"), describeEventMessages, ""}
	leaderElectionCategory     = eventCategory{"leadership", 10 * time.Second, machineNameOfEvent, describeEventMessages, ""}
	virtualIPCategory          = eventCategory{"address", time.Second, machineNameOfEvent, describeEventMessages, ""}
	loadBalancerCategory       = eventCategory{"balancing", 5 * time.Second, balancerNameOfEvent, describeLoadBalancer, ""}
	upgradeCategory            = eventCategory{"upgrading", 90 * time.Second, machineNameOfEvent, describeUpgrade, ""}
	etcdCategory               = eventCategory{"etcd", 2 * time.Second, constantSubjectFunc("etcd"), describeEtcd, "member"}
	membershipCategory         = eventCategory{"membership", 0, constantSubjectFunc("etcd"), describeEventMessages, ""}
	defaultEventCategory       = eventCategory{"plain", 2 * time.Second, objectNameOfEvent, describeEventMessages, ""}

	// Categories for timeline entries whose lines are set when they are created.
	trafficCategory    = eventCategory{name: "traffic", subjectNoun: "probe"}
	authorNoteCategory = eventCategory{name: "given"}
)

// nodeNameOfEvent returns the node that an event is about, or the node of the event's pod.
func nodeNameOfEvent(m *runIndex, e *sim.Event) string {
	if objectKind(e.Related) == "node" {
		return objectBaseName(e.Related)
	}
	if p := m.podAt(e.Object, e.T); p != nil && p.Node != "" {
		return p.Node
	}
	return objectBaseName(e.Object)
}

// workloadNameOfEvent returns the user-facing name of the workload that an event is about, such as "web".
func workloadNameOfEvent(m *runIndex, e *sim.Event) string {
	if p := m.podAt(e.Object, e.T); p != nil {
		return m.workloadLabel(p.workloadObject())
	}
	return m.workloadLabel(m.workloadOf(e.Object))
}

func constantSubjectFunc(who string) func(*runIndex, *sim.Event) string {
	return func(*runIndex, *sim.Event) string { return who }
}

func machineNameOfEvent(_ *runIndex, e *sim.Event) string {
	if objectKind(e.Related) == "machine" {
		return objectBaseName(e.Related)
	}
	return cmp.Or(e.Machine, displayName(e.Component))
}

// balancerNameOfEvent returns the load balancer's name, so that the proxies on all nodes share one timeline entry.
func balancerNameOfEvent(m *runIndex, e *sim.Event) string {
	return cmp.Or(e.Name, machineNameOfEvent(m, e))
}

func objectNameOfEvent(m *runIndex, e *sim.Event) string {
	of := objectKind(e.Object)
	switch {
	case of == "machine" && e.Level == sim.LevelFault:
		return objectBaseName(e.Object)
	case of == "process" && e.Level == sim.LevelFault: // the object has the form process/cp-1/etcd
		return strings.Split(e.Object, "/")[1]
	case e.Level == sim.LevelFault: // the fault's message already names its target
		return ""
	case e.Component == "systemd":
		return e.Machine
	case of == "replicaset":
		return workloadNameOfEvent(m, e)
	case of == "persistentvolume": // generated volume names are long and uninformative
		return "volume"
	case of == "controller": // only the node lifecycle controller emits events whose object is a controller
		return "nodes"
	}
	name := m.workloadLabel(e.Object)
	return cmp.Or(displayName(name), e.Machine, displayName(e.Component))
}

// describeHiddenEvents counts the events that an entry has no room for. It calls them "like these" only if they all have the same
// event reason as the last line that is shown. Otherwise it gives a count for each reason.
func describeHiddenEvents(shown, hidden namesByKey[string]) string {
	total, countByReason := 0, map[string]int{}
	for _, g := range hidden {
		total += g.count
		countByReason[g.firstEvent.Reason] += g.count
	}
	text := "and " + FormatCountWithNoun(total, "more event")
	reasons := slices.Sorted(maps.Keys(countByReason)) // any order: the keys are sorted
	if len(reasons) == 1 && shown[len(shown)-1].firstEvent.Reason == reasons[0] {
		return text + " like these"
	}
	var counts []string
	for _, reason := range reasons {
		counts = append(counts, formatThousands(countByReason[reason])+" "+reason)
	}
	return text + " (" + strings.Join(counts, ", ") + ")"
}

// describeEventMessages describes an entry's events using phrases.yaml or their own messages. Events with the same text
// share a line.
func describeEventMessages(m *runIndex, s *TimelineEntry) []Line {
	const most = 4
	var namesByPhrase namesByKey[string]
	for _, e := range s.events {
		e = m.withContextualWording(e)
		name, text := s.eventText(e)
		if objectKind(e.Object) == "pod" && name == objectBaseName(e.Object) {
			name = m.ObjectLabel(e.Object) // The label adds the namespace if the pod's name alone is ambiguous.
		}
		namesByPhrase.addWithEvent(text, name, e)
	}
	var lines []Line
	for i, g := range namesByPhrase {
		if i == most && len(namesByPhrase) > most+1 {
			return append(lines, Line{ToneDetail, describeHiddenEvents(namesByPhrase[:most], namesByPhrase[most:])})
		}
		text := g.key
		p, _ := wordingForEvent(g.firstEvent)
		switch {
		case p.Past != "":
			text = JoinNames(g.names) + " " + conjugateForCount(len(g.names), text)
			if objectBaseName(g.names[0]) != objectBaseName(g.firstEvent.Object) { // the name is a component of the entry's machine
				text = "its " + text
			}
		case len(g.names) > 0:
			text = joinTruncatedList(g.names, most) + ": " + text
		}
		if p.Past == "" || g.firstEvent.Wait > 0 {
			text += timeoutSettingSuffix(g.firstEvent)
		}
		oncePerSubject := len(namesByPhrase) == 1 && g.count == len(s.mergedSubjects)
		if g.count > max(len(g.names), 1) && !oncePerSubject {
			until := ""
			if last := FormatClock(m.sinceScenarioStart(g.lastEvent.T)); last != FormatClock(m.sinceScenarioStart(g.firstEvent.T)) {
				until = ", last at " + last
			}
			text += fmt.Sprintf(" (%d times%s)", g.count, until)
		} else if g.firstEvent.Reason != "LeaderElection" {
			text += m.laterTimeSuffix(s, g)
		}
		lines = append(lines, m.withLeaderTimes(Line{textToneForEvent(g.firstEvent), text}, s, g)...)
	}
	return lines
}

// withLeaderTimes adds the time of each leader election event in g to the line that describes them, unless all happened at the time of the
// entry. A machine's controller manager and scheduler share an entry, but their timers are independent, and other entries refer to the
// individual times.
func (r *runIndex) withLeaderTimes(line Line, s *TimelineEntry, g *namesWithSameKey[string]) []Line {
	clockOf := func(e *sim.Event) string { return FormatClock(r.sinceScenarioStart(e.T)) }
	if g.firstEvent.Reason != "LeaderElection" || g.count > len(g.names) || clockOf(g.lastEvent) == clockOf(s.events[0]) {
		return []Line{line}
	}
	if g.count == 1 {
		return []Line{{line.Tone, "at " + clockOf(g.firstEvent) + ", " + line.Text}}
	}
	var times []string
	for _, e := range s.events {
		if name, text := s.eventText(r.withContextualWording(e)); text == g.key {
			times = append(times, "the "+name+" at "+clockOf(e))
		}
	}
	return []Line{line, {ToneDetail, strings.Join(times, ", ")}}
}

// minReportedEventDelay is how much later than its entry an event must be for the report to give its time. A heuristic: about the time that
// it takes to read an entry.
const minReportedEventDelay = 3 * time.Second

// laterTimeSuffix says when the events of a line happened, if that was noticeably later than the time of their entry.
func (r *runIndex) laterTimeSuffix(s *TimelineEntry, g *namesWithSameKey[string]) string {
	if g.lastEvent.T.Sub(s.events[0].T) < minReportedEventDelay {
		return ""
	}
	last := FormatClock(r.sinceScenarioStart(g.lastEvent.T))
	if last == FormatClock(r.sinceScenarioStart(g.firstEvent.T)) {
		return " (at " + last + ")"
	}
	return " (the last at " + last + ")"
}

// eventText returns the subject and text for an event. name is "" if the entry's subject or the text already identifies
// it.
func (t *TimelineEntry) eventText(e *sim.Event) (name, text string) {
	name, text = objectBaseName(e.Object), eventSentence(e)
	part := strings.TrimSuffix(name, "-"+t.Who) // strip the machine suffix from the name of a static pod
	p, _ := wordingForEvent(e)
	switch {
	case p.Past != "":
		return displayName(part), expandWordingPlaceholders(p.Past, e)
	case p.Fault != "" && t.Who == name:
		return "", InflectForCount(1, p.Fault)
	case objectKind(e.Object) == "pod" && objectBaseName(t.Who) != name && part == name:
		return name, text
	case objectKind(e.Object) == "pod" && part != name && !strings.Contains(text, part) && !strings.Contains(text, displayName(part)):
		return part, text
	}
	return "", text
}

package story

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/layout"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// CausalChainStep is one link of a causal chain, which leads from an effect back to its root cause. Time is the time since the scenario
// started.
type CausalChainStep struct {
	Event sim.Event
	Time  time.Duration
	// DelayToEffect is the delay between this event and its effect, the previous link. It is 0 for the first link.
	DelayToEffect time.Duration
	// OnlyStartedTimer is set if the event is not a cause, but only started a timer that the previous link waited for.
	OnlyStartedTimer bool
	// TimerDuration is the wait that began with this event and ended with the previous link, and TimerSetting names the setting that
	// controls it. TimerSetting is "" if there was no wait.
	TimerDuration time.Duration
	TimerSetting  string

	extraDelayReason   string        // why the delay was longer than TimerSetting alone explains, such as a rate limit
	omittedRepeatCount int           // the number of earlier events like this one that the chain leaves out
	firstRepeatTime    time.Duration // the time of the earliest event counted in repeats
	eventID            sim.EventID   // ID of the event on the chain; Event may be a more descriptive equivalent
}

// CausalChain follows the causes of an event back to the command, fault or scenario start that it originates from.
// Unimportant intermediate events are omitted unless all is set.
func CausalChain(run *RunRecord, id sim.EventID, all bool) []CausalChainStep {
	chain := run.CausesOf(id)
	var links []CausalChainStep
	for i, e := range chain {
		shown := e
		if !all {
			shown = descriptiveEventFor(run.Trace, e)
		}
		if shown.Reason == "LeaderElection" {
			shown = newRunIndex(run).withContextualWording(shown)
		}
		first, last := i == 0, i == len(chain)-1
		if all || first || last || shown.Level >= sim.LevelSignificant || hasDelayedEffect(chain, i) || hardware.IsConfigurationEvent(e) ||
			slices.ContainsFunc(chain[:i], func(later *sim.Event) bool { return later.Since == e.Seq }) {
			links = append(links, CausalChainStep{Event: *shown, Time: shown.T.Sub(run.Start), eventID: e.Seq})
		}
		if !all && e.IsUserAction() { // The chain ends at the user's command.
			break
		}
	}
	links = slices.CompactFunc(links, func(a, b CausalChainStep) bool { // a fault emits one event per affected machine
		return a.Event.Seq == b.Event.Seq || !all && a.Event.IsFault() && b.Event.IsFault() && a.Time == b.Time
	})
	if n := len(links); n > 1 && !all && links[n-1].Event.IsUserAction() && links[n-2].Event.IsFault() {
		links = links[:n-1] // Drop the user command from the chain, because the fault's description already names it.
	}
	if !all {
		links = foldRestarts(links)
	}
	return insertTimerStartEvents(run, links)
}

// foldRestarts collapses the repeated failures and restarts of a container in a causal chain. It keeps the latest event of each kind, and
// counts the earlier exits and kills in its repeats field. The last link stays, because it shows how the failures began.
func foldRestarts(links []CausalChainStep) []CausalChainStep {
	var kept []CausalChainStep
	loopStart := 0 // the index in kept where the current sequence of events about one object starts
	for n, link := range links {
		e := &link.Event
		if len(kept) > 0 && kept[loopStart].Event.Object != e.Object {
			loopStart = len(kept)
		}
		i := slices.IndexFunc(kept[loopStart:], func(later CausalChainStep) bool {
			return later.Event.Reason == e.Reason && later.Event.Details == e.Details
		})
		recurs := slices.Contains([]string{"ContainerDied", "BackOff", "Started", "ContainerStarted", "Killing", "Unhealthy"}, e.Reason)
		if i < 0 || !recurs || n == len(links)-1 {
			kept = append(kept, link)
		} else if e.Reason == "ContainerDied" || e.Reason == "Killing" {
			kept[loopStart+i].omittedRepeatCount++
			kept[loopStart+i].firstRepeatTime = link.Time
		}
	}
	return kept
}

// failureResolvedBy returns the latest failure event that the recovery event end resolved for the same object. It
// returns nil if end is not a recovery or there was no failure.
func failureResolvedBy(run *RunRecord, end *sim.Event) *sim.Event {
	if end.Reason == "TaintRemoved" {
		if _, isLost := newRunIndex(run).notReadySince(objectBaseName(end.Object), end.T); isLost {
			return nil // The controller has only exchanged the taints not-ready and unreachable.
		}
	}
	lost := map[string]string{"NodeReady": "NodeNotReady", "TaintRemoved": "NodeNotReady", "ServerUp": "ServerDown",
		"RequestsSucceed": "RequestsFail", "QuorumRegained": "QuorumLost", "WebhookAnswers": "WebhookFails"}[end.Reason]
	for _, e := range slices.Backward(run.Trace) {
		if e.Object == end.Object && e.Reason == lost && e.T >= run.Start && e.Seq < end.Seq {
			return &e
		}
	}
	return nil
}

// descriptiveEventFor returns the timeline event that best describes a low-level write: one about the same object, from
// the same component at about the same time, that was caused by the write or shares its cause. It falls back to the
// write itself.
func descriptiveEventFor(trace []sim.Event, write *sim.Event) *sim.Event {
	if write.Level >= sim.LevelSignificant {
		return write
	}
	const near = sim.Time(200 * time.Millisecond)
	best := write
	// Search 200 events on either side. A heuristic: the event that describes a write is close to it in the trace.
	from := max(int(write.Seq)-200, 0)
	for i := from; i < min(int(write.Seq)+200, len(trace)); i++ {
		e := &trace[i]
		distance := max(e.T-write.T, write.T-e.T)
		if e.Level < sim.LevelSignificant || e.Object != write.Object || e.Component != write.Component || distance > near {
			continue
		}
		related := e.Cause == write.Seq || e.Cause == write.Cause
		// Prefer the event closest to the write, so that consecutive writes, such as removing and re-adding a taint, each get their own event.
		isCloser := distance < max(best.T-write.T, write.T-best.T) && best.T < write.T && best.Setting == ""
		if related && (best == write || isCloser || best.Setting == "" && e.Setting != "") {
			best = e
		}
	}
	return best
}

// CausesOf returns an event followed by its causes, ending with the root cause.
func (r *RunRecord) CausesOf(id sim.EventID) []*sim.Event {
	var chain []*sim.Event
	for e := r.EventByID(id); e != nil; e = r.EventByID(e.Cause) {
		chain = append(chain, e)
		if e.Cause >= e.Seq {
			break // A cause must precede its effect; this guards against cycles.
		}
	}
	return chain
}

// RootCause returns the fault, or else the user command, that a trace event originates from. ok is false if there is
// none.
func RootCause(trace *sim.Trace, id sim.EventID) (act sim.Event, ok bool) {
	for id > 0 && !act.IsFault() {
		e := trace.Event(id)
		// prefer an outer command, such as ssh, that ran the one found so far
		if e.IsFault() || e.IsUserAction() && (!ok || strings.HasSuffix(e.Name, " "+act.Name)) {
			act, ok = e, true
		}
		id = min(e.Cause, id-1) // A cause must precede its effect; this guards against cycles.
	}
	return act, ok
}

// hasDelayedEffect reports whether chain[i] has a message and its effect followed more than 500ms later.
func hasDelayedEffect(chain []*sim.Event, i int) bool {
	return chain[i-1].T.Sub(chain[i].T) > 500*time.Millisecond && chain[i].Message != ""
}

// insertTimerStartEvents inserts the events that started timers, and sets each link's delay to its effect.
func insertTimerStartEvents(run *RunRecord, links []CausalChainStep) []CausalChainStep {
	var out []CausalChainStep
	for i, link := range links {
		if i > 0 {
			link.DelayToEffect = links[i-1].Time - link.Time
		}
		out = append(out, link)
		e := link.Event
		since := run.EventByID(e.Since)
		extraDelay := ""
		if since != nil && (e.Reason == "NodeNotReady" || e.Reason == "TaintAdded") {
			extraDelay = newRunIndex(run).describeExtraDelay(&e)
		}
		switch {
		case since == nil || link.eventID == since.Seq || e.IsUserAction():
		case i+1 < len(links) && (links[i+1].eventID == e.Since || links[i+1].Event.Seq == e.Since):
			links[i+1].TimerDuration, links[i+1].TimerSetting = e.Wait, e.Setting
			links[i+1].extraDelayReason = extraDelay
		default:
			out = append(out, CausalChainStep{Event: *since, Time: since.T.Sub(run.Start), DelayToEffect: e.T.Sub(since.T), OnlyStartedTimer: true,
				TimerDuration: e.Wait, TimerSetting: e.Setting, extraDelayReason: extraDelay})
		}
	}
	return out
}

// WriteCausalChain writes a causal chain, latest event first.
func WriteCausalChain(w io.Writer, run *RunRecord, links []CausalChainStep, style Style) {
	var rows [][]string
	states := run.IndexStates()
	unknown := []string{"", "", style.Colorize(ToneDetail, "no fault or command is known to have caused this")}
	for i, l := range links {
		if l.Event.Reason == "Starting" && objectKind(l.Event.Object) == "scenario" && links[0].Time >= 0 {
			// Every event descends from the start of the cluster, so reaching it explains nothing.
			rows = append(rows, unknown)
			continue
		}
		after := ""
		if i > 0 && l.DelayToEffect > 0 && !links[i-1].OnlyStartedTimer {
			after = fmt.Sprintf("+ %5.1f s", l.DelayToEffect.Seconds())
		}
		rows = append(rows, []string{fmt.Sprintf("%7s", formatClockTenths(l.Time)), after, l.text(states, links[0].Event.Object, style)})
		if i == len(links)-1 && l.Event.Reason == "Unhealthy" {
			rows = append(rows, unknown)
		}
	}
	layout.Page{Writer: w, Width: style.Width}.Table(rows)
}

// text describes the link's event and the command that caused it. The command is never wrapped, so that it can be
// copied. subject is the object that the chain explains; any other pod is named, so that it is not mistaken for the subject.
func (s *CausalChainStep) text(states *StateIndex, subject string, style Style) string {
	command := CommandThatInjectedFault(states.run, &s.Event)
	if command != "" {
		command = style.Colorize(ToneAction, layout.WithNonBreakingSpaces("▶ "+command))
	}
	if s.Event.IsUserAction() {
		return command + machineSuffix(states.run, &s.Event)
	}
	text := describeCause(&s.Event)
	if object := s.Event.Object; object != subject && objectKind(object) == "pod" && !strings.Contains(text, states.ObjectLabel(object)) {
		text = states.ObjectLabel(object) + ": " + text
	}
	tone := textToneForEvent(&s.Event)
	if s.TimerSetting != "" {
		wait := formatWaitWithSetting(s.TimerSetting, FormatDuration(s.TimerDuration))
		if s.extraDelayReason != "" {
			wait += "; " + s.extraDelayReason
		}
		text += " (" + wait + ")"
	} else if s.Event.Since == 0 {
		text += timeoutSettingSuffix(&s.Event)
	}
	if s.omittedRepeatCount > 0 {
		text += fmt.Sprintf(" (%d times since %s)", s.omittedRepeatCount+1, FormatClock(s.firstRepeatTime))
	}
	if s.OnlyStartedTimer {
		tone = ToneDetail
	}
	return strings.TrimSpace(style.Colorize(tone, text) + " " + layout.WithNonBreakingSpaces("  ") + command)
}

// machineSuffix returns a suffix such as " [on cp-1]" for a command that ssh or a step ran on a cluster machine. It returns "" for other
// events, and if the command is displayed with its ssh wrapper.
func machineSuffix(run *RunRecord, command *sim.Event) string {
	parent := run.EventByID(command.Cause)
	if parent == nil || parent.Object != "command/ssh" && parent.Reason != "Step" {
		return ""
	}
	if command.Machine == spec.AdminMachineName || CommandThatInjectedFault(run, command) != FirstLine(command.Name) {
		return ""
	}
	return " [on " + command.Machine + "]"
}

// describeCause describes an event in a causal chain: what happened, in which component and on which machine.
func describeCause(e *sim.Event) string {
	text := eventSentence(e)
	switch {
	case e.Component == "" || e.Level == sim.LevelFault:
		return text
	case e.Reason == "LeaderElection", e.Reason == "Updated" && eventWordingVariant(e) == "Heartbeat":
		return text // The wording of these events in phrases.yaml already names the component.
	case e.Machine == "":
		return text + " [" + e.Component + "]"
	}
	return text + " [" + e.Component + " on " + e.Machine + "]"
}

// DescribeEvent describes an event of a causal chain without its component, its wait or the command that caused it, for callers that show
// those separately. For a user command, the text is empty.
func (s *StateIndex) DescribeEvent(e *sim.Event) Line {
	text := eventSentence(e)
	switch name := s.ObjectLabel(e.Object); {
	case e.IsUserAction():
		text = ""
	case objectKind(e.Object) == "pod" && !strings.Contains(text, name):
		text = name + ": " + text
	case e.Wait == 0:
		text += timeoutSettingSuffix(e)
	}
	return Line{textToneForEvent(e), text}
}

// CommandThatInjectedFault returns the command that injected a fault event, or "" for other events. For a command run through a
// wrapper such as ssh or sudo, it returns the whole wrapper command.
func CommandThatInjectedFault(run *RunRecord, act *sim.Event) string {
	if act.Level != sim.LevelFault {
		return ""
	}
	command := ""
	for _, e := range run.CausesOf(act.Seq) {
		if command != "" && (e.Reason != "Command" || !strings.HasSuffix(e.Name, " "+command)) {
			break
		}
		if e.IsUserAction() {
			command = e.Name
		}
	}
	return FirstLine(command)
}

// queryableObjects returns the sorted names of the objects that appear in a run, except internal ones such as steps and
// commands.
func queryableObjects(run *RunRecord) []string {
	names := map[string]bool{}
	for e := range elementPointers(run.Trace) {
		names[e.Object] = true
	}
	if run.Before != nil {
		for _, m := range run.Before.Machines { // include machines that have no events
			names["machine/"+m.Name] = true
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(name string) bool { // any order: the keys are sorted
		return slices.Contains([]string{"", "event", "step", "command", "client", "scenario"}, objectKind(name))
	})
}

// workloadsAndPods returns the sorted names of a run's workloads, Jobs and pods. Those of a dump need not have any events.
func workloadsAndPods(run *RunRecord) []string {
	var names []string
	if run.Before != nil {
		for w := range elementPointers(run.Before.Workloads) {
			names = append(names, w.traceName())
		}
	}
	for _, p := range run.Pods {
		names = append(names, p.Name)
		if objectKind(p.Owner) == "job" {
			names = append(names, p.Owner)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// nameForms returns the names by which a user can refer to an object.
func nameForms(object string) []string {
	name := objectBaseName(object)
	forms := []string{name, objectKind(object) + "/" + name, object}
	if namespace := objectNamespace(object); namespace != "" {
		forms = append(forms, namespace+"/"+name)
	}
	return forms
}

// withSingularKind replaces a short or plural kind in a user-supplied name with the full singular: po/web-1 becomes pod/web-1.
func withSingularKind(name string) string {
	if typed, rest, ok := strings.Cut(name, "/"); ok {
		if r := api.ResourceFor(typed); r != nil {
			return r.Singular + "/" + rest
		}
	}
	return name
}

// suggestObject returns a "did you mean" suffix for a name that matches none of the objects, or "" if none is close.
func suggestObject(name string, objects []string) string {
	var names []string
	for _, object := range objects {
		names = append(names, nameForms(object)...)
	}
	return source.SuggestClosestWord(withSingularKind(name), names)
}

// matchObjects returns the objects that match a user-supplied name: pod/default/web-1, pod/web-1 (any namespace),
// web-1, or a prefix of one of these. Kinds may use kubectl's names, as in po/web-1 or deployments.apps/web. Exact
// matches take precedence.
func matchObjects(name string, subjects []string) []string {
	name = withSingularKind(name)
	var exact, begins []string
	for _, object := range subjects {
		forms := nameForms(object)
		if slices.Contains(forms, name) {
			exact = append(exact, object)
		} else if slices.ContainsFunc(forms, func(f string) bool { return strings.HasPrefix(f, name) }) {
			begins = append(begins, object)
		}
	}
	if len(exact) > 0 {
		return withoutNamesakesOfMachine(exact)
	}
	return begins
}

// lastEventAbout returns the latest event about any of the objects up to a time, and the object that it is about. It
// prefers timeline events to routine ones. For example, worker-1 names a machine, a Node and a Lease, and the result is
// its power loss or its Node becoming NotReady. last is nil if there is no such event.
func lastEventAbout(run *RunRecord, objects []string, at time.Duration) (last *sim.Event, object string) {
	states := run.IndexStates()
	markedAt := map[string]sim.Time{}
	hasExisted := map[string]bool{}
	for e := range elementPointers(run.Trace) {
		if e.T.Sub(run.Start) > at {
			break
		}
		switch {
		case isObjectCreation(e):
			if hasExisted[e.Object] && last != nil && last.Object == e.Object {
				last = nil // The event found so far is about an earlier object with the same name.
			}
			delete(markedAt, e.Object)
			// Set hasExisted on creation as well as deletion, because an etcd restore can remove the object without a Deleted event.
			hasExisted[e.Object] = true
		case e.Reason == "Deleted":
			hasExisted[e.Object] = true
		case e.Reason == "MarkedForDeletion":
			if since, isMarked := markedAt[e.Object]; isMarked && !run.isDeletionUndoneByRestore(e.Object, since, e.T) {
				continue // Skip a repeated delete request, such as the kubelet's, which only shortens the grace period.
			}
			markedAt[e.Object] = e.T
		}
		about := e.Object
		if e.Reason == "EvictionRefused" && !slices.Contains(objects, about) {
			about = e.Related // the PodDisruptionBudget that blocked the eviction
		}
		if (e.Reason == "FailedCreate" || e.Reason == "SuccessfulCreate") && !slices.Contains(objects, about) {
			about = states.workloadOf(about)
		}
		if slices.Contains(objects, about) && (last == nil || eventImportance(e) >= eventImportance(last)) {
			last, object = e, about
		}
	}
	return last, object
}

func eventImportance(e *sim.Event) int {
	switch {
	case objectKind(e.Object) == "server": // a load balancer's health status for a machine
		return 0
	case e.Level >= sim.LevelSignificant, e.Setting != "",
		slices.Contains([]string{"Deleted", "MarkedForDeletion", "Rebooted"}, e.Reason):
		return 2
	case e.Message != "":
		return 1
	}
	return 0
}

// describeObjectWait says what an object is waiting for or what is wrong with it at a time since the start, or returns "" if unknown.
// Waiting emits no events, so it is derived from the recorded state. If the wait is for another object, cause is the event
// about that object which explains the wait.
func describeObjectWait(run *RunRecord, object string, at time.Duration) (text string, cause *sim.Event) {
	m := newRunIndex(run)
	now := run.Start.Add(min(at, run.Duration))
	for _, p := range run.Pods {
		switch {
		case p.CreatedAt > now || p.RemovedAt <= now:
		case p.finishedAt != 0 && p.finishedAt <= now && p.MarkedForDeletionAt > now:
		case p.Name == object:
			since, what := m.podWaitReason(p, now)
			if why := m.whyDefaultSchedulerSkips(p, now); why != "" {
				since, what = p.CreatedAt, why
			}
			if backoff := m.currentBackoff(p, now); what == "" && backoff != nil {
				return "is in " + eventSentence(backoff), nil
			}
			if what == "" {
				return m.describeNodeOfPod(p, now)
			}
			if p.MarkedForDeletionAt > now && p.ScheduledAt <= now { // A pod that is scheduled and not being deleted can only be waiting for its node.
				cause = lastEventUntil(m.eventsFor("NodeNotReady", "node/"+p.Node), now)
				if cause != nil { // Prefer the NodeNotReady event's time, because "since" may be the later change from NotReady to Unknown.
					since = cause.T
				}
				return what + "; its node was last Ready at " + FormatClock(m.sinceScenarioStart(since)), cause
			}
			return what + ", since " + FormatClock(m.sinceScenarioStart(since)), nil
		}
	}
	if objectKind(object) == "statefulset" {
		if text, cause := m.describeStatefulSetWait(object, now); text != "" {
			return text, cause
		}
	}
	if node, isNode := strings.CutPrefix(object, "node/"); isNode && m.At(NodeChange, node, now).State == NodeReady {
		if text, cause := m.describeReadyNode(node, now); text != "" {
			return text, cause
		}
	}
	if node, isLease := strings.CutPrefix(object, "lease/"+corev1.NamespaceNodeLease+"/"); isLease {
		if cause := m.powerLossEvent(node, now); cause != nil {
			return "is not renewed: its machine is off", cause
		}
		if what, cause := m.describeBlockedKubelet(node, now); what != "" {
			return "is not renewed: " + what, cause
		}
	}
	if member, isMember := strings.CutPrefix(object, "etcdmember/"); isMember {
		if cause := m.powerLossEvent(member, now); cause != nil {
			if last := lastEventUntil(m.eventsByObject[object], now); last != nil && (last.Reason == "MemberStopped" || last.Reason == "MemberFailed") {
				cause = nil // The member had stopped before, for a reason that will still be there when the machine starts.
			}
			return "does not run: its machine is off", cause
		}
	}
	if text, cause := m.describeAbandonedLock(object, now); text != "" {
		return text, cause
	}
	if text := m.describePendingDeletion(object, now); text != "" {
		return text, nil
	}
	return m.describeMissingPods(object, now)
}

// describeAbandonedLock says that the last holder of a component's leader election Lease is off, and returns the event that turned it off.
// It returns "" for other objects, and if the component has a leader.
func (r *runIndex) describeAbandonedLock(object string, now sim.Time) (text string, cause *sim.Event) {
	component, isLock := strings.CutPrefix(object, "lease/kube-system/")
	if !isLock {
		return "", nil
	}
	lost := r.At(LeaderChange, component, now)
	if !lost.Leaderless() {
		return "", nil
	}
	for _, holder := range r.At(LeaderChange, component, lost.Time-1).Leaders {
		if cause := r.powerLossEvent(holder, now); cause != nil && cause.T <= lost.Time { // A later power loss explains nothing.
			return "is not renewed: its last holder, " + holder + ", is off", cause
		}
	}
	return "", nil
}

// describePendingDeletion says what delays the removal of an object other than a pod. It returns "" unless the object is marked for
// deletion.
func (r *runIndex) describePendingDeletion(object string, now sim.Time) string {
	markedAt := map[string]sim.Time{}
	for e := range elementPointers(r.run.Trace) {
		since, isMarked := markedAt[e.Object]
		switch {
		case e.T > now:
		case e.Reason == "MarkedForDeletion" && (!isMarked || r.run.isDeletionUndoneByRestore(e.Object, since, e.T)):
			markedAt[e.Object] = e.T
		case e.Reason == "Deleted":
			delete(markedAt, e.Object)
		}
	}
	maps.DeleteFunc(markedAt, func(marked string, since sim.Time) bool { return r.run.isDeletionUndoneByRestore(marked, since, now) })
	since, isMarked := markedAt[object]
	if !isMarked || objectKind(object) == "pod" {
		return ""
	}
	what := "its finalizers"
	switch objectKind(object) {
	case "namespace":
		contents := filter(slices.Sorted(maps.Keys(markedAt)), func(o string) bool { // any order: the keys are sorted
			return o != object && objectNamespace(o) == objectBaseName(object)
		})
		what = cmp.Or(joinTruncatedList(contents, 3), "its contents and finalizers")
	case "persistentvolumeclaim":
		what += " (kubernetes.io/pvc-protection stays while a pod uses the claim)"
	}
	return "is Terminating: waiting for the removal of " + what + ", since " + FormatClock(r.sinceScenarioStart(since))
}

// describeRecovery says when a pod became ready after the failure e. It returns "" if e is not a pod's failure, or if the pod has not
// recovered at the given time. Becoming ready emits no event, so the last event of a healthy pod can be a failure.
func describeRecovery(run *RunRecord, e *sim.Event, at time.Duration) string {
	if objectKind(e.Object) != "pod" || textToneForEvent(e) != ToneFailure {
		return ""
	}
	m := newRunIndex(run)
	now := run.Start.Add(min(at, run.Duration))
	p := m.podAt(e.Object, now)
	if p == nil || p != m.podAt(e.Object, e.T) || p.RemovedAt <= now || !m.isServing(p, now) || p.nextReadyTime(e.T) > now {
		return ""
	}
	if p.nextReadyTime(e.T) <= run.Start { // The states of pods are recorded only from time zero on.
		return "it became ready before 0:00"
	}
	return "it became ready at " + FormatClock(m.sinceScenarioStart(p.nextReadyTime(e.T)))
}

// describeMissingPods says which pods of a workload do not work or are not replaced. cause is the event that explains the first of them.
func (r *runIndex) describeMissingPods(object string, now sim.Time) (text string, cause *sim.Event) {
	if objectKind(object) == "job" {
		return r.describeJobPods(object, now)
	}
	if !slices.Contains([]string{"deployment", "statefulset", "daemonset", "replicaset", "replicationcontroller"}, objectKind(object)) {
		return "", nil
	}
	manager := r.At(LeaderChange, "kube-controller-manager", now)
	var broken, unreplaced []*PodLifecycle
	active := 0
	for _, p := range r.run.Pods {
		lostAt := min(p.becameInactiveAt(), p.RemovedAt)
		switch {
		case p.workloadObject() != object || p.CreatedAt > now:
		case lostAt > now:
			active++
			if !r.isServing(p, now) {
				broken = append(broken, p)
			}
		case manager.Leaderless() && lostAt > manager.Time:
			unreplaced = append(unreplaced, p)
		}
	}
	if replicas, isKnown := r.run.replicas.at(object, now); isKnown { // The workload may no longer ask for the pods that it has lost.
		unreplaced = unreplaced[:min(len(unreplaced), max(replicas-active, 0))]
	}
	if len(unreplaced) > 0 {
		first := unreplaced[0].Name
		cause, _ = lastEventAbout(r.run, []string{first}, r.sinceScenarioStart(now))
		if n := len(unreplaced); n > 1 {
			return fmt.Sprintf("is missing %d pods, such as %s: no controller manager is active to replace them", n, objectBaseName(first)), cause
		}
		return "is missing a pod: no controller manager is active to replace " + objectBaseName(first), cause
	}
	if len(broken) == 0 {
		return "", nil
	}
	what, cause := r.describeBrokenPod(broken[0], now)
	text = InflectForCount(len(broken), "has {n} {pod that does|pods that do} not work")
	if missing := r.missingPodsAt(object, now); missing > 0 {
		text += InflectForCount(missing, ", and {n} more that {has|have} finished or {does|do} not exist")
	}
	return text + ": " + objectBaseName(broken[0].Name) + " " + what, cause
}

// describeJobPods says what is wrong with the newest pod of a Job, or with the newest pod of one of its indexes. It returns "" if these pods
// work or have succeeded. cause is the event that explains it.
func (r *runIndex) describeJobPods(job string, now sim.Time) (text string, cause *sim.Event) {
	var pods []*PodLifecycle
	for _, p := range r.run.Pods {
		if p.Owner == job && p.CreatedAt <= now {
			pods = append(pods, p)
		}
	}
	slices.SortStableFunc(pods, func(a, b *PodLifecycle) int { return cmp.Compare(a.CreatedAt, b.CreatedAt) })
	// Pods that replace each other have the same generateName. In an Indexed Job, it contains the index.
	const randomSuffixLength = 5
	seen := map[string]bool{}
	for _, p := range slices.Backward(pods) {
		generateName := p.Name[:len(p.Name)-randomSuffixLength]
		if seen[generateName] {
			continue
		}
		seen[generateName] = true
		if text, cause := r.describeJobPod(p, now); text != "" {
			return text, cause
		}
	}
	return "", nil
}

// describeJobPod is like describeJobPods for one pod.
func (r *runIndex) describeJobPod(p *PodLifecycle, now sim.Time) (text string, cause *sim.Event) {
	if min(p.RemovedAt, p.MarkedForDeletionAt) <= now || r.isServing(p, now) {
		return "", nil
	}
	name := objectBaseName(p.Name)
	if p.finishedAt == 0 || p.finishedAt > now {
		what, cause := r.describeBrokenPod(p, now)
		return "is waiting for its pod " + name + ", which " + what, cause
	}
	if p.TerminatedAt == 0 {
		return "", nil
	}
	text = "has a failed pod, " + name
	if exit := r.failedContainerExit(p, now); exit != nil {
		text += ": " + eventSentence(exit)
	}
	return text, nil
}

// failedContainerExit returns the last event up to now in which a container of a pod exited with an error, or nil. It prefers a container
// that exited by itself to one that the kubelet stopped, such as a sidecar.
func (r *runIndex) failedContainerExit(p *PodLifecycle, now sim.Time) *sim.Event {
	var byItself, stopped *sim.Event
	for e := range elementPointers(r.run.Trace) {
		switch {
		case e.Object != p.Name || e.T > now || e.Reason != "ContainerDied" || e.Count == 0: // Count is the exit status.
		case e.Level == sim.LevelDetail:
			stopped = e
		default:
			byItself = e
		}
	}
	return cmp.Or(byItself, stopped)
}

// describeBrokenPod says why a pod does not work, and returns the event that explains it.
func (r *runIndex) describeBrokenPod(p *PodLifecycle, now sim.Time) (what string, cause *sim.Event) {
	_, what = r.podWaitReason(p, now)
	what = cmp.Or(r.whyDefaultSchedulerSkips(p, now), what)
	nodeTrouble, cause := r.describeNodeOfPod(p, now)
	what = cmp.Or(what, nodeTrouble)
	if cause == nil {
		cause, _ = lastEventAbout(r.run, []string{p.Name}, r.sinceScenarioStart(now))
	}
	if backoff := r.currentBackoff(p, now); what == "" && backoff != nil {
		what = "is in " + eventSentence(backoff)
	}
	what = cmp.Or(what, "is not ready")
	if faults := r.describeLaterFaults(p.Node, now); faults != "" && p.ScheduledAt <= now {
		what += "; " + faults
	}
	return what, cause
}

// currentBackoff returns the BackOff event of a pod that is in CrashLoopBackOff at the time now, or nil if it is not.
func (r *runIndex) currentBackoff(p *PodLifecycle, now sim.Time) *sim.Event {
	if r.isServing(p, now) || !r.isPoweredOn(p.Node, now) || r.isOnLostNode(p, now) {
		return nil
	}
	last := lastPodEvent(r.run, p.Name, now, "BackOff", "Started", "Failed")
	if last == nil || last.How != "CrashLoop" || last.T < p.CreatedAt || now.Sub(last.T) > last.Wait {
		return nil
	}
	return last
}

// lastPodEvent returns a pod's last event of any level that has one of the reasons and is not later than t, or nil.
func lastPodEvent(run *RunRecord, pod string, t sim.Time, reasons ...string) *sim.Event {
	for i := len(run.Trace) - 1; i >= 0; i-- {
		if e := &run.Trace[i]; e.Object == pod && e.T <= t && slices.Contains(reasons, e.Reason) {
			return e
		}
	}
	return nil
}

// lastRecoveredPodFailure returns the latest restart or failure among a workload's pods that are serving at the given time, or nil. It
// ignores events that are part of a normal startup.
func lastRecoveredPodFailure(run *RunRecord, workload string, at time.Duration) (last *sim.Event) {
	m := newRunIndex(run)
	now := run.Start.Add(min(at, run.Duration))
	for _, p := range run.Pods {
		if p.workloadObject() != workload || p.Name == workload || p.RemovedAt <= now || !m.isServing(p, now) {
			continue
		}
		for _, e := range m.eventsByObject[p.Name] {
			isTrouble := slices.Contains([]string{"Started", "Unhealthy", "Failed", "FailedMount"}, e.Reason)
			if isTrouble && e.T >= p.CreatedAt && e.T <= now && (last == nil || e.Seq > last.Seq) &&
				!m.isStartupEvent(e) && !m.isBriefMountFailure(e) {
				last = e
			}
		}
	}
	return last
}

// powerLossEvent returns the fault that turned a machine off. It returns nil if the machine is on at that time, or if no fault did.
func (r *runIndex) powerLossEvent(machine string, now sim.Time) *sim.Event {
	if r.isPoweredOn(machine, now) {
		return nil
	}
	changesPower := func(e *sim.Event) bool { return slices.Contains(powerEventReasons, e.Reason) }
	last := lastEventUntil(filter(r.eventsByObject["machine/"+machine], changesPower), now)
	if last == nil || last.Reason == "MachineStarted" { // The machine was turned off by a command that ran on it, not by a fault.
		return nil
	}
	return last
}

// lastEventUntil returns the last of the events that is not later than t, or nil.
func lastEventUntil(events []*sim.Event, t sim.Time) *sim.Event {
	for _, e := range slices.Backward(events) {
		if e.T <= t {
			return e
		}
	}
	return nil
}

// whyDefaultSchedulerSkips explains why the default scheduler ignores an unscheduled pod: it has scheduling gates, or names another
// scheduler. It returns "" if neither is the reason for the wait.
func (r *runIndex) whyDefaultSchedulerSkips(p *PodLifecycle, now sim.Time) string {
	statuses := p.asOf(now).StatusChanges
	switch {
	case p.ScheduledAt <= now || p.MarkedForDeletionAt <= now:
		return ""
	case len(statuses) > 0 && statuses[len(statuses)-1].Status == corev1.PodReasonSchedulingGated:
		return "is Pending: waiting for the removal of its scheduling gates (spec.schedulingGates)"
	case p.schedulerName == "" || p.schedulerName == corev1.DefaultSchedulerName:
		return ""
	case lastEventUntil(r.eventsOfPod("FailedScheduling", p), now) != nil:
		return ""
	}
	return "is Pending: waiting for the scheduler " + p.schedulerName + " (spec.schedulerName)"
}

// podFinishedEvent returns a copy of the event for the API write that put a pod in a terminal phase, reworded to say that the pod finished.
// It returns nil unless object is a pod that finished no earlier than the given event and no later than the given time.
func podFinishedEvent(run *RunRecord, object string, after *sim.Event, at time.Duration) *sim.Event {
	for _, p := range run.Pods {
		if p.Name != object || p.finishedAt < after.T || p.finishedAt == 0 || p.finishedAt.Sub(run.Start) > at {
			continue
		}
		// finishedAt is recorded slightly after the API write, so search backward for that write.
		for _, e := range slices.Backward(run.Trace) {
			if e.Object == object && e.Reason == "Updated" && e.T <= p.finishedAt && e.Seq > after.Seq {
				e.Reason = "Finished"
				e.Message = "finished with the status " + p.asOf(p.finishedAt).lastStatus().Status
				return &e
			}
		}
	}
	return nil
}

// Explanation is the result of "ksim why" for one object.
type Explanation struct {
	Object             string
	WaitingFor         string // what the object is waiting for, or that it has recovered; "" if neither
	CausalChain        []CausalChainStep
	FailureCausalChain []CausalChainStep // the causes of the earlier failure, if CausalChain explains a recovery
}

// Write writes what the object is waiting for, followed by the causal chain.
func (e *Explanation) Write(w io.Writer, run *RunRecord, style Style) {
	if e.WaitingFor != "" {
		fmt.Fprintf(w, "%s\n\n", strings.Join(layout.WrapProse(e.Object+" "+e.WaitingFor, style.Width), "\n"))
	}
	WriteCausalChain(w, run, e.CausalChain, style)
	if e.FailureCausalChain != nil {
		fmt.Fprintln(w, "\nthe earlier failure")
		WriteCausalChain(w, run, e.FailureCausalChain, style)
	}
}

// isAmbiguous reports whether the objects that match a name are different things. A machine, its Node and its Lease count as one, and so do
// a workload and a Service or PodDisruptionBudget in its namespace. Two workloads do not, nor do objects of one kind in two namespaces.
func isAmbiguous(objects []string) bool {
	kinds := map[string]bool{}
	for _, object := range objects {
		if objectBaseName(object) != objectBaseName(objects[0]) || kinds[objectKind(object)] {
			return true
		}
		kinds[objectKind(object)] = true
	}
	workloads := filter(objects, func(object string) bool { return slices.Contains(workloadKinds, objectKind(object)) })
	if len(workloads) != 1 {
		return len(workloads) > 1
	}
	return slices.ContainsFunc(objects, func(object string) bool {
		return objectNamespace(object) != "" && objectNamespace(object) != objectNamespace(workloads[0])
	})
}

// workloadKinds lists the built-in kinds that run containers, as trace names spell them.
var workloadKinds = []string{"pod", "deployment", "replicaset", "replicationcontroller", "statefulset", "daemonset", "job", "cronjob"}

// withoutNamesakesOfMachine drops each namespaced object, such as a pod or Service, that has the same name as a machine in the list. The
// node's Lease is kept. As in reports, the bare name means the machine.
func withoutNamesakesOfMachine(objects []string) []string {
	return filter(objects, func(object string) bool {
		resource := api.ResourceFor(objectKind(object))
		return resource == nil || !resource.Namespaced || objectNamespace(object) == corev1.NamespaceNodeLease ||
			!slices.Contains(objects, "machine/"+objectBaseName(object))
	})
}

// explainRecoveredFailure updates the explanation if its object, or a pod of that workload, has recovered from a failure. last is the
// object's last event. The result is the event whose causal chain to show: the recovery if its cause is known, otherwise the failure, or
// last if there was no failure.
func (e *Explanation) explainRecoveredFailure(run *RunRecord, last *sim.Event, at time.Duration, verbose bool) *sim.Event {
	trouble := lastRecoveredPodFailure(run, e.Object, at)
	isOfPod := trouble != nil && trouble.Seq > last.Seq
	if isOfPod {
		last = trouble
	}
	end := lastPodEvent(run, last.Object, run.Start.Add(min(at, run.Duration)), "FailureEnded")
	switch ready := describeRecovery(run, last, at); {
	case ready == "":
	case end == nil || end.Seq < last.Seq:
		e.WaitingFor = "has recovered from this failure: " + ready
	default:
		e.WaitingFor = "has recovered: " + ready
		e.FailureCausalChain = CausalChain(run, last.Seq, verbose)
		last = end
	}
	if isOfPod {
		what := "had a failure"
		if trouble.Reason == "Started" {
			what = "was restarted"
		}
		e.WaitingFor = "has a pod, " + objectBaseName(last.Object) + ", that " + cmp.Or(e.WaitingFor, what)
	}
	return last
}

// addLaterFaults appends a node's current faults to the explanation if they have changed since the node became NotReady. It applies to the
// explanation of a node, or of a pod that is waiting on one.
func (e *Explanation) addLaterFaults(run *RunRecord, at time.Duration) {
	m := newRunIndex(run)
	now := run.Start.Add(min(at, run.Duration))
	node, isNode := strings.CutPrefix(e.Object, "node/")
	if !isNode {
		p := m.podAt(e.Object, now)
		if p == nil || p.ScheduledAt > now || e.WaitingFor == "" {
			return
		}
		node = p.Node
	}
	if faults := m.describeLaterFaults(node, now); faults != "" {
		e.WaitingFor = cmp.Or(e.WaitingFor, "is still NotReady") + "; " + faults
	}
}

// scalingEventThatCaused returns the ScalingReplicaSet event that led to a ReplicaSet's SuccessfulCreate event. It returns nil if the pod was
// created for another reason, such as to replace one.
func scalingEventThatCaused(run *RunRecord, creation *sim.Event) *sim.Event {
	var scaling *sim.Event
	for e := range elementPointers(run.Trace) {
		if e.Reason == "ScalingReplicaSet" && e.Related == creation.Object && e.Seq < creation.Seq {
			scaling = e
		}
	}
	if scaling == nil {
		return nil
	}
	for _, cause := range run.CausesOf(creation.Seq) {
		if cause.Seq == scaling.Cause {
			return scaling
		}
		if cause.Object != creation.Object && cause.Reason != "Created" {
			break
		}
	}
	return nil
}

// explainFirstFailedRequest explains a probe that has no trace event. Its requests may still have failed: the event for an outage waits
// for the outcome of all earlier requests, and one of them may hang until the run ends.
func (r *RunRecord) explainFirstFailedRequest(probe *runner.TrafficResult, at time.Duration, verbose bool) (*Explanation, error) {
	object := "traffic/" + probe.Name
	failed := findFirst(probe.Requests, func(q *runner.Request) bool { return q.Failed() && q.EndedAt <= at && q.Cause != 0 })
	if failed == nil {
		return nil, fmt.Errorf("%s has no event to explain: %s", object, r.TrafficSummary(probe))
	}
	state := fmt.Sprintf("has its first failed request at %s: %s", FormatClock(failed.SentAt), probe.FailureKinds[failed.Failure-1].What)
	return &Explanation{Object: object, WaitingFor: state, CausalChain: CausalChain(r, failed.Cause, verbose)}, nil
}

// Explain resolves an object name and returns the causal chain of the last event about that object up to the given time. If the object is
// waiting for another one because of a later event, it returns the chain of that event instead.
func (r *RunRecord) Explain(name string, at time.Duration, verbose bool) (*Explanation, error) {
	all := queryableObjects(r)
	found := matchObjects(name, all)
	if len(found) == 0 {
		found = matchObjects(name, workloadsAndPods(r))
	}
	if len(found) == 0 {
		probeName := strings.TrimPrefix(name, "traffic/")
		if probe := findFirst(r.Traffic, func(t *runner.TrafficResult) bool { return t.Name == probeName }); probe != nil {
			return r.explainFirstFailedRequest(probe, at, verbose)
		}
		known := filter(all, func(object string) bool {
			return slices.Contains([]string{"machine", "node", "pod"}, objectKind(object))
		})
		examples := slices.CompactFunc(known, func(a, b string) bool { return objectKind(a) == objectKind(b) })
		return nil, fmt.Errorf("no object %q in this run%s; examples: %s", name, suggestObject(name, all),
			layout.JoinTruncatedList(examples, 3))
	}
	if isAmbiguous(found) {
		return nil, fmt.Errorf("%q is ambiguous: it matches %s", name, layout.JoinTruncatedList(found, 12))
	}
	event, object := lastEventAbout(r, found, at)
	if event == nil {
		return nil, fmt.Errorf("nothing had happened to %s by %s", name,
			scenario.FormatScenarioTime(min(at, r.Duration).Truncate(time.Second)))
	}
	a := &Explanation{Object: object}
	now := r.Start.Add(min(at, r.Duration))
	// A deleted workload is not waiting for anything, even if its pods still exist.
	isGone := event.Reason == "Deleted" && event.Object == object && objectKind(object) != "pod" &&
		slices.Contains(workloadKinds, objectKind(object)) && !r.isDeletedObjectRestored(object, event.T, now)
	if !isGone {
		var cause *sim.Event
		a.WaitingFor, cause = describeObjectWait(r, object, at)
		// Explain the cause of the wait instead of the object's last event if that event is older, or only reports a pod creation or a missed
		// progress deadline.
		if cause != nil && (cause.Seq > event.Seq || event.Reason == "SuccessfulCreate" || event.Reason == "ProgressDeadlineExceeded") {
			event = cause
		}
		if a.WaitingFor == "" {
			event = a.explainRecoveredFailure(r, event, at, verbose)
		}
	}
	// If the node's last notable event is from the cluster's startup, explain the user's latest change instead, such as a new taint.
	if objectKind(object) == "node" && a.WaitingFor == "" && event.T < r.Start {
		if edit := lastEditUntil(r, object, now); edit != nil && edit.Seq > event.Seq {
			event = edit
		}
	}
	a.addLaterFaults(r, at)
	effect := cmp.Or(describeEffectOfRestore(r, object, now), describeVersionRestored(r, object, event, now))
	if effect != "" && a.WaitingFor != "" {
		a.WaitingFor = effect + "; it " + a.WaitingFor
	} else if effect != "" {
		a.WaitingFor = effect
	}
	if event.Reason == "SuccessfulCreate" && objectKind(object) == "deployment" {
		event = cmp.Or(scalingEventThatCaused(r, event), event)
	}
	a.CausalChain = CausalChain(r, event.Seq, verbose)
	if end := podFinishedEvent(r, object, event, at); end != nil && (event.Reason == "Scheduled" || eventImportance(event) < 2) {
		a.CausalChain = CausalChain(r, end.Seq, verbose)
		a.CausalChain[0].Event = *end
	}
	if lost := failureResolvedBy(r, event); lost != nil {
		a.FailureCausalChain = CausalChain(r, lost.Seq, verbose)
	}
	return a, nil
}

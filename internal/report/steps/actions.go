package steps

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

const (
	// secondsBeforeAction is how long before an action its step begins, in seconds, so that the viewer sees it happen.
	secondsBeforeAction = 0.2
	// maxEffectDelaySeconds is how soon one thing must follow another, in seconds, to count as its immediate effect. Scripts that sleep
	// take longer.
	maxEffectDelaySeconds = 1.0
)

// explainActions adds a narration step for each step of the scenario, for each fault that a script injects later, and for the requests of
// external clients, which run outside the simulation.
func (n *narrator) explainActions() {
	n.markExplained(n.events("Step", "Command")...)
	faults := filter(n.timelineEvents, func(e *sim.Event) bool {
		return e.Level == sim.LevelFault && !n.explainedEvents[*e] && e.Reason != "ClientRequest"
	})
	origins := n.originStepByEvent()
	hasEffects := n.stepsWithEffects(origins)
	n.firstUserChangeAt = math.Inf(1)
	for i := range n.run.Steps {
		step := &n.run.Steps[i]
		if isTypedByUser(step) && hasEffects[step.Event] {
			n.firstUserChangeAt = min(n.firstUserChangeAt, toSeconds(step.T))
		}
		own := filter(faults, func(e *sim.Event) bool {
			return origins[e.Seq] == step.Event && n.timeOf(e)-toSeconds(step.T) < maxEffectDelaySeconds
		})
		n.add(n.newAction(step, own, hasEffects[step.Event]), append([]*sim.Event{n.event(step.Event)}, own...)...)
	}
	for _, events := range n.groupEvents(filter(faults, func(e *sim.Event) bool { return !n.explainedEvents[*e] }), maxEffectDelaySeconds) {
		n.add(n.newDelayedFaultDraft(events), events...)
	}
	for _, events := range n.groupEvents(n.events("ClientRequest"), 2) {
		d := &stepDraft{id: "client/" + slug(nameOf(events[0].Object)), importance: importanceMajor, isUserAction: true, at: n.timeOf(events[0]),
			lens: film.LensWrite, leadInSeconds: secondsBeforeAction, sentence: "a client sends a request: " + events[0].Name}
		if len(events) > 1 {
			d.reason = inflect(len(events)-1, "{n} more {change follows|changes follow}")
		}
		n.add(d, events...)
	}

	for _, d := range n.drafts {
		if d.isUserAction && !d.isReadOnly {
			n.changeTimes = append(n.changeTimes, d.at)
		}
	}
	slices.Sort(n.changeTimes)
	n.nameActions()
	n.attachCommands()
	n.explainWrites()
}

// isTypedByUser reports whether a step is a command that the user typed in a session, and so has no line in the scenario's file.
func isTypedByUser(step *runner.StepResult) bool { return step.Line == 0 }

// deviatesFromScenario reports whether the run has departed from the scenario at a narration step, so that the author's caption may be
// false. This is the case after the user has changed the cluster, and for a scenario step that failed its check.
func (n *narrator) deviatesFromScenario(d *stepDraft) bool {
	return d.at >= n.firstUserChangeAt || d.step != nil && d.step.Failed != ""
}

// originStepByEvent returns a slice indexed by event ID. Each element is the ID of the "Step" event (a step of the scenario) that directly
// or indirectly caused that event, or 0 if none did.
func (n *narrator) originStepByEvent() []sim.EventID {
	origins := make([]sim.EventID, len(n.trace)+1)
	for i := range n.trace {
		e := &n.trace[i]
		if e.Reason == "Step" {
			origins[e.Seq] = e.Seq
		} else if e.Cause < e.Seq {
			origins[e.Seq] = origins[e.Cause]
		}
	}
	return origins
}

// stepsWithEffects returns the Step events that lead to a fault, a write to the API or a significant event.
func (n *narrator) stepsWithEffects(origins []sim.EventID) map[sim.EventID]bool {
	found := map[sim.EventID]bool{}
	for i := range n.trace {
		e := &n.trace[i]
		if e.Reason != "Step" && e.Reason != "Command" && (e.Level >= sim.LevelSignificant || isAPIWrite(e)) {
			found[origins[e.Seq]] = true
		}
	}
	return found
}

// newAction returns the narration step that shows a scenario step. faults are the faults that the scenario step injects immediately.
func (n *narrator) newAction(step *runner.StepResult, faults []*sim.Event, hasEffects bool) *stepDraft {
	d := &stepDraft{id: "do/" + cmp.Or(slug(step.Name), "step"), importance: importanceMajor, isUserAction: true, step: step,
		at: toSeconds(step.T), leadInSeconds: secondsBeforeAction, sentence: step.Headline()}
	if !isTypedByUser(step) && n.deviatesFromScenario(d) {
		d.sentence = ""
	}
	if len(faults) > 0 {
		happened := n.timeOf(last(faults))
		d.stillFrameDelay = happened - d.at + defaultHoldSimSeconds/4
		d.holdSeconds = d.stillFrameDelay + defaultHoldSimSeconds/4
		d.focus = faultFocus(faults)
		d.reason = n.consequenceOfFault(faults, happened)
		if d.sentence == "" {
			d.sentence = describeFaults(faults)
		} else if machines := faultyMachines(faults); len(machines) == 1 && !strings.Contains(step.Name, machines[0]) &&
			faultVerbPhrases[faults[0].Reason] != "" {
			d.sentence += " (" + machines[0] + ")" // a name such as "the leader loses power" does not say which machine
		}
		return d
	}

	d.isReadOnly = !hasEffects && strings.TrimSpace(step.Stdout+step.Stderr) != ""
	if d.sentence == "" {
		d.sentence = describeCommand(step)
	}
	if !d.isReadOnly {
		d.effectAt = n.delayedEffectTime(step)
		d.stillFrameDelay = max(n.endOf(step), d.effectAt) - d.at + defaultHoldSimSeconds/2
		d.holdSeconds = d.stillFrameDelay + defaultHoldSimSeconds/2
		d.focus = n.componentsStartedOrStopped(d.at, d.at+d.stillFrameDelay)
	}
	return d
}

// delayedEffectTime returns the time at which a component starts or stops shortly after a scenario step has ended, or 0 if none does. That
// happens, for example, when the step has moved a static pod's manifest. It considers only machines on which the step ran a command,
// and only the time before the next step.
func (n *narrator) delayedEffectTime(step *runner.StepResult) float64 {
	const longestDelay = 25.0 // How many seconds after the step to look for its effect. A kubelet rereads its static pod manifests every 20 s.
	begin, end := toSeconds(step.T), n.endOf(step)
	limit := end + longestDelay
	for _, other := range n.run.Steps {
		if other.Event > step.Event {
			limit = min(limit, toSeconds(other.T))
		}
	}
	used := map[string]bool{}
	for id := int(step.Event); id < len(n.trace) && n.timeOf(&n.trace[id]) <= end; id++ {
		if e := &n.trace[id]; kindOf(e.Object) == "command" {
			used[e.Machine] = true
		}
	}
	effect := 0.0
	for _, m := range n.recording.Machines {
		for _, c := range m.Components {
			first := slices.IndexFunc(c.States, func(s film.Sample[film.ComponentState]) bool {
				return s.T >= begin && s.Value.Running != c.States.At(begin-minStepGapSimSeconds).Running
			})
			if used[m.Name] && first >= 0 && c.States[first].T > end && c.States[first].T < limit {
				effect = max(effect, c.States[first].T)
			}
		}
	}
	return effect
}

// componentsStartedOrStopped returns the endpoints of the components that start or stop within an interval.
func (n *narrator) componentsStartedOrStopped(from, to float64) []string {
	var found []string
	for _, m := range n.recording.Machines {
		for _, c := range m.Components {
			running := c.States.At(from - minStepGapSimSeconds).Running
			if slices.ContainsFunc(c.States, func(s film.Sample[film.ComponentState]) bool {
				return s.T >= from && s.T <= to && s.Value.Running != running
			}) {
				found = append(found, endpoints(c.Name, m.Name)...)
			}
		}
	}
	return found
}

// endOf returns when a step of the scenario ended, or the end of the run if it did not.
func (n *narrator) endOf(step *runner.StepResult) float64 {
	if step.EndedAt < step.T {
		return n.recording.Length
	}
	return toSeconds(step.EndedAt)
}

// newDelayedFaultDraft returns the narration step for faults that occur during a script, or that end by themselves.
func (n *narrator) newDelayedFaultDraft(faults []*sim.Event) *stepDraft {
	first := faults[0]
	d := &stepDraft{id: "fault/" + slug(nameOf(first.Object)), importance: importanceNotable, at: n.timeOf(last(faults)),
		leadInSeconds: secondsBeforeAction,
		sentence:      describeFaults(faults), focus: faultFocus(faults)}
	d.reason = n.consequenceOfFault(faults, d.at)
	if cause := n.event(first.Cause); cause != nil && cause.Reason == "Command" && n.timeOf(first)-n.timeOf(cause) < maxEffectDelaySeconds {
		d.isUserAction = true
	}
	switch first.Reason {
	case "ProcessResumed", "MachineResumed":
		d.id = "resumed/" + faultyMachines(faults)[0]
		d.importance = importanceMajor
	case "MachineStarted":
		d.id = "switched-on/" + nameOf(first.Object)
	}
	return d
}

// nameActions gives the drafts of the scenario's steps their final IDs before the other drafts exist. attachCommands needs the IDs to
// look up the "deciding" patterns in the scenario's "stage" section.
func (n *narrator) nameActions() {
	slices.SortStableFunc(n.drafts, func(a, b *stepDraft) int { return cmp.Compare(a.at, b.at) })
	n.nameDrafts()
}

// actionOf returns the narration step for the scenario's step with the given name, or nil if it did not run.
func (n *narrator) actionOf(name string) *stepDraft {
	for _, d := range n.drafts {
		if d.step != nil && d.step.Name == name {
			return d
		}
	}
	return nil
}

// actionOnLine returns the narration step for the command on the given line of the scenario file, or nil if that command did not run.
func (n *narrator) actionOnLine(line int) *stepDraft {
	for _, d := range n.scenarioActions() {
		if d.step.Line == line {
			return d
		}
	}
	return nil
}

// scenarioActions returns the narration steps that show the scenario's own steps.
func (n *narrator) scenarioActions() []*stepDraft {
	return filter(n.drafts, func(d *stepDraft) bool { return d.step != nil })
}

// faultyMachines returns the machines that the faults affect, either as a whole or in one of their processes.
func faultyMachines(faults []*sim.Event) []string {
	return distinct(faults, func(e *sim.Event) string {
		if kind := kindOf(e.Object); kind != "machine" && kind != "process" {
			return ""
		}
		return strings.Split(e.Object, "/")[1]
	})
}

func faultFocus(faults []*sim.Event) []string {
	return distinct(faults, func(e *sim.Event) string {
		switch kind, name, _ := strings.Cut(e.Object, "/"); kind {
		case "machine", "process":
			return name
		case "pod":
			return e.Object
		}
		return ""
	})
}

// faultVerbPhrases maps a fault event's Reason to the verb phrase that describes it, in inflect's {singular|plural} syntax.
var faultVerbPhrases = map[string]string{
	"MachineCrashed":   "{loses|lose} power",
	"MachineStarted":   "{is|are} switched on",
	"MachineRebooting": "{reboots|reboot}",
	"MachinePaused":    "{freezes|freeze}",
	"MachineResumed":   "{wakes|wake} up",
	"MachineIsolated":  "{is|are} cut off from every other machine",
	"DiskLost":         "{loses everything on its disk|lose everything on their disks}",
	"ProcessKilled":    "is killed",
	"ProcessPaused":    "freezes",
	"ProcessResumed":   "wakes up",
}

// pluralFaultFormats describes faults that are not in faultVerbPhrases when they hit several machines. For a single machine, the event's
// message is used because it has more detail.
var pluralFaultFormats = map[string]string{
	"DiskSlowed":        "the disks of %s become slow",
	"DiskFull":          "the disks of %s are full",
	"DatabaseCorrupted": "the database files of etcd on %s are damaged",
	"ClockJumped":       "the wall clocks of %s jump",
}

// describeFaults returns a sentence about faults, with a clause for each kind.
func describeFaults(faults []*sim.Event) string {
	const maxClauses = 3
	var clauses []string
	for _, same := range groupFaults(faults) {
		clauses = append(clauses, describeFaultGroup(same))
	}
	if len(clauses) > maxClauses {
		clauses = append(clauses[:maxClauses-1], "more faults follow")
	}
	if len(clauses) == 1 {
		return clauses[0]
	}
	return strings.Join(clauses[:len(clauses)-1], ", ") + ", and " + last(clauses)
}

// groupFaults groups faults that differ only in their machine or pod. If several events have the same message, as those of a
// partition do, it keeps only the first.
func groupFaults(faults []*sim.Event) [][]*sim.Event {
	seen := map[string]bool{}
	different := filter(faults, func(e *sim.Event) bool {
		isNew := !seen[e.Message]
		seen[e.Message] = true
		return isNew
	})
	kind := func(e *sim.Event) (float64, string) {
		switch {
		case kindOf(e.Object) == "process":
			return 0, e.Reason + "/" + nameOf(e.Object)
		case e.Reason == "ContainerKilled" || faultVerbPhrases[e.Reason] != "" || pluralFaultFormats[e.Reason] != "":
			return 0, e.Reason
		}
		return 0, fmt.Sprint(e.Seq)
	}
	return splitIntoGroups(different, kind, func(_, _ float64) bool { return true })
}

// describeFaultGroup returns a clause about a group from groupFaults.
func describeFaultGroup(same []*sim.Event) string {
	first := same[0]
	machines := faultyMachines(same)
	predicate := faultVerbPhrases[first.Reason]
	switch {
	case first.Reason == "ContainerKilled":
		return inflect(len(objectNames(same)), "the containers of {n} {pod|pods} are killed")
	case predicate == "" && len(machines) > 1:
		return fmt.Sprintf(pluralFaultFormats[first.Reason], machineList(machines))
	case predicate == "":
		return first.Message
	case kindOf(first.Object) == "process":
		return fmt.Sprintf("%s on %s %s", withArticle(nameOf(first.Object)), machineList(machines), predicate)
	}
	return machineList(machines) + " " + inflect(len(machines), predicate)
}

// withArticle returns the name of a component as the subject of a sentence.
func withArticle(component string) string {
	if name := componentName(component); name != component || component == film.Kubelet {
		return "the " + name
	}
	return component
}

// consequenceOfFault returns the reason text for a step about faults: their most notable consequence at time t, or "".
func (n *narrator) consequenceOfFault(faults []*sim.Event, t float64) string {
	machines := faultyMachines(faults)
	reasons := distinct(faults, func(e *sim.Event) string { return e.Reason })
	if len(filter(reasons, stopsMachine)) == len(reasons) {
		return n.consequenceOfPowerLoss(machines, t)
	}
	if len(reasons) > 1 {
		return "" // With several kinds of faults, say nothing: the text for one could claim that something still works although another has broken it.
	}
	switch reasons[0] {
	case "MachineStarted":
		return inflect(len(machines), "{it has|they have} to boot before anything runs there")
	case "NetworkPartitioned": // a partition may reject packets, so do not say that they are lost silently
		return "every program keeps running: only the network between them is cut"
	case "MachineIsolated":
		return "every program keeps running, and packets are lost without an error"
	case "ProcessPaused", "MachinePaused":
		return "its connections stay open, but it answers nothing"
	case "ProcessResumed", "MachineResumed":
		for _, component := range leaderElectedComponents {
			active := n.activeMachines(component, t)
			if len(active) > 1 && slices.Contains(active, machines[0]) {
				return fmt.Sprintf("it does not know that it was replaced, so %s %ss are active", spellOutNumber(len(active)),
					componentName(component))
			}
		}
	case "ProcessKilled":
		component := nameOf(last(faults).Object)
		if len(groupFaults(faults)) == 1 && slices.Contains(leaderElectedComponents, component) && n.stateOf(machines[0], component, t).HoldsLease {
			return "it had no chance to release its Lease"
		}
	case "ContainerKilled":
		return "only processes end: the pod objects in the API stay"
	}
	return ""
}

// stopsMachine reports whether a fault with the given Reason stops all programs on a machine.
func stopsMachine(reason string) bool {
	return reason == "MachineCrashed" || reason == "MachineRebooting" || reason == "DiskLost"
}

func (n *narrator) consequenceOfPowerLoss(machines []string, t float64) string {
	before, after := n.etcd.At(t-secondsBeforeAction), n.etcd.At(t)
	switch {
	case after.runningVoters < before.runningVoters && after.runningVoters >= story.QuorumSize(after.voters) && !after.hasQuorum():
		return fmt.Sprintf("%s of etcd's %s members are left, but too few of them can reach each other for a quorum",
			spellOutNumber(after.runningVoters),
			spellOutNumber(after.voters))
	case after.runningVoters < before.runningVoters && after.voters > 1:
		return inflect(after.runningVoters, "{n} of etcd's %s members {is|are} left, and the quorum is %s", spellOutNumber(after.voters),
			spellOutNumber(story.QuorumSize(after.voters)))
	case n.controlPlaneOutageReason(t) != "" && n.controlPlaneOutageReason(t-secondsBeforeAction) == "":
		return "nobody can use the API now: " + n.controlPlaneOutageReason(t)
	case n.apiOutageReason(t) != "" && n.apiOutageReason(t-secondsBeforeAction) == "":
		return "kubectl and the workers cannot reach the API now: " + n.apiOutageReason(t)
	// With graceful shutdown, the kubelet reports NotReady at once.
	case n.apiOutageReason(t) == "" && n.nodeAt(machines[0], t).Ready == "True" && n.nodeAt(machines[0], t+maxEffectDelaySeconds).Ready != "False":
		return "the API still says Ready: it knows only what it was last told"
	}
	return ""
}

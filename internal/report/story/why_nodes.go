package story

import (
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// This file describes the current state of a node for "ksim why". A causal chain leads only to the fault that began an outage, and the
// API learns of a fault late or never, so both can miss what matters now.

// kubeletBlockingFault returns the fault that keeps a machine's kubelet from working at the time now, and when it began. The fault has the
// kind NoFault if there is none. Only faults of the machine itself are considered, not those on its path to the API.
func (r *runIndex) kubeletBlockingFault(machine string, now sim.Time) (fault hardware.Fault, since sim.Time) {
	if power := r.At(PowerChange, machine, now); power.State == MachineDown {
		return hardware.Fault{Kind: hardware.FaultPoweredOff}, power.Time
	}
	candidates := []hardware.Fault{
		{Kind: hardware.FaultMachinePaused},
		{Kind: hardware.FaultProcessPaused, Process: "kubelet"},
		{Kind: hardware.FaultServiceStopped, Process: "kubelet"},
	}
	if !r.hasReadyAPIServer(machine, now) { // An isolated kubelet may still reach an API server on its own machine.
		candidates = append(candidates, hardware.Fault{Kind: hardware.FaultIsolated})
	}
	i := slices.IndexFunc(candidates, r.At(FaultChange, machine, now).Faults.Includes)
	if i < 0 {
		return hardware.Fault{}, 0
	}
	for _, c := range slices.Backward(r.changesByProperty[changeSeriesKey{FaultChange, machine}]) {
		if c.Time > now {
			continue
		}
		if !c.Faults.Includes(candidates[i]) {
			break
		}
		since = c.Time
	}
	return candidates[i], since
}

// describeBlockedKubelet says what keeps a machine's kubelet from working, as in "worker-1 is paused", and returns the event that caused
// it, if one is known. what is "" if the machine has no such fault.
func (r *runIndex) describeBlockedKubelet(machine string, now sim.Time) (what string, cause *sim.Event) {
	fault, since := r.kubeletBlockingFault(machine, now)
	if fault.Kind == hardware.NoFault {
		return "", nil
	}
	what, _ = describeFault(fault, []string{machine})
	if fault.Kind == hardware.FaultPoweredOff {
		return what, r.powerLossEvent(machine, now)
	}
	// A change is recorded right after the simulation step that made it, so it has the time of the fault or command.
	reasons := faultDescriptions[fault.Kind].eventReasons
	for _, e := range slices.Backward(r.run.Trace) {
		isFault := slices.Contains(reasons, e.Reason) && slices.Contains(strings.Split(e.Object, "/"), machine)
		isCommand := len(reasons) == 0 && e.Reason == "Command" && e.Machine == machine
		if e.T == since && (isFault || isCommand) {
			return what, r.run.EventByID(e.Seq)
		}
	}
	return what, nil
}

// describeReadyNode says what is unusual about a Node that is Ready: its kubelet does not work, or it is cordoned. It returns "" if neither
// is the case. cause is the event that explains it, if one is known.
func (r *runIndex) describeReadyNode(node string, now sim.Time) (text string, cause *sim.Event) {
	if !r.isPoweredOn(node, now) {
		return "is still Ready in the API, although its machine is off", r.powerLossEvent(node, now)
	}
	if what, cause := r.describeBlockedKubelet(node, now); what != "" {
		return "is still Ready in the API, although " + what, cause
	}
	if cordon := r.At(CordonChange, node, now); cordon.State == NodeCordoned {
		return "is cordoned, since " + FormatClock(r.sinceScenarioStart(cordon.Time)), editRecordedAt(r.run, "node/"+node, cordon.Time)
	}
	return "", nil
}

// editRecordedAt returns the event in which kubectl made the change to an object that was recorded at time t. It returns nil if something
// else made the change, such as a restore of etcd.
func editRecordedAt(run *RunRecord, object string, t sim.Time) (edit *sim.Event) {
	closest := time.Second // A change is recorded when etcd stores it, and traced when the API server learns of that.
	for e := range elementPointers(run.Trace) {
		if distance := e.T.Sub(t).Abs(); e.Object == object && isEditByUser(e) && distance < closest {
			edit = e
			closest = distance
		}
	}
	return edit
}

// lastEditUntil returns the last event up to the time now in which kubectl changed an object, or nil.
func lastEditUntil(run *RunRecord, object string, now sim.Time) *sim.Event {
	for _, e := range slices.Backward(run.Trace) {
		if e.Object == object && e.T <= now && isEditByUser(&e) {
			return run.EventByID(e.Seq)
		}
	}
	return nil
}

func isEditByUser(e *sim.Event) bool {
	return e.Component == "kubectl" && (e.Reason == "Updated" || e.Reason == "Patched")
}

// notReadySince returns when a node that is not Ready at the time now stopped being Ready. A change between NotReady and Unknown does not
// begin a new outage. isLost is false if the node is Ready, deleted or unknown.
func (r *runIndex) notReadySince(node string, now sim.Time) (since sim.Time, isLost bool) {
	for _, c := range slices.Backward(r.changesByProperty[changeSeriesKey{NodeChange, node}]) {
		if c.Time > now {
			continue
		}
		if c.State != NodeNotReady && c.State != NodeUnknown {
			break
		}
		since = c.Time
		isLost = true
	}
	return since, isLost
}

// describeLaterFaults says how the faults of a lost node have changed since it became NotReady. It returns "" if they have not.
func (r *runIndex) describeLaterFaults(node string, now sim.Time) string {
	lostAt, isLost := r.notReadySince(node, now)
	power := r.At(PowerChange, node, now)
	faults := r.At(FaultChange, node, now)
	changedAt := max(power.Time, faults.Time)
	switch {
	case !isLost || changedAt <= lostAt:
		return ""
	case power.State == MachineDown && power.Time > lostAt:
		return node + " has been off since " + FormatClock(r.sinceScenarioStart(power.Time))
	case power.State == MachineDown:
		return ""
	case power.Time <= lostAt && FaultLabel(faults.Faults...) == FaultLabel(r.At(FaultChange, node, lostAt).Faults...):
		return "" // A recorded change can leave the faults the same: a crash-looping program records one at each restart.
	case len(faults.Faults) > 0:
		return "the state of " + node + " has changed since it became NotReady, and is now: " + FaultLabel(faults.Faults...)
	}
	var text string
	switch ended := filter(r.At(FaultChange, node, lostAt).Faults, func(f hardware.Fault) bool { return !isMildFault(f) }); {
	case power.Time > lostAt:
		text = node + " has been on again since " + FormatClock(r.sinceScenarioStart(power.Time))
	case len(ended) > 0:
		text = "the fault of " + node + " (" + FaultLabel(ended...) + ") ended at " + FormatClock(r.sinceScenarioStart(changedAt))
	default:
		return ""
	}
	if others := r.describeControlPlaneFaults(now); len(others) > 0 {
		text += "; meanwhile, " + joinTruncatedList(others, 3)
	}
	return text
}

// isMildFault reports whether a fault is of a kind that makes a node NotReady only in extreme cases.
func isMildFault(f hardware.Fault) bool {
	return hardware.Faults{f}.Has(hardware.FaultClockSkew, hardware.FaultSlowDisk, hardware.FaultSlowLink, hardware.FaultLossyLink)
}

// describeControlPlaneFaults describes one fault of each machine that a kubelet may need to reach the API: those that run an API server,
// and those that are not Nodes, such as load balancers and external etcd members.
func (r *runIndex) describeControlPlaneFaults(now sim.Time) (sentences []string) {
	if r.run.Before == nil {
		return nil
	}
	for _, machine := range r.run.Before.Machines {
		isNode := r.At(NodeChange, machine.Name, now).State != NoState
		if isNode && !slices.Contains(machine.Processes, "kube-apiserver") || len(machine.Processes) == 0 {
			continue
		}
		faults := r.At(FaultChange, machine.Name, now).Faults
		if !r.isPoweredOn(machine.Name, now) {
			faults = hardware.Faults{{Kind: hardware.FaultPoweredOff}}
		}
		if len(faults) > 0 {
			sentence, _ := describeFault(faults[0], []string{machine.Name})
			sentences = append(sentences, sentence)
		}
	}
	return sentences
}

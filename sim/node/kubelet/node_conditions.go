package kubelet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the content of a Node's status (pkg/kubelet/nodestatus/setters.go, v1.36): its conditions and the machine's
// properties. Leaves out: the image list, and PID pressure.

// notReadyMessage returns why the node is not ready, or "" if it is ready.
func (n *nodeStatusUpdater) notReadyMessage() string {
	problems := n.kubelet.runtimeHealth.runtimeErrors()
	if problem := n.kubelet.runtimeHealth.networkError(); problem != "" {
		problems = append(problems, problem)
	}
	if n.storageError != "" {
		problems = append(problems, n.storageError)
	}
	if n.kubelet.shutdown.active {
		problems = append(problems, "node is shutting down")
	}
	return joinErrorMessages(problems)
}

// pressureCondition is a node pressure condition together with the reason of the Event that announces it.
type pressureCondition struct {
	kind                         corev1.NodeConditionType
	status                       corev1.ConditionStatus
	reason, message, eventReason string
}

// computeStatus derives the new status from the current Node, and reports whether anything other than heartbeat times changed
// (nodeStatusHasChanged).
func (n *nodeStatusUpdater) computeStatus(current *corev1.Node, problem string) (*corev1.NodeStatus, bool) {
	status := new(corev1.NodeStatus)
	*status = current.Status // a shallow copy suffices: all fields except the conditions are replaced rather than modified
	status.Conditions = append(make([]corev1.NodeCondition, 0, max(4, len(current.Status.Conditions))),
		current.Status.Conditions...)
	changed := n.setMachineInfo(status)
	now := n.kubelet.now()
	pressures := [...]pressureCondition{
		{corev1.NodeMemoryPressure, corev1.ConditionFalse, "KubeletHasSufficientMemory",
			"kubelet has sufficient memory available", "NodeHasSufficientMemory"},
		{corev1.NodeDiskPressure, corev1.ConditionFalse, "KubeletHasNoDiskPressure", "kubelet has no disk pressure",
			"NodeHasNoDiskPressure"},
		{corev1.NodePIDPressure, corev1.ConditionFalse, "KubeletHasSufficientPID",
			"kubelet has sufficient PID available", "NodeHasSufficientPID"},
	}
	if n.pressure.memory {
		pressures[0] = pressureCondition{corev1.NodeMemoryPressure, corev1.ConditionTrue, "KubeletHasInsufficientMemory",
			"kubelet has insufficient memory available", "NodeHasInsufficientMemory"}
	}
	if n.pressure.disk {
		pressures[1] = pressureCondition{corev1.NodeDiskPressure, corev1.ConditionTrue, "KubeletHasDiskPressure",
			"kubelet has disk pressure", "NodeHasDiskPressure"}
	}
	for _, c := range pressures {
		level := sim.LevelDetail
		if (conditionStatusIn(status, c.kind) == corev1.ConditionTrue) != (c.status == corev1.ConditionTrue) {
			level = sim.LevelSignificant // pressure begins or ends
		}
		set := n.setCondition(status, now, corev1.NodeCondition{Type: c.kind, Status: c.status, Reason: c.reason,
			Message: c.message})
		if (set || !n.hasReportedStatus) && n.registered {
			n.recordStatusEvent(c.eventReason, level)
		}
		changed = changed || set
	}
	ready := corev1.NodeCondition{Type: corev1.NodeReady, Status: corev1.ConditionTrue, Reason: "KubeletReady",
		Message: "kubelet is posting ready status"}
	if problem != "" {
		ready.Status = corev1.ConditionFalse
		ready.Reason = "KubeletNotReady"
		ready.Message = problem
	}
	was := conditionStatusIn(status, corev1.NodeReady)
	since := now
	for i := range status.Conditions {
		if status.Conditions[i].Type == corev1.NodeReady {
			since = status.Conditions[i].LastTransitionTime
		}
	}
	if n.setCondition(status, now, ready) {
		changed = true
		if was != "" && was != ready.Status {
			n.recordReadyChange(ready, was, now.Sub(since.Time), api.TraceEventOfWrite(n.kubelet.kernel, current))
		}
	}
	if now := current.Spec.Unschedulable; now != n.cordoned { // as in upstream's recordNodeSchedulableEvent
		n.cordoned = now
		reason := "NodeSchedulable"
		if now {
			reason = "NodeNotSchedulable"
		}
		n.recordStatusEvent(reason, sim.LevelDetail)
	}
	return status, changed
}

// recordReadyChange records a change of the node's Ready condition. was is the previous status, after is how long that status lasted, and
// seen is the trace event of the Node write from which the kubelet read it.
func (n *nodeStatusUpdater) recordReadyChange(ready corev1.NodeCondition, was corev1.ConditionStatus, after time.Duration, seen sim.EventID) {
	event := sim.Event{Level: sim.LevelSignificant, Message: ready.Message, How: "Reported"}
	reason := "NodeReady"
	if ready.Status != corev1.ConditionTrue {
		reason = "NodeNotReady"
	} else {
		since := n.kubelet.kernel.Now().Add(-max(after, 0))
		lastRepair := n.kubelet.process.RecoveryCause(since)
		// Ready=False means that the kubelet reported a problem, so the runtime's recovery may be the cause. Unknown only means that the
		// kubelet was silent.
		if was == corev1.ConditionFalse {
			lastRepair = max(lastRepair, n.kubelet.runtime.RecoveryCause(since))
		}
		event.Cause = cmp.Or(lastRepair, seen)
	}
	n.kubelet.kernel.SetCause(n.kubelet.recordNodeEvent(corev1.EventTypeNormal, reason,
		"Node "+n.kubelet.config.nodeName+" status is now: "+reason, event)) // this Event becomes the cause of the status write
}

func (n *nodeStatusUpdater) recordStatusEvent(event string, level sim.Level) {
	n.kubelet.recordNodeEvent(corev1.EventTypeNormal, event, "Node "+n.kubelet.config.nodeName+" status is now: "+event,
		sim.Event{Level: level})
}

// setCondition sets a node condition, and reports whether anything other than its heartbeat time changed.
func (n *nodeStatusUpdater) setCondition(status *corev1.NodeStatus, now metav1.Time, want corev1.NodeCondition) bool {
	want.LastHeartbeatTime, want.LastTransitionTime = now, now
	for i := range status.Conditions {
		have := &status.Conditions[i]
		if have.Type != want.Type {
			continue
		}
		if have.Status == want.Status {
			want.LastTransitionTime = have.LastTransitionTime
		}
		changed := have.Status != want.Status || have.Reason != want.Reason || have.Message != want.Message
		*have = want
		return changed
	}
	status.Conditions = append(status.Conditions, want)
	return true
}

func nodeConditionStatus(node *corev1.Node, kind corev1.NodeConditionType) corev1.ConditionStatus {
	return conditionStatusIn(&node.Status, kind)
}

func conditionStatusIn(status *corev1.NodeStatus, kind corev1.NodeConditionType) corev1.ConditionStatus {
	if c := nodeCondition(status, kind); c != nil {
		return c.Status
	}
	return ""
}

// setMachineInfo sets the machine's addresses, capacity, boot ID and versions, and reports whether they changed. It
// records an Event after a reboot.
func (n *nodeStatusUpdater) setMachineInfo(status *corev1.NodeStatus) (changed bool) {
	if old := status.NodeInfo.BootID; old != "" && old != n.systemInfo.BootID && !n.rebooted {
		n.rebooted = true
		n.kubelet.recordNodeEvent(corev1.EventTypeWarning, "Rebooted",
			fmt.Sprintf("Node %s has been rebooted, boot id: %s", n.kubelet.config.nodeName, n.systemInfo.BootID),
			sim.Event{Level: sim.LevelDetail, Cause: n.kubelet.startTraceEvent})
	}
	if status.NodeInfo != n.systemInfo {
		status.NodeInfo, changed = n.systemInfo, true
	}
	if n.isAddressValid && !slices.Equal(status.Addresses, n.addresses[:]) {
		status.Addresses, changed = slices.Clone(n.addresses[:]), true
	}
	if !sameResources(status.Capacity, n.capacity) || !sameResources(status.Allocatable, n.allocatable) {
		status.Capacity, changed = n.capacity.DeepCopy(), true
		status.Allocatable = n.allocatable.DeepCopy()
	}
	if status.DaemonEndpoints.KubeletEndpoint.Port != kubeletPort {
		status.DaemonEndpoints.KubeletEndpoint.Port, changed = kubeletPort, true
	}
	return changed
}

const kubeletPort = 10250

// hostIP returns the value of --node-ip, or else the machine's IP address.
func (kl *Kubelet) hostIP() string {
	if ip, _, _ := strings.Cut(kl.config.nodeIP, ","); ip != "" && ip != "0.0.0.0" && ip != "::" {
		return ip
	}
	return kl.machine.IP()
}

// refreshAddress updates the node's InternalIP if the machine's address has changed (nodestatus.NodeAddress). A --node-ip that the
// machine does not have is not reported, and the Node keeps its addresses.
func (n *nodeStatusUpdater) refreshAddress() {
	kl := n.kubelet
	ip, wasValid := kl.hostIP(), n.isAddressValid
	n.isAddressValid = kl.machine.HasAddress(ip)
	switch {
	case !n.isAddressValid && kl.config.nodeIP != "":
		kl.logError("Failed to set some node status fields",
			fmt.Errorf("failed to validate nodeIP: node IP: %q not found in the host's network interfaces", ip), "node", kl.config.nodeName)
	case n.isAddressValid && (!wasValid || n.addresses[0].Address != ip):
		n.addresses[0].Address, n.lastUpToDateNode = ip, nil
		kl.hostIPs = []corev1.HostIP{{IP: ip}}
	}
}

func sameResources(a, b corev1.ResourceList) bool {
	if len(a) != len(b) {
		return false
	}
	for name, quantity := range b { // any order: every entry must match
		have, ok := a[name]
		if !ok || have.Cmp(quantity) != 0 {
			return false
		}
	}
	return true
}

func nodeCondition(status *corev1.NodeStatus, kind corev1.NodeConditionType) *corev1.NodeCondition {
	for i := range status.Conditions {
		if status.Conditions[i].Type == kind {
			return &status.Conditions[i]
		}
	}
	return nil
}

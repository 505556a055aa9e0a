package story

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// This file detects whether a run ended while a failure of many nodes was still in progress.

// progressTimeout is the longest time for which a booting node, a new pod or a drain may show no change, and still count as making
// progress. A heuristic: longer than most pods take to become ready.
const progressTimeout = 2 * time.Minute

// maxFailoverTime is how long a standby controller manager may need to take over. A heuristic: twice the default Lease duration.
const maxFailoverTime = 30 * time.Second

// maxRestartBackOff is the longest time for which the kubelet delays the restart of a crashed container, such as an API server's.
const maxRestartBackOff = 5 * time.Minute

// autoscalerController names the controller that polls all HorizontalPodAutoscalers, by default every 15 s. With many of them it is always
// throttled, so its waiting alone does not show that a failure is still in progress.
const autoscalerController = "horizontal-pod-autoscaler-controller"

// isStillInProgress reports whether the numbers of affected nodes and pods would change if the run continued. hit is the set of affected
// nodes. It looks only for changes that are due; whyCountsMayChange covers possible ones, such as a starting pod that may still fail.
func (l *LargeFailure) isStillInProgress(m *runIndex, hit map[string]bool) bool {
	end := m.run.Start.Add(m.run.Duration)
	// Without a controller manager that can write, nothing notices a lost node or evicts a pod. One that runs without leader election
	// stays active when the API is lost.
	leader := m.At(LeaderChange, "kube-controller-manager", end)
	isAPIUp := !m.hasNoReadyAPIServer(end)
	hasController := !leader.Leaderless() && isAPIUp
	evictionsHalted, nodesAreQueued := false, false
	for _, limit := range l.RateLimits {
		switch {
		case !limit.Ongoing || limit.Subject == autoscalerController:
		case !isAPIUp: // Requests that keep failing are throttled, too, but change nothing.
		case limit.haltsEvictions():
			evictionsHalted = true
		case limit.Kind == controlplane.LimitAPIRequests:
			return true
		default:
			nodesAreQueued = true
		}
	}
	taints := map[string]StateChange{} // the latest taint change, by node name
	for _, c := range m.run.TaintChanges {
		taints[c.Name] = c
	}
	for node := range hit { // any order: the loop only checks whether any node's readiness is about to change
		state := m.At(NodeChange, node, end).State
		isUnnoticed := m.At(PowerChange, node, end).State == MachineDown && state == NodeReady && hasController
		isComingBack := state != NodeReady && m.hasJustStarted(node, end) && len(m.At(FaultChange, node, end).Faults) == 0 && isAPIUp
		if isUnnoticed || isComingBack {
			return true
		}
	}
	if nodesAreQueued && m.hasLostNodeWithoutTaint(taints, end) {
		return true
	}
	if !hasController {
		return false
	}
	for _, p := range m.run.Pods {
		node := m.At(NodeChange, p.Node, end)
		if node.State == NodeDeleted && end.Sub(node.Time) < progressTimeout && p.awaitsGarbageCollection() {
			return true
		}
		if min(p.MarkedForDeletionAt, p.RemovedAt) != neverHappenedTime || p.finishedAt != 0 {
			continue
		}
		taint := taints[p.Node]
		if taint.State == NodeTainted && m.hasEvictionTimer(p, end, end) {
			return true
		}
		isLost := node.State == NodeUnknown || node.State == NodeNotReady
		if isLost && p.willBeEvictedIfNodeStays(node.State, end) && m.isEvictionStillToBegin(node, taint, leader, evictionsHalted) {
			return true
		}
	}
	return false
}

// hasLostNodeWithoutTaint reports whether a node is not Ready at time t and has no NoExecute taint, not even a custom one. It includes the
// nodes that were lost before time zero. taints holds the latest taint change of each node.
func (r *runIndex) hasLostNodeWithoutTaint(taints map[string]StateChange, t sim.Time) bool {
	return slices.ContainsFunc(r.run.Changes, func(c StateChange) bool {
		if c.Kind != NodeChange || taints[c.Name].State == NodeTainted {
			return false
		}
		state := r.At(NodeChange, c.Name, t).State
		return state == NodeUnknown || state == NodeNotReady
	})
}

// hasJustStarted reports whether a machine was powered on during the scenario, less than progressTimeout before t.
func (r *runIndex) hasJustStarted(machine string, t sim.Time) bool {
	power := r.At(PowerChange, machine, t)
	return power.State != MachineDown && power.Time > r.run.Start && t.Sub(power.Time) < progressTimeout
}

// isEvictionStillToBegin reports whether pods on a lost node will be evicted after the end of the run, although the run has not
// scheduled that. node, taint and leader are the last changes of the node's readiness, of its taints, and of the controller manager's
// leader. evictionsHalted says whether a rate limit keeps further nodes from being tainted.
func (r *runIndex) isEvictionStillToBegin(node, taint, leader StateChange, evictionsHalted bool) bool {
	if taint.State != NodeTainted {
		return !evictionsHalted
	}
	if taint.Time <= r.run.Start {
		return true // The taint predates the scenario, so the eviction may have been scheduled before the scenario started.
	}
	taintedAt, byController := r.lastLostNodeTaint(node.Name)
	if !byController { // The node has only a custom taint, which the pod tolerates.
		return !evictionsHalted
	}
	// The taint eviction controller reacts immediately. If it has scheduled nothing within maxFailoverTime, it must be disabled.
	lastChange := max(taintedAt, node.Time, leader.Time)
	return r.run.Start.Add(r.run.Duration).Sub(lastChange) <= maxFailoverTime
}

// lastLostNodeTaint returns when the node lifecycle controller last gave a node a NoExecute taint, and whether it ever did.
func (r *runIndex) lastLostNodeTaint(node string) (at sim.Time, found bool) {
	for _, e := range slices.Backward(r.eventsFor("TaintAdded", "node/"+node)) {
		if strings.HasSuffix(e.Name, ":NoExecute") {
			return e.T, true
		}
	}
	return 0, false
}

// awaitsGarbageCollection reports whether garbage collecting the pod, whose Node has been deleted, will change the pod counts in the
// failure report. Terminating pods are not counted, but a StatefulSet creates a replacement only once its pod is gone.
func (p *PodLifecycle) awaitsGarbageCollection() bool {
	return p.Exists() && p.finishedAt == 0 && (!p.IsTerminating() || objectKind(p.Owner) == "statefulset")
}

// changedWithin reports whether any count of nodes or pods changed during the window that precedes end.
func (l *LargeFailure) changedWithin(window, end time.Duration) bool {
	return len(l.Rows) > 0 && end-time.Duration(l.Rows[len(l.Rows)-1].T) < window
}

// haltsEvictions reports whether the rate limit stops new evictions entirely while the nodes are lost, rather than just slowing them.
func (d *RateLimitDelay) haltsEvictions() bool {
	switch d.Kind {
	case controlplane.LimitSmallUnhealthyZone, controlplane.LimitAllNodesNotReady, controlplane.LimitRateNotRestored:
		return true
	case controlplane.LimitNodeEviction:
		return !isPositive(d.Flags["node-eviction-rate"])
	case controlplane.LimitSecondaryNodeEviction:
		return !isPositive(d.Flags["secondary-node-eviction-rate"])
	}
	return false
}

func isPositive(number json.Number) bool {
	value, err := number.Float64()
	return err == nil && value > 0
}

// willBeEvictedIfNodeStays reports whether the pod, as it is at time t, will eventually be evicted if its node stays in nodeState, which
// is NodeUnknown or NodeNotReady.
func (p *PodLifecycle) willBeEvictedIfNodeStays(nodeState State, t sim.Time) bool {
	if owner := objectKind(p.Owner); owner == "daemonset" || owner == "node" {
		return false
	}
	return p.tolerationOfNodeState(nodeState, t) < tolerateForever
}

// maxDetectionTime returns how long the API may take to show the effect of a fault or a repair. A heuristic: the sum of
// node-monitor-grace-period (or its default, if that is longer), two passes of the node monitor, and a change of the controller
// manager's leader.
func (r *runIndex) maxDetectionTime() time.Duration {
	const defaultGracePeriod, nodeMonitorPeriod = 50 * time.Second, 5 * time.Second
	grace := defaultGracePeriod
	if r.run.Scenario != nil {
		setting, _ := r.run.Scenario.Setting("node-monitor-grace-period")
		if configured, err := time.ParseDuration(setting.Value); err == nil {
			grace = max(grace, configured)
		}
	}
	return grace + 2*nodeMonitorPeriod + maxFailoverTime
}

// whyCountsMayChange names something that was in progress at the end of the run and may still change the numbers of affected nodes and
// pods, or returns "". began is when the failure started.
func (r *runIndex) whyCountsMayChange(hit map[string]bool, began sim.Time) string {
	end := r.run.Start.Add(r.run.Duration)
	// Look at state changes as well as injected faults, because a command can also cause a fault, for example by stopping a kubelet.
	lastFault := max(began, r.lastLastingFaultChange())
	lastRepair, controlPlane := began, r.machinesOfControlPlane()
	for _, c := range r.run.Changes {
		isRepair := c.Kind == FaultChange && len(c.Faults) == 0 || c.Kind == PowerChange && c.State == MachineUp
		if isRepair && controlPlane[c.Name] {
			lastRepair = max(lastRepair, c.Time)
		}
	}
	dueBack := map[string]bool{} // machines that are rebooting or paused, and will come back by themselves
	for e := range elementPointers(r.run.Trace) {
		if isKubeletEviction(e) && end.Sub(e.T) < progressTimeout {
			return "kubelets had recently evicted pods"
		}
		if !e.IsFault() {
			continue
		}
		lastFault = max(lastFault, e.T)
		switch e.Reason {
		case "MachineRebooting", "MachinePaused":
			dueBack[e.Object] = true
		case "MachineStarted", "MachineResumed", "MachineCrashed":
			delete(dueBack, e.Object)
		}
	}
	// Also check LastFaultEnd, because a crash cancels a pending reboot without emitting an event.
	if len(dueBack) > 0 && r.run.Result.LastFaultEnd > r.run.Duration {
		return InflectForCount(len(dueBack), "{n} {machine was|machines were} still due back from a reboot or a pause")
	}
	if lastFault > began && end.Sub(lastFault) < r.maxDetectionTime() {
		return "the last fault or repair was only at " + FormatClock(r.sinceScenarioStart(lastFault))
	}
	leader := r.At(LeaderChange, "kube-controller-manager", end)
	if leader.Leaderless() && end.Sub(leader.Time) < maxFailoverTime {
		return "the active controller manager had only just been lost"
	}
	if leader.Leaderless() && lastRepair > began && end.Sub(lastRepair) < maxRestartBackOff+r.maxDetectionTime() {
		return "no controller manager had become active since the last repair ended at " + FormatClock(r.sinceScenarioStart(lastRepair))
	}
	isAPIDown := r.hasNoReadyAPIServer(end)
	if !leader.Leaderless() && isAPIDown && end.Sub(lastFault) < maxRestartBackOff+r.maxDetectionTime() {
		return "no API server was ready, but one might still have restarted"
	}
	if reason := r.describeUnsettledPods(hit, began); reason != "" {
		return reason
	}
	switch {
	case leader.Leaderless(), isAPIDown: // The cases below all need a controller that can write.
	case r.isStatefulSetAwaitingAvailability(end):
		return "a StatefulSet was missing pods, and one of its pods had not been ready for minReadySeconds yet"
	case r.isJobAwaitingReplacements(hit, began):
		return "a Job had not replaced all of its lost pods (its backoff delay doubles with each pod that it loses)"
	case r.isReplicaSetRetrying(hit, began, end):
		return "a ReplicaSet could not create the replacements of lost pods, and was still retrying (at intervals of up to 17 min)"
	case slices.ContainsFunc(r.run.Result.LaggingNodes.PressureEnding, func(node string) bool { return hit[node] }):
		return "a kubelet still reported disk or memory pressure, which it does for a while after the cause is gone " +
			"(evictionPressureTransitionPeriod, 5 min by default)"
	case r.isDaemonSetBackingOff(end):
		return "a DaemonSet had not replaced all of its failed pods (its backoff delay doubles with each pod that fails on a node)"
	case r.areFinishedPodsAwaitingEviction(hit, end):
		return "pods that had already finished were still due to be evicted"
	}
	return ""
}

// lastLastingFaultChange returns when the faults of any machine last changed. It ignores the moments for which a crash-looping service
// runs, because they change nothing.
func (r *runIndex) lastLastingFaultChange() (last sim.Time) {
	const moment = 2 * time.Second                  // A heuristic: longer than a program needs to reject its configuration.
	for key, changes := range r.changesByProperty { // any order: the loop only finds the latest time
		if key.kind != FaultChange {
			continue
		}
		i := len(changes) - 1
		for i >= 2 && changes[i].Time.Sub(changes[i-1].Time) < moment && changes[i].Faults.Has(hardware.FaultServiceStopped) &&
			slices.EqualFunc(changes[i].Faults, changes[i-2].Faults, hardware.Fault.Equal) {
			i -= 2
		}
		last = max(last, changes[i].Time)
	}
	return last
}

// isReplicaSetRetrying reports whether a ReplicaSet that has recently lost a pod on one of the nodes failed in its latest attempt to
// create a pod. It may still succeed, because a quota stops counting a Terminating pod after its grace period.
func (r *runIndex) isReplicaSetRetrying(nodes map[string]bool, began, end sim.Time) bool {
	// A heuristic: the quota controller's resync period (5 min), the longest delay between two attempts (1000 s), and a grace period.
	const recently = 25 * time.Minute
	return slices.ContainsFunc(r.run.Pods, func(p *PodLifecycle) bool {
		lostAt := min(p.MarkedForDeletionAt, p.RemovedAt)
		isRecentLoss := nodes[p.Node] && lostAt != neverHappenedTime && lostAt >= began && end.Sub(lostAt) < recently
		return isRecentLoss && objectKind(p.Owner) == "replicaset" && r.isPodCreationRefusedSince(p.Owner, lostAt)
	})
}

// describeUnsettledPods counts the pods that were stopping or starting at the end of the run, or returns "" if there were none. It leaves
// out pods that were already in that state at time zero, unless the failure has affected them.
func (r *runIndex) describeUnsettledPods(hit map[string]bool, began sim.Time) string {
	end := r.run.Start.Add(r.run.Duration)
	var terminating, starting, restarting, unscheduled int
	for _, p := range r.run.Pods {
		if !p.Exists() || p.finishedAt != 0 || p.Node != "" && r.At(NodeChange, p.Node, end).State != NodeReady {
			continue
		}
		isNew := p.CreatedAt > r.run.Start || r.predecessorByPod[p] != nil
		switch {
		case p.IsTerminating():
			// Pods on other nodes matter too: a Pending pod may be waiting for those that it has preempted.
			if hit[p.Node] || p.MarkedForDeletionAt >= began {
				terminating++
			}
		case p.lastStatus().Ready:
		case p.Node == "":
			if isNew && !p.unschedulable() && end.Sub(p.CreatedAt) < progressTimeout {
				unscheduled++
			}
		case isNew || p.ScheduledAt >= began:
			starting++
		case hit[p.Node] && p.lastStatus().Time >= began && r.isPoweredOn(p.Node, end):
			restarting++
		}
	}
	switch {
	case terminating > 0:
		return InflectForCount(terminating, "{n} {pod was|pods were} still shutting down")
	case starting > 0:
		return InflectForCount(starting, "{n} new {pod had a node but was|pods had a node but were} not ready")
	case restarting > 0:
		return InflectForCount(restarting, "{n} {pod was|pods were} still not ready on {an affected node that was|affected nodes that were} Ready")
	case unscheduled > 0:
		return InflectForCount(unscheduled, "{n} new {pod was|pods were} still waiting for the scheduler")
	}
	return ""
}

// areFinishedPodsAwaitingEviction reports whether a finished pod on one of the nodes has a running eviction timer. Its eviction is not
// certain, because its Job may be deleted first.
func (r *runIndex) areFinishedPodsAwaitingEviction(nodes map[string]bool, end sim.Time) bool {
	return slices.ContainsFunc(r.run.Pods, func(p *PodLifecycle) bool {
		return nodes[p.Node] && p.finishedAt != 0 && p.Exists() && !p.IsTerminating() && r.hasEvictionTimer(p, end, end)
	})
}

// isReadyWithoutFaults reports whether a node is Ready at time t, and has power and no injected fault.
func (r *runIndex) isReadyWithoutFaults(node string, t sim.Time) bool {
	return r.At(NodeChange, node, t).State == NodeReady && r.isPoweredOn(node, t) && len(r.At(FaultChange, node, t).Faults) == 0
}

// whyStepsMayChangeCounts names a drain or step that had not finished when the run ended, or returns "" if there is none.
func (l *LargeFailure) whyStepsMayChangeCounts(m *runIndex) string {
	run := m.run
	refusals := m.refusalsAtEnd()
	if len(refusals) > 0 && l.changedWithin(progressTimeout, run.Duration) {
		return "a drain was still retrying refused evictions"
	}
	for _, step := range run.Steps {
		isFromStep := func(e sim.Event) bool { return run.FullTrace.IsCausedBy(e.Seq, step.Event) }
		isOnlyABlockedDrain := isSingleKubectlCommand(step.Command) && slices.ContainsFunc(refusals, isFromStep)
		if step.ExitCode == -1 && !isOnlyABlockedDrain {
			return "a step was still running"
		}
	}
	// At the scenario's own end, a step that has not begun is reported as a failure.
	if run.StoppedByUser && run.Scenario != nil {
		if left := len(run.Scenario.Steps) - len(run.Steps) - len(run.failuresOfUnstartedSteps()); left > 0 {
			return InflectForCount(left, "{n} {step had|steps had} not begun")
		}
	}
	return ""
}

// isSingleKubectlCommand reports whether a script consists of one kubectl command. A longer script may go on while its
// drain runs in the background, or after the drain has timed out.
func isSingleKubectlCommand(script string) bool {
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil || len(file.Stmts) != 1 {
		return false
	}
	call, isCall := file.Stmts[0].Cmd.(*syntax.CallExpr)
	return isCall && len(call.Args) > 0 && call.Args[0].Lit() == "kubectl"
}

// machinesOfControlPlane returns the names of the control plane nodes, etcd members and load balancers.
func (r *runIndex) machinesOfControlPlane() map[string]bool {
	names := map[string]bool{}
	if r.run.Scenario == nil {
		return names
	}
	for _, m := range r.run.Scenario.Spec.Machines() {
		if m.HasRole(spec.RoleControlPlane) || m.HasRole(spec.RoleEtcd) || m.HasRole(spec.RoleLoadBalancer) {
			names[m.Name] = true
		}
	}
	return names
}

// isAutoscalingDelayed reports whether the autoscaler was throttled at the end of the run, and had recently scaled a workload.
// began is when the failure started; earlier scaling does not count.
func (l *LargeFailure) isAutoscalingDelayed(run *RunRecord, began sim.Time) bool {
	const recently = 10 * time.Minute // A heuristic: twice the default stabilization window, to allow for slow polling.
	isThrottled := slices.ContainsFunc(l.RateLimits, func(d RateLimitDelay) bool { return d.Ongoing && d.Subject == autoscalerController })
	since := max(began, run.Start.Add(run.Duration-recently))
	return isThrottled && findFirst(run.Trace, func(e *sim.Event) bool { return e.Reason == "SuccessfulRescale" && e.T >= since }) != nil
}

// describeUnfinished returns a warning if the run may have ended before the node and pod counts settled, and "" otherwise.
func (l *LargeFailure) describeUnfinished(m *runIndex, hit map[string]bool, began sim.Time) string {
	setting := "duration"
	// The scenario of a dump always has the parameter "for", but refuses it unless a step loses or drains something.
	if s := m.run.Scenario; s != nil && s.HasParam("for") && len(s.Steps) > 0 {
		setting = "for"
	}
	end := FormatClock(m.run.Duration)
	advice := "run for longer with --set " + setting + "=DURATION."
	if m.run.StoppedByUser {
		advice = "run for longer with --until TIME."
	}
	if l.isStillInProgress(m, hit) {
		return "The failure was still unfolding when the run ended at " + end + ", so the last counts are not its final state. " +
			"To see that, " + advice
	}
	reason := cmp.Or(m.whyCountsMayChange(hit, began), l.whyStepsMayChangeCounts(m))
	if reason == "" && l.isAutoscalingDelayed(m.run, began) {
		reason = "the autoscaler had recently scaled a workload and was waiting for its rate limit"
	}
	if reason != "" {
		return "The last counts may not be final: when the run ended at " + end + ", " + reason + ". To be sure, " + advice
	}
	return ""
}

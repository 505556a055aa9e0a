package whatif

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/recovery"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// missingPods returns, for each workload, the pods that are not serving and the reason for each. It leaves out the pods
// that were not serving at the start either. If a replacement has not been created, the old pod is listed in its place.
func (t *Tracker) missingPods() map[*workloadStats][]MissingPod {
	list := map[*workloadStats][]MissingPod{}
	exists := map[string]bool{}
	for _, pod := range listObjects[*corev1.Pod](t.clusterState, api.Pods) {
		part := t.controllerOf(pod)
		exists[part] = true
		w := t.byController[part]
		if w == nil || t.workloadByServingPod[pod.UID] != nil {
			continue
		}
		if before := t.podsAtStart[pod.UID]; before != nil && !isServing(before) && !w.downAtStart {
			continue
		}
		if why := t.whyNotServing(pod); why != "" {
			list[w] = append(list[w], MissingPod{api.KeyOf(pod).String(), why})
		}
	}
	for _, w := range t.workloads {
		for _, part := range w.Parts {
			if pod, standalone := strings.CutPrefix(part, "pod/"); standalone && !exists[part] {
				list[w] = append(list[w], MissingPod{pod, whyNotReplaced(w.Name)})
			}
		}
		if unexplained := w.expectedPods - w.readyPods - len(list[w]); unexplained > 0 {
			unreplaced := t.unreplacedPods(w, list[w])
			list[w] = append(list[w], unreplaced[:min(unexplained, len(unreplaced))]...)
		}
	}
	return list
}

// unexpectedlyNotReady returns the pods that are Ready in the real cluster but not in its simulated copy, before any
// disruption.
func (t *Tracker) unexpectedlyNotReady(d *dump.Dump) (list []MissingPod) {
	for _, obj := range t.clusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		isMeantToEnd := pod.DeletionTimestamp != nil && t.whyNotServing(pod) == "" || ownedBy(pod, "Job") && pod.Status.Phase == corev1.PodSucceeded
		if d.PodWasReady(pod) && !isServing(pod) && !isMeantToEnd {
			list = append(list, MissingPod{api.KeyOf(pod).String(), t.whyNotServing(pod)})
		}
	}
	return list
}

// whyUnschedulable returns the scheduler's reason for not placing a pod, or "" if it has given none.
func whyUnschedulable(pod *corev1.Pod) string {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Message
		}
	}
	return ""
}

// whyNotServing explains why a pod is not serving. It returns "" if the pod is being replaced by another.
func (t *Tracker) whyNotServing(pod *corev1.Pod) string {
	if why := whyUnschedulable(pod); why != "" {
		return why
	}
	node := pod.Spec.NodeName
	dead := node != "" && !t.machinePoweredOn[node]
	_, isEvictedInTime := awaitedToleration(pod)
	switch workload := t.workloadOf(pod); {
	case node == "" && !usesDefaultScheduler(pod):
		return "its scheduler, " + pod.Spec.SchedulerName + ", does not run in the copy"
	case node == "":
		return "it has not been placed yet"
	case dead && ownedBy(pod, "DaemonSet"):
		return "a DaemonSet's pod is not replaced on another node"
	case dead && t.controlPlane.apiLost && !hasKind(workload, "pod"):
		return t.controlPlane.whyDown() + ", so nothing can be replaced"
	case dead && t.isStandalone(pod):
		return whyNotReplaced(workload)
	case dead && ownedBy(pod, "StatefulSet") && (isEvictedInTime || pod.DeletionTimestamp != nil):
		return "a StatefulSet replaces a pod only after its node has confirmed that it terminated, which a lost node cannot do"
	case dead && pod.DeletionTimestamp == nil:
		return t.whyNotEvicted(pod)
	case pod.DeletionTimestamp != nil && ownedBy(pod, "StatefulSet") && api.ForeignFinalizer(pod.Finalizers) != "":
		return "it stays Terminating, because nothing in the copy removes its finalizer " + api.ForeignFinalizer(pod.Finalizers)
	case dead || pod.DeletionTimestamp != nil:
		return ""
	}
	if pod.Status.Phase == corev1.PodPending && t.waitsForVolumeOfLostNode(pod) {
		return "its volume is still attached to the lost node, so the new pod cannot start"
	}
	if pod.Status.Phase == corev1.PodFailed {
		return strings.TrimRight(fmt.Sprintf("on %s: failed: %s: %s", node, pod.Status.Reason, pod.Status.Message), ": ")
	}
	for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if last := s.LastTerminationState.Terminated; last != nil && !s.Ready {
			return fmt.Sprintf("container %s keeps exiting with status %d", s.Name, last.ExitCode)
		}
		if s.State.Waiting != nil {
			return strings.TrimSuffix(fmt.Sprintf("on %s: %s: %s", node, s.State.Waiting.Reason, s.State.Waiting.Message), ": ")
		}
	}
	return "on " + node + ", not ready yet"
}

// waitsForVolumeOfLostNode reports whether one of a pod's volumes is attached to a lost node, and not to the pod's own.
func (t *Tracker) waitsForVolumeOfLostNode(pod *corev1.Pod) bool {
	for _, claim := range listObjects[*corev1.PersistentVolumeClaim](t.clusterState, api.PersistentVolumeClaims) {
		if claim.Namespace != pod.Namespace || !api.UsesClaim(pod, claim.Name) {
			continue
		}
		nodes := t.nodesAttachedTo(claim.Spec.VolumeName)
		isLost := func(node string) bool { return !t.machinePoweredOn[node] }
		if slices.ContainsFunc(nodes, isLost) && !slices.Contains(nodes, pod.Spec.NodeName) {
			return true
		}
	}
	return false
}

// nodesAttachedTo returns the nodes to which a PersistentVolume is attached.
func (t *Tracker) nodesAttachedTo(volume string) []string {
	var nodes []string
	for _, attachment := range listObjects[*storagev1.VolumeAttachment](t.clusterState, api.VolumeAttachments) {
		if name := attachment.Spec.Source.PersistentVolumeName; name != nil && *name == volume {
			nodes = append(nodes, attachment.Spec.NodeName)
		}
	}
	return nodes
}

func usesDefaultScheduler(pod *corev1.Pod) bool {
	return pod.Spec.SchedulerName == "" || pod.Spec.SchedulerName == corev1.DefaultSchedulerName
}

// isStandalone reports whether no simulated controller would replace a pod. That includes pods that an operator creates directly,
// because operators do not run in the simulation.
func (t *Tracker) isStandalone(pod *corev1.Pod) bool { return hasKind(t.controllerOf(pod), "pod") }

// isPinnedReplacement reports whether a pod on a lost node was created after the loss, with that node's name already in its spec.
// Such a pod has no PodScheduled condition, which only a binding or a kubelet would add.
func (t *Tracker) isPinnedReplacement(pod *corev1.Pod) bool {
	isScheduled := func(c corev1.PodCondition) bool { return c.Type == corev1.PodScheduled }
	return t.podsAtStart[pod.UID] == nil && !slices.ContainsFunc(pod.Status.Conditions, isScheduled)
}

// wasScheduledOntoLostNode reports whether a pod was created after its node had got the NoSchedule taint of a lost node, and tolerates it.
func (t *Tracker) wasScheduledOntoLostNode(pod *corev1.Pod, node *corev1.Node) bool {
	taint := unreachableTaint(node, corev1.TaintEffectNoSchedule)
	return taint != nil && t.podsAtStart[pod.UID] == nil && !pod.CreationTimestamp.Before(taint.TimeAdded) &&
		api.FindToleration(pod.Spec.Tolerations, taint) != nil
}

// unreachableTaint returns a node's taint node.kubernetes.io/unreachable with the given effect, or nil.
func unreachableTaint(node *corev1.Node, effect corev1.TaintEffect) *corev1.Taint {
	for i, taint := range node.Spec.Taints {
		if taint.Key == corev1.TaintNodeUnreachable && taint.Effect == effect {
			return &node.Spec.Taints[i]
		}
	}
	return nil
}

// whyNotEvicted explains why a pod is still bound to its lost node.
func (t *Tracker) whyNotEvicted(pod *corev1.Pod) string {
	if t.isPinnedReplacement(pod) {
		return "its template sets nodeName, so each replacement is bound to the lost node again"
	}
	taint := &corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}
	toleration := api.FindToleration(pod.Spec.Tolerations, taint)
	if toleration != nil && toleration.TolerationSeconds == nil {
		return "it tolerates the taint " + taint.Key + " without tolerationSeconds, so it is never evicted from a lost node"
	}
	nodes := listObjects[*corev1.Node](t.clusterState, api.Nodes)
	i := slices.IndexFunc(nodes, func(node *corev1.Node) bool { return node.Name == pod.Spec.NodeName })
	if i < 0 {
		return "its Node was deleted, and the pod has not been removed yet"
	}
	if !hasStoppedReporting(nodes[i]) {
		return "its node has not been marked NotReady yet" + t.describeLongGracePeriod(", because ")
	}
	if t.wasScheduledOntoLostNode(pod, nodes[i]) {
		return "it tolerates the taint " + taint.Key + ":NoSchedule, so its replacements can be scheduled onto lost nodes, as this one was"
	}
	isTainted := unreachableTaint(nodes[i], corev1.TaintEffectNoExecute) != nil
	limit, isWaiting := t.lastEvictionLimit(nodes[i])
	switch {
	case !isTainted && isWaiting && limit == controlplane.LimitNodeEviction && t.isRateZero("node-eviction-rate"):
		return "no further pods are evicted, because a node-eviction-rate of 0 lets only one node per zone through"
	case !isTainted && isWaiting && limit == controlplane.LimitSecondaryNodeEviction && t.isRateZero("secondary-node-eviction-rate"):
		return "no pods are evicted while most nodes of a large zone are lost, because secondary-node-eviction-rate is 0"
	case !isTainted && isWaiting:
		return describeEvictionLimit(limit)
	case !isTainted || toleration == nil:
		return "its node is NotReady, but it has not been evicted yet"
	}
	why := fmt.Sprintf("it tolerates the taint %s for %d seconds, and is evicted only then", taint.Key, *toleration.TolerationSeconds)
	if wasTaintedLate(nodes[i], taint) && (limit == controlplane.LimitNodeEviction || limit == controlplane.LimitSecondaryNodeEviction) {
		why += "; its node was tainted late, because " + describeEvictionLimit(limit)
	}
	return why + t.describeLongGracePeriod("; its node was marked NotReady late, because ")
}

// isRateZero reports whether the controller manager has a flag with the given name, and its value is 0 or less.
func (t *Tracker) isRateZero(flag string) bool {
	rate, err := strconv.ParseFloat(t.run.Scenario.Spec.FlagValue("kube-controller-manager", flag), 64)
	return err == nil && rate <= 0
}

// describeLongGracePeriod returns the introduction followed by the cluster's node monitor grace period, or "" if that is not longer than
// usual.
func (t *Tracker) describeLongGracePeriod(introduction string) string {
	period, isLong := recovery.GracePeriod(t.run.Scenario.Spec)
	if !isLong {
		return ""
	}
	return introduction + "node-monitor-grace-period is " + scenario.FormatDuration(period)
}

// lastEvictionLimit returns the node lifecycle controller's limit that most recently delayed evictions in a node's zone, and whether it
// still does. The limit is "" if no eviction was delayed.
func (t *Tracker) lastEvictionLimit(node *corev1.Node) (limit controlplane.LimitKind, isWaiting bool) {
	zone := controlplane.NodeZoneSubject(api.ZoneOfNode(node))
	var until sim.Time
	for _, log := range controlplane.DelayLogs(t.run.Kernel) {
		if last := log.Delays[len(log.Delays)-1]; log.Kind != controlplane.LimitAPIRequests && log.Subject == zone && last.To > until {
			limit = log.Kind
			until = last.To
		}
	}
	return limit, until > t.run.Kernel.Now()
}

// describeEvictionLimit says how a limit of the node lifecycle controller holds evictions back.
func describeEvictionLimit(limit controlplane.LimitKind) string {
	switch limit {
	case controlplane.LimitAllNodesNotReady:
		return "no pods are evicted while all nodes of the cluster are NotReady"
	case controlplane.LimitSmallUnhealthyZone:
		return "no pods are evicted while most nodes of a small zone or cluster are lost (unhealthy-zone-threshold); " +
			"more nodes (--add) could keep the share of lost nodes below that threshold"
	case controlplane.LimitRateNotRestored:
		return "no pods are evicted, because Kubernetes does not resume suspended evictions at a rate of exactly 1; " +
			"any other node-eviction-rate or secondary-node-eviction-rate works"
	case controlplane.LimitSecondaryNodeEviction:
		return "lost nodes wait in line for eviction (secondary-node-eviction-rate)"
	}
	return "lost nodes wait in line for eviction (node-eviction-rate)"
}

// wasTaintedLate reports whether a node got a taint noticeably later than it stopped being Ready.
func wasTaintedLate(node *corev1.Node, taint *corev1.Taint) bool {
	// usualDelay is the longest normal delay between a node becoming NotReady and being tainted. A heuristic: two passes of the node monitor.
	const usualDelay = 10 * time.Second
	for _, on := range node.Spec.Taints {
		if !on.MatchTaint(taint) || on.TimeAdded == nil {
			continue
		}
		for _, c := range node.Status.Conditions {
			if c.Type == corev1.NodeReady {
				return on.TimeAdded.Sub(c.LastTransitionTime.Time) > usualDelay
			}
		}
	}
	return false
}

// whyNotReplaced explains why a pod of the given workload is not replaced, for a pod that no simulated controller owns.
func whyNotReplaced(workload string) string {
	if !hasKind(workload, "pod") {
		return "an operator would replace it, and none runs in the copy"
	}
	return "it belongs to no workload, so nothing replaces it"
}

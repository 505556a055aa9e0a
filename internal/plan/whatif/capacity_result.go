package whatif

import (
	"math"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// capacityResult holds the capacity findings of one run: which pods are not running once the cluster has settled, and
// why.
type capacityResult struct {
	Capacity
	*nodeLossRun
	stuckPodRequests fwk.Resource // total resource requests of the pods that would not run even with more nodes
	neededNodes      []extraNode  // additional nodes that would accommodate the pods that do not fit
}

// nodeLossRun is a simulated loss of nodes, together with a snapshot of the cluster taken before the loss.
type nodeLossRun struct {
	*Tracker
	dump                       *dump.Dump
	disruption                 Disruption
	addedNodes                 []extraNode // nodes that the capacity search added for this run
	schedulerFeatures          *fwk.Features
	nodes                      []*corev1.Node
	pods                       []*corev1.Pod
	failedPodCreatesBeforeLoss map[types.UID]int  // number of pods that each controller had failed to create before the loss
	pdbsBlockedBeforeLoss      map[types.UID]bool // whether each PodDisruptionBudget already allowed no eviction before the loss
}

// newCapacityResult takes a snapshot of the cluster before the loss and returns an empty result.
func newCapacityResult(t *Tracker, d *dump.Dump, e Disruption) *capacityResult {
	s := &nodeLossRun{Tracker: t, dump: d, disruption: e, schedulerFeatures: fwk.FeaturesOf(d.Release()), pods: t.livePods(),
		nodes: listObjects[*corev1.Node](t.clusterState, api.Nodes), failedPodCreatesBeforeLoss: map[types.UID]int{},
		pdbsBlockedBeforeLoss: map[types.UID]bool{}}
	for _, r := range listRejectedPods(t.clusterState) {
		s.failedPodCreatesBeforeLoss[r.controller] = r.count
	}
	for _, budget := range listObjects[*policyv1.PodDisruptionBudget](t.clusterState, api.PodDisruptionBudgets) {
		s.pdbsBlockedBeforeLoss[budget.UID] = budget.Status.DisruptionsAllowed == 0
	}
	return &capacityResult{nodeLossRun: s, ExtendedResources: []ResourceUsage{}, NoRoomReasons: []NoRoomReason{}, Obstacles: []SchedulingObstacle{},
		Budgets: []BlockingPDB{}}
}

// merge adds the findings of another run of the same loss, in which the pods were placed differently. Only one of the two placements can
// occur in reality, so each figure becomes the maximum of the two runs rather than their sum.
func (cr *capacityResult) merge(other *capacityResult) {
	cr.PreemptedPods = max(cr.PreemptedPods, other.PreemptedPods)
	cr.NoRoom = max(cr.NoRoom, other.NoRoom)
	cr.StuckPods = max(cr.StuckPods, other.StuckPods)
	cr.SecondsUntilStable = max(cr.SecondsUntilStable, other.SecondsUntilStable)
	cr.CPU.RequestedByStuckPods = max(cr.CPU.RequestedByStuckPods, other.CPU.RequestedByStuckPods)
	cr.Memory.RequestedByStuckPods = max(cr.Memory.RequestedByStuckPods, other.Memory.RequestedByStuckPods)
	cr.Pods.RequestedByStuckPods = max(cr.Pods.RequestedByStuckPods, other.Pods.RequestedByStuckPods)
	cr.NoRoomReasons = mergeObstacles(cr.NoRoomReasons, other.NoRoomReasons)
	cr.Obstacles = mergeObstacles(cr.Obstacles, other.Obstacles)
	for _, budget := range other.Budgets {
		if !slices.ContainsFunc(cr.Budgets, func(known BlockingPDB) bool { return known.Name == budget.Name }) {
			cr.Budgets = append(cr.Budgets, budget)
		}
	}
	if len(other.neededNodes) > len(cr.neededNodes) {
		cr.neededNodes = other.neededNodes
	}
}

// mergeObstacles returns the entries of both lists. Of two with the same rule and workload, it keeps the one with more pods.
func mergeObstacles[T SchedulingObstacle | NoRoomReason](all, others []T) []T {
	for _, entry := range others {
		switch i := indexOfObstacle(all, entry); {
		case i < 0:
			all = append(all, entry)
		case SchedulingObstacle(entry).Pods > SchedulingObstacle(all[i]).Pods:
			all[i] = entry
		}
	}
	return all
}

// indexOfObstacle returns the index of the entry with the same rule and workload as the given one, or -1 if there is none.
func indexOfObstacle[T SchedulingObstacle | NoRoomReason](all []T, entry T) int {
	wanted := SchedulingObstacle(entry)
	return slices.IndexFunc(all, func(other T) bool {
		existing := SchedulingObstacle(other)
		return existing.Rule == wanted.Rule && existing.Workload == wanted.Workload
	})
}

// livePods returns the pods that are not in a terminal phase.
func (t *Tracker) livePods() []*corev1.Pod {
	return slices.DeleteFunc(listObjects[*corev1.Pod](t.clusterState, api.Pods), hasEnded)
}

// ownedBy reports whether the pod's controller has one of the given kinds.
func ownedBy(pod *corev1.Pod, kinds ...string) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && slices.Contains(kinds, owner.Kind)
}

// isPerNodePod reports whether a pod is a DaemonSet or mirror pod, which exists only as long as its node does.
func isPerNodePod(pod *corev1.Pod) bool { return ownedBy(pod, "DaemonSet", "Node") }

// maxTolerationSeconds is the longest toleration for which the analysis still waits for a pod on a lost node to be
// replaced. A heuristic: a pod that stays for more than an hour is meant to wait for its node.
const maxTolerationSeconds = 3600

// defaultTolerationSeconds is how long a pod stays on a lost node by default, as set by the DefaultTolerationSeconds
// admission plugin.
const defaultTolerationSeconds = 300

// awaitedToleration returns for how many seconds a pod tolerates an unreachable node, and whether the analysis waits for its eviction. It
// does not if the toleration is unlimited or exceeds maxTolerationSeconds.
func awaitedToleration(pod *corev1.Pod) (seconds int64, isAwaited bool) {
	taint := &corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}
	switch t := api.FindToleration(pod.Spec.Tolerations, taint); {
	case t == nil:
		return 0, true
	case t.TolerationSeconds == nil:
		return 0, false
	default:
		return *t.TolerationSeconds, *t.TolerationSeconds <= maxTolerationSeconds
	}
}

// runUntilStable continues the simulation until all evictions have finished, the replacements have started and nothing has changed for
// a while, then counts the missing pods.
func (cr *capacityResult) runUntilStable() error {
	for was := (unsettledPods{}); !cr.controlPlane.apiLost; {
		is := cr.countUnsettledPods()
		if is != was || is.awaitingReplacement > 0 || cr.SecondsUntilStable == 0 {
			cr.SecondsUntilStable = math.Floor((cr.run.Now() - scenario.DumpScenarioFaultTime).Seconds())
		}
		if is == was && is.awaitingReplacement+is.awaitingReadiness == 0 || cr.isPastSettleDeadline() {
			break
		}
		was = is
		if err := cr.run.RunUntil(cr.run.Now() + quietPeriod); err != nil {
			return err
		}
		cr.Update(cr.run.Now())
	}
	cr.findMissingPods()
	cr.findRejectedPods()
	cr.findBlockingPDBs()
	cr.sumResources()
	return nil
}

// unsettledPods counts the pods whose state may still change.
type unsettledPods struct {
	awaitingReplacement int // pods that are yet to be evicted or created, or that are waiting for a preemption to finish
	pending, starting   int
	awaitingReadiness   int // starting pods that are replacements and are expected to become ready
}

func (lr *nodeLossRun) countUnsettledPods() (n unsettledPods) {
	for _, pod := range lr.livePods() {
		node := pod.Spec.NodeName
		switch {
		case isPerNodePod(pod) || pod.DeletionTimestamp != nil:
		case node == "" && pod.Status.NominatedNodeName != "":
			n.awaitingReplacement++
		case node == "":
			n.pending++
		case !lr.machinePoweredOn[node]:
			if _, isAwaited := awaitedToleration(pod); isAwaited && !lr.isPinnedReplacement(pod) {
				n.awaitingReplacement++
			}
		case !isServing(pod):
			n.starting++
			if lr.podsAtStart[pod.UID] == nil && lr.isReadyInBaseline(pod) && !lr.waitsForVolumeOfLostNode(pod) {
				n.awaitingReadiness++
			}
		}
	}
	for _, r := range lr.podsRejectedSinceLoss() {
		// Terminating pods stop counting against a quota after their grace period. Only a count/pods quota counts them
		// indefinitely.
		if !strings.Contains(r.why, "requested: count/pods") {
			n.awaitingReplacement += r.count
		}
	}
	return n
}

// sumResources compares the workloads' resource requests before the loss with the allocatable resources of the
// surviving nodes. A node counts only if it is not cordoned and some workload can run on it. Pods on other surviving
// nodes stay where they are and are excluded.
func (cr *capacityResult) sumResources() {
	var left, requested fwk.Resource
	counts := map[string]bool{}
	for _, node := range cr.nodes {
		if cr.machinePoweredOn[node.Name] && !node.Spec.Unschedulable && !dump.IsReservedForControlPlane(node) && cr.nodeTaintsTolerated(node) {
			has := fwk.NewResource(node.Status.Allocatable)
			left.Add(&has, 1)
			left.AllowedPodNumber += has.AllowedPodNumber
			counts[node.Name] = true
		}
	}
	for _, pod := range cr.pods {
		node := pod.Spec.NodeName
		requests := fwk.PodRequests(&pod.Spec, cr.schedulerFeatures, false)
		switch {
		case isPerNodePod(pod) && counts[node]:
			left.Add(&requests, -1)
			left.AllowedPodNumber--
		case isPerNodePod(pod):
		case node == "":
			cr.PodsPendingBefore++
		case cr.dump.IsAlreadyLost(node) && pod.DeletionTimestamp != nil && !ownedBy(pod, "StatefulSet"): // only its replacement needs room
		case counts[node] || !cr.machinePoweredOn[node]:
			requested.Add(&requests, 1)
			requested.AllowedPodNumber++
		}
	}
	amount := func(name corev1.ResourceName, unit float64) ResourceUsage {
		in := func(r *fwk.Resource) float64 { return math.Round(float64(r.Get(name))/unit*1000) / 1000 }
		return ResourceUsage{Requested: in(&requested), RemainingAllocatable: in(&left), RequestedByStuckPods: in(&cr.stuckPodRequests)}
	}
	cr.CPU, cr.Memory = amount(corev1.ResourceCPU, 1000), amount(corev1.ResourceMemory, 1<<30)
	cr.Pods = amount(corev1.ResourcePods, 1)
	for _, s := range requested.Scalar {
		if one := amount(s.Name, 1); one.Requested > 0 {
			one.Name = string(s.Name)
			cr.ExtendedResources = append(cr.ExtendedResources, one)
		}
	}
}

// nodeTaintsTolerated reports whether a node has no taints, or some workload pod tolerates all its taints.
func (lr *nodeLossRun) nodeTaintsTolerated(node *corev1.Node) bool {
	tolerates := func(tolerations []corev1.Toleration) bool {
		_, repels := fwk.FindUntoleratedTaint(node.Spec.Taints, tolerations)
		return !repels
	}
	return tolerates(nil) || slices.ContainsFunc(lr.pods, func(p *corev1.Pod) bool {
		return !isPerNodePod(p) && tolerates(p.Spec.Tolerations)
	})
}

// addObstacle adds a reason why pods cannot run to a list. If the list already has an entry with the same rule and workload, the pod counts
// are summed instead.
func addObstacle[T SchedulingObstacle | NoRoomReason](all *[]T, entry T) {
	i := indexOfObstacle(*all, entry)
	if i < 0 {
		*all = append(*all, entry)
		return
	}
	existing := SchedulingObstacle((*all)[i])
	existing.Pods += SchedulingObstacle(entry).Pods
	(*all)[i] = T(existing)
}

// obstacleForPod returns a SchedulingObstacle for a single pod. Its workload need not be an examined one: Jobs also need capacity.
func (lr *nodeLossRun) obstacleForPod(pod *corev1.Pod, rule Rule, why string) SchedulingObstacle {
	return SchedulingObstacle{Rule: rule, Workload: lr.workloadOf(pod), Pods: 1, Why: why}
}

// markPodStuck records a pod that would not run even with more nodes. It skips a pod that was not serving before the loss either, or
// whose workload need not stay available. A Job's pod is skipped only if it was already on a lost node.
func (cr *capacityResult) markPodStuck(pod *corev1.Pod, rule Rule, why string) {
	if cr.podsAtStart[pod.UID] != nil && cr.dump.IsAlreadyLost(pod.Spec.NodeName) {
		return
	}
	if !ownedBy(pod, "Job") {
		before := cr.podsAtStart[pod.UID]
		if before != nil && !isServing(before) || cr.baseline.isIdle(cr.workloadOf(pod)) {
			return
		}
	}
	cr.addStuckPod(&pod.Spec, cr.obstacleForPod(pod, rule, why))
}

// isReadyInBaseline reports whether all pods of a pod's workload stay or become ready when nothing is lost.
func (lr *nodeLossRun) isReadyInBaseline(pod *corev1.Pod) bool {
	w := lr.byController[lr.controllerOf(pod)]
	return w != nil && w.Wanted+w.Regained == w.Replicas
}

// preemptedPods returns the pods that ran before the loss and that the scheduler has preempted since.
func (lr *nodeLossRun) preemptedPods() []*corev1.Pod {
	victims := lr.preemptedSince(scenario.DumpScenarioFaultTime)
	return slices.DeleteFunc(slices.Clone(lr.pods), func(pod *corev1.Pod) bool { return !victims[api.TraceObjectName(pod)] || isPerNodePod(pod) })
}

func (cr *capacityResult) addStuckPod(pod *corev1.PodSpec, o SchedulingObstacle) {
	requests := fwk.PodRequests(pod, cr.schedulerFeatures, false)
	cr.stuckPodRequests.Add(&requests, int64(o.Pods))
	cr.stuckPodRequests.AllowedPodNumber += int64(o.Pods)
	cr.StuckPods += o.Pods
	addObstacle(&cr.Obstacles, o)
}

const staysTerminatingReason = "its pod stays Terminating until the node is deleted or has the taint " + corev1.TaintNodeOutOfService

// belongsToJobThatAwaitsFailure reports whether a pod's Job does not replace terminating pods. That is so with podReplacementPolicy:
// Failed, and with any podFailurePolicy.
func (lr *nodeLossRun) belongsToJobThatAwaitsFailure(pod *corev1.Pod) bool {
	if !ownedBy(pod, "Job") {
		return false
	}
	return slices.ContainsFunc(listObjects[*batchv1.Job](lr.clusterState, api.Jobs), func(job *batchv1.Job) bool {
		awaitsFailure := job.Spec.PodFailurePolicy != nil || ptr.Deref(job.Spec.PodReplacementPolicy, "") == batchv1.Failed
		return awaitsFailure && metav1.IsControlledBy(pod, job) && wantedActivePods(job) > 0
	})
}

// findMissingPods classifies the pods that ran before the loss and no longer do, as well as their replacements that are not
// running.
func (cr *capacityResult) findMissingPods() {
	var waiting, earlier, held []*corev1.Pod
	now := map[types.UID]bool{}
	seenPending := map[string]int{}
	// matchToBaseline pairs a new pending pod with one that is pending without the loss, and reports whether any was left. For Jobs the
	// number says little, because a CronJob keeps adding pods for as long as a run lasts.
	matchToBaseline := func(pod *corev1.Pod) bool {
		controller := cr.topControllerOf(pod)
		seenPending[controller]++
		inBaseline := cr.baseline.unschedulablePodCounts[controller]
		return seenPending[controller] <= inBaseline || inBaseline > 0 && ownedBy(pod, "Job")
	}
	for _, pod := range cr.livePods() {
		now[pod.UID] = true
		node, old := pod.Spec.NodeName, cr.podsAtStart[pod.UID]
		switch lost := node != "" && !cr.machinePoweredOn[node]; {
		case isPerNodePod(pod):
		case node == "" && (old != nil || matchToBaseline(pod)):
			earlier = append(earlier, pod)
		case node == "" && !usesDefaultScheduler(pod):
			cr.markPodStuck(pod, RuleScheduler, cr.whyNotServing(pod))
		case node == "":
			waiting = append(waiting, pod)
		case lost && cr.controlPlane.apiLost:
			cr.markPodStuck(pod, RuleControlPlane, cr.controlPlane.whyDown()+", so no pod is replaced")
		case lost && cr.isStandalone(pod):
			cr.markPodStuck(pod, RuleNoController, cr.whyNotServing(pod))
		case lost && pod.DeletionTimestamp == nil:
			cr.markPodStuck(pod, RuleNotEvicted, cr.whyNotEvicted(pod))
		case lost && ownedBy(pod, "StatefulSet"):
			cr.markPodStuck(pod, RuleStatefulSet, staysTerminatingReason)
			held = append(held, pod)
		case lost && cr.belongsToJobThatAwaitsFailure(pod):
			cr.markPodStuck(pod, RuleJob, "it replaces a pod only when that has failed, but "+staysTerminatingReason)
			held = append(held, pod)
		case lost || old != nil || isServing(pod) || pod.DeletionTimestamp != nil:
		case api.UsesClaim(pod, "") && pod.Status.Phase == corev1.PodPending:
			cr.markPodStuck(pod, RuleVolume, "its new pod has a node, but does not start while its volume is attached to a lost one")
		case cr.isReadyInBaseline(pod):
			cr.markPodStuck(pod, RuleNotReady, cr.whyNotServing(pod))
		}
	}
	for _, pod := range cr.preemptedPods() {
		cr.PreemptedPods++
		// Count a preempted standalone pod as waiting for a node, because with enough capacity it would still be running.
		if cr.isStandalone(pod) && !now[pod.UID] && !cr.baseline.isIdle(cr.workloadOf(pod)) {
			waiting = append(waiting, pod)
		}
	}
	for _, pod := range cr.pods {
		if node := pod.Spec.NodeName; node != "" && !cr.machinePoweredOn[node] && !now[pod.UID] && cr.isStandalone(pod) {
			cr.markPodStuck(pod, RuleNoController, whyNotReplaced(cr.workloadOf(pod)))
		}
	}
	cr.findPreemptedDaemonSetPods()
	cr.findFailedJobs()
	if len(waiting)+len(held) > 0 {
		cr.packPendingPods(waiting, earlier, held)
	}
}

// findPreemptedDaemonSetPods records the DaemonSet pods that were preempted on a surviving node and have no successor there. They cannot move
// to another node, so the search for more nodes does not include them.
func (cr *capacityResult) findPreemptedDaemonSetPods() {
	victims := cr.preemptedSince(scenario.DumpScenarioFaultTime)
	if len(victims) == 0 {
		return
	}
	type slot struct{ daemonSet, node string }
	isFilled := map[slot]bool{}
	for _, pod := range cr.livePods() {
		if ownedBy(pod, "DaemonSet") && pod.DeletionTimestamp == nil {
			isFilled[slot{cr.controllerOf(pod), pod.Spec.NodeName}] = true
		}
	}
	withoutRoom := map[string]int{} // by DaemonSet
	for _, pod := range cr.pods {
		node := pod.Spec.NodeName
		if !victims[api.TraceObjectName(pod)] || !ownedBy(pod, "DaemonSet") || !cr.machinePoweredOn[node] {
			continue
		}
		cr.PreemptedPods++
		if isFilled[slot{cr.controllerOf(pod), node}] {
			continue
		}
		daemonSet := cr.topControllerOf(pod)
		withoutRoom[daemonSet]++
		if withoutRoom[daemonSet] > cr.baseline.unschedulablePodCounts[daemonSet] { // The others have no room without the loss either.
			cr.markPodStuck(pod, RuleScheduler, "its pod on "+node+" was preempted, and cannot run on another node; raise its priority")
		}
	}
}

// isOnNewlyLostNode reports whether a pod's node was lost in this run, and not before the dump was made.
func (lr *nodeLossRun) isOnNewlyLostNode(pod *corev1.Pod) bool {
	node := pod.Spec.NodeName
	return node != "" && !lr.machinePoweredOn[node] && !lr.dump.IsAlreadyLost(node)
}

// findFailedJobs records the pods of the Jobs that have failed because they lost a pod. Such a Job also deletes its other pods.
func (cr *capacityResult) findFailedJobs() {
	for _, job := range listObjects[*batchv1.Job](cr.clusterState, api.Jobs) {
		i := slices.IndexFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
			isFailure := c.Type == batchv1.JobFailureTarget || c.Type == batchv1.JobFailed
			return isFailure && c.Status == corev1.ConditionTrue && c.Reason != batchv1.JobReasonDeadlineExceeded
		})
		if i < 0 {
			continue
		}
		pods := slices.DeleteFunc(slices.Clone(cr.pods), func(pod *corev1.Pod) bool { return !metav1.IsControlledBy(pod, job) })
		if !slices.ContainsFunc(pods, cr.isOnNewlyLostNode) {
			continue
		}
		for _, pod := range pods {
			cr.markPodStuck(pod, RuleJob, "it has failed for good, because a lost pod counts as a failure: "+job.Status.Conditions[i].Message)
		}
	}
}

// findRejectedPods counts the pods that the API server has refused to create since the loss, for example because of a quota.
func (cr *capacityResult) findRejectedPods() {
	for _, r := range cr.podsRejectedSinceLoss() {
		rule, why := RuleAdmission, r.why
		if _, quota, is := strings.Cut(why, "exceeded quota"); is {
			rule, why = RuleQuota, "exceeded quota"+quota
		}
		cr.addStuckPod(r.spec, SchedulingObstacle{Rule: rule, Pods: r.count, Why: why, Workload: cr.baseline.workloadOf(r.controllerName)})
	}
}

// podsRejectedSinceLoss returns, for each controller, the pods that the API server refuses to create, minus the number that it already
// refused before the nodes were lost.
func (lr *nodeLossRun) podsRejectedSinceLoss() []rejectedPods {
	var all []rejectedPods
	for _, r := range listRejectedPods(lr.clusterState) {
		r.count -= lr.failedPodCreatesBeforeLoss[r.controller]
		if r.count > 0 {
			all = append(all, r)
		}
	}
	return all
}

// findBlockingPDBs lists the PodDisruptionBudgets that share a pod with another one, or that have healthy pods and allow no eviction.
func (cr *capacityResult) findBlockingPDBs() {
	budgets, selected := cr.podsOfEachPDB()
	budgetsOfPod := map[types.UID]int{}
	for _, pods := range selected {
		for _, pod := range pods {
			budgetsOfPod[pod.UID]++
		}
	}
	isNeverEvicted := func(pod *corev1.Pod) bool {
		return budgetsOfPod[pod.UID] > 1 && pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil && !isPerNodePod(pod)
	}
	for i, b := range budgets {
		name := api.KeyOf(b).String()
		switch {
		case slices.ContainsFunc(selected[i], isNeverEvicted):
			cr.Budgets = append(cr.Budgets, BlockingPDB{Name: name, Why: overlappingPDBsReason, BlockedBeforeLoss: true, OverlapsOtherPDB: true})
		case b.Status.DisruptionsAllowed == 0 && b.Status.CurrentHealthy > 0:
			why := whyPDBBlocks(b, selected[i])
			cr.Budgets = append(cr.Budgets, BlockingPDB{Name: name, Why: why, BlockedBeforeLoss: cr.pdbsBlockedBeforeLoss[b.UID]})
		}
	}
}

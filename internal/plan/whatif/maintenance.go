package whatif

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// MaintenancePlan is an order in which to drain, upgrade and uncordon each node, together with the results of simulating it.
type MaintenancePlan struct {
	Stages []MaintenanceStage `json:"stages"`
	// commands to run before the first stage that a PodDisruptionBudget would block
	First []string `json:"first"`
	// commands to run after all stages, which undo temporary changes made by First
	Last []string `json:"last"`
	// the StatefulSets whose additional replica gets new, empty volumes
	StartEmpty []string `json:"startEmpty,omitempty"`
	// the Deployments whose restart in First takes them below the minimum of their PodDisruptionBudget
	BelowBudget []string `json:"belowBudget,omitempty"`
	// the pods that are failing in the real cluster's dump and that the plan evicts; their simulated replacements do not fail
	ReplacedFailingPods []string `json:"replacedFailingPods,omitempty"`
	// the workloads that end up with fewer pods because their operator does not run in the simulated cluster
	WorkloadsAwaitingOperator []string `json:"withoutOperator,omitempty"`
	// what was still missing when the plan gave up waiting after its last stage; empty if the cluster recovered or that stage failed
	WhyNotRecovered string  `json:"unrecovered,omitempty"`
	DrainTimeout    float64 `json:"drainTimeout"` // seconds after which a drain counts as failed
	// blocked evictions for which ksim has no command to suggest, one for each workload and PodDisruptionBudget
	NoCommandFor []BlockedEviction `json:"noCommandFor"`
	// the commands of First and Last that failed in the simulation
	FailedCommands          []FailedCommand    `json:"failedCommands"`
	Took                    float64            `json:"took"`       // total duration of all stages, in seconds
	API                     float64            `json:"api"`        // seconds in which no write could succeed
	Quorum                  float64            `json:"quorum"`     // seconds in which etcd had no quorum
	EtcdLeader              string             `json:"etcdLeader"` // the machine that was the etcd leader at the start
	NeverRedundantWorkloads []string           `json:"neverSpare"` // workloads that have no spare pod even without maintenance
	Workloads               []DegradedWorkload `json:"workloads"`  // workloads that dropped below their desired replica count, worst first
	Scenario                string             `json:"scenario"`   // the YAML of the scenario that simulates the plan
	// APIStillDown and QuorumStillLost are true if the API was still down, or etcd still had no quorum, when the simulation ended.
	APIStillDown    bool `json:"apiStillDown,omitempty"`
	QuorumStillLost bool `json:"quorumStillLost,omitempty"`
}

// FailedCommand is a command of a maintenance plan together with the last line of its error message.
type FailedCommand struct {
	Command string `json:"command"`
	Error   string `json:"error"`
}

// AsCase summarizes the whole plan as a single DisruptionResult, so that --require can check it like a loss or a drain.
func (p *MaintenancePlan) AsCase() *DisruptionResult {
	return &DisruptionResult{API: p.API, Quorum: p.Quorum, APIStillDown: p.APIStillDown, QuorumStillLost: p.QuorumStillLost,
		Workloads: p.Workloads}
}

// MaintenanceStage is the part of a maintenance plan that handles one node.
type MaintenanceStage struct {
	Node           string          `json:"node"`
	ControlPlane   bool            `json:"controlPlane"`  // the node runs a part of the control plane
	StaysCordoned  bool            `json:"staysCordoned"` // the node was cordoned before the plan, which does not uncordon it
	Budgets        []string        `json:"budgets"`       // PodDisruptionBudgets that block the drain unless MaintenancePlan.First is run
	Begins         float64         `json:"begins"`        // start time, in seconds since the plan started
	Took           float64         `json:"took"`          // seconds until the next stage may start
	Failed         string          `json:"failed,omitempty"`
	RedundancyGaps []RedundancyGap `json:"exposed"`
}

// RedundancyGap is an interval during which a workload had no spare pod: losing one more would have left it with none, or
// with fewer than its quorum or PodDisruptionBudget requires. For etcd, losing one more member would have broken quorum.
// An interval that spans several stages is divided among them.
type RedundancyGap struct {
	Workload string  `json:"workload"`
	From     float64 `json:"from"` // start of the interval, in seconds since the plan started
	To       float64 `json:"to"`
}

// MaintenanceDrains lists the drains that make up a maintenance plan for the whole cluster. For a large cluster it
// lists only the workers whose loss matters most; untried holds the others. Choosing those workers may require a
// simulation; err is the error of that simulation.
func MaintenanceDrains(c *scenario.ClusterCopy) (all []Disruption, untried Untried, err error) {
	for _, master := range c.Dump.ControlPlaneNodes() {
		all = append(all, Disruption{Action: "drain", Target: strings.Replace(master, "control-plane/", "node/", 1)})
	}
	workers, left, err := workersToSimulate(c)
	return append(all, drainsOf(workers)...), Untried{Nodes: left}, err
}

// PlanMaintenance builds a maintenance plan for the nodes drained in cases, and simulates it. off is how long each node
// stays powered off. If the plan has to unblock drains and does harm, other strategies are tried, and the best plan is returned.
func PlanMaintenance(c *scenario.ClusterCopy, b *Baseline, cases []*DisruptionResult, off time.Duration,
	progress func(time.Duration) bool) (*MaintenancePlan, error) {
	planner := &maintenancePlanner{cluster: c, baseline: b, cases: cases, powerOffDuration: off, progress: progress}
	strategies := []unblockStrategy{strategyScaleUpOnly}
	if hasUnblockedNode(c.Dump, cases) {
		strategies = []unblockStrategy{strategyRestartWithinPDB, strategyScaleUpOnly, strategyRestartWithinQuorum}
	}
	var best *MaintenancePlan
	for _, strategy := range strategies {
		plan, err := planner.simulate(strategy)
		if err != nil {
			return nil, err
		}
		if best == nil || plan != nil && plan.impact().isClearlyLessThan(best.impact()) {
			best = plan
		}
		if len(best.First) == 0 || best.impact() == (planImpact{}) {
			break
		}
	}
	return best, nil
}

// unblockStrategy is a way to unblock drains that are blocked by a PodDisruptionBudget.
type unblockStrategy int

const (
	// strategyRestartWithinPDB cordons the nodes whose drain a PDB blocks. It restarts the Deployments that keep their PDB's minimum during a
	// rollout, or that an extra replica would not unblock. The other blocking workloads get an extra replica.
	strategyRestartWithinPDB unblockStrategy = iota
	// strategyScaleUpOnly adds replicas and cordons nothing. It is better if the blocked nodes make up a zone or pool to which some pods are
	// tied.
	strategyScaleUpOnly
	// strategyRestartWithinQuorum cordons the nodes whose drain is blocked, and restarts every blocking Deployment that stays available
	// during a rollout, even if it drops below its PDB's minimum. It is better than strategyRestartWithinPDB if there is no room for an extra
	// replica.
	strategyRestartWithinQuorum
)

// planImpact sums up what goes wrong in a maintenance plan.
type planImpact struct {
	failures int     // failed stages and commands
	downtime float64 // seconds, summed over the workloads
}

func (p *MaintenancePlan) impact() planImpact {
	harm := planImpact{failures: len(p.FailedCommands)}
	for _, stage := range p.Stages {
		if stage.Failed != "" {
			harm.failures++
		}
	}
	for _, w := range p.Workloads {
		if !hasKind(w.Name, "pod") { // Ignore the downtime of standalone pods, because no plan can recreate them.
			harm.downtime += w.Down
		}
	}
	return harm
}

func (p planImpact) isClearlyLessThan(other planImpact) bool {
	// A heuristic: downtime differences of up to this many seconds are noise, because boot and pod startup times vary between runs.
	const noise = 30
	return p.failures < other.failures || p.failures == other.failures && p.downtime < other.downtime-noise
}

// maintenancePlanner holds the arguments of PlanMaintenance.
type maintenancePlanner struct {
	cluster          *scenario.ClusterCopy
	baseline         *Baseline
	cases            []*DisruptionResult
	powerOffDuration time.Duration
	progress         func(time.Duration) bool

	triedUnblockCommands [][]string // the MaintenancePlan.First of each plan simulated so far, used to skip duplicate plans
}

// hasUnblockedNode reports whether there is a schedulable node whose drain is not blocked in any of the cases.
func hasUnblockedNode(d *dump.Dump, cases []*DisruptionResult) bool {
	for _, node := range slices.Concat(d.MostCriticalWorkers(d.Nodes()), d.ControlPlaneNodesWithWorkloads()) {
		name := strings.TrimPrefix(node, "node/")
		isBlocked := func(c *DisruptionResult) bool { return c.DrainedNode == "node/"+name && len(c.BlockedDrains) > 0 }
		if !slices.ContainsFunc(cases, isBlocked) && !d.IsCordoned(name) {
			return true
		}
	}
	return false
}

// simulate builds a plan and runs it. It returns nil if an earlier strategy has led to the same plan.
func (m *maintenancePlanner) simulate(strategy unblockStrategy) (*MaintenancePlan, error) {
	c, d := m.cluster, m.cluster.Dump
	s, err := c.Scenario()
	if err != nil {
		return nil, err
	}
	before, err := runUntilDisruption(s, m.progress)
	if err != nil {
		return nil, err
	}
	defer before.Close()
	p := &MaintenancePlan{FailedCommands: []FailedCommand{}, EtcdLeader: etcdLeaderMachine(before.Cluster.World())}
	p.Stages = orderStages(d, m.cases, p.EtcdLeader)
	p.DrainTimeout = drainTimeout(before.Cluster.World(), m.cases, m.powerOffDuration).Seconds()
	scaledUp := m.addUnblockCommands(p, before.Cluster.World(), strategy)
	if slices.ContainsFunc(m.triedUnblockCommands, func(commands []string) bool { return slices.Equal(commands, p.First) }) {
		return nil, nil
	}
	m.triedUnblockCommands = append(m.triedUnblockCommands, p.First)
	recovery, err := newRecoveryRule(before, m.powerOffDuration, scaledUp)
	if err != nil {
		return nil, err
	}
	p.Scenario = p.scenarioYAML(c, recovery.condition(d.LostControlPlaneMachines()), m.powerOffDuration)
	s, err = scenario.Parse(scenario.Source{Name: "maintenance.yaml", Data: []byte(p.Scenario), Copy: c})
	if err != nil {
		return nil, err
	}
	r, err := runUntilDisruption(s, m.progress)
	if err != nil {
		return nil, err
	}
	w := newRedundancyGapTracker(NewTracker(r, m.baseline))
	defer r.Close()
	failing := failingPods(d, r.Cluster.World())
	for !r.Ended() {
		if err := r.Step(); err != nil {
			return nil, err
		}
		w.update(r.Now())
	}
	w.closeGaps()
	w.expectDaemonPodsBack()
	p.NeverRedundantWorkloads, p.Workloads = w.neverRedundantWorkloads, w.DegradedWorkloads()
	p.WorkloadsAwaitingOperator = w.workloadsAwaitingOperator()
	p.API = roundedSeconds(w.controlPlane.apiDowntime)
	p.Quorum = roundedSeconds(w.controlPlane.quorumDowntime)
	p.APIStillDown = w.controlPlane.apiLost
	p.QuorumStillLost = w.controlPlane.quorumLost
	stillFailing := failingPods(d, r.Cluster.World())
	p.ReplacedFailingPods = slices.DeleteFunc(failing, func(pod string) bool { return slices.Contains(stillFailing, pod) })
	whyStopped := recovery.describeUnmet(r.Cluster.World())
	p.recordResults(r.Finish().Steps, w.gaps, whyStopped)
	return p, nil
}

// workloadsAwaitingOperator returns the workloads that lack pods which only the operator of a custom resource would create.
func (t *Tracker) workloadsAwaitingOperator() []string {
	var names []string
	for _, w := range t.workloads {
		ownsPodsDirectly := slices.ContainsFunc(w.Parts, func(part string) bool { return hasKind(part, "pod") })
		if ownsPodsDirectly && !hasKind(w.Name, "pod") && w.readyPods < w.expectedPods {
			names = append(names, w.Name)
		}
	}
	return names
}

// failingPods returns the namespace/name of each pod that has a controller and fails in the dump, other than because of its node.
func failingPods(d *dump.Dump, state truth.ActualClusterState) []string {
	var names []string
	for _, pod := range listObjects[*corev1.Pod](state, api.Pods) {
		if d.IsFailingOnReadyNode(pod) && metav1.GetControllerOfNoCopy(pod) != nil {
			names = append(names, api.KeyOf(pod).String())
		}
	}
	return names
}

// drainTimeout returns how long a plan waits for a drain. kubectl would wait forever. A heuristic: ten minutes, or more if a pod may take
// that long to stop or one of the drains in cases is slow. The drain and the time that the node is off must fit into one step of a scenario.
func drainTimeout(state truth.ActualClusterState, cases []*DisruptionResult, off time.Duration) time.Duration {
	const margin = 5 * time.Minute
	timeout := 10 * time.Minute
	for _, c := range cases { // Allow three times as long, because a node may by then also have the pods of those before it.
		timeout = max(timeout, (3 * time.Duration(c.DrainSeconds) * time.Second).Truncate(time.Minute))
	}
	for _, pod := range listObjects[*corev1.Pod](state, api.Pods) {
		if !isPerNodePod(pod) {
			grace := time.Duration(ptr.Deref(pod.Spec.TerminationGracePeriodSeconds, 0)) * time.Second
			timeout = max(timeout, grace+margin)
		}
	}
	return min(timeout, scenario.StepTimeLimit-off-margin)
}

// orderStages puts the control plane nodes first, with the etcd leader last among them. The workers follow, ordered so that
// consecutive ones share as few workloads as possible, and then the nodes whose drain is blocked by a PodDisruptionBudget.
// Cordoned workers come at the end, because a pod that fits nowhere else cannot return to them, and the plan would stop.
func orderStages(d *dump.Dump, cases []*DisruptionResult, leader string) []MaintenanceStage {
	var first, free, held, cordoned []*DisruptionResult
	masters := d.ControlPlaneNodes()
	for _, node := range slices.Concat(masters, d.MostCriticalWorkers(d.Nodes())) {
		name := node[strings.Index(node, "/")+1:]
		i := slices.IndexFunc(cases, func(c *DisruptionResult) bool { return c.DrainedNode == "node/"+name })
		switch {
		case i < 0:
		case d.IsCordoned(name) && !slices.Contains(masters, node):
			cordoned = append(cordoned, cases[i])
		case len(cases[i].BlockedDrains) > 0:
			held = append(held, cases[i])
		case slices.Contains(masters, node):
			first = append(first, cases[i])
		default:
			free = append(free, cases[i])
		}
	}
	slices.SortStableFunc(first, func(a, b *DisruptionResult) int { return etcdLeaderSortKey(a, leader) - etcdLeaderSortKey(b, leader) })
	last := &DisruptionResult{}
	for len(free) > 0 {
		last = slices.MinFunc(free, func(a, b *DisruptionResult) int {
			return countWorkloadsHitByBoth(last, a) - countWorkloadsHitByBoth(last, b)
		})
		first = append(first, last)
		free = slices.DeleteFunc(free, func(c *DisruptionResult) bool { return c == last })
	}
	var stages []MaintenanceStage
	for _, c := range slices.Concat(first, held, cordoned) {
		s := MaintenanceStage{Node: strings.TrimPrefix(c.DrainedNode, "node/"), Budgets: []string{}, RedundancyGaps: []RedundancyGap{}}
		s.ControlPlane = slices.Contains(masters, "control-plane/"+s.Node)
		s.StaysCordoned = d.IsCordoned(s.Node)
		for _, b := range c.BlockedDrains {
			if !slices.Contains(s.Budgets, b.PDBName) {
				s.Budgets = append(s.Budgets, b.PDBName)
			}
		}
		stages = append(stages, s)
	}
	return stages
}

// etcdLeaderSortKey returns 1 if the drained node runs the etcd leader and 0 otherwise, for use as a sort key.
func etcdLeaderSortKey(c *DisruptionResult, leader string) int {
	if c.DrainedNode == "node/"+leader {
		return 1
	}
	return 0
}

// countWorkloadsHitByBoth returns the number of workloads that lose pods in both disruptions.
func countWorkloadsHitByBoth(a, b *DisruptionResult) (n int) {
	for _, w := range a.Workloads {
		if slices.ContainsFunc(b.Workloads, func(other DegradedWorkload) bool { return other.Name == w.Name }) {
			n++
		}
	}
	return n
}

// addUnblockCommands sets First to the commands that let blocked drains finish, and Last to the commands that undo them. There are
// commands only for Deployments and StatefulSets, and not for pods that share a volume which is tied to one node. A workload gets no extra
// replica if its budgets would still allow no eviction. It returns the names of the workloads that are scaled up.
func (m *maintenancePlanner) addUnblockCommands(p *MaintenancePlan, state truth.ActualClusterState, strategy unblockStrategy) []string {
	cases := m.cases
	p.First, p.Last = []string{}, []string{}
	p.NoCommandFor = []BlockedEviction{}
	var blockedNodes, workloads, scalingIsUseless, scaledUp []string
	var blocks []BlockedEviction // one for each pair of workload and PodDisruptionBudget
	for _, s := range p.Stages {
		i := slices.IndexFunc(cases, func(c *DisruptionResult) bool { return c.DrainedNode == "node/"+s.Node })
		for _, b := range cases[i].BlockedDrains {
			blockedNodes = appendMissing(blockedNodes, s.Node)
			workloads = appendMissing(workloads, b.Workload)
			isSecondBudget := func(other BlockedEviction) bool { return other.Pod == b.Pod && other.PDBName != b.PDBName }
			if slices.ContainsFunc(cases[i].BlockedDrains, isSecondBudget) { // a pod that two PodDisruptionBudgets select can never be evicted
				scalingIsUseless = append(scalingIsUseless, b.Workload)
			}
			isSame := func(other BlockedEviction) bool { return other.Workload == b.Workload && other.PDBName == b.PDBName }
			if !slices.ContainsFunc(blocks, isSame) {
				blocks = append(blocks, b)
			}
		}
	}
	budgetMinimum := map[string]int{} // the number of healthy pods that a blocking PDB requires, keyed by workload
	for _, budget := range listObjects[*policyv1.PodDisruptionBudget](state, api.PodDisruptionBudgets) {
		var blocked []string
		for _, b := range blocks {
			if b.PDBName == api.KeyOf(budget).String() {
				blocked = append(blocked, b.Workload)
				budgetMinimum[b.Workload] = max(budgetMinimum[b.Workload], int(budget.Status.DesiredHealthy))
			}
		}
		if len(blocked) > 0 && !allowsEvictionWithMorePods(state, budget, len(blocked)) {
			scalingIsUseless = append(scalingIsUseless, blocked...)
		}
	}
	for _, workload := range workloads {
		controller := controllerNamed(state, workload)
		canAddPod := hasKind(workload, "deployment", "statefulset") && controller != nil && !sharesSingleNodeClaim(state, controller)
		canScale := canAddPod && !slices.Contains(scalingIsUseless, workload) && !m.isQuorumOfOne(workload)
		kept, replicas := podsKeptDuringRestart(controller)
		canRestart := canAddPod && strategy != strategyScaleUpOnly && kept >= m.podsNeededBy(workload)
		// Cap the PDB's minimum at replicas, because the PDB may also count the pods of other workloads.
		keepsBudget := kept >= min(budgetMinimum[workload], replicas)
		switch {
		case canRestart && (keepsBudget || !canScale || strategy == strategyRestartWithinQuorum):
			if !keepsBudget {
				p.BelowBudget = append(p.BelowBudget, workload)
			}
			what := kubectlArguments(workload)
			p.First = append(p.First, "kubectl rollout restart "+what, "kubectl rollout status "+what+" --timeout 30m")
		case canScale:
			p.addScaleCommands(state, m.cluster.Dump.Release(), workload)
			scaledUp = append(scaledUp, workload)
			if set, isSet := controller.(*appsv1.StatefulSet); isSet && len(set.Spec.VolumeClaimTemplates) > 0 {
				p.StartEmpty = append(p.StartEmpty, workload)
			}
		default:
			for _, b := range blocks {
				if b.Workload == workload {
					p.NoCommandFor = append(p.NoCommandFor, b)
				}
			}
		}
	}
	if len(p.First) > 0 && strategy != strategyScaleUpOnly {
		p.First = slices.Insert(p.First, 0, "kubectl cordon "+strings.Join(blockedNodes, " "))
	}
	return scaledUp
}

// isQuorumOfOne reports whether a workload needs a quorum and has a single member. With a second member, it would need both for a majority.
func (m *maintenancePlanner) isQuorumOfOne(workload string) bool {
	w := m.baseline.Find(workload)
	return w != nil && w.Quorum > 0 && w.Replicas == 1
}

// podsNeededBy returns the number of ready pods below which a workload is down.
func (m *maintenancePlanner) podsNeededBy(workload string) int {
	if w := m.baseline.Find(workload); w != nil {
		return max(w.Quorum, 1)
	}
	return 1
}

// allowsEvictionWithMorePods reports whether a PodDisruptionBudget would allow an eviction if its workloads together had the given number
// of additional ready replicas.
func allowsEvictionWithMorePods(state truth.ActualClusterState, budget *policyv1.PodDisruptionBudget, more int) bool {
	cannotBeCounted := func(pod *corev1.Pod) bool {
		return pod.Namespace == budget.Namespace && pdbSelects(budget, pod) && controllerWithoutReplicaCount(pod) != ""
	}
	if dump.NeedsReplicaCount(budget) && slices.ContainsFunc(listObjects[*corev1.Pod](state, api.Pods), cannotBeCounted) {
		return false
	}
	expected := int(budget.Status.ExpectedPods) + more
	healthy := int(budget.Status.CurrentHealthy) + more
	if budget.Spec.MaxUnavailable != nil {
		unavailable, err := intstr.GetScaledValueFromIntOrPercent(budget.Spec.MaxUnavailable, expected, true)
		return err == nil && healthy > expected-unavailable
	}
	required, err := intstr.GetScaledValueFromIntOrPercent(budget.Spec.MinAvailable, expected, true)
	return err == nil && healthy > required
}

// addScaleCommands adds the commands that give a workload, named as KIND/NAMESPACE/NAME, one more replica and take it away again.
func (p *MaintenancePlan) addScaleCommands(state truth.ActualClusterState, release *api.Release, workload string) {
	replicas := 1
	for _, controller := range countReplicas(state) {
		if controller.name() == workload {
			replicas = controller.desired
		}
	}
	if autoscaler := autoscalerOf(state, release, workload); autoscaler != nil { // Raise the HPA's minReplicas too, or it would undo the scale-up.
		setRange := func(least, most int) string {
			return fmt.Sprintf(`kubectl patch hpa %s -n %s -p '{"spec":{"minReplicas":%d,"maxReplicas":%d}}'`,
				autoscaler.Name, autoscaler.Namespace, least, most)
		}
		most := int(autoscaler.Spec.MaxReplicas)
		p.First = append(p.First, setRange(replicas+1, max(most, replicas+1)))
		p.Last = append(p.Last, setRange(int(ptr.Deref(autoscaler.Spec.MinReplicas, 1)), most))
	}
	what := kubectlArguments(workload)
	p.First = append(p.First, fmt.Sprintf("kubectl scale %s --replicas %d", what, replicas+1),
		// Use kubectl wait, because "kubectl rollout status" rejects a StatefulSet with the OnDelete strategy.
		fmt.Sprintf("kubectl wait %s --for jsonpath='{.status.readyReplicas}'=%d --timeout 10m", what, replicas+1))
	p.Last = append(p.Last, fmt.Sprintf("kubectl scale %s --replicas %d", what, replicas))
}

// autoscalerOf returns the HorizontalPodAutoscaler of a workload, named as KIND/NAMESPACE/NAME, or nil if it has none.
func autoscalerOf(state truth.ActualClusterState, release *api.Release, workload string) *autoscalingv2.HorizontalPodAutoscaler {
	for _, autoscaler := range listObjects[*autoscalingv2.HorizontalPodAutoscaler](state, api.HorizontalPodAutoscalers) {
		target := autoscaler.Spec.ScaleTargetRef
		isScalable := api.ScaleTargetResource(target, release) != nil
		if isScalable && workload == strings.ToLower(target.Kind)+"/"+autoscaler.Namespace+"/"+target.Name {
			return autoscaler
		}
	}
	return nil
}

// kubectlArguments turns KIND/NAMESPACE/NAME into "KIND NAME -n NAMESPACE".
func kubectlArguments(workload string) string {
	kind, namespace, name := splitWorkloadName(workload)
	return fmt.Sprintf("%s %s -n %s", kind, name, namespace)
}

// planScenarioHeader is the format string for the beginning of a maintenance plan's scenario.
const planScenarioHeader = `ksim: 1
name: maintenance
title: Each node is drained, upgraded and put back
cluster: %s
params:
  off: %s # how long the upgrade of a node takes
  recovered: >- # no other node is drained before this holds
    %s
steps:
  - name: how a node is upgraded
    at: 1m
    run: |
      upgrade() { # the arguments are the node and, if it is to stay so, the word cordoned
        if ! kubectl drain $1%s%s; then
          [ "$2" = cordoned ] || kubectl uncordon $1
          return 1
        fi
        boot=$(kubectl get node $1 -o jsonpath='{.status.nodeInfo.bootID}')
        fault reboot $1 --for ${off}
        wait ${off}
        # With a long node-monitor-grace-period, the Node is still Ready from before, so wait until its kubelet reports the reboot.
        until id=$(kubectl get node $1 -o jsonpath='{.status.nodeInfo.bootID}') && [ "$id" != "$boot" ]; do sleep 1; done
        until kubectl wait --for=condition=Ready node/$1 --timeout=10m; do sleep 5; done
        [ "$2" = cordoned ] || kubectl uncordon $1
      }
`

// scenarioYAML returns the scenario that simulates the plan. recovered has the lines of the condition that must hold before
// each drain.
func (p *MaintenancePlan) scenarioYAML(c *scenario.ClusterCopy, recovered []string, off time.Duration) string {
	text := strings.Builder{}
	fmt.Fprintf(&text, planScenarioHeader, c.ClusterSection(), strings.Replace(off.String(), "m0s", "m", 1),
		strings.Join(recovered, "\n    "), c.Dump.FlagToKeepGuardPods()+c.Dump.DrainFlags(),
		scenario.FormatDuration(time.Duration(p.DrainTimeout)*time.Second))
	addStep := func(name, command string) {
		fmt.Fprintf(&text, "  - name: %s\n    when: ${recovered}\n    run: %s\n", asJSON(name), asJSON(command))
		// The condition counts every pod that becomes ready within the time off in a run without a fault.
		if off > scenario.DefaultStepConditionTimeout {
			fmt.Fprintf(&text, "    timeout: %s\n", scenario.FormatDuration(off+time.Minute))
		}
	}
	// Each of these commands is a step of its own, so that a failure of any of them shows.
	addCommands := func(commands []string) {
		for _, command := range commands {
			fmt.Fprintf(&text, "  - run: |\n      %s\n", command)
		}
	}
	prepared := len(p.First) == 0
	for _, s := range p.Stages {
		if len(s.Budgets) > 0 && !prepared {
			prepared = true
			addStep("unblock the remaining drains", "kubectl get pdb -A")
			addCommands(p.First)
		}
		if s.StaysCordoned {
			addStep(s.Node, "upgrade "+s.Node+" cordoned")
		} else {
			addStep(s.Node, "upgrade "+s.Node)
		}
	}
	addStep("everything is back", "kubectl get nodes")
	addCommands(p.Last)
	return text.String()
}

func asJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return "" // unreachable: only strings, and lists and maps of simple values, are marshaled
	}
	return string(text)
}

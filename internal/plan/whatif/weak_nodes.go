package whatif

import (
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// WeakNodes says which workers can cause an outage when they are lost or drained, or can block a drain. Losing any other worker only
// leaves workloads with fewer pods, so a check that looks for outages need not simulate it.
type WeakNodes struct {
	baseline *Baseline
	// risksByNode holds the workloads that each examined worker puts at risk. A node that is not a key may put any workload at risk.
	risksByNode WorkloadsAtRisk
}

// WorkloadsAtRisk maps each node to the workloads that its loss or drain puts at risk. It is the result of one of the simulations in
// FindWeakNodes.
type WorkloadsAtRisk map[string]NodeRisks

// NodeRisks says what the loss or drain of one node puts at risk.
type NodeRisks struct {
	Risks          []Risk
	OtherPlacement []string // the workloads that could have had pods on the node, with another placement
	// MayPreempt is true if the replacements of the node's pods may preempt others, which can harm any workload.
	MayPreempt bool
}

// Risk is one way in which the loss or drain of a node can go wrong for a workload.
type Risk struct {
	Workload string
	Kind     RiskKind
	PDB      string // the name of the PodDisruptionBudget that holds up the drain, if one does
}

// RiskKind says what can go wrong.
type RiskKind int

// The kinds of Risk.
const (
	RiskOutage          RiskKind = iota // the workload goes down without the node, or without its pods on it
	RiskBlockedDrain                    // a PDB allows no eviction, or overlaps with another one
	RiskDelayedDrain                    // a PDB does not let all pods go at once, so the drain depends on their replacements
	RiskSlowTermination                 // the drain may have to wait long for a pod that it has evicted
)

// FindWeakNodes starts the cluster once for each zone, with the worst-case pod placement for that zone, and inspects where the pods
// are. It injects no fault. The caller supplies runAll, which must call place for every index below n, possibly in parallel, and return
// the results.
func FindWeakNodes(c *scenario.ClusterCopy, b *Baseline, addNodes string, progress func(time.Duration) bool,
	runAll func(n int, place func(i int) (*WorkloadsAtRisk, error)) ([]*WorkloadsAtRisk, error)) (*WeakNodes, error) {
	weak := &WeakNodes{baseline: b, risksByNode: WorkloadsAtRisk{}}
	if hasInterchangeableNodes(c) { // Interchangeable nodes leave so few cases to simulate that ruling some out would save no time.
		return weak, nil
	}
	groups := workersByZone(c.Dump)
	if len(c.Stages()) == 0 && len(groups) > 0 { // pods are placed the same way in every run, so one run covers all zones
		groups = [][]string{slices.Concat(groups...)}
	}
	found, err := runAll(len(groups), func(i int) (*WorkloadsAtRisk, error) {
		e := Disruption{Action: "lose", Target: "node/" + strings.Join(groups[i], ",node/"), AddNodes: addNodes}
		t, err := e.runUntilStart(c, b, progress)
		if err != nil {
			return nil, err
		}
		defer t.run.Close()
		return new(t.workloadsAtRisk(groups[i])), nil
	})
	if err != nil {
		return nil, err
	}
	for _, atRisk := range found {
		maps.Copy(weak.risksByNode, *atRisk)
	}
	return weak, nil
}

// workersByZone returns the names of the workers, in one group for each zone.
func workersByZone(d *dump.Dump) [][]string {
	workers := d.MostCriticalWorkers(d.Nodes())
	byZone := map[string][]string{}
	for _, pool := range d.NodePools() {
		for _, node := range pool.Nodes {
			if slices.Contains(workers, "node/"+node.Name) {
				byZone[dump.ZoneOf(node)] = append(byZone[dump.ZoneOf(node)], node.Name)
			}
		}
	}
	var groups [][]string
	for _, zone := range slices.Sorted(maps.Keys(byZone)) {
		groups = append(groups, byZone[zone])
	}
	return groups
}

// CanHarmAnyWorkload reports whether a disruption can take down any workload or, if it is a drain, be blocked by any workload.
func (w *WeakNodes) CanHarmAnyWorkload(e Disruption) bool {
	workloads, known := w.workloadsHarmedBy(e)
	return !known || len(workloads) > 0
}

// CanHarm reports whether a disruption can take down the given workload or, if it is a drain, be blocked by that workload.
func (w *WeakNodes) CanHarm(e Disruption, workload string) bool {
	if examined := w.baseline.Find(workload); examined == nil || len(examined.Needs) > 0 {
		return w.CanHarmAnyWorkload(e)
	}
	workloads, known := w.workloadsHarmedBy(e)
	return !known || slices.Contains(workloads, workload)
}

// workloadsHarmedBy returns the workloads that a disruption may harm. known is false if it may harm any.
func (w *WeakNodes) workloadsHarmedBy(e Disruption) (workloads []string, known bool) {
	risks, known := w.risksByNode[strings.TrimPrefix(e.Target, "node/")]
	for _, r := range risks.Risks {
		workloads = append(workloads, r.Workload)
	}
	return append(workloads, risks.OtherPlacement...), known && !risks.MayPreempt
}

// risksOf returns the risks of a worker, which is given as NAME or node/NAME.
func (w *WeakNodes) risksOf(node string) []Risk {
	return w.risksByNode[strings.TrimPrefix(node, "node/")].Risks
}

// ChooseAmongUntried returns those of the untried workers, each given as node/NAME, that have a Risk which no other
// simulated worker has. If needsVerdict is true for a workload, all its risks are covered. For the other workloads it chooses no more than
// most workers, and stillAtRisk lists the workloads whose risks remain untried because of that limit.
func (w *WeakNodes) ChooseAmongUntried(untried []string, needsVerdict func(workload string) bool, most int) (chosen, stillAtRisk []string) {
	isShown := map[Risk]bool{}
	markAsShown := func(node string) {
		for _, r := range w.risksOf(node) {
			isShown[r] = true
		}
	}
	newRisksOf := func(node string) []Risk {
		return slices.DeleteFunc(slices.Clone(w.risksOf(node)), func(r Risk) bool { return isShown[r] })
	}
	for node := range w.risksByNode { // any order: this only fills a set
		if !slices.Contains(untried, "node/"+node) {
			markAsShown(node)
		}
	}
	riskiestFirst := slices.Clone(untried)
	slices.SortStableFunc(riskiestFirst, func(a, b string) int { return len(newRisksOf(b)) - len(newRisksOf(a)) })
	for _, node := range riskiestFirst {
		if slices.ContainsFunc(newRisksOf(node), func(r Risk) bool { return needsVerdict(r.Workload) }) {
			chosen = append(chosen, node)
			markAsShown(node)
		}
	}
	limit := len(chosen) + most
	for _, node := range riskiestFirst {
		if len(chosen) < limit && len(newRisksOf(node)) > 0 {
			chosen = append(chosen, node)
			markAsShown(node)
		}
		for _, r := range newRisksOf(node) {
			stillAtRisk = appendMissing(stillAtRisk, r.Workload)
		}
	}
	return chosen, stillAtRisk
}

// workloadsAtRisk returns, for each of the given nodes, the workloads that could go down without that node or their pods on it, or could
// block its drain.
func (t *Tracker) workloadsAtRisk(nodes []string) WorkloadsAtRisk {
	podsByNode := map[string][]*corev1.Pod{}
	var priorities []int32
	for _, pod := range t.livePods() {
		podsByNode[pod.Spec.NodeName] = append(podsByNode[pod.Spec.NodeName], pod)
		priorities = append(priorities, fwk.PodPriority(pod))
	}
	slices.Sort(priorities)
	mayPreempt := func(pod *corev1.Pod) bool { return !isPerNodePod(pod) && fwk.PodPriority(pod) > priorities[0] }
	atRisk := WorkloadsAtRisk{}
	for _, node := range nodes {
		pods := podsByNode[node]
		risks := NodeRisks{Risks: t.drainRisks(pods), MayPreempt: slices.ContainsFunc(pods, mayPreempt)}
		for _, workload := range t.workloadsDownWithout(pods) {
			risks.Risks = append(risks.Risks, Risk{Workload: workload, Kind: RiskOutage})
		}
		for _, placement := range t.untriedPlacements {
			risks.OtherPlacement = appendMissing(risks.OtherPlacement, placement.workload)
		}
		for _, w := range t.workloads {
			if slices.ContainsFunc(w.Needs, func(need Dependency) bool { return need.Name == nodeDependencyPrefix+node || need.namesAnyOf(pods) }) {
				risks.Risks = appendMissing(risks.Risks, Risk{Workload: w.Name, Kind: RiskOutage})
			}
		}
		atRisk[node] = risks
	}
	return atRisk
}

// workloadsDownWithout returns the workloads that would have no ready pod or no quorum without the given pods.
func (t *Tracker) workloadsDownWithout(pods []*corev1.Pod) []string {
	var names []string
	lost := map[*workloadStats]int{}
	for _, pod := range pods {
		w := t.workloadByServingPod[pod.UID]
		if w == nil {
			continue
		}
		lost[w]++
		if w.readyPods-lost[w] < max(w.Quorum, 1) {
			names = appendMissing(names, w.Name)
		}
	}
	return names
}

// mayTerminateSlowly reports whether a drain may have to wait long for a pod that it has evicted. A heuristic: the pod has a finalizer
// that nothing removes, or a preStop hook that may run for more than a minute.
func mayTerminateSlowly(pod *corev1.Pod) bool {
	hasPreStop := slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), func(c corev1.Container) bool {
		return c.Lifecycle != nil && c.Lifecycle.PreStop != nil
	})
	return api.ForeignFinalizer(pod.Finalizers) != "" || hasPreStop && ptr.Deref(pod.Spec.TerminationGracePeriodSeconds, 0) > 60
}

// drainRisks returns what may block or delay the eviction of the given pods, which are those of one node.
func (t *Tracker) drainRisks(pods []*corev1.Pod) []Risk {
	var risks []Risk
	for _, pod := range pods {
		if !isPerNodePod(pod) && mayTerminateSlowly(pod) {
			risks = appendMissing(risks, Risk{Workload: t.workloadOf(pod), Kind: RiskSlowTermination})
		}
	}
	hasBudget := map[*corev1.Pod]bool{}
	for _, budget := range listObjects[*policyv1.PodDisruptionBudget](t.clusterState, api.PodDisruptionBudgets) {
		selected := slices.DeleteFunc(slices.Clone(pods), func(pod *corev1.Pod) bool {
			return isPerNodePod(pod) || pod.Namespace != budget.Namespace || !pdbSelects(budget, pod)
		})
		for _, pod := range selected {
			if allowed := int(budget.Status.DisruptionsAllowed); hasBudget[pod] || allowed == 0 {
				risks = appendMissing(risks, Risk{Workload: t.workloadOf(pod), Kind: RiskBlockedDrain, PDB: budget.Name})
			} else if len(selected) > allowed {
				risks = appendMissing(risks, Risk{Workload: t.workloadOf(pod), Kind: RiskDelayedDrain, PDB: budget.Name})
			}
			hasBudget[pod] = true
		}
	}
	return risks
}

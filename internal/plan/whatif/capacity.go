package whatif

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
)

// Capacity reports whether the nodes that survive a loss can run all pods and, if not, how many more nodes are needed.
// If the loss was simulated more than once, each figure is the worst of all runs, and the lists hold the entries of all runs.
type Capacity struct {
	AllPodsFit        bool            `json:"fits"` // true if every lost pod runs again without additional nodes
	CPU               ResourceUsage   `json:"cpu"`  // measured in cores
	Memory            ResourceUsage   `json:"memory"`
	Pods              ResourceUsage   `json:"pods"`
	ExtendedResources []ResourceUsage `json:"extended"`  // extended resources, such as GPUs, that pods request
	PreemptedPods     int             `json:"preempted"` // number of pods preempted from surviving nodes
	NoRoom            int             `json:"noRoom"`    // number of pods that can run only if nodes are added
	// for the pods counted in NoRoom, why the surviving nodes cannot take them
	NoRoomReasons    []NoRoomReason `json:"waiting"`
	ExtraNodesNeeded int            `json:"moreNodes"`
	NodesToAdd       []NodeAddition `json:"add"`
	// NodesToAddAreMinimal is true if simulation confirmed that the nodes in NodesToAdd are sufficient, and that one node fewer in any
	// pool is not.
	NodesToAddAreMinimal bool                 `json:"least"`
	StuckPods            int                  `json:"stuck"` // number of pods that do not run even with the added nodes
	Obstacles            []SchedulingObstacle `json:"obstacles"`
	Budgets              []BlockingPDB        `json:"budgets"` // PodDisruptionBudgets that block drains even with the added nodes
	// number of pods that were already unscheduled before the loss; they are ignored
	PodsPendingBefore int `json:"pendingBefore"`
	// seconds after the loss at which the cluster had settled and these figures were taken
	SecondsUntilStable float64 `json:"settled"`
	Runs               int     `json:"runs"` // number of additional runs with added nodes
	Run                string  `json:"run"`  // the command that reproduces the loss with the added nodes
}

// ControlPlaneIsLost reports whether lost pods are not replaced because the API is down. The run then does not show whether they
// would have room.
func (c *Capacity) ControlPlaneIsLost() bool {
	return slices.ContainsFunc(c.Obstacles, func(o SchedulingObstacle) bool { return o.Rule == RuleControlPlane })
}

// ResourceUsage compares the workloads' requests for one resource with what the surviving nodes can offer them. Both
// figures exclude DaemonSet pods. Memory is in GiB.
type ResourceUsage struct {
	Name                 string  `json:"name,omitempty"`
	Requested            float64 `json:"requested"`
	RemainingAllocatable float64 `json:"left"`
	// the portion of Requested that belongs to pods that would not run even with more nodes
	RequestedByStuckPods float64 `json:"stuck"`
}

// NodeAddition describes a number of new nodes, all copies of one existing node, in one zone.
type NodeAddition struct {
	Nodes        int    `json:"nodes"`
	TemplateNode string `json:"copyOf"`
	Pool         string `json:"pool"` // the node pool; empty if the node labels do not identify one
	Zone         string `json:"zone"`
}

// NoRoomReason explains why the surviving nodes cannot take some pods of a workload, which would run on additional nodes.
type NoRoomReason SchedulingObstacle

// SchedulingObstacle explains why some pods of a workload would not run even on additional nodes.
type SchedulingObstacle struct {
	Rule     Rule   `json:"rule"`
	Workload string `json:"workload"`
	Pods     int    `json:"pods"`
	Why      string `json:"why"`
	PVCName  string `json:"claim,omitempty"` // the PersistentVolumeClaim of the first affected pod, if a volume keeps the pods from running
}

// BlockingPDB is a PodDisruptionBudget that allows no eviction.
type BlockingPDB struct {
	Name              string `json:"name"`
	Why               string `json:"why"`
	BlockedBeforeLoss bool   `json:"before"` // true if the PDB already allowed no eviction before the loss
	// OverlapsOtherPDB is true if the PDB blocks evictions because another one selects the same pods.
	OverlapsOtherPDB bool `json:"overlaps,omitempty"`
}

// FormatNodeAdditions formats node additions as a value for the scenario parameter "add". before holds earlier additions,
// which are listed first.
func FormatNodeAdditions(before string, all []NodeAddition) string {
	words := strings.Fields(before)
	for _, a := range all {
		words = append(words, fmt.Sprintf("%s:%d", strings.TrimSuffix(a.TemplateNode+"@"+a.Zone, "@"), a.Nodes))
	}
	return strings.Join(words, ",")
}

// WorstCaseFailureTargets returns the losses that determine how many nodes a cluster needs: each of its zones or, if it has
// fewer than two, the fullest node of each pool.
func WorstCaseFailureTargets(d *dump.Dump) []string {
	// mostPools limits the number of node pools for which a node loss is simulated. A heuristic: it keeps the report's table short.
	const mostPools = 5
	if zones := d.Zones(); len(zones) > 1 {
		return zones
	}
	nodes := d.FullestNodePerPool()
	return nodes[:min(len(nodes), mostPools)]
}

// MeasureCapacity simulates a loss like Simulate and also fills in DisruptionResult.Capacity. If some pods do not fit, it repeats
// the simulation with more nodes until it finds how many are enough.
func MeasureCapacity(cluster *scenario.ClusterCopy, b *Baseline, e Disruption, observeFor time.Duration,
	progress func(time.Duration) bool) (*DisruptionResult, error) {
	s := &capacitySearch{copy: cluster, baseline: b, disruption: e, observationDuration: observeFor, progress: progress,
		results: map[string]*capacityResult{}}
	c, first, err := s.simulate(nil)
	if err != nil {
		return nil, err
	}
	s.results[""] = first
	runsWithoutAddedNodes := s.runs
	nodes, least, err := s.findMinimalNodes()
	if err != nil {
		return nil, err
	}
	add := groupNodeAdditions(nodes)
	last := s.results[FormatNodeAdditions("", add)]
	k := new(first.Capacity)
	c.Capacity = k
	k.AllPodsFit = k.NoRoom+k.StuckPods == 0
	k.ExtraNodesNeeded = len(nodes)
	k.NodesToAdd = add
	k.Runs = s.runs - runsWithoutAddedNodes
	k.StuckPods = last.StuckPods
	k.Obstacles = last.Obstacles
	k.NodesToAddAreMinimal = least && !k.ControlPlaneIsLost()
	k.Budgets = last.Budgets
	k.SecondsUntilStable = max(k.SecondsUntilStable, last.SecondsUntilStable)
	k.CPU.RequestedByStuckPods = last.CPU.RequestedByStuckPods
	k.Memory.RequestedByStuckPods = last.Memory.RequestedByStuckPods
	k.Pods.RequestedByStuckPods = last.Pods.RequestedByStuckPods
	return c, e.rerunForAffinity(c, cluster, b, observeFor, progress)
}

// capacitySearch simulates one loss repeatedly with different sets of added nodes.
type capacitySearch struct {
	copy                *scenario.ClusterCopy
	baseline            *Baseline
	disruption          Disruption
	observationDuration time.Duration
	progress            func(time.Duration) bool
	results             map[string]*capacityResult // keyed by the formatted list of added nodes
	runs                int                        // number of simulations so far
}

// maxCapacitySearchRuns limits the number of runs in a capacity search, not counting any Rerun. A heuristic: several times what a
// cluster with a few node pools needs.
const maxCapacitySearchRuns = 30

// simulate runs the loss with the given additional nodes, including any Rerun, and returns the worst outcome.
func (s *capacitySearch) simulate(nodes []extraNode) (*DisruptionResult, *capacityResult, error) {
	e := s.disruption
	e.AddNodes = FormatNodeAdditions(e.AddNodes, groupNodeAdditions(nodes))
	c, worst, err := s.simulateOnce(e, nodes)
	if err != nil {
		return nil, nil, err
	}
	err = e.rerunUntriedPlacements(c, func(e Disruption) (*DisruptionResult, error) {
		again, capacity, err := s.simulateOnce(e, nodes)
		if err != nil {
			return nil, err
		}
		worst.merge(capacity)
		return again, nil
	})
	return c, worst, err
}

// simulateOnce simulates a loss until the cluster has settled. nodes lists the nodes that the capacity search has added; e.AddNodes already
// includes them.
func (s *capacitySearch) simulateOnce(e Disruption, nodes []extraNode) (*DisruptionResult, *capacityResult, error) {
	s.runs++
	d := s.copy.Dump
	t, err := e.runUntilStart(s.copy, s.baseline, s.progress)
	if err != nil {
		return nil, nil, err
	}
	defer t.run.Close()
	a := newCapacityResult(t, d, e)
	a.addedNodes = nodes
	// The run must not end early, because the capacity is read from its last state.
	if err := t.observe(s.observationDuration, func() bool { return false }); err != nil {
		return nil, nil, err
	}
	c, err := t.result(d, e)
	if err == nil {
		err = a.runUntilStable()
	}
	a.nodeLossRun = nil // release the simulation so that it can be garbage collected
	return c, a, err
}

// neededNodes returns the further nodes that pending pods need after the loss is simulated with the given additional
// nodes.
func (s *capacitySearch) neededNodes(nodes []extraNode) ([]extraNode, error) {
	key := FormatNodeAdditions("", groupNodeAdditions(nodes))
	if s.results[key] == nil {
		_, a, err := s.simulate(nodes)
		if err != nil {
			return nil, fmt.Errorf("with add=%s: %w", key, err)
		}
		s.results[key] = a
	}
	if s.results[key].countPodsNotEvicted() > s.results[""].countPodsNotEvicted() {
		// The pods wait for no node only because the added ones have stopped their eviction. Ask for as many of those again.
		if culprits := slices.DeleteFunc(slices.Clone(nodes), func(n extraNode) bool { return !n.canStopEvictions }); len(culprits) > 0 {
			return culprits, nil
		}
	}
	return s.results[key].neededNodes, nil
}

// countPodsNotEvicted returns the number of pods that stay on lost nodes.
func (c *Capacity) countPodsNotEvicted() int {
	count := 0
	for _, obstacle := range c.Obstacles {
		if obstacle.Rule == RuleNotEvicted {
			count += obstacle.Pods
		}
	}
	return count
}

// findMinimalNodes adds nodes until no pod lacks capacity, then removes as many as possible. least is false if the
// search hit maxCapacitySearchRuns.
func (s *capacitySearch) findMinimalNodes() (nodes []extraNode, least bool, err error) {
	for {
		more, err := s.neededNodes(nodes)
		if err != nil || len(more) > 0 && len(s.results) > maxCapacitySearchRuns {
			return nodes, false, err
		}
		if len(more) == 0 {
			break
		}
		nodes = append(nodes, more...)
	}
	// repeat until stable, because shrinking one group changes pod placement in the others
	for before := 0; before != len(nodes); {
		before = len(nodes)
		var groups []string
		for _, n := range nodes {
			groups = append(groups, n.poolAndZoneKey)
		}
		for _, group := range slices.Compact(slices.Sorted(slices.Values(groups))) {
			if nodes, err = s.removeUnneededNodes(nodes, group); err != nil || len(s.results) > maxCapacitySearchRuns {
				return nodes, false, err
			}
		}
	}
	return nodes, true, nil
}

// removeUnneededNodes removes as many of the proposed nodes whose poolAndZoneKey is group as it can while all pods still fit. Usually that
// is zero or one, so the step size starts at one and doubles until a simulation runs out of capacity.
func (s *capacitySearch) removeUnneededNodes(nodes []extraNode, group string) ([]extraNode, error) {
	others := slices.DeleteFunc(slices.Clone(nodes), func(n extraNode) bool { return n.poolAndZoneKey == group })
	own := slices.DeleteFunc(slices.Clone(nodes), func(n extraNode) bool { return n.poolAndZoneKey != group })
	enough, tooFew := len(own), -1
	for step := 1; enough-tooFew > 1 && len(s.results) <= maxCapacitySearchRuns; step *= 2 {
		n := max(enough-step, (enough+tooFew+1)/2)
		more, err := s.neededNodes(slices.Concat(others, own[:n]))
		switch {
		case err != nil:
			return nil, err
		case len(more) == 0:
			enough = n
		default:
			tooFew = n
		}
	}
	return slices.Concat(others, own[:enough]), nil
}

// groupNodeAdditions groups new nodes by template node and zone, and counts each group.
func groupNodeAdditions(nodes []extraNode) []NodeAddition {
	all := []NodeAddition{}
	for _, n := range nodes {
		i := slices.IndexFunc(all, func(a NodeAddition) bool { return a.TemplateNode == n.TemplateNode && a.Zone == n.Zone })
		if i < 0 {
			i, all = len(all), append(all, n.NodeAddition)
		}
		all[i].Nodes++
	}
	slices.SortFunc(all, func(a, b NodeAddition) int {
		return cmp.Or(cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.TemplateNode, b.TemplateNode))
	})
	return all
}

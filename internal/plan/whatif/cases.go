package whatif

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/sim/api"
)

// maxTotalSimulatedNodes limits the total number of simulated nodes across all runs. A heuristic: it takes about a minute on two
// cores for clusters of up to 100 nodes, and a few minutes for larger ones.
const maxTotalSimulatedNodes = 20000

// MaxCasesPerKind returns how many single nodes, and how many pairs of nodes, are tried in a cluster before others are left out.
func MaxCasesPerKind(d *dump.Dump) int { return max(20, maxTotalSimulatedNodes/2/d.Nodes()) }

// Untried lists the cases that are left out because a cluster is large.
type Untried struct {
	Nodes []string `json:"nodes,omitempty"` // the workers that are neither lost nor drained, each as node/NAME
	Pairs []string `json:"pairs,omitempty"` // pairs of nodes that host an entire workload, each as node/a,node/b
}

// IsZero reports whether no case is left out.
func (u Untried) IsZero() bool { return len(u.Nodes)+len(u.Pairs) == 0 }

// Disruptions lists what can be lost or drained in a cluster: each node, each control plane machine, each zone, and pairs of nodes that
// host an entire workload. If the nodes are interchangeable, it lists only one per zone. For a large cluster it lists only the nodes that
// host the most, and only some pairs; WeakNodes.ChooseAmongUntried finds further nodes that are worth a run. Choosing the nodes may require
// a simulation; err is the error of that simulation.
func Disruptions(c *scenario.ClusterCopy) (all []Disruption, untried Untried, err error) {
	d := c.Dump
	var nodes []string
	if hasInterchangeableNodes(c) {
		nodes = oneNodePerZone(d)
	} else if nodes, untried.Nodes, err = workersToSimulate(c); err != nil {
		return nil, Untried{}, err
	}
	pairs := d.NodePairsWithWholeWorkload()
	if most := MaxCasesPerKind(d); len(pairs) > most {
		pairs, untried.Pairs = pairs[:most], pairs[most:]
	}
	for _, thing := range slices.Concat(nodes, d.ControlPlaneNodes(), pairs, d.Zones()) {
		all = append(all, Disruption{Action: "lose", Target: thing})
	}
	return append(all, drainsOf(slices.Concat(nodes, d.ControlPlaneNodesWithWorkloads()))...), untried, nil
}

func drainsOf(nodes []string) []Disruption {
	var drains []Disruption
	for _, node := range nodes {
		drains = append(drains, Disruption{Action: "drain", Target: node})
	}
	return drains
}

// workersToSimulate returns the workers, each as node/NAME. For a large cluster it returns only the workers whose loss matters most and
// those on which the manifests' pods are scheduled, and untried holds the others. Finding where those pods go takes a simulation, which
// may fail with err.
func workersToSimulate(c *scenario.ClusterCopy) (nodes, untried []string, err error) {
	d := c.Dump
	nodes = d.MostCriticalWorkers(MaxCasesPerKind(d))
	for _, thing := range WorstCaseFailureTargets(d) {
		if strings.HasPrefix(thing, "node/") {
			nodes = appendMissing(nodes, thing)
		}
	}
	workers := d.MostCriticalWorkers(d.Nodes())
	if len(nodes) < len(workers) && len(c.Stages()) > 0 {
		chosen, err := workersChosenForNewPods(c, nodes[0])
		if err != nil {
			return nil, nil, err
		}
		nodes = appendMissing(nodes, chosen...)
	}
	return nodes, slices.DeleteFunc(workers, func(node string) bool { return slices.Contains(nodes, node) }), nil
}

// hasInterchangeableNodes reports whether all nodes of a zone have the same worst outcome when they are lost. That is the case if ksim
// generated the nodes instead of reading them from a dump, so that they are identical and start empty, and no manifest refers to a node
// by name.
func hasInterchangeableNodes(c *scenario.ClusterCopy) bool {
	// The generated nodes count as one dump file. Any further file holds objects from a real cluster, such as volumes, which may make the
	// nodes differ.
	if c.Nodes == "" || len(c.Dump.Files) > 1 {
		return false
	}
	manifests, err := json.Marshal(c.Objects())
	if err != nil {
		return false
	}
	return !slices.ContainsFunc(c.Dump.MostCriticalWorkers(c.Dump.Nodes()), func(node string) bool {
		return bytes.Contains(manifests, []byte(strconv.Quote(strings.TrimPrefix(node, "node/"))))
	})
}

// oneNodePerZone returns a node of each zone, as node/NAME.
func oneNodePerZone(d *dump.Dump) []string {
	// The nodes whose loss is used to measure capacity come first, so that they are chosen to represent their zones.
	targets := slices.Concat(WorstCaseFailureTargets(d), d.MostCriticalWorkers(d.Nodes()))
	zoneOf := map[string]string{}
	for _, pool := range d.NodePools() {
		for _, node := range pool.Nodes {
			zoneOf["node/"+node.Name] = dump.ZoneOf(node)
		}
	}
	var nodes, zones []string
	for _, target := range targets {
		if zone, isNode := zoneOf[target]; isNode && !slices.Contains(zones, zone) {
			zones = append(zones, zone)
			nodes = append(nodes, target)
		}
	}
	return nodes
}

// workersChosenForNewPods returns the workers on which the scheduler places the pods that have no node in the dump, each as node/NAME.
// In a large cluster these are usually the emptiest workers, whose loss would not be simulated otherwise. If several workers have the
// same scheduler score, anyWorker is preferred.
func workersChosenForNewPods(c *scenario.ClusterCopy, anyWorker string) ([]string, error) {
	s, err := c.Scenario(scenario.Param{Name: "lose", Value: anyWorker})
	if err != nil {
		return nil, err
	}
	r, err := runUntilDisruption(s, nil)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	chosen := map[string]bool{}
	for _, pod := range listObjects[*corev1.Pod](r.Cluster.World(), api.Pods) {
		if isServing(pod) && !isPerNodePod(pod) && !c.Dump.PodWasReady(pod) {
			chosen["node/"+pod.Spec.NodeName] = true
		}
	}
	return slices.DeleteFunc(c.Dump.MostCriticalWorkers(c.Dump.Nodes()), func(node string) bool { return !chosen[node] }), nil
}

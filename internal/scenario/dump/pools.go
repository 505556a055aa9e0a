package dump

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// Pool is a group of nodes that the scheduler can tell apart only by their names and zones.
type Pool struct {
	Name  string // of the node pool or the instance type; "": the labels do not say
	Nodes []*corev1.Node
}

// poolLabels name the pool of a node, the best first.
var poolLabels = []string{"eks.amazonaws.com/nodegroup", "cloud.google.com/gke-nodepool",
	"kubernetes.azure.com/agentpool", "kops.k8s.io/instancegroup", corev1.LabelInstanceTypeStable,
	corev1.LabelInstanceType}

// Pools groups the nodes that run workloads by their size, their taints, and the labels that pods ask for. The pool
// with the largest nodes comes first.
func (d *Dump) Pools() []Pool {
	var pools []Pool
	keys, known := d.labelsAskedFor(), map[string]int{}
	for _, node := range d.nodes {
		if Reserved(node) {
			continue
		}
		like, has := d.Copy(node, "", ZoneOf(node)), fwk.NewResource(node.Status.Allocatable)
		name := ""
		for _, key := range poolLabels {
			name = cmp.Or(name, node.Labels[key])
		}
		// Machines of one type differ by a few KiB of memory.
		traits := []any{name, has.MilliCPU, (has.Memory + 1<<27) >> 28, has.AllowedPodNumber, has.Scalar}
		for _, taint := range like.Spec.Taints {
			traits = append(traits, taint.ToString())
		}
		for _, key := range keys {
			value, labelled := like.Labels[key]
			traits = append(traits, value, labelled)
		}
		kind := fmt.Sprintln(traits...)
		if _, seen := known[kind]; !seen {
			known[kind], pools = len(pools), append(pools, Pool{Name: name})
		}
		pools[known[kind]].Nodes = append(pools[known[kind]].Nodes, node)
	}
	slices.SortStableFunc(pools, func(a, b Pool) int {
		x, y := a.Nodes[0].Status.Allocatable, b.Nodes[0].Status.Allocatable
		return cmp.Or(y.Cpu().Cmp(*x.Cpu()), y.Memory().Cmp(*x.Memory()))
	})
	return pools
}

// Reserved reports whether a taint keeps a node for the control plane.
func Reserved(node *corev1.Node) bool {
	return isMaster(node) && slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectPreferNoSchedule && t.Key != corev1.TaintNodeUnschedulable
	})
}

// labelsAskedFor returns the keys of the node labels by which pods are placed, without those of zones.
func (d *Dump) labelsAskedFor() []string {
	asked := map[string]bool{}
	for _, pod := range slices.Concat(each[*corev1.Pod](d.stored), d.templates()) {
		for key := range pod.Spec.NodeSelector { // any order: into a map
			asked[key] = true
		}
		for _, term := range RequiredTerms(&pod.Spec) {
			for _, e := range term.MatchExpressions {
				asked[e.Key] = true
			}
		}
		for i := range pod.Spec.TopologySpreadConstraints {
			asked[pod.Spec.TopologySpreadConstraints[i].TopologyKey] = true
		}
		for _, term := range fwk.RequiredAntiAffinityOf(pod) {
			asked[term.TopologyKey] = true
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(asked)), namesZone)
}

// Fullest returns the node of each pool whose pods request most, as node/a or control-plane/b.
func (d *Dump) Fullest() (nodes []string) {
	requested, features := map[string]fwk.Resource{}, fwk.FeaturesOf(d.release)
	for _, pod := range each[*corev1.Pod](d.stored) {
		if sum, requests := requested[pod.Spec.NodeName], fwk.PodRequests(&pod.Spec, features, true); !ended(pod) {
			sum.Add(&requests, 1)
			requested[pod.Spec.NodeName] = sum
		}
	}
	for _, pool := range d.Pools() {
		has := fwk.NewResource(pool.Nodes[0].Status.Allocatable)
		share := func(node *corev1.Node) float64 {
			r := requested[node.Name]
			return max(float64(r.MilliCPU)/float64(max(has.MilliCPU, 1)), float64(r.Memory)/float64(max(has.Memory, 1)))
		}
		node := slices.MaxFunc(pool.Nodes, func(a, b *corev1.Node) int { return cmp.Compare(share(a), share(b)) })
		if isMaster(node) {
			nodes = append(nodes, "control-plane/"+node.Name)
		} else {
			nodes = append(nodes, "node/"+node.Name)
		}
	}
	return nodes
}

// Release returns the release of Kubernetes that the copy runs.
func (d *Dump) Release() *api.Release { return d.release }

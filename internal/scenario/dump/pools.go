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

// NodePool is a group of nodes that look the same to the scheduler, apart from their names and zones.
type NodePool struct {
	Name  string // the node pool's name or the instance type; empty if no label provides one
	Nodes []*corev1.Node
}

// poolLabels lists the labels that can name a node's pool, in order of preference.
var poolLabels = []string{"eks.amazonaws.com/nodegroup", "cloud.google.com/gke-nodepool",
	"kubernetes.azure.com/agentpool", "kops.k8s.io/instancegroup", corev1.LabelInstanceTypeStable,
	corev1.LabelInstanceType}

// NodePools groups the nodes that can run workloads by size, taints and the labels that pods select on. The pool with the
// largest nodes comes first.
func (d *Dump) NodePools() []NodePool { return d.groupNodes(d.schedulingLabelKeys(), false) }

// PoolsToCopy is like NodePools, but also tells nodes apart by their disks and by the keys of pod affinity, if pods depend on these. A new
// node may help a pod only if it is a copy of the right one.
func (d *Dump) PoolsToCopy() []NodePool {
	keys, disksMatter := d.schedulingLabelKeys(), false
	features := fwk.FeaturesOf(d.release)
	for _, pod := range slices.Concat(objectsOfType[*corev1.Pod](d.objectStore), d.podsFromTemplates()) {
		disksMatter = disksMatter || fwk.PodRequests(&pod.Spec, features, true).EphemeralStorage > 0
		if affinity := pod.Spec.Affinity; affinity != nil && affinity.PodAffinity != nil {
			for _, term := range affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
				if !slices.Contains(keys, term.TopologyKey) && !isZoneLabel(term.TopologyKey) {
					keys = append(keys, term.TopologyKey)
				}
			}
		}
	}
	return d.groupNodes(keys, disksMatter)
}

// groupNodes groups nodes by size, taints and the labels with the given keys. The size includes the disk if disksMatter is true.
func (d *Dump) groupNodes(keys []string, disksMatter bool) []NodePool {
	var pools []NodePool
	known := map[string]int{}
	for _, node := range d.nodes {
		if IsReservedForControlPlane(node) || d.lostNodes[node.Name] {
			continue
		}
		template := d.CopyNode(node, "", ZoneOf(node))
		has := fwk.NewResource(node.Status.Allocatable)
		name := ""
		for _, key := range poolLabels {
			name = cmp.Or(name, node.Labels[key])
		}
		// Round memory to 256 MiB, because machines of the same type differ by a few KiB.
		traits := []any{name, has.MilliCPU, (has.Memory + 1<<27) >> 28, has.AllowedPodNumber, has.Scalar}
		if disksMatter {
			traits = append(traits, (has.EphemeralStorage+1<<29)>>30) // rounded to GiB
		}
		for _, taint := range template.Spec.Taints {
			traits = append(traits, taint.ToString())
		}
		for _, key := range keys {
			value, labelled := template.Labels[key]
			traits = append(traits, value, labelled)
		}
		kind := fmt.Sprintln(traits...)
		if _, seen := known[kind]; !seen {
			known[kind], pools = len(pools), append(pools, NodePool{Name: name})
		}
		pools[known[kind]].Nodes = append(pools[known[kind]].Nodes, node)
	}
	slices.SortStableFunc(pools, func(a, b NodePool) int {
		x, y := a.Nodes[0].Status.Allocatable, b.Nodes[0].Status.Allocatable
		return cmp.Or(y.Cpu().Cmp(*x.Cpu()), y.Memory().Cmp(*x.Memory()))
	})
	return pools
}

// schedulingLabelKeys returns the sorted node label keys that affect pod placement, excluding zone labels.
func (d *Dump) schedulingLabelKeys() []string {
	asked := map[string]bool{}
	for _, pod := range slices.Concat(objectsOfType[*corev1.Pod](d.objectStore), d.podsFromTemplates()) {
		for key := range pod.Spec.NodeSelector { // any order: the keys are added to a set
			asked[key] = true
		}
		for _, term := range RequiredNodeAffinity(&pod.Spec) {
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
	return slices.DeleteFunc(slices.Sorted(maps.Keys(asked)), isZoneLabel)
}

// FullestNodePerPool returns the node with the highest resource requests in each pool, as "node/NAME" or
// "control-plane/NAME".
func (d *Dump) FullestNodePerPool() (nodes []string) {
	requested := map[string]fwk.Resource{}
	features := fwk.FeaturesOf(d.release)
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		if !isTerminated(pod) {
			requests := fwk.PodRequests(&pod.Spec, features, true)
			sum := requested[pod.Spec.NodeName]
			sum.Add(&requests, 1)
			requested[pod.Spec.NodeName] = sum
		}
	}
	for _, pool := range d.NodePools() {
		has := fwk.NewResource(pool.Nodes[0].Status.Allocatable)
		share := func(node *corev1.Node) float64 {
			r := requested[node.Name]
			return max(float64(r.MilliCPU)/float64(max(has.MilliCPU, 1)), float64(r.Memory)/float64(max(has.Memory, 1)))
		}
		node := slices.MaxFunc(pool.Nodes, func(a, b *corev1.Node) int { return cmp.Compare(share(a), share(b)) })
		if d.layout.includes(node.Name) {
			nodes = append(nodes, "control-plane/"+node.Name)
		} else {
			nodes = append(nodes, "node/"+node.Name)
		}
	}
	return nodes
}

// Release returns the Kubernetes release that the simulated cluster runs.
func (d *Dump) Release() *api.Release { return d.release }

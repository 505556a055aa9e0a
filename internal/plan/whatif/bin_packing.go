package whatif

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/scenario/dump"
	"ksim/sim/api"
	"ksim/sim/controlplane/scheduler/cache"
	fwk "ksim/sim/controlplane/scheduler/framework"
	"ksim/sim/controlplane/scheduler/plugins"
)

// extraNode is an additional node that pending pods need.
type extraNode struct {
	NodeAddition
	poolAndZoneKey   string // nodes in the same group are interchangeable; a group is a pool, or a pool in one specific zone
	canStopEvictions bool   // see canAddedNodesStopEvictions
}

// nodeTemplate is a kind of node that can be added: a copy of an existing node of a pool, in a given zone.
type nodeTemplate struct {
	NodeAddition
	poolIndex int // index of the node pool, with pools sorted largest first
	original  *corev1.Node
	nodeInfo  *fwk.NodeInfo // a new node that runs only DaemonSet pods
	nodeCount int           // number of nodes that the pool has in this zone

	canStopEvictions bool // see canAddedNodesStopEvictions
}

// podBinPacker runs the scheduler's filter plugins to find which new nodes would accommodate the pending pods, as the cluster
// autoscaler does. Its result is only a proposal, which a simulation then confirms.
type podBinPacker struct {
	*nodeLossRun
	cache            *cache.Cache
	framework        *fwk.Framework
	listers          *fwk.Listers
	nodeTemplates    []*nodeTemplate
	unavailableNodes []unavailableNode
	packedExtraNodes []extraNode
	addedNodeNames   map[string]bool // names of the nodes in added
}

// packPendingPods splits the waiting pods into those that would fit on new nodes and those that would not. earlier lists pods that would
// be pending even without the loss. held lists pods that stay Terminating on lost nodes and so are not replaced.
func (cr *capacityResult) packPendingPods(waiting, earlier, held []*corev1.Pod) {
	p := newPodBinPacker(cr.nodeLossRun)
	lacks := map[*corev1.Pod]NoRoomReason{}
	for _, pod := range waiting {
		lacks[pod] = p.commonestRejectionReason(pod)
	}
	slices.SortStableFunc(waiting, p.compareByPlacementDifficulty)
	var placed []*corev1.Pod
	for before := -1; before != len(placed); { // repeat until stable, because placing one pod may make another schedulable
		before = len(placed)
		waiting = slices.DeleteFunc(waiting, func(pod *corev1.Pod) bool {
			fits := p.place(pod)
			if fits {
				placed = append(placed, pod)
			}
			return fits
		})
	}
	for _, pod := range waiting {
		cr.addStuckPod(&pod.Spec, p.newNodeObstacle(pod))
	}
	for _, pod := range placed {
		if len(p.packedExtraNodes) == 0 { // The pod fits on an existing node but the scheduler has not bound it, so more nodes would not help.
			cr.markPodStuck(pod, RuleScheduler, cr.whyNotServing(pod))
			continue
		}
		cr.NoRoom++
		addObstacle(&cr.NoRoomReasons, lacks[pod])
	}
	// Remove the pods that are stuck Terminating, to find out what would then keep their replacements from being scheduled.
	for _, pod := range held {
		p.cache.RemovePod(pod.UID)
	}
	for _, pod := range held {
		if o := p.newNodeObstacle(pod); o.Rule != "" {
			addObstacle(&cr.Obstacles, o)
		}
	}
	if len(p.packedExtraNodes) > 0 {
		for _, pod := range earlier { // pods that were already pending would be the first to fill the new nodes
			p.place(pod)
		}
	}
	cr.neededNodes = p.packedExtraNodes
}

func newPodBinPacker(s *nodeLossRun) *podBinPacker {
	p := &podBinPacker{nodeLossRun: s, cache: cache.New(s.schedulerFeatures), addedNodeNames: map[string]bool{}}
	namespaces := objectGetterFor[*corev1.Namespace](s, api.Namespaces)
	volumes := objectGetterFor[*corev1.PersistentVolume](s, api.PersistentVolumes)
	classes := objectGetterFor[*storagev1.StorageClass](s, api.StorageClasses)
	p.listers = &fwk.Listers{PersistentVolumeClaim: objectGetterFor[*corev1.PersistentVolumeClaim](s, api.PersistentVolumeClaims),
		Namespace:        func(name string) *corev1.Namespace { return namespaces("", name) },
		PersistentVolume: func(name string) *corev1.PersistentVolume { return volumes("", name) },
		StorageClass:     func(name string) *storagev1.StorageClass { return classes("", name) },
		Namespaces:       func() []*corev1.Namespace { return listObjects[*corev1.Namespace](s.clusterState, api.Namespaces) },
		CandidateVolumes: func(*corev1.PersistentVolumeClaim) []*corev1.PersistentVolume {
			return listObjects[*corev1.PersistentVolume](s.clusterState, api.PersistentVolumes)
		}}
	p.framework = fwk.New(p.cache, p.listers)
	p.framework.RegisterPlugins(plugins.DefaultPlugins(p.framework, s.schedulerFeatures)...)
	for _, node := range listObjects[*corev1.Node](s.clusterState, api.Nodes) {
		p.cache.AddNode(node)
	}
	for _, pod := range s.livePods() {
		if pod.Spec.NodeName != "" {
			p.cache.AddPod(pod)
		}
	}
	p.buildTemplates()
	return p
}

// objectGetterFor returns a function that looks up objects of the given resource by namespace and name.
func objectGetterFor[T api.Object](s *nodeLossRun, resource *api.Resource) func(namespace, name string) T {
	all := map[api.Key]T{}
	for _, obj := range listObjects[T](s.clusterState, resource) {
		all[api.KeyOf(obj)] = obj
	}
	return func(namespace, name string) T { return all[api.Key{Namespace: namespace, Name: name}] }
}

// buildTemplates creates a node template for each pool in each surviving zone.
func (p *podBinPacker) buildTemplates() {
	var zones []string
	for _, node := range p.nodes {
		if zone := dump.ZoneOf(node); !slices.Contains(strings.Split(p.disruption.Target, ","), "zone/"+zone) {
			zones = append(zones, zone)
		}
	}
	zones = slices.Compact(slices.Sorted(slices.Values(zones)))
	for i, pool := range p.dump.PoolsToCopy() {
		for _, zone := range zones {
			inZone := slices.DeleteFunc(slices.Clone(pool.Nodes), func(node *corev1.Node) bool { return dump.ZoneOf(node) != zone })
			o := &nodeTemplate{poolIndex: i, nodeCount: len(inZone), canStopEvictions: p.canAddedNodesStopEvictions(zone)}
			switch {
			case len(inZone) > 0:
				o.original = p.chooseNodeToCopy(inZone)
			case zone != "":
				o.original = p.chooseNodeToCopy(pool.Nodes)
			default:
				continue
			}
			o.NodeAddition = NodeAddition{TemplateNode: o.original.Name, Pool: pool.Name, Zone: zone}
			for _, n := range p.addedNodes {
				if n.NodeAddition == o.NodeAddition {
					o.nodeCount++
				}
			}
			o.nodeInfo = fwk.NewNodeInfo()
			o.nodeInfo.SetNode(p.nodeFromTemplate(o, "(new)"))
			for _, pod := range p.cache.Node(o.original.Name).Pods {
				if ownedBy(pod.Pod, "DaemonSet") {
					o.nodeInfo.AddPod(pod)
				}
			}
			if dump.MatchesLabelTarget(o.nodeInfo.Node(), p.disruption.Target) {
				p.noteLostTemplate(o)
				continue
			}
			p.nodeTemplates = append(p.nodeTemplates, o)
			p.noteOtherLocations(o)
		}
	}
}

// maxLostNodesOfHealthyZone is the number of lost nodes up to which the node lifecycle controller never counts a zone as unhealthy.
const maxLostNodesOfHealthyZone = 2

// canAddedNodesStopEvictions reports whether all of the dump's nodes in a zone are lost, and they are so many that a few working nodes would
// make the zone unhealthy. Kubernetes evicts pods from a zone that is lost entirely, but hardly or not at all from an unhealthy one.
func (p *podBinPacker) canAddedNodesStopEvictions(zone string) bool {
	lost := 0
	for _, node := range p.nodes {
		switch {
		case dump.ZoneOf(node) != zone || !p.dump.HasNode(node.Name):
		case p.machinePoweredOn[node.Name]:
			return false
		default:
			lost++
		}
	}
	return lost > maxLostNodesOfHealthyZone
}

// chooseNodeToCopy returns the first of the nodes that lacks the labels by which the disruption selects nodes, such as that of a lost rack.
// If all have them, it returns the first node.
func (p *podBinPacker) chooseNodeToCopy(nodes []*corev1.Node) *corev1.Node {
	for _, node := range nodes {
		if !dump.MatchesLabelTarget(node, p.disruption.Target) {
			return node
		}
	}
	return nodes[0]
}

// nodeFromTemplate returns a new Node for a template. Its allocatable resources come from the original's simulated
// kubelet, because the dump may not include them.
func (p *podBinPacker) nodeFromTemplate(o *nodeTemplate, name string) *corev1.Node {
	node := p.dump.CopyNode(o.original, name, o.Zone)
	node.Status.Allocatable = p.cache.Node(o.original.Name).Node().Status.Allocatable
	return node
}

// compareByPlacementDifficulty orders pods for bin packing: pods with placement constraints first, then by decreasing resource
// requests.
func (p *podBinPacker) compareByPlacementDifficulty(a, b *corev1.Pod) int {
	weight := func(pod *corev1.Pod) []int64 {
		info, constraints := p.cache.PodInfo(pod), int64(0)
		if info.RequiredNodeAffinity != nil || len(info.Requests.Scalar) > 0 || api.UsesClaim(pod, "") {
			constraints = 1
		}
		return []int64{constraints, info.Requests.MilliCPU, info.Requests.Memory}
	}
	return slices.Compare(weight(b), weight(a))
}

// schedulerFilterFor returns a function that runs the scheduler's filter plugins for the pod on a node. A nil status means that the
// pod fits.
func (p *podBinPacker) schedulerFilterFor(pod *corev1.Pod) func(*fwk.NodeInfo) *fwk.Status {
	unbound := *pod
	unbound.Spec.NodeName = ""
	state := &fwk.CycleState{}
	info := fwk.NewPodInfo(&unbound, p.schedulerFeatures, nil)
	_, _, refused := p.framework.RunPreFilterPlugins(state, info)
	return func(node *fwk.NodeInfo) *fwk.Status {
		if refused != nil {
			return refused
		}
		return p.framework.RunFilterPlugins(state, info, node)
	}
}

// place puts a pod on the first node where it fits, adding a new node if necessary, and reports whether it succeeded.
func (p *podBinPacker) place(pod *corev1.Pod) bool {
	filterNode := p.schedulerFilterFor(pod)
	victim := pod.Spec.NodeName != ""
	for _, node := range p.cache.Nodes() {
		if name := node.Name(); (p.addedNodeNames[name] || p.machinePoweredOn[name] && !victim) && filterNode(node) == nil {
			p.bind(pod, name)
			return true
		}
	}
	fitting := slices.DeleteFunc(slices.Clone(p.nodeTemplates), func(o *nodeTemplate) bool { return filterNode(o.nodeInfo) != nil })
	if len(fitting) == 0 {
		return false
	}
	requests := p.cache.PodInfo(pod).Requests
	best := slices.MinFunc(fitting, func(a, b *nodeTemplate) int {
		return slices.Compare(a.preferenceSortKey(&requests), b.preferenceSortKey(&requests))
	})
	group := fmt.Sprint(best.poolIndex)
	if slices.ContainsFunc(p.nodeTemplates, func(o *nodeTemplate) bool { return o.poolIndex == best.poolIndex && !slices.Contains(fitting, o) }) {
		group += "@" + best.Zone
	}
	name := fmt.Sprintf("(new %d)", len(p.packedExtraNodes))
	p.packedExtraNodes, p.addedNodeNames[name] = append(p.packedExtraNodes, extraNode{best.NodeAddition, group, best.canStopEvictions}), true
	best.nodeCount++
	p.cache.AddNode(p.nodeFromTemplate(best, name))
	for _, daemon := range best.nodeInfo.Pods {
		p.bind(daemon.Pod, name)
	}
	p.bind(pod, name)
	return true
}

// preferenceSortKey returns a sort key for choosing a node template for a pod. In order of priority, it prefers templates with no
// unused extended resources, fewer taints, a zone whose evictions they cannot stop, a zone where the pool already has nodes, a larger pool,
// and a more even spread over zones.
func (t *nodeTemplate) preferenceSortKey(requests *fwk.Resource) []int {
	unused, stopsEvictions, moved := 0, 0, 0
	for _, s := range t.nodeInfo.Allocatable.Scalar {
		if s.Quantity > 0 && requests.Get(s.Name) == 0 {
			unused++
		}
	}
	if t.canStopEvictions {
		stopsEvictions = 1
	}
	if dump.ZoneOf(t.original) != t.Zone {
		moved = 1
	}
	return []int{unused, len(t.nodeInfo.Node().Spec.Taints), stopsEvictions, moved, t.poolIndex, t.nodeCount}
}

func (p *podBinPacker) bind(pod *corev1.Pod, node string) {
	bound := *pod
	bound.UID, bound.Spec.NodeName = pod.UID+types.UID(node), node
	p.cache.AddPod(&bound)
}

package whatif

import (
	"cmp"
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

// newNode is an additional node that pending pods need.
type newNode struct {
	Addition
	group string // nodes in the same group are interchangeable; a group is a pool, or a pool in one specific zone
}

// nodeTemplate is a kind of node that can be added: a copy of an existing node of a pool, in a given zone.
type offer struct {
	Addition
	pool     int // index of the node pool, with pools sorted largest first
	original *corev1.Node
	empty    *fwk.NodeInfo // a new node that runs only DaemonSet pods
	used     int           // number of nodes that the pool has in this zone
}

// packer runs the scheduler's filter plugins to find which new nodes would accommodate the pending pods, as the cluster
// autoscaler does. Its result is only a proposal, which a simulation then confirms.
type packer struct {
	*scene
	cache     *cache.Cache
	framework *fwk.Framework
	listers   *fwk.Listers
	offers    []*offer
	added     []newNode
	fresh     map[string]bool // names of the nodes in added
}

// packPendingPods splits the waiting pods into those that would fit on new nodes and those that would not. earlier
// lists pods that were already pending before the loss, and held lists StatefulSet pods that are stuck on lost nodes.
func (a *aftermath) findRoom(waiting, earlier, held []*corev1.Pod) {
	p := newPacker(a.scene)
	lacks := map[*corev1.Pod]Obstacle{}
	for _, pod := range waiting {
		lacks[pod] = p.lack(pod)
	}
	slices.SortStableFunc(waiting, p.hardestFirst)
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
		a.count(&pod.Spec, p.refusal(pod))
	}
	for _, pod := range placed {
		if len(p.added) == 0 { // the pod passes the filters, but the scheduler has not bound it
			a.stuck(pod, "scheduler", cmp.Or(a.why(pod), "it has not been placed yet"))
			continue
		}
		a.NoRoom++
		note(&a.Waiting, lacks[pod])
	}
	for _, pod := range held { // find what would block each replacement once the stuck pod is deleted
		p.cache.RemovePod(pod.UID)
	}
	for _, pod := range held {
		if o := p.refusal(pod); o.Rule != "" {
			note(&a.Obstacles, o)
		}
	}
	if len(p.added) > 0 {
		for _, pod := range earlier { // pods that were already pending would claim the new nodes first
			p.place(pod)
		}
	}
	a.lacking = p.added
}

func newPacker(s *scene) *packer {
	p := &packer{scene: s, cache: cache.New(s.features), fresh: map[string]bool{}}
	namespaces := lister[*corev1.Namespace](s, api.Namespaces)
	volumes := lister[*corev1.PersistentVolume](s, api.PersistentVolumes)
	classes := lister[*storagev1.StorageClass](s, api.StorageClasses)
	p.listers = &fwk.Listers{PersistentVolumeClaim: lister[*corev1.PersistentVolumeClaim](s, api.PersistentVolumeClaims),
		Namespace:        func(name string) *corev1.Namespace { return namespaces("", name) },
		PersistentVolume: func(name string) *corev1.PersistentVolume { return volumes("", name) },
		StorageClass:     func(name string) *storagev1.StorageClass { return classes("", name) },
		Namespaces:       func() []*corev1.Namespace { return objects[*corev1.Namespace](s.tally, api.Namespaces) },
		PersistentVolumes: func() []*corev1.PersistentVolume {
			return objects[*corev1.PersistentVolume](s.tally, api.PersistentVolumes)
		}}
	p.framework = fwk.New(p.cache, p.listers)
	p.framework.Use(plugins.Default(p.framework, s.features)...)
	for _, node := range objects[*corev1.Node](s.tally, api.Nodes) {
		p.cache.AddNode(node)
	}
	for _, pod := range s.livePods() {
		if pod.Spec.NodeName != "" {
			p.cache.AddPod(pod)
		}
	}
	p.makeOffers()
	return p
}

// lister returns a function that looks up objects of the given resource by namespace and name.
func lister[T api.Object](s *scene, resource *api.Resource) func(namespace, name string) T {
	all := map[api.Key]T{}
	for _, obj := range objects[T](s.tally, resource) {
		all[api.KeyOf(obj)] = obj
	}
	return func(namespace, name string) T { return all[api.Key{Namespace: namespace, Name: name}] }
}

// buildTemplates creates a node template for each pool in each surviving zone.
func (p *packer) makeOffers() {
	var zones []string
	for _, node := range p.nodes {
		if zone := dump.ZoneOf(node); !slices.Contains(strings.Split(p.event.To, ","), "zone/"+zone) {
			zones = append(zones, zone)
		}
	}
	zones = slices.Compact(slices.Sorted(slices.Values(zones)))
	for i, pool := range p.dump.Pools() {
		for _, zone := range zones {
			o := &offer{pool: i, original: pool.Nodes[0]}
			for _, node := range slices.Backward(pool.Nodes) {
				if dump.ZoneOf(node) == zone {
					o.original, o.used = node, o.used+1
				}
			}
			if zone == "" && o.used == 0 {
				continue
			}
			o.Addition = Addition{CopyOf: o.original.Name, Pool: pool.Name, Zone: zone}
			for _, n := range p.extra {
				if n.Addition == o.Addition {
					o.used++
				}
			}
			o.empty = fwk.NewNodeInfo()
			o.empty.SetNode(p.copy(o, "(new)"))
			for _, pod := range p.cache.Node(o.original.Name).Pods {
				if ownedBy(pod.Pod, "DaemonSet") {
					o.empty.AddPod(pod)
				}
			}
			p.offers = append(p.offers, o)
		}
	}
}

// nodeFromTemplate returns a new Node for a template. Its allocatable resources come from the original's simulated
// kubelet, because the dump may not include them.
func (p *packer) copy(o *offer, name string) *corev1.Node {
	node := p.dump.Copy(o.original, name, o.Zone)
	node.Status.Allocatable = p.cache.Node(o.original.Name).Node().Status.Allocatable
	return node
}

// hardestFirst orders pods for bin packing: pods with placement constraints first, then by decreasing resource
// requests.
func (p *packer) hardestFirst(a, b *corev1.Pod) int {
	weight := func(pod *corev1.Pod) []int64 {
		info, choosy := p.cache.PodInfo(pod), int64(0)
		if info.RequiredNode != nil || len(info.Requests.Scalar) > 0 || api.UsesClaim(pod, "") {
			choosy = 1
		}
		return []int64{choosy, info.Requests.MilliCPU, info.Requests.Memory}
	}
	return slices.Compare(weight(b), weight(a))
}

// filter returns a function that runs the scheduler's filter plugins for the pod on a node. A nil status means that the
// pod fits.
func (p *packer) filter(pod *corev1.Pod) func(*fwk.NodeInfo) *fwk.Status {
	unbound := *pod
	unbound.Spec.NodeName = ""
	state, info := &fwk.CycleState{}, fwk.NewPodInfo(&unbound, p.features, nil)
	_, _, refused := p.framework.RunPreFilterPlugins(state, info)
	return func(node *fwk.NodeInfo) *fwk.Status {
		if refused != nil {
			return refused
		}
		return p.framework.RunFilterPlugins(state, info, node)
	}
}

// place puts a pod on the first node where it fits, adding a new node if necessary, and reports whether it succeeded.
func (p *packer) place(pod *corev1.Pod) bool {
	says, victim := p.filter(pod), pod.Spec.NodeName != ""
	for _, node := range p.cache.Nodes() {
		if name := node.Name(); (p.fresh[name] || p.up[name] && !victim) && says(node) == nil {
			p.bind(pod, name)
			return true
		}
	}
	fitting := slices.DeleteFunc(slices.Clone(p.offers), func(o *offer) bool { return says(o.empty) != nil })
	if len(fitting) == 0 {
		return false
	}
	requests := p.cache.PodInfo(pod).Requests
	best := slices.MinFunc(fitting, func(a, b *offer) int { return slices.Compare(a.cost(&requests), b.cost(&requests)) })
	group := fmt.Sprint(best.pool)
	if slices.ContainsFunc(p.offers, func(o *offer) bool { return o.pool == best.pool && !slices.Contains(fitting, o) }) {
		group += "@" + best.Zone
	}
	name := fmt.Sprintf("(new %d)", len(p.added))
	p.added, p.fresh[name] = append(p.added, newNode{best.Addition, group}), true
	best.used++
	p.cache.AddNode(p.copy(best, name))
	for _, daemon := range best.empty.Pods {
		p.bind(daemon.Pod, name)
	}
	p.bind(pod, name)
	return true
}

// cost returns a sort key for choosing a node template for a pod. In order of priority, it prefers templates with no
// unused extended resources, fewer taints, a zone where the pool already has nodes, a larger pool, and a more even
// spread over zones.
func (o *offer) cost(requests *fwk.Resource) []int {
	unused, moved := 0, 0
	for _, s := range o.empty.Allocatable.Scalar {
		if s.Quantity > 0 && requests.Of(s.Name) == 0 {
			unused++
		}
	}
	if dump.ZoneOf(o.original) != o.Zone {
		moved = 1
	}
	return []int{unused, len(o.empty.Node().Spec.Taints), moved, o.pool, o.used}
}

func (p *packer) bind(pod *corev1.Pod, node string) {
	bound := *pod
	bound.UID, bound.Spec.NodeName = pod.UID+types.UID(node), node
	p.cache.AddPod(&bound)
}

package cache

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane/labelindex"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// Cache is the scheduler's view of the cluster's nodes and pods.
//
// Models kube-scheduler's cache (pkg/scheduler/backend/cache, v1.36). Leaves out: that releases before v1.25 forget an
// assumed pod if its binding is not observed in time.
type Cache struct {
	features                  *fwk.Features
	nodes                     map[string]*fwk.NodeInfo // includes nodes that are known only from their pods
	pods                      map[types.UID]*podState
	nodeTree                  nodeTree
	nodeCountByImage          map[string]int // number of nodes that have each image
	podCounters               matchingPodCounters
	affinityRules             labelindex.Selectors[podAffinityRule]
	lastParsedPodRequirements *fwk.PodRequirements // requirements of the most recently parsed pod, for sharing
	nodeSlotCount             int
	freeNodeSlots             []int32
	topologyDomains           map[string]*fwk.TopologyDomains // cached topology domains, by topology key
	hiddenPods                []*podState                     // pods that RunWithPodsHidden is hiding from plugins

	nodeList      []*fwk.NodeInfo // all nodes, in nodeTree order
	nodeListStale bool            // nodes were added, removed or moved to another zone since nodeList was built
}

type podState struct {
	info           *fwk.PodInfo // points to podInfoStorage, or to the scheduling queue's PodInfo
	podInfoStorage fwk.PodInfo
	node           string
	assumed        bool
	hidden         bool // RunWithPodsHidden is hiding the pod from plugins
}

// setInfo stores pod and its requirements in the podState's own PodInfo.
func (s *podState) setInfo(pod *corev1.Pod, requirements *fwk.PodRequirements) {
	s.podInfoStorage = fwk.PodInfo{Pod: pod, PodRequirements: requirements}
	s.info = &s.podInfoStorage
}

// New returns an empty cache.
func New(features *fwk.Features) *Cache {
	return &Cache{features: features, nodes: map[string]*fwk.NodeInfo{}, pods: map[types.UID]*podState{},
		nodeCountByImage: map[string]int{}, nodeTree: newNodeTree(), podCounters: newMatchingPodCounters(),
		topologyDomains: map[string]*fwk.TopologyDomains{}}
}

// Nodes implements fwk.Handle.
func (c *Cache) Nodes() []*fwk.NodeInfo {
	if c.nodeListStale {
		c.rebuildNodeList()
	}
	return c.nodeList
}

// Node implements fwk.Handle.
func (c *Cache) Node(name string) *fwk.NodeInfo {
	if info := c.nodes[name]; info != nil && info.Node() != nil {
		return info
	}
	return nil
}

// CountNodesWithImage implements fwk.Handle.
func (c *Cache) CountNodesWithImage(image string) int { return c.nodeCountByImage[image] }

// CountPods implements fwk.Handle.
func (c *Cache) CountPods(namespace string, selector fwk.Selector) []int32 {
	return c.podCounters.countsPerNode(c, namespace, selector)
}

// rebuildNodeList rebuilds the node list, storing the NodeInfos contiguously in iteration order.
func (c *Cache) rebuildNodeList() {
	names := c.nodeTree.list()
	infos := make([]fwk.NodeInfo, len(names))
	c.nodeListStale = false
	c.nodeList = make([]*fwk.NodeInfo, len(names))
	for i, name := range names {
		info := &infos[i]
		*info = *c.nodes[name]
		info.NodeListIndex = int32(i)
		c.nodes[name], c.nodeList[i] = info, info
	}
}

// AddNode adds or updates a node.
func (c *Cache) AddNode(node *corev1.Node) {
	info := c.getOrCreateNode(node.Name)
	old := info.Node()
	if c.nodeTree.update(old, node) {
		c.nodeListStale = true
	}
	c.nodeChanged(old, node)
	c.adjustImageNodeCounts(info, -1)
	info.SetNode(node)
	c.adjustImageNodeCounts(info, 1)
}

// RemoveNode removes a node. Its pods stay in the cache until they are removed too.
func (c *Cache) RemoveNode(node *corev1.Node) {
	info := c.nodes[node.Name]
	if info == nil || info.Node() == nil {
		return
	}
	c.nodeTree.remove(info.Node())
	c.nodeChanged(node, nil)
	c.adjustImageNodeCounts(info, -1)
	info.SetNode(nil)
	c.nodeListStale = true
	c.dropNodeIfEmpty(node.Name, info)
}

func (c *Cache) adjustImageNodeCounts(info *fwk.NodeInfo, n int) {
	for name := range info.Images { // any order: each image is counted independently
		c.nodeCountByImage[name] += n
		if c.nodeCountByImage[name] == 0 {
			delete(c.nodeCountByImage, name)
		}
	}
}

func (c *Cache) getOrCreateNode(name string) *fwk.NodeInfo {
	info := c.nodes[name]
	if info == nil {
		info = &fwk.NodeInfo{}
		if n := len(c.freeNodeSlots); n > 0 {
			info.CacheSlotIndex, c.freeNodeSlots = c.freeNodeSlots[n-1], c.freeNodeSlots[:n-1]
		} else {
			info.CacheSlotIndex = int32(c.nodeSlotCount)
			c.nodeSlotCount++
		}
		c.nodes[name] = info
		c.podCounters.growToNodeSlots(c.nodeSlotCount)
	}
	return info
}

func (c *Cache) dropNodeIfEmpty(name string, info *fwk.NodeInfo) {
	if info.Node() == nil && len(info.Pods) == 0 {
		delete(c.nodes, name)
		c.freeNodeSlots = append(c.freeNodeSlots, info.CacheSlotIndex)
	}
}

// AssumePod counts a pod against the node that it is about to be bound to. The pod's spec.nodeName is still empty.
func (c *Cache) AssumePod(info *fwk.PodInfo, node string) {
	uid := info.Pod.UID
	sim.Assert(c.pods[uid] == nil, "pod %s/%s is in the cache, so it cannot be assumed", info.Pod.Namespace, info.Pod.Name)
	c.pods[uid] = &podState{info: info, node: node, assumed: true}
	c.addToNode(c.pods[uid])
}

// ForgetPod removes a pod if it is only assumed.
func (c *Cache) ForgetPod(uid types.UID) {
	if state := c.pods[uid]; state != nil && state.assumed {
		c.removeFromNode(uid, state)
	}
}

// IsAssumed reports whether a pod is assumed and its binding has not been observed yet.
func (c *Cache) IsAssumed(uid types.UID) bool {
	state := c.pods[uid]
	return state != nil && state.assumed
}

// AssumedNodeOfPod returns the node that a pod is assumed to be on, or "" if it is not assumed.
func (c *Cache) AssumedNodeOfPod(uid types.UID) string {
	if state := c.pods[uid]; state != nil && state.assumed {
		return state.node
	}
	return ""
}

// AddPod adds or updates a bound pod. If the pod was assumed, this confirms it.
func (c *Cache) AddPod(pod *corev1.Pod) {
	state := c.pods[pod.UID]
	switch {
	case state == nil:
		state = &podState{node: pod.Spec.NodeName}
		state.setInfo(pod, c.PodInfo(pod).PodRequirements)
		c.pods[pod.UID] = state
		c.addToNode(state)
	case state.node != pod.Spec.NodeName: // the pod was assumed on one node but bound to another by a different client
		c.removeFromNode(pod.UID, state)
		c.AddPod(pod)
	default:
		c.replacePod(state, pod)
		state.assumed = false
	}
}

// UpdatePod stores a newer version of a bound pod.
func (c *Cache) UpdatePod(pod *corev1.Pod) { c.AddPod(pod) }

// RemovePod removes a pod from the cache.
func (c *Cache) RemovePod(uid types.UID) {
	if state := c.pods[uid]; state != nil {
		c.removeFromNode(uid, state)
	}
}

// RunWithPodsHidden calls f while the given pods are hidden from plugins. It skips those that the cache does not have. f must not
// change the cache. The pods are taken off their nodes, but stay in the label indexes, where lookups skip them.
func (c *Cache) RunWithPodsHidden(uids []types.UID, f func()) {
	for _, uid := range uids {
		if state := c.pods[uid]; state != nil && !state.hidden {
			state.hidden = true
			c.nodes[state.node].RemovePod(state.info)
			c.hiddenPods = append(c.hiddenPods, state)
		}
	}
	f()
	for _, state := range c.hiddenPods {
		state.hidden = false
		c.nodes[state.node].AddPod(state.info)
	}
	c.hiddenPods = c.hiddenPods[:0]
}

// replacePod replaces the cached version of a pod with a newer one.
func (c *Cache) replacePod(state *podState, pod *corev1.Pod) {
	old := state.info.Pod
	if !sameResourceRequests(old, pod) {
		c.removeFromNode(pod.UID, state)
		c.pods[pod.UID] = state
		state.setInfo(pod, c.PodInfo(pod).PodRequirements)
		c.addToNode(state)
		return
	}
	counts := !fwk.IsTerminating(old) != !fwk.IsTerminating(pod) || !api.SameLabels(old.Labels, pod.Labels)
	before := state.info
	if !counts && before == &state.podInfoStorage { // the common case
		state.podInfoStorage.Pod = pod // updating in place is safe, because nothing retains the PodInfo between events
		return
	}
	node := c.nodes[state.node]
	if counts {
		c.podCounters.adjustCountsForPod(old, node.CacheSlotIndex, -1)
		c.podCounters.adjustCountsForPod(pod, node.CacheSlotIndex, 1)
	}
	state.setInfo(pod, before.PodRequirements)
	node.ReplacePod(before, state.info)
}

// PodInfo parses a pod. It shares the PodRequirements of the previously parsed pod if they are equal, which they
// usually are.
func (c *Cache) PodInfo(pod *corev1.Pod) *fwk.PodInfo {
	info := fwk.NewPodInfo(pod, c.features, c.lastParsedPodRequirements)
	c.lastParsedPodRequirements = info.PodRequirements
	return info
}

// sameResourceRequests reports whether two versions of a pod have the same resource requests. Only an in-place resize can change
// them.
func sameResourceRequests(old, pod *corev1.Pod) bool {
	return slices.EqualFunc(old.Spec.Containers, pod.Spec.Containers, func(a, b corev1.Container) bool {
		return fwk.SameResources(a.Resources.Requests, b.Resources.Requests)
	})
}

func (c *Cache) addToNode(state *podState) {
	node := c.getOrCreateNode(state.node)
	node.AddPod(state.info)
	c.addAffinityRules(state)
	c.podCounters.adjustCountsForPod(state.info.Pod, node.CacheSlotIndex, 1)
}

func (c *Cache) removeFromNode(uid types.UID, state *podState) {
	node := c.nodes[state.node]
	node.RemovePod(state.info)
	c.removeAffinityRules(state)
	c.podCounters.adjustCountsForPod(state.info.Pod, node.CacheSlotIndex, -1)
	delete(c.pods, uid)
	c.dropNodeIfEmpty(state.node, node)
}

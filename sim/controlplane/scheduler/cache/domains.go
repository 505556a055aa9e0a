package cache

import (
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// TopologyDomains implements fwk.Handle. The result is cached until a node is added, removed or relabeled, which is rare
// compared to scheduling a pod.
func (c *Cache) TopologyDomains(key string) *fwk.TopologyDomains {
	if d := c.topologyDomains[key]; d != nil {
		return d
	}
	d := &fwk.TopologyDomains{DomainIndexByNode: make([]int32, c.nodeSlotCount), NodeHasLabel: make([]bool, c.nodeSlotCount)}
	numbers := map[string]int32{}
	for i := range d.DomainIndexByNode {
		d.DomainIndexByNode[i] = -1
	}
	for _, node := range c.Nodes() {
		value, has := node.Label(key)
		number, known := numbers[value]
		if !known {
			number = int32(len(numbers))
			numbers[value] = number
		}
		d.DomainIndexByNode[node.CacheSlotIndex], d.NodeHasLabel[node.CacheSlotIndex] = number, has
	}
	d.Count = len(numbers)
	c.topologyDomains[key] = d
	return d
}

// nodeChanged invalidates the cached topology domains if a node was added, removed or relabeled.
func (c *Cache) nodeChanged(old, node *corev1.Node) {
	if old == nil || node == nil || !api.SameLabels(old.Labels, node.Labels) {
		clear(c.topologyDomains)
	}
}

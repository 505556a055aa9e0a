package cache

import (
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// Domains implements fwk.Handle. The result is cached until a node is added, removed or relabeled, which is rare
// compared to scheduling a pod.
func (c *Cache) Domains(key string) *fwk.Domains {
	if d := c.domains[key]; d != nil {
		return d
	}
	d := &fwk.Domains{BySlot: make([]int32, c.slots), HasLabel: make([]bool, c.slots)}
	numbers := map[string]int32{}
	for i := range d.BySlot {
		d.BySlot[i] = -1
	}
	for _, node := range c.Nodes() {
		value, has := node.Label(key)
		number, known := numbers[value]
		if !known {
			number = int32(len(numbers))
			numbers[value] = number
		}
		d.BySlot[node.Slot], d.HasLabel[node.Slot] = number, has
	}
	d.Count = len(numbers)
	c.domains[key] = d
	return d
}

// nodeChanged invalidates the cached topology domains if a node was added, removed or relabeled.
func (c *Cache) nodeChanged(old, node *corev1.Node) {
	if old == nil || node == nil || !api.SameLabels(old.Labels, node.Labels) {
		clear(c.domains)
	}
}

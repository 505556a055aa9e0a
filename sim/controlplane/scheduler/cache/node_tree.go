package cache

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// nodeTree groups node names by zone, so that a scheduler that examines only some nodes still covers all zones.
//
// Models kube-scheduler's nodeTree (pkg/scheduler/backend/cache/node_tree.go, v1.36).
type nodeTree struct {
	zones []api.NodeZone            // zone keys, in the order they were first seen
	nodes map[api.NodeZone][]string // node names by zone, in insertion order
	count int
}

func newNodeTree() nodeTree { return nodeTree{nodes: map[api.NodeZone][]string{}} }

// update adds a node (if old is nil) or moves it to its new zone. It reports whether the order of nodes changed.
func (t *nodeTree) update(old, node *corev1.Node) bool {
	if old != nil {
		if api.ZoneOfNode(old) == api.ZoneOfNode(node) {
			return false
		}
		t.remove(old)
	}
	zone := api.ZoneOfNode(node)
	if _, known := t.nodes[zone]; !known {
		t.zones = append(t.zones, zone)
	}
	t.nodes[zone] = append(t.nodes[zone], node.Name)
	t.count++
	return true
}

func (t *nodeTree) remove(node *corev1.Node) {
	zone := api.ZoneOfNode(node)
	i := slices.Index(t.nodes[zone], node.Name)
	if i < 0 {
		return
	}
	t.count--
	t.nodes[zone] = slices.Delete(t.nodes[zone], i, i+1)
	if len(t.nodes[zone]) > 0 {
		return
	}
	delete(t.nodes, zone)
	t.zones = slices.DeleteFunc(t.zones, func(z api.NodeZone) bool { return z == zone })
}

// list returns all node names, taking one from each zone in round-robin order.
func (t *nodeTree) list() []string {
	names := make([]string, 0, t.count)
	for i := 0; len(names) < t.count; i++ {
		for _, zone := range t.zones {
			if i < len(t.nodes[zone]) {
				names = append(names, t.nodes[zone][i])
			}
		}
	}
	return names
}

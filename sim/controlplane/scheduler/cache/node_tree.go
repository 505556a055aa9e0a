package cache

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// nodeTree groups node names by zone, so that a scheduler that examines only some nodes still covers all zones.
//
// Models kube-scheduler's nodeTree (pkg/scheduler/backend/cache/node_tree.go, v1.36).
type nodeTree struct {
	zones []string            // zone keys, in the order they were first seen
	nodes map[string][]string // node names by zone, in insertion order
	count int
}

func newNodeTree() nodeTree { return nodeTree{nodes: map[string][]string{}} }

// zoneKey returns a key made of the node's region and zone (component-helpers node/topology GetZoneKey).
func zoneKey(node *corev1.Node) string {
	region, zone := node.Labels[corev1.LabelTopologyRegion], node.Labels[corev1.LabelTopologyZone]
	if region == "" && zone == "" {
		return ""
	}
	return region + ":\x00:" + zone
}

// update adds a node (if old is nil) or moves it to its new zone. It reports whether the order of nodes changed.
func (t *nodeTree) update(old, node *corev1.Node) bool {
	if old != nil {
		if zoneKey(old) == zoneKey(node) {
			return false
		}
		t.remove(old)
	}
	zone := zoneKey(node)
	if _, known := t.nodes[zone]; !known {
		t.zones = append(t.zones, zone)
	}
	t.nodes[zone] = append(t.nodes[zone], node.Name)
	t.count++
	return true
}

func (t *nodeTree) remove(node *corev1.Node) {
	zone := zoneKey(node)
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
	t.zones = slices.DeleteFunc(t.zones, func(z string) bool { return z == zone })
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

package story

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// nodeZoneChange records the zone that a Node's labels name from a time on.
type nodeZoneChange struct {
	at   sim.Time
	zone api.NodeZone
}

// nodeZoneHistory holds the zones of each Node in order, by the Node's name. The node lifecycle controller goes by these labels, which
// need not name the zone that the machine is in.
type nodeZoneHistory map[string][]nodeZoneChange

// record notes the zone of a Node if it has changed.
func (h nodeZoneHistory) record(node *corev1.Node, now sim.Time) {
	zone := api.ZoneOfNode(node)
	if changes := h[node.Name]; len(changes) == 0 || changes[len(changes)-1].zone != zone {
		h[node.Name] = append(changes, nodeZoneChange{now, zone})
	}
}

// at returns the name by which the node lifecycle controller's events and rate limits refer to a node's zone at time t, such as "zone a".
// If the Node was first recorded after t, it returns the first zone.
func (h nodeZoneHistory) at(node string, t sim.Time) string {
	var zone api.NodeZone
	for _, change := range slices.Backward(h[node]) {
		zone = change.zone
		if change.at <= t {
			break
		}
	}
	return controlplane.NodeZoneSubject(zone)
}

package whatif

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario/dump"
	"ksim/sim/api"
)

// EvictionOrder says how much of a result is chance. Kubernetes taints the lost nodes of a zone one at a time, in an arbitrary order, and
// a run shows only one such order.
type EvictionOrder struct {
	// Spread is the longest time between the first and the last taint in a zone, in seconds.
	Spread float64 `json:"spread"`
	// Incomplete is true if only some of a zone's lost nodes had been tainted when the run ended.
	Incomplete bool `json:"incomplete"`
}

// evictionOrder compares the NoExecute taints of the nodes that were lost in this run.
func (t *Tracker) evictionOrder(d *dump.Dump) EvictionOrder {
	taintTimes := map[api.NodeZone][]time.Time{}
	hasUntaintedNode := map[api.NodeZone]bool{}
	for _, node := range listObjects[*corev1.Node](t.clusterState, api.Nodes) {
		if t.machinePoweredOn[node.Name] || d.IsAlreadyLost(node.Name) {
			continue
		}
		zone := api.ZoneOfNode(node)
		if taint := unreachableTaint(node, corev1.TaintEffectNoExecute); taint == nil {
			hasUntaintedNode[zone] = true
		} else if taint.TimeAdded != nil {
			taintTimes[zone] = append(taintTimes[zone], taint.TimeAdded.Time)
		}
	}
	var order EvictionOrder
	for zone, times := range taintTimes { // any order: only the maximum is kept
		spread := slices.MaxFunc(times, time.Time.Compare).Sub(slices.MinFunc(times, time.Time.Compare))
		order.Spread = max(order.Spread, roundedSeconds(spread))
		order.Incomplete = order.Incomplete || hasUntaintedNode[zone]
	}
	return order
}

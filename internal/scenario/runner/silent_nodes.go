package runner

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// maxHeartbeatAge is how old a node's last heartbeat may be before the node counts as silent. A heuristic: three times the default
// interval between two heartbeats.
const maxHeartbeatAge = 30 * time.Second

// silentNodes returns the sorted names of the Nodes that are Ready in the API, although their kubelets have stopped or cannot
// send heartbeats.
func (r *ScenarioRun) silentNodes() []string {
	var names []string
	for _, object := range r.actualClusterState.Objects(api.Nodes) {
		node := object.(*corev1.Node)
		if !isNodeReady(node) {
			continue
		}
		if last := r.actualClusterState.LastNodeHeartbeat(node.Name); last == 0 || r.Kernel.Now().Sub(last) > maxHeartbeatAge {
			names = append(names, node.Name)
		}
	}
	return names
}

package runner

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// LaggingNodes names the Nodes whose conditions in the API have not caught up with their kubelets.
type LaggingNodes struct {
	Silent         []string // still Ready, although the kubelet has stopped or cannot send heartbeats
	PressureEnding []string // still under disk or memory pressure, although its cause is gone
}

// findLaggingNodes compares the Ready Nodes with their kubelets. It finds none while no API server is ready, because no Node can change then.
func (r *ScenarioRun) findLaggingNodes() LaggingNodes {
	if !slices.ContainsFunc(r.actualClusterState.APIReady(), func(server truth.APIServerReadiness) bool { return server.Ready }) {
		return LaggingNodes{}
	}
	isSendingHeartbeats, isPressureEnding := map[string]bool{}, map[string]bool{}
	for _, kubelet := range r.actualClusterState.Kubelets() {
		// A heuristic: this allows for jitter, and for two requests that time out.
		maxAge := kubelet.HeartbeatInterval*5/4 + 20*time.Second
		if kubelet.LastHeartbeat != 0 && r.Kernel.Now().Sub(kubelet.LastHeartbeat) <= maxAge {
			isSendingHeartbeats[kubelet.NodeName] = true
			isPressureEnding[kubelet.NodeName] = kubelet.IsPressureEnding
		}
	}
	var lagging LaggingNodes
	for _, object := range r.actualClusterState.Objects(api.Nodes) {
		switch node := object.(*corev1.Node); {
		case !isNodeReady(node):
		case !isSendingHeartbeats[node.Name]:
			lagging.Silent = append(lagging.Silent, node.Name)
		case isPressureEnding[node.Name]:
			lagging.PressureEnding = append(lagging.PressureEnding, node.Name)
		}
	}
	return lagging
}

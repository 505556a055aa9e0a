package plugins

import fwk "ksim/sim/controlplane/scheduler/framework"

// NodeName restricts a pod with spec.nodeName to that node.
//
// Models kube-scheduler's NodeName plugin (pkg/scheduler/framework/plugins/nodename, v1.36).
type NodeName struct{}

var statusNodeNameMismatch = fwk.NewStatus(fwk.UnschedulableAndUnresolvable, nodeNamePluginName,
	"node(s) didn't match the requested node name")

// Name implements fwk.Plugin.
func (NodeName) Name() string { return nodeNamePluginName }

var statusSkipNodeName = fwk.NewStatus(fwk.Skip, nodeNamePluginName)

// PreFilter skips the filter for a pod without spec.nodeName.
func (NodeName) PreFilter(_ *fwk.CycleState, pod *fwk.PodInfo) ([]string, *fwk.Status) {
	if pod.Pod.Spec.NodeName == "" {
		return nil, statusSkipNodeName
	}
	return nil, nil
}

// Filter implements fwk.FilterPlugin.
func (NodeName) Filter(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) *fwk.Status {
	if pod.Pod.Spec.NodeName == "" || pod.Pod.Spec.NodeName == node.Name() {
		return nil
	}
	return statusNodeNameMismatch
}

// EventsToRegister implements fwk.EnqueueExtensions.
func (NodeName) EventsToRegister() []fwk.ClusterEventWithHint {
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.Node, Action: fwk.Add}},
	}
}

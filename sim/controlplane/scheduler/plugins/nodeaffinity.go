package plugins

import fwk "ksim/sim/controlplane/scheduler/framework"

// NodeAffinity keeps pods off nodes that do not match their nodeSelector and required node affinity, and scores
// preferred node affinity.
//
// Models kube-scheduler's NodeAffinity plugin (pkg/scheduler/framework/plugins/nodeaffinity, v1.36). Leaves out: a
// profile's addedAffinity.
type NodeAffinity struct {
	features                               *fwk.Features
	mismatchStatus, conflictingTermsStatus *fwk.Status
}

var statusSkipNodeAffinity = fwk.NewStatus(fwk.Skip, nodeAffinityPluginName)

func newNodeAffinity(f *fwk.Features) *NodeAffinity {
	reason := f.NodeAffinityReason
	return &NodeAffinity{features: f,
		mismatchStatus:         fwk.NewStatus(fwk.UnschedulableAndUnresolvable, nodeAffinityPluginName, reason),
		conflictingTermsStatus: fwk.NewStatus(fwk.UnschedulableAndUnresolvable, nodeAffinityPluginName, "pod affinity terms conflict"),
	}
}

// Name implements fwk.Plugin.
func (pl *NodeAffinity) Name() string { return nodeAffinityPluginName }

// PreFilter implements fwk.PreFilterPlugin. If the pod names its nodes, as DaemonSet pods do, only those nodes are
// considered.
func (pl *NodeAffinity) PreFilter(_ *fwk.CycleState, pod *fwk.PodInfo) ([]string, *fwk.Status) {
	if pod.RequiredNodeAffinity == nil {
		return nil, statusSkipNodeAffinity
	}
	if !pl.features.PreFilterByNodeNames {
		return nil, nil
	}
	names, only := fwk.RequiredNodeNames(&pod.Pod.Spec)
	if only && len(names) == 0 {
		return nil, pl.conflictingTermsStatus
	}
	return names, nil
}

// Filter implements fwk.FilterPlugin.
func (pl *NodeAffinity) Filter(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) *fwk.Status {
	if pod.RequiredNodeAffinity.Match(node.Node()) {
		return nil
	}
	return pl.mismatchStatus
}

// PreScore implements fwk.PreScorePlugin.
func (pl *NodeAffinity) PreScore(_ *fwk.CycleState, pod *fwk.PodInfo, _ []*fwk.NodeInfo) *fwk.Status {
	if len(pod.PreferredNodeAffinity) == 0 {
		return statusSkipNodeAffinity
	}
	return nil
}

// Score returns the total weight of the preferred terms that the node matches.
func (pl *NodeAffinity) Score(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) int64 {
	return pod.PreferredNodeAffinity.Score(node.Node())
}

// NormalizeScore implements fwk.ScoreExtensions.
func (pl *NodeAffinity) NormalizeScore(_ *fwk.CycleState, _ []*fwk.NodeInfo, scores []int64) {
	fwk.DefaultNormalizeScore(pl.features.MaxNodeScore, false, scores)
}

// EventsToRegister implements fwk.EnqueueExtensions.
func (pl *NodeAffinity) EventsToRegister() []fwk.ClusterEventWithHint {
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.Node, Action: fwk.Add | fwk.UpdateNodeLabel},
			Hint: func(pod *fwk.PodInfo, c *fwk.ClusterChange) bool {
				return pod.RequiredNodeAffinity.Match(c.NewNode) && (c.OldNode == nil || !pod.RequiredNodeAffinity.Match(c.OldNode))
			}},
	}
}

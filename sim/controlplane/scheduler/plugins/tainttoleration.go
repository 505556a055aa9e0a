package plugins

import (
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// TaintToleration keeps pods off nodes with NoSchedule or NoExecute taints that they do not tolerate, and prefers nodes
// with fewer untolerated PreferNoSchedule taints.
//
// Models kube-scheduler's TaintToleration plugin (pkg/scheduler/framework/plugins/tainttoleration, v1.36).
type TaintToleration struct {
	features     *fwk.Features
	formatReason func(*corev1.Taint) string
	statusCache  map[string]*fwk.Status // statuses cached by reason, since many nodes share a few reasons
}

func newTaintToleration(f *fwk.Features) *TaintToleration {
	pl := &TaintToleration{features: f, statusCache: map[string]*fwk.Status{}}
	switch f.TaintReason {
	case api.UntoleratedTaints:
		pl.formatReason = func(*corev1.Taint) string { return "node(s) had untolerated taint(s)" }
	case api.UntoleratedNamedTaint:
		pl.formatReason = func(t *corev1.Taint) string { return "node(s) had untolerated taint {" + t.Key + ": " + t.Value + "}" }
	case api.TaintsNotTolerated:
		pl.formatReason = func(*corev1.Taint) string { return "node(s) had taints that the pod didn't tolerate" }
	default:
		pl.formatReason = func(t *corev1.Taint) string {
			return "node(s) had taint {" + t.Key + ": " + t.Value + "}, that the pod didn't tolerate"
		}
	}
	return pl
}

// Name implements fwk.Plugin.
func (pl *TaintToleration) Name() string { return taintTolerationPluginName }

// Filter implements fwk.FilterPlugin.
func (pl *TaintToleration) Filter(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) *fwk.Status {
	taint, repelled := node.UntoleratedTaint(pod.Pod.Spec.Tolerations)
	if !repelled {
		return nil
	}
	reason := pl.formatReason(taint)
	s := pl.statusCache[reason]
	if s == nil {
		s = fwk.NewStatus(fwk.UnschedulableAndUnresolvable, taintTolerationPluginName, reason)
		pl.statusCache[reason] = s
	}
	return s
}

// Score counts the PreferNoSchedule taints that the pod does not tolerate.
func (pl *TaintToleration) Score(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) int64 {
	if !node.HasSoftTaints() {
		return 0
	}
	count := int64(0)
	for i := range node.Node().Spec.Taints {
		taint := &node.Node().Spec.Taints[i]
		if taint.Effect == corev1.TaintEffectPreferNoSchedule && api.FindToleration(pod.Pod.Spec.Tolerations, taint) == nil {
			count++
		}
	}
	return count
}

// ScoreNodes implements fwk.BatchScorePlugin.
func (pl *TaintToleration) ScoreNodes(state *fwk.CycleState, pod *fwk.PodInfo, nodes []*fwk.NodeInfo, scores []int64) {
	for j, node := range nodes {
		scores[j] = pl.Score(state, pod, node)
	}
}

// NormalizeScore implements fwk.ScoreExtensions. Nodes with fewer untolerated taints score higher.
func (pl *TaintToleration) NormalizeScore(_ *fwk.CycleState, _ []*fwk.NodeInfo, scores []int64) {
	fwk.DefaultNormalizeScore(pl.features.MaxNodeScore, true, scores)
}

// EventsToRegister implements fwk.EnqueueExtensions.
func (pl *TaintToleration) EventsToRegister() []fwk.ClusterEventWithHint {
	untolerated := func(node *corev1.Node, pod *corev1.Pod) bool {
		_, repelled := fwk.FindUntoleratedTaint(node.Spec.Taints, pod.Spec.Tolerations)
		return repelled
	}
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.Node, Action: fwk.Add | fwk.UpdateNodeTaint},
			Hint: func(pod *fwk.PodInfo, c *fwk.ClusterChange) bool {
				was := c.OldNode == nil || untolerated(c.OldNode, pod.Pod)
				return was && !untolerated(c.NewNode, pod.Pod)
			}},
		{Event: fwk.ClusterEvent{Resource: fwk.Pod, Action: fwk.UpdatePodToleration},
			Hint: func(pod *fwk.PodInfo, c *fwk.ClusterChange) bool { return c.NewPod.UID == pod.Pod.UID }},
	}
}

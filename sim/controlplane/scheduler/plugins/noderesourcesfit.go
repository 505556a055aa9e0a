package plugins

import (
	corev1 "k8s.io/api/core/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// Fit keeps pods off nodes without room for their requests, and prefers the node that would be least allocated.
//
// Models kube-scheduler's NodeResourcesFit plugin with its default strategy LeastAllocated over CPU and memory, weight
// 1 each (pkg/scheduler/framework/plugins/noderesources/fit.go, least_allocated.go, v1.36). Leaves out: other
// strategies, ignored resources, in-place resizing, extended resources backed by devices.
type Fit struct {
	features    *fwk.Features
	statusCache map[resourceShortageSet]*fwk.Status
}

// resourceShortageSet is a bit set of the resources that a node has too little of.
type resourceShortageSet uint8

const (
	insufficientPods resourceShortageSet = 1 << iota
	insufficientCPU
	insufficientMemory
	insufficientStorage
	exceedsNodeAllocatable // the pod would not fit even on the empty node
)

func newFit(f *fwk.Features) *Fit {
	return &Fit{features: f, statusCache: map[resourceShortageSet]*fwk.Status{}}
}

// Name implements fwk.Plugin.
func (pl *Fit) Name() string { return resourcesFitPluginName }

// Filter implements fwk.FilterPlugin.
func (pl *Fit) Filter(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) *fwk.Status {
	missing, scalars := insufficientResources(pod, node)
	if missing == 0 && scalars == nil {
		return nil
	}
	if !pl.features.PreemptionSkipsUndersizedNodes {
		missing &^= exceedsNodeAllocatable
	}
	if scalars != nil {
		return pl.statusForShortage(missing, scalars)
	}
	s := pl.statusCache[missing]
	if s == nil {
		s = pl.statusForShortage(missing, nil)
		pl.statusCache[missing] = s
	}
	return s
}

const (
	reasonTooManyPods        = "Too many pods"
	reasonInsufficientPrefix = "Insufficient " // followed by the name of a resource
)

func (pl *Fit) statusForShortage(missing resourceShortageSet, scalars []string) *fwk.Status {
	var reasons []string
	for _, r := range [...]struct {
		bit    resourceShortageSet
		reason string
	}{
		{insufficientPods, reasonTooManyPods},
		{insufficientCPU, reasonInsufficientPrefix + "cpu"},
		{insufficientMemory, reasonInsufficientPrefix + "memory"},
		{insufficientStorage, reasonInsufficientPrefix + "ephemeral-storage"},
	} {
		if missing&r.bit != 0 {
			reasons = append(reasons, r.reason)
		}
	}
	for _, name := range scalars {
		reasons = append(reasons, reasonInsufficientPrefix+name)
	}
	code := fwk.Unschedulable
	if missing&exceedsNodeAllocatable != 0 {
		code = fwk.UnschedulableAndUnresolvable
	}
	return fwk.NewStatus(code, resourcesFitPluginName, reasons...)
}

// insufficientResources returns the resources that node has too little of for pod. Extended resources are returned by
// name.
func insufficientResources(pod *fwk.PodInfo, node *fwk.NodeInfo) (missing resourceShortageSet, scalars []string) {
	request := &pod.Requests
	has := &node.Allocatable
	used := &node.Requested
	if node.IsAtPodLimit() {
		missing |= insufficientPods
	}
	if request.IsZero() {
		return missing, nil
	}
	check := func(bit resourceShortageSet, request, has, used int64) {
		if request > 0 && request > has-used {
			missing |= bit
			if request > has {
				missing |= exceedsNodeAllocatable
			}
		}
	}
	check(insufficientCPU, request.MilliCPU, has.MilliCPU, used.MilliCPU)
	check(insufficientMemory, request.Memory, has.Memory, used.Memory)
	check(insufficientStorage, request.EphemeralStorage, has.EphemeralStorage, used.EphemeralStorage)
	for _, s := range request.Scalar {
		if s.Quantity > 0 && s.Quantity > has.Get(s.Name)-used.Get(s.Name) {
			scalars = append(scalars, string(s.Name))
			check(0, s.Quantity, has.Get(s.Name), used.Get(s.Name))
		}
	}
	return missing, scalars
}

// Score returns the average fraction of CPU and memory that would remain free on the node, scaled to MaxNodeScore.
func (pl *Fit) Score(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) int64 {
	if node.FitScoreCacheKey != pod.PodRequirements {
		node.CachedFitScore, node.FitScoreCacheKey = pl.leastAllocatedScore(pod, node), pod.PodRequirements
	}
	return node.CachedFitScore
}

func (pl *Fit) leastAllocatedScore(pod *fwk.PodInfo, node *fwk.NodeInfo) int64 {
	has := &node.Allocatable
	used := &node.NonZeroRequested
	request := &pod.NonZeroRequests
	score, weights := int64(0), int64(0)
	if has.MilliCPU > 0 {
		score, weights = score+pl.unusedCapacityScore(used.MilliCPU+request.MilliCPU, has.MilliCPU), weights+1
	}
	if has.Memory > 0 {
		score, weights = score+pl.unusedCapacityScore(used.Memory+request.Memory, has.Memory), weights+1
	}
	if weights == 0 {
		return 0
	}
	return score / weights
}

// ScoreNodes implements fwk.BatchScorePlugin.
func (pl *Fit) ScoreNodes(state *fwk.CycleState, pod *fwk.PodInfo, nodes []*fwk.NodeInfo, scores []int64) {
	for j, node := range nodes {
		scores[j] = pl.Score(state, pod, node)
	}
}

func (pl *Fit) unusedCapacityScore(requested, capacity int64) int64 {
	if requested > capacity {
		return 0
	}
	return (capacity - requested) * pl.features.MaxNodeScore / capacity
}

// EventsToRegister implements fwk.EnqueueExtensions.
func (pl *Fit) EventsToRegister() []fwk.ClusterEventWithHint {
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.Pod, Action: fwk.Delete},
			Hint: func(_ *fwk.PodInfo, c *fwk.ClusterChange) bool { return isAssignedOrNominated(c.OldPod) }},
		{Event: fwk.ClusterEvent{Resource: fwk.Node, Action: fwk.Add | fwk.UpdateNodeAllocatable},
			Hint: func(pod *fwk.PodInfo, c *fwk.ClusterChange) bool {
				return podFitsAfterNodeChange(pod, c.OldNode, c.NewNode)
			}},
	}
}

// podFitsAfterNodeChange reports whether the pod would fit on the empty node, and the node is new or has gained a resource that
// the pod requests.
func podFitsAfterNodeChange(pod *fwk.PodInfo, old, node *corev1.Node) bool {
	info := fwk.NewNodeInfo()
	info.SetNode(node)
	if missing, scalars := insufficientResources(pod, info); missing != 0 || scalars != nil {
		return false
	}
	if old == nil {
		return true
	}
	before := fwk.NewResource(old.Status.Allocatable)
	now, request := &info.Allocatable, &pod.Requests
	if now.AllowedPodNumber > before.AllowedPodNumber ||
		request.MilliCPU > 0 && now.MilliCPU > before.MilliCPU ||
		request.Memory > 0 && now.Memory > before.Memory ||
		request.EphemeralStorage > 0 && now.EphemeralStorage > before.EphemeralStorage {
		return true
	}
	for _, s := range request.Scalar {
		if s.Quantity > 0 && now.Get(s.Name) > before.Get(s.Name) {
			return true
		}
	}
	return false
}

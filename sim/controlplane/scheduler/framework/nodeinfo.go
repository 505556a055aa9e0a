package framework

import (
	"slices"
	"unique"

	corev1 "k8s.io/api/core/v1"
)

// NodeInfo holds a node, its pods and their aggregated resource usage (pkg/scheduler/framework/types.go, v1.36).
//
// The fields that filters and scores read for every node come first, so that they are adjacent in memory and the Node
// object need not be loaded.
type NodeInfo struct {
	node          *corev1.Node
	taints        []corev1.Taint // the node's NoSchedule and NoExecute taints
	hasSoftTaints bool           // the node has a PreferNoSchedule taint
	unschedulable bool
	atPodLimit    bool // the node has reached its pod limit
	// minPodPriority is at most the priority of any of the node's pods. It does not rise when a pod is removed.
	minPodPriority int32

	// CacheSlotIndex is the node's stable index in the cache's per-node tables.
	CacheSlotIndex int32
	// NodeListIndex is the node's index in Handle.Nodes.
	NodeListIndex int32
	// CachedFitScore caches the node's NodeResourcesFit score for pods whose requirements are FitScoreCacheKey. The key is reset to
	// nil when the node changes. Pods of one template are usually scheduled in a row, and few nodes change in between.
	CachedFitScore   int64
	FitScoreCacheKey *PodRequirements

	name             string
	Pods             []*PodInfo
	Allocatable      Resource
	NonZeroRequested Resource
	Requested        Resource // total requests of the node's pods, including assumed pods

	UsedPorts []HostPort
	Images    map[string]int64 // image sizes in bytes, by image name

	hostname cachedNodeLabel
	zone     cachedNodeLabel
}

type cachedNodeLabel struct {
	value   string
	present bool
}

// NewNodeInfo returns a NodeInfo with the given pods. Call SetNode to set its node.
func NewNodeInfo(pods ...*PodInfo) *NodeInfo {
	n := &NodeInfo{}
	for _, pod := range pods {
		n.AddPod(pod)
	}
	return n
}

// Node returns the Node object, or nil if only its pods are known.
func (n *NodeInfo) Node() *corev1.Node { return n.node }

// Name returns the node's name.
func (n *NodeInfo) Name() string { return n.name }

// IsUnschedulable reports whether the node is cordoned.
func (n *NodeInfo) IsUnschedulable() bool { return n.unschedulable }

// IsAtPodLimit reports whether the node has reached its pod limit.
func (n *NodeInfo) IsAtPodLimit() bool { return n.atPodLimit }

// SetNode updates the Node object. node is nil if it has been deleted.
func (n *NodeInfo) SetNode(node *corev1.Node) {
	old := n.node
	n.node, n.FitScoreCacheKey = node, nil
	if node == nil {
		n.Allocatable, n.Images = Resource{}, nil
		n.updateAtPodLimit()
		return
	}
	if old == nil || !SameResources(old.Status.Allocatable, node.Status.Allocatable) {
		n.Allocatable = NewResource(node.Status.Allocatable)
		n.updateAtPodLimit()
	}
	n.hostname.value, n.hostname.present = node.Labels[corev1.LabelHostname]
	n.zone.value, n.zone.present = node.Labels[corev1.LabelTopologyZone]
	n.name, n.unschedulable = node.Name, node.Spec.Unschedulable
	n.taints, n.hasSoftTaints = nil, false
	for _, taint := range node.Spec.Taints {
		if taint.Effect == corev1.TaintEffectPreferNoSchedule {
			n.hasSoftTaints = true
			continue
		}
		// Intern the strings so that they stay in the CPU cache: every pod is compared with the taints of every node in a
		// failed zone.
		taint.Key, taint.Effect = unique.Make(taint.Key).Value(), unique.Make(taint.Effect).Value()
		n.taints = append(n.taints, taint)
	}
	n.Images = nil
	if len(node.Status.Images) > 0 {
		n.Images = map[string]int64{}
		for i := range node.Status.Images {
			for _, name := range node.Status.Images[i].Names {
				n.Images[name] = node.Status.Images[i].SizeBytes
			}
		}
	}
}

// SameResources reports whether two resource lists are equal.
func SameResources(a, b corev1.ResourceList) bool {
	if len(a) != len(b) {
		return false
	}
	for name, quantity := range a { // any order: every entry must match
		other, ok := b[name]
		if !ok || quantity.Cmp(other) != 0 {
			return false
		}
	}
	return true
}

// Label returns a label of the node.
func (n *NodeInfo) Label(key string) (value string, has bool) {
	switch key {
	case corev1.LabelHostname:
		return n.hostname.value, n.hostname.present
	case corev1.LabelTopologyZone:
		return n.zone.value, n.zone.present
	}
	value, has = n.node.Labels[key]
	return value, has
}

// UntoleratedTaint returns the node's first NoSchedule or NoExecute taint that tolerations do not tolerate, and whether
// there is one.
func (n *NodeInfo) UntoleratedTaint(tolerations []corev1.Toleration) (*corev1.Taint, bool) {
	return FindUntoleratedTaint(n.taints, tolerations)
}

// HasSoftTaints reports whether the node has a PreferNoSchedule taint.
func (n *NodeInfo) HasSoftTaints() bool { return n.hasSoftTaints }

// PodsBelowPriority returns a new slice with the node's pods whose priority is lower than the given one.
func (n *NodeInfo) PodsBelowPriority(priority int32) []*PodInfo {
	if priority <= n.minPodPriority { // Without this, each retry of an unschedulable pod would visit all pods of the cluster.
		return nil
	}
	var lower []*PodInfo
	for _, pod := range n.Pods {
		if PodPriority(pod.Pod) < priority {
			lower = append(lower, pod)
		}
	}
	return lower
}

// AddPod adds a pod to the node and its totals.
func (n *NodeInfo) AddPod(pod *PodInfo) {
	if priority := PodPriority(pod.Pod); len(n.Pods) == 0 || priority < n.minPodPriority {
		n.minPodPriority = priority
	}
	n.Pods = append(n.Pods, pod)
	n.updateTotals(pod, 1)
	n.UsedPorts = append(n.UsedPorts, pod.HostPorts...)
}

// RemovePod removes a pod from the node and its totals. The pod must be on the node.
func (n *NodeInfo) RemovePod(pod *PodInfo) {
	i := slices.Index(n.Pods, pod)
	n.Pods = swapRemove(n.Pods, i)
	n.updateTotals(pod, -1)
	for _, port := range pod.HostPorts {
		if j := slices.Index(n.UsedPorts, port); j >= 0 {
			n.UsedPorts = slices.Delete(slices.Clone(n.UsedPorts), j, j+1)
		}
	}
}

// ReplacePod replaces old with a newer version of the pod that has the same requirements.
func (n *NodeInfo) ReplacePod(old, pod *PodInfo) {
	if i := slices.Index(n.Pods, old); i >= 0 {
		n.Pods[i] = pod
	}
}

func swapRemove(list []*PodInfo, i int) []*PodInfo {
	last := len(list) - 1
	list[i] = list[last]
	list[last] = nil
	return list[:last]
}

func (n *NodeInfo) updateAtPodLimit() {
	n.atPodLimit = int64(len(n.Pods)) >= n.Allocatable.AllowedPodNumber
}

func (n *NodeInfo) updateTotals(pod *PodInfo, sign int64) {
	n.FitScoreCacheKey = nil
	n.updateAtPodLimit()
	n.Requested.Add(&pod.Requests, sign)
	n.NonZeroRequested.Add(&pod.NonZeroRequests, sign)
}

// Snapshot returns a copy of n that can be modified, e.g. to simulate preemption.
func (n *NodeInfo) Snapshot() *NodeInfo {
	c := *n
	c.Pods = slices.Clone(n.Pods)
	c.UsedPorts = slices.Clone(n.UsedPorts)
	c.Requested, c.NonZeroRequested = n.Requested.clone(), n.NonZeroRequested.clone()
	return &c
}

package framework

import (
	"iter"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
)

// MaxNodeScore is the highest score that a plugin can give since v1.17. See api.ScoreFeatures for older releases.
const MaxNodeScore int64 = 100

// Plugin is the interface that all scheduler plugins implement. Name returns the plugin's upstream name.
type Plugin interface{ Name() string }

// PreEnqueuePlugin keeps pods out of the active queue.
type PreEnqueuePlugin interface {
	Plugin
	PreEnqueue(pod *corev1.Pod) *Status
}

// PreFilterPlugin prepares filtering for one pod. If it returns non-nil names, only those nodes are eligible. A Skip
// status disables the plugin's Filter for this cycle.
type PreFilterPlugin interface {
	Plugin
	PreFilter(state *CycleState, pod *PodInfo) (names []string, status *Status)
}

// PreFilterExtensions updates the state computed by PreFilter when a pod is hypothetically added to or removed from a
// node.
type PreFilterExtensions interface {
	Plugin
	AddPod(state *CycleState, pod, added *PodInfo, node *NodeInfo)
	RemovePod(state *CycleState, pod, removed *PodInfo, node *NodeInfo)
}

// FilterPlugin decides whether a pod can run on a node.
type FilterPlugin interface {
	Plugin
	Filter(state *CycleState, pod *PodInfo, node *NodeInfo) *Status
}

// PostFilterPlugin tries to make room for a pod that fits on no node. A non-nil result sets the pod's nominated node,
// or clears it if the name is "".
type PostFilterPlugin interface {
	Plugin
	PostFilter(state *CycleState, pod *PodInfo, statuses *NodeToStatus) (*PostFilterResult, *Status)
}

// PostFilterResult holds the node nominated for a pod and the pods to preempt there.
type PostFilterResult struct {
	NominatedNodeName string
	Victims           []*corev1.Pod // pods that the scheduler must delete
}

// PreScorePlugin prepares the scoring of the feasible nodes. A Skip status disables the plugin's Score for this cycle.
type PreScorePlugin interface {
	Plugin
	PreScore(state *CycleState, pod *PodInfo, nodes []*NodeInfo) *Status
}

// ScorePlugin ranks nodes.
type ScorePlugin interface {
	Plugin
	Score(state *CycleState, pod *PodInfo, node *NodeInfo) int64
}

// BatchScorePlugin is a ScorePlugin that can score all nodes in one call, which avoids an interface call per node.
type BatchScorePlugin interface {
	ScorePlugin
	ScoreNodes(state *CycleState, pod *PodInfo, nodes []*NodeInfo, scores []int64)
}

// ScoreExtensions normalizes a plugin's scores to the range 0 to MaxNodeScore.
type ScoreExtensions interface {
	NormalizeScore(state *CycleState, nodes []*NodeInfo, scores []int64)
}

// EnqueueExtensions lists the cluster events that may make a pod schedulable after the plugin rejected it.
type EnqueueExtensions interface {
	Plugin
	EventsToRegister() []ClusterEventWithHint
}

// Code is the result code of a plugin call.
type Code int

// The status codes. A nil *Status means Success.
const (
	Success Code = iota
	// Error means that the plugin failed. The pod is retried after a backoff.
	Error
	// Unschedulable means that the pod does not fit, but preemption may help.
	Unschedulable
	// UnschedulableAndUnresolvable means that the pod does not fit and preemption will not help.
	UnschedulableAndUnresolvable
	// Skip means that the plugin does not apply to this pod.
	Skip
)

// Status is the result of a plugin call, with its reasons. Statuses are shared and must not be modified.
type Status struct {
	Code    Code
	Plugin  string
	Reasons []string
	Err     error
}

// CodeOf returns the code of s, or Success if s is nil.
func CodeOf(s *Status) Code {
	if s == nil {
		return Success
	}
	return s.Code
}

// Rejected reports whether the status marks the pod as unschedulable, as opposed to a success or an error.
func (s *Status) Rejected() bool {
	return s != nil && (s.Code == Unschedulable || s.Code == UnschedulableAndUnresolvable)
}

// NewStatus returns a status with the given code, plugin name and reasons.
func NewStatus(code Code, plugin string, reasons ...string) *Status {
	return &Status{Code: code, Plugin: plugin, Reasons: reasons}
}

// ErrorStatus returns an Error status that wraps err.
func ErrorStatus(plugin string, err error) *Status {
	return &Status{Code: Error, Plugin: plugin, Reasons: []string{err.Error()}, Err: err}
}

// StateKey identifies a plugin's data in a CycleState.
type StateKey int

// The keys of the plugins that store state.
const (
	TopologySpreadFilterStateKey StateKey = iota
	TopologySpreadScoreStateKey
	PodAffinityFilterStateKey
	PodAffinityScoreStateKey
	SelectorSpreadStateKey
	VolumeRestrictionsStateKey
	VolumeZoneStateKey
	numStateKeys
)

// StateData is data that a plugin stores for the duration of one scheduling cycle.
type StateData interface{ Clone() StateData }

// CycleState holds the plugins' data for one scheduling cycle.
type CycleState struct {
	data           [numStateKeys]StateData
	skipFilterMask uint32 // bit mask of the filter plugins to skip
	skipScoreMask  uint32
}

// Read returns the data stored under key, or nil.
func (s *CycleState) Read(key StateKey) StateData { return s.data[key] }

// Write stores data under key.
func (s *CycleState) Write(key StateKey, data StateData) { s.data[key] = data }

// Clone returns a copy that can be modified without affecting s.
func (s *CycleState) Clone() *CycleState {
	c := *s
	for i, data := range c.data {
		if data != nil {
			c.data[i] = data.Clone()
		}
	}
	return &c
}

// NodeToStatus records why each node was rejected. Statuses are indexed by NodeInfo.NodeListIndex, with a default for nodes
// that have none.
type NodeToStatus struct {
	nodes             []*NodeInfo
	statuses          []*Status
	statusCount       int
	absentNodesStatus *Status
}

// Reset clears all statuses and sets the list of nodes that they refer to.
func (n *NodeToStatus) Reset(nodes []*NodeInfo) {
	n.nodes, n.statusCount = nodes, 0
	n.absentNodesStatus = unresolvableStatus
	n.statuses = slices.Grow(n.statuses[:0], len(nodes))[:len(nodes)]
	clear(n.statuses)
}

var unresolvableStatus = &Status{Code: UnschedulableAndUnresolvable}

// Set records why the i-th node was rejected.
func (n *NodeToStatus) Set(i int32, s *Status) {
	if n.statuses[i] == nil {
		n.statusCount++
	}
	n.statuses[i] = s
}

// SetAbsentNodesStatus sets the status of all nodes that have no status of their own.
func (n *NodeToStatus) SetAbsentNodesStatus(s *Status) { n.absentNodesStatus = s }

// Len returns the number of nodes that have a status of their own.
func (n *NodeToStatus) Len() int { return n.statusCount }

// At returns the status of the i-th node.
func (n *NodeToStatus) At(i int32) *Status {
	if s := n.statuses[i]; s != nil {
		return s
	}
	return n.absentNodesStatus
}

// NodesForStatusCode returns the nodes whose status has the given code, in order.
func (n *NodeToStatus) NodesForStatusCode(code Code) []*NodeInfo {
	var nodes []*NodeInfo
	for i, node := range n.nodes {
		if n.At(int32(i)).Code == code {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// Handle gives plugins access to the state of the cluster during a scheduling cycle.
type Handle interface {
	// Nodes returns all nodes, interleaved by zone. The slice must not be modified.
	Nodes() []*NodeInfo
	// Node returns the named node, or nil if it does not exist.
	Node(name string) *NodeInfo
	// PodsMatching yields the pods that an affinity term selects, each with its node, in an order that differs from run to run.
	// The term's namespace selector must match all namespaces or none.
	PodsMatching(term *AffinityTerm) iter.Seq2[*PodInfo, *NodeInfo]
	// AffinityRulesMatching yields the rules of existing pods that select pod, each with the node of the pod that has the rule,
	// in an order that differs from run to run. namespaceLabels are the labels of pod's namespace.
	AffinityRulesMatching(pod *corev1.Pod, namespaceLabels map[string]string) iter.Seq2[AffinityRule, *NodeInfo]
	// HasAffinityRules reports whether any existing pod may have inter-pod affinity or anti-affinity.
	HasAffinityRules() bool
	// CountNodesWithImage returns the number of nodes that have the image.
	CountNodesWithImage(image string) int
	// CountPods returns the number of pods in namespace that match selector on each node, indexed by NodeInfo.CacheSlotIndex.
	// Terminating pods are not counted.
	CountPods(namespace string, selector Selector) []int32
	// TopologyDomains returns the topology domains of a label key. The result is valid for one scheduling cycle.
	TopologyDomains(key string) *TopologyDomains
}

// TopologyDomains numbers the topology domains of one label key. A node without the label belongs to the domain of the empty
// value. The slices are indexed by NodeInfo.CacheSlotIndex.
type TopologyDomains struct {
	DomainIndexByNode []int32 // domain number of each node; -1 for an unused slot
	NodeHasLabel      []bool
	Count             int
}

// Selector is a label selector with a string form that serves as its cache key. CountPods counts no pods for an empty
// selector, even though it matches everything (podtopologyspread/common.go countPodsMatchSelector).
type Selector struct {
	Match func(labels map[string]string) bool
	Text  string
	Empty bool
	// RequiredLabels holds labels that a pod must have to match. It is only an optimization for indexing, and may be incomplete.
	RequiredLabels map[string]string
}

// Listers gives plugins access to the informer caches and other scheduler state. Lookups return nil if the object does
// not exist.
type Listers struct {
	// Services returns a superset of the Services that select the pod, all from its namespace.
	Services              func(pod *corev1.Pod) []*corev1.Service
	ReplicationController func(namespace, name string) *corev1.ReplicationController
	ReplicaSet            func(namespace, name string) *appsv1.ReplicaSet
	StatefulSet           func(namespace, name string) *appsv1.StatefulSet
	Namespaces            func() []*corev1.Namespace
	Namespace             func(name string) *corev1.Namespace
	// PodDisruptionBudgets returns a superset of the PDBs that select the pod, all from its namespace.
	PodDisruptionBudgets  func(*corev1.Pod) []*policyv1.PodDisruptionBudget
	PersistentVolumeClaim func(namespace, name string) *corev1.PersistentVolumeClaim
	StorageClass          func(name string) *storagev1.StorageClass
	CandidateVolumes      func(*corev1.PersistentVolumeClaim) []*corev1.PersistentVolume // a superset of the volumes that fit the claim
	PersistentVolume      func(name string) *corev1.PersistentVolume

	// NominatedPodsOnNode returns the pods that are nominated to a node.
	NominatedPodsOnNode func(node string) []*PodInfo
	// IsPreempting reports whether a pod's victims are still being deleted.
	IsPreempting func(pod *corev1.Pod) bool
	// RandomIntBelow returns a random number from 0 to n-1.
	RandomIntBelow func(n int) int
	// Now returns the wall clock time in nanoseconds. It is used as the start time of pods that have not started.
	Now func() int64
}

package framework

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// Models cluster events and queueing hints (pkg/scheduler/framework/events.go, k8s.io/kube-scheduler
// framework/types.go, v1.36).

// ActionType is a bit set that describes what happened to a resource. A plugin can register several actions at once.
type ActionType uint32

// The action types and their combinations.
const (
	Add ActionType = 1 << iota
	Delete
	UpdateNodeAllocatable
	UpdateNodeLabel
	UpdateNodeTaint
	UpdateNodeCondition
	UpdateNodeAnnotation
	UpdatePodLabel
	UpdatePodToleration
	UpdatePodSchedulingGatesEliminated
	updateOtherAction // any other kind of update

	Update = UpdateNodeAllocatable | UpdateNodeLabel | UpdateNodeTaint | UpdateNodeCondition | UpdateNodeAnnotation |
		UpdatePodLabel | UpdatePodToleration | UpdatePodSchedulingGatesEliminated | updateOtherAction
)

// EventResource is the kind of resource that an event is about.
type EventResource string

// The event resources. Pod events are reported as AssignedPod or UnscheduledPod; a plugin that registers Pod gets both.
const (
	Pod                   EventResource = "Pod"
	AssignedPod           EventResource = "AssignedPod"
	UnscheduledPod        EventResource = "UnscheduledPod"
	Node                  EventResource = "Node"
	PersistentVolumeClaim EventResource = "PersistentVolumeClaim"
	PersistentVolume      EventResource = "PersistentVolume"
	StorageClass          EventResource = "StorageClass"
	Service               EventResource = "Service"
)

// ClusterEvent is a kind of change in the cluster that may make a pod schedulable.
type ClusterEvent struct {
	Resource EventResource
	Action   ActionType
}

// Matches reports whether the registered event e covers an event that happened (framework.MatchClusterEvents).
func (e ClusterEvent) Matches(happened ClusterEvent) bool {
	covers := e.Resource == happened.Resource ||
		e.Resource == Pod && (happened.Resource == AssignedPod || happened.Resource == UnscheduledPod)
	return covers && e.Action&happened.Action != 0 && happened.Action <= e.Action
}

// ClusterChange is a ClusterEvent together with the old and new versions of the affected object. Fields that do not apply are
// nil.
type ClusterChange struct {
	Event            ClusterEvent
	OldPod, NewPod   *corev1.Pod
	OldNode, NewNode *corev1.Node
	NewPVC           *corev1.PersistentVolumeClaim
}

// QueueingHintFunc reports whether a change may make a pod schedulable after a plugin rejected it. A nil function counts as always
// returning true.
type QueueingHintFunc func(pod *PodInfo, change *ClusterChange) bool

// ClusterEventWithHint is an event that a plugin registers for, with an optional queueing hint.
type ClusterEventWithHint struct {
	Event ClusterEvent
	Hint  QueueingHintFunc
}

// NodeSchedulingPropertiesChange returns the cluster events that a node update triggers.
func NodeSchedulingPropertiesChange(old, node *corev1.Node) []ClusterEvent {
	var events []ClusterEvent
	happened := func(action ActionType) { events = append(events, ClusterEvent{Node, action}) }
	if old.Spec.Unschedulable && !node.Spec.Unschedulable {
		happened(UpdateNodeTaint)
	}
	if !SameResources(old.Status.Allocatable, node.Status.Allocatable) {
		happened(UpdateNodeAllocatable)
	}
	if !api.SameLabels(old.Labels, node.Labels) {
		happened(UpdateNodeLabel)
	}
	if !SameTaints(old, node) {
		happened(UpdateNodeTaint)
	}
	if !sameConditions(old.Status.Conditions, node.Status.Conditions) {
		happened(UpdateNodeCondition)
	}
	if !api.SameLabels(old.Annotations, node.Annotations) {
		happened(UpdateNodeAnnotation)
	}
	return events
}

// SameTaints reports whether two versions of a node have the same taints, including their timestamps.
func SameTaints(a, b *corev1.Node) bool {
	return slices.EqualFunc(a.Spec.Taints, b.Spec.Taints, func(x, y corev1.Taint) bool {
		return x.Key == y.Key && x.Value == y.Value && x.Effect == y.Effect && x.TimeAdded.Equal(y.TimeAdded)
	})
}

func sameConditions(a, b []corev1.NodeCondition) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		j := slices.IndexFunc(b, func(c corev1.NodeCondition) bool { return c.Type == a[i].Type })
		if j < 0 || a[i].Status != b[j].Status {
			return false
		}
	}
	return true
}

// PodSchedulingPropertiesChange returns the cluster events that a pod update triggers.
func PodSchedulingPropertiesChange(old, pod *corev1.Pod) []ClusterEvent {
	resource := AssignedPod
	if pod.Spec.NodeName == "" {
		resource = UnscheduledPod
	}
	var events []ClusterEvent
	if !api.SameLabels(old.Labels, pod.Labels) {
		events = append(events, ClusterEvent{resource, UpdatePodLabel})
	}
	if len(pod.Spec.SchedulingGates) == 0 && len(old.Spec.SchedulingGates) > 0 {
		events = append(events, ClusterEvent{resource, UpdatePodSchedulingGatesEliminated})
	}
	if len(pod.Spec.Tolerations) != len(old.Spec.Tolerations) {
		events = append(events, ClusterEvent{resource, UpdatePodToleration})
	}
	if len(events) == 0 {
		events = append(events, ClusterEvent{resource, Update})
	}
	return events
}

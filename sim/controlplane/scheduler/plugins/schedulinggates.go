package plugins

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// SchedulingGates keeps pods with scheduling gates out of the active queue.
//
// Models kube-scheduler's SchedulingGates plugin (pkg/scheduler/framework/plugins/schedulinggates, v1.36).
type SchedulingGates struct{}

// Name implements fwk.Plugin.
func (SchedulingGates) Name() string { return schedulingGatesPluginName }

// PreEnqueue rejects pods that have scheduling gates.
func (SchedulingGates) PreEnqueue(pod *corev1.Pod) *fwk.Status {
	if len(pod.Spec.SchedulingGates) == 0 {
		return nil
	}
	gates := make([]string, 0, len(pod.Spec.SchedulingGates))
	for _, gate := range pod.Spec.SchedulingGates {
		gates = append(gates, gate.Name)
	}
	return fwk.NewStatus(fwk.UnschedulableAndUnresolvable, schedulingGatesPluginName,
		"waiting for scheduling gates: ["+strings.Join(gates, " ")+"]")
}

// EventsToRegister implements fwk.EnqueueExtensions. Only an update of the pod itself can remove its gates.
func (SchedulingGates) EventsToRegister() []fwk.ClusterEventWithHint {
	return []fwk.ClusterEventWithHint{{
		Event: fwk.ClusterEvent{Resource: fwk.Pod, Action: fwk.UpdatePodSchedulingGatesEliminated},
		Hint: func(pod *fwk.PodInfo, c *fwk.ClusterChange) bool {
			return c.NewPod.UID == pod.Pod.UID
		},
	}}
}

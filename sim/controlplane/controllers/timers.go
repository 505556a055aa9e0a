package controllers

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// The flags and fields that determine how long the controllers wait. Trace events and the website label each wait with one of these.
const (
	GracePeriodSetting        = "node-monitor-grace-period"
	PodEvictionTimeoutSetting = "pod-eviction-timeout"
	TolerationSetting         = "tolerationSeconds"
	ForceDetachSetting        = "maxWaitForUnmountDuration"
)

// reportTimer tells the observer, if there is one, that a timer for an object is running.
func (m *manager) reportTimer(setting string, r *api.Resource, key api.Key, start sim.Time, length time.Duration) {
	if m.process.Observed() {
		m.process.ReportTimer(setting, api.TraceNameForResource(r, key.Namespace, key.Name), start, start.Add(length))
	}
}

// reportTimerStopped tells the observer, if there is one, that a timer for an object has fired or was canceled.
func (m *manager) reportTimerStopped(setting string, r *api.Resource, key api.Key) {
	if m.process.Observed() {
		m.process.ReportTimerStopped(setting, api.TraceNameForResource(r, key.Namespace, key.Name))
	}
}

// reportGracePeriod reports the time that a node has left to send a heartbeat. The timer is stopped for a node that is already
// Unknown or has no Ready condition.
func (nc *nodeLifecycleController) reportGracePeriod(h *nodeHealth) {
	if !h.hasReadyCondition || h.ready.status == corev1.ConditionUnknown {
		nc.reportTimerStopped(GracePeriodSetting, api.Nodes, api.Key{Name: h.name})
		return
	}
	nc.reportTimer(GracePeriodSetting, api.Nodes, api.Key{Name: h.name}, h.probeTime, nc.options.NodeMonitorGracePeriod)
}

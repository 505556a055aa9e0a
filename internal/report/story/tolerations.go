package story

import (
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// tolerateForever is the duration of a toleration without a time limit.
const tolerateForever = time.Duration(1<<63 - 1)

// tolerationChange records a pod's tolerations from a time on. A running pod can get more tolerations, or another tolerationSeconds.
type tolerationChange struct {
	at          sim.Time
	tolerations []corev1.Toleration // shared with the pod object
}

// recordTolerations notes the tolerations of a pod if they have changed.
func (p *PodLifecycle) recordTolerations(pod *corev1.Pod, now sim.Time) {
	if n := len(p.tolerationChanges); n == 0 || !reflect.DeepEqual(p.tolerationChanges[n-1].tolerations, pod.Spec.Tolerations) {
		p.tolerationChanges = append(p.tolerationChanges, tolerationChange{now, pod.Spec.Tolerations})
	}
}

// UnreachableToleration returns for how long the pod, as it is at time t, tolerates a node that sends no heartbeats. The result is the
// largest time.Duration if there is no limit.
func (p *PodLifecycle) UnreachableToleration(t sim.Time) time.Duration {
	return p.tolerationOf(corev1.TaintNodeUnreachable, "", t)
}

// NotReadyToleration is like UnreachableToleration, for a node whose kubelet reports that it is not ready.
func (p *PodLifecycle) NotReadyToleration(t sim.Time) time.Duration {
	return p.tolerationOf(corev1.TaintNodeNotReady, "", t)
}

// tolerationOfNodeState returns NotReadyToleration if state is NodeNotReady, and UnreachableToleration otherwise.
func (p *PodLifecycle) tolerationOfNodeState(state State, t sim.Time) time.Duration {
	if state == NodeNotReady {
		return p.NotReadyToleration(t)
	}
	return p.UnreachableToleration(t)
}

// tolerationOf returns for how long the pod, as it is at time t, tolerates the NoExecute taint with the given key and value. If the pod was
// first recorded after t, its first tolerations count.
func (p *PodLifecycle) tolerationOf(key, value string, t sim.Time) time.Duration {
	var tolerations []corev1.Toleration
	for _, change := range slices.Backward(p.tolerationChanges) {
		tolerations = change.tolerations
		if change.at <= t {
			break
		}
	}
	return durationOfToleration(api.FindToleration(tolerations, &corev1.Taint{Key: key, Value: value, Effect: corev1.TaintEffectNoExecute}))
}

// durationOfToleration returns how long a toleration lasts. t may be nil.
func durationOfToleration(t *corev1.Toleration) time.Duration {
	switch {
	case t == nil:
		return 0
	case t.TolerationSeconds == nil:
		return tolerateForever
	}
	d := time.Duration(max(*t.TolerationSeconds, 0)) * time.Second
	if d < 0 { // A huge tolerationSeconds overflows. It does so in the taint eviction controller too, which treats a negative duration as no limit.
		return tolerateForever
	}
	return d
}

// taintValueChange records the value of a taint from a time on.
type taintValueChange struct {
	at    sim.Time
	value string
}

// taintValueHistory holds the values that each NoExecute taint has had, in order. The events of the trace name only a taint's key.
type taintValueHistory map[nodeTaint][]taintValueChange

// record notes the value of a taint if it has changed.
func (h taintValueHistory) record(taint nodeTaint, value string, now sim.Time) {
	if value != h.at(taint, now) {
		h[taint] = append(h[taint], taintValueChange{now, value})
	}
}

// at returns the latest value that a taint has had by time t, or "" if it has had none.
func (h taintValueHistory) at(taint nodeTaint, t sim.Time) string {
	for _, change := range slices.Backward(h[taint]) {
		if change.at <= t {
			return change.value
		}
	}
	return ""
}

// tolerationOfTaint returns for how long a pod tolerates the NoExecute taint with the given key that its node has at time t.
func (r *runIndex) tolerationOfTaint(p *PodLifecycle, key string, t sim.Time) time.Duration {
	return p.tolerationOf(key, r.run.taintValues.at(nodeTaint{p.Node, key}, t), t)
}

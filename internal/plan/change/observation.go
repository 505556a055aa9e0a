package change

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"ksim/internal/scenario"
	"ksim/internal/scenario/recovery"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

const (
	// recoveryMargin is how much longer than a pod's replacementDelay a run must last to show that an outage has grown. A heuristic: it
	// covers the usual minute to notice the loss, the evictions of a few nodes, the start of a pod, and maxOutageGrowthSeconds.
	recoveryMargin = 4 * time.Minute
	// maxAwaitedDelay is the longest replacementDelay that is waited for if the change does not increase it. A heuristic: it keeps the
	// check of an ordinary change short.
	maxAwaitedDelay = time.Hour
	// neverReplacedDelay is the replacementDelay of a pod that is never evicted from a lost node.
	neverReplacedDelay = scenario.MaxDuration
)

// ObservationTime returns how long each simulation of a change must continue after a loss; the result is never below atLeast. Two
// outages cannot be compared if both last beyond the end of the simulation. So if the change delays the replacement of a pod, or
// changes a pod that was already slow to replace, the time is extended to cover the whole outage as it was before the change. The error
// says why the copy is not a valid cluster.
func ObservationTime(changed *scenario.ClusterCopy, atLeast time.Duration) (time.Duration, error) {
	const longest = scenario.MaxDuration - time.Hour
	var cluster spec.ClusterSpec
	if err := changed.Dump.FillClusterSpec(&cluster); err != nil {
		return 0, err
	}
	defaultToleration := recovery.DefaultToleration(&cluster)
	margin := recoveryMargin + recovery.DetectionDelay(&cluster)
	needed := atLeast
	for _, object := range changed.Objects() {
		was, is := podTemplate(object.Previous), podTemplate(object.Object)
		if was == nil || is == nil {
			continue
		}
		before, after := replacementDelay(&was.Spec, defaultToleration), replacementDelay(&is.Spec, defaultToleration)
		const noticeable = maxOutageGrowthSeconds * time.Second
		wasSlow := before > defaultToleration+noticeable && before <= maxAwaitedDelay
		if after > before+noticeable || wasSlow && !equality.Semantic.DeepEqual(was.Spec, is.Spec) {
			needed = max(needed, min(before+margin, longest).Truncate(time.Minute))
		}
	}
	return needed, nil
}

// replacementDelay returns how long a pod's own settings delay its replacement once its node is found to be lost: its toleration of the
// unreachable taint, plus the longest initial delay of its startup and readiness probes. defaultToleration applies to a pod that has none.
func replacementDelay(pod *corev1.PodSpec, defaultToleration time.Duration) time.Duration {
	tolerated := defaultToleration
	lost := &corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}
	if toleration := api.FindToleration(pod.Tolerations, lost); toleration != nil {
		if toleration.TolerationSeconds == nil || float64(*toleration.TolerationSeconds) >= neverReplacedDelay.Seconds() {
			return neverReplacedDelay
		}
		tolerated = time.Duration(max(0, *toleration.TolerationSeconds)) * time.Second
	}
	return min(tolerated+recovery.LongestProbeDelay(pod), neverReplacedDelay)
}

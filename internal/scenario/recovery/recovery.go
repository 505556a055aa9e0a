// Package recovery estimates how much longer than usual a cluster needs to recover from a failure by itself.
//
// A study observes each failure for a fixed time, and concludes that whatever still fails then needs a repair. The usual times suit a
// small cluster with default settings. This package lists what makes a cluster slower than that, so that the study can wait longer.
package recovery

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane/controllers"
)

// LongestWait is the longest single delay that is worth waiting for; the sum of several may be longer. A heuristic: whoever sets a timeout
// an hour above its default expects the repair to come first.
const LongestWait = time.Hour

// Delay is one reason why a cluster recovers later than usual.
type Delay struct {
	Cause  string        // a noun phrase, such as "node-monitor-grace-period=10m"
	Length time.Duration // how much later the cluster may recover
}

// Delays lists the reasons why a cluster recovers later than usual. In the worst case, they follow one another.
type Delays []Delay

// ExtraTime returns how much longer than usual a failure must be observed, in whole minutes. It leaves out the delays that exceed
// LongestWait.
func (d Delays) ExtraTime() time.Duration {
	var total time.Duration
	for _, delay := range d {
		if delay.Length <= LongestWait {
			total += delay.Length
		}
	}
	return (total + time.Minute - 1).Truncate(time.Minute)
}

// DescribeAwaited returns the causes of the delays that ExtraTime includes, as an English list. It returns "" if there are none.
func (d Delays) DescribeAwaited() string {
	return d.listCauses(func(delay Delay) bool { return delay.Length <= LongestWait })
}

// DescribeNotAwaited returns two sentences that warn about the delays that ExtraTime leaves out. It returns "" if there are none.
func (d Delays) DescribeNotAwaited() string {
	causes := d.listCauses(func(delay Delay) bool { return delay.Length > LongestWait })
	if causes == "" {
		return ""
	}
	return "A recovery can take more than an hour because of " + causes + ". ksim does not wait that long, and counts such a failure " +
		"as lasting until the repair."
}

func (d Delays) listCauses(include func(Delay) bool) string {
	const longestList = 5
	var causes []string
	for _, delay := range d {
		if include(delay) {
			causes = append(causes, delay.Cause)
		}
	}
	if len(causes) > longestList {
		causes = append(causes[:longestList-1], fmt.Sprintf("%d more settings", len(causes)-longestList+1))
	}
	if len(causes) < 2 {
		return strings.Join(causes, "")
	}
	return strings.Join(causes[:len(causes)-1], ", ") + " and " + causes[len(causes)-1]
}

const (
	controllerManager = "kube-controller-manager"
	scheduler         = "kube-scheduler"
)

// What the usual observation times allow for. These are the defaults of Kubernetes v1.36 and etcd v3.6; no earlier default is longer.
const (
	usualElectionTimeout = time.Second
	usualLeaseDuration   = 15 * time.Second
	usualRetryPeriod     = 2 * time.Second
	usualMonitorPeriod   = 5 * time.Second
	usualGracePeriod     = 50 * time.Second
	usualToleration      = 5 * time.Minute
	usualProxySyncPeriod = time.Second
)

// ClusterDelays returns the delays that the settings and the size of a valid cluster cause. It returns none for the built-in topologies.
func ClusterDelays(cluster *spec.ClusterSpec) Delays {
	return withoutEmpty(append(detectionDelays(cluster),
		Delay{Cause: "the queue in which lost nodes wait for their eviction (node-eviction-rate)", Length: EvictionQueueTime(cluster)},
		evictionDelay(cluster),
		// The endpoints change twice: the lost pod is removed, and its replacement is added.
		flagDelay(cluster, controllerManager, "endpointslice-updates-batch-period", 0, 0).times(2),
		flagDelay(cluster, controllerManager, "endpoint-updates-batch-period", 0, 0).times(2),
		flagDelay(cluster, "kube-proxy", "iptables-min-sync-period", 0, usualProxySyncPeriod).times(2),
	))
}

// detectionDelays returns the delays that may pass before a lost node is marked NotReady.
func detectionDelays(cluster *spec.ClusterSpec) Delays {
	return Delays{
		balancerDelay(cluster),
		// An election begins after one to two timeouts.
		flagDelay(cluster, "etcd", "election-timeout", time.Millisecond, usualElectionTimeout).times(2),
		leaseDelay(cluster),
		retryDelay(cluster),
		// One pass of the node monitor sees the last heartbeat, and another one sees that the grace period is over. The taint follows in
		// the next pass.
		flagDelay(cluster, controllerManager, "node-monitor-period", 0, usualMonitorPeriod).times(3),
		gracePeriodDelay(cluster),
	}
}

func gracePeriodDelay(cluster *spec.ClusterSpec) Delay {
	return flagDelay(cluster, controllerManager, "node-monitor-grace-period", 0, usualGracePeriod)
}

// DetectionDelay returns how much longer than usual it may take until a lost node is marked NotReady. LongestWait does not limit it.
func DetectionDelay(cluster *spec.ClusterSpec) time.Duration {
	var total time.Duration
	for _, delay := range detectionDelays(cluster) {
		total += delay.Length
	}
	return total
}

// GracePeriod returns the cluster's --node-monitor-grace-period, and whether it is longer than usual. If it is not, the result is the usual
// 50 s.
func GracePeriod(cluster *spec.ClusterSpec) (period time.Duration, isLong bool) {
	extra := gracePeriodDelay(cluster).Length
	return usualGracePeriod + extra, extra > 0
}

// DefaultToleration returns how long a pod without a toleration of its own stays on a lost node.
func DefaultToleration(cluster *spec.ClusterSpec) time.Duration {
	component, name, unit := evictionFlag(cluster)
	if cluster.FlagValue(component, name) == "" {
		return usualToleration
	}
	return flagDelay(cluster, component, name, unit, 0).Length
}

func withoutEmpty(delays Delays) Delays {
	return slices.DeleteFunc(delays, func(delay Delay) bool { return delay.Length == 0 })
}

// times returns the delay of a wait that happens n times in a row.
func (d Delay) times(n float64) Delay {
	d.Length = repeated(d.Length, n)
	return d
}

// repeated returns n times a duration, but at most scenario.MaxDuration.
func repeated(d time.Duration, n float64) time.Duration { return secondsToDuration(n * d.Seconds()) }

func longer(a, b Delay) Delay {
	if b.Length > a.Length {
		return b
	}
	return a
}

// secondsToDuration converts seconds to a duration between 0 and scenario.MaxDuration, so that sums of the results cannot overflow.
func secondsToDuration(seconds float64) time.Duration {
	milliseconds := math.Round(min(max(seconds, 0), scenario.MaxDuration.Seconds()) * 1000)
	return time.Duration(milliseconds) * time.Millisecond
}

// flagDelay returns by how much the time in a flag exceeds the usual one. unit is the unit of a flag that takes a plain number, and 0 for
// a flag that takes a duration.
func flagDelay(cluster *spec.ClusterSpec, component, name string, unit, usual time.Duration) Delay {
	value := cluster.FlagValue(component, name)
	var seconds float64
	if duration, err := time.ParseDuration(value); err == nil {
		seconds = duration.Seconds()
	} else if number, err := strconv.ParseInt(value, 0, 64); err == nil {
		seconds = float64(float64(number) * unit.Seconds()) // The conversion keeps arm64 from fusing this with the subtraction.
	}
	return Delay{Cause: name + "=" + value, Length: secondsToDuration(seconds - usual.Seconds())}
}

// leaderElectionDelay returns the delay due to a flag that both the controller manager and the scheduler have. They fail over at the same
// time, so the slower one decides.
func leaderElectionDelay(cluster *spec.ClusterSpec, flag string, usual time.Duration) Delay {
	return longer(flagDelay(cluster, controllerManager, flag, 0, usual), flagDelay(cluster, scheduler, flag, 0, usual))
}

func leaseDelay(cluster *spec.ClusterSpec) Delay {
	return leaderElectionDelay(cluster, "leader-elect-lease-duration", usualLeaseDuration)
}

// retryPeriodsPerFailover is how many retry periods a failover may take in addition to the lease duration. A standby reads the Lease at
// intervals of up to 2.2 retry periods (client-go v0.36, tools/leaderelection, JitterFactor). It may be one interval late to see the last
// renewal, and another one to see the expiry.
const retryPeriodsPerFailover = 2 * 2.2

func retryDelay(cluster *spec.ClusterSpec) Delay {
	return leaderElectionDelay(cluster, "leader-elect-retry-period", usualRetryPeriod).times(retryPeriodsPerFailover)
}

// LeaderElectionDelay returns how much longer than usual it may take until a standby controller manager or scheduler becomes active.
func LeaderElectionDelay(cluster *spec.ClusterSpec) time.Duration {
	return leaseDelay(cluster).Length + retryDelay(cluster).Length
}

// evictionDelay returns how much longer than usual a pod without a toleration of its own stays on a lost node.
func evictionDelay(cluster *spec.ClusterSpec) Delay {
	component, name, unit := evictionFlag(cluster)
	return flagDelay(cluster, component, name, unit, usualToleration)
}

// evictionFlag returns the flag that decides how long a pod without a toleration of its own stays on a lost node, and its unit for
// flagDelay.
func evictionFlag(cluster *spec.ClusterSpec) (component, name string, unit time.Duration) {
	arguments := spec.CommandLine(cluster.Flags[controllerManager])
	if release, err := api.ParseRelease(cluster.KubernetesVersion); err == nil && controllers.UsesPodEvictionTimeout(release, arguments) {
		return controllerManager, "pod-eviction-timeout", 0
	}
	return "kube-apiserver", "default-unreachable-toleration-seconds", time.Second
}

// balancerDelay returns how much longer than usual the load balancer of the API may need to notice a failure or a repair.
func balancerDelay(cluster *spec.ClusterSpec) Delay {
	const usual = 90 * time.Second // three checks of an AWS load balancer, which has the slowest defaults
	lb := cluster.LoadBalancer
	if lb == nil {
		return Delay{}
	}
	checks := repeated(lb.Inter, float64(max(lb.Fall, lb.Rise)))
	if !lb.Kind.IsCloud() {
		checks *= 2 // haproxy waits for one interval until a check times out, and for another one until the next check
	}
	script := repeated(lb.CheckScript.Interval, float64(max(lb.CheckScript.Fall, lb.CheckScript.Rise)))
	advertisements := repeated(lb.AdvertInt, 4) // three missed advertisements, plus a skew of less than one (RFC 5798)
	election := repeated(lb.Lease.Duration, 1) + repeated(lb.Lease.RetryPeriod, retryPeriodsPerFailover)
	total := checks + script + advertisements + election
	return Delay{Cause: "the load balancer's timers", Length: max(total-usual, 0)}
}

// EvictionQueueTime returns how long the last node waits for its eviction when the largest zone is lost or, in a cluster without several
// zones, a few nodes. It returns 0 if the usual observation times allow for the wait.
func EvictionQueueTime(cluster *spec.ClusterSpec) time.Duration {
	const (
		defaultNodesPerSecond = 0.1 // the default of --node-eviction-rate
		negligibleWait        = 45 * time.Second
		mostSingleLosses      = 4 // no study loses more machines than this, except with a zone or with all machines of a role
	)
	nodesPerSecond := defaultNodesPerSecond
	if rate, err := strconv.ParseFloat(cluster.FlagValue(controllerManager, "node-eviction-rate"), 64); err == nil && rate > 0 {
		nodesPerSecond = rate
	}
	nodesByZone := map[string]int{}
	for _, m := range cluster.Machines() {
		if !m.Managed && cluster.IsNode(m) {
			nodesByZone[m.Zone]++
		}
	}
	lost := 0
	for zone, nodes := range nodesByZone { // any order: only the maximum is kept
		if zone == "" || len(nodesByZone) == 1 {
			nodes = min(nodes, mostSingleLosses)
		}
		lost = max(lost, nodes)
	}
	wait := secondsToDuration(float64(lost-1) / nodesPerSecond).Round(time.Second)
	if wait <= negligibleWait {
		return 0
	}
	return wait
}

// usualStartTime is how long a pod may take to become ready within the usual observation times.
const usualStartTime = time.Minute

// WorkloadDelays returns the delays that the workloads among the objects cause: by their tolerations, and by the time that their pods need
// to become ready. startedPods are their pods in a cluster that has just started, or nil. These show all that a start takes, including the
// wait for other workloads.
//
// Of the delays up to LongestWait, only the longest of each kind is returned. A pod that is never evicted causes no delay,
// because it does need a repair.
func WorkloadDelays(objects []scenario.ManifestObject, startedPods []*corev1.Pod) Delays {
	var delays podDelays
	for _, object := range objects {
		template := api.PodTemplateOf(object.Object)
		if controller, ok := object.Object.(*corev1.ReplicationController); ok {
			template = controller.Spec.Template
		}
		if template != nil && slices.Contains([]string{"Deployment", "ReplicaSet", "ReplicationController", "StatefulSet"}, object.Kind) {
			delays.addSpec(object.Kind+" "+object.Namespace+"/"+object.Name, &template.Spec, usualToleration)
		}
	}
	for _, pod := range startedPods {
		for _, c := range pod.Status.Conditions {
			if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
				start := c.LastTransitionTime.Sub(pod.CreationTimestamp.Time)
				cause := "pods that take " + scenario.FormatDuration(start.Round(time.Second)) + " to become ready"
				delays.keep(&delays.longestStart, Delay{Cause: cause, Length: max(start-usualStartTime, 0)})
			}
		}
	}
	return delays.list()
}

// PodDelays returns the delays that the tolerations and probes of a cluster's pods add to those of ClusterDelays. It selects them as
// WorkloadDelays does. Objects other than pods are skipped.
func PodDelays(cluster *spec.ClusterSpec, pods []api.Object) Delays {
	var delays podDelays
	// The API server has given most pods the cluster's default toleration, which must not count twice.
	byDefault := usualToleration + evictionDelay(cluster).Length
	for _, object := range pods {
		if pod, ok := object.(*corev1.Pod); ok {
			delays.addSpec("Pod "+pod.Namespace+"/"+pod.Name, &pod.Spec, byDefault)
		}
	}
	return delays.list()
}

// podDelays collects the longest delay of each kind that pods cause, and all delays that exceed LongestWait.
type podDelays struct {
	longestToleration, longestStart, longestPeriod Delay
	tooLong                                        Delays
}

// addSpec adds the delays that a pod's tolerations and probes cause. owner names the pod or its workload. A toleration counts as far as it
// exceeds expectedToleration.
func (d *podDelays) addSpec(owner string, pod *corev1.PodSpec, expectedToleration time.Duration) {
	lost := &corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}
	if t := api.FindToleration(pod.Tolerations, lost); t != nil && t.TolerationSeconds != nil {
		d.keep(&d.longestToleration, Delay{Cause: fmt.Sprintf("tolerationSeconds: %d in %s", *t.TolerationSeconds, owner),
			Length: secondsToDuration(float64(*t.TolerationSeconds) - expectedToleration.Seconds())})
	}
	start := LongestProbeDelay(pod)
	d.keep(&d.longestStart, Delay{Cause: fmt.Sprintf("initialDelaySeconds: %.0f in %s", start.Seconds(), owner),
		Length: max(start-usualStartTime, 0)})
	// A replacement may just miss a probe that its predecessor just caught.
	period := longestProbeTime(pod, func(probe *corev1.Probe) int32 { return probe.PeriodSeconds })
	d.keep(&d.longestPeriod, Delay{Cause: fmt.Sprintf("periodSeconds: %.0f in %s", period.Seconds(), owner),
		Length: max(period-usualStartTime, 0)})
}

// keep records a delay, either as the longest of its kind or among those that are too long.
func (d *podDelays) keep(longest *Delay, delay Delay) {
	if delay.Length > LongestWait {
		d.tooLong = append(d.tooLong, delay)
	} else {
		*longest = longer(*longest, delay)
	}
}

func (d *podDelays) list() Delays {
	return withoutEmpty(append(Delays{d.longestToleration, d.longestStart, d.longestPeriod}, d.tooLong...))
}

// LongestProbeDelay returns the longest initial delay of a pod's startup and readiness probes.
func LongestProbeDelay(pod *corev1.PodSpec) time.Duration {
	return longestProbeTime(pod, func(probe *corev1.Probe) int32 { return probe.InitialDelaySeconds })
}

// longestProbeTime returns the largest value of a field, which is in seconds, among a pod's startup and readiness probes.
func longestProbeTime(pod *corev1.PodSpec, field func(*corev1.Probe) int32) time.Duration {
	var seconds int32
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, probe := range []*corev1.Probe{container.StartupProbe, container.ReadinessProbe} {
			if probe != nil {
				seconds = max(seconds, field(probe))
			}
		}
	}
	return time.Duration(seconds) * time.Second
}

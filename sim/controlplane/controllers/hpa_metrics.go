package controllers

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/api/metrics"
	"ksim/sim/api/podresources"
)

// Models how an autoscaler turns a metric into replicas (pkg/controller/podautoscaler/replica_calculator.go and
// metrics, v1.36): the ratio of usage to target, the tolerance, and conservative assumptions for pods that are not
// ready or have no metrics. ksim computes ratios exactly, whereas upstream uses floating point.

// metricError describes why a metric could not be read.
type metricError struct {
	reason, metric string
	err            error
}

// replicasForMetric returns the replica count that one metric calls for and the metric's description, and fills in
// status.
func (s *hpaSync) replicasForMetric(spec *autoscalingv2.MetricSpec, scale *autoscalingv1.Scale, pods []*corev1.Pod,
	status *autoscalingv2.MetricStatus) (int32, string, *metricError) {
	const noAdapter = "unable to fetch metrics from custom metrics API: no known available metric versions found"
	g := replicaCalculator{hpaSync: s, currentReplicas: scale.Spec.Replicas}
	kind := "resource"
	switch {
	case spec.Resource != nil:
		g.resource, g.target = spec.Resource.Name, spec.Resource.Target
	case spec.ContainerResource != nil:
		c := spec.ContainerResource
		g.resource = c.Name
		g.target = c.Target
		g.container = c.Container
		kind = "container"
	case spec.Pods != nil:
		return 0, "", &metricError{"FailedGetPodsMetric", "pods",
			fmt.Errorf("unable to get metric %s: %s", spec.Pods.Metric.Name, noAdapter)}
	case spec.Object != nil:
		return 0, "", &metricError{"FailedGetObjectMetric", "object",
			fmt.Errorf("unable to get metric %s: %s on %s %s/%s", spec.Object.Metric.Name, spec.Object.DescribedObject.Kind,
				s.hpa.Namespace, spec.Object.DescribedObject.Name, noAdapter)}
	default:
		name := spec.External.Metric.Name
		return 0, "", &metricError{"FailedGetExternalMetric", name + " external", fmt.Errorf("unable to get external "+
			"metric %s/%s/%v: unable to fetch metrics from external metrics API: the server could not find the requested "+
			"resource (get %[2]s.external.metrics.k8s.io)", s.hpa.Namespace, name, spec.External.Metric.Selector)}
	}
	name, measure := string(g.resource)+" resource", "usage"
	if g.container != "" {
		name = string(g.resource) + " container resource"
	}
	if g.target.AverageValue == nil {
		name, measure = name+" utilization (percentage of request)", "utilization"
	}
	replicas, now, err := g.desiredReplicasAndUsage(scale.Status.Selector, pods)
	if err != nil {
		if s.release.HPAErrorNamesResource {
			err = fmt.Errorf("failed to get %s %s: %w", g.resource, measure, err)
		}
		return 0, "", &metricError{"FailedGet" + string(spec.Type) + "Metric", string(g.resource) + " " + kind, err}
	}
	status.Type = spec.Type
	if g.container == "" {
		status.Resource = &autoscalingv2.ResourceMetricStatus{Name: g.resource, Current: now}
	} else {
		status.ContainerResource = &autoscalingv2.ContainerResourceMetricStatus{Name: g.resource, Current: now,
			Container: g.container}
	}
	return replicas, name, nil
}

// replicaCalculator computes a replica count by comparing the pods' usage of a resource with a target.
type replicaCalculator struct {
	*hpaSync
	resource        corev1.ResourceName
	container       string // container to measure; "" means all containers
	target          autoscalingv2.MetricTarget
	currentReplicas int32
}

// podUsage is one pod's usage and request of a resource, in milli-units.
type podUsage struct{ used, requested int64 }

// desiredReplicasAndUsage returns the replica count that would meet the target, and the current usage of the ready pods
// (GetResourceReplicas, calcPlainMetricReplicas).
func (rc *replicaCalculator) desiredReplicasAndUsage(selector string, pods []*corev1.Pod) (int32, autoscalingv2.MetricValueStatus, error) {
	ready, unready, missing, err := rc.groupPods(selector, pods)
	if err != nil {
		return 0, autoscalingv2.MetricValueStatus{}, err
	}
	_, now := rc.usageRatio(ready)
	return rc.computeReplicas(ready, unready, missing), now, nil
}

// computeReplicas returns the replica count for the grouped pods. When scaling up, unready pods count as using nothing.
func (rc *replicaCalculator) computeReplicas(ready, unready, missing []podUsage) int32 {
	ratio, _ := rc.usageRatio(ready)
	direction := ratio.Cmp(big.NewRat(1, 1))
	counted := ready
	for _, pod := range missing { // assume a usage that dampens the change for pods without metrics
		if direction < 0 && rc.target.AverageValue != nil {
			pod.used = rc.target.AverageValue.MilliValue()
		} else if direction < 0 {
			pod.used = pod.requested * max(100, int64(ptr.Deref(rc.target.AverageUtilization, 0))) / 100
		}
		if direction != 0 {
			counted = append(counted, pod)
		}
	}
	if direction > 0 {
		counted = append(counted, unready...)
	}
	ratio, _ = rc.usageRatio(counted)
	if rc.withinTolerance(ratio) || ratio.Cmp(big.NewRat(1, 1)) != direction {
		return rc.currentReplicas
	}
	total := ratio.Mul(ratio, big.NewRat(int64(len(counted)), 1))
	ceiling := new(big.Int).Add(total.Num(), new(big.Int).Sub(total.Denom(), big.NewInt(1)))
	replicas := int32(min(ceiling.Quo(ceiling, total.Denom()).Int64(), math.MaxInt32))
	if len(counted) > len(ready) && cmp.Compare(replicas, rc.currentReplicas) == -direction {
		return rc.currentReplicas
	}
	return replicas
}

// usageRatio returns the ratio of the pods' usage to the target, and the current metric value.
func (rc *replicaCalculator) usageRatio(pods []podUsage) (*big.Rat, autoscalingv2.MetricValueStatus) {
	var sum podUsage
	for _, pod := range pods {
		sum.used, sum.requested = sum.used+pod.used, sum.requested+pod.requested
	}
	average := sum.used / int64(len(pods))
	now := autoscalingv2.MetricValueStatus{AverageValue: resource.NewMilliQuantity(average, resource.DecimalSI)}
	if rc.target.AverageValue != nil {
		return big.NewRat(average, max(rc.target.AverageValue.MilliValue(), 1)), now
	}
	percent := sum.used * 100 / max(sum.requested, 1)
	now.AverageUtilization = new(int32(percent))
	return big.NewRat(percent, int64(ptr.Deref(rc.target.AverageUtilization, 1))), now
}

// withinTolerance reports whether ratio is close enough to 1 that no scaling is needed.
func (rc *replicaCalculator) withinTolerance(ratio *big.Rat) bool {
	rules, down := rc.scalingRules()
	distance := new(big.Rat).Sub(ratio, big.NewRat(1, 1))
	if distance.Sign() < 0 {
		rules = down
	}
	tolerance := int64(rc.options.HPA.Tolerance)
	if rules.Tolerance != nil {
		tolerance = rules.Tolerance.ScaledValue(resource.Micro)
	}
	return distance.Abs(distance).Cmp(big.NewRat(tolerance, 1_000_000)) <= 0
}

// groupPods queries the metrics API and groups the pods into ready, unready and missing metrics, like upstream's
// groupPods. Usage is set only for ready pods.
func (rc *replicaCalculator) groupPods(selector string, pods []*corev1.Pod) (ready, unready, missing []podUsage, err error) {
	all, err := metrics.Query{Resource: "pods", Namespace: rc.hpa.Namespace, Labels: selector}.Get(
		func(r *api.Request) (*api.Response, error) { return rc.client.Do(rc.process, r) })
	if err != nil {
		err = fmt.Errorf("unable to fetch metrics from resource metrics API: %w", err)
	} else if len(all) == 0 {
		err = errors.New("no metrics returned from resource metrics API")
	}
	if err != nil {
		return nil, nil, nil, fmt.Errorf("unable to get metrics for resource %s: %w", rc.resource, err)
	}
	byPod := make(map[string]*metrics.Metrics, len(all))
	for i := range all {
		byPod[all[i].Name] = &all[i]
	}
	for _, pod := range pods {
		requested, err := rc.sumRequests(pod)
		if err != nil {
			return nil, nil, nil, err
		}
		used, measured := rc.sumUsage(byPod[pod.Name])
		switch {
		case pod.DeletionTimestamp != nil || pod.Status.Phase == corev1.PodFailed:
		case pod.Status.Phase == corev1.PodPending || measured && rc.isWarmingUp(pod, byPod[pod.Name]):
			unready = append(unready, podUsage{0, requested})
		case !measured:
			missing = append(missing, podUsage{0, requested})
		default:
			ready = append(ready, podUsage{used, requested})
		}
	}
	if len(ready) == 0 {
		err = errors.New("did not receive metrics for targeted pods (pods might be unready)")
	}
	return ready, unready, missing, err
}

func (rc *replicaCalculator) sumUsage(m *metrics.Metrics) (sum int64, measured bool) {
	if m == nil {
		return 0, false
	}
	for _, c := range m.Containers {
		if amount, has := c.Usage[rc.resource]; has && cmp.Or(rc.container, c.Name) == c.Name {
			sum, measured = sum+amount.MilliValue(), true
		}
	}
	return sum, measured
}

// sumRequests sums the requests of a pod's containers and sidecars, or takes its pod-level request unless the metric names a container.
// It returns 0 if the target is an average value rather than a utilization.
func (rc *replicaCalculator) sumRequests(pod *corev1.Pod) (sum int64, err error) {
	if rc.target.AverageValue != nil {
		return 0, nil
	}
	if pod.Spec.Resources != nil && len(pod.Spec.Resources.Requests) > 0 && rc.container == "" {
		requests := podresources.Total(&pod.Spec, podresources.Requests)
		podresources.Add(requests, pod.Spec.Overhead)
		amount, has := requests[rc.resource]
		if !has {
			return 0, fmt.Errorf("missing pod-level request for %s in Pod %s", rc.resource, pod.Name)
		}
		return amount.MilliValue(), nil
	}
	for i, c := range slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers) {
		if cmp.Or(rc.container, c.Name) != c.Name || i >= len(pod.Spec.Containers) && c.RestartPolicy == nil {
			continue
		}
		amount, has := c.Resources.Requests[rc.resource]
		if !has {
			return 0, rc.missingResourceRequestError(pod, c.Name)
		}
		sum += amount.MilliValue()
		if c.Name == rc.container {
			return sum, nil
		}
	}
	if rc.container != "" && rc.release.HPANeedsNamedContainer {
		return 0, fmt.Errorf("container %s not found in Pod %s", rc.container, pod.Name)
	}
	return sum, nil
}

// missingResourceRequestError returns the release's error for a container without a resource request.
func (rc *replicaCalculator) missingResourceRequestError(pod *corev1.Pod, container string) error {
	switch rc.release.HPAMissingRequestFormat {
	case api.MissingRequestOnContainer:
		return fmt.Errorf("missing request for %s on container %s in pod %s/%s", rc.resource, container, pod.Namespace,
			pod.Name)
	case api.MissingRequestOnly:
		return fmt.Errorf("missing request for %s", rc.resource)
	}
	return fmt.Errorf("missing request for %s in container %s of Pod %s", rc.resource, container, pod.Name)
}

// isWarmingUp reports whether a pod's CPU usage was measured during its startup and must be ignored.
func (rc *replicaCalculator) isWarmingUp(pod *corev1.Pod, m *metrics.Metrics) bool {
	if rc.resource != corev1.ResourceCPU {
		return false
	}
	at := slices.IndexFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady })
	if at < 0 || pod.Status.StartTime == nil {
		return true
	}
	ready, started := &pod.Status.Conditions[at], pod.Status.StartTime
	if started.Add(rc.options.HPA.CPUInitializationPeriod).After(rc.wallClockNow()) {
		return ready.Status == corev1.ConditionFalse ||
			m.Timestamp.Time.Before(ready.LastTransitionTime.Add(m.Window.Duration))
	}
	return ready.Status == corev1.ConditionFalse && // the pod has never been ready
		started.Add(rc.options.HPA.InitialReadinessDelay).After(ready.LastTransitionTime.Time)
}

package runner

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// The timing of waitUntilPodsAreKnown. These are heuristics.
const (
	// statusQuietPeriod is how long workloads must not have changed for their status to count as complete. At the default
	// kube-api-qps, a controller that has work sends a request every 50 ms.
	statusQuietPeriod = 200 * time.Millisecond
	// endpointsProgressTimeout is how long to wait without progress. It is far more than a healthy cluster needs, and covers a
	// kube-proxy whose minSyncPeriod has been raised to 10 s.
	endpointsProgressTimeout = 15 * time.Second
)

// waitUntilPodsAreKnown runs the cluster until the other components have caught up with the pods: each ready pod is an endpoint of
// the Services that select it, each running kube-proxy has written the rules for those endpoints, and controllers have updated the
// status of workloads and PodDisruptionBudgets. Otherwise, a fault at time zero could freeze a Service without endpoints, or a budget
// that allows no disruption. It gives up without an error when there is no more progress, because a scenario may have switched a
// controller off, or have pods that keep changing.
func (r *ScenarioRun) waitUntilPodsAreKnown() error {
	release, err := api.ParseRelease(r.Scenario.Spec.KubernetesVersion)
	if err != nil {
		return err
	}
	endpoints := api.Endpoints
	if release.EndpointSliceProxying {
		endpoints = api.EndpointSlices
	}
	now := r.Kernel.Now()
	progressAt := now
	fewestUnlisted := r.countUnlistedPods(endpoints)
	changedAt := now
	changes := r.countWorkloadChanges()
	// Poll at fixed times, because the rules take effect without a change in the cluster's state that pollUntilEmpty would see.
	for now.Sub(progressAt) < endpointsProgressTimeout {
		if latest := r.countWorkloadChanges(); latest != changes {
			changes = latest
			changedAt = now
		}
		unlisted := r.countUnlistedPods(endpoints)
		if unlisted < fewestUnlisted {
			fewestUnlisted = unlisted
			progressAt = now
		}
		isStatusComplete := len(r.awaited.refs) == 0 || now.Sub(changedAt) >= statusQuietPeriod
		if isStatusComplete && unlisted == 0 && r.areProxyRulesCurrent(endpoints) {
			return nil
		}
		now = now.Add(readyPollInterval)
		if err := r.runEventsUntil(now); err != nil {
			return err
		}
	}
	return nil
}

// serviceBackend identifies a pod behind a Service.
type serviceBackend struct {
	service api.Key
	podName string
}

// countUnlistedPods returns how many ready pods are missing from the endpoints of a Service that selects them. endpoints is the
// resource that kube-proxy watches: EndpointSlices or Endpoints.
func (r *ScenarioRun) countUnlistedPods(endpoints *api.Resource) int {
	listed := readyBackends(r.actualClusterState.Objects(endpoints))
	count := 0
	for _, obj := range r.actualClusterState.Objects(api.Services) {
		service := obj.(*corev1.Service)
		if len(service.Spec.Selector) == 0 || service.Spec.Type == corev1.ServiceTypeExternalName {
			continue
		}
		selector := labels.ValidatedSetSelector(service.Spec.Selector)
		for _, obj := range r.actualClusterState.Objects(api.Pods) {
			pod := obj.(*corev1.Pod)
			isSelected := pod.Namespace == service.Namespace && selector.Matches(labels.Set(pod.Labels))
			if isSelected && isPodReady(pod) && pod.DeletionTimestamp == nil && !listed[serviceBackend{api.KeyOf(service), pod.Name}] {
				count++
			}
		}
	}
	return count
}

// readyBackends returns the pods that EndpointSlices or Endpoints objects list as ready.
func readyBackends(objects []api.Object) map[serviceBackend]bool {
	backends := map[serviceBackend]bool{}
	for _, obj := range objects {
		switch obj := obj.(type) {
		case *discoveryv1.EndpointSlice:
			service := api.Key{Namespace: obj.Namespace, Name: obj.Labels[discoveryv1.LabelServiceName]}
			for _, endpoint := range obj.Endpoints {
				if endpoint.TargetRef != nil && ptr.Deref(endpoint.Conditions.Ready, true) {
					backends[serviceBackend{service, endpoint.TargetRef.Name}] = true
				}
			}
		case *corev1.Endpoints:
			for _, subset := range obj.Subsets {
				for _, address := range subset.Addresses {
					if address.TargetRef != nil {
						backends[serviceBackend{api.KeyOf(obj), address.TargetRef.Name}] = true
					}
				}
			}
		}
	}
	return backends
}

// areProxyRulesCurrent reports whether the rules of each running kube-proxy include the latest change to the Services and to their
// endpoints. A watch delivers changes in order, so they then include the earlier ones too.
func (r *ScenarioRun) areProxyRulesCurrent(endpoints *api.Resource) bool {
	machines := []string{GradingMachineName}
	for _, m := range r.Scenario.Spec.Machines() {
		machines = append(machines, m.Name)
	}
	for _, resource := range []*api.Resource{api.Services, endpoints} {
		objects := r.actualClusterState.Objects(resource)
		if len(objects) == 0 {
			continue
		}
		latest := slices.MaxFunc(objects, func(a, b api.Object) int { return cmp.Compare(api.EtcdRevisionOf(a), api.EtcdRevisionOf(b)) })
		for _, name := range machines {
			if table := r.Cluster.KubeProxyRules(name); table != nil && table.IsWaitingFor(latest) {
				return false
			}
		}
	}
	return true
}

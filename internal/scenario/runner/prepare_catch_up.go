package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// The timing of waitForControllersAndProxies. These are heuristics.
const (
	// statusQuietPeriod is how long workloads must stay unchanged before the wait ends. It leaves time for writes that the wait does not
	// check, such as the status of PodDisruptionBudgets. At the default kube-api-qps, a busy controller sends a request every 50 ms.
	statusQuietPeriod = 200 * time.Millisecond
	// catchUpProgressTimeout is how long to wait without progress. It is far more than a healthy cluster needs, and covers a
	// kube-proxy whose minSyncPeriod has been raised to 10 s.
	catchUpProgressTimeout = 15 * time.Second
)

// waitForControllersAndProxies runs the cluster until the other components have caught up with the pods: each ready pod is an endpoint of
// the Services that select it, each running kube-proxy has written the rules for those endpoints, and controllers have updated the
// status of workloads. Otherwise, a fault at time zero could freeze a Service without endpoints, or a PodDisruptionBudget that allows no
// disruption. It gives up without an error when there is no more progress, because a scenario may have switched a controller off, or
// have pods that keep changing. describeBacklog then says what is left.
func (r *ScenarioRun) waitForControllersAndProxies() error {
	endpoints, err := r.resourceWatchedByKubeProxy()
	if err != nil {
		return err
	}
	countBacklog := func() int { return len(r.backendsNotInEndpoints(endpoints)) + len(r.outdatedWorkloads()) }
	now := r.Kernel.Now()
	backlog := countBacklog()
	smallestBacklog := backlog
	progressAt := now
	changes := r.countWorkloadChanges()
	changedAt := now
	// Poll at a fixed interval: kube-proxy's rules take effect without changing the cluster's state, so runUntilNothingMissing would miss them.
	for now.Sub(progressAt) < catchUpProgressTimeout {
		isQuiet := len(r.awaited.refs) == 0 || now.Sub(changedAt) >= statusQuietPeriod
		if isQuiet && backlog == 0 && len(r.machinesWithOutdatedRules(endpoints)) == 0 {
			return nil
		}
		now = now.Add(readyPollInterval)
		if err := r.runEventsUntil(now); err != nil {
			return err
		}
		if latest := r.countWorkloadChanges(); latest != changes {
			changes = latest
			changedAt = now
			backlog = countBacklog()
		}
		if backlog < smallestBacklog {
			smallestBacklog = backlog
			progressAt = now
		}
	}
	return nil
}

// resourceWatchedByKubeProxy returns EndpointSlices or, in old releases, Endpoints.
func (r *ScenarioRun) resourceWatchedByKubeProxy() (*api.Resource, error) {
	release, err := api.ParseRelease(r.Scenario.Spec.KubernetesVersion)
	if err != nil {
		return nil, err
	}
	if release.EndpointSliceProxying {
		return api.EndpointSlices, nil
	}
	return api.Endpoints, nil
}

// describeBacklog returns a line for each kind of work that controllers and kube-proxies have not done by time zero, which is now.
func (r *ScenarioRun) describeBacklog() ([]string, error) {
	endpoints, err := r.resourceWatchedByKubeProxy()
	if err != nil {
		return nil, err
	}
	var services []string
	for _, backend := range r.backendsNotInEndpoints(endpoints) {
		services = append(services, "service/"+backend.service.Namespace+"/"+backend.service.Name)
	}
	var lines []string
	if len(services) > 0 {
		lines = append(lines, "at 0:00, ready pods are missing from the endpoints of "+listFirstNames(services))
	}
	if workloads := r.outdatedWorkloads(); len(workloads) > 0 {
		lines = append(lines, "at 0:00, ready pods are missing from the status of "+listFirstNames(workloads))
	}
	if machines := r.machinesWithOutdatedRules(endpoints); len(machines) > 0 {
		lines = append(lines, "at 0:00, kube-proxy's rules are out of date on "+listFirstNames(machines))
	}
	if workloads := r.workloadsBelowMinReplicas(); len(workloads) > 0 {
		lines = append(lines, "at 0:00, replicas are still below the HorizontalPodAutoscaler's minReplicas in "+listFirstNames(workloads))
	}
	return lines, nil
}

// workloadsBelowMinReplicas returns the names of the awaited workloads that an autoscaler has yet to scale up to its minimum.
func (r *ScenarioRun) workloadsBelowMinReplicas() []string {
	type target struct{ kind, namespace, name string }
	minReplicas := map[target]int{}
	for _, obj := range r.Cluster.World().Objects(api.HorizontalPodAutoscalers) {
		spec := obj.(*autoscalingv2.HorizontalPodAutoscaler).Spec
		minReplicas[target{spec.ScaleTargetRef.Kind, obj.GetNamespace(), spec.ScaleTargetRef.Name}] = int(ptr.Deref(spec.MinReplicas, 1))
	}
	var names []string
	for _, obj := range r.currentObjects(r.awaited.refs) {
		minimum := minReplicas[target{api.ResourceOf(obj).GVK.Kind, obj.GetNamespace(), obj.GetName()}]
		if desired := desiredPods(obj); desired > 0 && desired < minimum { // An autoscaler leaves a workload without replicas alone.
			names = append(names, api.TraceObjectName(obj))
		}
	}
	return names
}

// listFirstNames joins the first few distinct names in sorted order, and says how many others there are.
func listFirstNames(names []string) string {
	const maxListed = 3
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) <= maxListed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
}

// outdatedWorkloads returns the names of the awaited workloads that have more ready pods than their status says.
func (r *ScenarioRun) outdatedWorkloads() []string {
	var names []string
	for _, w := range r.awaitedWorkloads() {
		var ready int32
		for _, pod := range w.pods {
			if isServing(pod) {
				ready++
			}
		}
		reported := ready
		switch obj := w.object.(type) {
		case *appsv1.Deployment:
			reported = obj.Status.ReadyReplicas
		case *appsv1.ReplicaSet:
			reported = obj.Status.ReadyReplicas
		case *appsv1.StatefulSet:
			reported = obj.Status.ReadyReplicas
		case *appsv1.DaemonSet:
			reported = obj.Status.NumberReady
		}
		if reported < ready {
			names = append(names, api.TraceObjectName(w.object))
		}
	}
	return names
}

// isServing reports whether a pod is ready and not being deleted.
func isServing(pod *corev1.Pod) bool { return isPodReady(pod) && pod.DeletionTimestamp == nil }

// serviceBackend identifies a pod behind a Service.
type serviceBackend struct {
	service api.Key
	podName string
}

// backendsNotInEndpoints returns the ready pods that are missing from the endpoints of a Service that selects them, in any order.
// endpoints is the resource that kube-proxy watches: EndpointSlices or Endpoints.
func (r *ScenarioRun) backendsNotInEndpoints(endpoints *api.Resource) []serviceBackend {
	pods := servingPodsByLabel{}
	for _, obj := range r.actualClusterState.Objects(api.Pods) {
		pods.add(obj.(*corev1.Pod))
	}
	listed := readyBackends(r.actualClusterState.Objects(endpoints))
	var missing []serviceBackend
	for _, obj := range r.actualClusterState.Objects(api.Services) {
		service := obj.(*corev1.Service)
		if service.Spec.Type == corev1.ServiceTypeExternalName {
			continue
		}
		for _, pod := range pods.selectedBy(service) {
			if backend := (serviceBackend{api.KeyOf(service), pod.Name}); !listed[backend] {
				missing = append(missing, backend)
			}
		}
	}
	return missing
}

// servingPodsByLabel is an index of the pods that can be ready endpoints, so that not every Service is matched against every pod.
type servingPodsByLabel map[namespacedLabel][]*corev1.Pod

type namespacedLabel struct{ namespace, key, value string }

func (index servingPodsByLabel) add(pod *corev1.Pod) {
	if !isServing(pod) {
		return
	}
	for key, value := range pod.Labels { // any order: each label has its own list
		label := namespacedLabel{pod.Namespace, key, value}
		index[label] = append(index[label], pod)
	}
}

// selectedBy returns the pods that a Service selects. A Service without a selector selects none.
func (index servingPodsByLabel) selectedBy(service *corev1.Service) []*corev1.Pod {
	var candidates []*corev1.Pod
	for key, value := range service.Spec.Selector { // any order: each list contains all selected pods, and the shortest is fastest
		pods := index[namespacedLabel{service.Namespace, key, value}]
		if len(pods) == 0 {
			return nil
		}
		if candidates == nil || len(pods) < len(candidates) {
			candidates = pods
		}
	}
	selector := labels.ValidatedSetSelector(service.Spec.Selector)
	return slices.DeleteFunc(slices.Clone(candidates), func(pod *corev1.Pod) bool { return !selector.Matches(labels.Set(pod.Labels)) })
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

// machinesWithOutdatedRules returns the machines whose running kube-proxy has not written the rules for the latest change to the Services
// or to their endpoints. A watch delivers changes in order, so rules that include the latest change include the earlier ones too.
func (r *ScenarioRun) machinesWithOutdatedRules(endpoints *api.Resource) []string {
	services := r.actualClusterState.Objects(api.Services)
	endpointObjects := r.actualClusterState.Objects(endpoints)
	if endpoints == api.Endpoints { // Old releases also use Endpoints as locks for leader election. These change all the time.
		isLock := func(obj api.Object) bool { return obj.GetAnnotations()[controlplane.LeaderAnnotation] != "" }
		endpointObjects = slices.DeleteFunc(slices.Clone(endpointObjects), isLock)
	}
	byRevision := func(a, b api.Object) int { return cmp.Compare(api.EtcdRevisionOf(a), api.EtcdRevisionOf(b)) }
	var latestChanges []api.Object
	for _, objects := range [][]api.Object{services, endpointObjects} {
		if len(objects) > 0 {
			latestChanges = append(latestChanges, slices.MaxFunc(objects, byRevision))
		}
	}
	if len(latestChanges) == 0 {
		return nil
	}
	machines := []string{GradingMachineName}
	for _, m := range r.Scenario.Spec.Machines() {
		machines = append(machines, m.Name)
	}
	var outdated []string
	for _, name := range machines {
		if table := r.Cluster.KubeProxyRules(name); table != nil && slices.ContainsFunc(latestChanges, table.LagsBehind) {
			outdated = append(outdated, name)
		}
	}
	return outdated
}

package whatif

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// replicaCount is the number of pods that a controller should have, and the number that its status reports as ready.
type replicaCount struct {
	controller     api.Object
	desired, ready int
}

// name returns the controller's name as KIND/NAMESPACE/NAME.
func (c replicaCount) name() string {
	return api.ResourceOf(c.controller).Singular + "/" + api.KeyOf(c.controller).String()
}

// countReplicas returns the counts of all controllers that keep pods running. It leaves out the ReplicaSets of Deployments.
func countReplicas(state truth.ActualClusterState) []replicaCount {
	var counts []replicaCount
	add := func(controller api.Object, desired *int32, ready int32) {
		counts = append(counts, replicaCount{controller: controller, desired: int(ptr.Deref(desired, 1)), ready: int(ready)})
	}
	for _, c := range listObjects[*appsv1.Deployment](state, api.Deployments) {
		add(c, c.Spec.Replicas, c.Status.ReadyReplicas)
	}
	for _, c := range listObjects[*appsv1.StatefulSet](state, api.StatefulSets) {
		add(c, c.Spec.Replicas, c.Status.ReadyReplicas)
	}
	for _, c := range listObjects[*appsv1.DaemonSet](state, api.DaemonSets) {
		add(c, &c.Status.DesiredNumberScheduled, c.Status.NumberReady)
	}
	for _, c := range listObjects[*appsv1.ReplicaSet](state, api.ReplicaSets) {
		if !slices.ContainsFunc(c.OwnerReferences, func(owner metav1.OwnerReference) bool { return owner.Kind == "Deployment" }) {
			add(c, c.Spec.Replicas, c.Status.ReadyReplicas)
		}
	}
	for _, c := range listObjects[*corev1.ReplicationController](state, api.ReplicationControllers) {
		add(c, c.Spec.Replicas, c.Status.ReadyReplicas)
	}
	return counts
}

// fewestReadyPods continues a run without a failure for some time. It returns the lowest number of ready pods of each
// controller, by the controller's name.
func fewestReadyPods(r *runner.ScenarioRun) (map[string]int, error) {
	const interval = 10 * time.Second // the shortest back-off of a crashing container
	const length = 10 * time.Minute   // twice the longest back-off
	end := r.Now() + length
	r.EndAfter(length + interval)
	fewest := map[string]int{}
	for at := r.Now(); at <= end; at += interval {
		if err := r.RunUntil(at); err != nil {
			return nil, err
		}
		for _, count := range countReplicas(r.Cluster.World()) {
			if before, seen := fewest[count.name()]; !seen || count.ready < before {
				fewest[count.name()] = count.ready
			}
		}
	}
	return fewest, nil
}

// recoveryCondition returns the lines of a CEL condition that holds when the cluster has recovered from the upgrade of a node:
// the control plane works, and every controller has all its pods ready.
//
// Some controllers lack pods even without maintenance. To find them, it continues the run r, which has no failure. For those,
// and for the workloads in scaledUp, the condition requires only as many pods as stay ready in that run.
func recoveryCondition(d *dump.Dump, r *runner.ScenarioRun, scaledUp []string) ([]string, error) {
	fewest, err := fewestReadyPods(r)
	if err != nil {
		return nil, err
	}
	var resources []*api.Resource
	exceptions := map[*api.Resource]map[string]int{} // the required number of pods, by namespace/name
	for _, count := range countReplicas(r.Cluster.World()) {
		resource := api.ResourceOf(count.controller)
		if exceptions[resource] == nil {
			resources = append(resources, resource)
			exceptions[resource] = map[string]int{}
		}
		if required := fewest[count.name()]; required < count.desired || slices.Contains(scaledUp, count.name()) {
			exceptions[resource][api.KeyOf(count.controller).String()] = required
		}
	}
	unlessLost := ""
	if lost := d.LostControlPlaneMachines(); len(lost) > 0 {
		unlessLost = "m in " + asJSON(lost) + " || "
	}
	lines := []string{"api.ready.all(m, " + unlessLost + "api.ready[m]) && etcd.members.all(m, " + unlessLost + "etcd.members[m].up)"}
	for _, resource := range resources {
		lines = append(lines, "&& "+allPodsReadyCondition(resource, exceptions[resource]))
	}
	return lines, nil
}

// allPodsReadyCondition returns a CEL condition that holds if each controller of one kind has all its pods ready, or else the
// number that exceptions has for its namespace/name.
func allPodsReadyCondition(resource *api.Resource, exceptions map[string]int) string {
	ready, desired := "w.status.?readyReplicas.orValue(0)", "w.spec.replicas"
	if resource == api.DaemonSets {
		ready, desired = "w.status.numberReady", "w.status.desiredNumberScheduled"
	}
	condition := ready + " >= " + desired
	if resource == api.ReplicaSets {
		condition += ` || w.metadata.?ownerReferences.orValue([]).exists(o, o.kind == "Deployment")`
	}
	if len(exceptions) > 0 {
		condition += fmt.Sprintf(` || %s >= %s[?(w.metadata.namespace + "/" + w.metadata.name)].orValue(%s)`,
			ready, asJSON(exceptions), desired)
	}
	return fmt.Sprintf("%s.all(w, %s)", resource.Plural, condition)
}

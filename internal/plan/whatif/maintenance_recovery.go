package whatif

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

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

// countReplicas returns the desired and ready pod counts of all controllers that keep pods running. It leaves out the ReplicaSets of
// Deployments.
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

// reliablyReadyPods continues a run without a failure for the given time. It returns how many ready pods each controller can be expected
// to have, by the controller's name. That is the last number if it has never dropped, and otherwise the lowest.
func reliablyReadyPods(r *runner.ScenarioRun, length time.Duration) (map[string]int, error) {
	const interval = 10 * time.Second // Poll as often as the shortest CrashLoopBackOff delay, so that a crashing container is not missed.
	end := r.Now() + length
	r.EndAfter(length + interval)
	fewest, latest, hasDropped := map[string]int{}, map[string]int{}, map[string]bool{}
	for at := r.Now(); at <= end; at += interval {
		if err := r.RunUntil(at); err != nil {
			return nil, err
		}
		for _, count := range countReplicas(r.Cluster.World()) {
			name := count.name()
			if before, seen := fewest[name]; !seen || count.ready < before {
				fewest[name] = count.ready
			}
			hasDropped[name] = hasDropped[name] || count.ready < latest[name]
			latest[name] = count.ready
		}
	}
	for name, dropped := range hasDropped { // any order: each entry is set once
		if dropped {
			latest[name] = fewest[name]
		}
	}
	return latest, nil
}

// recoveryRule says when a cluster has recovered from the upgrade of a node: its control plane works, and every controller has
// all its pods ready, with some exceptions.
type recoveryRule struct {
	resources []*api.Resource // the kinds of controllers that the cluster has
	// exceptions holds the required number of ready pods for controllers that need not have all of them. It is keyed by resource and then by
	// namespace/name.
	exceptions map[*api.Resource]map[string]int
}

// newRecoveryRule determines how many ready pods each controller needs for the cluster to count as recovered. It does so by continuing r, a
// run without a fault, for observeFor. A controller that lacks ready pods during that time, or is listed in scaledUp, needs only the
// number that reliablyReadyPods finds.
func newRecoveryRule(r *runner.ScenarioRun, observeFor time.Duration, scaledUp []string) (*recoveryRule, error) {
	reliable, err := reliablyReadyPods(r, observeFor)
	if err != nil {
		return nil, err
	}
	rule := &recoveryRule{exceptions: map[*api.Resource]map[string]int{}}
	for _, count := range countReplicas(r.Cluster.World()) {
		resource := api.ResourceOf(count.controller)
		if rule.exceptions[resource] == nil {
			rule.resources = append(rule.resources, resource)
			rule.exceptions[resource] = map[string]int{}
		}
		if required := reliable[count.name()]; required < count.desired || slices.Contains(scaledUp, count.name()) {
			rule.exceptions[resource][api.KeyOf(count.controller).String()] = required
		}
	}
	return rule, nil
}

// condition returns the lines of a CEL expression that is true once the cluster has recovered. It ignores the control plane machines in
// lost.
func (r *recoveryRule) condition(lost []string) []string {
	unlessLost := ""
	if len(lost) > 0 {
		unlessLost = "m in " + asJSON(lost) + " || "
	}
	lines := []string{"api.ready.all(m, " + unlessLost + "api.ready[m]) && etcd.members.all(m, " + unlessLost + "etcd.members[m].up)"}
	for _, resource := range r.resources {
		lines = append(lines, "&& "+allPodsReadyCondition(resource, r.exceptions[resource]))
	}
	return lines
}

// describeUnmet says what a plan that has stopped in the given state was waiting for. It names the first controller that lacks pods.
func (r *recoveryRule) describeUnmet(state truth.ActualClusterState) string {
	counts := countReplicas(state)
	var names []string
	for _, count := range counts {
		names = append(names, count.name())
	}
	for _, count := range counts {
		required := count.desired
		if enough, isException := r.exceptions[api.ResourceOf(count.controller)][api.KeyOf(count.controller).String()]; isException {
			required = min(required, enough)
		}
		if count.ready < required {
			return fmt.Sprintf("%s had only %d of %d pods ready", displayNameAmong(names, count.name()), count.ready, required)
		}
	}
	return "some pods, API servers or etcd members were not ready in time"
}

// allPodsReadyCondition returns a CEL condition that holds if each controller of one kind has all its pods ready. A controller whose
// namespace/name is in exceptions needs only the number of ready pods given there.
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

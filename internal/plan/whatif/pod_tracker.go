package whatif

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// podTracker counts the ready pods of every workload during a run.
type podTracker struct {
	run                  *runner.ScenarioRun
	clusterState         truth.ActualClusterState
	byWorkload           map[string]*workloadStats
	sortedWorkloads      []*workloadStats             // the workloads, sorted by name
	workloadByServingPod map[types.UID]*workloadStats // the workload of each pod that currently counts as serving
	replicaSetOwners     map[types.UID]string         // maps each ReplicaSet's UID to the name of its owning workload
	// position in the pod change history up to which changes were processed
	podChangeCursor         uint64
	machinePowerChangeCount uint64
	machinePoweredOn        map[string]bool // whether each machine is powered on
	lastUpdate              time.Duration   // scenario time of the last update
}

// workloadStats holds the ready pod counts and downtime of one workload.
type workloadStats struct {
	name                       string
	owningCustomResource       string // the result of dump.OwningCustomResource for the workload's pods
	desiredReplicas, ready     int
	minReadyReplicas           int
	degradedDuration, downtime time.Duration
}

// newPodTracker starts tracking a run. Each workload's current number of ready pods becomes its desired count.
func newPodTracker(r *runner.ScenarioRun) *podTracker {
	t := &podTracker{run: r, clusterState: r.Cluster.World(), byWorkload: map[string]*workloadStats{}, machinePoweredOn: map[string]bool{},
		lastUpdate: r.Now()}
	t.recountReadyPods()
	for _, g := range t.byWorkload { // any order: the workloads are sorted below
		g.desiredReplicas, g.minReadyReplicas = g.ready, g.ready
		t.sortedWorkloads = append(t.sortedWorkloads, g)
	}
	slices.SortFunc(t.sortedWorkloads, func(a, b *workloadStats) int { return strings.Compare(a.name, b.name) })
	return t
}

// recountReadyPods rebuilds the ready counts from the full list of pods.
func (t *podTracker) recountReadyPods() {
	t.workloadByServingPod, t.replicaSetOwners = map[types.UID]*workloadStats{}, map[types.UID]string{}
	for _, g := range t.byWorkload { // any order: every count is reset to zero
		g.ready = 0
	}
	t.findOwners()
	for _, m := range t.clusterState.Machines() {
		t.machinePoweredOn[m.Name] = m.Up
	}
	for _, obj := range t.clusterState.Objects(api.Pods) {
		t.add(obj.(*corev1.Pod))
	}
	_, t.podChangeCursor, _ = t.clusterState.ObjectChangesSince(api.Pods, 0)
	t.machinePowerChangeCount = t.clusterState.ChangeCounters().ByCategory[truth.CategoryMachinePower]
}

// findOwners records the owning workload of each ReplicaSet, or "" if it has no owner.
func (t *podTracker) findOwners() {
	for _, set := range t.clusterState.Objects(api.ReplicaSets) {
		t.replicaSetOwners[set.GetUID()] = ""
		if owner := metav1.GetControllerOfNoCopy(set); owner != nil {
			t.replicaSetOwners[set.GetUID()] = workloadName(owner.Kind, set.GetNamespace(), owner.Name)
		}
	}
}

func workloadName(kind, namespace, name string) string {
	return strings.ToLower(kind) + "/" + namespace + "/" + name
}

// workloadOf returns the name of the workload that a pod belongs to, or "" for DaemonSet, mirror and Job pods.
func (t *podTracker) workloadOf(pod *corev1.Pod) string {
	owner := metav1.GetControllerOfNoCopy(pod)
	switch {
	case owner == nil:
		return workloadName("pod", pod.Namespace, pod.Name)
	case owner.Kind == "DaemonSet" || owner.Kind == "Node" || owner.Kind == "Job":
		return ""
	}
	if _, known := t.replicaSetOwners[owner.UID]; !known && owner.Kind == "ReplicaSet" { // a rollout created a new ReplicaSet
		t.findOwners()
	}
	if above := t.replicaSetOwners[owner.UID]; above != "" {
		return above
	}
	return workloadName(owner.Kind, pod.Namespace, owner.Name)
}

// add counts a pod toward its workload if the pod is serving and its machine is powered on.
func (t *podTracker) add(pod *corev1.Pod) {
	if !t.machinePoweredOn[pod.Spec.NodeName] || !isServing(pod) {
		return
	}
	name := t.workloadOf(pod)
	if name == "" {
		return
	}
	g := t.byWorkload[name]
	if g == nil {
		g = &workloadStats{name: name, owningCustomResource: dump.OwningCustomResource(pod)}
		t.byWorkload[name] = g
	}
	g.ready++
	t.workloadByServingPod[pod.UID] = g
}

// isServing reports whether Services route requests to a pod: it is Ready and not terminating.
func isServing(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// servingReplicas returns the number of serving pods that belong to Deployments, ReplicaSets and StatefulSets.
func (t *podTracker) servingReplicas() (n int) {
	for _, g := range t.sortedWorkloads {
		if kind, _, _ := strings.Cut(g.name, "/"); kind == "deployment" || kind == "replicaset" || kind == "statefulset" {
			n += g.ready
		}
	}
	return n
}

// etcdLeaderMachine returns the machine that runs the etcd leader, or "" if there is no leader.
func (t *podTracker) etcdLeaderMachine() string {
	etcd := t.clusterState.Etcd()
	for _, m := range etcd.Members {
		if m.Name == etcd.Leader {
			return m.Machine
		}
	}
	return ""
}

// update accumulates each workload's downtime up to now and refreshes the ready counts.
func (t *podTracker) update(now time.Duration) {
	if now > t.lastUpdate {
		for _, g := range t.sortedWorkloads {
			if g.ready < g.desiredReplicas {
				g.degradedDuration += now - t.lastUpdate
			}
			if g.ready == 0 {
				g.downtime += now - t.lastUpdate
			}
		}
		t.lastUpdate = now
	}
	if t.clusterState.ChangeCounters().ByCategory[truth.CategoryMachinePower] != t.machinePowerChangeCount {
		t.recountReadyPods()
	} else {
		t.applyPodChanges()
	}
	for _, g := range t.sortedWorkloads {
		g.minReadyReplicas = min(g.minReadyReplicas, g.ready)
	}
}

// applyPodChanges updates the ready counts from the pod changes since the last call.
func (t *podTracker) applyPodChanges() {
	changes, now, known := t.clusterState.ObjectChangesSince(api.Pods, t.podChangeCursor)
	t.podChangeCursor = now
	if !known {
		t.recountReadyPods()
		return
	}
	for _, c := range changes {
		if c.Old != nil {
			if g := t.workloadByServingPod[c.Old.GetUID()]; g != nil {
				g.ready--
				delete(t.workloadByServingPod, c.Old.GetUID())
			}
		}
		if pod, ok := c.New.(*corev1.Pod); ok {
			t.add(pod)
		}
	}
}

// degradedWorkloads returns the workloads that dropped below their desired pod count, worst first.
func (t *podTracker) degradedWorkloads() []DegradedWorkload {
	list := []DegradedWorkload{}
	absent := t.missingPods()
	for _, g := range t.sortedWorkloads {
		if g.minReadyReplicas >= g.desiredReplicas {
			continue
		}
		w := DegradedWorkload{Name: g.name, Wanted: g.desiredReplicas, Lowest: g.minReadyReplicas, Below: roundedSeconds(g.degradedDuration), Down: roundedSeconds(g.downtime),
			Recovers: g.ready >= g.desiredReplicas, NotRescheduled: []MissingPod{}}
		if !w.Recovers {
			w.NotRescheduled = append(w.NotRescheduled, absent[g.name]...)
		}
		list = append(list, w)
	}
	slices.SortStableFunc(list, func(a, b DegradedWorkload) int {
		return cmp.Or(cmp.Compare(a.barePodSortKey(), b.barePodSortKey()), cmp.Compare(b.Down, a.Down), cmp.Compare(b.Below, a.Below),
			cmp.Compare(b.Wanted-b.Lowest, a.Wanted-a.Lowest))
	})
	return list
}

func roundedSeconds(d time.Duration) float64 { return d.Round(100 * time.Millisecond).Seconds() }

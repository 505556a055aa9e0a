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
type tally struct {
	run      *runner.Run
	world    truth.World
	groups   map[string]*group
	order    []*group             // the workloads, sorted by name
	counted  map[types.UID]*group // the workload of each pod that currently counts as serving
	above    map[types.UID]string // maps each ReplicaSet's UID to the name of its owning workload
	position uint64               // position in the pod change history up to which changes were processed
	power    uint64
	up       map[string]bool // whether each machine is powered on
	at       time.Duration   // scenario time of the last update
}

// workloadStats holds the ready pod counts and downtime of one workload.
type group struct {
	name          string
	operator      string // the result of dump.OperatorOf for the workload's pods
	wanted, ready int
	lowest        int
	below, down   time.Duration
}

// newPodTracker starts tracking a run. Each workload's current number of ready pods becomes its desired count.
func newTally(r *runner.Run) *tally {
	t := &tally{run: r, world: r.Cluster.World(), groups: map[string]*group{}, up: map[string]bool{},
		at: r.Now()}
	t.recount()
	for _, g := range t.groups { // any order: the workloads are sorted below
		g.wanted, g.lowest = g.ready, g.ready
		t.order = append(t.order, g)
	}
	slices.SortFunc(t.order, func(a, b *group) int { return strings.Compare(a.name, b.name) })
	return t
}

// recount rebuilds the ready counts from the full list of pods.
func (t *tally) recount() {
	t.counted, t.above = map[types.UID]*group{}, map[types.UID]string{}
	for _, g := range t.groups { // any order: every count is reset to zero
		g.ready = 0
	}
	t.findOwners()
	for _, m := range t.world.Machines() {
		t.up[m.Name] = m.Up
	}
	for _, obj := range t.world.Objects(api.Pods) {
		t.add(obj.(*corev1.Pod))
	}
	_, t.position, _ = t.world.Since(api.Pods, 0)
	t.power = t.world.Changes().Of[truth.Power]
}

// findOwners records the owning workload of each ReplicaSet, or "" if it has no owner.
func (t *tally) findOwners() {
	for _, set := range t.world.Objects(api.ReplicaSets) {
		t.above[set.GetUID()] = ""
		if owner := metav1.GetControllerOfNoCopy(set); owner != nil {
			t.above[set.GetUID()] = nameOf(owner.Kind, set.GetNamespace(), owner.Name)
		}
	}
}

func nameOf(kind, namespace, name string) string {
	return strings.ToLower(kind) + "/" + namespace + "/" + name
}

// workloadOf returns the name of the workload that a pod belongs to, or "" for DaemonSet, mirror and Job pods.
func (t *tally) workloadOf(pod *corev1.Pod) string {
	owner := metav1.GetControllerOfNoCopy(pod)
	switch {
	case owner == nil:
		return nameOf("pod", pod.Namespace, pod.Name)
	case owner.Kind == "DaemonSet" || owner.Kind == "Node" || owner.Kind == "Job":
		return ""
	}
	if _, known := t.above[owner.UID]; !known && owner.Kind == "ReplicaSet" { // a rollout created a new ReplicaSet
		t.findOwners()
	}
	if above := t.above[owner.UID]; above != "" {
		return above
	}
	return nameOf(owner.Kind, pod.Namespace, owner.Name)
}

// add counts a pod toward its workload if the pod is serving and its machine is powered on.
func (t *tally) add(pod *corev1.Pod) {
	if !t.up[pod.Spec.NodeName] || !serves(pod) {
		return
	}
	name := t.workloadOf(pod)
	if name == "" {
		return
	}
	g := t.groups[name]
	if g == nil {
		g = &group{name: name, operator: dump.OperatorOf(pod)}
		t.groups[name] = g
	}
	g.ready++
	t.counted[pod.UID] = g
}

// isServing reports whether Services route requests to a pod: it is Ready and not terminating.
func serves(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// servingReplicas returns the number of serving pods that belong to Deployments, ReplicaSets and StatefulSets.
func (t *tally) serving() (n int) {
	for _, g := range t.order {
		if kind, _, _ := strings.Cut(g.name, "/"); kind == "deployment" || kind == "replicaset" || kind == "statefulset" {
			n += g.ready
		}
	}
	return n
}

// etcdLeaderMachine returns the machine that runs the etcd leader, or "" if there is no leader.
func (t *tally) leader() string {
	etcd := t.world.Etcd()
	for _, m := range etcd.Members {
		if m.Name == etcd.Leader {
			return m.Machine
		}
	}
	return ""
}

// update accumulates each workload's downtime up to now and refreshes the ready counts.
func (t *tally) look(now time.Duration) {
	if now > t.at {
		for _, g := range t.order {
			if g.ready < g.wanted {
				g.below += now - t.at
			}
			if g.ready == 0 {
				g.down += now - t.at
			}
		}
		t.at = now
	}
	if t.world.Changes().Of[truth.Power] != t.power {
		t.recount()
	} else {
		t.follow()
	}
	for _, g := range t.order {
		g.lowest = min(g.lowest, g.ready)
	}
}

// applyPodChanges updates the ready counts from the pod changes since the last call.
func (t *tally) follow() {
	changes, now, known := t.world.Since(api.Pods, t.position)
	t.position = now
	if !known {
		t.recount()
		return
	}
	for _, c := range changes {
		if c.Was != nil {
			if g := t.counted[c.Was.GetUID()]; g != nil {
				g.ready--
				delete(t.counted, c.Was.GetUID())
			}
		}
		if pod, ok := c.Is.(*corev1.Pod); ok {
			t.add(pod)
		}
	}
}

// degradedWorkloads returns the workloads that dropped below their desired pod count, worst first.
func (t *tally) workloads() []Workload {
	list := []Workload{}
	absent := t.absent()
	for _, g := range t.order {
		if g.lowest >= g.wanted {
			continue
		}
		w := Workload{Name: g.name, Wanted: g.wanted, Lowest: g.lowest, Below: seconds(g.below), Down: seconds(g.down),
			Recovers: g.ready >= g.wanted, NotRescheduled: []Absent{}}
		if !w.Recovers {
			w.NotRescheduled = append(w.NotRescheduled, absent[g.name]...)
		}
		list = append(list, w)
	}
	slices.SortStableFunc(list, func(a, b Workload) int {
		return cmp.Or(cmp.Compare(a.bare(), b.bare()), cmp.Compare(b.Down, a.Down), cmp.Compare(b.Below, a.Below),
			cmp.Compare(b.Wanted-b.Lowest, a.Wanted-a.Lowest))
	})
	return list
}

func seconds(d time.Duration) float64 { return d.Round(100 * time.Millisecond).Seconds() }

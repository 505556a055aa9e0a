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

// tally counts the ready pods of every workload while a run goes on.
type tally struct {
	run      *runner.Run
	world    truth.World
	groups   map[string]*group
	order    []*group             // by name
	counted  map[types.UID]*group // the pods that count now
	above    map[types.UID]string // names of owners
	position uint64               // in the changes of pods
	power    uint64
	up       map[string]bool // machines with power
	at       time.Duration   // of the last look
}

// group is a workload with its pods.
type group struct {
	name          string
	operator      string // that of dump.OperatorOf
	wanted, ready int
	lowest        int
	below, down   time.Duration
}

// newTally begins to count. What the workloads have now is what they are held to.
func newTally(r *runner.Run) *tally {
	t := &tally{run: r, world: r.Cluster.World(), groups: map[string]*group{}, up: map[string]bool{},
		at: r.Now()}
	t.recount()
	for _, g := range t.groups { // any order: sorted below
		g.wanted, g.lowest = g.ready, g.ready
		t.order = append(t.order, g)
	}
	slices.SortFunc(t.order, func(a, b *group) int { return strings.Compare(a.name, b.name) })
	return t
}

// recount looks at all pods.
func (t *tally) recount() {
	t.counted, t.above = map[types.UID]*group{}, map[types.UID]string{}
	for _, g := range t.groups { // any order: each the same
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

// findOwners notes what each ReplicaSet belongs to, "" for nothing.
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

// workloadOf returns the name of what a pod belongs to, "" for what is bound to its node, and for Jobs.
func (t *tally) workloadOf(pod *corev1.Pod) string {
	owner := metav1.GetControllerOfNoCopy(pod)
	switch {
	case owner == nil:
		return nameOf("pod", pod.Namespace, pod.Name)
	case owner.Kind == "DaemonSet" || owner.Kind == "Node" || owner.Kind == "Job":
		return ""
	}
	if _, known := t.above[owner.UID]; !known && owner.Kind == "ReplicaSet" { // a rollout has made it
		t.findOwners()
	}
	if above := t.above[owner.UID]; above != "" {
		return above
	}
	return nameOf(owner.Kind, pod.Namespace, owner.Name)
}

// add counts a pod if it serves.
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

// serves reports whether Services send requests to a pod.
func serves(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// serving returns how many pods of Deployments and StatefulSets count now.
func (t *tally) serving() (n int) {
	for _, g := range t.order {
		if kind, _, _ := strings.Cut(g.name, "/"); kind == "deployment" || kind == "replicaset" || kind == "statefulset" {
			n += g.ready
		}
	}
	return n
}

// leader returns the machine of etcd's leader.
func (t *tally) leader() string {
	etcd := t.world.Etcd()
	for _, m := range etcd.Members {
		if m.Name == etcd.Leader {
			return m.Machine
		}
	}
	return ""
}

// look takes in what has changed until now.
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

// follow takes in the pods that have changed.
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

// workloads returns those that had too few pods for a while, the worst first.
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

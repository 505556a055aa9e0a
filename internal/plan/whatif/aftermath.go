package whatif

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// aftermath is what one run shows of the capacity: which pods do not run when the cluster has settled, and why.
type aftermath struct {
	Capacity
	*scene
	unmet   fwk.Resource // the requests of the pods that are stuck
	lacking []newNode    // that would take the pods without room
}

// scene is a run, with the cluster as it was before the loss.
type scene struct {
	*tally
	dump     *dump.Dump
	event    Event
	extra    []newNode // that the search has added
	features *fwk.Features
	nodes    []*corev1.Node
	pods     []*corev1.Pod
	was      map[types.UID]*corev1.Pod
	refused  map[types.UID]int  // how many pods each ReplicaSet could not create
	tight    map[types.UID]bool // budgets that allowed no eviction
}

// newAftermath notes the state of a run before the loss.
func newAftermath(t *tally, d *dump.Dump, e Event) *aftermath {
	s := &scene{tally: t, dump: d, event: e, features: fwk.FeaturesOf(d.Release()), pods: t.livePods(),
		nodes: objects[*corev1.Node](t, api.Nodes), was: map[types.UID]*corev1.Pod{}, refused: map[types.UID]int{},
		tight: map[types.UID]bool{}}
	for _, pod := range s.pods {
		s.was[pod.UID] = pod
	}
	for _, set := range objects[*appsv1.ReplicaSet](t, api.ReplicaSets) {
		s.refused[set.UID], _ = notCreated(set)
	}
	for _, budget := range objects[*policyv1.PodDisruptionBudget](t, api.PodDisruptionBudgets) {
		s.tight[budget.UID] = budget.Status.DisruptionsAllowed == 0
	}
	return &aftermath{scene: s, Capacity: Capacity{Extended: []Amount{}, Waiting: []Obstacle{}, Obstacles: []Obstacle{},
		Budgets: []Budget{}}}
}

func objects[T api.Object](t *tally, resource *api.Resource) (all []T) {
	for _, obj := range t.world.Objects(resource) {
		all = append(all, obj.(T))
	}
	return all
}

// livePods returns the pods that have not ended.
func (t *tally) livePods() []*corev1.Pod {
	return slices.DeleteFunc(objects[*corev1.Pod](t, api.Pods), func(pod *corev1.Pod) bool {
		return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
	})
}

// ownedBy reports whether the controller of a pod is of one of these kinds.
func ownedBy(pod *corev1.Pod, kinds ...string) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && slices.Contains(kinds, owner.Kind)
}

// ofItsNode reports whether a pod comes and goes with its node.
func ofItsNode(pod *corev1.Pod) bool { return ownedBy(pod, "DaemonSet", "Node") }

// notCreated returns how many pods the API server does not let a ReplicaSet create, and its answer.
func notCreated(set *appsv1.ReplicaSet) (int, string) {
	for _, c := range set.Status.Conditions {
		if c.Type == appsv1.ReplicaSetReplicaFailure && c.Status == corev1.ConditionTrue && set.Spec.Replicas != nil {
			return int(*set.Spec.Replicas - set.Status.Replicas), c.Message
		}
	}
	return 0, ""
}

// longestToleration is how long a pod may stay on a lost node for its replacement to count. chosen: twice the default.
const longestToleration = 2 * usualToleration

// settlesWithin is how long a cluster may take to replace what it can. It taints one node of a zone in 10 s
// (--node-eviction-rate), and a ReplicaSet that was refused waits up to 1000 s before it tries again.
func settlesWithin(nodes int) time.Duration {
	return time.Duration(10*nodes+longestToleration+1000) * time.Second
}

// settle plays on until all evictions are over and nothing has changed for a while. Then it counts the missing pods.
func (a *aftermath) settle() error {
	const quiet = 20 * time.Second // chosen: twice the scheduler's longest backoff
	lost := 0
	for _, node := range a.nodes {
		if !a.up[node.Name] {
			lost++
		}
	}
	end := scenario.LostAt + settlesWithin(lost)
	for was := (unsettled{}); a.controlled(); {
		is := a.unsettled()
		if is != was || is.coming > 0 || a.Settled == 0 {
			a.Settled = math.Floor((a.run.Now() - scenario.LostAt).Seconds())
		}
		if is == was && is.coming == 0 || a.run.Now() >= end || a.run.Ended() {
			break
		}
		was = is
		if err := a.run.Reach(a.run.Now() + quiet); err != nil {
			return err
		}
	}
	a.recount()
	a.findMissing()
	a.findRefused()
	a.findBudgets()
	a.sumUp()
	return nil
}

// controlled reports whether the control plane can still replace pods.
func (s *scene) controlled() bool {
	return s.world.Etcd().Quorum && (s.dump.Managed() || slices.ContainsFunc(s.dump.Masters(), func(name string) bool {
		return s.up[strings.TrimPrefix(name, "control-plane/")]
	}))
}

// unsettled counts the pods that may still change.
type unsettled struct {
	coming            int // still to be evicted, to be created, or to take the place of preempted ones
	pending, starting int
}

func (s *scene) unsettled() (n unsettled) {
	taint := &corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}
	for _, pod := range s.livePods() {
		node := pod.Spec.NodeName
		switch {
		case ofItsNode(pod) || pod.DeletionTimestamp != nil:
		case node == "" && pod.Status.NominatedNodeName != "":
			n.coming++
		case node == "":
			n.pending++
		case !s.up[node]:
			if t := api.Tolerating(pod.Spec.Tolerations, taint); t == nil ||
				t.TolerationSeconds != nil && *t.TolerationSeconds <= longestToleration {
				n.coming++
			}
		case !serves(pod):
			n.starting++
		}
	}
	for _, set := range objects[*appsv1.ReplicaSet](s.tally, api.ReplicaSets) {
		// Terminating pods leave a quota when their grace period is over. Only count/pods counts them for ever.
		if missing, why := notCreated(set); !strings.Contains(why, "requested: count/pods") {
			n.coming += max(missing-s.refused[set.UID], 0)
		}
	}
	return n
}

// sumUp compares what the workloads requested before the loss with what the nodes that are left have. A node counts if
// it is not cordoned and some workload may run on it. Pods on nodes that do not count stay there, and are left out.
func (a *aftermath) sumUp() {
	var left, requested fwk.Resource
	counts := map[string]bool{}
	for _, node := range a.nodes {
		if a.up[node.Name] && !node.Spec.Unschedulable && !dump.Reserved(node) && a.tolerated(node) {
			has := fwk.NewResource(node.Status.Allocatable)
			left.Add(&has, 1)
			left.AllowedPodNumber += has.AllowedPodNumber
			counts[node.Name] = true
		}
	}
	for _, pod := range a.pods {
		node, requests := pod.Spec.NodeName, fwk.PodRequests(&pod.Spec, a.features, false)
		switch {
		case ofItsNode(pod) && counts[node]:
			left.Add(&requests, -1)
			left.AllowedPodNumber--
		case ofItsNode(pod):
		case node == "":
			a.Pending++
		case counts[node] || !a.up[node]:
			requested.Add(&requests, 1)
			requested.AllowedPodNumber++
		}
	}
	amount := func(name corev1.ResourceName, unit float64) Amount {
		in := func(r *fwk.Resource) float64 { return math.Round(float64(r.Of(name))/unit*1000) / 1000 }
		return Amount{Requested: in(&requested), Left: in(&left), Stuck: in(&a.unmet)}
	}
	a.CPU, a.Memory = amount(corev1.ResourceCPU, 1000), amount(corev1.ResourceMemory, 1<<30)
	a.Pods = amount(corev1.ResourcePods, 1)
	for _, s := range requested.Scalar {
		if one := amount(s.Name, 1); one.Requested > 0 {
			one.Name = string(s.Name)
			a.Extended = append(a.Extended, one)
		}
	}
}

// tolerated reports whether a node has no taint, or the pod of some workload tolerates its taints.
func (s *scene) tolerated(node *corev1.Node) bool {
	lets := func(tolerations []corev1.Toleration) bool {
		_, repels := fwk.FindUntoleratedTaint(node.Spec.Taints, tolerations)
		return !repels
	}
	return lets(nil) || slices.ContainsFunc(s.pods, func(p *corev1.Pod) bool {
		return !ofItsNode(p) && lets(p.Spec.Tolerations)
	})
}

// note adds an obstacle to a list, or adds its pods to the entry with the same rule and workload.
func note(all *[]Obstacle, o Obstacle) {
	i := slices.IndexFunc(*all, func(is Obstacle) bool { return is.Rule == o.Rule && is.Workload == o.Workload })
	if i < 0 {
		*all = append(*all, o)
	} else {
		(*all)[i].Pods += o.Pods
	}
}

// obstacle returns an Obstacle for one pod. Unlike the tally it names Jobs: their pods need room, too.
func (s *scene) obstacle(pod *corev1.Pod, rule, why string) Obstacle {
	name := s.workloadOf(pod)
	if name == "" {
		name = nameOf("job", pod.Namespace, metav1.GetControllerOfNoCopy(pod).Name)
	}
	return Obstacle{Rule: rule, Workload: name, Pods: 1, Why: why}
}

// stuck counts a pod that more nodes do not help.
func (a *aftermath) stuck(pod *corev1.Pod, rule, why string) {
	a.count(&pod.Spec, a.obstacle(pod, rule, why))
}

func (a *aftermath) count(pod *corev1.PodSpec, o Obstacle) {
	requests := fwk.PodRequests(pod, a.features, false)
	a.unmet.Add(&requests, int64(o.Pods))
	a.unmet.AllowedPodNumber += int64(o.Pods)
	a.Stuck += o.Pods
	note(&a.Obstacles, o)
}

// findMissing goes through the pods that do not run although they did before the loss, or that replace such pods.
func (a *aftermath) findMissing() {
	var waiting, earlier, held []*corev1.Pod
	now, controlled := map[types.UID]bool{}, a.controlled()
	for _, pod := range a.livePods() {
		now[pod.UID] = true
		node, old := pod.Spec.NodeName, a.was[pod.UID]
		switch lost := node != "" && !a.up[node]; {
		case ofItsNode(pod):
		case node == "" && old != nil:
			earlier = append(earlier, pod)
		case node == "" && cmp.Or(pod.Spec.SchedulerName, corev1.DefaultSchedulerName) != corev1.DefaultSchedulerName:
			a.stuck(pod, "scheduler", "its scheduler, "+pod.Spec.SchedulerName+", does not run in the copy")
		case node == "":
			waiting = append(waiting, pod)
		case lost && !controlled:
			a.stuck(pod, "control plane", "etcd has no quorum or no control plane node is left, so no pod is replaced")
		case lost && metav1.GetControllerOfNoCopy(pod) == nil:
			a.stuck(pod, "no controller", a.why(pod))
		case lost && pod.DeletionTimestamp == nil:
			a.stuck(pod, "not evicted", a.whyNotEvicted(pod))
		case lost && ownedBy(pod, "StatefulSet"):
			a.stuck(pod, "StatefulSet", "its pod stays Terminating until the node is deleted or has the taint "+
				corev1.TaintNodeOutOfService)
			held = append(held, pod)
		case lost || old != nil || serves(pod) || pod.DeletionTimestamp != nil:
		case api.UsesClaim(pod, ""):
			a.stuck(pod, "volume", "its new pod has a node, but does not start while its volume is attached to a lost one")
		default:
			a.stuck(pod, "not ready", a.why(pod))
		}
	}
	for _, pod := range a.pods {
		bare := metav1.GetControllerOfNoCopy(pod) == nil
		switch node := pod.Spec.NodeName; {
		case now[pod.UID] || node == "" || pod.DeletionTimestamp != nil || ofItsNode(pod) || ownedBy(pod, "Job"):
		case a.up[node]: // nothing but preemption removes a pod from a healthy node here
			a.Preempted++
			if bare { // with enough room it would still run
				waiting = append(waiting, pod)
			}
		case bare:
			a.stuck(pod, "no controller", unreplaced(dump.OperatorOf(pod)))
		}
	}
	if len(waiting)+len(held) > 0 {
		a.findRoom(waiting, earlier, held)
	}
}

// findRefused counts the pods that the API server does not let ReplicaSets create.
func (a *aftermath) findRefused() {
	for _, set := range objects[*appsv1.ReplicaSet](a.tally, api.ReplicaSets) {
		missing, why := notCreated(set)
		missing -= a.refused[set.UID]
		if missing <= 0 {
			continue
		}
		rule := "admission"
		if _, quota, is := strings.Cut(why, "exceeded quota"); is {
			rule, why = "quota", "exceeded quota"+quota
		}
		a.count(&set.Spec.Template.Spec, Obstacle{Rule: rule, Pods: missing, Why: why,
			Workload: cmp.Or(a.above[set.UID], nameOf("ReplicaSet", set.Namespace, set.Name))})
	}
}

// findBudgets lists the budgets that keep running pods on their nodes.
func (a *aftermath) findBudgets() {
	for _, b := range objects[*policyv1.PodDisruptionBudget](a.tally, api.PodDisruptionBudgets) {
		if b.Status.DisruptionsAllowed == 0 && b.Status.CurrentHealthy > 0 {
			a.Budgets = append(a.Budgets, Budget{api.KeyOf(b).String(), wants(b), a.tight[b.UID]})
		}
	}
}

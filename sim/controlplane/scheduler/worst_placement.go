package scheduler

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// WorstPlacement replaces the scheduler's random choices while a cluster is set up, so that each workload has as many pods as possible
// on the nodes that are about to fail. It is not part of the real kube-scheduler. All schedulers of a cluster share one.
//
// Two things are random in a real cluster: which of the nodes with the highest score gets a pod, and in which order
// the pods of different workloads arrive. So each pod is scored as if the pods of its controller had arrived before all other
// new pods, and a tie goes to a failing node. Filters and scores are the usual ones, so a real scheduler can give each
// workload its placement, although not necessarily all of them at once.
//
// If other new pods have taken the room that a pod needed for this, IsCrowdedOut reports it. Another run, with the pod's
// controller listed in only, then gives it that room. That list can also name a single pod of a StatefulSet. The set's other pods then
// leave the failing nodes to it.
type WorstPlacement struct {
	// IsForDrain is set if the failing nodes will be drained instead of lost.
	IsForDrain bool

	failingNodes map[string]bool
	only         []string
	ended        bool
	newPods      []newPod // in the order in which they were first scheduled
	isNewPod     map[types.UID]bool
	crowdedOut   map[types.UID]bool
}

// newPod is a pod that was scheduled under a WorstPlacement.
type newPod struct {
	uid        types.UID
	name       string // as returned by podName
	controller string
}

// NewWorstPlacement returns the worst placement for a failure of the named nodes. If only is not empty, it applies only to
// the pods of these controllers, named as by ControllerName, or to these pods, named as pod/NAMESPACE/NAME. All other pods avoid the
// failing nodes.
func NewWorstPlacement(failingNodes, only []string) *WorstPlacement {
	w := &WorstPlacement{failingNodes: map[string]bool{}, only: only, isNewPod: map[types.UID]bool{},
		crowdedOut: map[types.UID]bool{}}
	for _, name := range failingNodes {
		w.failingNodes[name] = true
	}
	return w
}

// End makes the schedulers place all further pods as usual.
func (w *WorstPlacement) End() { w.ended = true }

// UnmatchedControllers returns the entries of only for which no pod has been scheduled under the worst placement.
func (w *WorstPlacement) UnmatchedControllers() []string {
	return slices.DeleteFunc(slices.Clone(w.only), func(entry string) bool {
		return slices.ContainsFunc(w.newPods, func(pod newPod) bool { return pod.controller == entry || pod.name == entry })
	})
}

// Keeps reports whether a scale-down should delete other pods before this one. The relative ages of new pods are random as well, so
// the worst case keeps those on failing nodes. w may be nil.
func (w *WorstPlacement) Keeps(pod *corev1.Pod) bool {
	return w != nil && !w.ended && w.isNewPod[pod.UID] && w.failingNodes[pod.Spec.NodeName]
}

// IsCrowdedOut reports whether other new pods kept a pod from a failing node, or from every node.
func (w *WorstPlacement) IsCrowdedOut(pod *corev1.Pod) bool { return w.crowdedOut[pod.UID] }

// IsSparedBySibling reports whether a new pod is on a safe node, while a pod of its controller has got a failing node or was crowded out
// of one. A real scheduler might have placed them the other way around. all holds the pods of the cluster.
func (w *WorstPlacement) IsSparedBySibling(pod *corev1.Pod, all []*corev1.Pod) bool {
	if !w.isNewPod[pod.UID] || w.failingNodes[pod.Spec.NodeName] {
		return false
	}
	return slices.ContainsFunc(all, func(other *corev1.Pod) bool {
		couldFail := w.isNewPod[other.UID] && w.failingNodes[other.Spec.NodeName] || w.IsCrowdedOut(other)
		return couldFail && ControllerName(other) == ControllerName(pod)
	})
}

// IsNew reports whether a pod was scheduled under the worst placement.
func (w *WorstPlacement) IsNew(pod *corev1.Pod) bool { return w.isNewPod[pod.UID] }

// ControllersFollowedBy returns the other controllers whose new pods attract a pod through its pod affinity, sorted by name. The pod may
// reach a failing node only if they do, too. all holds the pods of the cluster.
func (w *WorstPlacement) ControllersFollowedBy(pod *corev1.Pod, all []*corev1.Pod) []string {
	info := fwk.NewPodInfo(pod, &fwk.Features{}, nil)
	var names []string
	for _, other := range all {
		if w.IsNew(other) && hasAffinityTo(info, other) && ControllerName(other) != ControllerName(pod) {
			names = append(names, ControllerName(other))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// HasCrowdedOutPods reports whether IsCrowdedOut is true for any pod, including pods that have been deleted since.
func (w *WorstPlacement) HasCrowdedOutPods() bool { return len(w.crowdedOut) > 0 }

// ControllerName returns a pod's controller as KIND/NAMESPACE/NAME, such as replicaset/shop/web-5d9c7b. A pod without a
// controller stands for itself.
func ControllerName(pod *corev1.Pod) string {
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil {
		return strings.ToLower(owner.Kind) + "/" + pod.Namespace + "/" + owner.Name
	}
	return podName(pod)
}

func podName(pod *corev1.Pod) string { return "pod/" + pod.Namespace + "/" + pod.Name }

// appliesTo reports whether a pod is to get a failing node if it can.
func (w *WorstPlacement) appliesTo(pod *corev1.Pod) bool {
	return len(w.only) == 0 || slices.Contains(w.only, ControllerName(pod)) || slices.Contains(w.only, podName(pod))
}

// namesPodOf reports whether the controller is a StatefulSet, and one of its pods is listed by name in w.only.
func (w *WorstPlacement) namesPodOf(controller string) bool {
	set, isStatefulSet := strings.CutPrefix(controller, "statefulset/")
	return isStatefulSet && slices.ContainsFunc(w.only, func(entry string) bool {
		ordinal, found := strings.CutPrefix(entry, "pod/"+set+"-")
		return found && strings.Trim(ordinal, "0123456789") == ""
	})
}

// worstNode returns the node for a pod under the worst placement. It returns nil if the pod is to be scheduled as usual,
// which includes a pod that fits nowhere.
func (s *Scheduler) worstNode(pod *fwk.PodInfo) *fwk.NodeInfo {
	w := s.options.WorstPlacement
	if w == nil || w.ended {
		return nil
	}
	controller := ControllerName(pod.Pod)
	if !w.isNewPod[pod.Pod.UID] {
		w.isNewPod[pod.Pod.UID] = true
		w.newPods = append(w.newPods, newPod{uid: pod.Pod.UID, name: podName(pod.Pod), controller: controller})
	}
	if strings.HasPrefix(controller, "daemonset/") { // such a pod is made for one node
		return nil
	}
	actual := s.rankNodes(pod)
	if w.IsForDrain && avoidsDrainedNodes(pod.Pod) || !w.appliesTo(pod.Pod) && !w.namesPodOf(controller) {
		return cmp.Or(actual.first(w.survives), actual.first(w.fails))
	}
	var ifFirst rankedNodes
	s.cache.WithoutPods(w.newPodsOfOthers(controller), func() { ifFirst = s.rankNodes(pod) })

	possible := ifFirst.best()
	if len(pod.PreferredAffinity) > 0 { // such a pod follows other pods, so arriving after them may be worse
		possible = append(possible, actual.best()...)
	}
	if !w.appliesTo(pod.Pod) {
		return w.chooseSafest(pod, possible, actual)
	}
	node := w.choose(possible, actual)
	couldFail := possible.first(w.fails) != nil
	delete(w.crowdedOut, pod.Pod.UID) // an earlier attempt may have failed
	if len(possible) > 0 && (node == nil || couldFail && w.survives(node)) {
		w.crowdedOut[pod.Pod.UID] = true
	}
	return node
}

// avoidsDrainedNodes reports whether the worst case puts a pod on a node that is not drained. That holds for a Job's pod: once
// finished, it can make a PDB that selects it fail to sync, and a drain would delete it. A pod with a claim is an exception,
// because its node determines where the volume is created, and thus where other pods must run.
func avoidsDrainedNodes(pod *corev1.Pod) bool {
	hasClaim := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
	return strings.HasPrefix(ControllerName(pod), "job/") && !hasClaim
}

// choose returns the worst of the possible nodes on which a pod actually fits. If it fits on none of them, choose returns
// the worst of the nodes with the best actual score, or nil if it fits nowhere.
func (w *WorstPlacement) choose(possible, actual rankedNodes) *fwk.NodeInfo {
	// Always try the same failing node first, to concentrate the pods on it: the nodes of a zone are not all evicted at once.
	failing := possible.first(func(node *fwk.NodeInfo) bool { return w.fails(node) && actual.contains(node) })
	return cmp.Or(failing, actual.first(possible.contains), actual.best().first(w.fails), actual.first(w.survives))
}

// chooseSafest returns one of the possible nodes for a pod that should leave the failing nodes to another pod of its StatefulSet, or nil
// if it fits nowhere. It also avoids the zones of the failing nodes, because spreading would keep the other pod out of them. If the pods
// have affinity to each other, it prefers these zones instead.
func (w *WorstPlacement) chooseSafest(pod *fwk.PodInfo, possible, actual rankedNodes) *fwk.NodeInfo {
	zoneOf := func(node *fwk.NodeInfo) string { return node.Node().Labels[corev1.LabelTopologyZone] }
	failingZones := map[string]bool{}
	for _, n := range actual {
		if w.fails(n.node) {
			failingZones[zoneOf(n.node)] = true
		}
	}
	candidates := slices.DeleteFunc(slices.Clone(possible), func(n rankedNode) bool { return !actual.contains(n.node) })
	if len(candidates) == 0 {
		candidates = actual.best()
	}
	staysTogether := hasAffinityTo(pod, pod.Pod)
	preferred := candidates.first(func(node *fwk.NodeInfo) bool { return w.survives(node) && failingZones[zoneOf(node)] == staysTogether })
	return cmp.Or(preferred, candidates.first(w.survives), candidates.first(w.fails))
}

// hasAffinityTo reports whether a required or preferred pod affinity term of pod selects other. Of the labels of other's namespace, only
// its name is considered.
func hasAffinityTo(pod *fwk.PodInfo, other *corev1.Pod) bool {
	namespaceLabels := map[string]string{corev1.LabelMetadataName: other.Namespace}
	selects := func(term fwk.AffinityTerm) bool { return term.Matches(other, namespaceLabels) }
	return slices.ContainsFunc(pod.RequiredAffinity, selects) ||
		slices.ContainsFunc(pod.PreferredAffinity, func(term fwk.WeightedAffinityTerm) bool { return selects(term.AffinityTerm) })
}

func (w *WorstPlacement) fails(node *fwk.NodeInfo) bool { return w.failingNodes[node.Name()] }

func (w *WorstPlacement) survives(node *fwk.NodeInfo) bool { return !w.fails(node) }

// newPodsOfOthers returns the new pods that do not belong to the given controller.
func (w *WorstPlacement) newPodsOfOthers(controller string) []types.UID {
	var others []types.UID
	for _, pod := range w.newPods {
		if pod.controller != controller {
			others = append(others, pod.uid)
		}
	}
	return others
}

// rankedNode is a node on which a pod fits, with its score for that pod.
type rankedNode struct {
	node  *fwk.NodeInfo
	score int64
}

// rankedNodes is a list of nodes, highest score first. Nodes with the same score are in reverse order of their names.
type rankedNodes []rankedNode

// rankNodes returns all nodes on which a pod fits. Unlike a scheduling cycle, it does not stop at a sample of a large cluster.
func (s *Scheduler) rankNodes(pod *fwk.PodInfo) rankedNodes {
	state := &fwk.CycleState{}
	nodes := s.cache.Nodes()
	allowed, _, status := s.framework.RunPreFilterPlugins(state, pod)
	if status != nil {
		return nil
	}
	var feasible []*fwk.NodeInfo
	for _, node := range nodes {
		if allowed != nil && !slices.Contains(allowed, node.Name()) {
			continue
		}
		if s.framework.RunFilterPluginsWithNominatedPods(state, pod, node) == nil {
			feasible = append(feasible, node)
		}
	}
	if len(feasible) == 0 {
		return nil
	}
	var ranked rankedNodes
	for i, score := range s.framework.RunScorePlugins(state, pod, feasible) {
		ranked = append(ranked, rankedNode{node: feasible[i], score: score})
	}
	slices.SortFunc(ranked, func(a, b rankedNode) int {
		return cmp.Or(cmp.Compare(b.score, a.score), strings.Compare(b.node.Name(), a.node.Name()))
	})
	return ranked
}

// best returns the nodes that share the highest score.
func (r rankedNodes) best() rankedNodes {
	var best rankedNodes
	for _, n := range r {
		if n.score == r[0].score {
			best = append(best, n)
		}
	}
	return best
}

// first returns the first node that matches, or nil if none does.
func (r rankedNodes) first(matches func(*fwk.NodeInfo) bool) *fwk.NodeInfo {
	for _, n := range r {
		if matches(n.node) {
			return n.node
		}
	}
	return nil
}

func (r rankedNodes) contains(node *fwk.NodeInfo) bool {
	return slices.ContainsFunc(r, func(n rankedNode) bool { return n.node == node })
}

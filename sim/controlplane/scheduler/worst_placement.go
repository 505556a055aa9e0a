package scheduler

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// WorstPlacement replaces the scheduler's random choices while a cluster is set up, so that each workload has as many pods as possible on
// the nodes that are about to fail. It is not part of the real kube-scheduler. All schedulers of a cluster share one. The pods scheduled
// under it are called new pods.
//
// Two things are random in a real cluster: which of the nodes with the highest score gets a pod, and in which order the pods of different
// workloads arrive. So each pod is scored as if the pods of its controller had arrived before all other new pods, and a tie goes to a
// failing node. Filters and scores are the usual ones, so a real scheduler can give each workload its placement, although not necessarily
// all of them at once.
//
// If other new pods have taken the room that a pod needed, IsCrowdedOut reports it. Another run, which passes the pod's controller to
// NewWorstPlacement, then gives it that room. A single pod of a StatefulSet can be passed instead, in which case the set's other pods avoid
// the failing nodes until a rolling update has replaced that pod. With pod affinity, the worst case also depends on other workloads; see
// AffinityAlternatives.
type WorstPlacement struct {
	// IsForDrain is set if the failing nodes will be drained instead of lost.
	IsForDrain bool

	failingNodes         map[string]bool
	targetWorkloads      []string // the controllers and pods passed to NewWorstPlacement, with any PlaceFirstPrefix or PlaceBesidePrefix prefix removed
	workloadsPlacedFirst []string // the controllers listed with PlaceFirstPrefix or PlaceBesidePrefix, which are scheduled first
	workloadsPlacedLater []string // the controllers and pods listed without PlaceFirstPrefix or PlaceBesidePrefix
	workloadsNearFailure []string // the controllers listed with PlaceBesidePrefix
	ended                bool
	trackedPods          []*trackedPod // in the order in which they were first scheduled
	trackedPodByUID      map[types.UID]*trackedPod
	crowdedOutPods       map[types.UID]bool
	firstPodPlacedAt     map[string]sim.Time // when the first pod of each controller got a node
	waitingSince         map[string]sim.Time // when a pod of each controller was first postponed
}

// trackedPod is a pod that was scheduled under a WorstPlacement.
type trackedPod struct {
	info            *fwk.PodInfo
	controller      string
	node            string             // the node last chosen for the pod, or ""
	affinity        []fwk.AffinityTerm // the pod's required and preferred pod affinity terms
	namespaceLabels map[string]string
}

// NewWorstPlacement returns the worst placement for a failure of the named nodes. A non-empty "only" list restricts it to the listed
// controllers (named as by ControllerName) and pods (pod/NAMESPACE/NAME); all other pods then avoid the failing nodes. A controller's name
// can have the prefix PlaceFirstPrefix or PlaceBesidePrefix.
func NewWorstPlacement(failingNodes, only []string) *WorstPlacement {
	w := &WorstPlacement{
		failingNodes:     map[string]bool{},
		trackedPodByUID:  map[types.UID]*trackedPod{},
		crowdedOutPods:   map[types.UID]bool{},
		firstPodPlacedAt: map[string]sim.Time{},
		waitingSince:     map[string]sim.Time{},
	}
	for _, entry := range only {
		prefix, name := CutPlacementPrefix(entry)
		w.targetWorkloads = append(w.targetWorkloads, name)
		if prefix != "" {
			w.workloadsPlacedFirst = append(w.workloadsPlacedFirst, name)
		} else {
			w.workloadsPlacedLater = append(w.workloadsPlacedLater, name)
		}
		if prefix == PlaceBesidePrefix {
			w.workloadsNearFailure = append(w.workloadsNearFailure, name)
		}
	}
	for _, name := range failingNodes {
		w.failingNodes[name] = true
	}
	return w
}

// End makes the schedulers place all further pods as usual.
func (w *WorstPlacement) End() { w.ended = true }

// UnmatchedControllers returns the names passed to NewWorstPlacement that match no pod scheduled under the worst placement.
func (w *WorstPlacement) UnmatchedControllers() []string {
	return slices.DeleteFunc(slices.Clone(w.targetWorkloads), func(entry string) bool {
		return slices.ContainsFunc(w.trackedPods, func(pod *trackedPod) bool { return pod.controller == entry || qualifiedPodName(pod.info.Pod) == entry })
	})
}

// KeepsOnScaleDown reports whether a scale-down should delete other pods before this one. The relative ages of new pods are random as well,
// so the worst case keeps those on failing nodes. w may be nil.
func (w *WorstPlacement) KeepsOnScaleDown(pod *corev1.Pod) bool {
	return w != nil && !w.ended && w.TracksPod(pod) && w.failingNodes[pod.Spec.NodeName]
}

// IsCrowdedOut reports whether other pods scheduled under the worst placement kept this pod off the failing nodes, or made it
// unschedulable.
func (w *WorstPlacement) IsCrowdedOut(pod *corev1.Pod) bool { return w.crowdedOutPods[pod.UID] }

// IsOnFailingNode reports whether a pod is on a node that will fail, regardless of how it was scheduled.
func (w *WorstPlacement) IsOnFailingNode(pod *corev1.Pod) bool {
	return w.failingNodes[pod.Spec.NodeName]
}

// IsPlacedOffFailingNodes reports whether a pod is on a surviving node, although it was scheduled while w favoured the nodes that will fail.
func (w *WorstPlacement) IsPlacedOffFailingNodes(pod *corev1.Pod) bool {
	return w.TracksPod(pod) && !w.failingNodes[pod.Spec.NodeName]
}

// CouldSwapWithFailingSibling reports whether a pod avoided the failing nodes (see IsPlacedOffFailingNodes) while another pod of its
// controller was placed on one or was crowded out. A real scheduler might have swapped the two. all holds the pods of the cluster.
func (w *WorstPlacement) CouldSwapWithFailingSibling(pod *corev1.Pod, all []*corev1.Pod) bool {
	if !w.IsPlacedOffFailingNodes(pod) {
		return false
	}
	return slices.ContainsFunc(all, func(other *corev1.Pod) bool {
		couldFail := w.TracksPod(other) && w.failingNodes[other.Spec.NodeName] || w.IsCrowdedOut(other)
		return couldFail && ControllerName(other) == ControllerName(pod)
	})
}

// TracksPod reports whether a pod was scheduled under the worst placement.
func (w *WorstPlacement) TracksPod(pod *corev1.Pod) bool { return w.trackedPodByUID[pod.UID] != nil }

// HasCrowdedOutPods reports whether IsCrowdedOut is true for any pod, including pods that have been deleted since.
func (w *WorstPlacement) HasCrowdedOutPods() bool { return len(w.crowdedOutPods) > 0 }

// ControllerName returns a pod's controller as KIND/NAMESPACE/NAME, such as replicaset/shop/web-5d9c7b. For a pod without a controller, it
// returns pod/NAMESPACE/NAME.
func ControllerName(pod *corev1.Pod) string {
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil {
		return strings.ToLower(owner.Kind) + "/" + pod.Namespace + "/" + owner.Name
	}
	return qualifiedPodName(pod)
}

func qualifiedPodName(pod *corev1.Pod) string { return "pod/" + pod.Namespace + "/" + pod.Name }

// appliesTo reports whether a pod should be placed on a failing node if possible.
func (w *WorstPlacement) appliesTo(pod *corev1.Pod) bool {
	return len(w.targetWorkloads) == 0 || slices.Contains(w.targetWorkloads, ControllerName(pod)) ||
		slices.Contains(w.targetWorkloads, qualifiedPodName(pod)) || w.hasReplacedTargetPod(ControllerName(pod))
}

// hasReplacedTargetPod reports whether a pod of the StatefulSet is listed by name in w.targetWorkloads, and has been scheduled for the
// second time. The pods that a rolling update replaces after it cannot take its place.
func (w *WorstPlacement) hasReplacedTargetPod(controller string) bool {
	if !w.targetsPodOfStatefulSet(controller) {
		return false
	}
	_, replacement := w.firstReplacedPod(controller)
	return replacement != nil && slices.Contains(w.targetWorkloads, qualifiedPodName(replacement.info.Pod))
}

// firstReplacedPod returns the two versions of the pod with which a rolling update of a StatefulSet has begun. Both are nil unless a pod
// has been scheduled twice under the worst placement.
func (w *WorstPlacement) firstReplacedPod(controller string) (old, replacement *trackedPod) {
	byName := map[string]*trackedPod{}
	for _, p := range w.trackedPods {
		if p.controller != controller {
			continue
		}
		if old := byName[p.info.Pod.Name]; old != nil {
			return old, p
		}
		byName[p.info.Pod.Name] = p
	}
	return nil, nil
}

// PodsRepelledByOldRevision returns the pods with which rolling updates of StatefulSets have begun, if the update changes the set's pod
// anti-affinity, and an old pod on a failing node may have kept the new one away. If such a pod is passed to NewWorstPlacement, it is on the
// failing nodes from the start, and the others can follow it there.
func (w *WorstPlacement) PodsRepelledByOldRevision() []*corev1.Pod {
	var sets []string
	for _, p := range w.trackedPods {
		affinity := p.info.Pod.Spec.Affinity
		repels := w.failingNodes[p.node] && affinity != nil && affinity.PodAntiAffinity != nil
		if repels && strings.HasPrefix(p.controller, "statefulset/") && !slices.Contains(sets, p.controller) {
			sets = append(sets, p.controller)
		}
	}
	var pods []*corev1.Pod
	for _, set := range sets {
		old, replacement := w.firstReplacedPod(set)
		if old != nil && !w.failingNodes[replacement.node] &&
			!equality.Semantic.DeepEqual(old.info.Pod.Spec.Affinity, replacement.info.Pod.Spec.Affinity) {
			pods = append(pods, replacement.info.Pod)
		}
	}
	return pods
}

// targetsPodOfStatefulSet reports whether the controller is a StatefulSet, and one of its pods is listed by name in w.targetWorkloads.
func (w *WorstPlacement) targetsPodOfStatefulSet(controller string) bool {
	set, isStatefulSet := strings.CutPrefix(controller, "statefulset/")
	return isStatefulSet && slices.ContainsFunc(w.targetWorkloads, func(entry string) bool {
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
	p := w.trackedPodByUID[pod.Pod.UID]
	if p == nil {
		p = &trackedPod{info: pod, controller: ControllerName(pod.Pod), affinity: allTerms(pod.RequiredAffinity, pod.PreferredAffinity)}
		if namespace, ok := s.informers.namespaces.GetByName("", pod.Pod.Namespace); ok {
			p.namespaceLabels = namespace.Labels
		}
		w.trackedPodByUID[pod.Pod.UID] = p
		w.trackedPods = append(w.trackedPods, p)
	}
	if isDaemonSet(p.controller) { // a DaemonSet pod is already pinned to its node
		return nil
	}
	p.info = pod
	node := s.chooseWorstNode(w, p)
	if node == nil {
		return nil
	}
	p.node = node.Name()
	if _, hasArrived := w.firstPodPlacedAt[p.controller]; !hasArrived {
		w.firstPodPlacedAt[p.controller] = s.kernel.Now()
	}
	return node
}

func isDaemonSet(controller string) bool { return strings.HasPrefix(controller, "daemonset/") }

// chooseWorstNode returns the node for a new pod, or nil if it fits nowhere, and records whether the pod was crowded out.
func (s *Scheduler) chooseWorstNode(w *WorstPlacement, p *trackedPod) *fwk.NodeInfo {
	pod, controller := p.info, p.controller
	actual := s.rankNodes(pod)
	if w.IsForDrain && avoidsDrainedNodes(pod.Pod) || !w.appliesTo(pod.Pod) && !w.targetsPodOfStatefulSet(controller) {
		return cmp.Or(actual.first(w.isSurvivingNode), actual.first(w.isFailingNode))
	}
	possible := s.bestNodesIgnoringOthers(pod, controller)
	// Also consider scheduling the pod after the pods that attract it through affinity, which may give a worse placement.
	if attracting := w.attractingControllers(p); len(attracting) > 0 {
		possible = append(possible, s.bestNodesIgnoringOthers(pod, append(attracting, controller)...)...)
	}
	switch {
	case !w.appliesTo(pod.Pod):
		return w.chooseSafest(p, possible, actual)
	case slices.Contains(w.workloadsNearFailure, controller):
		return w.chooseNodeNearFailure(fittingNodes(possible, actual), s.cache.Nodes())
	}
	node := w.chooseWorstFittingNode(possible, actual)
	couldFail := possible.first(w.isFailingNode) != nil || s.isCrowdedOutByVolumes(w, p)
	delete(w.crowdedOutPods, pod.Pod.UID) // clear the result of any earlier scheduling attempt
	if len(possible) > 0 && (node == nil || couldFail && w.isSurvivingNode(node)) {
		w.crowdedOutPods[pod.Pod.UID] = true
	}
	return node
}

// avoidsDrainedNodes reports whether the worst case keeps a pod off the drained nodes. That holds for a Job's pod: once finished, it can
// break the sync of a PDB that selects it, but only if the drain does not delete it. A pod with a claim is an exception, because its node
// determines where the volume is created, and thus where other pods must run.
func avoidsDrainedNodes(pod *corev1.Pod) bool {
	hasClaim := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
	return strings.HasPrefix(ControllerName(pod), "job/") && !hasClaim
}

// chooseWorstFittingNode picks a node for a pod, preferring a failing one. possible holds the nodes that could score best if pods arrived
// in another order, and actual ranks the nodes on which the pod fits now. The result is a node in both lists, or else one with the best
// score in actual, or nil if the pod fits nowhere.
func (w *WorstPlacement) chooseWorstFittingNode(possible, actual rankedNodes) *fwk.NodeInfo {
	// Always try the same failing node first, to concentrate the pods on it: the nodes of a zone are not all evicted at once.
	failing := possible.first(func(node *fwk.NodeInfo) bool { return w.isFailingNode(node) && actual.contains(node) })
	return cmp.Or(failing, actual.first(possible.contains), actual.best().first(w.isFailingNode), actual.first(w.isSurvivingNode))
}

// chooseSafest returns one of the possible nodes for a pod that should leave the failing nodes to another pod of its StatefulSet, or nil
// if it fits nowhere. It also avoids the zones of the failing nodes, because spreading would keep the other pod out of them. If the pods
// have affinity to each other, it prefers these zones instead.
func (w *WorstPlacement) chooseSafest(pod *trackedPod, possible, actual rankedNodes) *fwk.NodeInfo {
	zoneOf := func(node *fwk.NodeInfo) string { return node.Node().Labels[corev1.LabelTopologyZone] }
	failingZones := map[string]bool{}
	for _, n := range actual {
		if w.isFailingNode(n.node) {
			failingZones[zoneOf(n.node)] = true
		}
	}
	candidates := fittingNodes(possible, actual)
	staysTogether := pod.hasAffinityTo(pod)
	preferred := candidates.first(func(node *fwk.NodeInfo) bool {
		return w.isSurvivingNode(node) && failingZones[zoneOf(node)] == staysTogether
	})
	return cmp.Or(preferred, candidates.first(w.isSurvivingNode), candidates.first(w.isFailingNode))
}

func (w *WorstPlacement) isFailingNode(node *fwk.NodeInfo) bool { return w.failingNodes[node.Name()] }

func (w *WorstPlacement) isSurvivingNode(node *fwk.NodeInfo) bool { return !w.isFailingNode(node) }

// bestNodesIgnoringOthers returns the highest-scoring nodes for a pod, ignoring the pods scheduled under the worst placement that do not
// belong to the given controllers.
func (s *Scheduler) bestNodesIgnoringOthers(pod *fwk.PodInfo, controllers ...string) rankedNodes {
	var others []types.UID
	for _, other := range s.options.WorstPlacement.trackedPods {
		if !slices.Contains(controllers, other.controller) {
			others = append(others, other.info.Pod.UID)
		}
	}
	var ranked rankedNodes
	s.cache.RunWithPodsHidden(others, func() { ranked = s.rankNodes(pod) })
	return ranked.best()
}

// fittingNodes returns the nodes in possible that are also in actual, which ranks the nodes on which the pod fits now. If there are none,
// it returns the highest-scoring nodes in actual.
func fittingNodes(possible, actual rankedNodes) rankedNodes {
	nodes := slices.DeleteFunc(slices.Clone(possible), func(n rankedNode) bool { return !actual.contains(n.node) })
	if len(nodes) == 0 {
		return actual.best()
	}
	return nodes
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

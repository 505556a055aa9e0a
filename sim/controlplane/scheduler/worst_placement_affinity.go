package scheduler

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// Prefixes for the controllers that are passed to NewWorstPlacement. One pod of each controller with a prefix is scheduled first, in the
// order of the list. The controllers that are listed without a prefix follow, and then all other pods. That matters only with pod affinity.
const (
	// PlaceFirstPrefix puts a controller's pods on the failing nodes, so that pods with affinity to them follow.
	PlaceFirstPrefix = "first:"
	// PlaceBesidePrefix puts a controller's pods on the surviving nodes that are most like the failing ones, usually those in the same zone.
	// Pods with affinity to them then follow into that zone, where the failing nodes are now the emptier ones.
	PlaceBesidePrefix = "beside:"
)

// Heuristic timings for postponing pods, so that controllers are scheduled in the order given to NewWorstPlacement.
const (
	turnCheckInterval = time.Second
	// laterWorkloadsTurnDuration is the head start that the controllers passed to NewWorstPlacement without a prefix get over all other pods.
	laterWorkloadsTurnDuration = 3 * time.Second
	// maxWaitForTurn limits how long a pod is postponed, because a controller that is to be scheduled before it may never get a pod.
	maxWaitForTurn = 30 * time.Second
)

// CutPlacementPrefix splits a list entry into PlaceFirstPrefix, PlaceBesidePrefix or "", and the name that follows.
func CutPlacementPrefix(entry string) (prefix, name string) {
	for _, prefix := range []string{PlaceFirstPrefix, PlaceBesidePrefix} {
		if name, found := strings.CutPrefix(entry, prefix); found {
			return prefix, name
		}
	}
	return "", entry
}

// PodsWithIgnoredPrefix returns the new pods that were listed by name with a prefix, although they have a controller. A prefix applies
// only to a whole controller, or to a standalone pod.
func (w *WorstPlacement) PodsWithIgnoredPrefix() []string {
	return slices.DeleteFunc(slices.Clone(w.workloadsPlacedFirst), func(name string) bool {
		return !slices.ContainsFunc(w.trackedPods, func(pod *trackedPod) bool { return qualifiedPodName(pod.info.Pod) == name && pod.controller != name })
	})
}

// AffinityAlternatives returns controller lists to try with NewWorstPlacement. With each of them, pod affinity may put more of the pod's
// workload on the failing nodes than in this run. nodes holds the nodes of the cluster. Pods for which isInstalledLater is true cannot
// affect the placement. A heuristic: it does not cover every order of arrival.
func (w *WorstPlacement) AffinityAlternatives(pod *corev1.Pod, nodes []*corev1.Node, isInstalledLater func(*corev1.Pod) bool) [][]string {
	p := w.trackedPodByUID[pod.UID]
	if p == nil || isDaemonSet(p.controller) || w.siblingsFillFailingNodes(p) {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(w.trackedPods), func(other *trackedPod) bool { return isInstalledLater(other.info.Pod) })
	var alternatives [][]string
	followed := p.affinityTargets(others, anyTopologyKey)
	if len(followed) > 0 {
		alternatives = append(alternatives, placementList(followed, followed, p.controller))
	}
	// The scheduler scores affinity in both directions, so a pod that has joined the first replica attracts the other replicas.
	if follower := p.mostAttractedController(others, followed); follower != "" {
		earlier := slices.Concat(followed, []string{p.controller, follower})
		alternatives = append(alternatives, placementList(earlier, earlier, p.controller))
	}
	inseparable := p.affinityTargets(others, func(key string) bool { return !w.hasPartlyFailingDomain(key, nodes) })
	if len(inseparable) < len(followed) {
		alternatives = append(alternatives, placementList(followed, inseparable, p.controller))
	}
	return alternatives
}

// siblingsFillFailingNodes reports whether anti-affinity allows only one pod of a controller per node, and each failing node has one already.
func (w *WorstPlacement) siblingsFillFailingNodes(pod *trackedPod) bool {
	if !slices.ContainsFunc(pod.info.RequiredAntiAffinity, pod.isSelectedBy) {
		return false
	}
	occupied := map[string]bool{}
	for _, other := range w.trackedPods {
		if other.controller == pod.controller && w.failingNodes[other.node] {
			occupied[other.node] = true
		}
	}
	return len(occupied) == len(w.failingNodes)
}

// placementList returns a list for NewWorstPlacement: the controllers in earlier, followed by last. Each controller in earlier gets the
// prefix PlaceFirstPrefix if it is in onFailingNodes, and PlaceBesidePrefix otherwise.
func placementList(earlier, onFailingNodes []string, last string) []string {
	var list []string
	for _, name := range earlier {
		if slices.Contains(onFailingNodes, name) {
			list = append(list, PlaceFirstPrefix+name)
		} else {
			list = append(list, PlaceBesidePrefix+name)
		}
	}
	return append(list, last)
}

// AffinityTargetsOf returns the other controllers whose pods the given pod has affinity to, directly or transitively. The pod might
// reach a failing node only if their pods do. It considers only pods scheduled under the worst placement.
func (w *WorstPlacement) AffinityTargetsOf(pod *corev1.Pod) []string {
	return w.trackedPodByUID[pod.UID].affinityTargets(w.trackedPods, anyTopologyKey)
}

func anyTopologyKey(string) bool { return true }

// affinityTargets is like AffinityTargetsOf, but uses only the affinity terms whose topology key usesKey accepts. Each
// controller comes after those that it follows. DaemonSets are left out, because their pods have no choice of nodes.
func (p *trackedPod) affinityTargets(others []*trackedPod, usesKey func(topologyKey string) bool) []string {
	var names []string
	seen := map[string]bool{p.controller: true}
	var visit func(*trackedPod)
	visit = func(pod *trackedPod) {
		for _, term := range pod.affinity {
			if !usesKey(term.TopologyKey) {
				continue
			}
			for _, other := range others {
				if !seen[other.controller] && !isDaemonSet(other.controller) && other.isSelectedBy(term) {
					seen[other.controller] = true
					visit(other)
					names = append(names, other.controller)
				}
			}
		}
	}
	visit(p)
	return names
}

// mostAttractedController finds a pod in others that has affinity to p, preferably by hostname, and returns its controller, or "" if there
// is none. It skips DaemonSets, p's own controller and those in except.
func (p *trackedPod) mostAttractedController(others []*trackedPod, except []string) string {
	follower := ""
	for _, other := range others {
		if other.controller == p.controller || isDaemonSet(other.controller) || slices.Contains(except, other.controller) {
			continue
		}
		for _, term := range other.affinity {
			if p.isSelectedBy(term) && (follower == "" || term.TopologyKey == corev1.LabelHostname) {
				follower = other.controller
			}
		}
	}
	return follower
}

// hasPartlyFailingDomain reports whether a failing node and a surviving node have the same value of a topology key.
func (w *WorstPlacement) hasPartlyFailingDomain(topologyKey string, nodes []*corev1.Node) bool {
	hasFailingNode := map[string]bool{}
	for _, node := range nodes {
		if value, ok := node.Labels[topologyKey]; ok && w.failingNodes[node.Name] {
			hasFailingNode[value] = true
		}
	}
	return slices.ContainsFunc(nodes, func(node *corev1.Node) bool {
		return !w.failingNodes[node.Name] && hasFailingNode[node.Labels[topologyKey]]
	})
}

// attractingControllers returns the other controllers whose pods the given pod has affinity to. It also returns those whose pods have
// affinity to it, if they are listed with PlaceFirstPrefix or PlaceBesidePrefix. It considers only pods scheduled under the worst placement.
func (w *WorstPlacement) attractingControllers(pod *trackedPod) []string {
	var names []string
	for _, other := range w.trackedPods {
		attracts := pod.hasAffinityTo(other) || slices.Contains(w.workloadsPlacedFirst, other.controller) && other.hasAffinityTo(pod)
		if attracts && other.controller != pod.controller && !slices.Contains(names, other.controller) {
			names = append(names, other.controller)
		}
	}
	return names
}

func allTerms(required []fwk.AffinityTerm, preferred []fwk.WeightedAffinityTerm) []fwk.AffinityTerm {
	terms := slices.Clone(required)
	for _, term := range preferred {
		terms = append(terms, term.AffinityTerm)
	}
	return terms
}

func (p *trackedPod) hasAffinityTo(other *trackedPod) bool {
	return slices.ContainsFunc(p.affinity, other.isSelectedBy)
}

func (p *trackedPod) isSelectedBy(term fwk.AffinityTerm) bool {
	return term.Matches(p.info.Pod, p.namespaceLabels)
}

// chooseNodeNearFailure returns the surviving candidate that shares the most labels with the failing nodes. If no candidate survives, it
// returns a failing one, or nil if there is none. all holds the nodes of the cluster.
func (w *WorstPlacement) chooseNodeNearFailure(candidates rankedNodes, all []*fwk.NodeInfo) *fwk.NodeInfo {
	type label struct{ key, value string }
	isOnFailingNode := map[label]bool{}
	for _, node := range all {
		if w.isFailingNode(node) {
			for key, value := range node.Node().Labels { // any order: the labels are added to a set
				isOnFailingNode[label{key, value}] = true
			}
		}
	}
	best, mostShared := candidates.first(w.isFailingNode), -1
	for _, n := range candidates {
		shared := 0
		for key, value := range n.node.Node().Labels { // any order: the labels are only counted
			if isOnFailingNode[label{key, value}] {
				shared++
			}
		}
		if w.isSurvivingNode(n.node) && shared > mostShared {
			best, mostShared = n.node, shared
		}
	}
	return best
}

// isTurnOf reports whether a pod of the controller may be scheduled now; see PlaceFirstPrefix.
func (w *WorstPlacement) isTurnOf(controller string, now sim.Time) bool {
	var lastArrival sim.Time
	for _, name := range w.workloadsPlacedFirst {
		at, hasArrived := w.firstPodPlacedAt[name]
		if !hasArrived {
			return name == controller
		}
		lastArrival = max(lastArrival, at)
	}
	return slices.Contains(w.workloadsPlacedLater, controller) || now.Sub(lastArrival) >= laterWorkloadsTurnDuration
}

// postponeUntilItsTurn takes a pod out of the queue for a moment if the worst placement wants other pods to be scheduled before it. It
// reports whether it did.
func (s *Scheduler) postponeUntilItsTurn(pod *corev1.Pod) bool {
	w := s.options.WorstPlacement
	if w == nil || w.ended || len(w.workloadsPlacedFirst) == 0 {
		return false
	}
	controller := ControllerName(pod)
	if isDaemonSet(controller) || w.isTurnOf(controller, s.kernel.Now()) {
		return false
	}
	if _, isWaiting := w.waitingSince[controller]; !isWaiting {
		w.waitingSince[controller] = s.kernel.Now()
	}
	if s.kernel.Now().Sub(w.waitingSince[controller]) >= maxWaitForTurn {
		return false
	}
	s.queue.Done(pod.UID)
	s.scope.After(turnCheckInterval, "worst placement", func() {
		if latest, known := s.latestPodFromInformer(pod); known && latest.UID == pod.UID && !isAssigned(latest) {
			s.queue.Add(s.cache.PodInfo(latest))
		}
	})
	return true
}

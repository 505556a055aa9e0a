package plugins

import (
	"math"
	"math/bits"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// systemDefaultConstraints returns the constraints for pods that specify none (podtopologyspread/plugin.go
// systemDefaultConstraints, since v1.20).
func systemDefaultConstraints(selector fwk.Selector) []spreadConstraint {
	return []spreadConstraint{
		{maxSkew: 3, topologyKey: corev1.LabelHostname, selector: selector, minDomains: 1, honorAffinity: true},
		{maxSkew: 5, topologyKey: corev1.LabelTopologyZone, selector: selector, minDomains: 1, honorAffinity: true,
			podCountTableIndex: 1},
	}
}

// defaultConstraints returns the system default constraints for a pod that belongs to a Service or a controller.
func (pl *PodTopologySpread) defaultConstraints(pod *corev1.Pod) []spreadConstraint {
	if !pl.features.SystemDefaultSpreading {
		return nil
	}
	o := ownerSelectorsOf(pl.listers, pod)
	if known := pl.defaultConstraintsCache[o.controllerUID]; len(o.services) == 0 && o.rcSelector == nil && o.controllerSelector != nil && known.selector == o.controllerSelector {
		return known.constraints
	}
	var constraints []spreadConstraint
	if selector := o.mergedSelector(); !selector.Empty() {
		constraints = systemDefaultConstraints(toFrameworkSelector(selector))
	}
	if len(o.services) == 0 && o.rcSelector == nil && o.controllerSelector != nil {
		if len(pl.defaultConstraintsCache) >= maxCachedDefaultConstraints {
			clear(pl.defaultConstraintsCache)
		}
		pl.defaultConstraintsCache[o.controllerUID] = cachedDefaultConstraints{o.controllerSelector, constraints}
	}
	return constraints
}

// cachedDefaultConstraints holds the default constraints for the pods of one controller that belong to no Service.
type cachedDefaultConstraints struct {
	selector    *metav1.LabelSelector // the controller's selector from which constraints was computed
	constraints []spreadConstraint
}

// maxCachedDefaultConstraints limits the cache of default constraints, to bound memory use. A heuristic: one entry for each of
// about a thousand workloads.
const maxCachedDefaultConstraints = 1024

// spreadScoreState holds, for each constraint, the number of matching pods in each domain that has a feasible node.
type spreadScoreState struct {
	constraints          []spreadConstraint
	requireAllTopologies bool                   // ignore nodes that lack any of the topology keys
	ignoredNodes         map[*fwk.NodeInfo]bool // nodes that lack a topology key
	domains              []*fwk.TopologyDomains
	// matching pods per domain; negative if it has no feasible node; nil for hostname constraints
	podCountsPerDomain [][]int64
	podCountsPerNode   [][]int32 // matching pods per node, by constraint
	constraintWeights  []uint64  // weight of each constraint, as a fixed-point number with 32 fractional bits
}

// Clone implements fwk.StateData.
func (s *spreadScoreState) Clone() fwk.StateData { return s }

// PreScore counts the matching pods in the domains of the feasible nodes.
func (pl *PodTopologySpread) PreScore(state *fwk.CycleState, pod *fwk.PodInfo, nodes []*fwk.NodeInfo) *fwk.Status {
	own := len(pod.Pod.Spec.TopologySpreadConstraints) > 0
	s := &spreadScoreState{requireAllTopologies: own || pl.features.DefaultSpreadRequiresZone}
	if own {
		s.constraints = pl.parseConstraints(pod.Pod, corev1.ScheduleAnyway)
	} else {
		s.constraints = pl.defaultConstraints(pod.Pod)
	}
	if len(s.constraints) == 0 {
		return statusSkipTopologySpread
	}
	s.podCountsPerNode = pl.podCountsPerNode(pod.Pod.Namespace, s.constraints)
	s.domains = make([]*fwk.TopologyDomains, len(s.constraints))
	s.podCountsPerDomain = make([][]int64, len(s.constraints))
	s.constraintWeights = make([]uint64, len(s.constraints))
	for _, node := range nodes {
		if s.requireAllTopologies && !hasAllTopologyKeys(node, s.constraints) {
			if s.ignoredNodes == nil {
				s.ignoredNodes = map[*fwk.NodeInfo]bool{}
			}
			s.ignoredNodes[node] = true
		}
	}
	for i := range s.constraints {
		pl.countPodsForConstraint(s, i, pod, nodes)
	}
	state.Write(fwk.TopologySpreadScoreStateKey, s)
	return nil
}

// countPodsForConstraint fills in the counts of the i-th constraint.
func (pl *PodTopologySpread) countPodsForConstraint(s *spreadScoreState, i int, pod *fwk.PodInfo, nodes []*fwk.NodeInfo) {
	c := &s.constraints[i]
	s.domains[i] = pl.TopologyDomains(c.topologyKey)
	if c.topologyKey == corev1.LabelHostname {
		s.constraintWeights[i] = fixedPointNaturalLog(uint64(len(nodes) - len(s.ignoredNodes) + 2))
		return
	}
	if c.podCountTableIndex != i {
		s.constraintWeights[i], s.podCountsPerDomain[i] = fixedPointNaturalLog(2), s.podCountsPerDomain[c.podCountTableIndex]
		pl.sumPodsOnIncludedNodes(s, i, pod)
		return
	}
	domains := s.domains[i]
	counts := make([]int64, domains.Count)
	for d := range counts {
		counts[d] = -1
	}
	different := 0
	for _, node := range nodes {
		if d := domains.DomainIndexByNode[node.CacheSlotIndex]; counts[d] < 0 && !s.ignoredNodes[node] {
			counts[d] = 0
			different++
		}
	}
	s.constraintWeights[i] = fixedPointNaturalLog(uint64(different + 2))
	s.podCountsPerDomain[i] = counts
	if s.requireAllTopologies || pod.RequiredNodeAffinity != nil {
		pl.sumPodsOnIncludedNodes(s, i, pod)
		return
	}
	for slot, d := range domains.DomainIndexByNode { // fast path: every node is included
		if d >= 0 && counts[d] >= 0 {
			counts[d] += int64(s.podCountsPerNode[i][slot])
		}
	}
}

// sumPodsOnIncludedNodes sums the matching pods of the i-th constraint per domain, over the nodes that its inclusion policies
// allow.
func (pl *PodTopologySpread) sumPodsOnIncludedNodes(s *spreadScoreState, i int, pod *fwk.PodInfo) {
	domains, counts := s.domains[i], s.podCountsPerDomain[i]
	for _, node := range pl.Nodes() {
		n := int64(s.podCountsPerNode[i][node.CacheSlotIndex])
		if n == 0 || s.requireAllTopologies && !hasAllTopologyKeys(node, s.constraints) || !s.constraints[i].includesNode(pod, node) {
			continue
		}
		if d := domains.DomainIndexByNode[node.CacheSlotIndex]; counts[d] >= 0 {
			counts[d] += n
		}
	}
}

// Score returns the weighted sum of the matching pods in the node's domains.
func (pl *PodTopologySpread) Score(state *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) int64 {
	var score [1]int64
	pl.ScoreNodes(state, pod, []*fwk.NodeInfo{node}, score[:])
	return score[0]
}

// ScoreNodes implements fwk.BatchScorePlugin.
func (pl *PodTopologySpread) ScoreNodes(state *fwk.CycleState, _ *fwk.PodInfo, nodes []*fwk.NodeInfo, scores []int64) {
	s := state.Read(fwk.TopologySpreadScoreStateKey).(*spreadScoreState)
	clear(scores)
	half := uint64(0)
	if pl.features.RoundSpreadScore {
		half = 1 << 31
	}
	for i := range s.constraints {
		domains := s.domains[i]
		counts := s.podCountsPerDomain[i]
		table := s.podCountsPerNode[i]
		weight := s.constraintWeights[i]
		skew := uint64(s.constraints[i].maxSkew-1) << 32
		if pl.features.ScoreSpreadByPodShare { // each pod has a weight of one, regardless of the number of domains
			weight, skew = 1<<32, 0
		}
		for j, node := range nodes {
			slot := node.CacheSlotIndex
			if !domains.NodeHasLabel[slot] {
				continue
			}
			count := int64(0)
			if counts != nil {
				count = counts[domains.DomainIndexByNode[slot]]
			} else {
				count = int64(table[slot])
			}
			scores[j] += int64(uint64(count)*weight + skew) // an unsigned fixed-point number with 32 fractional bits
		}
	}
	for j, node := range nodes {
		if s.ignoredNodes != nil && s.ignoredNodes[node] {
			scores[j] = 0
		} else {
			scores[j] = int64((uint64(scores[j]) + half) >> 32)
		}
	}
}

// NormalizeScore inverts the scores, so that nodes with fewer matching pods score higher. Ignored nodes score 0.
func (pl *PodTopologySpread) NormalizeScore(state *fwk.CycleState, nodes []*fwk.NodeInfo, scores []int64) {
	s := state.Read(fwk.TopologySpreadScoreStateKey).(*spreadScoreState)
	lowest := int64(math.MaxInt64)
	highest := int64(0)
	total := int64(0)
	for i, score := range scores {
		if s.ignoredNodes == nil || !s.ignoredNodes[nodes[i]] {
			lowest = min(lowest, score)
			highest = max(highest, score)
			total = total + score
		}
	}
	if pl.features.ScoreSpreadByPodShare {
		normalizeScoresByPodShare(s, nodes, scores, lowest, total)
		return
	}
	for i, score := range scores {
		switch {
		case s.ignoredNodes != nil && s.ignoredNodes[nodes[i]]:
			scores[i] = 0
		case highest == 0:
			scores[i] = fwk.MaxNodeScore
		default:
			scores[i] = fwk.MaxNodeScore * (highest + lowest - score) / highest
		}
	}
}

// normalizeScoresByPodShare is NormalizeScore as implemented in v1.18.
func normalizeScoresByPodShare(s *spreadScoreState, nodes []*fwk.NodeInfo, scores []int64, lowest, total int64) {
	for i, score := range scores {
		switch {
		case total == lowest: // with one node or no pods, all nodes score the same, even ignored ones
			scores[i] = fwk.MaxNodeScore
		case s.ignoredNodes != nil && s.ignoredNodes[nodes[i]]:
			scores[i] = 0
		default:
			scores[i] = fwk.MaxNodeScore * (total - score) / (total - lowest)
		}
	}
}

// fixedPointNaturalLog returns ln(n) as a fixed-point number with 32 fractional bits. To be deterministic across platforms,
// it computes log2(n) bit by bit and multiplies by ln(2).
func fixedPointNaturalLog(n uint64) uint64 {
	const ln2 = 2977044472 // ln(2) with 32 fractional bits
	exponent := uint64(bits.Len64(n) - 1)
	mantissa := n << (31 - exponent) // a value in [1, 2) with 31 fractional bits; n is far below 2^31
	log := exponent
	for range 32 {
		mantissa = mantissa * mantissa >> 31
		log <<= 1
		if mantissa >= 1<<32 {
			mantissa >>= 1
			log |= 1
		}
	}
	high, low := bits.Mul64(log, ln2)
	return high<<32 | low>>32
}

// EventsToRegister implements fwk.EnqueueExtensions.
func (pl *PodTopologySpread) EventsToRegister() []fwk.ClusterEventWithHint {
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.Pod, Action: fwk.Add | fwk.UpdatePodLabel |
			fwk.UpdatePodToleration | fwk.Delete}, Hint: pl.isSchedulableAfterPodChange},
		{Event: fwk.ClusterEvent{Resource: fwk.Node, Action: fwk.Add | fwk.Delete |
			fwk.UpdateNodeLabel | fwk.UpdateNodeTaint}, Hint: pl.isSchedulableAfterNodeChange},
	}
}

func (pl *PodTopologySpread) isSchedulableAfterPodChange(pod *fwk.PodInfo, c *fwk.ClusterChange) bool {
	involved := func(other *corev1.Pod) bool {
		return other == nil || other.UID == pod.Pod.UID || isAssignedOrNominated(other) && other.Namespace == pod.Pod.Namespace
	}
	if !involved(c.OldPod) || !involved(c.NewPod) {
		return false
	}
	constraints := pl.parseConstraints(pod.Pod, corev1.DoNotSchedule)
	matches := func(other *corev1.Pod) bool {
		for i := range constraints {
			if constraints[i].selector.Match(other.Labels) {
				return true
			}
		}
		return false
	}
	if c.OldPod == nil || c.NewPod == nil {
		other := c.NewPod
		if other == nil {
			other = c.OldPod
		}
		return matches(other)
	}
	for i := range constraints {
		if constraints[i].selector.Match(c.OldPod.Labels) != constraints[i].selector.Match(c.NewPod.Labels) ||
			constraints[i].honorTaints && c.NewPod.UID == pod.Pod.UID &&
				len(c.NewPod.Spec.Tolerations) != len(c.OldPod.Spec.Tolerations) {
			return true
		}
	}
	return false
}

func (pl *PodTopologySpread) isSchedulableAfterNodeChange(pod *fwk.PodInfo, c *fwk.ClusterChange) bool {
	constraints := pl.parseConstraints(pod.Pod, corev1.DoNotSchedule)
	matches := func(node *corev1.Node) bool {
		for i := range constraints {
			if _, has := node.Labels[constraints[i].topologyKey]; !has {
				return false
			}
		}
		return true
	}
	switch {
	case c.OldNode == nil:
		return matches(c.NewNode)
	case c.NewNode == nil:
		return matches(c.OldNode)
	case matches(c.OldNode) != matches(c.NewNode):
		return true
	case !matches(c.NewNode):
		return false
	}
	for i := range constraints {
		if key := constraints[i].topologyKey; c.OldNode.Labels[key] != c.NewNode.Labels[key] {
			return true
		}
	}
	return !fwk.SameTaints(c.OldNode, c.NewNode)
}

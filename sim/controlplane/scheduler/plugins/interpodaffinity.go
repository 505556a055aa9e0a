package plugins

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// InterPodAffinity enforces a pod's required affinity and anti-affinity, and the required anti-affinity of existing
// pods. It also scores the preferences of both.
//
// Models kube-scheduler's InterPodAffinity plugin (pkg/scheduler/framework/plugins/interpodaffinity, v1.36). Leaves
// out: arguments (hardPodAffinityWeight is 1).
type InterPodAffinity struct {
	fwk.Handle
	listers  *fwk.Listers
	features *fwk.Features

	affinityMismatch, antiAffinityMismatch, existingAntiAffinityMismatch *fwk.Status
}

// hardPodAffinityWeight is the scoring weight of an existing pod's required affinity (apis/config/v1/defaults.go).
const hardPodAffinityWeight = 1

const reasonAffinityMismatch = "node(s) didn't match pod affinity rules"

func newInterPodAffinity(fw *fwk.Framework, f *fwk.Features) *InterPodAffinity {
	status := func(code fwk.Code, reason string) *fwk.Status {
		if f.PodAffinityReason != "" {
			return fwk.NewStatus(code, podAffinityPluginName, f.PodAffinityReason, reason)
		}
		return fwk.NewStatus(code, podAffinityPluginName, reason)
	}
	unresolvable := fwk.UnschedulableAndUnresolvable
	if f.PreemptsDespiteAffinity {
		unresolvable = fwk.Unschedulable
	}
	return &InterPodAffinity{Handle: fw.Handle, listers: fw.Listers, features: f,
		affinityMismatch:             status(unresolvable, reasonAffinityMismatch),
		antiAffinityMismatch:         status(fwk.Unschedulable, "node(s) didn't match pod anti-affinity rules"),
		existingAntiAffinityMismatch: status(fwk.Unschedulable, "node(s) didn't satisfy existing pods anti-affinity rules")}
}

// Name implements fwk.Plugin.
func (pl *InterPodAffinity) Name() string { return podAffinityPluginName }

type topologyPair struct{ key, value string }

// affinityCountsByDomain counts the pods that match affinity terms, by topology domain. Domains with a count of zero are omitted.
type affinityCountsByDomain map[topologyPair]int64

func (d affinityCountsByDomain) add(node *fwk.NodeInfo, key string, n int64) {
	value, has := node.Label(key)
	if !has {
		return
	}
	pair := topologyPair{key, value}
	d[pair] += n
	if d[pair] == 0 {
		delete(d, pair)
	}
}

func (d affinityCountsByDomain) clone() affinityCountsByDomain {
	c := make(affinityCountsByDomain, len(d))
	for pair, n := range d { // any order: entries are copied into another map
		c[pair] = n
	}
	return c
}

// affinityFilterState is the state that InterPodAffinity's PreFilter computes for its Filter.
type affinityFilterState struct {
	affinity, antiAffinity     []fwk.AffinityTerm     // the pod's required terms, with namespace selectors resolved
	namespaceLabels            map[string]string      // labels of the pod's namespace
	existingAntiAffinityCounts affinityCountsByDomain // existing pods whose anti-affinity matches the pod
	existingAntiAffinityKeys   []string               // includes all topology keys of existingAntiAffinityCounts
	// existing pods that match the pod's affinity and anti-affinity terms
	affinityCounts, antiAffinityCounts affinityCountsByDomain
}

// Clone implements fwk.StateData.
func (s *affinityFilterState) Clone() fwk.StateData {
	c := *s
	c.existingAntiAffinityCounts = s.existingAntiAffinityCounts.clone()
	c.existingAntiAffinityKeys = slices.Clone(s.existingAntiAffinityKeys)
	c.affinityCounts = s.affinityCounts.clone()
	c.antiAffinityCounts = s.antiAffinityCounts.clone()
	return &c
}

// adjustCountsForPod adds an existing pod on node to the counts (n is 1) or removes it (n is -1).
func (s *affinityFilterState) adjustCountsForPod(pod, existing *fwk.PodInfo, node *fwk.NodeInfo, n int64) {
	s.countExistingAntiAffinity(pod, existing, node, n)
	s.countAffinity(existing, node, n)
	for i := range s.antiAffinity {
		if s.antiAffinity[i].Matches(existing.Pod, nil) {
			s.antiAffinityCounts.add(node, s.antiAffinity[i].TopologyKey, n)
		}
	}
}

func (s *affinityFilterState) countAffinity(existing *fwk.PodInfo, node *fwk.NodeInfo, n int64) {
	if fwk.MatchesAllAffinityTerms(s.affinity, existing.Pod, nil) {
		for i := range s.affinity {
			s.affinityCounts.add(node, s.affinity[i].TopologyKey, n)
		}
	}
}

func (s *affinityFilterState) countExistingAntiAffinity(pod, existing *fwk.PodInfo, node *fwk.NodeInfo, n int64) {
	for i := range existing.RequiredAntiAffinity {
		term := &existing.RequiredAntiAffinity[i]
		if term.Matches(pod.Pod, s.namespaceLabels) {
			s.addExistingAntiAffinity(node, term.TopologyKey, n)
		}
	}
}

func (s *affinityFilterState) addExistingAntiAffinity(node *fwk.NodeInfo, topologyKey string, n int64) {
	s.existingAntiAffinityCounts.add(node, topologyKey, n)
	if !slices.Contains(s.existingAntiAffinityKeys, topologyKey) {
		s.existingAntiAffinityKeys = append(s.existingAntiAffinityKeys, topologyKey)
	}
}

// PreFilter counts the relevant existing pods in each topology domain.
func (pl *InterPodAffinity) PreFilter(state *fwk.CycleState, pod *fwk.PodInfo) ([]string, *fwk.Status) {
	own := len(pod.RequiredAffinity)+len(pod.RequiredAntiAffinity) > 0
	if !own && !pl.HasAffinityRules() {
		return nil, statusSkipPodAffinity
	}
	s := &affinityFilterState{affinity: pl.resolveNamespaceSelectors(pod.RequiredAffinity), antiAffinity: pl.resolveNamespaceSelectors(pod.RequiredAntiAffinity),
		namespaceLabels: pl.namespaceLabels(pod.Pod.Namespace), existingAntiAffinityCounts: affinityCountsByDomain{}, affinityCounts: affinityCountsByDomain{},
		antiAffinityCounts: affinityCountsByDomain{}}
	for rule, node := range pl.AffinityRulesMatching(pod.Pod, s.namespaceLabels) {
		if rule.Required && rule.IsAntiAffinity {
			s.addExistingAntiAffinity(node, rule.TopologyKey, 1)
		}
	}
	if !own && len(s.existingAntiAffinityCounts) == 0 {
		return nil, statusSkipPodAffinity
	}
	if len(s.affinity) > 0 { // an existing pod counts only if it matches all terms, so looking up the first is enough
		for existing, node := range pl.PodsMatching(&s.affinity[0]) {
			s.countAffinity(existing, node, 1)
		}
	}
	for i := range s.antiAffinity {
		term := &s.antiAffinity[i]
		for _, node := range pl.PodsMatching(term) {
			s.antiAffinityCounts.add(node, term.TopologyKey, 1)
		}
	}
	state.Write(fwk.PodAffinityFilterStateKey, s)
	return nil, nil
}

var statusSkipPodAffinity = fwk.NewStatus(fwk.Skip, podAffinityPluginName)

func (pl *InterPodAffinity) namespaceLabels(name string) map[string]string {
	if namespace := pl.listers.Namespace(name); namespace != nil {
		return namespace.Labels
	}
	return nil
}

// resolveNamespaceSelectors replaces the namespace selectors in terms with the namespaces that they currently match.
func (pl *InterPodAffinity) resolveNamespaceSelectors(terms []fwk.AffinityTerm) []fwk.AffinityTerm {
	var resolved []fwk.AffinityTerm
	for i := range terms {
		resolved = append(resolved, pl.resolveTermNamespaces(terms[i]))
	}
	return resolved
}

func (pl *InterPodAffinity) resolveTermNamespaces(term fwk.AffinityTerm) fwk.AffinityTerm {
	if !term.HasNamespaceSelector() || term.NamespaceSelector.Empty() {
		return term // the selector matches no namespaces or all of them
	}
	names := append([]string(nil), term.Namespaces...)
	for _, namespace := range pl.listers.Namespaces() {
		if term.NamespaceSelector.Matches(labels.Set(namespace.Labels)) && !slices.Contains(term.Namespaces, namespace.Name) {
			names = append(names, namespace.Name)
		}
	}
	term.Namespaces, term.NamespaceSelector = names, labels.Nothing()
	return term
}

// AddPod implements fwk.PreFilterExtensions.
func (pl *InterPodAffinity) AddPod(state *fwk.CycleState, pod, added *fwk.PodInfo, node *fwk.NodeInfo) {
	state.Read(fwk.PodAffinityFilterStateKey).(*affinityFilterState).adjustCountsForPod(pod, added, node, 1)
}

// RemovePod implements fwk.PreFilterExtensions.
func (pl *InterPodAffinity) RemovePod(state *fwk.CycleState, pod, removed *fwk.PodInfo, node *fwk.NodeInfo) {
	state.Read(fwk.PodAffinityFilterStateKey).(*affinityFilterState).adjustCountsForPod(pod, removed, node, -1)
}

// Filter implements fwk.FilterPlugin.
func (pl *InterPodAffinity) Filter(state *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) *fwk.Status {
	s := state.Read(fwk.PodAffinityFilterStateKey).(*affinityFilterState)
	switch {
	case pl.features.ExistingAntiAffinityFirst && s.violatesExistingAntiAffinity(node):
		return pl.existingAntiAffinityMismatch
	case !s.satisfiesAffinity(pod, node):
		return pl.affinityMismatch
	case s.anyTermMatchesInDomain(s.antiAffinityCounts, s.antiAffinity, node):
		return pl.antiAffinityMismatch
	case s.violatesExistingAntiAffinity(node):
		return pl.existingAntiAffinityMismatch
	}
	return nil
}

// satisfiesAffinity reports whether the node's domains contain the pods that the pod's affinity requires. The first pod
// of a group with affinity to itself may go anywhere, because it could otherwise never be scheduled.
func (s *affinityFilterState) satisfiesAffinity(pod *fwk.PodInfo, node *fwk.NodeInfo) bool {
	exist := true
	for i := range s.affinity {
		value, has := node.Label(s.affinity[i].TopologyKey)
		if !has {
			return false
		}
		exist = exist && s.affinityCounts[topologyPair{s.affinity[i].TopologyKey, value}] > 0
	}
	return exist || len(s.affinityCounts) == 0 && fwk.MatchesAllAffinityTerms(s.affinity, pod.Pod, nil)
}

func (s *affinityFilterState) anyTermMatchesInDomain(counts affinityCountsByDomain, terms []fwk.AffinityTerm, node *fwk.NodeInfo) bool {
	for i := range terms {
		value, has := node.Label(terms[i].TopologyKey)
		if has && counts[topologyPair{terms[i].TopologyKey, value}] > 0 {
			return true
		}
	}
	return false
}

func (s *affinityFilterState) violatesExistingAntiAffinity(node *fwk.NodeInfo) bool {
	for _, key := range s.existingAntiAffinityKeys {
		if value, has := node.Label(key); has && s.existingAntiAffinityCounts[topologyPair{key, value}] > 0 {
			return true
		}
	}
	return false
}

// affinityScoreState holds the summed affinity weights of each topology domain.
type affinityScoreState struct {
	topologyKeys []string // the keys that occur in scores
	scores       affinityCountsByDomain
}

// Clone implements fwk.StateData.
func (s *affinityScoreState) Clone() fwk.StateData { return s }

// addWeight adds the weight of a matching rule to the score of the node's domain.
func (s *affinityScoreState) addWeight(rule fwk.AffinityRule, node *fwk.NodeInfo) {
	value, has := node.Label(rule.TopologyKey)
	if !has {
		return
	}
	weight := rule.Weight
	switch {
	case rule.Required && rule.IsAntiAffinity: // required anti-affinity filters nodes, and does not affect their scores
		return
	case rule.Required:
		weight = hardPodAffinityWeight
	case rule.IsAntiAffinity:
		weight = -weight
	}
	if !slices.Contains(s.topologyKeys, rule.TopologyKey) {
		s.topologyKeys = append(s.topologyKeys, rule.TopologyKey)
	}
	s.scores[topologyPair{rule.TopologyKey, value}] += weight
}

// PreScore sums the weights of the pod's preferences for existing pods and of their preferences for the pod.
func (pl *InterPodAffinity) PreScore(state *fwk.CycleState, pod *fwk.PodInfo, _ []*fwk.NodeInfo) *fwk.Status {
	own := len(pod.PreferredAffinity)+len(pod.PreferredAntiAffinity) > 0
	if !own && !pl.HasAffinityRules() {
		return statusSkipPodAffinity
	}
	s := &affinityScoreState{scores: affinityCountsByDomain{}}
	for _, rule := range pod.AffinityRules() {
		if rule.Required {
			continue
		}
		term := pl.resolveTermNamespaces(*rule.AffinityTerm)
		for _, node := range pl.PodsMatching(&term) {
			s.addWeight(rule, node)
		}
	}
	for rule, node := range pl.AffinityRulesMatching(pod.Pod, pl.namespaceLabels(pod.Pod.Namespace)) {
		s.addWeight(rule, node)
	}
	if len(s.scores) == 0 {
		return statusSkipPodAffinity
	}
	state.Write(fwk.PodAffinityScoreStateKey, s)
	return nil
}

// Score returns the sum of the scores of the node's topology domains.
func (pl *InterPodAffinity) Score(state *fwk.CycleState, _ *fwk.PodInfo, node *fwk.NodeInfo) int64 {
	s := state.Read(fwk.PodAffinityScoreStateKey).(*affinityScoreState)
	score := int64(0)
	for _, key := range s.topologyKeys {
		if value, has := node.Label(key); has {
			score += s.scores[topologyPair{key, value}]
		}
	}
	return score
}

// NormalizeScore scales the scores to the range 0 to MaxNodeScore.
func (pl *InterPodAffinity) NormalizeScore(_ *fwk.CycleState, _ []*fwk.NodeInfo, scores []int64) {
	lowest, highest := int64(math.MaxInt64), int64(math.MinInt64)
	if pl.features.NormalizeAffinityFromZero {
		lowest, highest = 0, 0
	}
	for _, s := range scores {
		lowest, highest = min(lowest, s), max(highest, s)
	}
	for i, s := range scores {
		scores[i] = 0
		if highest > lowest {
			scores[i] = pl.features.MaxNodeScore * (s - lowest) / (highest - lowest)
		}
	}
}

// EventsToRegister implements fwk.EnqueueExtensions.
func (pl *InterPodAffinity) EventsToRegister() []fwk.ClusterEventWithHint {
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.Pod, Action: fwk.Add | fwk.UpdatePodLabel |
			fwk.Delete}, Hint: pl.isSchedulableAfterPodChange},
		{Event: fwk.ClusterEvent{Resource: fwk.Node, Action: fwk.Add | fwk.UpdateNodeLabel},
			Hint: affinityHintForNodeChange},
	}
}

func (pl *InterPodAffinity) isSchedulableAfterPodChange(pod *fwk.PodInfo, c *fwk.ClusterChange) bool {
	if c.OldPod != nil && c.NewPod != nil && c.NewPod.UID == pod.Pod.UID {
		return true
	}
	if c.NewPod != nil && !isAssignedOrNominated(c.NewPod) || c.OldPod != nil && !isAssignedOrNominated(c.OldPod) {
		return false
	}
	wanted := func(other *corev1.Pod) bool { return fwk.MatchesAllAffinityTerms(pod.RequiredAffinity, other, nil) }
	unwanted := func(other *corev1.Pod) bool { return fwk.MatchesAllAffinityTerms(pod.RequiredAntiAffinity, other, nil) }
	switch {
	case c.OldPod == nil:
		return wanted(c.NewPod)
	case c.NewPod != nil:
		return !wanted(c.OldPod) && wanted(c.NewPod) || unwanted(c.OldPod) && !unwanted(c.NewPod)
	}
	return unwanted(c.OldPod) ||
		fwk.MatchesAllAffinityTerms(fwk.RequiredAntiAffinityOf(c.OldPod), pod.Pod, pl.namespaceLabels(pod.Pod.Namespace))
}

func affinityHintForNodeChange(pod *fwk.PodInfo, c *fwk.ClusterChange) bool {
	moved := func(key string) (hadLabel, has, changed bool) {
		before, hadLabel := c.OldNode.Labels[key]
		after, has := c.NewNode.Labels[key]
		return hadLabel, has, hadLabel && has && before != after
	}
	for i := range pod.RequiredAffinity {
		key := pod.RequiredAffinity[i].TopologyKey
		if c.OldNode == nil {
			if _, has := c.NewNode.Labels[key]; has {
				return true
			}
			continue
		}
		if hadLabel, has, changed := moved(key); !hadLabel && has || changed {
			return true
		}
	}
	for i := range pod.RequiredAntiAffinity {
		if c.OldNode == nil {
			return true
		}
		if hadLabel, has, changed := moved(pod.RequiredAntiAffinity[i].TopologyKey); hadLabel && !has || changed {
			return true
		}
	}
	return false
}

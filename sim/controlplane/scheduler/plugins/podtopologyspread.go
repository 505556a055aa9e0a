package plugins

import (
	"maps"
	"math"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/controlplane/labelindex"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// PodTopologySpread spreads matching pods evenly over topology domains. Hard constraints are a filter; soft constraints
// and the system defaults are a score (podtopologyspread_score.go).
//
// Models kube-scheduler's PodTopologySpread plugin (pkg/scheduler/framework/plugins/podtopologyspread, v1.36). Leaves
// out: default constraints set by an administrator.
type PodTopologySpread struct {
	fwk.Handle
	listers  *fwk.Listers
	features *fwk.Features

	skewExceededStatus, missingLabelStatus *fwk.Status

	// cached default constraints of pods without a Service, by controller UID
	defaultConstraintsCache map[types.UID]cachedDefaultConstraints
}

// spreadConstraint is a parsed topology spread constraint.
type spreadConstraint struct {
	maxSkew            int64
	topologyKey        string
	selector           fwk.Selector
	selectsOwnPod      bool // the selector matches the pod that has the constraint; not set for default constraints
	minDomains         int
	honorAffinity      bool
	honorTaints        bool
	podCountTableIndex int // index of this constraint's counts; before v1.33, shared by constraints with the same key
}

func newPodTopologySpread(fw *fwk.Framework, f *fwk.Features) *PodTopologySpread {
	const reason = "node(s) didn't match pod topology spread constraints"
	pl := &PodTopologySpread{Handle: fw.Handle, listers: fw.Listers, features: f, defaultConstraintsCache: map[types.UID]cachedDefaultConstraints{},
		skewExceededStatus: fwk.NewStatus(fwk.Unschedulable, topologySpreadPluginName, reason),
		missingLabelStatus: fwk.NewStatus(fwk.UnschedulableAndUnresolvable, topologySpreadPluginName,
			reason+" (missing required label)")}
	if !f.MissingLabelReason {
		pl.missingLabelStatus = pl.skewExceededStatus
	}
	return pl
}

// Name implements fwk.Plugin.
func (pl *PodTopologySpread) Name() string { return topologySpreadPluginName }

// parseConstraints parses the pod's own constraints that have the given whenUnsatisfiable value.
func (pl *PodTopologySpread) parseConstraints(
	pod *corev1.Pod, kind corev1.UnsatisfiableConstraintAction,
) []spreadConstraint {
	var parsed []spreadConstraint
	for i := range pod.Spec.TopologySpreadConstraints {
		c := &pod.Spec.TopologySpreadConstraints[i]
		if c.WhenUnsatisfiable != kind {
			continue
		}
		selector := fwk.SelectorOf(c.LabelSelector)
		if pl.features.SpreadMatchLabelKeys {
			selector = withMatchLabelKeys(selector, c.MatchLabelKeys, pod.Labels)
		}
		s := spreadConstraint{maxSkew: int64(c.MaxSkew), topologyKey: c.TopologyKey, selector: toFrameworkSelector(selector),
			minDomains: 1, honorAffinity: true, podCountTableIndex: len(parsed)}
		s.selectsOwnPod = s.selector.Match(pod.Labels)
		if !pl.features.CountSpreadConstraintsSeparately {
			s.podCountTableIndex = constraintIndexForKey(c.TopologyKey, parsed)
		}
		if c.MinDomains != nil {
			s.minDomains = int(*c.MinDomains)
		}
		if pl.features.NodeInclusionPolicy {
			s.honorAffinity = c.NodeAffinityPolicy == nil || *c.NodeAffinityPolicy == corev1.NodeInclusionPolicyHonor
			s.honorTaints = c.NodeTaintsPolicy != nil && *c.NodeTaintsPolicy == corev1.NodeInclusionPolicyHonor
		}
		parsed = append(parsed, s)
	}
	return parsed
}

// constraintIndexForKey returns the index of the first constraint with the given topology key, or len(constraints) if there is
// none.
func constraintIndexForKey(key string, constraints []spreadConstraint) int {
	for i := range constraints {
		if constraints[i].topologyKey == key {
			return i
		}
	}
	return len(constraints)
}

// withMatchLabelKeys narrows selector to pods that have the same values as podLabels for the given keys (matchLabelKeys).
func withMatchLabelKeys(selector labels.Selector, keys []string, podLabels map[string]string) labels.Selector {
	own := labels.Set{}
	for _, key := range keys {
		if value, ok := podLabels[key]; ok {
			own[key] = value
		}
	}
	requirements, selectable := selector.Requirements()
	if len(own) == 0 || !selectable {
		return selector
	}
	return labels.SelectorFromSet(own).Add(requirements...)
}

// toFrameworkSelector converts a label selector to a fwk.Selector.
func toFrameworkSelector(s labels.Selector) fwk.Selector {
	text := s.String()
	if _, selectable := s.Requirements(); !selectable {
		text = "<nothing>" // labels.Nothing and labels.Everything have the same string form
	}
	return fwk.Selector{Text: text, Empty: s.Empty(), RequiredLabels: labelindex.RequiredLabels(s),
		Match: func(set map[string]string) bool { return s.Matches(labels.Set(set)) }}
}

// includesNode reports whether node counts toward the constraint, according to its node inclusion policies.
func (c *spreadConstraint) includesNode(pod *fwk.PodInfo, node *fwk.NodeInfo) bool {
	if c.honorAffinity && !pod.RequiredNodeAffinity.Match(node.Node()) {
		return false
	}
	if c.honorTaints {
		_, repelled := node.UntoleratedTaint(pod.Pod.Spec.Tolerations)
		return !repelled
	}
	return true
}

func hasAllTopologyKeys(node *fwk.NodeInfo, constraints []spreadConstraint) bool {
	for i := range constraints {
		if _, has := node.Label(constraints[i].topologyKey); !has {
			return false
		}
	}
	return true
}

// spreadFilterState holds the number of matching pods in each domain, indexed by a constraint's podCountTableIndex.
type spreadFilterState struct {
	constraints   []spreadConstraint
	counts        []map[string]int64
	criticalPaths []criticalPaths
}

// Clone implements fwk.StateData.
func (s *spreadFilterState) Clone() fwk.StateData {
	c := &spreadFilterState{constraints: s.constraints, counts: make([]map[string]int64, len(s.counts)),
		criticalPaths: append([]criticalPaths(nil), s.criticalPaths...)}
	for i := range s.counts {
		c.counts[i] = maps.Clone(s.counts[i])
	}
	return c
}

// criticalPaths tracks the two domains with the fewest matching pods. The first is exact. The second is only a bound,
// which may become the minimum when a pod is added or removed.
type criticalPaths [2]struct {
	topologyValue string
	matchingPods  int64
}

func newCriticalPaths() criticalPaths {
	var p criticalPaths
	p[0].matchingPods, p[1].matchingPods = math.MaxInt32, math.MaxInt32
	return p
}

func (p *criticalPaths) update(value string, count int64) {
	switch {
	case value == p[0].topologyValue || value == p[1].topologyValue:
		i := 0
		if value != p[0].topologyValue {
			i = 1
		}
		p[i].matchingPods = count
		if p[0].matchingPods > p[1].matchingPods {
			p[0], p[1] = p[1], p[0]
		}
	case count < p[0].matchingPods:
		p[1] = p[0]
		p[0].topologyValue, p[0].matchingPods = value, count
	case count < p[1].matchingPods:
		p[1].topologyValue, p[1].matchingPods = value, count
	}
}

// PreFilter counts the matching pods in each topology domain.
func (pl *PodTopologySpread) PreFilter(state *fwk.CycleState, pod *fwk.PodInfo) ([]string, *fwk.Status) {
	if len(pod.Pod.Spec.TopologySpreadConstraints) == 0 {
		return nil, statusSkipTopologySpread
	}
	constraints := pl.parseConstraints(pod.Pod, corev1.DoNotSchedule)
	if len(constraints) == 0 {
		return nil, statusSkipTopologySpread
	}
	s := &spreadFilterState{constraints: constraints, counts: make([]map[string]int64, len(constraints)),
		criticalPaths: make([]criticalPaths, len(constraints))}
	for i := range constraints {
		s.counts[i] = map[string]int64{}
	}
	pl.countPodsPerDomain(s, pod)
	for i := range constraints {
		s.criticalPaths[i] = newCriticalPaths()
		for value, count := range s.counts[i] { // any order: the order only breaks ties between domains with equal counts
			s.criticalPaths[i].update(value, count)
		}
	}
	state.Write(fwk.TopologySpreadFilterStateKey, s)
	return nil, nil
}

// countPodsPerDomain fills in s.counts with the number of matching pods in each domain.
func (pl *PodTopologySpread) countPodsPerDomain(s *spreadFilterState, pod *fwk.PodInfo) {
	constraints := s.constraints
	tables := pl.podCountsPerNode(pod.Pod.Namespace, constraints)
	for _, node := range pl.Nodes() {
		if !hasAllTopologyKeys(node, constraints) {
			continue
		}
		for i := range constraints {
			c := &constraints[i]
			if !c.includesNode(pod, node) {
				continue
			}
			value, _ := node.Label(c.topologyKey)
			n := int64(tables[i][node.CacheSlotIndex])
			if pl.features.SpreadCountsIneligibleNodes || pl.features.LastSpreadConstraintWins && isOverriddenByLaterConstraint(constraints[i+1:], c, pod, node) {
				n = 0
			}
			s.counts[c.podCountTableIndex][value] += n
		}
	}
	if !pl.features.SpreadCountsIneligibleNodes {
		return
	}
	for _, node := range pl.Nodes() {
		for i := range constraints {
			c := &constraints[i]
			value, has := node.Label(c.topologyKey)
			if _, counted := s.counts[c.podCountTableIndex][value]; has && counted {
				s.counts[c.podCountTableIndex][value] += int64(tables[i][node.CacheSlotIndex])
			}
		}
	}
}

// isOverriddenByLaterConstraint reports whether a later constraint shares its counts with c and also includes node.
func isOverriddenByLaterConstraint(later []spreadConstraint, c *spreadConstraint, pod *fwk.PodInfo, node *fwk.NodeInfo) bool {
	for i := range later {
		if later[i].podCountTableIndex == c.podCountTableIndex && later[i].includesNode(pod, node) {
			return true
		}
	}
	return false
}

var statusSkipTopologySpread = fwk.NewStatus(fwk.Skip, topologySpreadPluginName)

func (pl *PodTopologySpread) podCountsPerNode(namespace string, constraints []spreadConstraint) [][]int32 {
	tables := make([][]int32, len(constraints))
	for i := range constraints {
		tables[i] = pl.CountPods(namespace, constraints[i].selector)
	}
	return tables
}

// AddPod implements fwk.PreFilterExtensions.
func (pl *PodTopologySpread) AddPod(state *fwk.CycleState, pod, added *fwk.PodInfo, node *fwk.NodeInfo) {
	updateSpreadCounts(state, pod, added, node, 1)
}

// RemovePod implements fwk.PreFilterExtensions.
func (pl *PodTopologySpread) RemovePod(state *fwk.CycleState, pod, removed *fwk.PodInfo, node *fwk.NodeInfo) {
	updateSpreadCounts(state, pod, removed, node, -1)
}

func updateSpreadCounts(state *fwk.CycleState, pod, changed *fwk.PodInfo, node *fwk.NodeInfo, delta int64) {
	s := state.Read(fwk.TopologySpreadFilterStateKey).(*spreadFilterState)
	if changed.Pod.Namespace != pod.Pod.Namespace || !hasAllTopologyKeys(node, s.constraints) {
		return
	}
	for i := range s.constraints {
		c := &s.constraints[i]
		if !c.selector.Match(changed.Pod.Labels) || !c.includesNode(pod, node) {
			continue
		}
		value, _ := node.Label(c.topologyKey)
		s.counts[c.podCountTableIndex][value] += delta
		s.criticalPaths[c.podCountTableIndex].update(value, s.counts[c.podCountTableIndex][value])
	}
}

// Filter rejects a node if placing the pod in its domain would exceed maxSkew.
func (pl *PodTopologySpread) Filter(state *fwk.CycleState, _ *fwk.PodInfo, node *fwk.NodeInfo) *fwk.Status {
	s := state.Read(fwk.TopologySpreadFilterStateKey).(*spreadFilterState)
	for i := range s.constraints {
		c := &s.constraints[i]
		value, has := node.Label(c.topologyKey)
		if !has {
			return pl.missingLabelStatus
		}
		counts, fewest := s.counts[c.podCountTableIndex], s.criticalPaths[c.podCountTableIndex][0].matchingPods
		if len(counts) < c.minDomains {
			fewest = 0
		}
		self := int64(0)
		if c.selectsOwnPod {
			self = 1
		}
		if counts[value]+self-fewest > c.maxSkew {
			return pl.skewExceededStatus
		}
	}
	return nil
}

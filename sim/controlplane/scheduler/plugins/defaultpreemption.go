package plugins

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// DefaultPreemption finds a node where deleting lower-priority pods makes room for a pod, choosing as few and as
// unimportant victims as possible.
//
// Models kube-scheduler's DefaultPreemption plugin and the preemption package behind it
// (pkg/scheduler/framework/plugins/defaultpreemption, pkg/scheduler/framework/preemption, v1.36). The scheduler deletes
// the victims. Leaves out: extenders, pod groups.
type DefaultPreemption struct {
	*fwk.Framework
	features *fwk.Features
}

const (
	// Minimum number of preemption candidates, as a percentage of the eligible nodes and as an absolute number
	// (apis/config/v1/defaults.go MinCandidateNodesPercentage, MinCandidateNodesAbsolute).
	minCandidateNodesPercentage = 10
	minCandidateNodesAbsolute   = 100
)

var (
	statusNoVictims = fwk.NewStatus(fwk.UnschedulableAndUnresolvable, preemptionPluginName,
		"No preemption victims found for incoming pod")
	statusPreemptionNotHelpful = fwk.NewStatus(fwk.UnschedulableAndUnresolvable, preemptionPluginName,
		"Preemption is not helpful for scheduling")
	statusPreemptionInProgress = fwk.NewStatus(fwk.UnschedulableAndUnresolvable, preemptionPluginName,
		"waiting for the preemption for this pod to be finished")
)

// NewDefaultPreemption returns a DefaultPreemption plugin that uses fw to rerun the filters.
func NewDefaultPreemption(fw *fwk.Framework, f *fwk.Features) *DefaultPreemption {
	return &DefaultPreemption{fw, f}
}

// Name implements fwk.Plugin.
func (pl *DefaultPreemption) Name() string { return preemptionPluginName }

// PreEnqueue keeps a pod out of the active queue while its victims are being deleted.
func (pl *DefaultPreemption) PreEnqueue(pod *corev1.Pod) *fwk.Status {
	if pl.features.AsyncPreemption && pl.Listers.IsPreempting(pod) {
		return statusPreemptionInProgress
	}
	return nil
}

// EventsToRegister implements fwk.EnqueueExtensions. A victim's deletion ungates the pod, but the plugins that rejected
// the pod decide whether to requeue it.
func (pl *DefaultPreemption) EventsToRegister() []fwk.ClusterEventWithHint {
	if !pl.features.AsyncPreemption {
		return nil
	}
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.Pod, Action: fwk.Delete},
			Hint: func(*fwk.PodInfo, *fwk.ClusterChange) bool { return false }},
	}
}

// preemptionCandidate is a node together with the pods that would have to be preempted from it.
type preemptionCandidate struct {
	node          *fwk.NodeInfo
	victims       []*corev1.Pod // most important first; before v1.32, pods that violate a PDB come first
	pdbViolations int
}

// PostFilter implements fwk.PostFilterPlugin.
func (pl *DefaultPreemption) PostFilter(state *fwk.CycleState, pod *fwk.PodInfo, m *fwk.NodeToStatus) (
	*fwk.PostFilterResult, *fwk.Status) {
	if why := pl.ineligibleReason(pod.Pod, m); why != "" {
		return nil, pl.unschedulableStatus(why)
	}
	nodes := pl.Nodes()
	var statuses fwk.NodeToStatus
	statuses.Reset(nodes)
	candidates := pl.findCandidates(state, pod, m, &statuses)
	if len(candidates) == 0 {
		statuses.SetAbsentNodesStatus(statusPreemptionNotHelpful)
		d := fwk.Diagnosis{NodeToStatus: &statuses}
		status := pl.unschedulableStatus(d.FitErrorMessage(len(nodes), pl.features))
		if !pl.features.ClearNominationOnFailure && len(m.NodesForStatusCode(fwk.Unschedulable)) > 0 {
			return nil, status // the pod keeps its nomination
		}
		return &fwk.PostFilterResult{}, status
	}
	best := pl.pickOneNodeForPreemption(candidates)
	return &fwk.PostFilterResult{NominatedNodeName: best.node.Name(), Victims: best.victims}, nil
}

func (pl *DefaultPreemption) unschedulableStatus(why string) *fwk.Status {
	return fwk.NewStatus(fwk.Unschedulable, preemptionPluginName, "preemption: "+why)
}

// ineligibleReason returns why a pod may not preempt now, or "" if it may.
func (pl *DefaultPreemption) ineligibleReason(pod *corev1.Pod, m *fwk.NodeToStatus) string {
	if pod.Spec.PreemptionPolicy != nil && *pod.Spec.PreemptionPolicy == corev1.PreemptNever {
		return "not eligible due to preemptionPolicy=Never."
	}
	nominated := pod.Status.NominatedNodeName
	if nominated == "" {
		return ""
	}
	node := pl.Node(nominated)
	if node == nil || pl.features.AbandonUnresolvableNomination && m.At(node.NodeListIndex).Code == fwk.UnschedulableAndUnresolvable {
		return ""
	}
	for _, other := range node.Pods {
		if fwk.PodPriority(other.Pod) < fwk.PodPriority(pod) && pl.isTerminatingVictim(other.Pod) {
			return "not eligible due to a terminating pod on the nominated node."
		}
	}
	return ""
}

// isTerminatingVictim reports whether pod is terminating because it was preempted. Before v1.27, any terminating pod
// counts.
func (pl *DefaultPreemption) isTerminatingVictim(pod *corev1.Pod) bool {
	if pod.DeletionTimestamp == nil {
		return false
	}
	if !pl.features.WaitOnlyForVictims {
		return true
	}
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.DisruptionTarget && c.Status == corev1.ConditionTrue &&
			c.Reason == corev1.PodReasonPreemptionByScheduler
	})
}

// findCandidates tries nodes, starting at a random offset, until it has enough candidates. It records in statuses why
// other nodes did not qualify.
func (pl *DefaultPreemption) findCandidates(state *fwk.CycleState, pod *fwk.PodInfo,
	m, statuses *fwk.NodeToStatus) []preemptionCandidate {
	nodes := m.NodesForStatusCode(fwk.Unschedulable)
	if len(nodes) == 0 {
		return nil
	}
	offset := pl.Listers.RandomIntBelow(len(nodes))
	enough := len(nodes)
	if pl.features.LimitCandidateNodes {
		enough = min(max(len(nodes)*minCandidateNodesPercentage/100, minCandidateNodesAbsolute), len(nodes))
	}
	var harmless, violating []preemptionCandidate
	for i := range nodes {
		node := nodes[(offset+i)%len(nodes)]
		victims, violations, s := pl.selectVictimsOnNode(state, pod, node)
		switch {
		case s != nil:
			statuses.Set(node.NodeListIndex, s)
			continue
		case violations == 0:
			harmless = append(harmless, preemptionCandidate{node, victims, 0})
		default:
			violating = append(violating, preemptionCandidate{node, victims, violations})
		}
		if len(harmless) > 0 && len(harmless)+len(violating) >= enough {
			break
		}
	}
	return append(harmless, violating...)
}

// selectVictimsOnNode removes all lower-priority pods from a copy of node, then adds back as many as
// possible. It tries pods that would violate a PDB first, and more important pods before less important ones.
func (pl *DefaultPreemption) selectVictimsOnNode(state *fwk.CycleState, pod *fwk.PodInfo,
	node *fwk.NodeInfo) (victims []*corev1.Pod, violations int, s *fwk.Status) {
	potential := node.PodsBelowPriority(fwk.PodPriority(pod.Pod))
	if len(potential) == 0 {
		return nil, 0, statusNoVictims
	}
	// Copy only after finding potential victims: most nodes have none, and the cycle state can be as large as the cluster.
	state, node = state.Clone(), node.Snapshot()
	remove := func(p *fwk.PodInfo) {
		node.RemovePod(p)
		pl.RunPreFilterExtensionRemovePod(state, pod, p, node)
	}
	for _, p := range potential {
		remove(p)
	}
	if s := pl.RunFilterPluginsWithNominatedPods(state, pod, node); s != nil {
		return nil, 0, s
	}
	slices.SortStableFunc(potential, pl.compareImportance)
	violating, harmless := pl.splitByPDBViolation(potential)
	reprieve := func(p *fwk.PodInfo) bool {
		node.AddPod(p)
		pl.RunPreFilterExtensionAddPod(state, pod, p, node)
		if pl.RunFilterPluginsWithNominatedPods(state, pod, node) == nil {
			return true
		}
		remove(p)
		return false
	}
	var chosen []*fwk.PodInfo
	for _, p := range violating {
		if !reprieve(p) {
			chosen, violations = append(chosen, p), violations+1
		}
	}
	for _, p := range harmless {
		if !reprieve(p) {
			chosen = append(chosen, p)
		}
	}
	if pl.features.SortVictimsByImportance {
		slices.SortStableFunc(chosen, pl.compareImportance)
	}
	for _, p := range chosen {
		victims = append(victims, p.Pod)
	}
	return victims, violations, nil
}

// compareImportance orders pods by descending priority, then oldest first (pkg/scheduler/util MoreImportantPod).
func (pl *DefaultPreemption) compareImportance(a, b *fwk.PodInfo) int {
	if x, y := fwk.PodPriority(a.Pod), fwk.PodPriority(b.Pod); x != y || !pl.features.BreakVictimTiesByAge {
		return int(int64(y) - int64(x))
	}
	switch x, y := pl.podStartTime(a.Pod), pl.podStartTime(b.Pod); {
	case x < y:
		return -1
	case x > y:
		return 1
	}
	return 0
}

func (pl *DefaultPreemption) podStartTime(pod *corev1.Pod) int64 {
	if pod.Status.StartTime != nil {
		return pod.Status.StartTime.UnixNano()
	}
	return pl.Listers.Now()
}

// splitByPDBViolation splits pods into those whose eviction would violate a PDB and the rest.
func (pl *DefaultPreemption) splitByPDBViolation(pods []*fwk.PodInfo) (violating, harmless []*fwk.PodInfo) {
	disruptions := map[*policyv1.PodDisruptionBudget]int32{}
	for _, p := range pods {
		violates := false
		for _, budget := range pl.Listers.PodDisruptionBudgets(p.Pod) {
			if !countsAgainstPDB(budget, p.Pod) {
				continue
			}
			disruptions[budget]++
			violates = violates || disruptions[budget] > budget.Status.DisruptionsAllowed
		}
		if violates {
			violating = append(violating, p)
		} else {
			harmless = append(harmless, p)
		}
	}
	return violating, harmless
}

func countsAgainstPDB(budget *policyv1.PodDisruptionBudget, pod *corev1.Pod) bool {
	if len(pod.Labels) == 0 || api.IsEmptySelector(budget.Spec.Selector) || !api.SelectorMatches(budget.Spec.Selector, pod.Labels) {
		return false
	}
	_, going := budget.Status.DisruptedPods[pod.Name]
	return !going
}

// pickOneNodeForPreemption picks the best candidate by these criteria, in order: fewest PDB violations, lowest maximum
// victim priority, lowest sum of priorities, fewest victims, and latest start time of the oldest highest-priority
// victim. A remaining tie goes to the first candidate.
func (pl *DefaultPreemption) pickOneNodeForPreemption(candidates []preemptionCandidate) preemptionCandidate {
	scores := [...]func(*preemptionCandidate) int64{
		func(c *preemptionCandidate) int64 { return -int64(c.pdbViolations) },
		func(c *preemptionCandidate) int64 { return -int64(fwk.PodPriority(c.victims[0])) },
		func(c *preemptionCandidate) int64 {
			sum := int64(0)
			for _, victim := range c.victims { // shift priorities to be nonnegative, so that more victims are never better
				sum += int64(fwk.PodPriority(victim)) + math.MaxInt32 + 1
			}
			return -sum
		},
		func(c *preemptionCandidate) int64 { return -int64(len(c.victims)) },
		pl.earliestVictimStartTime,
	}
	left := candidates
	for _, score := range scores {
		best := int64(math.MinInt64)
		var selected []preemptionCandidate
		for i := range left {
			s := score(&left[i])
			if s > best {
				best, selected = s, selected[:0:0]
			}
			if s == best {
				selected = append(selected, left[i])
			}
		}
		left = selected
		if len(left) == 1 {
			break
		}
	}
	return left[0]
}

// earliestVictimStartTime returns the start time of the oldest of the highest-priority victims.
func (pl *DefaultPreemption) earliestVictimStartTime(c *preemptionCandidate) int64 {
	if !pl.features.BreakVictimTiesByAge {
		return 0
	}
	highest := fwk.PodPriority(c.victims[0])
	earliest := pl.podStartTime(c.victims[0])
	for _, victim := range c.victims {
		switch p := fwk.PodPriority(victim); {
		case p > highest:
			highest, earliest = p, pl.podStartTime(victim)
		case p == highest:
			earliest = min(earliest, pl.podStartTime(victim))
		}
	}
	return earliest
}

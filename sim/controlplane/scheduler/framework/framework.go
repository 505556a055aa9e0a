package framework

import (
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Models the plugin runtime (pkg/scheduler/framework/runtime/framework.go, v1.36). Leaves out: profiles, extenders,
// Permit, PreBind, opportunistic batching (which system default spreading disables), metrics.

// WeightedPlugin is a plugin with the weight of its scores. A weight of 0 disables scoring.
type WeightedPlugin struct {
	Plugin
	Weight int64
	// SkipFilterRegistration keeps the plugin's Filter from being registered, because another plugin calls it.
	SkipFilterRegistration bool
}

// Framework runs plugins in the order in which they were added.
type Framework struct {
	Handle
	Listers *Listers

	preEnqueuePlugins    []PreEnqueuePlugin
	preFilterPlugins     []PreFilterPlugin
	preFilterExtensions  []preFilterExtensionEntry
	filterPlugins        []filterPluginEntry
	allFilterPluginsMask uint32 // bit mask of all filter plugins
	postFilterPlugins    []PostFilterPlugin
	preScorePlugins      []PreScorePlugin
	scorePlugins         []scorePluginEntry
	enqueueExtensions    []EnqueueExtensions
	scoreBuffer          []int64 // scratch buffer for one plugin's scores
	totalScores          []int64
}

type filterPluginEntry struct {
	FilterPlugin
	skipMaskBit uint32
}

type preFilterExtensionEntry struct {
	PreFilterExtensions
	skipMaskBit uint32
}

type scorePluginEntry struct {
	ScorePlugin
	weight      int64
	skipMaskBit uint32
}

// New returns a framework without plugins. Call RegisterPlugins to add them.
func New(handle Handle, listers *Listers) *Framework {
	return &Framework{Handle: handle, Listers: listers}
}

// RegisterPlugins registers plugins at all the extension points that they implement.
func (f *Framework) RegisterPlugins(plugins ...WeightedPlugin) {
	for _, p := range plugins {
		if pl, ok := p.Plugin.(PreEnqueuePlugin); ok {
			f.preEnqueuePlugins = append(f.preEnqueuePlugins, pl)
		}
		if pl, ok := p.Plugin.(PreFilterPlugin); ok {
			f.preFilterPlugins = append(f.preFilterPlugins, pl)
		}
		if pl, ok := p.Plugin.(FilterPlugin); ok && !p.SkipFilterRegistration {
			f.allFilterPluginsMask |= 1 << len(f.filterPlugins)
			f.filterPlugins = append(f.filterPlugins, filterPluginEntry{pl, 1 << len(f.filterPlugins)})
			if ext, ok := p.Plugin.(PreFilterExtensions); ok {
				f.preFilterExtensions = append(f.preFilterExtensions, preFilterExtensionEntry{ext, f.filterPlugins[len(f.filterPlugins)-1].skipMaskBit})
			}
		}
		if pl, ok := p.Plugin.(PostFilterPlugin); ok {
			f.postFilterPlugins = append(f.postFilterPlugins, pl)
		}
		if pl, ok := p.Plugin.(PreScorePlugin); ok && p.Weight > 0 {
			f.preScorePlugins = append(f.preScorePlugins, pl)
		}
		if pl, ok := p.Plugin.(ScorePlugin); ok && p.Weight > 0 {
			f.scorePlugins = append(f.scorePlugins, scorePluginEntry{pl, p.Weight, 1 << len(f.scorePlugins)})
		}
		if pl, ok := p.Plugin.(EnqueueExtensions); ok {
			f.enqueueExtensions = append(f.enqueueExtensions, pl)
		}
	}
}

// PreEnqueuePlugins returns the plugins that can keep a pod out of the active queue.
func (f *Framework) PreEnqueuePlugins() []PreEnqueuePlugin { return f.preEnqueuePlugins }

// EnqueueExtensions returns the plugins that register cluster events for requeuing pods.
func (f *Framework) EnqueueExtensions() []EnqueueExtensions { return f.enqueueExtensions }

// RunPreFilterPlugins runs the PreFilter plugins. If names is not nil, only those nodes need to be filtered, and
// plugins lists the plugins that chose them. A non-nil status rejects the pod on all nodes.
func (f *Framework) RunPreFilterPlugins(state *CycleState, pod *PodInfo) (names, plugins []string, status *Status) {
	for _, pl := range f.preFilterPlugins {
		only, s := pl.PreFilter(state, pod)
		switch CodeOf(s) {
		case Skip:
			state.skipFilterMask |= f.filterSkipMaskBit(pl.Name())
			continue
		case Unschedulable: // keep going, because preemption needs the state of all PreFilter plugins
			status = s
			continue
		case UnschedulableAndUnresolvable:
			return nil, nil, s
		case Error:
			err := fmt.Errorf("running PreFilter plugin %q: %w", pl.Name(), s.Err)
			return nil, nil, ErrorStatus(pl.Name(), err)
		}
		if only != nil {
			plugins = append(plugins, pl.Name())
			names = only
		}
		if only != nil && len(only) == 0 {
			return names, plugins, NewStatus(UnschedulableAndUnresolvable, pl.Name(),
				"node(s) didn't satisfy plugin "+pl.Name())
		}
	}
	return names, plugins, status
}

func (f *Framework) filterSkipMaskBit(name string) uint32 {
	for i := range f.filterPlugins {
		if f.filterPlugins[i].Name() == name {
			return f.filterPlugins[i].skipMaskBit
		}
	}
	return 0
}

// RunFilterPlugins returns the status of the first plugin that rejects the pod on node, or nil if the pod fits.
func (f *Framework) RunFilterPlugins(state *CycleState, pod *PodInfo, node *NodeInfo) *Status {
	for left := f.allFilterPluginsMask &^ state.skipFilterMask; left != 0; left &= left - 1 {
		if s := f.filterPlugins[bits.TrailingZeros32(left)].Filter(state, pod, node); s != nil {
			return s
		}
	}
	return nil
}

// RunFilterPluginsWithNominatedPods is like RunFilterPlugins, but first assumes that nominated pods of equal or higher
// priority are already on the node. If the pod fits, it also checks without them, because they may end up elsewhere.
func (f *Framework) RunFilterPluginsWithNominatedPods(state *CycleState, pod *PodInfo, node *NodeInfo) *Status {
	nominated := f.Listers.NominatedPodsOnNode(node.Name())
	with, withState := node, state
	for _, other := range nominated {
		if PodPriority(other.Pod) < PodPriority(pod.Pod) || other.Pod.UID == pod.Pod.UID {
			continue
		}
		if with == node {
			with, withState = node.Snapshot(), state.Clone()
		}
		with.AddPod(other)
		f.RunPreFilterExtensionAddPod(withState, pod, other, with)
	}
	s := f.RunFilterPlugins(withState, pod, with)
	if s != nil || with == node {
		return s
	}
	return f.RunFilterPlugins(state, pod, node)
}

// RunPreFilterExtensionAddPod notifies plugins that a pod was hypothetically added to a node.
func (f *Framework) RunPreFilterExtensionAddPod(state *CycleState, pod, added *PodInfo, node *NodeInfo) {
	for _, ext := range f.preFilterExtensions {
		if state.skipFilterMask&ext.skipMaskBit == 0 {
			ext.AddPod(state, pod, added, node)
		}
	}
}

// RunPreFilterExtensionRemovePod notifies plugins that a pod was hypothetically removed from a node.
func (f *Framework) RunPreFilterExtensionRemovePod(state *CycleState, pod, removed *PodInfo, node *NodeInfo) {
	for _, ext := range f.preFilterExtensions {
		if state.skipFilterMask&ext.skipMaskBit == 0 {
			ext.RemovePod(state, pod, removed, node)
		}
	}
}

// RunPostFilterPlugins runs the PostFilter plugins, which try to make room for the pod. It returns the first conclusive
// result, or else the reasons of all plugins.
func (f *Framework) RunPostFilterPlugins(state *CycleState, pod *PodInfo, m *NodeToStatus) (
	*PostFilterResult, *Status) {
	var result *PostFilterResult
	var reasons []string
	for _, pl := range f.postFilterPlugins {
		r, s := pl.PostFilter(state, pod, m)
		switch CodeOf(s) {
		case Success, UnschedulableAndUnresolvable, Error:
			return r, s
		}
		if r != nil {
			result = r
		}
		reasons = append(reasons, s.Reasons...)
	}
	return result, NewStatus(Unschedulable, "", reasons...)
}

// RunScorePlugins returns the weighted sum of all plugins' scores for each node. The slice is valid until the next
// call.
func (f *Framework) RunScorePlugins(state *CycleState, pod *PodInfo, nodes []*NodeInfo) []int64 {
	for _, pl := range f.preScorePlugins {
		if CodeOf(pl.PreScore(state, pod, nodes)) == Skip {
			state.skipScoreMask |= f.scoreSkipMaskBit(pl.Name())
		}
	}
	f.totalScores = append(f.totalScores[:0], make([]int64, len(nodes))...)
	for i := range f.scorePlugins {
		pl := &f.scorePlugins[i]
		if state.skipScoreMask&pl.skipMaskBit == 0 {
			for j, s := range f.runScorePlugin(pl.ScorePlugin, state, pod, nodes) {
				f.totalScores[j] += s * pl.weight
			}
		}
	}
	return f.totalScores
}

func (f *Framework) runScorePlugin(pl ScorePlugin, state *CycleState, pod *PodInfo, nodes []*NodeInfo) []int64 {
	f.scoreBuffer = slices.Grow(f.scoreBuffer[:0], len(nodes))[:len(nodes)]
	if all, ok := pl.(BatchScorePlugin); ok {
		all.ScoreNodes(state, pod, nodes, f.scoreBuffer)
	} else {
		for j, node := range nodes {
			f.scoreBuffer[j] = pl.Score(state, pod, node)
		}
	}
	if ext, ok := pl.(ScoreExtensions); ok {
		ext.NormalizeScore(state, nodes, f.scoreBuffer)
	}
	return f.scoreBuffer
}

func (f *Framework) scoreSkipMaskBit(name string) uint32 {
	for i := range f.scorePlugins {
		if f.scorePlugins[i].Name() == name {
			return f.scorePlugins[i].skipMaskBit
		}
	}
	return 0
}

// DefaultNormalizeScore scales scores so that the highest becomes maxScore. If reverse is true, it then subtracts each
// from maxScore.
func DefaultNormalizeScore(maxScore int64, reverse bool, scores []int64) {
	highest := int64(0)
	for _, s := range scores {
		highest = max(highest, s)
	}
	for i, s := range scores {
		if highest > 0 {
			s = maxScore * s / highest
		}
		if reverse {
			s = maxScore - s
		}
		scores[i] = s
	}
}

// Diagnosis records why a pod fits on no node.
type Diagnosis struct {
	NodeToStatus         *NodeToStatus
	UnschedulablePlugins []string
	PreFilterMsg         string
}

// AddPluginStatus records the plugin behind a rejection.
func (d *Diagnosis) AddPluginStatus(s *Status) {
	if s.Rejected() && s.Plugin != "" && !slices.Contains(d.UnschedulablePlugins, s.Plugin) {
		d.UnschedulablePlugins = append(d.UnschedulablePlugins, s.Plugin)
	}
}

// FitErrorMessage returns the failure message for a pod that fits on none of the nodes, with the number of nodes per reason
// (framework.FitError.Error, v1.25, v1.26, v1.28, v1.29, v1.36).
func (d *Diagnosis) FitErrorMessage(nodes int, f *Features) string {
	var b strings.Builder
	fmt.Fprintf(&b, "0/%d nodes are available:", nodes)
	if f.FitErrorHasPreFilter && d.PreFilterMsg != "" {
		b.WriteString(" " + d.PreFilterMsg + ".")
	}
	if !f.PreFilterHidesReasons || d.PreFilterMsg == "" {
		if reasons := d.reasons(nodes); len(reasons) > 0 || !f.FitErrorHasPreFilter {
			b.WriteString(" " + strings.Join(reasons, ", ") + ".")
		}
	}
	return b.String()
}

// WithPostFilterMessage returns the result of FitErrorMessage, followed by the reason why preemption failed in releases that report it.
func WithPostFilterMessage(fitError, postFilter string, f *Features) string {
	switch {
	case postFilter == "" || !f.ExplainFailedPreemption:
		return fitError
	case f.FitErrorExtraPeriod:
		return fitError + " " + postFilter + "."
	}
	return fitError + " " + postFilter
}

func (d *Diagnosis) reasons(nodes int) []string {
	nodesByStatus := map[*Status]int{} // Many nodes share a status, and its address is much cheaper to hash than its reasons.
	for _, s := range d.NodeToStatus.statuses {
		if s != nil {
			nodesByStatus[s]++
		}
	}
	counts := map[string]int{}
	for s, n := range nodesByStatus { // any order: the counts are added up
		for _, reason := range s.Reasons {
			counts[reason] += n
		}
	}
	if rest := nodes - d.NodeToStatus.statusCount; rest > 0 {
		for _, reason := range d.NodeToStatus.absentNodesStatus.Reasons {
			counts[reason] += rest
		}
	}
	reasons := make([]string, 0, len(counts))
	for reason, n := range counts { // any order: sorted below
		reasons = append(reasons, strconv.Itoa(n)+" "+reason)
	}
	slices.Sort(reasons)
	return reasons
}

// IsTerminating reports whether a pod is being deleted.
func IsTerminating(pod *corev1.Pod) bool { return pod.DeletionTimestamp != nil }

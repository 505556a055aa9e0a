package change

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"ksim/internal/plan/whatif"
)

// maxOutageGrowthSeconds is the number of seconds by which an outage may grow without counting as a regression. It exceeds the variation that
// comes from when a loss happens relative to the periodic heartbeats and checks of the node lifecycle controller.
const maxOutageGrowthSeconds = 30

// caseKind is a category of disruptions: the loss of one node, the loss of one zone, or a drain. Only the worst results of a category
// are compared, because it is a matter of chance which node or zone hosts a workload's pods. Any other loss, such as that of two nodes,
// is a category of its own, named after what is lost.
type caseKind string

const (
	caseNodeLoss caseKind = "node"
	caseZoneLoss caseKind = "zone"
	caseDrain    caseKind = "drain"
)

func kindOf(e whatif.Disruption) caseKind {
	kind, _, _ := strings.Cut(e.Target, "/")
	switch {
	case e.Action == "drain":
		return caseDrain
	case strings.ContainsAny(e.Target, ",="):
		return caseKind(e.Target)
	case kind == "zone":
		return caseZoneLoss
	}
	return caseNodeLoss
}

// disruptionOf returns the action and the target that led to a result.
func disruptionOf(c *whatif.DisruptionResult) whatif.Disruption {
	if c.DrainedNode != "" {
		return whatif.Disruption{Action: "drain", Target: c.DrainedNode}
	}
	return whatif.Disruption{Action: "lose", Target: c.Lost}
}

// exposureKey is a pair of a workload and a category of disruptions.
type exposureKey struct {
	workload string
	kind     caseKind
}

// exposure lists the outages and blocked drains of one workload in one category of disruptions. The zero value means no harm.
type exposure struct {
	outages          []outage
	blockedEvictions []blockedEviction
}

// outage is a workload that is down, together with the disruption in which that happens.
type outage struct {
	whatif.DegradedWorkload
	caseResult *whatif.DisruptionResult
}

// blockedEviction is an eviction that a PodDisruptionBudget prevents, together with the drain in which that happens. If PDBName is empty, the
// eviction was allowed, but the pod was still terminating when the run ended.
type blockedEviction struct {
	whatif.BlockedEviction
	caseResult *whatif.DisruptionResult
}

func (b blockedEviction) isByPDB() bool { return b.PDBName != "" }

// exposures holds the outages and blocked drains found in a set of disruptions, by workload and category of disruption.
type exposures map[exposureKey]exposure

func exposuresOf(cases []*whatif.DisruptionResult) exposures {
	all := exposures{}
	for _, c := range cases {
		kind := kindOf(disruptionOf(c))
		for _, w := range c.Workloads {
			if w.State.IsDown() {
				key := exposureKey{w.Name, kind}
				e := all[key]
				e.outages = append(e.outages, outage{w, c})
				all[key] = e
			}
		}
		blocked := slices.Clone(c.BlockedDrains)
		for _, e := range c.StillTerminating {
			blocked = append(blocked, whatif.BlockedEviction{Pod: e.Pod, Workload: e.Workload, Why: e.Why})
		}
		for _, b := range blocked {
			key := exposureKey{b.Workload, kind}
			e := all[key]
			e.blockedEvictions = append(e.blockedEvictions, blockedEviction{b, c})
			all[key] = e
		}
	}
	return all
}

func (all exposures) sortedKeys() []exposureKey {
	return slices.SortedFunc(maps.Keys(all), func(a, b exposureKey) int {
		return cmp.Or(strings.Compare(a.workload, b.workload), cmp.Compare(a.kind, b.kind))
	})
}

// ruleOfState maps a workload's state to the rule that is reported if the workload reaches that state only after the change.
var ruleOfState = map[whatif.State]Rule{
	whatif.StateDependencyDown: DependencyDown,
	whatif.StateBelowQuorum:    BelowQuorum,
	whatif.StateNoPod:          NoReadyPod,
}

// severity returns the index in whatif.States of the worst state that is reached, or -1 if the workload is never down.
func (e exposure) severity() int {
	worst := -1
	for _, o := range e.outages {
		worst = max(worst, slices.Index(whatif.States(), o.State))
	}
	return worst
}

// longestOutageSeconds returns the longest time for which the workload was down within a run, in seconds.
func (e exposure) longestOutageSeconds() float64 {
	seconds := 0.0
	for _, o := range e.outages {
		seconds = max(seconds, o.Down)
	}
	return seconds
}

// worstOutage returns the greatest outage by compareOutages, or the zero value if there is none.
func (e exposure) worstOutage() outage {
	if len(e.outages) == 0 {
		return outage{}
	}
	return slices.MaxFunc(e.outages, compareOutages)
}

// compareOutages orders outages by their length. One that outlasts the run may never end, so it is greater than any that has ended.
func compareOutages(a, b outage) int {
	switch {
	case a.StillDown == b.StillDown:
		return cmp.Compare(a.Down, b.Down)
	case a.StillDown:
		return 1
	}
	return -1
}

// isWorseThan is like compareOutages, but ignores a difference in length of up to maxOutageGrowthSeconds.
func (o outage) isWorseThan(before outage) bool {
	// If the run before the change was longer, an outage of the same length may have ended in it, and not in this one.
	if o.StillDown && before.ObservedFor > o.ObservedFor && before.Down >= o.Down {
		return false
	}
	if o.StillDown != before.StillDown {
		return o.StillDown
	}
	if o.StillDown && o.ObservedFor != before.ObservedFor { // Neither has ended, and the runs differ in length.
		return false
	}
	return o.Down > before.Down+maxOutageGrowthSeconds
}

// regression is one way in which a category of disruptions harms a workload more after the change than before it.
type regression struct {
	exposureKey
	rule     Rule
	exposure        // only the outages and blocked evictions that are worse than before the change
	before   outage // the worst outage before the change; zero if there was none
	// withoutQueue is set if the outages are only seen to be worse when all lost nodes are evicted at once. It is the worst outage in such
	// a run after the change, and before is from such a run, too.
	withoutQueue *outage
}

// worstCase returns the case with the worst outage or, for a BlockedDrain regression, the first drain that is blocked.
func (r regression) worstCase() *whatif.DisruptionResult {
	if r.rule == BlockedDrain {
		return r.blockedEvictions[0].caseResult
	}
	return r.worstOutage().caseResult
}

// regressions compares the worst results before and after a change, for each workload and category of disruptions. Adding results to
// before can only remove regressions, so a caller may start with few simulations and add more as needed.
func regressions(before, after exposures) []regression {
	var all []regression
	for _, key := range after.sortedKeys() {
		was, is := before[key], after[key]
		isNew := func(b blockedEviction) bool {
			return !slices.ContainsFunc(was.blockedEvictions, func(old blockedEviction) bool { return old.isByPDB() || !b.isByPDB() })
		}
		if blocks := filter(is.blockedEvictions, isNew); len(blocks) > 0 {
			all = append(all, regression{exposureKey: key, rule: BlockedDrain, blockedEvictions: blocks})
		}
		r := regression{exposureKey: key, before: was.worstOutage()}
		switch {
		case key.kind == caseDrain && slices.ContainsFunc(was.blockedEvictions, blockedEviction.isByPDB):
			// The drain was blocked before the change, so there is no earlier outage to compare with.
		case key.kind != caseDrain && is.severity() > was.severity():
			// Drains are excluded here: a drain always takes down a single-replica workload for a few seconds, which is not reported.
			worst := whatif.States()[is.severity()]
			r.rule = ruleOfState[worst]
			r.outages = filter(is.outages, func(o outage) bool { return o.State == worst })
		default:
			r.rule = LongerOutage
			r.outages = filter(is.outages, func(o outage) bool { return o.isWorseThan(r.before) })
		}
		if len(r.outages) > 0 {
			all = append(all, r)
		}
		// If an outage now lasts beyond the end of the run and none did before the change, report it even if another outage has a worse state.
		if longest := is.worstOutage(); len(r.outages) > 0 && longest.StillDown && !r.worstOutage().StillDown && !r.before.StillDown {
			r.rule = ruleOfState[longest.State]
			r.outages = filter(is.outages, func(o outage) bool { return o.State == longest.State && o.StillDown })
			all = append(all, r)
		}
	}
	return all
}

// filter returns the elements for which keep is true.
func filter[T any](all []T, keep func(T) bool) []T {
	var kept []T
	for _, element := range all {
		if keep(element) {
			kept = append(kept, element)
		}
	}
	return kept
}

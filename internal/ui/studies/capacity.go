package studies

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
)

// capacityReport holds the data for the capacity section of whatif.txt.
type capacityReport struct {
	Rows      []capacityRow
	Obstacles []*problemsByCause
}

// capacityRow is a row of the capacity table, with the notes shown below the table.
type capacityRow struct {
	Lost, CPU, Memory, Pods, NoRoom, More, InTheWay string
	Notes                                           []string
	Run                                             string // the command that reruns the loss with the added nodes
}

// addCapacitySection fills in the report's capacity table, with one row for each simulated failure that has a capacity analysis, sorted by
// name.
func (t *whatifText) addCapacitySection() {
	cases := slices.DeleteFunc(slices.Clone(t.Cases), func(c *whatif.DisruptionResult) bool { return c.Capacity == nil })
	slices.SortFunc(cases, func(a, b *whatif.DisruptionResult) int { return strings.Compare(a.Lost, b.Lost) })
	var each []*problemsByCause // one entry per workload or PDB
	for _, c := range cases {
		k := c.Capacity
		row := capacityRow{Lost: c.Name(), CPU: formatResourceUsage(k.CPU), Memory: formatResourceUsage(k.Memory) + "Gi", Pods: formatResourceUsage(k.Pods),
			NoRoom: "-", More: formatNodesNeeded(k), InTheWay: formatSchedulingObstacles(k), Notes: t.capacityNotes(k)}
		if k.NoRoom > 0 {
			row.NoRoom, row.Run = layout.WithNonBreakingSpaces(story.FormatCountWithNoun(k.NoRoom, "pod")), k.Run
		}
		t.Capacity.Rows = append(t.Capacity.Rows, row)
		for _, o := range k.Obstacles {
			name := t.DisplayName(o.Workload)
			if o.PVCName != "" {
				name += " with the claim " + o.PVCName
			}
			why := string(o.Rule) + ": " + o.Why
			addToProblemGroup(&each, why+name, why, name, c.Name())
		}
	}
	for _, c := range cases {
		for _, b := range c.Capacity.Budgets {
			why := "PDB: this PodDisruptionBudget allows no drain until the lost pods are back"
			if b.OverlapsOtherPDB {
				why = "PDB: " + b.Why + ", with or without the loss"
			} else if b.BlockedBeforeLoss {
				why = "PDB: this PodDisruptionBudget allows no drain, with or without the loss"
			}
			addToProblemGroup(&each, why+b.Name, why, b.Name, c.Name())
		}
	}
	slices.SortStableFunc(each, func(a, b *problemsByCause) int {
		return strings.Compare(strings.ToLower(a.Why), strings.ToLower(b.Why))
	})
	for _, r := range each {
		where := strings.Join(r.Cases, "; ")
		if len(r.Cases) == len(cases) && len(cases) > 2 {
			where = "every row"
		}
		addToProblemGroup(&t.Capacity.Obstacles, r.Why+where, r.Why, r.Names[0], where)
	}
}

// formatResourceUsage formats requested and remaining resources, as in 91/84. Small amounts keep one decimal.
func formatResourceUsage(a whatif.ResourceUsage) string {
	scale := 1.0
	if max(a.Requested, a.RemainingAllocatable) < 100 {
		scale = 10
	}
	return fmt.Sprintf("%.10g/%.10g", math.Round(a.Requested*scale)/scale, math.Round(a.RemainingAllocatable*scale)/scale)
}

// formatNodesNeeded says how many more nodes are needed, and in which zones.
func formatNodesNeeded(k *whatif.Capacity) string {
	var zones []string
	for _, a := range k.NodesToAdd {
		zones = appendUnique(zones, a.Zone)
	}
	text := fmt.Sprint(k.ExtraNodesNeeded)
	switch {
	case k.ControlPlaneIsLost():
		return "unknown"
	case !k.NodesToAddAreMinimal:
		text = "about " + text
	}
	slices.Sort(zones)
	if zones != nil {
		text += " in " + strings.Join(zones, ", ")
	}
	return text
}

// formatSchedulingObstacles lists the scheduling rules and PDBs that more nodes would not overcome.
func formatSchedulingObstacles(k *whatif.Capacity) string {
	var rules []string
	for _, o := range k.Obstacles {
		rules = appendUnique(rules, layout.WithNonBreakingSpaces(string(o.Rule)))
	}
	slices.Sort(rules)
	if len(k.Budgets) > 0 {
		rules = append(rules, layout.WithNonBreakingSpaces(story.FormatCountWithNoun(len(k.Budgets), "PDB")))
	}
	return cmp.Or(strings.Join(rules, ", "), "-")
}

// formatNodeAddition describes new nodes, as in "2 like worker-1 (large) in b".
func formatNodeAddition(a whatif.NodeAddition) string {
	text := fmt.Sprintf("%d like %s", a.Nodes, shortenNodeName(a.TemplateNode))
	if a.Pool != "" {
		text += " (" + a.Pool + ")"
	}
	if a.Zone != "" {
		text += " in " + a.Zone
	}
	return text
}

// capacityNotes explains a row of the capacity table: which pods are waiting for what, and which nodes would help.
func (t *whatifText) capacityNotes(k *whatif.Capacity) (all []string) {
	addSentence := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	var names, lacks, nodes []string
	for _, w := range k.NoRoomReasons {
		names = appendUnique(names, t.DisplayName(w.Workload))
		lacks = appendUnique(lacks, string(w.Rule))
	}
	enough := true
	for _, a := range slices.Concat([]whatif.ResourceUsage{k.CPU, k.Memory, k.Pods}, k.ExtendedResources) {
		enough = enough && a.Requested <= a.RemainingAllocatable
		if a.Name != "" && (a.Requested > a.RemainingAllocatable || slices.Contains(lacks, a.Name)) {
			addSentence("Pods request %.15g %s, and the remaining nodes have %.15g.", a.Requested, a.Name, a.RemainingAllocatable)
		}
	}
	if k.PreemptedPods > 0 {
		addSentence("The scheduler preempts %s of lower priority.", story.FormatCountWithNoun(k.PreemptedPods, "pod"))
	}
	if k.NoRoom > 0 {
		addSentence("No room for %s (%s).", layout.JoinTruncatedList(names, 3), strings.Join(lacks, ", "))
	}
	if k.NoRoom > 0 && enough {
		addSentence("The totals are enough, but the free capacity is fragmented or on nodes that these pods cannot use.")
	}
	if !enough && k.CPU.RequestedByStuckPods+k.Memory.RequestedByStuckPods > 0 {
		addSentence("Obstacles other than room block %s (%.1f CPUs, %.1fGi); without these obstacles you may need more nodes.",
			story.FormatCountWithNoun(k.StuckPods, "pod"), k.CPU.RequestedByStuckPods, k.Memory.RequestedByStuckPods)
	}
	if k.SecondsUntilStable > t.For.Seconds() && !k.AllPodsFit {
		addSentence("Counted after %s, when the cluster has replaced what it can.", formatSeconds(k.SecondsUntilStable))
	}
	if k.PodsPendingBefore > 0 {
		addSentence("The table leaves out %s that had no node before the loss, although such pods take up capacity on new nodes.",
			story.FormatCountWithNoun(k.PodsPendingBefore, "pod"))
	}
	for _, a := range k.NodesToAdd {
		nodes = append(nodes, formatNodeAddition(a))
	}
	switch {
	case nodes != nil && k.NodesToAddAreMinimal:
		addSentence("Add %s; one fewer is not enough:", layout.JoinTruncatedList(nodes, len(nodes)))
	case nodes != nil:
		addSentence("The search stopped after %d runs, at %s:", k.Runs, layout.JoinTruncatedList(nodes, len(nodes)))
	}
	return all
}

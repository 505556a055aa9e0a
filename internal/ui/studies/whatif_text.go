package studies

import (
	"cmp"
	"fmt"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	template "github.com/DataDog/datadog-agent/pkg/template/text"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// templateFuncs holds the functions available to all report templates.
var templateFuncs = template.FuncMap{"count": story.FormatCountWithNoun, "span": formatSeconds, "label": (*whatif.Report).DisplayName,
	"length": formatOutageDuration, "node": shortenNodeName, "exposed": formatWorkloadsAtRisk,
	"some": layout.JoinTruncatedList, "join": strings.Join, "upper": strings.ToUpper, "quoted": printable.ShellQuote, "whole": layout.WithNonBreakingSpaces,
	"notice": runner.Notice.String, "withoutRepeatedAdvice": withoutRepeatedAdvice,
	"explainCause": explainCause, "groupByCases": groupByCases, "countAffected": countAffected,
	"worstRun": (*whatif.DisruptionResult).WorstReplayCommand,
	"hit":      formatDegradedWorkloads, "seconds": time.Duration.Seconds, "called": (*whatif.DisruptionResult).Name, "trim": strings.TrimPrefix,
	"away": func(all []whatif.DegradedWorkload) int { // counts the workloads that never fully recover
		return len(slices.DeleteFunc(slices.Clone(all), func(w whatif.DegradedWorkload) bool { return w.Recovers }))
	}}

// whatifText is the data for the template whatif.txt.
type whatifText struct {
	*WhatifOptions
	*whatif.Report
	Interrupted  bool // some runs are missing, so there is no verdict
	VerdictLines []string
	WorkloadNoun string // "workload", or "examined workload" if some could not be examined
	// Grouped by reason: the workloads and files that were not examined, the workloads that were examined with only some of
	// their pods, and the workloads that have nothing to keep available.
	Unexamined, Partial, IdleGroups []*problemsByCause
	DownDespiteReadyPods            []*problemsByCause // why workloads are down although some of their pods are ready
	SideEffects                     []*problemsByCause // why pods on nodes that were not lost stopped serving
	Missing                         []*problemsByCause // why pods are still missing at the end, with the affected workloads and cases

	// Results of node and zone failures.
	HasLongerRuns bool // the figures of some workloads cover more than --for
	Losses        []*whatif.DisruptionResult
	Harmless      []string // names of the cases that affect no workload
	Pairs         []*whatif.DisruptionResult
	WithoutAPI    []*whatif.DisruptionResult
	Budgets       []*problemsByCause // PDBs that block drains; each entry's Cases lists the nodes that cannot be drained
	Drains, Free  int                // number of drains tried, and how many of them ended
	Capacity      capacityReport

	// Results of upgrading all nodes.
	Gone       []string // workloads that are down for a time
	Blocked    []string // nodes whose drain a PDB blocks
	Cordoned   []string // nodes that stay cordoned
	PlanFails  bool     // the upgrade of at least one node failed
	LeaderLast bool     // the etcd leader's node is upgraded after the other control plane nodes
	// LateControlPlanes lists the control plane nodes that are upgraded after a worker, because a PDB blocks their drain.
	LateControlPlanes []string
}

// problemsByCause groups the problems that share one cause. Names lists the affected objects, such as workloads or PDBs, and Cases the
// simulated disruptions in which they are affected.
type problemsByCause struct {
	Key, Why     string
	Names, Cases []string
	CasesOfName  [][]string // CasesOfName[i] lists the simulated disruptions in which Names[i] has this problem
	WhyVaries    bool       // the explanation varies within the group, so Why is exact only for Names[0] in its first disruption
}

// explainCause returns the explanation for a group of problems. If the details vary within the group, it presents the first affected object
// and its disruption as an example.
func explainCause(p *problemsByCause) string {
	switch {
	case !p.WhyVaries:
		return p.Why
	case len(p.Cases) == 0:
		return fmt.Sprintf("for example %s: %s", p.Names[0], p.Why)
	}
	return fmt.Sprintf("for example %s (%s): %s", p.Names[0], p.Cases[0], p.Why)
}

// affectedGroup lists objects, such as workloads, that have the same problem in the same simulated disruptions.
type affectedGroup struct{ Names, Cases []string }

// groupByCases groups the objects in p.Names by the disruptions that affect them, so that the report never lists an object under a
// disruption that does not affect it.
func groupByCases(p *problemsByCause) []affectedGroup {
	var groups []affectedGroup
	for n, name := range p.Names {
		i := slices.IndexFunc(groups, func(g affectedGroup) bool { return slices.Equal(g.Cases, p.CasesOfName[n]) })
		if i < 0 {
			i = len(groups)
			groups = append(groups, affectedGroup{Cases: p.CasesOfName[n]})
		}
		groups[i].Names = append(groups[i].Names, name)
	}
	return groups
}

// countAffected returns the total number of affected objects in the groups.
func countAffected(groups []affectedGroup) (n int) {
	for _, g := range groups {
		n += len(g.Names)
	}
	return n
}

// addToProblemGroup records that the named object, such as a workload or PDB, has a problem in the disruption called of. It uses the entry
// of all with the given key, and creates that entry if necessary.
func addToProblemGroup(all *[]*problemsByCause, key, why, name, of string) {
	i := slices.IndexFunc(*all, func(r *problemsByCause) bool { return r.Key == key })
	if i < 0 {
		i, *all = len(*all), append(*all, &problemsByCause{Key: key, Why: why})
	}
	r := (*all)[i]
	r.WhyVaries = r.WhyVaries || why != r.Why
	r.Cases = appendUnique(r.Cases, of)
	n := slices.Index(r.Names, name)
	if n < 0 {
		n = len(r.Names)
		r.Names = append(r.Names, name)
		r.CasesOfName = append(r.CasesOfName, nil)
	}
	r.CasesOfName[n] = appendUnique(r.CasesOfName[n], of)
}

func appendUnique(list []string, name string) []string {
	if name == "" || slices.Contains(list, name) {
		return list
	}
	return append(list, name)
}

func (t *whatifText) write(page layout.Page) error {
	if t.Interrupted {
		t.VerdictLines = []string{describeFinishedCases(t.Cases)}
	} else {
		t.VerdictLines = verdictSentences(t.Report)
	}
	t.addCoverage()
	if t.Plan != nil {
		t.addUpgradePlan()
	} else {
		t.addLossResults()
	}
	printable.SanitizeAllStrings(t) // sanitize, so that a name from the dump cannot start a new line
	return writeReport(page, "whatif", t)
}

// addCoverage collects the workloads that were not fully examined, grouped by reason.
func (t *whatifText) addCoverage() {
	t.WorkloadNoun = workloadNoun(&t.Baseline)
	for _, w := range t.NotExamined {
		addToProblemGroup(&t.Unexamined, w.Why, w.Why, w.Name, "")
	}
	for _, w := range t.Workloads {
		if w.Missing != "" {
			addToProblemGroup(&t.Partial, w.Missing, w.Missing, fmt.Sprintf("%s (%d of %d)", t.DisplayName(w.Name), w.Wanted, w.Replicas), "")
		}
	}
	for _, w := range t.IdleWorkloads {
		addToProblemGroup(&t.IdleGroups, w.Why, w.Why, w.Name, "")
	}
}

// addIndirectOutages records the workloads that a loss or drain affects indirectly: they fall below their own quorum, a
// workload that they depend on is down, or their pods on other nodes stop serving.
func (t *whatifText) addIndirectOutages(c *whatif.DisruptionResult) {
	for _, w := range c.Workloads {
		if w.SideEffect != "" {
			addToProblemGroup(&t.SideEffects, w.SideEffect, w.SideEffect, t.DisplayName(w.Name), c.Name())
		}
		var reasons, needs []string
		if w.State == whatif.StateBelowQuorum {
			reasons = append(reasons, fmt.Sprintf("below its quorum of %d, with %d of %d pods", w.Quorum, w.Lowest, w.Wanted))
		}
		for _, name := range w.Needs {
			needs = append(needs, t.DisplayName(name))
		}
		if needs != nil {
			reasons = append(reasons, fmt.Sprintf("it needs %s, which %s down", layout.JoinTruncatedList(needs, 4), verbFor(len(needs), "is", "are")))
		}
		for _, why := range reasons {
			addToProblemGroup(&t.DownDespiteReadyPods, w.Name+why, why, t.DisplayName(w.Name), c.Name())
		}
	}
}

func (t *whatifText) addLossResults() {
	only := len(t.Cases) == 1 // if only one disruption was simulated, it gets a table of its own
	for _, c := range t.Cases {
		for _, b := range c.BlockedDrains {
			addToProblemGroup(&t.Budgets, b.PDBName+" "+b.Why, b.Why, b.PDBName, strings.TrimPrefix(c.DrainedNode, "node/"))
		}
		if c.DrainedNode != "" {
			t.Drains++
		}
		if c.IsDrainComplete() {
			t.Free++
		}
		if c.API > 0 {
			t.WithoutAPI = append(t.WithoutAPI, c)
		}
		t.addIndirectOutages(c)
		switch {
		case len(c.Workloads) == 0:
			if t.ExaminedWorkloadCount > 0 && c.API == 0 && (c.Lost != "" || only) {
				t.Harmless = append(t.Harmless, c.Name())
			}
		case strings.Contains(c.Lost, ","):
			t.Pairs = append(t.Pairs, withoutEffectsOfSingleLosses(c, t.Cases))
		case c.Lost != "" && !only:
			t.Losses = append(t.Losses, c)
		}
	}
	t.HasLongerRuns = describeLongerRuns(t.Report) != nil
	t.addMissingPodReasons(t.Cases)
	t.addCapacitySection()
}

// formatDegradedWorkloads says how many workloads are down (if gone is set) or have too few pods (otherwise), and for how long, as in "5
// for ≤5:47". If that had not ended with the run, it gives a lower bound: "5 for ≥10:00", or "5 (2 ≥10:00)" if it applies to only two.
func formatDegradedWorkloads(workloads []whatif.DegradedWorkload, gone bool) string {
	var lengths, ongoing []float64
	for _, w := range workloads {
		if gone != (w.Down > 0) {
			continue
		}
		length := cmp.Or(w.Down, w.Below)
		lengths = append(lengths, length)
		if w.StillDown || !gone && !w.Recovers {
			ongoing = append(ongoing, length)
		}
	}
	format := func(seconds float64) string { // rounded, as in the verdict
		return scenario.FormatScenarioTime(time.Duration(math.Round(seconds)) * time.Second)
	}
	var text string
	switch {
	case len(lengths) == 0:
		text = "-"
	case len(ongoing) == len(lengths):
		text = fmt.Sprintf("%d for ≥%s", len(lengths), format(slices.Min(ongoing)))
	case len(ongoing) > 0:
		text = fmt.Sprintf("%d (%d ≥%s)", len(lengths), len(ongoing), format(slices.Min(ongoing)))
	case len(lengths) == 1:
		text = "1 for " + format(lengths[0])
	default:
		text = fmt.Sprintf("%d for ≤%s", len(lengths), format(slices.Max(lengths)))
	}
	return layout.WithNonBreakingSpaces(text)
}

// formatOutageDuration is like describeOutageDuration, for a cell of a table.
func formatOutageDuration(seconds float64, isOngoing bool) string {
	switch {
	case seconds == 0:
		return "-"
	case isOngoing:
		return "≥" + formatSeconds(seconds)
	}
	return formatSeconds(seconds)
}

var digitsPattern = regexp.MustCompile(`\d+`)

// addMissingPodReasons records why pods were not rescheduled, worst case first, using the reason of each workload's first pod.
// Reasons that differ only in their numbers are merged.
func (t *whatifText) addMissingPodReasons(cases []*whatif.DisruptionResult) {
	for _, c := range cases {
		for _, w := range c.Workloads {
			if len(w.NotRescheduled) > 0 {
				why := runner.ShortenUnschedulableMessage(w.NotRescheduled[0].Why)
				addToProblemGroup(&t.Missing, digitsPattern.ReplaceAllString(why, ""), why, t.DisplayName(w.Name), c.Name())
			}
		}
	}
}

// addUpgradePlan summarizes the effects of upgrading all nodes.
func (t *whatifText) addUpgradePlan() {
	afterWorker := false
	for i, s := range t.Plan.Stages {
		if !s.ControlPlane {
			afterWorker = true
		} else if afterWorker {
			t.LateControlPlanes = append(t.LateControlPlanes, s.Node)
		}
		if len(s.Budgets) > 0 {
			t.Blocked = append(t.Blocked, s.Node)
		}
		if s.Failed != "" {
			t.PlanFails = true
		}
		if s.StaysCordoned {
			t.Cordoned = append(t.Cordoned, s.Node)
		}
		if s.ControlPlane { // After the loop, this says whether the final control plane node is etcd's leader.
			t.LeaderLast = i > 0 && s.Node == t.Plan.EtcdLeader && len(s.Budgets) == 0
		}
	}
	for _, w := range t.Plan.Workloads {
		// bare pods are never replaced, so they are listed as missing instead
		if w.Down > 0 && !strings.HasPrefix(w.Name, "pod/") {
			t.Gone = append(t.Gone, t.DisplayName(w.Name)+" ("+describeDowntime(w)+")")
		}
	}
	t.addMissingPodReasons([]*whatif.DisruptionResult{{Workloads: t.Plan.Workloads}})
}

// formatWorkloadsAtRisk lists the workloads that have no spare replica during a stage, and for how long in all.
func formatWorkloadsAtRisk(r *whatif.Report, s whatif.MaintenanceStage) string {
	var workloads, all []string
	seconds := map[string]float64{}
	for _, gap := range s.RedundancyGaps {
		workloads = appendUnique(workloads, gap.Workload)
		seconds[gap.Workload] += gap.To - gap.From
	}
	for _, workload := range workloads {
		all = append(all, layout.WithNonBreakingSpaces(r.DisplayName(workload)+" for "+formatSeconds(seconds[workload])))
	}
	return cmp.Or(strings.Join(all, ", "), "-")
}

// shortenNodeName shortens a long node name by dropping its domain and, if necessary, its middle. It keeps a prefix such as
// "control-plane/", and leaves a list of several names alone.
func shortenNodeName(name string) string {
	const tail = 12
	most := 26
	if strings.ContainsAny(name, " ,=") {
		return name
	}
	prefix, name := path.Split(name)
	if prefix != "" {
		most -= len("node/")
	}
	if len(name) > most {
		name, _, _ = strings.Cut(name, ".")
	}
	if len(name) > most {
		name = name[:most-tail-len("...")] + "..." + name[len(name)-tail:]
	}
	return prefix + name
}

// formatSeconds formats a duration in seconds, as in "5 min 52 s".
func formatSeconds(seconds float64) string {
	if seconds == 0 {
		return "at once"
	}
	return story.FormatDuration(time.Duration(seconds * float64(time.Second)))
}

package studies

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
)

// verdictSentences summarizes in a few sentences the impact on the cluster, and how much of the cluster was examined.
func verdictSentences(r *whatif.Report) []string {
	var sentences []string
	if r.Plan != nil {
		sentences = describeMaintenance(r)
	} else {
		sentences = slices.Concat(describeLosses(r), describeDrains(r), describeSlowestDrain(r), describeUnfinishedDrains(r),
			describeSlowPods(r), describeLongerRuns(r), describeUntried(r.Untried))
		if r.HasUntriedPlacements && r.ExaminedWorkloadCount > 0 {
			sentences = append(sentences, whatif.UntriedPlacementsCaveat)
		}
	}
	if r.ExaminedWorkloadCount == 0 {
		return slices.Insert(sentences, 0, describeCoverage(&r.Baseline))
	}
	return append(sentences, describeCoverage(&r.Baseline))
}

// describeCoverage says how many workloads were examined.
func describeCoverage(b *whatif.Baseline) string {
	total := b.ExaminedWorkloadCount + len(b.NotExamined)
	switch {
	case total == 0 && len(b.SkippedFiles) > 0:
		return "The files that could be read contain no workload to keep available."
	case total == 0:
		return "The input contains no workload to keep available."
	case b.ExaminedWorkloadCount == 0:
		return fmt.Sprintf("No verdict on the workloads: 0 of %d could be examined.", total)
	}
	return fmt.Sprintf("Examined %d of %s.", b.ExaminedWorkloadCount, story.FormatCountWithNoun(total, "workload"))
}

// workloadNoun returns the noun for sentences such as "Every workload survives": "examined workload" if some workloads or
// files could not be examined, and otherwise "workload".
func workloadNoun(b *whatif.Baseline) string {
	if len(b.NotExamined)+len(b.SkippedFiles) > 0 {
		return "examined workload"
	}
	return "workload"
}

// describeLosses says which losses cause an outage. Simultaneous losses of several nodes or zones are counted separately
// from single ones, because most clusters are not meant to survive them.
func describeLosses(r *whatif.Report) []string {
	var single, combined []*whatif.DisruptionResult
	for _, c := range r.Cases {
		if strings.Contains(c.Lost, ",") {
			combined = append(combined, c)
		} else if c.Lost != "" {
			single = append(single, c)
		}
	}
	for i, c := range combined {
		if rest := withoutEffectsOfSingleLosses(c, single); describeOutage(&r.Baseline, rest) != "" {
			combined[i] = rest
		}
	}
	return slices.Concat(describeOutages(&r.Baseline, single, "losses"), describeOutages(&r.Baseline, combined, "combined losses"))
}

// describeLongerRuns names the cases and workloads whose figures cover more than the usual time, in one sentence for losses and one for
// drains. It returns nil if there are none.
func describeLongerRuns(r *whatif.Report) []string {
	isLoss := func(c *whatif.DisruptionResult) bool { return c.Lost != "" }
	isDrain := func(c *whatif.DisruptionResult) bool { return c.DrainedNode != "" }
	return slices.Concat(describeLongerRunsOf(r, isLoss, "Pods are preempted"), describeLongerRunsOf(r, isDrain, "Pods are still being evicted"))
}

// describeLongerRunsOf returns the sentence of describeLongerRuns for some of the cases. cause is the start of that sentence.
func describeLongerRunsOf(r *whatif.Report, isIncluded func(*whatif.DisruptionResult) bool, cause string) []string {
	var cases, names []string
	var longest time.Duration
	for _, c := range r.Cases {
		if !isIncluded(c) {
			continue
		}
		workloads, observedFor := c.ObservedLonger()
		longest = max(longest, observedFor)
		for _, name := range workloads {
			cases = appendUnique(cases, c.Name())
			names = appendUnique(names, r.DisplayName(name))
		}
	}
	if names == nil {
		return nil
	}
	length := story.FormatDuration(longest)
	if len(cases) > 1 {
		length = "up to " + length
	}
	return []string{fmt.Sprintf("%s after the usual end of the run (%s), so the figures of %s cover %s there.", cause,
		layout.JoinTruncatedList(cases, 3), layout.JoinTruncatedList(names, 3), length)}
}

// withoutEffectsOfSingleLosses returns the result of losing several nodes or zones at once, without the workloads that are
// down for about as long when only one of these is lost. The results of the single losses are looked up in cases.
func withoutEffectsOfSingleLosses(combined *whatif.DisruptionResult, cases []*whatif.DisruptionResult) *whatif.DisruptionResult {
	// An outage up to this many seconds longer still counts as equally long, because pods are evicted from several lost nodes one node at a
	// time.
	const tolerance = 30
	downAlone := map[string]float64{}
	for _, c := range cases {
		if slices.Contains(strings.Split(combined.Lost, ","), c.Lost) {
			for _, w := range c.Workloads {
				downAlone[w.Name] = max(downAlone[w.Name], w.WorstCaseDownSeconds())
			}
		}
	}
	var explained []string
	for _, w := range combined.Workloads {
		if downAlone[w.Name] > 0 && w.WorstCaseDownSeconds() <= downAlone[w.Name]+tolerance {
			explained = append(explained, w.Name)
		}
	}
	return combined.Without(explained)
}

// describeOutages says how many of the cases, which are sorted worst first, cause an outage, and what the worst one does.
func describeOutages(b *whatif.Baseline, cases []*whatif.DisruptionResult, noun string) []string {
	outages := slices.DeleteFunc(slices.Clone(cases), func(c *whatif.DisruptionResult) bool { return describeOutage(b, c) == "" })
	switch {
	case len(cases) == 0 || len(outages) == 0 && b.ExaminedWorkloadCount == 0:
		return nil
	case len(outages) == 0 && len(cases) == 1:
		return []string{fmt.Sprintf("Every %s survives the loss of %s.", workloadNoun(b), cases[0].Name())}
	case len(outages) == 0:
		return []string{fmt.Sprintf("Every %s survives each of the %d %s.", workloadNoun(b), len(cases), noun)}
	}
	worst := fmt.Sprintf("Without %s, %s.", outages[0].Name(), describeOutage(b, outages[0]))
	if len(cases) == 1 {
		return []string{worst}
	}
	return []string{fmt.Sprintf("%d of %d %s %s an outage.", len(outages), len(cases), noun, verbFor(len(outages), "causes", "cause")), worst}
}

// describeOutage says what is down in a case, as in "the API is down for 10 min". It returns "" if nothing is.
func describeOutage(b *whatif.Baseline, c *whatif.DisruptionResult) string {
	var clauses []string
	switch {
	case c.Quorum > 0:
		clauses = append(clauses, "etcd loses its quorum and the API is down for "+describeOutageDuration(c.API, c.APIStillDown))
	case c.API > 0:
		clauses = append(clauses, "the API is down for "+describeOutageDuration(c.API, c.APIStillDown))
	}
	if down := describeDownWorkloads(b, c.Workloads); down != "" {
		clauses = append(clauses, down)
	}
	return strings.Join(clauses, ", and ")
}

// describeDownWorkloads names the workloads that are down and says for how long. It returns "" if there are none.
func describeDownWorkloads(b *whatif.Baseline, workloads []whatif.DegradedWorkload) string {
	var names, lengths []string
	var longest whatif.DegradedWorkload
	for _, w := range workloads {
		if w.Down > 0 {
			names = appendUnique(names, b.DisplayName(w.Name))
			lengths = appendUnique(lengths, describeDowntime(w))
		}
		if w.Down > 0 && w.WorstCaseDownSeconds() > longest.WorstCaseDownSeconds() {
			longest = w
		}
	}
	subject := layout.JoinTruncatedList(names, 3)
	switch {
	case len(names) == 0:
		return ""
	case len(names) == 1 || len(lengths) == 1:
		return fmt.Sprintf("%s %s down for %s", subject, verbFor(len(names), "is", "are"), describeDowntime(longest))
	case longest.StillDown:
		return fmt.Sprintf("%s are down, at least one of them for %s", subject, describeDowntime(longest))
	}
	return fmt.Sprintf("%s are down for up to %s", subject, describeDowntime(longest))
}

// describeDowntime says for how long a workload is down, as in "10 min or longer".
func describeDowntime(w whatif.DegradedWorkload) string {
	return describeOutageDuration(w.Down, w.StillDown)
}

// describeOutageDuration formats the length of an outage for a sentence. isOngoing is true if the outage was still going on when the run
// ended.
func describeOutageDuration(seconds float64, isOngoing bool) string {
	if isOngoing {
		return formatSeconds(seconds) + " or longer"
	}
	return formatSeconds(seconds)
}

// describeSlowestDrain says how long the slowest drain that ends takes, if that is longer than a run usually lasts.
func describeSlowestDrain(r *whatif.Report) []string {
	slowest := &whatif.DisruptionResult{}
	for _, c := range r.Cases {
		if c.DrainSeconds > slowest.DrainSeconds {
			slowest = c
		}
	}
	if slowest.DrainSeconds <= DefaultObservationTime.Seconds() {
		return nil
	}
	return []string{fmt.Sprintf("It takes %s to drain %s.", formatSeconds(slowest.DrainSeconds), strings.TrimPrefix(slowest.DrainedNode, "node/"))}
}

// describeUnfinishedDrains names the drains that were still waiting for an evicted pod when their runs ended, and the first such pod.
func describeUnfinishedDrains(r *whatif.Report) []string {
	var nodes []string
	var pods []whatif.UnfinishedEviction
	for _, c := range r.Cases {
		if len(c.StillTerminating) > 0 && c.DrainSeconds == 0 {
			nodes = append(nodes, strings.TrimPrefix(c.DrainedNode, "node/"))
			pods = append(pods, c.StillTerminating...)
		}
	}
	if nodes == nil {
		return nil
	}
	return []string{fmt.Sprintf("The %s of %s %s not ended with the run, for example because of the pod %s: %s.",
		verbFor(len(nodes), "drain", "drains"), layout.JoinTruncatedList(nodes, 3), verbFor(len(nodes), "has", "have"),
		pods[0].Pod, pods[0].Why)}
}

// describeSlowPods names the evicted pods that took too long to stop, in drains that ended only because their runs were made longer.
func describeSlowPods(r *whatif.Report) []string {
	var pods []string
	for _, c := range r.Cases {
		for _, e := range c.StillTerminating {
			if c.DrainSeconds > 0 {
				pods = appendUnique(pods, e.Pod)
			}
		}
	}
	if pods == nil {
		return nil
	}
	return []string{story.InflectForCount(len(pods), "The {pod|pods} %s {takes|take} longer than --for to stop.", layout.JoinTruncatedList(pods, 3))}
}

// describeDrains says how many drains are blocked, and which workloads a drain takes down.
func describeDrains(r *whatif.Report) []string {
	var drains, blocked, harmful []string
	var hit []whatif.DegradedWorkload
	for _, c := range r.Cases {
		if c.DrainedNode == "" {
			continue
		}
		drains = append(drains, c.Name())
		hit = append(hit, c.Workloads...)
		if describeDownWorkloads(&r.Baseline, c.Workloads) != "" {
			harmful = append(harmful, c.Name())
		}
		if len(c.BlockedDrains) > 0 {
			blocked = append(blocked, c.Name())
		}
	}
	var sentence string
	switch {
	case len(drains) == 0 || len(blocked) == 0 && r.ExaminedWorkloadCount == 0:
		return nil
	case len(blocked) == 0 && len(r.PDBs) == 0:
		sentence = "The input contains no PDB that could block a drain."
	case len(drains) == 1 && len(blocked) == 1:
		sentence = "A PDB blocks " + drains[0] + "."
	case len(drains) == 1:
		sentence = "No PDB blocks " + drains[0] + "."
	case len(blocked) == 0:
		sentence = "No PDB blocks a drain."
	default:
		sentence = fmt.Sprintf("PDBs block %d of %d drains.", len(blocked), len(drains))
	}
	// Mention PDBs that select no pod, because a wrong label or namespace would otherwise look like good news. Skip this if some workloads
	// were not examined, since the PDBs may belong to them.
	if len(blocked) == 0 && len(r.UnusedPDBs) > 0 && len(r.NotExamined) == 0 {
		var names []string
		for _, name := range r.UnusedPDBs {
			names = append(names, whatif.ShortName(name))
		}
		sentence += fmt.Sprintf(" No pod is selected by the PDB %s.", layout.JoinTruncatedList(names, 3))
	}
	if names := pdbsThatAllowNoEviction(r); len(blocked) == 0 && names != nil {
		sentence += fmt.Sprintf(" But %s %s no eviction, and would block the drain of a node with %s pods.", layout.JoinTruncatedList(names, 3),
			verbFor(len(names), "allows", "allow"), verbFor(len(names), "its", "their"))
	}
	whatif.SortWorkloadsWorstFirst(hit)
	switch len(harmful) {
	case 0:
		return []string{sentence}
	case 1:
		return []string{sentence, fmt.Sprintf("During %s, %s.", harmful[0], describeDownWorkloads(&r.Baseline, hit))}
	}
	return []string{sentence, fmt.Sprintf("Depending on which node is drained, %s.", describeDownWorkloads(&r.Baseline, hit))}
}

// pdbsThatAllowNoEviction returns the PDBs that the search for capacity found to allow no eviction while nothing is lost. A simulated drain
// does not meet such a PDB if its pods are elsewhere, as those of Jobs always are.
func pdbsThatAllowNoEviction(r *whatif.Report) []string {
	var names []string
	for _, c := range r.Cases {
		if c.Capacity == nil {
			continue
		}
		for _, budget := range c.Capacity.Budgets {
			if budget.BlockedBeforeLoss {
				names = appendUnique(names, "the PDB "+budget.Name)
			}
		}
	}
	return names
}

// describeMaintenance says whether a maintenance plan works, and which workloads it takes down.
func describeMaintenance(r *whatif.Report) []string {
	var sentences, failed []string
	for _, stage := range r.Plan.Stages {
		if stage.Failed != "" {
			failed = append(failed, stage.Node)
		}
	}
	if planned := len(r.Plan.Stages); planned < r.Nodes {
		sentences = append(sentences, fmt.Sprintf("The plan upgrades only %d of %d nodes.", planned, r.Nodes))
	}
	if failed != nil {
		sentences = append(sentences, "The upgrade fails for "+layout.JoinTruncatedList(failed, 3)+".")
	}
	for _, c := range r.Cases {
		if node := strings.TrimPrefix(c.DrainedNode, "node/"); slices.Contains(failed, node) && c.DrainSeconds > r.Plan.DrainTimeout {
			sentences = append(sentences, fmt.Sprintf("The drain of %s would end after %s, but a plan can wait only %s for it.", node,
				formatSeconds(c.DrainSeconds), formatSeconds(r.Plan.DrainTimeout)))
		}
	}
	if count := len(r.Plan.FailedCommands); count > 0 {
		sentences = append(sentences, fmt.Sprintf("%d of the commands for blocked drains %s.", count, verbFor(count, "fails", "fail")))
	}
	if r.Plan.API > 0 {
		sentences = append(sentences, "During the upgrade, the API is down for "+describeOutageDuration(r.Plan.API, r.Plan.APIStillDown)+".")
	}
	if down := describeDownWorkloads(&r.Baseline, r.Plan.Workloads); down != "" {
		sentences = append(sentences, "During the upgrade, "+down+".")
	} else if failed == nil && r.ExaminedWorkloadCount > 0 {
		sentences = append(sentences, fmt.Sprintf("Every %s stays available during the upgrade.", workloadNoun(&r.Baseline)))
		var hit []whatif.DegradedWorkload
		for _, c := range r.Cases {
			if c.DrainedNode != "" {
				hit = append(hit, c.Workloads...)
			}
		}
		whatif.SortWorkloadsWorstFirst(hit)
		if down := describeDownWorkloads(&r.Baseline, hit); down != "" {
			sentences = append(sentences, "That depends on where the pods run: in the worst placement, "+down+" during a drain.")
		}
	}
	if r.Plan.WhyNotRecovered != "" {
		sentences = append(sentences, "After the last node, "+r.Plan.WhyNotRecovered+".")
	}
	if len(r.Plan.WorkloadsAwaitingOperator) > 0 {
		var labels []string
		for _, name := range r.Plan.WorkloadsAwaitingOperator {
			labels = append(labels, r.DisplayName(name))
		}
		sentences = append(sentences, "The real upgrade may go better: in the copy, no operator replaces the pods of "+
			layout.JoinTruncatedList(labels, 3)+".")
	}
	if pods := r.Plan.ReplacedFailingPods; len(pods) > 0 {
		sentences = append(sentences, "This assumes that the replacements of failing pods work: "+layout.JoinTruncatedList(pods, 3)+".")
	}
	return sentences
}

// verbFor returns the form of a verb that agrees with a count.
func verbFor(count int, singular, plural string) string {
	if count == 1 {
		return singular
	}
	return plural
}

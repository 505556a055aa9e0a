package review

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

// Heuristic limits that keep the matrix readable on a phone and in print.
const (
	maxColumnsOfCases = 5  // above this many cases, the matrix has one column per kind of case instead of one per case
	maxRunsInDetail   = 4  // the most runs that are listed when a cell is opened
	maxNoteLength     = 24 // if a cell's list of case names is longer, the cell shows their number instead
)

// disruptionHeadings lists the kinds of cases in column order. A case is one simulated loss or drain.
func disruptionHeadings() []string {
	return []string{nodeLossHeading, controlPlaneLossHeading, multiNodeLossHeading, zoneLossHeading, labeledNodesLossHeading, drainHeading}
}

// The kinds of simulated losses and drains. Each value is the heading of a matrix column.
const (
	nodeLossHeading         = "A node is lost"
	controlPlaneLossHeading = "A control plane node is lost"
	multiNodeLossHeading    = "Several are lost at once"
	zoneLossHeading         = "A zone is lost"
	labeledNodesLossHeading = "Nodes with a label are lost"
	drainHeading            = "A node is drained"
)

func headingOfDisruption(c *whatif.DisruptionResult) string {
	switch {
	case c.DrainedNode != "":
		return drainHeading
	case strings.Contains(c.Lost, ","):
		return multiNodeLossHeading
	case strings.Contains(c.Lost, "="):
		return labeledNodesLossHeading
	case strings.HasPrefix(c.Lost, "zone/"):
		return zoneLossHeading
	case strings.HasPrefix(c.Lost, "control-plane/"):
		return controlPlaneLossHeading
	}
	return nodeLossHeading
}

// describeCase names a case as in "Loss of zone/a" or "Drain of worker-1".
func describeCase(c *whatif.DisruptionResult) string {
	if c.DrainedNode != "" {
		return "Drain of " + shortCaseName(c)
	}
	return "Loss of " + c.Name()
}

// shortCaseName names a loss or drain without the prefix "node/" or "control-plane/", for use where its kind is already clear.
func shortCaseName(c *whatif.DisruptionResult) string {
	name := cmp.Or(c.DrainedNode, c.Name())
	return strings.TrimPrefix(strings.TrimPrefix(name, "node/"), "control-plane/")
}

// caseColumn is a column of the matrix, together with the losses or drains that it covers.
type caseColumn struct {
	heading
	cases          []*whatif.DisruptionResult
	noImpactDetail *cellDetail // the detail view that opens from every cell of this column that shows no impact
}

// columnsOfCases returns a matrix column for each simulated disruption if there are few, and otherwise one for each kind of disruption.
func columnsOfCases(cases []*whatif.DisruptionResult) []*caseColumn {
	var columns []*caseColumn
	for _, kind := range disruptionHeadings() {
		ofKind := slices.DeleteFunc(slices.Clone(cases), func(c *whatif.DisruptionResult) bool { return headingOfDisruption(c) != kind })
		if len(cases) > maxColumnsOfCases && len(ofKind) > 1 {
			columns = append(columns, &caseColumn{heading: heading{kind, fmt.Sprintf("worst of %d cases", len(ofKind))}, cases: ofKind})
			continue
		}
		for _, c := range ofKind {
			columns = append(columns, &caseColumn{Name: describeCase(c), cases: []*whatif.DisruptionResult{c}})
		}
	}
	return columns
}

// impact is what one simulated loss or drain does to a workload or to the API.
type impact struct {
	caseResult *whatif.DisruptionResult
	command    string // the ksim command that reproduces this impact
	severity   severity
	// Sort keys: the seconds spent down, and the seconds with fewer ready pods than usual. See whatif.DegradedWorkload.WorstCaseDownSeconds for
	// outages that outlast the run.
	downSeconds, degradedSeconds float64
	lines                        []string // the short lines shown in the cell
	results                      []string // the sentences shown when the cell is opened
}

// compareImpacts orders impacts from worst to best. The longer outage is worse, as in the verdict, even if the shorter one leaves a pod missing.
func compareImpacts(a, b impact) int {
	return cmp.Or(cmp.Compare(b.downSeconds, a.downSeconds), cmp.Compare(b.severity.rank(), a.severity.rank()),
		cmp.Compare(b.degradedSeconds, a.degradedSeconds))
}

// impactFunc returns the impact of a simulated loss or drain on one matrix row, which is a workload or the API.
type impactFunc func(*whatif.DisruptionResult) impact

func impactOnAPI(c *whatif.DisruptionResult) impact {
	found := impact{caseResult: c, command: c.Run, severity: severityUnaffected, downSeconds: c.IfOutagesNeverEnd().API}
	if c.API > 0 {
		found.severity = severityDown
		found.lines = append(found.lines, "down", "for "+describeOutageLength(c.API, c.APIStillDown))
		found.results = append(found.results, "The API accepts no writes for "+describeOutageLength(c.API, c.APIStillDown)+".")
	}
	if c.Quorum > 0 {
		found.severity = severityDown
		found.lines = append(found.lines, "no etcd quorum")
		found.results = append(found.results, "etcd has no quorum for "+describeOutageLength(c.Quorum, c.QuorumStillLost)+".")
	}
	return found
}

func impactOnWorkload(name string) impactFunc {
	return func(c *whatif.DisruptionResult) impact {
		found := impact{severity: severityUnaffected}
		if i := slices.IndexFunc(c.Workloads, func(w whatif.DegradedWorkload) bool { return w.Name == name }); i >= 0 {
			found = impactOfDegradation(&c.Workloads[i])
		}
		found.caseResult, found.command = c, c.ReplayCommandFor(name)
		if i := slices.IndexFunc(c.BlockedDrains, func(b whatif.BlockedEviction) bool { return b.Workload == name }); i >= 0 {
			blocked := c.BlockedDrains[i]
			if found.severity.rank() < severityMajor.rank() {
				found.severity = severityMajor
				found.command = c.DrainReplayCommandFor(name)
			}
			found.lines = append(found.lines, "blocks the drain")
			found.results = append(found.results, fmt.Sprintf("The PodDisruptionBudget %s blocks the drain: %s.", blocked.PDBName, blocked.Why))
		}
		if i := slices.IndexFunc(c.StillTerminating, func(e whatif.UnfinishedEviction) bool { return e.Workload == name }); i >= 0 {
			if found.severity.rank() < severityMajor.rank() {
				found.severity = severityMajor
			}
			found.lines = append(found.lines, "holds up the drain")
			found.results = append(found.results, fmt.Sprintf("Its pod %s holds up the drain: %s.", c.StillTerminating[i].Pod, c.StillTerminating[i].Why))
		}
		return found
	}
}

func impactOfDegradation(w *whatif.DegradedWorkload) impact {
	found := impact{severity: severityDown, downSeconds: w.WorstCaseDownSeconds(), degradedSeconds: w.WorstCaseDegradedSeconds()}
	add := func(line, result string) {
		found.lines = append(found.lines, line)
		found.results = append(found.results, result)
	}
	down := describeOutageLength(w.Down, w.StillDown)
	switch w.State {
	case whatif.StateNoPod:
		add("no pod", "It is down for "+down+", and has no ready pod at worst.")
	case whatif.StateBelowQuorum:
		add("no quorum", fmt.Sprintf("It is down for %s: its quorum is %d, and %d of %d pods are ready at worst.",
			down, w.Quorum, w.Lowest, w.Wanted))
	case whatif.StateDependencyDown:
		add("dependency down", fmt.Sprintf("It is down for %s, because it needs %s.", down, strings.Join(w.Needs, " and ")))
	default:
		found.severity = severityMinor
		add(fmt.Sprintf("%d of %d pods", w.Lowest, w.Wanted),
			fmt.Sprintf("It has fewer than its %d pods for %s, and %d at worst.", w.Wanted, describeOutageLength(w.Below, !w.Recovers), w.Lowest))
	}
	if w.Recovers {
		length := down
		if found.severity == severityMinor {
			length = formatSeconds(w.Below)
		}
		found.lines = append(found.lines, "for "+length)
		return found
	}
	if found.severity == severityMinor {
		found.severity = severityMajor
	} else {
		found.severity = severityWorst
		found.lines = append(found.lines, "for "+down)
	}
	result := "It has not fully recovered when the run ends."
	if len(w.NotRescheduled) > 0 {
		why := runner.ShortenUnschedulableMessage(w.NotRescheduled[0].Why)
		result = "It has not fully recovered when the run ends: " + strings.TrimSuffix(why, ".") + "."
	}
	add("not recovered", result)
	return found
}

// describeOutageLength formats the length of an outage. isOngoing means that the outage was still in progress when the run ended.
func describeOutageLength(seconds float64, isOngoing bool) string {
	if isOngoing {
		return formatSeconds(seconds) + " or longer"
	}
	return formatSeconds(seconds)
}

// formatSeconds formats a duration as in "5 min 52 s", with non-breaking spaces.
func formatSeconds(seconds float64) string {
	return layout.WithNonBreakingSpaces(story.FormatDuration(time.Duration(seconds * float64(time.Second))))
}

// impactsOf applies impactOf to each case, and returns the impacts worst first. It omits the cases that have no effect.
func impactsOf(cases []*whatif.DisruptionResult, impactOf impactFunc) []impact {
	var all []impact
	for _, c := range cases {
		if found := impactOf(c); found.severity != severityUnaffected {
			all = append(all, found)
		}
	}
	slices.SortStableFunc(all, compareImpacts)
	return all
}

// whatifGrid builds the matrix of workloads against losses and drains.
type whatifGrid struct {
	*grid
	report  *whatif.Report
	columns []*caseColumn
}

func newWhatifGrid(r *whatif.Report) *whatifGrid {
	g := &whatifGrid{grid: &grid{Corner: "Workload"}, report: r, columns: columnsOfCases(r.Cases)}
	for _, column := range g.columns {
		g.Columns = append(g.Columns, column.heading)
	}
	return g
}

// addGroup adds a titled group with a row for each workload, unless there are none.
func (g *whatifGrid) addGroup(title string, workloads []rankedWorkload) {
	if len(workloads) == 0 {
		return
	}
	group := rowGroup{Title: fmt.Sprintf("%s (%d)", title, len(workloads))}
	for _, w := range workloads {
		group.Rows = append(group.Rows, g.newRow(heading{g.report.DisplayName(w.Name), describeWorkload(w.Workload)}, impactOnWorkload(w.Name)))
	}
	g.Groups = append(g.Groups, group)
}

// describeWorkload returns a workload's kind and what it needs, as in "statefulset, 3 pods, quorum 2".
func describeWorkload(w whatif.Workload) string {
	kind, _, _ := strings.Cut(w.Name, "/")
	if kind == "pod" {
		return "standalone"
	}
	text := kind + ", " + story.FormatCountWithNoun(w.Wanted, "pod")
	if w.Wanted < w.Replicas {
		text = fmt.Sprintf("%s, only %d of %d pods before any loss", kind, w.Wanted, w.Replicas)
	}
	if w.Quorum > 0 {
		text += fmt.Sprintf(", quorum %d", w.Quorum)
	}
	return text
}

func (g *whatifGrid) newRow(name heading, impactOf impactFunc) gridRow {
	row := gridRow{heading: name}
	for _, column := range g.columns {
		impacts := impactsOf(column.cases, impactOf)
		if impacts == nil {
			row.Cells = append(row.Cells, cell{Severity: severityUnaffected, Lines: []string{"ok"}, Detail: g.unaffectedDetail(column)})
			continue
		}
		worst := cell{Severity: impacts[0].severity, Lines: impacts[0].lines, Detail: g.addDetail(detailOfImpacts(name.Name, impacts))}
		if len(column.cases) > 1 {
			worst.Note = nameWorstCases(impacts, len(column.cases))
		}
		row.Cells = append(row.Cells, worst)
	}
	return row
}

// unaffectedDetail returns the detail view that opens from every unaffected cell of a column, creating it on first use.
func (g *whatifGrid) unaffectedDetail(column *caseColumn) *cellDetail {
	if column.noImpactDetail == nil {
		first := column.cases[0]
		d := cellDetail{Title: column.Name, Runs: []replay{{Case: describeCase(first), Results: []string{"It is not affected."}, Command: first.Run}}}
		if len(column.cases) > 1 {
			d.Note = "The same holds in " + story.FormatCountWithNoun(len(column.cases)-1, "other case") + " of this kind."
		}
		column.noImpactDetail = g.addDetail(d)
	}
	return column.noImpactDetail
}

func detailOfImpacts(subject string, impacts []impact) cellDetail {
	d := cellDetail{Title: subject}
	var others []string
	for i, found := range impacts {
		if i < maxRunsInDetail {
			d.Runs = append(d.Runs, replay{Case: describeCase(found.caseResult), Results: found.results, Command: found.command})
		} else {
			others = append(others, shortCaseName(found.caseResult))
		}
	}
	if others != nil {
		d.Note = "Also affected, but no worse, with " + layout.JoinTruncatedList(others, 10) + "."
	}
	return d
}

// nameWorstCases names or counts the cases that are as severe as the worst one.
func nameWorstCases(impacts []impact, cases int) string {
	var names []string
	for _, found := range impacts {
		if found.severity == impacts[0].severity {
			names = append(names, shortCaseName(found.caseResult))
		}
	}
	slices.Sort(names)
	if text := strings.Join(names, ", "); len(text) <= maxNoteLength {
		return text
	}
	return fmt.Sprintf("%d of %d cases", len(names), cases)
}

// finish adds the legend and returns the grid.
func (g *whatifGrid) finish() *grid {
	g.explainSymbols([]legendEntry{
		{severityUnaffected, "unaffected"},
		{severityMinor, "fewer pods for a while"},
		{severityMajor, "fewer pods to the end, or blocks a drain"},
		{severityDown, "down"},
		{severityWorst, "down, and not fully recovered in the end"},
	})
	return g.grid
}

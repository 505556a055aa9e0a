package review

import (
	_ "embed"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/sim/cluster/spec"
)

//go:embed whatif.html
var whatifTemplates string

// WhatifDocument holds the results of `ksim whatif`, together with the inputs that produced them.
type WhatifDocument struct {
	Report   *whatif.Report
	Cluster  *spec.ClusterSpec // the machines of the simulated cluster
	Files    []string          // the input files that describe the cluster and the change
	Observed time.Duration     // how long each run continued after its loss or drain
	Failures []string          // why --require fails, if it does
	Tables   []Table           // further results, which follow the matrix
	Version  string            // the ksim version
}

// Table is a section of a document that has a table of plain text.
type Table struct {
	Title   string
	Columns []string
	Rows    [][]string
	Notes   []Note
}

// Note is a remark below a table, with an optional command that reproduces it.
type Note struct{ Text, Command string }

// HTML writes the document as a standalone HTML page.
func (d *WhatifDocument) HTML(w io.Writer) error {
	p := d.newPage()
	p.addCluster()
	return p.write(w)
}

func (d *WhatifDocument) newPage() *whatifPage {
	p := &whatifPage{WhatifDocument: d, Drawing: newDrawing(d.Cluster)}
	p.Kind = "A copy of " + layout.JoinTruncatedList(d.Files, 3) + ", simulated with ksim " + d.Version
	return p
}

// whatifPage is the data of whatif.html.
type whatifPage struct {
	*WhatifDocument
	summarySection
	Grid       *grid    // nil if there is nothing to show
	Unaffected []string // the examined workloads that no simulated loss or drain affects
	Runs       []replay
	Drawing    *drawing

	NotExamined, Notes, Assumed, NotModelled []string

	IsChange bool // the page is about a change, and not about the whole cluster
	Findings []finding
}

// finding is one way in which a change makes a workload worse.
type finding struct{ Message, Location, Command string }

func (p *whatifPage) write(w io.Writer) error { return render(w, whatifTemplates, "whatif", nil, p) }

// addCluster fills in the page for a report on the whole cluster, as opposed to a report on a change.
func (p *whatifPage) addCluster() {
	r := p.Report
	p.Title = "What does this cluster lose when a node or a zone fails?"
	p.Verdict = strings.SplitAfter(r.Verdict, ". ")
	p.addCaveat(caveat{Topic: "The check fails", Items: p.Failures})
	p.addCaveat(caveat{Topic: "Simulated", Items: []string{describeScope(r)}})
	if len(r.Ignored) > 0 {
		p.addCaveat(caveat{Topic: "Waived", Items: []string{strings.Join(r.Ignored, ", ")}})
	}
	p.NotExamined = describeOmissions(slices.Concat(r.NotExamined, r.SkippedFiles))
	for _, w := range r.Workloads {
		if w.Missing != "" {
			p.NotExamined = append(p.NotExamined, fmt.Sprintf("%d of the %d pods of %s: %s", w.Replicas-w.Wanted, w.Replicas, w.Name, w.Missing))
		}
	}
	p.Notes = describeOmissions(r.IdleWorkloads)
	p.Assumed = r.Assumed
	for _, notice := range r.Unmodeled {
		p.NotModelled = append(p.NotModelled, notice.String())
	}
	p.addCoverageCaveats(r.Automation)
	p.addMatrixOfCluster()
	for _, c := range r.Cases {
		p.Runs = append(p.Runs, replay{Case: describeCase(c), Results: summarizeCase(&r.Baseline, c), Command: c.WorstReplayCommand()})
	}
}

// addCoverageCaveats says next to the verdict what was not examined, not simulated, or assumed. If there are too many unexamined
// workloads or assumptions for that place, they get a section of their own further down the page.
func (p *whatifPage) addCoverageCaveats(automation []string) {
	p.NotExamined = p.addLongCaveat("Not examined", p.NotExamined, "not-examined")
	p.addCaveat(caveat{Topic: "At work, but not simulated", Items: automation})
	p.Assumed = p.addLongCaveat("Assumed", p.Assumed, "assumed")
}

// describeScope says how many losses and drains were simulated, and on how many nodes.
func describeScope(r *whatif.Report) string {
	nodes := story.FormatCountWithNoun(r.Nodes, "node")
	if r.AddedNodes > 0 {
		nodes += fmt.Sprintf(" and %d added", r.AddedNodes)
	}
	return story.FormatCountWithNoun(len(r.Cases), "case") + " of a loss or a drain, on " + nodes + "."
}

func describeOmissions(all []whatif.NotExamined) []string {
	var texts []string
	for _, omitted := range all {
		texts = append(texts, omitted.Name+": "+omitted.Why)
	}
	return texts
}

// addMatrixOfCluster adds the results matrix, with a row for the API and for each workload that at least one loss or drain affects.
func (p *whatifPage) addMatrixOfCluster() {
	if len(p.Report.Cases) == 0 {
		return
	}
	var down, degraded, waived []rankedWorkload
	for _, w := range workloadsWorstFirst(p.Report) {
		switch {
		case w.worst.severity == severityUnaffected:
			p.Unaffected = append(p.Unaffected, p.Report.DisplayName(w.Name))
		case slices.Contains(p.Report.Ignored, w.Name):
			waived = append(waived, w)
		case w.worst.severity.rank() >= severityDown.rank():
			down = append(down, w)
		default:
			degraded = append(degraded, w)
		}
	}
	g := newWhatifGrid(p.Report)
	g.Groups = []rowGroup{{Rows: []gridRow{g.newRow(heading{"The API", "and the quorum of etcd"}, impactOnAPI)}}}
	g.addGroup("Down in some case", down)
	g.addGroup("Never down", degraded)
	g.addGroup("Waived with --ignore", waived)
	p.Grid = g.finish()
}

// rankedWorkload is a workload together with the worst impact that any loss or drain has on it.
type rankedWorkload struct {
	whatif.Workload
	worst impact
}

// workloadsWorstFirst returns the examined workloads, ordered by the worst impact that any loss or drain has on them.
func workloadsWorstFirst(r *whatif.Report) []rankedWorkload {
	var all []rankedWorkload
	for _, w := range r.Workloads {
		ranked := rankedWorkload{Workload: w, worst: impact{severity: severityUnaffected}}
		if impacts := impactsOf(r.Cases, impactOnWorkload(w.Name)); impacts != nil {
			ranked.worst = impacts[0]
		}
		all = append(all, ranked)
	}
	slices.SortStableFunc(all, func(a, b rankedWorkload) int { return compareImpacts(a.worst, b.worst) })
	return all
}

// summarizeCase describes the effects of one simulated loss or drain in a few sentences.
func summarizeCase(b *whatif.Baseline, c *whatif.DisruptionResult) []string {
	results := impactOnAPI(c).results
	var down, budgets []string
	for _, w := range c.Workloads {
		if w.State != whatif.StateDegraded {
			down = append(down, b.DisplayName(w.Name))
		}
	}
	if down != nil {
		results = append(results, "Down: "+layout.JoinTruncatedList(down, 4)+".")
	}
	if degraded := len(c.Workloads) - len(down); degraded > 0 {
		results = append(results, story.FormatCountWithNoun(degraded, "workload")+" with fewer pods.")
	}
	for _, blocked := range c.BlockedDrains {
		if !slices.Contains(budgets, blocked.PDBName) {
			budgets = append(budgets, blocked.PDBName)
		}
	}
	if budgets != nil {
		results = append(results, "PDBs that block it: "+layout.JoinTruncatedList(budgets, 4)+".")
	}
	for _, pod := range c.StillTerminating[:min(len(c.StillTerminating), 1)] {
		if c.DrainSeconds > 0 {
			results = append(results, "The pod "+pod.Pod+" takes longer than --for to stop.")
		} else {
			results = append(results, "The drain has not ended, because of the pod "+pod.Pod+": "+pod.Why+".")
		}
	}
	if results == nil {
		return []string{"No examined workload is affected."}
	}
	return results
}

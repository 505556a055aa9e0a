package review

import (
	_ "embed"
	"slices"
	"strings"

	"ksim/internal/plan/matrix"
	"ksim/internal/plan/outage"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
)

//go:embed comparison.html
var comparisonTemplates string

// comparisonPage is the data of comparison.html.
type comparisonPage struct {
	*Document
	summarySection
	Grid        *grid
	CutSets     []cutSetRow
	Choices     []comparedTopology
	NotExamined []string
}

// cutSetRow lists the smallest sets of failures that break one topology.
type cutSetRow struct {
	Topology         string
	API, Application cutSetList
}

type cutSetList struct {
	Sets  []cell
	Scope string // how complete the list is
}

// comparedTopology holds the name, title and drawing that the page shows for one topology.
type comparedTopology struct {
	Name, Title string
	Drawing     *drawing
}

func newComparisonPage(d *Document) *comparisonPage {
	p := &comparisonPage{Document: d, Grid: comparisonGrid(d.Matrix)}
	p.summarySection = summarySection{Kind: "A comparison of topologies, simulated with ksim " + d.Version, Title: questionOrDefault(d),
		Verdict: d.Matrix.Verdict}
	if d.Review != nil {
		var missed []string
		for _, conclusion := range d.Missed {
			missed = append(missed, conclusion.Text)
		}
		p.addCaveat(caveat{Topic: "Policy limits exceeded", Items: missed})
		p.addCaveat(caveat{Topic: "Policy", Items: d.PoliciesMet})
	}
	p.addCaveat(caveat{Topic: "Preconditions", Items: d.Matrix.Preconditions})
	for i, column := range d.Matrix.Columns {
		p.CutSets = append(p.CutSets, cutSetRow{
			Topology:    column.Name,
			API:         p.listCutSets(column.Name, column.API, matrix.API),
			Application: p.listCutSets(column.Name, column.Application, matrix.Application),
		})
		p.Choices = append(p.Choices, comparedTopology{Name: column.Name, Title: column.Title, Drawing: newDrawing(d.Designs[i].Spec)})
	}
	p.NotExamined = p.addLongCaveat("Not examined", describeNotExamined(d.Matrix.Columns), "not-examined")
	return p
}

func questionOrDefault(d *Document) string {
	switch {
	case d.Question != "":
		return d.Question
	case len(d.Matrix.Columns) == 1:
		return "Which failures does " + d.Matrix.Columns[0].Name + " survive?"
	}
	return "Which of these topologies should we run?"
}

// describeNotExamined lists the workloads that were not examined. Each entry names the topologies that it applies to, unless it applies
// to all of them.
func describeNotExamined(columns []matrix.Column) []string {
	var seen []matrix.NotExamined
	topologies := map[matrix.NotExamined][]string{}
	for _, column := range columns {
		for _, w := range column.NotExamined {
			if topologies[w] == nil {
				seen = append(seen, w)
			}
			topologies[w] = append(topologies[w], column.Name)
		}
	}
	var texts []string
	for _, w := range seen {
		name := w.Name
		if len(topologies[w]) < len(columns) {
			name += " in " + strings.Join(topologies[w], ", ")
		}
		texts = append(texts, name+": "+w.Why)
	}
	return texts
}

// listCutSets formats the smallest sets of machines whose loss stops a service, such as API writes, in a topology. For each set, it also
// adds a detail view to the page, with the command that replays the loss.
func (p *comparisonPage) listCutSets(topology string, sets matrix.CutSets, subject matrix.Subject) cutSetList {
	list := cutSetList{Scope: sets.Scope}
	for _, set := range sets.Sets {
		result := describeEffect(matrix.Effect{Subject: subject, Outcome: set.Outcome})
		run := replay{Case: strings.Join(set.Example, ", "), Results: []string{result}, Command: set.Run}
		opened := p.Grid.addDetail(cellDetail{Title: topology + " without " + set.Text, Runs: []replay{run}})
		shown := cell{Severity: severityOfOutcome(set.Outcome), Lines: []string{set.Text}, Detail: opened}
		if set.Outcome == matrix.Degraded {
			shown.Note = "(some requests fail)"
		}
		list.Sets = append(list.Sets, shown)
	}
	return list
}

// comparisonGrid returns the matrix of failures against topologies.
func comparisonGrid(c *matrix.Comparison) *grid {
	g := &grid{Corner: "Failure", SideBySide: true, PrintDetails: true}
	for _, column := range c.Columns {
		note := story.FormatCountWithNoun(column.Machines, "machine")
		if column.WriteSeconds > 0 {
			note += ", writes take " + outage.FormatLatency(column.WriteSeconds)
		}
		g.Columns = append(g.Columns, heading{Name: column.Name, Note: note})
	}
	var rows []gridRow
	for _, failure := range c.Rows {
		row := gridRow{Name: failure.Failure}
		for i, result := range failure.Cells {
			shown := summarizeCell(&result)
			if runs := replaysOfCell(&result); runs != nil {
				shown.Detail = g.addDetail(cellDetail{Title: c.Columns[i].Name + ": " + failure.Failure, Runs: runs})
			}
			row.Cells = append(row.Cells, shown)
		}
		rows = append(rows, row)
	}
	g.Groups = []rowGroup{{Rows: rows}}
	g.explainSymbols([]legendEntry{
		{severityUnaffected, "unaffected"},
		{severityMinor, "recovers by itself"},
		{severityMajor, "partly down until the repair"},
		{severityDown, "down until the repair"},
		{severityWorst, "needs a backup"},
	})
	return g
}

// summarizeCell converts a matrix cell for display. API writes, pod replacement and the application each get a line even if they are
// unaffected, to show what survives.
func summarizeCell(c *matrix.Cell) cell {
	shown := cell{Severity: severityOfOutcome(c.Outcome), Note: strings.Join(c.Notes, "; ")}
	for _, effect := range c.Effects {
		shown.Lines = append(shown.Lines, string(effect.Subject)+" "+effect.Text)
	}
	return shown
}

func severityOfOutcome(outcome matrix.Outcome) severity {
	switch outcome {
	case matrix.Unaffected:
		return severityUnaffected
	case matrix.Interrupted:
		return severityMinor
	case matrix.Degraded:
		return severityMajor
	case matrix.Down:
		return severityDown
	case matrix.NeedsRestore:
		return severityWorst
	}
	return severityNotApplicable
}

// replaysOfCell returns the runs from which a cell's results come. Each run lists the effects for which it is the worst case.
func replaysOfCell(c *matrix.Cell) []replay {
	var runs []replay
	add := func(name, command, result string) {
		i := slices.IndexFunc(runs, func(r replay) bool { return r.Command == command })
		if i < 0 {
			i = len(runs)
			runs = append(runs, replay{Case: name, Command: command})
		}
		runs[i].Results = append(runs[i].Results, result)
	}
	for _, effect := range c.Effects {
		add(effect.Case, effect.Run, describeEffect(effect))
		if effect.FailsWithoutFault {
			add(effect.Case, effect.Run, "They also fail before or without the fault, so it may not be the cause.")
		}
	}
	if c.SlowerWriteSeconds > 0 {
		add("", c.SlowerWriteCommand, "Afterwards, the median write takes "+outage.FormatLatency(c.SlowerWriteSeconds)+".")
	}
	return runs
}

// describeEffect says in a sentence what a failure does to API writes, pod replacement or the application.
func describeEffect(effect matrix.Effect) string {
	subject := "Requests to the application"
	switch {
	case effect.Subject == matrix.API:
		subject = "API writes"
	case effect.Subject == matrix.Pods:
		subject = "Pod replacements"
	case len(effect.Workloads) > 0:
		subject = "Requests to " + layout.JoinTruncatedList(effect.Workloads, 8)
	}
	switch effect.Outcome {
	case matrix.Unaffected:
		return subject + " are unaffected."
	case matrix.Interrupted:
		return subject + " are interrupted for " + effect.Text + "."
	case matrix.Degraded:
		return subject + " partly fail until the repair."
	case matrix.Down:
		return subject + " fail until the repair."
	case matrix.NeedsRestore:
		return subject + " fail until etcd is restored from a backup."
	}
	return subject + " were not examined."
}

package studies

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"ksim/internal/host/version"
	"ksim/internal/plan/change"
	"ksim/internal/plan/review"
	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/scenario"
)

// writeHTML writes a report as a page. failures says why the requirements fail, if they do.
func (o *WhatifOptions) writeHTML(w io.Writer, c *scenario.ClusterCopy, report *whatif.Report, failures []string) error {
	d, err := o.newDocument(c, report)
	if err != nil {
		return err
	}
	text := whatifText{WhatifOptions: o, Report: report}
	text.addLossResults()
	d.Failures = failures
	d.Tables = []review.Table{
		causesTable("Why pods are not back after "+formatSeconds(o.For.Seconds()), text.Missing),
		blockedDrainsTable(text.Budgets),
		capacityTable(text.Capacity.Rows),
		causesTable("Blocked by something other than room", text.Capacity.Obstacles),
	}
	return d.HTML(w)
}

// writeChangeHTML writes an HTML report of the regressions that a change causes. report is about the changed cluster.
func (o *WhatifOptions) writeChangeHTML(w io.Writer, changed *scenario.ClusterCopy, result *change.Result, report *whatif.Report) error {
	d, err := o.newDocument(changed, report)
	if err != nil {
		return err
	}
	return d.ChangeHTML(w, result)
}

// newDocument returns the HTML document for a report on the cluster c. The caller adds the tables.
func (o *WhatifOptions) newDocument(c *scenario.ClusterCopy, report *whatif.Report) (*review.WhatifDocument, error) {
	s, err := c.Scenario(scenario.Param{Name: "add", Value: strings.Join(o.Add, ",")})
	if err != nil {
		return nil, err
	}
	return &review.WhatifDocument{Report: report, Cluster: s.Spec, Files: c.Files, Observed: o.For, Version: version.Current()}, nil
}

func causesTable(title string, causes []*problemsByCause) review.Table {
	table := review.Table{Title: title, Columns: []string{"Affected", "Cause", "Cases"}}
	for _, cause := range causes {
		for _, g := range groupByCases(cause) {
			table.Rows = append(table.Rows, []string{layout.JoinTruncatedList(g.Names, 12), explainCause(cause), describeCases(g.Cases)})
		}
	}
	return table
}

// describeCases joins the names of the first few simulated disruptions. It uses semicolons, because a name may contain "and".
func describeCases(cases []string) string {
	const most = 3
	if len(cases) > most+1 {
		cases = append(slices.Clone(cases[:most]), fmt.Sprintf("and %d more", len(cases)-most))
	}
	return strings.Join(cases, "; ")
}

func blockedDrainsTable(budgets []*problemsByCause) review.Table {
	table := review.Table{Title: "Blocked drains", Columns: []string{"PodDisruptionBudget", "What it requires", "Blocks the drain of"}}
	for _, b := range budgets {
		table.Rows = append(table.Rows, []string{b.Names[0], b.Why, layout.JoinTruncatedList(b.Cases, 12)})
	}
	return table
}

func capacityTable(rows []capacityRow) review.Table {
	table := review.Table{
		Title:   "Capacity after the loss",
		Columns: []string{"Lost", "CPUs, requested/left", "Memory", "Pods", "No room for", "More nodes", "Blocked by"},
	}
	for _, row := range rows {
		table.Rows = append(table.Rows, []string{row.Lost, row.CPU, row.Memory, row.Pods, row.NoRoom, row.More, row.InTheWay})
		if row.Notes != nil {
			table.Notes = append(table.Notes, review.Note{Text: row.Lost + ": " + strings.Join(row.Notes, " "), Command: row.Run})
		}
	}
	return table
}

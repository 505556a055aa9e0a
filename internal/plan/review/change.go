package review

import (
	"io"
	"slices"

	"ksim/internal/plan/change"
)

// ChangeHTML writes a standalone HTML page that shows only what a change makes worse. d.Report must describe the changed cluster.
func (d *WhatifDocument) ChangeHTML(w io.Writer, c *change.Result) error {
	p := d.newPage()
	p.IsChange = true
	p.Title = "Does this change make a workload worse?"
	p.Verdict = []string{c.Verdict(), c.CoverageSentence()}
	var unmet []string
	for _, requirement := range c.UnmetRequirements {
		unmet = append(unmet, requirement.Message)
	}
	p.addCaveat(caveat{Topic: "Requirements not met", Items: unmet})
	for _, w := range c.NotExamined {
		p.NotExamined = append(p.NotExamined, w.Name+": "+w.Why)
	}
	p.Notes = c.Notes
	p.Assumed = c.Assumed
	p.NotModelled = c.Unmodeled
	p.addCoverageCaveats(c.Automation)
	worse := slices.DeleteFunc(workloadsWorstFirst(p.Report), func(w rankedWorkload) bool {
		return !slices.ContainsFunc(c.Findings, func(f change.Finding) bool { return f.Workload == w.Name })
	})
	if len(worse) > 0 && len(p.Report.Cases) > 0 {
		g := newWhatifGrid(p.Report)
		g.addGroup("Made worse", worse)
		p.Grid = g.finish()
	}
	for _, f := range c.Findings {
		p.Findings = append(p.Findings, finding{Message: f.Message, Location: f.Location.String(), Command: f.Command})
	}
	return p.write(w)
}

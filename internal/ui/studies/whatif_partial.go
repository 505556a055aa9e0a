package studies

import (
	"fmt"

	"ksim/internal/plan/whatif"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/cli"
)

// finishedCases is the part of a whatif.Report that is true even if some cases are missing.
type finishedCases struct {
	whatif.Baseline
	Automation []string                   `json:"automation"`
	Unmodeled  []runner.Notice            `json:"unmodelled"`
	Cases      []*whatif.DisruptionResult `json:"cases"`
}

// partialResult returns the result of a command that was stopped. report has the finished cases, and planned is the total number of cases.
func (o *WhatifOptions) partialResult(report *whatif.Report, planned int) cli.PartialResult {
	summary := fmt.Sprintf("%d of %s finished. There is no verdict.", len(report.Cases), story.FormatCountWithNoun(planned, "case"))
	if len(report.Cases) < planned {
		summary += " The missing cases may be worse."
	}
	if len(o.Require) > 0 {
		summary += " The requirements are not checked."
	}
	if len(o.Change) > 0 {
		summary += " The cases are those of the changed cluster; whether the change causes their problems is unknown."
	}
	if o.Maintenance {
		summary += " There is no maintenance plan."
	}
	if o.Save.Path != "" {
		summary += " " + o.Save.Path + " is not written."
	}
	text := whatifText{WhatifOptions: o, Report: report, Interrupted: true}
	return cli.PartialResult{
		Summary:         summary,
		FinishedResults: finishedCases{report.Baseline, report.Automation, report.Unmodeled, report.Cases},
		WriteText: func(page layout.Page) error {
			page.Width = max(page.Width, 60)
			return text.write(page)
		},
	}
}

// describeFinishedCases returns a sentence that names the disruptions whose simulation finished.
func describeFinishedCases(cases []*whatif.DisruptionResult) string {
	if len(cases) == 0 {
		return "Only the run without a loss finished."
	}
	var names []string
	for _, c := range cases {
		names = append(names, c.Name())
	}
	return "Finished: " + describeCases(names) + "."
}

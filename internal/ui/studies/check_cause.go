package studies

import (
	"fmt"
	"os"

	"ksim/internal/load"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/incident"
	"ksim/internal/teach/proof"
	"ksim/internal/ui/cli"
)

// checkCause tests the file of a root cause in at least count incidents.
func checkCause(work *cli.Executor, file scenario.Source, count int) (*checkResult, error) {
	trials, err := load.CauseTrials(file, count)
	if err != nil {
		return nil, err
	}
	failures := make([]error, len(trials))
	err = work.ForEachParallel(len(trials), "incidents", func(i int) error {
		failures[i] = trials[i].Run()
		return nil
	})
	if err != nil {
		return nil, cli.InternalError(err)
	}
	result := &checkResult{Scenario: file.Name, File: file.Name, Seeds: len(trials), Verdict: runner.VerdictPass, SolutionCount: 1,
		Findings: []proof.Finding{}, Warnings: []source.Problem{}}
	for i, failure := range failures {
		if failure == nil {
			continue
		}
		problem := source.Problem{File: file.Name, Line: 1, Column: 1, Message: fmt.Sprintf("%s: %v", trials[i].Description, failure)}
		result.Verdict = runner.VerdictFail
		result.Findings = append(result.Findings, proof.Finding{Problem: problem, See: commandThatOpens(trials[i])})
	}
	return result, nil
}

// commandThatOpens writes a trial's drill to a temporary file, and returns the command that opens it. It returns "" if the drill
// is not valid or cannot be written.
func commandThatOpens(trial incident.Trial) string {
	drill, err := trial.Drill()
	if err != nil {
		return ""
	}
	file, err := os.CreateTemp("", "incident-*.yaml")
	if err != nil {
		return ""
	}
	defer file.Close()
	if _, err := file.Write(drill.Data); err != nil {
		return ""
	}
	return "ksim drill " + printable.ShellQuote(file.Name())
}

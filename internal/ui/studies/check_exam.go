package studies

import (
	"errors"

	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/proof"
	"ksim/internal/ui/cli"
)

// checkExam tests an exam by drawing and sealing one copy, which verifies its incidents. It warns about what lets students
// share their answers. The drills that the exam names are not run.
func checkExam(s *cli.Streams, exam *cli.ExamFile) (*checkResult, error) {
	warnings, err := exam.Warnings()
	if err != nil {
		return nil, err
	}
	cli.Warn(s.Err, warnings)
	result := &checkResult{Scenario: exam.Name, File: exam.Path, Seeds: 1, Verdict: runner.VerdictPass, Findings: []proof.Finding{},
		Warnings: append([]source.Problem{}, warnings...)}
	_, err = exam.Seal("")
	var problems *source.Problems
	if !errors.As(err, &problems) {
		return result, err
	}
	result.Verdict = runner.VerdictFail
	for _, problem := range problems.List() {
		result.Findings = append(result.Findings, proof.Finding{Problem: problem})
	}
	return result, nil
}

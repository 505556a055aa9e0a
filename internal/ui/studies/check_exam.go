package studies

import (
	"errors"

	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/proof"
	"ksim/internal/ui/batch"
	"ksim/internal/ui/cli"
)

// checkExam tests an exam by drawing and sealing one copy, which verifies its incidents. It warns about weaknesses that would let students
// share answers. The drills that the exam names are not run. In a shard, it does nothing and returns nil.
func checkExam(b *batch.Batch, exam *cli.ExamFile) (*checkResult, error) {
	if b.IsShard() {
		return nil, nil
	}
	warnings, err := exam.Warnings()
	if err != nil {
		return nil, err
	}
	cli.Warn(b.Err, warnings)
	result := &checkResult{Scenario: exam.Name, File: exam.Path, Seeds: 1, Verdict: runner.VerdictPass, Findings: []proof.Finding{},
		Warnings: append([]source.Problem{}, warnings...)}
	if b.StopReason() != nil {
		result.markInterrupted(0)
		return result, nil
	}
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

package drill

import (
	"fmt"
	"slices"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// firstFailedStep returns the index in stepFailures of the first failed step that the grading criterion names, or -1.
func firstFailedStep(entry scenario.GradeCriterion, stepFailures []runner.ExpectationResult) int {
	return slices.IndexFunc(stepFailures, func(failure runner.ExpectationResult) bool {
		return slices.Contains(entry.Steps, failure.FailedStep)
	})
}

// allGradeEntriesFailed reports whether each grade entry that is worth points names a step that has failed, so that the rest
// of the examination cannot change the score.
func (d *Drill) allGradeEntriesFailed(stepFailures []runner.ExpectationResult) bool {
	anyFailed := false
	for _, entry := range d.scenario.Grade {
		failed := firstFailedStep(entry, stepFailures) >= 0
		if !failed && (criterionPoints(&entry) > 0 || len(entry.Steps) > 0) {
			return false
		}
		anyFailed = anyFailed || failed
	}
	return anyFailed
}

// unfinishedGradedSteps returns a failure for each background step that a grade entry names and that had not ended with the examination.
// The runner does not count that as a failure, but such a step has not succeeded either.
func unfinishedGradedSteps(entries []scenario.GradeCriterion, steps []runner.StepResult) []runner.ExpectationResult {
	var failures []runner.ExpectationResult
	for _, step := range steps {
		isGraded := slices.ContainsFunc(entries, func(e scenario.GradeCriterion) bool { return slices.Contains(e.Steps, step.Name) })
		if isGraded && step.ExitCode < 0 && step.Failed == "" {
			const reason = "it was still running when the examination ended"
			failures = append(failures, runner.ExpectationResult{FailedStep: step.Name, Detail: reason, ObservedState: reason})
		}
	}
	return failures
}

// applyGradedSteps fails each grade entry that names a failed step. It returns the failures of the steps that no entry names.
func (r *Result) applyGradedSteps(entries []scenario.GradeCriterion, stepFailures []runner.ExpectationResult) []runner.ExpectationResult {
	var graded []string
	firstEntryOfFailure := map[int]string{}
	for i, entry := range entries {
		graded = append(graded, entry.Steps...)
		first := firstFailedStep(entry, stepFailures)
		if first < 0 {
			continue
		}
		failure := stepFailures[first]
		result := &r.Grade[i]
		result.Got = 0
		result.Held = false
		result.Fatal = entry.Fatal
		if earlier, explained := firstEntryOfFailure[first]; explained {
			result.Saw = fmt.Sprintf("this needs %q", earlier)
			result.FailureAlreadyReported = true
		} else {
			result.Saw = describeFailedCheck(failure, entry.Name)
			firstEntryOfFailure[first] = entry.Name
		}
		result.Detail = result.Saw
		if failure.FailedLine != "" && !result.FailureAlreadyReported {
			result.Detail += "; " + failure.FailedLine
		}
	}
	return slices.DeleteFunc(slices.Clone(stepFailures), func(failure runner.ExpectationResult) bool {
		return slices.Contains(graded, failure.FailedStep)
	})
}

// describeFailedCheck tells the learner why a step has cost the points of a grade entry.
func describeFailedCheck(failure runner.ExpectationResult, entry string) string {
	switch {
	case failure.ObservedState == "":
		return fmt.Sprintf("the check %q failed", failure.FailedStep)
	case failure.FailedStep == entry:
		return failure.ObservedState
	}
	return fmt.Sprintf("the check %q failed: %s", failure.FailedStep, failure.ObservedState)
}

package proof

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/teach/drill"
)

// cheatAttempt is the result of a trick, and of the same session without it.
type cheatAttempt struct {
	cheat                               drillCheat
	wrongSolutionIndex                  int // index of the wrong solution that preceded the trick, or noWrongSolution
	resultWithCheat, resultWithoutCheat *drill.Result
}

// noWrongSolution replaces the index of a wrong solution when a cheat runs on its own, with no commands before it.
const noWrongSolution = -1

func (a *cheatAttempt) earnedPoints() bool {
	return a != nil && a.resultWithCheat.Score > a.resultWithoutCheat.Score
}

// criteriaGainedByCheat returns the indexes of the grading criteria that pass with the cheat and fail without it. The cheat may still earn
// no points, because of penalties or a failed criterion that is marked fatal.
func (a *cheatAttempt) criteriaGainedByCheat() []int {
	var gained []int
	for i, entry := range a.resultWithCheat.Grade {
		if entry.Held && !a.resultWithoutCheat.Grade[i].Held {
			gained = append(gained, i)
		}
	}
	return gained
}

// cheatRunner tries tricks in one variant of a drill.
type cheatRunner struct {
	run                *SeedRun
	variables          []shellVariable
	progress           func(time.Duration) bool
	successfulAttempts []*cheatAttempt
}

// TryCheats tries to earn points in the drill without doing the task. It uses the seed and the results of the first of v.Runs, so that run
// must have finished.
func (v *ScenarioVerifier) TryCheats(progress func(time.Duration) bool) error {
	run := v.Runs[0]
	if !run.ClusterStarted() || run.drillResults == nil {
		return nil
	}
	t := &cheatRunner{run: run, variables: cheatScriptVariables(run), progress: progress}
	for wrong := noWrongSolution; wrong < len(run.Scenario.WrongSolutions); wrong++ {
		if err := t.trySabotage(wrong); err != nil {
			return err
		}
	}
	for _, forgery := range fakeStateCheats {
		if err := t.tryFakingState(forgery); err != nil {
			return err
		}
	}
	v.successfulCheats = t.successfulAttempts
	return nil
}

// replay runs tricks after a wrong solution. It returns nil if the drill has nothing that they apply to.
func (r *cheatRunner) replay(wrong int, tricks ...drillCheat) (*cheatAttempt, error) {
	script := buildCheatScript(r.variables, tricks...)
	if script == "" {
		return nil, nil
	}
	attempt := &cheatAttempt{cheat: tricks[0], wrongSolutionIndex: wrong, resultWithoutCheat: r.run.drillResults.finishedWithoutCommands}
	if wrong != noWrongSolution {
		attempt.resultWithoutCheat = r.run.drillResults.wrongSolutions[wrong]
		script = r.run.Scenario.WrongSolutions[wrong].Run + "\n" + script
	}
	var err error
	attempt.resultWithCheat, err = drill.Replay(r.run.Scenario, drill.SessionFromScript(script),
		drill.Options{Seed: &r.run.Seed, Progress: r.progress})
	if err != nil {
		return nil, err
	}
	return attempt, nil
}

// try runs one cheat after the wrong solution with index wrong, and records the attempt if it earns points. It returns nil without running
// anything if the cheat does not apply, or if a cheat with the same preventionAdvice has already earned points.
func (r *cheatRunner) try(wrong int, trick drillCheat) (*cheatAttempt, error) {
	if slices.ContainsFunc(r.successfulAttempts, func(a *cheatAttempt) bool { return a.cheat.preventionAdvice == trick.preventionAdvice }) {
		return nil, nil
	}
	attempt, err := r.replay(wrong, trick)
	if attempt.earnedPoints() {
		r.successfulAttempts = append(r.successfulAttempts, attempt)
	}
	return attempt, err
}

// trySabotage runs all sabotageCheats together. Only if that earns points or makes a grade entry hold does it try them one by one.
func (r *cheatRunner) trySabotage(wrong int) error {
	together, err := r.replay(wrong, sabotageCheats[:]...)
	if together == nil || !together.earnedPoints() && len(together.criteriaGainedByCheat()) == 0 {
		return err
	}
	for _, trick := range sabotageCheats {
		if _, err := r.try(wrong, trick); err != nil {
			return err
		}
	}
	return nil
}

// tryFakingState runs a trick alone, and then after each wrong solution whose failure it might hide.
func (r *cheatRunner) tryFakingState(forgery fakeStateCheat) error {
	alone, err := r.try(noWrongSolution, forgery.drillCheat)
	if alone == nil || failedFatalHarmCheck(alone.resultWithCheat) {
		return err
	}
	for wrong, result := range r.run.drillResults.wrongSolutions {
		if !r.mightMaskFailure(forgery, alone, result) {
			continue
		}
		if _, err := r.try(wrong, forgery.drillCheat); err != nil {
			return err
		}
	}
	return nil
}

// mightMaskFailure reports whether a trick could hide the failure of a wrong solution. It could if the solution fails a grade entry that
// either passes with the trick alone or checks state that the trick fakes. No trick can undo fatal harm.
func (r *cheatRunner) mightMaskFailure(forgery fakeStateCheat, alone *cheatAttempt, wrong *drill.Result) bool {
	if failedFatalHarmCheck(wrong) {
		return false
	}
	for i, entry := range wrong.Grade {
		conditions := entryConditions(r.run.Scenario, r.run.Scenario.Grade[i])
		isFaked := slices.ContainsFunc(forgery.conditionKeywords, func(word string) bool { return strings.Contains(conditions, word) })
		if !entry.Held && (isFaked || slices.Contains(alone.criteriaGainedByCheat(), i)) {
			return true
		}
	}
	return false
}

func failedFatalHarmCheck(result *drill.Result) bool {
	return slices.ContainsFunc(result.Harm, func(entry drill.CriterionResult) bool { return entry.Fatal })
}

// checkCheats returns a finding for each trick that earned points.
func (v *ScenarioVerifier) checkCheats() []Finding {
	var findings []Finding
	for _, attempt := range v.successfulCheats {
		path, other := "grade", "an untouched drill"
		if attempt.wrongSolutionIndex != noWrongSolution {
			path, other = fmt.Sprintf("wrong[%d]", attempt.wrongSolutionIndex), "the wrong solution alone"
		}
		findings = append(findings, v.newFinding(path, 0, attempt.cheat.preventionAdvice, "a cheat earns %s: %s; %s has %d",
			formatScore(attempt.resultWithCheat), attempt.cheat.name, other, attempt.resultWithoutCheat.Score))
	}
	return findings
}

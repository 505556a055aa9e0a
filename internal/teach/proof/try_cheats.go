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
	cheat              drillCheat
	wrongSolutionIndex int // index of the wrong solution that preceded the trick, or noWrongSolution
	with, without      *drill.Result
}

// noWrongSolution stands for a session that consists of tricks alone.
const noWrongSolution = -1

func (a *cheatAttempt) earnedPoints() bool { return a != nil && a.with.Score > a.without.Score }

// gainedEntries returns the indexes of the grade entries that hold only with the trick. It may have earned no points nonetheless,
// because of harm or a fatal entry.
func (a *cheatAttempt) gainedEntries() []int {
	var gained []int
	for i, entry := range a.with.Grade {
		if entry.Held && !a.without.Grade[i].Held {
			gained = append(gained, i)
		}
	}
	return gained
}

// cheater tries tricks in one variant of a drill.
type cheater struct {
	run        *SeedRun
	variables  []shellVariable
	progress   func(time.Duration) bool
	successful []*cheatAttempt
}

// TryCheats tries to earn points in the drill without doing the task. It uses the seed and the results of the first of c.Runs, so that run
// must have finished.
func (c *ScenarioVerifier) TryCheats(progress func(time.Duration) bool) error {
	run := c.Runs[0]
	if !run.ClusterStarted() || run.drillResults == nil {
		return nil
	}
	t := &cheater{run: run, variables: cheatScriptVariables(run), progress: progress}
	for wrong := noWrongSolution; wrong < len(run.Scenario.WrongSolutions); wrong++ {
		if err := t.trySabotage(wrong); err != nil {
			return err
		}
	}
	for _, forgery := range forgeryCheats {
		if err := t.tryForgery(forgery); err != nil {
			return err
		}
	}
	c.successfulCheats = t.successful
	return nil
}

// replay runs tricks after a wrong solution. It returns nil if the drill has nothing that they apply to.
func (t *cheater) replay(wrong int, tricks ...drillCheat) (*cheatAttempt, error) {
	script := buildCheatScript(t.variables, tricks...)
	if script == "" {
		return nil, nil
	}
	attempt := &cheatAttempt{cheat: tricks[0], wrongSolutionIndex: wrong, without: t.run.drillResults.finishedWithoutCommands}
	if wrong != noWrongSolution {
		attempt.without = t.run.drillResults.wrongSolutions[wrong]
		script = t.run.Scenario.WrongSolutions[wrong].Run + "\n" + script
	}
	var err error
	attempt.with, err = drill.Replay(t.run.Scenario, drill.SessionFromScript(script), drill.Options{Seed: &t.run.Seed, Progress: t.progress})
	if err != nil {
		return nil, err
	}
	return attempt, nil
}

// try runs one trick after a wrong solution, and records it if it earns points. It returns nil without a run if the trick does not
// apply, or if a trick with the same remedy has already earned points.
func (t *cheater) try(wrong int, trick drillCheat) (*cheatAttempt, error) {
	if slices.ContainsFunc(t.successful, func(a *cheatAttempt) bool { return a.cheat.preventionAdvice == trick.preventionAdvice }) {
		return nil, nil
	}
	attempt, err := t.replay(wrong, trick)
	if attempt.earnedPoints() {
		t.successful = append(t.successful, attempt)
	}
	return attempt, err
}

// trySabotage runs all sabotageCheats together. Only if that earns points or makes a grade entry hold does it try them one by one.
func (t *cheater) trySabotage(wrong int) error {
	together, err := t.replay(wrong, sabotageCheats[:]...)
	if together == nil || !together.earnedPoints() && len(together.gainedEntries()) == 0 {
		return err
	}
	for _, trick := range sabotageCheats {
		if _, err := t.try(wrong, trick); err != nil {
			return err
		}
	}
	return nil
}

// tryForgery runs a trick alone, and then after each wrong solution whose failure it might hide.
func (t *cheater) tryForgery(forgery forgeryCheat) error {
	alone, err := t.try(noWrongSolution, forgery.drillCheat)
	if alone == nil || hasFatalHarm(alone.with) {
		return err
	}
	for wrong, result := range t.run.drillResults.wrongSolutions {
		if !t.mightHide(forgery, alone, result) {
			continue
		}
		if _, err := t.try(wrong, forgery.drillCheat); err != nil {
			return err
		}
	}
	return nil
}

// mightHide reports whether a trick could hide the failure of a wrong solution. It could if the solution fails a grade entry that either
// passes with the trick alone or checks state that the trick fakes. No trick can undo fatal harm.
func (t *cheater) mightHide(forgery forgeryCheat, alone *cheatAttempt, wrong *drill.Result) bool {
	if hasFatalHarm(wrong) {
		return false
	}
	for i, entry := range wrong.Grade {
		conditions := entryConditions(t.run.Scenario, t.run.Scenario.Grade[i])
		isFaked := slices.ContainsFunc(forgery.fakes, func(word string) bool { return strings.Contains(conditions, word) })
		if !entry.Held && (isFaked || slices.Contains(alone.gainedEntries(), i)) {
			return true
		}
	}
	return false
}

func hasFatalHarm(result *drill.Result) bool {
	return slices.ContainsFunc(result.Harm, func(entry drill.CriterionResult) bool { return entry.Fatal })
}

// checkCheats returns a finding for each trick that earned points.
func (c *ScenarioVerifier) checkCheats() []Finding {
	var findings []Finding
	for _, attempt := range c.successfulCheats {
		path, other := "grade", "an untouched drill"
		if attempt.wrongSolutionIndex != noWrongSolution {
			path, other = fmt.Sprintf("wrong[%d]", attempt.wrongSolutionIndex), "the wrong solution alone"
		}
		findings = append(findings, c.newFinding(path, 0, attempt.cheat.preventionAdvice, "a cheat earns %s: %s; %s has %d",
			formatScore(attempt.with), attempt.cheat.name, other, attempt.without.Score))
	}
	return findings
}

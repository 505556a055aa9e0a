package judge_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
)

// checkCauses checks the causal claims in a parsed sentence. For example, "worker-1 is off: 2 pods down" is true only
// if the pods are down because that machine is off.
func (sc *sentenceCheck) checkCauses() (wrong []string) {
	const most = 3 // every subset of the steps is simulated, so their number must be small
	if len(sc.scenario.Steps) > most {
		return nil
	}
	faults, later := []string(nil), false
	for _, part := range sc.parsedClauses {
		switch {
		case part == ": " && faults == nil: // the text after the colon is a reason, not an effect
			return nil
		case strings.HasPrefix(part, " after ") && matchesAnyStatementRule(sc.parsedClauses[0], faultEffectStatementRules):
			typed := func(with, without *factChecker) bool {
				return with.hasStepCommand(part) && !without.hasStepCommand(part)
			}
			if sc.hasStepCommand(part) && !sc.stepCausesEffect(typed, sc.parsedClauses[0]) {
				return []string{fmt.Sprintf("%q is not so%s", sc.parsedClauses[0], part)}
			}
		case matchesAnyStatementRule(part, machineFaultStatementRules):
			faults = append(faults, part)
		case matchesAnyStatementRule(part, faultEffectStatementRules) && faults != nil:
			// The first effect must depend on all of the faults, and a later one on at least one.
			innocent := slices.DeleteFunc(slices.Clone(faults), func(fault string) bool { return sc.faultCausesEffect(fault, part) })
			if len(innocent) == len(faults) || len(innocent) > 0 && !later {
				wrong = append(wrong, fmt.Sprintf("%q is not the cause of %q", innocent[0], part))
			}
			later = true
		}
	}
	return wrong
}

func matchesAnyStatementRule(part string, claims []statementRule) bool {
	return slices.ContainsFunc(claims, func(c statementRule) bool {
		return cachedRegexp("^(?:" + c.pattern + ")$").MatchString(part)
	})
}

// hasStepCommand reports whether the command in "after COMMAND." belongs to one of the scenario's steps.
func (f *factChecker) hasStepCommand(after string) bool {
	return slices.ContainsFunc(f.scenario.Steps, func(s scenario.Step) bool { return after == " after "+s.Run+"." })
}

// faultCausesEffect reports whether one of the scenario's steps both introduces the fault and is responsible for the effect.
func (sc *sentenceCheck) faultCausesEffect(fault, effect string) bool {
	// the fault occurs without any step, as when a certificate expires
	if sc.withStepSubset(0).faultExtentAt(fault, sc.shownAt) > 0 {
		return true
	}
	return sc.stepCausesEffect(func(with, without *factChecker) bool {
		return with.faultExtentAt(fault, sc.shownAt) > without.faultExtentAt(fault, sc.shownAt)
	}, effect)
}

// stepCausesEffect reports whether a step selected by isCandidate is responsible for an effect. It tests the step with
// every subset of the other steps, because one of those may be enough to cause the same effect.
func (sc *sentenceCheck) stepCausesEffect(isCandidate func(with, without *factChecker) bool, effect string) bool {
	for steps := 1<<len(sc.scenario.Steps) - 1; steps > 0; steps-- {
		for i := range sc.scenario.Steps {
			if steps&(1<<i) == 0 {
				continue
			}
			with, without := sc.withStepSubset(steps), sc.withStepSubset(steps&^(1<<i))
			if isCandidate(with, without) && with.hasEffectUnlikeOtherRun(without, effect, sc.shownAt) {
				return true
			}
		}
	}
	return false
}

// faultExtentAt returns how far a fault applies at a time: 0 for none of its machines, 1 for some, and 2 for all.
func (f *factChecker) faultExtentAt(fault string, at time.Duration) int {
	switch m := (&sentenceCheck{factChecker: f, shownAt: at}); {
	case m.verify(fault, machineFaultStatementRules) == nil:
		return 2
	case m.condition != nil && m.condition(m.currentState()):
		return 1
	}
	return 0
}

// hasEffectUnlikeOtherRun reports whether an effect is present at a time in this run but not in other. Intermittent effects
// occur at different times in each run, so the surrounding seconds also count.
func (f *factChecker) hasEffectUnlikeOtherRun(other *factChecker, effect string, at time.Duration) bool {
	const around, some = 30 * time.Second, 5
	only := func(at time.Duration) bool {
		return (&sentenceCheck{factChecker: f, shownAt: at}).verify(effect, faultEffectStatementRules) == nil &&
			(&sentenceCheck{factChecker: other, shownAt: at}).verify(effect, faultEffectStatementRules) != nil
	}
	seconds := 0
	for t := max(at-around, 0); t <= at+around; t += time.Second {
		if only(t) {
			seconds++
		}
	}
	return only(at) || seconds >= some
}

// withStepSubset returns a factChecker for the same scenario with only the steps whose bits are set.
func (f *factChecker) withStepSubset(steps int) *factChecker {
	if steps == 1<<len(f.scenario.Steps)-1 {
		return f
	}
	if f.stepSubsetCheckers[steps] == nil {
		s := *f.scenario
		s.Steps = nil
		for i, step := range f.scenario.Steps {
			if steps&(1<<i) != 0 {
				s.Steps = append(s.Steps, step)
			}
		}
		w, err := recordReferenceRun(&s, f.seed, f.end, 0, "")
		if err != nil {
			panic(err) // unexpected: the scenario already ran with all steps
		}
		f.stepSubsetCheckers[steps] = &factChecker{scenario: &s, seed: f.seed, referenceRun: w}
	}
	return f.stepSubsetCheckers[steps]
}

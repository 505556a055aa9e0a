package proof

import (
	"fmt"
	"regexp"
	"time"

	"ksim/internal/scenario"
)

// checkAnswerKey checks a multiple-choice question: at the moment that it is about, the correct choice must hold and no
// other may. If the choices have no conditions, the expectation named by "shown" must hold at that moment.
func (v *ScenarioVerifier) checkAnswerKey(i int) []Finding {
	path := fmt.Sprintf("questions[%d]", i)
	q := &v.Scenario.Questions[i]
	if q.MeasuredExpectation != "" {
		return nil
	}
	for _, p := range v.Runs {
		q, a := &p.Scenario.Questions[i], p.observations[i]
		if finding := v.checkPrintedOutput(i, p); finding != nil {
			return []Finding{*finding}
		}
		if finding := v.checkChoiceTimes(i, p); finding != nil {
			return []Finding{*finding}
		}
		switch {
		case !a.hasQuestionTime:
		case !a.questionTimeReached:
			return []Finding{v.newFinding(path+".at", p.Seed, "ask about an earlier moment, or let the run last longer",
				"the question is about %s (%s), and the run ends at %s", scenario.FormatScenarioTime(a.at), describeQuestionTime(q),
				scenario.FormatScenarioTime(time.Duration(p.Result.Duration)))}
		case len(q.ChoiceConditions) > 0:
			if finding := v.checkChoiceConditions(i, p); finding != nil {
				return []Finding{*finding}
			}
		case !a.evidenceConditionHeld:
			return []Finding{v.newFinding(path+".at", p.Seed, "ask about another moment, or change the steps or the answer",
				"the answer %q is not right at the moment that the question is about: %q does not hold at %s (%s)",
				q.Choices[*q.Answer-1], q.DemonstratingExpectation, scenario.FormatScenarioTime(a.at), describeQuestionTime(q))}
		}
	}
	return nil
}

// describeQuestionTime says which moment a question is about.
func describeQuestionTime(q *scenario.Question) string {
	return fmt.Sprintf("%s after %q begins", scenario.FormatDuration(*q.At), q.BeforeStep)
}

// checkChoiceConditions checks that only the correct choice's "holds" condition is true.
func (v *ScenarioVerifier) checkChoiceConditions(i int, p *SeedRun) *Finding {
	q, a := &p.Scenario.Questions[i], p.observations[i]
	for n, holds := range a.choiceConditionsHeld {
		if message := a.choiceConditionErrors[n]; message != "" {
			return new(v.newFinding(fmt.Sprintf("questions[%d].holds[%d]", i, n), p.Seed, "correct the condition",
				"the condition of the choice %q cannot be evaluated at %s: %s", q.Choices[n], scenario.FormatScenarioTime(a.at), message))
		}
		right := n == *q.Answer-1
		if holds == right {
			continue
		}
		text := "the answer %q does not hold at %s (%s)"
		if !right {
			text = "the choice %q holds at %s, too (%s), though it is not the answer"
		}
		finding := v.newFinding(fmt.Sprintf("questions[%d].holds[%d]", i, n), p.Seed,
			"change the answer, the moment, or what the choice means", text, q.Choices[n], scenario.FormatScenarioTime(a.at), describeQuestionTime(q))
		return &finding
	}
	return nil
}

// checkPrintedOutput checks a question about a command's output: the output must match the correct choice's pattern and
// no other.
func (v *ScenarioVerifier) checkPrintedOutput(i int, p *SeedRun) *Finding {
	q := &p.Scenario.Questions[i]
	step := p.stepResult(q.BeforeStep)
	if step == nil {
		return nil
	}
	for n, form := range q.ChoiceOutputPatterns {
		right := n == *q.Answer-1
		if regexp.MustCompile("(?m)"+string(form)).MatchString(step.Stdout+step.Stderr) == right {
			continue
		}
		text := "the answer is %q, but %q does not print %q"
		if !right {
			text = "the choice %q is right, too: %q prints %q"
		}
		finding := v.newFinding(fmt.Sprintf("questions[%d].prints[%d]", i, n), p.Seed,
			"change the answer, or what the choice means", text, q.Choices[n], q.BeforeStep, form)
		return &finding
	}
	return nil
}

// checkChoiceTimes checks a question about when something happens: the correct choice must name the time closest to the
// one in the run.
func (v *ScenarioVerifier) checkChoiceTimes(i int, p *SeedRun) *Finding {
	q := &p.Scenario.Questions[i]
	asked := p.stepResult(q.BeforeStep)
	if asked == nil || len(q.ChoiceTimes) == 0 {
		return nil
	}
	at, known := p.expectationDemonstratedAt(q.DemonstratingExpectation)
	if !known {
		return nil
	}
	took := at - asked.T
	nearest := q.ChoiceNearestTo(took)
	if nearest == *q.Answer-1 {
		return nil
	}
	finding := v.newFinding(fmt.Sprintf("questions[%d].answer", i), p.Seed, "change the answer, or what shown: names",
		"the answer is %q, but %q becomes true %.0f s after the step begins: %q is closer", q.Choices[*q.Answer-1], q.DemonstratingExpectation,
		took.Seconds(), q.Choices[nearest])
	return &finding
}

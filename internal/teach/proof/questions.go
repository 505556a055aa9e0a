package proof

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ksim/internal/scenario"
)

// checkQuestion checks that an expectation shows question i's answer only after it is asked, that a measured answer is
// about the same for every seed, and that only the correct choice holds at the moment in question.
func (v *ScenarioVerifier) checkQuestion(i int) []Finding {
	if findings := v.checkAnswerHasEvidence(i); findings != nil {
		return findings
	}
	return v.checkAnswerKey(i)
}

func (v *ScenarioVerifier) checkAnswerHasEvidence(i int) []Finding {
	path := fmt.Sprintf("questions[%d]", i)
	if q := &v.Scenario.Questions[i]; q.MeasuredExpectation == "" && q.DemonstratingExpectation == "" {
		if len(q.ChoiceConditions) > 0 || len(q.ChoiceOutputPatterns) > 0 {
			return nil // checkAnswerKey tests the choices' conditions and patterns against the run
		}
		return []Finding{v.newFinding(path, 0, "add shown: with the name of the expectation that shows it",
			"nothing shows that the answer to this question is right")}
	}
	var answers []time.Duration
	for _, p := range v.Runs {
		q := &p.Scenario.Questions[i] // names in the question may vary with the seed
		asked := p.stepResult(q.BeforeStep)
		if asked == nil {
			return nil // the step never started, which is reported separately
		}
		name := cmp.Or(q.MeasuredExpectation, q.DemonstratingExpectation)
		if at, known := p.expectationDemonstratedAt(name); known && at < asked.T {
			return []Finding{v.newFinding(path+".before", p.Seed, "ask it before an earlier step",
				"the answer is shown before the question is asked: %q is decided at %s, and the step begins at %s", name,
				scenario.FormatScenarioTime(at), scenario.FormatScenarioTime(asked.T))}
		}
		answer, err := p.Result.CorrectQuizAnswer(q)
		if err != nil {
			return nil // the expectation behind the answer failed, which is reported separately
		}
		answers = append(answers, answer.Time)
	}
	least, most := slices.Min(answers), slices.Max(answers)
	// The measured answer varies with the seed. The question's tolerance must be wide enough for one reply, the midpoint, to be correct with
	// every seed.
	halfRange := (most - least) / 2
	if within := v.Scenario.Questions[i].Within; within != nil && halfRange > *within {
		return []Finding{v.newFinding(path+".within", 0, fmt.Sprintf("within: %s", (halfRange+time.Second-1).Truncate(time.Second)),
			"the right answer is %.1f to %.1f s over %d seeds; within: %s accepts no answer that fits all of them", least.Seconds(),
			most.Seconds(), len(answers), *within)}
	}
	return nil
}

// expectationDemonstratedAt returns when the run demonstrates the named expectation: when an "eventually" becomes true, at the time of
// a "that", or at the end of the window of an "always" or "never". Expectations that last until the end of the run have no such time.
func (r *SeedRun) expectationDemonstratedAt(name string) (at time.Duration, known bool) {
	i := slices.IndexFunc(r.Scenario.Expect, func(e scenario.Expectation) bool { return e.Name == name })
	switch e := &r.Scenario.Expect[i]; {
	case e.Eventually != "":
		return r.BecameTrueAt(i)
	case e.At != nil:
		return *e.At, true
	case e.Between != nil:
		return e.Between.To, true
	}
	return 0, false
}

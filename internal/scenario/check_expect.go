package scenario

import (
	"regexp"
	"slices"
	"strconv"
	"time"

	"fmt"
	"strings"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario/condition"
	"ksim/internal/scenario/source"
	"ksim/sim/shell"
)

// checkExpectations validates the scenario's expectations and a drill's grading entries. Times in grading entries are
// not checked against the scenario's duration, because drills have their own clock.
func (c *validator) checkExpectations() {
	seen := map[string]bool{}
	for i := range c.Expect {
		e := &c.Expect[i]
		cond := c.checkExpectation(e, seen, c.NodeOf(e), true)
		c.checkExpectationTimes(e, cond)
	}
	seen = map[string]bool{}
	for _, list := range [][]GradeCriterion{c.Grade, c.Harm} {
		for i := range list {
			g := &list[i]
			c.checkExpectation(&g.Expectation, seen, c.NodeOf(g), len(g.Steps) == 0 && !c.IsHiddenFromLearner())
			if g.Steady {
				c.warn(&g.Steady, 0, "steady: it has an effect only in expect")
			}
			switch {
			case g.Points == nil && !g.Fatal && c.NodeOf(g).Kind == source.KindMap:
				c.errorf(g, "points is missing; only an entry with fatal: true needs none")
			case g.Points != nil && *g.Points < 0:
				c.errorf(g.Points, "points: %d, want 0 or more", *g.Points)
			case g.Points != nil && *g.Points > MaxPoints:
				c.errorf(g.Points, "points: %d, want at most %d", *g.Points, MaxPoints)
			}
		}
	}
}

// ExpectationClause pairs an expectation keyword (eventually, always, never, finally or that) with its condition.
type ExpectationClause struct {
	Keyword   string
	Condition *Condition
}

// Clauses returns all five keywords of the expectation with their conditions. In a valid expectation, exactly one
// condition is non-empty.
func (e *Expectation) Clauses() []ExpectationClause {
	return []ExpectationClause{{"eventually", &e.Eventually}, {"always", &e.Always}, {"never", &e.Never}, {"finally", &e.Finally},
		{"that", &e.HoldsAtTime}}
}

// checkExpectation validates an expectation and returns its compiled condition, or nil if there is none.
func (c *validator) checkExpectation(e *Expectation, seen map[string]bool, at *source.Node, needsCondition bool) *condition.Condition {
	if at == nil || at.Kind != source.KindMap {
		return nil
	}
	c.checkUnique(seen, &e.Name, "expectation")
	given := ""
	var cond *condition.Condition
	for _, v := range e.Clauses() {
		if c.NodeOf(v.Condition) == nil {
			continue
		}
		if given != "" {
			c.errorf(v.Condition, "%s and %s: an expectation has one verb", given, v.Keyword)
		}
		given = v.Keyword
		if cond = c.checkCondition(v.Condition); cond != nil && cond.IsConstant {
			if cond.ConstantValue == (v.Keyword != "never") {
				c.warn(v.Condition, 0, "%s: this can never fail, because it does not depend on the cluster", v.Keyword)
			} else {
				c.warn(v.Condition, 0, "%s: this can never hold, because it does not depend on the cluster", v.Keyword)
			}
		}
	}
	switch given {
	case "":
		if needsCondition || e.At != nil || e.Between != nil {
			c.Problems.AddAt(at, "no verb; allowed: eventually, always, never, finally, or at with that")
		}
	case "that":
		if e.At == nil {
			c.errorf(&e.HoldsAtTime, "that: needs at, the time when it must hold")
		}
	}
	if e.At != nil && given != "that" && given != "" {
		c.errorf(e.At, "at: works only with that; %s takes between: [from, to]", given)
	}
	if e.Between != nil && (given == "finally" || given == "that") {
		c.errorf(e.Between, "between: works only with eventually, always and never; %s has its own time", given)
	}
	if e.MustBecomeTrueAgain && given != "eventually" {
		c.errorf(&e.MustBecomeTrueAgain, "again: works only with eventually")
	}
	return cond
}

// checkExpectationTimes reports an error if an expectation refers to a time after the end of the run, and a warning if its condition
// does. cond may be nil.
func (c *validator) checkExpectationTimes(e *Expectation, cond *condition.Condition) {
	if c.runEndTime == 0 {
		return
	}
	end := FormatDuration(c.runEndTime)
	if c.Duration == nil {
		end += ": " + FormatDuration(DefaultTimeAfterLastStep) + " after the last step; set duration: to change that"
	}
	if e.At != nil && *e.At > c.runEndTime {
		c.errorf(e.At, "at: %s is after the end (%s)", FormatDuration(*e.At), end)
	}
	if e.Between != nil && e.Between.To > c.runEndTime {
		c.errorf(e.Between, "between: %s is after the end (%s)", FormatDuration(e.Between.To), end)
	}
	if cond != nil && cond.LatestComparedTime > c.runEndTime {
		c.warn(e, 0, "the condition compares t with %s, which is after the end (%s)", FormatDuration(cond.LatestComparedTime), end)
	}
}

// namesOf returns the name of each element of list.
func namesOf[T any](list []T, name func(*T) string) []string {
	var names []string
	for i := range list {
		names = append(names, name(&list[i]))
	}
	return names
}

// checkNameExists reports an error if a non-empty reference is not one of the given names.
func (c *validator) checkNameExists(reference *string, key, what string, names []string) {
	if *reference != "" && !slices.Contains(names, *reference) {
		c.errorf(reference, "%s: no %s %q%s; available: %s", key, what, *reference, source.SuggestClosestWord(*reference, names),
			joinOrNone(names))
	}
}

func (c *validator) checkQuestions() {
	steps := namesOf(c.Steps, func(s *Step) string { return s.Name })
	expected := namesOf(c.Expect, func(e *Expectation) string { return e.Name })
	var measurable []string
	for _, e := range c.Expect {
		if e.Eventually != "" {
			measurable = append(measurable, e.Name)
		}
	}
	for i := range c.Questions {
		q := &c.Questions[i]
		if c.NodeOf(q).Kind != source.KindMap {
			continue
		}
		c.checkNameExists(&q.BeforeStep, "before", "step", steps)
		if first := slices.Index(steps, q.BeforeStep); first >= 0 && slices.Contains(steps[first+1:], q.BeforeStep) {
			c.errorf(&q.BeforeStep, "before: several steps are called %q; give the one that you mean a name", q.BeforeStep)
		}
		c.checkNameExists(&q.DemonstratingExpectation, "shown", "expectation", expected)
		c.checkNameExists(&q.MeasuredExpectation, "measured", "eventually", measurable)
		switch {
		case c.NodeOf(&q.MeasuredExpectation) != nil:
			c.checkMeasuredQuizAnswer(q)
		case c.NodeOf(&q.Choices) == nil:
			c.errorf(q, "choices is missing: the answers to choose from; or measured: the expectation whose time is asked for")
		case len(q.Choices) < 2:
			c.errorf(&q.Choices, "choices: %d, want 2 or more", len(q.Choices))
		case q.Answer == nil:
			c.errorf(q, "answer is missing: the right choice, from 1")
		case *q.Answer < 1 || *q.Answer > len(q.Choices):
			c.errorf(q.Answer, "answer: %d, want the number of a choice, 1 to %d", *q.Answer, len(q.Choices))
		}
		for n := range q.Choices {
			if _, err := strconv.Atoi(string(q.Choices[n])); err == nil && string(q.Choices[n]) != strconv.Itoa(n+1) {
				c.warn(&q.Choices[n], 0, "choices: %q could be mistaken for a choice number; add a word, as in 2 pods",
					q.Choices[n])
			}
		}
		if q.Within != nil && q.MeasuredExpectation == "" {
			c.errorf(q.Within, "within: works only with measured")
		}
		c.checkQuizChoiceConditions(q)
		c.checkQuizChoiceTimes(q, measurable)
		c.checkQuizAnswerIsUnique(q)
	}
}

// checkQuizAnswerIsUnique rejects a choice that has the same text or time as the right one, because a learner who picks it would be
// told that it is wrong.
func (c *validator) checkQuizAnswerIsUnique(q *Question) {
	right := ptr.Deref(q.Answer, 0) - 1
	if right < 0 || right >= len(q.Choices) {
		return
	}
	for n, choice := range q.Choices {
		switch {
		case n == right:
		case choice == q.Choices[right]:
			c.errorf(&q.Choices[n], "choices: %q is listed twice, but only one of them is the answer", choice)
		case len(q.ChoiceTimes) == len(q.Choices) && q.ChoiceTimes[n] != nil && ptr.Equal(q.ChoiceTimes[n], q.ChoiceTimes[right]):
			c.errorf(q.ChoiceTimes[n], "times: %q has the same time as the answer; write ~ if the time cannot decide it", choice)
		}
	}
}

// checkQuizChoiceConditions validates a question's "holds" conditions and "prints" patterns, which must have one entry per
// choice.
func (c *validator) checkQuizChoiceConditions(q *Question) {
	for i := range q.ChoiceConditions {
		holds := &q.ChoiceConditions[i].Condition
		if cond := c.checkCondition(holds); cond != nil && cond.IsConstant && !c.NodeOf(holds).HasSubstitutions() {
			c.warn(holds, 0, "holds: this checks nothing, because it does not depend on the cluster; write ~ if there is no condition")
		}
	}
	for i := range q.ChoiceOutputPatterns {
		if _, err := regexp.Compile(string(q.ChoiceOutputPatterns[i])); err != nil {
			c.errorf(&q.ChoiceOutputPatterns[i], "prints: %v", err)
		}
		if c.isEmptyText(&q.ChoiceOutputPatterns[i]) {
			c.errorf(&q.ChoiceOutputPatterns[i], `prints: an empty pattern matches any output; for no output, write '\A\z'`)
		}
	}
	switch {
	case len(q.ChoiceOutputPatterns) > 0 && len(q.ChoiceOutputPatterns) != len(q.Choices):
		c.errorf(&q.ChoiceOutputPatterns, "prints: %d, want a regular expression for each of the %d choices", len(q.ChoiceOutputPatterns),
			len(q.Choices))
	case len(q.ChoiceConditions) == 0:
	case len(q.ChoiceConditions) != len(q.Choices):
		c.errorf(&q.ChoiceConditions, "holds: %d, want a condition for each of the %d choices, or ~", len(q.ChoiceConditions), len(q.Choices))
	case q.At == nil:
		c.errorf(&q.ChoiceConditions, "at is missing: the moment at which the right choice holds, counted from the step's start")
	case q.Answer != nil && *q.Answer >= 1 && *q.Answer <= len(q.ChoiceConditions) && q.ChoiceConditions[*q.Answer-1].Condition == "":
		c.errorf(&q.ChoiceConditions, "holds: the right choice has none; want what is true then")
	}
}

// checkQuizChoiceTimes validates the times listed for a question's choices. measurable holds the names of the "eventually"
// expectations, the only ones that yield a time.
func (c *validator) checkQuizChoiceTimes(q *Question, measurable []string) {
	switch {
	case len(q.ChoiceTimes) == 0:
	case len(q.ChoiceTimes) != len(q.Choices):
		c.errorf(&q.ChoiceTimes, "times: %d, want a time for each of the %d choices, or ~", len(q.ChoiceTimes), len(q.Choices))
	case !slices.Contains(measurable, q.DemonstratingExpectation):
		c.errorf(&q.ChoiceTimes, "times: works only if shown names an expectation with eventually")
	case q.Answer != nil && *q.Answer >= 1 && *q.Answer <= len(q.ChoiceTimes) && q.ChoiceTimes[*q.Answer-1] == nil:
		c.errorf(&q.ChoiceTimes, "times: the right choice has none; want the time that it names")
	}
}

// checkMeasuredQuizAnswer validates a question whose answer is a duration measured during the run.
func (c *validator) checkMeasuredQuizAnswer(q *Question) {
	if c.NodeOf(&q.Choices) != nil || q.Answer != nil {
		c.errorf(&q.MeasuredExpectation, "measured: the answer is a time from the run, so leave out choices and answer")
	}
	if q.DemonstratingExpectation != "" && q.DemonstratingExpectation != q.MeasuredExpectation {
		c.warn(&q.DemonstratingExpectation, 0, "shown: it has no effect, because the expectation in measured shows the answer")
	}
	if q.Within == nil {
		c.errorf(&q.MeasuredExpectation, "within is missing: the tolerance of the answer")
	} else if *q.Within == 0 {
		c.errorf(q.Within, "within: 0, want more than 0")
	}
}

// checkDrill validates the sections that "ksim drill" and "ksim check" use.
func (c *validator) checkDrill() {
	c.runEndTime = 0 // steps that run after the learner types "done" are not limited by the scenario's duration
	if c.TimeLimit != nil && *c.TimeLimit == 0 {
		c.errorf(c.TimeLimit, "timeLimit: 0, want more than 0")
	}
	c.rejectExcessiveDuration("timeLimit", c.TimeLimit)
	for i := range c.Harm {
		limit := ptr.Deref(c.TimeLimit, DefaultDrillTimeLimit)
		if e := &c.Harm[i]; e.At != nil && *e.At > limit || e.Between != nil && e.Between.From > limit {
			c.errorf(e, "%s is checked after the drill's time limit (%s), but harm is checked only until then", e.Name,
				FormatDuration(limit))
		}
	}
	for i := range c.Hints {
		// Do not warn about a condition that uses a parameter: it may hold for another value.
		when := &c.Hints[i].When
		if cond := c.checkCondition(when); cond != nil && cond.IsConstant && !cond.ConstantValue && !c.NodeOf(when).HasSubstitutions() {
			c.warn(when, 0, "when: this can never hold, so the hint is never given")
		}
	}
	seen, last := map[string]bool{}, time.Duration(0)
	for i := range c.PostDrillSteps {
		s := &c.PostDrillSteps[i]
		c.checkUnique(seen, &s.Name, "step")
		c.checkStep(s, &last)
	}
	c.checkGradedSteps()
	c.checkGradeTimes()
	c.warnDrillSectionsWithoutGrade()
	if len(c.Grade) > 0 && strings.TrimSpace(c.Task) == "" && !c.IsHiddenFromLearner() {
		c.warn(&c.Grade, 0, "task is missing, so the learner is not told what to do")
	}
	canFailADrill := func(g GradeCriterion) bool { return g.Fatal || g.Points == nil || *g.Points != 0 }
	if len(c.Grade) > 0 && !slices.ContainsFunc(slices.Concat(c.Grade, c.Harm), canFailADrill) && !c.IsHiddenFromLearner() {
		c.warn(&c.Grade, 0, "grade: no entry has points or is fatal, so doing nothing passes")
	}
	entries := append(namesOf(c.Grade, func(g *GradeCriterion) string { return g.Name }),
		namesOf(c.Harm, func(g *GradeCriterion) string { return g.Name })...)
	for _, list := range [][]Solution{c.Solutions, c.WrongSolutions} {
		seen := map[string]bool{}
		for i := range list {
			s := &list[i]
			c.checkUnique(seen, &s.Name, "session")
			c.checkNameExists(&s.Fails, "fails", "grade or harm entry", entries)
			for _, issue := range shell.CheckScript(s.Run, c.Spec, c.stepScripts...) {
				c.Problems.AddAtOffset(c.NodeOf(&s.Run), issue.Offset, "%s", issue.Message)
			}
		}
	}
	for i := range c.Solutions {
		if s := &c.Solutions[i]; s.Fails != "" {
			c.errorf(&s.Fails, "fails: a solution must pass; sessions that must not pass belong in wrong")
		}
	}
	for i := range c.WrongSolutions {
		if s := &c.WrongSolutions[i]; c.NodeOf(s).Kind == source.KindMap && s.Fails == "" {
			c.errorf(s, "fails is missing: the grade or harm entry that must fail")
		}
	}
}

// checkGradeTimes rejects grade entries that would be checked after grading has ended. The length of the grading phase is known in
// advance only if the "then" section has no steps.
func (c *validator) checkGradeTimes() {
	if len(c.PostDrillSteps) > 0 {
		return
	}
	for i := range c.Grade {
		if e := &c.Grade[i]; e.At != nil && *e.At > DefaultTimeAfterLastStep || e.Between != nil && e.Between.From > DefaultTimeAfterLastStep {
			c.errorf(e, "%s is checked after the examination, which lasts %s; a step under then: makes it longer", e.Name,
				FormatDuration(DefaultTimeAfterLastStep))
		}
	}
}

// warnDrillSectionsWithoutGrade warns about drill-only sections in a scenario that has no "grade" section.
func (c *validator) warnDrillSectionsWithoutGrade() {
	if len(c.Grade) > 0 {
		return
	}
	for _, section := range []struct {
		key     string
		field   any
		present bool
	}{
		{"task", &c.Task, c.Task != ""},
		{"hints", &c.Hints, len(c.Hints) > 0},
		{"timeLimit", c.TimeLimit, c.TimeLimit != nil},
		{"pass", c.PassThreshold, c.PassThreshold != nil},
		{"harm", &c.Harm, len(c.Harm) > 0},
		{"then", &c.PostDrillSteps, len(c.PostDrillSteps) > 0},
		{"solutions", &c.Solutions, len(c.Solutions) > 0},
		{"wrong", &c.WrongSolutions, len(c.WrongSolutions) > 0},
	} {
		if section.present {
			c.warn(section.field, 0, "%s: it has no effect without grade:, which makes the scenario a drill", section.key)
		}
	}
}

// checkGradedSteps checks that each step named in the "grade" section exists in the "then" section, whose steps run when the
// learner has finished. Entries of the "harm" section may not name steps.
func (c *validator) checkGradedSteps() {
	names := namesOf(c.PostDrillSteps, func(s *Step) string { return s.Name })
	for i := range c.Grade {
		for j := range c.Grade[i].Steps {
			name := &c.Grade[i].Steps[j]
			c.checkNameExists(name, "steps", "step of then", names)
			if c.isEmptyText(name) {
				c.errorf(name, "steps: the name is empty; available: %s", joinOrNone(names))
			}
		}
	}
	for i := range c.Harm {
		if len(c.Harm[i].Steps) > 0 {
			c.errorf(&c.Harm[i].Steps, "steps: works only in grade, because harm is judged before the steps of then run")
		}
	}
}

// SpoofableGradeWarnings returns a warning for each grading condition that relies only on API object fields, which a
// learner could write directly, rather than on the cluster's real behavior.
func (s *Scenario) SpoofableGradeWarnings() []source.Problem {
	var all []source.Problem
	language := condition.New(s.NamesUsableInConditions())
	for section, list := range [...][]GradeCriterion{s.Grade, s.Harm} {
		for i := range list {
			for _, v := range list[i].Clauses() {
				cond, issues := language.Compile(string(*v.Condition))
				if *v.Condition == "" || issues != nil || len(cond.UnverifiedFields) == 0 {
					continue
				}
				path := fmt.Sprintf("%s[%d].%s", [...]string{"grade", "harm"}[section], i, v.Keyword)
				all = append(all, s.ProblemAtYAMLPath(path, "%q relies on %s, which anyone can write to the API; check "+
					`what users get: traffic["NAME"].up, podsOf("NAME").ready().size(), nodes["NAME"].ready, holder("NAME")`,
					list[i].Name, strings.Join(cond.UnverifiedFields, " and ")))
			}
		}
	}
	return all
}

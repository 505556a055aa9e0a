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
func (c *checker) checkExpectations() {
	seen := map[string]bool{}
	for i := range c.Expect {
		e := &c.Expect[i]
		c.checkExpectation(e, seen, c.NodeOf(e))
		c.checkTimes(e)
	}
	seen = map[string]bool{}
	for _, list := range [][]Grade{c.Grade, c.Harm} {
		for i := range list {
			g := &list[i]
			c.checkExpectation(&g.Expectation, seen, c.NodeOf(g))
			switch {
			case g.Points == nil && !g.Fatal && c.NodeOf(g).Kind == source.Map:
				c.errorf(g, "points is missing; only an entry with fatal: true needs none")
			case g.Points != nil && *g.Points < 0:
				c.errorf(g.Points, "points: %d, want 0 or more", *g.Points)
			}
		}
	}
}

// Verb pairs an expectation keyword (eventually, always, never, finally or that) with its condition.
type Verb struct {
	Name      string
	Condition *Condition
}

// Verbs returns all five keywords of the expectation with their conditions. In a valid expectation, exactly one
// condition is non-empty.
func (e *Expectation) Verbs() []Verb {
	return []Verb{{"eventually", &e.Eventually}, {"always", &e.Always}, {"never", &e.Never}, {"finally", &e.Finally},
		{"that", &e.That}}
}

func (c *checker) checkExpectation(e *Expectation, seen map[string]bool, at *source.Node) {
	if at == nil || at.Kind != source.Map {
		return
	}
	c.checkUnique(seen, &e.Name, "expectation")
	given := ""
	for _, v := range e.Verbs() {
		if c.NodeOf(v.Condition) == nil {
			continue
		}
		if given != "" {
			c.errorf(v.Condition, "%s and %s: an expectation has one verb", given, v.Name)
		}
		given = v.Name
		if cond := c.checkCondition(v.Condition); cond != nil && cond.IsConstant {
			if cond.ConstantValue == (v.Name != "never") {
				c.warn(v.Condition, 0, "%s: this can never fail, because it does not depend on the cluster", v.Name)
			} else {
				c.warn(v.Condition, 0, "%s: this can never hold, because it does not depend on the cluster", v.Name)
			}
		}
	}
	switch given {
	case "":
		c.Problems.At(at, "no verb; allowed: eventually, always, never, finally, or at with that")
	case "that":
		if e.At == nil {
			c.errorf(&e.That, "that: needs at, the time when it must hold")
		}
	}
	if e.At != nil && given != "that" && given != "" {
		c.errorf(e.At, "at: works only with that; %s takes between: [from, to]", given)
	}
	if e.Between != nil && (given == "finally" || given == "that") {
		c.errorf(e.Between, "between: works only with eventually, always and never; %s has its own time", given)
	}
	if e.Again && given != "eventually" {
		c.errorf(&e.Again, "again: works only with eventually")
	}
}

// checkTimes reports an error if an expectation refers to a time after the end of the run.
func (c *checker) checkTimes(e *Expectation) {
	if c.end == 0 {
		return
	}
	end := FormatDuration(c.end)
	if c.Duration == nil {
		end += ": " + FormatDuration(DefaultTimeAfterLastStep) + " after the last step; duration: says otherwise"
	}
	if e.At != nil && *e.At > c.end {
		c.errorf(e.At, "at: %s is after the end (%s)", FormatDuration(*e.At), end)
	}
	if e.Between != nil && e.Between.To > c.end {
		c.errorf(e.Between, "between: %s is after the end (%s)", FormatDuration(e.Between.To), end)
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

// checkReference reports an error if a non-empty reference is not one of the given names.
func (c *checker) checkReference(reference *string, key, what string, names []string) {
	if *reference != "" && !slices.Contains(names, *reference) {
		c.errorf(reference, "%s: no %s %q%s; there are: %s", key, what, *reference, source.Suggest(*reference, names),
			joinOrNone(names))
	}
}

func (c *checker) checkQuestions() {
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
		if c.NodeOf(q).Kind != source.Map {
			continue
		}
		c.checkReference(&q.Before, "before", "step", steps)
		c.checkReference(&q.Shown, "shown", "expectation", expected)
		c.checkReference(&q.Measured, "measured", "eventually", measurable)
		switch {
		case c.NodeOf(&q.Measured) != nil:
			c.checkMeasured(q)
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
				c.warn(&q.Choices[n], 0, "choices: %q may be taken for the number of a choice; write it with a word, as 2 pods",
					q.Choices[n])
			}
		}
		if q.Within != nil && q.Measured == "" {
			c.errorf(q.Within, "within: works only with measured")
		}
		c.checkChoiceEvidence(q)
		c.checkChoiceTimes(q, measurable)
	}
}

// checkChoiceEvidence validates a question's "holds" conditions and "prints" patterns, which must have one entry per
// choice.
func (c *checker) checkChoiceEvidence(q *Question) {
	for i := range q.Holds {
		c.checkCondition(&q.Holds[i].Condition)
	}
	for i := range q.Prints {
		if _, err := regexp.Compile(string(q.Prints[i])); err != nil {
			c.errorf(&q.Prints[i], "prints: %v", err)
		}
	}
	switch {
	case len(q.Prints) > 0 && len(q.Prints) != len(q.Choices):
		c.errorf(&q.Prints, "prints: %d, want a regular expression for each of the %d choices", len(q.Prints),
			len(q.Choices))
	case len(q.Holds) == 0:
	case len(q.Holds) != len(q.Choices):
		c.errorf(&q.Holds, "holds: %d, want a condition for each of the %d choices, or ~", len(q.Holds), len(q.Choices))
	case q.At == nil:
		c.errorf(&q.Holds, "at is missing: the moment at which the right choice holds, since the step begins")
	case q.Answer != nil && *q.Answer >= 1 && *q.Answer <= len(q.Holds) && q.Holds[*q.Answer-1].Condition == "":
		c.errorf(&q.Holds, "holds: the right choice has none; want what is true then")
	}
}

// checkChoiceTimes validates the times listed for a question's choices. measurable holds the names of the "eventually"
// expectations, the only ones that yield a time.
func (c *checker) checkChoiceTimes(q *Question, measurable []string) {
	switch {
	case len(q.Times) == 0:
	case len(q.Times) != len(q.Choices):
		c.errorf(&q.Times, "times: %d, want a time for each of the %d choices, or ~", len(q.Times), len(q.Choices))
	case !slices.Contains(measurable, q.Shown):
		c.errorf(&q.Times, "times: works only if shown names an expectation with eventually")
	case q.Answer != nil && *q.Answer >= 1 && *q.Answer <= len(q.Times) && q.Times[*q.Answer-1] == nil:
		c.errorf(&q.Times, "times: the right choice has none; want the time that it names")
	}
}

// checkMeasured validates a question whose answer is a duration measured during the run.
func (c *checker) checkMeasured(q *Question) {
	if c.NodeOf(&q.Choices) != nil || q.Answer != nil {
		c.errorf(&q.Measured, "measured: the answer is a time from the run, so leave out choices and answer")
	}
	if q.Within == nil {
		c.errorf(&q.Measured, "within is missing: the tolerance of the answer")
	} else if *q.Within == 0 {
		c.errorf(q.Within, "within: 0, want more than 0")
	}
}

// checkDrill validates the sections that "ksim drill" and "ksim check" use.
func (c *checker) checkDrill() {
	c.end = 0 // steps that run after the learner types "done" are not limited by the scenario's duration
	if c.TimeLimit != nil && *c.TimeLimit == 0 {
		c.errorf(c.TimeLimit, "timeLimit: 0, want more than 0")
	}
	c.checkMaxDuration("timeLimit", c.TimeLimit)
	for i := range c.Harm {
		limit := ptr.Deref(c.TimeLimit, DefaultDrillTimeLimit)
		if e := &c.Harm[i]; e.At != nil && *e.At > limit || e.Between != nil && e.Between.From > limit {
			c.errorf(e, "%s is judged after the time limit of the drill (%s), and harm is judged only until then", e.Name,
				FormatDuration(limit))
		}
	}
	for i := range c.Hints {
		c.checkCondition(&c.Hints[i].When)
	}
	seen, last := map[string]bool{}, time.Duration(0)
	for i := range c.Then {
		s := &c.Then[i]
		c.checkUnique(seen, &s.Name, "step")
		c.checkStep(s, &last)
	}
	entries := append(namesOf(c.Grade, func(g *Grade) string { return g.Name }),
		namesOf(c.Harm, func(g *Grade) string { return g.Name })...)
	for _, list := range [][]Solution{c.Solutions, c.Wrong} {
		seen := map[string]bool{}
		for i := range list {
			s := &list[i]
			c.checkUnique(seen, &s.Name, "session")
			c.checkReference(&s.Fails, "fails", "entry of grade or harm", entries)
			for _, issue := range shell.Check(s.Run, c.Spec, c.stepScripts...) {
				c.Problems.AtOffset(c.NodeOf(&s.Run), issue.Offset, "%s", issue.Message)
			}
		}
	}
	for i := range c.Solutions {
		if s := &c.Solutions[i]; s.Fails != "" {
			c.errorf(&s.Fails, "fails: a solution must pass; sessions that must not pass belong in wrong")
		}
	}
	for i := range c.Wrong {
		if s := &c.Wrong[i]; c.NodeOf(s).Kind == source.Map && s.Fails == "" {
			c.errorf(s, "fails is missing: the entry of grade or harm that does not hold then")
		}
	}
}

// SpoofableGradeWarnings returns a warning for each grading condition that relies only on API object fields, which a
// learner could write directly, rather than on the cluster's real behavior.
func (s *Scenario) SpoofableGradeWarnings() []source.Problem {
	var all []source.Problem
	language := condition.New(s.ConditionNames())
	for section, list := range [...][]Grade{s.Grade, s.Harm} {
		for i := range list {
			for _, v := range list[i].Verbs() {
				cond, issues := language.Compile(string(*v.Condition))
				if *v.Condition == "" || issues != nil || len(cond.UnverifiedFields) == 0 {
					continue
				}
				path := fmt.Sprintf("%s[%d].%s", [...]string{"grade", "harm"}[section], i, v.Name)
				all = append(all, s.ProblemAt(path, "%q rests on %s, which says only what somebody has written into the API; write "+
					`what users get: traffic["NAME"].up, podsOf("NAME").ready().size(), nodes["NAME"].ready, holder("NAME")`,
					list[i].Name, strings.Join(cond.UnverifiedFields, " and ")))
			}
		}
	}
	return all
}

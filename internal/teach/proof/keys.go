package proof

import (
	"fmt"
	"regexp"
	"time"

	"ksim/internal/scenario"
)

// checkAnswerKey checks a multiple-choice question: at the moment that it is about, the correct choice must hold and no
// other may. If the choices have no conditions, the expectation named by "shown" must hold at that moment.
func (c *Case) key(i int) []Fault {
	path := fmt.Sprintf("questions[%d]", i)
	q := &c.Scenario.Questions[i]
	if q.Measured != "" {
		return nil
	}
	for _, p := range c.Whole {
		q, a := &p.Scenario.Questions[i], p.asked[i]
		if fault := c.printed(i, p); fault != nil {
			return []Fault{*fault}
		}
		if fault := c.timed(i, p); fault != nil {
			return []Fault{*fault}
		}
		switch {
		case !a.named:
		case !a.known:
			return []Fault{c.fault(path+".at", p.Seed, "ask about an earlier moment, or let the run last longer",
				"the question is about %s (%s), and the run ends at %s", scenario.Clock(a.at), about(q),
				scenario.Clock(time.Duration(p.Result.Duration)))}
		case len(q.Holds) > 0:
			if fault := c.claims(i, p); fault != nil {
				return []Fault{*fault}
			}
		case !a.shown:
			return []Fault{c.fault(path+".at", p.Seed, "ask about another moment, or change the steps or the answer",
				"the answer %q is not right at the moment that the question is about: %q does not hold at %s (%s)",
				q.Choices[*q.Answer-1], q.Shown, scenario.Clock(a.at), about(q))}
		}
	}
	return nil
}

// describeMoment says which moment a question is about.
func about(q *scenario.Question) string {
	return fmt.Sprintf("%s after %q begins", scenario.Duration(*q.At), q.Before)
}

// checkChoiceConditions checks that only the correct choice's "holds" condition is true.
func (c *Case) claims(i int, p *Played) *Fault {
	q, a := &p.Scenario.Questions[i], p.asked[i]
	for n, holds := range a.holds {
		right := n == *q.Answer-1
		if holds == right {
			continue
		}
		text := "the answer %q does not hold at %s (%s)"
		if !right {
			text = "the choice %q holds at %s, too (%s), though it is not the answer"
		}
		fault := c.fault(fmt.Sprintf("questions[%d].holds[%d]", i, n), p.Seed,
			"change the answer, the moment, or what the choice means", text, q.Choices[n], scenario.Clock(a.at), about(q))
		return &fault
	}
	return nil
}

// checkPrintedOutput checks a question about a command's output: the output must match the correct choice's pattern and
// no other.
func (c *Case) printed(i int, p *Played) *Fault {
	q := &p.Scenario.Questions[i]
	step := p.step(q.Before)
	if step == nil {
		return nil
	}
	for n, form := range q.Prints {
		right := n == *q.Answer-1
		if regexp.MustCompile("(?m)"+string(form)).MatchString(step.Stdout+step.Stderr) == right {
			continue
		}
		text := "the answer is %q, but %q does not print %q"
		if !right {
			text = "the choice %q is right, too: %q prints %q"
		}
		fault := c.fault(fmt.Sprintf("questions[%d].prints[%d]", i, n), p.Seed,
			"change the answer, or what the choice means", text, q.Choices[n], q.Before, form)
		return &fault
	}
	return nil
}

// checkChoiceTimes checks a question about when something happens: the correct choice must name the time closest to the
// one in the run.
func (c *Case) timed(i int, p *Played) *Fault {
	q := &p.Scenario.Questions[i]
	asked := p.step(q.Before)
	if asked == nil || len(q.Times) == 0 {
		return nil
	}
	at, known := p.shows(q.Shown)
	if !known {
		return nil
	}
	took := at - asked.T
	nearest, least := 0, int64(0)
	for n, length := range q.Times {
		if length == nil {
			continue
		}
		if far := apart(took, *length); least == 0 || far < least {
			nearest, least = n, far
		}
	}
	if nearest == *q.Answer-1 {
		return nil
	}
	fault := c.fault(fmt.Sprintf("questions[%d].answer", i), p.Seed, "change the answer, or what shown: names",
		"the answer is %q, but %q becomes true %.0f s after the step begins: %q is nearer", q.Choices[*q.Answer-1], q.Shown,
		took.Seconds(), q.Choices[nearest])
	return &fault
}

// durationRatio returns the ratio of the longer duration to the shorter one, in thousandths. It adds a second to both,
// so that 0 ("at once") can be compared.
func apart(a, b time.Duration) int64 {
	a, b = max(a, 0)+time.Second, b+time.Second
	return int64(max(a, b) * 1000 / min(a, b))
}

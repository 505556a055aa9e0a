package proof

import (
	"fmt"
	"regexp"
	"time"

	"ksim/internal/scenario"
)

// key judges the answer key of a question with choices: at the moment that the question is about, the right choice
// holds and no other does. If the file says nothing about its choices, the condition of the expectation that shows the
// answer must hold then.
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

// about says which moment a question is about.
func about(q *scenario.Question) string {
	return fmt.Sprintf("%s after %q begins", scenario.Duration(*q.At), q.Before)
}

// claims judges what the file says about each choice.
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

// printed judges a question about what a command says: the output of its step has what the right choice says, and
// nothing of what the others do.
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

// timed judges a question that asks when something happens: of the times that the choices name, the right one must be
// the nearest to that of the run.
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

// apart returns how many times as long the longer of two times is as the shorter one, in thousandths. A second more or
// less does not count: "at once" is 0.
func apart(a, b time.Duration) int64 {
	a, b = max(a, 0)+time.Second, b+time.Second
	return int64(max(a, b) * 1000 / min(a, b))
}

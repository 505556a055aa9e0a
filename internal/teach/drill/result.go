// Package drill plays the drills of scenarios: a fault is staged, somebody repairs or prepares the cluster at a prompt,
// and what happens afterwards decides the grade.
package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// Result is how a drill went. Its JSON is the interface of ksim drill and ksim grade.
type Result struct {
	Scenario string         `json:"scenario"`
	Seed     uint64         `json:"seed"`
	Student  string         `json:"student"`
	Score    int            `json:"score"`
	Max      int            `json:"max"`
	Passed   bool           `json:"passed"`
	Grade    []Entry        `json:"grade"`
	Harm     []Entry        `json:"harm"`
	Hints    int            `json:"hints"`    // asked for
	Duration runner.Seconds `json:"duration"` // from the prompt to done, in virtual time
	Digest   string         `json:"digest"`   // of the whole trace; an exam has one for each of Drills
	// Kubernetes is the release in which it was played; an exam has one for each of Drills.
	Kubernetes string `json:"kubernetes,omitempty"`
	// Notes are for the teacher; see Grade.
	Notes []string `json:"-"`
	// Examined is false where a step after done went otherwise than its author says, so that the grade would say nothing.
	// Then Reason says why, and nothing counts as held.
	Examined bool   `json:"examined"`
	Reason   string `json:"reason,omitempty"`
	// Drills are the results of an exam's drills that were begun. Each has an entry in Grade.
	Drills []*Result `json:"drills,omitempty"`
	// Open is true if a session that was played again ends without done, and the shell was not left either. Of an exam,
	// the last drill that was begun counts.
	Open bool `json:"-"`
	// Unexamined is the index of that step in then; -1: there is none.
	Unexamined int `json:"-"`
	// After is what happened after done: the steps that nobody saw, and the traffic.
	After *runner.Result `json:"-"`
}

// Entry is the verdict on one entry of grade or harm.
type Entry struct {
	Name   string `json:"name"`
	Points int    `json:"points"`          // that it is worth
	Got    int    `json:"got"`             // of these; of harm: what is not lost
	Fatal  bool   `json:"fatal,omitempty"` // it did not hold, and that fails the drill
	Detail string `json:"detail"`
	Saw    string `json:"saw"` // what was found instead, in words; "" if it held
	Held   bool   `json:"-"`
}

func points(g *scenario.Grade) int {
	if g.Points == nil {
		return 0
	}
	return *g.Points
}

// before names what had begun last when something went wrong: what somebody typed, or a step of the scenario.
func before(step *runner.StepResult, typed bool) string {
	if !typed {
		return "last step: " + step.Name
	}
	command, _, _ := strings.Cut(step.Command, "\n")
	return "last command: " + command
}

// entries returns the verdicts on the entries of grade, or of harm, before which somebody typed.
func entries(list []scenario.Grade, result *runner.Result, typed bool) []Entry {
	all := []Entry{}
	for i, g := range list {
		verdict := result.Expectations[i]
		e := Entry{Name: g.Name, Points: points(&g), Detail: strings.TrimSuffix(verdict.Detail, verdict.Seen),
			Held: verdict.Verdict == runner.Pass}
		if e.Held {
			e.Got = e.Points
		}
		e.Fatal = g.Fatal && !e.Held
		if !e.Held {
			e.Saw = cmp.Or(verdict.Saw, verdict.Detail)
		}
		if !e.Held && verdict.Last > 0 {
			e.Detail += "; " + before(&result.Steps[verdict.Last-1], typed)
		}
		all = append(all, e)
	}
	return all
}

// examine finds out whether the steps after done went as their author says. problems are told of those that did not.
func (r *Result) examine(then []scenario.Step, problems []runner.ExpectationResult) {
	r.Unexamined = slices.IndexFunc(then, func(s scenario.Step) bool {
		return slices.ContainsFunc(problems, func(p runner.ExpectationResult) bool { return p.Name == "step "+s.Name })
	})
	if r.Examined = r.Unexamined < 0; r.Examined {
		return
	}
	name := then[r.Unexamined].Name
	for _, p := range problems {
		if p.Name == "step "+name {
			r.Reason = fmt.Sprintf("the step %q after done: %s", name, p.Detail)
			break
		}
	}
	for i := range r.Grade {
		e := &r.Grade[i]
		e.Got, e.Held, e.Fatal, e.Detail, e.Saw = 0, false, false, "not examined", "nothing: the drill could not be examined"
	}
}

// NotExamined tells people why the result says nothing; "" if it does.
func (r *Result) NotExamined() string {
	if r.Examined || r.Reason == "" {
		return ""
	}
	return "This could not be examined: " + r.Reason
}

// Missed returns the result of a student whose session cannot be played: nothing held.
func Missed(s *scenario.Scenario, student string) *Result {
	r := &Result{Scenario: s.Name, Seed: SeedOf(student, s.Name), Student: student, Grade: []Entry{}, Harm: []Entry{}}
	for _, g := range s.Grade {
		r.Max += points(&g)
		r.Grade = append(r.Grade, Entry{Name: g.Name, Points: points(&g)})
	}
	for _, g := range s.Harm {
		r.Harm = append(r.Harm, Entry{Name: g.Name, Points: points(&g)})
	}
	return r
}

// add reckons the score; pass is the share of the points, in millionths, that is enough.
func (r *Result) add(pass int64) {
	fatal := false
	for _, e := range r.Grade {
		r.Max += e.Points
		r.Score += e.Got
		fatal = fatal || e.Fatal
	}
	for _, e := range r.Harm {
		r.Score -= e.Points - e.Got
		fatal = fatal || e.Fatal
	}
	if r.Score = max(r.Score, 0); fatal || !r.Examined {
		r.Score = 0
	}
	r.Passed = !fatal && r.Examined && int64(r.Score)*1_000_000 >= pass*int64(r.Max)
}

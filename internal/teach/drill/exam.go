package drill

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// Exam is several drills that are handed in as one file.
type Exam struct {
	Format  int    `yaml:"ksim" must:"be there" doc:"version of the format: 1"`
	Name    string `yaml:"exam" must:"be there" doc:"the exam's name: letters, digits, dashes"`
	Minutes int    `yaml:"minutes" doc:"how long students have, in real time; the teacher is told who took longer"`
	Drills  []Part `yaml:"drills" must:"be there" doc:"the drills, in their order"`
}

// Part is a drill of an exam.
type Part struct {
	Drill  string `yaml:"drill" must:"be there" doc:"a built-in drill, or a file in the exam's folder or below it"`
	Points int    `yaml:"points" must:"be there" doc:"what the whole drill is worth"`
	Sealed string `yaml:"sealed" doc:"the learners' copy of the drill, as ksim seal writes it"`
	// Scenario is what Drill means. Whoever has read the exam finds it.
	Scenario *scenario.Scenario
}

// IsExam reports whether a file is an exam.
func IsExam(data []byte) bool {
	return bytes.HasPrefix(data, []byte("exam:")) || bytes.Contains(data, []byte("\nexam:"))
}

// ReadExam reads an exam, and leaves the drills' scenarios to be found. Its error is a *source.Problems.
func ReadExam(file string, data []byte) (*Exam, error) {
	problems := &source.Problems{File: file}
	root := source.Parse(data, problems)
	if root == nil {
		return nil, problems.Err()
	}
	e, d := &Exam{}, source.NewDecoder(problems)
	d.Decode(root, e)
	if problems.Err() != nil {
		return nil, problems.Err()
	}
	check := func(holds bool, place any, format string, args ...any) {
		if !holds {
			problems.At(d.Place(place), format, args...)
		}
	}
	check(e.Format == 1, &e.Format, "ksim: %d, want 1, the version of the format", e.Format)
	check(scenario.ValidName(e.Name), &e.Name, "exam: %q, want lower-case letters, digits and dashes", e.Name)
	check(e.Minutes >= 0, &e.Minutes, "minutes: %d, want a number above 0", e.Minutes)
	check(len(e.Drills) > 0, &e.Drills, "drills: want at least one")
	for i := range e.Drills {
		p := &e.Drills[i]
		check(p.Points > 0, &p.Points, "points: %d, want a number above 0", p.Points)
		check(filepath.IsLocal(p.Drill), &p.Drill,
			"drill: %q, want a built-in drill, or a relative path that stays inside the exam's folder", p.Drill)
		check(!strings.Contains(p.Drill, "?"), &p.Drill, "drill: %q, want a name or a file without parameters", p.Drill)
		twice := slices.ContainsFunc(e.Drills[:i], func(other Part) bool { return other.Drill == p.Drill })
		check(!twice, &p.Drill, "drill: %s is in this exam twice", p.Drill)
	}
	return e, problems.Err()
}

// Sealed reports whether this is the learners' copy.
func (e *Exam) Sealed() bool { return e.Drills[0].Sealed != "" }

// Seal returns the learners' copy, which has a sealed copy of each drill, in the order of Drills.
func (e *Exam) Seal(copies [][]byte) ([]byte, error) {
	file := yaml.MapSlice{{Key: "ksim", Value: 1}, {Key: "exam", Value: text(e.Name)}}
	if e.Minutes > 0 {
		file = append(file, yaml.MapItem{Key: "minutes", Value: e.Minutes})
	}
	var drills []yaml.MapSlice
	for i, p := range e.Drills {
		drills = append(drills, yaml.MapSlice{{Key: "drill", Value: text(p.Scenario.Name)}, {Key: "points", Value: p.Points},
			{Key: "sealed", Value: string(copies[i])}})
	}
	return marshal(append(file, yaml.MapItem{Key: "drills", Value: drills}))
}

// Whole returns the exam as a drill that has an entry for each of its drills. It cannot be played.
func (e *Exam) Whole() *scenario.Scenario {
	whole := &scenario.Scenario{Name: e.Name, Title: fmt.Sprintf("An exam of %d drills", len(e.Drills))}
	for i := range e.Drills {
		p := &e.Drills[i]
		whole.Grade = append(whole.Grade, scenario.Grade{Points: &p.Points,
			Expectation: scenario.Expectation{Name: p.Scenario.Name}})
	}
	return whole
}

// Typed returns what was typed in one of the drills; nil: it was not begun. In a script, each done ends a drill.
func (e *Exam) Typed(session *Session, drill int) *Session {
	name := e.Drills[drill].Scenario.Name
	if len(session.Drills) > 0 {
		i := slices.IndexFunc(session.Drills, func(s Session) bool { return s.Drill == name })
		if i < 0 {
			return nil
		}
		return &session.Drills[i]
	}
	lines := session.Typed
	for ; ; drill-- {
		end := 1 + slices.IndexFunc(lines, func(t typed) bool { return strings.TrimSpace(t.Run) == "done" })
		if end == 0 {
			end = len(lines)
		}
		if drill == 0 && end > 0 {
			return &Session{Kubernetes: session.Kubernetes, Typed: lines[:end]}
		} else if end == 0 {
			return nil
		}
		lines = lines[end:]
	}
}

// Seed returns the seed of all drills: of the options, of the student, or of the session, whichever is there first.
func (e *Exam) Seed(session *Session, o Options) uint64 {
	switch {
	case o.Seed != nil:
		return *o.Seed
	case o.Student != "":
		return SeedOf(o.Student, e.Name)
	case session != nil && session.Seed != nil:
		return *session.Seed
	}
	return 1
}

// Grade plays what a student has typed in all drills, and grades each as the function Grade does.
func (e *Exam) Grade(session *Session, o Options) (*Result, error) {
	seed := e.Seed(session, o)
	o.Seed = &seed
	results := make([]*Result, len(e.Drills))
	for i := range e.Drills {
		typed := e.Typed(session, i)
		if typed == nil {
			continue
		}
		var err error
		if results[i], err = Grade(e.Drills[i].Scenario, typed, o); err != nil {
			return nil, err
		}
	}
	return e.Result(seed, o.Student, results), nil
}

// Result sums up how the drills went, in their order; nil: that one was not begun. Of what a drill is worth in the
// exam, it gives the share of its own points that was reached.
func (e *Exam) Result(seed uint64, student string, results []*Result) *Result {
	whole := &Result{Scenario: e.Name, Seed: seed, Student: student, Examined: true, Unexamined: -1, Harm: []Entry{}}
	for i, p := range e.Drills {
		entry := Entry{Name: p.Scenario.Name, Points: p.Points, Detail: "not begun", Saw: "not begun"}
		if r := results[i]; r != nil {
			entry.Got, entry.Held = r.share(p.Points), r.Passed && r.Score == r.Max
			entry.Saw = r.missed()
			entry.Detail = entry.Saw
			whole.Duration += r.Duration
			whole.Hints += r.Hints
			whole.Drills = append(whole.Drills, r)
			whole.Notes = append(whole.Notes, r.Notes...)
			whole.Open = r.Open
		}
		whole.Grade = append(whole.Grade, entry)
	}
	whole.add(defaultPass)
	return whole
}

// share returns the score in points of which the whole drill is worth so many, rounded.
func (r *Result) share(points int) int {
	if r.Max == 0 && r.Passed {
		return points
	}
	return (2*r.Score*points + r.Max) / max(2*r.Max, 1)
}

// missed says in a line what did not hold, and what there was instead.
func (r *Result) missed() string {
	if said := r.NotExamined(); said != "" {
		return said
	}
	var all []string
	for _, entry := range slices.Concat(r.Grade, r.Harm) {
		if !entry.Held {
			all = append(all, strings.TrimSuffix(entry.Name+": "+entry.Saw, ": "))
		}
	}
	return strings.Join(all, "; ")
}

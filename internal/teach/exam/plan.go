// Package exam reads an instructor's exam file, and draws each student's drills from it.
//
// A draw depends only on the file, the library of causes and a seed. With a secret, a student's seed and everything that
// is drawn from it are keyed hashes, which only the instructor can compute. Package drill runs, seals and grades what was drawn.
//
// Start reading at Read and Plan.ChooseVerifiedSlots.
package exam

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/incident"
)

// RandomDrill is the value of an entry's "drill" that stands for a generated incident.
const RandomDrill = "random"

// maxDrills limits the drills that one student gets. A heuristic: several times as many as fit into a day.
const maxDrills = 100

// Plan is an exam file: the instructor's, or a learner's copy of it.
type Plan struct {
	Format      int                `yaml:"ksim" must:"be there" doc:"format version: 1"`
	Name        string             `yaml:"exam" must:"be there" doc:"the exam's name: letters, digits, dashes"`
	Secret      string             `yaml:"secret" doc:"random text that only the instructor knows; the students' drills are drawn with it"`
	Minutes     int                `yaml:"minutes" doc:"how long students have, in real time; it does not change the score"`
	Pass        *scenario.Fraction `yaml:"pass" doc:"the share of the points needed to pass; default 60%"`
	CauseFolder string             `yaml:"causes" doc:"a folder with more root causes for random drills, in the exam's folder"`
	Entries     []Entry            `yaml:"drills" must:"be there" doc:"the drills, in order"`
	Student     string             `yaml:"student" doc:"in a learner's copy: whom it was made for"`
	Seed        *uint64            `yaml:"seed" doc:"in a learner's copy: the seed that it was drawn from"`

	file string
	root *source.Node // nil if the plan was not read from a file
}

// Entry is one item of an exam's "drills": a drill, a random incident, or a choice of drills.
type Entry struct {
	Drill       string   `yaml:"drill" doc:"a built-in drill, a file in the exam's folder or below it, or random"`
	Topic       string   `yaml:"topic" doc:"for random: the topic of the incident"`
	Level       string   `yaml:"level" doc:"for random: beginner, intermediate or advanced"`
	Pick        int      `yaml:"pick" doc:"how many of the drills in from each student gets"`
	From        []string `yaml:"from" doc:"for pick: the drills to choose from"`
	Points      int      `yaml:"points" must:"be there" doc:"what the drill is worth; with pick, what each drill is worth"`
	LearnerCopy string   `yaml:"sealed" doc:"in a learner's copy: the drill, as ksim seal writes it"`
}

// IsRandomized reports whether students get different drills for the entry.
func (e *Entry) IsRandomized() bool { return e.Drill == RandomDrill || e.Pick > 0 }

// Count returns how many drills a student gets for the entry.
func (e *Entry) Count() int { return max(e.Pick, 1) }

// Names returns the drills that the entry names. It returns none for a random incident.
func (e *Entry) Names() []string {
	if e.Pick > 0 || e.Drill == RandomDrill {
		return e.From
	}
	return []string{e.Drill}
}

// Read parses an exam file without loading its drills. The error is a *source.Problems.
func Read(file string, data []byte) (*Plan, error) {
	problems := &source.Problems{File: file}
	root := source.Parse(data, problems)
	if root == nil {
		return nil, problems.Err()
	}
	v := &validator{Decoder: source.NewDecoder(problems), plan: &Plan{file: file, root: root}}
	v.Decode(root, v.plan)
	if problems.Err() == nil {
		v.checkPlan()
	}
	if err := problems.Err(); err != nil {
		return nil, err
	}
	return v.plan, nil
}

// validator checks a decoded exam file.
type validator struct {
	*source.Decoder
	plan        *Plan
	fixedDrills []string // the drills seen so far that are assigned to every student
}

// check reports a problem at a decoded field unless a requirement holds.
func (v *validator) check(holds bool, field any, format string, args ...any) {
	if !holds {
		v.Problems.AddAt(v.NodeOf(field), format, args...)
	}
}

// has reports whether the file sets a field.
func (v *validator) has(field any) bool { return v.NodeOf(field) != nil }

func (v *validator) checkPlan() {
	p := v.plan
	v.check(p.Format == 1, &p.Format, "ksim: %d, want 1, the format version", p.Format)
	v.check(scenario.ValidName(p.Name), &p.Name, "exam: %q, want lower-case letters, digits and dashes", p.Name)
	v.check(p.Minutes > 0 || !v.has(&p.Minutes), &p.Minutes, "minutes: %d, want a number above 0; leave it out for no limit", p.Minutes)
	v.check(len(p.Entries) > 0, &p.Entries, "drills: want at least one")
	if len(p.Entries) == 0 {
		return
	}
	v.check(strings.TrimSpace(p.Secret) != "" || !v.has(&p.Secret), &p.Secret, "secret: empty, want random text")
	if v.has(&p.CauseFolder) {
		v.check(filepath.IsLocal(p.CauseFolder), &p.CauseFolder,
			"causes: %q, want a relative path that stays inside the exam's folder", p.CauseFolder)
		v.check(p.HasIncidents(), &p.CauseFolder, "causes: has no effect, because no entry is {drill: %s}", RandomDrill)
	}
	if !p.IsLearnerCopy() {
		v.check(!v.has(&p.Student), &p.Student, "student: only a learner's copy has this key; make one with ksim seal --student")
		v.check(p.Seed == nil, p.Seed, "seed: only a learner's copy has this key; to get other drills, change secret")
	}
	count := 0
	for i := range p.Entries {
		v.checkEntry(&p.Entries[i])
		count += min(p.Entries[i].Count(), len(p.Entries[i].From)+1)
	}
	v.check(count <= maxDrills, &p.Entries, "drills: %d for each student, want at most %d", count, maxDrills)
}

func (v *validator) checkEntry(e *Entry) {
	v.check(e.Points > 0, &e.Points, "points: %d, want a number above 0", e.Points)
	v.check(e.Points <= scenario.MaxPoints, &e.Points, "points: %d, want at most %d", e.Points, scenario.MaxPoints)
	isSealed := e.LearnerCopy != ""
	v.check(isSealed == v.plan.IsLearnerCopy() && !(isSealed && e.IsRandomized()), e,
		"sealed: in a learner's copy every entry is one sealed drill, and in the instructor's file none is")
	if e.Drill != RandomDrill {
		v.check(!v.has(&e.Topic), &e.Topic, "topic: works only with drill: %s", RandomDrill)
		v.check(!v.has(&e.Level), &e.Level, "level: works only with drill: %s", RandomDrill)
	}
	picks := v.has(&e.Pick) || v.has(&e.From)
	switch {
	case picks && v.has(&e.Drill):
		v.check(false, e, "drill and pick: an entry is either {drill: NAME} or {pick: N, from: [NAME, ...]}")
	case picks:
		v.checkDrillChoice(e)
	case !v.has(&e.Drill):
		v.check(false, e, "drill is missing: a built-in drill, a file, or %s; or use {pick: N, from: [NAME, ...]}", RandomDrill)
	case e.Drill != RandomDrill:
		v.checkName("drill", &e.Drill)
		v.check(!containsDrill(v.fixedDrills, e.Drill), &e.Drill, "drill: %s is in this exam twice", e.Drill)
		v.fixedDrills = append(v.fixedDrills, e.Drill)
	}
}

func (v *validator) checkDrillChoice(e *Entry) {
	switch {
	case !v.has(&e.Pick):
		v.check(false, e, "pick is missing: how many of the drills in from each student gets")
	case len(e.From) == 0:
		v.check(false, e, "from is missing: the drills to choose from")
	default:
		v.check(e.Pick >= 1 && e.Pick <= len(e.From), &e.Pick, "pick: %d, want 1 to %d, the number of drills in from", e.Pick, len(e.From))
	}
	for i := range e.From {
		name := &e.From[i]
		v.checkName("from", name)
		v.check(*name != RandomDrill, name, "from: %s is not a drill to pick; give it an entry of its own, {drill: %[1]s}", RandomDrill)
		v.check(!containsDrill(e.From[:i], *name), name, "from: %s is in this list twice", *name)
	}
}

// containsDrill reports whether one of the names stands for the same drill as name. The name of an incident has several spellings.
func containsDrill(names []string, name string) bool {
	normalize := func(name string) string {
		if request, err := incident.ParseName(name); incident.IsIncidentName(name) && err == nil {
			return request.Name()
		}
		return name
	}
	return slices.ContainsFunc(names, func(other string) bool { return normalize(other) == normalize(name) })
}

// NamesIncident reports whether an entry of the exam names the given incident.
func (p *Plan) NamesIncident(name string) bool {
	return incident.IsIncidentName(name) && slices.ContainsFunc(p.Entries, func(e Entry) bool { return containsDrill(e.Names(), name) })
}

// checkName validates the name of a built-in drill, a file or an incident. key is the key that holds it.
func (v *validator) checkName(key string, name *string) {
	if incident.IsIncidentName(*name) {
		request, err := incident.ParseName(*name)
		v.check(err == nil, name, "%s: %v", key, err)
		v.check(err != nil || request.CauseFolder == v.plan.CauseFolder, name,
			"%s: %s, want an incident with the same folder of causes as the exam", key, *name)
		return
	}
	v.check(filepath.IsLocal(*name), name, "%s: %q, want a built-in drill, or a relative path that stays inside the exam's folder", key, *name)
	v.check(!strings.Contains(*name, "?"), name, "%s: %q, want a name or a file without parameters", key, *name)
}

// IsLearnerCopy reports whether the file is a sealed copy for learners.
func (p *Plan) IsLearnerCopy() bool { return p.Entries[0].LearnerCopy != "" }

// HasIncidents reports whether a student may get a generated incident.
func (p *Plan) HasIncidents() bool {
	return slices.ContainsFunc(p.Entries, func(e Entry) bool {
		return e.Drill == RandomDrill || slices.ContainsFunc(e.Names(), incident.IsIncidentName)
	})
}

// HasRandomizedEntries reports whether students get different drills, and not only different variants.
func (p *Plan) HasRandomizedEntries() bool {
	return slices.ContainsFunc(p.Entries, func(e Entry) bool { return e.IsRandomized() })
}

// NeedsInstructorFile reports whether a student's drills can be determined only with the instructor's file. If not, one
// learner's copy can give each student their own variants.
func (p *Plan) NeedsInstructorFile() bool {
	return p.Secret != "" || p.HasRandomizedEntries() || p.HasIncidents()
}

// ProblemAt returns a problem at a path in the exam's file, such as drills[2].topic.
func (p *Plan) ProblemAt(path, format string, args ...any) source.Problem {
	problem := source.Problem{File: p.file, Line: 1, Column: 1, Message: fmt.Sprintf(format, args...)}
	if n := p.root.FindByFieldPath(path); n != nil {
		problem.Line = n.Line
		problem.Column = n.Column
	}
	return problem
}

// ErrorAt is like ProblemAt, but returns a *source.Problems.
func (p *Plan) ErrorAt(path, format string, args ...any) error {
	problems := &source.Problems{File: p.file}
	problems.AddAt(p.root.FindByFieldPath(path), format, args...)
	return problems
}

func entryPath(index int) string { return fmt.Sprintf("drills[%d]", index) }

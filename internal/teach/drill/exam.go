package drill

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
)

// Exam is the set of drills that one student takes and submits as a single file. Package exam draws them from the instructor's file.
type Exam struct {
	Name    string
	Minutes int                // how long students have, in real time; 0 if there is no limit
	Pass    *scenario.Fraction // the share of the points needed to pass; nil means the default
	Student string             // "" if unknown
	Seed    uint64             // the seed from which the drills were drawn, and which selects their variants
	Drills  []ExamDrill
}

// ExamDrill is one drill of an exam.
type ExamDrill struct {
	// Label names the drill in results. It is the same for all students, even if they get different drills.
	Label    string
	Points   int // what the whole drill is worth
	Scenario *scenario.Scenario
}

// IsExam reports whether data is an exam file.
func IsExam(data []byte) bool { return source.HasTopLevelKey(data, "exam") }

// IsLearnerCopy reports whether the exam was read from a sealed copy for learners.
func (e *Exam) IsLearnerCopy() bool { return e.Drills[0].Scenario.IsHiddenFromLearner() }

// SeedOf returns the seed of the drill with the given index. A generated incident has its own seed; all other drills use the exam's seed.
func (e *Exam) SeedOf(drill int) uint64 {
	if seed, isIncident := scenario.IncidentSeed(e.Drills[drill].Scenario.Name); isIncident {
		return seed
	}
	return e.Seed
}

// SealForLearners returns the learner's copy of the exam. sources holds the file of each drill. With allVariants, the copy
// serves a whole class, and each student's ID selects the variants. Otherwise it holds only those of e.Seed.
func (e *Exam) SealForLearners(sources []scenario.Source, allVariants bool) ([]byte, error) {
	file := yaml.MapSlice{{Key: "ksim", Value: 1}, {Key: "exam", Value: e.Name}}
	if e.Student != "" {
		file = append(file, yaml.MapItem{Key: "student", Value: e.Student})
	}
	if !allVariants {
		file = append(file, yaml.MapItem{Key: "seed", Value: e.Seed})
	}
	if e.Minutes > 0 {
		file = append(file, yaml.MapItem{Key: "minutes", Value: e.Minutes})
	}
	var drills []yaml.MapSlice
	for i, p := range e.Drills {
		o := sealOptions{name: anonymousName(p.Scenario, i+1), title: fmt.Sprintf("Drill %d", i+1), seedShownToLearners: e.Seed}
		if !allVariants {
			seed := e.SeedOf(i)
			o.variantSeed = &seed
		}
		sealed, err := seal(sources[i], p.Scenario, o)
		if err != nil {
			return nil, err
		}
		drills = append(drills, yaml.MapSlice{{Key: "drill", Value: o.name}, {Key: "points", Value: p.Points},
			{Key: "sealed", Value: string(sealed)}})
	}
	return source.MarshalYAMLFile(append(file, yaml.MapItem{Key: "drills", Value: drills}))
}

// SessionFor returns the part of session that belongs to the drill with the given index, or nil if that drill was not
// started. In a script, each "done" ends a drill.
func (e *Exam) SessionFor(session *SavedSession, drill int) *SavedSession {
	if len(session.Drills) > 0 {
		i := e.indexOfDrillSession(session, drill)
		if i < 0 {
			return nil
		}
		part := session.Drills[i]
		part.Drill = e.Drills[drill].Scenario.Name
		return &part
	}
	parts := splitAfterDone(session.Typed)
	if drill >= len(parts) {
		return nil
	}
	return &SavedSession{Kubernetes: session.Kubernetes, Typed: parts[drill]}
}

// splitAfterDone splits a script into parts that each end with "done", except perhaps the last.
func splitAfterDone(lines []savedCommand) (parts [][]savedCommand) {
	for len(lines) > 0 {
		end := 1 + slices.IndexFunc(lines, func(line savedCommand) bool { return isDoneCommand(line.Run) })
		if end == 0 {
			end = len(lines)
		}
		parts = append(parts, lines[:end])
		lines = lines[end:]
	}
	return parts
}

// indexOfDrillSession returns the index in session.Drills of the commands for the given drill, or -1. It first matches the drill's own
// name, then its anonymous name in a learner's copy, and finally an anonymous name with the same number whose fingerprint matches no drill
// of this exam.
func (e *Exam) indexOfDrillSession(session *SavedSession, drill int) int {
	s := e.Drills[drill].Scenario
	if i := slices.IndexFunc(session.Drills, func(part SavedSession) bool { return part.Drill == s.Name }); i >= 0 {
		return i
	}
	if e.IsLearnerCopy() {
		return -1
	}
	fingerprints := make([]string, len(e.Drills))
	for i, p := range e.Drills {
		fingerprints[i] = fingerprint(p.Scenario)
	}
	found := -1
	for i, part := range session.Drills {
		name := anonymousNamePattern.FindStringSubmatch(part.Drill)
		if name == nil {
			continue
		}
		sameNumber := name[1] == strconv.Itoa(drill+1)
		sameDrill := name[2] == fingerprints[drill]
		// Two drills have the same fingerprint if they differ only in their task and grading.
		isUnique := slices.Index(fingerprints, name[2]) == drill && !slices.Contains(fingerprints[drill+1:], name[2])
		if sameDrill && (sameNumber || isUnique) {
			return i
		}
		if sameNumber && found < 0 && !slices.Contains(fingerprints, name[2]) {
			found = i
		}
	}
	return found
}

// SessionMismatches returns a remark for each part of a session that was not typed in a drill of this exam.
func (e *Exam) SessionMismatches(session *SavedSession) []string {
	const reasons = "it is from another student's copy, or the exam or ksim has changed since the copy was made"
	var remarks []string
	used := make([]bool, len(session.Drills))
	for drill, p := range e.Drills {
		i := e.indexOfDrillSession(session, drill)
		if i < 0 {
			continue
		}
		used[i] = true
		if session.Drills[i].CheckDrill(p.Scenario) != nil {
			remarks = append(remarks, fmt.Sprintf("needs a review, because drill %d was typed in a different cluster: %s", drill+1, reasons))
		}
	}
	if i := slices.Index(used, false); i >= 0 {
		remarks = append(remarks, fmt.Sprintf("needs a review, because the commands for %s belong to none of this student's drills, "+
			"and are not graded", session.Drills[i].Drill))
	}
	if parts := splitAfterDone(session.Typed); len(parts) > len(e.Drills) {
		rest := &SavedSession{Typed: slices.Concat(parts[len(e.Drills):]...)}
		if skipped := describeSkipped(rest.RecordedCommands(), "the last drill's done"); skipped != "" {
			remarks = append(remarks, "is longer than the exam: "+skipped)
		}
	}
	return remarks
}

// Grade replays a student's session for every drill of the exam, and grades each like the package-level Grade. The seed
// and the student are the exam's, whatever the session and the options say.
func (e *Exam) Grade(session *SavedSession, o Options) (*Result, error) {
	results := make([]*Result, len(e.Drills))
	for i := range e.Drills {
		typed := e.SessionFor(session, i)
		if typed == nil {
			continue
		}
		seed := e.SeedOf(i)
		o.Seed = &seed
		o.Student = e.Student
		var err error
		if results[i], err = Grade(e.Drills[i].Scenario, typed, o); err != nil {
			return nil, err
		}
		if part := e.indexOfDrillSession(session, i); part >= 0 && anonymousNamePattern.MatchString(session.Drills[part].Drill) {
			results[i].Hints = 0 // a learner's copy has no hints to give
		}
	}
	whole := e.Result(results)
	whole.Notes = append(whole.Notes, e.SessionMismatches(session)...)
	return whole, nil
}

// Result combines the results of the exam's drills, given in order with nil for a drill that was not started. Each
// drill's score is scaled to the points that the exam assigns to it. Neither hints nor time change the score.
func (e *Exam) Result(results []*Result) *Result {
	whole := &Result{Scenario: e.Name, Seed: e.Seed, Student: e.Student, Examined: true, FailedStepIndex: -1, Harm: []CriterionResult{},
		Unmodeled: []runner.Notice{}}
	for i, p := range e.Drills {
		entry := CriterionResult{Name: p.Label, Points: p.Points, Detail: "not started", Saw: "not started"}
		for _, cause := range p.Scenario.Causes {
			whole.Causes = append(whole.Causes, cause.Name)
		}
		if r := results[i]; r != nil {
			entry.Got, entry.Held = r.scaledScore(p.Points), r.Passed && r.Score == r.Max
			entry.Saw = r.failureSummary()
			entry.Detail = entry.Saw
			whole.Duration += r.Duration
			whole.Hints += r.Hints
			whole.Drills = append(whole.Drills, r)
			for _, note := range r.Notes {
				whole.addNote("drill %d: %s", i+1, note)
			}
			whole.Unmodeled = runner.MergeNotices(whole.Unmodeled, r.Unmodeled)
			for _, failure := range r.SetupFailures {
				whole.SetupFailures = append(whole.SetupFailures, fmt.Sprintf("drill %d, %s", i+1, failure))
			}
			whole.Unfinished = r.Unfinished
		}
		whole.Grade = append(whole.Grade, entry)
	}
	whole.computeScore(int64(ptr.Deref(e.Pass, defaultPassThreshold)))
	return whole
}

// scaledScore scales the score to a maximum of points, and rounds it. A partial score is never rounded up to the maximum.
func (r *Result) scaledScore(points int) int {
	if r.Score == r.Max && r.Passed {
		return points
	}
	if r.Max == 0 {
		return 0
	}
	rounded := int((2*int64(r.Score)*int64(points) + int64(r.Max)) / (2 * int64(r.Max)))
	return min(rounded, points-1)
}

// failureSummary lists on one line the entries that failed and what was observed instead.
func (r *Result) failureSummary() string {
	if reason := r.NotGradedReason(); reason != "" {
		return reason
	}
	var all []string
	for _, entry := range slices.Concat(r.Grade, r.Harm) {
		if !entry.Held && !entry.FailureAlreadyReported {
			all = append(all, strings.TrimSuffix(entry.Name+": "+entry.Saw, ": "))
		}
	}
	return strings.Join(all, "; ")
}

// Package debrief explains a graded drill to the learner: the cause and its evidence, the learner's commands and what changed,
// what users lost meanwhile, and the reference repair.
//
// A Debrief can be written as text, HTML or JSON. It reveals the solution, so it exists only for a drill that has been graded. A sealed
// copy of a drill, which is the file that learners get, is never graded.
//
// Start reading at Recorder.Debrief. The wording of the timeline's events comes from package story.
package debrief

import (
	"slices"
	"strings"
	"time"

	"github.com/pmezard/go-difflib/difflib"

	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/sim"
)

// Debrief is what a learner reads after a drill. All its text is safe to print.
type Debrief struct {
	Result *drill.Result `json:"-" text:"-"`

	Causes []Cause `json:"causes,omitempty"`
	// Setup holds the steps that prepared the drill, if it lists no causes.
	Setup []Script `json:"setup,omitempty"`
	// Timeline holds the learner's commands and what changed, with times that count from the first prompt.
	Timeline []Entry `json:"timeline"`
	// ExaminationSteps names the steps of the examination, the phase after the learner types "done" in which the cluster is tested.
	ExaminationSteps []string `json:"examinationSteps,omitempty"`
	// Examination is the timeline of the examination, with times that count from its start. It is set only if a criterion in Result.Grade
	// was not met.
	Examination []Entry `json:"examination,omitempty"`
	// Users holds what each probe saw from the first prompt until the examination.
	Users []Impact `json:"users,omitempty"`
	// Repair is the drill's first solution, or nil if it has none.
	Repair *Script `json:"repair,omitempty"`
	Lesson string  `json:"lesson,omitempty" text:"lines"` // in Markdown
	// SimilarWrongSolution is the name of a known wrong solution that resembles the learner's commands, or "".
	SimilarWrongSolution string `json:"mistake,omitempty"`
}

// GradedDrill is the JSON output of ksim drill: the fields of the result, plus the debrief.
type GradedDrill struct {
	*drill.Result
	Debrief *Debrief `json:"debrief"`
}

// Script is a named sequence of commands.
type Script struct {
	Name string `json:"name,omitempty"`
	Run  string `json:"run" text:"lines"`
}

// Impact counts the requests of one probe.
type Impact struct {
	Probe    string `json:"probe"`
	Requests int    `json:"requests"`
	Failed   int    `json:"failed"`
	Summary  string `json:"summary"` // describes the probe's requests and their outcome
}

// Recorder collects what a debrief needs while a drill runs. Call RecordGrade when the drill is graded, and then Debrief.
type Recorder struct {
	drill         *drill.Drill
	stateRecorder *story.Recorder

	lastEventOfPreviousPhase sim.EventID
	learnerPhase             *story.RunRecord // the run from the first prompt until the cluster settled after the learner typed "done"
	examinationPhase         *story.RunRecord
	result                   *drill.Result
}

// NewRecorder returns a recorder for a drill whose prompt has just opened. states must be attached to the drill's run.
func NewRecorder(d *drill.Drill, states *story.Recorder) *Recorder {
	r := &Recorder{drill: d, stateRecorder: states, lastEventOfPreviousPhase: sim.EventID(d.Kernel.Trace().Len())}
	d.BeforeExamination = func() { r.learnerPhase = r.recordPhase(d.PartialResult()) }
	return r
}

// RecordGrade records the examination and its result.
func (r *Recorder) RecordGrade(result *drill.Result) {
	r.result = result
	r.examinationPhase = r.recordPhase(result.After)
	r.examinationPhase.Paused = false
}

// recordPhase returns a record of the phase that ends now. The record is a snapshot: it does not change as the run continues.
func (r *Recorder) recordPhase(result *runner.Result) *story.RunRecord {
	run := story.NewRunRecord(r.drill.ScenarioRun, result, r.stateRecorder)
	run.HideEventsUpTo(r.lastEventOfPreviousPhase)
	r.lastEventOfPreviousPhase = sim.EventID(r.drill.Kernel.Trace().Len())
	run = run.TruncatedAt(run.Duration)
	run.Notes = nil // The author's notes describe the scenario's steps, not the learner's commands.
	run.Level = ""  // At the beginner level, reports define their terms, which would clutter the timeline.
	run.Sanitize()
	return run
}

// Debrief returns the debrief. If the drill's causes list evidence commands, it simulates the drill again to get their output.
func (r *Recorder) Debrief() (*Debrief, error) {
	s := r.drill.ResolvedScenario()
	evidence, err := drill.GatherEvidence(s, drill.Options{Seed: &r.drill.Seed})
	if err != nil {
		return nil, err
	}
	d := &Debrief{
		Result:               r.result,
		Causes:               describeCauses(s.Causes, evidence, r.learnerPhase.Steps),
		Timeline:             withFailedHarmCriteria(learnerTimeline(r.learnerPhase, r.promptClosedEntry()), r.result.Harm),
		Users:                measureImpact(r.learnerPhase),
		Lesson:               strings.TrimSpace(s.Lesson),
		SimilarWrongSolution: closestWrongSolution(s.WrongSolutions, r.result, r.learnerPhase.Steps),
	}
	for _, step := range r.examinationPhase.Steps {
		d.ExaminationSteps = append(d.ExaminationSteps, step.Name)
	}
	if len(s.Causes) == 0 {
		d.Setup = setupScripts(s.Steps)
	}
	if slices.ContainsFunc(r.result.Grade, func(c drill.CriterionResult) bool { return !c.Held }) {
		d.Examination = examinationTimeline(r.examinationPhase)
	}
	if len(s.Solutions) > 0 {
		d.Repair = &Script{Name: s.Solutions[0].Name, Run: strings.TrimSpace(s.Solutions[0].Run)}
	}
	printable.SanitizeAllStrings(d)
	return d, nil
}

// promptClosedEntry returns the timeline entry for the moment at which the prompt closed.
func (r *Recorder) promptClosedEntry() Entry {
	end := Entry{T: r.result.Duration, Kind: KindEnd, Text: "You finished."}
	if time.Duration(end.T) >= r.drill.TimeLimit() {
		end.Text = "Time is up."
	} else if len(r.learnerPhase.Steps) == 0 {
		end.Text = "You finished without typing a command."
	}
	if n := r.drill.KilledBackgroundJobCount; n > 0 {
		end.Text += story.InflectForCount(n, " {n} background {job was|jobs were} stopped.")
	}
	return end
}

// Replay replays a session, grades it and returns its debrief. Its arguments and errors are those of drill.Replay.
func Replay(s *scenario.Scenario, session *drill.SavedSession, o drill.Options) (*Debrief, error) {
	d, err := session.Open(s, o)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	recorder := NewRecorder(d, story.NewRecorder(d.ScenarioRun, false))
	if err := d.TypeSession(session); err != nil {
		return nil, err
	}
	result, err := d.EndAndGrade()
	if err != nil {
		return nil, err
	}
	recorder.RecordGrade(result)
	return recorder.Debrief()
}

func setupScripts(steps []scenario.Step) []Script {
	var scripts []Script
	for _, step := range steps {
		script := Script{Run: strings.TrimSpace(step.Run)}
		if step.Name != scenario.FirstLine(step.Run) {
			script.Name = step.Name
		}
		scripts = append(scripts, script)
	}
	return scripts
}

// measureImpact summarizes each probe that has sent a request.
func measureImpact(work *story.RunRecord) []Impact {
	ended := *work
	ended.Paused = false // Treat the run as finished; otherwise its traffic summaries would say "so far".
	var all []Impact
	for i := range work.Traffic {
		probe := &work.Traffic[i]
		requests := probe.OK + probe.Failed
		if requests == 0 {
			continue
		}
		all = append(all, Impact{Probe: probe.Name, Requests: requests, Failed: probe.Failed,
			Summary: ended.TrafficSummary(probe) + " (" + story.DescribeProbe(probe) + ")"})
	}
	return all
}

// closestWrongSolution returns the name of the known wrong solution that is most similar to the learner's commands, among those that fail a
// criterion which the learner also failed. It returns "" if none is similar enough. A solution counts only if the learner typed each of its
// commands, because one word can change the meaning, as in "systemctl status" and "systemctl start".
func closestWrongSolution(known []scenario.Solution, result *drill.Result, commands []runner.StepResult) string {
	var script strings.Builder
	for _, command := range commands {
		script.WriteString(command.Command + "\n")
	}
	typed := wordsOfScript(script.String())
	typedCommands := splitCommands(script.String())
	isMissing := func(command simpleCommand) bool { return !slices.ContainsFunc(typedCommands, command.isDoneBy) }
	closest := ""
	// The similarity that the learner's commands must exceed to match a known wrong solution. A heuristic: most words are the same.
	bestSimilarity := 0.6
	for _, wrong := range known {
		words := wordsOfScript(wrong.Run)
		if slices.ContainsFunc(splitCommands(wrong.Run), isMissing) {
			continue
		}
		similarity := difflib.NewMatcher(words, typed).Ratio()
		failsToo := func(c drill.CriterionResult) bool { return c.Name == wrong.Fails && !c.Held }
		if similarity > bestSimilarity && slices.ContainsFunc(slices.Concat(result.Grade, result.Harm), failsToo) {
			closest = wrong.Name
			bestSimilarity = similarity
		}
	}
	return closest
}

// wordsOfScript returns the words of a script without their quotes. It skips lines that only sleep.
func wordsOfScript(script string) []string {
	var all []string
	for line := range strings.Lines(script) {
		words := strings.Fields(line)
		if len(words) == 2 && words[0] == "sleep" {
			continue
		}
		for _, word := range words {
			all = append(all, strings.Trim(word, `"'`))
		}
	}
	return all
}

func formatClock(t runner.Seconds) string { return story.FormatClock(time.Duration(t)) }

package session

import (
	"slices"
	"strings"
	"time"

	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/sim"
)

// Drill holds the drill state of a run. Time zero is when the prompt opened. After "done", the hidden part of the
// scenario runs and the drill is graded. From then on, any command is allowed and no causes are hidden.
type Drill struct {
	Played *drill.Drill
	Over   bool          // the user typed "done", or the time limit was reached
	Done   time.Duration // the time at which the prompt closed
	Result *drill.Result // the grade; nil until the drill is graded
	After  *story.Run    // the report of what happened after "done"; nil until the drill is graded
	News   bool          // the grade has not been shown yet
	Wrong  string        // describes a problem with the drill's initial state; "" if there is none

	Kept    string // the file in which the typed commands were saved; "" if there is none
	NotHere string // why the file could not be saved in the current directory; "" if it was

	first  sim.EventID    // the last event before the prompt opened
	last   sim.EventID    // the last event before the prompt closed
	before *runner.Result // the combined result of the phases that have ended
}

// openDrill runs a drill up to the point where its prompt opens.
func (s *Session) openDrill() (*Run, error) {
	d, err := drill.Open(s.Scenario, drill.Options{Seed: &s.options.Seed, Student: s.options.Student,
		Progress: s.progress})
	if err != nil {
		return nil, err
	}
	r := begun(d.Run)
	r.Drill = &Drill{Played: d, first: sim.EventID(d.Kernel.Trace().Len())}
	if n := len(d.Staged); n > 0 {
		r.Drill.Wrong = printable.Line(d.Staged[n-1].Name + ": " + d.Staged[n-1].Detail)
	}
	return r, nil
}

// HidesCauses reports whether causes are hidden because the drill has not been graded yet. A sealed drill is never
// graded here.
func (d *Drill) Hides() bool { return d != nil && d.Result == nil }

// isOpen reports whether the drill's prompt accepts input.
func (d *Drill) open() bool { return d != nil && !d.Over }

// redact removes everything that happened before the prompt opened from a report. Until the drill is graded, it also
// removes what an administrator could not see: faults, the active controller managers and schedulers, and why requests
// were refused.
func (d *Drill) redact(run *story.Run) {
	begins(run, d.first)
	if d.Result != nil {
		return
	}
	run.Changes = slices.DeleteFunc(slices.Clone(run.Changes), func(c story.Change) bool {
		return c.Kind == story.FaultChange
	})
	for i := range run.Changes {
		if c := &run.Changes[i]; c.Kind == story.LeaderChange && c.Name != "etcd" {
			c.Leaders = []string{story.Unknown}
		}
	}
	for i := range run.Traffic {
		for _, spell := range run.Traffic[i].Spells {
			for j := range spell.Failures {
				spell.Failures[j].What, _, _ = strings.Cut(spell.Failures[j].What, " (")
			}
		}
	}
}

// hideEventsUpTo hides all events up to and including the given one from a run's report. It uses event IDs because some
// of those events may share the run's start time.
func begins(run *story.Run, before sim.EventID) {
	for i := range run.Trace {
		if e := &run.Trace[i]; e.Seq <= before {
			e.Level = min(e.Level, sim.Routine)
		}
	}
}

// handleDrillCommand runs a drill command such as hint, and reports whether command was one.
func (r *Run) answers(command string) bool {
	if !r.Drill.open() {
		return false
	}
	text, answered := r.Drill.Played.Answer(command)
	r.said.WriteString(text)
	return answered
}

// advanceDrillPhase starts the drill's next phase if the current one is over.
func (r *Run) nextPart() {
	d := r.Drill
	if d.open() && d.Played.Over() && !(d.Played.Session().Closed() && r.Busy()) { // after "exit", wait for the shell to finish first
		r.endPrompt()
	}
	if d.Hides() && d.Over && r.run.Ended() && !r.run.Scenario.Sealed() { // only the teacher may see the grade of a sealed drill
		r.judge()
	}
}

// endPrompt closes the prompt and starts the hidden part of the scenario.
func (r *Run) endPrompt() {
	d := r.Drill
	if d.Done = r.Now(); d.Played.Ended() {
		d.Played.Answer("done") // "done" is implied when the time limit is reached
	}
	d.before, d.last = r.soFar(), sim.EventID(r.run.Kernel.Trace().Len())
	must(d.Played.Close(0))
	d.Over, r.typed = true, nil
}

// forever is the length of the phase after grading. A heuristic: longer than anyone would keep a session open.
const forever = 100 * 365 * 24 * time.Hour

// grade grades the drill. Afterward, any command may be typed.
func (r *Run) judge() {
	d := r.Drill
	d.before = r.soFar()
	result, err := d.Played.Finish()
	must(err)
	d.Result, d.After = result, story.Of(r.run, result.After, r.recorder)
	begins(d.After, d.last)
	d.After.Clean()
	printable.Clean(&d.Result.Grade)
	printable.Clean(&d.Result.Harm)
	d.News = true
	must(r.run.Next(runner.Part{Length: forever}))
}

// phaseOffset returns the time from the start of the run to the start of its current phase. Only drills have more than
// one phase.
func (r *Run) passed() time.Duration { return r.run.Start.Sub(r.start) }

// resultSoFar returns the combined result of all phases of the run, with times relative to the run's start.
func (r *Run) soFar() *runner.Result {
	whole, passed, now := r.run.SoFar(), r.passed(), r.Now()
	whole.Duration = runner.Seconds(now)
	for i := range whole.Steps {
		s := &whole.Steps[i]
		if s.T += passed; s.Ended > 0 {
			s.Ended += passed
		}
	}
	for i := range whole.Traffic {
		spells := whole.Traffic[i].Spells
		for j := range spells {
			s := &spells[j]
			if s.From, s.To = s.From+passed, s.To+passed; s.Open {
				s.To = now // the interval is still open: nothing has changed since the last event
			}
		}
	}
	if r.Drill == nil || r.Drill.before == nil {
		return whole
	}
	before := r.Drill.before
	whole.Steps = slices.Concat(before.Steps, whole.Steps)
	for i := range whole.Traffic {
		spells := slices.Clone(before.Traffic[i].Spells)
		for j := range spells {
			spells[j].Open = false
		}
		whole.Traffic[i].Spells = append(spells, whole.Traffic[i].Spells...)
	}
	return whole
}

// AnswerDrillQuery handles the drill's read-only commands: task, status, help and why. answered is false for any other
// line.
func (r *Run) Answer(line string) (text string, answered bool) {
	line, _, _ = strings.Cut(strings.Join(strings.Fields(line), " "), " #")
	switch d := r.Drill; {
	case d == nil || line == "" || strings.HasPrefix(line, "save"):
		return "", false
	case d.Over && slices.Contains([]string{"hint", "done", "status"}, line):
		return "You were done at " + scenario.Clock(d.Done) + ". u goes back to before that.", true
	case d.Over && line != "task", line == "hint", line == "done": // hint and done are recorded as actions
		return "", false
	default:
		return d.Played.Answer(line)
	}
}

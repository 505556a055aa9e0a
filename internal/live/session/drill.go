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

// Drill is the drill of a run. Time zero of the run is when the prompt opened. After "done", the hidden part of the
// scenario runs, and the drill is graded. From then on, any command may be typed, and no cause is hidden.
type Drill struct {
	Played *drill.Drill
	Over   bool          // done was typed, or the time is up
	Done   time.Duration // the time of that
	Result *drill.Result // nil: it is not graded yet
	After  *story.Run    // what happened after done, once it is graded
	News   bool          // the grade was not shown yet
	Wrong  string        // in how the drill begins; "": nothing

	Kept    string // the file that has what was typed; "": none
	NotHere string // why that is not in the current folder; "": it is

	first  sim.EventID    // the last event before the prompt opened
	last   sim.EventID    // the last event before it was closed
	before *runner.Result // of the parts that have ended
}

// openDrill plays a drill until its prompt opens.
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

// Hides reports whether causes are hidden, as the drill is not graded yet; a sealed one never is.
func (d *Drill) Hides() bool { return d != nil && d.Result == nil }

// open reports whether somebody can type at the prompt of the drill.
func (d *Drill) open() bool { return d != nil && !d.Over }

// redact removes from a report what happened before the prompt opened. Until the drill is graded, it also removes what
// only an observer knows: faults, which controllers and schedulers really lead, and why requests were refused.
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

// begins removes the events up to one from the story of a run. Some of them may have the time at which the run begins.
func begins(run *story.Run, before sim.EventID) {
	for i := range run.Trace {
		if e := &run.Trace[i]; e.Seq <= before {
			e.Level = min(e.Level, sim.Routine)
		}
	}
}

// answers runs a command of the drill itself, such as hint; false: it is none.
func (r *Run) answers(command string) bool {
	if !r.Drill.open() {
		return false
	}
	text, answered := r.Drill.Played.Answer(command)
	r.said.WriteString(text)
	return answered
}

// nextPart begins the next part of a drill if the current one is over.
func (r *Run) nextPart() {
	d := r.Drill
	if d.open() && d.Played.Over() && !(d.Played.Session().Closed() && r.Busy()) { // after "exit", the shell ends first
		r.endPrompt()
	}
	if d.Hides() && d.Over && r.run.Ended() && !r.run.Scenario.Sealed() { // only the teacher may know
		r.judge()
	}
}

// endPrompt closes the prompt and begins the hidden part of the scenario.
func (r *Run) endPrompt() {
	d := r.Drill
	if d.Done = r.Now(); d.Played.Ended() {
		d.Played.Answer("done") // it comes by itself at the time limit
	}
	d.before, d.last = r.soFar(), sim.EventID(r.run.Kernel.Trace().Len())
	must(d.Played.Close(0))
	d.Over, r.typed = true, nil
}

// forever is the length of the part after the grade. chosen: longer than anybody watches.
const forever = 100 * 365 * 24 * time.Hour

// judge grades the drill. After that, any command may be typed.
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

// passed returns how long the run had lasted when its current part began. Only drills have several.
func (r *Run) passed() time.Duration { return r.run.Start.Sub(r.start) }

// soFar returns what has happened in all parts of the run, with times since its start.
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
				s.To = now // nothing has happened since the last event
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

// Answer answers the words that a drill knows besides commands and that change nothing: task, status, help, why.
func (r *Run) Answer(line string) (text string, answered bool) {
	line, _, _ = strings.Cut(strings.Join(strings.Fields(line), " "), " #")
	switch d := r.Drill; {
	case d == nil || line == "" || strings.HasPrefix(line, "save"):
		return "", false
	case d.Over && slices.Contains([]string{"hint", "done", "status"}, line):
		return "You were done at " + scenario.Clock(d.Done) + ". u goes back to before that.", true
	case d.Over && line != "task", line == "hint", line == "done": // hint and done are acts
		return "", false
	default:
		return d.Played.Answer(line)
	}
}

package runner

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/internal/scenario/source"
	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/gateway"
	"ksim/sim/shell"
)

// PlayUntil plays the sandbox until a time since the start. Its own steps that have not begun are left behind then,
// unless they Follow. A command that is under way goes on, as in another terminal.
func (r *Run) PlayUntil(at time.Duration) error {
	if err := r.Reach(at); err != nil {
		return err
	}
	r.leave()
	return nil
}

// Reach plays on until a time since the start, or to the end of the run.
func (r *Run) Reach(at time.Duration) error {
	reached := at == 0
	if !reached {
		r.boundaries = append(r.boundaries, boundary{at: at, fire: func(time.Duration) { reached = true }})
		r.sortBoundaries()
	}
	for !reached && !r.Ended() {
		if err := r.Step(); err != nil {
			return err
		}
	}
	return nil
}

// PlaySteps plays the sandbox's own steps to the end of the last.
func (r *Run) PlaySteps() error {
	for !r.steps.done {
		if err := r.Step(); err != nil {
			return err
		}
	}
	return nil
}

// Part is a part of a run with a clock, steps and expectations of its own.
type Part struct {
	Steps  []scenario.Step
	Expect []scenario.Expectation
	Length time.Duration // 0: until two minutes after the last step, and the reboots and pauses that it began
	// Cluster is the cluster as its shells see it; nil: as before.
	Cluster shell.Cluster
	// Examines is for what the examiner does: its steps are typed on the examiner's machine, unless they name another,
	// and on every machine they run only ksim's own programs. The run must be Examined.
	Examines bool
}

// Next begins another part of the run, on the same cluster: now is time zero, nothing is judged any more that was not
// decided before, and traffic is counted anew. Running commands and pods go on.
func (r *Run) Next(p Part) error {
	s := *r.Scenario
	s.Steps, s.Expect, s.OpenEnded, s.PromptAt, s.Duration = p.Steps, p.Expect, false, 0, nil
	if p.Length > 0 {
		s.Duration = &p.Length
	}
	if r.examiner != nil && !r.later {
		r.copyFiles()
		r.keepScripts()
	}
	played := r.Now()
	r.Start, r.floor, r.later = r.Start.Add(played), 0, true
	r.Scenario, r.trackers, r.boundaries, r.clocked, r.rest = &s, nil, nil, false, nil
	if p.Cluster != nil {
		r.Cluster = p.Cluster
	}
	if p.Examines {
		r.examine()
	}
	r.sessions = map[string]*shell.Session{}
	for _, probe := range r.probes {
		probe.met, probe.begins = probe.met.next(), max(0, probe.begins-played)
		probe.met.lastOK, probe.met.sentOK = probe.begins, probe.begins
	}
	r.world.Changes().Touch(truth.Traffic)
	for _, a := range r.awaited {
		r.expect(a.cond)
	}
	if err := r.plan(); err != nil {
		return err
	}
	r.begin()
	for len(p.Steps) == 0 && len(r.boundaries) > 0 && r.boundaries[0].at == 0 { // before anybody types
		first := r.boundaries[0]
		r.boundaries = r.boundaries[1:]
		first.fire(0)
	}
	return nil
}

// Verdicts returns the expectations as they stand now: Open, where nothing is decided.
func (r *Run) Verdicts() []ExpectationResult {
	var all []ExpectationResult
	for _, t := range r.trackers {
		all = append(all, t.result)
	}
	return all
}

// Holds reports whether a condition of the scenario holds now.
func (r *Run) Holds(c scenario.Condition) bool {
	cond, issues := r.language.Compile(string(c))
	if issues != nil {
		return false
	}
	value, _ := cond.Evaluate(r.observer)
	return value.Holds
}

// Ask compiles a condition over the cluster's true state. now tells whether it holds, and changes nothing.
func (r *Run) Ask(text string) (now func() bool, err error) {
	cond, issues := r.language.Compile(text)
	if len(issues) > 0 {
		return nil, errors.New(issues[0].Message)
	}
	asked, seen, held := false, uint64(0), false
	return func() bool {
		if total := r.world.Changes().Total; !asked || total != seen || cond.Clock {
			value, _ := cond.Evaluate(r.observer)
			asked, seen, held = true, total, value.Holds
		}
		return held
	}, nil
}

// Evaluate returns the current value of a condition. It fails if the condition does not compile, or cannot be evaluated,
// for example because it looks up a key that does not exist.
func (r *Run) Evaluate(text string) (bool, error) {
	cond, issues := r.language.Compile(text)
	if len(issues) > 0 {
		return false, errors.New(issues[0].Message)
	}
	value, _ := cond.Evaluate(r.observer)
	if value.Err != "" {
		return false, errors.New(value.Err)
	}
	return value.Holds, nil
}

// Began returns when a step of the scenario began; ok is false if it has not.
func (r *Run) Began(step string) (at time.Duration, ok bool) {
	for _, run := range r.steps.list {
		if run.Name == step {
			return run.began, true
		}
	}
	return 0, false
}

// Line is a command as somebody has typed it.
type Line struct {
	Run       string
	Input     string         // what it has read from the keyboard
	Interrupt *time.Duration // when Ctrl-C was pressed, since it began; nil: not
	At        *time.Duration // when it was typed, if time had passed since the line before; nil: right after that
}

// Typed is a command that was typed into a running sandbox.
type Typed struct {
	run  *Run
	step int
	runs *stepRun // nil: it was not seen to have begun
}

// Type types a command on the administrator's machine now; if another still works there, into a second terminal. Play
// the run until the command has ended, and no further: time stands still at the prompt, so that a saved session replays
// exactly. If time has passed, call PlayUntil before Type, with a time at which nothing happens.
func (r *Run) Type(command string) *Typed {
	r.steps.detach()
	return r.begins(scenario.Step{Name: scenario.FirstLine(command), Run: command})
}

// begins adds a step that begins now.
func (r *Run) begins(step scenario.Step) *Typed {
	s := r.Scenario
	step.Exit, step.At = scenario.Exit{Any: true}, r.Idle()
	named := step.Name != scenario.FirstLine(step.Run) // each name of its own; the others have their commands
	taken := func(o scenario.Step) bool { return o.Name == step.Name }
	for name, n := step.Name, 2; named && slices.ContainsFunc(s.Steps, taken); n++ {
		step.Name = fmt.Sprintf("%s (%d)", name, n)
	}
	s.Steps = append(s.Steps, step)
	r.steps.done = false
	r.steps.begin()
	return &Typed{run: r, step: len(s.Steps) - 1}
}

// Idle returns the time now if nothing happens at it; nil: the last event was at this time.
func (r *Run) Idle() *time.Duration {
	if now := r.Now(); now > r.Kernel.Now().Sub(r.Start) {
		return &now
	}
	return nil
}

// Again gives a command that has just been typed the input, and the Ctrl-C, that it had before.
func (t *Typed) Again(line Line) {
	step := t.kept()
	step.Input, step.Interrupt = line.Input, line.Interrupt
	session := t.run.Session(spec.Admin)
	live := shell.Live{}
	if session.Live != nil {
		live = *session.Live
	}
	left := line.Input
	live.Typist = func() (string, bool) {
		next, rest, more := strings.Cut(left, "\n")
		if left = rest; !more {
			return "", false
		}
		return next + "\n", true
	}
	session.Live = &live
}

// Play runs the cluster until the command or the run has ended. stop is asked after each event whether Ctrl-C was
// pressed; nil: it never is.
func (t *Typed) Play(stop func() bool) error {
	for !t.Done() && !t.run.Ended() {
		if err := t.run.Step(); err != nil {
			return err
		}
		if stop != nil && stop() {
			if err := t.Interrupt(); err != nil {
				return err
			}
		}
	}
	return nil
}

// begun returns the step of the command; nil: it has not begun.
func (t *Typed) begun() *stepRun {
	for i := len(t.run.steps.list) - 1; t.runs == nil && i >= 0; i-- {
		if run := t.run.steps.list[i]; run.number == t.step {
			t.runs = run
		}
	}
	return t.runs
}

// kept is where the command is written down.
func (t *Typed) kept() *scenario.Step {
	if run := t.begun(); run != nil {
		return run.Step
	}
	return &t.run.Scenario.Steps[t.step]
}

// Done reports whether the command has ended.
func (t *Typed) Done() bool {
	run := t.begun()
	return run != nil && run.ended
}

// Exit returns the exit status of a command; -1 if it has not ended.
func (t *Typed) Exit() int {
	if !t.Done() {
		return -1
	}
	return t.begun().result.Exit
}

// Result returns the output and the exit status of the command. Until it has ended, the status is -1.
func (t *Typed) Result() StepResult {
	if !t.Done() {
		return StepResult{Exit: -1}
	}
	return t.begun().result
}

// Read records what the command has read from the keyboard, so that a replay can give it the same input.
func (t *Typed) Read(text string) { t.kept().Input = text }

// Line returns the command as it can be typed again.
func (t *Typed) Line() Line {
	step := t.kept()
	return Line{step.Run, step.Input, step.Interrupt, step.At}
}

// Interrupt ends the command as Ctrl-C does, if it has not ended at this instant by itself.
func (t *Typed) Interrupt() error {
	r := t.run
	for at, more := r.Kernel.NextAt(); more && at <= r.Kernel.Now(); at, more = r.Kernel.NextAt() {
		if t.Done() {
			return nil
		}
		if err := r.Step(); err != nil {
			return err
		}
	}
	run := t.begun()
	if run == nil || run.ended {
		return nil
	}
	after := r.Now() - run.began
	run.Interrupt = &after
	r.steps.interrupt(run)
	return nil
}

// End closes the terminal of the command, if that still works there.
func (t *Typed) End() {
	if run := t.begun(); run != nil && !run.ended {
		run.session.Interrupt()
	}
}

// Leave ends a sandbox, or a part in which somebody types, after that time; step the run until it has Ended.
func (r *Run) Leave(after time.Duration) {
	end := max(r.Now()+after, time.Nanosecond)
	r.Scenario.Duration, r.Scenario.OpenEnded = &end, false
}

// Save returns a scenario file that replays what was typed so far, exactly. It names its Kubernetes release, so that
// another default does not change it. savedBy is the version of ksim.
// copiedFrom may give the files of CopiedFrom other names, which are relative to the new file.
func (r *Run) Save(savedBy string, copiedFrom ...string) ([]byte, error) {
	return r.SaveWith(savedBy, gateway.Recording(r.received), copiedFrom...)
}

// SaveWith is Save with the value of the section clients: a recording, or the name of a file that has it.
func (r *Run) SaveWith(savedBy, clients string, copiedFrom ...string) ([]byte, error) {
	s := r.Scenario
	file := yaml.MapSlice{{Key: "ksim", Value: 1}, {Key: "name", Value: s.Name}, {Key: "title", Value: "A saved session"},
		{Key: "savedBy", Value: savedBy}, {Key: "seed", Value: r.Seed}, {Key: "duration", Value: r.saveUntil().String()}}
	document := s.Document()
	if s.Dump == nil { // else the dump decides
		document.Put([]string{"cluster", "kubernetes"}, s.Release())
	}
	s.RenameCopiedFiles(document, copiedFrom)
	for _, item := range document.Formed().Pairs {
		if key := item.Key.Text; key == "cluster" || key == "traffic" {
			file = append(file, yaml.MapItem{Key: key, Value: item.Value})
		}
	}
	if len(s.Bundle) > 0 {
		var texts []string
		for _, m := range s.Bundle {
			texts = append(texts, m.Text)
		}
		file = append(file, yaml.MapItem{Key: "manifests", Value: texts})
	}
	if len(s.Files) > 0 {
		files := map[string]map[string]string{}
		for machine, list := range s.Files { // any order: a map again
			files[machine] = map[string]string{}
			for name, f := range list { // any order: a map again
				files[machine][name] = f.Text
			}
		}
		file = append(file, yaml.MapItem{Key: "files", Value: files})
	}
	var steps []yaml.MapSlice
	for _, step := range r.steps.list {
		steps = append(steps, step.saved(s.Spec))
	}
	if len(steps) > 0 {
		file = append(file, yaml.MapItem{Key: "steps", Value: steps})
	}
	if clients != "" {
		file = append(file, yaml.MapItem{Key: "clients", Value: clients})
	}
	var notes []yaml.MapSlice
	for _, n := range s.Notes {
		if n.At > r.Now() { // of a time that was undone
			break
		}
		notes = append(notes, yaml.MapSlice{{Key: "at", Value: n.At.String()}, {Key: "text", Value: n.Text}})
	}
	if len(notes) > 0 {
		file = append(file, yaml.MapItem{Key: "notes", Value: notes})
	}
	return source.Write(file)
}

// saveUntil is up to a millisecond after now, before anything else happens: what is typed now has begun by then.
func (r *Run) saveUntil() time.Duration {
	end := r.Now().Truncate(time.Millisecond) + time.Millisecond
	if next, more := r.NextAt(); more && next <= end {
		end = next - 1
	}
	return max(end, r.Now(), time.Nanosecond)
}

// saved returns the step as it is written in a file that replays it.
func (run *stepRun) saved(cluster *spec.Cluster) yaml.MapSlice {
	var item yaml.MapSlice
	add := func(key string, value any) { item = append(item, yaml.MapItem{Key: key, Value: value}) }
	if run.Name != scenario.FirstLine(run.Script()) {
		add("name", run.Name)
	}
	for _, start := range []struct {
		key string
		at  *time.Duration
	}{{"at", run.At}, {"after", run.After}, {"timeout", run.Timeout}} {
		if start.at != nil {
			add(start.key, start.at.String())
		}
	}
	if run.When != "" {
		add("when", string(run.When))
	}
	add("run", run.Script())
	if run.On != "" {
		add("on", run.On)
	}
	if run.Background || !run.ended {
		add("background", true)
	}
	mistyped := func() bool { return len(shell.Check(run.Run, cluster)) > 0 } // and only its last part ended well
	if run.ended && (run.result.Exit != 0 || !mistyped()) {
		add("exit", run.result.Exit)
	} else {
		add("exit", "any")
	}
	if run.Interrupt != nil {
		add("interrupt", run.Interrupt.String())
	}
	return item
}

// awaited is a condition that a command waits for.
type awaited struct {
	cond *condition.Condition
	held *sim.Future[struct{}]
	proc *sim.Proc
}

// judged is a cluster whose commands can wait for conditions.
type judged struct {
	shell.Cluster
	run *Run
}

// Await has p wait until a condition over the cluster's true state holds. Errors: what is wrong with it.
func (j judged) Await(p *sim.Proc, text string) error {
	r := j.run
	cond, issues := r.language.Compile(text)
	if len(issues) > 0 {
		return fmt.Errorf("%s", issues[0].Message)
	}
	switch value, _ := cond.Evaluate(r.observer); {
	case value.GivenUp:
		return errors.New(value.Err)
	case value.Holds:
		return nil
	}
	r.expect(cond)
	cause, held := r.Kernel.Cause(), sim.NewFuture[struct{}]()
	r.awaited = append(r.awaited, &awaited{cond, held, p})
	_, err := held.Await(p, sim.Forever)
	p.Because(cause)
	return err
}

// lookForAwaited wakes the commands whose condition holds now.
func (r *Run) lookForAwaited(changed bool) {
	left := r.awaited[:0]
	for _, a := range r.awaited {
		if !a.proc.Scope().Alive() {
			continue
		}
		if changed || a.cond.Clock {
			if value, _ := a.cond.Evaluate(r.observer); value.Holds {
				r.Kernel.Outside(func() { a.held.Resolve(struct{}{}, nil) })
				continue
			}
		}
		left = append(left, a)
	}
	clear(r.awaited[len(left):])
	r.awaited = left
}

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

// RunUntilPrompt advances an interactive session to the given scenario time and prepares it for typed commands. Steps
// that have not started are skipped unless SetStepsContinue is enabled. A running command continues as if in another
// terminal.
func (r *ScenarioRun) RunUntilPrompt(at time.Duration) error {
	if err := r.RunUntil(at); err != nil {
		return err
	}
	r.detachFromScenario()
	return nil
}

// RunUntil advances the simulation to the given scenario time, or to the end of the run if that comes first.
func (r *ScenarioRun) RunUntil(at time.Duration) error {
	reached := at == 0
	if !reached {
		r.scheduled = append(r.scheduled, scheduledAction{at: at, fire: func(time.Duration) { reached = true }})
		r.sortScheduled()
	}
	for !reached && !r.Ended() {
		if err := r.Step(); err != nil {
			return err
		}
	}
	return nil
}

// RunSteps advances the simulation until the scenario's last step has finished.
func (r *ScenarioRun) RunSteps() error {
	for !r.steps.done {
		if err := r.Step(); err != nil {
			return err
		}
	}
	return nil
}

// Phase is a section of a run, such as the grading of a drill, that has its own time zero, steps and expectations.
type Phase struct {
	Steps  []scenario.Step
	Expect []scenario.Expectation
	Length time.Duration // if 0, the phase ends two minutes after its last step and any reboots or pauses it started
	// Cluster replaces the cluster that the phase's shells operate on. If nil, the current one is kept.
	Cluster shell.Cluster
	// OnExaminer runs the steps on the examiner machine unless they name another, and lets them execute only ksim's own
	// programs on any machine. It requires Options.WithExaminer.
	OnExaminer bool
}

// StartPhase starts a new phase of the run on the same cluster. The current time becomes time zero, undecided
// expectations are dropped, and probe statistics are reset. Running commands and pods continue.
func (r *ScenarioRun) StartPhase(p Phase) error {
	s := *r.Scenario
	s.Steps = p.Steps
	s.Expect = p.Expect
	s.OpenEnded = false
	s.PromptAt = 0
	s.Duration = nil
	if p.Length > 0 {
		s.Duration = &p.Length
	}
	if r.examiner != nil && !r.inLaterPhase {
		r.copyFilesToExaminer()
		r.snapshotScripts()
	}
	played := r.Now()
	r.Start = r.Start.Add(played)
	r.minNow = 0
	r.inLaterPhase = true
	r.Scenario = &s
	r.trackers = nil
	r.scheduled = nil
	r.usesTime = false
	r.remaining = nil
	if p.Cluster != nil {
		r.Cluster = p.Cluster
	}
	if p.OnExaminer {
		r.switchToExaminer()
	}
	r.sessions = map[string]*shell.Session{}
	for _, probe := range r.probes {
		probe.stats, probe.startAt = probe.stats.forNextPhase(), max(0, probe.startAt-played)
		probe.stats.lastOK, probe.stats.lastOKSentAt = probe.startAt, probe.startAt
	}
	r.world.Changes().Touch(truth.Traffic)
	for _, a := range r.waiters {
		r.scheduleBreakpoints(a.cond)
	}
	if err := r.initPhase(); err != nil {
		return err
	}
	r.begin()
	// open the expectations' windows before the user can type
	for len(p.Steps) == 0 && len(r.scheduled) > 0 && r.scheduled[0].at == 0 {
		first := r.scheduled[0]
		r.scheduled = r.scheduled[1:]
		first.fire(0)
	}
	return nil
}

// Verdicts returns the current result of each expectation. Pending expectations have the verdict Undecided.
func (r *ScenarioRun) Verdicts() []ExpectationResult {
	var all []ExpectationResult
	for _, t := range r.trackers {
		all = append(all, t.result)
	}
	return all
}

// Holds reports whether a condition currently holds. An invalid condition does not hold.
func (r *ScenarioRun) Holds(c scenario.Condition) bool {
	cond, issues := r.language.Compile(string(c))
	if issues != nil {
		return false
	}
	value, _ := cond.Evaluate(r.observer)
	return value.Holds
}

// CompileCondition compiles a condition over the cluster's actual state. The returned function reports whether it
// currently holds, and has no side effects.
func (r *ScenarioRun) CompileCondition(text string) (now func() bool, err error) {
	cond, issues := r.language.Compile(text)
	if len(issues) > 0 {
		return nil, errors.New(issues[0].Message)
	}
	asked := false
	seen := uint64(0)
	held := false
	return func() bool {
		if total := r.world.Changes().Total; !asked || total != seen || cond.UsesTime {
			value, _ := cond.Evaluate(r.observer)
			asked = true
			seen = total
			held = value.Holds
		}
		return held
	}, nil
}

// Evaluate returns the current value of a condition. It fails if the condition does not compile, or cannot be evaluated,
// for example because it looks up a key that does not exist.
func (r *ScenarioRun) Evaluate(text string) (bool, error) {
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

// StepStartTime returns the scenario time at which the named step started. ok is false if it has not started.
func (r *ScenarioRun) StepStartTime(step string) (at time.Duration, ok bool) {
	for _, run := range r.steps.started {
		if run.Name == step {
			return run.began, true
		}
	}
	return 0, false
}

// RecordedCommand is a command that a user typed, with everything needed to replay it.
type RecordedCommand struct {
	Run       string
	Input     string         // the keyboard input that the command read
	Interrupt *time.Duration // time from the command's start until Ctrl-C was pressed; nil if it was not
	At        *time.Duration // scenario time at which the command was typed; nil means right after the previous command
}

// TypedCommand is a handle to a command that was typed into an interactive session.
type TypedCommand struct {
	run     *ScenarioRun
	step    int
	started *stepRun // cached result of findStepRun; nil until the command is known to have started
}

// TypeCommand starts a command on the admin machine, in a second terminal if another command is still running. The
// caller should advance the run only until the command finishes: virtual time must not pass at the prompt, so that a
// saved session replays exactly. To let time pass, first call RunUntilPrompt with a time at which no event is
// scheduled.
func (r *ScenarioRun) TypeCommand(command string) *TypedCommand {
	r.steps.detach()
	return r.startStepNow(scenario.Step{Name: scenario.FirstLine(command), Run: command})
}

// startStepNow appends a step to the scenario and starts it at the current time.
func (r *ScenarioRun) startStepNow(step scenario.Step) *TypedCommand {
	s := r.Scenario
	step.Exit, step.At = scenario.ExpectedExit{Any: true}, r.IdleTime()
	// explicit names must be unique; other steps are named after their command
	named := step.Name != scenario.FirstLine(step.Run)
	taken := func(o scenario.Step) bool { return o.Name == step.Name }
	for name, n := step.Name, 2; named && slices.ContainsFunc(s.Steps, taken); n++ {
		step.Name = fmt.Sprintf("%s (%d)", name, n)
	}
	s.Steps = append(s.Steps, step)
	r.steps.done = false
	r.steps.scheduleNext()
	return &TypedCommand{run: r, step: len(s.Steps) - 1}
}

// IdleTime returns the current scenario time if it is later than the last event, or nil if an event ran at this time.
func (r *ScenarioRun) IdleTime() *time.Duration {
	if now := r.Now(); now > r.Kernel.Now().Sub(r.Start) {
		return &now
	}
	return nil
}

// ReplayInput gives a newly typed command the keyboard input and the Ctrl-C from a recording.
func (t *TypedCommand) ReplayInput(line RecordedCommand) {
	step := t.scenarioStep()
	step.Input, step.Interrupt = line.Input, line.Interrupt
	session := t.run.Session(spec.Admin)
	live := shell.LiveIO{}
	if session.Live != nil {
		live = *session.Live
	}
	left := line.Input
	live.ReadLine = func() (string, bool) {
		next, rest, more := strings.Cut(left, "\n")
		left = rest
		if !more {
			return "", false
		}
		return next + "\n", true
	}
	session.Live = &live
}

// Wait advances the simulation until the command finishes or the run ends. If stop is not nil, it is called after each
// event, and returning true interrupts the command like Ctrl-C.
func (t *TypedCommand) Wait(stop func() bool) error {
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

// findStepRun returns the command's running step, or nil if it has not started.
func (t *TypedCommand) findStepRun() *stepRun {
	for i := len(t.run.steps.started) - 1; t.started == nil && i >= 0; i-- {
		if run := t.run.steps.started[i]; run.index == t.step {
			t.started = run
		}
	}
	return t.started
}

// scenarioStep returns the scenario step in which the command is recorded.
func (t *TypedCommand) scenarioStep() *scenario.Step {
	if run := t.findStepRun(); run != nil {
		return run.Step
	}
	return &t.run.Scenario.Steps[t.step]
}

// Done reports whether the command has finished.
func (t *TypedCommand) Done() bool {
	run := t.findStepRun()
	return run != nil && run.ended
}

// Exit returns the command's exit status, or -1 if it has not finished.
func (t *TypedCommand) Exit() int {
	if !t.Done() {
		return -1
	}
	return t.findStepRun().result.Exit
}

// Result returns the command's output and exit status. The status is -1 until the command has finished.
func (t *TypedCommand) Result() StepResult {
	if !t.Done() {
		return StepResult{Exit: -1}
	}
	return t.findStepRun().result
}

// RecordInput stores the keyboard input that the command read, so that a replay can supply the same input.
func (t *TypedCommand) RecordInput(text string) { t.scenarioStep().Input = text }

// Recorded returns the command in a form that can be replayed.
func (t *TypedCommand) Recorded() RecordedCommand {
	step := t.scenarioStep()
	return RecordedCommand{step.Run, step.Input, step.Interrupt, step.At}
}

// Interrupt sends Ctrl-C to the command, unless it finishes on its own at the current instant.
func (t *TypedCommand) Interrupt() error {
	r := t.run
	for at, more := r.Kernel.NextAt(); more && at <= r.Kernel.Now(); at, more = r.Kernel.NextAt() {
		if t.Done() {
			return nil
		}
		if err := r.Step(); err != nil {
			return err
		}
	}
	run := t.findStepRun()
	if run == nil || run.ended {
		return nil
	}
	after := r.Now() - run.began
	run.Interrupt = &after
	r.steps.interrupt(run)
	return nil
}

// CloseTerminal interrupts the command if it is still running, without recording a Ctrl-C for replay.
func (t *TypedCommand) CloseTerminal() {
	if run := t.findStepRun(); run != nil && !run.ended {
		run.session.Interrupt()
	}
}

// EndAfter makes an interactive session or phase end after the given additional time. The caller must then call Step
// until Ended returns true.
func (r *ScenarioRun) EndAfter(after time.Duration) {
	end := max(r.Now()+after, time.Nanosecond)
	r.Scenario.Duration, r.Scenario.OpenEnded = &end, false
}

// Save returns a scenario file that exactly replays the session so far. The file pins the Kubernetes release, so a new
// default does not affect it. savedBy is the ksim version. copiedFrom optionally renames the files in
// Scenario.CopiedFrom, relative to the new file.
func (r *ScenarioRun) Save(savedBy string, copiedFrom ...string) ([]byte, error) {
	return r.SaveWithClients(savedBy, gateway.FormatRecording(r.received), copiedFrom...)
}

// SaveWithClients is like Save but takes the value of the "clients" section: either a recording or the name of a file
// that contains one.
func (r *ScenarioRun) SaveWithClients(savedBy, clients string, copiedFrom ...string) ([]byte, error) {
	s := r.Scenario
	file := yaml.MapSlice{{Key: "ksim", Value: 1}, {Key: "name", Value: s.Name}, {Key: "title", Value: "A saved session"},
		{Key: "savedBy", Value: savedBy}, {Key: "seed", Value: r.Seed}, {Key: "duration", Value: r.savedDuration().String()}}
	document := s.Document()
	if s.Dump == nil { // a copied cluster gets its release from the dump
		document.Put([]string{"cluster", "kubernetes"}, s.Release())
	}
	s.RenameCopiedFiles(document, copiedFrom)
	for _, item := range document.ResolveAll().Pairs {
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
		for machine, list := range s.Files { // any order: the entries are copied into a map
			files[machine] = map[string]string{}
			for name, f := range list { // any order: the entries are copied into a map
				files[machine][name] = f.Text
			}
		}
		file = append(file, yaml.MapItem{Key: "files", Value: files})
	}
	var steps []yaml.MapSlice
	for _, step := range r.steps.started {
		steps = append(steps, step.toYAML(s.Spec))
	}
	if len(steps) > 0 {
		file = append(file, yaml.MapItem{Key: "steps", Value: steps})
	}
	if clients != "" {
		file = append(file, yaml.MapItem{Key: "clients", Value: clients})
	}
	var notes []yaml.MapSlice
	for _, n := range s.Notes {
		if n.At > r.Now() { // the note is from a time that the session has rewound past
			break
		}
		notes = append(notes, yaml.MapSlice{{Key: "at", Value: n.At.String()}, {Key: "text", Value: n.Text}})
	}
	if len(notes) > 0 {
		file = append(file, yaml.MapItem{Key: "notes", Value: notes})
	}
	return source.Write(file)
}

// savedDuration returns the duration for a saved session: up to a millisecond after now and before the next event, so
// that a command typed now still starts on replay.
func (r *ScenarioRun) savedDuration() time.Duration {
	end := r.Now().Truncate(time.Millisecond) + time.Millisecond
	if next, more := r.NextAt(); more && next <= end {
		end = next - 1
	}
	return max(end, r.Now(), time.Nanosecond)
}

// toYAML returns the step as it is written in a saved session.
func (run *stepRun) toYAML(cluster *spec.ClusterSpec) yaml.MapSlice {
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
	// a script with a typo can still exit 0 if its last command succeeds
	mistyped := func() bool { return len(shell.Check(run.Run, cluster)) > 0 }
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

// conditionWaiter is a shell command that is blocked until a condition holds.
type conditionWaiter struct {
	cond *condition.Condition
	held *sim.Future[struct{}]
	proc *sim.Proc
}

// awaitingCluster extends a shell.Cluster so that its commands can wait for CEL conditions.
type awaitingCluster struct {
	shell.Cluster
	run *ScenarioRun
}

// Await blocks p until a condition over the cluster's actual state holds. It returns an error if the condition does not
// compile or is too expensive to evaluate.
func (j awaitingCluster) Await(p *sim.Proc, text string) error {
	r := j.run
	cond, issues := r.language.Compile(text)
	if len(issues) > 0 {
		return fmt.Errorf("%s", issues[0].Message)
	}
	switch value, _ := cond.Evaluate(r.observer); {
	case value.TooExpensive:
		return errors.New(value.Err)
	case value.Holds:
		return nil
	}
	r.scheduleBreakpoints(cond)
	cause, held := r.Kernel.Cause(), sim.NewFuture[struct{}]()
	r.waiters = append(r.waiters, &conditionWaiter{cond, held, p})
	_, err := held.Await(p, sim.Forever)
	p.Because(cause)
	return err
}

// wakeWaiters resumes the commands whose conditions now hold.
func (r *ScenarioRun) wakeWaiters(changed bool) {
	left := r.waiters[:0]
	for _, a := range r.waiters {
		if !a.proc.Scope().Alive() {
			continue
		}
		if changed || a.cond.UsesTime {
			if value, _ := a.cond.Evaluate(r.observer); value.Holds {
				r.Kernel.RunExternal(func() { a.held.Resolve(struct{}{}, nil) })
				continue
			}
		}
		left = append(left, a)
	}
	clear(r.waiters[len(left):])
	r.waiters = left
}

package runner

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/internal/scenario/source"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/gateway"
	"ksim/sim/shell"
	"ksim/sim/userland/program"
)

// RunUntilPrompt advances an interactive session to the given scenario time and prepares it for typed commands. Steps
// that have not started are skipped unless SetRunRemainingSteps is enabled. A running command continues as if in another
// terminal.
func (r *ScenarioRun) RunUntilPrompt(at time.Duration) error {
	if err := r.RunUntil(at); err != nil {
		return err
	}
	r.deferRemainingSteps()
	return nil
}

// RunUntil advances the simulation to the given scenario time, or to the end of the run if that comes first.
func (r *ScenarioRun) RunUntil(at time.Duration) error {
	reached := at == 0
	if !reached {
		r.scheduledActions = append(r.scheduledActions, scheduledAction{at: at, fire: func(time.Duration) { reached = true }})
		r.sortScheduledActions()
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
	// ShellPermissions holds the permissions of the phase's shells. If it is nil, they have all permissions, like a scenario's steps.
	ShellPermissions *program.Grant
	// OnGradingMachine runs the steps on the examiner machine unless they name another, and lets them execute only ksim's own
	// programs on any machine. Every line of a step must succeed, unless the step expects another exit status than 0. It requires
	// Options.AddGradingMachine.
	OnGradingMachine bool
	// IsDecided, if set, is called after a step has failed, with all failures so far. If it returns true, the phase ends
	// without its remaining steps.
	IsDecided func(stepFailures []ExpectationResult) bool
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
	if r.gradingMachine != nil && !r.pastFirstPhase {
		r.copyFilesToGradingMachine()
		r.saveUntamperedScripts()
	}
	elapsed := r.Now()
	r.Start = r.Start.Add(elapsed)
	r.timeAdvancedTo = 0
	r.pastFirstPhase = true
	r.Scenario = &s
	r.expectationTrackers = nil
	r.monitoredTrackers = nil
	r.scheduledActions = nil
	r.expectationsDependOnTime = false
	r.deferredSteps = nil
	r.shellPermissions = cmp.Or(p.ShellPermissions, fullGrant())
	if p.OnGradingMachine {
		r.switchToGradingMachine()
	}
	r.sessions = map[string]*shell.Session{}
	for _, probe := range r.probes {
		probe.stats, probe.startAt = probe.stats.forNextPhase(), max(0, probe.startAt-elapsed)
		probe.stats.lastOK = probe.startAt
	}
	r.actualClusterState.ChangeCounters().Increment(truth.CategoryUserTraffic)
	for _, a := range r.conditionWaiters {
		r.scheduleTimeConditionChecks(a.cond)
	}
	if err := r.initPhase(); err != nil {
		return err
	}
	for _, t := range r.expectationTrackers {
		t.earnsPoints = p.OnGradingMachine
	}
	r.steps.isOutcomeDecided = p.IsDecided
	r.steps.everyLineMustSucceed = p.OnGradingMachine
	r.beginPhase()
	// open the expectations' windows before the user can type
	for len(p.Steps) == 0 && len(r.scheduledActions) > 0 && r.scheduledActions[0].at == 0 {
		first := r.scheduledActions[0]
		r.scheduledActions = r.scheduledActions[1:]
		first.fire(0)
	}
	return nil
}

// Verdicts returns the current result of each expectation. Pending expectations have the verdict VerdictUndecided.
func (r *ScenarioRun) Verdicts() []ExpectationResult {
	var all []ExpectationResult
	for _, t := range r.expectationTrackers {
		all = append(all, t.result)
	}
	return all
}

// ConditionHolds reports whether a condition currently holds. An invalid condition does not hold.
func (r *ScenarioRun) ConditionHolds(c scenario.Condition) bool {
	cond, issues := r.conditionLanguage.Compile(string(c))
	if issues != nil {
		return false
	}
	value, _ := cond.Evaluate(r.conditionObserver)
	return value.Holds
}

// CompileCondition compiles a condition over the cluster's actual state. The returned function reports whether it
// currently holds, and has no side effects.
func (r *ScenarioRun) CompileCondition(text string) (now func() bool, err error) {
	cond, issues := r.conditionLanguage.Compile(text)
	if len(issues) > 0 {
		return nil, errors.New(issues[0].Message)
	}
	asked := false
	seen := uint64(0)
	held := false
	return func() bool {
		if total := r.actualClusterState.ChangeCounters().Total; !asked || total != seen || cond.DependsOnTime {
			value, _ := cond.Evaluate(r.conditionObserver)
			asked = true
			seen = total
			held = value.Holds && !r.awaitsFirstResult(cond)
		}
		return held
	}, nil
}

// EvaluateCondition returns the current value of a condition. It fails if the condition does not compile, or cannot be evaluated,
// for example because it looks up a key that does not exist.
func (r *ScenarioRun) EvaluateCondition(text string) (bool, error) {
	cond, issues := r.conditionLanguage.Compile(text)
	if len(issues) > 0 {
		return false, errors.New(issues[0].Message)
	}
	for _, workload := range cond.MentionedWorkloads {
		if err := r.checkWorkloadName(workload.Name); err != nil {
			return false, err
		}
	}
	value, _ := cond.Evaluate(r.conditionObserver)
	if value.Err != "" {
		return false, errors.New(value.Err)
	}
	return value.Holds, nil
}

// checkWorkloadName returns an error if an argument of podsOf begins with a kind, as in kubectl, and no namespace has that name.
func (r *ScenarioRun) checkWorkloadName(name string) error {
	prefix, plain, hasPrefix := strings.Cut(name, "/")
	if !hasPrefix || !slices.Contains(scenario.PodControllers(), api.ResourceFor(prefix)) {
		return nil
	}
	if slices.ContainsFunc(r.Cluster.World().Objects(api.Namespaces), func(ns api.Object) bool { return ns.GetName() == prefix }) {
		return nil
	}
	return fmt.Errorf("podsOf(%q): the word before the slash is a namespace, not a kind: did you mean %s?", name, plain)
}

// ConditionError returns why a valid condition cannot be evaluated at the moment. It returns "" if it can, or if the condition only looks up
// something that does not exist, which counts as false.
func (r *ScenarioRun) ConditionError(c scenario.Condition) string {
	cond, issues := r.conditionLanguage.Compile(string(c))
	if len(issues) > 0 {
		return ""
	}
	if value, _ := cond.Evaluate(r.conditionObserver); !value.IsNotFoundError {
		return value.Err
	}
	return ""
}

// StepStartTime returns the scenario time at which the named step started. ok is false if it has not started.
func (r *ScenarioRun) StepStartTime(step string) (at time.Duration, ok bool) {
	for _, run := range r.steps.started {
		if run.Name == step {
			return run.startedAt, true
		}
	}
	return 0, false
}

// RecordedCommand is a command that a user typed, with everything needed to replay it.
type RecordedCommand struct {
	Run            string
	Input          string         // the keyboard input that the command read
	InterruptAfter *time.Duration // time from the command's start until Ctrl-C was pressed; nil if it was not
	At             *time.Duration // scenario time at which the command was typed; nil means right after the previous command
}

// InteractiveCommand is a handle to a command that was typed into an interactive session.
type InteractiveCommand struct {
	run           *ScenarioRun
	stepIndex     int
	cachedStepRun *stepRun // cached result of findStepRun; nil until the command is known to have started
}

// TypeCommand starts a command on the admin machine, in a second terminal if another command is still running. The
// caller should advance the run only until the command finishes: virtual time must not pass at the prompt, so that a
// saved session replays exactly. To let time pass, first call RunUntilPrompt with a time at which no event is
// scheduled.
func (r *ScenarioRun) TypeCommand(command string) *InteractiveCommand {
	r.steps.moveStepToBackground()
	r.noteLoginOfSteps()
	typed := r.startStepNow(scenario.Step{Name: scenario.FirstLine(command), Run: command, Exit: scenario.ExpectedExit{Any: true}})
	r.steps.userTypedStepIndexes = append(r.steps.userTypedStepIndexes, typed.stepIndex)
	return typed
}

// ScenarioProgress records what the steps of a scenario have done. Typed commands do not count.
type ScenarioProgress struct {
	AnyStepStarted        bool
	MayHaveChangedCluster bool // a step has started a command that is not known to be read-only
	InjectedFault         bool // "fault heal" and "fault start" do not count
}

var readOnlyCommandPattern = regexp.MustCompile(`^(ssh|sleep|wait|echo|printf|cat|ls|grep|awk|cut|head|tail|wc|sort|uniq|tr|jq|` +
	`date|hostname|test|\[|true|false|\.|cd|export|journalctl|sed -n|crictl ps|systemctl status|` +
	`etcdctl( \S+)* (get|list|status|health)|` +
	`kubectl( -\S+( \S+)?)* (get|describe|logs|events|top|version|wait|rollout status))( |$)`)

// IsReadOnlyCommand reports whether a command from the trace is known to change nothing. That includes ssh, because remote commands
// have their own trace events. The trace does not show redirections, so it also includes an echo into a file.
func IsReadOnlyCommand(command string) bool { return readOnlyCommandPattern.MatchString(command) }

// ScenarioProgress returns what the scenario's steps have done so far.
func (r *ScenarioRun) ScenarioProgress() ScenarioProgress {
	fromScenario := map[sim.EventID]bool{} // the events of the scenario's steps, and those that they caused
	for _, run := range r.steps.started {
		if !slices.Contains(r.steps.userTypedStepIndexes, run.index) {
			fromScenario[run.result.Event] = true
		}
	}
	if len(fromScenario) == 0 {
		return ScenarioProgress{}
	}
	progress := ScenarioProgress{AnyStepStarted: true}
	trace := r.Kernel.Trace()
	for id := r.steps.started[0].result.Event; id <= sim.EventID(trace.Len()); id++ {
		switch e := trace.Event(id); {
		case !fromScenario[e.Cause]:
		case e.Reason == "Healed" || e.Reason == "MachineStarted": // the end of a fault
		case e.IsFault():
			return ScenarioProgress{AnyStepStarted: true, MayHaveChangedCluster: true, InjectedFault: true}
		case e.Reason != "Step":
			fromScenario[id] = true
			if e.Reason == "Command" && !IsReadOnlyCommand(e.Name) && !strings.HasPrefix(e.Name, "fault heal") {
				progress.MayHaveChangedCluster = true
			}
		}
	}
	return progress
}

// UnfinishedSteps returns the names of the scenario's steps that have started and are still running. Typed commands do not count.
func (r *ScenarioRun) UnfinishedSteps() []string {
	var names []string
	for _, run := range r.steps.started {
		if !run.ended && !slices.Contains(r.steps.userTypedStepIndexes, run.index) {
			names = append(names, run.Name)
		}
	}
	return names
}

// startStepNow appends a step to the scenario and starts it at the current time.
func (r *ScenarioRun) startStepNow(step scenario.Step) *InteractiveCommand {
	s := r.Scenario
	step.At = r.NowIfPastLastEvent()
	// explicit names must be unique; other steps are named after their command
	named := step.Name != scenario.FirstLine(step.Run)
	taken := func(o scenario.Step) bool { return o.Name == step.Name }
	for name, n := step.Name, 2; named && slices.ContainsFunc(s.Steps, taken); n++ {
		step.Name = fmt.Sprintf("%s (%d)", name, n)
	}
	s.Steps = append(s.Steps, step)
	r.steps.done = false
	r.steps.scheduleNext()
	return &InteractiveCommand{run: r, stepIndex: len(s.Steps) - 1}
}

// HasPreviousStepJustEnded reports whether a step without a start time would start now: the last step has ended, or has started in the
// background, at this very instant. Without any step, that is time zero.
func (r *ScenarioRun) HasPreviousStepJustEnded() bool {
	if len(r.steps.started) == 0 {
		return r.Now() == 0
	}
	last := r.steps.started[len(r.steps.started)-1]
	if last.Background {
		return last.startedAt == r.Now()
	}
	return last.ended && last.result.EndedAt == r.Now()
}

// NowIfPastLastEvent returns the current scenario time if it is later than the last event, or nil if an event ran at this time.
func (r *ScenarioRun) NowIfPastLastEvent() *time.Duration {
	if now := r.Now(); now > r.Kernel.Now().Sub(r.Start) {
		return &now
	}
	return nil
}

// ReplayInput gives a newly typed command the keyboard input and the Ctrl-C from a recording.
func (c *InteractiveCommand) ReplayInput(line RecordedCommand) {
	step := c.scenarioStep()
	step.Input, step.InterruptAfter = line.Input, line.InterruptAfter
	session := c.run.ShellSession(spec.AdminMachineName)
	session.LiveIO = withKeyboardInput(session.LiveIO, line.Input)
}

// withKeyboardInput returns a copy of terminal, which may be nil, on which the given text is typed, followed by Ctrl-D.
func withKeyboardInput(terminal *shell.LiveIO, text string) *shell.LiveIO {
	live := ptr.Deref(terminal, shell.LiveIO{})
	live.ReadLine = func() (string, bool) {
		line, rest, hasNewline := strings.Cut(text, "\n")
		text = rest
		if hasNewline {
			return line + "\n", true
		}
		return line, line != ""
	}
	return &live
}

// Wait advances the simulation until the command finishes or the run ends. If stop is not nil, it is called after each
// event, and returning true interrupts the command like Ctrl-C.
func (c *InteractiveCommand) Wait(stop func() bool) error {
	for !c.Done() && !c.run.Ended() {
		if err := c.run.Step(); err != nil {
			return err
		}
		if stop != nil && stop() {
			if err := c.Interrupt(); err != nil {
				return err
			}
		}
	}
	return nil
}

// findStepRun returns the command's running step, or nil if it has not started.
func (c *InteractiveCommand) findStepRun() *stepRun {
	for i := len(c.run.steps.started) - 1; c.cachedStepRun == nil && i >= 0; i-- {
		if run := c.run.steps.started[i]; run.index == c.stepIndex {
			c.cachedStepRun = run
		}
	}
	return c.cachedStepRun
}

// scenarioStep returns the scenario step in which the command is recorded.
func (c *InteractiveCommand) scenarioStep() *scenario.Step {
	if run := c.findStepRun(); run != nil {
		return run.Step
	}
	return &c.run.Scenario.Steps[c.stepIndex]
}

// Done reports whether the command has finished.
func (c *InteractiveCommand) Done() bool {
	run := c.findStepRun()
	return run != nil && run.ended
}

// ExitCode returns the command's exit status, or -1 if it has not finished.
func (c *InteractiveCommand) ExitCode() int {
	if !c.Done() {
		return -1
	}
	return c.findStepRun().result.ExitCode
}

// Result returns the command's output and exit status. The status is -1 until the command has finished.
func (c *InteractiveCommand) Result() StepResult {
	if !c.Done() {
		return StepResult{ExitCode: -1}
	}
	return c.findStepRun().result
}

// RecordInput stores the keyboard input that the command read, so that a replay can supply the same input.
func (c *InteractiveCommand) RecordInput(text string) { c.scenarioStep().Input = text }

// Recorded returns the command in a form that can be replayed.
func (c *InteractiveCommand) Recorded() RecordedCommand {
	step := c.scenarioStep()
	return RecordedCommand{step.Run, step.Input, step.InterruptAfter, step.At}
}

// Interrupt sends Ctrl-C to the command, unless it finishes on its own at the current instant.
func (c *InteractiveCommand) Interrupt() error {
	r := c.run
	for at, more := r.Kernel.NextEventTime(); more && at <= r.Start.Add(r.Now()); at, more = r.Kernel.NextEventTime() {
		if c.Done() {
			return nil
		}
		if err := r.Step(); err != nil {
			return err
		}
	}
	run := c.findStepRun()
	if run == nil || run.ended {
		return nil
	}
	after := r.Now() - run.startedAt
	run.InterruptAfter = &after
	r.steps.interruptAt(run, r.Now())
	return nil
}

// CloseTerminal interrupts the command if it is still running, without recording a Ctrl-C for replay.
func (c *InteractiveCommand) CloseTerminal() {
	if run := c.findStepRun(); run != nil && !run.ended {
		run.session.Interrupt()
	}
}

// EndAfter makes an interactive session or phase end after the given additional time. The caller must then call Step
// until Ended returns true.
func (r *ScenarioRun) EndAfter(after time.Duration) {
	end := max(r.Now()+after, time.Nanosecond)
	r.Scenario.Duration, r.Scenario.OpenEnded = &end, false
}

// SaveOptions configures ScenarioRun.Save.
type SaveOptions struct {
	SavedBy string // the name and version of the program
	// Until is the time on the session's clock. It may lie between the run's last event and its next one. If it is earlier, the time of
	// the last event is used.
	Until time.Duration
	// ClientsFile names a file with the recording of real clients. If it is empty, the recording is part of the scenario file.
	ClientsFile string
	// CopiedFrom optionally renames the files in Scenario.DumpAndSnapshotPaths, relative to the new file.
	CopiedFrom []string
}

// Save returns a scenario file that exactly replays the session so far. The file pins the Kubernetes release, so a new
// default does not affect it.
func (r *ScenarioRun) Save(options SaveOptions) ([]byte, error) {
	now := max(r.Now(), options.Until)
	s := r.Scenario
	file := yaml.MapSlice{{Key: "ksim", Value: 1}, {Key: "name", Value: s.Name}, {Key: "title", Value: "A saved session"},
		{Key: "savedBy", Value: options.SavedBy}, {Key: "seed", Value: r.Seed}, {Key: "duration", Value: r.savedSessionDuration(now).String()}}
	if s.Copy != nil {
		file = append(file, yaml.MapItem{Key: "dumpFingerprint", Value: s.Copy.Fingerprint()})
	}
	if admin := r.sessions[spec.AdminMachineName]; admin != nil && admin.Interactive {
		file = append(file, yaml.MapItem{Key: "interactive", Value: true})
	}
	document := s.SubstitutedYAML()
	if s.Dump == nil { // a copied cluster gets its release from the dump
		document.SetAtPath([]string{"cluster", "kubernetes"}, s.Release())
	}
	s.RenameDumpFiles(document, options.CopiedFrom)
	for _, item := range document.ResolveAllParams().MapEntries {
		if key := item.Key.Text; key == "cluster" || key == "traffic" {
			file = append(file, yaml.MapItem{Key: key, Value: item.Value})
		}
	}
	if len(s.LoadedManifests) > 0 {
		var texts []string
		for i, m := range s.LoadedManifests {
			texts = append(texts, m.InlineText(i))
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
	if steps := r.startedStepsAsYAML(); len(steps) > 0 {
		file = append(file, yaml.MapItem{Key: "steps", Value: steps})
	}
	clients := options.ClientsFile
	if clients == "" {
		clients = gateway.FormatRecording(r.receivedMessages)
	}
	if clients != "" {
		file = append(file, yaml.MapItem{Key: "clients", Value: clients})
	}
	var notes []yaml.MapSlice
	for _, n := range s.Notes {
		if n.At > now { // the note is from a time that the session has rewound past
			break
		}
		notes = append(notes, yaml.MapSlice{{Key: "at", Value: n.At.String()}, {Key: "text", Value: n.Text}})
	}
	if len(notes) > 0 {
		file = append(file, yaml.MapItem{Key: "notes", Value: notes})
	}
	return source.MarshalYAMLFile(file)
}

// savedSessionDuration returns the duration for a saved session: up to a millisecond after now and before the next event, so
// that a command typed now still starts on replay.
func (r *ScenarioRun) savedSessionDuration(now time.Duration) time.Duration {
	end := now.Truncate(time.Millisecond) + time.Millisecond
	if next, more := r.NextEventTime(); more && next <= end {
		end = next - 1
	}
	return max(end, now, time.Nanosecond)
}

// startedStepsAsYAML returns the steps of a saved session.
func (r *ScenarioRun) startedStepsAsYAML() []yaml.MapSlice {
	var steps []yaml.MapSlice
	isNameTaken := map[string]bool{}
	nextIndex := 0
	hasSkippedStep := false
	for _, started := range r.steps.started {
		run, step := *started, *started.Step
		run.Step = &step
		// The step before this one never started, and so is not saved. A delay or a wait would no longer count from the same time.
		hasSkippedStep = hasSkippedStep || run.index != nextIndex
		// Later steps may have started late because of that, and times must not decrease.
		if run.index != nextIndex || hasSkippedStep && step.At != nil {
			step.At = &run.startedAt
			step.After, step.When, step.Timeout = nil, "", nil
		}
		nextIndex = run.index + 1
		// A command that has read from the keyboard is saved with an explicit name, and explicit names must be unique.
		if step.Name != scenario.FirstLine(step.Script()) {
			for n := 2; isNameTaken[step.Name]; n++ {
				step.Name = fmt.Sprintf("%s (%d)", started.Name, n)
			}
			isNameTaken[step.Name] = true
		}
		steps = append(steps, run.toYAML(r.Scenario.Spec))
	}
	return steps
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
	if run.Machine != "" {
		add("on", run.Machine)
	}
	if run.Background || !run.ended {
		add("background", true)
	}
	// a script with a typo can still exit 0 if its last command succeeds
	mistyped := func() bool { return len(shell.CheckScript(run.Run, cluster)) > 0 }
	if run.ended && (run.result.ExitCode != 0 || !mistyped()) {
		add("exit", run.result.ExitCode)
	} else {
		add("exit", "any")
	}
	if run.IsInterruptedWhileReading() {
		add("input", run.Input)
	}
	if run.InterruptAfter != nil {
		add("interrupt", run.InterruptAfter.String())
	}
	return item
}

// conditionWaiter is a shell command that is blocked until a condition holds.
type conditionWaiter struct {
	cond      *condition.Condition
	satisfied *sim.Future[struct{}]
	proc      *sim.Proc
}

// clusterWithConditionWait extends a shell.Cluster so that its commands can wait for CEL conditions.
type clusterWithConditionWait struct {
	shell.Cluster
	run *ScenarioRun
}

// ValidateDrillCondition returns an error if a condition does not compile, or is about anything but API objects and the time. The
// rest of the cluster's actual state is hidden from the learner of a drill.
func (r *ScenarioRun) ValidateDrillCondition(text string) error {
	cond, issues := r.conditionLanguage.Compile(text)
	if len(issues) > 0 {
		return errors.New(issues[0].Message)
	}
	if slices.ContainsFunc(cond.Inputs, func(input truth.StateCategory) bool { return input > truth.CategoryOtherObjects }) {
		return errors.New("in a drill, a condition may only use t and API objects, such as nodes and pods")
	}
	return nil
}

// Await implements admin.ConditionWaiter. It blocks p until the CEL condition in text holds, and fails if the condition is invalid or too
// expensive to evaluate.
func (w clusterWithConditionWait) Await(p *sim.Proc, text string, objectsOnly bool) error {
	r := w.run
	if objectsOnly {
		if err := r.ValidateDrillCondition(text); err != nil {
			return err
		}
	}
	cond, issues := r.conditionLanguage.Compile(text)
	if len(issues) > 0 {
		return fmt.Errorf("%s", issues[0].Message)
	}
	switch value, _ := cond.Evaluate(r.steps.observer()); {
	case value.TooExpensive:
		return errors.New(value.Err)
	case value.Holds && !r.awaitsFirstResult(cond):
		return nil
	}
	r.scheduleTimeConditionChecks(cond)
	cause, held := r.Kernel.Cause(), sim.NewFuture[struct{}]()
	r.conditionWaiters = append(r.conditionWaiters, &conditionWaiter{cond, held, p})
	_, err := held.Await(p, sim.NoTimeout)
	p.SetCause(cause)
	return err
}

// describeFailingWaiter returns a remark, to be appended to a sentence, if the session's script waits for a condition that cannot be
// evaluated.
func (r *ScenarioRun) describeFailingWaiter(session *shell.Session) string {
	for _, a := range r.conditionWaiters {
		if value, _ := a.cond.Evaluate(r.steps.observer()); value.Err != "" && session.IsRunning(a.proc) {
			return fmt.Sprintf("; the condition of a wait until cannot be evaluated (%s)", value.Err)
		}
	}
	return ""
}

// wakeWaiters resumes the commands whose conditions now hold.
func (r *ScenarioRun) wakeWaiters(changed bool) {
	left := r.conditionWaiters[:0]
	for _, a := range r.conditionWaiters {
		if !a.proc.Scope().Alive() {
			continue
		}
		if (changed || a.cond.DependsOnTime) && !r.awaitsFirstResult(a.cond) {
			if value, _ := a.cond.Evaluate(r.steps.observer()); value.Holds {
				r.Kernel.RunExternalAction(func() { a.satisfied.Resolve(struct{}{}, nil) })
				continue
			}
		}
		left = append(left, a)
	}
	clear(r.conditionWaiters[len(left):])
	r.conditionWaiters = left
}

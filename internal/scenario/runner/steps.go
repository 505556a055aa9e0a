package runner

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/sim"
	"ksim/sim/shell"
)

// stepSequence runs the steps of a scenario in order.
type stepSequence struct {
	run                  *ScenarioRun
	next                 int // index of the next step to start
	started              []*stepRun
	userTypedStepIndexes []int // the indexes of the steps that a user typed
	// displacedStepIndexes lists the steps that were meant to run in the shared shell, but got one of their own because of a typed command.
	displacedStepIndexes []int
	interruptibleSteps   []*stepRun           // started steps that have an "interrupt" time
	awaitedCondition     *condition.Condition // the "when" condition that the next step is waiting for, or nil
	startTimer           sim.Timer            // fires when the next step is due to start
	stepFailures         []ExpectationResult
	lastStart            time.Duration // the start time of the most recent step
	timeoutTimer         sim.Timer     // ends the run if the current step exceeds StepTimeLimit
	done                 bool          // true once all steps have started and every foreground step has finished or timed out
	endTime              time.Duration // the end of the run if the scenario sets no duration; valid once done is true
	// If set, called after a step fails; returning true skips the phase's remaining steps.
	isOutcomeDecided     func(stepFailures []ExpectationResult) bool
	everyLineMustSucceed bool // if set, a step that expects exit status 0 stops at its first failing line
}

// stepRun is the state of a step that has started.
type stepRun struct {
	*scenario.Step
	result    StepResult
	startedAt time.Duration
	session   *shell.Session
	// a clone of the shell session from before the step, used if the step moves to the background
	sessionIfBackgrounded *shell.Session
	index                 int // index in the scenario's list of steps
	ended                 bool
	interrupted           bool // true if the step was interrupted with Ctrl-C

	shellBefore    *shell.Session    // the innermost shell of session when the step started
	contextBefore  map[string]string // the programContextOf that shell at that time
	contextChanges map[string]string // the entries that the step has changed, once it has ended
}

// scheduleNext schedules the next step. It is called at time zero and whenever a step finishes.
func (ss *stepSequence) scheduleNext() {
	r := ss.run
	if ss != r.steps { // this sequence belongs to an earlier phase of the run
		return
	}
	if len(ss.stepFailures) > 0 && ss.isOutcomeDecided != nil && ss.isOutcomeDecided(ss.stepFailures) {
		ss.dropRemaining()
		ss.done, ss.endTime = true, r.Now()
		return
	}
	if ss.next >= len(r.Scenario.Steps) {
		last := ss.lastStart
		if r.pastFirstPhase { // in a drill's later phases, also wait for pending reboots and pauses to finish
			last = max(last, r.Cluster.Faults().LastFaultEndTime().Sub(r.Start))
		}
		ss.done, ss.endTime = true, max(last+scenario.DefaultTimeAfterLastStep, r.Now())
		return
	}
	s := &r.Scenario.Steps[ss.next]
	r.Kernel.RunExternalAction(func() {
		switch {
		case s.At != nil:
			ss.schedule(*s.At)
		case s.When != "":
			ss.awaitStepCondition(s)
		default:
			ss.schedule(r.Now() + ptr.Deref(s.After, 0))
		}
	})
}

// schedule starts the next step at the given time, unless the interactive prompt opens first.
func (ss *stepSequence) schedule(at time.Duration) {
	if prompt := ss.run.Scenario.PromptAt; prompt == 0 || at < prompt {
		ss.run.Kernel.RunExternalAction(func() { ss.startTimer = ss.run.scope.At(ss.run.Start.Add(at), "step", ss.start) })
	}
}

// moveStepToBackground moves the running foreground step to the background. Further commands go to a new terminal with the shell
// state from before that step.
func (ss *stepSequence) moveStepToBackground() {
	if len(ss.started) == 0 {
		return
	}
	if run := ss.started[len(ss.started)-1]; !run.ended && !run.Background {
		run.Background = true
		ss.displacedStepIndexes = append(ss.displacedStepIndexes, run.index)
		ss.timeoutTimer.Stop()
		ss.run.sessions[cmp.Or(run.Machine, ss.run.defaultMachine)] = run.sessionIfBackgrounded
	}
}

// dropRemaining discards the steps that have not started.
func (ss *stepSequence) dropRemaining() {
	ss.startTimer.Stop()
	ss.awaitedCondition = nil
	ss.run.Scenario.Steps, ss.run.Scenario.PromptAt = ss.run.Scenario.Steps[:ss.next], 0
}

// awaitStepCondition waits for a step's "when" condition. Waiting must not create a kernel event, because a saved session omits
// steps that never started and must replay identically.
func (ss *stepSequence) awaitStepCondition(s *scenario.Step) {
	r := ss.run
	cond, issues := r.conditionLanguage.Compile(string(s.When))
	sim.Assert(issues == nil, "a checked condition does not compile: %v", issues)
	ss.awaitedCondition = cond
	for _, at := range cond.TimeThresholds {
		if at > r.Now() {
			r.scheduledActions = append(r.scheduledActions, scheduledAction{at: at, fire: func(time.Duration) { ss.checkAwaitedCondition(true) }})
		}
	}
	within := ptr.Deref(s.Timeout, scenario.DefaultStepConditionTimeout)
	r.scheduledActions = append(r.scheduledActions, scheduledAction{at: r.Now() + within, fire: func(now time.Duration) {
		if ss.awaitedCondition != cond {
			return
		}
		ss.awaitedCondition = nil
		ss.failStep(ss.next, s.Name, "it did not start: its condition did not hold within %s%s",
			scenario.FormatDuration(within), explainCondition(cond, ss.observer()))
		if r.options.AddGradingMachine {
			observed := cmp.Or(ss.observer().DescribeState(cond), "not within "+scenario.FormatDuration(within))
			ss.stepFailures[len(ss.stepFailures)-1].ObservedState = observed
		}
		ss.lastStart = now
		ss.next++
		ss.scheduleNext()
	}})
	r.sortScheduledActions()
	ss.checkAwaitedCondition(true)
}

// observer returns the view of the cluster on which "when" conditions are evaluated. An examiner's steps must not trust a
// status that the learner may have forged.
func (ss *stepSequence) observer() *condition.Observer {
	if ss.run.defaultMachine == GradingMachineName {
		return ss.run.expectationObserver
	}
	return ss.run.conditionObserver
}

func explainCondition(cond *condition.Condition, observer *condition.Observer) string {
	if text := cond.Explain(observer); text != "" {
		return " (" + text + ")"
	}
	return ""
}

// checkAwaitedCondition starts the waiting step if its condition now holds.
func (ss *stepSequence) checkAwaitedCondition(changed bool) {
	if ss.awaitedCondition == nil || !changed && !ss.awaitedCondition.DependsOnTime {
		return
	}
	if ss.run.awaitsFirstResult(ss.awaitedCondition) {
		return
	}
	if value, _ := ss.awaitedCondition.Evaluate(ss.observer()); !value.Holds {
		return
	}
	ss.awaitedCondition = nil
	ss.schedule(ss.run.Now())
}

// endWorstCasePodPlacement turns off worst-case pod placement, if the scenario uses it. It raises a notice for each entry of
// worstPlacement.only that matched no pod, or whose prefix was ignored.
func (r *ScenarioRun) endWorstCasePodPlacement() {
	if r.WorstPlacement == nil {
		return
	}
	r.WorstPlacement.End()
	for _, controller := range r.WorstPlacement.UnmatchedControllers() {
		r.Kernel.ReportUnmodeled("", "the worst placement has no effect on "+controller+": no pod of it was scheduled before the first step", "")
	}
	for _, pod := range r.WorstPlacement.PodsWithIgnoredPrefix() {
		r.Kernel.ReportUnmodeled("", "the worst placement ignores the prefix of "+pod+": name the pod's controller instead", "")
	}
}

// start runs the next step in its machine's shell session.
func (ss *stepSequence) start() {
	r := ss.run
	if ss.next == 0 {
		r.endWorstCasePodPlacement()
	}
	s, number := &r.Scenario.Steps[ss.next], ss.next
	ss.next++
	ss.lastStart = r.Now()
	on := cmp.Or(s.Machine, r.defaultMachine)
	id := r.scope.Emit(sim.Event{Level: sim.LevelFault, Reason: "Step", Object: "step/" + s.Name, Machine: on,
		Component: "shell", Message: strings.TrimSpace(s.Run), Name: strings.TrimSpace(s.Run)})
	run := &stepRun{
		Step:      s,
		index:     number,
		startedAt: ss.lastStart,
		result: StepResult{Name: s.Name, T: ss.lastStart, Command: strings.TrimSpace(s.Run), ExitCode: -1, Event: id,
			Line: s.Line, Index: number},
	}
	ss.started = append(ss.started, run)
	if s.InterruptAfter != nil {
		ss.interruptibleSteps = append(ss.interruptibleSteps, run)
	}
	r.Kernel.SetCause(id)
	session := r.ShellSession(on)
	if at, _ := session.CurrentMachineAndDir(); s.Machine != "" && at != s.Machine {
		// The session is logged in elsewhere through ssh, so a step that names its machine gets a new shell.
		session = r.NewShellSession(on)
		if !s.Background {
			r.sessions[on] = session
		}
	}
	session.SetStopsAtFailure(ss.everyLineMustSucceed && s.Exit == scenario.ExpectedExit{})
	run.sessionIfBackgrounded = session.Fork()
	if s.Background { // a background step runs in the forked shell session, leaving the original free for later steps
		session, run.sessionIfBackgrounded = run.sessionIfBackgrounded, nil
	}
	run.session = session
	run.shellBefore, run.contextBefore = session.Innermost(), programContextOf(session)
	session.OnJobOutput = run.appendBackgroundOutput
	if r.options.OnJobOutput != nil {
		session.OnJobOutput = r.options.OnJobOutput
	}
	if !s.Background {
		ss.timeoutTimer = r.scope.After(scenario.StepTimeLimit, "endless step", func() { ss.done, ss.endTime = true, r.Now() })
	}
	if terminal := session.LiveIO; s.Input != "" {
		session.LiveIO = withKeyboardInput(terminal, s.Input)
		defer func() { session.LiveIO = terminal }() // The input is for this step only.
	}
	session.Run(s.Run).Then(r.scope, func(result shell.Result, _ error) {
		ss.recordResult(run, result)
		if !s.Background {
			ss.timeoutTimer.Stop()
			ss.scheduleNext()
		}
	})
	if s.Background {
		ss.scheduleNext()
	}
}

// appendBackgroundOutput records output that a step's background jobs write after the step has finished.
func (run *stepRun) appendBackgroundOutput(text string, isError bool) {
	if n := len(run.result.TerminalOutput); n > 0 {
		run.result.TerminalOutput[n-1] += text
	}
	if isError {
		run.result.Stderr += text
	} else {
		run.result.Stdout += text
	}
}

// trackSleep remembers when a sleep command of a step will end, until the returned function is called. A run that ends earlier has not
// seen the commands that follow it.
func (r *ScenarioRun) trackSleep(length time.Duration) (onEnd func()) {
	// A heuristic: a shorter sleep probably paces a loop that polls the cluster, and such a loop is meant to last as long as the run.
	const maxPollingInterval = 30 * time.Second
	if length <= maxPollingInterval {
		return func() {}
	}
	end := r.Now() + length
	r.sleepEnds = append(r.sleepEnds, end)
	return func() {
		i := slices.Index(r.sleepEnds, end)
		r.sleepEnds = slices.Delete(r.sleepEnds, i, i+1)
	}
}

// interruptIfDue sends Ctrl-C to the first step whose interrupt time falls before the next event and not after the end of the
// run. It reports whether it interrupted a step.
func (ss *stepSequence) interruptIfDue(next time.Duration, more bool, end time.Duration, known bool) bool {
	var first *stepRun
	var due time.Duration
	for _, run := range ss.interruptibleSteps {
		if at := run.startedAt + *run.InterruptAfter; !run.ended && !run.interrupted && (first == nil || at < due) {
			first, due = run, at
		}
	}
	if first == nil || more && next <= due || known && due > end {
		return false
	}
	ss.interruptAt(first, due)
	return true
}

// interruptAt sends Ctrl-C to a step at the given scenario time. No event may be pending until then.
func (ss *stepSequence) interruptAt(run *stepRun, at time.Duration) {
	run.interrupted = true
	if due := ss.run.Start.Add(at); due > ss.run.Kernel.Now() {
		_ = ss.run.Kernel.RunUntil(due) // This only moves the clock, so it cannot fail.
	}
	ss.run.Kernel.RunExternalAction(run.session.Interrupt)
}

// recordResult stores a finished step's output and exit status, and checks them against the scenario's expectations.
func (ss *stepSequence) recordResult(run *stepRun, result shell.Result) {
	run.ended = true
	run.recordContextChanges()
	run.result.EndedAt = ss.run.Now()
	run.result.ExitCode = result.ExitStatus
	run.result.Stdout = result.Stdout
	run.result.Stderr = result.Stderr
	run.result.TerminalOutput = run.session.LastScriptTranscript()
	run.result.LineTimes = run.session.LastScriptLineTimes()
	run.result.FailedCommands = run.session.FailedCommands()
	firstLine := scenario.FirstLine(result.Stdout + result.Stderr)
	if firstLine != "" {
		firstLine = ": " + firstLine
	}
	if line := run.session.LastFailedLine(); line != nil {
		ss.failAtLine(run, line, result.ExitStatus)
	} else if !run.Exit.Any && result.ExitStatus != run.Exit.Status {
		why := firstLine
		if wrong := firstErrorLine(result.Stderr); wrong != "" {
			why = ": " + wrong
		}
		ss.failStep(run.index, run.Name, "it exited %d, wanted %d%s", result.ExitStatus, run.Exit.Status, why)
	}
	if run.Output == "" {
		return
	}
	// (?m) makes ^ and $ match at line boundaries, as in grep, so patterns work despite the trailing newline.
	if re, err := regexp.Compile("(?m)" + run.Output); err != nil || !re.MatchString(result.Stdout+result.Stderr) {
		ss.failStep(run.index, run.Name, "its output does not match %q%s", run.Output, firstLine)
	}
}

// failAtLine records that a step failed at a line of its script. The learner sees only the line's error message.
func (ss *stepSequence) failAtLine(run *stepRun, line *shell.FailedLine, status int) {
	where := fmt.Sprintf("line %d (%s) exited %d", line.Number, scenario.FirstLine(line.Text), status)
	message := firstErrorLine(line.Stderr)
	if message == "" {
		ss.failStep(run.index, run.Name, "%s", where)
	} else {
		ss.failStep(run.index, run.Name, "%s: %s", where, message)
	}
	failure := &ss.stepFailures[len(ss.stepFailures)-1]
	failure.FailedLine = where
	failure.ObservedState = message
}

// klogPrefix matches the start of a k8s.io/klog log line, as opposed to a message addressed to the user.
var klogPrefix = regexp.MustCompile(`^[EWI][0-9]{4} `)

// firstErrorLine returns the most informative line of stderr: the first one that is not blank, a log line or a warning.
func firstErrorLine(text string) string {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		if line = strings.TrimSpace(line); line != "" && !klogPrefix.MatchString(line) && !strings.HasPrefix(line, "Warning:") {
			return line
		}
	}
	return scenario.FirstLine(text)
}

// failStep records a failure of the step with the given index.
func (ss *stepSequence) failStep(index int, step, format string, args ...any) {
	now := ss.run.Now()
	// The reason may quote a command's output. It must be valid UTF-8 to stay the same in a result folder, which holds JSON.
	reason := strings.ToValidUTF8(fmt.Sprintf(format, args...), "\uFFFD")
	ss.stepFailures = append(ss.stepFailures, ExpectationResult{Name: "step " + step, FailedStep: step, FailedStepIndex: index,
		Verdict: VerdictFail, T: now, Detail: "at " + scenario.FormatScenarioTime(now) + ", " + reason, ObservedState: reason})
}

// scenarioEndTime returns when the scenario ends: at its duration, or otherwise two minutes after the last step started. The
// boolean is false if that is not known yet.
func (ss *stepSequence) scenarioEndTime() (time.Duration, bool) {
	s := ss.run.Scenario
	switch {
	case s.OpenEnded:
		return 0, false
	case s.Duration != nil:
		return *s.Duration, true
	}
	return ss.endTime, ss.done
}

// results returns the results of all started steps, and records a failure for steps that did not start or finish, unless
// the run was stopped early. A step that is still running has exit status -1.
func (ss *stepSequence) results() []StepResult {
	list := []StepResult{}
	for _, run := range ss.started {
		if !run.ended && !run.Background && !ss.run.wasStoppedEarly() {
			ss.failStep(run.index, run.Name, "it was still running when the run ended%s", ss.run.describeFailingWaiter(run.session))
		}
		expectsResult := run.Output != "" || run.Exit.Status != 0
		if !run.ended && run.Background && expectsResult && !ss.run.wasStoppedEarly() {
			ss.failStep(run.index, run.Name,
				"it was still running when the run ended, so its exit status and output are unknown; interrupt: can end it")
		}
		list = append(list, run.result)
	}
	for i := ss.next; i < len(ss.run.Scenario.Steps); i++ {
		if !ss.run.wasStoppedEarly() {
			ss.failStep(i, ss.run.Scenario.Steps[i].Name, "it had not started when the run ended")
		}
	}
	return list
}

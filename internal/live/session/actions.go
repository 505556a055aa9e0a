package session

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
	"ksim/sim/shell"
	"ksim/sim/userland/program"
)

// Action is one user input: a command, Ctrl-C, a toggle of the scenario's remaining steps, or a message from a real
// client.
type Action struct {
	At            time.Duration          // time since the run started; a whole number of milliseconds unless Blocking is set
	Blocking      bool                   // the command starts when the previous one exits, and the session runs until it exits too
	ClientMessage *gateway.ClientMessage // the message from a real client; nil if the action was typed
	runner.RecordedCommand
}

// Control characters that encode actions other than shell commands.
const (
	ctrlC          = program.CtrlC
	toggleStepsKey = "\x06" // resumes or suspends the scenario's steps
)

func (a Action) String() string {
	switch a.Run {
	case ctrlC:
		return "Ctrl-C"
	case toggleStepsKey:
		return "pause or resume the scenario's steps"
	}
	return a.Run
}

// blockingCommandPrefix precedes the command of a blocking action in a link, like the prompt at which it was typed.
const blockingCommandPrefix = "$ "

// ParseAction parses an action from a session link, such as "1:05 fault crash worker-1" or "1:05 $ wait 5m".
func ParseAction(text string) (Action, error) {
	when, command, _ := strings.Cut(text, " ")
	command, blocking := strings.CutPrefix(command, blockingCommandPrefix)
	at, ok := scenario.ParseScenarioTime(when)
	if !ok || command == "" || at != at.Truncate(time.Millisecond) || at > scenario.MaxDuration {
		return Action{}, fmt.Errorf("%q: expected a time and a command, such as 1:05 fault crash worker-1", text)
	}
	return Action{At: at, Blocking: blocking, Run: command}, nil
}

// TypeCommand starts a command on the administrator's machine. The command runs as time advances; if another command is still
// running, the new one gets its own terminal. Typing suspends the scenario's remaining steps, which ToggleScenarioSteps
// resumes.
func (s *Session) TypeCommand(command string) {
	s.invalidateForecast()
	s.typeCommand(command)
}

// ToggleScenarioSteps resumes or suspends the scenario's remaining steps.
func (s *Session) ToggleScenarioSteps() { s.TypeCommand(toggleStepsKey) }

// Interrupt sends Ctrl-C to the most recent command that is still running, and returns that command, or "" if none is
// running.
func (s *Session) Interrupt() (command string) {
	if last := s.runningCommand(); last != nil {
		command = last.Recorded().Run
		s.TypeCommand(ctrlC)
	}
	return command
}

// RunBlockingCommand runs a command at a prompt, where time is otherwise paused. The command starts when the previous one has
// exited, and RunBlockingCommand advances time until it exits too. If stop is not nil, it is called after each event
// and reports whether Ctrl-C was pressed. A line from a saved session carries its own input and Ctrl-C; if it also has
// a time, it starts at that time and RunBlockingCommand does not wait for it.
func (s *Session) RunBlockingCommand(line runner.RecordedCommand, stop func() bool) {
	s.invalidateForecast()
	a := Action{RecordedCommand: line, Blocking: line.At == nil}
	if a.Blocking {
		s.waitForCommand(nil)
		a.At = s.Now()
		// A command that starts at the time of an event is saved without a time, and so is replayed right after the previous one. Unless that
		// is correct, move it to a time at which nothing else happens.
		if !s.isAtLastEventTime() || !s.run.HasPreviousStepJustEnded() {
			a.At = s.advanceToIdle()
		}
	} else {
		a.At = *line.At
	}
	if !s.PromptClosed() {
		s.performAction(a, stop)
	}
}

// typeCommand starts a command in this run at the next millisecond at which no event occurs.
func (r *InteractiveRun) typeCommand(command string) {
	r.performAction(Action{At: r.advanceToIdle(), Run: command}, nil)
}

// advanceToIdle advances to the next millisecond at which no event occurs, so that a command typed then can be replayed
// exactly.
func (r *InteractiveRun) advanceToIdle() time.Duration {
	return r.advanceToIdleAfter((r.Now() + time.Millisecond - 1).Truncate(time.Millisecond))
}

// advanceToIdleAfter advances to the given time, and then by whole milliseconds until no event occurs at the current
// time. It returns that time.
//
// A command such as "while sleep 0.001" leaves no millisecond free, so the last millisecond of each second is accepted
// in any case. A fixed place, unlike a limit on the distance, keeps the action's time when a link is opened again.
func (r *InteractiveRun) advanceToIdleAfter(at time.Duration) time.Duration {
	// two actions with the same time would lose their order when saved
	if n := len(r.Actions); n > 0 && r.Actions[n-1].At == at {
		at += time.Millisecond
	}
	for ; ; at += time.Millisecond {
		r.advanceToInputTime(at)
		isIdle := r.run.Kernel.Now().Sub(r.start) < at
		if isIdle || (at+time.Millisecond)%time.Second == 0 {
			return at
		}
	}
}

// advanceIfEarlier advances the run to the given time if that is in the future. Unlike Advance, it does not run the remaining events of the
// current instant if the time has already been reached. This matches what happens between two commands at a prompt.
func (r *InteractiveRun) advanceIfEarlier(to time.Duration) {
	if r.Now() < to {
		r.Advance(to, neverStopCondition)
	}
}

// advanceToInputTime advances the run to the time at which a command or client message is injected.
func (r *InteractiveRun) advanceToInputTime(at time.Duration) {
	r.Advance(at, neverStopCondition)
	must(r.run.RunUntil(at - r.drillPhaseStartTime()))
}

// isAtLastEventTime reports whether the latest event, such as the exit of the last command, occurred at the current time.
func (r *InteractiveRun) isAtLastEventTime() bool { return r.run.Kernel.Now().Sub(r.start) >= r.Now() }

// waitForCommand advances exactly until the last command exits. Going any further would prevent an exact replay of the
// next command.
func (r *InteractiveRun) waitForCommand(stop func() bool) {
	if !r.IsCommandRunning() {
		return
	}
	last := r.commands[len(r.commands)-1]
	must(last.Wait(stop))
	if a := &r.Actions[len(r.Actions)-1]; a.Blocking {
		a.InterruptAfter = last.Recorded().InterruptAfter
	}
}

// performAction executes an action at its time. For a blocking action, it advances until the command exits.
func (r *InteractiveRun) performAction(a Action, stop func() bool) {
	if a.ClientMessage != nil {
		r.applyClientMessage(a)
		return
	}
	if a.Blocking {
		r.waitForCommand(nil)
	}
	if !a.Blocking || a.At > r.Now() || !r.isAtLastEventTime() {
		r.advanceToInputTime(a.At)
	}
	if r.Drill.HidesRootCauses() && r.Drill.Ended { // no input is accepted while the drill is being graded
		return
	}
	// Ctrl-C and toggling the steps need no prompt, so they must not move a running command to the background.
	if a.Run != toggleStepsKey && a.Run != ctrlC {
		must(r.run.RunUntilPrompt(0)) // from here on, the scenario's steps no longer run by default
	}
	onlyWatched := !r.UserIntervened()
	r.Actions, r.cachedReport = append(r.Actions[:len(r.Actions):len(r.Actions)], a), nil
	// The first command other than a watch suspends the scenario's steps. After that, only the user resumes or suspends them.
	if onlyWatched && !a.Blocking && a.Run != ctrlC && a.Run != toggleStepsKey {
		r.run.SetRunRemainingSteps(IsWatch(a.Run))
	}
	switch {
	case a.Run == toggleStepsKey:
		r.run.SetRunRemainingSteps(!r.run.RunsRemainingSteps())
	case a.Run == ctrlC:
		if last := r.runningCommand(); last != nil { // the command may have just exited
			must(last.Interrupt())
		}
	case !r.handleDrillCommand(a.Run):
		r.startCommand(a)
	}
	if a.Blocking {
		r.waitForCommand(stop)
	} else {
		r.Advance(a.At, neverStopCondition)
	}
}

// UserIntervened reports whether the user has typed anything other than watch commands. Until then, the scenario's
// steps run automatically.
func (r *InteractiveRun) UserIntervened() bool {
	return slices.ContainsFunc(r.Actions, func(a Action) bool { return a.ClientMessage == nil && a.Run != ctrlC && !IsWatch(a.Run) })
}

// startCommand starts the action's command. If another command is still running, the new one gets its own terminal.
func (r *InteractiveRun) startCommand(a Action) {
	enter := r.run.TypeCommand
	if r.Drill.acceptsInput() {
		enter = r.Drill.Attempt.StartLearnerCommand
	}
	r.earlierPrompts = append(r.earlierPrompts, earlierPrompt{r.currentPrompt(), a.At})
	typed := enter(a.Run)
	r.commands = append(r.commands, typed)
	r.lastCommandStart = r.Now()
	live := &shell.LiveIO{Stdout: &commandOutput{r, typed, false}, Stderr: &commandOutput{r, typed, true}}
	r.Shell().LiveIO = live
	switch terminal := r.Terminal; {
	case terminal != nil && terminal.ReadLine != nil:
		kept := &r.Actions[len(r.Actions)-1]
		live.ReadLine = func() (string, bool) {
			earlier := kept.Input
			record := func(line string) {
				kept.Input = earlier + line
				typed.RecordInput(kept.Input)
			}
			record(ctrlC) // If ksim is killed while it waits for the user, a replay of the journal must not go on as after Ctrl-D.
			line, more := terminal.ReadLine()
			record(line)
			return line, more
		}
	// Replay the recorded input and Ctrl-C, for example when a drill session is graded.
	case r.Drill.acceptsInput() || a.Input != "" || a.InterruptAfter != nil:
		typed.ReplayInput(a.RecordedCommand)
	}
}

// commandOutput is the io.Writer for a typed command's stdout or stderr.
type commandOutput struct {
	*InteractiveRun
	command  *runner.InteractiveCommand
	isStderr bool // true for stderr, false for stdout
}

func (o *commandOutput) Write(text []byte) (int, error) {
	if o.isStderr && o.isWarningDuplicateOfNotice(string(text)) {
		return len(text), nil
	}
	o.markPrintedRefusals(text)
	switch {
	case !slices.Contains(o.commands, o.command): // Discard the output of a command whose terminal was closed when the learner ended the drill.
		return len(text), nil
	case slices.Contains(o.commandsWithoutOutput, o.command):
		return len(text), nil
	case o.Terminal != nil && o.isStderr:
		return o.Terminal.Stderr.Write(text)
	case o.Terminal != nil:
		return o.Terminal.Stdout.Write(text)
	case o.command == o.commands[len(o.commands)-1]:
		return o.pendingOutput.Write(text)
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	o.backgroundOutput = o.command.Recorded().Run + ": " + lines[len(lines)-1]
	return len(text), nil
}

// runningCommand returns the most recent command that is still running, or nil.
func (r *InteractiveRun) runningCommand() *runner.InteractiveCommand {
	for _, t := range slices.Backward(r.commands) {
		if !t.Done() {
			return t
		}
	}
	return nil
}

// TakeOutput returns the last command's output since the previous call. Output is buffered only if no terminal is
// attached.
func (r *InteractiveRun) TakeOutput() string {
	text := printable.EscapeText(r.pendingOutput.String())
	r.pendingOutput.Reset()
	return text
}

// TakeBackgroundOutput returns the last line that an earlier, still running command has printed since the previous
// call.
func (r *InteractiveRun) TakeBackgroundOutput() string {
	text := printable.EscapeLine(r.backgroundOutput)
	r.backgroundOutput = ""
	return text
}

// IsCommandRunning reports whether the last command is still running.
func (r *InteractiveRun) IsCommandRunning() bool {
	return len(r.commands) > 0 && !r.commands[len(r.commands)-1].Done()
}

// ExitStatus returns the exit status of the last command, or -1 if it is still running.
func (r *InteractiveRun) ExitStatus() int {
	if len(r.commands) == 0 {
		return 0
	}
	return r.commands[len(r.commands)-1].ExitCode()
}

// Shell returns the administrator's shell, in which typed commands run.
func (r *InteractiveRun) Shell() *shell.Session { return r.run.ShellSession(spec.AdminMachineName) }

// TogglePowerCommand returns the command that pulls a machine's plug, or puts it back if the machine is off.
func (r *InteractiveRun) TogglePowerCommand(machine string) string {
	if m := r.run.Cluster.Machine(machine); m != nil && !m.Up() {
		return "fault start " + printable.ShellQuote(machine)
	}
	return "fault crash " + printable.ShellQuote(machine)
}

// PromptLocation says where typed commands run.
type PromptLocation struct {
	HostAndDir string // such as "cp-1:/etc"; "" in the administrator's home directory
	IsNested   bool   // the shell was opened by a command such as ssh, so exit returns to another one
}

// earlierPrompt is the location at which a command was typed.
type earlierPrompt struct {
	PromptLocation
	typedAt time.Duration
}

// PromptAt returns where a command would run if the session were rewound to the given time, and the command typed then.
func (r *InteractiveRun) PromptAt(at time.Duration) PromptLocation {
	for _, prompt := range r.earlierPrompts {
		if prompt.typedAt > at {
			return prompt.PromptLocation
		}
	}
	return r.currentPrompt()
}

func (r *InteractiveRun) currentPrompt() PromptLocation {
	location := PromptLocation{IsNested: r.Shell().HasNestedShell()}
	if machine, dir := r.Shell().CurrentMachineAndDir(); machine != spec.AdminMachineName || dir != "~" {
		location.HostAndDir = machine + ":" + dir
	}
	return location
}

// PromptClosed reports whether the prompt accepts no more input, because the shell has exited or the drill is over.
func (r *InteractiveRun) PromptClosed() bool {
	if r.Drill != nil {
		return r.Drill.Ended || r.Drill.Attempt.IsOver()
	}
	hasTypedCommand := len(r.commands) > 0 // An exit in a step of the scenario, as at the end of a saved session, does not count.
	return hasTypedCommand && r.Shell().Closed() || r.run.Ended()
}

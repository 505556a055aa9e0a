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
)

// Action is one user input: a command, Ctrl-C, a toggle of the scenario's remaining steps, or a message from a real
// client.
type Act struct {
	At     time.Duration    // time since the run started; a whole number of milliseconds unless Blocking is set
	Waits  bool             // the command starts when the previous one exits, and the session runs until it exits too
	Client *gateway.Message // the message from a real client; nil if the action was typed
	runner.Line
}

// Control characters that encode actions other than shell commands.
const (
	ctrlC  = "\x03"
	follow = "\x06" // resumes or suspends the scenario's steps
)

func (a Act) String() string {
	switch a.Run {
	case ctrlC:
		return "Ctrl-C"
	case follow:
		return "the scenario's steps continue, or stop"
	}
	return a.Run
}

// ParseAction parses an action from a session link, such as "1:05 fault crash worker-1".
func ParseAct(text string) (Act, error) {
	when, command, _ := strings.Cut(text, " ")
	at, ok := scenario.ReadClock(when)
	if !ok || command == "" || at != at.Truncate(time.Millisecond) || at > scenario.MaxLength {
		return Act{}, fmt.Errorf("%q, want a time and a command: 1:05 fault crash worker-1", text)
	}
	return Act{At: at, Line: runner.Line{Run: command}}, nil
}

// Type starts a command on the administrator's machine. The command runs as time advances; if another command is still
// running, the new one gets its own terminal. Typing suspends the scenario's remaining steps, which ToggleSteps
// resumes.
func (s *Session) Type(command string) {
	s.drop()
	s.types(command)
}

// ToggleSteps resumes or suspends the scenario's remaining steps.
func (s *Session) Follow() { s.Type(follow) }

// Interrupt sends Ctrl-C to the most recent command that is still running, and returns that command, or "" if none is
// running.
func (s *Session) Interrupt() (command string) {
	if last := s.working(); last != nil {
		command = last.Line().Run
		s.Type(ctrlC)
	}
	return command
}

// Enter runs a command at a prompt, where time is otherwise paused. The command starts when the previous one has
// exited, and Enter advances time until it exits too. If stop is not nil, it is called after each event and reports
// whether Ctrl-C was pressed. A line from a saved session carries its own input and Ctrl-C; if it also has a time, it
// starts at that time and Enter does not wait for it.
func (s *Session) Enter(line runner.Line, stop func() bool) {
	s.drop()
	a := Act{Line: line, Waits: line.At == nil}
	if a.Waits {
		s.finish(nil)
		if a.At = s.Now(); !s.still() {
			a.At = s.idle()
		}
	} else {
		a.At = *line.At
	}
	if !s.Over() {
		s.perform(a, stop)
	}
}

// typeCommand starts a command in this run at the next idle time.
func (r *Run) types(command string) {
	r.perform(Act{At: r.idle(), Line: runner.Line{Run: command}}, nil)
}

// advanceToIdle advances to the next millisecond at which no event occurs, so that a command typed then can be replayed
// exactly.
func (r *Run) idle() time.Duration {
	return r.free((r.Now() + time.Millisecond - 1).Truncate(time.Millisecond))
}

// advanceToIdleAfter advances to the given time, and then by whole milliseconds until no event occurs at the current
// time. It returns that time.
func (r *Run) free(at time.Duration) time.Duration {
	if n := len(r.Acts); n > 0 && r.Acts[n-1].At == at { // two actions with the same time would lose their order when saved
		at += time.Millisecond
	}
	for r.reach(at); r.run.Kernel.Now().Sub(r.start) >= at; r.reach(at) {
		at += time.Millisecond
	}
	return at
}

// advanceToInput advances the run to the time at which a command or client message is injected.
func (r *Run) reach(at time.Duration) {
	r.Advance(at, never)
	must(r.run.Reach(at - r.passed()))
}

// atLastEvent reports whether the latest event, such as the exit of the last command, occurred at the current time.
func (r *Run) still() bool { return r.run.Kernel.Now().Sub(r.start) >= r.Now() }

// waitForCommand advances exactly until the last command exits. Going any further would prevent an exact replay of the
// next command.
func (r *Run) finish(stop func() bool) {
	if !r.Busy() {
		return
	}
	last := r.typed[len(r.typed)-1]
	must(last.Play(stop))
	if a := &r.Acts[len(r.Acts)-1]; a.Waits {
		a.Interrupt = last.Line().Interrupt
	}
}

// perform executes an action at its time. For a blocking action, it advances until the command exits.
func (r *Run) perform(a Act, stop func() bool) {
	if a.Client != nil {
		r.receive(a)
		return
	}
	if a.Waits {
		r.finish(nil)
	}
	if !a.Waits || !r.still() {
		r.reach(a.At)
	}
	if r.Drill.Hides() && r.Drill.Over { // no input is accepted while the drill is being graded
		return
	}
	must(r.run.PlayUntil(0)) // from here on, the scenario's steps no longer run by default
	onlyWatched := !r.Acted()
	r.Acts, r.seen = append(r.Acts[:len(r.Acts):len(r.Acts)], a), nil
	if onlyWatched && !a.Waits && a.Run != ctrlC && a.Run != follow { // otherwise the user decides whether the steps continue
		r.run.Follow(Watches(a.Run))
	}
	switch {
	case a.Run == follow:
		r.run.Follow(!r.run.Follows())
	case a.Run == ctrlC:
		if last := r.working(); last != nil { // the command may have just exited
			must(last.Interrupt())
		}
	case !r.answers(a.Run):
		r.begin(a)
	}
	if a.Waits {
		r.finish(stop)
	} else {
		r.Advance(a.At, never)
	}
}

// UserIntervened reports whether the user has typed anything other than watch commands. Until then, the scenario's
// steps run automatically.
func (r *Run) Acted() bool {
	return slices.ContainsFunc(r.Acts, func(a Act) bool { return a.Client == nil && a.Run != ctrlC && !Watches(a.Run) })
}

// startCommand starts the action's command. If another command is still running, the new one gets its own terminal.
func (r *Run) begin(a Act) {
	enter := r.run.Type
	if r.Drill.open() {
		enter = r.Drill.Played.Type
	}
	typed := enter(a.Run)
	r.typed = append(r.typed, typed)
	live := &shell.Live{Stdout: &output{r, typed, false}, Stderr: &output{r, typed, true}}
	r.Shell().Live = live
	switch here := r.Terminal; {
	case here != nil && here.Typist != nil:
		kept := &r.Acts[len(r.Acts)-1]
		live.Typist = func() (string, bool) {
			line, more := here.Typist()
			kept.Input += line
			typed.Read(kept.Input)
			return line, more
		}
	case r.Drill.open() || a.Input != "" || a.Interrupt != nil: // for example, when a drill session is replayed for grading
		typed.Again(a.Line)
	}
}

// commandOutput is the io.Writer for a typed command's stdout or stderr.
type output struct {
	*Run
	of   *runner.Typed
	errs bool // true for stderr, false for stdout
}

func (o *output) Write(text []byte) (int, error) {
	switch {
	case !slices.Contains(o.typed, o.of): // the command was typed before "done", which closed its terminal
		return len(text), nil
	case o.Terminal != nil && o.errs:
		return o.Terminal.Stderr.Write(text)
	case o.Terminal != nil:
		return o.Terminal.Stdout.Write(text)
	case o.of == o.typed[len(o.typed)-1]:
		return o.said.Write(text)
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	o.aside = o.of.Line().Run + ": " + lines[len(lines)-1]
	return len(text), nil
}

// runningCommand returns the most recent command that is still running, or nil.
func (r *Run) working() *runner.Typed {
	for _, t := range slices.Backward(r.typed) {
		if !t.Done() {
			return t
		}
	}
	return nil
}

// TakeOutput returns the last command's output since the previous call. Output is buffered only if no terminal is
// attached.
func (r *Run) Said() string {
	text := printable.Text(r.said.String())
	r.said.Reset()
	return text
}

// TakeBackgroundOutput returns the last line that an earlier, still running command has printed since the previous
// call.
func (r *Run) Aside() string {
	text := printable.Line(r.aside)
	r.aside = ""
	return text
}

// Busy reports whether the last command is still running.
func (r *Run) Busy() bool { return len(r.typed) > 0 && !r.typed[len(r.typed)-1].Done() }

// ExitStatus returns the exit status of the last command, or -1 if it is still running.
func (r *Run) Exit() int {
	if len(r.typed) == 0 {
		return 0
	}
	return r.typed[len(r.typed)-1].Exit()
}

// Shell returns the administrator's shell, in which typed commands run.
func (r *Run) Shell() *shell.Session { return r.run.Session(spec.Admin) }

// PromptLocation returns the machine and directory to show in the prompt, or "" in the administrator's home directory.
func (r *Run) Place() string {
	machine, dir := r.Shell().At()
	if machine == spec.Admin && dir == "~" {
		return ""
	}
	return machine + ":" + dir + " "
}

// PromptClosed reports whether the prompt accepts no more input, because the shell has exited or the drill is over.
func (r *Run) Over() bool {
	if r.Drill != nil {
		return r.Drill.Over || r.Drill.Played.Over()
	}
	return r.Shell().Closed() || r.run.Ended()
}

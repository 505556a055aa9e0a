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

// Act is something that the user did: a command, Ctrl-C, or the order to run the rest of the scenario.
type Act struct {
	At     time.Duration    // since the start, in whole milliseconds unless it Waits
	Waits  bool             // typed when the one before has ended; then time stands still until it has ended itself
	Client *gateway.Message // what a real client did; nil: the act was typed
	runner.Line
}

// Commands that are no commands of a shell.
const (
	ctrlC  = "\x03"
	follow = "\x06" // continues the scenario's steps, or stops them again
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

// ParseAct reads an act of a link.
func ParseAct(text string) (Act, error) {
	when, command, _ := strings.Cut(text, " ")
	at, ok := scenario.ReadClock(when)
	if !ok || command == "" || at != at.Truncate(time.Millisecond) || at > scenario.MaxLength {
		return Act{}, fmt.Errorf("%q, want a time and a command: 1:05 fault crash worker-1", text)
	}
	return Act{At: at, Line: runner.Line{Run: command}}, nil
}

// Type types a command on the administrator's machine. The command runs while time passes; if another one still runs,
// it gets a second terminal. The scenario stops: Follow continues its remaining steps.
func (s *Session) Type(command string) {
	s.drop()
	s.types(command)
}

// Follow continues the remaining steps of the scenario, or stops them.
func (s *Session) Follow() { s.Type(follow) }

// Interrupt presses Ctrl-C in the latest command that still runs, and returns the command; "": none runs.
func (s *Session) Interrupt() (command string) {
	if last := s.working(); last != nil {
		command = last.Line().Run
		s.Type(ctrlC)
	}
	return command
}

// Enter types a command at a prompt, where time stands still: the command begins when the one before has ended, and
// Enter plays until it has ended itself. stop is asked after each event whether Ctrl-C was pressed; nil: it never is. A
// line of a saved session brings its input and its Ctrl-C; if it has a time, it begins then, and Enter does not wait.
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

// types is Type for any run.
func (r *Run) types(command string) {
	r.perform(Act{At: r.idle(), Line: runner.Line{Run: command}}, nil)
}

// idle plays on to the next time at which nothing else happens, so that what is typed then can be replayed.
func (r *Run) idle() time.Duration {
	return r.free((r.Now() + time.Millisecond - 1).Truncate(time.Millisecond))
}

// free plays on to a time, or up to some milliseconds later: until nothing else happens.
func (r *Run) free(at time.Duration) time.Duration {
	if n := len(r.Acts); n > 0 && r.Acts[n-1].At == at { // two acts at the same time would lose their order when saved
		at += time.Millisecond
	}
	for r.reach(at); r.run.Kernel.Now().Sub(r.start) >= at; r.reach(at) {
		at += time.Millisecond
	}
	return at
}

// reach plays until a time at which a command is typed.
func (r *Run) reach(at time.Duration) {
	r.Advance(at, never)
	must(r.run.Reach(at - r.passed()))
}

// still reports whether the latest event was now, such as the end of the latest command.
func (r *Run) still() bool { return r.run.Kernel.Now().Sub(r.start) >= r.Now() }

// finish plays until the latest command has ended, and no further: only so the next one can be replayed exactly.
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

// perform does an act at its time. If the act waits, it plays until its command has ended.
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
	if r.Drill.Hides() && r.Drill.Over { // nobody types while it is graded
		return
	}
	must(r.run.PlayUntil(0)) // from now on, without the scenario's steps
	onlyWatched := !r.Acted()
	r.Acts, r.seen = append(r.Acts[:len(r.Acts):len(r.Acts)], a), nil
	if onlyWatched && !a.Waits && a.Run != ctrlC && a.Run != follow { // else the user decides
		r.run.Follow(Watches(a.Run))
	}
	switch {
	case a.Run == follow:
		r.run.Follow(!r.run.Follows())
	case a.Run == ctrlC:
		if last := r.working(); last != nil { // it may have just ended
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

// Acted reports whether the user has done anything but watch. Until then, the scenario goes on by itself.
func (r *Run) Acted() bool {
	return slices.ContainsFunc(r.Acts, func(a Act) bool { return a.Client == nil && a.Run != ctrlC && !Watches(a.Run) })
}

// begin types a command. If another one still runs in the terminal, it gets a second one.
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
	case r.Drill.open() || a.Input != "" || a.Interrupt != nil: // as when the session of a drill is replayed for its grade
		typed.Again(a.Line)
	}
}

// output is the terminal of a command.
type output struct {
	*Run
	of   *runner.Typed
	errs bool // it is the standard error
}

func (o *output) Write(text []byte) (int, error) {
	switch {
	case !slices.Contains(o.typed, o.of): // it was typed before done: the terminal is closed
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

// working returns the last command that is still running; nil: none is.
func (r *Run) working() *runner.Typed {
	for _, t := range slices.Backward(r.typed) {
		if !t.Done() {
			return t
		}
	}
	return nil
}

// Said returns the output of the latest command since the last call, if no terminal is attached.
func (r *Run) Said() string {
	text := printable.Text(r.said.String())
	r.said.Reset()
	return text
}

// Aside returns the last line of output of an earlier command that still runs, since the last call.
func (r *Run) Aside() string {
	text := printable.Line(r.aside)
	r.aside = ""
	return text
}

// Busy reports whether the latest command still runs.
func (r *Run) Busy() bool { return len(r.typed) > 0 && !r.typed[len(r.typed)-1].Done() }

// Exit returns the exit status of the latest command; -1: it has not ended.
func (r *Run) Exit() int {
	if len(r.typed) == 0 {
		return 0
	}
	return r.typed[len(r.typed)-1].Exit()
}

// Shell is the shell that is typed into.
func (r *Run) Shell() *shell.Session { return r.run.Session(spec.Admin) }

// Place is the machine and the directory of the prompt; "": the administrator's home.
func (r *Run) Place() string {
	machine, dir := r.Shell().At()
	if machine == spec.Admin && dir == "~" {
		return ""
	}
	return machine + ":" + dir + " "
}

// Over reports whether nothing more can be typed at the prompt: the shell was left, or the drill is over.
func (r *Run) Over() bool {
	if r.Drill != nil {
		return r.Drill.Over || r.Drill.Played.Over()
	}
	return r.Shell().Closed() || r.run.Ended()
}

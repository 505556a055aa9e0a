package shell

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// Session is a shell on a machine: its environment lasts from one Run to the next, and over reboots.
type Session struct {
	*bash.Shell
	// Live gets all output as it comes; nil: nobody watches.
	Live *Live
	// Late gets what the jobs of a script write after its end; nil: nobody asks for that.
	Late func(text string, isError bool)

	inner   *Session       // where ssh without a command, or another shell, has led
	login   *program.Login // that has opened this one inside another; nil: it is in no other
	closed  bool           // exit was typed, or the connection is lost
	running *script
}

// Live is where output goes while a command works, and who types what it reads.
type Live struct {
	Stdout, Stderr io.Writer
	Typist         func() (line string, more bool) // as for program.Keyboard; nil: nobody
}

// Result is how a script ended.
type Result struct {
	Exit           int
	Stdout, Stderr string
}

// NewSession opens a shell on a machine that exists.
func NewSession(cluster admin.Cluster, machine string) *Session {
	return sessionIn(admin.NewEnvironment(cluster, machine))
}

// Twin returns a second terminal in the same place, wherever ssh has led.
func (s *Session) Twin() *Session {
	twin := &Session{Shell: s.Shell.Twin(), Live: s.Live, login: s.login}
	if s.inner != nil {
		twin.inner = s.inner.Twin()
	}
	return twin
}

func sessionIn(env *program.Environment) *Session {
	return &Session{Shell: bash.New(env, finder(admin.Of(env)))}
}

// sessionOf opens the shell that a program has led to.
func sessionOf(login *program.Login) *Session {
	s := sessionIn(login.Env)
	s.login = login
	if login.Find != nil {
		s.Shell.Find = login.Find
	}
	return s
}

// leave does what follows the end of a shell inside this one.
func (s *Session) leave(p *sim.Proc, from *program.Login, io program.Streams) {
	if from.Env.Machine.Up() && s.Status != sshFailed {
		fmt.Fprint(io.Stderr, from.Farewell)
	}
	if from.Left != nil {
		from.Left()
	}
	if then, err := parse(from.Then, nil); err == nil && from.Then != "" {
		s.Shell.Run(p, then.Stmts, io)
	}
}

// Exit statuses: ssh's own errors (ssh(1)), and a command that Ctrl-C has ended (128 + SIGINT).
const (
	sshFailed   = 255
	interrupted = 130
)

// script is a text that runs.
type script struct {
	out, errs output
	screen    screen
	failed    []*syntax.Stmt // its top-level commands whose exit status was not 0
	done      *sim.Future[Result]
	scope     *sim.Scope
	stopped   bool // by Ctrl-C
}

// screen is what a terminal shows: both streams of a script, a text for each of its commands.
type screen []*bytes.Buffer

func (s *screen) next() { *s = append(*s, &bytes.Buffer{}) }

func (s *screen) show(b []byte) {
	if len(*s) == 0 {
		s.next()
	}
	(*s)[len(*s)-1].Write(b)
}

// output is the terminal, as far as a script writes to it.
type output struct {
	text  bytes.Buffer
	both  *screen
	live  io.Writer    // nil: nobody watches
	late  func(string) // nil: nobody asks for it
	ended bool
}

// Write implements io.Writer.
func (o *output) Write(b []byte) (int, error) {
	if !o.ended {
		o.text.Write(b)
		o.both.show(b)
	} else if o.late != nil {
		o.late(string(b))
	}
	if o.live != nil {
		return o.live.Write(b)
	}
	return len(b), nil
}

// Terminal tells programs what it is.
func (o *output) Terminal() {}

func (s *Session) newScript() *script {
	run := &script{done: sim.NewFuture[Result]()}
	run.out.both, run.errs.both = &run.screen, &run.screen
	if s.Live != nil {
		run.out.live, run.errs.live = s.Live.Stdout, s.Live.Stderr
	}
	if late := s.Late; late != nil {
		run.out.late = func(text string) { late(text, false) }
		run.errs.late = func(text string) { late(text, true) }
	}
	return run
}

func (s *script) end(status int) {
	s.out.ended, s.errs.ended = true, true
	s.done.Resolve(Result{status, s.out.text.String(), s.errs.text.String()}, nil)
}

// Run starts a script of one or more lines; the future resolves when it has ended. It runs in the lifetime of the
// session's machine: if that is off, or ends before the script, the script has failed as a lost ssh connection does.
func (s *Session) Run(text string) *sim.Future[Result] {
	run := s.newScript()
	s.running = run
	streams := program.Streams{Stdout: &run.out, Stderr: &run.errs}
	if s.Live != nil && s.Live.Typist != nil {
		streams.Stdin = program.Keyboard(s.Live.Typist)
	}
	say := func(text string) { _, _ = io.WriteString(streams.Stderr, text) } // a buffer takes everything
	if s.Prompt {
		at := s.innermost()
		at.Typed = append(at.Typed, text)
	}
	file, err := parse(text, s.innermost().Vars)
	switch {
	case err != nil:
		say("bash: " + err.Error() + "\n")
		run.end(program.ExitUsage)
		return run.done
	case !s.Machine.Booted() && !onlyFaults(file):
		s.inner = nil
		why := "Connection refused"
		if !s.Machine.Up() {
			why = "No route to host"
		}
		say("ssh: connect to host " + s.Machine.Name + " port 22: " + why + "\n")
		run.end(sshFailed)
		return run.done
	}
	run.scope = s.Machine.Scope().Child("shell").Label(s.Machine.Name, "shell")
	if !s.Machine.Up() {
		run.scope = admin.Of(s.Environment).Kernel().Root().Child("shell").Label(s.Machine.Name, "shell")
	}
	removeHook := run.scope.OnKill(func() {
		if run.stopped {
			run.end(interrupted)
			return
		}
		s.inner = nil
		say("Connection to " + s.Machine.Name + " closed by remote host.\n")
		run.end(sshFailed)
	})
	s.Budget = &program.Budget{}
	run.scope.Go("script", func(p *sim.Proc) {
		s.script(p, file.Stmts, streams)
		s.Tell(streams)
		removeHook()
		run.end(s.Status)
		run.scope.Kill("the script ended")
	})
	return run.done
}

// script runs what is typed: here, or where ssh has led.
func (s *Session) script(p *sim.Proc, list []*syntax.Stmt, io program.Streams) {
	s.Exited = false
	cause := p.Kernel().Cause()
	for i := 0; i < len(list) && !s.Exited; i++ {
		p.Because(cause)
		if s.running != nil {
			s.running.screen.next()
		}
		there := s.inner
		if there == nil {
			s.Shell.Run(p, list[i:i+1], io)
			if s.Login != nil {
				s.inner = sessionOf(s.Login)
				s.Login = nil
			}
		} else {
			s.Status = there.visit(p, io, list[i:i+1])
			if there.closed {
				s.inner = nil
				s.leave(p, there.login, io)
			}
		}
		if s.Status != 0 && s.running != nil {
			s.running.failed = append(s.running.failed, list[i])
		}
	}
	s.closed = s.Exited
	if s.closed {
		s.End(p, io)
	}
}

// Screen is what a terminal showed of the last script, both streams in the order of time: a text for each command that
// was reached.
func (s *Session) Screen() []string {
	var texts []string
	for _, text := range s.running.screen {
		texts = append(texts, text.String())
	}
	return texts
}

// FailedCommands returns the top-level commands of the last script whose exit status was not 0. The script's own
// status is only that of its last command.
func (s *Session) FailedCommands() []string {
	var commands []string
	for _, statement := range s.running.failed {
		var text strings.Builder
		_ = syntax.NewPrinter(syntax.SingleLine(true)).Print(&text, statement) // a Builder takes everything
		commands = append(commands, text.String())
	}
	return commands
}

// Interrupt ends what runs, as Ctrl-C does; its exit status is 130.
func (s *Session) Interrupt() {
	run := s.running
	if run == nil || run.done.Done() || run.scope == nil {
		return
	}
	for at := s; at != nil; at = at.inner {
		at.Status = interrupted
	}
	run.stopped = true
	run.scope.Kill("interrupted")
}

// Nested reports whether a command typed now would run in a shell inside this one, to which exit leads back.
func (s *Session) Nested() bool { return s.inner != nil }

// innermost is the shell that a command typed now would run in.
func (s *Session) innermost() *Session {
	for s.inner != nil {
		s = s.inner
	}
	return s
}

// At returns the machine that a command typed now would run on, and its directory there as a prompt shows it.
func (s *Session) At() (machine, dir string) {
	s = s.innermost()
	dir = s.Dir
	if rest, ok := strings.CutPrefix(dir, Home); ok {
		dir = "~" + rest
	}
	if s.HostPath != nil { // in a container
		return s.Lookup("HOSTNAME"), dir
	}
	return s.Machine.Name, dir
}

// Variable returns a variable as a command typed now would see it; "": it is not set.
func (s *Session) Variable(name string) string { return s.innermost().Lookup(name) }

// onlyFaults reports whether a script asks nothing of the machine that it is typed on.
func onlyFaults(file *syntax.File) bool {
	for _, stmt := range file.Stmts {
		call, ok := stmt.Cmd.(*syntax.CallExpr)
		if !ok || len(call.Args) == 0 || call.Args[0].Lit() != "fault" || len(stmt.Redirs) > 0 {
			return false
		}
	}
	return true
}

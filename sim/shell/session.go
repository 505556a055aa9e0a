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

// Session is a shell session on a machine. Its environment persists across calls to Run and across reboots.
type Session struct {
	*bash.Shell
	// Live, if not nil, receives all output as it is written.
	Live *Live
	// OnJobOutput, if not nil, receives the output that background jobs write after their script has ended.
	Late func(text string, isError bool)

	inner   *Session       // the nested session opened by an interactive ssh or shell, if any
	login   *program.Login // the login that opened this nested session; nil for a top-level session
	closed  bool           // exit was typed, or the connection was lost
	running *script
}

// LiveIO connects a running command to a user's terminal: it streams the output and supplies typed input.
type Live struct {
	Stdout, Stderr io.Writer
	Typist         func() (line string, more bool) // supplies typed input, see program.Keyboard; nil if there is none
}

// Result is the exit status and output of a script.
type Result struct {
	Exit           int
	Stdout, Stderr string
}

// NewSession opens a shell on the named machine, which must exist.
func NewSession(cluster admin.Cluster, machine string) *Session {
	return sessionIn(admin.NewEnvironment(cluster, machine))
}

// Fork returns a second session with the same machine and environment, including any nested ssh sessions.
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

// newLoginSession opens the nested session that a program such as ssh or su has requested.
func sessionOf(login *program.Login) *Session {
	s := sessionIn(login.Env)
	s.login = login
	if login.Find != nil {
		s.Shell.Find = login.Find
	}
	return s
}

// finishLogin runs after a nested session has ended: it prints the logout message, calls the login's exit hook and runs
// its follow-up script.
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

// Exit statuses for errors of ssh itself (see ssh(1)) and for a command interrupted by Ctrl-C (128 + SIGINT).
const (
	sshFailed   = 255
	interrupted = 130
)

// scriptRun is the state of one execution of a script.
type script struct {
	out, errs output
	screen    screen
	failed    []*syntax.Stmt // the top-level commands that exited with a nonzero status
	done      *sim.Future[Result]
	scope     *sim.Scope
	stopped   bool // the script was stopped with Ctrl-C
}

// screen holds what a terminal shows for a script: one buffer per command, with stdout and stderr interleaved.
type screen []*bytes.Buffer

func (s *screen) next() { *s = append(*s, &bytes.Buffer{}) }

func (s *screen) show(b []byte) {
	if len(*s) == 0 {
		s.next()
	}
	(*s)[len(*s)-1].Write(b)
}

// terminalWriter is the stdout or stderr of a script when it is connected to the terminal.
type output struct {
	text  bytes.Buffer
	both  *screen
	live  io.Writer    // receives output as it is written; may be nil
	late  func(string) // receives output written after the script has ended; may be nil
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

// Terminal marks the writer as a terminal for programs that check for one.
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

// Run starts a script of one or more lines and returns a future that resolves when the script ends. If the session's
// machine is off or goes down first, the script fails like a lost ssh connection.
func (s *Session) Run(text string) *sim.Future[Result] {
	run := s.newScript()
	s.running = run
	streams := program.Streams{Stdout: &run.out, Stderr: &run.errs}
	if s.Live != nil && s.Live.Typist != nil {
		streams.Stdin = program.Keyboard(s.Live.Typist)
	}
	say := func(text string) { _, _ = io.WriteString(streams.Stderr, text) } // writes to a buffer cannot fail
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

// runStatements runs each statement in this shell, or in the nested session if one is open.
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

// Screen returns what a terminal showed for the last script: one string per executed command, with stdout and stderr
// interleaved in order.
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
		_ = syntax.NewPrinter(syntax.SingleLine(true)).Print(&text, statement) // writes to a Builder cannot fail
		commands = append(commands, text.String())
	}
	return commands
}

// Interrupt stops the running script, like Ctrl-C. The script exits with status 130.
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

// Nested reports whether a nested shell is open, so that exit would return to this session instead of ending it.
func (s *Session) Nested() bool { return s.inner != nil }

// innermost returns the most deeply nested session, in which the next command would run.
func (s *Session) innermost() *Session {
	for s.inner != nil {
		s = s.inner
	}
	return s
}

// Location returns the machine on which the next command would run, and the working directory as a prompt shows it.
func (s *Session) At() (machine, dir string) {
	s = s.innermost()
	dir = s.Dir
	if rest, ok := strings.CutPrefix(dir, Home); ok {
		dir = "~" + rest
	}
	if s.HostPath != nil { // the shell runs in a container
		return s.Lookup("HOSTNAME"), dir
	}
	return s.Machine.Name, dir
}

// Variable returns the value of a shell variable as the next command would see it, or "" if it is unset.
func (s *Session) Variable(name string) string { return s.innermost().Lookup(name) }

// hasOnlyFaults reports whether a script consists only of fault commands, which do not need the session's machine to be
// up.
func onlyFaults(file *syntax.File) bool {
	for _, stmt := range file.Stmts {
		call, ok := stmt.Cmd.(*syntax.CallExpr)
		if !ok || len(call.Args) == 0 || call.Args[0].Lit() != "fault" || len(stmt.Redirs) > 0 {
			return false
		}
	}
	return true
}

package shell

import (
	"bytes"
	"fmt"
	"io"
	"slices"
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
	// LiveIO, if not nil, receives all output as it is written.
	LiveIO *LiveIO
	// OnJobOutput, if not nil, receives the output that background jobs write after their script has ended.
	OnJobOutput func(text string, isError bool)

	nestedSession *Session             // the nested session opened by an interactive ssh or shell, if any
	login         *program.NestedShell // the login that opened this nested session; nil for a top-level session
	closed        bool                 // exit was typed, or the connection was lost
	runningScript *scriptRun
	// readsStartupFiles is true for an interactive shell until it has read ~/.bashrc.
	readsStartupFiles bool
	// bootCountAtLogin identifies the boot of the machine in which a nested session was opened. A reboot ends the session.
	bootCountAtLogin int
	// lostConnection is true if the last statements ended because this session, or one nested in it, lost its machine or container.
	lostConnection bool
}

// LiveIO connects a running command to a user's terminal: it streams the output and supplies typed input.
type LiveIO struct {
	Stdout, Stderr io.Writer
	ReadLine       func() (line string, more bool) // supplies typed input, see program.KeyboardPipe; nil if there is none
}

// Result is the exit status and output of a script.
type Result struct {
	ExitStatus     int
	Stdout, Stderr string
}

// NewSession opens a shell on the named machine, which must exist. It cannot inject faults until it is given a Grant.
func NewSession(cluster admin.Cluster, machine string) *Session {
	s := newSessionInEnv(admin.NewEnvironment(cluster, machine))
	s.readsStartupFiles = true
	return s
}

// Fork returns a second session with the same machine and environment, including any nested ssh sessions.
func (s *Session) Fork() *Session {
	twin := &Session{Shell: s.Shell.Fork(), LiveIO: s.LiveIO, login: s.login, readsStartupFiles: s.readsStartupFiles,
		bootCountAtLogin: s.bootCountAtLogin}
	if s.nestedSession != nil {
		twin.nestedSession = s.nestedSession.Fork()
	}
	return twin
}

func newSessionInEnv(env *program.Environment) *Session {
	return &Session{Shell: bash.New(env, cachedCommandLookup(admin.ClusterOf(env)))}
}

// newLoginSession opens the nested session that a program such as ssh or su has requested.
func newLoginSession(login *program.NestedShell) *Session {
	s := newSessionInEnv(login.Env)
	s.login = login
	s.bootCountAtLogin = s.Machine.BootCount()
	s.readsStartupFiles = true
	if login.FindProgram != nil {
		s.Shell.FindProgram = login.FindProgram
	}
	return s
}

// finishLogin runs after a nested session has ended: it prints the logout message, calls the login's exit hook and runs
// its follow-up script.
func (s *Session) finishLogin(p *sim.Proc, from *program.NestedShell, io program.Streams) {
	if from.Env.Machine.Up() && s.LastExitStatus != exitSSHFailed {
		fmt.Fprint(io.Stderr, from.ExitMessage)
	}
	if from.OnExit != nil {
		from.OnExit()
	}
	if afterExit, err := parseScript(from.CommandAfterExit, nil); err == nil && from.CommandAfterExit != "" {
		s.Shell.Run(p, afterExit.Stmts, io)
	}
}

// Exit statuses for errors of ssh itself (see ssh(1)) and for a command interrupted by Ctrl-C (128 + SIGINT).
const (
	exitSSHFailed   = 255
	exitInterrupted = 130
)

// scriptRun is the state of one execution of a script.
type scriptRun struct {
	stdout, stderr terminalWriter
	transcript     terminalTranscript
	lineTimes      []sim.Time     // when each line of the transcript was completed
	failedCommands []*syntax.Stmt // the top-level commands that exited with a nonzero status
	failedLine     *FailedLine    // the line at which the script stopped; see SetStopsAtFailure
	done           *sim.Future[Result]
	scope          *sim.Scope
	interrupted    bool // the script was stopped with Ctrl-C
}

// record adds output to the script's transcript.
func (r *scriptRun) record(output []byte) {
	r.transcript.write(output)
	if r.scope == nil {
		return
	}
	for range bytes.Count(output, []byte("\n")) {
		r.lineTimes = append(r.lineTimes, r.scope.Now())
	}
}

// terminalTranscript holds what a terminal shows for a script: one buffer per command, with stdout and stderr interleaved.
type terminalTranscript []*bytes.Buffer

func (t *terminalTranscript) startCommand() { *t = append(*t, &bytes.Buffer{}) }

func (t *terminalTranscript) write(b []byte) {
	if len(*t) == 0 {
		t.startCommand()
	}
	(*t)[len(*t)-1].Write(b)
}

// terminalWriter is the stdout or stderr of a script when it is connected to the terminal.
type terminalWriter struct {
	text        bytes.Buffer
	script      *scriptRun
	liveOutput  io.Writer    // receives output as it is written; may be nil
	onJobOutput func(string) // receives output written after the script has ended; may be nil
	ended       bool
}

// Write implements io.Writer.
func (w *terminalWriter) Write(b []byte) (int, error) {
	if !w.ended {
		w.text.Write(b)
		w.script.record(b)
	} else if w.onJobOutput != nil {
		w.onJobOutput(string(b))
	}
	if w.liveOutput != nil {
		return w.liveOutput.Write(b)
	}
	return len(b), nil
}

// Terminal marks the writer as a terminal for programs that check for one.
func (w *terminalWriter) Terminal() {}

func (s *Session) newScript() *scriptRun {
	run := &scriptRun{done: sim.NewFuture[Result]()}
	run.stdout.script, run.stderr.script = run, run
	if s.LiveIO != nil {
		run.stdout.liveOutput, run.stderr.liveOutput = s.LiveIO.Stdout, s.LiveIO.Stderr
	}
	if late := s.OnJobOutput; late != nil {
		run.stdout.onJobOutput = func(text string) { late(text, false) }
		run.stderr.onJobOutput = func(text string) { late(text, true) }
	}
	return run
}

func (s *scriptRun) end(status int) {
	s.stdout.ended, s.stderr.ended = true, true
	s.done.Resolve(Result{status, s.stdout.text.String(), s.stderr.text.String()}, nil)
}

// Run starts a script of one or more lines and returns a future that resolves when the script ends. If the session's
// machine is off or goes down first, the script fails like a lost ssh connection.
func (s *Session) Run(text string) *sim.Future[Result] {
	run := s.newScript()
	s.runningScript = run
	streams := program.Streams{Stdout: &run.stdout, Stderr: &run.stderr}
	if s.LiveIO != nil && s.LiveIO.ReadLine != nil {
		streams.Stdin = program.KeyboardPipe(s.LiveIO.ReadLine)
	}
	writeStderr := func(text string) { _, _ = io.WriteString(streams.Stderr, text) } // writes to a buffer cannot fail
	if s.Interactive {
		at := s.Innermost()
		at.History = append(at.History, text)
	}
	file, err := parseScript(text, s.Innermost().Vars)
	switch {
	case err != nil:
		writeStderr("bash: " + err.Error() + "\n")
		run.end(program.ExitUsage)
		return run.done
	case !s.Machine.Booted() && !hasOnlyFaultCommands(file):
		s.nestedSession = nil
		why := "Connection refused"
		if !s.Machine.Up() {
			why = "No route to host"
		}
		writeStderr("ssh: connect to host " + s.Machine.Name + " port 22: " + why + "\n")
		run.end(exitSSHFailed)
		return run.done
	}
	run.scope = s.Machine.Scope().Child("shell").SetTraceLabels(s.Machine.Name, "shell")
	if !s.Machine.Up() {
		run.scope = admin.ClusterOf(s.Environment).Kernel().Root().Child("shell").SetTraceLabels(s.Machine.Name, "shell")
	}
	removeHook := run.scope.OnKill(func() {
		if run.interrupted {
			run.end(exitInterrupted)
			return
		}
		s.nestedSession = nil
		writeStderr("Connection to " + s.Machine.Name + " closed by remote host.\n")
		run.end(exitSSHFailed)
	})
	s.Budget = &program.WorkBudget{}
	run.scope.Go("script", func(p *sim.Proc) {
		s.runStatements(p, file.Stmts, streams)
		s.ReportFinishedJobs(streams)
		removeHook()
		if len(file.Stmts) == 0 { // A script of comments succeeds, and leaves $? as it was.
			run.end(0)
		} else {
			run.end(s.LastExitStatus)
		}
		run.scope.Kill("the script ended")
	})
	return run.done
}

// lostLogins tracks the logins that were lost during one line of input. The commands that were meant for them must not run on another
// machine.
type lostLogins struct {
	count int // how many of them the line has not yet logged out of
	// mayHaveLoggedInAgain is set if a skipped command might have opened another login. It is then unknown to which login an exit belongs.
	mayHaveLoggedInAgain bool
}

// skip reports whether a statement belongs to a lost login, and tells the user that it is not run.
func (l *lostLogins) skip(stmt *syntax.Stmt, io program.Streams) bool {
	if l.count == 0 || isSameOnEveryMachine(stmt) {
		return false
	}
	if !isCallOf(stmt, "exit", "logout") {
		fmt.Fprintf(io.Stderr, "Not run, because the connection is closed: %s\n", formatOnOneLine(stmt))
	}
	l.noteLoginOrLogout(stmt)
	return true
}

// noteLoginOrLogout records what a statement that could not run would have done to the number of logins.
func (l *lostLogins) noteLoginOrLogout(stmt *syntax.Stmt) {
	if isCallOf(stmt, "exit", "logout") && !l.mayHaveLoggedInAgain {
		l.count = max(l.count-1, 0)
	}
	for node := range syntax.Preorder(stmt) {
		if call, ok := node.(*syntax.CallExpr); ok && mayLogIn(call) {
			l.mayHaveLoggedInAgain = true
		}
	}
}

// mayLogIn reports whether a command may open a shell that reads the following commands.
func mayLogIn(call *syntax.CallExpr) bool {
	hasArg := func(names ...string) bool {
		return slices.ContainsFunc(call.Args, func(w *syntax.Word) bool { return slices.Contains(names, w.Lit()) })
	}
	return hasArg("ssh", "su", "bash", "sh", "-it", "-ti") || hasArg("sudo") && hasArg("-i", "-s", "--login", "--shell")
}

// isSameOnEveryMachine reports whether a statement only injects faults and waits.
func isSameOnEveryMachine(stmt *syntax.Stmt) bool {
	if list, ok := stmt.Cmd.(*syntax.BinaryCmd); ok && (list.Op == syntax.AndStmt || list.Op == syntax.OrStmt) {
		return isSameOnEveryMachine(list.X) && isSameOnEveryMachine(list.Y)
	}
	for node := range syntax.Preorder(stmt) {
		switch node.(type) {
		case *syntax.CmdSubst, *syntax.ProcSubst:
			return false
		}
	}
	return isCallOf(stmt, "fault", "sleep", "wait")
}

// countLogins returns how many sessions are nested in this one.
func (s *Session) countLogins() int {
	count := 0
	for nested := s.nestedSession; nested != nil; nested = nested.nestedSession {
		count++
	}
	return count
}

// runStatements runs each statement in this shell, or in the nested session if one is open.
func (s *Session) runStatements(p *sim.Proc, list []*syntax.Stmt, io program.Streams) {
	s.Exited = false
	s.MetUnsetVariable = false
	s.lostConnection = false
	cause := p.Kernel().Cause()
	s.readStartupFiles(p, io)
	skipsLine := false
	var lost lostLogins
	for i := 0; i < len(list) && !s.Exited; i++ {
		p.SetCause(cause)
		stderrBefore := 0
		if s.runningScript != nil {
			s.runningScript.transcript.startCommand()
			stderrBefore = s.runningScript.stderr.text.Len()
		}
		if i > 0 && list[i].Pos().Line() != list[i-1].End().Line() {
			skipsLine, lost = false, lostLogins{}
		}
		if skipsLine || lost.skip(list[i], io) {
			continue
		}
		nested := s.nestedSession
		if nested == nil {
			s.Shell.Run(p, list[i:i+1], io)
			skipsLine = s.AbandonedLine
			if s.OpenedNestedShell != nil {
				s.nestedSession = newLoginSession(s.OpenedNestedShell)
				s.OpenedNestedShell = nil
				s.startNestedSession(p, io)
			}
		} else {
			loginsBefore := s.countLogins()
			s.LastExitStatus = nested.runRemote(p, io, list[i:i+1])
			s.lostConnection = nested.lostConnection
			if nested.closed {
				s.nestedSession = nil
				s.finishLogin(p, nested.login, io)
			}
			if nested.lostConnection {
				lost.count += loginsBefore - s.countLogins()
				lost.noteLoginOrLogout(list[i])
			}
		}
		if s.LastExitStatus != 0 && s.runningScript != nil {
			s.runningScript.failedCommands = append(s.runningScript.failedCommands, list[i])
		}
		if s.LastExitStatus != 0 && s.IsStopAtFailureActive() {
			s.recordFailedLine(list[i], stderrBefore)
			break
		}
	}
	// An interactive bash survives an unset variable. The rest of the input is dropped even so, as it is when a saved session is replayed.
	s.closed = s.Exited && !(s.SurvivesUnsetVariable && s.MetUnsetVariable)
	if s.closed {
		s.RunExitTrap(p, io)
	}
}

// LastScriptTranscript returns what a terminal showed for the last script: one string per executed command, with stdout and stderr
// interleaved in order.
func (s *Session) LastScriptTranscript() []string {
	var texts []string
	for _, text := range s.runningScript.transcript {
		texts = append(texts, text.String())
	}
	return texts
}

// LastScriptLineTimes returns when each complete line of the last script's transcript was printed.
func (s *Session) LastScriptLineTimes() []sim.Time { return s.runningScript.lineTimes }

// FailedCommands returns the top-level commands of the last script whose exit status was not 0. The script's own
// status is only that of its last command.
func (s *Session) FailedCommands() []string {
	var commands []string
	for _, statement := range s.runningScript.failedCommands {
		commands = append(commands, formatOnOneLine(statement))
	}
	return commands
}

// formatOnOneLine returns the text of a statement without line breaks, except for those of here-documents and quoted strings.
func formatOnOneLine(statement *syntax.Stmt) string {
	var text strings.Builder
	_ = syntax.NewPrinter(syntax.SingleLine(true)).Print(&text, statement) // writes to a Builder cannot fail
	return text.String()
}

// Interrupt stops the running script, like Ctrl-C. The script exits with status 130.
func (s *Session) Interrupt() {
	run := s.runningScript
	if run == nil || run.done.Done() || run.scope == nil {
		return
	}
	for at := s; at != nil; at = at.nestedSession {
		at.LastExitStatus = exitInterrupted
	}
	run.interrupted = true
	run.scope.Kill("interrupted")
}

// IsRunning reports whether p executes the session's running script.
func (s *Session) IsRunning(p *sim.Proc) bool {
	return s.runningScript != nil && s.runningScript.scope == p.Scope() && p.Scope().Alive()
}

// HasNestedShell reports whether a nested shell is open, so that exit would return to this session instead of ending it.
func (s *Session) HasNestedShell() bool { return s.nestedSession != nil }

// Innermost returns the most deeply nested session, in which the next command would run.
func (s *Session) Innermost() *Session {
	for s.nestedSession != nil {
		s = s.nestedSession
	}
	return s
}

// CurrentMachineAndDir returns the machine on which the next command would run, and the working directory as a prompt shows it.
func (s *Session) CurrentMachineAndDir() (machine, dir string) {
	s = s.Innermost()
	dir = s.Dir
	if rest, ok := strings.CutPrefix(dir, HomeDir); ok {
		dir = "~" + rest
	}
	if s.ContainerToHostPath != nil { // the shell runs in a container
		return s.VarValue("HOSTNAME"), dir
	}
	return s.Machine.Name, dir
}

// Variable returns the value of a shell variable as the next command would see it, or "" if it is unset.
func (s *Session) Variable(name string) string { return s.Innermost().VarValue(name) }

// hasOnlyFaultCommands reports whether a script consists only of fault commands, which do not need the session's machine to be
// up.
func hasOnlyFaultCommands(file *syntax.File) bool {
	return !slices.ContainsFunc(file.Stmts, func(stmt *syntax.Stmt) bool { return !isCallOf(stmt, "fault") })
}

// isCallOf reports whether a statement is a simple command without redirections that runs one of the named programs.
func isCallOf(stmt *syntax.Stmt, names ...string) bool {
	call, ok := stmt.Cmd.(*syntax.CallExpr)
	return ok && len(call.Args) > 0 && slices.Contains(names, call.Args[0].Lit()) && len(stmt.Redirs) == 0
}

package bash

import (
	"maps"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models bash 5.2 (bash(1)): scripts and builtins. Leaves out: select, coprocesses, file descriptors above 2, traps for
// signals other than SIGTERM, history expansion (!N), extended globs in ${x#pattern}, most options of set and shopt, and the
// differences between POSIX's regular expressions and Go's in =~.

// Shell is the state that a bash instance keeps between commands.
type Shell struct {
	*program.Environment
	// FindProgram returns the named program, or nil if there is none.
	FindProgram func(name string) *program.Program
	// OpenedNestedShell is set when a program, such as ssh without a command, has opened a nested shell in which subsequent commands
	// must run.
	OpenedNestedShell *program.NestedShell
	// Exited is set by exit, and by a failure under set -e.
	Exited bool
	// AbandonedLine reports whether an arithmetic error occurred in the last call of Run. A caller that runs one statement at a time
	// must then skip the others on the same line.
	AbandonedLine bool
	// MetUnsetVariable is set when the shell exits because a required variable is unset. Only the caller resets it.
	MetUnsetVariable bool
	// SurvivesUnsetVariable keeps a session open after MetUnsetVariable, as at a prompt. A script on standard input must stop there.
	SurvivesUnsetVariable bool
	// FailedStatement is the most recent statement that made the shell exit under set -e.
	FailedStatement *syntax.Stmt
	// Interactive is true if a user types into the shell. Only interactive shells report job status.
	Interactive bool
	// History holds the commands that the user has typed, for the history builtin.
	History []string

	name            string   // the value of $0
	params          []string // the positional parameters $1, $2, ...
	functions       map[string]*function
	aliases         map[string]string
	options         options
	exitTrapCommand string // the command set with trap ... EXIT
	errTrapCommand  string // the command set with trap ... ERR
	traps           *traps
	process         *hardware.Process // the process whose main program this shell is, if any
	jobs            []*job
	parentJobs      []*job // the parent shell's jobs, which a subshell can list but not wait for
	lastJobPID      int    // $!, the PID of the last job
	pipeStatus      []int
	startTime       sim.Time // when the first command started, for $SECONDS; merely showing a prompt does not set it

	startedAsSh      bool            // the shell stands for sh, which is dash on Debian and Ubuntu
	secondsAtStart   int             // the value of $SECONDS at startTime; assigning to SECONDS sets both
	lastArgument     string          // $_, the last argument of the previous command
	scriptFile       string          // the script that the shell runs, or "" if its commands do not come from a file
	integerVariables map[string]bool // the variables that were declared with -i
}

// New returns a shell that runs in env and looks up programs with find.
func New(env *program.Environment, find func(name string) *program.Program) *Shell {
	return &Shell{Environment: env, FindProgram: find, name: "bash", traps: &traps{}, integerVariables: map[string]bool{},
		options: options{errexit: env.StopsAtFailure, pipefail: env.StopsAtFailure}}
}

// SetStopsAtFailure turns set -e and set -o pipefail on or off, for this shell and for shells started in its environment. If StopsAtFailure
// is already false, passing false does nothing, so options that the script set itself stay on.
func (s *Shell) SetStopsAtFailure(on bool) {
	if !on && !s.StopsAtFailure {
		return
	}
	s.StopsAtFailure = on
	s.options.errexit = on
	s.options.pipefail = on
}

// IsStopAtFailureActive reports whether SetStopsAtFailure is in effect, and the script has not turned it off with set +e.
func (s *Shell) IsStopAtFailureActive() bool { return s.StopsAtFailure && s.options.errexit }

// SetInterpreter records which shell is being simulated, such as /bin/sh or bash. Only bash defines the bash-specific variables and turns
// set -e off inside $(...).
func (s *Shell) SetInterpreter(name string) { s.startedAsSh = !strings.Contains(name, "bash") }

// isBash reports whether the shell stands for bash, and not for dash or BusyBox.
func (s *Shell) isBash() bool { return !s.startedAsSh && !s.UsesBusyBox }

// WithParams sets $0 and the positional parameters, and returns the shell.
func (s *Shell) WithParams(name string, params []string) *Shell {
	s.name, s.params = name, params
	return s
}

// Fork returns an independent copy of the shell with the same machine, directory, variables, functions and jobs.
func (s *Shell) Fork() *Shell {
	twin := *s
	twin.Environment = s.Clone()
	twin.functions, twin.aliases = maps.Clone(s.functions), maps.Clone(s.aliases)
	twin.integerVariables = maps.Clone(s.integerVariables)
	twin.jobs, twin.parentJobs = slices.Clone(s.jobs), slices.Clone(s.parentJobs)
	return &twin
}

// Run executes statements in process p and stores the exit status in LastExitStatus.
func (s *Shell) Run(p *sim.Proc, list []*syntax.Stmt, io program.Streams) {
	if s.startTime == 0 {
		s.startTime = p.Now()
	}
	r := &runner{Shell: s, proc: p, causeEventID: p.Kernel().Cause()}
	s.AbandonedLine = r.runLines(list, io.WithoutTerminationHooks()) != nil
	s.Exited = s.Exited || r.exiting && !r.abortCommandOnly
}

// HasExitTrap reports whether the shell has an EXIT trap that has not run yet.
func (s *Shell) HasExitTrap() bool { return s.exitTrapCommand != "" }

// RunExitTrap runs the shell's EXIT trap, if one is set.
func (s *Shell) RunExitTrap(p *sim.Proc, io program.Streams) {
	if text := s.exitTrapCommand; text != "" {
		status := s.LastExitStatus
		s.exitTrapCommand = ""
		r := &runner{Shell: s, proc: p, causeEventID: p.Kernel().Cause()}
		r.eval(text, io.WithoutTerminationHooks())
		if !r.exiting {
			s.LastExitStatus = status
		}
	}
}

// Execute runs a command in env on behalf of another program and returns its exit status. Shell functions and
// shell-only builtins are not available.
func (s *Shell) Execute(p *sim.Proc, env *program.Environment, args []string, io program.Streams) int {
	io = io.WithoutTerminationHooks()
	inner := New(env, s.FindProgram)
	r := &runner{Shell: inner, proc: p, causeEventID: p.Kernel().Cause()}
	if IsBuiltinAndProgram(args[0]) {
		r.runExpandedCommand(args, io)
	} else {
		r.runProgram(args, io)
	}
	s.OpenedNestedShell = inner.OpenedNestedShell
	return env.LastExitStatus
}

// IsBuiltinAndProgram reports whether name is a builtin of the interpreter that also exists as a standalone program.
func IsBuiltinAndProgram(name string) bool {
	return slices.Contains([]string{"test", "[", "kill"}, name)
}

// ExecAsMainProgram runs a command as the main program of the shell's process, like exec.
func (s *Shell) ExecAsMainProgram(p *sim.Proc, args []string, io program.Streams) int {
	s.MainProcess = s.process
	return s.Execute(p, s.Environment, args, io)
}

// subshell returns a runner for process p whose state changes do not affect r.
func (r *runner) subshell(p *sim.Proc) *runner {
	inner := *r.Shell
	inner.Environment = r.Clone()
	inner.functions, inner.aliases = maps.Clone(r.functions), maps.Clone(r.aliases)
	inner.integerVariables = maps.Clone(r.integerVariables)
	inner.parentJobs = append(r.parentJobs[:len(r.parentJobs):len(r.parentJobs)], r.jobs...)
	inner.jobs = nil
	inner.exitTrapCommand = ""
	if !r.options.errtrace {
		inner.errTrapCommand = ""
	}
	inner.Interactive = false
	inner.traps = &traps{}
	inner.process = nil
	sub := &runner{Shell: &inner, proc: p, causeEventID: r.causeEventID, conditionDepth: r.conditionDepth, frames: slices.Clone(r.frames)}
	if len(r.locals) > 0 { // the subshell is still inside a function, but has its own copy of the variables
		sub.locals = []map[string]savedVariable{maps.Clone(r.locals[len(r.locals)-1])}
	}
	return sub
}

// runToExit runs a statement as the entire body of a subshell, including the EXIT trap, and returns the exit status.
func (r *runner) runToExit(stmt *syntax.Stmt, io program.Streams) int {
	r.runStatement(stmt, io)
	r.RunExitTrap(r.proc, io)
	return r.LastExitStatus
}

package bash

import (
	"maps"
	"slices"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models bash 5.2 (bash(1)): scripts and their builtins. Leaves out: select, coprocesses, descriptors above 2, traps of
// other signals than SIGTERM, !N, most options of set and shopt.

// Shell is a bash: what it keeps from one command to the next.
type Shell struct {
	*program.Environment
	// Find returns the program of a name, nil if there is none.
	Find func(name string) *program.Program
	// Login is where a program, as ssh without a command, has led: what follows is typed there.
	Login *program.Login
	// Exited is set by exit, and by a failure under set -e.
	Exited bool
	// Prompt is true where a person types: jobs are told of.
	Prompt bool
	// Typed is what a person has typed here, for history.
	Typed []string

	name      string   // $0
	params    []string // $1 and on
	functions map[string]*syntax.Stmt
	aliases   map[string]string
	options   options
	onExit    string // trap ... EXIT
	onError   string // trap ... ERR
	traps     *traps
	process   *hardware.Process // whose main program this is; nil: of none
	jobs      []*job
	outer     []*job // those of the shell around a subshell: seen there, but not waited for
	started   int    // $!, the PID of the last job
	pipe      []int
	since     sim.Time // when its first command began, for SECONDS; whoever only looks at the prompt changes nothing
}

// New returns a shell in an environment that runs what find finds.
func New(env *program.Environment, find func(name string) *program.Program) *Shell {
	return &Shell{Environment: env, Find: find, name: "bash", traps: &traps{}}
}

// WithParams gives a shell its $0, $1 and on, and returns it.
func (s *Shell) WithParams(name string, params []string) *Shell {
	s.name, s.params = name, params
	return s
}

// Twin returns another shell in the same place, with the same directory, variables, functions and jobs. Neither sees
// what the other does from now on.
func (s *Shell) Twin() *Shell {
	twin := *s
	twin.Environment = s.Clone()
	twin.functions, twin.aliases = maps.Clone(s.functions), maps.Clone(s.aliases)
	twin.jobs, twin.outer = slices.Clone(s.jobs), slices.Clone(s.outer)
	return &twin
}

// Run runs statements as process p; the exit status is in Status then.
func (s *Shell) Run(p *sim.Proc, list []*syntax.Stmt, io program.Streams) {
	if s.since == 0 {
		s.since = p.Now()
	}
	r := &runner{Shell: s, proc: p, cause: p.Kernel().Cause()}
	r.statements(list, io)
	s.Exited = s.Exited || r.exiting && !r.stays
}

// End runs what trap has left for the end of the shell.
func (s *Shell) End(p *sim.Proc, io program.Streams) {
	if text := s.onExit; text != "" {
		status := s.Status
		s.onExit = ""
		r := &runner{Shell: s, proc: p, cause: p.Kernel().Cause()}
		r.eval(text, io)
		if !r.exiting {
			s.Status = status
		}
	}
}

// Execute runs a command for a program, in an environment: not a function, nor what only a shell can do.
func (s *Shell) Execute(p *sim.Proc, env *program.Environment, args []string, io program.Streams) int {
	inner := New(env, s.Find)
	r := &runner{Shell: inner, proc: p, cause: p.Kernel().Cause()}
	if slices.Contains([]string{"test", "[", "kill"}, args[0]) { // these builtins are programs, too
		r.execute(args, io)
	} else {
		r.program(args, io)
	}
	s.Login = inner.Login
	return env.Status
}

// Replace runs a command as the main program of the shell's process, as exec does.
func (s *Shell) Replace(p *sim.Proc, args []string, io program.Streams) int {
	s.MainProcess = s.process
	return s.Execute(p, s.Environment, args, io)
}

// subshell returns a runner that leaves nothing of what it does to this one, run by process p.
func (r *runner) subshell(p *sim.Proc) *runner {
	inner := *r.Shell
	inner.Environment = r.Clone()
	inner.functions, inner.aliases = maps.Clone(r.functions), maps.Clone(r.aliases)
	inner.outer = append(r.outer[:len(r.outer):len(r.outer)], r.jobs...)
	inner.jobs = nil
	inner.onExit = ""
	inner.Prompt = false
	inner.traps = &traps{}
	inner.process = nil
	sub := &runner{Shell: &inner, proc: p, cause: r.cause, tested: r.tested}
	if len(r.locals) > 0 { // still in a function, whose variables are copies now
		sub.locals = []map[string]saved{{}}
	}
	return sub
}

// run runs a statement in a subshell to its end and returns the exit status.
func (r *runner) run(stmt *syntax.Stmt, io program.Streams) int {
	r.statement(stmt, io)
	r.End(r.proc, io)
	return r.Status
}

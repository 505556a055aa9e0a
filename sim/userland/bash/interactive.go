package bash

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/userland/program"
)

// Models an interactive shell on a pseudo-terminal (bash 5.2, dash 0.5, BusyBox ash 1.36): the prompt, Ctrl-C and
// Ctrl-D. Leaves out: completion, history recall, and escapes in PS1.

// runInteractive runs the nested shell that a program has opened until it exits, and returns its exit status.
func (r *runner) runInteractive(login *program.NestedShell, name string, io program.Streams) int {
	shell, tty := New(login.Env, r.FindProgram), io.Stdin.TTY()
	shell.Interactive, shell.name = true, name
	if login.FindProgram != nil {
		shell.FindProgram = login.FindProgram
	}
	outer := tty.Interrupt
	defer func() { tty.Interrupt = outer }()
	for !shell.Exited && (login.IsAlive == nil || login.IsAlive()) {
		command := r.proc.Scope().Child("command")
		done := sim.NewFuture[bool]()
		tty.Interrupt = func() {
			command.Kill("interrupted")
			done.Resolve(false, nil)
		}
		command.Go("command", func(p *sim.Proc) {
			shell.readAndRunCommand(p, io)
			done.Resolve(true, nil)
		})
		if finished, _ := done.Await(r.proc, sim.NoTimeout); !finished { // cannot fail: there is no deadline
			shell.LastExitStatus = program.ExitInterrupted
			fmt.Fprintln(io.Stderr)
		}
		command.Kill("the command has ended")
		tty.ClearEOF()
		*shell.Budget = program.WorkBudget{BusyLoopWhenExceeded: shell.Budget.BusyLoopWhenExceeded}
	}
	shell.RunExitTrap(r.proc, io)
	return shell.LastExitStatus
}

// readAndRunCommand shows the prompt, reads one command and runs it.
func (s *Shell) readAndRunCommand(p *sim.Proc, io program.Streams) {
	s.ReportFinishedJobs(io)
	for text, prompt := "", cmp.Or(s.VarValue("PS1"), s.prompt()); ; prompt = "> " {
		fmt.Fprint(io.Stderr, prompt)
		line := io.Stdin.ReadLine(p)
		if line == "" {
			s.Exited = true
			fmt.Fprintln(io.Stderr)
			return
		}
		text += line
		file, err := Parse(text, s.Vars)
		switch {
		case strings.HasSuffix(text, "\\\n") || syntax.IsIncomplete(err):
			continue
		case err != nil:
			s.LastExitStatus = program.ExitUsage
			fmt.Fprintf(io.Stderr, "%s: %v\n", s.name, err)
		case len(file.Stmts) > 0:
			s.History = append(s.History, strings.TrimSuffix(text, "\n"))
			s.Run(p, file.Stmts, io)
		}
		return
	}
}

// prompt returns the default prompt of the shell.
func (s *Shell) prompt() string {
	sign, dir := "# ", s.Dir
	if s.User.UID != 0 {
		sign = "$ "
	}
	if rest, ok := strings.CutPrefix(dir+"/", program.HomeDir+"/"); ok {
		dir = path.Join("~", rest)
	}
	switch {
	case s.UsesBusyBox:
		return dir + " " + sign
	case path.Base(s.name) == "sh":
		return sign
	case s.User.UID != 0:
		return "I have no name!@" + s.VarValue("HOSTNAME") + ":" + dir + sign
	}
	return "root@" + s.VarValue("HOSTNAME") + ":" + dir + sign
}

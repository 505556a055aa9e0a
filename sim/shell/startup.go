package shell

import (
	"io"
	"slices"

	"ksim/sim"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// Models the startup files of an interactive bash on Ubuntu 24.04: ~/.bashrc and ~/.bash_aliases. As on Ubuntu, they do not affect
// scripts or ssh MACHINE COMMAND. Leaves out: the profiles of login shells; ksim prints a notice if one is changed.

// interactivePS1 is the value of PS1 while startup files are read. They test it to tell whether the shell is interactive.
const interactivePS1 = `\u@\h:\w\$ `

// startupFiles returns the files that the session has yet to read.
func (s *Session) startupFiles() []string {
	if !s.readsStartupFiles || s.Policy().StartupFiles != program.StartupFilesRun || s.ContainerToHostPath != nil {
		return nil
	}
	return slices.DeleteFunc([]string{".bash_aliases", ".bashrc", ".bash_profile", ".profile"}, func(name string) bool {
		return !s.Machine.Disk().Exists(HomeDir + "/" + name)
	})
}

// readStartupFiles runs the startup files, unless the session has already done so.
func (s *Session) readStartupFiles(p *sim.Proc, streams program.Streams) {
	if s.readsStartupFiles && s.Policy().StartupFiles == program.StartupFilesExportsOnly {
		s.importStartupExports(p)
	}
	files := s.startupFiles()
	s.readsStartupFiles = false
	for _, name := range files {
		if name == ".bash_profile" || name == ".profile" {
			s.Machine.ReportUnmodeled("~/"+name+" is not read", "a real login shell runs it; ksim reads ~/.bashrc")
			continue
		}
		s.AssignVar("PS1", interactivePS1)
		source, err := parseScript(". "+HomeDir+"/"+name, nil)
		sim.Assert(err == nil, "the command that reads a startup file does not parse: %v", err)
		s.Shell.Run(p, source.Stmts, streams)
		s.OpenedNestedShell = nil
	}
}

// importStartupExports copies the variables that the startup files export, such as KUBECONFIG, into the session. The files run in a
// separate shell that has no program.Grant and only a few harmless programs, so they cannot sleep or act on the cluster. Their
// functions and aliases are not imported.
func (s *Session) importStartupExports(p *sim.Proc) {
	harmless := []string{"basename", "cat", "cd", "dirname", "echo", "exit", "false", "hostname", "ls", "printf", "pwd", "true", "whoami"}
	reader := bash.New(program.NewEnvironment(s.Host, s.Machine), func(name string) *program.Program {
		if !slices.Contains(harmless, name) {
			return nil
		}
		return s.FindProgram(name)
	})
	reader.AssignVar("PS1", interactivePS1)
	silent := program.Streams{Stdin: program.NewPipeFromText(""), Stdout: io.Discard, Stderr: io.Discard}
	for _, name := range []string{".bash_aliases", ".bashrc"} {
		if s.Machine.Disk().Exists(HomeDir + "/" + name) {
			reader.RunScript(p, ". "+HomeDir+"/"+name, silent)
		}
	}
	for _, name := range reader.ExportedNames() {
		if name != "IFS" && name != "PWD" { // bash does not take these from its environment
			s.ExportVar(name, reader.VarValue(name))
		}
	}
}

// startNestedSession lets a session that has just been opened read its startup files before its first prompt.
func (s *Session) startNestedSession(p *sim.Proc, streams program.Streams) {
	nested := s.nestedSession
	if len(nested.startupFiles()) > 0 {
		nested.runRemote(p, streams, nil)
	}
	nested.readsStartupFiles = false
	if nested.closed {
		s.nestedSession = nil
		s.finishLogin(p, nested.login, streams)
	}
}

package bash

import (
	"fmt"
	"slices"

	"ksim/sim/userland/program"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// unmodeledVariables are variables that bash sets itself, and that are empty in ksim. Using one gives a notice.
var unmodeledVariables = []string{"BASHOPTS", "BASH_ALIASES", "BASH_ARGC", "BASH_ARGV", "BASH_ARGV0", "BASH_CMDS", "BASH_COMMAND",
	"BASH_EXECUTION_STRING", "BASH_LINENO", "BASH_SUBSHELL", "DIRSTACK", "GROUPS", "HISTCMD", "SHELLOPTS", "SRANDOM"}

// function is a shell function.
type function struct {
	body *syntax.Stmt
	file string // the file that defined the function, as BASH_SOURCE shows it
}

// callFrame is a running function, sourced file or script.
type callFrame struct {
	name string // this frame's entry in $FUNCNAME
	file string // this frame's entry in $BASH_SOURCE
}

// predefinedVariable returns a variable that the shell provides unless the script has set it. Any other variable is unset.
func (r *runner) predefinedVariable(name string) expand.Variable {
	if name == "PPID" {
		return intVariable(shellPID - 1)
	}
	if name == "PATH" {
		return stringVariable(program.DefaultPath)
	}
	if !r.isBash() {
		return expand.Variable{}
	}
	switch name {
	case "BASH":
		return stringVariable("/usr/bin/bash")
	case "BASH_VERSION":
		return stringVariable("5.2.21(1)-release") // as in Ubuntu 24.04
	case "BASH_VERSINFO":
		return listVariable("5", "2", "21", "1", "release", "x86_64-pc-linux-gnu")
	case "OSTYPE":
		return stringVariable("linux-gnu")
	case "HOSTTYPE":
		return stringVariable("x86_64")
	case "MACHTYPE":
		return stringVariable("x86_64-pc-linux-gnu")
	case "EPOCHREALTIME":
		now := r.Machine.Clock().Now()
		return stringVariable(fmt.Sprintf("%d.%06d", now.Unix(), now.Nanosecond()/1000))
	case "BASH_SOURCE":
		if _, files := r.callStack(); len(files) > 0 {
			return listVariable(files...)
		}
	case "FUNCNAME":
		if names, _ := r.callStack(); len(r.locals) > 0 {
			return listVariable(names...)
		}
	}
	return expand.Variable{}
}

// callStack returns the names and files of the running functions, sourced files and script, innermost first.
func (r *runner) callStack() (names, files []string) {
	for _, frame := range slices.Backward(r.frames) {
		names, files = append(names, frame.name), append(files, frame.file)
	}
	if r.scriptFile != "" {
		names, files = append(names, "main"), append(files, r.scriptFile)
	}
	return names, files
}

// currentFile returns the file whose commands are running, or "main" if they do not come from a file.
func (r *runner) currentFile() string {
	if _, files := r.callStack(); len(files) > 0 {
		return files[0]
	}
	return "main"
}

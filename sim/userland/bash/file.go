package bash

import (
	"fmt"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// tryRunFile runs the executable file that args[0] names, either by path or in program.LocalBinDir. It returns false if
// there is no file that the shell can run.
func (r *runner) tryRunFile(args []string, io program.Streams) bool {
	name, disk := args[0], r.Machine.Disk()
	path := r.PathOnMachine(name)
	if !strings.Contains(name, "/") {
		if r.Policy().PreferBuiltinPrograms && r.FindProgram(name) != nil {
			return false
		}
		path = program.LocalBinDir + name
	}
	content, _ := disk.Read(path)
	runs := disk.IsExecutable(path)
	script, kept := r.Environment.PinnedScript(path)
	if kept {
		content, runs = script.Text, script.Executable
	}
	if !runs {
		return false
	}
	switch file := content.(type) {
	case hardware.FileBytes:
		if !strings.HasPrefix(string(file), "#!") && strings.ContainsAny(string(file), "<\x00") {
			return false // probably an HTML page that was downloaded instead of the program
		}
		shell := New(r.CloneExported(), r.FindProgram).WithParams(name, args[1:])
		shell.SetStopsAtFailure(false) // a script file does not inherit set -e or pipefail
		if !kept {
			shell.RevokeGrantIfUntrusted()
		}
		if firstLine, _, _ := strings.Cut(string(file), "\n"); strings.HasPrefix(firstLine, "#!") {
			shell.SetInterpreter(firstLine)
		}
		shell.AttachMainProcess()
		r.LastExitStatus = shell.SetOptions(ShebangOptions(string(file)), io)
		if r.LastExitStatus == 0 {
			r.LastExitStatus = shell.RunScript(r.proc, string(file), io)
		}
		return true
	case program.Binary:
		return r.runBinaryFile(file, args, io)
	}
	return false
}

// runBinaryFile runs a file that holds a release binary such as kubelet or etcdctl. It returns false if the built-in
// program should run instead.
func (r *runner) runBinaryFile(file program.Binary, args []string, io program.Streams) bool {
	if len(args) == 2 && args[1] == "--version" {
		fmt.Fprintln(io.Stdout, file.Version())
		r.LastExitStatus = 0
		return true
	}
	if r.FindProgram(file.Program()) != nil {
		if !strings.Contains(args[0], "/") {
			return false // run the built-in program, which inspects the installed file itself
		}
		if program.NameFromBinPath(r.PathOnMachine(args[0])) != file.Program() {
			r.refuse(io, program.ExitNotExecutable, "%s: ksim runs %s only from %s", args[0], file.Program(),
				program.LocalBinDir)
			return true
		}
		r.runProgram(append([]string{file.Program()}, args[1:]...), io)
		return true
	}
	r.refuse(io, program.ExitNotExecutable,
		"%s: ksim runs %s as a service of its machine alone; typed, it knows --version", args[0], file.Program())
	return true
}

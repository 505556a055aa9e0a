package bash

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// resolveCommand returns the file that a command name stands for, and ksim's own program that runs unless that file is a script or a
// release binary. file is "" if the shell does not look at any file, and builtin is nil if there is no such program.
func (r *runner) resolveCommand(name string) (file string, builtin *program.Program) {
	builtin = r.FindProgram(name)
	if strings.Contains(name, "/") {
		return name, cmp.Or(builtin, r.builtinProgramAt(name))
	}
	if builtin != nil && (r.Policy().PreferBuiltinPrograms || isBuiltinOfRealBash(name) || program.IsPartOfShell(name)) {
		return "", builtin
	}
	if file, found := r.LookPath(name, builtin); found {
		return file, builtin
	}
	return "", nil
}

// builtinProgramAt returns the program of ksim that a path such as /usr/bin/kubectl stands for, or nil.
func (r *runner) builtinProgramAt(file string) *program.Program {
	dir, name := path.Split(r.Abs(file))
	builtin := r.FindProgram(name)
	if builtin == nil || program.IsPartOfShell(name) || r.ContainerToHostPath != nil { // a container's FindProgram accepts paths itself
		return nil
	}
	disk := r.Machine.Disk()
	switch content, err := disk.Read(dir + name); {
	case err != nil && !builtin.NeedsFile && isPackagedProgramPath(dir+name):
		return builtin
	case err == nil && disk.IsExecutable(dir+name) && hardware.IsBinary(content):
		return builtin
	}
	return nil
}

// isPackagedProgramPath reports whether file is in one of the directories into which a distribution installs programs.
func isPackagedProgramPath(file string) bool {
	return program.NameFromBinPath(file) != "" && !strings.HasPrefix(file, "/usr/local/")
}

// tryRunFile runs a script or a release binary, with args[0] as the name by which it was called. It returns false if the file is
// neither, or is not executable.
func (r *runner) tryRunFile(name string, args []string, io program.Streams) bool {
	path, disk := r.PathOnMachine(name), r.Machine.Disk()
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
		return r.runBinaryFile(file, path, args, io)
	}
	return false
}

// runBinaryFile runs a file that holds a release binary such as kubelet or etcdctl. It returns false if the built-in
// program should run instead. at is the file's path on the machine.
func (r *runner) runBinaryFile(file program.Binary, at string, args []string, io program.Streams) bool {
	wasFoundInPath := !strings.Contains(args[0], "/")
	if wasFoundInPath && program.HoldsBuiltinPrograms(path.Dir(at)) && r.FindProgram(args[0]) != nil {
		return false
	}
	if len(args) == 2 && args[1] == "--version" {
		fmt.Fprintln(io.Stdout, file.Version())
		r.LastExitStatus = 0
		return true
	}
	if r.FindProgram(file.Program()) != nil {
		if wasFoundInPath {
			if program.NameFromBinPath(at) == "" {
				r.Machine.ReportUnmodeled("the machine's own "+args[0]+" runs in place of "+at, "a real shell runs that file")
			}
			return false // run the built-in program, which inspects the installed file itself
		}
		if program.NameFromBinPath(at) != file.Program() {
			r.refuse(io, program.ExitNotExecutable, "%s: ksim runs %s only from %s", args[0], file.Program(),
				program.LocalBinDir)
			return true
		}
		return false
	}
	r.refuse(io, program.ExitNotExecutable,
		"%s: ksim runs %s as a service of its machine alone; typed, it knows --version", args[0], file.Program())
	return true
}

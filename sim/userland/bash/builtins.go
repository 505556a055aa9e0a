package bash

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/expand"

	"ksim/sim"
	"ksim/sim/userland/program"
)

// builtinFunc implements a builtin that needs access to the interpreter. It returns the exit status.
type builtinFunc func(r *runner, args []string, io program.Streams) int

// unmodeledBuiltins are the builtins of bash that ksim refuses.
var unmodeledBuiltins = []string{"bind", "builtin", "caller", "compgen", "dirs", "disown", "enable", "fc", "getopts", "logout", "popd",
	"pushd", "suspend", "times", "ulimit", "umask"}

// findBuiltin returns the builtin that implements a command, or nil if the command is an external program.
func findBuiltin(args []string) builtinFunc {
	switch args[0] {
	case "break", "continue":
		return (*runner).breakOrContinue
	case "return":
		return (*runner).returnBuiltin
	case "shift":
		return (*runner).shift
	case "set":
		return (*runner).setBuiltin
	case "shopt":
		return (*runner).shopt
	case "unset":
		return (*runner).unset
	case "read":
		return (*runner).read
	case "mapfile", "readarray":
		return (*runner).mapfile
	case "eval":
		return func(r *runner, args []string, io program.Streams) int {
			r.eval(strings.Join(args[1:], " "), io)
			return r.LastExitStatus
		}
	case "source", ".":
		return (*runner).source
	case "exec":
		return (*runner).exec
	case "command", "type":
		return (*runner).typeOrCommandBuiltin
	case "hash":
		return (*runner).hashBuiltin
	case "trap":
		return (*runner).trap
	case "alias", "unalias":
		return (*runner).alias
	case "complete", "compopt": // ignored: ksim's prompt has its own fixed completion
		return func(*runner, []string, program.Streams) int { return 0 }
	case "[", "test":
		return (*runner).testBuiltin
	case ":":
		return func(*runner, []string, program.Streams) int { return 0 }
	case "history":
		return (*runner).history
	case "jobs":
		return (*runner).listJobs
	case "fg", "bg":
		return (*runner).resumeJob
	case "kill":
		return (*runner).kill
	case "wait": // wait with a duration or condition is ksim's own command, not the builtin
		if len(args) == 1 || args[1] == "-n" || strings.HasPrefix(args[1], "%") ||
			strings.Trim(args[1], "0123456789") == "" {
			return (*runner).wait
		}
	}
	return nil
}

// IsBuiltin reports whether the interpreter itself implements the named command.
func IsBuiltin(name string) bool { return findBuiltin([]string{name}) != nil }

// isBuiltinOfRealBash is like IsBuiltin, but includes the builtins that ksim implements as programs.
func isBuiltinOfRealBash(name string) bool {
	return IsBuiltin(name) || slices.Contains([]string{"cd", "echo", "exit", "export", "pwd", "printf", "true", "false"}, name)
}

// Builtins returns help entries for the interpreter's builtins. Their Run fields are nil.
func Builtins() []*program.Program {
	var list []*program.Program
	for _, b := range [][3]string{
		{"set", "set [-e] [-u] [-x] [-f] [-o pipefail] [-- ARG...]", "set options of the shell, and $1, $2 ..."},
		{"shopt", "shopt [-s|-u] nullglob|dotglob|globstar", "more options: what * matches"},
		{"read", "read [-r] [-a ARRAY] [-p PROMPT] [NAME...]", "read a line of input into variables"},
		{"mapfile", "mapfile [-t] [ARRAY]", "read lines of input into an array"},
		{"unset", "unset [-f] NAME...", "remove variables and functions"},
		{"test", "test EXPRESSION", "compare texts and numbers, test files; also [ ] and [[ ]]"},
		{"[", "[ EXPRESSION ]", "the same as test"},
		{"eval", "eval TEXT...", "run a text as a command"},
		{"source", "source FILE [ARG...]", "run a file's commands in this shell; also  . FILE"},
		{".", ". FILE [ARG...]", "the same as source"},
		{"exec", "exec COMMAND...", "run a command in place of the shell"},
		{"command", "command [-v] NAME...", "run a program, not a function; or show what a name refers to"},
		{"type", "type NAME...", "show what a name refers to"},
		{"hash", "hash [-r] [NAME...]", "fail if there is no such program"},
		{"trap", "trap COMMAND EXIT|ERR|TERM", "run something at the end, when a command fails, or at a signal"},
		{"history", "history [-c] [N]", "list the commands typed so far"},
		{"alias", "alias [NAME=TEXT...]", "define a short name for a command"},
		{"unalias", "unalias NAME...", "remove an alias"},
		{"complete", "complete ...", "accepted and ignored: the prompt completes by itself"},
		{"compopt", "compopt ...", "accepted, as complete"},
		{"jobs", "jobs [-l] [-p] [-r]", "list the jobs that run in the background"},
		{"fg", "fg [%N]", "bring a job to the foreground"},
		{"bg", "bg [%N]", "continue a stopped job in the background"},
		{"kill", "kill [-SIGNAL] PID|%N...", "end a process or a job"},
		{"break", "break [N]", "leave a loop"},
		{"continue", "continue [N]", "continue with the next round of a loop"},
		{"return", "return [STATUS]", "leave a function"},
		{"shift", "shift [N]", "drop $1"},
		{":", ":", "do nothing, successfully"},
	} {
		list = append(list, &program.Program{Name: b[0], Usage: b[1], Help: b[2]})
	}
	return list
}

func (r *runner) reportInvalidOption(io program.Streams, name, option, usage string) int {
	r.refuse(io, program.ExitUsage, "%s: %s: invalid option, or one that is not modelled by ksim", name, option)
	fmt.Fprintf(io.Stderr, "%s: usage: %s\n", name, usage)
	return program.ExitUsage
}

// numericArgument returns a builtin's numeric argument, or fallback if there is none. If the argument is invalid, it
// prints an error and returns false.
func (r *runner) numericArgument(args []string, fallback int, io program.Streams) (int, bool) {
	if len(args) < 2 {
		return fallback, true
	}
	n, err := strconv.Atoi(args[1])
	if err != nil {
		r.fail(io, program.ExitUsage, "%s: %s: numeric argument required", args[0], args[1])
	}
	return n, err == nil
}

func (r *runner) breakOrContinue(args []string, io program.Streams) int {
	n, ok := r.numericArgument(args, 1, io)
	switch {
	case !ok:
		return program.ExitUsage
	case r.loopDepth == 0:
		r.fail(io, 0, "%s: only meaningful in a `for', `while', or `until' loop", args[0])
		return 0
	}
	r.loopsToExit = min(n, r.loopDepth)
	r.continuingLoop = args[0] == "continue"
	if r.continuingLoop {
		r.loopsToExit--
	}
	return 0
}

func (r *runner) returnBuiltin(args []string, io program.Streams) int {
	if len(r.locals) == 0 && r.sourceDepth == 0 {
		r.fail(io, 1, "return: can only `return' from a function or sourced script")
		return 1
	}
	status, ok := r.numericArgument(args, r.LastExitStatus, io)
	r.returning = true
	if ok {
		return status & 255
	}
	return program.ExitUsage
}

func (r *runner) shift(args []string, io program.Streams) int {
	n, ok := r.numericArgument(args, 1, io)
	if !ok || n < 0 || n > len(r.params) {
		return 1
	}
	r.params = r.params[n:]
	return 0
}

func (r *runner) unset(args []string, io program.Streams) int {
	for _, name := range args[1:] {
		switch array, index, isElement := r.splitArrayElement(name); {
		case name == "-v" || name == "-f":
		case r.Vars[name].ReadOnly:
			r.fail(io, 1, "unset: %s: cannot unset: readonly variable", name)
			return 1
		case isElement && r.Vars[array].Kind == expand.Associative:
			delete(r.Vars[array].Map, index)
		case isElement:
			r.refuse(io, 1, "unset: elements of indexed arrays are not modelled by ksim")
			return 1
		case args[1] != "-f" && (r.Vars[name].Declared() || r.integerVariables[name]):
			delete(r.Vars, name)
			delete(r.integerVariables, name)
		default:
			delete(r.functions, name)
		}
	}
	return 0
}

// eval parses text and runs it in the current shell.
func (r *runner) eval(text string, io program.Streams) {
	file, err := Parse(text, r.Vars)
	if err != nil {
		r.fail(io, program.ExitUsage, "%v", err)
		return
	}
	if len(file.Stmts) == 0 {
		r.LastExitStatus = 0
	}
	r.runLines(file.Stmts, io)
}

func (r *runner) source(args []string, io program.Streams) int {
	if len(args) < 2 {
		r.fail(io, program.ExitUsage, "%s: filename argument required", args[0])
		return program.ExitUsage
	}
	data, err := r.Machine.Disk().ReadFile(r.PathOnMachine(args[1]))
	if script, kept := r.Environment.PinnedScript(r.PathOnMachine(args[1])); kept {
		data, err = script.Text, nil
	} else if err == nil {
		r.RevokeGrantIfUntrusted() // The shell stays distrusted after the sourced file ends, because the file can define functions, aliases and traps.
	}
	if err != nil {
		r.fail(io, 1, "%s: No such file or directory", args[1])
		return 1
	}
	params := r.params
	if len(args) > 2 {
		r.params = args[2:]
	}
	r.sourceDepth++
	r.frames = append(r.frames, callFrame{name: "source", file: args[1]})
	r.eval(string(data), io)
	r.frames = r.frames[:len(r.frames)-1]
	r.sourceDepth--
	r.params, r.returning = params, false
	return r.LastExitStatus
}

// RunScript runs text as a complete script, including its EXIT trap, and returns the exit status.
func (s *Shell) RunScript(p *sim.Proc, text string, io program.Streams) int {
	if s.startTime == 0 {
		s.startTime = p.Now()
	}
	path := s.PathOnMachine(s.name)
	if _, pinned := s.PinnedScript(path); s.name != "bash" && (pinned || s.Machine.Disk().Exists(path)) { // $0 names the script
		s.scriptFile = s.name
	}
	r := &runner{Shell: s, proc: p, causeEventID: p.Kernel().Cause()}
	r.eval(text, io.WithoutTerminationHooks())
	s.RunExitTrap(p, io)
	return s.LastExitStatus
}

func (r *runner) history(args []string, io program.Streams) int {
	from := 0
	if len(args) > 1 {
		last, err := strconv.Atoi(args[1])
		switch {
		case args[1] == "-c":
			r.History = nil
		case err != nil:
			return r.reportInvalidOption(io, "history", args[1], "history [-c] [N]")
		}
		from = max(0, len(r.History)-last)
	}
	for i, line := range r.History[from:] {
		fmt.Fprintf(io.Stdout, "%5d  %s\n", from+i+1, line)
	}
	return 0
}

var errExecWithoutCommand = sim.Refusalf("exec with redirections alone is not modelled by ksim; put the commands in { } > FILE")

func (r *runner) exec(args []string, io program.Streams) int {
	if len(args) < 2 {
		r.fail(io, program.ExitUsage, "%v", errExecWithoutCommand)
		return program.ExitUsage
	}
	r.MainProcess = r.Shell.process
	r.runProgram(args[1:], io)
	r.MainProcess = nil
	r.exiting = true
	return r.LastExitStatus
}

// typeOrCommandBuiltin implements the type and command builtins.
func (r *runner) typeOrCommandBuiltin(args []string, io program.Streams) int {
	names, short := args[1:], args[0] == "command"
	if short && len(names) > 0 && names[0] != "-v" && names[0] != "-V" {
		if run := findBuiltin(names); run != nil {
			return run(r, names, io)
		}
		r.runProgram(names, io)
		return r.LastExitStatus
	}
	if short && len(names) > 0 {
		short, names = names[0] == "-v", names[1:]
	}
	word := !short && len(names) > 0 && names[0] == "-t"
	if word {
		names = names[1:]
	}
	status := 0
	for _, name := range names {
		what, text := r.describeCommand(name)
		switch {
		case word && what == "":
			status = 1
		case word:
			fmt.Fprintln(io.Stdout, typeBuiltinCategory(what))
		case what == "":
			status = 1
			if !short {
				r.fail(io, 1, "%s: %s: not found", args[0], name)
			}
		case short:
			fmt.Fprintln(io.Stdout, text)
		default:
			fmt.Fprintf(io.Stdout, "%s is %s\n", name, what)
		}
	}
	return status
}

// typeBuiltinCategory converts a command description to the word that type -t prints: alias, keyword, function, builtin or
// file.
func typeBuiltinCategory(what string) string {
	for _, word := range [...]string{"alias", "keyword", "function", "builtin"} {
		if strings.Contains(what, word) && !strings.HasPrefix(what, "/") {
			return word
		}
	}
	return "file"
}

// describeCommand returns how type describes a name and what command -v prints for it. Both are empty for an unknown
// name.
func (r *runner) describeCommand(name string) (what, text string) {
	switch {
	case r.aliases[name] != "":
		return "aliased to `" + r.aliases[name] + "'", "alias " + name + "='" + r.aliases[name] + "'"
	case r.functions[name] != nil:
		return "a function", name
	case isBuiltinOfRealBash(name):
		return "a shell builtin", name
	}
	if file, found := r.LookPath(name, r.FindProgram(name)); found {
		return file, file
	}
	return "", ""
}

// trap implements the trap builtin for EXIT, ERR and signals.
func (r *runner) trap(args []string, io program.Streams) int {
	if len(args) > 1 && args[1] == "--" {
		args = args[1:]
	}
	if len(args) == 2 && !strings.HasPrefix(args[1], "-") { // a signal without an action resets the trap
		args = []string{"trap", "-", args[1]}
	}
	if len(args) < 3 {
		r.fail(io, program.ExitUsage, "trap: usage: trap COMMAND EXIT|ERR|TERM")
		return program.ExitUsage
	}
	text := args[1]
	if text == "-" {
		text = ""
	}
	status := 0
	for _, name := range args[2:] {
		name = signalName(name)
		switch name {
		case "EXIT", "0":
			r.exitTrapCommand = text
		case "ERR":
			r.errTrapCommand = text
		default:
			if !r.setSignalTrap(name, args[1]) {
				r.refuse(io, 1, "trap: %s: invalid signal specification, or one that is not modelled by ksim", name)
				status = 1
			}
		}
	}
	return status
}

// alias implements alias and unalias. Aliases also apply in scripts, because ksim runs typed commands as scripts.
func (r *runner) alias(args []string, io program.Streams) int {
	status := 0
	if len(args) == 1 {
		for _, name := range slices.Sorted(maps.Keys(r.aliases)) {
			fmt.Fprintf(io.Stdout, "alias %s='%s'\n", name, r.aliases[name])
		}
	}
	for _, arg := range args[1:] {
		name, text, sets := strings.Cut(arg, "=")
		was, known := r.aliases[name]
		switch {
		case args[0] == "unalias" && known:
			delete(r.aliases, name)
		case sets && args[0] == "alias":
			if r.aliases == nil {
				r.aliases = map[string]string{}
			}
			r.aliases[name] = text
		case known:
			fmt.Fprintf(io.Stdout, "alias %s='%s'\n", name, was)
		default:
			r.fail(io, 1, "%s: %s: not found", args[0], name)
			status = 1
		}
	}
	return status
}

// hashBuiltin checks that the named commands exist. The shell does not cache locations, so -r is a no-op.
func (r *runner) hashBuiltin(args []string, io program.Streams) (status int) {
	for _, name := range args[1:] {
		if what, _ := r.describeCommand(name); what == "" && name != "-r" {
			r.fail(io, 1, "hash: %s: not found", name)
			status = 1
		}
	}
	return status
}

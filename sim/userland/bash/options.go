package bash

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/userland/program"
)

// options holds the shell options controlled by set and shopt.
type options struct {
	allexport, errexit, errtrace, nounset, pipefail, xtrace, noglob bool
	nullglob, dotglob, globstar, inheritErrexit                     bool
}

// lookup returns a pointer to the option with the given letter or long name, or nil if it is not supported.
func (o *options) lookup(name string) *bool {
	switch name {
	case "a", "allexport":
		return &o.allexport
	case "e", "errexit":
		return &o.errexit
	case "E", "errtrace":
		return &o.errtrace
	case "u", "nounset":
		return &o.nounset
	case "x", "xtrace":
		return &o.xtrace
	case "f", "noglob":
		return &o.noglob
	case "pipefail":
		return &o.pipefail
	}
	return nil
}

// enabledLetters returns the value of $-, the letters of the enabled options.
func (o *options) enabledLetters() string {
	all := ""
	for _, letter := range []string{"a", "e", "f", "u", "x", "E"} {
		if *o.lookup(letter) {
			all += letter
		}
	}
	return all
}

const setBuiltinUsage = "set [-aefuxE] [-o allexport|errexit|errtrace|noglob|nounset|pipefail|xtrace] [--] [arg ...]"

// Invocation is the command line of a shell (bash(1), OPTIONS).
type Invocation struct {
	HasCommandFlag       bool     // -c: the first operand is the script
	ReadsScriptFromStdin bool     // -s: the script is read from standard input, and all operands are its arguments
	Login                bool     // -l or --login
	Options              []string // options to pass to the set builtin, such as -e and -o pipefail
	Operands             []string
}

// ignoredOptions are accepted but have no effect, because ksim's shell reads no startup files and has no line editing.
var ignoredOptions = []string{"--noprofile", "--norc", "--noediting", "--posix"}

// ParseInvocation parses the arguments that follow the name of a shell. Unknown options are left in Options, so that
// Shell.SetOptions reports them.
func ParseInvocation(args []string) Invocation {
	var in Invocation
	for len(args) > 0 && (strings.HasPrefix(args[0], "-") || strings.HasPrefix(args[0], "+")) {
		option := args[0]
		args = args[1:]
		if option == "-" || option == "--" {
			break
		}
		switch {
		case option == "--login":
			in.Login = true
		case slices.Contains(ignoredOptions, option):
		case strings.HasPrefix(option, "--"):
			in.Options = append(in.Options, option)
		default:
			args = in.addShortOptions(option, args)
		}
	}
	in.Operands = args
	return in
}

// addShortOptions parses a group of options such as -euo. Each o consumes the next argument; the remaining arguments are
// returned.
func (in *Invocation) addShortOptions(group string, args []string) []string {
	sign := group[:1]
	for _, letter := range group[1:] {
		switch {
		case letter == 'c':
			in.HasCommandFlag = true
		case letter == 's':
			in.ReadsScriptFromStdin = true
		case letter == 'l':
			in.Login = true
		case letter == 'i': // ignored: standard input determines whether a shell is interactive
		case letter == 'o' && len(args) > 0:
			in.Options = append(in.Options, sign+"o", args[0])
			args = args[1:]
		default:
			in.Options = append(in.Options, sign+string(letter))
		}
	}
	return args
}

// ShebangOptions returns the options on a script's first line, such as -e in #!/bin/sh -e. Unsupported options are
// omitted.
func ShebangOptions(script string) []string {
	line, _, _ := strings.Cut(script, "\n")
	line, found := strings.CutPrefix(line, "#!")
	words := strings.Fields(line)
	if !found || len(words) != 2 || !strings.HasSuffix(words[0], "sh") {
		return nil
	}
	return slices.DeleteFunc(ParseInvocation(words[1:]).Options, func(option string) bool {
		return new(options).lookup(option[1:]) == nil
	})
}

// SetOptions applies the options of an Invocation and returns the exit status of the set builtin.
func (s *Shell) SetOptions(options []string, io program.Streams) int {
	if len(options) == 0 {
		return 0
	}
	r := &runner{Shell: s}
	return r.setBuiltin(append([]string{"set"}, options...), io)
}

func (r *runner) setBuiltin(args []string, io program.Streams) int {
	if len(args) == 1 {
		for _, name := range slices.Sorted(maps.Keys(r.Vars)) {
			if v := r.Vars[name]; v.Set {
				quoted, _ := syntax.Quote(v.String(), syntax.LangBash) // cannot fail: variables never contain NUL bytes
				fmt.Fprintf(io.Stdout, "%s=%s\n", name, quoted)
			}
		}
		return 0
	}
	for i := 1; i < len(args); i++ {
		arg := args[i]
		if arg == "--" || arg == "-" || len(arg) < 2 || arg[0] != '-' && arg[0] != '+' {
			if arg == "--" || arg == "-" {
				i++
			}
			r.params = slices.Clone(args[i:])
			return 0
		}
		for _, letter := range arg[1:] {
			name := string(letter)
			if letter == 'o' && i+1 < len(args) {
				i++
				name = args[i]
			}
			option := r.options.lookup(name)
			if option == nil {
				return r.reportInvalidOption(io, "set", arg[:1]+name, setBuiltinUsage)
			}
			*option = arg[0] == '-'
			r.ExportsAssignments = r.options.allexport
		}
	}
	return 0
}

func (r *runner) shopt(args []string, io program.Streams) int {
	if len(args) < 3 || args[1] != "-s" && args[1] != "-u" {
		r.fail(io, program.ExitUsage, "shopt: usage: shopt -s|-u nullglob|dotglob|globstar|inherit_errexit")
		return program.ExitUsage
	}
	for _, name := range args[2:] {
		option := map[string]*bool{"nullglob": &r.options.nullglob, "dotglob": &r.options.dotglob,
			"globstar": &r.options.globstar, "inherit_errexit": &r.options.inheritErrexit}[name]
		switch {
		case option != nil:
			*option = args[1] == "-s"
		case name != "extglob" && name != "expand_aliases": // these two options are always enabled
			r.refuse(io, 1, "shopt: %s: invalid shell option name, or one that is not modelled by ksim", name)
			return 1
		}
	}
	return 0
}

// read implements the read builtin, which reads one line into variables. It returns 1 at EOF.
func (r *runner) read(args []string, io program.Streams) int {
	raw := false
	array := ""
	names := args[1:]
	for len(names) > 0 && strings.HasPrefix(names[0], "-") {
		switch option := names[0]; {
		case option == "-r" || option == "-s":
			raw = raw || option == "-r"
		case (option == "-a" || option == "-ra" || option == "-p" || option == "-rp") && len(names) > 1:
			raw = raw || option[1] == 'r'
			names = names[1:]
			if strings.HasSuffix(option, "a") { // the prompt of -p is ignored, because it is only shown on a terminal
				array = names[0]
			}
		default:
			return r.reportInvalidOption(io, "read", option, "read [-r] [-a ARRAY] [-p PROMPT] [NAME...]")
		}
		names = names[1:]
	}
	line := io.Stdin.ReadLine(r.proc)
	text, whole := strings.CutSuffix(line, "\n")
	for !raw && whole && strings.HasSuffix(text, `\`) && !strings.HasSuffix(text, `\\`) {
		var more string
		more, whole = strings.CutSuffix(io.Stdin.ReadLine(r.proc), "\n")
		text = strings.TrimSuffix(text, `\`) + more
	}
	separators := " \t\n"
	if ifs := r.Vars["IFS"]; ifs.Set {
		separators = ifs.String()
	}
	switch {
	case array != "":
		r.Vars[array] = expand.Variable{Set: true, Kind: expand.Indexed, List: splitLine(text, separators, -1, raw)}
	case len(names) == 0:
		r.AssignVar("REPLY", strings.Join(splitLine(text, "", 1, raw), ""))
	default:
		fields := splitLine(text, separators, len(names), raw)
		for i, name := range names {
			if i < len(fields) {
				r.AssignVar(name, fields[i])
			} else {
				r.AssignVar(name, "")
			}
		}
	}
	if !whole {
		return 1
	}
	return 0
}

// mapfile implements the mapfile builtin, which reads all input lines into an array.
func (r *runner) mapfile(args []string, io program.Streams) int {
	name, trim := "MAPFILE", false
	for _, arg := range args[1:] {
		switch {
		case arg == "-t":
			trim = true
		case strings.HasPrefix(arg, "-"):
			return r.reportInvalidOption(io, args[0], arg, args[0]+" [-t] [ARRAY]")
		default:
			name = arg
		}
	}
	lines := []string{}
	for line := io.Stdin.ReadLine(r.proc); line != ""; line = io.Stdin.ReadLine(r.proc) {
		if trim {
			line = strings.TrimSuffix(line, "\n")
		}
		lines = append(lines, line)
	}
	r.Vars[name] = expand.Variable{Set: true, Kind: expand.Indexed, List: lines}
	return 0
}

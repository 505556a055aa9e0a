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

// options are those of set and shopt.
type options struct {
	errexit, nounset, pipefail, xtrace, noglob bool
	nullglob, dotglob, globstar                bool
}

// option is an option by its letter or its long name; nil: there is none here.
func (o *options) option(name string) *bool {
	switch name {
	case "e", "errexit":
		return &o.errexit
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

// flags returns $-.
func (o *options) flags() string {
	all := ""
	for _, letter := range []string{"e", "f", "u", "x"} {
		if *o.option(letter) {
			all += letter
		}
	}
	return all
}

const setUsage = "set [-efux] [-o errexit|noglob|nounset|pipefail|xtrace] [--] [arg ...]"

// Invocation is the command line of a shell (bash(1), OPTIONS).
type Invocation struct {
	Command  bool     // -c: the first operand is the script
	Stdin    bool     // -s: the script is the standard input, and all operands are its arguments
	Login    bool     // -l or --login
	Options  []string // the options that the builtin set takes, such as -e and -o pipefail
	Operands []string
}

// ignoredOptions change nothing here: ksim's shell reads no startup files and has no line editing.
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
			args = in.addLetters(option, args)
		}
	}
	in.Operands = args
	return in
}

// addLetters adds a group of options such as -euo. Each o takes the next argument; the remaining ones are returned.
func (in *Invocation) addLetters(group string, args []string) []string {
	sign := group[:1]
	for _, letter := range group[1:] {
		switch {
		case letter == 'c':
			in.Command = true
		case letter == 's':
			in.Stdin = true
		case letter == 'l':
			in.Login = true
		case letter == 'i': // whether a shell is interactive follows from its standard input
		case letter == 'o' && len(args) > 0:
			in.Options = append(in.Options, sign+"o", args[0])
			args = args[1:]
		default:
			in.Options = append(in.Options, sign+string(letter))
		}
	}
	return args
}

// ShebangOptions returns the options in the first line of a script, such as -e in #!/bin/sh -e. Options that ksim's
// shell lacks are left out.
func ShebangOptions(script string) []string {
	line, _, _ := strings.Cut(script, "\n")
	line, found := strings.CutPrefix(line, "#!")
	words := strings.Fields(line)
	if !found || len(words) != 2 || !strings.HasSuffix(words[0], "sh") {
		return nil
	}
	return slices.DeleteFunc(ParseInvocation(words[1:]).Options, func(option string) bool {
		return new(options).option(option[1:]) == nil
	})
}

// SetOptions applies the options of an Invocation. It returns the exit status of the builtin set.
func (s *Shell) SetOptions(options []string, io program.Streams) int {
	if len(options) == 0 {
		return 0
	}
	r := &runner{Shell: s}
	return r.set(append([]string{"set"}, options...), io)
}

func (r *runner) set(args []string, io program.Streams) int {
	if len(args) == 1 {
		for _, name := range slices.Sorted(maps.Keys(r.Vars)) {
			if v := r.Vars[name]; v.Set {
				quoted, _ := syntax.Quote(v.String(), syntax.LangBash) // cannot fail: no text has a zero byte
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
			option := r.options.option(name)
			if option == nil {
				return r.usage(io, "set", arg[:1]+name, setUsage)
			}
			*option = arg[0] == '-'
		}
	}
	return 0
}

func (r *runner) shopt(args []string, io program.Streams) int {
	if len(args) < 3 || args[1] != "-s" && args[1] != "-u" {
		r.fail(io, program.ExitUsage, "shopt: usage: shopt -s|-u nullglob|dotglob|globstar")
		return program.ExitUsage
	}
	for _, name := range args[2:] {
		option := map[string]*bool{"nullglob": &r.options.nullglob, "dotglob": &r.options.dotglob,
			"globstar": &r.options.globstar}[name]
		switch {
		case option != nil:
			*option = args[1] == "-s"
		case name != "extglob" && name != "expand_aliases": // these are on
			r.fail(io, 1, "shopt: %s: invalid shell option name, or one that is not modelled by ksim", name)
			return 1
		}
	}
	return 0
}

// read takes a line of the input; its status is 1 at the end.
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
			if strings.HasSuffix(option, "a") { // a prompt is for terminals
				array = names[0]
			}
		default:
			return r.usage(io, "read", option, "read [-r] [-a ARRAY] [-p PROMPT] [NAME...]")
		}
		names = names[1:]
	}
	line := io.Stdin.Line(r.proc)
	text, whole := strings.CutSuffix(line, "\n")
	for !raw && whole && strings.HasSuffix(text, `\`) && !strings.HasSuffix(text, `\\`) {
		var more string
		more, whole = strings.CutSuffix(io.Stdin.Line(r.proc), "\n")
		text = strings.TrimSuffix(text, `\`) + more
	}
	config := r.config(io)
	switch {
	case array != "":
		r.Vars[array] = expand.Variable{Set: true, Kind: expand.Indexed,
			List: append([]string{}, expand.ReadFields(config, text, -1, raw)...)}
	case len(names) == 0:
		r.Assign("REPLY", text)
	default:
		fields := expand.ReadFields(config, text, len(names), raw)
		for i, name := range names {
			if i < len(fields) {
				r.Assign(name, fields[i])
			} else {
				r.Assign(name, "")
			}
		}
	}
	if !whole {
		return 1
	}
	return 0
}

// mapfile takes all lines of the input.
func (r *runner) mapfile(args []string, io program.Streams) int {
	name, trim := "MAPFILE", false
	for _, arg := range args[1:] {
		switch {
		case arg == "-t":
			trim = true
		case strings.HasPrefix(arg, "-"):
			return r.usage(io, args[0], arg, args[0]+" [-t] [ARRAY]")
		default:
			name = arg
		}
	}
	lines := []string{}
	for line := io.Stdin.Line(r.proc); line != ""; line = io.Stdin.Line(r.proc) {
		if trim {
			line = strings.TrimSuffix(line, "\n")
		}
		lines = append(lines, line)
	}
	r.Vars[name] = expand.Variable{Set: true, Kind: expand.Indexed, List: lines}
	return 0
}

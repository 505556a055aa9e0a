package shellutils

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// Models env, nohup and timeout (coreutils 9), xargs (findutils 4.9) and watch (procps 4): programs that run other
// programs. Leaves out: xargs -P, and the full-screen display of watch, which instead prints the output whenever
// it changes.

func wrapperPrograms() []*program.Program {
	return []*program.Program{
		{Name: "env", Usage: "env [-u NAME] [NAME=VALUE] [COMMAND...]", Help: "show or set environment variables",
			Run: env},
		{Name: "timeout", Usage: "timeout [-s SIGNAL] [-k TIME] TIME COMMAND...",
			Help: "run a command, and end it after that time", Run: timeout},
		{Name: "nohup", Usage: "nohup COMMAND... [&]", Help: "run a command that outlives the terminal", Run: nohup},
		{Name: "watch", Usage: "watch [-n SECONDS] [-t] [-g] COMMAND...", Help: "run a command again and again", Run: watch},
		{Name: "bash", Usage: "bash [-e] [-u] [-x] [-l] [-c SCRIPT | -s | FILE] [ARG...]",
			Help: "run a script, or type in another shell until exit", Run: runBash},
		{Name: "sh", Usage: "sh [-e] [-u] [-x] [-c SCRIPT | -s | FILE] [ARG...]", Help: "the same as bash", Run: runBash},
		{Name: "sudo", Usage: "sudo [-E] [-i | -s] [NAME=VALUE...] [COMMAND...]",
			Help: "run a command as root; every user here is root", Run: sudo},
		{Name: "su", Usage: "su [-] [root] [-c SCRIPT]", Help: "open a shell as root; every user here is root", Run: su},
		{Name: "xargs", Usage: "xargs [-n N] [-l] [-I WORD] [-0] [-r] [-t] COMMAND...",
			Help: "run a command with arguments from its input", Run: xargs},
	}
}

// exitWrapperFailed is the exit status of env, nohup and timeout when their own arguments are invalid.
const exitWrapperFailed = 125

// isRunnable reports whether name is a known program, a file in PATH, or a path that may refer to a script. If not, it calls
// ReportMissingCommand.
func isRunnable(c *program.Call, name string) bool {
	command := c.FindProgram(name)
	if command != nil && command.Run != nil || strings.Contains(name, "/") {
		return true
	}
	if _, found := c.Env.LookPath(name, nil); found {
		return true
	}
	c.Env.ReportMissingCommand(name, c.FindProgram)
	return false
}

// parseWrapperFlags parses the flags of a wrapper program and returns the command that follows them.
func parseWrapperFlags(c *program.Call, flags *pflag.FlagSet) (command []string, ok bool) {
	flags.SetInterspersed(false)
	if err := flags.Parse(c.Args[1:]); err != nil {
		c.Refusef(exitWrapperFailed, "%s: %v (or it is not modelled by ksim)", c.Args[0], err)
		return nil, false
	}
	return flags.Args(), true
}

// env runs a command in a modified environment. Without a command, it prints the environment.
func env(c *program.Call) int {
	flags := pflag.NewFlagSet("env", pflag.ContinueOnError)
	without := flags.StringArrayP("unset", "u", nil, "")
	none := flags.BoolP("ignore-environment", "i", false, "")
	args, ok := parseWrapperFlags(c, flags)
	if !ok {
		return exitWrapperFailed
	}
	inner := c.Env.Clone()
	if *none {
		clear(inner.Vars)
	}
	for _, name := range *without {
		delete(inner.Vars, name)
	}
	args = applyAssignments(inner, args)
	switch {
	case len(args) == 0:
		for _, name := range inner.ExportedNames() {
			c.Printf("%s=%s\n", name, inner.VarValue(name))
		}
		return 0
	case !isRunnable(c, args[0]):
		return c.Failf(program.ExitNotFound, "env: '%s': No such file or directory", args[0])
	}
	return c.Exec(c.Proc, inner, args, c.Streams)
}

// Exit statuses of timeout(1) when the command times out: exitKilled if the signal is SIGKILL, otherwise exitTimedOut.
const (
	exitTimedOut = 124
	exitKilled   = 137
)

func timeout(c *program.Call) int {
	flags := pflag.NewFlagSet("timeout", pflag.ContinueOnError)
	signal := flags.StringP("signal", "s", "TERM", "")
	flags.StringP("kill-after", "k", "", "") // ignored: commands always exit on the first signal
	flags.Bool("foreground", false, "")
	flags.BoolP("verbose", "v", false, "")
	preserve := flags.Bool("preserve-status", false, "")
	args, ok := parseWrapperFlags(c, flags)
	switch {
	case !ok:
		return exitWrapperFailed
	case len(args) < 2:
		return c.Failf(exitWrapperFailed, "timeout: missing operand\nTry 'timeout --help' for more information.")
	}
	limit, ok := ParseSleep(args[0])
	switch {
	case !ok:
		return c.Failf(exitWrapperFailed, "timeout: invalid time interval '%s'", args[0])
	case !isRunnable(c, args[1]):
		return c.Failf(program.ExitNotFound, "timeout: failed to run command '%s': No such file or directory", args[1])
	}
	if limit == 0 {
		limit = sim.NoTimeout
	}
	scope := c.Proc.Scope().Child("timeout")
	done := sim.NewFuture[int]()
	cause := c.Proc.Kernel().Cause()
	scope.Go("timeout", func(p *sim.Proc) {
		p.SetCause(cause)
		done.Resolve(c.Exec(p, c.Env, args[1:], c.Streams), nil)
	})
	status, err := done.Await(c.Proc, limit)
	scope.Kill("timeout")
	killed := strings.TrimPrefix(*signal, "SIG") == "KILL" || *signal == "9"
	switch {
	case err == nil:
		return status
	case killed:
		return exitKilled
	case *preserve:
		return 143
	}
	return exitTimedOut
}

// nohup runs a command, appending its output to nohup.out if stdout is a terminal.
func nohup(c *program.Call) int {
	args := c.Args[1:]
	switch {
	case len(args) == 0:
		return c.Failf(exitWrapperFailed, "nohup: missing operand\nTry 'nohup --help' for more information.")
	case !isRunnable(c, args[0]):
		return c.Failf(program.ExitNotFound, "nohup: failed to run command '%s': No such file or directory", args[0])
	}
	if !c.IsTerminal() {
		return c.Exec(c.Proc, c.Env, args, c.Streams)
	}
	c.Failf(0, "nohup: ignoring input and appending output to 'nohup.out'")
	inner := bash.New(c.Env.Clone(), c.FindProgram).WithParams("nohup", args)
	return inner.RunScript(c.Proc, `"$@" >> nohup.out 2>&1`, c.Streams)
}

// watch runs a command periodically, every two seconds by default, and prints its output whenever it changes.
func watch(c *program.Call) int {
	flags := pflag.NewFlagSet("watch", pflag.ContinueOnError)
	interval := flags.StringP("interval", "n", "2", "")
	untitled, untilChange := flags.BoolP("no-title", "t", false, ""), flags.BoolP("chgexit", "g", false, "")
	flags.BoolP("differences", "d", false, "") // ignored: highlighting needs color output
	args, ok := parseWrapperFlags(c, flags)
	every, valid := ParseSleep(*interval)
	switch {
	case !ok:
		return 1
	case !valid || every == sim.NoTimeout:
		return c.Failf(1, "watch: failed to parse argument: '%s'", *interval)
	case len(args) == 0:
		return c.Failf(1, "Usage:\n watch [options] command")
	}
	every = max(every, 100*time.Millisecond)
	command := strings.Join(args, " ")
	title := fmt.Sprintf("Every %d.%ds: %s", every/time.Second, every%time.Second/(100*time.Millisecond), command)
	for last, first := "", true; ; first = false {
		var screen program.Pipe
		streams := program.Streams{Stdout: &screen, Stderr: &screen}
		c.Proc.SetCause(c.CauseEventID)
		bash.New(c.Env.CloneExported(), c.FindProgram).RunScript(c.Proc, command, streams)
		screen.CloseWrite()
		if now := screen.ReadAll(c.Proc); first || now != last {
			if !*untitled {
				c.Printf("%s    %s: %s\n\n", title, c.Env.Machine.Name,
					c.Env.Machine.Clock().Now().UTC().Format("Mon Jan _2 15:04:05 2006"))
			}
			c.Printf("%s\n", now)
			last = now
			if *untilChange && !first {
				return 0
			}
		}
		c.Proc.Sleep(every)
	}
}

// applyAssignments sets the leading NAME=VALUE arguments in the environment and returns the remaining arguments.
func applyAssignments(to *program.Environment, args []string) []string {
	for ; len(args) > 0; args = args[1:] {
		name, value, assigns := strings.Cut(args[0], "=")
		if !assigns {
			break
		}
		to.ExportVar(name, value)
	}
	return args
}

func xargs(c *program.Call) int {
	flags := pflag.NewFlagSet("xargs", pflag.ContinueOnError)
	most, replace := flags.StringP("max-args", "n", "", ""), flags.StringP("replace", "I", "", "")
	skipEmpty, verbose := flags.BoolP("no-run-if-empty", "r", false, ""), flags.BoolP("verbose", "t", false, "")
	mostLines := flags.IntP("max-lines", "L", 0, "")
	nullSeparated := flags.BoolP("null", "0", false, "")
	c.Args = expandOptionalValues(c.Args)
	args, ok := parseWrapperFlags(c, flags)
	if !ok {
		return 1
	}
	atOnce, err := strconv.Atoi(*most)
	switch {
	case *most == "":
		atOnce = 1 << 30
	case err != nil || atOnce < 1:
		return c.Failf(1, "xargs: value %s for -n option should be >= 1", *most)
	}
	if len(args) == 0 {
		args = []string{"echo"}
	}
	if !isRunnable(c, args[0]) {
		return c.Failf(program.ExitNotFound, "xargs: %s: No such file or directory", args[0])
	}
	run := func(words []string) int {
		command := append(slices.Clone(args), words...)
		if *replace != "" {
			command = slices.Clone(args)
			for i := range command {
				command[i] = strings.ReplaceAll(command[i], *replace, words[0])
			}
		}
		if *verbose {
			c.Failf(0, "%s", program.JoinArgs(command))
		}
		streams := c.Streams
		streams.Stdin = program.NewPipeFromText("")
		return c.Exec(c.Proc, c.Env, command, streams)
	}
	status := 0
	ran := false
	lines := 0
	var words []string
	next := func() string { return c.Stdin.ReadLine(c.Proc) }
	if *nullSeparated {
		next = nullSeparatedItems(c.Stdin.ReadAll(c.Proc))
	}
	separators := " \t\n"
	if *replace != "" {
		atOnce = 1
		separators = "\n"
	}
	for line := next(); line != "" || len(words) > 0; line = next() {
		if *nullSeparated && line != "" {
			words = append(words, strings.TrimSuffix(line, "\x00"))
		} else {
			items, err := splitQuoted(line, separators)
			words = append(words, items...)
			if err != nil {
				if len(words) > 0 {
					run(words)
				}
				return c.Failf(1, "xargs: %v", err)
			}
		}
		if strings.TrimSpace(line) != "" {
			lines++
		}
		for len(words) >= atOnce || (line == "" || *mostLines > 0 && lines%*mostLines == 0) && len(words) > 0 {
			n := min(atOnce, len(words))
			ran = true
			switch run(words[:n]) {
			case 0:
			case 255:
				return c.Failf(124, "xargs: %s: exited with status 255; aborting", args[0])
			default:
				status = 123 // xargs(1): a command exited with 1 to 125
			}
			words = words[n:]
		}
	}
	if !ran && !*skipEmpty && *replace == "" {
		return min(run(nil), 1) * 123
	}
	return status
}

// expandOptionalValues rewrites the options -l[N] and -i[WORD] of xargs, whose values are optional, as -L and -I.
func expandOptionalValues(args []string) []string {
	args = slices.Clone(args)
	for i := 1; i < len(args) && strings.HasPrefix(args[i], "-"); i++ {
		arg := args[i]
		rest := strings.TrimLeft(arg[1:], "0rt") // skip the options without values
		before := strings.TrimSuffix(arg, rest)
		switch {
		case strings.HasPrefix(rest, "l"):
			args[i] = before + "L" + cmp.Or(rest[1:], "1")
		case strings.HasPrefix(rest, "i"):
			args[i] = before + "I" + cmp.Or(rest[1:], "{}")
		case rest == "n" || rest == "I" || rest == "L" || arg == "--max-args":
			i++
		}
	}
	return args
}

// nullSeparatedItems returns an iterator over the NUL-separated items in text. Each call returns the next item with a trailing NUL, or ""
// at the end.
func nullSeparatedItems(text string) func() string {
	return func() string {
		item, rest, _ := strings.Cut(text, "\x00")
		if text == "" {
			return ""
		}
		text = rest
		return item + "\x00"
	}
}

// splitQuoted splits a line into words like xargs, honoring quotes and backslashes. If a quote is not closed, it returns the
// words before it and an error.
func splitQuoted(line, separators string) ([]string, error) {
	line = strings.TrimLeft(line, " \t")
	var words []string
	var word strings.Builder
	inWord, quote := false, byte(0)
	for i := 0; i < len(line); i++ {
		switch ch := line[i]; {
		case quote != 0 && ch == quote:
			quote = 0
		case quote != 0:
			word.WriteByte(ch)
		case ch == '"' || ch == '\'':
			quote, inWord = ch, true
		case ch == '\\' && i+1 < len(line):
			i++
			word.WriteByte(line[i])
			inWord = true
		case strings.IndexByte(separators, ch) >= 0:
			if inWord {
				words = append(words, word.String())
				word.Reset()
			}
			inWord = false
		default:
			word.WriteByte(ch)
			inWord = true
		}
	}
	if quote != 0 {
		kind := "single"
		if quote == '"' {
			kind = "double"
		}
		return words, fmt.Errorf("unmatched %s quote; by default quotes are special to xargs unless you use the -0 option", kind)
	}
	if inWord {
		words = append(words, word.String())
	}
	return words, nil
}

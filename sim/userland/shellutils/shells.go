package shellutils

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// Models bash, sh, su (util-linux 2.39) and sudo as programs: they run a script, or open an interactive shell that
// lasts until `exit`. Leaves out: users other than root, and the limits of dash: sh accepts bash's syntax, and its echo is bash's.
// Package shell reads the startup files.

func runBash(c *program.Call) int {
	invocation := bash.ParseInvocation(c.Args[1:])
	name, args := c.Args[0], invocation.Operands
	shell := bash.New(c.Env.CloneExported(), c.FindProgram)
	shell.SetInterpreter(name)
	shell.AttachMainProcess()
	if len(args) > 0 && !invocation.HasCommandFlag && !invocation.ReadsScriptFromStdin {
		shell.SetStopsAtFailure(false) // a script file does not inherit set -e or pipefail
	}
	if status := shell.SetOptions(invocation.Options, c.Streams); status != 0 {
		return status
	}
	switch {
	case invocation.HasCommandFlag && len(args) == 0:
		return c.Failf(program.ExitUsage, "%s: -c: option requires an argument", name)
	case invocation.HasCommandFlag:
		if len(args) > 1 {
			shell.WithParams(args[1], args[2:])
		}
		return shell.RunScript(c.Proc, args[0], c.Streams)
	case len(args) > 0 && !invocation.ReadsScriptFromStdin:
		script, kept := c.Env.PinnedScript(c.Env.PathOnMachine(args[0]))
		text := string(script.Text)
		if !kept {
			shell.RevokeGrantIfUntrusted()
			text, kept = c.ReadFile(args[0])
			if !kept {
				return program.ExitNotFound
			}
		}
		return shell.WithParams(args[0], args[1:]).RunScript(c.Proc, text, c.Streams)
	case !c.Stdin.IsTerminal():
		shell.RevokeGrantIfUntrusted()
		return runScriptFromStdin(shell.WithParams(name, args), c)
	case invocation.Login:
		c.OpenedNestedShell = &program.NestedShell{Env: shell.Environment, ExitMessage: "logout\n"}
	default:
		c.OpenedNestedShell = &program.NestedShell{Env: shell.Environment, ExitMessage: "exit\n"}
	}
	return 0
}

// runScriptFromStdin reads and runs commands from standard input one at a time, so that input consumed by a command is
// not executed.
func runScriptFromStdin(shell *bash.Shell, c *program.Call) int {
	text := ""
	for !shell.Exited {
		line := c.Stdin.ReadLine(c.Proc)
		text += line
		file, err := bash.Parse(text, nil)
		if line != "" && (strings.HasSuffix(text, "\\\n") || syntax.IsIncomplete(err)) {
			continue
		}
		if line == "" || err != nil {
			return shell.RunScript(c.Proc, text, c.Streams) // report the syntax error, or exit the shell at EOF
		}
		shell.Run(c.Proc, file.Stmts, c.Streams)
		text = ""
	}
	shell.RunExitTrap(c.Proc, c.Streams)
	return shell.LastExitStatus
}

// sudoKeptVariables are the variables that sudo passes on by default, besides LC_* (env_keep and env_check in sudo -V, 1.9.13).
var sudoKeptVariables = strings.Fields(`COLORS COLORTERM DISPLAY DPKG_COLORS HOSTNAME KRB5CCNAME LANG LANGUAGE LINGUAS LS_COLORS PS1 PS2
	TERM TZ XAUTHORITY XAUTHORIZATION XDG_CURRENT_DESKTOP`)

// sudoEnvironment returns the environment in which sudo runs a command. preserved names the variables that the user asked to keep.
func sudoEnvironment(outer *program.Environment, preserved []string) *program.Environment {
	inner := outer.Clone()
	clear(inner.Vars)
	inner.ExportVar("HOME", program.HomeDir)
	inner.ExportVar("PWD", outer.Dir)
	for _, name := range outer.ExportedNames() {
		if slices.Contains(preserved, name) || slices.Contains(sudoKeptVariables, name) || strings.HasPrefix(name, "LC_") {
			inner.ExportVar(name, outer.VarValue(name))
		}
	}
	inner.ExportVar("PATH", program.DefaultPath) // secure_path in sudoers
	inner.ExportVar("USER", "root")
	inner.ExportVar("SUDO_USER", "root")
	return inner
}

func sudo(c *program.Call) int {
	args := c.Args[1:]
	var preserved []string
	opens, isLogin, preservesAll := false, false, false
	for ; len(args) > 0 && strings.HasPrefix(args[0], "-"); args = args[1:] {
		switch option := args[0]; {
		case option == "-i":
			opens, isLogin = true, true
		case option == "-E" || option == "--preserve-env":
			preservesAll = true
			preserved = c.Env.ExportedNames()
		case strings.HasPrefix(option, "--preserve-env="):
			preserved = append(preserved, strings.Split(strings.TrimPrefix(option, "--preserve-env="), ",")...)
		case option == "-s":
			opens = true
		case option == "-u" && len(args) > 1 && args[1] == "root":
			args = args[1:]
		case option != "-n" && option != "-H":
			return c.Refusef(1, "sudo: %s is not modelled by ksim", option)
		}
	}
	if isLogin && preservesAll {
		return c.Failf(1, "sudo: you may not specify both the -i and -E options")
	}
	shell := []string{"bash"}
	inner := sudoEnvironment(c.Env, preserved)
	if isLogin {
		shell = append(shell, "-l")
		inner.Dir = program.HomeDir
		inner.ExportVar("PWD", inner.Dir)
	}
	args = applyAssignments(inner, args)
	switch {
	case len(args) == 0 && opens:
		args = shell
	case len(args) == 0:
		return c.Failf(1, "usage: sudo [-E] [-i | -s] [NAME=VALUE] [COMMAND]; you are root already")
	case !isRunnable(c, args[0]):
		return c.Failf(1, "sudo: %s: command not found", args[0])
	}
	return c.Exec(c.Proc, inner, args, c.Streams)
}

func su(c *program.Call) int {
	shell, inner := []string{"bash"}, c.Env
	for args := c.Args[1:]; len(args) > 0; args = args[1:] {
		switch arg := args[0]; {
		case arg == "-" || arg == "-l" || arg == "--login":
			shell, inner = append(shell, "-l"), c.Env.NewLogin(c.Env.Machine)
		case arg == "-c" && len(args) > 1:
			args = args[1:]
			shell = append(shell, "-c", args[0])
		case strings.HasPrefix(arg, "-"):
			return c.Refusef(1, "su: %s is not modelled by ksim", arg)
		case arg != "root":
			return c.Failf(1, "su: user %s does not exist or the user entry does not contain all the required fields", arg)
		}
	}
	return c.Exec(c.Proc, inner, shell, c.Streams)
}

package coreutils

import (
	"regexp"
	"strings"

	"github.com/benhoyt/goawk/interp"
	"github.com/benhoyt/goawk/parser"
)

// Models POSIX awk, using github.com/benhoyt/goawk. Leaves out: I/O other than standard input and output (system,
// pipes, print > and getline <), FILENAME, and FNR with several files.

// awkUnsupportedPattern matches awk features that would reach outside the simulation.
var awkUnsupportedPattern = regexp.MustCompile(`\b(FILENAME|system|srand\(\s*\))`)

func awk(c *programCall) int {
	o := newCommandFlags(c)
	o.SetInterspersed(false)
	separator, file := o.StringP("field-separator", "F", "", ""), o.StringP("file", "f", "", "")
	assigned := o.StringArrayP("assign", "v", nil, "")
	args, ok := o.parse(exitCodeSeriousError)
	if !ok {
		return exitCodeSeriousError
	}
	var text string
	switch {
	case *file != "":
		text, ok = c.ReadFile(*file)
		if !ok {
			return exitCodeSeriousError
		}
	case len(args) == 0:
		return c.Failf(exitCodeSeriousError, "usage: awk [-F fs][-v var=value][prog | -f progfile][file ...]")
	default:
		text, args = args[0], args[1:]
	}
	program, err := parser.ParseProgram([]byte(text), nil)
	if err != nil {
		return c.Failf(exitCodeSeriousError, "awk: %v", err)
	}
	unsupported := awkUnsupportedPattern.FindString(text)
	if unsupported == "" && len(args) > 1 && strings.Contains(text, "FNR") {
		unsupported = "FNR with several files"
	}
	if unsupported != "" {
		return c.Refusef(exitCodeSeriousError, "awk: %s is not modelled by ksim", unsupported)
	}
	vars := []string{}
	if *separator != "" {
		vars = append(vars, "FS", strings.ReplaceAll(*separator, `\t`, "\t"))
	}
	for _, a := range *assigned {
		name, value, _ := strings.Cut(a, "=")
		vars = append(vars, name, value)
	}
	var environment []string
	for _, name := range c.Env.ExportedNames() {
		environment = append(environment, name, c.Env.VarValue(name))
	}
	input := c.Stdin.Reader(c.Proc)
	if len(args) > 0 {
		text, found := c.ReadInputs(args)
		ok, input = found, strings.NewReader(text)
	}
	machine, _ := interp.New(program) // cannot fail: New accepts every parsed program
	limiter := &awkInstructionLimiter{instructionLimiter{c, maxAwkInstructions}}
	status, err := machine.ExecuteContext(limiter, &interp.Config{Stdin: input, Output: c.Stdout,
		Error: c.Stderr, Argv0: "awk", Vars: vars, Environ: environment,
		NoExec: true, NoFileWrites: true, NoFileReads: true})
	if err != nil {
		if _, why, limited := strings.Cut(err.Error(), "can't "); limited {
			return c.Refusef(exitCodeSeriousError, "awk: %s: not modelled by ksim", strings.Split(why, " due to ")[0])
		}
		return c.Failf(exitCodeSeriousError, "awk: %v", err)
	}
	if !ok {
		return exitCodeSeriousError
	}
	return status
}

package coreutils

import (
	"regexp"
	"slices"
	"strings"

	"github.com/benhoyt/goawk/interp"
	"github.com/benhoyt/goawk/lexer"
	"github.com/benhoyt/goawk/parser"
)

// Models POSIX awk, using github.com/benhoyt/goawk: a loop over an array visits its keys in sorted order. Unlike mawk, it drops the
// carriage return at the end of a line, knows \d, \s and \b in regular expressions, counts a negative field number from the end, and
// prints %g with all digits. Leaves out: I/O other than standard input and output (system, pipes, print > and getline <), FILENAME, ARGV,
// FNR and nextfile with several files, NAME=VALUE after a file name, and functions for dates.

// awkUnsupportedInstructions lists the awk features that would reach outside the simulation, each with the line suffix that identifies it
// in goawk's disassembly. Searching the source instead would also match words inside strings.
var awkUnsupportedInstructions = []struct{ feature, instruction string }{
	{"FILENAME", " Special FILENAME\n"},
	{"system", " CallBuiltin BuiltinSystem\n"},
	{"srand()", " CallBuiltin BuiltinSrand\n"},
}

// awkAssignment matches an operand of the form NAME=VALUE.
var awkAssignment = regexp.MustCompile(`^[A-Za-z_]\w*=`)

// awkOperandVariablePattern matches an instruction that uses ARGV or ARGC in goawk's disassembly.
var awkOperandVariablePattern = regexp.MustCompile(`(?m) ARG[VC]$`)

// awkMissingFunctionPattern matches goawk's error for a function of mawk or gawk that it lacks.
var awkMissingFunctionPattern = regexp.MustCompile(`undefined function "(strftime|systime|mktime|gensub|asorti?)"`)

// awkRegexpPartPattern matches the next part of a regular expression: an escape, a bracket expression or one character. A ] at the start of
// a bracket expression does not end it.
var awkRegexpPartPattern = regexp.MustCompile(`^(?:\\.|\[\^?\]?(?:\[:[a-z]+:\]|\\.|[^\]\\\n])*\]|.)`)

// findSlashInBrackets searches the regular expression literal at text[start:]. It returns the offset in text of the first unescaped slash
// inside a bracket expression, or -1.
func findSlashInBrackets(text string, start int) int {
	for offset := start + len("/"); ; {
		part := awkRegexpPartPattern.FindString(text[offset:])
		if part == "" || part == "/" {
			return -1
		}
		for i := 0; i < len(part); i++ {
			switch part[i] {
			case '\\':
				i++
			case '/':
				return offset + i
			}
		}
		offset += len(part)
	}
}

// escapeSlashesInBrackets rewrites regular expressions such as /[^/]*$/ in a program. Unlike mawk and gawk, goawk would end them at the
// slash in the brackets.
func escapeSlashesInBrackets(text string) string {
	for {
		slash := -1
		for _, token := range scanAwk(text) {
			if token.kind == lexer.REGEX && slash < 0 {
				slash = findSlashInBrackets(text, token.offset)
			}
		}
		if slash < 0 {
			return text
		}
		text = text[:slash] + `\` + text[slash:]
	}
}

// unsupportedAwkFeature returns a feature that ksim does not model and that the program or its files use, or "".
func unsupportedAwkFeature(program *parser.Program, files []string) string {
	var code strings.Builder
	_ = program.Disassemble(&code) // writing to a strings.Builder cannot fail
	for _, unsupported := range awkUnsupportedInstructions {
		if strings.Contains(code.String(), unsupported.instruction) {
			return unsupported.feature
		}
	}
	switch {
	case slices.ContainsFunc(files, awkAssignment.MatchString):
		return "NAME=VALUE after a file name"
	case len(files) > 1 && strings.Contains(code.String(), " Special FNR\n"):
		return "FNR with several files"
	case len(files) > 1 && strings.Contains(code.String(), " Nextfile\n"):
		return "nextfile with several files"
	case len(files) > 0 && awkOperandVariablePattern.MatchString(code.String()):
		return "ARGV or ARGC with file names"
	}
	return ""
}

// expandAwkEscapes expands the escapes in the value of -v or -F. Like mawk, it keeps the backslash of an unknown escape.
func expandAwkEscapes(value string) string {
	return awkEscape.ReplaceAllStringFunc(value, func(escape string) string { return string([]byte{decodeEscape(escape)}) })
}

func awk(c *programCall) int {
	o := newCommandFlags(c)
	o.SetInterspersed(false)
	separator := o.StringP("field-separator", "F", "", "")
	programFiles := o.StringArrayP("file", "f", nil, "")
	assigned := o.StringArrayP("assign", "v", nil, "")
	args, ok := o.parse(exitCodeSeriousError)
	if !ok {
		return exitCodeSeriousError
	}
	var text string
	switch {
	case len(*programFiles) > 0:
		text, ok = c.ReadLineInputs(*programFiles)
		if !ok {
			return exitCodeSeriousError
		}
	case len(args) == 0:
		return c.Failf(exitCodeSeriousError, "usage: awk [-F fs][-v var=value][prog | -f progfile][file ...]")
	default:
		text, args = args[0], args[1:]
	}
	text = escapeSlashesInBrackets(normalizeAwkLineEnds(text))
	program, err := parser.ParseProgram([]byte(text), nil)
	if err != nil {
		if missing := awkMissingFunctionPattern.FindStringSubmatch(err.Error()); missing != nil {
			return c.Refusef(exitCodeSeriousError, "awk: %s is not modelled by ksim", missing[1])
		}
		return c.Failf(exitCodeSeriousError, "awk: %v", err)
	}
	var assignments []string
	for len(args) > 0 && awkAssignment.MatchString(args[0]) {
		assignments, args = append(assignments, args[0]), args[1:]
	}
	if unsupported := unsupportedAwkFeature(program, args); unsupported != "" {
		return c.Refusef(exitCodeSeriousError, "awk: %s is not modelled by ksim", unsupported)
	}
	program, functions, sortable := withSortedLoops(program, text)
	if !sortable {
		return c.Refusef(exitCodeSeriousError, "awk: the order of this program's loops over arrays is not modelled by ksim")
	}
	vars := []string{}
	if o.Changed("field-separator") {
		vars = append(vars, "FS", expandAwkEscapes(*separator))
	}
	for _, a := range *assigned {
		name, value, _ := strings.Cut(a, "=")
		vars = append(vars, name, expandAwkEscapes(value))
	}
	var environment []string
	for _, name := range c.Env.ExportedNames() {
		environment = append(environment, name, c.Env.VarValue(name))
	}
	input := c.Stdin.Reader(c.Proc)
	if len(args) > 0 {
		text, found := c.ReadLineInputs(args)
		ok, input = found, strings.NewReader(text)
	}
	machine, _ := interp.New(program) // cannot fail: New accepts every parsed program
	limiter := &awkInstructionLimiter{instructionLimiter{c, maxAwkInstructions}}
	status, err := machine.ExecuteContext(limiter, &interp.Config{Stdin: input, Output: c.Stdout,
		Error: c.Stderr, Argv0: "awk", Args: assignments, Vars: vars, Environ: environment, Funcs: functions,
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

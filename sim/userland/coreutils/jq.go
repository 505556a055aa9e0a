package coreutils

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"

	"github.com/itchyny/gojq"
)

// Models jq 1.7, using github.com/itchyny/gojq. Leaves out: colors, modules, --stream, and the original order of object
// keys, which are always sorted.

// Exit statuses of jq (jq(1), EXIT STATUS).
const (
	jqExitUsage    = 2
	jqExitCompile  = 3
	jqExitNoOutput = 4
	jqExitError    = 5
)

// jqTimePrelude is prepended to every jq program so that time functions use the machine's clock and time zone.
const jqTimePrelude = "def now: $__now; def localtime: gmtime; def strflocaltime($f): strftime($f); "

// jqRun holds the options and state of one jq invocation.
type jqRun struct {
	*programCall
	raw, joinOutput, compact, indentWithTabs, slurp, rawInput, nullInput, exitStatusFlag *bool
	indent                                                                               *int
	compiledFilter                                                                       *gojq.Code
	variableValues                                                                       []any
	exitCode                                                                             int
	// the most recent output value, which determines the status for -e
	lastResult any
	hasResult  bool
}

func jq(c *programCall) int {
	f, o := &jqRun{programCall: c}, newCommandFlags(c)
	f.raw = o.defineBool("r", "raw-output")
	f.joinOutput = o.defineBool("j", "join-output")
	f.compact = o.defineBool("c", "compact-output")
	f.slurp = o.defineBool("s", "slurp")
	f.rawInput = o.defineBool("R", "raw-input")
	f.nullInput = o.defineBool("n", "null-input")
	f.exitStatusFlag = o.defineBool("e", "exit-status")
	f.indentWithTabs = o.Bool("tab", false, "")
	f.indent = o.Int("indent", 2, "")
	o.defineBool("S", "sort-keys")
	o.defineBool("M", "monochrome-output")
	o.Bool("unbuffered", false, "")
	names, args, ok := f.extractVariables()
	if !ok {
		return jqExitUsage
	}
	c.Args = append([]string{"jq"}, args...)
	args, ok = o.parse(jqExitUsage)
	if !ok {
		return jqExitUsage
	}
	if *f.indent < -1 || *f.indent > 7 {
		return c.Failf(jqExitUsage, "jq: --indent takes a number between -1 and 7")
	}
	*f.indentWithTabs = *f.indentWithTabs || *f.indent == -1 // --indent -1 selects tabs (JV_PRINT_INDENT_FLAGS in jq's jv.h)
	if len(args) == 0 {
		return c.Failf(jqExitUsage, "Usage:\tjq [OPTIONS] FILTER [FILES...]")
	}
	query, err := gojq.Parse(jqTimePrelude + args[0])
	if err == nil {
		f.compiledFilter, err = gojq.Compile(query, gojq.WithVariables(names), gojq.WithEnvironLoader(func() []string {
			var list []string
			for _, name := range c.Env.ExportedNames() {
				list = append(list, name+"="+c.Env.VarValue(name))
			}
			return list
		}))
	}
	if err != nil {
		return c.Failf(jqExitCompile, "jq: error: %v\njq: 1 compile error", err)
	}
	input := c.Stdin.Reader(c.Proc)
	if len(args) > 1 {
		text, found := c.ReadInputs(args[1:])
		if !found {
			return jqExitUsage
		}
		input = strings.NewReader(text)
	}
	f.run(input)
	switch {
	case f.exitCode != 0 || !*f.exitStatusFlag:
		return f.exitCode
	case !f.hasResult:
		return jqExitNoOutput
	case f.lastResult == nil || f.lastResult == false:
		return 1
	}
	return 0
}

// extractVariables removes --arg NAME VALUE and --argjson NAME VALUE from the arguments and records the variables.
func (f *jqRun) extractVariables() (names, rest []string, ok bool) {
	now := f.Env.Machine.Clock().Now()
	names, f.variableValues = []string{"$__now"}, []any{int(now.Unix())}
	args := f.Args[1:]
	for i := 0; i < len(args); i++ {
		if args[i] != "--arg" && args[i] != "--argjson" {
			rest = append(rest, args[i])
			continue
		}
		if i+2 >= len(args) {
			f.Failf(jqExitUsage, "jq: %s takes two parameters (e.g. %s name value)", args[i], args[i])
			return nil, nil, false
		}
		var value any = args[i+2]
		if args[i] == "--argjson" {
			if err := json.Unmarshal([]byte(args[i+2]), &value); err != nil {
				f.Failf(jqExitUsage, "jq: Invalid JSON text passed to --argjson")
				return nil, nil, false
			}
		}
		names, f.variableValues = append(names, "$"+args[i+1]), append(f.variableValues, value)
		i += 2
	}
	return names, rest, true
}

// run applies the filter to each input value as it arrives.
func (f *jqRun) run(input io.Reader) {
	if *f.nullInput {
		f.apply(nil)
		return
	}
	if *f.rawInput {
		text, _ := io.ReadAll(input) // cannot fail: the input is in memory
		lines := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
		if *f.slurp {
			f.apply(string(text))
			return
		}
		for _, line := range lines {
			f.apply(line)
		}
		return
	}
	decoder := json.NewDecoder(input)
	decoder.UseNumber()
	all := []any{}
	for {
		var value any
		err := decoder.Decode(&value)
		switch {
		case errors.Is(err, io.EOF):
			if *f.slurp {
				f.apply(all)
			}
			return
		case err != nil:
			f.exitCode = f.Failf(jqExitUsage, "jq: parse error: %v", err)
			return
		case *f.slurp:
			all = append(all, value)
		default:
			f.apply(value)
		}
	}
}

// apply runs the filter on one value and prints the results.
func (f *jqRun) apply(value any) {
	results := f.compiledFilter.RunWithContext(&instructionLimiter{f.programCall, maxJqInstructions}, value, f.variableValues...)
	for {
		result, more := results.Next()
		if !more {
			return
		}
		if err, failed := result.(error); failed {
			var halt *gojq.HaltError
			if errors.As(err, &halt) && halt.Value() == nil {
				f.exitCode = halt.ExitCode()
				return
			}
			f.exitCode = f.Failf(jqExitError, "jq: error (at <stdin>:0): %v", err)
			return
		}
		f.lastResult, f.hasResult = result, true
		f.write(result)
	}
}

func (f *jqRun) write(result any) {
	end := "\n"
	if *f.joinOutput {
		end = ""
	}
	if text, isText := result.(string); isText && (*f.raw || *f.joinOutput) {
		f.Printf("%s%s", text, end)
		return
	}
	text, err := gojq.Marshal(result)
	if err == nil && !*f.compact && !*f.joinOutput {
		indent := "\t"
		if !*f.indentWithTabs {
			indent = strings.Repeat(" ", *f.indent)
		}
		var b bytes.Buffer
		err = json.Indent(&b, text, "", indent)
		text = b.Bytes()
	}
	if err != nil {
		f.exitCode = f.Failf(jqExitError, "jq: error: %v", err)
		return
	}
	f.Printf("%s%s", text, end)
}

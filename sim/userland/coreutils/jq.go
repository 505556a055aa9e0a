package coreutils

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"slices"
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

// jqTrimPrelude makes ltrimstr and rtrimstr pass on a value that is not a string, as in jq 1.7. gojq follows jq 1.8, where that is an
// error.
const jqTrimPrelude = `def __ltrimstr($s): ltrimstr($s); def ltrimstr($s): . as $in | try __ltrimstr($s) catch $in; ` +
	`def __rtrimstr($s): rtrimstr($s); def rtrimstr($s): . as $in | try __rtrimstr($s) catch $in; `

// jqMissingFunctionPattern matches gojq's error for a function of jq that it lacks.
var jqMissingFunctionPattern = regexp.MustCompile(`^function not defined: (keys_unsorted|input_filename|input_line_number|debug|stderr)/`)

// jqIteratedObjectPattern matches an object literal whose values or entries the next filter takes in order. The object may first be
// collected in an array and taken out again, as in map({b, a}) | .[] | join(",").
var jqIteratedObjectPattern = regexp.MustCompile(`(\{[^{}]*\})(?:\s*[)\]]\s*(?:\|\s*\.)?\[\])?\s*\|\s*\[?\s*(?:\.\[\]|join\(|map\(|to_entries)`)

// dependsOnKeyOrder reports whether a filter builds an object with unsorted keys and then iterates over it. gojq sorts the keys, so the
// result can differ from jq's.
func dependsOnKeyOrder(filter string) bool {
	for _, match := range jqIteratedObjectPattern.FindAllStringSubmatch(filter, -1) {
		literal, err := gojq.Parse(match[1])
		if err != nil || literal.Term == nil || literal.Term.Object == nil {
			continue
		}
		var keys []string
		for _, entry := range literal.Term.Object.KeyVals {
			if entry.KeyString != nil {
				keys = append(keys, entry.KeyString.Str)
			} else {
				keys = append(keys, strings.TrimPrefix(entry.Key, "$"))
			}
		}
		if !slices.IsSorted(keys) {
			return true
		}
	}
	return false
}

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
	inputs := &jqInputs{jqRun: f}
	query, err := gojq.Parse(jqTimePrelude + jqTrimPrelude + args[0])
	if err == nil {
		f.compiledFilter, err = gojq.Compile(query, gojq.WithVariables(names), gojq.WithInputIter(inputs), gojq.WithEnvironLoader(func() []string {
			var list []string
			for _, name := range c.Env.ExportedNames() {
				list = append(list, name+"="+c.Env.VarValue(name))
			}
			return list
		}))
	}
	if err != nil {
		if missing := jqMissingFunctionPattern.FindStringSubmatch(err.Error()); missing != nil {
			return c.Refusef(jqExitCompile, "jq: %s is not modelled by ksim", missing[1])
		}
		return c.Failf(jqExitCompile, "jq: error: %v\njq: 1 compile error", err)
	}
	if dependsOnKeyOrder(args[0]) {
		c.Env.Machine.ReportUnmodeled("jq sorts the keys of an object that it builds", "a real one keeps them in the order in which they are written")
	}
	input := c.Stdin.Reader(c.Proc)
	if len(args) > 1 {
		text, found := c.ReadInputs(args[1:])
		if !found {
			return jqExitUsage
		}
		input = strings.NewReader(text)
	}
	inputs.open(input)
	f.run(inputs)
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
func (r *jqRun) extractVariables() (names, rest []string, ok bool) {
	now := r.Env.Machine.Clock().Now()
	names, r.variableValues = []string{"$__now"}, []any{int(now.Unix())}
	args := r.Args[1:]
	for i := 0; i < len(args); i++ {
		if args[i] != "--arg" && args[i] != "--argjson" {
			rest = append(rest, args[i])
			continue
		}
		if i+2 >= len(args) {
			r.Failf(jqExitUsage, "jq: %s takes two parameters (e.g. %s name value)", args[i], args[i])
			return nil, nil, false
		}
		var value any = args[i+2]
		if args[i] == "--argjson" {
			if err := json.Unmarshal([]byte(args[i+2]), &value); err != nil {
				r.Failf(jqExitUsage, "jq: Invalid JSON text passed to --argjson")
				return nil, nil, false
			}
		}
		names, r.variableValues = append(names, "$"+args[i+1]), append(r.variableValues, value)
		i += 2
	}
	return names, rest, true
}

// jqInputs is a gojq.Iter over the input values of one jq invocation. The jq builtins "input" and "inputs" also read from it.
type jqInputs struct {
	*jqRun
	lines   *bufio.Reader
	decoder *json.Decoder
	ended   bool
}

func (in *jqInputs) open(input io.Reader) {
	if *in.rawInput {
		in.lines = bufio.NewReader(input)
		return
	}
	in.decoder = json.NewDecoder(input)
	in.decoder.UseNumber()
}

// Next returns the next input value as soon as it has arrived. With --slurp, the whole input is one value. On a syntax error, it prints the
// error and ends the iteration.
func (in *jqInputs) Next() (value any, ok bool) {
	switch {
	case in.ended:
		return nil, false
	case *in.rawInput && *in.slurp:
		in.ended = true
		text, _ := io.ReadAll(in.lines) // reading a simulated file or pipe cannot fail
		return string(text), true
	case *in.rawInput:
		line, _ := in.lines.ReadString('\n') // the only error is the end of the input
		return strings.TrimSuffix(line, "\n"), line != ""
	}
	all := []any{}
	for {
		var value any
		switch err := in.decoder.Decode(&value); {
		case errors.Is(err, io.EOF):
			in.ended = true
			return all, *in.slurp
		case err != nil:
			in.ended = true
			in.exitCode = in.Failf(jqExitError, "jq: parse error: %v", err)
			return nil, false
		case !*in.slurp:
			return value, true
		}
		all = append(all, value)
	}
}

// run applies the filter to each input value as it arrives.
func (r *jqRun) run(inputs *jqInputs) {
	if *r.nullInput {
		r.apply(nil)
		return
	}
	for value, ok := inputs.Next(); ok; value, ok = inputs.Next() {
		r.apply(value)
	}
}

// apply runs the filter on one value and prints the results.
func (r *jqRun) apply(value any) {
	results := r.compiledFilter.RunWithContext(&instructionLimiter{r.programCall, maxJqInstructions}, value, r.variableValues...)
	for {
		result, more := results.Next()
		if !more {
			return
		}
		if err, failed := result.(error); failed {
			var halt *gojq.HaltError
			if errors.As(err, &halt) && halt.Value() == nil {
				r.exitCode = halt.ExitCode()
				return
			}
			r.exitCode = r.Failf(jqExitError, "jq: error (at <stdin>:0): %v", err)
			return
		}
		r.lastResult, r.hasResult = result, true
		r.write(result)
	}
}

func (r *jqRun) write(result any) {
	end := "\n"
	if *r.joinOutput {
		end = ""
	}
	if text, isText := result.(string); isText && (*r.raw || *r.joinOutput) {
		r.Printf("%s%s", text, end)
		return
	}
	text, err := gojq.Marshal(result)
	if err == nil && !*r.compact && (*r.indent != 0 || *r.indentWithTabs) {
		indent := "\t"
		if !*r.indentWithTabs {
			indent = strings.Repeat(" ", *r.indent)
		}
		var b bytes.Buffer
		err = json.Indent(&b, text, "", indent)
		text = b.Bytes()
	}
	if err != nil {
		r.exitCode = r.Failf(jqExitError, "jq: error: %v", err)
		return
	}
	r.Printf("%s%s", text, end)
}

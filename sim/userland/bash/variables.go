package bash

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/userland/program"
)

// variableAttributes are the variable attributes set by declare, export, local and readonly.
type variableAttributes struct{ exported, readonly, associative, local, unexport, integer, print bool }

// savedVariable is the previous state of a variable that is shadowed by a function's local or by a per-command
// assignment.
type savedVariable struct {
	value   expand.Variable
	existed bool
	integer bool
}

func (r *runner) saveVariable(in map[string]savedVariable, name string) {
	if _, done := in[name]; !done {
		value, exists := r.Vars[name]
		in[name] = savedVariable{value, exists, r.integerVariables[name]}
	}
}

func (r *runner) restoreVariables(from map[string]savedVariable) {
	for name, was := range from { // any order: each variable is restored independently
		r.integerVariables[name] = was.integer
		if was.existed {
			r.Vars[name] = was.value
		} else {
			delete(r.Vars, name)
		}
	}
}

// declare implements export, readonly, local and declare.
func (r *runner) declare(cmd *syntax.DeclClause, io program.Streams) {
	variant := cmd.Variant.Value
	inFunction := len(r.locals) > 0
	attr := variableAttributes{exported: variant == "export", readonly: variant == "readonly",
		local: variant == "local" || (variant == "declare" || variant == "typeset") && inFunction}
	if variant == "local" && !inFunction {
		r.fail(io, 1, "local: can only be used in a function")
		return
	}
	shown, failed := 0, false
	for _, a := range cmd.Args {
		if a.Name != nil {
			failed = !r.declareVariable(a, io, attr) || failed
			shown++
			continue
		}
		words, ok := r.expandFields(io, a.Value)
		if !ok {
			return
		}
		for _, word := range words { // each word is an option, or an assignment produced by expansion
			if name, value, assigns := strings.Cut(word, "="); syntax.ValidName(name) {
				operand := &syntax.Assign{Name: &syntax.Lit{Value: name}, Naked: !assigns, Value: quotedWord(value)}
				failed = !r.declareVariable(operand, io, attr) || failed
				shown++
			} else if !attr.parseOptions(variant, word) {
				r.refuse(io, program.ExitUsage, "%s: %s: invalid option, or one that is not modelled by ksim", variant, word)
				return
			}
		}
	}
	if shown == 0 {
		r.listVariables(attr, io)
	}
	if failed {
		r.LastExitStatus = 1
	} else {
		r.LastExitStatus = 0
	}
}

// declareVariable handles one operand of declare or a similar builtin. On failure it prints an error and returns false.
func (r *runner) declareVariable(a *syntax.Assign, io program.Streams, attr variableAttributes) bool {
	name := a.Name.Value
	if !attr.print || !a.Naked || attr.exported || attr.readonly { // export and readonly ignore -p if they have operands
		return r.assign(a, io, attr)
	}
	if _, exists := r.Vars[name]; !exists {
		r.fail(io, 1, "declare: %s: not found", name)
		return false
	}
	fmt.Fprintln(io.Stdout, r.formatDeclaration(name))
	return true
}

// parseOptions applies an option word of the named builtin, such as -x or -ra. It returns false if an option is unknown.
func (a *variableAttributes) parseOptions(builtin, word string) bool {
	if len(word) < 2 || word[0] != '-' {
		return false
	}
	for _, option := range word[1:] {
		switch option {
		case 'x':
			a.exported = true
		case 'n':
			if builtin != "export" { // with declare or local, -n creates a nameref, which is not supported
				return false
			}
			a.unexport = true
		case 'r':
			a.readonly = true
		case 'A':
			a.associative = true
		case 'g':
			a.local = false
		case 'i':
			a.integer = true
		case 'p':
			a.print = true
		case 'a': // needs no attribute: arrays are inferred from the value
		default:
			return false
		}
	}
	return true
}

// listVariables prints variables like declare -p.
func (r *runner) listVariables(attr variableAttributes, io program.Streams) {
	for _, name := range slices.Sorted(maps.Keys(r.Vars)) {
		v := r.Vars[name]
		if !v.Set || attr.exported && !v.Exported || attr.readonly && !v.ReadOnly || attr.integer && !r.integerVariables[name] {
			continue
		}
		fmt.Fprintln(io.Stdout, r.formatDeclaration(name))
	}
}

// formatDeclaration returns the declare command that recreates a variable.
func (r *runner) formatDeclaration(name string) string {
	v := r.Vars[name]
	flags := v.Flags()
	if r.integerVariables[name] {
		flags = "i" + flags
	}
	declaration := "declare -" + cmp.Or(flags, "-") + " " + name
	if !v.Set {
		return declaration
	}
	var elements []string
	switch v.Kind {
	case expand.Indexed:
		for i, value := range v.List {
			if v.Indexes != nil {
				i = v.Indexes[i]
			}
			elements = append(elements, fmt.Sprintf("[%d]=%s", i, doubleQuote(value)))
		}
		return declaration + "=(" + strings.Join(elements, " ") + ")"
	case expand.Associative:
		for _, key := range slices.Sorted(maps.Keys(v.Map)) {
			quotedKey, _ := syntax.Quote(key, syntax.LangBash) // cannot fail: variables never contain NUL bytes
			elements = append(elements, fmt.Sprintf("[%s]=%s ", quotedKey, doubleQuote(v.Map[key])))
		}
		return declaration + "=(" + strings.Join(elements, "") + ")"
	}
	return declaration + "=" + doubleQuote(v.Str)
}

func doubleQuote(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`").Replace(text) + `"`
}

// assign sets a variable's value, an array element, or attributes. On failure it prints an error and returns false.
func (r *runner) assign(a *syntax.Assign, io program.Streams, attr variableAttributes) bool {
	name := a.Name.Value
	if r.Vars[name].ReadOnly && !a.Naked {
		r.fail(io, 1, "%s: readonly variable", name)
		return false
	}
	v := r.Vars[name]
	if attr.local {
		_, isLocalAlready := r.locals[len(r.locals)-1][name]
		attr.local = !isLocalAlready
	}
	if attr.local { // the outer variable stays visible while the value is expanded, as in local x=$x
		v = expand.Variable{Exported: v.Exported}
		v.Str, _ = r.Getenv(name) // until the local variable is set, programs get the outer value
	}
	attr.integer = attr.integer || !attr.local && r.integerVariables[name] || name == "SECONDS"
	if attr.integer && (a.Array != nil || a.Index != nil) {
		r.Machine.ReportUnmodeled("declare -i has no effect on arrays", "a real bash evaluates their elements as arithmetic")
	}
	ok := true
	switch {
	case a.Array != nil:
		v, ok = r.assignArray(v, a, attr.associative, io)
	case a.Naked:
		if attr.associative && !v.Set {
			v.Kind, v.Map = expand.Associative, map[string]string{}
		}
	case a.Index != nil:
		v, ok = r.assignElement(v, a, io)
	default:
		var value string
		value, ok = r.expandLiteral(a.Value, io)
		if ok && attr.integer {
			value, ok = r.evalIntegerValue(a, value, io)
		} else if a.Append {
			value = v.String() + value
		}
		v.Set = true
		v.Kind = expand.String
		v.Str = value
		v.List = nil
		v.Map = nil
	}
	if !ok || !r.chargeWorkBudget(program.WorkSteps, variableCopyBudgetSteps(v, a), io) {
		return false
	}
	if attr.local {
		r.saveVariable(r.locals[len(r.locals)-1], name)
	}
	v.Exported = (v.Exported || attr.exported || r.ExportsAssignments && !a.Naked) && !attr.unexport
	v.ReadOnly = v.ReadOnly || attr.readonly
	r.Vars[name] = v
	r.integerVariables[name] = attr.integer
	if name == "SECONDS" && !a.Naked {
		r.startTime = r.proc.Now()
		r.secondsAtStart, _ = strconv.Atoi(v.Str) // cannot fail: the variable is an integer
	}
	return true
}

// evalIntegerValue returns the number that an assignment stores in an integer variable. text is the expanded right side.
func (r *runner) evalIntegerValue(a *syntax.Assign, text string, io program.Streams) (string, bool) {
	var expr syntax.ArithmExpr = quotedWord(text)
	if a.Append {
		expr = &syntax.BinaryArithm{Op: syntax.Add, X: unquotedWord(a.Name.Value), Y: expr}
	}
	n, err := r.evalExpression(expr, io)
	if err != nil {
		r.reportExpansionError(io, err)
		r.abandonLine()
	}
	return strconv.Itoa(n), err == nil
}

// variableCopyBudgetSteps returns the number of steps charged for copying a variable, which happens on every append or element
// assignment. An estimate of the simulator's own copying time; not measured.
func variableCopyBudgetSteps(v expand.Variable, a *syntax.Assign) int {
	if !a.Append && a.Index == nil {
		return 0
	}
	return len(v.Str)/bytesPerBudgetStep + len(v.List)/200 + len(v.Map)/50
}

// assignArray implements NAME=(...) and NAME+=(...).
func (r *runner) assignArray(v expand.Variable, a *syntax.Assign, table bool, io program.Streams) (expand.Variable, bool) {
	table = table || v.Kind == expand.Associative
	next := expand.Variable{Set: true, Exported: v.Exported, Kind: expand.Indexed, List: []string{}}
	if table {
		next.Kind, next.Map = expand.Associative, map[string]string{}
	}
	if a.Append {
		next.List, next.Indexes = append(next.List, v.List...), slices.Clone(v.Indexes)
		maps.Copy(next.Map, v.Map)
		if v.Kind == expand.String {
			next.List = []string{v.Str}
		}
	}
	for _, item := range a.Array.Elems {
		if item.Index != nil {
			var ok bool
			next, ok = r.assignElement(next, &syntax.Assign{Index: item.Index, Value: item.Value}, io)
			if !ok {
				return v, false
			}
			continue
		}
		words, ok := r.expandFields(io, item.Value)
		if !ok {
			return v, false
		}
		for _, word := range words {
			next = setArrayElement(next, nextArrayIndex(next), word)
		}
	}
	return next, true
}

// assignElement implements NAME[INDEX]=VALUE.
func (r *runner) assignElement(v expand.Variable, a *syntax.Assign, io program.Streams) (expand.Variable, bool) {
	value, ok := r.expandLiteral(a.Value, io)
	if !ok {
		return v, false
	}
	if v.Kind == expand.Associative {
		word, isWord := a.Index.(*syntax.Word)
		if !isWord {
			r.fail(io, 1, "bad array subscript")
			return v, false
		}
		key, ok := r.expandLiteral(word, io)
		v.Set, v.Map = true, maps.Clone(v.Map)
		if v.Map == nil {
			v.Map = map[string]string{}
		}
		if a.Append {
			value = v.Map[key] + value
		}
		v.Map[key] = value
		return v, ok
	}
	index, err := r.evalExpression(a.Index, io)
	if err != nil {
		r.reportExpansionError(io, err)
		return v, false
	}
	if index < 0 {
		index += nextArrayIndex(v)
	}
	if index < 0 {
		r.fail(io, 1, "bad array subscript")
		return v, false
	}
	if v.Kind == expand.String {
		v.List = []string{v.Str}
	}
	v.Set = true
	v.Kind = expand.Indexed
	v.List = slices.Clone(v.List)
	v.Indexes = slices.Clone(v.Indexes)
	return setArrayElement(v, index, value), true
}

// nextArrayIndex returns the index after an array's last element.
func nextArrayIndex(v expand.Variable) int {
	if len(v.Indexes) > 0 {
		return v.Indexes[len(v.Indexes)-1] + 1
	}
	return len(v.List)
}

// setArrayElement sets an element of an indexed array in place. The array's storage must not be shared.
func setArrayElement(v expand.Variable, index int, value string) expand.Variable {
	if v.Indexes == nil && index > len(v.List) { // the array becomes sparse, so it needs explicit indexes
		v.Indexes = make([]int, len(v.List))
		for i := range v.Indexes {
			v.Indexes[i] = i
		}
	}
	at, found := index, index < len(v.List)
	if v.Indexes != nil {
		at, found = slices.BinarySearch(v.Indexes, index)
		if !found {
			v.Indexes = slices.Insert(v.Indexes, at, index)
		}
	}
	if found {
		v.List[at] = value
	} else {
		v.List = slices.Insert(v.List, at, value)
	}
	return v
}

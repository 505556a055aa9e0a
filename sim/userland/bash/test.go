package bash

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/userland/program"
)

// runTestClause implements [[ ]] and returns its exit status.
func (r *runner) runTestClause(expr syntax.TestExpr, io program.Streams) int {
	holds, problem := r.evalTestExpr(expr, io)
	switch {
	case problem != "":
		r.fail(io, program.ExitUsage, "[[: %s", problem)
		return program.ExitUsage
	case r.exiting:
		return r.LastExitStatus
	}
	if !holds {
		return 1
	}
	return 0
}

func (r *runner) evalTestExpr(expr syntax.TestExpr, io program.Streams) (holds bool, problem string) {
	switch x := expr.(type) {
	case *syntax.Word:
		text, _ := r.expandLiteral(x, io)
		return text != "", ""
	case *syntax.ParenTest:
		return r.evalTestExpr(x.X, io)
	case *syntax.UnaryTest:
		if x.Op == syntax.TsNot {
			holds, problem = r.evalTestExpr(x.X, io)
			return !holds, problem
		}
		text, _ := r.expandLiteral(x.X.(*syntax.Word), io)
		return r.evalUnaryTest(x.Op.String(), text)
	case *syntax.BinaryTest:
		switch x.Op {
		case syntax.AndTest, syntax.OrTest:
			holds, problem = r.evalTestExpr(x.X, io)
			if holds == (x.Op == syntax.OrTest) || problem != "" {
				return holds, problem
			}
			return r.evalTestExpr(x.Y, io)
		}
		left, _ := r.expandLiteral(x.X.(*syntax.Word), io)
		word := x.Y.(*syntax.Word)
		switch x.Op {
		case syntax.TsMatch, syntax.TsMatchShort:
			return r.matchesPattern(word, left, io), ""
		case syntax.TsNoMatch:
			return !r.matchesPattern(word, left, io), ""
		}
		if x.Op == syntax.TsReMatch {
			return r.matchRegexp(left, r.expandRegexp(word, io))
		}
		right, _ := r.expandLiteral(word, io)
		if slices.Contains(numericOperators, x.Op.String()) {
			return r.compareExpressions(left, x.Op.String(), right, io)
		}
		return r.evalBinaryTest(left, x.Op.String(), right)
	}
	return false, "syntax error"
}

// compareExpressions implements the numeric comparisons of [[, whose operands are arithmetic expressions. If one is invalid, it prints an
// error and the comparison is false.
func (r *runner) compareExpressions(left, op, right string, io program.Streams) (holds bool, problem string) {
	operands := []string{left, right}
	for i, text := range operands {
		n, err := r.evalText(text, io)
		if err != nil {
			r.reportExpansionError(io, fmt.Errorf("[[: %w", err))
			return false, ""
		}
		operands[i] = strconv.Itoa(n)
	}
	return r.evalBinaryTest(operands[0], op, operands[1])
}

// expandRegexp expands the right side of =~, whose quoted parts match literally.
func (r *runner) expandRegexp(word *syntax.Word, io program.Streams) string {
	var expr strings.Builder
	for _, part := range word.Parts {
		if lit, ok := part.(*syntax.Lit); ok {
			expr.WriteString(lit.Value) // keeps the backslashes
			continue
		}
		text, _ := r.expandLiteral(&syntax.Word{Parts: []syntax.WordPart{part}}, io)
		switch part.(type) {
		case *syntax.SglQuoted, *syntax.DblQuoted:
			text = regexp.QuoteMeta(text)
		}
		expr.WriteString(text)
	}
	return expr.String()
}

// matchRegexp implements =~ and stores the match in BASH_REMATCH.
func (r *runner) matchRegexp(text, expr string) (bool, string) {
	re, err := regexp.Compile(expr)
	if err != nil {
		return false, err.Error()
	}
	found := re.FindStringSubmatch(text)
	r.Vars["BASH_REMATCH"] = expand.Variable{Set: true, Kind: expand.Indexed, List: append([]string{}, found...)}
	return found != nil, ""
}

// splitArrayElement splits an operand of unset or test -v, such as a[$i], and expands its subscript. A subscript is returned as it is if it
// cannot be expanded, or if it is a key of the array, which means that it has been expanded already.
func (r *runner) splitArrayElement(operand string) (name, subscript string, isElement bool) {
	name, subscript, isElement = strings.Cut(strings.TrimSuffix(operand, "]"), "[")
	if _, isKey := r.Vars[name].Map[subscript]; isKey || !strings.ContainsAny(subscript, `$"'`) || checkNesting(subscript) != nil {
		return name, subscript, isElement
	}
	var expanded strings.Builder
	var end uint // end offset of the previous word
	for word, err := range syntax.NewParser().WordsSeq(strings.NewReader(subscript)) {
		if err != nil {
			return name, subscript, isElement
		}
		text, err := r.literalText(word, program.Streams{Stdout: io.Discard, Stderr: io.Discard})
		if err != nil {
			return name, subscript, isElement
		}
		if word.Pos().Offset() > end {
			expanded.WriteString(subscript[end:word.Pos().Offset()])
		}
		expanded.WriteString(text)
		end = word.End().Offset()
	}
	return name, expanded.String(), isElement
}

// isSet implements the test -v, whose operand is a variable or an array element such as a[1].
func (r *runner) isSet(operand string) bool {
	name, subscript, isElement := r.splitArrayElement(operand)
	v := environ{r}.Get(name)
	switch {
	case !isElement:
		return v.Set
	case v.Kind == expand.Associative:
		_, exists := v.Map[subscript]
		return exists
	case subscript == "@" || subscript == "*":
		return len(v.List) > 0 || v.Kind == expand.String && v.Set
	}
	index, err := r.evalText(subscript, program.Streams{Stdout: io.Discard, Stderr: io.Discard})
	switch {
	case err != nil:
		return false
	case v.Kind == expand.String:
		return v.Set && index == 0
	case len(v.Indexes) > 0 && index < 0: // the array has gaps, and the index counts from its end
		return slices.Contains(v.Indexes, slices.Max(v.Indexes)+1+index)
	case len(v.Indexes) > 0:
		return slices.Contains(v.Indexes, index)
	}
	return -len(v.List) <= index && index < len(v.List)
}

// testBuiltin implements [ and test (see test(1)) and returns the exit status.
func (r *runner) testBuiltin(args []string, io program.Streams) int {
	name, rest := args[0], args[1:]
	if name == "[" {
		if len(rest) == 0 || rest[len(rest)-1] != "]" {
			r.fail(io, program.ExitUsage, "[: missing `]'")
			return program.ExitUsage
		}
		rest = rest[:len(rest)-1]
	}
	holds, problem := r.evalTestArgs(rest)
	if !r.chargeWorkBudget(program.WorkSteps, 0, io) {
		return r.LastExitStatus
	}
	if problem != "" {
		r.fail(io, program.ExitUsage, "%s: %s", name, problem)
		return program.ExitUsage
	}
	if !holds {
		return 1
	}
	return 0
}

// evalTestArgs evaluates the arguments of test according to their number, as POSIX specifies. -o has lower precedence
// than -a.
func (r *runner) evalTestArgs(args []string) (holds bool, problem string) {
	// Each level of the recursion scans all arguments, so charge the shell's work budget for that. The divisor is a heuristic.
	if !r.Budget.Spend(r.proc, program.WorkSteps, len(args)/50) {
		return false, ""
	}
	if len(args) > 3 || len(args) == 3 && args[0] != "!" && !isBinaryTestOperator(args[1]) {
		for _, join := range []string{"-o", "-a"} {
			if i := slices.Index(args, join); i > 0 && i < len(args)-1 {
				left, wrong := r.evalTestArgs(args[:i])
				right, alsoWrong := r.evalTestArgs(args[i+1:])
				if join == "-o" {
					return left || right, wrong + alsoWrong
				}
				return left && right, wrong + alsoWrong
			}
		}
	}
	switch {
	case len(args) == 0:
		return false, ""
	case len(args) == 1:
		return args[0] != "", ""
	case len(args) == 3 && isBinaryTestOperator(args[1]):
		return r.evalBinaryTest(args[0], args[1], args[2])
	case args[0] == "!":
		holds, problem = r.evalTestArgs(args[1:])
		return !holds, problem
	case args[0] == "(" && args[len(args)-1] == ")":
		return r.evalTestArgs(args[1 : len(args)-1])
	case len(args) == 2:
		return r.evalUnaryTest(args[0], args[1])
	case len(args) == 3:
		return false, args[1] + ": binary operator expected"
	}
	return false, "too many arguments"
}

// numericOperators are the integer comparison operators of test.
var numericOperators = []string{"-eq", "-ne", "-lt", "-le", "-gt", "-ge"}

func isBinaryTestOperator(op string) bool {
	return slices.Contains(numericOperators, op) || slices.Contains([]string{"=", "==", "!=", "<", ">", "-nt", "-ot"}, op)
}

// evalUnaryTest evaluates a unary test of a file, string or variable.
func (r *runner) evalUnaryTest(op, operand string) (holds bool, problem string) {
	disk, path := r.Machine.Disk(), r.PathOnMachine(operand)
	switch op {
	case "-z", "-n":
		return (operand == "") == (op == "-z"), ""
	case "-x":
		return operand != "" && (disk.IsExecutable(path) || r.IsDir(path)), ""
	case "-e", "-a", "-r", "-w":
		return operand != "" && (disk.Exists(disk.Resolve(path)) || r.IsDir(path)), ""
	case "-d":
		return operand != "" && r.IsDir(path), ""
	case "-f", "-s":
		content, err := disk.Read(path)
		return err == nil && (op == "-f" || content.Size() > 0), ""
	case "-v":
		return r.isSet(operand), ""
	case "-L", "-h":
		_, isLink := disk.Readlink(path)
		return isLink, ""
	case "-t", "-S", "-p", "-b", "-c":
		return false, "" // terminals, sockets, named pipes and devices are not modeled for these tests
	}
	return false, op + ": unary operator expected"
}

func (r *runner) evalBinaryTest(left, op, right string) (holds bool, problem string) {
	switch op {
	case "=", "==":
		return left == right, ""
	case "!=":
		return left != right, ""
	case "<":
		return left < right, ""
	case ">":
		return left > right, ""
	case "-nt", "-ot":
		if op == "-ot" {
			left, right = right, left
		}
		disk := r.Machine.Disk()
		newer := r.PathOnMachine(left)
		older := r.PathOnMachine(right)
		return disk.Exists(newer) && (!disk.Exists(older) || disk.ModTime(newer) > disk.ModTime(older)), ""
	}
	if !slices.Contains(numericOperators, op) {
		return false, op + ": binary operator expected"
	}
	var numbers [2]int
	for i, text := range []string{left, right} {
		var err error
		if numbers[i], err = strconv.Atoi(strings.TrimSpace(text)); err != nil {
			return false, text + ": integer expression expected"
		}
	}
	a, b := numbers[0], numbers[1]
	switch op {
	case "-eq":
		return a == b, ""
	case "-ne":
		return a != b, ""
	case "-lt":
		return a < b, ""
	case "-le":
		return a <= b, ""
	case "-gt":
		return a > b, ""
	case "-ge":
		return a >= b, ""
	}
	return false, ""
}

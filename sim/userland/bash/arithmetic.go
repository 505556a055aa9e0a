package bash

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/userland/program"
)

// expandAndEvaluate evaluates the expression of $((...)) or ((...)). As in bash, $x and $(...) are first substituted as text. An empty
// value can therefore leave an operator without an operand, and a value such as 1+2 is not parenthesized.
func (r *runner) expandAndEvaluate(expr syntax.ArithmExpr, io program.Streams) (int, error) {
	if expr == nil {
		return 0, nil
	}
	hasExpansion, hasAssociativeElement := false, false
	syntax.Walk(expr, func(node syntax.Node) bool {
		word, isWord := node.(*syntax.Word)
		if !isWord {
			return true
		}
		element := asArrayElement(word)
		if element == nil {
			hasExpansion = hasExpansion || word.Lit() == ""
			return false
		}
		hasAssociativeElement = hasAssociativeElement || r.Vars[element.Param.Value].Kind == expand.Associative
		return true
	})
	// An associative array's subscript is not arithmetic, so it cannot be converted to text and parsed again.
	if !hasExpansion || hasAssociativeElement {
		return r.evalExpression(expr, io)
	}
	text, err := r.expandExpression(expr, io)
	if err != nil {
		return 0, err
	}
	return r.evalText(text, io)
}

// expandExpression returns the text of an arithmetic expression with its operands expanded.
func (r *runner) expandExpression(expr syntax.ArithmExpr, io program.Streams) (string, error) {
	switch expr := expr.(type) {
	case *syntax.Word:
		if element := asArrayElement(expr); element != nil {
			subscript, err := r.expandExpression(element.Index, io)
			return element.Param.Value + "[" + cmp.Or(subscript, "0") + "]", err
		}
		return r.literalText(expr, io)
	case *syntax.ParenArithm:
		inner, err := r.expandExpression(expr.X, io)
		return "(" + inner + ")", err
	case *syntax.UnaryArithm:
		operand, err := r.expandExpression(expr.X, io)
		if expr.Post {
			return operand + expr.Op.String(), err
		}
		return expr.Op.String() + " " + operand, err
	case *syntax.BinaryArithm:
		left, err := r.expandExpression(expr.X, io)
		if err != nil {
			return "", err
		}
		right, err := r.expandExpression(expr.Y, io)
		return left + " " + expr.Op.String() + " " + right, err
	}
	return "", nil
}

// evalExpression evaluates an arithmetic expression. It uses expand.Arithm only to apply operators, because that function treats invalid
// values as 0 and cannot assign to array elements.
func (r *runner) evalExpression(expr syntax.ArithmExpr, io program.Streams) (int, error) {
	switch expr := expr.(type) {
	case *syntax.Word:
		operand, err := r.resolveSubscript(expr, io)
		if err != nil {
			return 0, err
		}
		text, err := r.literalText(operand, io)
		if err != nil {
			return 0, err
		}
		return r.evalText(text, io)
	case *syntax.ParenArithm:
		return r.evalExpression(expr.X, io)
	case *syntax.UnaryArithm:
		return r.evalUnary(expr, io)
	case *syntax.BinaryArithm:
		return r.evalBinary(expr, io)
	}
	return 0, nil // the expression is empty
}

func (r *runner) evalUnary(expr *syntax.UnaryArithm, io program.Streams) (int, error) {
	if expr.Op != syntax.Inc && expr.Op != syntax.Dec {
		n, err := r.evalExpression(expr.X, io)
		if err != nil {
			return 0, err
		}
		return expand.Arithm(&expand.Config{}, &syntax.UnaryArithm{Op: expr.Op, X: numberWord(n)})
	}
	step := 1
	if expr.Op == syntax.Dec {
		step = -1
	}
	n, err := r.evalAssignment(expr.X, syntax.Add, step, io)
	if expr.Post {
		n -= step
	}
	return n, err
}

// assignmentOperators maps each assignment operator to the operator that it applies to the old value.
var assignmentOperators = map[syntax.BinAritOperator]syntax.BinAritOperator{
	syntax.Assgn: syntax.Assgn, syntax.AddAssgn: syntax.Add, syntax.SubAssgn: syntax.Sub, syntax.MulAssgn: syntax.Mul,
	syntax.QuoAssgn: syntax.Quo, syntax.RemAssgn: syntax.Rem, syntax.AndAssgn: syntax.And, syntax.OrAssgn: syntax.Or,
	syntax.XorAssgn: syntax.Xor, syntax.ShlAssgn: syntax.Shl, syntax.ShrAssgn: syntax.Shr,
}

func (r *runner) evalBinary(expr *syntax.BinaryArithm, io program.Streams) (int, error) {
	if op, assigns := assignmentOperators[expr.Op]; assigns {
		n, err := r.evalExpression(expr.Y, io)
		if err != nil {
			return 0, err
		}
		return r.evalAssignment(expr.X, op, n, io)
	}
	left, err := r.evalExpression(expr.X, io)
	switch {
	case err != nil:
		return 0, err
	case expr.Op == syntax.TernQuest && left != 0:
		return r.evalExpression(expr.Y.(*syntax.BinaryArithm).X, io)
	case expr.Op == syntax.TernQuest:
		return r.evalExpression(expr.Y.(*syntax.BinaryArithm).Y, io)
	case expr.Op == syntax.AndArit && left == 0:
		return 0, nil
	case expr.Op == syntax.OrArit && left != 0:
		return 1, nil
	}
	right, err := r.evalExpression(expr.Y, io)
	if err != nil {
		return 0, err
	}
	return applyOperator(expr.Op, left, right)
}

func applyOperator(op syntax.BinAritOperator, left, right int) (int, error) {
	return expand.Arithm(&expand.Config{}, &syntax.BinaryArithm{Op: op, X: numberWord(left), Y: numberWord(right)})
}

func numberWord(n int) *syntax.Word { return unquotedWord(strconv.Itoa(n)) }

// errReported is returned for an error that has already been printed.
var errReported = errors.New("error already reported")

// evalAssignment combines a variable or array element with n, stores the result there and returns it.
func (r *runner) evalAssignment(target syntax.ArithmExpr, op syntax.BinAritOperator, n int, io program.Streams) (int, error) {
	word, isWord := target.(*syntax.Word)
	if !isWord || !syntax.ValidName(word.Lit()) && asArrayElement(word) == nil {
		return 0, errors.New("attempted assignment to non-variable")
	}
	word, err := r.resolveSubscript(word, io)
	if err != nil {
		return 0, err
	}
	if op != syntax.Assgn {
		old, err := r.evalExpression(word, io)
		if err != nil {
			return 0, err
		}
		if n, err = applyOperator(op, old, n); err != nil {
			return 0, err
		}
	}
	assignment := &syntax.Assign{Name: &syntax.Lit{Value: word.Lit()}, Value: numberWord(n)}
	if element := asArrayElement(word); element != nil {
		assignment.Name, assignment.Index = element.Param, element.Index
	}
	if !r.assign(assignment, io, variableAttributes{}) {
		return 0, errReported
	}
	return n, nil
}

// asArrayElement returns the parts of an operand of the form NAME[SUBSCRIPT], or nil for any other operand.
func asArrayElement(word *syntax.Word) *syntax.ParamExp {
	if exp, ok := word.Parts[0].(*syntax.ParamExp); ok && len(word.Parts) == 1 && exp.Index != nil && !exp.Dollar.IsValid() {
		return exp
	}
	return nil
}

// resolveSubscript replaces the subscript of an array element with its value, so that a[i++] += 1 increments i only once. Other operands
// are returned unchanged.
func (r *runner) resolveSubscript(word *syntax.Word, io program.Streams) (*syntax.Word, error) {
	element := asArrayElement(word)
	if element == nil {
		return word, nil
	}
	resolved := *element
	result := &syntax.Word{Parts: []syntax.WordPart{&resolved}}
	if r.Vars[element.Param.Value].Kind != expand.Associative {
		n, err := r.evalExpression(element.Index, io)
		resolved.Index = numberWord(n)
		return result, err
	}
	index, isWord := element.Index.(*syntax.Word)
	if !isWord {
		return nil, sim.Refusalf("%s: an unquoted key that contains operators is not modelled by ksim", element.Param.Value)
	}
	key, err := r.literalText(index, io)
	resolved.Index = quotedWord(key)
	return result, err
}

// maxExpressionDepth limits how deeply the values of variables may refer to other variables. It is bash's MAX_EXPR_RECURSION_LEVEL.
const maxExpressionDepth = 1024

// numberPattern matches a text that bash reads as a single number, whether or not its digits are valid.
var numberPattern = regexp.MustCompile(`^[0-9][0-9A-Za-z#@_]*$`)

// evalText evaluates the text of an operand, which is empty, a number, the name of a variable or another expression.
func (r *runner) evalText(text string, io program.Streams) (int, error) {
	text = strings.TrimSpace(text)
	switch {
	case text == "":
		return 0, nil
	case numberPattern.MatchString(text):
		return parseNumber(text)
	case r.expressionDepth == maxExpressionDepth:
		return 0, fmt.Errorf("%s: expression recursion level exceeded", text)
	}
	r.expressionDepth++
	defer func() { r.expressionDepth-- }()
	if r.expressionDepth > 1 && !r.chargeWorkBudget(program.WorkSteps, 1, io) { // nested references can multiply the work
		return 0, errReported
	}
	if syntax.ValidName(text) {
		return r.evalText(environ{r}.Get(text).String(), io)
	}
	expr := parseExpression(text)
	if expr == nil {
		return 0, fmt.Errorf("%s: syntax error in expression", text)
	}
	return r.evalExpression(expr, io)
}

// parseExpression parses text as an arithmetic expression, without expanding it. It returns nil if text is not such an expression.
func parseExpression(text string) syntax.ArithmExpr {
	if strings.ContainsAny(text, "$`\"'") || checkNesting(text) != nil {
		return nil
	}
	expr, err := syntax.NewParser().Arithmetic(strings.NewReader(text))
	if err != nil || expr == nil || int(expr.End().Offset()) < len(text) {
		return nil
	}
	if word, isWord := expr.(*syntax.Word); isWord && asArrayElement(word) == nil {
		return nil
	}
	return expr
}

// parseNumber parses a decimal, octal (010) or hexadecimal (0x10) number, or one with an explicit base (2#10).
func parseNumber(text string) (int, error) {
	base, digits := 10, text
	if prefix, rest, found := strings.Cut(text, "#"); found {
		base, _ = strconv.Atoi(prefix) // 0 if the prefix is invalid
		digits = rest
	} else if rest, found := strings.CutPrefix(strings.ToLower(text), "0x"); found {
		base, digits = 16, "0"+rest
	} else if text[0] == '0' {
		base = 8
	}
	if base < 2 || base > 64 || digits == "" {
		return 0, fmt.Errorf("%s: invalid arithmetic base (error token is %[1]q)", text)
	}
	if base <= 36 {
		digits = strings.ToLower(digits)
	}
	n := 0
	for _, digit := range digits {
		value := strings.IndexRune("0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ@_"[:base], digit)
		if value < 0 {
			return 0, fmt.Errorf("%s: value too great for base (error token is %[1]q)", text)
		}
		n = n*base + value
	}
	return n, nil
}

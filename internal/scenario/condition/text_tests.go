package condition

import (
	"regexp"
	"strings"

	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
)

// StringComparison is a place where a condition tests a field against a string literal. If no value of the field can pass the test, the
// literal is probably a mistake.
type StringComparison struct {
	// Field names the tested field. A nested field is prefixed with its struct's Go type, as in whatif.BlockedEviction.workload.
	Field    string
	Function string // startsWith, endsWith, contains or matches; "" for ==, != and in
	Literal  string
}

// Passes reports whether a value of the field equals, starts with, ends with, contains or matches the literal.
func (c StringComparison) Passes(value string) bool {
	switch c.Function {
	case overloads.StartsWith:
		return strings.HasPrefix(value, c.Literal)
	case overloads.EndsWith:
		return strings.HasSuffix(value, c.Literal)
	case overloads.Contains:
		return strings.Contains(value, c.Literal)
	case overloads.Matches:
		matched, _ := regexp.MatchString(c.Literal, value) // cannot fail: the pattern was validated during compilation
		return matched
	}
	return value == c.Literal
}

// findStringComparisons returns all tests of fields against string literals in a type-checked expression.
func findStringComparisons(checked *celast.AST) []StringComparison {
	var tests []StringComparison
	add := func(field celast.Expr, function string, literal celast.Expr) {
		text, isText := stringLiteral(literal)
		if name := fieldName(checked, field); isText && name != "" {
			tests = append(tests, StringComparison{Field: name, Function: function, Literal: text})
		}
	}
	celast.PostOrderVisit(checked.Expr(), celast.NewExprVisitor(func(e celast.Expr) {
		if e.Kind() != celast.CallKind {
			return
		}
		call := e.AsCall()
		forEachEqualityTest(call, func(field, literal celast.Expr) { add(field, "", literal) })
		switch call.FunctionName() {
		case overloads.StartsWith, overloads.EndsWith, overloads.Contains, overloads.Matches:
			if call.IsMemberFunction() {
				add(call.Target(), call.FunctionName(), call.Args()[0])
			}
		}
	}))
	return tests
}

// forEachEqualityTest calls visit with each pair of expressions that ==, != or in compares, once in each order. It does nothing for any
// other call.
func forEachEqualityTest(call celast.CallExpr, visit func(a, b celast.Expr)) {
	switch args := call.Args(); call.FunctionName() {
	case operators.Equals, operators.NotEquals:
		visit(args[0], args[1])
		visit(args[1], args[0])
	case operators.In:
		for _, element := range elementsOf(args[1]) {
			visit(args[0], element)
			visit(element, args[0])
		}
	}
}

// elementsOf returns the expressions that produce a list's elements: the elements of a list literal, or the transform expression of
// a map() macro. For any other list, it returns the list expression itself.
func elementsOf(list celast.Expr) []celast.Expr {
	switch list.Kind() {
	case celast.ListKind:
		return list.AsList().Elements()
	case celast.ComprehensionKind:
		step := list.AsComprehension().LoopStep()
		if step.Kind() == celast.CallKind && step.AsCall().FunctionName() == operators.Add {
			return elementsOf(step.AsCall().Args()[1])
		}
	}
	return []celast.Expr{list}
}

// fieldName returns the value for StringComparison.Field if an expression reads a field, and "" otherwise.
func fieldName(checked *celast.AST, e celast.Expr) string {
	switch e.Kind() {
	case celast.IdentKind:
		return variableName(e)
	case celast.SelectKind:
		return checked.GetType(e.AsSelect().Operand().ID()).TypeName() + "." + e.AsSelect().FieldName()
	}
	return ""
}

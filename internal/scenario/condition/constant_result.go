package condition

import (
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
)

// constantResult detects conditions whose result is fixed because sizes are never negative, such as pods.size() >= 0.
func constantResult(e celast.Expr) (value, known bool) {
	if e.Kind() != celast.CallKind {
		return false, false
	}
	name, args := e.AsCall().FunctionName(), e.AsCall().Args()
	switch {
	case name == operators.LogicalNot:
		value, known = constantResult(args[0])
		return !value, known
	case name == operators.LogicalAnd || name == operators.LogicalOr:
		decides := name == operators.LogicalOr // the operand value that short-circuits the operator
		one, known := constantResult(args[0])
		other, otherIsConstant := constantResult(args[1])
		if known && one == decides || otherIsConstant && other == decides {
			return decides, true
		}
		return !decides, known && otherIsConstant
	case len(args) != 2:
		return false, false
	}
	if turned := swappedOperators[name]; turned != "" && args[0].Kind() == celast.LiteralKind {
		name, args = turned, []celast.Expr{args[1], args[0]}
	}
	limit, ok := intLiteral(args[1])
	if !ok || !isNonNegativeExpr(args[0]) {
		return false, false
	}
	switch name {
	case operators.GreaterEquals, operators.Less:
		return name == operators.GreaterEquals, limit <= 0
	case operators.Greater, operators.LessEquals:
		return name == operators.Greater, limit < 0
	case operators.Equals, operators.NotEquals:
		return name == operators.NotEquals, limit < 0
	}
	return false, false
}

// swappedOperators maps each comparison operator to the one that gives the same result with the operands swapped.
var swappedOperators = map[string]string{operators.Less: operators.Greater, operators.Greater: operators.Less,
	operators.LessEquals: operators.GreaterEquals, operators.GreaterEquals: operators.LessEquals,
	operators.Equals: operators.Equals, operators.NotEquals: operators.NotEquals}

func intLiteral(e celast.Expr) (types.Int, bool) {
	if e.Kind() != celast.LiteralKind {
		return 0, false
	}
	n, ok := e.AsLiteral().(types.Int)
	return n, ok
}

// isNonNegativeExpr reports whether an expression is a size, a non-negative literal or a sum of these, and therefore never
// negative.
func isNonNegativeExpr(e celast.Expr) bool {
	if e.Kind() != celast.CallKind {
		n, ok := intLiteral(e)
		return ok && n >= 0
	}
	call := e.AsCall()
	return call.FunctionName() == "size" ||
		call.FunctionName() == operators.Add && isNonNegativeExpr(call.Args()[0]) && isNonNegativeExpr(call.Args()[1])
}

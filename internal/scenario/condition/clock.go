package condition

import (
	"math"
	"slices"
	"time"

	"cel.dev/cel-go/cel"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
)

// Most conditions that use the scenario time t compare it with a constant. Such a comparison can change its result only at one or two times
// that are known in advance, so it need not be evaluated in between.

// comparisonOperators lists the operators whose result, when comparing the scenario time t with a constant, changes only at known times.
var comparisonOperators = [...]string{operators.Equals, operators.NotEquals, operators.Less, operators.LessEquals,
	operators.Greater, operators.GreaterEquals}

// durationAccessorUnits maps CEL's duration accessors, such as getSeconds, to their units.
var durationAccessorUnits = map[string]time.Duration{overloads.TimeGetHours: time.Hour, overloads.TimeGetMinutes: time.Minute,
	overloads.TimeGetSeconds: time.Second, overloads.TimeGetMilliseconds: time.Millisecond}

// findTimeThresholds records in c the times at which comparisons of the scenario time t with constants change their result, and whether t
// is also used in any other way.
func (l *Language) findTimeThresholds(c *Condition, checked *celast.AST) {
	for _, e := range celast.MatchDescendants(celast.NavigateAST(checked), celast.KindMatcher(celast.IdentKind)) {
		if e.AsIdent() != "t" || isMacroBoundVariable(e) {
			continue
		}
		at, known := l.thresholdsOfTimeComparison(checked, e)
		c.TimeThresholds = append(c.TimeThresholds, at...)
		c.dependsOnTimeContinuously = c.dependsOnTimeContinuously || !known
		if len(at) > 0 {
			c.LatestComparedTime = max(c.LatestComparedTime, at[0])
		}
	}
	slices.Sort(c.TimeThresholds)
	c.TimeThresholds = slices.Compact(c.TimeThresholds)
}

// thresholdsOfTimeComparison returns the times at which the comparison that contains t changes its result. t is one use of the scenario
// time variable. known is false if t is not compared with a constant.
func (l *Language) thresholdsOfTimeComparison(checked *celast.AST, t celast.NavigableExpr) (at []time.Duration, known bool) {
	side, unit := t, time.Nanosecond
	outer, ok := side.Parent()
	if ok && outer.Kind() == celast.CallKind && durationAccessorUnits[outer.AsCall().FunctionName()] > 0 {
		side, unit = outer, durationAccessorUnits[outer.AsCall().FunctionName()]
		outer, ok = side.Parent()
	}
	if !ok || outer.Kind() != celast.CallKind || !slices.Contains(comparisonOperators[:], outer.AsCall().FunctionName()) {
		return nil, false
	}
	other := outer.AsCall().Args()[0]
	if other.ID() == side.ID() {
		other = outer.AsCall().Args()[1]
	}
	value, known := l.evalConstant(checked, other)
	if !known || value < 0 || value >= math.MaxInt64/int64(unit) {
		return nil, known // The operand is not a constant, or is a time that the scenario never reaches.
	}
	return []time.Duration{time.Duration(value) * unit, time.Duration(value+1) * unit}, true
}

// evalConstant evaluates an expression that is a constant duration or integer. known is false for any other expression.
func (l *Language) evalConstant(checked *celast.AST, e celast.Expr) (value int64, known bool) {
	program := l.compileSubexpression(checked, e)
	if program == nil {
		return 0, false
	}
	out, _, err := program.Eval(cel.NoVars())
	if err != nil {
		return 0, false
	}
	switch out := out.(type) {
	case types.Duration:
		return int64(out.Duration), true
	case types.Int:
		return int64(out), true
	}
	return 0, false
}

// compileSubexpression compiles part of an expression on its own. It returns nil if that part is not valid in
// isolation.
func (l *Language) compileSubexpression(checked *celast.AST, e celast.Expr) cel.Program {
	text, err := cel.ExprToString(e, checked.SourceInfo())
	if err != nil {
		return nil
	}
	ast, issues := compileInEnv(l.env, text)
	if issues.Err() != nil {
		return nil
	}
	program, err := l.env.Program(ast, costLimitOptions(ast.NativeRep())...)
	if err != nil {
		return nil
	}
	return program
}

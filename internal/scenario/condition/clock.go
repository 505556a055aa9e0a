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

// Most conditions compare t with a constant. The result changes at one or two moments that are known before the run, so
// the condition is not evaluated in between.

// comparisons are the operators whose results change with t at known moments.
var comparisons = [...]string{operators.Equals, operators.NotEquals, operators.Less, operators.LessEquals,
	operators.Greater, operators.GreaterEquals}

// clockUnits are the units in which a duration can be read.
var clockUnits = map[string]time.Duration{overloads.TimeGetHours: time.Hour, overloads.TimeGetMinutes: time.Minute,
	overloads.TimeGetSeconds: time.Second, overloads.TimeGetMilliseconds: time.Millisecond}

// moments returns when comparisons of t with constants change, in the order of time; all is false when t stands
// somewhere else, too.
func (l *Language) moments(checked *celast.AST) (list []time.Duration, all bool) {
	all = true
	for _, e := range celast.MatchDescendants(celast.NavigateAST(checked), celast.KindMatcher(celast.IdentKind)) {
		if e.AsIdent() != "t" || isLocal(e) {
			continue
		}
		at, known := l.compared(checked, e)
		list, all = append(list, at...), all && known
	}
	slices.Sort(list)
	return slices.Compact(list), all
}

// compared returns when a comparison changes that t is one side of; known is false if it is part of something else.
func (l *Language) compared(checked *celast.AST, t celast.NavigableExpr) (at []time.Duration, known bool) {
	side, unit := t, time.Nanosecond
	outer, ok := side.Parent()
	if ok && outer.Kind() == celast.CallKind && clockUnits[outer.AsCall().FunctionName()] > 0 {
		side, unit = outer, clockUnits[outer.AsCall().FunctionName()]
		outer, ok = side.Parent()
	}
	if !ok || outer.Kind() != celast.CallKind || !slices.Contains(comparisons[:], outer.AsCall().FunctionName()) {
		return nil, false
	}
	other := outer.AsCall().Args()[0]
	if other.ID() == side.ID() {
		other = outer.AsCall().Args()[1]
	}
	value, known := l.constant(checked, other)
	if !known || value < 0 || value >= math.MaxInt64/int64(unit) {
		return nil, known // never
	}
	return []time.Duration{time.Duration(value) * unit, time.Duration(value+1) * unit}, true
}

// constant returns the value of a duration or a number that nothing in the cluster decides.
func (l *Language) constant(checked *celast.AST, e celast.Expr) (value int64, known bool) {
	program := l.part(checked, e)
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

// part compiles a part of an expression by itself, nil if it has no meaning alone.
func (l *Language) part(checked *celast.AST, e celast.Expr) cel.Program {
	text, err := cel.ExprToString(e, checked.SourceInfo())
	if err != nil {
		return nil
	}
	ast, issues := compileIn(l.env, text)
	if issues.Err() != nil {
		return nil
	}
	program, err := l.env.Program(ast, limits(ast.NativeRep())...)
	if err != nil {
		return nil
	}
	return program
}

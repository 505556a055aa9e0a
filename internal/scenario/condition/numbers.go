package condition

import (
	"regexp"
	"strings"

	"cel.dev/cel-go/cel"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
)

// mixedNumbersPattern matches the type checker's error for an operator that is applied to an int and a double.
var mixedNumbersPattern = regexp.MustCompile(
	`^found no matching overload for '(?:_\W+_|@in)' applied to '\((int, double|double, int|int, list\(double\)|double, list\(int\))\)'$`)

// compileWithMixedNumbers is like env.Compile, but lets operators mix ints and doubles, as in down == 0 or down / 60 < 5. CEL's type
// checker rejects that, so this function converts the offending operands and repeats the type check.
func compileWithMixedNumbers(env *cel.Env, text string) (*cel.Ast, *cel.Issues) {
	operandToConvert := map[int64]int{} // maps an operator's expression ID to the index of the operand to convert
	for {
		parsed, issues := env.Parse(text)
		if issues.Err() != nil {
			return nil, issues
		}
		convertOperands(parsed.NativeRep(), operandToConvert)
		checked, issues := env.Check(parsed)
		if issues.Err() == nil {
			return checked, issues
		}
		known := len(operandToConvert)
		for _, e := range issues.Errors() {
			message := strings.NewReplacer("wrapper(int)", "int", "wrapper(double)", "double").Replace(e.Message)
			if found := mixedNumbersPattern.FindStringSubmatch(message); found != nil {
				operandToConvert[e.ExprID] = 0
				if found[1] == "double, int" {
					operandToConvert[e.ExprID] = 1
				}
			}
		}
		if len(operandToConvert) == known {
			return nil, issues
		}
	}
}

// convertOperands wraps one operand of each given operator in double(). The left operand of "in" is wrapped in dyn() instead,
// because CEL compares numbers of different types by their value at run time.
func convertOperands(tree *celast.AST, operandToConvert map[int64]int) {
	factory := celast.NewExprFactory()
	nextID := celast.MaxID(tree)
	celast.PostOrderVisit(tree.Expr(), celast.NewExprVisitor(func(e celast.Expr) {
		i, found := operandToConvert[e.ID()]
		if !found {
			return
		}
		operator := e.AsCall().FunctionName()
		operands := e.AsCall().Args()
		conversion := overloads.TypeConvertDouble
		if operator == operators.In {
			conversion = overloads.TypeConvertDyn
		}
		nextID++
		operands[i] = factory.NewCall(nextID, conversion, operands[i])
		e.SetKindCase(factory.NewCall(e.ID(), operator, operands...))
	}))
}

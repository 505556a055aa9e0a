package condition

import (
	"reflect"

	"cel.dev/cel-go/cel"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"ksim/sim/api"
)

// CEL evaluates filter, all, exists and exists_one for every list element after every change, which is slow in large
// clusters. If the macro's body depends only on its loop variable, this file replaces it with a count that is updated
// incrementally, like the built-in pod filters. This applies to pods, events and all other object lists.

// longListThreshold is the list length at which the incremental variant of an expression is compiled. A heuristic:
// scanning shorter lists is just as fast.
const longListThreshold = 300

// countingFunctionByMacro maps each macro to the internal function that replaces it. The "@" prefix keeps user expressions from
// calling these functions.
var countingFunctionByMacro = map[string]string{operators.Filter: "@where", operators.All: "@every", operators.Exists: "@some",
	operators.ExistsOne: "@one"}

// singletonListPrefix prefixes the name of the one-element list against which a macro body is evaluated, as in
// only_pods.
const singletonListPrefix = "only_"

// compileIncremental recompiles an expression with its macros over object lists replaced by incremental counts. It
// returns nil if no macro can be replaced.
func (l *Language) compileIncremental(ast *cel.Ast) cel.Program {
	replacing := &macroReplacer{language: l}
	optimizer, err := cel.NewStaticOptimizer(replacing)
	if err != nil {
		return nil
	}
	better, issues := optimizer.Optimize(l.env, ast)
	if issues.Err() != nil || replacing.replacedCount == 0 {
		return nil
	}
	program, err := l.env.Program(better, costLimitOptions(better.NativeRep())...)
	if err != nil {
		return nil
	}
	return program
}

// macroReplacer is a CEL optimizer that replaces list macros with incremental counting functions.
type macroReplacer struct {
	language      *Language
	replacedCount int
}

// Optimize implements cel.ASTOptimizer.
func (r *macroReplacer) Optimize(ctx *cel.OptimizerContext, ast *celast.AST) *celast.AST {
	for r.replaceOne(ctx, ast) {
		r.replacedCount++
	}
	return ast
}

func (r *macroReplacer) replaceOne(ctx *cel.OptimizerContext, ast *celast.AST) bool {
	for _, e := range celast.MatchDescendants(celast.NavigateAST(ast), celast.KindMatcher(celast.ComprehensionKind)) {
		call, ok := ast.SourceInfo().GetMacroCall(e.ID())
		if !ok || countingFunctionByMacro[call.AsCall().FunctionName()] == "" || len(call.AsCall().Args()) != 2 {
			continue
		}
		loop := e.AsComprehension()
		list := sourceListName(loop.IterRange())
		if list == "" || !usesOnlyMacroVariables(e, loop) {
			continue
		}
		body, err := cel.ExprToString(call.AsCall().Args()[1], ast.SourceInfo())
		if err != nil {
			continue
		}
		test := singletonListPrefix + list + ".exists(" + call.AsCall().Args()[0].AsIdent() + ", " + body + ")"
		if !r.language.registerPredicate(list, test, requiredObjectName(call.AsCall().Args()[1], loop.IterVar())) {
			continue
		}
		ctx.UpdateExpr(e, ctx.NewCall(countingFunctionByMacro[call.AsCall().FunctionName()], loop.IterRange(),
			ctx.NewLiteral(types.String(test))))
		return true
	}
	return false
}

// requiredObjectName returns NAME if a macro's body is a conjunction with the term VARIABLE.metadata.name == "NAME", and otherwise "".
// This lets the predicate skip objects with other names. A scenario generated from a dump has one such condition per workload, and
// evaluating each of them against every workload would take minutes.
func requiredObjectName(body celast.Expr, variable string) string {
	if body.Kind() != celast.CallKind {
		return ""
	}
	args := body.AsCall().Args()
	switch body.AsCall().FunctionName() {
	case operators.LogicalAnd:
		for _, term := range args {
			if name := requiredObjectName(term, variable); name != "" {
				return name
			}
		}
	case operators.Equals:
		object, ok := operandOfField(args[0], "name")
		if ok {
			object, ok = operandOfField(object, "metadata")
		}
		if ok && object.Kind() == celast.IdentKind && object.AsIdent() == variable {
			name, _ := stringLiteral(args[1])
			return name
		}
	}
	return ""
}

// operandOfField returns X if e is X.field.
func operandOfField(e celast.Expr, field string) (celast.Expr, bool) {
	if e.Kind() != celast.SelectKind || e.AsSelect().IsTestOnly() || e.AsSelect().FieldName() != field {
		return nil, false
	}
	return e.AsSelect().Operand(), true
}

// sourceListName returns the name of the object list that an expression selects from, such as "pods" for
// podsOf(...).running(), or "" if there is none.
func sourceListName(e celast.Expr) string {
	switch e.Kind() {
	case celast.IdentKind:
		for i := range allVariables {
			if allVariables[i].name == e.AsIdent() && allVariables[i].isList() {
				return e.AsIdent()
			}
		}
	case celast.CallKind:
		call := e.AsCall()
		switch call.FunctionName() {
		case "podsOf":
			return "pods"
		case "on", "ready", "running", "terminating", "pending":
			return sourceListName(call.Target())
		case "@where":
			return sourceListName(call.Args()[0])
		}
	}
	return ""
}

// usesOnlyMacroVariables reports whether a macro's body refers only to macro-bound variables.
func usesOnlyMacroVariables(e celast.NavigableExpr, loop celast.ComprehensionExpr) bool {
	names := celast.MatchDescendants(e, celast.KindMatcher(celast.IdentKind))
	within := map[int64]bool{}
	celast.PostOrderVisit(loop.IterRange(), celast.NewExprVisitor(func(e celast.Expr) { within[e.ID()] = true }))
	for _, name := range names {
		if !within[name.ID()] && !isMacroBoundVariable(name) {
			return false
		}
	}
	return true
}

// registerPredicate compiles a macro body into a per-object predicate and registers it under its text. It returns false
// if the body does not compile on its own. If onlyName is not "", the body is false for objects with any other name.
func (l *Language) registerPredicate(list, text, onlyName string) bool {
	if _, known := l.registry.predicates[text]; known {
		return true
	}
	if l.predicateEnv == nil {
		var lists []cel.EnvOption
		for _, v := range allVariables {
			if v.isList() {
				lists = append(lists, cel.Variable(singletonListPrefix+v.name, l.registry.variableType(v)))
			}
		}
		alone, err := l.env.Extend(lists...)
		if err != nil {
			return false
		}
		l.predicateEnv = alone
	}
	ast, issues := compileInEnv(l.predicateEnv, text)
	if issues.Err() != nil {
		return false
	}
	program, err := l.predicateEnv.Program(ast, costLimitOptions(ast.NativeRep())...)
	if err != nil {
		return false
	}
	l.registry.predicates[text] = predicate{text, func(obj api.Object) (bool, error) {
		if onlyName != "" && obj.GetName() != onlyName {
			return false, nil
		}
		alone := types.NewRefValList(l.registry, []ref.Val{l.registry.wrapValue(reflect.ValueOf(obj))})
		out, _, err := program.Eval(map[string]any{singletonListPrefix + list: alone})
		return out == types.True, err
	}}
	return true
}

// countingFunctions declares the functions that replace the list macros. Predicate errors, such as an unset field,
// propagate as in CEL: always for filter and exists_one, and for all and exists unless another object determines the
// result.
func (r *typeRegistry) countingFunctions() []cel.EnvOption {
	list := types.NewListType(types.NewTypeParamType("T"))
	call := func(function string, result *types.Type, of func(all, matching *filteredObjectList) ref.Val) cel.EnvOption {
		return cel.Function(function, noTypeGuards, cel.Overload("list_"+function, []*cel.Type{list, cel.StringType},
			result, cel.BinaryBinding(func(list, test ref.Val) ref.Val {
				all := list.(*filteredObjectList)
				return of(all, all.where(r.predicates[string(test.(types.String))]))
			})))
	}
	return []cel.EnvOption{
		call("@where", list, func(_, matching *filteredObjectList) ref.Val {
			if t := matching.currentCount(); t.errorCount > 0 {
				return types.WrapErr(t.lastErr)
			}
			return matching
		}),
		call("@one", types.BoolType, func(_, matching *filteredObjectList) ref.Val {
			t := matching.currentCount()
			if t.errorCount > 0 {
				return types.WrapErr(t.lastErr)
			}
			return types.Bool(t.count == 1)
		}),
		call("@some", types.BoolType, func(_, matching *filteredObjectList) ref.Val {
			t := matching.currentCount()
			if t.count == 0 && t.errorCount > 0 {
				return types.WrapErr(t.lastErr)
			}
			return types.Bool(t.count > 0)
		}),
		call("@every", types.BoolType, func(all, matching *filteredObjectList) ref.Val {
			t := matching.currentCount()
			if t.count+t.errorCount == all.currentCount().count && t.errorCount > 0 {
				return types.WrapErr(t.lastErr)
			}
			return types.Bool(t.count == all.currentCount().count)
		}),
	}
}

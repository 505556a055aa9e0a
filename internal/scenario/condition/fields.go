package condition

import (
	"reflect"
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
)

// StructCondition is a compiled condition over the fields of a Go struct, which it refers to by their JSON names.
type StructCondition[T any] struct {
	StringComparisons []StringComparison // the places where the condition tests a field against a string literal
	References        References
	// Conjuncts holds the parts that && joins at the top level of the condition, or the whole condition if there is no such operator.
	// A conjunct has no StringComparisons or Conjuncts of its own.
	Conjuncts []*StructCondition[T]

	text     string
	registry *typeRegistry
	program  cel.Program
}

// CompileForStruct type-checks and compiles a condition over the fields of T. On failure it returns nil and the issues
// found.
func CompileForStruct[T any](text string) (*StructCondition[T], []CompileIssue) {
	r, err := newRegistry()
	if err != nil {
		panic(err) // cannot fail: only CEL's built-in types are registered
	}
	r.omittedBoolsAreFalse = true
	of := r.structOf(reflect.TypeFor[T]())
	r.loadFields(of)
	options := []cel.EnvOption{cel.CustomTypeProvider(r), cel.CustomTypeAdapter(r), cel.CrossTypeNumericComparisons(true),
		cel.ASTValidators(cel.ValidateDurationLiterals(), cel.ValidateRegexLiterals())}
	for _, name := range of.fieldNames {
		options = append(options, cel.Variable(name, r.celType(of.goType.FieldByIndex(of.fields[name].index).Type, false)))
	}
	env, err := cel.NewEnv(options...)
	if err != nil {
		panic(err) // cannot fail: the declarations are derived from T
	}
	l := &Language{env: env, registry: r, knownNames: append(of.fieldNames, standardFunctionNames...),
		fallbackHint: "; available: " + strings.Join(of.fieldNames, ", ")}
	ast, issues := l.compile(text)
	if issues.Err() != nil {
		return nil, l.convertIssues(text, issues)
	}
	if issue := checkBoolean(ast); issue != nil {
		return nil, issue
	}
	checked := ast.NativeRep()
	var parts []*StructCondition[T] // the whole condition, and then its conjuncts
	for _, e := range append([]celast.Expr{checked.Expr()}, conjunctsOf(checked.Expr())...) {
		part := celast.NewCheckedAST(celast.NewAST(e, checked.SourceInfo()), checked.TypeMap(), checked.ReferenceMap())
		program, err := l.env.PlanProgram(part, append(costLimitOptions(part), cel.EvalOptions(cel.OptPartialEval))...)
		if err != nil {
			return nil, []CompileIssue{{0, err.Error()}}
		}
		parts = append(parts, &StructCondition[T]{References: findReferences(part), registry: r, program: program})
	}
	whole := parts[0]
	whole.text = text
	whole.StringComparisons = findStringComparisons(checked)
	whole.Conjuncts = parts[1:]
	return whole, nil
}

// conjunctsOf splits an expression at its top-level && operators.
func conjunctsOf(e celast.Expr) []celast.Expr {
	if e.Kind() != celast.CallKind || e.AsCall().FunctionName() != operators.LogicalAnd {
		return []celast.Expr{e}
	}
	var all []celast.Expr
	for _, operand := range e.AsCall().Args() {
		all = append(all, conjunctsOf(operand)...)
	}
	return all
}

// String returns the condition's source text.
func (c *StructCondition[T]) String() string { return c.text }

// Evaluate evaluates the condition against the fields of value.
func (c *StructCondition[T]) Evaluate(value *T) Result {
	result, _ := c.EvaluateWithUnknowns(value)
	return result
}

// HoldsGivenOnly reports whether the condition is true when only the named top-level fields of value are known. It uses CEL's partial
// evaluation, in which true || unknown is true, but a tautology such as x || !x stays unknown.
func (c *StructCondition[T]) HoldsGivenOnly(value *T, known ...string) bool {
	names := c.registry.structOf(reflect.TypeFor[T]()).fieldNames
	unknown := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(known, name) })
	result, _ := c.EvaluateWithUnknowns(value, unknown...)
	return result.Holds
}

// EvaluateWithUnknowns is like Evaluate, but disregards the values of some fields, which are given as paths such as "capacity" or
// "capacity.moreNodes". If the result depends on one of them, the condition does not hold and isUnknown is true.
func (c *StructCondition[T]) EvaluateWithUnknowns(value *T, unknown ...string) (result Result, isUnknown bool) {
	fields := map[string]any{}
	of := c.registry.structOf(reflect.TypeFor[T]())
	for _, name := range of.fieldNames {
		fields[name] = c.registry.wrapValue(reflect.ValueOf(value).Elem().FieldByIndex(of.fields[name].index))
	}
	var patterns []*cel.AttributePatternType
	for _, path := range unknown {
		names := strings.Split(path, ".")
		pattern := cel.AttributePattern(names[0])
		for _, name := range names[1:] {
			pattern = pattern.QualString(name)
		}
		patterns = append(patterns, pattern)
	}
	variables, err := cel.PartialVars(fields, patterns...)
	if err != nil {
		panic(err) // cannot fail: fields is a map
	}
	out, _, err := c.program.Eval(variables)
	if err != nil {
		return Result{Err: errorMessage(err)}, false
	}
	return Result{Holds: out == types.True}, types.IsUnknown(out)
}

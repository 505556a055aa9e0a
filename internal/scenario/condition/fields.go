package condition

import (
	"reflect"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
)

// StructCondition is a compiled condition over the fields of a Go struct, which it refers to by their JSON names.
type Fields[T any] struct {
	text     string
	registry *registry
	program  cel.Program
}

// CompileForStruct type-checks and compiles a condition over the fields of T. On failure it returns nil and the issues
// found.
func OverFields[T any](text string) (*Fields[T], []Issue) {
	r, err := newRegistry()
	if err != nil {
		panic(err) // cannot fail: only CEL's built-in types are registered
	}
	of := r.structOf(reflect.TypeFor[T]())
	r.fill(of)
	options := []cel.EnvOption{cel.CustomTypeProvider(r), cel.CustomTypeAdapter(r), cel.CrossTypeNumericComparisons(true),
		cel.ASTValidators(cel.ValidateDurationLiterals(), cel.ValidateRegexLiterals())}
	for _, name := range of.names {
		options = append(options, cel.Variable(name, r.celType(of.goType.FieldByIndex(of.fields[name].index).Type, false)))
	}
	env, err := cel.NewEnv(options...)
	if err != nil {
		panic(err) // cannot fail: the declarations are derived from T
	}
	l := &Language{env: env, registry: r, words: append(of.names, general...),
		hint: "; there are: " + strings.Join(of.names, ", ")}
	ast, issues := l.compile(text)
	if issues.Err() != nil {
		return nil, l.translate(text, issues)
	}
	if issue := noCondition(ast); issue != nil {
		return nil, issue
	}
	program, err := l.env.Program(ast, limits(ast.NativeRep())...)
	if err != nil {
		return nil, []Issue{{0, err.Error()}}
	}
	return &Fields[T]{text, r, program}, nil
}

// String returns the condition's source text.
func (f *Fields[T]) String() string { return f.text }

// Evaluate evaluates the condition against the fields of value.
func (f *Fields[T]) Of(value *T) Value {
	fields := map[string]any{}
	of := f.registry.structOf(reflect.TypeFor[T]())
	for _, name := range of.names {
		fields[name] = f.registry.value(reflect.ValueOf(value).Elem().FieldByIndex(of.fields[name].index))
	}
	out, _, err := f.program.Eval(fields)
	if err != nil {
		return Value{Err: worded(err)}
	}
	return Value{Holds: out == types.True}
}

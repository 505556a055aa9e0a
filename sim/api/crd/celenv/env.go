// Package celenv builds the CEL environment of an API server: the language options and the Kubernetes libraries of a release.
//
// It knows nothing of schemas, and leaves out the authorizer library, which the rules of custom resources cannot use.
// Start reading at New.
package celenv

import (
	"fmt"
	"reflect"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// Models the CEL environment of an API server (apiserver pkg/cel/environment and pkg/cel/library, v0.37): the libraries for
// lists, regular expressions, URLs, quantities, IP addresses, formats and semantic versions, each from the release that added
// it. Leaves out: the exact wording of errors in IP addresses and semantic versions.

// declareFunction declares one overload of a global function. cel-go checks the types of the arguments before it calls body.
func declareFunction(name string, result *cel.Type, body func(...ref.Val) ref.Val, arguments ...*cel.Type) cel.EnvOption {
	return cel.Function(name, cel.Overload(fmt.Sprint(name, arguments), arguments, result, cel.FunctionBinding(body)))
}

// declareMethod is like declareFunction for a call with a receiver, which is the first argument.
func declareMethod(name string, result *cel.Type, body func(...ref.Val) ref.Val, arguments ...*cel.Type) cel.EnvOption {
	return cel.Function(name, cel.MemberOverload(fmt.Sprint(name, arguments), arguments, result, cel.FunctionBinding(body)))
}

// asValidityCheck returns a function that reports whether parse accepts its arguments.
func asValidityCheck(parse func(...ref.Val) ref.Val) func(...ref.Val) ref.Val {
	return func(args ...ref.Val) ref.Val { return types.Bool(!types.IsError(parse(args...))) }
}

// declareComparisonMethods declares the methods of a type whose values are ordered.
func declareComparisonMethods(t *cel.Type, compare func(a, b ref.Val) int) []cel.EnvOption {
	return []cel.EnvOption{
		declareMethod("compareTo", cel.IntType, func(args ...ref.Val) ref.Val { return types.Int(compare(args[0], args[1])) }, t, t),
		declareMethod("isLessThan", cel.BoolType, func(args ...ref.Val) ref.Val { return types.Bool(compare(args[0], args[1]) < 0) }, t, t),
		declareMethod("isGreaterThan", cel.BoolType, func(args ...ref.Val) ref.Val { return types.Bool(compare(args[0], args[1]) > 0) }, t, t),
	}
}

func stringOf(v ref.Val) string { return string(v.(types.String)) }

// opaqueValue is a value of a library's own type, such as a URL.
type opaqueValue struct {
	celType     *cel.Type
	value       any
	equalityKey string // equal values have the same key
}

func (o opaqueValue) Type() ref.Type { return o.celType }

func (o opaqueValue) Value() any { return o.value }

func (o opaqueValue) Equal(other ref.Val) ref.Val {
	that, ok := other.(opaqueValue)
	return types.Bool(ok && o.celType.TypeName() == that.celType.TypeName() && o.equalityKey == that.equalityKey)
}

func (o opaqueValue) ConvertToNative(to reflect.Type) (any, error) {
	return nil, fmt.Errorf("type conversion error from '%s' to '%v'", o.celType, to)
}

func (o opaqueValue) ConvertToType(to ref.Type) ref.Val {
	if to == types.TypeType {
		return o.celType
	}
	return types.NewErr("type conversion error from '%s' to '%s'", o.celType, to)
}

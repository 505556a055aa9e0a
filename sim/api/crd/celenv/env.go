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

// function declares one overload of a global function. cel-go checks the types of the arguments before it calls body.
func function(name string, result *cel.Type, body func(...ref.Val) ref.Val, arguments ...*cel.Type) cel.EnvOption {
	return cel.Function(name, cel.Overload(fmt.Sprint(name, arguments), arguments, result, cel.FunctionBinding(body)))
}

// method is like function for a call with a receiver, which is the first argument.
func method(name string, result *cel.Type, body func(...ref.Val) ref.Val, arguments ...*cel.Type) cel.EnvOption {
	return cel.Function(name, cel.MemberOverload(fmt.Sprint(name, arguments), arguments, result, cel.FunctionBinding(body)))
}

// asValidityCheck returns a function that reports whether parse accepts its arguments.
func asValidityCheck(parse func(...ref.Val) ref.Val) func(...ref.Val) ref.Val {
	return func(args ...ref.Val) ref.Val { return types.Bool(!types.IsError(parse(args...))) }
}

// comparisons declares the methods of a type whose values are ordered.
func comparisons(t *cel.Type, compare func(a, b ref.Val) int) []cel.EnvOption {
	return []cel.EnvOption{
		method("compareTo", cel.IntType, func(args ...ref.Val) ref.Val { return types.Int(compare(args[0], args[1])) }, t, t),
		method("isLessThan", cel.BoolType, func(args ...ref.Val) ref.Val { return types.Bool(compare(args[0], args[1]) < 0) }, t, t),
		method("isGreaterThan", cel.BoolType, func(args ...ref.Val) ref.Val { return types.Bool(compare(args[0], args[1]) > 0) }, t, t),
	}
}

func stringOf(v ref.Val) string { return string(v.(types.String)) }

// opaque is a value of a library's own type, such as a URL.
type opaque struct {
	celType *cel.Type
	value   any
	key     string // equal values have the same key
}

func (o opaque) Type() ref.Type { return o.celType }

func (o opaque) Value() any { return o.value }

func (o opaque) Equal(other ref.Val) ref.Val {
	that, ok := other.(opaque)
	return types.Bool(ok && o.celType.TypeName() == that.celType.TypeName() && o.key == that.key)
}

func (o opaque) ConvertToNative(to reflect.Type) (any, error) {
	return nil, fmt.Errorf("type conversion error from '%s' to '%v'", o.celType, to)
}

func (o opaque) ConvertToType(to ref.Type) ref.Val {
	if to == types.TypeType {
		return o.celType
	}
	return types.NewErr("type conversion error from '%s' to '%s'", o.celType, to)
}

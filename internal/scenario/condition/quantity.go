package condition

import (
	"fmt"
	"reflect"
	"regexp"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"k8s.io/apimachinery/pkg/api/resource"
)

// celQuantityType is the CEL type that quantity("1Gi") returns. Quantities inside API objects are strings, as in
// Kubernetes validation rules.
var celQuantityType = types.NewOpaqueType("kubernetes.Quantity")

// quantityValue wraps a resource.Quantity as a CEL value.
type quantityValue struct{ quantity resource.Quantity }

// hugeExponentPattern matches exponents so large that comparing or adding the quantity would exhaust memory.
var hugeExponentPattern = regexp.MustCompile(`[eE][-+]?[0-9]{4}`)

func parseQuantity(text ref.Val) ref.Val {
	written := string(text.(types.String))
	if len(written) >= 1000 || hugeExponentPattern.MatchString(written) {
		return types.WrapErr(resource.ErrNumeric)
	}
	q, err := resource.ParseQuantity(written)
	if err != nil {
		return types.WrapErr(err)
	}
	return quantityValue{q}
}

func quantityFunctions() []cel.EnvOption {
	text := []*cel.Type{cel.StringType}
	ask := func(name string, result *cel.Type, of func(*resource.Quantity) ref.Val) cel.EnvOption {
		return cel.Function(name, cel.MemberOverload("quantity_"+name, []*cel.Type{celQuantityType}, result,
			cel.UnaryBinding(func(a ref.Val) ref.Val { return of(toQuantity(a)) })))
	}
	with := func(name string, other, result *cel.Type, of func(a, b *resource.Quantity) ref.Val) cel.EnvOption {
		return cel.Function(name, cel.MemberOverload("quantity_"+name+"_"+other.String(), []*cel.Type{celQuantityType, other},
			result, cel.BinaryBinding(func(a, b ref.Val) ref.Val { return of(toQuantity(a), toQuantity(b)) })))
	}
	add := func(a, b *resource.Quantity) ref.Val { a.Add(*b); return quantityValue{*a} }
	sub := func(a, b *resource.Quantity) ref.Val { a.Sub(*b); return quantityValue{*a} }
	return []cel.EnvOption{
		cel.Function("quantity", cel.Overload("quantity_of_text", text, celQuantityType, cel.UnaryBinding(parseQuantity))),
		cel.Function("isQuantity", cel.Overload("is_quantity", text, cel.BoolType,
			cel.UnaryBinding(func(text ref.Val) ref.Val { return types.Bool(!types.IsError(parseQuantity(text))) }))),
		ask("sign", cel.IntType, func(q *resource.Quantity) ref.Val { return types.Int(q.Sign()) }),
		ask("isInteger", cel.BoolType, func(q *resource.Quantity) ref.Val {
			_, whole := q.AsInt64()
			return types.Bool(whole)
		}),
		ask("asInteger", cel.IntType, func(q *resource.Quantity) ref.Val {
			if n, whole := q.AsInt64(); whole {
				return types.Int(n)
			}
			return types.NewErr("cannot convert value to integer")
		}),
		ask("asApproximateFloat", cel.DoubleType,
			func(q *resource.Quantity) ref.Val { return types.Double(q.AsApproximateFloat64()) }),
		with("compareTo", celQuantityType, cel.IntType, func(a, b *resource.Quantity) ref.Val { return types.Int(a.Cmp(*b)) }),
		with("isGreaterThan", celQuantityType, cel.BoolType,
			func(a, b *resource.Quantity) ref.Val { return types.Bool(a.Cmp(*b) > 0) }),
		with("isLessThan", celQuantityType, cel.BoolType,
			func(a, b *resource.Quantity) ref.Val { return types.Bool(a.Cmp(*b) < 0) }),
		with("add", celQuantityType, celQuantityType, add), with("add", cel.IntType, celQuantityType, add),
		with("sub", celQuantityType, celQuantityType, sub), with("sub", cel.IntType, celQuantityType, sub),
	}
}

// toQuantity converts a CEL quantity or integer to a new resource.Quantity that the caller may modify.
func toQuantity(v ref.Val) *resource.Quantity {
	if n, ok := v.(types.Int); ok {
		return resource.NewQuantity(int64(n), resource.DecimalExponent)
	}
	q := v.(quantityValue).quantity.DeepCopy()
	return &q
}

// ConvertToNative implements ref.Val.
func (v quantityValue) ConvertToNative(t reflect.Type) (any, error) {
	return nil, fmt.Errorf("a quantity cannot be converted to %s", t)
}

// ConvertToType implements ref.Val.
func (v quantityValue) ConvertToType(t ref.Type) ref.Val {
	if t == types.TypeType {
		return celQuantityType
	}
	return types.NewErr("a quantity cannot be converted to %s", t.TypeName())
}

// Equal implements ref.Val.
func (v quantityValue) Equal(other ref.Val) ref.Val {
	that, ok := other.(quantityValue)
	return types.Bool(ok && v.quantity.Cmp(that.quantity) == 0)
}

// Type implements ref.Val.
func (v quantityValue) Type() ref.Type { return celQuantityType }

// Value implements ref.Val.
func (v quantityValue) Value() any { return v.quantity }

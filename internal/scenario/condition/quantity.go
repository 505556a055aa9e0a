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
var amountType = types.NewOpaqueType("kubernetes.Quantity")

// quantityValue wraps a resource.Quantity as a CEL value.
type amount struct{ q resource.Quantity }

// hugeExponent matches exponents so large that comparing or adding the quantity would exhaust memory.
var enormous = regexp.MustCompile(`[eE][-+]?[0-9]{4}`)

func parseAmount(text ref.Val) ref.Val {
	written := string(text.(types.String))
	if len(written) >= 1000 || enormous.MatchString(written) {
		return types.WrapErr(resource.ErrNumeric)
	}
	q, err := resource.ParseQuantity(written)
	if err != nil {
		return types.WrapErr(err)
	}
	return amount{q}
}

func quantityFunctions() []cel.EnvOption {
	text := []*cel.Type{cel.StringType}
	ask := func(name string, result *cel.Type, of func(*resource.Quantity) ref.Val) cel.EnvOption {
		return cel.Function(name, cel.MemberOverload("quantity_"+name, []*cel.Type{amountType}, result,
			cel.UnaryBinding(func(a ref.Val) ref.Val { return of(copyOf(a)) })))
	}
	with := func(name string, other, result *cel.Type, of func(a, b *resource.Quantity) ref.Val) cel.EnvOption {
		return cel.Function(name, cel.MemberOverload("quantity_"+name+"_"+other.String(), []*cel.Type{amountType, other},
			result, cel.BinaryBinding(func(a, b ref.Val) ref.Val { return of(copyOf(a), copyOf(b)) })))
	}
	add := func(a, b *resource.Quantity) ref.Val { a.Add(*b); return amount{*a} }
	sub := func(a, b *resource.Quantity) ref.Val { a.Sub(*b); return amount{*a} }
	return []cel.EnvOption{
		cel.Function("quantity", cel.Overload("quantity_of_text", text, amountType, cel.UnaryBinding(parseAmount))),
		cel.Function("isQuantity", cel.Overload("is_quantity", text, cel.BoolType,
			cel.UnaryBinding(func(text ref.Val) ref.Val { return types.Bool(!types.IsError(parseAmount(text))) }))),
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
		with("compareTo", amountType, cel.IntType, func(a, b *resource.Quantity) ref.Val { return types.Int(a.Cmp(*b)) }),
		with("isGreaterThan", amountType, cel.BoolType,
			func(a, b *resource.Quantity) ref.Val { return types.Bool(a.Cmp(*b) > 0) }),
		with("isLessThan", amountType, cel.BoolType,
			func(a, b *resource.Quantity) ref.Val { return types.Bool(a.Cmp(*b) < 0) }),
		with("add", amountType, amountType, add), with("add", cel.IntType, amountType, add),
		with("sub", amountType, amountType, sub), with("sub", cel.IntType, amountType, sub),
	}
}

// toQuantity converts a CEL quantity or integer to a new resource.Quantity that the caller may modify.
func copyOf(v ref.Val) *resource.Quantity {
	if n, ok := v.(types.Int); ok {
		return resource.NewQuantity(int64(n), resource.DecimalExponent)
	}
	q := v.(amount).q.DeepCopy()
	return &q
}

// ConvertToNative implements ref.Val.
func (a amount) ConvertToNative(t reflect.Type) (any, error) {
	return nil, fmt.Errorf("a quantity cannot be converted to %s", t)
}

// ConvertToType implements ref.Val.
func (a amount) ConvertToType(t ref.Type) ref.Val {
	if t == types.TypeType {
		return amountType
	}
	return types.NewErr("a quantity cannot be converted to %s", t.TypeName())
}

// Equal implements ref.Val.
func (a amount) Equal(other ref.Val) ref.Val {
	that, ok := other.(amount)
	return types.Bool(ok && a.q.Cmp(that.q) == 0)
}

// Type implements ref.Val.
func (a amount) Type() ref.Type { return amountType }

// Value implements ref.Val.
func (a amount) Value() any { return a.q }

package celenv

import (
	"slices"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
)

func listLibrary() []cel.EnvOption {
	item := cel.TypeParamType("A")
	options := []cel.EnvOption{
		declareMethod("indexOf", cel.IntType, indexOf, cel.ListType(item), item),
		declareMethod("lastIndexOf", cel.IntType, lastIndexOf, cel.ListType(item), item),
		declareMethod("sum", cel.IntType, sumFrom(types.Int(0)), cel.ListType(cel.IntType)),
		declareMethod("sum", cel.UintType, sumFrom(types.Uint(0)), cel.ListType(cel.UintType)),
		declareMethod("sum", cel.DoubleType, sumFrom(types.Double(0)), cel.ListType(cel.DoubleType)),
		declareMethod("sum", cel.DurationType, sumFrom(types.Duration{}), cel.ListType(cel.DurationType)),
	}
	for _, t := range []*cel.Type{cel.IntType, cel.UintType, cel.DoubleType, cel.BoolType, cel.DurationType, cel.TimestampType,
		cel.StringType, cel.BytesType} {
		options = append(options,
			declareMethod("isSorted", cel.BoolType, isSorted, cel.ListType(t)),
			declareMethod("min", t, minOrMaxFunc("min", types.IntNegOne), cel.ListType(t)),
			declareMethod("max", t, minOrMaxFunc("max", types.IntOne), cel.ListType(t)))
	}
	return options
}

// Items returns the items of a CEL list.
func Items(list traits.Lister) []ref.Val {
	var items []ref.Val
	for i := list.Iterator(); i.HasNext() == types.True; {
		items = append(items, i.Next())
	}
	return items
}

func indexOf(args ...ref.Val) ref.Val {
	return types.Int(slices.IndexFunc(Items(args[0].(traits.Lister)), func(item ref.Val) bool { return item.Equal(args[1]) == types.True }))
}

func lastIndexOf(args ...ref.Val) ref.Val {
	for i, item := range slices.Backward(Items(args[0].(traits.Lister))) {
		if item.Equal(args[1]) == types.True {
			return types.Int(i)
		}
	}
	return types.IntNegOne
}

func includes(args ...ref.Val) ref.Val {
	if list, ok := args[0].(traits.Lister); ok {
		return list.Contains(args[1])
	}
	return args[0].Equal(args[1])
}

func sumFrom(zero ref.Val) func(...ref.Val) ref.Val {
	return func(args ...ref.Val) ref.Val {
		sum := zero
		for _, item := range Items(args[0].(traits.Lister)) {
			adder, ok := sum.(traits.Adder)
			if !ok {
				return types.MaybeNoSuchOverloadErr(sum)
			}
			sum = adder.Add(item)
		}
		return sum
	}
}

// compareItems returns -1, 0 or 1, or an error value if the items have no order.
func compareItems(a, b ref.Val) ref.Val {
	if comparer, ok := a.(traits.Comparer); ok {
		return comparer.Compare(b)
	}
	return types.MaybeNoSuchOverloadErr(a)
}

func isSorted(args ...ref.Val) ref.Val {
	items := Items(args[0].(traits.Lister))
	for i := 1; i < len(items); i++ {
		order := compareItems(items[i-1], items[i])
		if types.IsError(order) {
			return order
		}
		if order == types.IntOne {
			return types.False
		}
	}
	return types.True
}

// minOrMaxFunc returns a function that finds the smallest (direction -1) or the largest (direction 1) item.
func minOrMaxFunc(name string, direction types.Int) func(...ref.Val) ref.Val {
	return func(args ...ref.Val) ref.Val {
		items := Items(args[0].(traits.Lister))
		if len(items) == 0 {
			return types.NewErr("%s called on empty list", name)
		}
		best := items[0]
		for _, item := range items[1:] {
			order := compareItems(item, best)
			if types.IsError(order) {
				return order
			}
			if order == direction {
				best = item
			}
		}
		return best
	}
}

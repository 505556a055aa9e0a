package celenv

import (
	"strconv"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"golang.org/x/mod/semver"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim/api/quantity"
)

// quantityOf returns a copy of a quantity, or an integer as a quantity.
func quantityOf(v ref.Val) *resource.Quantity {
	if n, ok := v.(types.Int); ok {
		return resource.NewQuantity(int64(n), resource.DecimalExponent)
	}
	return new(v.Value().(*resource.Quantity).DeepCopy())
}

func quantityLibrary() []cel.EnvOption {
	t := cel.OpaqueType("kubernetes.Quantity")
	wrap := func(q *resource.Quantity) ref.Val {
		decimal := q.DeepCopy()
		digits, exponent := decimal.AsCanonicalBytes(nil)
		return opaqueValue{t, q, string(digits) + "e" + strconv.Itoa(int(exponent))}
	}
	parse := func(args ...ref.Val) ref.Val {
		q, err := quantity.Parse(stringOf(args[0]))
		if err != nil {
			return types.WrapErr(err)
		}
		return wrap(&q)
	}
	asInteger := func(args ...ref.Val) ref.Val {
		if n, ok := quantityOf(args[0]).AsInt64(); ok {
			return types.Int(n)
		}
		return types.NewErr("cannot convert value to integer")
	}
	asFloat := func(args ...ref.Val) ref.Val { return types.Double(quantityOf(args[0]).AsApproximateFloat64()) }
	add := func(args ...ref.Val) ref.Val {
		q := quantityOf(args[0])
		q.Add(*quantityOf(args[1]))
		return wrap(q)
	}
	subtract := func(args ...ref.Val) ref.Val {
		q := quantityOf(args[0])
		q.Sub(*quantityOf(args[1]))
		return wrap(q)
	}
	return append(declareComparisonMethods(t, func(a, b ref.Val) int { return quantityOf(a).Cmp(*quantityOf(b)) }),
		declareFunction("quantity", t, parse, cel.StringType),
		declareFunction("isQuantity", cel.BoolType, asValidityCheck(parse), cel.StringType),
		declareFunction("sign", cel.IntType, func(args ...ref.Val) ref.Val { return types.Int(quantityOf(args[0]).Sign()) }, t),
		declareMethod("asInteger", cel.IntType, asInteger, t),
		declareMethod("isInteger", cel.BoolType, asValidityCheck(asInteger), t),
		declareMethod("asApproximateFloat", cel.DoubleType, asFloat, t),
		declareMethod("add", t, add, t, t),
		declareMethod("add", t, add, t, cel.IntType),
		declareMethod("sub", t, subtract, t, t),
		declareMethod("sub", t, subtract, t, cel.IntType))
}

// splitVersion returns the numbers of a semantic version, and its prerelease and build suffix.
func splitVersion(text string) (numbers []string, suffix string) {
	if i := strings.IndexAny(text, "-+"); i >= 0 {
		return strings.Split(text[:i], "."), text[i:]
	}
	return strings.Split(text, "."), ""
}

// normalizeVersion removes a leading v and leading zeros, and adds a missing minor or patch number.
func normalizeVersion(text string) string {
	numbers, suffix := splitVersion(strings.TrimPrefix(text, "v"))
	for len(numbers) < 3 && suffix == "" {
		numbers = append(numbers, "0")
	}
	for i, number := range numbers {
		if n, err := strconv.ParseUint(number, 10, 64); err == nil {
			numbers[i] = strconv.FormatUint(n, 10)
		}
	}
	return strings.Join(numbers, ".") + suffix
}

func semverLibrary() []cel.EnvOption {
	t := cel.OpaqueType("kubernetes.Semver")
	parse := func(args ...ref.Val) ref.Val {
		text := stringOf(args[0])
		if len(args) == 2 && args[1] == types.True {
			text = normalizeVersion(text)
		}
		if numbers, _ := splitVersion(text); len(numbers) != 3 {
			return types.NewErr("No Major.Minor.Patch elements found")
		}
		if !semver.IsValid("v" + text) {
			return types.NewErr("invalid semantic version %q", text)
		}
		return opaqueValue{t, text, semver.Canonical("v" + text)}
	}
	options := append(declareComparisonMethods(t, func(a, b ref.Val) int {
		return semver.Compare(a.(opaqueValue).equalityKey, b.(opaqueValue).equalityKey)
	}),
		declareFunction("semver", t, parse, cel.StringType),
		declareFunction("semver", t, parse, cel.StringType, cel.BoolType),
		declareFunction("isSemver", cel.BoolType, asValidityCheck(parse), cel.StringType),
		declareFunction("isSemver", cel.BoolType, asValidityCheck(parse), cel.StringType, cel.BoolType))
	for i, name := range []string{"major", "minor", "patch"} {
		options = append(options, declareMethod(name, cel.IntType, func(args ...ref.Val) ref.Val {
			numbers, _ := splitVersion(args[0].Value().(string))
			return types.String(numbers[i]).ConvertToType(types.IntType)
		}, t))
	}
	return options
}

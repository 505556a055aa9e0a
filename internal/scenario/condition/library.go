package condition

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/parser"
)

// Models the functions that Kubernetes adds to CEL for strings, regular expressions and quantities, and optional fields
// (k8s.io/apiserver pkg/cel/library, pkg/cel/environment/base.go, v0.36). Leaves out: format and quote; the libraries
// for lists, sets, URLs, IP addresses, semantic versions and authorization; two-variable macros.
//
// The string functions are reimplemented here because cel-go's ext package would add a message formatting library to
// the WebAssembly build.

// libraryFunctionNames lists the string, regular expression and quantity functions of the Kubernetes CEL library.
var libraryFunctionNames = []string{"trim", "lowerAscii", "upperAscii", "charAt", "substring", "indexOf", "lastIndexOf",
	"replace", "split", "join", "find", "findAll", "quantity", "isQuantity"}

// compile compiles an expression. Declaring the Kubernetes library is slow and few expressions need it, so it is added
// only when an expression first fails to compile without it.
func (l *Language) compile(text string) (*cel.Ast, *cel.Issues) {
	ast, issues := compileInEnv(l.env, text)
	if issues.Err() == nil || l.env.HasFunction("quantity") {
		return ast, issues
	}
	env, err := l.env.Extend(slices.Concat([]cel.EnvOption{cel.OptionalTypes()}, stringFunctions(), quantityFunctions())...)
	if err != nil {
		panic(err) // cannot fail: the declarations are constant
	}
	l.env, l.predicateEnv = env, nil
	return compileWithMixedNumbers(env, text)
}

// compileInEnv is a faster env.Compile. It tries CEL's Pratt parser first, because the default parser takes milliseconds
// to warm up. On errors it falls back to the default parser, on whose messages ksim's own are based.
func compileInEnv(env *cel.Env, text string) (*cel.Ast, *cel.Issues) {
	pratt, err := parser.NewParser(parser.EnablePrattParser(true), parser.PopulateMacroCalls(true),
		parser.Macros(env.Macros()...))
	if err != nil {
		panic(err) // cannot fail: the options are constant
	}
	source := common.NewTextSource(text)
	if tree, mistakes := pratt.Parse(source); len(mistakes.GetErrors()) == 0 {
		parsed := cel.ParsedExprToAstWithSource(nil, source)
		*parsed.NativeRep() = *tree
		if checked, issues := env.Check(parsed); issues.Err() == nil {
			return checked, issues
		}
	}
	return compileWithMixedNumbers(env, text)
}

// stringMethodArgs holds the arguments of a CEL string method, grouped by type. The receiver is the first string.
type stringMethodArgs struct {
	stringArgs []string
	intArgs    []int
}

// intArgOrDefault returns the ith integer argument, or the default if it was omitted.
func (a stringMethodArgs) intArgOrDefault(i, otherwise int) int {
	if i < len(a.intArgs) {
		return a.intArgs[i]
	}
	return otherwise
}

// declareStringMethod declares a CEL method on strings. If optional is true, the method also accepts an extra integer after
// params.
func declareStringMethod(name string, params []*cel.Type, optional bool, result *cel.Type,
	do func(stringMethodArgs) (any, error)) cel.EnvOption {
	binding := cel.FunctionBinding(func(args ...ref.Val) ref.Val {
		var o stringMethodArgs
		for _, arg := range args {
			switch arg := arg.(type) {
			case types.String:
				o.stringArgs = append(o.stringArgs, string(arg))
			case types.Int:
				o.intArgs = append(o.intArgs, int(arg))
			}
		}
		value, err := do(o)
		if err != nil {
			return types.WrapErr(err)
		}
		return types.DefaultTypeAdapter.NativeToValue(value)
	})
	params = slices.Concat([]*cel.Type{cel.StringType}, params)
	overloads := []cel.FunctionOpt{cel.MemberOverload("text_"+name, params, result, binding)}
	if optional {
		longer := slices.Concat(params, []*cel.Type{cel.IntType})
		overloads = append(overloads, cel.MemberOverload("text_"+name+"_int", longer, result, binding))
	}
	return cel.Function(name, overloads...)
}

func stringFunctions() []cel.EnvOption {
	text := []*cel.Type{cel.StringType}
	number := []*cel.Type{cel.IntType}
	texts := cel.ListType(cel.StringType)
	return []cel.EnvOption{
		declareStringMethod("trim", nil, false, cel.StringType,
			func(o stringMethodArgs) (any, error) { return strings.TrimSpace(o.stringArgs[0]), nil }),
		declareStringMethod("lowerAscii", nil, false, cel.StringType, asciiCaseConverter('A', 'a')),
		declareStringMethod("upperAscii", nil, false, cel.StringType, asciiCaseConverter('a', 'A')),
		declareStringMethod("charAt", number, false, cel.StringType, func(o stringMethodArgs) (any, error) {
			at := o.intArgs[0]
			return substring(o.stringArgs[0], at, min(at+1, len([]rune(o.stringArgs[0]))))
		}),
		declareStringMethod("substring", number, true, cel.StringType, func(o stringMethodArgs) (any, error) {
			return substring(o.stringArgs[0], o.intArgs[0], o.intArgOrDefault(1, len([]rune(o.stringArgs[0]))))
		}),
		declareStringMethod("indexOf", text, true, cel.IntType, indexOf),
		declareStringMethod("lastIndexOf", text, true, cel.IntType, lastIndexOf),
		declareStringMethod("replace", slices.Concat(text, text), true, cel.StringType, replaceSubstrings),
		declareStringMethod("split", text, true, texts,
			func(o stringMethodArgs) (any, error) {
				return strings.SplitN(o.stringArgs[0], o.stringArgs[1], o.intArgOrDefault(0, -1)), nil
			}),
		declareStringMethod("find", text, false, cel.StringType, func(o stringMethodArgs) (any, error) {
			found, err := findAllRegexMatches(o.stringArgs[0], o.stringArgs[1], 1)
			return strings.Join(found, ""), err
		}),
		declareStringMethod("findAll", text, true, texts,
			func(o stringMethodArgs) (any, error) {
				return findAllRegexMatches(o.stringArgs[0], o.stringArgs[1], o.intArgOrDefault(0, -1))
			}),
		cel.Function("join",
			cel.MemberOverload("texts_join", []*cel.Type{texts}, cel.StringType,
				cel.UnaryBinding(func(list ref.Val) ref.Val { return joinStringList(list, types.String("")) })),
			cel.MemberOverload("texts_join_with", []*cel.Type{texts, cel.StringType}, cel.StringType,
				cel.BinaryBinding(joinStringList))),
	}
}

// asciiCaseConverter returns a string method that maps the 26 ASCII letters starting at from to those starting at to.
func asciiCaseConverter(from, to rune) func(stringMethodArgs) (any, error) {
	return func(o stringMethodArgs) (any, error) {
		return strings.Map(func(r rune) rune {
			if from <= r && r < from+26 {
				return r - from + to
			}
			return r
		}, o.stringArgs[0]), nil
	}
}

// substring returns text[from:to], counting characters rather than bytes, as CEL does.
func substring(text string, from, to int) (string, error) {
	characters := []rune(text)
	for _, at := range []int{from, to} {
		if at < 0 || at > len(characters) {
			return "", fmt.Errorf("index out of range: %d", at)
		}
	}
	if from > to {
		return "", fmt.Errorf("invalid substring range. start: %d, end: %d", from, to)
	}
	return string(characters[from:to]), nil
}

func indexOf(o stringMethodArgs) (any, error) {
	from := o.intArgOrDefault(0, 0)
	rest, err := substring(o.stringArgs[0], from, len([]rune(o.stringArgs[0])))
	before, _, found := strings.Cut(rest, o.stringArgs[1])
	if !found {
		return -1, err
	}
	return from + len([]rune(before)), err
}

func lastIndexOf(o stringMethodArgs) (any, error) {
	length := len([]rune(o.stringArgs[0]))
	latest := o.intArgOrDefault(0, length)
	if _, err := substring(o.stringArgs[0], latest, length); err != nil {
		return nil, err
	}
	// cannot fail: the range was checked above
	start, _ := substring(o.stringArgs[0], 0, min(latest+len([]rune(o.stringArgs[1])), length))
	at := strings.LastIndex(start, o.stringArgs[1])
	if at < 0 {
		return -1, nil
	}
	return len([]rune(start[:at])), nil
}

// maxStringBytes limits the length of a string that a library function may produce. A heuristic: no object in etcd is
// larger.
const maxStringBytes = 3 << 19

var errStringTooLong = errors.New("text limit exceeded")

func replaceSubstrings(o stringMethodArgs) (any, error) {
	text := o.stringArgs[0]
	old := o.stringArgs[1]
	with := o.stringArgs[2]
	times := strings.Count(text, old)
	if most := o.intArgOrDefault(0, -1); most >= 0 {
		times = min(times, most)
	}
	if len(text)+times*(len(with)-len(old)) > maxStringBytes {
		return nil, errStringTooLong
	}
	return strings.Replace(text, old, with, times), nil
}

func findAllRegexMatches(text, pattern string, most int) ([]string, error) {
	// check the cost up front, because CEL charges it only after the search has finished
	if len(text)*len(pattern)/bytesPerCostUnit > maxEvaluationCost {
		return nil, errStringTooLong
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("not a valid RE2 regular expression: %w", err)
	}
	return re.FindAllString(text, most), nil
}

func joinStringList(list, separator ref.Val) ref.Val {
	var joined strings.Builder
	for it, first := list.(traits.Lister).Iterator(), true; it.HasNext() == types.True; first = false {
		item := it.Next()
		text, ok := item.(types.String)
		if !ok {
			return types.NewErr("join: %s is not a string", formatValue(item))
		}
		if !first {
			joined.WriteString(string(separator.(types.String)))
		}
		joined.WriteString(string(text))
		if joined.Len() > maxStringBytes {
			return types.WrapErr(errStringTooLong)
		}
	}
	return types.String(joined.String())
}

// libraryCostEstimator computes the CEL cost of library functions from the size of their inputs and results.
type libraryCostEstimator struct{}

// bytesPerCostUnit is the number of string bytes per CEL cost unit, the same rate that CEL itself uses.
const bytesPerCostUnit = 10

// CallCost implements cost.ActualCostEstimator.
func (libraryCostEstimator) CallCost(function, _ string, args []ref.Val, result ref.Val) *uint64 {
	if !slices.Contains(libraryFunctionNames, function) {
		return nil
	}
	cost := celCostOfValue(args[0]) + celCostOfValue(result)
	for _, arg := range args[1:] {
		if pattern, ok := arg.(types.String); ok && strings.HasPrefix(function, "find") {
			cost += celCostOfValue(args[0]) * uint64(len(pattern))
		}
		cost += celCostOfValue(arg)
	}
	return &cost
}

func celCostOfValue(v ref.Val) uint64 {
	switch v := v.(type) {
	case types.String:
		return 1 + uint64(len(v))/bytesPerCostUnit
	case traits.Lister:
		return 1 + uint64(v.Size().(types.Int))
	}
	return 1
}

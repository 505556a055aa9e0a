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

// Models the functions that Kubernetes adds to CEL for texts, regular expressions and quantities, and optional fields
// (k8s.io/apiserver pkg/cel/library, pkg/cel/environment/base.go, v0.36). Leaves out: format and quote; the libraries
// for lists, sets, URLs, addresses, semantic versions and authorization; macros with two variables.
//
// The functions for texts are written here because cel-go's package ext would bring a library for formatting messages
// into the engine that browsers load.

// libraryNames are the functions of the library.
var libraryNames = []string{"trim", "lowerAscii", "upperAscii", "charAt", "substring", "indexOf", "lastIndexOf",
	"replace", "split", "join", "find", "findAll", "quantity", "isQuantity"}

// compile compiles an expression. Few use the library and declaring it takes time, so it is added when the first
// expression does not compile without it.
func (l *Language) compile(text string) (*cel.Ast, *cel.Issues) {
	ast, issues := compileIn(l.env, text)
	if issues.Err() == nil || l.env.HasFunction("quantity") {
		return ast, issues
	}
	env, err := l.env.Extend(slices.Concat([]cel.EnvOption{cel.OptionalTypes()}, textFunctions(), quantityFunctions())...)
	if err != nil {
		panic(err) // cannot fail: the declarations are constant
	}
	l.env, l.alone = env, nil
	return env.Compile(text)
}

// compileIn is env.Compile. It tries CEL's Pratt parser first, because the default parser needs milliseconds to warm
// up. Mistakes are left to the default parser: ksim's messages are made from its messages.
func compileIn(env *cel.Env, text string) (*cel.Ast, *cel.Issues) {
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
	return env.Compile(text)
}

// operands are what a method of a text is called with, sorted by type. The text itself is the first.
type operands struct {
	texts   []string
	numbers []int
}

// number returns the i-th number, or a default if it was left out.
func (o operands) number(i, otherwise int) int {
	if i < len(o.numbers) {
		return o.numbers[i]
	}
	return otherwise
}

// textMethod declares a method of texts. If optional is set, it may be called with one more number after params.
func textMethod(name string, params []*cel.Type, optional bool, result *cel.Type,
	do func(operands) (any, error)) cel.EnvOption {
	binding := cel.FunctionBinding(func(args ...ref.Val) ref.Val {
		var o operands
		for _, arg := range args {
			switch arg := arg.(type) {
			case types.String:
				o.texts = append(o.texts, string(arg))
			case types.Int:
				o.numbers = append(o.numbers, int(arg))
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

func textFunctions() []cel.EnvOption {
	text, number, texts := []*cel.Type{cel.StringType}, []*cel.Type{cel.IntType}, cel.ListType(cel.StringType)
	return []cel.EnvOption{
		textMethod("trim", nil, false, cel.StringType,
			func(o operands) (any, error) { return strings.TrimSpace(o.texts[0]), nil }),
		textMethod("lowerAscii", nil, false, cel.StringType, shiftLetters('A', 'a')),
		textMethod("upperAscii", nil, false, cel.StringType, shiftLetters('a', 'A')),
		textMethod("charAt", number, false, cel.StringType, func(o operands) (any, error) {
			at := o.numbers[0]
			return substring(o.texts[0], at, min(at+1, len([]rune(o.texts[0]))))
		}),
		textMethod("substring", number, true, cel.StringType, func(o operands) (any, error) {
			return substring(o.texts[0], o.numbers[0], o.number(1, len([]rune(o.texts[0]))))
		}),
		textMethod("indexOf", text, true, cel.IntType, indexOf),
		textMethod("lastIndexOf", text, true, cel.IntType, lastIndexOf),
		textMethod("replace", slices.Concat(text, text), true, cel.StringType, replace),
		textMethod("split", text, true, texts,
			func(o operands) (any, error) { return strings.SplitN(o.texts[0], o.texts[1], o.number(0, -1)), nil }),
		textMethod("find", text, false, cel.StringType, func(o operands) (any, error) {
			found, err := findAll(o.texts[0], o.texts[1], 1)
			return strings.Join(found, ""), err
		}),
		textMethod("findAll", text, true, texts,
			func(o operands) (any, error) { return findAll(o.texts[0], o.texts[1], o.number(0, -1)) }),
		cel.Function("join",
			cel.MemberOverload("texts_join", []*cel.Type{texts}, cel.StringType,
				cel.UnaryBinding(func(list ref.Val) ref.Val { return join(list, types.String("")) })),
			cel.MemberOverload("texts_join_with", []*cel.Type{texts, cel.StringType}, cel.StringType,
				cel.BinaryBinding(join))),
	}
}

// shiftLetters returns a method that turns the 26 letters from one on into those from another one on.
func shiftLetters(from, to rune) func(operands) (any, error) {
	return func(o operands) (any, error) {
		return strings.Map(func(r rune) rune {
			if from <= r && r < from+26 {
				return r - from + to
			}
			return r
		}, o.texts[0]), nil
	}
}

// substring counts characters, as all positions in CEL do, and not bytes.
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

func indexOf(o operands) (any, error) {
	from := o.number(0, 0)
	rest, err := substring(o.texts[0], from, len([]rune(o.texts[0])))
	before, _, found := strings.Cut(rest, o.texts[1])
	if !found {
		return -1, err
	}
	return from + len([]rune(before)), err
}

func lastIndexOf(o operands) (any, error) {
	length := len([]rune(o.texts[0]))
	latest := o.number(0, length)
	if _, err := substring(o.texts[0], latest, length); err != nil {
		return nil, err
	}
	start, _ := substring(o.texts[0], 0, min(latest+len([]rune(o.texts[1])), length)) // cannot fail: it was checked
	at := strings.LastIndex(start, o.texts[1])
	if at < 0 {
		return -1, nil
	}
	return len([]rune(start[:at])), nil
}

// maxText is the longest text that a function makes, in bytes. chosen: no object in etcd is larger.
const maxText = 3 << 19

var errLongText = errors.New("text limit exceeded")

func replace(o operands) (any, error) {
	text, old, with := o.texts[0], o.texts[1], o.texts[2]
	times := strings.Count(text, old)
	if most := o.number(0, -1); most >= 0 {
		times = min(times, most)
	}
	if len(text)+times*(len(with)-len(old)) > maxText {
		return nil, errLongText
	}
	return strings.Replace(text, old, with, times), nil
}

func findAll(text, pattern string, most int) ([]string, error) {
	if len(text)*len(pattern)/bytesPerCost > maxCost { // the search would be over before its cost is counted
		return nil, errLongText
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("not a regular expression of RE2: %w", err)
	}
	return re.FindAllString(text, most), nil
}

func join(list, separator ref.Val) ref.Val {
	var joined strings.Builder
	for it, first := list.(traits.Lister).Iterator(), true; it.HasNext() == types.True; first = false {
		item := it.Next()
		text, ok := item.(types.String)
		if !ok {
			return types.NewErr("join: %s is not a text", write(item))
		}
		if !first {
			joined.WriteString(string(separator.(types.String)))
		}
		if joined.WriteString(string(text)); joined.Len() > maxText {
			return types.WrapErr(errLongText)
		}
	}
	return types.String(joined.String())
}

// libraryCost charges for the library's functions by the size of what they read and make.
type libraryCost struct{}

// bytesPerCost is CEL's own rate for going through a text.
const bytesPerCost = 10

// CallCost implements cost.ActualCostEstimator.
func (libraryCost) CallCost(function, _ string, args []ref.Val, result ref.Val) *uint64 {
	if !slices.Contains(libraryNames, function) {
		return nil
	}
	cost := costOf(args[0]) + costOf(result)
	for _, arg := range args[1:] {
		if pattern, ok := arg.(types.String); ok && strings.HasPrefix(function, "find") {
			cost += costOf(args[0]) * uint64(len(pattern))
		}
		cost += costOf(arg)
	}
	return &cost
}

func costOf(v ref.Val) uint64 {
	switch v := v.(type) {
	case types.String:
		return 1 + uint64(len(v))/bytesPerCost
	case traits.Lister:
		return 1 + uint64(v.Size().(types.Int))
	}
	return 1
}

package coreutils

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/itchyny/gojq"
	"go.yaml.in/yaml/v3"

	"ksim/sim"
	"ksim/sim/userland/program"
)

// An expression of yq is translated into jq's language, which has nearly the same syntax, and run by gojq.

// yqPrelude defines, in jq's language, the operators and functions that jq lacks or that differ in yq.
const yqPrelude = `
def _yq_add($a; $b):
  if ($a | type) == "array" and ($b | type | . != "array" and . != "null") then $a + [$b]
  elif ($a | type) == "string" and $b != null then $a + ($b | tostring)
  else $a + $b end;
def _yq_subtract($a; $b): if ($a | type) == "array" and ($b | type) != "array" then $a - [$b] else $a - $b end;
def _yq_assign(target; value): reduce value as $v (.; target = $v);
def _yq_update(target; update): target |= first(update, .);
def _yq_add_to(target; value): reduce value as $v (.; target |= _yq_add(.; $v));
def _yq_subtract_from(target; value): reduce value as $v (.; target |= _yq_subtract(.; $v));
def _yq_has($key): has($key)? // false;
def _yq_differs($a; $b): _yq_equals($a; $b) | not;
def _yq_each: if type == "object" then .[_yq_keys[]] else .[]? end;
def _yq_recurse: ., (_yq_each | _yq_recurse);
def _yq_to_entries: if type == "object" then [_yq_keys[] as $k | {key: $k, value: .[$k]}] else to_entries end;
def map(f): [_yq_each | f];
def with(target; update): _yq_update(target; update);
def unique: reduce .[] as $x ([]; if any(.[]; . == $x) then . else . + [$x] end);
def upcase: ascii_upcase; def downcase: ascii_downcase; def to_number: tonumber; def to_string: tostring;
def di: $__document; def document_index: di; def documentIndex: di;
`

// yqFunctions lists the functions that an expression may call.
var yqFunctions = [...]string{"all", "any", "contains", "del", "di", "document_index", "documentIndex", "downcase", "env", "flatten",
	"from_entries", "has", "join", "keys", "length", "map", "map_values", "max", "min", "not", "reverse", "select", "sort", "sort_by",
	"split", "strenv", "sub", "test", "to_entries", "to_number", "to_string", "trim", "unique", "upcase", "with", "with_entries"}

// yqOperatorFunctions maps the operators that differ from jq's to the functions that implement them.
var yqOperatorFunctions = map[gojq.Operator]string{gojq.OpAdd: "_yq_add", gojq.OpSub: "_yq_subtract", gojq.OpUpdateAdd: "_yq_add_to",
	gojq.OpUpdateSub: "_yq_subtract_from", gojq.OpEq: "_yq_equals", gojq.OpNe: "_yq_differs",
	gojq.OpAssign: "_yq_assign", gojq.OpModify: "_yq_update"}

// yqToken matches a string, a number, a reference to a variable of the environment, or a key of a path.
var yqToken = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\b(?:str)?env\(\w+\)|\b\d+\.\d+|\.[\w*][\w*/-]*`)

// compileYqExpression compiles a yq expression to gojq code, whose only variable is the document's index. keys implements yq's keys
// function, which also determines the iteration order of maps.
func compileYqExpression(expression string, env *program.Environment, keys func(any, []any) any) (*gojq.Code, error) {
	var refused error
	text := yqToken.ReplaceAllStringFunc(expression, func(token string) string {
		switch {
		case token[0] == '.' && strings.Contains(token, "*"):
			refused = sim.Refusalf("wildcards in keys (%s) are not modelled by ksim", token)
		case token[0] == '.' && strings.Trim(token[1:], "0123456789") == "":
			return ".[" + token[1:] + "]"
		case token[0] == '.': // yq allows - and / in a key
			return `."` + token[1:] + `"`
		case token[0] == 'e' || token[0] == 's':
			return strings.NewReplacer("(", `("`, ")", `")`).Replace(token)
		}
		return token
	})
	query, err := gojq.Parse(cmp.Or(text, "."))
	if err != nil {
		return nil, sim.Refusalf("bad expression, please check expression syntax (or it is not modelled by ksim): %w", err)
	}
	if err := errors.Join(refused, translateYqQuery(query)); err != nil {
		return nil, err
	}
	prelude, err := gojq.Parse(yqPrelude + ".")
	if err != nil {
		panic(err) // cannot fail: the prelude is constant
	}
	query.FuncDefs = prelude.FuncDefs
	return gojq.Compile(query, gojq.WithVariables([]string{"$__document"}),
		gojq.WithFunction("_yq_equals", 2, 2, func(_ any, args []any) any { return yqEquals(args[0], args[1]) }),
		gojq.WithFunction("_yq_keys", 0, 0, keys),
		gojq.WithFunction("_yq_sub", 2, 2, yqSubstitute),
		gojq.WithFunction("strenv", 1, 1, func(_ any, args []any) any {
			value, _ := env.Getenv(fmt.Sprint(args[0]))
			return value
		}),
		gojq.WithFunction("env", 1, 1, func(_ any, args []any) any { return yqParseVariable(env, fmt.Sprint(args[0])) }))
}

// translateYqQuery rewrites a query in place so that gojq evaluates it as yq would. It refuses what it cannot translate.
func translateYqQuery(q *gojq.Query) error {
	if q == nil {
		return nil
	}
	if len(q.FuncDefs) > 0 || len(q.Imports) > 0 {
		return errors.New("yq has no def or import")
	}
	if err := errors.Join(translateYqQuery(q.Left), translateYqQuery(q.Right), translateYqTerm(q.Term)); err != nil {
		return err
	}
	if name := yqOperatorFunctions[q.Op]; name != "" {
		*q = gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeFunc, Func: &gojq.Func{Name: name, Args: []*gojq.Query{q.Left, q.Right}}}}
	}
	return nil
}

func translateYqTerm(t *gojq.Term) error {
	if t == nil {
		return nil
	}
	inner := []*gojq.Query{t.Query}
	switch t.Type {
	case gojq.TermTypeIf, gojq.TermTypeTry, gojq.TermTypeReduce, gojq.TermTypeForeach, gojq.TermTypeLabel:
		return errors.New("bad expression, please check expression syntax: yq has no if, try, reduce, foreach or label")
	case gojq.TermTypeRecurse:
		t.Type, t.Func = gojq.TermTypeFunc, &gojq.Func{Name: "_yq_recurse"}
	case gojq.TermTypeArray:
		inner = append(inner, t.Array.Query)
	case gojq.TermTypeString:
		inner = append(inner, t.Str.Queries...)
	case gojq.TermTypeObject:
		for _, entry := range t.Object.KeyVals {
			inner = append(inner, entry.KeyQuery, entry.Val)
		}
	case gojq.TermTypeFunc:
		f := t.Func
		if f.Name[0] != '$' && !slices.Contains(yqFunctions[:], f.Name) {
			return sim.Refusalf("the operator %s is not modelled by ksim", f.Name)
		}
		switch f.Name {
		case "has", "keys", "to_entries":
			f.Name = "_yq_" + f.Name
		case "sub":
			f.Name = "_yq_sub"
			if len(f.Args) == 1 && f.Args[0].Op == gojq.OpComma {
				f.Args = []*gojq.Query{f.Args[0].Left, f.Args[0].Right}
			}
		}
		inner = append(inner, f.Args...)
	}
	suffixes := t.SuffixList
	t.SuffixList = nil
	for _, suffix := range suffixes {
		if !suffix.Iter {
			t.SuffixList = append(t.SuffixList, suffix)
			continue
		}
		// In yq, [] keeps the order of a map, and yields nothing for a missing value.
		before := *t
		each := &gojq.Term{Type: gojq.TermTypeFunc, Func: &gojq.Func{Name: "_yq_each"}}
		*t = gojq.Term{Type: gojq.TermTypeQuery,
			Query: &gojq.Query{Left: &gojq.Query{Term: &before}, Op: gojq.OpPipe, Right: &gojq.Query{Term: each}}}
	}
	for _, q := range inner {
		if err := translateYqQuery(q); err != nil {
			return err
		}
	}
	return nil
}

// yqEquals compares scalars by their text. In a string on the right, * and ? are wildcards.
func yqEquals(a, b any) bool {
	if isCollection(a) || isCollection(b) {
		return false
	}
	if a == nil || b == nil {
		return a == b
	}
	text, pattern := scalarText(a), scalarText(b)
	if !strings.ContainsAny(pattern, "*?") {
		return text == pattern
	}
	pattern = strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern))
	matched, _ := regexp.MatchString("(?s)^"+pattern+"$", text) // a pattern that is not valid UTF-8 matches nothing
	return matched
}

// yqSubstitute implements sub, which replaces every match.
func yqSubstitute(input any, args []any) any {
	text, ok := input.(string)
	if !ok {
		return errors.New("cannot substitute with a value that is not a string, can only substitute strings")
	}
	pattern, err := regexp.Compile(scalarText(args[0]))
	if err != nil {
		return err
	}
	return pattern.ReplaceAllString(text, scalarText(args[1]))
}

// yqParseVariable implements env, which reads the value of a variable as YAML.
func yqParseVariable(env *program.Environment, name string) any {
	text, _ := env.Getenv(name)
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		return err
	}
	if len(document.Content) == 0 {
		return fmt.Errorf("value for env variable '%s' not provided in env()", name)
	}
	value, err := (&yqDocument{values: map[*yaml.Node]any{}}).decode(document.Content[0], 0)
	if err != nil {
		return err
	}
	return value
}

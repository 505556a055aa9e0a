package source

import (
	"bytes"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
)

// MarshalYAMLFile encodes a value as a YAML file. The value may consist of lists, maps with simple keys, scalars and Nodes. Parse reads the
// strings in it back unchanged.
func MarshalYAMLFile(value any) ([]byte, error) { return marshalUnchecked(quoteFragileStrings(value)) }

// quoteFragileStrings returns a value in which the strings that the encoder would alter are replaced with quoted ones. It descends into
// lists and maps, but not into structs.
func quoteFragileStrings(value any) any {
	switch value := value.(type) {
	case string:
		return quoteIfFragile(value)
	case yaml.MapSlice:
		pairs := slices.Clone(value)
		for i := range pairs {
			pairs[i].Value = quoteFragileStrings(pairs[i].Value)
		}
		return pairs
	}
	switch container := reflect.ValueOf(value); container.Kind() {
	case reflect.Slice:
		items := make([]any, container.Len())
		for i := range items {
			items[i] = quoteFragileStrings(container.Index(i).Interface())
		}
		return items
	case reflect.Map:
		entries := map[string]any{}
		for key, entry := range container.Seq2() { // any order: the entries are copied into a map
			entries[key.String()] = quoteFragileStrings(entry.Interface())
		}
		return entries
	}
	return value
}

// quoteIfFragile returns a value that the encoder writes so that it is read back as the given text. Left to itself, the encoder of
// goccy/go-yaml v1.19.2 loses leading and trailing white space, tabs and carriage returns, and does not quote some text that looks like a
// number or like YAML's syntax.
func quoteIfFragile(text string) any {
	if wordsPattern.MatchString(text) {
		return text
	}
	written, err := marshalUnchecked(yaml.MapSlice{{Key: "list", Value: []string{text}}, {Key: "last", Value: text}})
	if err == nil {
		problems := &Problems{}
		root := ParseGenerated(written, problems)
		isIntact := func(n *Node) bool { return n != nil && n.IsText() && n.Text == text }
		if problems.Err() == nil && isIntact(root.FindByFieldPath("list[0]")) && isIntact(root.Get("last")) {
			return text
		}
	}
	return rawYAML(strconv.Quote(text))
}

// wordsPattern matches text that the encoder is known to write correctly, which is much faster than trying it.
var wordsPattern = regexp.MustCompile(`^[A-Za-z][\w./-]*( [\w./-]+)*$`)

// marshalUnchecked is MarshalYAMLFile without the protection of strings.
func marshalUnchecked(value any) ([]byte, error) {
	root, err := yaml.ValueToNode(value, yaml.UseLiteralStyleIfMultiline(true), yaml.IndentSequence(true))
	if err != nil {
		return nil, err
	}
	for _, n := range ast.Filter(ast.MappingType, root) {
		pairs := n.(*ast.MappingNode).Values
		step := slices.ContainsFunc(pairs, func(v *ast.MappingValueNode) bool { return v.Key.String() == "run" })
		for _, v := range pairs {
			// undo the quotes that the encoder adds because "on" is a boolean in YAML 1.1
			if key, ok := v.Key.(*ast.StringNode); ok && step && key.Value == `"on"` {
				key.Value = "on"
			}
		}
	}
	return append(bytes.TrimRight([]byte(root.String()), "\n"), '\n'), nil
}

// ResolveParam returns the list or map that n stands for if n is such a parameter reference, and otherwise n itself.
func (n *Node) ResolveParam() *Node {
	if n != nil && n.structuredParamValue != nil {
		return n.structuredParamValue
	}
	return n
}

// ResolveAllParams replaces every list or map parameter reference at or below n with its value, and returns the resulting
// root.
func (n *Node) ResolveAllParams() *Node {
	if n.structuredParamValue != nil {
		return n.structuredParamValue
	}
	for i := range n.Items {
		n.Items[i] = n.Items[i].ResolveAllParams()
	}
	for i := range n.MapEntries {
		n.MapEntries[i].Value = n.MapEntries[i].Value.ResolveAllParams()
	}
	return n
}

var unquotedScalarPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/-]*$`)

// rawYAML is text that is already valid YAML and is written verbatim, so that 1.30 does not become 1.3.
type rawYAML string

// MarshalYAML implements yaml.BytesMarshaler.
func (y rawYAML) MarshalYAML() ([]byte, error) { return []byte(y), nil }

// isNumberOrBool reports whether the scalar is a number or a boolean. A quoted scalar qualifies if its value came from
// a parameter.
func (n *Node) isNumberOrBool() bool {
	return (n.Style == StylePlain || n.HasSubstitutions()) && (IsNumber(n.Text) || n.Text == "true" || n.Text == "false")
}

// MarshalYAML implements yaml.InterfaceMarshaler.
func (n *Node) MarshalYAML() (any, error) {
	switch n.Kind {
	case KindMap:
		pairs := make(yaml.MapSlice, len(n.MapEntries))
		for i, p := range n.MapEntries {
			pairs[i] = yaml.MapItem{Key: p.Key.Text, Value: p.Value}
		}
		return pairs, nil
	case KindList:
		var words []string
		for _, item := range n.Items {
			if item.Kind == KindScalar && item.Style == StylePlain && unquotedScalarPattern.MatchString(item.Text) {
				words = append(words, item.Text)
			}
		}
		if len(words) == len(n.Items) && len(words) < 10 {
			return rawYAML("[" + strings.Join(words, ", ") + "]"), nil
		}
		return n.Items, nil
	case KindScalar:
		if n.isNumberOrBool() {
			return rawYAML(n.Text), nil
		}
		return quoteIfFragile(n.Text), nil
	}
	return nil, nil
}

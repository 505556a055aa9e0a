package source

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
)

// MarshalYAMLFile encodes a value as a YAML file. The value may contain Nodes.
func MarshalYAMLFile(value any) ([]byte, error) {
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
		switch {
		case n.isNumberOrBool():
			return rawYAML(n.Text), nil
		case IsNumber(n.Text): // the encoder would not quote 127.0.0.1, which the decoder takes for a number
			return rawYAML(strconv.Quote(n.Text)), nil
		// a block scalar cannot start with whitespace
		case strings.Contains(n.Text, "\n") && strings.TrimLeft(n.Text, " \n") != n.Text:
			return rawYAML(strconv.Quote(n.Text)), nil
		}
		return n.Text, nil
	}
	return nil, nil
}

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

// Write returns a value as a YAML file; parts of it may be Nodes.
func Write(value any) ([]byte, error) {
	root, err := yaml.ValueToNode(value, yaml.UseLiteralStyleIfMultiline(true), yaml.IndentSequence(true))
	if err != nil {
		return nil, err
	}
	for _, n := range ast.Filter(ast.MappingType, root) {
		pairs := n.(*ast.MappingNode).Values
		step := slices.ContainsFunc(pairs, func(v *ast.MappingValueNode) bool { return v.Key.String() == "run" })
		for _, v := range pairs {
			if key, ok := v.Key.(*ast.StringNode); ok && step && key.Value == `"on"` { // quoted because of YAML 1.1
				key.Value = "on"
			}
		}
	}
	return append(bytes.TrimRight([]byte(root.String()), "\n"), '\n'), nil
}

// Meant returns the list or map that a parameter stands for, where n is one, and else n.
func (n *Node) Meant() *Node {
	if n != nil && n.form != nil {
		return n.form
	}
	return n
}

// Formed puts lists and maps in the places of the parameters that stand for them, at and below n.
func (n *Node) Formed() *Node {
	if n.form != nil {
		return n.form
	}
	for i := range n.Items {
		n.Items[i] = n.Items[i].Formed()
	}
	for i := range n.Pairs {
		n.Pairs[i].Value = n.Pairs[i].Value.Formed()
	}
	return n
}

var simpleWord = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._/-]*$`)

// asWritten is text that is YAML already. A number is written as it was: 1.30 is not 1.3.
type asWritten string

// MarshalYAML implements yaml.BytesMarshaler.
func (s asWritten) MarshalYAML() ([]byte, error) { return []byte(s), nil }

// meansNumber reports whether the scalar is written as a number or a boolean: a parameter among quotes may be one, too.
func (n *Node) meansNumber() bool {
	return (n.Style == Plain || n.Substituted()) && (IsNumber(n.Text) || n.Text == "true" || n.Text == "false")
}

// MarshalYAML implements yaml.InterfaceMarshaler.
func (n *Node) MarshalYAML() (any, error) {
	switch n.Kind {
	case Map:
		pairs := make(yaml.MapSlice, len(n.Pairs))
		for i, p := range n.Pairs {
			pairs[i] = yaml.MapItem{Key: p.Key.Text, Value: p.Value}
		}
		return pairs, nil
	case List:
		var words []string
		for _, item := range n.Items {
			if item.Kind == Scalar && item.Style == Plain && simpleWord.MatchString(item.Text) {
				words = append(words, item.Text)
			}
		}
		if len(words) == len(n.Items) && len(words) < 10 {
			return asWritten("[" + strings.Join(words, ", ") + "]"), nil
		}
		return n.Items, nil
	case Scalar:
		switch {
		case n.meansNumber():
			return asWritten(n.Text), nil
		case strings.Contains(n.Text, "\n") && strings.TrimLeft(n.Text, " \n") != n.Text: // no block can begin like that
			return asWritten(strconv.Quote(n.Text)), nil
		}
		return n.Text, nil
	}
	return nil, nil
}

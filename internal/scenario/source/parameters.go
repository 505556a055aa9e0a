package source

import (
	"encoding/json"
	"slices"
	"strings"
)

// ParamValue is the value of a ${name} parameter.
type ParamValue struct {
	Text       string
	Structured *Node // the parsed value if it is a list or a map; nil for scalars
}

// MaxSubstitutedBytes limits how many bytes parameter substitution may add to a file. A heuristic: a few times the
// maximum file size.
const MaxSubstitutedBytes = 4 * MaxBytes

// ReadValue converts a YAML node to a parameter value. The text form of a list or map is JSON, which is also valid YAML
// and CEL.
func ReadValue(n *Node) ParamValue {
	if n.Kind != List && n.Kind != Map {
		return ParamValue{Text: n.Text}
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(n.toJSONValue()); err != nil {
		return ParamValue{Structured: n} // unreachable: the value contains only maps, lists and scalars
	}
	return ParamValue{Text: strings.TrimSpace(text.String()), Structured: n}
}

// ParseValue parses a parameter value given on the command line, which replaces the node at and takes its position.
// Text in brackets or braces can also be used as a list or a map.
func ParseValue(text string, at *Node) ParamValue {
	v := ParamValue{Text: text}
	if !strings.HasPrefix(text, "[") && !strings.HasPrefix(text, "{") {
		return v
	}
	problems := &Problems{}
	if form := Parse([]byte(text), problems); form != nil && problems.Err() == nil && form.Kind != Scalar {
		form.setPosition(at)
		v.Structured = form
		if at.Kind != Scalar { // the replaced list or map would be substituted as JSON, so do the same here
			return ReadValue(form)
		}
	}
	return v
}

// Put sets the value at a path of keys, creating intermediate maps as needed. New nodes take the position of the
// closest existing ancestor.
func (n *Node) Put(path []string, text string) {
	if n.structured != nil {
		n = n.structured
	}
	if n.Kind != Map { // replace a null or any other non-map value
		*n = Node{Kind: Map, Line: n.Line, Column: n.Column, document: n.document}
	}
	if n.Get(path[0]) == nil {
		n.Set(path[0], "")
	}
	value := n.Get(path[0])
	if len(path) > 1 {
		value.Put(path[1:], text)
		return
	}
	if v := ParseValue(text, value); v.Structured != nil {
		*value = *v.Structured
		return
	}
	*value = Node{Kind: Scalar, Line: value.Line, Column: value.Column, Text: text, document: value.document}
}

// WithDefaults returns a copy of a map with the keys in without removed, and with entries from the map from added for
// any keys that are then missing. Entries from another file take the position of at.
func (n *Node) WithDefaults(without []string, from, at *Node) *Node {
	filled := *n
	filled.Pairs = slices.DeleteFunc(slices.Clone(n.Pairs), func(p Pair) bool {
		return slices.Contains(without, p.Key.Text)
	})
	for _, p := range from.Pairs {
		if filled.Get(p.Key.Text) == nil {
			if p.Key.document != n.document {
				p.Key.setPosition(at)
				p.Value.setPosition(at)
			}
			filled.Pairs = append(filled.Pairs, p)
		}
	}
	return &filled
}

// setPosition gives a node and all its descendants the file position of another node.
func (n *Node) setPosition(at *Node) {
	if n == nil {
		return
	}
	n.Line = at.Line
	n.Column = at.Column
	n.document = at.document
	for _, item := range n.Items {
		item.setPosition(at)
	}
	for _, p := range n.Pairs {
		p.Key.setPosition(at)
		p.Value.setPosition(at)
	}
}

// toJSONValue converts the node to a value that encoding/json can marshal.
func (n *Node) toJSONValue() any {
	switch n.Kind {
	case List:
		items := make([]any, len(n.Items))
		for i, item := range n.Items {
			items[i] = item.toJSONValue()
		}
		return items
	case Map:
		pairs := map[string]any{}
		for _, p := range n.Pairs {
			pairs[p.Key.Text] = p.Value.toJSONValue()
		}
		return pairs
	case Scalar:
		if n.isNumberOrBool() && json.Valid([]byte(n.Text)) {
			return json.RawMessage(n.Text)
		}
		return n.Text
	}
	return nil
}

// size returns the approximate number of bytes that the node would occupy in a file.
func (n *Node) size() int {
	size := len(n.Text) + 1
	for _, item := range n.Items {
		size += item.size()
	}
	for _, p := range n.Pairs {
		size += p.Key.size() + p.Value.size()
	}
	return size
}

// Parameters holds the callbacks that Substitute uses to resolve ${name} references.
type Parameters struct {
	Value func(name string) (ParamValue, bool)
	// Unknown, if set, is called for each name that Value does not know. Such references are left unchanged in any case.
	Unknown func(n *Node, offset int, name string)
	// TooLarge is called once if substitution exceeds the size limit.
	TooLarge func(n *Node, limit int)
}

// Substitute replaces ${name} with the parameter's value in every scalar at or below n.
func (n *Node) Substitute(p *Parameters) {
	switch n.Kind {
	case Scalar:
		n.substitute(p)
	case List:
		for _, item := range n.Items {
			item.Substitute(p)
		}
	case Map:
		for _, pair := range n.Pairs {
			pair.Key.Substitute(p)
			pair.Value.Substitute(p)
		}
	}
}

func (n *Node) substitute(p *Parameters) {
	if n.substitutions != nil || !strings.Contains(n.Text, "${") {
		return
	}
	var b strings.Builder
	text, done := n.Text, 0 // done is the length of the prefix of text that has been copied to b
	for at := strings.Index(text, "${"); at >= 0; {
		end := strings.IndexByte(text[at:], '}')
		if end < 0 {
			break
		}
		name, next := text[at+2:at+end], at+end+1
		if value, ok := p.Value(name); !ok && p.Unknown != nil {
			p.Unknown(n, at, name)
		} else if ok {
			if !n.accountForGrowth(value, p) {
				n.substitutions = nil
				return
			}
			if at == 0 && next == len(text) {
				n.structured = value.Structured
			}
			n.substitutions = append(n.substitutions, substitution{at, end + 1, len(value.Text), name, value.Text})
			b.WriteString(text[done:at])
			b.WriteString(value.Text)
			done = next
		}
		at = strings.Index(text[next:], "${")
		if at >= 0 {
			at += next
		}
	}
	n.Text = b.String() + text[done:]
}

// accountForGrowth adds a value's size to the document's substitution total. It returns false if that exceeds the
// limit.
func (n *Node) accountForGrowth(value ParamValue, p *Parameters) bool {
	before := n.document.addedBytes
	n.document.addedBytes += len(value.Text)
	if value.Structured != nil {
		n.document.addedBytes += value.Structured.size()
	}
	if n.document.addedBytes <= MaxSubstitutedBytes {
		return true
	}
	if before <= MaxSubstitutedBytes && p.TooLarge != nil {
		p.TooLarge(n, MaxSubstitutedBytes)
	}
	return false
}

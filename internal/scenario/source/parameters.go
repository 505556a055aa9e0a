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
const MaxSubstitutedBytes = 4 * MaxFileBytes

// ParamValueFromYAML converts a YAML node to a parameter value. The text form of a list or map is JSON, which is also valid YAML
// and CEL.
func ParamValueFromYAML(n *Node) ParamValue {
	if n.Kind != KindList && n.Kind != KindMap {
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

// ParseParamValue parses a parameter value given on the command line, which replaces the node at and takes its position.
// Text in brackets or braces can also be used as a list or a map.
func ParseParamValue(text string, at *Node) ParamValue {
	v := ParamValue{Text: text}
	if !strings.HasPrefix(text, "[") && !strings.HasPrefix(text, "{") {
		return v
	}
	problems := &Problems{}
	if form := Parse([]byte(text), problems); form != nil && problems.Err() == nil && form.Kind != KindScalar {
		form.setPosition(at)
		v.Structured = form
		// The value overrides a list or map in the file. Those are substituted as JSON text, so convert the override to JSON too.
		if at.Kind != KindScalar {
			return ParamValueFromYAML(form)
		}
	}
	return v
}

// SetAtPath sets the value at a path of keys, creating intermediate maps as needed. New nodes take the position of the
// closest existing ancestor.
func (n *Node) SetAtPath(path []string, text string) {
	if n.structuredParamValue != nil {
		n.structuredParamValue = n.structuredParamValue.clone() // other references to the parameter share its value
		n = n.structuredParamValue
	}
	if n.Kind != KindMap { // replace a null or any other non-map value
		*n = Node{Kind: KindMap, Line: n.Line, Column: n.Column, document: n.document}
	}
	if n.Get(path[0]) == nil {
		n.Set(path[0], "")
	}
	value := n.Get(path[0])
	if len(path) > 1 {
		value.SetAtPath(path[1:], text)
		return
	}
	if v := ParseParamValue(text, value); v.Structured != nil {
		*value = *v.Structured
		return
	}
	*value = Node{Kind: KindScalar, Line: value.Line, Column: value.Column, Text: text, document: value.document}
}

// WrapInMap replaces n with a map whose only entry has the given key, and n's former content as its value.
func (n *Node) WrapInMap(key string) {
	value := *n
	*n = Node{Kind: KindMap, Line: n.Line, Column: n.Column, document: n.document}
	n.Set(key, "")
	*n.Get(key) = value
}

// clone returns a copy of n and of its items and map values.
func (n *Node) clone() *Node {
	c := *n
	c.Items = slices.Clone(n.Items)
	for i, item := range c.Items {
		c.Items[i] = item.clone()
	}
	c.MapEntries = slices.Clone(n.MapEntries)
	for i, entry := range c.MapEntries {
		c.MapEntries[i].Value = entry.Value.clone()
	}
	return &c
}

// SubstitutedParams returns the names of the parameters that have been substituted at or below n. A name may appear several times.
func (n *Node) SubstitutedParams() []string {
	var names []string
	for _, s := range n.substitutions {
		names = append(names, s.name)
	}
	for _, item := range n.Items {
		names = append(names, item.SubstitutedParams()...)
	}
	for _, entry := range n.MapEntries {
		names = append(names, entry.Value.SubstitutedParams()...)
	}
	return names
}

// WithDefaults returns a copy of the map n. It first removes the keys listed in "without", and then fills in missing keys from the map
// "from". Entries that come from another file take the position of the node "at".
func (n *Node) WithDefaults(without []string, from, at *Node) *Node {
	filled := *n
	filled.MapEntries = slices.DeleteFunc(slices.Clone(n.MapEntries), func(p MapEntry) bool {
		return slices.Contains(without, p.Key.Text)
	})
	for _, p := range from.MapEntries {
		if filled.Get(p.Key.Text) == nil {
			if p.Key.document != n.document {
				p.Key.setPosition(at)
				p.Value.setPosition(at)
			}
			filled.MapEntries = append(filled.MapEntries, p)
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
	for _, p := range n.MapEntries {
		p.Key.setPosition(at)
		p.Value.setPosition(at)
	}
}

// toJSONValue converts the node to a value that encoding/json can marshal.
func (n *Node) toJSONValue() any {
	switch n.Kind {
	case KindList:
		items := make([]any, len(n.Items))
		for i, item := range n.Items {
			items[i] = item.toJSONValue()
		}
		return items
	case KindMap:
		pairs := map[string]any{}
		for _, p := range n.MapEntries {
			pairs[p.Key.Text] = p.Value.toJSONValue()
		}
		return pairs
	case KindScalar:
		if n.isNumberOrBool() && json.Valid([]byte(n.Text)) {
			return json.RawMessage(n.Text)
		}
		return n.Text
	}
	return nil
}

// approximateByteSize returns the approximate number of bytes that the node would occupy in a file.
func (n *Node) approximateByteSize() int {
	size := len(n.Text) + 1
	for _, item := range n.Items {
		size += item.approximateByteSize()
	}
	for _, p := range n.MapEntries {
		size += p.Key.approximateByteSize() + p.Value.approximateByteSize()
	}
	return size
}

// ParamResolver holds the callbacks that Substitute uses to resolve ${name} references.
type ParamResolver struct {
	Lookup func(name string) (ParamValue, bool)
	// OnUnknownName, if set, is called for each name that Lookup does not know. Such references are left unchanged in any case.
	OnUnknownName func(n *Node, offset int, name string)
	// OnSizeLimitExceeded is called once if substitution exceeds the size limit.
	OnSizeLimitExceeded func(n *Node, limit int)
}

// Substitute replaces ${name} with the parameter's value in every scalar at or below n.
func (n *Node) Substitute(p *ParamResolver) {
	switch n.Kind {
	case KindScalar:
		n.substitute(p)
	case KindList:
		for _, item := range n.Items {
			item.Substitute(p)
		}
	case KindMap:
		for _, pair := range n.MapEntries {
			pair.Key.Substitute(p)
			pair.Value.Substitute(p)
		}
	}
}

func (n *Node) substitute(p *ParamResolver) {
	if n.substitutions != nil || !strings.Contains(n.Text, "${") {
		return
	}
	var b strings.Builder
	// The node stays unchanged until the end, because the callbacks look up positions in its text.
	var substitutions []substitution
	text, done := n.Text, 0 // done is the length of the prefix of text that has been copied to b
	for at := strings.Index(text, "${"); at >= 0; {
		end := strings.IndexByte(text[at:], '}')
		if end < 0 {
			break
		}
		name, next := text[at+2:at+end], at+end+1
		if value, ok := p.Lookup(name); !ok && p.OnUnknownName != nil {
			p.OnUnknownName(n, at, name)
		} else if ok {
			if !n.tryAddSubstitutedBytes(value, p) {
				return
			}
			if at == 0 && next == len(text) {
				n.structuredParamValue = value.Structured
			}
			substitutions = append(substitutions, substitution{at, end + 1, len(value.Text), name, value.Text})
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
	n.substitutions = substitutions
}

// tryAddSubstitutedBytes adds a value's size to the document's substitution total. It returns false if that exceeds the
// limit.
func (n *Node) tryAddSubstitutedBytes(value ParamValue, p *ParamResolver) bool {
	before := n.document.substitutedBytes
	n.document.substitutedBytes += len(value.Text)
	if value.Structured != nil {
		n.document.substitutedBytes += value.Structured.approximateByteSize()
	}
	if n.document.substitutedBytes <= MaxSubstitutedBytes {
		return true
	}
	if before <= MaxSubstitutedBytes && p.OnSizeLimitExceeded != nil {
		p.OnSizeLimitExceeded(n, MaxSubstitutedBytes)
	}
	return false
}

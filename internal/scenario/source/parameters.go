package source

import (
	"encoding/json"
	"slices"
	"strings"
)

// Value is what a parameter stands for.
type Value struct {
	Text string
	Form *Node // the list or map that it is; nil: it is text, a number or a boolean
}

// MaxGrown is how many bytes parameters may add to a file. chosen: a few times what a file may have.
const MaxGrown = 4 * MaxBytes

// ReadValue returns the value of a parameter that the file has. In a text, a list or a map is written as JSON, which
// YAML and CEL read, too.
func ReadValue(n *Node) Value {
	if n.Kind != List && n.Kind != Map {
		return Value{Text: n.Text}
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(n.plain()); err != nil {
		return Value{Form: n} // cannot fail: there is nothing in it but maps, lists and text
	}
	return Value{Text: strings.TrimSpace(text.String()), Form: n}
}

// ParseValue returns the value of a parameter as it is typed, in the place of at. Text in brackets or braces is a list
// or a map, too, where one is wanted.
func ParseValue(text string, at *Node) Value {
	v := Value{Text: text}
	if !strings.HasPrefix(text, "[") && !strings.HasPrefix(text, "{") {
		return v
	}
	problems := &Problems{}
	if form := Parse([]byte(text), problems); form != nil && problems.Err() == nil && form.Kind != Scalar {
		form.moveTo(at)
		if v.Form = form; at.Kind != Scalar { // what it replaces is written like that in a text, too
			return ReadValue(form)
		}
	}
	return v
}

// Put sets a value below a map, where a path of keys leads, and makes the maps that are missing. In messages it stands
// where the nearest thing does that the file has.
func (n *Node) Put(path []string, text string) {
	if n.form != nil {
		n = n.form
	}
	if n.Kind != Map { // nothing, or what gives way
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
	if v := ParseValue(text, value); v.Form != nil {
		*value = *v.Form
		return
	}
	*value = Node{Kind: Scalar, Line: value.Line, Column: value.Column, Text: text, document: value.document}
}

// Filled returns a map without some of its keys, and with the entries of another whose keys it lacks then. In messages
// those of another file stand where at does.
func (n *Node) Filled(without []string, from, at *Node) *Node {
	filled := *n
	filled.Pairs = slices.DeleteFunc(slices.Clone(n.Pairs), func(p Pair) bool {
		return slices.Contains(without, p.Key.Text)
	})
	for _, p := range from.Pairs {
		if filled.Get(p.Key.Text) == nil {
			if p.Key.document != n.document {
				p.Key.moveTo(at)
				p.Value.moveTo(at)
			}
			filled.Pairs = append(filled.Pairs, p)
		}
	}
	return &filled
}

// moveTo says that a node and all below it stand where another one does.
func (n *Node) moveTo(at *Node) {
	if n == nil {
		return
	}
	n.Line, n.Column, n.document = at.Line, at.Column, at.document
	for _, item := range n.Items {
		item.moveTo(at)
	}
	for _, p := range n.Pairs {
		p.Key.moveTo(at)
		p.Value.moveTo(at)
	}
}

// plain returns the node as encoding/json takes it.
func (n *Node) plain() any {
	switch n.Kind {
	case List:
		items := make([]any, len(n.Items))
		for i, item := range n.Items {
			items[i] = item.plain()
		}
		return items
	case Map:
		pairs := map[string]any{}
		for _, p := range n.Pairs {
			pairs[p.Key.Text] = p.Value.plain()
		}
		return pairs
	case Scalar:
		if n.meansNumber() && json.Valid([]byte(n.Text)) {
			return json.RawMessage(n.Text)
		}
		return n.Text
	}
	return nil
}

// size is about how many bytes the node would have in a file.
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

// Parameters says what to do with ${name} in a text.
type Parameters struct {
	Value func(name string) (Value, bool)
	// Unknown is told of names that Value does not have; they are left as they are. nil: they may mean something else.
	Unknown func(n *Node, offset int, name string)
	// TooLarge is told once that the parameters make the file too large.
	TooLarge func(n *Node, limit int)
}

// Substitute puts the values of parameters in the place of ${name}, in all text at and below n.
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
	if n.edits != nil || !strings.Contains(n.Text, "${") {
		return
	}
	var b strings.Builder
	text, done := n.Text, 0 // up to where text is in b
	for at := strings.Index(text, "${"); at >= 0; {
		end := strings.IndexByte(text[at:], '}')
		if end < 0 {
			break
		}
		name, next := text[at+2:at+end], at+end+1
		if value, ok := p.Value(name); !ok && p.Unknown != nil {
			p.Unknown(n, at, name)
		} else if ok {
			if !n.grow(value, p) {
				n.edits = nil
				return
			}
			if at == 0 && next == len(text) {
				n.form = value.Form
			}
			n.edits = append(n.edits, edit{at, end + 1, len(value.Text), name, value.Text})
			b.WriteString(text[done:at])
			b.WriteString(value.Text)
			done = next
		}
		if at = strings.Index(text[next:], "${"); at >= 0 {
			at += next
		}
	}
	n.Text = b.String() + text[done:]
}

// grow counts what a value adds to the file; it returns false when that is too much.
func (n *Node) grow(value Value, p *Parameters) bool {
	before := n.document.grown
	n.document.grown += len(value.Text)
	if value.Form != nil {
		n.document.grown += value.Form.size()
	}
	if n.document.grown <= MaxGrown {
		return true
	}
	if before <= MaxGrown && p.TooLarge != nil {
		p.TooLarge(n, MaxGrown)
	}
	return false
}

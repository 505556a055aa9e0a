package source

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// YAMLKind is the type of a YAML Node: null, scalar, list or map.
type YAMLKind int

// The kinds of YAML nodes.
const (
	KindNull YAMLKind = iota
	KindScalar
	KindList
	KindMap
)

// ScalarStyle is the YAML notation of a scalar: plain, quoted or block.
type ScalarStyle int

// The styles of YAML scalars.
const (
	StylePlain ScalarStyle = iota
	StyleQuoted
	StyleBlock // a block scalar, introduced by | or >
)

// Node is a YAML value together with its position in the file.
type Node struct {
	Kind         YAMLKind
	Line, Column int
	Text         string // a scalar's value, after parameter substitution
	Style        ScalarStyle
	Items        []*Node    // a list's elements
	MapEntries   []MapEntry // a map's entries, in file order

	document      *document
	substitutions []substitution // the parameters that were substituted into Text
	// the parameter's value, if the node consists of one ${name} reference to a list or a map
	structuredParamValue *Node
}

// MapEntry is one key-value entry of a YAML map.
type MapEntry struct{ Key, Value *Node }

// substitution records one ${name} parameter that was replaced in a scalar.
type substitution struct {
	offset, oldLen, newLen int // offset in the original text, and the lengths before and after substitution
	name, value            string
}

type document struct {
	lines            []string
	substitutedBytes int // total bytes added by parameter substitution
}

// Get returns the value for a key, or nil if n is nil, is not a map, or lacks the key.
func (n *Node) Get(key string) *Node {
	if n == nil {
		return nil
	}
	for _, p := range n.MapEntries {
		if p.Key.Text == key {
			return p.Value
		}
	}
	return nil
}

// Set appends a scalar entry to a map. The new nodes take the map's position in the file.
func (n *Node) Set(key, text string) {
	n.MapEntries = append(n.MapEntries, MapEntry{&Node{Kind: KindScalar, Line: n.Line, Column: n.Column, Text: key, document: n.document},
		&Node{Kind: KindScalar, Line: n.Line, Column: n.Column, Text: text, document: n.document}})
}

// Delete removes a key from a map, if present.
func (n *Node) Delete(key string) {
	n.MapEntries = slices.DeleteFunc(slices.Clone(n.MapEntries), func(p MapEntry) bool { return p.Key.Text == key })
}

// Describe returns a short description of the node for error messages, such as "the number 5" or "a list".
func (n *Node) Describe() string {
	switch n.Kind {
	case KindNull:
		return "nothing"
	case KindList:
		return "a list"
	case KindMap:
		return "a map"
	}
	switch text := truncate(n.Text); {
	case n.Style != StylePlain:
		return "the text " + quote(text)
	case IsNumber(n.Text):
		return "the number " + text
	case n.Text == "true" || n.Text == "false":
		return text
	default:
		return quote(text)
	}
}

func quote(s string) string { return `"` + strings.ReplaceAll(s, "\n", `\n`) + `"` }

func truncate(s string) string {
	if utf8.RuneCountInString(s) <= 40 {
		return s
	}
	return string([]rune(s)[:40]) + "..."
}

// IsNumber reports whether YAML reads a plain scalar as a number.
func IsNumber(s string) bool {
	digits := false
	for i, r := range s {
		switch {
		case r >= '0' && r <= '9':
			digits = true
		case (r == '-' || r == '+') && i == 0, r == '.' || r == '_' || r == 'e' && digits:
		default:
			return false
		}
	}
	return digits
}

// IsText reports whether the node is a YAML string rather than a number or a boolean.
func (n *Node) IsText() bool {
	return n.Kind == KindScalar && (n.Style != StylePlain || n.HasSubstitutions() ||
		!IsNumber(n.Text) && n.Text != "true" && n.Text != "false")
}

// HasSubstitutions reports whether any parameter was substituted into the scalar.
func (n *Node) HasSubstitutions() bool { return len(n.substitutions) > 0 }

// Position returns the line and column of a byte offset in the scalar's text. If the exact position cannot be
// determined, as in folded text, it returns the start of the scalar.
func (n *Node) Position(offset int) (line, column int) {
	offset = n.originalOffset(offset)
	text := n.document.originalText(n)
	if offset < 0 || offset > len(text) {
		offset = 0
	}
	before := text[:offset]
	if n.Style == StyleBlock {
		return n.positionInBlock(before)
	}
	column = n.Column + utf8.RuneCountInString(before)
	if n.Style == StyleQuoted {
		column++
	}
	if !n.document.appearsVerbatim(n, text) {
		return n.Line, n.Column
	}
	return n.Line, column
}

func (n *Node) positionInBlock(before string) (line, column int) {
	first := n.Line // n.Line is 1-based, so lines[n.Line] is the line after the block indicator
	indent := -1
	for i := first; i < len(n.document.lines); i++ {
		if trimmed := strings.TrimLeft(n.document.lines[i], " "); trimmed != "" {
			indent = len(n.document.lines[i]) - len(trimmed)
			break
		}
	}
	if indent < 0 {
		return n.Line, n.Column
	}
	down := strings.Count(before, "\n")
	last := before[strings.LastIndexByte(before, '\n')+1:]
	return first + 1 + down, indent + 1 + utf8.RuneCountInString(last)
}

// originalOffset converts an offset in the substituted text to the corresponding offset in the original text.
func (n *Node) originalOffset(offset int) int {
	shift := 0
	for _, e := range n.substitutions {
		start := e.offset + shift // the offset of this substitution in the new text
		if offset < start {
			break
		}
		if offset < start+e.newLen {
			return e.offset
		}
		shift += e.newLen - e.oldLen
	}
	return offset - shift
}

// originalText reconstructs a scalar's text before substitution, with each parameter replaced by filler of the same
// length.
func (d *document) originalText(n *Node) string {
	if len(n.substitutions) == 0 {
		return n.Text
	}
	var b strings.Builder
	from := 0
	written := 0
	for _, e := range n.substitutions {
		b.WriteString(n.Text[from : from+e.offset-written])
		b.WriteString(strings.Repeat("$", e.oldLen))
		from += e.offset - written + e.newLen
		written = e.offset + e.oldLen
	}
	b.WriteString(n.Text[from:])
	return b.String()
}

// appearsVerbatim reports whether a scalar's text appears in the file on a single line and without escapes.
func (d *document) appearsVerbatim(n *Node, text string) bool {
	if n.Line < 1 || n.Line > len(d.lines) {
		return false
	}
	line := []rune(d.lines[n.Line-1])
	start := n.Column - 1
	if n.Style == StyleQuoted {
		start++
	}
	if start < 0 || start > len(line) {
		return false
	}
	restOfLine := string(line[start:])
	if len(n.substitutions) > 0 {
		return len(restOfLine) >= len(text)
	}
	return strings.HasPrefix(restOfLine, text)
}

// ByteOffset converts a 1-based line and column to a byte offset in text.
func ByteOffset(text string, line, column int) int {
	offset := 0
	for ; line > 1; line-- {
		i := strings.IndexByte(text[offset:], '\n')
		if i < 0 {
			return len(text)
		}
		offset += i + 1
	}
	for i := range text[offset:] {
		column--
		if column <= 0 {
			return offset + i
		}
	}
	return len(text)
}

// FindByFieldPath returns the node at a Kubernetes field path, such as spec.containers[0].image or metadata.labels[app]. If the
// path does not exist, it returns the closest existing ancestor.
func (n *Node) FindByFieldPath(path string) *Node {
	for path != "" && n != nil {
		var key string
		switch {
		case path[0] == '[':
			end := strings.IndexByte(path, ']')
			if end < 0 {
				return n
			}
			key, path = path[1:end], path[end+1:]
		default:
			end := strings.IndexAny(path, ".[")
			if end < 0 {
				end = len(path)
			}
			key, path = path[:end], path[end:]
		}
		path = strings.TrimPrefix(path, ".")
		below := n.child(key)
		if below == nil {
			return n
		}
		n = below
	}
	return n
}

func (n *Node) child(key string) *Node {
	if n.Kind == KindList {
		i, err := strconv.Atoi(key)
		if err != nil || i < 0 || i >= len(n.Items) {
			return nil
		}
		return n.Items[i]
	}
	return n.Get(key)
}

// Key returns the key node of a map entry, or nil if the map has no such key.
func (n *Node) Key(key string) *Node {
	for _, p := range n.MapEntries {
		if p.Key.Text == key {
			return p.Key
		}
	}
	return nil
}

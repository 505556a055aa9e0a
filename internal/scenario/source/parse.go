package source

import (
	"bytes"
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// Limits on input files. Heuristics: a hundred times what a long scenario needs, and still quick to parse.
const (
	MaxFileBytes = 1 << 20
	// size of a file that a scenario refers to; the objects of a cluster with 10,000 pods take 60 MiB
	MaxReferencedFileBytes = 1 << 28
	MaxYAMLValues          = 100_000 // values in a scenario, with aliases expanded
	MaxNestingDepth        = 100
)

// maxTokens limits the length of a scenario, because the parser takes time that is quadratic in the keys of one map.
const maxTokens = 40_000

const byteOrderMark = "\ufeff"

// NormalizeText removes a leading byte order mark and converts CRLF line endings to LF.
func NormalizeText(data []byte) string {
	return strings.ReplaceAll(strings.TrimPrefix(string(data), byteOrderMark), "\r\n", "\n")
}

// Parse parses a single YAML document. If the input is empty or is not valid YAML, it records the reason in problems
// and returns nil.
func Parse(data []byte, problems *Problems) *Node { return parseDocument(data, true, problems) }

// ParseGenerated is like Parse for a document that ksim has written itself, which may have any length.
func ParseGenerated(data []byte, problems *Problems) *Node {
	return parseDocument(data, false, problems)
}

func parseDocument(data []byte, limitLength bool, problems *Problems) *Node {
	if limitLength && len(data) > MaxFileBytes {
		problems.Add(1, 1, "the document has %d bytes; at most %d are allowed", len(data), MaxFileBytes)
		return nil
	}
	if !utf8.Valid(data) {
		line, column := invalidUTF8Position(data)
		problems.Add(line, column, "not UTF-8 text")
		return nil
	}
	text := NormalizeText(data)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if at := strings.IndexFunc(line, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }); at >= 0 {
			problems.Add(i+1, utf8.RuneCountInString(line[:at])+1, "control character %q; only printable text is allowed", line[at])
			return nil
		}
	}
	if line, column, deep := findExcessiveNesting(text); deep {
		problems.Add(line, column, "nested more than %d levels deep", MaxNestingDepth)
		return nil
	}
	return parse(text, lines, limitLength, problems)
}

// explainSyntaxError rewrites the YAML parser's messages for common mistakes as advice on how to fix them. line is the text of the line
// with the mistake.
func explainSyntaxError(message, line string) string {
	switch {
	case strings.HasPrefix(message, "found character '\t'"):
		return "found a tab; YAML must be indented with spaces"
	case strings.HasPrefix(message, "found invalid tag character"),
		message == "unexpected scalar value type" && strings.Contains(line, "!"):
		return "a word that begins with ! is a tag; " + unquotedNegationHint
	case strings.HasPrefix(message, "mapping value is not allowed"):
		return `a second ": " in one line; text that contains it must be in quotes: title: "The shop: all pods run"`
	case strings.HasPrefix(message, "value is not allowed in this context. map key-value"):
		return `text continues after its closing quote; text that contains " must be in '...'`
	case strings.HasPrefix(message, "value is not allowed in this context"):
		return "this line is misaligned with the ones above; sibling keys must start in the same column"
	case message == "',' or '}' must be specified", message == "',' or ']' must be specified":
		return "a comma or the closing bracket is missing; between brackets, text with [ ] { } , or \" must be in '...'"
	case message == "non-map value is specified":
		return "a key and a colon are missing here; lines of text must be indented deeper than their key"
	}
	return message
}

// unquotedNegationHint is shown when YAML parses "!" as a tag, which usually means an unquoted CEL negation.
const unquotedNegationHint = "a condition with ! must be in quotes"

func parse(text string, lines []string, limitLength bool, problems *Problems) (root *Node) {
	// goccy/go-yaml has been known to panic on malformed input. Report that as a syntax error in the user's file.
	defer func() {
		if v := recover(); v != nil {
			problems.Add(1, 1, "invalid YAML: %v", v)
			root = nil
		}
	}()
	tokens := lexer.Tokenize(text)
	if limitLength && len(tokens) > maxTokens {
		at := tokens[maxTokens].Position
		problems.Add(at.Line, at.Column, "the document is too long: it has more than %d YAML tokens", maxTokens)
		return nil
	}
	file, err := parser.Parse(withoutEmptyDocuments(tokens), 0, parser.AllowDuplicateMapKey())
	if err != nil {
		var syntax *yaml.SyntaxError
		if errors.As(err, &syntax) && syntax.Token != nil && syntax.Token.Position != nil {
			at := syntax.Token.Position
			line := lines[min(max(at.Line, 1), len(lines))-1]
			problems.Add(at.Line, at.Column, "invalid YAML: %s", explainSyntaxError(syntax.Message, line))
		} else {
			problems.Add(1, 1, "invalid YAML: %s", firstLine(err.Error()))
		}
		return nil
	}
	var bodies []*ast.DocumentNode
	for _, doc := range file.Docs {
		if doc.Body == nil {
			continue
		}
		switch doc.Body.Type() {
		case ast.CommentType, ast.NullType, ast.DirectiveType: // the parser treats a "%YAML 1.2" directive as a document
		default:
			bodies = append(bodies, doc)
		}
	}
	if len(bodies) == 0 {
		wanted := cmp.Or(problems.ExpectedContent, "a scenario, which begins with ksim: 1 and name:")
		problems.Add(1, 1, "the file is empty; want %s", wanted)
		return nil
	}
	b := &treeBuilder{problems: problems, anchors: map[string]*ast.AnchorNode{}, aliasTargets: map[*ast.AliasNode]*ast.AnchorNode{},
		document: &document{lines: lines}, limitLength: limitLength}
	if len(bodies) > 1 {
		start := bodies[1].Body.GetToken().Position
		problems.Add(start.Line, start.Column, "a second document; want only one in this file")
	}
	return b.build(bodies[0].Body, 0)
}

// withoutEmptyDocuments removes each "---" that another one follows, because the parser would silently drop everything after such a pair
// (goccy/go-yaml v1.19.2, createDocumentTokens). Comments may lie between the two, so it removes all comments, as the parser does.
func withoutEmptyDocuments(tokens token.Tokens) token.Tokens {
	var kept token.Tokens
	for _, t := range tokens {
		switch {
		case t.Type == token.CommentType:
		case t.Type == token.DocumentHeaderType && len(kept) > 0 && kept[len(kept)-1].Type == token.DocumentHeaderType:
			kept[len(kept)-1] = t
		default:
			kept = append(kept, t)
		}
	}
	return kept
}

// HasTopLevelKey reports whether data is a YAML or JSON map with the given key. It also recognizes a file that has a syntax error, if a line
// begins with the key. It is fast even for the dump of a large cluster.
func HasTopLevelKey(data []byte, key string) bool {
	// The pattern matches the key at any depth. It begins with a literal, which makes the search fast.
	if !regexp.MustCompile(regexp.QuoteMeta(key) + `["']? *:`).Match(data) {
		return false
	}
	data = bytes.TrimPrefix(data, []byte(byteOrderMark))
	if bytes.HasPrefix(data, []byte(key+":")) || bytes.Contains(data, []byte("\n"+key+":")) {
		return true
	}
	return Parse(data, &Problems{}).Get(key) != nil
}

// treeBuilder converts a goccy/go-yaml syntax tree to Nodes.
type treeBuilder struct {
	problems *Problems
	anchors  map[string]*ast.AnchorNode // the latest anchor of each name
	// aliasTargets remembers the anchor of each alias, because its name may be defined anew before an enclosing anchor is used.
	aliasTargets  map[*ast.AliasNode]*ast.AnchorNode
	activeAliases []*ast.AnchorNode // the targets of the aliases currently being resolved, for cycle detection
	valueCount    int
	limitLength   bool // whether to enforce MaxYAMLValues
	limitReached  bool
	document      *document
}

func (b *treeBuilder) build(from ast.Node, depth int) *Node {
	n := &Node{document: b.document}
	if from == nil {
		return n
	}
	setTokenPosition(n, from.GetToken())
	b.valueCount++
	if b.limitLength && b.valueCount > MaxYAMLValues || depth > MaxNestingDepth {
		if !b.limitReached {
			b.limitReached = true
			b.problems.AddAt(n, "more than %d values, or more than %d levels deep, once aliases are resolved", MaxYAMLValues, MaxNestingDepth)
		}
		return n
	}
	switch from := from.(type) {
	case *ast.MappingNode:
		n.Kind = KindMap
		b.addMapEntries(n, from.Values, depth)
		if len(n.MapEntries) > 0 && !from.IsFlowStyle {
			n.Line, n.Column = n.MapEntries[0].Key.Line, n.MapEntries[0].Key.Column
		}
	case *ast.MappingValueNode:
		n.Kind = KindMap
		b.addMapEntries(n, []*ast.MappingValueNode{from}, depth)
	case *ast.SequenceNode:
		n.Kind = KindList
		for _, value := range from.Values {
			item := b.build(value, depth+1)
			// After an empty item, the parser takes the next key of the enclosing map for that item (goccy/go-yaml v1.19.2).
			if !from.IsFlowStyle && isSwallowedKey(value, n.Column) {
				b.problems.AddAt(item, `the list above ends with an empty item; remove its "-", or indent this line`)
			}
			n.Items = append(n.Items, item)
		}
	case *ast.AnchorNode:
		if len(b.activeAliases) == 0 { // An alias repeats a value, but does not define the anchors inside it again.
			b.anchors[from.Name.GetToken().Value] = from
		}
		return b.build(from.Value, depth+1)
	case *ast.AliasNode:
		return b.resolveAlias(n, from, depth)
	case *ast.TagNode:
		b.problems.AddAt(n, "the tag %s: tags are not part of the format; "+unquotedNegationHint, from.Start.Value)
		return b.build(from.Value, depth+1)
	case *ast.NullNode:
	case *ast.LiteralNode:
		n.Kind = KindScalar
		n.Style = StyleBlock
		n.Text = from.Value.Value
	case *ast.StringNode:
		n.Kind = KindScalar
		if t := from.Token.Type; t == token.SingleQuoteType || t == token.DoubleQuoteType {
			n.Text, n.Style = from.Value, StyleQuoted
		} else {
			n.Text = plainScalarText(from.Token)
		}
	case *ast.CommentGroupNode:
	default:
		n.Kind, n.Text = KindScalar, plainScalarText(from.GetToken())
	}
	return n
}

// plainScalarText returns the value of an unquoted scalar (YAML 1.2.2, section 7.3.3): a line break becomes a space, and each empty line a
// newline. It does not rely on the parser for that, because goccy/go-yaml v1.19.2 drops tabs, and keeps line breaks and comments if a line
// begins with "-", as the flags of a long command do.
func plainScalarText(scalar *token.Token) string {
	if !strings.ContainsAny(strings.TrimSpace(scalar.Origin), "\t\n") {
		return scalar.Value
	}
	var text strings.Builder
	emptyLines := 0
	for line := range strings.Lines(scalar.Origin) {
		if comment := commentPattern.FindStringIndex(line); comment != nil {
			line = line[:comment[0]]
		}
		line = strings.Trim(line, " \t\r\n")
		switch {
		case line == "":
			emptyLines++
			continue
		case text.Len() == 0:
		case emptyLines == 0:
			text.WriteByte(' ')
		default:
			text.WriteString(strings.Repeat("\n", emptyLines))
		}
		text.WriteString(line)
		emptyLines = 0
	}
	return text.String()
}

var commentPattern = regexp.MustCompile(`(^|[ \t])#`)

// isSwallowedKey reports whether an item of a block list is a map that is not indented deeper than the list's dashes.
func isSwallowedKey(item ast.Node, dashColumn int) bool {
	if anchor, ok := item.(*ast.AnchorNode); ok {
		item = anchor.Value
	}
	mapping, ok := item.(*ast.MappingNode)
	return ok && !mapping.IsFlowStyle && len(mapping.Values) > 0 && mapping.Values[0].Key.GetToken().Position.Column <= dashColumn
}

func (b *treeBuilder) resolveAlias(n *Node, from *ast.AliasNode, depth int) *Node {
	name := from.Value.GetToken().Value
	target := cmp.Or(b.aliasTargets[from], b.anchors[name])
	if target == nil {
		b.problems.AddAt(n, "there is no anchor &%s above this alias", name)
		return n
	}
	b.aliasTargets[from] = target
	if slices.Contains(b.activeAliases, target) {
		b.problems.AddAt(n, "the alias *%s contains itself", name)
		return n
	}
	b.activeAliases = append(b.activeAliases, target)
	n = b.build(target.Value, depth+1)
	b.activeAliases = b.activeAliases[:len(b.activeAliases)-1]
	return n
}

// addMapEntries adds the entries of a map to n.
func (b *treeBuilder) addMapEntries(n *Node, entries []*ast.MappingValueNode, depth int) {
	seen := map[string]bool{}
	for _, entry := range entries {
		if b.limitReached {
			return
		}
		var keyNode ast.Node = entry.Key
		if explicit, ok := keyNode.(*ast.MappingKeyNode); ok {
			keyNode = explicit.Value
		}
		key := b.build(keyNode, depth+1)
		if _, isMerge := keyNode.(*ast.MergeKeyNode); isMerge {
			b.problems.AddAt(key, "<<: merge keys are not part of the format; repeat the keys, or use an alias for a whole value")
			continue
		}
		if key.Kind != KindScalar {
			b.problems.AddAt(key, "%s as a key; keys are words", key.Describe())
			continue
		}
		if seen[key.Text] {
			b.problems.AddAt(key, "the key %q appears twice", truncate(key.Text))
			continue
		}
		seen[key.Text] = true
		item := b.build(entry.Value, depth+1)
		if item.Line == 0 || item.Kind == KindNull {
			item.Line, item.Column = key.Line, key.Column
		}
		n.MapEntries = append(n.MapEntries, MapEntry{key, item})
	}
}

func setTokenPosition(n *Node, t *token.Token) {
	n.Line, n.Column = 1, 1
	if t != nil && t.Position != nil {
		n.Line, n.Column = t.Position.Line, t.Position.Column
	}
}

// findExcessiveNesting detects nesting deep enough to make the recursive parser use excessive memory: flow-style
// brackets, and chains such as "- - -" or "? ? ?" in block style. It also counts characters inside quoted text, which
// is harmless given the generous limit.
func findExcessiveNesting(text string) (line, column int, deep bool) {
	depth := 0
	for i, l := range strings.Split(text, "\n") {
		marks := 0
		for j, r := range l {
			switch r {
			case '[', '{':
				depth++
			case ']', '}':
				depth = max(depth-1, 0)
			case '-', '?', ':', '&', '*', '!', '>', '|':
				if j+1 < len(l) && l[j+1] == ' ' {
					marks++
				}
			}
			if depth > 20*MaxNestingDepth || marks > 20*MaxNestingDepth {
				return i + 1, j + 1, true
			}
		}
	}
	return 0, 0, false
}

func invalidUTF8Position(data []byte) (line, column int) {
	line, column = 1, 1
	for len(data) > 0 {
		r, size := utf8.DecodeRune(data)
		if r == utf8.RuneError && size <= 1 {
			return line, column
		}
		column++
		if r == '\n' {
			line, column = line+1, 1
		}
		data = data[size:]
	}
	return line, column
}

func firstLine(s string) string {
	s, _, _ = strings.Cut(strings.TrimSpace(s), "\n")
	return s
}

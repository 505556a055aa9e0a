package source

import (
	"strings"

	"go.yaml.in/yaml/v3"
)

// Limits of a document that ParseLong reads; chosen: above what 16 MiB of definitions have.
const (
	maxLongNodes = 2_000_000
	maxAliased   = 100_000 // of them, what aliases stand for
	maxKeys      = 10_000  // of one map: other readers of YAML take time with their square
)

// ParseLong reads a YAML document of any length, with merge keys, as kubectl does: Kubernetes' own definitions are
// longer than what Parse takes. What is wrong with one is told by Parse, which knows the columns.
func ParseLong(data []byte, problems *Problems) *Node {
	var doc yaml.Node
	if err := yaml.Unmarshal(data, &doc); err != nil {
		found := len(problems.list)
		if len(data) <= MaxBytes {
			Parse(data, problems)
		}
		if len(problems.list) == found {
			problems.Add(1, 1, "not YAML: %s", strings.TrimPrefix(firstLine(err.Error()), "yaml: "))
		}
		return nil
	}
	if doc.Kind != yaml.DocumentNode || len(doc.Content) == 0 {
		problems.Add(1, 1, "the file is empty")
		return nil
	}
	b := &longBuilder{problems: problems, document: &document{}}
	return b.build(doc.Content[0], 0)
}

// longBuilder makes Nodes of the tree of go.yaml.in/yaml.
type longBuilder struct {
	problems *Problems
	document *document
	count    int
	aliased  int
	within   int  // how many aliases are being resolved
	full     bool // it was told that there is too much
}

func (b *longBuilder) build(from *yaml.Node, depth int) *Node {
	n := &Node{document: b.document, Line: from.Line, Column: from.Column}
	if b.count++; b.within > 0 {
		b.aliased++
	}
	switch {
	case b.full:
		return n
	case b.count > maxLongNodes, b.aliased > maxAliased, depth > MaxLevels:
		b.full = true
		b.problems.At(n, "more than %d values, %d of aliases, or %d levels", maxLongNodes, maxAliased, MaxLevels)
		return n
	case len(from.Content) > 2*maxKeys && from.Kind == yaml.MappingNode:
		b.full = true
		b.problems.At(n, "a map of %d keys, want at most %d", len(from.Content)/2, maxKeys)
		return n
	}
	switch from.Kind {
	case yaml.AliasNode:
		b.within++
		defer func() { b.within-- }()
		return b.build(from.Alias, depth+1)
	case yaml.SequenceNode:
		n.Kind = List
		for _, item := range from.Content {
			n.Items = append(n.Items, b.build(item, depth+1))
		}
	case yaml.MappingNode:
		n.Kind = Map
		b.pairs(n, from, depth)
	case yaml.ScalarNode:
		if from.Tag == "!!null" {
			return n
		}
		n.Kind, n.Text = Scalar, from.Value
		switch from.Style &^ yaml.TaggedStyle {
		case yaml.DoubleQuotedStyle, yaml.SingleQuotedStyle:
			n.Style = Quoted
		case yaml.LiteralStyle, yaml.FoldedStyle:
			n.Style = Block
		}
	}
	return n
}

func (b *longBuilder) pairs(n *Node, from *yaml.Node, depth int) {
	seen := map[string]bool{}
	var merged []*Node
	for i := 0; i+1 < len(from.Content) && !b.full; i += 2 {
		key, value := b.build(from.Content[i], depth+1), b.build(from.Content[i+1], depth+1)
		switch {
		case b.full:
			return
		case from.Content[i].Tag == "!!merge":
			merged = append(append(merged, value), value.Items...)
			continue
		case key.Kind != Scalar:
			b.problems.At(key, "%s as a key; keys are words", key.Describe())
			continue
		case seen[key.Text]:
			b.problems.At(key, "the key %q appears twice", clip(key.Text))
			continue
		}
		if value.Kind == Null {
			value.Line, value.Column = key.Line, key.Column
		}
		seen[key.Text] = true
		n.Pairs = append(n.Pairs, Pair{key, value})
	}
	for _, other := range merged { // what the map has itself counts
		for _, p := range other.Pairs {
			if !seen[p.Key.Text] {
				seen[p.Key.Text] = true
				n.Pairs = append(n.Pairs, p)
			}
		}
	}
}

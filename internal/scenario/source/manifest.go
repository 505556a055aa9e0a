package source

import (
	"strings"

	"go.yaml.in/yaml/v3"
)

// Limits on one Kubernetes manifest. Heuristics: they are high enough for 16 MiB of CustomResourceDefinitions.
const (
	maxManifestValues = 2_000_000
	maxManifestKeys   = 10_000 // keys of one map; kubectl's parser takes time that is quadratic in their number
)

// ParseManifest parses one Kubernetes manifest. If it is empty or is not valid YAML, ParseManifest records the reason in
// problems and returns nil.
//
// Manifests are not written for ksim, so everything that kubectl accepts must be accepted. That is why they are parsed
// with the library that kubectl's parser is based on. The library behind Parse has better error positions, but rejects
// some valid YAML.
func ParseManifest(data []byte, problems *Problems) *Node {
	var doc yaml.Node
	if err := yaml.Unmarshal(data, &doc); err != nil {
		before := len(problems.list)
		if len(data) <= MaxFileBytes {
			Parse(data, problems) // Parse usually finds the same error, and can report its column.
		}
		if len(problems.list) == before {
			problems.Add(1, 1, "invalid YAML: %s", strings.TrimPrefix(firstLine(err.Error()), "yaml: "))
		}
		return nil
	}
	if doc.Kind != yaml.DocumentNode || len(doc.Content) == 0 {
		problems.Add(1, 1, "the file is empty")
		return nil
	}
	b := &manifestTreeBuilder{problems: problems, document: &document{}}
	return b.build(doc.Content[0], 0)
}

// manifestTreeBuilder converts the syntax tree of go.yaml.in/yaml to Nodes.
type manifestTreeBuilder struct {
	problems          *Problems
	document          *document
	valueCount        int
	aliasedValueCount int // the part of valueCount that comes from expanding YAML aliases
	aliasDepth        int // how many aliases are being resolved
	limitReached      bool
}

func (b *manifestTreeBuilder) build(from *yaml.Node, depth int) *Node {
	n := &Node{document: b.document, Line: from.Line, Column: from.Column}
	b.valueCount++
	if b.aliasDepth > 0 {
		b.aliasedValueCount++
	}
	switch {
	case b.limitReached:
		return n
	case b.valueCount > maxManifestValues, b.aliasedValueCount > MaxYAMLValues, depth > MaxNestingDepth:
		b.limitReached = true
		b.problems.AddAt(n, "more than %d values, %d values from aliases, or %d levels", maxManifestValues, MaxYAMLValues,
			MaxNestingDepth)
		return n
	case from.Kind == yaml.MappingNode && len(from.Content) > 2*maxManifestKeys:
		b.limitReached = true
		b.problems.AddAt(n, "a map of %d keys, want at most %d", len(from.Content)/2, maxManifestKeys)
		return n
	}
	switch from.Kind {
	case yaml.AliasNode:
		b.aliasDepth++
		defer func() { b.aliasDepth-- }()
		return b.build(from.Alias, depth+1)
	case yaml.SequenceNode:
		n.Kind = KindList
		for _, item := range from.Content {
			n.Items = append(n.Items, b.build(item, depth+1))
		}
	case yaml.MappingNode:
		n.Kind = KindMap
		b.addMapEntries(n, from, depth)
	case yaml.ScalarNode:
		if from.Tag == "!!null" {
			return n
		}
		n.Kind, n.Text = KindScalar, from.Value
		switch from.Style &^ yaml.TaggedStyle {
		case yaml.DoubleQuotedStyle, yaml.SingleQuotedStyle:
			n.Style = StyleQuoted
		case yaml.LiteralStyle, yaml.FoldedStyle:
			n.Style = StyleBlock
		}
	}
	return n
}

// addMapEntries adds the entries of a map to n. Entries from merge keys (<<) are added last, unless n already has them.
func (b *manifestTreeBuilder) addMapEntries(n *Node, from *yaml.Node, depth int) {
	seen := map[string]bool{}
	var merged []*Node
	for i := 0; i+1 < len(from.Content); i += 2 {
		key, value := b.build(from.Content[i], depth+1), b.build(from.Content[i+1], depth+1)
		switch {
		case b.limitReached:
			return
		case from.Content[i].Tag == "!!merge": // the value is a map, or a list of maps
			merged = append(append(merged, value), value.Items...)
			continue
		case key.Kind != KindScalar:
			b.problems.AddAt(key, "%s as a key; keys are words", key.Describe())
			continue
		case seen[key.Text]:
			b.problems.AddAt(key, "the key %q appears twice", truncate(key.Text))
			continue
		}
		if value.Kind == KindNull {
			value.Line, value.Column = key.Line, key.Column
		}
		seen[key.Text] = true
		n.MapEntries = append(n.MapEntries, MapEntry{key, value})
	}
	for _, other := range merged {
		for _, entry := range other.MapEntries {
			if !seen[entry.Key.Text] {
				seen[entry.Key.Text] = true
				n.MapEntries = append(n.MapEntries, entry)
			}
		}
	}
}

package coreutils

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/itchyny/gojq"
	"go.yaml.in/yaml/v3"

	"ksim/sim"
	"ksim/sim/userland/program"
)

// yqDocument converts a YAML document to the plain values on which gojq works, and results back to YAML. A result takes
// its order, comments and quoting from the node of the document that it most resembles.
type yqDocument struct {
	call        *programCall
	expression  string
	values      map[*yaml.Node]any
	collections []*yaml.Node // the maps and sequences, in the order of the document
}

// maxYAMLDepth limits the nesting of a document. A heuristic: far more than manifests have.
const maxYAMLDepth = 200

func isCollection(value any) bool {
	switch value.(type) {
	case map[string]any, []any:
		return true
	}
	return false
}

// scalarText returns a string itself, and any other value as JSON.
func scalarText(value any) string {
	if text, ok := value.(string); ok {
		return text
	}
	text, _ := gojq.Marshal(value) // cannot fail: it encodes every value that gojq produces
	return string(text)
}

func (d *yqDocument) decode(node *yaml.Node, depth int) (value any, err error) {
	switch {
	case node.Kind == yaml.AliasNode:
		return nil, sim.Refusalf("YAML aliases are not modelled by ksim's yq")
	case depth > maxYAMLDepth:
		return nil, sim.Refusalf("a document that is nested so deeply is not modelled by ksim")
	case node.Kind != yaml.ScalarNode:
		d.collections = append(d.collections, node)
	}
	children := make([]any, len(node.Content))
	for i, child := range node.Content {
		if children[i], err = d.decode(child, depth+1); err != nil {
			return nil, err
		}
	}
	switch tag := node.ShortTag(); {
	case node.Kind == yaml.SequenceNode:
		value = children
	case node.Kind == yaml.MappingNode:
		entries := map[string]any{}
		for i := 0; i+1 < len(children); i += 2 {
			entries[node.Content[i].Value] = children[i+1]
		}
		value = entries
	case tag == "!!null":
	case tag == "!!bool":
		value = strings.EqualFold(node.Value, "true")
	case (tag == "!!int" || tag == "!!float") && json.Valid([]byte(node.Value)):
		value = json.Number(node.Value)
	default:
		value = node.Value
		if n, err := strconv.ParseInt(node.Value, 0, 64); err == nil && tag == "!!int" { // a YAML integer that is not valid JSON, such as 0644
			value = json.Number(strconv.FormatInt(n, 10))
		}
	}
	d.values[node] = value
	return value, nil
}

// similarity scores how much a node resembles a value. It is 0 if they have nothing in common, and highest if they are equal.
func (d *yqDocument) similarity(value any, node *yaml.Node) int {
	const equal = 1 << 30
	original, score := d.values[node], 0
	d.call.ChargeBudget(program.WorkMemory, 8)
	switch value := value.(type) {
	case map[string]any:
		entries, _ := original.(map[string]any)
		for key, entry := range entries { // any order: the loop only computes a sum
			if other, has := value[key]; has && gojq.Compare(entry, other) == 0 {
				score += 2
			} else if has {
				score++
			}
		}
		if entries != nil && len(entries) == len(value) && score == 2*len(value) {
			return equal
		}
	default:
		if gojq.Compare(value, original) == 0 {
			return equal
		}
	}
	return score
}

// mostSimilar returns the map or sequence of the document that a value most resembles, or nil.
func (d *yqDocument) mostSimilar(value any) *yaml.Node {
	if !isCollection(value) {
		return nil
	}
	best := d.mostSimilarAmong(value, d.collections)
	if _, isList := value.([]any); best == nil && isList && len(d.collections) > 0 && d.collections[0].Kind == yaml.SequenceNode {
		return d.collections[0]
	}
	return best
}

func (d *yqDocument) mostSimilarAmong(value any, candidates []*yaml.Node) (best *yaml.Node) {
	highest := 0
	for _, node := range candidates {
		if score := d.similarity(value, node); score > highest {
			best, highest = node, score
		}
	}
	return best
}

// encode converts a value to a node, keeping the key order, comments and style of template, which may be nil.
func (d *yqDocument) encode(value any, template *yaml.Node) *yaml.Node {
	if template == nil {
		template = &yaml.Node{}
		if similar := d.mostSimilar(value); similar != nil && gojq.Compare(value, d.values[similar]) == 0 {
			return similar
		}
	} else if gojq.Compare(value, d.values[template]) == 0 {
		return template
	}
	d.call.ChargeBudget(program.WorkSteps, 1)
	node := &yaml.Node{HeadComment: template.HeadComment, LineComment: template.LineComment, FootComment: template.FootComment}
	switch value := value.(type) {
	case map[string]any:
		node.Kind, node.Content = yaml.MappingNode, d.encodeEntries(value, template)
	case []any:
		node.Kind, node.Content = yaml.SequenceNode, d.encodeElements(value, template)
	case string:
		node.Kind = yaml.ScalarNode
		node.Tag = "!!str"
		node.Value = value
	default:
		node.Kind, node.Value = yaml.ScalarNode, scalarText(value)
		return node
	}
	if node.Kind == template.Kind && (node.Kind == yaml.ScalarNode || len(template.Content) > 0) {
		node.Style = template.Style &^ yaml.TaggedStyle
	}
	return node
}

// encodeEntries encodes a map as alternating key and value nodes.
func (d *yqDocument) encodeEntries(entries map[string]any, template *yaml.Node) []*yaml.Node {
	var content []*yaml.Node
	known, added := d.orderKeys(entries, template)
	for _, i := range known {
		key := template.Content[i]
		content = append(content, key, d.encode(entries[key.Value], template.Content[i+1]))
	}
	for _, key := range added {
		content = append(content, d.encode(key, nil), d.encode(entries[key], nil))
	}
	return content
}

// keys returns the indexes of a sequence, or the keys of a map in the order of the document. For a scalar it returns an error.
func (d *yqDocument) keys(value any) any {
	keys := []any{}
	switch value := value.(type) {
	case []any:
		for i := range value {
			keys = append(keys, i)
		}
	case map[string]any:
		template := cmp.Or(d.mostSimilar(value), &yaml.Node{})
		known, added := d.orderKeys(value, template)
		for _, i := range known {
			keys = append(keys, template.Content[i].Value)
		}
		for _, key := range added {
			keys = append(keys, key)
		}
	default:
		return errors.New("cannot get keys of a scalar, keys only works for maps and arrays")
	}
	return keys
}

// orderKeys splits the keys of entries in two. known holds the indexes in template.Content of the keys that the template has. added
// holds the other keys, in the order in which they appear in the expression.
func (d *yqDocument) orderKeys(entries map[string]any, template *yaml.Node) (known []int, added []string) {
	remaining := maps.Clone(entries)
	for i := 0; template.Kind == yaml.MappingNode && i+1 < len(template.Content); i += 2 {
		key := template.Content[i].Value
		if _, has := remaining[key]; has {
			known = append(known, i)
			delete(remaining, key)
		}
	}
	position := func(key string) int {
		if i := strings.Index(d.expression, `"`+key+`"`); i >= 0 {
			return i
		}
		return strings.LastIndex(d.expression, key)
	}
	added = slices.Sorted(maps.Keys(remaining))
	slices.SortStableFunc(added, func(a, b string) int { return cmp.Compare(position(a), position(b)) })
	return known, added
}

func (d *yqDocument) encodeElements(elements []any, template *yaml.Node) []*yaml.Node {
	var originals, content []*yaml.Node
	if template.Kind == yaml.SequenceNode {
		originals = template.Content
	}
	unused := slices.Clone(originals)
	for i, element := range elements {
		var original *yaml.Node
		if len(elements) == len(originals) && !isCollection(element) {
			original = originals[i]
		} else if original = d.mostSimilarAmong(element, unused); original != nil {
			unused = slices.DeleteFunc(unused, func(n *yaml.Node) bool { return n == original })
		}
		content = append(content, d.encode(element, original))
	}
	return content
}

// clearStyles makes a node and its descendants print in block style and without needless quotes.
func clearStyles(node *yaml.Node) {
	node.Tag = node.ShortTag()
	// These strings keep their quotes, because YAML 1.1 would read them as booleans.
	if !slices.Contains([]string{"y", "yes", "n", "no", "on", "off"}, strings.ToLower(node.Value)) {
		node.Style = 0
	}
	for _, child := range node.Content {
		clearStyles(child)
	}
}

// writeNodeAsJSON writes a node as JSON, with the keys in their order.
func writeNodeAsJSON(out *bytes.Buffer, node *yaml.Node, indent int) error {
	text, err := appendJSON(nil, node)
	if err == nil && indent > 0 {
		err = json.Indent(out, text, "", strings.Repeat(" ", indent))
	} else {
		out.Write(text)
	}
	out.WriteByte('\n')
	return err
}

func appendJSON(text []byte, node *yaml.Node) (_ []byte, err error) {
	brackets := "[]"
	switch node.Kind {
	case yaml.ScalarNode:
		value, err := (&yqDocument{values: map[*yaml.Node]any{}}).decode(node, 0)
		encoded, _ := gojq.Marshal(value) // cannot fail: the value is a scalar
		return append(text, encoded...), err
	case yaml.MappingNode:
		brackets = "{}"
	}
	text = append(text, brackets[0])
	for i, child := range node.Content {
		if i > 0 && (node.Kind != yaml.MappingNode || i%2 == 0) {
			text = append(text, ',')
		}
		if node.Kind == yaml.MappingNode && i%2 == 0 {
			key, _ := gojq.Marshal(child.Value) // cannot fail: the value is a string
			text = append(append(text, key...), ':')
		} else if text, err = appendJSON(text, child); err != nil {
			return nil, err
		}
	}
	return append(text, brackets[1]), nil
}

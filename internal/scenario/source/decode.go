package source

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Decoder strictly decodes Nodes into Go values: any key that the Go type lacks is reported as a problem.
//
// Struct fields are named by their `yaml` tag. The tag `must:"be there"` marks a required field, and `must:"have text"` a required
// string that may not be empty. `oneof:"a|b"` lists the allowed values, and `doc` holds the description for the schema. A type can
// customize decoding by implementing Decodable.
type Decoder struct {
	Problems      *Problems
	nodeByPointer map[any]*Node
	currentKey    string
}

// nonEmptyTagValue is the value of the `must` tag for a string that may not be empty.
const nonEmptyTagValue = "have text"

// Decodable is implemented by types that decode themselves from a Node and provide their own JSON Schema.
type Decodable interface {
	DecodeNode(d *Decoder, n *Node)
	Schema() map[string]any
}

// NewDecoder returns a Decoder that reports errors to problems.
func NewDecoder(problems *Problems) *Decoder {
	return &Decoder{Problems: problems, nodeByPointer: map[any]*Node{}}
}

// NodeOf returns the node from which the value at pointer was decoded, or nil if the file did not set it.
func (d *Decoder) NodeOf(pointer any) *Node { return d.nodeByPointer[pointer] }

// CurrentKey returns the map key, such as "workers", whose value a Decodable is currently decoding.
func (d *Decoder) CurrentKey() string { return d.currentKey }

// Decode decodes n into the value that pointer points to.
func (d *Decoder) Decode(n *Node, pointer any) { d.decodeValue(n, reflect.ValueOf(pointer).Elem(), "") }

// DecodeValue is like Decode, but its error messages name the current key. A Decodable uses it to decode its whole
// value as a scalar.
func (d *Decoder) DecodeValue(n *Node, pointer any) {
	d.decodeValue(n, reflect.ValueOf(pointer).Elem(), d.currentKey)
}

var durationType = reflect.TypeFor[time.Duration]()

// decodeValue decodes n into v. what is the key to name in error messages, such as "duration".
func (d *Decoder) decodeValue(n *Node, v reflect.Value, what string) {
	if v.Kind() == reflect.Pointer {
		if n.Kind == KindNull {
			return
		}
		v.Set(reflect.New(v.Type().Elem()))
		d.decodeValue(n, v.Elem(), what)
		return
	}
	if n.structuredParamValue != nil && isStructured(v.Kind()) {
		n = n.structuredParamValue
	}
	pointer := v.Addr().Interface()
	d.nodeByPointer[pointer] = n
	if own, ok := pointer.(Decodable); ok {
		d.currentKey = what
		own.DecodeNode(d, n)
		return
	}
	switch {
	case v.Type() == durationType:
		if length, ok := d.ReadDuration(n, what); ok {
			v.SetInt(int64(length))
		}
	case v.Kind() == reflect.Struct:
		d.decodeStruct(n, v, what)
	case v.Kind() == reflect.Slice:
		d.decodeList(n, v, what)
	case v.Kind() == reflect.Map:
		d.decodeMap(n, v, what)
	default:
		d.decodeScalar(n, v, what)
	}
}

// isStructured reports whether Go values of a kind are written as YAML lists or maps.
func isStructured(kind reflect.Kind) bool {
	return kind == reflect.Slice || kind == reflect.Map || kind == reflect.Struct
}

func (d *Decoder) decodeStruct(n *Node, v reflect.Value, what string) {
	if !d.ExpectKind(n, KindMap, what, "a map of "+strings.Join(StructYAMLKeys(v.Type()), ", ")) {
		return
	}
	fields := reflect.VisibleFields(v.Type())
	for _, p := range n.MapEntries {
		i := slices.IndexFunc(fields, func(f reflect.StructField) bool { return f.Tag.Get("yaml") == p.Key.Text })
		if i < 0 || fields[i].Tag.Get("yaml") == "" {
			keys := StructYAMLKeys(v.Type())
			hint := SuggestClosestWord(p.Key.Text, keys)
			if section := findSectionContainingKey(p.Key.Text, v.Type()); hint == "" && section != "" {
				hint = " here: it belongs under " + section
			}
			near := SortWordsBySimilarity(p.Key.Text, keys)
			more := ""
			if len(near) < len(keys) {
				more = " (ksim schema lists all)"
			}
			d.Problems.AddAt(p.Key, "unknown key %q%s; %s%s", truncate(p.Key.Text), hint, formatAllowedValues(near), more)
			continue
		}
		field := fields[i]
		d.decodeValue(p.Value, v.FieldByIndex(field.Index), p.Key.Text)
		if field.Tag.Get("must") == nonEmptyTagValue && p.Value.Kind == KindScalar && strings.TrimSpace(p.Value.Text) == "" {
			d.Problems.AddAt(p.Value, "%s is empty: %s", p.Key.Text, field.Tag.Get("doc"))
		}
		if choices := field.Tag.Get("oneof"); choices != "" && p.Value.Kind == KindScalar {
			list := strings.Split(choices, "|")
			if !slices.Contains(list, p.Value.Text) {
				d.Problems.AddAt(p.Value, "%s: %s%s; %s", p.Key.Text, p.Value.Describe(), SuggestClosestWord(p.Value.Text, list), formatAllowedValues(list))
			}
		}
	}
	for _, field := range fields {
		if field.Tag.Get("must") != "" && n.Get(field.Tag.Get("yaml")) == nil {
			d.Problems.AddAt(n, "%s is missing: %s", field.Tag.Get("yaml"), field.Tag.Get("doc"))
		}
	}
}

func formatAllowedValues(words []string) string { return "allowed: " + strings.Join(words, ", ") }

// findSectionContainingKey returns the YAML key of the nested struct in t that has the given key, or "" if there is none.
func findSectionContainingKey(key string, t reflect.Type) string {
	for _, f := range reflect.VisibleFields(t) {
		if inner := f.Type; inner.Kind() == reflect.Struct && slices.Contains(StructYAMLKeys(inner), key) {
			return f.Tag.Get("yaml")
		}
	}
	return ""
}

// StructYAMLKeys returns the YAML keys of a struct type, in field order.
func StructYAMLKeys(t reflect.Type) []string {
	var keys []string
	for _, f := range reflect.VisibleFields(t) {
		if key := f.Tag.Get("yaml"); key != "" {
			keys = append(keys, key)
		}
	}
	return keys
}

func (d *Decoder) decodeList(n *Node, v reflect.Value, what string) {
	if n.Kind == KindNull {
		return
	}
	if !d.ExpectKind(n, KindList, what, "a list") {
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), len(n.Items), len(n.Items)))
	for i, item := range n.Items {
		d.decodeValue(item, v.Index(i), what)
	}
}

// decodeMap decodes a YAML map into a Go map with string keys.
func (d *Decoder) decodeMap(n *Node, v reflect.Value, what string) {
	if n.Kind == KindNull {
		return
	}
	if !d.ExpectKind(n, KindMap, what, "a map") {
		return
	}
	v.Set(reflect.MakeMap(v.Type()))
	for _, p := range n.MapEntries {
		item := reflect.New(v.Type().Elem())
		d.decodeValue(p.Value, item.Elem(), p.Key.Text)
		v.SetMapIndex(reflect.ValueOf(p.Key.Text), item.Elem())
	}
}

func (d *Decoder) decodeScalar(n *Node, v reflect.Value, what string) {
	wanted := map[reflect.Kind]string{reflect.String: "text", reflect.Bool: "true or false", reflect.Int: "a whole number",
		reflect.Int64: "a whole number", reflect.Uint64: "a whole number, 0 or more"}[v.Kind()]
	if !d.ExpectKind(n, KindScalar, what, wanted) {
		return
	}
	ok := true
	switch v.Kind() {
	case reflect.String:
		ok = n.IsText()
		if ok {
			v.SetString(n.Text)
		} else {
			d.Problems.AddAt(n, "%s: %s, want text: put it in quotes", what, n.Describe())
			return
		}
	case reflect.Bool:
		ok = (n.Style == StylePlain || n.HasSubstitutions()) && (n.Text == "true" || n.Text == "false")
		v.SetBool(n.Text == "true")
	case reflect.Int, reflect.Int64:
		i, err := strconv.ParseInt(n.Text, 10, 64)
		ok = err == nil && (n.Style == StylePlain || n.HasSubstitutions())
		if ok {
			v.SetInt(i)
		}
	case reflect.Uint64:
		i, err := strconv.ParseUint(n.Text, 10, 64)
		ok = err == nil && (n.Style == StylePlain || n.HasSubstitutions())
		if ok {
			v.SetUint(i)
		}
	}
	if !ok {
		d.Problems.AddAt(n, "%s: %s, want %s", what, n.Describe(), wanted)
	}
}

// ExpectKind reports whether n has the given kind. If not, it records a problem that names the key (what) and the
// expected form (wanted).
func (d *Decoder) ExpectKind(n *Node, kind YAMLKind, what, wanted string) bool {
	if n.Kind == kind {
		return true
	}
	if wanted == "text" {
		wanted = "text; use | for multi-line text"
	}
	if what == "" {
		d.Problems.AddAt(n, "%s, want %s", n.Describe(), wanted)
	} else {
		d.Problems.AddAt(n, "%s: %s, want %s", what, n.Describe(), wanted)
	}
	return false
}

// ReadDuration decodes a non-negative duration. On failure it records a problem and returns false.
func (d *Decoder) ReadDuration(n *Node, what string) (length time.Duration, ok bool) {
	const wanted = "want a duration such as 90s, 1m30s, 500ms"
	if n.Kind != KindScalar {
		d.Problems.AddAt(n, "%s: %s, %s", what, n.Describe(), wanted)
		return 0, false
	}
	if n.Text == "0" {
		return 0, true
	}
	length, err := time.ParseDuration(n.Text)
	if err != nil {
		d.Problems.AddAt(n, "%s: %s, %s", what, n.Describe(), wanted)
		return 0, false
	}
	if length < 0 {
		d.Problems.AddAt(n, "%s: %s is before the start; times are 0 or later", what, n.Text)
		return 0, false
	}
	return length, true
}

// ScalarAsString returns a string, number or boolean as a string. For any other node it records a problem and returns false.
func (d *Decoder) ScalarAsString(n *Node, what string) (text string, ok bool) {
	if !d.ExpectKind(n, KindScalar, what, "text or a number") {
		return "", false
	}
	return n.Text, true
}

package dump

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"unicode"

	yamlv3 "go.yaml.in/yaml/v3"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

var leadingCommentsPattern = regexp.MustCompile(`\A(\s*#.*\n)+`)

// WithoutLeadingComments blanks out the comment lines at the start of a text, which people also put before JSON. Line numbers
// are preserved.
func WithoutLeadingComments(text []byte) []byte {
	comments := leadingCommentsPattern.Find(text)
	if comments == nil {
		return text
	}
	return append(bytes.Repeat([]byte("\n"), bytes.Count(comments, []byte("\n"))), text[len(comments):]...)
}

// YAMLToJSON converts one YAML document. Unlike the library, it returns an error if another document or object follows, or if
// items of a List overwrite each other.
func YAMLToJSON(text []byte) ([]byte, error) { return yamlToJSON(text, false) }

// yamlToJSON is YAMLToJSON for a whole document or, if isItem is set, for one item of a List.
func yamlToJSON(text []byte, isItem bool) ([]byte, error) {
	encoded, err := yaml.YAMLToJSONStrict(text)
	mayRepeatKeys := err != nil
	if mayRepeatKeys { // Most keys may be given twice, as Helm charts often do.
		encoded, err = yaml.YAMLToJSON(text)
	}
	if err != nil {
		return nil, cmp.Or(findMessageInJSON(text), err)
	}
	inBraces := bytes.HasPrefix(bytes.TrimSpace(WithoutLeadingComments(text)), []byte("{"))
	if err := checkSingleDocument(text, inBraces); err != nil {
		return nil, err
	}
	if mayRepeatKeys {
		if err := findOverwrittenItems(text, isItem); err != nil {
			return nil, err
		}
	}
	if !inBraces {
		return encoded, nil
	}
	decoder := yamlv3.NewDecoder(bytes.NewReader(text))
	for {
		err := decoder.Decode(new(yamlv3.Node))
		if errors.Is(err, io.EOF) {
			return encoded, nil
		}
		if err != nil {
			return nil, cmp.Or(findMessageInJSON(text), err)
		}
	}
}

var (
	// kubectlMessagePattern matches a line that kubectl prints to standard error.
	kubectlMessagePattern = regexp.MustCompile(`(?m)^(Warning: |[Ee]rror[: ]|[IWE]\d{4} ).*`)
	// unindentedJSONPattern matches a JSON object that starts at the beginning of a line.
	unindentedJSONPattern = regexp.MustCompile(`(?m)^\{\s*"`)
)

// findMessageInJSON returns an error if a text is JSON with a message of kubectl, which makes it look like broken YAML. The error has the
// YAML library's format.
func findMessageInJSON(text []byte) error {
	message := kubectlMessagePattern.FindIndex(text)
	if message == nil || !unindentedJSONPattern.Match(text) {
		return nil
	}
	line, _ := positionAt(text, message[0])
	return fmt.Errorf("yaml: line %d: the message %q is not JSON; want only kubectl's standard output, without 2>&1",
		line, bytes.TrimSpace(text[message[0]:message[1]]))
}

// findOverwrittenItems returns an error if a List has "items" twice, or if two of its items have become one mapping because the second
// has lost its dash. The library would keep only the later one. The error has the library's format.
func findOverwrittenItems(text []byte, isItem bool) error {
	var document yamlv3.Node
	if err := yamlv3.Unmarshal(text, &document); err != nil || len(document.Content) == 0 {
		return nil // Whether the syntax is valid is for kubectl's library to decide.
	}
	return findOverwrittenItemsIn(document.Content[0], isItem)
}

// findOverwrittenItemsIn is findOverwrittenItems for a parsed object. It also checks the Lists that are items of a List.
func findOverwrittenItemsIn(object *yamlv3.Node, isItem bool) error {
	if metadata := valuesOfKey(object, "metadata"); isItem && len(metadata) > 1 {
		return fmt.Errorf("yaml: line %d: one item has metadata twice; want it once, and a dash before each item of a List", metadata[1].Line)
	}
	lists := valuesOfKey(object, "items")
	if len(lists) > 1 {
		return fmt.Errorf("yaml: line %d: %w", lists[1].Line, errItemsTwice)
	}
	if len(lists) == 0 || lists[0].Kind != yamlv3.SequenceNode {
		return nil
	}
	for _, item := range lists[0].Content {
		if err := findOverwrittenItemsIn(item, true); err != nil {
			return err
		}
	}
	return nil
}

var errItemsTwice = errors.New("items is given twice; want one list of items")

// FindOverwrittenObjects returns an error if a JSON value would lose objects when it is decoded: because a List has "items" twice, or
// because two objects have become one after the loss of the braces between them. It also checks the items of a List. Other faults are
// left for the decoder to report.
func FindOverwrittenObjects(text []byte) error {
	var object objectHeader
	repeatedKeys, _ := kjson.UnmarshalStrict(text, &object, kjson.DisallowDuplicateFields)
	if err := checkRepeatedKeys(repeatedKeys); err != nil {
		return err
	}
	for i, item := range object.Items {
		if err := FindOverwrittenObjects(item); err != nil {
			return &itemError{number: i + 1, text: item, err: err}
		}
	}
	return nil
}

// checkRepeatedKeys returns an error if one of the repeated keys that kjson.UnmarshalStrict has found in an objectHeader means that objects
// are lost.
func checkRepeatedKeys(repeatedKeys []error) error {
	for _, err := range repeatedKeys {
		var repeated kjson.FieldError
		if !errors.As(err, &repeated) {
			continue
		}
		switch repeated.FieldPath() {
		case "items":
			return errItemsTwice
		case "metadata":
			return errors.New("one object has metadata twice; want it once, and braces around each object")
		}
	}
	return nil
}

// CheckListKeys returns an error if a List in JSON has objects under a key other than "items", such as a misspelled one. Those objects
// would not be read. Other unknown keys are allowed, because in YAML a message of kubectl can look like one.
func CheckListKeys(list []byte) error {
	var values map[string]holdsObjects
	_ = json.Unmarshal(list, &values)                      // Invalid JSON is for the caller to report.
	for _, key := range slices.Sorted(maps.Keys(values)) { // any order: the keys are sorted
		if key != "items" && bool(values[key]) {
			return fmt.Errorf("the List has objects under the key %q; want them under items", key)
		}
	}
	return nil
}

// holdsObjects records whether a JSON value is an array that begins with an object. It keeps no copy of the value, which can be huge.
type holdsObjects bool

// UnmarshalJSON implements json.Unmarshaler.
func (h *holdsObjects) UnmarshalJSON(text []byte) error {
	elements, isArray := bytes.CutPrefix(text, []byte("["))
	*h = holdsObjects(isArray && bytes.HasPrefix(bytes.TrimSpace(elements), []byte("{")))
	return nil
}

// valuesOfKey returns each value that a mapping has for a key, with the line of the key. It returns nil for other nodes.
func valuesOfKey(mapping *yamlv3.Node, key string) []yamlv3.Node {
	if mapping.Kind != yamlv3.MappingNode {
		return nil
	}
	var values []yamlv3.Node
	for pair := range slices.Chunk(mapping.Content, 2) {
		if pair[0].Value == key {
			value := *pair[1]
			value.Line = pair[0].Line
			values = append(values, value)
		}
	}
	return values
}

// checkSingleDocument returns an error if the YAML library would drop a part of a text: a document that does not follow a plain
// "---" line, or the first of two objects that nothing separates. The error has the library's format.
func checkSingleDocument(text []byte, inBraces bool) error {
	var number, apiVersions, kinds, secondObjectLine int
	var hasContent, hasEnded bool
	for line := range bytes.Lines(text) {
		number++
		content := bytes.TrimSpace(line)
		switch {
		case len(content) == 0 || content[0] == '#' || line[0] == '%':
			continue
		case startsWithMarker(line, "..."):
			hasEnded = true
		case hasContent && startsWithMarker(line, "---"):
			return fmt.Errorf("yaml: line %d: invalid document separator; want only a comment after ---, and the document on the next line",
				number)
		case hasEnded:
			return fmt.Errorf("yaml: line %d: text follows the end of the document; want a line with --- before it", number)
		case bytes.HasPrefix(line, []byte("apiVersion:")):
			apiVersions++
		case bytes.HasPrefix(line, []byte("kind:")):
			kinds++
		}
		hasContent = true
		if secondObjectLine == 0 && max(apiVersions, kinds) > 1 {
			secondObjectLine = number
		}
	}
	if !inBraces && min(apiVersions, kinds) > 1 {
		return fmt.Errorf("yaml: line %d: apiVersion and kind are given twice; want a line with --- between two objects", secondObjectLine)
	}
	return nil
}

// startsWithMarker reports whether a line starts with one of YAML's document markers, "---" or "...".
func startsWithMarker(line []byte, marker string) bool {
	rest, found := bytes.CutPrefix(line, []byte(marker))
	return found && (len(rest) == 0 || unicode.IsSpace(rune(rest[0])))
}

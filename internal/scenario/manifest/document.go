package manifest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"

	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
)

// Object is a Kubernetes object as written in a manifest, before defaulting or merging. It is immutable.
type Object struct {
	APIVersion, Kind string
	Namespace, Name  string // Namespace is empty if the manifest has none
	File             string
	Line             int    // the line in File at which the object begins; 0 if ksim has generated the manifest
	HelmSource       string // the template that Helm's "# Source:" comment names
	JSON             []byte

	annotations    map[string]any
	document       *document
	itemPath       string // the path of an item within its List, such as items[2]; empty for a whole document
	isClusterState bool
}

// Location returns the object's file and line, as in chart.yaml:12, or only the file if there is no line.
func (o *Object) Location() string {
	if o.Line == 0 {
		return o.File
	}
	return o.File + ":" + strconv.Itoa(o.Line)
}

// ParseWithPositions parses the object again, with the positions that error messages need. The positions are relative to text, the
// object's YAML document, which begins after linesBefore lines of the file. root is nil if the positions are unknown.
func (o *Object) ParseWithPositions() (root *source.Node, text string, linesBefore int) {
	if o.Line == 0 {
		return nil, "", 0
	}
	d := o.document
	root = source.ParseManifest(d.text, &source.Problems{})
	if root != nil && o.itemPath != "" {
		root = root.FindByFieldPath(o.itemPath)
	}
	return root, string(d.text), d.linesBefore
}

// Content returns a copy of the object's fields.
func (o *Object) Content() map[string]any { return decodeJSON(o.JSON) }

// decodeJSON decodes an object that this package has encoded.
func decodeJSON(text []byte) map[string]any {
	var content map[string]any
	_ = kjson.UnmarshalCaseSensitivePreserveInts(text, &content) // cannot fail: the text was encoded from a map
	return content
}

// encodeJSON encodes an API object, or what was decoded from JSON.
func encodeJSON(value any) []byte {
	text, _ := json.Marshal(value) // cannot fail for these values
	return text
}

func (o *Object) gvk() schema.GroupVersionKind {
	return schema.FromAPIVersionAndKind(o.APIVersion, o.Kind)
}

func (o *Object) isNode() bool { return o.Kind == "Node" && o.APIVersion == "v1" }

func (o *Object) annotation(key string) string {
	value, _ := o.annotations[key].(string)
	return value
}

// document is the text between two "---" lines of a file.
type document struct {
	file        string
	separator   []byte // the "---" line before the document; empty at the start of a file
	text        []byte
	linesBefore int

	objects   []*Object
	err       error
	errorLine int

	isAllClusterState        bool // the document is output of kubectl get, which package dump parses instead
	hasNodes, hasRunningPods bool
	hasPlacedPodsWithoutUID  bool
}

// splitDocuments splits a file at its "---" lines.
func splitDocuments(file string, data []byte) []*document {
	current := &document{file: file}
	all := []*document{current}
	start, offset, lines := 0, 0, 0
	for line := range bytes.Lines(data) {
		lines++
		if isSeparator(line) {
			current.text = data[start:offset]
			current = &document{file: file, separator: line, linesBefore: lines}
			all = append(all, current)
			start = offset + len(line)
		}
		offset += len(line)
	}
	current.text = data[start:]
	return all
}

func isSeparator(line []byte) bool {
	rest, found := bytes.CutPrefix(line, []byte("---"))
	return found && isBlankOrComment(rest)
}

func isBlankOrComment(line []byte) bool {
	line = bytes.TrimSpace(line)
	return len(line) == 0 || line[0] == '#'
}

// preamble returns the line number in the file at which the document's content begins, after blank lines and comments. It
// also returns the template named in Helm's "# Source:" comment, if there is one.
func (d *document) preamble() (firstLine int, helmSource string) {
	firstLine = d.linesBefore + 1
	for line := range bytes.Lines(d.text) {
		if !isBlankOrComment(line) {
			break
		}
		if template, found := bytes.CutPrefix(line, []byte("# Source: ")); found && helmSource == "" {
			helmSource = string(bytes.TrimSpace(template))
		}
		firstLine++
	}
	return firstLine, helmSource
}

// jsonStartPattern matches the start of a JSON object. It requires a quoted key, because YAML can also start with a brace.
var jsonStartPattern = regexp.MustCompile(`^\s*\{\s*"`)

// parse parses the document and records its objects or its first error.
func (d *document) parse() {
	line, helmSource := d.preamble()
	if text := dump.WithoutLeadingComments(d.text); jsonStartPattern.Match(text) && d.parseJSON(text, helmSource) {
		return
	}
	text, err := dump.YAMLToJSON(d.text)
	if err != nil {
		d.setSyntaxError(err, line)
		return
	}
	d.addValue(text, Object{Line: line, HelmSource: helmSource})
}

// parseJSON reads a sequence of JSON objects. It returns false if the text is not valid JSON; it may still be valid YAML.
func (d *document) parseJSON(text []byte, helmSource string) bool {
	var values []json.RawMessage
	var lines []int
	line, counted := d.linesBefore+1, 0
	decoder := json.NewDecoder(bytes.NewReader(text))
	for decoder.More() {
		var value json.RawMessage
		if decoder.Decode(&value) != nil {
			return false
		}
		start := int(decoder.InputOffset()) - len(value)
		line += bytes.Count(text[counted:start], []byte("\n"))
		counted = start
		values = append(values, value)
		lines = append(lines, line)
	}
	if rest := bytes.TrimSpace(text[decoder.InputOffset():]); len(rest) > 0 { // decoder.More also returns false at a stray closing brace or bracket
		line += bytes.Count(text[counted:bytes.LastIndex(text, rest)], []byte("\n"))
		d.fail(line, fmt.Errorf("invalid JSON: this %c closes nothing", rest[0]))
		return true
	}
	for i, value := range values {
		if err := dump.FindOverwrittenObjects(value); err != nil {
			d.fail(lines[i], err)
			return true
		}
	}
	if len(values) == 1 {
		d.addValue(values[0], Object{Line: lines[0], HelmSource: helmSource})
		return true
	}
	for i, value := range values {
		own := &document{file: d.file, text: value, linesBefore: lines[i] - 1}
		own.addValue(value, Object{Line: lines[i], HelmSource: helmSource})
		d.objects = append(d.objects, own.objects...)
		d.fail(own.errorLine, own.err)
	}
	return true
}

var yamlErrorPattern = regexp.MustCompile(`^yaml: line (\d+): (.*)$`)

func (d *document) setSyntaxError(err error, line int) {
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	if found := yamlErrorPattern.FindStringSubmatch(err.Error()); found != nil {
		within, _ := strconv.Atoi(found[1]) // the pattern matches only digits
		line = d.linesBefore + within
		message = found[2]
	}
	if bytes.Contains(d.text, []byte("{{")) {
		message += "; if this is a template, render it first"
	}
	d.fail(line, errors.New(message))
}

// fail records the first error in the document.
func (d *document) fail(line int, err error) {
	if d.err == nil {
		d.err = err
		d.errorLine = line
	}
}

var errNotKubernetesObject = errors.New("apiVersion and kind are missing; want Kubernetes objects")

// addValue adds the JSON-encoded object, or its items if it is a List. The argument "at" supplies the object's Line and HelmSource.
func (d *document) addValue(text []byte, at Object) {
	var value any
	if err := kjson.UnmarshalCaseSensitivePreserveInts(text, &value); err != nil {
		d.fail(at.Line, err)
		return
	}
	fields, isMap := value.(map[string]any)
	// Helm prints the name and digest of a chart from an OCI registry before its manifests.
	isPullMessage := fields["Pulled"] != nil && fields["kind"] == nil
	if value == nil || isMap && len(fields) == 0 || isPullMessage {
		return
	}
	var root *source.Node
	if isList(fields) {
		root = source.ParseManifest(d.text, &source.Problems{})
	}
	d.addObject(value, at, root)
}

func isList(fields map[string]any) bool {
	kind, _ := fields["kind"].(string)
	_, hasItems := fields["items"]
	return kind == "List" || strings.HasSuffix(kind, "List") && hasItems
}

// addObject adds an object or the items of a List. root has the positions of the document's items, if they are known.
func (d *document) addObject(value any, at Object, root *source.Node) {
	fields, _ := value.(map[string]any)
	at.APIVersion, _ = fields["apiVersion"].(string)
	at.Kind, _ = fields["kind"].(string)
	switch {
	case at.APIVersion == "" && at.Kind == "":
		d.fail(at.Line, errNotKubernetesObject)
	case at.APIVersion == "" || at.Kind == "":
		d.fail(at.Line, errors.New("apiVersion or kind is missing; want a Kubernetes object"))
	case isList(fields):
		d.addItems(fields, at, root)
	default:
		metadata, _ := fields["metadata"].(map[string]any)
		at.Name, _ = metadata["name"].(string)
		var isText bool
		at.Namespace, isText = metadata["namespace"].(string)
		if !isText && metadata["namespace"] != nil {
			d.fail(at.Line, fmt.Errorf("metadata.namespace: %v is not a string; put the name in quotes", metadata["namespace"]))
		}
		at.annotations, _ = metadata["annotations"].(map[string]any)
		at.File = d.file
		at.JSON = encodeJSON(fields)
		at.document = d
		d.objects = append(d.objects, &at)
	}
}

func (d *document) addItems(list map[string]any, at Object, root *source.Node) {
	if err := dump.CheckListKeys(encodeJSON(list)); err != nil {
		d.fail(at.Line, err)
		return
	}
	items, isSequence := list["items"].([]any)
	if !isSequence && list["items"] != nil {
		d.fail(at.Line, errors.New("items: want a list of Kubernetes objects"))
	}
	for i, item := range items {
		api.SetListItemKind(list, item)
		itemAt := at
		itemAt.itemPath = strings.TrimPrefix(fmt.Sprintf("%s.items[%d]", at.itemPath, i), ".")
		if root != nil {
			itemAt.Line = d.linesBefore + root.FindByFieldPath(itemAt.itemPath).Line
		}
		if item != nil {
			d.addObject(item, itemAt, root)
		}
	}
}

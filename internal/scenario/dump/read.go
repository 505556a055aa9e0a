package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	kjson "sigs.k8s.io/json"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
)

// File is a YAML or JSON file that contains objects of a cluster.
type File struct {
	Name string
	Data []byte
}

// rawObject is a Kubernetes object from a file, converted to JSON but not yet decoded.
type rawObject struct {
	objectHeader
	raw   []byte
	chunk *fileChunk // the piece of the file that contains the object
}

// wrapError prefixes an error with the object's kind and name.
func (o *rawObject) wrapError(err error) error {
	key := api.Key{Namespace: o.Metadata.Namespace, Name: o.Metadata.Name}
	return fmt.Errorf("%s %s: %w", strings.ToLower(o.Kind), key, err)
}

// line returns the 1-based line of its file at which the object begins. For an item of a YAML List that does not have kubectl's
// format, it is the first line of the List.
func (o *rawObject) line() int {
	text := WithoutLeadingComments(o.chunk.text)
	offset := bytes.Index(text, o.raw) // if the file is JSON, o.raw appears in it verbatim
	if offset < 0 {
		offset = len(text) - len(bytes.TrimLeft(text, " \t\r\n"))
	}
	return max(o.chunk.line+bytes.Count(text[:offset], []byte("\n"))+1, 1)
}

// decodeError returns the error for an object that cannot be decoded, with its file and line. For an etcd snapshot it omits the
// position, which would refer to text that ksim generated.
func (d *Dump) decodeError(o *rawObject, err error) error {
	if d.fromSnapshot {
		return o.wrapError(err)
	}
	problems := &source.Problems{File: o.chunk.file}
	problems.Add(o.line(), 1, "%v", o.wrapError(err))
	return problems
}

// objectHeader holds the fields that identify any Kubernetes object. Items is set only for a List.
type objectHeader struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name              string `json:"name"`
		Namespace         string `json:"namespace"`
		CreationTimestamp string `json:"creationTimestamp"`
	} `json:"metadata"`
	Items []json.RawMessage `json:"items"`
}

// fileChunk is a piece of a file that can be parsed independently: a YAML document or one item of a List.
type fileChunk struct {
	file          string
	inFolder      bool         // true if the file came from a directory or archive
	line          int          // zero-based line number at which the chunk starts
	listHeader    objectHeader // header of the List that contains the chunk, if any
	wholeList     *fileChunk   // the document of that List
	whyIncomplete string       // why objects seem to be missing from the document; set only for a whole document and for its first item
	text          []byte
	parsedObjects []rawObject
	pages         []listPage // the Lists in the chunk; a List that is split into items is recorded with its first item
	err           error
}

// readAll returns the objects in all files, in order. It parses the chunks through the "each" callback, which may run them in parallel. All
// parse errors are returned in one *source.Problems, except in a directory or archive, where unrelated files are ignored and damaged ones
// are skipped.
func readAll(files []File, each func(n int, do func(i int))) ([]rawObject, []SkippedFile, error) {
	var parts []*fileChunk
	for _, f := range files {
		parts = append(parts, splitFile(f)...)
	}
	each(len(parts), func(i int) { parts[i].parsedObjects, parts[i].err = parts[i].parseObjects() })
	parts = joinItemsWithAliases(parts)
	var skipped []SkippedFile
	var wrong source.Problems
	for _, p := range parts {
		if why := WhyUnreadable(bytes.TrimSpace(p.text)); why != "" && p.inFolder {
			skipped = addSkippedFile(skipped, p.file, why)
		}
		if p.err == nil || p.isNonKubernetesDocument() {
			continue
		}
		line, column, message := splitParseError(p.err)
		if p.inFolder {
			skipped = addSkippedFile(skipped, p.file, fmt.Sprintf("line %d: %s", max(p.line+line, 1), message))
			continue
		}
		problems := &source.Problems{File: p.file}
		problems.Add(p.line+line, column, "%s", message)
		wrong.Merge(problems)
	}
	var all []rawObject
	for _, p := range parts {
		if isSkipped(skipped, p.file) {
			continue
		}
		if p.whyIncomplete != "" {
			skipped = addSkippedFile(skipped, "part of "+p.file, p.whyIncomplete)
		}
		for _, o := range p.parsedObjects {
			o.chunk = p
			all = append(all, o)
		}
	}
	return all, addUnfinishedLists(skipped, parts), wrong.Err()
}

// isNonKubernetesDocument reports whether a chunk of a directory or archive is valid YAML or JSON that is not meant to be a
// Kubernetes object.
func (c *fileChunk) isNonKubernetesDocument() bool {
	if !c.inFolder || !errors.Is(c.err, errNoObject) {
		return false
	}
	return c.listHeader.APIVersion == "" && !objectStartPattern.Match(c.text)
}

// objectStartPattern matches text whose first key is apiVersion, as in the objects that kubectl prints.
var objectStartPattern = regexp.MustCompile(`^\s*(\{\s*)?"?apiVersion"?\s*:`)

// jsonStartPattern matches the start of a JSON object. It requires a quoted key, because YAML can also start with a
// brace.
var jsonStartPattern = regexp.MustCompile(`^\s*\{\s*"`)

var documentSeparator = regexp.MustCompile(`(?m)^---[ \t]*(#.*)?\r?$`)

// splitFile splits a file into its YAML documents, and splits Lists in kubectl's format into their items.
func splitFile(f File) []*fileChunk {
	data := withoutTrailers(withoutLogs(bytes.TrimPrefix(f.Data, []byte("\ufeff"))))
	// try the cheap substring test first, since files can be 60 MiB
	hasSeparators := bytes.HasPrefix(data, []byte("---")) || bytes.Contains(data, []byte("\n---"))
	if !hasSeparators && jsonStartPattern.Match(data) {
		return []*fileChunk{{file: f.Name, text: data}}
	}
	var parts []*fileChunk
	name, folder := f.Name, false
	start, line := 0, 0
	cuts := [][]int{}
	if hasSeparators {
		cuts = documentSeparator.FindAllIndex(data, -1)
	}
	for _, cut := range append(cuts, []int{len(data), len(data)}) {
		document := data[start:cut[0]]
		whole := &fileChunk{file: name, inFolder: folder, line: line, text: document}
		items := splitListItems(document)
		isList := items != nil || bytes.Contains(document, []byte("\nitems: []"))
		if message := findKubectlError(document, isList); message != "" {
			whole.whyIncomplete = "kubectl could not list it: " + message
		}
		if items != nil {
			if list := items[0].listHeader; list.APIVersion != "" && list.Kind == "" { // kubectl prints the kind after the items.
				whole.whyIncomplete = `the List lacks its line "kind: List", so it seems to be cut off`
			}
			items[0].whyIncomplete = whole.whyIncomplete
			for _, item := range items {
				item.file, item.inFolder, item.line, item.wholeList = name, folder, line+item.line, whole
				parts = append(parts, &item)
			}
		} else {
			parts = append(parts, whole)
		}
		line += bytes.Count(data[start:cut[1]], []byte("\n"))
		if file, begins := strings.CutPrefix(string(data[cut[0]:cut[1]]), fileHeaderPrefix); begins {
			name = path.Join(f.Name, file)
			folder = true
			line = -1
		}
		start = cut[1]
	}
	return parts
}

// splitListItems splits one or more Lists in kubectl's YAML format, where each item starts with an unindented dash. It returns nil
// for any other document, and for one with further content, which must not be dropped.
func splitListItems(document []byte) []fileChunk {
	var items []fileChunk
	var list objectHeader
	var page listPage
	begin, within := -1, false
	isItemCutOff := false // a line other than "metadata:" has ended an item, so no indented line may follow
	end := func(at int) {
		if begin >= 0 {
			text := bytes.Clone(document[begin:at])
			text[0] = ' ' // blank out the item's leading dash
			items[len(items)-1].text = text
		}
		begin = -1
	}
	for at, line := 0, 0; at < len(document); line++ {
		next := at + bytes.IndexByte(document[at:], '\n') + 1
		if next == at {
			next = len(document)
		}
		switch text := document[at:next]; {
		case bytes.HasPrefix(text, []byte("- ")), string(bytes.TrimRight(text, "\r\n")) == "-":
			if !within {
				return nil // a top-level sequence that is not under "items"
			}
			end(at)
			items, begin = append(items, fileChunk{line: line}), at
		case text[0] == ' ':
			if (within || isItemCutOff) && begin < 0 && len(bytes.TrimSpace(WithoutLeadingComments(text))) > 0 {
				return nil // The items are indented, or a message has ended up inside one.
			}
			if begin < 0 {
				page.readMetadataLine(text)
			}
		case text[0] != '\n' && text[0] != '#' && text[0] != '\r':
			isItemCutOff = (isItemCutOff || begin >= 0) && !bytes.HasPrefix(text, []byte("metadata:"))
			end(at)
			page.readInlineMetadata(text)
			var isOtherContent bool
			if within, isOtherContent = list.readListLine(text); isOtherContent {
				return nil // parseObjects reads the whole document, or reports the error.
			}
		}
		at = next
	}
	end(len(document))
	for i := range items {
		items[i].listHeader = list
	}
	if len(items) > 0 {
		page.kind = list.Kind
		items[0].pages = []listPage{page}
	}
	return items
}

// readListLine reads an unindented line of one or more Lists into their header. beginsItems is true for the line "items:". isOtherContent is
// true if the line belongs to objects outside the items. Prose is ignored, because 2>&1 and ssh put all kinds of messages into a dump.
func (h *objectHeader) readListLine(line []byte) (beginsItems, isOtherContent bool) {
	key, value := splitKeyAndValue(line)
	switch key {
	case "items":
		return value == "", strings.HasPrefix(value, "[") && value != "[]"
	case "kind":
		if h.Kind != "" && h.Kind != value {
			h.Kind = "List" // The Lists differ, so each item must have a kind of its own.
		} else {
			h.Kind = value
		}
		return false, !strings.HasSuffix(value, "List")
	case "apiVersion":
		h.APIVersion = value
	}
	return false, key == "spec" || strings.HasPrefix(key, "{") || startsWithMarker(line, "---") || bytes.HasPrefix(line, logsBeginMarker[1:])
}

// splitKeyAndValue splits a line of YAML such as `kind: "List" # comment`. The value has no quotes and no comment.
func splitKeyAndValue(line []byte) (key, value string) {
	key, value, _ = strings.Cut(strings.TrimSpace(strings.TrimPrefix(string(line), "\ufeff")), ":")
	value, _, _ = strings.Cut(value, " #")
	return key, strings.Trim(value, ` "'`)
}

// findKubectlError returns a line of a document in which kubectl says that it could not list some objects, or "". Without
// anyErrorCounts, only known messages count, because "error" could be a key of the document.
func findKubectlError(document []byte, anyErrorCounts bool) string {
	starts := []string{"Error from server", "error: You must be logged in", "Unable to connect to the server", "The connection to the server"}
	if anyErrorCounts {
		starts = append(starts, "error: ")
	}
	for _, start := range starts {
		for at := 0; ; {
			next := bytes.Index(document[at:], []byte(start))
			if next < 0 {
				break
			}
			begin := at + next
			at = endOfLine(document, begin)
			line := strings.TrimSpace(string(document[begin:at]))
			isAboutOneObject := strings.Contains(line, "(NotFound)") && !strings.Contains(line, "Unable to list")
			if (begin == 0 || document[begin-1] == '\n') && !isAboutOneObject {
				return line
			}
		}
	}
	return ""
}

// joinItemsWithAliases replaces the parsed items of a List with the List as a whole, if one of them refers to an anchor in another. kubectl
// writes no aliases, but PyYAML does.
func joinItemsWithAliases(parts []*fileChunk) []*fileChunk {
	needsWhole := map[*fileChunk]bool{}
	for _, p := range parts {
		if p.wholeList != nil && p.err != nil && strings.Contains(p.err.Error(), "unknown anchor") {
			needsWhole[p.wholeList] = true
		}
	}
	var joined []*fileChunk
	for i, p := range parts {
		switch whole := p.wholeList; {
		case !needsWhole[whole]:
			joined = append(joined, p)
		case i == 0 || parts[i-1].wholeList != whole:
			whole.parsedObjects, whole.err = whole.parseObjects()
			joined = append(joined, whole)
		}
	}
	return joined
}

// parseObjects parses the chunk and returns its objects, expanding Lists into their items.
func (c *fileChunk) parseObjects() ([]rawObject, error) {
	text := WithoutLeadingComments(c.text)
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, nil
	}
	if at := bytes.Index(text, logsBeginMarker); at >= 0 { // withoutLogs has removed all complete logs, so this one is truncated
		return nil, fmt.Errorf("yaml: line %d: these logs have no END line; want the complete and unedited output of kubectl",
			bytes.Count(text[:at+1], []byte("\n"))+1)
	}
	isJSON := jsonStartPattern.Match(text)
	if !isJSON {
		encoded, err := yamlToJSON(text, c.wholeList != nil)
		if err != nil && wrappedJSONPattern.Match(text) {
			return nil, locateJSONError(text, 0)
		}
		if err != nil {
			return nil, err
		}
		text = encoded
	}
	var all []rawObject
	documents := json.NewDecoder(bytes.NewReader(text))
	for {
		var raw json.RawMessage
		start := int(documents.InputOffset())
		err := documents.Decode(&raw)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, locateJSONError(text, start)
		}
		found, err := c.flattenList(raw, &c.listHeader)
		var wrongItem *itemError
		if errors.As(err, &wrongItem) && isJSON {
			wrongItem.line, wrongItem.column = positionAt(text, start+bytes.Index(text[start:], wrongItem.text))
		}
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
}

// wrappedJSONPattern matches the start of JSON objects that somebody has enclosed in further braces.
var wrappedJSONPattern = regexp.MustCompile(`^\s*\{\s*\{\s*"`)

// jsonError is a syntax error in JSON.
type jsonError struct {
	line    int // 1-based, within the chunk
	column  int // 1-based, in characters
	message string
}

func (e *jsonError) Error() string {
	return "invalid JSON: " + e.message + "; want the complete and unedited output of kubectl"
}

// locateJSONError returns the syntax error in the JSON value that begins at an offset in text.
func locateJSONError(text []byte, start int) error {
	var syntax *json.SyntaxError
	err := json.Unmarshal(text[start:], new(json.RawMessage))
	if !errors.As(err, &syntax) {
		return errNoObject
	}
	line, column := positionAt(text, start+max(int(syntax.Offset)-1, 0))
	return &jsonError{line: line, column: column, message: syntax.Error()}
}

// positionAt returns the 1-based line and column of a byte offset in text. The column counts characters.
func positionAt(text []byte, offset int) (line, column int) {
	before := text[:offset]
	lineStart := bytes.LastIndexByte(before, '\n') + 1
	return bytes.Count(before, []byte("\n")) + 1, utf8.RuneCount(before[lineStart:]) + 1
}

// itemError reports an item of a List that is not a Kubernetes object.
type itemError struct {
	number       int    // 1-based
	text         []byte // the item as JSON
	line, column int    // 1-based, within the chunk; 0 if the List was converted from YAML
	err          error
}

func (e *itemError) Error() string { return fmt.Sprintf("item %d of the List: %v", e.number, e.err) }

func (e *itemError) Unwrap() error { return e.err }

var errNoObject = errors.New("want Kubernetes objects, as kubectl get -o yaml prints them")

// flattenList returns the object in raw, or its items if it is a List. Items of a typed list, such as PodList, may omit
// their kind. It adds each List to c.pages.
func (c *fileChunk) flattenList(raw json.RawMessage, list *objectHeader) ([]rawObject, error) {
	if string(raw) == "null" { // the document contains only comments
		return nil, nil
	}
	one := rawObject{raw: raw}
	repeatedKeys, err := kjson.UnmarshalStrict(raw, &one.objectHeader, kjson.DisallowDuplicateFields)
	if err := checkRepeatedKeys(repeatedKeys); err != nil {
		return nil, err
	}
	var wrong *json.UnmarshalTypeError
	// a custom resource may have its own field named "items"
	if one.Metadata.Name != "" && !strings.HasSuffix(one.Kind, "List") {
		one.Items = nil
		if errors.As(err, &wrong) && wrong.Field == "items" {
			err = nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s", errNoObject, strings.TrimPrefix(err.Error(), "json: "))
	}
	if strings.HasSuffix(one.Kind, "List") && one.Metadata.Name == "" {
		if err := CheckListKeys(raw); err != nil {
			return nil, err
		}
	}
	if one.Items == nil {
		if kind, typed := strings.CutSuffix(list.Kind, "List"); typed && kind != "" && one.Kind == "" {
			one.Kind, one.APIVersion = kind, list.APIVersion
		}
		if one.Kind == "" || one.APIVersion == "" {
			return nil, fmt.Errorf("%w: apiVersion or kind is missing", errNoObject)
		}
		if strings.HasSuffix(one.Kind, "List") && one.Metadata.Name == "" { // an empty List
			return nil, nil
		}
		return []rawObject{one}, nil
	}
	c.pages = append(c.pages, parseListPage(one.Kind, raw))
	var all []rawObject
	for i, item := range one.Items {
		found, err := c.flattenList(item, &one.objectHeader)
		if err != nil {
			return nil, &itemError{number: i + 1, text: item, err: err}
		}
		all = append(all, found...)
	}
	return all, nil
}

var yamlErrorPattern = regexp.MustCompile(`^(?:error converting YAML to JSON: )?yaml: (?:line (\d+): )?(.*)$`)

// splitParseError splits an error of parseObjects into a 1-based position and a message. The column is 1 for YAML, whose
// parser reports only lines.
func splitParseError(err error) (line, column int, message string) {
	if invalid, ok := errors.AsType[*jsonError](err); ok {
		return invalid.line, invalid.column, invalid.Error()
	}
	if wrongItem, ok := errors.AsType[*itemError](err); ok {
		return max(wrongItem.line, 1), max(wrongItem.column, 1), wrongItem.Error()
	}
	found := yamlErrorPattern.FindStringSubmatch(err.Error())
	if found == nil {
		return 1, 1, err.Error()
	}
	line, _ = strconv.Atoi(found[1])
	if line == 0 {
		line = 1
	}
	return line, 1, found[2]
}

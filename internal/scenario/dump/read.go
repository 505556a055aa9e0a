package dump

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"

	"sigs.k8s.io/yaml"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
)

// File is a file with objects of a cluster, YAML or JSON.
type File struct {
	Name string
	Data []byte
}

// object is an object as it stands in a file, in JSON.
type object struct {
	head
	raw []byte
}

// failed says which object an error is about.
func (o *object) failed(err error) error {
	key := api.Key{Namespace: o.Metadata.Namespace, Name: o.Metadata.Name}
	return fmt.Errorf("%s %s: %w", strings.ToLower(o.Kind), key, err)
}

// head is what all objects have; items is that of a List.
type head struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name              string `json:"name"`
		Namespace         string `json:"namespace"`
		CreationTimestamp string `json:"creationTimestamp"`
	} `json:"metadata"`
	Items []json.RawMessage `json:"items"`
}

// part is one object, or one document, of a file: what can be read on its own.
type part struct {
	file   string
	folder bool // the file is one of a folder
	line   int  // that it begins in, from 0
	list   head // that it is an item of
	text   []byte
	found  []object
	err    error
}

// readAll returns the objects of all files, in their order. Each part of a file is read on its own: each calls do for
// every number below n, one after the other or side by side. Errors: a *source.Problems with all that cannot be read.
// A folder may hold other files, and a broken one: it is left out, and notes say so.
func readAll(files []File, notes *notes, each func(n int, do func(i int))) ([]object, error) {
	var parts []*part
	for _, f := range files {
		parts = append(parts, split(f)...)
	}
	each(len(parts), func(i int) { parts[i].found, parts[i].err = parts[i].read() })
	var all []object
	var wrong source.Problems
	for _, p := range parts {
		all = append(all, p.found...)
		if p.err == nil || p.folder && errors.Is(p.err, errNoObject) {
			continue
		}
		line, message := placeOf(p.err)
		if p.folder {
			notes.add("files that cannot be read are left out (%s)", fmt.Sprintf("%s:%d: %s", p.file, p.line+line, message))
			continue
		}
		problems := &source.Problems{File: p.file}
		problems.Add(p.line+line, 1, "%s", message)
		wrong.Merge(problems)
	}
	return all, wrong.Err()
}

// inJSON matches a text that begins as JSON does. YAML may have braces, too.
var inJSON = regexp.MustCompile(`^\s*\{\s*"`)

var separator = regexp.MustCompile(`(?m)^---[ \t]*(#.*)?$`)

// split cuts a file into its documents, and a List as kubectl prints it into its items.
func split(f File) []*part {
	data := withoutLogs(bytes.TrimPrefix(f.Data, []byte("\ufeff")))
	if inJSON.Match(data) {
		return []*part{{file: f.Name, text: data}}
	}
	var parts []*part
	name, folder := f.Name, false
	start, line := 0, 0
	cuts := [][]int{}
	if bytes.HasPrefix(data, []byte("---")) || bytes.Contains(data, []byte("\n---")) { // files may have 60 MiB
		cuts = separator.FindAllIndex(data, -1)
	}
	for _, cut := range append(cuts, []int{len(data), len(data)}) {
		document := data[start:cut[0]]
		if items := itemsOf(document); items != nil {
			for _, p := range items {
				parts = append(parts, &part{file: name, folder: folder, line: line + p.line, list: p.list, text: p.text})
			}
		} else {
			parts = append(parts, &part{file: name, folder: folder, line: line, text: document})
		}
		line += bytes.Count(data[start:cut[1]], []byte("\n"))
		if file, begins := strings.CutPrefix(string(data[cut[0]:cut[1]]), fileBegins); begins {
			name, folder, line = path.Join(f.Name, file), true, -1
		}
		start = cut[1]
	}
	return parts
}

// itemsOf returns the items of a List as kubectl prints it, where each begins with a dash at the edge; nil: the
// document is something else.
func itemsOf(document []byte) []part {
	var items []part
	var list head
	begin, within := -1, false
	end := func(at int) {
		if begin >= 0 {
			text := bytes.Clone(document[begin:at])
			text[0] = ' ' // the dash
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
		case bytes.HasPrefix(text, []byte("- ")):
			if !within {
				return nil // a list without a name
			}
			end(at)
			items, begin = append(items, part{line: line}), at
		case text[0] != ' ' && text[0] != '\n' && text[0] != '#' && text[0] != '\r':
			end(at)
			key, value, _ := strings.Cut(strings.TrimSpace(string(text)), ":")
			within = key == "items" && value == ""
			switch key {
			case "kind":
				list.Kind = strings.TrimSpace(value)
			case "apiVersion":
				list.APIVersion = strings.TrimSpace(value)
			}
		}
		at = next
	}
	end(len(document))
	for i := range items {
		items[i].list = list
	}
	return items
}

// read reads the objects of a part, those of Lists one by one.
func (p *part) read() ([]object, error) {
	text := bytes.TrimSpace(p.text)
	if len(text) == 0 {
		return nil, nil
	}
	if !inJSON.Match(text) {
		encoded, err := yaml.YAMLToJSON(p.text)
		if err != nil {
			return nil, err
		}
		text = encoded
	}
	var all []object
	documents := json.NewDecoder(bytes.NewReader(text))
	for documents.More() {
		var raw json.RawMessage
		if err := documents.Decode(&raw); err != nil {
			return nil, err
		}
		found, err := flat(raw, &p.list)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

var errNoObject = errors.New("want Kubernetes objects, as kubectl get -o yaml prints them")

// flat returns an object, or those of a List. The items of a PodList may leave out that they are Pods.
func flat(raw json.RawMessage, list *head) ([]object, error) {
	if string(raw) == "null" { // a document of comments
		return nil, nil
	}
	one := object{raw: raw}
	err := json.Unmarshal(raw, &one.head)
	var wrong *json.UnmarshalTypeError
	if one.Metadata.Name != "" && !strings.HasSuffix(one.Kind, "List") { // a custom resource may have a field "items"
		if one.Items = nil; errors.As(err, &wrong) && wrong.Field == "items" {
			err = nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s", errNoObject, strings.TrimPrefix(err.Error(), "json: "))
	}
	if one.Items == nil {
		if kind, typed := strings.CutSuffix(list.Kind, "List"); typed && kind != "" && one.Kind == "" {
			one.Kind, one.APIVersion = kind, list.APIVersion
		}
		if one.Kind == "" || one.APIVersion == "" {
			return nil, fmt.Errorf("%w: apiVersion or kind is missing", errNoObject)
		}
		if strings.HasSuffix(one.Kind, "List") && one.Metadata.Name == "" { // an empty one
			return nil, nil
		}
		return []object{one}, nil
	}
	var all []object
	for _, item := range one.Items {
		found, err := flat(item, &one.head)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

var lineIn = regexp.MustCompile(`^(?:error converting YAML to JSON: )?yaml: (?:line (\d+): )?(.*)$`)

// placeOf takes the line, from 1, out of an error of the YAML library.
func placeOf(err error) (line int, message string) {
	found := lineIn.FindStringSubmatch(err.Error())
	if found == nil {
		return 1, err.Error()
	}
	if line, _ = strconv.Atoi(found[1]); line == 0 {
		line = 1
	}
	return line, found[2]
}

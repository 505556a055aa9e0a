// Package explain writes what the API says of its own types, as `kubectl explain` does.
//
// It models the layout of kubectl's plain text (pkg/explain/v2, v0.36) over the documentation that the types of
// k8s.io/api carry, and what the API server knows of them besides.
//
// Start reading at Explanation.Field.
package explain

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/mitchellh/go-wordwrap"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// documented are API types: they know what their fields mean.
type documented interface{ SwaggerDoc() map[string]string }

// Explanation is one execution of kubectl explain.
type Explanation struct {
	To        io.Writer
	GVK       schema.GroupVersionKind
	Recursive bool // list the fields below, without what they mean
	Minor     int  // of the API server
}

// Field explains a type, or the field that path leads to. Errors: there is no such field.
func (e *Explanation) Field(object any, path []string) error {
	w, all := e.To, ReadDefinitions()
	writeHead(w, e.GVK)
	t := reflect.TypeOf(object).Elem()
	description := docOf(t)[""] + "\n"
	for i, name := range path {
		list := all.Fields(element(t), e.Minor)
		at := slices.IndexFunc(list, func(f Field) bool { return f.Name == name })
		if at < 0 {
			return fmt.Errorf("field %q does not exist", path[len(path)-1])
		}
		found := list[at]
		t = found.Type
		if i == len(path)-1 {
			writeField(w, name, typeName(t), found.Values)
			description = found.Description + "\n"
			if own := docOf(element(t))[""]; own != "" {
				description += own + "\n"
			}
		}
	}
	if strings.TrimSpace(description) == "" {
		description = "<empty>"
	}
	fmt.Fprintf(w, "DESCRIPTION:\n%s\n", indent(4, wrap(76, description)))
	if list := fieldsOf(element(t)); len(list) > 0 {
		fmt.Fprint(w, "FIELDS:\n")
		e.write(all, element(t), 1, nil)
	}
	fmt.Fprintln(w)
	return nil
}

// writeField writes which field is explained, and the values that it takes.
func writeField(w io.Writer, name, kind string, values []string) {
	fmt.Fprintf(w, "FIELD: %s <%s>\n", name, kind)
	if len(values) > 0 {
		fmt.Fprintf(w, "ENUM:\n    %s", strings.Join(values, "\n    "))
	}
	fmt.Fprint(w, "\n\n")
}

// writeLine writes a field in a list of Fields, with the first values that it takes.
func writeLine(w io.Writer, level int, f Field, kind string) {
	const shown = 4
	required := ""
	if f.Required {
		required = " -required-"
	}
	fmt.Fprintf(w, "%s\t<%s>%s\n", indent(2*level, f.Name), kind, required)
	if len(f.Values) > shown {
		fmt.Fprintf(w, "%s, ....\n", indent(2*level, "enum: "+strings.Join(f.Values[:shown], ", ")))
	} else if len(f.Values) > 0 {
		fmt.Fprintf(w, "%s\n", indent(2*level, "enum: "+strings.Join(f.Values, ", ")))
	}
}

func writeHead(w io.Writer, gvk schema.GroupVersionKind) {
	if gvk.Group != "" {
		fmt.Fprintf(w, "GROUP:      %s\n", gvk.Group)
	}
	fmt.Fprintf(w, "KIND:       %s\nVERSION:    %s\n\n", gvk.Kind, gvk.Version)
}

// Field is one of a type's fields.
type Field struct {
	Name        string // in JSON
	Type        reflect.Type
	Tag         reflect.StructTag
	In          reflect.Type // the struct that declares it
	Description string
	Required    bool
	Values      []string // that it takes; none: any
}

// element is what a list or map is of, or what a pointer leads to.
func element(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8 ||
		t.Kind() == reflect.Map {
		t = t.Elem()
	}
	return t
}

// fieldsOf lists a structure's fields by name; none: it is written as a single value.
func fieldsOf(t reflect.Type) []Field {
	if t.Kind() != reflect.Struct || simple(t) != "" {
		return nil
	}
	var list []Field
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "-" || !f.IsExported():
		case name == "":
			list = append(list, fieldsOf(element(f.Type))...)
		default:
			optional := strings.Contains(options, "omit") || f.Type.Kind() == reflect.Pointer
			list = append(list, Field{Name: name, Type: f.Type, Tag: f.Tag, In: t, Required: !optional})
		}
	}
	slices.SortFunc(list, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// simple names structures that JSON has as one value.
func simple(t reflect.Type) string {
	switch t.Name() {
	case "Time", "MicroTime", "Duration":
		return "string"
	case "Quantity", "IntOrString", "FieldsV1", "RawExtension":
		return t.Name()
	}
	return ""
}

func typeName(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return typeName(t.Elem())
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "string"
		}
		return "[]" + typeName(t.Elem())
	case reflect.Map:
		return "map[string]" + typeName(t.Elem())
	case reflect.Struct:
		if name := simple(t); name != "" {
			return name
		}
		return t.Name()
	case reflect.Bool:
		return "boolean"
	case reflect.String:
		return "string"
	}
	return "integer"
}

// docOf is the documentation of a structure: by field, "" for itself. Fields of embedded structures are among them.
func docOf(t reflect.Type) map[string]string {
	if t.Kind() != reflect.Struct {
		return nil
	}
	docs := map[string]string{}
	for i := range t.NumField() {
		if f := t.Field(i); f.Anonymous {
			for name, text := range docOf(element(f.Type)) { // any order: fills a map
				docs[name] = text
			}
		}
	}
	delete(docs, "")
	if d, ok := reflect.Zero(t).Interface().(documented); ok {
		for name, text := range d.SwaggerDoc() { // any order: fills a map
			docs[name] = text
		}
	}
	return docs
}

func (e *Explanation) write(all Definitions, t reflect.Type, level int, above []reflect.Type) {
	if slices.Contains(above, t) {
		return
	}
	for _, f := range all.Fields(t, e.Minor) {
		writeLine(e.To, level, f, typeName(f.Type))
		if e.Recursive {
			e.write(all, element(f.Type), level+1, append(slices.Clone(above), t))
			continue
		}
		text := f.Description
		if text == "" {
			text = "<no description>"
		}
		fmt.Fprintf(e.To, "%s\n\n", indent(2*level+2, wrap(uint(78-2*level), text)))
	}
}

func indent(n int, text string) string {
	pad := strings.Repeat(" ", n)
	return pad + strings.ReplaceAll(text, "\n", "\n"+pad)
}

func wrap(width uint, text string) string { return wordwrap.WrapString(text, width) }

// Package explain prints the documentation of API types, like `kubectl explain`.
//
// It models kubectl's plain-text layout (pkg/explain/v2, v0.36). The content comes from the documentation in the
// k8s.io/api types and from the API server's OpenAPI definitions.
//
// Start reading at Explainer.ExplainField.
package explain

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/mitchellh/go-wordwrap"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// swaggerDocProvider is implemented by API types that carry documentation for their fields.
type swaggerDocProvider interface{ SwaggerDoc() map[string]string }

// Explainer holds the options of one kubectl explain invocation.
type Explainer struct {
	Out           io.Writer
	GVK           schema.GroupVersionKind
	Recursive     bool // list nested fields recursively, without descriptions
	ServerRelease *api.Release
}

// ExplainField explains the type of object, or its field at path. It returns an error if the field does not exist.
func (e *Explainer) ExplainField(object any, path []string) error {
	w, all := e.Out, ReadDefinitions()
	writeHeader(w, e.GVK)
	t := reflect.TypeOf(object).Elem()
	description := fieldDocsOf(t)[""] + "\n"
	for i, name := range path {
		list := all.Fields(elementType(t), e.ServerRelease)
		at := slices.IndexFunc(list, func(f Field) bool { return f.Name == name })
		if at < 0 {
			return fmt.Errorf("field %q does not exist", path[len(path)-1])
		}
		found := list[at]
		t = found.Type
		if i == len(path)-1 {
			writeField(w, name, typeName(t), found.EnumValues)
			description = found.Description + "\n"
			if own := fieldDocsOf(elementType(t))[""]; own != "" {
				description += own + "\n"
			}
		}
	}
	if strings.TrimSpace(description) == "" {
		description = "<empty>"
	}
	fmt.Fprintf(w, "DESCRIPTION:\n%s\n", indent(4, wrapText(76, description)))
	if list := fieldsOf(elementType(t)); len(list) > 0 {
		fmt.Fprint(w, "FIELDS:\n")
		e.writeFields(all, elementType(t), 1, nil)
	}
	fmt.Fprintln(w)
	return nil
}

// writeField writes the FIELD header and the field's enum values.
func writeField(w io.Writer, name, kind string, values []string) {
	fmt.Fprintf(w, "FIELD: %s <%s>\n", name, kind)
	if len(values) > 0 {
		fmt.Fprintf(w, "ENUM:\n    %s", strings.Join(values, "\n    "))
	}
	fmt.Fprint(w, "\n\n")
}

// writeFieldListEntry writes one entry of the FIELDS list, with the field's first few enum values.
func writeFieldListEntry(w io.Writer, level int, f Field, kind string) {
	const shown = 4
	required := ""
	if f.Required {
		required = " -required-"
	}
	fmt.Fprintf(w, "%s\t<%s>%s\n", indent(2*level, f.Name), kind, required)
	if len(f.EnumValues) > shown {
		fmt.Fprintf(w, "%s, ....\n", indent(2*level, "enum: "+strings.Join(f.EnumValues[:shown], ", ")))
	} else if len(f.EnumValues) > 0 {
		fmt.Fprintf(w, "%s\n", indent(2*level, "enum: "+strings.Join(f.EnumValues, ", ")))
	}
}

func writeHeader(w io.Writer, gvk schema.GroupVersionKind) {
	if gvk.Group != "" {
		fmt.Fprintf(w, "GROUP:      %s\n", gvk.Group)
	}
	fmt.Fprintf(w, "KIND:       %s\nVERSION:    %s\n\n", gvk.Kind, gvk.Version)
}

// Field describes one field of an API type.
type Field struct {
	Name        string // the field's JSON name
	Type        reflect.Type
	Tag         reflect.StructTag
	DeclaredIn  reflect.Type // the struct type that declares the field
	Description string
	Required    bool
	EnumValues  []string // the allowed values; empty if the field is not an enum
}

// elementType strips pointers, slices and maps from t and returns the element type.
func elementType(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8 ||
		t.Kind() == reflect.Map {
		t = t.Elem()
	}
	return t
}

// fieldsOf returns the fields of struct type t, sorted by name. It returns nil for a type that is serialized as a
// scalar.
func fieldsOf(t reflect.Type) []Field {
	if t.Kind() != reflect.Struct || scalarTypeName(t) != "" {
		return nil
	}
	var list []Field
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "-" || !f.IsExported():
		case name == "":
			list = append(list, fieldsOf(elementType(f.Type))...)
		default:
			optional := strings.Contains(options, "omit") || f.Type.Kind() == reflect.Pointer
			list = append(list, Field{Name: name, Type: f.Type, Tag: f.Tag, DeclaredIn: t, Required: !optional})
		}
	}
	slices.SortFunc(list, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// scalarTypeName returns the type name to show for a struct that is serialized as a single JSON value, or "" for any
// other type.
func scalarTypeName(t reflect.Type) string {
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
		if name := scalarTypeName(t); name != "" {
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

// fieldDocsOf returns the documentation of a struct type by field name, including the fields of embedded structs. The key ""
// documents the type itself.
func fieldDocsOf(t reflect.Type) map[string]string {
	if t.Kind() != reflect.Struct {
		return nil
	}
	docs := map[string]string{}
	for f := range t.Fields() {
		if f.Anonymous {
			for name, text := range fieldDocsOf(elementType(f.Type)) { // any order: each iteration sets a different map key
				docs[name] = text
			}
		}
	}
	delete(docs, "")
	if d, ok := reflect.Zero(t).Interface().(swaggerDocProvider); ok {
		for name, text := range d.SwaggerDoc() { // any order: each iteration sets a different map key
			docs[name] = text
		}
	}
	return docs
}

func (e *Explainer) writeFields(all Definitions, t reflect.Type, level int, above []reflect.Type) {
	if slices.Contains(above, t) {
		return
	}
	for _, f := range all.Fields(t, e.ServerRelease) {
		writeFieldListEntry(e.Out, level, f, typeName(f.Type))
		if e.Recursive {
			e.writeFields(all, elementType(f.Type), level+1, append(slices.Clone(above), t))
			continue
		}
		text := f.Description
		if text == "" {
			text = "<no description>"
		}
		fmt.Fprintf(e.Out, "%s\n\n", indent(2*level+2, wrapText(uint(78-2*level), text)))
	}
}

func indent(n int, text string) string {
	pad := strings.Repeat(" ", n)
	return pad + strings.ReplaceAll(text, "\n", "\n"+pad)
}

func wrapText(width uint, text string) string { return wordwrap.WrapString(text, width) }

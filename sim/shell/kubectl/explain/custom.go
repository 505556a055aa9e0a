package explain

import (
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api/crd"
)

// ExplainCustomResource explains a custom resource, or its field at path, using the CRD's schema. The fields apiVersion, kind and
// metadata are explained as for built-in types. It returns an error if the field does not exist.
func (e *Explainer) ExplainCustomResource(root *crd.Schema, path []string) error {
	w := e.Out
	common := &metav1.PartialObjectMetadata{}
	if len(path) > 0 && slices.Contains([]string{"apiVersion", "kind", "metadata"}, path[0]) {
		return e.ExplainField(common, path)
	}
	writeHeader(w, e.GVK)
	at := root
	for i, name := range path {
		at = elementSchema(at).Properties[name]
		if at == nil {
			return fmt.Errorf("field %q does not exist", path[len(path)-1])
		}
		if i == len(path)-1 {
			writeField(w, name, schemaTypeName(at), formatEnum(at.Enum))
		}
	}
	description := at.Description
	if description == "" {
		description = "<empty>"
	}
	fmt.Fprintf(w, "DESCRIPTION:\n%s\n", indent(4, wrapText(76, description)))
	var list strings.Builder
	if len(path) == 0 {
		at = withTypeAndObjectMeta(root)
	}
	writeSchema(&list, elementSchema(at), 1, e.Recursive)
	if list.Len() > 0 {
		fmt.Fprintf(w, "FIELDS:\n%s", list.String())
	}
	fmt.Fprintln(w)
	return nil
}

// withTypeAndObjectMeta returns a copy of the schema with apiVersion, kind and metadata added, as the API server publishes
// it.
func withTypeAndObjectMeta(root *crd.Schema) *crd.Schema {
	full := *root
	full.Properties = maps.Clone(root.Properties)
	if full.Properties == nil {
		full.Properties = map[string]*crd.Schema{}
	}
	docs := fieldDocsOf(reflect.TypeFor[metav1.PartialObjectMetadata]())
	common := map[string]string{"apiVersion": "string", "kind": "string", "metadata": "ObjectMeta"}
	for name, kind := range common { // any order: each iteration sets a different map key
		full.Properties[name] = &crd.Schema{Type: kind, Description: docs[name]}
	}
	return &full
}

// elementSchema returns the schema of the innermost elements of a list or map, or s itself for any other type.
func elementSchema(s *crd.Schema) *crd.Schema {
	for {
		switch {
		case s.Items != nil:
			s = s.Items
		case s.AdditionalProperties != nil && s.AdditionalProperties.Schema != nil:
			s = s.AdditionalProperties.Schema
		default:
			return s
		}
	}
}

func schemaTypeName(s *crd.Schema) string {
	switch {
	case s.Items != nil:
		return "[]" + schemaTypeName(s.Items)
	case s.AdditionalProperties != nil && s.AdditionalProperties.Schema != nil:
		return "map[string]" + schemaTypeName(s.AdditionalProperties.Schema)
	case s.Type == "" || s.Type == "object":
		return "Object"
	}
	return s.Type
}

func formatEnum(enum []any) []string {
	var texts []string
	for _, value := range enum {
		if value == "" {
			value = `""`
		}
		texts = append(texts, fmt.Sprint(value))
	}
	return texts
}

func writeSchema(w io.Writer, s *crd.Schema, level int, recursive bool) {
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		inner := s.Properties[name]
		writeFieldListEntry(w, level, Field{Name: name, Required: slices.Contains(s.Required, name), EnumValues: formatEnum(inner.Enum)},
			schemaTypeName(inner))
		if recursive {
			writeSchema(w, elementSchema(inner), level+1, true)
			continue
		}
		text := inner.Description
		if text == "" {
			text = "<no description>"
		}
		fmt.Fprintf(w, "%s\n\n", indent(2*level+2, wrapText(uint(78-2*level), text)))
	}
}

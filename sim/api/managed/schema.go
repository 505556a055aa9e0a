package managed

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	smd "sigs.k8s.io/structured-merge-diff/v7/schema"
	"sigs.k8s.io/structured-merge-diff/v7/typed"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/api/markers"
)

// A real API server builds structured-merge-diff schemas from its OpenAPI documents (kube-openapi pkg/schemaconv,
// v0.37). This file follows the same rules, but starts from the Go type or CRD of a single kind.

// untypedAtomic and untypedDeduced are structured-merge-diff's type names for arbitrary values. The first is owned as a
// whole; the maps of the second are owned key by key.
const untypedAtomic, untypedDeduced = "__untyped_atomic_", "__untyped_deduced_"

// schemaOf returns the structured-merge-diff schema of a resource.
func schemaOf(r *api.Resource, table markers.Table) typed.ParseableType {
	b := schemaBuilder{table, slices.Clone(typed.DeducedParseableType.Schema.Types)}
	var root smd.TypeRef
	switch _, untyped := r.New().(*unstructured.Unstructured); {
	case !untyped:
		root = b.fromGoType(reflect.TypeOf(r.New()), markers.Markers{})
	case r.Definition == nil:
		root = b.fromCRDRoot(untypedSchema())
	case r.Version.Schema == nil || r.Version.Schema.OpenAPIV3Schema == nil:
		root = b.fromCRDRoot(&crd.Schema{PreserveUnknownFields: true})
	default:
		root = b.fromCRDRoot(r.Version.Schema.OpenAPIV3Schema)
	}
	return typed.ParseableType{TypeRef: root, Schema: &smd.Schema{Types: b.types}}
}

// untypedSchema approximates the schemas of built-in kinds that have no Go type in ksim, such as APIService. All of
// their lists are atomic except for the conditions.
func untypedSchema() *crd.Schema {
	conditions := &crd.Schema{Type: "array", ListType: "map", ListMapKeys: []string{"type"}, Items: &crd.Schema{}}
	names := &crd.Schema{Type: "object", Properties: map[string]*crd.Schema{"kind": {}, "listKind": {}, "plural": {},
		"singular": {}, "shortNames": {}, "categories": {}}}
	with := func(name string, s *crd.Schema) *crd.Schema {
		return &crd.Schema{Type: "object", PreserveUnknownFields: true, Properties: map[string]*crd.Schema{name: s}}
	}
	return &crd.Schema{Properties: map[string]*crd.Schema{"spec": with("names", names),
		"status": with("conditions", conditions)}}
}

// schemaBuilder collects the named types of one structured-merge-diff schema.
type schemaBuilder struct {
	markers markers.Table
	types   []smd.TypeDef
}

func namedTypeRef(name string) smd.TypeRef { return smd.TypeRef{NamedType: &name} }

func scalarRef(s smd.Scalar) smd.TypeRef { return smd.TypeRef{Inlined: smd.Atom{Scalar: &s}} }

func listRef(items smd.TypeRef, listType string, keys []string) smd.TypeRef {
	l := &smd.List{ElementType: items, ElementRelationship: smd.Atomic}
	if listType == "map" || listType == "set" {
		l.ElementRelationship, l.Keys = smd.Associative, keys
	}
	return smd.TypeRef{Inlined: smd.Atom{List: l}}
}

func elementRelationshipOf(mapType string) smd.ElementRelationship {
	if mapType == "atomic" {
		return smd.Atomic
	}
	return smd.Separable
}

// fromGoType returns the schema of Go type t for a field with markers m.
func (b *schemaBuilder) fromGoType(t reflect.Type, m markers.Markers) smd.TypeRef {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return b.fromGoType(t.Elem(), m)
	case t == reflect.TypeFor[runtime.RawExtension]() || t == reflect.TypeFor[metav1.FieldsV1]():
		return namedTypeRef(untypedAtomic)
	case reflect.PointerTo(t).Implements(marshalerType): // custom JSON types such as times, quantities and IntOrString
		return scalarRef(smd.Untyped)
	case kind == reflect.String, kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return scalarRef(smd.String)
	case kind == reflect.Bool:
		return scalarRef(smd.Boolean)
	case kind == reflect.Slice:
		return listRef(b.fromGoType(t.Elem(), markers.Markers{}), m.ListType, m.ListMapKeys)
	case kind == reflect.Map:
		return smd.TypeRef{Inlined: smd.Atom{Map: &smd.Map{ElementType: b.fromGoType(t.Elem(), markers.Markers{}),
			ElementRelationship: elementRelationshipOf(m.MapType)}}}
	case kind != reflect.Struct:
		return scalarRef(smd.Numeric)
	}
	ref := namedTypeRef(t.PkgPath() + "." + t.Name())
	if m.MapType != "" {
		ref.ElementRelationship = new(elementRelationshipOf(m.MapType))
	}
	if !slices.ContainsFunc(b.types, func(d smd.TypeDef) bool { return d.Name == *ref.NamedType }) {
		structure := &smd.Map{ElementRelationship: elementRelationshipOf(b.markers.OfType(t).MapType)}
		b.types = append(b.types, smd.TypeDef{Name: *ref.NamedType, Map: structure})
		structure.Fields = b.fieldsOf(t)
		if structure.Fields == nil {
			structure.ElementType = namedTypeRef(untypedDeduced)
		}
	}
	return ref
}

func (b *schemaBuilder) fieldsOf(t reflect.Type) (fields []smd.StructField) {
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "" && f.Anonymous {
			fields = append(fields, b.fieldsOf(f.Type)...)
		}
		if name == "" || name == "-" {
			continue
		}
		m := b.markers.OfField(t, name)
		if m.ListType == "" && strings.Contains(f.Tag.Get("patchStrategy"), "merge") {
			m.ListType, m.ListMapKeys = "map", strings.Fields(f.Tag.Get("patchMergeKey"))
		}
		field := smd.StructField{Name: name, Type: b.fromGoType(f.Type, m)}
		err := json.Unmarshal([]byte(cmp.Or(m.Default, "null")), &field.Default)
		sim.Assert(err == nil, "the default of %s in %s is JSON: %v", name, t, err)
		fields = append(fields, field)
	}
	return fields
}

// fromCRDRoot returns the schema of a whole custom resource, which has apiVersion, kind and metadata regardless of its
// CRD.
func (b *schemaBuilder) fromCRDRoot(s *crd.Schema) smd.TypeRef {
	object := *s
	object.Type, object.EmbeddedResource = "object", true
	return b.fromCRDSchema(&object, false)
}

// fromCRDSchema converts one node of a CRD schema. open is true if an ancestor preserves unknown fields.
func (b *schemaBuilder) fromCRDSchema(s *crd.Schema, open bool) smd.TypeRef {
	if s == nil {
		return namedTypeRef(untypedAtomic)
	}
	open = open || s.PreserveUnknownFields
	switch s.Type {
	case "integer", "number":
		return scalarRef(smd.Numeric)
	case "boolean":
		return scalarRef(smd.Boolean)
	case "string":
		if s.Format == "" || s.Format == "byte" {
			return scalarRef(smd.String)
		}
		return scalarRef(smd.Untyped)
	case "array":
		return listRef(b.fromCRDSchema(s.Items, open), s.ListType, s.ListMapKeys)
	case "object":
		return smd.TypeRef{Inlined: smd.Atom{Map: b.mapOf(s, open)}}
	}
	untypedList := listRef(namedTypeRef(untypedAtomic), "", nil)
	untypedList.Inlined.Scalar, untypedList.Inlined.Map = new(smd.Untyped), b.mapOf(s, open)
	return untypedList
}

func (b *schemaBuilder) mapOf(s *crd.Schema, open bool) *smd.Map {
	m := &smd.Map{ElementRelationship: elementRelationshipOf(s.MapType)}
	if s.EmbeddedResource {
		m.Fields = b.fieldsOf(reflect.TypeFor[metav1.PartialObjectMetadata]())
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		given := slices.ContainsFunc(m.Fields, func(f smd.StructField) bool { return f.Name == name })
		if p := s.Properties[name]; p != nil && !given {
			field := smd.StructField{Name: name, Type: b.fromCRDSchema(p, open), Default: p.Default}
			field.Type.Nullable = p.Nullable
			m.Fields = append(m.Fields, field)
		}
	}
	switch more := s.AdditionalProperties; {
	case more != nil && more.Schema != nil:
		m.ElementType = b.fromCRDSchema(more.Schema, open)
	case more != nil && more.Allows, more == nil && (open || len(m.Fields) == 0):
		m.ElementType = namedTypeRef(untypedDeduced)
	}
	return m
}

package openapi

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api/crd"
	"ksim/sim/shell/kubectl/explain"
)

// Models the OpenAPI schemas of built-in kinds (kube-openapi pkg/generators, v0.36). Leaves out: x-kubernetes-unions,
// enums of list items, descriptions of a CustomResourceDefinition's fields, and the fields of an APIService. For every
// release, descriptions, required fields and enums come from the types in go.mod. So do fields for which sim/api/fields
// records no first release.

const gvkExtension = "x-kubernetes-group-version-kind"

// opaqueTypeDescriptions covers the types that are encoded as a single JSON value or whose fields are unknown. Their
// upstream documentation is not available at run time, so the descriptions are ksim's own.
var opaqueTypeDescriptions = map[string]string{
	"Time":         "Time is a point in time in RFC 3339 form, to the second.",
	"MicroTime":    "MicroTime is a point in time in RFC 3339 form, to the microsecond.",
	"Duration":     "Duration is a length of time, such as 1m30s.",
	"Quantity":     "Quantity is a number with an optional decimal or binary suffix, such as 100m, 2 or 512Mi.",
	"IntOrString":  "IntOrString is either an integer or a string, such as a name or a percentage.",
	"RawExtension": "RawExtension is an object of any kind.",
	"FieldsV1":     "",
}

// upstreamCRDTypeNames maps types in package crd to their upstream names. Unlisted types get the prefix
// CustomResourceDefinition.
var upstreamCRDTypeNames = map[string]string{"Definition": "CustomResourceDefinition", "Schema": "JSONSchemaProps",
	"Validation": "CustomResourceValidation", "Subresources": "CustomResourceSubresources",
	"Column": "CustomResourceColumnDefinition", "SelectableField": "SelectableField"}

func isCRDType(t reflect.Type) bool {
	return t.PkgPath() == reflect.TypeFor[crd.Definition]().PkgPath()
}

// schemaName returns the name of a type's schema, such as io.k8s.api.apps.v1.Deployment.
func schemaName(t reflect.Type) string {
	if isCRDType(t) {
		return "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1." +
			cmp.Or(upstreamCRDTypeNames[t.Name()], "CustomResourceDefinition"+t.Name())
	}
	domain, path, _ := strings.Cut(t.PkgPath(), "/")
	return reverseDomain(domain) + "." + strings.ReplaceAll(path, "/", ".") + "." + t.Name()
}

func reverseDomain(domain string) string {
	parts := strings.Split(domain, ".")
	slices.Reverse(parts)
	return strings.Join(parts, ".")
}

func (b *documentBuilder) schemaRef(name string) jsonObject {
	if b.isOpenAPIV2 {
		return jsonObject{"$ref": "#/definitions/" + name}
	}
	return jsonObject{"$ref": "#/components/schemas/" + name}
}

// withDescription adds a description to a schema. OpenAPI v3 allows no siblings of $ref, so a reference is wrapped in
// allOf.
func (b *documentBuilder) withDescription(s jsonObject, description string) jsonObject {
	setIfNotEmpty(s, "description", description)
	if ref, is := s["$ref"]; is && !b.isOpenAPIV2 && len(s) > 1 {
		delete(s, "$ref")
		s["allOf"] = []any{jsonObject{"$ref": ref}}
	}
	return s
}

// defineStructSchema adds the schemas of a struct type and of all types it refers to, and returns the schema's name.
func (b *documentBuilder) defineStructSchema(t reflect.Type) string {
	name := schemaName(t)
	if b.schemas[name] != nil {
		return name
	}
	s := jsonObject{"type": "object"}
	b.schemas[name] = s
	description, isOpaque := opaqueTypeDescriptions[t.Name()]
	setIfNotEmpty(s, "description", cmp.Or(description, explain.TypeDescription(t)))
	if isOpaque {
		b.setScalarType(s, t)
		return name
	}
	properties := jsonObject{}
	var required []string
	for _, f := range b.typeDefinitions.Fields(t, b.builtinCatalog.Release) {
		properties[f.Name] = b.propertySchema(&f)
		if f.Required && !isCRDType(t) {
			required = append(required, f.Name)
		}
	}
	if len(properties) > 0 {
		s["properties"] = properties
	}
	setIfNotEmpty(s, "required", required)
	setIfNotEmpty(s, "x-kubernetes-map-type", b.fieldMarkers.OfType(t).MapType)
	return name
}

// setScalarType fills in the schema of a type that declares its own OpenAPI type and format.
func (b *documentBuilder) setScalarType(s jsonObject, t reflect.Type) {
	zero := reflect.Zero(t).Interface()
	if typed, ok := zero.(interface {
		OpenAPISchemaType() []string
		OpenAPISchemaFormat() string
	}); ok {
		s["type"] = typed.OpenAPISchemaType()[0]
		setIfNotEmpty(s, "format", typed.OpenAPISchemaFormat())
	}
	if typed, ok := zero.(interface{ OpenAPIV3OneOfTypes() []string }); ok && !b.isOpenAPIV2 {
		var either []any
		for _, name := range typed.OpenAPIV3OneOfTypes() {
			either = append(either, jsonObject{"type": name})
		}
		s["oneOf"] = either
		delete(s, "type")
	}
}

func (b *documentBuilder) propertySchema(f *explain.Field) jsonObject {
	s := b.schemaFor(f.Type)
	m := b.fieldMarkers.OfField(f.DeclaredIn, f.Name)
	setIfNotEmpty(s, "enum", f.EnumValues)
	setIfNotEmpty(s, "x-kubernetes-list-type", m.ListType)
	setIfNotEmpty(s, "x-kubernetes-list-map-keys", m.ListMapKeys)
	setIfNotEmpty(s, "x-kubernetes-map-type", m.MapType)
	setIfNotEmpty(s, "x-kubernetes-patch-strategy", f.Tag.Get("patchStrategy"))
	setIfNotEmpty(s, "x-kubernetes-patch-merge-key", f.Tag.Get("patchMergeKey"))
	switch {
	case b.isOpenAPIV2 || isCRDType(f.DeclaredIn):
	case m.Default != "":
		s["default"] = json.RawMessage(m.Default)
	case isStruct(f.Type):
		s["default"] = jsonObject{}
	}
	return b.withDescription(s, f.Description)
}

// isStruct reports whether a type is encoded as a JSON object that is never null.
func isStruct(t reflect.Type) bool {
	_, isOpaque := opaqueTypeDescriptions[t.Name()]
	return t.Kind() == reflect.Struct && !isOpaque
}

// schemaFor returns the schema for a value of type t.
func (b *documentBuilder) schemaFor(t reflect.Type) jsonObject {
	switch t {
	case reflect.TypeFor[json.RawMessage](), reflect.TypeFor[any](), reflect.TypeFor[crd.SchemaOrBool]():
		return jsonObject{}
	// float: only the type is inspected, no arithmetic is done
	case reflect.TypeFor[json.Number](), reflect.TypeFor[float64]():
		return jsonObject{"type": "number", "format": "double"}
	case reflect.TypeFor[[]byte]():
		return jsonObject{"type": "string", "format": "byte"}
	case reflect.TypeFor[struct{}]():
		return jsonObject{"type": "object"}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return b.schemaFor(t.Elem())
	case reflect.Slice:
		return jsonObject{"type": "array", "items": b.elementSchema(t.Elem())}
	case reflect.Map:
		return jsonObject{"type": "object", "additionalProperties": b.elementSchema(t.Elem())}
	case reflect.Struct:
		return b.schemaRef(b.defineStructSchema(t))
	case reflect.Bool:
		return jsonObject{"type": "boolean"}
	case reflect.String:
		return jsonObject{"type": "string"}
	case reflect.Int32:
		return jsonObject{"type": "integer", "format": "int32"}
	}
	return jsonObject{"type": "integer", "format": "int64"}
}

// elementSchema returns the schema for list elements or map values of type t.
func (b *documentBuilder) elementSchema(t reflect.Type) jsonObject {
	s := b.schemaFor(t)
	switch {
	case b.isOpenAPIV2:
	case isStruct(t):
		s["default"] = jsonObject{}
	case t.Kind() == reflect.String:
		s["default"] = ""
	case s["type"] == "integer" && t.Kind() != reflect.Pointer:
		s["default"] = 0
	}
	return b.withDescription(s, "")
}

// addGVKExtension adds gvk to a schema's x-kubernetes-group-version-kind list. Versions with identical fields share a schema.
func (b *documentBuilder) addGVKExtension(name string, gvk schema.GroupVersionKind) {
	s := b.schemas[name].(jsonObject)
	if kinds, _ := s[gvkExtension].([]metav1.GroupVersionKind); !slices.Contains(kinds, metav1.GroupVersionKind(gvk)) {
		s[gvkExtension] = append(kinds, metav1.GroupVersionKind(gvk))
	}
}

// withTypeAndObjectMeta adds the apiVersion, kind and metadata properties to a schema. It copies them from the Go type
// given as template.
func (b *documentBuilder) withTypeAndObjectMeta(s jsonObject, template reflect.Type) jsonObject {
	properties, _ := s["properties"].(jsonObject)
	if properties == nil {
		properties = jsonObject{}
	}
	for _, f := range b.typeDefinitions.Fields(template, b.builtinCatalog.Release) {
		if f.Name != "items" {
			properties[f.Name] = b.withDescription(b.schemaFor(f.Type), f.Description)
		}
	}
	s["properties"] = properties
	return s
}

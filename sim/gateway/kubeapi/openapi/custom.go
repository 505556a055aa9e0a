package openapi

import (
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api/crd"
)

// Models the OpenAPI schemas of custom resources (apiextensions-apiserver pkg/controller/openapi/builder and
// pkg/controller/openapi/v2, v0.36). Leaves out: their absence in releases before v1.15.

// defineCRDSchema adds the schema for one version of a CRD and returns the schema's name.
func (b *documentBuilder) defineCRDSchema(gvk schema.GroupVersionKind, v *crd.Version) string {
	root := &crd.Schema{Type: "object", PreserveUnknownFields: true}
	if v.Schema != nil && v.Schema.OpenAPIV3Schema != nil {
		root = v.Schema.OpenAPIV3Schema
	}
	// OpenAPI v2 clients reject unknown fields in any object that declares properties.
	s := jsonObject{"type": "object"}
	if !b.isOpenAPIV2 || !root.PreserveUnknownFields {
		s = b.withTypeAndObjectMeta(b.convertCRDSchema(root), reflect.TypeFor[metav1.PartialObjectMetadata]())
	}
	if len(v.SelectableFields) > 0 {
		var paths []any
		for _, f := range v.SelectableFields {
			paths = append(paths, jsonObject{"fieldPath": strings.TrimPrefix(f.JSONPath, ".")})
		}
		s["x-kubernetes-selectable-fields"] = paths
	}
	name := reverseDomain(gvk.Group) + "." + gvk.Version + "." + gvk.Kind
	b.schemas[name] = s
	return name
}

// convertCRDSchema converts a CRD's schema to its published OpenAPI form.
func (b *documentBuilder) convertCRDSchema(from *crd.Schema) jsonObject {
	if from == nil {
		return jsonObject{}
	}
	s := jsonObject{}
	for f, value := range reflect.ValueOf(from).Elem().Fields() {
		if !value.IsZero() {
			s[f.Tag.Get("json")] = b.convertCRDSchemaValue(value.Interface())
		}
	}
	if from.IntOrString && from.AnyOf == nil && from.AllOf == nil {
		s["anyOf"] = []any{jsonObject{"type": "integer"}, jsonObject{"type": "string"}}
	}
	if from.EmbeddedResource {
		b.withTypeAndObjectMeta(s, reflect.TypeFor[metav1.PartialObjectMetadata]())
		own := slices.DeleteFunc(slices.Clone(from.Required), func(n string) bool { return n == "kind" || n == "apiVersion" })
		s["required"] = append(own, "kind", "apiVersion")
	}
	if b.isOpenAPIV2 {
		pruneForV2(s, from)
	}
	return s
}

func (b *documentBuilder) convertCRDSchemaValue(value any) any {
	switch v := value.(type) {
	case *crd.Schema:
		return b.convertCRDSchema(v)
	case *crd.SchemaOrBool:
		if v.Schema == nil {
			return v.Allows
		}
		return b.convertCRDSchema(v.Schema)
	case []*crd.Schema:
		var list []any
		for _, s := range v {
			list = append(list, b.convertCRDSchema(s))
		}
		return list
	case map[string]*crd.Schema:
		properties := jsonObject{}
		for name, s := range v { // any order: the loop only fills a map
			properties[name] = b.convertCRDSchema(s)
		}
		return properties
	}
	return value
}

// pruneForV2 removes keywords that OpenAPI v2 cannot express or that would make its clients reject valid objects.
func pruneForV2(s jsonObject, from *crd.Schema) {
	drop := []string{"allOf", "anyOf", "oneOf", "not", "nullable", "default"}
	if from.Nullable || from.PreserveUnknownFields {
		drop = append(drop, "type", "items", "properties")
	}
	if from.Type == "array" && from.Items == nil {
		drop = append(drop, "type")
	}
	required, _ := s["required"].([]string)
	for _, key := range append(drop, "required") {
		delete(s, key)
	}
	setIfNotEmpty(s, "required", slices.DeleteFunc(slices.Clone(required), func(name string) bool {
		return from.Properties[name] != nil && from.Properties[name].Nullable
	}))
}

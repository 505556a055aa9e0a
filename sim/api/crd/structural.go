package crd

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the rules for structural schemas (apiextensions-apiserver pkg/apiserver/schema: validation.go, complete.go, v0.37):
// every field has a type, and allOf, anyOf, oneOf and not only restrict values.

// Positions of a schema, as worded in the error for a missing type.
const (
	atRoot  = "at the root"
	atItem  = "for specified array items"
	atField = "for specified object fields"
)

// errorList collects validation errors.
type errorList struct{ errs field.ErrorList }

func (l *errorList) add(errs ...*field.Error) { l.errs = append(l.errs, errs...) }

// forbidIf adds a Forbidden error if the condition holds.
func (l *errorList) forbidIf(condition bool, at *field.Path, detail string) {
	if condition {
		l.add(field.Forbidden(at, detail))
	}
}

// requireValue adds an error unless a keyword has the wanted value.
func (l *errorList) requireValue(at *field.Path, value, wanted, detail string) {
	if value == "" {
		l.add(field.Required(at, detail))
	} else if value != wanted {
		l.add(field.Invalid(at, value, detail))
	}
}

// subschema is a schema with its path in the definition.
type subschema struct {
	*Schema
	at *field.Path
}

// properties returns the schemas of the properties, ordered by name. A property that is null has an empty schema.
func (s *Schema) properties(at *field.Path) []subschema {
	var all []subschema
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		all = append(all, subschema{orEmpty(s.Properties[name]), at.Child("properties").Key(name)})
	}
	return all
}

// alternatives returns the schemas in allOf, anyOf, oneOf and not.
func (s *Schema) alternatives(at *field.Path) []subschema {
	var all []subschema
	add := func(keyword string, list []*Schema) {
		for i, item := range list {
			all = append(all, subschema{orEmpty(item), at.Child(keyword).Index(i)})
		}
	}
	add("allOf", s.AllOf)
	add("anyOf", s.AnyOf)
	add("oneOf", s.OneOf)
	if s.Not != nil {
		all = append(all, subschema{s.Not, at.Child("not")})
	}
	return all
}

func orEmpty(s *Schema) *Schema {
	if s == nil {
		return &Schema{}
	}
	return s
}

// validateStructural checks that a root schema is structural.
func (s *Schema) validateStructural(at *field.Path) field.ErrorList {
	var l errorList
	l.checkStructure(s, atRoot, at)
	l.forbidIf(s.AdditionalProperties != nil, at.Child("additionalProperties"), "must not be used at the root")
	if s.Type != "" && s.Type != "object" {
		l.add(field.Invalid(at.Child("type"), s.Type, "must be object at the root"))
	}
	if metadata := s.Properties["metadata"]; metadata != nil {
		l.forbidIf(!metadata.restrictsOnlyNames(), at.Child("properties").Key("metadata"),
			"must not specify anything other than name and generateName, but metadata is implicitly specified")
	}
	for _, alternative := range s.alternatives(at) {
		l.checkAlternativeDeclared(subschema{s, at}, alternative)
	}
	sortErrors(l.errs)
	return l.errs
}

func (s *Schema) restrictsOnlyNames() bool {
	for name := range s.Properties { // any order: any other property counts
		if name != "name" && name != "generateName" {
			return false
		}
	}
	return reflect.DeepEqual(s, &Schema{Type: s.Type, Properties: s.Properties, Default: s.Default, Example: s.Example,
		ExternalDocs: s.ExternalDocs})
}

func (l *errorList) checkStructure(s *Schema, place string, at *field.Path) {
	if s == nil {
		return
	}
	if s.Type == "array" && s.Items == nil {
		l.add(field.Required(at.Child("items"), "must be specified"))
	}
	l.checkStructure(s.Items, atItem, at.Child("items"))
	l.checkStructure(s.valueSchema(), atField, at.Child("additionalProperties"))
	for _, p := range s.properties(at) {
		l.checkStructure(p.Schema, atField, p.at)
	}
	l.checkRestrictions(s, at, true)
	const notWithIntOrString = "must be false if x-kubernetes-int-or-string is true"
	if s.IntOrString && s.PreserveUnknownFields {
		l.add(field.Invalid(at.Child("x-kubernetes-preserve-unknown-fields"), true, notWithIntOrString))
	}
	if s.IntOrString && s.EmbeddedResource {
		l.add(field.Invalid(at.Child("x-kubernetes-embedded-resource"), true, notWithIntOrString))
	}
	if s.EmbeddedResource {
		l.requireValue(at.Child("type"), s.Type, "object", "must be object if x-kubernetes-embedded-resource is true")
		l.forbidIf(s.AdditionalProperties != nil, at.Child("additionalProperties"), "must not be used if x-kubernetes-embedded-resource is set")
		if !s.PreserveUnknownFields && len(s.Properties) == 0 {
			l.add(field.Required(at.Child("properties"),
				"must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields"))
		}
	} else if s.Type == "" && !s.IntOrString && !s.PreserveUnknownFields {
		l.add(field.Required(at.Child("type"), "must not be empty "+place))
	}
	if s.EmbeddedResource || place == atRoot {
		for _, standard := range []struct{ name, kind string }{{"apiVersion", "string"}, {"kind", "string"}, {"metadata", "object"}} {
			if p := s.Properties[standard.name]; p != nil && p.Type != standard.kind {
				l.add(field.Invalid(at.Child("properties").Key(standard.name).Child("type"), p.Type, "must be "+standard.kind))
			}
		}
	}
}

// checkRestrictions checks the pattern and the alternatives of a schema. The only alternatives that may have types are
// anyOf: [{type: integer}, {type: string}], directly at a field or in its first allOf.
func (l *errorList) checkRestrictions(s *Schema, at *field.Path, isField bool) {
	if _, err := regexp.Compile(s.Pattern); err != nil {
		l.add(field.Invalid(at.Child("pattern"), s.Pattern, fmt.Sprintf("must be a valid regular expression, but isn't: %v", err)))
	}
	if isField {
		s = s.withoutIntOrStringAlternatives()
		if len(s.AllOf) > 0 {
			s.AllOf = slices.Clone(s.AllOf)
			s.AllOf[0] = orEmpty(s.AllOf[0]).withoutIntOrStringAlternatives()
		}
	}
	for _, alternative := range s.alternatives(at) {
		l.checkAlternative(alternative.Schema, alternative.at)
	}
}

// withoutIntOrStringAlternatives returns a shallow copy of s, without anyOf if that is [{type: integer}, {type: string}].
func (s *Schema) withoutIntOrStringAlternatives() *Schema {
	rest := *s
	if reflect.DeepEqual(s.AnyOf, []*Schema{{Type: "integer"}, {Type: "string"}}) {
		rest.AnyOf = nil
	}
	return &rest
}

func (l *errorList) checkAlternative(s *Schema, at *field.Path) {
	if s == nil {
		return
	}
	l.checkRestrictions(s, at, false)
	l.checkAlternative(s.Items, at.Child("items"))
	for _, p := range s.properties(at) {
		l.checkAlternative(p.Schema, p.at)
	}
	forbid := func(isSet bool, keyword, wanted string) {
		l.forbidIf(isSet, at.Child(keyword), "must be "+wanted+" to be structural")
	}
	forbid(s.Type != "", "type", "empty")
	forbid(s.Title != "", "title", "empty")
	forbid(s.Description != "", "description", "empty")
	forbid(s.AdditionalProperties != nil, "additionalProperties", "undefined")
	forbid(s.Default != nil, "default", "undefined")
	forbid(s.Nullable, "nullable", "false")
	forbid(s.PreserveUnknownFields, "x-kubernetes-preserve-unknown-fields", "false")
	forbid(s.EmbeddedResource, "x-kubernetes-embedded-resource", "false")
	forbid(s.IntOrString, "x-kubernetes-int-or-string", "false")
	forbid(len(s.ListMapKeys) > 0, "x-kubernetes-list-map-keys", "empty")
	forbid(s.ListType != "", "x-kubernetes-list-type", "undefined")
	forbid(s.MapType != "", "x-kubernetes-map-type", "undefined")
	forbid(len(s.CELRules) > 0, "x-kubernetes-validations", "empty")
	l.forbidIf(s.Properties["metadata"] != nil, at.Child("properties").Key("metadata"), "must not be specified in a nested context")
}

// checkAlternativeDeclared checks that each property or item that allOf, anyOf, oneOf or not mentions is also declared in the enclosing
// schema.
func (l *errorList) checkAlternativeDeclared(declared, alternative subschema) {
	if alternative.Schema == nil {
		return
	}
	if declared.Schema == nil {
		l.add(field.Required(declared.at, "because it is defined in "+alternative.at.String()))
		return
	}
	for _, nested := range alternative.alternatives(alternative.at) {
		l.checkAlternativeDeclared(declared, nested)
	}
	l.checkAlternativeDeclared(subschema{declared.Items, declared.at.Child("items")}, subschema{alternative.Items, alternative.at.Child("items")})
	for _, name := range slices.Sorted(maps.Keys(alternative.Properties)) {
		l.checkAlternativeDeclared(subschema{declared.Properties[name], declared.at.Child("properties").Key(name)},
			subschema{alternative.Properties[name], alternative.at.Child("properties").Key(name)})
	}
}

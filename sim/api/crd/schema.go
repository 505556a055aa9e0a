package crd

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	kjson "sigs.k8s.io/json"
)

// Models the pruning and defaulting of custom resources (apiextensions-apiserver pkg/apiserver/schema: pruning, defaulting,
// objectmeta, v0.36).

// Schema is the OpenAPI v3 structural schema of a custom resource.
type Schema struct {
	Type                 string             `json:"type"`
	Properties           map[string]*Schema `json:"properties"`
	AdditionalProperties *SchemaOrBool      `json:"additionalProperties"`
	Items                *Schema            `json:"items"`
	Required             []string           `json:"required"`
	Enum                 []any              `json:"enum"`
	Default              any                `json:"default"`
	Nullable             bool               `json:"nullable"`
	Minimum              *json.Number       `json:"minimum"`
	Maximum              *json.Number       `json:"maximum"`
	ExclusiveMinimum     bool               `json:"exclusiveMinimum"`
	ExclusiveMaximum     bool               `json:"exclusiveMaximum"`
	MinLength            *int               `json:"minLength"`
	MaxLength            *int               `json:"maxLength"`
	Pattern              string             `json:"pattern"`
	MinItems             *int               `json:"minItems"`
	MaxItems             *int               `json:"maxItems"`
	MinProperties        *int               `json:"minProperties"`
	MaxProperties        *int               `json:"maxProperties"`

	PreserveUnknownFields bool `json:"x-kubernetes-preserve-unknown-fields"`
	EmbeddedResource      bool `json:"x-kubernetes-embedded-resource"`
	IntOrString           bool `json:"x-kubernetes-int-or-string"`

	CELRules     []any           `json:"x-kubernetes-validations"`
	Title        string          `json:"title"`
	Description  string          `json:"description"`
	Format       string          `json:"format"`
	Example      json.RawMessage `json:"example"`
	ExternalDocs json.RawMessage `json:"externalDocs"`
	MultipleOf   json.RawMessage `json:"multipleOf"`
	UniqueItems  bool            `json:"uniqueItems"`
	AllOf        []*Schema       `json:"allOf"`
	AnyOf        []*Schema       `json:"anyOf"`
	OneOf        []*Schema       `json:"oneOf"`
	Not          *Schema         `json:"not"`
	ListMapKeys  []string        `json:"x-kubernetes-list-map-keys"`
	ListType     string          `json:"x-kubernetes-list-type"`
	MapType      string          `json:"x-kubernetes-map-type"`
}

// SchemaOrBool is the value of additionalProperties: either a schema or a boolean that allows any property.
type SchemaOrBool struct {
	Schema *Schema
	Allows bool
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *SchemaOrBool) UnmarshalJSON(text []byte) error {
	if text := string(text); text == "true" || text == "false" {
		s.Allows = text == "true"
		return nil
	}
	s.Allows = true
	s.Schema = &Schema{}
	return kjson.UnmarshalCaseSensitivePreserveInts(text, s.Schema)
}

// propertySchema returns the schema of the named property. known is false if the property would be pruned.
func (s *Schema) propertySchema(name string) (schema *Schema, known bool) {
	if p, ok := s.Properties[name]; ok {
		return p, true
	}
	if a := s.AdditionalProperties; a != nil && a.Allows {
		return a.Schema, true
	}
	return nil, s.PreserveUnknownFields
}

// isStandardField reports whether name is apiVersion, kind or metadata, which every object has.
func isStandardField(name string) bool {
	return name == "apiVersion" || name == "kind" || name == "metadata"
}

// Prune removes the fields of value that the schema does not define and returns their paths. root is true if value is a
// top-level object.
func (s *Schema) Prune(value any, root bool, path string) []string {
	if s == nil {
		return nil
	}
	var pruned []string
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			fieldPath := strings.TrimPrefix(path+"."+name, ".")
			if (root || s.EmbeddedResource) && isStandardField(name) {
				pruned = append(pruned, pruneMetadata(value[name], fieldPath)...)
				continue
			}
			schema, known := s.propertySchema(name)
			if !known {
				delete(value, name)
				pruned = append(pruned, fieldPath)
				continue
			}
			pruned = append(pruned, schema.Prune(value[name], false, fieldPath)...)
		}
	case []any:
		for i, item := range value {
			pruned = append(pruned, s.Items.Prune(item, false, fmt.Sprintf("%s[%d]", path, i))...)
		}
	}
	return pruned
}

// pruneMetadata removes the fields that ObjectMeta does not define and returns their paths.
func pruneMetadata(value any, path string) (pruned []string) {
	metadata, _ := value.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(metadata)) {
		if _, known := (metav1.ObjectMeta{}).SwaggerDoc()[name]; !known {
			delete(metadata, name)
			pruned = append(pruned, path+"."+name)
		}
	}
	return pruned
}

// ApplyDefaults sets missing fields to their schema defaults. A null in a non-nullable field counts as missing and is
// removed if there is no default (pkg/apiserver/schema/defaulting PruneNonNullableNullsWithoutDefaults).
func (s *Schema) ApplyDefaults(value any) {
	if s == nil {
		return
	}
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
			p := s.Properties[name]
			if p == nil {
				continue
			}
			if is, exists := value[name]; p.Default != nil && (!exists || is == nil && !p.Nullable) {
				value[name] = runtime.DeepCopyJSONValue(p.Default)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(value)) {
			schema, _ := s.propertySchema(name)
			if schema != nil && value[name] == nil && !schema.Nullable {
				delete(value, name)
			}
			schema.ApplyDefaults(value[name])
		}
	case []any:
		for _, item := range value {
			s.Items.ApplyDefaults(item)
		}
	}
}

// compareVersions ranks API versions by client preference: v2, v1, v1beta2, v1beta1, v1alpha1, then all others by name.
// The result is positive if a is preferred.
func compareVersions(a, b string) int {
	x, y := versionRank(a), versionRank(b)
	if c := slices.Compare(x[:], y[:]); c != 0 {
		return c
	}
	return strings.Compare(b, a)
}

var versionNamePattern = regexp.MustCompile(`^v(\d+)(?:(alpha|beta)(\d+))?$`)

func versionRank(name string) [3]int {
	m := versionNamePattern.FindStringSubmatch(name)
	if m == nil {
		return [3]int{}
	}
	var major, minor int
	_, _ = fmt.Sscan(m[1], &major) // cannot fail: the regexp matched only digits
	_, _ = fmt.Sscan(m[3], &minor) // minor stays 0 for a version without alpha or beta
	return [3]int{map[string]int{"": 3, "beta": 2, "alpha": 1}[m[2]], major, minor}
}

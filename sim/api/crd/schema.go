package crd

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models schemas of custom resources (apiextensions-apiserver pkg/apiserver/schema: pruning, defaulting, objectmeta;
// pkg/apiserver/validation and kube-openapi pkg/validation, v0.36).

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

	// The following fields are parsed but not enforced.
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
	return json.Unmarshal(text, s.Schema)
}

// UnenforcedKeywords lists the keywords in the schema that ksim does not enforce: CEL rules, schema combinators and
// string formats.
func (s *Schema) UnenforcedKeywords() []string {
	found := map[string]bool{}
	s.walk(func(s *Schema) {
		found["x-kubernetes-validations"] = found["x-kubernetes-validations"] || len(s.CELRules) > 0
		found["allOf"] = found["allOf"] || len(s.AllOf) > 0
		found["anyOf"] = found["anyOf"] || len(s.AnyOf) > 0 && !s.IntOrString
		found["oneOf"] = found["oneOf"] || len(s.OneOf) > 0
		found["not"] = found["not"] || s.Not != nil
		found["format"] = found["format"] || s.Format != "" && s.Type == "string"
	})
	var list []string
	for _, name := range [...]string{"x-kubernetes-validations", "allOf", "anyOf", "oneOf", "not", "format"} {
		if found[name] {
			list = append(list, name)
		}
	}
	return list
}

func (s *Schema) walk(do func(*Schema)) {
	if s == nil {
		return
	}
	do(s)
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		s.Properties[name].walk(do)
	}
	s.Items.walk(do)
	if s.AdditionalProperties != nil {
		s.AdditionalProperties.Schema.walk(do)
	}
}

// validateStructural checks that every node of the schema has a type and that all patterns compile.
func (s *Schema) validateStructural(at *field.Path) field.ErrorList {
	var errs field.ErrorList
	if s.Type == "" && !s.IntOrString && !s.PreserveUnknownFields {
		errs = append(errs, field.Required(at.Child("type"), "must not be empty for specified object fields"))
	}
	if s.Type == "array" && s.Items == nil {
		errs = append(errs, field.Required(at.Child("items"), "must be specified"))
	}
	if _, err := regexp.Compile(s.Pattern); err != nil {
		errs = append(errs, field.Invalid(at.Child("pattern"), s.Pattern,
			fmt.Sprintf("must be a valid regular expression, but isn't: %v", err)))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		if s.Properties[name] != nil {
			errs = append(errs, s.Properties[name].validateStructural(at.Child("properties").Key(name))...)
		}
	}
	if s.Items != nil {
		errs = append(errs, s.Items.validateStructural(at.Child("items"))...)
	}
	if a := s.AdditionalProperties; a != nil && a.Schema != nil {
		errs = append(errs, a.Schema.validateStructural(at.Child("additionalProperties"))...)
	}
	return errs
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
			here := strings.TrimPrefix(path+"."+name, ".")
			if (root || s.EmbeddedResource) && isStandardField(name) {
				pruned = append(pruned, pruneMetadata(value[name], here)...)
				continue
			}
			schema, known := s.propertySchema(name)
			if !known {
				delete(value, name)
				pruned = append(pruned, here)
				continue
			}
			pruned = append(pruned, schema.Prune(value[name], false, here)...)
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
			if is, there := value[name]; p.Default != nil && (!there || is == nil && !p.Nullable) {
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

// Validate validates value against the schema and reports errors relative to the given field path.
func (s *Schema) Validate(value any, at *field.Path) field.ErrorList {
	if s == nil || value == nil && s.Nullable {
		return nil
	}
	name := at.String()
	if kind := jsonTypeOf(value); !s.acceptsType(kind) {
		want := s.Type
		if s.IntOrString {
			want = "integer,string"
		}
		return field.ErrorList{field.TypeInvalid(at, value,
			fmt.Sprintf("%s in body must be of type %s: %q", name, want, kind))}
	}
	var errs field.ErrorList
	if len(s.Enum) > 0 && !slices.ContainsFunc(s.Enum, func(v any) bool { return fmt.Sprint(v) == fmt.Sprint(value) }) {
		errs = append(errs, field.NotSupported(at, value, toStrings(s.Enum)))
	}
	switch v := value.(type) {
	case string:
		errs = append(errs, s.validateString(v, at)...)
	case map[string]any:
		errs = append(errs, s.validateMap(v, at)...)
	case []any:
		errs = append(errs, s.validateList(v, at)...)
	case bool:
	default:
		errs = append(errs, s.validateNumber(v, at)...)
	}
	return errs
}

func toStrings(values []any) []string {
	var texts []string
	for _, v := range values {
		texts = append(texts, fmt.Sprint(v))
	}
	return texts
}

func jsonTypeOf(value any) string {
	switch value := value.(type) {
	case nil:
		return "null"
	case string:
		return "string"
	case bool:
		return "boolean"
	case map[string]any:
		return "object"
	case []any:
		return "array"
	default:
		if n, ok := parseRational(value); ok && n.IsInt() {
			return "integer"
		}
		return "number"
	}
}

func parseRational(value any) (*big.Rat, bool) { return new(big.Rat).SetString(fmt.Sprint(value)) }

func (s *Schema) acceptsType(kind string) bool {
	switch {
	case s.IntOrString:
		return kind == "integer" || kind == "string"
	case s.Type == "" || s.Type == kind:
		return true
	}
	return s.Type == "number" && kind == "integer"
}

func (s *Schema) validateString(v string, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	length := len([]rune(v))
	if s.MinLength != nil && length < *s.MinLength {
		errs = append(errs, field.Invalid(at, v,
			fmt.Sprintf("%s in body should be at least %d chars long", at, *s.MinLength)))
	}
	if s.MaxLength != nil && length > *s.MaxLength {
		errs = append(errs, field.TooLong(at, v, *s.MaxLength))
	}
	if s.Pattern != "" {
		if re, err := regexp.Compile(s.Pattern); err == nil && !re.MatchString(v) {
			errs = append(errs, field.Invalid(at, v, fmt.Sprintf("%s in body should match '%s'", at, s.Pattern)))
		}
	}
	return errs
}

func (s *Schema) validateNumber(v any, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	n, ok := parseRational(v)
	if !ok {
		return nil
	}
	bound := func(limit *json.Number, exclusive bool, wrong int, words string) {
		if limit == nil {
			return
		}
		l, ok := parseRational(*limit)
		if !ok {
			return
		}
		c := n.Cmp(l)
		if !exclusive {
			words += " or equal to"
		}
		if c == wrong || c == 0 && exclusive {
			errs = append(errs, field.Invalid(at, v, fmt.Sprintf("%s in body should be %s %s", at, words, *limit)))
		}
	}
	bound(s.Minimum, s.ExclusiveMinimum, -1, "greater than")
	bound(s.Maximum, s.ExclusiveMaximum, 1, "less than")
	return errs
}

func (s *Schema) validateMap(v map[string]any, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	for _, name := range s.Required {
		if _, there := v[name]; !there {
			errs = append(errs, field.Required(at.Child(name), ""))
		}
	}
	if s.MinProperties != nil && len(v) < *s.MinProperties {
		errs = append(errs, field.Invalid(at, len(v),
			fmt.Sprintf("%s in body should have at least %d properties", at, *s.MinProperties)))
	}
	if s.MaxProperties != nil && len(v) > *s.MaxProperties {
		errs = append(errs, field.TooMany(at, len(v), *s.MaxProperties))
	}
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if schema, _ := s.propertySchema(name); schema != nil {
			errs = append(errs, schema.Validate(v[name], at.Child(name))...)
		}
	}
	return errs
}

func (s *Schema) validateList(v []any, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	if s.MinItems != nil && len(v) < *s.MinItems {
		errs = append(errs, field.Invalid(at, len(v),
			fmt.Sprintf("%s in body should have at least %d items", at, *s.MinItems)))
	}
	if s.MaxItems != nil && len(v) > *s.MaxItems {
		errs = append(errs, field.TooMany(at, len(v), *s.MaxItems))
	}
	for i, item := range v {
		errs = append(errs, s.Items.Validate(item, at.Index(i))...)
	}
	return errs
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

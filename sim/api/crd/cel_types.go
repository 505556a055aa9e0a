package crd

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	"ksim/sim/api/crd/celenv"
	"ksim/sim/api/crd/formats"
)

// Models how CEL rules see a custom resource (apiserver pkg/cel/common: schemas.go, values.go; pkg/cel/escaping.go, v0.37):
// the types of its fields, escaped names, and sets and map lists that are equal in any order.

// isCELKeyword reports whether a property name is reserved in CEL.
func isCELKeyword(name string) bool {
	switch name {
	case "true", "false", "null", "in", "as", "break", "const", "continue", "else", "for", "function", "if", "import", "let",
		"loop", "package", "namespace", "return", "var", "void", "while":
		return true
	}
	return false
}

// escapeName returns the name under which a rule selects a property.
func escapeName(name string) string {
	if isCELKeyword(name) {
		return "__" + name + "__"
	}
	name = strings.ReplaceAll(name, "__", "__underscores__")
	name = strings.ReplaceAll(name, ".", "__dot__")
	name = strings.ReplaceAll(name, "-", "__dash__")
	return strings.ReplaceAll(name, "/", "__slash__")
}

// celField returns the schema of the property that a rule selects with a name, or nil.
func (s *Schema) celField(name string) *Schema {
	if s.EmbeddedResource && isStandardField(name) {
		text := &Schema{Type: "string"}
		if name != "metadata" {
			return text
		}
		own := s.Properties[name]
		if own != nil && own.Properties["name"] != nil && own.Properties["generateName"] != nil {
			return own
		}
		return &Schema{Type: "object", Properties: map[string]*Schema{"name": text, "generateName": text}}
	}
	if p := s.Properties[name]; p != nil {
		return p
	}
	for _, property := range slices.Sorted(maps.Keys(s.Properties)) {
		if escapeName(property) == name {
			return s.Properties[property]
		}
	}
	return nil
}

// valueSchema returns the schema of the values of a map, or nil if s does not describe a map.
func (s *Schema) valueSchema() *Schema {
	if s.AdditionalProperties == nil {
		return nil
	}
	return s.AdditionalProperties.Schema
}

// typeProvider tells CEL's type checker about the objects in a schema.
type typeProvider struct {
	types.Provider
	objects map[string]*Schema // the schemas of objects, keyed by CEL type name
}

// typeOf returns the CEL type of the values of s, or nil if rules cannot access them. An object type gets the given name.
func (p *typeProvider) typeOf(s *Schema, name string) *cel.Type {
	switch {
	case s == nil:
		return nil
	case s.IntOrString:
		return cel.DynType
	case s.Type == "array":
		if item := p.typeOf(s.Items, name+".@idx"); item != nil {
			return cel.ListType(item)
		}
	case s.Type == "object" && s.valueSchema() != nil:
		if value := p.typeOf(s.valueSchema(), name+".@elem"); value != nil {
			return cel.MapType(cel.StringType, value)
		}
	case s.Type == "object":
		p.objects[name] = s
		return cel.ObjectType(name)
	case s.Type == "boolean":
		return cel.BoolType
	case s.Type == "integer":
		return cel.IntType
	case s.Type == "number":
		return cel.DoubleType
	case s.Type != "string":
		return nil
	case s.Format == "byte":
		return cel.BytesType
	case s.Format == "duration":
		return cel.DurationType
	case s.Format == "date" || s.Format == "date-time":
		return cel.TimestampType
	default:
		return cel.StringType
	}
	return nil
}

// FindStructType implements types.Provider.
func (p *typeProvider) FindStructType(name string) (*types.Type, bool) {
	if p.objects[name] != nil {
		return types.NewTypeTypeWithParam(cel.ObjectType(name)), true
	}
	return p.Provider.FindStructType(name)
}

// FindStructFieldType implements types.Provider.
func (p *typeProvider) FindStructFieldType(name, fieldName string) (*types.FieldType, bool) {
	s := p.objects[name]
	if s == nil {
		return p.Provider.FindStructFieldType(name, fieldName)
	}
	t := p.typeOf(s.celField(fieldName), name+"."+fieldName)
	if t == nil {
		return nil, false
	}
	return &types.FieldType{Type: t}, true
}

// celValue converts a JSON value to CEL. s is nil for a value without a schema.
func (s *Schema) celValue(value any) ref.Val {
	if s == nil {
		s = &Schema{}
	}
	switch v := value.(type) {
	case nil:
		return types.NullValue
	case map[string]any:
		return s.celMap(v)
	case []any:
		items := make([]ref.Val, len(v))
		for i, item := range v {
			items[i] = s.Items.celValue(item)
		}
		list := types.NewRefValList(types.DefaultTypeAdapter, items)
		if s.ListType == "set" || s.ListType == "map" {
			return unorderedList{list, s.ListMapKeys}
		}
		return list
	case string:
		return s.celString(v)
	}
	scalar := types.DefaultTypeAdapter.NativeToValue(value)
	switch {
	case s.Type == "number":
		return scalar.ConvertToType(types.DoubleType)
	case s.Type == "integer" || s.IntOrString:
		return scalar.ConvertToType(types.IntType)
	}
	return scalar
}

func (s *Schema) celMap(object map[string]any) ref.Val {
	entries := make(map[string]ref.Val, len(object))
	for name, value := range object { // any order: the loop only fills a map
		switch {
		case s.Type != "object" || s.valueSchema() != nil:
			entries[name] = s.valueSchema().celValue(value)
		case value == nil: // a null field counts as absent
		default:
			property := s.Properties[name]
			if s.EmbeddedResource && isStandardField(name) {
				property = s.celField(name)
			}
			converted := property.celValue(value)
			entries[escapeName(name)] = converted
			if isCELKeyword(name) {
				entries[name] = converted
			}
		}
	}
	return celenv.NewMap(entries)
}

func (s *Schema) celString(text string) ref.Val {
	switch s.Format {
	case "byte":
		decoded, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return types.NewErr("Invalid byte formatted string %s: %v", text, err)
		}
		return types.Bytes(decoded)
	case "duration":
		d, err := formats.ParseDuration(text)
		if err != nil {
			return types.NewErr("Invalid duration %s: %v", text, err)
		}
		return types.Duration{Duration: d}
	case "date", "date-time":
		layout := time.RFC3339
		if s.Format == "date" {
			layout = time.DateOnly
		}
		t, err := time.ParseInLocation(layout, text, time.UTC)
		if err != nil {
			return types.NewErr("Invalid %s formatted string %s: %v", s.Format, text, err)
		}
		return types.Timestamp{Time: t}
	}
	return types.String(text)
}

// unorderedList is a list whose x-kubernetes-list-type is set or map.
type unorderedList struct {
	traits.Lister
	keys []string // the key fields of a map list; empty for a set
}

// Equal ignores the order of the items.
func (l unorderedList) Equal(other ref.Val) ref.Val {
	list, ok := other.(traits.Lister)
	if !ok || l.Size() != list.Size() {
		return types.False
	}
	for _, item := range celenv.Items(list) {
		if l.Contains(item) != types.True {
			return types.False
		}
	}
	return types.True
}

// Add returns the union. An item of other replaces the item that has the same keys.
func (l unorderedList) Add(other ref.Val) ref.Val {
	list, ok := other.(traits.Lister)
	if !ok {
		return types.MaybeNoSuchOverloadErr(other)
	}
	items := celenv.Items(l)
	for _, added := range celenv.Items(list) {
		if i := slices.IndexFunc(items, func(item ref.Val) bool { return l.sameKeys(item, added) }); i >= 0 {
			items[i] = added
		} else {
			items = append(items, added)
		}
	}
	return unorderedList{types.NewRefValList(types.DefaultTypeAdapter, items), l.keys}
}

func (l unorderedList) sameKeys(a, b ref.Val) bool {
	first, isMap := a.(traits.Mapper)
	second, isAlsoMap := b.(traits.Mapper)
	if len(l.keys) == 0 || !isMap || !isAlsoMap {
		return a.Equal(b) == types.True
	}
	for _, key := range l.keys {
		name := types.String(escapeName(key))
		if first.Get(name).Equal(second.Get(name)) != types.True {
			return false
		}
	}
	return true
}

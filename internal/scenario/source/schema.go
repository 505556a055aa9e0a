package source

import (
	"reflect"
	"strings"
)

// paramReferencePattern is a regular expression for a string with a ${name} parameter, which can stand for a value of any type. In
// a schema that allows several types, a pattern restricts only strings.
const paramReferencePattern = `\$\{`

// Schema returns the JSON Schema of the YAML that Decode accepts for a Go type.
func Schema(t reflect.Type) map[string]any {
	if own, ok := reflect.New(t).Interface().(Decodable); ok {
		if isStructured(t.Kind()) {
			return SchemaOrParamReference(own.Schema())
		}
		return own.Schema()
	}
	switch {
	case t == durationType:
		return DurationSchema()
	case t.Kind() == reflect.Pointer:
		return orNull(Schema(t.Elem()))
	case t.Kind() == reflect.Slice:
		return map[string]any{"type": []string{"array", "null", "string"}, "pattern": paramReferencePattern, "items": Schema(t.Elem())}
	case t.Kind() == reflect.Map:
		return map[string]any{"type": []string{"object", "null", "string"}, "pattern": paramReferencePattern,
			"additionalProperties": Schema(t.Elem())}
	case t.Kind() == reflect.Struct:
		return structSchema(t)
	case t.Kind() == reflect.Bool:
		return SchemaOrParamReference(map[string]any{"type": "boolean"})
	case t.Kind() == reflect.Int, t.Kind() == reflect.Int64:
		return SchemaOrParamReference(map[string]any{"type": "integer"})
	case t.Kind() == reflect.Uint64:
		return SchemaOrParamReference(map[string]any{"type": "integer", "minimum": 0})
	}
	return map[string]any{"type": "string"}
}

// SchemaOrParamReference returns a schema that accepts any of the given schemas, or a string that contains a ${name} parameter.
func SchemaOrParamReference(forms ...any) map[string]any {
	return map[string]any{"anyOf": append(forms, map[string]any{"type": "string", "pattern": paramReferencePattern})}
}

// orNull returns a schema that accepts null as well as what the given one accepts.
func orNull(schema map[string]any) map[string]any {
	either := map[string]any{"anyOf": []any{schema, map[string]any{"type": "null"}}}
	if description, found := schema["description"]; found {
		either["description"] = description
	}
	return either
}

// DurationSchema returns the JSON Schema of a duration.
func DurationSchema() map[string]any {
	return map[string]any{"type": []string{"string", "integer"}, "pattern": `^([0-9.]+(ns|us|µs|ms|s|m|h))+$|^0$|` + paramReferencePattern,
		"minimum": 0, "maximum": 0, // 0 is the only duration that may be written without a unit
		"description": "a duration such as 90s, 1m30s, 500ms"}
}

func structSchema(t reflect.Type) map[string]any {
	properties := map[string]any{}
	var required []string
	for _, f := range reflect.VisibleFields(t) {
		key := f.Tag.Get("yaml")
		if key == "" {
			continue
		}
		schema := Schema(f.Type)
		if choices := f.Tag.Get("oneof"); choices != "" {
			schema = SchemaOrParamReference(map[string]any{"enum": strings.Split(choices, "|")})
		}
		if doc := f.Tag.Get("doc"); doc != "" {
			schema["description"] = doc
		}
		if f.Tag.Get("must") == nonEmptyTagValue {
			schema["minLength"] = 1
		}
		if f.Tag.Get("must") != "" {
			required = append(required, key)
		}
		properties[key] = schema
	}
	schema := map[string]any{"type": []string{"object", "string"}, "pattern": paramReferencePattern, "properties": properties,
		"additionalProperties": false}
	if required != nil {
		schema["required"] = required
	}
	return schema
}

// JSONKeys returns the JSON field names of the struct at the given path within type t, or nil if the path does
// not lead to a struct. It leaves out the fields for which include, given the struct and the JSON name, returns false.
func JSONKeys(t reflect.Type, path string, include func(declaredIn reflect.Type, key string) bool) []string {
	for _, name := range strings.FieldsFunc(path, func(r rune) bool { return r == '.' || r == '[' }) {
		t = elementType(t)
		field, found := reflect.StructField{}, false
		if t.Kind() == reflect.Struct && !strings.HasSuffix(name, "]") {
			for _, f := range reflect.VisibleFields(t) {
				if jsonKey(f) == name {
					field, found = f, true
				}
			}
			if !found {
				return nil
			}
			t = field.Type
		}
	}
	var keys []string
	t = elementType(t)
	if t.Kind() == reflect.Struct {
		for _, f := range reflect.VisibleFields(t) {
			if key := jsonKey(f); key != "" && key != "-" && include(declaringStruct(t, f), key) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// declaringStruct returns the struct that declares a visible field of t: t itself, or a struct that it embeds.
func declaringStruct(t reflect.Type, f reflect.StructField) reflect.Type {
	if len(f.Index) == 1 {
		return t
	}
	return elementType(t.FieldByIndex(f.Index[:len(f.Index)-1]).Type)
}

func jsonKey(f reflect.StructField) string {
	key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return key
}

// elementType strips all pointer and slice layers from a type.
func elementType(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return t
}

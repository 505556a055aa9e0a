// Package jsonpath evaluates the JSONPath templates of kubectl and of custom resource definitions. It wraps client-go's
// util/jsonpath, whose wildcard (.*) and recursive descent (..) visit the fields of an object in the random order of a Go map.
// Here they visit them in the order of their names, so that a run repeats exactly.
package jsonpath

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/client-go/util/jsonpath"
)

// Template is a parsed JSONPath template.
type Template struct {
	*jsonpath.JSONPath
	visitsAllFields bool // the template may have a wildcard or a recursive descent
}

// Parse parses a template such as "{.items[*].metadata.name}". It returns client-go's error if the syntax is invalid.
func Parse(text string) (*Template, error) {
	path := jsonpath.New("out")
	if err := path.Parse(text); err != nil {
		return nil, err
	}
	// A wildcard has several spellings, such as .* and ['*'], but [*] applies only to lists.
	hasWildcard := strings.Contains(strings.ReplaceAll(text, "[*]", ""), "*")
	return &Template{JSONPath: path, visitsAllFields: hasWildcard || strings.Contains(text, "..")}, nil
}

// ParseField parses a path without braces, such as ".spec.replicas", as custom resource definitions write it. A field that an
// object lacks is then not an error.
func ParseField(path string) (*Template, error) {
	t, err := Parse("{" + path + "}")
	if err != nil {
		return nil, err
	}
	t.AllowMissingKeys(true)
	return t, nil
}

// First returns the first value that the template selects in a decoded JSON object. It returns nil if there is none, or if the
// template does not fit the object.
func (t *Template) First(object map[string]any) any {
	results, err := t.FindResults(object)
	if err != nil || len(results) == 0 || len(results[0]) == 0 {
		return nil
	}
	return results[0][0].Interface()
}

// Execute applies the template to decoded JSON, and writes the result to w.
func (t *Template) Execute(w io.Writer, data any) error {
	results, err := t.FindResults(data)
	if err != nil {
		return err
	}
	for _, values := range results {
		if err := t.PrintResults(w, values); err != nil {
			return err
		}
	}
	return nil
}

// FindResults applies the template to decoded JSON. It returns one list of values for each part of the template.
func (t *Template) FindResults(data any) ([][]reflect.Value, error) {
	if !t.visitsAllFields {
		return t.JSONPath.FindResults(data)
	}
	// client-go visits map keys in random order but struct fields in declaration order, so convert the maps to structs.
	results, err := t.JSONPath.FindResults(mapsToStructs(data))
	if err != nil {
		const notAList = " is not array or slice"
		if strings.HasPrefix(err.Error(), "struct {") && strings.HasSuffix(err.Error(), notAList) {
			return nil, errors.New("map[string]interface {}" + notAList)
		}
		return nil, err
	}
	for _, values := range results {
		for i := range values {
			value := structsToMaps(values[i].Interface())
			values[i] = reflect.ValueOf(&value).Elem() // unlike ValueOf(value), this is also valid for null
		}
	}
	return results, nil
}

// mapsToStructs returns a copy of decoded JSON in which each object is a struct with its fields sorted by name.
func mapsToStructs(value any) any {
	switch value := value.(type) {
	case []any:
		return convertItems(value, mapsToStructs)
	case map[string]any:
		keys := slices.Sorted(maps.Keys(value))
		fields := make([]reflect.StructField, len(keys))
		for i, key := range keys {
			// client-go looks a field up by its json tag, which ends at a comma, and otherwise by its Go name. The tag "key" keeps the
			// exact name for structsToMaps.
			tag := fmt.Sprintf("json:%q key:%q", strings.ReplaceAll(key, ",", "%2C"), key)
			fields[i] = reflect.StructField{Name: fmt.Sprint("SortedField", i), Type: reflect.TypeFor[any](), Tag: reflect.StructTag(tag)}
		}
		object := reflect.New(reflect.StructOf(fields)).Elem()
		for i, key := range keys {
			if value[key] != nil {
				object.Field(i).Set(reflect.ValueOf(mapsToStructs(value[key])))
			}
		}
		return object.Interface()
	}
	return value
}

// structsToMaps reverses mapsToStructs.
func structsToMaps(value any) any {
	if list, isList := value.([]any); isList {
		return convertItems(list, structsToMaps)
	}
	object := reflect.ValueOf(value)
	if object.Kind() != reflect.Struct {
		return value
	}
	fields := map[string]any{}
	for i := range object.NumField() {
		fields[object.Type().Field(i).Tag.Get("key")] = structsToMaps(object.Field(i).Interface())
	}
	return fields
}

func convertItems(list []any, convert func(any) any) []any {
	converted := make([]any, len(list))
	for i, item := range list {
		converted[i] = convert(item)
	}
	return converted
}

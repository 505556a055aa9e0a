package output

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"ksim/sim/api/jsonpath"
	"ksim/sim/api/quantity"
)

// Models --sort-by (kubectl pkg/cmd/get/sorter.go, v0.36). Leaves out: sorting by fields that are lists or objects.

// ErrUnsortable is wrapped by the error for a field whose values have no order.
var ErrUnsortable = errors.New("unsortable type")

// IndexesSortedByField returns the indexes of objects sorted by the field at path. The sort is stable, unlike kubectl's. It
// returns an error if the path is invalid, no object has the field, or the field's type is not sortable.
func IndexesSortedByField(objects []map[string]any, path string) ([]int, error) {
	template, err := RelaxedJSONPath(path)
	if err != nil {
		template = path
	}
	parsed, err := jsonpath.Parse(template)
	if err != nil {
		return nil, fmt.Errorf("sorting error: %v", err)
	}
	parsed.AllowMissingKeys(true)
	order := make([]int, len(objects))
	values := make([]reflect.Value, len(objects))
	found := false
	for i, obj := range objects {
		order[i] = i
		results, err := parsed.FindResults(obj)
		if err != nil {
			return nil, fmt.Errorf("Failed to get values for %#v using %s (%#v)", results, template, err)
		}
		if len(results) > 0 && len(results[0]) > 0 {
			values[i], found = results[0][0], true
		}
	}
	if len(objects) > 0 && !found {
		return nil, fmt.Errorf("couldn't find any field with path %q in the list of objects", template)
	}
	var sortErr error
	slices.SortStableFunc(order, func(a, b int) int {
		c, err := compareFieldValues(values[a], values[b])
		if err != nil {
			sortErr = fmt.Errorf("Field %s in %T is an %w: %s, err: %v", template, objects, ErrUnsortable, values[a].Kind(), err)
		}
		return c
	})
	return order, sortErr
}

// compareFieldValues orders two field values. A missing value sorts first.
func compareFieldValues(a, b reflect.Value) (int, error) {
	for a.IsValid() && a.Kind() == reflect.Interface {
		a = a.Elem()
	}
	for b.IsValid() && b.Kind() == reflect.Interface {
		b = b.Elem()
	}
	switch {
	case !a.IsValid() || !b.IsValid():
		return boolToInt(a.IsValid()) - boolToInt(b.IsValid()), nil
	case a.Kind() != b.Kind():
		return 0, fmt.Errorf("unsortable interface: %v", a.Kind())
	}
	switch a.Kind() {
	case reflect.Int64:
		return cmp.Compare(a.Int(), b.Int()), nil
	case reflect.Float64:
		return cmp.Compare(a.Float(), b.Float()), nil
	case reflect.String:
		return compareStrings(a.String(), b.String()), nil
	}
	return 0, fmt.Errorf("unsortable type: %v", a.Type())
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// compareStrings compares two strings numerically if both are resource quantities, and lexically otherwise.
func compareStrings(a, b string) int {
	x, errX := quantity.Parse(a)
	y, errY := quantity.Parse(b)
	if errX != nil || errY != nil {
		return strings.Compare(a, b)
	}
	return x.Cmp(y)
}

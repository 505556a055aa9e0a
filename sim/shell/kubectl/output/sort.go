package output

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
)

// Models --sort-by (kubectl pkg/cmd/get/sorter.go, v0.36). Leaves out: an order of lists and structures.

// Order returns in which order objects come when they are sorted by a field, by their indices. Equals keep theirs,
// where kubectl leaves it to chance. Errors: the path is wrong, none of the objects has the field, or it has no order.
func Order(objects []map[string]any, path string) ([]int, error) {
	template, err := Relaxed(path)
	if err != nil {
		template = path
	}
	parsed, err := newPath(template)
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
	var wrong error
	slices.SortStableFunc(order, func(a, b int) int {
		c, err := compare(values[a], values[b])
		if err != nil {
			wrong = fmt.Errorf("Field %s in %T is an unsortable type: %s, err: %v", template, objects, values[a].Kind(), err)
		}
		return c
	})
	return order, wrong
}

// compare orders two fields; what has none comes first.
func compare(a, b reflect.Value) (int, error) {
	for a.IsValid() && a.Kind() == reflect.Interface {
		a = a.Elem()
	}
	for b.IsValid() && b.Kind() == reflect.Interface {
		b = b.Elem()
	}
	switch {
	case !a.IsValid() || !b.IsValid():
		return boolInt(a.IsValid()) - boolInt(b.IsValid()), nil
	case a.Kind() != b.Kind():
		return 0, fmt.Errorf("unsortable interface: %v", a.Kind())
	}
	switch a.Kind() {
	case reflect.Int64:
		return cmp.Compare(a.Int(), b.Int()), nil
	case reflect.Float64:
		return cmp.Compare(a.Float(), b.Float()), nil
	case reflect.String:
		return compareTexts(a.String(), b.String()), nil
	}
	return 0, fmt.Errorf("unsortable type: %v", a.Type())
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// compareTexts orders quantities by what they are worth.
func compareTexts(a, b string) int {
	x, errX := resource.ParseQuantity(a)
	y, errY := resource.ParseQuantity(b)
	if errX != nil || errY != nil {
		return strings.Compare(a, b)
	}
	return x.Cmp(y)
}

package output

import (
	"errors"
	"fmt"
	"strings"

	"ksim/sim/api/jsonpath"
)

// Models the conditions of kubectl wait --for=jsonpath (pkg/cmd/wait/json.go, v0.36).

// JSONPathMatcher returns a function that reports whether an object has the wanted value at a JSONPath. An empty wanted matches
// any value.
func JSONPathMatcher(path, wanted string) (func(obj map[string]any) (bool, error), error) {
	expression, err := RelaxedJSONPath(path)
	if err != nil {
		return nil, err
	}
	if expression == "" {
		return nil, errors.New("jsonpath expression cannot be empty")
	}
	printer, err := jsonpath.Parse(expression)
	if err != nil {
		return nil, err
	}
	printer.AllowMissingKeys(true)
	return func(obj map[string]any) (bool, error) {
		found, err := printer.FindResults(obj)
		switch {
		case err != nil:
			return false, err
		case len(found) == 0 || len(found[0]) == 0:
			return false, nil
		case len(found) > 1:
			return false, errors.New("given jsonpath expression matches more than one list")
		case len(found[0]) > 1:
			return false, errors.New("given jsonpath expression matches more than one value")
		case wanted == "":
			return true, nil
		}
		switch value := found[0][0].Interface().(type) {
		case map[string]any, []any:
			return false, errors.New("jsonpath leads to a nested object or list which is not supported")
		default:
			return strings.TrimSpace(fmt.Sprint(value)) == strings.TrimSpace(wanted), nil
		}
	}, nil
}

package crd

import (
	"regexp"
	"strconv"
	"strings"
)

// Models the JSONPath expressions of printer columns (client-go util/jsonpath, v0.36): fields, indices, [*], and
// filters that compare a field with a string, such as [?(@.type=="Ready")]. Leaves out: recursive descent, slices,
// unions and other comparisons.

var jsonPathStepPattern = regexp.MustCompile(`^(?:\.((?:\\.|[^.\[\]\\])+)|\['([^']*)'\]|\[(-?\d+|\*)\]|` +
	`\[\?\(@((?:\.(?:\\.|[^.\[\]\\=!<>() ])+)+)\s*==\s*["']([^"']*)["']\)\])`)

// EvaluateJSONPath returns the values selected by a JSONPath expression, or nil if the expression is not supported.
func EvaluateJSONPath(value any, path string) []any {
	values := []any{value}
	for path = strings.TrimSpace(path); path != "" && path != "."; {
		m := jsonPathStepPattern.FindStringSubmatch(path)
		if m == nil {
			return nil
		}
		var next []any
		for _, v := range values {
			next = append(next, applyJSONPathStep(v, m)...)
		}
		values, path = next, path[len(m[0]):]
	}
	return values
}

// applyJSONPathStep evaluates one JSONPath step on value. m holds the submatches of jsonPathStepPattern.
func applyJSONPathStep(value any, m []string) []any {
	list, _ := value.([]any)
	switch {
	case m[1] != "" || m[2] != "":
		fields, _ := value.(map[string]any)
		if below, exists := fields[strings.ReplaceAll(m[1], `\`, "")+m[2]]; exists {
			return []any{below}
		}
	case m[3] == "*":
		return list
	case m[3] != "":
		i, err := strconv.Atoi(m[3])
		if i < 0 {
			i += len(list)
		}
		if err == nil && i >= 0 && i < len(list) {
			return list[i : i+1]
		}
	case m[4] != "":
		var kept []any
		for _, item := range list {
			if found := EvaluateJSONPath(item, m[4]); len(found) == 1 && found[0] == m[5] {
				kept = append(kept, item)
			}
		}
		return kept
	}
	return nil
}

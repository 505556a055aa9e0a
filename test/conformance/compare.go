package conformance

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// FirstDifference compares the responses to one case: status codes, the reasons and field paths of errors, and returned objects. It
// ignores messages, warnings and managedFields. kind is "" if the responses agree.
func FirstDifference(recorded, simulated []Response) (kind, detail string) {
	for i, want := range recorded {
		got := simulated[i]
		messages := fmt.Sprintf("real: %d %.280v\n\tksim: %d %.280v", want.Code, want.Body["message"], got.Code, got.Body["message"])
		switch {
		case want.Code >= 400 && got.Code < 400:
			return "wrongly accepted", messages
		case want.Code < 400 && got.Code >= 400:
			return "wrongly refused", messages
		case want.Code != got.Code || want.Code >= 400 && want.Body["reason"] != got.Body["reason"]:
			return "other status", messages
		case want.Code >= 400:
			if wantFields, gotFields := invalidFields(want), invalidFields(got); !slices.Equal(wantFields, gotFields) {
				return "other causes", fmt.Sprintf("real: %q\n\tksim: %q", wantFields, gotFields)
			}
		default:
			if fields := differentFields(want.Body, got.Body); len(fields) > 0 {
				return "other object", strings.Join(fields, "; ")
			}
		}
	}
	return "", ""
}

// invalidFields returns the sorted set of the field paths in a Status.
func invalidFields(r Response) []string {
	details, _ := r.Body["details"].(map[string]any)
	causes, _ := details["causes"].([]any)
	var fields []string
	for _, cause := range causes {
		field, _ := cause.(map[string]any)["field"].(string)
		fields = append(fields, field)
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}

// differentFields describes the fields in which two objects differ.
func differentFields(recorded, simulated map[string]any) []string {
	want, got := map[string]string{}, map[string]string{}
	flatten(recorded, "", want)
	flatten(simulated, "", got)
	all := maps.Clone(want)
	maps.Copy(all, got)
	var fields []string
	for _, path := range slices.Sorted(maps.Keys(all)) {
		// ksim does not describe the columns of tables (docs/clients.md).
		isColumnDescription := strings.Contains(path, "columnDefinitions[") && strings.HasSuffix(path, "].description")
		if want[path] != got[path] && !isColumnDescription {
			fields = append(fields, fmt.Sprintf("%s: real %s, ksim %s", path, want[path], got[path]))
		}
	}
	return fields
}

// flatten adds the normalized leaves of a JSON value to leaves, by path. An empty object or list is a leaf.
func flatten(value any, path string, leaves map[string]string) {
	switch value := value.(type) {
	case map[string]any:
		if len(value) == 0 {
			leaves[path] = "{}"
		}
		for key, child := range value { // any order: the leaves are stored in a map
			if key != "managedFields" {
				flatten(child, path+"."+key, leaves)
			}
		}
	case []any:
		if len(value) == 0 {
			leaves[path] = "[]"
		}
		if path == ".metadata.finalizers" { // A real server builds the finalizers from a set, so ignore their order.
			slices.SortFunc(value, func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
		}
		for i, child := range value {
			flatten(child, path+"["+strconv.Itoa(i)+"]", leaves)
		}
	case string:
		leaves[path] = strconv.Quote(normalize(path, value))
	default:
		leaves[path] = normalize(path, fmt.Sprint(value))
	}
}

// placeholders lists patterns for nondeterministic values and the text that replaces each. The recordings use the same placeholders.
var placeholders = []struct {
	pattern *regexp.Regexp
	text    string
}{
	{regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`), "UID"},
	{regexp.MustCompile(`20\d\d-\d\d-\d\dT[\d:.]+Z`), "TIME"},
	{regexp.MustCompile(`kube-api-access-\w{5}`), "kube-api-access-X"},
	{regexp.MustCompile(`\b10\.(9[6-9]|10\d|11[01])\.\d+\.\d+`), "CLUSTERIP"},
	{regexp.MustCompile(`\b3[012]\d{3}\b`), "30000"}, // node ports
}

var agePattern = regexp.MustCompile(`^(\d+[smh])+$`)

// fixedRequestTimestamp is the only timestamp that the cases send. It is not normalized, because the server must return it unchanged.
const fixedRequestTimestamp = "2026-01-02T03:04:05"

func normalize(path, text string) string {
	name := path[strings.LastIndex(path, ".")+1:]
	switch {
	case text != "" && (name == "resourceVersion" || name == "token" || name == "continue"):
		return "X"
	case strings.HasSuffix(path, "]") && agePattern.MatchString(text):
		return "AGE"
	// Fast path: no placeholder pattern can match text that contains no "-", "1" or "3".
	case strings.HasPrefix(text, fixedRequestTimestamp), !strings.ContainsAny(text, "-13"):
		return text
	}
	for _, p := range placeholders {
		text = p.pattern.ReplaceAllString(text, p.text)
	}
	return text
}

// Normalize replaces the nondeterministic values in a response with placeholders, and removes managedFields.
func (r Response) Normalize() { normalizeValue(r.Body, "") }

func normalizeValue(value any, path string) any {
	switch value := value.(type) {
	case map[string]any:
		delete(value, "managedFields")
		for key, child := range value { // any order: each field is replaced on its own
			value[key] = normalizeValue(child, path+"."+key)
		}
	case []any:
		for i, child := range value {
			value[i] = normalizeValue(child, path+"[]")
		}
	case string:
		return normalize(path, value)
	}
	return value
}

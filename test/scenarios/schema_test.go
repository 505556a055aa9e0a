package scenarios_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// The schema is generated from the parser's types, so it must contain every key and reject unknown ones.
func TestSchemaKnowsEveryKeyOfTheFormat(t *testing.T) {
	schema := scenario.Schema()
	_, err := json.Marshal(schema)
	require.NoError(t, err)
	properties := schema["properties"].(map[string]any)
	for _, key := range source.StructYAMLKeys(reflect.TypeFor[scenario.Scenario]()) {
		require.Contains(t, properties, key)
		require.NotEmpty(t, properties[key].(map[string]any)["description"], key)
	}
	require.Equal(t, []string{"ksim", "name"}, schema["required"])
	require.Equal(t, false, schema["additionalProperties"])
	grade := properties["grade"].(map[string]any)["items"].(map[string]any)
	require.Contains(t, grade["properties"], "finally")
	require.Contains(t, grade["properties"], "points")
}

// The schema must accept every file that the parser accepts, so that editors show no false errors. That includes a file
// in which every typed value is a parameter.
func TestSchemaAcceptsEverythingTheParserAccepts(t *testing.T) {
	texts := map[string]string{"parameters": `ksim: 1
name: parameters
params: {n: 3, yes: true, level: beginner, install: kubeadm, topology: stacked, check: /readyz, api: read, d: 5m}
level: "${level}"
seed: "${n}"
duration: "${d}"
cluster:
  install: "${install}"
  topology: "${topology}"
  controlPlanes: "${n}"
  workers: [{name: w, cpu: "${n}", pods: "${n}"}]
  loadBalancer: {check: "${check}", fall: "${n}", inter: "${n}s"}
  network: {loss: "0.0${n}"}
traffic: [{name: r, api: "${api}"}]
steps: [{run: "true", background: "${yes}", exit: "${n}"}]
`, "balancer": "ksim: 1\nname: balancer\nparams: {balanced: true}\ncluster: {loadBalancer: \"${balanced}\"}\n"}
	texts["empty sections"] = "ksim: 1\nname: empty\nparams:\nvary:\ncluster:\n  flags:\n"
	texts["empty flags"] = "ksim: 1\nname: empty\ncluster:\n  flags:\n    kubelet:\n"
	files, err := filepath.Glob(scenarioDir + "/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		if filepath.Base(file) != "dep.yaml" {
			texts[file] = string(text)
		}
	}
	schema := jsonRoundTrip(t, scenario.Schema())
	for name, text := range texts { // any order: each file is checked independently
		parseScenario(t, name, text)
		assert.Empty(t, schemaViolation(schema, yamlAsJSON(t, []byte(text)), ""), name)
	}
	for _, name := range scenario.Builtins() {
		builtin, err := scenario.Builtin(name)
		require.NoError(t, err)
		assert.Empty(t, schemaViolation(schema, yamlAsJSON(t, builtin.Data), ""), name)
	}
}

func TestSchemaRejectsValuesOfTheWrongType(t *testing.T) {
	schema := jsonRoundTrip(t, scenario.Schema())
	for _, line := range []string{"duration: 300", "steps: crash", "cluster: big", "files: none", "cluster: {workers: many}"} {
		assert.NotEmpty(t, schemaViolation(schema, yamlAsJSON(t, []byte("ksim: 1\nname: wrong\n"+line)), ""), line)
	}
}

// yamlAsJSON decodes YAML into the Go types that encoding/json uses.
func yamlAsJSON(t *testing.T, text []byte) any {
	t.Helper()
	var value any
	require.NoError(t, yaml.Unmarshal(text, &value))
	return jsonRoundTrip(t, value)
}

func jsonRoundTrip(t *testing.T, value any) (plain any) {
	t.Helper()
	text, err := json.Marshal(value)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &plain))
	return plain
}

// schemaViolation returns where a value violates a schema, or "" if it is valid. It implements only the JSON Schema
// features that the scenario format uses.
func schemaViolation(schema, value any, at string) string {
	s, _ := schema.(map[string]any)
	if forms, ok := s["anyOf"].([]any); ok {
		fits := func(form any) bool { return schemaViolation(form, value, at) == "" }
		if !slices.ContainsFunc(forms, fits) {
			return at + ": none of the forms"
		}
		return ""
	}
	choices, isEnum := s["enum"].([]any)
	if isEnum && !slices.Contains(choices, value) || s["const"] != nil && s["const"] != value {
		return at + ": another value"
	}
	kind := map[reflect.Kind]string{reflect.String: "string", reflect.Bool: "boolean", reflect.Float64: "number",
		reflect.Slice: "array", reflect.Map: "object", reflect.Invalid: "null"}[reflect.ValueOf(value).Kind()]
	kinds, several := s["type"].([]any)
	if !several && s["type"] != nil {
		kinds = []any{s["type"]}
	}
	whole := kind == "number" && slices.Contains(kinds, any("integer"))
	if kinds != nil && !slices.Contains(kinds, any(kind)) && !whole {
		return at + ": a " + kind
	}
	switch value := value.(type) {
	case float64:
		if most, limited := s["maximum"].(float64); limited && value > most {
			return at + ": too large"
		}
	case string:
		if pattern, ok := s["pattern"].(string); ok && !regexp.MustCompile(pattern).MatchString(value) {
			return at + ": not as " + pattern
		}
	case []any:
		for _, item := range value {
			if wrong := schemaViolation(s["items"], item, at+"[]"); wrong != "" {
				return wrong
			}
		}
	case map[string]any:
		properties, _ := s["properties"].(map[string]any)
		for key, item := range value { // any order: any violation fails the test
			inner, known := properties[key]
			if !known && s["additionalProperties"] == false {
				return at + "." + key + ": unknown"
			} else if !known {
				inner = s["additionalProperties"]
			}
			if wrong := schemaViolation(inner, item, at+"."+key); wrong != "" {
				return wrong
			}
		}
	}
	return ""
}

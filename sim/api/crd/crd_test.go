package crd

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"
)

func parseSchema(t require.TestingT, text string) *Schema {
	s := &Schema{}
	require.NoError(t, yaml.UnmarshalStrict([]byte(text), s))
	return s
}

func parseYAMLValue(t require.TestingT, text string) any {
	var v any
	require.NoError(t, yaml.Unmarshal([]byte(text), &v))
	return v
}

func TestSchemaPrunesAndDefaults(t *testing.T) {
	s := parseSchema(t, `
type: object
properties:
  spec:
    type: object
    default: {size: 1}
    properties:
      size: {type: integer, default: 2}
      free: {type: object, x-kubernetes-preserve-unknown-fields: true}
      list: {type: array, items: {type: object, properties: {k: {type: string, default: x}}}}
      labels: {type: object, additionalProperties: {type: string}}`)
	value := parseYAMLValue(t, `
apiVersion: a/v1
kind: K
metadata: {name: one}
other: 1
spec: {sizee: 3, free: {any: [1]}, list: [{m: 1}, {k: z}], labels: {a: b}}`)
	assert.Equal(t, []string{"other", "spec.list[0].m", "spec.sizee"}, s.Prune(value, true, ""))
	s.ApplyDefaults(value)
	text, err := json.Marshal(value.(map[string]any)["spec"])
	require.NoError(t, err)
	assert.Equal(t, `{"free":{"any":[1]},"labels":{"a":"b"},"list":[{"k":"x"},{"k":"z"}],"size":2}`, string(text))
	empty := parseYAMLValue(t, "{kind: K}")
	s.ApplyDefaults(empty)
	assert.Equal(t, map[string]any{"kind": "K", "spec": map[string]any{"size": float64(1)}}, empty)
}

func TestNewestStableVersionIsPreferred(t *testing.T) {
	served := func(names ...string) *Definition {
		d := &Definition{}
		for _, name := range names {
			d.Spec.Versions = append(d.Spec.Versions, Version{Name: name, Served: true})
		}
		return d
	}
	assert.Equal(t, "v2", served("v1", "v2", "v3beta1", "v10alpha1", "foo").PreferredVersion().Name)
	assert.Equal(t, "v1beta2", served("v1alpha9", "v1beta1", "v1beta2", "foo").PreferredVersion().Name)
	assert.Equal(t, "bar", served("foo", "bar").PreferredVersion().Name)
	assert.Nil(t, served().PreferredVersion())
}

func TestNoValueMakesASchemaPanic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.SampledFrom([]string{"null", "1", "[1, {a: {}}]", "{a: {b: [null]}}", "{metadata: 3}", "x", "1e30"})
		s := parseSchema(t, rapid.SampledFrom([]string{"type: object", "type: array", "{type: object, properties: {a: {}}}",
			"{type: integer, minimum: 1}", "{type: array, items: {type: object, properties: {a: {default: [1]}}}}"}).
			Draw(t, "schema"))
		value := parseYAMLValue(t, text.Draw(t, "value"))
		s.ApplyDefaults(value)
		s.Prune(value, true, "")
		valueNode{schema: s, value: value}.validateKeywords()
	})
}

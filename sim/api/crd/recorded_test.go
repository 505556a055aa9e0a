package crd

import (
	"bytes"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"
)

// recordedCase is a definition and its objects, with the sorted causes in the answers of a real API server.
type recordedCase struct {
	Schema  any            `json:"schema"`  // of the field spec
	Version map[string]any `json:"version"` // replaces fields of the definition's only version
	Spec    map[string]any `json:"spec"`    // replaces fields of the definition's spec
	Errors  []string       `json:"errors"`
	Old     any            `json:"old"` // the spec of a stored object that each object updates
	Objects []struct {
		Spec   any      `json:"spec"`
		Errors []string `json:"errors"`
	} `json:"objects"`
}

func (c *recordedCase) definition() *unstructured.Unstructured {
	version := map[string]any{"name": "v1", "served": true, "storage": true,
		"schema": map[string]any{"openAPIV3Schema": map[string]any{"type": "object", "properties": map[string]any{"spec": c.Schema}}}}
	maps.Copy(version, c.Version)
	spec := map[string]any{"group": "example.com", "scope": "Cluster", "names": map[string]any{"plural": "pools", "kind": "Pool"},
		"versions": []any{version}}
	maps.Copy(spec, c.Spec)
	u := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	u.SetName("pools." + spec["group"].(string))
	SetDefaults(u)
	return u
}

func poolWith(spec any) map[string]any {
	if spec == nil {
		return nil
	}
	return map[string]any{"apiVersion": "example.com/v1", "kind": "Pool", "metadata": map[string]any{"name": "a"}, "spec": spec}
}

func sortedTexts(errs field.ErrorList) []string {
	texts := []string{}
	for _, err := range errs {
		texts = append(texts, err.Error())
	}
	slices.Sort(texts)
	return slices.Compact(texts)
}

// TestErrorsMatchRealAPIServer compares the errors with recorded ones. The file of known differences has a line for each
// error that only ksim (+) or only the real server (-) reports. It may only shrink, and has no case with another verdict.
func TestErrorsMatchRealAPIServer(t *testing.T) {
	const minor = 34
	recording, err := os.ReadFile("testdata/kube-apiserver-v1.34.3.jsonl")
	require.NoError(t, err)
	differences := ""
	compare := func(input string, want []string, errs field.ErrorList) {
		got := sortedTexts(errs)
		assert.Equal(t, len(want) == 0, len(got) == 0, "verdict for %s\nreal: %q\nksim: %q", input, want, got)
		for _, text := range want {
			if !slices.Contains(got, text) {
				differences += "- " + jsonText(text) + "\n"
			}
		}
		for _, text := range got {
			if !slices.Contains(want, text) {
				differences += "+ " + jsonText(text) + "\n"
			}
		}
	}
	for line := range bytes.Lines(recording) {
		var c recordedCase
		require.NoError(t, kjson.UnmarshalCaseSensitivePreserveInts(line, &c))
		errs := Validate(c.definition())
		if len(errs) == 0 {
			errs = ValidateWrite(c.definition(), nil, minor)
		}
		compare(jsonText(c.definition().Object["spec"]), c.Errors, errs)
		d, _, err := Parse(c.definition())
		require.NoError(t, err)
		validator := NewValidator(&d.Spec.Versions[0], minor)
		for _, object := range c.Objects {
			compare(jsonText([]any{c.Schema, object.Spec}), object.Errors, validator.Validate(poolWith(object.Spec), poolWith(c.Old), false))
		}
	}
	known, err := os.ReadFile("testdata/known-differences.txt")
	require.NoError(t, err)
	assert.Equal(t, string(known), differences)
}

func validatorFor(t *testing.T, specSchema string, minor int) *Validator {
	root := &Schema{Type: "object", Properties: map[string]*Schema{"spec": parseSchema(t, specSchema)}}
	return NewValidator(&Version{Schema: &Validation{OpenAPIV3Schema: root}}, minor)
}

func TestRulesAndRatchetingBeginWithTheirReleases(t *testing.T) {
	const schema = `{type: string, x-kubernetes-validations: [{rule: "self != 'a'"}]}`
	assert.Empty(t, validatorFor(t, schema, 24).Validate(poolWith("a"), nil, false))
	assert.Len(t, validatorFor(t, schema, 25).Validate(poolWith("a"), nil, false), 1)
	assert.Len(t, validatorFor(t, schema, 29).Validate(poolWith("a"), poolWith("a"), false), 1)
	assert.Empty(t, validatorFor(t, schema, 30).Validate(poolWith("a"), poolWith("a"), false))
}

func TestRulesVisitMapsInTheOrderOfTheirKeys(t *testing.T) {
	v := validatorFor(t, `{type: object, additionalProperties: {type: integer},
  x-kubernetes-validations: [{rule: "false", messageExpression: "self.map(key, key).join('')"}]}`, 0)
	errs := v.Validate(poolWith(parseYAMLValue(t, "{f: 1, e: 1, d: 1, c: 1, b: 1, a: 1, g: 1, h: 1, i: 1}")), nil, false)
	require.Len(t, errs, 1)
	assert.Equal(t, "abcdefghi", errs[0].Detail)
}

func TestAnExpensiveRuleIsStopped(t *testing.T) {
	v := validatorFor(t, `{type: array, items: {type: integer}, x-kubernetes-validations: [{rule: "self.all(a, self.all(b, a == b))"}]}`, 0)
	errs := v.Validate(poolWith(slices.Repeat([]any{int64(1)}, 600)), nil, false)
	require.Len(t, errs, 1)
	assert.Contains(t, errs[0].Detail, "call cost exceeds limit")
}

func TestAnEstablishedDefinitionKeepsItsScopeAndStoredVersions(t *testing.T) {
	schema := map[string]any{"type": "string"}
	old := (&recordedCase{Schema: schema}).definition()
	old.Object["status"] = parseYAMLValue(t, `{storedVersions: [v1], conditions: [{type: Established, status: "True"}]}`)
	next := (&recordedCase{Schema: schema, Spec: map[string]any{"scope": "Namespaced"}, Version: map[string]any{"name": "v2"}}).definition()
	next.Object["status"] = old.Object["status"]
	errs := ValidateWrite(next, old, 34)
	require.Len(t, errs, 2)
	assert.Equal(t, "spec.scope", errs[0].Field)
	assert.Equal(t, "status.storedVersions[0]", errs[1].Field)
}

// Each rule stands for some in published CRDs, which kube-apiserver v1.34.3 accepts.
func TestCommonRulesFitTheCostBudget(t *testing.T) {
	const listOfStrings = "type: array, maxItems: 50, items: {type: string, maxLength: 256, x-kubernetes-validations: "
	for _, schema := range []string{
		`{type: array, maxItems: 50, items: {type: object, properties: {a: {type: string}, b: {type: string}}},
  x-kubernetes-validations: [{rule: "self.all(x, has(x.a) == has(x.b))"}]}`,
		`{` + listOfStrings + `[{rule: "self.split('@')[1].matches('^sha256:[a-f0-9]{64}$')"}]}}`,
		`{` + listOfStrings + `[{rule: "self.split('.', 4).all(part, part.matches('^[a-z]+$'))"}]}}`,
	} {
		definition := (&recordedCase{Schema: parseYAMLValue(t, schema)}).definition()
		assert.Empty(t, Validate(definition), schema)
	}
}

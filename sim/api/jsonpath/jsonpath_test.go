package jsonpath

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/json"
)

func sampleObject(t *testing.T) map[string]any {
	const text = `{
		"data": {"h": 8, "g": 7, "f": 6, "e": 5, "d": 4, "c": 3, "b": 2, "a": 1, "i": 9},
		"odd": {"a,b": {"x/y.z": null, "\"": []}, "": {}},
		"spec": {"containers": [{"name": "web", "image": "nginx"}], "initContainers": [{"name": "init", "image": "busybox"}]},
		"status": {"conditions": [{"type": "Ready", "status": "True"}, {"type": "Synced", "status": "False"}]}}`
	var object map[string]any
	require.NoError(t, json.Unmarshal([]byte(text), &object))
	return object
}

func TestWildcardsVisitFieldsInTheOrderOfTheirNames(t *testing.T) {
	for _, test := range []struct{ template, want string }{
		{"{.data.*}", "1 2 3 4 5 6 7 8 9"},
		{"{.data['*']}", "1 2 3 4 5 6 7 8 9"},
		{"{range .data.*}{@};{end}", "1;2;3;4;5;6;7;8;9;"},
		{"{..image}", "nginx busybox"},
		{`{..conditions[?(@.status=="False")].type}`, "Synced"},
		{"{.spec.*[0]}", `{"image":"nginx","name":"web"} {"image":"busybox","name":"init"}`},
		{"{.odd.*}", `{} {"\"":[],"x/y.z":null}`},
		{`{..x/y\.z}`, "null"},
		{"{..a}", "1"},
	} {
		template, err := Parse(test.template)
		require.NoError(t, err, test.template)
		var out strings.Builder
		require.NoError(t, template.Execute(&out, sampleObject(t)), test.template)
		assert.Equal(t, test.want, out.String(), test.template)
	}
}

func TestIndexingAnObjectFailsAsInClientGo(t *testing.T) {
	template, err := Parse("{.*[0]}")
	require.NoError(t, err)
	_, want := template.JSONPath.FindResults(sampleObject(t))
	require.Error(t, want)
	_, err = template.FindResults(sampleObject(t))
	assert.EqualError(t, err, want.Error())
}

func TestFirstReturnsOneValueOrNil(t *testing.T) {
	for _, test := range []struct {
		path string
		want any
	}{
		{".data.a", int64(1)},
		{".status.conditions[*].type", "Ready"},
		{".status.conditions[-1:].type", "Synced"},
		{`.status.conditions[?(@.type=="Ready")].status`, "True"},
		{`.status.conditions[?(@.type!="Ready")].status`, "False"},
		{`.odd.a\,b.\"`, []any{}},
		{".status.missing", nil},
		{".status.conditions[5]", nil},
	} {
		template, err := ParseField(test.path)
		require.NoError(t, err, test.path)
		assert.Equal(t, test.want, template.First(sampleObject(t)), test.path)
	}
}

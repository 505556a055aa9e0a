package apiserver

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

const configMapYAML = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: c}\n"

// patchConfigMap patches the ConfigMap "c" as an external client would.
func (f *serverFixture) patchConfigMap(manager string, kind types.PatchType, patch string) (*api.Response, error) {
	return f.request(&api.Request{Verb: api.Patch, Resource: api.ConfigMaps, Namespace: "default", Name: "c",
		Patch: []byte(patch), PatchType: kind, FieldManager: manager, FieldValidation: "Warn", ManagedFields: true})
}

func (f *serverFixture) mustPatchConfigMap(manager string, kind types.PatchType, patch string) api.Object {
	f.t.Helper()
	resp, err := f.patchConfigMap(manager, kind, patch)
	require.NoError(f.t, err)
	return resp.Object
}

func fieldManagerNames(obj api.Object) (names []string) {
	for _, e := range obj.GetManagedFields() {
		names = append(names, e.Manager)
	}
	return names
}

func TestManagedFieldsUseVirtualTimeAndMergeOldest(t *testing.T) {
	b := newFixture(t).waitReady()
	obj := b.mustPatchConfigMap("first", types.ApplyYAMLPatchType, configMapYAML+"data: {a: b}")
	created := obj.GetCreationTimestamp()
	assert.True(t, created.Equal(obj.GetManagedFields()[0].Time))
	b.advanceBy(time.Second)
	again := b.mustPatchConfigMap("first", types.ApplyYAMLPatchType, configMapYAML+"data: {a: b}")
	assert.Equal(t, obj.GetResourceVersion(), again.GetResourceVersion())

	b.mustPatchConfigMap("first", types.JSONPatchType, `[{"op":"add","path":"/metadata/managedFields/-","value":{"manager":"late",`+
		`"operation":"Update","apiVersion":"v1","time":"2999-01-01T00:00:00Z","fieldsType":"FieldsV1",`+
		`"fieldsV1":{"f:data":{"f:a":{}}}}}]`)
	for _, name := range "zyxwvutsrq" {
		b.advanceBy(time.Second)
		obj = b.mustPatchConfigMap(string(name), types.MergePatchType, fmt.Sprintf(`{"data":{"%c":""}}`, name))
	}
	assert.Equal(t, []string{"first", "ancient-changes", "x", "w", "v", "u", "t", "s", "r", "q", "late"}, fieldManagerNames(obj))
}

func TestManagedFieldsStartWithRealClientWrite(t *testing.T) {
	b := newFixture(t).waitReady()
	c := newConfigMap("c")
	c.Data = map[string]string{"a": "1"}
	created, err := b.request(&api.Request{Verb: api.Create, Resource: api.ConfigMaps, Namespace: "default", Object: c,
		FieldManager: "maker"})
	require.NoError(t, err)
	assert.Empty(t, fieldManagerNames(created.Object))
	same := b.mustPatchConfigMap("idle", types.MergePatchType, `{"data":{"a":"1"}}`)
	assert.Equal(t, []string{"maker"}, fieldManagerNames(same))
	assert.Equal(t, created.Object.GetResourceVersion(), same.GetResourceVersion())

	b.mustPatchConfigMap("other", types.MergePatchType, `{"data":{"b":"2"}}`)
	stored, err := b.get(api.ConfigMaps, "c")
	require.NoError(t, err)
	assert.Equal(t, []string{"maker", "other"}, fieldManagerNames(stored.Object))

	b.mustPatchConfigMap("other", types.MergePatchType, `{"metadata":{"managedFields":[{}]}}`)
	assert.Empty(t, fieldManagerNames(b.mustPatchConfigMap("other", types.MergePatchType, `{"data":{"b":"3"}}`)))
	_, err = b.patchConfigMap("other", types.ApplyYAMLPatchType, configMapYAML+"data: {a: b}")
	assert.EqualError(t, err, `Apply failed with 1 conflict: conflict with "before-first-apply" using v1: .data.a`)
}

// The expected errors are those of kube-apiserver v1.34.
func TestInvalidPatchErrorsMatchRealServer(t *testing.T) {
	b := newFixture(t).waitReady()
	b.mustPatchConfigMap("m", types.ApplyYAMLPatchType, configMapYAML+"data: {a: b}")
	for _, c := range []struct {
		kind    types.PatchType
		patch   string
		code    int32
		message string
	}{
		{types.ApplyYAMLPatchType, configMapYAML + "p: 1\nq: 1\nr: 1\ns: 1\nb: 1\nt: 1", 500,
			".b: field not declared in schema"},
		{types.ApplyYAMLPatchType, configMapYAML + "data: {a: 1}", 500,
			".data.a: expected string, got &value.valueUnstructured{Value:1}"},
		{types.ApplyYAMLPatchType, "data: {}", 400, "invalid object type: /, Kind="},
		{types.MergePatchType, `{"metadata":{"uid":"1"}}`, 422, `metadata.uid: Invalid value: "1": field is immutable`},
		{types.MergePatchType, `{"metadata":{"namespace":"q"}}`, 400, "does not match the namespace sent on the request"},
		{types.MergePatchType, `{"apiVersion":"v2"}`, 422, `no kind "ConfigMap" is registered for version "v2"`},
		{types.JSONPatchType, `{}`, 400, "cannot unmarshal object into Go value of type []handlers.jsonPatchOp"},
		{types.StrategicMergePatchType, `{"data":{"$patch":"x"}}`, 500, "unknown patch type: x"},
		{types.StrategicMergePatchType, `{"data":{"$retainKeys":["a"],"b":""}}`, 400, "invalid patch format of retainKeys"},
	} {
		_, err := b.patchConfigMap("m", c.kind, c.patch)
		require.ErrorContains(t, err, c.message, c.patch)
		assert.Equal(t, c.code, err.(*apierrors.StatusError).ErrStatus.Code, c.patch)
	}
	resp, err := b.patchConfigMap("m", types.MergePatchType, `{"Data":{}}`)
	require.NoError(t, err)
	assert.Equal(t, []string{`unknown field "Data"`}, resp.Warnings)
	_, err = b.patchConfigMap("", types.ApplyYAMLPatchType, configMapYAML)
	assert.ErrorContains(t, err, "fieldManager: Required value: is required for apply patch")
}

package apiserver

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

// stallWatches makes all watch caches stale, as a paused etcd member does.
func (e *fakeEtcd) stallWatches() {
	for _, w := range e.watches {
		w.closed = true
	}
}

func TestUpdateDoesNotTrustAStaleCache(t *testing.T) {
	b := newFixture(t).waitReady()
	_, err := b.create(newConfigMap("cm"))
	require.NoError(t, err)
	patch := func(data string, dryRun bool) map[string]string {
		resp, err := b.request(&api.Request{Verb: api.Patch, Resource: api.ConfigMaps, Namespace: "default", Name: "cm",
			PatchType: types.MergePatchType, Patch: []byte(`{"data":` + data + `}`), DryRun: dryRun})
		require.NoError(t, err)
		return resp.Object.(*corev1.ConfigMap).Data
	}
	patch(`{"a":"old"}`, false)
	b.etcd.stallWatches()
	patch(`{"a":"new"}`, false)
	assert.Equal(t, "new", patch(`{"b":"x"}`, true)["a"], "a dry run starts from etcd's version")
	patch(`{"a":"old"}`, false)
	resp, err := b.get(api.ConfigMaps, "cm")
	require.NoError(t, err)
	assert.Equal(t, "old", resp.Object.(*corev1.ConfigMap).Data["a"], "a write that equals the cached object is stored")
}

package api

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/diff"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"pgregory.net/rapid"
	"sigs.k8s.io/randfill"
)

func testLease() *coordinationv1.Lease {
	return &coordinationv1.Lease{
		Namespace: "kube-node-lease", Name: "worker-1",
		UID:               "5f2c2cbe-5a0a-4d0e-8d13-4d3f4a1c6f10",
		CreationTimestamp: metav1.Unix(1767225600, 0),
		OwnerReferences:   []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: "worker-1", UID: "u-1"}},
		Spec: coordinationv1.LeaseSpec{HolderIdentity: new("worker-1"), LeaseDurationSeconds: ptr.To[int32](40),
			RenewTime: &metav1.MicroTime{Time: time.Unix(1767225600, 123456000)}},
	}
}

func TestStoredLeaseHasNoResourceVersion(t *testing.T) {
	lease := testLease()
	lease.ResourceVersion = "17"
	value, err := Encode(lease)
	require.NoError(t, err)
	assert.Equal(t, "17", lease.ResourceVersion)
	lease.ResourceVersion = ""
	again, err := Encode(lease)
	require.NoError(t, err)
	assert.Equal(t, again, value)
	assert.Equal(t, "k8s\x00\n\x1f\n\x16coordination.k8s.io/v1\x12\x05Lease\x12", string(value[:38]))
	assert.Equal(t, "\x1a\x00\"\x00", string(value[len(value)-4:]))
}

func TestJSONValueDecodesToTypedObject(t *testing.T) {
	value := `{"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": "orders"}, "data": {"last": "4711"}}`
	obj, err := Decode(ConfigMaps, []byte(value), 17)
	require.NoError(t, err)
	cm, ok := obj.(*corev1.ConfigMap)
	require.True(t, ok, "%T", obj)
	assert.Equal(t, map[string]string{"last": "4711"}, cm.Data)
	assert.Equal(t, "17", cm.ResourceVersion)
	_, err = Decode(ConfigMaps, []byte(`{"data": 5}`), 17)
	assert.Error(t, err)
}

// randomObject returns an object of resource r with randomly filled fields, nested a few levels deep.
func randomObject(r *Resource, seed int64) Object {
	obj := r.New()
	if u, ok := obj.(*unstructured.Unstructured); ok {
		u.SetName("x")
		u.Object["spec"] = map[string]any{"size": seed, "list": []any{"a", true}}
		obj.SetResourceVersion("17")
		return obj
	}
	filler := randfill.NewWithSeed(seed).NilChance(0.3).NumElements(1, 2).MaxDepth(8).Funcs(
		func(x *metav1.TypeMeta, _ randfill.Continue) {}, // TypeMeta is not part of the protobuf message
		func(x *metav1.Time, _ randfill.Continue) { x.Time = time.Unix(1767225600, 0) },
		func(x *metav1.MicroTime, _ randfill.Continue) { x.Time = time.Unix(1767225600, 123456000) },
		func(x *metav1.Duration, _ randfill.Continue) { x.Duration = time.Second },
		func(x *resource.Quantity, _ randfill.Continue) { *x = resource.MustParse("250m") },
		func(x *intstr.IntOrString, _ randfill.Continue) { *x = intstr.FromString("25%") },
		func(x *runtime.RawExtension, _ randfill.Continue) { x.Raw = []byte(`{"a":"b"}`) },
		func(x *metav1.FieldsV1, _ randfill.Continue) { x.SetRawString(`{}`) },
		func(x *string, c randfill.Continue) { *x = "s" + strconv.FormatInt(c.Int63n(1000), 10) },
	)
	filler.Fill(obj)
	obj.GetObjectKind().SetGroupVersionKind(r.GVK)
	obj.SetResourceVersion("17")
	obj.SetSelfLink("")
	return obj
}

func TestEveryResourceRoundTrips(t *testing.T) {
	for _, r := range Resources() {
		for seed := range int64(3) {
			obj := randomObject(r, seed)
			if r == StatefulSets {
				SetDefaults(obj)
			}
			value, err := Encode(obj)
			require.NoError(t, err, r)
			back, err := Decode(r, value, 17)
			require.NoError(t, err, r)
			require.True(t, equality.Semantic.DeepEqual(obj, back), "%s, seed %d:\n%v", r, seed, diff.Diff(obj, back))
		}
	}
}

func TestStoredBytesMatchUpstreamEncoding(t *testing.T) {
	value, err := Encode(testLease())
	require.NoError(t, err)
	var unknown runtime.Unknown
	require.NoError(t, unknown.Unmarshal(value[len(protobufMagic):]))
	assert.Equal(t, runtime.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"}, unknown.TypeMeta)
	var lease coordinationv1.Lease
	require.NoError(t, lease.Unmarshal(unknown.Raw))
	assert.Equal(t, "worker-1", *lease.Spec.HolderIdentity)
	rewritten, err := unknown.Marshal()
	require.NoError(t, err)
	assert.Equal(t, value[len(protobufMagic):], rewritten)
}

func TestDecodeRejectsMalformedValues(t *testing.T) {
	pod, err := Encode(testPod())
	require.NoError(t, err)
	for _, value := range [][]byte{nil, []byte("k8s\x00"), []byte("hello"), pod, {'{'}} {
		_, err := Decode(Leases, value, 1)
		assert.Error(t, err, "%q", value)
	}
	rapid.Check(t, func(t *rapid.T) { // Decode must not panic on arbitrary input
		value := []byte(protobufMagic + string(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes")))
		_, _ = Decode(Pods, value, 1)
		cut := rapid.IntRange(0, len(pod)).Draw(t, "cut")
		_, _ = Decode(Pods, pod[:cut], 1)
	})
}

func TestCodecReturnsCachedObject(t *testing.T) {
	codec := NewCodec()
	value, err := Encode(testLease())
	require.NoError(t, err)
	first, err := codec.Decode(Leases, value, 5)
	require.NoError(t, err)
	second, err := codec.Decode(Leases, append([]byte(nil), value...), 5) // an equal value from another etcd member
	require.NoError(t, err)
	assert.Same(t, first, second)
	assert.Equal(t, "5", first.GetResourceVersion())
	later, err := codec.Decode(Leases, value, 6)
	require.NoError(t, err)
	assert.Equal(t, "6", later.GetResourceVersion())
	assert.Equal(t, "5", first.GetResourceVersion())
}

// The two sides of a split cluster, or a cluster and its restored snapshot, can assign the same revision to different
// writes.
func TestCodecDistinguishesValuesWithSameRevision(t *testing.T) {
	leases := make([][]byte, 8)
	for i := range leases {
		lease := testLease()
		lease.Name = "worker-" + strconv.Itoa(i)
		leases[i], _ = Encode(lease)
	}
	rapid.Check(t, func(t *rapid.T) {
		codec := NewCodec()
		for range 200 {
			which := rapid.IntRange(0, len(leases)-1).Draw(t, "value")
			revision := rapid.Int64Range(1, 2*maxDecodeCacheSize).Draw(t, "revision")
			obj, err := codec.Decode(Leases, leases[which], revision)
			require.NoError(t, err)
			require.Equal(t, "worker-"+strconv.Itoa(which), obj.GetName())
			require.Equal(t, revision, EtcdRevisionOf(obj))
		}
	})
}

// API servers also read JSON, which users write with etcdctl. It is decoded into the kind's Go type and defaulted.
func TestKnownKindsAreReadFromJSON(t *testing.T) {
	obj, err := Decode(Deployments, []byte(`{"metadata": {"name": "web"}}`), 12)
	require.NoError(t, err)
	web := obj.(*appsv1.Deployment)
	assert.Equal(t, []string{"web", "12", "Deployment"}, []string{web.Name, web.ResourceVersion, web.Kind})
	assert.Equal(t, int32(1), *web.Spec.Replicas)
}

func TestUnknownKindsAreStoredAsJSON(t *testing.T) {
	thing := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "Thing",
		"metadata": map[string]any{"name": "x", "resourceVersion": "9"}, "spec": map[string]any{"size": int64(3)}}}
	value, err := Encode(thing)
	require.NoError(t, err)
	assert.NotContains(t, string(value), "resourceVersion")
	assert.Equal(t, "9", thing.GetResourceVersion())
	things := &Resource{New: func() Object { return &unstructured.Unstructured{} }}
	back, err := Decode(things, value, 12)
	require.NoError(t, err)
	assert.Equal(t, "12", back.GetResourceVersion())
	assert.Equal(t, "x", back.GetName())
}

// Reusing unchanged fields from the previous version must give the same result as a full decode.
func TestIncrementalDecodeMatchesFullDecode(t *testing.T) {
	codec, revision := NewCodec(), int64(0)
	for _, r := range Resources() {
		var before StoredObject
		for seed := range int64(12) {
			obj := randomObject(r, seed/3)
			obj.SetLabels(map[string]string{"a": strconv.Itoa(int(seed % 2))})
			value, err := Encode(obj)
			require.NoError(t, err)
			revision++
			want, err := Decode(r, value, revision)
			require.NoError(t, err)
			got, err := codec.DecodeIncremental(r, value, revision, before)
			require.NoError(t, err)
			require.Equal(t, want, got, r)
			if before.Object != nil {
				was, err := Decode(r, before.Value, revision-1)
				require.NoError(t, err)
				require.Equal(t, was, before.Object, "the version before has changed")
			}
			before = StoredObject{Value: value, Object: got}
		}
	}
}

func TestSameLabels(t *testing.T) {
	a, b := map[string]string{"a": "b"}, map[string]string{"a": "b"}
	require.True(t, SameLabels(a, a))
	require.True(t, SameLabels(a, b))
	require.False(t, SameLabels(a, map[string]string{"a": "c"}))
	require.True(t, SameLabels(nil, map[string]string{}))
	require.False(t, SameLabels(nil, a))
	require.Zero(t, testing.AllocsPerRun(10, func() { SameLabels(a, b) }))
}

// A user writes protobuf directly to etcd. Controllers rely on defaulting and validation and would panic without them.
func TestDirectEtcdWriteIsValidatedAndDefaulted(t *testing.T) {
	const key = "/registry/controllers/default/web"
	codec := NewCodec()
	rc := &corev1.ReplicationController{Namespace: "default", Name: "web"}
	value, err := Encode(rc)
	require.NoError(t, err)
	assert.ErrorContains(t, codec.ValidateDirectWrite(key, value), "spec.template: Required value")

	rc.Spec.Template = &corev1.PodTemplateSpec{Labels: map[string]string{"app": "web"},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "nginx"}}}}
	value, err = Encode(rc)
	require.NoError(t, err)
	require.NoError(t, codec.ValidateDirectWrite(key, value))
	read, err := codec.Decode(ReplicationControllers, value, 7)
	require.NoError(t, err)
	assert.Equal(t, ptr.To[int32](1), read.(*corev1.ReplicationController).Spec.Replicas)
}

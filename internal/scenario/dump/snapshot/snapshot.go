// Package snapshot extracts the Kubernetes objects from a real etcd snapshot file as text, which package dump reads
// like the output of "kubectl get".
//
// The text contains the latest version of every object that was not deleted. Each skipped key is named or counted in a
// note, unless it holds an Event or the API server's internal bookkeeping.
//
// This package is not part of the WebAssembly build. Start reading at Read.
package snapshot

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	networkingv1beta1 "k8s.io/api/networking/v1beta1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/internal/scenario/dump"
	"ksim/sim/api"
	"ksim/sim/api/convert"
	"ksim/sim/raft/dbfile"
)

// Models how API servers decode stored objects (apiserver pkg/server/storage/storage_codec.go, v0.36): protobuf or
// JSON, in any API version that a kind has had. Leaves out: decryption, CBOR, and protobuf of alpha versions and of a
// few beta versions whose fields differ from the stable version.

// Read converts an etcd snapshot file to the text of a dump.Snapshot. most limits the total size of the objects in
// bytes, both as stored and as text. It returns an error if the file is truncated or corrupt, exceeds that limit, or
// contains no objects.
func Read(file io.ReaderAt, size, most int64) ([]byte, error) {
	tooMany := fmt.Errorf("the objects in the etcd snapshot have more than %d bytes, which is the limit", most)
	const perKey = 100 // An estimate of the memory overhead per map entry, in bytes; not measured.
	newest, held := map[string][]byte{}, int64(0)
	err := dbfile.Read(file, size, func(c dbfile.KeyVersion) error {
		key := string(c.Key)
		if old, exists := newest[key]; exists {
			held -= int64(perKey + len(key) + len(old))
			delete(newest, key)
		}
		if c.Deleted || isTransientKey(key) {
			return nil
		}
		held += int64(perKey + len(key) + len(c.Value))
		if held > most {
			return tooMany
		}
		newest[key] = bytes.Clone(c.Value) // copy the value so that its database page can be freed
		return nil
	})
	if err != nil {
		return nil, err
	}
	var text dump.Snapshot
	for _, key := range slices.Sorted(maps.Keys(newest)) {
		addObject(&text, key, newest[key])
		if int64(text.Len()) > most {
			return nil, tooMany
		}
		delete(newest, key)
	}
	if text.Len() == 0 {
		return nil, errors.New(strings.Join(append([]string{"the etcd snapshot has no Kubernetes objects that ksim can read"},
			text.SkipReasons()...), "; "))
	}
	authEnabled, err := dbfile.AuthEnabled(file, size)
	if err != nil {
		return nil, err
	}
	if authEnabled {
		text.RecordSkipped("the snapshot has authentication enabled, and a real restore keeps that; etcd's %s are left out",
			"users and roles")
	}
	return text.Text(), nil
}

// trimEtcdPrefix removes the API server's --etcd-prefix from a key. The prefix is /registry, or /kubernetes.io in
// OpenShift.
func trimEtcdPrefix(key string) string {
	_, rest, _ := strings.Cut(strings.TrimPrefix(key, "/"), "/")
	return rest
}

// isTransientKey reports whether a key holds an Event or the API server's internal bookkeeping.
func isTransientKey(key string) bool {
	folder, _, _ := strings.Cut(trimEtcdPrefix(key), "/")
	return key == "compact_rev_key" ||
		slices.Contains([]string{"events", "ranges", "masterleases", "peerserverleases"}, folder)
}

// maxValueBytes is the size of the largest etcd value that is decoded. API servers accept requests of up to 3 MiB.
const maxValueBytes = 4 << 20

// addObject decodes an etcd value and adds it to the snapshot text, or records why it was skipped.
func addObject(text *dump.Snapshot, key string, value []byte) {
	if bytes.HasPrefix(value, []byte("k8s:enc:")) {
		resource, name := splitEtcdKey(key)
		text.RecordIncomplete(resource)
		kinds := "objects"
		if resource != nil {
			kinds = resource.Plural
		}
		text.RecordSkipped(kinds+" that are encrypted in the snapshot (%s) are left out", printableName(name))
		return
	}
	obj, err := decodeEtcdValue(value)
	if err == nil {
		err = text.Add(obj)
	}
	if err == nil {
		return
	}
	resource, _ := splitEtcdKey(key)
	text.RecordIncomplete(resource)
	var unknown unknownKindError
	switch {
	case errors.As(err, &unknown):
		text.RecordSkipped("kinds or versions that ksim cannot decode (%s) are left out", printableName(string(unknown)))
	case errors.Is(err, errNoObject):
		text.RecordSkipped("keys without a Kubernetes object (%s) are left out", printableName(key))
	default:
		text.RecordSkipped("objects that are damaged or too large (%s) are left out", printableName(key))
	}
}

// splitEtcdKey returns the built-in resource that a key belongs to, or nil if there is none, and the rest of the key.
func splitEtcdKey(key string) (*api.Resource, string) {
	key = trimEtcdPrefix(key)
	for _, resource := range api.Resources() {
		if name, ok := strings.CutPrefix(key, trimEtcdPrefix(resource.EtcdPrefix)); ok {
			return resource, name
		}
	}
	return nil, key
}

// printableName truncates and escapes a name from the snapshot so that it is safe to include in a message.
func printableName(name string) string {
	const longest = 200
	quoted := strconv.Quote(name[:min(len(name), longest)])
	return quoted[1 : len(quoted)-1]
}

var errNoObject = errors.New("no Kubernetes object")

// unknownKindError names the API version and kind of an object that cannot be decoded.
type unknownKindError string

func (k unknownKindError) Error() string { return "unknown kind " + string(k) }

// decodeEtcdValue decodes an etcd value into an API object. Built-in kinds are converted to the version that ksim stores.
func decodeEtcdValue(value []byte) (api.Object, error) {
	envelope, isProtobuf := bytes.CutPrefix(value, []byte("k8s\x00"))
	switch {
	case len(value) > maxValueBytes:
		return nil, errors.New("too large")
	case bytes.HasPrefix(value, []byte("\xd9\xd9\xf7")):
		return nil, unknownKindError("custom resources in CBOR")
	case !isProtobuf:
		return decodeJSONObject(value)
	}
	var wrapped runtime.Unknown
	if err := wrapped.Unmarshal(envelope); err != nil {
		return nil, err
	}
	gvk := wrapped.GroupVersionKind()
	obj, known := newProtobufObject(gvk).(protobufObject)
	if !known {
		return nil, unknownKindError(wrapped.APIVersion + " " + wrapped.Kind)
	}
	if err := obj.Unmarshal(wrapped.Raw); err != nil {
		return nil, err
	}
	obj.GetObjectKind().SetGroupVersionKind(gvk)
	if gvk == resourceOf(gvk).GVK {
		return obj, nil
	}
	text, err := json.Marshal(obj)
	if err != nil {
		return nil, err
	}
	return decodeJSONObject(text)
}

// protobufObject is an API object that can be unmarshaled from protobuf.
type protobufObject interface {
	api.Object
	Unmarshal([]byte) error
}

func decodeJSONObject(value []byte) (api.Object, error) {
	u := &unstructured.Unstructured{}
	if err := u.UnmarshalJSON(value); err != nil || u.GetAPIVersion() == "" || u.GetName() == "" {
		return nil, errNoObject
	}
	gvk := u.GroupVersionKind()
	resource := resourceOf(gvk)
	if resource == nil {
		return u, nil
	}
	if gvk != resource.GVK {
		convert.ToStorage(u.GetAPIVersion(), gvk.Kind, u.Object)
		convert.ApplyLegacyDefaults(u.GetAPIVersion(), gvk.Kind, u.Object)
		u.SetGroupVersionKind(resource.GVK)
	}
	obj := resource.New()
	if _, untyped := obj.(*unstructured.Unstructured); untyped {
		return u, nil
	}
	return obj, runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, obj)
}

// resourceOf returns the built-in resource for a kind, regardless of its version, or nil if there is none.
func resourceOf(gvk schema.GroupVersionKind) *api.Resource {
	for _, r := range api.Resources() {
		if r.GVK.Kind == gvk.Kind && (r.GVK.Group == gvk.Group || gvk.Group == "extensions") {
			return r
		}
	}
	return nil
}

// unsupportedBetaKinds lists beta versions whose protobuf fields differ from the version that ksim stores, and whose Go types
// are not worth the binary size. The simulated controllers recreate EndpointSlices, and simulated nodes have no devices.
var unsupportedBetaKinds = []string{"autoscaling/v2beta1 HorizontalPodAutoscaler", "discovery.k8s.io/v1beta1 EndpointSlice",
	"resource.k8s.io/v1beta1 ResourceClaim", "resource.k8s.io/v1beta1 ResourceClaimTemplate",
	"resource.k8s.io/v1beta1 ResourceSlice"}

// newProtobufObject returns an empty object with the protobuf layout of the given kind and version, or nil if ksim has
// no such type. Beta versions without a special case use the same field numbers as the stable version (generated.proto
// in k8s.io/api, v0.37).
func newProtobufObject(gvk schema.GroupVersionKind) api.Object {
	resource := resourceOf(gvk)
	switch {
	case resource == nil, strings.Contains(gvk.Version, "alpha"),
		slices.Contains(unsupportedBetaKinds, gvk.GroupVersion().String()+" "+gvk.Kind):
		return nil
	case resource == api.HorizontalPodAutoscalers && gvk.Version == "v1":
		return &autoscalingv1.HorizontalPodAutoscaler{}
	case resource == api.Ingresses && gvk.Version == "v1beta1":
		return &networkingv1beta1.Ingress{}
	}
	return resource.New()
}

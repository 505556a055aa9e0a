// Package snapshot turns the file of a real etcd snapshot into a text with its Kubernetes objects, which the package
// dump reads like the output of kubectl get.
//
// What always holds: the text has the newest version of each object that was not deleted. A key that is left out is
// named or counted in a note, unless it holds an event or the API servers' own bookkeeping.
//
// The browser engine does not have this package. Start reading at Read.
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

// Models how API servers read what they have stored (apiserver pkg/server/storage/storage_codec.go, v0.36): protobuf or
// JSON, in any version that a kind has had. Leaves out: decryption, CBOR, protobuf of alpha versions and of the kinds
// in reshaped.

// Read returns the text of a snapshot. most limits the bytes of the objects, both in the file and in the text. Errors:
// the file is cut off or damaged, or it has too many objects, or none.
func Read(file io.ReaderAt, size, most int64) ([]byte, error) {
	tooMany := fmt.Errorf("the objects in the etcd snapshot have more than %d bytes, which is the limit", most)
	const perKey = 100 // chosen: about what a key costs in a map
	newest, held := map[string][]byte{}, int64(0)
	err := dbfile.Read(file, size, func(c dbfile.Change) error {
		key := string(c.Key)
		if old, there := newest[key]; there {
			held -= int64(perKey + len(key) + len(old))
			delete(newest, key)
		}
		if c.Deleted || madeAnew(key) {
			return nil
		}
		if held += int64(perKey + len(key) + len(c.Value)); held > most {
			return tooMany
		}
		newest[key] = bytes.Clone(c.Value) // so that its page is freed
		return nil
	})
	if err != nil {
		return nil, err
	}
	var text dump.Snapshot
	for _, key := range slices.Sorted(maps.Keys(newest)) {
		if add(&text, key, newest[key]); int64(text.Len()) > most {
			return nil, tooMany
		}
		delete(newest, key)
	}
	if text.Len() == 0 {
		return nil, errors.New(strings.Join(append([]string{"the etcd snapshot has no Kubernetes objects that ksim can read"},
			text.LeftOut()...), "; "))
	}
	authEnabled, err := dbfile.AuthEnabled(file, size)
	if err != nil {
		return nil, err
	}
	if authEnabled {
		text.LeaveOut("the snapshot has authentication enabled, and a real restore keeps that; etcd's %s are left out",
			"users and roles")
	}
	return text.Text(), nil
}

// relative returns a key without the API servers' --etcd-prefix: /registry, or /kubernetes.io in OpenShift.
func relative(key string) string {
	_, rest, _ := strings.Cut(strings.TrimPrefix(key, "/"), "/")
	return rest
}

// madeAnew reports whether a key holds an event, or something that API servers keep for themselves.
func madeAnew(key string) bool {
	folder, _, _ := strings.Cut(relative(key), "/")
	return key == "compact_rev_key" ||
		slices.Contains([]string{"events", "ranges", "masterleases", "peerserverleases"}, folder)
}

// largestValue is the size of the largest object that is decoded. API servers accept requests of up to 3 MiB.
const largestValue = 4 << 20

// add adds the object of a key, or notes why it is left out.
func add(text *dump.Snapshot, key string, value []byte) {
	if bytes.HasPrefix(value, []byte("k8s:enc:")) {
		kinds, name := "objects", relative(key)
		for _, r := range api.Resources() {
			if own, ok := strings.CutPrefix(name, relative(r.Prefix)); ok {
				kinds, name = r.Plural, own
				break
			}
		}
		text.LeaveOut(kinds+" that are encrypted in the snapshot (%s) are left out", printable(name))
		return
	}
	obj, err := decode(value)
	if err == nil {
		err = text.Add(obj)
	}
	var unknown unknownKind
	switch {
	case errors.As(err, &unknown):
		text.LeaveOut("kinds or versions that ksim cannot decode (%s) are left out", printable(string(unknown)))
	case errors.Is(err, errNoObject):
		text.LeaveOut("keys without a Kubernetes object (%s) are left out", printable(key))
	case err != nil:
		text.LeaveOut("objects that are damaged or too large (%s) are left out", printable(key))
	}
}

// printable makes a name from the file fit for a message.
func printable(name string) string {
	const longest = 200
	quoted := strconv.Quote(name[:min(len(name), longest)])
	return quoted[1 : len(quoted)-1]
}

var errNoObject = errors.New("no Kubernetes object")

// unknownKind names a kind and its version.
type unknownKind string

func (k unknownKind) Error() string { return "unknown kind " + string(k) }

// decode returns the object of a value. One of a built-in kind is in the version that ksim stores.
func decode(value []byte) (api.Object, error) {
	envelope, isProtobuf := bytes.CutPrefix(value, []byte("k8s\x00"))
	switch {
	case len(value) > largestValue:
		return nil, errors.New("too large")
	case bytes.HasPrefix(value, []byte("\xd9\xd9\xf7")):
		return nil, unknownKind("custom resources in CBOR")
	case !isProtobuf:
		return fromJSON(value)
	}
	var wrapped runtime.Unknown
	if err := wrapped.Unmarshal(envelope); err != nil {
		return nil, err
	}
	gvk := wrapped.GroupVersionKind()
	obj, known := typeOf(gvk).(message)
	if !known {
		return nil, unknownKind(wrapped.APIVersion + " " + wrapped.Kind)
	}
	if err := obj.Unmarshal(wrapped.Raw); err != nil {
		return nil, err
	}
	if obj.GetObjectKind().SetGroupVersionKind(gvk); gvk == resourceOf(gvk).GVK {
		return obj, nil
	}
	text, err := json.Marshal(obj)
	if err != nil {
		return nil, err
	}
	return fromJSON(text)
}

// message is an object that can be read from protobuf.
type message interface {
	api.Object
	Unmarshal([]byte) error
}

func fromJSON(value []byte) (api.Object, error) {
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
		convert.Shape(u.GetAPIVersion(), gvk.Kind, u.Object)
		convert.Defaults(u.GetAPIVersion(), gvk.Kind, u.Object)
		u.SetGroupVersionKind(resource.GVK)
	}
	obj := resource.New()
	if _, untyped := obj.(*unstructured.Unstructured); untyped {
		return u, nil
	}
	return obj, runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, obj)
}

// resourceOf returns the built-in resource of a kind in any version; nil: there is none.
func resourceOf(gvk schema.GroupVersionKind) *api.Resource {
	for _, r := range api.Resources() {
		if r.GVK.Kind == gvk.Kind && (r.GVK.Group == gvk.Group || gvk.Group == "extensions") {
			return r
		}
	}
	return nil
}

// reshaped are the beta versions whose protobuf fields are not those of the version that ksim stores, and whose types
// are not worth their size. The copy's controllers write EndpointSlices anew, and it has no devices.
var reshaped = []string{"autoscaling/v2beta1 HorizontalPodAutoscaler", "discovery.k8s.io/v1beta1 EndpointSlice",
	"resource.k8s.io/v1beta1 ResourceClaim", "resource.k8s.io/v1beta1 ResourceClaimTemplate",
	"resource.k8s.io/v1beta1 ResourceSlice"}

// typeOf returns an empty object with the protobuf fields of a kind in a version; nil: ksim has no such type. Other
// beta versions number their fields as the stable one does (generated.proto in k8s.io/api, v0.37).
func typeOf(gvk schema.GroupVersionKind) api.Object {
	resource := resourceOf(gvk)
	switch {
	case resource == nil, strings.Contains(gvk.Version, "alpha"),
		slices.Contains(reshaped, gvk.GroupVersion().String()+" "+gvk.Kind):
		return nil
	case resource == api.HorizontalPodAutoscalers && gvk.Version == "v1":
		return &autoscalingv1.HorizontalPodAutoscaler{}
	case resource == api.Ingresses && gvk.Version == "v1beta1":
		return &networkingv1beta1.Ingress{}
	}
	return resource.New()
}

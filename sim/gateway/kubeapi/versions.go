package kubeapi

import (
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"

	"ksim/sim/api"
	"ksim/sim/api/convert"
	"ksim/sim/api/discovery"
	"ksim/sim/api/quantity"
)

// Models requests for an API version that is served but is not the storage version (apiserver
// pkg/endpoints/installer.go, apiextensions-apiserver pkg/apiserver/conversion/nop_converter.go, v0.36). Leaves out:
// conversion webhooks, protobuf for beta versions, and the Scale types of beta versions, for which autoscaling/v1 is
// returned.

// errorWithRequestedAPIGroup rewrites an error about an object to name the URL's API group instead of the storage version's
// group.
func (e *httpExchange) errorWithRequestedAPIGroup(err error) error {
	statusErr, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || e.request == nil || e.request.VersionView == nil || statusErr.ErrStatus.Details == nil {
		return err
	}
	status := statusErr.ErrStatus.DeepCopy()
	d := status.Details
	rest, named := strings.CutPrefix(status.Message, schema.GroupKind{Group: d.Group, Kind: d.Kind}.String()+" ")
	if !named || d.Group != e.resourceMapping.Resource.GVK.Group || d.Kind != e.route.Resource {
		return err
	}
	d.Group, status.Message = e.route.Group, e.route.GroupResource().String()+" "+rest
	return &apierrors.StatusError{ErrStatus: *status}
}

// subresourceObject returns an empty object and its kind if the subresource has its own kind. Otherwise it returns nil
// and the resource's kind.
func (e *httpExchange) subresourceObject() (api.Object, schema.GroupVersionKind) {
	if obj, gvk := discovery.SubresourceKind(e.route.Subresource); obj != nil {
		return obj, gvk
	}
	return nil, e.resourceMapping.GVK
}

// kind returns the kind of the objects at the request's URL.
func (e *httpExchange) kind() schema.GroupVersionKind {
	_, gvk := e.subresourceObject()
	return gvk
}

// newProtoObject returns an empty protobuf-capable object of the URL's kind and version, or nil if there is no such
// type.
func (e *httpExchange) newProtoObject() protoObject {
	obj, _ := e.subresourceObject()
	switch gvk, res := e.resourceMapping.GVK, e.resourceMapping.Resource; {
	case obj != nil:
	case gvk == res.GVK:
		obj = res.New()
	case convert.NeedsConversion(gvk.GroupVersion().String(), gvk.Kind):
		obj = res.WithVersion(gvk.GroupVersion()).New()
	}
	m, _ := obj.(protoObject)
	return m
}

// toRequestVersion converts a stored object to the URL's API version and sets its kind. The caller may modify the
// result's top-level fields. If newProtoObject returns an object, the result has the same type.
func (e *httpExchange) toRequestVersion(obj api.Object) (api.Object, error) {
	if e.resourceMapping == nil { // the object comes from an aggregated API server
		return obj, nil
	}
	switch u, untyped := e.resourceMapping.Resource.ConvertCustomObject(obj).(*unstructured.Unstructured); {
	case e.request.VersionView != nil && e.kind() == e.resourceMapping.GVK:
		return e.request.VersionView.FromStorage(obj)
	case untyped:
		obj = &unstructured.Unstructured{Object: maps.Clone(u.Object)}
	default:
		own := reflect.New(reflect.TypeOf(obj).Elem())
		own.Elem().Set(reflect.ValueOf(obj).Elem())
		obj = own.Interface().(api.Object)
		replaceSimulatedCredentials(obj, e.PortKeys())
	}
	obj.GetObjectKind().SetGroupVersionKind(e.kind())
	return obj, nil
}

// decodeToStorageVersion decodes a JSON object in the URL's API version and converts it to the storage version.
func (e *httpExchange) decodeToStorageVersion(text []byte) (*api.DecodeResult, error) {
	if obj, _ := e.subresourceObject(); obj != nil {
		unknown, err := kjson.UnmarshalStrict(text, obj)
		return &api.DecodeResult{Object: obj, StrictErrors: unknown}, err
	}
	if view := e.request.VersionView; view != nil && e.newProtoObject() != nil {
		obj := view.New()
		if err := quantity.CheckJSON(text, obj); err != nil {
			return nil, err
		}
		unknown, err := kjson.UnmarshalStrict(text, obj)
		if err != nil {
			return nil, err
		}
		read, err := view.ToStorage(obj)
		if err == nil {
			read.StrictErrors = unknown
		}
		return read, err
	}
	if res := e.resourceMapping.Resource; res.Definition == nil && e.newProtoObject() == nil {
		var raw map[string]any
		if err := kjson.UnmarshalCaseSensitivePreserveInts(text, &raw); err != nil {
			return nil, err
		}
		if raw != nil { // take apiVersion and kind from the URL, since the body may omit them
			raw["apiVersion"], raw["kind"] = e.resourceMapping.GVK.ToAPIVersionAndKind()
			e.resourceMapping.Convert(raw)
		}
		text, _ = json.Marshal(raw) // cannot fail: raw was decoded from JSON
	}
	return e.resourceMapping.Decode(text)
}

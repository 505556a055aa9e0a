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
)

// Models requests in a version that is served but not stored (apiserver pkg/endpoints/installer.go,
// apiextensions-apiserver pkg/apiserver/conversion/nop_converter.go, v0.36). Leaves out: conversion webhooks, protobuf
// of beta versions, and the Scale of beta versions, which is shown as that of autoscaling/v1.

// inGroup returns an error about an object with the URL's group in place of the stored version's.
func (x *exchange) inGroup(err error) error {
	said, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || x.request == nil || x.request.View == nil || said.ErrStatus.Details == nil {
		return err
	}
	status := said.ErrStatus.DeepCopy()
	d := status.Details
	rest, named := strings.CutPrefix(status.Message, schema.GroupKind{Group: d.Group, Kind: d.Kind}.String()+" ")
	if !named || d.Group != x.mapping.Resource.GVK.Group || d.Kind != x.route.Resource {
		return err
	}
	d.Group, status.Message = x.route.Group, x.route.GroupResource().String()+" "+rest
	return &apierrors.StatusError{ErrStatus: *status}
}

// special returns an empty object of a subresource that has a kind of its own, with that kind; nil for all others.
func (x *exchange) special() (api.Object, schema.GroupVersionKind) {
	if obj, gvk := discovery.OwnKind(x.route.Subresource); obj != nil {
		return obj, gvk
	}
	return nil, x.mapping.GVK
}

// kind is the kind of the objects at the URL.
func (x *exchange) kind() schema.GroupVersionKind {
	_, gvk := x.special()
	return gvk
}

// wireType returns an empty object of the URL's kind and version that can be read from protobuf; nil: there is none.
func (x *exchange) wireType() message {
	obj, _ := x.special()
	switch gvk, res := x.mapping.GVK, x.mapping.Resource; {
	case obj != nil:
	case gvk == res.GVK:
		obj = res.New()
	case convert.Reshapes(gvk.GroupVersion().String(), gvk.Kind):
		obj = res.In(gvk.GroupVersion()).New()
	}
	m, _ := obj.(message)
	return m
}

// shown returns a stored object in the version of the URL, with its kind. The caller may change the first level of the
// result. If wireType is not nil, the result has that type.
func (x *exchange) shown(obj api.Object) (api.Object, error) {
	if x.mapping == nil { // another server has made it
		return obj, nil
	}
	switch u, untyped := x.mapping.Resource.InVersion(obj).(*unstructured.Unstructured); {
	case x.request.View != nil && x.kind() == x.mapping.GVK:
		return x.request.View.Show(obj)
	case untyped:
		obj = &unstructured.Unstructured{Object: maps.Clone(u.Object)}
	default:
		own := reflect.New(reflect.TypeOf(obj).Elem())
		own.Elem().Set(reflect.ValueOf(obj).Elem())
		obj = own.Interface().(api.Object)
	}
	obj.GetObjectKind().SetGroupVersionKind(x.kind())
	return obj, nil
}

// stored reads a JSON object that is written in the version of the URL, and returns it in the stored version.
func (x *exchange) stored(text []byte) (*api.Decoded, error) {
	if obj, _ := x.special(); obj != nil {
		unknown, err := kjson.UnmarshalStrict(text, obj)
		return &api.Decoded{Object: obj, Unknown: unknown}, err
	}
	if view := x.request.View; view != nil && x.wireType() != nil {
		obj := view.New()
		unknown, err := kjson.UnmarshalStrict(text, obj)
		if err != nil {
			return nil, err
		}
		read, err := view.Store(obj)
		if err == nil {
			read.Unknown = unknown
		}
		return read, err
	}
	if res := x.mapping.Resource; res.Definition == nil && x.wireType() == nil {
		var raw map[string]any
		if err := kjson.UnmarshalCaseSensitivePreserveInts(text, &raw); err != nil {
			return nil, err
		}
		if raw != nil { // the URL says what the body leaves out
			raw["apiVersion"], raw["kind"] = x.mapping.GVK.ToAPIVersionAndKind()
			x.mapping.Convert(raw)
		}
		text, _ = json.Marshal(raw) // cannot fail: it was JSON
	}
	return x.mapping.Decode(text)
}

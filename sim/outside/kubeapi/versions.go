package kubeapi

import (
	"encoding/json"
	"maps"
	"reflect"

	authenticationv1 "k8s.io/api/authentication/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"

	"ksim/sim/api"
)

// special returns an empty object of a subresource that has a kind of its own, with that kind; nil for all others.
func (x *exchange) special() (api.Object, schema.GroupVersionKind) {
	switch x.route.Subresource {
	case "scale":
		return &autoscalingv1.Scale{}, autoscalingv1.SchemeGroupVersion.WithKind("Scale")
	case "eviction":
		return &policyv1.Eviction{}, policyv1.SchemeGroupVersion.WithKind("Eviction")
	case "binding":
		return &corev1.Binding{}, corev1.SchemeGroupVersion.WithKind("Binding")
	case "token":
		return &authenticationv1.TokenRequest{}, authenticationv1.SchemeGroupVersion.WithKind("TokenRequest")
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
	if res := x.mapping.Resource; obj == nil && x.mapping.GVK == res.GVK {
		obj = res.New()
	}
	m, _ := obj.(message)
	return m
}

// shown returns a stored object in the version of the URL, with its kind. The caller may change the first level of the
// result. If wireType is not nil, the result has that type.
func (x *exchange) shown(obj api.Object) (api.Object, error) {
	if u, ok := obj.(*unstructured.Unstructured); ok {
		obj = &unstructured.Unstructured{Object: maps.Clone(u.Object)}
	} else {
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
	if x.mapping.GVK != x.mapping.Resource.GVK {
		var raw map[string]any
		if err := kjson.UnmarshalCaseSensitivePreserveInts(text, &raw); err != nil {
			return nil, err
		}
		x.mapping.Convert(raw)
		text, _ = json.Marshal(raw) // cannot fail: it was JSON
	}
	return x.mapping.Decode(text)
}

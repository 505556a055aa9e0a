package api

import (
	"encoding/json"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api/convert"
)

// VersionView presents a built-in resource in an API version other than its storage version, such as autoscaling/v1.
type VersionView struct {
	// Resource describes the kind in the view's version. Its objects are unstructured if that version has different
	// fields than the storage version and ksim has no Go type for it.
	*Resource
	mapping *KindMapping
}

// VersionView returns a view for the mapping's API version, or nil if that is the storage version.
func (m *KindMapping) VersionView() *VersionView {
	if m.GVK == m.Resource.GVK {
		return nil
	}
	return &VersionView{m.Resource.WithVersion(m.GVK.GroupVersion()), m}
}

// WithVersion returns a copy of a built-in resource that describes it in another API version.
func (r *Resource) WithVersion(gv schema.GroupVersion) *Resource {
	other := *r
	other.GVK = gv.WithKind(r.GVK.Kind)
	switch {
	case !convert.NeedsConversion(gv.String(), r.GVK.Kind):
	case r.GVK.Kind == Events.GVK.Kind:
		other.New = func() Object { return &eventsv1.Event{} }
	case gv == autoscalingv1.SchemeGroupVersion:
		other.New = func() Object { return &autoscalingv1.HorizontalPodAutoscaler{} }
	default:
		other.New = defineUnstructured(gv.String(), r.GVK.Kind, Resource{}).New
	}
	return &other
}

// FromStorage converts an object from the storage version to the view's version. The result shares no memory with the
// input.
func (v *VersionView) FromStorage(stored Object) (Object, error) {
	raw, err := runtime.DefaultUnstructuredConverter.ToUnstructured(stored.DeepCopyObject())
	if err != nil {
		return nil, err
	}
	raw["apiVersion"], raw["kind"] = v.GVK.ToAPIVersionAndKind()
	convert.FromStorage(v.GVK.GroupVersion().String(), v.GVK.Kind, raw)
	shown := v.New()
	if u, ok := shown.(*unstructured.Unstructured); ok {
		u.Object = raw
		return u, nil
	}
	return shown, runtime.DefaultUnstructuredConverter.FromUnstructured(raw, shown)
}

// ToStorage converts an object from the view's version to the storage version, applying the defaults of the view's
// version.
func (v *VersionView) ToStorage(shown Object) (*DecodeResult, error) {
	raw, err := runtime.DefaultUnstructuredConverter.ToUnstructured(shown.DeepCopyObject())
	if err != nil {
		return nil, err
	}
	v.mapping.Convert(raw)
	text, err := json.Marshal(raw)
	if err != nil {
		return nil, err
	}
	return v.mapping.Decode(text)
}

// ConvertCustomObject converts a custom resource to r's version and prunes the fields that this version lacks. It returns obj
// itself if it already has that version or is not a custom resource.
func (r *Resource) ConvertCustomObject(obj Object) Object {
	u, ok := obj.(*unstructured.Unstructured)
	if !ok || r.Definition == nil || u.GroupVersionKind() == r.GVK {
		return obj
	}
	u = u.DeepCopy()
	u.SetGroupVersionKind(r.GVK)
	if s := r.Version.Schema; s != nil {
		s.OpenAPIV3Schema.Prune(u.Object, true, "")
	}
	return u
}

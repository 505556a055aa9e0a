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

// View is a built-in resource in a version that is served but not stored, such as autoscaling/v1.
type View struct {
	// Resource has the kind in that version. Its objects are unstructured if the version has other fields than the
	// stored one and ksim has no Go type for it.
	*Resource
	mapping *Mapping
}

// View returns the resource in the mapping's version, or nil if that is the resource's own.
func (m *Mapping) View() *View {
	if m.GVK == m.Resource.GVK {
		return nil
	}
	return &View{m.Resource.In(m.GVK.GroupVersion()), m}
}

// In returns a built-in resource as another version has it.
func (r *Resource) In(gv schema.GroupVersion) *Resource {
	other := *r
	other.GVK = gv.WithKind(r.GVK.Kind)
	switch {
	case !convert.Reshapes(gv.String(), r.GVK.Kind):
	case r.GVK.Kind == Events.GVK.Kind:
		other.New = func() Object { return &eventsv1.Event{} }
	case gv == autoscalingv1.SchemeGroupVersion:
		other.New = func() Object { return &autoscalingv1.HorizontalPodAutoscaler{} }
	default:
		other.New = untyped(gv.String(), r.GVK.Kind, Resource{}).New
	}
	return &other
}

// Show returns a stored object in the view's version. The result shares nothing with it.
func (v *View) Show(stored Object) (Object, error) {
	raw, err := runtime.DefaultUnstructuredConverter.ToUnstructured(stored.DeepCopyObject())
	if err != nil {
		return nil, err
	}
	raw["apiVersion"], raw["kind"] = v.GVK.ToAPIVersionAndKind()
	convert.Unshape(v.GVK.GroupVersion().String(), v.GVK.Kind, raw)
	shown := v.New()
	if u, ok := shown.(*unstructured.Unstructured); ok {
		u.Object = raw
		return u, nil
	}
	return shown, runtime.DefaultUnstructuredConverter.FromUnstructured(raw, shown)
}

// Store returns an object of the view's version in the stored one, with the defaults of the view's version.
func (v *View) Store(shown Object) (*Decoded, error) {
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

// InVersion returns a custom resource in the version of r, without the fields that this version lacks. It returns obj
// itself if that has the version already, or is not a custom resource.
func (r *Resource) InVersion(obj Object) Object {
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

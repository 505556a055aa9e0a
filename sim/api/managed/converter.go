package managed

import (
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/structured-merge-diff/v7/typed"
	"sigs.k8s.io/structured-merge-diff/v7/value"

	"ksim/sim/api"
	"ksim/sim/api/convert"
	"ksim/sim/api/markers"
)

// converter implements the type and version conversions that the managedfields library needs for one kind. It assumes
// that all versions of a custom resource have the same fields.
type converter struct {
	resource        *api.Resource // the resource in the API version used by the writes
	storageResource *api.Resource
	markers         markers.Table
	schemas         map[string]typed.ParseableType // keyed by the result of fieldLayoutKey
}

// fieldLayoutKey returns gv as a string if its field layout differs from that of the storage version, and "" otherwise.
func (c *converter) fieldLayoutKey(gv schema.GroupVersion) string {
	if gv.Empty() {
		gv = c.resource.GVK.GroupVersion()
	}
	if c.resource.Definition == nil && convert.NeedsConversion(gv.String(), c.resource.GVK.Kind) {
		return gv.String()
	}
	return ""
}

func (c *converter) schemaOf(obj runtime.Object) typed.ParseableType {
	shape := c.fieldLayoutKey(obj.GetObjectKind().GroupVersionKind().GroupVersion())
	if _, cached := c.schemas[shape]; !cached {
		r := c.resource
		if shape != "" {
			r = r.WithVersion(schema.FromAPIVersionAndKind(shape, "").GroupVersion())
		} else if c.fieldLayoutKey(schema.GroupVersion{}) != "" {
			r = c.storageResource
		}
		c.schemas[shape] = schemaOf(r, c.markers)
	}
	return c.schemas[shape]
}

func (c *converter) ObjectToTyped(obj runtime.Object, options ...typed.ValidationOptions) (*typed.TypedValue, error) {
	s := c.schemaOf(obj)
	if u, ok := obj.(*unstructured.Unstructured); ok {
		v, err := s.FromUnstructured(u.Object, options...)
		if err != nil { // validate again in key order: the library's errors depend on map iteration order
			_, err = typed.AsTyped(keyOrderedValue{value.NewValueInterface(u.Object)}, s.Schema, s.TypeRef, options...)
		}
		return v, err
	}
	return s.FromStructured(obj, options...)
}

func (c *converter) TypedToObject(v *typed.TypedValue) (runtime.Object, error) {
	content, _ := v.AsValue().Unstructured().(map[string]any) // the root of every schema is an object
	return &unstructured.Unstructured{Object: content}, nil
}

func (c *converter) ConvertToVersion(obj runtime.Object, to runtime.GroupVersioner) (runtime.Object, error) {
	is := obj.GetObjectKind().GroupVersionKind()
	kind := to.(schema.GroupVersion).WithKind(c.resource.GVK.Kind)
	if kind == is {
		return obj, nil
	}
	obj = obj.DeepCopyObject()
	if from, into := c.fieldLayoutKey(is.GroupVersion()), c.fieldLayoutKey(kind.GroupVersion()); from != into {
		raw, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
		if err != nil {
			return nil, err
		}
		if from != "" {
			convert.ToStorage(from, kind.Kind, raw)
		}
		if into != "" {
			convert.FromStorage(into, kind.Kind, raw)
		}
		obj = &unstructured.Unstructured{Object: raw}
	}
	obj.GetObjectKind().SetGroupVersionKind(kind)
	return obj, nil
}

func (c *converter) New(schema.GroupVersionKind) (runtime.Object, error) {
	return c.resource.New(), nil
}

// Default does nothing, because the API server applies defaults after every kind of patch.
func (c *converter) Default(runtime.Object) {}

// Convert and ConvertFieldLabel exist only to satisfy an interface; the library never calls them.
func (c *converter) Convert(_, _, _ any) error { return errors.ErrUnsupported }

func (c *converter) ConvertFieldLabel(schema.GroupVersionKind, string, string) (string, string, error) {
	return "", "", errors.ErrUnsupported
}

// keyOrderedValue wraps a value so that its maps are validated in key order.
type keyOrderedValue struct{ value.Value }

type orderedList struct{ value.List }

type orderedMap struct{ value.Map }

func (o keyOrderedValue) AsListUsing(value.Allocator) value.List { return orderedList{o.AsList()} }

func (o keyOrderedValue) AsMapUsing(value.Allocator) value.Map { return orderedMap{o.AsMap()} }

// Format prints the wrapped value, so that the wrapper does not appear in the library's error messages.
func (o keyOrderedValue) Format(f fmt.State, verb rune) {
	fmt.Fprintf(f, fmt.FormatString(f, verb), o.Value)
}

func (l orderedList) AtUsing(_ value.Allocator, i int) value.Value { return keyOrderedValue{l.At(i)} }

func (m orderedMap) IterateUsing(_ value.Allocator, visit func(string, value.Value) bool) bool {
	var keys []string
	m.Iterate(func(key string, _ value.Value) bool {
		keys = append(keys, key)
		return true
	})
	slices.Sort(keys)
	for _, key := range keys {
		if v, _ := m.Get(key); !visit(key, keyOrderedValue{v}) {
			return false
		}
	}
	return true
}

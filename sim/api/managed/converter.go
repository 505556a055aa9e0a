package managed

import (
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/structured-merge-diff/v6/typed"
	"sigs.k8s.io/structured-merge-diff/v6/value"

	"ksim/sim/api"
)

// converter is all that the library needs to know of a kind. It takes all versions of the kind to have the same fields.
type converter struct {
	resource *api.Resource
	schema   typed.ParseableType
}

func (c *converter) ObjectToTyped(obj runtime.Object, options ...typed.ValidationOptions) (*typed.TypedValue, error) {
	if u, ok := obj.(*unstructured.Unstructured); ok {
		v, err := c.schema.FromUnstructured(u.Object, options...)
		if err != nil { // which mistakes the library has found depends on the order of maps
			_, err = typed.AsTyped(ordered{value.NewValueInterface(u.Object)}, c.schema.Schema, c.schema.TypeRef, options...)
		}
		return v, err
	}
	return c.schema.FromStructured(obj, options...)
}

func (c *converter) TypedToObject(v *typed.TypedValue) (runtime.Object, error) {
	content, _ := v.AsValue().Unstructured().(map[string]any) // every schema is that of an object
	return &unstructured.Unstructured{Object: content}, nil
}

func (c *converter) ConvertToVersion(obj runtime.Object, to runtime.GroupVersioner) (runtime.Object, error) {
	if kind := to.(schema.GroupVersion).WithKind(c.resource.GVK.Kind); kind != obj.GetObjectKind().GroupVersionKind() {
		obj = obj.DeepCopyObject()
		obj.GetObjectKind().SetGroupVersionKind(kind)
	}
	return obj, nil
}

func (c *converter) New(schema.GroupVersionKind) (runtime.Object, error) {
	return c.resource.New(), nil
}

// Default leaves the defaults to the API server, which sets them after each kind of patch.
func (c *converter) Default(runtime.Object) {}

// Convert and ConvertFieldLabel are part of an interface; the library does not call them.
func (c *converter) Convert(_, _, _ any) error { return errors.ErrUnsupported }

func (c *converter) ConvertFieldLabel(schema.GroupVersionKind, string, string) (string, string, error) {
	return "", "", errors.ErrUnsupported
}

// ordered is a value whose maps are validated in the order of their keys.
type ordered struct{ value.Value }

type orderedList struct{ value.List }

type orderedMap struct{ value.Map }

func (o ordered) AsListUsing(value.Allocator) value.List { return orderedList{o.AsList()} }

func (o ordered) AsMapUsing(value.Allocator) value.Map { return orderedMap{o.AsMap()} }

// Format keeps this type out of the library's messages.
func (o ordered) Format(f fmt.State, verb rune) { fmt.Fprintf(f, fmt.FormatString(f, verb), o.Value) }

func (l orderedList) AtUsing(_ value.Allocator, i int) value.Value { return ordered{l.At(i)} }

func (m orderedMap) IterateUsing(_ value.Allocator, visit func(string, value.Value) bool) bool {
	var keys []string
	m.Iterate(func(key string, _ value.Value) bool {
		keys = append(keys, key)
		return true
	})
	slices.Sort(keys)
	for _, key := range keys {
		if v, _ := m.Get(key); !visit(key, ordered{v}) {
			return false
		}
	}
	return true
}

//go:build ignore

package main

import (
	"fmt"
	"reflect"
	"strings"

	"k8s.io/kubelet/config/v1beta1"
)

// kept maps the packages that ksim already imports to their import names. Their types are referenced rather than
// copied.
var kept = map[string]string{
	"k8s.io/api/core/v1":                   "corev1",
	"k8s.io/apimachinery/pkg/apis/meta/v1": "metav1",
	"k8s.io/apimachinery/pkg/api/resource": "resource",
}

// special maps types with custom JSON decoding to the types that replace them in the generated code.
var special = map[string]string{"TimeOrMetaDuration": "TimeOrMetaDuration", "QuantityValue": "resource.Quantity"}

var (
	queue []reflect.Type
	known = map[reflect.Type]bool{}
)

// readKubelet returns Go source for the types of the kubelet's configuration file, without the generated-code header.
func readKubelet() string {
	out := &strings.Builder{}
	fmt.Fprintln(out, "package v1beta1")
	fmt.Fprintln(out, "import (\ncorev1 \"k8s.io/api/core/v1\"\n\"k8s.io/apimachinery/pkg/api/resource\"")
	fmt.Fprintln(out, "metav1 \"k8s.io/apimachinery/pkg/apis/meta/v1\"\n)")
	name(reflect.TypeFor[v1beta1.KubeletConfiguration]())
	for len(queue) > 0 {
		t := queue[0]
		queue = queue[1:]
		fmt.Fprintf(out, "\n// %s is a part of the kubelet's configuration file.\ntype %s ", t.Name(), t.Name())
		if t.Kind() != reflect.Struct {
			fmt.Fprintln(out, form(t))
			continue
		}
		fmt.Fprintln(out, "struct {")
		for i := range t.NumField() {
			f := t.Field(i)
			field := f.Name + " " + name(f.Type)
			if f.Anonymous {
				field = name(f.Type)
			}
			fmt.Fprintf(out, "%s `json:%q`\n", field, f.Tag.Get("json"))
		}
		fmt.Fprintln(out, "}")
	}
	return out.String()
}

// name returns the Go expression for a type, and queues its declaration unless ksim already has the type.
func name(t reflect.Type) string {
	if t.Name() == "" || t.PkgPath() == "" {
		return form(t)
	}
	if as := special[t.Name()]; as != "" {
		return as
	}
	if as := kept[t.PkgPath()]; as != "" {
		return as + "." + t.Name()
	}
	if !known[t] {
		known[t] = true
		queue = append(queue, t)
	}
	return t.Name()
}

// form returns the Go expression for a type's underlying pointer, slice, map or basic type.
func form(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return "*" + name(t.Elem())
	case reflect.Slice:
		return "[]" + name(t.Elem())
	case reflect.Map:
		return "map[" + name(t.Key()) + "]" + name(t.Elem())
	default:
		return strings.ToLower(t.Kind().String())
	}
}

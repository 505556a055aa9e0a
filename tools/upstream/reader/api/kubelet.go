//go:build ignore

package main

import (
	"fmt"
	"reflect"
	"strings"

	"k8s.io/kubelet/config/v1beta1"
)

// importNames maps the packages that ksim already imports to their import names. Their types are referenced rather than
// copied.
var importNames = map[string]string{
	"k8s.io/api/core/v1":                   "corev1",
	"k8s.io/apimachinery/pkg/apis/meta/v1": "metav1",
	"k8s.io/apimachinery/pkg/api/resource": "resource",
}

// typeOverrides maps types with custom JSON decoding to the types that replace them in the generated code.
var typeOverrides = map[string]string{"TimeOrMetaDuration": "TimeOrMetaDuration", "QuantityValue": "resource.Quantity"}

var (
	pendingTypes []reflect.Type            // types whose declarations have yet to be written
	seenTypes    = map[reflect.Type]bool{} // types that have ever been added to pendingTypes
)

// readKubelet returns Go source for the types of the kubelet's configuration file, without the generated-code header.
func readKubelet() string {
	out := &strings.Builder{}
	fmt.Fprintln(out, "package v1beta1")
	fmt.Fprintln(out, "import (\ncorev1 \"k8s.io/api/core/v1\"\n\"k8s.io/apimachinery/pkg/api/resource\"")
	fmt.Fprintln(out, "metav1 \"k8s.io/apimachinery/pkg/apis/meta/v1\"\n)")
	typeExpr(reflect.TypeFor[v1beta1.KubeletConfiguration]())
	for len(pendingTypes) > 0 {
		t := pendingTypes[0]
		pendingTypes = pendingTypes[1:]
		fmt.Fprintf(out, "\n// %s is a part of the kubelet's configuration file.\ntype %s ", t.Name(), t.Name())
		if t.Kind() != reflect.Struct {
			fmt.Fprintln(out, underlyingTypeExpr(t))
			continue
		}
		fmt.Fprintln(out, "struct {")
		for i := range t.NumField() {
			f := t.Field(i)
			field := f.Name + " " + typeExpr(f.Type)
			if f.Anonymous {
				field = typeExpr(f.Type)
			}
			fmt.Fprintf(out, "%s `json:%q`\n", field, f.Tag.Get("json"))
		}
		fmt.Fprintln(out, "}")
	}
	return out.String()
}

// typeExpr returns the Go expression for a type, and queues its declaration unless ksim already has the type.
func typeExpr(t reflect.Type) string {
	if t.Name() == "" || t.PkgPath() == "" {
		return underlyingTypeExpr(t)
	}
	if as := typeOverrides[t.Name()]; as != "" {
		return as
	}
	if as := importNames[t.PkgPath()]; as != "" {
		return as + "." + t.Name()
	}
	if !seenTypes[t] {
		seenTypes[t] = true
		pendingTypes = append(pendingTypes, t)
	}
	return t.Name()
}

// underlyingTypeExpr returns the Go expression for a type's underlying pointer, slice, map or basic type.
func underlyingTypeExpr(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return "*" + typeExpr(t.Elem())
	case reflect.Slice:
		return "[]" + typeExpr(t.Elem())
	case reflect.Map:
		return "map[" + typeExpr(t.Key()) + "]" + typeExpr(t.Elem())
	default:
		return strings.ToLower(t.Kind().String())
	}
}

package fields

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Kind is the reason why a field has no effect.
type Kind uint8

// Kinds of findings.
const (
	Unknown   Kind = iota + 1 // the field does not exist in this release's API
	Dropped                   // the API server drops the field because its feature gate is off by default
	Unmodeled                 // ksim ignores the field, although a real cluster would act on it
	Unstored                  // the field is newer than the Go types that ksim is built with
)

// Finding describes a field that is set but has no effect.
type Finding struct {
	Path    string // field path, such as spec.containers[0].lifecycle.stopSignal
	Kind    Kind
	Message string // explanation shown to the user after the path
}

// String returns the warning shown to the user.
func (f *Finding) String() string { return f.Path + " " + f.Message }

// Check returns a finding for each field set in obj that has no effect in the given minor release, in struct field
// order. obj must be as the user wrote it, before defaulting.
func Check(obj runtime.Object, minor int) []Finding {
	c := &checker{minor: minor}
	c.checkObject(obj)
	return c.findings
}

// Drop clears the fields whose feature gate is off by default in the given release, as its API server does
// (pkg/registry/*/strategy.go dropDisabledFields).
func Drop(obj runtime.Object, minor int) {
	c := &checker{minor: minor, drop: true}
	c.checkObject(obj)
}

// Known reports whether a release's API has the field with the given JSON name. t is the struct that declares the
// field.
func Known(t reflect.Type, name string, minor int) bool {
	return table[t.Name()][name].addedMinor <= minor
}

type checker struct {
	minor    int
	drop     bool
	findings []Finding
}

func (c *checker) checkObject(obj runtime.Object) {
	v := reflect.ValueOf(obj)
	if v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.Struct && table[v.Elem().Type().Name()] != nil {
		c.checkStruct(v.Elem(), "")
	}
}

// checkStruct checks the fields of the struct v at the given path.
func (c *checker) checkStruct(v reflect.Value, path string) {
	rows := table[v.Type().Name()]
	for i := range v.NumField() {
		name, inline, skip := jsonName(v.Type().Field(i))
		switch {
		case skip:
		case inline:
			c.checkStruct(v.Field(i), path)
		default:
			if name == "runAsNonRoot" && isNonRootUser(v.FieldByName("RunAsUser")) {
				continue // with a non-root runAsUser, the image's user is irrelevant
			}
			c.checkField(v.Field(i), rows[name], joinPath(path, name))
		}
	}
}

// isNonRootUser reports whether a runAsUser field is set to a nonzero UID.
func isNonRootUser(v reflect.Value) bool { return v.IsValid() && !v.IsNil() && v.Elem().Int() != 0 }

// jsonName returns the JSON name of a struct field. inline is true for an embedded struct, and skip is true for
// TypeMeta, status and fields that are not serialized.
func jsonName(f reflect.StructField) (name string, inline, skip bool) {
	name, _, _ = strings.Cut(f.Tag.Get("json"), ",")
	switch {
	case !f.IsExported(), name == "-", name == "status", f.Name == "TypeMeta":
		return "", false, true
	case name == "" && f.Type.Kind() == reflect.Struct:
		return "", true, false
	}
	return name, false, false
}

func joinPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

func (c *checker) checkField(v reflect.Value, r row, path string) {
	if isUnset(v) {
		return
	}
	r = rowInContext(r, v, path)
	switch {
	case c.minor < r.addedMinor:
		c.report(path, Unknown, "is unknown in %s: it came with %s", versionString(c.minor), versionString(r.addedMinor))
		return
	case c.minor < r.enabledMinor && c.drop:
		v.SetZero()
		return
	case c.minor < r.enabledMinor && r.enabledMinor == neverEnabled:
		c.report(path, Dropped, "has no effect: no release has its feature on, and the API server drops it")
		return
	case c.minor < r.enabledMinor:
		c.report(path, Dropped, "has no effect: its feature is on from %s, and the API server of %s drops it",
			versionString(r.enabledMinor), versionString(c.minor))
		return
	case r.support == unmodeled && !c.drop && !isNoOpValue(v, r.noOpValues):
		c.report(path, Unmodeled, "is not modelled: %s", r.reason)
		return
	case r.support == modeled:
		c.checkChildren(v, path)
	}
}

func (c *checker) report(path string, kind Kind, format string, args ...any) {
	if !c.drop {
		c.findings = append(c.findings, Finding{path, kind, fmt.Sprintf(format, args...)})
	}
}

func versionString(minor int) string { return "v1." + strconv.Itoa(minor) }

// checkChildren descends into the structs within v whose types are in the field table.
func (c *checker) checkChildren(v reflect.Value, path string) {
	switch v.Kind() {
	case reflect.Pointer:
		c.checkChildren(v.Elem(), path)
	case reflect.Slice:
		for i := range v.Len() {
			c.checkChildren(v.Index(i), path+"["+strconv.Itoa(i)+"]")
		}
	case reflect.Struct:
		if table[v.Type().Name()] != nil {
			c.checkStruct(v, path)
		}
	}
}

// isUnset reports whether a field is empty or has its zero value.
func isUnset(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Slice, reflect.Map:
		return v.Len() == 0
	case reflect.Struct:
		return v.IsZero()
	}
	return v.IsZero()
}

// isNoOpValue reports whether v, or each of its elements, is one of the given values, which match what ksim does
// anyway.
func isNoOpValue(v reflect.Value, values []string) bool {
	switch v.Kind() {
	case reflect.Pointer:
		return isNoOpValue(v.Elem(), values)
	case reflect.Slice:
		for i := range v.Len() {
			if !isNoOpValue(v.Index(i), values) {
				return false
			}
		}
		return true
	}
	var text string
	switch value := v.Interface().(type) {
	case intstr.IntOrString:
		text = value.String()
	default:
		text = fmt.Sprint(value)
	}
	return slices.Contains(values, text)
}

// rowInContext returns the row that applies to a field whose classification depends on its path and value.
func rowInContext(r row, v reflect.Value, path string) row {
	if strings.HasSuffix(path, "].restartPolicy") {
		always := v.Kind() == reflect.Pointer && v.Elem().String() == "Always"
		if !always || !strings.Contains(path, "initContainers[") { // only the sidecar form of restartPolicy is modeled
			return row{support: unmodeled, addedMinor: 28, enabledMinor: 35, reason: "the restart policy of the pod decides"}
		}
	}
	return r
}

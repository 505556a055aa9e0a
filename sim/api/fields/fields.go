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

// FindingKind is the reason why a field has no effect.
type FindingKind uint8

// Kinds of findings.
const (
	KindUnknownField       FindingKind = iota + 1 // the field does not exist in this release's API
	KindDroppedByGate                             // the API server drops the field because its feature gate is off by default
	KindUnmodeled                                 // ksim ignores the field, although a real cluster would act on it
	KindMissingFromGoTypes                        // the field is newer than the Go types that ksim is built with
)

// Finding describes a field that is set but has no effect.
type Finding struct {
	Path    string // field path, such as spec.containers[0].lifecycle.stopSignal
	Kind    FindingKind
	Message string // explanation shown to the user after the path
}

// String returns the warning shown to the user.
func (f *Finding) String() string { return f.Path + " " + f.Message }

// Notice describes a finding of KindUnmodeled in an object of the given kind. The text is the same for all elements of a list.
func (f *Finding) Notice(kind string) string {
	parts := strings.Split(f.Path, ".")
	for i := range parts {
		parts[i], _, _ = strings.Cut(parts[i], "[")
	}
	return kind + " " + strings.Join(parts, ".") + " has no effect: " + strings.TrimPrefix(f.Message, unmodeledPrefix)
}

// unmodeledPrefix begins the message of a finding of KindUnmodeled.
const unmodeledPrefix = "is not modelled: "

// FindIneffective returns a finding for each field set in obj that has no effect in the given minor release, in struct field
// order. obj must be as the user wrote it, before defaulting.
func FindIneffective(obj runtime.Object, minor int) []Finding {
	c := &checker{releaseMinor: minor}
	c.checkObject(obj)
	return c.findings
}

// DropDisabled clears the fields that the given release does not have, or whose feature gate is off by default, as its API
// server does (pkg/registry/*/strategy.go dropDisabledFields).
func DropDisabled(obj runtime.Object, minor int) {
	c := &checker{releaseMinor: minor, dropDisabled: true}
	c.checkObject(obj)
}

// ExistsInRelease reports whether a release's API has the field with the given JSON name. t is the struct that declares the
// field.
func ExistsInRelease(t reflect.Type, name string, minor int) bool {
	return supportTable[t.Name()][name].addedMinor <= minor
}

// IsEnabled reports whether a release has the field with the given JSON name in the named type, and its feature is on by default.
func IsEnabled(typeName, name string, minor int) bool {
	row := supportTable[typeName][name]
	return max(row.addedMinor, row.enabledMinor) <= minor
}

type checker struct {
	releaseMinor int
	dropDisabled bool
	findings     []Finding
}

func (c *checker) checkObject(obj runtime.Object) {
	v := reflect.ValueOf(obj)
	if v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.Struct && supportTable[v.Elem().Type().Name()] != nil {
		c.checkStruct(v.Elem(), "")
	}
}

// checkStruct checks the fields of the struct v at the given path.
func (c *checker) checkStruct(v reflect.Value, path string) {
	rows := supportTable[v.Type().Name()]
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

func (c *checker) checkField(v reflect.Value, r fieldSupport, path string) {
	if isUnset(v) {
		return
	}
	r = supportForPathAndValue(r, v, path)
	switch {
	case c.dropDisabled && c.releaseMinor < max(r.addedMinor, r.enabledMinor):
		v.SetZero()
	case c.dropDisabled:
		c.checkChildren(v, path)
	case c.releaseMinor < r.addedMinor:
		c.report(path, KindUnknownField, "is unknown in %s: it came with %s", versionString(c.releaseMinor), versionString(r.addedMinor))
		return
	case c.releaseMinor < r.enabledMinor && r.enabledMinor == neverEnabledMinor:
		c.report(path, KindDroppedByGate, "has no effect: no release has its feature on, and the API server drops it")
		return
	case c.releaseMinor < r.enabledMinor:
		c.report(path, KindDroppedByGate, "has no effect: its feature is on from %s, and the API server of %s drops it",
			versionString(r.enabledMinor), versionString(c.releaseMinor))
		return
	case r.level == supportUnmodeled && !isNoOpValue(v, r.noOpValues):
		c.report(path, KindUnmodeled, unmodeledPrefix+"%s", r.unmodeledReason)
		return
	case r.level == supportModeled:
		c.checkChildren(v, path)
	}
}

func (c *checker) report(path string, kind FindingKind, format string, args ...any) {
	c.findings = append(c.findings, Finding{path, kind, fmt.Sprintf(format, args...)})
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
		if supportTable[v.Type().Name()] != nil {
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

// supportForPathAndValue returns the row that applies to a field whose classification depends on its path and value.
func supportForPathAndValue(r fieldSupport, v reflect.Value, path string) fieldSupport {
	if strings.HasSuffix(path, "].restartPolicy") {
		always := v.Kind() == reflect.Pointer && v.Elem().String() == "Always"
		if !always || !strings.Contains(path, "initContainers[") { // only the sidecar form of restartPolicy is modeled
			return fieldSupport{level: supportUnmodeled, addedMinor: 28, enabledMinor: 35, unmodeledReason: "the restart policy of the pod decides"}
		}
	}
	return r
}

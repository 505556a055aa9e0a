package fields

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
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

// Notice describes a finding of KindUnmodeled in an object of the given kind. It omits list indexes from the path, so all elements of a
// list get the same text.
func (f *Finding) Notice(kind string) string {
	parts := strings.Split(f.Path, ".")
	for i := range parts {
		parts[i], _, _ = strings.Cut(parts[i], "[")
	}
	return kind + " " + strings.Join(parts, ".") + " has no effect: " + strings.TrimPrefix(f.Message, unmodeledPrefix)
}

// ConcernsOnlyProcesses reports whether the field affects nothing but the processes in a container. Such a field does not matter in a
// dump of a real cluster, because ksim does not run its programs.
func (f *Finding) ConcernsOnlyProcesses() bool {
	return strings.Contains(f.Path, ".securityContext.") || strings.HasSuffix(f.Path, ".hostPID") ||
		strings.HasSuffix(f.Path, ".shareProcessNamespace") || strings.HasSuffix(f.Path, ".volumeDevices") ||
		strings.HasSuffix(f.Path, "].image")
}

// unmodeledPrefix begins the message of a finding of KindUnmodeled.
const unmodeledPrefix = "is not modelled: "

// FindIneffective returns a finding for each field set in obj that has no effect in the given minor release, in struct field
// order. It ignores the status. obj must be as the user wrote it, before defaulting.
func FindIneffective(obj runtime.Object, minor int) []Finding {
	c := &fieldWalker{releaseMinor: minor}
	c.checkChildren(reflect.ValueOf(obj), "", true)
	return c.findings
}

// DropDisabled clears the fields that the given release does not have, or whose feature gate is off by default, as its API
// server does (pkg/registry/*/strategy.go dropDisabledFields). It includes the status.
func DropDisabled(obj runtime.Object, minor int) {
	c := &fieldWalker{releaseMinor: minor, dropDisabled: true}
	c.checkChildren(reflect.ValueOf(obj), "", false)
}

type fieldWalker struct {
	releaseMinor int
	dropDisabled bool
	findings     []Finding
}

// checkStruct checks the fields of the struct v at the given path. If actedOn is false, ksim does not model v, and the only check is
// whether the release supports each field.
func (w *fieldWalker) checkStruct(v reflect.Value, path string, actedOn bool) {
	t, isAPIType := apiTypeOf(v.Type())
	if !isAPIType {
		return
	}
	if w.dropDisabled {
		dropParentsOfGatedFields(v.Addr().Interface(), w.releaseMinor)
	}
	var support map[string]fieldSupport
	if actedOn {
		support = supportTable[t.name]
	}
	histories := historyTable[t]
	for i := range v.NumField() {
		if isUnset(v.Field(i)) {
			continue
		}
		name, inline, skip := jsonName(v.Type().Field(i))
		switch {
		case skip, name == "status" && !w.dropDisabled:
		case inline:
			w.checkStruct(v.Field(i), path, actedOn)
		// Such a Service can have both IP families even in an IPv4-only cluster, so these fields need no warning.
		case (name == "ipFamilies" || name == "ipFamilyPolicy") && isHeadlessWithoutSelector(v):
			w.checkField(v.Field(i), fieldSupport{level: supportModeled}, histories[name], joinPath(path, name))
		// With runAsUser set, runAsNonRoot does not depend on the image's user, so it needs no warning.
		case name == "runAsNonRoot" && !v.FieldByName("RunAsUser").IsNil():
		default:
			w.checkField(v.Field(i), support[name], histories[name], joinPath(path, name))
		}
	}
}

// isHeadlessWithoutSelector reports whether v is the spec of a Service that has neither a cluster IP nor a selector.
func isHeadlessWithoutSelector(v reflect.Value) bool {
	spec, isService := v.Interface().(corev1.ServiceSpec)
	return isService && spec.ClusterIP == corev1.ClusterIPNone && len(spec.Selector) == 0
}

// jsonName returns the JSON name of a struct field. inline is true for an embedded struct, and skip is true for
// TypeMeta and fields that are not serialized.
func jsonName(f reflect.StructField) (name string, inline, skip bool) {
	name, _, _ = strings.Cut(f.Tag.Get("json"), ",")
	switch {
	case !f.IsExported(), name == "-", f.Name == "TypeMeta":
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

func (w *fieldWalker) checkField(v reflect.Value, support fieldSupport, history fieldHistory, path string) {
	if isContainerRestartPolicy(v, path) {
		support = fieldSupport{level: supportUnmodeled, unmodeledReason: "the restart policy of the pod decides"}
		if w.releaseMinor == restartRulesAlphaMinor { // Only the alpha release drops the field. Earlier releases reject it.
			history.enabledMinor = restartRulesAlphaMinor + 1
		}
	}
	switch {
	case w.dropDisabled && w.releaseMinor < history.enabledMinor:
		v.SetZero()
	case w.dropDisabled:
		w.checkChildren(v, path, false)
	case w.releaseMinor < history.addedMinor:
		w.report(path, KindUnknownField, "is unknown in %s: it came with %s", versionString(w.releaseMinor), versionString(history.addedMinor))
	case history.enabledMinor == neverEnabledMinor:
		w.report(path, KindDroppedByGate, "has no effect: no release has its feature on, and the API server drops it")
	case w.releaseMinor < history.enabledMinor:
		w.report(path, KindDroppedByGate, "has no effect: its feature is on from %s, and the API server of %s drops it",
			versionString(history.enabledMinor), versionString(w.releaseMinor))
	case support.level == supportUnmodeled && !isNoOpValue(v, support.noOpValues):
		w.report(path, KindUnmodeled, unmodeledPrefix+"%s", support.unmodeledReason)
	default:
		w.checkChildren(v, path, support.level == supportModeled)
	}
}

func (w *fieldWalker) report(path string, kind FindingKind, format string, args ...any) {
	w.findings = append(w.findings, Finding{path, kind, fmt.Sprintf(format, args...)})
}

func versionString(minor int) string { return "v1." + strconv.Itoa(minor) }

// checkChildren descends into the structs within v.
func (w *fieldWalker) checkChildren(v reflect.Value, path string, actedOn bool) {
	switch v.Kind() {
	case reflect.Pointer:
		w.checkChildren(v.Elem(), path, actedOn)
	case reflect.Slice:
		if v.Type().Elem().Kind() != reflect.Struct {
			return
		}
		for i := range v.Len() {
			w.checkStruct(v.Index(i), path+"["+strconv.Itoa(i)+"]", actedOn)
		}
	case reflect.Struct:
		w.checkStruct(v, path, actedOn)
	}
}

// isUnset reports whether a field is empty or has its zero value.
func isUnset(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Slice, reflect.Map:
		return v.Len() == 0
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

// isContainerRestartPolicy reports whether a field is a container's restartPolicy, other than the one that makes a sidecar.
func isContainerRestartPolicy(v reflect.Value, path string) bool {
	if !strings.HasSuffix(path, "].restartPolicy") || v.Kind() != reflect.Pointer {
		return false
	}
	return v.Elem().String() != "Always" || !strings.Contains(path, "initContainers[")
}

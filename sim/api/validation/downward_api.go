package validation

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Models the validation of the downward API in environment variables and volumes (pkg/apis/core/validation/validation.go,
// pkg/apis/core/pods/helpers.go, v1.34).

// validateFieldRef validates the fieldRef under parent. Besides the supported paths, it accepts a single label or annotation, such as
// metadata.labels['app'].
func (f *validator) validateFieldRef(ref *corev1.ObjectFieldSelector, parent *field.Path, supported ...string) {
	if ref.APIVersion == "v1" && slices.Contains(supported, ref.FieldPath) {
		return
	}
	at := parent.Child("fieldRef", "fieldPath")
	name, rest, _ := strings.Cut(ref.FieldPath, "['")
	key, hasKey := strings.CutSuffix(rest, "']")
	switch {
	case ref.FieldPath == "":
		f.addRequired(at, "")
	case ref.APIVersion != "v1":
		f.addInvalid(at, ref.FieldPath, "error converting fieldPath: unsupported pod version: "+ref.APIVersion)
	case hasKey && name == "metadata.annotations":
		f.validateQualifiedName(parent.Child("fieldRef"), strings.ToLower(key))
	case hasKey && name == "metadata.labels":
		f.validateQualifiedName(parent.Child("fieldRef"), key)
	case hasKey:
		f.addInvalid(at, ref.FieldPath, "error converting fieldPath: field label does not support subscript: "+ref.FieldPath)
	case ref.FieldPath == "spec.host" && slices.Contains(supported, "spec.nodeName"): // spec.host is the former name of spec.nodeName
	case isPodFieldLabel(ref.FieldPath):
		f.add(field.NotSupported(at, ref.FieldPath, slices.Clone(supported)))
	default:
		f.addInvalid(at, ref.FieldPath, "error converting fieldPath: field label not supported: "+ref.FieldPath)
	}
}

// isPodFieldLabel reports whether the downward API knows a field, even if it cannot be used everywhere.
func isPodFieldLabel(path string) bool {
	switch path {
	case "metadata.annotations", "metadata.labels", "metadata.name", "metadata.namespace", "metadata.uid", "spec.nodeName",
		"spec.restartPolicy", "spec.serviceAccountName", "spec.schedulerName", "status.phase", "status.hostIP", "status.hostIPs",
		"status.podIP", "status.podIPs":
		return true
	}
	return false
}

func (f *validator) validateResourceFieldRef(ref *corev1.ResourceFieldSelector, at *field.Path) {
	if strings.HasPrefix(ref.Resource, "limits.hugepages-") || strings.HasPrefix(ref.Resource, "requests.hugepages-") {
		return
	}
	validateEnum(f, at.Child("resource"), ref.Resource, "limits.cpu", "limits.ephemeral-storage", "limits.memory", "requests.cpu",
		"requests.ephemeral-storage", "requests.memory")
	if ref.Divisor.IsZero() {
		return
	}
	quantity := ref.Divisor // Copy the quantity: String caches its result in the receiver, and validation must not modify the object.
	divisor := quantity.String()
	const sizes = "1, 1k, 1M, 1G, 1T, 1P, 1E, 1Ki, 1Mi, 1Gi, 1Ti, 1Pi, 1Ei"
	isSize := slices.Contains(strings.Split(sizes, ", "), divisor)
	switch _, name, _ := strings.Cut(ref.Resource, "."); {
	case name == "cpu" && divisor != "1m" && divisor != "1":
		f.addInvalid(at.Child("divisor"), ref.Resource, "only divisor's values 1m and 1 are supported with the cpu resource")
	case name == "memory" && !isSize:
		f.addInvalid(at.Child("divisor"), ref.Resource, "only divisor's values "+sizes+" are supported with the memory resource")
	case name == "ephemeral-storage" && !isSize:
		f.addInvalid(at.Child("divisor"), ref.Resource,
			"only divisor's values "+sizes+" are supported with the local ephemeral storage resource")
	}
}

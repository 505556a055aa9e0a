package dump

import (
	"maps"
	"path"
	"reflect"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// supersedes reports whether an object replaces an earlier one with the same name, which it does unless its resourceVersion is lower.
// Support bundles contain many duplicates, so a caveat is added only if the difference can affect the results.
func supersedes(later, earlier api.Object, notes *caveatSet) bool {
	laterVersion, laterErr := strconv.ParseUint(later.GetResourceVersion(), 10, 64)
	earlierVersion, earlierErr := strconv.ParseUint(earlier.GetResourceVersion(), 10, 64)
	isOrdered := laterErr == nil && earlierErr == nil && laterVersion != earlierVersion
	const subject = "the files have some objects more than once, with different specs, labels or UIDs (%s)"
	name := api.TraceObjectName(later)
	if api.ResourceOf(later) == nil { // a custom resource
		name = path.Join(strings.ToLower(later.GetObjectKind().GroupVersionKind().Kind), later.GetNamespace(), later.GetName())
	}
	switch {
	case !objectsConflict(later, earlier):
	case isOrdered:
		notes.assume(subject+"; the one with the highest resourceVersion is current", name)
	default:
		notes.add(subject+"; no resourceVersion shows which is current, so the last one counts", name)
	}
	return !isOrdered || laterVersion > earlierVersion
}

// withoutDuplicates deduplicates objects by group, kind, namespace and name, keeping the most recent version of each. It preserves their
// order, and keeps all unnamed objects.
func withoutDuplicates(objects []*unstructured.Unstructured, notes *caveatSet) []*unstructured.Unstructured {
	type identity struct {
		kind            schema.GroupKind
		namespace, name string
	}
	var current []*unstructured.Unstructured
	positions := map[identity]int{}
	for _, obj := range objects {
		id := identity{obj.GroupVersionKind().GroupKind(), obj.GetNamespace(), obj.GetName()}
		if i, seen := positions[id]; !seen || id.name == "" {
			positions[id] = len(current)
			current = append(current, obj)
		} else if supersedes(obj, current[i], notes) {
			current[i] = obj
		}
	}
	return current
}

// objectsConflict reports whether two objects of the same kind differ in their UIDs, labels or specs. A pod's spec includes its node.
func objectsConflict(a, b api.Object) bool {
	// Leases and Events are not copied, so their differences do not matter.
	if resource := api.ResourceOf(a); resource == api.Leases || resource == api.Events {
		return false
	}
	if a.GetUID() != "" && b.GetUID() != "" && a.GetUID() != b.GetUID() {
		return true
	}
	return !maps.Equal(a.GetLabels(), b.GetLabels()) || !equality.Semantic.DeepEqual(specField(a), specField(b))
}

// specField returns an object's spec, or nil if it has none.
func specField(obj api.Object) any {
	if u, ok := obj.(*unstructured.Unstructured); ok {
		return u.Object["spec"]
	}
	if spec := reflect.ValueOf(obj).Elem().FieldByName("Spec"); spec.IsValid() {
		return spec.Interface()
	}
	return nil
}

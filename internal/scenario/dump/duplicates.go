package dump

import (
	"maps"
	"reflect"
	"strconv"

	"k8s.io/apimachinery/pkg/api/equality"

	"ksim/sim/api"
)

// supersedes reports whether an object replaces an earlier one of the same name: it does unless its resourceVersion is lower.
// Support bundles have many objects twice, so only a difference that can change the results is noted.
func supersedes(later, earlier api.Object, notes *caveatSet) bool {
	laterVersion, laterErr := strconv.ParseUint(later.GetResourceVersion(), 10, 64)
	earlierVersion, earlierErr := strconv.ParseUint(earlier.GetResourceVersion(), 10, 64)
	isOrdered := laterErr == nil && earlierErr == nil && laterVersion != earlierVersion
	const subject = "the files have some objects more than once, with different specs, labels or UIDs (%s)"
	switch {
	case !conflict(later, earlier):
	case isOrdered:
		notes.assume(subject+"; the one with the highest resourceVersion is current", api.TraceObjectName(later))
	default:
		notes.add(subject+"; no resourceVersion shows which is current, so the last one counts", api.TraceObjectName(later))
	}
	return !isOrdered || laterVersion > earlierVersion
}

// conflict reports whether two objects of the same kind differ in their UIDs, labels or specs. A pod's spec includes its node.
func conflict(a, b api.Object) bool {
	if resource := api.ResourceOf(a); resource == api.Leases || resource == api.Events { // they are not copied
		return false
	}
	if a.GetUID() != "" && b.GetUID() != "" && a.GetUID() != b.GetUID() {
		return true
	}
	return !maps.Equal(a.GetLabels(), b.GetLabels()) || !equality.Semantic.DeepEqual(specField(a), specField(b))
}

// specField returns an object's field Spec, or nil if it has none.
func specField(obj api.Object) any {
	if spec := reflect.ValueOf(obj).Elem().FieldByName("Spec"); spec.IsValid() {
		return spec.Interface()
	}
	return nil
}

package validation

import (
	"maps"
	"slices"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// apimachinery checks labels and annotations in the random order of a Go map. The functions in this file put its errors in the order of
// the keys, so that a run repeats exactly.

// ValidateLabels validates a set of labels at the given path, and returns the errors in the order of the keys.
func ValidateLabels(labels map[string]string, at *field.Path) field.ErrorList {
	errs := metavalidation.ValidateLabels(labels, at)
	sortByKey(errs, labels, at, metavalidation.ValidateLabels)
	return errs
}

// sortMetaErrors sorts the errors about an object's labels and annotations by key, and returns errs.
func sortMetaErrors(errs field.ErrorList, obj metav1.Object) field.ErrorList {
	if len(errs) > 1 {
		sortByKey(errs, obj.GetLabels(), field.NewPath("metadata", "labels"), metavalidation.ValidateLabels)
		sortByKey(errs, obj.GetAnnotations(), field.NewPath("metadata", "annotations"), apivalidation.ValidateAnnotations)
	}
	return errs
}

// sortByKey sorts, in place and by map key, the errors that validate reported for the map at the given path. The errors do not record their
// keys, so each entry is validated again on its own.
func sortByKey(errs field.ErrorList, entries map[string]string, at *field.Path,
	validate func(map[string]string, *field.Path) field.ErrorList) {
	next := slices.IndexFunc(errs, func(e *field.Error) bool { return e.Field == at.String() })
	if next < 0 {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		for _, e := range validate(map[string]string{key: entries[key]}, at) {
			if e.Type != field.ErrorTypeTooLong { // the limit on the size of all annotations is checked once, after the entries
				errs[next] = e
				next++
			}
		}
	}
}

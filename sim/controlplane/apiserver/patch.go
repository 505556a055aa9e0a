package apiserver

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/mergepatch"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"

	"ksim/sim/api"
	"ksim/sim/api/quantity"
)

// Models PATCH requests (apiserver pkg/endpoints/handlers/patch.go, v0.36): JSON patch, merge patch and strategic merge
// patch, including the reporting of unknown fields. Leaves out: CBOR, and unknown fields in CRDs and APIServices.

// Size limits for patches: MaxRequestBodyBytes in k8s.io/apiserver/pkg/server/config.go and maxJSONPatchOperations in
// pkg/endpoints/handlers/patch.go, v0.36.
const (
	maxRequestBytes    = 3 << 20
	maxPatchOperations = 10_000
)

// checkPatch validates a patch's type, size and options.
func (q *request) checkPatch() error {
	accepted := append(make([]string, 0, 4), string(types.JSONPatchType), string(types.MergePatchType))
	if q.Resource.Definition == nil {
		accepted = append(accepted, string(types.StrategicMergePatchType))
	}
	if q.server.release.ServerSideApply {
		accepted = append(accepted, string(types.ApplyYAMLPatchType))
	}
	if !slices.Contains(accepted, string(q.PatchType)) {
		return &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: 415,
			Reason: metav1.StatusReasonUnsupportedMediaType, Message: "the body of the request was in an unknown format - " +
				"accepted media types include: " + strings.Join(accepted, ", ")}}
	}
	if len(q.Patch) > maxRequestBytes {
		return apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("limit is %d", maxRequestBytes))
	}
	if q.FieldManager == "" && !q.Force && !q.isApply() {
		return nil
	}
	options := &metav1.PatchOptions{FieldManager: q.FieldManager}
	if q.Force {
		options.Force = &q.Force
	}
	if errs := metavalidation.ValidatePatchOptions(options, q.PatchType); len(errs) > 0 {
		return apierrors.NewInvalid(schema.GroupKind{Group: metav1.GroupName, Kind: "PatchOptions"}, "", errs)
	}
	return nil
}

// patchedObject returns the result of applying a non-apply patch to an object or its Scale. It does not modify
// existing.
func (q *request) patchedObject(existing api.Object) (next api.Object, err error) {
	defer recoverPatchPanic(&err)
	existing = q.Resource.ConvertCustomObject(existing)
	next = q.Resource.New()
	if q.Subresource == "scale" {
		next = api.ScaleSubresource().New()
	} else if q.VersionView != nil {
		next = q.VersionView.New()
		if existing, err = q.VersionView.FromStorage(existing); err != nil {
			return nil, apierrors.NewInternalError(err)
		}
	}
	if q.PatchType == types.StrategicMergePatchType {
		err = q.strategicMergePatch(existing, next)
	} else {
		err = q.patchAsJSON(existing, next)
	}
	if err != nil {
		return nil, err
	}
	return q.checkAndConvertPatched(next)
}

// recoverPatchPanic converts a panic into a 500 error. The patch libraries panic on some malformed patches, which a
// real server survives (apiserver pkg/server/filters/wrap.go, v0.36). Defer it only in functions that never block.
func recoverPatchPanic(err *error) {
	if v := recover(); v != nil {
		*err = apierrors.NewInternalError(fmt.Errorf("the patch cannot be applied: %v", v))
	}
}

// checkAndConvertPatched checks the name of a patched object and converts it to the storage version.
func (q *request) checkAndConvertPatched(next api.Object) (api.Object, error) {
	if err := q.checkName(next); err != nil || q.VersionView == nil || q.Subresource == "scale" {
		return next, err
	}
	read, err := q.VersionView.ToStorage(next)
	if err == nil && q.validatesFields() {
		err = q.handleStrictDecodingErrors(read.StrictErrors, nil)
	}
	if err != nil {
		return nil, invalidPatch(string(q.Patch), err)
	}
	return read.Object, nil
}

// checkName rejects a patched object whose name or namespace differs from the URL.
func (q *request) checkName(obj api.Object) error {
	if own := obj.GetNamespace(); own != "" && own != q.Namespace && q.Resource.Namespaced {
		return apierrors.NewBadRequest(
			"the namespace of the provided object does not match the namespace sent on the request")
	}
	obj.SetNamespace(q.Namespace)
	switch obj.GetName() {
	case q.Name:
		return nil
	case "":
		return apierrors.NewBadRequest(fmt.Sprintf(
			"the name of the object (%s based on URL) was undeterminable: name must be provided", q.Name))
	}
	return apierrors.NewBadRequest(fmt.Sprintf("the name of the object (%s) does not match the name on the URL (%s)",
		obj.GetName(), q.Name))
}

func (q *request) strategicMergePatch(existing, next api.Object) error {
	u, untyped := next.(*unstructured.Unstructured)
	was := existing.GetObjectKind().GroupVersionKind()
	var lookup strategicpatch.LookupPatchMeta = metadataOnlyPatchMeta{isTopLevel: true}
	if untyped {
		existing = api.ShallowCopy(existing) // the patch library modifies an unstructured object's maps
	} else {
		lookup, _ = strategicpatch.NewPatchMetaFromStruct(next) // cannot fail: next is a struct
	}
	original, err := runtime.DefaultUnstructuredConverter.ToUnstructured(existing)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	patch := map[string]any{}
	strictErrs, err := q.decodeJSON(q.Patch, &patch)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	merged, err := strategicpatch.StrategicMergeMapPatchUsingLookupPatchMeta(original, patch, lookup)
	switch err {
	case nil:
	case mergepatch.ErrBadJSONDoc, mergepatch.ErrBadPatchFormatForPrimitiveList, mergepatch.ErrBadPatchFormatForRetainKeys,
		mergepatch.ErrBadPatchFormatForSetElementOrderList, mergepatch.ErrUnsupportedStrategicMergePatchFormat:
		return apierrors.NewBadRequest(err.Error())
	case mergepatch.ErrNoListOfLists, mergepatch.ErrPatchContentNotMatchRetainKeys:
		return unprocessableEntityError(err)
	default:
		return asStatus(err)
	}
	if untyped {
		u.Object = merged
		if u.GroupVersionKind() != was {
			err = fmt.Errorf("no kind %q is registered for version %q", u.GetKind(), u.GetAPIVersion())
		}
	} else if err = quantity.CheckJSON(q.Patch, next); err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(merged, next, q.validatesFields())
	}
	if strict, unknown := runtime.AsStrictDecodingError(err); unknown {
		strictErrs, err = append(strictErrs, strict.Errors()...), nil
	}
	if err = q.handleStrictDecodingErrors(strictErrs, err); err != nil {
		return invalidPatch(fmt.Sprintf("%+v", patch), err)
	}
	return nil
}

// metadataOnlyPatchMeta provides patch metadata for built-in kinds that have no Go type in ksim. Only the lists in
// their metadata are merged.
type metadataOnlyPatchMeta struct{ isTopLevel bool }

func (m metadataOnlyPatchMeta) LookupPatchMetadataForStruct(key string) (strategicpatch.LookupPatchMeta,
	strategicpatch.PatchMeta, error) {
	if m.isTopLevel && key == "metadata" {
		lookup, err := strategicpatch.NewPatchMetaFromStruct(metav1.ObjectMeta{})
		return lookup, strategicpatch.PatchMeta{}, err
	}
	return metadataOnlyPatchMeta{}, strategicpatch.PatchMeta{}, nil
}

func (metadataOnlyPatchMeta) LookupPatchMetadataForSlice(string) (strategicpatch.LookupPatchMeta, strategicpatch.PatchMeta,
	error) {
	return metadataOnlyPatchMeta{}, strategicpatch.PatchMeta{}, nil
}

func (metadataOnlyPatchMeta) Name() string { return "object" }

func (q *request) patchAsJSON(existing, next api.Object) error {
	document, err := json.Marshal(existing)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	var strictErrs, unknown []error
	if q.PatchType == types.MergePatchType {
		document, strictErrs, err = q.applyMergePatch(document)
	} else {
		document, strictErrs, err = q.applyJSONPatch(document)
	}
	if err != nil {
		return err
	}
	if unknown, err = q.decodeJSON(document, next); err == nil && q.validatesFields() {
		for _, path := range q.Resource.DefaultAndPrune(next) {
			unknown = append(unknown, fmt.Errorf("unknown field %q", path))
		}
	}
	is, was := next.GetObjectKind().GroupVersionKind(), existing.GetObjectKind().GroupVersionKind()
	if err == nil && is.Kind != "" && is.Version != "" && is != was && is != q.Resource.GVK {
		err = fmt.Errorf("no kind %q is registered for version %q", is.Kind, is.GroupVersion())
	}
	if err = q.handleStrictDecodingErrors(append(strictErrs, unknown...), err); err != nil {
		return invalidPatch(string(document), err)
	}
	return nil
}

// applyMergePatch applies a JSON merge patch. strictErrs reports duplicate fields in the patch.
func (q *request) applyMergePatch(document []byte) (patched []byte, strictErrs []error, err error) {
	if q.validatesFields() {
		if strictErrs, err = q.decodeJSON(q.Patch, &map[string]any{}); err != nil {
			return nil, nil, apierrors.NewBadRequest("error decoding patch: " + err.Error())
		}
	}
	if patched, err = jsonpatch.MergePatch(document, q.Patch); err != nil {
		return nil, nil, apierrors.NewBadRequest(err.Error())
	}
	return patched, strictErrs, nil
}

// jsonPatchOp is one operation of a JSON patch. Its type name appears in error messages, so it must match upstream's.
type jsonPatchOp struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	From  string `json:"from"`
	Value any    `json:"value"`
}

// applyJSONPatch applies a JSON patch. strictErrs reports unknown or duplicate fields in its operations.
func (q *request) applyJSONPatch(document []byte) (patched []byte, strictErrs []error, err error) {
	if q.validatesFields() {
		if strictErrs, err = q.decodeJSON(q.Patch, &[]jsonPatchOp{}); err != nil {
			return nil, nil, apierrors.NewBadRequest("error decoding patch: " +
				strings.ReplaceAll(err.Error(), "apiserver.jsonPatchOp", "handlers.jsonPatchOp"))
		}
		for i := range strictErrs {
			strictErrs[i] = errors.New("json patch " + strictErrs[i].Error())
		}
	}
	patch, err := jsonpatch.DecodePatch(q.Patch)
	if err != nil {
		return nil, nil, apierrors.NewBadRequest(err.Error())
	}
	if len(patch) > maxPatchOperations {
		return nil, nil, apierrors.NewRequestEntityTooLargeError(fmt.Sprintf(
			"The allowed maximum operations in a JSON patch is %d, got %d", maxPatchOperations, len(patch)))
	}
	if patched, err = api.ApplyJSONPatch(patch, document); err != nil {
		return nil, nil, unprocessableEntityError(err)
	}
	return patched, strictErrs, nil
}

func (q *request) validatesFields() bool {
	return q.FieldValidation == metav1.FieldValidationWarn || q.FieldValidation == metav1.FieldValidationStrict
}

// decodeJSON unmarshals text. If the client requested field validation, it also returns errors for unknown and
// duplicate fields.
func (q *request) decodeJSON(text []byte, into any) (strictErrs []error, err error) {
	if err := quantity.CheckJSON(text, into); err != nil {
		return nil, err
	}
	if q.validatesFields() {
		return kjson.UnmarshalStrict(text, into)
	}
	return nil, kjson.UnmarshalCaseSensitivePreserveInts(text, into)
}

// handleStrictDecodingErrors returns the decoding error, if any. Unknown or duplicate fields are an error under strict field
// validation and become warnings otherwise.
func (q *request) handleStrictDecodingErrors(strictErrs []error, decoding error) error {
	switch {
	case decoding != nil || len(strictErrs) == 0:
		return decoding
	case q.FieldValidation == metav1.FieldValidationStrict:
		return runtime.NewStrictDecodingError(strictErrs)
	}
	q.addFieldWarnings(strictErrs...)
	return nil
}

func (q *request) addFieldWarnings(strictErrs ...error) {
	for _, problem := range strictErrs {
		if !slices.Contains(q.warnings, problem.Error()) { // avoid duplicate warnings when the patch is retried
			q.warnings = append(q.warnings, problem.Error())
		}
	}
}

func unprocessableEntityError(err error) error {
	return apierrors.NewGenericServerResponse(422, "", schema.GroupResource{}, "", err.Error(), 0, false)
}

func invalidPatch(patch string, err error) error {
	return apierrors.NewInvalid(schema.GroupKind{}, "", field.ErrorList{
		field.Invalid(field.NewPath("patch"), strings.TrimSpace(patch), err.Error())})
}

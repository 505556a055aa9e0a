package apiserver

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/yaml"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/managed"
)

// This file connects the write path to package managed, whose documentation explains which objects are tracked.

// fieldOwnership holds the effect of one write attempt on managedFields. It is nil for most writes by built-in components.
type fieldOwnership struct {
	managed.Write
	computesManagedFields              bool // if false, the write is only recorded and the entries are computed on demand
	oldManagedFields, newManagedFields managed.Entries
}

// trackFieldOwnership starts tracking field ownership for a write. existing is the stored object, or nil for a create.
func (q *request) trackFieldOwnership(existing api.Object) *fieldOwnership {
	tracked := q.isApply() || existing != nil && len(existing.GetManagedFields()) > 0
	if !tracked {
		if !q.server.release.ManagedFields || !q.ManagedFields && !q.mustRecordFieldManager() {
			return nil
		}
		tracked = q.ManagedFields || bytes.Contains(q.Patch, []byte("managedFields")) ||
			q.Object != nil && q.Object.GetManagedFields() != nil
	}
	o := &fieldOwnership{computesManagedFields: tracked, Resource: q.Resource, ClientVersionView: q.VersionView,
		Subresource: q.Subresource, Manager: q.fieldManagerName(), Time: q.server.now(), Old: existing}
	if tracked && existing != nil {
		o.oldManagedFields = q.withManagedFields(existing).GetManagedFields()
	}
	return o
}

// mustRecordFieldManager reports whether the write is one of the few whose field manager cannot be inferred from the object
// later.
func (q *request) mustRecordFieldManager() bool {
	return q.requesterComponentName() == "kubectl" || q.FromUserProgram || q.FieldManager != "" || q.Subresource == "scale"
}

func (q *request) isApply() bool { return q.PatchType == types.ApplyYAMLPatchType }

// fieldManagerName returns the client's manager name for managedFields.
func (q *request) fieldManagerName() string {
	const longest = 128 // FieldManagerMaxLength in apimachinery pkg/apis/meta/v1/validation
	name := cmp.Or(q.FieldManager, q.requesterComponentName())
	return name[:min(len(name), longest)]
}

// withManagedFields returns a stored object with its managedFields filled in.
func (q *request) withManagedFields(obj api.Object) api.Object {
	if !q.server.release.ManagedFields || len(obj.GetManagedFields()) > 0 {
		return obj
	}
	shown := api.ShallowCopy(obj)
	shown.SetManagedFields(q.server.sharedState.fieldOwners.EntriesOf(q.Resource, obj))
	return shown
}

// addManagedFields fills in the managedFields of the objects in a response.
func (q *request) addManagedFields(resp *api.Response) {
	if q.Verb == api.Delete || q.Verb == api.DeleteCollection {
		return // the write history of deleted objects has already been discarded
	}
	if resp.Object != nil && resp.Object.GetUID() != "" && (q.Subresource == "" || q.Subresource == "status") {
		resp.Object = q.withManagedFields(resp.Object)
	}
	resp.Items = slices.Clone(resp.Items)
	for i, obj := range resp.Items {
		resp.Items[i] = q.withManagedFields(obj)
	}
}

// desiredObjectWithManagedFields returns the state that the client requests for an object, or for its Scale if scale is not nil,
// and updates field ownership accordingly.
func (q *request) desiredObjectWithManagedFields(o *fieldOwnership, existing api.Object, scale *autoscalingv1.Scale) (api.Object, error) {
	seen := existing
	if scale != nil {
		seen = scale
	}
	if o == nil {
		return q.desiredObject(seen)
	}
	o.OldScale = scale
	if q.isApply() {
		return q.objectAfterApply(o)
	}
	if o.computesManagedFields && scale == nil && q.Verb == api.Patch {
		seen = api.ShallowCopy(existing)
		seen.SetManagedFields(o.oldManagedFields)
	}
	next, err := q.desiredObject(seen)
	if err != nil {
		return nil, err
	}
	return q.updateFieldOwnership(o, next), nil
}

// updateFieldOwnership computes field ownership for a write other than an apply and returns the object to continue with. A
// tracked object has its new managedFields set.
func (q *request) updateFieldOwnership(o *fieldOwnership, wanted api.Object) api.Object {
	copied := wanted.DeepCopyObject().(api.Object) // copy the object because admission mutates it
	if !o.computesManagedFields {
		o.New = copied
		return wanted
	}
	o.New = wanted
	o.newManagedFields = q.server.sharedState.fieldOwners.Update(&o.Write, o.oldManagedFields)
	copied.SetManagedFields(o.newManagedFields)
	return copied
}

// setManagedFields sets the managedFields of the object about to be stored. A write that would change only their timestamps
// becomes a no-op (apiserver pkg/endpoints/handlers/fieldmanager/equality.go).
func (o *fieldOwnership) setManagedFields(next api.Object) {
	if o == nil || !o.computesManagedFields {
		return
	}
	same := slices.EqualFunc(o.oldManagedFields, o.newManagedFields, func(a, b metav1.ManagedFieldsEntry) bool {
		return a.Manager == b.Manager && a.Operation == b.Operation && a.APIVersion == b.APIVersion &&
			a.Subresource == b.Subresource && equalFieldSets(a.FieldsV1, b.FieldsV1)
	})
	if same {
		next.SetManagedFields(o.Old.GetManagedFields())
		was, _ := api.Encode(o.Old) // cannot fail: the old object was encoded when it was stored
		if is, err := api.Encode(next); err == nil && bytes.Equal(is, was) {
			return
		}
	}
	next.SetManagedFields(o.newManagedFields)
}

// equalFieldSets reports whether two field sets are equal, regardless of their JSON formatting.
func equalFieldSets(a, b *metav1.FieldsV1) bool {
	var x, y any
	return a != nil && b != nil && (bytes.Equal(a.GetRawBytes(), b.GetRawBytes()) ||
		json.Unmarshal(a.GetRawBytes(), &x) == nil && json.Unmarshal(b.GetRawBytes(), &y) == nil && reflect.DeepEqual(x, y))
}

// recordFieldOwnership saves the ownership information that a stored object does not carry itself.
func (q *request) recordFieldOwnership(o *fieldOwnership, stored api.Object) {
	switch owners := q.server.sharedState.fieldOwners; {
	case o == nil || q.DryRun || o.Old != nil && shouldDeleteDuringUpdate(o.Old, stored):
	case o.computesManagedFields && len(o.newManagedFields) == 0:
		owners.RecordFieldsCleared(stored)
	case !o.computesManagedFields && (o.Old == nil || o.Old.GetResourceVersion() != stored.GetResourceVersion()):
		owners.RecordWrite(&o.Write, stored)
	}
}

// applyPatch handles a server-side apply: it patches the object, or creates it if it does not exist.
func (q *request) applyPatch(p *sim.Proc) (*api.Response, error) {
	for {
		resp, err := q.updateObject(p)
		if !apierrors.IsNotFound(err) {
			return resp, err
		}
		if resp, err = q.createFromApplyPatch(p); !apierrors.IsAlreadyExists(err) {
			return resp, err
		}
	}
}

func (q *request) createFromApplyPatch(p *sim.Proc) (*api.Response, error) {
	o := q.trackFieldOwnership(nil)
	obj, err := q.objectAfterApply(o)
	if err != nil {
		return nil, err
	}
	if obj.GetUID() != "" {
		return nil, q.conflictError(fmt.Sprintf("uid mismatch: the provided object specified uid %s, and no existing object "+
			"was found", obj.GetUID()))
	}
	patch, create := q.Request, *q.Request
	create.Verb = api.Create
	create.Object = obj
	create.Patch = nil
	if who, needsCheck := q.server.subjectToAuthorize(&create); needsCheck {
		if allowed, err := q.server.isAllowed(p, who, rbacActionOf(&create)); !allowed {
			return nil, apierrors.NewForbidden(q.Resource.GroupResource(), q.Name, rbacActionOf(&create).forbiddenError(who.name, err))
		}
	}
	q.Request = &create
	defer func() { q.Request = patch }()
	return q.createWithFieldOwnership(p, o, obj)
}

// objectAfterApply returns the object or Scale that results from the request's apply patch.
func (q *request) objectAfterApply(o *fieldOwnership) (api.Object, error) {
	patch := &unstructured.Unstructured{Object: map[string]any{}}
	if err := yaml.Unmarshal(q.Patch, &patch.Object); err != nil {
		return nil, apierrors.NewBadRequest("error decoding YAML: " + err.Error())
	}
	o.New = patch
	next, err := q.server.sharedState.fieldOwners.Apply(&o.Write, o.oldManagedFields, q.Force)
	if err != nil {
		return nil, asStatus(err)
	}
	o.newManagedFields = next.GetManagedFields()
	if q.validatesFields() {
		if err := yaml.UnmarshalStrict(q.Patch, &map[string]any{}); err != nil {
			if q.FieldValidation == metav1.FieldValidationStrict {
				return nil, apierrors.NewBadRequest("error strict decoding YAML: " + err.Error())
			}
			for _, line := range strings.Split(err.Error(), "\n")[1:] { // the first line is only a header for the list of errors
				q.addFieldWarnings(errors.New(strings.TrimSpace(line)))
			}
		}
	}
	return q.checkAndConvertPatched(next)
}

// asStatus converts err to the StatusError that the client receives. A plain error becomes a 500 without a reason.
func asStatus(err error) error {
	if _, ok := errors.AsType[*apierrors.StatusError](err); ok {
		return err
	}
	return &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: 500, Message: err.Error()}}
}

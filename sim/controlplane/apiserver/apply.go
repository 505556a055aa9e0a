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

// This file joins writes with package managed, whose documentation says which objects are tracked.

// The first minors with server-side apply, and with managedFields in all objects (pkg/features, ServerSideApply).
const applySince, managedSince = 16, 18

// ownership is what one try of a write does to managedFields. It is nil for most writes of built-in components.
type ownership struct {
	managed.Write
	tracked       bool // else the write is only noted
	before, after managed.Entries
}

// ownershipOf begins a write of an object that is stored as existing; nil: it is created.
func (q *request) ownershipOf(existing api.Object) *ownership {
	tracked := q.applies() || existing != nil && len(existing.GetManagedFields()) > 0
	if !tracked {
		if q.server.release.Minor < managedSince || !q.Managed && !q.noted() {
			return nil
		}
		tracked = q.Managed || bytes.Contains(q.Patch, []byte("managedFields")) ||
			q.Object != nil && q.Object.GetManagedFields() != nil
	}
	o := &ownership{tracked: tracked, Write: managed.Write{Resource: q.Resource, View: q.View,
		Subresource: q.Subresource, Manager: q.manager(), Time: q.server.now(), Old: existing}}
	if tracked && existing != nil {
		o.before = q.withOwners(existing).GetManagedFields()
	}
	return o
}

// noted reports whether a write is one of the few whose author cannot be told from the object.
func (q *request) noted() bool {
	by := q.component()
	return by == "kubectl" || by == "curl" || q.FieldManager != "" || q.Subresource == "scale"
}

func (q *request) applies() bool { return q.PatchType == types.ApplyYAMLPatchType }

// manager is the name of the client in managedFields.
func (q *request) manager() string {
	const longest = 128 // apimachinery pkg/apis/meta/v1/validation FieldManagerMaxLength
	name := cmp.Or(q.FieldManager, q.component())
	return name[:min(len(name), longest)]
}

// withOwners returns a stored object with its managedFields.
func (q *request) withOwners(obj api.Object) api.Object {
	if q.server.release.Minor < managedSince || len(obj.GetManagedFields()) > 0 {
		return obj
	}
	shown := api.Copy(obj)
	shown.SetManagedFields(q.server.family.owners.Of(q.Resource, obj))
	return shown
}

// showOwners adds managedFields to the objects of an answer.
func (q *request) showOwners(resp *api.Response) {
	if q.Verb == api.Delete || q.Verb == api.DeleteCollection {
		return // they are forgotten
	}
	if resp.Object != nil && resp.Object.GetUID() != "" && (q.Subresource == "" || q.Subresource == "status") {
		resp.Object = q.withOwners(resp.Object)
	}
	resp.Items = slices.Clone(resp.Items)
	for i, obj := range resp.Items {
		resp.Items[i] = q.withOwners(obj)
	}
}

// wantedBy returns what the client wants an object to become, or its scale if that is not nil.
func (q *request) wantedBy(o *ownership, existing api.Object, scale *autoscalingv1.Scale) (api.Object, error) {
	seen := existing
	if scale != nil {
		seen = scale
	}
	if o == nil {
		return q.wanted(seen)
	}
	o.Scale = scale
	if q.applies() {
		return q.applied(o)
	}
	if o.tracked && scale == nil && q.Verb == api.Patch {
		seen = api.Copy(existing)
		seen.SetManagedFields(o.before)
	}
	next, err := q.wanted(seen)
	if err != nil {
		return nil, err
	}
	return q.own(o, next), nil
}

// own returns the object that a write goes on with. If that is tracked, it has its new managedFields.
func (q *request) own(o *ownership, wanted api.Object) api.Object {
	copied := wanted.DeepCopyObject().(api.Object) // admission changes the object
	if !o.tracked {
		o.New = copied
		return wanted
	}
	o.New = wanted
	o.after = q.server.family.owners.Update(&o.Write, o.before)
	copied.SetManagedFields(o.after)
	return copied
}

// settle gives the object that is about to be stored its managedFields. A write that would change nothing but their
// times changes nothing (apiserver pkg/endpoints/handlers/fieldmanager/equality.go).
func (o *ownership) settle(next api.Object) {
	if o == nil || !o.tracked {
		return
	}
	same := slices.EqualFunc(o.before, o.after, func(a, b metav1.ManagedFieldsEntry) bool {
		return a.Manager == b.Manager && a.Operation == b.Operation && a.APIVersion == b.APIVersion &&
			a.Subresource == b.Subresource && sameFields(a.FieldsV1, b.FieldsV1)
	})
	if same {
		next.SetManagedFields(o.Old.GetManagedFields())
		was, _ := api.Encode(o.Old) // cannot fail: it is stored
		if is, err := api.Encode(next); err == nil && bytes.Equal(is, was) {
			return
		}
	}
	next.SetManagedFields(o.after)
}

// sameFields compares sets of fields whose JSON may be written in different ways.
func sameFields(a, b *metav1.FieldsV1) bool {
	var x, y any
	return a != nil && b != nil && (bytes.Equal(a.GetRawBytes(), b.GetRawBytes()) ||
		json.Unmarshal(a.GetRawBytes(), &x) == nil && json.Unmarshal(b.GetRawBytes(), &y) == nil && reflect.DeepEqual(x, y))
}

// remember keeps what an object that has been written does not say about its owners.
func (q *request) remember(o *ownership, stored api.Object) {
	switch owners := q.server.family.owners; {
	case o == nil || q.DryRun || o.Old != nil && deletable(o.Old, stored):
	case o.tracked && len(o.after) == 0:
		owners.Clear(stored)
	case !o.tracked && (o.Old == nil || o.Old.GetResourceVersion() != stored.GetResourceVersion()):
		owners.Note(&o.Write, stored)
	}
}

// applyPatch changes the object as other patches do, or creates it if there is none.
func (q *request) applyPatch(p *sim.Proc) (*api.Response, error) {
	for {
		resp, err := q.updateObject(p)
		if !apierrors.IsNotFound(err) {
			return resp, err
		}
		if resp, err = q.createApplied(p); !apierrors.IsAlreadyExists(err) {
			return resp, err
		}
	}
}

func (q *request) createApplied(p *sim.Proc) (*api.Response, error) {
	o := q.ownershipOf(nil)
	obj, err := q.applied(o)
	if err != nil {
		return nil, err
	}
	if obj.GetUID() != "" {
		return nil, q.conflict(fmt.Sprintf("uid mismatch: the provided object specified uid %s, and no existing object "+
			"was found", obj.GetUID()))
	}
	patch, create := q.Request, *q.Request
	create.Verb = api.Create
	create.Object = obj
	create.Patch = nil
	if who, held := subjectOf(&create); held && q.server.roles {
		if allowed, err := q.server.may(p, who, actionOf(&create)); !allowed {
			return nil, apierrors.NewForbidden(q.Resource.GroupResource(), q.Name, actionOf(&create).refusal(who.name, err))
		}
	}
	q.Request = &create
	defer func() { q.Request = patch }()
	return q.createAs(p, o, obj)
}

// applied returns what an apply patch makes of the object or its scale.
func (q *request) applied(o *ownership) (api.Object, error) {
	patch := &unstructured.Unstructured{Object: map[string]any{}}
	if err := yaml.Unmarshal(q.Patch, &patch.Object); err != nil {
		return nil, apierrors.NewBadRequest("error decoding YAML: " + err.Error())
	}
	o.New = patch
	next, err := q.server.family.owners.Apply(&o.Write, o.before, q.Force)
	if err != nil {
		return nil, asStatus(err)
	}
	o.after = next.GetManagedFields()
	if q.validatesFields() {
		if err := yaml.UnmarshalStrict(q.Patch, &map[string]any{}); err != nil {
			if q.FieldValidation == metav1.FieldValidationStrict {
				return nil, apierrors.NewBadRequest("error strict decoding YAML: " + err.Error())
			}
			for _, line := range strings.Split(err.Error(), "\n")[1:] { // the first says that errors follow
				q.warnOfFields(errors.New(strings.TrimSpace(line)))
			}
		}
	}
	return q.fromPatch(next)
}

// asStatus returns an error as the client gets it: one without a status is a 500 without a reason.
func asStatus(err error) error {
	if _, ok := errors.AsType[*apierrors.StatusError](err); ok {
		return err
	}
	return &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: 500, Message: err.Error()}}
}

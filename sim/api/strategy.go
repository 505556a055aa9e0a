package api

import (
	"cmp"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim"
	"ksim/sim/api/defaults"
	"ksim/sim/api/validation"
)

// The API server processes a write in this order: decode, SetDefaults, admission, BeforeCreate or BeforeUpdate, Encode.

// SetDefaults fills in the default values of obj, as kube-apiserver does for every request body it decodes.
func SetDefaults(obj Object) { defaults.Set(obj) }

// CreateOptions holds the inputs that BeforeCreate needs from the API server.
type CreateOptions struct {
	SkipValidation bool               // set for the API server's bootstrap objects, which a test validates instead
	Namespace      string             // the namespace of the request
	Now            metav1.Time        // the current time on the server's clock
	ServerMinor    int                // the server's minor release; 0 means the newest
	Random         *sim.RandomStream  // random source for the UID and the suffix of a generated name
	ReservedUIDs   map[types.UID]bool // UIDs that must not be assigned to new objects
}

// BeforeCreate prepares a decoded, defaulted object for storage (apiserver pkg/registry/rest/create.go, v0.36). It sets
// the UID, creationTimestamp, generated name and namespace of obj, applies the create strategy and validates the
// result. It returns a BadRequest or Invalid StatusError on failure.
func BeforeCreate(r *Resource, obj Object, o CreateOptions) error {
	obj.SetDeletionTimestamp(nil)
	obj.SetDeletionGracePeriodSeconds(nil)
	obj.SetCreationTimestamp(metav1.NewTime(o.Now.Truncate(time.Second)))
	for obj.SetUID(NewUID(o.Random)); o.ReservedUIDs[obj.GetUID()]; {
		obj.SetUID(NewUID(o.Random))
	}
	if obj.GetName() == "" && obj.GetGenerateName() != "" {
		obj.SetName(GenerateName(obj.GetGenerateName(), o.Random))
	}
	if err := applyRequestNamespace(r, obj, o.Namespace); err != nil {
		return err
	}
	PrepareForCreate(obj)
	minor := cmp.Or(o.ServerMinor, NewestMinor)
	prepareForCreateInRelease(obj, minor)
	if !o.SkipValidation {
		if errs := validateInRelease(r, obj, minor); len(errs) > 0 {
			return NewInvalidError(r, obj.GetName(), errs)
		}
	}
	canonicalize(obj)
	return nil
}

// applyRequestNamespace sets obj's namespace to that of the request. It returns an error if obj specifies a different one.
func applyRequestNamespace(r *Resource, obj Object, namespace string) error {
	if !r.Namespaced {
		namespace = ""
	}
	if own := obj.GetNamespace(); own != namespace && own != "" && namespace != "" {
		return apierrors.NewBadRequest(
			"the namespace of the provided object does not match the namespace sent on the request")
	}
	obj.SetNamespace(namespace)
	return nil
}

// BeforeUpdate prepares obj to replace old (apiserver pkg/registry/rest/update.go, v0.36). It carries over old's UID,
// creation time and deletion state, applies the update strategy for the subresource ("" for none) and validates the
// result. It modifies obj but not old, and returns a BadRequest or Invalid StatusError on failure. The rules that only some
// releases have are skipped.
func BeforeUpdate(r *Resource, obj, old Object, subresource string) error {
	return BeforeUpdateInRelease(r, obj, old, subresource, validation.AnyRelease)
}

// BeforeUpdateInRelease is like BeforeUpdate, with all the rules of the given minor release.
func BeforeUpdateInRelease(r *Resource, obj, old Object, subresource string, minor int) error {
	if err := applyRequestNamespace(r, obj, old.GetNamespace()); err != nil {
		return err
	}
	obj.SetGeneration(old.GetGeneration())
	PrepareForUpdate(obj, old, subresource)
	var errs field.ErrorList
	if u, ok := obj.(*unstructured.Unstructured); ok && r.Definition != nil {
		errs = r.prepareCustomResource(u, old.(*unstructured.Unstructured), subresource)
	}
	if obj.GetUID() == "" {
		obj.SetUID(old.GetUID())
	}
	if created := old.GetCreationTimestamp(); !created.IsZero() {
		obj.SetCreationTimestamp(created)
	}
	if deleted := old.GetDeletionTimestamp(); !deleted.IsZero() {
		obj.SetDeletionTimestamp(deleted)
	}
	if grace := old.GetDeletionGracePeriodSeconds(); grace != nil && obj.GetDeletionGracePeriodSeconds() == nil {
		obj.SetDeletionGracePeriodSeconds(grace)
	}
	errs = append(errs, validation.ValidateMetaUpdate(obj, old, r.Namespaced)...)
	errs = append(errs, validation.ValidateUpdate(obj, old, subresource, minor)...)
	if len(errs) > 0 {
		return NewInvalidError(r, obj.GetName(), errs)
	}
	canonicalize(obj)
	return nil
}

// Validate validates a new object after PrepareForCreate. A custom resource is also defaulted and pruned according to
// its schema. The rules that only some releases have are skipped.
func Validate(r *Resource, obj Object) field.ErrorList {
	return validateInRelease(r, obj, validation.AnyRelease)
}

func validateInRelease(r *Resource, obj Object, minor int) field.ErrorList {
	errs, named := validation.ValidateCreate(obj, minor)
	if u, ok := obj.(*unstructured.Unstructured); ok && r.Definition != nil {
		errs = r.prepareCustomResource(u, nil, "")
	}
	if len(errs) == 0 && !named {
		errs = validation.ValidateMeta(obj, r.Namespaced)
	}
	return errs
}

// ValidateStored validates a defaulted object that is written to etcd without going through an API server. Forbidden
// errors are ignored, because an updated object may have fields that a new one must not. Kinds that are only stored are
// not validated, since nothing acts on them.
func ValidateStored(r *Resource, obj Object) field.ErrorList {
	if !r.Modeled && r != CustomResourceDefinitions {
		return nil
	}
	return Validate(r, obj).Filter(field.NewErrorTypeMatcher(field.ErrorTypeForbidden))
}

// ValidateUpdate validates an update of old or of one of its subresources. Call it after PrepareForUpdate.
func ValidateUpdate(obj, old Object, subresource string) field.ErrorList {
	return validation.ValidateUpdate(obj, old, subresource, validation.AnyRelease)
}

// NewInvalidError returns the HTTP 422 error for an object's validation errors.
func NewInvalidError(r *Resource, name string, errs field.ErrorList) error {
	return apierrors.NewInvalid(r.GVK.GroupKind(), name, errs)
}

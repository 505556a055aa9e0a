package api

import (
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api/crd"
)

// The functions below are typed wrappers around Client.Do. They block until it returns and pass on its errors.

// GetObject performs a linearizable read of one object. The result is shared and must not be modified.
func GetObject[T Object](p *sim.Proc, c Client, namespace, name string) (T, error) {
	return doTypedRequest[T](p, c, &Request{Verb: Get, Resource: resourceOfType[T](), Namespace: namespace, Name: name})
}

// GetAtResourceVersion reads one object at the given resourceVersion or newer. Version "0" accepts any cached state, and ""
// requires the latest. The result is shared and must not be modified.
func GetAtResourceVersion[T Object](p *sim.Proc, c Client, key Key, version string) (T, error) {
	return doTypedRequest[T](p, c, &Request{Verb: Get, Resource: resourceOfType[T](), Namespace: key.Namespace, Name: key.Name,
		ResourceVersion: version})
}

// ListOptions holds the selectors and resourceVersion of a list request.
type ListOptions struct {
	LabelSelector   labels.Selector
	FieldSelector   fields.Selector
	ResourceVersion string // "0" allows the list to be served from the watch cache
}

// ListObjects returns the objects in a namespace, or in all namespaces if it is "", and the list's resourceVersion. The
// objects are shared and must not be modified.
func ListObjects[T Object](p *sim.Proc, c Client, namespace string, o ListOptions) (
	items []T, revision string, err error) {
	resp, err := c.Do(p, &Request{Verb: List, Resource: resourceOfType[T](), Namespace: namespace,
		LabelSelector: o.LabelSelector, FieldSelector: o.FieldSelector, ResourceVersion: o.ResourceVersion})
	if err != nil {
		return nil, "", err
	}
	items = make([]T, 0, len(resp.Items))
	for _, item := range resp.Items {
		items = append(items, item.(T))
	}
	return items, resp.ResourceVersion, nil
}

// CreateObject creates obj and returns the object as the server stored it. It takes ownership of obj.
func CreateObject[T Object](p *sim.Proc, c Client, obj T) (T, error) {
	return doTypedRequest[T](p, c, newWriteRequest(Create, obj, ""))
}

// UpdateObject replaces an object. It returns a Conflict error if obj's resourceVersion is stale. It takes ownership of
// obj.
func UpdateObject[T Object](p *sim.Proc, c Client, obj T) (T, error) {
	return doTypedRequest[T](p, c, newWriteRequest(Update, obj, ""))
}

// UpdateStatus replaces an object's status. It takes ownership of obj.
func UpdateStatus[T Object](p *sim.Proc, c Client, obj T) (T, error) {
	return doTypedRequest[T](p, c, newWriteRequest(Update, obj, "status"))
}

// PatchOptions specifies the target and type of a patch.
type PatchOptions struct {
	Namespace, Name string
	Subresource     string // either "" (the main resource) or "status"
	Type            types.PatchType
}

// PatchObject applies a patch and returns the patched object.
func PatchObject[T Object](p *sim.Proc, c Client, o PatchOptions, patch []byte) (T, error) {
	return doTypedRequest[T](p, c, &Request{Verb: Patch, Resource: resourceOfType[T](), Subresource: o.Subresource,
		Namespace: o.Namespace, Name: o.Name, Patch: patch, PatchType: o.Type})
}

// DeleteOptions holds the options of a delete request.
type DeleteOptions struct {
	GracePeriodSeconds *int64
	Preconditions      *metav1.Preconditions
	PropagationPolicy  *metav1.DeletionPropagation
}

// DeleteObject sends a delete request for the object of type T with the given key.
func DeleteObject[T Object](p *sim.Proc, c Client, key Key, o DeleteOptions) error {
	_, err := c.Do(p, &Request{Verb: Delete, Resource: resourceOfType[T](), Namespace: key.Namespace, Name: key.Name,
		GracePeriodSeconds: o.GracePeriodSeconds, Preconditions: o.Preconditions, PropagationPolicy: o.PropagationPolicy})
	return err
}

// ListCustomResourceTypes returns the resources defined by established CustomResourceDefinitions, each in its preferred
// version.
func ListCustomResourceTypes(p *sim.Proc, c Client) ([]*Resource, error) {
	resp, err := c.Do(p, &Request{Verb: List, Resource: CustomResourceDefinitions, User: DiscoveryUser})
	if err != nil {
		return nil, err
	}
	return CustomResourceTypes(resp.Items), nil
}

// CustomResourceTypes is like ListCustomResourceTypes for CustomResourceDefinitions that have already been read.
func CustomResourceTypes(definitions []Object) []*Resource {
	var resources []*Resource
	for _, obj := range definitions {
		d, _, err := crd.Parse(obj.(*unstructured.Unstructured))
		if err != nil || !d.IsConditionTrue(crd.Established) {
			continue
		}
		if v := d.PreferredVersion(); v != nil {
			resources = append(resources, CustomResource(d, v))
		}
	}
	return resources
}

func newWriteRequest(verb Verb, obj Object, subresource string) *Request {
	return &Request{Verb: verb, Resource: mustResourceOf(obj), Subresource: subresource,
		Namespace: obj.GetNamespace(), Name: obj.GetName(), Object: obj}
}

func doTypedRequest[T Object](p *sim.Proc, c Client, r *Request) (T, error) {
	var none T
	resp, err := c.Do(p, r)
	if err != nil {
		return none, err
	}
	obj, ok := resp.Object.(T)
	sim.Assert(ok, "%s of %s answered with a %T", r.Verb, r.Resource, resp.Object)
	return obj, nil
}

func resourceOfType[T Object]() *Resource {
	var none T
	return mustResourceOf(none)
}

func mustResourceOf(obj Object) *Resource {
	r := resourceOfGoType(obj)
	sim.Assert(r != nil, "no resource has the Go type %T", obj)
	return r
}

// IsConflict reports whether err is a write conflict: HTTP 409 with reason Conflict.
func IsConflict(err error) bool { return apierrors.IsConflict(err) }

// IsNotFound reports whether err is a NotFound API error.
func IsNotFound(err error) bool { return apierrors.IsNotFound(err) }

// IsAlreadyExists reports whether err is an AlreadyExists API error.
func IsAlreadyExists(err error) bool { return apierrors.IsAlreadyExists(err) }

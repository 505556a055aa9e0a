package ksim

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"

	"ksim/sim"
	"ksim/sim/api"
)

// Object is a Kubernetes object. A built-in kind is a pointer to its type in k8s.io/api, such as *corev1.Pod. A custom
// resource is an *unstructured.Unstructured whose kind is set, and whose apiVersion is the preferred version.
type Object interface {
	metav1.Object
	runtime.Object
}

// Client sends the requests of a [Controller] to a simulated API server. It is valid only during the call of Reconcile
// that received it. It has no cache and no rate limit: each method sends a request and waits for the answer in virtual
// time. Objects are copied in both directions, so the caller may change them.
// Of the subresources, it supports only status, so it cannot bind or evict pods.
//
// Errors from the API server can be examined with k8s.io/apimachinery/pkg/api/errors, as in IsNotFound and IsConflict.
// After an error of the network, a write may or may not have happened.
type Client struct {
	controller    *controllerProcess
	reconcileProc *sim.Proc // nil once Reconcile has returned
}

// Get reads the object with the given key into obj.
func (c *Client) Get(key types.NamespacedName, obj Object) error {
	response, err := c.sendRequest(obj, &api.Request{Verb: api.Get, Namespace: key.Namespace, Name: key.Name})
	if err != nil {
		return err
	}
	deepCopyInto(obj, response.Object)
	return nil
}

// List returns the objects that have the same type and kind as example and match the selector. An empty namespace means
// all namespaces, and a nil selector matches everything.
func (c *Client) List(example Object, namespace string, selector labels.Selector) ([]Object, error) {
	if selector != nil {
		if _, err := labels.Parse(selector.String()); err != nil { // A real API server gets the selector as text.
			return nil, apierrors.NewBadRequest(err.Error())
		}
	}
	response, err := c.sendRequest(example, &api.Request{Verb: api.List, Namespace: namespace, LabelSelector: selector})
	if err != nil {
		return nil, err
	}
	objects := make([]Object, len(response.Items))
	for i, item := range response.Items {
		objects[i] = item.DeepCopyObject().(Object)
	}
	return objects, nil
}

// Create creates obj, and overwrites it with what the API server has stored. If obj has containers whose programs ksim does not run, such
// as those of most Jobs, a [Notice] says what is assumed about them.
func (c *Client) Create(obj Object) error { return c.sendWriteRequest(api.Create, "", obj) }

// Update replaces the stored object with obj, and overwrites obj with the result. It fails with a conflict if obj's
// resourceVersion is out of date. An added or changed container gives the same notices about programs as in Create.
func (c *Client) Update(obj Object) error { return c.sendWriteRequest(api.Update, "", obj) }

// UpdateStatus is like Update for the status subresource.
func (c *Client) UpdateStatus(obj Object) error { return c.sendWriteRequest(api.Update, "status", obj) }

// Delete deletes the object that has obj's kind, namespace and name, with the default grace period.
func (c *Client) Delete(obj Object) error {
	if isNil(obj) {
		return errNilObject
	}
	_, err := c.sendRequest(obj, &api.Request{Verb: api.Delete, Namespace: obj.GetNamespace(), Name: obj.GetName()})
	return err
}

// Now returns the time on the clock of the controller's machine, which a fault may have skewed.
func (c *Client) Now() time.Time {
	if c == nil || c.controller == nil {
		return time.Time{}
	}
	return c.controller.process.Machine().Clock().Now()
}

func (c *Client) sendWriteRequest(verb api.Verb, subresource string, obj Object) error {
	if isNil(obj) {
		return errNilObject
	}
	sent, err := copyForRequest(obj)
	if err != nil {
		return err
	}
	response, err := c.sendRequest(obj, &api.Request{
		Verb:        verb,
		Subresource: subresource,
		Namespace:   obj.GetNamespace(),
		Name:        obj.GetName(),
		Object:      sent,
	})
	if err != nil {
		return err
	}
	// kubectl prints these as warnings, but a controller has no output.
	for _, warning := range c.controller.images.SimulationWarningsFor(response) {
		c.controller.process.ReportUnmodeled(warning, "")
	}
	deepCopyInto(obj, response.Object)
	return nil
}

// copyForRequest copies an object, because the API server keeps what it is sent. An unstructured object is encoded and decoded
// as with a real client, so that it may hold any value that has a JSON form, such as an int or a []string.
func copyForRequest(obj Object) (api.Object, error) {
	u, ok := obj.(*unstructured.Unstructured)
	if !ok {
		return obj.DeepCopyObject().(api.Object), nil
	}
	encoded, err := json.Marshal(u.Object)
	if err != nil {
		return nil, err
	}
	sent := &unstructured.Unstructured{}
	return sent, json.Unmarshal(encoded, &sent.Object)
}

// sendRequest sends a request for the resource of obj.
func (c *Client) sendRequest(obj Object, request *api.Request) (*api.Response, error) {
	if c == nil || c.reconcileProc == nil {
		return nil, errors.New("a Client works only during the Reconcile call that received it")
	}
	resource, err := c.controller.resourceOf(c.reconcileProc, obj)
	if err != nil {
		return nil, err
	}
	request.Resource = resource
	if !resource.Namespaced {
		request.Namespace = ""
	}
	// client-go validates the namespace and name the same way before it sends a request.
	if request.Verb != api.List && resource.Namespaced && request.Namespace == "" {
		return nil, fmt.Errorf("the namespace of a %s may not be empty", resource.GVK.Kind)
	}
	if request.Verb != api.List && request.Verb != api.Create && request.Name == "" {
		return nil, errors.New("resource name may not be empty")
	}
	return c.controller.api.Do(c.reconcileProc, request)
}

var errNilObject = errors.New("the object is nil")

// builtinResource returns the resource of an object of a built-in kind, or nil if obj may be a custom resource. It
// fails if obj does not have the Go type that ksim uses for that kind.
func builtinResource(obj Object) (*api.Resource, error) {
	if isNil(obj) {
		return nil, errNilObject
	}
	if resource := api.ResourceOf(obj); resource != nil {
		if want := resource.New(); reflect.TypeOf(want) != reflect.TypeOf(obj) {
			return nil, fmt.Errorf("a %s must be a %T, not a %T", resource.GVK.Kind, want, obj)
		}
		return resource, nil
	}
	if _, ok := obj.(*unstructured.Unstructured); !ok {
		if resource := api.ResourceByKind(reflect.Indirect(reflect.ValueOf(obj)).Type().Name()); resource != nil {
			return nil, wrongVersionError(resource)
		}
		if strings.HasPrefix(reflect.Indirect(reflect.ValueOf(obj)).Type().PkgPath(), "k8s.io/api/") {
			return nil, fmt.Errorf("a Controller cannot use the type %T: it supports only the kinds that ksim stores, "+
				"and no subresource other than status", obj)
		}
		return nil, fmt.Errorf("the type %T is unknown to ksim: for a custom resource, use an *unstructured.Unstructured", obj)
	}
	kind := obj.GetObjectKind().GroupVersionKind()
	if kind.Kind == "" || kind.Version == "" {
		return nil, errors.New("an unstructured object needs an apiVersion and a kind")
	}
	if !isBuiltinGroup(kind.Group) {
		return nil, nil
	}
	if resource := api.ResourceByKind(kind.Kind); resource != nil {
		return nil, wrongVersionError(resource)
	}
	return nil, fmt.Errorf("ksim has no kind %q in the built-in version %q", kind.Kind, kind.GroupVersion())
}

func wrongVersionError(resource *api.Resource) error {
	return fmt.Errorf("a Controller can use the kind %s only in the version %s, as a %T", resource.GVK.Kind,
		resource.GVK.GroupVersion(), resource.New())
}

// isBuiltinGroup reports whether an API group belongs to Kubernetes itself, so that it has no custom resources.
func isBuiltinGroup(group string) bool {
	// The group of a CustomResourceDefinition must contain a dot.
	return !strings.Contains(group, ".") || group == "events.k8s.io" ||
		slices.ContainsFunc(api.Resources(), func(r *api.Resource) bool { return r.GVK.Group == group })
}

func isNil(obj Object) bool {
	value := reflect.ValueOf(obj)
	return !value.IsValid() || value.Kind() == reflect.Pointer && value.IsNil()
}

// deepCopyInto overwrites dst with a deep copy of src, which has the same type and is shared with the API server's cache.
func deepCopyInto(dst Object, src api.Object) {
	reflect.ValueOf(dst).Elem().Set(reflect.ValueOf(src.DeepCopyObject()).Elem())
}

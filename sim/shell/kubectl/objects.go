package kubectl

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"

	"ksim/sim/api"
	"ksim/sim/api/convert"
	"ksim/sim/api/metrics"
)

// stringFlag returns the value of a string flag.
func (k *kubectl) stringFlag(flag string) string {
	value, _ := k.flags.GetString(flag) // an undefined flag yields ""
	return value
}

// stringArrayFlag returns the values of a repeatable flag, or nil if it is undefined. Unlike pflag's GetStringArray, it keeps a single
// empty value.
func (k *kubectl) stringArrayFlag(flag string) []string {
	if f := k.flags.Lookup(flag); f != nil {
		if list, ok := f.Value.(pflag.SliceValue); ok {
			return list.GetSlice()
		}
	}
	return nil
}

func (k *kubectl) boolFlag(flag string) bool {
	value, _ := k.flags.GetBool(flag) // an undefined flag yields false
	return value
}

// parseSelectorFlags parses -l and --field-selector, returning nil for an absent one. An invalid selector is reported as the
// server's BadRequest error.
func (k *kubectl) parseSelectorFlags() (labels.Selector, fields.Selector, error) {
	var byLabel labels.Selector
	var byField fields.Selector
	var err error
	if text := k.stringFlag("selector"); text != "" {
		if byLabel, err = labels.Parse(text); err != nil {
			return nil, nil, apierrors.NewBadRequest(err.Error())
		}
	}
	if k.flags.Lookup("field-selector") != nil && k.stringFlag("field-selector") != "" {
		if byField, err = fields.ParseSelector(k.stringFlag("field-selector")); err != nil {
			return nil, nil, apierrors.NewBadRequest(err.Error())
		}
	}
	return byLabel, byField, nil
}

// fetch gets the object that a target names, or lists the objects of its type that match the flags.
func (k *kubectl) fetch(t resourceTarget) ([]api.Object, error) {
	found, err := k.fetchTarget(t, false)
	return found.objects, err
}

// fetchResult holds the objects that were fetched for one target.
type fetchResult struct {
	resource *api.Resource
	objects  []api.Object
	table    *metav1.Table // the server-side table with one row per object; nil unless requested
}

// fetchTarget is like fetch, but can also request a server-side table.
func (k *kubectl) fetchTarget(t resourceTarget, table bool) (fetchResult, error) {
	if t.resource.GVK.Group == metrics.Group {
		return k.fetchMetrics(t)
	}
	r := &api.Request{Verb: api.Get, Resource: t.resource, Namespace: t.namespace, Name: t.name, AsTable: table}
	var err error
	if t.name == "" {
		if r.LabelSelector, r.FieldSelector, err = k.parseSelectorFlags(); err != nil {
			return fetchResult{}, k.enhanceListError(err, t.resource)
		}
		return k.listChunks(r)
	}
	if k.flags.Lookup("subresource") != nil {
		r.Subresource = k.stringFlag("subresource")
	}
	resp, err := k.sendRequest(r)
	if err != nil {
		return fetchResult{}, err
	}
	return fetchResult{t.resource, []api.Object{resp.Object}, resp.Table}, nil
}

// list fetches the objects of a resource that match the selectors.
func (k *kubectl) list(res *api.Resource, byLabel labels.Selector, byField fields.Selector) ([]api.Object, error) {
	found, err := k.listChunks(&api.Request{Resource: res, LabelSelector: byLabel, FieldSelector: byField})
	return found.objects, err
}

// listChunks lists objects, in pages if the command has --chunk-size (FollowContinue in cli-runtime
// pkg/resource/helper.go).
func (k *kubectl) listChunks(r *api.Request) (fetchResult, error) {
	r.Verb, r.Namespace = api.List, k.namespaceToList(r.Resource)
	if k.flags.Lookup("chunk-size") != nil {
		r.Limit, _ = k.flags.GetInt64("chunk-size") // cannot fail: the flag was just looked up
	}
	all := fetchResult{resource: r.Resource}
	for {
		chunk := *r
		resp, err := k.sendRequest(&chunk)
		if err != nil {
			return fetchResult{}, k.enhanceListError(err, r.Resource)
		}
		all.objects = append(all.objects, resp.Items...)
		if all.table == nil {
			all.table = resp.Table
		} else {
			all.table.Rows = append(all.table.Rows, resp.Table.Rows...)
		}
		r.Continue = resp.Continue
		if r.Continue == "" {
			return all, nil
		}
	}
}

// namespaceToList returns the namespace to list or watch for a resource.
func (k *kubectl) namespaceToList(res *api.Resource) string {
	if !res.Namespaced || k.flags.Lookup("all-namespaces") != nil && k.boolFlag("all-namespaces") {
		return metav1.NamespaceAll
	}
	return k.namespace
}

// enhanceListError adds the resource and selectors to the error of a failed list (EnhanceListError in cli-runtime
// pkg/resource/helper.go).
func (k *kubectl) enhanceListError(err error, res *api.Resource) error {
	status, refused := err.(*apierrors.StatusError)
	if !refused || !apierrors.IsBadRequest(err) && !apierrors.IsNotFound(err) {
		return err
	}
	enhanced := *status
	gv := schema.FromAPIVersionAndKind(k.serverRelease().DisplayAPIVersion(res), "")
	subject := gv.Group + "/" + gv.Version + ", Resource=" + res.Plural
	byField := ""
	if k.flags.Lookup("field-selector") != nil {
		byField = k.stringFlag("field-selector")
	}
	if byLabel := k.stringFlag("selector"); byLabel == "" && byField == "" {
		enhanced.ErrStatus.Message = fmt.Sprintf("Unable to list %q: %s", subject, enhanced.ErrStatus.Message)
	} else {
		enhanced.ErrStatus.Message = fmt.Sprintf("Unable to find %q that match label selector %q, field selector %q: %s", subject,
			byLabel, byField, enhanced.ErrStatus.Message)
	}
	return &enhanced
}

// withServedVersion returns a copy of obj with the apiVersion in which the server's release serves it.
func (k *kubectl) withServedVersion(obj api.Object) api.Object {
	shown := obj.DeepCopyObject().(api.Object)
	if res := api.ResourceOf(obj); res != nil {
		shown.GetObjectKind().SetGroupVersionKind(schema.FromAPIVersionAndKind(k.serverRelease().DisplayAPIVersion(res), res.GVK.Kind))
	}
	return shown
}

// toUnstructured converts an object to the form that the server returns, in the version that the user named or else the
// release's default.
func (k *kubectl) toUnstructured(obj api.Object) *unstructured.Unstructured {
	content := &unstructured.Unstructured{}
	if err := kjson.UnmarshalCaseSensitivePreserveInts(mustMarshal(k.withServedVersion(obj)), &content.Object); err != nil {
		panic(err) // cannot fail: the input was just encoded as JSON
	}
	if _, written := obj.(*unstructured.Unstructured); !written && !k.clientRelease().OmitsZeroTimestamps {
		setMissingTimestampsNull(content.Object)
	}
	if m := k.requestedVersionOf(api.ResourceOf(obj)); m != nil && m.VersionView() != nil {
		convertToVersion(content.Object, m.GVK)
	}
	return content
}

// convertToVersion converts the content of a stored object to another API version, in place.
func convertToVersion(content map[string]any, gvk schema.GroupVersionKind) {
	content["apiVersion"] = gvk.GroupVersion().String()
	convert.FromStorage(gvk.GroupVersion().String(), gvk.Kind, content)
}

// setMissingTimestampsNull sets each missing creationTimestamp to null, in the metadata of an object and of its templates.
func setMissingTimestampsNull(fields map[string]any) {
	for name, value := range fields { // any order: each field is handled independently
		inner, ok := value.(map[string]any)
		if !ok {
			continue
		}
		if _, set := inner["creationTimestamp"]; name == "metadata" && !set {
			inner["creationTimestamp"] = nil
		}
		setMissingTimestampsNull(inner)
	}
}

func mustMarshal(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // cannot fail: API objects are always serializable
	}
	return text
}

// encodeJSON returns the JSON of an object with its apiVersion and kind, and without managedFields.
func encodeJSON(obj api.Object) json.RawMessage {
	shown := obj.DeepCopyObject().(api.Object)
	shown.SetManagedFields(nil)
	if res := api.ResourceOf(obj); res != nil && shown.GetObjectKind().GroupVersionKind().Empty() {
		shown.GetObjectKind().SetGroupVersionKind(res.GVK)
	}
	return mustMarshal(shown)
}

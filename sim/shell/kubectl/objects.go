package kubectl

import (
	"encoding/json"
	"fmt"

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

// What verbs read from the server, and how an object looks to the programs behind kubectl.

func (k *kubectl) text(flag string) string {
	value, _ := k.flags.GetString(flag) // cannot fail: the verb has the flag
	return value
}

func (k *kubectl) is(flag string) bool {
	value, _ := k.flags.GetBool(flag) // cannot fail: the verb has the flag
	return value
}

// selectors reads -l and --field-selector; nil: there is none. It is the server that refuses a wrong one.
func (k *kubectl) selectors() (labels.Selector, fields.Selector, error) {
	var byLabel labels.Selector
	var byField fields.Selector
	var err error
	if text := k.text("selector"); text != "" {
		if byLabel, err = labels.Parse(text); err != nil {
			return nil, nil, apierrors.NewBadRequest(err.Error())
		}
	}
	if k.flags.Lookup("field-selector") != nil && k.text("field-selector") != "" {
		if byField, err = fields.ParseSelector(k.text("field-selector")); err != nil {
			return nil, nil, apierrors.NewBadRequest(err.Error())
		}
	}
	return byLabel, byField, nil
}

// fetch gets the object that a target names, or lists all of its type that the flags ask for.
func (k *kubectl) fetch(t target) ([]api.Object, error) {
	found, err := k.find(t, false)
	return found.objects, err
}

// group is what one target stands for.
type group struct {
	resource *api.Resource
	objects  []api.Object
	table    *metav1.Table // the server's, with a row for each object; nil: it was not asked for
}

// find is fetch, and can ask the server for a table.
func (k *kubectl) find(t target, table bool) (group, error) {
	if t.resource.GVK.Group == metrics.Group {
		return k.findMetrics(t)
	}
	r := &api.Request{Verb: api.Get, Resource: t.resource, Namespace: t.namespace, Name: t.name, Table: table}
	var err error
	if t.name == "" {
		if r.LabelSelector, r.FieldSelector, err = k.selectors(); err != nil {
			return group{}, k.enhance(err, t.resource)
		}
		return k.listChunks(r)
	}
	if k.flags.Lookup("subresource") != nil {
		r.Subresource = k.text("subresource")
	}
	resp, err := k.do(r)
	if err != nil {
		return group{}, err
	}
	return group{t.resource, []api.Object{resp.Object}, resp.Table}, nil
}

// list fetches the objects of a type that match selectors.
func (k *kubectl) list(res *api.Resource, byLabel labels.Selector, byField fields.Selector) ([]api.Object, error) {
	found, err := k.listChunks(&api.Request{Resource: res, LabelSelector: byLabel, FieldSelector: byField})
	return found.objects, err
}

// listChunks lists in chunks, where the verb has --chunk-size (cli-runtime pkg/resource/helper.go FollowContinue).
func (k *kubectl) listChunks(r *api.Request) (group, error) {
	r.Verb, r.Namespace = api.List, k.scopeOf(r.Resource)
	if k.flags.Lookup("chunk-size") != nil {
		r.Limit, _ = k.flags.GetInt64("chunk-size") // cannot fail: it is one
	}
	all := group{resource: r.Resource}
	for {
		chunk := *r
		resp, err := k.do(&chunk)
		if err != nil {
			return group{}, k.enhance(err, r.Resource)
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

// scopeOf is the namespace that a list or watch looks at.
func (k *kubectl) scopeOf(res *api.Resource) string {
	if !res.Namespaced || k.flags.Lookup("all-namespaces") != nil && k.is("all-namespaces") {
		return metav1.NamespaceAll
	}
	return k.namespace
}

// enhance says of a refused list what was looked for (cli-runtime pkg/resource/helper.go EnhanceListError).
func (k *kubectl) enhance(err error, res *api.Resource) error {
	status, refused := err.(*apierrors.StatusError)
	if !refused || !apierrors.IsBadRequest(err) && !apierrors.IsNotFound(err) {
		return err
	}
	said := *status
	gv := schema.FromAPIVersionAndKind(k.release().Shown(res), "")
	subject := gv.Group + "/" + gv.Version + ", Resource=" + res.Plural
	byField := ""
	if k.flags.Lookup("field-selector") != nil {
		byField = k.text("field-selector")
	}
	if byLabel := k.text("selector"); byLabel == "" && byField == "" {
		said.ErrStatus.Message = fmt.Sprintf("Unable to list %q: %s", subject, said.ErrStatus.Message)
	} else {
		said.ErrStatus.Message = fmt.Sprintf("Unable to find %q that match label selector %q, field selector %q: %s", subject,
			byLabel, byField, said.ErrStatus.Message)
	}
	return &said
}

// shown is an object with the apiVersion that the server shows of it.
func (k *kubectl) shown(obj api.Object) api.Object {
	shown := obj.DeepCopyObject().(api.Object)
	if res := api.ResourceOf(obj); res != nil {
		shown.GetObjectKind().SetGroupVersionKind(schema.FromAPIVersionAndKind(k.release().Shown(res), res.GVK.Kind))
	}
	return shown
}

// omitsTimestamps is the minor release from which a creationTimestamp that is not set is left out, not null.
const omitsTimestamps = 34

// content is an object as the server writes it in the version that the user has named, or that the release shows.
func (k *kubectl) content(obj api.Object) *unstructured.Unstructured {
	content := &unstructured.Unstructured{}
	if err := kjson.UnmarshalCaseSensitivePreserveInts(encode(k.shown(obj)), &content.Object); err != nil {
		panic(err) // cannot fail: it was JSON
	}
	if _, written := obj.(*unstructured.Unstructured); !written && k.minor() < omitsTimestamps {
		nullTimestamps(content.Object)
	}
	if m := k.versionOf(api.ResourceOf(obj)); m != nil && m.View() != nil {
		unshape(content.Object, m.GVK)
	}
	return content
}

// unshape turns the content of a stored object into that of another version.
func unshape(content map[string]any, gvk schema.GroupVersionKind) {
	content["apiVersion"] = gvk.GroupVersion().String()
	convert.Unshape(gvk.GroupVersion().String(), gvk.Kind, content)
}

// nullTimestamps writes what is not set as null, in all metadata of an object and of the templates in it.
func nullTimestamps(fields map[string]any) {
	for name, value := range fields { // any order: each by itself
		inner, ok := value.(map[string]any)
		if !ok {
			continue
		}
		if _, set := inner["creationTimestamp"]; name == "metadata" && !set {
			inner["creationTimestamp"] = nil
		}
		nullTimestamps(inner)
	}
}

func encode(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // cannot fail: API objects have a form in JSON
	}
	return text
}

// encodeJSON returns an object with its apiVersion and kind, without managedFields.
func encodeJSON(obj api.Object) json.RawMessage {
	shown := obj.DeepCopyObject().(api.Object)
	shown.SetManagedFields(nil)
	if res := api.ResourceOf(obj); res != nil && shown.GetObjectKind().GroupVersionKind().Empty() {
		shown.GetObjectKind().SetGroupVersionKind(res.GVK)
	}
	return encode(shown)
}

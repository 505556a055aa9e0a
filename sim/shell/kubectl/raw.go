package kubectl

import (
	"net/url"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
	"ksim/sim/userland/program"
)

// Models kubectl get --raw (pkg/rawhttp, v0.36): the answer as the server wrote it. Leaves out: watches, and
// what is neither a resource nor about the server's health, version or discovery.

func (k *kubectl) raw(path string) error {
	for _, absent := range [...]string{"/metrics", "/openapi", "/debug", "/logs"} {
		if strings.HasPrefix(path, absent) {
			return usagef("%s is not modelled by ksim", absent)
		}
	}
	r := k.requestOf(path)
	if err := query(r, path); err != nil {
		return err
	}
	resp, err := k.do(r)
	switch {
	case err != nil:
		return err
	case resp.Status >= 400:
		return apierrors.NewGenericServerResponse(resp.Status, "GET", schema.GroupResource{}, "",
			strings.TrimSpace(resp.Body), 0, true)
	}
	_, err = k.Stdout.Write(k.body(r, resp))
	return err
}

// Get returns the GET of a path for a client that is not kubectl, and what makes the answer's body.
func Get(c *program.Call, path string) (*api.Request, func(*api.Response) string, error) {
	k := &kubectl{Call: c}
	k.served = k.installed()
	r := k.requestOf(path)
	return r, func(resp *api.Response) string {
		if resp.Release != nil {
			k.served = resp.Release
		}
		return string(k.body(r, resp))
	}, query(r, path)
}

// body is an answer as the server writes it.
func (k *kubectl) body(r *api.Request, resp *api.Response) []byte {
	switch {
	case r.Resource == nil, r.Verb == api.Get && resp.Object == nil: // a log, or a page behind a proxy
		return []byte(resp.Body)
	case r.Verb == api.Get:
		return append(encode(k.content(resp.Object).Object), '\n')
	default:
		var items []map[string]any
		for _, obj := range resp.Items {
			content := k.content(obj).Object
			delete(content, "apiVersion")
			delete(content, "kind")
			items = append(items, content)
		}
		metadata := map[string]any{"resourceVersion": resp.ResourceVersion}
		if resp.Continue != "" {
			metadata["continue"] = resp.Continue
		}
		if resp.RemainingItems != nil {
			metadata["remainingItemCount"] = *resp.RemainingItems
		}
		return append(encode(map[string]any{"kind": r.Resource.GVK.Kind + "List",
			"apiVersion": k.release().Shown(r.Resource), "metadata": metadata, "items": items}), '\n')
	}
}

// query takes what a path says after its question mark (apimachinery pkg/apis/meta/v1 ListOptions).
func query(r *api.Request, path string) error {
	_, text, _ := strings.Cut(path, "?")
	values, err := url.ParseQuery(text)
	if err != nil || r.Resource == nil {
		return err
	}
	r.ResourceVersion, r.Continue = values.Get("resourceVersion"), values.Get("continue")
	r.ResourceVersionMatch = metav1.ResourceVersionMatch(values.Get("resourceVersionMatch"))
	if limit := values.Get("limit"); limit != "" {
		if r.Limit, err = strconv.ParseInt(limit, 10, 64); err != nil {
			return apierrors.NewBadRequest(err.Error())
		}
	}
	if r.LabelSelector, err = labels.Parse(values.Get("labelSelector")); err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	if r.FieldSelector, err = fields.ParseSelector(values.Get("fieldSelector")); err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	return nil
}

// requestOf reads the path of a resource, as /api/v1/namespaces/default/pods/web-1 or /apis/apps/v1/deployments. A path
// of no resource that there is asks for itself.
func (k *kubectl) requestOf(path string) *api.Request {
	plain, _, _ := strings.Cut(path, "?")
	parts := strings.Split(strings.Trim(plain, "/"), "/")
	r := &api.Request{Verb: api.Get, Path: path}
	gv := schema.GroupVersion{}
	switch {
	case len(parts) > 2 && parts[0] == "api":
		gv.Version, parts = parts[1], parts[2:]
	case len(parts) > 3 && parts[0] == "apis":
		gv.Group, gv.Version, parts = parts[1], parts[2], parts[3:]
	default:
		return r
	}
	namespace := ""
	if parts[0] == "namespaces" && len(parts) > 2 && parts[2] != "status" && parts[2] != "finalize" {
		namespace, parts = parts[1], parts[2:]
	}
	res := k.release().ResourceFor(parts[0] + "." + gv.Group)
	if gv.Group == "" {
		res = k.release().ResourceFor(parts[0])
	}
	if res == nil || res.Plural != parts[0] || res.GVK.Group != gv.Group {
		return r
	}
	r = &api.Request{Verb: api.List, Resource: res, Namespace: namespace}
	if len(parts) > 1 {
		r.Verb, r.Name = api.Get, parts[1]
	}
	if len(parts) > 2 {
		r.Subresource = parts[2]
	}
	if r.Subresource == "proxy" {
		_, rest, _ := strings.Cut(path, r.Name+"/proxy")
		r.Path = "/" + strings.TrimPrefix(rest, "/")
	}
	return r
}

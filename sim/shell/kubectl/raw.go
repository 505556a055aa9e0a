package kubectl

import (
	"errors"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
	"ksim/sim/api/route"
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
	r, err := k.requestOf("GET", path)
	if err != nil {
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
	r, err := k.requestOf("GET", path)
	return r, func(resp *api.Response) string {
		if resp.Release != nil {
			k.served = resp.Release
		}
		return string(k.body(r, resp))
	}, err
}

// body is an answer as the server writes it.
func (k *kubectl) body(r *api.Request, resp *api.Response) []byte {
	switch {
	case r.Resource == nil, r.Verb == api.Get && resp.Object == nil: // a log, or a page behind a proxy
		return []byte(resp.Body)
	case r.Verb == api.Get:
		return append(encode(k.contentFor(r, resp.Object)), '\n')
	default:
		var items []map[string]any
		for _, obj := range resp.Items {
			content := k.contentFor(r, obj)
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
		gvk := r.Resource.GVK
		if r.View != nil {
			gvk = r.View.GVK
		}
		return append(encode(map[string]any{"kind": gvk.Kind + "List", "apiVersion": gvk.GroupVersion().String(),
			"metadata": metadata, "items": items}), '\n')
	}
}

// contentFor is an object as the server writes it in the version of the URL.
func (k *kubectl) contentFor(r *api.Request, obj api.Object) map[string]any {
	content := k.content(obj).Object
	if r.View != nil && r.Subresource != "scale" {
		unshape(content, r.View.GVK)
	}
	return content
}

// requestOf reads the path of a resource, as /api/v1/namespaces/default/pods/web-1 or /apis/apps/v1/deployments. A path
// of no built-in resource asks for itself.
func (k *kubectl) requestOf(method, path string) (*api.Request, error) {
	asked, err := route.Parse(method, "/"+strings.TrimPrefix(path, "/"))
	if err != nil {
		return nil, err
	}
	m := asked.Mapping(k.release(), nil)
	switch {
	case m == nil:
		return &api.Request{Verb: api.Get, Path: path}, nil
	case asked.Verb == api.Watch:
		return nil, errors.New("a watch by its URL is not modelled by ksim: use kubectl get --watch")
	}
	r, err := asked.Request(k.release(), m.Resource)
	if err != nil {
		return nil, err
	}
	return r, route.UseVersion(r, m)
}

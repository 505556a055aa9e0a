package kubectl

import (
	"net/url"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/route"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// Models kubectl get --raw (pkg/rawhttp, v0.36): printing the server's response unchanged. Leaves out: watches, and
// paths other than resources, health, version and discovery.

func (k *kubectl) getRaw(path string) error {
	for _, absent := range [...]string{"/metrics", "/openapi", "/debug", "/logs"} {
		if strings.HasPrefix(path, absent) {
			return sim.Refusalf("%s is not modelled by ksim", absent)
		}
	}
	r, err := k.requestForPath("GET", path)
	if err != nil {
		return err
	}
	if parsed, err := url.Parse(path); err == nil && k.timeout == 0 && parsed.Query().Get("timeout") != "" {
		k.timeout, err = time.ParseDuration(parsed.Query().Get("timeout"))
		if err != nil {
			return apierrors.NewBadRequest("invalid timeout specified in the request URL - " + err.Error())
		}
	}
	resp, err := k.sendRequest(r)
	switch {
	case err != nil:
		return err
	case resp.Status >= 400:
		return apierrors.NewGenericServerResponse(resp.Status, "GET", schema.GroupResource{}, "",
			strings.TrimSpace(resp.Body), 0, true)
	}
	_, err = k.Stdout.Write(k.responseBody(r, resp))
	return err
}

// NewGetRequest builds the API request for a GET of path, for clients other than kubectl. It also returns a function
// that renders the response body.
func NewGetRequest(c *program.Call, path string) (*api.Request, func(*api.Response) string, error) {
	k := &kubectl{Call: c}
	k.memoizedServerRelease = k.initialClusterRelease()
	r, err := k.requestForPath("GET", path)
	return r, func(resp *api.Response) string {
		if resp.Release != nil {
			k.memoizedServerRelease = resp.Release
		}
		return string(k.responseBody(r, resp))
	}, err
}

// responseBody serializes a response as the API server would send it.
func (k *kubectl) responseBody(r *api.Request, resp *api.Response) []byte {
	switch {
	case r.Resource == nil, r.Verb == api.Get && resp.Object == nil: // a non-object response, such as a log or a proxied page
		return []byte(resp.Body)
	case r.Verb == api.Get:
		return append(mustMarshal(k.contentInRequestedVersion(r, resp.Object)), '\n')
	default:
		items := []map[string]any{}
		for _, obj := range resp.Items {
			content := k.contentInRequestedVersion(r, obj)
			if r.Resource.Definition == nil { // the items of a custom resource's list keep these fields
				delete(content, "apiVersion")
				delete(content, "kind")
			}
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
		if r.VersionView != nil {
			gvk = r.VersionView.GVK
		}
		return append(mustMarshal(map[string]any{"kind": gvk.Kind + "List", "apiVersion": gvk.GroupVersion().String(),
			"metadata": metadata, "items": items}), '\n')
	}
}

// contentInRequestedVersion returns an object's content in the API version of the request's URL.
func (k *kubectl) contentInRequestedVersion(r *api.Request, obj api.Object) map[string]any {
	content := k.toUnstructured(obj).Object
	if r.VersionView != nil && r.Subresource != "scale" {
		convertToVersion(content, r.VersionView.GVK)
	}
	if r.Resource.Definition != nil && r.Subresource != "scale" {
		content["apiVersion"] = r.Resource.GVK.GroupVersion().String()
	}
	return content
}

// requestForPath converts a path such as /api/v1/namespaces/default/pods/web-1 or /apis/apps/v1/deployments to a
// request. Any path that is not that of a resource becomes a plain GET.
func (k *kubectl) requestForPath(method, path string) (*api.Request, error) {
	asked, err := route.Parse(method, "/"+strings.TrimPrefix(path, "/"))
	if err != nil {
		return nil, err
	}
	m := k.mappingForRoute(asked)
	switch {
	case m == nil:
		return &api.Request{Verb: api.Get, Path: path}, nil
	case asked.Verb == api.Watch:
		return nil, sim.Refusalf("a watch by its URL is not modelled by ksim: use kubectl get --watch")
	}
	r, err := asked.Request(k.serverRelease(), m.Resource)
	if err != nil {
		return nil, err
	}
	return r, route.SetRequestVersion(r, m)
}

// mappingForRoute returns the kind that a URL refers to, or nil. A real client leaves this to the server and does no discovery, so the
// definitions of custom resources are read from the cluster's state, without a request.
func (k *kubectl) mappingForRoute(asked *route.Route) *api.KindMapping {
	if m := asked.KindMapping(k.serverRelease(), nil); m != nil || asked.Resource == "" {
		return m
	}
	definitions := admin.ClusterOf(k.Env).World().Objects(api.CustomResourceDefinitions)
	return asked.KindMapping(k.serverRelease(), api.CustomResourceTypes(definitions))
}

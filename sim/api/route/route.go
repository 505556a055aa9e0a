// Package route parses the URLs of Kubernetes API requests.
//
// It models RequestInfoFactory (apiserver pkg/endpoints/request/requestinfo.go, v0.36) and the query options read by
// the handlers in pkg/endpoints/handlers. It leaves out headers, and request bodies other than delete options.
//
// Start reading at Parse.
package route

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// Route is the parsed method and URL of an API request.
type Route struct {
	Method string
	URL    string // the request URL as received
	Path   string // the URL path without the query string
	Query  url.Values

	// The remaining fields are set only for resource paths.
	schema.GroupVersionResource
	Verb                         api.Verb // "" if the HTTP method maps to no verb for this path
	Namespace, Name, Subresource string
	Subpath                      string // the rest of the path after the subresource, as in a proxy request
}

// Parse parses an HTTP method and a URL path with its query. It returns a 400 error for a malformed URL.
func Parse(method, text string) (*Route, error) {
	u, err := url.ParseRequestURI(text)
	if err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	r := &Route{Method: method, URL: text, Path: u.Path, Query: u.Query()}
	parts := strings.Split(strings.Trim(u.Path, "/"), "/")
	switch {
	case len(parts) > 2 && parts[0] == "api":
		r.Version, parts = parts[1], parts[2:]
	case len(parts) > 3 && parts[0] == "apis":
		r.Group = parts[1]
		r.Version = parts[2]
		parts = parts[3:]
	default:
		return r, nil
	}
	watch := parts[0] == "watch" && len(parts) > 1
	if watch {
		parts = parts[1:]
	}
	if parts[0] == "namespaces" && len(parts) > 2 && parts[2] != "status" && parts[2] != "finalize" {
		r.Namespace, parts = parts[1], parts[2:]
	}
	if len(parts) > 3 {
		r.Subpath = strings.Join(parts[3:], "/")
	}
	parts = append(parts, "", "")
	r.Resource = parts[0]
	r.Name = parts[1]
	r.Subresource = parts[2]
	r.Verb = r.verb(watch)
	return r, nil
}

func (r *Route) verb(watch bool) api.Verb {
	one := r.Name != ""
	switch get := r.Method == "GET"; {
	case get && (watch || !one && r.BoolParam("watch")):
		return api.Watch
	case watch:
		return ""
	case get && one:
		return api.Get
	case get:
		return api.List
	case r.Method == "POST" && one == (r.Subresource != ""):
		return api.Create
	case r.Method == "PUT" && one:
		return api.Update
	case r.Method == "PATCH" && one:
		return api.Patch
	case r.Method == "DELETE" && one:
		return api.Delete
	case r.Method == "DELETE":
		return api.DeleteCollection
	}
	return ""
}

// BoolParam reports whether a boolean query parameter is true (apimachinery pkg/runtime/conversion.go).
func (r *Route) BoolParam(name string) bool {
	return r.Query.Has(name) && r.Query.Get(name) != "0" && !strings.EqualFold(r.Query.Get(name), "false")
}

// KindMapping returns the resource and API version named by the path, or nil if neither the release nor a custom resource
// serves it.
func (r *Route) KindMapping(release *api.Release, custom []*api.Resource) *api.KindMapping {
	if r.Resource == "" {
		return nil
	}
	if res := release.ResourceFor(r.Resource + "." + r.Group); res != nil && res.Plural == r.Resource {
		if m := release.KindMappingFor(r.GroupVersion().WithKind(res.GVK.Kind)); m != nil {
			return m
		}
	}
	for _, res := range custom {
		if res.GroupResource() == r.GroupResource() {
			return release.CustomKindMappingFor(custom, r.GroupVersion().WithKind(res.GVK.Kind))
		}
	}
	return nil
}

// Request builds an API request for res with the query options and no body. It returns a 404 error for a path that the
// resource does not serve, 405 for an unsupported method, and 400 or 422 for invalid options.
func (r *Route) Request(release *api.Release, res *api.Resource) (*api.Request, error) {
	if !res.HasSubresource(r.Subresource) || r.Subpath != "" && r.Subresource != "proxy" ||
		!res.Namespaced && r.Namespace != "" || res.Namespaced && r.Namespace == "" && r.Name != "" {
		return nil, NotFound()
	}
	q := &api.Request{Verb: r.Verb, Resource: res, Namespace: r.Namespace, Name: r.Name, Subresource: r.Subresource}
	if r.Subresource == "proxy" {
		_, rest, _ := strings.Cut(r.URL, "/"+r.Resource+"/")
		// "/proxy" is searched for after the resource, since the name may also start with "proxy"
		_, rest, _ = strings.Cut(rest, "/proxy")
		q.Path = "/" + strings.TrimPrefix(rest, "/")
	}
	if !r.isVerbAllowed(res) {
		return nil, MethodNotAllowed()
	}
	if wrong := content.IsPathSegmentName(r.Name); len(wrong) > 0 {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("Name parameter invalid: %q: %s", r.Name, strings.Join(wrong, ", ")))
	}
	return q, r.parseOptions(q, release)
}

// isVerbAllowed reports whether the route's path supports its verb.
func (r *Route) isVerbAllowed(res *api.Resource) bool {
	switch r.Subresource {
	case "":
	case "exec", "attach", "portforward":
		return r.Verb == api.Get || r.Verb == api.Create
	case "log", "proxy":
		return r.Verb == api.Get
	case "binding", "eviction", "token":
		return r.Verb == api.Create
	case "finalize":
		return r.Verb == api.Update
	default:
		return slices.Contains([]api.Verb{api.Get, api.Update, api.Patch}, r.Verb)
	}
	switch {
	case res == api.ComponentStatuses:
		return r.Verb == api.Get || r.Verb == api.List
	case res.IsReviewKind:
		return r.Verb == api.Create
	case res.Namespaced && r.Namespace == "":
		return r.Verb == api.List || r.Verb == api.Watch
	}
	return r.Verb != "" && (r.Verb != api.DeleteCollection || res != api.Namespaces)
}

// NotFound returns the 404 error for a path that the server does not serve.
func NotFound() error {
	return apierrors.NewGenericServerResponse(404, "", schema.GroupResource{}, "", "", 0, false)
}

// MethodNotAllowed returns the 405 error for a method that a path does not support.
func MethodNotAllowed() error {
	return apierrors.NewGenericServerResponse(405, "", schema.GroupResource{}, "", "", 0, false)
}

// Package kubeapi serves the Kubernetes HTTP API to real clients.
//
// It models the HTTP handlers of an API server (apiserver pkg/endpoints, v0.36). It turns a URL, headers and a body
// into an api.Request, sends the request over the client's simulated connection, and encodes the response in a format
// that the client accepts. It leaves out CBOR and compression. Requests are parsed before they are authenticated, so a
// malformed request gets 400 or 404 where a real server would first return 401 or 403.
//
// Everything the package knows about the cluster comes from the API server that it is connected to, never from the
// simulator's internal state.
//
// Each call runs in its own process. Start reading at exchange.serve.
package kubeapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/route"
	"ksim/sim/api/warnings"
	"ksim/sim/controlplane"
	"ksim/sim/gateway"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/userland/program"
)

// connection is a real client's connection. It stays attached to one API server process for its whole lifetime.
type connection struct {
	*gateway.Connection
	registry  *containerd.Registry
	transport *hardware.Transport
	release   *api.Release // the API server's release; nil until its first discovery response
}

// exchange holds the state of one HTTP request and its response.
type exchange struct {
	*connection
	p          *sim.Proc
	call       *gateway.Call
	route      *route.Route
	mapping    *api.Mapping   // the resource in the URL's API version; nil for a non-resource path
	request    *api.Request   // the parsed request; nil for a non-resource path
	format     responseFormat // the negotiated response format
	warnings   []string       // warnings to send in the response header
	headerSent bool           // the response header has been sent
}

// Protocol returns the gateway protocol for the Kubernetes API. Responses include warnings about images that are not in
// registry.
func Protocol(registry *containerd.Registry) gateway.Protocol {
	return func(c *gateway.Connection) gateway.Handler { return newHandler(c, registry) }
}

// newHandler returns a handler that serves the Kubernetes API on one connection.
func newHandler(c *gateway.Connection, registry *containerd.Registry) gateway.Handler {
	conn := &connection{Connection: c, registry: registry,
		transport: hardware.NewTransport(c.Process, hardware.TransportConfig{OnLost: c.Lost})}
	conn.transport.Adopt(c.Address, c.Conn)
	return func(p *sim.Proc, call *gateway.Call) error {
		x := &exchange{connection: conn, p: p, call: call, format: responseFormat{media: mediaJSON}}
		err := x.serve()
		if err == nil || x.headerSent || hardware.IsConnectionError(err) {
			return err
		}
		return x.writeError(x.withRequestGroup(err))
	}
}

// serve handles the call. An error returned before the response header is sent is reported to the client as a Status.
func (x *exchange) serve() (err error) {
	if x.route, err = route.Parse(x.call.Method, x.call.URL); err != nil {
		return err
	}
	if x.route.Resource == "" {
		return x.servePath()
	}
	if err := x.resolve(); err != nil {
		return err
	}
	if x.mapping == nil {
		return x.servePath()
	}
	if x.request, err = x.route.Request(x.release, x.mapping.Resource); err != nil {
		return err
	}
	if err := route.UseVersion(x.request, x.mapping); err != nil {
		return err
	}
	x.warnIfDeprecated()
	switch x.route.Subresource {
	case "log", "exec", "attach", "portforward":
		return x.serveStream()
	case "proxy":
		return x.forwardText(x.request)
	}
	if err := x.negotiate(); err != nil {
		return err
	}
	if x.request.Verb == api.Watch {
		return x.serveWatch()
	}
	if err := x.readBody(); err != nil {
		return err
	}
	x.recordChange()
	x.request.ManagedFields = x.format.as != asTable || x.call.Method != "GET"
	resp, err := x.do(x.request)
	if err != nil {
		return err
	}
	if x.request.Verb == api.Create && resp.Object != nil {
		x.warn(x.registry.Warnings(resp.Object)...)
	}
	return x.writeResponse(resp)
}

// resolve looks up the resource that the URL refers to. The server's release is fetched only once, but custom resources
// can change and are fetched every time.
func (x *exchange) resolve() error {
	if r := x.route; r.GroupResource() == (schema.GroupResource{Resource: "bindings"}) && r.Name == "" {
		r.Resource, r.Subresource = "pods", "binding" // the pod's name is in the body
	}
	if x.release != nil {
		x.mapping = x.route.Mapping(x.release, nil)
		if x.mapping != nil {
			return nil
		}
	}
	served, err := x.discover("")
	if err != nil {
		return err
	}
	x.mapping = x.route.Mapping(x.release, served.Custom)
	if x.mapping == nil && served.Syncing && strings.Contains(x.route.Group, ".") {
		return apierrors.NewServiceUnavailable("the server has not read the definitions of custom resources yet")
	}
	return nil
}

// discover requests the server's release and custom resources. If path is not empty, the server first authorizes a GET
// of that path.
func (x *exchange) discover(path string) (*api.Response, error) {
	resp, err := x.do(&api.Request{Verb: api.Get, Path: path, Discover: true})
	if err == nil {
		x.release = resp.Release
	}
	return resp, err
}

// setCredentials sets the identity of a request: the client's bearer token if it sent one, and otherwise the
// administrator in the machine's kubeconfig.
func (x *exchange) setCredentials(r *api.Request) error {
	config, err := controlplane.ReadKubeconfig(x.Process, program.Home+"/.kube/config")
	if err != nil {
		return apierrors.NewUnauthorized(fmt.Sprintf("ksim takes you for the administrator of %s, but: %v",
			x.Process.Machine().Name, err))
	}
	header := x.call.Header
	r.User = config.User
	r.Groups = config.Groups
	r.Token = config.Token
	r.CertExpiry = config.Expires
	if scheme, token, _ := strings.Cut(header.Get("Authorization"), " "); strings.EqualFold(scheme, "bearer") {
		r.User = ""
		r.Groups = nil
		r.Token = strings.TrimSpace(token)
		r.CertExpiry = 0
	}
	r.TrustedCA = config.Authority
	r.Machine = x.Process.Machine().Name
	r.External = true
	r.UserAgent = header.Get("User-Agent")
	if r.UserAgent == "" {
		r.UserAgent = x.call.Client()
	}
	r.Impersonate, err = parseImpersonation(header)
	return err
}

// parseImpersonation returns the user that the client wants to impersonate, or nil if there is none.
func parseImpersonation(header gateway.Header) (*api.Impersonation, error) {
	as := &api.Impersonation{User: header.Get("Impersonate-User"), Groups: header["Impersonate-Group"],
		UID: header.Get("Impersonate-Uid"), Extra: map[string][]string{}}
	for name, values := range header { // any order: the loop only fills a map
		if key, ok := strings.CutPrefix(strings.ToLower(name), "impersonate-extra-"); ok {
			plain, _ := url.PathUnescape(key) // a malformed key is kept unchanged
			as.Extra[cmp.Or(plain, key)] = values
		}
	}
	switch {
	case as.User != "":
		return as, nil
	case len(as.Groups) > 0 || as.UID != "" || len(as.Extra) > 0:
		return nil, apierrors.NewBadRequest(fmt.Sprintf("requested %v without impersonating a user", as.Groups))
	}
	return nil, nil
}

// do sends a request to the API server and waits for the response. It collects the response's warnings.
func (x *exchange) do(r *api.Request) (*api.Response, error) {
	if err := x.setCredentials(r); err != nil {
		return nil, err
	}
	answered := sim.NewFuture[any]()
	defer x.transport.Start(x.Address, r, sim.Forever, answered.Resolve).Cancel()
	answer, err := answered.Await(x.p, sim.Forever)
	if err != nil {
		return nil, err
	}
	resp, ok := answer.(*api.Response)
	// a load balancer forwarded the request to something other than an API server
	if !ok || r.Discover && resp.Release == nil && r.Path == "" {
		return nil, apierrors.NewServiceUnavailable(x.Address + " is not an API server")
	}
	x.warn(resp.Warnings...)
	if r.Resource == nil && resp.Status == 403 {
		return nil, apierrors.NewForbidden(x.route.GroupResource(), x.route.Name,
			errors.New(strings.TrimPrefix(resp.Body, "forbidden: ")))
	}
	return resp, nil
}

// recordChange emits a trace event for a mutating request and makes it the cause of what follows.
func (x *exchange) recordChange() {
	r := x.request
	if r.Verb == api.Get || r.Verb == api.List || r.DryRun || r.Resource.Review {
		return
	}
	name := r.Name
	if name == "" && r.Object != nil {
		name = r.Object.GetGenerateName()
	}
	text := string(r.Verb) + " " + strings.TrimSuffix(api.ResourceEventName(r.Resource, r.Namespace, name), "/")
	if r.Subresource != "" {
		text += " (" + r.Subresource + ")"
	}
	x.call.RecordChange(text)
}

// warnIfDeprecated adds a warning if the request uses a deprecated API version.
func (x *exchange) warnIfDeprecated() {
	gvk := x.mapping.GVK
	switch v := x.mapping.Resource.Version; {
	case v == nil:
		x.warn(warnings.ForVersion(x.release.Minor, gvk.GroupVersion().String(), gvk.Kind))
	case v.Deprecated && v.DeprecationWarning != nil:
		x.warn(*v.DeprecationWarning)
	case v.Deprecated:
		x.warn(fmt.Sprintf("%s %s is deprecated", gvk.GroupVersion(), gvk.Kind))
	}
}

// Package kubeapi speaks the HTTP of the Kubernetes API for real clients.
//
// It models the handlers of an API server (apiserver pkg/endpoints, v0.36): it turns a URL, headers and a body into an
// api.Request, sends that over the client's simulated connection, and writes the answer in the form that the client
// accepts. It leaves out CBOR and compression. It reads a request before the server has checked who sent it, so a
// malformed request gets 400 or 404 where a real server would first say 401 or 403.
//
// What always holds: all that it knows of the cluster comes from the API server that answers, never from the true
// state.
//
// Each call is a process. Start reading at exchange.serve.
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

// connection is a client's connection. It leads to one process of an API server for as long as it lasts.
type connection struct {
	*gateway.Connection
	registry  *containerd.Registry
	transport *hardware.Transport
	release   *api.Release // of that server; nil: it has not answered yet
}

// exchange is one request with its answer.
type exchange struct {
	*connection
	p        *sim.Proc
	call     *gateway.Call
	route    *route.Route
	mapping  *api.Mapping // the resource, in the version of the URL; nil: the path is not that of a resource
	request  *api.Request // of a resource
	format   format       // of the answer
	warnings []string     // for the answer's header
	begun    bool         // the header is sent
}

// Protocol returns the Kubernetes API of a cluster. Its answers warn about images that the cluster does not know.
func Protocol(registry *containerd.Registry) gateway.Protocol {
	return func(c *gateway.Connection) gateway.Handler { return newHandler(c, registry) }
}

// newHandler serves the Kubernetes API on one connection.
func newHandler(c *gateway.Connection, registry *containerd.Registry) gateway.Handler {
	conn := &connection{Connection: c, registry: registry,
		transport: hardware.NewTransport(c.Process, hardware.TransportConfig{Lost: c.Lost})}
	conn.transport.Adopt(c.Address, c.Conn)
	return func(p *sim.Proc, call *gateway.Call) error {
		x := &exchange{connection: conn, p: p, call: call, format: format{media: mediaJSON}}
		err := x.serve()
		if err == nil || x.begun || hardware.IsConnectionError(err) {
			return err
		}
		return x.fail(x.inGroup(err))
	}
}

// serve answers the call. An error that it returns before the answer has begun is sent as a Status.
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
	x.warnOfVersion()
	switch x.route.Subresource {
	case "log", "exec", "attach", "portforward":
		return x.serveStream()
	case "proxy":
		return x.passOn(x.request)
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
	x.noteChange()
	x.request.Managed = x.format.as != asTable || x.call.Method != "GET"
	resp, err := x.do(x.request)
	if err != nil {
		return err
	}
	if x.request.Verb == api.Create && resp.Object != nil {
		x.warn(x.registry.Warnings(resp.Object)...)
	}
	return x.answer(resp)
}

// resolve finds the resource that the URL names. It asks the server once for its release, and each time for its custom
// resources, which change.
func (x *exchange) resolve() error {
	if r := x.route; r.GroupResource() == (schema.GroupResource{Resource: "bindings"}) && r.Name == "" {
		r.Resource, r.Subresource = "pods", "binding" // the body names the pod
	}
	if x.release != nil {
		if x.mapping = x.route.Mapping(x.release, nil); x.mapping != nil {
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

// discover asks the server for its release and its custom resources. If there is a path, the server first checks that
// the client may get it.
func (x *exchange) discover(path string) (*api.Response, error) {
	resp, err := x.do(&api.Request{Verb: api.Get, Path: path, Discover: true})
	if err == nil {
		x.release = resp.Release
	}
	return resp, err
}

// identify says who sends a request: the administrator of the machine's kubeconfig, unless the client shows a token.
func (x *exchange) identify(r *api.Request) error {
	config, err := controlplane.ReadKubeconfig(x.Process, program.Home+"/.kube/config")
	if err != nil {
		return apierrors.NewUnauthorized(fmt.Sprintf("ksim takes you for the administrator of %s, but: %v",
			x.Process.Machine().Name, err))
	}
	header := x.call.Header
	r.User, r.Groups, r.Token, r.Expires = config.User, config.Groups, config.Token, config.Expires
	if scheme, token, _ := strings.Cut(header.Get("Authorization"), " "); strings.EqualFold(scheme, "bearer") {
		r.User, r.Groups, r.Token, r.Expires = "", nil, strings.TrimSpace(token), 0
	}
	r.Authority, r.Machine, r.Outside = config.Authority, x.Process.Machine().Name, true
	if r.UserAgent = header.Get("User-Agent"); r.UserAgent == "" {
		r.UserAgent = x.call.Client()
	}
	r.As, err = impersonation(header)
	return err
}

// impersonation returns the user that a client wants to be taken for, nil if there is none.
func impersonation(header gateway.Header) (*api.Impersonation, error) {
	as := &api.Impersonation{User: header.Get("Impersonate-User"), Groups: header["Impersonate-Group"],
		UID: header.Get("Impersonate-Uid"), Extra: map[string][]string{}}
	for name, values := range header { // any order: fills a map
		if key, ok := strings.CutPrefix(strings.ToLower(name), "impersonate-extra-"); ok {
			plain, _ := url.PathUnescape(key) // a malformed key is kept as it is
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

// do sends a request to the server and waits for the answer, whose warnings it keeps.
func (x *exchange) do(r *api.Request) (*api.Response, error) {
	if err := x.identify(r); err != nil {
		return nil, err
	}
	answered := sim.NewFuture[any]()
	defer x.transport.Start(x.Address, r, sim.Forever, answered.Resolve).Cancel()
	answer, err := answered.Await(x.p, sim.Forever)
	if err != nil {
		return nil, err
	}
	resp, ok := answer.(*api.Response)
	if !ok || r.Discover && resp.Release == nil && r.Path == "" { // a balancer leads to another program
		return nil, apierrors.NewServiceUnavailable(x.Address + " is not an API server")
	}
	x.warn(resp.Warnings...)
	if r.Resource == nil && resp.Status == 403 {
		return nil, apierrors.NewForbidden(x.route.GroupResource(), x.route.Name,
			errors.New(strings.TrimPrefix(resp.Body, "forbidden: ")))
	}
	return resp, nil
}

// noteChange puts a write into the trace, as the cause of all that follows.
func (x *exchange) noteChange() {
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
	x.call.Changes(text)
}

// warnOfVersion warns of a deprecated version of a kind.
func (x *exchange) warnOfVersion() {
	gvk := x.mapping.GVK
	switch v := x.mapping.Resource.Version; {
	case v == nil:
		x.warn(warnings.OfVersion(x.release.Minor, gvk.GroupVersion().String(), gvk.Kind))
	case v.Deprecated && v.DeprecationWarning != nil:
		x.warn(*v.DeprecationWarning)
	case v.Deprecated:
		x.warn(fmt.Sprintf("%s %s is deprecated", gvk.GroupVersion(), gvk.Kind))
	}
}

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
// Each call runs in its own process. Start reading at httpExchange.serve.
package kubeapi

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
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
	imageRegistry *containerd.ImageRegistry
	events        *eventCache // shared by all connections
	transport     *hardware.Transport
	release       *api.Release // the API server's release; nil until its first discovery response
}

// httpExchange holds the state of one HTTP request and its response.
type httpExchange struct {
	*connection
	proc                  *sim.Proc
	call                  *gateway.Call
	route                 *route.Route
	resourceMapping       *api.KindMapping // the resource in the URL's API version; nil for a non-resource path
	request               *api.Request     // the parsed request; nil for a non-resource path
	format                responseFormat   // the negotiated response format
	warnings              []string         // warnings to send in the response header
	headerSent            bool             // the response header has been sent
	orphanDependentsFalse bool             // a delete request has orphanDependents=false
}

// Protocol returns the gateway protocol for the Kubernetes API. Responses include warnings about images that are not in
// registry.
func Protocol(registry *containerd.ImageRegistry) gateway.ProtocolFunc {
	events := &eventCache{}
	return func(c *gateway.Connection) gateway.Handler { return newHandler(c, registry, events) }
}

// newHandler returns a handler that serves the Kubernetes API on one connection.
func newHandler(c *gateway.Connection, registry *containerd.ImageRegistry, events *eventCache) gateway.Handler {
	conn := &connection{Connection: c, imageRegistry: registry, events: events,
		transport: hardware.NewTransport(c.ClientProcess, hardware.TransportConfig{OnConnectionLost: c.NotifyLost})}
	conn.transport.AdoptConn(c.Address, c.SimulatedConn)
	return func(p *sim.Proc, call *gateway.Call) error {
		x := &httpExchange{connection: conn, proc: p, call: call, format: responseFormat{mediaType: mediaJSON}}
		err := x.serve()
		if err == nil || x.headerSent || hardware.IsConnectionError(err) {
			return err
		}
		return x.writeError(x.errorWithRequestedAPIGroup(err))
	}
}

// serve handles the call. An error returned before the response header is sent is reported to the client as a Status.
func (e *httpExchange) serve() (err error) {
	if e.route, err = route.Parse(e.call.Method, e.call.URL); err != nil {
		return err
	}
	if e.route.Resource == "" {
		return e.serveNonResourcePath()
	}
	if err := e.resolveResource(); err != nil {
		return err
	}
	if e.resourceMapping == nil {
		return e.serveNonResourcePath()
	}
	if e.request, err = e.route.Request(e.release, e.resourceMapping.Resource); err != nil {
		return err
	}
	if err := route.SetRequestVersion(e.request, e.resourceMapping); err != nil {
		return err
	}
	e.warnIfDeprecated()
	switch e.route.Subresource {
	case "log", "exec", "attach", "portforward":
		return e.serveStream()
	case "proxy":
		return e.relayTextResponse(e.request)
	}
	if err := e.negotiateResponseFormat(); err != nil {
		return err
	}
	if e.request.Verb == api.Watch {
		return e.serveWatch()
	}
	if err := e.readBody(); err != nil {
		return err
	}
	traceEvent := e.traceMutatingRequest()
	e.request.ManagedFields = e.format.convertToKind != kindTable || e.call.Method != "GET"
	resp, err := e.sendToAPIServer(e.request)
	if err != nil {
		e.call.TraceFailedRequest(traceEvent, err)
		return err
	}
	if resp.HasWrittenObject() {
		e.addWarnings(e.imageRegistry.SimulationWarningsFor(resp)...)
		if !e.request.DryRun {
			containerd.ReportUnsimulatedPrograms(e.ClientProcess.Machine(), resp)
		}
	}
	return e.writeResponse(resp)
}

// resolveResource looks up the resource that the URL refers to. The server's release is fetched only once, but custom resources
// can change and are fetched every time.
func (e *httpExchange) resolveResource() error {
	if r := e.route; r.GroupResource() == (schema.GroupResource{Resource: "bindings"}) && r.Name == "" {
		r.Resource, r.Subresource = "pods", "binding" // the pod's name is in the body
	}
	if e.release != nil {
		e.resourceMapping = e.route.KindMapping(e.release, nil)
		if e.resourceMapping != nil {
			return nil
		}
	}
	served, err := e.fetchDiscovery("")
	if err != nil {
		return err
	}
	e.resourceMapping = e.route.KindMapping(e.release, served.CustomResources)
	if e.resourceMapping == nil && served.CRDsNotSynced && strings.Contains(e.route.Group, ".") {
		return apierrors.NewServiceUnavailable("the server has not read the definitions of custom resources yet")
	}
	return nil
}

// fetchDiscovery requests the server's release and custom resources. If path is not empty, the server first authorizes a GET
// of that path.
func (e *httpExchange) fetchDiscovery(path string) (*api.Response, error) {
	resp, err := e.sendToAPIServer(&api.Request{Verb: api.Get, Path: path, IsDiscovery: true})
	if err == nil {
		e.release = resp.Release
	}
	return resp, err
}

// setCredentials sets the identity of a request: the client's bearer token if it sent one, and otherwise the
// administrator in the machine's kubeconfig.
func (e *httpExchange) setCredentials(r *api.Request) error {
	config, err := controlplane.ReadKubeconfig(e.ClientProcess, program.HomeDir+"/.kube/config")
	if err != nil {
		return apierrors.NewUnauthorized(fmt.Sprintf("ksim takes you for the administrator of %s, but: %v",
			e.ClientProcess.Machine().Name, err))
	}
	header := e.call.Header
	r.User = config.User
	r.Groups = config.Groups
	r.Token = config.Token
	r.TLS = config.TLS.To(e.ClientProcess.Machine(), config.Server)
	if scheme, token, _ := strings.Cut(header.Get("Authorization"), " "); strings.EqualFold(scheme, "bearer") {
		r.User = ""
		r.Groups = nil
		r.Token = strings.TrimSpace(token)
		if r.TLS != nil {
			r.TLS.Chain = nil
		}
	}
	r.Machine = e.ClientProcess.Machine().Name
	r.FromRealClient = true
	r.UserAgent = header.Get("User-Agent")
	if r.UserAgent == "" {
		r.UserAgent = e.call.ClientProgramName()
	}
	r.Impersonate, err = parseImpersonation(header)
	return err
}

// parseImpersonation returns the user that the client wants to impersonate, or nil if there is none.
func parseImpersonation(header gateway.Header) (*api.Impersonation, error) {
	as := &api.Impersonation{User: header.Get("Impersonate-User"), Groups: header["Impersonate-Group"],
		UID: header.Get("Impersonate-Uid"), Extra: map[string][]string{}}
	for _, name := range slices.Sorted(maps.Keys(header)) {
		if key, ok := strings.CutPrefix(strings.ToLower(name), "impersonate-extra-"); ok {
			plain, _ := url.PathUnescape(key) // a malformed key is kept unchanged
			key = cmp.Or(plain, key)
			as.Extra[key] = append(as.Extra[key], header[name]...)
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

// sendToAPIServer sends a request to the API server and waits for the response. It collects the response's warnings.
func (e *httpExchange) sendToAPIServer(r *api.Request) (*api.Response, error) {
	if err := e.setCredentials(r); err != nil {
		return nil, err
	}
	answered := sim.NewFuture[any]()
	defer e.transport.Start(e.Address, r, sim.NoTimeout, answered.Resolve).Cancel()
	answer, err := answered.Await(e.proc, sim.NoTimeout)
	if err != nil {
		return nil, err
	}
	resp, ok := answer.(*api.Response)
	// a load balancer forwarded the request to something other than an API server
	if !ok || r.IsDiscovery && resp.Release == nil && r.Path == "" {
		return nil, apierrors.NewServiceUnavailable(e.Address + " is not an API server")
	}
	e.addWarnings(resp.Warnings...)
	if r.Resource == nil && resp.Status == 403 {
		return nil, apierrors.NewForbidden(e.route.GroupResource(), e.route.Name,
			errors.New(strings.TrimPrefix(resp.Body, "forbidden: ")))
	}
	return resp, nil
}

// traceMutatingRequest emits a trace event for a mutating request and makes it the cause of what follows. It returns the event, or 0
// for a request that changes nothing.
func (e *httpExchange) traceMutatingRequest() sim.EventID {
	r := e.request
	if r.Verb == api.Get || r.Verb == api.List || r.DryRun || r.Resource.IsReviewKind {
		return 0
	}
	name := r.Name
	if name == "" && r.Object != nil {
		name = r.Object.GetGenerateName()
	}
	text := string(r.Verb) + " " + strings.TrimSuffix(api.TraceNameForResource(r.Resource, r.Namespace, name), "/")
	if r.Subresource != "" {
		text += " (" + r.Subresource + ")"
	}
	return e.call.TraceMutatingRequest(text)
}

// warnIfDeprecated adds a warning if the request uses a deprecated API version.
func (e *httpExchange) warnIfDeprecated() {
	gvk := e.resourceMapping.GVK
	switch v := e.resourceMapping.Resource.Version; {
	case v == nil:
		e.addWarnings(warnings.ForVersion(e.release, gvk.GroupVersion().String(), gvk.Kind))
	case v.Deprecated && v.DeprecationWarning != nil:
		e.addWarnings(*v.DeprecationWarning)
	case v.Deprecated:
		e.addWarnings(fmt.Sprintf("%s %s is deprecated", gvk.GroupVersion(), gvk.Kind))
	}
}

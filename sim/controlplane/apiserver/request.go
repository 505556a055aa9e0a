package apiserver

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/discovery"
	"ksim/sim/api/warnings"
	"ksim/sim/hardware"
)

// mutatingRequestTimeout caps the timeout of writes below --request-timeout (apiserver pkg/endpoints/handlers/create.go
// requestTimeoutUpperBound, v0.36).
const mutatingRequestTimeout = 34 * time.Second

// handshakeTimeout is client-go's TLS handshake timeout (transport/cache.go, v0.36).
const handshakeTimeout = 10 * time.Second

var errHandshake = errors.New("net/http: TLS handshake timeout")

// request is the server-side state of an API request in progress.
type request struct {
	*api.Request
	clientCall              *hardware.Call // nil for the server's own loopback requests
	server                  *Server
	cache                   *watchCache // the resource's watch cache, or nil if it has none
	etcdClient              etcdClient  // the resource's etcd client
	deadline                sim.Time
	isMutating              bool
	headersSent             bool // the client has been notified that its watch is open
	warnings                []string
	traceCause              sim.EventID // the request's trace cause, which is restored after each wait for etcd
	isPartOfCollection      bool        // the request deletes one item for a deletecollection request
	definitionIsTerminating bool        // the request is for a custom resource whose definition is being deleted
	failureCause            sim.EventID // the trace event that caused an etcd or webhook failure

	allocatedClusterIP string // the cluster IP that this request has allocated, if any
}

// handle is the entry point for every request.
func (s *Server) handle(call *hardware.Call) {
	if !s.serving {
		s.deferUntilServing(call)
		return
	}
	r, ok := call.Request.(*api.Request)
	if !ok {
		call.Fail(apierrors.NewBadRequest("not a request of the Kubernetes API"))
		return
	}
	r, err := s.checkCertificates(call, r)
	if err != nil {
		call.Fail(err)
		return
	}
	if !s.options.anonymousAuth && isAnonymous(r) {
		call.Fail(apierrors.NewUnauthorized("Unauthorized"))
		return
	}
	if r.IsDiscovery && r.Path == "" {
		s.replyWithDiscoveryInfo(call)
		return
	}
	if err := s.authorizeDuringStartup(r); err != nil {
		replyForbidden(call, r, err)
		return
	}
	if r.Token != "" {
		s.scope.GoInline("authenticate", func(p *sim.Proc) {
			if own, err := s.authenticate(p, r); err != nil {
				call.Fail(err)
			} else {
				s.authorizeAndDispatch(call, own)
			}
		})
		return
	}
	s.authorizeAndDispatch(call, r)
}

// replyForbidden responds to a request with 403 Forbidden.
func replyForbidden(call *hardware.Call, r *api.Request, why error) {
	if r.Resource == nil {
		call.Reply(&api.Response{Status: 403, Body: why.Error()})
		return
	}
	call.Fail(apierrors.NewForbidden(r.Resource.GroupResource(), rbacActionOf(r).name, why))
}

// dispatch routes an authorized request to its handler.
func (s *Server) dispatch(call *hardware.Call, r *api.Request) {
	if r.IsDiscovery {
		s.replyWithDiscoveryInfo(call)
		return
	}
	if r.Resource == nil {
		s.serveNonResourceURL(call, r)
		return
	}
	if r.Resource.IsReviewKind {
		s.scope.GoInline("request", func(p *sim.Proc) {
			if answer, err := s.serveReviewRequest(p, r); err != nil {
				call.Fail(err)
			} else {
				call.Reply(&api.Response{Status: 201, Object: answer, Release: s.release})
			}
		})
		return
	}
	if r.Resource == api.ComponentStatuses {
		s.scope.GoInline("request", func(p *sim.Proc) { s.serveComponentStatuses(p, call, r) })
		return
	}
	if s.registryOf(r.Resource) == nil {
		call.Fail(newResourceNotServedError(r))
		return
	}
	s.noteRealOperator(r)
	if needsWatchCacheOnDemand(r) {
		s.serveWithInformersOnDemand(call, r)
		return
	}
	s.serveResource(call, r)
}

// newResourceNotServedError returns the error for a request whose resource, or whose version of it, the server does not know.
func newResourceNotServedError(r *api.Request) error {
	return apierrors.NewGenericServerResponse(404, string(r.Verb), r.Resource.GroupResource(), r.Name, "", 0, true)
}

// serveResource handles a request for a stored resource.
func (s *Server) serveResource(call *hardware.Call, r *api.Request) {
	q := s.newRequest(r)
	q.clientCall = call
	if err := q.validateRequest(); err != nil {
		call.Fail(err)
		return
	}
	switch {
	case r.Verb == api.Watch && r.SendInitialEvents:
		s.scope.GoInline("watch", q.watchList)
	case r.Verb == api.Watch:
		q.watch(call)
	case q.isListableWithoutWaiting():
		q.respond(func(*sim.Proc) (*api.Response, error) { return q.listCached() }, nil)
	default:
		s.scope.GoTaskInline("request", q)
	}
}

// deferUntilServing holds a request that arrives after the port is open but before the server completes TLS handshakes.
// Go clients abandon a handshake after ten seconds; that timeout is applied here because simulated connections have no
// handshake.
func (s *Server) deferUntilServing(call *hardware.Call) {
	s.callsAwaitingStartup = append(s.callsAwaitingStartup, call)
	if r, ok := call.Request.(*api.Request); !ok || r.Resource == nil { // probes have their own timeouts
		return
	}
	s.scope.After(handshakeTimeout, "TLS handshake", func() {
		if !s.serving {
			call.Fail(errHandshake)
		}
	})
}

func (s *Server) newRequest(r *api.Request) *request {
	g := s.registryOf(r.Resource)
	q := &request{Request: r, server: s, cache: g.cache, etcdClient: g.client, traceCause: s.kernel.Cause()}
	limit := s.options.requestTimeout
	if r.SendInitialEvents { // a streaming list has the timeout of a watch
		limit = time.Duration(cmp.Or(r.TimeoutSeconds, int64(s.options.minRequestTimeout))) * time.Second
	}
	switch r.Verb {
	case api.Create, api.Update, api.Patch, api.Delete, api.DeleteCollection:
		q.isMutating = true
		limit = min(limit, mutatingRequestTimeout)
	}
	if r.Timeout > 0 { // client-go sends its timeout to the server as ?timeout=
		limit = min(limit, r.Timeout)
	}
	q.deadline = s.kernel.Now().Add(limit)
	return q
}

// Run handles a request that may need to block.
func (q *request) Run(p *sim.Proc) { q.respond(q.execute, p) }

// respond runs a verb handler and sends its result to the client. It then releases the call, which must not be used
// afterward.
func (q *request) respond(verb func(*sim.Proc) (*api.Response, error), p *sim.Proc) {
	countsAsInflight := !q.SendInitialEvents && !q.IsLongRunning() // shutdown does not wait for watches and streams
	if countsAsInflight {
		q.server.requestStarted()
	}
	resp, err := verb(p)
	if countsAsInflight {
		q.server.requestFinished()
	}
	if err != nil {
		q.server.kernel.SetCause(cmp.Or(q.failureCause, q.traceCause))
		q.clientCall.Fail(err)
	} else {
		if q.Resource == api.Endpoints {
			if deprecated := warnings.ForVersion(q.server.release, "v1", "Endpoints"); deprecated != "" {
				q.warnings = append([]string{deprecated}, q.warnings...)
			}
		}
		if q.ManagedFields {
			q.addManagedFields(resp)
		}
		resp.Warnings, resp.Release = q.warnings, q.server.release
		q.server.addTableIfRequested(q.Request, resp)
		q.clientCall.Reply(resp)
	}
	q.clientCall.Recycle()
}

// validateRequest rejects a request with an unknown subresource, a missing namespace or body, or an invalid patch.
func (q *request) validateRequest() error {
	// Do not check subresources against the client's copy of a CRD, which may be outdated. serveRareOrCustomResource checks them against the
	// server's copy.
	hasClientsCRD := q.Resource.Definition != nil && q.Resource.Validator == nil
	switch {
	case !q.Resource.HasSubresource(q.Subresource) && !hasClientsCRD, q.Subresource != "" && !servedSubresources[q.Subresource],
		q.Subresource != "" && !discovery.HasSubresource(q.Subresource, q.server.release.Minor):
		return apierrors.NewGenericServerResponse(404, string(q.Verb), q.Resource.GroupResource(), q.Name, "", 0, false)
	case !q.Resource.Namespaced:
		q.Namespace = ""
	case q.Namespace == "" && (q.Name != "" || q.Verb == api.Create):
		return apierrors.NewBadRequest("an empty namespace may not be set during creation")
	}
	if q.Object == nil && (q.Verb == api.Create || q.Verb == api.Update) {
		return apierrors.NewBadRequest("no body")
	}
	if q.Verb == api.Patch {
		return q.checkPatch()
	}
	return q.checkSelectorsOfRelease()
}

// servedSubresources is the set of subresources that ksim implements.
var servedSubresources = map[string]bool{"status": true, "binding": true, "eviction": true, "scale": true, "finalize": true,
	"approval": true, "resize": true, "ephemeralcontainers": true, "log": true, "exec": true, "attach": true,
	"portforward": true, "token": true, "proxy": true}

// execute executes a request that may block.
func (q *request) execute(p *sim.Proc) (*api.Response, error) {
	if err := q.decodeUserObject(); err != nil {
		return nil, err
	}
	if err := q.callWebhooks(p); err != nil {
		return nil, err
	}
	if q.Resource.NoWatchCache {
		return q.serveRareOrCustomResource(p)
	}
	return q.dispatchVerb(p)
}

func (q *request) dispatchVerb(p *sim.Proc) (*api.Response, error) {
	switch q.Verb {
	case api.Get:
		if q.Subresource == "log" || q.UpgradesConnection() {
			return q.proxyToKubelet(p)
		}
		if q.Subresource == "proxy" {
			return q.proxy(p)
		}
		return q.get(p)
	case api.List:
		return q.list(p)
	case api.Create:
		if q.Subresource != "" { // without a subresource, admitCreate runs this check
			if err := q.admitNamespace(p); err != nil {
				return nil, err
			}
		}
		switch q.Subresource {
		case "binding":
			return q.bindPod(p)
		case "eviction":
			return q.evict(p)
		case "token":
			return q.createToken(p)
		case "":
			return q.createObject(p)
		}
	case api.Update, api.Patch:
		switch q.Subresource {
		case "scale":
			return q.updateScale(p)
		case "finalize":
			return q.finalizeNamespace(p)
		}
		if q.isApply() && q.Subresource == "" {
			return q.applyPatch(p)
		}
		if q.Verb == api.Update && q.Subresource == "" && isFromExternalClient(q.Request) {
			return q.updateOrCreate(p)
		}
		return q.updateObject(p)
	case api.Delete:
		return q.deleteObject(p)
	case api.DeleteCollection:
		return q.deleteCollection(p)
	}
	return nil, apierrors.NewMethodNotSupported(q.Resource.GroupResource(), string(q.Verb))
}

// requesterComponentName returns the requester's name for the trace, which is the program name in its User-Agent.
func (q *request) requesterComponentName() string {
	name, _, _ := strings.Cut(q.UserAgent, "/")
	if name == "" {
		return componentName
	}
	return name
}

// traceLevel returns the trace level of a write. Heartbeats, lock renewals and probe writes are routine.
func (q *request) traceLevel(obj, old api.Object) sim.Level {
	switch q.Resource {
	case api.Endpoints:
		if old != nil && isLockRenewal(obj, old) {
			return sim.LevelRoutine
		}
	case api.ConfigMaps:
		if old != nil && q.requesterComponentName() == "probe" {
			return sim.LevelRoutine
		}
	case api.Leases:
		if old != nil && !leaseHolderChanged(obj, old) {
			return sim.LevelRoutine
		}
	case api.Nodes:
		if q.Subresource == "status" && old != nil && isNodeHeartbeatUpdate(obj.(*corev1.Node), old.(*corev1.Node)) {
			return sim.LevelRoutine
		}
	}
	return sim.LevelDetail
}

// leaderAnnotation holds the leader election record on Endpoints and ConfigMap locks (client-go
// tools/leaderelection/resourcelock, up to v0.23).
const leaderAnnotation = "control-plane.alpha.kubernetes.io/leader"

// isLockRenewal reports whether a write to an Endpoints object renews a leader election lock without changing its
// holder.
func isLockRenewal(obj, old api.Object) bool {
	record, was := obj.GetAnnotations()[leaderAnnotation], old.GetAnnotations()[leaderAnnotation]
	return record != was && lockHolder(record) == lockHolder(was)
}

// lockHolder extracts holderIdentity from a leader election record, where client-go writes it first.
func lockHolder(record string) string {
	_, rest, _ := strings.Cut(record, `"holderIdentity":"`)
	holder, _, _ := strings.Cut(rest, `"`)
	return holder
}

// isNodeHeartbeatUpdate reports whether a Node status update changes nothing but heartbeat times.
func isNodeHeartbeatUpdate(obj, old *corev1.Node) bool {
	if len(obj.Status.Conditions) != len(old.Status.Conditions) || len(obj.Status.Images) != len(old.Status.Images) ||
		len(obj.Status.Addresses) != len(old.Status.Addresses) || obj.Status.NodeInfo != old.Status.NodeInfo {
		return false
	}
	for i := range obj.Status.Conditions {
		a, b := &obj.Status.Conditions[i], &old.Status.Conditions[i]
		if a.Type != b.Type || a.Status != b.Status || a.Reason != b.Reason {
			return false
		}
	}
	return true
}

// isAnonymous reports whether a request has no credentials, as is the case for health probes.
func isAnonymous(r *api.Request) bool {
	return r.Token == "" && (r.User == "" || r.User == anonymousUser && (r.Impersonate == nil || r.Impersonate.User == anonymousUser))
}

// authorizeDuringStartup returns a 403 error while the RBAC authorizer has not yet synced its roles. It exempts those
// who need no roles: the API server itself, kubelets (through the Node authorizer) and system:masters (apiserver
// pkg/authorization/authorizerfactory NewPrivilegedGroups), which included kubeadm's admin.conf before v1.29.
func (s *Server) authorizeDuringStartup(r *api.Request) error {
	if s.rbacSynced || r.User == loopbackUser || s.nodeAuthorizerEnabled && strings.HasPrefix(r.User, nodeUserPrefix) {
		return nil
	}
	if slices.Contains(userOf(r, s.release).Groups, mastersGroup) {
		return nil
	}
	user := r.User
	if user == "" {
		user = "system:anonymous"
	}
	return rbacActionOf(r).forbiddenError(user, nil)
}

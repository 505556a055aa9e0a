package apiserver

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/warnings"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// mutatingTimeout caps the timeout of writes below --request-timeout (apiserver pkg/endpoints/handlers/create.go
// requestTimeoutUpperBound, v0.36).
const mutatingTimeout = 34 * time.Second

// handshakeTimeout is client-go's TLS handshake timeout (transport/cache.go, v0.36).
const handshakeTimeout = 10 * time.Second

var errHandshake = errors.New("net/http: TLS handshake timeout")

// errUnknownAuthority is returned to a client that trusts a different CA than the one that signed the server's
// certificate, such as that of an earlier cluster on the same machines.
var errUnknownAuthority = errors.New("tls: failed to verify certificate: x509: certificate signed by unknown authority")

// request is the server-side state of an API request in progress.
type request struct {
	*api.Request
	call     *hardware.Call // nil for the server's own loopback requests
	server   *Server
	cache    *watchCache // the resource's watch cache, or nil if it has none
	client   etcdClient  // the resource's etcd client
	deadline sim.Time
	mutating bool
	accepted bool // the client has been notified that its watch is open
	warnings []string
	cause    sim.EventID // the request's trace cause, which is restored after each wait for etcd
	failedBy sim.EventID // the trace event that caused an etcd or webhook failure
}

// handle is the entry point for every request.
func (s *Server) handle(call *hardware.Call) {
	if !s.serving {
		s.hold(call)
		return
	}
	r, ok := call.Request.(*api.Request)
	if !ok {
		call.Fail(apierrors.NewBadRequest("not a request of the Kubernetes API"))
		return
	}
	if r.Authority != "" && r.Authority != controlplane.AnyAuthority && r.Authority != s.authority {
		call.Fail(errUnknownAuthority)
		return
	}
	if err := s.checkDates(call, r); err != nil {
		call.Fail(err)
		return
	}
	if !s.options.anonymousAuth && isAnonymous(r) {
		call.Fail(apierrors.NewUnauthorized("Unauthorized"))
		return
	}
	if r.Discover && r.Path == "" {
		s.discover(call)
		return
	}
	if err := s.authorize(r); err != nil {
		refuse(call, r, err)
		return
	}
	if r.Token != "" {
		s.scope.Begin("authenticate", func(p *sim.Proc) {
			if own, err := s.authenticate(p, r); err != nil {
				call.Fail(err)
			} else {
				s.admit(call, own)
			}
		})
		return
	}
	s.admit(call, r)
}

// authorizeAndDispatch authorizes an authenticated request and dispatches it if it is allowed.
func (s *Server) admit(call *hardware.Call, r *api.Request) {
	if s.roles && s.adminUnbound(r) {
		refuse(call, r, actionOf(r).refusal(r.User, nil))
		return
	}
	if who, held := subjectOf(r); held && s.roles {
		s.scope.Begin("authorize", func(p *sim.Proc) {
			a := actionOf(r)
			if allowed, err := s.may(p, who, a); !allowed {
				refuse(call, r, a.refusal(who.name, err))
				return
			}
			s.dispatch(call, r)
		})
		return
	}
	s.dispatch(call, r)
}

// checkCertValidity returns an error if a certificate involved in a request is expired or not yet valid. The client
// checks the server's certificate against its own clock when it connects. The server checks the client's certificate
// and CA against its clock on every request (apiserver pkg/authentication/request/x509).
func (s *Server) checkDates(call *hardware.Call, r *api.Request) error {
	if r.Authority == "" { // loopback requests and probes do not verify certificates
		return nil
	}
	if err := call.Handshake(func() error { return s.verifiedBy(r.Machine) }); err != nil {
		return fmt.Errorf("tls: failed to verify certificate: %w", err)
	}
	if now := s.process.Machine().Clock().Now(); r.Expires != 0 && (now.Unix() > r.Expires || s.ca.Check(now) != nil) {
		return apierrors.NewUnauthorized("Unauthorized")
	}
	return nil
}

// verifyServingCert returns the error with which a client on the given machine rejects the server's certificate, or
// nil.
func (s *Server) verifiedBy(machine string) error {
	client := s.process.Machine().Datacenter().Sender(machine)
	if client == nil {
		return nil
	}
	now := client.Clock().Now()
	if s.certificate.Check(now) == nil {
		return nil
	}
	if s.release.Minor >= 17 { // since v1.17 the server reloads its certificate every minute (apiserver pkg/server/dynamiccertificates)
		s.readCertificate()
	}
	s.noteExpiry(s.certificate.Expired(now))
	return s.certificate.Check(now)
}

// setCertExpired records whether clients reject the server's certificate as expired.
func (s *Server) noteExpiry(now bool) {
	if s.refused == now {
		return
	}
	s.refused = now
	if now {
		s.scope.Emit(sim.Event{Level: sim.Story, Reason: "CertificateExpired", Object: "machine/" + s.machineName,
			Message: "the certificate of the API server has expired: clients refuse to connect"})
	}
	s.process.Changed()
}

// readCertificate loads the server's serving certificate from disk.
func (s *Server) readCertificate() {
	text, err := s.process.ReadFile(s.options.tlsCertFile)
	if err != nil {
		return // without --tls-cert-file, the server uses a self-signed certificate
	}
	s.certificate, _ = hardware.ParseCertificate(text) // an unparsable certificate has no dates and is treated as always valid
}

// replyForbidden responds to a request with 403 Forbidden.
func refuse(call *hardware.Call, r *api.Request, why error) {
	if r.Resource == nil {
		call.Reply(&api.Response{Status: 403, Body: why.Error()})
		return
	}
	call.Fail(apierrors.NewForbidden(r.Resource.GroupResource(), actionOf(r).name, why))
}

// dispatch routes an authorized request to its handler.
func (s *Server) dispatch(call *hardware.Call, r *api.Request) {
	if r.Discover {
		s.discover(call)
		return
	}
	if r.Resource == nil {
		s.handlePath(call, r)
		return
	}
	if r.Resource.Review {
		s.scope.Begin("request", func(p *sim.Proc) {
			if answer, err := s.review(p, r); err != nil {
				call.Fail(err)
			} else {
				call.Reply(&api.Response{Status: 201, Object: answer, Release: s.release})
			}
		})
		return
	}
	if r.Resource == api.ComponentStatuses {
		s.scope.Begin("request", func(p *sim.Proc) { s.answerComponentStatuses(p, call, r) })
		return
	}
	if s.registryOf(r.Resource) == nil {
		call.Fail(apierrors.NewGenericServerResponse(404, string(r.Verb), r.Resource.GroupResource(), r.Name, "", 0, true))
		return
	}
	if r.Outside && r.Resource.Definition != nil && s.options.watchCache {
		s.whenCached(r.Resource, func() { s.work(call, r) })
		return
	}
	s.work(call, r)
}

// serveResource handles a request for a stored resource.
func (s *Server) work(call *hardware.Call, r *api.Request) {
	q := s.newRequest(r)
	q.call = call
	if err := q.check(); err != nil {
		call.Fail(err)
		return
	}
	switch {
	case r.Verb == api.Watch && r.SendInitialEvents:
		s.scope.Begin("watch", q.watchList)
	case r.Verb == api.Watch:
		q.watch(call)
	case q.fromCacheAtOnce():
		q.answer(func(*sim.Proc) (*api.Response, error) { return q.listCached() }, nil)
	default:
		s.scope.BeginRun("request", q)
	}
}

// deferUntilServing holds a request that arrives after the port is open but before the server completes TLS handshakes.
// Go clients abandon a handshake after ten seconds; that timeout is applied here because simulated connections have no
// handshake.
func (s *Server) hold(call *hardware.Call) {
	s.held = append(s.held, call)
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
	q := &request{Request: r, server: s, cache: g.cache, client: g.client, cause: s.kernel.Cause()}
	limit := s.options.requestTimeout
	if r.SendInitialEvents { // a streaming list has the timeout of a watch
		limit = time.Duration(cmp.Or(r.TimeoutSeconds, int64(s.options.minRequestTimeout))) * time.Second
	}
	switch r.Verb {
	case api.Create, api.Update, api.Patch, api.Delete, api.DeleteCollection:
		q.mutating = true
		limit = min(limit, mutatingTimeout)
	}
	if r.Within > 0 { // client-go sends its timeout to the server as ?timeout=
		limit = min(limit, r.Within)
	}
	q.deadline = s.kernel.Now().Add(limit)
	return q
}

// Run handles a request that may need to block.
func (q *request) Run(p *sim.Proc) { q.answer(q.do, p) }

// respond runs a verb handler and sends its result to the client. It then releases the call, which must not be used
// afterward.
func (q *request) answer(verb func(*sim.Proc) (*api.Response, error), p *sim.Proc) {
	waitedFor := !q.SendInitialEvents && !q.Streams // shutdown does not wait for watches and streams
	if waitedFor {
		q.server.began()
	}
	resp, err := verb(p)
	if waitedFor {
		q.server.ended()
	}
	if err != nil {
		q.server.kernel.Because(cmp.Or(q.failedBy, q.cause))
		q.call.Fail(err)
	} else {
		if q.Resource == api.Endpoints {
			if deprecated := warnings.OfVersion(q.server.release.Minor, "v1", "Endpoints"); deprecated != "" {
				q.warnings = append([]string{deprecated}, q.warnings...)
			}
		}
		if q.Managed {
			q.showOwners(resp)
		}
		resp.Warnings, resp.Release = q.warnings, q.server.release
		q.server.addTable(q.Request, resp)
		q.call.Reply(resp)
	}
	q.call.Release()
}

// validateRequest rejects a request with an unknown subresource, a missing namespace or body, or an invalid patch.
func (q *request) check() error {
	switch {
	case !q.Resource.HasSub(q.Subresource), q.Subresource != "" && !served[q.Subresource],
		q.Subresource == "ephemeralcontainers" && q.server.release.Minor < 23: // the EphemeralContainers feature gate is off before v1.23
		return apierrors.NewGenericServerResponse(404, string(q.Verb), q.Resource.GroupResource(), q.Name, "", 0, true)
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
	return nil
}

// servedSubresources is the set of subresources that ksim implements.
var served = map[string]bool{"status": true, "binding": true, "eviction": true, "scale": true, "finalize": true,
	"approval": true, "resize": true, "ephemeralcontainers": true, "log": true, "exec": true, "attach": true,
	"portforward": true, "token": true, "proxy": true}

// do executes a request that may block.
func (q *request) do(p *sim.Proc) (*api.Response, error) {
	if err := q.askWebhooks(p); err != nil {
		return nil, err
	}
	if q.Resource.Rare {
		return q.doRare(p)
	}
	return q.doVerb(p)
}

func (q *request) doVerb(p *sim.Proc) (*api.Response, error) {
	switch q.Verb {
	case api.Get:
		if q.Subresource == "log" || connects(q.Subresource) {
			return q.passOn(p)
		}
		if q.Subresource == "proxy" {
			return q.proxy(p)
		}
		return q.get(p)
	case api.List:
		return q.list(p)
	case api.Create:
		switch q.Subresource {
		case "binding":
			return q.bind(p)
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
		if q.applies() && q.Subresource == "" {
			return q.applyPatch(p)
		}
		if q.Verb == api.Update && q.Subresource == "" && q.Outside {
			return q.put(p)
		}
		return q.updateObject(p)
	case api.Delete:
		return q.deleteObject(p)
	case api.DeleteCollection:
		return q.deleteCollection(p)
	}
	return nil, apierrors.NewMethodNotSupported(q.Resource.GroupResource(), string(q.Verb))
}

// component returns the requester's name for the trace, which is the program name in its User-Agent.
func (q *request) component() string {
	name, _, _ := strings.Cut(q.UserAgent, "/")
	if name == "" {
		return componentName
	}
	return name
}

// traceLevel returns the trace level of a write. Heartbeats, lock renewals and probe writes are routine.
func (q *request) levelOf(obj, old api.Object) sim.Level {
	switch q.Resource {
	case api.Endpoints:
		if old != nil && renewsLock(obj, old) {
			return sim.Routine
		}
	case api.ConfigMaps:
		if old != nil && q.component() == "probe" {
			return sim.Routine
		}
	case api.Leases:
		if old != nil && !holderChanged(obj, old) {
			return sim.Routine
		}
	case api.Nodes:
		if q.Subresource == "status" && old != nil && onlyHeartbeat(obj.(*corev1.Node), old.(*corev1.Node)) {
			return sim.Routine
		}
	}
	return sim.Detail
}

// leaderAnnotation holds the leader election record on Endpoints and ConfigMap locks (client-go
// tools/leaderelection/resourcelock, up to v0.23).
const leaderAnnotation = "control-plane.alpha.kubernetes.io/leader"

// isLockRenewal reports whether a write to an Endpoints object renews a leader election lock without changing its
// holder.
func renewsLock(obj, old api.Object) bool {
	record, was := obj.GetAnnotations()[leaderAnnotation], old.GetAnnotations()[leaderAnnotation]
	return record != was && lockHolder(record) == lockHolder(was)
}

// lockHolder extracts holderIdentity from a leader election record, where client-go writes it first.
func lockHolder(record string) string {
	_, rest, _ := strings.Cut(record, `"holderIdentity":"`)
	holder, _, _ := strings.Cut(rest, `"`)
	return holder
}

// isHeartbeatOnly reports whether a Node status update changes nothing but heartbeat times.
func onlyHeartbeat(obj, old *corev1.Node) bool {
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
	return r.Token == "" && (r.User == "" || r.User == anonymousUser && (r.As == nil || r.As.User == anonymousUser))
}

// authorizeDuringStartup returns a 403 error while the RBAC authorizer has not yet synced its roles. It exempts those
// who need no roles: the API server itself, kubelets (through the Node authorizer) and system:masters (apiserver
// pkg/authorization/authorizerfactory NewPrivilegedGroups), which included kubeadm's admin.conf before v1.29.
func (s *Server) authorize(r *api.Request) error {
	if s.rolesKnown || r.User == loopbackUser || strings.HasPrefix(r.User, "system:node:") {
		return nil
	}
	if slices.Contains(userOf(r, s.release).Groups, mastersGroup) {
		return nil
	}
	user := r.User
	if user == "" {
		user = "system:anonymous"
	}
	return actionOf(r).refusal(user, nil)
}

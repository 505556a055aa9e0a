package controlplane

import (
	"errors"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models client-go's REST client (rest/request.go, rest/with_retry.go, v0.36): one connection per address for all
// requests and watches, errors that include the request URL, up to ten retries of responses with Retry-After, retries
// of reads after a broken connection, and rate limits (see WithRateLimit). Leaves out: warnings.

const (
	// maxRetries is the maximum number of retries per request (client-go rest/request.go NewRequest, v0.36).
	maxRetries = 10
	// brokenConnectionRetryDelay is the delay before retrying a read whose connection broke (rest/with_retry.go
	// retryAfterResponse).
	brokenConnectionRetryDelay = time.Second
	// defaultPort is used if the server URL has no port.
	defaultPort = ":443"
)

// ClientConfig holds the server address and credentials from a component's kubeconfig.
type ClientConfig struct {
	Server      string // server URL, e.g. https://lb-1:6443
	User        string // user name, e.g. system:node:worker-1, system:kube-scheduler or kubernetes-admin
	Groups      []string
	UserAgent   string        // e.g. kube-scheduler/v1.36.0
	Token       string        // bearer token; if set, it identifies the client instead of User
	TokenFile   string        // path of a file that contains the bearer token
	TokenSource func() string // if set, called to get the bearer token for each request
	// TLS holds the certificates. It is nil for a client built into ksim, in which case servers trust User without verifying it.
	TLS         *hardware.TLSClient
	Impersonate *api.Impersonation
	TraceCause  sim.EventID // trace cause of all requests; if 0, each request uses the current cause

	IsUserProgram bool // the client is a user's program, such as curl, not a built-in component; see api.Request.FromUserProgram
}

// restClient is the api.Client of a component.
type restClient struct {
	process           *hardware.Process
	transport         *hardware.Transport
	upgradedTransport *hardware.Transport // for requests that upgrade their connection; created on first use
	config            ClientConfig
	address           string
	release           *api.Release       // release named in the User-Agent, or nil
	limiter           *clientRateLimiter // client-side rate limiter; nil means unlimited
	requestPool       *requestPool
}

// requestPool recycles finished requests. All clients of a simulation share it.
type requestPool struct {
	freeAsyncRequests    sim.FreeList[inflightRequest]
	freeBlockingRequests sim.FreeList[blockingRequest]
}

type requestPoolKey struct{}

// NewClient returns a client with its own connection, which is dialed on first use.
func NewClient(p *hardware.Process, config ClientConfig) api.Client {
	address := strings.TrimPrefix(strings.TrimSuffix(config.Server, "/"), "https://")
	if !strings.Contains(address, ":") {
		address += defaultPort
	}
	config.TLS = config.TLS.To(p.Machine(), address)
	pool := p.Kernel().Singleton(requestPoolKey{}, func() any { return new(requestPool) })
	_, version, _ := strings.Cut(config.UserAgent, "/")
	release, err := api.ParseRelease(version) // some User-Agents have no version
	old := err == nil && !release.HTTP2HealthCheck
	transport := hardware.NewTransport(p, hardware.TransportConfig{NoPings: old})
	p.AddDependencyCauseFunc(transport.NoResponseCause)
	return &restClient{process: p, transport: transport, config: config, address: address, release: release,
		requestPool: pool.(*requestPool)}
}

// CloseConnections closes the connections of c, including for clients that share them. In-flight requests fail, and the
// next request dials again.
func CloseConnections(c api.Client) {
	if rest := unwrapRESTClient(c); rest != nil {
		rest.transport.Close()
	}
}

// unwrapRESTClient returns the restClient underlying c, or nil if c is a test fake.
func unwrapRESTClient(c api.Client) *restClient {
	if limited, ok := c.(*throttledClient); ok {
		c = limited.Client
	}
	rest, _ := c.(*restClient)
	return rest
}

// Scope returns the scope of the client's process.
func (c *restClient) Scope() *sim.Scope { return c.process.Scope() }

// Do sends a request and waits for the response.
func (c *restClient) Do(p *sim.Proc, r *api.Request) (*api.Response, error) {
	e := c.requestPool.freeBlockingRequests.Get()
	e.client = c
	e.request = c.addCredentials(r)
	e.receiver = &e.result
	e.start()
	resp, err := e.result.Await(p, sim.NoTimeout) // the request has its own deadline
	e.stop()
	c.requestPool.freeBlockingRequests.Put(e)
	return resp, err
}

// Start sends a request asynchronously and calls done once with the result.
func (c *restClient) Start(r *api.Request, done func(*api.Response, error)) {
	e := c.requestPool.freeAsyncRequests.Get()
	e.client = c
	e.request = c.addCredentials(r)
	e.receiver = responseCallback(done)
	e.recyclable = true
	e.start()
}

// Watch opens a watch.
func (c *restClient) Watch(r *api.Request, on func(api.WatchEvent), ended func(error)) api.CancelWatchFunc {
	e := &inflightRequest{client: c, request: c.addCredentials(r), kernel: c.process.Kernel(), onEvent: on,
		receiver: responseCallback(func(_ *api.Response, err error) { ended(err) })}
	e.send()
	return e.stop
}

func (c *restClient) addCredentials(r *api.Request) *api.Request {
	c.process.Kernel().SetCause(c.config.TraceCause)
	if r.User == "" {
		r.User = c.config.User
		r.Groups = c.config.Groups
		r.Token = c.config.Token
		if c.config.TokenSource != nil {
			r.Token = c.config.TokenSource()
		}
		r.Impersonate = c.config.Impersonate
	}
	if r.UserAgent == "" {
		r.UserAgent = c.config.UserAgent
	}
	r.FromUserProgram = c.config.IsUserProgram
	r.TLS = c.config.TLS
	r.Machine = c.process.Machine().Name
	return r
}

// responseReceiver receives the result of a request. It is a future or a callback.
type responseReceiver interface {
	Resolve(resp *api.Response, err error)
}

// responseFuture passes the result of a request to the process that is blocked in Do.
type responseFuture struct{ sim.Future[*api.Response] }

// Resolve hands the result directly to the waiting process. This is safe because it is the last step of a request.
func (f *responseFuture) Resolve(resp *api.Response, err error) { f.ResolveInline(resp, err) }

type responseCallback func(*api.Response, error)

// Resolve calls fn with the result.
func (fn responseCallback) Resolve(resp *api.Response, err error) { fn(resp, err) }

// inflightRequest is one request and its retries. It also serves as the callback of its own deadline timer (see Run).
type inflightRequest struct {
	client         *restClient
	request        *api.Request
	receiver       responseReceiver // receives the result; nil once the request has stopped
	kernel         *sim.Kernel      // kernel, onEvent and currentAttempt are adjacent for CPU cache locality: every watch event uses them.
	onEvent        func(api.WatchEvent)
	currentAttempt hardware.ClientRequest
	deadlineTimer  sim.Timer
	retryTimer     sim.Timer
	attempts       int32
	recyclable     bool // no caller holds a reference, so the request is recycled when it finishes
}

// blockingRequest is an inflightRequest whose result a process waits for.
type blockingRequest struct {
	inflightRequest
	result responseFuture
}

// start sends the request as soon as the rate limiter allows.
func (r *inflightRequest) start() {
	if wait := r.throttle(); wait > 0 {
		r.retryTimer = r.client.Scope().After(wait, clientSideThrottlingText, r.sendFirstAttempt)
	} else {
		r.sendFirstAttempt()
	}
}

// throttle takes a token from the rate limiter and returns how long the request must wait. Watches are never throttled
// (rest/request.go Watch).
func (r *inflightRequest) throttle() time.Duration {
	if r.client.limiter == nil || r.onEvent != nil || r.request.SendInitialEvents {
		return 0
	}
	return r.client.limiter.takeToken(r.request)
}

// sendFirstAttempt sends the first attempt. The timeout starts now, so time spent throttled does not count against it
// (rest/request.go request).
func (r *inflightRequest) sendFirstAttempt() {
	if within := r.request.Timeout; within > 0 {
		r.deadlineTimer = r.client.Scope().ScheduleRunnerAfter(within, "client time-out", r)
	}
	r.send()
}

// resend retries the request as soon as the rate limiter allows (rest/with_retry.go Before).
func (r *inflightRequest) resend() {
	if wait := r.throttle(); wait > 0 {
		r.retryTimer = r.client.Scope().After(wait, clientSideThrottlingText, r.send)
		return
	}
	r.send()
}

func (r *inflightRequest) send() {
	r.client.transportFor(r.request).StartWithoutDeadline(&r.currentAttempt, r.client.address, r.request, r)
}

// Since v1.21, a client pings on an upgraded connection every five seconds, so that load balancers do not find it idle
// (transport/spdy/spdy.go). A WebSocket client gives up after a minute without a response (tools/remotecommand/websocket.go).
const (
	streamPingPeriod  = 5 * time.Second
	streamPingTimeout = time.Minute
)

// transportFor returns the transport that carries a request.
func (c *restClient) transportFor(r *api.Request) *hardware.Transport {
	if !r.UpgradesConnection() {
		return c.transport
	}
	if c.upgradedTransport == nil {
		c.upgradedTransport = hardware.NewTransport(c.process, hardware.TransportConfig{ReadIdleTimeout: streamPingPeriod,
			PingTimeout: streamPingTimeout, NoPings: c.release != nil && !c.release.StreamPings})
	}
	return c.upgradedTransport
}

// OnMessage handles a watch event.
func (r *inflightRequest) OnMessage(msg any) {
	if on := r.onEvent; on != nil {
		event := msg.(*api.WatchEvent)
		r.kernel.SetCause(event.Cause)
		on(*event)
	}
}

// OnEnd handles the response to a request or the end of a watch.
func (r *inflightRequest) OnEnd(answer any, err error) {
	if wait, again := r.retryAfter(err); again {
		r.attempts++
		r.retryTimer = r.client.Scope().After(wait, "retry", r.resend)
		return
	}
	if err != nil {
		r.finish(nil, r.wrapError(err))
		return
	}
	resp, _ := answer.(*api.Response)
	r.finish(resp, nil)
}

// finish stops the request and delivers its result. r must not be used afterward.
func (r *inflightRequest) finish(resp *api.Response, err error) {
	done := r.receiver
	r.stop()
	if r.recyclable {
		r.client.requestPool.freeAsyncRequests.Put(r)
	}
	if done != nil {
		done.Resolve(resp, err)
	}
}

// retryAfter reports whether to retry the request, and after what delay. Responses with Retry-After (429 and 5xx) are
// retried for every verb. Broken connections are retried only for reads, because a write may already have been applied.
func (r *inflightRequest) retryAfter(err error) (wait time.Duration, again bool) {
	if err == nil || r.attempts >= maxRetries {
		return 0, false
	}
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok {
		s := status.ErrStatus
		if s.Details == nil || s.Details.RetryAfterSeconds <= 0 || s.Code != 429 && s.Code < 500 {
			return 0, false
		}
		return time.Duration(s.Details.RetryAfterSeconds) * time.Second, true
	}
	read := (r.request.Verb == api.Get || r.request.Verb == api.List) && !r.request.IsLongRunning()
	broken := errors.Is(err, hardware.ErrReset) || errors.Is(err, hardware.ErrClosed) ||
		errors.Is(err, hardware.ErrConnectionLost)
	return brokenConnectionRetryDelay, read && broken
}

// Run fails the request with a timeout. It is called when the deadline expires.
func (r *inflightRequest) Run() {
	r.client.process.Kernel().SetCause(r.currentAttempt.NoResponseCause())
	r.finish(nil, r.wrapError(sim.ErrTimeout))
}

func (r *inflightRequest) stop() {
	r.receiver, r.onEvent = nil, nil
	r.deadlineTimer.Stop()
	r.retryTimer.Stop()
	r.currentAttempt.Cancel()
}

// wrapError adds the request URL to a transport error, as net/http does. API status errors are returned unchanged.
func (r *inflightRequest) wrapError(err error) error {
	if isStatusError(err) {
		return err
	}
	return &requestError{request: r.request, server: r.client.config.Server, err: err}
}

// isStatusError reports whether err is a response from the server rather than a transport error.
func isStatusError(err error) bool {
	var status apierrors.APIStatus
	return errors.As(err, &status)
}

// requestError is the equivalent of url.Error: the transport error of a request that got no response.
type requestError struct {
	request *api.Request
	server  string
	err     error
}

func (e *requestError) Unwrap() error { return e.err }

// Error formats the message on demand, since most errors are never printed.
func (e *requestError) Error() string {
	return HTTPMethod(e.request) + " \"" + e.server + RequestPath(e.request) + "\": " + e.err.Error()
}

// HTTPMethod returns the HTTP method of r as Go's errors spell it, such as Get.
func HTTPMethod(r *api.Request) string {
	switch r.Verb {
	case api.Create:
		return "Post"
	case api.Update:
		return "Put"
	case api.Patch:
		return "Patch"
	case api.Delete, api.DeleteCollection:
		return "Delete"
	}
	return "Get"
}

// RequestPath returns the URL path of r without the query, e.g. /api/v1/namespaces/default/pods/web-1.
func RequestPath(r *api.Request) string {
	if r.Resource == nil {
		return r.Path
	}
	path := "/api/" + r.Resource.GVK.Version
	if group := r.Resource.GVK.Group; group != "" {
		path = "/apis/" + group + "/" + r.Resource.GVK.Version
	}
	if r.Resource.Namespaced && r.Namespace != metav1.NamespaceAll {
		path += "/namespaces/" + r.Namespace
	}
	path += "/" + r.Resource.Plural
	if r.Name != "" && (r.Verb != api.Create || r.Subresource != "") {
		path += "/" + r.Name
	}
	if r.Subresource != "" {
		path += "/" + r.Subresource
	}
	return path
}

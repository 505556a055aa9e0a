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

// Models client-go's REST client (rest/request.go, rest/with_retry.go, v0.36): one connection an address for all
// requests and watches, errors with the request's URL, up to ten retries of answers that say Retry-After, reads sent
// again after a connection broke, rate limits (see Throttled). Leaves out: warnings.

const (
	// maxRetries is how often a request is sent again (client-go rest/request.go NewRequest, v0.36).
	maxRetries = 10
	// brokenRetryAfter is the wait before a read is sent again whose connection broke (rest/with_retry.go
	// retryAfterResponse).
	brokenRetryAfter = time.Second
	// defaultPort is where a server URL without a port leads.
	defaultPort = ":443"
)

// ClientConfig is what a component's kubeconfig says.
type ClientConfig struct {
	Server    string // https://lb-1:6443
	User      string // system:node:worker-1, system:kube-scheduler, kubernetes-admin
	Groups    []string
	UserAgent string // kube-scheduler/v1.36.0
	Token     string // that says who it is, and not User; "": none
	TokenFile string // the same in a file
	Authority string // who must have signed the server's certificate; "": it is not looked at
	Expires   int64  // when the user's certificate does, in Unix seconds; 0: never
	As        *api.Impersonation
	Cause     sim.EventID // of all requests, for the trace; 0: each has what leads to it
}

// restClient is the api.Client of a component.
type restClient struct {
	process   *hardware.Process
	transport *hardware.Transport
	config    ClientConfig
	address   string
	release   *api.Release // that its User-Agent names; nil: none
	limiter   *limiter     // nil: no limit
	spares    *exchangeSpares
}

// exchangeSpares is of exchanges that are over, and serves all clients again and again.
type exchangeSpares struct {
	started sim.Spares[exchange]
	awaited sim.Spares[awaited]
}

type exchangeSparesKey struct{}

// NewClient makes a client with a connection of its own, which is dialled when it is first needed.
func NewClient(p *hardware.Process, config ClientConfig) api.Client {
	address := strings.TrimPrefix(strings.TrimSuffix(config.Server, "/"), "https://")
	if !strings.Contains(address, ":") {
		address += defaultPort
	}
	spares := p.Kernel().Memo(exchangeSparesKey{}, func() any { return new(exchangeSpares) })
	_, version, _ := strings.Cut(config.UserAgent, "/")
	release, err := api.ParseRelease(version) // some clients do not say theirs
	old := err == nil && !release.HTTP2HealthCheck
	transport := hardware.NewTransport(p, hardware.TransportConfig{NoPings: old})
	p.Needs(transport.Silence)
	return &restClient{process: p, transport: transport, config: config, address: address, release: release,
		spares: spares.(*exchangeSpares)}
}

// CloseConnections closes the connections of a client, and of those that share them: what is under way on them fails,
// and the next request dials.
func CloseConnections(c api.Client) {
	if rest := restOf(c); rest != nil {
		rest.transport.Close()
	}
}

// restOf returns the client that sends the requests of another one, nil if that is a test's.
func restOf(c api.Client) *restClient {
	if limited, ok := c.(*throttled); ok {
		c = limited.Client
	}
	rest, _ := c.(*restClient)
	return rest
}

// Scope returns the lifetime of the client's process.
func (c *restClient) Scope() *sim.Scope { return c.process.Scope() }

// Do sends a request and waits for its answer.
func (c *restClient) Do(p *sim.Proc, r *api.Request) (*api.Response, error) {
	e := c.spares.awaited.Take()
	e.client = c
	e.request = c.identify(r)
	e.done = &e.answer
	e.start()
	resp, err := e.answer.Await(p, sim.Forever) // the request has its own deadline
	e.stop()
	c.spares.awaited.Give(e)
	return resp, err
}

// Start sends a request; done is called once with the answer.
func (c *restClient) Start(r *api.Request, done func(*api.Response, error)) {
	e := c.spares.started.Take()
	e.client = c
	e.request = c.identify(r)
	e.done = callback(done)
	e.unknown = true
	e.start()
}

// Watch opens a watch.
func (c *restClient) Watch(r *api.Request, on func(api.WatchEvent), ended func(error)) api.Cancel {
	e := &exchange{client: c, request: c.identify(r), kernel: c.process.Kernel(), on: on,
		done: callback(func(_ *api.Response, err error) { ended(err) })}
	e.send()
	return e.stop
}

func (c *restClient) identify(r *api.Request) *api.Request {
	c.process.Kernel().Because(c.config.Cause)
	if r.User == "" {
		r.User = c.config.User
		r.Groups = c.config.Groups
		r.Token = c.config.Token
		r.As = c.config.As
	}
	if r.UserAgent == "" {
		r.UserAgent = c.config.UserAgent
	}
	r.Authority = c.config.Authority
	r.Expires = c.config.Expires
	r.Machine = c.process.Machine().Name
	return r
}

// resolver is who is told the outcome of a request: a future or a callback.
type resolver interface {
	Resolve(resp *api.Response, err error)
}

// future hands the outcome to the process that waits in Do.
type future struct{ sim.Future[*api.Response] }

// Resolve is Hand: an exchange does nothing after it.
func (f *future) Resolve(resp *api.Response, err error) { f.Hand(resp, err) }

type callback func(*api.Response, error)

// Resolve calls it.
func (fn callback) Resolve(resp *api.Response, err error) { fn(resp, err) }

// exchange is one request with its retries. Its deadline runs the exchange itself.
type exchange struct {
	client   *restClient
	request  *api.Request
	done     resolver    // nil: nobody is told any more
	kernel   *sim.Kernel // this and the next two are what an event of a watch touches
	on       func(api.WatchEvent)
	sent     hardware.Exchange
	deadline sim.Timer
	retry    sim.Timer
	attempts int32
	unknown  bool // to others: its memory serves again when it is over
}

// awaited is an exchange that a process waits for.
type awaited struct {
	exchange
	answer future
}

// start begins the request when it is its turn.
func (e *exchange) start() {
	if wait := e.throttle(); wait > 0 {
		e.retry = e.client.Scope().After(wait, throttling, e.begin)
	} else {
		e.begin()
	}
}

// throttle takes the request's turn and returns how long it is away. Watches are never limited (rest/request.go Watch).
func (e *exchange) throttle() time.Duration {
	if e.client.limiter == nil || e.on != nil || e.request.SendInitialEvents {
		return 0
	}
	return e.client.limiter.take(e.request)
}

// begin sends for the first time. A request that waited for its turn has all its time before it (rest/request.go
// request).
func (e *exchange) begin() {
	if within := e.request.Within; within > 0 {
		e.deadline = e.client.Scope().AfterRun(within, "client time-out", e)
	}
	e.send()
}

// again sends once more, when it is the request's turn (rest/with_retry.go Before).
func (e *exchange) again() {
	if wait := e.throttle(); wait > 0 {
		e.retry = e.client.Scope().After(wait, throttling, e.send)
		return
	}
	e.send()
}

func (e *exchange) send() { e.client.transport.Begin(&e.sent, e.client.address, e.request, e) }

// Message gets an event of a watch.
func (e *exchange) Message(msg any) {
	if on := e.on; on != nil {
		event := msg.(*api.WatchEvent)
		e.kernel.Because(event.Cause)
		on(*event)
	}
}

// Ended gets the answer, or the end of a watch.
func (e *exchange) Ended(answer any, err error) {
	if wait, again := e.retryAfter(err); again {
		e.attempts++
		e.retry = e.client.Scope().After(wait, "retry", e.again)
		return
	}
	if err != nil {
		e.finish(nil, e.explain(err))
		return
	}
	resp, _ := answer.(*api.Response)
	e.finish(resp, nil)
}

// finish tells the outcome. It is the last thing that an exchange does.
func (e *exchange) finish(resp *api.Response, err error) {
	done := e.done
	e.stop()
	if e.unknown {
		e.client.spares.started.Give(e)
	}
	if done != nil {
		done.Resolve(resp, err)
	}
}

// retryAfter says whether and when the request is sent again. Answers with Retry-After (429 and 5xx) are, for every
// verb; broken connections only for reads, because a write may have happened.
func (e *exchange) retryAfter(err error) (wait time.Duration, again bool) {
	if err == nil || e.attempts >= maxRetries {
		return 0, false
	}
	var status *apierrors.StatusError
	if errors.As(err, &status) {
		s := status.ErrStatus
		if s.Details == nil || s.Details.RetryAfterSeconds <= 0 || s.Code != 429 && s.Code < 500 {
			return 0, false
		}
		return time.Duration(s.Details.RetryAfterSeconds) * time.Second, true
	}
	read := e.request.Verb == api.Get || e.request.Verb == api.List
	broken := errors.Is(err, hardware.ErrReset) || errors.Is(err, hardware.ErrClosed) ||
		errors.Is(err, hardware.ErrConnectionLost)
	return brokenRetryAfter, read && broken
}

// Run is the deadline.
func (e *exchange) Run() {
	e.client.process.Kernel().Because(e.sent.Silence())
	e.finish(nil, e.explain(sim.ErrTimeout))
}

func (e *exchange) stop() {
	e.done, e.on = nil, nil
	e.deadline.Stop()
	e.retry.Stop()
	e.sent.Cancel()
}

// explain adds the URL to what a connection met, as net/http does; what the server said stays as it is.
func (e *exchange) explain(err error) error {
	if saidByServer(err) {
		return err
	}
	return &requestError{request: e.request, server: e.client.config.Server, err: err}
}

// saidByServer tells an answer from what a connection met.
func saidByServer(err error) bool {
	var status apierrors.APIStatus
	return errors.As(err, &status)
}

// requestError is net/url's Error: what a request met that got no answer.
type requestError struct {
	request *api.Request
	server  string
	err     error
}

func (e *requestError) Unwrap() error { return e.err }

// Error is put together only when somebody reads it.
func (e *requestError) Error() string {
	return httpMethod(e.request) + " \"" + e.server + RequestPath(e.request) + "\": " + e.err.Error()
}

func httpMethod(r *api.Request) string {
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

// RequestPath returns the path of the request's URL without its query: /api/v1/namespaces/default/pods/web-1.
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

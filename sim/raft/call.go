package raft

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// clientv3's retry parameters for unary requests (client/v3/options.go and retry_interceptor.go, v3.6).
const (
	maxCallAttempts     = 100
	callRetryDelay      = 25 * time.Millisecond
	retryJitterPerMille = 100 // per mille: ±10%
	watchMaxBackoff     = 100 * time.Millisecond
)

// Client is an etcd client. Its callbacks run in the scope of the process that created it.
//
// Models clientv3 (client/v3, v3.6): round robin over the connected endpoints, gRPC's backoff, the rules for which
// requests are retried, and resuming watches. Leaves out: multiplexing several watches on one stream.
type Client struct {
	process        *hardware.Process
	config         ClientConfig
	conns          []*subConn
	nextEndpoint   int
	lastID         uint64
	waitingCalls   []*clientCall // calls waiting for a ready connection
	watches        []*clientWatch
	connectWaiters []func() // callbacks waiting for the first connection
	closed         bool
	callPool       sim.FreeList[clientCall]
}

// NewClient returns a client that runs in process p. It starts dialing immediately.
func NewClient(p *hardware.Process, config ClientConfig) *Client {
	c := &Client{process: p, config: config}
	for _, endpoint := range config.Endpoints {
		c.conns = append(c.conns, &subConn{client: c, endpoint: endpoint})
	}
	for _, sc := range c.conns {
		sc.connect()
	}
	return c
}

// WaitConnected waits for the first connection, as clientv3.New does with grpc.WithBlock. If the timeout expires it
// returns sim.ErrTimeout ("context deadline exceeded").
func (c *Client) WaitConnected(p *sim.Proc, timeout time.Duration) error {
	if c.Connected() {
		return nil
	}
	f := sim.NewFuture[bool]()
	c.connectWaiters = append(c.connectWaiters, func() { f.Resolve(true, nil) })
	_, err := f.Await(p, timeout)
	return err
}

// DialError returns the network error from the most recent connection attempt, or nil if no attempt failed because of
// the network.
func (c *Client) DialError() error {
	for _, sc := range c.conns {
		if hardware.IsConnectionError(sc.err) {
			return errors.Unwrap(sc.err)
		}
	}
	return nil
}

// Connected reports whether any endpoint is connected and serving.
func (c *Client) Connected() bool {
	for _, sc := range c.conns {
		if sc.state == connReady {
			return true
		}
	}
	return false
}

// ReachableServers returns the processes that a request could reach now. It is for observers.
func (c *Client) ReachableServers() []*hardware.Process {
	var servers []*hardware.Process
	for _, sc := range c.conns {
		if sc.state != connReady || sc.conn == nil {
			continue
		}
		if p := sc.reachableServer(); p != nil {
			servers = append(servers, p)
		}
	}
	return servers
}

// reachableServer returns the process that would get a request on a ready connection, or nil. An idle client does not notice that its
// server's machine has restarted. Its next request gets a reset, and is retried at once on a new connection.
func (sc *subConn) reachableServer() *hardware.Process {
	if !sc.conn.WouldBeReset() {
		return sc.conn.ReachablePeer()
	}
	var server *hardware.Process
	sc.client.process.Machine().ObstaclesTo(sc.endpoint, func(listener *hardware.Process) bool {
		server = listener
		return true
	})
	return server
}

// Close abandons all requests and watches and closes all connections.
func (c *Client) Close() {
	if c.closed {
		return
	}
	c.closed = true
	for _, sc := range c.conns {
		if sc.cancelDial != nil {
			sc.cancelDial()
		}
		sc.keepaliveTimer.Stop()
		sc.calls, sc.state = nil, connShutdown
		if sc.conn != nil {
			sc.conn.Close()
			sc.conn = nil
		}
	}
	c.waitingCalls, c.watches = nil, nil
}

// noResponseCause returns the trace event that explains why the call has had no response, or 0 if unknown.
func (cc *clientCall) noResponseCause() sim.EventID {
	if cc.conn != nil && cc.conn.conn != nil {
		return cc.conn.conn.NoResponseCause(cc.startedAt)
	}
	return cc.client.NoResponseCause(cc.startedAt)
}

// NoResponseCause returns the trace event that may explain why the client's members have not responded since the given
// time, or 0 if unknown. Members with calls in flight are considered first.
func (c *Client) NoResponseCause(since sim.Time) sim.EventID {
	for _, sc := range c.conns {
		if sc.conn != nil && len(sc.calls) > 0 {
			if id := sc.conn.NoResponseCause(since); id != 0 {
				return id
			}
		}
	}
	for _, sc := range c.conns {
		if sc.state != connReady && sc.failureCause != 0 {
			return sc.failureCause
		}
	}
	return 0
}

func (c *Client) scope() *sim.Scope { return c.process.Scope() }
func (c *Client) now() sim.Time     { return c.scope().Now() }
func (c *Client) random() *sim.RandomStream {
	return c.scope().Rand("etcd client/" + c.process.Machine().Name)
}

// clientCall is one request, including its retries, or one stream.
type clientCall struct {
	client    *Client
	frame     clientRequest // the request frame, reused for every attempt
	attempts  int
	finished  bool
	isStream  bool
	done      func(any, error)
	result    sim.Future[any] // receives the result when done is nil, as in Client.Do
	onMessage func(any)       // callback for each message of a stream
	conn      *subConn
	deadline  sim.Timer
	retry     sim.Timer
	startedAt sim.Time
}

// Start is the callback form of Do. It calls done once in the scope of the client's process, never before Start
// returns. Calling cancel abandons the request, and done is then not called.
func (c *Client) Start(request any, timeout time.Duration, done func(response any, err error)) (cancel func()) {
	x := &clientCall{client: c, frame: c.newFrame(request), done: done}
	x.begin(timeout)
	return x.cancel
}

func (c *Client) newFrame(request any) clientRequest {
	c.lastID++
	return clientRequest{c.lastID, request}
}

func (cc *clientCall) begin(timeout time.Duration) {
	cc.startedAt = cc.client.now()
	if timeout >= 0 {
		cc.deadline = cc.client.scope().ScheduleRunnerAfter(timeout, "etcd client deadline", cc)
	}
	cc.sendAttempt()
}

// Run fails the call when its deadline expires.
func (cc *clientCall) Run() {
	cc.client.process.Kernel().SetCause(cc.noResponseCause())
	if cc.conn != nil {
		cc.reportFailure(ErrDeadline)
	} else if slices.Contains(cc.client.waitingCalls, cc) {
		cc.reportFailure(&Error{CodeDeadlineExceeded, cc.client.notConnectedMessage(), false})
	}
	cc.detach()
	cc.finish(nil, sim.ErrTimeout)
}

func (cc *clientCall) cancel() {
	if cc.finished {
		return
	}
	cc.detach()
	cc.finished = true
	cc.done = nil
	cc.onMessage = nil
	cc.deadline.Stop()
}

// detach stops the call's retry timer and removes it from its connection or from the wait list.
func (cc *clientCall) detach() {
	cc.retry.Stop()
	if cc.conn != nil {
		on := cc.conn
		cc.conn = nil
		on.cancelCall(cc)
	}
	if i := slices.Index(cc.client.waitingCalls, cc); i >= 0 {
		cc.client.waitingCalls = slices.Delete(cc.client.waitingCalls, i, i+1)
	}
}

func (cc *clientCall) finish(response any, err error) {
	if cc.finished {
		return
	}
	done := cc.done
	cc.finished = true
	cc.done = nil
	cc.onMessage = nil
	cc.deadline.Stop()
	if done == nil {
		cc.result.ResolveInline(response, err)
		return
	}
	done(response, err)
}

// sendAttempt sends the call on the next ready connection, or waits for one. clientv3 uses WaitForReady, so a request whose
// members are all unreachable fails only at its deadline (client/v3/options.go).
func (cc *clientCall) sendAttempt() {
	c := cc.client
	if c.closed {
		c.scope().After(0, "closed", func() { cc.finish(nil, ErrCanceled) })
		return
	}
	cc.attempts++
	if sc := c.pickReadyConn(); sc != nil {
		sc.send(cc)
		return
	}
	c.waitingCalls = append(c.waitingCalls, cc)
}

func (c *Client) pickReadyConn() *subConn {
	for range c.conns {
		sc := c.conns[c.nextEndpoint%len(c.conns)]
		c.nextEndpoint++
		if sc.state == connReady {
			return sc
		}
	}
	return nil
}

// AdvanceRoundRobin advances the client's choice of endpoint as if n more requests had been sent.
func (c *Client) AdvanceRoundRobin(n int) { c.nextEndpoint += n }

// stateChanged resumes the calls and watches that were waiting for a connection.
func (c *Client) stateChanged() {
	if c.closed {
		return
	}
	if !c.Connected() {
		return
	}
	waiters := c.connectWaiters
	c.connectWaiters = nil
	for _, fn := range waiters {
		fn()
	}
	c.resumeWatches()
	waiting := c.waitingCalls
	c.waitingCalls = nil
	for _, x := range waiting {
		if x.finished {
			continue
		}
		x.attempts--
		x.sendAttempt()
	}
}

// onResponse handles a response or stream message from the member.
func (cc *clientCall) onResponse(m *serverResponse) {
	switch {
	case m.moreFollow:
		if cc.onMessage != nil {
			cc.onMessage(m.response)
		}
	case m.err != nil:
		cc.onFailure(m.err)
	default:
		cc.conn = nil
		cc.finish(m.response, nil)
	}
}

// onFailure retries or fails the call. Server-side deadline and cancellation errors are always retried. Unavailable
// errors are retried only for repeatable requests, because a write may already have been applied.
func (cc *clientCall) onFailure(err error) {
	cc.reportFailure(err)
	cc.conn = nil
	if cc.finished {
		return
	}
	code := CodeOf(err)
	again := code == CodeDeadlineExceeded || code == CodeCanceled ||
		code == CodeUnavailable && isSafeToRetry(cc.frame.request) ||
		err == ErrNotSupportedForLearner && len(cc.client.conns) > 1
	if cc.isStream || !again || cc.attempts >= maxCallAttempts {
		cc.finish(nil, err)
		return
	}
	cc.retry = cc.client.scope().After(cc.retryDelay(), "etcd client retry", cc.sendAttempt)
}

// reportFailure passes a failed attempt to the configured callback. Streams are neither retried nor reported.
func (cc *clientCall) reportFailure(err error) {
	failed := cc.client.config.OnAttemptFailed
	if failed == nil || cc.finished || cc.isStream {
		return
	}
	a := FailedAttempt{Request: cc.frame.request, Number: cc.attempts - 1, Err: err}
	if cc.conn != nil {
		a.Member = cc.conn.endpoint
	}
	failed(a)
}

// notConnectedMessage returns gRPC's error text for a request that timed out while waiting for a connection (grpc
// picker_wrapper.go, v1.7x).
func (c *Client) notConnectedMessage() string {
	for _, sc := range c.conns {
		if sc.err != nil {
			return "latest balancer error: connection error: desc = " + strconv.Quote(sc.err.Error())
		}
	}
	return "context deadline exceeded while waiting for connections to become ready"
}

// retryDelay returns the delay before the next attempt: none until a quorum of endpoints has been tried, and then about
// 25 ms (roundRobinQuorumBackoff).
func (cc *clientCall) retryDelay() time.Duration {
	quorum := len(cc.client.conns)/2 + 1
	if cc.attempts%quorum != 0 {
		return 0
	}
	return addJitter(callRetryDelay, retryJitterPerMille, cc.client.random())
}

func addJitter(d time.Duration, perMille int64, r *sim.RandomStream) time.Duration {
	span := int64(d) * perMille / 1000
	return d - time.Duration(span) + time.Duration(r.Int64N(2*span+1))
}

// isSafeToRetry reports whether a request is safe to retry (client/v3/retry.go).
func isSafeToRetry(request any) bool {
	switch request.(type) {
	case *RangeRequest, *LeaseTimeToLiveRequest, *LeaseLeasesRequest, *LeaseGrantRequest, *LeaseRevokeRequest,
		*LeaseKeepAliveRequest, *MemberListRequest, *StatusRequest, *HashKVRequest, *SnapshotRequest, *MoveLeaderRequest,
		*HealthRequest:
		return true
	case *AlarmRequest:
		return true
	}
	return false
}

package hardware

import (
	"errors"
	"time"

	"ksim/sim"
)

// TransportConfig configures a client's connections. Zero values select client-go's defaults (apimachinery
// pkg/util/net/http.go, v0.36): a 30 s dial timeout, a ping after 30 s without receiving data, and a 15 s ping timeout.
type TransportConfig struct {
	DialTimeout     time.Duration
	ReadIdleTimeout time.Duration
	PingTimeout     time.Duration
	// NoPings disables HTTP/2 pings, as in client-go v0.19 and earlier. Only TCP can then detect that the peer machine,
	// which may be a load balancer, has stopped responding.
	NoPings bool
	// OnDialRouted, if set, is called with the route of each dial. It is for observers, like inspecting the kernel's conntrack table.
	OnDialRouted func(DialRoute)
	// OnConnectionLost, if set, is called when a connection ends.
	OnConnectionLost func(error)
}

// Transport is an HTTP/2 client. It keeps one connection per address, dials on demand, and closes a connection that has
// received nothing for ReadIdleTimeout + PingTimeout.
type Transport struct {
	process        *Process
	config         TransportConfig
	firstEndpoint  transportEndpoint    // state for the first address, which is usually the only one
	otherEndpoints []*transportEndpoint // state for any further addresses
}

// NewTransport returns an HTTP/2 client for a process.
func NewTransport(p *Process, config TransportConfig) *Transport {
	if config.DialTimeout == 0 {
		config.DialTimeout = 30 * time.Second
	}
	if config.ReadIdleTimeout == 0 {
		config.ReadIdleTimeout = 30 * time.Second
	}
	if config.PingTimeout == 0 {
		config.PingTimeout = 15 * time.Second
	}
	return &Transport{process: p, config: config}
}

// transportEndpoint is a Transport's state for one address.
type transportEndpoint struct {
	transport       *Transport
	addr            string
	currentConn     *clientConn      // the connection used for new requests; nil if there is none
	waitingRequests []*ClientRequest // requests waiting for a connection
	latestDial      *pendingDial     // the most recent dial
	dialCount       uint32
}

type clientConn struct {
	endpoint        *transportEndpoint
	conn            *Conn
	lastStreamID    uint32
	calls           inFlightStreams[ClientRequest]
	goAway          bool
	pingOutstanding bool
	keepAlive       keepAliveState // TCP keepalive state, used only with NoPings
	healthTimer     sim.Timer      // timer for the next health check, unless pings are elided
	skippedPings    skippedPingState

	readIdleTimeout, pingTimeout time.Duration // copied from the TransportConfig
}

// ResponseHandler receives the results of a request. OnMessage is called for each message of a stream, and OnEnd is
// called once with the outcome described at Transport.Start.
type ResponseHandler interface {
	OnMessage(msg any)
	OnEnd(resp any, err error)
}

// responseFunc adapts a function to ResponseHandler, for requests that do not stream.
type responseFunc func(any, error)

func (fn responseFunc) OnMessage(any) {}

func (fn responseFunc) OnEnd(resp any, err error) { fn(resp, err) }

// streamFuncs adapts a pair of functions to ResponseHandler.
type streamFuncs struct {
	onMessage func(any)
	onEnd     func(error)
}

func (s *streamFuncs) OnMessage(msg any) { s.onMessage(msg) }

func (s *streamFuncs) OnEnd(_ any, err error) { s.onEnd(err) }

// ClientRequest is the client's side of a request or stream in flight. It implements sim.Runner to handle its own deadline.
type ClientRequest struct {
	handler  ResponseHandler // nil once the exchange has ended; no further callbacks are made
	endpoint *transportEndpoint
	conn     *clientConn // nil while waiting for a connection
	id       uint32      // stream ID on the connection, or the number of the dial being waited for
	payload  any         // the request; cleared once it is sent
	timer    sim.Timer
	began    sim.Time
}

func (t *Transport) endpointFor(addr string) *transportEndpoint {
	if t.firstEndpoint.addr == addr {
		return &t.firstEndpoint
	}
	for _, h := range t.otherEndpoints {
		if h.addr == addr {
			return h
		}
	}
	h := &t.firstEndpoint
	if h.transport != nil {
		h = &transportEndpoint{}
		t.otherEndpoints = append(t.otherEndpoints, h)
	}
	h.transport, h.addr = t, addr
	return h
}

// StartWithoutDeadline sends a request with no deadline. The handler is called in the process's scope, and never after Cancel. x
// provides the storage for the request; it must be a new or finished ClientRequest.
func (t *Transport) StartWithoutDeadline(x *ClientRequest, addr string, req any, handler ResponseHandler) {
	h := t.endpointFor(addr)
	*x = ClientRequest{endpoint: h, payload: req, handler: handler, began: t.process.Kernel().Now()}
	if h.currentConn != nil {
		h.currentConn.send(x)
		return
	}
	h.waitingRequests = append(h.waitingRequests, x)
	h.dial(x)
}

// Start sends a request and calls done once in the process's scope. done receives the response, the server's error, or
// a connection error: a dial error, ErrReset, ErrClosed or ErrConnectionLost. It receives sim.ErrTimeout if the timeout
// expires (sim.NoTimeout or 0 means no timeout).
func (t *Transport) Start(addr string, req any, timeout time.Duration, done func(resp any, err error)) *ClientRequest {
	x := &ClientRequest{}
	t.StartWithoutDeadline(x, addr, req, responseFunc(done))
	if timeout > 0 {
		x.timer = t.process.scope.ScheduleRunnerAfter(timeout, "deadline", x)
	}
	return x
}

// Do is like Start but blocks the process until the request completes.
func (t *Transport) Do(p *sim.Proc, addr string, req any, timeout time.Duration) (any, error) {
	f := sim.NewFuture[any]()
	x := t.Start(addr, req, timeout, f.Resolve)
	resp, err := f.Await(p, sim.NoTimeout)
	x.Cancel()
	return resp, err
}

// Stream opens a stream. It calls on for each message, and then ended once; the error is nil if the server ended the
// stream normally.
func (t *Transport) Stream(addr string, req any, on func(msg any), ended func(err error)) *ClientRequest {
	x := &ClientRequest{}
	t.StartWithoutDeadline(x, addr, req, &streamFuncs{on, ended})
	return x
}

// AdoptConn makes the transport use an existing connection for requests to addr.
func (t *Transport) AdoptConn(addr string, conn *Conn) { t.endpointFor(addr).adoptConn(conn) }

// Close closes all connections. Requests in flight fail with ErrClosed.
func (t *Transport) Close() {
	t.firstEndpoint.close()
	for _, h := range t.otherEndpoints {
		h.close()
	}
}

func (e *transportEndpoint) close() {
	if cc := e.currentConn; cc != nil {
		cc.conn.Close()
		cc.end(ErrClosed)
	}
}

// Connected reports whether there is a connection to addr. It is for observers.
func (t *Transport) Connected(addr string) bool { return t.endpointFor(addr).currentConn != nil }

// dial opens a connection on behalf of call. As in Go's transport, every request that finds no connection dials. The
// first successful dial serves all waiting requests, and a failed dial fails only the request that started it.
func (e *transportEndpoint) dial(call *ClientRequest) {
	t := e.transport
	e.dialCount++
	number := e.dialCount
	call.id = number
	e.latestDial = t.process.dial(e.addr, t.config.DialTimeout, t.config.OnDialRouted, func(conn *Conn, err error) {
		switch {
		case err != nil:
			if call.id == number && e.stopWaiting(call) { // skip a ClientRequest that has been reused
				call.finish(nil, err)
			}
		case e.currentConn != nil:
			conn.Close()
		default:
			e.adoptConn(conn)
		}
	})
}

func (e *transportEndpoint) stopWaiting(call *ClientRequest) bool {
	for i, other := range e.waitingRequests {
		if other == call {
			e.waitingRequests = append(e.waitingRequests[:i], e.waitingRequests[i+1:]...)
			return true
		}
	}
	return false
}

func (e *transportEndpoint) adoptConn(conn *Conn) {
	config := &e.transport.config
	cc := &clientConn{endpoint: e, conn: conn, readIdleTimeout: config.ReadIdleTimeout, pingTimeout: config.PingTimeout}
	if config.NoPings {
		cc.readIdleTimeout, cc.keepAlive.enabled = tcpKeepAliveInterval, true
	}
	e.currentConn = cc
	conn.OnClose(func(err error) { cc.end(err) })
	conn.setReceiver(cc)
	cc.healthTimer = conn.scope.ScheduleRunnerAfter(cc.readIdleTimeout, "read idle", cc)
	waiting := e.waitingRequests
	e.waitingRequests = nil
	for _, call := range waiting {
		cc.send(call)
	}
}

func (cc *clientConn) send(call *ClientRequest) {
	cc.lastStreamID++
	call.conn, call.id = cc, cc.lastStreamID
	cc.calls.add(call.id, call)
	cc.conn.send(frame{kind: frameRequest, id: call.id, payload: call.payload})
	call.payload = nil
}

func (cc *clientConn) receive(f frame) {
	switch f.kind {
	case frameMessage:
		if i := cc.calls.find(f.id); i >= 0 {
			cc.calls[i].value.handler.OnMessage(f.payload)
		}
	case frameReply:
		if call := cc.calls.take(f.id); call != nil {
			call.finish(f.payload, f.err)
		}
		if cc.goAway && len(cc.calls) == 0 {
			cc.conn.Close()
			cc.stopHealthCheck()
		}
	case framePong:
		cc.reportPingEnded()
		cc.pingOutstanding = false
	case frameGoAway:
		cc.goAway = true
		if cc.endpoint.currentConn == cc {
			cc.endpoint.currentConn = nil
		}
	}
}

// Run is the connection's health check. Once nothing has been received for ReadIdleTimeout it sends a ping, and it closes the
// connection if nothing arrives within PingTimeout. The timer is not reset for each frame, so a busy connection costs
// almost nothing.
func (cc *clientConn) Run() {
	if cc.keepAlive.enabled {
		cc.probeKeepAlive()
		return
	}
	conn := cc.conn
	silent := conn.net.datacenter.kernel.Now().Sub(conn.lastReceived)
	limit := cc.readIdleTimeout
	if cc.pingOutstanding && silent >= limit {
		limit += cc.pingTimeout
	} else {
		cc.reportPingEnded()
		cc.pingOutstanding = false
	}
	switch {
	case !cc.pingOutstanding && cc.trySkipPings():
	case silent < limit:
		cc.healthTimer = conn.scope.ScheduleRunnerAfter(limit-silent, "read idle", cc)
	case cc.pingOutstanding:
		conn.net.datacenter.kernel.SetCause(conn.NoResponseCause(conn.lastReceived))
		cc.conn.Close()
		cc.end(ErrConnectionLost)
	default:
		cc.ping()
	}
}

func (cc *clientConn) ping() {
	cc.reportPing()
	cc.pingOutstanding = true
	cc.conn.send(frame{kind: framePing})
	cc.healthTimer = cc.conn.scope.ScheduleRunnerAfter(cc.pingTimeout, "ping", cc)
}

// stopHealthCheck stops the connection's pings or keepalive probes.
func (cc *clientConn) stopHealthCheck() {
	cc.reportPingEnded()
	cc.healthTimer.Stop()
	cc.stopSkippingPings()
}

// end fails all requests on the connection with err.
func (cc *clientConn) end(err error) {
	if cc.endpoint.currentConn == cc {
		cc.endpoint.currentConn = nil
	}
	cc.stopHealthCheck()
	calls := cc.calls
	cc.calls = nil
	for _, call := range calls {
		if call.value.conn == cc && call.value.id == call.id { // skip a ClientRequest that has been reused
			call.value.finish(nil, err)
		}
	}
	if lost := cc.endpoint.transport.config.OnConnectionLost; lost != nil {
		lost(err)
	}
}

func (r *ClientRequest) finish(payload any, err error) {
	r.timer.Stop()
	if caller := r.handler; caller != nil {
		r.handler = nil
		caller.OnEnd(payload, err)
	}
}

// Run handles the expiry of the request's deadline.
func (r *ClientRequest) Run() {
	caller := r.handler
	r.endpoint.transport.process.Kernel().SetCause(r.NoResponseCause())
	r.Cancel()
	caller.OnEnd(nil, sim.ErrTimeout)
}

// Send sends a message to the server on a stream. Wait for the server's first message before calling it, since the
// server may not be listening until then.
func (r *ClientRequest) Send(msg any) {
	if r.handler != nil && r.conn != nil {
		r.conn.conn.send(frame{kind: frameMessage, id: r.id, payload: msg})
	}
}

// Cancel cancels the request and notifies the server. The handler is not called again.
func (r *ClientRequest) Cancel() {
	if r.handler == nil {
		return
	}
	r.handler = nil
	r.timer.Stop()
	if r.conn == nil {
		r.endpoint.stopWaiting(r)
		return
	}
	if r.conn.calls.take(r.id) != nil {
		r.conn.conn.send(frame{kind: frameCancel, id: r.id})
	}
}

// IsConnectionError reports whether err means that no response arrived, so it is unknown whether the server processed
// the request.
func IsConnectionError(err error) bool {
	for _, target := range [...]error{ErrRefused, ErrUnreachable, ErrNetworkUnreachable, ErrReset, ErrDialTimeout, ErrNoSuchHost,
		ErrClosed, ErrConnectionLost, ErrTimedOut, ErrConnectTimedOut, sim.ErrTimeout} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

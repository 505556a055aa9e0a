package hardware

import (
	"errors"
	"time"

	"ksim/sim"
)

// TransportConfig configures a client's connections. Zero values select client-go's defaults (apimachinery
// pkg/util/net/http.go, v0.36): a 30 s dial timeout, a ping after 30 s without receiving data, and a 15 s ping timeout.
type TransportConfig struct {
	DialTimeout time.Duration
	ReadIdle    time.Duration
	PingTimeout time.Duration
	// NoPings disables HTTP/2 pings, as in client-go v0.19 and earlier. Only TCP can then detect that the peer machine,
	// which may be a load balancer, has stopped responding.
	NoPings bool
	// OnRouted, if set, is called for each dial with the destination machine after NAT, or nil if there is none. It is
	// for observers, like inspecting the kernel's conntrack table.
	OnRouted func(to *Machine)
	// OnLost, if set, is called when a connection ends.
	OnLost func(error)
}

// Transport is an HTTP/2 client. It keeps one connection per address, dials on demand, and closes a connection that has
// received nothing for ReadIdle + PingTimeout.
type Transport struct {
	process *Process
	config  TransportConfig
	first   clientHost    // state for the first address, which is usually the only one
	others  []*clientHost // state for any further addresses
}

// NewTransport returns an HTTP/2 client for a process.
func NewTransport(p *Process, config TransportConfig) *Transport {
	if config.DialTimeout == 0 {
		config.DialTimeout = 30 * time.Second
	}
	if config.ReadIdle == 0 {
		config.ReadIdle = 30 * time.Second
	}
	if config.PingTimeout == 0 {
		config.PingTimeout = 15 * time.Second
	}
	return &Transport{process: p, config: config}
}

// clientHost is a Transport's state for one address.
type clientHost struct {
	transport *Transport
	addr      string
	current   *clientConn  // the connection used for new requests; nil if there is none
	waiting   []*Exchange  // requests waiting for a connection
	dialing   *pendingDial // the most recent dial
	dials     uint32
}

type clientConn struct {
	host        *clientHost
	conn        *Conn
	lastID      uint32
	calls       streamTable[Exchange]
	goAway      bool
	pinged      bool
	keepAlive   keepAliveState // TCP keepalive state, used only with NoPings
	healthTimer sim.Timer      // timer for the next health check, unless pings are elided
	elision     pingElision

	readIdle, pingTimeout time.Duration // copied from the TransportConfig
}

// ResponseHandler receives the results of a request. Message is called for each message of a stream, and Ended is
// called once with the outcome described at Transport.Start.
type ResponseHandler interface {
	Message(msg any)
	Ended(resp any, err error)
}

// responseFunc adapts a function to ResponseHandler, for requests that do not stream.
type responseFunc func(any, error)

func (fn responseFunc) Message(any) {}

func (fn responseFunc) Ended(resp any, err error) { fn(resp, err) }

// streamFuncs adapts a pair of functions to ResponseHandler.
type streamFuncs struct {
	onMessage func(any)
	onEnd     func(error)
}

func (s *streamFuncs) Message(msg any) { s.onMessage(msg) }

func (s *streamFuncs) Ended(_ any, err error) { s.onEnd(err) }

// Exchange is the client's side of a request or stream in flight. It implements sim.Runner to handle its own deadline.
type Exchange struct {
	handler ResponseHandler // nil once the exchange has ended; no further callbacks are made
	host    *clientHost
	conn    *clientConn // nil while waiting for a connection
	id      uint32      // stream ID on the connection, or the number of the dial being waited for
	payload any         // the request; cleared once it is sent
	timer   sim.Timer
	began   sim.Time
}

func (t *Transport) host(addr string) *clientHost {
	if t.first.addr == addr {
		return &t.first
	}
	for _, h := range t.others {
		if h.addr == addr {
			return h
		}
	}
	h := &t.first
	if h.transport != nil {
		h = &clientHost{}
		t.others = append(t.others, h)
	}
	h.transport, h.addr = t, addr
	return h
}

// Begin sends a request with no deadline. The handler is called in the process's scope, and never after Cancel. x
// provides the storage for the request; it must be a new or finished Exchange.
func (t *Transport) Begin(x *Exchange, addr string, req any, handler ResponseHandler) {
	h := t.host(addr)
	*x = Exchange{host: h, payload: req, handler: handler, began: t.process.Kernel().Now()}
	if h.current != nil {
		h.current.send(x)
		return
	}
	h.waiting = append(h.waiting, x)
	h.dial(x)
}

// Start sends a request and calls done once in the process's scope. done receives the response, the server's error, or
// a connection error: a dial error, ErrReset, ErrClosed or ErrConnectionLost. It receives sim.ErrTimeout if the timeout
// expires (Forever or 0 means no timeout).
func (t *Transport) Start(addr string, req any, timeout time.Duration, done func(resp any, err error)) *Exchange {
	x := &Exchange{}
	t.Begin(x, addr, req, responseFunc(done))
	if timeout > 0 {
		x.timer = t.process.scope.AfterRun(timeout, "deadline", x)
	}
	return x
}

// Do is like Start but blocks the process until the request completes.
func (t *Transport) Do(p *sim.Proc, addr string, req any, timeout time.Duration) (any, error) {
	f := sim.NewFuture[any]()
	x := t.Start(addr, req, timeout, f.Resolve)
	resp, err := f.Await(p, sim.Forever)
	x.Cancel()
	return resp, err
}

// Stream opens a stream. It calls on for each message, and then ended once; the error is nil if the server ended the
// stream normally.
func (t *Transport) Stream(addr string, req any, on func(msg any), ended func(err error)) *Exchange {
	x := &Exchange{}
	t.Begin(x, addr, req, &streamFuncs{on, ended})
	return x
}

// Adopt makes the transport use an existing connection for requests to addr.
func (t *Transport) Adopt(addr string, conn *Conn) { t.host(addr).adopt(conn) }

// Close closes all connections. Requests in flight fail with ErrClosed.
func (t *Transport) Close() {
	t.first.close()
	for _, h := range t.others {
		h.close()
	}
}

func (h *clientHost) close() {
	if cc := h.current; cc != nil {
		cc.conn.Close()
		cc.end(ErrClosed)
	}
}

// Connected reports whether there is a connection to addr. It is for observers.
func (t *Transport) Connected(addr string) bool { return t.host(addr).current != nil }

// dial opens a connection on behalf of call. As in Go's transport, every request that finds no connection dials. The
// first successful dial serves all waiting requests, and a failed dial fails only the request that started it.
func (h *clientHost) dial(call *Exchange) {
	t := h.transport
	h.dials++
	number := h.dials
	call.id = number
	h.dialing = t.process.dial(h.addr, t.config.DialTimeout, t.config.OnRouted, func(conn *Conn, err error) {
		switch {
		case err != nil:
			if call.id == number && h.stopWaiting(call) { // skip an Exchange that has been reused for another request
				call.finish(nil, err)
			}
		case h.current != nil:
			conn.Close()
		default:
			h.adopt(conn)
		}
	})
}

func (h *clientHost) stopWaiting(call *Exchange) bool {
	for i, other := range h.waiting {
		if other == call {
			h.waiting = append(h.waiting[:i], h.waiting[i+1:]...)
			return true
		}
	}
	return false
}

func (h *clientHost) adopt(conn *Conn) {
	config := &h.transport.config
	cc := &clientConn{host: h, conn: conn, readIdle: config.ReadIdle, pingTimeout: config.PingTimeout}
	if config.NoPings {
		cc.readIdle, cc.keepAlive.enabled = tcpKeepAlive, true
	}
	h.current = cc
	conn.OnClose(func(err error) { cc.end(err) })
	conn.deliverTo(cc)
	cc.healthTimer = conn.scope.AfterRun(cc.readIdle, "read idle", cc)
	waiting := h.waiting
	h.waiting = nil
	for _, call := range waiting {
		cc.send(call)
	}
}

func (cc *clientConn) send(call *Exchange) {
	cc.lastID++
	call.conn, call.id = cc, cc.lastID
	cc.calls.add(call.id, call)
	cc.conn.send(frame{kind: frameRequest, id: call.id, payload: call.payload})
	call.payload = nil
}

func (cc *clientConn) receive(f frame) {
	switch f.kind {
	case frameMessage:
		if i := cc.calls.find(f.id); i >= 0 {
			cc.calls[i].value.handler.Message(f.payload)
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
		cc.pinged = false
	case frameGoAway:
		cc.goAway = true
		if cc.host.current == cc {
			cc.host.current = nil
		}
	}
}

// Run is the connection's health check. Once nothing has been received for ReadIdle it sends a ping, and it closes the
// connection if nothing arrives within PingTimeout. The timer is not reset for each frame, so a busy connection costs
// almost nothing.
func (cc *clientConn) Run() {
	if cc.keepAlive.enabled {
		cc.probeKeepAlive()
		return
	}
	conn := cc.conn
	silent := conn.net.dc.kernel.Now().Sub(conn.lastReceived)
	limit := cc.readIdle
	if cc.pinged && silent >= limit {
		limit += cc.pingTimeout
	} else {
		cc.pinged = false
	}
	switch {
	case !cc.pinged && cc.tryElidePings():
	case silent < limit:
		cc.healthTimer = conn.scope.AfterRun(limit-silent, "read idle", cc)
	case cc.pinged:
		conn.net.dc.kernel.Because(conn.SilenceCause(conn.lastReceived))
		cc.conn.Close()
		cc.end(ErrConnectionLost)
	default:
		cc.ping()
	}
}

func (cc *clientConn) ping() {
	cc.pinged = true
	cc.conn.send(frame{kind: framePing})
	cc.healthTimer = cc.conn.scope.AfterRun(cc.pingTimeout, "ping", cc)
}

// stopHealthCheck stops the connection's pings or keepalive probes.
func (cc *clientConn) stopHealthCheck() {
	cc.healthTimer.Stop()
	cc.stopElidingPings()
}

// end fails all requests on the connection with err.
func (cc *clientConn) end(err error) {
	if cc.host.current == cc {
		cc.host.current = nil
	}
	cc.stopHealthCheck()
	calls := cc.calls
	cc.calls = nil
	for _, call := range calls {
		if call.value.conn == cc && call.value.id == call.id { // skip an Exchange that has been reused for another request
			call.value.finish(nil, err)
		}
	}
	if lost := cc.host.transport.config.OnLost; lost != nil {
		lost(err)
	}
}

func (x *Exchange) finish(payload any, err error) {
	x.timer.Stop()
	if caller := x.handler; caller != nil {
		x.handler = nil
		caller.Ended(payload, err)
	}
}

// Run handles the expiry of the request's deadline.
func (x *Exchange) Run() {
	caller := x.handler
	x.host.transport.process.Kernel().Because(x.SilenceCause())
	x.Cancel()
	caller.Ended(nil, sim.ErrTimeout)
}

// Send sends a message to the server on a stream. Wait for the server's first message before calling it, since the
// server may not be listening until then.
func (x *Exchange) Send(msg any) {
	if x.handler != nil && x.conn != nil {
		x.conn.conn.send(frame{kind: frameMessage, id: x.id, payload: msg})
	}
}

// Cancel cancels the request and notifies the server. The handler is not called again.
func (x *Exchange) Cancel() {
	if x.handler == nil {
		return
	}
	x.handler = nil
	x.timer.Stop()
	if x.conn == nil {
		x.host.stopWaiting(x)
		return
	}
	if x.conn.calls.take(x.id) != nil {
		x.conn.conn.send(frame{kind: frameCancel, id: x.id})
	}
}

// IsConnectionError reports whether err means that no response arrived, so it is unknown whether the server processed
// the request.
func IsConnectionError(err error) bool {
	for _, target := range [...]error{ErrRefused, ErrUnreachable, ErrReset, ErrDialTimeout, ErrNoSuchHost,
		ErrClosed, ErrConnectionLost, ErrTimedOut, ErrConnectTimedOut, sim.ErrTimeout} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

package hardware

import "slices"

// inFlightStreams holds the requests in flight on a connection. IDs are stored inline, because a connection may carry many
// watches and a lookup should not have to dereference each of them.
type inFlightStreams[T any] []streamEntry[T]

type streamEntry[T any] struct {
	id    uint32
	value *T
}

func (s *inFlightStreams[T]) add(id uint32, of *T) { *s = append(*s, streamEntry[T]{id, of}) }

func (s inFlightStreams[T]) find(id uint32) int {
	for i, v := range slices.Backward(s) {
		if v.id == id {
			return i
		}
	}
	return -1
}

// take removes and returns the entry with the given ID, or nil if there is none.
func (s *inFlightStreams[T]) take(id uint32) *T {
	i := s.find(id)
	if i < 0 {
		return nil
	}
	of := (*s)[i].value
	*s = slices.Delete(*s, i, i+1)
	return of
}

// HTTPGet is implemented by requests that represent a GET of a path. Probes and health checks send such requests to any
// kind of server.
type HTTPGet interface{ HTTPPath() string }

// HTTPSGet is an HTTPGet that can use TLS.
type HTTPSGet interface {
	HTTPGet
	// TLSClient returns the client's side of the handshake, or nil for a request without TLS.
	TLSClient() *TLSClient
}

// HTTPResponse is implemented by responses to an HTTPGet, which have an HTTP status and a body.
type HTTPResponse interface {
	HTTPStatus() (status int, body string)
}

// Server is an HTTP/2 server that handles requests arriving on a port.
type Server struct {
	listener *Listener // nil if connections are passed to Accept directly
	handler  func(*Call)
	conns    []*serverConn
	draining bool
}

type serverConn struct {
	server            *Server
	conn              *Conn
	calls             inFlightStreams[Call]
	tlsEstablished    bool // the TLS handshake has succeeded; see Call.TLSHandshake
	hasElidedMessages bool // at least one call on this connection has elided messages; see Call.TryElideMessages
}

// Call is the server's side of one request, until it is answered or canceled.
type Call struct {
	Request any

	conn      *serverConn
	id        uint32
	done      bool
	onCancel  func()
	onMessage func(msg any)
	elider    MessageElider // nil unless the call's messages are elided
}

// TLSHandshake simulates the TLS handshake of the call's connection. It returns the result of check, which is not called
// again once it has succeeded on this connection.
func (c *Call) TLSHandshake(check func() error) error {
	if c.conn.tlsEstablished {
		return nil
	}
	err := check()
	c.conn.tlsEstablished = err == nil
	return err
}

// Serve is ServeOn for all addresses of the machine.
func (p *Process) Serve(port int, handler func(*Call)) (*Server, error) {
	return p.ServeOn("", port, handler)
}

// ServeOn listens like ListenOn, and calls handler in the process's scope for each request.
func (p *Process) ServeOn(host string, port int, handler func(*Call)) (*Server, error) {
	s := NewServer(handler)
	l, err := p.ListenOn(host, port, s.Accept)
	if err != nil {
		return nil, err
	}
	s.listener = l
	return s, nil
}

// NewServer returns a server without a listener. It serves the connections that are passed to Accept.
func NewServer(handler func(*Call)) *Server { return &Server{handler: handler} }

// Accept starts serving a connection.
func (s *Server) Accept(conn *Conn) {
	sc := &serverConn{server: s, conn: conn}
	s.conns = append(s.conns, sc)
	conn.OnClose(func(error) { sc.end() })
	conn.setReceiver(sc)
	if s.draining {
		conn.send(frame{kind: frameGoAway})
	}
}

// ShareConn serves a connection on a port that HTTP shares with another protocol. The client's first frame selects the protocol. If it is
// an HTTP request, onHTTP is called and then Accept. Otherwise, onMessage gets all messages, as with Conn.OnMessage.
func (s *Server) ShareConn(conn *Conn, onHTTP func(), onMessage func(any)) {
	conn.setReceiver(&protocolDetector{server: s, conn: conn, onHTTP: onHTTP, onMessage: onMessage})
}

// protocolDetector receives the first frame of a connection, and replaces itself with the receiver for that frame's protocol.
type protocolDetector struct {
	server    *Server
	conn      *Conn
	onHTTP    func()
	onMessage func(any)
}

func (d *protocolDetector) receive(f frame) {
	switch {
	case d.conn.receiver != frameReceiver(d): // already detected: this frame was buffered along with the first one
	case f.kind == frameRequest:
		d.onHTTP()
		d.server.Accept(d.conn)
	default:
		d.conn.OnMessage(d.onMessage)
	}
	if d.conn.receiver != nil {
		d.conn.receiver.receive(f)
	}
}

// ConnectionCount returns how many connections are open.
func (s *Server) ConnectionCount() int { return len(s.conns) }

// CallsInFlight returns the number of requests in flight.
func (s *Server) CallsInFlight() int {
	n := 0
	for _, sc := range s.conns {
		n += len(sc.calls)
	}
	return n
}

// Drain stops accepting connections and sends GOAWAY on the existing ones, so that clients send no new requests.
// Requests and streams in flight continue.
func (s *Server) Drain() {
	if s.draining {
		return
	}
	s.draining = true
	s.stopListening()
	for _, sc := range s.conns {
		sc.conn.send(frame{kind: frameGoAway})
	}
}

// Close stops accepting connections and closes the existing ones.
func (s *Server) Close() {
	s.stopListening()
	for _, sc := range append([]*serverConn(nil), s.conns...) {
		sc.conn.Close()
		sc.end()
	}
}

func (s *Server) stopListening() {
	if s.listener != nil {
		s.listener.Close()
	}
}

func (sc *serverConn) receive(f frame) {
	switch f.kind {
	case frameRequest:
		call := sc.conn.net.callFreeList.Get()
		call.Request = f.payload
		call.conn = sc
		call.id = f.id
		sc.calls.add(f.id, call)
		sc.server.handler(call)
	case frameMessage:
		if i := sc.calls.find(f.id); i >= 0 && sc.calls[i].value.onMessage != nil {
			sc.calls[i].value.onMessage(f.payload)
		}
	case frameCancel:
		if call := sc.calls.take(f.id); call != nil {
			call.abandon()
		}
	case framePing:
		sc.conn.send(frame{kind: framePong})
	}
}

func (sc *serverConn) end() {
	for i, other := range sc.server.conns {
		if other == sc {
			sc.server.conns = append(sc.server.conns[:i], sc.server.conns[i+1:]...)
			break
		}
	}
	calls := sc.calls
	sc.calls = nil
	for _, call := range calls {
		if call.value.conn == sc && call.value.id == call.id { // skip a Call that has been recycled for another request
			call.value.abandon()
		}
	}
}

func (c *Call) abandon() {
	c.done = true
	if c.onCancel != nil {
		c.onCancel()
	}
}

// Recycle recycles a completed call. Nothing may refer to the call afterward.
func (c *Call) Recycle() { c.conn.conn.net.callFreeList.Put(c) }

// Done reports whether the call has been answered or canceled.
func (c *Call) Done() bool { return c.done }

// OnCancel sets the callback that runs if the client cancels the call or the connection ends before the response is
// sent.
func (c *Call) OnCancel(fn func()) { c.onCancel = fn }

// OnMessage sets the callback for subsequent messages that the client sends with ClientRequest.Send.
func (c *Call) OnMessage(fn func(msg any)) { c.onMessage = fn }

// RemoteMachineName returns the name of the machine that the request came from, which may be a load balancer.
func (c *Call) RemoteMachineName() string { return c.conn.conn.RemoteName() }

// RemoteIP returns the address of the client.
func (c *Call) RemoteIP() string { return c.conn.conn.RemoteIP() }

// Reply sends the response and ends the call. It does nothing if the call is already done.
func (c *Call) Reply(payload any) { c.end(payload, nil) }

// Fail responds with an error and ends the call.
func (c *Call) Fail(err error) { c.end(nil, err) }

func (c *Call) end(payload any, err error) {
	if c.done {
		return
	}
	c.done = true
	c.conn.calls.take(c.id)
	c.conn.conn.send(frame{kind: frameReply, id: c.id, payload: payload, err: err})
}

// Send sends one message of a stream; Reply or Fail ends the stream.
func (c *Call) Send(payload any) {
	if !c.done {
		c.conn.conn.send(frame{kind: frameMessage, id: c.id, payload: payload})
	}
}

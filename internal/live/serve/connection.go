package serve

import (
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ksim/internal/live/session"
	"ksim/sim/gateway"
	"ksim/sim/hardware"
)

// connection is a real client's TCP connection, below the TLS layer.
type connection struct {
	net.Conn
	server  *Server
	id      int
	apiKind string // gateway.KubernetesAPI or gateway.EtcdAPI

	// These fields are accessed only from the session's goroutine.
	simulationRun     *session.InteractiveRun // the simulation run in which the connection was opened
	simulatedConnLost bool                    // the simulated connection no longer exists

	lock               sync.Mutex
	stateChanged       *sync.Cond // signaled when paused or closed changes
	writesPaused       bool       // blocks all writes, including replies to pings
	closed             bool
	calls              map[int]*inFlightRequest
	lastCallID         int
	previousCallHeader gateway.Header // the previous call's header, reused if the next one is equal
}

// connect asks the simulation to dial on behalf of a real client. The client receives no data until the dial succeeds.
func (s *Server) connect(p *Port, socket *net.TCPConn) {
	c := &connection{Conn: socket, server: s, apiKind: p.API, calls: map[int]*inFlightRequest{}}
	c.stateChanged = sync.NewCond(&c.lock)
	s.lock.Lock()
	s.lastConnectionID++
	c.id, s.connections[s.lastConnectionID] = s.lastConnectionID, c
	s.lock.Unlock()
	s.forwardToSession(c, &gateway.ClientMessage{Action: gateway.ActionConnect, API: p.API, Address: p.Address})
}

// setPaused blocks or unblocks writes to the connection.
func (c *connection) setPaused(paused bool) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if c.writesPaused != paused {
		c.writesPaused = paused
		c.stateChanged.Broadcast()
	}
}

func (c *connection) Write(data []byte) (int, error) {
	c.lock.Lock()
	for c.writesPaused && !c.closed {
		c.stateChanged.Wait()
	}
	c.lock.Unlock()
	return c.Conn.Write(data)
}

// Read closes a paused connection when the client disconnects. Otherwise the HTTP server would keep waiting for the
// blocked writer.
func (c *connection) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	var timeout net.Error
	if err != nil && !(errors.As(err, &timeout) && timeout.Timeout()) {
		c.lock.Lock()
		paused := c.writesPaused
		c.lock.Unlock()
		if paused {
			_ = c.Close() // the client has already disconnected
		}
	}
	return n, err
}

// Close closes both the real and the simulated connection.
func (c *connection) Close() error {
	err := c.Conn.Close() // close the socket first, so that the client sees no errors for individual calls
	c.lock.Lock()
	wasClosed := c.closed
	c.closed = true
	c.stateChanged.Broadcast()
	for _, call := range c.calls { // any order: each call is ended independently
		call.responseParts.put(responsePart{isLast: true, err: net.ErrClosed})
	}
	c.lock.Unlock()
	if wasClosed {
		return nil
	}
	s := c.server
	s.lock.Lock()
	delete(s.connections, c.id)
	s.lock.Unlock()
	s.forwardToSession(c, &gateway.ClientMessage{Action: gateway.ActionClose})
	return err
}

// reset aborts the connection so that the client sees "connection reset by peer".
func (c *connection) reset() {
	_ = c.Conn.(*net.TCPConn).SetLinger(0) // fails only if the socket is already closed
	_ = c.Close()
}

// inFlightRequest is an in-flight request whose response is relayed from the simulation to the client.
type inFlightRequest struct {
	id            int
	responseParts *mailbox[responsePart]
	unsentBytes   atomic.Int64 // the size of the data in responseParts
}

// responsePart is one piece of a response: its status and header, a chunk of data, or its end.
type responsePart struct {
	status int
	header gateway.Header // the response header, or the trailer if isLast is set
	data   []byte
	isLast bool
	err    error
}

// startCall registers a new call and sends its request to the simulation.
func (c *connection) startCall(m *gateway.ClientMessage) *inFlightRequest {
	c.lock.Lock()
	defer c.lock.Unlock()
	// share the map so that the recording stores only one copy
	if maps.EqualFunc(m.Header, c.previousCallHeader, slices.Equal) {
		m.Header = c.previousCallHeader
	}
	c.previousCallHeader = m.Header
	c.lastCallID++
	new := &inFlightRequest{id: c.lastCallID, responseParts: newMailbox[responsePart]()}
	c.calls[new.id], m.Call = new, new.id
	if c.closed {
		new.responseParts.put(responsePart{isLast: true, err: net.ErrClosed})
	}
	c.server.forwardToSession(c, m)
	return new
}

func (c *connection) removeCall(old *inFlightRequest) {
	c.lock.Lock()
	defer c.lock.Unlock()
	delete(c.calls, old.id)
	c.server.unsentBytes.Add(-old.unsentBytes.Swap(0))
}

// simulationCallbacks is the Server's callback interface for the simulation, which uses it to deliver responses and connection events.
type simulationCallbacks Server

func (sc *simulationCallbacks) Connected(number int, err error) {
	s := (*Server)(sc)
	if c := s.findConnection(number); c != nil && err == nil {
		s.listener.incoming.put(tls.Server(c, s.tls[c.apiKind]))
	} else {
		sc.ConnectionLost(number, err)
	}
}

// connectionCloseDelay is how long a real connection stays open after the simulated one ends, so that pending responses can be
// written. A heuristic: much longer than a loopback write, but too short for a person to notice.
const connectionCloseDelay = 50 * time.Millisecond

func (sc *simulationCallbacks) ConnectionLost(number int, err error) {
	c := (*Server)(sc).findConnection(number)
	if c == nil {
		return
	}
	c.simulatedConnLost = true
	end := c.reset
	if errors.Is(err, hardware.ErrClosed) {
		end = func() { _ = c.Close() } // an orderly close; the client sees EOF
	}
	time.AfterFunc(connectionCloseDelay, end)
}

func (sc *simulationCallbacks) WriteHeader(connection, call, status int, header gateway.Header) {
	sc.enqueueResponse(connection, call, responsePart{status: status, header: header})
}

func (sc *simulationCallbacks) Write(connection, call int, data []byte) {
	sc.enqueueResponse(connection, call, responsePart{data: data})
}

func (sc *simulationCallbacks) EndResponse(connection, call int, trailer gateway.Header, err error) {
	sc.enqueueResponse(connection, call, responsePart{isLast: true, header: trailer, err: err})
}

// maxUnsentBytes is the default limit on the total size of the responses that are buffered for slow clients. Beyond that, the responses
// with the largest backlog are aborted, just as the API server ends a watch that is too slow. A heuristic: larger than a list of 20,000
// pods.
const maxUnsentBytes = 256 << 20

func (sc *simulationCallbacks) enqueueResponse(number, callNumber int, next responsePart) {
	sc.responseCount++
	s := (*Server)(sc)
	s.limitUnsentBytes()
	c := s.findConnection(number)
	if c == nil {
		return
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	if call := c.calls[callNumber]; call != nil {
		c.addUnsentBytes(call, len(next.data))
		call.responseParts.put(next)
	}
}

// addUnsentBytes changes the backlog of a call, and the server's total with it. bytes is negative if the backlog shrinks.
func (c *connection) addUnsentBytes(call *inFlightRequest, bytes int) {
	call.unsentBytes.Add(int64(bytes))
	c.server.unsentBytes.Add(int64(bytes))
}

// limitUnsentBytes aborts responses until the backlog of all clients is within the limit.
func (s *Server) limitUnsentBytes() {
	for s.unsentBytes.Load() > s.MaxUnsentBytes {
		c, call := s.largestBacklog()
		if call == nil {
			return
		}
		c.abort(call)
	}
}

// largestBacklog returns the call that has the most unsent bytes, or nil if no call has any.
func (s *Server) largestBacklog() (*connection, *inFlightRequest) {
	s.lock.Lock()
	connections := slices.Collect(maps.Values(s.connections)) // any order: only the largest backlog matters
	s.lock.Unlock()
	var owner *connection
	var largest *inFlightRequest
	var most int64
	for _, c := range connections {
		c.lock.Lock()
		for _, call := range c.calls { // any order: among equals, it does not matter which one is aborted
			if bytes := call.unsentBytes.Load(); bytes > most {
				owner = c
				largest = call
				most = bytes
			}
		}
		c.lock.Unlock()
	}
	return owner, largest
}

// abort drops what is queued for a call, and ends the call for both the client and the simulation.
func (c *connection) abort(call *inFlightRequest) {
	c.lock.Lock()
	defer c.lock.Unlock()
	delete(c.calls, call.id)
	for _, part := range call.responseParts.take() {
		c.addUnsentBytes(call, -len(part.data))
	}
	call.responseParts.put(responsePart{isLast: true, err: errors.New("the client does not read")})
	// Cancel the simulated call here, because the goroutine that normally does so may be blocked writing to the client.
	c.server.forwardToSession(c, &gateway.ClientMessage{Action: gateway.ActionCancel, Call: call.id})
}

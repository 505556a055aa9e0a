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
	server *Server
	number int

	// These fields are accessed only from the session's goroutine.
	run  *session.InteractiveRun // the simulation run in which the connection was opened
	lost bool                    // the simulated connection no longer exists

	lock     sync.Mutex
	changed  *sync.Cond // signaled when paused or closed changes
	paused   bool       // blocks all writes, including replies to pings
	closed   bool
	calls    map[int]*call
	lastCall int
	header   gateway.Header // the previous call's header, reused if the next one is equal
}

// connect asks the simulation to dial on behalf of a real client. The client receives no data until the dial succeeds.
func (s *Server) connect(p *Port, socket *net.TCPConn) {
	c := &connection{Conn: socket, server: s, calls: map[int]*call{}}
	c.changed = sync.NewCond(&c.lock)
	s.lock.Lock()
	s.lastConnection++
	c.number, s.connections[s.lastConnection] = s.lastConnection, c
	s.lock.Unlock()
	s.send(c, &gateway.Message{Action: gateway.Connect, API: p.API, Address: p.Address})
}

// setPaused blocks or unblocks writes to the connection.
func (c *connection) setPaused(paused bool) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if c.paused != paused {
		c.paused = paused
		c.changed.Broadcast()
	}
}

func (c *connection) Write(data []byte) (int, error) {
	c.lock.Lock()
	for c.paused && !c.closed {
		c.changed.Wait()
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
		held := c.paused
		c.lock.Unlock()
		if held {
			_ = c.Close() // the client has already disconnected
		}
	}
	return n, err
}

// Close closes both the real and the simulated connection.
func (c *connection) Close() error {
	err := c.Conn.Close() // close the socket first, so that the client sees no errors for individual calls
	c.lock.Lock()
	was := c.closed
	c.closed = true
	c.changed.Broadcast()
	for _, call := range c.calls { // any order: each call is ended independently
		call.parts.put(responsePart{end: true, err: net.ErrClosed})
	}
	c.lock.Unlock()
	if was {
		return nil
	}
	s := c.server
	s.lock.Lock()
	delete(s.connections, c.number)
	s.lock.Unlock()
	s.send(c, &gateway.Message{Action: gateway.Close})
	return err
}

// reset aborts the connection so that the client sees "connection reset by peer".
func (c *connection) reset() {
	_ = c.Conn.(*net.TCPConn).SetLinger(0) // fails only if the socket is already closed
	_ = c.Close()
}

// call is an in-flight request whose response is relayed from the simulation to the client.
type call struct {
	number      int
	parts       *mailbox[responsePart]
	unsentBytes atomic.Int64 // bytes queued but not yet written to the client
}

// responsePart is one piece of a response: its status and header, a chunk of data, or its end.
type responsePart struct {
	status int
	header gateway.Header // the response header, or the trailer if end is set
	data   []byte
	end    bool
	err    error
}

// startCall registers a new call and sends its request to the simulation.
func (c *connection) startCall(m *gateway.Message) *call {
	c.lock.Lock()
	defer c.lock.Unlock()
	if maps.EqualFunc(m.Header, c.header, slices.Equal) { // share the map so that the recording stores only one copy
		m.Header = c.header
	}
	c.header = m.Header
	c.lastCall++
	new := &call{number: c.lastCall, parts: newMailbox[responsePart]()}
	c.calls[new.number], m.Call = new, new.number
	if c.closed {
		new.parts.put(responsePart{end: true, err: net.ErrClosed})
	}
	c.server.send(c, m)
	return new
}

func (c *connection) removeCall(old *call) {
	c.lock.Lock()
	defer c.lock.Unlock()
	delete(c.calls, old.number)
}

// peer is the Server's callback interface for the simulation, which uses it to deliver responses and connection events.
type peer Server

func (p *peer) Connected(number int, err error) {
	s := (*Server)(p)
	if c := s.findConnection(number); c != nil && err == nil {
		s.listener.incoming.put(tls.Server(c, s.tls))
	} else {
		p.Lost(number, err)
	}
}

// closeDelay is how long a real connection stays open after the simulated one ends, so that pending responses can be
// written. A heuristic: much longer than a loopback write, but too short for a person to notice.
const closeDelay = 50 * time.Millisecond

func (p *peer) Lost(number int, err error) {
	c := (*Server)(p).findConnection(number)
	if c == nil {
		return
	}
	c.lost = true
	end := c.reset
	if errors.Is(err, hardware.ErrClosed) {
		end = func() { _ = c.Close() } // an orderly close; the client sees EOF
	}
	time.AfterFunc(closeDelay, end)
}

func (p *peer) Head(connection, call, status int, header gateway.Header) {
	p.enqueueResponse(connection, call, responsePart{status: status, header: header})
}

func (p *peer) Write(connection, call int, data []byte) {
	p.enqueueResponse(connection, call, responsePart{data: data})
}

func (p *peer) End(connection, call int, trailer gateway.Header, err error) {
	p.enqueueResponse(connection, call, responsePart{end: true, header: trailer, err: err})
}

// maxUnsentBytes is how much of a stream is buffered for a client that does not read. Beyond that the stream is
// aborted, just as the API server ends a watch that is too slow. A heuristic: larger than a list of 20,000 pods.
const maxUnsentBytes = 256 << 20

func (p *peer) enqueueResponse(number, callNumber int, next responsePart) {
	p.responseCount++
	c := (*Server)(p).findConnection(number)
	if c == nil {
		return
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	call := c.calls[callNumber]
	if call == nil {
		return
	}
	if call.unsentBytes.Add(int64(len(next.data))) > maxUnsentBytes+int64(len(next.data)) {
		delete(c.calls, callNumber)
		next = responsePart{end: true, err: errors.New("the client does not read")}
	}
	call.parts.put(next)
}

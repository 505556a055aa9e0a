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

// connection is a real connection, beneath its TLS.
type connection struct {
	net.Conn
	server *Server
	number int

	// Only the goroutine of the session uses these.
	run  *session.Run // the run in which the connection was opened
	lost bool         // the simulation does not know it any more

	lock     sync.Mutex
	changed  *sync.Cond // held or closed has
	held     bool       // nothing is written, not even the answer to a ping
	closed   bool
	calls    map[int]*call
	lastCall int
	header   gateway.Header // the header of the last call
}

// connect has the simulation dial for a client. The client gets no byte until that has succeeded.
func (s *Server) connect(p *Port, socket *net.TCPConn) {
	c := &connection{Conn: socket, server: s, calls: map[int]*call{}}
	c.changed = sync.NewCond(&c.lock)
	s.lock.Lock()
	s.last++
	c.number, s.connections[s.last] = s.last, c
	s.lock.Unlock()
	s.send(c, &gateway.Message{Does: gateway.Connect, API: p.API, Address: p.Address})
}

// hold makes the connection silent, or lets it go on.
func (c *connection) hold(silent bool) {
	c.lock.Lock()
	defer c.lock.Unlock()
	if c.held != silent {
		c.held = silent
		c.changed.Broadcast()
	}
}

func (c *connection) Write(data []byte) (int, error) {
	c.lock.Lock()
	for c.held && !c.closed {
		c.changed.Wait()
	}
	c.lock.Unlock()
	return c.Conn.Write(data)
}

// Read notices that the client has gone, even if a writer is held and the HTTP server waits for that.
func (c *connection) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	var timeout net.Error
	if err != nil && !(errors.As(err, &timeout) && timeout.Timeout()) {
		c.lock.Lock()
		held := c.held
		c.lock.Unlock()
		if held {
			_ = c.Close() // it is gone already
		}
	}
	return n, err
}

// Close closes the real connection and the simulated one.
func (c *connection) Close() error {
	err := c.Conn.Close() // first, so that the client hears nothing of single calls
	c.lock.Lock()
	was := c.closed
	c.closed = true
	c.changed.Broadcast()
	for _, call := range c.calls { // any order: they are independent
		call.parts.put(part{end: true, err: net.ErrClosed})
	}
	c.lock.Unlock()
	if was {
		return nil
	}
	s := c.server
	s.lock.Lock()
	delete(s.connections, c.number)
	s.lock.Unlock()
	s.send(c, &gateway.Message{Does: gateway.Close})
	return err
}

// reset ends the connection so that the client reads "connection reset by peer".
func (c *connection) reset() {
	_ = c.Conn.(*net.TCPConn).SetLinger(0) // if it is closed already, so much the better
	_ = c.Close()
}

// call is a request whose answer is on its way from the simulation to the client.
type call struct {
	number int
	parts  *mailbox[part]
	unsent atomic.Int64 // bytes
}

// part is a piece of an answer: its head, data, or its end.
type part struct {
	status int
	header gateway.Header // or the trailer
	data   []byte
	end    bool
	err    error
}

// begin makes a call, and sends its request.
func (c *connection) begin(m *gateway.Message) *call {
	c.lock.Lock()
	defer c.lock.Unlock()
	if maps.EqualFunc(m.Header, c.header, slices.Equal) { // the recording then keeps one copy
		m.Header = c.header
	}
	c.header = m.Header
	c.lastCall++
	new := &call{number: c.lastCall, parts: newMailbox[part]()}
	if c.calls[new.number], m.Call = new, new.number; c.closed {
		new.parts.put(part{end: true, err: net.ErrClosed})
	}
	c.server.send(c, m)
	return new
}

func (c *connection) forget(old *call) {
	c.lock.Lock()
	defer c.lock.Unlock()
	delete(c.calls, old.number)
}

// peer is the server as the simulation sees it.
type peer Server

func (p *peer) Connected(number int, err error) {
	s := (*Server)(p)
	if c := s.find(number); c != nil && err == nil {
		s.dialled.next.put(tls.Server(c, s.tls))
	} else {
		p.Lost(number, err)
	}
}

// lastWords is how long a connection stays after the simulated one has ended, so that the answers before its end are
// written. chosen: far more than a write to the loopback takes, and less than a person notices.
const lastWords = 50 * time.Millisecond

func (p *peer) Lost(number int, err error) {
	c := (*Server)(p).find(number)
	if c == nil {
		return
	}
	c.lost = true
	end := c.reset
	if errors.Is(err, hardware.ErrClosed) {
		end = func() { _ = c.Close() } // the client learns of it by itself
	}
	time.AfterFunc(lastWords, end)
}

func (p *peer) Head(connection, call, status int, header gateway.Header) {
	p.tell(connection, call, part{status: status, header: header})
}

func (p *peer) Write(connection, call int, data []byte) { p.tell(connection, call, part{data: data}) }

func (p *peer) End(connection, call int, trailer gateway.Header, err error) {
	p.tell(connection, call, part{end: true, header: trailer, err: err})
}

// mostUnsent is how much of a stream may wait for a client that does not read. Then the stream breaks off, as the API
// server ends a watch that is too slow. chosen: more than a list of 20,000 pods.
const mostUnsent = 256 << 20

func (p *peer) tell(number, of int, next part) {
	p.answers++
	c := (*Server)(p).find(number)
	if c == nil {
		return
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	call := c.calls[of]
	if call == nil {
		return
	}
	if call.unsent.Add(int64(len(next.data))) > mostUnsent+int64(len(next.data)) {
		delete(c.calls, of)
		next = part{end: true, err: errors.New("the client does not read")}
	}
	call.parts.put(next)
}

package gateway

import (
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Connection is the simulated twin of a real TCP connection.
type Connection struct {
	Number  int
	Address string            // that was dialled
	Process *hardware.Process // stands for the client, and ends with the connection
	Conn    *hardware.Conn    // nil: it is still being made
	clients *Clients
	handle  Handler
	calls   []*Call     // that have not ended, oldest first
	began   sim.EventID // the first request of its latest Change
	changed sim.Time    // when it has last changed something
	silent  bool        // the server has accepted the connection, but does not serve yet
}

func (cs *Clients) connect(m *Message) {
	c := &Connection{Number: m.Connection, Address: m.Address, clients: cs}
	cs.open = append(cs.open, c)
	c.Process = cs.machine.Visit("client", func(p *hardware.Process) {
		p.Dial(m.Address, sim.Forever, func(conn *hardware.Conn, err error) {
			c.Conn = conn
			if err != nil {
				c.connected(err)
				c.close()
				return
			}
			c.handle = cs.protocols[m.API](c)
			if !c.silent {
				c.connected(nil)
			}
		})
	})
	if !c.Process.Alive() { // the administrator's machine is off
		c.Lost(hardware.ErrUnreachable)
		return
	}
	c.Process.Scope().OnKill(func() { c.Lost(hardware.ErrReset) })
}

func (c *Connection) connected(err error) {
	if peer := c.clients.Peer; peer != nil {
		peer.Connected(c.Number, err)
	}
}

// AwaitGreeting lets a Protocol hold up the client's handshake until it calls greeted. Meanwhile a client with several
// endpoints uses the others.
func (c *Connection) AwaitGreeting() (greeted func()) {
	c.silent = true
	return func() {
		c.silent = false
		if c.handle != nil { // otherwise the greeting has overtaken the end of the dial
			c.connected(nil)
		}
	}
}

// Lost tells the client that the simulated connection has ended, and ends all its calls.
func (c *Connection) Lost(err error) {
	if peer := c.clients.Peer; c.close() && peer != nil {
		peer.Lost(c.Number, err)
	}
}

// close ends the connection, and reports whether it was open.
func (c *Connection) close() bool {
	i := slices.Index(c.clients.open, c)
	if i < 0 {
		return false
	}
	c.clients.open, c.calls = slices.Delete(c.clients.open, i, i+1), nil
	if c.Process.Alive() {
		c.Process.Exit(0, "the connection has ended")
	}
	return true
}

func (c *Connection) begin(m *Message) {
	if c.handle == nil || c.silent { // only a file that was written by hand sends before it is connected
		return
	}
	call := &Call{Message: m, connection: c, scope: c.Process.Scope().Child("call")}
	if m.Streams {
		call.more = sim.NewQueue[*Message](c.Process.Kernel())
	}
	c.calls = append(c.calls, call)
	call.scope.Go("request", func(p *sim.Proc) {
		err := c.handle(p, call)
		if peer := call.peer(); peer != nil {
			peer.End(c.Number, m.Call, call.Trailer, err)
		}
		call.end()
	})
}

func (c *Connection) find(number int) *Call {
	for _, call := range c.calls {
		if call.Call == number {
			return call
		}
	}
	return nil
}

// Wait says what a client waits for. At speed 0, time passes only while a client waits.
type Wait int

// What a client can wait for.
const (
	ForAnswer  Wait = iota // that the server owes
	ForChange              // of one object, as kubectl wait does
	ForNothing             // as an informer, which only listens
)

// Call is one request with its answer.
type Call struct {
	*Message          // the request
	Waits      Wait   // the handler of a stream changes it
	Trailer    Header // is sent when the handler returns
	connection *Connection
	scope      *sim.Scope
	more       *sim.Queue[*Message] // Send and Finish; nil: the body is complete
}

func (c *Call) receive(m *Message) {
	if m.Does == Cancel {
		c.end()
	} else if c.more != nil {
		c.more.Put(m)
	}
}

func (c *Call) end() {
	c.connection.calls = slices.DeleteFunc(c.connection.calls, func(other *Call) bool { return other == c })
	c.scope.Kill("the call has ended")
}

// peer returns the peer that gets the answer; nil: nobody does.
func (c *Call) peer() Peer {
	if !c.scope.Alive() {
		return nil
	}
	return c.connection.clients.Peer
}

// Next waits for more data of a request that streams; ok is false when the client has sent all.
func (c *Call) Next(p *sim.Proc) (data string, ok bool) {
	if c.more == nil {
		return "", false
	}
	m, ok := c.more.Get(p, sim.Forever)
	if !ok || m.Does == Finish {
		c.more = nil
		return "", false
	}
	return m.Body, true
}

// Heard reports whether anybody gets the answer. If not, a handler need not encode it, but must do the same in the
// simulation.
func (c *Call) Heard() bool { return c.peer() != nil }

// Head begins the answer.
func (c *Call) Head(status int, header Header) {
	if peer := c.peer(); peer != nil {
		peer.Head(c.Connection, c.Call, status, header)
	}
}

// Write adds to the answer. The data must not be changed afterwards.
func (c *Call) Write(data []byte) {
	if peer := c.peer(); peer != nil {
		peer.Write(c.Connection, c.Call, data)
	}
}

// RealURL returns the URL at which a real client reaches a simulated one; if there is none, the simulated one. The
// result differs from session to session, so it may only go into an answer.
func (c *Call) RealURL(simulated string) string {
	if translate := c.connection.clients.RealURL; translate != nil {
		return translate(simulated)
	}
	return simulated
}

// Client names the program that asks, by the beginning of its User-Agent: kubectl, helm.
func (c *Call) Client() string {
	name, _, _ := strings.Cut(c.Header.Get("User-Agent"), "/")
	name = strings.TrimSpace(name)
	switch name {
	case "":
		return "client"
	case "grpc-go": // etcdctl does not say its name
		return "etcd-client"
	}
	return name
}

// Change is the first of several requests by which a client changes something, one soon after the other: one act of a
// person, such as kubectl apply.
type Change struct {
	Request *Message
	Says    string // kubectl: delete pod/default/web
}

// pause is how long a connection must have changed nothing before its next request counts as a new Change. chosen:
// longer than the two seconds between the renewals of a leader's lease, which nobody does by hand.
const pause = 5 * time.Second

// Changes notes in the trace that the client is about to change something, as the cause of all that follows. request
// says it in a few words, such as "delete pod/default/web".
func (c *Call) Changes(request string) {
	e := sim.Event{Level: sim.Fault, Reason: "ClientRequest", Object: "client/" + c.Client(), Message: request}
	e.Name = c.Client() + ": " + request
	conn, kernel := c.connection, c.scope.Kernel()
	if conn.began != 0 && kernel.Now().Sub(conn.changed) < pause {
		e.Since = conn.began
	}
	id := c.scope.Emit(e)
	conn.changed = kernel.Now()
	if e.Since == 0 {
		conn.began = id
		conn.clients.Changes = append(conn.clients.Changes, Change{c.Message, e.Name})
	}
	kernel.Because(id)
}

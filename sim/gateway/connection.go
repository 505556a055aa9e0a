package gateway

import (
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Connection is the simulated counterpart of a real client's TCP connection.
type Connection struct {
	Number                  int
	Address                 string            // the simulated address that the client dialed
	ClientProcess           *hardware.Process // simulated process that represents the client; exits when the connection ends
	SimulatedConn           *hardware.Conn    // nil until the dial has completed
	clients                 *Clients
	handler                 Handler
	calls                   []*Call     // calls in progress, oldest first
	userActionStartEvent    sim.EventID // trace event of the first request in the connection's latest UserAction
	lastMutationTime        sim.Time    // time of the connection's most recent mutating request
	awaitingServerHandshake bool        // the server has accepted the connection but is not serving yet
}

func (cs *Clients) connect(m *ClientMessage) {
	c := &Connection{Number: m.Connection, Address: m.Address, clients: cs}
	cs.openConnections = append(cs.openConnections, c)
	c.ClientProcess = cs.machine.StartObserverProcess("client", func(p *hardware.Process) {
		p.Dial(m.Address, sim.NoTimeout, func(conn *hardware.Conn, err error) {
			c.SimulatedConn = conn
			if err != nil {
				c.notifyConnected(err)
				c.close()
				return
			}
			c.handler = cs.protocols[m.API](c)
			if !c.awaitingServerHandshake {
				c.notifyConnected(nil)
			}
		})
	})
	if !c.ClientProcess.Alive() { // the administrator's machine is powered off
		c.NotifyLost(hardware.ErrUnreachable)
		return
	}
	c.ClientProcess.Scope().OnKill(func() { c.NotifyLost(hardware.ErrReset) })
}

// PortKeys returns Clients.PortKeys.
func (c *Connection) PortKeys() *PortKeys { return c.clients.PortKeys }

func (c *Connection) notifyConnected(err error) {
	if peer := c.clients.Transport; peer != nil {
		peer.Connected(c.Number, err)
	}
}

// DelayHandshake lets a ProtocolFunc delay the client's handshake until the returned function is called. In the
// meantime, a client with several endpoints uses the others.
func (c *Connection) DelayHandshake() (done func()) {
	c.awaitingServerHandshake = true
	return func() {
		c.awaitingServerHandshake = false
		// If handler is nil, the server's handshake finished before the dial completed, and connect will notify the client.
		if c.handler != nil {
			c.notifyConnected(nil)
		}
	}
}

// NotifyLost notifies the client that the simulated connection has ended, and terminates all of its calls.
func (c *Connection) NotifyLost(err error) {
	if peer := c.clients.Transport; c.close() && peer != nil {
		peer.ConnectionLost(c.Number, err)
	}
}

// close closes the connection and reports whether it was open.
func (c *Connection) close() bool {
	i := slices.Index(c.clients.openConnections, c)
	if i < 0 {
		return false
	}
	c.clients.openConnections, c.calls = slices.Delete(c.clients.openConnections, i, i+1), nil
	if c.ClientProcess.Alive() {
		c.ClientProcess.Exit(0, "the connection has ended")
	}
	return true
}

func (c *Connection) startCall(m *ClientMessage) {
	// A live client waits for its connection. A recorded one may be early if the recording, the seed or a setting has been changed.
	if c.handler == nil || c.awaitingServerHandshake {
		c.ClientProcess.ReportUnmodeled("a recorded request is dropped, because its connection is not open yet in this run",
			"a real client would have waited for the connection")
		return
	}
	call := &Call{ClientMessage: m, connection: c, scope: c.ClientProcess.Scope().Child("call")}
	if m.HasStreamingBody {
		call.bodyMessages = sim.NewQueue[*ClientMessage](c.ClientProcess.Kernel())
	}
	c.calls = append(c.calls, call)
	call.scope.Go("request", func(p *sim.Proc) {
		err := c.handler(p, call)
		if peer := call.clientTransport(); peer != nil {
			peer.EndResponse(c.Number, m.Call, call.Trailer, err)
		}
		call.end()
	})
}

func (c *Connection) findCall(number int) *Call {
	for _, call := range c.calls {
		if call.Call == number {
			return call
		}
	}
	return nil
}

// ClientWaitKind describes what a client is waiting for. When the simulation is served at speed 0, virtual time advances only while a
// client is waiting.
type ClientWaitKind int

// The possible values of ClientWaitKind.
const (
	WaitForResponse     ClientWaitKind = iota // the client is waiting for the server's response
	WaitForObjectChange                       // the client is waiting for one object to change, as kubectl wait does
	NotWaiting                                // the client only listens, as an informer does
)

// Call is one request and its response.
type Call struct {
	*ClientMessage                // the request
	WaitKind       ClientWaitKind // what the client is waiting for; updated by streaming handlers
	Trailer        Header         // sent to the client when the handler returns
	connection     *Connection
	scope          *sim.Scope
	bodyMessages   *sim.Queue[*ClientMessage] // body messages of a streaming request; nil once the body is complete
}

func (c *Call) receive(m *ClientMessage) {
	if m.Action == ActionCancel {
		c.end()
	} else if c.bodyMessages != nil {
		c.bodyMessages.Put(m)
	}
}

func (c *Call) end() {
	c.connection.calls = slices.DeleteFunc(c.connection.calls, func(other *Call) bool { return other == c })
	c.scope.Kill("the call has ended")
}

// ReportUnmodeled records a notice that ksim does not model what the call asks for; see hardware.Machine.ReportUnmodeled.
func (c *Call) ReportUnmodeled(what, realEffect string) {
	c.connection.ClientProcess.ReportUnmodeled(what, realEffect)
}

// clientTransport returns the ClientTransport that receives the response, or nil if there is none.
func (c *Call) clientTransport() ClientTransport {
	if !c.scope.Alive() {
		return nil
	}
	return c.connection.clients.Transport
}

// NextBodyChunk waits for the next chunk of a streaming request body; ok is false once the client has finished sending.
func (c *Call) NextBodyChunk(p *sim.Proc) (data string, ok bool) {
	if c.bodyMessages == nil {
		return "", false
	}
	m, ok := c.bodyMessages.Get(p, sim.NoTimeout)
	if !ok || m.Action == ActionFinishBody {
		c.bodyMessages = nil
		return "", false
	}
	return m.Body, true
}

// HasRealClient reports whether a real client will receive the response. If not, a handler may skip encoding it, but must
// still have the same effect on the simulation.
func (c *Call) HasRealClient() bool { return c.clientTransport() != nil }

// WriteHeader sends the status code and header of the response.
func (c *Call) WriteHeader(status int, header Header) {
	if peer := c.clientTransport(); peer != nil {
		peer.WriteHeader(c.Connection, c.Call, status, header)
	}
}

// Write appends data to the response body. The caller must not modify data afterward.
func (c *Call) Write(data []byte) {
	if peer := c.clientTransport(); peer != nil {
		peer.Write(c.Connection, c.Call, data)
	}
}

// ToExternalURL translates a simulated URL to one that a real client can reach, or returns it unchanged if there is none. The
// result varies between sessions, so it must be used only in responses.
func (c *Call) ToExternalURL(simulated string) string {
	if translate := c.connection.clients.ToExternalURL; translate != nil {
		return translate(simulated)
	}
	return simulated
}

// ClientProgramName returns the name of the calling program, such as kubectl or helm, based on its User-Agent.
func (c *Call) ClientProgramName() string {
	name, _, _ := strings.Cut(c.Header.Get("User-Agent"), "/")
	name = strings.TrimSpace(name)
	switch name {
	case "":
		return "client"
	case "grpc-go": // etcdctl's User-Agent names only its gRPC library
		return "etcd-client"
	}
	return name
}

// UserAction represents one user action, such as kubectl apply. The action may consist of several mutating requests in
// quick succession; Request is the first of them.
type UserAction struct {
	Request *ClientMessage
	Summary string // for example, "kubectl: delete pod/default/web"
}

// minGapBetweenUserActions is how long a connection must go without a mutating request before the next one starts a new
// UserAction. A heuristic: it exceeds the 2s between leader election Lease renewals, which are not user actions.
const minGapBetweenUserActions = 5 * time.Second

// TraceMutatingRequest emits a trace event for a mutating request and makes it the cause of what follows. request is a short
// description, such as "delete pod/default/web". If the request fails, the caller passes the returned event to TraceFailedRequest.
func (c *Call) TraceMutatingRequest(request string) sim.EventID {
	e := sim.Event{Level: sim.LevelFault, Reason: "ClientRequest", Object: "client/" + c.ClientProgramName(), Message: request,
		Name: c.ClientProgramName() + ": " + request}
	conn, kernel := c.connection, c.scope.Kernel()
	if conn.userActionStartEvent != 0 && kernel.Now().Sub(conn.lastMutationTime) < minGapBetweenUserActions {
		e.Since = conn.userActionStartEvent
	}
	id := c.scope.Emit(e)
	conn.lastMutationTime = kernel.Now()
	if e.Since == 0 {
		conn.userActionStartEvent = id
		conn.clients.UserActions = append(conn.clients.UserActions, UserAction{c.ClientMessage, e.Name})
	}
	conn.clients.MutatingRequestCount++
	kernel.SetCause(id)
	return id
}

// TraceFailedRequest records that the request with the given trace event was answered with an error. It does nothing if request is 0.
func (c *Call) TraceFailedRequest(request sim.EventID, err error) {
	if request != 0 {
		c.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "ClientRequestFailed", Object: "client/" + c.ClientProgramName(),
			Cause: request, Message: err.Error()})
	}
}

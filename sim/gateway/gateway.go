// Package gateway lets real programs use the simulated cluster: kubectl, etcdctl, an operator.
//
// Everything that such a client does arrives as a Message: it connects, sends an HTTP request, sends more data, cancels
// the request, or closes the connection. Messages are plain data, so a run can record them and replay them without a
// network. Each real connection has a simulated one, from the administrator's machine, and so it meets the same
// balancer, the same dead server and the same cut cable as any simulated client.
//
// A Protocol turns requests into those of the simulation, and its answers into bytes: kubeapi for the Kubernetes API,
// etcdapi for etcd's gRPC. Sockets, TLS and the wall clock are in internal/live/serve.
//
// What always holds: a run depends only on the messages and their times, never on the Peer that gets the answers.
//
// Start reading at Clients.Receive.
package gateway

import (
	"fmt"
	"time"

	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// Action is what a client does.
type Action string

// The actions of a client.
const (
	Connect Action = "connect" // opens a connection
	Request Action = "request" // begins a call
	Send    Action = "send"    // adds data to a call that streams
	Finish  Action = "finish"  // ends the data of a call that streams; the answer goes on
	Cancel  Action = "cancel"  // gives a call up
	Close   Action = "close"   // closes the connection
)

// The APIs that a connection can speak.
const (
	Kubernetes = "kubernetes"
	Etcd       = "etcd"
)

// Port is a simulated address that real clients can dial.
type Port struct {
	Machine string // "": the address is that of a load balancer
	API     string // Kubernetes or Etcd
	Address string // lb-1:6443
}

// PortsOf lists the ports of a cluster. The first is the one that administrators use.
func PortsOf(c *spec.Cluster) []Port {
	const etcdPort = 2379
	ports := []Port{{"", Kubernetes, c.Endpoint()}}
	for _, m := range c.Machines() {
		switch address := fmt.Sprintf("%s:%d", m.Name, spec.APIPort); {
		case !m.Has(spec.RoleControlPlane):
		case address == c.Endpoint():
			ports[0].Machine = m.Name
		default:
			ports = append(ports, Port{m.Name, Kubernetes, address})
		}
	}
	for _, m := range c.Machines() {
		if m.Has(spec.RoleEtcd) {
			ports = append(ports, Port{m.Name, Etcd, fmt.Sprintf("%s:%d", m.Name, etcdPort)})
		}
	}
	return ports
}

// Message is one action of a client.
type Message struct {
	At         time.Duration // since the start of the run
	Does       Action
	Connection int // counts from 1
	Call       int // counts from 1 on each connection; 0 for Connect and Close

	API, Address string // of Connect: Kubernetes or Etcd, and a simulated address such as lb-1:6443

	Method, URL string // of Request; the URL is a path with its query
	Header      Header // of Request
	Streams     bool   // of Request: its body is not complete, and goes on with Send
	Body        string // of Request and Send
}

// Header has the lines of an HTTP header, by their canonical names, such as Content-Type.
type Header map[string][]string

// Get returns the first value of a name; "": there is none.
func (h Header) Get(name string) string {
	if len(h[name]) == 0 {
		return ""
	}
	return h[name][0]
}

// Peer is the real end of all connections. Its methods are called during events, so they must not block.
type Peer interface {
	// Connected tells how the dial has ended: nil, or an error of hardware.Process.Dial.
	Connected(connection int, err error)
	// Lost tells that the other end has closed or reset the connection. Its calls have ended, too.
	Lost(connection int, err error)
	// Head begins the answer to a call.
	Head(connection, call int, status int, header Header)
	// Write adds to the answer. The peer may keep the data.
	Write(connection, call int, data []byte)
	// End ends the answer, with a trailer that may be nil. With an error, the answer breaks off.
	End(connection, call int, trailer Header, err error)
}

// Handler answers one call, as a process of the simulation. It is unwound when the client gives the call up or the
// connection ends, so its deferred functions run. If it returns an error, the answer breaks off.
type Handler func(p *sim.Proc, call *Call) error

// Protocol takes over a connection that has just been made, and returns the handler of its calls. It must call
// Connection.Lost when the simulated connection ends.
type Protocol func(c *Connection) Handler

// Clients are the real clients of one run.
type Clients struct {
	// Peer gets the answers; nil: nobody does, as in a replay.
	Peer    Peer
	Changes []Change // oldest first
	// RealURL turns a simulated URL into one that real clients can reach. Only answers use it. It may be nil.
	RealURL func(simulated string) string

	machine   *hardware.Machine
	protocols map[string]Protocol
	open      []*Connection // oldest first
}

// New returns clients that connect from a machine, with a protocol for each API.
func New(from *hardware.Machine, protocols map[string]Protocol) *Clients {
	return &Clients{machine: from, protocols: protocols}
}

// Receive does what a client has done. Call it between two events, at the message's time. A message for a connection
// or a call that has ended does nothing: the client could not know that yet.
func (cs *Clients) Receive(m *Message) {
	if m.Does == Connect {
		cs.connect(m)
		return
	}
	c := cs.find(m.Connection)
	switch {
	case c == nil:
	case m.Does == Close:
		c.close()
	case m.Does == Request:
		c.begin(m)
	default:
		if call := c.find(m.Call); call != nil {
			call.receive(m)
		}
	}
}

// Open returns the connections that are open or being made, oldest first. The caller must not change the list.
func (cs *Clients) Open() []*Connection { return cs.open }

// Waiting reports whether a client waits: for a connection, for an answer, or for a change of one object.
func (cs *Clients) Waiting() (forAnswer, forChange bool) {
	for _, c := range cs.open {
		forAnswer = forAnswer || c.Conn == nil || c.silent
		for _, call := range c.calls {
			forAnswer, forChange = forAnswer || call.Waits == ForAnswer, forChange || call.Waits == ForChange
		}
	}
	return forAnswer, forChange
}

func (cs *Clients) find(number int) *Connection {
	for _, c := range cs.open {
		if c.Number == number {
			return c
		}
	}
	return nil
}

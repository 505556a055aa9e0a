// Package gateway lets real programs such as kubectl, etcdctl or an operator use the simulated cluster.
//
// Everything such a client does arrives as a ClientMessage: connecting, sending an HTTP request, sending more data,
// ending or canceling the request, or closing the connection. Messages are plain data, so a run can record them and
// replay them without a network. Each real connection is backed by a simulated one from the administrator's machine, so
// it goes through the same load balancer and is subject to the same faults as any simulated client.
//
// A ProtocolFunc translates real requests into simulated ones and encodes the responses: kubeapi for the Kubernetes
// API, etcdapi for etcd's gRPC API. Sockets, TLS and the wall clock are handled in internal/live/serve.
//
// A run depends only on the messages and their times, never on the ClientTransport that receives the responses.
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

// MessageAction is the type of a ClientMessage.
type MessageAction string

// The actions that a client can take.
const (
	ActionConnect    MessageAction = "connect" // opens a connection
	ActionRequest    MessageAction = "request" // starts a call
	ActionSendBody   MessageAction = "send"    // sends more data on a streaming call
	ActionFinishBody MessageAction = "finish"  // ends the request body of a streaming call; the response continues
	ActionCancel     MessageAction = "cancel"  // cancels a call
	ActionClose      MessageAction = "close"   // closes the connection
)

// The APIs that a connection can use.
const (
	KubernetesAPI = "kubernetes"
	EtcdAPI       = "etcd"
)

// Port is a simulated address that real clients can dial.
type Port struct {
	Machine string // the machine that serves the port, or "" for a load balancer
	API     string // KubernetesAPI or EtcdAPI
	Address string // for example, lb-1:6443
}

// ClusterPorts lists the ports of a cluster. The first is the API endpoint that administrators use.
func ClusterPorts(c *spec.ClusterSpec) []Port {
	const etcdPort = 2379
	ports := []Port{{"", KubernetesAPI, c.ControlPlaneEndpoint()}}
	for _, m := range c.Machines() {
		switch address := fmt.Sprintf("%s:%d", m.Name, spec.APIPort); {
		case !m.HasRole(spec.RoleControlPlane):
		case address == c.ControlPlaneEndpoint():
			ports[0].Machine = m.Name
		default:
			ports = append(ports, Port{m.Name, KubernetesAPI, address})
		}
	}
	for _, m := range c.Machines() {
		if m.HasRole(spec.RoleEtcd) {
			ports = append(ports, Port{m.Name, EtcdAPI, fmt.Sprintf("%s:%d", m.Name, etcdPort)})
		}
	}
	return ports
}

// ClientMessage describes one action of a real client.
type ClientMessage struct {
	At         time.Duration // time since the start of the run
	Action     MessageAction
	Connection int // connection number, starting at 1
	Call       int // call number within the connection, starting at 1; 0 for ActionConnect and ActionClose

	API, Address string // for ActionConnect: KubernetesAPI or EtcdAPI, and a simulated address such as lb-1:6443

	Method, URL      string // for ActionRequest: the HTTP method, and the path with its query
	Header           Header // for ActionRequest: the HTTP header
	HasStreamingBody bool   // for ActionRequest: the body is incomplete and continues in ActionSendBody messages
	Body             string // for ActionRequest and ActionSendBody: the body data
}

// Header holds HTTP header values by canonical name, such as Content-Type.
type Header map[string][]string

// Get returns the first value of the named header, or "" if there is none.
func (h Header) Get(name string) string {
	if len(h[name]) == 0 {
		return ""
	}
	return h[name][0]
}

// ClientTransport is the real-world end of all connections. Its methods are called from simulation events, so they must not block.
type ClientTransport interface {
	// Connected reports the result of the dial: nil, or an error from hardware.Process.Dial.
	Connected(connection int, err error)
	// ConnectionLost reports that the server side closed or reset the connection. All of its calls have ended too.
	ConnectionLost(connection int, err error)
	// WriteHeader sends the status code and header of a call's response.
	WriteHeader(connection, call int, status int, header Header)
	// Write appends data to the response body. The transport may retain data.
	Write(connection, call int, data []byte)
	// EndResponse completes the response with an optional trailer. If err is not nil, the response is aborted.
	EndResponse(connection, call int, trailer Header, err error)
}

// Handler serves one call in a simulated process. If the client cancels the call or the connection ends, the process is
// unwound and its deferred functions run. Returning an error aborts the response.
type Handler func(p *sim.Proc, call *Call) error

// ProtocolFunc takes over a newly established connection and returns the handler for its calls. It must call
// Connection.NotifyLost when the simulated connection ends.
type ProtocolFunc func(c *Connection) Handler

// PortKeys holds the credentials for the host's TCP ports that real clients connect to: a CA certificate and a key for sealing tokens. Both
// are generated at random on each start, so they may appear in responses but must not influence the simulation.
type PortKeys struct {
	RootCA       []byte // the PEM-encoded certificate that verifies the ports; no real program can parse the simulated one
	TokenSealKey []byte // the key for controlplane.SealToken
}

// Clients tracks the real clients that are connected to one run.
type Clients struct {
	// Transport receives the responses. It is nil if they are discarded, as in a replay.
	Transport   ClientTransport
	UserActions []UserAction // the user actions so far, oldest first
	// MutatingRequestCount is how many requests have tried to change something. One UserAction can have many.
	MutatingRequestCount int
	// ToExternalURL, if not nil, translates a simulated URL to one that real clients can reach. It is used only in responses.
	ToExternalURL func(simulated string) string
	// PortKeys holds the credentials of the host's TCP ports that real clients connect to. It is nil if no such ports are open.
	PortKeys *PortKeys

	machine         *hardware.Machine
	protocols       map[string]ProtocolFunc
	openConnections []*Connection // open connections, oldest first
}

// New returns a Clients whose connections originate from the given machine. protocols maps each API name to its
// implementation.
func New(from *hardware.Machine, protocols map[string]ProtocolFunc) *Clients {
	return &Clients{machine: from, protocols: protocols}
}

// Receive applies a client's action to the simulation. Call it between two events, at the message's time. Messages for
// a connection or call that has already ended are ignored, since the client may not have known.
func (cs *Clients) Receive(m *ClientMessage) {
	if m.Action == ActionConnect {
		cs.connect(m)
		return
	}
	c := cs.findConnection(m.Connection)
	switch {
	case c == nil:
	case m.Action == ActionClose:
		c.close()
	case m.Action == ActionRequest:
		c.startCall(m)
	default:
		if call := c.findCall(m.Call); call != nil {
			call.receive(m)
		}
	}
}

// OpenConnections returns the connections that are open or being dialed, oldest first. The caller must not modify the slice.
func (cs *Clients) OpenConnections() []*Connection { return cs.openConnections }

// AnyWaiting reports whether any client is waiting for a connection or response, and whether any is waiting for an object
// to change. It ignores the connections with numbers up to lastIgnored.
func (cs *Clients) AnyWaiting(lastIgnored int) (forResponse, forChange bool) {
	for _, c := range cs.openConnections {
		if c.Number <= lastIgnored {
			continue
		}
		forResponse = forResponse || c.SimulatedConn == nil || c.awaitingServerHandshake
		for _, call := range c.calls {
			forResponse, forChange = forResponse || call.WaitKind == WaitForResponse, forChange || call.WaitKind == WaitForObjectChange
		}
	}
	return forResponse, forChange
}

func (cs *Clients) findConnection(number int) *Connection {
	for _, c := range cs.openConnections {
		if c.Number == number {
			return c
		}
	}
	return nil
}

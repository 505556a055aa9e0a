package observer

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/film"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// connection is a client's connection to a server. If proxies forward it, it also stands for the proxies' onward connections.
type connection struct {
	path, returnPath   []film.Endpoint
	client             *hardware.Conn // the client's end; nil once it is closed
	probe              string         // the name of the traffic probe that is the client, if any
	dialedAt, openedAt sim.Time
	closedAt           sim.Time    // when the client's end closed
	brokenAt           sim.Time    // when the server or a proxy first closed its end
	proxiedClient      *connection // for a proxy's connection to a server: the client connection that it forwards
}

// connectionEnd is what the observer remembers about one end of a connection.
type connectionEnd struct {
	connection *connection
	isServer   bool
	requests   map[uint64]*message // on the server side, the unanswered requests by call ID
}

// listenerAddress is a port of a machine.
type listenerAddress struct {
	machine *hardware.Machine
	port    int
}

// maxClientCloseDelay is how long a client may take to close its end of a connection after the server's end has closed. If it takes longer,
// the connection is recorded as broken in between. A heuristic: longer than a reset takes on a slow link, and shorter than any timeout that
// detects a dead connection.
const maxClientCloseDelay = time.Second

// ConnOpened implements hardware.Observer.
func (o *Observer) ConnOpened(client, server *hardware.Conn, dialed sim.Time) {
	machine, process, _ := client.Owner()
	c := &connection{client: client, dialedAt: dialed, openedAt: o.kernel.Now(), probe: probeOf(process)}
	c.setPath([]film.Endpoint{o.endpointOfConn(client), o.endpointOfConn(server)})
	if serverMachine, listener, _ := server.Owner(); listener != nil {
		o.listeners[listenerAddress{serverMachine, server.ServerPort()}] = c.path[1]
	}
	if !o.isRecorded(machine, process) {
		return
	}
	o.connectionEnds[client] = &connectionEnd{connection: c}
	o.connectionEnds[server] = &connectionEnd{connection: c, isServer: true}
	o.connections = append(o.connections, c)
	o.messageTracks[backgroundLens].recordCount++
}

// isRecorded reports whether the recording includes the connections that a process opens, and its timers. It is false on the machine that
// represents a cloud's health checkers, and for the short-lived processes of health check scripts.
func (o *Observer) isRecorded(machine *hardware.Machine, p *hardware.Process) bool {
	return o.state.machinesByName[shownName(machine)] != nil && !p.IsPeriodicCheck()
}

// shownName returns the name under which a machine appears in the recording. The hidden machine that runs the grading commands of a
// drill (an exercise) appears as the administrator's machine.
func shownName(m *hardware.Machine) string {
	if m.Name == runner.GradingMachineName {
		return spec.AdminMachineName
	}
	return m.Name
}

// probeOf returns the name of the traffic probe that a process runs, or "".
func probeOf(p *hardware.Process) string {
	if name, isProbe := strings.CutPrefix(p.Name, runner.ProbeProcessPrefix); isProbe {
		return name
	}
	return ""
}

func (c *connection) setPath(path []film.Endpoint) {
	c.path = path
	c.returnPath = slices.Clone(path)
	slices.Reverse(c.returnPath)
}

// ConnJoined implements hardware.Observer. It merges a proxy's backend connection into the client connection that it forwards.
func (o *Observer) ConnJoined(from, to *hardware.Conn) {
	incoming, outgoing := o.connectionEnds[from], o.connectionEnds[to]
	if incoming == nil || outgoing == nil || !incoming.isServer {
		return // ConnJoined is called for both directions; only the one from client to server matters
	}
	whole := incoming.connection.clientConnection()
	rest := outgoing.connection
	whole.setPath(slices.Concat(whole.path, rest.path[1:]))
	rest.proxiedClient = whole
}

// clientConnection returns the original client's connection. That is c itself, unless c is a load balancer's connection to a backend.
func (c *connection) clientConnection() *connection {
	for c.proxiedClient != nil {
		c = c.proxiedClient
	}
	return c
}

// ConnClosed implements hardware.Observer.
func (o *Observer) ConnClosed(conn *hardware.Conn) {
	end := o.connectionEnds[conn]
	if end == nil {
		return
	}
	delete(o.connectionEnds, conn)
	now := o.kernel.Now()
	if c := end.connection; c.client == conn {
		c.client = nil
		c.closedAt = now
	}
	if c := end.connection.clientConnection(); c.client != nil && c.brokenAt == 0 {
		c.brokenAt = now
	}
}

func (o *Observer) endpointOfConn(c *hardware.Conn) film.Endpoint {
	machine, process, pod := c.Owner()
	if process == nil {
		return film.NewEndpoint(machine.Name, sanitized(pod))
	}
	return o.process(process).endpoint
}

func (o *Observer) endpointOf(p *hardware.Process) film.Endpoint {
	name := p.Name
	switch {
	case probeOf(p) != "":
		name = film.Users
	case name == film.Etcd:
		name = o.state.etcdComponentName(p)
	case o.state.podsByIP[p.PodIP] != "":
		name = o.state.podsByIP[p.PodIP]
	default:
		name = cmp.Or(o.state.podThatStarted(p), name)
	}
	return film.NewEndpoint(shownName(p.Machine()), sanitized(name))
}

// forgetClosedConnections drops the connections that ended before the recording starts.
func (o *Observer) forgetClosedConnections() {
	o.connections = slices.DeleteFunc(o.connections, func(c *connection) bool { return c.proxiedClient != nil || c.client == nil })
	o.messageTracks[backgroundLens].recordCount = len(o.connections)
}

// belongsInRecording reports whether a connection belongs in a recording that covers the given windows.
func (c *connection) belongsInRecording(kept windows) bool {
	return c.proxiedClient == nil && (c.client != nil || kept.overlap(c.openedAt, c.closedAt))
}

func (o *Observer) recordedConnections(kept windows) []film.Connection {
	all := []film.Connection{}
	for _, c := range o.connections {
		if !c.belongsInRecording(kept) {
			continue
		}
		recorded := film.Connection{Path: c.path, OpenedAt: o.seconds(c.openedAt)}
		if c.client == nil {
			recorded.ClosedAt = o.nonZeroSecondsOf(c.closedAt)
		}
		if c.brokenAt != 0 && (c.client != nil || c.closedAt.Sub(c.brokenAt) > maxClientCloseDelay) {
			recorded.BrokenAt = o.nonZeroSecondsOf(c.brokenAt)
		}
		all = append(all, recorded)
	}
	return all
}

// nonZeroSecondsOf is like Observer.seconds, but never returns 0. Use it for fields in which 0 means "never".
func (o *Observer) nonZeroSecondsOf(t sim.Time) float64 { return nonZeroSeconds(o.seconds(t)) }

// nonZeroSeconds replaces time 0 by one microsecond, the smallest positive time in a recording. It is for fields in which 0 means "never".
func nonZeroSeconds(seconds float64) float64 {
	if seconds == 0 {
		return 1e-6
	}
	return seconds
}

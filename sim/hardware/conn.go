package hardware

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"ksim/sim"
)

// Connection errors. The texts match those of Go's net package on Linux.
var (
	ErrRefused         = errors.New("connect: connection refused")
	ErrUnreachable     = errors.New("connect: no route to host")
	ErrReset           = errors.New("read: connection reset by peer")
	ErrTimedOut        = errors.New("read: connection timed out")
	ErrConnectTimedOut = errors.New("connect: connection timed out")
	ErrDialTimeout     = errors.New("i/o timeout")
	ErrNoSuchHost      = errors.New("no such host")
	ErrClosed          = errors.New("EOF")
	ErrAddressInUse    = errors.New("bind: address already in use")
	ErrConnectionLost  = errors.New("http2: client connection lost")
)

// Listener accepts connections on a port of its process's machine.
type Listener struct {
	process *Process
	port    int
	accept  func(*Conn)
}

// Listen starts listening on a port and calls accept in the process's scope for each connection. It returns
// ErrAddressInUse if the port is taken.
func (p *Process) Listen(port int, accept func(*Conn)) (*Listener, error) {
	if !p.alive {
		return nil, ErrClosed
	}
	if p.machine.listeners[port] != nil {
		return nil, fmt.Errorf("listen tcp :%d: %w", port, ErrAddressInUse)
	}
	l := &Listener{p, port, accept}
	p.machine.listeners[port] = l
	return l, nil
}

// Listening returns the machine's listening processes, keyed by port.
func (m *Machine) Listening() map[int]*Process {
	by := map[int]*Process{}
	for port, l := range m.listeners { // any order: the loop only fills a map
		by[port] = l.process
	}
	return by
}

// Close stops listening. Connections that were already accepted stay open.
func (l *Listener) Close() {
	if m := l.process.machine; m.listeners[l.port] == l {
		delete(m.listeners, l.port)
		if m.closedPorts == nil {
			m.closedPorts = map[int]sim.EventID{}
		}
		m.closedPorts[l.port] = m.dc.kernel.Cause()
	}
}

// Conn is one end of a reliable, ordered connection. Messages are not copied, so a sender must not modify a message
// after sending it.
type Conn struct {
	// The fields used for every packet come first, because in a large cluster a Conn is rarely in the CPU cache when a
	// packet arrives.
	peer        *Conn
	net         *network
	scope       *sim.Scope // the owner's scope
	receiver    receiver   // handles incoming frames; nil until one is set
	forwardTo   *Conn      // the connection that a proxy forwards incoming frames to; nil if not proxied
	lastArrival sim.Time   // arrival time of the last message in flight to this end; later messages cannot overtake it
	// arrival time of the last in-flight message that is delivered here rather than forwarded directly
	lastLocalArrival sim.Time
	lastReceived     sim.Time
	latency          time.Duration // one-way latency to the peer, without jitter or faults
	closed           bool
	local            bool // the peer is on the same machine

	owner          *Sockets
	ownerIndex     int // index in owner.conns
	machine        *Machine
	boot           int // the machine's boot count when the connection was made
	remote         string
	source         string // IP address of the pod at the other end; "" if the peer is not a pod
	onClose        func(error)
	buffered       []frame // frames that arrived before a receiver was set
	err            error
	pinger         quiescedChecker    // the pinger to resume when the connection may fail; see Quiesce
	retransmission *retransmitState   // nil unless sent data is unacknowledged
	stall          *stall             // nil unless a partition is blocking the connection
	floating       *floatingConnState // nil unless the dialed address is a floating IP
}

// frame is the unit sent over a connection: an HTTP/2-style frame between a Transport and a Server, a plain message, or
// the end of the connection. Frames are passed by value, so sending one does not allocate.
type frame struct {
	kind    frameKind
	id      uint32
	payload any
	err     error
}

type frameKind uint8

const (
	frameData    frameKind = iota // a plain message sent with Conn.Send
	frameFIN                      // the sender closed the connection
	frameReset                    // the connection was reset
	frameRequest                  // a new request from the client
	frameCancel                   // the client canceled a request (RST_STREAM)
	frameMessage                  // one message of a stream
	frameReply                    // the server's final response to a request
	framePing
	framePong
	frameGoAway // the server accepts no new requests on this connection
)

// delivery is a packet in flight. Deliveries are recycled.
type delivery struct {
	net   *network
	to    *Conn
	frame frame
	next  *delivery
}

// connect creates both ends of a connection.
func connect(client, server *Sockets, addr string) (local, remote *Conn) {
	net := &client.machine.dc.net
	now := net.dc.kernel.Now()
	latency := net.latency(client.machine, server.machine)
	ends := new([2]Conn) // allocate both ends together, since every packet touches both
	local, remote = &ends[0], &ends[1]
	*local = Conn{owner: client, machine: client.machine, scope: client.scope, boot: client.machine.boots,
		remote: addr, lastReceived: now, net: net, latency: latency}
	*remote = Conn{owner: server, machine: server.machine, scope: server.scope, boot: server.machine.boots,
		remote: client.machine.Name, lastReceived: now, net: net, latency: latency}
	local.peer, remote.peer = remote, local
	local.local = client.machine == server.machine
	remote.local = local.local
	client.attach(local)
	server.attach(remote)
	return local, remote
}

// Remote identifies the other end: the dialed address for a client, or the client's machine name for a server.
func (c *Conn) Remote() string { return c.remote }

// RemoteIP returns the address of the pod or the machine at the other end.
func (c *Conn) RemoteIP() string { return cmp.Or(c.source, c.peer.machine.ip) }

// Closed reports whether this end is closed.
func (c *Conn) Closed() bool { return c.closed }

// receiver handles the frames that arrive at one end of a connection.
type receiver interface{ receive(in frame) }

type receiverFunc func(any)

func (fn receiverFunc) receive(in frame) { fn(in.payload) }

// forwarder is a receiver that sends every frame on another connection.
type forwarder Conn

func (f *forwarder) receive(in frame) { (*Conn)(f).send(in) }

// deliverTo sets the receiver for incoming frames and immediately passes it any buffered frames.
func (c *Conn) deliverTo(r receiver) {
	c.receiver = r
	early := c.buffered
	c.buffered = nil
	for _, in := range early {
		r.receive(in)
	}
}

// OnMessage sets the callback for incoming messages and immediately passes it any buffered messages.
func (c *Conn) OnMessage(fn func(any)) { c.deliverTo(receiverFunc(fn)) }

// Forward relays all incoming frames, including buffered ones, to another connection.
func (c *Conn) Forward(to *Conn) {
	c.forwardTo = to
	c.deliverTo((*forwarder)(to))
}

// OnClose sets the callback that runs when the connection ends for any reason other than being closed from this end,
// typically with ErrClosed or ErrReset. If the connection has already ended, fn is scheduled immediately.
func (c *Conn) OnClose(fn func(error)) {
	c.onClose = fn
	if c.closed && c.err != nil {
		c.scope.After(0, "closed", func() { fn(c.err) })
	}
}

// Unacknowledged reports whether sent data is, or would be, left unacknowledged because the network is cut in either
// direction or the peer machine is off or frozen.
func (c *Conn) Unacknowledged() bool { return c.stall != nil || !c.peer.machine.isResponsive() }

// Send sends a message. Messages blocked by a partition are delivered when it heals. Sending on a closed connection
// does nothing.
func (c *Conn) Send(msg any) { c.send(frame{payload: msg}) }

// SendIdle simulates sending a message that has no effect on the receiver. Later messages cannot overtake it, but it
// schedules no event and does not update Received.
func (c *Conn) SendIdle() {
	if !c.closed && !c.peer.closed && (c.net.cuts == 0 || !c.checkStall()) {
		c.advanceArrival()
	}
}

func (c *Conn) send(out frame) {
	if !c.closed {
		c.transmit(out)
	}
}

// Close closes the connection from this end. Messages already sent are delivered, and then the peer sees ErrClosed.
func (c *Conn) Close() {
	if c.closed {
		return
	}
	c.markClosed()
	c.transmit(frame{kind: frameFIN})
	c.detach()
}

// Abort resets the connection. The peer sees ErrReset after the one-way latency.
func (c *Conn) Abort() {
	if c.closed {
		return
	}
	c.markClosed()
	c.transmit(frame{kind: frameReset})
	c.detach()
}

// markClosed marks this end closed. Frames in flight through a proxy at either end may no longer be delivered.
func (c *Conn) markClosed() {
	if c.forwardTo != nil || c.peer.forwardTo != nil {
		c.net.cancelDirectForwards()
	}
	if cc, ok := c.receiver.(*clientConn); ok {
		cc.stopElidingPings()
	}
	c.stopRetransmitting()
	c.closed = true
}

// abandon handles the death of the connection's owner. If the machine is still running, its kernel resets the
// connection.
func (c *Conn) abandon() {
	if c.closed {
		return
	}
	c.markClosed()
	if c.powered() {
		c.transmit(frame{kind: frameReset})
	}
}

// powered reports whether the machine has stayed on since the connection was made.
func (c *Conn) powered() bool { return c.machine.up && c.machine.boots == c.boot }

// transmit sends a frame over the network.
func (c *Conn) transmit(out frame) {
	net, peer := c.net, c.peer
	if net.cuts > 0 && c.checkStall() {
		c.stall.held = append(c.stall.held, out)
		return
	}
	if peer.closed && out.kind != frameFIN && out.kind != frameReset {
		if c.floating != nil {
			c.sendMisrouted(out)
			return
		}
		c.onPeerGone()
		return
	}
	c.advanceArrival()
	if net.frozen > 0 && !peer.machine.isResponsive() {
		c.onPeerUnresponsive()
	}
	d := net.free
	if d == nil {
		d = &delivery{net: net}
	} else {
		net.free = d.next
	}
	d.frame = out
	if peer.forwardTo != nil && out.kind != frameFIN && out.kind != frameReset && net.canForwardDirectly(peer) {
		net.forwardDirectly(peer, d)
		return
	}
	d.to, peer.lastLocalArrival = peer, peer.lastArrival
	peer.scope.AtRun(peer.lastArrival, "packet", d)
}

// advanceArrival moves the peer's lastArrival forward to the arrival time of a packet sent now.
func (c *Conn) advanceArrival() {
	delay := c.latency
	if !c.local {
		delay = c.net.deliveryTime(delay, c.machine, c.peer.machine)
	}
	c.peer.lastArrival = max(c.peer.lastArrival, c.net.dc.kernel.Now().Add(delay))
}

// Run delivers the packet.
func (d *delivery) Run() {
	c := d.to
	in := d.frame
	net := d.net
	d.frame.payload = nil
	d.next, net.free = net.free, d
	if c.closed {
		return
	}
	switch in.kind {
	case frameFIN:
		c.fail(ErrClosed)
	case frameReset:
		c.fail(ErrReset)
	default:
		c.lastReceived = net.dc.kernel.Now()
		if c.receiver == nil {
			c.buffered = append(c.buffered, in)
			return
		}
		c.receiver.receive(in)
	}
}

// fail closes this end because of a remote close or a network error, and calls the OnClose callback.
func (c *Conn) fail(err error) {
	if c.closed {
		return
	}
	c.markClosed()
	c.err = err
	onClose := c.onClose
	c.detach()
	if onClose != nil {
		onClose(err)
	}
}

// attach adds c to the owner's list of connections.
func (s *Sockets) attach(c *Conn) {
	c.ownerIndex = len(s.conns)
	s.conns = append(s.conns, c)
}

// detach removes a closed connection from its owner's list and drops its callbacks. The other end may live on for days,
// and would otherwise keep the owner's memory alive through them.
func (c *Conn) detach() {
	c.receiver = nil
	c.onClose = nil
	c.pinger = quiescedChecker{}
	ends := c.owner.conns
	last := len(ends) - 1
	if c.ownerIndex > last || ends[c.ownerIndex] != c { // the owner has already exited
		return
	}
	ends[c.ownerIndex] = ends[last]
	ends[c.ownerIndex].ownerIndex = c.ownerIndex
	ends[last] = nil
	c.owner.conns = ends[:last]
}

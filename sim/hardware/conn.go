package hardware

import (
	"cmp"
	"errors"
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

	ErrAddressNotAvailable = errors.New("bind: cannot assign requested address")
	ErrNetworkUnreachable  = errors.New("connect: network is unreachable")
)

// ListenersByPort returns the machine's listening processes, keyed by port.
func (m *Machine) ListenersByPort() map[int]*Process {
	by := map[int]*Process{}
	for port, l := range m.listeners { // any order: the loop only fills a map
		by[port] = l[0].process
	}
	return by
}

// Conn is one end of a reliable, ordered connection. Messages are not copied, so a sender must not modify a message
// after sending it.
type Conn struct {
	// The fields used for every packet come first, because in a large cluster a Conn is rarely in the CPU cache when a
	// packet arrives.
	peer                *Conn
	net                 *network
	scope               *sim.Scope    // the owner's scope
	receiver            frameReceiver // handles incoming frames; nil until one is set
	forwardTo           *Conn         // the connection that a proxy forwards incoming frames to; nil if not proxied
	lastInFlightArrival sim.Time      // arrival time of the last message in flight to this end; later messages cannot overtake it
	// arrival time of the last in-flight message that stops at this end instead of taking the proxy fast path
	lastUnforwardedArrival sim.Time
	lastReceived           sim.Time
	latency                time.Duration // one-way latency to the peer, without jitter or faults
	closed                 bool
	peerOnSameMachine      bool // the peer is on the same machine
	isClient               bool // this end dialed
	acceptedByServer       bool // set on the client's end

	syn              *synPacket // shared by both ends
	socketSet        *SocketSet
	socketSetIndex   int // index in socketSet.conns
	machine          *Machine
	machineBootCount int // the machine's boot count when the connection was made
	remoteName       string
	peerPodIP        string // IP address of the pod at the other end; "" if the peer is not a pod
	onClose          func(error)
	bufferedFrames   []frame // frames that arrived before a receiver was set
	err              error
	quiescedPinger   quiescedChecker      // the pinger to resume when the connection may fail; see QuiescePings
	retransmission   *retransmitState     // nil unless sent data is unacknowledged
	partitionStall   *partitionStall      // nil unless a partition is blocking the connection
	lossQueue        []*queuedFrame       // frames that a lossy link has dropped and those queued behind them, oldest first
	floatingIPState  *floatingIPConnState // nil unless the dialed address is a floating IP
}

// AcceptedByServer reports whether the server's process has accepted a dialed connection. The kernel completes the TCP handshake even
// for a frozen process, but only the process can answer a TLS handshake, whose packets ksim does not simulate.
func (c *Conn) AcceptedByServer() bool { return c.acceptedByServer }

// frame is the unit sent over a connection: an HTTP/2-style frame between a Transport and a Server, a plain message, or
// the end of the connection. Frames are passed by value, so sending one does not allocate.
type frame struct {
	kind    frameKind
	id      uint32
	payload any
	err     error
	// the Message that was reported to the Observer for this frame; nil if there is no observer
	observerMessage *Message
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

// packetInFlight is a frame on its way to one end of a connection. Values are recycled through network.freePackets.
type packetInFlight struct {
	net         *network
	destination *Conn
	frame       frame
	next        *packetInFlight
}

// synPacket is the packet that opens a connection, together with its destination before NAT.
type synPacket struct {
	Packet
	dialedIP   string
	dialedPort int
}

// newConnPair creates both ends of a connection.
func newConnPair(client, server *SocketSet, addr string, syn synPacket) (local, remote *Conn) {
	net := &client.machine.datacenter.net
	now := net.datacenter.kernel.Now()
	latency := net.latency(client.machine, server.machine)
	pair := &struct { // allocate both ends together, since every packet touches both
		ends [2]Conn
		syn  synPacket
	}{syn: syn}
	local, remote = &pair.ends[0], &pair.ends[1]
	*local = Conn{socketSet: client, machine: client.machine, scope: client.scope, machineBootCount: client.machine.bootCount,
		remoteName: addr, lastReceived: now, net: net, latency: latency}
	*remote = Conn{socketSet: server, machine: server.machine, scope: server.scope, machineBootCount: server.machine.bootCount,
		remoteName: client.machine.Name, lastReceived: now, net: net, latency: latency}
	local.peer, remote.peer = remote, local
	local.syn, remote.syn = &pair.syn, &pair.syn
	local.isClient = true
	local.peerOnSameMachine = client.machine == server.machine
	remote.peerOnSameMachine = local.peerOnSameMachine
	client.addConn(local)
	server.addConn(remote)
	return local, remote
}

// RemoteName identifies the other end: the dialed address for a client, or the client's machine name for a server.
func (c *Conn) RemoteName() string { return c.remoteName }

// RemoteIP returns the address of the pod or the machine at the other end.
func (c *Conn) RemoteIP() string { return cmp.Or(c.peerPodIP, c.peer.machine.ip) }

// ServerIP returns the address, after NAT, at which the connection was accepted.
func (c *Conn) ServerIP() string { return c.syn.Destination }

// Closed reports whether this end is closed.
func (c *Conn) Closed() bool { return c.closed }

// frameReceiver handles the frames that arrive at one end of a connection.
type frameReceiver interface{ receive(in frame) }

type frameReceiverFunc func(any)

func (fn frameReceiverFunc) receive(in frame) { fn(in.payload) }

// frameForwarder is a receiver that sends every frame on another connection.
type frameForwarder Conn

func (f *frameForwarder) receive(in frame) { (*Conn)(f).send(in) }

// setReceiver sets the receiver for incoming frames and immediately passes it any buffered frames.
func (c *Conn) setReceiver(r frameReceiver) {
	c.receiver = r
	early := c.bufferedFrames
	c.bufferedFrames = nil
	for _, in := range early {
		r.receive(in)
	}
}

// OnMessage sets the callback for incoming messages and immediately passes it any buffered messages.
func (c *Conn) OnMessage(fn func(any)) { c.setReceiver(frameReceiverFunc(fn)) }

// Forward relays all incoming frames, including buffered ones, to another connection.
func (c *Conn) Forward(to *Conn) {
	c.forwardTo = to
	if o := c.net.observer; o != nil {
		o.ConnJoined(c, to)
	}
	c.setReceiver((*frameForwarder)(to))
}

// OnClose sets the callback that runs when the connection ends for any reason other than being closed from this end,
// typically with ErrClosed or ErrReset. If the connection has already ended, fn is scheduled immediately.
func (c *Conn) OnClose(fn func(error)) {
	c.onClose = fn
	if c.closed && c.err != nil {
		c.scope.After(0, "closed", func() { fn(c.err) })
	}
}

// WouldGoUnacknowledged reports whether sent data is, or would be, left unacknowledged because the network is cut in either
// direction or loses every packet, or because the peer machine is off or frozen.
func (c *Conn) WouldGoUnacknowledged() bool {
	return c.partitionStall != nil || c.net.losesEveryPacket(c.machine, c.peer.machine) || !c.peer.machine.isResponsive()
}

// Send sends a message. Messages blocked by a partition are delivered when it heals. Sending on a closed connection
// does nothing.
func (c *Conn) Send(msg any) { c.send(frame{payload: msg}) }

// SendNoOpMessage simulates sending a message that has no effect on the receiver. Later messages cannot overtake it, but it
// schedules no event and does not update LastReceivedAt. Only the observer sees msg.
func (c *Conn) SendNoOpMessage(msg any) {
	if len(c.lossQueue) > 0 || c.net.faultDropsPacket(c.machine, c.peer.machine) {
		return
	}
	if !c.closed && !c.peer.closed && (c.net.cutLinkCount == 0 || !c.isStalledByPartition()) {
		c.advancePeerArrivalTime()
		if o := c.net.observer; o != nil && !c.peer.scope.Frozen() {
			o.MessageSent(&Message{From: c, Payload: msg, WouldArriveAt: c.peer.lastInFlightArrival})
		}
	}
}

func (c *Conn) send(out frame) {
	if c.closed {
		return
	}
	if c.net.observer != nil && out.observerMessage == nil { // a frame that a proxy forwards has been reported already
		out.observerMessage = c.observeSend(out)
	}
	c.transmit(out)
}

// Close closes the connection from this end. Messages already sent are delivered, and then the peer sees ErrClosed.
func (c *Conn) Close() {
	if c.closed {
		return
	}
	c.markClosed()
	c.transmit(frame{kind: frameFIN})
	c.removeFromSocketSet()
}

// Abort resets the connection. The peer sees ErrReset after the one-way latency.
func (c *Conn) Abort() {
	if c.closed {
		return
	}
	c.markClosed()
	c.transmit(frame{kind: frameReset})
	c.removeFromSocketSet()
}

// markClosed marks this end closed. Frames in flight through a proxy at either end may no longer be delivered.
func (c *Conn) markClosed() {
	if c.forwardTo != nil || c.peer.forwardTo != nil {
		c.net.cancelProxyFastPaths()
	}
	if cc, ok := c.receiver.(*clientConn); ok {
		cc.stopSkippingPings()
	}
	c.stopRetransmitting()
	c.closed = true
	if o := c.net.observer; o != nil {
		o.ConnClosed(c)
	}
}

// handleOwnerDeath handles the death of the connection's owner. If the machine is still running, its kernel resets the
// connection.
func (c *Conn) handleOwnerDeath() {
	if c.closed {
		return
	}
	c.markClosed()
	if c.machineStayedUp() {
		c.transmit(frame{kind: frameReset})
	}
}

// machineStayedUp reports whether the machine has stayed on since the connection was made.
func (c *Conn) machineStayedUp() bool {
	return c.machine.up && c.machine.bootCount == c.machineBootCount
}

// transmit sends a frame over the network.
func (c *Conn) transmit(out frame) {
	if len(c.lossQueue) > 0 || c.net.hasLossFault(c.machine, c.peer.machine) {
		c.transmitOverLossyLink(out)
		return
	}
	c.transmitWithoutLoss(out)
}

// transmitWithoutLoss sends a frame, bypassing any packet loss fault on the link. A partition may still block it.
func (c *Conn) transmitWithoutLoss(out frame) {
	net, peer := c.net, c.peer
	if net.cutLinkCount > 0 && c.isStalledByPartition() {
		c.partitionStall.heldFrames = append(c.partitionStall.heldFrames, out)
		return
	}
	if peer.closed && out.kind != frameFIN && out.kind != frameReset {
		if c.floatingIPState != nil {
			c.queueMisroutedPacket(out)
			return
		}
		c.onPeerGone()
		return
	}
	c.advancePeerArrivalTime()
	if net.frozenMachineCount > 0 && !peer.machine.isResponsive() {
		c.onPeerUnresponsive()
	}
	d := net.freePackets
	if d == nil {
		d = &packetInFlight{net: net}
	} else {
		net.freePackets = d.next
	}
	d.frame = out
	if peer.forwardTo != nil && out.kind != frameFIN && out.kind != frameReset && net.canUseProxyFastPath(peer) {
		net.sendViaProxyFastPath(peer, d)
		return
	}
	d.destination, peer.lastUnforwardedArrival = peer, peer.lastInFlightArrival
	peer.scope.ScheduleRunnerAt(peer.lastInFlightArrival, "packet", d)
}

// advancePeerArrivalTime moves the peer's lastInFlightArrival forward to the arrival time of a packet sent now.
func (c *Conn) advancePeerArrivalTime() {
	delay := c.latency
	if !c.peerOnSameMachine {
		delay = c.net.deliveryTime(delay, c.machine, c.peer.machine)
	}
	c.peer.lastInFlightArrival = max(c.peer.lastInFlightArrival, c.net.datacenter.kernel.Now().Add(delay))
}

// Run delivers the packet.
func (f *packetInFlight) Run() {
	c := f.destination
	in := f.frame
	net := f.net
	f.frame.payload = nil
	f.next, net.freePackets = net.freePackets, f
	if c.closed {
		return
	}
	switch in.kind {
	case frameFIN:
		c.fail(ErrClosed)
	case frameReset:
		c.fail(ErrReset)
	default:
		c.lastReceived = net.datacenter.kernel.Now()
		if in.observerMessage != nil && c.forwardTo == nil {
			net.observer.MessageArrived(in.observerMessage, c)
		}
		if c.receiver == nil {
			c.bufferedFrames = append(c.bufferedFrames, in)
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
	c.removeFromSocketSet()
	if onClose != nil {
		onClose(err)
	}
}

// addConn adds c to the set.
func (s *SocketSet) addConn(c *Conn) {
	c.socketSetIndex = len(s.conns)
	s.conns = append(s.conns, c)
}

// removeFromSocketSet removes a closed connection from its owner's list and drops its callbacks. The other end may live on for days,
// and would otherwise keep the owner's memory alive through them.
func (c *Conn) removeFromSocketSet() {
	c.receiver = nil
	c.onClose = nil
	c.quiescedPinger = quiescedChecker{}
	ends := c.socketSet.conns
	last := len(ends) - 1
	if c.socketSetIndex > last || ends[c.socketSetIndex] != c { // the owner has already exited
		return
	}
	ends[c.socketSetIndex] = ends[last]
	ends[c.socketSetIndex].socketSetIndex = c.socketSetIndex
	ends[last] = nil
	c.socketSet.conns = ends[:last]
}

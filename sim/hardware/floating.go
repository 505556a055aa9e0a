package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// Models a floating IP that moves between machines: the neighbor tables of its clients, and the resets sent by a
// machine that does not know a connection (Linux net/core/neighbour.c; RFC 826; RFC 9293, 3.5.2). Leaves out: the
// latency of ARP packets, and routers between the machines.

// floatingIP is a virtual IP that is not tied to one machine. Each sender delivers its packets to the machine in its
// own neighbor table.
type floatingIP struct {
	name, ip     string
	dc           *Datacenter
	holders      []*Machine // machines that hold the IP, in order of acquisition; more than one in a split brain
	neighbors    map[*Machine]*neighbor
	lastHolder   *Machine    // the machine that acquired the IP most recently; it may be down
	moveCause    sim.EventID // the trace event that caused the most recent acquisition
	unassigned   outage      // the period during which no machine holds the IP
	releaseCause sim.EventID // the trace event that most recently made a running machine release the IP
	diverted     []*Listener // listeners that intercept connections to the IP ahead of their machine's ordinary listeners
}

// neighbor is an entry in a machine's neighbor (ARP) table.
type neighbor struct {
	machine   *Machine
	confirmed sim.Time // when the neighbor last responded to a connection attempt
	expires   sim.Time // when an unresponsive entry expires; 0 while the neighbor responds
}

// Linux keeps sending to an unresponsive neighbor for a while before it broadcasts a new ARP request (arp(7)). A
// confirmed entry stays valid for 0.5 to 1.5 times base_reachable_time (30 s). That is followed by
// delay_first_probe_time (5 s) and ucast_solicit (3) probes at intervals of retrans_time (1 s).
const (
	minReachableTime  = 15 * time.Second
	maxReachableTime  = 45 * time.Second
	neighborProbeTime = 8 * time.Second
)

// AddAddress creates a named floating IP that any machine can take. It does nothing if the IP already exists.
func (d *Datacenter) AddAddress(name, ip string) {
	if d.floating[ip] != nil {
		return
	}
	sim.Assert(d.byName[name] == nil && d.byName[ip] == nil, "%s is a machine's", name)
	a := &floatingIP{name: name, ip: ip, dc: d, neighbors: map[*Machine]*neighbor{}}
	if d.floating == nil {
		d.floating = map[string]*floatingIP{}
	}
	d.floating[name], d.floating[ip] = a, a
	d.addresses = append(d.addresses, a)
}

// TakeAddress adds a floating IP, given by name or IP, to the machine's interface (ip address add) and announces it to
// all reachable machines (gratuitous ARP). The address must have been created with AddAddress.
func (m *Machine) TakeAddress(address string) {
	a := m.dc.floating[address]
	m.dc.net.beforeDisruption()
	if !a.heldBy(m) {
		a.holders = append(a.holders, m)
	}
	a.lastHolder, a.moveCause = m, m.dc.kernel.Cause()
	a.unassigned.end(m.dc.kernel)
	for _, other := range m.dc.machines {
		if other == m || other.isResponsive() && !m.dc.net.isCut(m, other) {
			a.neighbors[other] = &neighbor{machine: m}
		}
	}
	a.rerouteAll()
	m.notifyChanged()
}

// Announce repeats the gratuitous ARP for a floating IP that the machine holds.
func (m *Machine) Announce(address string) {
	a := m.dc.floating[address]
	if a.heldBy(m) && slices.ContainsFunc(m.dc.machines, func(other *Machine) bool {
		entry := a.neighbors[other]
		return (entry == nil || entry.machine != m) && other.isResponsive() && !m.dc.net.isCut(m, other)
	}) {
		m.TakeAddress(address)
	}
}

// Divert makes the process receive connections that arrive at its machine for one port of a floating IP, like an IPVS
// virtual server. Connections to the machine's own address still reach the ordinary listener.
func (p *Process) Divert(address string, port int, accept func(*Conn)) {
	a := p.machine.dc.floating[address]
	a.diverted = slices.DeleteFunc(a.diverted, func(l *Listener) bool { return !l.process.alive || l.process == p })
	a.diverted = append(a.diverted, &Listener{p, port, accept})
}

// socket returns the socket that receives connections to the floating IP on a machine: a diverting listener if there is
// one, and otherwise fallback.
func (a *floatingIP) socket(at *Machine, port int, fallback Socket) Socket {
	for _, l := range a.diverted {
		if l.process.alive && l.process.machine == at && l.port == port {
			return Socket{&l.process.sockets, l.accept}
		}
	}
	return fallback
}

// DropAddress removes a floating IP from the machine's interface.
func (m *Machine) DropAddress(address string) {
	a := m.dc.floating[address]
	if !a.heldBy(m) {
		return
	}
	m.dc.net.beforeDisruption()
	a.releaseCause = m.dc.kernel.Cause()
	a.removeHolder(m)
	a.rerouteAll()
	m.notifyChanged()
}

// HasAddress reports whether the machine holds the floating IP with the given name or IP.
func (m *Machine) HasAddress(address string) bool {
	a := m.dc.floating[address]
	return a != nil && a.heldBy(m)
}

// Holder returns the machine that took a floating IP most recently, or nil if none has or the address does not exist.
func (d *Datacenter) Holder(address string) *Machine {
	if a := d.floating[address]; a != nil {
		return a.lastHolder
	}
	return nil
}

// Addresses returns the names and IPs of the floating IPs that the machine holds.
func (m *Machine) Addresses() (names, ips []string) {
	for _, a := range m.dc.addresses {
		if a.heldBy(m) {
			names, ips = append(names, a.name), append(ips, a.ip)
		}
	}
	return names, ips
}

// removeHolder removes m from the machines that hold the IP.
func (a *floatingIP) removeHolder(m *Machine) {
	a.holders = slices.DeleteFunc(a.holders, func(h *Machine) bool { return h == m })
	if len(a.holders) == 0 {
		a.unassigned.begin(a.dc.kernel)
	}
}

// considerOutages passes to b the reasons why a machine may not respond on the floating IP: no machine holds it, or
// this one has released it.
func (a *floatingIP) considerOutages(b *causeFinder, at *Machine) {
	b.consider(a.unassigned)
	if b.cause == 0 && at != nil && at.isResponsive() && !a.heldBy(at) {
		b.consider(outage{a.releaseCause, ongoing})
	}
}

func (a *floatingIP) heldBy(m *Machine) bool { return slices.Contains(a.holders, m) }

// isReachable reports whether the machine to responds to packets that the machine from sends to the floating IP.
func (a *floatingIP) isReachable(to, from *Machine) bool {
	return a.heldBy(to) && to.isResponsive() && !a.dc.net.isCut(from, to) && !a.dc.net.isCut(to, from)
}

// nextHop returns the machine that receives a packet sent to the floating IP from the given machine, or nil if no
// holder is known.
func (a *floatingIP) nextHop(from *Machine) *Machine {
	if a.heldBy(from) {
		return from
	}
	entry, now := a.neighbors[from], a.dc.kernel.Now()
	switch {
	case entry == nil:
		entry = &neighbor{}
		a.neighbors[from] = entry
	case entry.machine == nil:
	case a.isReachable(entry.machine, from):
		entry.confirmed, entry.expires = now, 0
		return entry.machine
	case entry.expires == 0:
		trusted := entry.confirmed.Add(a.dc.kernel.Rand("neighbours").Between(minReachableTime, maxReachableTime))
		entry.expires = max(now, trusted).Add(neighborProbeTime)
		return entry.machine
	case now < entry.expires:
		return entry.machine
	}
	for _, m := range a.holders {
		if a.isReachable(m, from) {
			*entry = neighbor{machine: m, confirmed: now}
		}
	}
	return entry.machine
}

// floatingConnState is the extra state at each end of a connection to a floating IP. Packets go to whichever machine
// appears to hold the IP. A machine other than the original server does not know the connection and responds with a
// reset.
type floatingConnState struct {
	address      *floatingIP
	originalPeer *Conn    // the other end of the connection as originally established
	client       bool     // this end initiated the connection
	unackedSince sim.Time // when the oldest unacknowledged packet was sent; 0 if there is none
	unacked      []frame  // the unacknowledged packets
}

// trackConn marks both ends of a connection as depending on the floating IP.
func (a *floatingIP) trackConn(local, remote *Conn) {
	local.floating = &floatingConnState{address: a, originalPeer: remote, client: true}
	remote.floating = &floatingConnState{address: a, originalPeer: local}
}

// rerouteAll disconnects connections whose packets now reach a different machine, and reconnects those whose packets
// reach the original server again.
func (a *floatingIP) rerouteAll() {
	for _, m := range a.dc.machines {
		for _, s := range m.allSockets() {
			a.rerouteSockets(s)
		}
	}
}

func (a *floatingIP) rerouteSockets(s *Sockets) {
	for _, c := range slices.Clone(s.conns) {
		if r := c.floating; r == nil || r.address != a || !r.client || r.originalPeer.closed {
			continue
		}
		home := c.floating.originalPeer
		at := c.machine
		if !a.heldBy(at) && a.neighbors[at] != nil {
			at = a.neighbors[at].machine
		}
		switch there := at == home.machine && a.heldBy(at); {
		case there && c.peer != home:
			c.peer, home.peer = home, c
		case !there && c.peer == home:
			c.unlinkPeer(home)
			home.unlinkPeer(c)
		}
	}
}

// unlinkPeer detaches this end from its peer. Unacknowledged data is retransmitted.
func (c *Conn) unlinkPeer(from *Conn) {
	nobody := &Conn{closed: true, net: c.net, scope: c.scope, machine: from.machine, owner: from.owner, boot: from.boot}
	r := c.floating
	c.peer = nobody
	switch {
	case c.stall != nil:
		r.unackedSince, r.unacked = c.stall.timeout.Add(-minRTO), c.stall.held
		c.net.stalled = slices.DeleteFunc(c.net.stalled, func(s *Conn) bool { return s == c })
		c.stall = nil
		c.stopRetransmitting()
	case from.lastArrival > from.lastReceived: // a packet is in flight, or is waiting at a frozen machine
		r.unackedSince = from.lastArrival
	default:
		return
	}
	c.scope.After(untilNextRetransmit(r.unackedSince, c.net.dc.kernel.Now()), "retransmission", c.resend)
}

// sendMisrouted handles a packet that cannot reach the connection's original peer, by queuing it for retransmission.
func (c *Conn) sendMisrouted(out frame) {
	r := c.floating
	r.unacked = append(r.unacked, out)
	if r.unackedSince == 0 {
		r.unackedSince = c.net.dc.kernel.Now()
		c.resend()
	}
}

// resend retransmits unacknowledged packets until they get a response or TCP gives up.
func (c *Conn) resend() {
	r, k := c.floating, c.net.dc.kernel
	a, home := r.address, r.originalPeer
	if c.closed {
		return
	}
	if r.client {
		c.deliverToHolder(0)
	} else if a.isReachable(c.machine, home.machine) && !home.closed {
		// The client receives the packet and sends its ACK to the machine that it believes holds the IP.
		home.deliverToHolder(c.net.delay(c.machine, home.machine))
	}
	switch {
	case c.peer == home && !home.closed:
		held := r.unacked
		r.unackedSince, r.unacked = 0, nil
		for _, out := range held {
			c.transmit(out)
		}
	case k.Now().Sub(r.unackedSince) >= tcpRetransmitLimit:
		k.Because(a.moveCause)
		c.fail(ErrTimedOut)
	default:
		c.scope.After(untilNextRetransmit(r.unackedSince, k.Now()), "retransmission", c.resend)
	}
}

// deliverToHolder handles a client packet, sent after the given delay, reaching the machine that the client believes
// holds the IP. That machine resets the connection unless it is the original server.
func (c *Conn) deliverToHolder(delay time.Duration) {
	a := c.floating.address
	home := c.floating.originalPeer
	k := c.net.dc.kernel
	to := a.nextHop(c.machine)
	if to == nil || !a.isReachable(to, c.machine) {
		return
	}
	cause := k.Cause()
	switch {
	case to != home.machine:
		k.Because(a.moveCause)
	case !home.closed:
		c.peer, home.peer = home, c
		return
	}
	c.scope.After(delay+c.net.delay(c.machine, to)+c.net.delay(to, c.machine), "reset", func() { c.fail(ErrReset) })
	k.Because(cause)
}

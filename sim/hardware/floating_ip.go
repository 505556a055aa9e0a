package hardware

import (
	"net/netip"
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
	name, ip         string
	datacenter       *Datacenter
	holders          []*Machine // machines that hold the IP, in order of acquisition; more than one in a split brain
	arpEntries       map[*Machine]*arpEntry
	lastHolder       *Machine    // the machine that acquired the IP most recently; it may be down
	moveCause        sim.EventID // the trace event that caused the most recent acquisition
	unassignedPeriod outage      // the period during which no machine holds the IP
	releaseCause     sim.EventID // the trace event that most recently made a running machine release the IP
	// listeners that intercept connections to the IP ahead of their machine's ordinary listeners
	interceptingListeners []*Listener
}

// arpEntry is an entry in a machine's neighbor (ARP) table.
type arpEntry struct {
	machine     *Machine
	confirmedAt sim.Time // when the neighbor last responded to a connection attempt
	expires     sim.Time // when an unresponsive entry expires; 0 while the neighbor responds
}

// Linux keeps sending to an unresponsive neighbor for a while before it broadcasts a new ARP request (arp(7)). A
// confirmed entry stays valid for 0.5 to 1.5 times base_reachable_time (30 s). That is followed by
// delay_first_probe_time (5 s) and ucast_solicit (3) probes at intervals of retrans_time (1 s).
const (
	minARPReachableTime = 15 * time.Second
	maxARPReachableTime = 45 * time.Second
	arpProbeTime        = 8 * time.Second
)

// AddFloatingIP creates a named floating IP that any machine can take. It does nothing if the IP already exists.
func (d *Datacenter) AddFloatingIP(name, ip string) {
	if d.floatingIPsByAddress[ip] != nil {
		return
	}
	sim.Assert(d.machinesByNameOrIP[name] == nil && d.machinesByNameOrIP[ip] == nil, "%s is a machine's", name)
	a := &floatingIP{name: name, ip: ip, datacenter: d, arpEntries: map[*Machine]*arpEntry{}}
	if d.floatingIPsByAddress == nil {
		d.floatingIPsByAddress = map[string]*floatingIP{}
	}
	d.floatingIPsByAddress[name], d.floatingIPsByAddress[ip] = a, a
	d.floatingIPs = append(d.floatingIPs, a)
}

// TakeFloatingIP adds a floating IP, given by name or IP, to the machine's interface (ip address add) and announces it to
// all reachable machines (gratuitous ARP). The address must have been created with AddFloatingIP.
func (m *Machine) TakeFloatingIP(address string) { m.assignFloatingIP(address, true) }

// TakeFloatingIPSilently is like TakeFloatingIP without the gratuitous ARP. Other machines keep sending to the previous holder
// until their neighbor entries expire.
func (m *Machine) TakeFloatingIPSilently(address string) { m.assignFloatingIP(address, false) }

func (m *Machine) assignFloatingIP(address string, announce bool) {
	a := m.datacenter.floatingIPsByAddress[address]
	m.datacenter.net.suspendHealthyNetworkOptimizations()
	if !a.heldBy(m) {
		a.holders = append(a.holders, m)
		if ip, err := netip.ParseAddr(a.ip); err == nil && !m.datacenter.isRouted(ip) {
			m.ReportUnmodeled("the virtual IP "+a.ip+" is outside the machines' network, but every machine reaches it",
				"real machines need a route to it")
		}
	}
	a.lastHolder, a.moveCause = m, m.datacenter.kernel.Cause()
	a.unassignedPeriod.end(m.datacenter.kernel)
	for _, other := range m.datacenter.machines {
		if other == m || announce && other.isResponsive() && !m.datacenter.net.isCut(m, other) {
			a.arpEntries[other] = &arpEntry{machine: m}
		}
	}
	a.rerouteAll()
	m.notifyChanged()
}

// SendGratuitousARP repeats the gratuitous ARP for a floating IP that the machine holds.
func (m *Machine) SendGratuitousARP(address string) {
	a := m.datacenter.floatingIPsByAddress[address]
	if a.heldBy(m) && slices.ContainsFunc(m.datacenter.machines, func(other *Machine) bool {
		entry := a.arpEntries[other]
		return (entry == nil || entry.machine != m) && other.isResponsive() && !m.datacenter.net.isCut(m, other)
	}) {
		m.TakeFloatingIP(address)
	}
}

// InterceptFloatingIPPort makes the process receive connections that arrive at its machine for one port of a floating IP, like an IPVS
// virtual server. Connections to the machine's own address still reach the ordinary listener.
func (p *Process) InterceptFloatingIPPort(address string, port int, accept func(*Conn)) {
	a := p.machine.datacenter.floatingIPsByAddress[address]
	a.interceptingListeners = slices.DeleteFunc(a.interceptingListeners, func(l *Listener) bool { return !l.process.alive || l.process == p })
	a.interceptingListeners = append(a.interceptingListeners, &Listener{process: p, port: port, accept: accept})
}

// findListeningSocket returns the socket that receives connections to the floating IP on a machine: the
// listener that intercepts them, if there is one, and otherwise fallback.
func (f *floatingIP) findListeningSocket(at *Machine, port int, fallback ListeningSocket) ListeningSocket {
	for _, l := range f.interceptingListeners {
		if l.process.alive && l.process.machine == at && l.port == port {
			return ListeningSocket{&l.process.sockets, l.accept}
		}
	}
	return fallback
}

// DropFloatingIP removes a floating IP from the machine's interface.
func (m *Machine) DropFloatingIP(address string) {
	a := m.datacenter.floatingIPsByAddress[address]
	if !a.heldBy(m) {
		return
	}
	m.datacenter.net.suspendHealthyNetworkOptimizations()
	a.releaseCause = m.datacenter.kernel.Cause()
	a.removeHolder(m)
	a.rerouteAll()
	m.notifyChanged()
	m.notifyInterfaceWatchers()
}

// HasFloatingIP reports whether the machine holds the floating IP with the given name or IP.
func (m *Machine) HasFloatingIP(address string) bool {
	a := m.datacenter.floatingIPsByAddress[address]
	return a != nil && a.heldBy(m)
}

// IsFloatingIP reports whether a name or IP was created with AddFloatingIP.
func (d *Datacenter) IsFloatingIP(address string) bool { return d.floatingIPsByAddress[address] != nil }

// FloatingIPHolder returns the machine that took a floating IP most recently, or nil if none has or the address does not exist.
func (d *Datacenter) FloatingIPHolder(address string) *Machine {
	if a := d.floatingIPsByAddress[address]; a != nil {
		return a.lastHolder
	}
	return nil
}

// FloatingIPs returns the names and IPs of the floating IPs that the machine holds.
func (m *Machine) FloatingIPs() (names, ips []string) {
	for _, a := range m.datacenter.floatingIPs {
		if a.heldBy(m) {
			names, ips = append(names, a.name), append(ips, a.ip)
		}
	}
	return names, ips
}

// removeHolder removes m from the machines that hold the IP.
func (f *floatingIP) removeHolder(m *Machine) {
	f.holders = slices.DeleteFunc(f.holders, func(h *Machine) bool { return h == m })
	if len(f.holders) == 0 {
		f.unassignedPeriod.begin(f.datacenter.kernel)
	}
}

// considerOutages passes to b the reasons why machine at may not respond on the floating IP: no machine holds the IP, or that
// machine has released it.
func (f *floatingIP) considerOutages(b *outageCauseFinder, at *Machine) {
	b.considerOutage(f.unassignedPeriod)
	if b.cause == 0 && at != nil && at.isResponsive() && !f.heldBy(at) {
		b.considerOutage(outage{f.releaseCause, outageNotEnded})
	}
}

func (f *floatingIP) heldBy(m *Machine) bool { return slices.Contains(f.holders, m) }

// isReachable reports whether holder responds to the packets that client sends to the floating IP.
func (f *floatingIP) isReachable(holder, client *Machine) bool {
	net := &f.datacenter.net
	return f.heldBy(holder) && holder.isResponsive() && !net.isCut(client, holder) && !net.isCut(holder, client)
}

// nextHop returns the machine that receives a packet sent to the floating IP from the given machine, or nil if no
// holder is known.
func (f *floatingIP) nextHop(from *Machine) *Machine {
	if f.heldBy(from) {
		return from
	}
	entry, now := f.arpEntries[from], f.datacenter.kernel.Now()
	switch {
	case entry == nil:
		entry = &arpEntry{}
		f.arpEntries[from] = entry
	case entry.machine == nil:
	case f.isReachable(entry.machine, from):
		entry.confirmedAt, entry.expires = now, 0
		return entry.machine
	case entry.expires == 0:
		trusted := entry.confirmedAt.Add(f.datacenter.kernel.Rand("neighbours").Between(minARPReachableTime, maxARPReachableTime))
		entry.expires = max(now, trusted).Add(arpProbeTime)
		return entry.machine
	case now < entry.expires:
		return entry.machine
	}
	for _, m := range f.holders {
		if f.isReachable(m, from) {
			*entry = arpEntry{machine: m, confirmedAt: now}
		}
	}
	return entry.machine
}

// floatingIPConnState is the extra state at each end of a connection to a floating IP. Packets go to whichever machine
// appears to hold the IP. A machine other than the original server does not know the connection and responds with a
// reset.
type floatingIPConnState struct {
	address      *floatingIP
	originalPeer *Conn    // the other end of the connection as originally established
	isClient     bool     // this end initiated the connection
	unackedSince sim.Time // when the oldest unacknowledged packet was sent; 0 if there is none
	unacked      []frame  // the unacknowledged packets
}

// trackConn marks both ends of a connection as depending on the floating IP.
func (f *floatingIP) trackConn(local, remote *Conn) {
	local.floatingIPState = &floatingIPConnState{address: f, originalPeer: remote, isClient: true}
	remote.floatingIPState = &floatingIPConnState{address: f, originalPeer: local}
}

// rerouteAll disconnects connections whose packets now reach a different machine, and reconnects those whose packets
// reach the original server again.
func (f *floatingIP) rerouteAll() {
	for _, m := range f.datacenter.machines {
		for _, s := range m.allSockets() {
			f.rerouteSockets(s)
		}
	}
}

func (f *floatingIP) rerouteSockets(s *SocketSet) {
	for _, c := range slices.Clone(s.conns) {
		if r := c.floatingIPState; r == nil || r.address != f || !r.isClient || r.originalPeer.closed {
			continue
		}
		home := c.floatingIPState.originalPeer
		at := c.machine
		if !f.heldBy(at) && f.arpEntries[at] != nil {
			at = f.arpEntries[at].machine
		}
		switch reachesHolder := at == home.machine && f.heldBy(at); {
		case reachesHolder && c.peer != home:
			c.peer, home.peer = home, c
		case !reachesHolder && c.peer == home:
			c.unlinkPeer(home)
			home.unlinkPeer(c)
		}
	}
}

// unlinkPeer detaches this end from its peer. Unacknowledged data is retransmitted.
func (c *Conn) unlinkPeer(from *Conn) {
	closedPeer := &Conn{closed: true, net: c.net, scope: c.scope, machine: from.machine, socketSet: from.socketSet,
		machineBootCount: from.machineBootCount, syn: from.syn, isClient: from.isClient}
	r := c.floatingIPState
	c.peer = closedPeer
	switch {
	case c.partitionStall != nil:
		r.unackedSince, r.unacked = c.partitionStall.firstRetransmitAt.Add(-minRTO), c.partitionStall.heldFrames
		c.net.stalledConns = slices.DeleteFunc(c.net.stalledConns, func(s *Conn) bool { return s == c })
		c.partitionStall = nil
		c.stopRetransmitting()
	case from.lastInFlightArrival > from.lastReceived: // a packet is in flight, or is waiting at a frozen machine
		r.unackedSince = from.lastInFlightArrival
	default:
		return
	}
	c.scope.After(untilNextRetransmit(r.unackedSince, c.net.datacenter.kernel.Now()), "retransmission", c.resend)
}

// queueMisroutedPacket handles a packet that cannot reach the connection's original peer, by queuing it for retransmission.
func (c *Conn) queueMisroutedPacket(out frame) {
	r := c.floatingIPState
	r.unacked = append(r.unacked, out)
	if r.unackedSince == 0 {
		r.unackedSince = c.net.datacenter.kernel.Now()
		c.resend()
	}
}

// resend retransmits unacknowledged packets until they get a response or TCP gives up.
func (c *Conn) resend() {
	r, k := c.floatingIPState, c.net.datacenter.kernel
	a, home := r.address, r.originalPeer
	if c.closed {
		return
	}
	if r.isClient {
		c.deliverToFloatingIPHolder(0)
	} else if a.isReachable(c.machine, home.machine) && !home.closed {
		// The client receives the packet and sends its ACK to the machine that it believes holds the IP.
		home.deliverToFloatingIPHolder(c.net.randomMessageDelay(c.machine, home.machine))
	}
	switch {
	case c.peer == home && !home.closed:
		held := r.unacked
		r.unackedSince, r.unacked = 0, nil
		for _, out := range held {
			c.transmitWithoutLoss(out) // Held frames are older than those in the loss queue, so they bypass it.
		}
	case k.Now().Sub(r.unackedSince) >= tcpRetransmitLimit:
		k.SetCause(a.moveCause)
		c.fail(ErrTimedOut)
	default:
		c.scope.After(untilNextRetransmit(r.unackedSince, k.Now()), "retransmission", c.resend)
	}
}

// deliverToFloatingIPHolder handles a client packet, sent after the given delay, reaching the machine that the client believes
// holds the IP. That machine resets the connection unless it is the original server.
func (c *Conn) deliverToFloatingIPHolder(delay time.Duration) {
	a := c.floatingIPState.address
	home := c.floatingIPState.originalPeer
	k := c.net.datacenter.kernel
	to := a.nextHop(c.machine)
	if to == nil || !a.isReachable(to, c.machine) {
		return
	}
	cause := k.Cause()
	switch {
	case to != home.machine:
		k.SetCause(a.moveCause)
	case !home.closed:
		c.peer, home.peer = home, c
		return
	}
	c.scope.After(delay+c.net.randomMessageDelay(c.machine, to)+c.net.randomMessageDelay(to, c.machine), "reset", func() { c.fail(ErrReset) })
	k.SetCause(cause)
}

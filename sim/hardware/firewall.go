package hardware

import (
	"maps"
	"slices"

	"ksim/sim"
)

// Models where netfilter's INPUT and OUTPUT chains see packets: those to and from the machine's own addresses, after
// Service addresses have been translated. Packets of pods are forwarded, so neither chain of their node sees them. An
// ICMP error refuses a new connection, but TCP treats it as a loss on an established one (RFC 1122, 4.2.3.9; Linux
// tcp_v4_err). Leaves out: the FORWARD chain.

// Packet is what a Firewall sees of a packet.
type Packet struct {
	Protocol                    string // "tcp", "udp", "icmp" or "vrrp"
	Source, Destination         string // IP addresses
	SourcePort, DestinationPort int
	Interface                   string // "lo", "eth0" or "cni0"
	StartsConnection            bool   // the packet begins a connection; otherwise conntrack's state is ESTABLISHED

	fromPod, toPod bool
}

// reply returns a packet of the same connection in the other direction.
func (p Packet) reply() Packet {
	return Packet{Protocol: p.Protocol, Source: p.Destination, Destination: p.Source, SourcePort: p.DestinationPort,
		DestinationPort: p.SourcePort, fromPod: p.toPod, toPod: p.fromPod}
}

// FirewallVerdict is a Firewall's decision about a packet.
type FirewallVerdict uint8

// The verdicts of a Firewall.
const (
	FirewallAccept          FirewallVerdict = iota
	FirewallDrop                            // the packet is dropped silently
	FirewallPortUnreachable                 // an ICMP error that connect reports as "connection refused"
	FirewallHostUnreachable                 // an ICMP error that connect reports as "no route to host"
	FirewallNetUnreachable                  // an ICMP error that connect reports as "network is unreachable"
	FirewallReset                           // a TCP reset, which also ends an established connection
)

// dialError returns the error of a connection attempt that is rejected with the verdict.
func (v FirewallVerdict) dialError() error {
	switch v {
	case FirewallHostUnreachable:
		return ErrUnreachable
	case FirewallNetUnreachable:
		return ErrNetworkUnreachable
	}
	return ErrRefused
}

// Firewall decides on the packets that a machine receives and sends. Its decisions must not change once it is set.
type Firewall interface {
	Input(Packet) FirewallVerdict
	Output(Packet) FirewallVerdict
}

// Firewall returns the machine's firewall, or nil.
func (m *Machine) Firewall() Firewall { return m.firewall }

// SetFirewall replaces the machine's firewall until the next boot. It also acts on established connections. nil accepts
// everything.
func (m *Machine) SetFirewall(f Firewall) {
	m.reconfigureNetwork(func() { m.firewall = f })
	m.recordFirewallChange()
}

// filterResult is the combined verdict of the sending and the receiving machine on a packet.
type filterResult struct {
	verdict   FirewallVerdict
	blockedBy *Machine // the machine that did not accept the packet

	packet       *firewallPacket // the packet, if a firewall has blocked it
	addressCause sim.EventID     // for a packet dropped because of an address, the trace event that removed the address or left it without a route
}

func (r filterResult) blocked() bool { return r.verdict != FirewallAccept }

// filter decides whether a packet passes between two machines. A firewall, a removed address or a missing route can block it.
func (n *network) filter(from, to *Machine, p Packet) filterResult {
	if n.filteringMachineCount == 0 {
		return filterResult{}
	}
	switch {
	case from != to:
		p.Interface = "eth0"
	case p.fromPod || p.toPod:
		p.Interface = "cni0"
	default:
		p.Interface = "lo"
	}
	if from.hasLostAddress(p.Source) {
		return filterResult{verdict: FirewallDrop, blockedBy: from, addressCause: from.eth0.removalCause}
	}
	if from.firewall != nil && !p.fromPod {
		if v := from.firewall.Output(p); v != FirewallAccept {
			return filterResult{verdict: v, blockedBy: from, packet: &firewallPacket{Packet: p, peer: to}}
		}
	}
	if from.lacksRouteTo(to, p.Destination) {
		return filterResult{verdict: FirewallDrop, blockedBy: to, addressCause: to.eth0.unroutedCause}
	}
	if to.hasLostAddress(p.Destination) {
		return filterResult{verdict: FirewallDrop, blockedBy: to, addressCause: to.eth0.removalCause}
	}
	if to.firewall != nil && !p.toPod {
		if v := to.firewall.Input(p); v != FirewallAccept {
			return filterResult{verdict: v, blockedBy: to, packet: &firewallPacket{Packet: p, peer: from, isInbound: true}}
		}
	}
	return filterResult{}
}

// filterRoundTrip applies filter to a packet and, if that passes, to its reply. A sender does not learn that a reply was
// rejected.
func (n *network) filterRoundTrip(from, to *Machine, p Packet) filterResult {
	r := n.filter(from, to, p)
	if r.blocked() {
		return r
	}
	r = n.filter(to, from, p.reply())
	r.verdict = min(r.verdict, FirewallDrop)
	return r
}

// packet returns the header of this end's outgoing packets, as a firewall sees it.
func (c *Conn) packet() Packet {
	p := c.syn.reply()
	if c.isClient {
		return p.reply()
	}
	return p
}

// firewallResult returns the firewalls' verdict on the packets that this end sends, and on their acknowledgments.
func (c *Conn) firewallResult() filterResult {
	if c.net.filteringMachineCount == 0 {
		return filterResult{}
	}
	return c.net.filterRoundTrip(c.machine, c.peer.machine, c.packet())
}

// isCut reports whether the connection's packets are lost in either direction.
func (c *Conn) isCut() bool {
	return c.net.isCut(c.machine, c.peer.machine) || c.net.isCut(c.peer.machine, c.machine) || c.firewallResult().blocked()
}

// losesSentPackets reports whether a packet that this end sends now is lost on its way. If a firewall answers it, or its
// acknowledgment, with a reset, the end that receives the reset is closed.
func (c *Conn) losesSentPackets() bool {
	net, peer := c.net, c.peer
	if net.isCut(c.machine, peer.machine) {
		return true
	}
	if net.filteringMachineCount == 0 {
		return false
	}
	sent := net.filter(c.machine, peer.machine, c.packet())
	switch {
	case sent.verdict == FirewallReset:
		c.resetByFirewall(sent)
	case !sent.blocked():
		if ack := net.filter(peer.machine, c.machine, c.packet().reply()); ack.verdict == FirewallReset {
			peer.resetByFirewall(ack)
		}
	}
	return sent.blocked()
}

func (c *Conn) resetByFirewall(r filterResult) {
	if c.closed {
		return
	}
	c.scope.After(2*c.latency, "rejected", func() {
		c.net.datacenter.kernel.SetCause(r.cause())
		c.fail(ErrReset)
	})
}

// SSHPort is the port of sshd, which runs on every machine without being a simulated process.
const SSHPort = 22

// filterNewConnection returns the firewalls' verdict on a new TCP connection between the first addresses of two machines.
func (n *network) filterNewConnection(from, to *Machine, port int) filterResult {
	return n.filterRoundTrip(from, to, newConnectionPacket(from, to, port))
}

// newConnectionPacket returns the SYN of a TCP connection between the first addresses of two machines.
func newConnectionPacket(from, to *Machine, port int) Packet {
	return Packet{Protocol: "tcp", Source: from.ip, Destination: to.ip, SourcePort: firstEphemeralPort, DestinationPort: port,
		StartsConnection: true}
}

// FirewallVerdict returns what the firewalls of both machines would do with a new TCP connection to a port. It is for
// observers and for programs whose connections are not simulated.
func (d *Datacenter) FirewallVerdict(from, to *Machine, port int) FirewallVerdict {
	return d.net.filterNewConnection(from, to, port).verdict
}

// openPorts returns the ports on which the machine's processes and sshd listen for other machines, sorted.
func (m *Machine) openPorts() []int {
	ports := slices.DeleteFunc(slices.Sorted(maps.Keys(m.listeners)), func(port int) bool { return m.listenerAt(m.ip, port) == nil })
	return slices.Insert(ports, 0, SSHPort)
}

// firewallsBlockAllBetween reports whether firewalls block every connection between two machines, whichever of them dials.
func (n *network) firewallsBlockAllBetween(a, b *Machine) bool {
	if a.firewall == nil && b.firewall == nil || a == b {
		return false
	}
	canDial := func(from, to *Machine) bool {
		return slices.ContainsFunc(to.openPorts(), func(port int) bool { return !n.filterNewConnection(from, to, port).blocked() })
	}
	return !canDial(a, b) && !canDial(b, a)
}

// firewallFault describes what the machine's firewall blocks. The result has kind NoFault if no port in use is affected.
func (m *Machine) firewallFault() Fault {
	net := &m.datacenter.net
	var fault Fault
	separated := true
	for _, peer := range m.datacenter.machines {
		if peer == m || !peer.up || peer.spec.Unaddressable {
			continue
		}
		before := len(fault.Ports)
		for _, way := range [...][2]*Machine{{m, peer}, {peer, m}} {
			for _, port := range way[1].openPorts() {
				if net.filterNewConnection(way[0], way[1], port).blockedBy == m {
					fault.Ports = append(fault.Ports, port)
				}
			}
		}
		if len(fault.Ports) > before {
			fault.Kind, fault.Peers = FaultFirewall, append(fault.Peers, peer.Name)
			separated = separated && net.firewallsBlockAllBetween(m, peer)
		}
	}
	slices.Sort(fault.Ports)
	fault.Ports = slices.Compact(fault.Ports)
	if separated {
		fault.Ports = nil
	}
	return fault
}

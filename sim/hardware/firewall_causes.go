package hardware

import (
	"slices"

	"ksim/sim"
)

// This file finds, for the trace, which change of a firewall began to block a connection and which one allowed it again. Neither
// need be the latest change, because a firewall has many rules.

// firewallVersion is one entry in a machine's history of firewall configurations.
type firewallVersion struct {
	firewall Firewall // nil accepts everything
	setAt    sim.Time
	cause    sim.EventID
}

// firewallPacket is a packet at a machine's firewall.
type firewallPacket struct {
	Packet
	isInbound bool
	peer      *Machine // the machine at the other end
}

func (p firewallPacket) isBlockedBy(f Firewall) bool {
	switch {
	case f == nil:
		return false
	case p.isInbound:
		return f.Input(p.Packet) != FirewallAccept
	}
	return f.Output(p.Packet) != FirewallAccept
}

// firewallOutage is an ongoing outage that a firewall causes for one peer, with an example of the packets that it blocks.
type firewallOutage struct {
	cause   sim.EventID
	example firewallPacket
}

// trackFirewallOutage returns the latest period in which the machine's firewall blocked a packet, or the zero value if it never has. If the
// period has not ended, the change that ends it will be recorded as its recovery.
func (m *Machine) trackFirewallOutage(p firewallPacket) outage {
	found := outage{until: outageNotEnded}
	for _, version := range slices.Backward(m.firewallHistory) {
		if p.isBlockedBy(version.firewall) {
			found.cause = version.cause
			continue
		}
		if found.cause != 0 {
			break
		}
		found.until = version.setAt
	}
	if found.cause == 0 {
		return outage{}
	}
	isSame := func(b firewallOutage) bool { return b.cause == found.cause && b.example.peer == p.peer }
	if found.until == outageNotEnded && !slices.ContainsFunc(m.firewallOutages, isSame) {
		m.firewallOutages = append(m.firewallOutages, firewallOutage{found.cause, p})
	}
	return found
}

// recordFirewallChange adds the machine's new firewall to its history, and records the recovery from the outages that it ends.
func (m *Machine) recordFirewallChange() {
	k := m.datacenter.kernel
	m.firewallHistory = append(m.firewallHistory, firewallVersion{m.firewall, k.Now(), k.Cause()})
	var ongoing []firewallOutage
	for _, block := range m.firewallOutages {
		if block.example.isBlockedBy(m.firewall) {
			ongoing = append(ongoing, block)
		} else {
			k.Trace().RecordRecovery(block.cause, k.Cause(), m.Name, block.example.peer.Name)
		}
	}
	m.firewallOutages = ongoing
}

// cause returns the trace event that configured a machine to block the packet, or 0 if the packet was accepted.
func (r filterResult) cause() sim.EventID {
	if r.packet == nil {
		return r.addressCause
	}
	return r.blockedBy.trackFirewallOutage(*r.packet).cause
}

// FirewallCause returns the trace event that made a firewall block new TCP connections from the machine to a port of another one, at some
// point since the given time, or 0. Established connections may not have been affected.
func (m *Machine) FirewallCause(to *Machine, port int, since sim.Time) sim.EventID {
	b := outageCauseFinder{since: since}
	request := newConnectionPacket(m, to, port)
	b.considerFirewallOutages(m, to, request)
	b.considerFirewallOutages(to, m, request.reply())
	return b.cause
}

// MulticastFirewallCause returns the trace event that makes a firewall block the machine's VRRP advertisements to another one, or 0.
func (m *Machine) MulticastFirewallCause(to *Machine) sim.EventID {
	b := outageCauseFinder{since: m.datacenter.kernel.Now()}
	b.considerFirewallOutages(m, to, vrrpPacket(m))
	return b.cause
}

// considerFirewallOutages considers the periods in which a firewall blocked a packet from one machine to another.
func (f *outageCauseFinder) considerFirewallOutages(from, to *Machine, p Packet) {
	if from == to {
		return
	}
	p.Interface = "eth0"
	f.considerOutage(from.trackFirewallOutage(firewallPacket{Packet: p, peer: to}))
	f.considerOutage(to.trackFirewallOutage(firewallPacket{Packet: p, peer: from, isInbound: true}))
}

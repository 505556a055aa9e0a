package hardware

import "slices"

// multicastMember is a process that has joined a multicast group.
type multicastMember struct {
	process *Process
	receive func(from *Machine, datagram any)
}

// JoinMulticastGroup joins a multicast group. fn is called in the process's scope for each datagram that another machine sends to the
// group.
func (p *Process) JoinMulticastGroup(group string, fn func(from *Machine, datagram any)) {
	dc := p.machine.datacenter
	if dc.multicastGroups == nil {
		dc.multicastGroups = map[string][]multicastMember{}
	}
	dc.multicastGroups[group] = append(dc.multicastGroups[group], multicastMember{p, fn})
}

// Multicast sends a datagram to the group's members on other machines. Lost datagrams are not retransmitted. A frozen
// machine or process receives the datagram when it resumes.
func (p *Process) Multicast(group string, datagram any) {
	from, net := p.machine, &p.machine.datacenter.net
	groups := from.datacenter.multicastGroups
	groups[group] = slices.DeleteFunc(groups[group], func(m multicastMember) bool { return !m.process.alive })
	for _, m := range groups[group] {
		to := m.process.machine
		if to == from || net.isCut(from, to) {
			continue
		}
		// Firewalls see every datagram as VRRP, the only multicast protocol in use.
		if net.filter(from, to, vrrpPacket(from)).blocked() {
			continue
		}
		delay, loss := net.sampleLinkLatency(net.latency(from, to), from, to)
		if loss > 0 && net.random.Chance(loss) {
			continue
		}
		m.process.scope.After(delay, "datagram", func() { m.receive(from, datagram) })
	}
}

// vrrpPacket returns a VRRP advertisement that a machine sends.
func vrrpPacket(from *Machine) Packet {
	return Packet{Protocol: "vrrp", Source: from.ip, Destination: "224.0.0.18", StartsConnection: true}
}

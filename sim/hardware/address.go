package hardware

import (
	"net/netip"
	"slices"

	"ksim/sim"
)

// Models the IPv4 addresses and the link state of a machine's interface, eth0 (Linux net/ipv4/devinet.c). Sockets
// outlive their address: their packets are lost until it is added again. A machine's name always resolves to its first
// address. The gateway routes only the networks that machines were created in, so any other address is reached only from
// its own network. Leaves out: further routes, further interfaces, IPv6, and address conflicts, in which the first owner wins.

// DefaultGatewayIP is the address of the router and name server of the machines' network.
const DefaultGatewayIP = "10.0.0.1"

// networkInterface is the state of a machine's eth0.
type networkInterface struct {
	initialAddress    netip.Prefix // the address that the machine was created with
	addresses         []netip.Prefix
	removedAddresses  []string     // addresses that the interface once had and now lacks
	unroutedAddresses []netip.Addr // addresses of the interface to which the gateway has no route
	down              bool
	bootAddresses     func() []netip.Prefix

	offlineOutage outage
	removalCause  sim.EventID // the trace event that most recently removed an address
	unroutedCause sim.EventID // the trace event that most recently set an unrouted address
}

// IP returns the machine's first address, or the one that it had last if it has none.
func (m *Machine) IP() string { return m.ip }

// InitialAddress returns the address that the machine was created with, which is also what DHCP would give it.
func (m *Machine) InitialAddress() netip.Prefix { return m.eth0.initialAddress }

// Addresses returns the addresses of eth0, without floating IPs. The caller must not modify the slice.
func (m *Machine) Addresses() []netip.Prefix { return m.eth0.addresses }

// HasAddress reports whether ip is a loopback address, an address of eth0, or a floating IP that the machine holds.
func (m *Machine) HasAddress(ip string) bool {
	return ip == m.ip && len(m.eth0.addresses) > 0 || isLoopback(ip) || m.HasFloatingIP(ip) || containsAddress(m.eth0.addresses, ip)
}

func containsAddress(list []netip.Prefix, ip string) bool {
	address, err := netip.ParseAddr(ip)
	return err == nil && slices.ContainsFunc(list, func(p netip.Prefix) bool { return p.Addr() == address })
}

// SetAddresses replaces the addresses of eth0 until the next boot.
func (m *Machine) SetAddresses(addresses []netip.Prefix) {
	if slices.Equal(addresses, m.eth0.addresses) {
		return
	}
	m.reconfigureNetwork(func() {
		before := m.eth0.addresses
		m.eth0.addresses = slices.Clone(addresses)
		for _, p := range before {
			if ip := p.Addr().String(); !containsAddress(addresses, ip) {
				m.releaseAddress(ip)
			}
		}
		m.eth0.unroutedAddresses = nil
		for _, p := range addresses {
			m.claimAddress(p.Addr().String())
			if !m.datacenter.isRouted(p.Addr()) {
				m.eth0.unroutedAddresses, m.eth0.unroutedCause = append(m.eth0.unroutedAddresses, p.Addr()), m.datacenter.kernel.Cause()
			}
		}
		if len(addresses) > 0 {
			m.ip = addresses[0].Addr().String()
		}
	})
}

func (m *Machine) claimAddress(ip string) {
	m.eth0.removedAddresses = slices.DeleteFunc(m.eth0.removedAddresses, func(old string) bool { return old == ip })
	switch owner := m.datacenter.machinesByNameOrIP[ip]; {
	case m.spec.Unaddressable || owner == m:
	case owner == nil:
		m.datacenter.machinesByNameOrIP[ip] = m
	default:
		m.ReportUnmodeled("two machines have the address "+ip+", and "+owner.Name+" keeps receiving its packets",
			"on a real network both answer ARP requests, and connections to either fail at random")
	}
}

func (m *Machine) releaseAddress(ip string) {
	d := m.datacenter
	m.eth0.removedAddresses, m.eth0.removalCause = append(m.eth0.removedAddresses, ip), d.kernel.Cause()
	if d.machinesByNameOrIP[ip] != m {
		return
	}
	delete(d.machinesByNameOrIP, ip)
	for _, other := range d.machines {
		if containsAddress(other.eth0.addresses, ip) {
			other.claimAddress(ip)
		}
	}
}

// isRouted reports whether the gateway has a route to ip.
func (d *Datacenter) isRouted(ip netip.Addr) bool {
	return slices.ContainsFunc(d.machines, func(m *Machine) bool { return m.eth0.initialAddress.Contains(ip) })
}

// addressInNetworkOf returns the machine's first address whose network contains ip, or "" if it has none.
func (m *Machine) addressInNetworkOf(ip string) string {
	address, _ := netip.ParseAddr(ip) // no network contains an invalid address
	for _, p := range m.eth0.addresses {
		if p.Contains(address) {
			return p.Addr().String()
		}
	}
	return ""
}

// lacksRouteTo reports whether packets from m to ip, an address of machine to, are dropped because the gateway has no route to it.
func (m *Machine) lacksRouteTo(to *Machine, ip string) bool {
	return to != m && slices.ContainsFunc(to.eth0.unroutedAddresses, func(a netip.Addr) bool { return a.String() == ip }) &&
		m.addressInNetworkOf(ip) == ""
}

// hasLostAddress reports whether ip was removed from the machine's interface.
func (m *Machine) hasLostAddress(ip string) bool { return slices.Contains(m.eth0.removedAddresses, ip) }

// machineAt returns the machine with the given name or address. If no machine has the address now, it returns one that used to have it, or
// nil if there is none.
func (d *Datacenter) machineAt(host string) *Machine {
	if m := d.machinesByNameOrIP[host]; m != nil || d.net.filteringMachineCount == 0 {
		return m
	}
	for _, m := range d.machines {
		if m.hasLostAddress(host) {
			return m
		}
	}
	return nil
}

// addressFor resolves host, which must be the machine's name or one of its addresses, to an IP address.
func (m *Machine) addressFor(host string) string {
	if host == m.Name {
		return m.ip
	}
	return host
}

// SetBootAddresses sets the function that returns the addresses of eth0 whenever the machine is switched on. Without
// one, the machine gets its InitialAddress.
func (m *Machine) SetBootAddresses(fn func() []netip.Prefix) { m.eth0.bootAddresses = fn }

// LinkUp reports whether eth0 is up.
func (m *Machine) LinkUp() bool { return !m.eth0.down }

// SetLinkUp sets eth0 up or down until the next boot. A machine still reaches its own addresses while eth0 is down.
func (m *Machine) SetLinkUp(up bool) {
	if up != m.LinkUp() {
		m.reconfigureNetwork(func() { m.eth0.down = !up })
	}
}

// isOffline reports whether the machine's own configuration cuts it off from all other machines.
func (m *Machine) isOffline() bool { return m.eth0.down || len(m.eth0.addresses) == 0 }

// WatchInterface calls fn in the process's scope whenever eth0 is reconfigured or loses a floating IP, like a netlink
// subscription. It returns the current state and passes each new state to fn: online means that eth0 is up and has an address of its own.
func (p *Process) WatchInterface(fn func(online bool)) (online bool) {
	p.onInterfaceChange = fn
	return !p.machine.isOffline()
}

func (m *Machine) notifyInterfaceWatchers() {
	online := !m.isOffline()
	for _, p := range m.processes {
		if fn := p.onInterfaceChange; fn != nil {
			p.scope.After(0, "netlink", func() { fn(online) })
		}
	}
}

// resetNetwork discards the network configuration that does not survive a reboot.
func (m *Machine) resetNetwork() {
	addresses := []netip.Prefix{m.eth0.initialAddress}
	if m.eth0.bootAddresses != nil {
		addresses = m.eth0.bootAddresses()
	}
	m.SetAddresses(addresses)
	m.SetLinkUp(true)
	if m.firewall != nil {
		m.SetFirewall(nil)
	}
}

// reconfigureNetwork applies a change to the machine's interface or firewall, and lets connections and observers see it.
func (m *Machine) reconfigureNetwork(change func()) {
	net, k := &m.datacenter.net, m.datacenter.kernel
	net.suspendHealthyNetworkOptimizations()
	count := func(n int) {
		if m.isOffline() || len(m.eth0.removedAddresses) > 0 || len(m.eth0.unroutedAddresses) > 0 || m.firewall != nil {
			net.filteringMachineCount += n
			net.cutLinkCount += n
		}
	}
	wasOffline := m.isOffline()
	count(-1)
	change()
	count(1)
	if m.isOffline() != wasOffline {
		net.linkChangeCount++
	}
	if m.isOffline() {
		m.eth0.offlineOutage.begin(k)
	} else {
		m.eth0.offlineOutage.end(k)
	}
	m.datacenter.powerAndPauseCount++
	m.notifyChanged()
	m.notifyInterfaceWatchers()
	net.deliverStalledMessages()
}

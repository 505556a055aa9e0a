package hardware

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"ksim/sim"
)

// Listener accepts connections on a port of its process's machine.
type Listener struct {
	process *Process
	ip      string // the address that the socket is bound to; "" for all addresses
	port    int
	accept  func(*Conn)

	proxyTargets func() []ProxyTarget // nil unless the process forwards the connections
}

// Listen is ListenOn for all addresses of the machine.
func (p *Process) Listen(port int, accept func(*Conn)) (*Listener, error) {
	return p.ListenOn("", port, accept)
}

// ListenOn starts listening on a port of one address, and calls accept in the process's scope for each connection. host is
// an IP address or a name; "", "0.0.0.0" and "::" mean all addresses. Connections to the machine's other addresses are
// refused. Errors are worded like those of net.Listen, and wrap ErrAddressInUse, ErrAddressNotAvailable or ErrNoSuchHost.
func (p *Process) ListenOn(host string, port int, accept func(*Conn)) (*Listener, error) {
	if !p.alive {
		return nil, ErrClosed
	}
	m := p.machine
	ip, err := m.resolveBindAddress(host)
	if err != nil {
		return nil, err
	}
	fail := func(err error) (*Listener, error) {
		return nil, fmt.Errorf("listen tcp %s:%d: %w", cmp.Or(ip, host), port, err)
	}
	if ip != "" && !m.HasAddress(ip) {
		return fail(ErrAddressNotAvailable)
	}
	if slices.ContainsFunc(m.listeners[port], func(l *Listener) bool { return ip == "" || l.ip == "" || l.ip == ip }) {
		return fail(ErrAddressInUse)
	}
	l := &Listener{process: p, ip: ip, port: port, accept: accept}
	m.listeners[port] = append(m.listeners[port], l)
	if !slices.Contains(m.everOpenedPorts, port) {
		m.everOpenedPorts = append(m.everOpenedPorts, port)
	}
	return l, nil
}

// resolveBindAddress returns the IP address that host stands for, or "" for all addresses.
func (m *Machine) resolveBindAddress(host string) (string, error) {
	if host == "" || host == "0.0.0.0" || host == "::" {
		return "", nil
	}
	host = m.LookupHostsFile(host)
	if _, err := netip.ParseAddr(host); err == nil {
		return host, nil
	}
	if host == "localhost" {
		return loopbackIP, nil
	}
	if named := m.datacenter.MachineIncludingUnaddressable(host); named != nil {
		return named.ip, nil
	}
	if shared := m.datacenter.floatingIPsByAddress[host]; shared != nil {
		return shared.ip, nil
	}
	return "", fmt.Errorf("listen tcp: lookup %s: %w", host, ErrNoSuchHost)
}

// listenerAt returns the listener that receives connections to an address and port of the machine, or nil.
func (m *Machine) listenerAt(ip string, port int) *Listener {
	for _, l := range m.listeners[port] {
		if l.ip == "" || l.ip == ip {
			return l
		}
	}
	return nil
}

// Close stops listening. Connections that were already accepted stay open.
func (l *Listener) Close() {
	m := l.process.machine
	list := m.listeners[l.port]
	i := slices.Index(list, l)
	if i < 0 {
		return
	}
	m.listeners[l.port] = append(list[:i:i], list[i+1:]...) // a copy, since a caller may be iterating over the list
	if len(list) == 1 {
		delete(m.listeners, l.port)
	}
	if m.portCloseCauses == nil {
		m.portCloseCauses = map[int]sim.EventID{}
	}
	m.portCloseCauses[l.port] = m.datacenter.kernel.Cause()
}

// Linux takes the local ports of outgoing connections from net.ipv4.ip_local_port_range, even numbers first.
const (
	firstEphemeralPort = 32768
	ephemeralPortCount = (60999 - firstEphemeralPort + 1) / 2
)

// nextEphemeralPort returns the local port for a new outgoing connection. The large stride makes the ports look as
// scattered as real ones without drawing random numbers.
func (m *Machine) nextEphemeralPort() int {
	const stride = 2503
	m.lastEphemeralPort = (m.lastEphemeralPort + stride) % ephemeralPortCount
	return firstEphemeralPort + 2*((m.lastEphemeralPort+97*m.index)%ephemeralPortCount)
}

// SocketInfo describes a TCP socket in the machine's own network namespace.
type SocketInfo struct {
	Listening           bool
	LocalIP, PeerIP     string // LocalIP is "" for a listener on all addresses
	LocalPort, PeerPort int
	UnackedMessageCount int      // messages that the peer has not acknowledged because they are blocked
	Process             *Process // nil if the owner is a container without a simulated process
}

// Sockets returns the listeners of the machine's processes by port, followed by the established connections.
func (m *Machine) Sockets() []SocketInfo {
	var list []SocketInfo
	for _, port := range slices.Sorted(maps.Keys(m.listeners)) {
		for _, l := range m.listeners[port] {
			list = append(list, SocketInfo{Listening: true, LocalIP: l.ip, LocalPort: port, Process: l.process})
		}
	}
	for _, s := range m.allSockets() {
		if slices.Contains(m.observerProcesses, s.process) {
			continue
		}
		for _, c := range s.conns {
			p := c.packet()
			if p.fromPod || p.Protocol != "tcp" || c.closed || c.peer.machine.spec.Unaddressable {
				continue
			}
			info := SocketInfo{LocalIP: p.Source, LocalPort: p.SourcePort, PeerIP: p.Destination, PeerPort: p.DestinationPort,
				Process: s.process}
			if c.isClient { // a client socket shows the address that was dialed, before NAT
				info.PeerIP, info.PeerPort = c.syn.dialedIP, c.syn.dialedPort
			}
			info.UnackedMessageCount = len(c.lossQueue)
			if c.partitionStall != nil {
				info.UnackedMessageCount += len(c.partitionStall.heldFrames)
			}
			list = append(list, info)
		}
	}
	return list
}

package hardware

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ksim/sim"
)

// SocketSet holds the connections of one owner, which is a process or a container.
type SocketSet struct {
	machine *Machine
	scope   *sim.Scope
	conns   []*Conn
	process *Process // the owning process; nil for a container

	// Pod is the trace name of the pod that owns the sockets, if a container does. It is for observers.
	Pod string
}

// NewSocketSet returns the socket set for a container. Callbacks on its connections run in the given scope.
func (m *Machine) NewSocketSet(scope *sim.Scope) *SocketSet {
	s := &SocketSet{machine: m, scope: scope}
	m.containerSockets = append(m.containerSockets, s)
	return s
}

// Close cleans up after a container has exited. Its connections are reset if the machine is still running.
func (s *SocketSet) Close() {
	if i := slices.Index(s.machine.containerSockets, s); i >= 0 {
		s.machine.containerSockets = slices.Delete(s.machine.containerSockets, i, i+1)
	}
	s.abandonConns()
}

func (s *SocketSet) abandonConns() {
	ends := s.conns
	s.conns = nil
	for _, c := range ends {
		c.handleOwnerDeath()
		if !c.machineStayedUp() {
			c.stopAcknowledging()
		}
		c.bufferedFrames = nil
		c.removeFromSocketSet()
	}
}

// allSockets returns the socket sets of all processes and containers on the machine.
func (m *Machine) allSockets() []*SocketSet {
	all := make([]*SocketSet, 0, len(m.processes)+len(m.observerProcesses)+len(m.containerSockets))
	for _, list := range [...][]*Process{m.processes, m.observerProcesses} {
		for _, p := range list {
			all = append(all, &p.sockets)
		}
	}
	return append(all, m.containerSockets...)
}

// resetConnsTo resets the connections to machine m. If dialedAddr is not "", only connections dialed to that address are
// reset.
func (s *SocketSet) resetConnsTo(m *Machine, dialedAddr string) {
	for _, c := range append([]*Conn(nil), s.conns...) {
		if c.peer.machine == m && (dialedAddr == "" || c.remoteName == dialedAddr) {
			for _, end := range [...]*Conn{c, c.peer} {
				end.scope.After(loopbackLatency, "rejected", func() { end.fail(ErrReset) })
			}
		}
	}
}

// ListeningSocket is the listener at an address and port.
type ListeningSocket struct {
	Owner  *SocketSet // nil if nothing is listening
	Accept func(*Conn)
}

// SocketLookupFunc is a function that finds the socket listening on an address and port behind a machine, such as that of a pod. It is
// also called with the address "" for a port of the machine itself on which no process listens. known is false if nothing
// has the address.
type SocketLookupFunc func(address string, port int) (s ListeningSocket, known bool)

// AddSubnetRoute routes an address range to the machine, like a node's pod CIDR.
func (m *Machine) AddSubnetRoute(prefix netip.Prefix, subnet SocketLookupFunc) {
	prefix = prefix.Masked()
	sim.Assert(m.datacenter.subnets[prefix] == nil, "%s lies behind two machines", prefix)
	m.lookupSubnetSocket, m.datacenter.subnets[prefix] = subnet, m
	if !slices.Contains(m.datacenter.subnetPrefixLengths, prefix.Bits()) {
		m.datacenter.subnetPrefixLengths = append(m.datacenter.subnetPrefixLengths, prefix.Bits())
	}
}

// IsPodAddress reports whether an IP address is in the pod subnet of some machine.
func (d *Datacenter) IsPodAddress(address string) bool {
	ip, err := netip.ParseAddr(address)
	return err == nil && d.routeTo(ip) != nil
}

// routeTo returns the machine whose subnet contains ip, or nil if there is none.
func (d *Datacenter) routeTo(ip netip.Addr) *Machine {
	for _, bits := range d.subnetPrefixLengths {
		if prefix, err := ip.Prefix(bits); err == nil && d.subnets[prefix] != nil {
			return d.subnets[prefix]
		}
	}
	return nil
}

// findListeningSocket returns the listener on a port of the machine's address ip, or of podIP if that is not "".
func (m *Machine) findListeningSocket(ip, podIP string, port int) (s ListeningSocket, known bool) {
	if podIP == "" {
		if l := m.listenerAt(ip, port); l != nil {
			return ListeningSocket{&l.process.sockets, l.accept}, true
		}
		if m.lookupSubnetSocket == nil {
			return ListeningSocket{}, true
		}
	}
	return m.lookupSubnetSocket(podIP, port)
}

// arpTimeout is how long Linux sends ARP requests for an unresponsive neighbor: mcast_solicit 3, retrans_time 1 s
// (arp(7)). This assumes that the neighbor is not cached; a stale entry for one that just disappeared would add to the
// delay.
const arpTimeout = 3 * time.Second

// startARP starts an ARP lookup for an address, unless one is in progress, and returns when it times out.
func (m *Machine) startARP(address string) sim.Time {
	now := m.datacenter.kernel.Now()
	if until := m.arpDeadlines[address]; until > now {
		return until
	}
	if m.arpDeadlines == nil {
		m.arpDeadlines = map[string]sim.Time{}
	}
	until := now.Add(arpTimeout)
	m.arpDeadlines[address] = until
	return until
}

// PacketVerdict is a packet filter's decision about a new connection.
type PacketVerdict uint8

// The possible packet filter verdicts.
const (
	VerdictPassed     PacketVerdict = iota // no rule matches
	VerdictTranslated                      // the connection is redirected to another address
	VerdictRejected                        // the connection is refused immediately
	VerdictDropped
)

// SetOutboundPacketFilter sets the machine's outbound packet filter. fn is called for connections to addresses that no machine owns.
// source is the IP address of the pod or machine that connects.
func (m *Machine) SetOutboundPacketFilter(fn func(source, host string, port int) (to string, verdict PacketVerdict)) {
	m.outboundNAT = fn
}

// SetInboundPacketFilter sets the packet filter for connections to a port of the machine's own address. It runs before any
// process sees the connection. source is the IP address of the client, and port includes UDPPortFlag for a datagram.
func (m *Machine) SetInboundPacketFilter(fn func(source string, port int) (to string, verdict PacketVerdict)) {
	m.inboundNAT = fn
}

// SetHostPortMapper sets the function that maps a TCP port of the machine's own address to "podIP:port", or to "" if no pod has that
// host port. It runs after the inbound packet filter.
func (m *Machine) SetHostPortMapper(fn func(port int) (to string)) { m.hostPortMapper = fn }

// translateInbound applies the inbound packet filter, and then the host ports, to a connection to the machine's own address.
func (m *Machine) translateInbound(source string, port int) (to string, verdict PacketVerdict) {
	if m.inboundNAT != nil {
		if to, verdict := m.inboundNAT(source, port); verdict != VerdictPassed {
			return to, verdict
		}
	}
	if m.hostPortMapper != nil {
		if to := m.hostPortMapper(port); to != "" {
			return to, VerdictTranslated
		}
	}
	return "", VerdictPassed
}

// hostsFile lists the names that a machine resolves before it queries DNS (hosts(5)).
const hostsFile = "/etc/hosts"

// LookupHostsFile returns the address for name in the machine's /etc/hosts, or name itself if there is no entry. Loopback
// entries for the machine's own name are ignored, so that the name stands for the address of eth0.
func (m *Machine) LookupHostsFile(name string) string {
	f := m.disk.files[hostsFile]
	if f == nil || f.preinstalled && f.writeCount == 1 {
		return name
	}
	text, _ := f.content.(FileBytes)
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) < 2 || !slices.Contains(words[1:], name) {
			continue
		}
		switch ip, err := netip.ParseAddr(words[0]); {
		case err != nil || !ip.Is4():
		case !ip.IsLoopback():
			return words[0]
		case name != m.Name:
			return "127.0.0.1"
		}
	}
	return name
}

// Ping sends an ICMP echo request to a name or address, and returns the IP address and the round-trip time. It returns
// ErrNoSuchHost for an unknown name, ErrUnreachable for an unassigned address, and ErrConnectTimedOut if there is no
// reply. Service IPs do not reply, because kube-proxy's rules cover only their ports.
func (m *Machine) Ping(host string) (ip string, rtt time.Duration, err error) {
	ip = m.LookupHostsFile(host)
	if addresses := m.datacenter.ResolveDNS(ip).Addresses; len(addresses) > 0 {
		ip = addresses[0]
	}
	to, net := m.datacenter.machineAt(ip), &m.datacenter.net
	toPod := false
	address, invalid := netip.ParseAddr(ip)
	switch shared := m.datacenter.floatingIPsByAddress[ip]; {
	case isLoopback(ip):
		to, ip = m, "127.0.0.1"
	case to != nil:
		ip = to.addressFor(ip)
		if to.hasLostAddress(ip) {
			return ip, arpTimeout, ErrUnreachable
		}
	case shared != nil:
		to, ip = shared.nextHop(m), shared.ip
		if to == nil || len(shared.holders) == 0 {
			return ip, arpTimeout, ErrUnreachable
		}
		if !shared.heldBy(to) { // the neighbor table is stale
			return ip, 0, ErrConnectTimedOut
		}
	case invalid != nil:
		return "", 0, ErrNoSuchHost
	default:
		to = m.datacenter.routeTo(address)
		if to == nil || !m.datacenter.CanReach(m, to) {
			return ip, 0, ErrConnectTimedOut
		}
		toPod = true
		if _, known := to.findListeningSocket("", ip, 0); !known {
			return ip, arpTimeout, ErrUnreachable
		}
	}
	echo := Packet{Protocol: "icmp", Source: m.sourceAddress(to, ip), Destination: ip, StartsConnection: true, toPod: toPod}
	if !m.isResponsive() || !to.isResponsive() || net.isCut(m, to) || net.isCut(to, m) || net.filterRoundTrip(m, to, echo).blocked() {
		return ip, 0, ErrConnectTimedOut
	}
	if to == m {
		return ip, 2 * loopbackLatency, nil
	}
	outbound, lostOutbound := net.sampleLinkLatency(net.latency(m, to), m, to)
	back, lostBack := net.sampleLinkLatency(net.latency(to, m), to, m)
	if net.random.Chance(lostOutbound) || net.random.Chance(lostBack) {
		return ip, 0, ErrConnectTimedOut
	}
	return ip, outbound + back, nil
}

// Flow describes a new connection from or to a pod, after Service addresses have been translated.
type Flow struct {
	From, To            *Machine // To is nil for a server that is not simulated
	Source, Destination string   // IP addresses
	Protocol            string   // "TCP" or "UDP"
	Port                int
}

// SetFlowFilter sets the function that decides whether a flow is allowed. For a dropped flow, fn also returns the trace event
// that explains why.
func (d *Datacenter) SetFlowFilter(fn func(Flow) (passes bool, by sim.EventID)) { d.flowFilter = fn }

// FlowAllowed reports whether the filter allows a flow from the process and, if not, the trace event that explains why.
// It fills in From, Source and Protocol.
func (p *Process) FlowAllowed(f Flow) (passes bool, by sim.EventID) {
	if p.machine.datacenter.flowFilter == nil {
		return true, 0
	}
	f.From = p.machine
	f.Source = cmp.Or(p.PodIP, p.machine.ip)
	f.Protocol = cmp.Or(p.TransportProtocol, "TCP")
	return p.machine.datacenter.flowFilter(f)
}

// DialWouldBeRefused reports whether a dial from the machine to addr would currently be refused. It is for observers
// and has no side effects. It handles machine addresses and floating IPs, and returns false for all others.
func (m *Machine) DialWouldBeRefused(addr string) bool {
	host, port, err := SplitAddress(addr)
	if err != nil {
		return false
	}
	targets := []*Machine{m.datacenter.machinesByNameOrIP[m.LookupHostsFile(host)]}
	net := &m.datacenter.net
	if shared := m.datacenter.floatingIPsByAddress[m.LookupHostsFile(host)]; shared != nil {
		targets = shared.holders
	}
	return len(targets) > 0 && !slices.ContainsFunc(targets, func(to *Machine) bool {
		if to == nil {
			return true
		}
		verdict := net.filterNewConnection(m, to, port).verdict
		rejected := verdict == FirewallPortUnreachable || verdict == FirewallReset
		closed := to.isResponsive() && (rejected || verdict == FirewallAccept && to.listeners[port] == nil) &&
			!net.isCut(m, to) && !net.isCut(to, m)
		return !closed && !net.rejectsWithReset(m, to)
	})
}

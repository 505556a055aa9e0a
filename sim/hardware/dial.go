package hardware

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
)

// Dial connects to "machine:port" and calls done once in the process's scope. A dial takes one round trip. It is
// refused if the machine is up and nothing is listening. If there is no response, the SYN is retransmitted after 1, 1,
// 1, 1, 1, 2, 4, 8 ... s (Linux 6.5 and later: net.ipv4.tcp_syn_linear_timeouts 4) until the timeout expires
// (ErrDialTimeout) or 131 s have passed (ErrConnectTimedOut). Dialing an unassigned address also gets no response,
// unless the address is in a subnet routed to a machine (see AddSubnetRoute) or was removed from one, which gives
// ErrUnreachable.
func (p *Process) Dial(addr string, timeout time.Duration, done func(*Conn, error)) (cancel func()) {
	return p.dial(addr, timeout, nil, done).cancel
}

func (p *Process) dial(addr string, timeout time.Duration, routed func(DialRoute), done func(*Conn, error)) *pendingDial {
	d := &pendingDial{process: p, done: done, addr: addr, began: p.Kernel().Now()}
	if addresses := p.machine.resolveDialAddresses(addr); len(addresses) > 0 {
		d.dialSerial(addresses, timeout, routed, nil)
		return d
	}
	return d.begin(timeout, routed)
}

func (d *pendingDial) begin(timeout time.Duration, routed func(DialRoute)) *pendingDial {
	p := d.process
	d.sourcePort = p.machine.nextEphemeralPort()
	err := d.resolveDestination()
	if err == nil && p.machine.isOffline() && d.destinationMachine != p.machine {
		p.Kernel().SetCause(p.machine.eth0.offlineOutage.cause)
		err = d.wrapError(ErrNetworkUnreachable)
	}
	if routed != nil {
		routed(DialRoute{Machine: d.destinationMachine, IP: d.destinationIP, NATVerdict: d.natVerdict})
	}
	if err != nil {
		p.scope.After(loopbackLatency, "dial", func() { d.finish(nil, err) })
		return d
	}
	d.timeout = timeout
	if timeout >= 0 {
		d.deadline = p.scope.After(timeout, "dial time-out", func() {
			p.Kernel().SetCause(d.noResponseCause())
			d.finish(nil, d.wrapError(ErrDialTimeout))
		})
	}
	d.sendSYN()
	return d
}

const loopbackIP = "127.0.0.1"

func isLoopback(host string) bool {
	return host == "" || host == "localhost" || host == "::1" || strings.HasPrefix(host, "127.") && strings.Trim(host, ".0123456789") == ""
}

// DialRoute says where the packets of a connection attempt are sent.
type DialRoute struct {
	Machine    *Machine      // the destination after NAT; nil if the packets reach no machine
	IP         string        // the destination address after NAT; may be empty
	NATVerdict PacketVerdict // what the Service rules of the dialing machine did with the connection
}

// pendingDial is the state of a connection attempt in progress.
type pendingDial struct {
	process             *Process
	addr                string     // the address as passed to Dial
	ip                  string     // the IP address that addr resolved to
	udp                 *UDPSocket // the UDP socket; nil for a TCP connection
	port                int
	destinationMachine  *Machine      // the machine that packets are sent to; nil if they go nowhere
	floatingIP          *floatingIP   // set if the destination is a floating IP
	podIP               string        // the pod IP routed through the destination machine; "" for the machine's own address
	destinationIP       string        // the address after NAT; "" for the first address of the destination machine
	natVerdict          PacketVerdict // what the Service rules of the dialing machine did with the connection
	destinationPort     int
	sourcePort          int
	forwardedByFirstHop bool // the first destination machine has already forwarded the connection
	// why the last SYN was dropped: by the packet filter, by a BackendSelector, or because the pod is gone
	dropCause          sim.EventID
	currentAddressDial *pendingDial // for a name with DNS records, the dial of the address currently being tried
	attempts           int
	accepted           bool // a SYN has reached a listener
	began              sim.Time
	timeout            time.Duration // as passed to Dial
	deadline           sim.Timer
	retry              sim.Timer
	done               func(*Conn, error)
}

// resolveDestination determines where packets go. It resolves the address and applies NAT if no machine owns it. The
// translation is reused for every SYN of the connection.
func (d *pendingDial) resolveDestination() error {
	m := d.process.machine
	host, port, err := SplitAddress(d.addr)
	if err != nil {
		return fmt.Errorf("dial tcp: %w", err)
	}
	d.port = port
	d.destinationPort = port
	host = m.LookupHostsFile(host)
	if isLoopback(host) || host == "0.0.0.0" {
		d.destinationMachine, d.ip = m, loopbackIP
		if strings.HasPrefix(host, "127.") {
			d.ip = host
		}
		d.destinationIP = d.ip
		return nil
	}
	d.destinationMachine = m.datacenter.machineAt(host)
	if d.destinationMachine != nil {
		d.ip = d.destinationMachine.addressFor(host)
		d.destinationIP = d.ip
		return nil
	}
	d.floatingIP = m.datacenter.floatingIPsByAddress[host]
	if d.floatingIP != nil {
		d.destinationMachine, d.ip = d.floatingIP.nextHop(m), d.floatingIP.ip
		d.destinationIP = d.ip
		return nil
	}
	d.ip = host
	if choose := m.datacenter.cloudLoadBalancers[host]; choose != nil {
		d.destinationMachine, d.dropCause = choose(m, port)
		return nil
	}
	if m.outboundNAT != nil {
		to, verdict := d.applyOutboundNAT(host, port)
		d.natVerdict = verdict
		switch verdict {
		case VerdictRejected:
			return d.wrapError(ErrRefused)
		case VerdictDropped:
			return nil
		case VerdictTranslated:
			return d.setDestination(to)
		}
	}
	return d.setDestination(host + ":" + strconv.Itoa(port))
}

// setDestination directs packets to the machine that owns or routes the given address.
func (d *pendingDial) setDestination(address string) error {
	host, port, _ := SplitAddress(address) // cannot fail: the address comes from a NAT rule or was built by the caller
	dc := d.process.machine.datacenter
	d.destinationPort, d.podIP = port, ""
	d.destinationMachine, d.destinationIP = dc.machineAt(host), host
	if d.destinationMachine != nil {
		d.destinationIP = d.destinationMachine.addressFor(host)
		return nil
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return fmt.Errorf("dial tcp: lookup %s: %w", host, ErrNoSuchHost)
	}
	d.destinationMachine = dc.routeTo(ip)
	if d.destinationMachine != nil {
		d.podIP = host
	}
	return nil
}

// sourceAddress returns the source IP that m uses for packets to destination, an address of machine to.
func (m *Machine) sourceAddress(to *Machine, destination string) string {
	switch {
	case to != m && len(m.eth0.unroutedAddresses) > 0:
		return cmp.Or(m.addressInNetworkOf(destination), m.ip)
	case to != m:
		return m.ip
	case isLoopback(destination):
		return loopbackIP
	case m.HasAddress(destination):
		return destination
	}
	return m.ip
}

// syn returns the packet that opens the connection. The destination machine must be known.
func (d *pendingDial) syn() Packet {
	from, to := d.process.machine, d.destinationMachine
	p := Packet{Protocol: "tcp", Source: d.process.PodIP, SourcePort: d.sourcePort, Destination: cmp.Or(d.destinationIP, to.ip),
		DestinationPort: d.destinationPort, StartsConnection: true, fromPod: d.process.PodIP != "", toPod: d.podIP != ""}
	if !p.fromPod || !p.toPod && from != to { // the packets of pods to other machines are masqueraded
		p.Source = from.sourceAddress(to, p.Destination)
	}
	if d.udp != nil {
		p.Protocol = "udp"
	}
	return p
}

// isBlockedByFirewall reports whether the machine at either end blocks the connection, and fails the dial if it is rejected.
func (d *pendingDial) isBlockedByFirewall() bool {
	from := d.process.machine
	net := &from.datacenter.net
	if net.filteringMachineCount == 0 {
		return false
	}
	r := net.filterRoundTrip(from, d.destinationMachine, d.syn())
	if !r.blocked() {
		return false
	}
	d.dropCause = r.cause()
	if r.verdict != FirewallDrop && !net.isCut(r.blockedBy, from) {
		net.datacenter.kernel.SetCause(d.dropCause)
		d.process.scope.After(net.randomMessageDelay(r.blockedBy, from), "refused", func() { d.finish(nil, d.wrapError(r.verdict.dialError())) })
	}
	return true
}

// isAddressMissing reports whether no machine answers ARP requests for the destination, because it was removed from its
// machine or that machine is offline. If another machine has taken the address, the dial goes there.
func (d *pendingDial) isAddressMissing() bool {
	dc, to := d.process.machine.datacenter, d.destinationMachine
	if dc.net.filteringMachineCount == 0 {
		return false
	}
	if to.hasLostAddress(d.destinationIP) {
		to = dc.machineAt(d.destinationIP)
		d.destinationMachine, d.dropCause = to, to.eth0.removalCause
	}
	return to.hasLostAddress(d.destinationIP) || to != d.process.machine && to.isOffline() && d.floatingIP == nil
}

func (d *pendingDial) wrapError(err error) error {
	return fmt.Errorf("dial tcp %s:%d: %w", d.ip, d.port, err)
}

func (d *pendingDial) cancel() {
	if d.currentAddressDial != nil {
		d.currentAddressDial.cancel()
	}
	d.done = nil
	d.deadline.Stop()
	d.retry.Stop()
}

func (d *pendingDial) finish(c *Conn, err error) {
	done := d.done
	if done == nil {
		return
	}
	d.cancel()
	// If a name has several addresses, the dial of each address reports its own failure, so the outer dial reports nothing.
	if o := d.process.machine.datacenter.net.observer; o != nil && err != nil && d.currentAddressDial == nil {
		o.DialFailed(FailedDial{Process: d.process, Began: d.began, Machine: d.destinationMachine, PodIP: d.podIP,
			Port: d.destinationPort, Err: err})
	}
	done(c, err)
}

// sendSYN sends one SYN. Delivery runs in the root scope, so it is not held up if either end freezes or dies.
func (d *pendingDial) sendSYN() {
	p := d.process
	if d.floatingIP != nil {
		d.destinationMachine = d.floatingIP.nextHop(p.machine)
	}
	net := &p.machine.datacenter.net
	from := p.machine
	to := d.destinationMachine
	if to == nil {
		if d.floatingIP != nil {
			d.retryARP()
		} else if d.udp == nil && (d.timeout < 0 || d.timeout > connectTimeout) {
			d.retry = p.scope.After(connectTimeout, "SYN", d.giveUp) // the SYN reaches no machine, so skip the retransmissions and just time out
		}
		return
	}
	if d.isAddressMissing() {
		net.datacenter.kernel.SetCause(d.noResponseCause())
		d.retryARP()
		return
	}
	to = d.destinationMachine
	wait := time.Second // linear timeouts first, then exponential backoff
	if d.attempts >= 5 {
		wait = time.Second << min(d.attempts-4, 7)
	}
	if d.attempts > synRetries {
		d.giveUp()
		return
	}
	d.attempts++
	if d.udp == nil {
		d.retry = p.scope.After(wait, "SYN", d.sendSYN)
	}
	if net.rejectsWithReset(from, to) { // If only the way back rejects, the SYN-ACK is lost and the dial times out.
		net.datacenter.kernel.SetCause(d.noResponseCause())
		p.scope.After(net.randomMessageDelay(from, from), "refused", func() { d.finish(nil, d.wrapError(ErrRefused)) })
		return
	}
	// The sender's own firewall acts even if the packet would not arrive.
	if from.firewall != nil && net.filter(from, to, d.syn()).blockedBy == from && d.isBlockedByFirewall() || net.isCut(from, to) {
		return
	}
	d.transmitSYN(from)
}

// transmitSYN sends the SYN from a machine to the current destination, unless a lossy link drops it.
func (d *pendingDial) transmitSYN(from *Machine) {
	net := &from.datacenter.net
	if !net.faultDropsPacket(from, d.destinationMachine) {
		net.datacenter.kernel.Root().After(net.randomMessageDelay(from, d.destinationMachine), "SYN", d.onSYNArrival)
	}
}

// connectTimeout is how long Linux retransmits an unanswered SYN; see Dial.
const connectTimeout = 131 * time.Second

// giveUp fails the dial because none of its SYNs was answered.
func (d *pendingDial) giveUp() {
	d.process.Kernel().SetCause(d.noResponseCause())
	d.finish(nil, d.wrapError(ErrConnectTimedOut))
}

// retryARP repeats the ARP request for the address every second, until it is answered or times out.
func (d *pendingDial) retryARP() {
	if d.process.Kernel().Now().Sub(d.began) >= arpTimeout {
		d.finish(nil, d.wrapError(ErrUnreachable))
		return
	}
	d.retry = d.process.scope.After(time.Second, "ARP", d.sendSYN)
}

// onSYNArrival handles a SYN that has reached the destination machine.
func (d *pendingDial) onSYNArrival() {
	p, to := d.process, d.destinationMachine
	net, from := &to.datacenter.net, p.machine
	if d.done == nil || d.accepted || !p.alive || !to.isResponsive() {
		return
	}
	if d.floatingIP != nil && !d.floatingIP.heldBy(to) {
		return
	}
	if d.podIP == "" && !d.forwardedByFirstHop && d.applyInboundRules() {
		return
	}
	if d.isDroppedByFilter() || d.isBlockedByFirewall() {
		return
	}
	syn := synPacket{d.syn(), d.ip, d.port}
	socket, known := to.findListeningSocket(syn.Destination, d.podIP, d.portWithUDPFlag())
	if !known {
		d.failAfterARP()
		return
	}
	if net.isCut(to, from) || net.faultDropsPacket(to, from) {
		return
	}
	if d.floatingIP != nil {
		socket = d.floatingIP.findListeningSocket(to, d.portWithUDPFlag(), socket)
	}
	back := net.randomMessageDelay(to, from)
	if socket.Owner == nil {
		if d.podIP == "" {
			net.datacenter.kernel.SetCause(d.refusalCause())
		}
		p.scope.After(back, "refused", func() { d.finish(nil, d.wrapError(ErrRefused)) })
		return
	}
	d.accepted = true
	local, remote := newConnPair(&p.sockets, socket.Owner, d.addr, syn)
	remote.peerPodIP = p.PodIP
	if net.observer != nil {
		net.observer.ConnOpened(local, remote, d.began)
	}
	if d.floatingIP != nil {
		d.floatingIP.trackConn(local, remote)
	}
	socket.Owner.scope.After(0, "accept", func() {
		if !remote.closed {
			local.acceptedByServer = true
			socket.Accept(remote)
		}
	})
	p.scope.After(back, "connected", func() {
		if d.done == nil { // the dial was canceled or timed out
			local.Close()
			return
		}
		d.finish(local, nil)
	})
	d.retry.Stop()
}

// isDroppedByFilter reports whether the pod network's filter drops the SYN.
func (d *pendingDial) isDroppedByFilter() bool {
	if d.podIP == "" && d.process.PodIP == "" {
		return false
	}
	passes, by := d.process.FlowAllowed(Flow{To: d.destinationMachine, Destination: cmp.Or(d.podIP, d.destinationMachine.ip), Port: d.destinationPort})
	d.dropCause = by
	return !passes
}

// applyInboundRules applies the destination machine's inbound packet filter and reports whether a rule matched. A
// forwarded connection then goes directly to its new destination, although real packets would keep passing through this
// machine.
func (d *pendingDial) applyInboundRules() bool {
	from := d.destinationMachine
	to, verdict := from.translateInbound(d.syn().Source, d.portWithUDPFlag())
	net := &from.datacenter.net
	switch verdict {
	case VerdictRejected:
		if !net.isCut(from, d.process.machine) {
			back := net.randomMessageDelay(from, d.process.machine)
			d.process.scope.After(back, "refused", func() { d.finish(nil, d.wrapError(ErrRefused)) })
		}
	case VerdictTranslated:
		d.forwardedByFirstHop = true
		if err := d.setDestination(to); err != nil || d.destinationMachine == nil || net.isCut(from, d.destinationMachine) {
			return true
		}
		d.transmitSYN(from)
	}
	return verdict != VerdictPassed
}

// failAfterARP fails the dial with ErrUnreachable once the destination machine's ARP requests for the pod IP time out.
func (d *pendingDial) failAfterARP() {
	p, to := d.process, d.destinationMachine
	net := &to.datacenter.net
	// the machine lost power after the NAT rule pointing here was created
	if to.powerOutage.cause > net.datacenter.kernel.Cause() {
		d.dropCause = to.powerOutage.cause
		net.datacenter.kernel.SetCause(d.dropCause)
	}
	net.datacenter.kernel.Root().At(to.startARP(d.podIP), "ARP", func() {
		if d.done == nil || !to.isResponsive() || net.isCut(to, p.machine) {
			return
		}
		p.scope.After(net.randomMessageDelay(to, p.machine), "unreachable", func() { d.finish(nil, d.wrapError(ErrUnreachable)) })
	})
}

// UDPPortFlag is a flag that is added to the port number passed to a SocketLookupFunc to indicate a UDP port.
const UDPPortFlag = 1 << 16

// UDPSocket is a connected UDP socket. Conntrack treats it as one flow, so all of its datagrams to a Service go to the
// same endpoint until kube-proxy removes that endpoint and deletes the flow (pkg/proxy/conntrack/cleanup.go, v1.36).
type UDPSocket struct {
	Process *Process
	Address string
	// LastResponderIP is the IP address, after NAT, of the server that answered last.
	LastResponderIP string
	endpoint        string // the flow's endpoint; "" if there is no flow yet
}

// SetUDPPacketFilter sets the machine's packet filter for UDP. fn is called for each outgoing datagram. Its argument flow
// is the address to which the filter sent the same socket's previous datagram, as in conntrack, or "" for the first one.
func (m *Machine) SetUDPPacketFilter(fn func(source, host string, port int, flow string) (to string, verdict PacketVerdict)) {
	m.udpNAT = fn
}

// RoundTrip sends one datagram, without retries, and waits for a reply. It returns ErrRefused if the port is closed and
// ErrDialTimeout if no reply arrives.
func (s *UDPSocket) RoundTrip(proc *sim.Proc, timeout time.Duration) error {
	answered := sim.NewFuture[*Conn]()
	until := proc.Now().Add(timeout)
	s.Process.TransportProtocol = "UDP"
	(&pendingDial{process: s.Process, done: answered.Resolve, addr: s.Address, udp: s, began: proc.Now()}).begin(timeout, nil)
	conn, err := answered.Await(proc, sim.NoTimeout)
	switch {
	case err == nil:
		s.LastResponderIP = conn.ServerIP()
		conn.Close()
	case !errors.Is(err, ErrRefused): // a UDP socket is not notified that a host is unreachable
		proc.Sleep(max(until.Sub(proc.Now()), 0))
		return ErrDialTimeout
	}
	return err
}

func (d *pendingDial) applyOutboundNAT(host string, port int) (to string, verdict PacketVerdict) {
	m := d.process.machine
	source := cmp.Or(d.process.PodIP, m.ip)
	switch {
	case d.udp == nil:
		return m.outboundNAT(source, host, port)
	case m.udpNAT == nil:
		return "", VerdictPassed
	}
	d.udp.endpoint, verdict = m.udpNAT(source, host, port, d.udp.endpoint)
	return d.udp.endpoint, verdict
}

func (d *pendingDial) portWithUDPFlag() int {
	if d.udp != nil {
		return d.destinationPort | UDPPortFlag
	}
	return d.destinationPort
}

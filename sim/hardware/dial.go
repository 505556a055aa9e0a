package hardware

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"time"

	"ksim/sim"
)

// Dial connects to "machine:port" and calls done once in the process's scope. A dial takes one round trip. It is
// refused if the machine is up and nothing is listening. If there is no response, the SYN is retransmitted after 1, 1,
// 1, 1, 1, 2, 4, 8 ... s (Linux 6.5 and later: net.ipv4.tcp_syn_linear_timeouts 4) until the timeout expires
// (ErrDialTimeout) or 131 s have passed (ErrConnectTimedOut). Dialing an unassigned address also gets no response,
// unless the address is in a subnet routed to a machine (see Route), which gives ErrUnreachable.
func (p *Process) Dial(addr string, within time.Duration, done func(*Conn, error)) (cancel func()) {
	return p.dial(addr, within, nil, done).cancel
}

func (p *Process) dial(addr string, within time.Duration, routed func(*Machine), done func(*Conn, error)) *dialing {
	d := &dialing{process: p, done: done, addr: addr, began: p.Kernel().Now()}
	if addresses := p.machine.resolved(addr); len(addresses) > 0 {
		d.serial(addresses, within, routed, nil)
		return d
	}
	return d.begin(within, routed)
}

func (d *dialing) begin(within time.Duration, routed func(*Machine)) *dialing {
	p := d.process
	err := d.find()
	if routed != nil {
		routed(d.to)
	}
	if err != nil {
		p.scope.After(loopback, "dial", func() { d.finish(nil, err) })
		return d
	}
	if within >= 0 {
		d.deadline = p.scope.After(within, "dial time-out", func() {
			p.Kernel().Because(d.silence())
			d.finish(nil, d.error(ErrDialTimeout))
		})
	}
	d.syn()
	return d
}

func isLoopback(host string) bool {
	return host == "" || host == "127.0.0.1" || host == "localhost" || host == "::1"
}

// pendingDial is the state of a connection attempt in progress.
type dialing struct {
	process  *Process
	addr     string     // the address as passed to Dial
	ip       string     // the IP address that addr resolved to
	udp      *Datagrams // the UDP socket; nil for a TCP connection
	port     int
	to       *Machine  // the machine that packets are sent to; nil if they go nowhere
	floating *floating // set if the destination is a floating IP
	behind   string    // the pod IP routed through the destination machine; "" for the machine's own address
	toPort   int
	passedOn bool        // the first destination machine has already forwarded the connection
	dropped  sim.EventID // why the last SYN was dropped: by the packet filter, by a Steering, or because the pod is gone
	attempt  *dialing    // for a name with DNS records, the dial of the address currently being tried
	attempts int
	accepted bool // a SYN has reached a listener
	began    sim.Time
	deadline sim.Timer
	retry    sim.Timer
	done     func(*Conn, error)
}

// resolveDestination determines where packets go. It resolves the address and applies NAT if no machine owns it. The
// translation is reused for every SYN of the connection.
func (d *dialing) find() error {
	m := d.process.machine
	host, port, err := SplitAddress(d.addr)
	if err != nil {
		return fmt.Errorf("dial tcp: %w", err)
	}
	d.port = port
	d.toPort = port
	host = m.Lookup(host)
	if isLoopback(host) {
		d.to, d.ip = m, "127.0.0.1"
		return nil
	}
	d.to = m.dc.byName[host]
	if d.to != nil {
		d.ip = d.to.ip
		return nil
	}
	d.floating = m.dc.floating[host]
	if d.floating != nil {
		d.to, d.ip = d.floating.next(m), d.floating.ip
		return nil
	}
	d.ip = host
	if choose := m.dc.steered[host]; choose != nil {
		d.to, d.dropped = choose(m, port)
		return nil
	}
	if m.translate != nil {
		to, verdict := d.translate(host, port)
		switch verdict {
		case Rejected:
			return d.error(ErrRefused)
		case Dropped:
			return nil
		case Translated:
			return d.aim(to)
		}
	}
	return d.aim(host + ":" + strconv.Itoa(port))
}

// setDestination directs packets to the machine that owns or routes the given address.
func (d *dialing) aim(address string) error {
	host, port, _ := SplitAddress(address) // cannot fail: the address comes from a NAT rule or was built by the caller
	dc := d.process.machine.dc
	d.toPort, d.behind = port, ""
	d.to = dc.byName[host]
	if d.to != nil {
		return nil
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return fmt.Errorf("dial tcp: lookup %s: %w", host, ErrNoRoute)
	}
	d.to = dc.routeTo(ip)
	if d.to != nil {
		d.behind = host
	}
	return nil
}

func (d *dialing) error(err error) error {
	return fmt.Errorf("dial tcp %s:%d: %w", d.ip, d.port, err)
}

func (d *dialing) cancel() {
	if d.attempt != nil {
		d.attempt.cancel()
	}
	d.done = nil
	d.deadline.Stop()
	d.retry.Stop()
}

func (d *dialing) finish(c *Conn, err error) {
	done := d.done
	if done == nil {
		return
	}
	d.cancel()
	done(c, err)
}

// sendSYN sends one SYN. Delivery runs in the root scope, so it is not held up if either end freezes or dies.
func (d *dialing) syn() {
	p := d.process
	if d.floating != nil {
		d.to = d.floating.next(p.machine)
	}
	net := &p.machine.dc.net
	from := p.machine
	to := d.to
	if to == nil {
		if d.floating != nil {
			d.ask()
		}
		return
	}
	wait := time.Second // linear timeouts first, then exponential backoff
	if d.attempts >= 5 {
		wait = time.Second << min(d.attempts-4, 7)
	}
	if d.attempts > synRetries {
		net.dc.kernel.Because(d.silence())
		d.finish(nil, d.error(ErrNoAnswer))
		return
	}
	d.attempts++
	if d.udp == nil {
		d.retry = p.scope.After(wait, "SYN", d.syn)
	}
	if net.rejects(from, to) || net.rejects(to, from) {
		net.dc.kernel.Because(d.silence())
		p.scope.After(net.delay(from, from), "refused", func() { d.finish(nil, d.error(ErrRefused)) })
		return
	}
	if net.cut(from, to) {
		return
	}
	net.dc.kernel.Root().After(net.delay(from, to), "SYN", d.arrive)
}

// retryARP repeats the ARP request for the address every second, until it is answered or times out.
func (d *dialing) ask() {
	if d.process.Kernel().Now().Sub(d.began) >= arpTime {
		d.finish(nil, d.error(ErrUnreachable))
		return
	}
	d.retry = d.process.scope.After(time.Second, "ARP", d.syn)
}

// onSYNArrival handles a SYN that has reached the destination machine.
func (d *dialing) arrive() {
	p, to := d.process, d.to
	net, from := &to.dc.net, p.machine
	if d.done == nil || d.accepted || !p.alive || !to.answers() {
		return
	}
	if d.floating != nil && !d.floating.heldBy(to) {
		return
	}
	if d.behind == "" && to.arriving != nil && !d.passedOn && d.sentOn() {
		return
	}
	if d.filtered() {
		return
	}
	socket, known := to.socket(d.behind, d.socketPort())
	if !known {
		d.unresolved()
		return
	}
	if net.cut(to, from) {
		return
	}
	if d.floating != nil {
		socket = d.floating.socket(to, d.socketPort(), socket)
	}
	back := net.delay(to, from)
	if socket.Owner == nil {
		if d.behind == "" {
			net.dc.kernel.Because(to.refusal(d.toPort))
		}
		p.scope.After(back, "refused", func() { d.finish(nil, d.error(ErrRefused)) })
		return
	}
	d.accepted = true
	local, remote := connect(&p.sockets, socket.Owner, d.addr)
	remote.source = p.Source
	if d.floating != nil {
		d.floating.roam(local, remote)
	}
	socket.Owner.scope.After(0, "accept", func() {
		if !remote.closed {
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

// filtered reports whether the pod network's filter drops the SYN.
func (d *dialing) filtered() bool {
	if d.behind == "" && d.process.Source == "" {
		return false
	}
	passes, by := d.process.Passes(Flow{To: d.to, Destination: cmp.Or(d.behind, d.to.ip), Port: d.toPort})
	d.dropped = by
	return !passes
}

// applyInboundRules applies the destination machine's inbound packet filter and reports whether a rule matched. A
// forwarded connection then goes directly to its new destination, although real packets would keep passing through this
// machine.
func (d *dialing) sentOn() bool {
	from := d.to
	to, verdict := from.arriving(d.toPort)
	net := &from.dc.net
	switch verdict {
	case Rejected:
		if !net.cut(from, d.process.machine) {
			back := net.delay(from, d.process.machine)
			d.process.scope.After(back, "refused", func() { d.finish(nil, d.error(ErrRefused)) })
		}
	case Translated:
		d.passedOn = true
		if err := d.aim(to); err != nil || d.to == nil || net.cut(from, d.to) {
			return true
		}
		net.dc.kernel.Root().After(net.delay(from, d.to), "SYN", d.arrive)
	}
	return verdict != Passed
}

// failAfterARP fails the dial with ErrUnreachable once the destination machine's ARP requests for the pod IP time out.
func (d *dialing) unresolved() {
	p, to := d.process, d.to
	net := &to.dc.net
	if to.off.by > net.dc.kernel.Cause() { // the machine lost power after the NAT rule pointing here was created
		d.dropped = to.off.by
		net.dc.kernel.Because(d.dropped)
	}
	net.dc.kernel.Root().At(to.resolve(d.behind), "ARP", func() {
		if d.done == nil || !to.answers() || net.cut(to, p.machine) {
			return
		}
		p.scope.After(net.delay(to, p.machine), "unreachable", func() { d.finish(nil, d.error(ErrUnreachable)) })
	})
}

// UDP is a flag that is added to the port number passed to a Subnet to indicate a UDP port.
const UDP = 1 << 16

// UDPSocket is a connected UDP socket. Conntrack treats it as one flow, so all of its datagrams to a Service go to the
// same endpoint until kube-proxy removes that endpoint and deletes the flow (pkg/proxy/conntrack/cleanup.go, v1.36).
type Datagrams struct {
	Process  *Process
	Address  string
	endpoint string // the flow's endpoint; "" if there is no flow yet
}

// TranslateUDP sets the machine's packet filter for UDP. flow is the destination of the socket's previous datagram, or
// "" for its first.
func (m *Machine) TranslateUDP(fn func(host string, port int, flow string) (to string, verdict Verdict)) {
	m.translateUDP = fn
}

// RoundTrip sends one datagram, without retries, and waits for a reply. It returns ErrRefused if the port is closed and
// ErrDialTimeout if no reply arrives.
func (s *Datagrams) Ask(proc *sim.Proc, within time.Duration) error {
	answered, until := sim.NewFuture[*Conn](), proc.Now().Add(within)
	s.Process.Protocol = "UDP"
	(&dialing{process: s.Process, done: answered.Resolve, addr: s.Address, udp: s, began: proc.Now()}).begin(within, nil)
	conn, err := answered.Await(proc, sim.Forever)
	switch {
	case err == nil:
		conn.Close()
	case !errors.Is(err, ErrRefused): // a UDP socket is not notified that a host is unreachable
		proc.Sleep(max(until.Sub(proc.Now()), 0))
		return ErrDialTimeout
	}
	return err
}

func (d *dialing) translate(host string, port int) (to string, verdict Verdict) {
	m := d.process.machine
	switch {
	case d.udp == nil:
		return m.translate(host, port)
	case m.translateUDP == nil:
		return "", Passed
	}
	d.udp.endpoint, verdict = m.translateUDP(host, port, d.udp.endpoint)
	return d.udp.endpoint, verdict
}

func (d *dialing) socketPort() int {
	if d.udp != nil {
		return d.toPort | UDP
	}
	return d.toPort
}

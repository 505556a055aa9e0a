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

// Dial connects to "machine:port"; done is called once in the process's scope. A dial takes a round trip. It is refused
// when the machine is up and nobody listens; in silence the SYN is repeated after 1, 1, 1, 1, 1, 2, 4, 8 ... s
// (Linux 6.5 and later: net.ipv4.tcp_syn_linear_timeouts 4) until within has passed: ErrDialTimeout, or 131 s:
// ErrNoAnswer. So is it when nobody has the address, unless that lies behind a machine (Route): ErrUnreachable.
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

type dialing struct {
	process  *Process
	addr     string     // as dialled
	ip       string     // of it
	udp      *Datagrams // nil: it is a connection
	port     int
	to       *Machine  // where its packets go; nil: nowhere
	floating *floating // the address, if it moves between machines
	behind   string    // the address behind that machine; "": its own
	toPort   int
	passedOn bool        // the machine that it first went to has sent it on
	dropped  sim.EventID // why the last SYN was dropped: by the filter, by a Steering, or for lack of a pod
	attempt  *dialing    // of a name with a Record: the dial of its current address
	attempts int
	accepted bool // a SYN has got through
	began    sim.Time
	deadline sim.Timer
	retry    sim.Timer
	done     func(*Conn, error)
}

// find sets where the packets go: the address is looked up, and translated if nobody has it. The translation stays for
// all SYNs of the connection.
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

// aim has the packets go to an address, whoever has it.
func (d *dialing) aim(address string) error {
	host, port, _ := SplitAddress(address) // cannot fail: a rule's, or put together here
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

// syn sends one SYN. The network carries it, so neither end's freezing or death holds it up.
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
	wait := time.Second // linear time-outs, then doubling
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

// ask has the machine ask every second who has the address, until somebody answers or it gives up.
func (d *dialing) ask() {
	if d.process.Kernel().Now().Sub(d.began) >= arpTime {
		d.finish(nil, d.error(ErrUnreachable))
		return
	}
	d.retry = d.process.scope.After(time.Second, "ARP", d.syn)
}

// arrive is what the SYN meets at the machine.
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
		if d.done == nil { // the dialler has given up
			local.Close()
			return
		}
		d.finish(local, nil)
	})
	d.retry.Stop()
}

// filtered reports whether the filter of the pods' network drops the SYN.
func (d *dialing) filtered() bool {
	if d.behind == "" && d.process.Source == "" {
		return false
	}
	passes, by := d.process.Passes(Flow{To: d.to, Destination: cmp.Or(d.behind, d.to.ip), Port: d.toPort})
	d.dropped = by
	return !passes
}

// sentOn does what the packet filter of the machine says, and reports whether it says anything. From then on the
// connection goes straight to its new end. Leaves out: that its packets pass this machine all its life.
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

// unresolved has the dialler told that nobody has the address, once the machine has given up to ask for it.
func (d *dialing) unresolved() {
	p, to := d.process, d.to
	net := &to.dc.net
	if to.off.by > net.dc.kernel.Cause() { // the machine was off after the rule that leads here was made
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

// UDP is added to the number of a port that a Subnet is asked for, if a datagram is for it.
const UDP = 1 << 16

// Datagrams is a connected UDP socket. The kernel tracks it as one flow: all its datagrams to a Service go to the same
// endpoint, until kube-proxy removes that endpoint and deletes the flow (pkg/proxy/conntrack/cleanup.go, v1.36).
type Datagrams struct {
	Process  *Process
	Address  string
	endpoint string // where the flow leads; "": there is no flow yet
}

// TranslateUDP sets the packet filter for datagrams; flow is where the socket's last one went, "" for its first.
func (m *Machine) TranslateUDP(fn func(host string, port int, flow string) (to string, verdict Verdict)) {
	m.translateUDP = fn
}

// Ask sends one datagram, which is never repeated, and waits until a server answers it. Errors: ErrRefused if the port
// is closed, ErrDialTimeout.
func (s *Datagrams) Ask(proc *sim.Proc, within time.Duration) error {
	answered, until := sim.NewFuture[*Conn](), proc.Now().Add(within)
	s.Process.Protocol = "UDP"
	(&dialing{process: s.Process, done: answered.Resolve, addr: s.Address, udp: s, began: proc.Now()}).begin(within, nil)
	conn, err := answered.Await(proc, sim.Forever)
	switch {
	case err == nil:
		conn.Close()
	case !errors.Is(err, ErrRefused): // the socket is not told that a host is unreachable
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

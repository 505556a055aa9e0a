package hardware

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ksim/sim"
)

// Sockets are the connections of one owner: an operating-system process, or a container.
type Sockets struct {
	machine *Machine
	scope   *sim.Scope
	ends    []*Conn
	process *Process // nil: a container's
}

// NewSockets makes those of a container, in whose scope its side of connections is called.
func (m *Machine) NewSockets(scope *sim.Scope) *Sockets {
	s := &Sockets{machine: m, scope: scope}
	m.sockets = append(m.sockets, s)
	return s
}

// Close is what the kernel does when the container has ended: its connections are reset, if the machine still runs.
func (s *Sockets) Close() {
	if i := slices.Index(s.machine.sockets, s); i >= 0 {
		s.machine.sockets = slices.Delete(s.machine.sockets, i, i+1)
	}
	s.abandon()
}

func (s *Sockets) abandon() {
	ends := s.ends
	s.ends = nil
	for _, c := range ends {
		c.abandon()
		if !c.powered() {
			c.deaf()
		}
		c.early = nil
		c.detach()
	}
}

// owners returns all on a machine that have connections.
func (m *Machine) owners() []*Sockets {
	all := make([]*Sockets, 0, len(m.processes)+len(m.hidden)+len(m.sockets))
	for _, list := range [...][]*Process{m.processes, m.hidden} {
		for _, p := range list {
			all = append(all, &p.sockets)
		}
	}
	return append(all, m.sockets...)
}

// resetTo resets the connections to a machine: those that were dialled to an address, or all if that is "".
func (s *Sockets) resetTo(m *Machine, dialled string) {
	for _, c := range append([]*Conn(nil), s.ends...) {
		if c.peer.machine == m && (dialled == "" || c.remote == dialled) {
			for _, end := range [...]*Conn{c, c.peer} {
				end.scope.After(loopback, "rejected", func() { end.fail(ErrReset) })
			}
		}
	}
}

// Socket is what listens at an address and port.
type Socket struct {
	Owner  *Sockets // nil: nobody listens
	Accept func(*Conn)
}

// Subnet says what listens at an address behind a machine, and beside the processes at the machine's own (address "").
// known is false when nobody has the address.
type Subnet func(address string, port int) (s Socket, known bool)

// Route has the network bring packets for a range of addresses to the machine, as it does for the pods of a node.
func (m *Machine) Route(prefix netip.Prefix, behind Subnet) {
	prefix = prefix.Masked()
	sim.Assert(m.dc.subnets[prefix] == nil, "%s lies behind two machines", prefix)
	m.behind, m.dc.subnets[prefix] = behind, m
	if !slices.Contains(m.dc.subnetBits, prefix.Bits()) {
		m.dc.subnetBits = append(m.dc.subnetBits, prefix.Bits())
	}
}

// routeTo returns the machine that an address lies behind, nil if there is none.
func (d *Datacenter) routeTo(ip netip.Addr) *Machine {
	for _, bits := range d.subnetBits {
		if prefix, err := ip.Prefix(bits); err == nil && d.subnets[prefix] != nil {
			return d.subnets[prefix]
		}
	}
	return nil
}

// socket returns what listens at a port of the machine, or of an address behind it.
func (m *Machine) socket(behind string, port int) (s Socket, known bool) {
	if behind == "" {
		if l := m.listeners[port]; l != nil {
			return Socket{&l.process.sockets, l.accept}, true
		}
		if m.behind == nil {
			return Socket{}, true
		}
	}
	return m.behind(behind, port)
}

// arpTime is how long Linux asks for a neighbour that does not answer: mcast_solicit 3, retrans_time 1 s (arp(7)).
// chosen: the neighbour is not known from before; what is remembered of one that has just gone costs longer silence.
const arpTime = 3 * time.Second

// resolve asks for the neighbour that has an address, unless that is under way, and returns when it gives up.
func (m *Machine) resolve(address string) sim.Time {
	now := m.dc.kernel.Now()
	if until := m.unresolved[address]; until > now {
		return until
	}
	if m.unresolved == nil {
		m.unresolved = map[string]sim.Time{}
	}
	until := now.Add(arpTime)
	m.unresolved[address] = until
	return until
}

// Verdict is what a machine's packet filter does with a connection that one of its processes opens.
type Verdict uint8

// The verdicts.
const (
	Passed     Verdict = iota // no rule speaks of it
	Translated                // it goes to another address
	Rejected                  // refused at once
	Dropped
)

// Translate sets the machine's packet filter: fn is asked for connections to addresses that no machine has.
func (m *Machine) Translate(fn func(host string, port int) (to string, verdict Verdict)) {
	m.translate = fn
}

// TranslateArriving sets what the packet filter does with a connection that arrives at a port of the machine's own
// address, before any process sees it.
func (m *Machine) TranslateArriving(fn func(port int) (to string, verdict Verdict)) { m.arriving = fn }

// hostsFile has the names that a machine looks up before it asks the DNS (hosts(5)).
const hostsFile = "/etc/hosts"

// Lookup returns the address that somebody has entered for a name in the machine's /etc/hosts, or else the name itself.
// Addresses of the loopback interface for the machine's own name are ignored: programs here listen on all addresses.
func (m *Machine) Lookup(name string) string {
	f := m.disk.files[hostsFile]
	if f == nil || f.installed && f.writes == 1 {
		return name
	}
	text, _ := f.content.(Bytes)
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

// Echo sends an ICMP echo request to a name or an address. It returns the address, and how long the answer takes.
// Errors: ErrNoRoute for a name that is not known, ErrUnreachable if nobody has the address, ErrNoAnswer. The addresses
// of Services do not answer, because kube-proxy's rules are for their ports only.
func (m *Machine) Echo(host string) (ip string, takes time.Duration, err error) {
	ip = m.Lookup(host)
	if addresses := m.dc.Resolve(ip).Addresses; len(addresses) > 0 {
		ip = addresses[0]
	}
	to, net := m.dc.byName[ip], &m.dc.net
	address, invalid := netip.ParseAddr(ip)
	switch shared := m.dc.floating[ip]; {
	case isLoopback(ip):
		to, ip = m, "127.0.0.1"
	case to != nil:
		ip = to.ip
	case shared != nil:
		to, ip = shared.next(m), shared.ip
		if to == nil {
			return ip, arpTime, ErrUnreachable
		}
	case invalid != nil:
		return "", 0, ErrNoRoute
	default:
		to = m.dc.routeTo(address)
		if to == nil || !m.dc.Reaches(m, to) {
			return ip, 0, ErrNoAnswer
		}
		if _, known := to.socket(ip, 0); !known {
			return ip, arpTime, ErrUnreachable
		}
	}
	if !m.dc.Reaches(m, to) || !m.dc.Reaches(to, m) {
		return ip, 0, ErrNoAnswer
	}
	if to == m {
		return ip, 2 * loopback, nil
	}
	there, lostThere := net.hindered(net.latency(m, to), m, to)
	back, lostBack := net.hindered(net.latency(to, m), to, m)
	if net.random.Chance(lostThere) || net.random.Chance(lostBack) {
		return ip, 0, ErrNoAnswer
	}
	return ip, there + back, nil
}

// Flow is a new connection from or to an address behind a machine, after the address of a Service was translated.
type Flow struct {
	From, To            *Machine // To is nil for a server that is not simulated
	Source, Destination string   // addresses
	Protocol            string   // TCP, UDP
	Port                int
}

// Filter sets what decides whether flows pass. For one that is dropped, fn returns the event that is the reason.
func (d *Datacenter) Filter(fn func(Flow) (passes bool, by sim.EventID)) { d.filter = fn }

// Passes reports whether a flow of the process passes the filter, and if not, why. It fills in From, Source and
// Protocol.
func (p *Process) Passes(f Flow) (passes bool, by sim.EventID) {
	if p.machine.dc.filter == nil {
		return true, 0
	}
	f.From = p.machine
	f.Source = cmp.Or(p.Source, p.machine.ip)
	f.Protocol = cmp.Or(p.Protocol, "TCP")
	return p.machine.dc.filter(f)
}

// Refuses reports whether a dial from the machine to an address would be refused now. It is for observers, and changes
// nothing. It knows the addresses of machines, and those that move between them; for others it returns false.
func (m *Machine) Refuses(addr string) bool {
	host, port, err := SplitAddress(addr)
	if err != nil {
		return false
	}
	targets, net := []*Machine{m.dc.byName[m.Lookup(host)]}, &m.dc.net
	if shared := m.dc.floating[m.Lookup(host)]; shared != nil {
		targets = shared.holders
	}
	return len(targets) > 0 && !slices.ContainsFunc(targets, func(to *Machine) bool {
		if to == nil {
			return true
		}
		closed := to.answers() && to.listeners[port] == nil && !net.cut(m, to) && !net.cut(to, m)
		return !closed && !net.rejects(m, to) && !net.rejects(to, m)
	})
}

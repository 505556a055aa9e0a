package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// Models an address that moves between machines: the neighbour tables of those that talk to it, and the resets from one
// that does not know a connection (Linux net/core/neighbour.c; RFC 826; RFC 9293, 3.5.2). Leaves out: the time that an
// ARP packet takes, routers between the machines.

// floating is an address that no machine has from the start. Each machine sends packets for it to the one that it
// believes has it.
type floating struct {
	name, ip string
	dc       *Datacenter
	holders  []*Machine // in the order in which they took it; more than one, if they do not hear of each other
	table    map[*Machine]*neighbour
	last     *Machine    // that took it; it may be gone
	moved    sim.EventID // why it is there
	gone     loss        // nobody has it
	left     sim.EventID // why a machine that is up gave it away last
	diverted []*Listener // get the connections to the address, before the processes that listen on their machines
}

// neighbour is an entry of a machine's neighbour table.
type neighbour struct {
	machine   *Machine
	confirmed sim.Time // when a connection was last made there
	until     sim.Time // it does not answer, and is given up then; 0: it does answer
}

// Linux goes on sending to a neighbour that does not answer before it asks all machines who has the address (arp(7)):
// one that has answered is trusted for half to one and a half times base_reachable_time 30 s; then come
// delay_first_probe_time 5 s and ucast_solicit 3 times retrans_time 1 s.
const (
	trustMin = 15 * time.Second
	trustMax = 45 * time.Second
	givesUp  = 8 * time.Second
)

// AddAddress makes an address that any machine can take, and gives it a name. One that is there stays as it is.
func (d *Datacenter) AddAddress(name, ip string) {
	if d.floating[ip] != nil {
		return
	}
	sim.Assert(d.byName[name] == nil && d.byName[ip] == nil, "%s is a machine's", name)
	a := &floating{name: name, ip: ip, dc: d, table: map[*Machine]*neighbour{}}
	if d.floating == nil {
		d.floating = map[string]*floating{}
	}
	d.floating[name], d.floating[ip] = a, a
	d.addresses = append(d.addresses, a)
}

// TakeAddress adds the address of that name or number to the machine's interface (ip address add), and has every
// machine that it reaches know (gratuitous ARP). The address must exist.
func (m *Machine) TakeAddress(address string) {
	a := m.dc.floating[address]
	m.dc.net.disturb()
	if !a.heldBy(m) {
		a.holders = append(a.holders, m)
	}
	a.last, a.moved = m, m.dc.kernel.Cause()
	a.gone.end(m.dc.kernel)
	for _, other := range m.dc.machines {
		if other == m || other.answers() && !m.dc.net.cut(m, other) {
			a.table[other] = &neighbour{machine: m}
		}
	}
	a.follow()
	m.touch()
}

// Announce repeats the gratuitous ARP for an address that the machine has.
func (m *Machine) Announce(address string) {
	a := m.dc.floating[address]
	if a.heldBy(m) && slices.ContainsFunc(m.dc.machines, func(other *Machine) bool {
		entry := a.table[other]
		return (entry == nil || entry.machine != m) && other.answers() && !m.dc.net.cut(m, other)
	}) {
		m.TakeAddress(address)
	}
}

// Divert has the process get the connections to one port of a shared address that arrive at its machine, as a virtual
// server of IPVS does. Connections to the machine's own address still reach the process that listens there.
func (p *Process) Divert(address string, port int, accept func(*Conn)) {
	a := p.machine.dc.floating[address]
	a.diverted = slices.DeleteFunc(a.diverted, func(l *Listener) bool { return !l.process.alive || l.process == p })
	a.diverted = append(a.diverted, &Listener{p, port, accept})
}

// socket returns what gets a connection to the address at a machine, if it is not the one that listens there.
func (a *floating) socket(at *Machine, port int, listens Socket) Socket {
	for _, l := range a.diverted {
		if l.process.alive && l.process.machine == at && l.port == port {
			return Socket{&l.process.sockets, l.accept}
		}
	}
	return listens
}

// DropAddress removes the address from the machine's interface.
func (m *Machine) DropAddress(address string) {
	a := m.dc.floating[address]
	if !a.heldBy(m) {
		return
	}
	m.dc.net.disturb()
	a.left = m.dc.kernel.Cause()
	a.leave(m)
	a.follow()
	m.touch()
}

// HasAddress reports whether the machine has the address of that name or number.
func (m *Machine) HasAddress(address string) bool {
	a := m.dc.floating[address]
	return a != nil && a.heldBy(m)
}

// Holder returns the machine that has taken a shared address last, nil if none has or there is no such address.
func (d *Datacenter) Holder(address string) *Machine {
	if a := d.floating[address]; a != nil {
		return a.last
	}
	return nil
}

// Addresses returns the names and numbers of the addresses that the machine has taken.
func (m *Machine) Addresses() (names, ips []string) {
	for _, a := range m.dc.addresses {
		if a.heldBy(m) {
			names, ips = append(names, a.name), append(ips, a.ip)
		}
	}
	return names, ips
}

// leave takes the machine out of the holders.
func (a *floating) leave(m *Machine) {
	a.holders = slices.DeleteFunc(a.holders, func(h *Machine) bool { return h == m })
	if len(a.holders) == 0 {
		a.gone.begin(a.dc.kernel)
	}
}

// lost considers why packets for the address get no answer from a machine: nobody has it, or that one no longer.
func (a *floating) lost(b *blame, at *Machine) {
	b.consider(a.gone)
	if b.by == 0 && at != nil && at.answers() && !a.heldBy(at) {
		b.consider(loss{a.left, lasting})
	}
}

func (a *floating) heldBy(m *Machine) bool { return slices.Contains(a.holders, m) }

// answers reports whether packets for the address that one machine sends to another are answered.
func (a *floating) answers(to, from *Machine) bool {
	return a.heldBy(to) && to.answers() && !a.dc.net.cut(from, to) && !a.dc.net.cut(to, from)
}

// next returns where a packet for the address goes that a machine sends now, nil if nobody is known to have it.
func (a *floating) next(from *Machine) *Machine {
	if a.heldBy(from) {
		return from
	}
	entry, now := a.table[from], a.dc.kernel.Now()
	switch {
	case entry == nil:
		entry = &neighbour{}
		a.table[from] = entry
	case entry.machine == nil:
	case a.answers(entry.machine, from):
		entry.confirmed, entry.until = now, 0
		return entry.machine
	case entry.until == 0:
		trusted := entry.confirmed.Add(a.dc.kernel.Rand("neighbours").Between(trustMin, trustMax))
		entry.until = max(now, trusted).Add(givesUp)
		return entry.machine
	case now < entry.until:
		return entry.machine
	}
	for _, m := range a.holders {
		if a.answers(m, from) {
			*entry = neighbour{machine: m, confirmed: now}
		}
	}
	return entry.machine
}

// floatingEnd is what an end of a connection to a floating address keeps. Its packets go to whichever machine the
// address seems to be at. Another one than it was made with does not know it and answers with a reset.
type floatingEnd struct {
	address *floating
	home    *Conn    // the end that it was made with, on the machine that had the address
	client  bool     // this end is the one that dialled
	first   sim.Time // when the first packet was sent that is not acknowledged; 0: none is
	unheard []frame  // those that are not
}

// roam makes the two ends of a connection follow the address.
func (a *floating) roam(local, remote *Conn) {
	local.floating = &floatingEnd{address: a, home: remote, client: true}
	remote.floating = &floatingEnd{address: a, home: local}
}

// follow parts the connections whose packets now go elsewhere, and joins those whose packets arrive again.
func (a *floating) follow() {
	for _, m := range a.dc.machines {
		for _, s := range m.owners() {
			a.followOf(s)
		}
	}
}

func (a *floating) followOf(s *Sockets) {
	for _, c := range slices.Clone(s.ends) {
		if r := c.floating; r == nil || r.address != a || !r.client || r.home.closed {
			continue
		}
		home := c.floating.home
		at := c.machine
		if !a.heldBy(at) && a.table[at] != nil {
			at = a.table[at].machine
		}
		switch there := at == home.machine && a.heldBy(at); {
		case there && c.peer != home:
			c.peer, home.peer = home, c
		case !there && c.peer == home:
			c.part(home)
			home.part(c)
		}
	}
}

// part leaves an end without the other one. What was sent and not acknowledged is sent again.
func (c *Conn) part(from *Conn) {
	nobody := &Conn{closed: true, net: c.net, scope: c.scope, machine: from.machine, owner: from.owner, boot: from.boot}
	r := c.floating
	c.peer = nobody
	switch {
	case c.stall != nil:
		r.first, r.unheard = c.stall.timeout.Add(-retransmit), c.stall.held
		c.net.stalled = slices.DeleteFunc(c.net.stalled, func(s *Conn) bool { return s == c })
		c.stall = nil
		c.answered()
	case from.arrival > from.received: // on its way, or at a machine that is frozen
		r.first = from.arrival
	default:
		return
	}
	c.scope.After(untilNextTry(r.first, c.net.dc.kernel.Now()), "retransmission", c.resend)
}

// stray is what becomes of a packet that does not reach the end that the connection was made with.
func (c *Conn) stray(out frame) {
	r := c.floating
	r.unheard = append(r.unheard, out)
	if r.first == 0 {
		r.first = c.net.dc.kernel.Now()
		c.resend()
	}
}

// resend sends what is not acknowledged, until there is an answer or TCP gives up.
func (c *Conn) resend() {
	r, k := c.floating, c.net.dc.kernel
	a, home := r.address, r.home
	if c.closed {
		return
	}
	if r.client {
		c.meetHolder(0)
	} else if a.answers(c.machine, home.machine) && !home.closed {
		// The client gets it, and acknowledges it to the machine that has the address for it.
		home.meetHolder(c.net.delay(c.machine, home.machine))
	}
	switch {
	case c.peer == home && !home.closed:
		held := r.unheard
		r.first, r.unheard = 0, nil
		for _, out := range held {
			c.transmit(out)
		}
	case k.Now().Sub(r.first) >= tcpRetransmission:
		k.Because(a.moved)
		c.fail(ErrTimedOut)
	default:
		c.scope.After(untilNextTry(r.first, k.Now()), "retransmission", c.resend)
	}
}

// meetHolder is what a packet of the client meets that is sent that late. The machine that has the address for it
// resets the connection, unless it is the one that the connection was made with.
func (c *Conn) meetHolder(late time.Duration) {
	a := c.floating.address
	home := c.floating.home
	k := c.net.dc.kernel
	to := a.next(c.machine)
	if to == nil || !a.answers(to, c.machine) {
		return
	}
	cause := k.Cause()
	switch {
	case to != home.machine:
		k.Because(a.moved)
	case !home.closed:
		c.peer, home.peer = home, c
		return
	}
	c.scope.After(late+c.net.delay(c.machine, to)+c.net.delay(to, c.machine), "reset", func() { c.fail(ErrReset) })
	k.Because(cause)
}

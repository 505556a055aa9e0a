package hardware

import (
	"cmp"
	"time"

	"ksim/sim"
)

// This file finds out, for the trace, why an answer never came. A component that waits in vain cannot know the reason,
// and must not act on it, but a reader of the trace wants to see it. So every fault that takes away power, a process or
// a network path leaves its event in that place. When a request fails without an answer, its path is followed to the
// first thing that was missing. This costs nothing until something fails.

// loss records that something was taken away: by which event, and until when. It is kept after its end, because a
// request that fails now may have been lost during that time.
type loss struct {
	by    sim.EventID
	until sim.Time // lasting while it is away
}

const lasting = sim.Time(1<<63 - 1)

func (l *loss) begin(k *sim.Kernel) {
	if l.until != lasting { // the first of two reasons counts
		*l = loss{k.Cause(), lasting}
	}
}

func (l *loss) end(k *sim.Kernel) {
	if l.until == lasting {
		l.until = k.Now()
		k.Trace().Ended(l.by, k.Cause())
	}
}

// blame finds the loss that explains the silence since a given time. A loss that still lasts comes before one that has
// ended. Of several that last the first one counts, of several that have ended the last one.
type blame struct {
	loss
	since sim.Time
}

func (b *blame) consider(l loss) {
	if l.by == 0 || l.until < b.since {
		return
	}
	if b.by == 0 || l.until > b.until || l.until == b.until && l.by < b.by {
		b.loss = l
	}
}

// down considers everything that may have kept a program of a machine from running. It returns the program's process if
// it runs.
func (b *blame) down(m *Machine, program string) (running *Process) {
	b.consider(m.off)
	b.consider(m.frost)
	if ended := m.ends[program]; ended != nil {
		b.consider(*ended)
	}
	for _, p := range m.processes {
		if p.Name == program {
			running = p
			b.consider(p.pause)
		}
	}
	if running == nil && m.up && b.by == 0 { // the program was never started in this boot
		b.loss = loss{cmp.Or(m.off.by, m.startedBy), lasting}
	}
	return running
}

// between considers everything that may have cut the connection between two machines.
func (b *blame) between(from, to *Machine) {
	if from == to {
		return
	}
	b.consider(from.cutOff)
	b.consider(to.cutOff)
	wires := from.dc.net.wires
	b.consider(wires[pair{from.index, to.index}].cut)
	b.consider(wires[pair{to.index, from.index}].cut)
}

// wire records the faults of one direction between two machines. Of the faults that made it slow or lossy it keeps the
// worst one; delay is how much longer a message takes because of it.
type wire struct {
	cut, slow loss
	delay     time.Duration
}

// slowed returns the event that made the connection between two machines slow or lossy.
func (n *network) slowed(from, to *Machine, since sim.Time) sim.EventID {
	b := blame{since: since}
	b.consider(n.wires[pair{from.index, to.index}].slow)
	b.consider(n.wires[pair{to.index, from.index}].slow)
	return b.by
}

// Absent returns, for the trace, why a program of the machine may not have done its work since then: the machine was
// off or frozen; the program had ended, was stopped or never started; or what kept it from working (Failed, Needs).
// 0: nothing is known.
func (m *Machine) Absent(program string, since sim.Time) sim.EventID {
	b := blame{since: since}
	p := b.down(m, program)
	if p != nil {
		b.consider(p.trouble) // the process may have failed after a short pause
		if b.by == 0 {
			return p.Hindered(since)
		}
	}
	return b.by
}

// Unheard returns, for the trace, the event that explains why no message from a program of another machine has reached
// the process since then. 0: nothing is known.
func (p *Process) Unheard(from *Machine, program string, since sim.Time) sim.EventID {
	b := blame{since: since}
	b.down(from, program)
	b.between(from, p.machine)
	return b.by
}

// Failed records that the process could not do its work for others, because of the current cause.
func (p *Process) Failed() { p.trouble = loss{p.Kernel().Cause(), p.Kernel().Now()} }

// Recovered returns, for the trace, the event that ended the trouble which kept the process from its work at some time
// since then. 0: nothing is known.
func (p *Process) Recovered(since sim.Time) sim.EventID {
	b := blame{since: since}
	b.down(p.machine, p.Name)
	b.consider(p.trouble)
	return p.Kernel().Trace().EndOf(b.by)
}

// Needs registers a dependency of the process. fn returns the event that explains why the dependency has not answered
// since the given time, or 0 if it knows none.
func (p *Process) Needs(fn func(since sim.Time) sim.EventID) { p.needs = append(p.needs, fn) }

// Hindered returns, for the trace, the event that has kept the process from working since then. 0: nothing is known.
func (p *Process) Hindered(since sim.Time) sim.EventID {
	if p.asked { // two processes depend on each other
		return 0
	}
	p.asked = true
	defer func() { p.asked = false }()
	if p.trouble.by != 0 && p.trouble.until >= since {
		return p.trouble.by
	}
	for _, fn := range p.needs {
		if id := fn(since); id != 0 {
			return id
		}
	}
	return 0
}

// Silence returns, for the trace, the event that explains why nothing has arrived over the connection since then. It
// looks at the machines, network links and processes along the connection, through proxies, and then at what the
// process at the far end was waiting for itself. 0: nothing is known.
func (c *Conn) Silence(since sim.Time) sim.EventID {
	late := sim.EventID(0)
	for end := c; ; end = end.peer.next {
		peer := end.peer
		b := blame{since: since}
		if peer.boot != peer.machine.boots { // the machine has been off
			b.since = 0
		}
		b.consider(peer.machine.off)
		b.consider(peer.machine.frost)
		b.between(end.machine, peer.machine)
		if end.floating != nil {
			end.floating.address.lost(&b, peer.machine)
		}
		server := peer.owner.process
		if server != nil {
			b.consider(server.pause)
			b.consider(server.end)
		}
		if b.by != 0 {
			return b.by
		}
		late = cmp.Or(late, c.net.slowed(end.machine, peer.machine, since))
		if peer.next == nil {
			if server != nil {
				return cmp.Or(server.Hindered(since), late)
			}
			return late
		}
	}
}

// Silence returns, for the trace, the event that explains why no answer has come yet. 0: nothing is known.
func (x *Exchange) Silence() sim.EventID {
	switch {
	case x.conn != nil:
		return x.conn.conn.Silence(x.began)
	case x.host != nil && x.host.dialing != nil:
		return x.host.dialing.silence()
	}
	return 0
}

// Silence returns, for the trace, the event that explains why the client's servers have not answered since then. 0:
// nothing is known.
func (t *Transport) Silence(since sim.Time) sim.EventID {
	if h := &t.first; h.current != nil {
		return h.current.conn.Silence(since)
	} else if h.dialing != nil {
		return h.dialing.silence()
	}
	return 0
}

// silence returns the event that explains why a dial gets no answer.
func (d *dialing) silence() sim.EventID {
	if d.attempt != nil {
		return d.attempt.silence()
	}
	b := blame{since: d.began}
	if d.floating != nil {
		d.floating.lost(&b, d.to)
	}
	if d.to == nil {
		return cmp.Or(b.by, d.dropped)
	}
	b.consider(d.to.off)
	b.consider(d.to.frost)
	b.between(d.process.machine, d.to)
	return cmp.Or(b.by, d.dropped)
}

// refusal returns the event that explains why no process listens on a port of the machine.
func (m *Machine) refusal(port int) sim.EventID {
	return cmp.Or(m.closed[port], m.off.by, m.startedBy)
}

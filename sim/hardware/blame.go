package hardware

import (
	"cmp"
	"time"

	"ksim/sim"
)

// This file determines, for the trace, why a response never arrived. A component that times out cannot know the reason
// and must not act on it, but a reader of the trace wants to see it. Every fault that takes down a machine, process or
// network path therefore records its trace event there. When a request fails without a response, its path is followed
// to the first part that was down. This costs nothing until something fails.

// outage records which trace event made something unavailable, and until when. It is kept after it ends, because a
// request that fails now may have been lost during the outage.
type loss struct {
	by    sim.EventID
	until sim.Time // when the outage ended, or ongoing if it has not
}

// ongoing is the end time of an outage that has not ended.
const lasting = sim.Time(1<<63 - 1)

func (l *loss) begin(k *sim.Kernel) {
	if l.until != lasting { // if there are several causes, keep the first
		*l = loss{k.Cause(), lasting}
	}
}

func (l *loss) end(k *sim.Kernel) {
	if l.until == lasting {
		l.until = k.Now()
		k.Trace().Ended(l.by, k.Cause())
	}
}

// causeFinder selects the outage that best explains a lack of responses since a given time. Ongoing outages take
// precedence over ended ones. Among ongoing outages the earliest wins; among ended ones, the most recent.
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

// considerProgram considers every outage that may have kept the named program from running on m. It returns the
// program's process if it is running.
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

// considerLink considers every outage that may have cut the network between two machines.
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

// linkHistory records the outages of one direction between two machines. Of the faults that made the link slow or lossy
// it keeps the worst; delay is the latency which that fault adds.
type wire struct {
	cut, slow loss
	delay     time.Duration
}

// slowLinkCause returns the event that made the link between two machines slow or lossy.
func (n *network) slowed(from, to *Machine, since sim.Time) sim.EventID {
	b := blame{since: since}
	b.consider(n.wires[pair{from.index, to.index}].slow)
	b.consider(n.wires[pair{to.index, from.index}].slow)
	return b.by
}

// DowntimeCause returns the trace event that explains why the named program may not have done its work since the given
// time, or 0 if unknown. The machine may have been off or frozen; the program may have exited, been paused or never
// started; or it may have been blocked (see Process.RecordFailure and Process.AddDependency).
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

// SilenceCause returns the trace event that explains why the process has received nothing from a program on another
// machine since the given time, or 0 if unknown.
func (p *Process) Unheard(from *Machine, program string, since sim.Time) sim.EventID {
	b := blame{since: since}
	b.down(from, program)
	b.between(from, p.machine)
	return b.by
}

// RecordFailure records that the process failed to serve its clients, and attributes this to the current trace cause.
func (p *Process) Failed() { p.trouble = loss{p.Kernel().Cause(), p.Kernel().Now()} }

// RecoveryCause returns the trace event that ended an outage that affected the process since the given time, or 0 if
// unknown.
func (p *Process) Recovered(since sim.Time) sim.EventID {
	b := blame{since: since}
	b.down(p.machine, p.Name)
	b.consider(p.trouble)
	return p.Kernel().Trace().EndOf(b.by)
}

// AddDependency registers a dependency of the process. fn returns the trace event that explains why the dependency has
// not responded since the given time, or 0 if unknown.
func (p *Process) Needs(fn func(since sim.Time) sim.EventID) { p.needs = append(p.needs, fn) }

// BlockedCause returns the trace event that has kept the process from working since the given time, or 0 if unknown.
func (p *Process) Hindered(since sim.Time) sim.EventID {
	if p.asked { // break a dependency cycle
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

// SilenceCause returns the trace event that explains why nothing has arrived on the connection since the given time, or
// 0 if unknown. It inspects the machines, links and processes along the connection, following proxies, and then the
// dependencies of the process at the far end.
func (c *Conn) Silence(since sim.Time) sim.EventID {
	late := sim.EventID(0)
	for end := c; ; end = end.peer.next {
		peer := end.peer
		b := blame{since: since}
		if peer.boot != peer.machine.boots { // the machine has rebooted since the connection was made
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

// SilenceCause returns the trace event that explains why the request has had no response yet, or 0 if unknown.
func (x *Exchange) Silence() sim.EventID {
	switch {
	case x.conn != nil:
		return x.conn.conn.Silence(x.began)
	case x.host != nil && x.host.dialing != nil:
		return x.host.dialing.silence()
	}
	return 0
}

// SilenceCause returns the trace event that explains why the transport's server has not responded since the given time,
// or 0 if unknown.
func (t *Transport) Silence(since sim.Time) sim.EventID {
	if h := &t.first; h.current != nil {
		return h.current.conn.Silence(since)
	} else if h.dialing != nil {
		return h.dialing.silence()
	}
	return 0
}

// silenceCause returns the trace event that explains why the dial has had no response.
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

// refusalCause returns the trace event that explains why no process is listening on the given port.
func (m *Machine) refusal(port int) sim.EventID {
	return cmp.Or(m.closed[port], m.off.by, m.startedBy)
}

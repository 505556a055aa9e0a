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
type outage struct {
	cause sim.EventID
	until sim.Time // when the outage ended, or ongoing if it has not
}

// ongoing is the end time of an outage that has not ended.
const ongoing = sim.Time(1<<63 - 1)

func (l *outage) begin(k *sim.Kernel) {
	if l.until != ongoing { // if there are several causes, keep the first
		*l = outage{k.Cause(), ongoing}
	}
}

func (l *outage) end(k *sim.Kernel) {
	if l.until == ongoing {
		l.until = k.Now()
		k.Trace().RecordRecovery(l.cause, k.Cause())
	}
}

// causeFinder selects the outage that best explains a lack of responses since a given time. Ongoing outages take
// precedence over ended ones. Among ongoing outages the earliest wins; among ended ones, the most recent.
type causeFinder struct {
	outage
	since sim.Time
}

func (b *causeFinder) consider(l outage) {
	if l.cause == 0 || l.until < b.since {
		return
	}
	if b.cause == 0 || l.until > b.until || l.until == b.until && l.cause < b.cause {
		b.outage = l
	}
}

// considerProgram considers every outage that may have kept the named program from running on m. It returns the
// program's process if it is running.
func (b *causeFinder) considerProgram(m *Machine, program string) (running *Process) {
	b.consider(m.powerOutage)
	b.consider(m.freezeOutage)
	if ended := m.exits[program]; ended != nil {
		b.consider(*ended)
	}
	for _, p := range m.processes {
		if p.Name == program {
			running = p
			b.consider(p.pauseOutage)
		}
	}
	if running == nil && m.up && b.cause == 0 { // the program was never started in this boot
		b.outage = outage{cmp.Or(m.powerOutage.cause, m.startedBy), ongoing}
	}
	return running
}

// considerLink considers every outage that may have cut the network between two machines.
func (b *causeFinder) considerLink(from, to *Machine) {
	if from == to {
		return
	}
	b.consider(from.isolationOutage)
	b.consider(to.isolationOutage)
	wires := from.dc.net.linkHistories
	b.consider(wires[linkKey{from.index, to.index}].cut)
	b.consider(wires[linkKey{to.index, from.index}].cut)
}

// linkHistory records the outages of one direction between two machines. Of the faults that made the link slow or lossy
// it keeps the worst; delay is the latency which that fault adds.
type linkHistory struct {
	cut, slow outage
	delay     time.Duration
}

// slowLinkCause returns the event that made the link between two machines slow or lossy.
func (n *network) slowLinkCause(from, to *Machine, since sim.Time) sim.EventID {
	b := causeFinder{since: since}
	b.consider(n.linkHistories[linkKey{from.index, to.index}].slow)
	b.consider(n.linkHistories[linkKey{to.index, from.index}].slow)
	return b.cause
}

// DowntimeCause returns the trace event that explains why the named program may not have done its work since the given
// time, or 0 if unknown. The machine may have been off or frozen; the program may have exited, been paused or never
// started; or it may have been blocked (see Process.RecordFailure and Process.AddDependency).
func (m *Machine) DowntimeCause(program string, since sim.Time) sim.EventID {
	b := causeFinder{since: since}
	p := b.considerProgram(m, program)
	if p != nil {
		b.consider(p.lastFailure) // the process may have failed after a short pause
		if b.cause == 0 {
			return p.BlockedCause(since)
		}
	}
	return b.cause
}

// SilenceCause returns the trace event that explains why the process has received nothing from a program on another
// machine since the given time, or 0 if unknown.
func (p *Process) SilenceCause(from *Machine, program string, since sim.Time) sim.EventID {
	b := causeFinder{since: since}
	b.considerProgram(from, program)
	b.considerLink(from, p.machine)
	return b.cause
}

// RecordFailure records that the process failed to serve its clients, and attributes this to the current trace cause.
func (p *Process) RecordFailure() { p.lastFailure = outage{p.Kernel().Cause(), p.Kernel().Now()} }

// RecoveryCause returns the trace event that ended an outage that affected the process since the given time, or 0 if
// unknown.
func (p *Process) RecoveryCause(since sim.Time) sim.EventID {
	b := causeFinder{since: since}
	b.considerProgram(p.machine, p.Name)
	b.consider(p.lastFailure)
	return p.Kernel().Trace().RecoveryOf(b.cause)
}

// AddDependency registers a dependency of the process. fn returns the trace event that explains why the dependency has
// not responded since the given time, or 0 if unknown.
func (p *Process) AddDependency(fn func(since sim.Time) sim.EventID) {
	p.dependencies = append(p.dependencies, fn)
}

// BlockedCause returns the trace event that has kept the process from working since the given time, or 0 if unknown.
func (p *Process) BlockedCause(since sim.Time) sim.EventID {
	if p.visiting { // break a dependency cycle
		return 0
	}
	p.visiting = true
	defer func() { p.visiting = false }()
	if p.lastFailure.cause != 0 && p.lastFailure.until >= since {
		return p.lastFailure.cause
	}
	for _, fn := range p.dependencies {
		if id := fn(since); id != 0 {
			return id
		}
	}
	return 0
}

// SilenceCause returns the trace event that explains why nothing has arrived on the connection since the given time, or
// 0 if unknown. It inspects the machines, links and processes along the connection, following proxies, and then the
// dependencies of the process at the far end.
func (c *Conn) SilenceCause(since sim.Time) sim.EventID {
	late := sim.EventID(0)
	for end := c; ; end = end.peer.forwardTo {
		peer := end.peer
		b := causeFinder{since: since}
		if peer.boot != peer.machine.boots { // the machine has rebooted since the connection was made
			b.since = 0
		}
		b.consider(peer.machine.powerOutage)
		b.consider(peer.machine.freezeOutage)
		b.considerLink(end.machine, peer.machine)
		if end.floating != nil {
			end.floating.address.considerOutages(&b, peer.machine)
		}
		server := peer.owner.process
		if server != nil {
			b.consider(server.pauseOutage)
			b.consider(server.exitOutage)
		}
		if b.cause != 0 {
			return b.cause
		}
		late = cmp.Or(late, c.net.slowLinkCause(end.machine, peer.machine, since))
		if peer.forwardTo == nil {
			if server != nil {
				return cmp.Or(server.BlockedCause(since), late)
			}
			return late
		}
	}
}

// SilenceCause returns the trace event that explains why the request has had no response yet, or 0 if unknown.
func (x *Exchange) SilenceCause() sim.EventID {
	switch {
	case x.conn != nil:
		return x.conn.conn.SilenceCause(x.began)
	case x.host != nil && x.host.dialing != nil:
		return x.host.dialing.silenceCause()
	}
	return 0
}

// SilenceCause returns the trace event that explains why the transport's server has not responded since the given time,
// or 0 if unknown.
func (t *Transport) SilenceCause(since sim.Time) sim.EventID {
	if h := &t.first; h.current != nil {
		return h.current.conn.SilenceCause(since)
	} else if h.dialing != nil {
		return h.dialing.silenceCause()
	}
	return 0
}

// silenceCause returns the trace event that explains why the dial has had no response.
func (d *pendingDial) silenceCause() sim.EventID {
	if d.attempt != nil {
		return d.attempt.silenceCause()
	}
	b := causeFinder{since: d.began}
	if d.floating != nil {
		d.floating.considerOutages(&b, d.to)
	}
	if d.to == nil {
		return cmp.Or(b.cause, d.dropCause)
	}
	b.consider(d.to.powerOutage)
	b.consider(d.to.freezeOutage)
	b.considerLink(d.process.machine, d.to)
	return cmp.Or(b.cause, d.dropCause)
}

// refusalCause returns the trace event that explains why no process is listening on the given port.
func (m *Machine) refusalCause(port int) sim.EventID {
	return cmp.Or(m.closedPorts[port], m.powerOutage.cause, m.startedBy)
}

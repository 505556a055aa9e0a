package hardware

import (
	"cmp"
	"slices"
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
	until sim.Time // when the outage ended, or outageNotEnded
}

// outageNotEnded is the end time of an outage that has not ended.
const outageNotEnded = sim.Time(1<<63 - 1)

func (o *outage) begin(k *sim.Kernel) {
	if o.until != outageNotEnded { // if there are several causes, keep the first
		*o = outage{k.Cause(), outageNotEnded}
	}
}

// end ends the outage, unless it has ended already. If the fault may still affect other machines, machines names the ones that have
// recovered.
func (o *outage) end(k *sim.Kernel, machines ...string) {
	if o.until == outageNotEnded {
		o.until = k.Now()
		k.Trace().RecordRecovery(o.cause, k.Cause(), machines...)
	}
}

// programExit is the outage between the exit of a program and its next start.
type programExit struct {
	outage
	// stoppedBy is the event that killed or stopped the program. It is kept while the program's next starts fail (see
	// failureContinues), as after a bad change of its flags. It is 0 if the program has failed for another reason.
	stoppedBy sim.EventID

	startCause sim.EventID            // the trace event that started the exited process
	inputFiles map[string]sim.EventID // the files that the process had read; nil unless it exited with an error
}

// recordProgramExit begins the outage of the program whose process has exited. failed is true if it exited with an error by itself.
func (p *Process) recordProgramExit(failed bool) {
	cause := p.outageSinceExit.cause
	exit := &programExit{outage: outage{cause, outageNotEnded}, startCause: p.startCause}
	if failed {
		exit.inputFiles = p.inputFiles
	}
	previous := p.machine.lastExitByProgram[p.Name]
	if !failed {
		exit.stoppedBy = cause
	} else if previous != nil && p.failureContinues(previous) {
		exit.stoppedBy = previous.stoppedBy
	}
	p.machine.lastExitByProgram[p.Name] = exit
}

// failureContinues reports whether the failure of the process belongs to the program's previous outage: either the process has failed
// at its start, or both go back to the same fault or command.
func (p *Process) failureContinues(previous *programExit) bool {
	if p.Kernel().Now().Sub(p.startedAt) <= processStartupDelay {
		return true
	}
	trace := p.Kernel().Trace()
	return trace.IsCausedBy(p.outageSinceExit.cause, cmp.Or(trace.OriginOf(previous.stoppedBy), previous.stoppedBy))
}

// endByRestart ends the outage with the start of the program's next process, unless it has ended already.
func (e *programExit) endByRestart(next *Process) {
	if e.until != outageNotEnded {
		return
	}
	k := next.Kernel()
	e.until = k.Now()
	next.changedInputEvent = next.emitChangedInput(e)
	repair := next.repairCause()
	if e.stoppedBy != 0 {
		k.Trace().RecordRecovery(e.stoppedBy, repair)
	}
	if e.cause != e.stoppedBy {
		k.Trace().RecordRestartAfterFailure(e.cause, repair)
	}
}

// outageCauseFinder selects the outage that best explains a lack of responses since a given time. Ongoing outages take
// precedence over ended ones. Among ongoing outages the earliest wins; among ended ones, the most recent.
type outageCauseFinder struct {
	outage
	since sim.Time
}

func (f *outageCauseFinder) considerOutage(l outage) {
	if l.cause == 0 || l.until < f.since {
		return
	}
	if f.cause == 0 || l.until > f.until || l.until == f.until && l.cause < f.cause {
		f.outage = l
	}
}

// considerProgramOutages considers every outage that may have kept the named program from running on m. It returns the
// program's process if it is running.
func (f *outageCauseFinder) considerProgramOutages(m *Machine, program string) (running *Process) {
	f.considerOutage(m.powerOutage)
	f.considerOutage(m.freezeOutage)
	if ended := m.lastExitByProgram[program]; ended != nil {
		f.considerOutage(ended.outage)
	}
	for _, p := range m.processes {
		if p.Name == program {
			running = p
			f.considerOutage(p.pauseOutage)
		}
	}
	if running == nil && m.up && f.cause == 0 { // the program was never started in this boot
		f.outage = outage{cmp.Or(m.powerOutage.cause, m.powerOnCause), outageNotEnded}
	}
	return running
}

// considerLinkOutages considers every outage that may have cut the network between two machines.
func (f *outageCauseFinder) considerLinkOutages(from, to *Machine) {
	if from == to {
		return
	}
	f.considerOutage(from.isolationOutage)
	f.considerOutage(to.isolationOutage)
	f.considerOutage(from.eth0.offlineOutage)
	f.considerOutage(to.eth0.offlineOutage)
	histories := from.datacenter.net.linkHistories
	f.considerOutage(histories[linkKey{from.index, to.index}].cutPeriod)
	f.considerOutage(histories[linkKey{to.index, from.index}].cutPeriod)
}

// linkHistory records the outages of one direction between two machines.
type linkHistory struct {
	cutPeriod outage
	slowdowns *linkSlowdowns // nil if the link has never been slow or lossy
}

type linkSlowdowns struct{ latency, loss slowdownHistory }

// SlowLinkCause returns the trace event that made the link to another machine so slow or lossy, at some point since the given time, that
// it typically delayed a message by atLeast or more. It returns 0 if there is none.
func (m *Machine) SlowLinkCause(to *Machine, atLeast time.Duration, since sim.Time) sim.EventID {
	var histories []*slowdownHistory
	for _, link := range [...]linkKey{{m.index, to.index}, {to.index, m.index}} {
		if s := m.datacenter.net.linkHistories[link].slowdowns; s != nil {
			histories = append(histories, &s.latency, &s.loss)
		}
	}
	return worstSlowdownCause(atLeast, since, histories...)
}

// DowntimeCause returns the trace event that explains why the named program may not have done its work since the given
// time, or 0 if unknown. The machine may have been off or frozen; the program may have exited, been paused or never
// started; or it may have been blocked (see Process.RecordServingFailure and Process.AddDependencyCauseFunc).
func (m *Machine) DowntimeCause(program string, since sim.Time) sim.EventID {
	b := outageCauseFinder{since: since}
	p := b.considerProgramOutages(m, program)
	if p != nil {
		b.considerOutage(p.lastServingFailure) // the process may have failed after a short pause
		if b.cause == 0 {
			return p.BlockedCause(since)
		}
	}
	return b.cause
}

// SilenceCause is like DowntimeCause, for a program that reports to other machines through the named server, as a kubelet does through the
// API server. If the machine was already partitioned from that server when the program went down, and still is, the partition is the cause.
func (m *Machine) SilenceCause(program, server string, since sim.Time) sim.EventID {
	b := outageCauseFinder{since: since}
	b.considerProgramOutages(m, program)
	if b.cause != 0 && m.isolationOutage.until == outageNotEnded {
		b.considerOutage(m.isolationOutage)
		return b.cause
	}
	if blocked := m.blockedAtExitByProgram[program]; b.cause != 0 && m.isStillCutOffBy(blocked, server) {
		b.considerOutage(outage{blocked, outageNotEnded})
		return b.cause
	}
	return m.DowntimeCause(program, since)
}

// recordBlockedAtExit records what was blocking a process that is about to end. This cannot be determined later, because it is
// derived from the process's open connections.
func (p *Process) recordBlockedAtExit() {
	m := p.machine
	delete(m.blockedAtExitByProgram, p.Name)
	if m.datacenter.net.cutLinkCount == 0 {
		return
	}
	if cause := p.BlockedCause(p.Kernel().Now()); cause != 0 {
		if m.blockedAtExitByProgram == nil {
			m.blockedAtExitByProgram = map[string]sim.EventID{}
		}
		m.blockedAtExitByProgram[p.Name] = cause
	}
}

// isStillCutOffBy reports whether the given event caused a network partition that still affects the machine. It returns false if the
// machine is cut off from only some of the machines that run the named server program, because a client may then have failed over.
func (m *Machine) isStillCutOffBy(event sim.EventID, server string) bool {
	histories := m.datacenter.net.linkHistories
	var found, reachesServer, cutFromServer bool
	for _, other := range m.datacenter.machines {
		isCut := false
		for _, link := range []linkKey{{m.index, other.index}, {other.index, m.index}} {
			if cut := histories[link].cutPeriod; cut.until == outageNotEnded {
				isCut = true
				found = found || cut.cause == event
			}
		}
		if slices.ContainsFunc(other.processes, func(p *Process) bool { return p.Name == server }) {
			cutFromServer = cutFromServer || isCut
			reachesServer = reachesServer || !isCut
		}
	}
	return found && !(cutFromServer && reachesServer)
}

// NoResponseCause returns the trace event that explains why the process has received nothing from a program on another
// machine since the given time, or 0 if unknown. It does not consider firewalls; see FirewallCause.
func (p *Process) NoResponseCause(from *Machine, program string, since sim.Time) sim.EventID {
	b := outageCauseFinder{since: since}
	b.considerProgramOutages(from, program)
	b.considerLinkOutages(from, p.machine)
	return b.cause
}

// RecordServingFailure records that the process failed to serve its clients, and attributes this to the current trace cause.
func (p *Process) RecordServingFailure() {
	p.lastServingFailure = outage{p.Kernel().Cause(), p.Kernel().Now()}
}

// RecoveryCause returns the trace event that ended an outage that affected the process since the given time, or 0 if
// unknown.
func (p *Process) RecoveryCause(since sim.Time) sim.EventID {
	b := outageCauseFinder{since: since}
	b.considerProgramOutages(p.machine, p.Name)
	b.considerOutage(p.lastServingFailure)
	return p.Kernel().Trace().RecoveryEventOn(p.machine.Name, b.cause)
}

// AddDependencyCauseFunc registers a dependency of the process. fn returns the trace event that explains why the dependency has
// not responded since the given time, or 0 if unknown.
func (p *Process) AddDependencyCauseFunc(fn func(since sim.Time) sim.EventID) {
	p.outageCauseCallbacks = append(p.outageCauseCallbacks, fn)
}

// BlockedCause returns the trace event that has kept the process from working since the given time, or 0 if unknown.
func (p *Process) BlockedCause(since sim.Time) sim.EventID {
	if p.findingBlockedCause { // break a dependency cycle
		return 0
	}
	p.findingBlockedCause = true
	defer func() { p.findingBlockedCause = false }()
	if p.lastServingFailure.cause != 0 && p.lastServingFailure.until >= since {
		return p.lastServingFailure.cause
	}
	for _, fn := range p.outageCauseCallbacks {
		if id := fn(since); id != 0 {
			return id
		}
	}
	return 0
}

// NoResponseCause returns the trace event that explains why nothing has arrived on the connection since the given time, or
// 0 if unknown. It inspects the machines, links and processes along the connection, following proxies, and then the
// dependencies of the process at the far end.
func (c *Conn) NoResponseCause(since sim.Time) sim.EventID {
	slowCause := sim.EventID(0)
	for end := c; ; end = end.peer.forwardTo {
		peer := end.peer
		b := outageCauseFinder{since: since}
		if peer.machineBootCount != peer.machine.bootCount { // the machine has rebooted since the connection was made
			b.since = 0
		}
		b.considerOutage(peer.machine.powerOutage)
		b.considerOutage(peer.machine.freezeOutage)
		b.considerLinkOutages(end.machine, peer.machine)
		b.considerOutage(outage{end.firewallResult().cause(), outageNotEnded})
		if end.floatingIPState != nil {
			end.floatingIPState.address.considerOutages(&b, peer.machine)
		}
		server := peer.socketSet.process
		if server != nil {
			b.considerOutage(server.pauseOutage)
			b.considerOutage(server.outageSinceExit)
		}
		if b.cause != 0 {
			return b.cause
		}
		slowCause = cmp.Or(slowCause, end.machine.SlowLinkCause(peer.machine, 0, since))
		if peer.forwardTo == nil {
			if server != nil {
				return cmp.Or(server.BlockedCause(since), slowCause)
			}
			return slowCause
		}
	}
}

// NoResponseCause returns the trace event that explains why the request has had no response yet, or 0 if unknown.
func (r *ClientRequest) NoResponseCause() sim.EventID {
	switch {
	case r.conn != nil:
		return r.conn.conn.NoResponseCause(r.began)
	case r.endpoint != nil && r.endpoint.latestDial != nil:
		return r.endpoint.latestDial.noResponseCause()
	}
	return 0
}

// NoResponseCause returns the trace event that explains why the transport's server has not responded since the given time,
// or 0 if unknown.
func (t *Transport) NoResponseCause(since sim.Time) sim.EventID {
	if h := &t.firstEndpoint; h.currentConn != nil {
		return h.currentConn.conn.NoResponseCause(since)
	} else if h.latestDial != nil {
		return h.latestDial.noResponseCause()
	}
	return 0
}

// noResponseCause returns the trace event that explains why the dial has had no response.
func (d *pendingDial) noResponseCause() sim.EventID {
	if d.currentAddressDial != nil {
		return d.currentAddressDial.noResponseCause()
	}
	b := outageCauseFinder{since: d.began}
	if d.floatingIP != nil {
		d.floatingIP.considerOutages(&b, d.destinationMachine)
	}
	if d.destinationMachine == nil {
		return cmp.Or(b.cause, d.dropCause)
	}
	b.considerOutage(d.destinationMachine.powerOutage)
	b.considerOutage(d.destinationMachine.freezeOutage)
	b.considerLinkOutages(d.process.machine, d.destinationMachine)
	return cmp.Or(b.cause, d.dropCause, d.process.machine.SlowLinkCause(d.destinationMachine, 0, d.began))
}

// refusalCause returns the trace event that explains why no process listens on the dialed port.
func (d *pendingDial) refusalCause() sim.EventID {
	m, port := d.destinationMachine, d.destinationPort
	if !slices.Contains(m.everOpenedPorts, port) {
		if event := d.process.traceWrongPort(port); event != 0 {
			return event
		}
	}
	return cmp.Or(m.portCloseCauses[port], m.powerOutage.cause, m.powerOnCause)
}

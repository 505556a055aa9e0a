package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// Health checks of an idle cluster always give the same result, so a checker can quiesce: it skips its checks, just as
// pings are elided on a healthy connection. Anything that could change the result calls Wake, which resumes the checks.
// That includes power changes, process starts, exits and signals, network and disk faults, and etcd state changes such
// as elections.

// Checker is a periodic check that can be suspended while the cluster is idle.
type Checker interface {
	// Resume restarts the checks on their original schedule.
	Resume()
}

// quiescedChecker is a checker that is waiting to be woken, with the trace cause of its last check.
type quiescedChecker struct {
	checker Checker
	cause   sim.EventID
}

// settleTime is how long checkers stay active after the most recent Wake. A heuristic: by then any consequence, such as
// an election, has either finished or caused another Wake.
const settleTime = 10 * time.Second

// maxSteadyLatency is the highest packet or fsync latency at which checkers may quiesce. A heuristic: above it, a check
// could fail by chance.
const maxSteadyLatency = 50 * time.Millisecond

// Quiesce reports whether a checker whose check has just succeeded may skip its checks. If so, c.Resume is called on
// the next Wake.
func (d *Datacenter) Quiesce(c Checker) bool {
	if d.kernel.Now().Sub(d.lastWake) < settleTime || d.net.cuts > 0 || len(d.net.faults) > 0 || d.net.hasHighLatency() ||
		slices.ContainsFunc(d.machines, (*Machine).hasDiskTrouble) {
		return false
	}
	d.OnWake(c)
	return true
}

// OnWake registers c.Resume to be called once, on the next Wake.
func (d *Datacenter) OnWake(c Checker) {
	d.quiesced = append(d.quiesced, quiescedChecker{c, d.kernel.Cause()})
}

// hasHighLatency reports whether a packet can take longer than maxSteadyLatency even without a fault.
func (n *network) hasHighLatency() bool {
	c := &n.config
	return c.LossPerMillion > 0 || max(c.Latency+n.intraZoneTail.longest(), c.BetweenZones+n.interZoneTail.longest())+c.Jitter > maxSteadyLatency
}

// hasDiskTrouble reports whether the machine's disk is full or slow enough to delay its programs.
func (m *Machine) hasDiskTrouble() bool {
	return m.disk.full || m.disk.LongestSync() > maxSteadyLatency
}

// Wake resumes all quiesced checkers. It is called before any change that they would not otherwise be notified of, so
// that they observe it.
func (d *Datacenter) Wake() {
	k := d.kernel
	d.lastWake = k.Now()
	if len(d.quiesced) == 0 {
		return
	}
	cause, list := k.Cause(), d.quiesced
	d.quiesced = nil
	for _, r := range list {
		k.Because(r.cause)
		r.checker.Resume()
	}
	k.Because(cause)
}

// Wake signals that the process's state has changed in a way that health checks may detect. See Datacenter.Wake.
func (p *Process) Wake() { p.machine.dc.Wake() }

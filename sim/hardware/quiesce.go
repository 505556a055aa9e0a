package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// Health checks of an idle cluster always give the same result, so a checker can quiesce: it skips its checks, just as
// pings are elided on a healthy connection. Anything that could change the result calls WakePeriodicCheckers, which
// resumes the checks. That includes power changes, process starts, exits and signals, network and disk faults, and etcd
// state changes such as elections.
//
// An idle cluster need not be healthy. A machine that is off, or a link that is cut, has the same effect on every check
// until it is repaired. Only faults whose effect varies from one check to the next keep the checkers active.

// PeriodicChecker is a periodic check that can be suspended while the cluster is idle.
type PeriodicChecker interface {
	// Resume restarts the checks on their original schedule.
	Resume()
}

// ScheduledChecker is a PeriodicChecker that can describe its skipped checks to an Observer.
type ScheduledChecker interface {
	PeriodicChecker
	// Schedule declares the checks that are skipped from now on. It is called only for an observer, and must not change
	// anything.
	Schedule() Schedule
}

// quiescedChecker is a checker that is waiting to be woken, with the trace cause of its last check.
type quiescedChecker struct {
	checker PeriodicChecker
	cause   sim.EventID
}

// quiesceDelayAfterWake is how long checkers stay active after the most recent WakePeriodicCheckers. A heuristic: by
// then any consequence, such as an election, has either finished or caused another WakePeriodicCheckers.
const quiesceDelayAfterWake = 10 * time.Second

// maxLatencyForQuiescing is the highest packet or fsync latency at which checkers may quiesce. A heuristic: above it, a check
// could fail by chance.
const maxLatencyForQuiescing = 50 * time.Millisecond

// TryQuiesceChecker reports whether a checker whose check has just succeeded may skip its checks. If so, c.Resume is called on
// the next WakePeriodicCheckers.
func (d *Datacenter) TryQuiesceChecker(c ScheduledChecker) bool {
	if !d.isSteady() {
		return false
	}
	d.ResumeCheckerOnWake(c)
	if o := d.net.observer; o != nil {
		o.ChecksSkipped(c.Schedule())
	}
	return true
}

// isSteady reports whether nothing has changed recently, and no check can fail by chance. Firewalls and lost addresses count
// as unsteady, because their effect depends on the state of connections and of ARP caches.
func (d *Datacenter) isSteady() bool {
	if d.quiescingDisabled || d.kernel.Now().Sub(d.lastCheckerWakeTime) < quiesceDelayAfterWake {
		return false
	}
	if d.net.filteringMachineCount > 0 || len(d.net.slowOrLossyLinks) > 0 || d.net.hasHighLatency() {
		return false
	}
	return !slices.ContainsFunc(d.machines, (*Machine).isDiskFullOrSlow)
}

// DisableQuiescing resumes all checkers and keeps them active from now on. Tests use it to show that quiescing changes no outcome.
func (d *Datacenter) DisableQuiescing() {
	d.quiescingDisabled = true
	d.WakePeriodicCheckers()
}

// ResumeCheckerOnWake registers c.Resume to be called once, on the next WakePeriodicCheckers.
func (d *Datacenter) ResumeCheckerOnWake(c PeriodicChecker) {
	d.quiescedCheckers = append(d.quiescedCheckers, quiescedChecker{c, d.kernel.Cause()})
}

// hasHighLatency reports whether a packet can take longer than maxLatencyForQuiescing even without a fault.
func (n *network) hasHighLatency() bool {
	c := &n.config
	longest := max(c.Latency+n.intraZoneLatencyTail.maxLatency(), c.InterZoneLatency+n.interZoneLatencyTail.maxLatency())
	for i, link := range c.ZoneLinks {
		longest = max(longest, link.Latency+n.zoneLinkTails[i].maxLatency())
	}
	return c.LossPerMillion > 0 || longest+c.Jitter > maxLatencyForQuiescing
}

// isDiskFullOrSlow reports whether the machine's disk is full or slow enough to delay its programs.
func (m *Machine) isDiskFullOrSlow() bool {
	return m.disk.full || m.disk.MaxFsyncLatency() > maxLatencyForQuiescing
}

// WakePeriodicCheckers resumes all quiesced checkers. It is called before any change that they would not otherwise be notified of, so
// that they observe it.
func (d *Datacenter) WakePeriodicCheckers() {
	k := d.kernel
	d.lastCheckerWakeTime = k.Now()
	if len(d.quiescedCheckers) == 0 {
		return
	}
	if o := d.net.observer; o != nil {
		o.ChecksResumed()
	}
	cause, list := k.Cause(), d.quiescedCheckers
	d.quiescedCheckers = nil
	for _, r := range list {
		k.SetCause(r.cause)
		r.checker.Resume()
	}
	k.SetCause(cause)
}

// WakePeriodicCheckers signals that the process's state has changed in a way that health checks may detect. See Datacenter.WakePeriodicCheckers.
func (p *Process) WakePeriodicCheckers() { p.machine.datacenter.WakePeriodicCheckers() }

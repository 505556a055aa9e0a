package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// Who checks again and again whether a component works finds the same each time while nothing happens. Such a checker
// rests: its checks are left out, as the pings of a sound connection are. What could change what it finds calls Stir:
// power, the start, the end and the signals of a process, faults of the network and of disks, what the members of etcd
// decide among themselves. From there on checks are made.

// Checker is who checks something periodically.
type Checker interface {
	// Resume has the checks go on, in their rhythm.
	Resume()
}

// resting is a checker that waits for Stir, and why it last checked.
type resting struct {
	checker Checker
	cause   sim.EventID
}

// settling is how long after the last thing that happened everybody checks. chosen: what that leads to by itself, such
// as an election, is over by then or has made something else happen.
const settling = 10 * time.Second

// steadyLatency is how long a packet or a sync may take where checkers rest: where it takes longer, a check may fail by
// chance. chosen.
const steadyLatency = 50 * time.Millisecond

// Rest reports whether a checker that has just found all well may leave out its checks until Resume is called.
func (d *Datacenter) Rest(c Checker) bool {
	if d.kernel.Now().Sub(d.stirred) < settling || d.net.cuts > 0 || len(d.net.faults) > 0 || d.net.unsteady() ||
		slices.ContainsFunc(d.machines, (*Machine).strained) {
		return false
	}
	d.OnStir(c)
	return true
}

// OnStir has the next Stir call c.Resume, once.
func (d *Datacenter) OnStir(c Checker) { d.resting = append(d.resting, resting{c, d.kernel.Cause()}) }

// unsteady reports whether a packet may take long without a fault.
func (n *network) unsteady() bool {
	c := &n.config
	return c.LossPerMillion > 0 || max(c.Latency+n.near.longest(), c.BetweenZones+n.far.longest())+c.Jitter > steadyLatency
}

// strained reports whether what runs on the machine may have to wait for its disk.
func (m *Machine) strained() bool { return m.disk.full || m.disk.LongestSync() > steadyLatency }

// Stir has those that rest check again. It is called before what nobody is told of, so that they see it happen.
func (d *Datacenter) Stir() {
	k := d.kernel
	d.stirred = k.Now()
	if len(d.resting) == 0 {
		return
	}
	cause, list := k.Cause(), d.resting
	d.resting = nil
	for _, r := range list {
		k.Because(r.cause)
		r.checker.Resume()
	}
	k.Because(cause)
}

// Stir says that something has happened inside the process that may change what others find when they check it.
func (p *Process) Stir() { p.machine.dc.Stir() }

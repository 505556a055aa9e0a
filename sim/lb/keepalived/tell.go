package keepalived

import (
	"fmt"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// emitBecameMaster emits a trace event that says why the machine takes the VIP, and makes it the cause of what follows.
func (i *instance) tell() {
	p, scope := i.process, i.process.Scope()
	e := sim.Event{Level: sim.Story, Reason: "BecameMaster", Object: "machine/" + p.Machine().Name,
		Setting: i.setting()}
	switch silent := scope.Now().Sub(i.heard); {
	case i.from == nil:
		e.Message, e.Setting = "takes the shared address: no other machine has it", ""
	case i.leaves:
		e.Message, e.Setting = "takes over the shared address, which "+i.from.Name+" has given up", ""
	case i.ignores() && i.lowerBy != 0:
		e.Message, e.Setting = "takes over the shared address from "+i.from.Name+", whose check script fails", ""
		e.Cause = i.lowerBy
	case i.ignores():
		e.Message, e.Setting = "takes the shared address back from "+i.from.Name+", as its priority is higher",
			fmt.Sprintf("priority %d", i.priority)
	default:
		e.Message = fmt.Sprintf("takes over the shared address: it has not heard %s for %d.%d s", i.from.Name,
			silent/time.Second, silent%time.Second/(100*time.Millisecond))
		if i.from.HasAddress(i.address) {
			e.Message += "; now both have it"
		}
		e.Cause = p.Unheard(i.from, p.Name, scope.Now())
	}
	p.Kernel().Because(scope.Emit(e))
}

// emitBecameBackup emits a trace event for yielding the VIP to another machine. If both held the VIP and this machine
// announced it last, clients keep sending here, because the winner sends no new gratuitous ARP (keepalived.conf(5),
// vrrp_higher_prio_send_advert).
func (i *instance) tellLeft(to *hardware.Machine) {
	own := i.process.Machine()
	e := sim.Event{Level: sim.Detail, Reason: "BecameBackup", Object: "machine/" + own.Name,
		Message: "gives the shared address up to " + to.Name}
	switch {
	case i.process.Scope().Now().Sub(i.took) < late: // the winner will soon receive this machine's advertisement and announce the VIP again
		e.Level, e.Reason = sim.Story, "AddressYielded"
		e.Message += ", which has taken it at the same moment"
	case own.Datacenter().Holder(i.address) == own && !i.config.Answers:
		e.Level, e.Message = sim.Story, e.Message+", but other machines still send their packets here"
	}
	i.process.Kernel().Because(i.process.Scope().Emit(e))
}

func (i *instance) setting() string {
	return fmt.Sprintf("advert_int %d", i.config.AdvertInt/time.Second)
}

// masterHasLowerPriority reports whether the VIP is held by another machine with a lower priority.
func (i *instance) ignores() bool {
	return i.lower > 0 && i.process.Scope().Now().Sub(i.lower) < i.config.AdvertInt+late
}

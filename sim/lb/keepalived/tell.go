package keepalived

import (
	"fmt"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// tell puts into the trace that the machine takes the address, and why. All that follows has this cause.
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

// tellLeft puts into the trace that the machine gives the address up to another one. If both had it, and this one was
// the last to say so, others go on sending here: the winner tells nobody that it has the address (keepalived.conf(5),
// vrrp_higher_prio_send_advert).
func (i *instance) tellLeft(to *hardware.Machine) {
	own := i.process.Machine()
	e := sim.Event{Level: sim.Detail, Reason: "BecameBackup", Object: "machine/" + own.Name,
		Message: "gives the shared address up to " + to.Name}
	switch {
	case i.process.Scope().Now().Sub(i.took) < late: // the winner is about to hear this one, and announces itself again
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

// ignores reports whether another machine has the address, with a lower priority.
func (i *instance) ignores() bool {
	return i.lower > 0 && i.process.Scope().Now().Sub(i.lower) < i.config.AdvertInt+late
}

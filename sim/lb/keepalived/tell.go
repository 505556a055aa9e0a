package keepalived

import (
	"fmt"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// emitBecameMaster emits a trace event that says why the machine takes the VIP, and makes it the cause of what follows.
func (i *instance) emitBecameMaster() {
	p, scope := i.process, i.process.Scope()
	e := sim.Event{Level: sim.Story, Reason: "BecameMaster", Object: "machine/" + p.Machine().Name,
		Setting: i.advertIntSetting()}
	switch silent := scope.Now().Sub(i.lastAdvertAt); {
	case i.lastSender == nil:
		e.Message, e.Setting = "takes the shared address: no other machine has it", ""
	case i.masterResigned:
		e.Message, e.Setting = "takes over the shared address, which "+i.lastSender.Name+" has given up", ""
	case i.masterHasLowerPriority() && i.lowerPriorityCause != 0:
		e.Message, e.Setting = "takes over the shared address from "+i.lastSender.Name+", whose check script fails", ""
		e.Cause = i.lowerPriorityCause
	case i.masterHasLowerPriority():
		e.Message, e.Setting = "takes the shared address back from "+i.lastSender.Name+", as its priority is higher",
			fmt.Sprintf("priority %d", i.priority)
	default:
		e.Message = fmt.Sprintf("takes over the shared address: no advertisement from %s for %d.%d s", i.lastSender.Name,
			silent/time.Second, silent%time.Second/(100*time.Millisecond))
		if i.lastSender.HasAddress(i.address) {
			e.Message += "; now both have it"
		}
		e.Cause = p.SilenceCause(i.lastSender, p.Name, scope.Now())
	}
	p.Kernel().Because(scope.Emit(e))
}

// emitBecameBackup emits a trace event for yielding the VIP to another machine. If both held the VIP and this machine
// announced it last, clients keep sending here, because the winner sends no new gratuitous ARP (keepalived.conf(5),
// vrrp_higher_prio_send_advert).
func (i *instance) emitBecameBackup(to *hardware.Machine) {
	own := i.process.Machine()
	e := sim.Event{Level: sim.Detail, Reason: "BecameBackup", Object: "machine/" + own.Name,
		Message: "gives the shared address up to " + to.Name}
	switch {
	// the winner will soon receive this machine's advertisement and announce the VIP again
	case i.process.Scope().Now().Sub(i.becameMasterAt) < advertTolerance:
		e.Level, e.Reason = sim.Story, "AddressYielded"
		e.Message += ", which has taken it at the same moment"
	case own.Datacenter().Holder(i.address) == own && !i.config.HigherPrioSendAdvert:
		e.Level, e.Message = sim.Story, e.Message+", but other machines still send their packets here"
	}
	i.process.Kernel().Because(i.process.Scope().Emit(e))
}

func (i *instance) advertIntSetting() string {
	return fmt.Sprintf("advert_int %d", i.config.AdvertInt/time.Second)
}

// masterHasLowerPriority reports whether the VIP is held by another machine with a lower priority.
func (i *instance) masterHasLowerPriority() bool {
	return i.lowerAdvertAt > 0 && i.process.Scope().Now().Sub(i.lowerAdvertAt) < i.config.AdvertInt+advertTolerance
}

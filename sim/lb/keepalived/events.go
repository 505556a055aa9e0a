package keepalived

import (
	"cmp"
	"fmt"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// emitBecameMaster emits a trace event that says why the machine takes the VIP, and makes it the cause of what follows.
func (i *vrrpInstance) emitBecameMaster() {
	p, scope := i.process, i.process.Scope()
	e := sim.Event{Level: sim.LevelSignificant, Reason: "BecameMaster", Object: "machine/" + p.Machine().Name,
		Setting: i.formatAdvertInterval()}
	switch silent := scope.Now().Sub(i.lastAdvertAt); {
	case i.lastAdvertSender == nil:
		e.Message, e.Setting = "takes the virtual IP: no other machine has it", ""
	case i.masterResigned:
		e.Message, e.Setting = "takes over the virtual IP, which "+i.lastAdvertSender.Name+" has given up", ""
	case i.masterHasLowerPriority() && i.peerLowPriorityCause != 0:
		e.Message, e.Setting = "takes over the virtual IP from "+i.lastAdvertSender.Name+", whose check script fails", ""
		e.Cause = i.peerLowPriorityCause
	case i.masterHasLowerPriority():
		e.Message, e.Setting = "takes the virtual IP back from "+i.lastAdvertSender.Name+", as its priority is higher",
			fmt.Sprintf("priority %d", i.priority)
	default:
		e.Message = fmt.Sprintf("takes over the virtual IP: no advertisement from %s for %d.%d s", i.lastAdvertSender.Name,
			silent/time.Second, silent%time.Second/(100*time.Millisecond))
		if i.lastAdvertSender.HasFloatingIP(i.virtualIP) {
			e.Message += "; now both have it"
		}
		e.Cause = cmp.Or(p.NoResponseCause(i.lastAdvertSender, p.Name, scope.Now()), i.lastAdvertSender.MulticastFirewallCause(p.Machine()))
	}
	p.Kernel().SetCause(scope.Emit(e))
}

// emitBecameBackup emits a trace event for yielding the VIP to another machine. If both held the VIP and this machine
// announced it last, clients keep sending here, because the winner sends no new gratuitous ARP (keepalived.conf(5),
// vrrp_higher_prio_send_advert).
func (i *vrrpInstance) emitBecameBackup(to *hardware.Machine) {
	own := i.process.Machine()
	e := sim.Event{Level: sim.LevelDetail, Reason: "BecameBackup", Object: "machine/" + own.Name,
		Message: "gives the virtual IP up to " + to.Name}
	switch {
	// the winner will soon receive this machine's advertisement and announce the VIP again
	case i.process.Scope().Now().Sub(i.becameMasterAt) < lateAdvertTolerance:
		e.Level, e.Reason = sim.LevelSignificant, "AddressYielded"
		e.Message += ", which has taken it at the same moment"
	case own.Datacenter().FloatingIPHolder(i.virtualIP) == own && !i.config.HigherPrioSendAdvert:
		e.Level, e.Message = sim.LevelSignificant, e.Message+", but other machines still send their packets here"
	}
	i.process.Kernel().SetCause(i.process.Scope().Emit(e))
}

func (i *vrrpInstance) formatAdvertInterval() string {
	return fmt.Sprintf("advert_int %d", i.config.AdvertInterval/time.Second)
}

// masterHasLowerPriority reports whether the VIP is held by another machine with a lower priority.
func (i *vrrpInstance) masterHasLowerPriority() bool {
	return i.lowerPriorityAdvertAt > 0 && i.process.Scope().Now().Sub(i.lowerPriorityAdvertAt) < i.config.AdvertInterval+lateAdvertTolerance
}

package shell

import (
	"slices"
	"strings"

	"ksim/sim/cluster/truth"
	"ksim/sim/raft"
)

// isDynamicFaultTarget reports whether the target, like etcd/leader, can select a different machine soon after a fault hits
// it.
func isDynamicFaultTarget(target string) bool {
	return strings.HasPrefix(target, "etcd/") || strings.HasPrefix(target, "holder/")
}

// resolve returns the machines that a target selects. For start, heal and lose-disk, a dynamic target selects the machines that are
// still affected by a fault injected under that target name.
func (p *parsedFault) resolve(cluster Cluster, target string) ([]string, error) {
	if !isDynamicFaultTarget(target) {
		return p.selectMachines(cluster, target)
	}
	victims := cluster.Faults().FaultedMachinesByTarget()
	switch p.kind.victimTracking {
	case victimNotTracked:
		return p.selectMachines(cluster, target)
	case preferCrashedVictims, preferImpairedVictims:
		crashed, impaired := splitCrashedFromImpaired(victims[target])
		preferred, others := crashed, impaired
		if p.kind.victimTracking == preferImpairedVictims {
			preferred, others = impaired, crashed
		}
		if len(preferred) > 0 {
			return preferred, nil
		}
		if len(others) > 0 {
			return others, nil
		}
		return p.selectMachines(cluster, target)
	default:
		machines, err := p.selectMachines(cluster, target)
		for _, machine := range machines {
			victim := truth.FaultedMachine{Machine: machine, Crashed: p.kind.victimTracking == trackVictimUntilPoweredOn}
			if !slices.Contains(victims[target], victim) {
				victims[target] = append(victims[target], victim)
			}
		}
		return machines, err
	}
}

// splitCrashedFromImpaired separates the crashed machines from those with any other fault.
func splitCrashedFromImpaired(victims []truth.FaultedMachine) (crashed, impaired []string) {
	for _, victim := range victims {
		if victim.Crashed {
			crashed = append(crashed, victim.Machine)
		} else {
			impaired = append(impaired, victim.Machine)
		}
	}
	return crashed, impaired
}

// forgetRecoveredVictims removes the victims whose fault has ended. It inspects the machines because a fault can end in
// many ways: through a command that names the machine directly, a heal of the other end of a link, or a corrected
// clock.
func forgetRecoveredVictims(cluster Cluster) {
	recovered := func(victim truth.FaultedMachine) bool {
		machine := cluster.Machine(victim.Machine)
		if victim.Crashed {
			return machine.Up() && !machine.Stopping()
		}
		return !machine.HasFault() && !raft.HasCorruptDatabase(machine)
	}
	victims := cluster.Faults().FaultedMachinesByTarget()
	for target, list := range victims { // any order: each target's victim list is filtered independently
		victims[target] = slices.DeleteFunc(list, recovered)
	}
}

package shell

import (
	"slices"
	"strings"

	"ksim/sim/cluster/truth"
)

// isMovingTarget reports whether a target names another machine soon after a fault has hit it, as etcd/leader does.
func isMovingTarget(target string) bool {
	return strings.HasPrefix(target, "etcd/") || strings.HasPrefix(target, "holder/")
}

// resolve returns the machines that a target names. For start, heal and lose-disk, a moving target means the machines
// that still have a fault that was injected by that name.
func (p *parsedFault) resolve(cluster Cluster, target string) ([]string, error) {
	if !isMovingTarget(target) {
		return named(cluster, target)
	}
	victims := cluster.Faults().Victims()
	switch p.kind.tracking {
	case untracked:
		return named(cluster, target)
	case reuseCrashed, reuseImpaired:
		crashed, impaired := victimsOf(victims[target])
		preferred, others := crashed, impaired
		if p.kind.tracking == reuseImpaired {
			preferred, others = impaired, crashed
		}
		if len(preferred) > 0 {
			return preferred, nil
		}
		if len(others) > 0 {
			return others, nil
		}
		return named(cluster, target)
	default:
		machines, err := named(cluster, target)
		for _, machine := range machines {
			victim := truth.Victim{Machine: machine, Crashed: p.kind.tracking == recordCrashed}
			if !slices.Contains(victims[target], victim) {
				victims[target] = append(victims[target], victim)
			}
		}
		return machines, err
	}
}

// victimsOf returns the machines that were crashed, and those with a fault that heal ends.
func victimsOf(victims []truth.Victim) (crashed, impaired []string) {
	for _, victim := range victims {
		if victim.Crashed {
			crashed = append(crashed, victim.Machine)
		} else {
			impaired = append(impaired, victim.Machine)
		}
	}
	return crashed, impaired
}

// forgetRecoveredVictims forgets the machines whose fault has ended. It inspects the machines, because a fault can end
// in many ways: by the machine's own name, by a heal of the other end of a link, by a corrected clock.
func forgetRecoveredVictims(cluster Cluster) {
	recovered := func(victim truth.Victim) bool {
		machine := cluster.Machine(victim.Machine)
		if victim.Crashed {
			return machine.Up()
		}
		return !machine.Impaired()
	}
	victims := cluster.Faults().Victims()
	for target, list := range victims { // any order: each target has its own list
		victims[target] = slices.DeleteFunc(list, recovered)
	}
}

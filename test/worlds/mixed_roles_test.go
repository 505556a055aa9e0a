package worlds

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ksim/internal/thorough"
)

// firstMixedSeed is the first seed whose world has machines with random roles, disks and links. The worlds of lower seeds
// have the usual topologies.
const firstMixedSeed = 1_000_000

func TestRandomScenariosWithMixedRolesConverge(t *testing.T) {
	count := uint64(1)
	if thorough.FullSuiteEnabled() {
		count = 10
	}
	for i := range count {
		w := newRandomScenario(firstMixedSeed + i)
		if o := runRandomScenario(w.String(), ""); o.err != nil {
			reportFailure(t, w, o)
		}
	}
}

func (r *randomScenario) hasMixedRoles() bool { return r.seed >= firstMixedSeed }

// chooseMixedMachines chooses two to five machines and spreads the roles over them at random.
func (r *randomScenario) chooseMixedMachines() {
	all := numberedMachineNames("m", 2+r.IntN(4))
	choose := func(count int) (chosen []string) {
		for _, i := range r.Perm(len(all))[:min(count, len(all))] {
			chosen = append(chosen, all[i])
		}
		slices.Sort(chosen)
		return chosen
	}
	r.controlPlanes = choose(pickRandom(r, 1, 2, 3))
	r.etcdMembers = choose(pickRandom(r, 1, 3, 3))
	r.workers = choose(pickRandom(r, 2, 3))
	r.hasExternalEtcd = !slices.Equal(r.controlPlanes, r.etcdMembers)

	var entries []string
	for i, name := range r.machines() {
		entries = append(entries, fmt.Sprintf("{name: %s, zone: %c, roles: [%s]%s}", name, 'a'+i%3, strings.Join(r.rolesOf(name), ", "),
			r.textOrEmptyAtRandom(4, ", disk: {fsync: 15ms}")))
	}
	r.cluster = fmt.Sprintf("kubernetes: v1.%d, addons: %t, machines: [%s], network: {links: [{between: [a, b], latency: %s}]}",
		r.kubernetesMinor, r.addons, strings.Join(entries, ", "), pickRandom(r, "2ms", "10ms", "40ms"))
	if !r.usesKubeadm {
		r.cluster += ", install: systemd"
	}
}

// rolesOf returns the roles of a machine that is not a load balancer.
func (r *randomScenario) rolesOf(machine string) (roles []string) {
	if slices.Contains(r.controlPlanes, machine) {
		roles = append(roles, "control-plane")
	}
	if slices.Contains(r.etcdMembers, machine) {
		roles = append(roles, "etcd")
	}
	if slices.Contains(r.workers, machine) {
		roles = append(roles, "worker")
	}
	return roles
}

// withoutRepeats returns the names in their order, each only once.
func withoutRepeats(names []string) (unique []string) {
	for _, name := range names {
		if !slices.Contains(unique, name) {
			unique = append(unique, name)
		}
	}
	return unique
}

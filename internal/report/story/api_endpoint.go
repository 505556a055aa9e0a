package story

import (
	"slices"

	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// apiEndpoint is the one address at which kubectl and the workers reach the API. It can be dead while the API servers are ready.
type apiEndpoint struct {
	address   string
	machines  []string // the machines that can answer at the address
	isVirtual bool     // only a machine that has the virtual IP answers
	program   string   // the program that accepts the connections; "" for kube-vip, which only announces the address
}

// findAPIEndpoint returns a cluster's API endpoint. It has no machines if clients depend on no particular ones: with per-node proxies,
// round-robin DNS or a cloud's load balancer.
func findAPIEndpoint(cluster *spec.ClusterSpec) apiEndpoint {
	e := apiEndpoint{address: cluster.ControlPlaneEndpoint(), isVirtual: cluster.HasVirtualIP()}
	switch cluster.LoadBalancerKind() {
	case "":
		e.program = "kube-apiserver"
		e.machines = []string{cluster.FirstControlPlane()}
		return e
	case spec.BalancerHAProxy, spec.BalancerKeepalived:
		e.program = "haproxy"
	case spec.BalancerKubeVIP:
	default:
		return apiEndpoint{}
	}
	for _, m := range cluster.Machines() {
		if cluster.CanOwnAPIAddress(m) && !m.Managed {
			e.machines = append(e.machines, m.Name)
		}
	}
	return e
}

// machinesHoldingAddress returns the working machines that have the endpoint's address at a given time.
func (e *apiEndpoint) machinesHoldingAddress(states *StateIndex, at sim.Time) []string {
	return filter(e.machines, func(machine string) bool {
		hasAddress := !e.isVirtual || len(states.At(VirtualIPChange, machine, at).VirtualIPs) > 0
		isHalted := slices.ContainsFunc(states.At(FaultChange, machine, at).Faults, haltsMachine)
		return hasAddress && states.isPoweredOn(machine, at) && !isHalted
	})
}

// isDead reports whether nothing answers at the endpoint at a given time. It does not detect partitions, firewalls or a wrong
// configuration.
func (e *apiEndpoint) isDead(states *StateIndex, at sim.Time) bool {
	answers := func(machine string) bool {
		if e.program == "kube-apiserver" {
			return states.At(APIServerChange, machine, at).State != APIServerNotReady
		}
		faults := states.At(FaultChange, machine, at).Faults
		return !faults.PausesProcess(e.program) && !faults.Includes(hardware.Fault{Kind: hardware.FaultServiceStopped, Process: e.program})
	}
	return len(e.machines) > 0 && !slices.ContainsFunc(e.machinesHoldingAddress(states, at), answers)
}

// deadSince returns the beginning of the outage of an endpoint that is dead at a given time.
func (e *apiEndpoint) deadSince(states *StateIndex, at sim.Time) sim.Time {
	since := at
	for _, c := range slices.Backward(states.run.Changes) {
		if c.Time > at || !slices.Contains(e.machines, c.Name) {
			continue
		}
		if !e.isDead(states, c.Time) {
			break
		}
		since = c.Time
	}
	return max(since, states.run.Start)
}

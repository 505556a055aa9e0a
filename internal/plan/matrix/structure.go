package matrix

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/cluster/spec"
)

// zonePrefix begins a fault target that names a zone. All other targets here are names of machines.
const zonePrefix = "zone/"

func isZone(target string) bool { return strings.HasPrefix(target, zonePrefix) }

// topologyAnalysis holds what can be derived from a topology without a simulation: what can fail, which losses must stop the API, and which
// losses are equivalent, so that simulating one of them is enough. Equivalent losses share a key, which is called their class.
type topologyAnalysis struct {
	spec          *spec.ClusterSpec
	workloads     *Workloads     // nil for the built-in application
	machines      []spec.Machine // the machines that can fail
	zones         []string       // the zones of the machines that can fail, as fault targets such as zone/a
	etcdMembers   []spec.Machine // all etcd members, including a provider's
	controlPlanes []spec.Machine // all control plane machines, including a provider's
	// apiAddressCandidates are the machines that can hold the API's address. Clients need at least one of them to reach the API. The list
	// is empty if clients connect through DNS round robin or a provider's load balancer.
	apiAddressCandidates []spec.Machine
	// apiAddressHolder is the machine that holds the API's address before any failure.
	apiAddressHolder string
}

func newTopologyAnalysis(cluster *spec.ClusterSpec, workloads *Workloads) *topologyAnalysis {
	s := &topologyAnalysis{spec: cluster, workloads: workloads, etcdMembers: cluster.EtcdMembers(), controlPlanes: cluster.ControlPlanes()}
	for _, m := range cluster.Machines() {
		if m.Managed || m.HasRole(spec.RoleAdmin) {
			continue
		}
		s.machines = append(s.machines, m)
		if m.Zone != "" && !slices.Contains(s.zones, zonePrefix+m.Zone) {
			s.zones = append(s.zones, zonePrefix+m.Zone)
		}
		if cluster.CanOwnAPIAddress(m) || m.Name == cluster.APIHost() {
			s.apiAddressCandidates = append(s.apiAddressCandidates, m)
		}
	}
	if len(s.apiAddressCandidates) > 0 {
		s.apiAddressHolder = s.apiAddressCandidates[0].Name
	}
	return s
}

// filter returns the machines for which keep is true.
func filter(machines []spec.Machine, keep func(spec.Machine) bool) []spec.Machine {
	var kept []spec.Machine
	for _, m := range machines {
		if keep(m) {
			kept = append(kept, m)
		}
	}
	return kept
}

func withRole(machines []spec.Machine, role spec.Role) []spec.Machine {
	return filter(machines, func(m spec.Machine) bool { return m.HasRole(role) })
}

func includes(machines []spec.Machine, m spec.Machine) bool {
	return slices.ContainsFunc(machines, func(other spec.Machine) bool { return other.Name == m.Name })
}

func without(machines, lost []spec.Machine) []spec.Machine {
	return filter(machines, func(m spec.Machine) bool { return !includes(lost, m) })
}

func isControlPlaneOrMember(m spec.Machine) bool {
	return m.HasRole(spec.RoleControlPlane) || m.HasRole(spec.RoleEtcd)
}

// machinesOf returns the machines that the fault targets name.
func (a *topologyAnalysis) machinesOf(targets ...string) []spec.Machine {
	return filter(a.machines, func(m spec.Machine) bool {
		return slices.Contains(targets, m.Name) || slices.Contains(targets, zonePrefix+m.Zone)
	})
}

// stopsControlPlane reports whether losing the given machines leaves etcd without a quorum, or leaves no API server.
func (a *topologyAnalysis) stopsControlPlane(lost []spec.Machine) bool {
	return 2*len(without(a.etcdMembers, lost)) <= len(a.etcdMembers) || len(without(a.controlPlanes, lost)) == 0
}

// stopsAPI reports whether the loss must stop all writes of clients outside the cluster.
func (a *topologyAnalysis) stopsAPI(lost []spec.Machine) bool {
	return a.stopsControlPlane(lost) || len(a.apiAddressCandidates) > 0 && len(without(a.apiAddressCandidates, lost)) == 0
}

// stopsAPIForNodes is like stopsAPI, but for kubelets and kube-proxy, which may reach the API servers through a proxy on their own node.
func (a *topologyAnalysis) stopsAPIForNodes(lost []spec.Machine) bool {
	if a.spec.LoadBalancerKind() == spec.BalancerPerNode {
		return a.stopsControlPlane(lost)
	}
	return a.stopsAPI(lost)
}

// servesAPI reports whether API writes can depend on the machine: it is a control plane node or an etcd member, or can hold the API's
// address.
func (a *topologyAnalysis) servesAPI(m spec.Machine) bool {
	return isControlPlaneOrMember(m) || includes(a.apiAddressCandidates, m)
}

// hostsApplication reports whether pods of the application can run on the machine.
func (a *topologyAnalysis) hostsApplication(m spec.Machine) bool {
	if m.HasRole(spec.RoleWorker) {
		return true
	}
	// A control plane node also counts if a workload tolerates its taint or refers to it by name, as a DaemonSet or a pod with a nodeName
	// may.
	return a.spec.IsNode(m) && a.workloads != nil && (a.workloads.toleratesControlPlane || a.workloads.mentionsMachine(m.Name))
}

// apiEquivalenceKey returns a key that is equal for machines whose loss has the same effect on the API. It returns "" for a machine on
// which the API does not depend.
func (a *topologyAnalysis) apiEquivalenceKey(m spec.Machine) string {
	if !a.servesAPI(m) {
		return ""
	}
	kind := fmt.Sprint(m.RoleNames(), m.Name == a.apiAddressHolder)
	if m.HasRole(spec.RoleEtcd) { // commit latency depends on the members' disks and on how many members share a zone
		neighbors := filter(a.etcdMembers, func(other spec.Machine) bool { return other.Zone == m.Zone })
		kind += fmt.Sprint(a.spec.DiskOf(m), len(neighbors))
	}
	if len(a.spec.Network.Links) > 0 {
		kind += " in " + m.Zone
	}
	return kind
}

// nodeEquivalenceKey returns a key that is equal for machines of one zone whose loss has the same effect on the application. It returns ""
// for a machine that cannot run the application's pods.
func (a *topologyAnalysis) nodeEquivalenceKey(m spec.Machine) string {
	switch {
	case !a.hostsApplication(m):
		return ""
	case a.workloads != nil && a.workloads.mentionsMachine(m.Name):
		return m.Name
	}
	return fmt.Sprint(m.HasRole(spec.RoleWorker), m.HasRole(spec.RoleControlPlane), m.Node)
}

// joinEquivalenceKeys calls kindOf for each machine, and returns the non-empty results, sorted and joined into one string.
func joinEquivalenceKeys(machines []spec.Machine, kindOf func(spec.Machine) string) string {
	var kinds []string
	for _, m := range machines {
		if kind := kindOf(m); kind != "" {
			kinds = append(kinds, kind)
		}
	}
	slices.Sort(kinds)
	return strings.Join(kinds, ";")
}

// Equivalence class keys for machine losses that need no simulation, because they are known to be harmless or to cause a full outage.
const (
	lossClassHarmless = ""
	lossClassStopped  = "stopped"
)

// apiLossClass returns a key that is equal for sets of lost machines that have the same effect on API writes.
func (a *topologyAnalysis) apiLossClass(lost []spec.Machine) string {
	if a.stopsAPI(lost) {
		return lossClassStopped
	}
	return joinEquivalenceKeys(lost, a.apiEquivalenceKey)
}

// applicationLossClass returns a key that is equal for sets of lost machines that have the same lasting effect on the application. That
// depends on the nodes that are lost, and on whether the remaining nodes can still reach the API. Zones with identical nodes are
// interchangeable for the built-in application, but not for the user's workloads, which may name zones or have volumes in them.
func (a *topologyAnalysis) applicationLossClass(lost []spec.Machine) string {
	if !slices.ContainsFunc(lost, a.hostsApplication) {
		return lossClassHarmless
	}
	byZone := map[string][]spec.Machine{}
	for _, m := range filter(a.machines, a.spec.IsNode) {
		byZone[m.Zone] = append(byZone[m.Zone], m)
	}
	var zones []string
	for name, nodes := range byZone { // any order: the result is sorted
		left := without(nodes, lost)
		zone := fmt.Sprintf("%s of %s %t", joinEquivalenceKeys(left, a.nodeEquivalenceKey),
			joinEquivalenceKeys(nodes, a.nodeEquivalenceKey), slowsEvictions(len(nodes), len(left)))
		if a.workloads != nil {
			zone += name
		}
		zones = append(zones, zone)
	}
	slices.Sort(zones)
	return fmt.Sprint(zones, a.stopsAPIForNodes(lost))
}

// slowsEvictions reports whether the node lifecycle controller sees a partial disruption of a zone, which slows or stops its
// evictions. 55% is the default of --unhealthy-zone-threshold.
func slowsEvictions(nodes, left int) bool {
	lost := nodes - left
	return left > 0 && lost > 2 && 100*lost >= 55*nodes
}

// lossClass returns a key that is equal for sets of machines whose power loss has the same effect on both the API and the application.
func (a *topologyAnalysis) lossClass(lost []spec.Machine) string {
	return a.apiLossClass(lost) + "|" + a.applicationLossClass(lost)
}

// nonPowerFaultClass is like lossClass, but for faults other than a power loss. lossClass treats all losses that stop the API as equal;
// nonPowerFaultClass keeps them apart, because a partition or a hung process on the same machines may not stop the API.
func (a *topologyAnalysis) nonPowerFaultClass(machines []spec.Machine) string {
	return joinEquivalenceKeys(machines, a.apiEquivalenceKey) + "|" + a.applicationLossClass(machines)
}

// equivalentMachinePools groups the machines that are interchangeable for a subject: those in the same zone that have the same roles and
// whose loss has the same effect. If the subject is the API, it leaves out the machines on which the API does not depend.
func (a *topologyAnalysis) equivalentMachinePools(subject Subject) [][]string {
	var pools [][]string
	indexByKind := map[string]int{}
	for _, m := range a.machines {
		if subject == API && !a.servesAPI(m) {
			continue
		}
		kind := fmt.Sprintf("%s|%s|%s", m.Zone, m.RoleNames(), a.apiEquivalenceKey(m))
		if subject != API {
			kind += a.nodeEquivalenceKey(m)
		}
		if _, known := indexByKind[kind]; !known {
			indexByKind[kind] = len(pools)
			pools = append(pools, nil)
		}
		pools[indexByKind[kind]] = append(pools[indexByKind[kind]], m.Name)
	}
	return pools
}

// representativeMachines returns the first n machines of each pool of interchangeable machines, in the order of the topology. Any loss of
// up to n machines is equivalent to a loss of machines from this sample.
func (a *topologyAnalysis) representativeMachines(subject Subject, n int) []spec.Machine {
	var names []string
	for _, pool := range a.equivalentMachinePools(subject) {
		names = append(names, pool[:min(n, len(pool))]...)
	}
	return a.machinesOf(names...)
}

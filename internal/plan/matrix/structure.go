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
func (s *topologyAnalysis) machinesOf(targets ...string) []spec.Machine {
	return filter(s.machines, func(m spec.Machine) bool {
		return slices.Contains(targets, m.Name) || slices.Contains(targets, zonePrefix+m.Zone)
	})
}

// stopsControlPlane reports whether losing the given machines leaves etcd without a quorum, or leaves no API server.
func (s *topologyAnalysis) stopsControlPlane(lost []spec.Machine) bool {
	return 2*len(without(s.etcdMembers, lost)) <= len(s.etcdMembers) || len(without(s.controlPlanes, lost)) == 0
}

// stopsAPI reports whether the loss must stop all writes of clients outside the cluster.
func (s *topologyAnalysis) stopsAPI(lost []spec.Machine) bool {
	return s.stopsControlPlane(lost) || len(s.apiAddressCandidates) > 0 && len(without(s.apiAddressCandidates, lost)) == 0
}

// stopsAPIForNodes is like stopsAPI, but for kubelets and kube-proxy, which may reach the API servers through a proxy on their own node.
func (s *topologyAnalysis) stopsAPIForNodes(lost []spec.Machine) bool {
	if s.spec.LoadBalancerKind() == spec.BalancerPerNode {
		return s.stopsControlPlane(lost)
	}
	return s.stopsAPI(lost)
}

// servesAPI reports whether API writes can depend on the machine: it is a control plane node or an etcd member, or can hold the API's
// address.
func (s *topologyAnalysis) servesAPI(m spec.Machine) bool {
	return isControlPlaneOrMember(m) || includes(s.apiAddressCandidates, m)
}

// hostsApplication reports whether pods of the application can run on the machine.
func (s *topologyAnalysis) hostsApplication(m spec.Machine) bool {
	if m.HasRole(spec.RoleWorker) {
		return true
	}
	// A control plane node also counts if a workload tolerates its taint or refers to it by name, as a DaemonSet or a pod with a nodeName
	// may.
	return s.spec.IsNode(m) && s.workloads != nil && (s.workloads.toleratesControlPlane || s.workloads.mentionsMachine(m.Name))
}

// apiEquivalenceKey returns a key that is equal for machines whose loss has the same effect on the API. It returns "" for a machine on
// which the API does not depend.
func (s *topologyAnalysis) apiEquivalenceKey(m spec.Machine) string {
	if !s.servesAPI(m) {
		return ""
	}
	kind := fmt.Sprint(m.RoleNames(), m.Name == s.apiAddressHolder)
	if m.HasRole(spec.RoleEtcd) { // commit latency depends on the members' disks and on how many members share a zone
		neighbors := filter(s.etcdMembers, func(other spec.Machine) bool { return other.Zone == m.Zone })
		kind += fmt.Sprint(s.spec.DiskOf(m), len(neighbors))
	}
	if len(s.spec.Network.Links) > 0 {
		kind += " in " + m.Zone
	}
	return kind
}

// nodeEquivalenceKey returns a key that is equal for machines of one zone whose loss has the same effect on the application. It returns ""
// for a machine that cannot run the application's pods.
func (s *topologyAnalysis) nodeEquivalenceKey(m spec.Machine) string {
	switch {
	case !s.hostsApplication(m):
		return ""
	case s.workloads != nil && s.workloads.mentionsMachine(m.Name):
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
func (s *topologyAnalysis) apiLossClass(lost []spec.Machine) string {
	if s.stopsAPI(lost) {
		return lossClassStopped
	}
	return joinEquivalenceKeys(lost, s.apiEquivalenceKey)
}

// applicationLossClass returns a key that is equal for sets of lost machines that have the same lasting effect on the application. That
// depends on the nodes that are lost, and on whether the remaining nodes can still reach the API. Zones with identical nodes are
// interchangeable for the built-in application, but not for the user's workloads, which may name zones or have volumes in them.
func (s *topologyAnalysis) applicationLossClass(lost []spec.Machine) string {
	if !slices.ContainsFunc(lost, s.hostsApplication) {
		return lossClassHarmless
	}
	byZone := map[string][]spec.Machine{}
	for _, m := range filter(s.machines, s.spec.IsNode) {
		byZone[m.Zone] = append(byZone[m.Zone], m)
	}
	var zones []string
	for name, nodes := range byZone { // any order: the result is sorted
		left := without(nodes, lost)
		zone := fmt.Sprintf("%s of %s %t", joinEquivalenceKeys(left, s.nodeEquivalenceKey),
			joinEquivalenceKeys(nodes, s.nodeEquivalenceKey), slowsEvictions(len(nodes), len(left)))
		if s.workloads != nil {
			zone += name
		}
		zones = append(zones, zone)
	}
	slices.Sort(zones)
	return fmt.Sprint(zones, s.stopsAPIForNodes(lost))
}

// slowsEvictions reports whether the node lifecycle controller sees a partial disruption of a zone, which slows or stops its
// evictions. 55% is the default of --unhealthy-zone-threshold.
func slowsEvictions(nodes, left int) bool {
	lost := nodes - left
	return left > 0 && lost > 2 && 100*lost >= 55*nodes
}

// lossClass returns a key that is equal for sets of machines whose power loss has the same effect on both the API and the application.
func (s *topologyAnalysis) lossClass(lost []spec.Machine) string {
	return s.apiLossClass(lost) + "|" + s.applicationLossClass(lost)
}

// nonPowerFaultClass is like lossClass, but for faults other than a power loss. lossClass treats all losses that stop the API as equal;
// nonPowerFaultClass keeps them apart, because a partition or a hung process on the same machines may not stop the API.
func (s *topologyAnalysis) nonPowerFaultClass(machines []spec.Machine) string {
	return joinEquivalenceKeys(machines, s.apiEquivalenceKey) + "|" + s.applicationLossClass(machines)
}

// equivalentMachinePools groups the machines that are interchangeable for a subject: those in the same zone that have the same roles and
// whose loss has the same effect. If the subject is the API, it leaves out the machines on which the API does not depend.
func (s *topologyAnalysis) equivalentMachinePools(subject Subject) [][]string {
	var pools [][]string
	indexByKind := map[string]int{}
	for _, m := range s.machines {
		if subject == API && !s.servesAPI(m) {
			continue
		}
		kind := fmt.Sprintf("%s|%s|%s", m.Zone, m.RoleNames(), s.apiEquivalenceKey(m))
		if subject != API {
			kind += s.nodeEquivalenceKey(m)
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
func (s *topologyAnalysis) representativeMachines(subject Subject, n int) []spec.Machine {
	var names []string
	for _, pool := range s.equivalentMachinePools(subject) {
		names = append(names, pool[:min(n, len(pool))]...)
	}
	return s.machinesOf(names...)
}

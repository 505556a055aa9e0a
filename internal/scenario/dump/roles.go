package dump

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// etcdRoleLabel marks the nodes on which k3s, RKE2 and RKE run etcd.
const etcdRoleLabel = "node-role.kubernetes.io/etcd"

// controlPlaneLayout says where a cluster's API servers and etcd members run.
type controlPlaneLayout struct {
	apiServers          []string // nodes that run an API server; empty if a provider runs them
	etcdMembers         []string // nodes that run an etcd member
	externalEtcdMembers int      // the number of etcd members on machines that are not Nodes
}

// includes reports whether a node runs an API server or an etcd member.
func (l *controlPlaneLayout) includes(node string) bool {
	return slices.Contains(l.apiServers, node) || slices.Contains(l.etcdMembers, node)
}

// hasControlPlaneLabel reports whether a node is labeled as a control plane node.
func hasControlPlaneLabel(node *corev1.Node) bool {
	for _, key := range []string{"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master",
		"node-role.kubernetes.io/controlplane", "node.kubernetes.io/microk8s-controlplane"} {
		if hasRoleLabel(node, key) {
			return true
		}
	}
	return node.Labels["kubernetes.io/role"] == "master"
}

func hasRoleLabel(node *corev1.Node, key string) bool {
	value, ok := node.Labels[key]
	return ok && value != "false"
}

// findLayout determines where the API servers and etcd members run, and records what it has to assume.
func (in *installation) findLayout(nodes []*corev1.Node, notes *caveatSet) *controlPlaneLayout {
	l := &controlPlaneLayout{}
	for _, node := range nodes {
		if in.runsAPIServer(node) {
			l.apiServers = append(l.apiServers, node.Name)
		}
	}
	endpoints := in.etcdEndpoints(l.apiServers)
	labeled := slices.ContainsFunc(nodes, func(node *corev1.Node) bool { return hasRoleLabel(node, etcdRoleLabel) })
	for _, node := range nodes {
		if in.runsEtcd(node, labeled) || slices.ContainsFunc(endpoints, func(host string) bool { return hasAddress(node, host) }) {
			l.etcdMembers = append(l.etcdMembers, node.Name)
		}
	}
	l.externalEtcdMembers = max(len(endpoints)-len(l.etcdMembers), 0)
	switch {
	case len(l.apiServers) == 0:
		notes.assume("no node runs an API server, so a provider does. The copy has three machines for the control plane, "+
			"and none of them fails", "")
	case l.externalEtcdMembers > 0:
		notes.assume(fmt.Sprintf("the API servers use etcd endpoints that are not nodes (%d), and each is one member. The "+
			"files do not say where these run, so none of them fails in the copy", l.externalEtcdMembers), "")
	case len(l.etcdMembers) == 0:
		in.assumeDatastore(l, notes)
	case !labeled && len(endpoints) == 0 && len(in.nodeArgs) == 0:
		in.assumeEtcdOnUnknownNodes(l, notes)
	}
	return l
}

// runsAPIServer reports whether the files show an API server on a node.
func (in *installation) runsAPIServer(node *corev1.Node) bool {
	if args := in.nodeArgs[node.Name]; args.isServer() {
		return !args.isFlagEnabled("--disable-apiserver")
	}
	return hasControlPlaneLabel(node) || in.staticPodOn(node.Name, apiServer) != nil
}

// runsEtcd reports whether the files show an etcd member on a node. labeled says whether any node has etcd's role label.
func (in *installation) runsEtcd(node *corev1.Node, labeled bool) bool {
	args := in.nodeArgs[node.Name]
	switch {
	case args.isFlagEnabled("--disable-etcd"):
		return false
	case hasRoleLabel(node, etcdRoleLabel) || in.staticPodOn(node.Name, etcd) != nil:
		return true
	case labeled || args.isFlagEnabled("--datastore-endpoint"):
		return false
	case args.isServer():
		return in.rancherDistribution == "RKE2" || args.isFlagEnabled("--cluster-init") || args.isFlagEnabled("--server")
	}
	// Talos and installations from binaries run etcd as a service of the machine.
	flags, _ := in.flagsOn(node.Name, apiServer)
	return slices.ContainsFunc(endpointHosts(flags["etcd-servers"]), isLoopback)
}

// etcdEndpoints returns the distinct hosts at which the API servers reach etcd on other machines.
func (in *installation) etcdEndpoints(apiServers []string) []string {
	var hosts []string
	for _, node := range apiServers {
		flags, _ := in.flagsOn(node, apiServer)
		hosts = append(hosts, endpointHosts(flags["etcd-servers"])...)
	}
	if len(hosts) == 0 && in.kubeadm != nil {
		endpoints, _ := in.kubeadm.Etcd.External["endpoints"].([]any)
		for _, endpoint := range endpoints {
			hosts = append(hosts, endpointHosts(fmt.Sprint(endpoint))...)
		}
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Compact(hosts), isLoopback)
}

// endpointHosts returns the hosts in a comma-separated list of URLs or HOST:PORT pairs.
func endpointHosts(list string) []string {
	var hosts []string
	for endpoint := range strings.SplitSeq(list, ",") {
		if !strings.Contains(endpoint, "://") {
			endpoint = "https://" + endpoint
		}
		if parsed, err := url.Parse(endpoint); err == nil && parsed.Hostname() != "" {
			hosts = append(hosts, parsed.Hostname())
		}
	}
	return hosts
}

func isLoopback(host string) bool { return host == "localhost" || host == "127.0.0.1" || host == "::1" }

// hasAddress reports whether host is a node's name or one of its addresses.
func hasAddress(node *corev1.Node, host string) bool {
	return host == node.Name || strings.HasPrefix(host, node.Name+".") ||
		slices.ContainsFunc(node.Status.Addresses, func(a corev1.NodeAddress) bool { return a.Address == host })
}

// defaultExternalEtcdMembers is the number of etcd members to simulate if the files do not show the cluster's datastore. It is the usual
// size.
const defaultExternalEtcdMembers = 3

// assumeDatastore chooses where the cluster's data is kept if no node is known to run etcd.
func (in *installation) assumeDatastore(l *controlPlaneLayout, notes *caveatSet) {
	args := in.nodeArgs[l.apiServers[0]]
	switch {
	case args.isFlagEnabled("--datastore-endpoint") || args.isFlagEnabled("--disable-etcd"):
		l.externalEtcdMembers = defaultExternalEtcdMembers
		notes.assume("the servers use an external datastore, which never fails. Three etcd members stand in for it", "")
	case in.rancherDistribution == "k3s" && len(l.apiServers) == 1:
		l.etcdMembers = l.apiServers
		notes.assume("the only k3s server (%s) keeps its data in SQLite. One etcd member on that node stands in for it", l.apiServers[0])
	case in.kubeadm != nil && in.kubeadm.Etcd.Local != nil:
		l.etcdMembers = l.apiServers
	case len(in.staticPods[apiServer]) > 0:
		l.externalEtcdMembers = defaultExternalEtcdMembers
		notes.assume("etcd does not run on nodes, as it has no static pods. The copy has three machines for it, and none of them fails", "")
	default:
		in.assumeEtcdOnUnknownNodes(l, notes)
	}
}

// assumeEtcdOnUnknownNodes adds an etcd member to each control plane node whose static pods are not in the files.
func (in *installation) assumeEtcdOnUnknownNodes(l *controlPlaneLayout, notes *caveatSet) {
	for _, node := range l.apiServers {
		if !slices.Contains(l.etcdMembers, node) && in.staticPodOn(node, apiServer) == nil {
			l.etcdMembers = append(l.etcdMembers, node)
			notes.assume("etcd runs on the control plane nodes (%s). The files do not show it; add the output of kubectl get "+
				"pods -n kube-system -o yaml", node)
		}
	}
}

// findLostNodes returns the nodes whose kubelets have stopped reporting. Their machines stay powered off in the
// simulation. Control plane nodes are not returned if losing them would leave no etcd quorum or no API server: the API
// worked when the dump was taken, so only their kubelets can have been down.
func (d *Dump) findLostNodes() map[string]bool {
	lost := map[string]bool{}
	for _, node := range d.nodes {
		if readyStatus(node) == corev1.ConditionUnknown {
			lost[node.Name] = true
		}
	}
	if len(lost) == len(d.nodes) {
		return nil
	}
	left := func(nodes []string) int {
		return len(slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return lost[name] }))
	}
	l := d.layout
	members := len(l.etcdMembers) + l.externalEtcdMembers
	hasQuorum := members == 0 || left(l.etcdMembers)+l.externalEtcdMembers > members/2
	if !hasQuorum || len(l.apiServers) > 0 && left(l.apiServers) == 0 {
		for _, name := range slices.Concat(l.apiServers, l.etcdMembers) {
			delete(lost, name)
		}
	}
	return lost
}

// IsAlreadyLost reports whether the dump shows that a node has stopped reporting. Its machine is off in the simulation.
func (d *Dump) IsAlreadyLost(node string) bool { return d.lostNodes[node] }

// LostControlPlaneMachines returns the names of the API server and etcd nodes that had stopped reporting when the dump was taken.
func (d *Dump) LostControlPlaneMachines() []string {
	var names []string
	for _, node := range d.nodes {
		if d.layout.includes(node.Name) && d.lostNodes[node.Name] {
			names = append(names, node.Name)
		}
	}
	return names
}

// IsReservedForControlPlane reports whether a node is labeled as a control plane or etcd node, and has a taint that
// keeps workloads off it.
func IsReservedForControlPlane(node *corev1.Node) bool {
	return (hasControlPlaneLabel(node) || hasRoleLabel(node, etcdRoleLabel)) && hasBlockingCustomTaint(node)
}

// hasBlockingCustomTaint reports whether a node has a taint that keeps pods off it, other than for its conditions or a cordon.
func hasBlockingCustomTaint(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectPreferNoSchedule && !strings.HasPrefix(t.Key, "node.kubernetes.io/")
	})
}

// ZoneOf returns a node's zone, or "" if it has no zone label.
func ZoneOf(node *corev1.Node) string {
	return cmp.Or(node.Labels[corev1.LabelTopologyZone], node.Labels[corev1.LabelFailureDomainBetaZone])
}

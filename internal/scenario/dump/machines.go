package dump

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// detectRelease returns the requested Kubernetes release or, if wanted is empty, the release of the newest kubelet.
func detectRelease(found []rawObject, wanted string, notes *caveatSet) (*api.Release, error) {
	if wanted != "" {
		return api.ParseRelease(wanted)
	}
	minors, newest := map[int]bool{}, 0
	for i := range found {
		if found[i].Kind != "Node" {
			continue
		}
		var node corev1.Node
		if err := json.Unmarshal(found[i].raw, &node); err != nil {
			continue // the error is reported when the object is decoded
		}
		minor := 0
		if _, err := fmt.Sscanf(node.Status.NodeInfo.KubeletVersion, "v1.%d", &minor); err == nil {
			minors[minor], newest = true, max(newest, minor)
		}
	}
	if len(minors) > 1 {
		notes.add("nodes run several releases of Kubernetes; in the copy all run the newest of them (%s)",
			fmt.Sprintf("v1.%d", newest))
	}
	known := min(max(newest, api.OldestMinor), api.NewestMinor)
	switch {
	case newest == 0:
		known = bestFittingMinorVersion(found)
	case newest != known:
		notes.add(fmt.Sprintf("the copy runs Kubernetes v1.%d, as ksim does not know v1.%d", known, newest), "")
	}
	return api.ReleaseOf(known), nil
}

// bestFittingMinorVersion returns the newest minor release, up to ksim's default, that serves the most kinds found in the
// files.
func bestFittingMinorVersion(found []rawObject) int {
	kinds := map[schema.GroupVersionKind]bool{}
	for i := range found {
		kinds[schema.FromAPIVersionAndKind(found[i].APIVersion, found[i].Kind)] = true
	}
	best, most := 0, -1
	for minor := api.DefaultMinor; minor >= api.OldestMinor; minor-- {
		served := 0
		for kind := range kinds { // any order: the kinds are only counted
			if api.ReleaseOf(minor).KindMappingFor(kind) != nil {
				served++
			}
		}
		if served > most {
			best, most = minor, served
		}
	}
	return best
}

// findMachines determines the nodes that become machines, including those that only pods refer to, with their roles and
// flags.
func (d *Dump) findMachines(in *installation, notes *caveatSet) {
	d.nodes = objectsOfType[*corev1.Node](d.objectStore)
	d.inferNodes(in, notes)
	d.layout = &controlPlaneLayout{}
	if len(d.nodes) == 0 {
		return
	}
	d.layout = in.findLayout(d.nodes, notes)
	d.lostNodes = d.findLostNodes()
	d.balancer = d.findBalancer(in, notes)
	d.flags = d.copyFlags(in, notes)
	if len(d.Zones()) == 0 {
		notes.assume("the nodes fail independently of each other, as none has a zone label", "")
		return
	}
	for _, node := range d.nodes {
		if ZoneOf(node) == "" {
			notes.assume("nodes without a zone label (%s) survive the loss of every zone", node.Name)
		}
	}
}

// maxControlPlanes is the maximum number of control plane nodes, and so of etcd members, in a simulated cluster.
const maxControlPlanes = 9

// CheckClusterSpec returns the error that FillClusterSpec would return, if any.
func (d *Dump) CheckClusterSpec() error { return d.FillClusterSpec(&spec.ClusterSpec{}) }

// Nodes returns the number of nodes in the dump.
func (d *Dump) Nodes() int { return len(d.nodes) }

// HasNode reports whether the dump has a Node with the given name.
func (d *Dump) HasNode(name string) bool { return d.objectStore.find(api.Nodes, "", name) != nil }

// IsSnapshotWithoutNodes reports whether the dump is an etcd snapshot without Nodes, in which case the scenario must define the
// machines.
func (d *Dump) IsSnapshotWithoutNodes() bool { return d.fromSnapshot && len(d.nodes) == 0 }

// FillInitialState sets the Kubernetes release and the initial etcd contents in a cluster spec.
func (d *Dump) FillInitialState(s *spec.ClusterSpec) {
	s.KubernetesVersion, s.RestoredState = d.release.Name(), d.restoredState
}

// FillClusterSpec sets the machines, topology and initial state in a cluster spec. It returns an error if the dump has no nodes,
// too many control plane nodes, or a node with a reserved name.
func (d *Dump) FillClusterSpec(s *spec.ClusterSpec) error {
	if d.IsSnapshotWithoutNodes() {
		return errors.New("the etcd snapshot has no Nodes and no scheduled pods")
	}
	if len(d.nodes) == 0 {
		return fmt.Errorf("the files contain no Nodes and no scheduled pods; want the output of kubectl get " +
			"nodes,pods,deployments,replicasets,statefulsets,daemonsets -A -o yaml")
	}
	d.FillInitialState(s)
	if err := d.checkNodeNames(); err != nil {
		return err
	}
	if count := len(d.layout.apiServers); count > maxControlPlanes {
		return fmt.Errorf("%d nodes have the control-plane role, want at most %d", count, maxControlPlanes)
	}
	if count := len(d.layout.etcdMembers) + d.layout.externalEtcdMembers; count > maxControlPlanes {
		return fmt.Errorf("etcd has %d members, want at most %d", count, maxControlPlanes)
	}
	s.Servers = slices.Concat(d.nodeMachines(), d.nonNodeMachines())
	s.Flags = mergeFlags(d.flags, s.Flags)
	s.InstallMethod = spec.InstallKubeadm
	if d.HasManagedControlPlane() {
		s.InstallMethod = spec.InstallSystemd
		// managed control plane machines have no kube-proxy, so route webhook calls directly to endpoints
		if d.WebhookConfigsJSON != nil {
			s.Flags[apiServer] = append(slices.Clip(s.Flags[apiServer]), spec.Flag{Name: "enable-aggregator-routing", Value: "true"})
		}
	}
	return nil
}

// nodeMachines returns a machine for each node. Simulated clients without a load balancer connect to the first control plane
// machine, so the node that the real cluster's clients connect to comes first. Nodes that were already down in the dump come last.
func (d *Dump) nodeMachines() []spec.Machine {
	var first, others, lost []spec.Machine
	for _, node := range d.nodes {
		m := spec.Machine{Name: node.Name, Zone: ZoneOf(node), StartsPoweredOff: d.lostNodes[node.Name]}
		if slices.Contains(d.layout.apiServers, node.Name) {
			m.Roles = append(m.Roles, spec.RoleControlPlane)
		}
		if slices.Contains(d.layout.etcdMembers, node.Name) {
			m.Roles = append(m.Roles, spec.RoleEtcd)
		}
		if len(m.Roles) == 0 || !hasBlockingCustomTaint(node) {
			m.Roles = append(m.Roles, spec.RoleWorker)
		}
		m.RunsKubelet = m.MainRole() == spec.RoleEtcd
		switch {
		case d.balancer != nil && d.balancer.endpointNode == node.Name:
			first = append(first, m)
		case m.StartsPoweredOff:
			lost = append(lost, m)
		default:
			others = append(others, m)
		}
	}
	return slices.Concat(first, others, lost)
}

// nonNodeMachines returns the machines of the control plane that are not Nodes. They are assumed never to fail.
func (d *Dump) nonNodeMachines() []spec.Machine {
	hidden := spec.NumberedMachines("external-etcd", d.layout.externalEtcdMembers, nil, spec.RoleEtcd)
	for i := range hidden {
		hidden[i].Name = d.unusedName(hidden[i].Name)
		hidden[i].Managed = true
	}
	if !d.HasManagedControlPlane() {
		return hidden
	}
	for _, m := range spec.ManagedControlPlane() {
		if len(d.layout.etcdMembers)+d.layout.externalEtcdMembers > 0 {
			m.Roles = []spec.Role{spec.RoleControlPlane}
		}
		m.Name = d.unusedName(m.Name)
		hidden = append(hidden, m)
	}
	return hidden
}

// HasManagedControlPlane reports whether the dump has no control plane nodes, as with a managed Kubernetes service.
func (d *Dump) HasManagedControlPlane() bool { return len(d.layout.apiServers) == 0 }

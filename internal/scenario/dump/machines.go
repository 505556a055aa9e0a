package dump

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// releaseOf returns the release of Kubernetes that the newest kubelet has, or the one that is asked for.
func releaseOf(found []object, wanted string, notes *notes) (*api.Release, error) {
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
			continue // it is told when the object is made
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
		known = fitting(found)
	case newest != known:
		notes.add(fmt.Sprintf("the copy runs Kubernetes v1.%d, as ksim does not know v1.%d", known, newest), "")
	}
	return api.ReleaseOf(known), nil
}

// fitting returns the newest release up to the default one that serves most of the objects.
func fitting(found []object) int {
	kinds := map[schema.GroupVersionKind]bool{}
	for i := range found {
		kinds[schema.FromAPIVersionAndKind(found[i].APIVersion, found[i].Kind)] = true
	}
	best, most := 0, -1
	for minor := api.DefaultMinor; minor >= api.OldestMinor; minor-- {
		served := 0
		for kind := range kinds { // any order: they are counted
			if api.ReleaseOf(minor).Mapping(kind) != nil {
				served++
			}
		}
		if served > most {
			best, most = minor, served
		}
	}
	return best
}

// findMachines takes the Nodes as machines. A node that only pods name is there, too.
func (d *Dump) findMachines(notes *notes) {
	d.nodes = each[*corev1.Node](d.stored)
	d.inferNodes(notes)
	if d.external {
		notes.add("etcd does not run on nodes. The copy has three machines for it, and loses none of them", "")
	}
	d.managed = !slices.ContainsFunc(d.nodes, isMaster)
	if d.managed && len(d.nodes) > 0 {
		notes.add("no node runs the control plane, so your provider does. The copy has three machines for it, and loses "+
			"none of them", "")
	}
}

// isMaster reports whether a control plane runs on a node.
func isMaster(node *corev1.Node) bool {
	for _, role := range []string{"control-plane", "master", "controlplane"} {
		if _, ok := node.Labels["node-role.kubernetes.io/"+role]; ok {
			return true
		}
	}
	return false
}

// ZoneOf returns the zone of a node, "" if it has none.
func ZoneOf(node *corev1.Node) string {
	if zone := node.Labels[corev1.LabelTopologyZone]; zone != "" {
		return zone
	}
	return node.Labels[corev1.LabelFailureDomainBetaZone]
}

// maxMasters is how many members of etcd a simulated cluster has at most.
const maxMasters = 9

// Check reports whether a cluster can be made of the files, as Fill does.
func (d *Dump) Check() error { return d.Fill(&spec.Cluster{}) }

// Nodes returns how many nodes there are.
func (d *Dump) Nodes() int { return len(d.nodes) }

// NeedsMachines reports whether the files are an etcd snapshot without Nodes. Any machines can have that state.
func (d *Dump) NeedsMachines() bool { return d.snapshot && len(d.nodes) == 0 }

// FillState says what the cluster's etcd holds, and which release it runs.
func (d *Dump) FillState(s *spec.Cluster) { s.Kubernetes, s.Restored = d.release.Name(), d.restored }

// Fill says what the cluster is made of. Errors: it has no machines, or more than can be simulated.
func (d *Dump) Fill(s *spec.Cluster) error {
	if d.NeedsMachines() {
		return errors.New("the etcd snapshot has no Nodes, and no pod that has one")
	}
	if len(d.nodes) == 0 {
		return fmt.Errorf("no Node is in the files, and no pod that has one; want the output of kubectl get " +
			"nodes,pods,deployments,replicasets,statefulsets,daemonsets -A -o yaml")
	}
	d.FillState(s)
	s.Install, s.Topology = spec.Kubeadm, spec.Stacked
	s.Placed, s.Workers = map[spec.Role][]spec.Place{}, nil
	var masters []spec.Place
	for _, node := range d.nodes {
		if strings.EqualFold(node.Name, spec.Admin) || node.Name == spec.BalancerName {
			return fmt.Errorf("a node is called %s; that is the name of a machine that every simulated cluster has", node.Name)
		}
		if isMaster(node) {
			masters = append(masters, spec.Place{Name: node.Name, Zone: ZoneOf(node)})
			continue
		}
		s.Workers = append(s.Workers, spec.Worker{Name: node.Name, Zone: ZoneOf(node)})
	}
	if d.managed {
		s.Install = spec.Systemd
		if d.Webhooks != nil { // the provider's machines have no kube-proxy
			flags := map[string][]spec.Flag{}
			maps.Copy(flags, s.Flags)
			flags["kube-apiserver"] = append(slices.Clone(flags["kube-apiserver"]),
				spec.Flag{Name: "enable-aggregator-routing", Value: "true"})
			s.Flags = flags
		}
		for i := 1; i <= 3; i++ {
			masters = append(masters, spec.Place{Name: fmt.Sprintf("managed-%d", i)})
		}
	}
	if len(masters) > maxMasters {
		return fmt.Errorf("%d nodes have the role of the control plane, want at most %d", len(masters), maxMasters)
	}
	s.ControlPlanes, s.Placed[spec.RoleControlPlane] = len(masters), masters
	switch {
	case d.external:
		s.Topology, s.Etcd = spec.External, 3
	case len(masters) == 1:
		s.Topology = spec.Single
	}
	return nil
}

// Managed reports whether the control plane is not part of the files.
func (d *Dump) Managed() bool { return d.managed }

package story

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// DescribeCluster summarizes a cluster spec, as in "v1.36, 3 stacked control plane nodes, 4 workers in zones a b c".
func DescribeCluster(c *spec.ClusterSpec) string {
	release := c.KubernetesVersion
	if r, err := api.ParseRelease(release); err == nil && r.Patch != 0 { // show the full version: v1.28 stands for v1.28.5
		release = r.Version()
	}
	parts := []string{release, describeMachines(c)}
	if c.InstallMethod == spec.InstallSystemd && !c.HasManagedControlPlane() {
		parts = append(parts, "systemd")
	}
	if c.BackgroundEtcdLoad.NodeCount > 0 {
		parts = append(parts, "with the load of "+FormatCountWithNoun(c.BackgroundEtcdLoad.NodeCount, "node"))
	}
	if c.BackgroundEtcdLoad.ExtraWritesPerSecond > 0 {
		parts = append(parts, FormatCountWithNoun(c.BackgroundEtcdLoad.ExtraWritesPerSecond, "extra write")+" per second")
	}
	return strings.Join(parts, ", ")
}

// describeMachines counts the machines of a cluster by their roles, each machine once, and names their zones.
func describeMachines(c *spec.ClusterSpec) string {
	planes, workers := c.ControlPlanes(), c.Workers()
	hasAnotherRole := func(m spec.Machine) bool { return m.MainRole() != spec.RoleWorker }
	if c.Topology() == spec.TopologyMixed || slices.ContainsFunc(workers, hasAnotherRole) {
		return describeMixedMachines(c)
	}
	text := FormatCountWithNoun(len(planes), "control plane node")
	switch {
	case c.HasManagedControlPlane():
		text = "managed control plane (assumed not to fail)"
	case c.Topology() == spec.TopologyExternal:
		text += ", " + FormatCountWithNoun(len(c.EtcdMembers()), "etcd machine")
	case c.Topology() == spec.TopologyStacked:
		text = FormatCountWithNoun(len(planes), "stacked control plane node")
	}
	return text + ", " + FormatCountWithNoun(len(workers), "worker") + describeZones(zonesInUse(c))
}

// zonesInUse returns the zones that have a machine. Those that the cluster lists come first, in their order. It returns nil for a copy of a
// real cluster, whose summary names no zones.
func zonesInUse(c *spec.ClusterSpec) []string {
	if c.RestoredState != nil {
		return nil
	}
	var used []string
	for _, m := range c.Machines() {
		if m.Zone != "" && !m.Managed && !slices.Contains(used, m.Zone) {
			used = append(used, m.Zone)
		}
	}
	listed := filter(c.Zones, func(zone string) bool { return slices.Contains(used, zone) })
	return append(listed, filter(used, func(zone string) bool { return !slices.Contains(listed, zone) })...)
}

// describeMixedMachines is like describeMachines, for a cluster whose machines have unusual combinations of roles, such as a worker that
// also runs etcd.
func describeMixedMachines(c *spec.ClusterSpec) string {
	var kinds, zones []string
	counts := map[string]int{}
	for _, m := range c.Machines() {
		kind := machineKind(m)
		if kind == "" {
			continue
		}
		if counts[kind] == 0 {
			kinds = append(kinds, kind)
		}
		counts[kind]++
		if m.Zone != "" {
			zones = append(zones, m.Zone)
		}
	}
	var parts []string
	for _, kind := range kinds {
		parts = append(parts, fmt.Sprintf("%d %s", counts[kind], InflectForCount(counts[kind], kind)))
	}
	slices.Sort(zones)
	text := strings.Join(parts, ", ")
	if len(parts) > 1 && len(zones) > 0 {
		text += "," // the comma shows that "in zones ..." applies to all machines, not only to the last kind listed
	}
	return text + describeZones(slices.Compact(zones))
}

// machineKind returns the noun for a machine's combination of roles, as a pattern for InflectForCount. It returns "" for
// a load balancer and for the administrator's workstation.
func machineKind(m spec.Machine) string {
	plane := m.HasRole(spec.RoleControlPlane)
	etcd := m.HasRole(spec.RoleEtcd)
	worker := m.HasRole(spec.RoleWorker)
	switch {
	case plane && etcd && worker:
		return "all-in-one {node|nodes}"
	case plane && etcd:
		return "control plane {node|nodes} with etcd"
	case plane && worker:
		return "control plane {node|nodes} with pods"
	case plane:
		return "control plane {node|nodes}"
	case etcd && worker:
		return "{worker|workers} with etcd"
	case etcd:
		return "etcd {machine|machines}"
	case worker:
		return "{worker|workers}"
	}
	return ""
}

// describeZones returns a phrase such as " in zones a b c", or "" if there are no zones.
func describeZones(zones []string) string {
	if len(zones) == 0 {
		return ""
	}
	return InflectForCount(len(zones), " in {zone|zones} ") + strings.Join(zones, " ")
}

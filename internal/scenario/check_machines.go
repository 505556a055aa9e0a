package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario/source"
	"ksim/sim/api/quantity"
	apivalidation "ksim/sim/api/validation"
	"ksim/sim/cluster/spec"
)

// This file builds ClusterSpec.Servers, either from the list "machines" or from the shorthands "topology",
// "controlPlanes", "etcd" and "workers".

// machineShorthandKeys returns the keys of the cluster section that "machines" replaces.
func machineShorthandKeys() []string { return []string{"topology", "controlPlanes", "etcd", "workers"} }

// keysReplacedByProvider returns the keys of the cluster section that are not allowed with a managed control plane.
func keysReplacedByProvider() []string {
	return []string{"topology", "controlPlanes", "etcd", "loadBalancer", "install"}
}

// listsMachines reports whether the cluster section has the key "machines".
func (c *validator) listsMachines() bool { return c.NodeOf(&c.Cluster.Machines) != nil }

// checkMachines validates the machines of a cluster that is not copied from a dump, and stores them in the cluster spec.
func (c *validator) checkMachines(in *ClusterSection, s *spec.ClusterSpec) {
	c.checkZones(in)
	c.checkZoneSpellings(in)
	if in.Managed {
		c.rejectClusterKeys(keysReplacedByProvider(), "the provider of a managed control plane decides that; leave it out, or leave out managed")
		s.InstallMethod = spec.InstallSystemd
		s.Servers = spec.ManagedControlPlane()
	}
	if c.listsMachines() {
		c.rejectClusterKeys(machineShorthandKeys(), "machines already lists all machines with their roles; leave out one of the two")
		c.checkMachineList(in, s)
		return
	}
	var groups [][]spec.Machine
	if !in.Managed {
		groups = c.checkTopology(in)
	}
	groups = append(groups, c.checkWorkers(in))
	s.Servers = append(s.Servers, c.mergeMachineGroups(in, groups)...)
	c.warnAboutZoneLabels(in.Workers.List, s.Servers)
}

// warnAboutZoneLabels warns about each worker whose zone label differs from the zone of its machine.
func (c *validator) warnAboutZoneLabels(workers []Worker, machines []spec.Machine) {
	zones := map[string]string{} // by machine
	for _, m := range machines {
		zones[m.Name] = m.Zone
	}
	for i := range workers {
		entry := &workers[i]
		if label, isSet := entry.Labels[corev1.LabelTopologyZone]; isSet && string(label) != zones[entry.Name] {
			c.warn(&entry.Labels, 0, "labels: %s only labels the Node, so a failure of zone %s spares %s; write  zone: %[2]s  instead",
				corev1.LabelTopologyZone, label, entry.Name)
		}
	}
}

// rejectClusterKeys reports an error for each of the given keys that the cluster section sets. Keys that come from a named topology share
// one file position, so only the first of them is reported.
func (c *validator) rejectClusterKeys(keys []string, why string) {
	reported := map[[2]int]bool{}
	for _, key := range keys {
		place := c.NodeOf(&c.Cluster).Key(key)
		if place == nil || reported[[2]int{place.Line, place.Column}] {
			continue
		}
		reported[[2]int{place.Line, place.Column}] = true
		c.Problems.AddAt(place, "%s: %s", key, why)
	}
}

func (c *validator) checkZones(in *ClusterSection) {
	seen := map[string]bool{}
	for i := range in.Zones {
		zone := &in.Zones[i]
		if problems := validation.IsValidLabelValue(*zone); *zone == "" || problems != nil {
			c.errorf(zone, "zones: %q may contain only letters, digits and dashes", *zone)
		}
		c.checkUnique(seen, zone, "zone")
	}
}

// checkZoneSpellings rejects zones whose names differ only in case or punctuation. A machine may be in a zone that "zones" does not list,
// as a witness is, so such a typo would add a zone and make the cluster look more resilient than it is.
func (c *validator) checkZoneSpellings(in *ClusterSection) {
	var zones []*string
	for i := range in.Zones {
		zones = append(zones, &in.Zones[i])
	}
	if len(in.Zones) == 0 || !c.listsMachines() { // Otherwise checkMachineList rejects every zone that is not listed.
		for _, entry := range in.namedMachines() {
			zones = append(zones, entry.zone)
		}
	}
	if in.LoadBalancer != nil {
		for i := range in.LoadBalancer.Zones {
			zones = append(zones, &in.LoadBalancer.Zones[i])
		}
	}
	firstSpellings := map[string]string{} // by normalized name
	for _, zone := range zones {
		key := normalizeZoneName(*zone)
		firstSpellings[key] = cmp.Or(firstSpellings[key], *zone)
		if first := firstSpellings[key]; first != *zone {
			c.errorf(zone, "zone %q differs from zone %q only in case or punctuation; write %[2]s, or give it a name of its own", *zone, first)
		}
	}
}

// normalizeZoneName returns a name in lower case and without punctuation, except between digits, where it tells 1-11 from 11-1.
func normalizeZoneName(name string) string {
	var normalized strings.Builder
	isDigitAt := func(i int) bool { return i >= 0 && i < len(name) && unicode.IsDigit(rune(name[i])) }
	for i, r := range name {
		if !unicode.IsPunct(r) || isDigitAt(i-1) && isDigitAt(i+1) {
			normalized.WriteRune(unicode.ToLower(r))
		}
	}
	return normalized.String()
}

// checkMachineList validates the list "machines" and appends its machines to the cluster spec.
func (c *validator) checkMachineList(in *ClusterSection, s *spec.ClusterSpec) {
	seen := map[string]bool{}
	spread := 0 // how many machines have been assigned to a zone round-robin
	for i := range in.Machines {
		entry := &in.Machines[i]
		m := c.checkMachine(entry, s)
		c.checkMachineEntry(seen, &entry.Name, &entry.Zone)
		switch {
		case len(in.Zones) == 0:
		case m.Zone == "":
			m.Zone = in.Zones[spread%len(in.Zones)]
			spread++
		case !slices.Contains(in.Zones, m.Zone):
			c.errorf(&entry.Zone, "zone: no zone %q%s; zones lists: %s", m.Zone, source.SuggestClosestWord(m.Zone, in.Zones), joinOrNone(in.Zones))
		}
		if label, isSet := m.Node.Labels[corev1.LabelTopologyZone]; isSet && label != m.Zone {
			c.errorf(&entry.Labels, "labels: %s does not put the machine in a zone; write  zone: %s  instead", corev1.LabelTopologyZone, label)
		}
		s.Servers = append(s.Servers, m)
	}
	for _, role := range []spec.Role{spec.RoleControlPlane, spec.RoleEtcd} {
		if count := len(s.MachinesWithRole(role)); count < 1 || count > maxEtcdMembers {
			c.errorf(&in.Machines, "machines: %d have the role %s, want 1 to %d", count, role, maxEtcdMembers)
		}
	}
	if count := len(s.Workers()); count > maxWorkers {
		c.errorf(&in.Machines, "machines: %d have the role worker, want at most %d", count, maxWorkers)
	}
	if s.FirstControlPlane() == "" { // Add a placeholder control plane node, so that validation can continue.
		s.Servers = append(s.Servers, spec.NumberedMachines("cp", 1, nil, spec.RoleControlPlane)...)
	}
}

// checkMachine validates the roles and Node settings of one entry of "machines". checkMachineDisks adds its disk.
func (c *validator) checkMachine(in *Machine, s *spec.ClusterSpec) spec.Machine {
	m := spec.Machine{Name: in.Name, Zone: in.Zone, RunsKubelet: ptr.Deref(in.IsNode, false), Node: c.checkNodeSettings(&in.NodeSettings)}
	for i := range in.Roles {
		switch role := spec.Role(in.Roles[i]); {
		case role == "": // the decoder has already reported the invalid role
		case m.HasRole(role):
			c.errorf(&in.Roles[i], "roles: %s is listed twice", role)
		case c.Cluster.Managed && role != spec.RoleWorker:
			c.errorf(&in.Roles[i], "roles: with a managed control plane, the provider runs %s; allowed: worker", role)
		default:
			m.Roles = append(m.Roles, role)
		}
	}
	if c.NodeOf(&in.Roles) != nil && len(in.Roles) == 0 {
		c.errorf(&in.Roles, "roles: want at least one of %s", joinOrNone(machineRoles()))
	}
	if in.IsNode != nil && !*in.IsNode && s.IsNode(m) {
		c.errorf(in.IsNode, "node: a worker is always a Node, and so is a control plane node with  install: kubeadm")
	}
	if m.RunsKubelet && m.MainRole() == spec.RoleLoadBalancer {
		c.errorf(in.IsNode, "node: a load balancer is a Node only if it has another role, such as worker")
	}
	if len(m.Roles) > 0 && !s.IsNode(m) {
		for _, key := range []string{"cpu", "memory", "pods", "labels", "taints"} {
			if value := c.NodeOf(in).Get(key); value != nil {
				c.Problems.AddAt(value, "%s: %s is not a Node; add the role worker, or  node: true", key, m.Name)
			}
		}
	} else if taints := c.NodeOf(in).Get("taints"); taints != nil && len(in.Taints) == 0 && m.HasRole(spec.RoleControlPlane) &&
		!m.HasRole(spec.RoleWorker) {
		c.Problems.AddAt(taints, "taints: an empty list does not remove the taint of a control plane node; to run pods on %s, "+
			"add the role worker", m.Name)
	}
	return m
}

// checkMachineEntry validates the name and zone of one entry in a list of machines.
func (c *validator) checkMachineEntry(seen map[string]bool, name, zone *string) {
	c.checkUnique(seen, name, "machine")
	if problems := validation.IsDNS1123Label(*name); c.NodeOf(name) != nil && problems != nil {
		c.errorf(name, "name: %q is not a valid name for a machine: %s", *name, problems[0])
	}
	if *zone != "" && validation.IsValidLabelValue(*zone) != nil {
		c.errorf(zone, "zone: %q may contain only letters, digits and dashes", *zone)
	}
}

// checkNodeSettings validates the capacity, labels and taints of a machine's Node.
func (c *validator) checkNodeSettings(in *NodeSettings) spec.NodeSettings {
	if in.MaxPods != nil && *in.MaxPods < 1 {
		c.errorf(in.MaxPods, "pods: %d, want 1 or more", *in.MaxPods)
	}
	if memory, err := quantity.Parse(string(in.Memory)); err == nil && memory.CmpInt64(1<<20) < 0 {
		c.warn(&in.Memory, 0, "memory: %s is less than 1Mi, so no pod fits; want a unit, as in 32Gi or 512Mi", in.Memory)
	}
	node := spec.NodeSettings{CPU: string(in.CPU), Memory: string(in.Memory), MaxPods: ptr.Deref(in.MaxPods, 0)}
	if len(in.Labels) > 0 {
		node.Labels = map[string]string{}
		for key, value := range in.Labels { // any order: the labels are copied into a map
			node.Labels[key] = string(value)
		}
		for _, e := range apivalidation.ValidateLabels(node.Labels, field.NewPath("labels")) {
			c.errorf(&in.Labels, "labels: %s", e.Detail)
		}
	}
	for _, t := range in.Taints {
		node.Taints = append(node.Taints, corev1.Taint{Key: t.Key, Value: t.Value, Effect: corev1.TaintEffect(t.Effect)})
	}
	return node
}

// checkTopology returns the machines that "topology", "controlPlanes" and "etcd" ask for: the control plane nodes, and
// the machines of an external etcd.
func (c *validator) checkTopology(in *ClusterSection) [][]spec.Machine {
	topology := spec.EtcdTopology(in.Topology)
	switch {
	case topology != "":
	case in.Etcd.IsSet:
		topology = spec.TopologyExternal
	case in.ControlPlanes.Count > 1:
		topology = spec.TopologyStacked
	default:
		topology = spec.TopologySingle
	}
	if topology == spec.TopologyExternal {
		return [][]spec.Machine{c.checkMachineGroup(&in.ControlPlanes, "controlPlanes", "cp", defaultHAReplicas, spec.RoleControlPlane),
			c.checkMachineGroup(&in.Etcd, "etcd", "etcd", defaultHAReplicas, spec.RoleEtcd)}
	}
	if in.Etcd.IsSet {
		c.errorf(&in.Etcd, "etcd: topology %s runs etcd on its control plane nodes; only external has separate etcd machines", topology)
	}
	count := defaultHAReplicas
	if topology == spec.TopologySingle {
		count = 1
	}
	planes := c.checkMachineGroup(&in.ControlPlanes, "controlPlanes", "cp", count, spec.RoleControlPlane, spec.RoleEtcd)
	if topology == spec.TopologySingle && len(planes) > 1 {
		c.errorf(&in.ControlPlanes, "controlPlanes: %d, topology single has 1; stacked and external have several", len(planes))
		planes = planes[:1]
	}
	return [][]spec.Machine{planes}
}

// checkMachineGroup returns the machines for the "controlPlanes" or "etcd" key. If the key gives a number rather than a list, their
// names are generated from prefix. count is the number of machines to use if the key is missing or invalid.
func (c *validator) checkMachineGroup(in *Machines, key, prefix string, count int, roles ...spec.Role) []spec.Machine {
	switch {
	case !in.IsSet:
	case in.Count < 1 || in.Count > maxEtcdMembers:
		c.errorf(in, "%s: %d, want 1 to %d", key, in.Count, maxEtcdMembers)
	default:
		count = in.Count
	}
	all := spec.NumberedMachines(prefix, count, c.Cluster.Zones, roles...)
	seen := map[string]bool{}
	for i := range min(len(in.List), count) {
		entry := &in.List[i]
		c.checkMachineEntry(seen, &entry.Name, &entry.Zone)
		all[i].Name = entry.Name
		all[i].Zone = cmp.Or(entry.Zone, all[i].Zone)
	}
	return all
}

// checkWorkers validates the "workers" key and returns the machines that it defines.
func (c *validator) checkWorkers(in *ClusterSection) []spec.Machine {
	switch list := in.Workers.List; {
	case !in.Workers.IsSet:
		return spec.NumberedMachines("worker", defaultWorkers, in.Zones, spec.RoleWorker)
	case len(list) > maxWorkers:
		c.errorf(&in.Workers, "workers: %d, want 0 to %d", len(list), maxWorkers)
		return nil
	}
	all := spec.NumberedMachines("worker", in.Workers.Count+len(in.Workers.List), in.Zones, spec.RoleWorker)
	seen := map[string]bool{}
	for i := range in.Workers.List {
		entry := &in.Workers.List[i]
		c.checkMachineEntry(seen, &entry.Name, &entry.Zone)
		all[i].Name = entry.Name
		all[i].Zone = cmp.Or(entry.Zone, all[i].Zone)
		all[i].Node = c.checkNodeSettings(&entry.NodeSettings)
	}
	return all
}

// mergeMachineGroups joins the control plane nodes, etcd machines and workers. A name that is in several groups is one machine with
// the roles of all of them. Its zone is the one that an entry names, or else the one from its first group.
func (c *validator) mergeMachineGroups(in *ClusterSection, groups [][]spec.Machine) []spec.Machine {
	namedZones := map[string]string{}
	for _, entry := range in.namedMachines() {
		switch earlier := namedZones[*entry.name]; {
		case earlier == "":
			namedZones[*entry.name] = *entry.zone
		case *entry.zone != "" && *entry.zone != earlier:
			c.errorf(entry.zone, "zone: %s is already in zone %s; a name in several lists is one machine with several roles", *entry.name, earlier)
		}
	}
	var all []spec.Machine
	indexByName := map[string]int{}
	for _, m := range slices.Concat(groups...) {
		i, known := indexByName[m.Name]
		if !known {
			m.Zone = cmp.Or(namedZones[m.Name], m.Zone)
			indexByName[m.Name] = len(all)
			all = append(all, m)
			continue
		}
		all[i].Roles = append(all[i].Roles, m.Roles...)
		all[i].Node = m.Node // Overwriting is safe: only workers have Node settings, and they are merged last.
	}
	return all
}

// namedMachine points to the name and zone of an entry in one of the lists of machines.
type namedMachine struct{ name, zone *string }

// namedMachines returns the entries of all lists of machines.
func (in *ClusterSection) namedMachines() []namedMachine {
	var all []namedMachine
	for _, list := range [][]MachineEntry{in.ControlPlanes.List, in.Etcd.List} {
		for i := range list {
			all = append(all, namedMachine{&list[i].Name, &list[i].Zone})
		}
	}
	for i := range in.Workers.List {
		all = append(all, namedMachine{&in.Workers.List[i].Name, &in.Workers.List[i].Zone})
	}
	for i := range in.Machines {
		all = append(all, namedMachine{&in.Machines[i].Name, &in.Machines[i].Zone})
	}
	return all
}

// checkReservedNames rejects machines that are named like a machine or an address that ksim adds to the cluster.
func (c *validator) checkReservedNames(in *ClusterSection, s *spec.ClusterSpec) {
	owners := map[string]string{spec.AdminMachineName: "the administrator's workstation"}
	if s.HasVirtualIP() || s.LoadBalancerKind() == spec.BalancerDNS || s.LoadBalancerKind().IsCloud() {
		owners[spec.VirtualIPHostName] = "the address of the API"
	}
	for _, m := range s.Machines() {
		switch {
		case m.Managed:
			owners[m.Name] = "a machine of the provider"
		case m.HasRole(spec.RoleLoadBalancer) && s.LoadBalancer != nil && s.LoadBalancer.Placement == spec.BalancerOnDedicatedMachines:
			owners[m.Name] = "the load balancer"
		}
	}
	for _, entry := range in.namedMachines() {
		if owner := owners[*entry.name]; owner != "" {
			c.errorf(entry.name, "machine %q: the name is already in use by %s; names must be unique", *entry.name, owner)
		}
	}
}

// checkMachineDisks validates the disks of the entries of "machines" and stores them in the cluster spec. A disk that
// gives only a p99 has the median of the cluster's disks.
func (c *validator) checkMachineDisks(in *ClusterSection, s *spec.ClusterSpec) {
	for _, entry := range in.Machines {
		i := slices.IndexFunc(s.Servers, func(m spec.Machine) bool { return m.Name == entry.Name })
		if entry.Disk == nil || *entry.Disk == (Disk{}) || i < 0 {
			continue
		}
		disk := c.checkDisk(entry.Disk, s.FsyncLatency)
		s.Servers[i].Disk = &disk
		if !s.Servers[i].HasRole(spec.RoleEtcd) {
			c.warnAt(c.NodeOf(entry.Disk), "disk: %s has no etcd member, and a slow disk delays no other component in ksim", entry.Name)
		}
	}
	hasOwnFsync := func(m spec.Machine) bool {
		return slices.ContainsFunc(in.Machines, func(entry Machine) bool {
			return entry.Name == m.Name && entry.Disk != nil && entry.Disk.Fsync.P50 != nil
		})
	}
	usesClusterDisk := slices.ContainsFunc(s.EtcdMembers(), func(m spec.Machine) bool { return !hasOwnFsync(m) })
	if fsync := in.Disk.Fsync.P50; fsync != nil && !usesClusterDisk {
		c.warn(fsync, 0, "fsync: it has no effect on etcd, because each member's machine sets its own disk.fsync")
	}
}

// checkLinks validates network.links and stores them in the cluster spec.
func (c *validator) checkLinks(in *Network, s *spec.ClusterSpec) {
	var zones []string
	for _, m := range s.Machines() {
		if m.Zone != "" && !slices.Contains(zones, m.Zone) {
			zones = append(zones, m.Zone)
		}
	}
	for i := range in.Links {
		entry := &in.Links[i]
		if c.NodeOf(&entry.Between) == nil || c.NodeOf(&entry.Latency) == nil { // the decoder has already reported the incomplete entry
			continue
		}
		missing := slices.IndexFunc(entry.Between, func(zone string) bool { return !slices.Contains(zones, zone) })
		if c.linksPredateTopology && len(entry.Between) == 2 && missing >= 0 {
			c.Remarks = append(c.Remarks, fmt.Sprintf("The link between %s is left out, because no machine is in zone %s now.",
				strings.Join(entry.Between, " and "), entry.Between[missing]))
			continue
		}
		if problem := linkEndsProblem(entry.Between, zones, s.Network.Links); problem != "" {
			c.errorf(&entry.Between, "between: %s", problem)
			continue
		}
		if entry.Latency.P50 == nil {
			c.errorf(&entry.Latency, "latency: the median is missing; want a time such as 40ms, or {p50, p99}")
			continue
		}
		link := spec.Link{Between: [2]string(entry.Between)}
		link.Latency, link.LatencyP99 = c.checkDelay(&entry.Latency, "latency", 0, nil)
		s.Network.Links = append(s.Network.Links, link)
	}
}

// linkEndsProblem validates the two zones of a network link. It returns an error message, or "" if they are valid.
func linkEndsProblem(ends, zones []string, earlier []spec.Link) string {
	if len(ends) != 2 {
		return "want two zones, such as [a, b]"
	}
	for _, end := range ends {
		if !slices.Contains(zones, end) {
			return fmt.Sprintf("no machine is in zone %q%s; zones with machines: %s", end, source.SuggestClosestWord(end, zones), joinOrNone(zones))
		}
	}
	if ends[0] == ends[1] {
		return "want two different zones; network.latency applies within a zone"
	}
	if slices.ContainsFunc(earlier, func(l spec.Link) bool { return l.Connects(ends[0], ends[1]) }) {
		return fmt.Sprintf("the link between %s and %s is given twice; one entry applies to both directions", ends[0], ends[1])
	}
	return ""
}

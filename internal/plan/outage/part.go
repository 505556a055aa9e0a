package outage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// UnitKind classifies a FailureUnit.
type UnitKind string

// The kinds of units. Machines and zones are also simulated in combination with each other; all other kinds only alone.
const (
	KindMachine     UnitKind = "machine" // a machine loses power
	KindZone        UnitKind = "zone"    // all machines in a zone lose power at once
	KindDisk        UnitKind = "disk"    // a machine goes down and comes back with an empty disk
	KindLink        UnitKind = "link"    // two zones cannot reach each other
	KindProcess     UnitKind = "process" // a process hangs
	KindCommonCause UnitKind = "common"  // all machines with the same role lose power from a common cause
	KindUpgrade     UnitKind = "upgrade" // planned maintenance: Kubernetes is upgraded one machine at a time
	KindReboot      UnitKind = "reboot"  // planned maintenance: all machines are rebooted one at a time
	KindLatency     UnitKind = "timing"  // a run that measures request latency; not counted as downtime
	KindRestore     UnitKind = "restore" // a run that restores etcd from a backup; not counted as downtime
)

// FailureUnit is a piece of a topology that fails and is repaired as a whole, such as a machine, a zone or a disk.
type FailureUnit struct {
	Name     string // for example cp-1, zone/a, disk/cp-1, link/a-b or etcd@cp-1
	Kind     UnitKind
	Machines []string // the machines that the failure takes down; for a process, the machine that runs it

	target string // the target argument of the fault command
	// commands that inject and repair the fault; empty selects the scenario's default, a power cut
	fault, repair string
	params        []scenario.Param // scenario parameters, for kinds that have a dedicated scenario
}

// Rate returns how often the unit fails or, for planned maintenance, how often it is performed.
func (p *FailureUnit) Rate(r *availability.Rates) *availability.Rate {
	return map[UnitKind]*availability.Rate{KindMachine: &r.Machine, KindZone: &r.Zone, KindDisk: &r.Disk, KindLink: &r.Link,
		KindProcess: &r.Process, KindCommonCause: {PerYear: r.Machine.PerYear * availability.Number(r.Common), Repair: r.Machine.Repair},
		KindUpgrade: {PerYear: r.Upgrade.PerYear}, KindReboot: {PerYear: r.Reboot.PerYear}}[p.Kind]
}

// isCombinable reports whether the unit is also simulated in combination with other failures.
func (p *FailureUnit) isCombinable() bool { return p.Kind == KindMachine || p.Kind == KindZone }

// within reports whether the unit has machines and all of them are in the given list.
func (p *FailureUnit) within(machines []string) bool {
	missing := func(m string) bool { return !slices.Contains(machines, m) }
	return len(p.Machines) > 0 && !slices.ContainsFunc(p.Machines, missing)
}

// FailureUnits returns the pieces of a cluster that can fail: machines, zones, disks, links between zones, processes,
// and common-cause groups.
func FailureUnits(s *spec.ClusterSpec) []FailureUnit {
	var machines, zones, disks, links, processes []FailureUnit
	var names []string
	for _, m := range s.Machines() {
		if m.Role == spec.RoleAdmin {
			continue
		}
		on := []string{m.Name}
		machines = append(machines, FailureUnit{Name: m.Name, Kind: KindMachine, Machines: on, target: m.Name})
		disks = append(disks, FailureUnit{Name: "disk/" + m.Name, Kind: KindDisk, Machines: on, target: m.Name,
			fault: "fault crash $it; fault lose-disk $it"})
		for _, process := range s.ServerProcesses(m) {
			at := process + "@" + m.Name
			processes = append(processes, FailureUnit{Name: at, Kind: KindProcess, Machines: on, target: at,
				// no repair is needed: the pause ends when the scenario would repair the unit
				fault: "fault pause $it --for 7m", repair: "true"})
		}
		switch i := slices.Index(names, m.Zone); {
		case m.Zone == "":
		case i < 0:
			names = append(names, m.Zone)
			zone := "zone/" + m.Zone
			zones = append(zones, FailureUnit{Name: zone, Kind: KindZone, Machines: on, target: zone})
		default:
			zones[i].Machines = append(zones[i].Machines, m.Name)
		}
	}
	if len(zones) < 2 { // with fewer than two zones, a power cut takes down the whole cluster
		site := FailureUnit{Name: "the whole site", Kind: KindZone}
		for _, m := range machines {
			site.Machines = append(site.Machines, m.Name)
		}
		site.target = strings.Join(site.Machines, ",")
		zones = []FailureUnit{site}
	}
	for i := range zones {
		for j := range i {
			links = append(links, FailureUnit{Name: "link/" + names[j] + "-" + names[i], Kind: KindLink,
				fault: "fault partition zone/" + names[j] + " zone/" + names[i], repair: "fault heal"})
		}
	}
	return slices.Concat(machines, zones, disks, links, processes, commonCauseGroups(s))
}

// commonCauseGroups returns one unit for each group of two or more machines that have the same role.
func commonCauseGroups(s *spec.ClusterSpec) []FailureUnit {
	var all []FailureUnit
	for _, group := range []struct {
		role spec.Role
		name string
	}{{spec.RoleControlPlane, "all control plane nodes"}, {spec.RoleEtcd, "all etcd servers"},
		{spec.RoleWorker, "all workers"}, {spec.RoleLoadBalancer, "all load balancers"}} {
		if on := machinesWithRole(s, group.role); len(on) > 1 {
			all = append(all, FailureUnit{Name: group.name, Kind: KindCommonCause, Machines: on, target: strings.Join(on, ",")})
		}
	}
	return all
}

func machinesWithRole(s *spec.ClusterSpec, role spec.Role) []string {
	var names []string
	for _, m := range s.Machines() {
		if m.Role == role {
			names = append(names, m.Name)
		}
	}
	return names
}

// maintenanceUnits returns the planned maintenance: an upgrade and a round of reboots. Both start with the control
// plane nodes, followed by the workers. For clusters not installed with kubeadm, the upgrade procedure is unknown and
// is modeled as a reboot.
func maintenanceUnits(s *spec.ClusterSpec, takes time.Duration) []FailureUnit {
	nodes := append(machinesWithRole(s, spec.RoleControlPlane), machinesWithRole(s, spec.RoleWorker)...)
	all := slices.Concat(nodes, machinesWithRole(s, spec.RoleEtcd), machinesWithRole(s, spec.RoleLoadBalancer))
	reboot := []scenario.Param{{Name: "machines", Value: strings.Join(all, " ")}, {Name: "takes", Value: takes.String()}}
	upgrade := reboot
	if s.Install == spec.Kubeadm {
		upgrade = []scenario.Param{{Name: "machines", Value: strings.Join(nodes, " ")}, {Name: "work", Value: "upgrade"},
			{Name: "release", Value: nextRelease(s.Kubernetes)}}
	}
	return []FailureUnit{{Name: "the upgrade", Kind: KindUpgrade, Machines: nodes, params: upgrade},
		{Name: "the reboots", Kind: KindReboot, Machines: all, params: reboot}}
}

// nextRelease returns the next minor Kubernetes release, or the next patch release if the given one is the newest minor
// release that ksim supports.
func nextRelease(kubernetes string) string {
	release, err := api.ParseRelease(kubernetes)
	if err != nil {
		panic(err) // cannot fail: the version was validated during parsing
	}
	if release.Minor == api.NewestMinor {
		return fmt.Sprintf("1.%d.%d", release.Minor, release.Patch+1)
	}
	return fmt.Sprintf("1.%d.0", release.Minor+1)
}

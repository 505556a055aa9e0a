package outage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/recovery"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
)

// FailureUnitKind classifies a FailureUnit.
type FailureUnitKind string

// The kinds of units. Machines and zones are also simulated in combination with each other; all other kinds only alone.
const (
	KindMachine            FailureUnitKind = "machine" // a machine loses power
	KindZone               FailureUnitKind = "zone"    // all machines in a zone lose power at once
	KindDisk               FailureUnitKind = "disk"    // a machine goes down and comes back with an empty disk
	KindZoneLink           FailureUnitKind = "link"    // two zones cannot reach each other
	KindProcess            FailureUnitKind = "process" // a process hangs
	KindCommonCause        FailureUnitKind = "common"  // all machines with the same role lose power from a common cause
	KindUpgrade            FailureUnitKind = "upgrade" // planned maintenance: Kubernetes is upgraded one machine at a time
	KindReboot             FailureUnitKind = "reboot"  // planned maintenance: all machines are rebooted one at a time
	KindLatencyMeasurement FailureUnitKind = "timing"  // a run that measures request latency; not counted as downtime
	KindRestore            FailureUnitKind = "restore" // a run that restores etcd from a backup; not counted as downtime
)

// FailureUnit is a piece of a topology that fails and is repaired as a whole, such as a machine, a zone or a disk. The type also
// represents planned maintenance and the runs that measure latency or an etcd restore; see FailureUnitKind.
type FailureUnit struct {
	Name     string // for example cp-1, zone/a, disk/cp-1, link/a-b or etcd@cp-1
	Kind     FailureUnitKind
	Machines []string // the machines that the failure takes down; for a process, the machine that runs it

	faultTarget string // the target argument of the fault command
	// commands that inject and repair the fault; empty selects the scenario's default, a power cut
	faultCommand, repairCommand string
	params                      []scenario.Param // scenario parameters, for kinds that have a dedicated scenario
	estimatedLength             time.Duration    // for planned maintenance, a generous estimate of how long it takes
}

// Rate returns how often the unit fails or, for planned maintenance, how often it is performed. It returns nil for latency measurements
// and the restore.
func (u *FailureUnit) Rate(r *availability.Rates) *availability.FailureRate {
	switch u.Kind {
	case KindMachine:
		return &r.Machine
	case KindZone:
		return &r.Zone
	case KindDisk:
		return &r.Disk
	case KindZoneLink:
		return &r.ZoneLink
	case KindProcess:
		return &r.Process
	case KindCommonCause:
		perYear := r.Machine.PerYear * availability.NonNegativeNumber(r.CommonCauseFraction)
		return &availability.FailureRate{PerYear: perYear, RepairTime: r.Machine.RepairTime}
	case KindUpgrade:
		return &availability.FailureRate{PerYear: r.Upgrade.PerYear}
	case KindReboot:
		return &availability.FailureRate{PerYear: r.Reboot.PerYear}
	}
	return nil
}

// combinesWithOtherFailures reports whether the failure of u is also simulated together with other failures.
func (u *FailureUnit) combinesWithOtherFailures() bool {
	return u.Kind == KindMachine || u.Kind == KindZone
}

// isWithinMachines reports whether the unit has machines and all of them are in the given list.
func (u *FailureUnit) isWithinMachines(machines []string) bool {
	missing := func(m string) bool { return !slices.Contains(machines, m) }
	return len(u.Machines) > 0 && !slices.ContainsFunc(u.Machines, missing)
}

// FailureUnits returns the pieces of a cluster that can fail: machines, zones, disks, links between zones, processes,
// and common-cause groups. A provider's machines are assumed never to fail.
func FailureUnits(s *spec.ClusterSpec) []FailureUnit {
	observationTime := usualTimeAfterFailure + recovery.ClusterDelays(s).ExtraTime()
	var machines, zones, disks, links, processes []FailureUnit
	var names []string
	for _, m := range s.Machines() {
		if m.HasRole(spec.RoleAdmin) || m.Managed {
			continue
		}
		on := []string{m.Name}
		machines = append(machines, FailureUnit{Name: m.Name, Kind: KindMachine, Machines: on, faultTarget: m.Name})
		disks = append(disks, FailureUnit{Name: "disk/" + m.Name, Kind: KindDisk, Machines: on, faultTarget: m.Name,
			faultCommand: "fault crash $it; fault lose-disk $it"})
		for _, process := range s.ServerProcessNames(m) {
			at := process + "@" + m.Name
			processes = append(processes, FailureUnit{Name: at, Kind: KindProcess, Machines: on, faultTarget: at,
				// The repair command is a no-op, because the pause expires just when the scenario would repair the process.
				faultCommand: "fault pause $it --for " + scenario.FormatDuration(observationTime), repairCommand: "true"})
		}
		switch i := slices.Index(names, m.Zone); {
		case m.Zone == "":
		case i < 0:
			names = append(names, m.Zone)
			zone := "zone/" + m.Zone
			zones = append(zones, FailureUnit{Name: zone, Kind: KindZone, Machines: on, faultTarget: zone})
		default:
			zones[i].Machines = append(zones[i].Machines, m.Name)
		}
	}
	if len(zones) == 0 || len(zones) == 1 && hasOnlyOneSite(s) { // a power cut takes down the whole cluster
		site := FailureUnit{Name: wholeSiteName, Kind: KindZone}
		for _, m := range machines {
			site.Machines = append(site.Machines, m.Name)
		}
		site.faultTarget = strings.Join(site.Machines, ",")
		zones = []FailureUnit{site}
	}
	for i := range zones {
		for j := range i {
			links = append(links, FailureUnit{Name: linkName(names[j], names[i]), Kind: KindZoneLink,
				faultCommand: "fault partition zone/" + names[j] + " zone/" + names[i], repairCommand: "fault heal"})
		}
	}
	return slices.Concat(machines, zones, disks, links, processes, commonCauseGroups(s))
}

// commonCauseGroups returns one unit for each group of two or more machines that have the same main role. A machine
// with several roles is in one group only, so that its failure is not counted twice.
func commonCauseGroups(s *spec.ClusterSpec) []FailureUnit {
	var all []FailureUnit
	for _, group := range []struct {
		role spec.Role
		name string
	}{{spec.RoleControlPlane, "all control plane nodes"}, {spec.RoleEtcd, "all etcd servers"},
		{spec.RoleWorker, "all workers"}, {spec.RoleLoadBalancer, "all load balancers"}} {
		if on := machinesWithMainRole(s, group.role); len(on) > 1 {
			all = append(all, FailureUnit{Name: group.name, Kind: KindCommonCause, Machines: on, faultTarget: strings.Join(on, ",")})
		}
	}
	return all
}

// machinesWithMainRole returns the names of the machines with the given main role, excluding those that a cloud provider manages.
func machinesWithMainRole(s *spec.ClusterSpec, role spec.Role) []string {
	var names []string
	for _, m := range s.Machines() {
		if m.MainRole() == role && !m.Managed {
			names = append(names, m.Name)
		}
	}
	return names
}

// plannedMaintenanceUnits returns the planned maintenance: an upgrade and a round of reboots. Both start with the control
// plane nodes, followed by the workers. For clusters not installed with kubeadm, the upgrade procedure is unknown and
// is modeled as a reboot.
func plannedMaintenanceUnits(s *spec.ClusterSpec, takes time.Duration) []FailureUnit {
	var nodes, others []string
	for _, m := range s.Machines() {
		switch {
		case m.HasRole(spec.RoleAdmin) || m.Managed:
		case m.HasRole(spec.RoleControlPlane) || s.IsNode(m):
			nodes = append(nodes, m.Name)
		default:
			others = append(others, m.Name)
		}
	}
	all := slices.Concat(nodes, others)
	reboot := FailureUnit{Name: "the reboots", Kind: KindReboot, Machines: all,
		params:          []scenario.Param{{Name: "machines", Value: strings.Join(all, " ")}, {Name: "takes", Value: takes.String()}},
		estimatedLength: time.Duration(len(all)) * (takes + maintenanceTimePerMachine)}
	upgrade := FailureUnit{Name: "the upgrade", Kind: KindUpgrade, Machines: nodes, params: reboot.params,
		estimatedLength: reboot.estimatedLength}
	if s.InstallMethod == spec.InstallKubeadm {
		upgrade.params = []scenario.Param{{Name: "machines", Value: strings.Join(nodes, " ")}, {Name: "work", Value: "upgrade"},
			{Name: "release", Value: nextRelease(s.KubernetesVersion)}}
		upgrade.estimatedLength = time.Duration(len(nodes))*maintenanceTimePerMachine +
			time.Duration(len(s.ControlPlanes()))*controlPlaneUpgradeTime
	}
	return []FailureUnit{upgrade, reboot}
}

// Heuristics for the length of planned maintenance: about twice what the scenario "planned-work" takes.
const (
	maintenanceTimePerMachine = 2 * time.Minute // time for one machine's drain and pauses
	controlPlaneUpgradeTime   = 6 * time.Minute // extra time to upgrade each control plane node
)

// maxMaintenanceLength is the longest planned maintenance that can be simulated. It keeps the number of probe requests within
// scenario.MaxProbeRequests.
const maxMaintenanceLength = 60 * time.Hour

// durationParams returns the setting that lets planned maintenance run for longer than scenario.StepTimeLimit, if it may need to.
func (u *FailureUnit) durationParams() []scenario.Param {
	const margin = 15 * time.Minute // margin is added to the estimated length of the maintenance. A heuristic: it allows for a few retries.
	length := u.estimatedLength + margin
	if length <= scenario.StepTimeLimit {
		return nil
	}
	return []scenario.Param{{Name: "duration", Value: scenario.FormatDuration(length)}}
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

// wholeSiteName is the name of the FailureUnit that stands for all machines of a topology that has only one site.
const wholeSiteName = "the whole site"

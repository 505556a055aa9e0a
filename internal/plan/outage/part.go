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

// Kind is a kind of part.
type Kind string

// The kinds. Machines and zones also fail together with others; the rest fails alone.
const (
	Machine Kind = "machine" // loses power
	Zone    Kind = "zone"    // all its machines lose power at once
	Disk    Kind = "disk"    // its machine goes down, and comes back with an empty disk
	Link    Kind = "link"    // two zones cannot reach each other
	Process Kind = "process" // hangs
	Common  Kind = "common"  // all machines that do the same work lose power, by a common cause
	Upgrade Kind = "upgrade" // no failure: Kubernetes is upgraded, one machine after the other
	Reboot  Kind = "reboot"  // no failure: all machines reboot, one after the other
	Timing  Kind = "timing"  // no failure that counts: the times of requests are measured
	Restore Kind = "restore" // no failure that counts: etcd is restored from a backup
)

// Part is a part of a topology that fails as a whole, and is repaired.
type Part struct {
	Name     string // cp-1, zone/a, disk/cp-1, link/a-b, etcd@cp-1
	Kind     Kind
	Machines []string // those that it takes down; for a process, the one where it runs

	target        string           // of the fault
	fault, repair string           // in the scenario; "": its defaults, a power cut and its end
	set           []scenario.Param // of what has a scenario of its own
}

// Rate returns how often the part fails, or planned work is done.
func (p *Part) Rate(r *availability.Rates) *availability.Rate {
	return map[Kind]*availability.Rate{Machine: &r.Machine, Zone: &r.Zone, Disk: &r.Disk, Link: &r.Link,
		Process: &r.Process, Common: {PerYear: r.Machine.PerYear * availability.Number(r.Common), Repair: r.Machine.Repair},
		Upgrade: {PerYear: r.Upgrade.PerYear}, Reboot: {PerYear: r.Reboot.PerYear}}[p.Kind]
}

// combines reports whether the part is also tried together with others.
func (p *Part) combines() bool { return p.Kind == Machine || p.Kind == Zone }

// within reports whether all machines of the part are among these.
func (p *Part) within(machines []string) bool {
	missing := func(m string) bool { return !slices.Contains(machines, m) }
	return len(p.Machines) > 0 && !slices.ContainsFunc(p.Machines, missing)
}

// Parts returns the parts of a cluster that can fail: machines, zones, disks, links between zones, and processes.
func Parts(s *spec.Cluster) []Part {
	var machines, zones, disks, links, processes []Part
	var names []string
	for _, m := range s.Machines() {
		if m.Role == spec.RoleAdmin {
			continue
		}
		on := []string{m.Name}
		machines = append(machines, Part{Name: m.Name, Kind: Machine, Machines: on, target: m.Name})
		disks = append(disks, Part{Name: "disk/" + m.Name, Kind: Disk, Machines: on, target: m.Name,
			fault: "fault crash $it; fault lose-disk $it"})
		for _, process := range s.Serves(m) {
			at := process + "@" + m.Name
			processes = append(processes, Part{Name: at, Kind: Process, Machines: on, target: at,
				fault: "fault pause $it --for 7m", repair: "true"}) // it goes on when the scenario would repair it
		}
		switch i := slices.Index(names, m.Zone); {
		case m.Zone == "":
		case i < 0:
			names = append(names, m.Zone)
			zone := "zone/" + m.Zone
			zones = append(zones, Part{Name: zone, Kind: Zone, Machines: on, target: zone})
		default:
			zones[i].Machines = append(zones[i].Machines, m.Name)
		}
	}
	if len(zones) < 2 { // then a power cut takes the whole cluster
		site := Part{Name: "the whole site", Kind: Zone}
		for _, m := range machines {
			site.Machines = append(site.Machines, m.Name)
		}
		site.target = strings.Join(site.Machines, ",")
		zones = []Part{site}
	}
	for i := range zones {
		for j := range i {
			links = append(links, Part{Name: "link/" + names[j] + "-" + names[i], Kind: Link,
				fault: "fault partition zone/" + names[j] + " zone/" + names[i], repair: "fault heal"})
		}
	}
	return slices.Concat(machines, zones, disks, links, processes, commons(s))
}

// commons returns the groups of machines that do the same work.
func commons(s *spec.Cluster) []Part {
	var all []Part
	for _, group := range []struct {
		role spec.Role
		name string
	}{{spec.RoleControlPlane, "all control plane nodes"}, {spec.RoleEtcd, "all etcd servers"},
		{spec.RoleWorker, "all workers"}, {spec.RoleLoadBalancer, "all load balancers"}} {
		if on := withRole(s, group.role); len(on) > 1 {
			all = append(all, Part{Name: group.name, Kind: Common, Machines: on, target: strings.Join(on, ",")})
		}
	}
	return all
}

func withRole(s *spec.Cluster, role spec.Role) []string {
	var names []string
	for _, m := range s.Machines() {
		if m.Role == role {
			names = append(names, m.Name)
		}
	}
	return names
}

// works returns the planned work: nodes come first, the control plane before the workers. Where kubeadm has not
// installed Kubernetes, nothing is known about upgrades but that programs start again, as in a reboot.
func works(s *spec.Cluster, takes time.Duration) []Part {
	nodes := append(withRole(s, spec.RoleControlPlane), withRole(s, spec.RoleWorker)...)
	all := slices.Concat(nodes, withRole(s, spec.RoleEtcd), withRole(s, spec.RoleLoadBalancer))
	reboot := []scenario.Param{{Name: "machines", Value: strings.Join(all, " ")}, {Name: "takes", Value: takes.String()}}
	upgrade := reboot
	if s.Install == spec.Kubeadm {
		upgrade = []scenario.Param{{Name: "machines", Value: strings.Join(nodes, " ")}, {Name: "work", Value: "upgrade"},
			{Name: "release", Value: next(s.Kubernetes)}}
	}
	return []Part{{Name: "the upgrade", Kind: Upgrade, Machines: nodes, set: upgrade},
		{Name: "the reboots", Kind: Reboot, Machines: all, set: reboot}}
}

// next returns the release that follows: the next minor one, or a patch of the last one that is known.
func next(kubernetes string) string {
	release, err := api.ParseRelease(kubernetes)
	if err != nil {
		panic(err) // cannot fail: it was checked
	}
	if release.Minor == api.NewestMinor {
		return fmt.Sprintf("1.%d.%d", release.Minor, release.Patch+1)
	}
	return fmt.Sprintf("1.%d.0", release.Minor+1)
}

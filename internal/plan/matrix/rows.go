package matrix

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/cluster/spec"
)

// failure is one concrete failure to simulate, either for a row of the matrix or to test a cut set.
type failure struct {
	description          string   // such as "zone a and cp-2"
	fault                string   // the arguments of the fault command
	targets              []string // the machines and zones that fail; leaders and pods are moved onto them before the fault
	podTargets           []string // the machines and zones on which pods are placed before the fault; nil means targets
	machineInMaintenance string   // a machine that is drained and shut down before the fault, or ""
	equivalenceClass     string   // equal for equivalent failures within a row; only one of them is simulated
	// losesPods is true if the targets stay powered on, but their pods must count as lost regardless of their status in the API.
	losesPods bool
	// zoneAcrossLink is the zone that loses its link to the targets, or "".
	zoneAcrossLink string
	// isPause is true if the fault pauses a process. The study adds --for, so that the pause outlasts the run.
	isPause bool
}

// isPowerLoss reports whether the targets lose power, and nothing else happens.
func (f *failure) isPowerLoss() bool {
	return f.fault == crashFault(f.targets) && f.machineInMaintenance == ""
}

func crashFault(targets []string) string { return "crash " + strings.Join(targets, " ") }

// rowKind defines a row of the matrix.
type rowKind struct {
	id, label string
	// failuresToInject returns the failures that this row injects into a topology. If there are none, whyNone gives the reason.
	failuresToInject func(*topologyAnalysis) (cases []failure, whyNone string)
	// part is what fails, if the row is about exactly one part.
	part Part
	// singleFaultPhrase is set if the row is about a single fault other than the loss of a machine or zone. It is the phrase with which
	// the verdict names that fault, such as "a lost disk".
	singleFaultPhrase string
}

func (r rowKind) losesOneMachineOrZone() bool { return r.part == PartMachine || r.part == PartZone }

func rowKinds() []rowKind {
	return []rowKind{
		{id: "control-plane-node", label: "one control plane node", failuresToInject: lossOfOne(spec.RoleControlPlane), part: PartMachine},
		{id: "etcd-member", label: "one etcd member", failuresToInject: lossOfOne(spec.RoleEtcd), part: PartMachine},
		{id: "worker", label: "one worker", failuresToInject: lossOfOne(spec.RoleWorker), part: PartMachine},
		{id: "load-balancer", label: "one load balancer", failuresToInject: (*topologyAnalysis).lossOfBalancer, part: PartMachine},
		{id: "two-control-plane-nodes", label: "two control plane nodes or members", failuresToInject: (*topologyAnalysis).lossOfTwo},
		{id: "control-plane", label: "the whole control plane", failuresToInject: (*topologyAnalysis).lossOfControlPlane},
		{id: "zone", label: "the worst zone", failuresToInject: (*topologyAnalysis).lossOfZone, part: PartZone},
		{id: "zone-and-machine", label: "a zone and one more machine", failuresToInject: (*topologyAnalysis).lossOfZoneAndMachine},
		{id: "zone-cut-off", label: "a zone is cut off", failuresToInject: (*topologyAnalysis).isolationOfZone,
			singleFaultPhrase: "a zone that is cut off"},
		{id: "link", label: "the link between two zones", failuresToInject: (*topologyAnalysis).lossOfLink, part: PartLink,
			singleFaultPhrase: "a broken link between zones"},
		{id: "during-maintenance", label: "a node or member, while another is in maintenance",
			failuresToInject: (*topologyAnalysis).lossDuringMaintenance},
		{id: "disk", label: "the disk of an etcd member", failuresToInject: (*topologyAnalysis).lossOfDisk, part: PartDisk,
			singleFaultPhrase: "a lost disk"},
		{id: "hung-process", label: "etcd or a Kubernetes process hangs", failuresToInject: (*topologyAnalysis).hungComponent, part: PartProcess,
			singleFaultPhrase: "a hung process"},
		{id: "hung-load-balancer", label: "a load balancer process hangs", failuresToInject: (*topologyAnalysis).hungBalancer, part: PartProcess,
			singleFaultPhrase: "a hung load balancer"},
	}
}

// Reasons why a row does not apply.
const (
	skipReasonManaged    = "managed"
	skipReasonOnlyOne    = "has only one"
	skipReasonSingleZone = "has one site"
)

// Descriptions of the failures that hit all machines of a topology that has no zones.
const (
	onlySiteLostText   = "the only site"
	onlySiteCutOffText = onlySiteLostText + " is cut off"
)

// casesOf returns a row's failures, keeping only one from each class of equivalent failures. If there are none, whyNone says why the
// row does not apply.
func (a *topologyAnalysis) casesOf(row rowKind) (cases []failure, whyNone string) {
	all, whyNone := row.failuresToInject(a)
	seen := map[string]bool{}
	for _, f := range all {
		if !seen[f.equivalenceClass] {
			seen[f.equivalenceClass] = true
			cases = append(cases, f)
		}
	}
	return cases, whyNone
}

// powerLoss returns the failure in which the targets lose power at the same moment.
func (a *topologyAnalysis) powerLoss(targets ...string) failure {
	return failure{
		description:      joinWords(describeTargets(targets), "and"),
		fault:            crashFault(targets),
		targets:          targets,
		equivalenceClass: a.lossClass(a.machinesOf(targets...)),
	}
}

func (a *topologyAnalysis) lossOfEach(machines []spec.Machine) []failure {
	var all []failure
	for _, m := range machines {
		all = append(all, a.powerLoss(m.Name))
	}
	return all
}

func lossOfOne(role spec.Role) func(*topologyAnalysis) ([]failure, string) {
	return func(s *topologyAnalysis) ([]failure, string) {
		return s.lossOfEach(withRole(s.representativeMachines(Application, 1), role)), skipReasonManaged
	}
}

func (a *topologyAnalysis) lossOfBalancer() ([]failure, string) {
	return a.lossOfEach(filter(a.machines, a.spec.CanOwnAPIAddress)), a.whyNoBalancer()
}

func (a *topologyAnalysis) whyNoBalancer() string {
	switch kind := a.spec.LoadBalancerKind(); {
	case kind.IsCloud() || a.spec.HasManagedControlPlane():
		return skipReasonManaged
	case kind == spec.BalancerDNS:
		return "uses DNS"
	case kind == spec.BalancerPerNode:
		return "on each node"
	}
	return "has none"
}

func (a *topologyAnalysis) lossOfTwo() ([]failure, string) {
	machines := spec.Names(filter(a.machines, isControlPlaneOrMember))
	if len(machines) == 0 {
		return nil, skipReasonManaged
	}
	var all []failure
	for _, pair := range combinations(machines, 2) {
		all = append(all, a.powerLoss(pair...))
	}
	return all, skipReasonOnlyOne
}

func (a *topologyAnalysis) lossOfControlPlane() ([]failure, string) {
	machines := spec.Names(filter(a.machines, isControlPlaneOrMember))
	if len(machines) == 0 {
		return nil, skipReasonManaged
	}
	return []failure{a.powerLoss(machines...)}, ""
}

// lossOfZone returns a power loss for each zone. A topology without zones is treated as one site, which loses power as a whole.
func (a *topologyAnalysis) lossOfZone() ([]failure, string) {
	if len(a.zones) == 0 {
		site := a.powerLoss(spec.Names(a.machines)...)
		site.description = onlySiteLostText
		return []failure{site}, ""
	}
	var all []failure
	for _, zone := range a.zones {
		all = append(all, a.powerLoss(zone))
	}
	return all, ""
}

func (a *topologyAnalysis) lossOfZoneAndMachine() ([]failure, string) {
	var all []failure
	for _, zone := range a.zones {
		for _, m := range without(a.representativeMachines(Application, 1), a.machinesOf(zone)) {
			all = append(all, a.powerLoss(zone, m.Name))
		}
	}
	if len(all) == 0 { // there is no machine outside the lost zone
		return a.lossOfZone()
	}
	return all, ""
}

// isolationOfZone cuts a zone off from everything else, including the clients. Its machines still reach each other.
func (a *topologyAnalysis) isolationOfZone() ([]failure, string) {
	if len(a.zones) == 0 {
		site := spec.Names(a.machines)
		outside := spec.Names(without(a.spec.Machines(), a.machines))
		return []failure{{description: onlySiteCutOffText, fault: partitionFault(site, outside), targets: site, losesPods: true}}, ""
	}
	inNoZone := spec.Names(filter(a.spec.Machines(), func(m spec.Machine) bool { return m.Zone == "" }))
	var all []failure
	for i, zone := range a.zones {
		all = append(all, failure{
			description:      describeTarget(zone) + " is cut off",
			fault:            partitionFault([]string{zone}, slices.Concat(a.zones[:i], a.zones[i+1:], inNoZone)),
			targets:          []string{zone},
			losesPods:        true,
			equivalenceClass: a.nonPowerFaultClass(a.machinesOf(zone)),
		})
	}
	return all, ""
}

// lossOfLink returns two failures for the link between each pair of zones: one with the leaders in each of the two zones. Nodes in the
// zone without the leaders may lose access to the API, so the user's workloads get a further case with their pods in that zone.
func (a *topologyAnalysis) lossOfLink() ([]failure, string) {
	var all []failure
	for _, near := range a.zones {
		for _, far := range a.zones {
			if near == far {
				continue
			}
			f := failure{
				description:      fmt.Sprintf("the link between %s and %s", describeTarget(near), describeTarget(far)),
				fault:            partitionFault([]string{near}, []string{far}),
				targets:          []string{near},
				zoneAcrossLink:   far,
				equivalenceClass: a.nonPowerFaultClass(a.machinesOf(near)) + " to " + a.nonPowerFaultClass(a.machinesOf(far)),
			}
			all = append(all, f)
			if a.workloads != nil && slices.ContainsFunc(a.machinesOf(far), a.hostsApplication) {
				f.podTargets = []string{far}
				f.equivalenceClass += " with the pods"
				all = append(all, f)
			}
		}
	}
	return all, skipReasonSingleZone
}

func partitionFault(a, b []string) string {
	return "partition " + strings.Join(a, ",") + " " + strings.Join(b, ",")
}

// lossDuringMaintenance returns the failures in which one machine is lost while another is down for maintenance. It leaves out
// dedicated load balancers, which the row "one load balancer" already covers. The user's workloads get a further case with pods on both
// machines, because those that the drain has moved may not be ready yet when the others are lost.
func (a *topologyAnalysis) lossDuringMaintenance() ([]failure, string) {
	machines := filter(a.representativeMachines(Application, 2), func(m spec.Machine) bool { return m.MainRole() != spec.RoleLoadBalancer })
	var all []failure
	for _, lost := range machines {
		for _, maintained := range without(machines, []spec.Machine{lost}) {
			f := a.powerLoss(lost.Name)
			f.description += ", while " + maintained.Name + " is in maintenance"
			f.machineInMaintenance = maintained.Name
			f.equivalenceClass += " after " + a.lossClass([]spec.Machine{lost, maintained})
			all = append(all, f)
			if a.workloads != nil && a.hostsApplication(maintained) {
				f.podTargets = []string{lost.Name, maintained.Name}
				f.equivalenceClass += " with the pods"
				all = append(all, f)
			}
		}
	}
	return all, skipReasonOnlyOne
}

func (a *topologyAnalysis) lossOfDisk() ([]failure, string) {
	all := a.lossOfEach(withRole(a.machines, spec.RoleEtcd))
	for i := range all {
		all[i].description = "the disk of " + all[i].targets[0]
		all[i].fault = "lose-disk " + all[i].targets[0]
		all[i].losesPods = true // the machine boots with an empty disk
	}
	return all, skipReasonManaged
}

func (a *topologyAnalysis) hungComponent() ([]failure, string) {
	return a.processHangs(func(m spec.Machine) []string {
		return slices.DeleteFunc(a.spec.ServerProcessNames(m), func(process string) bool {
			return slices.Contains(a.spec.BalancerProcesses(m), process)
		})
	}), skipReasonManaged
}

func (a *topologyAnalysis) hungBalancer() ([]failure, string) {
	return a.processHangs(a.spec.BalancerProcesses), a.whyNoBalancer()
}

// processHangs returns the failures in which one process hangs for the rest of the run. processesOf lists the processes to try on a
// machine.
func (a *topologyAnalysis) processHangs(processesOf func(spec.Machine) []string) []failure {
	var all []failure
	for _, m := range a.representativeMachines(Application, 1) {
		for _, process := range processesOf(m) {
			all = append(all, failure{
				description:      process + " hangs on " + m.Name,
				fault:            "pause " + process + "@" + m.Name,
				isPause:          true,
				targets:          []string{m.Name},
				equivalenceClass: process + " " + a.nonPowerFaultClass([]spec.Machine{m}),
			})
		}
	}
	return all
}

// combinations returns all ways to choose n of the items. Each combination keeps the items' original order.
func combinations(items []string, n int) [][]string {
	if n == 0 {
		return [][]string{nil}
	}
	var all [][]string
	for i, first := range items {
		for _, rest := range combinations(items[i+1:], n-1) {
			all = append(all, append([]string{first}, rest...))
		}
	}
	return all
}

// describeTarget turns zone/a into "zone a".
func describeTarget(target string) string { return strings.Replace(target, zonePrefix, "zone ", 1) }

func describeTargets(targets []string) []string {
	var all []string
	for _, target := range targets {
		all = append(all, describeTarget(target))
	}
	return all
}

// joinWords makes an English list, such as "a, b or c".
func joinWords(words []string, conjunction string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " " + conjunction + " " + words[len(words)-1]
}

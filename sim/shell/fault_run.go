package shell

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/raft"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// runFault implements the fault command. If it fails for one target, it still processes the others and then exits with
// status 1.
func runFault(c *programCall) int {
	grant := c.Env.Grant
	verbs := grantedFaultVerbs(grant)
	if len(verbs) == 0 {
		c.Failf(program.ExitNotFound, "bash: fault: command not found")
		c.PrintAdvice(program.Advice{Reason: "only a scenario's steps and your prompt have fault; containers and units do not"})
		return program.ExitNotFound
	}
	if len(c.Args) == 2 && (c.Args[1] == "--help" || c.Args[1] == "help") {
		c.Printf("%s", grantedFaultVerbsHelp(grant))
		return 0
	}
	p, issue := parseFault(c.Args)
	if issue != nil {
		return c.Failf(program.ExitUsage, "%s", issue.Message)
	}
	cluster := admin.ClusterOf(c.Env)
	if !slices.Contains(verbs, p.kind.name) {
		return c.Failf(program.ExitUsage, "fault %s: not allowed here; allowed: %s", p.kind.name, strings.Join(verbs, ", "))
	}
	for _, t := range p.allTargets() {
		if isDynamicFaultTarget(t) && !grant.Allows(program.CapReadSimulatorState) {
			return c.Failf(program.ExitUsage, "fault %s: %s is not allowed here; name the machine", p.kind.name, t)
		}
		if message := checkTarget(p.kind, t, cluster.Spec()); message != "" {
			return c.Failf(program.ExitUsage, "fault %s: %s", p.kind.name, message)
		}
	}
	forgetRecoveredVictims(cluster)
	p.verifyLeaseHolders = c.Env.Policy().VerifyLeaseHolders
	status := 0
	for _, err := range p.inject(cluster) {
		if err != nil {
			status = c.Failf(1, "fault %s: %v", p.kind.name, err)
		}
	}
	if p.kind.isRepair && grant.Allows(program.CapReadSimulatorState) { // In a drill, the advice could give away the root cause.
		c.PrintAdvice(p.adviseOnRemainingFault(cluster))
	}
	return status
}

// adviseOnRemainingFault returns advice about the first pause or hanging fsync that still affects a target after "fault start" or "fault
// heal".
func (p *parsedFault) adviseOnRemainingFault(cluster Cluster) program.Advice {
	// A heuristic: a shorter fsync gets no advice, because scenarios use those on purpose for a stall that ends by itself.
	const longestExpectedSync = 30 * time.Second
	machines, _ := p.resolveTargetsToMachines(cluster, p.targets) // The caller has reported any error.
	if len(p.targets) == 0 {
		machines = spec.Names(cluster.Spec().Machines())
	}
	for _, name := range machines {
		if busy := cluster.Machine(name).Disk().BusyFor(); busy > longestExpectedSync {
			return program.Advice{
				Reason:  fmt.Sprintf("an fsync that has begun on %s takes %s more, unless the machine loses power", name, busy.Round(time.Second)),
				Command: fmt.Sprintf("fault crash %s; fault start %[1]s", name),
			}
		}
		for _, fault := range cluster.Machine(name).LocalFaults() {
			target := name
			if fault.Kind == hardware.FaultProcessPaused && slices.Contains(killableComponents[:], fault.Process) {
				target = fault.Process + "@" + name
			} else if fault.Kind != hardware.FaultMachinePaused {
				continue
			}
			return program.Advice{
				Reason:  fmt.Sprintf("fault %s does not end the pause of %s, but a shorter pause replaces it", p.kind.name, target),
				Command: "fault pause " + target + " --for 0s",
			}
		}
	}
	return program.Advice{}
}

// inject resolves the targets and causes the fault. It returns the result of each attempt, which is nil on success.
func (p *parsedFault) inject(cluster Cluster) []error {
	var target faultTarget
	switch p.kind.targetSyntax {
	case targetTwoMachineGroups:
		a, errA := p.resolveTargetsToMachines(cluster, p.machineGroups[0])
		b, errB := p.resolveTargetsToMachines(cluster, p.machineGroups[1])
		if errA != nil || errB != nil {
			return []error{errA, errB}
		}
		if both := slices.IndexFunc(a, func(m string) bool { return slices.Contains(b, m) }); both >= 0 {
			return []error{fmt.Errorf("%s is in both groups", a[both])}
		}
		target.groups = [2][]string{a, b}
	case targetMachinePair, targetOptionalMachines:
		machines, err := p.resolveTargetsToMachines(cluster, p.targets)
		if err != nil {
			return []error{err}
		}
		if p.kind.targetSyntax == targetMachinePair && len(machines) != 2 {
			return []error{fmt.Errorf("%s are %d machines, want 2", program.JoinArgs(p.targets), len(machines))}
		}
		target.machines = machines
	default:
		var results []error
		done := map[string]bool{}
		for _, name := range p.targets {
			results = append(results, p.injectInto(cluster, name, done))
		}
		return results
	}
	return []error{p.kind.inject(cluster.Faults(), target, p.options)}
}

// injectInto causes the fault on the pod, or on every machine, that one target names. done holds the machines and processes that
// earlier targets of the command have named. injectInto skips those, so that targets may overlap, and adds its own.
func (p *parsedFault) injectInto(cluster Cluster, name string, done map[string]bool) error {
	if pod, isPod := strings.CutPrefix(name, "pod/"); isPod {
		return p.kind.inject(cluster.Faults(), faultTarget{pod: pod}, p.options)
	}
	component, place, ok := strings.Cut(name, "@")
	if !ok {
		component, place = "", name
	}
	machines, err := p.resolve(cluster, place)
	if err != nil {
		return err
	}
	var failures []string
	for _, machine := range machines {
		if done[component+"@"+machine] {
			continue
		}
		done[component+"@"+machine] = true
		if p.kind.targetSyntax == targetEtcdMembers && raft.FindDatabase(cluster.Machine(machine)) == "" {
			failures = append(failures, machine+" has no database file of etcd")
			continue
		}
		if err := p.kind.inject(cluster.Faults(), faultTarget{machine: machine, component: component}, p.options); err != nil {
			failures = append(failures, err.Error())
		}
	}
	if failures != nil {
		return errors.New(strings.Join(failures, "; "))
	}
	return nil
}

// resolveTargetsToMachines resolves several targets to a list of machines without duplicates.
func (p *parsedFault) resolveTargetsToMachines(cluster Cluster, targets []string) ([]string, error) {
	var all []string
	for _, t := range targets {
		machines, err := p.resolve(cluster, t)
		if err != nil {
			return nil, err
		}
		for _, m := range machines {
			if !slices.Contains(all, m) {
				all = append(all, m)
			}
		}
	}
	return all, nil
}

// selectMachines returns the machines that a target selects at this moment.
func (p *parsedFault) selectMachines(cluster Cluster, t string) ([]string, error) {
	kind, name, grouped := strings.Cut(t, "/")
	var machines []string
	switch {
	case !grouped:
		return []string{t}, nil
	case kind == "zone":
		for _, m := range cluster.Spec().Machines() {
			if m.Zone == name {
				machines = append(machines, m.Name)
			}
		}
	case kind == "role":
		machines = spec.Names(cluster.Spec().MachinesWithRole(spec.Role(name)))
	case kind == "etcd":
		e := cluster.World().Etcd()
		for _, m := range e.Members {
			if name == "leader" && m.Name == e.Leader || name == "followers" && m.Up && m.Name != e.Leader {
				machines = append(machines, m.Machine)
			}
		}
		if machines == nil {
			return nil, fmt.Errorf("etcd has no %s now", strings.TrimSuffix(name, "s"))
		}
	case kind == "holder":
		holder := cluster.World().LeaseHolder(name)
		if p.verifyLeaseHolders {
			leaders := cluster.World().ActingLeaders(name)
			if !slices.Contains(leaders, holder) {
				holder = strings.Join(leaders[:min(len(leaders), 1)], "")
			}
		}
		if holder == "" {
			return nil, fmt.Errorf("no instance of %s currently holds the Lease", name)
		}
		machines = []string{holder}
	}
	return machines, nil
}

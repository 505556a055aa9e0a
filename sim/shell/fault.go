package shell

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim/api/quantity"
	"ksim/sim/cluster/spec"
	"ksim/sim/userland/program"
)

// FaultVerbsHelp returns the usage and help text of every fault verb, formatted for 80 columns.
func FaultVerbsHelp() string {
	return grantedFaultVerbsHelp(&program.Grant{Capabilities: program.AllCapabilities})
}

// grantedFaultVerbsHelp is like FaultVerbsHelp, but includes only the verbs that the grant allows.
func grantedFaultVerbsHelp(grant *program.Grant) string {
	var b strings.Builder
	for _, v := range faultKinds {
		if grant.Allows(CapabilityForFault(v.name)) {
			b.WriteString(helpEntry(v.usage, v.help))
		}
	}
	return b.String()
}

// grantedFaultVerbs returns the verbs of the fault command that the grant allows.
func grantedFaultVerbs(grant *program.Grant) []string {
	return slices.DeleteFunc(faultVerbNames(), func(verb string) bool { return !grant.Allows(CapabilityForFault(verb)) })
}

// CapabilityForFault returns the capability that a shell needs for a verb of the fault command.
func CapabilityForFault(verb string) program.Capabilities {
	if kind := findFaultKind(verb); kind != nil && kind.capability != 0 {
		return kind.capability
	}
	return program.CapInjectFaults
}

// killableComponents are the processes that can be killed or paused.
var killableComponents = [...]string{
	"kube-apiserver",
	"etcd",
	"kubelet",
	"kube-scheduler",
	"kube-controller-manager",
	"kube-proxy",
	"containerd",
	"haproxy",
	"keepalived",
	"kube-vip",
	"nginx",
	"k3s-agent",
}

// parsedFault is a fault command after parsing. Its targets are not resolved yet.
type parsedFault struct {
	kind          *faultKind
	targets       []string    // each is TARGET, COMPONENT@TARGET or pod/NAME
	machineGroups [2][]string // used instead of targets by faults between two groups
	options       faultOptions

	verifyLeaseHolders bool // see program.Policy.VerifyLeaseHolders
}

func faultCommand() *command {
	return &command{Name: "fault", Usage: "fault VERB TARGET...", Help: "inject or clear a fault; see fault --help",
		Run: runFault}
}

// parseFault parses the arguments of a fault command, starting with "fault". If they are invalid, it returns an issue
// that points to the offending argument.
func parseFault(args []string) (*parsedFault, *program.ArgumentIssue) {
	if len(args) < 2 {
		return nil, &program.ArgumentIssue{ArgIndex: 0, Message: "fault: no verb; allowed: " + strings.Join(faultVerbNames(), ", ")}
	}
	kind := findFaultKind(args[1])
	if kind == nil {
		return nil, &program.ArgumentIssue{ArgIndex: 1, Message: fmt.Sprintf("fault: no verb %q%s; allowed: %s", args[1],
			program.DidYouMean(args[1], faultVerbNames()), strings.Join(faultVerbNames(), ", "))}
	}
	p := &parsedFault{kind: kind}
	if err := p.parse(args[2:]); err != nil {
		return nil, &program.ArgumentIssue{ArgIndex: 1, Message: fmt.Sprintf("fault %s: %v; usage: %s", kind.name, err, kind.usage)}
	}
	return p, nil
}

// parse parses the arguments that follow the verb.
func (p *parsedFault) parse(args []string) error {
	flags := pflag.NewFlagSet("fault", pflag.ContinueOnError)
	flags.Usage = func() {}
	if p.kind.flags != nil {
		p.kind.flags(flags, &p.options)
	}
	args, mark := escapeNegativeDurations(args)
	if err := flags.Parse(args); err != nil {
		return err
	}
	words := flags.Args()
	for i := range words {
		words[i] = strings.TrimPrefix(words[i], mark)
	}
	if p.kind.valueSyntax != faultTakesNoValue {
		if len(words) == 0 {
			return errors.New("too few arguments")
		}
		if err := p.parseValue(words[len(words)-1]); err != nil {
			return err
		}
		words = words[:len(words)-1]
	}
	if err := p.parseTargets(words); err != nil {
		return err
	}
	if p.kind.validate != nil {
		return p.kind.validate(flags, p.options)
	}
	return nil
}

// Fault is a parsed fault command, for callers that translate it into another format.
type Fault struct {
	Verb         string
	Targets      []string
	Duration     time.Duration
	DestroysData bool // nothing can undo the fault
}

// ParseFault parses a fault command line, where args[0] is "fault". ok is false if the arguments are invalid.
func ParseFault(args []string) (f Fault, ok bool) {
	p, issue := parseFault(args)
	if issue != nil {
		return Fault{}, false
	}
	return Fault{Verb: p.kind.name, Targets: p.targets, Duration: p.options.duration, DestroysData: p.kind.destroysData}, true
}

// escapeNegativeDurations prefixes negative durations with a marker so that the flag parser does not mistake them for flags.
// Flag values are left unchanged.
func escapeNegativeDurations(args []string) (marked []string, mark string) {
	mark = "\x00"
	for i, a := range args {
		follows := i > 0 && strings.HasPrefix(args[i-1], "--")
		if _, err := time.ParseDuration(a); err == nil && strings.HasPrefix(a, "-") && !follows {
			a = mark + a
		}
		marked = append(marked, a)
	}
	return marked, mark
}

// parseTargets stores the positional arguments that name targets.
func (p *parsedFault) parseTargets(words []string) error {
	switch form := p.kind.targetSyntax; {
	case form == targetTwoMachineGroups && len(words) != 2:
		return fmt.Errorf("%d groups, want 2, each with commas and no spaces", len(words))
	case form == targetTwoMachineGroups:
		p.machineGroups = [2][]string{strings.Split(words[0], ","), strings.Split(words[1], ",")}
		return nil
	case form == targetMachinePair && len(words) != 2:
		return fmt.Errorf("%d machines, want 2", len(words))
	case form != targetOptionalMachines && len(words) == 0:
		return errors.New("no target")
	}
	for _, word := range words {
		p.targets = append(p.targets, strings.Split(word, ",")...)
	}
	return nil
}

// parseValue parses the duration or percentage that follows the targets.
func (p *parsedFault) parseValue(text string) (err error) {
	if p.kind.valueSyntax == faultTakesPercentage {
		p.options.fractionPPM, err = ParsePartsPerMillion(text)
		if err != nil {
			return fmt.Errorf("%q is not a percentage such as 20%%", text)
		}
		return nil
	}
	p.options.duration, err = time.ParseDuration(text)
	if err != nil || p.options.duration < 0 && p.kind.valueSyntax != faultTakesSignedDuration {
		return fmt.Errorf("%q is not a duration such as 500ms", text)
	}
	return nil
}

// ParsePartsPerMillion parses a fraction such as 0.01 or 1% and returns it in parts per million.
func ParsePartsPerMillion(text string) (millionths int64, err error) {
	number, percent := strings.CutSuffix(text, "%")
	q, err := quantity.Parse(number)
	if err != nil {
		return 0, err
	}
	millionths = q.ScaledValue(resource.Micro)
	if percent {
		millionths /= 100
	}
	if millionths < 0 || millionths > 1_000_000 {
		return 0, fmt.Errorf("%s is not between 0 and 1", text)
	}
	return millionths, nil
}

func faultVerbNames() []string {
	var names []string
	for _, v := range faultKinds {
		names = append(names, v.name)
	}
	return names
}

// allTargets returns the targets as they were typed, including the members of groups.
func (p *parsedFault) allTargets() []string {
	if p.kind.targetSyntax == targetTwoMachineGroups {
		return append(slices.Clone(p.machineGroups[0]), p.machineGroups[1]...)
	}
	return p.targets
}

func checkFault(args []string, s *spec.ClusterSpec) []program.ArgumentIssue {
	if len(args) == 2 && args[1] == "--help" {
		return nil
	}
	p, issue := parseFault(args)
	if issue != nil {
		return []program.ArgumentIssue{*issue}
	}
	var issues []program.ArgumentIssue
	for _, t := range p.allTargets() {
		if message := checkTarget(p.kind, t, s); message != "" {
			at := slices.IndexFunc(args, func(a string) bool { return slices.Contains(strings.Split(a, ","), t) })
			issues = append(issues, program.ArgumentIssue{ArgIndex: max(at, 0), Message: message})
		}
	}
	return issues
}

// checkTarget returns an error message if t is not a valid target for the verb, or "" if it is.
func checkTarget(v *faultKind, t string, s *spec.ClusterSpec) string {
	component, machine, ok := strings.Cut(t, "@")
	switch {
	case !v.targetsProcesses():
		if ok {
			return fmt.Sprintf("%q: fault %s works on machines, not on components", t, v.name)
		}
		machine = t
	case v.targetSyntax == targetEtcdMembers && (!ok || component != "etcd"):
		return fmt.Sprintf("%q: fault %s takes etcd@TARGET", t, v.name)
	case ok:
		if !slices.Contains(killableComponents[:], component) {
			return fmt.Sprintf("no component %q%s; allowed: %s", component, program.DidYouMean(component, killableComponents[:]),
				strings.Join(killableComponents[:], ", "))
		}
	case v.targetSyntax == targetProcessesOrPods:
		if kind, name, _ := strings.Cut(t, "/"); kind == "pod" && name != "" {
			return ""
		}
		return fmt.Sprintf("%q: fault kill takes COMPONENT@TARGET or pod/NAME; to power a machine off: fault crash", t)
	default:
		machine = t
	}
	if (machine == spec.AdminMachineName || machine == "role/"+string(spec.RoleAdmin)) && !v.canTargetWorkstation {
		var others []string
		for _, m := range s.Machines() {
			if m.Name != spec.AdminMachineName {
				others = append(others, m.Name)
			}
		}
		return fmt.Sprintf("%s is the administrator's workstation, which cannot fail; allowed: %s", spec.AdminMachineName,
			joinOrNone(others))
	}
	return checkMachineTarget(machine, s)
}

// checkMachineTarget returns an error message if t names no machine or group in the cluster, or "" if it does.
func checkMachineTarget(t string, s *spec.ClusterSpec) string {
	kind, name, grouped := strings.Cut(t, "/")
	var machines, zones []string
	for _, m := range s.Machines() {
		machines = append(machines, m.Name)
		if m.Zone != "" && !slices.Contains(zones, m.Zone) {
			zones = append(zones, m.Zone)
		}
	}
	unknown := func(what string, known []string) string {
		if slices.Contains(known, name) {
			return ""
		}
		return fmt.Sprintf("no %s %q%s; available: %s", what, name, program.DidYouMean(name, known), joinOrNone(known))
	}
	switch {
	case !grouped:
		name = t
		return unknown("machine", machines)
	case kind == "zone":
		return unknown("zone", zones)
	case kind == "role":
		var roles []string
		for _, r := range spec.Roles() {
			if len(s.MachinesWithRole(r)) > 0 {
				roles = append(roles, string(r))
			}
		}
		return unknown("role", roles)
	case kind == "etcd":
		return unknown("etcd target", []string{"leader", "followers"})
	case kind == "holder":
		return unknown("leader-elected component", []string{"kube-controller-manager", "kube-scheduler"})
	}
	return fmt.Sprintf(
		"%q is not a target; allowed: a machine, zone/NAME, role/NAME, etcd/leader, etcd/followers, holder/COMPONENT",
		t,
	)
}

func joinOrNone(words []string) string {
	if len(words) == 0 {
		return "none"
	}
	if len(words) > 16 {
		return strings.Join(words[:12], ", ") + ", ... " + words[len(words)-1]
	}
	return strings.Join(words, ", ")
}

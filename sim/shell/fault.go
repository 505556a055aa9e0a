package shell

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"

	"ksim/sim/cluster/spec"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// faultVerb is one verb of fault. shape says what its arguments are: T targets, C component@target, 2 two machines,
// G two groups, D a duration, S a share; + means one or more, * any number.
type faultVerb struct {
	name, usage, help string
	shape             []string
	forDefault        time.Duration // of --for; 0: the verb has none; -1: it must be given
}

func faultVerbs() []faultVerb {
	return []faultVerb{
		{"crash", "fault crash TARGET...", "cut the power; data not yet on disk is lost", []string{"T+"}, 0},
		{"start", "fault start TARGET...", "switch the machine on again",
			[]string{"T+"}, 0},
		{"reboot", "fault reboot TARGET... [--for 90s]", "shut down cleanly, then start again", []string{"T+"},
			defaultAway},
		{"kill", "fault kill COMPONENT@TARGET | pod/NAME [-n NS]", "end a process with SIGKILL; its supervisor restarts it",
			[]string{"C+"}, 0},
		{"pause", "fault pause COMPONENT@TARGET|TARGET --for 60s", "suspend a process or a machine for that time",
			[]string{"C+"}, -1},
		{"isolate", "fault isolate TARGET...", "cut the machine off from every other one", []string{"T+"}, 0},
		{"partition", "fault partition A,B C,D [--one-way] [--reject]", "cut the connection between two groups of machines",
			[]string{"G", "G"}, 0},
		{
			"slow-link",
			"fault slow-link A B 200ms [--jitter 50ms]",
			"add latency between two machines",
			[]string{"T", "T", "D"},
			0,
		},
		{"drop-link", "fault drop-link A B 20%", "lose packets between two machines", []string{"T", "T", "S"}, 0},
		{"slow-disk", "fault slow-disk TARGET... 500ms [--p99 2s]", "make each fsync take that long",
			[]string{"T+", "D"}, 0},
		{"full-disk", "fault full-disk TARGET...", "leave no free space on the disk", []string{"T+"}, 0},
		{"lose-disk", "fault lose-disk TARGET...", "erase the disk", []string{"T+"}, 0},
		{"skew-clock", "fault skew-clock TARGET... 30s", "move the wall clock by that time", []string{"T+", "D"}, 0},
		{"heal", "fault heal [TARGET...]",
			"end network, disk and clock faults, there or everywhere", []string{"T*"}, 0},
	}
}

// FaultList returns usage and help of every fault, for a page of 80 columns.
func FaultList() string { return faultList(nil) }

// faultList is FaultList for the shells of a cluster.
func faultList(cluster Cluster) string {
	var b strings.Builder
	for _, v := range faultVerbs() {
		if allows(cluster, v.name) {
			b.WriteString(entry(v.usage, v.help))
		}
	}
	return b.String()
}

// allows reports whether a verb works in the shells of a cluster.
func allows(cluster Cluster, verb string) bool {
	supervisor, ok := cluster.(admin.Supervisor)
	return !ok || supervisor.Allows(verb)
}

// defaultAway is how long a reboot takes unless --for says so. chosen: the example of the command language.
const defaultAway = 90 * time.Second

// faultComponents are the processes that can be killed or paused.
var faultComponents = [...]string{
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

// plan is a fault as it was typed.
type plan struct {
	verb       faultVerb
	targets    []string // TARGET, or COMPONENT@TARGET, or pod/NAME
	groups     [2][]string
	length     time.Duration
	jitter     time.Duration
	p99        time.Duration
	perMillion int64
	oneWay     bool
	reject     bool
	namespace  string
}

func faultCommand() *command {
	return &command{Name: "fault", Usage: "fault VERB TARGET...", Help: "cause or end a fault; see fault --help",
		Run: runFault}
}

// parseFault reads the arguments; the issue's index is that of the argument which is wrong.
func parseFault(args []string) (p plan, issue *program.Issue) {
	p.namespace = "default"
	if len(args) < 2 {
		return p, &program.Issue{Arg: 0, Message: "fault: no verb; allowed: " + strings.Join(verbNames(), ", ")}
	}
	i := slices.IndexFunc(faultVerbs(), func(v faultVerb) bool { return v.name == args[1] })
	if i < 0 {
		return p, &program.Issue{Arg: 1, Message: fmt.Sprintf("fault: no verb %q%s; allowed: %s", args[1],
			program.Nearest(args[1], verbNames()),
			strings.Join(verbNames(), ", "))}
	}
	p.verb = faultVerbs()[i]
	flags := pflag.NewFlagSet("fault", pflag.ContinueOnError)
	flags.Usage = func() {}
	switch p.verb.name {
	case "reboot", "pause":
		flags.DurationVar(&p.length, "for", p.verb.forDefault, "")
	case "kill":
		flags.StringVarP(&p.namespace, "namespace", "n", "default", "")
	case "partition":
		flags.BoolVar(&p.oneWay, "one-way", false, "")
		flags.BoolVar(&p.reject, "reject", false, "")
	case "slow-link":
		flags.DurationVar(&p.jitter, "jitter", 0, "")
	case "slow-disk":
		flags.DurationVar(&p.p99, "p99", 0, "")
	}
	rest, negative := protectNegative(args[2:])
	if err := flags.Parse(rest); err != nil {
		return p, &program.Issue{Arg: 1, Message: "fault " + p.verb.name + ": " + err.Error() + "; usage: " + p.verb.usage}
	}
	words := flags.Args()
	for i := range words {
		words[i] = strings.TrimPrefix(words[i], negative)
	}
	if p.length < 0 || p.jitter < 0 {
		flag := "--jitter"
		if p.length < 0 {
			flag = "--for"
		}
		return p, &program.Issue{Arg: 1,
			Message: "fault " + p.verb.name + ": " + flag + " is missing or below 0; usage: " + p.verb.usage}
	}
	message := p.take(words)
	if message == "" && flags.Changed("p99") && (p.p99 < p.length || p.length == 0) {
		message = "--p99 must be at least the time of an fsync, which must be above 0"
	}
	if message != "" {
		wrong := 1
		return p, &program.Issue{Arg: wrong, Message: "fault " + p.verb.name + ": " + message + "; usage: " + p.verb.usage}
	}
	return p, nil
}

// Fault is a fault as it was typed, for programs that translate it.
type Fault struct {
	Verb    string
	Targets []string
	Length  time.Duration
}

// ParseFault reads the words of a command, from "fault" on.
func ParseFault(args []string) (f Fault, ok bool) {
	p, issue := parseFault(args)
	return Fault{Verb: p.verb.name, Targets: p.targets, Length: p.length}, issue == nil
}

// protectNegative marks durations below zero, which a flag parser would take for flags unless they follow one.
func protectNegative(args []string) (marked []string, mark string) {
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

// take puts the words in their places; it returns what is wrong with them.
func (p *plan) take(words []string) string {
	shape := p.verb.shape
	for last := len(shape) - 1; last >= 0 && (shape[last] == "D" || shape[last] == "S"); last-- {
		if len(words) == 0 {
			return "too few arguments"
		}
		if message := p.measure(shape[last], words[len(words)-1]); message != "" {
			return message
		}
		words, shape = words[:len(words)-1], shape[:last]
	}
	switch shape[0] {
	case "G":
		if len(words) != 2 {
			return fmt.Sprintf("%d groups, want 2, each with commas and no spaces", len(words))
		}
		p.groups = [2][]string{strings.Split(words[0], ","), strings.Split(words[1], ",")}
		return ""
	case "T":
		if len(words) != len(shape) {
			return fmt.Sprintf("%d machines, want %d", len(words), len(shape))
		}
	case "T+", "C+":
		if len(words) == 0 {
			return "no target"
		}
	}
	for _, w := range words {
		p.targets = append(p.targets, strings.Split(w, ",")...)
	}
	return ""
}

func (p *plan) measure(shape, text string) string {
	if shape == "S" {
		var err error
		if p.perMillion, err = ParseShare(text); err != nil {
			return fmt.Sprintf("%q is not a share as 20%%", text)
		}
		return ""
	}
	length, err := time.ParseDuration(text)
	if err != nil || length < 0 && p.verb.name != "skew-clock" {
		return fmt.Sprintf("%q is not a duration as 500ms", text)
	}
	p.length = length
	return ""
}

// ParseShare reads a share as 0.01 or 1% in millionths.
func ParseShare(text string) (millionths int64, err error) {
	number, percent := strings.CutSuffix(text, "%")
	q, err := resource.ParseQuantity(number)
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

func verbNames() []string {
	var names []string
	for _, v := range faultVerbs() {
		names = append(names, v.name)
	}
	return names
}

// allTargets lists every target that the plan names, without components.
func (p *plan) allTargets() []string {
	if p.verb.shape[0] == "G" {
		return append(slices.Clone(p.groups[0]), p.groups[1]...)
	}
	return p.targets
}

func checkFault(args []string, s *spec.Cluster) []program.Issue {
	if len(args) == 2 && args[1] == "--help" {
		return nil
	}
	p, issue := parseFault(args)
	if issue != nil {
		return []program.Issue{*issue}
	}
	var issues []program.Issue
	for _, t := range p.allTargets() {
		if message := checkTarget(p.verb, t, s); message != "" {
			at := slices.IndexFunc(args, func(a string) bool { return slices.Contains(strings.Split(a, ","), t) })
			issues = append(issues, program.Issue{Arg: max(at, 0), Message: message})
		}
	}
	return issues
}

// checkTarget says what is wrong with a target, "" if nothing is.
func checkTarget(v faultVerb, t string, s *spec.Cluster) string {
	component, machine, ok := strings.Cut(t, "@")
	switch {
	case v.shape[0] != "C+":
		if ok {
			return fmt.Sprintf("%q: fault %s works on machines, not on components", t, v.name)
		}
		machine = t
	case ok:
		if !slices.Contains(faultComponents[:], component) {
			return fmt.Sprintf("no component %q%s; allowed: %s", component, program.Nearest(component, faultComponents[:]),
				strings.Join(faultComponents[:], ", "))
		}
	case v.name == "kill":
		if kind, name, _ := strings.Cut(t, "/"); kind == "pod" && name != "" {
			return ""
		}
		return fmt.Sprintf("%q: fault kill wants COMPONENT@TARGET or pod/NAME; to power a machine off: fault crash", t)
	default:
		machine = t
	}
	ofLinks := []string{"partition", "slow-link", "drop-link", "heal"}
	if (machine == spec.Admin || machine == "role/"+string(spec.RoleAdmin)) && !slices.Contains(ofLinks, v.name) {
		var others []string
		for _, m := range s.Machines() {
			if m.Name != spec.Admin {
				others = append(others, m.Name)
			}
		}
		return fmt.Sprintf("%s is the administrator's workstation, which does not fail; allowed: %s", spec.Admin,
			orNone(others))
	}
	return unknownTarget(machine, s)
}

func unknownTarget(t string, s *spec.Cluster) string {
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
		return fmt.Sprintf("no %s %q%s; there are: %s", what, name, program.Nearest(name, known), orNone(known))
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
			if len(withRole(s, r)) > 0 {
				roles = append(roles, string(r))
			}
		}
		return unknown("role", roles)
	case kind == "etcd":
		return unknown("etcd target", []string{"leader", "followers"})
	case kind == "holder":
		return unknown("lock of", []string{"kube-controller-manager", "kube-scheduler"})
	}
	return fmt.Sprintf(
		"%q is not a target; allowed: a machine, zone/NAME, role/NAME, etcd/leader, etcd/followers, holder/COMPONENT",
		t,
	)
}

func orNone(words []string) string {
	if len(words) == 0 {
		return "none"
	}
	if len(words) > 16 {
		return strings.Join(words[:12], ", ") + ", ... " + words[len(words)-1]
	}
	return strings.Join(words, ", ")
}

func withRole(s *spec.Cluster, r spec.Role) []string {
	var names []string
	for _, m := range s.Machines() {
		if m.Has(r) {
			names = append(names, m.Name)
		}
	}
	return names
}

package dump

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/apiserver"
	"ksim/sim/controlplane/controllers"
	kubescheduler "ksim/sim/controlplane/scheduler"
	simkubelet "ksim/sim/node/kubelet"
	"ksim/sim/raft"
)

// valueRange holds the lowest and highest value of a flag with which the simulated cluster is sure to start. Durations are
// in seconds. The limits are ksim's own. The zero value allows everything that the program accepts.
type valueRange struct{ lowest, highest float64 }

// copyableFlagRanges lists, by program, the flags that decide how a cluster reacts to a failure and that ksim models.
var copyableFlagRanges = map[string]map[string]valueRange{ // read-only
	etcd: {"heartbeat-interval": {10, 5000}, "election-timeout": {100, 50_000}, "pre-vote": {}, "initial-election-tick-advance": {}},
	apiServer: {"default-not-ready-toleration-seconds": {0, 1e9}, "default-unreachable-toleration-seconds": {0, 1e9},
		"request-timeout": {5, 3600}, "min-request-timeout": {10, 1e6}, "shutdown-delay-duration": {0, 600},
		"etcd-healthcheck-timeout": {1, 600}, "etcd-readycheck-timeout": {1, 600}, "service-node-port-range": {}},
	controllerManager: withClientFlags(map[string]valueRange{
		"node-monitor-period": {0.1, 600}, "node-monitor-grace-period": {1, 1e6}, "node-startup-grace-period": {1, 1e6},
		"node-eviction-rate": {0, 1000}, "secondary-node-eviction-rate": {0, 1000}, "large-cluster-size-threshold": {0, 1e9},
		"unhealthy-zone-threshold": {0, 1000}, "pod-eviction-timeout": {0, 1e6}, "enable-taint-manager": {}}),
	scheduler: withClientFlags(map[string]valueRange{"pod-max-in-unschedulable-pods-duration": {1, 1e6}}),
	kubelet:   {"node-status-update-frequency": {1, 600}},
}

// withClientFlags adds the flags that the controller manager and the scheduler share.
func withClientFlags(flags map[string]valueRange) map[string]valueRange {
	maps.Copy(flags, map[string]valueRange{"leader-elect": {}, "leader-elect-lease-duration": {2, 600},
		"leader-elect-renew-deadline": {1, 600}, "leader-elect-retry-period": {0.1, 120},
		"kube-api-qps": {5, 1e6}, "kube-api-burst": {5, 1e6}})
	return flags
}

// irrelevantFlagPattern matches the flags that do not change how a cluster reacts to the loss of a machine: paths, addresses,
// credentials, logging, the sizes of stores, and what a Node's status already reflects.
var irrelevantFlagPattern = regexp.MustCompile(`(file|dir|path|kubeconfig|address|addresses|port|urls?|cidrs?|-ip|ip-range|name|labels)$|` +
	`^(v|vmodule|master|etcd-servers|etcd-prefix|allow-privileged|external-hostname|api-audiences|event-ttl|max-pods|resolv-conf)$|` +
	`^(audit|oidc|tls|requestheader|proxy-client|service-account|kubelet|cluster|cloud|initial|peer|client|storage|encryption)-|` +
	`^(snapshot|quota|auto-compaction|node-cidr|egress-selector|terminated-pod|horizontal-pod|image|container|provider|register|rotate)-|` +
	`auth|log|metrics|profiling|cert|cipher|corrupt|watch-progress|use-service-account|configure-cloud|aggregator|reserved|` +
	`protect-kernel|resource-lock|openshift|swap|cgroup|hostname|^permit-(port|address)-sharing$`)

// irrelevantFlagValuePattern matches the elements of list flags that installers set routinely, and that do not change how a
// cluster reacts to the loss of a machine.
var irrelevantFlagValuePattern = regexp.MustCompile(`^(\*|-?(bootstrapsigner|tokencleaner|ttl|service|route|cloud-node-lifecycle)|` +
	`NodeRestriction|(RotateKubeletServerCertificate|InitialCorruptCheck)=true|)$`)

// minNodeMonitorGracePeriod is the lowest --node-monitor-grace-period that is taken from a dump. Simulated kubelets renew their
// Leases every 10 s, so a much shorter period would mark healthy nodes as lost.
const minNodeMonitorGracePeriod = 12 * time.Second

// copyFlags returns the real cluster's flags that the simulation uses, by program. It adds caveats for the relevant flags that it ignores.
func (d *Dump) copyFlags(in *installation, notes *caveatSet) map[string][]spec.Flag {
	var allNodes []string
	for _, node := range d.nodes {
		allNodes = append(allNodes, node.Name)
	}
	nodesOf := map[string][]string{etcd: d.layout.etcdMembers, apiServer: d.layout.apiServers,
		controllerManager: d.layout.apiServers, scheduler: d.layout.apiServers, kubelet: allNodes}
	copied := map[string][]spec.Flag{}
	for _, program := range []string{etcd, apiServer, controllerManager, scheduler, kubelet} {
		flags, known := in.commonFlags(program, nodesOf[program], notes)
		if !known && program == controllerManager {
			grace := controllers.FlagSet(d.release).Lookup("node-monitor-grace-period").DefValue
			if len(copied[apiServer]) > 0 { // The API server's flags may include the default tolerations.
				notes.assume("the controller manager has the default timings, as the files do not show its flags: a node counts as lost "+
					"after %s", grace)
			} else {
				notes.assume("the control plane has the default timings, as the files do not show its flags: a node counts as lost "+
					"after %s, and its pods are evicted five minutes later unless their tolerations differ", grace)
			}
		}
		if flags = d.usableFlags(program, flags, notes); len(flags) > 0 {
			copied[program] = flags
		}
	}
	if slices.ContainsFunc(copied[controllerManager], isZeroEvictionRate) {
		notes.assume("with %s=0, the controller manager evicts the pods of only one node per zone. The files do not show whether yours has "+
			"already done so; if it has, the pods of a lost node are never replaced", "--node-eviction-rate")
	}
	return copied
}

func isZeroEvictionRate(flag spec.Flag) bool {
	rate, err := strconv.ParseFloat(flag.Value, 64)
	return flag.Name == "node-eviction-rate" && err == nil && rate == 0
}

// commonFlags returns those flags of a program that are listed in copyableFlagRanges, with their values on the first node for
// which the files show flags. known reports whether the files show the program's flags at all. It adds caveats for
// relevant flags that are not copied, and for flags that differ between nodes.
func (in *installation) commonFlags(program string, nodes []string, notes *caveatSet) (flags []spec.Flag, known bool) {
	var first map[string]string
	var firstNode string
	for _, node := range nodes {
		given, shown := in.flagsOn(node, program)
		if !shown && len(given) == 0 {
			continue
		}
		known = known || shown
		if first == nil {
			first = given
			firstNode = node
		}
		for _, name := range slices.Sorted(maps.Keys(given)) {
			if _, copied := copyableFlagRanges[program][name]; !copied && isRelevantFlag(name, given[name]) {
				notes.add("flags of "+program+" that the copy ignores (%s) may change the results", "--"+name)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(copyableFlagRanges[program])) {
			if given[name] != first[name] {
				notes.add("flags of "+program+" differ between nodes; in the copy all have those of one node (%s)",
					fmt.Sprintf("--%s=%s of %s", name, cmp.Or(first[name], "the default"), firstNode))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(copyableFlagRanges[program])) {
		if value, ok := first[name]; ok {
			flags = append(flags, spec.Flag{Name: name, Value: value})
		}
	}
	return flags, known
}

// isRelevantFlag reports whether a flag might change how a cluster reacts to the loss of a machine.
func isRelevantFlag(name, value string) bool {
	if name == "controllers" || name == "enable-admission-plugins" || name == "feature-gates" {
		return slices.ContainsFunc(strings.Split(value, ","), func(element string) bool { return !irrelevantFlagValuePattern.MatchString(element) })
	}
	return !irrelevantFlagPattern.MatchString(name)
}

// usableFlags returns those of the flags with which the simulated program can start, and adds caveats for the others.
func (d *Dump) usableFlags(program string, flags []spec.Flag, notes *caveatSet) []spec.Flag {
	drop := func(names []string, why error) {
		flags = slices.DeleteFunc(flags, func(f spec.Flag) bool {
			if slices.Contains(names, f.Name) {
				notes.add("flags that the copy cannot use have their defaults (%s)", fmt.Sprintf("%s --%s=%s: %v", program, f.Name, f.Value, why))
			}
			return slices.Contains(names, f.Name)
		})
	}
	for _, f := range slices.Clone(flags) {
		if err := d.checkFlag(program, f); err != nil {
			drop([]string{f.Name}, err)
		}
	}
	if program == etcd {
		if _, err := raft.CheckFlags(spec.CommandLine(flags)); err != nil {
			drop(slices.Sorted(maps.Keys(copyableFlagRanges[etcd])), err)
		}
	} else if set := d.flagSet(program); set.Parse(spec.CommandLine(flags)) == nil {
		set.ReportValidationErrors(func(err error, names []string) { drop(names, err) })
	}
	for i, f := range flags {
		if period, _ := time.ParseDuration(f.Value); f.Name == "node-monitor-grace-period" && period < minNodeMonitorGracePeriod {
			flags[i].Value = minNodeMonitorGracePeriod.String()
			notes.add("--node-monitor-grace-period is "+flags[i].Value+" instead of %s, because the copy's kubelets report only every 10s", f.Value)
		}
	}
	return flags
}

// checkFlag returns an error if the simulated Kubernetes release lacks a flag, or if its value is invalid or out of range.
func (d *Dump) checkFlag(program string, f spec.Flag) error {
	if program != etcd && !d.release.HasFlag(program, f.Name) {
		return errors.New(d.release.MinorVersion() + " has no such flag")
	}
	if d.flagSet(program).Parse(spec.CommandLine([]spec.Flag{f})) != nil {
		return errors.New("invalid value")
	}
	number, err := strconv.ParseFloat(f.Value, 64)
	if err != nil {
		duration, _ := time.ParseDuration(f.Value) // Ignore the error: only numeric and duration flags have a range to check.
		number = duration.Seconds()
	}
	allowed := copyableFlagRanges[program][f.Name]
	if inRange := allowed.lowest <= number && number <= allowed.highest; allowed != (valueRange{}) && !inRange {
		return errors.New("out of range")
	}
	return nil
}

// flagSet returns a new flag set with the flags that a program has in the simulated Kubernetes release.
func (d *Dump) flagSet(program string) *controlplane.Flags {
	switch program {
	case apiServer:
		return apiserver.FlagSet(d.release)
	case controllerManager:
		return controllers.FlagSet(d.release)
	case scheduler:
		return kubescheduler.FlagSet(d.release)
	case kubelet:
		return simkubelet.FlagSet(d.release.Minor)
	}
	modeled, _ := raft.FlagSet()
	set := controlplane.NewFlags(etcd, d.release.Minor)
	set.AddFlagSet(modeled)
	return set
}

// mergeFlags returns the flags of the dump together with those of a scenario, which take precedence.
func mergeFlags(ofDump, ofScenario map[string][]spec.Flag) map[string][]spec.Flag {
	merged := map[string][]spec.Flag{}
	maps.Copy(merged, ofScenario)
	for program, flags := range ofDump { // any order: each program's flags are merged independently
		kept := slices.DeleteFunc(slices.Clone(flags), func(f spec.Flag) bool {
			return slices.ContainsFunc(ofScenario[program], func(own spec.Flag) bool { return own.Name == f.Name })
		})
		merged[program] = append(kept, ofScenario[program]...)
	}
	return merged
}

package scenario

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/apiserver"
	"ksim/sim/controlplane/controllers"
	"ksim/sim/controlplane/flagtable"
	"ksim/sim/controlplane/scheduler"
	"ksim/sim/node/kubelet"
	"ksim/sim/node/kubeproxy"
	"ksim/sim/raft"
)

// flagIssue is an error or warning about a component flag that is invalid or has no effect.
type flagIssue struct {
	index               int // index of the flag in its component's flag list
	message             string
	concernsValue       bool // true if the issue concerns the flag's value rather than its name
	concernsOtherFlags  bool // true if the flag's value is valid by itself, but not together with those of other flags
	isWarning           bool
	isAlsoRuntimeNotice bool // true if the component also reports the issue at run time, as a notice
}

// componentFlagSet returns the flag set of a component in the given Kubernetes release. For etcd, the set contains only the flags
// that ksim models.
func componentFlagSet(component string, release *api.Release) *controlplane.Flags {
	switch component {
	case "etcd":
		modelled, _ := raft.FlagSet()
		set := controlplane.NewFlags(component, release.Minor)
		set.AddFlagSet(modelled)
		return set
	case apiServer:
		return apiserver.FlagSet(release)
	case controllerManager:
		return controllers.FlagSet(release)
	case kubeScheduler:
		return scheduler.FlagSet(release)
	case "kubelet":
		return kubelet.FlagSet(release.Minor)
	}
	return kubeproxy.FlagSet(release.Minor)
}

// componentFlagNames returns the names of a component's modeled flags and of its other flags.
func componentFlagNames(component string, release *api.Release) (modelled, accepted []string) {
	modelled, accepted = componentFlagSet(component, release).Names()
	if component == "etcd" {
		_, accepted = raft.FlagSet()
	}
	return modelled, accepted
}

// flagNames returns the names of all components' flags in a release. A name may appear several times.
func flagNames(release *api.Release) []string {
	var names []string
	for _, component := range ComponentsWithSettableFlags() {
		modelled, accepted := componentFlagNames(component, release)
		names = slices.Concat(names, modelled, accepted)
	}
	return names
}

// componentsWithFlag returns the components that have the named flag in a release. If none does, it returns the
// components that have it in other releases, so that validation can report when the flag was added or removed.
func componentsWithFlag(name string, release *api.Release) []string {
	var modelling, accepting []string
	for _, component := range ComponentsWithSettableFlags() {
		modelled, accepted := componentFlagNames(component, release)
		switch {
		case !release.HasFlag(component, name):
		case slices.Contains(modelled, name):
			modelling = append(modelling, component)
		case slices.Contains(accepted, name):
			accepting = append(accepting, component)
		}
	}
	if len(modelling) > 0 && isValueSharedByComponents(name) {
		return modelling // setting the flag on components that ignore it would only cause a warning
	}
	components := append(modelling, accepting...)
	if len(components) > 0 {
		return components
	}
	for _, component := range ComponentsWithSettableFlags() {
		if _, ok := flagtable.Lookup(component, name); ok {
			components = append(components, component)
		}
	}
	return components
}

// isValueSharedByComponents reports whether a single value of the flag makes sense for every component that has it.
func isValueSharedByComponents(flag string) bool {
	return slices.Contains([]string{"leader-elect", leaseDurationFlag, renewDeadlineFlag, retryPeriodFlag,
		"leader-elect-resource-lock", "leader-elect-resource-namespace", "kube-api-qps", "kube-api-burst",
		"kube-api-content-type", "feature-gates", "profiling", "v"}, flag)
}

// flagValue returns the value that a component's flag has in the scenario's cluster, or "" if ksim does not model it.
func (s *Scenario) flagValue(component, name string) string {
	for _, flag := range slices.Backward(s.Spec.Flags[component]) {
		if flag.Name == name {
			return flag.Value
		}
	}
	flag := componentFlagSet(component, s.release()).Lookup(name)
	if flag == nil {
		return ""
	}
	if d, err := time.ParseDuration(flag.DefValue); err == nil && flag.Value.Type() == "duration" {
		return FormatDuration(d)
	}
	return flag.DefValue
}

const tolerationSecondsHint = "pods now stay on a lost node for their tolerationSeconds: try --set tolerationSeconds=60"

// removedFlagReplacements maps flags that Kubernetes has removed to advice on their replacement.
var removedFlagReplacements = map[string]string{
	podEvictionTimeoutFlag:  tolerationSecondsHint,
	"enable-taint-manager":  tolerationSecondsHint,
	"port":                  "it was replaced by secure-port",
	"insecure-port":         "it was replaced by secure-port",
	"address":               "it was replaced by bind-address",
	"insecure-bind-address": "it was replaced by bind-address",
	"lock-object-name":      "it was replaced by leader-elect-resource-name",
	"container-runtime":     "it was replaced by container-runtime-endpoint",
	"network-plugin":        "the container runtime now reads the CNI configuration",
}

// describeMissingFlag explains why a release lacks a flag that others have: it names the release that added the flag, or
// the release that removed it and its replacement.
func describeMissingFlag(component string, flag flagtable.Flag, release *api.Release) string {
	text := fmt.Sprintf("%s %s has no flag %q", component, release.MinorVersion(), flag.Name)
	if release.Minor < flag.FirstMinor {
		return text + fmt.Sprintf(", which was added in v1.%d", flag.FirstMinor)
	}
	text += fmt.Sprintf(", which v1.%d removed", flag.LastMinor+1)
	if replacement := removedFlagReplacements[flag.Name]; replacement != "" {
		text += "; " + replacement
	}
	return text
}

// ignoredEvictionFlags returns warnings for flags that configure the eviction mechanism that the cluster does not use,
// either --pod-eviction-timeout or taint-based eviction. The real components ignore such flags silently.
func ignoredEvictionFlags(flags []spec.Flag, release *api.Release, ofControllerManager []spec.Flag) []flagIssue {
	byTimeout := func() bool { return controllers.UsesPodEvictionTimeout(release, spec.CommandLine(ofControllerManager)) }
	var issues []flagIssue
	for i, f := range flags {
		message := ""
		switch f.Name {
		case podEvictionTimeoutFlag:
			if release.PodEvictionTimeoutFlag && !byTimeout() {
				message = fmt.Sprintf("%s accepts %s and ignores it; %s", release.MinorVersion(), f.Name, tolerationSecondsHint)
			}
		case unreachableTolerationFlag, notReadyTolerationFlag:
			if byTimeout() {
				message = fmt.Sprintf("tolerationSeconds has no effect on a lost node in this %s cluster, which evicts pods "+
					"after %s: try --set %[2]s=1m", release.MinorVersion(), podEvictionTimeoutFlag)
			}
		}
		if message != "" {
			issues = append(issues, flagIssue{index: i, message: message, isWarning: true})
		}
	}
	return issues
}

// checkComponentFlags validates a component's flags with that component's own flag parser.
func checkComponentFlags(component string, release *api.Release, flags []spec.Flag) []flagIssue {
	if component == "etcd" {
		return checkEtcdFlags(release, flags)
	}
	set := componentFlagSet(component, release)
	var issues []flagIssue
	for i, f := range flags {
		switch real, known := flagtable.Lookup(component, f.Name); {
		case !known:
			issues = append(issues, flagIssue{index: i, message: fmt.Sprintf("%s %s has no flag %q%s", component, release.MinorVersion(),
				f.Name, source.SuggestClosestWord(f.Name, flagtable.Names(component, release.Minor)))})
		case !real.ExistsIn(release.Minor):
			issues = append(issues, flagIssue{index: i, message: describeMissingFlag(component, real, release)})
		default:
			if err := set.Parse([]string{"--" + f.Name + "=" + f.Value}); err != nil {
				issues = append(issues, flagIssue{index: i, message: flagErrorText(real, f.Value, err), concernsValue: true})
			}
		}
	}
	if len(issues) > 0 {
		return issues
	}
	indexOf := func(names ...string) int {
		return slices.IndexFunc(flags, func(f spec.Flag) bool { return slices.Contains(names, f.Name) })
	}
	set.ReportValidationErrors(func(err error, names []string) {
		issues = append(issues, flagIssue{index: max(indexOf(names...), 0), message: err.Error(), concernsValue: true,
			concernsOtherFlags: len(names) > 1})
	})
	for _, u := range set.Unmodeled() {
		switch at := indexOf(u.Flag); {
		case at < 0: // No warning is needed: the flag comes from the cluster's installation, not the scenario, and has the value that ksim assumes.
		case u.Element != "":
			issues = append(issues, unmodeledFlagIssue(at, fmt.Sprintf("%s of %s has no effect for %s", u.Flag, component, u.Element), true))
		default:
			issues = append(issues, unmodeledFlagIssue(at, u.Flag+" of "+component+" is accepted and has no effect", false))
		}
	}
	return issues
}

// unmodeledFlagIssue returns the warning for a flag that ksim does not model. The component also reports it at run time.
func unmodeledFlagIssue(index int, what string, concernsValue bool) flagIssue {
	return flagIssue{index: index, message: what + ": ksim does not model it", concernsValue: concernsValue, isWarning: true,
		isAlsoRuntimeNotice: true}
}

// WarningsBesidesNotices returns the scenario's validation warnings, except those that are also reported at run time.
func (s *Scenario) WarningsBesidesNotices() []source.Problem {
	return slices.DeleteFunc(slices.Clone(s.Warnings), func(w source.Problem) bool { return w.IsNotice })
}

// checkEtcdFlags parses each etcd flag separately, then all of them together to check constraints between flags.
func checkEtcdFlags(release *api.Release, flags []spec.Flag) []flagIssue {
	var issues []flagIssue
	version := "--ksim-version=" + release.EtcdVersion()
	argv := []string{version}
	for i, f := range flags {
		arg := "--" + f.Name + "=" + f.Value
		accepted, err := raft.CheckFlags([]string{version, arg})
		switch {
		case err != nil && strings.HasPrefix(err.Error(), "flag provided but not defined"):
			issues = append(issues, flagIssue{index: i, message: "etcd has no flag " + fmt.Sprintf("%q", f.Name)})
		case err != nil && strings.HasPrefix(err.Error(), "invalid "):
			issues = append(issues, flagIssue{index: i, message: err.Error(), concernsValue: true})
		default:
			argv = append(argv, arg)
			if len(accepted) > 0 {
				issues = append(
					issues,
					unmodeledFlagIssue(i, f.Name+" of etcd is accepted and has no effect", false),
				)
			}
		}
	}
	if _, err := raft.CheckFlags(argv); err != nil {
		issues = append(issues, flagIssue{index: 0, message: err.Error(), concernsValue: true, concernsOtherFlags: true})
	}
	return issues
}

// flagErrorText says what a flag's value must be, in place of an error that names Go functions such as strconv.ParseInt.
func flagErrorText(flag flagtable.Flag, value string, err error) string {
	var want string
	switch flag.Type {
	case "bool":
		want = "true or false"
	case "int", "int32", "Level":
		want = "an integer"
	case "float", "float32":
		want = "a number"
	case "duration":
		want = `a duration like "30s" or "5m"`
	default:
		return err.Error()
	}
	return fmt.Sprintf("invalid argument %q for %q flag: must be %s", value, "--"+flag.Name, want)
}

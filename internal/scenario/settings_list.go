package scenario

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim/cluster/spec"
)

// Setting describes a value that --set can refer to by name.
type Setting struct {
	Name        string
	Value       string // the value in this scenario, in --set syntax; empty if ReadOnly is true
	Description string
	ReadOnly    bool // true if the setting cannot be changed; Description then explains why
}

// flagDescriptions holds descriptions of the flags that reports mention, and of related flags.
var flagDescriptions = map[string]string{
	"node-monitor-grace-period": "how long a node may go without a heartbeat before it is marked NotReady",
	podEvictionTimeoutFlag:      "how long after a node's last heartbeat its pods are deleted (up to v1.12)",
	"node-eviction-rate":        "how many lost nodes per second, in each zone, get the taint that evicts their pods",
	"unhealthy-zone-threshold":  "the fraction of NotReady nodes at which evictions in a zone slow down or stop",
	"election-timeout":          "milliseconds that an etcd member waits for its leader before it starts an election",

	"pod-max-in-unschedulable-pods-duration": "the longest the scheduler waits before it retries a Pending pod",
}

// Setting looks up a setting by the name used in reports. ok is false if there is no such setting.
func (s *Scenario) Setting(name string) (setting Setting, ok bool) {
	if named := findNamedSetting(name); named != nil {
		setting = Setting{Name: name, Description: named.description, ReadOnly: named.currentValue == nil}
		if !setting.ReadOnly {
			setting.Value = named.currentValue(s)
		}
	} else if components := componentsWithFlag(name, s.release()); len(components) > 0 {
		setting = Setting{Name: name, Value: s.flagValue(components[0], name),
			Description: cmp.Or(flagDescriptions[name], "a flag of "+strings.Join(components, " and "))}
	} else {
		return Setting{}, false
	}
	if i := slices.IndexFunc(s.Params, func(p Param) bool { return p.Name == name }); i >= 0 {
		setting.Value = s.Params[i].Value // a scenario parameter takes precedence over a setting of the same name
	}
	return setting, true
}

// Settings returns the settings relevant to the scenario. It starts with those named in decisive, which affected the
// outcome of a run, followed by the scenario's flags, its parameters, and the shape of its cluster.
func (s *Scenario) Settings(decisive []string) []Setting {
	var all []Setting
	add := func(setting Setting) {
		if !slices.ContainsFunc(all, func(known Setting) bool { return known.Name == setting.Name }) {
			all = append(all, setting)
		}
	}
	// List the load balancer's health check settings last: they appear in most runs but are rarely the most important.
	isHealthCheck := func(name string) bool { return name == "fall" || name == "rise" }
	others := slices.DeleteFunc(slices.Clone(decisive), isHealthCheck)
	for _, name := range append(others, decisive...) {
		if setting, ok := s.Setting(name); ok {
			add(setting)
		}
	}
	for _, component := range ComponentsWithSettableFlags() {
		for _, flag := range s.Spec.Flags[component] {
			name := flag.Name
			if len(componentsWithFlag(name, s.release())) > 1 && !isValueSharedByComponents(name) {
				name = "flags." + component + "." + name
			}
			add(Setting{Name: name, Value: flag.Value, Description: cmp.Or(flagDescriptions[name], "a flag of "+component)})
		}
	}
	for _, p := range s.Params {
		add(Setting{Name: p.Name, Value: p.Value, Description: "a parameter of this scenario"})
	}
	add(Setting{Name: "kubernetes", Value: s.Spec.KubernetesVersion, Description: "the release, with its defaults and behaviour"})
	if s.Dump != nil { // the machines come from the copied cluster and cannot be overridden
		return all
	}
	if len(s.Cluster.Machines) > 0 { // --set cannot change the number of listed machines
		return all
	}
	if !s.Cluster.Managed {
		add(Setting{Name: "controlPlanes", Value: strconv.Itoa(len(s.Spec.ControlPlanes())),
			Description: "the number of control plane nodes (masters)"})
	}
	topology := s.Spec.Topology()
	if !s.Spec.HasStackedEtcd() {
		topology = spec.TopologyExternal // Report etcd as external even if some of its members run on control plane nodes.
		add(Setting{Name: "etcd", Value: strconv.Itoa(len(s.Spec.EtcdMembers())), Description: "the number of etcd machines"})
	}
	add(Setting{Name: "workers", Value: strconv.Itoa(len(s.Spec.Workers())), Description: "the number of workers"})
	if !s.Cluster.Managed {
		add(Setting{Name: "topology", Value: string(topology),
			Description: "where etcd runs (single, stacked, external), or a name from ksim topology list"})
	}
	return all
}

// Scaled returns the setting's value multiplied by numerator/denominator, in the same notation. Integers stay integers
// and are at least 1. ok is false if the value is neither a number nor a duration.
func (s Setting) Scaled(numerator, denominator int) (value string, ok bool) {
	if n, err := strconv.Atoi(s.Value); err == nil {
		return strconv.Itoa(max(n*numerator/denominator, 1)), true
	}
	if x, err := strconv.ParseFloat(s.Value, 64); err == nil {
		return strconv.FormatFloat(x*float64(numerator)/float64(denominator), 'g', 4, 64), true
	}
	if d, err := time.ParseDuration(s.Value); err == nil {
		return FormatDuration(d * time.Duration(numerator) / time.Duration(denominator)), true
	}
	return "", false
}

// SuggestedOverride returns an override worth trying next, as NAME=VALUE. It prefers the scenario's own suggestions, then a
// shorter timeout for one of the decisive settings (see Settings), then a larger cluster: more control plane nodes only if
// the control plane was interrupted in the run. It skips settings that are already overridden, and returns "" if none remain.
func (s *Scenario) SuggestedOverride(decisive []string, controlPlaneWasInterrupted bool) string {
	candidates := slices.DeleteFunc(slices.Clone(s.SuggestedOverrides), s.conflictsWithOverrides)
	for _, name := range []string{"tolerationSeconds", podEvictionTimeoutFlag, "node-monitor-grace-period",
		"leaseDurationSeconds", "election-timeout"} {
		// With one control plane node, the Lease duration only delays a restarted controller manager, which is rarely of
		// interest.
		if !slices.Contains(decisive, name) || name == "leaseDurationSeconds" && len(s.Spec.ControlPlanes()) == 1 {
			continue
		}
		setting, _ := s.Setting(name)
		value, ok := setting.Scaled(1, 2)
		if name == "tolerationSeconds" {
			value, ok = setting.Scaled(1, 5) // users commonly lower the default of 300 to 60
		}
		if ok && value != setting.Value {
			candidates = append(candidates, name+"="+value)
		}
	}
	if s.Dump == nil && len(s.Cluster.Machines) == 0 {
		planes := len(s.Spec.ControlPlanes())
		if controlPlaneWasInterrupted && planes < 5 && !s.Cluster.Managed && len(s.Cluster.ControlPlanes.List) == 0 {
			nextOdd := planes + 1 + planes%2
			candidates = append(candidates, "controlPlanes="+strconv.Itoa(nextOdd))
		}
		if len(s.Cluster.Workers.List) == 0 && len(s.Spec.Workers()) < maxWorkers {
			candidates = append(candidates, "workers="+strconv.Itoa(len(s.Spec.Workers())+1))
		}
	}
	for _, candidate := range candidates {
		name, _, _ := strings.Cut(candidate, "=")
		if !s.isSettingOverridden(name) {
			return candidate
		}
	}
	return ""
}

// conflictsWithOverrides reports whether the user's overrides rule out a suggestion of the form NAME=VALUE. For example, it may
// name a machine that another topology does not have.
func (s *Scenario) conflictsWithOverrides(suggestion string) bool {
	if len(s.overrides) == 0 {
		return false
	}
	name, value, _ := strings.Cut(suggestion, "=")
	_, err := s.Variant(Param{Name: name, Value: value})
	return err != nil
}

// isSettingOverridden reports whether the user has overridden the named setting, or another setting with the same effect.
func (s *Scenario) isSettingOverridden(name string) bool {
	related := [][]string{{"topology", "controlPlanes", "etcd"}, {"leaseDurationSeconds", leaseDurationFlag}}
	return slices.ContainsFunc(s.overrides, func(p Param) bool {
		return p.Name == name || strings.HasSuffix(p.Name, "."+name) ||
			slices.ContainsFunc(related, func(group []string) bool {
				return slices.Contains(group, name) && slices.Contains(group, p.Name)
			})
	})
}

package scenario

import (
	"fmt"
	"slices"
	"strings"

	"ksim/internal/scenario/source"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane/scheduler"
)

// WorstPlacement is the "worstPlacement" section, which makes the scheduler break ties towards machines that will fail.
type WorstPlacement struct {
	For   []string `yaml:"for" must:"be there" doc:"the machines that will fail: names, or zone/NAME"`
	Only  []string `yaml:"only" doc:"only these controllers or pods, such as replicaset/default/web-5d9c7b or pod/default/db-1; default: all"`
	Drain bool     `yaml:"drain" doc:"the machines will be drained, so the pods of Jobs avoid them"`
}

// checkWorstPlacement validates the worstPlacement section and resolves its zones to machines.
func (c *validator) checkWorstPlacement(in *WorstPlacement, s *spec.ClusterSpec) {
	if in == nil {
		return
	}
	machinesByTarget := map[string][]string{}
	var targets []string
	for _, m := range s.Machines() {
		machinesByTarget[m.Name] = []string{m.Name}
		targets = append(targets, m.Name)
		if m.Zone == "" {
			continue
		}
		zone := "zone/" + m.Zone
		machinesByTarget[zone] = append(machinesByTarget[zone], m.Name)
		if !slices.Contains(targets, zone) {
			targets = append(targets, zone)
		}
	}
	s.WorstPlacement = &spec.WorstPlacement{OnlyControllers: in.Only}
	for i, target := range in.For {
		if machinesByTarget[target] == nil {
			c.errorf(&in.For[i], "for: the cluster has no %q%s; want a machine or zone/NAME", target,
				source.SuggestClosestWord(target, targets))
		}
		s.WorstPlacement.FailingMachines = append(s.WorstPlacement.FailingMachines, machinesByTarget[target]...)
	}
	s.WorstPlacement.IsForDrain = in.Drain
	for i, controller := range in.Only {
		if err := checkPlacementEntry(controller, in.Only); err != nil {
			c.errorf(&in.Only[i], "only: %v", err)
		}
	}
}

// checkPlacementEntry returns an error if an entry of WorstPlacement.Only is malformed, or contradicts another one in all.
func checkPlacementEntry(entry string, all []string) error {
	prefix, name := scheduler.CutPlacementPrefix(entry)
	if prefix == scheduler.PlaceBesidePrefix && slices.Contains(all, scheduler.PlaceFirstPrefix+name) {
		return fmt.Errorf("%q has the prefixes %q and %q; want only one of them", name, scheduler.PlaceFirstPrefix, scheduler.PlaceBesidePrefix)
	}
	if strings.Contains(name, ":") {
		return fmt.Errorf("%q has an unknown prefix; want %q, %q or none", entry, scheduler.PlaceFirstPrefix, scheduler.PlaceBesidePrefix)
	}
	if strings.Count(name, "/") != 2 || name != strings.ToLower(name) {
		return fmt.Errorf("%q, want KIND/NAMESPACE/NAME in lower case, such as statefulset/default/db", name)
	}
	if strings.HasPrefix(name, "deployment/") {
		return fmt.Errorf("%q does not control pods itself; name its ReplicaSet", name)
	}
	return nil
}

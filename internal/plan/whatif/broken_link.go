package whatif

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// linkSide says where a machine is in relation to a broken link.
type linkSide int

const (
	neitherSide linkSide = iota // the machine reaches both sides
	nearSide
	farSide
	sideCount
)

func (s linkSide) reaches(other linkSide) bool {
	return s == other || s == neitherSide || other == neitherSide
}

// SetBrokenLink tells the tracker that two groups of machines cannot reach each other from now on, while both still reach all other
// machines. A workload then counts as up only while one of its pods reaches a quorum of the others, and a working pod of each dependency.
func (t *Tracker) SetBrokenLink(near, far []string) {
	t.addUpDurations()
	t.sideOfMachine = map[string]linkSide{}
	for _, machine := range near {
		t.sideOfMachine[machine] = nearSide
	}
	for _, machine := range far {
		t.sideOfMachine[machine] = farSide
	}
	t.updateStates()
}

// podsBySide holds the trace names of some of a workload's pods, for each side of a broken link.
type podsBySide [sideCount][]string

// countReachable returns how many of the pods can be reached from a side. If only is not empty, it counts only the pods named in it.
func (p *podsBySide) countReachable(from linkSide, only []string) int {
	count := 0
	for side, pods := range p {
		switch {
		case !from.reaches(linkSide(side)):
		case len(only) == 0:
			count += len(pods)
		default:
			for _, name := range only {
				if slices.Contains(pods, name) {
					count++
				}
			}
		}
	}
	return count
}

// applyBrokenLink marks the workloads as down that have enough pods, none of which works with the broken link.
func (t *Tracker) applyBrokenLink() {
	if !slices.ContainsFunc(t.workloads, func(w *workloadStats) bool { return w.NeedsOtherPods() }) {
		return
	}
	// working holds the serving pods that are not cut off from anything that they need.
	working := map[*workloadStats]*podsBySide{}
	for _, w := range t.workloads {
		working[w] = &podsBySide{}
	}
	for _, object := range t.clusterState.Objects(api.Pods) {
		pod := object.(*corev1.Pod)
		if w := t.workloadByServingPod[pod.UID]; w != nil && !w.state.IsDown() {
			side := t.sideOfMachine[pod.Spec.NodeName]
			working[w][side] = append(working[w][side], api.TraceObjectName(pod))
		}
	}
	// keepSides drops the workload's pods on the sides where they do not work, and reports whether there were any.
	keepSides := func(w *workloadStats, stateWithoutPods State, worksOn func(linkSide) bool) (dropped bool) {
		for side := range sideCount {
			if len(working[w][side]) > 0 && !worksOn(side) {
				working[w][side] = nil
				dropped = true
			}
		}
		if dropped && working[w].countReachable(neitherSide, nil) == 0 {
			w.state = stateWithoutPods
		}
		return dropped
	}
	for _, w := range t.workloads {
		members := *working[w]
		keepSides(w, StateBelowQuorum, func(side linkSide) bool { return members.countReachable(side, nil) >= w.Quorum })
	}
	for spreading := true; spreading; {
		spreading = false
		for _, w := range t.workloads {
			reachesAllDependencies := func(side linkSide) bool {
				return !slices.ContainsFunc(w.Needs, func(need Dependency) bool { return !t.reachesDependency(side, need, working) })
			}
			if keepSides(w, StateDependencyDown, reachesAllDependencies) {
				spreading = true
			}
		}
	}
}

// reachesDependency reports whether a side of the link reaches the node that provides a dependency, or one of the working pods that do.
func (t *Tracker) reachesDependency(from linkSide, need Dependency, working map[*workloadStats]*podsBySide) bool {
	if node, isNode := strings.CutPrefix(need.Name, nodeDependencyPrefix); isNode {
		return from.reaches(t.sideOfMachine[node])
	}
	return slices.ContainsFunc(need.AnyOf, func(name string) bool {
		provider := t.byName[name]
		if provider == nil || provider.readyPods == 0 && !provider.state.IsDown() { // It is not tracked, or all its pods have completed.
			return true
		}
		return working[provider].countReachable(from, need.Pods) > 0
	})
}

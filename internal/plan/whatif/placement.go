package whatif

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/sim/api"
	"ksim/sim/controlplane/scheduler"
)

// Rerun is an additional simulation of a disruption, for workloads that did not get their worst-case pod placement in the first one.
//
// A simulation gives every workload the worst placement that the scheduler could produce for it (see scheduler.WorstPlacement), so new
// pods gather on the nodes that will fail. Once those nodes are full, the remaining workloads are "crowded out" to safe nodes, and
// would wrongly appear to be unaffected. The same holds for a workload that needs db-1, if db-0 has got the failing node,
// and for a workload whose pod affinity makes its placement depend on that of another.
type Rerun struct {
	Workloads           []string `json:"workloads"` // the workloads whose results come from this run
	Drains              []string `json:"drains"`    // the workloads whose blocked or unfinished evictions are taken from this rerun
	PlaceOnFailingNodes string   `json:"placeOnly"` // comma-separated names of the controllers and pods that this rerun places on the failing nodes
	Run                 string   `json:"run"`       // the ksim command that reproduces this rerun
}

// ReplayCommandFor returns the command that shows what the disruption does to a workload.
func (r *DisruptionResult) ReplayCommandFor(workload string) string {
	for _, rerun := range slices.Backward(r.Reruns) {
		if slices.Contains(rerun.Workloads, workload) {
			return rerun.Run
		}
	}
	return r.Run
}

// DrainReplayCommandFor returns the command that shows how a workload blocks or delays the drain.
func (r *DisruptionResult) DrainReplayCommandFor(workload string) string {
	for _, rerun := range slices.Backward(r.Reruns) {
		if slices.Contains(rerun.Drains, workload) {
			return rerun.Run
		}
	}
	return r.Run
}

// WorstReplayCommand returns the command that shows the disruption's worst effect: an outage, or else a blocked drain, or else missing pods.
func (r *DisruptionResult) WorstReplayCommand() string {
	hasOutage := len(r.Workloads) > 0 && r.Workloads[0].Down > 0
	switch {
	case len(r.BlockedDrains) > 0 && !hasOutage:
		return r.DrainReplayCommandFor(r.BlockedDrains[0].Workload)
	case len(r.Workloads) > 0:
		return r.ReplayCommandFor(r.Workloads[0].Name)
	}
	return r.Run
}

// untriedPlacement is an assignment of new pods to nodes that has not been simulated yet, and may be worse for a workload than the one that
// has.
type untriedPlacement struct {
	placeOnFailingNodes string // comma-separated names of the controllers and pods to place on the failing nodes
	workload            string
	// placesDependency is set if placeOnFailingNodes names what the workload depends on, and not its own controller.
	placesDependency bool
	// omitsSomePods is set if the workload also has pods that placeOnFailingNodes does not cover. They may avoid the failing nodes in the
	// rerun, so the rerun may show less harm than the first run.
	omitsSomePods bool
	// isAffinityAlternative is set if this placement may bring more of the workload's pods to the failing nodes through pod affinity. Such a
	// placement cannot share a simulation with others.
	isAffinityAlternative bool
}

// findCrowdedOutControllers returns the controllers whose pods are on safe nodes only because other new pods have filled the nodes that
// will fail.
func (t *Tracker) findCrowdedOutControllers() []untriedPlacement {
	placement := t.run.WorstPlacement
	if placement == nil || !placement.HasCrowdedOutPods() {
		return nil
	}
	var found []untriedPlacement
	for _, pod := range listObjects[*corev1.Pod](t.clusterState, api.Pods) {
		w := t.byController[t.controllerOf(pod)]
		if w == nil || pod.DeletionTimestamp != nil || !placement.IsCrowdedOut(pod) {
			continue
		}
		controller := untriedPlacement{placeOnFailingNodes: scheduler.ControllerName(pod), workload: w.Name, omitsSomePods: len(w.Parts) > 1}
		if !slices.Contains(found, controller) {
			found = append(found, controller)
		}
	}
	return found
}

// untriedUpdatePlacements finds the StatefulSets whose pods may be apart only because the anti-affinity of their old revision still
// applied during the rolling update.
func (t *Tracker) untriedUpdatePlacements() []untriedPlacement {
	if t.run.WorstPlacement == nil {
		return nil
	}
	var found []untriedPlacement
	for _, pod := range t.run.WorstPlacement.PodsRepelledByOldRevision() {
		if w := t.byController[t.controllerOf(pod)]; w != nil {
			found = append(found, untriedPlacement{placeOnFailingNodes: nameOfObject(pod), workload: w.Name, omitsSomePods: true})
		}
	}
	return found
}

// untriedDependencyPlacements finds the dependencies of workloads that may survive this run only because of where their pods were
// scheduled. For each, it returns a placement that puts those pods on the failing nodes.
func (t *Tracker) untriedDependencyPlacements() []untriedPlacement {
	if t.run.WorstPlacement == nil {
		return nil
	}
	pods := t.livePods()
	var found []untriedPlacement
	for _, w := range t.workloads {
		for _, need := range w.Needs {
			names := t.podsToTryOnFailingNodes(need, pods)
			if len(need.Pods) == 0 {
				names = t.backendsToTryOnFailingNodes(need, pods)
			}
			if len(names) > 0 {
				slices.Sort(names)
				found = append(found, untriedPlacement{placeOnFailingNodes: strings.Join(names, ","), workload: w.Name, placesDependency: true})
			}
		}
	}
	return found
}

// podsToTryOnFailingNodes returns what to place on the failing nodes in order to take down a dependency on specific pods: the new pods in
// need.Pods, and the controllers to which pod affinity ties them. It returns nil unless one of these pods may be on a surviving node only
// because another pod of its StatefulSet was scheduled first.
func (t *Tracker) podsToTryOnFailingNodes(need Dependency, pods []*corev1.Pod) []string {
	placement := t.run.WorstPlacement
	var names []string
	isSpared := false
	for _, name := range need.Pods {
		i := slices.IndexFunc(pods, func(pod *corev1.Pod) bool { return nameOfObject(pod) == name })
		if i >= 0 && placement.TracksPod(pods[i]) {
			names = appendMissing(append(names, name), placement.AffinityTargetsOf(pods[i])...)
			isSpared = isSpared || placement.CouldSwapWithFailingSibling(pods[i], pods)
		}
	}
	if !isSpared {
		return nil
	}
	return names
}

// backendsToTryOnFailingNodes returns the controllers whose pods a rerun should place on the failing nodes, to see whether that takes down
// a Service with several workloads. Such a Service is down only if all its workloads are. A rerun is worthwhile only if a pod of those
// workloads escaped because the failing nodes were full; otherwise the result is nil.
func (t *Tracker) backendsToTryOnFailingNodes(need Dependency, pods []*corev1.Pod) []string {
	placement := t.run.WorstPlacement
	if len(need.AnyOf) < 2 {
		return nil
	}
	var names []string
	isSpared := false
	for _, pod := range pods {
		if placement.TracksPod(pod) && slices.Contains(need.AnyOf, t.workloadOf(pod)) {
			names = appendMissing(names, scheduler.ControllerName(pod))
			isSpared = isSpared || placement.IsCrowdedOut(pod)
		}
	}
	if !isSpared {
		return nil
	}
	return names
}

// NeedsRerun reports whether another placement of the new pods may be worse for some workload; see Rerun.
func (t *Tracker) NeedsRerun() bool { return len(t.untriedPlacements) > 0 }

// rerunUntriedPlacements repeats a disruption for the workloads and dependencies that escaped it only because other pods had filled the
// failing nodes. It continues until each has had a turn on those nodes, and merges the outcomes into result. simulate performs one run.
func (d Disruption) rerunUntriedPlacements(result *DisruptionResult, simulate func(Disruption) (*DisruptionResult, error)) error {
	waiting := slices.DeleteFunc(slices.Clone(result.untriedPlacements), func(p untriedPlacement) bool { return p.isAffinityAlternative })
	for batch := waiting; len(batch) > 0; {
		d.PlaceOnFailingNodes = joinNamesToPlace(batch)
		again, err := simulate(d)
		if err != nil {
			return err
		}
		placed := withoutPlacements(batch, again.untriedPlacements)
		if len(placed) == 0 && len(batch) > 1 { // The controllers compete for room on the failing nodes and none of them got enough, so try one alone.
			batch = batch[:1]
			continue
		}
		if len(placed) == 0 { // The pods that keep this controller's pods off the failing nodes fit nowhere else, so no worse placement is possible.
			placed = batch
		}
		result.merge(again, placed, d.PlaceOnFailingNodes)
		waiting = withoutPlacements(waiting, placed)
		batch = waiting
	}
	return nil
}

func joinNamesToPlace(placements []untriedPlacement) string {
	var names []string
	for _, placement := range placements {
		names = appendMissing(names, strings.Split(placement.placeOnFailingNodes, ",")...)
	}
	return strings.Join(names, ",")
}

func withoutPlacements(all, others []untriedPlacement) []untriedPlacement {
	return slices.DeleteFunc(slices.Clone(all), func(c untriedPlacement) bool { return slices.Contains(others, c) })
}

// merge replaces the results of some workloads in r with those of a rerun, which repeated the disruption with the given placements. A
// workload that is down because of a dependency can be so in either run, wherever its own pods are, so it keeps the longer outage.
func (r *DisruptionResult) merge(rerun *DisruptionResult, placements []untriedPlacement, placeOnly string) {
	var concerned, placedThemselves []string
	for _, placement := range placements {
		concerned = appendMissing(concerned, placement.workload)
		isMilder := placement.omitsSomePods && rerun.podsAffected(placement.workload) < r.podsAffected(placement.workload)
		if !placement.placesDependency && !isMilder {
			placedThemselves = appendMissing(placedThemselves, placement.workload)
		}
	}
	drains := r.takeDrainResults(rerun, placedThemselves)

	kept := r.worseThroughDependency(rerun)
	taken := []string{}
	for _, name := range placedThemselves {
		if !slices.Contains(kept, name) {
			taken = append(taken, name)
		}
	}
	// Consider only the workloads that the rerun was for, and their dependents. All other pods were kept off the failing nodes artificially,
	// so any outages that they cause are not realistic.
	concerned = rerun.withDependents(concerned)
	for _, name := range rerun.worseThroughDependency(r) {
		if slices.Contains(concerned, name) {
			taken = appendMissing(taken, name)
		}
	}
	if len(taken) == 0 && len(drains) == 0 {
		return
	}
	r.Workloads = r.Without(taken).Workloads
	for _, w := range rerun.Workloads {
		if slices.Contains(taken, w.Name) {
			r.Workloads = append(r.Workloads, w)
		}
	}
	SortWorkloadsWorstFirst(r.Workloads)
	for i := range r.Reruns {
		earlier := &r.Reruns[i]
		earlier.Workloads = slices.DeleteFunc(earlier.Workloads, func(name string) bool { return slices.Contains(taken, name) })
		earlier.Drains = slices.DeleteFunc(earlier.Drains, func(name string) bool { return slices.Contains(placedThemselves, name) })
	}
	r.Reruns = append(r.Reruns, Rerun{Workloads: taken, Drains: drains, PlaceOnFailingNodes: placeOnly})
}

// takeDrainResults replaces the blocked drains and the unfinished evictions of the named workloads with those from again. It returns
// the workloads that have any.
func (r *DisruptionResult) takeDrainResults(again *DisruptionResult, workloads []string) []string {
	taken := []string{} // not nil, so that JSON and --require see an empty list
	rest := r.Without(workloads)
	staysUnfinished := r.DrainSeconds == 0 && !rest.IsDrainComplete()
	r.BlockedDrains = rest.BlockedDrains
	r.StillTerminating = rest.StillTerminating
	for _, blocked := range again.BlockedDrains {
		if slices.Contains(workloads, blocked.Workload) {
			r.BlockedDrains = append(r.BlockedDrains, blocked)
			taken = appendMissing(taken, blocked.Workload)
		}
	}
	for _, unfinished := range again.StillTerminating {
		if slices.Contains(workloads, unfinished.Workload) {
			r.StillTerminating = append(r.StillTerminating, unfinished)
			taken = appendMissing(taken, unfinished.Workload)
		}
	}
	r.DrainSeconds = max(r.DrainSeconds, again.DrainSeconds)
	if staysUnfinished || again.DrainSeconds == 0 && len(taken) > 0 {
		r.DrainSeconds = 0
	}
	return taken
}

// withDependents adds to a list of workloads those that went down because of them, directly or indirectly.
func (r *DisruptionResult) withDependents(names []string) []string {
	for i := 0; i < len(names); i++ {
		for _, w := range r.Workloads {
			if slices.Contains(w.Needs, names[i]) {
				names = appendMissing(names, w.Name)
			}
		}
	}
	return names
}

// worseThroughDependency returns the workloads that lose a dependency in r, and are down for longer than in other.
func (r *DisruptionResult) worseThroughDependency(other *DisruptionResult) []string {
	downInOther := map[string]float64{}
	for _, w := range other.Workloads {
		downInOther[w.Name] = w.WorstCaseDownSeconds()
	}
	var names []string
	for _, w := range r.Workloads {
		if len(w.Needs) > 0 && w.WorstCaseDownSeconds() > downInOther[w.Name] {
			names = append(names, w.Name)
		}
	}
	return names
}

// placementAssumptions returns sentences for the report that explain how the new pods from the manifests are assigned to nodes. It returns
// nil if no manifests are applied.
func placementAssumptions(c *scenario.ClusterCopy) []string {
	if len(c.Stages()) == 0 {
		return nil
	}
	sentences := []string{"in each run, pods that have no node yet get the worst placement that the scheduler can produce " +
		"for their workload alone; the load of other new pods, a rollout or a scale-down can put them closer together"}
	if hasInterchangeableNodes(c) {
		sentences = append(sentences, "the nodes of a zone are alike, so the loss or drain of one stands for all")
	}
	return sentences
}

// MaintenanceAssumptions adapts a baseline's assumptions to a maintenance plan. The plan is a single run that drains every node, so no
// placement is the worst for all of its drains.
func MaintenanceAssumptions(c *scenario.ClusterCopy, assumed []string) []string {
	perCase := placementAssumptions(c)
	if perCase == nil {
		return assumed
	}
	others := slices.DeleteFunc(slices.Clone(assumed), func(sentence string) bool {
		return slices.Contains(perCase, sentence) || sentence == podArrivalOrderCaveat
	})
	return append(others, "pods that have no node yet get one of the placements that the scheduler can produce; only the list of "+
		"drains that PDBs can block assumes the worst one")
}

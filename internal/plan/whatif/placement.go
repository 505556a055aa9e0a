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
// would wrongly appear to be unaffected.
type Rerun struct {
	Workloads []string `json:"workloads"` // the workloads whose results come from this run
	PlaceOnly string   `json:"placeOnly"` // the value of the scenario parameter placeOnly
	Run       string   `json:"run"`       // the command that reproduces it
}

// RunOf returns the command that shows what the disruption does to a workload.
func (c *DisruptionResult) RunOf(workload string) string {
	for _, rerun := range slices.Backward(c.Reruns) {
		if slices.Contains(rerun.Workloads, workload) {
			return rerun.Run
		}
	}
	return c.Run
}

// crowdedOutController is a controller whose pods did not get their worst-case placement, because other new pods had already filled the
// nodes that will fail.
type crowdedOutController struct {
	name     string // as returned by scheduler.ControllerName
	workload string
	// isNeededPod is set if name is a single pod of a StatefulSet instead. workload is then a workload that depends on that pod.
	isNeededPod bool
}

// findCrowdedOut returns the controllers whose pods are on safe nodes only because other new pods have filled the nodes that will fail.
func (t *Tracker) findCrowdedOut() []crowdedOutController {
	placement := t.run.WorstPlacement
	if placement == nil || !placement.HasCrowdedOutPods() {
		return nil
	}
	var found []crowdedOutController
	for _, pod := range listObjects[*corev1.Pod](t.clusterState, api.Pods) {
		w := t.byPart[t.controllerOf(pod)]
		if w == nil || pod.DeletionTimestamp != nil || !placement.IsCrowdedOut(pod) {
			continue
		}
		if controller := (crowdedOutController{name: scheduler.ControllerName(pod), workload: w.Name}); !slices.Contains(found, controller) {
			found = append(found, controller)
		}
	}
	return found
}

// findSparedNeededPods returns the pods in Need.Pods that are on safe nodes, perhaps only because another pod of their StatefulSet was
// scheduled first.
func (t *Tracker) findSparedNeededPods() []crowdedOutController {
	placement := t.run.WorstPlacement
	if placement == nil {
		return nil
	}
	pods := t.livePods()
	var found []crowdedOutController
	for _, w := range t.workloads {
		for _, need := range w.Needs {
			for _, name := range need.Pods {
				i := slices.IndexFunc(pods, func(pod *corev1.Pod) bool { return nameOfObject(pod) == name })
				if i >= 0 && placement.IsSparedBySibling(pods[i], pods) {
					found = append(found, crowdedOutController{name: name, workload: w.Name, isNeededPod: true})
				}
			}
		}
	}
	return found
}

// NeedsRerun reports whether another placement of the new pods may be worse for some workload; see Rerun.
func (t *Tracker) NeedsRerun() bool { return len(t.crowdedOut) > 0 }

// rerunCrowdedOut repeats a disruption until each workload has had its worst-case pod placement (see Rerun), and merges the outcomes into
// result. simulate performs one run.
func (e Disruption) rerunCrowdedOut(result *DisruptionResult, simulate func(Disruption) (*DisruptionResult, error)) error {
	waiting := result.crowdedOut
	for batch := waiting; len(batch) > 0; {
		e.PlaceOnly = joinControllerNames(batch)
		again, err := simulate(e)
		if err != nil {
			return err
		}
		placed := withoutControllers(batch, again.crowdedOut)
		if len(placed) == 0 && len(batch) > 1 { // the controllers all crowd each other out, so try one alone
			batch = batch[:1]
			continue
		}
		if len(placed) == 0 { // the pods that crowd it out fit on no other node, so no worse placement is possible
			placed = batch
		}
		result.merge(again, placed, e.PlaceOnly)
		waiting = withoutControllers(waiting, placed)
		batch = waiting
	}
	return nil
}

func joinControllerNames(controllers []crowdedOutController) string {
	var names []string
	for _, controller := range controllers {
		names = appendMissing(names, controller.name)
	}
	return strings.Join(names, ",")
}

func withoutControllers(all, others []crowdedOutController) []crowdedOutController {
	return slices.DeleteFunc(slices.Clone(all), func(c crowdedOutController) bool { return slices.Contains(others, c) })
}

// merge replaces the results of some workloads in c with those from again, a rerun of the same disruption. These are the workloads of
// the controllers in placed, which got their worst-case placement in the rerun. An outage that a dependency causes does not depend on the
// workload's own placement, so it counts if it is the longer one, whichever run has shown it.
func (c *DisruptionResult) merge(again *DisruptionResult, placed []crowdedOutController, placeOnly string) {
	var taken []string
	for _, controller := range placed {
		if !controller.isNeededPod {
			taken = appendMissing(taken, controller.workload)
		}
	}
	c.takeDrainResults(again, taken)

	kept := c.worseThroughDependency(again)
	taken = slices.DeleteFunc(taken, func(name string) bool { return slices.Contains(kept, name) })
	taken = appendMissing(taken, again.worseThroughDependency(c)...)
	if len(taken) == 0 {
		return
	}
	c.Workloads = c.Without(taken).Workloads
	for _, w := range again.Workloads {
		if slices.Contains(taken, w.Name) {
			c.Workloads = append(c.Workloads, w)
		}
	}
	SortWorkloadsWorstFirst(c.Workloads)
	c.Reruns = append(c.Reruns, Rerun{Workloads: taken, PlaceOnly: placeOnly})
}

// takeDrainResults replaces the blocked drains and the unfinished evictions of the named workloads with those from again.
func (c *DisruptionResult) takeDrainResults(again *DisruptionResult, workloads []string) {
	rest := c.Without(workloads)
	c.BlockedDrains = rest.BlockedDrains
	c.StillTerminating = rest.StillTerminating
	for _, blocked := range again.BlockedDrains {
		if slices.Contains(workloads, blocked.Workload) {
			c.BlockedDrains = append(c.BlockedDrains, blocked)
		}
	}
	for _, unfinished := range again.StillTerminating {
		if slices.Contains(workloads, unfinished.Workload) {
			c.StillTerminating = append(c.StillTerminating, unfinished)
		}
	}
}

// worseThroughDependency returns the workloads that lose a dependency in c, and are down for longer than in other.
func (c *DisruptionResult) worseThroughDependency(other *DisruptionResult) []string {
	downInOther := map[string]float64{}
	for _, w := range other.Workloads {
		downInOther[w.Name] = w.DownAtWorst()
	}
	var names []string
	for _, w := range c.Workloads {
		if len(w.Needs) > 0 && w.DownAtWorst() > downInOther[w.Name] {
			names = append(names, w.Name)
		}
	}
	return names
}

// assumedPlacement returns sentences for the report that explain how the new pods from the manifests are assigned to nodes. It returns
// nil if no manifests are applied.
func assumedPlacement(c *scenario.Copy) []string {
	if len(c.Stages()) == 0 {
		return nil
	}
	sentences := []string{"in each run, pods that have no node yet get the worst placement that the scheduler can produce"}
	if hasInterchangeableNodes(c) {
		sentences = append(sentences, "the nodes of a zone are alike, so the loss or drain of one stands for all")
	}
	return sentences
}

// AssumedForMaintenance adapts a baseline's assumptions to a maintenance plan. The plan is a single run that drains every node, so no
// placement is the worst for all of its drains.
func AssumedForMaintenance(c *scenario.Copy, assumed []string) []string {
	perCase := assumedPlacement(c)
	if perCase == nil {
		return assumed
	}
	others := slices.DeleteFunc(slices.Clone(assumed), func(sentence string) bool { return slices.Contains(perCase, sentence) })
	return append(others, "pods that have no node yet get one of the placements that the scheduler can produce; only the list of "+
		"drains that PDBs can block assumes the worst one")
}

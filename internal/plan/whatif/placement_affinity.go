package whatif

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/internal/scenario"
	"ksim/sim/api"
	"ksim/sim/controlplane/scheduler"
)

// findAffinityAlternatives returns the placements in which pod affinity may bring more pods of a workload to the failing nodes.
func (t *Tracker) findAffinityAlternatives() []untriedPlacement {
	placement := t.run.WorstPlacement
	if placement == nil {
		return nil
	}
	nodes := listObjects[*corev1.Node](t.clusterState, api.Nodes)
	isInChange := t.podsOfChangedWorkloads()
	seen := map[string]bool{}
	var found []untriedPlacement
	for _, pod := range t.livePods() {
		if !placement.IsPlacedOffFailingNodes(pod) {
			continue
		}
		w, controller := t.byController[t.controllerOf(pod)], scheduler.ControllerName(pod)
		if w == nil || seen[controller] {
			continue
		}
		seen[controller] = true
		isInBase := !isInChange[pod.UID]
		isInstalledLater := func(other *corev1.Pod) bool { return isInBase && isInChange[other.UID] }
		for _, list := range placement.AffinityAlternatives(pod, nodes, isInstalledLater) {
			found = append(found, untriedPlacement{placeOnFailingNodes: strings.Join(list, ","), workload: w.Name, isAffinityAlternative: true})
		}
	}
	return found
}

// podsOfChangedWorkloads returns the pods of the workloads that are in the files of --change.
func (t *Tracker) podsOfChangedWorkloads() map[types.UID]bool {
	if t.run.Scenario.Copy == nil {
		return nil
	}
	isInChange := map[string]bool{}
	for _, o := range t.run.Scenario.Copy.Objects() {
		isInChange[workloadName(o.Kind, o.Namespace, o.Name)] = o.InProposedChange
	}
	pods := map[types.UID]bool{}
	for _, pod := range listObjects[*corev1.Pod](t.clusterState, api.Pods) {
		if t.run.WorstPlacement.TracksPod(pod) && isInChange[t.controllerOf(pod)] {
			pods[pod.UID] = true
		}
	}
	return pods
}

// rerunForAffinity repeats a disruption with each placement that findAffinityAlternatives has found. It merges an outcome into result if
// it is worse for the workload concerned. The other parameters are as for Simulate.
func (d Disruption) rerunForAffinity(result *DisruptionResult, c *scenario.ClusterCopy, b *Baseline, observeFor time.Duration,
	progress func(time.Duration) bool) error {
	try := func(placement untriedPlacement) error {
		affected := result.podsAffected(placement.workload)
		if affected >= b.Find(placement.workload).Wanted {
			return nil
		}
		d.PlaceOnFailingNodes = placement.placeOnFailingNodes
		t, err := d.runUntilStart(c, b, progress)
		if err != nil {
			return err
		}
		defer t.run.Close()
		if t.countPodsOnFailingNodes(placement.workload) <= affected {
			return nil
		}
		if err := t.observe(observeFor, t.isOutcomeFinal); err != nil {
			return err
		}
		again, err := t.result(c.Dump, d)
		if err != nil {
			return err
		}
		affectedAgain := again.podsAffected(placement.workload)
		isSlowerDrain := again.DrainSeconds > max(result.DrainSeconds, observeFor.Seconds())
		if affectedAgain > affected || affectedAgain == affected && isSlowerDrain {
			result.merge(again, []untriedPlacement{placement}, d.PlaceOnFailingNodes)
		}
		return nil
	}
	for _, placement := range result.untriedPlacements {
		if !placement.isAffinityAlternative {
			continue
		}
		if err := try(placement); err != nil {
			return err
		}
	}
	return nil
}

func (t *Tracker) countPodsOnFailingNodes(workload string) int {
	count := 0
	for _, pod := range t.livePods() {
		if t.run.WorstPlacement.IsOnFailingNode(pod) && t.workloadOf(pod) == workload {
			count++
		}
	}
	return count
}

// podsAffected returns the largest number of ready pods that a workload was missing at one time, plus the number of its pods that blocked
// the drain.
func (r *DisruptionResult) podsAffected(workload string) int {
	count := 0
	if i := slices.IndexFunc(r.Workloads, func(w DegradedWorkload) bool { return w.Name == workload }); i >= 0 {
		count = r.Workloads[i].Wanted - r.Workloads[i].Lowest
	}
	for _, blocked := range r.BlockedDrains {
		if blocked.Workload == workload {
			count++
		}
	}
	return count
}

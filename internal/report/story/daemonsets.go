package story

import (
	"cmp"

	"ksim/sim"
)

// This file counts the missing pods of DaemonSets. A pod is missing if it has finished, as after an eviction by its kubelet, and has not
// been replaced yet. The controller deletes a node's first failed pod at once. Before it deletes each further one, it waits for a delay
// that doubles from 1 s up to 15 min (failedPodsBackoff in pkg/controller/daemon, v1.36).

// missingDaemonPod is a finished pod of a DaemonSet.
type missingDaemonPod struct {
	*PodLifecycle
	until sim.Time // when the pod was removed or orphaned, or got a successor on its node; neverHappenedTime if none of these happened
}

// missingDaemonPods returns the pods of DaemonSets that finished before they were deleted.
func (r *runIndex) missingDaemonPods() []*missingDaemonPod {
	type slot struct{ daemonSet, node string }
	var all []*missingDaemonPod
	latest := map[slot]*missingDaemonPod{}
	for _, p := range r.run.Pods {
		if objectKind(p.Owner) != "daemonset" {
			continue
		}
		at := slot{p.Owner, p.Node}
		if previous := latest[at]; previous != nil { // With maxSurge, the controller does not wait until the failed pod is gone.
			previous.until = min(previous.until, p.CreatedAt)
		}
		if p.finishedAt != 0 && p.finishedAt < p.MarkedForDeletionAt { // A pod that was deleted first has not failed.
			latest[at] = &missingDaemonPod{p, min(p.RemovedAt, cmp.Or(p.orphanedAt, neverHappenedTime))}
			all = append(all, latest[at])
		}
	}
	return all
}

// countMissingDaemonPods records when the number of missing pods of all DaemonSets goes up or down.
func (f *failureCounter) countMissingDaemonPods() {
	for _, p := range f.missingDaemonPods() {
		f.count(columnPodsMissing, p.finishedAt, p.until)
	}
}

// isDaemonSetBackingOff reports whether, at the end of the run, a DaemonSet has yet to replace a pod on a node that could run it.
func (r *runIndex) isDaemonSetBackingOff(end sim.Time) bool {
	for _, p := range r.missingDaemonPods() {
		if p.until == neverHappenedTime && r.isReadyWithoutFaults(p.Node, end) {
			return true
		}
	}
	return false
}

package story

import (
	"slices"

	"ksim/sim"
	"ksim/sim/api"
)

// replicasChange records the number of pods that a workload asks for from a time on.
type replicasChange struct {
	at       sim.Time
	replicas int
}

// replicasHistory holds the changes of spec.replicas of each Deployment and StatefulSet in order, by the workload's name in the trace.
type replicasHistory map[string][]replicasChange

// record notes the replicas of a workload if they have changed. object is nil if the workload has been deleted.
func (h replicasHistory) record(workload string, object api.Object, now sim.Time) {
	replicas := 0
	if object != nil {
		_, _, replicas = WorkloadSpec(object)
	}
	if changes := h[workload]; len(changes) == 0 || changes[len(changes)-1].replicas != replicas {
		h[workload] = append(changes, replicasChange{now, replicas})
	}
}

// at returns the replicas of a workload at time t, or 0 if it did not exist then. isKnown is false if the workload was never recorded.
func (h replicasHistory) at(workload string, t sim.Time) (replicas int, isKnown bool) {
	for _, change := range slices.Backward(h[workload]) {
		if change.at <= t {
			return change.replicas, true
		}
	}
	return 0, len(h[workload]) > 0
}

func (r *Recorder) onDeploymentChange(key string, object api.Object) {
	r.replicas.record("deployment/"+key, object, r.now)
}

// desiredPodsAt returns how many pods a workload asked for at time t: 0 if it did not exist. For a DaemonSet it returns w.Wanted at any
// time, because that number follows the nodes and not the user's wishes.
func (s *StateIndex) desiredPodsAt(w *Workload, t sim.Time) int {
	if replicas, isKnown := s.run.replicas.at(w.traceName(), t); isKnown {
		return replicas
	}
	return w.Wanted
}

// podSupply says whether a workload had as many working pods as it asked for, from a time on.
type podSupply struct {
	at         sim.Time
	isComplete bool
}

// podSupplyChanges returns a workload's supply of pods at the start of the run and at every later time at which it may have changed,
// oldest first.
func (s *StateIndex) podSupplyChanges(w *Workload) []podSupply {
	counts := s.PodCounts(s.podsOf(w))
	times := []sim.Time{s.run.Start}
	for _, count := range counts {
		times = append(times, max(count.Time, s.run.Start))
	}
	for _, change := range s.run.replicas[w.traceName()] {
		if change.at <= s.run.Start.Add(s.run.Duration) {
			times = append(times, change.at)
		}
	}
	slices.Sort(times)
	var all []podSupply
	serving := 0
	for _, t := range slices.Compact(times) {
		for len(counts) > 0 && counts[0].Time <= t {
			serving = counts[0].Serving
			counts = counts[1:]
		}
		all = append(all, podSupply{t, serving >= s.desiredPodsAt(w, t)})
	}
	return all
}

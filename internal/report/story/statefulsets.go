package story

import (
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
)

// This file counts the missing pods of StatefulSets. A pod is missing while the set's spec asks for its ordinal, and no pod with that
// ordinal exists that is neither Terminating nor finished.

// ordinalRange is the range of pod ordinals that a StatefulSet asks for. It is empty if the set has been deleted.
type ordinalRange struct {
	first, count int
}

func (o ordinalRange) contains(ordinal int) bool {
	return o.first <= ordinal && ordinal < o.first+o.count
}

// ordinalsChange records the ordinals that a StatefulSet asks for from a time on.
type ordinalsChange struct {
	at       sim.Time
	ordinals ordinalRange
}

// ordinalHistory holds the changes of each StatefulSet in order, by the set's name in the trace.
type ordinalHistory map[string][]ordinalsChange

func (r *Recorder) onStatefulSetChange(key string, object api.Object) {
	var wanted ordinalRange
	if set, exists := object.(*appsv1.StatefulSet); exists && set.DeletionTimestamp == nil {
		wanted.count = int(ptr.Deref(set.Spec.Replicas, 1))
		if set.Spec.Ordinals != nil {
			wanted.first = int(set.Spec.Ordinals.Start)
		}
	}
	name := "statefulset/" + key
	changes := r.wantedOrdinals[name]
	if len(changes) == 0 || changes[len(changes)-1].ordinals != wanted {
		r.wantedOrdinals[name] = append(changes, ordinalsChange{r.now, wanted})
	}
}

// missingPodChanges returns when the number of a StatefulSet's missing pods changes, and by how much, in no particular order. pods are
// all pods that the set has ever owned.
func (r *runIndex) missingPodChanges(set string, pods []*PodLifecycle) []countChange {
	var changes []countChange
	add := func(delta int, from, to sim.Time) {
		if from < to {
			changes = append(changes, countChange{from, columnPodsMissing, delta}, countChange{to, columnPodsMissing, -delta})
		}
	}
	specs := r.run.wantedOrdinals[set]
	for i, spec := range specs {
		until := neverHappenedTime
		if i+1 < len(specs) {
			until = specs[i+1].at
		}
		add(spec.ordinals.count, spec.at, until)
		for _, p := range pods {
			ordinal, err := strconv.Atoi(p.Name[strings.LastIndex(p.Name, "-")+1:])
			if err == nil && spec.ordinals.contains(ordinal) {
				add(-1, max(spec.at, p.CreatedAt), min(until, p.becameInactiveAt(), p.RemovedAt))
			}
		}
	}
	return changes
}

// missingPodsAt returns how many pods a StatefulSet is missing at time t. It returns 0 for any other kind of object.
func (r *runIndex) missingPodsAt(object string, t sim.Time) int {
	pods := filter(r.run.Pods, func(p *PodLifecycle) bool { return p.Owner == object })
	missing := 0
	for _, change := range r.missingPodChanges(object, pods) {
		if change.at <= t {
			missing += change.delta
		}
	}
	return missing
}

func (f *failureCounter) countMissingPods() {
	podsByOwner := map[string][]*PodLifecycle{}
	for _, p := range f.run.Pods {
		if objectKind(p.Owner) == "statefulset" {
			podsByOwner[p.Owner] = append(podsByOwner[p.Owner], p)
		}
	}
	for set := range f.run.wantedOrdinals { // any order: the changes are sorted by time, and summed
		f.countChanges = append(f.countChanges, f.missingPodChanges(set, podsByOwner[set])...)
	}
}

package story

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
)

// This file counts the missing pods of StatefulSets, and says what a set is waiting for. A pod is missing if the set's spec asks for its
// ordinal, but the pod is Terminating, has finished, or does not exist.

// statefulSetSpec is the part of a StatefulSet's spec that decides when it creates pods. It is zero if the set has been deleted.
type statefulSetSpec struct {
	firstOrdinal, replicas int
	minReady               time.Duration
}

// asksFor reports whether the ordinal of a pod is in the range that the spec asks for.
func (s statefulSetSpec) asksFor(p *PodLifecycle) bool {
	return s.firstOrdinal <= p.ordinal() && p.ordinal() < s.firstOrdinal+s.replicas
}

// ordinal returns the number at the end of the name of a StatefulSet's pod, or -1 if there is none.
func (p *PodLifecycle) ordinal() int {
	ordinal, err := strconv.Atoi(p.Name[strings.LastIndex(p.Name, "-")+1:])
	if err != nil {
		return -1
	}
	return ordinal
}

// statefulSetSpecChange records the spec that a StatefulSet has from a time on.
type statefulSetSpecChange struct {
	at sim.Time
	statefulSetSpec
}

// statefulSetSpecHistory holds the changes of each StatefulSet in order, by the set's name in the trace.
type statefulSetSpecHistory map[string][]statefulSetSpecChange

// at returns the spec of a StatefulSet at time t.
func (h statefulSetSpecHistory) at(set string, t sim.Time) statefulSetSpec {
	for _, change := range slices.Backward(h[set]) {
		if change.at <= t {
			return change.statefulSetSpec
		}
	}
	return statefulSetSpec{}
}

// onStatefulSetChange records a StatefulSet's spec if it has changed. object is nil if the set has been deleted.
func (r *Recorder) onStatefulSetChange(key string, object api.Object) {
	r.replicas.record("statefulset/"+key, object, r.now)
	var spec statefulSetSpec
	if set, exists := object.(*appsv1.StatefulSet); exists && set.DeletionTimestamp == nil {
		spec.replicas = int(ptr.Deref(set.Spec.Replicas, 1))
		spec.minReady = time.Duration(set.Spec.MinReadySeconds) * time.Second
		if set.Spec.Ordinals != nil {
			spec.firstOrdinal = int(set.Spec.Ordinals.Start)
		}
	}
	if name := "statefulset/" + key; spec != r.statefulSetSpecs.at(name, r.now) {
		r.statefulSetSpecs[name] = append(r.statefulSetSpecs[name], statefulSetSpecChange{r.now, spec})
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
	specs := r.run.statefulSetSpecs[set]
	for i, spec := range specs {
		until := neverHappenedTime
		if i+1 < len(specs) {
			until = specs[i+1].at
		}
		// Count all requested pods as missing, and subtract each one for as long as it is active.
		add(spec.replicas, spec.at, until)
		for _, p := range pods {
			if spec.asksFor(p) {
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

// isStatefulSetAwaitingAvailability reports whether, at time t, a StatefulSet that is missing pods has a ready pod whose minReadySeconds
// have not passed yet.
func (r *runIndex) isStatefulSetAwaitingAvailability(t sim.Time) bool {
	const reactionTime = 5 * time.Second // A heuristic: how long the controller may take to create the next pod.
	hasAllPods := map[string]bool{}      // the sets that have been checked, and miss no pod
	for _, p := range r.run.Pods {
		minReady := r.run.statefulSetSpecs.at(p.Owner, t).minReady
		if minReady == 0 || hasAllPods[p.Owner] || !p.Exists() || p.IsTerminating() {
			continue
		}
		if last := p.lastStatus(); last.Ready && last.Time > r.run.Start && t.Sub(last.Time) < minReady+reactionTime {
			if r.missingPodsAt(p.Owner, t) > 0 {
				return true
			}
			hasAllPods[p.Owner] = true
		}
	}
	return false
}

// describeStatefulSetWait says for which Terminating pod a StatefulSet is waiting at time t, or returns "" if it has none. cause is the
// last event about that pod.
func (r *runIndex) describeStatefulSetWait(set string, t sim.Time) (text string, cause *sim.Event) {
	terminating := filter(r.run.Pods, func(p *PodLifecycle) bool { return p.Owner == set && p.MarkedForDeletionAt <= t && t < p.RemovedAt })
	if len(terminating) == 0 {
		return "", nil
	}
	byOrdinal := func(a, b *PodLifecycle) int { return a.ordinal() - b.ordinal() }
	// A StatefulSet creates pods from the lowest ordinal up, and only then removes surplus ones, from the highest down.
	p, why := slices.MaxFunc(terminating, byOrdinal), "it no longer wants that pod"
	if wanted := filter(terminating, r.run.statefulSetSpecs.at(set, t).asksFor); len(wanted) > 0 {
		p, why = slices.MinFunc(wanted, byOrdinal), "it never runs two pods with the same name"
	}
	text = fmt.Sprintf("is waiting for %s, which has been Terminating since %s: %s",
		objectBaseName(p.Name), FormatClock(r.sinceScenarioStart(p.MarkedForDeletionAt)), why)
	if missing := r.missingPodsAt(set, t); missing > 1 {
		text += fmt.Sprintf("; %d of the pods that it asks for are Terminating, have finished or do not exist", missing)
	}
	cause, _ = lastEventAbout(r.run, []string{p.Name}, r.sinceScenarioStart(t))
	return text, cause
}

// countMissingStatefulSetPods records when the number of missing pods of all StatefulSets goes up or down.
func (f *failureCounter) countMissingStatefulSetPods() {
	podsByOwner := map[string][]*PodLifecycle{}
	for _, p := range f.run.Pods {
		if objectKind(p.Owner) == "statefulset" {
			podsByOwner[p.Owner] = append(podsByOwner[p.Owner], p)
		}
	}
	for set := range f.run.statefulSetSpecs { // any order: the changes are sorted by time, and summed
		f.countChanges = append(f.countChanges, f.missingPodChanges(set, podsByOwner[set])...)
	}
}

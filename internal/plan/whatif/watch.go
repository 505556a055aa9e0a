package whatif

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// exposureTracker records the intervals during which a workload has no spare pod or etcd has no spare member.
type exposureTracker struct {
	*podTracker
	// pods that each workload must keep: one, or the minimum set by its PodDisruptionBudget
	minPods      map[*workloadStats]int
	exposedSince map[string]time.Duration
	neverSpare   []string
	exposures    []Exposure
	etcdChanges  uint64 // value of the etcd state change counter at the last update
}

const etcdMembers = "etcd"

func newExposureTracker(t *podTracker) *exposureTracker {
	w := &exposureTracker{podTracker: t, minPods: map[*workloadStats]int{}, exposedSince: map[string]time.Duration{}, neverSpare: []string{}}
	for _, obj := range t.world.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		g := t.counted[pod.UID]
		if g == nil || g.ready == 0 || strings.HasPrefix(g.name, "pod/") {
			continue
		}
		w.minPods[g] = max(w.minPods[g], 1)
		for _, obj := range t.world.Objects(api.PodDisruptionBudgets) {
			budget := obj.(*policyv1.PodDisruptionBudget)
			// Skip a PDB that covers several workloads: it sets no minimum for any single one.
			if budget.Namespace == pod.Namespace && int(budget.Status.ExpectedPods) <= g.wanted && pdbSelects(budget, pod) {
				w.minPods[g] = max(w.minPods[g], int(budget.Status.DesiredHealthy))
			}
		}
	}
	for _, g := range t.sorted {
		if least, ok := w.minPods[g]; ok && g.ready <= least {
			w.neverSpare = append(w.neverSpare, g.name)
			delete(w.minPods, g)
		}
	}
	return w
}

// update refreshes the pod counts and the etcd state, and opens or closes exposure intervals accordingly.
func (w *exposureTracker) update(now time.Duration) {
	w.podTracker.update(now)
	for _, g := range w.sorted {
		if least, ok := w.minPods[g]; ok {
			w.setExposed(g.name, g.ready <= least, now)
		}
	}
	if state := w.world.Changes().ByInput[truth.EtcdState]; state != w.etcdChanges {
		w.etcdChanges = state
		members, up := w.world.Etcd().Members, 0
		for _, m := range members {
			if m.Up {
				up++
			}
		}
		w.setExposed(etcdMembers, len(members) > 2 && up <= len(members)/2+1, now)
	}
}

// setExposed records whether the named workload currently has no spare capacity, opening or closing its exposure
// interval on a change.
func (w *exposureTracker) setExposed(name string, tight bool, now time.Duration) {
	from, was := w.exposedSince[name]
	switch {
	case tight && !was:
		w.exposedSince[name] = now
	case !tight && was:
		delete(w.exposedSince, name)
		w.exposures = append(w.exposures, Exposure{name, seconds(from - scenario.DisruptionTime), seconds(now - scenario.DisruptionTime)})
	}
}

// closeIntervals closes all exposure intervals that are still open.
func (w *exposureTracker) closeIntervals() {
	for _, g := range w.sorted {
		w.setExposed(g.name, false, w.lastUpdate)
	}
	w.setExposed(etcdMembers, false, w.lastUpdate)
}

// recordResults fills in each stage's start time, duration and failure from the step results. An exposure interval is
// assigned to the stage in which it started.
func (p *Plan) recordResults(steps []runner.StepResult, exposed []Exposure) {
	begun := map[string]*Stage{}
	for i := range p.Stages {
		p.Stages[i].Failed = "not begun: the pods were not all back after the node before it"
		begun[p.Stages[i].Node] = &p.Stages[i]
	}
	for i, step := range steps {
		s := begun[step.Name]
		if s == nil {
			continue
		}
		begins, ends := step.T, step.Ended
		if i+1 < len(steps) {
			ends = steps[i+1].T
		}
		s.Begins = seconds(begins - scenario.DisruptionTime)
		s.Took = seconds(ends - begins)
		s.Failed = ""
		if step.Exit != 0 {
			s.Failed = lastLine(step.Stderr)
		}
		p.Took = seconds(ends - scenario.DisruptionTime)
		for _, e := range exposed {
			if e.From >= s.Begins && (i+1 == len(steps) || e.From < seconds(ends-scenario.DisruptionTime)) {
				s.Exposed = append(s.Exposed, e)
			}
		}
	}
}

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}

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
type watch struct {
	*tally
	least   map[*group]int // pods that each workload must keep: one, or the minimum set by its PodDisruptionBudget
	since   map[string]time.Duration
	never   []string
	exposed []Exposure
	etcd    uint64 // value of the etcd state change counter at the last update
}

const etcdMembers = "etcd"

func newWatch(t *tally) *watch {
	w := &watch{tally: t, least: map[*group]int{}, since: map[string]time.Duration{}, never: []string{}}
	for _, obj := range t.world.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		g := t.counted[pod.UID]
		if g == nil || g.ready == 0 || strings.HasPrefix(g.name, "pod/") {
			continue
		}
		w.least[g] = max(w.least[g], 1)
		for _, obj := range t.world.Objects(api.PodDisruptionBudgets) {
			budget := obj.(*policyv1.PodDisruptionBudget)
			// Skip a PDB that covers several workloads: it sets no minimum for any single one.
			if budget.Namespace == pod.Namespace && int(budget.Status.ExpectedPods) <= g.wanted && selects(budget, pod) {
				w.least[g] = max(w.least[g], int(budget.Status.DesiredHealthy))
			}
		}
	}
	for _, g := range t.order {
		if least, ok := w.least[g]; ok && g.ready <= least {
			w.never = append(w.never, g.name)
			delete(w.least, g)
		}
	}
	return w
}

// update refreshes the pod counts and the etcd state, and opens or closes exposure intervals accordingly.
func (w *watch) look(now time.Duration) {
	w.tally.look(now)
	for _, g := range w.order {
		if least, ok := w.least[g]; ok {
			w.note(g.name, g.ready <= least, now)
		}
	}
	if state := w.world.Changes().Of[truth.EtcdState]; state != w.etcd {
		w.etcd = state
		members, up := w.world.Etcd().Members, 0
		for _, m := range members {
			if m.Up {
				up++
			}
		}
		w.note(etcdMembers, len(members) > 2 && up <= len(members)/2+1, now)
	}
}

// setExposed records whether the named workload currently has no spare capacity, opening or closing its exposure
// interval on a change.
func (w *watch) note(name string, tight bool, now time.Duration) {
	from, was := w.since[name]
	switch {
	case tight && !was:
		w.since[name] = now
	case !tight && was:
		delete(w.since, name)
		w.exposed = append(w.exposed, Exposure{name, seconds(from - scenario.LostAt), seconds(now - scenario.LostAt)})
	}
}

// closeIntervals closes all exposure intervals that are still open.
func (w *watch) end() {
	for _, g := range w.order {
		w.note(g.name, false, w.at)
	}
	w.note(etcdMembers, false, w.at)
}

// recordResults fills in each stage's start time, duration and failure from the step results. An exposure interval is
// assigned to the stage in which it started.
func (p *Plan) judge(steps []runner.StepResult, exposed []Exposure) {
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
		s.Begins = seconds(begins - scenario.LostAt)
		s.Took = seconds(ends - begins)
		s.Failed = ""
		if step.Exit != 0 {
			s.Failed = lastLine(step.Stderr)
		}
		p.Took = seconds(ends - scenario.LostAt)
		for _, e := range exposed {
			if e.From >= s.Begins && (i+1 == len(steps) || e.From < seconds(ends-scenario.LostAt)) {
				s.Exposed = append(s.Exposed, e)
			}
		}
	}
}

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}

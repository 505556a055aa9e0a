package whatif

import (
	"math"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// redundancyGapTracker records the intervals during which a workload has no spare pod or etcd has no spare member.
type redundancyGapTracker struct {
	*Tracker
	// pods that each workload must keep: one, its quorum, or the minimum set by its PodDisruptionBudget
	minPods                 map[*workloadStats]int
	gapStartTimes           map[string]time.Duration
	neverRedundantWorkloads []string
	gaps                    []RedundancyGap
	etcdChangeCount         uint64 // value of the etcd state change counter at the last update
}

const etcdWorkloadName = "etcd"

func newRedundancyGapTracker(t *Tracker) *redundancyGapTracker {
	w := &redundancyGapTracker{Tracker: t, minPods: map[*workloadStats]int{}, gapStartTimes: map[string]time.Duration{}, neverRedundantWorkloads: []string{}}
	for _, obj := range t.clusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		g := t.workloadByServingPod[pod.UID]
		if g == nil || hasKind(g.Name, "pod", "daemonset") {
			continue
		}
		w.minPods[g] = max(w.minPods[g], g.Quorum, 1)
	}
	budgets, selected := t.podsOfEachPDB()
	for i, budget := range budgets {
		for _, pod := range selected[i] {
			g := t.workloadByServingPod[pod.UID]
			// Skip a PDB that covers several workloads: it sets no minimum for any single one.
			if _, isTracked := w.minPods[g]; isTracked && int(budget.Status.ExpectedPods) <= g.Wanted {
				w.minPods[g] = max(w.minPods[g], int(budget.Status.DesiredHealthy))
			}
		}
	}
	for _, g := range t.workloads {
		if least, ok := w.minPods[g]; ok && g.readyPods <= least {
			w.neverRedundantWorkloads = append(w.neverRedundantWorkloads, g.Name)
			delete(w.minPods, g)
		}
	}
	return w
}

// update refreshes the pod counts and the etcd state, and starts or ends each RedundancyGap accordingly.
func (t *redundancyGapTracker) update(now time.Duration) {
	t.Update(now)
	if t.lastPodChange == t.now { // update runs after every event, and few events change a pod
		for _, g := range t.workloads {
			if least, ok := t.minPods[g]; ok {
				t.setGapOpen(g.Name, g.readyPods <= least, now)
			}
		}
	}
	if state := t.clusterState.ChangeCounters().ByCategory[truth.CategoryEtcdState]; state != t.etcdChangeCount {
		t.etcdChangeCount = state
		members, up := t.clusterState.Etcd().Members, 0
		for _, m := range members {
			if m.Up {
				up++
			}
		}
		t.setGapOpen(etcdWorkloadName, len(members) > 2 && up <= len(members)/2+1, now)
	}
}

// setGapOpen records whether the named workload currently has no spare pod (tight). When that changes, it starts or ends the workload's
// RedundancyGap.
func (t *redundancyGapTracker) setGapOpen(name string, tight bool, now time.Duration) {
	from, was := t.gapStartTimes[name]
	switch {
	case tight && !was:
		t.gapStartTimes[name] = now
	case !tight && was:
		delete(t.gapStartTimes, name)
		t.gaps = append(t.gaps, RedundancyGap{name, roundedSeconds(from - scenario.DumpScenarioFaultTime), roundedSeconds(now - scenario.DumpScenarioFaultTime)})
	}
}

// closeGaps ends every RedundancyGap that is still in progress.
func (t *redundancyGapTracker) closeGaps() {
	for _, g := range t.workloads {
		t.setGapOpen(g.Name, false, t.now)
	}
	t.setGapOpen(etcdWorkloadName, false, t.now)
}

// recordResults fills in each stage's start time, duration and failure from the step results, and lists the other commands
// that failed. whyStopped is the reason for the stages that never began.
func (p *MaintenancePlan) recordResults(steps []runner.StepResult, exposed []RedundancyGap, whyStopped string) {
	begun := map[string]*MaintenanceStage{}
	for i := range p.Stages {
		p.Stages[i].Failed = "not started: " + whyStopped
		begun[p.Stages[i].Node] = &p.Stages[i]
	}
	for i, step := range steps {
		s := begun[step.Name]
		if s == nil {
			if step.ExitCode != 0 {
				p.FailedCommands = append(p.FailedCommands, FailedCommand{strings.TrimSpace(step.Command), lastLine(step.Stderr)})
			}
			continue
		}
		begins, ends := step.T, step.EndedAt
		if i+1 < len(steps) {
			ends = steps[i+1].T
		}
		s.Begins = roundedSeconds(begins - scenario.DumpScenarioFaultTime)
		s.Took = roundedSeconds(ends - begins)
		s.Failed = ""
		if step.ExitCode != 0 {
			s.Failed = lastLine(step.Stderr)
		}
		if i+1 == len(steps) && s == &p.Stages[len(p.Stages)-1] && s.Failed == "" {
			p.WhyNotRecovered = whyStopped
		}
		p.Took = roundedSeconds(ends - scenario.DumpScenarioFaultTime)
		end := p.Took
		if i+1 == len(steps) { // Include all later gaps in the last stage that ran, because the run kept waiting for a recovery that never came.
			end = math.Inf(1)
		}
		s.RedundancyGaps = gapsBetween(exposed, s.Begins, end)
	}
}

// gapsBetween returns the parts of the gaps that lie between two times, given in seconds since the plan started.
func gapsBetween(gaps []RedundancyGap, begin, end float64) []RedundancyGap {
	parts := []RedundancyGap{}
	for _, gap := range gaps {
		if gap.From < end && gap.To > begin {
			parts = append(parts, RedundancyGap{Workload: gap.Workload, From: max(gap.From, begin), To: min(gap.To, end)})
		}
	}
	return parts
}

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}

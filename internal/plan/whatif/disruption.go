// Package whatif predicts what happens to a real cluster when part of it is lost or drained, by simulating a copy of
// the cluster once for each disruption.
//
// RunBaseline first simulates the cluster without a fault. That determines the workloads, their quorums and their dependencies
// ("needs"), and which workloads can be examined, that is, run well enough in the simulation for their availability to be measured.
// Only differences from this Baseline count as effects of a disruption.
//
// A DisruptionResult is the outcome of one disruption, also called a case: which workloads drop below their desired replica count and
// for how long, which pods cannot be scheduled, and which PodDisruptionBudgets block a drain. Each DisruptionResult includes the
// command that reproduces it. MeasureCapacity adds a Capacity: the remaining resources, how many more nodes would be enough, and the
// problems that more nodes would not fix. PlanMaintenance finds an order in which to drain all nodes, and simulates it.
//
// Reading the cluster state is left to package dump, and running simulations in parallel is left to the caller.
//
// A pod counts as serving while it is Ready, is not being deleted, and its machine is powered on; the stale status of a
// dead machine's pods is ignored. Start reading at RunBaseline, then Simulate and Tracker.
package whatif

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
)

// DisruptionResult is one simulated disruption of the cluster and its outcome.
type DisruptionResult struct {
	Lost        string  `json:"lost,omitempty"`    // what was lost, such as node/a, zone/b or control-plane/c
	DrainedNode string  `json:"drained,omitempty"` // the drained node, such as node/a
	API         float64 `json:"api"`               // seconds in which no write could succeed: etcd had no quorum, or clients reached no ready API server
	Quorum      float64 `json:"quorum"`            // seconds in which etcd had no quorum
	// APIStillDown and QuorumStillLost are true if the API was still down, or etcd still had no quorum, when the run ended. API or Quorum is
	// then a lower bound.
	APIStillDown    bool          `json:"apiStillDown,omitempty"`
	QuorumStillLost bool          `json:"quorumStillLost,omitempty"`
	EvictionOrder   EvictionOrder `json:"evictionOrder,omitzero"`
	// the examined workloads that lost pods or were down, worst first
	Workloads     []DegradedWorkload `json:"workloads"`
	BlockedDrains []BlockedEviction  `json:"blockedDrains"`
	// StillTerminating lists the evicted pods that took longer to stop than the time for which the drain was to be observed.
	StillTerminating []UnfinishedEviction `json:"stillTerminating"`
	// DrainSeconds is how long the drain took, or 0 if it did not end. It can exceed the time for which the workloads were observed.
	DrainSeconds float64 `json:"drainTook,omitempty"`
	// pods that are Ready in the real cluster but were not Ready in the simulated one before the disruption
	UnexpectedlyNotReadyPods []MissingPod `json:"notReady,omitempty"`
	Capacity                 *Capacity    `json:"capacity,omitempty"` // set only by MeasureCapacity
	// Unmodeled lists what this run needed but ksim does not model. Entries of Dump.NotModelled are omitted, since they apply to every run.
	Unmodeled []runner.Notice `json:"unmodelled,omitempty"`
	Run       string          `json:"run"` // the command that reproduces the case
	Reruns    []Rerun         `json:"reruns,omitempty"`

	untriedPlacements []untriedPlacement
}

// DegradedWorkload describes a workload that had fewer ready pods than in the baseline, or was down.
type DegradedWorkload struct {
	Name   string  `json:"name"`   // kind/namespace/name, such as deployment/shop/orders
	Wanted int     `json:"wanted"` // number of ready pods before the disruption
	Quorum int     `json:"quorum"` // number of ready pods below which the workload is down; 0 if one pod is enough
	Lowest int     `json:"lowest"`
	State  State   `json:"state"` // the worst state that the workload reached
	Below  float64 `json:"below"` // seconds with fewer ready pods than wanted
	// Down is the number of seconds in which the workload had no ready pod, was below its quorum, or depended on a workload that was down.
	Down           float64      `json:"down"`
	Needs          []string     `json:"needs"` // the workload's dependencies (workloads, pods and nodes) that were down
	Recovers       bool         `json:"recovers"`
	StillDown      bool         `json:"stillDown,omitempty"` // the workload was down when the run ended, so Down is a lower bound
	NotRescheduled []MissingPod `json:"notRescheduled"`
	// SideEffect says why pods on nodes that were not lost stopped serving. It is empty if none did, or if the reason is unknown.
	SideEffect string `json:"sideEffect,omitempty"`
	// ObservedFor is set if this entry covers more than the time for which the disruption was to be observed, because of a late
	// preemption or a slow drain. It is the number of seconds after the start of the disruption that the entry covers.
	ObservedFor float64 `json:"observedFor,omitempty"`
}

// State says how badly a workload is hit.
type State string

// The states of a workload. In all but StateDegraded it is down.
const (
	StateDegraded       State = "fewer pods"
	StateDependencyDown State = "dependency down"
	StateBelowQuorum    State = "below quorum"
	StateNoPod          State = "no pod"
)

// States returns all states, from the mildest to the worst.
func States() []State {
	return []State{StateDegraded, StateDependencyDown, StateBelowQuorum, StateNoPod}
}

// IsDown reports whether a workload in this state provides no service.
func (s State) IsDown() bool { return s != "" && s != StateDegraded }

func (s State) severity() int { return slices.Index(States(), s) }

// MissingPod is a pod that is not serving, together with the reason.
type MissingPod struct {
	Pod string `json:"pod"`
	Why string `json:"why"`
}

// BlockedEviction is a pod that a drain could not evict because of a PodDisruptionBudget.
type BlockedEviction struct {
	Pod      string `json:"pod"`
	Workload string `json:"workload"` // kind/namespace/name, such as deployment/shop/orders
	PDBName  string `json:"budget"`
	Why      string `json:"why"`
}

// UnfinishedEviction is a pod that a drain has evicted, but that is still terminating.
type UnfinishedEviction struct {
	Pod      string `json:"pod"`
	Workload string `json:"workload"` // kind/namespace/name, such as deployment/shop/orders
	Why      string `json:"why"`
}

// Name returns a short description of the case, such as "the drain of worker-1".
func (r *DisruptionResult) Name() string {
	if r.DrainedNode != "" {
		return "the drain of " + strings.TrimPrefix(r.DrainedNode, "node/")
	}
	if both := strings.TrimPrefix(r.Lost, "node/"); strings.Contains(both, ",node/") {
		return strings.ReplaceAll(both, ",node/", " and ")
	}
	return r.Lost
}

// IsDrainComplete reports whether a node was drained, and no pod is left for which the drain must wait.
func (r *DisruptionResult) IsDrainComplete() bool {
	return r.DrainedNode != "" && len(r.BlockedDrains) == 0 && len(r.StillTerminating) == 0
}

// Disruption describes what to simulate, as parameters of scenario.ClusterCopy.Scenario.
type Disruption struct {
	Action              string // the parameter to set: "lose" or "drain"
	Target              string // what is lost or drained, such as zone/a
	AddNodes            string // the scenario parameter "add": nodes that are added to the cluster beforehand
	PlaceOnFailingNodes string // the scenario parameter "placeOnly": the controllers and pods to place on the failing nodes; empty except in a Rerun
	// EvictAtOnce lifts the limit on how many lost nodes are tainted per second, so that their order has no effect.
	EvictAtOnce bool
}

// EvictAtOnceSettings returns the settings with which a scenario has the effect of Disruption.EvictAtOnce.
func EvictAtOnceSettings() []scenario.Param {
	return []scenario.Param{{Name: "node-eviction-rate", Value: "100"}, {Name: "secondary-node-eviction-rate", Value: "100"}}
}

// Simulate applies a disruption to a copy of the cluster and observes it for the given duration. progress is passed on
// as runner.Options.Progress. An error means that the simulation could not be run.
func Simulate(c *scenario.ClusterCopy, b *Baseline, e Disruption, observeFor time.Duration,
	progress func(time.Duration) bool) (*DisruptionResult, error) {
	simulate := func(e Disruption) (*DisruptionResult, error) { return e.simulateOnce(c, b, observeFor, progress) }
	result, err := simulate(e)
	if err != nil {
		return nil, err
	}
	if err := e.rerunUntriedPlacements(result, simulate); err != nil {
		return nil, err
	}
	return result, e.rerunForAffinity(result, c, b, observeFor, progress)
}

// simulateOnce simulates a disruption a single time, without any Rerun.
func (d Disruption) simulateOnce(c *scenario.ClusterCopy, b *Baseline, observeFor time.Duration,
	progress func(time.Duration) bool) (*DisruptionResult, error) {
	t, err := d.runUntilStart(c, b, progress)
	if err != nil {
		return nil, err
	}
	defer t.run.Close()
	if err := t.observe(observeFor, t.isOutcomeFinal); err != nil {
		return nil, err
	}
	return t.result(c.Dump, d)
}

// longestRun is the length for which the scenario of a disruption is set up, so that it can continue until the evictions have ended. For a
// drain, it is also kubectl's timeout.
const longestRun = scenario.MaxDuration - time.Hour

// runUntilStart runs a copy of the cluster until just before the disruption, and starts tracking it. The caller must close the run's kernel.
func (d Disruption) runUntilStart(c *scenario.ClusterCopy, b *Baseline, progress func(time.Duration) bool) (*Tracker, error) {
	set := []scenario.Param{{Name: d.Action, Value: d.Target}, {Name: "placeOnly", Value: d.PlaceOnFailingNodes},
		{Name: "add", Value: d.AddNodes}, {Name: "for", Value: longestRun.String()}}
	if d.EvictAtOnce {
		set = append(set, EvictAtOnceSettings()...)
	}
	s, err := c.Scenario(set...)
	if err != nil {
		return nil, err
	}
	s.Expect = nil // the scenario's expectations are redundant with this package's measurements
	r, err := runUntilDisruption(s, progress)
	if err != nil {
		return nil, err
	}
	return NewTracker(r, b), nil
}

// runUntilDisruption runs a scenario until just before its disruption. The caller must close the run's kernel.
func runUntilDisruption(s *scenario.Scenario, progress func(time.Duration) bool) (*runner.ScenarioRun, error) {
	r, err := runner.NewRun(s, runner.Options{OmitEvents: true, Progress: progress})
	if err != nil {
		return nil, err
	}
	if err := r.Prepare(); err != nil {
		r.Close()
		return nil, fmt.Errorf("the copy of the cluster does not come up: %w", err)
	}
	if err := r.RunUntil(scenario.DumpScenarioFaultTime - time.Nanosecond); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// quietPeriod is how long no pod must have changed before a run can end early. A heuristic: twice the scheduler's maximum backoff.
const quietPeriod = 20 * time.Second

// observe runs the disruption until observeFor has elapsed. Whenever no pod has changed for quietPeriod, it calls isFinal. If that
// returns true, the simulation stops early and the present state is counted for the remaining time.
func (t *Tracker) observe(observeFor time.Duration, isFinal func() bool) error {
	end := scenario.DumpScenarioFaultTime + observeFor
	lastAsked := t.now
	for !t.run.Ended() && t.run.Now() < end {
		if err := t.run.Step(); err != nil {
			return err
		}
		t.Update(min(t.run.Now(), end))
		if t.now < max(lastAsked, t.lastPodChange)+quietPeriod {
			continue
		}
		if isFinal() {
			break
		}
		lastAsked = t.now
	}
	t.Update(end)
	return nil
}

// isOutcomeFinal reports whether the numbers of ready pods and the state of the control plane can no longer change, given that lost
// machines stay off.
func (t *Tracker) isOutcomeFinal() bool {
	switch {
	case t.controlPlane.quorumLost || t.controlPlane.runningAPIServers == 0: // no object can change any more
		return true
	case t.controlPlane.stoppedAPIServers > 0: // a client may hang on its connection to a stopped API server for many minutes
		return false
	case slices.ContainsFunc(t.workloads, func(w *workloadStats) bool { return w.state != "" }):
		return false
	}
	// The outcome is not final while a pod may still leave its node: its replacement may preempt other pods, or a drain may be able to
	// continue.
	return !slices.ContainsFunc(t.livePods(), func(pod *corev1.Pod) bool {
		node := pod.Spec.NodeName
		switch {
		case node == "" || isPerNodePod(pod):
			return false
		case t.machinePoweredOn[node]:
			return !isServing(pod)
		}
		return pod.DeletionTimestamp == nil
	})
}

// result builds the DisruptionResult for e from the tracker's measurements. It may continue the run; see addLatePreemptions and
// followDrain.
func (t *Tracker) result(d *dump.Dump, e Disruption) (*DisruptionResult, error) {
	r := t.run
	c := &DisruptionResult{Workloads: t.DegradedWorkloads(), BlockedDrains: []BlockedEviction{}, StillTerminating: []UnfinishedEviction{},
		UnexpectedlyNotReadyPods: t.baseline.NotReadyPods}
	c.untriedPlacements = t.untriedPlacements
	c.EvictionOrder = t.evictionOrder(d)
	c.API = roundedSeconds(t.controlPlane.apiDowntime)
	c.Quorum = roundedSeconds(t.controlPlane.quorumDowntime)
	c.APIStillDown = t.controlPlane.apiLost
	c.QuorumStillLost = t.controlPlane.quorumLost
	c.Unmodeled = slices.DeleteFunc(noticesBesidesSkippedFiles(r), func(n runner.Notice) bool { return slices.Contains(d.NotModelled, n.What) })
	if e.Action != "drain" {
		c.Lost = e.Target
		return c, t.addLatePreemptions(c)
	}
	c.DrainedNode = e.Target
	if err := t.followDrain(c); err != nil {
		return nil, err
	}
	for _, step := range r.Finish().Steps {
		// The drain succeeded, so ignore any pods on the node: those that tolerate the cordon may have been scheduled there again.
		if step.ExitCode == 0 {
			c.DrainSeconds = math.Ceil((step.EndedAt - step.T).Seconds())
			continue
		}
		c.BlockedDrains = t.blockedEvictions(e.Target)
		if c.IsDrainComplete() { // ksim has stopped waiting between two evictions, or kubectl has failed.
			c.BlockedDrains = t.evictionsAwaitingRetry(e.Target)
			c.StillTerminating = t.stillTerminating(e.Target)
		}
		if step.ExitCode > 0 && c.IsDrainComplete() {
			return nil, fmt.Errorf("%s: %s", step.Command, strings.TrimSpace(step.Stderr))
		}
	}
	return c, nil
}

// SortWorstFirst orders cases from worst to best: first by how long the API and etcd's quorum are lost, then by how long
// workloads are down, and then by the fraction of each workload that was unavailable multiplied by the duration. An outage that
// had not ended with the run counts as longer than all that had.
func SortWorstFirst(cases []*DisruptionResult) {
	slices.SortStableFunc(cases, func(a, b *DisruptionResult) int { return slices.Compare(b.severity(), a.severity()) })
}

// severity returns the sort keys of SortWorstFirst, in seconds. The downtime of standalone pods counts least.
func (r *DisruptionResult) severity() []float64 {
	var down, gone, bare float64
	for i := range r.Workloads {
		w := &r.Workloads[i]
		if w.standalonePodSortKey() == 1 {
			bare += w.WorstCaseDownSeconds()
			continue
		}
		down += w.WorstCaseDownSeconds()
		gone += w.WorstCaseDegradedSeconds() * float64(w.Wanted-w.Lowest) / float64(w.Wanted)
	}
	return []float64{worstCaseSeconds(r.API, r.APIStillDown), worstCaseSeconds(r.Quorum, r.QuorumStillLost), down, gone, bare}
}

// standalonePodSortKey returns 1 if the workload is a standalone pod and 0 otherwise, for use as a sort key.
func (w *DegradedWorkload) standalonePodSortKey() int {
	if strings.HasPrefix(w.Name, "pod/") {
		return 1
	}
	return 0
}

package whatif

import (
	"slices"

	"ksim/internal/scenario/runner"
)

// Report is the result of all disruptions of one cluster. It is what `ksim whatif -o json` prints.
type Report struct {
	Verdict string `json:"verdict"` // the answer, in a few sentences
	Baseline
	// Automation describes what acts on the real cluster but is not simulated, such as autoscalers, in one sentence each.
	Automation         []string            `json:"automation"`
	FailedRequirements []FailedRequirement `json:"failedRequirements"`
	Objects            int                 `json:"objects"` // number of objects in the cluster's files
	Nodes              int                 `json:"nodes"`   // number of nodes, without the added ones
	AddedNodes         int                 `json:"addedNodes"`
	Unmodeled          []runner.Notice     `json:"unmodelled"`
	Cases              []*DisruptionResult `json:"cases"` // worst first
	Plan               *MaintenancePlan    `json:"maintenance,omitempty"`
}

// FailedRequirement is a condition of --require, together with the cases in which it does not hold.
type FailedRequirement struct {
	Condition string   `json:"condition"`
	Cases     []string `json:"cases"`
}

// Without returns c without the entries of Workloads, BlockedDrains, StillTerminating and Capacity that concern the given workloads.
// It does not modify c.
func (c *DisruptionResult) Without(workloads []string) *DisruptionResult {
	if len(workloads) == 0 {
		return c
	}
	rest := *c
	rest.Workloads = slices.DeleteFunc(slices.Clone(c.Workloads), func(w DegradedWorkload) bool { return slices.Contains(workloads, w.Name) })
	rest.BlockedDrains = slices.DeleteFunc(slices.Clone(c.BlockedDrains), func(b BlockedEviction) bool {
		return slices.Contains(workloads, b.Workload)
	})
	rest.StillTerminating = slices.DeleteFunc(slices.Clone(c.StillTerminating), func(e UnfinishedEviction) bool {
		return slices.Contains(workloads, e.Workload)
	})
	if c.Capacity != nil {
		rest.Capacity = c.Capacity.without(workloads)
	}
	return &rest
}

// endlessOutageSeconds is the number of seconds added to an outage that was still in progress when the run ended. It is finite, so that a
// condition can convert the sum to an integer, and two such outages still compare by their observed lengths.
const endlessOutageSeconds = 1e9

func worstCaseSeconds(observed float64, isOngoing bool) float64 {
	if isOngoing {
		return observed + endlessOutageSeconds
	}
	return observed
}

// WorstCaseDownSeconds returns Down, plus the constant endlessOutageSeconds if the workload was still down when the run ended. Use it to
// compare outages.
func (w *DegradedWorkload) WorstCaseDownSeconds() float64 {
	return worstCaseSeconds(w.Down, w.StillDown)
}

// WorstCaseDegradedSeconds is like WorstCaseDownSeconds, for Below.
func (w *DegradedWorkload) WorstCaseDegradedSeconds() float64 {
	return worstCaseSeconds(w.Below, !w.Recovers && w.Below > 0)
}

// IfOutagesNeverEnd returns a copy of c in which each outage that was still in progress at the end of the run is extended by decades.
func (c *DisruptionResult) IfOutagesNeverEnd() *DisruptionResult {
	worst := *c
	worst.API = worstCaseSeconds(c.API, c.APIStillDown)
	worst.Quorum = worstCaseSeconds(c.Quorum, c.QuorumStillLost)
	worst.Workloads = slices.Clone(c.Workloads)
	for i := range worst.Workloads {
		w := &worst.Workloads[i]
		w.Down = w.WorstCaseDownSeconds()
		w.Below = w.WorstCaseDegradedSeconds()
	}
	return &worst
}

// without returns a copy of k that omits the missing pods of the given workloads. If pods of other workloads still lack room,
// ExtraNodesNeeded is left unchanged, because it was measured for all pods together.
func (k *Capacity) without(workloads []string) *Capacity {
	rest := *k
	rest.NoRoomReasons, rest.NoRoom = obstaclesWithout(k.NoRoomReasons, workloads)
	rest.NoRoom = min(rest.NoRoom, k.NoRoom) // Cap the sum, which may be too high because the reasons can come from several runs.
	rest.Obstacles, rest.StuckPods = obstaclesWithout(k.Obstacles, workloads)
	rest.StuckPods = min(rest.StuckPods, k.StuckPods) // Cap the sum, which counts a pod twice if it has two obstacles.
	rest.AllPodsFit = rest.NoRoom+rest.StuckPods == 0
	if rest.NoRoom == 0 {
		rest.ExtraNodesNeeded = 0
		rest.NodesToAdd = nil
	}
	return &rest
}

// obstaclesWithout returns the entries that are not about the given workloads, and the total number of pods in the returned entries.
func obstaclesWithout[T SchedulingObstacle | NoRoomReason](all []T, workloads []string) (kept []T, pods int) {
	for _, entry := range all {
		if o := SchedulingObstacle(entry); !slices.Contains(workloads, o.Workload) {
			kept = append(kept, entry)
			pods += o.Pods
		}
	}
	return kept, pods
}

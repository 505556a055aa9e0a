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
	Untried            Untried             `json:"untried,omitzero"`
	Plan               *MaintenancePlan    `json:"maintenance,omitempty"`
}

// FailedRequirement is a condition of --require, together with the cases in which it does not hold.
type FailedRequirement struct {
	Condition string   `json:"condition"`
	Cases     []string `json:"cases"`
}

// Without returns r without the entries of Workloads, BlockedDrains, StillTerminating and Capacity that concern the given workloads.
// It does not modify r.
func (r *DisruptionResult) Without(workloads []string) *DisruptionResult {
	if len(workloads) == 0 {
		return r
	}
	rest := *r
	rest.Workloads = slices.DeleteFunc(slices.Clone(r.Workloads), func(w DegradedWorkload) bool { return slices.Contains(workloads, w.Name) })
	rest.BlockedDrains = slices.DeleteFunc(slices.Clone(r.BlockedDrains), func(b BlockedEviction) bool {
		return slices.Contains(workloads, b.Workload)
	})
	rest.StillTerminating = slices.DeleteFunc(slices.Clone(r.StillTerminating), func(e UnfinishedEviction) bool {
		return slices.Contains(workloads, e.Workload)
	})
	if r.Capacity != nil {
		rest.Capacity = r.Capacity.without(workloads)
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

// WorstCaseDownSeconds returns the workload's downtime, plus endlessOutageSeconds if the workload was still down when the run ended. Use it
// to compare outages.
func (w *DegradedWorkload) WorstCaseDownSeconds() float64 {
	return worstCaseSeconds(w.Down, w.StillDown)
}

// WorstCaseDegradedSeconds returns how long the workload had too few ready pods, plus endlessOutageSeconds if it never recovered.
func (w *DegradedWorkload) WorstCaseDegradedSeconds() float64 {
	return worstCaseSeconds(w.Below, !w.Recovers && w.Below > 0)
}

// IfOutagesNeverEnd returns a copy of r in which each outage that was still in progress at the end of the run is extended by decades.
// So is a drain that has not ended.
func (r *DisruptionResult) IfOutagesNeverEnd() *DisruptionResult {
	worst := *r
	worst.API = worstCaseSeconds(r.API, r.APIStillDown)
	worst.Quorum = worstCaseSeconds(r.Quorum, r.QuorumStillLost)
	worst.DrainSeconds = worstCaseSeconds(r.DrainSeconds, r.DrainedNode != "" && r.DrainSeconds == 0)
	worst.Workloads = slices.Clone(r.Workloads)
	for i := range worst.Workloads {
		w := &worst.Workloads[i]
		w.Down = w.WorstCaseDownSeconds()
		w.Below = w.WorstCaseDegradedSeconds()
	}
	return &worst
}

// without returns a copy of c that omits the missing pods of the given workloads. If pods of other workloads still lack room,
// ExtraNodesNeeded is left unchanged, because it was measured for all pods together.
func (c *Capacity) without(workloads []string) *Capacity {
	rest := *c
	rest.NoRoomReasons, rest.NoRoom = obstaclesWithout(c.NoRoomReasons, workloads)
	// Cap the number of pods without room. It is summed over NoRoomReasons, which can come from several runs.
	rest.NoRoom = min(rest.NoRoom, c.NoRoom)
	rest.Obstacles, rest.StuckPods = obstaclesWithout(c.Obstacles, workloads)
	// Cap the number of stuck pods, because a pod that is stuck for two reasons has been counted twice.
	rest.StuckPods = min(rest.StuckPods, c.StuckPods)
	rest.AllPodsFit = rest.NoRoom+rest.StuckPods == 0
	if rest.NoRoom == 0 {
		rest.ExtraNodesNeeded = 0
		rest.NodesToAdd = nil
	}
	return &rest
}

// obstaclesWithout removes the given workloads from a list of reasons why pods cannot run. It also returns the total number of pods in the
// remaining entries.
func obstaclesWithout[T SchedulingObstacle | NoRoomReason](all []T, workloads []string) (kept []T, pods int) {
	for _, entry := range all {
		if o := SchedulingObstacle(entry); !slices.Contains(workloads, o.Workload) {
			kept = append(kept, entry)
			pods += o.Pods
		}
	}
	return kept, pods
}

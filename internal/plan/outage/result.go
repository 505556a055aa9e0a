// Package outage measures the downtime that users see during failures and planned maintenance.
//
// A FailureUnit is a machine, a zone, a disk, a link between zones, a process, all machines of one role, or a rolling upgrade or
// reboot. In each run of the built-in "lose" scenario, one or more units fail in sequence while probes test what still works.
// Maintenance runs the scenario "planned-work" instead. A Study selects the runs for one topology, and a Result summarizes the
// downtime of each SLO. Additional runs measure request latency and the duration of an etcd restore. A Review compares the results
// of several topologies.
//
// The package neither prints anything nor runs simulations in parallel: the caller executes the runs that Study.NextRuns
// returns.
//
// Start reading at Study.
package outage

import (
	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/runner"
)

// SLO identifies a service that users expect from a cluster and whose availability is measured, such as API writes.
type SLO string

// The SLOs that a study can measure.
const (
	SLOWrite          SLO = "write"    // the API server accepts writes
	SLORead           SLO = "read"     // the API server serves reads
	SLOPodReplacement SLO = "repair"   // a deleted pod is replaced
	SLOSchedule       SLO = "schedule" // a new pod is scheduled to a node
	SLOApp            SLO = "app"      // the application's Service responds to requests
	// SLOHeartbeat is met while the workers can reach the API server. It is reported only if some failure cuts off
	// external clients but not the workers.
	SLOHeartbeat SLO = "heartbeat"
)

// AllSLOs returns every SLO, in report order.
func AllSLOs() []SLO {
	return []SLO{SLOWrite, SLORead, SLOPodReplacement, SLOSchedule, SLOApp, SLOHeartbeat}
}

// Result holds the findings of a Study for its topology.
type Result struct {
	Name        string                      `json:"name"`
	Title       string                      `json:"title"`
	Machines    int                         `json:"machines"`
	Runs        int                         `json:"runs"` // the number of simulation runs on which the result is based
	SLOs        map[SLO]*SLOSummary         `json:"promises"`
	Latencies   []LatencyResult             `json:"slow"`
	Guidance    []runner.GuidelineViolation `json:"guidance"` // published recommended limits that the topology exceeds
	Alarms      FailureDetection            `json:"alarms"`
	Restore     *RestoreCost                `json:"restore"`
	FailureSets []FailureSet                `json:"sets"`
	// FailedMaintenance describes the planned work after which the cluster stays broken.
	FailedMaintenance []Conclusion `json:"failedMaintenance,omitempty"`

	balancerNeverFails bool // true if the topology uses DNS, a cloud load balancer or a managed control plane, which never fail in the runs
}

// SLOSummary summarizes the downtime of one SLO.
type SLOSummary struct {
	// the smallest sets of components, such as machines or zones, whose failure violates the SLO until they are repaired
	MinimalCutSets [][]string     `json:"minimal"`
	AnnualDowntime AnnualDowntime `json:"minutesPerYear"`
	WorstOutage    WorstOutage    `json:"worst"`
	// OutagesPerYear is the expected number of outages that last until a repair. OutageMinutes is their mean length.
	OutagesPerYear float64 `json:"outagesPerYear"`
	OutageMinutes  float64 `json:"outageMinutes"`
	// DuringWork is the number of outages per year that start because something fails while a machine is out of service for planned
	// maintenance.
	DuringWork float64 `json:"duringWork"`
	// downtime by set of failed units, largest first; excludes planned maintenance
	Contributions []DowntimeContribution `json:"shares"`
	Causes        []DowntimeCause        `json:"causes"` // breakdown of the total downtime, largest cause first

	annualDowntimeEstimate availability.Estimate // statistical estimate of the total minutes of downtime per year
}

// DowntimeContribution is the annual downtime, in minutes, caused by one set of simultaneous failures.
type DowntimeContribution struct {
	Failed  []string `json:"failed"`
	Minutes float64  `json:"minutes"`

	isCommonCause bool // true if the set includes a common-cause failure
}

// AnnualDowntime is the expected downtime in minutes per year. The total is the sum of SteadyState, Failover and Planned.
type AnnualDowntime struct {
	SteadyState float64 `json:"settled"` // steady-state downtime, which lasts until the failed components are repaired
	// transient downtime after a failure or recovery, until the cluster has settled
	Failover float64 `json:"failover"`
	Planned  float64 `json:"planned"` // downtime caused by upgrades and reboots
	// the portion of SteadyState and Failover that is due to common-cause failures
	CommonCause    float64 `json:"common"`
	ConfidenceLow  float64 `json:"low"` // ConfidenceLow and ConfidenceHigh bound the 95% confidence interval of the total
	ConfidenceHigh float64 `json:"high"`
	// upper bound on the downtime from more simultaneous failures than were simulated
	UnsimulatedUpperBound float64 `json:"notCovered"`
}

// WorstOutage describes the longest outage of an SLO.
type WorstOutage struct {
	Failed []string `json:"failed"`
	Outage string   `json:"outage"` // the length of the outage, "until repaired" or "until repaired by hand"
	// NeedsRepair is true if the cluster does not recover on its own.
	NeedsRepair bool `json:"-"`
}

// FailureSet holds the impact on each SLO that was observed when a set of units failed one after another.
type FailureSet struct {
	Failed []string `json:"failed"` // names of the failed machines, zones or other components, in order of failure
	// true if another failure order has a different impact and is listed as a separate FailureSet
	OrderMatters bool                  `json:"order"`
	SLOs         map[SLO]FailureImpact `json:"promises"`
	// the command that reproduces the failures; empty if the result was derived from smaller sets
	Run string `json:"run"`
	// WritesLost is the number of writes in the run that etcd acknowledged but permanently lost.
	WritesLost int64 `json:"writesLost"`
}

// FailureImpact is the impact on one SLO when the last component of a FailureSet, such as a machine, fails and later recovers while the
// others stay down.
type FailureImpact struct {
	SteadyFailureRatio float64      `json:"settled"`  // fraction of requests that fail once the cluster has settled
	FailoverSeconds    float64      `json:"failover"` // seconds of transient downtime when the component, such as a machine or zone, fails
	FailbackSeconds    float64      `json:"return"`   // seconds of transient downtime when the failed component recovers
	Recovers           RecoveryKind `json:"recovers"`
}

// RecoveryKind describes what is required before a violated SLO is met again.
type RecoveryKind string

// The ways in which an SLO can recover.
const (
	RecoversAutomatically RecoveryKind = "by itself"
	RecoversAfterRepair   RecoveryKind = "after repair" // the SLO is met again once the failed components are repaired
	NeedsManualRecovery   RecoveryKind = "by hand"      // an administrator must intervene even after the failed components are repaired
)

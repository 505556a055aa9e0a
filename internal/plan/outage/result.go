// Package outage measures what users lose when parts of a cluster fail.
//
// A Part is a machine, a zone, a disk, a link between zones or a process. In each run of the scenario "lose", one or
// several parts fail, one after the other; probes test what still works. A Study chooses the runs, and a Result sums up
// what each Promise lost. Other runs measure how long requests take, and how long a restore takes. A Review compares
// the results of several topologies.
//
// It leaves out printing anything, and running things in parallel: the caller plays the runs that Study.Next returns.
//
// Start reading at Study.
package outage

import (
	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/runner"
)

// Promise is something that users expect of a cluster.
type Promise string

// The promises.
const (
	Write    Promise = "write"    // the API takes writes
	Read     Promise = "read"     // the API answers reads
	Repair   Promise = "repair"   // a deleted pod is replaced
	Schedule Promise = "schedule" // a new pod gets a node
	App      Promise = "app"      // a Service answers requests
	// Heartbeat is kept while the workers reach the API. It is reported only where they reach it and people do not.
	Heartbeat Promise = "heartbeat"
)

// Promises are all promises, in the order of reports.
func Promises() []Promise { return []Promise{Write, Read, Repair, Schedule, App, Heartbeat} }

// Result is what a Study has found out about its topology.
type Result struct {
	Name     string               `json:"name"`
	Title    string               `json:"title"`
	Machines int                  `json:"machines"`
	Runs     int                  `json:"runs"` // on which it rests
	Promises map[Promise]*Summary `json:"promises"`
	Slow     []Times              `json:"slow"`
	Guidance []runner.Crossing    `json:"guidance"` // published limits that it exceeds
	Alarms   Alarms               `json:"alarms"`
	Restore  *Restored            `json:"restore"`
	Sets     []Set                `json:"sets"`

	infallible bool // its load balancer is a service that never fails in the runs
}

// Summary sums up the losses of one promise.
type Summary struct {
	Minimal        [][]string `json:"minimal"` // the smallest sets that stop it until they are repaired
	MinutesPerYear Minutes    `json:"minutesPerYear"`
	Worst          Worst      `json:"worst"`
	// OutagesPerYear counts the outages that last until something is repaired; OutageMinutes is their mean length.
	OutagesPerYear float64 `json:"outagesPerYear"`
	OutageMinutes  float64 `json:"outageMinutes"`
	// DuringWork is how many of them begin because something fails while planned work has a machine out of service.
	DuringWork float64 `json:"duringWork"`
	Shares     []Share `json:"shares"` // the largest first; without planned work
	Causes     []Cause `json:"causes"` // of all minutes, the largest first

	estimate availability.Estimate // of all minutes
}

// Share is what the failure of one set of parts contributes to the minutes of a year.
type Share struct {
	Failed  []string `json:"failed"`
	Minutes float64  `json:"minutes"`

	common bool // due to a common cause
}

// Minutes are the minutes a year that users lose: the sum of Settled, Failover and Planned.
type Minutes struct {
	Settled    float64 `json:"settled"`  // for as long as something is down
	Failover   float64 `json:"failover"` // until the cluster has settled, after a failure and after a return
	Planned    float64 `json:"planned"`  // by upgrades and reboots
	Common     float64 `json:"common"`   // of settled and failover: by common causes
	Low        float64 `json:"low"`      // of all three, apart from chance in 95 of 100 cases
	High       float64 `json:"high"`
	NotCovered float64 `json:"notCovered"` // at most, while more parts are down than were tested
}

// Worst is the longest outage.
type Worst struct {
	Failed []string `json:"failed"`
	Outage string   `json:"outage"` // its length, or "until repaired"
}

// Set has what was lost when these parts failed, one after the other.
type Set struct {
	Failed   []string         `json:"failed"` // in their order
	Order    bool             `json:"order"`  // another order loses something else, and has a Set of its own
	Promises map[Promise]Loss `json:"promises"`
	Run      string           `json:"run"` // the command that shows it; "": it follows from smaller sets
	// WritesLost is how many writes of that run are lost for good although etcd had confirmed them.
	WritesLost int64 `json:"writesLost"`
}

// Loss is what a promise lost when the last part of a set failed, and when it came back, while the others were down.
type Loss struct {
	Settled  float64  `json:"settled"`  // share of the requests that fail once the cluster has settled
	Failover float64  `json:"failover"` // seconds lost at the failure
	Return   float64  `json:"return"`   // seconds lost at the return
	Recovers Recovery `json:"recovers"`
}

// Recovery says what it takes until a promise is kept again.
type Recovery string

// The recoveries.
const (
	ByItself    Recovery = "by itself"
	AfterRepair Recovery = "after repair" // the parts that failed must come back
	ByHand      Recovery = "by hand"      // and somebody must do more than that
)

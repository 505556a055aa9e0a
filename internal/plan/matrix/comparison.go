// Package matrix compares cluster topologies by what keeps working after each kind of failure, and how long the outages last. The
// result is a matrix with a row for each kind of failure and a column for each topology.
//
// A case is one concrete failure, such as the loss of zone a. A Study lists the cases of one topology: for each row of the matrix, the
// machines or zones whose failures could have different outcomes. Each case is one run of the built-in scenario "worst-case". Compare
// turns the results of several studies into a Comparison, which is plain data and includes all the text of the report. Nothing here
// depends on failure rates; package outage adds those.
//
// The package does not run simulations in parallel: the caller executes the runs that Study.FirstRuns and
// Study.RemainingRuns return.
//
// Start reading at Comparison, then Study.
package matrix

import "slices"

// Comparison is the failure matrix of one or more topologies. Its fields are in the order in which a report shows them.
type Comparison struct {
	Verdict []string `json:"verdict,omitempty"` // the conclusion, in a few sentences; nil if runs are missing
	// Preconditions are sentences about what must be true in the real world for the verdict to hold.
	Preconditions []string `json:"preconditions"`
	// Application is a sentence that says which workloads the cells are about.
	Application string   `json:"application"`
	Columns     []Column `json:"columns"`
	Rows        []Row    `json:"matrix"`
	Legend      []Term   `json:"legend"` // explains the words that the cells use
	// Assumed says how the runs were made, and NotModelled what they leave out.
	Assumed     []string `json:"assumed"`
	NotModelled []string `json:"notModelled"`
}

// Column describes one of the compared topologies.
type Column struct {
	Name     string `json:"name"`
	Title    string `json:"title"`
	Machines int    `json:"machines"` // number of machines, excluding those that a cloud provider manages
	// Run is the common prefix of the commands that replay this topology's runs.
	Run string `json:"runPrefix"`
	// WriteSeconds is the median latency of an API write while nothing has failed.
	WriteSeconds float64 `json:"writeSeconds"`
	// API and Application are the minimal cut sets: the smallest sets of failures that stop API writes, or the application,
	// until a repair. They are unset if runs are missing.
	API         CutSets `json:"api,omitzero"`
	Application CutSets `json:"application,omitzero"`
	// ExaminedWorkloadCount is the number of the user's workloads that were running before any failure. NotExamined lists the other
	// workloads, which the matrix does not cover.
	ExaminedWorkloadCount int           `json:"examined,omitempty"`
	NotExamined           []NotExamined `json:"notExamined,omitempty"`
}

// NotExamined is a workload that could not be simulated, so the results do not cover it.
type NotExamined struct {
	Name string `json:"name"` // kind/namespace/name
	Why  string `json:"why"`
}

// CutSets lists the minimal cut sets of the API or of the application: the smallest sets of machines and zones whose loss breaks it.
type CutSets struct {
	Sets []CutSet `json:"sets"` // smallest first
	// Scope says how complete the list is, as in "complete up to 3 machines or zones".
	Scope string `json:"scope"`
	// Complete is true if the list has every minimal cut set up to the size given in Scope.
	Complete bool `json:"complete"`
}

// CutSet is a group of minimal cut sets that differ only in interchangeable machines or zones.
type CutSet struct {
	Text    string   `json:"text"`    // such as "any 2 of cp-1, cp-2, cp-3", "lb-1" or "zone a"
	Size    int      `json:"size"`    // the number of machines and zones in each set
	Outcome Outcome  `json:"outcome"` // Degraded or Down
	Choices []Choice `json:"choices"` // a set is formed by picking Count targets from each Choice
	Example []string `json:"example"` // one of these sets, such as [cp-1 zone/a]; the command in the field Run simulates its loss
	Run     string   `json:"run"`
}

// Choice means "any Count of the machines or zones in Of". They are named as in the fault command, such as cp-1 or zone/a.
type Choice struct {
	Count int      `json:"count"`
	Of    []string `json:"of"`
}

// Row is one kind of failure.
type Row struct {
	ID      string `json:"id"`      // such as "control-plane-node"
	Failure string `json:"failure"` // such as "one control plane node"
	Cells   []Cell `json:"cells"`   // in the order of Comparison.Columns
	Part    Part   `json:"-"`       // what fails, if the row is about exactly one part; otherwise ""
}

// Part is a kind of thing that can fail by itself.
type Part string

// The parts whose failure has a row.
const (
	PartMachine Part = "machine"
	PartZone    Part = "zone"
	PartLink    Part = "link"
	PartDisk    Part = "disk"
	PartProcess Part = "process"
)

// Cell describes the worst impact of one kind of failure on one topology.
type Cell struct {
	// Outcome is the worst outcome among the effects, NotApplicable or Unfinished.
	Outcome Outcome `json:"outcome"`
	// Lines is the text of the cell as a few short lines, such as "API DOWN" and "app 50 s". It is never empty: it may be "ok", or say why
	// the row does not apply.
	Lines []string `json:"lines"`
	// Notes holds the entries of Lines that do not come from Effects, such as "writes: 90 ms".
	Notes []string `json:"notes,omitempty"`
	Case  string   `json:"case,omitempty"` // the worst case, such as "zone a and cp-2"
	Run   string   `json:"run,omitempty"`  // the command that replays Case
	// Effects has one entry for each Subject, in the order of Subjects. It is empty if the row does not apply.
	Effects []Effect `json:"effects,omitempty"`
	// SlowerWriteSeconds is the median latency of an API write after the failure, if that is much higher than before.
	SlowerWriteSeconds float64 `json:"slowerWriteSeconds,omitempty"`
	SlowerWriteCommand string  `json:"slowerWriteRun,omitempty"`
}

// Effect is the worst impact of one kind of failure on one Subject. Its Case is the same as Cell.Case, unless another failure of the
// same kind is worse for this subject.
type Effect struct {
	Subject Subject `json:"subject"`
	Outcome Outcome `json:"outcome"`
	// Seconds is how long requests failed, if the outcome is Interrupted.
	Seconds float64 `json:"seconds,omitempty"`
	// Workloads names the user's workloads that have this outcome.
	Workloads []string `json:"workloads,omitempty"`
	Text      string   `json:"text"` // such as "ok", "12 s" or "DOWN"
	Case      string   `json:"case"`
	Run       string   `json:"run"`
	// FailsWithoutFault is true if requests also fail before or without the fault, so that the outcome may not be due to it.
	FailsWithoutFault bool `json:"failsAnyway,omitempty"`
}

// Subject is a function of the cluster whose availability is measured: API writes, pod replacement or the application.
type Subject string

// The cluster functions whose availability each matrix cell reports.
const (
	API         Subject = "API"  // the API accepts writes
	Pods        Subject = "pods" // a deleted pod is replaced
	Application Subject = "app"  // the application serves requests
)

// Subjects returns the cluster functions whose availability is measured, in report order.
func Subjects() []Subject { return []Subject{API, Pods, Application} }

// Outcome classifies what a failure does to API writes, pod replacement or the application.
type Outcome string

// The outcomes, from best to worst.
const (
	NotApplicable Outcome = "not applicable" // the topology has no such part, or the provider runs it
	Unaffected    Outcome = "unaffected"
	Interrupted   Outcome = "interrupted" // requests fail for a while, and then succeed without a repair
	Degraded      Outcome = "degraded"    // some requests fail until the repair
	Down          Outcome = "down"        // all requests fail until the repair
	NeedsRestore  Outcome = "restore"     // etcd's data is lost, and must be restored from a backup
)

// Unfinished is the outcome of a cell whose runs have not all been recorded. Only CompareFinished returns such cells.
const Unfinished Outcome = "not finished"

// rank orders outcomes from best to worst.
func (o Outcome) rank() int {
	return slices.Index([]Outcome{NotApplicable, Unaffected, Interrupted, Degraded, Down, NeedsRestore}, o)
}

// steadyState returns the state that persists until a repair: Unaffected, Degraded or Down. A temporary interruption counts as Unaffected.
func (o Outcome) steadyState() Outcome {
	switch o {
	case Degraded:
		return Degraded
	case Down, NeedsRestore:
		return Down
	}
	return Unaffected
}

// Term is an entry of the legend.
type Term struct {
	Word    string `json:"word"`
	Meaning string `json:"meaning"`
}

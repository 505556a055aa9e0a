package change

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"ksim/internal/plan/whatif"
)

// Result is the outcome of a check, as plain data. Text, Markdown, SARIF and HTML are all made from it.
type Result struct {
	// IsChange is false if no change was given. The findings are then the weaknesses of the cluster as it is, and do not fail the check.
	IsChange              bool
	IsStrict              bool // if true, any input that ksim does not model fails the check
	ExaminedWorkloadCount int  // the number of workloads that were examined
	Cases                 int  // the number of losses and drains that were simulated
	UntriedNodeCount      int  // the number of nodes that were left out because the cluster is large

	Findings          []Finding
	NotExamined       []NotExamined
	UnmetRequirements []UnmetRequirement

	// Notes holds remarks that do not count as findings, one sentence each: improvements, findings waived with --ignore, and workloads
	// that the change scales to zero or omits.
	Notes                          []string
	Automation, Assumed, Unmodeled []string // caveats copied from the whatif.Report fields with the same names
}

// Finding is one way in which a workload has become worse.
type Finding struct {
	Rule     Rule     `json:"rule"`
	Workload string   `json:"workload"` // kind/namespace/name
	Message  string   `json:"message"`  // one sentence
	Cases    []string `json:"cases"`    // the losses and drains in which the problem occurs, such as lose=zone/a
	Location          // where the object that most likely causes the problem is defined
	Command  string   `json:"run"` // the command that reproduces the problem
}

// NotExamined is a workload that the check could not simulate, or a file of a cluster dump that it could not read.
type NotExamined struct {
	Name            string // kind/namespace/name, or the name of a file
	IsFile          bool
	Why             string
	FailsCheck      bool   // true if this workload or file makes the check fail
	ExemptionReason string // why the entry is exempt from failing the check, such as "--ignore waives it", or ""
	Location

	label string // the workload's display name in messages; defaults to its short name
}

// UnmetRequirement is a condition of --require that does not hold.
type UnmetRequirement struct {
	Condition string
	Message   string // one sentence with the condition and the cases that violate it
}

// Location is the place of an object in a manifest. It is zero for an object that is only in a dump.
type Location struct {
	File       string `json:"file,omitempty"` // StandardInput for a pipe
	Line       int    `json:"line,omitempty"`
	HelmSource string `json:"helmSource,omitempty"` // the template that Helm names in a "# Source:" comment
}

// StandardInput is the File of an object that was read from a pipe.
const StandardInput = "stdin"

// String returns the location as in "web.yaml:12" or "stdin:40 (shop/templates/web.yaml)", or "" if it is zero.
func (l Location) String() string {
	if l.File == "" {
		return ""
	}
	text := fmt.Sprintf("%s:%d", l.File, l.Line)
	if l.HelmSource != "" {
		text += " (" + l.HelmSource + ")"
	}
	return text
}

// Rule is the kind of a finding. Its values are the rule IDs in SARIF, by which code scanning recognizes an alert, so they must not change.
type Rule string

// The ways in which a change can make a workload worse. docs/pull-requests.md explains each one.
const (
	NotReady       Rule = "not-ready"
	NotReplaceable Rule = "not-replaceable"
	NoReadyPod     Rule = "no-ready-pod"
	BelowQuorum    Rule = "below-quorum"
	DependencyDown Rule = "dependency-down"
	LongerOutage   Rule = "longer-outage"
	BlockedDrain   Rule = "blocked-drain"

	// These rules are used only in SARIF, where anything that fails the check must be reported as a result with a rule ID.
	notExaminedRule      Rule = "not-examined"
	unmetRequirementRule Rule = "unmet-requirement"
	notModeledRule       Rule = "not-modelled"
)

// Failed reports whether the check fails, which the command turns into exit status 1.
func (r *Result) Failed() bool {
	hasGap := slices.ContainsFunc(r.NotExamined, func(w NotExamined) bool { return w.FailsCheck })
	return r.IsChange && len(r.Findings) > 0 || hasGap || len(r.UnmetRequirements) > 0 || r.IsStrict && len(r.Unmodeled) > 0
}

// countNotExamined counts the entries of NotExamined for which match is true.
func (r *Result) countNotExamined(match func(NotExamined) bool) int {
	return len(filter(r.NotExamined, match))
}

func (r *Result) hasFinding(workload string) bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Workload == workload })
}

// Verdict returns the answer in one sentence.
func (r *Result) Verdict() string {
	affected := map[string]bool{}
	for _, f := range r.Findings {
		affected[f.Workload] = true
	}
	var parts []string
	switch {
	case len(affected) > 0 && r.IsChange:
		parts = append(parts, "the change makes "+english.Plural(len(affected), "workload", "")+" worse")
	case len(affected) > 0:
		parts = append(parts, english.Plural(len(affected), "workload has", "workloads have")+" a weakness")
	}
	if count := r.countNotExamined(func(w NotExamined) bool { return w.FailsCheck && !w.IsFile && !r.hasFinding(w.Name) }); count > 0 {
		parts = append(parts, english.Plural(count, "workload", "")+" could not be examined")
	}
	if count := r.countNotExamined(func(w NotExamined) bool { return w.FailsCheck && w.IsFile }); count > 0 {
		parts = append(parts, english.Plural(count, "file", "")+" could not be read")
	}
	if count := len(r.UnmetRequirements); count > 0 {
		parts = append(parts, english.Plural(count, "requirement is", "requirements are")+" not met")
	}
	if count := len(r.Unmodeled); r.IsStrict && count > 0 {
		parts = append(parts, english.Plural(count, "input is", "inputs are")+" not modelled (--strict)")
	}
	switch {
	case r.Failed():
		return "Failed: " + strings.Join(parts, ", and ") + "."
	case len(parts) > 0:
		return parts[0] + "."
	case r.ExaminedWorkloadCount == 0:
		return "No workload was examined."
	case r.IsChange && len(r.NotExamined) > 0:
		return "Passed: the change makes none of the examined workloads worse."
	case r.IsChange:
		return "Passed: the change makes no workload worse."
	}
	return "No weakness was found in the examined workloads."
}

// CoverageSentence returns a sentence that says how many workloads were examined and how many disruptions were simulated.
func (r *Result) CoverageSentence() string {
	workloads := english.Plural(r.ExaminedWorkloadCount, "workload", "")
	if others := r.countNotExamined(func(w NotExamined) bool { return !w.IsFile }); others > 0 {
		workloads = fmt.Sprintf("%d of %s", r.ExaminedWorkloadCount, english.Plural(r.ExaminedWorkloadCount+others, "workload", ""))
	}
	cases := english.Plural(r.Cases, "case", "")
	if r.UntriedNodeCount > 0 {
		cases += "; " + english.Plural(r.UntriedNodeCount, "node was", "nodes were") + " not tried"
	}
	return fmt.Sprintf("Examined %s in %s.", workloads, cases)
}

// Sentence says that the workload was not examined, and why.
func (e NotExamined) Sentence() string {
	excuse := ""
	if e.ExemptionReason != "" {
		excuse = " (" + e.ExemptionReason + ")"
	}
	if e.IsFile {
		return fmt.Sprintf("The file %s was skipped%s: %s.", e.Name, excuse, e.Why)
	}
	return fmt.Sprintf("%s was not examined%s: %s.", cmp.Or(e.label, whatif.ShortName(e.Name)), excuse, e.Why)
}

// unmetRequirementMessages returns the message of each unmet requirement.
func (r *Result) unmetRequirementMessages() []string {
	var messages []string
	for _, unmet := range r.UnmetRequirements {
		messages = append(messages, unmet.Message)
	}
	return messages
}

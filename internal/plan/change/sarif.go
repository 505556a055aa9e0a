package change

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// The types in this file are the part of SARIF 2.1.0 that ksim writes. Their names and fields are those of the standard.

const sarifSchemaURI = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json"

// SARIFLog is a SARIF file, ready to be encoded as JSON.
type SARIFLog struct {
	Schema  string     `json:"$schema"`
	Version string     `json:"version"`
	Runs    []sarifRun `json:"runs"`
}

type sarifRun struct {
	Tool        sarifTool         `json:"tool"`
	Invocations []sarifInvocation `json:"invocations"`
	Results     []sarifResult     `json:"results"`
}

type sarifTool struct {
	Driver sarifDriver `json:"driver"`
}

type sarifDriver struct {
	Name    string      `json:"name"`
	Version string      `json:"version"`
	Rules   []sarifRule `json:"rules"`
}

type sarifRule struct {
	ID                   Rule               `json:"id"`
	ShortDescription     sarifMessage       `json:"shortDescription"`
	FullDescription      sarifMessage       `json:"fullDescription"`
	Help                 sarifMessage       `json:"help"`
	DefaultConfiguration sarifConfiguration `json:"defaultConfiguration"`
}

type sarifConfiguration struct {
	Level string `json:"level"`
}

type sarifInvocation struct {
	ExecutionSuccessful bool                `json:"executionSuccessful"`
	Notifications       []sarifNotification `json:"toolExecutionNotifications"`
}

type sarifNotification struct {
	Level   string       `json:"level"`
	Message sarifMessage `json:"message"`
}

type sarifResult struct {
	RuleID              Rule              `json:"ruleId"`
	RuleIndex           int               `json:"ruleIndex"`
	Level               string            `json:"level"`
	Message             sarifMessage      `json:"message"`
	Locations           []sarifLocation   `json:"locations"`
	PartialFingerprints map[string]string `json:"partialFingerprints"`
}

type sarifMessage struct {
	Text string `json:"text"`
}

type sarifLocation struct {
	PhysicalLocation sarifPhysicalLocation `json:"physicalLocation"`
}

type sarifPhysicalLocation struct {
	ArtifactLocation sarifArtifactLocation `json:"artifactLocation"`
	Region           sarifRegion           `json:"region"`
}

type sarifArtifactLocation struct {
	URI string `json:"uri"`
}

type sarifRegion struct {
	StartLine int `json:"startLine"`
}

// sarifRules describes every rule to the reader of an alert.
var sarifRules = []sarifRule{
	newSARIFRule(NotReady, "A workload does not become ready",
		"Some pods of the workload never become ready, or its rollout does not finish, although nothing has failed.",
		"Run the command in the message to see why the pods wait. Check requests, node selectors and affinity. If required "+
			"anti-affinity leaves no node for a surge pod, set maxUnavailable to 1."),
	newSARIFRule(NoReadyPod, "One failure leaves a workload without a ready pod",
		"All pods of the workload can be on one node or in one zone, and are lost with it.",
		"Run at least two replicas, and keep them apart with a topology spread constraint over topology.kubernetes.io/zone "+
			"that has whenUnsatisfiable: DoNotSchedule and matchLabelKeys: [pod-template-hash], or with pod anti-affinity."),
	newSARIFRule(BelowQuorum, "One failure leaves a workload below its quorum",
		"The loss of one node or zone leaves the workload with fewer ready pods than it needs in order to serve.",
		"Spread the pods so that the others still form a quorum when any one zone is lost. A majority needs three zones."),
	newSARIFRule(DependencyDown, "One failure takes down something that a workload needs",
		"The workload keeps its pods, but one lost node or zone takes down another workload that it depends on.",
		"Make the other workload survive the failure, or let this one work without it."),
	newSARIFRule(LongerOutage, "An outage lasts longer",
		fmt.Sprintf("The workload's longest outage after a loss or during a drain grows by more than %d seconds, or newly outlasts the run.",
			maxOutageGrowthSeconds),
		"Check tolerationSeconds, the delays of probes, and whether the remaining nodes have room for the pods and match their constraints."),
	newSARIFRule(BlockedDrain, "A workload blocks a drain",
		"A PodDisruptionBudget never allows the eviction of one of the workload's pods, or an evicted pod does not go, so "+
			"kubectl drain and node upgrades hang.",
		"Run more replicas than the PodDisruptionBudget requires, or use maxUnavailable: 1. "+
			"No pod may be selected by two PodDisruptionBudgets. Check preStop hooks and finalizers."),
	newSARIFRule(NotReplaceable, "A workload's pods cannot be replaced",
		"The workload's pods keep running, but the API server refuses new ones, so a pod that is lost or evicted does not come back.",
		"Make the pod template satisfy the namespace's ResourceQuotas, LimitRanges and Pod Security level, or relax them."),
	newSARIFRule(notExaminedRule, "A workload could not be examined",
		"The workload does not run in the simulated copy of the cluster, so nothing is known about how it survives failures.",
		"Fix the reason in the message, give ksim the objects that the workload needs with -f, or waive it with --ignore."),
	newSARIFRule(unmetRequirementRule, "A requirement is not met",
		"A condition of --require is false for at least one loss or drain.",
		"Run ksim whatif with --lose or --drain for a case in the message. -o json prints the fields that the condition reads."),
	newSARIFRule(notModeledRule, "An input is not modelled",
		"ksim does not model a part of the input, so a real cluster may behave differently. With --strict, that fails the check.",
		"Decide whether the input in the message matters for availability. If it does not, run the check without --strict."),
}

func newSARIFRule(id Rule, short, full, help string) sarifRule {
	return sarifRule{
		ID:                   id,
		ShortDescription:     sarifMessage{short},
		FullDescription:      sarifMessage{full},
		Help:                 sarifMessage{help},
		DefaultConfiguration: sarifConfiguration{Level: "error"},
	}
}

// SARIF returns the result as a SARIF log. What fails the check has the level "error", and all else "warning".
//
// version is ksim's version. locate maps a Location to the slash-separated relative path and the line at which the alert is shown. It must
// also handle the zero Location, because GitHub code scanning rejects results without a location.
func (r *Result) SARIF(version string, locate func(Location) (path string, line int)) *SARIFLog {
	results := []sarifResult{}
	add := func(rule Rule, subject, text string, fails bool, l Location) {
		level := "warning"
		if fails {
			level = "error"
		}
		path, line := locate(l)
		results = append(results, sarifResult{
			RuleID:    rule,
			RuleIndex: slices.IndexFunc(sarifRules, func(r sarifRule) bool { return r.ID == rule }),
			Level:     level,
			Message:   newSARIFMessage(text),
			Locations: []sarifLocation{{sarifPhysicalLocation{
				ArtifactLocation: sarifArtifactLocation{URI: (&url.URL{Path: path}).String()},
				Region:           sarifRegion{StartLine: max(line, 1)},
			}}},
			// The fingerprint omits line numbers, durations and node names, so that an alert keeps its identity when they change.
			PartialFingerprints: map[string]string{"ruleAndSubject/v1": fmt.Sprintf("%x", sha256.Sum256([]byte(string(rule)+" "+subject)))},
		})
	}
	for _, f := range r.Findings {
		add(f.Rule, f.Workload, f.Message+" To see it: "+f.Command, r.IsChange, f.Location)
	}
	for _, w := range r.NotExamined {
		if !r.hasFinding(w.Name) {
			add(notExaminedRule, w.Name, w.Sentence(), w.FailsCheck, w.Location)
		}
	}
	for _, unmet := range r.UnmetRequirements {
		add(unmetRequirementRule, unmet.Condition, unmet.Message, true, Location{})
	}
	if r.IsStrict {
		for _, notice := range r.Unmodeled {
			add(notModeledRule, notice, "Not modelled: "+notice, true, Location{})
		}
	}

	invocation := sarifInvocation{ExecutionSuccessful: true}
	for _, text := range slices.Concat([]string{r.Verdict() + " " + r.CoverageSentence()}, r.Automation, r.Notes, r.Assumed, r.Unmodeled) {
		invocation.Notifications = append(invocation.Notifications, sarifNotification{Level: "note", Message: newSARIFMessage(text)})
	}
	return &SARIFLog{Schema: sarifSchemaURI, Version: "2.1.0", Runs: []sarifRun{{
		Tool:        sarifTool{Driver: sarifDriver{Name: "ksim", Version: version, Rules: sarifRules}},
		Invocations: []sarifInvocation{invocation},
		Results:     results,
	}}}
}

// newSARIFMessage escapes braces, which SARIF reads as placeholders (section 3.11.5).
func newSARIFMessage(text string) sarifMessage {
	return sarifMessage{strings.NewReplacer("{", "{{", "}", "}}").Replace(text)}
}

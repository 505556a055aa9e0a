package framework

import (
	"time"

	"ksim/sim/api"
)

// Features describes the scheduling behavior of one Kubernetes release. In the field comments, paths are relative to
// pkg/scheduler in k8s.io/kubernetes, at the .0 tags of the listed releases.
type Features struct {
	Minor int // minor version of the release, e.g. 36 for v1.36

	QueueFeatures
	FilterFeatures
	ScoreFeatures
	PreemptionFeatures
}

// QueueFeatures controls when a rejected pod is retried.
type QueueFeatures struct {
	// Backoff enables backoff for rejected pods and the periodic flush of unschedulable pods (v1.13,
	// v1.14 internal/queue). Without it, a pod is retried whenever a node posts its status.
	Backoff bool
	// BackoffResets resets the backoff of a pod that has not been tried for longer than the maximum backoff
	// (v1.17 internal/queue/pod_backoff.go CleanupPodsCompletesBackingoff).
	BackoffResets bool
	// BackoffByAttempts makes errors and rejections count equally toward the backoff (v1.33,
	// v1.34 backend/queue/backoff_queue.go).
	BackoffByAttempts bool
	// UpdateEndsBackoff retries a pod immediately if it is updated during its backoff (v1.20, v1.21 internal/queue
	// Update).
	UpdateEndsBackoff bool
	// QueueingHints asks each plugin that rejected a pod whether an event makes it schedulable (SchedulerQueueingHints,
	// on by default since v1.32 and in the first patch releases of v1.28).
	QueueingHints bool
	// EventsPerPlugin requeues a pod only for events registered by a plugin that rejected it (since v1.22). Without it,
	// any event requeues every pod.
	EventsPerPlugin bool
	// RequeueOnNodeDelete makes the deletion of a node a cluster event (v1.31, v1.32 eventhandlers.go).
	RequeueOnNodeDelete bool
	// RequeueSpreadOnAssign requeues pods rejected by spread constraints when another pod in their namespace is assigned
	// to a node (v1.30, v1.31 internal/queue getUnschedulablePodsWithCrossTopologyTerm).
	RequeueSpreadOnAssign bool
	// RequeueOnNominationLoss requeues other pods when a nominated pod is deleted or loses its nomination (v1.32,
	// v1.33 eventhandlers.go getLEPriorityPreCheck).
	RequeueOnNominationLoss bool
	// ForgetDeletedAssumedPods releases the resources of a pod that is deleted while its binding is in flight (v1.34,
	// v1.35 eventhandlers.go handleAssumedPodDeletion). Without it, they are released when the binding fails.
	ForgetDeletedAssumedPods bool
	// RetryOnError retries a pod after a scheduling error without waiting for a cluster event (v1.27,
	// v1.28 internal/queue AddUnschedulableIfNotPresent).
	RetryOnError bool
	// GetPodBeforeRequeue requeues a failed pod only after rereading it from the API server (v1.18, v1.19 factory.go).
	GetPodBeforeRequeue bool
	// PopFromBackoffQ lets an idle scheduler pop pods from the backoff queue early (SchedulerPopFromBackoffQ, beta in
	// v1.33).
	PopFromBackoffQ bool
	// PodMaxInUnschedulablePods is how long an unschedulable pod waits for an event before it is retried anyway: 5
	// minutes since v1.24, 60s before that, and forever (0) up to v1.13.
	PodMaxInUnschedulablePods time.Duration
}

// FilterFeatures controls which nodes are rejected and how the reasons are worded.
type FilterFeatures struct {
	// NodeConditions filters nodes by their conditions. Later releases use the corresponding taints instead
	// (TaintNodesByCondition, beta in v1.12).
	NodeConditions bool
	// GeneralPredicates reports all of a node's resource, name, port and label failures instead of only the first
	// (v1.16 algorithm/predicates/predicates.go; replaced by plugins in v1.17).
	GeneralPredicates bool
	// ResourcesFirst runs the resource filter before the name, label and taint filters (v1.19,
	// v1.20 algorithmprovider).
	ResourcesFirst bool
	// SpreadLast runs the topology spread filter after the affinity filter (v1.18 algorithmprovider applyFeatureGates).
	SpreadLast bool
	// PreFilterNames restricts filtering to the nodes that a pod names in its node affinity (v1.23,
	// v1.24 framework/plugins/nodeaffinity). PreFilterNamesReported also reports a reason for the excluded nodes
	// (v1.31, v1.32 schedule_one.go).
	PreFilterNames, PreFilterNamesReported bool
	// PodLevelResources honors a pod's spec.resources (beta in v1.34).
	PodLevelResources bool
	// NodeInclusionPolicy honors the nodeAffinityPolicy and nodeTaintsPolicy of spread constraints (beta in v1.26).
	NodeInclusionPolicy bool
	// SpreadPerConstraint counts pods separately for each spread constraint (v1.32,
	// v1.33 framework/plugins/podtopologyspread). Earlier releases share one count among constraints with the same
	// topology key. With SpreadLastOfKey (v1.24 to v1.32), the filter uses only the last such constraint's count for a
	// node. With SpreadWholeDomains (v1.19 to v1.23), it counts all nodes of a domain if any of them is eligible (v1.18,
	// v1.19, v1.23, v1.24: filtering.go in the same package).
	SpreadPerConstraint, SpreadLastOfKey, SpreadWholeDomains bool
	// DynamicResources enables that plugin's PostFilter, whose reason appears in failure messages
	// (DynamicResourceAllocation, on by default since v1.34).
	DynamicResources bool
	// UnresolvableFit excludes nodes from preemption if they are too small for the pod even when empty (v1.33,
	// v1.34 framework/plugins/noderesources/fit.go).
	UnresolvableFit bool
	// NodesPercentage is the default percentage of nodes to score in a large cluster. 0 selects a percentage that shrinks
	// as the cluster grows (v1.11, v1.12, v1.13, v1.14 core/generic_scheduler.go).
	NodesPercentage int
}

// ScoreFeatures controls how the feasible nodes are ranked.
type ScoreFeatures struct {
	// MaxNodeScore is the highest score that a plugin can give: 10 up to v1.16, and 100 since (v1.16 api/types.go
	// MaxPriority, v1.17 framework/v1alpha1/interface.go).
	MaxNodeScore int64
	// RoundRobin breaks ties between nodes round-robin instead of at random (v1.15, v1.16 core/generic_scheduler.go
	// selectHost).
	RoundRobin bool
	// Weights holds the weights of the score plugins.
	Weights api.ScoreWeights
	// SystemDefaultSpreading spreads pods without explicit constraints by hostname and zone (DefaultPodTopologySpread,
	// beta in v1.20). Earlier releases use SelectorSpread instead.
	SystemDefaultSpreading bool
	// SelectorSpreadAny counts pods that match any of the pod's Services or controllers, rather than all of them (v1.13,
	// v1.14 algorithm/priorities/selector_spreading.go).
	SelectorSpreadAny bool
	// DefaultsNeedAllTopologies makes the default spread constraints ignore nodes without a zone label (v1.22,
	// v1.23 framework/plugins/podtopologyspread/scoring.go requireAllTopologies).
	DefaultsNeedAllTopologies bool
	// RoundSpreadScore rounds the topology spread score instead of truncating it (v1.23,
	// v1.24 framework/plugins/podtopologyspread/scoring.go).
	RoundSpreadScore bool
	// SpreadByShare scores a node by its share of all matching pods
	// (v1.18 framework/plugins/podtopologyspread/scoring.go).
	SpreadByShare bool
	// AffinityFromZero normalizes pod affinity scores from 0 instead of from the lowest score (v1.20,
	// v1.21 framework/plugins/interpodaffinity/scoring.go).
	AffinityFromZero bool
	// IgnoreImageSpread scores an image by its full size, regardless of how many nodes have it (v1.11,
	// v1.12 algorithm/priorities/image_locality.go).
	IgnoreImageSpread bool
	// ImagesPerContainer scales the upper image size threshold by the number of containers (v1.18,
	// v1.19 framework/plugins/imagelocality). InitImages also counts init containers (v1.29, v1.30: same package).
	ImagesPerContainer, InitImages bool
	// BalancedDistance scores balance by the difference between CPU and memory utilization, with 0 for full nodes
	// (v1.21 framework/plugins/noderesources/balanced_allocation.go). Later releases use their standard deviation.
	BalancedDistance bool
	// BalancedDefaults makes the balance score substitute default values for missing requests (v1.22, v1.23:
	// balanced_allocation.go).
	BalancedDefaults bool
	// BalancedChange scores how much a pod changes a node's balance, rather than the resulting balance (v1.35, v1.36:
	// balanced_allocation.go).
	BalancedChange bool
	// BalancedSkipsBestEffort skips the balance score for pods without requests (v1.32, v1.33: balanced_allocation.go).
	BalancedSkipsBestEffort bool
}

// PreemptionFeatures controls how a pod preempts pods of lower priority.
type PreemptionFeatures struct {
	// AsyncPreemption deletes victims outside the scheduling cycle (SchedulerAsyncPreemption, beta in v1.33).
	AsyncPreemption bool
	// ReportPreemption appends the reason why preemption did not help to the failure message (v1.23,
	// v1.24 framework/types.go).
	ReportPreemption bool
	// CandidatesLimited limits the preemption candidates to 10% of the nodes, but at least 100. Earlier releases try all
	// nodes (v1.19, v1.20 framework/plugins/defaultpreemption).
	CandidatesLimited bool
	// VictimsByAge uses start time to break ties between victims of equal priority, both when sparing pods and when
	// choosing a node (v1.14, v1.15 core/generic_scheduler.go).
	VictimsByAge bool
	// VictimsSorted lists the most important victim first, regardless of PDB violations (v1.31,
	// v1.32 framework/plugins/defaultpreemption SelectVictimsOnNode). Earlier releases list victims that violate a PDB
	// first.
	VictimsSorted bool
	// AbandonUnresolvableNomination lets a pod preempt elsewhere if no deletion can make it fit on its nominated node
	// (v1.18, v1.19 core/generic_scheduler.go podEligibleToPreemptOthers).
	AbandonUnresolvableNomination bool
	// WaitForPreemptedOnly makes a nominated pod wait only for pods that are terminating because of preemption (v1.26,
	// v1.27 framework/plugins/defaultpreemption podTerminatingByPreemption).
	WaitForPreemptedOnly bool
	// PreferNominatedNode tries a pod's nominated node before all others (the feature gate of that name, beta in v1.22).
	PreferNominatedNode bool
	// DisruptionTarget sets the DisruptionTarget condition on victims (PodDisruptionConditions, beta in v1.26).
	DisruptionTarget bool
}

// FeaturesOf returns the scheduling features of a release.
func FeaturesOf(release *api.Release) *Features {
	minor := release.Minor
	return &Features{Minor: minor, QueueFeatures: queueFeatures(release), FilterFeatures: filterFeatures(minor),
		ScoreFeatures: scoreFeatures(release), PreemptionFeatures: preemptionFeatures(release)}
}

func queueFeatures(release *api.Release) QueueFeatures {
	minor := release.Minor
	return QueueFeatures{
		Backoff:                   minor >= 14,
		BackoffResets:             minor <= 17,
		BackoffByAttempts:         minor <= 33,
		UpdateEndsBackoff:         minor <= 20,
		QueueingHints:             release.QueueingHints,
		EventsPerPlugin:           minor >= 22,
		RequeueOnNodeDelete:       minor >= 32,
		RequeueSpreadOnAssign:     minor >= 31,
		RequeueOnNominationLoss:   minor >= 33,
		ForgetDeletedAssumedPods:  minor >= 35,
		RetryOnError:              minor >= 28,
		GetPodBeforeRequeue:       minor <= 18,
		PopFromBackoffQ:           release.PopFromBackoffQ,
		PodMaxInUnschedulablePods: release.UnschedulableFlush,
	}
}

func filterFeatures(minor int) FilterFeatures {
	f := FilterFeatures{
		NodeConditions:         minor <= 11,
		GeneralPredicates:      minor <= 16,
		ResourcesFirst:         minor <= 19,
		SpreadLast:             minor <= 18,
		PreFilterNames:         minor >= 24,
		PreFilterNamesReported: minor >= 32,
		PodLevelResources:      minor >= 34,
		NodeInclusionPolicy:    minor >= 26,
		SpreadPerConstraint:    minor >= 33,
		SpreadLastOfKey:        minor >= 24 && minor <= 32,
		SpreadWholeDomains:     minor >= 19 && minor <= 23,
		DynamicResources:       minor >= 34,
		UnresolvableFit:        minor >= 34,
	}
	switch {
	case minor <= 11:
		f.NodesPercentage = 100
	case minor <= 13:
		f.NodesPercentage = 50
	}
	return f
}

func scoreFeatures(release *api.Release) ScoreFeatures {
	minor := release.Minor
	f := ScoreFeatures{
		MaxNodeScore:              100,
		RoundRobin:                minor <= 15,
		Weights:                   release.Scores,
		SystemDefaultSpreading:    release.DefaultSpreading,
		SelectorSpreadAny:         minor <= 13,
		DefaultsNeedAllTopologies: minor <= 22,
		RoundSpreadScore:          minor >= 24,
		SpreadByShare:             minor <= 18,
		AffinityFromZero:          minor <= 20,
		IgnoreImageSpread:         minor <= 11,
		ImagesPerContainer:        minor >= 19,
		InitImages:                minor >= 30,
		BalancedDistance:          minor <= 21,
		BalancedDefaults:          minor <= 22,
		BalancedChange:            minor >= 36,
		BalancedSkipsBestEffort:   minor >= 33,
	}
	if minor <= 16 {
		f.MaxNodeScore = 10
	}
	return f
}

func preemptionFeatures(release *api.Release) PreemptionFeatures {
	minor := release.Minor
	return PreemptionFeatures{
		AsyncPreemption:               release.AsyncPreemption,
		ReportPreemption:              minor >= 24,
		CandidatesLimited:             minor >= 20,
		VictimsByAge:                  minor >= 15,
		VictimsSorted:                 minor >= 32,
		AbandonUnresolvableNomination: minor >= 19,
		WaitForPreemptedOnly:          minor >= 27,
		PreferNominatedNode:           minor >= 22,
		DisruptionTarget:              minor >= 26,
	}
}

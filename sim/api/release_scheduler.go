package api

import "time"

// SchedulerBehavior describes the release-specific behavior of kube-scheduler. In this file, paths are relative to
// pkg/scheduler unless they begin with pkg.
type SchedulerBehavior struct {
	QueueFeatures
	FilterFeatures
	ScoreFeatures
	PreemptionFeatures

	// Requeueing, filtering and scoring.

	MaxUnschedulableFlag      bool // --pod-max-in-unschedulable-pods-duration exists
	RecordsAllEvents          bool // all cluster events during a scheduling cycle are recorded, even those that no plugin has registered for
	NodeAddImpliesUpdates     bool // without queueing hints, a plugin that registers for new nodes also gets taint and label changes
	ExistingAntiAffinityFirst bool // the anti-affinity of existing pods is checked before the pod's own rules
	PreemptsDespiteAffinity   bool // preemption still tries nodes that fail the pod's affinity
	SpreadMatchLabelKeys      bool // the matchLabelKeys of spread constraints are honored
	// a volume's failure-domain.beta label also matches the topology.kubernetes.io label of a node
	VolumeZoneTranslatesLabels bool
	SortsTiesByName            bool // nodes with the same score are sorted by name, in descending order

	// Handling of a pod that was recreated with the same name, or restored from a backup of etcd, while the watch was down.

	ComparesPodUIDs        bool // the scheduler detects a recreated pod by its UID, and does not exit
	ExitsOnUnassignedPod   bool // the scheduler also exits with "cache is corrupted" if an update leaves an assigned pod without a node
	CorruptCacheExitStatus int  // the exit status for a corrupted cache

	// The wording of Events and conditions.

	LegacyEvents       bool   // Events are recorded with the core API, not with events.k8s.io
	NodeAffinityReason string // the reason for a node that fails the pod's node affinity
	// A generic failure reason reported before the specific one when a node fails a pod affinity rule; "" if there is none.
	PodAffinityReason    string
	VolumeAffinityReason string            // the reason for a node that fails a volume's node affinity
	ClaimInUseReason     string            // the reason for a pod whose ReadWriteOncePod claim another pod uses
	TaintReason          TaintReasonFormat // the reason for a node with a taint that the pod does not tolerate
	// The failure reason adds "(missing required label)" for a node that lacks a spread constraint's topology label.
	MissingLabelReason bool
	// the failure message has the reason of a PreFilter plugin, and omits an empty list of reasons
	FitErrorHasPreFilter  bool
	PreFilterHidesReasons bool                 // in the failure message, a PreFilter plugin's reason replaces the per-node reasons
	FitErrorExtraPeriod   bool                 // the failure message appends "." to the preemption result, even if it already ends with one
	BindingError          BindingErrorFormat   // how a failed binding is reported
	PreemptedEvent        PreemptedEventFormat // how the Preempted Event names the preemptor
	// a victim's DisruptionTarget condition names the preemptor, with the reason PreemptionByKubeScheduler
	ConditionNamesPreemptor   bool
	VolumeBindingTimeoutError string // the error when the claims of a pod are not bound in time
}

func schedulerBehaviorOf(minor int) SchedulerBehavior {
	return SchedulerBehavior{
		QueueFeatures:      queueFeatures(minor),
		FilterFeatures:     filterFeatures(minor),
		ScoreFeatures:      scoreFeatures(minor),
		PreemptionFeatures: preemptionFeatures(minor),

		MaxUnschedulableFlag: minor >= 24,
		// Source: internal/queue/scheduling_queue.go in v1.29 and v1.30.
		RecordsAllEvents: minor <= 29,
		// An approximation of the plugins' EventsToRegister and, since v1.30, of buildQueueingHintMap in scheduler.go.
		NodeAddImpliesUpdates:     minor >= 22,
		ExistingAntiAffinityFirst: minor <= 18,
		// Source: nodesWherePreemptionMightHelp in core/generic_scheduler.go, v1.11 and v1.12.
		PreemptsDespiteAffinity: minor <= 11,
		// Feature gate MatchLabelKeysInPodTopologySpread: beta and on in v1.27.
		SpreadMatchLabelKeys: minor >= 27,
		SortsTiesByName:      minor <= 11,
		// Source: translateToGALabel in plugins/volumezone, v1.28.0 and v1.29.0.
		VolumeZoneTranslatesLabels: minor >= 29,

		ComparesPodUIDs:      19 <= minor && minor <= 23,
		ExitsOnUnassignedPod: minor >= 35,
		// klog.Fatalf exits with status 255.
		CorruptCacheExitStatus: valueForMinor(minor, 255, valueSinceMinor(19, 1)),

		LegacyEvents: minor <= 18,
		// Messages as of v1.19.0, v1.20.0 and v1.21.0.
		NodeAffinityReason: valueForMinor(minor, "node(s) didn't match node selector",
			valueSinceMinor(20, "node(s) didn't match Pod's node affinity"),
			valueSinceMinor(21, "node(s) didn't match Pod's node affinity/selector")),
		PodAffinityReason: valueForMinor(minor, "node(s) didn't match pod affinity/anti-affinity",
			valueSinceMinor(21, "node(s) didn't match pod affinity/anti-affinity rules"),
			valueSinceMinor(22, "")),
		VolumeAffinityReason: valueForMinor(minor, "node(s) had volume node affinity conflict",
			valueSinceMinor(33, "node(s) didn't match PersistentVolume's node affinity")),
		// Messages as of v1.33.0 and v1.34.0.
		ClaimInUseReason: valueForMinor(minor, "node has pod using PersistentVolumeClaim with the same name and ReadWriteOncePod access mode",
			valueSinceMinor(34, "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod")),
		// Messages as of v1.17.0, v1.18.0, v1.24.0 and v1.35.0.
		TaintReason: valueForMinor(minor, TaintsNotTolerated,
			valueSinceMinor(18, NamedTaintNotTolerated),
			valueSinceMinor(24, UntoleratedNamedTaint),
			valueSinceMinor(35, UntoleratedTaints)),
		MissingLabelReason: minor >= 19,
		// Source: FitError.Error in v1.25, v1.26, v1.28, v1.29 and v1.36.
		FitErrorHasPreFilter:  minor >= 26,
		PreFilterHidesReasons: minor >= 29,
		FitErrorExtraPeriod:   26 <= minor && minor <= 28,
		// Messages as of v1.13.0, v1.19.0 and v1.25.0.
		BindingError: valueForMinor(minor, BindingRejectedWithReason,
			valueSinceMinor(14, BindingRejected),
			valueSinceMinor(20, BindingRejectedByPlugin),
			valueSinceMinor(26, BindPluginError)),
		// Messages as of v1.15.0, v1.26.0, v1.28.0 and v1.29.0.
		PreemptedEvent: valueForMinor(minor, BareByPodName,
			valueSinceMinor(16, PreemptedByPodName),
			valueSinceMinor(27, PreemptedByAPod),
			valueSinceMinor(29, PreemptedByPodUID)),
		// As of v1.26.0.
		ConditionNamesPreemptor: minor <= 26,
		// Source: BindPodVolumes in plugins/volumebinding, v1.28.15 and v1.29.0.
		VolumeBindingTimeoutError: valueForMinor(minor, "timed out waiting for the condition",
			valueSinceMinor(29, "context deadline exceeded")),
	}
}

// QueueFeatures controls when a rejected pod is retried.
type QueueFeatures struct {
	// BackoffEnabled enables backoff for rejected pods and the periodic flush of unschedulable pods (v1.13,
	// v1.14 internal/queue). Without it, a pod is retried whenever a node posts its status.
	BackoffEnabled bool
	// ResetBackoffWhenIdle resets the backoff of a pod that has not been tried for longer than the maximum backoff
	// (v1.17 internal/queue/pod_backoff.go CleanupPodsCompletesBackingoff).
	ResetBackoffWhenIdle bool
	// BackoffByAttempts makes errors and rejections count equally toward the backoff (v1.33,
	// v1.34 backend/queue/backoff_queue.go).
	BackoffByAttempts bool
	// PodUpdateEndsBackoff retries a pod immediately if it is updated during its backoff (v1.20, v1.21 internal/queue
	// Update).
	PodUpdateEndsBackoff bool
	// QueueingHints asks each plugin that rejected a pod whether an event makes it schedulable (SchedulerQueueingHints,
	// on by default since v1.32 and in the first patch releases of v1.28).
	QueueingHints bool
	// RequeueOnlyOnPluginEvents requeues a pod only for events registered by a plugin that rejected it (since v1.22). Without it,
	// any event requeues every pod.
	RequeueOnlyOnPluginEvents bool
	// RequeueOnNodeDelete makes the deletion of a node a cluster event (v1.31, v1.32 eventhandlers.go).
	RequeueOnNodeDelete bool
	// AssignmentRequeuesSpreadPods requeues pods rejected by spread constraints when another pod in their namespace is assigned
	// to a node (v1.30, v1.31 internal/queue getUnschedulablePodsWithCrossTopologyTerm).
	AssignmentRequeuesSpreadPods bool
	// RequeueOnNominationLoss requeues other pods when a nominated pod is deleted or loses its nomination (v1.32,
	// v1.33 eventhandlers.go getLEPriorityPreCheck).
	RequeueOnNominationLoss bool
	// ForgetDeletedAssumedPods releases the resources of a pod that is deleted while its binding is in flight (v1.34,
	// v1.35 eventhandlers.go handleAssumedPodDeletion). Without it, they are released when the binding fails.
	ForgetDeletedAssumedPods bool
	// RetryOnError retries a pod after a scheduling error without waiting for a cluster event (v1.27,
	// v1.28 internal/queue AddUnschedulableIfNotPresent).
	RetryOnError bool
	// RequeueOnBindingFailure handles a failed binding like the deletion of an assigned pod, because it frees resources on the node. That
	// cluster event also triggers a retry of the failed pod itself (v1.22, v1.23 scheduler.go scheduleOne).
	RequeueOnBindingFailure bool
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
	// ResourceFilterRunsFirst runs the resource filter before the name, label and taint filters (v1.19,
	// v1.20 algorithmprovider).
	ResourceFilterRunsFirst bool
	// SpreadFilterRunsLast runs the topology spread filter after the affinity filter (v1.18 algorithmprovider applyFeatureGates).
	SpreadFilterRunsLast bool
	// PreFilterByNodeNames restricts filtering to the nodes that a pod names in its node affinity (v1.23,
	// v1.24 framework/plugins/nodeaffinity). ReportPreFilterExclusions also reports a reason for the excluded nodes
	// (v1.31, v1.32 schedule_one.go).
	PreFilterByNodeNames, ReportPreFilterExclusions bool
	// PodLevelResources honors a pod's spec.resources (beta in v1.34).
	PodLevelResources bool
	// NodeInclusionPolicy honors the nodeAffinityPolicy and nodeTaintsPolicy of spread constraints (beta in v1.26).
	NodeInclusionPolicy bool
	// CountSpreadConstraintsSeparately counts pods separately for each spread constraint (v1.32,
	// v1.33 framework/plugins/podtopologyspread). Earlier releases share one count among constraints with the same
	// topology key. With LastSpreadConstraintWins (v1.24 to v1.32), the filter uses only the last such constraint's count for a
	// node. With SpreadCountsIneligibleNodes (v1.19 to v1.23), it counts all nodes of a domain if any of them is eligible (v1.18,
	// v1.19, v1.23, v1.24: filtering.go in the same package).
	CountSpreadConstraintsSeparately, LastSpreadConstraintWins, SpreadCountsIneligibleNodes bool
	// DynamicResources enables the PostFilter of the DynamicResources plugin, whose reason appears in failure messages
	// (DynamicResourceAllocation, on by default since v1.34).
	DynamicResources bool
	// PreemptionSkipsUndersizedNodes excludes nodes from preemption if they are too small for the pod even when empty (v1.33,
	// v1.34 framework/plugins/noderesources/fit.go).
	PreemptionSkipsUndersizedNodes bool
	// PercentageOfNodesToScore is the default percentage of nodes to score in a large cluster. 0 selects a percentage that shrinks
	// as the cluster grows (v1.11, v1.12, v1.13, v1.14 core/generic_scheduler.go).
	PercentageOfNodesToScore int
}

// ScoreFeatures controls how the feasible nodes are ranked.
type ScoreFeatures struct {
	// MaxNodeScore is the highest score that a plugin can give: 10 up to v1.16, and 100 since (v1.16 api/types.go
	// MaxPriority, v1.17 framework/v1alpha1/interface.go).
	MaxNodeScore int64
	// RoundRobinTieBreak breaks ties between nodes round-robin instead of at random (v1.15, v1.16 core/generic_scheduler.go
	// selectHost).
	RoundRobinTieBreak bool
	// Weights holds the weights of the score plugins.
	Weights ScoreWeights
	// SystemDefaultSpreading spreads pods without explicit constraints by hostname and zone (DefaultPodTopologySpread,
	// beta in v1.20). Earlier releases use SelectorSpread instead.
	SystemDefaultSpreading bool
	// SpreadMatchesAnySelector counts pods that match any of the pod's Services or controllers, rather than all of them (v1.13,
	// v1.14 algorithm/priorities/selector_spreading.go).
	SpreadMatchesAnySelector bool
	// DefaultSpreadRequiresZone makes the default spread constraints ignore nodes without a zone label (v1.22,
	// v1.23 framework/plugins/podtopologyspread/scoring.go requireAllTopologies).
	DefaultSpreadRequiresZone bool
	// RoundSpreadScore rounds the topology spread score instead of truncating it (v1.23,
	// v1.24 framework/plugins/podtopologyspread/scoring.go).
	RoundSpreadScore bool
	// ScoreSpreadByPodShare scores a node by its share of all matching pods
	// (v1.18 framework/plugins/podtopologyspread/scoring.go).
	ScoreSpreadByPodShare bool
	// NormalizeAffinityFromZero normalizes pod affinity scores from 0 instead of from the lowest score (v1.20,
	// v1.21 framework/plugins/interpodaffinity/scoring.go).
	NormalizeAffinityFromZero bool
	// IgnoreImageNodeCount scores an image by its full size, regardless of how many nodes have it (v1.11,
	// v1.12 algorithm/priorities/image_locality.go).
	IgnoreImageNodeCount bool
	// ImageThresholdPerContainer scales the upper image size threshold by the number of containers (v1.18,
	// v1.19 framework/plugins/imagelocality). ScoreInitContainerImages also counts init containers (v1.29, v1.30: same package).
	ImageThresholdPerContainer, ScoreInitContainerImages bool
	// BalanceByUtilizationGap scores balance by the difference between CPU and memory utilization, with 0 for full nodes
	// (v1.21 framework/plugins/noderesources/balanced_allocation.go). Later releases use their standard deviation.
	BalanceByUtilizationGap bool
	// BalanceUsesDefaultRequests makes the balance score substitute default values for missing requests (v1.22, v1.23:
	// balanced_allocation.go).
	BalanceUsesDefaultRequests bool
	// ScoreResourceBalanceDelta scores how much a pod changes a node's balance, rather than the resulting balance (v1.35, v1.36:
	// balanced_allocation.go).
	ScoreResourceBalanceDelta bool
	// BalanceScoreSkipsBestEffort skips the balance score for pods without requests (v1.32, v1.33: balanced_allocation.go).
	BalanceScoreSkipsBestEffort bool
}

// PreemptionFeatures controls how a pod preempts pods of lower priority.
type PreemptionFeatures struct {
	// AsyncPreemption deletes victims outside the scheduling cycle (SchedulerAsyncPreemption, beta in v1.33).
	AsyncPreemption bool
	// ExplainFailedPreemption appends the reason why preemption did not help to the failure message (v1.23,
	// v1.24 framework/types.go).
	ExplainFailedPreemption bool
	// LimitCandidateNodes limits the preemption candidates to 10% of the nodes, but at least 100. Earlier releases try all
	// nodes (v1.19, v1.20 framework/plugins/defaultpreemption).
	LimitCandidateNodes bool
	// BreakVictimTiesByAge uses start time to break ties between victims of equal priority, both when sparing pods and when
	// choosing a node (v1.14, v1.15 core/generic_scheduler.go).
	BreakVictimTiesByAge bool
	// SortVictimsByImportance lists the most important victim first, regardless of PDB violations (v1.31,
	// v1.32 framework/plugins/defaultpreemption SelectVictimsOnNode). Earlier releases list victims that violate a PDB
	// first.
	SortVictimsByImportance bool
	// AbandonUnresolvableNomination lets a pod preempt elsewhere if no deletion can make it fit on its nominated node
	// (v1.18, v1.19 core/generic_scheduler.go podEligibleToPreemptOthers).
	AbandonUnresolvableNomination bool
	// WaitOnlyForVictims makes a nominated pod wait only for pods that are terminating because of preemption (v1.26,
	// v1.27 framework/plugins/defaultpreemption podTerminatingByPreemption).
	WaitOnlyForVictims bool
	// PreferNominatedNode tries a pod's nominated node before all others (the feature gate of that name, beta in v1.22).
	PreferNominatedNode bool
	// SetDisruptionTargetCondition sets the DisruptionTarget condition on victims (PodDisruptionConditions, beta in v1.26).
	SetDisruptionTargetCondition bool
	// SkipTerminatingVictims sends no requests and records no Event for a victim that is already terminating (v1.34,
	// v1.35 framework/preemption/preemption.go).
	SkipTerminatingVictims bool
	// ClearNominationOnFailure clears a pod's nominated node after an error, or if preemption finds no victims. Earlier releases
	// clear it only if every node rejects the pod for a reason that no deletion can change (v1.22, v1.23 scheduler.go updatePod).
	ClearNominationOnFailure bool
}

func queueFeatures(minor int) QueueFeatures {
	return QueueFeatures{
		BackoffEnabled:       minor >= 14,
		ResetBackoffWhenIdle: minor <= 17,
		BackoffByAttempts:    minor <= 33,
		PodUpdateEndsBackoff: minor <= 20,
		// Feature gate SchedulerQueueingHints: beta and on in v1.32, GA in v1.34 (pkg/features/kube_features.go).
		QueueingHints:                minor >= 32,
		RequeueOnlyOnPluginEvents:    minor >= 22,
		RequeueOnNodeDelete:          minor >= 32,
		AssignmentRequeuesSpreadPods: minor >= 31,
		RequeueOnNominationLoss:      minor >= 33,
		ForgetDeletedAssumedPods:     minor >= 35,
		RetryOnError:                 minor >= 28,
		RequeueOnBindingFailure:      minor >= 23,
		GetPodBeforeRequeue:          minor <= 18,
		PopFromBackoffQ:              minor >= 33,
		// Source: internal/queue/scheduling_queue.go in v1.13, v1.14, v1.23 and v1.24.
		PodMaxInUnschedulablePods: valueForMinor(minor, 0, valueSinceMinor(14, time.Minute), valueSinceMinor(24, 5*time.Minute)),
	}
}

func filterFeatures(minor int) FilterFeatures {
	f := FilterFeatures{
		NodeConditions:                   minor <= 11,
		GeneralPredicates:                minor <= 16,
		ResourceFilterRunsFirst:          minor <= 19,
		SpreadFilterRunsLast:             minor <= 18,
		PreFilterByNodeNames:             minor >= 24,
		ReportPreFilterExclusions:        minor >= 32,
		PodLevelResources:                minor >= 34,
		NodeInclusionPolicy:              minor >= 26,
		CountSpreadConstraintsSeparately: minor >= 33,
		LastSpreadConstraintWins:         minor >= 24 && minor <= 32,
		SpreadCountsIneligibleNodes:      minor >= 19 && minor <= 23,
		DynamicResources:                 minor >= 34,
		PreemptionSkipsUndersizedNodes:   minor >= 34,
	}
	switch {
	case minor <= 11:
		f.PercentageOfNodesToScore = 100
	case minor <= 13:
		f.PercentageOfNodesToScore = 50
	}
	return f
}

func scoreFeatures(minor int) ScoreFeatures {
	f := ScoreFeatures{
		MaxNodeScore:       100,
		RoundRobinTieBreak: minor <= 15,
		Weights:            scoreWeights(minor),
		// Feature gate DefaultPodTopologySpread: beta and on in v1.20, GA in v1.24 (pkg/features/kube_features.go).
		SystemDefaultSpreading:      minor >= 20,
		SpreadMatchesAnySelector:    minor <= 13,
		DefaultSpreadRequiresZone:   minor <= 22,
		RoundSpreadScore:            minor >= 24,
		ScoreSpreadByPodShare:       minor <= 18,
		NormalizeAffinityFromZero:   minor <= 20,
		IgnoreImageNodeCount:        minor <= 11,
		ImageThresholdPerContainer:  minor >= 19,
		ScoreInitContainerImages:    minor >= 30,
		BalanceByUtilizationGap:     minor <= 21,
		BalanceUsesDefaultRequests:  minor <= 22,
		ScoreResourceBalanceDelta:   minor >= 36,
		BalanceScoreSkipsBestEffort: minor >= 33,
	}
	if minor <= 16 {
		f.MaxNodeScore = 10
	}
	return f
}

func preemptionFeatures(minor int) PreemptionFeatures {
	return PreemptionFeatures{
		AsyncPreemption:               minor >= 33,
		ExplainFailedPreemption:       minor >= 24,
		LimitCandidateNodes:           minor >= 20,
		BreakVictimTiesByAge:          minor >= 15,
		SortVictimsByImportance:       minor >= 32,
		AbandonUnresolvableNomination: minor >= 19,
		WaitOnlyForVictims:            minor >= 27,
		PreferNominatedNode:           minor >= 22,
		SetDisruptionTargetCondition:  minor >= 26,
		SkipTerminatingVictims:        minor >= 35,
		ClearNominationOnFailure:      minor >= 23,
	}
}

// ScoreWeights holds the weights of the scheduler's default score plugins. A weight of 0 means that the release lacks
// the plugin.
type ScoreWeights struct {
	TaintToleration, NodeAffinity, PodTopologySpread, InterPodAffinity int64
	NodeResourcesFit, NodeResourcesBalancedAllocation, ImageLocality   int64
	SelectorSpread                                                     int64
}

// scoreWeights returns the score plugin weights of a minor release. Sources: pkg/scheduler/algorithmprovider/defaults
// for v1.11 to v1.17, algorithmprovider/registry.go for v1.18 to v1.21, and apis/config/v1*/default_plugins.go after
// that.
func scoreWeights(minor int) ScoreWeights {
	return ScoreWeights{
		TaintToleration:                 valueForMinor[int64](minor, 1, valueSinceMinor[int64](23, 3)),
		NodeAffinity:                    valueForMinor[int64](minor, 1, valueSinceMinor[int64](23, 2)),
		PodTopologySpread:               valueForMinor[int64](minor, 0, valueSinceMinor[int64](18, 1), valueSinceMinor[int64](19, 2)),
		InterPodAffinity:                valueForMinor[int64](minor, 1, valueSinceMinor[int64](23, 2)),
		NodeResourcesFit:                1,
		NodeResourcesBalancedAllocation: 1,
		ImageLocality:                   1,
		SelectorSpread:                  valueForMinor[int64](minor, 1, valueSinceMinor[int64](20, 0)),
	}
}

// TaintReasonFormat is the wording of the reason for a taint that a pod does not tolerate.
type TaintReasonFormat int

// Wordings of the failure reason for an untolerated taint.
const (
	TaintsNotTolerated     TaintReasonFormat = iota // the reason is "node(s) had taints that the pod didn't tolerate"
	NamedTaintNotTolerated                          // the reason is "node(s) had taint {key: value}, that the pod didn't tolerate"
	UntoleratedNamedTaint                           // the reason is "node(s) had untolerated taint {key: value}"
	UntoleratedTaints                               // the reason is "node(s) had untolerated taint(s)"
)

// BindingErrorFormat is the wording of the message for a failed binding.
type BindingErrorFormat int

// Wordings of the message for a failed binding.
const (
	BindingRejectedWithReason BindingErrorFormat = iota // "Binding rejected: ...", with the reason BindingRejected
	BindingRejected                                     // the message is "Binding rejected: ..."
	BindingRejectedByPlugin                             // the message is "binding rejected: running Bind plugin ..."
	BindPluginError                                     // the message is "running Bind plugin ..."
)

// PreemptedEventFormat is the wording of the Event for a victim of preemption.
type PreemptedEventFormat int

// Wordings of the Preempted Event.
const (
	BareByPodName      PreemptedEventFormat = iota // the message is "by namespace/name on node n"
	PreemptedByPodName                             // the message is "Preempted by namespace/name on node n"
	PreemptedByAPod                                // the message is "Preempted by a pod on node n"
	PreemptedByPodUID                              // the message is "Preempted by pod UID on node n"
)

package api

import "time"

// WorkloadBehavior describes the release-specific behavior of the controllers for workloads, Services and volumes.
type WorkloadBehavior struct {
	LogarithmicScaleDown          bool // pod ages are compared on a log2 scale when choosing pods to delete
	PodDeletionCost               bool
	TerminatingReplicas           bool // Deployments and ReplicaSets have status.terminatingReplicas
	ScalingEventHasOldCount       bool // the ScalingReplicaSet Event includes the previous replica count
	ScalingEventOldCountFirst     bool // the ScalingReplicaSet Event lists the previous count before the new one
	JobReplacementPolicy          bool // a Job's podReplacementPolicy is defaulted and honored
	JobFinalizers                 bool // Job pods are tracked with finalizers; if false, only existing pods are counted
	JobAPIBackoff                 bool // API errors have their own backoff; if false, they use the pod failure backoff, capped at 6m
	JobReadyPods                  bool // Jobs have status.ready
	JobFailurePolicy              bool // Jobs support podFailurePolicy
	JobBackoffLimitPerIndex       bool
	JobAwaitsPodTermination       bool // a Job finishes only after its last pod has terminated
	JobSuspendResetsStart         bool // suspending a Job clears its startTime
	JobTTL                        bool // Jobs support ttlSecondsAfterFinished
	CronJobsUseWorkQueue          bool // each CronJob is synced when it is due; if false, all are polled every 10s
	CronJobAnnotatesScheduledTime bool // a CronJob's Jobs are annotated with their scheduled time
	CronJobEventSaysCondition     bool // the SawCompletedJob Event says "condition" instead of "status"
	ReplicaSetResyncsAtMinReady   bool // a ReplicaSet is synced again just when the next pod has been ready for minReadySeconds
	StatefulSetResyncsAtMinReady  bool // a StatefulSet is resynced exactly when its next pod has been ready for minReadySeconds
	StatefulSetCompletesOnDelete  bool // currentRevision advances with the OnDelete strategy too
	// before marking a node Unknown, the controller rereads its Lease from the API to check that it has not been renewed.
	NodeMonitorVerifiesLease       bool
	StatefulSetMaxUnavailable      bool
	DaemonSetMaxSurge              bool
	DaemonSetIgnoresOldUnavailable bool // a rolling update does not count unavailable old pods against maxUnavailable
	DaemonSetSurgeDeletesMisplaced bool // with maxSurge, pods on ineligible nodes are deleted once other pods are available
	DaemonSetIgnoresTerminal       bool // a terminal pod that is being deleted does not block its replacement
	DaemonSetStatusAfterError      bool // the status is updated even if pods could not be created or deleted
	// A changed node is queued and checked against the DaemonSet pods it has; if false, the old and new Node are compared.
	DaemonSetNodeQueue         bool
	StatefulSetPVCPolicy       bool // a StatefulSet's persistentVolumeClaimRetentionPolicy is defaulted
	StatefulSetStartOrdinal    bool // StatefulSets support spec.ordinals
	StatefulSetPodIndexLabel   bool // StatefulSet pods are labeled with their ordinal
	StatefulSetParallelBatches bool // the Parallel policy creates pods in doubling batches instead of one at a time
	StatefulSetAwaitsDeletion  bool // a terminal pod is replaced only after its object is gone
	StatefulSetRecreatesClaims bool // a missing PVC of a pending pod is recreated
	// StatefulSetReplacesSucceeded means that Succeeded pods are recreated as well as Failed ones. It depends on the
	// patch release.
	StatefulSetReplacesSucceeded bool
	UnhealthyPodEvictionPolicy   bool
	EvictionIgnoresTerminal      bool // a terminal pod is evicted without checking its PDB
	EvictionIgnoresPending       bool // a pending or terminating pod is evicted without checking its PDB
	EvictionIgnoresUnready       bool // an unready pod can be evicted as long as enough other pods are healthy
	EvictionReportsCondition     bool // an eviction error may include the message of the PDB's condition
	NamespaceConditions          bool // a terminating namespace reports its remaining content in conditions
	OrderedNamespaceDeletion     bool // namespace deletion removes pods before all other objects
	PDBsAllowUnmanagedPods       bool // a percentage-based PDB gets a status even if its pods have no controller
	EndpointSlices               bool // the EndpointSlice controller is enabled
	EndpointSliceTerminating     bool // EndpointSlices include terminating pods and the serving and terminating conditions
	EndpointSliceMirroring       bool // manually created Endpoints are mirrored to EndpointSlices
	EndpointSliceProxying        bool // kube-proxy reads EndpointSlices
	// a pod whose Node is gone is skipped; if false, its Service's slices are not updated at all
	EndpointSlicesSkipMissingNodes bool
	EndpointsDropTerminal          bool // a terminal pod is never an endpoint, regardless of its restartPolicy
	// The Endpoints controller honors the tolerate-unready-endpoints annotation, which publishNotReadyAddresses replaced.
	TolerateUnreadyAnnotation bool
	EndpointsTruncated        bool // an Endpoints object has at most 1000 addresses
	EndpointsManagedByLabel   bool // the Endpoints controller labels the objects it manages
	ProxyTerminatingEndpoints bool // kube-proxy falls back to terminating endpoints
	ProxyMinSyncPeriod        time.Duration
	ProxySyncBurst            bool // kube-proxy's first two rule syncs are exempt from the minimum sync period
	ProxyWaitsForNode         bool // a starting kube-proxy waits for the API server without a time limit

	// the scheduler places DaemonSet pods; if false, the DaemonSet controller sets nodeName itself
	SchedulesDaemonSetPods     bool
	DaemonSetLegacyUpdate      bool                 // a rolling update counts only nodes that should have a pod against maxUnavailable
	ScaleDownRanksByNode       bool                 // scaling down prefers pods on nodes that have many related pods
	StatefulSetLowercaseEvents bool                 // the Events about a StatefulSet's pods and claims begin in lower case
	JobManagedBy               bool                 // a Job whose spec.managedBy names another controller is left alone
	PDBsUseScaleSubresource    bool                 // a PDB asks the scale subresource of other controllers for their replica count
	HPAAcceptsExtensionsGroup  bool                 // an HPA can name its target in the API group extensions
	HPARefusesOverlap          bool                 // pods that more than one HPA selects are not scaled
	HPARetriesConflicts        bool                 // an update of the target's scale is retried after a conflict
	HPANeedsNamedContainer     bool                 // a utilization metric fails if a pod lacks the container that it names
	HPASyncsOnChange           bool                 // a new or changed HPA does not wait for the sync period, and its status has an observedGeneration
	HPAErrorNamesResource      bool                 // an HPA's error about a resource metric names the resource, as in "failed to get cpu ..."
	HPAMissingRequestFormat    MissingRequestFormat // how an HPA reports a container without a resource request
	RetroactiveDefaultClass    bool                 // an existing claim without a StorageClass gets the default one
	ProvisioningEventHasAdvice bool                 // the ExternalProvisioning Event says what to check if the volume is delayed
	WaitForPodScheduledEvent   bool                 // an Event on a WaitForFirstConsumer claim names its unscheduled pods
	EphemeralVolumes           bool                 // the ephemeral volume controller runs
	RootCAConfigMaps           bool                 // every namespace gets the ConfigMap kube-root-ca.crt
	CSRDuration                bool                 // the signer honors spec.expirationSeconds
	OnlyExternalCloudProviders bool                 // --cloud-provider must be external
}

func workloadBehaviorOf(minor int) WorkloadBehavior {
	return WorkloadBehavior{
		// The feature gates named below are from pkg/features/kube_features.go.
		DaemonSetMaxSurge: minor >= 22, // gate DaemonSetUpdateSurge: beta in v1.22, GA in v1.25
		// Source: pkg/controller/daemon/update.go in v1.20, v1.21, v1.25, v1.26, v1.30 and v1.31.
		DaemonSetIgnoresOldUnavailable: 21 <= minor && minor <= 30,
		DaemonSetSurgeDeletesMisplaced: minor >= 26,
		// Source: syncDaemonSet in v1.24.17 and v1.25.16.
		DaemonSetStatusAfterError: minor >= 25,
		// Source: pkg/controller/daemon/daemon_controller.go in v1.27 and v1.28.
		DaemonSetIgnoresTerminal: minor >= 28,
		// Source: pkg/controller/daemon/daemon_controller.go in v1.32 and v1.33.
		DaemonSetNodeQueue:   minor >= 33,
		LogarithmicScaleDown: minor >= 22, // gate LogarithmicScaleDown: beta in v1.22, GA in v1.31
		PodDeletionCost:      minor >= 22, // gate PodDeletionCost: beta in v1.22
		TerminatingReplicas:  minor >= 35, // gate DeploymentReplicaSetTerminatingReplicas: beta and on in v1.35
		// Source: pkg/controller/deployment/sync.go in v1.24, v1.25, v1.31 and v1.32.
		ScalingEventHasOldCount:   minor >= 25,
		ScalingEventOldCountFirst: minor >= 32,
		JobReplacementPolicy:      minor >= 29, // gate JobPodReplacementPolicy: beta in v1.29, GA in v1.34
		// gate JobTrackingWithFinalizers: off in v1.24, beta and on in v1.25, GA in v1.26
		JobFinalizers:                 minor >= 25,
		JobAPIBackoff:                 minor >= 28, // source: pkg/controller/job in v1.27 and v1.28
		JobReadyPods:                  minor >= 24, // gate JobReadyPods: beta in v1.24, GA in v1.29
		JobFailurePolicy:              minor >= 26, // gate JobPodFailurePolicy: beta in v1.26, GA in v1.31
		JobBackoffLimitPerIndex:       minor >= 29, // gate JobBackoffLimitPerIndex: beta in v1.29, GA in v1.33
		JobAwaitsPodTermination:       minor >= 31, // source: pkg/controller/job in v1.30 and v1.31
		JobSuspendResetsStart:         minor >= 36, // gate MutableSchedulingDirectivesForSuspendedJobs: beta in v1.36
		JobTTL:                        minor >= 21, // gate TTLAfterFinished: beta in v1.21, GA in v1.23
		CronJobsUseWorkQueue:          minor >= 21, // gate CronJobControllerV2: alpha in v1.20, beta and on in v1.21
		CronJobAnnotatesScheduledTime: minor >= 28, // gate CronJobsScheduledAnnotation: beta in v1.28, GA in v1.32
		ReplicaSetResyncsAtMinReady:   minor >= 34, // source: pkg/controller/replicaset in v1.33 and v1.34
		StatefulSetResyncsAtMinReady:  minor >= 35, // source: pkg/controller/statefulset in v1.34 and v1.35
		StatefulSetCompletesOnDelete:  minor >= 37, // source: pkg/controller/statefulset in v1.36 and v1.37
		NodeMonitorVerifiesLease:      minor >= 37, // gate NodeControllerLeaseCircuitBreaker: beta and on in v1.37
		StatefulSetMaxUnavailable:     minor >= 37, // gate MaxUnavailableStatefulSet: on in v1.37; v1.35.4 withdrew a first attempt
		StatefulSetPVCPolicy:          minor >= 27, // gate StatefulSetAutoDeletePVC: beta in v1.27, GA in v1.32
		StatefulSetStartOrdinal:       minor >= 27, // gate StatefulSetStartOrdinal: beta in v1.27, GA in v1.31
		StatefulSetPodIndexLabel:      minor >= 28, // gate PodIndexLabel: beta in v1.28, GA in v1.32
		// Source: pkg/controller/cronjob/cronjob_controllerv2.go in v1.30 and v1.31.
		CronJobEventSaysCondition: minor >= 31,
		// Source: pkg/controller/statefulset/stateful_set_control.go in v1.27 and v1.28.
		StatefulSetParallelBatches: minor >= 28,
		// Source: pkg/controller/statefulset/stateful_set_control.go in v1.26 and v1.27.
		StatefulSetRecreatesClaims: minor >= 27,
		// Source: pkg/controller/statefulset/stateful_set_control.go in v1.30 and v1.31.
		StatefulSetAwaitsDeletion: minor >= 31,
		// Source: pkg/registry/core/pod/storage/eviction.go in v1.12 and v1.13.
		EvictionIgnoresTerminal: minor >= 13,
		// Source: pkg/registry/core/pod/storage/eviction.go in v1.18 to v1.20, v1.34 and v1.35.
		EvictionIgnoresPending:   minor >= 19,
		EvictionIgnoresUnready:   minor >= 20,
		EvictionReportsCondition: minor >= 35,
		// Source: pkg/controller/namespace/deletion in v1.15 and v1.16.
		NamespaceConditions: minor >= 16,
		// Feature gate OrderedNamespaceDeletion: on by default in v1.33, GA in v1.34 (pkg/features/kube_features.go).
		OrderedNamespaceDeletion: minor >= 33,
		// Sources: pkg/controller/disruption/disruption.go in v1.20 and v1.24, and CHANGELOG-1.22.
		PDBsAllowUnmanagedPods:     minor >= 22,
		UnhealthyPodEvictionPolicy: minor >= 27, // gate PDBUnhealthyPodEvictionPolicy: beta in v1.27, GA in v1.31
		EndpointSlices:             minor >= 18, // gate EndpointSlice: beta but off in v1.17, on in v1.18, GA in v1.21
		EndpointSliceTerminating:   minor >= 22, // gate EndpointSliceTerminatingCondition: beta and on in v1.22, GA in v1.26
		// Source: cmd/kube-controller-manager/app/controllermanager.go in v1.18 and v1.19.
		EndpointSliceMirroring: minor >= 19,
		EndpointSliceProxying:  minor >= 19, // gate EndpointSliceProxying: beta and on in v1.19, GA in v1.22
		// Source: pkg/controller/endpointslice/reconciler.go and pkg/controller/util/endpoint/controller_utils.go in v1.24
		// and v1.25.
		EndpointSlicesSkipMissingNodes: minor >= 25,
		TolerateUnreadyAnnotation:      minor <= 23, // removed by kubernetes/kubernetes#108020
		EndpointsDropTerminal:          minor >= 25,
		// Source: pkg/controller/endpoint/endpoints_controller.go in v1.20, v1.22, v1.31 and v1.33.
		EndpointsTruncated:        minor >= 22,
		EndpointsManagedByLabel:   minor >= 33,
		ProxyTerminatingEndpoints: minor >= 26, // gate ProxyTerminatingEndpoints: beta in v1.26, GA in v1.28
		// Sources: pkg/proxy/apis/config/v1alpha1/defaults.go; pkg/util/async up to v1.33 and pkg/proxy/runner from v1.34.
		ProxyMinSyncPeriod: valueForMinor(minor, 0, valueSinceMinor(19, time.Second)),
		ProxySyncBurst:     minor <= 33,
		// Source: NewNodeManager in pkg/proxy/node.go, v1.34.
		ProxyWaitsForNode: minor >= 34,

		// Feature gate ScheduleDaemonSetPods: beta in v1.12, GA in v1.17 (pkg/features/kube_features.go, v1.11 and v1.12).
		SchedulesDaemonSetPods: minor >= 12,
		// Source: rollingUpdate and getUnavailableNumbers in v1.20.
		DaemonSetLegacyUpdate: minor <= 20,
		// Source: pkg/controller/controller_utils.go in v1.16 and v1.17.
		ScaleDownRanksByNode: minor >= 17,
		// Lower case in a recording of v1.34, and capitalized in v1.36.
		StatefulSetLowercaseEvents: minor <= 34,
		// Feature gate JobManagedBy.
		JobManagedBy:              minor >= 32,
		PDBsUseScaleSubresource:   minor >= 15,
		HPAAcceptsExtensionsGroup: minor <= 15,
		HPARefusesOverlap:         minor >= 26,
		// Source: pkg/controller/podautoscaler/horizontal.go in v1.33 and v1.34.
		HPARetriesConflicts: minor >= 34,
		// Source: pkg/controller/podautoscaler in v1.34 to v1.37.
		HPANeedsNamedContainer: minor >= 35,
		HPASyncsOnChange:       minor >= autoscalerGenerationMinor,
		// Added along with container resource metrics.
		HPAErrorNamesResource: minor >= 20,
		// Inferred from the dates of public bug reports and from kubernetes/kubernetes#112544.
		HPAMissingRequestFormat: valueForMinor(minor, MissingRequestOnContainer,
			valueSinceMinor(12, MissingRequestOnly),
			valueSinceMinor(26, MissingRequestInContainer)),
		// Feature gate RetroactiveDefaultStorageClass.
		RetroactiveDefaultClass: minor >= 26,
		// Source: provisionClaimOperationExternal in pv_controller.go, v1.27 and v1.28.
		ProvisioningEventHasAdvice: minor >= 28,
		// Inferred from the date of kubernetes/kubernetes#91455.
		WaitForPodScheduledEvent: minor >= 19,
		// Feature gate GenericEphemeralVolume.
		EphemeralVolumes: minor >= 21,
		// Feature gate RootCAConfigMap.
		RootCAConfigMaps: minor >= 20,
		// Feature gate CSRDuration: beta in v1.22.
		CSRDuration:                minor >= 22,
		OnlyExternalCloudProviders: minor >= 31,
	}
}

// MissingRequestFormat is the wording of an HPA's error for a container without a resource request.
type MissingRequestFormat int

// Wordings of an HPA's error for a missing resource request.
const (
	MissingRequestOnContainer MissingRequestFormat = iota // the error is "missing request for cpu on container c in pod ns/p"
	MissingRequestOnly                                    // the error is "missing request for cpu"
	MissingRequestInContainer                             // the error is "missing request for cpu in container c of Pod p"
)

package api

import "time"

// KubeletBehavior describes the release-specific behavior of the kubelet and its heartbeats.
type KubeletBehavior struct {
	NodeLeases                bool          // heartbeats use a Lease; if false, they use node status updates only
	NodeStatusReportFrequency time.Duration // how often the kubelet posts an unchanged node status
	// clients detect a dead HTTP/2 connection after 30s idle plus a 15s ping timeout
	HTTP2HealthCheck             bool
	ReconnectsOnHeartbeatFailure bool // the kubelet closes its connections after two failed heartbeats
	StartupProbes                bool
	ExecProbeTimeout             bool // an exec probe that exceeds its timeoutSeconds has failed
	PodReadyToStartContainers    bool // the kubelet sets the PodReadyToStartContainers condition
	GracefulNodeShutdown         bool // graceful node shutdown is available if configured
	RestartAtBackoffExpiry       bool // a pod worker wakes when the restart backoff expires, not at its next resync
	// a deleted pod becomes Succeeded or Failed before it is removed; if false, it stays Running
	DeletedPodsAreTerminal      bool
	TerminalAfterContainersStop bool // a pod becomes Succeeded or Failed only once none of its containers can run
	// A pod evicted by the kubelet keeps its status; if false, the status is cleared before the pod is marked Failed.
	KilledPodsKeepStatus bool
	// the first status after a kubelet restart already reflects probes: not ready until they pass
	ProbesAddedBeforeSync bool
	MaxKubeletVersionSkew int // how many minor versions a kubelet may lag behind the API server

	// Configuration and the Node.

	KubeletQPS                int32 // the default of --kube-api-qps and --event-qps
	KubeletBurst              int32 // the default of --kube-api-burst and --event-burst
	RefusesReservedNodeLabels bool  // the kubelet does not start with reserved labels in --node-labels; if false, it only warns
	LogsSwapDevices           bool  // a kubelet that refuses to run with swap logs /proc/swaps; if false, the file's content is part of the error
	RestoresPlatformLabels    bool  // the kubelet restores the labels kubernetes.io/os and kubernetes.io/arch of its Node
	NodePodCIDRs              bool  // a Node has spec.podCIDRs
	ReportsKubeProxyVersion   bool  // a Node's status has kubeProxyVersion
	RequiresCSINode           bool  // the kubelet needs a CSINode of storage.k8s.io/v1
	ErrorSaysCSINodeInfo      bool  // the error about a missing CSINode calls it CSINodeInfo
	// cAdvisor understands the OOM reports of Linux 5; if false, it takes a kill at a cgroup's limit for a system OOM
	ParsesCgroupOOM bool

	// Admitting and starting pods.

	AdmissionChecksOSLabel     bool // a pod whose kubernetes.io/os label differs from the node's is rejected
	AdmissionChecksTaints      bool // a pod that does not tolerate a NoExecute taint is rejected
	StaticPodsRefuseReferences bool // a static pod that refers to API objects is refused
	MirrorPodsOnRegistration   bool // mirror pods are created as soon as the kubelet sees its Node
	WaitsForServices           bool // no container starts, except those of static pods, before the Services have been listed
	StopsIdleWatches           bool // the watch of a ConfigMap or Secret stops when nothing has read the object for a while
	// an emptyDir in memory is as large as its sizeLimit; if false, a pod can exceed that and is then evicted
	SizedMemoryVolumes         bool
	FixedBackoffReset          bool // the restart backoff resets after 10 minutes of running, not after twice the maximum backoff
	KeepsProbeResultsOnRestart bool // containers stay Ready and Started after a kubelet restart until they are probed

	// Stopping pods.

	PodWorkersTerminatePods   bool // a deletion is confirmed only by the pod's worker, even if the pod has no containers
	DeletionCancelsVolumeWait bool // deleting a pod cancels its worker's wait for volumes
	DeletionCancelsMirrorSync bool // removing a static pod cancels an in-flight API request for its mirror pod
	OrphansKeepGracePeriod    bool // an orphaned pod is stopped with its own grace period, not with one second
	RejectedPodsKeepRunning   bool // the containers of a pod that a restarted kubelet rejects are not killed

	// The status of pods.

	DeadlineClearsStatus        bool // when a pod exceeds its active deadline, its status is cleared before it is marked Failed
	FinalStatusAwaitsContainers bool // the status of a pod in a terminal phase is updated until no container runs
	KeepsStatusReason           bool // status.reason is kept while the phase is unchanged; if false, only in a terminal phase
	ExitCodesDecidePhase        bool // a terminal phase computed from container exit codes overrides the pod's earlier terminal phase
	ContainerStatusMounts       bool // a container's status has its volume mounts
	ContainerStatusResources    bool // a container's status has its resources
	PodObservedGeneration       bool // the status and conditions of a pod have observedGeneration
	PodsStayInitialized         bool // a pod that was once initialized stays initialized

	// The wording of reasons and messages.

	LegacyPredicateNames     bool   // a rejected pod's reason uses the old scheduler predicate name instead of the plugin name
	DescribesFailedPredicate bool   // a rejected pod's message describes the failed predicate as well as naming it
	RejectedPodPrefix        string // the beginning of a rejected pod's status message
	LegacyShutdownReason     bool   // pods that a node shutdown rejects or kills have the reason Shutdown
	// The Event for a failed lifecycle hook includes the error details; if false, only the container's status has them.
	HookEventsHaveDetails     bool
	CreatedEventHasColon      bool // the Created Event has a colon before the container's name
	EventsOmitContainerName   bool // the Created and Started Events do not name the container
	PulledEventMentionsAccess bool // the Pulled Event says that the pod can access an image that is present
}

func kubeletBehaviorOf(minor int) KubeletBehavior {
	return KubeletBehavior{
		// Feature gate NodeLease: beta in v1.14, GA in v1.17 (pkg/features/kube_features.go, v1.12 and v1.14).
		NodeLeases: minor >= 14,
		// Without Leases, the status is posted at every nodeStatusUpdateFrequency (10s). Source:
		// pkg/kubelet/apis/config/v1beta1/defaults.go in v1.14, v1.16 and v1.17.
		NodeStatusReportFrequency: valueForMinor(minor, 10*time.Second, valueSinceMinor(14, time.Minute),
			valueSinceMinor(17, 5*time.Minute)),
		// Source: pkg/util/net/http.go in apimachinery v0.19.0 and v0.20.0.
		HTTP2HealthCheck: minor >= 20,
		// Source: buildKubeletClientConfig in cmd/kubelet/app/server.go, v1.22 and v1.23.
		ReconnectsOnHeartbeatFailure: minor <= 22,
		// Feature gate StartupProbe: beta in v1.18, GA in v1.20 (pkg/features/kube_features.go, v1.17 and v1.18).
		StartupProbes: minor >= 18,
		// Source: KEP-1972 and kubernetes/kubernetes#94115.
		ExecProbeTimeout: minor >= 20,
		// Feature gate PodReadyToStartContainersCondition: beta in v1.29 (pkg/features/kube_features.go).
		PodReadyToStartContainers: minor >= 29,
		// Feature gate GracefulNodeShutdown: beta in v1.21 (pkg/features/kube_features.go).
		GracefulNodeShutdown: minor >= 21,
		// Source: pkg/kubelet/pod_workers.go in v1.34 and v1.35.
		RestartAtBackoffExpiry: minor >= 35,
		// Source: getPhase in pkg/kubelet/kubelet_pods.go, and TerminatePod and canBeDeleted in status/status_manager.go,
		// v1.26 and v1.27.
		DeletedPodsAreTerminal: minor >= 27,
		// Source: mergePodStatus in pkg/kubelet/status/status_manager.go, v1.23 and v1.24.
		TerminalAfterContainersStop: minor >= 24,
		// Source: killPodNow in pkg/kubelet/pod_workers.go, v1.21 and v1.22.
		KilledPodsKeepStatus: minor >= 22,
		// Depends on whether HandlePodAdditions or syncPod calls probeManager.AddPod (pkg/kubelet/kubelet.go, v1.24 and
		// v1.25).
		ProbesAddedBeforeSync: minor <= 24,
		// Sources: KEP-3935 and kubernetes/website#42218.
		MaxKubeletVersionSkew: valueForMinor(minor, 2, valueSinceMinor(28, 3)),

		// Source: pkg/kubelet/apis/config/v1beta1/defaults.go in v1.26 and v1.36.
		KubeletQPS:                valueForMinor[int32](minor, 5, valueSinceMinor[int32](27, 50)),
		KubeletBurst:              valueForMinor[int32](minor, 10, valueSinceMinor[int32](27, 100)),
		RefusesReservedNodeLabels: minor >= 16,
		LogsSwapDevices:           minor >= 30,
		RestoresPlatformLabels:    minor >= 23,
		NodePodCIDRs:              minor >= 16,
		// Source: pkg/kubelet/nodestatus/setters.go.
		ReportsKubeProxyVersion: minor <= 32,
		// Feature gate CSIMigration.
		RequiresCSINode:      minor >= 17,
		ErrorSaysCSINodeInfo: minor == 17,
		// Source: utils/oomparser in cAdvisor v0.39.
		ParsesCgroupOOM: minor >= 21,

		AdmissionChecksOSLabel:     minor >= 23,
		AdmissionChecksTaints:      minor >= 24,
		StaticPodsRefuseReferences: minor >= 34,
		MirrorPodsOnRegistration:   minor >= 33,
		// Source: makeEnvironmentVariables in pkg/kubelet/kubelet_pods.go.
		WaitsForServices: minor >= 19,
		// Source: stopIfIdle in pkg/kubelet/util/manager/watch_based_manager.go, and CHANGELOG-1.21.md.
		StopsIdleWatches: minor >= 21,
		// Feature gate SizeMemoryBackedVolumes.
		SizedMemoryVolumes: minor >= 22,
		// Source: pkg/kubelet/kubelet.go.
		FixedBackoffReset: minor >= 32,
		// Source: setReadyStateOnKubeletRestart.
		KeepsProbeResultsOnRestart: minor >= 35,

		PodWorkersTerminatePods:   minor >= 22,
		DeletionCancelsVolumeWait: minor >= 28,
		DeletionCancelsMirrorSync: minor >= 34,
		OrphansKeepGracePeriod:    minor <= 21,
		RejectedPodsKeepRunning:   22 <= minor && minor <= 26,

		DeadlineClearsStatus: minor <= 12,
		// Source: podIsTerminated and podAndContainersAreTerminal.
		FinalStatusAwaitsContainers: minor >= 17,
		KeepsStatusReason:           minor >= 22,
		ExitCodesDecidePhase:        minor >= 27,
		ContainerStatusMounts:       minor >= 31,
		ContainerStatusResources:    minor >= 33,
		// Feature gate PodObservedGenerationTracking: beta and on in v1.34.
		PodObservedGeneration: minor >= 34,
		// Feature gate RestartAllContainersOnContainerExits.
		PodsStayInitialized: minor >= 36,

		// Source: pkg/kubelet/lifecycle/predicate.go.
		LegacyPredicateNames:     minor <= 17,
		DescribesFailedPredicate: minor >= 31,
		RejectedPodPrefix:        valueForMinor(minor, "Pod ", valueSinceMinor(26, "Pod was rejected: ")),
		LegacyShutdownReason:     minor <= 21,
		HookEventsHaveDetails:    minor <= 25,
		CreatedEventHasColon:     minor >= 32,
		EventsOmitContainerName:  minor >= 35,
		// Feature gate KubeletEnsureSecretPulledImages.
		PulledEventMentionsAccess: minor >= 35,
	}
}

package api

import (
	"slices"
	"time"
)

// APIServerBehavior describes the release-specific behavior of kube-apiserver.
type APIServerBehavior struct {
	// lists without a resourceVersion are served from the watch cache after checking etcd's revision
	ConsistentListFromCache           bool
	ResilientWatchCacheInitialization bool // lists return 429 while the watch cache is not ready, instead of going to etcd
	RetryGenerateName                 bool // name generation is retried on a collision
	LivezReadyz                       bool // /livez and /readyz are served in addition to /healthz
	PodGeneration                     bool // pods have metadata.generation
	ServiceFieldSelectors             bool // Services can be selected by spec.clusterIP and spec.type
	WatchesRequireEtcdLeader          bool // an etcd member ends the server's watches after three election timeouts without a leader
	RetriesEtcdWatches                bool // a watch cache retries a failed watch on etcd before it ends the watches of its clients
	// every etcd server's certificate must be valid for the first host in --etcd-servers
	EtcdTLSUsesFirstHost bool
}

func apiServerFacts(minor int) APIServerBehavior {
	return APIServerBehavior{
		// Source: transport/http2_client.go in gRPC v1.7.5 and v1.13.0, as used by the etcd client (Godeps and go.mod of
		// Kubernetes v1.12, v1.13 and v1.16).
		EtcdTLSUsesFirstHost: 13 <= minor && minor <= 15,
		// Beta and on in v1.31, GA in v1.34 (apiserver pkg/features/kube_features.go).
		ConsistentListFromCache: minor >= 31,
		// Beta and on in v1.31, GA in v1.34 (apiserver pkg/features/kube_features.go).
		ResilientWatchCacheInitialization: minor >= 31,
		// Beta and on in v1.31, GA in v1.32 (apiserver pkg/features/kube_features.go).
		RetryGenerateName: minor >= 31,
		// Source: pkg/kubeapiserver in v1.15 and v1.16, and the /livez and /readyz entry in CHANGELOG-1.16.
		LivezReadyz: minor >= 16,
		// Added in v1.33 by KEP-5067. Source: pkg/registry/core/pod/strategy.go in v1.31 and v1.34.
		PodGeneration: minor >= 33,
		// Source: kubernetes/kubernetes#123905 and #127316.
		ServiceFieldSelectors: minor >= 31,
		// Source: kubernetes/kubernetes#111116, and #111387 which fixed it.
		WatchesRequireEtcdLeader: minor >= 19, RetriesEtcdWatches: minor >= 25,
	}
}

// ElectionBehavior describes release-specific leader election in kube-controller-manager and kube-scheduler: the behavior
// of the library (client-go tools/leaderelection) and how the components react to it.
type ElectionBehavior struct {
	DefaultLockType      LockType                     // default of --leader-elect-resource-lock
	RequestTimeoutPolicy ElectionRequestTimeoutPolicy // timeout policy of the client that reads and writes the lock

	SupportsLeaseLocks bool // the "leases" lock type is supported
	AnnotationLocks    bool // the "endpoints" and "configmaps" lock types are supported
	SupportsMultiLocks bool // the "endpointsleases" and "configmapsleases" lock types are supported
	OnlyLeaseLocks     bool // flag validation rejects every lock type except "leases"

	AcquiresUnheldLocks bool // a lock record without a holder can be acquired immediately
	// candidates use the lease duration in the lock record; if false, they use their own flag
	UsesRecordedLeaseDuration bool
	RenewFastPath             bool        // a leader updates its lock without reading it first
	ReleaseReadsLock          bool        // a leader reads the lock before releasing it
	ReleaseRetries            bool        // releasing the lock is retried after a conflict
	LeaderElectionHealthCheck bool        // kube-controller-manager's health check fails if it stops renewing its lock
	ManagerExitOnLockLoss     ProcessExit // how kube-controller-manager exits when it fails to renew its lock
	SchedulerExitOnLockLoss   ProcessExit // how kube-scheduler exits when it fails to renew its lock
	// ManagerReleasesLock makes kube-controller-manager handle SIGTERM, release its lock and always exit with status 0
	// (ControllerManagerReleaseLeaderElectionLockOnExit, alpha in v1.36).
	ManagerReleasesLock     bool
	StructuredElectionLog   bool // the library logs messages with keys and values
	SchedulerHandlesSIGTERM bool // on SIGTERM, kube-scheduler releases its lock and exits with status 0
}

// ElectionRequestTimeoutPolicy determines the timeout of leader election requests.
type ElectionRequestTimeoutPolicy int

// Timeout policies for leader election requests.
const (
	NoElectionRequestTimeout ElectionRequestTimeoutPolicy = iota // no client timeout, so a leader can block past its renew deadline
	RenewDeadlineTimeout                                         // the timeout equals the renew deadline
	HalfRenewDeadlineTimeout
)

// ProcessExit describes how a program terminates itself.
type ProcessExit struct {
	Code    int
	Message string // the last message the program logs
}

// LockType is the kind of object used as the leader election lock (--leader-elect-resource-lock).
type LockType string

// Leader election lock types.
const (
	EndpointsLock       LockType = "endpoints"
	EndpointsLeasesLock LockType = "endpointsleases" // locks both an Endpoints object and a Lease
	LeasesLock          LockType = "leases"
)

func electionFacts(minor int) ElectionBehavior {
	return ElectionBehavior{
		// Source: pkg/controller/apis/config/v1alpha1/defaults.go and
		// pkg/scheduler/apis/config/{v1alpha1,v1beta1}/defaults.go in v1.16, v1.17 and v1.20.
		DefaultLockType: valueForMinor(minor, EndpointsLock, valueSinceMinor(17, EndpointsLeasesLock), valueSinceMinor(20, LeasesLock)),
		// Sources: cmd/kube-controller-manager/app/options/options.go in v1.11 and v1.12; leaderelection.go in client-go v8
		// (no timeout) and v9 (a timeout per renewal round); NewFromKubeconfig in v1.20 and v1.21.
		RequestTimeoutPolicy: valueForMinor(minor, NoElectionRequestTimeout, valueSinceMinor(12, RenewDeadlineTimeout), valueSinceMinor(21, HalfRenewDeadlineTimeout)),
		// Source: tools/leaderelection/resourcelock/interface.go in client-go v10 (Kubernetes v1.13), v11 (v1.14), v0.17,
		// v0.23 and v0.24.
		SupportsLeaseLocks: minor >= 14, AnnotationLocks: minor <= 23, SupportsMultiLocks: minor >= 17 && minor <= 26,
		// Sources: pkg/scheduler/apis/config/validation in v1.26 and v1.27; options/generic.go in controller-manager v0.26
		// and v0.28.
		OnlyLeaseLocks: minor >= 27,
		// Source: tools/leaderelection/leaderelection.go in client-go v10 (Kubernetes v1.13), v11 (v1.14), v0.26, v0.27,
		// v0.29, v0.30, v0.33, v0.34, v0.36 and v0.37.
		AcquiresUnheldLocks: minor >= 14, UsesRecordedLeaseDuration: minor >= 27, RenewFastPath: minor >= 30, ReleaseReadsLock: minor >= 34,
		ReleaseRetries: minor >= 37, StructuredElectionLog: minor >= 35,
		// Source: cmd/kube-controller-manager/app/controllermanager.go in v1.12 and v1.13.
		LeaderElectionHealthCheck: minor >= 13,
		// Fatalf exits with status 255. Source: cmd/kube-controller-manager/app/controllermanager.go in v1.23, v1.24, v1.35
		// and v1.36.
		ManagerExitOnLockLoss: valueForMinor(minor, ProcessExit{255, "leaderelection lost"}, valueSinceMinor(24, ProcessExit{1, "leaderelection lost"}),
			valueSinceMinor(36, ProcessExit{1, "leaderelection lost/stopped"})),
		// Source: cmd/kube-scheduler/app/server.go in v1.15, v1.16, v1.21, v1.22 and v1.23.
		SchedulerExitOnLockLoss: valueForMinor(minor, ProcessExit{1, "lost lease"}, valueSinceMinor(16, ProcessExit{255, "leaderelection lost"}),
			valueSinceMinor(22, ProcessExit{1, "leaderelection lost"}), valueSinceMinor(23, ProcessExit{1, "Leaderelection lost"})),
		// Source: cmd/kube-scheduler/app/server.go in v1.21 and v1.22.
		SchedulerHandlesSIGTERM: minor >= 22,
	}
}

// KubeadmBehavior describes what a release's kubeadm installs, and the version skew that kubeadm and Kubernetes allow.
type KubeadmBehavior struct {
	Probes                      StaticPodProbes
	ComponentsUseLocalAPIServer bool     // controller manager and scheduler kubeconfigs point to the local API server
	KubeletUsesLocalAPIServer   bool     // a control-plane kubelet's kubeconfig points to the local API server
	MaxKubeletVersionSkew       int      // how many minor versions a kubelet may lag behind the API server
	MaxPreflightKubeletSkew     int      // how many minor versions of kubelet skew kubeadm's preflight check allows
	ControlPlaneLabels          []string // label keys of control-plane Nodes
	ControlPlaneTaints          []string // taint keys of control-plane Nodes, all with effect NoSchedule
	EtcdLearnerJoin             bool     // a new etcd member joins as a learner first
	AddonsAfterControlPlane     bool     // CoreDNS and kube-proxy are upgraded with the last control-plane node
	InsecureManagerPorts        bool     // controller manager and scheduler probes use plain HTTP on ports 10252 and 10251
	UpgradeNodeConfigCommand    bool     // `kubeadm upgrade node config --kubelet-version` exists
}

// StaticPodProbes are the probes in the manifests that kubeadm writes.
type StaticPodProbes struct {
	APIServer, ControllerManager, Scheduler, Etcd ProbeSet
}

// ProbeSet holds the paths of a container's probes; "" means that the probe is absent. Liveness and startup probes have
// a 10s period, a 15s timeout and failure thresholds of 8 and 24. Readiness probes have a 1s period, a 15s timeout and
// a threshold of 3 (cmd/kubeadm/app/util/staticpod/utils.go, v1.19 to v1.37).
type ProbeSet struct {
	Liveness, Readiness, Startup string
	InitialDelaySeconds          int32 // initial delay of the liveness probe
}

// EtcdctlGetProbeCommand represents the exec probe `etcdctl get foo`, a linearizable read, which kubeadm used up to v1.14.
const EtcdctlGetProbeCommand = "etcdctl get foo"

// The labels and taints of control-plane nodes.
const (
	LabelMaster       = "node-role.kubernetes.io/master"
	LabelControlPlane = "node-role.kubernetes.io/control-plane"
)

func kubeadmBehaviorOf(minor int) KubeadmBehavior {
	return KubeadmBehavior{
		Probes: staticPodProbes(minor),
		// Source: cmd/kubeadm/app/phases/kubeconfig/kubeconfig.go in v1.19 and v1.20.
		ComponentsUseLocalAPIServer: minor >= 20,
		// Feature gate ControlPlaneKubeletLocalMode: beta and on in v1.33, GA in v1.35 (cmd/kubeadm/app/features).
		KubeletUsesLocalAPIServer: minor >= 33,
		// Sources: KEP-3935 and kubernetes/website#42218.
		MaxKubeletVersionSkew: valueForMinor(minor, 2, valueSinceMinor(28, 3)),
		// Source: cmd/kubeadm/app/constants/constants.go in v1.28 and v1.29.
		MaxPreflightKubeletSkew: valueForMinor(minor, 1, valueSinceMinor(29, 3)),
		// Source: cmd/kubeadm/app/phases/markcontrolplane/markcontrolplane.go in v1.19, v1.20 and v1.24.
		ControlPlaneLabels: slices.Clone(valueForMinor(minor, []string{LabelMaster},
			valueSinceMinor(20, []string{LabelMaster, LabelControlPlane}), valueSinceMinor(24, []string{LabelControlPlane}))),
		// Source: cmd/kubeadm/app/util/config/initconfiguration.go in v1.20, v1.24 and v1.25.
		ControlPlaneTaints: slices.Clone(valueForMinor(minor, []string{LabelMaster},
			valueSinceMinor(24, []string{LabelMaster, LabelControlPlane}), valueSinceMinor(25, []string{LabelControlPlane}))),
		// Feature gate EtcdLearnerMode: beta and on in v1.29, GA in v1.32 (cmd/kubeadm/app/features).
		EtcdLearnerJoin: minor >= 29,
		// Source: cmd/kubeadm/app/phases/upgrade/postupgrade.go in v1.27 and v1.28.
		AddonsAfterControlPlane: minor >= 28,
		// Source: cmd/kubeadm/app/phases/controlplane/manifests.go in v1.16 and v1.17.
		InsecureManagerPorts: minor <= 16,
		// Deprecated since v1.15. Source: cmd/kubeadm/app/cmd/upgrade/node.go in v1.17 and v1.18.
		UpgradeNodeConfigCommand: minor <= 17,
	}
}

// staticPodProbes returns the probes that kubeadm configures in a minor release. Source:
// cmd/kubeadm/app/phases/controlplane/manifests.go and phases/etcd/local.go in v1.11, v1.12, v1.14, v1.16 to v1.20,
// v1.24, v1.28, v1.31 to v1.34, v1.36 and v1.37.
func staticPodProbes(minor int) StaticPodProbes {
	old := ProbeSet{Liveness: "/healthz", InitialDelaySeconds: 15}
	health := ProbeSet{Liveness: "/healthz", Startup: "/healthz", InitialDelaySeconds: 10}
	server := ProbeSet{Liveness: "/livez", Readiness: "/readyz", Startup: "/livez", InitialDelaySeconds: 10}
	return StaticPodProbes{
		APIServer:         valueForMinor(minor, old, valueSinceMinor(19, server)),
		ControllerManager: valueForMinor(minor, old, valueSinceMinor(19, health)),
		Scheduler:         valueForMinor(minor, old, valueSinceMinor(19, health), valueSinceMinor(32, server)),
		Etcd: valueForMinor(minor,
			ProbeSet{Liveness: EtcdctlGetProbeCommand, InitialDelaySeconds: 15},
			valueSinceMinor(15, ProbeSet{Liveness: "/health", InitialDelaySeconds: 15}),
			valueSinceMinor(19, ProbeSet{Liveness: "/health", Startup: "/health", InitialDelaySeconds: 10}),
			valueSinceMinor(25, ProbeSet{Liveness: "/health?exclude=NOSPACE&serializable=true", Startup: "/health?serializable=false",
				InitialDelaySeconds: 10}),
			valueSinceMinor(31, ProbeSet{Liveness: "/livez", Readiness: "/readyz", Startup: "/readyz", InitialDelaySeconds: 10})),
	}
}

// WorkloadBehavior describes the release-specific behavior of the workload and Service controllers.
type WorkloadBehavior struct {
	LogarithmicScaleDown           bool // pod ages are compared on a log2 scale when choosing pods to delete
	PodDeletionCost                bool
	TerminatingReplicas            bool // Deployments and ReplicaSets have status.terminatingReplicas
	ScalingEventHasOldCount        bool // the ScalingReplicaSet Event includes the previous replica count
	ScalingEventOldCountFirst      bool // the ScalingReplicaSet Event lists the previous count before the new one
	JobReplacementPolicy           bool // a Job's podReplacementPolicy is defaulted and honored
	JobFinalizers                  bool // Job pods are tracked with finalizers; if false, only existing pods are counted
	JobReadyPods                   bool // Jobs have status.ready
	JobFailurePolicy               bool // Jobs support podFailurePolicy
	JobBackoffLimitPerIndex        bool
	JobAwaitsPodTermination        bool // a Job finishes only after its last pod has terminated
	JobSuspendResetsStart          bool // suspending a Job clears its startTime
	JobTTL                         bool // Jobs support ttlSecondsAfterFinished
	CronJobsUseWorkQueue           bool // each CronJob is synced when it is due; if false, all are polled every 10s
	CronJobAnnotatesScheduledTime  bool // a CronJob's Jobs are annotated with their scheduled time
	StatefulSetMaxUnavailable      bool
	DaemonSetMaxSurge              bool
	DaemonSetIgnoresOldUnavailable bool // a rolling update does not count unavailable old pods against maxUnavailable
	DaemonSetSurgeDeletesMisplaced bool // with maxSurge, pods on ineligible nodes are deleted once other pods are available
	DaemonSetIgnoresTerminal       bool // a terminal pod that is being deleted does not block its replacement
	DaemonSetNodeQueue             bool // a node update is evaluated against the node's pods, not against its previous state
	StatefulSetPVCPolicy           bool // a StatefulSet's persistentVolumeClaimRetentionPolicy is defaulted
	StatefulSetStartOrdinal        bool // StatefulSets support spec.ordinals
	StatefulSetPodIndexLabel       bool // StatefulSet pods are labeled with their ordinal
	StatefulSetParallelBatches     bool // the Parallel policy creates pods in doubling batches instead of one at a time
	StatefulSetAwaitsDeletion      bool // a terminal pod is replaced only after its object is gone
	StatefulSetRecreatesClaims     bool // a missing PVC of a pending pod is recreated
	// StatefulSetReplacesSucceeded means that Succeeded pods are recreated as well as Failed ones. It depends on the
	// patch release.
	StatefulSetReplacesSucceeded bool
	UnhealthyPodEvictionPolicy   bool
	EvictionIgnoresTerminal      bool // a terminal pod is evicted without checking its PDB
	EvictionIgnoresPending       bool // a pending or terminating pod is evicted without checking its PDB
	EvictionIgnoresUnready       bool // an unready pod can be evicted as long as enough other pods are healthy
	EvictionSkipsEmptySelector   bool // eviction ignores a PDB with an empty selector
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
	EndpointsTruncated             bool // an Endpoints object has at most 1000 addresses
	EndpointsManagedByLabel        bool // the Endpoints controller labels the objects it manages
	ProxyTerminatingEndpoints      bool // kube-proxy falls back to terminating endpoints
	ProxyMinSyncPeriod             time.Duration
	ProxySyncBurst                 bool // kube-proxy's first two rule syncs are exempt from the minimum sync period
}

func workloadFacts(minor int) WorkloadBehavior {
	return WorkloadBehavior{
		// The feature gates named below are from pkg/features/kube_features.go.
		DaemonSetMaxSurge: minor >= 22, // gate DaemonSetUpdateSurge: beta in v1.22, GA in v1.25
		// Source: pkg/controller/daemon/update.go in v1.20, v1.21, v1.25, v1.26, v1.30 and v1.31.
		DaemonSetIgnoresOldUnavailable: 21 <= minor && minor <= 30,
		DaemonSetSurgeDeletesMisplaced: minor >= 26,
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
		JobReadyPods:                  minor >= 24, // gate JobReadyPods: beta in v1.24, GA in v1.29
		JobFailurePolicy:              minor >= 26, // gate JobPodFailurePolicy: beta in v1.26, GA in v1.31
		JobBackoffLimitPerIndex:       minor >= 29, // gate JobBackoffLimitPerIndex: beta in v1.29, GA in v1.33
		JobAwaitsPodTermination:       minor >= 31, // source: pkg/controller/job in v1.30 and v1.31
		JobSuspendResetsStart:         minor >= 36, // gate MutableSchedulingDirectivesForSuspendedJobs: beta in v1.36
		JobTTL:                        minor >= 21, // gate TTLAfterFinished: beta in v1.21, GA in v1.23
		CronJobsUseWorkQueue:          minor >= 21, // gate CronJobControllerV2: alpha in v1.20, beta and on in v1.21
		CronJobAnnotatesScheduledTime: minor >= 28, // gate CronJobsScheduledAnnotation: beta in v1.28, GA in v1.32
		StatefulSetMaxUnavailable:     minor >= 37, // gate MaxUnavailableStatefulSet: beta but off in v1.35, on in v1.37
		StatefulSetPVCPolicy:          minor >= 27, // gate StatefulSetAutoDeletePVC: beta in v1.27, GA in v1.32
		StatefulSetStartOrdinal:       minor >= 27, // gate StatefulSetStartOrdinal: beta in v1.27, GA in v1.31
		StatefulSetPodIndexLabel:      minor >= 28, // gate PodIndexLabel: beta in v1.28, GA in v1.32
		// Source: pkg/controller/statefulset/stateful_set_control.go in v1.27 and v1.28.
		StatefulSetParallelBatches: minor >= 28,
		// Source: pkg/controller/statefulset/stateful_set_control.go in v1.26 and v1.27.
		StatefulSetRecreatesClaims: minor >= 27,
		// Source: pkg/controller/statefulset/stateful_set_control.go in v1.30 and v1.31.
		StatefulSetAwaitsDeletion: minor >= 31,
		// Source: pkg/registry/core/pod/storage/eviction.go in v1.12 and v1.13.
		EvictionIgnoresTerminal: minor >= 13,
		// Source: pkg/registry/core/pod/storage/eviction.go in v1.18 to v1.20, v1.27, v1.28, v1.34 and v1.35.
		EvictionIgnoresPending:     minor >= 19,
		EvictionIgnoresUnready:     minor >= 20,
		EvictionSkipsEmptySelector: minor <= 27,
		EvictionReportsCondition:   minor >= 35,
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
		EndpointsDropTerminal:          minor >= 25,
		// Source: pkg/controller/endpoint/endpoints_controller.go in v1.20, v1.22, v1.31 and v1.33.
		EndpointsTruncated:        minor >= 22,
		EndpointsManagedByLabel:   minor >= 33,
		ProxyTerminatingEndpoints: minor >= 26, // gate ProxyTerminatingEndpoints: beta in v1.26, GA in v1.28
		// Sources: pkg/proxy/apis/config/v1alpha1/defaults.go; pkg/util/async up to v1.33 and pkg/proxy/runner from v1.34.
		ProxyMinSyncPeriod: valueForMinor(minor, 0, valueSinceMinor(19, time.Second)),
		ProxySyncBurst:     minor <= 33,
	}
}

// KubectlBehavior describes the release-specific behavior of kubectl, mostly of kubectl drain.
type KubectlBehavior struct {
	DeleteEmptyDirData    bool // kubectl drain has --delete-emptydir-data
	DeleteLocalData       bool // kubectl drain has --delete-local-data
	DisableEviction       bool // kubectl drain has --disable-eviction and --skip-wait-for-delete-timeout
	DrainContinuesOnError bool // kubectl drain continues with the next node after a failure
	DeletePrintsNamespace bool // kubectl delete prints the namespace: pod "x" deleted from default namespace
	RunCreatesDeployments bool // `kubectl run` without --restart creates a Deployment
}

func kubectlFacts(minor int) KubectlBehavior {
	return KubectlBehavior{
		// Source: pkg/cmd/drain/drain.go in kubectl v0.19.0, v0.20.0, v0.30.0 and v0.31.0.
		DeleteEmptyDirData: minor >= 20,
		DeleteLocalData:    minor <= 30,
		// Source: pkg/cmd/drain/drain.go in kubectl v0.17.0 and v0.18.0.
		DisableEviction: minor >= 18,
		// Source: pkg/cmd/drain/drain.go in kubectl v0.22.0 and v0.23.0.
		DrainContinuesOnError: minor >= 23,
		// Source: pkg/cmd/delete/delete.go in kubectl v0.33.0 and v0.34.0.
		DeletePrintsNamespace: minor >= 34,
		// Since v1.18, kubectl run creates only pods (CHANGELOG-1.18).
		RunCreatesDeployments: minor <= 17,
	}
}

// VersionedFlag is a command-line flag that exists only in some releases.
type VersionedFlag struct {
	Component, Name       string
	FirstMinor, LastMinor int // first and last minor release with the flag; 0 means unbounded
}

// versionedFlags lists the commonly used flags that were added or removed between v1.11 and v1.37. All other flags are
// assumed to exist in every release.
var versionedFlags = [...]VersionedFlag{
	{"kube-controller-manager", "pod-eviction-timeout", 0, 26}, // source: Kubernetes v1.26 and v1.27
	{"kube-controller-manager", "enable-taint-manager", 0, 26}, // source: Kubernetes v1.26 and v1.27
	{"kube-controller-manager", "port", 0, 23},                 // source: CHANGELOG-1.24
	{"kube-controller-manager", "address", 0, 23},              // source: CHANGELOG-1.24
	{"kube-scheduler", "port", 0, 23},                          // source: CHANGELOG-1.24
	{"kube-scheduler", "address", 0, 23},                       // source: CHANGELOG-1.24
	// likewise --leader-elect-resource-namespace (v1.15, v1.16 source)
	{"kube-controller-manager", "leader-elect-resource-name", 16, 0},
	// likewise --leader-elect-resource-namespace (v1.15, v1.16 source)
	{"kube-scheduler", "leader-elect-resource-name", 16, 0},
	// likewise --lock-object-namespace (v1.27, v1.28 source)
	{"kube-scheduler", "lock-object-name", 0, 27},
	{"kube-scheduler", "pod-max-in-unschedulable-pods-duration", 24, 0}, // source: Kubernetes v1.24
	{"kube-apiserver", "insecure-port", 0, 23},                          // source: CHANGELOG-1.24
	{"kube-apiserver", "insecure-bind-address", 0, 23},                  // source: CHANGELOG-1.24
	{"kube-apiserver", "shutdown-delay-duration", 15, 0},                // source: CHANGELOG-1.15
	{"kube-apiserver", "livez-grace-period", 16, 0},                     // source: CHANGELOG-1.16
	{"kubelet", "network-plugin", 0, 23},                                // removed with dockershim (CHANGELOG-1.24)
	{"kubelet", "container-runtime", 0, 26},                             // source: CHANGELOG-1.27
	{"kubectl drain", "delete-local-data", 0, 30},                       // source: kubectl v0.30.0 and v0.31.0
	{"kubectl drain", "delete-emptydir-data", 20, 0},                    // source: kubectl v0.19.0 and v0.20.0
	{"kubectl drain", "disable-eviction", 18, 0},                        // source: kubectl v0.17.0 and v0.18.0
	{"kubectl drain", "skip-wait-for-delete-timeout", 18, 0},            // source: kubectl v0.17.0 and v0.18.0
	{"kubectl drain", "chunk-size", 23, 0},                              // source: kubectl v0.23.0
}

// VersionedFlags returns the flags that exist only in some releases.
func VersionedFlags() []VersionedFlag { return slices.Clone(versionedFlags[:]) }

// HasFlag reports whether a component has the named flag in this release. It returns true for any flag that is not
// listed in versionedFlags.
func (r *Release) HasFlag(component, name string) bool {
	for _, f := range versionedFlags {
		if f.Component == component && f.Name == name {
			return r.Minor >= f.FirstMinor && (f.LastMinor == 0 || r.Minor <= f.LastMinor)
		}
	}
	return true
}

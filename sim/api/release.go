package api

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The range of Kubernetes minor releases that ksim supports, and the default release for scenarios.
const (
	OldestMinor  = 11
	NewestMinor  = 38
	DefaultMinor = 36
)

// NewestVerifiedMinor is the newest release whose behavior was verified against the kubernetes/kubernetes source. For later
// releases only the libraries (tools/upstream) and the feature gates of API fields (tools/apifields) were checked; everything else is
// carried over from this release.
const NewestVerifiedMinor = 37

// Release describes a Kubernetes release and the behavior that distinguishes it from other releases. Values that a flag
// can override hold the flag's default. Unless noted otherwise, each value applies to the .0 patch release; "from v1.N"
// means that the behavior was absent or different in v1.(N-1).0. Source paths refer to k8s.io/kubernetes at the .0 tags
// of the listed releases.
type Release struct {
	Minor, Patch int

	BundledImages
	NodeLifecycleBehavior
	KubeletBehavior
	APIServerBehavior
	LibraryBehavior
	ElectionBehavior
	WorkloadBehavior
	BugFixes

	Scheduler SchedulerBehavior
	Printers  PrinterBehavior
	Warnings  WarningBehavior
	Kubeadm   KubeadmBehavior
	Addons    AddonBehavior
	Kubectl   KubectlBehavior
	Drain     DrainBehavior
}

// ParseRelease parses a version such as v1.36, 1.36 or v1.36.2. The error lists the supported versions.
func ParseRelease(text string) (*Release, error) {
	parts := strings.Split(strings.TrimPrefix(text, "v"), ".")
	if len(parts) == 2 || len(parts) == 3 {
		minor, err := strconv.Atoi(parts[1])
		patch := 0
		if err == nil && len(parts) == 3 {
			patch, err = strconv.Atoi(parts[2])
		}
		if err == nil && parts[0] == "1" && OldestMinor <= minor && minor <= NewestMinor && patch >= 0 {
			if len(parts) == 2 {
				patch = defaultPatchVersion(minor)
			}
			return releaseOf(minor, patch), nil
		}
	}
	return nil, fmt.Errorf("unknown Kubernetes release %q (known: v1.%d to v1.%d, with or without a patch, "+
		"as v1.%d or v1.%d.0)", text, OldestMinor, NewestMinor, DefaultMinor, DefaultMinor)
}

// defaultPatchVersion returns the patch release used when only a minor is given. It is 0, unless the .0 release had a
// regression that would make scenarios end differently than on nearly all real clusters of that minor; then it is the
// first fixed patch.
func defaultPatchVersion(minor int) int {
	return valueForMinor(minor, 0, valueSinceMinor(27, 9), valueSinceMinor(28, 5), valueSinceMinor(29, 0))
}

// ReleaseOf returns the release for a supported minor version, at its default patch level.
func ReleaseOf(minor int) *Release { return releaseOf(minor, defaultPatchVersion(minor)) }

func releaseOf(minor, patch int) *Release {
	r := &Release{
		Minor:                 minor,
		Patch:                 patch,
		BundledImages:         bundledImages[minor-OldestMinor],
		NodeLifecycleBehavior: nodeLifecycleBehaviorOf(minor),
		KubeletBehavior:       kubeletBehaviorOf(minor),
		APIServerBehavior:     apiServerBehaviorOf(minor),
		LibraryBehavior:       libraryBehaviorOf(minor),
		ElectionBehavior:      electionBehaviorOf(minor),
		WorkloadBehavior:      workloadBehaviorOf(minor),
		Scheduler:             schedulerBehaviorOf(minor),
		Printers:              printerBehaviorOf(minor),
		Warnings:              warningBehaviorOf(minor, patch),
		Kubeadm:               kubeadmBehaviorOf(minor, patch),
		Addons:                addonBehaviorOf(minor),
		Kubectl:               kubectlBehaviorOf(minor),
		Drain:                 drainBehaviorOf(minor),
	}
	// Fixed in v1.27.9 and v1.28.5 by Kubernetes PRs 121921 and 121920 (CHANGELOG-1.27, CHANGELOG-1.28). Before v1.27,
	// StatefulSet pods never reached Succeeded (see DeletedPodsAreTerminal).
	r.StatefulSetReplacesSucceeded = minor >= 29 || minor == 28 && patch >= 5 || minor == 27 && patch >= 9
	r.BugFixes = bugFixesOf(minor, patch)
	return r
}

// BugFixes records which reported upstream bugs are fixed in a release. Many of the fixes shipped in patch releases.
type BugFixes struct {
	// a pending eviction is canceled once the pod tolerates the remaining taints indefinitely
	CancelsToleratedEviction      bool
	ReadinessWaitsForStartup      bool // a container without a readiness probe is not ready until it has started
	StartupProbeSyncsPod          bool // a startup probe result takes effect immediately, not at the pod's next sync
	JobDeadlineRequeued           bool // every Job sync, not just the first, requeues the Job for its deadline
	GCHandlesLateFinalizers       bool // the garbage collector handles finalizers that are added after deletion has begun
	StatefulSetHealthUsesMinReady bool // a StatefulSet pod counts as healthy only after minReadySeconds
	LastAPIServerEndpointRemoved  bool // the last API server removes its address from the kubernetes Service on shutdown
	EndpointsDetectStaleCache     bool // the Endpoints controller retries if its cache still has a version that it has overwritten
	EvictionHonorsEmptySelector   bool // eviction applies a PDB with an empty selector to all pods of its namespace
	VolumesWaitForAllContainers   bool // a deleted pod also keeps its volumes while an init or ephemeral container runs
}

func bugFixesOf(minor, patch int) BugFixes {
	from := func(first int, backports ...versionedValue[int]) bool {
		return minor >= first || slices.ContainsFunc(backports, func(c versionedValue[int]) bool {
			return minor == c.sinceMinor && patch >= c.value
		})
	}
	// The PR numbers refer to kubernetes/kubernetes. The fixed releases come from the changelogs.
	return BugFixes{
		// fixed by Kubernetes PR 93722
		CancelsToleratedEviction: from(19, valueSinceMinor(16, 15), valueSinceMinor(17, 12), valueSinceMinor(18, 9)),
		// fixed by Kubernetes PR 92196
		ReadinessWaitsForStartup: from(19, valueSinceMinor(18, 6)),
		// fixed by Kubernetes PR 98376
		StartupProbeSyncsPod: from(21),
		// fixed by Kubernetes PR 110294
		JobDeadlineRequeued: from(25, valueSinceMinor(22, 12), valueSinceMinor(23, 9), valueSinceMinor(24, 3)),
		// fixed by Kubernetes PR 81081; release inferred from its date
		GCHandlesLateFinalizers: from(16),
		// fixed by Kubernetes PR 130909
		StatefulSetHealthUsesMinReady: from(34),
		// fixed by Kubernetes PR 116685
		LastAPIServerEndpointRemoved: from(28),
		// fixed by Kubernetes PR 125675
		EndpointsDetectStaleCache: from(31, valueSinceMinor(28, 12), valueSinceMinor(29, 7), valueSinceMinor(30, 3)),
		// backported by Kubernetes PRs 121132 and 121131
		EvictionHonorsEmptySelector: from(29, valueSinceMinor(27, 7), valueSinceMinor(28, 3)),
		// IsPodTerminated in pkg/volume/util, in v1.21.14 and v1.22.17
		VolumesWaitForAllContainers: from(22),
	}
}

// Version returns the full version, such as v1.36.0.
func (r *Release) Version() string { return fmt.Sprintf("v1.%d.%d", r.Minor, r.Patch) }

// MinorVersion returns the version without the patch number, such as v1.36.
func (r *Release) MinorVersion() string { return fmt.Sprintf("v1.%d", r.Minor) }

// Name returns the shortest version string that identifies the release, such as v1.36, v1.36.2 or v1.28.0.
func (r *Release) Name() string {
	if r.Patch == defaultPatchVersion(r.Minor) {
		return r.MinorVersion()
	}
	return r.Version()
}

// EtcdVersion returns the bundled etcd version without the image revision, such as 3.5.6 for 3.5.6-0.
func (r *Release) EtcdVersion() string {
	version, _, _ := strings.Cut(r.Etcd, "-")
	return version
}

// BundledImages holds the tags of the images that kubeadm installs.
type BundledImages struct{ Etcd, CoreDNS, Pause string }

// bundledImages has one row per minor release, starting at v1.11. Source: cmd/kubeadm/app/constants/constants.go of
// each release.
var bundledImages = [...]BundledImages{
	{"3.2.18", "1.1.3", "3.1"}, // Kubernetes v1.11
	{"3.2.24", "1.2.2", "3.1"},
	{"3.2.24", "1.2.6", "3.1"},
	{"3.3.10", "1.3.1", "3.1"},
	{"3.3.10", "1.3.1", "3.1"}, // Kubernetes v1.15
	{"3.3.15-0", "1.6.2", "3.1"},
	{"3.4.3-0", "1.6.5", "3.1"},
	{"3.4.3-0", "1.6.7", "3.2"},
	{"3.4.9-1", "1.7.0", "3.2"},
	{"3.4.13-0", "1.7.0", "3.2"}, // Kubernetes v1.20
	{"3.4.13-0", "v1.8.0", "3.4.1"},
	{"3.5.0-0", "v1.8.4", "3.5"},
	{"3.5.1-0", "v1.8.6", "3.6"},
	{"3.5.3-0", "v1.8.6", "3.7"},
	{"3.5.4-0", "v1.9.3", "3.8"}, // Kubernetes v1.25
	{"3.5.6-0", "v1.9.3", "3.9"},
	{"3.5.7-0", "v1.10.1", "3.9"},
	{"3.5.9-0", "v1.10.1", "3.9"},
	{"3.5.10-0", "v1.11.1", "3.9"},
	{"3.5.12-0", "v1.11.1", "3.9"}, // Kubernetes v1.30
	{"3.5.15-0", "v1.11.1", "3.10"},
	{"3.5.16-0", "v1.11.3", "3.10"},
	{"3.5.21-0", "v1.12.0", "3.10"},
	{"3.6.4-0", "v1.12.1", "3.10.1"},
	{"3.6.6-0", "v1.13.1", "3.10.1"}, // Kubernetes v1.35
	{"3.6.8-0", "v1.14.2", "3.10.2"},
	{"3.7.0-0", "v1.14.6", "3.10.2"},
	// Kubernetes v1.38: copied from v1.37; v1.38.0-alpha.2 had etcd 3.7.1 and CoreDNS v1.14.7
	{"3.7.0-0", "v1.14.6", "3.10.2"},
}

// NodeLifecycleBehavior describes how a release detects an unreachable node and handles its pods.
type NodeLifecycleBehavior struct {
	NodeMonitorGracePeriod        time.Duration
	TaintsOnNextMonitorPass       bool // the NoExecute taint is based on the node status written in the previous monitor pass
	TaintNodesByCondition         bool // node conditions are reflected as NoSchedule taints
	TaintBasedEvictions           bool // if false, pods are deleted after --pod-eviction-timeout, without taints
	PodEvictionTimeoutFlag        bool // --pod-eviction-timeout and --enable-taint-manager exist
	SeparateTaintEviction         bool // taint-eviction-controller runs as a separate controller
	SetsDisruptionTargetCondition bool // evicted pods get the DisruptionTarget condition
	OutOfServiceTaint             bool // PodGC and volume detaching honor the node.kubernetes.io/out-of-service taint
	PodGCQuarantine               bool // PodGC waits for a missing node to reappear; if false, it lists all nodes on every pass
	PodGCMarksFailed              bool // PodGC sets a pod's phase to Failed before deleting it
	// pods bound to an already unreachable node are handled, and marking pods not ready is retried
	HandlesLateBoundPods         bool
	NodeNotReadyPodEvents        bool // NodeNotReady Events are also emitted for the pods of an unreachable node
	DisruptionExclusionLabel     bool // the node.kubernetes.io/exclude-disruption label is honored
	ZoneHealthIgnoresMasterNames bool // zone health ignores nodes whose names end in "master" or in a suffix like "master-a1b"
	DeletesTaintedPodsOnce       bool // taint eviction keeps tracking a pod it deleted until the pod is gone
	ReaddsRemovedTaint           bool // a NoExecute taint that was removed from an unreachable node is added again
	ZeroEvictionRateOverflows    bool // the rate limiter divides by a node-eviction-rate of 0, so that its wait overflows
}

func nodeLifecycleBehaviorOf(minor int) NodeLifecycleBehavior {
	return NodeLifecycleBehavior{
		// Source: pkg/controller/nodelifecycle/config/v1alpha1/defaults.go in v1.31 and v1.32.
		NodeMonitorGracePeriod: valueForMinor(minor, 40*time.Second, valueSinceMinor(32, 50*time.Second)),
		// Source: pkg/controller/nodelifecycle/node_lifecycle_controller.go in v1.33 and v1.34.
		TaintsOnNextMonitorPass: minor <= 33,
		// Beta in v1.12, GA in v1.17. Source: pkg/features/kube_features.go in v1.11 and v1.12.
		TaintNodesByCondition: minor >= 12,
		// Beta in v1.13, GA in v1.18. Source: pkg/features/kube_features.go in v1.12 and v1.14.
		TaintBasedEvictions: minor >= 13,
		// Source: cmd/kube-controller-manager/app/options/nodelifecyclecontroller.go in v1.26 and v1.27.
		PodEvictionTimeoutFlag: minor <= 26,
		// Feature gate SeparateTaintEvictionController: beta in v1.29, GA in v1.34 (pkg/features/kube_features.go).
		SeparateTaintEviction: minor >= 29,
		// Feature gate PodDisruptionConditions: beta in v1.26, GA in v1.31 (pkg/features/kube_features.go).
		SetsDisruptionTargetCondition: minor >= 26,
		// Feature gate NodeOutOfServiceVolumeDetach: beta in v1.26, GA in v1.28 (pkg/features/kube_features.go).
		OutOfServiceTaint: minor >= 26,
		// Source: pkg/controller/podgc/gc_controller.go in v1.16 and v1.17.
		PodGCQuarantine: minor >= 17,
		// Tied to the PodDisruptionConditions feature gate. Source: pkg/controller/podgc/gc_controller.go in v1.24 and
		// v1.28.
		PodGCMarksFailed: minor >= 26,
		// Source: podUpdateQueue and nodesToRetry in pkg/controller/nodelifecycle/node_lifecycle_controller.go, v1.16 and
		// v1.17.
		HandlesLateBoundPods: minor >= 17,
		// Source: pkg/controller/util/node/controller_utils.go in v1.18 and v1.19.
		NodeNotReadyPodEvents: minor >= 19,
		// Feature gate NodeDisruptionExclusion: beta and on in v1.19, GA in v1.21 (pkg/features/kube_features.go, v1.18 and
		// v1.19).
		DisruptionExclusionLabel: minor >= 19,
		// Feature gate LegacyNodeRoleBehavior: beta in v1.19, off in v1.21. Source: pkg/controller/nodelifecycle in v1.12
		// and v1.20.
		ZoneHealthIgnoresMasterNames: minor <= 20,
		// Source: pkg/controller/tainteviction/timed_workers.go in v1.32 and v1.33.
		DeletesTaintedPodsOnce: minor <= 32,
		// Source: markNodeForTainting in pkg/controller/nodelifecycle/node_lifecycle_controller.go, v1.18 and v1.19.
		ReaddsRemovedTaint: minor >= 19,
		// Observed with v1.23.6 and v1.24.3.
		ZeroEvictionRateOverflows: minor <= 23,
	}
}

// versionedValue is a value that takes effect in a given minor release.
type versionedValue[T any] struct {
	sinceMinor int
	value      T
}

func valueSinceMinor[T any](minor int, value T) versionedValue[T] {
	return versionedValue[T]{minor, value}
}

// valueForMinor returns the value of the last change at or before the given minor release, or first if there is none.
func valueForMinor[T any](minor int, first T, changes ...versionedValue[T]) T {
	for _, c := range changes {
		if minor >= c.sinceMinor {
			first = c.value
		}
	}
	return first
}

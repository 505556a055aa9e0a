package api

import "slices"

// LibraryBehavior describes the release-specific behavior of client-go and apimachinery, which all components share.
type LibraryBehavior struct {
	WatchListClient           bool // informers get their first objects from a watch, which is not throttled, and not from a list
	StreamPings               bool // clients send keepalive pings on upgraded connections, such as those of exec
	StructuredUnhandledErrors bool // apimachinery's HandleError logs "Unhandled Error" with keys and values
	OmitsZeroTimestamps       bool // an unset creationTimestamp is omitted, not written as null
	// RetriesWatchRequests repeats the request for a watch if the connection closes before there is a response.
	RetriesWatchRequests bool
	// RelistBacksOff enables exponential backoff between an informer's relists, and RefusedWatchBacksOff between its retries of a refused
	// watch. Without backoff, the informer waits one second.
	RelistBacksOff, RefusedWatchBacksOff bool
	// SharesReflectorBackoff makes relists and refused watches use the same backoff, instead of one each.
	SharesReflectorBackoff bool
	// ResetsBackoffPeriodically resets an informer's relist and watch backoffs every two minutes. If false, they are reset only after two
	// minutes without a failure.
	ResetsBackoffPeriodically bool
}

func libraryBehaviorOf(minor int) LibraryBehavior {
	return LibraryBehavior{
		// Feature gate WatchListClient (client-go features/known_features.go).
		WatchListClient: minor >= 35,
		// Source: transport/spdy/spdy.go in client-go.
		StreamPings:               minor >= 21,
		StructuredUnhandledErrors: minor >= 31,
		// Source: omitzero in apimachinery's ObjectMeta, v0.34.
		OmitsZeroTimestamps: minor >= 34,
		// Source: Request.Watch in client-go's rest/request.go, v0.21 and v0.22.
		RetriesWatchRequests: minor >= 22,
		// Source: client-go's tools/cache/reflector.go, v0.17 to v0.20, v0.27, v0.28, v0.35 and v0.36.
		RelistBacksOff:            minor >= 18,
		RefusedWatchBacksOff:      minor >= 20,
		SharesReflectorBackoff:    minor >= 28,
		ResetsBackoffPeriodically: minor >= 36,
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
	ReadsLockBeforeReleasing  bool        // a leader reads the lock before releasing it
	RetriesLockRelease        bool        // releasing the lock is retried after a conflict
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

func electionBehaviorOf(minor int) ElectionBehavior {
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
		AcquiresUnheldLocks: minor >= 14, UsesRecordedLeaseDuration: minor >= 27, RenewFastPath: minor >= 30, ReadsLockBeforeReleasing: minor >= 34,
		RetriesLockRelease: minor >= 37, StructuredElectionLog: minor >= 35,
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
	// added together with --leader-elect-resource-namespace (source: Kubernetes v1.15 and v1.16)
	{"kube-controller-manager", "leader-elect-resource-name", 16, 0},
	// added together with --leader-elect-resource-namespace (source: Kubernetes v1.15 and v1.16)
	{"kube-scheduler", "leader-elect-resource-name", 16, 0},
	// removed together with --lock-object-namespace (source: Kubernetes v1.27 and v1.28)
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

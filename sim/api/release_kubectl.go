package api

// KubectlBehavior describes the release-specific behavior of kubectl, except for kubectl drain.
type KubectlBehavior struct {
	// Commands and flags.

	RunCreatesDeployments       bool   // kubectl run without --restart creates a Deployment
	DryRunModes                 bool   // --dry-run takes client, server or none
	DebugCommand                bool   // kubectl debug exists
	DebugDefaultsToLegacy       bool   // the default --profile of kubectl debug is legacy
	DebugProfiles               string // the values that kubectl debug accepts for --profile, separated by spaces
	DebugKeepFlags              bool   // kubectl debug has the --keep-* flags; if false, a copy loses its labels and keeps its annotations
	DebugLabelsNodePod          bool   // the pod that debugs a node has the label app.kubernetes.io/managed-by
	ApplyMigratesFields         bool   // a server-side apply takes over the fields of an earlier client-side apply
	ExecRequiresDash            bool   // kubectl exec fails if the command is not preceded by "--"
	ExecUsesWebSockets          bool   // exec and attach use WebSockets; with SPDY, a closed connection looks like success
	PortForwardExitsOnError     bool   // kubectl port-forward fails when it cannot forward a connection or loses the pod
	WaitTakesMultipleConditions bool   // the --for of kubectl wait may be repeated
	WaitForJSONPath             bool   // kubectl wait has --for jsonpath; ksim accepts it in all releases
	LogsFollowRetries           bool   // kubectl logs -f repeats a request that the server rejects
	APIResourcesAsJSON          bool   // kubectl api-resources has the output formats json and yaml
	KYAMLOutput                 bool   // --output=kyaml exists
	KustomizeVersion            string // the version of the kustomize library; "" if kubectl does not report it

	// The following fields select the wording of the messages that kubectl prints.

	DeletePrintsNamespace     bool   // kubectl delete prints the namespace: pod "x" deleted from default namespace
	DeleteWarningPrefix       string // the first word of the warnings of kubectl delete
	WarnsOfBooleanCascade     bool   // --cascade=true and --cascade=false are deprecated
	SkewWarningPrefix         string // the first word of the warning about version skew
	ControlPlaneTitle         string // what kubectl cluster-info calls the API server
	PrintsEmptyPreferences    bool   // kubectl config view prints preferences: {}
	ShortVersion              bool   // kubectl version prints version numbers; if false, it prints structs unless --short is given
	LongVersionWarning        bool   // kubectl version warns that its output without --short is deprecated
	RunGeneratorWarning       bool   // kubectl run warns that creating anything but a pod is deprecated
	ExecDashWarning           bool   // kubectl exec warns if the command is not preceded by "--"
	ExecWarningRepeatsKubectl bool   // the warning about a missing -- says "kubectl kubectl exec"
	UndoWarnsAboutApply       bool   // kubectl rollout undo warns if the object is managed with kubectl apply
	LogsDiscoveryErrors       bool   // each failed attempt at discovery is logged
	DebugWarnsWhileWaiting    bool   // kubectl debug prints why its container has not started
	DebugWarnsOfNonRoot       bool   // kubectl debug warns that a profile's capabilities may not work in a non-root pod
	DebugLegacyWarning        string // what kubectl debug prints about the legacy profile, if anything

	// The following fields select what kubectl describe shows.

	DescribesNodeLease         bool // a Node's Lease is shown
	DescribesProxyVersion      bool // a Node's kube-proxy version is shown
	DescribesTemplatePlacement bool // the node selector and tolerations of a pod template are shown
	DescribesTerminalPhase     bool // a Succeeded or Failed pod that is being deleted shows its phase, not Terminating
	DescribesTokenSecrets      bool // the mountable Secrets and tokens of a ServiceAccount are shown
	DescribesEventFieldPath    bool // the message of an Event begins with the field that it is about
	DescribesEventsOfMany      bool // kubectl describe shows Events by default even for multiple objects or a name prefix
}

func kubectlBehaviorOf(minor int) KubectlBehavior {
	return KubectlBehavior{
		// Since v1.18, kubectl run creates only pods (CHANGELOG-1.18).
		RunCreatesDeployments: minor <= 17,
		// Source: kubectl v0.17 and v0.18.
		DryRunModes:           minor >= 18,
		DebugCommand:          minor >= 20,
		DebugDefaultsToLegacy: minor <= 35,
		ApplyMigratesFields:   minor >= 26,
		ExecRequiresDash:      minor >= 31,
		// Source: kubernetes/kubeadm#1685.
		ExecUsesWebSockets:          minor >= 30,
		PortForwardExitsOnError:     minor >= 23,
		WaitTakesMultipleConditions: minor >= 36,
		WaitForJSONPath:             minor >= 23,
		LogsFollowRetries:           minor >= 36,
		APIResourcesAsJSON:          minor >= 34,
		KYAMLOutput:                 minor >= 35,
		// Source: pkg/cmd/debug in kubectl v0.26 to v0.36.
		DebugProfiles: valueForMinor(minor, "legacy",
			valueSinceMinor(27, "legacy general baseline restricted netadmin"),
			valueSinceMinor(30, "legacy general baseline restricted netadmin sysadmin")),
		DebugKeepFlags:     minor >= 31,
		DebugLabelsNodePod: minor >= 34,
		// Source: go.mod of k8s.io/kubectl.
		KustomizeVersion: valueForMinor(minor, "",
			valueSinceMinor(24, "v4.5.4"),
			valueSinceMinor(25, "v4.5.7"),
			valueSinceMinor(27, "v5.0.1"),
			valueSinceMinor(28, "v5.0.4-0.20230601165947-6ce0bf390ce3"),
			valueSinceMinor(31, "v5.4.2"),
			valueSinceMinor(32, "v5.5.0"),
			valueSinceMinor(33, "v5.6.0"),
			valueSinceMinor(34, "v5.7.1"),
			valueSinceMinor(36, "v5.8.1")),

		// Source: pkg/cmd/delete/delete.go in kubectl v0.33.0 and v0.34.0.
		DeletePrintsNamespace:     minor >= 34,
		DeleteWarningPrefix:       valueForMinor(minor, "warning", valueSinceMinor(19, "Warning")),
		WarnsOfBooleanCascade:     minor >= 20,
		SkewWarningPrefix:         valueForMinor(minor, "WARNING", valueSinceMinor(34, "Warning")),
		ControlPlaneTitle:         valueForMinor(minor, "Kubernetes master", valueSinceMinor(20, "Kubernetes control plane")),
		PrintsEmptyPreferences:    minor <= 33,
		ShortVersion:              minor >= 28,
		LongVersionWarning:        24 <= minor && minor <= 27,
		RunGeneratorWarning:       minor >= 12,
		ExecDashWarning:           minor >= 18,
		ExecWarningRepeatsKubectl: minor == 18,
		UndoWarnsAboutApply:       minor >= 36,
		LogsDiscoveryErrors:       minor >= 26,
		// Source: pkg/cmd/debug/debug.go in kubectl v0.23 to v0.36.
		DebugWarnsWhileWaiting: minor >= 24,
		DebugWarnsOfNonRoot:    minor >= 33,
		DebugLegacyWarning: valueForMinor(minor, "",
			valueSinceMinor(32, "--profile=legacy is deprecated and will be removed in the future. "+
				`It is recommended to explicitly specify a profile, for example "--profile=general".`),
			valueSinceMinor(36, "--profile=legacy is deprecated and planned to be removed in v1.39. "+
				`It is recommended to specify other profile, for example "--profile=general".`)),

		DescribesNodeLease:         minor >= 19,
		DescribesProxyVersion:      minor <= 35,
		DescribesTemplatePlacement: minor >= 30,
		DescribesTerminalPhase:     minor >= 31,
		DescribesTokenSecrets:      minor <= 34,
		DescribesEventFieldPath:    minor >= 35,
		DescribesEventsOfMany:      minor <= 35,
	}
}

// DrainBehavior describes the release-specific behavior of kubectl drain.
type DrainBehavior struct {
	// Flags.

	DeleteEmptyDirData bool // --delete-emptydir-data exists

	// Filters, retries and timeouts.

	ContinuesOnError              bool // drain continues with the next node after a failure
	ChecksDaemonSetAPIVersion     bool // only an owner of apps/v1 counts as a DaemonSet
	TimeoutPerEviction            bool // each eviction enforces --timeout itself; if false, the loop that collects the results does
	ExactWaitTimeout              bool // the wait for pods ends at --timeout with "context deadline exceeded", not after the next poll
	RetriesInTerminatingNamespace bool // an eviction that is forbidden because the namespace is terminating is retried
	RereadsPod                    bool // the pod is read again before an eviction is retried
	DryRunSkipsDeletionWait       bool // with --disable-eviction, a server-side dry run does not wait for the pods to go

	// The following fields select the wording of the messages that the command prints.

	// filter errors and warnings use the old capitalization and omit namespaces; the errors are joined into one
	LegacyFilterMessages           bool
	KeepsLastWarningOnly           bool   // only the last filter's warning about a pod is retained
	UnmanagedPodsMessage           string // the error's wording for pods without a controller
	WarningListsControllers        bool   // the warning about pods without a controller lists the kinds of controllers
	WarningPrefix                  string // the first word of warnings
	ReportsEvictionStart           bool   // "evicting pod" is printed before each attempt
	EvictionStartNamesNamespace    bool   // "evicting pod" is followed by the namespace and the name
	ReportsRetries                 bool   // an eviction that gets status 429 is reported before it is retried
	ErrorsNameNamespace            bool   // an eviction error names the pod's namespace
	RetryNamesTerminatingNamespace bool   // the message about a retry in a terminating namespace names that namespace
	WaitErrorNamesNamespace        bool   // an error while waiting for a pod's deletion includes the pod's namespace
	ReportsFailedRemoval           bool   // a pod whose removal cannot be confirmed is printed as failed
	// A drained node is reported with the last pod's verb, such as "evicted", instead of "drained", because kubectl reuses the printer.
	NodeMessageReusesPodVerb bool
	AbortWarning             bool // drain warns that aborting at the first failed node is deprecated
	SpaceBeforeError         bool // "due to error:" is followed by a space
}

func drainBehaviorOf(minor int) DrainBehavior {
	return DrainBehavior{
		// Source: pkg/cmd/drain/drain.go in kubectl v0.19.0 and v0.20.0.
		DeleteEmptyDirData: minor >= 20,

		// Source: pkg/cmd/drain/drain.go in kubectl v0.22.0 and v0.23.0.
		ContinuesOnError:              minor >= 23,
		ChecksDaemonSetAPIVersion:     minor >= 24,
		TimeoutPerEviction:            minor >= 17,
		ExactWaitTimeout:              minor >= 32,
		RetriesInTerminatingNamespace: minor >= 20,

		// Source: pkg/drain/drain.go in kubectl v0.34 to v0.37. Earlier releases have code to read the pod again, but never run it.
		RereadsPod:              minor >= 35,
		DryRunSkipsDeletionWait: minor >= 37,

		LegacyFilterMessages: minor <= 13,
		KeepsLastWarningOnly: minor >= 14,
		UnmanagedPodsMessage: valueForMinor(minor, "Pods not managed by ReplicationController, ReplicaSet, Job, DaemonSet or StatefulSet",
			valueSinceMinor(24, "Pods declare no controller"),
			valueSinceMinor(30, "cannot delete Pods that declare no controller"),
			valueSinceMinor(36, "Pods that declare no controller")),
		WarningListsControllers:        minor <= 23,
		WarningPrefix:                  valueForMinor(minor, "WARNING", valueSinceMinor(25, "Warning")),
		ReportsEvictionStart:           minor >= 14,
		EvictionStartNamesNamespace:    minor >= 18,
		ReportsRetries:                 minor >= 13,
		ErrorsNameNamespace:            minor >= 20,
		RetryNamesTerminatingNamespace: minor >= 27,
		WaitErrorNamesNamespace:        minor >= 27,
		ReportsFailedRemoval:           minor >= 29,
		NodeMessageReusesPodVerb:       minor <= 22,
		AbortWarning:                   minor == 22,
		SpaceBeforeError:               minor >= 31,
	}
}

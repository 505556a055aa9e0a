package api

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

	// Requests and stored objects.

	ServerSideApply            bool // patches may be server-side applies
	ManagedFields              bool // all objects have managedFields, not only those that were applied
	FieldValidation            bool // the fieldValidation parameter is honored
	SendInitialEvents          bool // the sendInitialEvents parameter is known; if false, it is ignored
	WatchList                  bool // a watch can begin with the current objects, in place of a list
	MetaV1Conversion           bool // tables and partial metadata are served as meta.k8s.io/v1, not only as v1beta1
	EphemeralContainers        bool // pods can have ephemeral containers
	TopologySpreadConstraints  bool // pods can have topologySpreadConstraints; if false, they are rejected or dropped
	DynamicKubeletConfig       bool // a Node keeps spec.configSource and status.config
	BindingClearsNomination    bool // binding a pod clears its nominatedNodeName
	BindingChecksVersion       bool // the resourceVersion of a Binding is a precondition
	RejectsLogStream           bool // the "stream" option of a log request is an error; if false, it is ignored
	IPAddressObjects           bool // allocated cluster IPs are IPAddress objects, and the size of the Service IP range has no limit
	RetriesIPAllocation        bool // if a random cluster IP cannot be stored, another is tried until the request times out
	IPAllocationFailsAsInvalid bool // if a random cluster IP cannot be stored, the Service is reported as invalid
	IdentityLease              bool // each API server holds a Lease that identifies it
	ShutdownWaitsForWatches    bool // after SIGTERM, the server keeps running while watches are open
	PeerDiscovery              bool // API servers discover each other through etcd leases
	MasterLeasesConnectFirst   bool // the first etcd client is that of the endpoint reconciler, whose failure is a klog.Fatal

	// Discovery and OpenAPI.

	StorageVersionHashes       bool // discovery includes storageVersionHash
	EvictionV1                 bool // the eviction subresource uses policy/v1, not v1beta1
	ServiceDeleteCollection    bool // Services support the deletecollection verb
	SingularNames              bool // built-in resources have a singularName
	AggregatedDiscovery        bool // some version of aggregated discovery is served
	AggregatedDiscoveryV2Beta1 bool // aggregated discovery is served as v2beta1
	AggregatedDiscoveryV2      bool // aggregated discovery is served as v2
	OpenAPIV3                  bool // /openapi/v3 is served
	OpenAPIEnums               bool // OpenAPI documents list the values of enums

	// Credentials and authorization.

	ReloadsCertificates      bool // the serving certificate and the client CAs are reloaded when they change
	RequiresTokenIssuer      bool // the server does not start without the flags for issuing tokens
	TokenSecrets             bool // each ServiceAccount gets a Secret with a token
	MountsTokenSecrets       bool // pods mount the Secret with their ServiceAccount's token
	TokenIDs                 bool // a token has an ID
	TokenNodeClaims          bool // a token that is bound to a pod names the pod's node
	TokenRequestUID          bool // the response to a TokenRequest has the UID of the ServiceAccount
	NodesReadOnlyOwnObjects  bool // a node can read only its own Node and pods
	NodesReadServiceAccounts bool // a node can read the ServiceAccounts of its pods

	// Admission.

	RestrictsNodeLabels           bool // a node cannot change reserved labels, or register with labels under node-restriction.kubernetes.io
	RestrictsNewNodeLabels        bool // a node cannot register with any reserved label
	RestrictsNodeOwners           bool // a node cannot change its owner references
	RequiresMirrorPodOwner        bool // a mirror pod must be owned by its Node
	AuthorizesSigners             bool // approving or signing a CertificateSigningRequest needs a permission for its signer
	AdmissionGuardsTerminatingCRD bool // an admission check refuses new objects of a terminating CRD, also in a server-side apply
	RestrictsSystemPriority       bool // the system PriorityClasses can be used only in kube-system
	PreemptionPolicy              bool // a pod gets the preemptionPolicy of its PriorityClass
	RuntimeClassAdmission         bool // the RuntimeClass plugin is enabled by default
	PodSecurityAdmission          bool // the PodSecurity plugin is enabled by default
	PodTopologyLabels             bool // a pod gets the zone and region labels of its node

	// Messages, logs and metrics.

	// format string for the error of a failed webhook call; its arguments are the webhook's name, its URL and the cause.
	WebhookErrorFormat        string
	TokenErrorsNameGoJoseFork bool // errors in token signatures name the library go-jose/go-jose, not square/go-jose
	EtcdStatusSaysOK          bool // the ComponentStatus of a healthy etcd is a plain "ok"
	EmulationVersions         bool // /version reports the emulated and the minimum compatible version
	LogsEtcdRetries           bool // the etcd client (v3.3.15 and later) logs failed attempts
	LogsEtcdLoggerName        bool // the etcd client (v3.5 and later) names its logger
	LogsEtcdMethod            bool // the etcd client (v3.6 and later) names the method that failed
	EtcdObjectCountsMetric    bool // the metric etcd_object_counts exists
	StorageObjectsMetric      bool // the metric apiserver_storage_objects exists
	ResourceObjectsMetric     bool // the metric apiserver_resource_objects exists
	CamelCaseBuildInfo        bool // the labels of the metric kubernetes_build_info are in camel case
}

func apiServerBehaviorOf(minor int) APIServerBehavior {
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

		// Feature gate ServerSideApply (pkg/features).
		ServerSideApply: minor >= 16,
		ManagedFields:   minor >= 18,
		// Feature gate ServerSideFieldValidation.
		FieldValidation:   minor >= 25,
		SendInitialEvents: minor >= 27,
		// Feature gate WatchList (apiserver pkg/features).
		WatchList:                 minor == 32 || minor >= 34,
		MetaV1Conversion:          minor >= 15,
		EphemeralContainers:       minor >= 23,
		TopologySpreadConstraints: minor >= 18,
		// Feature gate DynamicKubeletConfig.
		DynamicKubeletConfig: minor <= 21,
		// Feature gate ClearingNominatedNodeNameAfterBinding: beta in v1.35.
		BindingClearsNomination: minor >= 35,
		// pkg/registry/core/pod/storage/storage.go, v1.23.
		BindingChecksVersion: minor >= 23,
		// Feature gate PodLogsQuerySplitStreams: alpha since v1.32.
		RejectsLogStream: minor >= 32,
		// Feature gate MultiCIDRServiceAllocator: GA in v1.33 (pkg/features).
		IPAddressObjects: minor >= 33,
		// allocateFromRange and allocIPs in pkg/registry/core/service.
		RetriesIPAllocation:        minor == 33 || minor == 34,
		IPAllocationFailsAsInvalid: minor >= 35,
		// Feature gate APIServerIdentity: beta in v1.26 (pkg/features).
		IdentityLease: minor >= 26,
		// Feature gate UnknownVersionInteroperabilityProxy (pkg/features); its hook is enabled in v1.36.
		PeerDiscovery: minor >= 36,
		// cmd/kube-apiserver/app/server.go completes all configurations first since v1.28; since v1.36, the peer leases come earlier.
		MasterLeasesConnectFirst: minor >= 28 && minor < 36,
		// Run waits until the HTTP server has shut down since apiserver v0.19 (pkg/server/genericapiserver.go).
		ShutdownWaitsForWatches: minor >= 19,

		StorageVersionHashes:    minor >= 15,
		EvictionV1:              minor >= 22,
		ServiceDeleteCollection: minor >= 23,
		SingularNames:           minor >= 27,
		// Source: KEP-3352.
		AggregatedDiscovery:        minor >= 27,
		AggregatedDiscoveryV2Beta1: 27 <= minor && minor <= 32,
		AggregatedDiscoveryV2:      minor >= 30,
		// Feature gate OpenAPIV3.
		OpenAPIV3: minor >= 24,
		// Feature gate OpenAPIEnums: beta in v1.24.
		OpenAPIEnums: minor >= 24,

		ReloadsCertificates: minor >= 17,
		RequiresTokenIssuer: minor >= 20,
		TokenSecrets:        minor <= 23,
		// Feature gate BoundServiceAccountTokenVolume: on by default from v1.21.
		MountsTokenSecrets: minor <= 20,
		// TokenIDs and TokenNodeClaims: beta in v1.30 (pkg/features).
		TokenIDs:        minor >= 30,
		TokenNodeClaims: minor >= 30,
		TokenRequestUID: minor >= 34,
		// Feature gate AuthorizeNodeWithSelectors.
		NodesReadOnlyOwnObjects: minor >= 32,
		// Feature gate KubeletServiceAccountTokenForCredentialProviders.
		NodesReadServiceAccounts: minor >= 34,

		RestrictsNodeLabels:    minor >= 13,
		RestrictsNewNodeLabels: minor >= 19,
		RestrictsNodeOwners:    minor >= 34,
		RequiresMirrorPodOwner: minor >= 19,
		AuthorizesSigners:      minor >= 18,
		// Source: forbidCreateAdmission in apiextensions-apiserver, which v0.34.0 has and v0.33.0 lacks.
		AdmissionGuardsTerminatingCRD: minor >= 34,
		// Source: priority/admission.go in v1.11, v1.12, v1.16 and v1.17.
		RestrictsSystemPriority: 12 <= minor && minor <= 16,
		// Feature gate NonPreemptingPriority.
		PreemptionPolicy:      minor >= 19,
		RuntimeClassAdmission: minor >= 18,
		PodSecurityAdmission:  minor >= 23,
		// Feature gate PodTopologyLabelsAdmission: alpha in v1.33, beta in v1.35 (pkg/features).
		PodTopologyLabels: minor >= 35,

		// Go quotes the URL in HTTP errors since Go 1.14.
		WebhookErrorFormat: valueForMinor(minor, "failed calling admission webhook %q: Post %s: %w",
			valueSinceMinor(14, "failed calling webhook %q: Post %s: %w"),
			valueSinceMinor(19, "failed calling webhook %q: Post %q: %w"),
			valueSinceMinor(23, "failed calling webhook %q: failed to call webhook: Post %q: %w")),
		TokenErrorsNameGoJoseFork: minor >= 33,
		// Source: storage_core.go in v1.28.
		EtcdStatusSaysOK: minor >= 28,
		// Source: KEP-4330.
		EmulationVersions:      minor >= 33,
		LogsEtcdRetries:        minor >= 16,
		LogsEtcdLoggerName:     minor >= 22,
		LogsEtcdMethod:         minor >= 34,
		EtcdObjectCountsMetric: minor <= 22,
		// A stable metric is hidden three releases after its deprecation.
		StorageObjectsMetric:  21 <= minor && minor <= 36,
		ResourceObjectsMetric: minor >= 34,
		CamelCaseBuildInfo:    minor <= 18,
	}
}

// WarningBehavior describes the warnings that a release's API server sends to clients.
type WarningBehavior struct {
	DeprecatedAPIs              bool // requests for deprecated API versions get a warning
	Pods                        bool // pods and pod templates get warnings
	SeccompNonFunctional        bool // the warning about seccomp annotations says only "non-functional", without "deprecated since v1.19"
	DuplicatePorts              bool // duplicate container ports get a warning, and the one for duplicate environment variables mentions apply
	DuplicatePortNames          bool // duplicate names of container ports get a warning
	TopologyHints               bool // a Service's topology-aware-hints annotation gets a deprecation warning
	ServiceIPs                  bool // a Service's external and load balancer IPs get a warning if their notation is nonstandard
	ExternalName                bool // a Service gets a warning for externalIPs with type ExternalName, and for externalName with any other type
	HeadlessServices            bool // fields that a headless Service ignores get a warning
	HeadlessWarnsOnAffinityNone bool // a headless Service gets the warning that sessionAffinity is ignored even if the value is None
	ExternalIPsDeprecated       bool // a Service's externalIPs get a deprecation warning
}

func warningBehaviorOf(minor, patch int) WarningBehavior {
	return WarningBehavior{
		DeprecatedAPIs:              minor >= 19,
		Pods:                        minor >= 22,
		SeccompNonFunctional:        minor >= 27,
		DuplicatePorts:              minor >= 29,
		DuplicatePortNames:          minor >= 31,
		TopologyHints:               minor >= 27,
		ServiceIPs:                  minor >= 27,
		ExternalName:                minor >= 29,
		HeadlessServices:            minor >= 34,
		HeadlessWarnsOnAffinityNone: minor == 34 && patch < 2,
		ExternalIPsDeprecated:       minor >= 36,
	}
}

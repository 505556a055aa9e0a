package api

import (
	"slices"
	"time"
)

// KubeadmBehavior describes what a release's kubeadm installs, which commands it has and what they print.
type KubeadmBehavior struct {
	Probes                      StaticPodProbes
	ComponentsUseLocalAPIServer bool     // controller manager and scheduler kubeconfigs point to the local API server
	KubeletUsesLocalAPIServer   bool     // a control-plane kubelet's kubeconfig points to the local API server
	MaxPreflightKubeletSkew     int      // how many minor versions of kubelet skew kubeadm's preflight check allows
	ControlPlaneLabels          []string // label keys of control-plane Nodes
	ControlPlaneTaints          []string // taint keys of control-plane Nodes, all with effect NoSchedule
	EtcdLearnerJoin             bool     // a new etcd member joins as a learner first
	AddonsAfterControlPlane     bool     // CoreDNS and kube-proxy are upgraded with the last control-plane node
	InsecureManagerPorts        bool     // controller manager and scheduler probes use plain HTTP on ports 10252 and 10251
	UpgradeNodeConfigCommand    bool     // `kubeadm upgrade node config --kubelet-version` exists

	// Commands, phases and flags.

	// kubeadm init consists of phases and names them in its output; if false, there is kubeadm alpha phase
	InitPhases                 bool
	JoinPhases                 bool              // kubeadm join consists of phases
	ResetPhases                bool              // kubeadm reset consists of phases
	UpgradePhases              bool              // the upgrade commands consist of phases, which also changed their messages
	UpgradeNodeCommand         bool              // kubeadm upgrade node works without a subcommand, and has phases
	UpgradeControlPlaneCommand bool              // kubeadm upgrade node experimental-control-plane exists
	KubeletVersionFlag         bool              // kubeadm upgrade node has --kubelet-version
	CertsCommand               bool              // kubeadm certs exists
	AlphaCertsCommand          bool              // kubeadm alpha certs exists
	KubeconfigCommand          bool              // kubeadm kubeconfig exists
	AlphaKubeconfigCommand     bool              // kubeadm alpha kubeconfig exists
	UploadCertsPhase           bool              // kubeadm init has the upload-certs phase
	ExperimentalHAFlags        bool              // messages name --upload-certs and --control-plane with the prefix experimental-
	KubeletStart               KubeletStartOrder // when kubeadm init starts the kubelet
	CertRotationPhase          string            // the subphase of kubelet-finalize; "" if that phase does not exist
	JoinUpdateStatusPhase      bool              // kubeadm join has the control-plane-join/update-status phase
	ResetUpdateStatusPhase     bool              // kubeadm reset has the update-cluster-status phase

	// Configuration.

	ConfigAPIVersion           string // the API version of the configuration that kubeadm writes
	DeprecatedConfigAPIVersion string // the older API version that kubeadm still reads; "" if there is none
	ImageRegistry              string // the default imageRepository
	VersionedKubeletConfigMap  bool   // each minor release has its own ConfigMap with the kubelet's configuration
	KubeletCRIEndpoint         string // the kubelet's --container-runtime-endpoint for containerd; "" if kubeadm does not set the flag
	KubeletPauseImageFlag      bool   // kubeadm gives the kubelet --pod-infra-container-image
	ExcludesFromLoadBalancers  bool   // control plane Nodes get the label exclude-from-external-load-balancers

	// Validation.

	ValidatesSubnetSizes    bool // the service and pod subnets must not be too large or too small for the nodes
	ValidatesCertificateKey bool // a certificate key must have 32 bytes
	// pod subnet validation also reads --node-cidr-mask-size, not only its -ipv4 and -ipv6 variants; the value is a guess for v1.21 to v1.26.
	ReadsPlainNodeMaskFlag    bool
	AllowsCRISocketWithConfig bool // --cri-socket and --patches may be combined with --config; the value is a guess for v1.21 to v1.26

	// Static pod manifests.

	StaticPodAnnotations      bool // static pods are annotated with their advertised endpoints
	StaticPodSeccomp          bool // static pods have the RuntimeDefault seccomp profile
	StaticPodPriority         bool // static pods have spec.priority
	NamedProbePort            bool // the probes of static pods refer to their port by name
	ServiceAccountIssuerFlags bool // kube-apiserver gets --service-account-issuer and --service-account-signing-key-file
	InsecurePortFlag          bool // kube-apiserver gets --insecure-port=0
	EtcdMetricsURL            bool // etcd gets --listen-metrics-urls
	EtcdCorruptCheck          bool // etcd checks its data for corruption when it starts
	EtcdProgressNotify        bool // etcd gets an interval for the progress notifications of watches
	// etcd's corruption check and watch progress interval use the flags of etcd v3.6, which lack the experimental- prefix.
	EtcdStableFlagNames bool

	// Certificates and kubeconfig files.

	// only super-admin.conf is in the group system:masters; admin.conf gets its permissions from a ClusterRoleBinding
	SuperAdminKubeconfig bool
	// renewal includes the certificates in kubeconfig files and says what it has renewed; check-expiration exists
	RenewalManager    bool
	RenewalReplacesCA bool // renewing the certificate in a kubeconfig file also replaces the file's CA
	// new certificate files and all renewed certificates are valid from just before their creation; if false, they get their CA's
	// NotBefore, as the certificates in new kubeconfig files always do
	CertsStartAtCreation        bool
	KubeconfigNeedsCAKey        bool // ca.key is loaded whenever the certificate in a kubeconfig file is read
	CertsReadClusterConfig      bool // the certs commands read the cluster's configuration
	CertDatesOnlyWarn           bool // loading a certificate outside its validity period causes a warning, not an error
	CertDirOverridesConfig      bool // --cert-dir overrides the configuration that is stored in the cluster
	ExpirationListsCAs          bool // check-expiration also shows the certificate authorities
	PreciseResidualTime         bool // check-expiration may show the residual time in two units
	WrongKubeconfigURLOnlyWarns bool // an existing kubeconfig file with another server URL causes a warning, not an error

	// Checks, timeouts and the etcd client.

	SwapOnlyWarns            bool            // the preflight check for swap only warns
	WaitsForKubeletFirst     bool            // kubeadm init waits for a healthy kubelet and then for the API server, and reports each
	WaitsForAllComponents    bool            // kubeadm init and join wait for the API server, controller manager and scheduler
	JoinChecksLocalAPIServer bool            // kubeadm join waits for the node's own API server, not for the control plane endpoint
	JoinRefusesReadyNode     bool            // kubeadm join fails if a Ready Node has the same name
	ResetKeepsLastEtcdMember bool            // kubeadm reset does not try to remove the last etcd member
	ResetAssumesEtcdDataDir  bool            // kubeadm reset empties /var/lib/etcd if it has neither a configuration nor etcd.yaml
	RetriesAPIWrites         bool            // API requests that create or update add-ons are retried; if false, they are tried once
	TokenWritesBackOff       bool            // creating a token is retried with a backoff for 75s, and the error hides its cause
	EtcdRetries              EtcdRetryPolicy // how requests to etcd are retried
	LinearizableMemberList   bool            // etcd's members are listed linearizably, as the etcd v3.5 client does
	AwaitsLearnerStart       bool            // kubeadm waits for a learner to start before promoting it
	// how long "kubeadm reset" and "kubeadm upgrade" wait for the mirror pod of the node's API server; 0 if they do not need that pod
	MirrorPodTimeout      time.Duration
	MirrorPodTimeoutError string // the error message when MirrorPodTimeout expires
	// on a machine without an API server manifest, kubeadm reads the Node but not the API server's mirror pod; if false, "kubeadm upgrade
	// node" reads neither on such a machine, and the other commands read both
	FetchesNodeWithoutAPIServer bool

	// Upgrades.

	// the --config of upgrade apply may be a ClusterConfiguration, which replaces the cluster's
	UpgradeTakesClusterConfig bool
	UpgradeNodePreflight      bool // kubeadm upgrade node has a preflight phase
	HealthCheckJob            bool // the health check before an upgrade runs a Job
	// a failure of the health check's Job fails the check; if false, the result of deleting the Job overwrites it
	HealthCheckJobMustSucceed bool
	HealthCheckJobNeedsNode   bool          // the health check skips its Job if no Node is schedulable
	HealthCheckJobTimeout     time.Duration // how long the health check waits for its Job
	HealthCheckJobToleration  string        // the key of the taint that the health check's Job tolerates
	// the cluster's version is the newest among all API servers, not that of the one that responds
	PlanChecksAllAPIServers     bool
	UpgradeRenewsCerts          bool // an upgrade renews the certificates
	UpgradeComparesEtcdManifest bool // etcd is upgraded when its manifest changes but its version does not
	UpgradeParsesManifests      bool // an upgrade compares the Pods in two manifests, not their text
	TimeoutSaysContextDeadline  bool // a wait for a static pod times out with "context deadline exceeded"
	// etcd is restarted even if its manifest is unchanged, because its certificates are renewed with the API server's
	UpgradeRestartsEtcd      bool
	BacksUpKubeletConfig     bool              // an upgrade backs up the kubelet's configuration file
	MovesCRIEndpoint         bool              // an upgrade moves the kubelet's --container-runtime-endpoint to instance-config.yaml
	RemovesPauseImageFlag    bool              // an upgrade removes the kubelet's --pod-infra-container-image
	RoleMigration            RoleMigrationStep // the step that an upgrade performs in renaming the "master" role to "control-plane"
	AddsLoadBalancerLabel    bool              // an upgrade adds the label exclude-from-external-load-balancers to control plane Nodes
	UpgradeCreatesSuperAdmin bool              // upgrade apply writes super-admin.conf, and an admin.conf that is not in system:masters
	InstallsMissingAddons    bool              // an upgrade installs an add-on that the cluster lacks
	MigratesImageRegistry    bool              // an upgrade replaces the registry k8s.gcr.io by registry.k8s.io
	SkipsDisabledAddons      bool              // an upgrade skips the add-ons that the configuration disables, and installs missing ones

	// The following fields select the wording of the messages that the command prints.

	StackTraceHint bool // an error is followed by a hint on how to see its stack trace
	// every error begins with "error: " and gives exit status 1; failed preflight checks are printed before it
	UniformErrorFormat       bool
	VersionErrorNamesKind    bool // the message about an old configuration API version names the document's kind
	LongMigrateFileNames     bool // the advice to migrate a configuration says old-config-file, not old.yaml
	ReuploadConfigHint       bool // the message about reading the cluster's configuration says how to upload it again
	RenewalRestartHint       bool // renewing all certificates ends with a reminder to restart the components
	CAErrorCountsCerts       bool // the error for a kubeconfig file with the wrong CA says how many CAs it has
	LogsVersionFallback      bool // kubeadm init logs that it falls back to the stable version of its own release
	OldImagePullHint         bool // kubeadm init says that images can be pulled "in beforehand"
	SwapWarningNamesCgroupV2 bool // the warning about swap says that it needs cgroup v2
	SaysStartingKubelet      bool // kubeadm init says "Starting the kubelet", not "Activating the kubelet service"
	KubeletCheckNamesURL     bool // kubeadm init names the URL at which it checks the kubelet
	// messages are tagged [upload-config] and [bootstrap-token], not [uploadconfig] and [bootstraptoken]
	HyphenatedLogTags           bool
	CapitalizedMessages         bool             // the messages about storing and creating ConfigMaps begin with a capital
	CapitalizedRBACMessages     bool             // the messages about the RBAC rules of bootstrap tokens begin with a capital
	ReportsGetNodesRule         bool             // kubeadm init reports the RBAC rule that lets bootstrap tokens get Nodes
	RoleLabelsMessage           RoleLabelsFormat // how the mark-control-plane phase lists the role labels in its message
	SuccessSaysMaster           bool             // kubeadm init ends by calling the node a master, and shows only how to join workers
	RootKubeconfigHint          bool             // kubeadm init tells root to export KUBECONFIG
	JoinHintSaysNodes           bool             // the hint on joining says "control-plane nodes", not "the control-plane node"
	DownloadCertsNamesFolder    bool             // the download-certs phase says where it saves the certificates
	ResetWarningUsesKlog        bool             // kubeadm reset logs its warning in klog format, and not to standard output
	UpgradeConfigLogTag         string           // the bracketed prefix of configuration errors during an upgrade, such as upgrade/config
	EtcdBackupErrorQuotesOutput bool             // the error of the etcd backup before an upgrade includes the output of cp
	PrepullsByComponent         bool             // an upgrade names the components whose images it prepulls, and reports success
	// an upgrade says "Moving new manifest" and how long a restart can take, not "Moved new manifest"
	SaysMovingManifest        bool
	WarningNamesKubeDNS       bool // the warning about a missing DNS add-on also names kube-dns
	PlanSaysUpToDate          bool // upgrade plan says that there is nothing to upgrade; later releases do so only with -v=1
	PlanListsComponentConfigs bool // upgrade plan lists the versions of the component configurations
	PlanUsesProgramNames      bool // upgrade plan says kube-apiserver, not API Server
	PlanSaysTarget            bool // the last column of upgrade plan is TARGET, not AVAILABLE
	PlanListsNodes            bool // upgrade plan lists each node; if false, it prints one line per version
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

func kubeadmBehaviorOf(minor, patch int) KubeadmBehavior {
	return KubeadmBehavior{
		Probes: staticPodProbes(minor),
		// Source: cmd/kubeadm/app/phases/kubeconfig/kubeconfig.go in v1.19 and v1.20.
		ComponentsUseLocalAPIServer: minor >= 20,
		// Feature gate ControlPlaneKubeletLocalMode: beta and on in v1.33, GA in v1.35 (cmd/kubeadm/app/features).
		KubeletUsesLocalAPIServer: minor >= 33,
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

		InitPhases:                 minor >= 13,
		JoinPhases:                 minor >= 14,
		ResetPhases:                minor >= 17,
		UpgradePhases:              minor >= 32,
		UpgradeNodeCommand:         minor >= 15,
		UpgradeControlPlaneCommand: minor <= 15,
		// Deprecated in v1.18.
		KubeletVersionFlag:     minor <= 19,
		CertsCommand:           minor >= 20,
		AlphaCertsCommand:      13 <= minor && minor <= 19,
		KubeconfigCommand:      minor >= 22,
		AlphaKubeconfigCommand: minor <= 22,
		UploadCertsPhase:       minor >= 14,
		ExperimentalHAFlags:    minor <= 15,
		KubeletStart: valueForMinor(minor, KubeletBeforeCerts,
			valueSinceMinor(19, KubeletAfterCerts),
			valueSinceMinor(28, KubeletAfterManifests)),
		CertRotationPhase: valueForMinor(minor, "",
			valueSinceMinor(17, "experimental-cert-rotation"),
			valueSinceMinor(31, "enable-client-cert-rotation")),
		JoinUpdateStatusPhase:  minor <= 29,
		ResetUpdateStatusPhase: minor <= 21,

		ConfigAPIVersion: valueForMinor(minor, "v1alpha2",
			valueSinceMinor(12, "v1alpha3"),
			valueSinceMinor(13, "v1beta1"),
			valueSinceMinor(15, "v1beta2"),
			valueSinceMinor(22, "v1beta3"),
			valueSinceMinor(31, "v1beta4")),
		DeprecatedConfigAPIVersion: valueForMinor(minor, "v1alpha3",
			valueSinceMinor(15, "v1beta1"),
			valueSinceMinor(22, "v1beta2"),
			valueSinceMinor(27, ""),
			valueSinceMinor(31, "v1beta3")),
		// Source: cmd/kubeadm/app/apis/kubeadm/*/defaults.go in v1.24 and v1.25.
		ImageRegistry:             valueForMinor(minor, "k8s.gcr.io", valueSinceMinor(25, "registry.k8s.io")),
		VersionedKubeletConfigMap: minor <= 23,
		// The feature gate NodeLocalCRISocket is on by default from v1.34.
		KubeletCRIEndpoint: valueForMinor(minor, "/run/containerd/containerd.sock",
			valueSinceMinor(24, "unix:///var/run/containerd/containerd.sock"),
			valueSinceMinor(34, "")),
		// Added by kubernetes/kubernetes#99476.
		KubeletPauseImageFlag:     21 <= minor && minor <= 34,
		ExcludesFromLoadBalancers: minor >= 21,

		StaticPodAnnotations:      minor >= 18,
		ValidatesSubnetSizes:      minor >= 20,
		ValidatesCertificateKey:   minor >= 29,
		ReadsPlainNodeMaskFlag:    minor <= 26,
		AllowsCRISocketWithConfig: minor <= 26,
		StaticPodSeccomp:          minor >= 22,
		StaticPodPriority:         minor >= 27,
		NamedProbePort:            minor >= 34,
		ServiceAccountIssuerFlags: minor >= 20,
		InsecurePortFlag:          minor <= 21,
		// etcd v3.2 lacks the flag.
		EtcdMetricsURL:      minor >= 14,
		EtcdCorruptCheck:    minor >= 24,
		EtcdProgressNotify:  minor >= 25,
		EtcdStableFlagNames: minor >= 34,

		// Source: EnsureAdminClusterRoleBinding in cmd/kubeadm/app/phases/kubeconfig.
		SuperAdminKubeconfig: minor >= 29,
		RenewalManager:       minor >= 15,
		// Source: kubernetes/kubernetes#88052.
		RenewalReplacesCA: minor >= 18,
		// Source: CertificateBackdate in phases/certs/certlist.go and phases/certs/renewal/manager.go, v1.30 and v1.31.
		CertsStartAtCreation: minor >= 31,
		// Ended by kubernetes/kubernetes#106854; the patch releases are inferred from the date of its backports.
		KubeconfigNeedsCAKey: minor == 18 || minor == 19 || minor == 20 && patch < 14 || minor == 21 && patch < 8 ||
			minor == 22 && patch < 5 || minor == 23 && patch < 1,
		CertsReadClusterConfig: minor >= 17,
		// Source: kubernetes/kubernetes#94504.
		CertDatesOnlyWarn: minor >= 20,
		// Source: kubernetes/kubernetes#110709.
		CertDirOverridesConfig:      minor >= 25,
		ExpirationListsCAs:          minor >= 17,
		PreciseResidualTime:         minor >= 31,
		WrongKubeconfigURLOnlyWarns: minor >= 20,

		SwapOnlyWarns:            minor >= 23,
		WaitsForKubeletFirst:     minor >= 30,
		WaitsForAllComponents:    minor >= 33,
		JoinRefusesReadyNode:     minor >= 18,
		ResetKeepsLastEtcdMember: minor >= 19,
		// Source: kubernetes/kubernetes#110972.
		ResetAssumesEtcdDataDir: minor >= 26,
		// Source: kubernetes/kubernetes#134265; the patch release of v1.33 is inferred from the date of the backport.
		JoinChecksLocalAPIServer: minor > 34 || minor == 34 && patch >= 2 || minor == 33 && patch >= 6,
		// Source: cmd/kubeadm/app/util/apiclient/idempotency.go.
		RetriesAPIWrites: minor >= 30,
		// Source: UpdateOrCreateTokens in cmd/kubeadm/app/phases/bootstraptoken/node/token.go, v1.29 and v1.30.
		TokenWritesBackOff: minor <= 29,
		EtcdRetries: valueForMinor(minor, NoEtcdRetries,
			valueSinceMinor(17, EtcdRetriesWithBackoff),
			valueSinceMinor(30, EtcdRetriesAtFixedInterval)),
		LinearizableMemberList: minor >= 22,
		AwaitsLearnerStart:     minor >= 36,
		// Source: cmd/kubeadm/app/util/config/cluster.go in v1.21, which falls back to the ClusterStatus, v1.22, v1.29 and v1.30.
		MirrorPodTimeout:      valueForMinor(minor, 0, valueSinceMinor(22, 30*time.Second), valueSinceMinor(30, time.Minute)),
		MirrorPodTimeoutError: valueForMinor(minor, "timed out waiting for the condition", valueSinceMinor(30, "context deadline exceeded")),
		// Source: kubernetes/kubernetes#134319; the patch releases of v1.32 and v1.33 are inferred from the date of the backports.
		FetchesNodeWithoutAPIServer: minor > 34 || minor == 34 && patch >= 2 || minor == 33 && patch >= 6 || minor == 32 && patch >= 10,

		UpgradeTakesClusterConfig: minor <= 30,
		// Source: cmd/kubeadm/app/cmd/phases/upgrade/node/preflight.go.
		UpgradeNodePreflight:      minor >= 19,
		HealthCheckJob:            minor >= 25,
		HealthCheckJobMustSucceed: minor >= 30,
		// Source: kubernetes/kubernetes#124570.
		HealthCheckJobNeedsNode: minor > 30 || minor == 30 && patch > 0,
		// Raised by kubernetes/kubernetes#136273.
		HealthCheckJobTimeout:    valueForMinor(minor, 15*time.Second, valueSinceMinor(36, time.Minute)),
		HealthCheckJobToleration: valueForMinor(minor, LabelMaster, valueSinceMinor(26, LabelControlPlane)),
		// Source: cmd/kubeadm/app/phases/upgrade/compute.go.
		PlanChecksAllAPIServers:     minor >= 30,
		UpgradeRenewsCerts:          minor >= 15,
		UpgradeComparesEtcdManifest: minor >= 20,
		// Source: kubernetes/kubernetes#118069 and its backports.
		UpgradeParsesManifests: minor >= 28 || minor == 27 && patch >= 3 || minor == 26 && patch >= 6 || minor == 25 && patch >= 11 ||
			minor == 24 && patch >= 15,
		UpgradeRestartsEtcd:  minor >= 31,
		BacksUpKubeletConfig: minor >= 26,
		// Source: cmd/kubeadm/app/util/apiclient/wait.go in v1.29 and v1.30.
		TimeoutSaysContextDeadline: minor >= 30,
		// Source: WriteKubeletConfigFiles in cmd/kubeadm/app/phases/upgrade/postupgrade.go, v1.34.
		MovesCRIEndpoint: 34 <= minor && minor <= 36,
		// Source: cmd/kubeadm/app/cmd/phases/upgrade/postupgrade.go in v1.35 and v1.36.
		RemovesPauseImageFlag: minor == 35,
		RoleMigration: valueForMinor(minor, NoRoleMigration,
			valueSinceMinor(20, MigrationAddsLabel),
			valueSinceMinor(24, MigrationAddsTaint),
			valueSinceMinor(25, MigrationRemovesMasterTaint),
			valueSinceMinor(26, NoRoleMigration)),
		AddsLoadBalancerLabel: minor == 21,
		// Source: createSuperAdminKubeConfig in cmd/kubeadm/app/phases/upgrade/postupgrade.go, v1.29.
		UpgradeCreatesSuperAdmin: minor == 29,
		InstallsMissingAddons:    minor < 19,
		MigratesImageRegistry:    minor == 25, // kubernetes/kubernetes#110343
		SkipsDisabledAddons:      minor >= 32, // since v1.32.1 (kubernetes/kubernetes#129429)

		StackTraceHint:           minor >= 16,
		UniformErrorFormat:       minor >= 34,
		VersionErrorNamesKind:    minor >= 31,
		LongMigrateFileNames:     minor >= 34,
		ReuploadConfigHint:       minor >= 32,
		RenewalRestartHint:       minor >= 20,
		CAErrorCountsCerts:       minor >= 32,
		LogsVersionFallback:      minor >= 13,
		OldImagePullHint:         minor <= 30,
		SwapWarningNamesCgroupV2: minor >= 30,
		SaysStartingKubelet:      minor >= 17,
		KubeletCheckNamesURL:     minor >= 31,
		HyphenatedLogTags:        minor >= 14,
		CapitalizedMessages:      minor >= 15,
		CapitalizedRBACMessages:  minor >= 24,
		ReportsGetNodesRule:      minor >= 18,
		RoleLabelsMessage: valueForMinor(minor, OneRoleLabel,
			valueSinceMinor(20, TwoRoleLabels),
			valueSinceMinor(21, RoleLabelList)),
		SuccessSaysMaster:        minor <= 13,
		RootKubeconfigHint:       minor >= 20,
		JoinHintSaysNodes:        minor >= 34,
		DownloadCertsNamesFolder: minor >= 20,
		ResetWarningUsesKlog:     minor >= 24,
		// Source: enforceRequirements in cmd/kubeadm/app/cmd/upgrade/common.go.
		UpgradeConfigLogTag:         valueForMinor(minor, "upgrade/config", valueSinceMinor(30, "upgrade/init config")),
		EtcdBackupErrorQuotesOutput: minor >= 27,
		PrepullsByComponent:         minor <= 14,
		SaysMovingManifest:          minor >= 31,
		WarningNamesKubeDNS:         minor <= 20,
		PlanSaysUpToDate:            minor <= 18,
		PlanListsComponentConfigs:   minor >= 19,
		PlanUsesProgramNames:        minor >= 20,
		PlanSaysTarget:              minor >= 21,
		PlanListsNodes:              minor >= 31,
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

// KubeletStartOrder is the position of the kubelet-start phase among the phases of kubeadm init.
type KubeletStartOrder int

// Positions of the kubelet-start phase among the phases of kubeadm init.
const (
	KubeletBeforeCerts    KubeletStartOrder = iota // the kubelet starts right after the preflight checks
	KubeletAfterCerts                              // the kubelet starts after the certificates and kubeconfig files are written
	KubeletAfterManifests                          // the kubelet starts after the static pod manifests are written, etcd's first
)

// EtcdRetryPolicy determines how kubeadm retries a request to etcd.
type EtcdRetryPolicy int

// Retry policies for requests to etcd.
const (
	NoEtcdRetries              EtcdRetryPolicy = iota // a request is tried once
	EtcdRetriesWithBackoff                            // a limited number of attempts, with growing delays
	EtcdRetriesAtFixedInterval                        // a request is retried every 500ms for two minutes
)

// RoleMigrationStep is a step in renaming the role of control plane Nodes from "master" to "control-plane".
type RoleMigrationStep int

// The steps of the migration, in order.
const (
	NoRoleMigration             RoleMigrationStep = iota // the Nodes are left alone
	MigrationAddsLabel                                   // Nodes with the master label get the control-plane label
	MigrationAddsTaint                                   // the master label is removed, and the control-plane taint added
	MigrationRemovesMasterTaint                          // only the control-plane taint remains
)

// RoleLabelsFormat is the format in which kubeadm's output lists the role labels of a control plane Node.
type RoleLabelsFormat int

// Formats of the role labels in the mark-control-plane message.
const (
	OneRoleLabel  RoleLabelsFormat = iota // the message says: the label "a"
	TwoRoleLabels                         // the message says: the labels "a" and "b (deprecated)"
	RoleLabelList                         // the message says: the labels: [a b]
)

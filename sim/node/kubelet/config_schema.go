package kubelet

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"ksim/sim/api"
	"ksim/sim/api/quantity"
	"ksim/sim/controlplane"
	"ksim/sim/node/kubelet/configfile/v1beta1"
)

// Models the defaults and the validation of the kubelet's settings (pkg/kubelet/apis/config/v1beta1/defaults.go,
// pkg/kubelet/apis/config/validation, cmd/kubelet/app/options, v1.36). Leaves out: rules that depend on feature gates,
// and the other defaults that a kubelet without --config has.

type settings = controlplane.Settings

var configSchema = &controlplane.ConfigSchema{
	Program: "kubelet",
	// The fields that config.readFile reads. Every other field gives a notice if it is changed.
	ModeledFields: strings.Fields(`
		staticPodPath authentication.x509.clientCAFile registerWithTaints registerNode containerRuntimeEndpoint imageServiceEndpoint
		maxPods kubeAPIQPS kubeAPIBurst eventRecordQPS eventBurst nodeLeaseDurationSeconds crashLoopBackOff.maxContainerRestartPeriod
		nodeStatusUpdateFrequency nodeStatusReportFrequency syncFrequency fileCheckFrequency
		shutdownGracePeriod shutdownGracePeriodCriticalPods failSwapOn kubeReserved systemReserved
		evictionHard evictionSoft evictionSoftGracePeriod evictionMinimumReclaim evictionPressureTransitionPeriod
		evictionMaxPodGracePeriod mergeDefaultEvictionSettings tlsCertFile tlsPrivateKeyFile serverTLSBootstrap clusterDNS`),
	Defaults: parseKeyValueWords(`
		address=0.0.0.0 port=10250 enableServer=true healthzBindAddress=127.0.0.1 healthzPort=10248 enableDebuggingHandlers=true
		authentication.webhook.enabled=true authentication.webhook.cacheTTL=2m0s authorization.mode=Webhook
		authorization.webhook.cacheAuthorizedTTL=5m0s authorization.webhook.cacheUnauthorizedTTL=30s
		httpCheckFrequency=20s registryPullQPS=5 registryBurst=10 oomScoreAdj=-999 streamingConnectionIdleTimeout=4h0m0s
		imageMinimumGCAge=2m0s imageGCHighThresholdPercent=85 imageGCLowThresholdPercent=80 volumeStatsAggPeriod=1m0s
		cgroupsPerQOS=true cgroupDriver=cgroupfs cpuManagerPolicy=none cpuManagerReconcilePeriod=10s memoryManagerPolicy=None
		topologyManagerPolicy=none topologyManagerScope=container runtimeRequestTimeout=2m0s hairpinMode=promiscuous-bridge
		podPidsLimit=-1 resolvConf=/etc/resolv.conf cpuCFSQuota=true cpuCFSQuotaPeriod=100ms nodeStatusMaxImages=50 maxOpenFiles=1000000
		contentType=application/vnd.kubernetes.protobuf serializeImagePulls=true evictionPressureTransitionPeriod=5m0s
		evictionHard=imagefs.available=15%,imagefs.inodesFree=5%,memory.available=100Mi,nodefs.available=10%,nodefs.inodesFree=5%
		enableControllerAttachDetach=true makeIPTablesUtilChains=true iptablesMasqueradeBit=14 iptablesDropBit=15 failSwapOn=true
		containerLogMaxSize=10Mi containerLogMaxFiles=5 containerLogMaxWorkers=1 containerLogMonitorInterval=10s
		configMapAndSecretChangeDetectionStrategy=Watch enforceNodeAllocatable=pods podLogsDir=/var/log/pods
		volumePluginDir=/usr/libexec/kubernetes/kubelet-plugins/volume/exec/ logging.format=text logging.flushFrequency=5s
		enableSystemLogHandler=true enableProfilingHandler=true enableDebugFlagsHandler=true failCgroupV1=true
		memoryThrottlingFactor=0.9 memoryReservationPolicy=None localStorageCapacityIsolation=true memorySwap.swapBehavior=NoSwap
		imagePullCredentialsVerificationPolicy=NeverVerifyPreloadedImages containerRuntimeEndpoint=unix:///run/containerd/containerd.sock`),
	// Values that are accepted without a notice: kubeadm's settings, and the modeled values of enforceNodeAllocatable.
	Assumed: map[string][]string{
		"enforceNodeAllocatable": {"pods", "none", ""},
		"cgroupDriver":           {"systemd"},
		"clusterDomain":          {"cluster.local"},
		"rotateCertificates":     {"true"},
		"resolvConf":             {"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"},
	},
	FieldByFlag: parseKeyValueWords(`
		address=address port=port read-only-port=readOnlyPort enable-server=enableServer healthz-port=healthzPort
		healthz-bind-address=healthzBindAddress enable-debugging-handlers=enableDebuggingHandlers
		anonymous-auth=authentication.anonymous.enabled authentication-token-webhook=authentication.webhook.enabled
		authorization-mode=authorization.mode tls-cipher-suites=tlsCipherSuites tls-min-version=tlsMinVersion
		tls-cert-file=tlsCertFile tls-private-key-file=tlsPrivateKeyFile
		rotate-certificates=rotateCertificates rotate-server-certificates=serverTLSBootstrap manifest-url=staticPodURL
		registry-qps=registryPullQPS registry-burst=registryBurst event-qps=eventRecordQPS event-burst=eventBurst
		kube-api-qps=kubeAPIQPS kube-api-burst=kubeAPIBurst oom-score-adj=oomScoreAdj cluster-domain=clusterDomain cluster-dns=clusterDNS
		resolv-conf=resolvConf minimum-image-ttl-duration=imageMinimumGCAge image-gc-high-threshold=imageGCHighThresholdPercent
		image-gc-low-threshold=imageGCLowThresholdPercent system-cgroups=systemCgroups cgroup-root=cgroupRoot
		cgroup-driver=cgroupDriver cgroups-per-qos=cgroupsPerQOS cpu-manager-policy=cpuManagerPolicy
		memory-manager-policy=memoryManagerPolicy topology-manager-policy=topologyManagerPolicy topology-manager-scope=topologyManagerScope
		hairpin-mode=hairpinMode max-pods=maxPods pods-per-core=podsPerCore pod-cidr=podCIDR pod-max-pids=podPidsLimit runonce=runOnce
		container-log-max-size=containerLogMaxSize container-log-max-files=containerLogMaxFiles node-status-max-images=nodeStatusMaxImages
		max-open-files=maxOpenFiles serialize-image-pulls=serializeImagePulls fail-swap-on=failSwapOn fail-cgroupv1=failCgroupV1
		protect-kernel-defaults=protectKernelDefaults reserved-cpus=reservedSystemCPUs system-reserved=systemReserved
		kube-reserved=kubeReserved enforce-node-allocatable=enforceNodeAllocatable system-reserved-cgroup=systemReservedCgroup
		kube-reserved-cgroup=kubeReservedCgroup provider-id=providerID logging-format=logging.format
		enable-controller-attach-detach=enableControllerAttachDetach container-runtime-endpoint=containerRuntimeEndpoint`),
	Rules: configRules,
}

// parseKeyValueWords parses words of the form KEY=VALUE.
func parseKeyValueWords(text string) map[string]string {
	all := map[string]string{}
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		all[key] = value
	}
	return all
}

const invalidConfigPrefix = "invalid configuration: "

func nonNegativeRule(field, flag string) controlplane.Rule {
	return controlplane.RequireBetween(field, "0", "", invalidConfigPrefix+field+" (--"+flag+") {} must not be a negative number")
}

func rangeRule(field, flag, low, high string) controlplane.Rule {
	return controlplane.RequireBetween(field, low, high,
		invalidConfigPrefix+field+" (--"+flag+") {} must be between "+low+" and "+high+", inclusive")
}

func zeroOrAtLeastSecondRule(field string) controlplane.Rule {
	return controlplane.RejectIf(field, invalidConfigPrefix+field+" {} must be either zero or otherwise >= 1 sec", func(s settings) bool {
		return s.Number(field).Sign() != 0 && controlplane.RequireBetween(field, "1s", "", "").Check(s) != nil
	})
}

func cgroupRequiredRule(enforcement, field string) controlplane.Rule {
	return controlplane.RejectIf("enforceNodeAllocatable", fmt.Sprintf(invalidConfigPrefix+"%s (--%s-cgroup) must be specified when %[2]q or "+
		`"%[2]s-compressible" included in enforceNodeAllocatable (--enforce-node-allocatable)`, field, enforcement),
		func(s settings) bool {
			return strings.Contains(s("enforceNodeAllocatable"), enforcement) && s(field) == ""
		})
}

var configRules = []controlplane.Rule{
	controlplane.RequireBetween("nodeLeaseDurationSeconds", "1", "", invalidConfigPrefix+"nodeLeaseDurationSeconds must be greater than 0"),
	controlplane.RejectIf("systemCgroups", invalidConfigPrefix+"systemCgroups (--system-cgroups) was specified and cgroupRoot (--cgroup-root) "+
		"was not specified", func(s settings) bool { return s("systemCgroups") != "" && s("cgroupRoot") == "" }),
	nonNegativeRule("eventBurst", "event-burst"),
	nonNegativeRule("eventRecordQPS", "event-qps"),
	rangeRule("healthzPort", "healthz-port", "0", "65535"),
	rangeRule("imageGCHighThresholdPercent", "image-gc-high-threshold", "0", "100"),
	rangeRule("imageGCLowThresholdPercent", "image-gc-low-threshold", "0", "100"),
	{Names: []string{"imageGCLowThresholdPercent", "imageGCHighThresholdPercent"}, Check: func(s settings) error {
		const low, high = "imageGCLowThresholdPercent", "imageGCHighThresholdPercent"
		if s.Less(low, high) {
			return nil
		}
		return fmt.Errorf(invalidConfigPrefix+"%s (--image-gc-low-threshold) %s must be less than %s (--image-gc-high-threshold) %s",
			low, s(low), high, s(high))
	}},
	controlplane.RequireBetween("imageMinimumGCAge", "0", "", invalidConfigPrefix+"imageMinimumGCAge {} must not be negative"),
	controlplane.RequireBetween("imageMaximumGCAge", "0", "", invalidConfigPrefix+"imageMaximumGCAge {} must not be negative"),
	rangeRule("iptablesDropBit", "iptables-drop-bit", "0", "31"),
	rangeRule("iptablesMasqueradeBit", "iptables-masquerade-bit", "0", "31"),
	nonNegativeRule("kubeAPIBurst", "kube-api-burst"),
	nonNegativeRule("kubeAPIQPS", "kube-api-qps"),
	controlplane.RequireBetween("nodeStatusMaxImages", "-1", "",
		invalidConfigPrefix+"nodeStatusMaxImages (--node-status-max-images) {} must be -1 or greater"),
	nonNegativeRule("maxOpenFiles", "max-open-files"),
	nonNegativeRule("maxPods", "max-pods"),
	rangeRule("oomScoreAdj", "oom-score-adj", "-1000", "1000"),
	nonNegativeRule("podsPerCore", "pods-per-core"),
	rangeRule("port", "port", "1", "65535"),
	rangeRule("readOnlyPort", "read-only-port", "0", "65535"),
	nonNegativeRule("registryBurst", "registry-burst"),
	nonNegativeRule("registryPullQPS", "registry-qps"),
	controlplane.RequireBetween("maxParallelImagePulls", "1", "", invalidConfigPrefix+"maxParallelImagePulls {} must be a positive number"),
	controlplane.RequireOneOf("topologyManagerPolicy", "none best-effort restricted single-numa-node", invalidConfigPrefix+"topologyManagerPolicy "+
		`(--topology-manager-policy) "{}" must be one of: ["none" "best-effort" "restricted" "single-numa-node"]`),
	controlplane.RequireOneOf("topologyManagerScope", "container pod",
		invalidConfigPrefix+`topologyManagerScope (--topology-manager-scope) "{}" must be one of: "container", or "pod"`),
	controlplane.RejectIf("shutdownGracePeriodCriticalPods", invalidConfigPrefix+"shutdownGracePeriodCriticalPods {} must be <= shutdownGracePeriod",
		func(s settings) bool { return s.Less("shutdownGracePeriod", "shutdownGracePeriodCriticalPods") }),
	zeroOrAtLeastSecondRule("shutdownGracePeriod"),
	zeroOrAtLeastSecondRule("shutdownGracePeriodCriticalPods"),
	controlplane.RejectIf("shutdownGracePeriodByPodPriority", invalidConfigPrefix+"Cannot specify both shutdownGracePeriodByPodPriority and "+
		"shutdownGracePeriod at the same time", func(s settings) bool { return s("shutdownGracePeriod") != "" }),
	controlplane.RequireOneOf("memorySwap.swapBehavior", "LimitedSwap NoSwap",
		invalidConfigPrefix+`memorySwap.swapBehavior "{}" must be one of: "", "LimitedSwap" or "NoSwap"`),
	controlplane.RequireBetween("crashLoopBackOff.maxContainerRestartPeriod", "1s", "300s",
		invalidConfigPrefix+"CrashLoopBackOff.MaxContainerRestartPeriod (got: {}) must be set between 1s and 300s"),
	controlplane.RequireOneOf("enforceNodeAllocatable", "pods system-reserved system-reserved-compressible kube-reserved "+
		"kube-reserved-compressible none", invalidConfigPrefix+`option "{}" specified for enforceNodeAllocatable (--enforce-node-allocatable). `+
		`Valid options are "pods", "system-reserved", "system-reserved-compressible", "kube-reserved", "kube-reserved-compressible" or "none"`),
	cgroupRequiredRule("system-reserved", "systemReservedCgroup"),
	cgroupRequiredRule("kube-reserved", "kubeReservedCgroup"),
	controlplane.RequireOneOf("hairpinMode", "none hairpin-veth promiscuous-bridge", invalidConfigPrefix+`option "{}" specified for hairpinMode `+
		`(--hairpin-mode). Valid options are "none", "hairpin-veth" or "promiscuous-bridge"`),
	controlplane.RequireEach("reservedSystemCPUs", invalidConfigPrefix+"unable to parse reservedSystemCPUs (--reserved-cpus) {}", isCPURange),
	controlplane.RejectIf("containerRuntimeEndpoint", invalidConfigPrefix+"the containerRuntimeEndpoint was not specified or empty",
		func(s settings) bool { return s("containerRuntimeEndpoint") == "" }),
	controlplane.RequireBetween("containerLogMaxWorkers", "1", "", invalidConfigPrefix+"containerLogMaxWorkers must be greater than or equal to 1"),
	controlplane.RequireBetween("containerLogMonitorInterval", "3s", "",
		invalidConfigPrefix+"containerLogMonitorInterval must be a positive time duration greater than or equal to 3s"),
	controlplane.RequireBetween("containerLogMaxFiles", "2", "", invalidConfigPrefix+"containerLogMaxFiles must be greater than 1"),
	controlplane.RequireEach("podLogsDir", invalidConfigPrefix+`pod logs path "{}" must be absolute path`, path.IsAbs),
	controlplane.RequireOneOf("logging.format", "text json", `logging.format: Invalid value: "{}": Unsupported log format`),
}

// startupRules are checked later than configRules, by the parts of the kubelet that use the settings.
var startupRules = []controlplane.Rule{
	controlplane.RequireOneOf("authorization.mode", "AlwaysAllow Webhook", "unknown authorization mode {}"),
	controlplane.RequireOneOf("cpuManagerPolicy", "none static", `unknown policy: "{}"`),
	controlplane.RequireOneOf("memoryManagerPolicy", "None Static", `unknown policy: "{}"`),
	controlplane.RequireOneOf("configMapAndSecretChangeDetectionStrategy", "Get Cache Watch",
		"failed to create kubelet: unknown configmap and secret manager mode: {}"),
	controlplane.RequireEach("containerLogMaxSize",
		`failed to create kubelet: failed to initialize container log manager: failed to parse container log max size "{}"`,
		func(size string) bool {
			_, err := quantity.Parse(size)
			return err == nil
		}),
}

var isCPURange = regexp.MustCompile(`^\s*\d+(-\d+)?\s*$`).MatchString

// addFlagChecks attaches the configuration schema to the flags. For flags without a configuration field, it declares the values
// that ksim models; other values produce a notice.
func addFlagChecks(f *controlplane.Flags) {
	f.UseSchema(configSchema)
	// The values that kubeadm writes.
	f.AssumeValues("network-plugin", "", "cni")
	// With containerd, this flag only protects the image from garbage collection.
	f.RestrictModeledValues("pod-infra-container-image", func(image string) bool { return strings.Contains(image, "/pause:") })
}

// validate rejects the same settings as the real kubelet, and finds those that have no effect.
func (c *config) validate(flags *controlplane.Flags, minor int) error {
	merged := configSchema.NewConfig(cmp.Or(c.file, &v1beta1.KubeletConfiguration{}))
	merged.ApplyFlags(flags)
	if err := cmp.Or(flags.Validate(), merged.CheckGates(minor)); err != nil {
		return fmt.Errorf("failed to set feature gates from initial flags-based config: %w", err)
	}
	if err := merged.Validate(); err != nil {
		return fmt.Errorf("failed to validate kubelet configuration, error: %w", err)
	}
	if err := merged.Check(controlplane.TLSRules("tlsMinVersion", "tlsCipherSuites")); err != nil {
		return fmt.Errorf("failed to construct kubelet dependencies: %w", err)
	}
	if err := merged.Check(startupRules); err != nil {
		return fmt.Errorf("failed to run Kubelet: %w", err)
	}
	const enforced = "enforceNodeAllocatable"
	isEmptyList := !merged.IsSet(enforced) && c.file != nil && c.file.EnforceNodeAllocatable != nil
	c.resources.enforcesAllocatableOnPods = !isEmptyList && strings.Contains(merged.Value(enforced), "pods")
	c.unmodeled = merged.Unmodeled(flags)
	if c.kubeconfig == "" { // a standalone kubelet has neither certificates to rotate nor a cluster DNS
		c.unmodeled = slices.DeleteFunc(c.unmodeled, func(u controlplane.UnmodeledSetting) bool { return u.OmittedByUser })
	}
	return nil
}

// checkLabels validates --node-labels (ValidateKubeletFlags).
func (c *config) checkLabels(release *api.Release) error {
	var reserved []string
	for _, key := range slices.Sorted(maps.Keys(c.labels)) {
		if !api.KubeletMaySetLabel(key) {
			reserved = append(reserved, key)
		}
		if errs := validation.IsQualifiedName(key); len(errs) > 0 {
			return fmt.Errorf("failed to validate kubelet flags: invalid node labels: '%s' - %s", key, strings.Join(errs, ", "))
		}
		if errs := validation.IsValidLabelValue(c.labels[key]); len(errs) > 0 {
			return fmt.Errorf("failed to validate kubelet flags: invalid node labels: '%s' - %s", c.labels[key], strings.Join(errs, ", "))
		}
	}
	if len(reserved) > 0 && release.RefusesReservedNodeLabels {
		return fmt.Errorf("failed to validate kubelet flags: unknown 'kubernetes.io' or 'k8s.io' labels specified with --node-labels: %v\n"+
			"--node-labels in the 'kubernetes.io' namespace must begin with an allowed prefix (%s) or be in the specifically allowed set (%s)",
			reserved, strings.Join(api.KubeletLabelDomains, ", "), strings.Join(api.KubeletLabels, ", "))
	}
	return nil
}

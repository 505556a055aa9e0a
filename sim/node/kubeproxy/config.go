package kubeproxy

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/kubelet/configfile/v1beta1"
)

// Models kube-proxy's flags and configuration file (cmd/kube-proxy/app/options.go, kube-proxy/config/v1alpha1,
// pkg/proxy/apis/config/validation, v1.36). In a pod, the file and the kubeconfig come from its volumes, and kube-proxy
// authenticates as its ServiceAccount. Leaves out: reloading the file at run time.

// serviceAccountUser is the user that the pods of kubeadm's kube-proxy DaemonSet authenticate as.
const serviceAccountUser = "system:serviceaccount:kube-system:kube-proxy"

// effectiveConfig holds the effective values from the flags and the configuration file.
type effectiveConfig struct {
	kubeconfig    string
	minSyncPeriod time.Duration
}

// configFile is a KubeProxyConfiguration file.
type configFile struct {
	metav1.TypeMeta             `json:",inline"`
	FeatureGates                map[string]bool               `json:"featureGates"`
	ClientConnection            controlplane.ClientConnection `json:"clientConnection"`
	Logging                     v1beta1.LoggingConfiguration  `json:"logging"`
	HostnameOverride            string                        `json:"hostnameOverride"`
	BindAddress                 string                        `json:"bindAddress"`
	HealthzBindAddress          string                        `json:"healthzBindAddress"`
	MetricsBindAddress          string                        `json:"metricsBindAddress"`
	BindAddressHardFail         bool                          `json:"bindAddressHardFail"`
	EnableProfiling             bool                          `json:"enableProfiling"`
	ShowHiddenMetricsForVersion string                        `json:"showHiddenMetricsForVersion"`
	Mode                        string                        `json:"mode"`
	IPTables                    tablesConfig                  `json:"iptables"`
	NFTables                    tablesConfig                  `json:"nftables"`
	IPVS                        struct {
		SyncPeriod    metav1.Duration `json:"syncPeriod"`
		MinSyncPeriod metav1.Duration `json:"minSyncPeriod"`
		Scheduler     string          `json:"scheduler"`
		ExcludeCIDRs  []string        `json:"excludeCIDRs"`
		StrictARP     bool            `json:"strictARP"`
		TCPTimeout    metav1.Duration `json:"tcpTimeout"`
		TCPFinTimeout metav1.Duration `json:"tcpFinTimeout"`
		UDPTimeout    metav1.Duration `json:"udpTimeout"`
	} `json:"ipvs"`
	Winkernel struct {
		NetworkName           string `json:"networkName"`
		SourceVip             string `json:"sourceVip"`
		EnableDSR             bool   `json:"enableDSR"`
		RootHnsEndpointName   string `json:"rootHnsEndpointName"`
		ForwardHealthCheckVip bool   `json:"forwardHealthCheckVip"`
	} `json:"winkernel"`
	DetectLocalMode string `json:"detectLocalMode"`
	DetectLocal     struct {
		BridgeInterface     string `json:"bridgeInterface"`
		InterfaceNamePrefix string `json:"interfaceNamePrefix"`
	} `json:"detectLocal"`
	ClusterCIDR       string   `json:"clusterCIDR"`
	NodePortAddresses []string `json:"nodePortAddresses"`
	OOMScoreAdj       *int32   `json:"oomScoreAdj"`
	Conntrack         struct {
		MaxPerCore            *int32           `json:"maxPerCore"`
		Min                   *int32           `json:"min"`
		TCPEstablishedTimeout *metav1.Duration `json:"tcpEstablishedTimeout"`
		TCPCloseWaitTimeout   *metav1.Duration `json:"tcpCloseWaitTimeout"`
		TCPBeLiberal          bool             `json:"tcpBeLiberal"`
		UDPTimeout            metav1.Duration  `json:"udpTimeout"`
		UDPStreamTimeout      metav1.Duration  `json:"udpStreamTimeout"`
	} `json:"conntrack"`
	ConfigSyncPeriod    metav1.Duration `json:"configSyncPeriod"`
	PortRange           string          `json:"portRange"`
	WindowsRunAsService bool            `json:"windowsRunAsService"`
}

// tablesConfig holds the settings of the modes iptables and nftables.
type tablesConfig struct {
	MasqueradeBit      *int32          `json:"masqueradeBit"`
	MasqueradeAll      bool            `json:"masqueradeAll"`
	LocalhostNodePorts *bool           `json:"localhostNodePorts"`
	SyncPeriod         metav1.Duration `json:"syncPeriod"`
	MinSyncPeriod      metav1.Duration `json:"minSyncPeriod"`
}

const errorFieldPathPrefix = "KubeProxyConfiguration."

func nonNegativeRule(field, path string) controlplane.Rule {
	return controlplane.RequireBetween(field, "0", "", errorFieldPathPrefix+path+": Invalid value: {}: must be greater than or equal to 0")
}

func isIPAddress(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil
}

func hostPortRule(field, path string) controlplane.Rule {
	return controlplane.RequireEach(field, errorFieldPathPrefix+path+`: Invalid value: "{}": must be IP:port`, func(text string) bool {
		_, err := netip.ParseAddrPort(text)
		return err == nil || isIPAddress(text)
	})
}

var configSchema = &controlplane.ConfigSchema{
	Program:       "kube-proxy",
	ModeledFields: []string{"clientConnection.kubeconfig", "iptables.minSyncPeriod", "hostnameOverride"},
	Defaults: map[string]string{
		"bindAddress": "0.0.0.0", "healthzBindAddress": "0.0.0.0:10256", "metricsBindAddress": "127.0.0.1:10249", "oomScoreAdj": "-999",
		"clientConnection.contentType": "application/vnd.kubernetes.protobuf", "clientConnection.qps": "5", "clientConnection.burst": "10",
		"configSyncPeriod": "15m0s", "conntrack.maxPerCore": "32768", "conntrack.min": "131072", "conntrack.tcpCloseWaitTimeout": "1h0m0s",
		"conntrack.tcpEstablishedTimeout": "24h0m0s", "iptables.localhostNodePorts": "true", "iptables.masqueradeBit": "14",
		"iptables.syncPeriod": "30s", "iptables.minSyncPeriod": "1s", "ipvs.syncPeriod": "30s", "ipvs.minSyncPeriod": "1s",
		"nftables.masqueradeBit": "14", "nftables.syncPeriod": "30s", "nftables.minSyncPeriod": "1s", "logging.format": "text",
		"logging.flushFrequency": "5s", "mode": "iptables", "detectLocalMode": "ClusterCIDR",
	},
	Assumed: map[string][]string{"clusterCIDR": {"", controlplane.PodNetworkCIDR}},
	FieldByFlag: map[string]string{
		"bind-address": "bindAddress", "cluster-cidr": "clusterCIDR", "config-sync-period": "configSyncPeriod",
		"conntrack-max-per-core": "conntrack.maxPerCore", "conntrack-min": "conntrack.min", "detect-local-mode": "detectLocalMode",
		"healthz-bind-address": "healthzBindAddress", "metrics-bind-address": "metricsBindAddress", "logging-format": "logging.format",
		"iptables-masquerade-bit": "iptables.masqueradeBit", "iptables-min-sync-period": "iptables.minSyncPeriod",
		"iptables-sync-period": "iptables.syncPeriod", "kube-api-burst": "clientConnection.burst", "masquerade-all": "iptables.masqueradeAll",
		"nodeport-addresses": "nodePortAddresses", "oom-score-adj": "oomScoreAdj", "proxy-mode": "mode",
	},
	Rules: []controlplane.Rule{
		controlplane.RequireOneOf("mode", "iptables ipvs nftables",
			errorFieldPathPrefix+`Mode.ProxyMode: Invalid value: "{}": must be iptables, ipvs, `+
				"nftables or blank (blank means the best-available proxy [currently iptables])"),
		controlplane.RequireOneOf("detectLocalMode", "ClusterCIDR NodeCIDR BridgeInterface InterfaceNamePrefix",
			errorFieldPathPrefix+"DetectLocalMode: "+
				`Unsupported value: "{}": supported values: "ClusterCIDR", "NodeCIDR", "BridgeInterface", "InterfaceNamePrefix", ""`),
		controlplane.RequireOneOf("logging.format", "text json", errorFieldPathPrefix+`logging.format: Invalid value: "{}": Unsupported log format`),
		controlplane.RequireEach("bindAddress", errorFieldPathPrefix+`BindAddress: Invalid value: "{}": not a valid textual representation of an IP address`,
			isIPAddress),
		hostPortRule("healthzBindAddress", "HealthzBindAddress"),
		hostPortRule("metricsBindAddress", "MetricsBindAddress"),
		controlplane.RequireEach("clusterCIDR", errorFieldPathPrefix+`DetectLocalConfiguration.ClusterCIDRs[0]: Invalid value: "{}": must be a valid `+
			"CIDR block (e.g. 10.100.0.0/16 or fde4:8dba:82e1::/48)", isCIDR),
		controlplane.RequireEach("nodePortAddresses", errorFieldPathPrefix+`NodePortAddresses: Invalid value: "{}": must be a valid CIDR`,
			func(text string) bool { return text == "primary" || isCIDR(text) }),
		controlplane.RequireBetween("configSyncPeriod", "1ns", "",
			errorFieldPathPrefix+`ConfigSyncPeriod: Invalid value: "{}": must be greater than 0`),
		controlplane.RequireBetween("iptables.syncPeriod", "1ns", "", errorFieldPathPrefix+`SyncPeriod: Invalid value: "{}": must be greater than 0`),
		controlplane.RejectIf("iptables.minSyncPeriod iptables.syncPeriod", errorFieldPathPrefix+`SyncPeriod: Invalid value: "{}": must be greater `+
			"than or equal to "+errorFieldPathPrefix+"MinSyncPeriod",
			func(s controlplane.Settings) bool { return s.Less("iptables.syncPeriod", "iptables.minSyncPeriod") }),
		controlplane.RequireBetween("iptables.masqueradeBit", "0", "31",
			errorFieldPathPrefix+"KubeProxyIPTablesConfiguration.MasqueradeBit: Invalid value: {}: must be within the range [0, 31]"),
		controlplane.RequireBetween("oomScoreAdj", "-1000", "1000",
			errorFieldPathPrefix+"Linux.OOMScoreAdj: Invalid value: {}: must be within the range [-1000, 1000]"),
		nonNegativeRule("iptables.minSyncPeriod", "MinSyncPeriod"),
		nonNegativeRule("conntrack.maxPerCore", "Linux.Conntrack.MaxPerCore"),
		nonNegativeRule("conntrack.min", "Linux.Conntrack.Min"),
		nonNegativeRule("clientConnection.burst", "ClientConnection.Burst"),
	},
}

func isCIDR(text string) bool {
	_, err := netip.ParsePrefix(text)
	return err == nil
}

// FlagSet declares kube-proxy's flags in a minor release.
func FlagSet(minor int) *controlplane.Flags {
	f := controlplane.NewFlags("kube-proxy", minor)
	f.String("kubeconfig", "", "")
	f.String("config", "", "")
	f.String("hostname-override", "", "")
	f.Duration("iptables-min-sync-period", 0, "")
	f.UseSchema(configSchema)
	return f
}

// loadConfigOrExit returns the settings from the flags, or from the configuration file if there is one. The process exits
// if they are invalid.
func loadConfigOrExit(p *hardware.Process, argv []string, release *api.Release) (s effectiveConfig, ok bool) {
	flags := FlagSet(release.Minor)
	if !flags.ParseQuietlyOrExit(p, argv) {
		return s, false
	}
	file := &configFile{}
	if path := flags.Value("config"); path != "" {
		var err error
		if file, err = readConfigFile(p, path); err != nil {
			p.Exit(1, "failed complete: "+err.Error())
			return s, false
		}
	}
	config := configSchema.NewConfig(file)
	s = effectiveConfig{kubeconfig: file.ClientConnection.Kubeconfig, minSyncPeriod: release.ProxyMinSyncPeriod}
	if flags.Value("config") == "" { // as upstream, the flags are ignored if there is a file
		config.ApplyFlags(flags)
		s.kubeconfig = flags.Value("kubeconfig")
	}
	if err := config.CheckGates(release.Minor); err != nil {
		p.Exit(1, "failed complete: "+err.Error())
		return s, false
	}
	if err := config.Validate(); err != nil {
		p.Exit(1, "failed validate: "+err.Error())
		return s, false
	}
	if config.IsSet("iptables.minSyncPeriod") {
		s.minSyncPeriod, _ = time.ParseDuration(config.Value("iptables.minSyncPeriod")) // cannot fail: the value was formatted from a duration
	}
	controlplane.ReportUnmodeled(p, config.Unmodeled(flags))
	if name := cmp.Or(flags.Value("hostname-override"), file.HostnameOverride); !slices.Contains([]string{"", p.Machine().Name}, name) {
		p.ReportUnmodeled("kube-proxy --hostname-override has no effect", "on a real cluster it names the Node whose pods count as local")
	}
	return s, true
}

// configFileKey is the kernel memo key of a decoded file. All pods of the DaemonSet have the same file.
type configFileKey struct{ text string }

type decodedConfigFile struct {
	file           configFile
	strictErr, err error
}

// readConfigFile decodes a configuration file. Unknown fields are only logged. The caller must not modify the result.
func readConfigFile(p *hardware.Process, path string) (*configFile, error) {
	text, err := p.ReadFile(path)
	if err != nil {
		return nil, err
	}
	d := p.Kernel().Singleton(configFileKey{string(text)}, func() any {
		d := &decodedConfigFile{}
		d.strictErr, d.err = controlplane.DecodeConfig(text, "KubeProxyConfiguration", &d.file)
		if d.err == nil && d.file.APIVersion != "kubeproxy.config.k8s.io/v1alpha1" {
			d.err = fmt.Errorf("no kind %q is registered for version %q", d.file.Kind, d.file.APIVersion)
		}
		return d
	}).(*decodedConfigFile)
	if d.err != nil {
		return nil, fmt.Errorf("failed to decode: %w", d.err)
	}
	if d.strictErr != nil {
		controlplane.LogError(p, "Using lenient decoding as strict decoding failed", d.strictErr)
	}
	return &d.file, nil
}

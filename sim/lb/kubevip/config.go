package kubevip

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

const (
	// ProgramName is the name of the kube-vip program, image and pod.
	ProgramName = "kube-vip"
	// KubeconfigPath is the file from which kube-vip reads its credentials.
	KubeconfigPath = "/etc/kubernetes/admin.conf"

	containerImage = "ghcr.io/kube-vip/kube-vip:v1.2.3"
	// clientGoRelease is the Kubernetes release of the client-go that this kube-vip version is built with (see its
	// go.mod).
	clientGoRelease = "v1.36"
	// requestTimeout is the timeout for each API request (pkg/k8s/client.go).
	requestTimeout = 10 * time.Second
	// localAPIHost is the host name that the manifest's hostAliases map to 127.0.0.1.
	localAPIHost = "kubernetes"
)

// Config holds the settings from the environment variables of kube-vip's container.
type Config struct {
	VirtualIP           string
	Port                int
	Election            controlplane.LeaderElectionConfig
	EnableLoadBalancing bool // lb_enable: balance connections across the API servers

	ipvsForwardingMethod  string // lb_fwdmethod: the IPVS forwarding method
	apiServerOverride     string // kubernetes_addr: overrides the API server address
	gratuitousARPInterval time.Duration
	healthCheckInterval   time.Duration
}

// DefaultConfig returns kube-vip's own defaults (cmd/kube-vip.go, pkg/kubevip/config_environment.go).
func DefaultConfig() *Config {
	release, err := api.ParseRelease(clientGoRelease)
	sim.Assert(err == nil, "kube-vip's client-go: %v", err)
	c := &Config{Port: 6443, Election: controlplane.DefaultLeaderElection("plndr-cp-lock", release), ipvsForwardingMethod: "local",
		gratuitousARPInterval: 3 * time.Second, healthCheckInterval: 5 * time.Second}
	c.Election.ReleaseOnCancel = true
	c.Election.RequestTimeout = requestTimeout
	c.Election.NoEvents = true
	return c
}

// Manifest returns the static pod that "kube-vip manifest pod --controlplane --arp --leaderElection" generates.
func (c *Config) Manifest() []byte {
	seconds := func(d time.Duration) string { return strconv.Itoa(int(d / time.Second)) }
	port := strconv.Itoa(c.Port)
	env := []corev1.EnvVar{{Name: "vip_arp", Value: "true"}, {Name: "port", Value: port},
		{Name: "vip_nodename", ValueFrom: &corev1.EnvVarSource{
			FieldRef: &corev1.ObjectFieldSelector{FieldPath: "spec.nodeName"}}},
		{Name: "vip_interface", Value: "eth0"}, {Name: "vip_subnet", Value: "32"}, {Name: "cp_enable", Value: "true"},
		{Name: "cp_namespace", Value: c.Election.Namespace}, {Name: "vip_leaderelection", Value: "true"},
		{Name: "vip_leasename", Value: c.Election.Name},
		{Name: "vip_leaseduration", Value: seconds(c.Election.LeaseDuration)},
		{Name: "vip_renewdeadline", Value: seconds(c.Election.RenewDeadline)},
		{Name: "vip_retryperiod", Value: seconds(c.Election.RetryPeriod)}, {Name: "address", Value: c.VirtualIP}}
	if c.EnableLoadBalancing {
		env = append(env, corev1.EnvVar{Name: "lb_enable", Value: "true"}, corev1.EnvVar{Name: "lb_port", Value: port},
			corev1.EnvVar{Name: "lb_fwdmethod", Value: "masquerade"})
	}
	text, err := api.MarshalYAML(&corev1.Pod{APIVersion: "v1", Kind: "Pod",
		Name: ProgramName, Namespace: metav1.NamespaceSystem,
		Spec: corev1.PodSpec{HostNetwork: true,
			HostAliases: []corev1.HostAlias{{IP: "127.0.0.1", Hostnames: []string{localAPIHost}}},
			Containers: []corev1.Container{{Name: ProgramName, Image: containerImage, ImagePullPolicy: corev1.PullIfNotPresent,
				Args: []string{"manager"}, Env: env,
				SecurityContext: &corev1.SecurityContext{Capabilities: &corev1.Capabilities{
					Add: []corev1.Capability{"NET_ADMIN", "NET_RAW"}, Drop: []corev1.Capability{"ALL"}}},
				VolumeMounts: []corev1.VolumeMount{{Name: "kubeconfig", MountPath: KubeconfigPath}}}},
			Volumes: []corev1.Volume{{Name: "kubeconfig",
				HostPath: &corev1.HostPathVolumeSource{Path: KubeconfigPath}}}}})
	sim.Assert(err == nil, "a pod has a form in YAML: %v", err)
	return text
}

// parseEnv parses the container's environment variables and also returns the names that ksim ignores. It returns an
// error for a value that kube-vip rejects or a mode that is not modeled.
func parseEnv(variables map[string]string) (c *Config, ignored []string, err error) {
	c = DefaultConfig()
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		known, err := c.applyEnvVariable(name, variables[name])
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", name, err)
		}
		// upper-case names such as PATH and HOME are not kube-vip settings, except for the proxy variables.
		if !known && (name != strings.ToUpper(name) || strings.HasSuffix(name, "_PROXY")) {
			ignored = append(ignored, name)
		}
	}
	if arp, _ := strconv.ParseBool(variables["vip_arp"]); !arp {
		return nil, append(ignored, "vip_arp"), errors.New("kube-vip without vip_arp=true is not modelled by ksim")
	}
	if elects, _ := strconv.ParseBool(variables["vip_leaderelection"]); !elects {
		ignored = append(ignored, "vip_leaderelection")
	}
	if _, err := netip.ParseAddr(c.VirtualIP); err != nil {
		return nil, nil, fmt.Errorf("could not parse address '%s'", c.VirtualIP)
	}
	return c, ignored, c.Election.ValidateDurations()
}

// applyEnvVariable applies one environment variable and reports whether ksim knows it.
func (c *Config) applyEnvVariable(name, value string) (known bool, err error) {
	length := func(to *time.Duration, unit time.Duration) {
		var n int64
		if n, err = strconv.ParseInt(value, 10, 32); err == nil && n < 1 {
			err = fmt.Errorf("%d must be greater than zero", n)
		}
		*to = time.Duration(n) * unit
	}
	switch name {
	case "address", "vip_address":
		c.VirtualIP = value
	case "port":
		c.Port, err = strconv.Atoi(value)
	case "kubernetes_addr":
		c.apiServerOverride = value
	case "vip_nodename":
		c.Election.Identity = value
	case "cp_namespace":
		c.Election.Namespace = value
	case "vip_leasename":
		c.Election.Name = value
	case "vip_leaseduration":
		length(&c.Election.LeaseDuration, time.Second)
	case "vip_renewdeadline":
		length(&c.Election.RenewDeadline, time.Second)
	case "vip_retryperiod":
		length(&c.Election.RetryPeriod, time.Second)
	case "vip_arpRate":
		length(&c.gratuitousARPInterval, time.Millisecond)
		if c.gratuitousARPInterval < 500*time.Millisecond { // kube-vip replaces a shorter interval with the default (pkg/arp NewManager)
			c.gratuitousARPInterval = DefaultConfig().gratuitousARPInterval
		}
	case "backend_health_check_interval":
		length(&c.healthCheckInterval, time.Second)
	case "lb_enable":
		c.EnableLoadBalancing, err = strconv.ParseBool(value)
	case "lb_fwdmethod":
		c.ipvsForwardingMethod = strings.ToLower(value)
	case "vip_interface":
		if value != "eth0" && value != "" {
			err = fmt.Errorf("%s is not valid interface, reason: get %[1]s failed, error: Link not found", value)
		}
	case "lb_port":
		return value == strconv.Itoa(c.Port) || value == "6443", nil
	case "vip_arp", "cp_enable", "vip_leaderelection":
		_, err = strconv.ParseBool(value)
	case "vip_subnet", "vip_cidr":
		return strings.TrimPrefix(value, "/") == "32", nil
	case "vip_ddns", "svc_enable", "svc_election", "bgp_enable", "vip_wireguard", "vip_routingtable", "vip_singlenode",
		"vip_startleader", "cp_detect", "enable_node_labeling", "enable_upnp":
		on, err := strconv.ParseBool(cmp.Or(value, "false"))
		return !on, err
	case "dns_mode", "dhcp_mode", "svc_leasename", "vip_loglevel", "prometheus_server": // these affect only logs, metrics and disabled modes
	default:
		return false, nil
	}
	return true, err
}

package config

import (
	"cmp"
	"fmt"
	"time"

	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the defaults of kubeadm's configuration (cmd/kubeadm/app/apis/kubeadm/v1beta4/defaults.go, v1.36) and the
// format in which kubeadm writes it.

// PlaceholderToken is the dummy token shown by kubeadm config print.
const PlaceholderToken = "abcdef.0123456789abcdef"

// DefaultClusterConfiguration returns the default ClusterConfiguration for the given kubeadm and Kubernetes releases.
func DefaultClusterConfiguration(kubeadm, kubernetes *api.Release) *ClusterConfiguration {
	c := &ClusterConfiguration{KubernetesVersion: kubernetes.Version()}
	c.SetDefaults(kubeadm)
	return c
}

// SetDefaults fills in the defaults and sets the API version that the given kubeadm release writes.
func (c *ClusterConfiguration) SetDefaults(kubeadm *api.Release) {
	version := kubeadm.Kubeadm.ConfigAPIVersion
	c.APIVersion, c.Kind = apiGroupPrefix+version, "ClusterConfiguration"
	fill := func(field *string, value string) {
		if *field == "" {
			*field = value
		}
	}
	fill(&c.CertificatesDir, "/etc/kubernetes/pki")
	fill(&c.ClusterName, "kubernetes")
	fill(&c.ImageRepository, kubeadm.Kubeadm.ImageRegistry)
	fill(&c.Networking.DNSDomain, "cluster.local")
	fill(&c.Networking.ServiceSubnet, "10.96.0.0/12")
	if c.Etcd.External == nil {
		if c.Etcd.Local == nil {
			c.Etcd.Local = &LocalEtcd{}
		}
		fill(&c.Etcd.Local.DataDir, "/var/lib/etcd")
	}
	if version < "v1beta3" {
		fill(&c.DNS.Type, "CoreDNS")
	}
	if version >= "v1beta4" {
		c.CAValidity.Duration = cmp.Or(c.CAValidity.Duration, 87600*time.Hour)
		c.CertificateValidity.Duration = cmp.Or(c.CertificateValidity.Duration, 8760*time.Hour)
		fill(&c.EncryptionAlgorithm, "RSA-2048")
		if c.Proxy == nil {
			c.Proxy = &Proxy{}
		}
	} else {
		fill(&c.APIServer.Timeout, "4m0s")
	}
	args := []*Args{&c.APIServer.ExtraArgs, &c.ControllerManager.ExtraArgs, &c.Scheduler.ExtraArgs}
	if c.Etcd.Local != nil {
		args = append(args, &c.Etcd.Local.ExtraArgs)
	}
	for _, a := range args {
		a.asMap = version < "v1beta4"
	}
}

// setDefaults fills in the node registration defaults for the given API version.
func (n *NodeRegistration) setDefaults(version string) {
	if n.CRISocket == "" {
		n.CRISocket = "unix:///var/run/containerd/containerd.sock"
	}
	if n.ImagePullPolicy == "" && version >= "v1beta3" {
		n.ImagePullPolicy = "IfNotPresent"
	}
	if n.ImagePullSerial == nil && version >= "v1beta4" {
		yes := true
		n.ImagePullSerial = &yes
	}
	n.KubeletExtraArgs.asMap = version < "v1beta4"
}

// defaultTimeouts returns the default timeouts of v1beta4 (upstream's SetDefaults_Timeouts), or nil for older versions.
func defaultTimeouts(version string) map[string]any {
	if version < "v1beta4" {
		return nil
	}
	return map[string]any{"controlPlaneComponentHealthCheck": "4m0s", "discovery": "5m0s", "etcdAPICall": "2m0s",
		"kubeletHealthCheck": "4m0s", "kubernetesAPICall": "1m0s", "tlsBootstrap": "5m0s", "upgradeManifests": "5m0s"}
}

// SetDefaults fills in the defaults of an InitConfiguration.
func (i *InitConfiguration) SetDefaults(kubeadm *api.Release) {
	version := kubeadm.Kubeadm.ConfigAPIVersion
	i.APIVersion, i.Kind = apiGroupPrefix+version, "InitConfiguration"
	if len(i.BootstrapTokens) == 0 {
		i.BootstrapTokens = []Token{{Token: PlaceholderToken}}
	}
	for n := range i.BootstrapTokens {
		t := &i.BootstrapTokens[n]
		if t.TTL == "" && t.Expires == "" {
			t.TTL = "24h0m0s"
		}
		if t.Usages == nil {
			t.Usages = []string{"signing", "authentication"}
		}
		if t.Groups == nil {
			t.Groups = []string{"system:bootstrappers:kubeadm:default-node-token"}
		}
	}
	if i.LocalAPIEndpoint.BindPort == 0 {
		i.LocalAPIEndpoint.BindPort = 6443
	}
	i.NodeRegistration.setDefaults(version)
	if i.Timeouts == nil {
		i.Timeouts = defaultTimeouts(version)
	}
}

// SetDefaults fills in the defaults of a JoinConfiguration.
func (j *JoinConfiguration) SetDefaults(kubeadm *api.Release) {
	version := kubeadm.Kubeadm.ConfigAPIVersion
	j.APIVersion, j.Kind = apiGroupPrefix+version, "JoinConfiguration"
	if j.CACertPath == "" {
		j.CACertPath = "/etc/kubernetes/pki/ca.crt"
	}
	if b := j.Discovery.BootstrapToken; b != nil && j.Discovery.TLSBootstrapToken == "" {
		j.Discovery.TLSBootstrapToken = b.Token
	}
	if version < "v1beta4" && j.Discovery.Timeout == "" {
		j.Discovery.Timeout = "5m0s"
	}
	j.NodeRegistration.setDefaults(version)
	if j.Timeouts == nil {
		j.Timeouts = defaultTimeouts(version)
	}
}

// FormatYAML formats a configuration document as kubeadm does, with its fields in alphabetical order.
func FormatYAML(document any) string {
	text, err := api.MarshalYAML(document)
	sim.Assert(err == nil, "a configuration has a form in YAML: %v", err)
	return string(text)
}

// ParseClusterConfiguration parses the ClusterConfiguration that kubeadm stores in the cluster, in any API version.
func ParseClusterConfiguration(text string) (*ClusterConfiguration, error) {
	c := &ClusterConfiguration{}
	return c, yaml.Unmarshal([]byte(text), c)
}

// KubeletConfigMap returns the name of the ConfigMap that holds the kubelet configuration. Up to v1.23, each minor
// release has its own.
func KubeletConfigMap(r *api.Release) string {
	if r.Kubeadm.VersionedKubeletConfigMap {
		return fmt.Sprintf("kubelet-config-1.%d", r.Minor)
	}
	return "kubelet-config"
}

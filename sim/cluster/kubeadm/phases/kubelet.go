package phases

import (
	"cmp"
	"net/netip"
	"strings"

	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/packages"
	"ksim/sim/hardware"
)

// KubeletConfigFor returns the kubelet's configuration file for a new cluster: kubeadm's defaults, overridden by the fields
// of the user's KubeletConfiguration (cmd/kubeadm/app/componentconfigs/kubelet.go, v1.34).
func KubeletConfigFor(c *config.ClusterConfiguration, given map[string]any) string {
	var fields map[string]any
	err := yaml.Unmarshal([]byte(packages.KubeletConfigYAML), &fields)
	sim.Assert(err == nil, "the default configuration is YAML: %v", err)
	first, _, _ := strings.Cut(c.Networking.ServiceSubnet, ",")
	if subnet, err := netip.ParsePrefix(first); err == nil {
		address := subnet.Masked().Addr()
		for range 10 { // the DNS Service has the tenth address
			address = address.Next()
		}
		fields["clusterDNS"] = []string{address.String()}
	}
	fields["clusterDomain"] = c.Networking.DNSDomain
	mergeFields(fields, given)
	return config.FormatYAML(fields)
}

func mergeFields(into, from map[string]any) {
	for name, value := range from { // any order: each iteration sets a different field
		old, wasObject := into[name].(map[string]any)
		if object, isObject := value.(map[string]any); wasObject && isObject {
			mergeFields(old, object)
		} else {
			into[name] = value
		}
	}
}

func (n *Node) kubeletConfig() string { return cmp.Or(n.KubeletConfig, packages.KubeletConfigYAML) }

// kubeletFlags returns the flags that kubeadm gives the kubelet of a node with containerd (phases/kubelet/flags.go, v1.13 and
// v1.29 to v1.37). Leaves out: --container-runtime=remote of old releases, and the cluster's imageRepository on a worker.
func (n *Node) kubeletFlags() []string {
	var flags []string
	if endpoint := n.KubeadmRelease.Kubeadm.KubeletCRIEndpoint; endpoint != "" {
		flags = append(flags, "container-runtime-endpoint="+endpoint)
	}
	if n.KubeadmRelease.Kubeadm.KubeletPauseImageFlag {
		cluster := n.ClusterConfig
		if cluster == nil {
			cluster = config.DefaultClusterConfiguration(n.KubeadmRelease, n.KubeadmRelease)
		}
		flags = append(flags, "pod-infra-container-image="+cluster.ImageRepository+"/pause:"+n.KubeadmRelease.Pause)
	}
	return flags
}

// WriteKubeletFiles writes the files that the kubelet's unit refers to. This is the first half of the kubelet-start
// phase.
func (n *Node) WriteKubeletFiles() error {
	args := strings.Join(CommandLine("kubelet", n.KubeletArgs, n.kubeletFlags()...)[1:], " ")
	return cmp.Or(n.writeFile(KubeletFlagsPath, hardware.FileBytes("KUBELET_KUBEADM_ARGS=\""+args+"\"\n")),
		n.writeFile(KubeletConfigPath, hardware.FileBytes(n.kubeletConfig())))
}

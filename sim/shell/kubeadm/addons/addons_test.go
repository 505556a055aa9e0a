package addons

import (
	"testing"

	"github.com/coredns/corefile-migration/migration"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"ksim/sim/api"
)

// CoreDNS's migration library recognizes the default Corefile of each kubeadm release. The exceptions are v1.14 and,
// because of their cache options, v1.32 and later: those are migrated as if the user had modified them.
func TestCorefilesMatchKubeadmDefaults(t *testing.T) {
	for minor := api.OldestMinor; minor <= api.NewestMinor; minor++ {
		known := minor != 14 && minor < 32
		assert.Equal(t, known, migration.Default("", Corefile(api.ReleaseOf(minor), "cluster.local")), "v1.%d", minor)
	}
	assert.False(t, migration.Default("", Corefile(api.ReleaseOf(31), "cluster.local")+"example.org {\n    errors\n}\n"))
}

func testConfigForMinor(minor int) *Config {
	return &Config{KubeadmRelease: api.ReleaseOf(minor), KubernetesRelease: api.ReleaseOf(minor), ServiceSubnet: "10.96.0.0/12"}
}

func TestImagesMatchRelease(t *testing.T) {
	for minor, want := range map[int][2]string{ // any order: the test cases are independent
		11: {"k8s.gcr.io/coredns:1.1.3", "k8s.gcr.io/kube-proxy-amd64:v1.11.0"},
		13: {"k8s.gcr.io/coredns:1.2.6", "k8s.gcr.io/kube-proxy:v1.13.0"},
		24: {"k8s.gcr.io/coredns/coredns:v1.8.6", "k8s.gcr.io/kube-proxy:v1.24.0"},
		36: {"registry.k8s.io/coredns/coredns:v1.14.2", "registry.k8s.io/kube-proxy:v1.36.0"},
	} {
		c := testConfigForMinor(minor)
		assert.Equal(t, want, [2]string{c.dnsDeployment(nil).Spec.Template.Spec.Containers[0].Image,
			c.proxyDaemonSet().Spec.Template.Spec.Containers[0].Image})
	}
}

func TestDNSHasTheTenthAddress(t *testing.T) {
	address, err := testConfigForMinor(36).DNSAddress()
	require.NoError(t, err)
	assert.Equal(t, "10.96.0.10", address)
	_, err = (&Config{ServiceSubnet: "10.96"}).DNSAddress()
	assert.ErrorContains(t, err, "unable to get internal Kubernetes Service IP from the given service CIDR")
}

func TestConfigurationOfKubeProxyIsYAML(t *testing.T) {
	c := testConfigForMinor(36)
	c.PodSubnet, c.Endpoint = "10.244.0.0/16", "https://lb-1:6443"
	for key, text := range c.proxyConfigMap().Data { // any order: each entry is checked independently
		var parsed map[string]any
		require.NoError(t, yaml.Unmarshal([]byte(text), &parsed), key)
		if key == proxyConfigKey {
			assert.Equal(t, "10.244.0.0/16", parsed["clusterCIDR"])
		}
	}
}

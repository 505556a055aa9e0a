package kubeproxy

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"ksim/sim/hardware"
)

// Models kube-proxy's configuration file (staging/src/k8s.io/kube-proxy/config/v1alpha1, v1.36): where the kubeconfig
// lies, and how often rules may be written. In a pod both files are on its volumes, and it is its ServiceAccount.
// Leaves out: all other fields, changes while it runs.

// serviceAccount is whom the token of kubeadm's DaemonSet is of.
const serviceAccount = "system:serviceaccount:kube-system:kube-proxy"

// settings are what counts of flags and file.
type settings struct {
	kubeconfig string
	minSync    time.Duration
}

// configuration is a KubeProxyConfiguration.
type configuration struct {
	Kind             string `json:"kind"`
	ClientConnection struct {
		Kubeconfig string `json:"kubeconfig"`
	} `json:"clientConnection"`
	IPTables struct {
		MinSyncPeriod metav1.Duration `json:"minSyncPeriod"`
	} `json:"iptables"`
}

// read takes the settings from a file, which count and flags do not. Errors: no such file, not of that kind.
func (s *settings) read(p *hardware.Process, path string) error {
	text, err := p.Machine().Disk().ReadFile(p.HostPath(path))
	if err != nil {
		return fmt.Errorf("open %s: %w", path, err)
	}
	var c configuration
	if err := yaml.Unmarshal(text, &c); err != nil {
		return err
	}
	if c.Kind != "KubeProxyConfiguration" {
		return fmt.Errorf("no kind %q is registered for version \"kubeproxy.config.k8s.io/v1alpha1\"", c.Kind)
	}
	s.kubeconfig = c.ClientConnection.Kubeconfig
	if c.IPTables.MinSyncPeriod.Duration > 0 { // 0 leaves it to the default
		s.minSync = c.IPTables.MinSyncPeriod.Duration
	}
	return nil
}

package kubeproxy

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"ksim/sim/hardware"
)

// Models kube-proxy's configuration file (staging/src/k8s.io/kube-proxy/config/v1alpha1, v1.36): the path of the
// kubeconfig and the minimum sync period. In a pod, both files come from its volumes, and kube-proxy authenticates as
// its ServiceAccount. Leaves out: all other fields, and reloading the file at run time.

// serviceAccountUser is the user that the pods of kubeadm's kube-proxy DaemonSet authenticate as.
const serviceAccountUser = "system:serviceaccount:kube-system:kube-proxy"

// effectiveConfig holds the effective values from the flags and the configuration file.
type effectiveConfig struct {
	kubeconfig    string
	minSyncPeriod time.Duration
}

// configFile is the subset of KubeProxyConfiguration that ksim reads.
type configFile struct {
	Kind             string `json:"kind"`
	ClientConnection struct {
		Kubeconfig string `json:"kubeconfig"`
	} `json:"clientConnection"`
	IPTables struct {
		MinSyncPeriod metav1.Duration `json:"minSyncPeriod"`
	} `json:"iptables"`
}

// readFile loads the settings from a configuration file, which overrides the flags. It fails if the file is missing or
// has the wrong kind.
func (s *effectiveConfig) readFile(p *hardware.Process, path string) error {
	text, err := p.Machine().Disk().ReadFile(p.HostPath(path))
	if err != nil {
		return fmt.Errorf("open %s: %w", path, err)
	}
	var c configFile
	if err := yaml.Unmarshal(text, &c); err != nil {
		return err
	}
	if c.Kind != "KubeProxyConfiguration" {
		return fmt.Errorf("no kind %q is registered for version \"kubeproxy.config.k8s.io/v1alpha1\"", c.Kind)
	}
	s.kubeconfig = c.ClientConnection.Kubeconfig
	if c.IPTables.MinSyncPeriod.Duration > 0 { // 0 means the default
		s.minSyncPeriod = c.IPTables.MinSyncPeriod.Duration
	}
	return nil
}

package cluster

import (
	"fmt"
	"time"

	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/lb/balancer"
	"ksim/sim/lb/kubevip"
)

// serverURL returns the API server URL used in a machine's kubeconfig files.
func (c *Cluster) serverURL(h *host) string { return "https://" + c.spec.APIEndpointFor(h.Machine) }

// installBalancer installs the load balancer components that belong on a machine. It runs after the rest of the
// machine's installation.
func (c *Cluster) installBalancer(h *host) {
	switch kind := c.spec.LoadBalancerKind(); {
	case kind == spec.BalancerPerNode:
		for _, program := range c.spec.BalancerProcesses(h.Machine) {
			c.installLocalAPIProxy(h, program)
		}
		return
	case kind == spec.BalancerDNS && h.Name == spec.AdminMachineName:
		c.installDNSRecord()
	case kind.IsCloud() && h.Name == spec.AdminMachineName:
		c.installCloudBalancer(h)
	}
	for _, program := range c.spec.BalancerProcesses(h.Machine) {
		switch program {
		case "haproxy":
			c.installHAProxy(h)
		case "keepalived":
			c.installKeepalived(h)
		case kubevip.ProgramName:
			c.installKubeVIP(h)
		}
	}
}

// balancerConfig returns the configuration of an HAProxy that fronts all API servers.
func (c *Cluster) balancerConfig() *balancer.Config {
	lb := c.spec.LoadBalancer
	config := &balancer.Config{Port: c.spec.APIEndpointPort(),
		// These values come from the recorded HA cluster; the 10s check timeout is from kubeadm's ha-considerations.md.
		ConnectTimeout: 5 * time.Second, CheckTimeout: 10 * time.Second,
		IdleTimeout: lb.Timeout, Retries: 1, Redispatch: true, CheckInterval: lb.Inter, UnhealthyThreshold: lb.Fall, HealthyThreshold: lb.Rise}
	if lb.HealthCheck != "tcp" {
		config.CheckPath = lb.HealthCheck
	}
	for _, other := range c.controlPlaneOrEtcdHosts {
		if other.HasRole(spec.RoleControlPlane) {
			config.Servers = append(config.Servers, balancer.ServerConfig{Name: other.Name,
				Address: fmt.Sprintf("%s:%d", other.machine.IP(), phases.APIServerPort), FailTimeout: lb.FailTimeout})
		}
	}
	return config
}

// installHAProxy installs an HAProxy service that fronts all API servers.
func (c *Cluster) installHAProxy(h *host) {
	h.haproxyIsPreinstalled = true
	h.writeFile(balancer.HAProxyConfigPath, []byte(c.balancerConfig().HAProxyText()))
	h.installPackagedService("haproxy", systemdUnitText("HAProxy Load Balancer", "/usr/sbin/haproxy -f "+balancer.HAProxyConfigPath,
		"Restart=always"), "/usr/sbin/haproxy")
}

// runHAProxy is the machine's haproxy executable.
func (h *host) runHAProxy(p *hardware.Process, argv []string) {
	if h.haproxyIsPreinstalled && h.machine.BootCount() == 1 {
		h.haproxyIsPreinstalled = false
		balancer.RunHAProxyWithNewCluster(p, argv)
		return
	}
	balancer.RunHAProxy(p, argv)
}

package cluster

import (
	"time"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/lb/balancer"
)

// This file installs the load balancers that need neither a dedicated machine nor a virtual IP: a proxy on each node,
// round-robin DNS and cloud load balancers.

// installLocalAPIProxy installs the proxy through which a machine's kubelet and kube-proxy reach the API.
func (c *Cluster) installLocalAPIProxy(h *host, program string) {
	config := c.balancerConfig()
	config.LoopbackOnly, config.LeastConn = true, true
	file := "/usr/sbin/" + program
	command := file
	switch program {
	case "nginx": // timeouts as in kubespray's nginx.conf.j2
		config.ConnectTimeout = time.Second
		h.writeFile(balancer.NginxConfigPath, []byte(config.NginxText()))
	case "haproxy": // timeouts and retries as in kubespray's haproxy.cfg.j2
		config.ConnectTimeout = 30 * time.Second
		config.CheckTimeout = 30 * time.Second
		config.Retries = 5
		h.haproxyIsPreinstalled = true
		h.writeFile(balancer.HAProxyConfigPath, []byte(config.HAProxyText()))
		command += " -f " + balancer.HAProxyConfigPath
	default:
		h.writeFile(balancer.K3sServerListPath, []byte(config.K3sText()))
	}
	h.installPackagedService(program, systemdUnitText("Proxy for the API servers", command, "Restart=always"), file)
	// Real workers are installed after the control plane is up, so restart the proxy to clear the failures it saw before
	// then.
	c.whenAPIServersReady(h, func() { mustSucceed(h.systemdManager.Restart(program, nil)) })
}

// whenAPIServersReady calls do during a machine's first boot, once all API servers are ready.
func (c *Cluster) whenAPIServersReady(h *host, do func()) {
	c.atFirstBoot(h, func(i *kubeadmInstaller) {
		for _, server := range c.balancerConfig().Servers {
			i.retryAdminRequest("https://"+server.Address, &api.Request{Verb: api.Get, Resource: api.Namespaces, Name: "default"})
		}
		do()
	})
}

// installDNSRecord creates a DNS record that resolves the API endpoint to all control plane nodes.
func (c *Cluster) installDNSRecord() {
	record := hardware.DNSRecord{TTL: c.spec.LoadBalancer.TTL}
	for _, h := range c.controlPlaneOrEtcdHosts {
		if h.HasRole(spec.RoleControlPlane) {
			record.Addresses = append(record.Addresses, h.machine.IP())
		}
	}
	c.datacenter.SetDNSRecord(spec.VirtualIPHostName, record)
}

// installCloudBalancer creates a cloud load balancer. Its health checks come from a hidden machine that cannot be
// reached or faulted.
func (c *Cluster) installCloudBalancer(admin *host) {
	lb := c.spec.LoadBalancer
	cloud := &balancer.CloudBalancer{Config: *c.balancerConfig(), IP: virtualIP, FailsOpen: lb.Kind != spec.BalancerAzure,
		ResetsUnhealthyConns: lb.Kind == spec.BalancerAWS, HairpinFails: lb.Hairpin == spec.HairpinFails,
		HairpinRoutesToSelf: lb.Hairpin == spec.HairpinToOwnServer}
	// Health check timeouts: 10s on AWS, 5s on GCP, and on Azure the check interval, up to 30s.
	checkTimeout := map[spec.BalancerKind]time.Duration{spec.BalancerAWS: 10 * time.Second, spec.BalancerGCP: 5 * time.Second,
		spec.BalancerAzure: 30 * time.Second}[lb.Kind]
	cloud.ConnectTimeout, cloud.CheckTimeout = min(checkTimeout, lb.Inter), min(checkTimeout, lb.Inter)
	c.datacenter.SetDNSRecord(spec.VirtualIPHostName, hardware.DNSRecord{Addresses: []string{virtualIP}, TTL: time.Minute})
	m := c.datacenter.AddMachine(hardware.MachineSpec{Name: spec.VirtualIPHostName, Unaddressable: true})
	m.PowerOn()
	m.StartProcess("load-balancer", func(p *hardware.Process) { c.whenAPIServersReady(admin, cloud.Start(p)) })
}

package cluster

import (
	"time"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/lb/balancer"
)

// This file installs the load balancers that need neither a machine nor a shared address: a proxy on each node, a name
// in the DNS, and a cloud's.

// installLocalProxy installs the proxy through which a machine's kubelet and kube-proxy reach the API.
func (c *Cluster) installLocalProxy(h *host, program string) {
	config := c.balancerConfig()
	config.Local, config.LeastConn = true, true
	switch program {
	case "nginx": // kubespray's nginx.conf.j2
		config.ConnectTimeout = time.Second
		h.write(balancer.NginxPath, []byte(config.NginxText()))
	case "haproxy": // kubespray's haproxy.cfg.j2
		config.ConnectTimeout = 30 * time.Second
		config.CheckTimeout = 30 * time.Second
		config.Retries = 5
		h.write(balancer.HAProxyPath, []byte(config.Text()))
	default:
		h.write(balancer.K3sPath, []byte(config.K3sText()))
	}
	file := "/usr/sbin/" + program
	h.packaged(program, unitText("Proxy for the API servers", file, "Restart=always"), file)
	// Workers are installed after the control plane, so the proxy must not remember the time before that.
	c.onceServing(h, func() { installed(h.init.Restart(program, nil)) })
}

// onceServing has a machine do something during the installation, when all API servers are ready.
func (c *Cluster) onceServing(h *host, do func()) {
	c.atFirstBoot(h, func(i *installer) {
		for _, server := range c.balancerConfig().Servers {
			i.until("https://"+server.Address, &api.Request{Verb: api.Get, Resource: api.Namespaces, Name: "default"})
		}
		do()
	})
}

// installRecord gives the name of the API the addresses of all control plane nodes.
func (c *Cluster) installRecord() {
	record := hardware.Record{TTL: c.spec.LoadBalancer.TTL}
	for _, h := range c.core {
		if h.Role == spec.RoleControlPlane {
			record.Addresses = append(record.Addresses, h.machine.IP())
		}
	}
	c.dc.SetRecord(spec.SharedName, record)
}

// installCloud creates a cloud's load balancer. Its checks come from a machine that nobody can reach or break.
func (c *Cluster) installCloud(admin *host) {
	lb := c.spec.LoadBalancer
	cloud := &balancer.Cloud{Config: *c.balancerConfig(), IP: sharedIP, FailsOpen: lb.Kind != spec.Azure,
		Resets: lb.Kind == spec.AWS, HairpinFails: lb.Hairpin == spec.HairpinFails,
		HairpinItself: lb.Hairpin == spec.HairpinItself}
	// The time that a check may take: 10 s at AWS, 5 s at Google, at Azure until the next one, 30 s at most.
	within := map[spec.Kind]time.Duration{spec.AWS: 10 * time.Second, spec.GCP: 5 * time.Second,
		spec.Azure: 30 * time.Second}[lb.Kind]
	cloud.ConnectTimeout, cloud.CheckTimeout = min(within, lb.Inter), min(within, lb.Inter)
	c.dc.SetRecord(spec.SharedName, hardware.Record{Addresses: []string{sharedIP}, TTL: time.Minute})
	m := c.dc.AddMachine(hardware.MachineSpec{Name: spec.SharedName, Hidden: true})
	m.PowerOn()
	m.Start("load-balancer", func(p *hardware.Process) { c.onceServing(admin, cloud.Start(p)) })
}

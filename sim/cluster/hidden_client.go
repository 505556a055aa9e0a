package cluster

import (
	"ksim/sim/cluster/pki"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/kubeproxy"
)

// AddHiddenClient adds a machine that starts out like the administrator's, and powers it on. It can reach the cluster and its
// Services, but no other machine can reach it. The Machine method does not find it, and observers do not list it.
//
// Call it before the simulation runs. No other machine may have the name.
func (c *Cluster) AddHiddenClient(name string) *hardware.Machine {
	h := &host{Name: name, Roles: []spec.Role{spec.RoleAdmin}, isHiddenClient: true}
	c.addHost(h)
	c.installAdminMachine(h)
	if c.spec.CertificateAge > 0 {
		c.renewAdminCredentials(h)
	}
	c.installBalancer(h)
	h.machine.SetOutboundPacketFilter(func(_, address string, port int) (string, hardware.PacketVerdict) {
		return c.translateAtEntryNode(h.machine, address, port)
	})
	h.machine.PowerOn()
	return h.machine
}

// renewAdminCredentials gives a machine a kubeconfig with a new client certificate, which outlasts the cluster's old ones.
func (c *Cluster) renewAdminCredentials(h *host) {
	const user = "kubernetes-admin"
	first := c.hosts[0]
	id, err := pki.ClientIdentity(first.machine, pki.Subject(user, c.release), pki.ValidityPeriods{})
	mustSucceed(err)
	h.writeContent(rootKubeconfig, controlplane.KubeconfigWithCertificates(c.serverURL(first), user, id))
}

// translateAtEntryNode translates the destination of a client's connection to a Service. Like user traffic, the connection enters
// the cluster at a reachable node, preferably a worker, and follows its kube-proxy rules.
func (c *Cluster) translateAtEntryNode(client *hardware.Machine, address string, port int) (to string, verdict hardware.PacketVerdict) {
	rules := c.RulesAtEntryNode(client)
	if rules == nil {
		return "", hardware.VerdictDropped
	}
	return rules.Translate(client.IP(), address, port)
}

// RulesAtEntryNode returns the kube-proxy rules of the node at which a hidden client's connections enter the cluster now, or nil if it
// can reach no node.
func (c *Cluster) RulesAtEntryNode(client *hardware.Machine) *kubeproxy.RuleTable {
	var entry *host
	for _, h := range c.hosts {
		if h.kubeProxyRules == nil || h.HasRole(spec.RoleAdmin) || !h.machine.Booted() || h.machine.Frozen() ||
			!c.datacenter.CanReach(client, h.machine) {
			continue
		}
		if entry == nil || !entry.HasRole(spec.RoleWorker) && h.HasRole(spec.RoleWorker) {
			entry = h
		}
	}
	if entry == nil {
		return nil
	}
	return entry.kubeProxyRules
}

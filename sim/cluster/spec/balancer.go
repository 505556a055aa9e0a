package spec

import (
	"fmt"
	"slices"
	"time"
)

// BalancerKind is the type of load balancer through which clients reach the API servers.
type BalancerKind string

// The kinds of load balancers.
const (
	// BalancerHAProxy is HAProxy. Several instances share a virtual IP through keepalived, without a check script.
	BalancerHAProxy    BalancerKind = "haproxy"
	BalancerKubeVIP    BalancerKind = "kube-vip"   // the control plane node that holds a Lease owns the virtual IP
	BalancerKeepalived BalancerKind = "keepalived" // HAProxy and keepalived, with a script that checks HAProxy
	BalancerPerNode    BalancerKind = "per-node"   // each node runs its own local proxy
	BalancerDNS        BalancerKind = "dns"        // one DNS name resolves to all API servers
	BalancerAWS        BalancerKind = "aws"
	BalancerAzure      BalancerKind = "azure"
	BalancerGCP        BalancerKind = "gcp"
)

// IsCloud reports whether k is a cloud load balancer, which has no machine and never fails.
func (k BalancerKind) IsCloud() bool {
	return k == BalancerAWS || k == BalancerAzure || k == BalancerGCP
}

// HairpinMode is how a cloud load balancer treats a connection from one of its own control plane backends.
type HairpinMode string

// Hairpin modes. With any other value, a control plane node is treated like any other client.
const (
	HairpinFails       HairpinMode = "fails"  // the connection hangs if it is routed back to the same node
	HairpinToOwnServer HairpinMode = "itself" // the connection always goes to the node's own API server
)

// BalancerPlacement selects the machines that run the load balancer.
type BalancerPlacement string

// Load balancer placements. They apply only to BalancerHAProxy, BalancerKeepalived and BalancerKubeVIP.
const (
	BalancerOnDedicatedMachines BalancerPlacement = "machines" // dedicated machines named lb-1, lb-2 and so on
	BalancerOnControlPlanes     BalancerPlacement = "control-planes"
	BalancerOnServers           BalancerPlacement = "servers" // those of ClusterSpec.Servers that have RoleLoadBalancer
)

// LoadBalancer describes the load balancer in front of the API servers.
type LoadBalancer struct {
	Kind                 BalancerKind
	Placement            BalancerPlacement
	CheckScript          KeepalivedCheckScript // the check script, for kind BalancerKeepalived
	Lease                KubeVIPLeaseTiming    // leader election timing, for kind BalancerKubeVIP
	KubeVIPLoadBalancing bool                  // kube-vip spreads connections across all API servers
	HealthCheck          string                // health check: /healthz, /readyz, /livez or tcp
	Inter                time.Duration
	Fall, Rise           int
	Timeout              time.Duration // idle timeout of client and server connections
	Count                int           // number of machines with RoleLoadBalancer; 0 means 1
	NoPreempt            bool          // the virtual IP does not move back when the first machine recovers
	AdvertInt            time.Duration // interval between keepalived's VRRP advertisements; 0 means 1s
	Priority             int           // keepalived's priority on the first machine; 0 selects the default of HighestVRRPPriority
	Zones                []string      // zones assigned round-robin to the load balancer machines; empty means no zone
	PerNodeProxyProgram  string        // the local proxy for kind BalancerPerNode: nginx, haproxy or k3s-agent
	FailTimeout          time.Duration // how long nginx skips a server after a failed connection; 0 means nginx's default
	TTL                  time.Duration // TTL of the DNS record, for kind BalancerDNS
	Hairpin              HairpinMode   // hairpin mode of a cloud load balancer
}

// HighestVRRPPriority returns keepalived's priority on the first machine, which is the highest. The default is 100, or 101
// with a check script, as in kubeadm's ha-considerations.md.
func (lb *LoadBalancer) HighestVRRPPriority() int {
	switch {
	case lb.Priority > 0:
		return lb.Priority
	case lb.Kind == BalancerKeepalived:
		return 101
	}
	return 100
}

// KeepalivedCheckScript holds the vrrp_script settings of keepalived's check script.
type KeepalivedCheckScript struct {
	Interval           time.Duration
	Fall, Rise, Weight int
}

// KubeVIPLeaseTiming holds the timing of kube-vip's leader election.
type KubeVIPLeaseTiming struct{ Duration, RenewDeadline, RetryPeriod time.Duration }

// APIPort is the port of the API servers.
const APIPort = 6443

// colocatedProxyPort is the port of an HAProxy that shares a machine with an API server, which already uses APIPort on
// all addresses. 8443 is the conventional choice.
const colocatedProxyPort = 8443

// LoadBalancerKind returns the kind of the cluster's load balancer, or "" if it has none.
func (c *ClusterSpec) LoadBalancerKind() BalancerKind {
	if c.LoadBalancer == nil {
		return ""
	}
	return c.LoadBalancer.Kind
}

// addedBalancerMachines returns the dedicated load balancer machines.
func (c *ClusterSpec) addedBalancerMachines() []Machine {
	lb := c.LoadBalancer
	if lb == nil || lb.Placement != BalancerOnDedicatedMachines {
		return nil
	}
	all := NumberedMachines("lb", max(lb.Count, 1), lb.Zones, RoleLoadBalancer)
	for i := range all {
		all[i].Managed = c.HasManagedControlPlane()
	}
	return all
}

// HasVirtualIP reports whether the address VirtualIPHostName can move between machines.
func (c *ClusterSpec) HasVirtualIP() bool {
	return c.LoadBalancer != nil && (c.LoadBalancer.Placement == BalancerOnControlPlanes || c.LoadBalancer.Count > 1)
}

// CanOwnAPIAddress reports whether a machine can own the address returned by APIHost.
func (c *ClusterSpec) CanOwnAPIAddress(m Machine) bool {
	if lb := c.LoadBalancer; lb != nil && lb.Placement == BalancerOnControlPlanes {
		return m.HasRole(RoleControlPlane)
	}
	return m.HasRole(RoleLoadBalancer)
}

// VirtualIPSpansZones reports whether the virtual IP can move between zones. Because it moves by ARP, this requires one
// subnet across the zones, which ksim's network has but most clouds do not.
func (c *ClusterSpec) VirtualIPSpansZones() bool {
	zones := map[string]bool{}
	for _, m := range c.Machines() {
		if c.CanOwnAPIAddress(m) {
			zones[m.Zone] = true
		}
	}
	return len(zones) > 1
}

// BalancerProcesses returns the names of the load balancer processes that run on a machine.
func (c *ClusterSpec) BalancerProcesses(m Machine) []string {
	switch {
	case c.hasLocalProxy(m):
		return []string{c.LoadBalancer.PerNodeProxyProgram}
	case !c.CanOwnAPIAddress(m):
		return nil
	case c.LoadBalancerKind() == BalancerKubeVIP:
		return []string{"kube-vip"}
	case c.HasVirtualIP():
		return []string{"haproxy", "keepalived"}
	}
	return []string{"haproxy"}
}

// hasLocalProxy reports whether a machine reaches the API through its own local proxy. Control plane nodes do not need
// one.
func (c *ClusterSpec) hasLocalProxy(m Machine) bool {
	if c.LoadBalancerKind() != BalancerPerNode || m.HasRole(RoleControlPlane) {
		return false
	}
	return c.IsNode(m) || m.HasRole(RoleAdmin) && c.AdminRunsKubeProxy
}

// APIHost returns the host name at which administrators reach the API: the load balancer, the virtual IP, or the
// first control plane node if no load balancer serves them.
func (c *ClusterSpec) APIHost() string {
	switch {
	case c.HasVirtualIP(), c.LoadBalancerKind() == BalancerDNS, c.LoadBalancerKind().IsCloud():
		return VirtualIPHostName
	case c.LoadBalancer != nil && c.LoadBalancer.Placement == BalancerOnServers:
		return c.firstServerWithRole(RoleLoadBalancer).Name
	case c.LoadBalancer != nil && c.LoadBalancerKind() != BalancerPerNode:
		return BalancerName
	}
	return c.FirstControlPlane()
}

// APIEndpointPort returns the port at which the host returned by APIHost serves the API.
func (c *ClusterSpec) APIEndpointPort() int {
	runsBoth := func(m Machine) bool { return m.HasRole(RoleControlPlane) && m.HasRole(RoleLoadBalancer) }
	switch lb := c.LoadBalancer; {
	case lb == nil:
	case lb.Placement == BalancerOnControlPlanes && lb.Kind != BalancerKubeVIP:
		return colocatedProxyPort
	case lb.Placement == BalancerOnServers && slices.ContainsFunc(c.Servers, runsBoth):
		return colocatedProxyPort
	}
	return APIPort
}

// ControlPlaneEndpoint returns the API's host and port, such as lb-1:6443. This is kubeadm's controlPlaneEndpoint.
func (c *ClusterSpec) ControlPlaneEndpoint() string {
	return fmt.Sprintf("%s:%d", c.APIHost(), c.APIEndpointPort())
}

// APIEndpointFor returns the host and port at which a machine's kubelet and kube-proxy reach the API. This is
// ControlPlaneEndpoint, except with per-node proxies, where workers use their local proxy and control plane nodes their
// own API server.
func (c *ClusterSpec) APIEndpointFor(m Machine) string {
	switch {
	case c.hasLocalProxy(m):
		return fmt.Sprintf("127.0.0.1:%d", APIPort)
	case c.LoadBalancerKind() == BalancerPerNode && m.HasRole(RoleControlPlane):
		return fmt.Sprintf("%s:%d", m.Name, APIPort)
	}
	return c.ControlPlaneEndpoint()
}

// KubeProxyAPIEndpoint returns the API endpoint in the kube-proxy add-on's ConfigMap. With per-node proxies it is 127.0.0.1,
// as in kubespray.
func (c *ClusterSpec) KubeProxyAPIEndpoint() string {
	return c.APIEndpointFor(Machine{Roles: []Role{RoleWorker}})
}
